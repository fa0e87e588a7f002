/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * message.h: the messages of the protocol (README.md) as structs.  A struct
 * borrows its pointers from the message, and a new message adds references.
 *
 * The other site may send anything.  If a message is NULL, or if a key is
 * missing, a field is 0, false or NULL.  A text is "", unless it says NULL.
 */
#ifndef DUET_DUETCTL_MIRROR_MESSAGE_H
#define DUET_DUETCTL_MIRROR_MESSAGE_H

#include "base/json-lists.h"

enum message_kind {
  DO_UNKNOWN,
  DO_SURVEY,
  DO_TIDY,
  DO_SNAPSHOT,
  DO_BEGIN,
  DO_PLAN,
  DO_READ,
  DO_END, /* see struct message_end */
  DO_KINDS
};

struct message_request {
  enum message_kind kind;
  const char *id; /* of a volume */
  uint64_t offset, end;
  uint64_t time, since; /* of the new snapshot, and of the receiver's */
  bool compares;
  json_t *keep; /* by id: the times of the snapshots that must stay */
  json_t *report, *sender;
};

/* The answer to DO_SURVEY. */
struct message_survey {
  json_t *volumes; /* for message_volume_of */
  json_t *sender;  /* see sender.h */
  const char *peer;
  uint64_t time;
  json_t *root_keys; /* see source-login.h */
};

struct message_volume {
  const char *name, *id, *group;
  const char *only_on; /* the source's host, if its peer has no node of it */
  json_t *settings;
  bool is_stopped; /* its node does not answer, so the id is unknown */
  bool is_written; /* the mirror has promoted it, and it has changed here */
  /* Only in a return. */
  const char *origin; /* its id on the pair */
  uint64_t changed_bytes;
};

/* The answer to DO_SNAPSHOT has one of these for each id. */
struct message_snapshot {
  uint64_t size;
  json_t *guest; /* for message_guest_of, or a text that says why not */
};

/* The configuration of a guest.  The mirror stores it as it has arrived. */
struct message_guest {
  uint64_t number;
  bool is_container;
  const char *text;
};

/* The answer to DO_PLAN. */
struct message_plan {
  bool compares; /* the changes since the receiver's snapshot are unknown */
  uint64_t bytes;
};

/* An answer to DO_READ.  Only the last one has no ranges. */
struct message_data {
  json_t *ranges;
  const char *sum;           /* of the payload */
  uint64_t next, left_bytes; /* in the last one */
};

/* The result of a round.  In a return, the mirror answers with its own. */
struct message_end {
  json_t *report, *errors;
  uint64_t different_bytes;
  bool is_idle;    /* no volume has got a state */
  bool is_retired; /* the source must stop its timer */
  bool is_busy;    /* the other host's verify runs, or must do the rest */
  bool is_damaged; /* a state does not match its checksum */
  /* Only in a return. */
  bool is_complete;
  json_t *returned; /* by id at the mirror: the id on the pair */
  json_t *staying;  /* the names of the volumes that stay promoted */
};

struct message_request message_request_of (const json_t *message);
struct message_survey message_survey_of (const json_t *message);
struct message_volume message_volume_of (const json_t *volume);
struct message_snapshot message_snapshot_of (const json_t *answer,
                                             const char *id);
struct message_guest message_guest_of (const json_t *guest);
struct message_plan message_plan_of (const json_t *message);
struct message_data message_data_of (const json_t *message);
struct message_end message_end_of (const json_t *message);
/* Return one of the VOLUMES of a survey, or NULL.  "" matches nothing. */
json_t *message_find_id (const json_t *volumes, const char *id);
json_t *message_find_name (const json_t *volumes, const char *name);

/* The reverse.  A text may be NULL. */
json_t *message_request (struct message_request request);
json_t *message_survey (struct message_survey survey);
json_t *message_volume (struct message_volume volume);
json_t *message_snapshot (struct message_snapshot snapshot);
json_t *message_guest (struct message_guest guest);
json_t *message_plan (struct message_plan plan);
json_t *message_data (struct message_data data);
json_t *message_end (struct message_end end);

#endif /* DUET_DUETCTL_MIRROR_MESSAGE_H */
