/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-uncached.c: direct reads at their limit, and without io_uring.
 */
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "check-suite.h"
#include "refuse-call.h"
#include "store/commit-fdatasync.h"
#include "store/uncached.h"

enum { COUNT = UNCACHED_READS + 1 };

static _Alignas(UNCACHED_ALIGN) char buffer[UNCACHED_ALIGN];
static struct uncached_read reads[COUNT], *list[COUNT];
static const char *why;
static struct commit *commit;

/* The file has one block.  Each second read is behind its end. */
static struct uncached *
open_file (void)
{
  char path[] = "/var/tmp/duet-check.XXXXXX";
  int fd = mkstemp (path);

  ck_assert_int_eq (pwrite (fd, "x", 1, UNCACHED_ALIGN - 1), 1);
  for (unsigned i = 0; i < COUNT; i++) {
    reads[i] = (struct uncached_read){ buffer, i % 2 * UNCACHED_ALIGN,
                                       UNCACHED_ALIGN, i % 2 };
    list[i] = &reads[i];
  }
  if (commit == NULL)
    commit = commit_new (-1); /* no test syncs */
  struct uncached *uncached = uncached_new (fd, commit, &why);

  unlink (path);
  close (fd);
  return uncached;
}

START_TEST (short_and_surplus_reads_are_left_to_the_caller)
{
  struct uncached *uncached = open_file ();

  if (uncached == NULL)
    SKIP_TEST (why);
  ck_assert_uint_eq (uncached_start_reads (uncached, list, COUNT),
                     UNCACHED_READS);
  for (uint32_t ended = 0; ended < UNCACHED_READS;) {
    poll (&(struct pollfd){ uncached_poll_fd (uncached), POLLIN, 0 }, 1, -1);
    ended += uncached_end_reads (uncached, list);
  }
  for (unsigned i = 0; i < UNCACHED_READS; i++)
    ck_assert_int_eq (reads[i].is_complete, i % 2 == 0);
  ck_assert_int_eq (buffer[UNCACHED_ALIGN - 1], 'x');
  ck_assert (!uncached_is_broken (uncached));
  uncached_free (uncached);
}
END_TEST

START_TEST (io_uring_is_forbidden)
{
  struct uncached *uncached = open_file ();

  if (uncached == NULL || !refuse_call (SYS_io_uring_enter))
    SKIP_TEST ("no io_uring or no seccomp");
  ck_assert_uint_eq (uncached_start_reads (uncached, list, COUNT), 0);
  ck_assert (uncached_is_broken (uncached));
  uncached_free (uncached);
  ck_assert (refuse_call (SYS_io_uring_setup));
  ck_assert_ptr_null (open_file ());
  ck_assert_str_eq (why, "the kernel refuses io_uring");
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("uncached");
  TCase *tcase = tcase_create ("uncached");

  tcase_add_test (tcase, short_and_surplus_reads_are_left_to_the_caller);
  tcase_add_test (tcase, io_uring_is_forbidden);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
