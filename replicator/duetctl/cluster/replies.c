/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * replies.c: the tables of replies.h.
 */
#include "replies.h"

#include "duetctl/host/applied.h"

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
