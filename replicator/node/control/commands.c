/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * commands.c: the commands of the control socket.  Each handler checks its
 * arguments, calls the engine and creates the answer.  duet-api(7) lists
 * the arguments and keys.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "commands.h"
#include "engine.h"
#include "load.h"
#include "snapshots.h"
#include "status.h"
#include "base/clock.h"
#include "base/json-values.h"

enum { REASON = 512 };

json_t *
commands_refusal (const char *reason)
{
  return json_pack ("{s:o, s:s*}", "error", text_json (reason), "error_id",
                    reason_name (reason_of_text (reason)));
}

static json_t *
on_status (struct engine *engine, json_t *request)
{
  struct engine_status status;
  const char *command;

  if (json_unpack (request, "{s:s !}", "command", &command) == -1)
    return commands_refusal ("status takes no arguments");
  engine_test_peer (engine);
  engine_status (engine, &status);
  return status_json (&status);
}

static json_t *
on_switchover (struct engine *engine, json_t *request)
{
  struct core_command wanted = { .kind = ADMIN_SWITCH };
  const char *command, *to = "other";
  uint64_t began_us = clock_us ();
  int end_plain = 0;
  char reason[REASON];

  if (json_unpack (request, "{s:s, s?s, s?b !}", "command", &command, "to", &to,
                   "end_plain", &end_plain) == -1)
    return commands_refusal ("switchover takes \"to\", a string, and "
                             "\"end_plain\", true or false");
  if (strcmp (to, "this") == 0)
    wanted.to = ADMIN_TO_ME;
  else if (strcmp (to, "peer") == 0)
    wanted.to = ADMIN_TO_PEER;
  else if (strcmp (to, "other") != 0)
    return commands_refusal (
      "the target of a switchover must be \"this\", \"peer\" or \"other\"");
  wanted.end_plain = end_plain != 0;
  if (engine_admin (engine, &wanted, reason, sizeof reason) == -1)
    return commands_refusal (reason);

  struct engine_status status;
  engine_status (engine, &status);
  return json_pack ("{s:o, s:I}", "status", status_json (&status), "took_us",
                    (json_int_t) (clock_us () - began_us));
}

static json_t *
event_json (const struct engine_event *event)
{
  return json_pack (
    "{s:I, s:I, s:s, s:o, s:s, s:{s:I, s:o}}", "number",
    (json_int_t) event->number, "time_ms", (json_int_t) event->time_ms, "what",
    engine_event_name (event->kind), "text", text_json (event->text), "state",
    core_state_name (event->state), "generation", "epoch",
    (json_int_t) event->gen.epoch, "id", id_json (event->gen.id));
}

/* Returns the newest events.  They need some hundred kilobytes, which is too
 * much for the stack.
 */
static json_t *
on_events (struct engine *engine, json_t *request)
{
  const char *command;
  json_int_t after = 0;
  uint32_t count, i;
  uint64_t boot;

  if (json_unpack (request, "{s:s, s?I !}", "command", &command, "after",
                   &after) == -1 ||
      after < 0)
    return commands_refusal ("events takes \"after\", a number");

  struct engine_event *list = calloc (ENGINE_EVENTS, sizeof *list);
  json_t *events = json_array ();
  if (list == NULL || events == NULL) {
    free (list);
    json_decref (events);
    return NULL;
  }
  engine_events (engine, (uint64_t) after, list, &count, &boot);
  for (i = 0; i < count; i++)
    json_array_append_new (events, event_json (&list[i]));
  free (list);
  return json_pack ("{s:o, s:o}", "boot", id_json (boot), "events", events);
}

/* Begins a command.  The status shows its progress. */
static json_t *
carry_out (struct engine *engine, const struct core_command *wanted)
{
  struct engine_status status;
  char reason[REASON];

  if (engine_admin (engine, wanted, reason, sizeof reason) == -1)
    return commands_refusal (reason);
  engine_status (engine, &status);
  return json_pack ("{s:o}", "status", status_json (&status));
}

static json_t *
on_promote (struct engine *engine, json_t *request)
{
  struct engine_status status;
  struct engine_doubt doubt;
  char reason[REASON];
  const char *command;
  int force, any_copy = 0;

  if (json_unpack (request, "{s:s, s:b, s?b !}", "command", &command, "force",
                   &force, "any_copy", &any_copy) == -1 ||
      !force)
    return commands_refusal ("promote takes \"force\", which must be true");
  if (engine_promote (engine, any_copy, &doubt, reason, sizeof reason) == -1)
    return commands_refusal (reason);

  json_t *ranges = json_array ();
  for (uint32_t i = 0; i < doubt.count; i++)
    json_array_append_new (ranges,
                           json_pack ("[o, o]",
                                      number_json (doubt.ranges[i].offset),
                                      number_json (doubt.ranges[i].length)));
  engine_status (engine, &status);
  return json_pack ("{s:o, s:o}", "status", status_json (&status), "in_doubt",
                    ranges);
}

static json_t *
on_verify (struct engine *engine, json_t *request)
{
  struct core_command wanted = { .kind = ADMIN_VERIFY };
  const char *command;
  int repair = 0, accept = 0, one_copy = 0, stop = 0;
  json_int_t rate = 0;

  if (json_unpack (request, "{s:s, s?b, s?b, s?b, s?b, s?I !}", "command",
                   &command, "repair", &repair, "accept", &accept, "one_copy",
                   &one_copy, "stop", &stop, "rate", &rate) == -1 ||
      rate < 0)
    return commands_refusal (
      "verify takes \"repair\", \"accept\", \"one_copy\" and \"stop\", "
      "true or false, and \"rate\", bytes per second");
  if (stop)
    wanted.kind = ADMIN_VERIFY_STOP;
  wanted.repair = repair != 0;
  wanted.accept = accept != 0;
  wanted.one_copy = one_copy != 0;
  wanted.rate = (uint64_t) rate;
  return carry_out (engine, &wanted);
}

/* Carries out a command without arguments. */
static json_t *
on_bare (struct engine *engine, json_t *request, const char *name,
         enum core_admin kind)
{
  const char *command;
  char reason[REASON];

  if (json_unpack (request, "{s:s !}", "command", &command) == -1) {
    snprintf (reason, sizeof reason, "%s takes no arguments", name);
    return commands_refusal (reason);
  }
  return carry_out (engine, &(struct core_command){ .kind = kind });
}

static json_t *
on_discard (struct engine *engine, json_t *request)
{
  return on_bare (engine, request, "discard", ADMIN_DISCARD);
}

static json_t *
on_pause (struct engine *engine, json_t *request)
{
  return on_bare (engine, request, "pause", ADMIN_PAUSE);
}

static json_t *
on_resume (struct engine *engine, json_t *request)
{
  return on_bare (engine, request, "resume", ADMIN_RESUME);
}

static json_t *
on_save (struct engine *engine, json_t *request)
{
  return on_bare (engine, request, "save", ADMIN_SAVE);
}

static json_t *
on_resync (struct engine *engine, json_t *request)
{
  const char *command;
  int full;

  if (json_unpack (request, "{s:s, s:b !}", "command", &command, "full",
                   &full) == -1 ||
      !full)
    return commands_refusal ("resync takes \"full\", which must be true");
  return carry_out (engine, &(struct core_command){ .kind = ADMIN_RESYNC });
}

static json_t *
on_resize (struct engine *engine, json_t *request)
{
  const char *command;
  json_int_t size;

  if (json_unpack (request, "{s:s, s:I !}", "command", &command, "size",
                   &size) == -1 ||
      size <= 0)
    return commands_refusal ("resize takes \"size\", a number of bytes");
  return carry_out (
    engine,
    &(struct core_command){ .kind = ADMIN_RESIZE, .size = (uint64_t) size });
}

static const struct {
  const char *name;
  json_t *(*handle) (struct engine *engine, json_t *request);
} commands[] = {
  { "status", on_status },
  { "events", on_events },
  { "load", load_answer },
  { "switchover", on_switchover },
  { "promote", on_promote },
  { "discard", on_discard },
  { "verify", on_verify },
  { "pause", on_pause },
  { "resume", on_resume },
  { "resync", on_resync },
  { "resize", on_resize },
  { "snapshot", answer_snapshot },
  { "snapshots", answer_snapshots },
  { "changes", answer_changes },
  { "invalidate", answer_invalidate },
  { "save", on_save },
};

static json_t *
on_unknown (const char *name)
{
  json_t *known = json_array ();

  for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
    json_array_append_new (known, json_string (commands[i].name));
  json_array_append_new (known, json_string ("snapshot-group")); /* control.c */
  return json_pack ("{s:o, s:o}", "error",
                    json_sprintf ("this node knows no command \"%s\"", name),
                    "commands", known);
}

json_t *
commands_answer (struct engine *engine, json_t *request)
{
  if (!json_is_object (request))
    return commands_refusal ("the request is not a JSON object on one line");

  const char *name = json_string_value (json_object_get (request, "command"));
  if (name == NULL)
    return commands_refusal ("the request has no \"command\"");
  for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
    if (strcmp (name, commands[i].name) == 0)
      return commands[i].handle (engine, request);
  return on_unknown (name);
}
