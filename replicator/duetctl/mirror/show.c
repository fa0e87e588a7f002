/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * show.c: duetctl mirror list and states, and the progress on a terminal.
 */
#include "base/clock.h"
#include "catalog.h"
#include "duetctl/volume/volumes.h"
#include "node.h"

/* Returns the width of the column for KEY, which has this HEADING. */
static int
width_of (const json_t *list, const char *key, const char *heading)
{
  size_t width = strlen (heading), i;
  const json_t *row;

  json_array_foreach (list, i, row)
    if (strlen (format_get_text (row, key)) > width)
      width = strlen (format_get_text (row, key));
  return (int) width;
}

static void
show_ages (const json_t *list)
{
  int mirror = width_of (list, "mirror", "MIRROR");
  int volume = width_of (list, "volume", "VOLUME");
  const json_t *row;
  size_t i;

  if (json_array_size (list) > 0)
    printf ("%-*s  %-*s  NEWEST STATE\n", mirror, "MIRROR", volume, "VOLUME");
  json_array_foreach (list, i, row) {
    printf ("%-*s  %-*s  %s\n", mirror, format_get_text (row, "mirror"), volume,
            format_get_text (row, "volume"), format_get_text (row, "text"));
  }
}

void
mirror_show_ages (void)
{
  json_t *list = mirrors_list ();

  show_ages (list);
  json_decref (list);
}

int
run_mirror_list (const struct command_line *line)
{
  json_t *list = mirrors_list ();

  if (is_given (line, OPTION_JSON))
    duetctl_show_json (list);
  else if (json_array_size (list) == 0)
    printf ("No volume has a mirror: duetctl mirror add --help\n");
  else
    show_ages (list);
  json_decref (list);
  return EXIT_OK;
}

/* ----------------------------------------------------------------- states */

/* Adds the states of ENTRY that its node can serve. */
static bool
add_states (json_t *list, const json_t *entry)
{
  const char *local = format_get_text (
    entry, is_volume (format_get_text (entry, "copy")) ? "copy" : "promoted");
  json_t *snapshot, *snapshots = mirror_snapshots (local);
  size_t i;

  json_array_foreach (snapshots, i, snapshot) {
    const char *name = format_get_text (snapshot, "name");

    if (mirror_has_time (json_object_get (entry, "states"),
                         mirror_time_of (name)) &&
        strcmp (format_get_text (snapshot, "state"), "kept") == 0)
      json_array_append_new (
        list,
        json_pack ("{s:O, s:s, s:O, s:s, s:o}", "volume",
                   json_object_get (entry, "volume"), "state", name,
                   "size_bytes", json_object_get (snapshot, "size_bytes"),
                   "copy", local, "uri",
                   json_sprintf ("nbd+unix:///snapshot/%s?socket=" PROXY_SOCKET,
                                 name, local)));
  }
  json_decref (snapshots);
  return snapshots != NULL;
}

static void
show_states (const json_t *list)
{
  int width = width_of (list, "volume", "VOLUME");
  char size[SIZE_TEXT];
  const json_t *row;
  size_t i;

  printf ("%-*s  %-20s  %10s  URI\n", width, "VOLUME", "STATE", "SIZE");
  json_array_foreach (list, i, row) {
    printf ("%-*s  %-20s  %10s  %s\n", width, format_get_text (row, "volume"),
            format_get_text (row, "state"),
            format_size (format_get_number (row, "size_bytes"), size),
            format_get_text (row, "uri"));
  }
}

int
run_mirror_states (const struct command_line *line)
{
  const char *volumes = line->options[OPTION_VOLUMES];
  json_t *entry, *names, *list;
  struct mirror mirror;
  bool done = true;
  size_t i;

  if (!mirror_open_catalog (&mirror, line->words[0]))
    return EXIT_REFUSED;
  names = volumes != NULL ? mirror_split (volumes) : NULL;
  list = json_array ();
  catalog_foreach (&mirror, i, entry)
    if (catalog_newest (entry) != 0 &&
        (names == NULL ||
         mirror_has_text (names, format_get_text (entry, "volume"))))
      done &= add_states (list, entry);
  if (is_given (line, OPTION_JSON))
    duetctl_show_json (list);
  else if (json_array_size (list) > 0)
    show_states (list);
  else
    printf ("There is no such state yet: duetctl mirror list\n");
  json_decref (names);
  json_decref (list);
  mirror_close (&mirror);
  return done ? EXIT_OK : EXIT_REFUSED;
}

/* --------------------------------------------------------------- progress */

uint64_t
mirror_time_left (const struct mirror_progress *progress)
{
  if (progress->left_bytes >= progress->total_bytes)
    return 0;
  return (uint64_t) ((double) (clock_ms () - progress->began_ms) / 1000 *
                     (double) progress->left_bytes /
                     (double) (progress->total_bytes - progress->left_bytes));
}

void
mirror_show_progress (const char *volume,
                      const struct mirror_progress *progress)
{
  char total[SIZE_TEXT], left[SIZE_TEXT];

  progress_clear_line ();
  if (!progress_on_terminal () || mirror_time_left (progress) == 0)
    return;
  status_show_bar (stdout, "sent", progress->total_bytes - progress->left_bytes,
                   progress->total_bytes);
  printf ("of %s, %s left: %.24s", format_size (progress->total_bytes, total),
          format_clock (mirror_time_left (progress), left), volume);
  fflush (stdout);
}
