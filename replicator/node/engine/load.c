/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * load.c: reads the totals from which "duetctl top" computes the load.
 */
#include "internal.h"

void
engine_load (struct engine *engine, struct engine_load *load)
{
  struct link_counts counts;

  link_counts (engine->link, &counts);
  *load = (struct engine_load){
    .boot = engine->config.core.boot,
    .disk_us = store_sync_us (engine->store) + engine->work.metadata_us,
    .replica_bytes = engine->work.replica_bytes,
    .sent_bytes = counts.bytes_sent,
    .work_read_bytes = engine->work.read_bytes,
    .work_written_bytes = engine->work.written_bytes,
    .work_sent_bytes = engine->work.sent_bytes,
  };
  for (enum engine_kind kind = 0; kind < ENGINE_KINDS; kind++) {
    struct latency_totals *totals = engine_totals (engine, kind);

    load->requests[kind] = (struct engine_load_requests){
      totals->count, totals->bytes, totals->latency.sum_us
    };
  }
  pthread_mutex_lock (&engine->lock);
  core_view (engine->core, &load->view);
  pthread_mutex_unlock (&engine->lock);
}
