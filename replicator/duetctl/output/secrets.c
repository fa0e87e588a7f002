/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * secrets.c: see secrets.h.
 */
#include "secrets.h"

#include <glib.h>

#include "output.h"

#define SECRET_NAME "(?:passw|passphrase|secret|token)"

/* In each alternative, the secret follows \K.  In JSON, only the inside of a
 * string is replaced, so the file stays valid.  In a log, "tokens: " begins a
 * line about the volume of that name.
 */
static const char pattern[] =
  "://[^][\\s/:@\"]*:\\K[^\\s/\"]*(?=@)"
  "|" SECRET_NAME "[a-z_-]*\"[ \t]*:[ \t]*\"\\K(?:\\\\.|[^\"\\\\\n])+"
  "|(?:" SECRET_NAME "[a-z_-]*[ \t]*=|(?:password|passphrase|secret|token):)"
  "[ \t]*+\"?\\K(?:\\\\\"|[^\"\n])+"
  "|sshpass +-p *\\K[^\\s\"]+";

char *
secrets_hide (const char *text)
{
  g_autoptr (GRegex)
    secret = g_regex_new (pattern, G_REGEX_CASELESS | G_REGEX_RAW, 0, NULL);
  g_autofree char *result = g_regex_replace_literal (secret, text, -1, 0,
                                                     "(hidden)", 0, NULL);

  return format_text ("%s", result != NULL ? result : "(hidden)");
}
