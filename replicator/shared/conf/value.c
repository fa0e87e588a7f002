/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * value.c: checks the value of an option, and converts it to what is stored.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/fileio.h"
#include "link/link.h"
#include "options.h"
#include "base/suggest.h"
#include "base/values.h"

/* ------------------------------------------------------------------ words */

static size_t
count_words (const struct conf_option *option)
{
  size_t count = 0;

  while (count < OPTION_WORDS && option->words[count] != NULL)
    count++;
  return count;
}

void
option_join_words (const struct conf_option *option, const char *between,
                   const char *last, char text[OPTION_WORDS_TEXT])
{
  size_t count = count_words (option), length = 0;

  for (size_t i = 0; i < count; i++)
    length += (size_t) snprintf (text + length, OPTION_WORDS_TEXT - length,
                                 "%s%s",
                                 i == 0             ? ""
                                   : i == count - 1 ? last
                                                    : between,
                                 option->words[i]);
}

const char *
option_example (const struct conf_option *option, const char *value)
{
  const char *similar = suggest (value, option->words, count_words (option));

  return similar != NULL          ? similar
    : option->type == TYPE_WORD   ? option->words[0]
    : option->type == TYPE_YES_NO ? "yes"
    : option->initial != NULL     ? option->initial
                                  : option->example;
}

/* ---------------------------------------------------------------- numbers */

/* Returns the index of VALUE in option->words, or the number of words if VALUE
 * is not among them.
 */
static uint64_t
parse_word (const struct conf_option *option, const char *value)
{
  size_t count = count_words (option), i = 0;

  while (i < count && strcmp (option->words[i], value) != 0)
    i++;
  return i;
}

static const char *
parse_yes_no (const char *value, uint64_t *number)
{
  bool is_yes = false;
  const char *wrong = values_yes_no (value, &is_yes);

  *number = is_yes;
  return wrong;
}

static const char *
parse_number (const char *value, uint64_t *number)
{
  char *end;

  errno = 0;
  *number = strtoul (value, &end, 0);
  return end == value || *end != '\0' || errno != 0 || *number > UINT32_MAX ||
      strchr (value, '-') != NULL
    ? "not a number"
    : NULL;
}

static const char *
parse_port (const char *value, uint64_t *port)
{
  *port = strtoul (value, NULL, 10);
  return value[strspn (value, "0123456789")] != '\0' || *port == 0 ||
      *port > UINT16_MAX
    ? "not a port, which is a number from 1 to 65535"
    : NULL;
}

bool
option_parse (const struct conf_option *option, const char *value,
              uint64_t *number, char why[OPTION_ERROR])
{
  const char *wrong = NULL;

  *number = 0;
  if (value[0] == '\0')
    wrong = "the value is missing";
  else if (option->check != NULL)
    wrong = option->check (value);
  else if (option->type == TYPE_WORD) {
    *number = parse_word (option, value);
    return option_is_in_range (option, *number, why);
  }
  else if (option->type == TYPE_YES_NO)
    wrong = parse_yes_no (value, number);
  else if (option->type == TYPE_NUMBER)
    wrong = parse_number (value, number);
  else if (option->type == TYPE_PORT)
    wrong = parse_port (value, number);
  else if (option->type == TYPE_SIZE)
    wrong = values_size (value, number);
  else if (option->type == TYPE_RATE)
    wrong = values_rate (value, number);
  else if (option->type == TYPE_MS || option->type == TYPE_SECONDS)
    wrong = values_time (value, option->type == TYPE_MS ? 1 : 1000, number);
  if (wrong != NULL)
    snprintf (why, OPTION_ERROR, "%s", wrong);
  return wrong == NULL;
}

/* Describes the numbers that are in the range of OPTION. */
static void
describe_range (const struct conf_option *option, char text[OPTION_ERROR])
{
  uint64_t unit = option->type == TYPE_SECONDS ? 1000 : 1;
  char words[OPTION_WORDS_TEXT], min[VALUES_TEXT], max[VALUES_TEXT];

  if (option->type == TYPE_WORD) {
    option_join_words (option, ", ", " or ", words);
    snprintf (text, OPTION_ERROR, "must be %s", words);
  }
  else if (option->max == 0)
    snprintf (text, OPTION_ERROR, "must be above 0");
  else if (option->power_of_two)
    snprintf (text, OPTION_ERROR, "must be a power of two from %s to %s",
              values_size_text (option->min, min),
              values_size_text (option->max, max));
  else
    snprintf (text, OPTION_ERROR, "must be %" PRIu64 " to %" PRIu64 "%s",
              option->min / unit, option->max / unit,
              option->type == TYPE_MS          ? " milliseconds"
                : option->type == TYPE_SECONDS ? " seconds"
                                               : "");
}

bool
option_is_in_range (const struct conf_option *option, uint64_t number,
                    char why[OPTION_ERROR])
{
  uint64_t max = option->type == TYPE_WORD ? count_words (option) - 1
    : option->max == 0                     ? UINT64_MAX
                                           : option->max;

  if (number >= option->min && number <= max &&
      (!option->power_of_two || (number & (number - 1)) == 0))
    return true;
  describe_range (option, why);
  return false;
}

/* ------------------------------------------------------------------ texts */

/* Replaces ":PORT" and "*:PORT" by an address for all interfaces. */
static char *
listen_address (const char *value)
{
  const char *port = value + (value[0] == '*');
  char *all;

  if (port[0] != ':' || port[1] == '\0' || strchr (port + 1, ':') != NULL)
    return strdup (value);
  /* If the kernel has IPv6, [::] also accepts IPv4. */
  return asprintf (&all, "%s%s",
                   access ("/proc/net/if_inet6", F_OK) == 0 ? "[::]"
                                                            : "0.0.0.0",
                   port) == -1
    ? NULL
    : all;
}

char *
option_complete_text (const struct conf_option *option, const char *value,
                      char why[OPTION_ERROR])
{
  char *text = option->type == TYPE_PATH ? fileio_absolute_path (value)
    : option->type == TYPE_LISTEN        ? listen_address (value)
                                         : strdup (value);

  if (text == NULL)
    snprintf (why, OPTION_ERROR, "%s", strerror (errno));
  else if ((option->type == TYPE_ADDRESS || option->type == TYPE_LISTEN) &&
           (option->has_commas
              ? link_check_addresses (text, why, OPTION_ERROR)
              : link_check_address (text, why, OPTION_ERROR)) == -1) {
    free (text);
    text = NULL;
  }
  return text;
}
