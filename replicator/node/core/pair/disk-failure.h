/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * disk-failure.h: a disk that has failed, hangs or is full.
 */
#ifndef DUET_CORE_DISK_FAILURE_H
#define DUET_CORE_DISK_FAILURE_H

#include "core.h"

void disk_failure_begin (struct core *core, int error, enum reason reason);
void disk_failure_truncated (struct core *core);
void disk_failure_missing (struct core *core, uint64_t missing_ms);
void disk_failure_recover (struct core *core, bool chosen);
void disk_failure_end (struct core *core);
void disk_failure_advance_full (struct core *core);
void disk_failure_advance_hung (struct core *core);

#endif /* DUET_CORE_DISK_FAILURE_H */
