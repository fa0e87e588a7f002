/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * request.c: the tables of request.h.
 */
#include "request.h"

#include "duetctl/host/applied.h"

#define SELF request_etcd
SCHEMA_STRUCT (request_etcd, OBJECT, FIELD_EXISTS (exists),
               FIELD_CONTENT (ca, "ca", .keeps_null = true, .or_null = true),
               FIELD (urls, "urls", .always = true));
#undef SELF

#define SELF request
SCHEMA_STRUCT (request, OBJECT, FIELD (step, "step"), FIELD (volume, "volume"),
               FIELD (state, "state"), FIELD (kind, "kind"),
               FIELD (key, "key", .keeps_null = true), FIELD (offset, "offset"),
               FIELD (serial, "serial"), FIELD_ID (paused, "paused"),
               FIELD_OF (cluster_hosts, logins, "logins"),
               FIELD_OF (cluster_record, record, "record"),
               FIELD (revision, "revision", KNOWN_IF (has_revision)),
               FIELD (host, "host"), FIELD_OF (request_etcd, etcd, "etcd"),
               FIELD (host_count, "host_count"));
#undef SELF

#define SELF request_scan
SCHEMA_STRUCT (request_scan, OBJECT, FIELD (offset, "offset", .always = true));
#undef SELF

#define SELF request_advance
SCHEMA_STRUCT (request_advance, OBJECT,
               FIELD (is_locked, "locked", .always = true),
               FIELD (is_unfinished, "unfinished", .always = true));
#undef SELF

#define SELF request_remains
SCHEMA_STRUCT (request_remains, OBJECT,
               FIELD_OF (strings, incomplete, "incomplete", .always = true),
               FIELD_OF (reported_spares, spares, "spares", .always = true));
#undef SELF

#define SELF request_offer
SCHEMA_STRUCT (request_offer, OBJECT, FIELD_OF (request_etcd, etcd, "etcd"),
               FIELD_OF (cluster_record, record, "record"),
               FIELD_OF (record_file, host_list, "hosts"),
               FIELD_FILES (files, "files"));
#undef SELF

bool
request_send (const struct volume_conf *conf, const struct conf_node *node,
              const struct request *request, struct schema_ref answer)
{
  return remote_send (volume_via (conf), node, REQUEST_COMMAND,
                      AS (request, request), answer);
}
