/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * entry.h: what the catalog knows of one copy.  A text that is not set is "",
 * unless it says NULL.  "Run time" is explained in retain.h.
 */
#ifndef DUET_DUETCTL_MIRROR_ENTRY_H
#define DUET_DUETCTL_MIRROR_ENTRY_H

#include <stddef.h>

#include "base/lists.h"
#include "conf/conf.h"
#include "life.h"

enum { ENTRY_TEXT = 2 * CONF_VOLUME }; /* a group, or a snapshot's name */

/* See transfer.h. */
struct segment {
  uint64_t end, time;
};

/* A range of times that contains names of states. */
struct span {
  uint64_t first, last;
};

VECTOR (segments, struct segment);
VECTOR (spans, struct span);
SCHEMA_DECLARE (spans);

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
  struct pairs settings;   /* its own lines of VOLUME.conf */
  bool has_settings;       /* they are known */
  char only_on[CONF_HOST]; /* the host that has it, unless both have it */
  uint64_t added, deleted; /* the times of these events on the pair, or 0 */
  uint64_t deleted_run_s, expires_run_s; /* run times, or 0 */
  bool is_written; /* the pair has written it since its last round or return */

  /* The copy. */
  char copy[CONF_VOLUME], node[ID_TEXT];
  char copy_id[ID_TEXT];    /* its own volume id, which a promotion keeps */
  struct segments segments; /* what it contains now (transfer.h) */
  bool is_writing;          /* it may differ from the newest state */
  bool compares;            /* the next state is compared in full */

  /* The states.  The vectors have their times. */
  struct numbers states;   /* the complete ones, in order of creation */
  struct numbers dropped;  /* snapshots that are to be deleted */
  struct numbers compared; /* those that were compared in full */
  struct counts born;      /* by name: the run time at the creation */
  struct pairs kept_for;   /* by name: the copy of its group that needs it */
  struct spans used;       /* the names of earlier states (spans.h) */
  const char *warning;     /* NULL, or what is missing in the newest state */
  uint64_t made;    /* what the clock showed for the newest state, or 0 */
  uint64_t damaged; /* the number of damaged states */
  bool has_lost_states;
  struct summing {
    uint64_t time, base, offset, value;
  } summing; /* the progress of sums.c; the time is 0 if there is none */

  /* The last round, and the running one. */
  const char *error; /* or NULL */
  bool has_duration; /* false before the first round, and after a return */
  uint64_t took_s, left_bytes, left_s;
  uint64_t written_bytes; /* by the last transfer; is not stored */

  /* A promotion, and its return. */
  char promoted[CONF_VOLUME]; /* the name of the promoted volume */
  char step[ENTRY_TEXT];      /* that must run next; life.c has the names */
  uint64_t step_state;        /* the state that was promoted */
  bool is_returning;          /* a return may have begun to write on the pair */
  bool saves_returns;         /* migrate/old-mirror.c need not rescue it */
  bool is_doubtful;           /* the content that is rescued may be a mixture */
  bool is_late;               /* it was written after its return */
  uint64_t late_state;        /* the state with these writes */

  struct arrival arrival;
  const char *unknown; /* keeps the keys that this release does not know */
};

/* A stored entry is valid only if its names are safe in a path. */
SCHEMA_DECLARE (entry);

struct entry *entry_new (void);
void entry_free (struct entry *entry);

#define entry_is_promoted(entry) ((entry)->promoted[0] != '\0')
/* FIELD is an array.  It gets valid UTF-8, even if TEXT is too long for it. */
#define entry_set_text(field, text) \
  entry_copy_text (field, sizeof (field), text)
void entry_copy_text (char *field, size_t size, const char *text);

/* Only the catalog's list owns its entries. */
VECTOR (entry_list, struct entry *);
extern const struct schema entry_list_schema;

#define entry_list_auto_t \
  struct entry_list __attribute__ ((cleanup (entry_list_clear)))

/* Declares ONE, which is each entry in turn.  LIST is a pointer. */
#define entry_foreach(one, list)                         \
  for (size_t one##_i = 0, one##_n = 0;                  \
       one##_i == one##_n++ && one##_i < (list)->count;) \
    for (struct entry *one = (list)->at[one##_i]; one##_i < one##_n; one##_i++)

/* Frees the list, but no entry. */
void entry_list_clear (struct entry_list *list);
/* Finds the first entry that has TEXT in FIELD.  "" matches nothing. */
#define entry_find(list, field, text) \
  entry_find_at (list, offsetof (struct entry, field), text)
struct entry *entry_find_at (const struct entry_list *list, size_t offset,
                             const char *text);

/* If a return or an undo has left content that is in no state, gives ENTRY of a
 * catalog the step that saves it.  Returns true if it has changed ENTRY.
 */
bool old_return_rescue (struct entry *entry);

#endif /* DUET_DUETCTL_MIRROR_ENTRY_H */
