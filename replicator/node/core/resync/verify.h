/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verify.h: online check and comparison of the copies (duetctl verify).
 */
#ifndef DUET_CORE_VERIFY_H
#define DUET_CORE_VERIFY_H

#include "core.h"

/* The comparison in progress, or the last one. */
struct verify {
  struct core_verify view;
  bool stop;
  bool has_searched; /* for holes */
  uint32_t slot;     /* chunk in progress; NO_SLOT: none */
  uint64_t next;     /* number of the next chunk */
  uint64_t rate;     /* bytes per second */
  uint64_t wait_ms;  /* earliest start of the next chunk */
};

void verify_forget (struct core *core);
enum reason verify_begin (struct core *core,
                          const struct core_command *command);
enum reason verify_stop (struct core *core);
bool verify_runs (const struct core *core);
void verify_advance (struct core *core);
void verify_on_chunk (struct core *core, const struct core_event *event);
void verify_mark_accepted (struct core *core, const struct core_event *event);
void verify_on_read_error (struct core *core, uint32_t slot);
uint64_t verify_deadline (const struct core *core);

#endif /* DUET_CORE_VERIFY_H */
