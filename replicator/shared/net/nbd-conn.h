/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-conn.h: the server side of an NBD connection, for the proxy and for a
 * node's local socket.
 *
 *   socket --> input --> tasks in progress --> queue of answers --> socket
 *
 * The memory of a connection is limited.  No function blocks if the socket is
 * non-blocking.  Only one thread at a time may use a connection.
 */
#ifndef DUET_NBD_CONN_H
#define DUET_NBD_CONN_H

#include <sys/queue.h>

#include "base/buffer.h"
#include "channel.h"
#include "nbd/nbd-server.h"

/* A request and its answer.  The caller embeds this in its own struct. */
struct nbd_task {
  struct nbd_message message;
  /* HEAD points to ROOM, or to memory from malloc that the task owns. */
  uint8_t *head, room[NBD_HEAD_MAX];
  const uint8_t *body;
  size_t head_length, body_length;
  struct chunk *chunk; /* the task's reference to its data, or NULL */
  STAILQ_ENTRY (nbd_task) next;
};

struct nbd_conn {
  struct channel channel;
  struct nbd_server nbd;
  struct nbd_export export;
  struct input input;
  size_t need;    /* size of the next message, as far as it is known */
  bool was_large; /* the last request had a chunk of its own */
  uint32_t tasks; /* requests whose answer is not sent yet */
  uint64_t bytes; /* their payload */
  STAILQ_HEAD (, nbd_task) answers;
  size_t written;  /* bytes of the first answer that were sent */
  bool is_dropped; /* answers are not sent any more */
  void (*free_task) (struct nbd_task *task);
};

/* FREE_TASK is called when a task's answer has been sent or dropped. */
void nbd_conn_init (struct nbd_conn *conn, int fd, struct pool *pool,
                    void (*free_task) (struct nbd_task *task));

/* Adds to the input.  The result and errno are those of channel_receive. */
ssize_t nbd_conn_receive (struct nbd_conn *conn);
/* Parses the first message of the input, and leaves it there. */
enum nbd_parsed nbd_conn_parse (struct nbd_conn *conn,
                                struct nbd_message *message);
/* Must NEXT wait until earlier requests are answered? */
bool nbd_conn_is_full (const struct nbd_conn *conn,
                       const struct nbd_message *next);

/* Initializes TASK, which counts towards the limits from now on. */
void nbd_conn_begin (struct nbd_conn *conn, struct nbd_task *task,
                     const struct nbd_message *message);
/* Frees TASK, which is not in the queue of answers. */
void nbd_conn_end_task (struct nbd_conn *conn, struct nbd_task *task);
/* Queues the head and the body of TASK as they are. */
void nbd_conn_queue (struct nbd_conn *conn, struct nbd_task *task);
/* Queues the reply to TASK's request.  With an ERROR, it has no body. */
void nbd_conn_reply (struct nbd_conn *conn, struct nbd_task *task, int error);

/* Sends the queued answers.  Returns 0, or an errno: EAGAIN if the socket is
 * full.
 */
int nbd_conn_send (struct nbd_conn *conn);
/* Drops the queued answers, and all later ones. */
void nbd_conn_drop (struct nbd_conn *conn);

#endif /* DUET_NBD_CONN_H */
