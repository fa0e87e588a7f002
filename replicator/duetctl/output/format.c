/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * format.c: converts the numbers in an answer to text for people.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "output.h"
#include "base/values.h"

char *
format_text (const char *format, ...)
{
  va_list arguments;
  char *text;

  va_start (arguments, format);
  if (vasprintf (&text, format, arguments) == -1)
    abort ();
  va_end (arguments);
  return text;
}

void
format_append (char **text, const char *format, ...)
{
  CLEANUP_FREE char *begin = *text, *end = NULL;
  va_list arguments;

  va_start (arguments, format);
  if (vasprintf (&end, format, arguments) == -1)
    abort ();
  va_end (arguments);
  *text = format_text ("%s%s", begin != NULL ? begin : "", end);
}

const char *
format_or_dash (const char *text)
{
  return text != NULL && text[0] != '\0' ? text : "-";
}

const char *
format_size (uint64_t bytes, char buffer[SIZE_TEXT])
{
  return values_human_size (bytes, false, buffer);
}

const char *
format_rate (uint64_t rate, char buffer[RATE_TEXT])
{
  char size[SIZE_TEXT];

  snprintf (buffer, RATE_TEXT, "%s/s (%.1f Mbit/s)", format_size (rate, size),
            (double) rate * 8 / 1e6);
  return buffer;
}

const char *
format_duration (uint64_t us, char buffer[SIZE_TEXT])
{
  if (us < 1000)
    snprintf (buffer, SIZE_TEXT, "%" PRIu64 " us", us);
  else if (us < 1000000)
    snprintf (buffer, SIZE_TEXT, "%.1f ms", (double) us / 1e3);
  else
    snprintf (buffer, SIZE_TEXT, "%.1f s", (double) us / 1e6);
  return buffer;
}

const char *
format_clock (uint64_t seconds, char buffer[SIZE_TEXT])
{
  if (seconds < 3600)
    snprintf (buffer, SIZE_TEXT, "%" PRIu64 ":%02" PRIu64, seconds / 60,
              seconds % 60);
  else
    snprintf (buffer, SIZE_TEXT, "%" PRIu64 ":%02" PRIu64 ":%02" PRIu64,
              seconds / 3600, seconds / 60 % 60, seconds % 60);
  return buffer;
}

const char *
format_time_left (uint64_t passed_ms, uint64_t done, uint64_t left,
                  char buffer[SIZE_TEXT])
{
  double left_ms = (double) passed_ms * (double) left / (double) done;

  return format_clock ((uint64_t) (left_ms / 1000), buffer);
}

const char *
format_time (uint64_t seconds, char buffer[SIZE_TEXT])
{
  time_t time = (time_t) seconds;
  struct tm local;

  if (localtime_r (&time, &local) == NULL ||
      strftime (buffer, SIZE_TEXT, "%Y-%m-%d %H:%M:%S", &local) == 0)
    strcpy (buffer, "-");
  return buffer;
}

const char *
format_date (uint64_t seconds, char buffer[SIZE_TEXT])
{
  format_time (seconds, buffer);
  buffer[strlen ("YYYY-MM-DD HH:MM")] = '\0';
  return buffer;
}

const char *
format_holder (struct node_holder holder, char buffer[HOLDER_TEXT])
{
  char since[SIZE_TEXT];

  if (!holder.exists)
    return "-";
  snprintf (buffer, HOLDER_TEXT, "%s since %s", format_or_dash (holder.host),
            format_date (holder.since_s, since));
  if (holder.fenced != NULL)
    snprintf (buffer + strlen (buffer), HOLDER_TEXT - strlen (buffer),
              "; before: %s", holder.fenced);
  return buffer;
}

#define UTC_FORMAT "%Y-%m-%dT%H:%M:%SZ"

const char *
format_utc (uint64_t seconds, char buffer[SIZE_TEXT])
{
  struct tm utc;

  if (gmtime_r (&(time_t){ (time_t) seconds }, &utc) == NULL ||
      strftime (buffer, SIZE_TEXT, UTC_FORMAT, &utc) == 0)
    strcpy (buffer, "-");
  return buffer;
}

uint64_t
format_read_utc (const char *text)
{
  struct tm utc = {};
  const char *end = strptime (text, UTC_FORMAT, &utc);

  return end != NULL && *end == '\0' && timegm (&utc) > 0
    ? (uint64_t) timegm (&utc)
    : 0;
}

const char *
format_ago (uint64_t seconds, char buffer[SIZE_TEXT])
{
  enum { MINUTE = 60, HOUR = 60 * MINUTE, DAY = 24 * HOUR };
  uint64_t now_s = (uint64_t) time (NULL);
  uint64_t age_s = now_s > seconds ? now_s - seconds : 0;
  uint64_t unit_s = age_s >= 2 * DAY ? DAY : age_s >= 2 * HOUR ? HOUR : MINUTE;

  snprintf (buffer, SIZE_TEXT, "%" PRIu64 " %s ago", age_s / unit_s,
            unit_s == DAY      ? "days"
              : unit_s == HOUR ? "hours"
                               : "min");
  return buffer;
}
