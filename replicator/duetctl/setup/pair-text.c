/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * pair-text.c: the lines that "duetctl setup" writes into pair.conf.  In an
 * existing file, it changes a value only if an option asks for that.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "duetctl/host/host.h"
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
  const char *old_via = pair != NULL ? conf_value (pair, "peer-via") : NULL;
  char via[32] = "ssh";

  for (const struct setting *one = settings; one->key != NULL; one++)
    if (is_mode (one) ? strcmp (one->value, setup->durability) == 0
                      : pair == NULL || conf_find (pair, one->key) == NULL)
      json_object_set_new (setup->settings, one->key,
                           json_sprintf ("%s=%s", one->key, one->value));
  if (strcmp (port, "22") != 0)
    snprintf (via, sizeof via, "ssh -p %s", port);
  if (old_via == NULL)
    json_object_set_new (setup->settings, "peer-via",
                         json_sprintf ("peer-via=%s", via));
  setup->sets_logins = old_via == NULL || strcmp (old_via, via) == 0;
}

/* The order is the same whichever host runs the command. */
static void
print_nodes (FILE *out, const char *prefix, const struct setup *setup)
{
  const struct setup_host *hosts = setup->hosts;
  int first = strcmp (hosts[HERE].name, hosts[THERE].name) > 0;

  for (int i = first; i < first + HOSTS && setup->sets_nodes; i++)
    fprintf (out, "%snode=%s %s\n", prefix, hosts[i % HOSTS].name,
             hosts[i % HOSTS].addresses);
}

void
pair_text_explain (const struct setup *setup)
{
  print_nodes (stdout, "  set ", setup);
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
  char *result = NULL;
  size_t size, next = 0;
  FILE *out = open_memstream (&result, &size);
  const char *key;
  json_t *line;

  if (out == NULL)
    abort ();
  if (pair == NULL) {
    fputs ("# After a change, run: duetctl apply\n", out);
    print_nodes (out, "", setup);
    fprintf (out,
             "tls-psk=%s/pair.psk\nnbd-tls-psk=%s/pair.nbd.psk\nclients=one\n",
             conf_folder (), conf_folder ());
  }
  for (unsigned number = 1; pair != NULL && *text != '\0'; number++) {
    int length = (int) strcspn (text, "\n");
    bool is_setting = next < pair->count && pair->lines[next].line == number;

    if (number == pair->nodes[0].line)
      print_nodes (out, "", setup);
    if (!is_setting || !is_replaced (setup, pair->lines[next].key))
      fprintf (out, "%.*s\n", length, text);
    next += is_setting;
    text += length + (text[length] == '\n');
  }
  json_object_foreach (setup->settings, key, line)
    fprintf (out, "%s\n", json_string_value (line));
  if (fclose (out) != 0)
    abort ();
  return result;
}

/* An existing key stays, because a volume or a client may use it. */
static bool
create_key (const char *name)
{
  json_auto_t *key = shared_files_new_key ("duet");
  CLEANUP_FREE char *path = format_text ("%s/%s", conf_folder (), name);

  return access (path, F_OK) == 0 ||
    conf_files_write (path, json_string_value (key));
}

bool
pair_text_create (const struct setup *setup)
{
  CLEANUP_FREE char *text = pair_text_edit (NULL, "", setup);

  return create_key ("pair.psk") && create_key ("pair.nbd.psk") &&
    conf_files_write (setup->path, text);
}
