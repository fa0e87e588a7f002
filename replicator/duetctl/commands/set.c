/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * set.c: "duetctl set" shows the settings, or applies one changed line of
 * pair.conf or of a VOLUME.conf.
 */
#include <glib.h>

#include "conf/inherit.h"
#include "conf/schedules.h"
#include "duetctl/apply/apply.h"
#include "duetctl/cluster/etcd-move.h"
#include "duetctl/commands.h"

VECTOR (conf_lines, struct conf_line);

#define SELF conf_line
static SCHEMA_STRUCT (conf_line, OBJECT, FIELD (key, "key"),
                      FIELD (value, "value"), FIELD (path, "file"));
#undef SELF
static SCHEMA_VECTOR (conf_lines, LIST, conf_line);

static int
show_settings (const struct command_line *command)
{
  const char *volume = command->volume;
  CLEANUP_CONF struct volume_conf *conf = volume != NULL
    ? conf_files_read (volume)
    : conf_files_read_pair ();
  const char *path = "";

  if (conf == NULL)
    return EXIT_REFUSED;
  const struct conf_lines lines = { conf->lines, conf->count };

  if (!commands_needs_text (command, true, AS (conf_lines, &lines)))
    return EXIT_OK;
  vector_foreach (line, lines) {
    if (strcmp (line->path, path) != 0)
      printf ("# %s\n", path = line->path);
    printf ("%s=%s\n", line->key, line->value);
  }
  return EXIT_OK;
}

/* Returns false after printing an error. */
static bool
check_setting (const char *volume, const char *setting)
{
  CLEANUP_FREE char *key = format_text ("%.*s", (int) strcspn (setting, "="),
                                        setting);
  struct conf_line line = { .key = key };
  char meant[OPTION_ERROR];

  if (strchr (setting, '=') == NULL || strpbrk (setting, "\r\n") != NULL ||
      !g_utf8_validate (setting, -1, NULL))
    return fail_with (false,
                      "set: give one setting as KEY=VALUE, such as "
                      "write-back=yes.");
  conf_identify (&line);
  if (line.option == NULL)
    return conf_suggest (key, meant)
      ? fail_with (false, "set: %s= is unknown: do you mean %s=?", key, meant)
      : fail_with (false, "set: %s= is unknown.  See duet.conf(5).", key);
  if (line.option->type == TYPE_LIST)
    return fail_with (false,
                      "set: %s= can have several lines.  Edit pair.conf, and "
                      "run duetctl apply.",
                      key);
  /* A host without a copy does not get the line, but runs a proxy. */
  if (volume != NULL &&
      ((line.table != &node_table && line.option->check != schedules_check) ||
       !inherit_is_inherited (key) || match_needs_both (setting)))
    return fail_with (false,
                      "set: %s= cannot change for one volume while it runs.  "
                      "To change it for all, leave out the volume.",
                      key);
  return true;
}

/* The new task would replace that of an earlier command. */
static bool
may_replace_task (const struct apply *apply, const char *volume)
{
  const char *earlier = apply->task.volume;

  return !apply->task.exists ||
    (earlier != NULL && volume != NULL && strcmp (earlier, volume) == 0) ||
    fail_with (false,
               "an earlier command is not complete.  Run duetctl finish "
               "first.");
}

static int
load (struct change *change)
{
  struct apply *apply = change->context;
  const struct command_line *line = apply->line;

  if (!apply_load (apply, line->peer_via) ||
      !may_replace_task (apply, line->volume))
    return EXIT_REFUSED;
  if (line->volume != NULL) {
    apply->volume = line->volume;
    apply->setting = line->setting;
  }
  else {
    CLEANUP_FREE char *text = edit_setting (
      apply->pair, lists_get (apply->files, apply->pair->path), line->setting);

    if (!apply_use_pair (apply, text))
      return EXIT_REFUSED;
  }
  apply_add_hosts (apply);
  return EXIT_OK;
}

static int
preview (struct change *change)
{
  struct apply *apply = change->context;
  int status = apply->volume == NULL ? apply_check_no_edits (apply) : EXIT_OK;

  return status == EXIT_OK ? apply_preview (apply, apply->line) : status;
}

static int
execute (struct change *change, size_t machine)
{
  (void) machine;
  return apply_execute (change->context);
}

int
run_set (const struct command_line *line)
{
  static const struct change_hooks hooks = { load,
                                             preview,
                                             { [STEP_WORK] = execute } };
  struct change change = { .request.kind = REQUEST_APPLY,
                           .hooks = &hooks,
                           .is_brief = true };
  struct apply apply = { .change = &change, .leave_etcd = etcd_move_key };

  if (line->setting == NULL)
    return show_settings (line);
  if (!check_setting (line->volume, line->setting))
    return EXIT_USAGE;
  change.context = &apply;
  return apply_change (&apply, line);
}
