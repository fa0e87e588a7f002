/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-checksum-sim.c: simulates two copies with the shipped checksums and the
 * shipped choice between two blocks.  SEEDS and SEED choose the runs, and
 * SEEDS=1 shows the steps.
 *
 * Each run has crashes at any call, power cuts with torn writes, full disks,
 * failed writebacks, trims and a resize.  Each also has one kind of silent
 * fault: in the data, in the files of the checksums, or by a restore.  After
 * each step, both nodes and a client read all blocks:
 *
 *   1. A damaged block that has a checksum is never returned.
 *   2. Damage does not spread through a partial write or a resync.
 *   3. With one good copy, the client gets the right data, and a verify repairs
 *      the other copy.
 *   4. An undamaged block is never refused.
 */
#include "check-suite.h"
#include "checksum-node.h"
#include "format/zeros.h"

enum { BLOCK = CHECKSUM_BLOCK, PLACE = 3, STEPS = 50 };

/* Places of three blocks: across a chunk, across a page, in a page with the
 * same slot, across two pages of marks, and at the end of the volume.
 */
static const uint64_t places[] = {
  62,
  CHECKSUM_PAGE_BLOCKS - 1,
  (uint64_t) CHECKSUM_SLOTS *CHECKSUM_PAGE_BLOCKS + 63,
  (uint64_t) 64 * CHECKSUM_MARK_WORDS *CHECKSUM_PAGE_BLOCKS - 2,
  (uint64_t) (64 * CHECKSUM_MARK_WORDS + 3) * CHECKSUM_PAGE_BLOCKS - 3,
};
enum { PLACES = sizeof places / sizeof places[0], BLOCKS = PLACES * PLACE };

enum faults { FAULTS_DATA, FAULTS_SUMS, FAULTS_RESTORES };

static struct node nodes[2];
static bool is_traced;

/* What the simulator knows of one block. */
static struct model {
  uint8_t content[BLOCK], earlier[BLOCK];
  bool is_covered[2], is_damaged[2];
  /* Damaged zeros were trimmed.  That sets no mark, and may not be synced. */
  bool hides_damage[2];
  /* Damage has met a crash, so nothing is promised until it is written. */
  bool is_unsure;
} blocks[BLOCKS];

static struct run {
  uint64_t seed, random, size;
  unsigned step;
  enum faults faults;
  bool has_lied[2];  /* a checksum may be wrong by a silent fault */
  bool is_shaky[2];  /* its file of checksums may fail at any time */
  bool is_rested[2]; /* no page is marked */
  bool has_backup[2];
  bool may_differ; /* the copies need a reconcile */
} run;

static struct {
  uint64_t refused, repaired, agreed, lost, survived;
} totals;

#define EXPECT(condition, what, block)                                     \
  do                                                                       \
    if (!(condition))                                                      \
      ck_abort_msg ("seed %lu, step %u, block %u: %s", run.seed, run.step, \
                    (unsigned) (block), what);                             \
  while (0)

static uint64_t
below (uint64_t limit)
{
  return splitmix_next (&run.random) % limit;
}

static uint64_t
offset_of (unsigned block)
{
  return (places[block / PLACE] + block % PLACE) * BLOCK;
}

static uint64_t
length_of (unsigned block)
{
  uint64_t left = run.size - offset_of (block);

  return left < BLOCK ? left : BLOCK;
}

static void
lose_coverage (unsigned n, unsigned block)
{
  blocks[block].is_covered[n] = false;
  blocks[block].is_unsure |= blocks[block].is_damaged[n];
}

static void
lose_all_coverage (unsigned n)
{
  for (unsigned block = 0; block < BLOCKS; block++)
    lose_coverage (n, block);
}

/* ----------------------------------------------------------------- writes */

struct writing {
  struct node *node;
  struct checksums_change change;
  bool fails, is_slow;
};

static int
apply (void *opaque)
{
  const struct writing *writing = opaque;
  const struct checksums_change *change = &writing->change;
  struct node *node = writing->node;
  uint64_t length = writing->fails ? below (change->length) : change->length;

  for (unsigned i = 0; i < 3 && writing->is_slow; i++)
    checksums_settle (node->checksums);
  if (node_dies (node))
    return -1;
  if (length > 0)
    faulty_write (&node->files.of[FILE_DATA], change->data, change->offset,
                  length);
  node->changes++;
  errno = ENOSPC;
  return writing->fails ? -1 : 0;
}

static int
change (unsigned n, struct writing writing)
{
  writing.node = &nodes[n];
  writing.change.apply = apply;
  writing.change.opaque = &writing;
  run.is_rested[n] = false;
  return checksums_change (nodes[n].checksums, &writing.change);
}

static void
rewrite (unsigned n, unsigned block, const uint8_t *content)
{
  const struct writing writing = { .change = { .data = content,
                                               .offset = offset_of (block),
                                               .length = length_of (block) } };

  if (change (n, writing) == -1) {
    EXPECT (nodes[n].is_dead, "a whole block cannot be written", block);
    return;
  }
  blocks[block].is_damaged[n] = blocks[block].hides_damage[n] = false;
  blocks[block].is_covered[n] = !run.is_shaky[n];
}

static struct block_copy
inspect (unsigned n, unsigned block)
{
  struct block_copy copy;

  checksums_inspect (nodes[n].checksums, offset_of (block), &copy);
  return copy;
}

static bool
has_good_copy (unsigned block)
{
  return !blocks[block].is_damaged[0] || !blocks[block].is_damaged[1];
}

/* Repairs a block of node N as engine/repair.c does.  Returns false if no copy
 * is right.
 */
static bool
repair (unsigned n, unsigned block)
{
  const struct block_copy own = inspect (n, block);
  const struct block_copy peer = inspect (1 - n, block);

  if (own.state == BLOCK_GOOD || nodes[0].is_dead || nodes[1].is_dead)
    return own.state == BLOCK_GOOD;
  const uint8_t *content = block_choice_right (&own, &peer);

  if (content == NULL) {
    EXPECT (blocks[block].is_unsure || !has_good_copy (block) || run.may_differ,
            "rule 3: no repair, although a copy is good", block);
    totals.lost++;
    return false;
  }
  EXPECT (blocks[block].is_unsure || run.may_differ ||
            memcmp (content, blocks[block].content, BLOCK) == 0,
          "rule 2: a repair has chosen wrong data", block);
  totals.agreed += content == own.data;
  totals.repaired++;
  rewrite (n, block, content);
  return true;
}

static bool
touches (const struct checksums_change *change, unsigned block)
{
  return change->offset < offset_of (block) + length_of (block) &&
    offset_of (block) < change->offset + change->length;
}

static bool
covers (const struct checksums_change *change, unsigned block)
{
  return change->offset <= offset_of (block) &&
    offset_of (block) + length_of (block) <= change->offset + change->length;
}

static bool
has_sum_of_zeros (unsigned n, unsigned block)
{
  uint32_t sum;

  return checksums_of_block (nodes[n].checksums, offset_of (block), &sum) &&
    sum == CHECKSUM_OF_ZEROS;
}

static void
note_hidden_damage (unsigned n, const struct checksums_change *change)
{
  for (unsigned block = 0; block < BLOCKS; block++) {
    struct model *model = &blocks[block];

    if (touches (change, block) && change->data != NULL)
      model->hides_damage[n] = false;
    else if (covers (change, block) && model->is_damaged[n])
      model->hides_damage[n] = has_sum_of_zeros (n, block);
  }
}

/* Returns false if a block that WRITING changes in part has no good copy. */
static bool
write_to_node (unsigned n, const struct writing *writing)
{
  note_hidden_damage (n, &writing->change);
  int r = change (n, *writing);

  if (r == -1 && errno == CHECKSUMS_MISMATCH) {
    for (unsigned block = 0; block < BLOCKS; block++)
      if (touches (&writing->change, block) &&
          !covers (&writing->change, block) && !repair (n, block))
        return false;
    r = change (n, *writing);
  }
  run.may_differ |= r == -1;
  for (unsigned block = 0; block < BLOCKS; block++) {
    if (!touches (&writing->change, block))
      continue;
    if (r == -1)
      lose_coverage (n, block);
    else if (covers (&writing->change, block)) {
      blocks[block].is_damaged[n] = false;
      blocks[block].is_covered[n] = writing->change.data != NULL &&
        !run.is_shaky[n];
    }
    else if (writing->change.data == NULL && !blocks[block].is_damaged[n])
      blocks[block].is_covered[n] = false;
  }
  return true;
}

static void
note_write (const struct checksums_change *change)
{
  for (unsigned block = 0; block < BLOCKS; block++) {
    const struct faulty_page page = { .number = offset_of (block) / BLOCK };
    struct model *model = &blocks[block];
    uint64_t at,
      part = faulty_overlap (&page, change->offset, change->length, &at);

    if (part == 0)
      continue;
    memcpy (model->earlier, model->content, BLOCK);
    if (change->data != NULL)
      memcpy (model->content + at % BLOCK,
              (const uint8_t *) change->data + (at - change->offset), part);
    else
      memset (model->content + at % BLOCK, 0, part);
    if (covers (change, block) && !run.may_differ)
      model->is_unsure = false;
  }
}

/* The store saves the marks with the dirty bits. */
static void
save_with_dirty_bits (struct node *node, const struct checksums_change *change)
{
  checksums_expect (node->checksums, change->offset, 1);
  checksums_begin_save (node->checksums);
  checksums_end_save (node->checksums,
                      checksums_write_marks (node->checksums) == 0 &&
                        node_sync (node, FILE_MARKS) == 0);
}

static struct checksums_change
random_change (uint8_t data[PLACE * BLOCK])
{
  const uint64_t unit = below (2) == 0 ? BLOCK : below (2) == 0 ? 512 : 1;
  const bool is_zero = below (4) == 0;
  const unsigned first = (unsigned) below (PLACES);
  const unsigned last = is_zero && below (3) == 0
    ? first + (unsigned) below (PLACES - first)
    : first;
  const uint64_t skip = below (PLACE * BLOCK / unit) * unit;
  const uint64_t offset = places[first] * BLOCK + skip;
  uint64_t end = places[last] * BLOCK + skip +
    (1 + below ((PLACE * BLOCK - skip) / unit)) * unit;

  for (unsigned i = 0; i < PLACE * BLOCK; i += 64)
    memset (data + i, (int) below (256), 64);
  if (end > run.size)
    end = run.size;
  return (struct checksums_change){
    .data = is_zero ? NULL : data,
    .offset = offset,
    .length = end > offset ? end - offset : 0,
    .leaves_holes = is_zero && (last > first || below (2) == 0),
  };
}

static void
write_to_both (struct writing writing)
{
  for (unsigned n = 0; n < 2; n++) {
    if (below (2) == 0)
      save_with_dirty_bits (&nodes[n], &writing.change);
    if (!write_to_node (n, &writing)) {
      run.may_differ |= n == 1;
      return;
    }
    if (n == 0)
      note_write (&writing.change);
  }
}

static void
step_write (unsigned n)
{
  uint8_t data[PLACE * BLOCK];
  const struct checksums_change change = random_change (data);

  (void) n;
  if (change.length > 0)
    write_to_both ((struct writing){
      .change = change, .fails = below (16) == 0, .is_slow = below (8) == 0 });
}

/* ------------------------------------------------------------------ reads */

static void
check_node (unsigned n, unsigned block, bool is_fast)
{
  const struct model *model = &blocks[block];
  const uint64_t skip = below (4) == 0 ? below (length_of (block)) : 0;
  const uint64_t length = length_of (block) - skip;
  uint8_t data[BLOCK];
  bool is_read = (is_fast &&
                  checksums_read (nodes[n].checksums, data,
                                  offset_of (block) + skip, length,
                                  false) == 0) ||
    checksums_read (nodes[n].checksums, data, offset_of (block) + skip, length,
                    true) == 0;

  if (model->is_unsure || nodes[n].is_dead)
    return;
  EXPECT (is_read || model->is_damaged[n] || run.has_lied[n],
          "rule 4: a good block was refused", block);
  EXPECT (!is_read || run.may_differ ||
            memcmp (data, model->content + skip, length) == 0,
          "rule 1: a read has returned wrong data", block);
  totals.refused += !is_read;
}

static void
check_all (bool is_fast)
{
  for (unsigned block = 0; block < BLOCKS; block++)
    for (unsigned n = 0; n < 2; n++)
      check_node (n, block, is_fast);
}

static void
step_verify (unsigned n)
{
  for (unsigned block = 0; block < BLOCKS; block++)
    if (repair (n, block) && repair (1 - n, block) && !nodes[0].is_dead &&
        !nodes[1].is_dead)
      EXPECT (blocks[block].is_unsure ||
                (!blocks[block].is_damaged[0] && !blocks[block].is_damaged[1]),
              "rule 3: a verify has left damage", block);
}

/* Either content may win, as for writes that were not flushed. */
static void
reconcile (void)
{
  for (unsigned block = 0; block < BLOCKS; block++) {
    struct model *model = &blocks[block];

    if (!has_good_copy (block) || !repair (0, block)) {
      model->is_unsure = true;
      continue;
    }
    const struct block_copy own = inspect (0, block), peer = inspect (1, block);

    if (block_choice_fits_hint (&own, &peer))
      rewrite (0, block, peer.data);
    else if (peer.state != BLOCK_GOOD ||
             memcmp (own.data, peer.data, BLOCK) != 0)
      rewrite (1, block, own.data);
    EXPECT (model->is_unsure || !model->is_damaged[0],
            "rule 2: a reconcile has sent a damaged block", block);
    memcpy (model->content, inspect (0, block).data, BLOCK);
  }
  run.may_differ = false;
}

/* -------------------------------------------------------- in the background */

static void
write_in_sync (struct node *node)
{
  const unsigned block = (unsigned) below (BLOCKS);
  uint8_t data[BLOCK];

  (void) node;
  memset (data, (int) below (256), BLOCK);
  write_to_both ((struct writing){ .change = { .data = data,
                                               .offset = offset_of (block),
                                               .length = length_of (block) } });
}

static void
step_settle (unsigned n)
{
  nodes[n].keeps_marks = below (4) == 0;
  nodes[n].in_sync = below (2) == 0 ? write_in_sync : NULL;
  checksums_settle (nodes[n].checksums);
  nodes[n].in_sync = NULL;
}

static void
step_background (unsigned n)
{
  struct node *node = &nodes[n];

  run.is_rested[n] = false;
  switch (below (4)) {
  case 0: checksums_write_out (node->checksums); break;
  case 1: checksums_fill (node->checksums); break;
  case 2: faulty_sync (&node->files.of[FILE_MARKS]); break;
  default: node_sync_changes (node, node->changes);
  }
}

/* The node is idle for a while, and its disk works. */
static void
step_rest (unsigned n)
{
  struct node *node = &nodes[n];

  node->is_full = node->keeps_marks = false;
  /* The first sync may still report an earlier error. */
  for (unsigned i = 0; i < 3; i++) {
    check_all (false); /* this finds the data of lost pages */
    while (checksums_may_fill (node->checksums))
      checksums_fill (node->checksums);
    checksums_settle (node->checksums);
    checksums_settle (node->checksums);
  }
  if (node_sync (node, FILE_MARKS) == -1)
    return;
  EXPECT (checksums_uncovered (node->checksums) == 0, "data stays uncovered",
          0);
  run.is_shaky[n] = false;
  run.is_rested[n] = true;
  for (unsigned block = 0; block < BLOCKS; block++)
    blocks[block].is_covered[n] |= memcmp (blocks[block].content,
                                           (uint8_t[BLOCK]){ 0 }, BLOCK) != 0;
}

static void
step_grow (unsigned n)
{
  run.size += BLOCK - run.size % BLOCK;
  for (n = 0; n < 2; n++) {
    struct checksums *checksums = nodes[n].checksums;

    nodes[n].files.size = run.size;
    run.has_backup[n] = run.is_rested[n] = false;
    checksums_begin_save (checksums);
    checksums_resize (checksums, run.size, below (2) == 0);
    checksums_end_save (checksums,
                        checksums_write_marks (checksums) == 0 &&
                          node_sync (&nodes[n], FILE_MARKS) == 0);
  }
}

/* ----------------------------------------------------------------- faults */

static void
start (unsigned n)
{
  struct node *node = &nodes[n];

  node->is_dead = node->is_full = false;
  node->files.of[FILE_SUMS].has_error = false;
  node->calls_left = below (4) == 0 ? 1 + (uint32_t) below (6) : 0;
  while (!node_open (node, (uint32_t) splitmix_next (&run.random) | 1)) {
    for (unsigned i = 0; i < 3; i++)
      faulty_cut_power (&node->files.of[i], &run.random);
    node->is_dead = false;
  }
  node->calls_left = 0;
}

/* Node N has lost unsynced data.  A lost trim brings the old bytes back. */
static void
uncover_damage (unsigned n)
{
  for (unsigned block = 0; block < BLOCKS; block++) {
    uint8_t data[BLOCK];

    if (!blocks[block].hides_damage[n])
      continue;
    faulty_read (&nodes[n].files.of[FILE_DATA], data, offset_of (block), BLOCK);
    blocks[block].is_damaged[n] = !is_zeros (data, BLOCK);
    blocks[block].hides_damage[n] = !blocks[block].is_damaged[n];
  }
}

static void
crash (unsigned n)
{
  const bool cuts_power = below (3) != 0;

  checksums_free (nodes[n].checksums);
  for (unsigned i = 0; i < 3 && cuts_power; i++)
    faulty_cut_power (&nodes[n].files.of[i], &run.random);
  uncover_damage (n);
  if (!run.is_rested[n])
    lose_all_coverage (n);
  for (unsigned block = 0; block < BLOCKS; block++)
    totals.survived += blocks[block].is_covered[n] &&
      blocks[block].is_damaged[n];
  run.may_differ = true;
  start (n);
}

static void
step_crash (unsigned n)
{
  nodes[n].is_dead = true;
}

static void
step_restart (unsigned n)
{
  checksums_stop (nodes[n].checksums);
  if (nodes[n].is_dead)
    return;
  /* A page that waits for its checksums keeps its mark. */
  if (checksums_uncovered (nodes[n].checksums) > 0)
    lose_all_coverage (n);
  checksums_free (nodes[n].checksums);
  start (n);
}

static void
step_error (unsigned n)
{
  struct node *node = &nodes[n];

  run.is_rested[n] = false;
  if (below (3) == 0) {
    /* The store fails, and resumes without its unsynced writes. */
    faulty_cut_power (&node->files.of[FILE_DATA], &run.random);
    uncover_damage (n);
    lose_all_coverage (n);
    checksums_doubt_recent (node->checksums);
    run.may_differ = true;
    return;
  }
  lose_all_coverage (n);
  run.is_shaky[n] = true;
  if (below (2) == 0)
    node->is_full = true;
  else
    faulty_fail_writeback (&node->files.of[FILE_SUMS], &run.random);
}

/* Flips a bit, loses a write, or stores one in the wrong place. */
static void
damage (unsigned n, unsigned block, unsigned kind)
{
  struct model *model = &blocks[block];
  struct faulty_page *page = faulty_page (&nodes[n].files.of[FILE_DATA],
                                          offset_of (block) / BLOCK);

  if (kind == 0)
    page->cache[below (length_of (block))] ^= (uint8_t) (1 << below (8));
  else
    memcpy (page->cache,
            kind == 1 ? model->earlier : blocks[below (BLOCKS)].content,
            length_of (block));
  page->is_hole = false;
  faulty_keep (page);
  model->is_damaged[n] = memcmp (page->cache, model->content, BLOCK) != 0;
}

static bool
may_damage (unsigned n, unsigned block)
{
  return blocks[block].is_covered[n] && !blocks[block].is_unsure &&
    !blocks[block].is_damaged[0] && !blocks[block].is_damaged[1];
}

/* Node N writes a block alone, and its disk loses that write.  The resync finds
 * the damage, so the peer keeps its old bytes as lost.
 */
static void
lose_solo_write (unsigned n, unsigned block)
{
  uint8_t data[BLOCK];
  const struct checksums_change change = { .data = data,
                                           .offset = offset_of (block),
                                           .length = length_of (block) };

  memset (data, (int) below (256), BLOCK);
  note_write (&change);
  rewrite (n, block, data);
  damage (n, block, 1);
  if (!blocks[block].is_damaged[n])
    return;
  blocks[block].is_damaged[1 - n] = true;
  run.is_rested[1 - n] = false;
  checksums_forget (nodes[1 - n].checksums, change.offset, change.length, true);
  blocks[block].is_unsure |= run.is_shaky[1 - n];
}

static bool
is_in_place (unsigned n, const struct faulty_file *file,
             const struct faulty_page *page)
{
  struct checksum_label label = { CHECKSUM_MARKS, nodes[n].files.id,
                                  (uint32_t) page->number, 0, 0 };

  if (file == &nodes[n].files.of[FILE_SUMS])
    label.kind = label.number == 0 ? CHECKSUM_HEADER : CHECKSUM_SUMS;
  label.number -= label.kind == CHECKSUM_SUMS;
  return checksum_get_label (page->cache, &label);
}

static void
damage_checksums (unsigned n)
{
  struct faulty_file *file = &nodes[n].files.of[FILE_SUMS + below (4) / 3];
  struct faulty_page *page = &file->pages[below (file->count)];

  lose_all_coverage (n);
  if (page->is_dirty && below (2) == 0) {
    faulty_lose (page);
    run.has_lied[n] = true;
    return;
  }
  const struct faulty_page *other = &file->pages[below (file->count)];

  if (other == page || below (2) == 0)
    page->cache[below (FAULTY_PAGE)] ^= (uint8_t) (1 << below (8));
  else
    memcpy (page->cache, other->cache, FAULTY_PAGE);
  page->is_hole = false;
  faulty_keep (page);
  /* A second misplaced write can bring an old page back to its place. */
  run.has_lied[n] |= is_in_place (n, file, page);
}

/* Another program changes a block of both copies in the same way. */
static void
change_both_unseen (unsigned block)
{
  memset (blocks[block].content, (int) below (256), length_of (block));
  for (unsigned n = 0; n < 2; n++) {
    struct faulty_file *file = &nodes[n].files.of[FILE_DATA];

    faulty_write (file, blocks[block].content, offset_of (block),
                  length_of (block));
    faulty_keep (faulty_page (file, offset_of (block) / BLOCK));
    run.has_lied[n] = true;
  }
}

/* An administrator puts some files back, or runs a release without checksums.
 */
static void
restore (unsigned n)
{
  struct node *node = &nodes[n];
  const unsigned way = (unsigned) below (4);

  if (!run.has_backup[n] || below (3) == 0) {
    node_copy_files (&node->backup, &node->files);
    run.has_backup[n] = true;
    return;
  }
  if (below (2) == 0)
    checksums_stop (node->checksums);
  checksums_free (node->checksums);
  faulty_copy (&node->files.of[way == 0 ? FILE_SUMS : FILE_DATA],
               &node->backup.of[way == 0 ? FILE_SUMS : FILE_DATA]);
  if (way == 1)
    faulty_copy (&node->files.of[FILE_MARKS], &node->backup.of[FILE_MARKS]);
  if (way == 1 || way == 2)
    node->files.id = way == 1 ? node->backup.id : 0;
  start (n);
  if (way == 3) /* the store has noticed the other data */
    checksums_doubt_all (node->checksums);
  run.may_differ = true;
}

static void
step_silent_fault (unsigned n)
{
  const unsigned block = (unsigned) below (BLOCKS);

  nodes[0].calls_left = nodes[1].calls_left = 0;
  if (run.faults == FAULTS_SUMS && run.seed % 8 == 1)
    change_both_unseen (block);
  else if (run.faults == FAULTS_SUMS)
    damage_checksums (n);
  else if (run.faults == FAULTS_RESTORES)
    restore (n);
  else if (may_damage (n, block) && below (6) == 0)
    lose_solo_write (n, block);
  else if (may_damage (n, block))
    damage (n, block, (unsigned) below (3));
}

/* ---------------------------------------------------------------- one run */

/* Shows for each block of both nodes: covered (+), damaged (D), unsure (?). */
static void
trace (const char *name, unsigned n)
{
  fprintf (stderr, "%2u %-12s %u%s", run.step, name, n,
           nodes[n].is_dead ? " dies" : "     ");
  for (const struct model *model = blocks; model < blocks + BLOCKS; model++)
    for (n = 0; n < 2; n++)
      fprintf (stderr, "%s%c", n == 0 ? " " : "",
               model->is_unsure         ? '?'
                 : model->is_damaged[n] ? 'D'
                 : model->is_covered[n] ? '+'
                                        : '.');
  fputc ('\n', stderr);
}

static void
take_step (void)
{
#define STEP(name, weight)     \
  {                            \
    step_##name, #name, weight \
  }
  static const struct {
    void (*take) (unsigned n);
    const char *name;
    unsigned weight;
  } steps[] = {
    STEP (write, 30), STEP (silent_fault, 24), STEP (settle, 14),
    STEP (rest, 6),   STEP (background, 12),   STEP (verify, 3),
    STEP (crash, 4),  STEP (restart, 3),       STEP (error, 3),
    STEP (grow, 1),
  };
  const unsigned n = (unsigned) below (2);
  unsigned dice = (unsigned) below (100), i = 0;

  for (; dice >= steps[i].weight; i++)
    dice -= steps[i].weight;
  nodes[n].calls_left = below (16) == 0 ? 1 + (uint32_t) below (8) : 0;
  steps[i].take (n);
  nodes[n].calls_left = 0;
  if (is_traced)
    trace (steps[i].name, n);
  if (nodes[n].is_dead)
    crash (n);
  if (run.may_differ || below (4) == 0)
    check_all (below (2) == 0);
  if (run.may_differ)
    reconcile ();
}

static void
begin_run (uint64_t seed)
{
  run = (struct run){ .seed = seed,
                      .random = seed,
                      .size = offset_of (BLOCKS - 1) + 1000,
                      .faults = seed % 2 == 0 ? FAULTS_DATA
                                              : 1 + seed / 2 % 2 };
  memset (blocks, 0, sizeof blocks);
  for (unsigned n = 0; n < 2; n++) {
    for (unsigned i = 0; i < 3; i++)
      nodes[n].files.of[i].count = 0;
    nodes[n].files.id = 0;
    nodes[n].files.size = run.size;
    nodes[n].keeps_marks = false;
    start (n);
  }
}

static void
run_seed (uint64_t seed)
{
  begin_run (seed);
  for (; run.step < STEPS; run.step++)
    take_step ();
  step_verify (0);
  check_all (false);
  checksums_free (nodes[0].checksums);
  checksums_free (nodes[1].checksums);
}

START_TEST (no_wrong_data_and_no_false_alarm)
{
  const uint64_t first = number_from ("SEED", 1);
  const uint64_t count = number_from ("SEEDS",
                                      (uint64_t) short_or_long (1500, 20000));

  is_traced = count == 1;
  for (uint64_t seed = first; seed < first + count; seed++)
    run_seed (seed);
  printf ("%lu seeds: %lu reads refused; %lu repairs, %lu of them because the "
          "copies agreed; %lu without a good copy; %lu damaged blocks stayed "
          "covered in a crash\n",
          count, totals.refused, totals.repaired, totals.agreed, totals.lost,
          totals.survived);
  if (count >= 1000)
    ck_assert (totals.agreed > 0 && totals.lost > 0 && totals.survived > 0);
}
END_TEST

/* A power cut keeps a new page of checksums, but not the header that shows its
 * age.  Then the data and the marks are restored.  Few random runs get here.
 */
START_TEST (a_page_that_was_too_new_stays_invalid)
{
  struct node *node = &nodes[0];
  struct faulty_file *sums = &node->files.of[FILE_SUMS];
  const uint8_t data[BLOCK] = { 1 };

  begin_run (0);
  node_copy_files (&node->backup, &node->files);
  rewrite (0, 0, data);
  checksums_write_out (node->checksums);
  checksums_free (node->checksums);
  faulty_lose (faulty_page (sums, 0));
  faulty_keep (faulty_page (sums, 1));
  faulty_copy (&node->files.of[FILE_DATA], &node->backup.of[FILE_DATA]);
  faulty_copy (&node->files.of[FILE_MARKS], &node->backup.of[FILE_MARKS]);
  start (0);
  check_node (0, 0, false);
  rewrite (0, BLOCKS - 2, data); /* this saves the marks */
  checksums_free (node->checksums);
  start (0);
  check_node (0, 0, false);
  checksums_free (nodes[0].checksums);
  checksums_free (nodes[1].checksums);
}
END_TEST

/* A backup has a page of checksums that a power cut then takes, with its data.
 * After the mark is cleared, only that file is restored.
 */
START_TEST (a_page_that_a_power_cut_took_stays_invalid)
{
  struct node *node = &nodes[0];
  struct faulty_file *sums = &node->files.of[FILE_SUMS];
  const uint8_t data[BLOCK] = { 1 };
  static struct faulty_file old_data, old_sums;

  begin_run (0);
  faulty_copy (&old_data, &node->files.of[FILE_DATA]);
  faulty_copy (&old_sums, sums);
  rewrite (0, 0, data);
  checksums_write_out (node->checksums);
  node_copy_files (&node->backup, &node->files);
  checksums_free (node->checksums);
  faulty_copy (&node->files.of[FILE_DATA], &old_data);
  faulty_copy (sums, &old_sums);
  start (0);
  while (checksums_may_fill (node->checksums))
    checksums_fill (node->checksums);
  checksums_stop (node->checksums);
  checksums_free (node->checksums);
  faulty_copy (sums, &node->backup.of[FILE_SUMS]);
  start (0);
  check_node (0, 0, false);
  checksums_free (nodes[0].checksums);
  checksums_free (nodes[1].checksums);
}
END_TEST

/* Zeros over zeros set no mark, so the checksum outlasts the lost trim. */
START_TEST (damage_under_a_lost_trim_is_found_and_repaired)
{
  struct faulty_file *file = &nodes[0].files.of[FILE_DATA];
  const uint8_t zeros[BLOCK] = { 0 };

  begin_run (0);
  for (unsigned n = 0; n < 2; n++) {
    rewrite (n, 0, zeros);
    step_rest (n);
  }
  damage (0, 0, 0);
  write_to_both ((struct writing){ .change = { .offset = offset_of (0),
                                               .length = BLOCK,
                                               .leaves_holes = true } });
  ck_assert (inspect (0, 0).state == BLOCK_GOOD);
  faulty_lose (faulty_page (file, offset_of (0) / BLOCK));
  checksums_free (nodes[0].checksums);
  start (0);
  ck_assert (inspect (0, 0).state == BLOCK_MISMATCH);
  ck_assert (repair (0, 0));
  ck_assert (is_zeros (inspect (0, 0).data, BLOCK));
  checksums_free (nodes[0].checksums);
  checksums_free (nodes[1].checksums);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("checksum-sim");
  TCase *tcase = tcase_create ("checksum-sim");

  tcase_set_timeout (tcase, 0);
  tcase_add_test (tcase, no_wrong_data_and_no_false_alarm);
  tcase_add_test (tcase, a_page_that_was_too_new_stays_invalid);
  tcase_add_test (tcase, a_page_that_a_power_cut_took_stays_invalid);
  tcase_add_test (tcase, damage_under_a_lost_trim_is_found_and_repaired);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
