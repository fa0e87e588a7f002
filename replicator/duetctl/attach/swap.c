/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * swap.c: prevents swapping to an attached volume.
 */
#include "swap.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/swap.h>
#include <sys/wait.h>
#include <unistd.h>

enum { TEXT = 4096, PATH = 64 };

int
swap_open (void)
{
  return open ("/proc/swaps", O_RDONLY | O_CLOEXEC);
}

/* Runs swapoff in the background, because it can take a long time.  The double
 * fork means that this process does not have to reap it.
 */
static void
end_swap (const char *path)
{
  pid_t child = fork ();

  if (child == 0) {
    if (fork () == 0)
      swapoff (path);
    _exit (0);
  }
  if (child != -1)
    waitpid (child, NULL, 0);
}

/* Does LINE of /proc/swaps name nbdINDEX or a partition of it?  Sets PATH. */
static bool
is_on (const char *line, int index, char path[PATH])
{
  char disk[PATH];
  int length = snprintf (disk, sizeof disk, "/dev/nbd%d", index);

  if (strncmp (line, disk, (size_t) length) != 0 ||
      strchr (" \tp", line[length]) == NULL || sscanf (line, "%63s", path) != 1)
    return false;
  return true;
}

bool
swap_refuse (int swaps, int index)
{
  char text[TEXT], path[PATH], *line;
  ssize_t length = pread (swaps, text, sizeof text - 1, 0);
  bool found = false;

  if (length <= 0)
    return false;
  text[length] = '\0';
  for (line = text; line != NULL; line = strchr (line, '\n')) {
    line += *line == '\n';
    if (is_on (line, index, path)) {
      end_swap (path);
      found = true;
    }
  }
  return found;
}
