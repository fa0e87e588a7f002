/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * table.h: all options that users can set, and the structs that they fill.
 */
#ifndef DUET_TABLE_H
#define DUET_TABLE_H

#include "engine.h"
#include "options.h"
#include "proxy-config.h"

struct http_options {
  const char *address; /* NULL: no HTTP server */
  bool expose;
};

struct node_options {
  struct engine_config config;
  struct http_options http;
  const char *nbd_listen;   /* NULL: nbdkit opens its own sockets */
  const char *control;      /* path of the socket; NULL: none */
  const char *local_socket; /* NULL: none */
  uint64_t given;           /* for parameters_note_given */
};

struct proxy_options {
  struct proxy_config config;
  struct http_options http;
  bool insecure;
  bool snapshots_only;
  uint64_t given; /* for parameters_note_given */
};

/* The parameters of a node (nbdkit-duet-plugin) and of the proxy (both the
 * plugin and the standalone program).
 */
extern const struct option_table node_table, proxy_table;
/* Options that only VOLUME.conf has.  Their values stay in struct volume_conf.
 */
extern const struct option_table file_table;

#endif /* DUET_TABLE_H */
