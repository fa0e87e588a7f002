/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * channel.c: sends and receives data, with or without TLS (tls.c).
 */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "channel.h"
#include "read-page.h"
#include "segments.h"
#include "tls.h"

bool
channel_start_tls (struct channel *channel, const struct tls_context *context,
                   bool is_client)
{
  channel->tls = tls_new (context, is_client);
  return channel->tls != NULL;
}

enum channel_progress
channel_handshake (struct channel *channel, const char **why)
{
  return tls_handshake (channel, why);
}

void
channel_shutdown (const struct channel *channel)
{
  shutdown (channel->fd, SHUT_RDWR);
}

void
channel_shutdown_receive (const struct channel *channel)
{
  shutdown (channel->fd, SHUT_RD);
}

void
channel_close (struct channel *channel)
{
  if (channel->tls != NULL)
    tls_end (channel);
  if (channel->fd != -1)
    close (channel->fd);
  *channel = CHANNEL_NONE;
}

ssize_t
channel_send (struct channel *channel, const struct iovec *iov, int count)
{
  struct msghdr message = {
    .msg_iov = (struct iovec *) (uintptr_t) iov,
    .msg_iovlen = (size_t) count,
  };

  if (channel->tls != NULL)
    return tls_send (channel, iov, count);
  if (channel->sends_apart)
    return segments_send_apart (channel->fd, iov, count);
  return sendmsg (channel->fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
}

bool
channel_has_unsent (const struct channel *channel)
{
  return channel->tls != NULL && tls_has_unsent (channel->tls);
}

ssize_t
channel_receive (struct channel *channel, void *buffer, size_t size,
                 const char **why)
{
  ssize_t received;

  if (channel->tls != NULL)
    return tls_receive (channel, buffer, size, why);
  received = channel->files != NULL
    ? read_page_receive (channel->fd, buffer, size, channel->files)
    : recv (channel->fd, buffer, size, 0);
  channel->receives++;
  if (received > 0)
    return received;
  if (received == -1 && (errno == EAGAIN || errno == EINTR))
    return 0;
  if (received == 0)
    errno = 0;
  *why = received == 0 ? "closed by the peer" : strerrordesc_np (errno);
  return -1;
}
