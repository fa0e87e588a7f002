/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * shared-files.c: reads and writes the files that are the same on both hosts,
 * and replaces the pre-shared keys in them.
 */
#include <glib.h>

#include "apply.h"
#include "base/fileio.h"
#include "conf/inherit.h"

bool
shared_files_is_key (const struct conf_line *line)
{
  static const char *const keys[] = { "tls-psk", "nbd-tls-psk", "tls-ca",
                                      "etcd-ca", "etcd-password-file" };

  for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
    if (strcmp (line->key, keys[i]) == 0)
      return true;
  return false;
}

char *
shared_files_text (const char *path)
{
  char *text = conf_files_text (path);

  if (text == NULL || g_utf8_validate (text, -1, NULL))
    return text;
  free (text);
  return NULL;
}

static bool
add_file (struct pairs *files, const char *path)
{
  CLEANUP_FREE char *text = shared_files_text (path);

  if (text != NULL) {
    lists_set (files, path, text);
    return true;
  }
  complain ("%s: %s.", path,
            access (path, R_OK) == -1 ? strerror (errno)
                                      : "this is not a text in UTF-8");
  return false;
}

/* Adds the keys that CONF names.  If PAIR is not NULL, omits the keys that PAIR
 * replaces.
 */
static bool
add_keys (struct pairs *files, const struct volume_conf *conf,
          const struct volume_conf *pair)
{
  for (size_t i = 0; i < conf->count; i++) {
    const struct conf_line *line = &conf->lines[i];

    if (shared_files_is_key (line) &&
        (pair == NULL || conf_find (pair, line->key) == NULL) &&
        !add_file (files, line->value))
      return false;
  }
  return true;
}

bool
shared_files_read (const struct volume_conf *pair, struct pairs *files)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  pairs_clear (files);
  bool good = add_keys (files, pair, NULL) && volumes_list (&volumes);

  for (size_t i = 0; good && i < volumes.count; i++) {
    const struct volume_conf *conf = volumes.list[i].conf;
    CLEANUP_FREE char *text = conf != NULL ? shared_files_text (conf->path)
                                           : NULL;

    if (text != NULL && inherit_is_of_pair (conf, text, pair))
      good = add_keys (files, conf, conf->pair == NULL ? pair : NULL);
  }
  /* The files are written in this order, so pair.conf names no missing key. */
  return good && add_file (files, pair->path);
}

bool
shared_files_commit (struct pairs files)
{
  vector_foreach (file, files)
    if (fileio_commit (file->key) == -1)
      return fail_with (false, "%s cannot be synced: %s", file->key,
                        strerror (errno));
  return true;
}

/* --------------------------------------------------------------- new keys */

enum { NAME_BYTES = 4, KEY_BYTES = 32 };

enum stage { STAGE_OLD, STAGE_ACCEPTED, STAGE_USED, STAGE_ONLY };

void
shared_files_random_hex (char *hex, size_t count)
{
  unsigned char bytes[KEY_BYTES];

  arc4random_buf (bytes, count);
  for (size_t i = 0; i < count; i++)
    snprintf (hex + 2 * i, 3, "%02x", bytes[i]);
}

char *
shared_files_new_key_name (void)
{
  char hex[2 * NAME_BYTES + 1];

  shared_files_random_hex (hex, NAME_BYTES);
  return format_text ("duet-%s", hex);
}

char *
shared_files_new_key (const char *name)
{
  char hex[2 * KEY_BYTES + 1];

  shared_files_random_hex (hex, KEY_BYTES);
  return format_text ("%s:%s\n", name, hex);
}

/* In a cluster, the keys keep their names.  A proxy on a host without a copy
 * rereads the secret, but a new name needs a reload, which needs a node.
 */
void
shared_files_replace_keys (struct apply *apply)
{
  CLEANUP_FREE char *name = shared_files_new_key_name ();
  const char *paths[] = { conf_value (apply->pair, "tls-psk"),
                          conf_value (apply->pair, "nbd-tls-psk") };

  for (size_t i = 0; i < 2; i++) {
    if (paths[i] == NULL)
      continue;
    const char *old = lists_get (apply->files, paths[i]);
    int length = (int) strcspn (old, ":\n");
    bool keeps_name = conf_is_cluster (apply->pair) && old[length] == ':';
    CLEANUP_FREE char *key = shared_files_new_key (
      keeps_name ? files_text ("%.*s", length, old) : name);

    lists_set (&apply->files, paths[i], key);
  }
  /* These keys also end an interrupted --new-keys. */
  apply->key_name = NULL;
  apply->has_fresh_keys = true;
}

static enum stage
stage_of (const char *text, const char *name)
{
  const char *line = strstr (text, name);

  if (line == NULL)
    return STAGE_OLD;
  if (line != text)
    return STAGE_ACCEPTED;
  return strchr (text, ':') != strrchr (text, ':') ? STAGE_USED : STAGE_ONLY;
}

/* Returns the key file TEXT in its next stage.  The caller frees it. */
static char *
next_stage (const char *text, const char *name)
{
  const char *line = strstr (text, name);
  int length;

  if (line == NULL) {
    CLEANUP_FREE char *key = shared_files_new_key (name);

    return format_text (
      "%s%s%s", text,
      *text == '\0' || text[strlen (text) - 1] == '\n' ? "" : "\n", key);
  }
  length = (int) strcspn (line, "\n");
  /* The new key moves to the top.  The lines after it are dropped. */
  return format_text ("%.*s\n%.*s", length, line, (int) (line - text), text);
}

const char *
shared_files_advance_keys (struct apply *apply)
{
  static const char *const descriptions[] = {
    [STAGE_OLD] = "1 of 3: the nodes accept the new keys",
    [STAGE_ACCEPTED] = "2 of 3: nodes and proxies use the new keys",
    [STAGE_USED] = "3 of 3: the nodes refuse the old keys",
    [STAGE_ONLY] = NULL,
  };
  const char *paths[] = { conf_value (apply->pair, "tls-psk"),
                          conf_value (apply->pair, "nbd-tls-psk") };
  enum stage first = STAGE_ONLY;

  /* After an interruption, one file can be a stage behind the other. */
  for (size_t i = 0; i < 2; i++) {
    enum stage stage = paths[i] == NULL
      ? STAGE_ONLY
      : stage_of (lists_get (apply->files, paths[i]), apply->key_name);

    first = stage < first ? stage : first;
  }
  for (size_t i = 0; i < 2 && first != STAGE_ONLY; i++) {
    const char *text = paths[i] != NULL ? lists_get (apply->files, paths[i])
                                        : NULL;

    if (text != NULL && stage_of (text, apply->key_name) == first) {
      CLEANUP_FREE char *next = next_stage (text, apply->key_name);

      lists_set (&apply->files, paths[i], next);
    }
  }
  return descriptions[first];
}
