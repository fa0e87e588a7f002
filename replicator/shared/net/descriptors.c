/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * descriptors.c: sends and receives SCM_RIGHTS.
 */
#include <assert.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "descriptors.h"

union control {
  struct cmsghdr header;
  char bytes[CMSG_SPACE (DESCRIPTORS_MAX * sizeof (int))];
};

ssize_t
descriptors_send (int socket, const void *bytes, size_t length, const int *fds,
                  size_t count)
{
  const size_t used = count * sizeof *fds;
  union control control = { .header = { .cmsg_len = CMSG_LEN (used),
                                        .cmsg_level = SOL_SOCKET,
                                        .cmsg_type = SCM_RIGHTS } };
  struct iovec vector = { (void *) bytes, length };
  struct msghdr message = { .msg_iov = &vector,
                            .msg_iovlen = 1,
                            .msg_control = &control,
                            .msg_controllen = CMSG_SPACE (used) };
  ssize_t sent = -1;

  assert (count <= DESCRIPTORS_MAX);
  memcpy (control.bytes + CMSG_LEN (0), fds, used);
  if (count > 0)
    sent = sendmsg (socket, &message, MSG_NOSIGNAL);
  return sent != -1 ? sent : send (socket, bytes, length, MSG_NOSIGNAL);
}

ssize_t
descriptors_receive (int socket, void *bytes, size_t size, int *fds,
                     size_t count)
{
  union control control;
  struct iovec vector = { bytes, size };
  /* With CMSG_SPACE, the padding would let in a further descriptor. */
  struct msghdr message = { .msg_iov = &vector,
                            .msg_iovlen = 1,
                            .msg_control = &control,
                            .msg_controllen = CMSG_LEN (count * sizeof *fds) };

  assert (count <= DESCRIPTORS_MAX);
  ssize_t received = recvmsg (socket, &message, MSG_CMSG_CLOEXEC);
  const struct cmsghdr *header = received > 0 ? CMSG_FIRSTHDR (&message) : NULL;

  if (header == NULL || header->cmsg_level != SOL_SOCKET ||
      header->cmsg_type != SCM_RIGHTS)
    return received;
  for (size_t i = 0; i < count; i++) {
    if (fds[i] != -1)
      close (fds[i]);
    fds[i] = -1;
  }
  /* At the limit of descriptors, only the first ones may arrive. */
  memcpy (fds, CMSG_DATA (header), header->cmsg_len - CMSG_LEN (0));
  return received;
}
