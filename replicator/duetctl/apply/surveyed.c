/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * surveyed.c: the formats of surveyed.h.  Hosts of release 0.8 use them too.
 */
#include "surveyed.h"

#include "duetctl/host/applied.h"

#define OPTIONAL .keeps_null = true

#define SELF step_request
SCHEMA_STRUCT (step_request, OBJECT, FIELD (volume, "volume", OPTIONAL),
               FIELD_CONTENT (setting, "setting", OPTIONAL),
               FIELD_CONTENT (text, "text", OPTIONAL),
               FIELD_CONTENT (pair, "pair"), FIELD (witness, "witness"),
               FIELD_FILES (files, "files"), FIELD (keeps_edits, "keeps_edits"),
               FIELD (keeps_file, "keeps_file"),
               FIELD (etcd_moves, "etcd_moves"));
#undef SELF

/* The last field with KNOWN_IF sets the flag. */
#define SELF     surveyed_volume
#define EXAMINED KNOWN_IF (is_examined)
SCHEMA_STRUCT (surveyed_volume, OBJECT, FIELD_KEY (name), FIELD_EXISTS (exists),
               FIELD (skipped, "skipped", OPTIONAL),
               FIELD (refused, "refused", OPTIONAL),
               FIELD (psk, "tls-psk", OPTIONAL),
               FIELD (nbd_psk, "nbd-tls-psk", OPTIONAL),
               FIELD_CONTENT (text, "text"), FIELD (converts, "converts"),
               FIELD (edits, "edits"), FIELD_OF (strings, hosts, "hosts"),
               FIELD_OF (node_status, status, "status"),
               FIELD (id, "id", EXAMINED), FIELD (runs, "runs", EXAMINED),
               FIELD (has_old_keys, "old_keys", EXAMINED),
               FIELD_OF (pairs, own, "own", EXAMINED),
               FIELD_OF (flags, node, "node", EXAMINED),
               FIELD_OF (flags, proxy, "proxy", EXAMINED),
               FIELD (has_copy, "has_copy", EXAMINED));
#undef SELF
static SCHEMA_VECTOR (surveyed_volumes, MAP, surveyed_volume);

#define SELF     surveyed_host
#define SURVEYED KNOWN_IF (is_surveyed)
SCHEMA_STRUCT (surveyed_host, OBJECT, FIELD_EXISTS (exists),
               FIELD (node, "node"), FIELD (key_name, "key_name", OPTIONAL),
               FIELD (is_applying, "applying", SURVEYED),
               FIELD_OF (flags, proxies, "proxies", SURVEYED),
               FIELD_OF (flags, files, "files", SURVEYED),
               FIELD_OF (surveyed_volumes, volumes, "volumes", SURVEYED));
#undef SELF
#define SELF step_reply
SCHEMA_STRUCT (step_reply, EITHER, FIELD_OF (surveyed_host, host, NULL),
               FIELD (is_done, NULL, .always = true));
#undef SELF

#define SELF apply_task
SCHEMA_STRUCT (apply_task, OBJECT, FIELD_EXISTS (exists),
               FIELD (peer_via, "peer_via", .always = true),
               FIELD_CONTENT (pair, "pair"),
               FIELD_OF (flags, confirmed, "confirmed", KNOWN_IF (is_apply)),
               FIELD (key_name, "key_name", OPTIONAL),
               FIELD_CONTENT (old_pair, "old_pair", OPTIONAL),
               FIELD (changes_witness, "changes_witness", KNOWN_IF (is_apply)),
               FIELD (volume, "volume", OPTIONAL),
               FIELD_CONTENT (setting, "setting", OPTIONAL),
               FIELD (witness, "witness"));
#undef SELF
