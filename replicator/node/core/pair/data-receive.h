/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * data-receive.h: handles the data frames that a backup or the target of a
 * resync receives from its peer.
 */
#ifndef DUET_CORE_DATA_RECEIVE_H
#define DUET_CORE_DATA_RECEIVE_H

#include "core.h"

/* Tracks the data frames received from the peer, by their sequence numbers on
 * the current link.
 */
struct target {
  struct gen_id gen;   /* generation that the frames must have */
  uint64_t rx_seq;     /* newest frame accepted */
  uint64_t issued_seq; /* newest frame issued with ACT_APPLY */
  uint64_t since_ms;   /* when work on the oldest unfinished frame began */
  /* The newest frame that is written, and the newest reported as written. */
  uint64_t applied_seq, reply_seq;
  /* The newest frame that is durable, and the newest reported as durable. */
  uint64_t durable_seq, ack_seq;
  bool map_sent; /* the region map was sent to the source */
  bool map_due;  /* backup: send the region map after the fdatasync */
  struct {
    uint64_t offset, length; /* the part that can change the content */
    bool durable;            /* that part needs an fdatasync */
  } frames[CORE_SENT_MAX];
};

void data_receive_link_up (struct core *core);
void data_receive_link_lost (struct core *core);
void data_receive_follow (struct core *core, struct gen_id gen);
void data_receive_send_map (struct core *core);
void data_receive_defer_map (struct core *core);
void data_receive_ended (struct core *core);
void data_receive_demote (struct core *core);
void data_receive_on_frame (struct core *core, const struct wire_frame *frame);
void data_receive_on_applied (struct core *core,
                              const struct core_event *event);
void data_receive_advance (struct core *core);

#endif /* DUET_CORE_DATA_RECEIVE_H */
