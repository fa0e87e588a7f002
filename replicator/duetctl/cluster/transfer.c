/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * transfer.c: sends the files of a node to another host by ssh, or to another
 * pool of this host.
 *
 * Each message is a line of JSON.  "open" names a file by the ending of its
 * path.  "length" is followed by so many bytes for "offset", unless "zeros" is
 * set.  "close" makes the file durable, and "sync" asks for a confirmation.
 * The receiver's only other answer is that its pool is full.
 */
#include <fcntl.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <sys/fsuid.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/clock.h"
#include "base/fileio.h"
#include "base/free-space.h"
#include "copy-check.h"
#include "format/zeros.h"
#include "move.h"
#include "net/time-limits.h"
#include "version.h"

#define SNAPSHOTS ".snapshots/"
#define DURABLE   "duet-files-are-durable\n"
#define FULL      "duet-pool-is-full\n"

enum {
  BLOCK = 4096,
  PIECE = 1 << 20,
  SYNC_BYTES = 32 << 20, /* limits the receiver's dirty pages */
  FULL_PERCENT = 95,
  SUSPECTS_MAX = 1 << 16,
  GUARD_MS = 1000,
  END_MS = 5000, /* for the receiver to close its files */
  TICK_MS = 50,  /* longer than a step of the clock for file times */
};

/* A file is named by what follows the path of the data. */
struct transfer_message {
  bool is_range, is_zeros; /* the data of another range follows the line */
  uint64_t offset, length;
  const char *opens; /* may be NULL, as may "deletes" */
  bool has_size;
  uint64_t size;
  bool closes;
  uint64_t changed_ns;
  const char *deletes;
  bool syncs;
};

/* The last field with a flag decides it, so "length" makes a range. */
#define SELF transfer_message
SCHEMA_DECLARE (transfer_message);
SCHEMA_STRUCT (transfer_message, OBJECT,
               FIELD (is_zeros, "zeros", KNOWN_IF (is_range)),
               FIELD (offset, "offset", KNOWN_IF (is_range)),
               FIELD (length, "length", KNOWN_IF (is_range)),
               FIELD_CONTENT (opens, "open", .keeps_null = true),
               FIELD (size, "size", KNOWN_IF (has_size)),
               FIELD (changed_ns, "close", KNOWN_IF (closes)),
               FIELD_CONTENT (deletes, "delete", .keeps_null = true),
               FIELD (syncs, "sync"));
#undef SELF

struct transfer {
  FILE *answers;
  pid_t ssh;
  char *file;
  struct counts sent; /* by ending: the time of the file's last change, or 0 */
  uint64_t rate, bytes, began_ms, guarded_ms;
  bool (*may_continue) (void *opaque);
  void *opaque;
  bool sends_sums;
  int sums_fd;              /* open while data is sent; otherwise -1 */
  struct suspects suspects; /* the next round sends them again */
  bool is_stopped, is_unreadable, is_full;
};

static alignas (BLOCK) uint8_t buffer[PIECE];

/* The pool belongs to the user duet, so root must not follow a link there. */
static void
act_as_node (bool on)
{
  const struct passwd *user = on ? getpwnam ("duet") : NULL;

  setfsgid (user != NULL ? user->pw_gid : getegid ());
  setfsuid (user != NULL ? user->pw_uid : geteuid ());
}

/* ------------------------------------------------------------------- sender */

struct transfer *
transfer_open (const struct cluster *cluster, const struct replacement *change)
{
  const char *name = cluster_entry (cluster, change->key)->name;
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  struct transfer *transfer = calloc (1, sizeof *transfer);
  const struct timeval limit = { .tv_sec = LIMIT_SILENT_MS / 1000 };
  const struct conf_node *node = change->to != change->from
    ? calls_node (cluster, view_host (cluster, change->to))
    : NULL;
  const struct request request = { .key = change->key,
                                   .serial = change->serial };
  int ends[2];

  if (transfer == NULL ||
      socketpair (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == -1)
    abort ();
  transfer->ssh = request_open (volume_via (conf), node, REQ_RECEIVE_COPY,
                                AS (request, &request), ends[1], -1);
  close (ends[1]);
  setsockopt (ends[0], SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  setsockopt (ends[0], SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  transfer->answers = fdopen (ends[0], "r");
  transfer->file = volume_file (name, conf);
  transfer->sums_fd = -1;
  /* Release 0.8 would leave the file behind when it renames the copy. */
  transfer->sends_sums =
    version_number (
      cluster_report_of (cluster, view_host (cluster, change->to))->version) >=
    version_number ("0.9.0");
  transfer->began_ms = clock_ms ();
  if (conf_find (conf, "resync-rate") != NULL)
    values_rate (conf_value (conf, "resync-rate"), &transfer->rate);
  return transfer;
}

void
transfer_set_guard (struct transfer *transfer,
                    bool (*may_continue) (void *opaque), void *opaque)
{
  transfer->may_continue = may_continue;
  transfer->opaque = opaque;
}

bool
transfer_is_unreadable (const struct transfer *transfer)
{
  return transfer->is_unreadable;
}

bool
transfer_is_full (const struct transfer *transfer)
{
  return transfer->is_full;
}

/* The next attempt may need the room of files that the receiver has open. */
void
transfer_close (struct transfer *transfer)
{
  struct pollfd end = { .fd = fileno (transfer->answers), .events = POLLRDHUP };

  if ((transfer->is_stopped || transfer->is_unreadable) &&
      shutdown (end.fd, SHUT_WR) == 0)
    poll (&end, 1, END_MS);
  fclose (transfer->answers);
  if (transfer->ssh > 0 && kill (transfer->ssh, SIGTERM) == 0)
    waitpid (transfer->ssh, NULL, 0);
  counts_clear (&transfer->sent);
  free (transfer->suspects.at);
  free (transfer->file);
  free (transfer);
}

static bool
send_bytes (const struct transfer *transfer, const void *bytes, size_t length)
{
  for (size_t at = 0; at < length;) {
    ssize_t sent = send (fileno (transfer->answers), (const char *) bytes + at,
                         length - at, MSG_NOSIGNAL);

    if (sent == -1)
      return false;
    at += (size_t) sent;
  }
  return true;
}

#define send_message(transfer, ...) \
  send_line (transfer, &(struct transfer_message){ __VA_ARGS__ })

static bool
send_line (const struct transfer *transfer,
           const struct transfer_message *message)
{
  CLEANUP_FREE char *text = schema_dump (AS (transfer_message, message));
  format_append (&text, "\n");
  return send_bytes (transfer, text, strlen (text));
}

static void
count_bytes (struct transfer *transfer, uint64_t length)
{
  uint64_t now_ms = clock_ms (), due_ms = transfer->began_ms;

  transfer->bytes += length;
  if (transfer->rate != 0)
    due_ms += transfer->bytes * 1000 / transfer->rate;
  if (due_ms > now_ms)
    run_sleep_ms (due_ms - now_ms);
}

static bool
ask_guard (struct transfer *transfer)
{
  if (transfer->may_continue == NULL ||
      clock_ms () < transfer->guarded_ms + GUARD_MS)
    return true;
  act_as_node (false);
  transfer->is_stopped = !transfer->may_continue (transfer->opaque);
  act_as_node (true);
  transfer->guarded_ms = clock_ms ();
  return !transfer->is_stopped;
}

static bool
fail_to_read (struct transfer *transfer)
{
  transfer->is_unreadable = true;
  return false;
}

/* Returns the length of the hole at AT, or else reads up to the next hole, and
 * sets *IS_DATA.  Returns -1 after an error.
 */
static off_t
read_piece (int fd, off_t at, off_t end, bool *is_data)
{
  off_t data = lseek (fd, at, SEEK_DATA), length;

  *is_data = false;
  if (data == -1)
    return errno == ENXIO ? end - at : -1;
  if (data - at >= BLOCK)
    return data < end ? (data - at) / BLOCK * BLOCK : end - at;
  length = lseek (fd, data, SEEK_HOLE) - at;
  if (length <= 0 || length > end - at)
    length = end - at;
  length = length < PIECE ? (length + BLOCK - 1) / BLOCK * BLOCK : PIECE;
  length = pread (fd, buffer, (size_t) length, at);
  *is_data = length > 0 && !is_zeros (buffer, (size_t) length);
  return length != 0 ? length : end - at;
}

static bool
send_range (struct transfer *transfer, int fd, off_t at, off_t end)
{
  bool is_data;

  for (off_t length; at < end; at += length) {
    if (!ask_guard (transfer))
      return false;
    if ((length = read_piece (fd, at, end, &is_data)) == -1)
      return fail_to_read (transfer);
    if (is_data)
      copy_check (transfer->sums_fd, buffer, (uint64_t) at, (uint64_t) length,
                  &transfer->suspects);
    if (!send_message (transfer, .is_range = true, .is_zeros = !is_data,
                       .offset = (uint64_t) at, .length = (uint64_t) length) ||
        (is_data && !send_bytes (transfer, buffer, (size_t) length)))
      return false;
    count_bytes (transfer, is_data ? (uint64_t) length : 0);
  }
  return true;
}

static uint64_t
nanoseconds (struct timespec time)
{
  return (uint64_t) time.tv_sec * 1000000000 + (uint64_t) time.tv_nsec;
}

/* Cached reads could leave old pages behind while the node writes directly. */
static bool
send_file (struct transfer *transfer, const char *ending, int fd,
           const struct byte_ranges *ranges)
{
  struct stat file;

  if (fstat (fd, &file) == -1)
    return fail_to_read (transfer);
  if (!send_message (transfer, .opens = ending, .has_size = true,
                     .size = (uint64_t) file.st_size))
    return false;
  fcntl (fd, F_SETFL, O_DIRECT);
  if (ranges == NULL && !send_range (transfer, fd, 0, file.st_size))
    return false;
  for (size_t i = 0; ranges != NULL && i < ranges->count; i++) {
    uint64_t at = ranges->at[i].offset;
    uint64_t end = MIN (at + ranges->at[i].length, (uint64_t) file.st_size);

    if (!send_range (transfer, fd, (off_t) (at / BLOCK * BLOCK), (off_t) end))
      return false;
  }
  /* With another time, the node would take the data for changed. */
  return send_message (transfer, .closes = true,
                       .changed_ns = nanoseconds (file.st_mtim));
}

static int
open_to_send (const struct transfer *transfer, const char *ending)
{
  return open (files_text ("%s%s", transfer->file, ending),
               O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
}

static bool
send_existing (struct transfer *transfer, const char *ending,
               const struct byte_ranges *ranges)
{
  CLEANUP_CLOSE int fd = open_to_send (transfer, ending);

  return fd != -1 ? send_file (transfer, ending, fd, ranges)
                  : fail_to_read (transfer);
}

/* Sends RANGES of the data, or all of it, and the suspects of the round before.
 * In the last round, the node has stopped, so a suspect is damaged.
 */
static bool
send_data (struct transfer *transfer, const struct byte_ranges *ranges,
           bool is_last)
{
  CLEANUP_CLOSE int sums_fd = open_to_send (transfer, SUMS_ENDING);
  AUTO (byte_ranges, all) = {};

  if (ranges != NULL)
    byte_ranges_set (&all, ranges);
  vector_foreach (suspect, transfer->suspects)
    vector_add (&all, (struct byte_range){ suspect->offset, BLOCK });
  transfer->suspects.count = 0;
  transfer->sums_fd = sums_fd;
  bool is_sent = send_existing (transfer, "", ranges != NULL ? &all : NULL);

  transfer->sums_fd = -1;
  if (!is_sent || transfer->suspects.count <= (is_last ? 0 : SUSPECTS_MAX))
    return is_sent;
  errno = EBADMSG;
  return fail_to_read (transfer);
}

static bool
send_sums (struct transfer *transfer)
{
  if (!transfer->sends_sums)
    return true;
  CLEANUP_CLOSE int fd = open_to_send (transfer, SUMS_ENDING);

  return fd != -1 ? send_file (transfer, SUMS_ENDING, fd, NULL)
                  : errno == ENOENT || fail_to_read (transfer);
}

/* Returns the time of the last change, or 0 if FILE may change again after
 * BEGAN with the same time.  Some file systems store only the seconds.
 */
static uint64_t
reliable_time (const struct stat *file, uint64_t began)
{
  struct timespec latest = file->st_ctim;

  latest.tv_sec += latest.tv_nsec == 0;
  return nanoseconds (latest) < began ? nanoseconds (file->st_ctim) : 0;
}

/* A node that runs may delete a file at any time. */
static bool
send_snapshots (struct transfer *transfer, uint64_t began, bool is_last)
{
  AUTO (strings,
        paths) = files_glob (files_text ("%s" SNAPSHOTS "*", transfer->file));
  AUTO (counts, before) = transfer->sent;
  struct stat file;

  transfer->sent = (struct counts){};
  vector_foreach (path, paths) {
    const char *ending = *path + strlen (transfer->file);
    CLEANUP_CLOSE int fd = open_to_send (transfer, ending);

    if (fd == -1 && errno == ENOENT && !is_last)
      continue;
    if (fd == -1 || fstat (fd, &file) == -1)
      return fail_to_read (transfer);
    if (lists_get_count (before, ending) != nanoseconds (file.st_ctim) &&
        !send_file (transfer, ending, fd, NULL))
      return false;
    lists_count (&transfer->sent, ending, reliable_time (&file, began));
  }
  /* A move has a snapshot.  An unreadable folder looks like an empty one. */
  errno = EIO;
  if (vector_find (transfer->sent, key, SNAPSHOTS "index") == NULL)
    return fail_to_read (transfer);
  vector_foreach (old, before)
    if (vector_find (transfer->sent, key, old->key) == NULL &&
        !send_message (transfer, .deletes = old->key))
      return false;
  return true;
}

/* Returns true for the confirmation.  A login script may print text first. */
static bool
read_answer (struct transfer *transfer)
{
  char line[BLOCK];

  errno = EPIPE;
  while (fgets (line, sizeof line, transfer->answers) != NULL) {
    if (strstr (line, DURABLE) != NULL)
      return true;
    transfer->is_full |= strstr (line, FULL) != NULL;
  }
  return false;
}

static bool
await_durable (struct transfer *transfer)
{
  return send_message (transfer, .syncs = true) && read_answer (transfer);
}

static void
report_error (struct transfer *transfer, int error)
{
  bool has_ended = error == EPIPE || error == ECONNRESET;

  if (has_ended)
    read_answer (transfer);
  complain ("%s was not sent: %s.", transfer->file,
            has_ended ? "the other host has ended the connection"
              : error == EAGAIN
              ? "the other host does not answer.  Check its disk"
              : error == EBADMSG ? "some of its blocks fail their checksums"
                                 : strerror (error));
}

bool
transfer_round (struct transfer *transfer, const struct byte_ranges *ranges,
                bool is_last)
{
  struct timespec began;
  bool good;

  clock_gettime (CLOCK_REALTIME, &began);
  if (is_last)
    transfer->rate = 0;
  else
    run_sleep_ms (TICK_MS);
  act_as_node (true);
  good = send_snapshots (transfer, nanoseconds (began), is_last) &&
    send_data (transfer, ranges, is_last) &&
    (!is_last ||
     (send_sums (transfer) && send_existing (transfer, ".duet", NULL))) &&
    await_durable (transfer);
  if (!good && !transfer->is_stopped)
    report_error (transfer, errno);
  act_as_node (false);
  return good;
}

/* ----------------------------------------------------------------- receiver */

struct receiver {
  const char *file;
  char path[PATH_MAX];
  int fd;
  uint64_t unsynced;
};

static bool
flush_data (struct receiver *receiver)
{
  receiver->unsynced = 0;
  if (fileio_sync (receiver->fd) == -1)
    return false;
  posix_fadvise (receiver->fd, 0, 0, POSIX_FADV_DONTNEED);
  return true;
}

/* The guests of this host need the last room.  The files can be larger than the
 * move has reserved, because they include its snapshots.
 */
static bool
check_room (const struct receiver *receiver)
{
  struct free_space space;

  if (!free_space_of_path (receiver->path, &space) ||
      space.used_percent < FULL_PERCENT)
    return true;
  fputs (FULL, stdout);
  fflush (stdout);
  errno = ENOSPC;
  return false;
}

static bool
receive_range (struct receiver *receiver,
               const struct transfer_message *message)
{
  uint64_t at = message->offset, length = message->length;

  /* A node must be able to write its metadata on a full disk. */
  if (message->is_zeros)
    return (strcmp (receiver->path + strlen (receiver->file), ".duet") != 0 &&
            fallocate (receiver->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                       (off_t) at, (off_t) length) == 0) ||
      fileio_write_zeros (receiver->fd, length, at) == 0;
  if (!check_room (receiver))
    return false;
  errno = EPIPE;
  receiver->unsynced += length;
  return length <= PIECE && fread (buffer, length, 1, stdin) == 1 &&
    fileio_write (receiver->fd, buffer, length, at) == 0 &&
    (receiver->unsynced < SYNC_BYTES || flush_data (receiver));
}

static bool
open_file (struct receiver *receiver, const struct transfer_message *message)
{
  files_format (receiver->path, "%s%s", receiver->file, message->opens);
  cleanup_close (&receiver->fd);
  receiver->fd = open (receiver->path,
                       O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
  return receiver->fd != -1 &&
    ftruncate (receiver->fd, (off_t) message->size) == 0;
}

static bool
close_file (const struct receiver *receiver, uint64_t changed)
{
  struct timespec times[] = { { .tv_nsec = UTIME_OMIT },
                              { (time_t) (changed / 1000000000),
                                (long) (changed % 1000000000) } };

  return futimens (receiver->fd, times) == 0 && fsync (receiver->fd) == 0 &&
    fileio_sync_folder (receiver->path) == 0;
}

static bool
receive (struct receiver *receiver, const char *line)
{
  AUTO (transfer_message, message) = {};

  schema_read (AS (transfer_message, &message), line);
  if (message.is_range)
    return receive_range (receiver, &message);
  if (message.opens != NULL)
    return open_file (receiver, &message);
  if (message.closes)
    return close_file (receiver, message.changed_ns);
  if (message.deletes != NULL)
    return fileio_remove (
             files_text ("%s%s", receiver->file, message.deletes)) == 0;
  if (message.syncs)
    return fputs (DURABLE, stdout) >= 0 && fflush (stdout) == 0;
  errno = EPROTO;
  return false;
}

bool
transfer_receive (const char *file)
{
  struct receiver receiver = { .file = file, .fd = -1 };
  char line[BLOCK];
  bool good;

  act_as_node (true);
  /* The data file is first, so that copy_files_collect finds the rest. */
  good = open_file (&receiver, &(struct transfer_message){ .opens = "" }) &&
    fileio_make_folder (files_text ("%s.snapshots", file), 0700) == 0;
  while (good && fgets (line, sizeof line, stdin) != NULL)
    good = receive (&receiver, line);
  cleanup_close (&receiver.fd);
  return good || fail_with (false, "%s: %s.", receiver.path, strerror (errno));
}
