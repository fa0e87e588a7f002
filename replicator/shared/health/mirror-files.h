/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * mirror-files.h: the files in a mirror's folder (mirrors.h) as structs.  A
 * struct borrows its pointers from the file's content, which may be NULL.  If a
 * key is missing, a field is 0, false or NULL.  A text is "", unless it says
 * NULL.
 */
#ifndef DUET_MIRROR_FILES_H
#define DUET_MIRROR_FILES_H

#include <jansson.h>
#include <stdint.h>

/* MIRRORS_SETTINGS.  "duetctl mirror add" writes it. */
struct mirror_settings {
  bool is_valid;
  uint64_t interval_s, rate;
  json_t *retain;  /* see duetctl/mirror/retain.h */
  json_t *volumes; /* the names that --volumes has chosen; NULL: all volumes */
  json_t *ids;     /* the ids that these names have had */
  json_t *hosts;   /* only on the side that connects */
  const char *key_after; /* the last retired host that cannot have the key */
};

/* MIRRORS_REPORT.  Its times are those of the mirror's clock. */
struct mirror_report {
  json_t *volumes; /* for mirror_file_volume; NULL: the file is damaged */
  json_t *retired; /* ids of hosts */
  json_t *logins;  /* the hosts of the source that can log in as root */
  uint64_t time, interval_s;
  uint64_t received;   /* by the clock of the pair; 0 at the mirror */
  const char *error;   /* of the last connection */
  const char *warning; /* NULL, or one for all volumes */
};

struct mirror_volume {
  const char *id, *name, *copy, *error, *warning;
  uint64_t added;
  uint64_t newest, made; /* the newest state: its name, and its real time */
  uint64_t took_s, left_bytes, left_s;
  bool is_deleted, is_promoted;
};

/* MIRRORS_VERIFIED. */
struct mirror_verified {
  uint64_t time;       /* 0: the comparison did not finish */
  const char *problem; /* or NULL */
};

struct mirror_settings mirror_file_settings (const json_t *content);
struct mirror_report mirror_file_report (const json_t *content);
struct mirror_volume mirror_file_volume (const json_t *volume);
struct mirror_verified mirror_file_verified (const json_t *content);
/* Return one of the VOLUMES of a report, or NULL.  "" matches nothing. */
json_t *mirror_file_find_id (const json_t *volumes, const char *id);
json_t *mirror_file_find_copy (const json_t *volumes, const char *copy);

/* The reverse.  An error or a warning may be NULL. */
json_t *mirror_file_pack_report (struct mirror_report report);
json_t *mirror_file_pack_volume (struct mirror_volume volume);
json_t *mirror_file_pack_verified (struct mirror_verified verified);
/* Sets "received", "error" and "warning" in the report CONTENT, if CHANGES has
 * them.  Returns false if CONTENT is no object.
 */
bool mirror_file_amend_report (json_t *content, struct mirror_report changes);

#endif /* DUET_MIRROR_FILES_H */
