/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * socketfile.h: a process that was killed leaves the file of its unix socket
 * behind.  It must be deleted before the next process can start.
 */
#ifndef DUET_SOCKETFILE_H
#define DUET_SOCKETFILE_H

#include <stddef.h>
#include <sys/stat.h>
#include <sys/un.h>

/* A listening socket that only its owner can connect to. */
struct socketfile {
  int fd; /* does not block; -1: there is none */
  bool is_bound;
  struct sockaddr_un address;
  struct stat made; /* the file that this process has created */
};

/* Listens at PATH.  Returns false with a message in ERROR if it fails.  OPTION
 * is as for socketfile_remove_stale.  In both cases, call socketfile_close.
 */
bool socketfile_listen (struct socketfile *listener, const char *path,
                        const char *option, char *error, size_t error_size);
/* Deletes the file, if it is still this process's, and closes the socket. */
void socketfile_close (struct socketfile *listener);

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

/* If FD is a unix socket, lets it take large messages without a wake-up for
 * each part.  TCP adapts its buffers by itself.
 */
void socketfile_widen (int fd);

#endif /* DUET_SOCKETFILE_H */
