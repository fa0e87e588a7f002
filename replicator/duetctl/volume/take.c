/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * take.c: changes which host may write to a volume with clients=one.  The proxy
 * of this host sends the request to the nodes.
 */
#include "base/clock.h"
#include "duetctl/host/nbd-reader.h"
#include "duetctl/status/clients.h"
#include "exportname.h"
#include "take.h"

enum { POLL_MS = 50 };

#define OR_NULL .keeps_null = true, .or_null = true

#define SELF takeover_result
SCHEMA_STRUCT (takeover_result, OBJECT, FIELD_EXISTS (exists),
               FIELD (action, "action"), FIELD (cause, "cause", OR_NULL),
               FIELD (message, "message", OR_NULL),
               FIELD (is_outdated, "outdated", .always = true),
               FIELD (record, "record", OR_NULL),
               FIELD_OF (node_status, status, "status", .or_null = true),
               FIELD_OF (findings, problems, "problems", .always = true));
#undef SELF

/* Sends a command to the proxy of VOLUME, as NBD_OPT_INFO for the special name
 * EXPORT.  Returns the export's description, which has the result, or NULL
 * after printing an error.
 *
 * A proxy of 0.8 has no description for the names that it does not know.  It
 * always replaces a running writer, and so needs no announcement.
 */
static char *
ask_proxy (const char *volume, const char *export)
{
  struct nbd_handle *nbd = nbd_create ();
  CLEANUP_FREE char *path = format_text (PROXY_SOCKET, volume);
  char *answer = NULL;

  if (nbd == NULL || nbd_set_opt_mode (nbd, true) == -1 ||
      nbd_set_full_info (nbd, true) == -1 ||
      nbd_set_export_name (nbd, export) == -1 ||
      nbd_connect_unix (nbd, path) == -1 || nbd_opt_info (nbd) == -1)
    complain ("%s: the proxy of this host does not answer: %s\n"
              "See: systemctl status duetproxy@%s.socket duetproxy@%s",
              volume, nbd_reader_connect_error (), volume, volume);
  else if ((answer = nbd_get_export_description (nbd)) == NULL &&
           strcmp (export, EXPORTNAME_TRY) == 0)
    answer = ask_proxy (volume, EXPORTNAME_TAKE);
  else if (answer == NULL && strcmp (export, EXPORTNAME_INCOMING) == 0)
    answer = format_text (
      "duet/1 state=done generation=0.%016d node=%016d size=0", 0, 0);
  else if (answer == NULL)
    complain ("%s: the proxy of this host has refused the request.  See: "
              "journalctl -u duetproxy@%s",
              volume, volume);
  nbd_close (nbd);
  return answer;
}

int
take_ask (const char *volume, const char *request,
          struct export_description *holder)
{
  CLEANUP_FREE char *answer = NULL;
  bool known;

  if (!volume_check_exists (volume))
    return EXIT_NO_VOLUME;
  units_start_proxy (volume);
  answer = ask_proxy (volume, request);
  if (answer == NULL)
    return EXIT_UNREACHABLE;
  known = exportname_parse_description (answer, holder);
  if (known && holder->why[0] == '\0')
    return EXIT_OK;
  complain ("%s: %s.", volume,
            ADVICE_FOR (known ? holder->why : answer, volume));
  return EXIT_REFUSED;
}

bool
take_is_exclusive (const struct volume_conf *conf,
                   const struct node_status *node)
{
  const char *clients = conf_value (conf, "clients");

  return node->exists
    ? node->is_exclusive
    : conf != NULL && (clients == NULL || strcmp (clients, "one") == 0);
}

bool
take_is_held_here (const struct volume_conf *conf,
                   const struct node_status *node)
{
  char host[CONF_HOST];

  conf_this_node (conf, host);
  return node->is_exclusive && names_is_holder (host, node->holder.host);
}

/* If a program here uses the volume already, another take would fence the
 * destination of a live migration in progress.
 */
bool
take_is_needed (const char *volume)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume);
  AUTO (node_status, node) = find_node_status (volume);

  /* Without CONF, take_ask reports the error. */
  return conf == NULL ||
    (take_is_exclusive (conf, &node) &&
     !(take_is_held_here (conf, &node) && clients_count_here (volume) > 0));
}

void
take_release_if_held (const char *volume)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume);
  AUTO (node_status, status) = conf != NULL ? find_node_status (volume)
                                            : node_status_none ();
  struct export_description holder;

  if (!status.exists)
    complain ("%s was not released, because its node does not answer.  See: "
              "duetctl status %s",
              volume, volume);
  else if (take_is_held_here (conf, &status) &&
           (status.state.is_ready || status.state.is_connected))
    take_ask (volume, EXPORTNAME_RELEASE, &holder);
}

bool
take_has_client (const char *volume, uint64_t leave_ms)
{
  for (uint64_t until_ms = clock_ms () + leave_ms;
       clients_count_here (volume) > 0; run_sleep_ms (POLL_MS))
    if (clock_ms () > until_ms)
      return true;
  return false;
}

bool
take_is_abandoned (const char *volume, const char *other_host)
{
  if (volume == NULL || other_host == NULL ||
      strcmp (other_host, "fenced") != 0)
    return false;

  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume);
  AUTO (node_status, status) = volume_ask_status (volume, NULL);
  CLEANUP_FREE char *socket = volume_control (volume, conf);

  /* In a cluster, a third host may use the volume. */
  if (conf_is_cluster (conf))
    return false;
  present_confirm (socket, &status, &(int){ 0 });
  return status.exists && !status.state.is_connected &&
    clients_count_here (volume) == 0;
}
