/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * link-pause.h: a link that the operator has paused.
 */
#ifndef DUET_CORE_LINK_PAUSE_H
#define DUET_CORE_LINK_PAUSE_H

#include "core.h"

/* The steps in which a backup gives up its right to take over. */
enum resign_phase {
  RESIGN_NONE,
  RESIGN_WANTED,   /* waiting for other changes to finish */
  RESIGN_SAVING,   /* the "outdated" flag is being made durable */
  RESIGN_REPORTED, /* the peer will drop the link */
};

struct pause {
  /* Which operator has paused the link. */
  bool here;
  bool there; /* the peer's operator, as far as known */
  /* On the present link: */
  enum resign_phase resigning; /* the progress of this backup */
  bool resign_asked;           /* this primary wants the backup to resign */
  bool checks_disk;            /* but first waits for an fdatasync, */
  uint64_t check_end_ms;       /* at most until this time */
};

void link_pause_ask (struct core *core);
enum reason link_pause_timeout_reason (const struct core *core);
void link_pause_on_resign (struct core *core);
void link_pause_advance (struct core *core, bool pauses);
bool link_pause_on_resigned (struct core *core, uint64_t paused);
void link_pause_link_lost (struct core *core);

bool link_pause_is_safe (const struct core *core);
void link_pause_begin (struct core *core);
void link_pause_end (struct core *core);
void link_pause_set_peer (struct core *core, bool there);
bool link_pause_handshake (struct core *core, enum gen_verdict verdict);
enum reason link_pause_reason (const struct core *core);

#endif /* DUET_CORE_LINK_PAUSE_H */
