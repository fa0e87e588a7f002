/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * verdict-internal.h: the stages of verdict_of, and what they share.
 */
#ifndef DUET_VERDICT_INTERNAL_H
#define DUET_VERDICT_INTERNAL_H

#include <stdlib.h>
#include <string.h>

#include "verdict.h"

/* The stages, in their order. */
void verdict_collect (struct verdict *verdict, const struct world *world);
/* Gives each problem its cause.  A problem with an excuse is no cause. */
void verdict_explain (struct verdict *verdict, const struct world *world);
void verdict_excuse (struct verdict *verdict, const struct world *world);
void verdict_measure_room (struct verdict *verdict, const struct world *world);
void verdict_write_notes (struct verdict *verdict, const struct world *world);

/* May what is known about COPY be from a restart of VOLUME that has ended? */
bool verdict_is_outdated (const struct world *world,
                          const struct world_volume *volume,
                          const struct world_copy *copy);
void verdict_add_note (struct verdict *verdict, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));

/* Returns ITEMS with room for one more than COUNT. */
static inline void *
grow (void *items, size_t count, size_t size)
{
  void *larger = reallocarray (items, count + 1, size);

  if (larger == NULL)
    abort ();
  return larger;
}

static inline bool
is_among (const char *kind, const char *const *kinds)
{
  while (*kinds != NULL && strcmp (*kinds, kind) != 0)
    kinds++;
  return *kinds != NULL;
}

#define IS_AMONG(kind, ...) \
  is_among (kind, (const char *const[]){ __VA_ARGS__, NULL })
#define HAS_KIND(problem, ...) IS_AMONG ((problem)->finding->kind, __VA_ARGS__)
/* These kinds mean that a volume lacks a copy. */
#define KINDS_OF_LACK          PROBLEM_DEGRADED, PROBLEM_DOWN, PROBLEM_ONE_COPY

static inline bool
is_about (const struct problem *problem, const char *subject)
{
  return strcmp (problem->finding->subject, subject) == 0;
}

/* Returns the path if PROBLEM is a folder that cannot be read, or else NULL. */
static inline const char *
find_unreadable_folder (const struct problem *problem)
{
  return HAS_KIND (problem, PROBLEM_UNREADABLE)
    ? strchr (problem->finding->subject, '/')
    : NULL;
}

static inline const struct world_volume *
find_volume (const struct world *world, const char *name)
{
  for (size_t i = 0; i < world->volume_count; i++)
    if (strcmp (world->volumes[i].name, name) == 0)
      return &world->volumes[i];
  return NULL;
}

/* Returns a bit for each host that has a copy of VOLUME. */
static inline unsigned
hosts_of (const struct world_volume *volume)
{
  unsigned hosts = 0;

  for (size_t i = 0; i < volume->copy_count; i++)
    hosts |= 1u << volume->copies[i].host;
  return hosts;
}

/* Returns the running job of KIND for the volume NAME, or NULL. */
static inline const struct world_job *
find_job (const struct world *world, enum job_kind kind, const char *name)
{
  for (size_t i = 0; i < world->job_count; i++)
    if (world->jobs[i].kind == kind && !world->jobs[i].has_ended &&
        strcmp (world->jobs[i].volume, name) == 0)
      return &world->jobs[i];
  return NULL;
}

#endif /* DUET_VERDICT_INTERNAL_H */
