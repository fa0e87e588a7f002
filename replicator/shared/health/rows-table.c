/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * rows-table.c: the format of the list of volumes.
 */
#include "rows.h"

#define OR_NULL .or_null = true

static void
derive_placement (void *at)
{
  struct row_placement *placement = at;

  placement->exists = placement->hosts.count > 0;
}

#define SELF row_placement
static SCHEMA_DERIVED (row_placement, derive_placement, FIELD_EXISTS (exists),
                       FIELD_OF (strings, hosts, "placement"),
                       FIELD (is_in_use, "in_use", .always = true),
                       FIELD (is_paused, "paused", .always = true),
                       FIELD (direct_connections, "direct_connections",
                              KNOWN_IF (has_direct), OR_NULL));
#undef SELF

static void
derive_row (void *at)
{
  struct volume_row *row = at;
  struct node_status status = row->status;

  status.state_name = row->facts.state_name;
  status.is_serving = row->facts.is_serving;
  status.is_ready = row->facts.is_ready;
  status.paused_by = row->placement.is_paused ? "" : NULL;
  status.direct_connections = row->placement.direct_connections;
  row->status.state = node_status_state (&status);
  row->status.may_have_written_alone = status.has_written_alone ||
    !status.knows_written_alone;
}

#define SELF volume_row
SCHEMA_DERIVED (
  volume_row, derive_row, FIELD (name, "volume", .always = true),
  FIELD_INLINE (copy_facts, facts),
  FIELD (control, "control", .keeps_null = true, OR_NULL),
  FIELD (http, "http", .keeps_null = true, OR_NULL),
  FIELD (status.has_written_alone, "written_alone",
         KNOWN_IF (status.knows_written_alone), OR_NULL),
  FIELD_OF (node_snapshots, status.snapshots, "snapshots", OR_NULL),
  FIELD_OF (node_resync, status.resync, "resync", OR_NULL),
  FIELD (pool, "pool", .always = true),
  FIELD_OF (mirror_rows, status.mirrors, "mirrors", KNOWN_IF (has_status),
            OR_NULL),
  FIELD (has_blank_peer, "peer_is_blank", .always = true),
  FIELD_OF (node_peer, status.peer, "peer", OR_NULL),
  FIELD_OF (node_compared, status.compared, "compared", OR_NULL),
  FIELD_OF (node_checksums, status.checksums, "checksums", OR_NULL),
  FIELD (status.read_bytes, "read_bytes", KNOWN_IF (has_status), OR_NULL),
  FIELD (status.write_bytes, "write_bytes", KNOWN_IF (has_status), OR_NULL),
  FIELD_INLINE (row_placement, placement),
  FIELD (report_age_s, "report_age_s", KNOWN_IF (is_reported)),
  FIELD_OF (node_status, status, NULL, .is_hidden = true));
#undef SELF
SCHEMA_VECTOR (volume_rows, LIST, volume_row);
