/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * handover.c: saves numbers, bytes and file descriptors across the exec of a
 * live upgrade.  The saved state is kept in a memfd.  The new program finds the
 * memfd's descriptor number in an environment variable.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "handover.h"

static const char variable[] = "DUETPROXY_HANDOVER";

enum { NUMBER = 32 };

bool
handover_new (struct handover *handover)
{
  int fd = memfd_create ("handover", MFD_CLOEXEC);

  *handover = (struct handover){ .file = fd != -1 ? fdopen (fd, "w+") : NULL };
  if (handover->file == NULL && fd != -1)
    close (fd);
  return handover->file != NULL;
}

bool
handover_exists (void)
{
  return getenv (variable) != NULL;
}

bool
handover_inherit (struct handover *handover)
{
  const char *text = getenv (variable);

  *handover = (struct handover){ .file = NULL };
  if (text == NULL)
    return false;
  handover->file = fdopen (atoi (text), "r");
  unsetenv (variable);
  if (handover->file == NULL)
    return false;
  fcntl (fileno (handover->file), F_SETFD, FD_CLOEXEC);
  rewind (handover->file);
  return true;
}

void
handover_put (struct handover *handover, uint64_t value)
{
  handover_put_bytes (handover, &value, sizeof value);
}

void
handover_put_bytes (struct handover *handover, const void *bytes, size_t length)
{
  if (length > 0 && fwrite (bytes, length, 1, handover->file) != 1)
    handover->failed = true;
}

void
handover_put_file (struct handover *handover, int fd)
{
  if (fcntl (fd, F_SETFD, 0) == -1)
    handover->failed = true;
  handover_put (handover, (uint64_t) fd);
}

uint64_t
handover_get (struct handover *handover)
{
  uint64_t value;

  handover_get_bytes (handover, &value, sizeof value);
  return value;
}

void
handover_get_bytes (struct handover *handover, void *bytes, size_t length)
{
  if (length == 0)
    return;
  if (handover->failed || fread (bytes, length, 1, handover->file) != 1) {
    handover->failed = true;
    memset (bytes, 0, length);
  }
}

int
handover_get_file (struct handover *handover)
{
  uint64_t fd = handover_get (handover);

  if (handover->failed || fcntl ((int) fd, F_SETFD, FD_CLOEXEC) == -1) {
    handover->failed = true;
    return -1;
  }
  return (int) fd;
}

static const uint64_t trailer_magic = UINT64_C (0x7475726e66696c65);

void
handover_put_trailer (struct handover *handover, const char *text)
{
  size_t length = strlen (text);

  handover_put_bytes (handover, text, length);
  handover_put (handover, length);
  handover_put (handover, trailer_magic);
}

void
handover_get_trailer (struct handover *handover, char *text, size_t size)
{
  FILE *file = handover->file;
  long before = ftell (file);
  uint64_t end[2] = { 0 }; /* length of the trailer, then trailer_magic */

  text[0] = '\0';
  if (fseek (file, -(long) sizeof end, SEEK_END) == 0 &&
      fread (end, sizeof end, 1, file) == 1 && end[1] == trailer_magic &&
      end[0] > 0 && end[0] < size &&
      fseek (file, -(long) (sizeof end + end[0]), SEEK_END) == 0 &&
      fread (text, end[0], 1, file) == 1)
    text[end[0]] = '\0';
  else
    text[0] = '\0';
  fseek (file, before, SEEK_SET);
}

bool
handover_ready (struct handover *handover)
{
  char number[NUMBER];
  int fd = fileno (handover->file);

  snprintf (number, sizeof number, "%d", fd);
  return !handover->failed && fflush (handover->file) == 0 &&
    fcntl (fd, F_SETFD, 0) == 0 && setenv (variable, number, 1) == 0;
}

void
handover_end (struct handover *handover)
{
  if (handover->file != NULL)
    fclose (handover->file);
  handover->file = NULL;
  unsetenv (variable);
}
