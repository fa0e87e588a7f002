/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * paths.h: the network paths to one host.  Each path is a name or an address of
 * that host, and the first path is the preferred one.  The caller finds out
 * whether a path works.  This file records the results, and selects paths.
 *
 * Only one thread at a time may use a struct paths.
 */
#ifndef DUET_PATHS_H
#define DUET_PATHS_H

#include <stdint.h>

#include "lookup.h"

enum {
  PATHS_MAX = 4,
  PATHS_ALL = (1 << PATHS_MAX) - 1,  /* a set of paths has a bit for each */
  PATHS_TEXT = LOOKUP_HOST_MAX + 32, /* more than any valid HOST:PORT */
  PATHS_CHECK_MS = 2000,             /* interval between two tests of a path */
};

struct paths_text {
  size_t count;
  char items[PATHS_MAX][PATHS_TEXT];
};

/* Splits TEXT at its commas.  Returns false if it has too many items. */
bool paths_split (const char *text, struct paths_text *list);

enum paths_state { PATHS_UNKNOWN, PATHS_UP, PATHS_DOWN };

struct paths {
  size_t count;
  struct paths_entry {
    struct lookup *lookup;
    enum paths_state state;
    uint64_t up_ms;     /* since when the path is up */
    uint64_t failed_ms; /* when a connection last failed on it; 0: never */
    unsigned doublings; /* of the time for which it must be up again */
  } list[PATHS_MAX];
};

/* Adds a path, which then owns LOOKUP.  Returns false if LOOKUP is NULL. */
bool paths_add (struct paths *paths, struct lookup *lookup);
void paths_free (struct paths *paths);

/* These call the function of lookup.h for each path. */
void paths_refresh (struct paths *paths);
bool paths_first_is_pending (const struct paths *paths);
const char *paths_error (const struct paths *paths);

/* Copies the addresses of the paths in SET, and returns their number.  Paths
 * that are down come last.
 */
size_t paths_addresses (const struct paths *paths, unsigned set,
                        struct lookup_address addresses[LOOKUP_ADDRESSES]);

/* Returns the path that has ADDRESS, or -1.  The port is ignored.  A single
 * path has every address.
 */
int paths_find (const struct paths *paths,
                const struct lookup_address *address);

/* Records the result of a test of PATH.  NOW_MS is the time of clock_ms. */
void paths_tested (struct paths *paths, int path, bool works, uint64_t now_ms);
/* Records that a connection has failed on PATH. */
void paths_failed (struct paths *paths, int path, uint64_t now_ms);

/* Returns the set of paths that are preferred to CURRENT, and that have been up
 * for long enough to return to them.
 */
unsigned paths_better (const struct paths *paths, int current, uint64_t now_ms);

#endif /* DUET_PATHS_H */
