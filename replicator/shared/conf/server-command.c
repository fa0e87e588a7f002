/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * server-command.c: creates the command line of the server that VOLUME.conf
 * describes.  It does not start the server.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "conf.h"
#include "exposure.h"
#include "node-uri.h"
#include "nodes.h"
#include "pools.h"
#include "server-command.h"
#include "base/textfile.h"
#include "net/paths.h"
#include "uri.h"

static void add (struct command *command, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
static void refuse (struct command *command, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));

/* Adds a word to the command. */
static void
add (struct command *command, const char *format, ...)
{
  char **word = &command->words[command->count];
  va_list arguments;

  if (command->count == COMMAND_WORDS)
    /* Unreachable: COMMAND_WORDS allows for the longest VOLUME.conf. */
    abort ();
  va_start (arguments, format);
  if (vasprintf (word, format, arguments) == -1) {
    *word = NULL;
    refuse (command, "out of memory");
  }
  else
    command->count++;
  va_end (arguments);
}

static void
refuse (struct command *command, const char *format, ...)
{
  va_list arguments;

  if (command->error != NULL)
    return;
  va_start (arguments, format);
  if (vasprintf (&command->error, format, arguments) == -1)
    command->error = NULL;
  va_end (arguments);
}

/* ------------------------------------------------------------- a command */

/* Adds KEY=HOST:PORT, with one HOST:PORT for each path.  An IPv6 address gets
 * brackets.
 */
static void
add_address (struct command *command, const char *key,
             const struct conf_node *node, unsigned port)
{
  char text[PATHS_MAX * (PATHS_TEXT + 16)] = "", host[URI_HOST];
  struct paths_text list;
  size_t length = 0;

  paths_split (node->address, &list);
  for (size_t i = 0; i < list.count; i++)
    length += (size_t) snprintf (
      text + length, sizeof text - length, "%s%s:%u", i > 0 ? "," : "",
      uri_format_parameter (list.items[i], host), port);
  add (command, "%s=%s", key, text);
}

/* Adds the settings in CONF that belong to TABLE (the node's options or the
 * proxy's) to COMMAND, and validates their values.  The plugin validates them
 * too, but cannot report which line of VOLUME.conf is wrong.
 */
static void
add_parameters (struct command *command, const struct volume_conf *conf,
                const struct option_table *table)
{
  void *values = calloc (1, table->size);
  char plain[VALUES_TEXT], error[OPTION_ERROR];

  if (values == NULL)
    abort ();
  options_begin (table, values);
  for (size_t i = 0; i < conf->count; i++) {
    const struct conf_line *line = &conf->lines[i];

    /* A volume of a pair gets its first placement= while its nodes run. */
    if (line->table != table ||
        (conf->serial == 0 && strcmp (line->key, "placement") == 0))
      continue;
    add (command, "%s=%s", line->key + strlen (table->prefix),
         conf_plain_value (line, plain));
    if (line->option != NULL &&
        options_set (table, values, line->option->name, line->value, error) ==
          -1)
      refuse (command, "%s:%u: %s%s", line->path, line->line, table->prefix,
              error);
  }
  if (options_complete (table, values, error) == -1)
    refuse (command, "%s: %s: %s", conf->path,
            table == &proxy_table ? "proxy" : "node", error);
  options_free (table, values);
  free (values);
}

/* Writes the path of the socket for this machine's proxy to PATH.  Returns
 * false if there is none.  Requests on that socket would bypass a filter.
 */
static bool
find_local_socket (const struct volume_conf *conf, const char *volume,
                   char path[SOCKET_PATH])
{
  const char *own = conf_value (conf, "local-socket");
  const char *same_host = conf_value (conf, "same-host");

  if (own != NULL)
    return snprintf (path, SOCKET_PATH, "%s", own) < SOCKET_PATH;
  return same_host != NULL && strcmp (same_host, "socket") == 0 &&
    !conf_has_filter (conf) &&
    snprintf (path, SOCKET_PATH, "/run/duet/%s/local", volume) < SOCKET_PATH;
}

static void
add_node (struct command *command, const struct volume_conf *conf,
          const char *volume)
{
  const char *psk = conf_value (conf, "nbd-tls-psk");
  const char *certificates = conf_value (conf, "nbd-tls-certificates");
  const char *queue = getenv ("DUET_RESYNC_QUEUE");
  char host[CONF_HOST], folder[POOL_PATH], local[SOCKET_PATH];
  int me = conf_this_node (conf, host);
  bool has_paths;

  if (me == -1) {
    char why[CONF_ERROR];

    refuse (command, "%s", nodes_explain_unlisted (conf, why));
    return;
  }
  has_paths = strchr (conf->nodes[me].address, ',') != NULL;
  if (!has_paths) {
    add (command, "-i");
    add (command, "%s", conf->nodes[me].address);
    add (command, "-p");
    add (command, "%u", conf->nbd_port);
  }
  if (psk != NULL || certificates != NULL)
    add (command, "--tls=require");
  if (psk != NULL)
    add (command, "--tls-psk=%s", psk);
  if (certificates != NULL) {
    add (command, "--tls-certificates=%s", certificates);
    add (command, "--tls-verify-peer");
  }
  for (size_t i = 0; i < conf->count; i++)
    if (strcmp (conf->lines[i].key, "nbdkit") == 0)
      add (command, "%s", conf->lines[i].value);
  add (command, "duet");
  add_parameters (command, conf, &node_table);
  if (exposure_is_refused (conf))
    refuse (command, "%s: " EXPOSURE_REFUSAL,
            conf->pair != NULL ? conf->pair->path : conf->path);
  if (has_paths)
    add_address (command, "nbd-listen", &conf->nodes[me], conf->nbd_port);
  if (conf_find (conf, "file") == NULL)
    add (command, "file=%s/%s.img",
         pools_data_folder (conf, pools_of_volume (conf), folder), volume);
  if (conf_find (conf, "control") == NULL)
    add (command, "control=/run/duet/%s/control", volume);
  if (conf_find (conf, "local-socket") == NULL &&
      find_local_socket (conf, volume, local))
    add (command, "local-socket=%s", local);
  if (conf->node_count < CONF_NODES) {
    add (command, "peer=none");
    return;
  }
  /* The unit names the queue, because it also makes the folder writable. */
  if (queue != NULL && queue[0] != '\0' &&
      conf_find (conf, "resync-queue") == NULL)
    add (command, "resync-queue=%s", queue);
  add_address (command, "listen", &conf->nodes[me], conf->link_port);
  /* duetctl check also comes here with the pair.conf of a cluster. */
  add_address (command, "peer", &conf->nodes[me == 0 ? 1 : 0], conf->link_port);
}

/* Returns the user name of the first key in the PSK file that LINE names.  The
 * caller frees the result.
 */
static char *
first_name (struct command *command, const struct conf_line *line)
{
  const char *wrong;
  char *name = node_uri_user (line->value, &wrong);

  if (name == NULL)
    refuse (command, "%s:%u: nbd-tls-psk=%s: %s", line->path, line->line,
            line->value, wrong);
  return name;
}

/* Appends KEY=VALUE to the URI that is the last word of COMMAND. */
static void
add_query (struct command *command, const char *key, const char *value)
{
  char *uri = command->words[--command->count];
  char *escaped = node_uri_escape (value);

  if (escaped == NULL)
    abort ();
  add (command, "%s%c%s=%s", uri, strchr (uri, '?') != NULL ? '&' : '?', key,
       escaped);
  free (escaped);
  free (uri);
}

/* Adds the options of a proxy.  The proxy gets its listening socket from
 * systemd, or else creates /run/duetproxy/VOLUME.sock.
 */
static void
add_proxy (struct command *command, const struct volume_conf *conf,
           const char *volume)
{
  const struct conf_line *psk = conf_find (conf, "nbd-tls-psk");
  const char *certificates = conf_value (conf, "nbd-tls-certificates");
  char *user = psk != NULL ? first_name (command, psk) : NULL;
  char this_host[CONF_HOST], local[SOCKET_PATH];
  int me = conf_this_node (conf, this_host);

  if (getenv ("LISTEN_FDS") == NULL) {
    add (command, "-U");
    add (command, "/run/duetproxy/%s.sock", volume);
  }
  for (int i = 0; i < conf->node_count; i++) {
    const char *others = strchr (conf->nodes[i].address, ',');
    char host[URI_HOST];
    struct paths_text list;

    paths_split (conf->nodes[i].address, &list);
    add (command, "node=nbd%s://%s%s%s:%u/",
         psk != NULL || certificates != NULL ? "s" : "",
         user != NULL ? user : "", user != NULL ? "@" : "",
         uri_format_host (list.items[0], host), conf->nbd_port);
    if (psk != NULL)
      add_query (command, "tls-psk-file", psk->value);
    else if (certificates != NULL)
      add_query (command, "tls-certificates", certificates);
    if (others != NULL)
      add_query (command, "fallback", others + 1);
    if (i == me && find_local_socket (conf, volume, local))
      add_query (command, "local", local);
  }
  if (conf_find (conf, "proxy-state") == NULL)
    add (command, "state=" PROXY_FOLDER "/%s.state", volume);
  add_parameters (command, conf, &proxy_table);
  free (user);
}

struct command *
server_command_new (const struct volume_conf *conf, const char *volume,
                    bool proxy)
{
  struct command *command = calloc (1, sizeof *command);

  if (command == NULL)
    abort ();
  add (command, "%s", proxy ? "duetproxy" : "nbdkit");
  add (command, "-f");
  if (proxy)
    add_proxy (command, conf, volume);
  else
    add_node (command, conf, volume);
  return command;
}

/* Returns the word that begins with KEY. */
static char **
find_word (struct command *command, const char *key)
{
  for (size_t i = 0; i < command->count; i++)
    if (strncmp (command->words[i], key, strlen (key)) == 0)
      return &command->words[i];
  return NULL;
}

/* Writes a new file at PATH that only this user can read. */
static bool
write_keys (const char *path, const struct textfile *file)
{
  int fd;
  bool whole;

  unlink (path);
  fd = open (path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd == -1)
    return false;
  whole = write (fd, file->text, file->length) == (ssize_t) file->length;
  return close (fd) == 0 && whole;
}

static void
check_certificates (struct command *command, const struct conf_line *line,
                    bool proxy)
{
  const char *const names[] = { "ca-cert.pem",
                                proxy ? "client-cert.pem" : "server-cert.pem",
                                proxy ? "client-key.pem" : "server-key.pem" };

  for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
    const char *wrong = "out of memory";
    char *path;

    if (asprintf (&path, "%s/%s", line->value, names[i]) != -1) {
      wrong = textfile_check_pem (path);
      free (path);
    }
    if (wrong != NULL)
      refuse (command, "%s:%u: nbd-tls-certificates=%s: %s in it: %s",
              line->path, line->line, line->value, names[i], wrong);
  }
}

static void
clean_keys (struct command *command, const struct volume_conf *conf)
{
  static const char option[] = "--tls-psk=", control[] = "control=";
  const struct conf_line *line = conf_find (conf, "nbd-tls-psk");
  char **word = find_word (command, option);
  char **beside = find_word (command, control);
  struct textfile file;
  const char *wrong;
  char *copy;

  if (line == NULL || word == NULL || beside == NULL)
    return;
  wrong = textfile_read (line->value, &file);
  if (wrong != NULL)
    refuse (command, "%s:%u: nbd-tls-psk=%s: %s", line->path, line->line,
            line->value, wrong);
  else if (file.changed &&
           asprintf (&copy, "%s%s.keys", option, *beside + strlen (control)) !=
             -1) {
    if (write_keys (copy + strlen (option), &file)) {
      free (*word);
      *word = copy;
    }
    else {
      refuse (
        command,
        "%s:%u: nbd-tls-psk=%s: the file is not in Unix text format, and %s "
        "cannot be written (%s): save it with the line ends of Unix",
        line->path, line->line, line->value, copy + strlen (option),
        strerror (errno));
      free (copy);
    }
  }
  textfile_free (&file);
}

void
server_command_prepare_keys (struct command *command,
                             const struct volume_conf *conf, bool proxy)
{
  const struct conf_line *line = conf_find (conf, "nbd-tls-certificates");

  if (line != NULL)
    check_certificates (command, line, proxy);
  if (!proxy)
    clean_keys (command, conf);
}

/* --------------------------------------------------------------- showing */

/* Prints WORD, escaping the characters that are special to a shell. */
static void
print_word (FILE *out, const char *word)
{
  if (word[0] == '\0')
    fprintf (out, "''");
  for (; *word != '\0'; word++) {
    if (strchr (" \t'\"\\|&;()<>!{}*[]?^$`,~#", *word) != NULL)
      fputc ('\\', out);
    fputc (*word, out);
  }
}

void
server_command_print (FILE *out, const struct command *command)
{
  for (size_t i = 0; i < command->count; i++) {
    print_word (out, command->words[i]);
    fputc (' ', out);
  }
  fputc ('\n', out);
}

void
server_command_print_converted (FILE *out, const char *prefix,
                                const struct volume_conf *conf, bool proxy)
{
  for (size_t i = 0; i < conf->count; i++) {
    const struct conf_line *line = &conf->lines[i];
    char plain[VALUES_TEXT];

    if ((line->table == &proxy_table) == proxy &&
        conf_plain_value (line, plain) != line->value)
      fprintf (out, "%s%s:%u: %s=%s is taken as %s=%s\n", prefix, line->path,
               line->line, line->key, line->value, line->key, plain);
  }
}

void
server_command_free (struct command *command)
{
  for (size_t i = 0; i < command->count; i++)
    free (command->words[i]);
  free (command->error);
  free (command);
}
