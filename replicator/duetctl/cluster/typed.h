/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * typed.h: the parts of the record and of the reports, as structs.  So the
 * compiler finds a wrong key.  docs/disk-format.md describes the fields.
 *
 * Each argument may be NULL.  A missing text is "".  The texts are valid until
 * the JSON value is changed.
 */
#ifndef DUET_DUETCTL_TYPED_H
#define DUET_DUETCTL_TYPED_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct typed_record {
  uint64_t revision;
  bool is_frozen;
  json_t *hosts, *volumes; /* objects, for typed_host and typed_entry */
};

struct typed_host {
  const char *name;
  bool is_leaving;
};

struct typed_entry {
  const char *name, *pool, *id;
  uint64_t serial;
  bool is_filling;
};

/* The change of a volume's hosts that has begun.  Each host is an id. */
struct typed_next {
  const char *owner, *from, *to;
  uint64_t serial; /* 0: there is none */
};

/* What a host reports about its copy, beyond node_state_of. */
struct typed_copy {
  uint64_t serial, bytes, size_bytes;
  uint64_t alone_ms;   /* how long its node has had no usable peer */
  uint64_t reported_s; /* by the clock of that host */
  bool is_in_sync;     /* and each snapshot has two copies */
  bool is_in_use;
};

/* A superseded or unused copy; see spares.h. */
struct typed_spare {
  const char *key, *name, *host, *file, *reason;
  uint64_t bytes;
  bool waits, is_whole, is_redundant;
};

struct typed_record typed_record (const json_t *record);
struct typed_host typed_host (const json_t *host);
struct typed_entry typed_entry (const json_t *entry);
struct typed_next typed_next (const json_t *entry);
struct typed_copy typed_copy (const json_t *copy);
struct typed_spare typed_spare (const json_t *spare);

#endif /* DUET_DUETCTL_TYPED_H */
