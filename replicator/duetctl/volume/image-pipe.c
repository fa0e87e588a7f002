/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * image-pipe.c: creates the data of a new volume from standard input.
 */
#include <fcntl.h>
#include <poll.h>

#include "base/fileio.h"
#include "duetctl/host/files.h"
#include "image.h"
#include "sparse.h"

enum { PIECE = 1024 * 1024, POLL_MS = 100 };

static int input = -1;

bool
image_is_pipe (const char *from)
{
  return from != NULL && strcmp (from, "-") == 0;
}

bool
image_reserve_pipe (void)
{
  if (isatty (STDIN_FILENO))
    return fail_with (false,
                      "--from=- reads a raw disk from standard input, which is "
                      "a terminal.  Use a pipe.");
  input = fcntl (STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  if (input == -1 || freopen ("/dev/null", "r", stdin) == NULL)
    return fail_with (false, "--from=-: %s", strerror (errno));
  return true;
}

bool
image_open_pipe (struct image *image)
{
  if (input == -1)
    return fail_with (false,
                      "the data came from a pipe, and cannot be read again.  "
                      "Repeat the command that has created the volume.");
  *image = (struct image){ .path = strdup ("-"), .format = "raw" };
  return true;
}

/* Fills BUFFER, unless the input ends.  Returns the number of bytes, or -1. */
static ssize_t
read_piece (uint8_t *buffer, size_t length)
{
  size_t done = 0;

  while (done < length) {
    if (run_was_interrupted ())
      return -1;
    if (poll (&(struct pollfd){ .fd = input, .events = POLLIN }, 1, POLL_MS) !=
        1)
      continue;
    ssize_t count = read (input, buffer + done, length - done);

    if (count == 0)
      break;
    if (count > 0)
      done += (size_t) count;
    else if (errno != EINTR && errno != EAGAIN)
      return fail_with (-1, "--from=-: %s", strerror (errno));
  }
  return (ssize_t) done;
}

/* Only the size shows whether the sender has failed, so it must be exact. */
static bool
copy_input (int to, const char *file, uint64_t size)
{
  static uint8_t buffer[PIECE];
  struct progress progress = { .total_bytes = size, .left_bytes = size };
  ssize_t length;

  while ((length = read_piece (buffer, PIECE)) > 0) {
    if ((uint64_t) length > progress.left_bytes)
      return fail_with (false,
                        "--from=-: the input has more than %" PRIu64
                        " bytes.  Give the exact size of the disk.",
                        size);
    if (sparse_write (to, buffer, (uint64_t) length,
                      size - progress.left_bytes) == -1)
      return fail_with (false, "%s: %s", file, strerror (errno));
    progress.left_bytes -= (uint64_t) length;
    progress_show (&progress, "copy");
  }
  if (length == 0 && progress.left_bytes > 0)
    return fail_with (false,
                      "--from=-: the input ends after %" PRIu64 " of %" PRIu64
                      " bytes.  Send the whole raw disk, and give its exact "
                      "size.",
                      size - progress.left_bytes, size);
  return length == 0;
}

bool
image_copy_pipe (const char *file, uint64_t size)
{
  CLEANUP_CLOSE int to = open (file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                               0600);

  if (to == -1)
    return fail_with (false, "%s: %s", file, strerror (errno));
  bool copied = copy_input (to, file, size);

  terminal_clear_line ();
  return copied;
}
