/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * answers.h: the handlers of the requests of other hosts (run/request.h).  Most
 * of them are beside the command that sends the request.
 */
#ifndef DUET_DUETCTL_ANSWERS_H
#define DUET_DUETCTL_ANSWERS_H

#include "duetctl/output/output.h"
#include "duetctl/run/request.h"

#define ROW(id, name, way, type, handler, old) \
  struct type;                                 \
  extern const struct schema type##_schema;    \
  int handler (struct type *argument);
#include "duetctl/run/request-table.h"

/* Answers the request in the program's arguments WORDS, which end with NULL.
 * Returns the exit status, or -1 if they are no request.
 */
int answers_run (char **words);

/* Prints the ANSWER of a handler that has succeeded. */
static inline int
answers_reply (struct schema_ref answer)
{
  terminal_show_json (answer);
  return EXIT_OK;
}

#define answers_reply_empty() answers_reply (AS (pairs, &(struct pairs){}))

#endif /* DUET_DUETCTL_ANSWERS_H */
