/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * witness.c: the commands that show, add, replace and remove the witness.  They
 * prepare a new pair.conf.  apply.c stores that file, moves the volumes, and
 * then removes the instance that is no longer used.
 */
#include "duetctl/commands.h"
#include "duetctl/host/task.h"
#include "health.h"
#include "instance.h"

static const char risk[] = "If a host loses its network, it continues to "
                           "write, and a takeover loses these writes.";

/* -------------------------------------------------------------- pair.conf */

static bool
is_replaced (const char *key, bool keeps_etcd)
{
  return strcmp (key, "arbiter") == 0 || strncmp (key, "etcd", 4) == 0 ||
    (!keeps_etcd && (strcmp (key, "lease") == 0 || strcmp (key, "grace") == 0));
}

/* Moves all volumes to INSTANCE, which may be NULL.  Returns the exit status.
 */
static int
move_to (struct apply *apply, const struct command_line *line,
         const struct instance *instance)
{
  const struct volume_conf *pair = apply->pair;
  const char *lines[CONF_LINES_MAX] = { NULL };
  CLEANUP_FREE char *text = NULL;

  for (size_t i = 0; i < pair->count; i++)
    lines[i] = is_replaced (pair->lines[i].key, instance != NULL) ? "" : NULL;
  text = edit_pair (pair, text_at (apply->files, pair->path), lines);
  /* The explicit default keeps duet-proxmox from adding a witness again. */
  if (instance == NULL)
    format_append (&text, "arbiter=client\n");
  else
    format_append (
      &text, "arbiter=etcd\netcd=%s\netcd-ca=%s\netcd-cert=%s\netcd-key=%s\n",
      instance->url, instance->path, instance->path, instance->path);
  if (!step_run_both (apply,
                      json_pack ("{s:s, s:s}", "step", "etcd", "pair", text)) ||
      !apply_use_pair (apply, text))
    return EXIT_REFUSED;
  apply->changes_witness = true;
  return apply_carry_out (apply, line);
}

/* --------------------------------------------------------------- commands */

static bool
read_current (const struct volume_conf *pair, struct instance *instance)
{
  return instance_read (conf_value (pair, "etcd-ca"), instance);
}

static int
move_to_new (struct apply *apply, const struct command_line *line)
{
  struct instance instance = { .path = "" };
  int status = EXIT_REFUSED;

  if (instance_remove_unused (apply, true) &&
      instance_install (apply, line->words[0], &instance))
    status = move_to (apply, line, &instance);
  if (instance.path[0] != '\0' && !instance_undo (apply, instance.id))
    task_finish_later ();
  return status;
}

/* If the witness is already on this machine, the command was interrupted, or
 * the witness has lost its data.
 */
static bool
is_same_machine (const struct apply *apply, const struct command_line *line,
                 struct instance *current)
{
  return read_current (apply->pair, current) &&
    strcmp (current->destination, line->words[0]) == 0;
}

static int
replace (struct apply *apply, const struct command_line *line)
{
  struct instance current;
  bool runs = false;
  int status;

  if (is_same_machine (apply, line, &current) &&
      !instance_start (&current, &runs))
    return EXIT_UNREACHABLE;
  /* A new instance is safe whatever has happened to the current one. */
  status = runs && health_check_pair (apply) ? move_to (apply, line, &current)
                                             : move_to_new (apply, line);
  if (status == EXIT_OK)
    printf ("The witness is %s.\n", line->words[0]);
  return status;
}

static int
add (struct apply *apply, const struct command_line *line)
{
  const char *url = conf_value (apply->pair, "etcd");
  struct instance current;

  if (url == NULL || is_same_machine (apply, line, &current))
    return replace (apply, line);
  complain ("the pair already uses the etcd at %s.  To change that, run: "
            "duetctl witness replace %s",
            url, line->words[0]);
  return EXIT_REFUSED;
}

static int
remove_current (struct apply *apply, const struct command_line *line)
{
  int status = move_to (apply, line, NULL);

  if (status == EXIT_OK)
    printf ("The pair has no witness.  %s\n", risk);
  return status;
}

int
run_witness_add (const struct command_line *line)
{
  return apply_run (line, add);
}

int
run_witness_replace (const struct command_line *line)
{
  return apply_run (line, replace);
}

int
run_witness_remove (const struct command_line *line)
{
  return apply_run (line, remove_current);
}

int
run_witness_show (const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();
  struct instance current;
  int status = EXIT_OK;

  (void) line;
  if (pair == NULL)
    return EXIT_REFUSED;
  if (read_current (pair, &current))
    printf ("The witness is duet-witness-%s.service on %s.\n", current.id,
            current.destination);
  if (conf_find (pair, "etcd") == NULL)
    printf ("The pair has no witness.  %s\nTo add one, run: duetctl witness "
            "add root@HOST\n",
            risk);
  else if (health_check_host (pair))
    printf ("etcd answers at %s.\n", conf_value (pair, "etcd"));
  else
    status = EXIT_UNREACHABLE;
  if (status != EXIT_OK && read_current (pair, &current))
    complain ("to repair the witness, run: duetctl witness replace %s",
              current.destination);
  return status;
}
