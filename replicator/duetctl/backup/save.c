/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * save.c: saves a snapshot as a qcow2 file: either all data, or what was
 * written since an older snapshot.  The file of the older snapshot is then the
 * backing file.
 *
 * The snapshot is read over NBD, if possible from the node that does not serve.
 * qemu-nbd writes the file, and qemu-img can restore it without duet.  Until
 * the file is complete, it is called FILE.part.  FILE.part.state records which
 * snapshot is being saved and how much was copied.  So an interrupted backup
 * resumes when the same command is run again.
 *
 * A complete file has a label with the id of its snapshot.  So an incremental
 * backup never gets the wrong backing file.
 */
#include "save.h"

#include <errno.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include "base/clock.h"
#include "base/free-space.h"
#include "duetctl/host/files.h"
#include "format/zeros.h"
#include "duetctl/backup/linked-clone.h"
#include "duetctl/backup/qcow2.h"
#include "duetctl/backup/snapshot-source.h"
#include "base/fileio.h"

enum {
  PIECE = 256 * 1024,              /* size of one read or write */
  ZERO_PIECE = 1024 * 1024 * 1024, /* size of one request that zeroes */
  READS_AHEAD = 16,
  /* At least so much lies between two checkpoints, because each one waits for
   * the target's disk.
   */
  CHECKPOINT_BYTES = 16 * 1024 * 1024,
  CHECKPOINT_MS = 5000,
  /* Low priority, because clients of the volume may run on this machine. */
  NICE = 19,
  SHOW_MS = 500,
  SECTOR = 512,
};

#define RESUME(backup)                 \
  ((backup)->job->is_unattended        \
     ? "The backup is repeated later." \
     : "When that is fixed, run the same command again to resume.")

struct backup {
  const struct save_job *job;
  const struct nbd_reader_backup_options *options;
  const char *part, *state;
  XXH3_state_t *hash; /* of the data that was copied */
  char *base;
  uint64_t base_size;
  struct snapshot_source source;
  struct nbd_handle *image;
  struct read_plan plan;
  uint64_t done; /* how many bytes of the plan were copied */
  uint64_t began_ms, shown_ms, copied, checkpoint, checkpoint_ms;
};

/* --------------------------------------------------------------- source */

static void
complain_of_source (const struct backup *backup)
{
  const struct nbd_reader_backup_options *options = backup->options;

  if (!backup->source.answered)
    complain ("no node can be reached to read the snapshot %s: %s",
              options->name, nbd_reader_connect_error ());
  else if (options->since == NULL)
    complain (
      "no node can read the snapshot %s: duetctl snapshot list %s shows\n"
      "whether it exists, or was released.",
      options->name, complain_volume ());
  else
    complain (
      "no node can read the snapshot %s and tell what was written since\n"
      "%s: is either deleted, or lost?  See duetctl snapshot list %s.\n"
      "Without --since the whole volume is copied.",
      options->name, options->since, complain_volume ());
}

/* ---------------------------------------------------------------- state */

/* Returns how much of this snapshot an earlier run has copied, or 0.  Ignores
 * a state file in an earlier format, because its backup could have gaps.
 */
static uint64_t
read_state (const struct backup *backup)
{
  char line[SNAPSHOT_SOURCE_IDENTITY] = "", end = '\0';
  uint64_t offset = 0;
  FILE *file = fopen (backup->state, "r");

  if (file == NULL)
    return 0;
  if (fgets (line, sizeof line, file) != NULL) {
    line[strcspn (line, "\n")] = '\0';
    if (strcmp (line, backup->source.identity) != 0 ||
        fscanf (file, "copied %" SCNu64 "%c", &offset, &end) != 2 ||
        end != '\n' || offset > backup->plan.size)
      offset = 0;
  }
  fclose (file);
  return offset;
}

/* ----------------------------------------------------------------- copy */

static void
backup_progress (struct backup *backup)
{
  uint64_t now_ms = clock_ms ();
  char left[SIZE_TEXT];

  if (!isatty (STDERR_FILENO) || now_ms - backup->shown_ms < SHOW_MS)
    return;
  backup->shown_ms = now_ms;
  fprintf (stderr, "\r\033[K%3u %%  %s of %s",
           (unsigned) (backup->done * 100 / backup->plan.total),
           SIZE_OF (backup->done), SIZE_OF (backup->plan.total));
  if (backup->copied > 0 && backup->done < backup->plan.total)
    fprintf (stderr, ", %s left",
             format_time_left (now_ms - backup->began_ms, backup->copied,
                               backup->plan.total - backup->done, left));
}

static void
limit_rate (const struct backup *backup)
{
  uint64_t rate = backup->options->rate;
  uint64_t due_ms = rate != 0 ? backup->copied * 1000 / rate : 0;
  uint64_t passed_ms = clock_ms () - backup->began_ms;

  if (due_ms > passed_ms)
    run_sleep_ms (due_ms - passed_ms);
}

/* A piece without a buffer is a range of zeros. */
static bool
copy_piece (struct backup *backup, const struct snapshot_source_piece *piece)
{
  const uint8_t *buffer = piece->buffer;
  const uint64_t offset = piece->offset, length = piece->length;
  const bool zero = buffer == NULL;

  if (!zero && !snapshot_source_receive (&backup->source, piece))
    return fail_with (false, "%s", RESUME (backup));
  if (!zero && backup->job->is_unattended)
    XXH3_64bits_update (backup->hash, buffer, length);
  backup->copied += zero ? 0 : length;
  limit_rate (backup);
  if ((zero || is_zeros (buffer, length)
         ? nbd_zero (backup->image, length, offset, 0)
         : nbd_pwrite (backup->image, buffer, length, offset, 0)) == 0)
    return true;
  return fail_with (false, "%s: %s\n%s", backup->part,
                    nbd_get_errno () != 0 ? strerror (nbd_get_errno ())
                                          : nbd_get_error (),
                    RESUME (backup));
}

/* Records from time to time that all data before OFFSET is durable. */
static bool
save_progress (struct backup *backup, uint64_t offset)
{
  backup_progress (backup);
  if (backup->copied - backup->checkpoint < CHECKPOINT_BYTES ||
      clock_ms () < backup->checkpoint_ms)
    return true;
  backup->checkpoint = backup->copied;
  backup->checkpoint_ms = clock_ms () + CHECKPOINT_MS;

  CLEANUP_FREE char *text = format_text ("%s\ncopied %" PRIu64 "\n",
                                         backup->source.identity, offset);
  if (nbd_flush (backup->image, 0) == 0 &&
      fileio_replace (backup->state, text, 0600, FILEIO_OWN_GROUP) == 0)
    return true;
  return fail_with (false, "%s: cannot save the progress: %s", backup->state,
                    strerror (errno));
}

/* The part of a plan that has not been requested yet. */
struct rest {
  const struct extent *extent, *end;
  uint64_t taken; /* of that extent */
};

/* Cuts the next piece from REST, and requests its data for BUFFER. */
static struct snapshot_source_piece
request_piece (struct backup *backup, struct rest *rest, void *buffer)
{
  const struct extent *extent = rest->extent;
  struct snapshot_source_piece piece = {
    .buffer = extent->zero ? NULL : buffer,
    .length = least (extent->length - rest->taken,
                     extent->zero ? ZERO_PIECE : PIECE),
    .offset = extent->offset + rest->taken,
  };

  rest->taken += piece.length;
  if (rest->taken == extent->length)
    *rest = (struct rest){ extent + 1, rest->end, 0 };
  if (!extent->zero)
    snapshot_source_request (&backup->source, &piece);
  return piece;
}

/* The node reads the next pieces while one is written.  Only the backup's own
 * plan counts as progress.
 */
static bool
copy_plan (struct backup *backup, const struct read_plan *plan)
{
  static uint8_t buffers[READS_AHEAD][PIECE];
  struct snapshot_source_piece pieces[READS_AHEAD];

  if (plan->count == 0)
    return true;
  struct rest rest = { plan->list, plan->list + plan->count, 0 };

  for (size_t first = 0, next = 0; first < next || rest.extent < rest.end;
       first++) {
    const struct snapshot_source_piece *piece = &pieces[first % READS_AHEAD];

    for (; next < first + READS_AHEAD && rest.extent < rest.end; next++)
      pieces[next % READS_AHEAD] = request_piece (backup, &rest,
                                                  buffers[next % READS_AHEAD]);
    backup->done += piece->length;
    if (!copy_piece (backup, piece) ||
        (plan == &backup->plan &&
         !save_progress (backup, piece->offset + piece->length)))
      return false;
  }
  return true;
}

/* Copies again what an interrupted run has written beyond its last checkpoint,
 * FROM.  A power failure may have damaged these ranges, and the plan of this
 * run does not always include them.
 */
static bool
copy_again (struct backup *backup, uint64_t from)
{
  struct read_plan written = { .size = backup->plan.size };
  bool copied = nbd_reader_make_plan (&written, backup->image, PLAN_FLAGGED);

  nbd_reader_clip_plan (&written, from);
  copied = copied && copy_plan (backup, &written);
  backup->checkpoint = backup->copied;
  free (written.list);
  return copied;
}

/* Copies the data, starting at offset FROM.  If FROM is not 0, an earlier run
 * already copied the data before that offset.
 */
static bool
copy_from (struct backup *backup, uint64_t from)
{
  backup->began_ms = clock_ms ();
  if (from > 0 && !copy_again (backup, from))
    return false;
  nbd_reader_clip_plan (&backup->plan, from);
  backup->done = backup->plan.total;
  for (size_t i = 0; i < backup->plan.count; i++)
    backup->done -= backup->plan.list[i].length;
  if (!copy_plan (backup, &backup->plan))
    return false;
  if (isatty (STDERR_FILENO))
    fputs ("\r\033[K", stderr);
  return true;
}

/* ----------------------------------------------------------- without a user */

/* Other programs use the target too, so a part of it stays free. */
static bool
check_room (const struct backup *backup)
{
  const char *file = backup->options->file;
  const char *folder = files_text ("%.*s", (int) (basename (file) - file),
                                   file);
  struct free_space space;
  uint64_t bytes = 0;

  for (size_t i = 0; i < backup->plan.count; i++)
    bytes += backup->plan.list[i].zero ? 0 : backup->plan.list[i].length;
  if (!free_space_of_path (folder, &space) || space.total_bytes == 0 ||
      bytes + free_space_margin (space.total_bytes) <= space.free_bytes)
    return true;
  return fail_with (
    false,
    "%s is full: the backup needs %s, %s must stay free, and %s are free.  "
    "Make space there, or keep fewer backups.",
    folder, SIZE_OF (bytes), SIZE_OF (free_space_margin (space.total_bytes)),
    SIZE_OF (space.free_bytes));
}

/* Reads EXTENT of IMAGE.  Its data is added to HASH, or must be zeros if that
 * is NULL.
 */
static bool
read_extent (struct nbd_handle *image, struct extent extent, XXH3_state_t *hash)
{
  static uint8_t buffer[PIECE];
  uint64_t end = extent.offset + extent.length, length;

  for (uint64_t at = extent.offset; at < end; at += length) {
    length = least (end - at, PIECE);
    if (nbd_pread (image, buffer, length, at, 0) == -1 ||
        (hash == NULL && !is_zeros (buffer, length)))
      return false;
    if (hash != NULL)
      XXH3_64bits_update (hash, buffer, length);
  }
  return true;
}

static bool
has_zeros (struct nbd_handle *image, struct extent extent)
{
  struct read_plan data = { .begin = extent.offset,
                            .size = extent.offset + extent.length };
  bool is_good = nbd_reader_make_plan (&data, image, PLAN_DATA);

  for (size_t i = 0; i < data.count && is_good; i++)
    is_good = read_extent (image, data.list[i], NULL);
  free (data.list);
  return is_good;
}

/* Checks that the finished file has what was copied. */
static bool
read_back (const struct backup *backup)
{
  struct nbd_handle *image = qcow2_open_uncached (backup->options->file);
  XXH64_hash_t written = XXH3_64bits_digest (backup->hash);
  bool is_good = true;

  if (image == NULL)
    return false;
  XXH3_64bits_reset (backup->hash);
  for (size_t i = 0; i < backup->plan.count && is_good; i++)
    is_good = backup->plan.list[i].zero
      ? has_zeros (image, backup->plan.list[i])
      : read_extent (image, backup->plan.list[i], backup->hash);
  nbd_shutdown (image, 0);
  nbd_close (image);
  return (is_good && XXH3_64bits_digest (backup->hash) == written) ||
    fail_with (false,
               "%s was read back, and lacks the data that was written.  Check "
               "the disk or the share.",
               backup->options->file);
}

/* ----------------------------------------------------------- entry points */

/* Returns the label for the snapshot id that follows KEY in the description of
 * the export.  The caller frees it.
 */
static char *
label_of (const struct backup *backup, const char *key)
{
  const char *id = strstr (backup->source.identity, key);

  return format_text (QCOW2_LABEL "%.16s", id != NULL ? id + strlen (key) : "");
}

/* qemu-img rounds the size of an image up to whole sectors.  If the volume has
 * shrunk, the rest of the last sector shows old data of the backing file.  A
 * later backup of the grown volume would inherit this data.
 */
static bool
clear_padding (const struct backup *backup)
{
  uint8_t padding[SECTOR];
  uint64_t size = backup->plan.size, length = -size % SECTOR;

  return length == 0 ||
    (nbd_pread (backup->image, padding, length, size, 0) == 0 &&
     (is_zeros (padding, length) ||
      nbd_zero (backup->image, length, size, 0) == 0));
}

static bool
finish (struct backup *backup, bool resumed)
{
  const char *file = backup->options->file;
  CLEANUP_FREE char *label = label_of (backup, " id=");
  CLEANUP_FREE char *base_label = label_of (backup, " since=");

  if (backup->base != NULL)
    format_append (&label, QCOW2_BASE "%s-%s", base_label,
                   basename (backup->base));
  if (!clear_padding (backup) || nbd_flush (backup->image, 0) == -1 ||
      nbd_shutdown (backup->image, 0) == -1)
    return fail_with (false, "%s: %s", backup->part, nbd_get_error ());
  nbd_close (backup->image);
  backup->image = NULL;
  if (!qcow2_finish (backup->part, label, resumed))
    return false;
  /* The user may release the snapshot as soon as this command exits, so the
   * file must be durable by then.
   */
  if (fileio_commit (backup->part) == -1 ||
      fileio_rename (backup->part, file) == -1)
    return fail_with (false, "%s: %s", file, strerror (errno));
  fileio_replace (backup->state, NULL, 0, FILEIO_OWN_GROUP);
  return true;
}

/* Finds the file of the older snapshot, which must be in the same folder. */
static bool
find_base (struct backup *backup)
{
  const struct nbd_reader_backup_options *options = backup->options;
  int folder = (int) (basename (options->file) - options->file);
  CLEANUP_FREE char *label = label_of (backup, " since=");

  backup->base = backup->job->base != NULL
    ? format_text ("%s", backup->job->base)
    : format_text ("%.*s%s.qcow2", folder, options->file, options->since);
  if (access (backup->base, R_OK) == 0)
    return qcow2_check (backup->base, label, options->since,
                        &backup->base_size);
  return fail_with (false, "%s: %s\nThis file has to be the backup of %s.",
                    backup->base, strerror (errno), options->since);
}

/* Beyond the end of its backing file, an image reads as zeros.  So if the
 * volume has grown, the holes of the added part are not written.
 */
static void
skip_added_holes (struct read_plan *plan, uint64_t base_size)
{
  size_t remaining = 0;

  for (size_t i = 0; i < plan->count; i++) {
    struct extent extent = plan->list[i];

    plan->total -= extent.length;
    if (extent.zero && extent.offset >= base_size)
      continue;
    if (extent.zero && extent.length > base_size - extent.offset)
      extent.length = base_size - extent.offset;
    plan->total += extent.length;
    plan->list[remaining++] = extent;
  }
  plan->count = remaining;
}

static bool
make_backup (struct backup *backup)
{
  const struct nbd_reader_backup_options *options = backup->options;
  uint64_t from;
  int64_t size;

  if (!qcow2_await_unlock (backup->part))
    return fail_with (
      false,
      "%s is in use: another duetctl backup is writing this file.  Wait until "
      "it has finished.",
      backup->part);
  /* After the wait, because the other backup may have finished the file. */
  if (access (options->file, F_OK) == 0)
    return fail_with (false,
                      "%s already exists: choose another name, or remove it.",
                      options->file);
  if (!nbd_reader_check_snapshot (options))
    return false;
  if (!snapshot_source_open (&backup->source)) {
    complain_of_source (backup);
    return false;
  }
  if (!linked_clone_check_export (backup->source.nbd, backup->job->volume,
                                  options->name))
    return false;
  size = nbd_get_size (backup->source.nbd);
  backup->plan.size = (uint64_t) size;
  if (size <= 0 || (options->since != NULL && !find_base (backup)) ||
      !nbd_reader_make_plan (&backup->plan, backup->source.nbd,
                             options->since == NULL ? PLAN_DATA : PLAN_CHANGED))
    return false;
  if (backup->source.is_void)
    printf ("The list of changes since %s is void, so all data is copied.\n",
            options->since);
  if (backup->base != NULL)
    skip_added_holes (&backup->plan, backup->base_size);
  if (backup->job->is_unattended && !check_room (backup))
    return false;
  /* A part that exists already may be readable by others.  Some file systems
   * have no permissions, so an error is ignored.
   */
  chmod (backup->part, S_IRUSR | S_IWUSR);
  from = access (backup->part, F_OK) == 0 ? read_state (backup) : 0;
  /* An earlier state is deleted durably before a new file is created.
   * Otherwise it could reappear after a power failure, and cause gaps.
   */
  if (from == 0 && fileio_remove (backup->state) == -1)
    return fail_with (false, "%s: %s", backup->state, strerror (errno));
  if (from == 0 &&
      !qcow2_create (backup->part, backup->base, backup->plan.size))
    return false;
  backup->image = qcow2_open (backup->part);
  return backup->image != NULL && copy_from (backup, from) &&
    finish (backup, from > 0) &&
    (!backup->job->is_unattended || read_back (backup));
}

bool
save_snapshot (struct save_job *job)
{
  const struct nbd_reader_backup_options *options = &job->options;
  CLEANUP_FREE char *part = format_text ("%s.part", options->file);
  CLEANUP_FREE char *state = format_text ("%s.state", part);
  struct backup backup = {
    job,
    options,
    part,
    state,
    XXH3_createState (),
    .source = { .nodes = options, .accepts_void = true },
  };
  int priority = getpriority (PRIO_PROCESS, 0);
  /* Only the owner may read the backup.  qemu-img inherits the mask. */
  mode_t mask = umask (S_IRWXG | S_IRWXO);

  if (backup.hash == NULL)
    abort ();
  XXH3_64bits_reset (backup.hash);
  snapshot_source_name (&backup.source, options->name, options->since);
  setpriority (PRIO_PROCESS, 0, NICE);
  bool is_made = make_backup (&backup);

  snapshot_source_close (&backup.source);
  nbd_close (backup.image);
  /* Guests wait while this process makes its next snapshot. */
  setpriority (PRIO_PROCESS, 0, priority);
  umask (mask);
  job->copied = backup.copied;
  job->size = backup.plan.size;
  XXH3_freeState (backup.hash);
  free (backup.base);
  free (backup.plan.list);
  return is_made;
}
