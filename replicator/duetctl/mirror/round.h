/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * round.h: a round fetches the volumes of a catalog, with one job for each
 * group.  The receiver is the mirror or, in a return, the pair.
 */
#ifndef DUET_DUETCTL_ROUND_H
#define DUET_DUETCTL_ROUND_H

#include "catalog.h"
#include "transfer.h"

struct job {
  struct job *next;
  char group[ENTRY_TEXT];
  struct entry_list entries;      /* its volumes in the catalog */
  struct message_snapshots taken; /* the answer to "snapshot" */
  uint64_t time, made, began_ms;  /* "made" is what the clock showed */
  bool is_first; /* the first job of this group on this connection */
  size_t index;  /* of the volume that is being transferred */
  bool has_snapshots, verifies;
  struct transfer transfer;
};

/* The size of the snapshot of ENTRY, as the source has answered it. */
#define job_size(job, entry) \
  message_snapshot_of ((job)->taken, (entry)->id).size

/* A round of the mirror can use both hosts of the pair in turn. */
struct round {
  struct mirror *mirror;
  enum round_mode mode;
  const struct receiver *receiver;
  bool connects; /* the mirror opens the connections */
  /* The complete volumes.  The mirror names their copies.  In a return, the
   * pair maps their ids at the mirror to its own.
   */
  struct pairs done;
  struct pairs listed;      /* the ids of the pair's volumes, by name */
  uint64_t different_bytes; /* found and repaired by ROUND_VERIFY */
  uint64_t report_ms;       /* when the other hosts get the next report */
  /* The current connection. */
  size_t host;
  struct line *line;
  struct job *jobs;
  struct counts tried;  /* for each group, the time of its last job */
  uint64_t pair_time;   /* from the last survey */
  char peer[CONF_HOST]; /* the same: the pair's other host, or empty */
  bool is_retired;      /* the host has no right to speak for the pair */
  bool has_id;          /* the host has sent its id */
  bool has_failed;      /* the catalog cannot be saved */
};

/* What differs between the mirror and the pair. */
struct receiver {
  /* Prepares the copy of ENTRY, which is the next one of JOB. */
  bool (*begin) (struct round *round, struct job *job, struct entry *entry);
  /* If IS_COMPLETE is true, all copies of JOB equal their snapshots. */
  void (*end) (struct round *round, struct job *job, bool is_complete);
  bool (*checkpoint) (struct round *round); /* may be NULL */
};

/* Adds a job for each group that is due. */
void round_add_jobs (struct round *round);
/* Lets the source create the snapshots of JOB, named by job->time. */
bool round_take_snapshots (struct round *round, struct job *job);
/* Lets the jobs take turns.  Returns false if a checkpoint has failed. */
bool round_run_jobs (struct round *round);
/* Ends the jobs that are left, as failed. */
void round_end_jobs (struct round *round);

/* Frees what ROUND owns. */
void round_clear (struct round *round);
#define round_auto_t struct round __attribute__ ((cleanup (round_clear)))

/* Is a volume due whose newest state has this time? */
bool round_is_due (const struct mirror *mirror, uint64_t newest);
/* Runs a round at the mirror, and returns the request "end" with its result.
 * LINE is that of a host that has connected.  If it is NULL, the mirror
 * connects to the hosts.  The caller holds the lock.
 */
struct message_request round_run (struct mirror *mirror, enum round_mode mode,
                                  struct line *line);

#endif /* DUET_DUETCTL_ROUND_H */
