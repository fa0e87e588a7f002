/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * values.c: parses and formats numbers with units.  A number may have a
 * fractional part.
 */
#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "values.h"

enum {
  FRACTION_BITS = 40, /* precision of a fraction, in bits */
  SECTOR = 512,
  BLOCK = 4096,
};

static const char blanks[] = " \t";

/* A number as the user has written it: WHOLE + PART / SCALE. */
struct decimal {
  uint64_t whole;
  uint64_t part, scale;
};

static bool
is_digit (char c)
{
  return c >= '0' && c <= '9';
}

/* Returns the text after the number, without leading blanks.  Returns NULL if
 * there is no number or if it is too large.
 */
static const char *
read_decimal (const char *text, struct decimal *number)
{
  *number = (struct decimal){ .scale = 1 };
  text += strspn (text, blanks);
  if (!is_digit (text[*text == '.']))
    return NULL;
  for (; is_digit (*text); text++)
    if (ckd_mul (&number->whole, number->whole, 10) ||
        ckd_add (&number->whole, number->whole, *text - '0'))
      return NULL;
  if (*text == '.' && is_digit (text[1]))
    for (text++; is_digit (*text); text++) {
      if (number->scale == 1000000 && *text != '0')
        return NULL;
      if (number->scale == 1000000)
        continue;
      number->part = number->part * 10 + (uint64_t) (*text - '0');
      number->scale *= 10;
    }
  return text + strspn (text, blanks);
}

/* Is UNIT the unit WORD?  Ignores case and blanks at the end. */
static bool
is_unit (const char *unit, const char *word)
{
  size_t length = strlen (word);

  return strncasecmp (unit, word, length) == 0 &&
    unit[length + strspn (unit + length, blanks)] == '\0';
}

/* Sets *SHIFT to the exponent: a unit is 2^SHIFT bytes.  Returns false if the
 * unit is unknown.
 */
static bool
read_size_unit (const char *unit, unsigned *shift)
{
  static const char letters[] = "KMGTPE";
  const char *endings[] = { "", "B", "i", "iB" };

  *shift = 0;
  if (is_unit (unit, "") || is_unit (unit, "B") || is_unit (unit, "bytes"))
    return true;
  for (unsigned i = 0; letters[i] != '\0'; i++)
    for (unsigned j = 0; j < sizeof endings / sizeof endings[0]; j++) {
      char word[4] = { letters[i] };

      strcat (word, endings[j]);
      *shift = 10 * (i + 1);
      if (is_unit (unit, word))
        return true;
    }
  return false;
}

const char *
values_size (const char *text, uint64_t *bytes)
{
  struct decimal number;
  const char *unit = read_decimal (text, &number);
  unsigned shift;
  uint64_t part;

  if (unit == NULL)
    return "not a size, write one as 256G";
  /* As in nbdkit, "s" means sectors. */
  if (is_unit (unit, "s") && number.part == 0)
    return ckd_mul (bytes, number.whole, SECTOR) ? "too large" : NULL;
  if (*unit == ',')
    return "not a size: write a point before a fraction, as 1.5T";
  if (!read_size_unit (unit, &shift))
    return "not a size, write one as 256G (units are K, M, G, T, P and E)";
  if (shift == 0 && number.part != 0)
    return "not a size: fractions of a byte are not allowed";
  part = shift > FRACTION_BITS
    ? (number.part << FRACTION_BITS) / number.scale << (shift - FRACTION_BITS)
    : (number.part << shift) / number.scale;
  /* A size such as 1.3T is probably the size of a disk, so use whole blocks. */
  if (shift > 10)
    part -= part % BLOCK;
  if (number.whole > (uint64_t) INT64_MAX >> shift)
    return "too large";
  *bytes = (number.whole << shift) + part;
  return *bytes > INT64_MAX ? "too large" : NULL;
}

/* If TEXT ends with END, removes it.  Ignores case. */
static bool
cut_end (char *text, const char *end)
{
  size_t length = strlen (text), cut = strlen (end);

  if (length < cut || strcasecmp (text + length - cut, end) != 0)
    return false;
  text[length - cut] = '\0';
  return true;
}

const char *
values_rate (const char *text, uint64_t *bytes)
{
  static const char wrong[] =
    "not a size or a number of bits per second, write one as 20MB/s or 100Mbit";
  static const char *const prefixes[] = { "", "k", "M", "G" };
  char amount[2 * VALUES_TEXT];
  struct decimal number;
  uint64_t one = 1, bits;

  if (snprintf (amount, sizeof amount, "%s", text) >= (int) sizeof amount)
    return wrong;
  bool has_time = cut_end (amount, "/s") || cut_end (amount, "ps");
  if (!cut_end (amount, "bit") && !cut_end (amount, "bits") &&
      !(has_time && strchr (amount, 'b') != NULL && cut_end (amount, "b")))
    return values_size (amount, bytes) == NULL ? NULL : wrong;
  const char *unit = read_decimal (amount, &number);
  for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++, one *= 1000)
    if (unit != NULL && is_unit (unit, prefixes[i]) &&
        !ckd_mul (&bits, number.whole, one)) {
      *bytes = bits / 8 + number.part * one / number.scale / 8;
      return NULL;
    }
  return wrong;
}

const char *
values_time (const char *text, uint32_t unit_ms, uint64_t *ms)
{
  static const struct {
    const char *word;
    uint32_t ms;
  } units[] = {
    { "ms", 1 },       { "msec", 1 },       { "s", 1000 },
    { "sec", 1000 },   { "second", 1000 },  { "seconds", 1000 },
    { "min", 60000 },  { "minute", 60000 }, { "minutes", 60000 },
    { "h", 3600000 },  { "hour", 3600000 }, { "hours", 3600000 },
    { "d", 86400000 }, { "day", 86400000 }, { "days", 86400000 },
  };
  struct decimal number;
  const char *unit = read_decimal (text, &number);

  if (unit == NULL)
    return "not a time, write one as 1000ms or 1s";
  if (*unit != '\0') {
    size_t i = 0;

    while (i < sizeof units / sizeof units[0] && !is_unit (unit, units[i].word))
      i++;
    if (i == sizeof units / sizeof units[0])
      return "not a time, write one as 1000ms or 1s (units are ms, s, min, h "
             "and d)";
    unit_ms = units[i].ms;
  }
  if (number.part * unit_ms % number.scale != 0)
    return "not a time: fractions of a millisecond are not allowed";
  if (ckd_mul (ms, number.whole, unit_ms) ||
      ckd_add (ms, *ms, number.part * unit_ms / number.scale))
    return "too long";
  return NULL;
}

const char *
values_size_text (uint64_t bytes, char text[VALUES_TEXT])
{
  static const char units[] = "KMGTPE";
  unsigned i = 0;

  while (bytes != 0 && bytes % 1024 == 0 && units[i] != '\0') {
    bytes /= 1024;
    i++;
  }
  if (i == 0)
    snprintf (text, VALUES_TEXT, "%" PRIu64, bytes);
  else
    snprintf (text, VALUES_TEXT, "%" PRIu64 "%c", bytes, units[i - 1]);
  return text;
}

const char *
values_human_size (uint64_t bytes, bool exact, char text[VALUES_TEXT])
{
  static const char *const units[] = { "B",   "KiB", "MiB", "GiB",
                                       "TiB", "PiB", "EiB" };
  unsigned unit = 0;
  uint64_t one = 1;

  while (bytes / one >= 1024) {
    one *= 1024;
    unit++;
  }
  if (bytes % one == 0)
    snprintf (text, VALUES_TEXT, "%" PRIu64 " %s", bytes / one, units[unit]);
  else if (exact)
    snprintf (text, VALUES_TEXT, "%" PRIu64 " bytes", bytes);
  else
    snprintf (text, VALUES_TEXT, "%.1f %s", (double) bytes / (double) one,
              units[unit]);
  return text;
}

const char *
values_yes_no (const char *text, bool *is_yes)
{
  static const char *const words[] = { "no",    "yes",  "n", "y",
                                       "false", "true", "f", "t",
                                       "off",   "on",   "0", "1" };

  for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
    if (strcasecmp (text, words[i]) == 0) {
      *is_yes = i % 2 == 1;
      return NULL;
    }
  return "must be yes or no";
}
