/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * claim.c: lets a cluster manager or a hook take the volume for this host, or
 * release it.  The request reaches the nodes in the handshake of the next
 * session.  The announcement of a migration stays in the proxy.
 */
#include <stdio.h>
#include <string.h>

#include "base/journal.h"
#include "program-id.h"
#include "internal.h"

enum {
  CLAIM_MS = 15000, /* timeout; long enough for a node to find its peer */
  /* While a node is carrying out the command, the timeout is extended up to
   * this time, which is above the largest dead=.
   */
  CLAIM_MAX_MS = 11 * 60000,
};

void
proxy_cancel_claim (struct proxy *proxy)
{
  proxy->claim = NULL;
  if (proxy->turns.claim != EXPORT_CLAIM_WRITES)
    turns_claim (&proxy->turns, EXPORT_CLAIM_WRITES);
}

static void
finish (struct proxy *proxy, const char *error)
{
  struct proxy_claim *claim = proxy->claim;

  proxy_cancel_claim (proxy);
  claim->done (claim, error);
}

/* The volume is released only when the writes of its last program are safe. */
static void
begin (struct proxy *proxy)
{
  struct proxy_claim *claim = proxy->claim;

  if (claim->claim == EXPORT_CLAIM_RELEASE && proxy->turns.owes)
    return;
  claim->is_begun = true;
  if (claim->defers)
    turns_try (&proxy->turns);
  else
    turns_claim (&proxy->turns, claim->claim);
  proxy_kick (proxy->kick);
}

void
proxy_claim (struct proxy *proxy, struct proxy_claim *claim)
{
  const struct program *user = turns_user (&proxy->turns);
  char error[192], text[PROGRAM_TEXT];

  /* After the administrator's command, a writer on this host is replaced too.
   */
  if (claim->claim == EXPORT_CLAIM_WRITES ||
      (claim->claim == EXPORT_CLAIM_TAKE && !claim->defers &&
       proxy->turns.writing)) {
    turns_announce (&proxy->turns, proxy->now_us / 1000);
    users_save_if_due (proxy);
  }
  if (claim->claim == EXPORT_CLAIM_WRITES) {
    claim->done (claim, NULL);
    return;
  }
  if (proxy->claim != NULL) {
    claim->done (claim, "another command waits for the nodes: try again later");
    return;
  }
  if (claim->claim == EXPORT_CLAIM_RELEASE && user != NULL) {
    snprintf (error, sizeof error,
              "%s still uses the volume on this host: %s first",
              program_id_text (user->id, text),
              program_id_device (user->id) != 0 ? "detach it" : "end it");
    claim->done (claim, error);
    return;
  }
  proxy->claim = claim;
  claim->began_ms = proxy->now_us / 1000;
  claim->end_ms = claim->began_ms + CLAIM_MS;
  claim->reached = claim->is_begun = false;
  begin (proxy);
}

void
claim_refused_locked (struct proxy *proxy, const struct session *session,
                      const struct export_description *description)
{
  struct proxy_claim *claim = proxy->claim;
  uint64_t now_ms = proxy->now_us / 1000;

  if (claim == NULL || !description->pending ||
      session->version != proxy->turns.version)
    return;
  claim->reached = true;
  if (now_ms < claim->began_ms + CLAIM_MAX_MS)
    claim->end_ms = now_ms + CLAIM_MS;
}

/* Fills WHY with a message that explains, for each node, why it is not serving.
 */
static void
explain (const struct proxy *proxy, char *why, size_t size)
{
  size_t length = 0;

  snprintf (
    why, size, "%s",
    proxy->claim->is_begun
      ? "no node has answered"
      : "its last program's writes are not stored yet: see duetctl health");
  if (proxy->claim->reached)
    length = (size_t) snprintf (why, size,
                                "the result is unknown, because only one node "
                                "may have recorded it; see duetctl status");
  for (uint32_t i = 0; i < proxy->config.nodes && length < size; i++)
    if (proxy->nodes[i].logged[0] != '\0')
      length += (size_t) snprintf (why + length, size - length, "%s%s %s",
                                   length > 0 ? "; " : "", proxy->nodes[i].uri,
                                   proxy->nodes[i].logged);
}

/* The node has not given this host the volume, because it has a rival. */
static void
await_rival (struct proxy *proxy)
{
  struct proxy_claim *claim = proxy->claim;
  uint64_t now_ms = proxy->now_us / 1000;
  char why[EXPORTNAME_WHY_MAX];

  if (turns_rival_stays (&proxy->turns,
                         claim->began_ms + EXPORT_RIVAL_WAIT_MS)) {
    writers_describe_rival (proxy, why, sizeof why);
    journal_note (KIND_REFUSAL, why);
    finish (proxy, why);
  }
  else if (turns_rival_is_due (&proxy->turns, now_ms)) {
    claim->end_ms = now_ms + CLAIM_MS;
    turns_try (&proxy->turns);
    proxy_kick (proxy->kick);
  }
}

void
claim_step (struct proxy *proxy)
{
  const struct turns *turns = &proxy->turns;
  char why[EXPORTNAME_WHY_MAX];

  if (proxy->claim == NULL)
    return;
  if (!proxy->claim->is_begun)
    begin (proxy);

  bool is_answered = proxy->claim->is_begun && proxy->live &&
    proxy->session.version == turns->version;

  if (is_answered && turns->rival != EXPORT_RIVAL_NONE)
    await_rival (proxy);
  else if (is_answered)
    finish (
      proxy,
      turns->exclusive
        ? NULL
        : "it has no holder: clients=one is not set for it on both nodes");
  else if (proxy->stopping)
    finish (proxy, "the proxy is shutting down");
  else if (proxy->now_us / 1000 >= proxy->claim->end_ms) {
    explain (proxy, why, sizeof why);
    finish (proxy, why);
  }
}
