/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * unit-log.h: finds out why a unit has not started.
 */
#ifndef DUET_DUETCTL_UNIT_LOG_H
#define DUET_DUETCTL_UNIT_LOG_H

#include <stdint.h>

/* Returns the first error of nbdkit, or else the last line, that UNIT has
 * printed since SINCE_US (CLOCK_REALTIME).  Without any, the text says where to
 * look.  The caller frees it.
 */
char *unit_log_reason (const char *unit, uint64_t since_us);

#endif /* DUET_DUETCTL_UNIT_LOG_H */
