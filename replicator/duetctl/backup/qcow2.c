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
#include <unistd.h>

#include "base/clock.h"
#include "duetctl/host/host.h"
#include "duetctl/host/nbd-reader.h"
#include "qcow2.h"

enum {
  NUMBER = 32,
  WORDS = 16,
  ENDING_MS = 5000, /* how long to wait for a killed qemu-nbd to exit */
  RETRY_MS = 50,
};

static const char label_start[] = "duet-";

/* Returns PATH in a form that is safe for QEMU, which treats "NAME:" at the
 * start of a relative path as a protocol.  The caller frees the result.
 */
static char *
qcow2_path (const char *path)
{
  return format_text ("%s%s", path[0] == '/' ? "" : "./", path);
}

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
  uint64_t began_ms = clock_ms ();
  int fd = open (file, O_RDONLY | O_CLOEXEC);
  bool locked;

  if (fd == -1)
    return true;
  while ((locked = has_lock (fd)) && clock_ms () - began_ms < ENDING_MS)
    run_sleep_ms (RETRY_MS);
  close (fd);
  return !locked;
}

/* ----------------------------------------------------------------- reading */

/* Returns what qemu-img reports about FILE and its backing files.  Returns NULL
 * on failure; qemu-img prints the error itself.
 */
static json_t *
read_chain (const char *file)
{
  CLEANUP_FREE char *path = qcow2_path (file);
  const char *const words[] = { "qemu-img",        "info", "-U",
                                "--backing-chain", "-f",   "qcow2",
                                "--output=json",   path,   NULL };

  return run_for_json (words);
}

uint64_t
qcow2_size (const char *file)
{
  json_auto_t *chain = read_chain (file);
  uint64_t size = number_at (json_array_get (chain, 0), "virtual-size");

  return size != 0 ? size : UINT64_MAX;
}

/* Returns the bitmap of IMAGE whose name begins with START, or NULL. */
static const json_t *
find_bitmap (const json_t *image, const char *start)
{
  const json_t *data = json_object_get (
    json_object_get (image, "format-specific"), "data");

  list_foreach (bitmap, json_object_get (data, "bitmaps"))
    if (strncmp (format_get_text (bitmap, "name"), start, strlen (start)) == 0)
      return bitmap;
  return NULL;
}

/* Opens the file at PATH with qemu-nbd.  OPTIONS ends with NULL.  CONTEXT is
 * the metadata context for the block status.  After an error, returns NULL, and
 * libnbd knows the reason.
 *
 * If this process is killed before it has connected, qemu-nbd would wait
 * forever and keep the file locked.  So setpriv tells the kernel to kill
 * qemu-nbd when its parent dies.  The parent could also die before setpriv
 * takes effect.  So an "sh -c" wrapper checks $PPID, and starts qemu-nbd only
 * if the parent is unchanged.  SIGKILL is necessary, because qemu-nbd ignores a
 * SIGTERM during its start.
 */
static struct nbd_handle *
serve (const char *path, const char *context, const char *const *options)
{
  char parent[NUMBER];
  const char *words[WORDS] = { "setpriv",
                               "--pdeathsig=KILL",
                               "sh",
                               "-c",
                               "[ \"$PPID\" = \"$0\" ] && exec \"$@\"",
                               parent,
                               "qemu-nbd",
                               "--format=qcow2" };
  size_t count = 8;
  struct nbd_handle *nbd = nbd_create ();

  snprintf (parent, sizeof parent, "%d", (int) getpid ());
  while (*options != NULL && count < WORDS - 2)
    words[count++] = *options++;
  words[count] = path;
  if (nbd != NULL &&
      (nbd_add_meta_context (nbd, context) == -1 ||
       nbd_connect_systemd_socket_activation (
         nbd, (char **) (uintptr_t) words) == -1)) {
    nbd_close (nbd);
    nbd = NULL;
  }
  return nbd;
}

/* --------------------------------------------------------------- writing */

bool
qcow2_create (const char *file, const char *base, uint64_t size)
{
  const char *slash = base != NULL ? strrchr (base, '/') : NULL;
  CLEANUP_FREE char *path = qcow2_path (file);
  CLEANUP_FREE char *number = format_text ("%" PRIu64, size);
  /* QEMU searches for the backing file relative to the folder of FILE, so both
   * can be moved together.
   */
  CLEANUP_FREE char *below = base != NULL
    ? qcow2_path (slash != NULL ? slash + 1 : base)
    : NULL;
  const char *const whole[] = { "qemu-img", "create", "-q",   "-f",
                                "qcow2",    path,     number, NULL };
  const char *const part[] = {
    "qemu-img", "create", "-q",  "-f", "qcow2", "-F",
    "qcow2",    "-b",     below, path, number,  NULL
  };

  return run_program (base != NULL ? part : whole) == 0;
}

struct nbd_handle *
qcow2_open (const char *file)
{
  const char *const options[] = { "--discard=unmap", "--cache=writeback",
                                  "--allocation-depth", NULL };
  CLEANUP_FREE char *path = qcow2_path (file);
  struct nbd_handle *nbd = serve (path, "qemu:allocation-depth", options);

  if (nbd == NULL)
    complain ("cannot write %s: %s\nIs qemu-nbd installed (qemu-utils), and "
              "does no other backup write this file?",
              file, nbd_get_error ());
  return nbd;
}

bool
qcow2_finish (const char *file, const char *label, bool resumed)
{
  CLEANUP_FREE char *path = qcow2_path (file);
  json_auto_t *chain = resumed ? read_chain (file) : NULL;
  /* An earlier run may have been interrupted after it had created the bitmap.
   */
  bool again = find_bitmap (json_array_get (chain, 0), label) != NULL;
  const char *const words[] = { "qemu-img", "bitmap", "-f", "qcow2", "--add",
                                "-g",       "64M",    path, label,   NULL };
  const char *const words_again[] = { "qemu-img", "bitmap", "-f", "qcow2",
                                      "--remove", "--add",  "-g", "64M",
                                      path,       label,    NULL };

  return (!resumed || chain != NULL) &&
    run_program (again ? words_again : words) == 0;
}

/* -------------------------------------------------------------- checking */

/* Returns QCOW2_CHANGED if a bit is set in the bitmap NAME of the file PATH. */
static enum qcow2_state
read_bitmap (const char *path, const char *name)
{
  char option[QCOW2_LABEL + 16], context[QCOW2_LABEL + 32];
  const char *const options[] = { "--read-only", option, NULL };
  struct nbd_handle *nbd;
  struct plan written = { .size = 0 };
  enum qcow2_state state = QCOW2_UNREADABLE;

  snprintf (option, sizeof option, "--bitmap=%s", name);
  snprintf (context, sizeof context, "qemu:dirty-bitmap:%s", name);
  nbd = serve (path, context, options);
  if (nbd == NULL)
    complain ("%s: %s", path, nbd_get_error ());
  else {
    written.size = (uint64_t) nbd_get_size (nbd);
    if (nbd_reader_make_plan (&written, nbd, PLAN_FLAGGED))
      state = written.count > 0 ? QCOW2_CHANGED : QCOW2_INTACT;
  }
  free (written.list);
  nbd_close (nbd);
  return state;
}

static bool
has_flag (const json_t *bitmap, const char *name)
{
  list_foreach (flag, json_object_get (bitmap, "flags"))
    if (strcmp (json_string_value (flag), name) == 0)
      return true;
  return false;
}

/* Uses the bitmap in IMAGE, one file of a backing chain, to check whether that
 * file was modified after the backup.
 */
static enum qcow2_state
check_image (const json_t *image)
{
  const json_t *bitmap = find_bitmap (image, label_start);

  /* Accept a backing file without a bitmap: the user may have converted it. */
  if (bitmap == NULL)
    return QCOW2_INTACT;
  /* A program has the file open for writing, or died without closing it. */
  if (has_flag (bitmap, "in-use"))
    return QCOW2_CHANGED;
  if (!has_flag (bitmap, "auto"))
    return QCOW2_INTACT;
  return read_bitmap (format_get_text (image, "filename"),
                      format_get_text (bitmap, "name"));
}

enum qcow2_state
qcow2_check (const char *file, const char *label, char **which)
{
  json_auto_t *chain = read_chain (file);
  enum qcow2_state state = QCOW2_INTACT;
  const char *at = file;

  if (chain == NULL)
    state = QCOW2_UNREADABLE;
  else if (find_bitmap (json_array_get (chain, 0), label) == NULL)
    state = QCOW2_OTHER;
  list_foreach (image, chain) {
    if (state != QCOW2_INTACT)
      break;
    state = check_image (image);
    at = format_get_text (image, "filename");
  }
  while (strncmp (at, "./", 2) == 0)
    at += 2;
  *which = format_text ("%s", at);
  return state;
}
