/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pair-text.c: the lines that "duetctl setup" writes into pair.conf.  In an
 * existing file, it changes a value only if an option asks for that.
 */
#include "setup.h"

static const struct setting {
  const char *key, *value, *meaning;
} settings[] = {
  { "overruled", "resync",
    "After a takeover, the copies of the fenced host are resynced." },
  { "when-full", "keep-snapshots",
    "If the disk is full, writes fail, and snapshots stay." },
  { "primary", "holder", "A client reads from the copy on its own host." },
  { "same-host", "socket", "It reaches that copy without TCP and TLS." },
  { "cache", "none", "The hosts do not cache what the client caches itself." },
  { "peer-via", "ssh", "Commands reach the other host by ssh." },
  { "durability", "flush",
    "As on a local disk, a write is durable at the client's next flush." },
  { "durability", "write", "Each write is durable before it is acknowledged." },
  { 0 },
};

static bool
is_mode (const struct setting *setting)
{
  return strcmp (setting->key, "durability") == 0;
}

void
pair_text_choose (struct setup *setup)
{
  const struct volume_conf *pair = setup->hosts[HERE].pair;
  const char *port = setup->hosts[THERE].ssh_port;
  const char *old_via = conf_value (pair, "peer-via");
  char via[32] = "ssh";

  for (const struct setting *one = settings; one->key != NULL; one++)
    if (is_mode (one) ? strcmp (one->value, setup->durability) == 0
                      : conf_find (pair, one->key) == NULL)
      json_object_set_new (setup->settings, one->key,
                           json_sprintf ("%s=%s", one->key, one->value));
  if (strcmp (port, "22") != 0)
    snprintf (via, sizeof via, "ssh -p %s", port);
  if (old_via == NULL)
    json_object_set_new (setup->settings, "peer-via",
                         json_sprintf ("peer-via=%s", via));
  setup->sets_logins = old_via == NULL || strcmp (old_via, via) == 0;
}

/* Returns the node= lines, each after PREFIX, which the caller frees.  Their
 * order is the same whichever host runs the command.
 */
static char *
format_nodes (const char *prefix, const struct setup_host hosts[HOSTS])
{
  int first = strcmp (hosts[HERE].name, hosts[THERE].name) > 0;
  const struct setup_host *a = &hosts[first], *b = &hosts[1 - first];

  return format_text ("%snode=%s %s\n%snode=%s %s\n", prefix, a->name,
                      a->addresses, prefix, b->name, b->addresses);
}

void
pair_text_explain (const struct setup *setup)
{
  CLEANUP_FREE char *nodes = format_nodes ("  set ", setup->hosts);

  if (setup->sets_nodes)
    printf ("%s", nodes);
  if (setup->hosts[HERE].pair == NULL)
    printf ("  set clients=one\n"
            "      Only one host at a time can write to a volume.\n");
  for (const struct setting *one = settings; one->key != NULL; one++) {
    const char *line = format_get_text (setup->settings, one->key);

    if (strstr (line, one->value) != NULL)
      printf ("  set %s\n      %s\n", line, one->meaning);
  }
}

static bool
is_replaced (const struct setup *setup, const char *key)
{
  if (strcmp (key, "flush-after") == 0 || strcmp (key, "flush-every") == 0)
    return strcmp (setup->durability, "write") == 0;
  return json_object_get (setup->settings, key) != NULL ||
    (setup->sets_nodes && strcmp (key, "node") == 0);
}

char *
pair_text_edit (const struct volume_conf *pair, const char *text,
                const void *context)
{
  const struct setup *setup = context;
  CLEANUP_FREE char *nodes = format_nodes ("", setup->hosts);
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
      "# After a change, run: duetctl apply\n%s%sclients=one\n", nodes, keys);
  object_foreach (key, line, setup->settings)
    format_append (&result, "%s\n", json_string_value (line));
  return result;
}

/* An existing key stays, because a volume or a client may use it. */
static bool
create_key (const char *name)
{
  json_auto_t *key = shared_files_new_key ("duet");
  CLEANUP_FREE char *path = format_text ("%s/%s", conf_folder (), name);

  return files_exists (path) ||
    conf_files_write (path, json_string_value (key));
}

bool
pair_text_create (const struct setup *setup)
{
  const struct setup_host *own = &setup->hosts[HERE];
  CLEANUP_FREE char *text = pair_text_edit (own->pair, own->pair_text, setup);

  return create_key ("pair.psk") && create_key ("pair.nbd.psk") &&
    conf_files_write (setup->path, text);
}
