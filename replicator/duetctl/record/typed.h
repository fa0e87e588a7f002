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

struct typed_report typed_report (const json_t *report);
struct typed_copy typed_copy (const json_t *copy);
struct typed_resync typed_resync (const json_t *resync);
struct typed_answer typed_answer (const json_t *answer);
enum typed_fate typed_fate (const json_t *answer, const char *snapshot_id);
struct typed_spare typed_spare (const json_t *spare);

#endif /* DUET_DUETCTL_TYPED_H */
