/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-flush-hosts.c: checks what programs on several hosts have read, with
 * durability=flush and clients=one.
 *
 * A read must not find the data of a write that a later write has replaced,
 * unless the later write may have been lost.  A write may be lost only if
 *
 *   - its proxy has not completed a flush after it,
 *   - the reader is another program, or the proxy was restarted,
 *   - and the nodes have lost their caches, or older writes were sent again.
 *
 * An unflushed write is also lost if the only disk refuses it when it is sent
 * again.  The proxy then fails the next flush.
 *
 * With write-back=yes, sim-write-back-check.c adds the writes that were
 * answered early, and those that the proxy's ring has kept over a restart.
 */
#include "sim.h"

static bool
succeeded (const struct op *op)
{
  return op->answered != 0 && op->error == 0;
}

static bool
same_proxy (const struct op *a, const struct op *b)
{
  return a->client == b->client && a->client_life == b->client_life;
}

/* Returns when a flush made WRITE durable, or UINT32_MAX. */
static uint32_t
flushed_at (const struct sim *sim, const struct op *write)
{
  uint32_t first = UINT32_MAX;

  if (write->fua && succeeded (write))
    return write->answered;
  for (const struct op *op = sim->ops; op < sim->ops + sim->op_count; op++)
    if (op_flushes (op) && succeeded (op) && same_proxy (op, write) &&
        op->pid == write->pid && !op->aside && op->invoked > write->answered &&
        op->answered < first)
      first = op->answered;
  return first;
}

static bool
any_between (const struct order_list *list, uint32_t after, uint32_t before)
{
  for (; list != NULL; list = list->older)
    if (list->order > after && list->order < before)
      return true;
  return false;
}

/* Must READ find the data of WRITE, or newer data?  FLUSHED is from flushed_at.
 */
static bool
must_see (const struct sim *sim, const struct op *read, const struct op *write,
          uint32_t flushed)
{
  const struct flush_run *run = &sim->flush;

  if (early_must_see (read, write))
    return true;
  if (!succeeded (write) || write->answered > read->invoked)
    return false;
  if (write->refused)
    return false;
  if (flushed < read->invoked ||
      (same_proxy (read, write) && read->pid == write->pid))
    return true;
  return !any_between (run->losses, write->invoked, read->answered) &&
    !any_between (run->turns, write->invoked, read->answered);
}

/* Must OLD have taken effect before the successful write NEW, if at all? */
static bool
precedes (const struct op *old, const struct op *new)
{
  return (succeeded (old) && old->answered < new->invoked) ||
    (old->over != 0 && old->over < new->invoked) || early_precedes (old, new);
}

static bool
covers (const struct op *op, uint32_t cell)
{
  return (op->invoked != 0 || op->early.promised != 0) &&
    cell - op->first < op->count;
}

/* The successful writes that overlap a read, and that it must see. */
struct binding {
  const struct op *writes[SIM_OPS];
  uint32_t count;
};

/* Has one of the writes in BINDING replaced CELL after SOURCE wrote it?  SOURCE
 * is NULL for the zeros of a new volume.
 */
static bool
is_replaced (const struct binding *binding, const struct op *source,
             uint32_t cell)
{
  for (uint32_t i = 0; i < binding->count; i++)
    if (covers (binding->writes[i], cell) &&
        (source == NULL || precedes (source, binding->writes[i])))
      return true;
  return false;
}

static bool
may_find (const struct sim *sim, const struct binding *binding,
          const struct op *read, uint32_t cell)
{
  uint32_t value = tag_value (read->values[cell - read->first]);
  const struct op *op = sim->ops, *end = op + sim->op_count;

  if (value == 0 && !is_replaced (binding, NULL, cell))
    return true;
  if (value != 0) {
    op += value - 1;
    end = op + 1;
  }
  for (; op < end; op++)
    if (op_writes (op) && covers (op, cell) && op->invoked < read->answered &&
        tag_value (op->values[0]) == value && !is_replaced (binding, op, cell))
      return true;
  return false;
}

static void
check_read (struct sim *sim, const struct op *read, const uint32_t *flushed,
            const bool *edges)
{
  static struct binding binding;

  binding.count = 0;
  for (uint32_t i = 0; i < sim->op_count; i++) {
    const struct op *op = &sim->ops[i];

    if (op_writes (op) &&
        cells_meet (op->first, op->count, read->first, read->count) &&
        must_see (sim, read, op, flushed[i]))
      binding.writes[binding.count++] = op;
  }
  for (uint32_t i = 0; i < read->count; i++)
    if ((i == 0 || edges[read->first + i] ||
         read->values[i] != read->values[i - 1]) &&
        !may_find (sim, &binding, read, read->first + i))
      sim_fail (sim, "flush: op %u reads %u in cell %u: a later write is lost",
                (uint32_t) (read - sim->ops) + 1, tag_value (read->values[i]),
                read->first + i);
}

void
flush_check_hosts (struct sim *sim)
{
  uint32_t *flushed = sim_alloc (sim, SIM_OPS * sizeof *flushed);
  bool *edges = sim_alloc (sim, sim->cells + 1);

  for (uint32_t i = 0; i < sim->op_count; i++) {
    const struct op *op = &sim->ops[i];

    if (!op_writes (op))
      continue;
    flushed[i] = flushed_at (sim, op);
    edges[op->first] = edges[op->first + op->count] = true;
  }
  for (const struct op *op = sim->ops; op < sim->ops + sim->op_count; op++)
    if (op->kind == OP_READ && succeeded (op) && !op->stale)
      check_read (sim, op, flushed, edges);
}
