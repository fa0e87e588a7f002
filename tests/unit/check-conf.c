/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-conf.c: parsing of a volume's configuration file.  Differences in
 * spacing, quoting, line endings and encoding do not change the result.  The
 * error for an invalid file shows the file, the line, the value and a valid
 * example.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "check-suite.h"
#include "conf/conf.h"
#include "conf/inherit.h"
#include "duetctl/migrate/old-defaults.h"
#include "base/textfile.h"

#define COUNT(a) ((int) (sizeof (a) / sizeof (a)[0]))
#define NODES    "node=alpha 192.0.2.1\nnode=beta 2001:db8::2\n"

static struct volume_conf *
parse (const char *text, char error[CONF_ERROR])
{
  return conf_parse ("disk.conf", text, strlen (text), error);
}

static void
assert_expected_conf (const struct volume_conf *conf, const char *error)
{
  ck_assert_msg (conf != NULL, "%s", error);
  ck_assert_str_eq (conf->nodes[0].name, "alpha");
  ck_assert_str_eq (conf->nodes[0].address, "192.0.2.1");
  ck_assert_str_eq (conf->nodes[1].name, "beta");
  ck_assert_str_eq (conf->nodes[1].address, "2001:db8::2");
  ck_assert_uint_eq (conf->link_port, 7200);
  ck_assert_uint_eq (conf->nbd_port, 10809);
  ck_assert_str_eq (conf_value (conf, "size"), "64M");
  ck_assert_str_eq (conf_value (conf, "file"), "/srv/a b.img");
  ck_assert_uint_eq (conf->count, 5);
}

static const char *const same[] = {
  NODES "link-port=7200\nsize=64M\nfile=/srv/a b.img\n",
  NODES "link-port=7200\nsize=64M\nfile=/srv/a b.img",
  "\xef\xbb\xbf" NODES "link-port = 7200\nsize\t=\t64M\nfile= /srv/a b.img\n",
  "node = alpha\xc2\xa0\t192.0.2.1 # the first\r\nnode=beta [2001:db8::2]\r\n"
  "link-port=7200\r\nsize=64M   # small\r\nfile=/srv/a b.img  \r\n\x1a",
  "; duet\n" NODES
  "\n  LINK-PORT=7200\nSize=\"64M\" # x\nfile='/srv/a b.img'\n",
  NODES "link-port=7200\rsize=64M\rfile=/srv/a b.img\r",
  NODES "link-port=\xc2\xa0"
        "7200\nsize=64M\xe2\x80\x8b\nfile=/srv/a b.img\n# caf\xe9\n",
};

START_TEST (formatting_does_not_change_the_result)
{
  char error[CONF_ERROR] = "";
  struct volume_conf *conf = parse (same[_i], error);

  assert_expected_conf (conf, error);
  conf_free (conf);
}
END_TEST

/* UTF-16, which Windows calls "Unicode": both byte orders, with and without a
 * byte order mark (BOM).
 */
START_TEST (utf16_is_refused_with_advice)
{
  bool big = (_i & 1) != 0, has_bom = (_i & 2) != 0;
  size_t length = strlen (same[0]), size = 0;
  char bytes[1024], error[CONF_ERROR] = "";

  if (has_bom)
    memcpy (bytes, big ? "\xfe\xff" : "\xff\xfe", size = 2);
  for (size_t i = 0; i < length; i++) {
    bytes[size++] = big ? '\0' : same[0][i];
    bytes[size++] = big ? same[0][i] : '\0';
  }
  ck_assert_ptr_null (conf_parse ("disk.conf", bytes, size, error));
  ck_assert_ptr_nonnull (strstr (error, "UTF-16"));
}
END_TEST

/* Invalid files, and strings that the error message must contain. */
static const struct {
  const char *text;
  const char *says[3];
} wrong[] = {
  { NODES "size", { "disk.conf:3: not KEY=VALUE: size", "size=256G" } },
  { NODES "takeover: any", { "disk.conf:3: ", "takeover=proxy" } },
  { NODES "size=large", { "disk.conf:3: size=large: not a size", "256G" } },
  { NODES "size=", { "disk.conf:3: size=", "size=256G" } },
  { NODES "dead=soon", { "disk.conf:3: dead=soon: not a time", "dead=1s" } },
  { NODES "takeover=Any", { "disk.conf:3: takeover=Any", "takeover=any" } },
  { NODES "siez=64M", { "disk.conf:3: siez=64M", "do you mean size=?" } },
  { NODES "nbd_port=1", { "disk.conf:3: nbd_port=1", "nbd-port=?" } },
  { NODES "proxy-colour=red", { "disk.conf:3: ", "no key proxy-colour=" } },
  { NODES "size=1G\n\nsize=2G",
    { "disk.conf:5: size=2G", "line 3 has size=1G" } },
  { NODES "link-port=0", { "link-port=0: not a port", "link-port=7100" } },
  { NODES "link-port=65536", { "not a port" } },
  { NODES "listen=:1", { "disk.conf:3: listen= comes from node=" } },
  { NODES "file=\"/srv/x", { "disk.conf:3: ", "quote" } },
  { NODES "file='/srv/x' y", { "disk.conf:3: ", "after the closing quote" } },
  { NODES "file=/srv/caf\xe9", { "disk.conf:3: file=/srv/caf?: ", "UTF-8" } },
  { NODES "file=/srv/\x1b[2J", { "=/srv/?[2J: ", "control characters" } },
  { NODES "nbd-tls-psk=/a\nnbd-tls-certificates=/b", { "disk.conf:4: " } },
  { NODES "link-port=10809", { "both 10809" } },
  { NODES "node=gamma 192.0.2.3", { "disk.conf:3: ", "third" } },
  { "node=a b\xc3\xa9\nnode=b c", { "disk.conf:1: ", "not node=a b\xc3\xa9" } },
  { "node=alpha", { "disk.conf:1: write node=HOSTNAME ADDRESS" } },
  { "node=a 192.0.2.1:7100\nnode=b 192.0.2.2", { "disk.conf:1: ", "port" } },
  { "node=a 192.0.2.1\nnode=a 192.0.2.2", { "disk.conf:2: ", "line 1" } },
  { "node=a 192.0.2.1\nnode=A. 192.0.2.2", { "disk.conf:2: ", "this name" } },
  { "node=a 192.0.2.1\nnode=b 192.0.2.1", { "disk.conf:2: ", "this address" } },
  { "node=a 192.0.2.300\nnode=b 192.0.2.1", { "disk.conf:1: ", "no such" } },
  { "node=a 2001:db8::x\nnode=b ::1", { "disk.conf:1: ", "no such address" } },
  { NODES "tls-psk=disk.psk",
    { "disk.conf:3: ", "absolute path", "=/etc/duet" } },
  { NODES "file=~/disk.img", { "disk.conf:3: ", "absolute path" } },
  { "", { "disk.conf: two lines node=" } },
};

START_TEST (errors_show_the_line_and_the_fix)
{
  char error[CONF_ERROR] = "";
  struct volume_conf *conf = parse (wrong[_i].text, error);

  ck_assert_msg (conf == NULL, "%s: wrongly accepted", wrong[_i].text);
  for (int i = 0; i < 3 && wrong[_i].says[i] != NULL; i++)
    ck_assert_msg (strstr (error, wrong[_i].says[i]) != NULL,
                   "\"%s\" does not contain \"%s\"", error, wrong[_i].says[i]);
}
END_TEST

START_TEST (binary_and_unreadable_files_are_refused)
{
  char error[CONF_ERROR];

  ck_assert_ptr_null (conf_parse ("x", "\xff\xfe\0\0n\0\0\0", 8, error));
  ck_assert_ptr_nonnull (strstr (error, "save it as UTF-8"));
  ck_assert_ptr_null (conf_parse ("x",
                                  "\x7f"
                                  "ELF\0\0\1",
                                  7, error));
  ck_assert_ptr_nonnull (strstr (error, "not a text"));
  ck_assert_ptr_null (conf_read ("/", error));
  ck_assert_ptr_nonnull (strstr (error, "a directory"));
  ck_assert_ptr_null (conf_read ("/nowhere/disk.conf", error));
  ck_assert_ptr_nonnull (strstr (error, "No such file"));
}
END_TEST

START_TEST (a_filter_may_have_keys_of_its_own)
{
  char error[CONF_ERROR] = "";
  struct volume_conf *conf = parse (
    NODES "nbdkit=--filter=delay\nnbdkit=--threads=4\nrdelay=1\n", error);

  ck_assert_msg (conf != NULL, "%s", error);
  ck_assert_str_eq (conf_value (conf, "rdelay"), "1");
  conf_free (conf);
}
END_TEST

static const struct {
  const char *first, *second; /* values of the two node= lines */
  const char *host;
  int node;
} machines[] = {
  { "alpha 192.0.2.1", "beta 192.0.2.2", "Beta.example.org", 1 },
  { "alpha 192.0.2.1", "beta 192.0.2.2", "alphabet", -1 },
  { "ALPHA. 192.0.2.1", "Beta 192.0.2.2", "alpha", 0 },
  { "alpha 192.0.2.1", "beta 192.0.2.2", "beta.example.org.", 1 },
  { "alpha.example.org 192.0.2.1", "beta.example.org 192.0.2.2", "beta", 1 },
  { "alpha.lan 192.0.2.1", "alpha.dmz 192.0.2.2", "alpha.dmz", 1 },
  { "alpha.lan 192.0.2.1", "alpha.dmz 192.0.2.2", "alpha", -1 },
  { "alpha.lan 192.0.2.1", "beta.lan 192.0.2.2", "alpha.dmz", -1 },
  { "192.0.2.1 alpha", "[2001:db8::2] beta", "beta", 1 },
};

START_TEST (the_host_name_selects_the_node)
{
  char text[256], error[CONF_ERROR] = "", host[CONF_HOST];
  struct volume_conf *conf;

  snprintf (text, sizeof text, "node=%s\nnode=%s\n", machines[_i].first,
            machines[_i].second);
  conf = parse (text, error);
  ck_assert_msg (conf != NULL, "%s", error);
  setenv ("DUET_NODE", machines[_i].host, 1);
  ck_assert_int_eq (conf_this_node (conf, host), machines[_i].node);
  ck_assert_str_eq (conf->nodes[0].address, "192.0.2.1");
  if (machines[_i].node == -1)
    ck_assert_str_eq (host, machines[_i].host);
  conf_free (conf);
}
END_TEST

START_TEST (utf8_is_validated)
{
  ck_assert (textfile_is_utf8 ("a\xc3\xa9\xe2\x82\xac\xf0\x9f\x92\xbe"));
  ck_assert (!textfile_is_utf8 ("caf\xe9"));
  ck_assert (!textfile_is_utf8 ("\xc0\xaf"));
  ck_assert (!textfile_is_utf8 ("\xed\xa0\x80"));
  ck_assert (!textfile_is_utf8 ("\xf4\x90\x80\x80"));
  ck_assert (!textfile_is_utf8 ("\xe2\x82"));
}
END_TEST

#define PAIR NODES "dead=2s\nbeat=100\nclients=any\ntls-psk=/new.psk\n"

START_TEST (a_volume_inherits_what_it_lacks)
{
  char error[CONF_ERROR];
  struct volume_conf *conf = conf_parse_in_pair (
    "/a/disk.conf", "link-port=7200\ndead=3s\n", PAIR, error);

  ck_assert_msg (conf != NULL, "%s", error);
  ck_assert_str_eq (conf->nodes[1].address, "2001:db8::2");
  ck_assert_str_eq (conf_value (conf, "dead"), "3s");
  ck_assert_str_eq (conf_find (conf, "beat")->path, "/a/pair.conf");
  ck_assert_ptr_null (conf_find (conf, "clients"));
  conf_free (conf);

  conf = conf_parse_in_pair ("/a/disk.conf", NODES, PAIR, error);
  ck_assert_ptr_null (conf_find (conf, "beat"));
  conf_free (conf);

  ck_assert_ptr_null (conf_parse_in_pair ("/a/disk.conf", "", PAIR, error));
  ck_assert_ptr_null (conf_parse_in_pair ("/a/disk.conf", "link-port=7200\n",
                                          NODES "dead=soon\n", error));
  ck_assert_ptr_nonnull (strstr (error, "/a/pair.conf:3: dead=soon"));
}
END_TEST

START_TEST (a_converted_file_keeps_its_own_lines)
{
  static const char text[] = "node=alpha 10.0.0.1\nnode=beta 10.0.0.2\n"
                             "# slow disk\nbeat=50\ndead=2000\n"
                             "tls-psk=/old.psk\nclients=any";
  char error[CONF_ERROR], *converted;
  struct volume_conf *conf = parse (text, error), *pair = parse (PAIR, error);

  ck_assert (inherit_is_of_pair (conf, text, pair));
  converted = inherit_convert (conf, text, pair);
  ck_assert_str_eq (converted,
                    INHERIT_COMMENT
                    "# slow disk\nbeat=50\nclients=any\nlink-port=7100\n");
  free (converted);
  conf_free (conf);
  conf_free (pair);
}
END_TEST

START_TEST (a_repeated_list_adds_up)
{
  char error[CONF_ERROR] = "";
  struct volume_conf *conf = parse (
    "etcd=http://a\netcd=http://b,http://c\n" NODES, error);
  struct node_options options = { .control = NULL };

  ck_assert_msg (conf != NULL, "%s", error);
  for (size_t i = 0; i < 2; i++)
    ck_assert_int_eq (options_set (&node_table, &options, conf->lines[i].key,
                                   conf->lines[i].value, error),
                      0);
  ck_assert_str_eq (options.config.arbiter.etcd.urls,
                    "http://a,http://b,http://c");
  options_free (&node_table, &options);
  conf_free (conf);
}
END_TEST

static const struct {
  const char *text;
  bool is_exposed;
} units[] = {
  { "", false },
  { "[Socket]\nListenStream=\nListenStream=/run/a.sock\n", false },
  { "[Socket]\n#ListenStream=10809\nListenStream=127.0.0.1:10809", false },
  { "ListenStream=[::1]:10809\n", false },
  { "[Socket]\n\nListenStream=10809", true },
  { "[Socket]\n ListenStream = [::]:10809\n", true },
};

START_TEST (an_upgrade_finds_the_port_of_a_proxy)
{
  char error[CONF_ERROR];
  struct volume_conf *conf = parse (
    "node=a ::1\nclients=one\nwhen-full=keep-snapshots\n", error);
  char *lines = old_defaults_lines (
    conf, old_defaults_unit_is_exposed (units[_i].text));

  ck_assert_str_eq (lines, units[_i].is_exposed ? "proxy-insecure=yes\n" : "");
  free (lines);
  conf_free (conf);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("conf");
  TCase *tcase = tcase_create ("conf");

  suite_add_tcase (suite, tcase);
  tcase_add_loop_test (tcase, formatting_does_not_change_the_result, 0,
                       COUNT (same));
  tcase_add_loop_test (tcase, utf16_is_refused_with_advice, 0, 4);
  tcase_add_loop_test (tcase, errors_show_the_line_and_the_fix, 0,
                       COUNT (wrong));
  tcase_add_test (tcase, binary_and_unreadable_files_are_refused);
  tcase_add_test (tcase, a_filter_may_have_keys_of_its_own);
  tcase_add_loop_test (tcase, the_host_name_selects_the_node, 0,
                       COUNT (machines));
  tcase_add_test (tcase, a_volume_inherits_what_it_lacks);
  tcase_add_test (tcase, a_converted_file_keeps_its_own_lines);
  tcase_add_test (tcase, utf8_is_validated);
  tcase_add_test (tcase, a_repeated_list_adds_up);
  tcase_add_loop_test (tcase, an_upgrade_finds_the_port_of_a_proxy, 0,
                       COUNT (units));
  return run_suite (suite);
}
