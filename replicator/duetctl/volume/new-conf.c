/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * new-conf.c: writes the configuration of a new volume.  It has the size and
 * the ports, and inherits the rest (conf/inherit.h).
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "duetctl/host/metadata.h"
#include "conf/inherit.h"
#include "create.h"

/* Appends KEY=VALUE, with quotes if the value needs them. */
static void
append_value (char **text, const char *key, const char *value)
{
  const char *quote = "";

  if (strpbrk (value, "#'") != NULL)
    quote = "\"";
  if (strchr (value, '"') != NULL)
    quote = "'";
  format_append (text, "%s=%s%s%s\n", key, quote, value, quote);
}

char *
new_conf_text (const struct creation *creation)
{
  static const char *const ports[] = { "link-port", "nbd-port" };
  const struct volume_conf *pair = creation->pair;
  struct pairs settings = creation->request->settings;
  char *text = NULL;

  /* A file with a node= line inherits nothing, so it needs all settings. */
  if (creation->alone)
    format_append (&text, "node=%s %s\n", pair->nodes[creation->me].name,
                   pair->nodes[creation->me].address);
  else
    format_append (&text, "%s", INHERIT_COMMENT);
  append_value (&text, "size", creation->request->size);
  if (creation->request->pool != NULL)
    append_value (&text, "in-pool", creation->request->pool);
  for (size_t i = 0; i < 2; i++)
    format_append (&text, "%s=%u\n", ports[i],
                   ports_of_number (pair, ports[i], creation->number));
  vector_foreach (one, settings)
    append_value (&text, one->key, one->value);
  /* The other host may run a release before 0.9, with another default. */
  if (conf_find (pair, "clients") == NULL &&
      lists_get (settings, "clients") == NULL)
    append_value (&text, "clients", "one");
  /* Without existing=yes, a new node refuses data that looks like an image. */
  if (creation->wrapped)
    append_value (&text, "existing", "yes");
  for (size_t i = 0; i < pair->count; i++) {
    const struct conf_line *line = &pair->lines[i];
    const char *colon = strrchr (line->value, ':');
    unsigned port = ports_of_number (pair, line->key, creation->number);

    if (strcmp (line->key, "node") == 0 || strcmp (line->key, ports[0]) == 0 ||
        strcmp (line->key, ports[1]) == 0 || inherit_is_for_arbiter (line) ||
        lists_get (settings, line->key) != NULL ||
        strncmp (line->key, "host-", 5) == 0 ||
        (!creation->alone && !inherit_is_for_new_volumes (line->key)))
      continue;
    if (port != 0 && colon != NULL &&
        (strcmp (line->key, "http") == 0 ||
         strcmp (line->key, "proxy-http") == 0))
      format_append (&text, "%s=%.*s:%u\n", line->key,
                     (int) (colon - line->value), line->value, port);
    else
      append_value (&text, line->key, line->value);
  }
  return text;
}

struct pairs
new_conf_own_settings (const struct volume_conf *conf)
{
  AUTO (strings, chosen) = lists_split (
    "node,placement,size,existing,moved,link-port,nbd-port,http,proxy-http");
  struct pairs lines = {};

  for (const struct conf_line *line = conf->lines;
       line < conf->lines + conf->count; line++)
    if (line->path == conf->path && !lists_has_text (chosen, line->key))
      lists_set (&lines, line->key, line->value);
  return lines;
}

/* Returns false after printing an error. */
static bool
write_conf (const struct creation *creation)
{
  CLEANUP_FREE char *text = new_conf_text (creation);

  return metadata_forget (creation->request->name) &&
    conf_files_write (creation->path, text);
}

void
new_conf_report_volume_exists (const struct creation *creation)
{
  const char *name = creation->request->name;

  complain ("%s: there is a volume of this name on %s: duetctl status %s.\n"
            "Choose another name for a new one.",
            name, creation->pair->nodes[creation->me].name, name);
}

/* Opens and locks the folder of the configuration.  Returns -1 after printing
 * an error.
 */
static int
lock_folder (void)
{
  int folder = open (conf_folder (), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

  if (folder != -1 && flock (folder, LOCK_EX) == 0)
    return folder;
  complain ("%s: %s", conf_folder (), strerror (errno));
  if (folder != -1)
    close (folder);
  return -1;
}

/* Increments creation->number, the volume's port offset, until all the
 * resulting ports are free.  An offset given with --number is checked but never
 * changed.  Returns 0, or a port that is in use.
 */
static unsigned
find_number (struct creation *creation, const struct volumes *volumes)
{
  const struct volume_request *request = creation->request;
  unsigned taken = 0;

  for (; creation->number <= NUMBER_MAX; creation->number++) {
    taken = ports_find_taken (volumes, request->name, creation->pair,
                              creation->number);
    if (taken == 0 || request->number >= 0)
      break;
  }
  return taken;
}

int
new_conf_write (struct creation *creation)
{
  CLEANUP_CLOSE int folder = lock_folder ();
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  if (folder == -1 || !volumes_list (&volumes))
    return EXIT_REFUSED;
  if (!creation->conf_written && access (creation->path, F_OK) == 0) {
    new_conf_report_volume_exists (creation);
    return EXIT_REFUSED;
  }
  unsigned taken = find_number (creation, &volumes);
  if (taken != 0 && !creation->request->attempt)
    complain ("number %ld: port %u is taken on %s.", creation->number, taken,
              creation->pair->nodes[creation->me].name);
  if (taken != 0)
    return EXIT_TAKEN;
  if (!write_conf (creation))
    return EXIT_REFUSED;
  creation->conf_written = true;
  return EXIT_OK;
}

bool
new_conf_rewrite (struct creation *creation)
{
  CLEANUP_CLOSE int folder = lock_folder ();

  return folder != -1 && write_conf (creation);
}
