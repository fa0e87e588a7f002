/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * entry.h: what the catalog knows of one copy.  A text that is not set is "".
 * The entry owns its JSON values.  "Run time" is explained in retain.h.
 */
#ifndef DUET_DUETCTL_MIRROR_ENTRY_H
#define DUET_DUETCTL_MIRROR_ENTRY_H

#include <stddef.h>

#include "base/json-lists.h"
#include "conf/conf.h"
#include "life.h"

enum { ENTRY_TEXT = 2 * CONF_VOLUME }; /* a group, or a snapshot's name */

/* In a return, the pair has entries too.  They exist only in memory. */
struct arrival {
  char found[CONF_VOLUME];   /* the volume that gets the data, if it exists */
  char last[ENTRY_TEXT];     /* its list of the changes since the last return */
  char rollback[ENTRY_TEXT]; /* the snapshot of its old content */
  bool resumes;              /* an interrupted command has created that */
  uint64_t old_size;
  uint64_t used_bytes, changed_bytes; /* for the estimate of needed_bytes */
  uint64_t needed_bytes;              /* on each host */
  char pool[CONF_VOLUME];
  char hosts[2 * CONF_HOST]; /* in a cluster: for "duetctl create --to" */
};

struct entry {
  /* The volume on the pair.  The id is "" if it is unknown. */
  char id[ID_TEXT], volume[CONF_VOLUME], group[ENTRY_TEXT];
  json_t *settings;        /* NULL, or its own lines of VOLUME.conf */
  char only_on[CONF_HOST]; /* the host that has it, unless both have it */
  uint64_t added, deleted; /* the times of these events on the pair, or 0 */
  uint64_t deleted_run_s, expires_run_s; /* run times, or 0 */
  bool is_written; /* the pair has written it since its last round or return */

  /* The copy. */
  char copy[CONF_VOLUME], node[ID_TEXT];
  char copy_id[ID_TEXT]; /* its own volume id, which a promotion keeps */
  json_t *segments;      /* what it contains now (transfer.h) */
  bool is_writing;       /* it may differ from the newest state */
  bool compares;         /* the next state is compared in full */

  /* The states.  The arrays have their times. */
  json_t *states;   /* the complete ones, in order of creation */
  json_t *dropped;  /* snapshots that are to be deleted */
  json_t *compared; /* those that were compared in full */
  json_t *born;     /* by name: the run time at the creation */
  json_t *kept_for; /* by name: the copy of its group that needs the state */
  json_t *used;     /* the names of earlier states (retain.h) */
  json_t *warning;  /* NULL, or what is missing in the newest state */
  uint64_t made;    /* what the clock showed for the newest state, or 0 */
  uint64_t damaged; /* the number of damaged states */
  bool has_lost_states;
  struct {
    uint64_t time, base, offset, value;
  } summing; /* the progress of sums.c; the time is 0 if there is none */

  /* The last round, and the running one. */
  json_t *error;     /* or NULL */
  bool has_duration; /* false before the first round, and after a return */
  uint64_t took_s, left_bytes, left_s;
  uint64_t written_bytes; /* by the last transfer; is not stored */

  /* A promotion, and its return. */
  char promoted[CONF_VOLUME]; /* the name of the promoted volume */
  enum life_phase step;       /* that must run next, or LIFE_NO_STEP */
  uint64_t step_state;        /* the state that was promoted */
  bool is_returning;          /* a return may have begun to write on the pair */
  bool saves_returns;         /* migrate/old-mirror.c need not rescue it */
  bool is_doubtful;           /* the content that is rescued may be a mixture */
  bool is_late;               /* it was written after its return */
  uint64_t late_state;        /* the state with these writes */

  struct arrival arrival;
  json_t *stored; /* keeps the keys that this release does not know */
};

/* Parses STORED.  If that is NULL, the entry is empty. */
struct entry *entry_new (json_t *stored);
void entry_free (struct entry *entry);
/* Parses entry->stored again, after a change of it. */
void entry_reload (struct entry *entry);
/* Can STORED be parsed, and are its names safe in a path? */
bool entry_is_valid (const json_t *stored);
/* Returns ENTRY as the catalog stores it.  The entry owns the result. */
json_t *entry_json (struct entry *entry);

#define entry_is_promoted(entry) ((entry)->promoted[0] != '\0')
/* FIELD is an array.  It gets valid UTF-8, even if TEXT is too long for it. */
#define entry_set_text(field, text) \
  entry_copy_text (field, sizeof (field), text)
void entry_copy_text (char *field, size_t size, const char *text);
/* Frees *FIELD, and moves VALUE there.  Either may be NULL. */
void entry_set_value (json_t **field, json_t *value);

/* A list does not own its entries. */
struct entry_list {
  struct entry **at;
  size_t count;
};

#define entry_list_auto_t \
  struct entry_list __attribute__ ((cleanup (entry_list_clear)))

/* Like list_foreach.  LIST is a pointer. */
#define entry_foreach(one, list)                         \
  for (size_t one##_i = 0, one##_n = 0;                  \
       one##_i == one##_n++ && one##_i < (list)->count;) \
    for (struct entry *one = (list)->at[one##_i]; one##_i < one##_n; one##_i++)

void entry_list_add (struct entry_list *list, struct entry *entry);
void entry_list_clear (struct entry_list *list);
/* Finds the first entry that has TEXT in FIELD.  "" matches nothing. */
#define entry_find(list, field, text) \
  entry_find_at (list, offsetof (struct entry, field), text)
struct entry *entry_find_at (const struct entry_list *list, size_t offset,
                             const char *text);

#endif /* DUET_DUETCTL_MIRROR_ENTRY_H */
