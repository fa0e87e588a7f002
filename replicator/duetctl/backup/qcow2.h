/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * qcow2.h: the qcow2 files of backups, which qemu-img and qemu-nbd create and
 * check.
 */
#ifndef DUET_DUETCTL_QCOW2_H
#define DUET_DUETCTL_QCOW2_H

#include <stdbool.h>
#include <stdint.h>

#include <libnbd.h>

/* Size of a label: "duet-" and the id of a snapshot. */
enum { QCOW2_LABEL = 32 };

/* Waits a few seconds until no process has FILE locked, because the qemu-nbd of
 * a killed backup may still be exiting.  Returns false if FILE stays locked.
 */
bool qcow2_await_unlock (const char *file);

/* Creates the image FILE with a virtual size of SIZE bytes.  BASE is its
 * backing file in the same folder, or NULL.  Returns false after printing an
 * error.
 */
bool qcow2_create (const char *file, const char *base, uint64_t size);

/* Opens FILE for writing.  The handle uses the metadata context
 * qemu:allocation-depth, so block status 1 means that the data is in FILE
 * itself rather than in a backing file.  Returns NULL after printing an error.
 */
struct nbd_handle *qcow2_open (const char *file);

/* Call this when all data is written.  From now on, QEMU records each write to
 * FILE in a bitmap with the name LABEL.  RESUMED is true if an earlier run
 * created FILE.  Returns false after printing an error.
 */
bool qcow2_finish (const char *file, const char *label, bool resumed);

/* Returns the virtual size of FILE, or UINT64_MAX if it is unknown. */
uint64_t qcow2_size (const char *file);

enum qcow2_state {
  QCOW2_INTACT,
  QCOW2_OTHER, /* FILE has another label, or none */
  /* FILE, or one of its backing files, has changed since it was completed. */
  QCOW2_CHANGED,
  QCOW2_UNREADABLE,
};
/* Does FILE still have the content of the snapshot that LABEL names?  If not,
 * *WHICH is the file of the chain that is wrong.  The caller frees it.
 */
enum qcow2_state qcow2_check (const char *file, const char *label,
                              char **which);

#endif /* DUET_DUETCTL_QCOW2_H */
