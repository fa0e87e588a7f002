/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * clients-json.c: parses and renders the clients of a host.
 */
#include "clients.h"

static GStrv
parse_names (const json_t *names)
{
  g_autoptr (GStrvBuilder) builder = g_strv_builder_new ();

  list_foreach (name, names)
    if (json_is_string (name))
      g_strv_builder_add (builder, json_string_value (name));
  return json_is_array (names) ? g_strv_builder_end (builder) : NULL;
}

static int64_t
parse_count (const json_t *host, const char *key)
{
  return json_is_integer (json_object_get (host, key))
    ? (int64_t) number_at (host, key)
    : -1;
}

void
clients_ask_node (struct clients_of_host *host,
                  const struct client_query *query)
{
  json_auto_t *status = volume_ask_status (query->volume, query->conf);

  host->holder = g_intern_string (node_details_holder (status).host);
  host->names = parse_names (node_details_of (status).clients);
  host->to_node = host->names != NULL
    ? (int64_t) node_state_of (status).connections
    : -1;
}

bool
clients_ask_host (struct clients_of_host *host, const char *volume,
                  const char *peer_via, const struct conf_node *node)
{
  json_auto_t *answer = remote_ask_quietly (
    peer_via, node, WORDS ("clients", volume, "--second", "--json"));
  const json_t *own = json_array_get (answer, 0);

  host->holder = g_intern_string (string_at (own, "holder"));
  host->names = parse_names (json_object_get (own, "node_clients"));
  host->to_proxy = parse_count (own, "proxy_connections");
  host->to_node = parse_count (own, "node_connections");
  return answer != NULL;
}

static json_t *
describe_host (const struct clients_of_host *host)
{
  json_t *names = host->names != NULL ? json_array () : NULL;

  for (char **name = host->names; name != NULL && *name != NULL; name++)
    json_array_append_new (names, json_string (*name));
  return json_pack ("{s:s, s:o?, s:o?, s:o?, s:s?}", "host", host->host,
                    "proxy_connections",
                    host->to_proxy >= 0 ? json_integer (host->to_proxy) : NULL,
                    "node_connections",
                    host->to_node >= 0 ? json_integer (host->to_node) : NULL,
                    "node_clients", names, "holder", host->holder);
}

void
clients_show_json (const struct clients *clients)
{
  json_auto_t *list = json_array ();

  for (size_t i = 0; i < clients->count; i++)
    json_array_append_new (list, describe_host (&clients->hosts[i]));
  terminal_show_json (list);
}
