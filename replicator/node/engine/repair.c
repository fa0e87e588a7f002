/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * repair.c: if this node's disk cannot read a block, or if the block fails its
 * checksum, it is read from the peer and written again.  The disk then uses
 * another sector.  format/block-choice.c decides which content is right.
 *
 * The caller is a request or a chunk of a resync that holds the range lock, so
 * no other write is in progress in its byte range.  If the request is not
 * aligned, other requests may write to the rest of the block.  They get the
 * same read error, and ask for a repair too.  Repairs run one at a time, so a
 * later request finds the block repaired, and retries its own write.
 */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "internal.h"

enum answer {
  ANSWER_GIVEN,
  ANSWER_LOST,    /* the link was lost */
  ANSWER_NO_PEER, /* the peer is not in sync */
};

void
engine_log_range (struct engine *engine, uint64_t offset, uint64_t length,
                  const char *what)
{
  pthread_mutex_lock (&engine->lock);
  engine_log_once_locked (engine, "%" PRIu64 " bytes at %" PRIu64 " %s", length,
                          offset, what);
  pthread_mutex_unlock (&engine->lock);
}

static enum answer
ask_peer (struct engine *engine, uint64_t offset, uint32_t length,
          struct block_copy *peer)
{
  struct engine_repair *repair = &engine->repair;
  struct core_action action = {
    .frame = { .type = WIRE_READ_REQUEST, .seq = BLOCK_GOOD, .offset = offset }
  };
  enum answer answer = ANSWER_NO_PEER;

  *peer = (struct block_copy){ .state = BLOCK_UNREADABLE };
  pthread_mutex_lock (&engine->lock);
  repair->link = action.link = core_repair_link (engine->core);
  if (repair->link != 0) {
    uint32_t asked = core_repair_length (engine->core, offset, length);

    action.frame.length = asked;
    action.frame.gen = gen_current (core_record (engine->core));
    action.frame.arg = ++repair->number;
    repair->answered = false;
    link_queue (engine->link, &engine_new_frame (engine, &action, 0)->link);
    engine->deferred.flush = true;
    engine_unlock_and_send (engine);
    link_resume_receiver (engine->link);
    pthread_mutex_lock (&engine->lock);
    while (!repair->answered && repair->link != 0)
      pthread_cond_wait (&engine->applied, &engine->lock);
    answer = repair->answered ? ANSWER_GIVEN : ANSWER_LOST;
    if (repair->answered && repair->length == asked) {
      peer->state = repair->state;
      memcpy (peer->data, repair->content, asked);
    }
    repair->link = 0;
  }
  pthread_mutex_unlock (&engine->lock);
  return answer;
}

void
engine_on_read_reply_locked (struct engine *engine,
                             const struct wire_frame *frame,
                             const uint8_t *payload)
{
  struct engine_repair *repair = &engine->repair;

  if (repair->link == 0 || frame->arg != repair->number ||
      frame->length > STORE_BLOCK)
    return;
  repair->length = frame->length;
  repair->state = frame->seq <= BLOCK_LOST ? (enum block_state) frame->seq
                                           : BLOCK_UNREADABLE;
  if (frame->length > 0)
    memcpy (repair->content, payload, frame->length);
  repair->answered = true;
  pthread_cond_broadcast (&engine->applied);
}

void
engine_end_repair_locked (struct engine *engine)
{
  engine->repair.link = 0;
  pthread_cond_broadcast (&engine->applied);
}

enum purpose { FOR_READ, FOR_WRITE, FOR_ACCEPT };

static enum engine_repair_result
result_of (int r, enum engine_repair_result success)
{
  return r == 0 ? success : REPAIR_FAILED;
}

/* Repair one block that cannot be read.  repair->lock is held. */
static enum engine_repair_result
repair_block (struct engine *engine, uint64_t offset, uint32_t length,
              bool is_partial, enum purpose purpose)
{
  struct store *store = engine->store;
  struct block_copy own, peer;

  if (is_partial && !store_blocks_are_whole (store))
    return REPAIR_FAILED;
  enum answer answer = ask_peer (engine, offset, length, &peer);

  if (answer == ANSWER_LOST)
    return REPAIR_AGAIN;
  store_inspect (store, offset, &own);
  const uint8_t *content = block_choice_right (&own, &peer);

  if (content != NULL)
    return result_of (store_rewrite (store, content, offset, length),
                      REPAIR_DONE);
  if (purpose == FOR_ACCEPT)
    return result_of (
      store_accept (store, block_choice_accepted (&own, &peer), offset, length),
      REPAIR_ACCEPTED);
  if (answer == ANSWER_NO_PEER)
    return REPAIR_NO_PEER;
  return result_of (
    purpose == FOR_WRITE ? store_invalidate (store, offset, length) : 0,
    REPAIR_LOST);
}

/* Adjacent blocks with the same result, for one line in the log. */
struct run {
  enum engine_repair_result result;
  uint64_t offset, length;
};

static void
log_run (struct engine *engine, const struct run *run)
{
  static const char *const words[] = {
    [REPAIR_DONE] =
      "could not be read here: they were read from the peer's copy and "
      "written again",
    [REPAIR_ACCEPTED] =
      "had no good copy: they were accepted as they are, and may be wrong",
    [REPAIR_NO_PEER] =
      "cannot be read here, and no other copy is in sync: reading them is an "
      "error until they are written again",
    [REPAIR_LOST] =
      "can be read from neither copy: reading them is an error until they are "
      "written again",
    [REPAIR_FAILED] = "cannot be read here, nor be repaired",
  };

  if (run->length > 0 && words[run->result] != NULL)
    engine_log_range (engine, run->offset, run->length, words[run->result]);
}

static void
add_to_run (struct engine *engine, struct run *run,
            enum engine_repair_result result, uint64_t offset, uint64_t length)
{
  if (run->result != result || run->offset + run->length != offset) {
    log_run (engine, run);
    *run = (struct run){ result, offset, 0 };
  }
  run->length += length;
}

static enum engine_repair_result
repair_range (struct engine *engine, uint64_t offset, uint64_t length,
              enum purpose purpose)
{
  const bool for_write = purpose == FOR_WRITE;
  uint64_t size, end = offset + length;
  uint64_t at = offset - offset % STORE_BLOCK, part, bad;
  enum engine_repair_result result = REPAIR_DONE, one;
  uint8_t block[STORE_BLOCK];
  struct run run = { .length = 0 };

  pthread_mutex_lock (&engine->repair.lock);
  size = store_size (engine->store);
  for (; at < end && result != REPAIR_FAILED; at += part) {
    part = size - at < STORE_BLOCK ? size - at : STORE_BLOCK;
    bool is_partial = at < offset || at + part > end;

    /* A block that is written as a whole need not be read. */
    if (for_write && !is_partial)
      continue;
    one = REPAIR_FAILED;
    if (store_read_blocks (engine->store, block, at, part, &bad) == 0) {
      if (bad == 0)
        continue;
      one = repair_block (engine, at, (uint32_t) part, is_partial, purpose);
    }
    add_to_run (engine, &run, one, at, part);
    /* No copy has the block, but it is now marked invalid, so the write can
     * proceed.
     */
    if ((for_write && one == REPAIR_LOST) || one == REPAIR_ACCEPTED)
      one = REPAIR_DONE;
    if (one > result)
      result = one;
  }
  log_run (engine, &run);
  pthread_mutex_unlock (&engine->repair.lock);
  return result;
}

enum engine_repair_result
engine_repair (struct engine *engine, uint64_t offset, uint64_t length,
               bool for_write)
{
  return repair_range (engine, offset, length,
                       for_write ? FOR_WRITE : FOR_READ);
}

enum engine_repair_result
engine_accept (struct engine *engine, uint64_t offset, uint64_t length)
{
  return repair_range (engine, offset, length, FOR_ACCEPT);
}

bool
engine_restore_hinted (struct engine *engine, uint64_t offset, uint32_t length,
                       uint8_t *data)
{
  struct block_copy own, peer;
  bool is_restored = false;

  pthread_mutex_lock (&engine->repair.lock);
  store_inspect (engine->store, offset, &own);
  if (block_choice_contradicts_hint (&own) &&
      ask_peer (engine, offset, length, &peer) == ANSWER_GIVEN &&
      block_choice_fits_hint (&own, &peer))
    is_restored = store_write (engine->store, peer.data, offset, length) == 0 &&
      store_sync (engine->store) == 0;
  pthread_mutex_unlock (&engine->repair.lock);
  if (is_restored)
    memcpy (data, peer.data, length);
  return is_restored;
}

/* repair->lock is held. */
static bool
invalidate_edges (struct engine *engine, uint64_t offset, uint64_t length)
{
  uint64_t size = store_size (engine->store), end = offset + length;
  uint64_t at = offset - offset % STORE_BLOCK, part, bad;
  uint8_t block[STORE_BLOCK];
  bool any = false;

  if (!store_blocks_are_whole (engine->store))
    return false;
  for (; at < end; at += part) {
    part = size - at < STORE_BLOCK ? size - at : STORE_BLOCK;
    if (at >= offset && at + part <= end)
      continue;
    if (store_read_blocks (engine->store, block, at, part, &bad) == -1)
      return false;
    if (bad == 0)
      continue;
    if (store_invalidate (engine->store, at, part) == -1)
      return false;
    engine_log_range (
      engine, at, part,
      "could not be read here, and a part of them was written: duetctl verify "
      "copies the rest from the peer");
    any = true;
  }
  return any;
}

bool
engine_invalidate_edges (struct engine *engine, uint64_t offset,
                         uint64_t length)
{
  bool any;

  pthread_mutex_lock (&engine->repair.lock);
  any = invalidate_edges (engine, offset, length);
  pthread_mutex_unlock (&engine->repair.lock);
  return any;
}

int
engine_answer_read (struct engine *engine, uint32_t link,
                    const struct wire_frame *request)
{
  struct core_action action = { .link = link, .frame = *request };
  struct block_copy own = { .state = BLOCK_GOOD };
  struct out_frame *frame;
  uint64_t bad;

  if (store_read_blocks (engine->store, own.data, request->offset,
                         request->length, &bad) == -1)
    return errno;
  /* Release 0.8 would take any bytes for good ones. */
  if (bad != 0 && request->seq == BLOCK_GOOD &&
      request->offset % STORE_BLOCK == 0)
    store_inspect (engine->store, request->offset, &own);
  else if (bad != 0)
    own.state = BLOCK_UNREADABLE;
  action.frame.type = WIRE_READ_REPLY;
  action.frame.seq = own.state;
  action.frame.length = own.state != BLOCK_UNREADABLE ? request->length : 0;
  frame = engine_new_frame (engine, &action, action.frame.length);
  memcpy (frame + 1, own.data, action.frame.length);
  pthread_mutex_lock (&engine->lock);
  link_queue (engine->link, &frame->link);
  engine->deferred.flush = true;
  engine_unlock_and_send (engine);
  return 0;
}
