/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-uri.c: the URIs of nodes, good and bad.
 */
#include "check-suite.h"
#include "conf/uri.h"

#define LONG "0123456789012345678901234567890123456789012345678901234567890123"

static void
expect_text (const char *text, const char *expected)
{
  if (expected == NULL)
    ck_assert_ptr_null (text);
  else
    ck_assert_str_eq (text, expected);
}

START_TEST (parts_are_found)
{
  static const struct {
    const char *text;
    struct uri parts;
  } cases[] = {
    { "nbd://a", { .host = "a", .port = "10809", .tls_host = "a" } },
    { "nbd://a:1/", { .host = "a", .port = "1", .tls_host = "a" } },
    { "nbd://[::1]:22", { .host = "::1", .port = "22", .tls_host = "::1" } },
    { "nbd://[fe80::1%25eth0]",
      { .host = "fe80::1%eth0", .port = "10809", .tls_host = "fe80::1%eth0" } },
    { "nbds://me%20too@a/?tls-psk-file=/k%3f&tls-hostname=b#x",
      { .has_tls = true,
        .host = "a",
        .port = "10809",
        .user = "me too",
        .psk = "/k?",
        .tls_host = "b" } },
    { "nbd+unix:///?other&socket=/a%20b", { .socket = "/a b" } },
    { "nbds+unix://x@/?tls-certificates=/c;socket=/s",
      { .has_tls = true, .socket = "/s", .user = "x", .certificates = "/c" } },
  };

  for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
    const struct uri *expected = &cases[i].parts;
    struct uri uri;

    expect_text (uri_parse (cases[i].text, &uri), NULL);
    ck_assert_int_eq (uri.has_tls, expected->has_tls);
    expect_text (uri.host, expected->host);
    expect_text (uri.port, expected->port);
    expect_text (uri.socket, expected->socket);
    expect_text (uri.user, expected->user);
    expect_text (uri.psk, expected->psk);
    expect_text (uri.certificates, expected->certificates);
    expect_text (uri.tls_host, expected->tls_host);
    uri_free (&uri);
  }
}
END_TEST

START_TEST (invalid_uris_are_explained)
{
  static const struct {
    const char *text, *wrong;
  } cases[] = {
    { "http://a",
      "must begin with nbd://, nbds://, nbd+unix:// or nbds+unix://" },
    { "nbd://a/disk",
      "must not name an export: the proxy uses the export name to identify "
      "itself" },
    { "nbd://", "names no host" },
    { "nbd://:1", "names no host" },
    { "nbd://a:", "has a port that is not a number" },
    { "nbd://a:123456", "has a port that is not a number" },
    { "nbd://a:http", "has a port that is not a number" },
    { "nbd://" LONG LONG LONG LONG, "has a host name that is too long" },
    { "nbd+unix:///", "names no socket: nbd+unix:///?socket=/PATH" },
    { "nbd+unix:///?socket", "names no socket: nbd+unix:///?socket=/PATH" },
    { "nbd+unix:///?socket=a", "needs the absolute path of the socket" },
    { "nbd+unix:///?socket=/" LONG LONG,
      "has a longer path than a socket may have" },
  };

  for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
    expect_text (uri_check (cases[i].text), cases[i].wrong);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("uri");
  TCase *cases = tcase_create ("uri");

  tcase_add_test (cases, parts_are_found);
  tcase_add_test (cases, invalid_uris_are_explained);
  suite_add_tcase (suite, cases);
  return run_suite (suite);
}
