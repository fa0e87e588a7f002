/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * socketfile.h: a process that was killed leaves the file of its unix socket
 * behind.  It must be deleted before the next process can start.
 */
#ifndef DUET_SOCKETFILE_H
#define DUET_SOCKETFILE_H

#include <stdbool.h>
#include <stddef.h>

/* Deletes the socket PATH if no process listens on it.  If the file remains,
 * returns false with a message in ERROR.  OPTION is the name of the option that
 * sets the path, for use in that message.
 */
bool socketfile_remove_stale (const char *path, const char *option, char *error,
                              size_t error_size);

/* Returns a connection to the socket PATH, or -1 with errno set.  Connecting,
 * sending and receiving each block for at most WAIT_S, which may be 0.
 */
int socketfile_connect (const char *path, unsigned wait_s);

#endif /* DUET_SOCKETFILE_H */
