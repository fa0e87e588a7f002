/* SPDX-License-Identifier: BSD-3-Clause */
/* client-claim.c: handles "duetctl take", "release" and "detach --proxy", and
 * the questions about problems and the load.  duetctl sends them as
 * NBD_OPT_INFO with a special export name, and the proxy returns the result as
 * the description of that export.
 */
#include <stdio.h>
#include <string.h>

#include "client-internal.h"
#include "proxy/status.h"

/* The time for a client that is just leaving, and for its last flush. */
enum { LEAVE_US = 1000000 };

static const struct {
  const char *name;
  enum export_claim claim;
  bool defers;
} names[] = {
  { EXPORTNAME_TAKE, EXPORT_CLAIM_TAKE, false },
  { EXPORTNAME_TRY, EXPORT_CLAIM_TAKE, true },
  { EXPORTNAME_FENCE, EXPORT_CLAIM_FENCE, false },
  { EXPORTNAME_RELEASE, EXPORT_CLAIM_RELEASE, false },
  { EXPORTNAME_INCOMING, EXPORT_CLAIM_WRITES, false },
};

static const struct {
  const char *name;
  void (*describe) (const struct proxy *proxy, char text[EXPORTNAME_WHY_MAX]);
} problems[] = {
  { EXPORTNAME_STALLS, proxy_stall_problem },
  { EXPORTNAME_UNSTORED, proxy_unstored_problem },
};

static void
answer_with (struct client *client, const char *state, const char *why)
{
  struct export_description description = { 0 };
  uint8_t bytes[NBD_ANSWER_MAX];
  char text[EXPORTNAME_DESCRIPTION_MAX];
  struct proxy_holder holder = proxy_holder (client->clients->proxy);

  strcpy (description.state, state);
  snprintf (description.why, sizeof description.why, "%s", why);
  description.held = holder.turn;
  description.since = holder.since;
  memcpy (description.holder, holder.host, sizeof holder.host);
  exportname_describe (&description, text);
  client->stage = CLIENT_READS;
  client->conn.input.begin += client->claim_bytes;
  if (!client_send (client, bytes, nbd_server_inform (text, bytes)))
    client_close (client);
}

/* Answers the command.  ERROR is NULL after success. */
static void
answer (struct client *client, const char *error)
{
  answer_with (client, error == NULL ? "done" : "refused",
               error != NULL ? error : "");
}

static void
on_claimed (struct proxy_claim *claim, const char *error)
{
  answer ((struct client *) ((char *) claim - offsetof (struct client, claim)),
          error);
}

bool
clients_allow_exit (struct clients *clients)
{
  uint64_t now_us = proxy_now_us (clients->proxy);
  struct client *client;

  if (clients->dismissals == 0 || clients->paused)
    return false;
  clients->dismissals = 0;
  TAILQ_FOREACH (client, &clients->all, all)
    clients->dismissals += client->stage == CLIENT_DISMISSES;
  bool is_idle = clients->dismissals == clients->count &&
    proxy_is_flushed (clients->proxy);

  TAILQ_FOREACH (client, &clients->all, all)
    if (client->stage == CLIENT_DISMISSES &&
        (is_idle || now_us >= client->connected_us + LEAVE_US))
      answer (client, is_idle ? NULL : "the proxy is in use");
  return is_idle && clients->dismissals > 0;
}

static void
dismiss (struct client *client)
{
  if (!client->clients->may_exit || !program_is_local (client->user.id)) {
    answer (client, "the proxy would not start again for the next client");
    return;
  }
  client->stage = CLIENT_DISMISSES;
  client->clients->dismissals++;
}

bool
client_take_claim (struct client *client, const struct nbd_message *message)
{
  const uint8_t *bytes = buffer_input_bytes (&client->conn.input);

  for (size_t i = 0; i < sizeof problems / sizeof problems[0]; i++) {
    char problem[EXPORTNAME_WHY_MAX];

    if (!nbd_server_informs (&client->conn.nbd, message, bytes,
                             problems[i].name))
      continue;
    problems[i].describe (client->clients->proxy, problem);
    client->claim_bytes = message->size;
    answer (client, problem[0] != '\0' ? problem : NULL);
    return true;
  }
  if (nbd_server_informs (&client->conn.nbd, message, bytes, EXPORTNAME_LOAD)) {
    char totals[EXPORTNAME_WHY_MAX];

    proxy_describe_load (client->clients->proxy, totals);
    client->claim_bytes = message->size;
    answer_with (client, "done", totals);
    return true;
  }
  if (nbd_server_informs (&client->conn.nbd, message, bytes, EXPORTNAME_EXIT)) {
    client->claim_bytes = message->size;
    dismiss (client);
    return true;
  }
  for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
    if (!nbd_server_informs (&client->conn.nbd, message, bytes, names[i].name))
      continue;
    client->stage = CLIENT_CLAIMS;
    client->claim_bytes = message->size;
    client->claim = (struct proxy_claim){ .claim = names[i].claim,
                                          .defers = names[i].defers,
                                          .done = on_claimed };
    proxy_claim (client->clients->proxy, &client->claim);
    return true;
  }
  return false;
}
