/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-paths.c: several addresses of one node: how they are written, in which
 * order they are tried, and when a connection returns to a preferred one.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "check-suite.h"
#include "conf/conf.h"
#include "conf/exposure.h"
#include "conf/server-command.h"
#include "conf/uri.h"
#include "link/link.h"
#include "net/paths.h"

#define COUNT(a) ((int) (sizeof (a) / sizeof (a)[0]))

static struct volume_conf *
parse (const char *text, char error[CONF_ERROR])
{
  return conf_parse ("disk.conf", text, strlen (text), error);
}

static bool
has_word (const struct volume_conf *conf, bool proxy, const char *word)
{
  struct command *command = server_command_new (conf, "disk", proxy);
  bool found = false;

  ck_assert_ptr_null (command->error);
  for (size_t i = 0; i < command->count; i++)
    found = found || strcmp (command->words[i], word) == 0;
  server_command_free (command);
  return found;
}

START_TEST (node_and_proxy_get_all_addresses)
{
  char error[CONF_ERROR] = "";
  struct volume_conf *conf = parse (
    "node=alpha 192.0.2.1 , [fe80::1%eth0],a.example.\nnode=beta 192.0.2.2\n"
    "insecure=yes\n",
    error);

  ck_assert_msg (conf != NULL, "%s", error);
  setenv ("DUET_NODE", "alpha", 1);
  ck_assert (has_word (
    conf, false, "listen=192.0.2.1:7100,[fe80::1%eth0]:7100,a.example:7100"));
  ck_assert (has_word (
    conf, false,
    "nbd-listen=192.0.2.1:10809,[fe80::1%eth0]:10809,a.example:10809"));
  ck_assert (!has_word (conf, false, "-i"));
  ck_assert (has_word (
    conf, true,
    "node=nbd://192.0.2.1:10809/?fallback=fe80%3A%3A1%25eth0,a.example"));
  ck_assert (has_word (conf, true, "node=nbd://192.0.2.2:10809/"));
  setenv ("DUET_NODE", "beta", 1);
  ck_assert (has_word (conf, false, "-i"));
  ck_assert (has_word (
    conf, false, "peer=192.0.2.1:7100,[fe80::1%eth0]:7100,a.example:7100"));
  conf_free (conf);
}
END_TEST

static const struct {
  const char *text, *error;
} wrong[] = {
  { "node=a 192.0.2.1,\n", "write node=HOSTNAME ADDRESS" },
  { "node=a 192.0.2.1 192.0.2.3\n", "put a comma" },
  { "node=a 192.0.2.1,192.0.2.300\n", "192.0.2.300: there is no such address" },
  { "node=a 192.0.2.1,x:7100\n", "the port belongs in" },
  { "node=a v,w,x,y,z\n", "at most 4" },
  { "node=a x,X\n", "twice" },
  { "node=a x,y\nnode=b z,y\n", "line 1 has a node of this address" },
};

START_TEST (each_address_is_checked)
{
  char error[CONF_ERROR] = "";

  ck_assert_ptr_null (parse (wrong[_i].text, error));
  ck_assert_msg (strstr (error, wrong[_i].error) != NULL, "%s", error);
}
END_TEST

START_TEST (a_second_address_can_expose_a_node)
{
  char error[CONF_ERROR];
  struct volume_conf *conf = parse ("node=a 127.0.0.1,192.0.2.1\n", error);

  ck_assert (exposure_of_conf (conf));
  conf_free (conf);
  ck_assert (link_address_is_exposed ("127.0.0.1:1,192.0.2.1:1"));
  ck_assert (!link_address_is_exposed ("127.0.0.1:1,127.0.0.2:1"));
  ck_assert_int_eq (link_check_addresses ("a:1,b", error, sizeof error), -1);
}
END_TEST

START_TEST (a_uri_has_fallback_addresses)
{
  static const char text[] = "nbds://u@a/?fallback=b,fe80::1%25eth0";
  struct paths_text hosts;
  struct uri uri;
  char *other;

  ck_assert_ptr_null (uri_parse (text, &uri));
  uri_hosts (&uri, &hosts);
  ck_assert_uint_eq (hosts.count, 3);
  ck_assert_str_eq (hosts.items[0], "a");
  ck_assert_str_eq (uri.tls_host, "a");
  other = uri_with_host (text, hosts.items[2], uri.port);
  ck_assert_str_eq (
    other, "nbds://u@[fe80::1%25eth0]:10809/?fallback=b,fe80::1%25eth0");
  free (other);
  uri_free (&uri);
  ck_assert_ptr_nonnull (uri_check ("nbd://a/?fallback="));
  ck_assert_ptr_nonnull (uri_check ("nbd://a/?fallback=b:10809"));
  ck_assert_ptr_nonnull (uri_check ("nbd://a/?fallback=b,c,d,e"));
}
END_TEST

static struct paths
two_paths (void)
{
  struct paths paths = { 0 };

  ck_assert (paths_add (&paths, lookup_new ("192.0.2.1", "1")));
  ck_assert (paths_add (&paths, lookup_new ("198.51.100.1", "1")));
  return paths;
}

START_TEST (a_dead_path_is_tried_last)
{
  struct lookup_address addresses[LOOKUP_ADDRESSES];
  struct paths paths = two_paths ();

  ck_assert_uint_eq (paths_addresses (&paths, PATHS_ALL, addresses), 2);
  ck_assert_int_eq (paths_find (&paths, &addresses[0]), 0);
  paths_failed (&paths, 0, 1000);
  ck_assert_uint_eq (paths_addresses (&paths, PATHS_ALL, addresses), 2);
  ck_assert_int_eq (paths_find (&paths, &addresses[0]), 1);
  ck_assert_int_eq (paths_find (&paths, &addresses[1]), 0);
  paths_free (&paths);
}
END_TEST

/* Lets the first path fail at *NOW_MS and work again.  Checks that a connection
 * returns to it after HOLD_MS.
 */
static void
check_return (struct paths *paths, uint64_t *now_ms, uint64_t hold_ms)
{
  paths_failed (paths, 0, *now_ms);
  paths_failed (paths, 0, *now_ms);
  ck_assert_uint_eq (paths_better (paths, 1, *now_ms + hold_ms), 0);
  paths_tested (paths, 0, true, *now_ms);
  *now_ms += hold_ms;
  paths_tested (paths, 0, true, *now_ms - 1);
  ck_assert_uint_eq (paths_better (paths, 1, *now_ms - 1), 0);
  ck_assert_uint_eq (paths_better (paths, 1, *now_ms), 1);
  ck_assert_uint_eq (paths_better (paths, 0, *now_ms), 0);
}

START_TEST (repeated_failures_delay_the_return)
{
  struct paths paths = two_paths ();
  uint64_t now_ms = 1000;

  for (uint64_t hold_ms = 5000; hold_ms <= 320000; hold_ms *= 2)
    check_return (&paths, &now_ms, hold_ms);
  check_return (&paths, &now_ms, 320000);
  now_ms += 900000;
  check_return (&paths, &now_ms, 5000);
  paths_free (&paths);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("paths");
  TCase *tcase = tcase_create ("paths");

  suite_add_tcase (suite, tcase);
  tcase_add_test (tcase, node_and_proxy_get_all_addresses);
  tcase_add_loop_test (tcase, each_address_is_checked, 0, COUNT (wrong));
  tcase_add_test (tcase, a_second_address_can_expose_a_node);
  tcase_add_test (tcase, a_uri_has_fallback_addresses);
  tcase_add_test (tcase, a_dead_path_is_tried_last);
  tcase_add_test (tcase, repeated_failures_delay_the_return);
  return run_suite (suite);
}
