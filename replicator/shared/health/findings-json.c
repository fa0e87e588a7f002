/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * findings-json.c: see findings-json.h.
 */
#include "findings-json.h"

#include "base/json-lists.h"
#include "node-findings.h"

json_t *
findings_json_advice (const struct advice *advice)
{
  json_t *steps = advice != NULL ? json_array () : NULL;
  char text[ADVICE_TEXT], command[ADVICE_TEXT];

  for (const struct advice *step = advice; step != NULL; step = step->next)
    json_array_append_new (
      steps,
      json_pack ("{s:s, s:s, s:s, s:s*}", "id", advice_name (step->id), "about",
                 step->about, "text", advice_sentence (step, text), "command",
                 advice_command (step, command)));
  return steps;
}

json_t *
findings_json_one (const struct finding *finding)
{
  return json_pack ("{s:s, s:s, s:o, s:o*}", "kind", finding->kind, "subject",
                    finding->subject, "text", text_json (finding->text),
                    "advice", findings_json_advice (finding->advice));
}

json_t *
findings_json (const struct findings *findings)
{
  json_t *list = json_array ();

  findings_foreach (one, findings)
    json_array_append_new (list, findings_json_one (one));
  return list;
}

struct advice *
findings_json_parse_advice (const json_t *steps)
{
  struct advice *advice = NULL;

  list_foreach (step, steps)
    for (enum advice_id id = 0; id < ADVICE_COUNT; id++)
      if (text_is (step, "id", advice_name (id)))
        advice_add (&advice, id, text_at (step, "about"));
  return advice;
}

void
findings_json_merge (struct findings *findings, const json_t *list,
                     const char *host)
{
  list_foreach (one, list) {
    CLEANUP_ADVICE struct advice *advice = findings_json_parse_advice (
      json_object_get (one, "advice"));
    const struct finding finding = { .kind = text_at (one, "kind"),
                                     .subject = text_at (one, "subject"),
                                     .text = text_at (one, "text"),
                                     .advice = advice };

    /* The monitor of 0.8 repeats what the cluster's reports have said. */
    if (is_true (one, "from_view"))
      continue;
    if (host != NULL)
      findings_add_of_host (findings, &finding, host, true);
    else
      findings_add (findings, &finding, "");
  }
}

struct findings
findings_json_parse (const json_t *list)
{
  struct findings findings = { NULL };

  findings_json_merge (&findings, list, NULL);
  return findings;
}

void
findings_json_merge_mirrors (struct findings *findings, const json_t *mirrors)
{
  AUTO (mirror_rows, rows) = {};

  schema_parse (AS (mirror_rows, &rows), mirrors);
  node_findings_add_mirrors (findings, rows);
}

struct findings
findings_json_parse_node (const json_t *status)
{
  AUTO (node_status, node) = {};

  schema_parse (AS (node_status, &node), status);
  return node_findings_list (&node);
}

json_t *
findings_json_of_node (const json_t *status)
{
  CLEANUP_FINDINGS struct findings findings = findings_json_parse_node (status);

  return findings_json (&findings);
}

static void
parse (void *at, const json_t *json)
{
  findings_json_merge (at, json, NULL);
}

static json_t *
render (const void *at)
{
  return findings_json (at);
}

static void
clear (void *at)
{
  findings_free (at);
}

const struct schema findings_schema = {
  .kind = SCHEMA_CUSTOM,
  .size = sizeof (struct findings),
  .codec = &(const struct schema_codec){ parse, render, clear },
};
