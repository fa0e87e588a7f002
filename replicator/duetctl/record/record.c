/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * record.c: converts the record of the pair from and to JSON, and reads the
 * record and the id of this machine.
 */
#include <strings.h>

#include "duetctl/output/output.h"
#include "record.h"

static const char *
text_or_empty (const json_t *json)
{
  return json_is_string (json) ? json_string_value (json) : "";
}

static size_t
parse_hosts (const json_t *list, struct record_host *hosts, size_t most)
{
  size_t count = json_array_size (list) < most ? json_array_size (list) : most;

  for (size_t i = 0; i < count; i++) {
    const json_t *json = json_array_get (list, i);

    hosts[i] = (struct record_host){
      .id = id_at (json, "id"),
      .name = text_at (json, "name"),
      .ssh_address = text_at (json, "ssh_address"),
      .ssh_port = (unsigned) number_at (json, "ssh_port"),
      .login = id_at (json, "login"),
      .may_log_in = is_true (json, "may_log_in"),
    };
    list_foreach (one, json_object_get (json, "addresses"))
      if (one_i < HOST_ADDRESSES)
        hosts[i].addresses[one_i] = text_or_empty (one);
    list_foreach (one, json_object_get (json, "secrets"))
      if (one_i < SECRETS)
        hosts[i].secrets[one_i] = strtoull (text_or_empty (one), NULL, 16);
  }
  return count;
}

bool
record_parse (const json_t *json, struct record *record)
{
  const json_t *volumes = json_object_get (json, "volumes");

  *record = (struct record){ .id = 0 };
  if (number_at (json, "format") != 1 || id_at (json, "id") == 0)
    return false;
  record->id = id_at (json, "id");
  record->revision = number_at (json, "revision");
  record->key = id_at (json, "key");
  record->witness = id_at (json, "witness");
  record->host_count = parse_hosts (json_object_get (json, "hosts"),
                                    record->hosts, HOSTS_MAX);
  record->retired_count = parse_hosts (json_object_get (json, "retired"),
                                       record->retired, RETIRED_MAX);
  record->volumes = calloc (json_array_size (volumes) + 1,
                            sizeof *record->volumes);
  if (record->volumes == NULL)
    abort ();
  list_foreach (one, volumes)
    record->volumes[record->volume_count++] = (struct record_volume){
      id_at (one, "id"), text_at (one, "name")
    };
  return true;
}

static json_t *
hosts_json (const struct record_host *hosts, size_t count, bool are_retired)
{
  json_t *list = json_array ();

  for (const struct record_host *host = hosts; host < hosts + count; host++) {
    json_t *json = json_pack (
      "{s:o, s:s, s:[], s:s, s:i, s:o}", "id", id_json (host->id), "name",
      host->name, "addresses", "ssh_address", host->ssh_address, "ssh_port",
      (int) host->ssh_port, "login", id_json (host->login));

    for (size_t i = 0; i < HOST_ADDRESSES && host->addresses[i] != NULL; i++)
      json_array_append_new (json_object_get (json, "addresses"),
                             json_string (host->addresses[i]));
    for (size_t i = 0; i < SECRETS && are_retired; i++)
      json_array_append_new (child_at (json, "secrets", json_array ()),
                             id_json (host->secrets[i]));
    if (host->may_log_in)
      json_object_set_new (json, "may_log_in", json_true ());
    json_array_append_new (list, json);
  }
  return list;
}

json_t *
record_json (const struct record *record)
{
  json_t *volumes = json_array ();

  for (size_t i = 0; i < record->volume_count; i++)
    json_array_append_new (volumes,
                           json_pack ("{s:o, s:s}", "id",
                                      id_json (record->volumes[i].id), "name",
                                      record->volumes[i].name));
  return json_pack (
    "{s:i, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "format", 1, "id",
    id_json (record->id), "revision", number_json (record->revision), "hosts",
    hosts_json (record->hosts, record->host_count, false), "retired",
    hosts_json (record->retired, record->retired_count, true), "key",
    id_json (record->key), "witness", id_or_null_json (record->witness),
    "volumes", volumes);
}

/* ------------------------------------------------------------ this machine */

static struct {
  bool is_read;
  json_t *json;
  struct record record;
} stored;

const struct record *
record_stored (void)
{
  CLEANUP_FREE char *path = format_text ("%s/" RECORD_FILE, conf_folder ());
  CLEANUP_FREE char *pair = conf_path (PAIR_NAME);

  /* A pair that was taken apart by hand may have left its record. */
  if (!stored.is_read && pair != NULL && access (pair, F_OK) == 0) {
    stored.json = json_load_file (path, 0, NULL);
    record_parse (stored.json, &stored.record);
  }
  stored.is_read = true;
  return &stored.record;
}

void
record_forget (void)
{
  json_decref (stored.json);
  free (stored.record.volumes);
  memset (&stored, 0, sizeof stored);
}

/* Reads the first two words of the file PATH, which may be missing. */
static void
read_words (const char *path, char first[64], char second[64])
{
  FILE *file = fopen (path, "re");

  first[0] = second[0] = '\0';
  if (file != NULL && fscanf (file, "%63s %63s", first, second) < 1)
    first[0] = '\0';
  if (file != NULL)
    fclose (file);
}

/* The id counts only beside the machine-id with which it was stored.  So a copy
 * of /etc/duet gives no other installation this id.
 */
uint64_t
record_own_id (void)
{
  CLEANUP_FREE char *path = format_text ("%s/host.id", conf_folder ());
  char id[64], bound[64], machine[64], ignored[64];

  read_words (path, id, bound);
  read_words ("/etc/machine-id", machine, ignored);
  return strcmp (bound, machine) == 0 ? strtoull (id, NULL, 16) : 0;
}

const struct record_host *
record_find_name (const char *name)
{
  const struct record *record = record_stored ();
  size_t length = strcspn (name, ".");
  uint64_t own = record_own_id ();

  for (size_t i = 0; i < record->host_count; i++)
    if (record->hosts[i].id != own &&
        strlen (record->hosts[i].name) == length &&
        strncasecmp (record->hosts[i].name, name, length) == 0)
      return &record->hosts[i];
  return NULL;
}

bool
record_has_retired (uint64_t id)
{
  const struct record *record = record_stored ();

  for (size_t i = 0; i < record->retired_count; i++)
    if (record->retired[i].id == id)
      return true;
  return false;
}
