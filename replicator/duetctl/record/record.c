/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * record.c: converts the record of the pair from and to its file, and reads
 * the record and the id of this machine.
 */
#include <strings.h>

#include "duetctl/output/output.h"
#include "record.h"

#define ALWAYS .always = true

#define SELF record_host
static SCHEMA_STRUCT (
  record_host, OBJECT, FIELD_ID (id, "id", ALWAYS),
  FIELD (name, "name", ALWAYS),
  FIELD_ARRAY (SCHEMA_TEXT, addresses, "addresses", ALWAYS),
  FIELD (ssh_address, "ssh_address", ALWAYS),
  FIELD (ssh_port, "ssh_port", ALWAYS), FIELD_ID (login, "login", ALWAYS),
  FIELD_ARRAY (SCHEMA_ID, secrets, "secrets", KNOWN_IF (has_secrets)),
  FIELD (may_log_in, "may_log_in"), FIELD_UNKNOWN (unknown));
#undef SELF
#define SELF record_volume
static SCHEMA_STRUCT (record_volume, OBJECT, FIELD_ID (id, "id", ALWAYS),
                      FIELD (name, "name", ALWAYS), FIELD_UNKNOWN (unknown));
#undef SELF
static SCHEMA_VECTOR (record_hosts, LIST, record_host);
static SCHEMA_VECTOR (record_volumes, LIST, record_volume);
#define SELF record_file
SCHEMA_STRUCT (record_file, OBJECT, FIELD (format, "format", ALWAYS),
               FIELD_ID (id, "id", ALWAYS),
               FIELD (revision, "revision", ALWAYS),
               FIELD_OF (record_hosts, hosts, "hosts", ALWAYS),
               FIELD_OF (record_hosts, retired, "retired", ALWAYS),
               FIELD_ID (key, "key", ALWAYS),
               FIELD_ID (witness, "witness", .or_null = true),
               FIELD_OF (record_volumes, volumes, "volumes", ALWAYS),
               FIELD_UNKNOWN (unknown));
#undef SELF

static size_t
parse_hosts (struct record_hosts list, struct record_host *hosts, size_t most)
{
  size_t count = list.count < most ? list.count : most;

  for (size_t i = 0; i < count; i++) {
    hosts[i] = list.at[i];
    hosts[i].unknown = NULL;
  }
  return count;
}

bool
record_parse (const struct record_file *file, struct record *record)
{
  *record = (struct record){ .id = 0 };
  if (file->format != 1 || file->id == 0)
    return false;
  record->id = file->id;
  record->revision = file->revision;
  record->key = file->key;
  record->witness = file->witness;
  record->host_count = parse_hosts (file->hosts, record->hosts, HOSTS_MAX);
  record->retired_count = parse_hosts (file->retired, record->retired,
                                       RETIRED_MAX);
  record->volumes = calloc (file->volumes.count + 1, sizeof *record->volumes);
  if (record->volumes == NULL)
    abort ();
  vector_foreach (one, file->volumes)
    record->volumes[record->volume_count++] = (struct record_volume){
      .id = one->id, .name = one->name
    };
  return true;
}

struct record_file
record_to_file (const struct record *record)
{
  struct record copy = *record;
  struct record_file file = {};
  const struct record_file borrowed = {
    .format = 1,
    .id = copy.id,
    .revision = copy.revision,
    .key = copy.key,
    .witness = copy.witness,
    .hosts = { copy.hosts, copy.host_count },
    .retired = { copy.retired, copy.retired_count },
    .volumes = { copy.volumes, copy.volume_count },
  };

  vector_foreach (host, borrowed.hosts)
    host->has_secrets = false;
  vector_foreach (host, borrowed.retired)
    host->has_secrets = true;
  record_file_set (&file, &borrowed);
  return file;
}

/* ------------------------------------------------------------ this machine */

static struct {
  bool is_read;
  struct record_file file;
  struct record record;
} stored;

const struct record *
record_stored (void)
{
  CLEANUP_FREE char *path = format_text ("%s/" RECORD_FILE, conf_folder ());
  CLEANUP_FREE char *pair = conf_path (PAIR_NAME);

  /* A pair that was taken apart by hand may have left its record. */
  if (!stored.is_read && pair != NULL && access (pair, F_OK) == 0) {
    schema_read_file (AS (record_file, &stored.file), path);
    record_parse (&stored.file, &stored.record);
  }
  stored.is_read = true;
  return &stored.record;
}

void
record_forget (void)
{
  record_file_clear (&stored.file);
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
