/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * load.c: answers with the totals for "duetctl top".  The answer is much
 * smaller than the status, because all nodes are asked every two seconds.
 */
#include "load.h"

#include "base/json-lists.h"
#include "engine.h"

static void
add_requests (json_t *totals, const struct engine_load *load,
              enum engine_kind kind)
{
  const char *name = engine_kind_name (kind);
  char key[32];

  set_number (totals, name, load->requests[kind].count);
  snprintf (key, sizeof key, "%s_bytes", name);
  set_number (totals, key, load->requests[kind].bytes);
  snprintf (key, sizeof key, "%s_us", name);
  set_number (totals, key, load->requests[kind].us);
}

json_t *
load_answer (struct engine *engine, json_t *request)
{
  json_t *totals = json_object ();
  struct engine_load load;

  (void) request;
  engine_load (engine, &load);
  add_requests (totals, &load, ENGINE_READ);
  add_requests (totals, &load, ENGINE_WRITE);
  add_requests (totals, &load, ENGINE_FLUSH);
  set_number (totals, "disk_us", load.disk_us);
  set_number (totals, "replica_bytes", load.replica_bytes);
  set_number (totals, "sent_bytes", load.sent_bytes);
  set_number (totals, "work_read_bytes", load.work_read_bytes);
  set_number (totals, "work_written_bytes", load.work_written_bytes);
  set_number (totals, "work_sent_bytes", load.work_sent_bytes);
  return json_pack ("{s:o, s:s, s:b, s:o, s:o}", "boot", id_json (load.boot),
                    "state", core_state_name (load.view.state), "verifies",
                    load.view.verify.active && !load.view.resyncing, "holder",
                    text_or_null_json (load.view.record.holder.host), "totals",
                    totals);
}
