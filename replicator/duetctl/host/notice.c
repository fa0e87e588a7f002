/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * notice.c: see notice.h.
 */
#include "notice.h"

#include "base/clock.h"
#include "duetctl/run/reach.h"
#include "files.h"
#include "world-store.h"

enum {
  RUNNING_MS = 60000,
  ENDED_MS = 120000, /* so long, a report can be from before the end */
  ANSWER_MS = 5000,
};

static void
add_notice (void *value, const void *argument)
{
  struct view_notices *notices = value;
  const struct request *request = argument;
  CLEANUP_VECTOR struct view_notices next = {};
  bool has_ended = strcmp (request->state, "done") == 0;
  uint64_t now_ms = clock_ms ();
  const struct view_job notice = {
    .key = files_text ("%s %s %s", request->kind, request->volume,
                       request->host),
    .kind = request->kind,
    .volume = request->volume,
    .host = request->host,
    .until_ms = now_ms + (has_ended ? ENDED_MS : RUNNING_MS),
    .ended_ms = has_ended ? now_ms : 0,
  };

  vector_foreach (other, *notices)
    if (now_ms < other->until_ms && strcmp (other->key, notice.key) != 0)
      vector_add (&next, *other);
  if (strcmp (request->state, "failed") != 0)
    vector_add (&next, notice);
  view_notices_set (notices, &next);
}

void
notice_receive (const struct request *request)
{
  AUTO (view_notices, notices) = {};

  world_store_edit (WORLD_NOTICES, AS (view_notices, &notices), add_notice,
                    request);
}

/* A host that hangs, or has 0.8, delays the command only once. */
static void
tell_others (const struct volume_conf *pair, const char *via,
             const struct request *request)
{
  static bool is_deaf[CONF_HOSTS];
  struct request_call calls[CONF_HOSTS] = {};

  volume_foreach_other (node, pair)
    if (!is_deaf[node - pair->nodes] && reach_has_ssh (node))
      calls[node - pair->nodes] = request_start (via, node, REQ_NOTICE,
                                                 AS (request, request));
  for (int i = 0; i < pair->node_count; i++) {
    calls[i].program.limit_ms = ANSWER_MS;
    is_deaf[i] = !request_end (&calls[i], NO_STRUCT);
  }
}

/* With DUET_CONF_DIR, the command does not concern this host's services. */
static void
tell (const struct notice *notice, const char *state)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  char here[CONF_HOST];

  if (pair == NULL || getenv ("DUET_CONF_DIR") != NULL ||
      conf_this_node (pair, here) == -1)
    return;
  const char *host = notice->host != NULL ? notice->host : here;
  const struct request request = { .state = state,
                                   .kind = world_job_name (notice->kind),
                                   .volume = notice->volume,
                                   .host = notice->kind == JOB_RESTART ? host
                                                                       : "" };

  complain_silence (true);
  notice_receive (&request);
  if (notice->via != NULL && strcmp (notice->via, "none") != 0)
    tell_others (pair, notice->via, &request);
  complain_silence (false);
}

void
notice_begin (const struct notice *notice)
{
  tell (notice, "running");
}

void
notice_end (const struct notice *notice, bool has_succeeded)
{
  tell (notice, has_succeeded ? "done" : "failed");
}
