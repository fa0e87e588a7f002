/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * schedule.h: scheduled snapshots and backups.  Two timers run on each host.
 *
 *   schedule-rules.c      pure: what is due, late or expired
 *   schedule-hosts.c      which volumes this host takes, and which together
 *   schedule-snapshots.c  the run of duet-snapshots.timer
 *   schedule-backups.c    the run of duet-backups.timer
 *
 * A schedule has no state but the snapshots, whose names end with their times.
 * The snapshot of a backup is released when its file is complete.  Both nodes
 * have these, so a schedule follows a failover, a move and a rename.
 */
#ifndef DUET_DUETCTL_SCHEDULE_H
#define DUET_DUETCTL_SCHEDULE_H

#include "conf/schedules.h"
#include "duetctl/host/files.h"
#include "snapshot.h"

/* --------------------------------------------------------- schedule-rules.c */

/* Returns the name of the snapshot of KIND at TIME, until the end of the block.
 */
#define SCHEDULE_NAME(kind, time) \
  files_text ("%s%s", schedule_prefix (kind), UTC_OF (time))
const char *schedule_prefix (enum schedule_kind kind);
/* Returns the time in the name of SNAPSHOT, or 0 if it is not one of KIND. */
uint64_t schedule_time_of (enum schedule_kind kind,
                           const struct snapshot_item *snapshot);
/* Periods begin at full hours and days of the local time. */
uint64_t schedule_local_s (uint64_t time);

/* The SNAPSHOTS are those of the node in charge, in their order. */
bool schedule_is_due (enum schedule_kind kind, const struct retain_rules *rules,
                      struct snapshot_items snapshots, uint64_t now_s);
/* Time before SINCE_S does not count, because the schedule could not run. */
bool schedule_is_late (enum schedule_kind kind,
                       const struct retain_rules *rules,
                       struct snapshot_items snapshots, uint64_t since_s,
                       uint64_t now_s);
/* Returns the indexes of those TIMES that RULES do not keep.  TIMES are in the
 * order of their creation.
 */
struct numbers schedule_choose_expired (const struct retain_rules *rules,
                                        struct numbers times);
/* Returns the ids of the scheduled SNAPSHOTS that have to go. */
struct strings schedule_expired_snapshots (const struct retain_rules *rules,
                                           struct snapshot_items snapshots);
/* May a scheduled snapshot be added to these? */
bool schedule_has_slot (struct snapshot_items snapshots);

/* A volume whose snapshot or backup is due. */
struct schedule_due {
  const char *name, *rules;
  unsigned kind;
  /* These are not sent. */
  unsigned guest; /* of Proxmox VE; 0: none */
  bool is_ours;   /* this host would take it, if it had no guest */
};

VECTOR (schedule_dues, struct schedule_due);
SCHEMA_DECLARE (schedule_dues);

/* Returns the volumes that this host takes together with item I of DUES, which
 * is sorted by name.  The first disk of a guest decides for the others, so the
 * result is empty for these.  It borrows the texts.
 */
struct schedule_dues schedule_group (struct schedule_dues dues, size_t i);

/* --------------------------------------------------------- schedule-hosts.c */

/* Asks the node of VOLUME on this host. */
struct snapshot_list schedule_ask_snapshots (const struct volume *volume);
/* Returns the rules of KIND, if the node of VOLUME on this host is in charge.
 * Otherwise they do not exist.
 */
struct retain_rules schedule_own_rules (const struct volume *volume,
                                        enum schedule_kind kind);
/* Returns what is due among the VOLUMES that this host serves. */
struct schedule_dues schedule_list_own (const struct volumes *volumes,
                                        enum schedule_kind kind);
/* The same with those of other hosts that concern this one, for schedule_group.
 */
struct schedule_dues schedule_list (const struct volumes *volumes,
                                    enum schedule_kind kind);
/* Is HOST, from the backup-folder= of PAIR, this host? */
bool schedule_is_folder_host (const struct volume_conf *pair, const char *host);
/* Creates the snapshot NAME of all volumes of GROUP at one instant.  Returns
 * false after printing an error.
 */
bool schedule_create (struct schedule_dues group, const char *name);
/* WHAT is "delete" or "release".  Returns like schedule_create. */
bool schedule_drop (const char *volume, const char *what, const char *id);

/* ----------------------------------------------------------------- the runs */

/* These return false after printing an error. */
bool schedule_run_snapshots (const struct volumes *volumes);
bool schedule_run_backups (const struct volumes *volumes);

#endif /* DUET_DUETCTL_SCHEDULE_H */
