/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * queue-record.h: the queue of moves in the record, and the parts of a report
 * that belong to it, as structs.  The rules of typed.h apply.
 */
#ifndef DUET_DUETCTL_QUEUE_RECORD_H
#define DUET_DUETCTL_QUEUE_RECORD_H

#include <jansson.h>

#include <stdint.h>

/* A volume that has a client on the reporting host. */
struct typed_guest {
  uint64_t clock_ms;   /* of that host, at the report */
  uint64_t remote_ms;  /* how long the host has had this client, and no copy */
  uint64_t read_bytes; /* in that time */
};

struct typed_guest queue_record_guest_of (const json_t *guest);
/* Returns how much of the copy KEY-SERIAL has arrived at the host of REPORT. */
uint64_t queue_record_arrived_bytes (const json_t *report, const char *key,
                                     uint64_t serial);
/* Returns the bytes per second that guests there read from the volume NAME. */
uint64_t queue_record_read_rate (const json_t *report, const char *name);

json_t *queue_record_guest (const struct typed_guest *guest);

#endif /* DUET_DUETCTL_QUEUE_RECORD_H */
