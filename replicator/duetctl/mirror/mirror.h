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

#include <limits.h>

#include "base/json-values.h"
#include "conf/mirrors.h"
#include "conf/pools.h"
#include "duetctl/commands.h"
#include "duetctl/host/nbd-reader.h"
#include "duetctl/volume/volumes.h"

enum {
  MIRROR_NAME = 25,  /* longest name, with its zero byte */
  MIRROR_TIME = 32,  /* the name of a state */
  MIRROR_FORMAT = 2, /* of the catalog */
  MIRROR_VOLUMES_MAX = 200,
  MIRROR_STATES_MAX = 240, /* leaves room for held states */
  MIRROR_SEGMENTS = 8,     /* most snapshots that a copy can depend on */
  MIRROR_STEP_MS = 5000,   /* time between two checkpoints */
};

#define MIRROR_SETTINGS "settings.json"
#define MIRROR_CATALOG  "catalog.json"

/* Like json_array_foreach, but declares ITEM and its index ITEM_i. */
#define mirror_foreach(item, list)                                            \
  for (size_t item##_i = 0, item##_n = 0;                                     \
       item##_i == item##_n++ && item##_i < json_array_size (list);)          \
    for (json_t *item = json_array_get (list, item##_i); item##_i < item##_n; \
         item##_i++)

/* A mirror, as one machine knows it. */
struct mirror {
  const char *name;
  json_t *settings; /* NULL if the mirror was removed */
  json_t *catalog;  /* NULL on the pair */
  FILE *lock;       /* NULL unless this process has the lock */
  bool is_format_1; /* the catalog is still on the system disk */
  bool lacks_disk;  /* the data disk is new, or is not mounted */
};

/* Like json_auto_t, these types are released at the end of their scope. */
#define mirror_auto_t struct mirror __attribute__ ((cleanup (mirror_close)))
#define conf_auto_t \
  struct volume_conf __attribute__ ((cleanup (mirror_free_conf)))
void mirror_free_conf (struct volume_conf **conf);

/* ----------------------------------------------------------------- files.c */

/* Formats a text, which is valid until the end of the enclosing block. */
#define mirror_text(...) mirror_format ((char[PATH_MAX]){ "" }, __VA_ARGS__)
char *mirror_format (char text[PATH_MAX], const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
/* The path of FILE in the mirror's folder on the system disk. */
#define mirror_path(name, file) \
  mirror_text (MIRRORS_FOLDER "/%s/%s", name, file)

bool mirror_check_name (const char *name);
/* For mirror_read, the mirror need not exist.  For mirror_open_catalog, this
 * machine must be the mirror.
 */
bool mirror_read (struct mirror *mirror, const char *name);
bool mirror_open (struct mirror *mirror, const char *name);
bool mirror_open_catalog (struct mirror *mirror, const char *name);
void mirror_close (struct mirror *mirror);

bool mirror_exists (const char *path);
/* Returns an array with the paths that match PATTERN. */
json_t *mirror_glob (const char *pattern);
/* Returns NULL without a message if the file cannot be read. */
json_t *mirror_load (const char *path);
/* These functions replace a file durably, and create its folders.  If the
 * content is NULL, they delete the file.
 */
bool mirror_save_text (const char *path, const char *text, mode_t mode);
bool mirror_save (const char *path, const json_t *content);
/* Deletes a folder with its content, durably. */
bool mirror_remove (const char *path);

/* One process at a time works on a mirror.  With WAIT, asks a running round to
 * stop, and waits for it.  Reads the files again.  If another process has the
 * lock, returns false without a message.
 */
bool mirror_lock (struct mirror *mirror, bool wait);
void mirror_unlock (struct mirror *mirror);
/* Does another process wait in mirror_lock? */
bool mirror_is_wanted (const struct mirror *mirror);

/* The name of a state is its time in UTC, such as 2026-03-01T12:00:05Z. */
#define mirror_time_text(time) \
  mirror_format_time (time, (char[MIRROR_TIME]){ "" })
const char *mirror_format_time (uint64_t time, char text[MIRROR_TIME]);
/* Returns 0 if TEXT is not the name of a state. */
uint64_t mirror_time_of (const char *text);

#define mirror_has(object, key) (json_object_get (object, key) != NULL)
#define mirror_set_number(object, key, value) \
  json_object_set_new (object, key, number_json (value))
/* Does the array LIST contain this string, or this number? */
bool mirror_has_text (const json_t *list, const char *text);
bool mirror_has_time (const json_t *list, uint64_t time);
/* Returns 0 if LIST has no number at the index I. */
uint64_t mirror_number_at (const json_t *list, size_t i);
/* Finds the object in LIST that has TEXT at KEY.  "" matches nothing. */
json_t *mirror_find (const json_t *list, const char *key, const char *text);
/* Returns the value at KEY, which is set to FRESH if missing.  Frees FRESH. */
json_t *mirror_child (json_t *object, const char *key, json_t *fresh);
/* Splits a list with commas into an array. */
json_t *mirror_split (const char *list);

/* ------------------------------------------------------------------ sync.c */

/* Checks the states of all mirrors here.  Returns the exit status. */
int mirror_verify_all (void);

/* ------------------------------------------------------------------ show.c */

/* Prints the age of each volume at each mirror, for duetctl list. */
void mirror_show_ages (void);

/* The speed of one transfer. */
struct mirror_progress {
  uint64_t began_ms, total_bytes, left_bytes;
};
/* Returns the estimated seconds until the end, or 0 if they are unknown. */
uint64_t mirror_time_left (const struct mirror_progress *progress);
/* Does nothing unless the output is a terminal. */
void mirror_show_progress (const char *volume,
                           const struct mirror_progress *progress);

/* ------------------------------------------------------------------ node.c */

/* Returns the index of this machine among the nodes of VOLUME, or -1. */
int mirror_this_node (const char *volume);

/* Connects to EXPORT at the node.  Returns NULL without a message. */
struct nbd_handle *mirror_connect (const char *volume, const char *export);
void mirror_disconnect (struct nbd_handle *nbd);
bool mirror_has_peer (const char *volume);
/* Checks that VOLUME has no client.  VIA reaches its peer, or is NULL. */
bool mirror_check_idle (const char *volume, const char *via);
/* Is VOLUME known to be as it was at SNAPSHOT? */
bool mirror_is_unchanged (const char *volume, const char *snapshot);
json_t *mirror_status (const char *volume);
/* Returns the array that "duetctl snapshot list --json" prints. */
json_t *mirror_snapshots (const char *volume);
/* WHAT is "create", "delete" or "release". */
bool mirror_snapshot (const char *volume, const char *what, const char *name);
/* Begins a rollback to the snapshot NAME, or ends it if NAME is "".  Unless
 * SIZE is 0, the volume gets that size, even a smaller one.
 */
bool mirror_set_rollback (const char *volume, const char *name, uint64_t size);
/* Runs duetctl with these words on this machine, and shows only its errors. */
#define mirror_duetctl(...)                                              \
  (run_limited ((const char *[]){ "/proc/self/exe", __VA_ARGS__, NULL }, \
                RUN_ERRORS, 0) == EXIT_OK)
/* Creates the snapshot that the linked clones of a template need, if VOLUME is
 * a template of Proxmox VE.
 */
void mirror_restore_template (const char *volume);

#endif /* DUET_DUETCTL_MIRROR_H */
