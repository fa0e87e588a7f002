/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * reported.h: what a host of a cluster tells the others.  Hosts of release 0.8
 * read the same reports.  A missing text is "", unless a comment allows NULL.
 */
#ifndef DUET_DUETCTL_REPORTED_H
#define DUET_DUETCTL_REPORTED_H

#include "duetctl/host/flags.h"
#include "health/items.h"

/* What a current copy has, for the hosts of spares. */
struct reported_answer {
  bool exists;
  uint64_t node, counter; /* see struct spare_keeper */
  bool is_unconfirmed;
  struct strings history; /* the ids of its generations */
  uint64_t forced;        /* the id of the newest forced one; 0: none */
  /* By the id of each snapshot of the spares: "kept", "ended" or "missing". */
  struct pairs fates;
  struct byte_ranges unreadable;
  /* On the primary: "none", "running", "equal" or "different". */
  const char *comparison;
};

/* The times are by the clock of the reporting host. */
struct reported_copy {
  bool exists;
  const char *key;
  struct copy_facts facts;
  uint64_t serial;
  uint64_t bytes;  /* with its snapshots */
  bool is_in_sync; /* and each snapshot has two copies */
  bool is_in_use, is_paused, has_direct;
  uint64_t direct_connections, reported_s;
  struct node_resync resync;
  bool is_alone; /* its node has no usable peer */
  uint64_t alone_since_ms, alone_ms;
  struct reported_answer answer;
};

VECTOR (reported_copies, struct reported_copy);

/* A copy that the record does not name; see spares.h. */
struct reported_spare {
  const char *key, *name;         /* of its volume; either one may be unknown */
  const char *host;               /* only in the lists of several hosts */
  const char *file;               /* with its data */
  uint64_t bytes;                 /* the room that all its files take */
  uint64_t size_bytes, written_s; /* of the data */
  const char *reason;             /* why it stays */
  const char *advice;             /* if this is a problem: what to do */
  bool is_judged;                 /* it has a key, and the following fields */
  bool is_whole;                  /* a resync has not left it incomplete */
  bool waits;                     /* it will be deleted without a command */
  bool is_redundant; /* and it may give its room to the volume's next copy */
  struct strings snapshots; /* the ids of those that have content */
};

VECTOR (reported_spares, struct reported_spare);

/* A volume that has a client on the reporting host. */
struct reported_guest {
  const char *key;
  bool is_remote;      /* the host has no copy; else the following are 0 */
  uint64_t clock_ms;   /* of that host, at the report */
  uint64_t remote_ms;  /* how long the host has had this client, and no copy */
  uint64_t read_bytes; /* in that time */
};

VECTOR (reported_guests, struct reported_guest);

struct reported_shutdown {
  bool exists, has_stopped_guests;
};

struct report {
  bool exists;
  const char *host;
  const char *version;
  bool has_version;  /* else the nodes of other hosts refuse its release */
  uint64_t time_s;   /* by the clock of that host; 0: unknown */
  uint64_t revision; /* of the record that it has followed */
  uint64_t checked;  /* the revision before its timer found the "findings" */
  bool has_checked;
  struct pool_map pools;
  struct reported_copies copies;
  struct reported_spares spares;
  struct reported_guests guests;
  struct counts arrived;   /* the bytes of each incoming file, by its name */
  struct flags other_data; /* POOL/NAME of the files that no volume uses */
  struct guest_load load;
  struct findings findings, monitor;
  bool has_findings, has_monitor, sends_no_mails;
  bool has_full_system_disk;
  struct reported_shutdown shutdown;
  bool knows_maintenance; /* without it, 0.8 warns that the host ignores one */
  bool knows_jobs;        /* release 0.8 does not */
  bool unpacks;           /* the host can read compressed reports */
  /* These two are not sent. */
  bool was_packed;
  uint64_t stamp; /* the revision of etcd that has stored it; 0: unknown */
};

VECTOR (reports, struct report);

SCHEMA_DECLARE (reported_answer);
SCHEMA_DECLARE (reported_copy);
SCHEMA_DECLARE (reported_spare);
SCHEMA_DECLARE (reported_spares);
SCHEMA_DECLARE (reported_shutdown);
SCHEMA_DECLARE (report);
SCHEMA_DECLARE (reports);

/* These two never return NULL, but the result may not exist. */
const struct report *reported_by (struct reports reports, const char *host);
const struct reported_copy *reported_copy (const struct report *report,
                                           const char *key);
/* Has only the facts about the node's own role, its pause and its clients. */
struct node_state reported_state (const struct reported_copy *copy);
/* Returns how much of the copy KEY-SERIAL has arrived at the host of REPORT. */
uint64_t reported_arrival (const struct report *report, const char *key,
                           uint64_t serial);
/* Appends a copy of each of MORE to SPARES, as those of the host NAME. */
void reported_add_spares (struct reported_spares *spares,
                          struct reported_spares more, const char *name);

#endif /* DUET_DUETCTL_REPORTED_H */
