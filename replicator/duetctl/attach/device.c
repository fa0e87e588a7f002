/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * device.c: finds the kernel's NBD devices in /sys/block.
 */
#include "device.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PATH = 512, VALUE = 512, SECTOR = 512 };

/* ------------------------------------------------------------------- files */

/* Reads FOLDER/nbdINDEX/NAME, without the newline at its end.  Returns false if
 * it does not exist.
 */
static bool
read_value (const char *folder, int index, const char *name, char value[VALUE])
{
  char path[PATH];
  ssize_t length;
  int fd;

  snprintf (path, sizeof path, "%s/nbd%d/%s", folder, index, name);
  fd = open (path, O_RDONLY | O_CLOEXEC);
  if (fd == -1)
    return false;
  length = read (fd, value, VALUE - 1);
  close (fd);
  if (length == -1)
    return false;
  value[length] = '\0';
  value[strcspn (value, "\n")] = '\0';
  return true;
}

static bool
write_value (const char *path, const char *value)
{
  int fd = open (path, O_WRONLY | O_CLOEXEC), failed;
  ssize_t written;

  if (fd == -1)
    return false;
  written = write (fd, value, strlen (value));
  failed = errno;
  close (fd);
  errno = failed;
  return written != -1;
}

/* ----------------------------------------------------------------- devices */

/* Returns the number N of nbdN, or DEVICE_NONE for other names. */
static int
index_of (const char *name)
{
  char *end;
  long index;

  if (strncmp (name, "nbd", 3) != 0 || name[3] < '0' || name[3] > '9')
    return DEVICE_NONE;
  index = strtol (name + 3, &end, 10);
  return *end == '\0' && index < INT32_MAX ? (int) index : DEVICE_NONE;
}

static bool
has_backend (const char *folder, int index, const char *backend)
{
  char value[VALUE];

  return read_value (folder, index, "backend", value) &&
    strcmp (value, backend) == 0;
}

int
device_find (const char *folder, const char *backend)
{
  DIR *devices = opendir (folder);
  int found = DEVICE_NONE;
  struct dirent *entry;

  if (devices == NULL)
    return DEVICE_NONE;
  while ((entry = readdir (devices)) != NULL) {
    int index = index_of (entry->d_name);

    if (index != DEVICE_NONE && (found == DEVICE_NONE || index < found) &&
        has_backend (folder, index, backend))
      found = index;
  }
  closedir (devices);
  return found;
}

bool
device_exists (const char *folder, int index)
{
  char value[VALUE];

  return read_value (folder, index, "size", value);
}

/* Only a connected device has the file "pid". */
bool
device_is_connected (const char *folder, int index)
{
  char value[VALUE];

  return read_value (folder, index, "pid", value);
}

uint64_t
device_size (const char *folder, int index)
{
  char value[VALUE];

  return read_value (folder, index, "size", value)
    ? strtoull (value, NULL, 10) * SECTOR
    : 0;
}

unsigned
device_process (const char *folder, int index)
{
  char value[VALUE];

  return read_value (folder, index, "pid", value)
    ? (unsigned) strtoul (value, NULL, 10)
    : 0;
}

bool
device_set_timeout (const char *folder, int index, unsigned ms)
{
  char path[PATH], value[VALUE];

  snprintf (path, sizeof path, "%s/nbd%d/queue/io_timeout", folder, index);
  snprintf (value, sizeof value, "%u", ms);
  return write_value (path, value);
}

void
device_announce (const char *folder, int index)
{
  char path[PATH], device[PATH];
  struct dirent *entry;
  DIR *files;

  snprintf (device, sizeof device, "%s/nbd%d", folder, index);
  snprintf (path, sizeof path, "%.400s/uevent", device);
  write_value (path, "change");
  files = opendir (device);
  while (files != NULL && (entry = readdir (files)) != NULL)
    if (strncmp (entry->d_name, "nbd", 3) == 0) {
      snprintf (path, sizeof path, "%.200s/%.200s/uevent", device,
                entry->d_name);
      write_value (path, "change");
    }
  if (files != NULL)
    closedir (files);
}
