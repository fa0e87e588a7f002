/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * old-defaults.h: the defaults that release 0.9 has changed.  An upgrade writes
 * the old values into VOLUME.conf, so that existing volumes work as before.
 */
#ifndef DUET_DUETCTL_OLD_DEFAULTS_H
#define DUET_DUETCTL_OLD_DEFAULTS_H

#include "conf/conf.h"

/* Does VERSION have the old defaults?  False if the text is no version. */
bool old_defaults_apply_to (const char *version);

/* Does a node of such a version have the parameter WORD, even if its command
 * line lacks that key?
 */
bool old_defaults_has_word (const char *word);

/* Does the node of CONF need insecure=yes to accept the same clients? */
bool old_defaults_opens_node (const struct volume_conf *conf);

/* Returns the lines that the file of CONF needs to keep its old behaviour, or
 * "" if it needs none.  PROXY_IS_EXPOSED: the socket unit of its proxy has a
 * TCP port that other machines can reach.  The caller frees them.
 */
char *old_defaults_lines (const struct volume_conf *conf,
                          bool proxy_is_exposed);

/* Does the text of a socket unit, or of its drop-in, have such a port? */
bool old_defaults_unit_is_exposed (const char *text);

#endif /* DUET_DUETCTL_OLD_DEFAULTS_H */
