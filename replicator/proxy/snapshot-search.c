/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * snapshot-search.c: opens a snapshot at a node, or lists the snapshots of all
 * nodes.  A search connects to all addresses in parallel, because one name may
 * resolve to both nodes.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/clock.h"
#include "internal.h"
#include "snapshot-search.h"

enum {
  TARGETS_MAX = 16, /* upstream_wait's limit on the number of connections */
  ANSWER_MS = 2000, /* how long to wait for the lists */
  REASON_MS = 500,  /* how long to wait for a node to explain a refusal */
  GRACE_MS = 100,   /* how long to wait for other nodes after one answers */
  NONE = TARGETS_MAX,
};

/* One connection for each address of each node. */
struct targets {
  struct search *search;
  uint64_t until_ms;
  uint32_t first, end; /* the nodes to ask */
  uint32_t count, found;
  uint32_t nodes[TARGETS_MAX];
  struct opening openings[TARGETS_MAX];
  struct resolver *resolvers[ROUTE_NODES_MAX];
};

__attribute__ ((format (printf, 3, 4))) static void
add_reason (struct search *search, uint32_t node, const char *format, ...)
{
  size_t length = strlen (search->why);
  va_list arguments;

  length += (size_t) snprintf (search->why + length, PROXY_WHY_MAX - length,
                               "%s%.200s ", length > 0 ? "; " : "",
                               search->proxy->config.uris[node]);
  if (length >= PROXY_WHY_MAX)
    return;
  va_start (arguments, format);
  vsnprintf (search->why + length, PROXY_WHY_MAX - length, format, arguments);
  va_end (arguments);
}

/* ------------------------------------------------------------- connecting */

static void
connect_node (struct targets *targets, uint32_t node)
{
  struct search *search = targets->search;
  struct resolver *resolver = targets->resolvers[node];
  struct resolver_result all, one = { .count = 1 };
  const char *why = "out of memory";
  bool has_paths;

  if (resolver != NULL)
    why = resolver_find (resolver, search->cancel, targets->until_ms, &all);
  if (why != NULL) {
    search->unreachable++;
    add_reason (search, node, "cannot be reached: %s", why);
    return;
  }
  /* All paths lead to the same node, so one connection is enough. */
  has_paths = resolver_paths (resolver) != NULL;
  for (size_t i = 0;
       i < (has_paths ? 1 : all.count) && targets->count < TARGETS_MAX; i++) {
    one.addresses[0] = all.addresses[i];
    targets->nodes[targets->count] = node;
    upstream_start (&targets->openings[targets->count++],
                    &search->proxy->nodes[node].parts, has_paths ? &all : &one,
                    0, targets->until_ms);
  }
}

static void
connect_all (struct targets *targets)
{
  const struct node *nodes = targets->search->proxy->nodes;
  uint32_t i;

  for (i = targets->first; i < targets->end; i++)
    if (nodes[i].parts.text != NULL)
      targets->resolvers[i] = resolver_new (&nodes[i].parts);
  for (i = targets->first; i < targets->end; i++)
    connect_node (targets, i);
}

static void
disconnect_all (struct targets *targets)
{
  uint32_t i;

  for (i = 0; i < targets->count; i++)
    upstream_drop (&targets->openings[i]);
  for (i = targets->first; i < targets->end; i++)
    resolver_free (targets->resolvers[i]);
}

/* ----------------------------------------------------------------- asking */

/* Checks whether the export that the node has opened is the wanted one. */
static void
look_at_export (struct targets *targets, uint32_t i)
{
  const struct search *search = targets->search;
  struct opening *opening = &targets->openings[i];
  const char *description = opening->handshake.description;
  struct export_info info;

  if (!upstream_snapshot_info (opening, &info))
    snprintf (opening->message, sizeof opening->message, "has no snapshots");
  else if (search->description[0] != '\0' &&
           strcmp (search->description, description) != 0)
    snprintf (opening->message, sizeof opening->message,
              "has another snapshot of that name");
  else {
    if (targets->found == NONE)
      targets->found = i;
    return;
  }
  upstream_drop (opening);
  opening->stage = UPSTREAM_REFUSED;
}

/* Takes the next step in the NBD handshake of the connection with index I.
 * Returns true if the node's answer is still pending.
 */
static bool
advance (struct targets *targets, uint32_t i)
{
  struct search *search = targets->search;
  struct opening *opening = &targets->openings[i];

  if (opening->stage == UPSTREAM_NEGOTIATING && search->list != NULL)
    upstream_list (opening, search->list);
  else if (opening->stage == UPSTREAM_NEGOTIATING) {
    upstream_go (opening, search->name);
    targets->until_ms = search->ask.result_deadline_ms;
  }
  else if (opening->stage == UPSTREAM_READY && search->list == NULL &&
           i != targets->found)
    look_at_export (targets, i);
  return opening->stage < UPSTREAM_READY;
}

/* After one node has answered, waits at most GRACE_MS for the others.  The
 * wait is not skipped, because a node would log an error if the connection
 * ended during the handshake.
 */
static void
limit_wait (struct targets *targets)
{
  uint64_t end_ms = clock_ms () + GRACE_MS;
  bool has_answer = targets->found != NONE;

  for (uint32_t i = 0; i < targets->count; i++)
    has_answer |= targets->search->list != NULL &&
      targets->openings[i].stage == UPSTREAM_READY;
  if (has_answer && end_ms < targets->until_ms)
    targets->until_ms = end_ms;
}

static void
ask_all (struct targets *targets)
{
  uint32_t pending;

  do {
    pending = 0;
    for (uint32_t i = 0; i < targets->count; i++)
      pending += advance (targets, i);
    limit_wait (targets);
  } while (pending > 0 && clock_ms () < targets->until_ms &&
           upstream_wait (targets->openings, targets->count,
                          targets->search->cancel, targets->until_ms));
}

/* ----------------------------------------------------------------- result */

/* Remembers why the node of connection I does not have the snapshot. */
static void
record_reason (struct targets *targets, uint32_t i)
{
  struct search *search = targets->search;
  struct opening *opening = &targets->openings[i];
  struct export_description description = { .why = "" };

  if (opening->stage != UPSTREAM_REFUSED) {
    search->unreachable++;
    add_reason (search, targets->nodes[i], "cannot be reached: %s",
                opening->message[0] != '\0' ? opening->message
                                            : "no answer in time");
    return;
  }
  search->refused++;
  if (opening->channel.fd == -1)
    add_reason (search, targets->nodes[i], "%s", opening->message);
  else if (opening->handshake.error == NBD_REP_ERR_UNKNOWN &&
           upstream_describe (opening, search->cancel, clock_ms () + REASON_MS,
                              &description) &&
           description.why[0] != '\0')
    add_reason (search, targets->nodes[i], "refuses it: %s", description.why);
  else
    add_reason (search, targets->nodes[i], "does not have it");
}

static void
run_search (void *proxy, void *job)
{
  struct search *search = *(struct search **) job;
  struct targets *targets = calloc (1, sizeof *targets);

  if (targets == NULL)
    search->unreachable++;
  else {
    targets->search = search;
    targets->found = NONE;
    targets->first = search->ask.node;
    targets->end = search->ask.node + 1;
    targets->until_ms = search->ask.handshake_deadline_ms;
    if (search->list != NULL) {
      targets->first = 0;
      targets->end = search->proxy->config.nodes;
      targets->until_ms = clock_ms () + ANSWER_MS;
    }
    connect_all (targets);
    ask_all (targets);
    if (targets->found != NONE) {
      struct opening *opening = &targets->openings[targets->found];

      upstream_snapshot_info (opening, &search->info);
      memcpy (search->description, opening->handshake.description,
              sizeof search->description);
      search->conn = conn_new (search->proxy, opening, 0);
    }
    else if (search->list == NULL)
      for (uint32_t i = 0; i < targets->count; i++)
        record_reason (targets, i);
    disconnect_all (targets);
  }
  free (targets);
  proxy_post (proxy, &search->task);
}

/* ------------------------------------------------------------ in the loop */

static void
free_search (struct search *search)
{
  if (search->cancel != -1)
    close (search->cancel);
  free (search->list);
  free (search);
}

static void
on_end (struct proxy_task *task)
{
  struct search *search = (struct search *) task;

  search->proxy->searches--;
  if (search->owner != NULL)
    search->ended (search);
  if (search->conn != NULL)
    conn_close (search->conn);
  free_search (search);
}

struct search *
snapshot_search_begin (const struct search *wanted)
{
  struct search *search = malloc (sizeof *search);

  if (search == NULL)
    return NULL;
  *search = *wanted;
  search->task.run = on_end;
  search->cancel = eventfd (0, EFD_CLOEXEC | EFD_NONBLOCK);
  search->list = wanted->name[0] == '\0' ? calloc (1, sizeof *search->list)
                                         : NULL;
  if (search->cancel != -1 &&
      (wanted->name[0] != '\0' || search->list != NULL)) {
    struct search **job = job_new (sizeof *job);

    *job = search;
    jobs_add (search->proxy->search_jobs, run_search, job);
    search->proxy->searches++;
    return search;
  }
  free_search (search);
  return NULL;
}

void
snapshot_search_cancel (struct search *search)
{
  search->owner = NULL;
  proxy_kick (search->cancel);
}
