/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * new-conf.c: writes the configuration of a new volume.  It has the size and
 * the ports, and inherits the rest (conf/inherit.h).  The volume's "number" is
 * a port offset: it is added to each port in pair.conf.
 *
 * A number is taken if any of the resulting ports is in use.  The port may be
 * configured for another volume on this machine, or a program may have it open.
 * It may also belong to a volume whose deletion is still pending on the other
 * node.
 */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <unistd.h>

#include "conf/inherit.h"
#include "create.h"
#include "task.h"
#include "volumes.h"
#include "duetctl/duetctl.h"
#include "duetctl/apply/apply.h"

struct volume_conf *
new_conf_read_pair (void)
{
  char error[CONF_ERROR];
  char *path = conf_path (PAIR_NAME);
  struct volume_conf *pair = NULL;

  if (path != NULL && access (path, F_OK) == -1)
    complain ("%s: %s\n"
              "It describes the two nodes once for all volumes, on both:\n"
              "  node=alpha 192.0.2.1\n"
              "  node=beta 192.0.2.2\n"
              "  tls-psk=/etc/duet/pair.psk\n"
              "  nbd-tls-psk=/etc/duet/pair.nbd.psk\n"
              "  primary=holder\n"
              "and other settings that all volumes share: duet-start(1).\n"
              "Create each key with psktool -u duet -p FILE, and copy it to "
              "both nodes.",
              path, strerror (errno));
  else if (path != NULL) {
    pair = conf_read (path, error);
    if (pair == NULL)
      complain ("%s", error);
  }
  free (path);
  return pair;
}

bool
new_conf_check_pair (const struct volume_conf *pair)
{
  for (size_t i = 0; i < pair->count; i++) {
    const struct conf_line *line = &pair->lines[i];

    if (!inherit_is_for_one_volume (line->key))
      continue;
    complain (
      "%s:%u: %s= is for one volume, and this file is for all volumes: remove "
      "the line.",
      pair->path, line->line, line->key);
    return false;
  }
  return true;
}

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
             new_conf_port_of_number (pair, ports[i], creation->number));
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
    if (new_conf_port_of_number (pair, line->key, creation->number) != 0 &&
        colon != NULL &&
        (strcmp (line->key, "http") == 0 ||
         strcmp (line->key, "proxy-http") == 0))
      fprintf (out, "%s=%.*s:%u\n", line->key, (int) (colon - line->value),
               line->value,
               new_conf_port_of_number (pair, line->key, creation->number));
    else
      print_value (out, line->key, line->value);
  }
}

/* Returns false after printing an error. */
static bool
write_conf (const struct creation *creation)
{
  char *text = NULL;
  size_t size;
  FILE *out = open_memstream (&text, &size);
  bool written;

  if (out == NULL)
    abort ();
  print_conf (out, creation);
  if (fclose (out) != 0)
    abort ();
  written = shared_files_write (creation->path, text);
  free (text);
  return written;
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
    taken = new_conf_port_taken (volumes, request->name, creation->pair,
                                 creation->number);
    if (taken == 0 || request->number >= 0)
      break;
  }
  return taken;
}

int
new_conf_write (struct creation *creation)
{
  struct volumes volumes;
  int folder = lock_folder (), status = EXIT_REFUSED;
  unsigned taken;

  if (folder == -1)
    return status;
  if (!creation->conf_written && access (creation->path, F_OK) == 0)
    new_conf_report_volume_exists (creation);
  else if (list_read_volumes (&volumes)) {
    taken = find_number (creation, &volumes);
    if (taken != 0) {
      status = EXIT_TAKEN;
      if (!creation->request->attempt)
        complain ("number %ld: port %u is taken on %s.", creation->number,
                  taken, creation->pair->nodes[creation->me].name);
    }
    else if (write_conf (creation)) {
      creation->conf_written = true;
      status = EXIT_OK;
    }
    volumes_free (&volumes);
  }
  close (folder);
  return status;
}

bool
new_conf_rewrite (struct creation *creation)
{
  int folder = lock_folder ();
  bool written = folder != -1 && write_conf (creation);

  if (folder != -1)
    close (folder);
  return written;
}

/* -------------------------------------------------------------------- ports */

static const char *const keys[] = { "link-port", "nbd-port", "http",
                                    "proxy-http" };

enum { KEYS = sizeof keys / sizeof keys[0] };

/* Returns the port in a value such as "127.0.0.1:7180", or 0 if there is none.
 */
static unsigned
port_in (const char *value)
{
  const char *colon = value != NULL ? strrchr (value, ':') : NULL;

  if (value == NULL)
    return 0;
  return (unsigned) strtoul (colon != NULL ? colon + 1 : value, NULL, 10);
}

static unsigned
port_of_conf (const struct volume_conf *conf, const char *key)
{
  if (strcmp (key, "link-port") == 0)
    return conf->link_port;
  if (strcmp (key, "nbd-port") == 0)
    return conf->nbd_port;
  return port_in (conf_value (conf, key));
}

unsigned
new_conf_port_of_number (const struct volume_conf *pair, const char *key,
                         long number)
{
  unsigned base = port_of_conf (pair, key);

  return base != 0 ? base + (unsigned) number : 0;
}

static bool
is_in_conf (const struct volumes *volumes, const char *name, unsigned port)
{
  for (size_t i = 0; i < volumes->count; i++) {
    const struct volume *volume = &volumes->list[i];

    if (volume->conf == NULL || strcmp (volume->name, name) == 0)
      continue;
    for (size_t k = 0; k < KEYS; k++)
      if (port_of_conf (volume->conf, keys[k]) == port)
        return true;
  }
  return false;
}

static bool
is_listened_on (unsigned port)
{
  struct sockaddr_in6 address = { .sin6_family = AF_INET6,
                                  .sin6_addr = in6addr_any,
                                  .sin6_port = htons ((uint16_t) port) };
  struct sockaddr_in address4 = { .sin_family = AF_INET,
                                  .sin_port = htons ((uint16_t) port) };
  bool taken = false;

  for (int i = 0; i < 2 && !taken; i++) {
    int fd = socket (i == 0 ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_CLOEXEC,
                     0);

    if (fd == -1)
      continue;
    /* With SO_REUSEADDR, connections in TIME_WAIT do not make the port look
     * busy.
     */
    setsockopt (fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof (int));
    if (i == 1)
      setsockopt (fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){ 1 }, sizeof (int));
    taken = bind (fd,
                  i == 0 ? (const struct sockaddr *) &address4
                         : (const struct sockaddr *) &address,
                  i == 0 ? sizeof address4 : sizeof address) == -1 ||
      listen (fd, 1) == -1;
    close (fd);
  }
  return taken;
}

unsigned
new_conf_port_taken (const struct volumes *volumes, const char *name,
                     const struct volume_conf *pair, long number)
{
  for (size_t k = 0; k < KEYS; k++) {
    unsigned port = new_conf_port_of_number (pair, keys[k], number);

    if (port == 0)
      continue;
    if (port > UINT16_MAX || is_in_conf (volumes, name, port) ||
        task_has_port (port) || is_listened_on (port))
      return port;
  }
  return 0;
}
