/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * parameters.h: the parameters of nodes and proxies, from the command line of
 * nbdkit or duetproxy.
 */
#ifndef DUET_PARAMETERS_H
#define DUET_PARAMETERS_H

#include "conf/table.h"

/* *_parameter reads one parameter.  *_parameters_complete is called after the
 * last parameter.  It sets the defaults and checks what the table of options
 * (conf/table.c) cannot express.  They return 0, or -1 after an error was
 * reported.  OPTIONS is zero at first; its owner calls options_free.
 */
int node_parameter (struct node_options *options, const char *name,
                    const char *value);
int node_parameters_complete (struct node_options *options);

int proxy_parameter (struct proxy_options *options, const char *name,
                     const char *value);
int proxy_parameters_complete (struct proxy_options *options);

/* Reports ERROR, which a restart cannot fix: the value of the parameter NAME is
 * wrong, or, if NAME is NULL, the parameters do not go together.  If the
 * parameters come from VOLUME.conf, reports the line, and ends the process.
 * Otherwise returns -1.
 */
int parameters_refuse (const struct option_table *table, const char *name,
                       const char *error);

/* Sets the names of the volume and the nodes from VOLUME.conf.  They are valid
 * as long as the process runs.  Without this file, only the name of this
 * machine is known.
 */
void parameters_names (const char **volume, const char **node,
                       const char **peer);

#endif /* DUET_PARAMETERS_H */
