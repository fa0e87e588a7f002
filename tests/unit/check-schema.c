/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-schema.c: structs survive the way through JSON, and any input gives a
 * struct that is safe to use.
 */
#include "check-suite.h"

#include "base/lists.h"

struct sample {
  bool exists, has_limit, is_on;
  uint64_t limit, size;
  const char *name, *note, *unknown;
  char word[4];
  struct byte_ranges ranges;
  struct pairs lines;
};

SCHEMA_DECLARE (sample);

#define SELF sample
SCHEMA_STRUCT (sample, OBJECT, FIELD_EXISTS (exists),
               FIELD (name, "name", .always = true, .is_needed = true),
               FIELD (limit, "limit", KNOWN_IF (has_limit)),
               FIELD (size, "size", .or_null = true), FIELD (is_on, "on"),
               FIELD (note, "note", .keeps_null = true), FIELD (word, "word"),
               FIELD_OF (byte_ranges, ranges, "ranges"),
               FIELD_OF (pairs, lines, "lines"), FIELD_UNKNOWN (unknown));
#undef SELF

static const struct {
  const char *input, *output; /* NULL: the same as the input */
  bool is_valid;
} cases[] = {
  { "{'name':'a','limit':0,'size':7,'on':true,'note':'','word':'abc',"
    "'ranges':[[1,2],[0,0]],'lines':{'b':'1','':''},'newer':[{}]}",
    NULL, true },
  { "{'name':'','size':null}", NULL, true },
  { "{'name':'\\u001b','size':-1,'on':false,'word':'ab\\u00e4','ranges':[]}",
    "{'name':'?','size':null,'word':'ab?'}", true },
  { "{'name':1,'limit':'1','on':1,'note':[],'ranges':[1],'lines':{'a':2}}",
    "{'name':'','size':null,'ranges':[[0,0]],'lines':{'a':''}}", false },
};

/* TEXT has single quotes. */
static json_t *
load (const char *text)
{
  char *copy = strdupa (text);

  for (char *at = copy; (at = strchr (at, '\'')) != NULL;)
    *at = '"';
  return json_loads (copy, 0, NULL);
}

START_TEST (a_copy_renders_what_was_parsed)
{
  const char *input = cases[_i].input, *output = cases[_i].output;
  AUTO (sample, parsed) = {};
  AUTO (sample, copy) = {};

  ck_assert (schema_take (AS (sample, &parsed), load (input)) ==
             cases[_i].is_valid);
  sample_set (&copy, &parsed);
  ck_assert (schema_equal (AS (sample, &copy), AS (sample, &parsed)));
  sample_clear (&parsed);
  char *text = schema_dump (AS (sample, &copy));
  json_auto_t *expected = load (output != NULL ? output : input);
  char *expected_text = json_dumps (expected, JSON_COMPACT);

  ck_assert_str_eq (text, expected_text);
  free (text);
  free (expected_text);
}
END_TEST

START_TEST (a_failure_leaves_an_empty_struct)
{
  AUTO (sample, sample) = sample_take (load (cases[0].input));

  ck_assert (!schema_take (AS (sample, &sample), load ("[]")));
  ck_assert (!sample.exists && !sample.has_limit && sample.ranges.count == 0);
  ck_assert_str_eq (sample.name, "");
  ck_assert_ptr_null (sample.note);
  ck_assert_ptr_null (schema_render (AS (sample, &sample)));
}
END_TEST

START_TEST (a_vector_grows_again_after_removals)
{
  AUTO (numbers, list) = {};

  for (uint64_t i = 0; i < 300; i++) {
    vector_add (&list, i);
    if (i % 3 == 2)
      vector_remove (&list, 0);
  }
  ck_assert_uint_eq (list.count, 200);
  vector_foreach (number, list)
    ck_assert_uint_eq (*number, 100 + (uint64_t) (number - list.at));
}
END_TEST

START_TEST (each_key_occurs_once)
{
  AUTO (pairs, pairs) = {};
  AUTO (counts, counts) = {};

  lists_set (&pairs, "a", "1");
  lists_set (&pairs, "b", "2");
  lists_set (&pairs, "b", "3");
  lists_set (&pairs, "a", NULL);
  ck_assert (pairs.count == 1 && lists_get (pairs, "a") == NULL);
  ck_assert_str_eq (lists_get (pairs, "b"), "3");
  lists_count (&counts, "a", 5);
  ck_assert_uint_eq (*lists_count (&counts, "a", 6), 5);
  lists_remove_count (&counts, "a");
  ck_assert_uint_eq (counts.count, 0);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("schema");
  TCase *tests = tcase_create ("schema");

  tcase_add_loop_test (tests, a_copy_renders_what_was_parsed, 0,
                       sizeof cases / sizeof cases[0]);
  tcase_add_test (tests, a_failure_leaves_an_empty_struct);
  tcase_add_test (tests, a_vector_grows_again_after_removals);
  tcase_add_test (tests, each_key_occurs_once);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
