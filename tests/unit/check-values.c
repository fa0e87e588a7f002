/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-values.c: parsing and formatting of sizes and times, and suggestions
 * for misspelt words.
 */
#include <check.h>
#include <string.h>

#include "check-suite.h"
#include "base/suggest.h"
#include "base/values.h"

#define COUNT(a) ((int) (sizeof (a) / sizeof (a)[0]))
#define G        (UINT64_C (1) << 30)

static const struct {
  const char *text;
  uint64_t bytes;
} sizes[] = {
  { "256G", 256 * G },
  { "256GB", 256 * G },
  { "256 GB", 256 * G },
  { "256GiB", 256 * G },
  { "256g", 256 * G },
  { " 256gib ", 256 * G },
  { "1.5T", 1536 * G },
  { ".5G", G / 2 },
  { "0", 0 },
  { "65536", 65536 },
  { "512b", 512 },
  { "2s", 1024 },
  { "100 bytes", 100 },
  { "1.500000000K", 1536 },
  { "7E", 7 * G *G },
  { "10Gi", 10 * G },
  { "10gi", 10 * G },
  { "1.1M", 1150976 }, /* whole blocks */
};

START_TEST (valid_sizes_are_parsed)
{
  uint64_t bytes = 1;
  const char *wrong = values_size (sizes[_i].text, &bytes);

  ck_assert_msg (wrong == NULL, "%s: %s", sizes[_i].text, wrong);
  ck_assert_uint_eq (bytes, sizes[_i].bytes);
}
END_TEST

static const char *const bad_sizes[] = {
  "",      "G",    "-5",   "large", "1,5T", "256Gbit",   "256GG",
  "0x10",  "1.5",  "1.5s", "1e3",   "8E",   "16777216T", "99999999999999999999",
  "256G5", "5 5G",
};

START_TEST (invalid_sizes_are_refused)
{
  uint64_t bytes;

  ck_assert_msg (values_size (bad_sizes[_i], &bytes) != NULL,
                 "%s: wrongly accepted", bad_sizes[_i]);
}
END_TEST

static const struct {
  const char *text;
  uint32_t unit_ms;
  uint64_t ms;
} times[] = {
  { "200", 1, 200 },        { "200ms", 1, 200 },
  { "1s", 1, 1000 },        { "1.5 s", 1, 1500 },
  { "5", 1000, 5000 },      { "5000ms", 1000, 5000 },
  { "0.25", 1000, 250 },    { "2min", 1000, 120000 },
  { "1 hour", 1, 3600000 }, { "10 Seconds", 1, 10000 },
};

START_TEST (valid_times_are_parsed)
{
  uint64_t ms = 0;
  const char *wrong = values_time (times[_i].text, times[_i].unit_ms, &ms);

  ck_assert_msg (wrong == NULL, "%s: %s", times[_i].text, wrong);
  ck_assert_uint_eq (ms, times[_i].ms);
}
END_TEST

/* "1m" is ambiguous: it could mean a minute or a millisecond. */
static const char *const bad_times[] = {
  "",
  "x",
  "-1",
  "1m",
  "1.5",
  "1,5s",
  "1min 30s",
  "99999999999999999999",
  "9999999999999999999d",
};

START_TEST (invalid_times_are_refused)
{
  uint64_t ms;

  ck_assert_msg (values_time (bad_times[_i], 1, &ms) != NULL,
                 "%s: wrongly accepted", bad_times[_i]);
}
END_TEST

START_TEST (sizes_are_formatted)
{
  char text[VALUES_TEXT];

  ck_assert_str_eq (values_size_text (256 * G, text), "256G");
  ck_assert_str_eq (values_size_text (1536 * G, text), "1536G");
  ck_assert_str_eq (values_size_text (1000, text), "1000");
  ck_assert_str_eq (values_size_text (0, text), "0");
  ck_assert_str_eq (values_human_size (256 * G, true, text), "256 GiB");
  ck_assert_str_eq (values_human_size (256 * G + 1, true, text),
                    "274877906945 bytes");
  ck_assert_str_eq (values_human_size (1536 << 20, false, text), "1.5 GiB");
}
END_TEST

START_TEST (misspelt_words_get_a_suggestion)
{
  static const char *const words[] = { "status", "switchover", "resize",
                                       "resync", "wait" };

  ck_assert_str_eq (suggest ("statsu", words, 5), "status");
  ck_assert_str_eq (suggest ("Status", words, 5), "status");
  ck_assert_str_eq (suggest ("swichover", words, 5), "switchover");
  ck_assert_str_eq (suggest ("resizee", words, 5), "resize");
  ck_assert_str_eq (suggest ("wiat", words, 5), "wait");
  ck_assert_ptr_null (suggest ("elephant", words, 5));
  ck_assert_ptr_null (suggest ("", words, 5));
}
END_TEST

static const struct {
  const char *text;
  uint64_t bytes; /* 0: invalid */
} rates[] = {
  { "1G", G },
  { "1GB/s", G },
  { "1 GiB/s", G },
  { "1GBps", G },
  { "1Gb", G },
  { "10Mbit", 1250000 },
  { "10 mbit/s", 1250000 },
  { "10Mb/s", 1250000 },
  { "10Mbps", 1250000 },
  { "2.5Gbit", 312500000 },
  { "64kbits/s", 8000 },
  { "Mbit", 0 },
  { "/s", 0 },
  { "10M/min", 0 },
  { "1,5Mbit", 0 },
  { "-1Mbit", 0 },
  { "99999999999999Gbit", 0 },
};

START_TEST (rates_are_bytes_or_bits)
{
  uint64_t bytes = 0;

  ck_assert ((values_rate (rates[_i].text, &bytes) == NULL) ==
             (rates[_i].bytes != 0));
  ck_assert_uint_eq (bytes, rates[_i].bytes);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("values");
  TCase *tcase = tcase_create ("values");

  suite_add_tcase (suite, tcase);
  tcase_add_loop_test (tcase, valid_sizes_are_parsed, 0, COUNT (sizes));
  tcase_add_loop_test (tcase, invalid_sizes_are_refused, 0, COUNT (bad_sizes));
  tcase_add_loop_test (tcase, valid_times_are_parsed, 0, COUNT (times));
  tcase_add_loop_test (tcase, invalid_times_are_refused, 0, COUNT (bad_times));
  tcase_add_test (tcase, sizes_are_formatted);
  tcase_add_test (tcase, misspelt_words_get_a_suggestion);
  tcase_add_loop_test (tcase, rates_are_bytes_or_bits, 0, COUNT (rates));
  return run_suite (suite);
}
