/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * time-limits.h: the keepalives and time limits with which a wait for another
 * machine ends.
 *
 * A machine is "dead" if its kernel sends nothing.  A program is "silent" if
 * its machine runs, but the program does not answer.  A slow disk can be the
 * cause, so that limit is much longer.
 *
 * The limits of the link and of a proxy's sessions are options: dead= and
 * timeout= in conf/table.c.  The programs in proxmox/ cannot include this file,
 * so test-time-limits compares their values with it.
 */
#ifndef DUET_TIME_LIMITS_H
#define DUET_TIME_LIMITS_H

enum {
  /* A node on its NBD port or control socket, or qemu-img. */
  LIMIT_SILENT_MS = 300000,
  /* A node answers a query on its control socket without its disk. */
  LIMIT_QUERY_S = 10,

  /* duetctl as an NBD client. */
  LIMIT_NBD_CONNECT_MS = 5000,
  LIMIT_NBD_PATH_MS = 1500, /* for each of several paths to a node */
  LIMIT_NBD_DEAD_S = 10,

  /* The NBD servers, for the machines of their clients. */
  LIMIT_CLIENT_IDLE_S = 30,
  LIMIT_CLIENT_INTERVAL_S = 10,
  LIMIT_CLIENT_PROBES = 4,
  LIMIT_CLIENT_DEAD_MS = 60000,

  /* Tests whether a port is open.  Linux repeats a lost SYN after a second. */
  LIMIT_PROBE_SSH_MS = 2000,
  LIMIT_PROBE_NODE_MS = 1500,

  /* ssh ends after so many keepalives without an answer. */
  LIMIT_SSH_PROBES = 3,
  LIMIT_SSH_INTERVAL_S = 7,
  LIMIT_SSH_SITE_INTERVAL_S = 10, /* to a mirror */
  /* Proxmox VE's storage lock expires after 60 seconds. */
  LIMIT_SSH_PLUGIN_PROBES = 2,
  LIMIT_SSH_PLUGIN_INTERVAL_S = 3,
  LIMIT_SSH_LOCKED_MS = 25000, /* for a command under that lock */
  LIMIT_SSH_CONNECT_S = 10,
  LIMIT_SSH_LOGIN_MS = 10000,    /* with a query */
  LIMIT_SSH_PASSWORD_MS = 60000, /* if the user may have to type a password */
  /* This must exceed the 90 seconds that systemd gives a node to start. */
  LIMIT_SSH_COMMAND_MS = 150000,

  /* A node's whole call to etcd has CORE_ARBITER_MS. */
  LIMIT_ETCD_NODE_CONNECT_MS = 400,
  LIMIT_ETCD_CALL_MS = 3000, /* of duetctl */
};

#endif /* DUET_TIME_LIMITS_H */
