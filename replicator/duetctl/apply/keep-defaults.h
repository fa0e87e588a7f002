/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * keep-defaults.h: after an upgrade, keeps the behaviour of existing volumes.
 */
#ifndef DUET_DUETCTL_KEEP_DEFAULTS_H
#define DUET_DUETCTL_KEEP_DEFAULTS_H

#include <stdbool.h>

/* Adds the defaults of OLD_VERSION that have changed to each VOLUME.conf that
 * relies on them, and prints the new lines.  A second call changes nothing.
 * Returns false after printing an error.
 */
bool keep_defaults (const char *old_version);

#endif /* DUET_DUETCTL_KEEP_DEFAULTS_H */
