/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * qcow2.c: creates and checks the qcow2 files of backups.
 *
 * A finished file has an empty bitmap, whose name contains the id of its
 * snapshot.  If a program later writes to the file, for example a virtual
 * machine, QEMU sets a bit in the bitmap.  So a changed file is detected.
 * Files from the first releases are accepted without this check, because their
 * bitmap does not record writes.
 */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/lists.h"
#include "duetctl/host/files.h"
#include "net/time-limits.h"
#include "qcow2.h"

enum {
  ENDING_MS = 5000, /* how long to wait for a killed qemu-nbd to exit */
  RETRY_MS = 50,
};

/* Returns PATH in a form that is safe for QEMU, which treats "NAME:" at the
 * start of a relative path as a protocol.
 */
#define qemu_path(path) files_text ("%s%s", (path)[0] == '/' ? "" : "./", path)

/* ------------------------------------------------------------------ in use */

/* Has QEMU opened the image?  QEMU locks some bytes of each file that it opens.
 */
static bool
has_lock (int fd)
{
  struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };

  return fcntl (fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

bool
qcow2_await_unlock (const char *file)
{
  CLEANUP_CLOSE int fd = open (file, O_RDONLY | O_CLOEXEC);

  for (uint64_t until_ms = clock_ms () + ENDING_MS; fd != -1 && has_lock (fd);
       run_sleep_ms (RETRY_MS))
    if (clock_ms () >= until_ms)
      return false;
  return true;
}

/* ----------------------------------------------------------------- reading */

struct bitmap {
  const char *name;
  struct strings flags;
};

VECTOR (bitmaps, struct bitmap);

struct image {
  const char *path;
  uint64_t size;
  struct image_format {
    struct image_data {
      struct bitmaps bitmaps;
      const char *data_file;
    } data;
  } format;
};

VECTOR (images, struct image);
SCHEMA_DECLARE (images);

#define SELF bitmap
static SCHEMA_STRUCT (bitmap, OBJECT, FIELD (name, "name"),
                      FIELD_OF (strings, flags, "flags"));
#undef SELF
static SCHEMA_VECTOR (bitmaps, LIST, bitmap);
#define SELF image_data
static SCHEMA_STRUCT (image_data, OBJECT,
                      FIELD_OF (bitmaps, bitmaps, "bitmaps"),
                      FIELD (data_file, "data-file", .keeps_null = true));
#undef SELF
#define SELF image_format
static SCHEMA_STRUCT (image_format, OBJECT,
                      FIELD_OF (image_data, data, "data"));
#undef SELF
#define SELF image
static SCHEMA_STRUCT (image, OBJECT, FIELD (path, "filename"),
                      FIELD (size, "virtual-size"),
                      FIELD_OF (image_format, format, "format-specific"));
#undef SELF
SCHEMA_VECTOR (images, LIST, image);

/* Returns what qemu-img reports about FILE and its backing files.  On failure,
 * the list is empty, and qemu-img prints the error itself.
 */
static struct images
read_chain (const char *file)
{
  struct images images = {};

  run_for_struct (WORDS ("qemu-img", "info", "-U", "--backing-chain", "-f",
                         "qcow2", "--output=json", qemu_path (file)),
                  LIMIT_SILENT_MS, AS (images, &images));
  return images;
}

/* Returns the bitmap of IMAGE whose name begins with START, or NULL. */
static const struct bitmap *
find_bitmap (const struct image *image, const char *start)
{
  vector_foreach (bitmap, image->format.data.bitmaps)
    if (strncmp (bitmap->name, start, strlen (start)) == 0)
      return bitmap;
  return NULL;
}

/* Otherwise qemu-nbd gets fresh pages from the kernel for each request. */
#define KEEPS_MEMORY                                    \
  "GLIBC_TUNABLES=glibc.malloc.mmap_threshold=4194304:" \
  "glibc.malloc.trim_threshold=16777216"

/* Opens the file at PATH with qemu-nbd and the options MODE and EXTRA.
 * CONTEXT is the metadata context for the block status.  After an error,
 * returns NULL, and libnbd knows the reason.
 *
 * If this process is killed before it has connected, qemu-nbd would wait
 * forever and keep the file locked.  So setpriv tells the kernel to kill
 * qemu-nbd when its parent dies.  The parent could also die before setpriv
 * takes effect.  So an "sh -c" wrapper checks $PPID, and starts qemu-nbd only
 * if the parent is unchanged.  SIGKILL is necessary, because qemu-nbd ignores a
 * SIGTERM during its start.
 */
static struct nbd_handle *
serve (const char *path, const char *mode, const char *extra,
       const char *context)
{
  const char *const *words = WORDS ("setpriv", "--pdeathsig=KILL", "sh", "-c",
                                    "[ \"$PPID\" = \"$0\" ] && exec \"$@\"",
                                    files_text ("%d", getpid ()), "env",
                                    KEEPS_MEMORY, "qemu-nbd", "--format=qcow2",
                                    "--cache=writeback", mode, extra, path);
  struct nbd_handle *nbd = nbd_create ();

  if (nbd != NULL && nbd_add_meta_context (nbd, context) == 0 &&
      nbd_connect_systemd_socket_activation (nbd, (char **) words) == 0)
    return nbd;
  nbd_close (nbd);
  return NULL;
}

/* --------------------------------------------------------------- writing */

bool
qcow2_create (const char *file, const char *base, uint64_t size)
{
  const char *path = qemu_path (file), *bytes = files_text ("%" PRIu64, size);

  if (base == NULL)
    return run_program (WORDS ("qemu-img", "create", "-q", "-f", "qcow2", path,
                               bytes)) == 0;
  /* QEMU searches for the backing file relative to the folder of FILE, so both
   * can be moved together.
   */
  return run_program (WORDS ("qemu-img", "create", "-q", "-f", "qcow2", "-F",
                             "qcow2", "-b", qemu_path (basename (base)), path,
                             bytes)) == 0;
}

struct nbd_handle *
qcow2_open (const char *file)
{
  struct nbd_handle *nbd = serve (qemu_path (file), "--discard=unmap",
                                  "--allocation-depth",
                                  "qemu:allocation-depth");

  if (nbd == NULL)
    complain ("cannot write %s: %s\nIs qemu-nbd installed (qemu-utils), and "
              "does no other backup write this file?",
              file, nbd_get_error ());
  return nbd;
}

struct nbd_handle *
qcow2_open_uncached (const char *file)
{
  CLEANUP_CLOSE int fd = open (file, O_RDONLY | O_CLOEXEC);

  if (fd != -1)
    posix_fadvise (fd, 0, 0, POSIX_FADV_DONTNEED);
  struct nbd_handle *nbd = serve (qemu_path (file), "--read-only", "--shared=1",
                                  LIBNBD_CONTEXT_BASE_ALLOCATION);

  return nbd != NULL
    ? nbd
    : fail_with (NULL, "%s cannot be read: %s", file, nbd_get_error ());
}

bool
qcow2_finish (const char *file, const char *label, bool resumed)
{
  const char *path = qemu_path (file);
  AUTO (images, chain) = resumed ? read_chain (file) : (struct images){};
  /* An earlier run may have been interrupted after it had created the bitmap.
   */
  bool again = chain.count > 0 && find_bitmap (chain.at, label) != NULL;
  const char *const words[] = { "qemu-img", "bitmap", "-f", "qcow2", "--add",
                                "-g",       "64M",    path, label,   NULL };
  const char *const words_again[] = { "qemu-img", "bitmap", "-f", "qcow2",
                                      "--remove", "--add",  "-g", "64M",
                                      path,       label,    NULL };

  return (!resumed || chain.count > 0) &&
    run_program (again ? words_again : words) == 0;
}

/* -------------------------------------------------------------- checking */

/* Returns PATH as the user has typed it. */
static const char *
plain_path (const char *path)
{
  while (strncmp (path, "./", 2) == 0)
    path += 2;
  return path;
}

static bool
refuse_unreadable (const char *path)
{
  complain ("%s cannot be read, or a file that it needs: keep all files of a "
            "chain\ntogether.  Without --since all of the volume is copied.",
            plain_path (path));
  return false;
}

/* Sets *IS_DIRTY if a bit is set in the bitmap NAME of the file PATH. */
static bool
read_bitmap (const char *path, const char *name, bool *is_dirty)
{
  struct nbd_handle *nbd = serve (path, "--read-only",
                                  files_text ("--bitmap=%s", name),
                                  files_text ("qemu:dirty-bitmap:%s", name));

  if (nbd == NULL)
    return fail_with (false, "%s: %s", path, nbd_get_error ());

  struct read_plan written = { .size = (uint64_t) nbd_get_size (nbd) };
  bool is_read = nbd_reader_make_plan (&written, nbd, PLAN_FLAGGED);

  *is_dirty = written.count > 0;
  free (written.list);
  nbd_close (nbd);
  return is_read;
}

/* Checks that IMAGE, one file of a backing chain, is unchanged since its
 * backup.  A file without a bitmap passes: the user may have converted it.
 */
static bool
check_image (const struct image *image)
{
  const char *path = image->path;
  const struct bitmap *bitmap = find_bitmap (image, QCOW2_LABEL);

  if (bitmap == NULL)
    return true;
  /* A program has the file open for writing, or died without closing it. */
  bool is_dirty = lists_has_text (bitmap->flags, "in-use");

  if (!is_dirty && lists_has_text (bitmap->flags, "auto") &&
      !read_bitmap (path, bitmap->name, &is_dirty))
    return refuse_unreadable (path);
  if (is_dirty)
    complain (
      "%s was written to after it was finished, perhaps by a virtual machine\n"
      "or a mount: it does not hold the snapshot any more, and an increment "
      "on top\n"
      "of it would be damaged.  Make a full backup, without --since.\n"
      "To use a backup, write to a file on top of it:\n"
      "qemu-img create -f qcow2 -F qcow2 -b BACKUP.qcow2 scratch.qcow2",
      plain_path (path));
  return !is_dirty;
}

/* Checks that BASE, the backing file of IMAGE, was not replaced by another
 * backup of the same name.  The user may have rebased or converted a file.
 */
static bool
check_base (const struct image *image, const struct image *base)
{
  const struct bitmap *bitmap = find_bitmap (image, QCOW2_LABEL);
  const char *name = bitmap != NULL ? bitmap->name : "", *path = base->path;
  char label[sizeof QCOW2_LABEL + ID_TEXT];
  int end = 0;

  sscanf (name, QCOW2_LABEL "%*16s" QCOW2_BASE "%21s-%n", label, &end);
  if (end == 0 || strcmp (name + end, basename (path)) != 0 ||
      find_bitmap (base, QCOW2_LABEL) == NULL ||
      find_bitmap (base, label) != NULL)
    return true;
  return fail_with (
    false,
    "%s was replaced by another backup, so %s is damaged.\n"
    "Put the original file back, or make a full backup, without "
    "--since.",
    plain_path (path), plain_path (image->path));
}

bool
qcow2_check (const char *file, const char *label, const char *name,
             uint64_t *size)
{
  AUTO (images, chain) = read_chain (file);

  *size = chain.count > 0 ? chain.at[0].size : 0;
  if (*size == 0)
    return refuse_unreadable (file);
  if (find_bitmap (chain.at, label) == NULL) {
    complain ("%s is not a finished backup of this volume's snapshot %s.\n"
              "Without --since all of the volume is copied.",
              plain_path (file), name);
    return false;
  }
  vector_foreach (image, chain)
    if (!check_image (image) ||
        (image + 1 < chain.at + chain.count && !check_base (image, image + 1)))
      return false;
  return true;
}

static bool
is_same_file (const char *a, const char *b)
{
  struct stat one, other;

  return stat (a, &one) == 0 && stat (b, &other) == 0 &&
    one.st_dev == other.st_dev && one.st_ino == other.st_ino;
}

bool
qcow2_check_chain (struct strings paths)
{
  AUTO (images, chain) = read_chain (paths.at[0]);
  bool is_same = chain.count == paths.count;

  for (size_t i = 0; i < chain.count && is_same; i++)
    is_same = is_same_file (chain.at[i].path, paths.at[i]) &&
      chain.at[i].format.data.data_file == NULL;
  return is_same ||
    fail_with (false, "%s refers to other files than the earlier backups.",
               paths.at[0]);
}
