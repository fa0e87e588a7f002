/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * mirrors.c: reads the reports of the mirrors.  duetctl/mirror/catalog.c writes
 * them.  A report may come from another site, so any key may be missing, and
 * its text is not trusted.
 */
#include <glob.h>
#include <libgen.h>
#include <time.h>

#include "base/json-values.h"
#include "base/values.h"
#include "mirrors.h"

enum {
  /* A mirror is late if it has missed a whole round, plus this time. */
  SLACK_S = 300,
  /* A round that has not reported for this time has stopped. */
  RUNNING_S = 180,
  TEXT_MAX = 1024,
  VOLUMES_MAX = 256, /* in one report */
};

/* One volume in a report, at the present time. */
struct view {
  const json_t *report, *volume;
  uint64_t interval_s, age_s, left_bytes;
  bool has_state, is_late, is_slow;
};

static uint64_t
seconds_since (uint64_t then)
{
  uint64_t now = (uint64_t) time (NULL);

  return now > then ? now - then : 0;
}

static struct view
view_of (const json_t *report, const json_t *volume)
{
  struct view view = { report, volume,
                       .interval_s = number_at (report, "interval_s"),
                       .has_state = number_at (volume, "state") != 0 };

  view.age_s = seconds_since (
    number_at (volume, view.has_state ? "state" : "added"));
  if (seconds_since (number_at (report, "time")) < RUNNING_S)
    view.left_bytes = number_at (volume, "left_bytes");
  view.is_slow = number_at (volume, "took_s") > view.interval_s;
  view.is_late = view.age_s > 2 * view.interval_s + SLACK_S &&
    !is_true (volume, "deleted") && (view.has_state || view.left_bytes == 0);
  return view;
}

static void
print_time (FILE *out, uint64_t seconds)
{
  if (seconds < 120)
    fprintf (out, "%" PRIu64 " s", seconds);
  else if (seconds < 2 * 3600)
    fprintf (out, "%" PRIu64 " min", seconds / 60);
  else if (seconds < 48 * 3600)
    fprintf (out, "%" PRIu64 " h", seconds / 3600);
  else
    fprintf (out, "%" PRIu64 " days", seconds / (24 * 3600));
}

/* Returns the reason why the volume has no newer state, or "". */
static const char *
reason_of (const struct view *view)
{
  if (is_true (view->volume, "deleted"))
    return "the pair has deleted the volume";
  if (is_true (view->volume, "promoted"))
    return "promoted at the mirror; see \"Return\" in docs/mirror.md";
  if (text_at (view->volume, "error")[0] != '\0')
    return text_at (view->volume, "error");
  if (view->left_bytes > 0 || view->age_s <= view->interval_s)
    return "";
  if (text_at (view->report, "error")[0] != '\0' || !view->is_late)
    return text_at (view->report, "error");
  return "no round succeeds: duetctl mirror sync NAME shows why, on the side "
         "that connects";
}

static json_t *
describe (const struct view *view)
{
  char text[TEXT_MAX] = "", size[VALUES_TEXT];
  FILE *out = fmemopen (text, sizeof text - 1, "w");
  const char *reason = reason_of (view);

  if (out == NULL)
    return json_string ("");
  if (view->has_state)
    print_time (out, view->age_s);
  fprintf (out, "%s%s", view->has_state ? " old" : "no state yet",
           view->is_late ? ", late" : "");
  if (view->left_bytes > 0)
    fprintf (out, "; %s left",
             values_human_size (view->left_bytes, false, size));
  if (view->left_bytes > 0 && number_at (view->volume, "left_s") > 0) {
    fprintf (out, ", about ");
    print_time (out, number_at (view->volume, "left_s"));
  }
  if (view->is_slow) {
    fprintf (out, "; the line is too slow for the interval: a round takes ");
    print_time (out, number_at (view->volume, "took_s"));
  }
  if (reason[0] != '\0')
    fprintf (out, "; %s", reason);
  if (text_at (view->volume, "warning")[0] != '\0')
    fprintf (out, "; %s", text_at (view->volume, "warning"));
  fclose (out);
  return text_json (text);
}

static json_t *
view_json (const char *mirror, const struct view *view)
{
  return json_pack (
    "{s:o, s:o, s:o, s:o, s:o, s:o, s:b, s:b, s:b, s:o}", "mirror",
    text_json (mirror), "volume", text_json (text_at (view->volume, "volume")),
    "time",
    view->has_state ? number_json (number_at (view->volume, "state"))
                    : json_null (),
    "age_s", number_json (view->age_s), "interval_s",
    number_json (view->interval_s), "left_bytes",
    number_json (view->left_bytes), "late", view->is_late, "too_slow",
    view->is_slow, "warning", text_at (view->volume, "warning")[0] != '\0',
    "text", describe (view));
}

/* Lists the volume with this ID, or its copy NAME.  If NAME is NULL, lists all
 * volumes.
 */
static json_t *
list_matching (const char *id, const char *name)
{
  json_t *list = json_array ();
  glob_t found = { 0 };

  glob (MIRRORS_FOLDER "/*/" MIRRORS_REPORT, 0, NULL, &found);
  for (size_t i = 0; i < found.gl_pathc; i++) {
    json_t *volume, *report = json_load_file (found.gl_pathv[i], 0, NULL);
    const char *mirror = basename (dirname (found.gl_pathv[i]));
    size_t k;

    json_array_foreach (json_object_get (report, "volumes"), k, volume) {
      struct view view = view_of (report, volume);

      if (name != NULL && strcmp (text_at (volume, "id"), id) != 0 &&
          strcmp (text_at (volume, "copy"), name) != 0)
        continue;
      json_array_append_new (list, view_json (mirror, &view));
      /* A report that repeats a volume must not inflate the node's status. */
      if (name != NULL || k == VOLUMES_MAX)
        break;
    }
    json_decref (report);
  }
  globfree (&found);
  return list;
}

json_t *
mirrors_list (void)
{
  return list_matching (NULL, NULL);
}

json_t *
mirrors_of_volume (uint64_t id, const char *name)
{
  char text[ID_TEXT];

  return name != NULL ? list_matching (id_text (id, text), name)
                      : json_array ();
}
