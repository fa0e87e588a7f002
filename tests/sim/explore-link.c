/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * explore-link.c: the connection between the nodes.  Frames keep their order in
 * each direction, and are lost from any one on: the end of a connection may be
 * seen whatever is still on its way.  Each end sees it by itself.  A node that
 * connects again waits until the other has let go of the old connection.
 */
#include <assert.h>
#include <string.h>

#include "explore.h"

enum { ONE_WAY = 1 }; /* the detail of F_PARTITION */

static bool
is_open (const struct end *end)
{
  return end->state == END_UP || end->state == END_WAIT;
}

static bool
is_parted (void)
{
  return is_stalled (0, STALL_LINK) || is_stalled (1, STALL_LINK);
}

static void
clear_inbox (struct end *end)
{
  memset (&end->count, 0, sizeof *end - offsetof (struct end, count));
}

static uint8_t
keep_hello (struct end *end, const struct wire_hello *hello)
{
  uint8_t i = 0;

  while (i < HELLOS && end->hello_used[i])
    i++;
  assert (i < HELLOS);
  end->hello_used[i] = true;
  end->hellos[i] = *hello;
  return i;
}

void
link_queue_frame (unsigned node, const struct core_action *action,
                  const uint8_t tags[BLOCKS])
{
  const struct end *mine = &world.ends[node];
  struct end *end = &world.ends[1 - node];
  const struct core *core = cores[node];

  if (mine->state != END_UP || mine->id != action->link || end->deaf ||
      end->id != mine->id || !is_open (end))
    return;
  assert (end->count < FRAMES);
  struct frame_in_flight *in = &end->inbox[end->count++];

  in->frame = action->frame;
  memcpy (in->tags, tags, sizeof in->tags);
  switch (action->frame.type) {
  case WIRE_MARKS: in->map = core_map_page (core, 0)[0]; break;
  case WIRE_HOLES: in->map = core_holes (core)[0]; break;
  case WIRE_CLEAR:
    for (uint32_t i = 0; i < action->frame.payload_length / 8; i++)
      in->map |= (uint8_t) (1u << core_clear (core)[i]);
    break;
  case WIRE_HOLDER_FRAME:
    assert (end->holder_count < QUEUE);
    end->holders[end->holder_count++] = *core_holder (core);
    break;
  case WIRE_HELLO_FRAME:
  case WIRE_ADOPT: in->extra = keep_hello (end, core_hello (core)); break;
  default: break;
  }
}

/* ------------------------------------------------------------------- ends */

static void
forget_end (struct end *end)
{
  uint32_t id = end->id;

  memset (end, 0, sizeof *end);
  end->id = id;
}

/* The other end of this end's connection gets nothing more. */
static void
leave_other (unsigned node, bool tells)
{
  const struct end *mine = &world.ends[node];
  struct end *other = &world.ends[1 - node];

  if (other->id != mine->id || !is_open (other) || other->deaf)
    return;
  other->deaf = true;
  other->eof = other->closed = tells && !is_parted ();
}

static void
stop_reading (struct end *end)
{
  clear_inbox (end);
  end->state = END_CLOSING;
  end->eof = false;
  end->deaf = true;
}

void
link_close_end (unsigned node)
{
  struct end *end = &world.ends[node];

  if (end->state != END_UP)
    return;
  leave_other (node, true);
  stop_reading (end);
  end->closed = false;
}

void
link_node_died (unsigned node, bool has_power)
{
  leave_other (node, has_power);
  forget_end (&world.ends[node]);
}

static void
finish_with_link (unsigned node)
{
  struct core_event event = { .type = EV_LINK_DOWN,
                              .link = world.ends[node].id,
                              .peer_closed = world.ends[node].closed };
  struct process *process = &world.nodes[node].process;

  process->job_count = process->held_count = 0;
  memset (process->jobs, 0, sizeof process->jobs);
  memset (process->held, 0, sizeof process->held);
  process->hello_out = false;
  forget_end (&world.ends[node]);
  node_step (node, &event);
}

/* ----------------------------------------------------------------- frames */

static void
take_payload (struct end *end, const struct frame_in_flight *in,
              uint8_t payload[BITMAPS_PAGE_BYTES])
{
  size_t count = 0;

  if (in->frame.payload_length == 0)
    return;
  memset (payload, 0, BITMAPS_PAGE_BYTES);
  if (in->frame.type == WIRE_HOLDER_FRAME) {
    wire_encode_holder (&end->holders[0], payload);
    SHIFT (end->holders, end->holder_count);
  }
  else if (in->frame.type != WIRE_CLEAR)
    payload[0] = in->map;
  else
    for (uint8_t i = 0; i < 8; i++)
      if (in->map >> i & 1)
        payload[8 * count++] = i;
}

static void
take_frame (unsigned node)
{
  static uint8_t payload[BITMAPS_PAGE_BYTES];
  static struct wire_hello hello;
  struct end *end = &world.ends[node];
  struct process *process = &world.nodes[node].process;
  struct frame_in_flight in = end->inbox[0];
  struct core_event event = {
    .type = EV_FRAME, .link = end->id, .frame = &in.frame, .payload = payload
  };
  uint8_t type = in.frame.type;

  SHIFT (end->inbox, end->count);
  if (type == WIRE_HELLO_FRAME || type == WIRE_ADOPT) {
    hello = end->hellos[in.extra];
    memset (&end->hellos[in.extra], 0, sizeof hello);
    end->hello_used[in.extra] = false;
    event.hello = &hello;
  }
  take_payload (end, &in, payload);
  if (type == WIRE_WRITE || type == WIRE_ZERO) {
    assert (process->held_count < JOBS);
    process->held[process->held_count++] = in;
  }
  if (type == WIRE_HASH_REPLY && core_hash_wanted (cores[node], &in.frame))
    memcpy (process->chunks[in.frame.arg].hashes, in.tags, sizeof in.tags);
  node_step (node, &event);
}

/* ------------------------------------------------------------- connecting */

static void
connect_nodes (void)
{
  world.links++;
  for (unsigned n = 0; n < NODES; n++) {
    forget_end (&world.ends[n]);
    world.ends[n].state = END_WAIT;
    world.ends[n].id = world.links;
  }
}

/* The peer's machine answers, but no node listens there. */
static bool
is_peer_absent (unsigned node)
{
  return !is_parted () && !world.nodes[1 - node].process.alive &&
    !is_stalled (1 - node, STALL_OFF);
}

static void
end_dial (unsigned node, struct core_event event)
{
  world.nodes[node].process.dialing = false;
  world.nodes[node].process.dial_until_ms = 0;
  node_step (node, &event);
}

/* What is on its way is lost without an error.  If IS_ONE_WAY, the peer
 * still gets the frames of NODE.
 */
static void
partition (unsigned node, bool is_one_way)
{
  world_stall (node, STALL_LINK, LONG_MS);
  for (unsigned n = 0; n < NODES; n++)
    if (is_open (&world.ends[n]) && (n == node || !is_one_way)) {
      clear_inbox (&world.ends[n]);
      world.ends[n].deaf = true;
      world.ends[n].eof = world.ends[n].closed = false;
    }
}

/* ---------------------------------------------------------------- choices */

void
link_events (unsigned node, struct choices *choices)
{
  const struct end *end = &world.ends[node];
  const struct process *process = &world.nodes[node].process;

  if (!is_running (node))
    return;
  if (end->state == END_WAIT)
    offer (choices, E_UP, node, 0);
  if (end->state == END_UP && end->count > 0)
    offer (choices, E_FRAME, node, 0);
  if (end->state == END_UP && end->eof)
    offer (choices, E_EOF, node, 0);
  /* The link is not over while the store has one of its frames. */
  if (end->state == END_CLOSING &&
      (process->job_count == 0 || !is_stalled (node, STALL_DISK)))
    offer (choices, E_DOWN, node, 0);
  if (!process->dialing || end->state != END_NONE)
    return;
  if (!is_parted () && is_running (1 - node) &&
      world.ends[1 - node].state == END_NONE)
    offer (choices, E_DIALLED, node, 0);
  else if (is_peer_absent (node) || world.now_ms >= process->dial_until_ms)
    offer (choices, E_NOT_DIALLED, node, 0);
}

void
link_faults (struct choices *choices)
{
  if (is_parted ())
    return;
  if (kind_allowed (F_CUT) &&
      ((world.ends[0].state == END_UP && !world.ends[0].deaf) ||
       (world.ends[1].state == END_UP && !world.ends[1].deaf)))
    offer (choices, F_CUT, 0, 0);
  if (kind_allowed (F_PARTITION)) {
    offer (choices, F_PARTITION, 0, 0);
    offer (choices, F_PARTITION, 0, ONE_WAY);
    offer (choices, F_PARTITION, 1, ONE_WAY);
  }
  for (unsigned n = 0; n < NODES; n++)
    if (kind_allowed (F_ISOLATE) && bounds.setup == SETUP_ETCD)
      offer (choices, F_ISOLATE, n, 0);
}

bool
link_choose (choice c)
{
  unsigned node = choice_node (c);
  struct end *end = &world.ends[node];

  switch (choice_kind (c)) {
  case E_UP:
    end->state = END_UP;
    end_dial (node, (struct core_event){ .type = EV_LINK_UP, .link = end->id });
    break;
  case E_NOT_DIALLED:
    end_dial (node,
              (struct core_event){ .type = EV_CONNECT_FAILED,
                                   .absent = is_peer_absent (node) });
    break;
  case E_FRAME: take_frame (node); break;
  case E_EOF: stop_reading (end); break;
  case E_DOWN: finish_with_link (node); break;
  case E_DIALLED: connect_nodes (); break;
  case F_CUT:
    for (unsigned n = 0; n < NODES; n++)
      if (is_open (&world.ends[n]))
        world.ends[n].deaf = world.ends[n].eof = true;
    break;
  case F_PARTITION: partition (node, choice_detail (c) == ONE_WAY); break;
  case F_ISOLATE:
    partition (node, false);
    key_abandon (node);
    world_stall (node, STALL_ETCD, LONG_MS);
    break;
  default: return false;
  }
  return true;
}
