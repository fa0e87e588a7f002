/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * link.h: the TCP connection to the peer, with or without TLS.  Connects and
 * listens, keeps one connection, sends and receives frames.  The link does not
 * know the state of the node: it reports everything to the callbacks.
 *
 * One thread connects and listens.  One thread receives; a worker may do this
 * instead (link_receive_acks).  A call of link_flush sends the frames of all
 * threads.  Another thread sends only when the socket was full.
 */
#ifndef DUET_LINK_H
#define DUET_LINK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <urcu/wfcqueue.h>

#include "net/paths.h"
#include "wire.h"

struct core_path;
struct link;
struct tls_context;

/* A frame to be sent.  From link_queue until DONE, the frame belongs to the
 * link, and PAYLOAD must not change.  DONE is called exactly once, when the
 * frame was sent or was dropped with its connection.  Any thread may call it,
 * but not during link_queue.  DONE must not call the link.
 */
struct link_frame {
  struct cds_wfcq_node node;
  struct wire_frame frame; /* the sender sets payload_crc */
  const void *payload;
  uint32_t link; /* the connection; on another one, the frame is dropped */
  void (*done) (struct link_frame *frame);
};

enum {
  LINK_PAUSE = 1,
  LINK_RECEIVE_MS = 500,
  LINK_GOODBYE_MS = 1000, /* enough for CORE_SENT_BYTES_MAX at 1 Gbit/s */
};

/* Why an attempt to connect has failed. */
enum link_failure {
  LINK_FAILED,   /* another reason */
  LINK_ABSENT,   /* the peer's machine answers, but no node listens there */
  LINK_REPLACED, /* the peer is running and linked to another process */
};

struct link_callbacks {
  /* A connection is ready.  There is only one at a time: before the next one,
   * down was called for this one.
   */
  void (*up) (void *opaque, uint32_t link);
  /* This node is about to shut down LINK, and link_drop was not called for it.
   * From now on, the node must do nothing that it may only do while it is
   * linked, because the peer will see the end of the connection.  Any thread of
   * the link may call this, also more than once.  May be NULL.
   */
  void (*closing) (void *opaque, uint32_t link);
  /* LINK has ended; the receiver's thread calls nothing more for it.
   * PEER_CLOSED is true if the peer's end was closed, by its process or by the
   * kernel after that process died.  It is false if TCP of this machine gave
   * up.
   */
  void (*down) (void *opaque, uint32_t link, const char *why, bool peer_closed);
  /* An attempt that link_connect began has failed.  WHY has the address. */
  void (*connect_failed) (void *opaque, const char *why,
                          enum link_failure failure);
  /* One of the nodes has refused a connection with ADDRESS (without port), for
   * a reason that the user should know.  Called for each refused connection,
   * before connect_failed.  May be NULL.
   */
  void (*refused) (void *opaque, const char *address, const char *why);
  /* The address number PATH of peer= has stopped working, or works again.
   * Called only while there is a link.  May be NULL.
   */
  void (*path_changed) (void *opaque, unsigned path, bool works);
  /* A frame has arrived, and its checksums are right.  The receiver's thread
   * calls this, or a worker in link_receive_acks, one at a time.  Nothing more
   * is received until the call returns, so the peer may have to wait.  PAYLOAD
   * and block_sums are valid until then.  LAST is true if no other complete
   * frame has arrived: then it is time for an fdatasync.  Return 0, or -1 to
   * end the connection, or LINK_PAUSE to let workers receive their
   * acknowledgements themselves.
   */
  int (*frame) (void *opaque, uint32_t link, const struct wire_frame *frame,
                const uint8_t *payload, bool last);
};

struct link_config {
  /* Each is HOST:PORT or [V6]:PORT, or several of them with commas in between.
   * NULL: none.
   */
  const char *listen, *peer;
  const struct tls_context *tls; /* NULL: no TLS */
  bool insecure; /* without TLS, also connect to other machines */
  uint64_t node; /* id of this node; the higher one decides if both connect */
  uint64_t boot;
  /* Time for the greeting after a connection was opened. */
  uint32_t greeting_ms;
};

/* Opens the sockets that listen.  Returns NULL with a message in ERROR if that
 * fails.  The name of the peer is looked up for each attempt to connect.
 */
struct link *link_new (const struct link_config *config,
                       const struct link_callbacks *callbacks, void *opaque,
                       char *error, size_t error_size);

/* Start and stop the threads.  Call start after fork, and only once; it returns
 * -1 with errno if it fails.  stop calls down for a connection that is up, and
 * nothing after that.
 */
int link_start (struct link *link);
void link_stop (struct link *link);
/* Calls DONE for each frame that is still in the queue. */
void link_free (struct link *link);

/* Tries once to connect.  Calls up or connect_failed within TIMEOUT_MS, or
 * twice that time with TLS.  Joins an attempt that is in progress.  Does
 * nothing while a connection is in use.  Never blocks.
 */
void link_connect (struct link *link, uint32_t timeout_ms);
/* Shuts the connection down if its id is still ID.  Never blocks.  The
 * receiver's thread calls down later.  If the BYE frame of a stop or a pause is
 * in the queue, that thread first waits up to LINK_GOODBYE_MS for its delivery.
 */
void link_drop (struct link *link, uint32_t id);

/* Adds FRAME to the queue.  The engine's mutex is held, so only one thread does
 * this at a time.  Never blocks.
 */
void link_queue (struct link *link, struct link_frame *frame);
/* Sends the frames in the queue, unless another thread is already sending.
 * Call this soon after link_queue, but not while you hold a lock that a DONE
 * takes.  Never waits for the peer: if the socket is full, a thread of the link
 * sends the rest.
 */
void link_flush (struct link *link);

/* Receives in this thread until ENOUGH returns true.  ENOUGH is called after
 * frames have arrived.  Acknowledgements and heartbeats go to the frame
 * callback.  Another frame, the end of the connection, or silence for
 * LINK_RECEIVE_MS ends the call.  Returns false at once if the receiver's
 * thread or another worker is receiving.
 */
bool link_receive_acks (struct link *link, bool (*enough) (void *opaque),
                        void *opaque);
/* Makes the receiver's thread receive again.  Call this if a thread waits for a
 * frame and does not receive it itself.
 */
void link_resume_receiver (struct link *link);

/* Fills PATH with what TCP knows about the connection at NOW_MS, or with zeros
 * if there is none.  The time before HEARD_MS does not count as silence,
 * because the link may have slept.
 */
void link_poll_path (struct link *link, uint64_t now_ms, uint64_t heard_ms,
                     struct core_path *path);

/* If the network has dropped large packets, returns the size to which the link
 * limits its TCP segments.  Otherwise returns 0.
 */
int link_max_segment (const struct link *link);

/* Bytes and frames, counted before encryption, and system calls. */
struct link_counts {
  uint64_t bytes_sent, bytes_received, frames_sent, frames_received;
  uint64_t sends, receives;
};
void link_counts (struct link *link, struct link_counts *counts);

/* The states of the addresses in peer=. */
struct link_paths {
  size_t count; /* 0 if there is only one address */
  int current;  /* the path of the connection; -1: none, or unknown */
  enum paths_state states[PATHS_MAX];
};
void link_paths (struct link *link, struct link_paths *paths);

/* Can other machines reach one of ADDRESSES?  A name that is not known now does
 * not count.
 */
bool link_address_is_exposed (const char *addresses);

/* Checks the form HOST:PORT.  Returns 0, or -1 with a message. */
int link_check_address (const char *address, char *error, size_t error_size);
/* The same for a list with commas. */
int link_check_addresses (const char *text, char *error, size_t error_size);

#endif /* DUET_LINK_H */
