/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-logins.c: which lines of authorized_keys are logins, and when the
 * source of a mirror may lose its own.
 */
#include "check-suite.h"
#include "duetctl/decide/logins.h"

static const struct {
  const char *line, *key, *host; /* a key of NULL: no login */
} lines[] = {
  { "ssh-ed25519 AAAAb root@alpha.example.org", "AAAAb", "alpha" },
  { "\tecdsa-sha2-nistp256  AAAAb\r", "AAAAb", "" },
  { "sk-ssh-ed25519@openssh.com AAAAb me@laptop", "AAAAb", "" },
  { "from=\"a \\\" ssh-rsa AAAAa\",pty ssh-rsa AAAAb root@b", "AAAAb", "b" },
  { "restrict,command=\"duetctl mirror sync\" ssh-rsa AAAAb", NULL, NULL },
  { "# removed by duet: ssh-rsa AAAAb", NULL, NULL },
  { "#ssh-rsa AAAAb", NULL, NULL },
  { "from=\"open ssh-rsa AAAAb", NULL, NULL },
  { "ssh-rsa", NULL, NULL },
  { "", NULL, NULL },
};

START_TEST (only_a_key_for_any_command_is_a_login)
{
  char line[100];
  struct authorized_key parsed;

  strcpy (line, lines[_i].line);
  ck_assert (logins_parse_line (line, &parsed) == (lines[_i].key != NULL));
  if (lines[_i].key != NULL) {
    ck_assert_str_eq (parsed.key, lines[_i].key);
    ck_assert_str_eq (parsed.host, lines[_i].host);
  }
}
END_TEST

#define IS_NEEDED(...) \
  (logins_why_needed (&(struct logins_facts){ __VA_ARGS__ }) != NULL)

START_TEST (nobody_is_locked_out)
{
  ck_assert (IS_NEEDED (.has_other_key = false));
  ck_assert (!IS_NEEDED (.has_other_key = true));
  ck_assert (!IS_NEEDED (.accepts_password = true));
  ck_assert (!IS_NEEDED (.has_sudoer = true));
  ck_assert (IS_NEEDED (.has_other_key = true, .is_witness = true));
  ck_assert (IS_NEEDED (.has_other_key = true, .is_partner = true));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("logins");
  TCase *tests = tcase_create ("keys");

  tcase_add_loop_test (tests, only_a_key_for_any_command_is_a_login, 0,
                       sizeof lines / sizeof lines[0]);
  tcase_add_test (tests, nobody_is_locked_out);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
