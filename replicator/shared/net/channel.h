/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * channel.h: a connection with or without TLS.  Only the code that opens a
 * connection needs to know whether TLS is used.
 *
 * One thread may send while another one receives.
 */
#ifndef DUET_CHANNEL_H
#define DUET_CHANNEL_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

struct read_files;
struct tls;
struct tls_context;

struct channel {
  int fd;          /* -1: there is no connection */
  struct tls *tls; /* NULL: without TLS */
  /* Number of recv calls; only the receiving thread uses it. */
  uint64_t receives;
  /* Gets the descriptors that arrive without TLS; NULL: they are dropped. */
  struct read_files *files;
  bool sends_apart; /* with segments_send_apart, and many system calls */
};

/* No connection. */
#define CHANNEL_NONE ((struct channel){ .fd = -1 })

enum channel_progress {
  CHANNEL_READY,
  CHANNEL_AGAIN, /* wait for the socket, then call again */
  CHANNEL_ENDED,
};

/* Begins to use TLS with the keys in CONTEXT, which must exist as long as the
 * channel.  IS_CLIENT is true if this side has opened the connection.  Returns
 * false if there is no memory.
 */
bool channel_start_tls (struct channel *channel,
                        const struct tls_context *context, bool is_client);

/* Continues the TLS handshake on a non-blocking socket, with at most one recv.
 * If the result is CHANNEL_ENDED, *WHY is the reason, or NULL if the other side
 * has closed the connection.  The text stays valid until the TLS context is
 * freed.  If the result is CHANNEL_READY, data may already be buffered, so call
 * channel_receive before you wait for the socket.
 */
enum channel_progress channel_handshake (struct channel *channel,
                                         const char **why);

/* Ends both directions, and wakes up a thread that is receiving.  Any thread
 * may call this.
 */
void channel_shutdown (const struct channel *channel);

/* Ends only receiving, and wakes up a thread that is receiving.  The other side
 * does not notice.  Any thread may call this.
 */
void channel_shutdown_receive (const struct channel *channel);

/* Closes the socket, if it is open.  Does not wait. */
void channel_close (struct channel *channel);

/* Sends as much of IOV as is possible without waiting, with one system call.
 * Returns the number of bytes accepted, or -1 with errno set; EAGAIN if the
 * socket is full.  Accepted bytes may still be in memory: as long as
 * channel_has_unsent is true, call this again, even with an empty IOV.
 */
ssize_t channel_send (struct channel *channel, const struct iovec *iov,
                      int count);
bool channel_has_unsent (const struct channel *channel);

/* Receives the data that has arrived, up to SIZE bytes.  It waits once if the
 * socket is blocking.  Returns 0 if there is no data yet.  Returns -1 if the
 * connection has ended; WHY is the reason, as static text.  Then errno is 0 if
 * the other side has closed the connection, or EPROTO after an error of TLS.
 */
ssize_t channel_receive (struct channel *channel, void *buffer, size_t size,
                         const char **why);

#endif /* DUET_CHANNEL_H */
