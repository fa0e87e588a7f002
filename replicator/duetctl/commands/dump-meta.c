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
#include "duetctl/status/status.h"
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

/* ------------------------------------------------------- values as JSON */

static json_t *
generation_json (const struct generation *gen)
{
  return json_pack (
    "{s:o, s:o, s:s, s:o, s:o, s:o}", "epoch", number_json (gen->gen.epoch),
    "id", id_or_null_json (gen->gen.id), "kind",
    gen_kind_name ((enum gen_kind) gen->kind), "client",
    id_or_null_json (gen->client), "session",
    gen->client != 0 ? number_json (gen->session) : json_null (), "made",
    gen->made_s != 0 ? number_json (gen->made_s) : json_null ());
}

static json_t *
attempt_json (const struct gen_record *record)
{
  const struct generation *attempt = &record->attempt;

  if (attempt->kind == GEN_NONE)
    return json_null ();
  return json_pack ("{s:o, s:o, s:s, s:o}", "epoch",
                    number_json (attempt->gen.epoch), "id",
                    id_or_null_json (attempt->gen.id), "kind",
                    gen_kind_name ((enum gen_kind) attempt->kind), "revision",
                    number_json (record->attempt_revision));
}

static json_t *
history_json (const struct gen_record *record)
{
  json_t *history = json_array ();

  for (uint32_t i = 0; i < record->history_count; i++)
    json_array_append_new (history, generation_json (&record->history[i]));
  return history;
}

static json_t *
members_json (const struct gen_record *record)
{
  json_t *members = json_array ();

  if (record->history_count > 0)
    json_array_append_new (members, id_or_null_json (record->node));
  if (record->history_count > 0 && record->both)
    json_array_append_new (members, id_or_null_json (record->peer));
  return members;
}

/* Converts a size to JSON.  A size of 0 becomes null. */
static json_t *
size_json (uint64_t bytes)
{
  return bytes != 0 ? number_json (bytes) : json_null ();
}

static json_t *
record_json (const struct gen_record *record)
{
  return json_pack (
    "{s:o, s:o, s:o, s:o, s:o, s:s, s:o, s:o, s:b, s:b, s:b, s:o, s:o, s:o,"
    " s:o}",
    "volume", id_or_null_json (record->volume), "node",
    id_or_null_json (record->node), "peer", id_or_null_json (record->peer),
    "size_bytes", number_json (record->size), "region_bytes",
    number_json (record->region_size), "data",
    gen_data_name ((enum data_state) record->data), "primary",
    id_or_null_json (record->primary), "members", members_json (record),
    "answered", (int) record->answered, "discard", (int) record->outdated,
    "has_data", (int) record->has_data, "history", history_json (record),
    "attempt", attempt_json (record), "made_bytes",
    size_json (record->made_size), "growing_to_bytes",
    size_json (record->grow_to));
}

/* Returns the fingerprint of the disk, and the number of unreadable bytes. */
static json_t *
disk_json (const uint8_t *slot)
{
  struct meta_unreadable unreadable;
  struct meta_disk disk;
  uint64_t bytes = 0;

  meta_get_disk (slot, &disk);
  meta_get_unreadable (slot, &unreadable);
  for (uint32_t i = 0; i < unreadable.count; i++)
    bytes += unreadable.ranges[i].length;
  return json_pack ("{s:o, s:o, s:o}", "name", text_or_null_json (disk.name),
                    "samples", number_json (disk.sample_count),
                    "unreadable_bytes", number_json (bytes));
}

/* -------------------------------------------------------- slots, map */

static json_t *
slot_json (const uint8_t *bytes, bool newest)
{
  struct gen_record record;
  uint64_t sequence;
  enum meta_reason reason = meta_decode (bytes, &record, &sequence);
  bool valid = reason == META_OK;
  bool has_generation = valid && record.history_count > 0;

  return json_pack ("{s:s, s:b, s:o, s:o}", "state", meta_reason_text (reason),
                    "newest", (int) (valid && newest), "sequence",
                    valid ? number_json (sequence) : json_null (), "generation",
                    has_generation ? generation_json (&record.history[0])
                                   : json_null ());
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

static json_t *
map_json (int fd, const struct gen_record *record)
{
  uint32_t pages = metafile_pages (record->size, record->region_size);
  uint64_t regions = (record->size - 1) / record->region_size + 1;
  uint64_t set = 0, bytes;
  uint32_t bad_pages = 0;

  for (uint32_t i = 0; i < pages; i++) {
    bool bad;

    set += count_regions (fd, i, regions, &bad);
    bad_pages += bad;
  }
  bytes = set * record->region_size;
  return json_pack ("{s:o, s:o, s:o, s:o, s:o}", "pages", number_json (pages),
                    "bad_pages", number_json (bad_pages), "regions",
                    number_json (regions), "regions_set", number_json (set),
                    "dirty_bytes",
                    number_json (bytes < record->size ? bytes : record->size));
}

/* Reads the whole file, and sets *REASON to the state of its superblock.
 * Returns NULL after printing an error.
 */
static json_t *
read_meta (const char *path, enum meta_reason *reason)
{
  uint8_t slots[META_SLOTS * META_SLOT] = { 0 };
  struct gen_record record;
  uint64_t sequence;
  unsigned newest;
  bool usable;
  /* The file may be a pipe. */
  CLEANUP_CLOSE int fd = open (path,
                               O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);

  if (!check_file (path, fd))
    return NULL;
  if (fileio_read_up_to (fd, slots, sizeof slots, 0) == -1)
    return fail_with (NULL, "%s: cannot read the superblock: %s", path,
                      strerror (errno));
  *reason = meta_newest (slots, &record, &sequence, &newest);
  usable = *reason == META_OK;
  return json_pack (
    "{s:o, s:b, s:s, s:[o, o], s:o, s:o, s:o}", "file", text_json (path),
    "locked", (int) is_locked (fd), "superblock", meta_reason_text (*reason),
    "slots", slot_json (slots, usable && newest == 0),
    slot_json (slots + META_SLOT, usable && newest == 1), "record",
    usable ? record_json (&record) : json_null (), "disk",
    usable ? disk_json (slots + newest * META_SLOT) : json_null (), "map",
    usable ? map_json (fd, &record) : json_null ());
}

/* ---------------------------------------------------------- for people */

static void
show_generation (const json_t *generation)
{
  printf ("%" PRIu64 ".%s (%s)", number_at (generation, "epoch"),
          format_get_text (generation, "id"),
          format_get_text (generation, "kind"));
}

static void
show_slots (const json_t *slots)
{
  list_foreach (slot, slots) {
    const json_t *generation = json_object_get (slot, "generation");

    printf ("slot %zu      ", slot_i);
    if (json_is_integer (json_object_get (slot, "sequence")))
      printf ("valid, sequence %" PRIu64 ", ", number_at (slot, "sequence"));
    else
      printf ("%s", format_get_text (slot, "state"));
    if (json_is_object (generation))
      show_generation (generation);
    else if (json_is_integer (json_object_get (slot, "sequence")))
      printf ("no generation");
    if (is_true (slot, "newest"))
      printf (", the newest");
    printf ("\n");
  }
}

static const char *
data_meaning (const json_t *record)
{
  static const char *const meanings[][2] = {
    { "blank", "never part of a volume" },
    { "current", "holds all that its generation has acknowledged" },
    { "syncing", "not complete: it was being overwritten by the peer's copy" },
    { "failed", "its disk has failed; needs a resync" },
  };

  for (size_t i = 0; i < sizeof meanings / sizeof meanings[0]; i++)
    if (strcmp (format_get_text (record, "data"), meanings[i][0]) == 0)
      return meanings[i][1];
  return "-";
}

static void
show_record (const json_t *record)
{
  const json_t *attempt = json_object_get (record, "attempt");
  const char *primary = format_get_text (record, "primary");

  printf ("volume      %s, %s in regions of %s\n",
          format_get_text (record, "volume"), SIZE_AT (record, "size_bytes"),
          SIZE_AT (record, "region_bytes"));
  if (number_at (record, "made_bytes") > 0)
    printf ("            has grown: it had %s at first\n",
            SIZE_AT (record, "made_bytes"));
  if (number_at (record, "growing_to_bytes") > 0)
    printf ("            a growth to %s is not complete\n",
            SIZE_AT (record, "growing_to_bytes"));
  printf ("node        %s\n", format_get_text (record, "node"));
  printf ("peer        %s\n", format_get_text (record, "peer"));
  printf ("data        %s: %s\n", format_get_text (record, "data"),
          data_meaning (record));
  if (is_true (record, "discard"))
    printf ("            outdated: discarded, or the peer continued alone\n");
  if (is_true (record, "has_data"))
    printf ("            %s\n",
            text_is (record, "data", "failed")
              ? "intact: it has all writes that were durable at the failure"
              : "the data file was not empty, so it is not overwritten");
  printf ("primary     %s%s\n", primary,
          strcmp (primary, format_get_text (record, "node")) == 0
            ? " (this node)"
            : "");
  status_show_members (stdout, record);
  printf ("answered    %s\n",
          is_true (record, "answered")
            ? "yes: this generation has answered a client"
            : "no: this generation has answered no client");
  if (json_is_object (attempt)) {
    printf ("attempt     ");
    show_generation (attempt);
    printf (", requested from etcd at revision %" PRIu64 ", not decided\n",
            number_at (attempt, "revision"));
  }
}

static void
show_history (const json_t *history)
{
  char when[SIZE_TEXT];

  list_foreach (generation, history) {
    uint64_t made = number_at (generation, "made");

    printf ("%s", generation_i == 0 ? "history     " : "            ");
    show_generation (generation);
    if (made != 0)
      printf (", made %s", format_time (made, when));
    if (json_is_string (json_object_get (generation, "client")))
      printf (", for client %s, session %" PRIu64,
              format_get_text (generation, "client"),
              number_at (generation, "session"));
    printf ("\n");
  }
}

static void
show_map (const json_t *map)
{
  uint64_t bad = number_at (map, "bad_pages");

  printf ("map         %" PRIu64 " of %" PRIu64 " regions set: at most %s may "
          "differ from the peer\n",
          number_at (map, "regions_set"), number_at (map, "regions"),
          SIZE_AT (map, "dirty_bytes"));
  if (bad > 0)
    printf ("            %" PRIu64 " of %" PRIu64
            " pages are damaged and count as all set\n",
            bad, number_at (map, "pages"));
  else
    printf ("            %" PRIu64 " pages, none damaged\n",
            number_at (map, "pages"));
}

static void
show_disk (const json_t *disk)
{
  uint64_t samples = number_at (disk, "samples");
  bool has_name = json_is_string (json_object_get (disk, "name"));

  printf ("disk        %s%srecognised by %" PRIu64 " blocks\n",
          has_name ? format_get_text (disk, "name") : "", has_name ? "; " : "",
          samples);
  if (number_at (disk, "unreadable_bytes") > 0)
    printf ("            %" PRIu64 " bytes of the data cannot be read\n",
            number_at (disk, "unreadable_bytes"));
}

static void
show_meta (const json_t *dump)
{
  const json_t *record = json_object_get (dump, "record");

  printf (
    "file        %s, %s\n", format_get_text (dump, "file"),
    is_true (dump, "locked")
      ? "in use by a running node, which may change it at any moment: use "
        "duetctl status instead"
      : "not in use");
  show_slots (json_object_get (dump, "slots"));
  if (!json_is_object (record))
    return;
  show_record (record);
  show_history (json_object_get (record, "history"));
  show_disk (json_object_get (dump, "disk"));
  show_map (json_object_get (dump, "map"));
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
  enum meta_reason reason = META_EMPTY;
  json_auto_t *dump = read_meta (path, &reason);

  if (dump == NULL || (!json && complain_data_file (path, reason)))
    return EXIT_REFUSED;
  if (json)
    terminal_show_json (dump);
  else
    show_meta (dump);
  if (reason != META_OK)
    complain_unusable (path, reason);
  return reason == META_OK ? EXIT_OK : EXIT_REFUSED;
}
