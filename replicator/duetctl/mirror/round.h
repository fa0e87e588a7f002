/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * round.h: a round gives each group of volumes a new state at the mirror.
 */
#ifndef DUET_DUETCTL_ROUND_H
#define DUET_DUETCTL_ROUND_H

#include "line.h"

enum { ROUND_PROTOCOL = 1 };

enum round_mode {
  ROUND_SURVEY,    /* only list the volumes */
  ROUND_SCHEDULED, /* the groups that are due */
  ROUND_NOW,       /* all groups */
  ROUND_VERIFY,    /* all groups, followed by a comparison of all data */
  ROUND_MODES
};

/* A round can use both hosts of the pair, one after the other. */
struct round {
  struct mirror *mirror; /* the caller holds its lock */
  enum round_mode mode;
  json_t *done;             /* an array with the groups that have got a state */
  uint64_t different_bytes; /* found and repaired by ROUND_VERIFY */
  /* If the mirror connects, the other hosts get reports during a transfer. */
  void (*report_to_others) (struct round *round, size_t end);
  size_t host;        /* the one that runs the round */
  uint64_t report_ms; /* when the next report is due */
};

/* Reads the first message.  Returns ROUND_MODES after printing an error. */
enum round_mode round_receive_hello (struct line *line);

/* Is a volume due whose newest state has this time? */
bool round_is_due (const struct mirror *mirror, uint64_t newest);
/* Does what the host at LINE can do.  The catalog records all errors.  If
 * IS_NEW is true, the handshake comes first.
 */
void round_run (struct round *round, struct line *line, bool is_new);
/* Returns the request "end", which has the result of the round. */
json_t *round_result (const struct round *round);

/* In sync.c: connects, and runs a round.  Returns the exit status. */
int sync_mirror (struct mirror *mirror, enum round_mode mode);

#endif /* DUET_DUETCTL_ROUND_H */
