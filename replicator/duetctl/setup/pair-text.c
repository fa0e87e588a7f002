/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pair-text.c: the lines that "duetctl setup" writes into pair.conf.  In an
 * existing file, it changes a value only if an option asks for that.
 */
#include "health/overview.h"
#include "setup.h"

/* Only a new pair gets this line, so that its user can remove it for good. */
#define HTTP_LINE "host-http=127.0.0.1:17099\n"

/* duet.conf(5) lists and explains them. */
static const struct setting {
  const char *key, *value;
} settings[] = {
  { "overruled", "resync" }, { "when-full", "keep-snapshots" },
  { "primary", "holder" },   { "same-host", "socket" },
  { "cache", "none" },       { 0 },
};

bool
pair_text_is_own_via (const char *via)
{
  int end = 0;

  sscanf (via, "ssh -p %*[0-9]%n", &end);
  return strcmp (via, "ssh") == 0 || (end > 0 && via[end] == '\0');
}

void
pair_text_choose (struct setup *setup)
{
  const char *old_via = conf_value (setup->pair, "peer-via");
  const char *port = setup->hosts[0].ssh_port, *via = "ssh";

  for (const struct setting *one = settings; one->key != NULL; one++)
    if (conf_find (setup->pair, one->key) == NULL)
      lists_set (&setup->settings, one->key, one->value);
  /* The record has the port of each host.  It is lost with pair.json. */
  for (size_t i = 1; i < setup->host_count; i++)
    if (strcmp (setup->hosts[i].ssh_port, port) != 0)
      port = "22";
  CLEANUP_FREE char *with_port = format_text ("ssh -p %s", port);
  if (strcmp (port, "22") != 0)
    via = with_port;
  setup->sets_logins = old_via == NULL || pair_text_is_own_via (old_via);
  if (setup->sets_logins && (old_via == NULL || strcmp (old_via, via) != 0))
    lists_set (&setup->settings, "peer-via", via);
  if (setup->durability[0] != '\0')
    lists_set (&setup->settings, "durability", setup->durability);
}

/* Returns the node= lines, which the caller frees.  Their order is the same
 * whichever host runs the command.
 */
static char *
format_nodes (const struct setup *setup)
{
  const struct setup_host *last = NULL;
  char *text = NULL;

  for (size_t count = 0; count < setup->host_count; count++) {
    const struct setup_host *next = NULL;

    for (size_t i = 0; i < setup->host_count; i++)
      if ((last == NULL || strcmp (setup->hosts[i].name, last->name) > 0) &&
          (next == NULL || strcmp (setup->hosts[i].name, next->name) < 0))
        next = &setup->hosts[i];
    if (next != NULL)
      format_append (&text, "node=%s %s\n", next->name, next->addresses);
    last = next;
  }
  return text;
}

void
pair_text_explain (const struct setup *setup)
{
  if (setup->mode == SETUP_PLAN_CLUSTER)
    for (size_t i = 0; i < setup->host_count; i++)
      printf ("  let %s replicate at %s, encrypted\n", setup->hosts[i].name,
              setup->hosts[i].addresses);
  else if (setup->sets_nodes)
    printf ("  replicate between %s and %s%s\n", setup->hosts[0].addresses,
            setup->hosts[1].addresses,
            pair_text_is_new (setup->pair) ? ", encrypted" : "");
  if (setup->durability[0] != '\0')
    printf (strcmp (setup->durability, "flush") == 0
              ? "  as on a local disk, make writes safe at the client's next "
                "flush\n"
              : "  make each write safe on both hosts before it is "
                "acknowledged\n");
  if (setup->pair == NULL) {
    printf ("  let only one host at a time write to a volume\n"
            "  serve a status page and metrics on loopback, with the password "
            "in %s\n"
            "  write these and the recommended settings to %s\n",
            conf_password_file (), setup->path);
    return;
  }
  printf ("  give %s hosts this host's %s%s",
          setup->host_count > 2 ? "all" : "both", setup->path,
          setup->settings.count > 0 ? ", with" : "");
  vector_foreach (one, setup->settings)
    printf (" %s=%s", one->key, one->value);
  printf ("\n");
}

void
pair_text_show_page (const struct volume_conf *pair)
{
  struct overview_page page = overview_page (pair);

  if (page.address[0] != '\0')
    printf ("The status page and /metrics, on each host: http://%s/\n",
            page.address);
}

static bool
is_replaced (const struct setup *setup, const char *key)
{
  if (strcmp (key, "flush-after") == 0 || strcmp (key, "flush-every") == 0)
    return strcmp (setup->durability, "write") == 0;
  return lists_get (setup->settings, key) != NULL ||
    (setup->drops_via && strcmp (key, "peer-via") == 0) ||
    (setup->sets_nodes && strcmp (key, "node") == 0);
}

char *
pair_text_edit (const struct setup *setup, const struct volume_conf *pair,
                const char *text)
{
  CLEANUP_FREE char *nodes = format_nodes (setup);
  CLEANUP_FREE char *keys = format_text (
    "tls-psk=%s/pair.psk\nnbd-tls-psk=%s/pair.nbd.psk\n", conf_folder (),
    conf_folder ());
  const char *lines[CONF_LINES_MAX] = { NULL };
  char *result;

  for (size_t i = 0; pair != NULL && i < pair->count; i++)
    if (is_replaced (setup, pair->lines[i].key))
      lines[i] = pair->lines[i].line == pair->nodes[0].line ? nodes : "";
    else if (mirror_made_pair (pair) &&
             strcmp (pair->lines[i].key, "nbd-tls-psk") == 0)
      lines[i] = keys;
  if (pair != NULL)
    result = edit_pair (pair, text, lines);
  else
    result = format_text (
      "# After a change, run: duetctl apply\n%s%sclients=one\n" HTTP_LINE,
      nodes, keys);
  vector_foreach (one, setup->settings)
    format_append (&result, "%s=%s\n", one->key, one->value);
  return result;
}

/* An existing key stays, because a volume or a client may use it. */
static bool
create_key (const char *name)
{
  CLEANUP_FREE char *key = shared_files_new_key ("duet");
  CLEANUP_FREE char *path = format_text ("%s/%s", conf_folder (), name);

  return files_exists (path) || conf_files_write (path, key);
}

bool
pair_text_create (const struct setup *setup)
{
  CLEANUP_FREE char *text = pair_text_edit (setup, setup->pair, setup->text);

  /* The record of an earlier pair would count again beside the new file. */
  return files_delete (files_text ("%s/" RECORD_FILE, conf_folder ())) &&
    create_key ("pair.psk") && create_key ("pair.nbd.psk") &&
    conf_files_write (setup->path, text);
}
