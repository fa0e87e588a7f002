/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * logins.c: see sshd(8) for the format.  A line has optional options, the type
 * of its key, the key, and a comment.
 */
#include "logins.h"

#include <string.h>

#define BLANKS " \t\r\n"

/* Ends the word at *REST, and returns it.  Quotes can hold blanks. */
static char *
next_word (char **rest)
{
  char *word = *rest + strspn (*rest, BLANKS), *at = word;

  for (bool is_quoted = false;
       *at != '\0' && (is_quoted || strchr (BLANKS, *at) == NULL); at++)
    if (*at == '\\' && at[1] == '"')
      at++;
    else if (*at == '"')
      is_quoted = !is_quoted;
  *rest = at + (*at != '\0');
  *at = '\0';
  return word;
}

static bool
begins_with (const char *text, const char *start)
{
  return strncmp (text, start, strlen (start)) == 0;
}

static bool
is_key_type (const char *word)
{
  return begins_with (word, "ssh-") || begins_with (word, "ecdsa-") ||
    begins_with (word, "sk-");
}

/* The case of the OPTIONS does not matter, and is changed. */
static bool
forces_command (char *options)
{
  for (char *at = options; *at != '\0'; at++)
    if (*at >= 'A' && *at <= 'Z')
      *at += 'a' - 'A';
  return strstr (options, "command=") != NULL;
}

bool
logins_parse_line (char *line, struct authorized_key *parsed)
{
  char *first = next_word (&line);

  if (first[0] == '#' ||
      (!is_key_type (first) &&
       (forces_command (first) || !is_key_type (next_word (&line)))))
    return false;
  parsed->key = next_word (&line);
  char *comment = next_word (&line);

  comment[strcspn (comment, ".")] = '\0';
  parsed->host = begins_with (comment, "root@") ? comment + strlen ("root@")
                                                : "";
  return begins_with (parsed->key, "AAAA");
}

const char *
logins_why_needed (const struct logins_facts *facts)
{
  if (facts->is_partner)
    return "both belong to one pair or cluster";
  if (facts->is_witness)
    return "the commands for its witness need that login";
  if (!facts->has_other_key && !facts->accepts_password && !facts->has_sudoer)
    return "no other way to log in there is known";
  return NULL;
}
