/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tool-slow-disk.c: a block device that can be slow, hang or fail.  Needs root.
 *
 *   tool-slow-disk FOLDER IMAGE QUEUE OWNER
 *
 * Prints the name of a loop device that stores its blocks in the file IMAGE,
 * and continues in the background.  The device accepts QUEUE requests, at least
 * four, and carries them out one by one.  Further requests wait in the kernel.
 *
 *   loop device --> FOLDER/disk (FUSE) --> server process --> IMAGE
 *
 * FOLDER/control takes one command with each write:
 *
 *   delay US     each request takes so many microseconds
 *   hang KINDS   the next such request waits, and so do all requests behind it
 *   fail KINDS   such requests end with EIO
 *   bad OFFSET   reads of this byte end with EIO, until it is written
 *   work         ends "hang", "fail" and "bad"
 *   end          the device is detached as soon as its last user has closed it
 *
 * KINDS has the letters r (read), w (write, discard) and f (flush).  A read of
 * FOLDER/control gives the number of waiting requests, and then the numbers of
 * finished reads, writes and flushes.
 *
 * The end of the process OWNER acts like "end".  Afterwards, the device works
 * without a delay, so it cannot keep a killed test's processes in the kernel.
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <linux/fuse.h>
#include <linux/loop.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/clock.h"

enum {
  DISK_INODE = FUSE_ROOT_ID + 1,
  CONTROL_INODE,
  DATA_MAX = 1 << 20,
  PAGE_BYTES = 4096,
  CACHE_SECONDS = 86400,
  LINE_BYTES = 100,
  BAD_MAX = 1024,
};

enum kind { READ, WRITE, FLUSH, KINDS };
static const char kind_letters[] = "rwf";

struct message {
  struct fuse_in_header header;
  union {
    struct fuse_read_in read;
    struct fuse_write_in write;
    struct fuse_fallocate_in fallocate;
    char name[NAME_MAX + 1];
  };
  char rest[DATA_MAX + PAGE_BYTES];
};

struct request {
  STAILQ_ENTRY (request) next;
  enum kind kind;
  uint64_t unique, offset, length;
  uint64_t arrived_us;
  bool is_discard;
  char data[]; /* of a write */
};

static struct {
  int fuse, image;
  int keeper; /* a pipe; the keeper ends when it is closed */
  uint64_t bytes;
  uint64_t delay_us;
  uint64_t free_us; /* when the previous request was due */
  bool hangs[KINDS], fails[KINDS];
  uint64_t bad[BAD_MAX]; /* offsets */
  size_t bad_count;
  STAILQ_HEAD (, request) queue;
  uint64_t waiting, finished[KINDS];
} disk = { .queue = STAILQ_HEAD_INITIALIZER (disk.queue) };

/* ---------------------------------------------------------------- the disk */

static void
reply (uint64_t unique, int error, const void *data, size_t length)
{
  struct fuse_out_header header = { .unique = unique, .error = -error };
  struct iovec parts[] = { { &header, sizeof header },
                           { (void *) data, error != 0 ? 0 : length } };

  header.len = (uint32_t) (sizeof header + parts[1].iov_len);
  if (writev (disk.fuse, parts, 2) == -1 && errno != ENOENT)
    warn ("cannot reply to the kernel");
}

/* A write repairs the bad bytes in its range.  Returns false for a read of one.
 */
static bool
passes_bad_bytes (const struct request *request)
{
  for (size_t i = disk.bad_count; i-- > 0;) {
    if (disk.bad[i] - request->offset >= request->length)
      continue;
    if (request->kind == READ)
      return false;
    disk.bad[i] = disk.bad[--disk.bad_count];
  }
  return true;
}

/* Returns 0 or an errno. */
static int
use_image (const struct request *request, void *read_data)
{
  off_t offset = (off_t) request->offset;
  ssize_t count;

  if (request->kind == FLUSH)
    return 0;
  if (!passes_bad_bytes (request))
    return EIO;
  if (request->is_discard)
    return fallocate (disk.image, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                      offset, (off_t) request->length) == 0
      ? 0
      : EIO;
  if (request->kind == READ)
    count = pread (disk.image, read_data, request->length, offset);
  else
    count = pwrite (disk.image, request->data, request->length, offset);
  if (count == (ssize_t) request->length)
    return 0;
  return request->kind == WRITE ? ENOSPC : EIO;
}

static void
carry_out (const struct request *request)
{
  static char data[DATA_MAX];
  struct fuse_write_out written = { .size = (uint32_t) request->length };
  int error = disk.fails[request->kind] ? EIO : use_image (request, data);

  if (request->kind == READ)
    reply (request->unique, error, data, request->length);
  else if (request->kind == WRITE && !request->is_discard)
    reply (request->unique, error, &written, sizeof written);
  else
    reply (request->unique, error, NULL, 0);
  disk.finished[request->kind]++;
}

/* Carries out the requests that are due.  Returns the microseconds until the
 * next one, or 0 if none will be due.  If this process runs late, it catches
 * up, so that a busy machine does not make the disk slower.
 */
static uint64_t
run_queue (void)
{
  struct request *first;

  while ((first = STAILQ_FIRST (&disk.queue)) != NULL &&
         !disk.hangs[first->kind]) {
    uint64_t now_us = clock_read_us (CLOCK_MONOTONIC);
    uint64_t due_us = disk.delay_us +
      (first->arrived_us > disk.free_us ? first->arrived_us : disk.free_us);

    if (due_us > now_us)
      return due_us - now_us;
    disk.free_us = due_us;
    STAILQ_REMOVE_HEAD (&disk.queue, next);
    disk.waiting--;
    carry_out (first);
    free (first);
  }
  return 0;
}

static void
enqueue (const struct message *message, enum kind kind, uint64_t offset,
         uint64_t length)
{
  size_t data_bytes = message->header.opcode == FUSE_WRITE ? length : 0;
  struct request *request = malloc (sizeof *request + data_bytes);

  if (request == NULL)
    err (1, "cannot queue a request");
  request->kind = kind;
  request->unique = message->header.unique;
  request->offset = offset;
  request->length = length;
  request->arrived_us = clock_read_us (CLOCK_MONOTONIC);
  request->is_discard = message->header.opcode == FUSE_FALLOCATE;
  memcpy (request->data,
          (const char *) message + message->header.len - data_bytes,
          data_bytes);
  STAILQ_INSERT_TAIL (&disk.queue, request, next);
  disk.waiting++;
}

/* -------------------------------------------------------- the control file */

static void
choose_kinds (bool *chosen, const char *letters)
{
  for (int kind = 0; kind < KINDS; kind++)
    chosen[kind] = strchr (letters, kind_letters[kind]) != NULL;
  /* The time of a hang is not caught up. */
  disk.free_us = clock_read_us (CLOCK_MONOTONIC);
}

static void
end_faults (void)
{
  choose_kinds (disk.hangs, "");
  choose_kinds (disk.fails, "");
  disk.bad_count = 0;
}

static void
release (void)
{
  end_faults ();
  disk.delay_us = 0;
  if (disk.keeper != -1)
    close (disk.keeper);
  disk.keeper = -1;
}

/* Returns false if LINE is not a command. */
static bool
run_command (const char *line)
{
  char letters[KINDS + 1];

  if (strcmp (line, "work") == 0)
    end_faults ();
  else if (strcmp (line, "end") == 0)
    release ();
  else if (disk.keeper == -1)
    return false;
  else if (sscanf (line, "hang %3[rwf]", letters) == 1)
    choose_kinds (disk.hangs, letters);
  else if (sscanf (line, "fail %3[rwf]", letters) == 1)
    choose_kinds (disk.fails, letters);
  else if (disk.bad_count < BAD_MAX &&
           sscanf (line, "bad %" SCNu64, &disk.bad[disk.bad_count]) == 1)
    disk.bad_count++;
  else
    return sscanf (line, "delay %" SCNu64, &disk.delay_us) == 1;
  return true;
}

static void
write_control (const struct message *message)
{
  struct fuse_write_out written = { .size = message->write.size };
  char line[LINE_BYTES];

  snprintf (line, sizeof line, "%.*s", (int) written.size,
            (const char *) message + message->header.len - written.size);
  line[strcspn (line, "\n")] = '\0';
  reply (message->header.unique, run_command (line) ? 0 : EINVAL, &written,
         sizeof written);
}

static void
read_control (const struct message *message)
{
  char line[LINE_BYTES];
  size_t length = (size_t) snprintf (
    line, sizeof line, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 "\n",
    disk.waiting, disk.finished[READ], disk.finished[WRITE],
    disk.finished[FLUSH]);

  reply (message->header.unique, length > message->read.size ? EINVAL : 0, line,
         message->read.offset == 0 ? length : 0);
}

/* --------------------------------------------------------- the file system */

static struct fuse_attr
attributes_of (uint64_t inode)
{
  return (struct fuse_attr){
    .ino = inode,
    .size = inode == DISK_INODE ? disk.bytes : 0,
    .mode = inode == FUSE_ROOT_ID ? S_IFDIR | 0700 : S_IFREG | 0600,
    .nlink = 1,
  };
}

static void
look_up (const struct message *message)
{
  struct fuse_entry_out entry = { .entry_valid = CACHE_SECONDS,
                                  .attr_valid = CACHE_SECONDS };

  if (strcmp (message->name, "disk") == 0)
    entry.nodeid = DISK_INODE;
  else if (strcmp (message->name, "control") == 0)
    entry.nodeid = CONTROL_INODE;
  entry.attr = attributes_of (entry.nodeid);
  reply (message->header.unique, entry.nodeid == 0 ? ENOENT : 0, &entry,
         sizeof entry);
}

static void
dispatch (const struct message *message)
{
  static const struct fuse_init_out init = {
    .major = FUSE_KERNEL_VERSION,
    .minor = FUSE_KERNEL_MINOR_VERSION,
    .flags = FUSE_ASYNC_DIO | FUSE_ATOMIC_O_TRUNC | FUSE_BIG_WRITES |
      FUSE_MAX_PAGES,
    .max_background = UINT16_MAX,
    .congestion_threshold = UINT16_MAX,
    .max_write = DATA_MAX,
    .max_pages = DATA_MAX / PAGE_BYTES,
  };
  static const struct fuse_open_out opened = { .open_flags = FOPEN_DIRECT_IO };
  static const struct fuse_statfs_out space = { .st.bsize = PAGE_BYTES };
  uint64_t unique = message->header.unique, inode = message->header.nodeid;
  struct fuse_attr_out attributes = { .attr_valid = CACHE_SECONDS,
                                      .attr = attributes_of (inode) };

  switch (message->header.opcode) {
  case FUSE_INIT: reply (unique, 0, &init, sizeof init); break;
  case FUSE_LOOKUP: look_up (message); break;
  case FUSE_GETATTR: reply (unique, 0, &attributes, sizeof attributes); break;
  case FUSE_STATFS: /* the loop device needs it for discards */
    reply (unique, 0, &space, sizeof space);
    break;
  case FUSE_OPEN: reply (unique, 0, &opened, sizeof opened); break;
  case FUSE_READ:
    if (inode == CONTROL_INODE)
      read_control (message);
    else
      enqueue (message, READ, message->read.offset, message->read.size);
    break;
  case FUSE_WRITE:
    if (inode == CONTROL_INODE)
      write_control (message);
    else
      enqueue (message, WRITE, message->write.offset, message->write.size);
    break;
  case FUSE_FALLOCATE:
    enqueue (message, WRITE, message->fallocate.offset,
             message->fallocate.length);
    break;
  case FUSE_FSYNC: enqueue (message, FLUSH, 0, 0); break;
  case FUSE_FORGET:
  case FUSE_BATCH_FORGET:
  case FUSE_INTERRUPT: break;
  default: reply (unique, ENOSYS, NULL, 0);
  }
}

/* ----------------------------------------------------------- the processes */

/* The last process of a mount namespace unmounts its file systems.  If that
 * were the server, it would wait for its own disk.
 */
static void
leave_mounts (void)
{
  if (unshare (CLONE_NEWNS) == -1)
    err (1, "cannot create a mount namespace");
  if (mount (NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == -1)
    err (1, "cannot make the mounts private");
  if (umount2 ("/", MNT_DETACH) == -1)
    err (1, "cannot leave the mounts");
}

/* The server ends when FOLDER is unmounted and the device is detached. */
static _Noreturn void
serve (int owner)
{
  static struct message message;
  struct pollfd watched[] = { { .fd = disk.fuse, .events = POLLIN },
                              { .fd = owner, .events = POLLIN } };

  leave_mounts ();
  for (;;) {
    uint64_t wait_us = run_queue ();
    struct timespec limit = { (time_t) (wait_us / 1000000),
                              (long) (wait_us % 1000000 * 1000) };

    if (ppoll (watched, 2, wait_us != 0 ? &limit : NULL, NULL) <= 0)
      continue;
    if (watched[1].revents != 0) {
      release ();
      watched[1].fd = -1;
    }
    if (read (disk.fuse, &message, sizeof message) > 0)
      dispatch (&message);
    else if (errno != EAGAIN && errno != EINTR && errno != ENOENT)
      _exit (0);
  }
}

static int
open_or_exit (const char *path, int flags)
{
  int fd = open (path, flags);

  if (fd == -1)
    err (1, "cannot open %s", path);
  return fd;
}

/* Returns the number of the loop device, which stays open in this process. */
static int
attach (const char *folder)
{
  struct loop_config config = {
    .block_size = 512,
    .info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO,
  };
  int control = open_or_exit ("/dev/loop-control", O_RDWR);
  char path[PATH_MAX];

  snprintf (path, sizeof path, "%s/disk", folder);
  config.fd = (uint32_t) open_or_exit (path, O_RDWR | O_DIRECT);
  for (;;) {
    int number = ioctl (control, LOOP_CTL_GET_FREE), device;

    if (number == -1)
      err (1, "cannot find a free loop device");
    snprintf (path, sizeof path, "/dev/loop%d", number);
    device = open_or_exit (path, O_RDWR);
    if (ioctl (device, LOOP_CONFIGURE, &config) == 0)
      return number;
    if (errno != EBUSY) /* EBUSY: another process was faster */
      err (1, "cannot attach %s", path);
    close (device);
  }
}

/* The keeper holds the device open.  The length of the queue outlasts a detach,
 * so the keeper restores it.
 */
static _Noreturn void
keep (const char *folder, int server, int queue, const char *old_length)
{
  char byte;

  while (read (server, &byte, 1) == -1 && errno == EINTR)
    ;
  if (pwrite (queue, old_length, strlen (old_length), 0) == -1)
    warn ("cannot restore the length of the queue");
  umount2 (folder, MNT_DETACH);
  _exit (0);
}

/* Returns true in the child, which the signals for a test do not reach. */
static bool
fork_daemon (void)
{
  pid_t child = fork ();

  if (child == -1)
    err (1, "cannot fork");
  if (child == 0) {
    setsid ();
    close (STDOUT_FILENO);
  }
  return child == 0;
}

/* Returns a pipe that the server closes when the disk is released. */
static int
start_server (const char *folder, const char *image, pid_t owner_pid)
{
  int owner = (int) syscall (SYS_pidfd_open, owner_pid, 0), ends[2];
  char options[LINE_BYTES];

  if (owner == -1)
    err (1, "cannot watch process %d", owner_pid);
  if (pipe (ends) == -1)
    err (1, "cannot create a pipe");
  disk.keeper = ends[1];
  disk.image = open_or_exit (image, O_RDWR);
  disk.bytes = (uint64_t) lseek (disk.image, 0, SEEK_END);
  disk.fuse = open_or_exit ("/dev/fuse", O_RDWR | O_NONBLOCK);
  snprintf (options, sizeof options, "fd=%d,rootmode=%o,user_id=0,group_id=0",
            disk.fuse, (unsigned) S_IFDIR);
  if (mount ("slow-disk", folder, "fuse", 0, options) == -1)
    err (1, "cannot mount %s", folder);
  if (fork_daemon ())
    serve (owner);
  /* If the server dies, the kernel must fail its requests. */
  close (disk.fuse);
  close (disk.keeper);
  return ends[0];
}

int
main (int argc, char **argv)
{
  char path[PATH_MAX], old_length[LINE_BYTES] = "";
  int server, number, queue;

  if (argc != 5)
    errx (2, "usage: tool-slow-disk FOLDER IMAGE QUEUE OWNER");
  closefrom (STDERR_FILENO + 1);
  server = start_server (argv[1], argv[2], atoi (argv[4]));
  number = attach (argv[1]);
  snprintf (path, sizeof path, "/sys/block/loop%d/queue/nr_requests", number);
  queue = open_or_exit (path, O_RDWR);
  if (read (queue, old_length, sizeof old_length - 1) <= 0)
    err (1, "cannot read %s", path);
  if (pwrite (queue, argv[3], strlen (argv[3]), 0) == -1)
    err (1, "cannot write %s to %s", argv[3], path);
  if (fork_daemon ())
    keep (argv[1], server, queue, old_length);
  printf ("/dev/loop%d\n", number);
  return 0;
}
