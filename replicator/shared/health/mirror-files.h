/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * mirror-files.h: the files in a mirror's folder (mirrors.h) as structs.  The
 * field "exists" is false if a file is missing or cannot be read.
 */
#ifndef DUET_MIRROR_FILES_H
#define DUET_MIRROR_FILES_H

#include "base/lists.h"
#include "base/retain.h"

/* MIRRORS_SETTINGS.  "duetctl mirror add" writes it.  That command also uses
 * the struct for its options, so each setting can be missing.
 */
struct mirror_settings {
  bool exists;
  bool has_interval; /* false: the file is damaged */
  bool has_rate, has_ids;
  bool selects, takes_all; /* --volumes has names, or is empty */
  uint64_t interval_s, rate;
  struct retain_rules retain;
  struct strings volumes; /* the names that --volumes has chosen */
  struct strings ids;     /* the ids that these names have had */
  struct strings hosts;   /* only on the side that connects */
  const char *key_after; /* NULL, or the last retired host that lacks the key */
  const char *unknown;
};

struct mirror_volume {
  const char *id, *name, *copy, *error, *warning;
  uint64_t added;
  uint64_t newest, made; /* the newest state: its name, and its real time */
  uint64_t took_s, left_bytes, left_s;
  bool is_deleted, is_promoted;
};

VECTOR (mirror_volumes, struct mirror_volume);

/* MIRRORS_REPORT.  Its times are those of the mirror's clock. */
struct mirror_report {
  bool exists;
  bool has_volumes; /* false: the file is damaged */
  bool has_retired; /* the mirror has got a record */
  struct mirror_volumes volumes;
  struct strings retired; /* ids of hosts */
  struct strings logins;  /* the hosts of the source that can log in as root */
  uint64_t time, interval_s;
  uint64_t received;   /* by the clock of the pair; 0 at the mirror */
  const char *error;   /* of the last connection */
  const char *warning; /* NULL, or one for all volumes */
  const char *unknown;
};

/* MIRRORS_VERIFIED. */
struct mirror_verified {
  uint64_t time;       /* 0: the comparison did not finish */
  const char *problem; /* or NULL */
};

SCHEMA_DECLARE (mirror_settings);
SCHEMA_DECLARE (mirror_report);
SCHEMA_DECLARE (mirror_verified);

#endif /* DUET_MIRROR_FILES_H */
