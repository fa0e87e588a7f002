/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * contents.c: finds out what a disk or file already contains.  It uses libblkid
 * to detect file systems and partition tables, and its own checks to detect
 * disk images.
 */
#include "contents.h"

#include <blkid.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fileio.h"

enum { HEAD = 512 };

#define MAGIC(text) text, sizeof text - 1

static const struct {
  const char *what;
  size_t offset;
  const char *magic;
  size_t length;
} formats[] = {
  { "a qcow2 image", 0, MAGIC ("QFI\xfb") },
  { "a QED image", 0, MAGIC ("QED\0") },
  { "a VMDK image", 0, MAGIC ("KDMV") },
  { "a VMDK image", 0, MAGIC ("COWD") },
  { "the description of a VMDK image", 0, MAGIC ("# Disk DescriptorFile") },
  { "a VHDX image", 0, MAGIC ("vhdxfile") },
  { CONTENTS_VHD, 0, MAGIC ("conectix") },
  { "a VDI image", 64, MAGIC ("\x7f\x10\xda\xbe") },
  { "a Parallels image", 0, MAGIC ("WithoutFreeSpace") },
  { "a Parallels image", 0, MAGIC ("WithouFreSpacExt") },
  { "a gzip archive", 0, MAGIC ("\x1f\x8b\x08") },
  { "an xz archive", 0, MAGIC ("\xfd\x37zXZ\0") },
  { "a zstd archive", 0, MAGIC ("\x28\xb5\x2f\xfd") },
  { "a bzip2 archive", 0, MAGIC ("BZh91AY&SY") },
  { "a zip archive", 0, MAGIC ("PK\3\4") },
  { "a 7z archive", 0, MAGIC ("7z\xbc\xaf\x27\x1c") },
  { "a tar archive", 257, MAGIC ("ustar") },
};

/* Returns what libblkid has found under NAME, or NULL. */
static const char *
value_of (blkid_probe probe, const char *name)
{
  const char *value = NULL;

  return blkid_probe_lookup_value (probe, name, &value, NULL) == 0 ? value
                                                                   : NULL;
}

static void
describe (blkid_probe probe, int found, char what[64])
{
  const char *type = value_of (probe, "TYPE");
  const char *usage = value_of (probe, "USAGE");
  const char *table = value_of (probe, "PTTYPE");

  if (found == -2)
    snprintf (what, 64, "more than one file system or partition table");
  else if (type != NULL && usage != NULL && strcmp (usage, "raid") == 0)
    snprintf (what, 64, "a member of a %.40s", type);
  else if (type != NULL && usage != NULL && strcmp (usage, "crypto") == 0)
    snprintf (what, 64, "an encrypted volume (%.30s)", type);
  else if (type != NULL && usage != NULL && strcmp (usage, "filesystem") == 0)
    snprintf (what, 64, "a file system (%.30s)", type);
  else if (type != NULL)
    snprintf (what, 64, "data (%.30s)", type);
  else if (table != NULL)
    snprintf (what, 64, "a partition table (%.30s)", table);
}

/* Is FD a VHD of fixed size?  Such a file has the content of the disk, and a
 * footer behind it.
 */
static bool
has_vhd_footer (int fd, uint64_t size)
{
  char footer[8];

  return size > HEAD &&
    fileio_read (fd, footer, sizeof footer, size - HEAD) == 0 &&
    memcmp (footer, "conectix", sizeof footer) == 0;
}

int
contents_probe (int fd, uint64_t size, struct contents *contents)
{
  uint8_t head[HEAD] = { 0 };
  blkid_probe probe;
  size_t i;
  int found;

  *contents = (struct contents){ .wrapped = false };
  if (fileio_read_up_to (fd, head, sizeof head, 0) == -1)
    return -1;
  for (i = 0; i < sizeof formats / sizeof formats[0]; i++)
    if (memcmp (head + formats[i].offset, formats[i].magic,
                formats[i].length) == 0) {
      contents->wrapped = true;
      snprintf (contents->what, sizeof contents->what, "%s", formats[i].what);
      return 0;
    }
  if (has_vhd_footer (fd, size)) {
    contents->wrapped = true;
    snprintf (contents->what, sizeof contents->what, CONTENTS_VHD);
    return 0;
  }

  probe = blkid_new_probe ();
  if (probe == NULL) {
    errno = ENOMEM;
    return -1;
  }
  errno = EIO;
  found = blkid_probe_set_device (probe, fd, 0, (blkid_loff_t) size) != 0 ||
      blkid_probe_enable_superblocks (probe, 1) != 0 ||
      blkid_probe_set_superblocks_flags (
        probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_USAGE) != 0 ||
      blkid_probe_enable_partitions (probe, 1) != 0
    ? -1
    : blkid_do_safeprobe (probe);
  if (found == 0 || found == -2)
    describe (probe, found, contents->what);
  blkid_free_probe (probe);
  return found == -1 ? -1 : 0;
}
