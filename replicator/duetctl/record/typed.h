/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * typed.h: the parts of the record and of the reports, as structs.  So the
 * compiler finds a wrong key.  docs/disk-format.md describes the fields.
 *
 * Each argument may be NULL.  A missing text is "".  The texts are valid until
 * the JSON value is changed.
 */
#ifndef DUET_DUETCTL_TYPED_H
#define DUET_DUETCTL_TYPED_H

#include <jansson.h>
#include <stdint.h>

struct typed_record {
  uint64_t format, revision, next_number;
  bool is_frozen;
  json_t *hosts, *volumes; /* objects, for typed_host and typed_entry */
  json_t *changes, *erased;
};

struct typed_host {
  const char *name;
  uint64_t returned; /* the revision that has ended its last maintenance */
  bool is_leaving;
};

struct typed_entry {
  const char *name, *pool, *id;
  const char *text; /* of VOLUME.conf; may be NULL */
  uint64_t serial, evicts;
  uint64_t filled; /* the revision at which its newest copy was complete */
  const char *moved_from; /* NULL unless a move has made the newest copy */
  uint64_t number;        /* of its ports, if it has one */
  uint64_t first_size, filling_bytes;
  bool has_number;
  bool is_filling;
  bool has_id;      /* a new volume gets it when its copies are in sync */
  json_t *replaced; /* by host, for typed_answer */
};

/* The change of a volume's hosts that has begun.  Each host is an id. */
struct typed_next {
  const char *owner, *from, *to;
  uint64_t serial; /* 0: there is none */
};

/* What a host tells the others. */
struct typed_report {
  const char *host;
  const char *version; /* "": unknown */
  uint64_t stamp;      /* the revision of etcd that has stored it; 0: unknown */
  uint64_t time_s;     /* by the clock of that host; 0: unknown */
  uint64_t revision;   /* of the record that it has followed */
  uint64_t checked;    /* the revision before its timer found the "problems" */
  json_t *guests;      /* by volume; NULL: its release has no queue of moves */
  json_t *pools;       /* by name, for listed_pool */
  json_t *copies;      /* by volume, for typed_copy */
  json_t *volumes;     /* in a pair instead: for listed_volume */
  json_t *spares, *arrived, *other_data, *problems, *monitor;
  bool sends_mails;
  bool has_full_system_disk;
  bool is_too_old; /* the nodes of other hosts refuse its release */
  bool is_shutting_down, has_stopped_guests;
};

/* What a host reports about its copy, beyond node_state_of. */
struct typed_copy {
  uint64_t serial, bytes, size_bytes;
  uint64_t alone_ms;   /* how long its node has had no usable peer */
  uint64_t reported_s; /* by the clock of that host */
  bool is_in_sync;     /* and each snapshot has two copies */
  bool is_in_use;
  uint64_t alone_since_ms; /* by the clock of that host */
  json_t *answer;          /* NULL, or for typed_answer */
};

struct typed_resync {
  uint64_t done_bytes, total_bytes, bytes_per_second;
  bool waits;
};

/* What a current copy has, for the hosts of spares; see spare-answers.c. */
struct typed_answer {
  uint64_t node;
  uint64_t forced; /* the id of a generation; 0: none */
  uint32_t counter;
  bool is_unconfirmed;
  const char *comparison;
  json_t *history, *unreadable;
};

/* What that answer says about a snapshot. */
enum typed_fate {
  FATE_UNKNOWN,
  FATE_MISSING, /* the current copy has never had it */
  FATE_KNOWN,   /* it has the snapshot, or has deleted it */
};

/* A superseded or unused copy; see spares.h. */
struct typed_spare {
  const char *key, *name, *host, *file, *reason, *advice;
  uint64_t bytes, size_bytes, written_s;
  json_t *snapshots;
  bool waits, is_whole, is_redundant;
};

struct typed_record typed_record (const json_t *record);
struct typed_host typed_host (const json_t *host);
struct typed_entry typed_entry (const json_t *entry);
struct typed_next typed_next (const json_t *entry);
struct typed_report typed_report (const json_t *report);
struct typed_copy typed_copy (const json_t *copy);
struct typed_resync typed_resync (const json_t *resync);
struct typed_answer typed_answer (const json_t *answer);
enum typed_fate typed_fate (const json_t *answer, const char *snapshot_id);
struct typed_spare typed_spare (const json_t *spare);

#endif /* DUET_DUETCTL_TYPED_H */
