/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-parameters.h: the parameters of a node, from nbdkit's command line.
 */
#ifndef DUET_NODE_PARAMETERS_H
#define DUET_NODE_PARAMETERS_H

#include "conf/table.h"

/* Like parameters_set_proxy and parameters_complete_proxy, for a node. */
int node_parameters_set (struct node_options *options, const char *name,
                         const char *value);
int node_parameters_complete (struct node_options *options);

#endif /* DUET_NODE_PARAMETERS_H */
