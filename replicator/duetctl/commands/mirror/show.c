/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * show.c: duetctl mirror list and states.
 */
#include "duetctl/output/table.h"
#include "duetctl/mirror/catalog.h"
#include "duetctl/commands.h"

void
mirror_show_ages (void)
{
  json_auto_t *list = mirrors_list ();
  g_autoptr (GPtrArray) table = table_new ("MIRROR,VOLUME,NEWEST STATE");

  list_foreach (row, list)
    table_add_row (table,
                   WORDS (text_at (row, "mirror"), text_at (row, "volume"),
                          text_at (row, "text")));
  if (json_array_size (list) > 0)
    table_print (stdout, table, "lll", 0);
}

int
run_mirror_list (const struct command_line *line)
{
  json_auto_t *list = mirrors_list ();

  if (is_given (line, OPTION_JSON))
    terminal_show_json (list);
  else if (json_array_size (list) == 0)
    printf ("No volume has a mirror: duetctl mirror add --help\n"
            "For the disk of an earlier mirror: duetctl mirror states NAME\n");
  else
    mirror_show_ages ();
  return EXIT_OK;
}

/* ----------------------------------------------------------------- states */

/* Adds the states of ENTRY that its node has. */
static bool
add_states (const struct mirror *mirror, json_t *list,
            const struct entry *entry)
{
  const char *local = catalog_local_name (entry);
  json_auto_t *snapshots = mirror_snapshots (local);

  list_foreach (snapshot, snapshots) {
    const char *name = listed_snapshot (snapshot).name;
    uint64_t time = mirror_time_of (name);

    if (!list_has_number (entry->states, time))
      continue;
    json_t *ranges = damage_ranges (mirror, entry, time, snapshot);

    json_array_append_new (
      list,
      json_pack ("{s:s, s:s, s:O, s:b, s:b, s:o, s:s, s:o}", "volume",
                 entry->volume, "state", name, "size_bytes",
                 json_object_get (snapshot, "size_bytes"), "held",
                 disk_has (mirror, entry, time, DISK_HELD), "damaged",
                 disk_has (mirror, entry, time, DISK_DAMAGED) ||
                   strcmp (listed_snapshot (snapshot).state, "kept") != 0 ||
                   json_array_size (ranges) > 0,
                 "damaged_ranges", ranges, "copy", local, "uri",
                 json_sprintf ("nbd+unix:///snapshot/%s?socket=" PROXY_SOCKET,
                               name, local)));
  }
  return snapshots != NULL;
}

static void
show_states (const json_t *list)
{
  g_autoptr (GPtrArray) table = table_new ("VOLUME,STATE,SIZE,NOTE,URI");

  list_foreach (row, list)
    table_add_row (table,
                   WORDS (text_at (row, "volume"), text_at (row, "state"),
                          SIZE_AT (row, "size_bytes"),
                          is_true (row, "damaged")  ? "damaged"
                            : is_true (row, "held") ? "held"
                                                    : "-",
                          text_at (row, "uri")));
  table_print (stdout, table, "llrll", 0);
  list_foreach (row, list) {
    const json_t *ranges = json_object_get (row, "damaged_ranges");

    if (json_array_size (ranges) > 0)
      complain ("%s: the state %s is damaged%s.", text_at (row, "volume"),
                text_at (row, "state"), damage_text (ranges, SIZE_MAX));
  }
}

int
run_mirror_states (const struct command_line *line)
{
  const char *volumes = line->options[OPTION_VOLUMES];
  json_auto_t *names = volumes != NULL ? list_split (volumes) : NULL;
  json_auto_t *list = json_array ();
  mirror_auto_t mirror = { .name = NULL };
  bool done;

  if (!mirror_open_catalog (&mirror, line->words[0]))
    return EXIT_REFUSED;
  done = adopt_for_reading (&mirror, false);
  catalog_foreach (&mirror, entry)
    if (catalog_newest (entry) != 0 &&
        (names == NULL || list_has_text (names, entry->volume) ||
         list_has_text (names, entry->copy)))
      done &= add_states (&mirror, list, entry);
  if (is_given (line, OPTION_JSON))
    terminal_show_json (list);
  else if (json_array_size (list) > 0)
    show_states (list);
  else
    printf ("There is no such state yet: duetctl mirror list\n");
  return done ? EXIT_OK : EXIT_REFUSED;
}
