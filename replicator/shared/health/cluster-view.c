/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cluster-view.c: adds the reports of other hosts to lists of this host.
 */
#include "cluster-view.h"

#include "base/clock.h"
#include "base/json-lists.h"
#include "problems.h"

enum { AGE_MS = 120000 };

json_t *
cluster_view_load (void)
{
  json_auto_t *view = json_load_file (CLUSTER_VIEW_FILE, 0, NULL);

  return clock_ms () - number_at (view, "clock_ms") <= AGE_MS
    ? json_incref (view)
    : NULL;
}

void
cluster_view_copy_keys (json_t *to, const json_t *from)
{
  static const char *const keys[] = { "state",     "size_bytes", "used_bytes",
                                      "served_by", "holder",     "healthy",
                                      "problem",   "problems",   "serving" };

  for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
    json_object_set (to, keys[i], json_object_get (from, keys[i]));
}

void
cluster_view_complete (json_t *list)
{
  static const char unknown[] = "none of its hosts reports: see duetctl host";
  json_auto_t *view = cluster_view_load ();

  list_foreach (entry, list) {
    const json_t *copy = json_object_get (json_object_get (view, "volumes"),
                                          text_at (entry, "volume"));

    if (!has_key (entry, "placement") || !text_is (entry, "state", "client"))
      continue;
    json_auto_t *own = json_pack ("{s:s, s:b, s:O}", "state", "client",
                                  "serving", false, "problems",
                                  json_object_get (entry, "problems"));

    cluster_view_copy_keys (entry, copy);
    json_object_update (entry, own);
    cluster_view_merge (json_object_get (own, "problems"),
                        json_object_get (copy, "problems"), NULL);
    if (copy == NULL) {
      json_object_set_new (entry, "healthy", json_false ());
      json_object_set_new (entry, "problem", json_string (unknown));
      problems_add (json_object_get (own, "problems"), PROBLEM_DOWN, "",
                    unknown);
    }
  }
}

void
cluster_view_merge (json_t *problems, const json_t *more, const char *host)
{
  list_foreach (one, more) {
    const char *subject = text_at (one, "subject");
    /* Each host has its own file of a given path. */
    json_auto_t *place = host != NULL && subject[0] == '/'
      ? json_sprintf ("%s:%s", host, subject)
      : NULL;

    problems_add (problems, text_at (one, "kind"),
                  place != NULL ? json_string_value (place) : subject, "%s%s%s",
                  host != NULL ? host : "", host != NULL ? " reports: " : "",
                  text_at (one, "text"));
  }
}
