/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-sessions.c: tracks the newest session of each client, in order to
 * refuse older sessions and to detect cloned clients.
 *
 * A clone of a client's machine has the same state file, and so the same client
 * id.  The two proxies would keep ending each other's sessions.  To prevent
 * that, the node tells them apart by their start times, which are in the lower
 * 32 bits of the session numbers:
 *
 *   - A proxy that was started later replaces the one before, which has
 *     normally ended.
 *   - If the earlier one comes back, both are running.  Then the earlier one is
 *     served, and the later one is refused while the earlier one is connected.
 */
#include "core/internal.h"
#include "client-sessions.h"

/* A clone of a client's proxy is refused while the original proxy is connected,
 * and for this long afterwards.  The status also warns of a refused clone for
 * this long.
 */
enum { CLONE_MS = 60000 };

static struct sessions *
own (struct core *core)
{
  return (struct sessions *) &core->sessions;
}

/* When the proxy of SESSION was started; 0: unknown. */
static uint32_t
started_s (uint64_t session)
{
  return session > UINT32_MAX ? (uint32_t) session : 0;
}

/* Returns the entry of client ID, or else the entry to evict for it. */
static struct client *
find (struct core *core, uint64_t id)
{
  struct client *oldest = &own (core)->list[0];
  uint32_t i;

  for (i = 0; i < CORE_CLIENTS; i++) {
    struct client *client = &own (core)->list[i];

    if (client->id == id)
      return client;
    if (client->used_ms < oldest->used_ms || client->id == 0)
      if (oldest->id != 0)
        oldest = client;
  }
  return oldest;
}

/* Is this client connected now, or was it during the last CLONE_MS? */
static bool
is_present (const struct core *core, const struct client *client)
{
  uint32_t i;

  for (i = 0; i < CORE_CONNS_MAX; i++)
    if (core->conns.list[i].state == CONN_OPEN &&
        core->conns.list[i].open.proxied &&
        core->conns.list[i].open.client == client->id)
      return true;
  return core->now_ms < client->used_ms + CLONE_MS;
}

/* Called when a proxy reconnects although a second proxy with the same client
 * id has replaced it.  The caller already refused old session numbers, so this
 * is not a delayed connection from a proxy that has exited.  Thus both proxies
 * are running.  The one that was started later is recorded as a clone.
 */
static void
note_clone (struct client *client, uint32_t started)
{
  client->clone = started > client->served ? started : client->served;
  client->replaced = 0;
}

/* Records the session in OPEN as its client's newest.  Returns NONE, or the
 * reason to refuse the client.  If the session is too old, *NEWEST is set to
 * the number that the next session must exceed; otherwise it is set to 0.
 */
enum reason
client_sessions_note (struct core *core, const struct core_open *open,
                      uint64_t *newest)
{
  struct client *client = find (core, open->client);
  uint32_t started = started_s (open->session);

  *newest = 0;
  if (client->id != open->client) {
    *client = (struct client){ .id = open->client };
    client->session = open->session;
    client->used_ms = core->now_ms;
    return REASON_NONE;
  }
  if (open->session < client->session) {
    *newest = client->session;
    return REASON_SESSION_OLD;
  }
  if (started != 0 && started == client->replaced)
    note_clone (client, started);
  if (started != 0 && started == client->clone && is_present (core, client)) {
    own (core)->clone_ms = core->now_ms;
    return REASON_SESSION_CLONE;
  }
  client->used_ms = core->now_ms;
  client->session = open->session;
  return REASON_NONE;
}

/* Called when a session is accepted.  Records which of the client's proxies is
 * now being served, and which one it has replaced.
 */
void
client_sessions_served (struct core *core, const struct core_open *open)
{
  struct client *client = find (core, open->client);
  uint32_t started = started_s (open->session);

  if (client->id != open->client || started == client->served)
    return;
  client->replaced = started == client->clone ? 0 : client->served;
  if (started == client->clone)
    client->clone = 0;
  client->served = started;
}

void
client_sessions_closed (struct core *core, const struct core_open *open)
{
  struct client *client = find (core, open->client);

  if (open->proxied && client->id == open->client &&
      started_s (open->session) == client->served)
    client->used_ms = core->now_ms;
}

/* Was a proxy refused in the last CLONE_MS because it is a clone, that is,
 * because it has the client id of another running proxy?
 */
bool
client_sessions_is_cloned (const struct core *core)
{
  return core->sessions.clone_ms != 0 &&
    core->now_ms < core->sessions.clone_ms + CLONE_MS;
}
