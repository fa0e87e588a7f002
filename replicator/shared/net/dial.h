/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * dial.h: connects to the first address of a host that answers (RFC 8305).  It
 * tries the next address after a short time, while it still waits for the
 * others.  It never blocks; the caller waits with poll.
 */
#ifndef DUET_DIAL_H
#define DUET_DIAL_H

#include <poll.h>
#include <stdint.h>

#include "lookup.h"

enum try_stage {
  TRY_WAITING,
  TRY_CONNECTING, /* connect() is in progress */
  TRY_CONNECTED,  /* connected; the caller has the socket */
  TRY_ENDED,
};

struct dial {
  struct dial_try {
    struct lookup_address address;
    enum try_stage stage;
    int fd;         /* the socket while connect() is in progress, else -1 */
    bool connected; /* connect() has succeeded at least once */
    /* Why the attempt has failed, as static text; NULL if there was no answer.
     */
    const char *why;
    int error; /* the errno behind "why", or 0 */
  } tries[LOOKUP_ADDRESSES];
  size_t count;
  int max_segment;  /* largest TCP segment, set by the caller; 0: no limit */
  uint64_t next_ms; /* when the next address is tried */
  uint64_t until_ms;
};

/* Begins to connect to COUNT addresses.  Gives up when clock_ms reaches
 * UNTIL_MS.
 */
void dial_begin (struct dial *dial, const struct lookup_address *addresses,
                 size_t count, uint64_t until_ms);

/* Advances the connection attempts.  Call this when a socket is ready, and from
 * time to time.  Returns a connected, non-blocking socket, which belongs to the
 * caller.  Returns -1 with EINPROGRESS if there is none yet, or with another
 * errno if no address or no time is left.  To reject the connection, call
 * dial_reject.  Then call dial_advance again to try the next address.
 */
int dial_advance (struct dial *dial);

/* Records that the caller has rejected the last connection.  WHY is static
 * text.
 */
void dial_reject (struct dial *dial, const char *why);

/* Fills POLLS with the sockets that the caller must wait for. */
void dial_polls (const struct dial *dial,
                 struct pollfd polls[LOOKUP_ADDRESSES]);
/* Returns the time at which the caller must call dial_advance, even if no
 * socket is ready.
 */
uint64_t dial_wake_ms (const struct dial *dial);

/* Is there another address that may still work? */
bool dial_has_more (const struct dial *dial);

/* Returns the connection attempt that got furthest, or NULL. */
const struct dial_try *dial_best (const struct dial *dial);

/* Have all addresses refused the connection? */
bool dial_is_refused (const struct dial *dial);

/* Closes all sockets that are not connected yet. */
void dial_end (struct dial *dial);

#endif /* DUET_DIAL_H */
