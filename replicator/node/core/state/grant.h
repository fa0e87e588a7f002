/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * grant.h: with write-back=yes, lets the holder's proxy answer writes early.
 */
#ifndef DUET_CORE_GRANT_H
#define DUET_CORE_GRANT_H

#include "core.h"

struct conn;

/* What this primary knows of the backlog of a client. */
struct grant {
  uint64_t client;  /* 0: no holder has reported to this primary */
  uint64_t session; /* its newest session that may have a backlog; 0: none */
};

bool grant_on_accept (struct core *core, const struct core_open *open);
void grant_on_holder (struct core *core, const struct core_open *open);
void grant_advance (struct core *core);
uint64_t grant_deadline (const struct core *core);

bool grant_is_pending (const struct core *core);
bool grant_delays (const struct core *core, const struct core_open *open);

#endif /* DUET_CORE_GRANT_H */
