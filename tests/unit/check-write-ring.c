/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-write-ring.c: write-ring.c against a plain list, in seeded random
 * histories.  The rings are small, so that they often wrap around and fill up.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "nbd/nbd-protocol.h"
#include "proxy/core/write-ring.h"
#include "splitmix.h"
#include "check-suite.h"

enum { CAPACITY_MAX = 16, BYTES_MAX = 400, STEPS = 3000, SEEDS = 100 };

struct entry {
  uint64_t number, offset;
  uint32_t length;
  uint16_t command, flags;
  enum ring_state state;
  uint8_t data[BYTES_MAX];
};

/* The entries go from the oldest write that is not removed to the newest. */
struct model {
  struct write_ring *ring;
  size_t size;
  uint64_t random;
  struct entry entries[CAPACITY_MAX];
  uint32_t count;
  uint32_t wraps, appends, refusals, gaps, recoveries;
};

static uint32_t
below (struct model *model, uint32_t bound)
{
  return (uint32_t) (splitmix_next (&model->random) % bound);
}

static void
create (struct model *model, uint32_t capacity, uint32_t bytes)
{
  model->size = write_ring_size (capacity, bytes);
  model->ring = calloc (1, model->size);
  ck_assert_ptr_nonnull (model->ring);
  write_ring_init (model->ring, capacity, bytes);
}

static uint32_t
bytes_of (const struct entry *entry)
{
  return entry->command == NBD_CMD_WRITE ? entry->length : 0;
}

static void
fill (struct model *model, uint8_t *data, uint32_t bytes)
{
  for (uint32_t i = 0; i < bytes; i++)
    data[i] = (uint8_t) below (model, 256);
}

static void
drop_removed (struct model *model)
{
  while (model->count > 0 && model->entries[0].state == RING_FREE)
    memmove (model->entries, model->entries + 1,
             --model->count * sizeof model->entries[0]);
}

static bool
is_equal (const struct write_ring *ring, const struct entry *entry)
{
  const struct ring_write *write = write_ring_get (ring, entry->number);

  return write->state == entry->state && write->offset == entry->offset &&
    write->length == entry->length && write->command == entry->command &&
    write->flags == entry->flags &&
    write->at + bytes_of (entry) <= ring->bytes &&
    memcmp (write_ring_data (ring, entry->number), entry->data,
            bytes_of (entry)) == 0;
}

/* Each passed assertion of the library costs a system call. */
static void
compare (const struct model *model)
{
  const struct write_ring *ring = model->ring;

  if (write_ring_is_empty (ring) != (model->count == 0) ||
      ring->next - ring->first != model->count)
    ck_abort_msg ("the ring does not have %u writes", model->count);
  for (uint32_t i = 0; i < model->count; i++)
    if (model->entries[i].number != ring->first + i ||
        !is_equal (ring, &model->entries[i]))
      ck_abort_msg ("write %u of %u differs", i, model->count);
}

/* The free space has at most two usable pieces.  The unused end of a ring that
 * has wrapped is shorter than a write in it, or than one that it has had.
 */
static void
check_refusal (const struct model *model, uint32_t bytes, uint32_t longest)
{
  uint32_t used = 0;

  for (uint32_t i = 0; i < model->count; i++)
    used += bytes_of (&model->entries[i]);
  if (model->count < model->ring->capacity &&
      (bytes == 0 || used + bytes + longest < model->ring->bytes))
    ck_abort_msg ("no room for %u bytes beside %u", bytes, used);
}

static void
add (struct model *model, uint32_t longest)
{
  static const uint16_t commands[] = { NBD_CMD_WRITE, NBD_CMD_WRITE,
                                       NBD_CMD_WRITE, NBD_CMD_TRIM,
                                       NBD_CMD_WRITE_ZEROES };
  struct entry entry = { .state = RING_BEGUN };

  entry.offset = splitmix_next (&model->random);
  entry.length = 1 + below (model, longest);
  entry.command = commands[below (model, 5)];
  entry.flags = (uint16_t) below (model, 4);

  const struct ring_write write = {
    .offset = entry.offset,
    .length = entry.length,
    .at = write_ring_room (model->ring, bytes_of (&entry)),
    .command = entry.command,
    .flags = entry.flags,
  };

  if (write.at == RING_NONE) {
    check_refusal (model, bytes_of (&entry), longest);
    model->refusals++;
    return;
  }
  if (model->count == model->ring->capacity)
    ck_abort_msg ("a full ring has room");
  model->wraps += model->count > 0 &&
    write.at < write_ring_get (model->ring, model->ring->next - 1)->at;
  fill (model, entry.data, bytes_of (&entry));
  entry.number = write_ring_add (model->ring, &write, entry.data);
  model->entries[model->count++] = entry;
}

static void
append (struct model *model, struct entry *entry)
{
  const uint32_t bytes = 1 + below (model, 20);
  const uint32_t at = write_ring_room_after (model->ring, entry->number, bytes);

  if (at == RING_NONE || entry->command != NBD_CMD_WRITE)
    return;
  if (entry != &model->entries[model->count - 1] ||
      at != write_ring_get (model->ring, entry->number)->at + entry->length)
    ck_abort_msg ("room at %u does not follow the newest write", at);
  fill (model, entry->data + entry->length, bytes);
  write_ring_append (model->ring, entry->number, entry->data + entry->length,
                     bytes);
  entry->length += bytes;
  model->appends++;
}

static void
mark (struct model *model, struct entry *entry, enum ring_state state)
{
  write_ring_mark (model->ring, entry->number, state);
  entry->state = state;
  model->gaps += state == RING_FREE && entry != model->entries;
  drop_removed (model);
}

/* The successor maps the memory at another address. */
static void
recover (struct model *model)
{
  struct write_ring *copy = malloc (model->size);

  ck_assert_ptr_nonnull (copy);
  memcpy (copy, model->ring, model->size);
  free (model->ring);
  model->ring = copy;
  ck_assert (write_ring_recover (copy, model->size));
  for (uint32_t i = 0; i < model->count; i++)
    if (model->entries[i].state == RING_BEGUN)
      model->entries[i].state = RING_FREE;
  drop_removed (model);
  model->recoveries += model->count > 0;
}

static void
step (struct model *model, uint32_t longest)
{
  const uint32_t dice = below (model, 100);

  if (dice < 40 || model->count == 0) {
    add (model, longest);
    return;
  }

  struct entry *entry = &model->entries[below (model, model->count)];

  if (dice < 58)
    mark (model, model->entries, RING_FREE);
  else if (dice < 60)
    recover (model);
  else if (entry->state == RING_FREE)
    return;
  else if (dice < 68)
    mark (model, entry, RING_FREE);
  else if (dice < 85)
    mark (model, entry, dice % 2 ? RING_PROMISED : RING_STORED);
  else
    append (model, entry);
}

START_TEST (the_ring_equals_a_list)
{
  static struct model model;

  model = (struct model){ .random = (uint64_t) _i };

  const uint32_t capacity = 4 + below (&model, CAPACITY_MAX - 3);
  const uint32_t bytes = 100 + below (&model, BYTES_MAX - 99);
  const uint32_t longest = bytes / (1 + below (&model, 8));

  create (&model, capacity, bytes);
  for (uint32_t i = 0; i < STEPS; i++) {
    step (&model, longest);
    compare (&model);
  }
  ck_assert_uint_gt (model.wraps, 0);
  ck_assert_uint_gt (model.appends, 0);
  ck_assert_uint_gt (model.refusals, 0);
  ck_assert_uint_gt (model.gaps, 0);
  ck_assert_uint_gt (model.recoveries, 0);
  free (model.ring);
}
END_TEST

/* Returns a ring with two answered writes of 8 bytes. */
static struct write_ring *
two_writes (struct model *model)
{
  create (model, 4, 64);
  for (uint32_t at = 0; at < 16; at += 8) {
    const struct ring_write write = { .length = 8,
                                      .at = at,
                                      .command = NBD_CMD_WRITE };

    write_ring_mark (model->ring,
                     write_ring_add (model->ring, &write, "12345678"),
                     RING_PROMISED);
  }
  return model->ring;
}

enum { DAMAGES = 11 };

START_TEST (invalid_memory_is_refused)
{
  static struct model model;
  struct write_ring *ring = two_writes (&model);
  size_t size = model.size;

  ck_assert (write_ring_recover (ring, size));
  switch (_i) {
  case 0: memset (ring, 0, size); break;
  case 1: ring->magic ^= 1; break;
  case 2: size--; break;
  case 3: size = sizeof *ring - 1; break;
  case 4:
    ring->bytes += ring->capacity * (uint32_t) sizeof ring->writes[0];
    ring->capacity = 0;
    break;
  case 5: ring->next = ring->first + ring->capacity + 1; break;
  case 6: ring->writes[1].state = RING_STORED + 1; break;
  case 7: ring->writes[1].length = 0; break;
  case 8: ring->writes[1].at = ring->bytes - 7; break;
  case 9: ring->writes[1].at = UINT32_MAX - 3; break;
  default: ring->writes[1].command = NBD_CMD_READ; break;
  }
  ck_assert (!write_ring_recover (ring, size));
  free (ring);
}
END_TEST

/* The removal of the last write resets "next" before "first". */
START_TEST (a_kill_during_the_reset_leaves_an_empty_ring)
{
  static struct model model;
  struct write_ring *ring = two_writes (&model);

  write_ring_mark (ring, 0, RING_FREE);
  ring->writes[1].state = RING_FREE;
  ring->next = 0;
  ck_assert (write_ring_recover (ring, model.size));
  ck_assert_uint_eq (ring->first, 0);
  ck_assert_uint_eq (ring->next, 0);
  ck_assert_uint_eq (write_ring_room (ring, 64), 0);
  ck_assert_uint_eq (write_ring_room (ring, 65), RING_NONE);
  free (ring);
}
END_TEST

START_TEST (writes_belong_to_no_newer_turn)
{
  const struct write_ring ring = { .turn = 5 };

  ck_assert (!write_ring_belongs_to (&ring, 0));
  ck_assert (write_ring_belongs_to (&ring, 4));
  ck_assert (write_ring_belongs_to (&ring, 5));
  ck_assert (!write_ring_belongs_to (&ring, 6));
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("write-ring");
  TCase *tcase = tcase_create ("write-ring");

  tcase_add_loop_test (tcase, the_ring_equals_a_list, 0, SEEDS);
  tcase_add_loop_test (tcase, invalid_memory_is_refused, 0, DAMAGES);
  tcase_add_test (tcase, a_kill_during_the_reset_leaves_an_empty_ring);
  tcase_add_test (tcase, writes_belong_to_no_newer_turn);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
