/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-schema.c: structs survive the way through JSON, and any input gives a
 * struct that is safe to use.
 */
#include <limits.h>

#include "base/json-lists.h"
#include "base/schema-json.h"
#include "check-suite.h"

#include "base/lists.h"

struct sample {
  bool exists, has_limit, is_on;
  uint64_t limit, size;
  const char *name, *note, *unknown;
  char word[4];
  const char *pair[2];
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
               FIELD_OF (pairs, lines, "lines"),
               FIELD_ARRAY (SCHEMA_TEXT, pair, "pair"),
               FIELD_UNKNOWN (unknown));
#undef SELF

static const struct {
  const char *input, *output; /* NULL: the same as the input */
  bool is_valid;
} cases[] = {
  { "{'name':'a','limit':0,'size':7,'on':true,'note':'','word':'abc',"
    "'ranges':[[1,2],[0,0]],'lines':{'b':'1','':''},'newer':[{}]}",
    NULL, true },
  { "{'name':'','size':null}", NULL, true },
  { "{'name':'','size':null,'pair':['a']}", NULL, true },
  { "{'name':'','pair':[1,'b','c']}", "{'name':'','size':null,'pair':['','b']}",
    true },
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
  AUTO (sample, sample) = {};

  ck_assert (schema_take (AS (sample, &sample), load (cases[0].input)));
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

struct inner {
  const char *key, *content;
  unsigned small;
};

VECTOR (inners, struct inner);

struct outer {
  uint64_t id;
  int64_t offset;
  struct inner inner;
  struct inners map;
  const char *raw, *unknown;
  bool is_small;
};

static void
derive_outer (void *at)
{
  struct outer *outer = at;

  outer->is_small = outer->inner.small < 5;
}

#define SELF inner
static SCHEMA_STRUCT (inner, OBJECT, FIELD_KEY (key),
                      FIELD_CONTENT (content, "content"),
                      FIELD (small, "small"));
#undef SELF
static SCHEMA_VECTOR (inners, MAP, inner);
#define SELF outer
SCHEMA_DECLARE (outer);
SCHEMA_DERIVED (outer, derive_outer, FIELD_ID (id, "id"),
                FIELD (offset, "offset"), FIELD_INLINE (inner, inner),
                FIELD_OF (inners, map, "map"), FIELD_RAW (raw, "raw"),
                FIELD_UNKNOWN (unknown));
#undef SELF

START_TEST (nested_parts_keep_their_keys)
{
  static const char text[] =
    "{\"id\":\"ffffffffffffff01\",\"offset\":-2,\"content\":\"a\\r\\n\","
    "\"small\":3,\"map\":{\"b\":{\"small\":1},\"a\":{}},\"raw\":[null,0.5],"
    "\"newer\":1}";
  AUTO (outer, outer) = {};

  ck_assert (schema_read (AS (outer, &outer), text));
  ck_assert (outer.id == 0xffffffffffffff01 && outer.offset == -2);
  ck_assert (outer.is_small);
  ck_assert (vector_find (outer.map, key, "a") == &outer.map.at[1]);
  ck_assert_ptr_null (vector_find (outer.map, key, NULL));
  ck_assert_str_eq (outer.unknown, "{\"newer\":1}");
  char *again = schema_dump (AS (outer, &outer));

  ck_assert_str_eq (again, text);
  free (again);
  schema_read (AS (outer, &outer), "{\"small\":4294967296}");
  ck_assert (outer.inner.small == UINT_MAX && !outer.is_small);
}
END_TEST

START_TEST (an_answer_is_found_after_the_text_of_a_login)
{
  AUTO (sample, sample) = {};

  ck_assert (schema_read_last (AS (sample, &sample),
                               "fun [1] {x\n{\"name\":\"a\"}\nbye {"));
  ck_assert_str_eq (sample.name, "a");
  ck_assert (!schema_read_last (AS (sample, &sample), "no {answer}"));
  ck_assert (!sample.exists);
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
  tcase_add_test (tests, nested_parts_keep_their_keys);
  tcase_add_test (tests, an_answer_is_found_after_the_text_of_a_login);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
