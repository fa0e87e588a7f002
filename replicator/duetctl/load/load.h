/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * load.h: the load of all volumes, for "duetctl top".
 *
 *   sample.c      measures this host
 *   hosts.c       gets a sample from each host
 *   combine.c     makes figures for volumes, pools and links of the samples
 *   show.c        prints these figures
 *   guest-load.c  measures the guests of this host, for the page
 *   json.c        parses and renders samples and figures
 *
 * All texts in these structs are interned with GLib, or belong to pair.conf.
 */
#ifndef DUET_DUETCTL_LOAD_H
#define DUET_DUETCTL_LOAD_H

#include <glib.h>

#include "duetctl/decide/slow.h"
#include "duetctl/host/files.h"
#include "health/proxy-ask.h"
#include "health/rows.h"
#include "net/control-query.h"

enum { LOAD_INTERVAL_MS = 2000, LOAD_FIGURES = 15 };

#define load_new_list(type) g_array_new (false, false, sizeof (struct type))
#define load_foreach(type, one, list)                                        \
  for (struct type *one = (list) != NULL ? (void *) (list)->data : NULL;     \
       one != NULL && one < &g_array_index (list, struct type, (list)->len); \
       one++)

/* ------------------------------------------------------------------ samples */

/* Totals, or their growth in one second.  A proxy has only the requests. */
union load_figures {
  struct {
    struct proxy_requests requests[PROXY_KINDS];
    uint64_t disk_us, replica_bytes, sent_bytes;
    uint64_t work_read_bytes, work_written_bytes, work_sent_bytes;
  };
  uint64_t all[LOAD_FIGURES];
};

/* The node or the proxy of a volume on one host. */
struct load_part {
  bool exists, has_totals;
  union load_figures totals, rates;
  uint64_t boot;              /* a node's id for this start */
  const char *state, *holder; /* of a node; they may be NULL */
  bool verifies;
  uint64_t waiting_us; /* of a proxy */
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
};

/* The lists are NULL if the host has not answered. */
struct load_sample {
  const char *host;
  GArray *entries, *arrivals;
  bool is_older; /* a node does not know the command "load" */
};

struct load_samples {
  struct load_sample list[CONF_HOSTS + 1];
  size_t count;
};

#define CLEANUP_SAMPLES __attribute__ ((cleanup (load_free_samples)))

/* It begins as zeros. */
struct load_sampler {
  struct timespec listed; /* the time of the volumes' folder */
  struct load_sample last;
  uint64_t last_us;
};

/* Measures the time since the last call.  The result belongs to SAMPLER. */
const struct load_sample *load_sample (struct load_sampler *sampler);
/* Returns the entry of VOLUME, which is an interned text, or NULL. */
struct load_entry *load_find_entry (const struct load_sample *sample,
                                    const char *volume);
void load_free_sample (struct load_sample *sample);
void load_free_samples (struct load_samples *samples);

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
/* Returns a new sample of each host, this one first. */
struct load_samples load_hosts_sample (struct load_hosts *hosts);
void load_hosts_close (struct load_hosts *hosts);

/* ------------------------------------------------------------------ figures */

struct load_volume {
  const char *name;
  const char *host, *server; /* of its client, and of its node; may be NULL */
  /* In one second.  The time is that of one request. */
  struct proxy_requests requests[PROXY_KINDS];
  uint64_t waiting_us, weight;
  bool is_slow;
  struct slow_cause cause;
  const char *slow_host;  /* NULL: the network is slow */
  const char *guest_name; /* NULL: no guest of Proxmox VE uses it */
  unsigned guest_id;
};

/* Background work. */
enum load_share { SHARE_RESYNC, SHARE_MOVE, SHARE_VERIFY, SHARES };

/* The pool NAME of HOST, or the link from HOST to the host NAME.  The bytes are
 * those of one second.  A link only writes.
 */
struct load_place {
  const char *host, *name;
  uint64_t read_bytes, write_bytes, share_bytes[SHARES];
};

struct load_move {
  const char *volume, *from, *to;
};

struct load {
  GArray *volumes, *pools, *links;
  const char *missing_hosts[CONF_HOSTS + 1];
  size_t missing_count;
};

#define CLEANUP_LOAD __attribute__ ((cleanup (load_free)))

/* MOVES may be NULL. */
struct load load_combine (const struct load_samples *samples,
                          const GArray *moves);
uint64_t load_percent (const struct load_place *place, enum load_share share);
void load_free (struct load *load);

/* Prints at most LINES lines of COLUMNS characters; 0: there is no limit. */
void load_show (const struct load *load, size_t lines, size_t columns);

/* ------------------------------------------------------------------- guests */

struct load_guest {
  const char *volume;
  bool is_of_node; /* the totals are those of the node, and not of the proxy */
  uint64_t read_bytes, write_bytes, read_rate, write_rate;
  bool is_busy;
};

/* Returns a new list without rates.  For the arguments, see guest-load.h. */
GArray *load_read_guests (const struct volume_conf *pair,
                          const struct volumes *volumes,
                          const struct volume_rows *rows);
void load_add_guest_rates (GArray *guests, const GArray *before,
                           uint64_t passed_ms);

/* ------------------------------------------------------------------- json.c */

/* Sends the command "load" to a node. */
bool load_send_request (struct control_query *query);
/* Like control_query_receive.  Sets the NODE, or else *IS_OLDER. */
bool load_receive_answer (struct control_query *query, struct load_part *node,
                          bool *is_older);
/* Prints SAMPLE as one line, for another host. */
void load_print_sample (const struct load_sample *sample);
/* Sets the lists of SAMPLE.  Returns false if LINE is no sample. */
bool load_parse_sample (struct load_sample *sample, const char *line,
                        size_t length);
/* Returns a new list of the moves in the cluster's view. */
GArray *load_read_moves (void);
/* Prints what "top --json" shows. */
void load_show_json (const struct load *load);

#endif /* DUET_DUETCTL_LOAD_H */
