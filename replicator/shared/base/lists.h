/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * lists.h: the vectors that many formats have.  Each owns its texts.
 */
#ifndef DUET_LISTS_H
#define DUET_LISTS_H

#include <string.h>

#include "id-text.h"
#include "schema.h"

struct pair {
  const char *key, *value;
};

struct count {
  const char *key;
  uint64_t value;
};

struct byte_range {
  uint64_t offset, length;
};

/* Any value, to pass on. */
struct raw {
  const char *text; /* NULL: there is none */
};

VECTOR (numbers, uint64_t);
VECTOR (strings, const char *);
VECTOR (pairs, struct pair);   /* each key occurs once */
VECTOR (counts, struct count); /* the same */
VECTOR (byte_ranges, struct byte_range);

SCHEMA_DECLARE (raw);
SCHEMA_DECLARE (numbers);
SCHEMA_DECLARE (strings);
SCHEMA_DECLARE (pairs);
SCHEMA_DECLARE (counts);
SCHEMA_DECLARE (byte_ranges);

/* Returns a copy of TEXT that is printable UTF-8.  NULL stays NULL. */
char *lists_copy_text (const char *text);
/* Replaces *FIELD by such a copy. */
void lists_set_text (const char **field, const char *text);

bool lists_has_number (struct numbers list, uint64_t number);
bool lists_has_text (struct strings list, const char *text);
void lists_add_text (struct strings *list, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
/* Returns the words of a TEXT with commas, without blanks at their ends. */
struct strings lists_split (const char *text);
/* Returns the texts with SEPARATOR between them.  The caller frees that. */
char *lists_join (struct strings list, const char *separator);

/* Returns NULL if LIST lacks KEY. */
const char *lists_get (struct pairs list, const char *key);
/* If VALUE is NULL, removes KEY. */
void lists_set (struct pairs *list, const char *key, const char *value);
/* Returns 0 if LIST lacks KEY. */
uint64_t lists_get_count (struct counts list, const char *key);
/* Returns the value of KEY.  If LIST lacks KEY, adds it with the value FRESH.
 */
uint64_t *lists_count (struct counts *list, const char *key, uint64_t fresh);
void lists_remove_count (struct counts *list, const char *key);

#endif /* DUET_LISTS_H */
