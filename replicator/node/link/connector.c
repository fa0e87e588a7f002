/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * connector.c: decides which connection becomes the link.  connector-thread.c
 * calls these functions.  None of them blocks.
 *
 * The connecting node does the TLS handshake, if there is one, and sends its
 * greeting.  The accepting node decides: it answers with its own greeting, or
 * closes the connection.  So only one node decides about each connection.  The
 * connecting node ends an attempt only at its deadline.
 *
 * Both nodes connect at the same time: only one of the two connections may
 * survive.  H is the node with the higher id, L the other one.  A node that has
 * sent its greeting, waits for the answer, and has the higher id, answers
 * CROSSING to a greeting.  Otherwise it accepts the connection and ends its own
 * attempt.
 *   - If H has sent its greeting when the greeting of L arrives, H refuses the
 *     connection of L.  L accepts the connection of H, because the id of L is
 *     not higher.
 *   - If H has not sent its greeting yet, H accepts the connection of L and
 *     closes its own.
 *
 * A late greeting: a valid greeting on a new connection means that the peer has
 * given up the present link.  But the greeting may also come from an older
 * attempt, which the peer gave up when the present link was opened.  So each
 * greeting has the number of connections that its node has opened so far.  A
 * greeting of the same process is refused unless its number is higher than the
 * one in the greeting of the present link.
 *
 * A cloned peer: each start of a node has a new random number (boot).  A peer
 * that was restarted takes the place of its earlier process.  If the earlier
 * process connects again after that, two machines have the same metadata.  Then
 * the present one stays linked, and the other one is refused as long as the
 * present one is running.
 *
 * The sockets have no TCP keepalive and no TCP_USER_TIMEOUT: the core's
 * heartbeats notice a dead peer earlier.
 */
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "connector-internal.h"
#include "format/reasons.h"
#include "link.h"

enum {
  ACCEPTS_MAX = 16,   /* connections accepted before other work is done */
  PROBE_EACH_MS = 50, /* time for each test whether the peer can be reached */
  /* No accept for so long if there are no descriptors or no memory. */
  ACCEPT_PAUSE_MS = 100,
  /* A peer that was linked within this time counts as running. */
  CLONE_MS = 60000,
};

/* Sends this node's greeting on a new connection. */
static bool
send_greeting (const struct connector *connector, struct handshake *handshake,
               enum wire_answer answer)
{
  const struct wire_greeting greeting = {
    .node = connector->node,
    .boot = connector->boot,
    .dials = connector->dials,
    .answer = answer,
  };

  return handshake_send (handshake, &greeting);
}

/* Records that the link is now to the process that sent GREETING.  Recognizes a
 * process that was replaced by another one and has come back.
 */
static void
note_process (struct connector *connector, const struct wire_greeting *greeting)
{
  const struct wire_greeting *last = &connector->last;

  if (greeting->node != last->node)
    connector->replaced = connector->clone = 0;
  else if (greeting->boot == connector->replaced) {
    connector->clone = last->boot;
    connector->replaced = 0;
  }
  else if (greeting->boot != last->boot)
    connector->replaced = last->boot;
  if (greeting->boot == connector->clone)
    connector->clone = 0;
  connector->linked_ns = connector_now_ns ();
}

/* Does GREETING come from a second machine with the peer's metadata, while the
 * first one is running?
 */
static bool
is_clone (struct connector *connector, const struct wire_greeting *greeting)
{
  uint64_t now = connector_now_ns ();

  if (greeting->node != connector->last.node ||
      greeting->boot != connector->clone || connector->clone == 0)
    return false;
  if (connector->callbacks.connected (connector->opaque))
    connector->linked_ns = now;
  return now - connector->linked_ns < CLONE_MS * NS_PER_MS;
}

/* Makes this connection the link, because both nodes have accepted it.  Ends
 * all other attempts.
 */
static void
take (struct connector *connector, struct handshake *handshake,
      const struct wire_greeting *greeting)
{
  struct channel channel = handshake->channel;
  const struct lookup_address other = { handshake->other,
                                        handshake->other_length };

  handshake->channel = CHANNEL_NONE;
  handshake_close (handshake);
  handshake_close (&connector->outgoing);
  dial_end (&connector->dial);
  connector->state = DIAL_IDLE;
  note_process (connector, greeting);
  connector->last = *greeting;

  /* This must be done before the callback: connector_dial may be called as soon
   * as the new connection has ended.
   */
  pthread_mutex_lock (&connector->mutex);
  connector->wanted = false;
  pthread_mutex_unlock (&connector->mutex);

  connector->callbacks.taken (connector->opaque, channel);
  connector_paths_taken (connector, &other, handshake == &connector->outgoing);
}

/* Reports that a connection was refused, and why.  WHY is NULL if the user need
 * not know.
 */
static void
report (struct connector *connector, const struct handshake *handshake,
        const char *why)
{
  char host[NI_MAXHOST] = "unknown";

  if (why == NULL)
    return;
  getnameinfo ((const struct sockaddr *) &handshake->other,
               handshake->other_length, host, sizeof host, NULL, 0,
               NI_NUMERICHOST);
  connector->callbacks.refused (connector->opaque, host, why);
}

/* ------------------------------------------------------------ dialling */

static void
end_attempt (struct connector *connector, const char *host, const char *why,
             enum link_failure failure)
{
  char text[CONNECTOR_WHY];

  snprintf (text, sizeof text, "%s: %s", host, why);
  handshake_close (&connector->outgoing);
  dial_end (&connector->dial);
  connector->state = DIAL_IDLE;
  if (!connector->is_moving)
    connector->callbacks.failed (connector->opaque, text, failure);
}

static void
attempt_failed (struct connector *connector, const char *host, const char *why)
{
  end_attempt (connector, host, why,
               connector->peer_is_linked ? LINK_REPLACED : LINK_FAILED);
}

/* Returns an explanation if a wrong line in /etc/hosts is the cause: the peer's
 * name means this machine, or the own name means only this machine while the
 * peer is elsewhere.  Debian's installer writes "127.0.1.1 NAME" into the file.
 */
static const char *
why_local (const struct connector *connector,
           const struct lookup_address *address)
{
  bool is_peer_local = address_is_local (
    (const struct sockaddr *) &address->sockaddr);
  int path = paths_find (&connector->paths, address);

  if (connector->is_open != is_peer_local || path == -1 ||
      (is_peer_local && lookup_is_fixed (connector->paths.list[path].lookup)))
    return NULL;
  return is_peer_local ? reason_text (REASON_PEER_LOOPBACK)
                       : reason_text (REASON_LISTEN_LOOPBACK);
}

/* Reports that no address could be connected to in time. */
static void
dial_failed (struct connector *connector)
{
  const struct dial_try *best = dial_best (&connector->dial);
  char address[ADDRESS_TEXT];
  const char *why;

  if (best == NULL) {
    attempt_failed (connector, connector->peer,
                    reason_text (REASON_NAMES_NEED_TLS));
    return;
  }
  address_format ((const struct sockaddr *) &best->address.sockaddr,
                  best->address.length, address);
  why = why_local (connector, &best->address);
  if (why != NULL)
    attempt_failed (connector, address, why);
  else if (dial_is_refused (&connector->dial))
    end_attempt (connector, address, best->why, LINK_ABSENT);
  else
    attempt_failed (connector, address,
                    best->why != NULL ? best->why
                                      : reason_text (REASON_NO_ANSWER));
}

/* May the node connect to ADDRESS?  Without TLS, only to its own machine,
 * unless insecure=yes is set.
 */
static bool
may_dial (const struct connector *connector,
          const struct lookup_address *address)
{
  return connector->tls != NULL || connector->insecure ||
    address_is_local ((const struct sockaddr *) &address->sockaddr);
}

/* Begins to connect to all allowed addresses of the paths in SET. */
static void
begin_dial (struct connector *connector, unsigned set)
{
  struct lookup_address addresses[LOOKUP_ADDRESSES];
  size_t found = paths_addresses (&connector->paths, set, addresses);
  size_t count = 0;

  for (size_t i = 0; i < found; i++)
    if (may_dial (connector, &addresses[i]))
      addresses[count++] = addresses[i];
  dial_begin (&connector->dial, addresses, count,
              connector->deadline_ns / NS_PER_MS);
  connector->dial.max_segment = atomic_load (&connector->max_segment);
  if (count < found)
    connector->callbacks.refused (connector->opaque,
                                  "peer=", reason_text (REASON_NAME_LEADS_OUT));
  connector->state = DIAL_CONNECTING;
}

/* Begins to connect as soon as an address of the peer is known. */
static void
look_up (struct connector *connector)
{
  struct lookup_address addresses[LOOKUP_ADDRESSES];
  const char *error;

  paths_refresh (&connector->paths);
  if (paths_addresses (&connector->paths, PATHS_ALL, addresses) > 0) {
    begin_dial (connector, PATHS_ALL);
    connector_on_dial (connector);
  }
  else if (!paths_first_is_pending (&connector->paths)) {
    error = paths_error (&connector->paths);
    attempt_failed (connector, connector->peer,
                    error != NULL ? error : reason_text (REASON_NAME_LOOKUP));
  }
}

/* Tries the next address, because the connection to the last one is of no use.
 */
static void
dial_next (struct connector *connector, const char *why)
{
  handshake_close (&connector->outgoing);
  dial_reject (&connector->dial, why);
  connector->state = DIAL_CONNECTING;
  connector_on_dial (connector);
}

/* Ends the connection, because the other side is not the peer.  WHY is NULL if
 * the user need not know the reason.
 */
static void
refuse_outgoing (struct connector *connector, const char *why)
{
  report (connector, &connector->outgoing, why);
  if (why == NULL)
    why = handshake_is_foreign (&connector->outgoing)
      ? reason_text (REASON_OTHER_PROGRAM)
      : reason_text (REASON_HANGS_UP);
  dial_next (connector, why);
}

/* Does the TLS handshake, if there is one, and then sends the greeting. */
static void
secure_outgoing (struct connector *connector)
{
  const char *why;

  switch (handshake_secure (&connector->outgoing, &why)) {
  case HANDSHAKE_PART: break;
  case HANDSHAKE_BAD: refuse_outgoing (connector, why); break;
  case HANDSHAKE_WHOLE:
    if (send_greeting (connector, &connector->outgoing, WIRE_TAKEN))
      connector->state = DIAL_GREETING;
    else
      dial_next (connector, reason_text (REASON_HANGS_UP));
    break;
  }
}

/* Returns the deadline for the present address: half of the remaining time if
 * there are others to try.
 */
static uint64_t
outgoing_deadline (const struct connector *connector, uint64_t now)
{
  if (!dial_has_more (&connector->dial) || connector->deadline_ns <= now)
    return connector->deadline_ns;
  return now + (connector->deadline_ns - now) / 2;
}

void
connector_on_dial (struct connector *connector)
{
  struct handshake *outgoing = &connector->outgoing;
  int fd = dial_advance (&connector->dial);

  if (fd == -1) {
    if (errno != EINPROGRESS)
      dial_failed (connector);
    return;
  }
  if (!handshake_open (outgoing, fd, connector->tls, true)) {
    dial_next (connector, strerrordesc_np (ENOMEM));
    return;
  }
  connector->dials++;
  outgoing->since_ns = connector_now_ns ();
  outgoing->deadline_ns = outgoing_deadline (connector, outgoing->since_ns);
  outgoing->other_length = sizeof outgoing->other;
  getpeername (fd, (struct sockaddr *) &outgoing->other,
               &outgoing->other_length);
  connector->state = DIAL_SECURING;
  secure_outgoing (connector);
}

/* Processes GREETING, the answer of the accepting node. */
static void
on_answer (struct connector *connector, const struct wire_greeting *greeting)
{
  struct handshake *outgoing = &connector->outgoing;

  if (greeting->node == connector->node)
    /* peer= leads to this node, or the other node has a copy of its metadata.
     */
    refuse_outgoing (connector, reason_text (REASON_HANDSHAKE_OWN_ID));
  else if (is_clone (connector, greeting))
    refuse_outgoing (connector, reason_text (REASON_HANDSHAKE_CLONE));
  else if (greeting->answer == WIRE_REFUSED) {
    connector->peer_is_linked = true;
    refuse_outgoing (connector, reason_text (REASON_HANDSHAKE_LINKED));
  }
  else if (greeting->answer == WIRE_CROSSING) {
    handshake_close (outgoing);
    connector->state = DIAL_CROSSING;
  }
  else
    take (connector, outgoing, greeting);
}

void
connector_on_outgoing (struct connector *connector)
{
  struct wire_greeting greeting;
  const char *why;

  if (connector->state == DIAL_SECURING) {
    secure_outgoing (connector);
    return;
  }
  switch (handshake_receive (&connector->outgoing, &greeting, &why)) {
  case HANDSHAKE_PART: break;
  case HANDSHAKE_WHOLE: on_answer (connector, &greeting); break;
  case HANDSHAKE_BAD: refuse_outgoing (connector, why); break;
  }
}

/* connector_dial was called.  An attempt that is not connected yet starts
 * again.  An attempt that is connected continues, until the earlier one of both
 * deadlines.
 */
void
connector_on_wanted (struct connector *connector, uint64_t deadline_ns)
{
  if (connector->callbacks.connected (connector->opaque))
    return;
  connector->is_moving = false;
  switch (connector->state) {
  case DIAL_SECURING:
  case DIAL_GREETING:
  case DIAL_CROSSING:
    connector->deadline_ns = least (connector->deadline_ns, deadline_ns);
    connector->outgoing.deadline_ns = least (connector->outgoing.deadline_ns,
                                             deadline_ns);
    break;
  case DIAL_IDLE:
  case DIAL_LOOKING_UP:
  case DIAL_CONNECTING:
    dial_end (&connector->dial);
    connector->deadline_ns = deadline_ns;
    connector->state = DIAL_LOOKING_UP;
    connector->peer_is_linked = false;
    if (connector->paths.count > 0)
      look_up (connector);
    else
      attempt_failed (connector, "peer=", "none");
    break;
  }
}

void
connector_move (struct connector *connector, unsigned set)
{
  connector->is_moving = true;
  connector->peer_is_linked = false;
  connector->deadline_ns = connector_now_ns () +
    connector->greeting_ms * NS_PER_MS;
  begin_dial (connector, set);
  connector_on_dial (connector);
}

/* Tests whether the peer's machine accepts a connection, and closes the
 * connection again.  After an outage, TCP may wait for seconds before it sends
 * lost data again.  This test notices earlier that the network works again.
 * Only the link's own path counts.
 */
void
connector_on_probe (struct connector *connector)
{
  struct lookup_address addresses[LOOKUP_ADDRESSES];
  unsigned set = connector->path != -1 ? 1U << connector->path : 0;
  uint64_t now_ms = clock_ms ();
  int fd;

  if (now_ms >= atomic_load (&connector->probe_until_ms)) {
    dial_end (&connector->probe);
    return;
  }
  if (connector->probe.until_ms <= now_ms) {
    dial_end (&connector->probe);
    dial_begin (&connector->probe, addresses,
                paths_addresses (&connector->paths, set, addresses),
                now_ms + PROBE_EACH_MS);
  }
  fd = dial_advance (&connector->probe);
  if (fd == -1)
    return;
  close (fd);
  atomic_store (&connector->back_ms, now_ms);
  atomic_store (&connector->probe_until_ms, 0);
}

/* ----------------------------------------------------------- accepting */

/* Was this greeting sent before the present or last link was opened? */
static bool
is_late (const struct connector *connector,
         const struct wire_greeting *greeting)
{
  return greeting->boot == connector->last.boot &&
    greeting->dials <= connector->last.dials;
}

static bool
is_acceptable (const struct connector *connector,
               const struct handshake *handshake,
               const struct wire_greeting *greeting)
{
  return greeting->answer == WIRE_TAKEN && !is_late (connector, greeting) &&
    !handshake_is_closed (handshake) &&
    !connector->callbacks.blocked (connector->opaque);
}

/* Returns why this node must not be linked to, or NULL if it may be. */
static const char *
why_refused (struct connector *connector, const struct wire_greeting *greeting)
{
  if (greeting->node == connector->node)
    return reason_text (REASON_HANDSHAKE_OWN_ID);
  /* A third node with a wrong configuration must not replace the peer. */
  if (greeting->node != connector->last.node &&
      connector->callbacks.connected (connector->opaque))
    return reason_text (REASON_HANDSHAKE_OTHER_NODE);
  if (is_clone (connector, greeting))
    return reason_text (REASON_HANDSHAKE_CLONE);
  return NULL;
}

static void
on_greeting (struct connector *connector, struct handshake *handshake,
             const struct wire_greeting *greeting)
{
  bool crossing = connector->state == DIAL_GREETING &&
    connector->node > greeting->node;
  const char *why = why_refused (connector, greeting);

  if (why != NULL && greeting->answer == WIRE_TAKEN) {
    send_greeting (connector, handshake, WIRE_REFUSED);
    report (connector, handshake, why);
    handshake_close (handshake);
  }
  else if (why != NULL || !is_acceptable (connector, handshake, greeting))
    handshake_close (handshake);
  else if (crossing) {
    send_greeting (connector, handshake, WIRE_CROSSING);
    handshake_close (handshake);
  }
  else if (send_greeting (connector, handshake, WIRE_TAKEN))
    take (connector, handshake, greeting);
  else
    handshake_close (handshake);
}

void
connector_on_incoming (struct connector *connector, struct handshake *handshake)
{
  struct wire_greeting greeting;
  const char *why;
  enum handshake_progress progress = handshake_secure (handshake, &why);

  if (progress == HANDSHAKE_WHOLE)
    progress = handshake_receive (handshake, &greeting, &why);
  switch (progress) {
  case HANDSHAKE_PART: break;
  case HANDSHAKE_WHOLE: on_greeting (connector, handshake, &greeting); break;
  case HANDSHAKE_BAD:
    report (connector, handshake, why);
    handshake_close (handshake);
    break;
  }
}

/* Which of two connections is less likely to come from the peer?  The peer
 * sends its greeting at once.  So this is a connection that has sent nothing,
 * or else the older one.
 */
static bool
is_less_likely (const struct handshake *a, const struct handshake *b)
{
  if (a->heard != b->heard)
    return b->heard;
  return a->since_ns < b->since_ns;
}

/* Returns an unused entry, or closes the connection that is least likely to
 * come from the peer.
 */
static struct handshake *
free_place (struct connector *connector)
{
  struct handshake *place = &connector->incoming[0];

  for (size_t i = 0; i < INCOMING_MAX; i++) {
    struct handshake *handshake = &connector->incoming[i];

    if (handshake->channel.fd == -1)
      return handshake;
    if (is_less_likely (handshake, place))
      place = handshake;
  }
  handshake_close (place);
  return place;
}

static void
set_nodelay (int fd)
{
  int one = 1;

  setsockopt (fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
}

void
connector_on_listener (struct connector *connector, int listener)
{
  for (int i = 0; i < ACCEPTS_MAX; i++) {
    struct sockaddr_storage other;
    socklen_t other_length = sizeof other;
    int fd = accept4 (listener, (struct sockaddr *) &other, &other_length,
                      SOCK_NONBLOCK | SOCK_CLOEXEC);

    if (fd == -1) {
      if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS ||
          errno == ENOMEM)
        connector->accept_ns = connector_now_ns () +
          ACCEPT_PAUSE_MS * NS_PER_MS;
      return;
    }

    struct handshake *place = free_place (connector);

    set_nodelay (fd);
    if (!handshake_open (place, fd, connector->tls, false))
      return;
    place->other = other;
    place->other_length = other_length;
    place->heard = false;
    place->since_ns = connector_now_ns ();
    place->deadline_ns = place->since_ns + connector->greeting_ms * NS_PER_MS;
    connector_on_incoming (connector, place);
  }
}

/* ---------------------------------------------------------------- time */

/* Ends a connection whose greeting has not come in time. */
static void
refuse_late (struct connector *connector)
{
  dial_next (connector,
             handshake_is_foreign (&connector->outgoing)
               ? reason_text (REASON_OTHER_PROGRAM)
               : reason_text (REASON_NO_GREETING));
}

void
connector_on_time (struct connector *connector, uint64_t now)
{
  for (size_t i = 0; i < INCOMING_MAX; i++)
    if (connector->incoming[i].channel.fd != -1 &&
        connector->incoming[i].deadline_ns <= now)
      handshake_close (&connector->incoming[i]);

  switch (connector->state) {
  case DIAL_IDLE: break;
  case DIAL_LOOKING_UP:
    if (connector->deadline_ns <= now)
      attempt_failed (connector, connector->peer,
                      reason_text (REASON_NAME_LOOKUP));
    else
      look_up (connector);
    break;
  case DIAL_CONNECTING: connector_on_dial (connector); break;
  case DIAL_SECURING:
  case DIAL_GREETING:
    if (connector->outgoing.deadline_ns <= now)
      refuse_late (connector);
    break;
  case DIAL_CROSSING:
    if (connector->deadline_ns <= now)
      attempt_failed (connector, connector->peer,
                      reason_text (REASON_HANDSHAKE_LATE));
    break;
  }
}
