/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * findings.c: see findings.h.
 */
#include "findings.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/textfile.h"

enum {
  TEXT_MAX = 900, /* a line of a mail has at most 998 bytes */
  STEPS_MAX = 4,
};

static const struct row {
  const char *kind, *subject, *text;
  struct advice_step advice[STEPS_MAX];
} table[FINDING_COUNT] = {
#define FINDING(name, words, of_kind, about, sentence, ...) \
  [name] = { of_kind, about, sentence, { __VA_ARGS__ } },
#include "finding-table.h"
#undef FINDING
};

/* Paths and messages can contain any bytes. */
static char *
make_line (const char *text, char line[TEXT_MAX])
{
  snprintf (line, TEXT_MAX, "%s", text);
  textfile_make_printable (line);
  for (char *at = line; (at = strchr (at, '\n')) != NULL;)
    *at = ' ';
  return line;
}

static const char *
fill_in (const char *pattern, const char *const *words, char text[TEXT_MAX])
{
  size_t end = 0;

  text[0] = '\0';
  while (*pattern != '\0') {
    size_t length = strcspn (pattern, "$");
    bool has_word = pattern[length] != '\0';

    snprintf (text + end, TEXT_MAX - end, "%.*s%s", (int) length, pattern,
              has_word ? words[pattern[length + 1] - '0'] : "");
    end = strlen (text);
    pattern += length + (has_word ? 2 : 0);
  }
  return text;
}

const char *
findings_format_number (uint64_t number, char text[24])
{
  snprintf (text, 24, "%" PRIu64, number);
  return text;
}

/* ---------------------------------------------------------------- searching */

const struct finding *
findings_find (const struct findings *findings, const char *kind,
               const char *subject)
{
  char line[TEXT_MAX];

  make_line (subject != NULL ? subject : "", line);
  findings_foreach (one, findings)
    if (strcmp (one->kind, kind) == 0 &&
        (subject == NULL || strcmp (one->subject, line) == 0))
      return one;
  return NULL;
}

const struct finding *
findings_find_pool (const struct findings *findings, const char *kind,
                    const char *pool, const char *host)
{
  char subject[TEXT_MAX];

  return findings_find (findings, kind,
                        fill_in (table[FINDING_POOL_FAILED].subject,
                                 (const char *const[]){ "", pool, host },
                                 subject));
}

/* ------------------------------------------------------------------- adding */

/* Copies TEXT to *END, and moves that behind it. */
static const char *
keep (char **end, const char *text)
{
  const char *copy = strcpy (*end, text);

  *end += strlen (text) + 1;
  return copy;
}

const struct finding *
findings_add (struct findings *findings, const struct finding *finding,
              const char *volume)
{
  char subject[TEXT_MAX], text[TEXT_MAX];
  struct finding **last = &findings->first;

  make_line (finding->subject[0] != '\0' ? finding->subject : volume, subject);
  if (findings_find (findings, finding->kind, subject) != NULL)
    return NULL;
  advice_append (make_line (finding->text, text), TEXT_MAX, finding->advice);
  while (*last != NULL)
    last = &(*last)->next;
  struct finding *copy = calloc (1,
                                 sizeof *copy + strlen (finding->kind) +
                                   strlen (subject) + strlen (text) + 3);

  if (copy == NULL)
    return NULL;
  char *end = (char *) (copy + 1);

  copy->kind = keep (&end, finding->kind);
  copy->subject = keep (&end, subject);
  copy->text = keep (&end, text);
  advice_extend (&copy->advice, finding->advice);
  return *last = copy;
}

void
findings_add_all (struct findings *findings, const struct findings *more,
                  const char *volume)
{
  findings_foreach (one, more)
    findings_add (findings, one, volume);
}

const struct finding *
findings_add_row (struct findings *findings, enum finding_id id,
                  const struct advice *advice, const char *const *words)
{
  const struct row *row = &table[id];
  CLEANUP_ADVICE struct advice *steps = NULL;
  char subject[TEXT_MAX], text[TEXT_MAX];

  for (size_t i = 0; i < STEPS_MAX && row->advice[i].about != NULL; i++)
    advice_add (&steps, row->advice[i].id,
                fill_in (row->advice[i].about, words, text));
  advice_extend (&steps, advice);
  return findings_add (
    findings,
    &(struct finding){ .kind = row->kind,
                       .subject = fill_in (row->subject, words, subject),
                       .text = fill_in (row->text, words, text),
                       .advice = steps },
    "");
}

const struct finding *
findings_add_of_host (struct findings *findings, const struct finding *finding,
                      const char *host, bool is_other)
{
  const char *const words[] = { "", host, finding->subject, finding->text };
  struct finding named = *finding;
  char subject[TEXT_MAX], text[TEXT_MAX];

  if (finding->subject[0] == '/')
    named.subject = fill_in ("$1:$2", words, subject);
  if (is_other)
    named.text = fill_in ("$1 reports: $3", words, text);
  return findings_add (findings, &named, "");
}

void
findings_add_all_of_host (struct findings *findings,
                          const struct findings *more, const char *host)
{
  findings_foreach (one, more)
    findings_add_of_host (findings, one, host, true);
}

void
findings_free (struct findings *findings)
{
  for (struct finding *next; findings->first != NULL; findings->first = next) {
    next = findings->first->next;
    advice_free (&findings->first->advice);
    free (findings->first);
  }
}
