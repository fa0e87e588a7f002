/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd.h: reads one key of an etcd cluster, and changes it if nobody else has.
 * Uses the JSON gateway of etcd 3.4 or later.
 *
 * Each call blocks for config.total_ms at most.  Only one thread may make calls
 * at a time.  If an endpoint has not answered after config.patience_ms, or if
 * it fails, the next one gets the request, too.  The first valid answer is
 * used.  More than one endpoint may get a swap, but it is carried out only
 * once.
 */
#ifndef DUET_ETCD_H
#define DUET_ETCD_H

#include "etcd-text.h"

enum {
  ETCD_ENDPOINTS_MAX = 8,
  ETCD_CONNECT_MS = 1000, /* to connect to one endpoint, with TLS */
  ETCD_TOTAL_MS = 2000,   /* limit for a call */
  ETCD_PATIENCE_MS = 100, /* pause before the next endpoint gets the request */
  ETCD_PROBE_MS = 4000, /* interval of the tests whether writes are accepted */
  ETCD_PROBE_MAX_MS = 15 * 60 * 1000, /* the same, if its status is unchanged */
  ETCD_REASON_MAX = 520,
};

/* If a file has the path of config.ca with this ending, it lists the present
 * members in the form of config.urls.  Each call then uses that list.  So the
 * members of etcd can change while its clients run.
 */
#define ETCD_MEMBERS_ENDING ".members"

struct etcd_config {
  const char *urls;          /* separated by commas */
  const char *user;          /* NULL: no user */
  const char *password_file; /* the password is its first line; needs a user */
  /* PEM files.  NULL: the certificates of the system, or no own certificate. */
  const char *ca;
  const char *cert;
  const char *cert_key;
  uint32_t connect_ms, total_ms, patience_ms; /* 0: the defaults above */
  uint32_t answer_bytes;                      /* 0: ETCD_ANSWER_MAX */
  bool is_fixed; /* the file of the members is ignored */
};

/* UNKNOWN: a swap may have been carried out, or may still be.  UNREACHABLE:
 * nothing was changed, and the value is unknown.  In both cases,
 * etcd_last_reason returns the reason.
 */
enum etcd_outcome {
  ETCD_DONE,
  ETCD_CONFLICT,
  ETCD_UNKNOWN,
  ETCD_UNREACHABLE,
};

struct etcd;

/* Checks a list of URLs for the option etcd=.  Returns -1 with a message in
 * ERROR if it is invalid.
 */
int etcd_check_urls (const char *urls, char *error, size_t error_size);

/* Reads the password.  Does not connect yet.  Returns NULL with a message for
 * the user in ERROR if that fails.
 */
struct etcd *etcd_new (const struct etcd_config *config, char *error,
                       size_t error_size);
void etcd_free (struct etcd *etcd);

/* Ends the call in progress and all later ones at once.  Any thread may call
 * this.
 */
void etcd_stop (struct etcd *etcd);

/* Reads the value on which the cluster agrees (a linearizable read).  Returns
 * DONE or UNREACHABLE.  Revision 0: the key does not exist.
 */
enum etcd_outcome etcd_read (struct etcd *etcd, const char *key,
                             struct etcd_value *value);

/* Writes WANTED->bytes if the key still has the revision WANTED->revision; 0:
 * if it does not exist.  Equal bytes are written, too, so that the revision
 * changes.  If another client writes the same bytes, they must have the same
 * meaning.  After UNKNOWN, the same call again returns the result of the first
 * one.
 *
 * DONE: *PRESENT has the new revision and the bytes.  CONFLICT: *PRESENT is the
 * value of the key, and this swap will never be carried out.
 */
enum etcd_outcome etcd_swap (struct etcd *etcd, const char *key,
                             const struct etcd_value *wanted,
                             struct etcd_value *present);

/* Deletes the key, whatever its revision is.  Returns false if the key may
 * still exist.
 */
bool etcd_delete (struct etcd *etcd, const char *key);

/* Sends any REQUEST to a PATH of the gateway, and frees REQUEST.  Several
 * endpoints may carry it out.  Returns the answer, or NULL.
 */
json_t *etcd_ask (struct etcd *etcd, const char *path, json_t *request);
/* The same for the ACTION "list", "add", "promote" or "remove" of the member
 * API.  A member answers "list" from its own state, which may be outdated.
 */
json_t *etcd_ask_members (struct etcd *etcd, const char *action,
                          json_t *request);
/* Lets the lease ID begin again.  Returns false unless etcd confirms it. */
bool etcd_renew_lease (struct etcd *etcd, const char *id);

/* Has an answer ever had an older revision, or come from another cluster?  Such
 * answers count as failures.
 */
bool etcd_has_lost_data (const struct etcd *etcd);
/* Makes the next call accept such an answer. */
void etcd_forget (struct etcd *etcd);

/* Returns why the last call has failed, as one sentence for a log. */
const char *etcd_last_reason (const struct etcd *etcd);

/* Returns why etcd answers reads but would refuse a swap now, for example
 * because its space quota is used up.  The text is empty if it would accept
 * one.  etcd_read tests this every ETCD_PROBE_MS.
 */
const char *etcd_write_refusal (const struct etcd *etcd);

#endif /* DUET_ETCD_H */
