/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-record.h: the queue of moves in the record, and the parts of a report
 * that belong to it, as structs.  The rules of typed.h apply.
 */
#ifndef DUET_DUETCTL_QUEUE_RECORD_H
#define DUET_DUETCTL_QUEUE_RECORD_H

#include <jansson.h>

#include "duetctl/decide/rebalance.h"

struct typed_queue {
  uint64_t id;   /* the revision that has stored the plan; 0: no queue */
  json_t *moves; /* that have not ended, for queue_record_move_of */
  json_t *failed;
  uint64_t done, skipped; /* numbers of moves */
  uint64_t done_bytes;
  uint64_t timed_bytes, timed_ms; /* of the moves whose duration is known */
  bool is_paused, is_cancelled;
};

/* Each host is an id. */
struct typed_move {
  uint64_t number; /* in its plan */
  const char *key, *from, *to;
  uint64_t bytes;
  enum rebalance_reason reason;
  unsigned attempts;
  const char *error; /* of the last attempt */
  uint64_t began_s;  /* by the clock of "from"; 0: that host has no claim */
};

/* A volume that has a client on the reporting host. */
struct typed_guest {
  uint64_t clock_ms;   /* of that host, at the report */
  uint64_t remote_ms;  /* how long the host has had this client, and no copy */
  uint64_t read_bytes; /* in that time */
};

struct typed_queue queue_record_of (const json_t *record);
struct typed_move queue_record_move_of (const json_t *move);
struct typed_guest queue_record_guest_of (const json_t *guest);
/* Returns how much of the copy KEY-SERIAL has arrived at the host of REPORT. */
uint64_t queue_record_arrived_bytes (const json_t *report, const char *key,
                                     uint64_t serial);
/* Returns the bytes per second that guests there read from the volume NAME. */
uint64_t queue_record_read_rate (const json_t *report, const char *name);

/* The reverse.  Stores the numbers and flags of QUEUE, and its lists. */
void queue_record_store (json_t *record, const struct typed_queue *queue);
json_t *queue_record_move (const struct typed_move *move);
json_t *queue_record_guest (const struct typed_guest *guest);
/* Returns the word for REASON in the record, and in the output of --json. */
const char *queue_record_reason (enum rebalance_reason reason);

#endif /* DUET_DUETCTL_QUEUE_RECORD_H */
