/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * new-conf.c: writes the configuration of a new volume.  It has the size and
 * the ports, and inherits the rest (conf/inherit.h).
 */
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "conf/inherit.h"
#include "create.h"
#include "volumes.h"
#include "duetctl/duetctl.h"

/* Prints KEY=VALUE, with quotes if the value needs them. */
static void
print_value (FILE *out, const char *key, const char *value)
{
  const char *quote = "";

  if (strpbrk (value, "#'") != NULL)
    quote = "\"";
  if (strchr (value, '"') != NULL)
    quote = "'";
  fprintf (out, "%s=%s%s%s\n", key, quote, value, quote);
}

/* A node without a peer refuses these settings. */
static bool
is_for_arbiter (const struct conf_line *line)
{
  const char *needs = line->option != NULL ? line->option->needs : NULL;

  return strcmp (line->key, "arbiter") == 0 ||
    (needs != NULL && strcmp (needs, "arbiter=etcd") == 0);
}

static void
print_conf (FILE *out, const struct creation *creation)
{
  static const char *const ports[] = { "link-port", "nbd-port" };
  const struct volume_conf *pair = creation->pair;

  /* A file with a node= line inherits nothing, so it needs all settings. */
  if (creation->alone)
    fprintf (out, "node=%s %s\n", pair->nodes[creation->me].name,
             pair->nodes[creation->me].address);
  else
    fputs (INHERIT_COMMENT, out);
  print_value (out, "size", creation->request->size);
  if (creation->request->pool != NULL)
    print_value (out, "in-pool", creation->request->pool);
  for (size_t i = 0; i < 2; i++)
    fprintf (out, "%s=%u\n", ports[i],
             ports_of_number (pair, ports[i], creation->number));
  if (conf_find (pair, "clients") == NULL)
    print_value (out, "clients", "one");
  /* Without existing=yes, a new node refuses data that looks like an image. */
  if (creation->wrapped)
    print_value (out, "existing", "yes");
  for (size_t i = 0; i < pair->count; i++) {
    const struct conf_line *line = &pair->lines[i];
    const char *colon = strrchr (line->value, ':');

    if (strcmp (line->key, "node") == 0 || strcmp (line->key, ports[0]) == 0 ||
        strcmp (line->key, ports[1]) == 0 || is_for_arbiter (line) ||
        (!creation->alone && !inherit_is_for_new_volumes (line->key)))
      continue;
    if (ports_of_number (pair, line->key, creation->number) != 0 &&
        colon != NULL &&
        (strcmp (line->key, "http") == 0 ||
         strcmp (line->key, "proxy-http") == 0))
      fprintf (out, "%s=%.*s:%u\n", line->key, (int) (colon - line->value),
               line->value,
               ports_of_number (pair, line->key, creation->number));
    else
      print_value (out, line->key, line->value);
  }
}

/* Returns false after printing an error. */
static bool
write_conf (const struct creation *creation)
{
  CLEANUP_FREE char *text = NULL;
  size_t size;
  FILE *out = open_memstream (&text, &size);

  if (out == NULL)
    abort ();
  print_conf (out, creation);
  if (fclose (out) != 0)
    abort ();
  return conf_files_write (creation->path, text);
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
