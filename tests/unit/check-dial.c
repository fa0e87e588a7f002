/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-dial.c: connecting to a host with several addresses.  Some addresses
 * refuse the connection, and some do not respond.
 */
#include <arpa/inet.h>
#include <check.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

#include "check-suite.h"
#include "base/clock.h"
#include "net/dial.h"

enum { PATIENCE_MS = 5000 };

static struct lookup_address
address_of (const char *host, in_port_t port)
{
  struct lookup_address address = { .length = sizeof (struct sockaddr_in) };
  struct sockaddr_in *v4 = (struct sockaddr_in *) &address.sockaddr;

  v4->sin_family = AF_INET;
  v4->sin_port = port;
  inet_pton (AF_INET, host, &v4->sin_addr);
  return address;
}

/* Returns a socket that is bound to HOST, and stores its address in *ADDRESS.
 */
static int
bind_to (const char *host, bool listens, struct lookup_address *address)
{
  int fd = socket (AF_INET, SOCK_STREAM, 0);
  socklen_t length = sizeof address->sockaddr;

  *address = address_of (host, 0);
  ck_assert_int_eq (
    bind (fd, (struct sockaddr *) &address->sockaddr, address->length), 0);
  ck_assert_int_eq (
    getsockname (fd, (struct sockaddr *) &address->sockaddr, &length), 0);
  if (listens)
    ck_assert_int_eq (listen (fd, 0), 0);
  return fd;
}

static int
wait_for_dial (struct dial *dial)
{
  struct pollfd polls[LOOKUP_ADDRESSES];
  int fd;

  while ((fd = dial_advance (dial)) == -1 && errno == EINPROGRESS) {
    uint64_t now_ms = clock_ms (), wake_ms = dial_wake_ms (dial);

    dial_polls (dial, polls);
    poll (polls, LOOKUP_ADDRESSES,
          wake_ms > now_ms ? (int) (wake_ms - now_ms) : 0);
  }
  return fd;
}

static void
assert_peer (int fd, const struct lookup_address *expected)
{
  struct sockaddr_in peer;
  socklen_t length = sizeof peer;

  ck_assert_int_ne (fd, -1);
  ck_assert_int_eq (getpeername (fd, (struct sockaddr *) &peer, &length), 0);
  ck_assert_int_eq (memcmp (&peer, &expected->sockaddr, sizeof peer), 0);
  close (fd);
}

START_TEST (the_responding_address_is_used)
{
  struct lookup_address addresses[3];
  struct dial dial;
  int refuses = bind_to ("127.0.0.1", false, &addresses[0]);
  int silent = bind_to ("127.0.0.2", true, &addresses[1]);
  int good = bind_to ("127.0.0.3", true, &addresses[2]);
  int full[4];

  /* Fill the listen backlog, so that this address stops responding. */
  for (size_t i = 0; i < 4; i++) {
    full[i] = socket (AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    connect (full[i], (struct sockaddr *) &addresses[1].sockaddr,
             addresses[1].length);
  }
  uint64_t begin_ms = clock_ms ();

  dial_begin (&dial, addresses, 3, begin_ms + PATIENCE_MS);
  assert_peer (wait_for_dial (&dial), &addresses[2]);
  ck_assert_uint_lt (clock_ms () - begin_ms, PATIENCE_MS / 2);
  ck_assert (dial_has_more (&dial));

  /* The caller rejects the connection.  The other addresses then fail, and the
   * caller's reason is reported.
   */
  dial_reject (&dial, "not the one");
  dial.until_ms = clock_ms () + 50;
  ck_assert_int_eq (wait_for_dial (&dial), -1);
  ck_assert_str_eq (dial_best (&dial)->why, "not the one");
  for (size_t i = 0; i < 4; i++)
    close (full[i]);
  close (refuses);
  close (silent);
  close (good);
}
END_TEST

START_TEST (dial_fails_at_once_if_all_addresses_refuse)
{
  struct lookup_address addresses[2];
  struct dial dial;
  int one = bind_to ("127.0.0.1", false, &addresses[0]);
  int two = bind_to ("127.0.0.2", false, &addresses[1]);
  uint64_t begin_ms = clock_ms ();

  dial_begin (&dial, addresses, 2, begin_ms + PATIENCE_MS);
  ck_assert_int_eq (wait_for_dial (&dial), -1);
  ck_assert_uint_lt (clock_ms () - begin_ms, PATIENCE_MS / 2);
  ck_assert_str_eq (dial_best (&dial)->why, strerrordesc_np (ECONNREFUSED));
  close (one);
  close (two);
}
END_TEST

START_TEST (a_known_address_needs_no_dns)
{
  struct lookup_address found[LOOKUP_ADDRESSES];
  struct lookup_address peer = address_of ("127.0.0.9", htons (4711));
  struct lookup *lookup = lookup_new ("no-such-name.invalid", "7100");

  /* The name does not resolve, but the peer's address is known to work. */
  ck_assert_uint_eq (lookup_addresses (lookup, found), 0);
  lookup_prefer (lookup, &peer);
  ck_assert_uint_eq (lookup_addresses (lookup, found), 1);
  peer = address_of ("127.0.0.9", htons (7100));
  ck_assert_int_eq (memcmp (&found[0], &peer, sizeof peer), 0);
  lookup_free (lookup);

  lookup = lookup_new ("::1", "7100");
  ck_assert (lookup_is_fixed (lookup));
  ck_assert_uint_eq (lookup_addresses (lookup, found), 1);
  ck_assert_int_eq (found[0].sockaddr.ss_family, AF_INET6);
  lookup_free (lookup);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("dial");
  TCase *tests = tcase_create ("dial");

  tcase_add_test (tests, the_responding_address_is_used);
  tcase_add_test (tests, dial_fails_at_once_if_all_addresses_refuse);
  tcase_add_test (tests, a_known_address_needs_no_dns);
  tcase_set_timeout (tests, 30);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
