/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * catalog.h: what the mirror has.  A state exists from the moment at which the
 * catalog lists it.  The catalog is replaced atomically, so the volumes of a
 * group get a state together.  It has an entry for each copy.
 */
#ifndef DUET_DUETCTL_CATALOG_H
#define DUET_DUETCTL_CATALOG_H

#include "base/piece-set.h"
#include "entry.h"
#include "line.h"

struct catalog {
  uint64_t format;
  struct entry_list entries;
  uint64_t number; /* of the newest copy */
  struct catalog_clock {
    uint64_t run_ms;      /* the run time (retain.h) */
    uint64_t up_ms, time; /* the uptime and the date at its last advance */
  } clock;
  bool is_unconfirmed; /* the next survey must check the pair; see setup.c */
  struct mirror_settings settings; /* a copy of the mirror's */
  struct sender record;
  const char *error;   /* NULL, or why the last connection has failed */
  const char *unknown; /* keeps the keys that this release does not know */
  const char *via;     /* on the pair, in a return: how it reaches its peer */
};

/* The list is empty on a machine without a catalog. */
static inline const struct entry_list *
catalog_entries (const struct mirror *mirror)
{
  static const struct entry_list none = { .count = 0 };

  return mirror->catalog != NULL ? &mirror->catalog->entries : &none;
}

#define catalog_find(mirror, field, text) \
  entry_find (catalog_entries (mirror), field, text)
#define catalog_foreach(mirror, one) \
  entry_foreach (one, catalog_entries (mirror))

/* ------------------------------------------------------------------ disk.c */

#define DISK_END ".mirror" /* of the folder's name */

/* The files that belong to one state. */
enum disk_file { DISK_GUEST, DISK_SUM, DISK_HELD, DISK_DAMAGED, DISK_FILES };

/* A file of the kind DISK_SUM.  With it, adopt.c can rebuild the catalog. */
struct disk_sum {
  const char *value; /* as for id_text */
  /* These fields of the entry at that time. */
  struct spans used;
  struct disk_origin {
    const char *id, *volume, *group;
    struct pairs settings;
    bool has_settings;
  } origin;
};

SCHEMA_DECLARE (disk_sum);

struct catalog *disk_new_catalog (void);
void disk_free_catalog (struct catalog *catalog);
/* Reads mirror->catalog, which stays NULL on the pair.  A catalog that is
 * missing or damaged is replaced by an empty one, which adopt.c fills.
 */
bool disk_load_catalog (struct mirror *mirror);
bool disk_save_catalog (const struct mirror *mirror);
/* Records this machine's role, the promoted volumes and the retired hosts on
 * the system disk.
 */
bool disk_save_role (const struct mirror *mirror);
/* Returns the names of the copies on the data disk. */
struct strings disk_copies (const char *name);

/* In these functions, ENTRY and TIME select a state. */
bool disk_has (const struct mirror *mirror, const struct entry *entry,
               uint64_t time, enum disk_file file);
/* Like schema_read_valid.  Prints no error. */
bool disk_read (const struct mirror *mirror, const struct entry *entry,
                uint64_t time, enum disk_file file, struct schema_ref content);
/* If CONTENT is NO_STRUCT, deletes the file. */
bool disk_write (const struct mirror *mirror, const struct entry *entry,
                 uint64_t time, enum disk_file file, struct schema_ref content);
/* The content of a file that only marks a state. */
extern const struct schema_ref disk_mark;
bool disk_write_sum (const struct mirror *mirror, const struct entry *entry,
                     uint64_t time, uint64_t value);
/* Deletes an entry of the catalog, and the files of all its states. */
bool disk_remove_entry (const struct mirror *mirror, size_t index);

/* Two files reserve room: one for the catalog and the expiry, and one for the
 * administrator's commands.  A round sends data only if both exist.
 */
bool disk_reserve (const struct mirror *mirror);
/* If the disk is full, deletes a reserve, and returns true. */
bool disk_make_room (const struct mirror *mirror, bool is_command);

/* --------------------------------------------------------------- catalog.c */

/* Saves the catalog, and the report for this machine. */
bool catalog_save (const struct mirror *mirror);
/* Returns the report that health/mirrors.c reads. */
struct mirror_report catalog_report (const struct mirror *mirror);
/* Returns the settings, also after "mirror remove" or on a new machine. */
const struct mirror_settings *catalog_settings (const struct mirror *mirror);
uint64_t catalog_run_s (const struct mirror *mirror);

/* VOLUMES is the answer to "survey".  Returns false after printing an error if
 * the mirror has states, and none of them belongs to these volumes.
 */
bool catalog_check_pair (const struct mirror *mirror,
                         struct message_volumes volumes);
/* Follows new, renamed and deleted volumes, and advances the run time.  PEER is
 * the other host of the one that has listed VOLUMES, or empty.
 */
void catalog_update (const struct mirror *mirror,
                     struct message_volumes volumes, const char *peer);
struct entry *catalog_add_entry (const struct mirror *mirror, const char *copy);
/* The same with a new name for the copy of VOLUME.  Fails without a message. */
struct entry *catalog_add_volume (const struct mirror *mirror,
                                  const char *volume);

/* Does the pair have the volume of ENTRY, and is its copy not promoted? */
#define catalog_is_mirrored(entry) life_allows (entry, LIFE_ROUND)
#define catalog_is_only_on(entry, host) \
  ((host)[0] != '\0' && strcmp ((entry)->only_on, host) == 0)
/* Returns the name of the volume on this machine that has the states. */
const char *catalog_local_name (const struct entry *entry);
/* Return the name of the newest state, or what the clock showed for it.  Return
 * 0 if ENTRY has no state.
 */
uint64_t catalog_newest (const struct entry *entry);
uint64_t catalog_made (const struct entry *entry);
/* Counts the states that have FILE. */
uint64_t catalog_count (const struct mirror *mirror, const struct entry *entry,
                        enum disk_file file);
/* Returns what the administrator must know about ENTRY's states, or NULL.  The
 * caller frees the text.
 */
char *catalog_warning (const struct mirror *mirror, const struct entry *entry);

/* Returns a name for the next state of GROUP.  This is the present time,
 * unless an earlier state had that name.  PAIR_TIME may be 0.
 */
uint64_t catalog_name_state (const struct mirror *mirror,
                             const struct entry_list *group,
                             uint64_t pair_time);
/* Adds the state TIME to GROUP, whose copies have this content now.  TAKEN is
 * the answer to "snapshot".  The caller saves the catalog.
 */
bool catalog_add_state (const struct mirror *mirror,
                        const struct entry_list *group, uint64_t time,
                        struct message_snapshots taken);

/* ----------------------------------------------------------------- adopt.c */

/* Like mirror_lock, and adopts the copies on the data disk.  With WAIT, also
 * calls adopt_states for each.  The caller saves the catalog.
 */
bool adopt_lock (struct mirror *mirror, bool wait);
/* Updates the catalog, and does not keep the lock.  Unless ALWAYS is true,
 * stops a round only to adopt a copy.
 */
bool adopt_for_reading (struct mirror *mirror, bool always);
/* Starts the copy of ENTRY, and takes the states from its snapshots.  Clears
 * the segments unless the copy is what they describe.
 */
bool adopt_states (const struct mirror *mirror, struct entry *entry);

/* ---------------------------------------------------------------- damage.c */

/* Returns the unreadable ranges of the state TIME.  SNAPSHOT is NULL, or the
 * node's description of that state, which may have more ranges.
 */
struct byte_ranges damage_ranges (const struct mirror *mirror,
                                  const struct entry *entry, uint64_t time,
                                  const struct snapshot_item *snapshot);
/* Marks the state TIME as damaged, with these pieces, which may be none.  This
 * function and the next one return true if they have changed a file.
 */
bool damage_mark (const struct mirror *mirror, const struct entry *entry,
                  uint64_t time, const struct piece_set *unreadable);
/* Marks the states that are damaged according to the node's SNAPSHOTS. */
bool damage_adopt (const struct mirror *mirror, const struct entry *entry,
                   struct snapshot_items snapshots);
/* Returns what follows the word "damaged" in a message: the first MOST RANGES,
 * or "".  The text is valid until the next call.
 */
const char *damage_text (struct byte_ranges ranges, size_t most);
/* Like catalog_warning, for the damaged states and their ranges. */
char *damage_warning (const struct mirror *mirror, const struct entry *entry);

/* ---------------------------------------------------------------- expire.c */

/* Counts the states that would expire because of these new SETTINGS. */
size_t expire_count (const struct mirror *mirror,
                     const struct mirror_settings *settings);
/* Moves the expired states of GROUP to "dropped".  The caller saves the
 * catalog, and then calls expire_delete_dropped.
 */
void expire_states (const struct mirror *mirror,
                    const struct entry_list *group);
void expire_delete_dropped (const struct mirror *mirror, struct entry *entry);
/* Deletes the copies of deleted volumes whose time is over. */
void expire_deleted (const struct mirror *mirror);

/* ------------------------------------------------------------------ copy.c */

#define copy_image(name) files_text (DATA_FOLDER "/%s.img", name)

/* Starts the node of the copy NAME.  Configures it if this machine is new or
 * has a new name.  If it has no data yet, creates it with this SIZE.
 */
bool copy_start (const char *name, uint64_t size);
bool copy_delete (const char *name);
/* Checks that the volume NAME has no second node, or one with the same data. */
bool copy_check_peer (const char *name);
/* Makes the ordinary volume NAME a copy.  Deletes its second node with data. */
bool copy_take_back (const char *name);

/* Checks that this machine can have ordinary volumes.  If it has no pair.conf,
 * writes one with a single node.
 */
bool copy_prepare_pair (void);
/* Writes the configuration of a copy or of an ordinary volume, and restarts its
 * node.  SIZE counts only if the volume has no data.
 */
bool copy_configure (const char *name, uint64_t size, bool is_copy);

/* ------------------------------------------------------------------ sums.c */

/* Works for about MIRROR_STEP_MS on the states of ENTRY that have no checksum.
 * Returns true if there is more to do.  The caller saves the catalog.
 */
bool sums_step (const struct mirror *mirror, struct entry *entry);

/* Compares all states with their checksums, and marks the damaged ones.  Rounds
 * continue meanwhile.  LINE is NULL, or a line whose other side waits.  Returns
 * the exit status.
 */
int sums_verify (struct mirror *mirror, struct line *line);

/* ------------------------------------------------------------------ sync.c */

/* Starts or stops the timer of the mirror NAME, also for later boots. */
bool sync_set_timer (const char *name, bool on);
/* Connects, and runs a round.  Returns the exit status. */
int sync_mirror (struct mirror *mirror, enum round_mode mode);

/* --------------------------------------------------------------- promote.c */

/* Saves the catalog.  If a step is left, a task lets the next boot continue. */
bool promote_save (const struct mirror *mirror);
/* Runs the steps that are left of returns and undos.  With ALL, also runs those
 * of promotions.  The caller holds the lock.
 */
bool promote_finish (const struct mirror *mirror, bool all);

#endif /* DUET_DUETCTL_CATALOG_H */
