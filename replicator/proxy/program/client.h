/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client.h: the clients of the proxy.  Each has one NBD connection.
 *
 * All functions are called in the proxy's loop (proxy.h).  A client cannot
 * disturb the others: if it breaks the protocol, its connection is closed.  If
 * it does not read its answers, the proxy stops reading its requests.  The
 * memory for each client is limited.
 */
#ifndef DUET_CLIENT_H
#define DUET_CLIENT_H

#include <stdint.h>
#include <sys/queue.h>

#include "handover.h"
#include "net/nbd-conn.h"
#include "proxy/proxy.h"

struct client;
struct task;
TAILQ_HEAD (client_list, client);
STAILQ_HEAD (task_list, task);

/* What all clients share. */
struct clients {
  struct proxy *proxy; /* this field and the next four never change */
  bool read_only, snapshots_only;
  enum nbd_tls tls;
  const struct tls_context *keys; /* NULL: clients have no TLS */
  struct client_list all;
  /* Clients with answers to be sent, or with requests that had to wait. */
  struct client_list scheduled;
  struct task_list spare;
  uint32_t count;
  bool paused;           /* nothing is read from clients */
  uint64_t size_bytes;   /* size of the volume that all clients know */
  uint64_t keepalive_us; /* when clients_end_dead will check again */
  /* systemd keeps the socket open, and starts a proxy for the next client. */
  bool may_exit;
  uint32_t dismissals; /* at least the number of clients that ask for an exit */
};

void clients_init (struct clients *clients, struct proxy *proxy,
                   bool read_only);

/* Adds a client that has connected.  Takes ownership of FD. */
void clients_add (struct clients *clients, int fd);

/* Makes room at the connection limit: closes connections that have not asked
 * for an export within 5 seconds.
 */
void clients_end_silent (struct clients *clients);

/* If the volume has grown, lets clients access the added part.  Also closes the
 * connections that asked for the size without opening the volume.
 * attach/attachment.c keeps such a connection open, and takes its closing as a
 * sign that the size changed.  Called at the end of each event loop iteration.
 */
void clients_grow (struct clients *clients);

/* Every few seconds, checks for clients whose machine no longer responds, and
 * ends their connections.  Called at the end of each event loop iteration.
 */
void clients_end_dead (struct clients *clients);
/* Sends queued answers, resumes clients that had to wait, and frees those that
 * have ended.  Called at the end of each event loop iteration.
 */
void clients_flush (struct clients *clients);

/* Answers the clients that ask the proxy to exit.  Returns true if it must exit
 * now, because it has no other client.  The caller must then accept no more.
 */
bool clients_allow_exit (struct clients *clients);

/* Reads no more requests, answers those in progress, then closes all
 * connections.
 */
void clients_hang_up (struct clients *clients);

/* Pauses or resumes reading from all clients.  Clients notice only a delay. */
void clients_pause (struct clients *clients, bool paused);
/* Can the clients stay connected during a live upgrade?  Not if one has TLS,
 * because a TLS session cannot be passed on.
 */
bool clients_can_upgrade (const struct clients *clients);
/* Were all requests answered, and all answers sent? */
bool clients_are_idle (const struct clients *clients);

/* clients_save saves all clients with their in-flight requests and unsent
 * answers, for a live upgrade.  Call it after clients_pause.  clients_load
 * restores the clients, and must run on the event loop thread.  Both functions
 * return false if there is no memory.
 */
bool clients_save (struct clients *clients, struct handover *handover);
bool clients_load (struct clients *clients, struct handover *handover);

/* Frees all clients, when the loop has ended. */
void clients_free (struct clients *clients);

#endif /* DUET_CLIENT_H */
