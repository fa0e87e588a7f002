/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-waits.c: duetctl's waits end if a program stays silent, and not before.
 * test-cluster-power has the machines that lose their power.
 */
#include <arpa/inet.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "check-suite.h"
#include "duetctl/host/host.h"
#include "duetctl/run/watch.h"
#include "base/clock.h"
#include "net/probe.h"
#include "net/time-limits.h"

/* The monotonic clock advances by this much with each look at it. */
static atomic_long step_s, ahead_s;

int
clock_gettime (clockid_t clock, struct timespec *now)
{
  int result = (int) syscall (SYS_clock_gettime, clock, now);

  if (clock == CLOCK_MONOTONIC) {
    long step = step_s;

    now->tv_sec += atomic_fetch_add (&ahead_s, step) + step;
  }
  return result;
}

static int
listen_on_loopback (struct sockaddr_in *address)
{
  int fd = socket (AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);

  *address = (struct sockaddr_in){ .sin_family = AF_INET,
                                   .sin_addr.s_addr = htonl (INADDR_LOOPBACK) };
  ck_assert_int_eq (bind (fd, (void *) address, sizeof *address), 0);
  ck_assert_int_eq (listen (fd, 4), 0);
  getsockname (fd, (void *) address, &(socklen_t){ sizeof *address });
  return fd;
}

/* The server's kernel acknowledges, but no program answers. */
static int
connect_to_silence (void)
{
  struct sockaddr_in address;
  int fd = socket (AF_INET, SOCK_STREAM, 0);

  listen_on_loopback (&address);
  ck_assert_int_eq (connect (fd, (void *) &address, sizeof address), 0);
  ck_assert_int_eq (write (fd, "?", 1), 1);
  return fd;
}

START_TEST (a_silent_server_ends_a_blocked_call)
{
  int fd = connect_to_silence ();
  uint64_t began_ms = clock_ms ();
  struct watch watch;

  watch_begin (&watch, fd);
  step_s = LIMIT_SILENT_MS / 1000 * 2 / 3;
  ck_assert_int_eq (read (fd, (char[1]){ 0 }, 1), 0);
  step_s = 0;
  watch_end (&watch);
  ck_assert_int_eq (watch.result, WATCH_SILENT);
  ck_assert_uint_gt (clock_ms () - began_ms, LIMIT_SILENT_MS);
}
END_TEST

START_TEST (a_silent_server_ends_a_poll)
{
  struct pollfd polled[] = {
    { .fd = -1 }, { .fd = connect_to_silence (), .events = POLLIN }
  };
  uint64_t began_ms = clock_ms ();

  step_s = LIMIT_SILENT_MS / 1000 * 2 / 3;
  ck_assert_int_eq (watch_poll (polled, 2), 1);
  step_s = 0;
  ck_assert (polled[1].revents & POLLHUP);
  ck_assert_uint_gt (clock_ms () - began_ms, LIMIT_SILENT_MS);
}
END_TEST

START_TEST (a_silent_node_is_given_up)
{
  uint64_t answered_ms = clock_ms ();

  ahead_s += LIMIT_SILENT_MS / 1000 / 2;
  ck_assert (ask_is_alive ("/dev/null", &answered_ms));
  ahead_s += LIMIT_SILENT_MS / 1000 / 2;
  ck_assert (!ask_is_alive ("/dev/null", &answered_ms));
}
END_TEST

START_TEST (only_an_idle_program_is_ended)
{
  const char *busy = "while ((SECONDS < 4)); do :; done; exit 7";

  ck_assert_int_eq (run_while_working (WORDS ("sleep", "600"), RUN_ALL, 200),
                    RUN_TIMEOUT);
  ck_assert_int_eq (
    run_while_working (WORDS ("bash", "-c", busy), RUN_ALL, 2000), 7);
}
END_TEST

START_TEST (probes_tell_open_from_closed)
{
  struct sockaddr_in open, closed;

  listen_on_loopback (&open);
  close (listen_on_loopback (&closed));

  struct probe probes[] = {
    { "127.0.0.1", ntohs (closed.sin_port), .group = 0 },
    { "127.0.0.1", ntohs (open.sin_port), .group = 1 }
  };
  probe_all (probes, 2, 10000);
  ck_assert_int_eq (probes[0].answer, PROBE_CLOSED);
  ck_assert_int_eq (probes[1].answer, PROBE_OPEN);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("waits");
  TCase *tcase = tcase_create ("waits");

  suite_add_tcase (suite, tcase);
  tcase_set_timeout (tcase, 60);
  tcase_add_test (tcase, a_silent_server_ends_a_blocked_call);
  tcase_add_test (tcase, a_silent_server_ends_a_poll);
  tcase_add_test (tcase, a_silent_node_is_given_up);
  tcase_add_test (tcase, only_an_idle_program_is_ended);
  tcase_add_test (tcase, probes_tell_open_from_closed);
  return run_suite (suite);
}
