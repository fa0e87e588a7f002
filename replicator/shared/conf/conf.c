/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * conf.c: splits VOLUME.conf into lines KEY=VALUE.  Checks each line, and then
 * whether all lines fit together.
 */
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "conf.h"
#include "inherit.h"
#include "pools.h"
#include "base/textfile.h"

enum { KEY_SIZE = 64 };

static int refuse (char error[CONF_ERROR], const struct volume_conf *conf,
                   unsigned line, const char *format, ...)
  __attribute__ ((format (printf, 4, 5)));

/* Writes "FILE:LINE: what is wrong" to ERROR.  LINE 0 means the whole file.
 * Returns -1.
 */
static int
refuse (char error[CONF_ERROR], const struct volume_conf *conf, unsigned line,
        const char *format, ...)
{
  va_list arguments;
  int length = line == 0
    ? snprintf (error, CONF_ERROR, "%s: ", conf->path)
    : snprintf (error, CONF_ERROR, "%s:%u: ", conf->path, line);

  if (length < 0 || length >= CONF_ERROR)
    return -1;
  va_start (arguments, format);
  vsnprintf (error + length, (size_t) (CONF_ERROR - length), format, arguments);
  va_end (arguments);
  textfile_make_printable (error);
  return -1;
}

/* ---------------------------------------------------------------- a line */

static bool
has_control (const char *text)
{
  for (; *text != '\0'; text++)
    if (((unsigned char) *text < ' ' && *text != '\t') || *text == 0x7f)
      return true;
  return false;
}

/* Reports that TEXT is not of the form KEY=VALUE.  The message gives an
 * example, which uses the first word of TEXT if that is a known key, and size=
 * otherwise.
 */
static int
refuse_line (const struct volume_conf *conf, unsigned number, const char *text,
             char error[CONF_ERROR])
{
  char word[KEY_SIZE];
  struct conf_line line = { .key = word, .value = "" };

  snprintf (word, sizeof word, "%.*s", (int) strcspn (text, " \t:"), text);
  conf_identify (&line);
  if (line.option == NULL) {
    line.key = "size";
    conf_identify (&line);
  }
  return refuse (error, conf, number,
                 "not KEY=VALUE: %.200s: write it as %s=%s", text, line.key,
                 option_example (line.option, ""));
}

static int
check_line (const struct volume_conf *conf, const struct conf_line *line,
            char error[CONF_ERROR])
{
  char why[OPTION_ERROR];

  if (conf_is_well_formed (line, why)) {
    if (!textfile_is_utf8 (line->value))
      strcpy (why,
              "it has characters that are not UTF-8: save the file as UTF-8");
    else if (has_control (line->value))
      strcpy (why, "it has control characters");
    else
      return 0;
  }
  return refuse (
    error, conf, line->line, "%s=%.200s: %.400s; for example %s=%s", line->key,
    line->value, why, line->key,
    line->option != NULL ? option_example (line->option, line->value)
                         : "VALUE");
}

static int
take_line (struct volume_conf *conf, const struct textfile_setting *setting,
           char error[CONF_ERROR])
{
  struct conf_line *line = &conf->lines[conf->count];
  const struct conf_line *earlier;
  const char *text = setting->key, *value = setting->value;
  const char *wrong = setting->wrong;
  unsigned number = setting->line;

  if (value == NULL)
    return refuse_line (conf, number, text, error);
  *line = (struct conf_line){
    .key = text, .value = value, .path = conf->path, .line = number
  };
  conf_identify (line);
  if (wrong != NULL)
    return refuse (error, conf, number, "%s=%.200s: %s", text, value, wrong);
  earlier = option_adds_up (line->option) ? NULL : conf_find (conf, text);
  if (earlier != NULL)
    return refuse (
      error, conf, number,
      "%s=%.200s: line %u has %s=%.200s already: leave out one of them", text,
      value, earlier->line, text, earlier->value);
  if (conf->count++ == CONF_LINES_MAX)
    return refuse (error, conf, number, "more than %d lines", CONF_LINES_MAX);
  return check_line (conf, line, error);
}

/* ---------------------------------------------------- all lines together */

static unsigned
port_of (const struct volume_conf *conf, const char *key)
{
  const char *value = conf_value (conf, key);

  return value != NULL ? (unsigned) strtoul (value, NULL, 10)
                       : (unsigned) options_default (&file_table, key);
}

bool
conf_has_filter (const struct volume_conf *conf)
{
  for (size_t i = 0; i < conf->count; i++)
    if (strcmp (conf->lines[i].key, "nbdkit") == 0 &&
        strncmp (conf->lines[i].value, "--filter", 8) == 0)
      return true;
  return false;
}

static int
check_keys (const struct volume_conf *conf, char error[CONF_ERROR])
{
  for (size_t i = 0; i < conf->count; i++) {
    const struct conf_line *line = &conf->lines[i];
    char meant[OPTION_ERROR];
    bool similar;

    if (strcmp (line->key, "listen") == 0 || strcmp (line->key, "peer") == 0)
      return refuse (error, conf, line->line,
                     "%s= comes from node= and link-port=: leave it out",
                     line->key);
    if (line->option != NULL || line->path != conf->path)
      continue;
    /* An unknown key may be a parameter of the filter. */
    if (strncmp (line->key, "proxy-", 6) != 0 && conf_has_filter (conf))
      continue;
    similar = conf_suggest (line->key, meant);
    return refuse (error, conf, line->line,
                   "%.60s=%.200s: there is no key "
                   "%.60s=%s%.60s%s",
                   line->key, line->value, line->key,
                   similar ? ": do you mean " : "; duet.conf(5) lists all keys",
                   similar ? meant : "", similar ? "=?" : "");
  }
  return 0;
}

static int
take_nodes (struct volume_conf *conf, char error[CONF_ERROR])
{
  char wrong[CONF_ERROR / 2];
  unsigned nodes = 0;

  for (size_t i = 0; i < conf->count; i++) {
    const struct conf_line *line = &conf->lines[i];

    if (strcmp (line->key, "node") != 0)
      continue;
    if (nodes == CONF_HOSTS)
      return refuse (error, conf, line->line,
                     "node=%.200s: a cluster has at most %d hosts", line->value,
                     CONF_HOSTS);
    if (nodes == CONF_NODES &&
        !(conf_is_cluster (conf) && inherit_is_pair_file (conf)))
      return refuse (error, conf, line->line,
                     "node=%.200s: a volume has two nodes, and this is the "
                     "third",
                     line->value);
    if (conf_take_node (conf, nodes++, line, wrong) == -1)
      return refuse (error, conf, line->line, "%s", wrong);
  }
  if (nodes == 0)
    return refuse (error, conf, 0,
                   "two lines node=HOSTNAME ADDRESS are needed, one for each "
                   "copy, and there is none");
  conf->node_count = (int) nodes;
  return 0;
}

/* Returns the file that has LINE: CONF itself, or pair.conf. */
static const struct volume_conf *
file_of (const struct volume_conf *conf, const struct conf_line *line)
{
  return line->path == conf->path ? conf : conf->pair;
}

static int
check_together (struct volume_conf *conf, char error[CONF_ERROR])
{
  const struct conf_line *certificates, *pool;
  char wrong[CONF_ERROR / 2];

  if (conf->pair == NULL && take_nodes (conf, error) == -1)
    return -1;
  if (!inherit_place (conf, wrong))
    return refuse (error, conf, conf_find (conf, "placement")->line, "%s",
                   wrong);
  conf->link_port = port_of (conf, "link-port");
  conf->nbd_port = port_of (conf, "nbd-port");
  if (conf->link_port == conf->nbd_port)
    return refuse (error, conf, 0,
                   "link-port= and nbd-port= are both %u: give each its own",
                   conf->link_port);
  certificates = conf_find (conf, "nbd-tls-certificates");
  if (certificates != NULL && conf_find (conf, "nbd-tls-psk") != NULL)
    return refuse (error, file_of (conf, certificates), certificates->line,
                   "either nbd-tls-psk= or nbd-tls-certificates=, not both");
  pool = pools_check (conf, wrong);
  if (pool != NULL)
    return refuse (error, file_of (conf, pool), pool->line, "%s=%.200s: %s",
                   pool->key, pool->value, wrong);
  return 0;
}

/* ---------------------------------------------------------- entry points */

/* Splits the text of FILE into lines, and takes ownership of it. */
static struct volume_conf *
split_text (const char *path, struct textfile *file, char error[CONF_ERROR])
{
  struct volume_conf *conf = calloc (1, sizeof *conf);
  struct textfile_setting setting = { .rest = file->text };
  int result = 0;

  if (conf != NULL) {
    conf->text = file->text;
    conf->path = strdup (path);
    conf->lines = calloc (CONF_LINES_MAX + 1, sizeof *conf->lines);
  }
  else
    textfile_free (file);
  if (conf == NULL || conf->path == NULL || conf->lines == NULL) {
    snprintf (error, CONF_ERROR, "out of memory");
    conf_free (conf);
    return NULL;
  }
  while (result == 0 && textfile_next_setting (&setting))
    result = take_line (conf, &setting, error);
  if (result == 0)
    return conf;
  conf_free (conf);
  return NULL;
}

static struct volume_conf *
split_bytes (const char *path, const void *bytes, size_t size,
             char error[CONF_ERROR])
{
  struct textfile file;
  const char *wrong = textfile_clean (bytes, size, &file);

  if (wrong == NULL)
    return split_text (path, &file, error);
  snprintf (error, CONF_ERROR, "%s: %s", path, wrong);
  return NULL;
}

static struct volume_conf *
split_file (const char *path, char error[CONF_ERROR])
{
  struct textfile file;
  const char *wrong = textfile_read (path, &file);

  if (wrong == NULL)
    return split_text (path, &file, error);
  snprintf (error, CONF_ERROR, "%s cannot be read: %s", path, wrong);
  return NULL;
}

/* Returns CONF if its lines fit together, and frees it otherwise.  CONF may be
 * NULL.
 */
static struct volume_conf *
checked (struct volume_conf *conf, char error[CONF_ERROR])
{
  if (conf != NULL && check_keys (conf, error) == 0 &&
      check_together (conf, error) == 0)
    return conf;
  conf_free (conf);
  return NULL;
}

/* Like checked, but first adds the lines that CONF inherits.  If PAIR_TEXT is
 * NULL, they are read from the pair.conf beside CONF.
 */
static struct volume_conf *
completed (struct volume_conf *conf, const char *pair_text,
           char error[CONF_ERROR])
{
  char *path;

  if (conf == NULL || !inherit_is_wanted (conf))
    return checked (conf, error);
  path = inherit_pair_path (conf);
  if (path == NULL)
    refuse (error, conf, 0, "out of memory");
  else
    conf->pair = checked (
      pair_text != NULL
        ? split_bytes (path, pair_text, strlen (pair_text), error)
        : split_file (path, error),
      error);
  free (path);
  if (conf->pair != NULL && inherit_lines (conf))
    return checked (conf, error);
  if (conf->pair != NULL)
    refuse (error, conf, 0, "more than %d lines", CONF_LINES_MAX);
  conf_free (conf);
  return NULL;
}

struct volume_conf *
conf_parse (const char *path, const void *bytes, size_t size,
            char error[CONF_ERROR])
{
  return checked (split_bytes (path, bytes, size, error), error);
}

struct volume_conf *
conf_parse_in_pair (const char *path, const char *text, const char *pair_text,
                    char error[CONF_ERROR])
{
  return completed (split_bytes (path, text, strlen (text), error), pair_text,
                    error);
}

struct volume_conf *
conf_read (const char *path, char error[CONF_ERROR])
{
  return completed (split_file (path, error), NULL, error);
}

void
conf_free (struct volume_conf *conf)
{
  if (conf == NULL)
    return;
  conf_free (conf->pair);
  free (conf->path);
  free (conf->lines);
  free (conf->text);
  free (conf);
}

const struct conf_line *
conf_find (const struct volume_conf *conf, const char *key)
{
  for (size_t i = 0; conf != NULL && i < conf->count; i++)
    if (strcmp (conf->lines[i].key, key) == 0)
      return &conf->lines[i];
  return NULL;
}

const char *
conf_value (const struct volume_conf *conf, const char *key)
{
  const struct conf_line *line = conf_find (conf, key);

  return line != NULL ? line->value : NULL;
}

bool
conf_is_yes (const struct volume_conf *conf, const char *key)
{
  const struct conf_line *line = conf_find (conf, key);
  char why[OPTION_ERROR];
  uint64_t number;

  return line != NULL &&
    option_parse (line->option, line->value, &number, why) && number != 0;
}

bool
conf_is_cluster (const struct volume_conf *conf)
{
  const char *prefix = conf_value (
    conf != NULL && conf->pair != NULL ? conf->pair : conf, "etcd-prefix");

  return prefix != NULL && strcmp (prefix, CLUSTER_PREFIX) == 0;
}

bool
conf_is_elsewhere (const struct volume_conf *conf)
{
  return conf != NULL && conf->key != 0 &&
    conf_this_node (conf, (char[CONF_HOST]){ "" }) == -1;
}

bool
conf_is_volume (const char *name)
{
  if (!isalnum ((unsigned char) name[0]))
    return false;
  for (; *name != '\0'; name++)
    if (!isalnum ((unsigned char) *name) && strchr ("_.-", *name) == NULL)
      return false;
  return true;
}

static const char ending[] = ".conf";

const char *
conf_folder (void)
{
  const char *given = getenv ("DUET_CONF_DIR");

  return given != NULL ? given : "/etc/duet";
}

const char *
conf_password_file (void)
{
  static char path[PATH_MAX];

  if (path[0] == '\0')
    snprintf (path, sizeof path, "%s-http.password", conf_folder ());
  return path;
}

char *
conf_path (const char *volume)
{
  char *path;

  if (!conf_is_volume (volume) ||
      asprintf (&path, "%s/%s%s", conf_folder (), volume, ending) == -1)
    return NULL;
  return path;
}

bool
conf_next (DIR *folder, char volume[CONF_VOLUME])
{
  const struct dirent *entry;

  while ((entry = readdir (folder)) != NULL) {
    size_t length = strlen (entry->d_name), cut = strlen (ending);

    if (length <= cut || strcmp (entry->d_name + length - cut, ending) != 0)
      continue;
    snprintf (volume, CONF_VOLUME, "%.*s", (int) (length - cut), entry->d_name);
    if (conf_is_volume (volume))
      return true;
  }
  return false;
}
