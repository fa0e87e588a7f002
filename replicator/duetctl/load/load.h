/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * load.h: the load of all volumes, for "duetctl top".
 *
 *   sample.c      measures this host
 *   hosts.c       gets a sample from each host
 *   combine.c     makes figures for volumes, pools and links of the samples
 *   show.c        prints these figures
 *   guest-load.c  measures the guests of this host, for the page
 *   tables.c      the formats of samples and figures
 */
#ifndef DUET_DUETCTL_LOAD_H
#define DUET_DUETCTL_LOAD_H

#include "duetctl/decide/slow.h"
#include "duetctl/host/files.h"
#include "health/proxy-ask.h"
#include "health/rows.h"
#include "health/view.h"
#include "net/control-query.h"

enum { LOAD_INTERVAL_MS = 2000, LOAD_FIGURES = 15 };

/* ------------------------------------------------------------------ samples */

/* Totals, or their growth in one second.  A proxy has only the requests. */
struct load_figures {
  union {
    struct {
      struct proxy_requests requests[PROXY_KINDS];
      uint64_t disk_us, replica_bytes, sent_bytes;
      uint64_t work_read_bytes, work_written_bytes, work_sent_bytes;
    };
    uint64_t all[LOAD_FIGURES];
  };
};

/* The node or the proxy of a volume on one host. */
struct load_part {
  bool exists, has_totals;
  struct load_figures totals, rates;
  uint64_t boot;              /* a node's id for this start */
  const char *state, *holder; /* of a node; they may be NULL */
  bool verifies;
  uint64_t waiting_us; /* of a proxy */
};

/* The answer of a node to the command "load". */
struct load_answer {
  struct load_part node;
  const char *error; /* may be NULL */
};

struct load_entry {
  const char *volume, *pool;
  const char *control; /* the socket of its node on this host, or NULL */
  struct load_part node, proxy;
};

/* What moves have written to a pool, and their bytes per second. */
struct load_arrival {
  const char *pool, *folder;
  uint64_t total, rate;
  bool has_total;
};

VECTOR (load_entries, struct load_entry);
VECTOR (load_arrivals, struct load_arrival);

/* It owns all its texts, except the host. */
struct load_sample {
  const char *host;
  bool exists; /* the host has answered */
  struct load_entries entries;
  struct load_arrivals arrivals;
  bool is_older; /* a node does not know the command "load" */
};

SCHEMA_DECLARE (load_part);
SCHEMA_DECLARE (load_answer);
SCHEMA_DECLARE (load_sample);

struct load_samples {
  struct load_sample list[CONF_HOSTS + 1];
  size_t count;
};

/* It begins as zeros. */
struct load_sampler {
  struct timespec listed; /* the time of the volumes' folder */
  struct load_sample last;
  uint64_t last_us;
};

/* Measures the time since the last call.  The result belongs to SAMPLER. */
const struct load_sample *load_sample (struct load_sampler *sampler);

/* The connection over which another host sends its samples. */
struct load_connection {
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
  struct load_samples samples;
  struct load_connection others[CONF_HOSTS];
  size_t count;
};

/* VIA may be NULL.  Returns false after printing an error. */
bool load_hosts_open (struct load_hosts *hosts, const char *via);
/* Returns a sample of each host, this one first.  They are valid until the next
 * call.
 */
const struct load_samples *load_hosts_sample (struct load_hosts *hosts);
void load_hosts_close (struct load_hosts *hosts);

/* ------------------------------------------------------------------ figures */

/* These structs borrow their texts from the samples. */

struct load_slowness {
  bool exists;
  const char *where; /* such as "disk" */
  const char *host;  /* NULL: the network is slow */
  unsigned percent;
};

/* The guest of Proxmox VE that uses a volume. */
struct load_user {
  bool exists;
  unsigned id;
  const char *name;
};

struct load_volume {
  const char *name;
  const char *host, *server; /* of its client, and of its node; may be NULL */
  bool has_both, reads_locally;
  /* In one second.  The time is that of one request. */
  struct proxy_requests requests[PROXY_KINDS];
  uint64_t waiting_us, weight;
  struct load_slowness slow;
  struct load_user guest;
};

/* Background work. */
enum load_share { SHARE_RESYNC, SHARE_MOVE, SHARE_VERIFY, SHARES };

/* The pool NAME of HOST, or the link from HOST to the host NAME.  The bytes are
 * those of one second.  A link only writes.
 */
struct load_place {
  const char *host, *name;
  bool is_pool, is_link;
  uint64_t read_bytes, write_bytes, share_bytes[SHARES], percent[SHARES];
};

VECTOR (load_volumes, struct load_volume);
VECTOR (load_places, struct load_place);

/* What "top --json" shows.  Only load_free may free it. */
struct load {
  struct load_volumes volumes;
  struct load_places pools, links;
  struct strings missing_hosts;
};

extern const struct schema load_schema;

#define CLEANUP_LOAD __attribute__ ((cleanup (load_free)))

/* JOBS are those of the cluster's view. */
struct load load_combine (const struct load_samples *samples,
                          struct view_jobs jobs);
void load_free (struct load *load);

/* Prints at most LINES lines of COLUMNS characters; 0: there is no limit. */
void load_show (const struct load *load, size_t lines, size_t columns);

#endif /* DUET_DUETCTL_LOAD_H */
