/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * show.c: duetctl mirror list and states.
 */
#include "duetctl/output/table.h"
#include "duetctl/mirror/catalog.h"
#include "duetctl/commands.h"

static void
show_ages (struct mirror_rows rows)
{
  AUTO (table, table) = table_new ("MIRROR,VOLUME,NEWEST STATE");

  vector_foreach (row, rows)
    table_add_row (&table, WORDS (row->mirror, row->volume, row->text));
  if (rows.count > 0)
    table_print (stdout, table, "lll", 0);
}

void
mirror_show_ages (void)
{
  AUTO (mirror_rows, rows) = mirrors_rows ();

  show_ages (rows);
}

int
run_mirror_list (const struct command_line *line)
{
  AUTO (mirror_rows, rows) = mirrors_rows ();

  if (is_given (line, OPTION_JSON))
    terminal_show_json (AS (mirror_rows, &rows));
  else if (rows.count == 0)
    printf ("No volume has a mirror: duetctl mirror add --help\n"
            "For the disk of an earlier mirror: duetctl mirror states NAME\n");
  else
    show_ages (rows);
  return EXIT_OK;
}

/* ----------------------------------------------------------------- states */

struct state_row {
  const char *volume, *state, *copy, *uri;
  uint64_t size_bytes;
  bool is_held, is_damaged;
  struct byte_ranges ranges; /* that cannot be read */
};

VECTOR (state_rows, struct state_row);
SCHEMA_DECLARE (state_rows);

#define SELF state_row
static SCHEMA_STRUCT (
  state_row, OBJECT, FIELD (volume, "volume", .always = true),
  FIELD (state, "state"), FIELD (size_bytes, "size_bytes", .always = true),
  FIELD (is_held, "held", .always = true),
  FIELD (is_damaged, "damaged", .always = true),
  FIELD_OF (byte_ranges, ranges, "damaged_ranges", .always = true),
  FIELD (copy, "copy"), FIELD (uri, "uri"));
#undef SELF

SCHEMA_VECTOR (state_rows, LIST, state_row);

/* Adds the states of ENTRY that its node has. */
static bool
add_states (const struct mirror *mirror, struct state_rows *rows,
            const struct entry *entry)
{
  const char *local = catalog_local_name (entry);
  AUTO (snapshot_list, snapshots) = mirror_snapshots (local);

  vector_foreach (snapshot, snapshots.items) {
    uint64_t time = format_read_utc (snapshot->name);

    if (!lists_has_number (entry->states, time))
      continue;
    struct state_row row = {
      .volume = lists_copy_text (entry->volume),
      .state = lists_copy_text (snapshot->name),
      .copy = lists_copy_text (local),
      .uri = format_text ("nbd+unix:///snapshot/%s?socket=" PROXY_SOCKET,
                          snapshot->name, local),
      .size_bytes = snapshot->size_bytes,
      .is_held = disk_has (mirror, entry, time, DISK_HELD),
      .ranges = damage_ranges (mirror, entry, time, snapshot),
    };

    row.is_damaged = disk_has (mirror, entry, time, DISK_DAMAGED) ||
      strcmp (snapshot->state, "kept") != 0 || row.ranges.count > 0;
    vector_add (rows, row);
  }
  return snapshots.exists;
}

static void
show_states (struct state_rows rows)
{
  AUTO (table, table) = table_new ("VOLUME,STATE,SIZE,NOTE,URI");

  vector_foreach (row, rows)
    table_add_row (&table,
                   WORDS (row->volume, row->state, SIZE_OF (row->size_bytes),
                          row->is_damaged  ? "damaged"
                            : row->is_held ? "held"
                                           : "-",
                          row->uri));
  table_print (stdout, table, "llrll", 0);
  vector_foreach (row, rows)
    if (row->ranges.count > 0)
      complain ("%s: the restore point %s is damaged%s.", row->volume,
                row->state, damage_text (row->ranges, SIZE_MAX));
}

int
run_mirror_states (const struct command_line *line)
{
  const char *volumes = line->options[OPTION_VOLUMES];
  AUTO (strings, names) = volumes != NULL ? lists_split (volumes)
                                          : (struct strings){};
  AUTO (state_rows, rows) = {};
  mirror_auto_t mirror = { .name = NULL };
  bool done;

  if (!mirror_open_catalog (&mirror, line->words[0]))
    return EXIT_REFUSED;
  done = adopt_for_reading (&mirror, false);
  catalog_foreach (&mirror, entry)
    if (catalog_newest (entry) != 0 &&
        (volumes == NULL || lists_has_text (names, entry->volume) ||
         lists_has_text (names, entry->copy)))
      done &= add_states (&mirror, &rows, entry);
  if (is_given (line, OPTION_JSON))
    terminal_show_json (AS (state_rows, &rows));
  else if (rows.count > 0)
    show_states (rows);
  else
    printf ("There is no such restore point yet: duetctl mirror list\n");
  return done ? EXIT_OK : EXIT_REFUSED;
}
