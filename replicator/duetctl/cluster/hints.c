/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * hints.c: notes where the guests run, and suggests "duetctl rebalance".  A
 * hint appears only if that command would act on it.
 */
#include "base/clock.h"
#include "duetctl/decide/hint.h"
#include "health/proxy-ask.h"
#include "queue.h"

#define ADVICE "To see a plan, run: duetctl rebalance"

/* Adds the time and the reads since this host's previous REPORT. */
static struct typed_guest
follow_remote_guest (const json_t *report, const char *key, const char *name)
{
  struct typed_guest last = queue_record_guest_of (
    json_object_get (typed_report (report).guests, key));
  uint64_t now_ms = clock_ms (), rate = queue_record_read_rate (report, name);
  uint64_t passed_ms = last.clock_ms != 0 ? now_ms - last.clock_ms : 0;

  return (struct typed_guest){ now_ms, last.remote_ms + passed_ms,
                               last.read_bytes + rate * passed_ms / 1000 };
}

json_t *
hints_describe_guests (const struct cluster *cluster, const json_t *last)
{
  CLEANUP_FREE char *used = proxy_ask_connections ();
  json_t *guests = json_object ();

  vector_foreach (entry, cluster->record.volumes) {
    struct typed_guest guest = { .clock_ms = 0 };

    if (proxy_ask_count_clients (used, entry->name) == 0)
      continue;
    if (!entry_has_host (entry, cluster->me))
      guest = follow_remote_guest (last, entry->key, entry->name);
    json_object_set_new (guests, entry->key, queue_record_guest (&guest));
  }
  return guests;
}

/* ---------------------------------------------------------------- the hints */

static bool
is_remote_and_busy (const struct cluster *cluster, const char *key, int host)
{
  const json_t *report = json_object_get (cluster->reports,
                                          view_host (cluster, host));
  struct typed_guest guest = queue_record_guest_of (
    json_object_get (typed_report (report).guests, key));

  return hint_is_remote_and_busy (guest.remote_ms, guest.read_bytes);
}

/* Sets a bit in *EMPTY for each host that is empty.  Returns true if there is
 * such a host, or such a guest.
 */
static bool
find_candidates (const struct cluster *cluster, unsigned *empty)
{
  bool has_guest = false;

  *empty = hint_find_empty_hosts (&cluster->view);
  view_foreach (volume, &cluster->view)
    for (int i = 0; i < cluster->view.host_count; i++)
      has_guest |= volume->is_wanted[i] && !place_has_copy (volume, i) &&
        is_remote_and_busy (cluster, volume->key, i);
  return has_guest || *empty != 0;
}

static void
add_hints (const struct cluster *cluster, const struct rebalance_plan *plan,
           int host, bool is_empty, json_t *hints)
{
  const char *name = NULL;
  size_t arriving = 0, remote = 0;

  for (size_t i = 0; i < plan->count; i++) {
    const char *key = plan->moves[i].volume->key;

    if (plan->moves[i].to != host)
      continue;
    arriving++;
    if (is_remote_and_busy (cluster, key, host) && remote++ == 0)
      name = cluster_entry (cluster, key)->name;
  }
  if (is_empty && arriving > 0)
    json_array_append_new (
      hints,
      json_sprintf ("%s is nearly empty, while other hosts fill up.  " ADVICE,
                    view_name (cluster, host)));
  if (name != NULL)
    json_array_append_new (
      hints,
      json_sprintf ("%s has read %s%s from other hosts for more than a day.  "
                    "A local copy is faster.  " ADVICE,
                    view_name (cluster, host), name,
                    remote > 1 ? files_text (" and %zu more", remote - 1)
                               : ""));
}

json_t *
hints_list (const struct cluster *cluster)
{
  CLEANUP_VIEW struct cluster own = view_borrow (cluster);
  struct place_view *view = view_build (&own);
  json_t *hints = json_array ();
  unsigned empty;

  if (queue_is_active (&own.record) || !rebalance_has_all_hosts (view) ||
      !find_candidates (&own, &empty))
    return hints;
  struct rebalance_plan plan = rebalance_plan (view);

  for (int i = 0; i < view->host_count; i++)
    add_hints (&own, &plan, i, (empty >> i & 1) != 0, hints);
  free (plan.moves);
  return hints;
}
