/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * archive-check.c: checks a target before a backup, and a backup before its
 * restore.
 */
#include <fcntl.h>
#include <sys/stat.h>
#include <xxhash.h>

#include "archive.h"
#include "base/free-space.h"
#include "duetctl/host/pool.h"
#include "duetctl/output/waiting.h"
#include "qcow2.h"

enum { PIECE = 1024 * 1024 };

/* If a share is not mounted, its folder is on the system's disk. */
bool
archive_check_target (const char *target, const struct volume_conf *conf)
{
  CLEANUP_CLOSE int fd = open (target, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  AUTO (strings, pools) = pool_list (conf);
  struct stat folder, data;

  if (fd == -1 || fstat (fd, &folder) == -1)
    return fail_with (false,
                      "no backup is made, because %s cannot be opened: %s.  "
                      "Mount its share or disk.",
                      target, strerror (errno));
  if (free_space_is_system (fd))
    return fail_with (false,
                      "no backup is made, because %s is on the system's disk.  "
                      "Mount its share or disk.",
                      target);
  vector_foreach (pool, pools)
    if (stat (pools_data_folder (conf, *pool, (char[POOL_PATH]){ "" }),
              &data) == 0 &&
        data.st_dev == folder.st_dev)
      return fail_with (
        false,
        "no backup is made, because %s would take the space of the pool %s.  "
        "Mount another share or disk.",
        target, *pool);
  return true;
}

bool
archive_measure (const char *path, struct archive_facts *facts)
{
  static uint8_t buffer[PIECE];
  CLEANUP_CLOSE int fd = open (path, O_RDONLY | O_CLOEXEC);
  XXH3_state_t *state = XXH3_createState ();
  ssize_t length = -1;

  if (state == NULL)
    abort ();
  XXH3_64bits_reset (state);
  facts->file_bytes = 0;
  while (fd != -1 && (length = read (fd, buffer, sizeof buffer)) > 0) {
    XXH3_64bits_update (state, buffer, (size_t) length);
    facts->file_bytes += (uint64_t) length;
  }
  if (length == -1)
    complain ("%s cannot be read: %s.", path, strerror (errno));
  facts->checksum = XXH3_64bits_digest (state);
  XXH3_freeState (state);
  return length == 0;
}

static bool
check_file (const struct archive *archive, const struct archive_backup *backup,
            const char *path)
{
  struct archive_facts then = archive_read_facts (archive, backup), now = then;

  waiting_set_step ("checking %s", basename (path));
  if (!then.exists)
    return fail_with (false,
                      "%s cannot be checked, because its " ARCHIVE_FACTS
                      " file is missing or damaged.",
                      path);
  return archive_measure (path, &now) &&
    (schema_equal (AS (archive_facts, &then), AS (archive_facts, &now)) ||
     fail_with (false, "%s has changed since it was written.", path));
}

bool
archive_check_backup (const struct archive *archive,
                      const struct archive_backup *backup)
{
  const struct archive_backup *start = archive_chain_start (archive, backup);
  AUTO (strings, paths) = {};

  if (start == NULL)
    return fail_with (false, "%s lacks a file that this increment needs.",
                      archive->folder);
  for (size_t i = 0; i <= (size_t) (backup - start); i++) {
    vector_add (&paths, archive_path (archive, backup - i, ARCHIVE_IMAGE));
    if (!check_file (archive, backup - i, paths.at[i]))
      return false;
  }
  return qcow2_check_chain (paths);
}
