/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * history.h: the load of a node in the last seconds, for its web page.  Only
 * one thread uses it.
 */
#ifndef DUET_HISTORY_H
#define DUET_HISTORY_H

#include <jansson.h>
#include <stdint.h>

struct engine;
struct history;

enum { HISTORY_SAMPLES = 300 };

/* Creates a history.  Returns NULL if there is no memory. */
struct history *history_new (void);
void history_free (struct history *history);

/* Takes a sample of ENGINE.  Call this about every second.  The first call only
 * reads the counters.
 */
void history_look (struct history *history, struct engine *engine);

/* Returns {"keys": [...], "samples": [[...], ...]} with the samples after
 * number AFTER, oldest first.  Returns all samples if AFTER is higher than the
 * newest number, because it comes from an earlier process.  Returns NULL if
 * there is no memory.
 */
json_t *history_json (const struct history *history, uint64_t after);

#endif /* DUET_HISTORY_H */
