/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * handover.h: the state that a proxy passes across exec in a live upgrade: its
 * sockets, what clients know about the volume, and their in-flight requests.
 * Each integer in the state is stored as 8 bytes in host byte order.  A newer
 * release can read what an older one has written.
 */
#ifndef DUET_HANDOVER_H
#define DUET_HANDOVER_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* The saved state, in a memfd.  The memfd stays open across exec, as does each
 * descriptor given to handover_put_file.  Any error sets "failed", so the
 * caller needs to check only once, at the end.
 */
struct handover {
  FILE *file;
  bool failed;
};

/* Has a predecessor left saved state that was not read yet? */
bool handover_exists (void);
/* handover_new creates the file, and returns false if there is no memory.
 * handover_inherit opens the predecessor's file, and returns false if there is
 * none.
 */
bool handover_new (struct handover *handover);
bool handover_inherit (struct handover *handover);

void handover_put (struct handover *handover, uint64_t value);
void handover_put_bytes (struct handover *handover, const void *bytes,
                         size_t length);
void handover_put_file (struct handover *handover, int fd);

uint64_t handover_get (struct handover *handover);
/* Reads LENGTH bytes.  After an error, they are zeros. */
void handover_get_bytes (struct handover *handover, void *bytes, size_t length);
/* Returns a descriptor that the predecessor has saved, or -1 after an error. */
int handover_get_file (struct handover *handover);

/* Appends TEXT as a trailer.  Call this after all
 * other data is written.
 */
void handover_put_trailer (struct handover *handover, const char *text);
/* Reads the trailer, without changing the read position.  TEXT is empty if
 * there is none, or if it does not fit.
 */
void handover_get_trailer (struct handover *handover, char *text, size_t size);

/* Flushes the file and puts its descriptor into the environment.  Call this
 * before exec.  Returns false after an error.
 */
bool handover_ready (struct handover *handover);
/* Closes the file, after a failed upgrade or when all data was read. */
void handover_end (struct handover *handover);

#endif /* DUET_HANDOVER_H */
