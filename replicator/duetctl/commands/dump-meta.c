/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * dump-meta.c: shows the content of a metadata file, for people or as JSON.
 *
 * The command reads the file without a node, so it also works for a stopped
 * node or a copy of the file.  It never writes.  Invalid values are shown as
 * such, and are no reason to stop.  If a running node has locked the file, the
 * output says so, because the node may write at the same time.
 */
#include <fcntl.h>
#include <sys/stat.h>

#include "base/fileio.h"
#include "duetctl/commands.h"
#include "format/meta.h"
#include "duetctl/status/meta-dump.h"
#include "store/metafile.h"

static const char where[] =
  "Metadata is in FILE.duet beside the data file, or in the file of meta=.";

/* ------------------------------------------------------------ the file */

/* FD is the result of opening PATH.  Returns false after printing an error. */
static bool
check_file (const char *path, int fd)
{
  struct stat st;

  if (fd == -1 || fstat (fd, &st) == -1) {
    complain ("%s: %s%s", path, strerror (errno),
              errno == EACCES ? "\nRun duetctl as the user that runs the node, "
                                "or as root."
                              : "");
    return false;
  }
  if (!S_ISREG (st.st_mode))
    complain ("%s: this is not a regular file, so it cannot be metadata.\n%s",
              path, where);
  return S_ISREG (st.st_mode);
}

/* Has a node locked the file?  Returns false if the file system has no locks.
 */
static bool
is_locked (int fd)
{
  struct flock lock = { .l_type = F_RDLCK, .l_whence = SEEK_SET };

  return fcntl (fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

/* Counts the set bits in PAGE of the region map.  If the page is invalid or all
 * zeros, all of its bits count as set, because a node treats it that way.
 */
static uint64_t
count_regions (int fd, uint32_t page, uint64_t regions, bool *bad)
{
  const uint64_t page_regions = (uint64_t) BITMAPS_PAGE_BYTES * 8;
  uint8_t bytes[META_PAGE] = { 0 }, bits[BITMAPS_PAGE_BYTES];
  uint64_t first = page * page_regions, set = 0;
  uint64_t offset = META_MAP_OFFSET + (uint64_t) page * META_PAGE;
  uint64_t count = regions - first < page_regions ? regions - first
                                                  : page_regions;
  static const uint8_t zeros[META_PAGE];
  struct meta_count counts;

  *bad = fileio_read (fd, bytes, META_PAGE, offset) == -1;
  if (page == 0 && !*bad)
    meta_decode_count (bytes, &counts);
  *bad = *bad || memcmp (bytes, zeros, META_PAGE) == 0 ||
    !meta_decode_page (page, bytes, bits);
  if (*bad)
    return count;
  for (uint64_t i = 0; i < count; i++)
    set += bits[i / 8] >> i % 8 & 1;
  return set;
}

static struct dumped_map
read_map (int fd, const struct gen_record *record)
{
  struct dumped_map map = {
    .pages = metafile_pages (record->size, record->region_size),
    .regions = (record->size - 1) / record->region_size + 1,
  };

  for (uint32_t i = 0; i < map.pages; i++) {
    bool bad;

    map.regions_set += count_regions (fd, i, map.regions, &bad);
    map.bad_pages += bad;
  }
  map.dirty_bytes = map.regions_set * record->region_size;
  if (map.dirty_bytes > record->size)
    map.dirty_bytes = record->size;
  return map;
}

/* Returns false after printing an error. */
static bool
read_meta (struct meta_dump *dump)
{
  uint8_t slots[META_SLOTS * META_SLOT] = { 0 };
  struct meta_unreadable unreadable;
  uint64_t sequence;
  unsigned newest;
  /* The file may be a pipe. */
  CLEANUP_CLOSE int fd = open (dump->file,
                               O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);

  if (!check_file (dump->file, fd))
    return false;
  if (fileio_read_up_to (fd, slots, sizeof slots, 0) == -1)
    return fail_with (false, "%s: cannot read the superblock: %s", dump->file,
                      strerror (errno));
  dump->is_locked = is_locked (fd);
  for (unsigned i = 0; i < META_SLOTS; i++)
    dump->slots[i].reason = meta_decode (
      slots + i * META_SLOT, &dump->slots[i].record, &dump->slots[i].sequence);
  dump->reason = meta_newest (slots, &dump->record, &sequence, &newest);
  if (dump->reason != META_OK)
    return true;
  dump->slots[newest].is_newest = true;
  meta_get_disk (slots + newest * META_SLOT, &dump->disk);
  meta_get_unreadable (slots + newest * META_SLOT, &unreadable);
  for (uint32_t i = 0; i < unreadable.count; i++)
    dump->unreadable_bytes += unreadable.ranges[i].length;
  dump->map = read_map (fd, &dump->record);
  return true;
}

/* ---------------------------------------------------------- for people */

#define ID_OR_DASH(id) ((id) != 0 ? id_text (id, (char[ID_TEXT]){ "" }) : "-")

static void
show_generation (const struct generation *one)
{
  printf ("%" PRIu64 ".%s (%s)", one->gen.epoch, ID_OR_DASH (one->gen.id),
          gen_kind_name ((enum gen_kind) one->kind));
}

static void
show_slot (unsigned number, const struct dumped_slot *slot)
{
  printf ("slot %u      ", number);
  if (slot->reason != META_OK) {
    puts (meta_reason_text (slot->reason));
    return;
  }
  printf ("valid, sequence %" PRIu64 ", ", slot->sequence);
  if (slot->record.history_count > 0)
    show_generation (&slot->record.history[0]);
  else
    printf ("no generation");
  puts (slot->is_newest ? ", the newest" : "");
}

static const char *
data_meaning (const char *data)
{
  static const char *const meanings[][2] = {
    { "blank", "never part of a volume" },
    { "current", "holds all that its generation has acknowledged" },
    { "syncing", "not complete: it was being overwritten by the peer's copy" },
    { "failed", "its disk has failed; needs a resync" },
  };

  for (size_t i = 0; i < sizeof meanings / sizeof meanings[0]; i++)
    if (strcmp (data, meanings[i][0]) == 0)
      return meanings[i][1];
  return "-";
}

static void
show_data (const struct gen_record *record)
{
  const char *data = gen_data_name ((enum data_state) record->data);

  printf ("data        %s: %s\n", data, data_meaning (data));
  if (record->outdated)
    printf ("            outdated: discarded, or the peer continued alone\n");
  if (record->has_data)
    printf ("            %s\n",
            record->data == DATA_FAILED
              ? "intact: it has all writes that were durable at the failure"
              : "the data file was not empty, so it is not overwritten");
}

static void
show_record (const struct gen_record *record)
{
  printf ("volume      %s, %s in regions of %s\n", ID_OR_DASH (record->volume),
          SIZE_OF (record->size), SIZE_OF (record->region_size));
  if (record->made_size > 0)
    printf ("            has grown: it had %s at first\n",
            SIZE_OF (record->made_size));
  if (record->grow_to > 0)
    printf ("            a growth to %s is not complete\n",
            SIZE_OF (record->grow_to));
  printf ("node        %s\n", ID_OR_DASH (record->node));
  printf ("peer        %s\n", ID_OR_DASH (record->peer));
  show_data (record);
  printf ("primary     %s%s\n", ID_OR_DASH (record->primary),
          record->primary == record->node ? " (this node)" : "");
  if (record->history_count == 0)
    printf ("members     none yet\n");
  else
    printf ("members     %s (this node)%s%s\n", ID_OR_DASH (record->node),
            record->both ? ", " : "",
            record->both ? ID_OR_DASH (record->peer) : "");
  printf ("answered    %s\n",
          record->answered ? "yes: this generation has answered a client"
                           : "no: this generation has answered no client");
  if (record->attempt.kind != GEN_NONE) {
    printf ("attempt     ");
    show_generation (&record->attempt);
    printf (", requested from etcd at revision %" PRIu64 ", not decided\n",
            record->attempt_revision);
  }
}

static void
show_history (const struct gen_record *record)
{
  char when[SIZE_TEXT];

  for (uint32_t i = 0; i < record->history_count; i++) {
    const struct generation *one = &record->history[i];

    printf ("%s", i == 0 ? "history     " : "            ");
    show_generation (one);
    if (one->made_s != 0)
      printf (", made %s", format_time (one->made_s, when));
    if (one->client != 0)
      printf (", for client %s, session %" PRIu64, ID_OR_DASH (one->client),
              (uint64_t) one->session);
    printf ("\n");
  }
}

static void
show_map (const struct dumped_map *map)
{
  printf ("map         %" PRIu64 " of %" PRIu64 " regions set: at most %s may "
          "differ from the peer\n",
          map->regions_set, map->regions, SIZE_OF (map->dirty_bytes));
  if (map->bad_pages > 0)
    printf ("            %" PRIu64 " of %" PRIu64
            " pages are damaged and count as all set\n",
            map->bad_pages, map->pages);
  else
    printf ("            %" PRIu64 " pages, none damaged\n", map->pages);
}

static void
show_disk (const struct meta_dump *dump)
{
  CLEANUP_FREE char *name = lists_copy_text (dump->disk.name);

  printf ("disk        %s%srecognised by %u blocks\n", name,
          name[0] != '\0' ? "; " : "", (unsigned) dump->disk.sample_count);
  if (dump->unreadable_bytes > 0)
    printf ("            %" PRIu64 " bytes of the data cannot be read\n",
            dump->unreadable_bytes);
}

static void
show_meta (const struct meta_dump *dump)
{
  CLEANUP_FREE char *file = lists_copy_text (dump->file);

  printf (
    "file        %s, %s\n", file,
    dump->is_locked
      ? "in use by a running node, which may change it at any moment: use "
        "duetctl status VOLUME instead"
      : "not in use");
  for (unsigned i = 0; i < META_SLOTS; i++)
    show_slot (i, &dump->slots[i]);
  if (dump->reason != META_OK)
    return;
  show_record (&dump->record);
  show_history (&dump->record);
  show_disk (dump);
  show_map (&dump->map);
}

/* If the user specified the data file instead of its metadata file, prints an
 * error and returns true.
 */
static bool
complain_data_file (const char *path, enum meta_reason reason)
{
  CLEANUP_FREE char *beside = format_text ("%s.duet", path);
  bool there = (reason == META_EMPTY || reason == META_BAD_MAGIC) &&
    access (beside, F_OK) == 0;

  if (there)
    complain ("%s is the data file.  Its metadata is in %s:\n"
              "duetctl dump-meta %s",
              path, beside, beside);
  return there;
}

/* Reports that the file PATH has no valid superblock, and explains how a node
 * would treat the file.
 */
static void
complain_unusable (const char *path, enum meta_reason reason)
{
  if (reason == META_EMPTY)
    complain (
      "%s: there is no superblock.  If this is the metadata file, it was never "
      "finished, and a node that is started with it begins its creation "
      "again.\n"
      "If it is the data file, name the metadata instead: the file that meta= "
      "names.",
      path);
  else
    complain ("%s: %s.\n%s", path, meta_reason_text (reason),
              reason == META_BAD_MAGIC ? where
                                       : "A node refuses to start with it.");
}

int
run_dump_meta (const struct command_line *line)
{
  const char *path = line->words[0];
  bool json = is_given (line, OPTION_JSON);
  struct meta_dump dump = { .file = path };

  if (!read_meta (&dump) || (!json && complain_data_file (path, dump.reason)))
    return EXIT_REFUSED;
  if (commands_needs_text (line, true, AS (meta_dump, &dump)))
    show_meta (&dump);
  if (dump.reason != META_OK)
    complain_unusable (path, dump.reason);
  return dump.reason == META_OK ? EXIT_OK : EXIT_REFUSED;
}
