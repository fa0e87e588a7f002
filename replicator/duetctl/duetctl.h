/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * duetctl.h: the lower layers (README.md), and the operations that commands of
 * several folders use.
 */
#ifndef DUET_DUETCTL_H
#define DUET_DUETCTL_H

#include "host/host.h"
#include "pair/pair.h"
#include "status/status.h"

/* The program duet-start, which has its own arguments.  Returns an exit status
 * of sysexits.h.
 */
int start_main (int count, char **words);

#endif /* DUET_DUETCTL_H */
