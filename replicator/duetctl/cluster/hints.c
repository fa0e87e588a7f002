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
static void
follow_remote_guest (struct reported_guest *guest, const struct report *report,
                     const char *name)
{
  const struct reported_guest *last = vector_find (report->guests, key,
                                                   guest->key);
  const struct guest_rates *rates = vector_find (report->load.volumes, volume,
                                                 name);

  guest->is_remote = true;
  guest->clock_ms = clock_ms ();
  if (last == NULL || !last->is_remote)
    return;
  uint64_t passed_ms = guest->clock_ms - last->clock_ms;

  guest->remote_ms = last->remote_ms + passed_ms;
  guest->read_bytes = last->read_bytes +
    (rates != NULL ? rates->read * passed_ms / 1000 : 0);
}

struct reported_guests
hints_describe_guests (const struct cluster *cluster, const struct report *last)
{
  CLEANUP_FREE char *used = proxy_ask_connections ();
  struct reported_guests guests = {};

  vector_foreach (entry, cluster->record.volumes) {
    if (proxy_ask_count_clients (used, entry->name) == 0)
      continue;
    struct reported_guest guest = { .key = lists_copy_text (entry->key) };

    if (!entry_has_host (entry, cluster->me))
      follow_remote_guest (&guest, last, entry->name);
    vector_add (&guests, guest);
  }
  return guests;
}

/* ---------------------------------------------------------------- the hints */

static bool
is_remote_and_busy (const struct cluster *cluster, const char *key, int host)
{
  const struct report *report = cluster_report_of (cluster,
                                                   view_host (cluster, host));
  const struct reported_guest *guest = vector_find (report->guests, key, key);

  return guest != NULL &&
    hint_is_remote_and_busy (guest->remote_ms, guest->read_bytes);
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
           int host, bool is_empty, struct strings *hints)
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
    lists_add_text (hints,
                    "%s is nearly empty, while other hosts fill up.  " ADVICE,
                    view_name (cluster, host));
  if (name != NULL)
    lists_add_text (hints,
                    "%s has read %s%s from other hosts for more than a day.  "
                    "A local copy is faster.  " ADVICE,
                    view_name (cluster, host), name,
                    remote > 1 ? files_text (" and %zu more", remote - 1) : "");
}

struct strings
hints_list (const struct cluster *cluster)
{
  CLEANUP_VIEW struct cluster own = view_borrow (cluster);
  struct place_view *view = view_build (&own);
  struct strings hints = {};
  unsigned empty;

  if (cluster_record_has_moves (&own.record) ||
      !rebalance_has_all_hosts (view) || !find_candidates (&own, &empty))
    return hints;
  struct rebalance_plan plan = rebalance_plan (view);

  for (int i = 0; i < view->host_count; i++)
    add_hints (&own, &plan, i, (empty >> i & 1) != 0, &hints);
  free (plan.moves);
  return hints;
}
