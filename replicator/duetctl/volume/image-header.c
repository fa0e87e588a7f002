/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * image-header.c: finds the faults of an image file that qemu-img overlooks.
 *
 * QEMU reads zeros beyond the end of a file.  A table that is cut off then
 * means "no data", and neither "qemu-img check" nor "qemu-img map" shows that.
 * QEMU has opened the file before, and has validated the other fields.
 */
#include <fcntl.h>
#include <sys/param.h>

#include "base/fileio.h"
#include "format/little-endian.h"
#include "image-check.h"

enum { SECTOR = 512 };

struct file {
  int fd;
  uint64_t size;
  uint8_t head[SECTOR];
};

static bool
contains (const struct file *file, uint64_t offset, uint64_t length)
{
  return offset <= file->size && length <= file->size - offset;
}

static uint64_t
big_endian (const uint8_t *at, size_t bytes)
{
  uint64_t value = 0;

  for (size_t i = 0; i < bytes; i++)
    value = value << 8 | at[i];
  return value;
}

static uint64_t
low_bits (uint64_t value, unsigned count)
{
  return value & ((UINT64_C (1) << count) - 1);
}

/* Returns LENGTH bytes, which the caller frees, or NULL if any are missing. */
static uint8_t *
read_part (const struct file *file, uint64_t offset, uint64_t length)
{
  uint8_t *part = contains (file, offset, length) ? calloc (1, length + 1)
                                                  : NULL;

  if (part != NULL && fileio_read (file->fd, part, length, offset) == 0)
    return part;
  free (part);
  return NULL;
}

/* -------------------------------------------------------- qcow and qcow2 */

struct qcow {
  bool is_first_version;
  unsigned cluster_bits;
  uint64_t l1_bytes, l2_bytes, l2_entry_bytes;
};

/* "qemu-img map" has no position for compressed data, and zeros at its end can
 * still be decompressed without an error.
 */
static bool
contains_compressed (const struct file *file, const struct qcow *qcow,
                     uint64_t entry)
{
  unsigned bits = qcow->cluster_bits;

  if (qcow->is_first_version)
    return entry >> 63 == 0 ||
      contains (file, low_bits (entry, 63 - bits),
                low_bits (entry >> (63 - bits), bits));
  return (entry >> 62 & 1) == 0 ||
    contains (file, low_bits (entry, 70 - bits) / SECTOR * SECTOR,
              (low_bits (entry >> (70 - bits), bits - 8) + 1) * SECTOR);
}

static bool
contains_l2 (const struct file *file, const struct qcow *qcow, uint64_t offset)
{
  CLEANUP_FREE uint8_t *table = read_part (file, offset, qcow->l2_bytes);

  for (uint64_t at = 0; table != NULL && at < qcow->l2_bytes;
       at += qcow->l2_entry_bytes)
    if (!contains_compressed (file, qcow, big_endian (table + at, 8)))
      return false;
  return table != NULL;
}

static enum image_fault
check_qcow_tables (const struct file *file, const struct qcow *qcow)
{
  CLEANUP_FREE uint8_t *table = read_part (
    file, big_endian (file->head + 40, 8), qcow->l1_bytes);

  for (uint64_t at = 0; table != NULL && at < qcow->l1_bytes; at += 8) {
    uint64_t offset = low_bits (big_endian (table + at, 8), 56);

    if (offset != 0 && !contains_l2 (file, qcow, offset))
      return IMAGE_IS_SHORT;
  }
  return table != NULL ? IMAGE_IS_WHOLE : IMAGE_IS_SHORT;
}

static enum image_fault
check_qcow (const struct file *file)
{
  unsigned bits = file->head[32], l2_bits = file->head[33];

  if (bits < 9 || bits > 16 || l2_bits > 16)
    return IMAGE_IS_SHORT;
  uint64_t tables = howmany (big_endian (file->head + 24, 8),
                             UINT64_C (1) << (bits + l2_bits));

  return check_qcow_tables (
    file, &(struct qcow){ true, bits, 8 * tables, 8U << l2_bits, 8 });
}

static enum image_fault
check_qcow2 (const struct file *file)
{
  enum { EXTENDED_L2 = 1 << 4 }; /* an incompatible feature of version 3 */
  unsigned bits = file->head[23];
  bool is_extended = file->head[7] >= 3 && (file->head[79] & EXTENDED_L2) != 0;

  if (bits < 9 || bits > 21)
    return IMAGE_IS_SHORT;
  return check_qcow_tables (file,
                            &(struct qcow){ false, bits,
                                            8 * big_endian (file->head + 36, 4),
                                            1U << bits, is_extended ? 16 : 8 });
}

/* ---------------------------------------------------------- VHD and VHDX */

/* Each VHD ends with its footer, and a dynamic one begins with a copy.  QEMU
 * prefers the copy, although the first sector of a fixed VHD belongs to the
 * guest.  It reads a differencing VHD as if its parent were empty.
 */
static enum image_fault
check_vhd (const struct file *file)
{
  enum { AT_SIZE = 48, AT_TYPE = 60, FIXED = 2, DIFFERENCING = 4 };
  CLEANUP_FREE uint8_t *footer = read_part (file, file->size - SECTOR, SECTOR);

  if (footer == NULL || memcmp (footer, "conectix", 8) != 0)
    return IMAGE_IS_SHORT;
  uint64_t type = big_endian (footer + AT_TYPE, 4);

  if (memcmp (file->head, "conectix", 8) == 0 &&
      memcmp (file->head + AT_SIZE, footer + AT_SIZE, 16) != 0)
    return IMAGE_IS_AMBIGUOUS;
  if (type == DIFFERENCING)
    return IMAGE_LACKS_PARENT;
  return type != FIXED ||
      contains (file, SECTOR, big_endian (footer + AT_SIZE, 8))
    ? IMAGE_IS_WHOLE
    : IMAGE_IS_SHORT;
}

/* The table of blocks is a region, and Hyper-V puts it after the others.  QEMU
 * checks the blocks, but rounds the length of the file up to whole sectors.
 */
static enum image_fault
check_vhdx (const struct file *file)
{
  enum { AT_REGIONS = 192 * 1024, BYTES = 64 * 1024, FIRST = 16, ENTRY = 32 };
  CLEANUP_FREE uint8_t *table = read_part (file, AT_REGIONS, BYTES);
  uint64_t count = table != NULL ? get_u32 (table + 8) : 0;

  for (uint64_t i = 0; i < MIN (count, (BYTES - FIRST) / ENTRY); i++) {
    const uint8_t *region = table + FIRST + i * ENTRY;

    if (!contains (file, get_u64 (region + 16), get_u32 (region + 24)))
      return IMAGE_IS_SHORT;
  }
  return table != NULL && file->size % SECTOR == 0 ? IMAGE_IS_WHOLE
                                                   : IMAGE_IS_SHORT;
}

/* ------------------------------------------------------ VMDK and Parallels */

/* A descriptor does not state its length, but the "ddb." lines follow the list
 * of extents.  QEMU skips each extent whose type or access it does not know,
 * and reads an extent twice if an empty line precedes it.
 */
static enum image_fault
check_descriptor (const struct file *file, size_t extents)
{
  enum { BYTES = 1024 * 1024 }; /* QEMU's limit */
  CLEANUP_FREE char *text = (char *) read_part (file, 0,
                                                MIN (file->size, BYTES));
  size_t listed = 0;
  bool is_ended = false;

  for (char *rest = text, *line; (line = strsep (&rest, "\r\n")) != NULL;) {
    char access[16];

    if (sscanf (line, "%15s", access) != 1)
      continue;
    listed += strcmp (access, "RW") == 0 || strcmp (access, "RDONLY") == 0 ||
      strcmp (access, "NOACCESS") == 0;
    is_ended |= strncmp (access, "ddb.", 4) == 0;
  }
  return !is_ended      ? IMAGE_IS_SHORT
    : listed != extents ? IMAGE_IS_MISREAD
                        : IMAGE_IS_WHOLE;
}

/* Each header states where its tables end: that of VMware Workstation, and the
 * two of ESXi's snapshots.
 */
static enum image_fault
check_vmdk (const struct file *file, size_t extents)
{
  enum { AT_GRAINS = 64, AT_FREE = 28, AT_TABLES = 144, AT_TABLES_SIZE = 152 };
  const uint8_t *head = file->head;
  uint64_t sectors;

  if (memcmp (head, "KDMV", 4) == 0)
    sectors = get_u64 (head + AT_GRAINS);
  else if (memcmp (head, "COWD", 4) == 0)
    sectors = get_u32 (head + AT_FREE);
  else if (get_u64 (head) == 0xcafebabe)
    sectors = get_u64 (head + AT_TABLES) + get_u64 (head + AT_TABLES_SIZE);
  else
    return check_descriptor (file, extents);
  return MAX (sectors, 1) <= file->size / SECTOR ? IMAGE_IS_WHOLE
                                                 : IMAGE_IS_SHORT;
}

static enum image_fault
check_parallels (const struct file *file)
{
  enum { AT_ENTRIES = 32, AT_TABLE = 64 };

  return contains (file, AT_TABLE,
                   UINT64_C (4) * get_u32 (file->head + AT_ENTRIES))
    ? IMAGE_IS_WHOLE
    : IMAGE_IS_SHORT;
}

enum image_fault
image_header_check (const char *path, const char *format, size_t extents)
{
  CLEANUP_CLOSE int fd = open (path, O_RDONLY | O_CLOEXEC);
  struct file file = { .fd = fd, .size = (uint64_t) lseek (fd, 0, SEEK_END) };

  if (fileio_read_up_to (fd, file.head, SECTOR, 0) == -1)
    return IMAGE_IS_UNREADABLE;
  /* Only a descriptor can be shorter than a header. */
  if (file.size < SECTOR && strcmp (format, "vmdk") != 0)
    return IMAGE_IS_SHORT;
  return strcmp (format, "qcow") == 0   ? check_qcow (&file)
    : strcmp (format, "qcow2") == 0     ? check_qcow2 (&file)
    : strcmp (format, "vpc") == 0       ? check_vhd (&file)
    : strcmp (format, "vhdx") == 0      ? check_vhdx (&file)
    : strcmp (format, "vmdk") == 0      ? check_vmdk (&file, extents)
    : strcmp (format, "parallels") == 0 ? check_parallels (&file)
                                        : IMAGE_IS_WHOLE;
}
