/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * old-defaults.h: the defaults that release 0.9 has changed.  An upgrade writes
 * the old values into VOLUME.conf, so that existing volumes work as before.
 */
#ifndef DUET_OLD_DEFAULTS_H
#define DUET_OLD_DEFAULTS_H

#include <stdbool.h>

#include "conf.h"

/* Does VERSION have the old defaults?  False if the text is no version. */
bool old_defaults_apply_to (const char *version);

/* Returns the lines that the file of CONF needs to keep its old behaviour, or
 * "" if it needs none.  The caller frees them.
 */
char *old_defaults_lines (const struct volume_conf *conf);

#endif /* DUET_OLD_DEFAULTS_H */
