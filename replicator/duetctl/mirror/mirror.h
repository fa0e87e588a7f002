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
#include <sys/types.h>

#include "base/json-values.h"
#include "conf/mirrors.h"
#include "duetctl/commands.h"

enum {
  MIRROR_NAME = 25,  /* longest name, with its zero byte */
  MIRROR_TIME = 32,  /* the name of a state */
  MIRROR_FORMAT = 1, /* of the catalog */
  MIRROR_VOLUMES_MAX = 200,
  MIRROR_STATES_MAX = 240, /* leaves room for the snapshots of a promotion */
  MIRROR_SEGMENTS = 8,     /* most snapshots that a copy can depend on */
  MIRROR_STEP_MS = 5000,   /* time between two checkpoints */
};

#define MIRROR_SETTINGS "settings.json"
#define MIRROR_CATALOG  "catalog.json"

/* A mirror, as one machine knows it. */
struct mirror {
  const char *name;
  json_t *settings; /* NULL if the mirror was removed */
  json_t *catalog;  /* NULL on the pair */
};

/* ---------------------------------------------------------------- files.c */

bool mirror_check_name (const char *name);
bool mirror_open (struct mirror *mirror, const char *name);
/* Like mirror_open, for a command that works only at the mirror. */
bool mirror_open_catalog (struct mirror *mirror, const char *name);
void mirror_close (struct mirror *mirror);

/* Returns the path of FILE in the mirror's folder. */
const char *mirror_path (const char *name, const char *file,
                         char path[PATH_MAX]);
/* These functions replace FILE durably, and create its folders. */
bool mirror_save_text (const char *name, const char *file, const char *text,
                       mode_t mode);
bool mirror_save (const char *name, const char *file, const json_t *content);
/* Returns NULL without a message if FILE cannot be read. */
json_t *mirror_load (const char *name, const char *file);

/* One process at a time works on a mirror.  With WAIT, asks a running round to
 * stop, and waits for it.  Reads the catalog again.  Returns a descriptor that
 * holds the lock, or -1; errno is EWOULDBLOCK if another process has it.
 */
int mirror_lock (struct mirror *mirror, bool wait);
/* Does another process wait in mirror_lock? */
bool mirror_is_wanted (const struct mirror *mirror);

/* The name of a state is its time in UTC, such as 2026-03-01T12:00:05Z. */
const char *mirror_time_text (uint64_t time, char text[MIRROR_TIME]);
/* Returns 0 if TEXT is not the name of a state. */
uint64_t mirror_time_of (const char *text);

/* Does the array LIST contain this string, or this number? */
bool mirror_has_text (const json_t *list, const char *text);
bool mirror_has_time (const json_t *list, uint64_t time);
/* Returns 0 if LIST has no number at the index I. */
uint64_t mirror_number_at (const json_t *list, size_t i);
/* Splits a list with commas into an array. */
json_t *mirror_split (const char *list);
void mirror_set_number (json_t *object, const char *key, uint64_t value);

/* ----------------------------------------------------------------- show.c */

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

#endif /* DUET_DUETCTL_MIRROR_H */
