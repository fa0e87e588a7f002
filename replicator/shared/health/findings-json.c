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

json_t *
findings_json_of_node (const json_t *status)
{
  AUTO (node_status, node) = {};

  schema_parse (AS (node_status, &node), status);
  CLEANUP_FINDINGS struct findings findings = node_findings_list (&node);

  return findings_json (&findings);
}

/* A step that only a later release knows is left out.  The text has its
 * sentence.
 */
static struct advice *
parse_advice (const json_t *steps)
{
  struct advice *advice = NULL;

  list_foreach (step, steps)
    for (enum advice_id id = 0; id < ADVICE_COUNT; id++)
      if (text_is (step, "id", advice_name (id)))
        advice_add (&advice, id, text_at (step, "about"));
  return advice;
}

static void
parse (void *findings, const json_t *list)
{
  list_foreach (one, list) {
    CLEANUP_ADVICE struct advice *advice = parse_advice (
      json_object_get (one, "advice"));
    const struct finding finding = { .kind = text_at (one, "kind"),
                                     .subject = text_at (one, "subject"),
                                     .text = text_at (one, "text"),
                                     .advice = advice };

    /* The monitor of 0.8 repeats what the cluster's reports have said. */
    if (!is_true (one, "from_view"))
      findings_add (findings, &finding, "");
  }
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

static void
parse_steps (void *advice, const json_t *steps)
{
  *(struct advice **) advice = parse_advice (steps);
}

static json_t *
render_steps (const void *advice)
{
  return findings_json_advice (*(struct advice *const *) advice);
}

static void
clear_steps (void *advice)
{
  advice_free (advice);
}

const struct schema findings_advice_schema = {
  .kind = SCHEMA_CUSTOM,
  .size = sizeof (struct advice *),
  .codec = &(const struct schema_codec){ parse_steps, render_steps,
                                         clear_steps },
};
