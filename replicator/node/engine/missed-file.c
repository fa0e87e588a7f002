/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * missed-file.c: keeps the blocks that the peer has missed across a restart.
 *
 * The file has a head, and then ranges.  It counts only for the same build, and
 * for a data file that nothing has changed since the stop.  So it needs neither
 * a stable format nor a sync.  After any error, the nodes compare instead.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "internal.h"

enum { RANGES_MAX = 1 << 20 };

struct stamp {
  uint64_t version, device, inode, changed_s, changed_ns;
};

struct head {
  struct stamp stamp;
  struct core_missed missed;
  uint64_t count; /* it is written last */
};

/* A block device has no time of its last change. */
static bool
read_stamp (const struct engine *engine, struct stamp *stamp)
{
  struct stat file;

  if (stat (engine->config.file, &file) == -1 || !S_ISREG (file.st_mode))
    return false;
  *stamp = (struct stamp){ engine->config.core.version, file.st_dev,
                           file.st_ino, (uint64_t) file.st_ctim.tv_sec,
                           (uint64_t) file.st_ctim.tv_nsec };
  return true;
}

static bool
write_ranges (const struct core *core, struct head *head, FILE *out)
{
  struct core_range range = { 0, 0 };

  if (fseek (out, sizeof *head, SEEK_SET) == -1)
    return false;
  while (core_next_missed (core, &range))
    if (++head->count > RANGES_MAX ||
        fwrite (&range, sizeof range, 1, out) != 1)
      return false;
  return fseek (out, 0, SEEK_SET) == 0 &&
    fwrite (head, sizeof *head, 1, out) == 1;
}

void
engine_save_missed (const struct engine *engine)
{
  const char *path = engine->config.missed_file;
  struct head head = { .count = 0 };

  if (path == NULL || !core_describe_missed (engine->core, &head.missed) ||
      !read_stamp (engine, &head.stamp))
    return;
  FILE *out = fopen (path, "wxe");

  if (out == NULL)
    return;
  bool is_written = write_ranges (engine->core, &head, out);

  if (fclose (out) != 0 || !is_written)
    unlink (path);
}

static void
read_ranges (struct engine *engine, FILE *in)
{
  struct stamp stamp;
  struct head head;

  if (fread (&head, sizeof head, 1, in) != 1 || !read_stamp (engine, &stamp) ||
      memcmp (&stamp, &head.stamp, sizeof stamp) != 0 ||
      head.count > RANGES_MAX)
    return;
  struct core_range *ranges = calloc (head.count + 1, sizeof *ranges);

  if (ranges != NULL &&
      fread (ranges, sizeof *ranges, head.count, in) == head.count)
    core_load_missed (engine->core, &head.missed, ranges, head.count);
  free (ranges);
}

void
engine_load_missed (struct engine *engine)
{
  const char *path = engine->config.missed_file;
  FILE *in = path != NULL ? fopen (path, "re") : NULL;

  if (in == NULL)
    return;
  /* The first write would make it outdated. */
  if (unlink (path) == 0 && !engine->changed)
    read_ranges (engine, in);
  fclose (in);
}
