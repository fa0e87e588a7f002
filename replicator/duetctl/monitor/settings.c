/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * settings.c: reads the optional file monitor.rc.  Its name does not end with
 * ".conf", because such a file describes a volume.
 */
#include <errno.h>

#include "monitor.h"

enum { DELAY_MS = 5 * 60 * 1000, DELAY_MAX_MS = 24 * 3600 * 1000 };

/* These functions return NULL, or a message that says what is wrong. */

static const char *
read_text (const char *value, char setting[SETTING_TEXT])
{
  if (value[0] == '\0')
    return "the value is missing";
  if (strlen (value) >= SETTING_TEXT)
    return "the value is too long";
  strcpy (setting, value);
  textfile_make_printable (setting);
  return NULL;
}

static const char *
read_delay (const char *value, int64_t *delay_ms)
{
  uint64_t ms;

  if (values_time (value, 1000, &ms) != NULL || ms > DELAY_MAX_MS)
    return "give a time of at most one day, such as delay=10min";
  *delay_ms = (int64_t) ms;
  return NULL;
}

static const char *
read_full (const char *value, unsigned *full_percent)
{
  char *end;
  unsigned long percent = strtoul (value, &end, 10);

  if (percent < 10 || percent > 100 || end[strspn (end, " %")] != '\0')
    return "give a percentage from 10 to 100, such as full=80%";
  *full_percent = (unsigned) percent;
  return NULL;
}

/* BEFORE has the keys of the earlier lines. */
static const char *
read_line (struct settings *settings, const char *key, const char *value,
           struct strings *before)
{
  bool is_repeated = lists_has_text (*before, key);
  CLEANUP_FREE char *all = format_text ("%s, %s", settings->mail_to, value);

  lists_add_text (before, "%s", key);
  if (strcmp (key, "mail-to") == 0)
    return read_text (is_repeated && value[0] != '\0' ? all : value,
                      settings->mail_to);
  if (is_repeated)
    complain ("warning: monitor.rc has %s= more than once.  The last value "
              "counts.",
              key);
  if (strcmp (key, "mail") == 0)
    return values_yes_no (value, &settings->mails);
  if (strcmp (key, "mail-from") == 0)
    return read_text (value, settings->mail_from);
  if (strcmp (key, "sendmail") == 0)
    return read_text (value, settings->sendmail);
  if (strcmp (key, "delay") == 0)
    return read_delay (value, &settings->delay_ms);
  if (strcmp (key, "full") == 0)
    return read_full (value, &settings->full_percent);
  return "unknown key; use mail, mail-to, mail-from, sendmail, delay or full";
}

void
settings_read (struct settings *settings)
{
  struct textfile file = { .text = NULL };
  char path[CONF_ERROR / 2];
  struct textfile_setting line = { .line = 0 };
  AUTO (strings, keys) = {};
  const char *wrong;

  *settings = (struct settings){ .mails = true,
                                 .mail_to = "root",
                                 .sendmail = "/usr/sbin/sendmail",
                                 .delay_ms = DELAY_MS,
                                 .full_percent = 90 };
  snprintf (path, sizeof path, "%s/monitor.rc", conf_folder ());
  if (access (path, F_OK) == -1 && errno == ENOENT)
    return;
  wrong = textfile_read (path, &file);
  if (wrong != NULL) {
    snprintf (settings->error, CONF_ERROR, "%s: %s", path, wrong);
    return;
  }
  line.rest = file.text;
  while (textfile_next_setting (&line)) {
    wrong = line.wrong != NULL
      ? line.wrong
      : read_line (settings, line.key, line.value, &keys);
    if (wrong != NULL && settings->error[0] == '\0')
      snprintf (settings->error, CONF_ERROR, "%s:%u: %s", path, line.line,
                wrong);
  }
  textfile_free (&file);
}
