/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-segments.c: a path that passes only small packets is told from a dead
 * one, and from one that has just returned.
 */
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "check-suite.h"
#include "link/path.h"
#include "net/segments.h"

static const struct segments before = { .are_lost = true,
                                        .is_established = true,
                                        .size = 8948,
                                        .received = 100,
                                        .ack_age_ms = 6000,
                                        .acked_bytes = 1 << 20 };

/* Ten seconds later, after ten probes of the proxy. */
static struct segments
later (void)
{
  struct segments now = before;

  now.received += 10;
  now.ack_age_ms += 10000;
  return now;
}

START_TEST (probes_show_that_small_packets_pass)
{
  struct segments now = later ();

  ck_assert (segments_fail_beside_probes (&before, &now));
}
END_TEST

START_TEST (other_faults_are_not_taken_for_an_mtu)
{
  struct segments now = later ();

  switch (_i) {
  case 0: now.received = before.received; break;     /* the path is dead */
  case 1: now.received = before.received + 3; break; /* dead in one direction */
  case 2: now.is_established = false; break;         /* the proxy has left */
  case 3: now.ack_age_ms = 12000; break;  /* TCP's backoff after an outage */
  case 4: now.acked_bytes += 8948; break; /* the path is lossy */
  default: now.are_lost = false;
  }
  ck_assert (!segments_fail_beside_probes (&before, &now));
}
END_TEST

START_TEST (only_a_new_connection_fails_at_once)
{
  struct segments now = { .are_lost = true, .size = 1448, .acked_bytes = 2000 };

  /* The node has reset the connection before TCP could repeat a packet. */
  ck_assert (!segments_fail_at_once (&now));
  now.busy_ms = 1000;
  ck_assert (segments_fail_at_once (&now));
  ck_assert (!segments_fail_at_once (&before));
  now.acked_bytes = 0;
  ck_assert (!segments_fail_at_once (&now));
}
END_TEST

START_TEST (a_stall_is_a_time_without_progress)
{
  struct segments now = before;

  now.busy_ms += 20;
  ck_assert (!segments_have_stalled (&before, &now));
  now.busy_ms += 1000;
  ck_assert (segments_have_stalled (&before, &now));
  now.acked_bytes += now.size;
  ck_assert (!segments_have_stalled (&before, &now));
  /* A new connection can stall before its first poll. */
  now.acked_bytes = 100;
  ck_assert (segments_have_stalled (&(struct segments){ 0 }, &now));
}
END_TEST

/* A node dies while its peer sends, as in a resync. */
START_TEST (a_reset_is_no_stuck_path)
{
  static char data[4 << 20];
  struct sockaddr_in address = { .sin_family = AF_INET,
                                 .sin_addr.s_addr = htonl (INADDR_LOOPBACK) };
  socklen_t length = sizeof address;
  int listener = socket (AF_INET, SOCK_STREAM, 0);
  int fd = socket (AF_INET, SOCK_STREAM, 0);
  struct path path;

  ck_assert_int_eq (bind (listener, (void *) &address, length), 0);
  ck_assert_int_eq (getsockname (listener, (void *) &address, &length), 0);
  ck_assert_int_eq (listen (listener, 1), 0);
  ck_assert_int_eq (connect (fd, (void *) &address, length), 0);
  path_open (&path, fd);
  close (accept (listener, NULL, NULL));
  ck_assert_int_gt (send (fd, data, sizeof data, MSG_DONTWAIT | MSG_NOSIGNAL),
                    0);
  ck_assert_int_eq (poll (&(struct pollfd){ .fd = fd }, 1, -1), 1);
  ck_assert (!path_is_stuck (&path, fd));
  close (fd);
  close (listener);
}
END_TEST

START_TEST (the_limit_never_grows)
{
  const struct segments small = { .size = SEGMENTS_SMALL - 12 };

  ck_assert_int_eq (segments_next_limit (&before, 0), SEGMENTS_SMALL);
  /* This connection is older than the limit. */
  ck_assert_int_eq (segments_next_limit (&before, SEGMENTS_SMALL),
                    SEGMENTS_SMALL);
  ck_assert_int_eq (segments_next_limit (&small, SEGMENTS_SMALL),
                    SEGMENTS_SMALLEST);
  ck_assert_int_eq (segments_next_limit (&before, SEGMENTS_SMALLEST),
                    SEGMENTS_SMALLEST);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("segments");
  TCase *rules = tcase_create ("rules");

  tcase_add_test (rules, probes_show_that_small_packets_pass);
  tcase_add_loop_test (rules, other_faults_are_not_taken_for_an_mtu, 0, 6);
  tcase_add_test (rules, only_a_new_connection_fails_at_once);
  tcase_add_test (rules, a_stall_is_a_time_without_progress);
  tcase_add_test (rules, a_reset_is_no_stuck_path);
  tcase_add_test (rules, the_limit_never_grows);
  suite_add_tcase (suite, rules);
  return run_suite (suite);
}
