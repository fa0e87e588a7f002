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

static json_t *
add_notice (json_t *before, json_t *request)
{
  const char *key = files_text ("%s %s %s", text_at (request, "kind"),
                                text_at (request, "volume"),
                                text_at (request, "host"));
  bool has_ended = text_is (request, "state", "done");
  json_t *notices = json_object ();
  uint64_t now_ms = clock_ms ();

  object_foreach (other, notice, before)
    if (now_ms < number_at (notice, "until_ms") && strcmp (other, key) != 0)
      json_object_set (notices, other, notice);
  if (!text_is (request, "state", "failed"))
    json_object_set_new (
      notices, key,
      json_pack ("{s:s, s:s, s:s, s:o, s:o*}", "kind",
                 text_at (request, "kind"), "volume",
                 text_at (request, "volume"), "host", text_at (request, "host"),
                 "until_ms",
                 number_json (now_ms + (has_ended ? ENDED_MS : RUNNING_MS)),
                 "ended_ms", has_ended ? number_json (now_ms) : NULL));
  return notices;
}

void
notice_receive (json_t *request)
{
  world_store_edit (WORLD_NOTICES, add_notice, request);
}

/* A host that hangs, or has 0.8, delays the command only once. */
static void
tell_others (const struct volume_conf *pair, const char *via,
             const json_t *request)
{
  static bool is_deaf[CONF_HOSTS];
  struct run_capture calls[CONF_HOSTS] = { { .child = 0 } };
  CLEANUP_FREE char *text = json_dumps (request, JSON_COMPACT);

  volume_foreach_other (node, pair) {
    const char *const *command = !is_deaf[node - pair->nodes] &&
        reach_has_ssh (node)
      ? remote_command (via, node, WORDS ("host", "--second"))
      : NULL;

    if (command != NULL)
      calls[node - pair->nodes] = run_capture_start (command, text, true,
                                                     ANSWER_MS);
  }
  for (int i = 0; i < pair->node_count; i++) {
    CLEANUP_FREE char *answer = run_capture_end (calls[i]);

    is_deaf[i] = answer == NULL;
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
  json_auto_t *request = json_pack (
    "{s:s, s:s, s:s, s:s, s:s}", "step", "notice", "state", state, "kind",
    world_job_name (notice->kind), "volume", notice->volume, "host",
    notice->kind == JOB_RESTART ? here : "");

  complain_silence (true);
  notice_receive (request);
  if (notice->via != NULL && strcmp (notice->via, "none") != 0)
    tell_others (pair, notice->via, request);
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
