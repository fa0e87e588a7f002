/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * qcow2.h: the qcow2 files of backups, which qemu-img and qemu-nbd create and
 * check.
 */
#ifndef DUET_DUETCTL_QCOW2_H
#define DUET_DUETCTL_QCOW2_H

#include "duetctl/host/nbd-reader.h"

/* A label is this text, followed by the id of a snapshot. */
#define QCOW2_LABEL "duet-"
/* The bitmap of an increment adds this text, the label of its base, "-", and
 * the file name of the base.
 */
#define QCOW2_BASE  "-on-"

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

/* Opens the synced FILE, so that reads reach its disk.  Returns the same. */
struct nbd_handle *qcow2_open_uncached (const char *file);

/* Call this when all data is written.  From now on, QEMU records each write to
 * FILE in a bitmap with the name LABEL.  RESUMED is true if an earlier run
 * created FILE.  Returns false after printing an error.
 */
bool qcow2_finish (const char *file, const char *label, bool resumed);

/* Does FILE still have the content of the snapshot NAME, which has LABEL?  Sets
 * *SIZE to its virtual size.  Returns false after printing an error.
 */
bool qcow2_check (const char *file, const char *label, const char *name,
                  uint64_t *size);
/* Checks that the first of PATHS needs exactly the others, in their order.  An
 * image could name any file of this machine.  Returns like qcow2_check.
 */
bool qcow2_check_chain (struct strings paths);

#endif /* DUET_DUETCTL_QCOW2_H */
