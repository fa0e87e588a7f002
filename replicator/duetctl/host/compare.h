/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * compare.h: lets the nodes read both copies, before one of them is given up.
 * Each node then repairs its bad sectors from the other one.
 */
#ifndef DUET_DUETCTL_COMPARE_H
#define DUET_DUETCTL_COMPARE_H

#include "host.h"

struct comparison {
  bool is_complete; /* all data was read, and the copies are still in sync */
  uint64_t different_blocks;
  uint64_t lost_bytes; /* that neither copy has */
};

/* OWN and KEEPER are the control sockets of the nodes of the volume NAME.  The
 * copy of KEEPER is the one that stays.  Prints the ranges that neither copy
 * has.  If a comparison runs already, waits for that one.
 */
struct comparison compare_copies (const char *name, const char *own,
                                  const char *keeper);

#endif /* DUET_DUETCTL_COMPARE_H */
