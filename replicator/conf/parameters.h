/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * parameters.h: the parameters of nodes and proxies, from the command line of
 * nbdkit or duetproxy.
 */
#ifndef DUET_PARAMETERS_H
#define DUET_PARAMETERS_H

#include "table.h"

/* The *_parameter functions read one parameter.  Call *_parameters_complete
 * after the last one, to set the defaults and make the checks that the option
 * table (conf/table.c) cannot express.  All return 0, or report an error and
 * return -1.  The caller zeroes OPTIONS first, and frees it with options_free.
 */
int node_parameter (struct node_options *options, const char *name,
                    const char *value);
int node_parameters_complete (struct node_options *options);

int proxy_parameter (struct proxy_options *options, const char *name,
                     const char *value);
int proxy_parameters_complete (struct proxy_options *options);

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

#endif /* DUET_PARAMETERS_H */
