/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * repair.c: if this node's disk cannot read a block, the block is read
 * from the peer and written again, so that the disk uses another sector.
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
  ANSWER_CONTENT,
  ANSWER_NONE,    /* the peer cannot read the block either */
  ANSWER_LOST,    /* the link was lost */
  ANSWER_NO_PEER, /* the peer is not in sync, or its duet is too old */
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
          uint8_t content[STORE_BLOCK])
{
  struct engine_repair *repair = &engine->repair;
  struct core_action action = { .frame = { .type = WIRE_READ_REQUEST,
                                           .offset = offset } };
  enum answer answer = ANSWER_NO_PEER;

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
    answer = !repair->answered  ? ANSWER_LOST
      : repair->length == asked ? ANSWER_CONTENT
                                : ANSWER_NONE;
    memcpy (content, repair->content, asked);
    memset (content + asked, 0, length - asked);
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

/* Repair one block that cannot be read.  repair->lock is held. */
static enum engine_repair_result
repair_block (struct engine *engine, uint64_t offset, uint32_t length,
              bool is_partial, bool for_write)
{
  uint8_t content[STORE_BLOCK];

  if (is_partial && !store_blocks_are_whole (engine->store))
    return REPAIR_FAILED;
  switch (ask_peer (engine, offset, length, content)) {
  case ANSWER_CONTENT:
    return store_rewrite (engine->store, content, offset, length) == 0
      ? REPAIR_DONE
      : REPAIR_FAILED;
  case ANSWER_NONE:
    if (for_write && store_invalidate (engine->store, offset, length) == -1)
      return REPAIR_FAILED;
    return REPAIR_LOST;
  case ANSWER_LOST: return REPAIR_AGAIN;
  case ANSWER_NO_PEER:
  default: return REPAIR_NO_PEER;
  }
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

enum engine_repair_result
engine_repair (struct engine *engine, uint64_t offset, uint64_t length,
               bool for_write)
{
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
      one = repair_block (engine, at, (uint32_t) part, is_partial, for_write);
    }
    add_to_run (engine, &run, one, at, part);
    /* No copy has the block, but it is now marked invalid, so the write can
     * proceed.
     */
    if (for_write && one == REPAIR_LOST)
      one = REPAIR_DONE;
    if (one > result)
      result = one;
  }
  log_run (engine, &run);
  pthread_mutex_unlock (&engine->repair.lock);
  return result;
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
  uint8_t content[STORE_BLOCK];
  struct out_frame *frame;
  uint64_t bad;

  if (store_read_blocks (engine->store, content, request->offset,
                         request->length, &bad) == -1)
    return errno;
  action.frame.type = WIRE_READ_REPLY;
  action.frame.length = bad == 0 ? request->length : 0;
  frame = engine_new_frame (engine, &action, action.frame.length);
  memcpy (frame + 1, content, action.frame.length);
  pthread_mutex_lock (&engine->lock);
  link_queue (engine->link, &frame->link);
  engine->deferred.flush = true;
  engine_unlock_and_send (engine);
  return 0;
}
