/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * probe.h: tests whether TCP ports are open.  The handshake is not completed,
 * so a server never gets the connection.  OpenSSH 9.8 blocks hosts that connect
 * and do not log in.
 */
#ifndef DUET_PROBE_H
#define DUET_PROBE_H

#include <stddef.h>

/* A greater value is a better answer. */
enum probe_answer { PROBE_SILENT, PROBE_CLOSED, PROBE_OPEN };

struct probe {
  const char *address;
  unsigned port;
  /* If a port is open, the other tests of its group end as PROBE_SILENT. */
  size_t group;
  enum probe_answer answer; /* the result */
};

enum { PROBES_MAX = 512 }; /* a process may be limited to 1024 descriptors */

/* Runs at most PROBES_MAX tests at the same time, for up to LIMIT_MS. */
void probe_all (struct probe *probes, size_t count, unsigned limit_ms);

#endif /* DUET_PROBE_H */
