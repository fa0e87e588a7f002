/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sync.h: starts a round, on the side that connects.
 */
#ifndef DUET_DUETCTL_SYNC_H
#define DUET_DUETCTL_SYNC_H

#include "round.h"

/* Returns the exit status. */
int sync_mirror (struct mirror *mirror, enum round_mode mode);

/* The source sends the first message, with the version of the protocol. */
bool sync_send_hello (struct line *line, enum round_mode mode);
/* Returns ROUND_MODES after printing an error. */
enum round_mode sync_receive_hello (struct line *line);

#endif /* DUET_DUETCTL_SYNC_H */
