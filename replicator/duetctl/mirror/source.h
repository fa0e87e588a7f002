/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * source.h: the side that has the volumes, and answers requests.
 */
#ifndef DUET_DUETCTL_SOURCE_H
#define DUET_DUETCTL_SOURCE_H

#include "base/free-space.h"
#include "duetctl/backup/snapshot-source.h"
#include "line.h"

/* ---------------------------------------------------------------- source.c */

struct source {
  struct mirror *mirror;
  struct line *line;
  /* Adds the volumes that the other side may read. */
  bool (*list) (struct mirror *mirror, struct message_volumes *volumes);
  struct message_volumes volumes; /* the last result of "list" */
  /* Only a return has this.  It is called before each "begin" or "read". */
  bool (*begin_return) (struct source *source, const char *volume, bool begins);
  struct sending *sendings;
  uint64_t query_ms; /* when the other hosts are next asked for their space */
};

/* Answers requests.  Returns the last one.  If the line is lost, that is not
 * DO_END.  The snapshots that were being read stay until source_end.
 */
struct message_request source_serve (struct source *source,
                                     enum round_mode mode);
void source_end (struct source *source);

/* Adds the volumes that a mirror covers to LIST.  If MIRROR has no settings,
 * adds all, and the disks of a guest of Proxmox VE form a group.
 */
bool source_list_pair (struct mirror *mirror, struct message_volumes *list);

/* -------------------------------------------------------------- settings.c */

/* Returns the pool that these SETTINGS name. */
const char *settings_pool (struct pairs settings);
/* Creates a volume on the pair, with the pool and the SETTINGS that it had.  In
 * a cluster, HOSTS get its copies.  Otherwise, HOSTS is NULL.
 */
bool settings_create (const char *name, uint64_t size, struct pairs settings,
                      const char *hosts, const char *via);
/* Prints each setting of ENTRY that the volume NAME does not have. */
struct entry;
void settings_show_missing (const char *name, const struct entry *entry);

/* ------------------------------------------------------------------- own.c */

/* The snapshots that a mirror creates at the source. */
enum { OWN_NAME = 64, OWN_ID = 8 };
#define OWN_NONE (&(const struct numbers){}) /* for KEEP */
#define own_name(mirror, time) \
  files_text ("mirror.%s.%s", (mirror)->name, UTC_OF (time))
/* On the pair: the content that a return has fetched from the volume ID. */
#define own_return_name(mirror, id, time) \
  files_text ("mirror.%s.%.*s.%s", (mirror)->name, OWN_ID, id, UTC_OF (time))
/* Returns the time of this mirror's newest snapshot of VOLUME, or 0.  Sets its
 * NAME.
 */
uint64_t own_newest (const struct mirror *mirror, const char *volume,
                     char name[OWN_NAME]);
/* Releases the snapshots of VOLUME whose times are in KEEP, and
 * deletes the others.  If KEEP is NULL, releases all.  Skips those that were
 * made within a minute of the time SPARED, which may be 0.
 */
bool own_tidy (const struct mirror *mirror, const char *volume,
               const struct numbers *keep, uint64_t spared);
/* The same for all volumes. */
bool own_tidy_all (const struct mirror *mirror, const struct numbers *keep,
                   uint64_t spared);

/* --------------------------------------------------------------- sending.c */

/* A piece that the receiver has: its offset, and its XXH3 with 128 bits. */
enum { PIECE = 64 * 1024, PIECE_HASH = 24, ZEROS_MAX = 1 << 30 };
enum { RANGES_MAX = 256 }; /* in one message */

void sending_hash (uint8_t entry[PIECE_HASH], uint64_t offset,
                   const uint8_t *bytes, size_t length);

/* The snapshot of one volume that is being sent. */
struct sending {
  struct sending *next;
  char id[ID_TEXT], volume[CONF_VOLUME], snapshot[OWN_NAME];
  char pool[POOL_NAME], folder[POOL_PATH];
  bool is_elsewhere; /* this host has no copy */
  /* Of the other hosts with a copy, the one with the least room in that pool.
   * The total is 0 if that is unknown.
   */
  char host[CONF_HOST];
  struct free_space there;
  struct nbd_reader_backup_options nodes;
  /* While this connection is open, the timer cannot release the snapshot. */
  struct snapshot_source source;
  uint64_t size;
  struct read_plan plan;
  struct progress progress;
};

/* STATUS is from mirror_status. */
struct sending *sending_open (const char *volume, const char *snapshot,
                              const struct node_status *status);
/* Frees *AT, unless it is NULL, and removes it from its list. */
void sending_close (struct sending **at);
/* Answers "plan".  SINCE is the name of an older snapshot, or NULL. */
bool sending_plan (struct sending *sending,
                   const struct message_request *request, const char *since,
                   struct message_plan *plan);
/* Sends the data for "read", and the final answer. */
bool sending_read (struct sending *sending, struct line *line,
                   const struct message_request *request,
                   struct line_payload hashes);

#endif /* DUET_DUETCTL_SOURCE_H */
