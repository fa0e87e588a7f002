/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * metadata.c: the metadata of a copy, and the file VOLUME.node.
 */
#include "metadata.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/fileio.h"
#include "duetctl/record/cluster-record.h"
#include "files.h"
#include "format/meta.h"

#define node_file(name) files_text ("%s/%s.node", conf_folder (), name)

/* The content of that file. */
struct first_node {
  uint64_t id;
};

#define SELF first_node
static SCHEMA_STRUCT (first_node, OBJECT, FIELD_ID (id, "node"));
#undef SELF

bool
metadata_read (const struct volume_conf *conf, const char *file,
               struct gen_record *record)
{
  const char *meta = conf != NULL ? conf_value (conf, "meta") : NULL;
  CLEANUP_CLOSE int fd = open (
    meta != NULL ? meta : files_text ("%s.duet", file), O_RDONLY | O_CLOEXEC);
  uint8_t slots[META_SLOTS * META_SLOT] = { 0 };
  uint64_t sequence;
  unsigned newest;

  if (fd == -1 || fileio_read_up_to (fd, slots, sizeof slots, 0) == -1)
    return false;
  enum meta_reason reason = meta_newest (slots, record, &sequence, &newest);
  /* Treat empty metadata as missing.  It is left by a node that was stopped
   * during its first start, and the node will create it again.
   */
  errno = reason == META_EMPTY ? ENOENT : EINVAL;
  return reason == META_OK;
}

uint64_t
metadata_used_bytes (const char *file)
{
  AUTO (strings, paths) = files_glob (
    files_text ("%s{," SUMS_ENDING ",.snapshots/*}", file));
  struct stat one;
  uint64_t bytes = 0;

  vector_foreach (path, paths)
    if (lstat (*path, &one) == 0)
      bytes += (uint64_t) one.st_blocks * 512;
  return bytes;
}

/* Returns 0 if the copy has no valid metadata. */
static uint64_t
present_node (const char *name, const struct volume_conf *conf)
{
  CLEANUP_FREE char *file = volume_file (name, conf);
  struct gen_record record;

  return file != NULL && metadata_read (conf, file, &record) ? record.node : 0;
}

bool
metadata_remember (const char *name, const struct volume_conf *conf)
{
  if (conf == NULL || files_exists (node_file (name)))
    return true;
  struct first_node first = { present_node (name, conf) };

  return first.id == 0 ||
    files_publish (node_file (name), AS (first_node, &first));
}

bool
metadata_forget (const char *name)
{
  return !files_exists (node_file (name)) || files_delete (node_file (name));
}

bool
metadata_rename (const char *name, const char *new_name)
{
  if (!files_exists (node_file (name)) ||
      fileio_rename (node_file (name), node_file (new_name)) == 0)
    return true;
  return fail_with (false, "%s cannot be renamed: %s.", node_file (name),
                    strerror (errno));
}

/* The record has the id of a volume as soon as its first copies are in sync. */
static bool
is_in_cluster_record (const struct volume_conf *conf)
{
  if (conf->key == 0)
    return false;
  AUTO (cluster_record, record) = cluster_record_load ();
  char key[ID_TEXT];

  return cluster_record_entry (&record, id_text (conf->key, key))->has_id;
}

bool
metadata_has_existed (const char *name, const struct volume_conf *conf)
{
  struct first_node first = {};

  return (files_load (node_file (name), AS (first_node, &first)) &&
          first.id != present_node (name, conf)) ||
    is_in_cluster_record (conf);
}
