/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * parameters.h: the parameters of a proxy, from the command line of nbdkit or
 * duetproxy, and the errors in the parameters of proxies and nodes.
 */
#ifndef DUET_PARAMETERS_H
#define DUET_PARAMETERS_H

#include "table.h"

/* Reads one parameter.  Returns 0, or reports an error and returns -1.  The
 * caller zeroes OPTIONS first, and frees it with options_free.
 */
int parameters_set_proxy (struct proxy_options *options, const char *name,
                          const char *value);

/* Call this after the last parameter.  Sets the defaults, and makes the checks
 * that the option table (table.c) cannot express.  Returns 0, or reports an
 * error and returns -1.
 */
int parameters_complete_proxy (struct proxy_options *options);

/* Reports ERROR, a configuration error that a restart cannot fix.  NAME is the
 * parameter whose value is wrong.  Pass NULL if the combination of parameters
 * is wrong.  If the parameters come from VOLUME.conf, reports the line, and
 * ends the process.  Otherwise returns -1.
 */
int parameters_refuse (const struct option_table *table, const char *name,
                       const char *error);

/* Looks up the names of the volume, this node and its peer in VOLUME.conf.  The
 * strings are never freed.  If there is no such file, only *NODE is set, to the
 * host name.
 */
void parameters_names (const char **volume, const char **node,
                       const char **peer);

/* Adds the valid parameter NAME to the set GIVEN.  Warns if its value has
 * replaced an earlier one.
 */
void parameters_note_given (const struct option_table *table, uint64_t *given,
                            const char *name);

/* Returns the file with the password for HTTP.  Returns NULL if duet-start has
 * not started this server, whose user then may be unable to read it.
 */
const char *parameters_password_file (void);

#endif /* DUET_PARAMETERS_H */
