/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * proxystate.c: the state file of a proxy.
 *
 *   duetproxy-state 1
 *   client 0123456789abcdef
 *   session 12345
 *   generation 7.fedcba9876543210
 *   volume 00112233445566aa
 *   end
 *
 * "volume" is missing in files of the first release, and as long as the volume
 * is unknown.  A file with other content is refused: with a wrong state, the
 * proxy could select an outdated copy.
 */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "proxystate.h"
#include "atomic-file.h"

enum { TEXT_MAX = 256 };

static int
format (const struct proxystate *state, char *text)
{
  char volume[32] = "";

  if (state->volume != 0)
    snprintf (volume, sizeof volume, "volume %016" PRIx64 "\n", state->volume);
  return snprintf (text, TEXT_MAX,
                   "duetproxy-state 1\n"
                   "client %016" PRIx64 "\n"
                   "session %" PRIu64 "\n"
                   "generation %" PRIu64 ".%016" PRIx64 "\n%s"
                   "end\n",
                   state->client, state->session, state->generation.epoch,
                   state->generation.id, volume);
}

/* Parses the LENGTH bytes of TEXT.  Accepts them only if they are exactly what
 * format() would write.  In particular, input with embedded NUL bytes is
 * rejected.
 */
static int
parse (const char *text, ssize_t length, struct proxystate *state)
{
  char again[TEXT_MAX];
  int read;

  state->volume = 0;
  read = sscanf (text,
                 "duetproxy-state 1 client %16" SCNx64 " session %" SCNu64
                 " generation %" SCNu64 ".%16" SCNx64 " volume %16" SCNx64,
                 &state->client, &state->session, &state->generation.epoch,
                 &state->generation.id, &state->volume);
  if (read < 4)
    return -1;
  return format (state, again) == length && strcmp (text, again) == 0 &&
      state->client != 0
    ? 0
    : -1;
}

uint64_t
proxystate_session_after (uint64_t session, uint32_t started_s)
{
  return (session / PROXYSTATE_STEP + 1) * PROXYSTATE_STEP + started_s;
}

static int
take_lock (const char *path)
{
  struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
  char *name;
  int fd;

  if (asprintf (&name, "%s.lock", path) == -1)
    return -1;
  fd = open (name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (fd == -1 && errno == EROFS) {
    /* On a read-only file system, fcntl can take only a read lock.  That keeps
     * out a proxy that wants the write lock, but not a second reader, so take
     * an exclusive flock as well.
     */
    lock.l_type = F_RDLCK;
    fd = open (name, O_RDONLY | O_CLOEXEC);
    if (fd != -1 && flock (fd, LOCK_EX | LOCK_NB) == -1) {
      close (fd);
      fd = -1;
      errno = EAGAIN;
    }
  }
  free (name);
  if (fd != -1 && fcntl (fd, F_OFD_SETLK, &lock) == -1) {
    close (fd);
    return -1;
  }
  return fd;
}

int
proxystate_load (const char *path, struct proxystate *state, const char **why)
{
  char text[TEXT_MAX];
  ssize_t length;
  int fd = take_lock (path);

  if (fd == -1) {
    *why = errno == EAGAIN || errno == EACCES
      ? "another proxy is using it, or the folder is not writable"
      : "cannot take its lock file";
    return -1;
  }
  memset (state, 0, sizeof *state);
  length = atomic_file_read (path, text, sizeof text);
  if (length == -1) {
    if (errno == ENOENT)
      return fd;
    *why = "cannot read it";
  }
  else if (parse (text, length, state) == 0) {
    atomic_file_sync_folder (path);
    return fd;
  }
  else {
    errno = EINVAL;
    *why = "it is not a state file of this program";
  }
  close (fd);
  return -1;
}

int
proxystate_save (const char *path, const struct proxystate *state)
{
  char text[TEXT_MAX];
  int length;

  assert (state->client != 0);
  length = format (state, text);
  assert (length > 0 && length < TEXT_MAX);
  return atomic_file_replace (path, text, (size_t) length);
}
