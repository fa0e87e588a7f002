/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * mail.c: writes a mail in plain text, and passes it to sendmail.  No shell is
 * involved, and the texts of problems appear only in the body.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "duetctl/duetctl.h"
#include "monitor.h"

enum { SENDMAIL_MS = 60000, SUBJECT_MAX = 256 };

/* Returns a temporary file with the header, or NULL after printing an error.
 * The file is in memory, because the disk may be full.
 */
static FILE *
begin_mail (const struct settings *settings, const char *subject)
{
  int fd = memfd_create ("mail", MFD_CLOEXEC);
  FILE *mail = fd != -1 ? fdopen (fd, "w+") : NULL;
  char host[CONF_HOST] = "";

  if (mail == NULL) {
    complain ("cannot write a mail: %s", strerror (errno));
    if (fd != -1)
      close (fd);
    return NULL;
  }
  gethostname (host, sizeof host - 1);
  if (settings->mail_from[0] != '\0')
    fprintf (mail, "From: %s\n", settings->mail_from);
  fprintf (mail,
           "To: %s\n"
           "Subject: duet on %s: %s\n"
           "Auto-Submitted: auto-generated\n"
           "MIME-Version: 1.0\n"
           "Content-Type: text/plain; charset=UTF-8\n"
           "Content-Transfer-Encoding: 8bit\n\n",
           settings->mail_to, host, subject);
  return mail;
}

static bool
run_sendmail (const struct settings *settings, FILE *mail)
{
  /* -t reads the recipients from the header, and -i ignores lines with a dot.
   */
  const char *words[] = { settings->sendmail,
                          "-t",
                          "-i",
                          settings->mail_from[0] != '\0' ? "-f" : NULL,
                          settings->mail_from,
                          NULL };
  int status;

  if (access (settings->sendmail, X_OK) == -1) {
    complain ("%s: %s.  Install a mail transport agent, such as postfix or "
              "msmtp-mta.",
              settings->sendmail, strerror (errno));
    return false;
  }
  if (fflush (mail) != 0 || lseek (fileno (mail), 0, SEEK_SET) == -1) {
    complain ("cannot write a mail: %s", strerror (errno));
    return false;
  }
  status = run_with_input (words, fileno (mail), SENDMAIL_MS);
  if (status == RUN_TIMEOUT)
    complain ("%s did not finish in %d s.  Check its configuration.",
              settings->sendmail, SENDMAIL_MS / 1000);
  else if (status != 0)
    complain ("%s has failed with status %d.  Check its log.",
              settings->sendmail, status);
  return status == 0;
}

/* Sends MAIL, and closes it. */
static bool
finish_mail (const struct settings *settings, FILE *mail, const char *subject)
{
  bool sent;

  fprintf (mail,
           "\"duetctl list\" shows all volumes, and \"duetctl status VOLUME\" "
           "shows one.\n"
           "To configure these mails, see \"monitor\" in duetctl(1).\n");
  sent = run_sendmail (settings, mail);
  fclose (mail);
  complain ("mail to %s was %s: %s", settings->mail_to,
            sent ? "passed to sendmail" : "not sent", subject);
  return sent;
}

/* Writes the kinds of the open alerts with their numbers into SUBJECT. */
static void
summarize (json_t *alerts, char subject[SUBJECT_MAX])
{
  json_t *counts = json_object (), *value;
  const char *key;

  json_object_foreach (alerts, key, value) {
    const char *kind = format_get_text (value, "kind");

    if (alert_is_open (value))
      set_number (counts, kind, number_at (counts, kind) + 1);
  }
  strcpy (subject,
          json_object_size (counts) == 0 ? "all problems are resolved" : "");
  json_object_foreach (counts, key, value) {
    size_t used = strlen (subject);

    snprintf (subject + used, SUBJECT_MAX - used,
              "%s%s (%" JSON_INTEGER_FORMAT ")", used > 0 ? ", " : "", key,
              json_integer_value (value));
  }
  json_decref (counts);
}

static void
write_open (FILE *mail, json_t *alerts)
{
  const char *key, *heading = "Problems:\n\n";
  json_t *alert;

  json_object_foreach (alerts, key, alert)
    if (alert_is_open (alert)) {
      fprintf (mail, "%s  %s\n    %s\n\n", heading, key,
               format_get_text (alert, "text"));
      heading = "";
    }
}

static void
write_resolved (FILE *mail, json_t *alerts)
{
  const char *key;
  json_t *alert;
  size_t count = 0;

  json_object_foreach (alerts, key, alert)
    if (alert_is_resolved (alert))
      fprintf (mail, "%s  %s\n", count++ == 0 ? "Resolved:\n\n" : "", key);
  if (count > 0)
    fprintf (mail, "\n");
}

bool
mail_send_alerts (const struct settings *settings, json_t *alerts)
{
  char subject[SUBJECT_MAX];
  FILE *mail;

  summarize (alerts, subject);
  mail = begin_mail (settings, subject);
  if (mail == NULL)
    return false;
  write_open (mail, alerts);
  write_resolved (mail, alerts);
  return finish_mail (settings, mail, subject);
}

bool
mail_send_test (const struct settings *settings)
{
  const char *subject = "test mail";
  FILE *mail = begin_mail (settings, subject);

  if (mail == NULL)
    return false;
  fprintf (mail, "\"duetctl monitor --test\" has sent this mail.\n\n");
  return finish_mail (settings, mail, subject);
}
