/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-arena.c: the shared memory for large writes, and its chunks.
 */
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/buffer.h"
#include "check-suite.h"

enum { HEADER = 28, DATA = 1 << 20, MESSAGE = HEADER + DATA };

static struct pool pool;
static struct input input;
static struct arena_view view;
static int fd;

static void
setup (void)
{
  pool = (struct pool){ .arena = arena_new (&fd) };
  input = (struct input){ .pool = &pool, .uses_arena = true };
  ck_assert_ptr_nonnull (pool.arena);
  ck_assert (arena_view_map (&view, fd));
}

static void
retire (void)
{
  arena_retire (pool.arena);
  pool.arena = NULL;
}

static void
teardown (void)
{
  buffer_input_free (&input);
  retire ();
  buffer_pool_empty (&pool);
  arena_view_unmap (&view);
  close (fd);
}

/* Receives a write that is full of FILL.  Only the input holds its chunk. */
static struct chunk *
receive (uint8_t fill)
{
  ck_assert_int_eq (buffer_input_reserve (&input, MESSAGE), 0);
  memset (input.chunk->bytes + input.end, fill, MESSAGE);
  input.begin = input.end += MESSAGE;
  return input.chunk;
}

/* Returns the data of CHUNK as the reader sees it. */
static const uint8_t *
lend (const struct chunk *chunk)
{
  uint64_t position;

  ck_assert_ptr_eq (arena_find (pool.arena, chunk->bytes + HEADER, &position),
                    chunk);
  return arena_view_at (&view, position, DATA);
}

static bool
is_filled (const uint8_t *data, uint8_t fill)
{
  return data[0] == fill && memcmp (data, data + 1, DATA - 1) == 0;
}

static long
used_bytes (void)
{
  struct stat st;

  ck_assert_int_eq (fstat (fd, &st), 0);
  return st.st_blocks * 512;
}

START_TEST (the_reader_sees_each_write_until_it_is_released)
{
  struct chunk *first = buffer_chunk_ref (receive (1));
  const uint8_t *one = lend (first), *two = lend (receive (2));

  ck_assert (is_filled (one, 1) && is_filled (two, 2));
  ck_assert_uint_eq ((uintptr_t) one % BUFFER_ALIGN, 0);
  buffer_chunk_unref (first);
  ck_assert_ptr_eq (lend (receive (3)), one);
}

START_TEST (a_retired_arena_never_changes)
{
  const uint8_t *data = lend (receive (1));

  retire ();
  ck_assert_ptr_null (receive (2)->arena);
  buffer_input_free (&input);
  for (int i = 0; i < 3; i++)
    buffer_pool_trim (&pool);
  ck_assert (is_filled (data, 1));
}

START_TEST (a_retired_arena_keeps_only_allocated_memory)
{
  receive (1);
  receive (2);
  ck_assert_int_gt (used_bytes (), 2 * DATA);
  retire ();
  ck_assert_int_eq (used_bytes (), DATA + ARENA_UNIT);
}

START_TEST (unused_memory_is_returned_by_the_second_trim)
{
  const uint8_t *data;

  receive (1);
  data = lend (receive (2));
  buffer_pool_trim (&pool);
  ck_assert_int_gt (used_bytes (), 2 * DATA);
  buffer_pool_trim (&pool);
  ck_assert_int_eq (used_bytes (), DATA + ARENA_UNIT);
  ck_assert (is_filled (data, 2));
  buffer_input_free (&input);
  buffer_pool_trim (&pool);
  buffer_pool_trim (&pool);
  ck_assert_int_eq (used_bytes (), 0);
}

START_TEST (other_messages_use_private_memory)
{
  uint64_t position;

  ck_assert_int_eq (buffer_input_reserve (&input, BUFFER_CHUNK), 0);
  ck_assert_ptr_null (arena_find (pool.arena, input.chunk->bytes, &position));
  ck_assert_int_eq (buffer_input_reserve (&input, ARENA_BYTES + 1), 0);
  ck_assert_ptr_null (arena_find (pool.arena, input.chunk->bytes, &position));
  ck_assert_int_eq (used_bytes (), 0);
}

START_TEST (a_position_must_be_in_the_view)
{
  ck_assert_ptr_nonnull (arena_view_at (&view, ARENA_BYTES - 1, 1));
  ck_assert_ptr_null (arena_view_at (&view, ARENA_BYTES - 1, 2));
  ck_assert_ptr_null (arena_view_at (&view, ARENA_BYTES, 1));
  ck_assert_ptr_null (arena_view_at (&view, UINT64_MAX, 2));
  ck_assert_ptr_null (arena_view_at (&view, 1, SIZE_MAX));
  ck_assert_ptr_null (arena_view_at (&(struct arena_view){}, 0, 1));
}

START_TEST (a_file_that_can_shrink_or_is_too_large_is_refused)
{
  int other = memfd_create ("other", MFD_ALLOW_SEALING);
  struct arena_view refused = {};

  ck_assert_int_eq (ftruncate (fd, 0), -1);
  ck_assert (!arena_view_map (&refused, -1));
  ck_assert_int_eq (ftruncate (other, DATA), 0);
  ck_assert (!arena_view_map (&refused, other));
  ck_assert_int_eq (fcntl (other, F_ADD_SEALS, F_SEAL_SHRINK), 0);
  ck_assert_int_eq (ftruncate (other, ARENA_BYTES + 1), 0);
  ck_assert (!arena_view_map (&refused, other));
  close (other);
}

START_TEST (a_limit_for_file_sizes_raises_no_signal)
{
  struct rlimit limit, low;
  struct arena *arena;
  int other;

  ck_assert_int_eq (getrlimit (RLIMIT_FSIZE, &limit), 0);
  low = (struct rlimit){ ARENA_BYTES - 1, limit.rlim_max };
  ck_assert_int_eq (setrlimit (RLIMIT_FSIZE, &low), 0);
  arena = arena_new (&other);
  setrlimit (RLIMIT_FSIZE, &limit);
  ck_assert_ptr_null (arena);
}

int
main (void)
{
  Suite *suite = suite_create ("arena");
  TCase *tests = tcase_create ("arena");

  tcase_set_timeout (tests, 60);
  tcase_add_checked_fixture (tests, setup, teardown);
  tcase_add_test (tests, the_reader_sees_each_write_until_it_is_released);
  tcase_add_test (tests, a_retired_arena_never_changes);
  tcase_add_test (tests, a_retired_arena_keeps_only_allocated_memory);
  tcase_add_test (tests, unused_memory_is_returned_by_the_second_trim);
  tcase_add_test (tests, other_messages_use_private_memory);
  tcase_add_test (tests, a_position_must_be_in_the_view);
  tcase_add_test (tests, a_file_that_can_shrink_or_is_too_large_is_refused);
  tcase_add_test (tests, a_limit_for_file_sizes_raises_no_signal);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
