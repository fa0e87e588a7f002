/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * descriptors.h: passes file descriptors over a unix socket.
 */
#ifndef DUET_DESCRIPTORS_H
#define DUET_DESCRIPTORS_H

#include <sys/types.h>

enum { DESCRIPTORS_MAX = 3 };

/* Like send.  The COUNT descriptors FDS travel with the bytes if that is
 * possible.  The kernel closes them if the receiver uses a plain recv.
 */
ssize_t descriptors_send (int socket, const void *bytes, size_t length,
                          const int *fds, size_t count);
/* Like recv.  FDS has COUNT descriptors or -1.  If new ones arrive, those are
 * closed and replaced.
 */
ssize_t descriptors_receive (int socket, void *bytes, size_t size, int *fds,
                             size_t count);

#endif /* DUET_DESCRIPTORS_H */
