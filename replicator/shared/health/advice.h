/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * advice.h: what the administrator of a cluster can do about a problem or a
 * refusal.  The message is made from this data, so a test that follows the data
 * tests the message.
 */
#ifndef DUET_ADVICE_H
#define DUET_ADVICE_H

#include <stddef.h>

enum advice_id {
  ADVICE_START_HOST,
  ADVICE_START_HOSTS,
  ADVICE_CHECK_TIMER,
  ADVICE_REMOVE_LOST,
  ADVICE_REMOVE_ANY_LOST,
  ADVICE_GIVE_UP,
  ADVICE_REMOVE_RUNNING,
  ADVICE_CONTINUE_REMOVAL,
  ADVICE_CONTINUE_CHANGE,
  ADVICE_CONTINUE_ADDITION,
  ADVICE_KEEP_HOST,
  ADVICE_ADD_HOST,
  ADVICE_ADD_WITNESS,
  ADVICE_SET_ROOM,
  ADVICE_SEPARATE,
  ADVICE_REPAIR,
  ADVICE_REPAIR_ELSEWHERE,
  ADVICE_OPEN_PORTS,
  ADVICE_FREE_SYSTEM_DISK,
  ADVICE_FREE_POOL,
  ADVICE_MOVE_GUESTS,
  ADVICE_VERIFY,
  ADVICE_DELETE_VOLUME,
  ADVICE_DELETE_FILES,
  ADVICE_MOVE_FILES,
  ADVICE_MOVE_LEFTOVER,
  ADVICE_TRUST_NAMES,
  ADVICE_REPEAT,
  ADVICE_REBUILD,
  ADVICE_MOVE_TO_POOL,
  ADVICE_UPGRADE_ETCD,
  ADVICE_REPLACE_DISK,
  ADVICE_CONTINUE_REPLACEMENT,
  ADVICE_CANCEL_ADDITION,
  ADVICE_APPLY,
  ADVICE_EDIT_ADDRESSES,
  ADVICE_CANCEL_JOB,
  ADVICE_COUNT
};

struct advice_step {
  enum advice_id id;
  const char *about;
};

/* A list of steps, with the least drastic one first.  NULL is an empty one. */
struct advice {
  struct advice *next;
  enum advice_id id;
  char about[]; /* the hosts, the volume or the path; can be "" */
};

enum { ADVICE_TEXT = 1200 };

#define CLEANUP_ADVICE __attribute__ ((cleanup (advice_free)))

/* Returns new advice: ADVISE ({ ADVICE_START_HOST, name }, ...). */
#define ADVISE(...)                                            \
  advice_new ((struct advice_step[]){ __VA_ARGS__ },           \
              sizeof ((struct advice_step[]){ __VA_ARGS__ }) / \
                sizeof (struct advice_step))
struct advice *advice_new (const struct advice_step *steps, size_t count);
/* These append the steps that *ADVICE does not have yet. */
void advice_add (struct advice **advice, enum advice_id id, const char *about);
void advice_extend (struct advice **advice, const struct advice *more);
void advice_free (struct advice **advice);

/* Returns the name that ID has in JSON. */
const char *advice_name (enum advice_id id);
/* Returns the command of STEP, or NULL if it has none.  The user replaces words
 * in capital letters.
 */
const char *advice_command (const struct advice *step, char text[ADVICE_TEXT]);
/* Returns the sentence of STEP, with its condition and its command. */
const char *advice_sentence (const struct advice *step, char text[ADVICE_TEXT]);
/* Appends each sentence of ADVICE that TEXT does not have yet.  If SIZE is too
 * small, the present text is cut, because half a command could do harm.
 */
void advice_append (char *text, size_t size, const struct advice *advice);

/* Returns the REASON of a node or proxy, with the name of its VOLUME in each
 * command, and with what these commands can lose.  Other hosts show it too, so
 * it also says where "here" and "there" are: on HOST, and on PEER, which may be
 * NULL.  The result is TEXT, or REASON if it has no command or VOLUME is "".
 */
const char *advice_complete (const char *reason, const char *volume,
                             const char *host, const char *peer,
                             char text[ADVICE_TEXT]);
/* The same without hosts, valid until the end of the enclosing block. */
#define ADVICE_FOR(reason, volume) \
  advice_complete (reason, volume, NULL, NULL, (char[ADVICE_TEXT]){ "" })

#endif /* DUET_ADVICE_H */
