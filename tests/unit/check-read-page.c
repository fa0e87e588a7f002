/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-read-page.c: the permit for local reads, and the page that carries it.
 */
#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "check-suite.h"
#include "net/read-page.h"

static const struct read_terms terms = { 7, 3, 4096, { 100, 5000 } };
static const struct read_view in_time = { 7, 3, { 99, 4999 }, true };
static const struct read_view refused[] = {
  { 8, 3, { 99, 4999 }, true },  { 7, 2, { 99, 4999 }, true },
  { 7, 3, { 100, 4999 }, true }, { 7, 3, { 99, 5000 }, true },
  { 7, 3, { 99, 4999 }, false },
};
static struct read_permit permit;

static uint64_t
begin_read (void)
{
  read_permit_publish (&permit, &terms);
  uint64_t period = read_permit_begin (&permit, &in_time, terms.size);

  ck_assert_uint_ne (period, 0);
  ck_assert (read_permit_holds (&permit, &in_time, period));
  return period;
}

START_TEST (each_term_counts_before_and_after_the_read)
{
  uint64_t period = begin_read ();

  ck_assert_uint_eq (read_permit_begin (&permit, &in_time, terms.size + 1), 0);
  for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
    ck_assert_uint_eq (read_permit_begin (&permit, &refused[i], 1), 0);
    ck_assert (!read_permit_holds (&permit, &refused[i], period));
  }
}
END_TEST

START_TEST (a_fault_of_the_store_ends_the_permit)
{
  atomic_bool *fault = _i ? &permit.has_lost_writes : &permit.has_bad_blocks;
  uint64_t period = begin_read ();

  *fault = true;
  ck_assert (!read_permit_holds (&permit, &in_time, period));
  *fault = false;
}
END_TEST

START_TEST (a_read_survives_a_renewal_but_no_interruption)
{
  uint64_t period = begin_read ();
  struct read_terms next = terms;

  next.until.boot_ms++;
  read_permit_publish (&permit, &next);
  ck_assert (read_permit_holds (&permit, &in_time, period));
  next.session = (uint64_t) _i; /* none, or another one */
  read_permit_publish (&permit, &next);
  ck_assert_uint_eq (read_permit_begin (&permit, &in_time, 1), 0);
  begin_read ();
  ck_assert (!read_permit_holds (&permit, &in_time, period));
}
END_TEST

static void *
run_node (void *socket)
{
  struct read_files files = { .data = open ("/dev/null", O_RDONLY) };

  pthread_mutex_lock (&read_page_new (&files.page)->alive);
  read_page_send (*(int *) socket, "x", 1, files);
  pause ();
  return NULL;
}

START_TEST (a_death_shows_before_the_sockets_close)
{
  struct read_files files = READ_FILES_NONE;
  struct read_page *page;
  pthread_t thread;
  int ends[2];
  char byte;

  ck_assert_int_eq (socketpair (AF_UNIX, SOCK_STREAM, 0, ends), 0);
  pid_t node = fork ();

  if (node == 0) {
    pthread_create (&thread, NULL, run_node, &ends[1]);
    _exit (pause ());
  }
  close (ends[1]);
  ck_assert_int_eq (read_page_receive (ends[0], &byte, 1, &files), 1);
  page = read_page_map (files.page);
  ck_assert (read_page_is_alive (page));
  kill (node, SIGKILL);
  while (recv (ends[0], &byte, 1, MSG_DONTWAIT) != 0)
    continue;
  ck_assert (!read_page_is_alive (page));
  waitpid (node, NULL, 0);
  read_page_free (page);
  read_page_close_files (&files);
  close (ends[0]);
}
END_TEST

START_TEST (a_page_of_another_release_is_not_used)
{
  int fd;
  struct read_page *page = read_page_new (&fd);

  page->version++;
  ck_assert_ptr_null (read_page_map (fd));
  read_page_free (page);
  ck_assert_int_eq (ftruncate (fd, 0), 0);
  ck_assert_ptr_null (read_page_map (fd));
  close (fd);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("read-page");
  TCase *tests = tcase_create ("read-page");

  tcase_set_timeout (tests, 60);
  tcase_add_test (tests, each_term_counts_before_and_after_the_read);
  tcase_add_loop_test (tests, a_fault_of_the_store_ends_the_permit, 0, 2);
  tcase_add_loop_test (tests, a_read_survives_a_renewal_but_no_interruption, 0,
                       2);
  tcase_add_test (tests, a_death_shows_before_the_sockets_close);
  tcase_add_test (tests, a_page_of_another_release_is_not_used);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
