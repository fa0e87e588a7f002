/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sender.h: sends frames in the order in which they were queued, with few
 * system calls.
 */
#ifndef DUET_SENDER_H
#define DUET_SENDER_H

#include "net/channel.h"
#include "link.h"

struct sender;

/* Creates a sender.  Returns NULL if there is no memory. */
struct sender *sender_new (void);
void sender_free (struct sender *sender);

/* Start and stop the thread that sends when the socket was full.  start returns
 * 0 or an errno.  Call stop when no connection is open.
 */
int sender_start (struct sender *sender);
void sender_stop (struct sender *sender);

/* open: from now on, frames for LINK are sent on CHANNEL.  close: frames are
 * dropped.  When close returns, the sender does not use CHANNEL any more, and
 * has called done() for all frames that were queued.  Shut CHANNEL down before,
 * or close may wait for the peer.  Only one thread calls these functions.
 */
void sender_open (struct sender *sender, struct channel *channel,
                  uint32_t link);
void sender_close (struct sender *sender);

/* Did sending fail for another reason than that the peer has closed the
 * connection?  Only the thread that calls open and close may ask.
 */
bool sender_failed (const struct sender *sender);

/* Waits until the peer's kernel has all frames in the queue, the connection has
 * ended, or TIMEOUT_MS have passed.  Only the thread that calls open and close
 * may call this, between the two.
 */
void sender_deliver (struct sender *sender, uint32_t timeout_ms);

/* See link_queue and link_flush.  Neither blocks. */
void sender_queue (struct sender *sender, struct link_frame *frame);
void sender_flush (struct sender *sender);

/* Is the socket full, so that frames have to wait? */
bool sender_is_full (const struct sender *sender);

/* Sets the counters for sending. */
void sender_counts (struct sender *sender, struct link_counts *counts);

#endif /* DUET_SENDER_H */
