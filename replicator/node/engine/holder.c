/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * holder.c: with clients=one, determines a client's host name, and formats
 * messages about the holder, the one client that may write.
 */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <xxhash.h>

#include "internal.h"
#include "exportname.h"

static_assert ((int) EXPORTNAME_HOST_MAX == (int) GEN_HOST,
               "a host name is as long everywhere");

/* Returns the client id that all connections from ADDRESS share if they have no
 * proxy.  The unix socket and the usual loopback addresses are one host.
 */
static uint64_t
id_of_host (const char *address, bool is_local)
{
  if (is_local || strcmp (address, "127.0.0.1") == 0 ||
      strcmp (address, "::ffff:127.0.0.1") == 0)
    address = "::1";
  return XXH3_64bits (address, strlen (address)) | 1;
}

/* Copies the fields for clients=one from the export name ASK to OPEN: the
 * fencing token, the claim and the host.  If ASK has no host, uses this node's
 * name for a local client, or else the name of WHO.
 */
void
engine_read_turn (const struct engine *engine, const struct export_ask *ask,
                  const struct engine_client *who, struct core_open *open)
{
  const char *node = engine->config.names.node, *client = who->name;

  open->turn = ask->turn;
  open->take = ask->claim == EXPORT_CLAIM_TAKE ||
    ask->claim == EXPORT_CLAIM_FENCE;
  open->fence = ask->claim == EXPORT_CLAIM_FENCE;
  open->release = ask->claim == EXPORT_CLAIM_RELEASE;
  open->defers = ask->defers;
  open->writing = ask->writing;
  open->backlog = ask->backlog;
  if (!open->proxied && engine->config.core.clients == CLIENTS_ONE) {
    open->client = id_of_host (client, who->is_local);
    open->process = who->process;
  }
  if (who->is_local && node != NULL)
    client = node;
  if (ask->host[0] != '\0')
    client = ask->host;
  exportname_set_host (open->host, client[0] != '\0' ? client : "unknown");
  /* A proxy on this host has booted with it, even if it cannot see that. */
  open->vouches = ask->vouches &&
    strcmp (open->host, engine->config.core.host) != 0;
}

/* Writes to TEXT which host has the exclusive right to write to the volume, and
 * since when.  TEXT is empty if no client has that right.
 */
static void
holder_text (const struct gen_holder *holder, char text[ENGINE_HOLDER])
{
  time_t seconds = (time_t) holder->since_s;
  struct tm local;
  char since[32];

  text[0] = '\0';
  if (holder->host[0] == '\0')
    return;
  if (localtime_r (&seconds, &local) == NULL ||
      strftime (since, sizeof since, "%Y-%m-%d %H:%M:%S", &local) == 0)
    snprintf (since, sizeof since, "%llu", (unsigned long long) seconds);
  snprintf (text, ENGINE_HOLDER, "held by %s since %s", holder->host, since);
}

/* Writes why a client is refused.  If another client holds the volume and that
 * is the reason, TEXT names the holder.
 */
void
engine_refusal_locked (const struct engine *engine, enum reason reason,
                       char text[ENGINE_REASON])
{
  char holder[ENGINE_HOLDER];

  if (reason == REASON_ROLLBACK_INTERRUPTED &&
      engine_is_returning_locked (engine))
    reason = REASON_RETURN_INTERRUPTED;
  if (reason != REASON_FENCED && reason != REASON_HOLDER_CHOOSES &&
      reason != REASON_SECOND_WRITER) {
    snprintf (text, ENGINE_REASON, "%s",
              reason != REASON_NONE ? reason_text (reason) : "not ready");
    return;
  }
  holder_text (&core_record (engine->core)->holder, holder);
  snprintf (text, ENGINE_REASON, holder[0] != '\0' ? "%s (%s)" : "%s",
            reason_text (reason), holder);
}

bool
engine_holder_changed (const struct gen_holder *before,
                       const struct gen_holder *now)
{
  return before->client != now->client || before->since_s != now->since_s ||
    strcmp (before->host, now->host) != 0;
}

/* Formats a message for the log and the list of events, after a change of the
 * holder (the client that may write).  The argument NOW describes the new
 * holder.
 */
void
engine_holder_message (const struct gen_holder *now, char text[ENGINE_REASON])
{
  if (now->host[0] == '\0')
    snprintf (text, ENGINE_REASON, "no client holds the volume any more");
  else if (now->fenced[0] == '\0')
    snprintf (text, ENGINE_REASON, "%s holds the volume now", now->host);
  else
    snprintf (text, ENGINE_REASON,
              "%s holds the volume now; %s is refused from now on", now->host,
              now->fenced);
}
