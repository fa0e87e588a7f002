/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * mail.c: writes a mail in plain text, and passes it to sendmail.  No shell is
 * involved, and the texts of problems appear only in the body.
 */
#include <sys/mman.h>

#include "base/fileio.h"
#include "monitor.h"

enum { SENDMAIL_MS = 60000 };

static bool
run_sendmail (const struct settings *settings, const char *mail)
{
  /* -t reads the recipients from the header, and -i ignores lines with a dot.
   */
  const char *words[] = { settings->sendmail,
                          "-t",
                          "-i",
                          settings->mail_from[0] != '\0' ? "-f" : NULL,
                          settings->mail_from,
                          NULL };
  /* The file is in memory, because the disk may be full. */
  CLEANUP_CLOSE int fd = memfd_create ("mail", MFD_CLOEXEC);
  int status;

  if (access (settings->sendmail, X_OK) == -1) {
    complain ("%s: %s.  Install a mail transport agent, such as postfix or "
              "msmtp-mta.",
              settings->sendmail, strerror (errno));
    return false;
  }
  if (fd == -1 || fileio_write (fd, mail, strlen (mail), 0) == -1)
    return fail_with (false, "cannot write a mail: %s", strerror (errno));
  status = run_with_input (words, fd, SENDMAIL_MS);
  if (status == RUN_TIMEOUT)
    complain ("%s did not finish in %d s.  Check its configuration.",
              settings->sendmail, SENDMAIL_MS / 1000);
  else if (status != 0)
    complain ("%s has failed with status %d.  Check its log.",
              settings->sendmail, status);
  return status == 0;
}

static bool
send_mail (const struct settings *settings, const char *subject,
           const char *body)
{
  CLEANUP_FREE char *mail = NULL;
  char host[CONF_HOST] = "";
  bool sent;

  gethostname (host, sizeof host - 1);
  if (settings->mail_from[0] != '\0')
    format_append (&mail, "From: %s\n", settings->mail_from);
  format_append (&mail,
                 "To: %s\n"
                 "Subject: duet on %s: %s\n"
                 "Auto-Submitted: auto-generated\n"
                 "MIME-Version: 1.0\n"
                 "Content-Type: text/plain; charset=UTF-8\n"
                 "Content-Transfer-Encoding: 8bit\n\n%s"
                 "\"duetctl health\" shows the present problems, and "
                 "\"duetctl list\" all volumes.\n"
                 "To configure these mails, see MAILS in duet.conf(5).\n",
                 settings->mail_to, host, subject, body);
  sent = run_sendmail (settings, mail);
  complain ("mail to %s was %s: %s", settings->mail_to,
            sent ? "passed to sendmail" : "not sent", subject);
  return sent;
}

/* Counts the open alerts of KIND before END, which may be NULL. */
static unsigned
count_open (const struct alerts *alerts, const char *kind,
            const struct alert *end)
{
  unsigned count = 0;

  alerts_foreach (alert, alerts) {
    if (alert == end)
      break;
    count += alert_is_open (alert) && strcmp (alert->kind, kind) == 0;
  }
  return count;
}

/* Lists the kinds of the open alerts, with numbers.  The caller frees this. */
static char *
summarize (const struct alerts *alerts)
{
  char *subject = NULL;

  alerts_foreach (alert, alerts)
    if (alert_is_open (alert) && count_open (alerts, alert->kind, alert) == 0)
      format_append (&subject, "%s%s (%u)", subject != NULL ? ", " : "",
                     alert->kind, count_open (alerts, alert->kind, NULL));
  return subject != NULL ? subject : format_text ("all problems are resolved");
}

static void
add_alert (char **body, const struct alert *alert)
{
  enum { NAMES_PER_LINE = 4 };

  format_append (body, "%s  %s: %s\n    %s",
                 *body == NULL ? "Problems:\n\n" : "", alert->kind,
                 alert->subject, alert->text);
  for (size_t i = 0; i < alert->affects.count; i++)
    format_append (body, "%s%s",
                   i == 0                      ? "\n    affects "
                     : i % NAMES_PER_LINE == 0 ? ",\n      "
                                               : ", ",
                   alert->affects.at[i]);
  format_append (body, "\n\n");
}

bool
mail_send_alerts (const struct settings *settings, const struct alerts *alerts)
{
  CLEANUP_FREE char *subject = summarize (alerts);
  CLEANUP_FREE char *body = NULL, *resolved = NULL;

  alerts_foreach (alert, alerts) {
    if (alert_is_open (alert))
      add_alert (&body, alert);
    if (alert_is_resolved (alert))
      format_append (&resolved, "  %s: %s\n", alert->kind, alert->subject);
  }
  if (resolved != NULL)
    format_append (&body, "Resolved:\n\n%s\n", resolved);
  return send_mail (settings, subject, body != NULL ? body : "");
}

bool
mail_send_test (const struct settings *settings)
{
  return send_mail (settings, "test mail",
                    "\"duetctl monitor --test\" has sent this mail.\n\n");
}
