/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * answers.c: recognizes the request of another host, and calls its handler.
 */
#include "answers.h"

#include "duetctl/apply/surveyed.h"

static const struct schema *const types[REQ_COUNT] = {
#define ROW(id, name, way, type, handler, old) &type##_schema,
#include "duetctl/run/request-table.h"
};

static int
call_handler (enum request_id id, void *argument)
{
  if (types[id] == &step_request_schema)
    ((struct step_request *) argument)->step = id;
  switch (id) {
#define ROW(id, name, way, type, handler, old) \
  case REQ_##id:                               \
    return handler (argument);
#include "duetctl/run/request-table.h"
  default: abort ();
  }
}

int
answer_ping (struct request *)
{
  return EXIT_OK;
}

/* After EXIT_REFUSED, 0.8 drops a task that has nothing to undo here. */
int
answer_outdated (struct request *)
{
  char name[CONF_HOST] = "";

  gethostname (name, sizeof name - 1);
  return fail_with (EXIT_REFUSED,
                    "%s refuses this command of duet 0.8.  Upgrade the host "
                    "that has sent or printed it; see docs/install.md.",
                    name);
}

/* TEXT is the argument, or NULL. */
static int
answer (enum request_id id, const char *text)
{
  if (!remote_check_caller ())
    return EXIT_UNREACHABLE;
  if (!volumes_check_access ())
    return EXIT_REFUSED;
  struct schema_ref argument = { types[id], calloc (1, types[id]->size) };
  int status = EXIT_REFUSED;

  if (argument.at == NULL)
    abort ();
  if (text != NULL && text[0] == '{' && schema_read_valid (argument, text))
    status = call_handler (id, argument.at);
  else
    complain ("request %s: its argument is no JSON object, or lacks a key.  "
              "Requests are only for calls between hosts.",
              request_rows[id].name);
  schema_clear (argument);
  free (argument.at);
  /* The caller takes EXIT_USAGE for an unknown request. */
  return status == EXIT_USAGE ? EXIT_REFUSED : status;
}

/* Reads the standard input into *INPUT, unless that is done already. */
static const char *
read_input (char **input)
{
  if (*input == NULL && getdelim (input, &(size_t){ 0 }, '\0', stdin) <= 0) {
    free (*input);
    *input = format_text ("%s", "");
  }
  return *input;
}

static int
answer_by_name (char **words, char **input)
{
  const char *name = words[0] != NULL ? words[0] : "";

  for (enum request_id id = 0; id < REQ_COUNT; id++)
    if (strcmp (name, request_rows[id].name) == 0)
      return answer (
        id, request_rows[id].way > WAY_QUERY ? words[1] : read_input (input));
  return fail_with (EXIT_USAGE,
                    "\"%s\": no such request.  If another host has sent it, "
                    "upgrade duet on this one.",
                    name);
}

/* --------------------------------------------------------- the words of 0.8 */

static bool
has_step (const char *input, const char *step)
{
  AUTO (pairs, keys) = {};

  schema_read (AS (pairs, &keys), input);
  const char *found = lists_get (keys, "step");

  return found != NULL && strcmp (found, step) == 0;
}

/* Returns the argument, which the caller frees, or NULL if WORDS do not match
 * the words of 0.8 in FORM.  An option may be at any place.
 */
static char *
match (const char *form, char **words, char **input)
{
  CLEANUP_FREE char *copy = format_text ("%s", form), *text = NULL;
  CLEANUP_VECTOR struct strings options = {}, others = {};
  const char *step = NULL;
  size_t used = 0, used_options = 0;
  bool takes_any = false;

  for (; *words != NULL; words++)
    vector_add (**words == '-' ? &options : &others, *words);
  for (char *rest = copy, *word; (word = strsep (&rest, " ")) != NULL;)
    if (strcmp (word, "...") == 0)
      takes_any = true;
    else if (strncmp (word, "step=", strlen ("step=")) == 0)
      step = word + strlen ("step=");
    else if (word[0] == '-' && lists_has_text (options, word))
      used_options++;
    else if (word[0] == '-' || used == others.count)
      return NULL;
    else if (strcmp (word, "NAME") == 0)
      text = schema_dump (SUBJECT (others.at[used++]));
    else if (strcmp (word, "JSON") == 0)
      text = format_text ("%s", others.at[used++]);
    else if (strcmp (word, others.at[used++]) != 0)
      return NULL;
  if (!takes_any && (used < others.count || used_options < options.count))
    return NULL;
  if (step == NULL)
    return format_text ("%s", text != NULL ? text : "{}");
  return has_step (read_input (input), step) ? format_text ("%s", *input)
                                             : NULL;
}

int
answers_run (char **words)
{
  CLEANUP_FREE char *input = NULL;

  if (words[0] != NULL && strcmp (words[0], REQUEST_COMMAND) == 0)
    return answer_by_name (words + 1, &input);
  for (enum request_id id = 0; id < REQ_COUNT; id++) {
    const char *form = request_rows[id].old_words;
    CLEANUP_FREE char *text = form != NULL ? match (form, words, &input) : NULL;

    if (text != NULL)
      return answer (id, text);
  }
  return -1;
}
