/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * mirror.h: duetctl mirror, which keeps a copy of volumes at another site.
 * README.md explains the design and lists the files.
 *
 * Unless its comment says otherwise, a function that fails prints an error, and
 * returns false or NULL.
 */
#ifndef DUET_DUETCTL_MIRROR_H
#define DUET_DUETCTL_MIRROR_H

#include "base/clock.h"
#include "health/mirror-files.h"
#include "health/mirrors.h"
#include "duetctl/backup/snapshot.h"
#include "duetctl/host/files.h"
#include "duetctl/host/task.h"

enum {
  MIRROR_NAME = 25,  /* longest name, with its zero byte */
  MIRROR_FORMAT = 2, /* of the catalog */
  MIRROR_VOLUMES_MAX = 200,
  MIRROR_STATES_MAX = 240, /* leaves room for held states */
  MIRROR_SEGMENTS = 8,     /* most snapshots that a copy can depend on */
  MIRROR_STEP_MS = 5000,   /* time between two checkpoints */
};

/* Bytes that are planned at once.  They fit into one request of NBD. */
#define MIRROR_WINDOW (UINT64_C (4095) << 20)

/* A mirror, as one machine knows it. */
struct mirror {
  const char *name;
  struct mirror_settings settings; /* do not exist if it was removed */
  struct catalog *catalog;         /* NULL on the pair */
  FILE *lock;                      /* NULL unless this process has the lock */
  bool lacks_disk;                 /* the data disk is new, or is not mounted */
};

/* This type is released at the end of its scope. */
#define mirror_auto_t struct mirror __attribute__ ((cleanup (mirror_close)))

/* ---------------------------------------------------------------- mirror.c */

/* The path of FILE in the mirror's folder on the system disk. */
#define mirror_path(name, file) files_text (MIRRORS_FOLDER "/%s/%s", name, file)

/* Like complain_take.  The caller frees the text. */
#define mirror_take_error() complain_take ()

bool mirror_check_name (const char *name);
/* For mirror_read, the mirror need not exist.  For mirror_open_catalog, this
 * machine must be the mirror.
 */
bool mirror_read (struct mirror *mirror, const char *name);
bool mirror_open (struct mirror *mirror, const char *name);
bool mirror_open_catalog (struct mirror *mirror, const char *name);
void mirror_close (struct mirror *mirror);
/* Does nothing if the mirror was removed, even during this command. */
bool mirror_save_report (const struct mirror *mirror,
                         const struct mirror_report *report);
struct mirror_report mirror_read_report (const struct mirror *mirror);
bool mirror_save_settings (const struct mirror *mirror);

/* One process at a time works on a mirror.  With WAIT, asks a running round to
 * stop, and waits for it.  Reads the files again.  If another process has the
 * lock, returns false without a message.
 */
bool mirror_lock (struct mirror *mirror, bool wait);
void mirror_unlock (struct mirror *mirror);
/* Does another process wait for the lock that this one holds? */
bool mirror_is_wanted (const struct mirror *mirror);

/* ---------------------------------------------------------------- commands */

/* Resume the tasks of "add" and "promote".  Return the exit status. */
int mirror_finish_add (const char *name);
int mirror_finish_promote (const char *name);
/* Verifies all mirrors of this machine.  Returns the exit status. */
int mirror_verify_all (bool is_scheduled);
/* Prints the age of each volume at each mirror, for duetctl list. */
void mirror_show_ages (void);
/* Has "promote" written this pair.conf, which has only one node? */
bool mirror_made_pair (const struct volume_conf *pair);

/* -------------------------------------------------------------- watchdog.c */

/* Limits the waits for the nodes of VOLUME, until the end of the scope. */
#define WATCHDOG(volume)                                              \
  const char *outer                                                   \
    __attribute__ ((cleanup (watchdog_set), unused)) = watchdog_set ( \
      &(const char *){ volume })
const char *watchdog_set (const char *const *volume);
/* Call this after progress, or during a wait that has its own limit. */
void watchdog_restart (void);

/* ------------------------------------------------------------------ node.c */

/* Returns the index of this machine among the nodes of VOLUME, or -1. */
int mirror_this_node (const char *volume);

/* Connects to EXPORT at the node.  Returns NULL without a message. */
struct nbd_handle *mirror_connect (const char *volume, const char *export);
void mirror_disconnect (struct nbd_handle *nbd);
/* Returns ranges that include all changes between the snapshots OLD and NEW,
 * from BEGIN to END.  The parts between them need no request of NBD.
 */
struct byte_ranges mirror_changes (const char *volume, const char *old,
                                   const char *new, uint64_t begin,
                                   uint64_t end);
/* Returns the first offset from AT on that is in CHANGES, at most END.  If
 * CHANGES is NULL, that is AT.
 */
uint64_t mirror_next_change (const struct byte_ranges *changes, uint64_t at,
                             uint64_t end);
/* Replaces PLAN by one for the range from BEGIN to END.  If NBD is an export of
 * changes, CHANGES comes from mirror_changes.  With NULL, all data is planned.
 */
bool mirror_plan (struct read_plan *plan, struct nbd_handle *nbd,
                  const struct byte_ranges *changes, uint64_t begin,
                  uint64_t end);
/* Returns the first planned range from AT on.  At the end, its length is 0. */
struct extent mirror_next_extent (const struct read_plan *plan, uint64_t at);
/* Reads the id of VOLUME, also if no node runs.  Returns "" if that fails. */
#define mirror_id_of(volume) mirror_read_id (volume, (char[ID_TEXT]){ "" })
const char *mirror_read_id (const char *volume, char id[ID_TEXT]);
/* Finds the ordinary volume with this ID, without a message.  Tries NAME first,
 * and replaces it by the result.
 */
bool mirror_find_volume (const char *id, char name[CONF_VOLUME]);
/* Returns the program with which this host reaches its peer unattended. */
const char *mirror_via (void);
/* Checks that VOLUME has no client.  VIA reaches its peer, or is NULL. */
bool mirror_check_idle (const char *volume, const char *via);
/* Returns the bytes before the offset END that were written after SNAPSHOT.
 * Returns UINT64_MAX without a message if they are unknown.
 */
uint64_t mirror_changed_bytes (const char *volume, const char *snapshot,
                               uint64_t end);
#define mirror_is_unchanged(volume, snapshot) \
  (mirror_changed_bytes (volume, snapshot, UINT64_MAX) == 0)
struct node_status mirror_status (const char *volume);
struct snapshot_list mirror_snapshots (const char *volume);
/* WHAT is "create", "delete" or "release". */
bool mirror_snapshot (const char *volume, const char *what, const char *name);
/* Begins a rollback to the snapshot NAME, or ends it if NAME is "".  Unless
 * SIZE is 0, the volume gets that size, even a smaller one.
 */
bool mirror_set_rollback (const char *volume, const char *name, uint64_t size);
/* Runs duetctl with these words on this machine, and shows only its errors. */
#define mirror_duetctl(...)                                              \
  (run_limited (WORDS ("/proc/self/exe", __VA_ARGS__), RUN_ERRORS, 0) == \
   EXIT_OK)
#define mirror_enlarge(volume, old_size, size) \
  ((old_size) >= (size) ||                     \
   mirror_duetctl ("resize", files_text ("%" PRIu64, size), volume))
/* Creates the snapshot that the linked clones of a template need, if VOLUME is
 * a template of Proxmox VE.
 */
void mirror_restore_template (const char *volume);

/* ------------------------------------------------------------ host-facts.c */

/* A pool on one host.  Its free space may be unknown. */
struct mirror_pool {
  char name[CONF_VOLUME], host[CONF_HOST];
  uint64_t free_bytes, total_bytes;
  bool is_known;
};

VECTOR (mirror_pools, struct mirror_pool);

/* Runs "duetctl pool list" at HOST without a message, or here if HOST is NULL.
 * Appends the result to POOLS.
 */
bool mirror_add_pools (struct mirror_pools *pools, const char *via,
                       const struct conf_node *host);
/* Returns the number of the guest that uses each of the VOLUMES, or 0. */
struct numbers mirror_guests (const char *const *volumes, size_t count);

#endif /* DUET_DUETCTL_MIRROR_H */
