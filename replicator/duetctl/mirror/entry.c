/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * entry.c: the format of the entries of the catalog.  A missing key means "",
 * 0, false or empty.
 */
#include "entry.h"

#include "base/textfile.h"

#define SELF segment
static SCHEMA_STRUCT (segment, TUPLE, FIELD (end, NULL), FIELD (time, NULL));
#undef SELF
#define SELF span
static SCHEMA_STRUCT (span, TUPLE, FIELD (first, NULL), FIELD (last, NULL));
#undef SELF
#define SELF summing
static SCHEMA_STRUCT (summing, TUPLE, FIELD (time, NULL), FIELD (base, NULL),
                      FIELD (offset, NULL),
                      FIELD_AS (SCHEMA_BITS, value, NULL));
#undef SELF

static SCHEMA_VECTOR (segments, LIST, segment);
SCHEMA_VECTOR (spans, LIST, span);

/* All releases need the keys that are always written. */
#define SELF entry
SCHEMA_STRUCT (
  entry, OBJECT, FIELD (id, "id", .always = true, .is_needed = true),
  FIELD (volume, "volume", .is_needed = true, .check = conf_is_volume),
  FIELD (group, "group", .always = true),
  FIELD_OF (pairs, settings, "settings", KNOWN_IF (has_settings),
            .or_null = true),
  FIELD (only_on, "only_on"), FIELD (added, "added"),
  FIELD (deleted, "deleted"), FIELD (deleted_run_s, "deleted_run_s"),
  FIELD (expires_run_s, "expires_run_s"), FIELD (is_written, "written"),
  FIELD (copy, "copy", .is_needed = true, .check = conf_is_volume),
  FIELD (node, "node"), FIELD (copy_id, "copy_id"),
  FIELD_OF (segments, segments, "segments", .always = true, .is_needed = true),
  FIELD (is_writing, "writing"), FIELD (compares, "compares"),
  FIELD_OF (numbers, states, "states", .always = true, .is_needed = true),
  FIELD_OF (numbers, dropped, "dropped"),
  FIELD_OF (numbers, compared, "compared"), FIELD_OF (counts, born, "born"),
  FIELD_OF (pairs, kept_for, "kept_for"), FIELD_OF (spans, used, "used"),
  FIELD (warning, "warning", .keeps_null = true), FIELD (made, "made"),
  FIELD (damaged, "damaged"), FIELD (has_lost_states, "missing"),
  FIELD_OF (summing, summing, "summing"),
  FIELD (error, "error", .keeps_null = true),
  FIELD (took_s, "took_s", KNOWN_IF (has_duration)),
  FIELD (left_bytes, "left_bytes"), FIELD (left_s, "left_s"),
  FIELD (promoted, "promoted", .check = conf_is_volume), FIELD (step, "step"),
  FIELD (step_state, "step_state"), FIELD (is_returning, "returning"),
  FIELD (saves_returns, "saves_returns"), FIELD (is_doubtful, "is_doubtful"),
  FIELD (is_late, "is_late"), FIELD (late_state, "late_state"),
  FIELD_UNKNOWN (unknown));
#undef SELF

static const struct schema pointer_schema = { .kind = SCHEMA_POINTER,
                                              .size = sizeof (struct entry *),
                                              .item = &entry_schema };

SCHEMA_VECTOR (entry_list, LIST, pointer);

struct entry *
entry_new (void)
{
  struct entry *entry = calloc (1, sizeof *entry);

  if (entry == NULL)
    abort ();
  return entry;
}

void
entry_free (struct entry *entry)
{
  entry_clear (entry);
  free (entry);
}

void
entry_copy_text (char *field, size_t size, const char *text)
{
  snprintf (field, size, "%s", text);
  textfile_make_printable (field);
}

/* ------------------------------------------------------------------ lists */

void
entry_list_clear (struct entry_list *list)
{
  free (list->at);
  *list = (struct entry_list){ .count = 0 };
}

struct entry *
entry_find_at (const struct entry_list *list, size_t offset, const char *text)
{
  entry_foreach (entry, list)
    if (text[0] != '\0' && strcmp ((char *) entry + offset, text) == 0)
      return entry;
  return NULL;
}
