/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * findings.h: what the checks of a node, a host or a cluster have found.  A
 * check only names a row of finding-table.h.  Whether that is a problem, and
 * how bad, is left to the verdict.
 *
 * A finding has its sentence from the start, because it may go to a host whose
 * release lacks its row.
 */
#ifndef DUET_FINDINGS_H
#define DUET_FINDINGS_H

#include <stdint.h>

#include "advice.h"
#include "base/problem-kinds.h"

enum finding_id {
#define FINDING(name, ...) name,
#include "finding-table.h"
#undef FINDING
  FINDING_COUNT
};

enum {
#define FINDING(name, words, ...) name##_WORDS = words,
#include "finding-table.h"
#undef FINDING
};

/* The subject and the text are one line of UTF-8 each. */
struct finding {
  struct finding *next;
  const char *kind;    /* from problem-kinds.h, or from a later release */
  const char *subject; /* "": the volume that has the finding */
  const char *text;    /* it ends with the advice */
  struct advice *advice;
};

/* No two have the same kind and subject.  Without memory, a finding is lost. */
struct findings {
  struct finding *first;
};

#define CLEANUP_FINDINGS __attribute__ ((cleanup (findings_free)))

#define findings_foreach(one, findings)                            \
  for (const struct finding *one = (findings)->first; one != NULL; \
       one = one->next)

/* A number as a word.  It is valid until the end of the enclosing block. */
#define FINDINGS_NUMBER(number) \
  findings_format_number (number, (char[24]){ "" })
const char *findings_format_number (uint64_t number, char text[24]);

/* The functions that add a finding return it, or NULL if it was there already.
 *
 * findings_note (findings, FINDING_NAME, WORD...) adds a row of the table.  The
 * compiler counts the words.  findings_advise takes further ADVICE.
 */
#define findings_note(findings, id, ...) \
  findings_advise (findings, id, NULL, ##__VA_ARGS__)
#define findings_advise(findings, id, advice, ...) \
  findings_add_row (findings, id, advice,          \
                    FINDINGS_EXACTLY (id##_WORDS, "", ##__VA_ARGS__))
#define FINDINGS_EXACTLY(count, ...)                                      \
  _Generic(&(findings_words){ __VA_ARGS__ }, findings_word (*)[count + 1] \
           : (findings_words){ __VA_ARGS__ })
typedef const char *findings_word;
typedef findings_word findings_words[];
const struct finding *findings_add_row (struct findings *findings,
                                        enum finding_id id,
                                        const struct advice *advice,
                                        const char *const *words);
/* Adds a copy of FINDING.  VOLUME takes the place of an empty subject. */
const struct finding *findings_add (struct findings *findings,
                                    const struct finding *finding,
                                    const char *volume);
void findings_add_all (struct findings *findings, const struct findings *more,
                       const char *volume);
/* The same for a finding of HOST.  Each host has its own file of a given path,
 * so a path gets its name.  If IS_OTHER is true, the text names it too.
 */
const struct finding *findings_add_of_host (struct findings *findings,
                                            const struct finding *finding,
                                            const char *host, bool is_other);
/* Calls that for each of MORE, as those of another HOST. */
void findings_add_all_of_host (struct findings *findings,
                               const struct findings *more, const char *host);
void findings_free (struct findings *findings);

/* Returns the first one of KIND, or NULL.  A SUBJECT of NULL matches all. */
const struct finding *findings_find (const struct findings *findings,
                                     const char *kind, const char *subject);
/* Returns the one about POOL on HOST that has KIND, or NULL. */
const struct finding *findings_find_pool (const struct findings *findings,
                                          const char *kind, const char *pool,
                                          const char *host);

#endif /* DUET_FINDINGS_H */
