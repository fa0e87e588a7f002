/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-exportname.c: names and descriptions survive a round trip, and
 * everything that was not written by us is told apart from what was.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "exportname.h"
#include "check-suite.h"

static const struct {
  const char *name;
  struct export_ask ask;
} good_names[] = {
  { "duet/1:0123456789abcdef:1:0.0000000000000000:turn=0",
    { .client = 0x0123456789abcdef, .session = 1 } },
  { "duet/1:ffffffffffffffff:18446744073709551615:"
    "18446744073709551615.ffffffffffffffff:turn=0",
    { .client = UINT64_MAX,
      .session = UINT64_MAX,
      .shown = { UINT64_MAX, UINT64_MAX } } },
  { "duet/1:0000000000000001:10:7.00000000000000a0:unreachable:turn=0",
    { .client = 1, .session = 10, .shown = { 7, 0xa0 }, .unreachable = true } },
  { "duet/1:0000000000000001:10:7.00000000000000a0:idle:turn=0",
    { .client = 1, .session = 10, .shown = { 7, 0xa0 }, .idle = true } },
  { "duet/1:0000000000000001:10:7.00000000000000a0:turn=0",
    { .client = 1, .session = 10, .shown = { 7, 0xa0 } } },
  { "duet/1:0000000000000001:10:7.00000000000000a0:turn=12:take",
    { .client = 1,
      .session = 10,
      .shown = { 7, 0xa0 },
      .turn = 12,
      .claim = EXPORT_CLAIM_TAKE } },
  { "duet/1:0000000000000001:10:7.00000000000000a0:turn=0:fence:host=a",
    { .client = 1,
      .session = 10,
      .shown = { 7, 0xa0 },
      .claim = EXPORT_CLAIM_FENCE,
      .host = "a" } },
  { "duet/1:ffffffffffffffff:18446744073709551615:"
    "18446744073709551615.ffffffffffffffff:unreachable:idle:"
    "turn=18446744073709551615:release:host=Alpha-1.example_of.the.longest1",
    { .client = UINT64_MAX,
      .session = UINT64_MAX,
      .shown = { UINT64_MAX, UINT64_MAX },
      .unreachable = true,
      .idle = true,
      .turn = UINT64_MAX,
      .claim = EXPORT_CLAIM_RELEASE,
      .host = "Alpha-1.example_of.the.longest1" } },
};

START_TEST (names_round_trip)
{
  struct export_ask ask;
  char text[EXPORTNAME_MAX];

  exportname_format (&good_names[_i].ask, text);
  ck_assert_str_eq (text, good_names[_i].name);
  ck_assert_int_eq (exportname_parse (text, &ask), EXPORTNAME_PROXY);
  ck_assert_uint_eq (ask.client, good_names[_i].ask.client);
  ck_assert_uint_eq (ask.session, good_names[_i].ask.session);
  ck_assert_uint_eq (ask.shown.epoch, good_names[_i].ask.shown.epoch);
  ck_assert_uint_eq (ask.shown.id, good_names[_i].ask.shown.id);
  ck_assert_int_eq (ask.unreachable, good_names[_i].ask.unreachable);
  ck_assert_uint_eq (ask.turn, good_names[_i].ask.turn);
  ck_assert_int_eq (ask.claim, good_names[_i].ask.claim);
  ck_assert_str_eq (ask.host, good_names[_i].ask.host);
}
END_TEST

static const char *const plain_names[] = {
  "", "disk", "duet", "Duet/1:", " duet/1:", "x/duet/1",
};

START_TEST (other_names_are_plain)
{
  struct export_ask ask;

  ck_assert_int_eq (exportname_parse (plain_names[_i], &ask), EXPORTNAME_PLAIN);
}
END_TEST

static const char *const bad_names[] = {
  "duet/",
  "duet/1",
  "duet/1:",
  "duet/2:0123456789abcdef:1:0.0000000000000000",
  "duet/1:0123456789abcde:1:0.0000000000000000",
  "duet/1:0123456789ABCDEF:1:0.0000000000000000",
  "duet/1:0123456789abcdef0:1:0.0000000000000000",
  "duet/1:0000000000000000:1:0.0000000000000000",
  "duet/1:0123456789abcdef:0:0.0000000000000000",
  "duet/1:0123456789abcdef:01:0.0000000000000000",
  "duet/1:0123456789abcdef:-1:0.0000000000000000",
  "duet/1:0123456789abcdef:+1:0.0000000000000000",
  "duet/1:0123456789abcdef: 1:0.0000000000000000",
  "duet/1:0123456789abcdef::0.0000000000000000",
  "duet/1:0123456789abcdef:18446744073709551616:0.0000000000000000",
  "duet/1:0123456789abcdef:99999999999999999999:0.0000000000000000",
  "duet/1:0123456789abcdef:1",
  "duet/1:0123456789abcdef:1:0.0000000000000000",
  "duet/1:0123456789abcdef:1:",
  "duet/1:0123456789abcdef:1:0",
  "duet/1:0123456789abcdef:1:0.",
  "duet/1:0123456789abcdef:1:0.000000000000000",
  "duet/1:0123456789abcdef:1:0.0000000000000001",
  "duet/1:0123456789abcdef:1:00.0000000000000000",
  "duet/1:0123456789abcdef:1:0.0000000000000000 ",
  "duet/1:0123456789abcdef:1:0.0000000000000000:",
  "duet/1:0123456789abcdef:1:0.0000000000000000:unreach",
  "duet/1:0123456789abcdef:1:0.0000000000000000:unreachable!",
  "duet/1:0123456789abcdef:1:0.0000000000000000:unreachable:unreachable",
  "duet/1:0123456789abcdef:1:0.0000000000000000:take",
  "duet/1:0123456789abcdef:1:0.0000000000000000:host=a",
  "duet/1:0123456789abcdef:1:0.0000000000000000:turn=",
  "duet/1:0123456789abcdef:1:0.0000000000000000:turn=01",
  "duet/1:0123456789abcdef:1:0.0000000000000000:turn=1:unreachable",
  "duet/1:0123456789abcdef:1:0.0000000000000000:turn=1:",
  "duet/1:0123456789abcdef:1:0.0000000000000000:turn=1:take:release",
  "duet/1:0123456789abcdef:1:0.0000000000000000:turn=1:host=",
  "duet/1:0123456789abcdef:1:0.0000000000000000:turn=1:host=a b",
  "duet/1:0123456789abcdef:1:0.0000000000000000:turn=1:host=a:take",
  ("duet/1:0123456789abcdef:1:0.0000000000000000:turn=1:"
   "host=a-name-of-32-characters.example1"),
};

START_TEST (malformed_names_are_bad)
{
  struct export_ask ask = { .client = 77 };

  ck_assert_int_eq (exportname_parse (bad_names[_i], &ask), EXPORTNAME_BAD);
  ck_assert_uint_eq (ask.client, 77);
}
END_TEST

START_TEST (every_cut_of_a_name_is_bad)
{
  size_t length;
  struct export_ask ask;

  for (length = strlen ("duet/"); length < strlen (good_names[0].name);
       length++) {
    char *cut = strndup (good_names[0].name, length);

    ck_assert_int_eq (exportname_parse (cut, &ask), EXPORTNAME_BAD);
    free (cut);
  }
}
END_TEST

START_TEST (descriptions_round_trip)
{
  struct export_description in = {
    .state = "primary",
    .generation = { 12, 0xfedcba9876543210 },
    .node = 0xa5,
    .size_bytes = 274877906944,
    .primary = "10.0.0.1:10809",
  };
  struct export_description out;
  char text[EXPORTNAME_DESCRIPTION_MAX];

  exportname_describe (&in, text);
  ck_assert_str_eq (text,
                    "duet/1 state=primary "
                    "generation=12.fedcba9876543210 "
                    "node=00000000000000a5 size=274877906944 "
                    "primary=10.0.0.1:10809 knows-idle turn=0");
  ck_assert (exportname_parse_description (text, &out));
  ck_assert_str_eq (out.state, in.state);
  ck_assert_uint_eq (out.generation.epoch, in.generation.epoch);
  ck_assert_uint_eq (out.generation.id, in.generation.id);
  ck_assert_uint_eq (out.node, in.node);
  ck_assert_uint_eq (out.size_bytes, in.size_bytes);
  ck_assert_str_eq (out.primary, in.primary);

  in.primary[0] = '\0';
  exportname_describe (&in, text);
  ck_assert_ptr_nonnull (strstr (text, " primary=-"));
  ck_assert (exportname_parse_description (text, &out));
  ck_assert_str_eq (out.primary, "");
  ck_assert (!out.cached);
  ck_assert_uint_eq (out.boot, 0);
  ck_assert (!out.parallel);

  in.cached = true;
  in.boot = 0xb0;
  in.parallel = true;
  exportname_describe (&in, text);
  ck_assert_ptr_nonnull (strstr (
    text, " durability=flush boot=00000000000000b0 parallel knows-idle"));
  ck_assert (exportname_parse_description (text, &out));
  ck_assert (out.cached);
  ck_assert_uint_eq (out.boot, 0xb0);
  ck_assert (out.parallel);

  in.volume = 0xc1;
  in.newest = UINT64_C (7) << 32 | 9;
  strcpy (in.why, "a sentence: size=1 node=x");
  exportname_describe (&in, text);
  ck_assert_ptr_nonnull (strstr (text, " why=a_sentence:_size=1_node=x"));
  ck_assert (exportname_parse_description (text, &out));
  ck_assert_uint_eq (out.volume, 0xc1);
  ck_assert_uint_eq (out.newest, in.newest);
  ck_assert_str_eq (out.why, in.why);
  ck_assert_uint_eq (out.size_bytes, in.size_bytes);
}
END_TEST

START_TEST (holder_round_trips)
{
  struct export_description in = { .state = "solo", .has_turn = true };
  struct export_description out;
  char text[EXPORTNAME_DESCRIPTION_MAX];

  exportname_describe (&in, text);
  ck_assert_ptr_nonnull (strstr (text, " primary=- knows-idle turn=0"));
  ck_assert (exportname_parse_description (text, &out));
  ck_assert (out.has_turn);
  ck_assert_uint_eq (out.turn, 0);
  ck_assert_uint_eq (out.held, 0);
  ck_assert (!out.fenced);

  in.turn = 7;
  in.held = 9;
  exportname_set_host (in.holder, "beta.example");
  in.since = 1700000000;
  in.fenced = true;
  strcpy (in.why, "holder=x fenced");
  exportname_describe (&in, text);
  ck_assert_ptr_nonnull (strstr (text,
                                 " turn=7 held=9 holder=beta.example "
                                 "since=1700000000 fenced why="));
  ck_assert (exportname_parse_description (text, &out));
  ck_assert_uint_eq (out.turn, 7);
  ck_assert_uint_eq (out.held, 9);
  ck_assert_str_eq (out.holder, "beta.example");
  ck_assert_uint_eq (out.since, 1700000000);
  ck_assert (out.fenced);
  ck_assert_str_eq (out.why, in.why);
}
END_TEST

START_TEST (longest_description_fits)
{
  struct export_description in = {
    .generation = { UINT64_MAX, UINT64_MAX },
    .node = UINT64_MAX,
    .size_bytes = UINT64_MAX,
    .cached = true,
    .boot = UINT64_MAX,
    .parallel = true,
    .volume = UINT64_MAX,
    .newest = UINT64_MAX,
    .has_turn = true,
    .turn = UINT64_MAX,
    .held = UINT64_MAX,
    .since = UINT64_MAX,
    .fenced = true,
  };
  struct export_description out;
  char text[EXPORTNAME_DESCRIPTION_MAX];

  memset (in.state, 's', sizeof in.state - 1);
  memset (in.primary, 'p', sizeof in.primary - 1);
  memset (in.holder, 'h', sizeof in.holder - 1);
  memset (in.why, 'w', sizeof in.why - 1);
  exportname_describe (&in, text);
  ck_assert_uint_lt (strlen (text), sizeof text);
  ck_assert (exportname_parse_description (text, &out));
  ck_assert_str_eq (out.why, in.why);
}
END_TEST

START_TEST (hosts_are_made_valid)
{
  char host[EXPORTNAME_HOST_MAX];

  exportname_set_host (host, "alpha");
  ck_assert_str_eq (host, "alpha");
  exportname_set_host (host, "a b:c=\303\244");
  ck_assert_str_eq (host, "a-b-c---");
  exportname_set_host (host, "");
  ck_assert_str_eq (host, "");
  exportname_set_host (host, "a-name-that-is-longer-than-31.example");
  ck_assert_str_eq (host, "a-name-that-is-longer-than-31.e");
}
END_TEST

#define G "generation=1.0000000000000001"
#define N "node=0000000000000001"

static const struct {
  const char *text;
  bool good;
} descriptions[] = {
  { "duet/1 state=solo " G " " N " size=1", true },
  { "duet/1 size=1 " N " " G " state=solo", true },
  { "duet/1 state=solo " G " " N " size=1 colour=blue primary=-", true },
  { "", false },
  { "a disk", false },
  { "duet/1", false },
  { "duet/1 ", false },
  { "duet/2 state=solo " G " " N " size=1", false },
  { "duet/1 " G " " N " size=1", false },
  { "duet/1 state=solo " N " size=1", false },
  { "duet/1 state=solo " G " size=1", false },
  { "duet/1 state=solo " G " " N, false },
  { "duet/1 state= " G " " N " size=1", false },
  { "duet/1 state=solosolosolosolo " G " " N " size=1", false },
  { "duet/1 state=solo " G "x " N " size=1", false },
  { "duet/1 state=solo " G " node=1 size=1", false },
  { "duet/1 state=solo " G " " N " size=1k", false },
  { "duet/1 state=solo " G " " N " size=", false },
  { "duet/1 state=solo " G " " N " size=1 primary=", false },
  { "duet/1 state=solo " G " " N " size=1 turn=x", false },
  { "duet/1 state=solo " G " " N " size=1 turn=1 held=1 holder=a:b", false },
  { "duet/1 state=solo " G " " N " size=1 turn=1 fencedness", true },
};

START_TEST (descriptions_are_told_apart)
{
  struct export_description out;

  ck_assert_int_eq (exportname_parse_description (descriptions[_i].text, &out),
                    descriptions[_i].good);
}
END_TEST

#define COUNT(a) ((int) (sizeof (a) / sizeof (a)[0]))

int
main (void)
{
  Suite *suite = suite_create ("exportname");
  TCase *tcase = tcase_create ("exportname");

  suite_add_tcase (suite, tcase);
  tcase_add_loop_test (tcase, names_round_trip, 0, COUNT (good_names));
  tcase_add_loop_test (tcase, other_names_are_plain, 0, COUNT (plain_names));
  tcase_add_loop_test (tcase, malformed_names_are_bad, 0, COUNT (bad_names));
  tcase_add_test (tcase, every_cut_of_a_name_is_bad);
  tcase_add_test (tcase, descriptions_round_trip);
  tcase_add_test (tcase, holder_round_trips);
  tcase_add_test (tcase, longest_description_fits);
  tcase_add_test (tcase, hosts_are_made_valid);
  tcase_add_loop_test (tcase, descriptions_are_told_apart, 0,
                       COUNT (descriptions));
  return run_suite (suite);
}
