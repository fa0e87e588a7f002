/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-internal.h: shared by the files that serve clients.
 *
 *   client.c           a connection, from the greeting to its end
 *   client-request.c   a request and its answer
 *   client-claim.c     commands that take the volume or release it
 *   client-export.c    information about the volume and snapshots
 *   client-handover.c  passes all clients on in a live upgrade
 */
#ifndef DUET_CLIENT_INTERNAL_H
#define DUET_CLIENT_INTERNAL_H

#include "client.h"

enum { CLIENT_BLOCK_PREFERRED = 4096 };

/* A request of the client, or other data in the queue of answers. */
struct task {
  struct proxy_request request;
  struct client *client;
  struct nbd_task nbd;
  const uint8_t *data; /* the data of a write */
  struct upstream_extents extents;
  bool then_flush; /* a flush follows, because the client has requested FUA */
  TAILQ_ENTRY (task) inflight; /* in the list of in-flight requests */
  STAILQ_ENTRY (task) next;    /* in the list of free tasks */
};

TAILQ_HEAD (inflight, task);

enum client_stage {
  CLIENT_READS,
  CLIENT_WAITS,        /* waits for information about the export */
  CLIENT_CLAIMS,       /* waits for the result of "duetctl take" or "release" */
  CLIENT_DISMISSES,    /* waits until the proxy can exit */
  CLIENT_STARTS_TLS,   /* TLS begins when all earlier answers are sent */
  CLIENT_ENDS,         /* nothing more is read; the last answers are sent */
  CLIENT_DISCONNECTED, /* the socket is closed; requests may be in progress */
};

struct client {
  struct proxy_source source;
  struct clients *clients;
  struct nbd_conn conn;
  uint32_t events;
  uint64_t connected_us;
  enum client_stage stage;
  bool is_scheduled; /* in the list clients->scheduled */
  bool knows_export;
  /* True if FUA is passed to the node.  Otherwise, a flush follows the write.
   */
  bool native_fua;
  struct proxy_wait wait;
  struct proxy_claim claim;
  size_t claim_bytes; /* size of the NBD option that requested "claim" */
  struct proxy_user user;
  bool closes; /* the client has sent NBD_CMD_DISC */
  /* The snapshot that the client reads or has last asked about, or NULL. */
  struct client_snapshot *snapshot;
  struct inflight inflight;
  TAILQ_ENTRY (client) all, scheduled;
};

/* From client.c: creates a client.  Returns NULL and closes FD if there is no
 * memory.
 */
struct client *client_new (struct clients *clients, int fd);
/* Queues the client for clients_flush, at the end of this event loop iteration.
 */
void client_schedule (struct client *client);
void client_watch (struct client *client, uint32_t events);
/* Processes the complete messages in the receive buffer.  Stops early if too
 * many requests are in flight.
 */
void client_take_messages (struct client *client);
/* Stops reading from the client.  Its remaining answers are still sent. */
void client_end_reading (struct client *client);
/* Closes the socket.  The client is freed when its last request has ended. */
void client_close (struct client *client);

/* If MESSAGE is a command of duetctl take or release, begins it and returns
 * true.  MESSAGE is at the beginning of the receive buffer.
 */
bool client_take_claim (struct client *client,
                        const struct nbd_message *message);

/* From client-export.c.  If OPTION needs information from the nodes, requests
 * it and returns true: the option must wait.  OPTION is at the beginning of the
 * receive buffer.
 */
bool client_await_export (struct client *client,
                          const struct nbd_message *option);
/* client_export returns the export info for the answer to OPTION.  Call
 * client_answered once the answer is built.
 */
const struct nbd_export *client_export (struct client *client,
                                        const struct nbd_message *option,
                                        const struct nbd_list **snapshots);
void client_answered (struct client *client, const struct nbd_message *option);
/* Cancels the queries of a disconnected client, and closes its snapshot.  WAITS
 * is true if the client was in the stage CLIENT_WAITS.
 */
void client_cancel_export (struct client *client, bool waits);
/* Returns the snapshot that the client reads, or NULL for the volume. */
struct proxy_snapshot *client_current_snapshot (const struct client *client);
/* These functions carry a client's choice of snapshot across a live upgrade.
 * client_load_snapshot fails if there is no memory or the data is invalid.
 */
void client_save_snapshot (const struct client *client,
                           struct handover *handover);
bool client_load_snapshot (struct client *client, struct handover *handover);

/* From client-request.c.  Processes a request.  MESSAGE is at the beginning of
 * the receive buffer.
 */
void client_take_request (struct client *client,
                          const struct nbd_message *message);
/* Copies BYTES and queues them to be sent to the client.  Returns false if
 * there is no memory.
 */
bool client_send (struct client *client, const uint8_t *bytes, size_t length);
/* Frees a task whose answer was sent, or is not needed any more. */
void client_free_task (struct nbd_task *nbd);

#endif /* DUET_CLIENT_INTERNAL_H */
