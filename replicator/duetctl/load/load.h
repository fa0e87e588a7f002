/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * load.h: the load of all volumes, for "duetctl top".
 *
 *   sample.c   measures this host
 *   hosts.c    gets a sample from each host
 *   combine.c  turns the samples into figures for volumes, pools and links
 *   show.c     prints these figures
 *
 * A sample has the key "volumes".  By name, each has its "pool", and may have:
 *
 *   node    the answer to the command "load", with "rates" for its "totals"
 *   proxy   "rates" with the same keys for requests, and "waiting_us"
 *
 * A rate is the growth of a total in one second.  The sample's "arriving" has
 * the bytes per second that moves write to each pool.  "is_older" is true if a
 * node does not know the command.
 */
#ifndef DUET_DUETCTL_LOAD_H
#define DUET_DUETCTL_LOAD_H

#include "duetctl/host/files.h"

enum { LOAD_INTERVAL_MS = 2000 };

/* It begins as zeros. */
struct load_sampler {
  struct timespec listed; /* the time of the volumes' folder */
  json_t *volumes;        /* each has "volume", "pool" and maybe "control" */
  json_t *folders;        /* by pool */
  json_t *totals;         /* a sample without rates */
  uint64_t totals_us;
};

/* Returns a new sample for the time since the last call. */
json_t *load_sample (struct load_sampler *sampler);
void load_sampler_free (struct load_sampler *sampler);

struct load_host {
  const struct conf_node *node;
  pid_t child; /* 0: not connected */
  int socket;
  bool is_asked;
  char *input; /* the beginning of a line */
  uint64_t retry_ms;
};

struct load_hosts {
  struct volume_conf *pair; /* NULL: there is only this host */
  const char *via;
  char name[CONF_HOST];
  struct load_sampler sampler;
  struct load_host others[CONF_HOSTS];
  size_t count;
};

/* VIA may be NULL.  Returns false after printing an error. */
bool load_hosts_open (struct load_hosts *hosts, const char *via);
/* Returns a new object with the sample of each host, or null for it. */
json_t *load_hosts_sample (struct load_hosts *hosts);
void load_hosts_close (struct load_hosts *hosts);

/* Returns the JSON output of "duetctl top".  JOBS is as in overview.h. */
json_t *load_combine (json_t *samples, const json_t *jobs);

/* Prints at most LINES lines of COLUMNS characters; 0: there is no limit. */
void load_show (const json_t *load, size_t lines, size_t columns);

#endif /* DUET_DUETCTL_LOAD_H */
