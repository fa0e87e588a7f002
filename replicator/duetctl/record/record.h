/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * record.h: the record of the pair, in pair.json beside pair.conf.  It says by
 * their ids which hosts and volumes belong to the pair.  Names and addresses
 * are attributes.  Only change/ writes it; docs/dev/disk-format.md has the
 * format.
 *
 * No name or ssh_address in struct record is NULL, and no text belongs to it.
 */
#ifndef DUET_DUETCTL_RECORD_H
#define DUET_DUETCTL_RECORD_H

#include "base/lists.h"

enum { HOSTS_MAX = 8, RETIRED_MAX = 32, HOST_ADDRESSES = 5 };

#define RECORD_FILE "pair.json"
#define RECORD_RETIRED                                                        \
  "this host is retired, because another one has taken its place.  Its data " \
  "stays, and is outdated.  See \"A retired host\" in docs/problems.md."

/* The pair's secrets.  The record has a hash or an id of each one, and 0
 * means that the pair has no such secret.
 */
enum secret { SECRET_LINK, SECRET_NBD, SECRET_WITNESS, SECRETS };

struct record_host {
  uint64_t id;
  const char *name; /* in lower case, without the domain */
  /* Its own addresses that the pair uses.  Unused entries are NULL. */
  const char *addresses[HOST_ADDRESSES];
  const char *ssh_address; /* empty: ssh uses the addresses in pair.conf */
  unsigned ssh_port;       /* 0: the default of ssh */
  uint64_t login;          /* hash of the key with which its root logs in */
  /* Only for a retired host: */
  uint64_t secrets[SECRETS]; /* those that it has */
  bool may_log_in;           /* a host may still accept its key */
  bool has_secrets;          /* the file lists them; record_to_file sets this */
  const char *unknown;       /* see struct record_file */
};

struct record_volume {
  uint64_t id;
  const char *name, *unknown;
};

struct record {
  uint64_t id; /* of the pair; 0: there is no record */
  uint64_t revision;
  struct record_host hosts[HOSTS_MAX];
  struct record_host retired[RETIRED_MAX]; /* the latest one first */
  struct record_volume *volumes;           /* the owner frees it */
  size_t host_count, retired_count, volume_count;
  uint64_t key;     /* the SECRET_LINK of its hosts */
  uint64_t witness; /* the id of its instance; 0: none */
};

VECTOR (record_hosts, struct record_host);
VECTOR (record_volumes, struct record_volume);

/* The record as it is stored and sent.  It owns its texts.  Each "unknown"
 * keeps the keys that this release does not know.  In struct record, it is
 * NULL.
 */
struct record_file {
  uint64_t format, id, revision, key, witness;
  struct record_hosts hosts, retired;
  struct record_volumes volumes;
  const char *unknown;
};

SCHEMA_DECLARE (record_file);

/* Fills RECORD, which borrows the texts of FILE.  Returns false if FILE is not
 * a record; RECORD is then empty.
 */
bool record_parse (const struct record_file *file, struct record *record);
/* The reverse.  The caller clears the result. */
struct record_file record_to_file (const struct record *record);

/* The record and the id of this machine.  They are read at the first call, and
 * again after record_forget.  A machine without an id has 0.
 */
const struct record *record_stored (void);
uint64_t record_own_id (void);
void record_forget (void);
/* Finds the host of that record which pair.conf calls NAME, or returns NULL. */
const struct record_host *record_find_name (const char *name);
/* Is the host with this ID retired in that record? */
bool record_has_retired (uint64_t id);
#define record_retires_this_host() record_has_retired (record_own_id ())

#endif /* DUET_DUETCTL_RECORD_H */
