/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-read.c: serves clients that read a snapshot.  A client can read the
 * whole snapshot, or only the ranges that changed since an older snapshot.
 * These connections bypass the core.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"
#include "exportname.h"

static int
ignore (void *opaque, uint64_t offset, uint64_t length)
{
  (void) opaque;
  (void) offset;
  (void) length;
  return 0;
}

/* Returns the id of snapshot OLD, if the changes between OLD and snapshot ID
 * are known.  Otherwise returns 0 with a message in ERROR.
 */
static uint64_t
open_since (struct engine *engine, const char *old, uint64_t id, char *error,
            size_t error_size)
{
  struct snapshots *snapshots = engine->snapshots.store;
  struct snapshot_info info;

  if (engine_find_snapshot_here (engine, old, &info, error, error_size) == 0 &&
      snapshots_changes (snapshots,
                         (struct snapshot_interval){ info.label.id, id },
                         (struct snapshot_range){ 0, 0 }, ignore, NULL) == 0)
    return info.label.id;
  if (errno == ENOTUNIQ) {
    engine_note_refusal (error);
    return 0;
  }
  snprintf (error, error_size,
            "this node does not know what was written since \"%s\": %s", old,
            errno == ENOENT     ? "it has no such snapshot"
              : errno == EINVAL ? "that snapshot is the newer one"
                                : "the list of changes is lost");
  return 0;
}

struct engine_conn *
engine_open_snapshot (struct engine *engine, const char *names, char *error,
                      size_t error_size)
{
  struct snapshots *snapshots = engine->snapshots.store;
  struct engine_conn *conn;
  struct snapshot_info info;
  const char *old = strchr (names, '/');
  char name[SNAPSHOT_NAME];
  uint64_t since = 0;

  engine_note_refusal (NULL);
  snprintf (name, sizeof name, "%.*s", (int) strcspn (names, "/"), names);
  if (engine_find_snapshot_here (engine, name, &info, error, error_size) ==
      -1) {
    if (errno == ENOTUNIQ)
      engine_note_refusal (error);
    return NULL;
  }
  if (snapshots_add_reader (snapshots, info.label.id) == -1) {
    snprintf (error, error_size, "the snapshot \"%s\" cannot be read: %s", name,
              info.state == SNAPSHOT_RELEASED ? "its content was released"
                : info.state == SNAPSHOT_LOST ? "it is lost"
                                              : strerror (errno));
    return NULL;
  }
  snprintf (error, error_size, "out of memory");
  if (old != NULL)
    since = open_since (engine, old + 1, info.label.id, error, error_size);
  conn = old != NULL && since == 0 ? NULL : calloc (1, sizeof *conn);
  if (conn == NULL) {
    snapshots_remove_reader (snapshots, info.label.id);
    return NULL;
  }
  conn->engine = engine;
  conn->snapshot = info.label.id;
  conn->since = since;
  conn->label = info.label;
  conn->size = info.size;
  return conn;
}

void
engine_close_snapshot (struct engine_conn *conn)
{
  snapshots_remove_reader (conn->engine->snapshots.store, conn->snapshot);
  free (conn);
}

uint64_t
engine_conn_size (const struct engine_conn *conn)
{
  return conn->snapshot != 0 ? conn->size : engine_size (conn->engine);
}

bool
engine_conn_is_granted (const struct engine_conn *conn)
{
  return conn->is_granted;
}

/* Writes a snapshot's export description to TEXT, and returns its length. */
static int
describe_label (const struct snapshot_label *label, char *text)
{
  return snprintf (text, EXPORTNAME_DESCRIPTION_MAX,
                   "duet/1 snapshot=%s id=%016llx made=%llu", label->name,
                   (unsigned long long) label->id,
                   (unsigned long long) label->made_ms);
}

int
engine_list_snapshots (struct engine *engine,
                       int (*add) (void *opaque, const char *name,
                                   const char *text),
                       void *opaque)
{
  const struct engine_snapshot_list *local = &engine->snapshots.local;
  char text[EXPORTNAME_DESCRIPTION_MAX];
  int r = 0;

  pthread_mutex_lock (&engine->lock);
  for (uint32_t i = 0; i < local->count && r == 0; i++)
    if (local->list[i].state == SNAPSHOT_KEPT) {
      describe_label (&local->list[i].label, text);
      r = add (opaque, local->list[i].label.name, text);
    }
  pthread_mutex_unlock (&engine->lock);
  return r;
}

void
engine_conn_describe (const struct engine_conn *conn, char *text)
{
  int length;

  if (conn->snapshot == 0) {
    engine_describe_to (
      conn->engine,
      &(struct engine_open_result){ .turn = conn->turn,
                                    .gen = conn->gen,
                                    .rival = conn->rival,
                                    .is_granted = conn->is_granted },
      text);
    return;
  }
  length = describe_label (&conn->label, text);
  if (conn->since == 0)
    return;
  bool is_void = snapshots_is_void (
    conn->engine->snapshots.store,
    (struct snapshot_interval){ conn->since, conn->snapshot });

  snprintf (text + length, EXPORTNAME_DESCRIPTION_MAX - (size_t) length,
            " since=%016llx%s", (unsigned long long) conn->since,
            is_void ? EXPORTNAME_VOID : "");
}

bool
engine_conn_is_diff (const struct engine_conn *conn)
{
  return conn->since != 0;
}

/* Ranges that were written between two snapshots.  They are collected first,
 * and their extents are looked up afterwards.
 */
struct changed_ranges {
  uint64_t first, end;
  uint32_t count;
  struct snapshot_range list[ENGINE_RANGES];
  bool stopped; /* gather_range ended the iteration on purpose */
};

static int
gather_range (void *opaque, uint64_t offset, uint64_t length)
{
  struct changed_ranges *ranges = opaque;
  uint64_t end = offset + length;

  ranges->stopped = ranges->count == ENGINE_RANGES;
  if (ranges->stopped)
    return -1;
  if (offset < ranges->first)
    offset = ranges->first;
  if (end > ranges->end)
    end = ranges->end;
  ranges->list[ranges->count++] = (struct snapshot_range){ offset,
                                                           end - offset };
  return 0;
}

/* Passes extents on, and remembers where they end. */
struct extent_report {
  const struct engine_extent_calls *calls;
  uint64_t end;
};

static int
report_extent (void *opaque, uint64_t offset, uint64_t length, bool hole)
{
  struct extent_report *report = opaque;

  report->end = offset + length;
  return report->calls->extent (report->calls->opaque, offset, length, hole);
}

int
engine_changed_extents (struct engine_conn *conn, uint64_t length,
                        uint64_t offset,
                        const struct engine_extent_calls *calls)
{
  struct snapshots *snapshots = conn->engine->snapshots.store;
  struct changed_ranges ranges = { .first = offset, .end = offset + length };
  struct snapshot_interval interval = { conn->since, conn->snapshot };
  struct extent_report report = { .calls = calls };

  WATCH_REQUEST (conn->engine);
  if (snapshots_changes (snapshots, interval,
                         (struct snapshot_range){ offset, length },
                         gather_range, &ranges) == -1 &&
      !ranges.stopped)
    return -1;
  for (uint32_t i = 0; i < ranges.count; i++) {
    const struct snapshot_range *range = &ranges.list[i];

    if (range->offset > offset &&
        calls->unchanged (calls->opaque, offset, range->offset - offset) == -1)
      return -1;
    offset = range->offset + range->length;
    if (snapshots_extents (snapshots, conn->snapshot, *range, report_extent,
                           &report) == -1)
      return -1;
    /* Extents must follow each other without a gap.  If only a part of the
     * range was reported, the client asks again for the rest.
     */
    if (report.end < offset)
      return 0;
  }
  if (ranges.count == ENGINE_RANGES || offset == ranges.end)
    return 0;
  return calls->unchanged (calls->opaque, offset, ranges.end - offset);
}

bool
engine_conn_writable (const struct engine_conn *conn)
{
  return conn->snapshot == 0;
}
