/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * message.h: the messages of the protocol (README.md) as structs.  The other
 * site may send anything; base/schema.h tells what becomes of that.
 */
#ifndef DUET_DUETCTL_MIRROR_MESSAGE_H
#define DUET_DUETCTL_MIRROR_MESSAGE_H

#include "duetctl/host/nbd-reader.h"
#include "sender.h"

enum message_kind {
  DO_UNKNOWN,
  DO_SURVEY,
  DO_TIDY,
  DO_SNAPSHOT,
  DO_BEGIN,
  DO_PLAN,
  DO_READ,
  DO_END,
};

/* The first message of the source. */
struct message_hello {
  uint64_t protocol, mode;
};

/* Any message with an error is a refusal. */
struct message_error {
  const char *text; /* or NULL */
};

/* The times of the snapshots that must stay. */
struct message_keep {
  const char *id;
  struct numbers times;
};

VECTOR (message_keeps, struct message_keep);

struct message_request {
  enum message_kind kind;
  const char *id; /* of a volume */
  uint64_t offset, end;
  uint64_t time, since; /* of the new snapshot, and of the receiver's */
  bool compares;
  struct message_keeps keep;
  struct mirror_report report;
  struct sender sender;

  /* DO_END has the result of the round. */
  struct strings errors;
  uint64_t different_bytes;
  bool is_idle;    /* no volume has got a state */
  bool is_retired; /* the source must stop its timer */
  bool is_busy;    /* the other host's verify runs, or must do the rest */
  bool is_damaged; /* a state does not match its checksum */
  /* Only at the end of a return. */
  bool is_complete, is_return;
  struct pairs returned; /* by id at the mirror: the id on the pair */
};

/* The answer to DO_END, which only a return has. */
struct message_returned {
  bool is_complete;
  struct strings staying; /* the names of the volumes that stay promoted */
};

struct message_volume {
  const char *name, *group;
  const char *id;      /* "": its node does not answer */
  const char *only_on; /* the source's host, if its peer has no node of it */
  struct pairs settings;
  bool has_settings;
  bool is_written; /* the mirror has promoted it, and it has changed here */
  /* Only in a return. */
  const char *origin; /* its id on the pair */
  uint64_t changed_bytes;
};

VECTOR (message_volumes, struct message_volume);

#define message_is_stopped(volume) ((volume)->id[0] == '\0')

/* The answer to DO_SURVEY. */
struct message_survey {
  struct message_volumes volumes;
  struct sender sender;
  const char *peer;
  uint64_t time;
  struct pairs root_keys; /* see source-login.h */
};

/* The configuration of a guest.  The mirror stores it in the same format. */
struct message_guest {
  bool exists;
  uint64_t number;
  bool is_container;
  const char *text;
};

struct message_snapshot {
  uint64_t size;
  struct message_guest guest;
  const char *why_no_guest; /* or NULL */
};

struct message_taken {
  const char *id;
  struct message_snapshot snapshot;
};

/* The answer to DO_SNAPSHOT. */
VECTOR (message_snapshots, struct message_taken);

/* The answer to DO_PLAN. */
struct message_plan {
  bool compares; /* the changes since the receiver's snapshot are unknown */
  uint64_t bytes;
};

VECTOR (extents, struct extent);

/* An answer to DO_READ.  Only the last one has no ranges. */
struct message_data {
  bool has_ranges;
  struct extents ranges;
  const char *sum;           /* of the payload */
  uint64_t next, left_bytes; /* in the last one */
};

SCHEMA_DECLARE (message_hello);
SCHEMA_DECLARE (message_error);
SCHEMA_DECLARE (message_request);
SCHEMA_DECLARE (message_returned);
SCHEMA_DECLARE (message_volume);
SCHEMA_DECLARE (message_volumes);
SCHEMA_DECLARE (message_survey);
SCHEMA_DECLARE (message_guest);
SCHEMA_DECLARE (message_snapshots);
SCHEMA_DECLARE (message_plan);
SCHEMA_DECLARE (message_data);

/* Returns NULL if no volume has this ID.  "" matches nothing. */
struct message_volume *message_find_id (struct message_volumes volumes,
                                        const char *id);
/* The result borrows from TAKEN.  It is empty if TAKEN lacks the volume ID. */
struct message_snapshot message_snapshot_of (struct message_snapshots taken,
                                             const char *id);

#endif /* DUET_DUETCTL_MIRROR_MESSAGE_H */
