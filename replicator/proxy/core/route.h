/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * route.h: decides where the proxy connects next.
 *
 * A state machine: it gets an event and the time, and returns what to do.  It
 * asks only one node at a time, because a new session ends older ones and may
 * create a generation.  Two at the same time could make both nodes primary.
 *
 *            .-----------------------------------------------.
 *            v                                               | lost
 *   down: rounds of OPEN over all nodes --accepted--> live --+
 *         (at once, then with pauses)                   ^  |
 *                                                       |  | an answer
 *                                              accepted |  v is late
 *                                live, probing: rounds of OPEN over the
 *                                others; the session is not changed
 *
 * If an answer is late, the proxy probes: it tries to open a session at the
 * other nodes.  The live session continues until one of them accepts.  So a
 * slow disk only causes some refused opens.  Probes begin after a quarter of
 * the time limit, because the backup may have lost the primary already and wait
 * for a proxy.  If the late answer arrives after all, the probe was a false
 * alarm, and this delay doubles, up to the limit.  Before the limit, the
 * serving node gets a ping.  So at the limit, the proxy can tell the others if
 * that node cannot be reached.
 *
 * If the first answer of a session is late, the proxy abandons the session
 * before it asks another node.  Otherwise the session could still answer in a
 * newer generation than the probe has named, and the other node could take over
 * without this generation.
 *
 * In a switchover, the old primary finishes the writes that it has begun, and
 * refuses the others.  A refusal, or the new primary's acceptance of a probe,
 * can overtake the answer to a finished write.  If the proxy left the session
 * then, it would send that write again, over the data of other clients.  So the
 * session is drained first: the proxy sends nothing more, and waits until each
 * write is answered or refused, at most for the time limit.  A node that has
 * taken over alone is used at once, because the old primary may be dead.
 *
 * Each client that reads a snapshot has a route of its own (snapshot.c).  Any
 * node that has the snapshot accepts it, so a probe succeeds at once.
 *
 * This module makes no system calls.  Random numbers come from the seed.  The
 * simulator runs the same code.
 */
#ifndef DUET_ROUTE_H
#define DUET_ROUTE_H

#include <stdint.h>

enum {
  ROUTE_NODES_MAX = 16,
  ROUTE_OPEN_MS = 3000,    /* time limit for opening a session */
  ROUTE_PING_MIN_MS = 250, /* shortest time limit for a ping */
  /* Initial pause between rounds of connection attempts.  A round tries each
   * node once.
   */
  ROUTE_PAUSE_MIN_MS = 10,
  ROUTE_PAUSE_MAX_MS = 1000, /* longest pause, without jitter */
  /* Pause between the first probes, without jitter. */
  ROUTE_PROBE_PAUSE_MS = 100,
  /* After this many probes, the pause between them begins to double. */
  ROUTE_PROBES_QUICK = 16,
  /* Maximum number of times that the delay before a probe is doubled.  It
   * doubles whenever a probe turns out to be unnecessary (a false alarm).
   */
  ROUTE_PROBE_BACKOFF_MAX = 2,
  /* After this time without a false alarm, the delay is reset. */
  ROUTE_BACKOFF_RESET_MS = 60000,
  /* Maximum number of times that the timeout for a session's first answer is
   * doubled.  It doubles whenever it expires.
   */
  ROUTE_ANSWER_BACKOFF_MAX = 6,
};

#define ROUTE_NEVER UINT64_MAX

struct route_config {
  uint32_t nodes;      /* 1 .. ROUTE_NODES_MAX */
  uint64_t timeout_ms; /* limit for an answer and for the NBD greeting */
  uint64_t seed;
  uint32_t first; /* the node that is asked first */
  uint32_t home;  /* the node that ROUTE_RETURN asks */
};

enum route_event_type {
  ROUTE_START,         /* the first event, or: try all nodes at once */
  ROUTE_TICK,          /* route_deadline was reached */
  ROUTE_ACCEPTED,      /* result of OPEN: the node serves this session */
  ROUTE_REFUSED,       /* result of OPEN: the node does not serve */
  ROUTE_REACHED,       /* result of PING: the node was reached */
  ROUTE_UNREACHABLE,   /* result of OPEN or PING: no answer */
  ROUTE_RETURN,        /* move the live session to "home", if that accepts */
  ROUTE_DRAIN,         /* leave the live session after its last write */
  ROUTE_LOST_EOF,      /* the connections of the live session have ended */
  ROUTE_LOST_SHUTDOWN, /* the node has ended the live session */
  ROUTE_LOST_TIMEOUT,  /* the proxy has ended the live session */
};

struct route_event {
  enum route_event_type type;
  uint64_t now_ms;  /* never decreases */
  uint64_t attempt; /* for results: the attempt that they belong to */
  /* When the oldest request in flight was sent, or ROUTE_NEVER. */
  uint64_t sent_ms;
  /* True if the node has not yet answered a request of this proxy in the live
   * session's generation.  The proxy records a generation only after such an
   * answer (last-served.h), so its handshakes still name the previous one.
   */
  bool fresh;
  /* The live session has a write that is neither answered nor refused. */
  bool writing;
  /* The clients are idle.  The link may then sleep, and a backup notices the
   * primary's death only after a probe.  So the next probe is not delayed.
   */
  bool idle;
  /* For ROUTE_ACCEPTED: the node is a primary with a backup. */
  bool has_backup;
};

enum route_ask { ROUTE_ASK_NONE, ROUTE_ASK_OPEN, ROUTE_ASK_PING };

/* What the proxy must do, in the order of the fields. */
struct route_step {
  /* Leave the live session, and ignore all that still arrives from it. */
  bool abandon;
  /* Use the session that was just accepted: send the in-flight requests again,
   * then new ones.
   */
  bool adopt;
  /* Open a session at "node", or ping it.  Ignore the results of earlier
   * attempts.
   */
  enum route_ask ask;
  uint32_t node;
  uint64_t attempt;
  bool unreachable; /* for OPEN: report that the primary cannot be reached */
  uint64_t handshake_deadline_ms; /* deadline for the node's NBD greeting */
  uint64_t result_deadline_ms;    /* deadline for the result */
};

enum route_result {
  ROUTE_UNKNOWN,
  ROUTE_WAS_REFUSED,
  ROUTE_WAS_UNREACHABLE,
  ROUTE_WAS_REACHED,
};

struct route {
  struct route_config config;
  /* A node has accepted a session, and requests are sent to it. */
  bool live;
  /* While the live session is drained: when the proxy stops waiting. */
  uint64_t drain_until_ms;
  /* The node that serves this proxy, or else the one to try first. */
  uint32_t node;
  enum route_ask ask; /* the attempt in progress */
  uint32_t ask_node;
  uint64_t ask_until_ms;
  uint64_t attempt; /* number of the newest attempt */
  /* One round of connection attempts tries each node once, in the order of the
   * array "round".
   */
  bool in_round;
  uint32_t round[ROUTE_NODES_MAX];
  uint32_t round_count;
  uint32_t round_next;
  uint32_t failed_rounds;
  uint64_t round_at_ms; /* when the next round begins */
  enum route_result last[ROUTE_NODES_MAX];
  bool fresh; /* copy of route_event.fresh */
  /* How many new sessions in a row timed out before their first answer. */
  uint32_t answer_backoff;
  /* How many times the delay before probing other nodes was doubled.  It
   * doubles when a late answer arrives after all (a false alarm).
   */
  uint32_t probe_backoff;
  uint64_t false_alarm_ms; /* time of the last false alarm */
  bool pinged; /* the node was pinged during this stall, at ping_ms */
  uint64_t ping_ms;
  uint64_t random;
};

void route_init (struct route *route, const struct route_config *config);

struct route_step route_step (struct route *route,
                              const struct route_event *event);

/* Is the live session being drained?  No request may be sent then, and
 * ROUTE_TICK is due as soon as no write is left.
 */
bool route_is_draining (const struct route *route);

/* Returns the time at which ROUTE_TICK is due, or ROUTE_NEVER if no timer is
 * needed.  SENT_MS has the same meaning as in struct route_event.
 */
uint64_t route_deadline (const struct route *route, uint64_t sent_ms);

/* Checks the invariants, and aborts if one is broken. */
void route_check (const struct route *route);

#endif /* DUET_ROUTE_H */
