/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * store.c: reads and changes the record and the reports in etcd.
 */
#include "arbiter/arbiter.h"
#include "cluster.h"
#include "net/time-limits.h"
#include "report-pack.h"

#define FOLDER     CLUSTER_PREFIX "state/"
#define FOLDER_END CLUSTER_PREFIX "state0"
#define RECORD_KEY FOLDER "record"
#define UNFINISHED "a change of the cluster's hosts is not complete."

enum {
  PATIENCE_MS = 400,
  ANSWER_BYTES = 16 << 20,
  REPORT_S = 45,     /* a host without a report for so long is away */
  LAST_CHANGES = 64, /* so many ids of changes stay in the record */
  CONFLICTS = 50,
};

bool
cluster_exists (void)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);

  return conf_is_cluster (pair);
}

/* The message has the name, because that of a remote call appears on the
 * calling host.
 */
static bool
refuse_retired (const struct volume_conf *pair)
{
  char here[CONF_HOST] = "";

  conf_this_node (pair, here);
  return fail_with (false,
                    "%s is retired, because it was removed from the cluster.  "
                    "Its data stays, and is outdated.  See \"A retired host\" "
                    "in docs/problems.md.",
                    here);
}

bool
cluster_connect (struct cluster *cluster, struct volume_conf *pair,
                 const char *urls)
{
  struct etcd_config config = {
    .urls = urls != NULL ? urls : conf_value (pair, "etcd"),
    .ca = conf_value (pair, "etcd-ca"),
    .cert = conf_value (pair, "etcd-cert"),
    .cert_key = conf_value (pair, "etcd-key"),
    .connect_ms = LIMIT_ETCD_CALL_MS,
    .total_ms = LIMIT_ETCD_CALL_MS,
    .patience_ms = PATIENCE_MS,
    .answer_bytes = ANSWER_BYTES,
    .is_fixed = urls != NULL,
  };
  char error[CONF_ERROR];

  cluster->pair = pair;
  id_text (record_own_id (), cluster->me);
  if (pair == NULL)
    return false;
  if (!conf_is_cluster (pair) || config.urls == NULL)
    return fail_with (false,
                      "this is a pair, and both hosts have each volume.  To "
                      "make it a cluster, run: duetctl host add root@HOST");
  if (record_retires_this_host ())
    return refuse_retired (pair);
  cluster->etcd = etcd_new (&config, error, sizeof error);
  return cluster->etcd != NULL || fail_with (false, "%s", error);
}

void
cluster_close (struct cluster *cluster)
{
  conf_free (cluster->pair);
  etcd_free (cluster->etcd);
  cluster_record_clear (&cluster->record);
  reports_clear (&cluster->reports);
  sync_note_forget (cluster);
  gateway_members_clear (&cluster->members);
  counts_clear (&cluster->logins);
  free (cluster->view.volumes);
  *cluster = (struct cluster){ .pair = NULL };
}

/* The second attempt outlasts the election of a new leader. */
static bool
call (const struct cluster *cluster, const char *path,
      struct schema_ref request, struct gateway_answer *answer)
{
  for (int i = 0; i < 2; i++)
    if (etcd_structs_ask (cluster->etcd, path, request,
                          AS (gateway_answer, answer)))
      return true;
  complain_advise (
    ADVISE ({ ADVICE_START_HOSTS, "" }, { ADVICE_REPAIR, "" },
            { ADVICE_REMOVE_ANY_LOST, "" }),
    "the cluster's etcd has no quorum, or cannot be reached (%s).",
    etcd_last_reason (cluster->etcd));
  return false;
}

/* A removal retires its hosts before it freezes the record. */
struct advice *
cluster_advise_unfinished (const struct cluster *cluster)
{
  CLEANUP_FREE char *retired = NULL;

  volume_foreach_other (node, cluster->pair)
    if (record_find_name (node->name) == NULL)
      format_append (&retired, retired != NULL ? " %s" : "%s", node->name);
  if (retired != NULL)
    return ADVISE ({ ADVICE_CONTINUE_REMOVAL, retired });
  return ADVISE ({ ADVICE_CONTINUE_CHANGE, "" });
}

/* STORED is this host's copy from before the read. */
static bool
check_record (const struct cluster *cluster,
              const struct cluster_record *stored)
{
  uint64_t revision = cluster->record.revision;
  bool is_old = revision == 0 || revision < stored->revision;

  if (is_old && stored->is_frozen)
    complain_advise (cluster_advise_unfinished (cluster), UNFINISHED);
  else if (is_old)
    complain_advise (ADVISE ({ ADVICE_REPAIR, "" }),
                     "etcd has lost the cluster's record, or has an old one.");
  else if (cluster->record.format != 1)
    complain ("the cluster's record needs a newer duet.  Upgrade this host.");
  else if (!cluster_record_has_host (&cluster->record, cluster->me))
    complain ("this machine is not among the cluster's hosts.  See \"Replace a "
              "host\" in docs/operate.md.");
  else
    return true;
  return false;
}

/* STORED is the key from etcd, and TEXT its value. */
static void
take_report (struct cluster *cluster, const struct gateway_key *stored,
             const char *text)
{
  struct report report = { .stamp = strtoull (stored->mod_revision, NULL, 10) };

  if (!report_pack_decode (text, &report)) {
    report_clear (&report);
    return;
  }
  if (strcmp (report.host, cluster->me) == 0)
    snprintf (cluster->lease, GATEWAY_NUMBER, "%s", stored->lease);
  vector_add (&cluster->reports, report);
}

/* Reads the keys from FIRST on.  The record is the last one. */
static bool
read_unchecked (struct cluster *cluster, const char *first)
{
  CLEANUP_FREE char *start = gateway_encode (first),
                    *end = gateway_encode (FOLDER_END);
  CLEANUP_FREE char *record_key = gateway_encode (RECORD_KEY);
  struct gateway_key range = { .key = start, .range_end = end };
  AUTO (gateway_answer, answer) = {};
  bool answers = call (cluster, "/v3/kv/range", AS (gateway_key, &range),
                       &answer);

  /* No caller may act on an edit that was not stored. */
  cluster_record_clear (&cluster->record);
  cluster->reads++;
  reports_clear (&cluster->reports);
  cluster->lease[0] = '\0';
  vector_foreach (stored, answer.keys) {
    CLEANUP_FREE char *text = gateway_decode (stored->value);

    if (strcmp (stored->key, record_key) != 0)
      take_report (cluster, stored, text);
    else {
      schema_read (AS (cluster_record, &cluster->record), text);
      snprintf (cluster->revision, GATEWAY_NUMBER, "%s", stored->mod_revision);
    }
  }
  return answers;
}

static bool
read_from (struct cluster *cluster, const char *first)
{
  AUTO (cluster_record, stored) = cluster_record_load ();

  if (!read_unchecked (cluster, first) || !check_record (cluster, &stored))
    cluster_record_clear (&cluster->record);
  return cluster->record.exists;
}

bool
cluster_read (struct cluster *cluster)
{
  return read_from (cluster, FOLDER);
}

bool
cluster_answers_at (const char *urls)
{
  CLEANUP_CLUSTER struct cluster member = { .pair = NULL };

  complain_silence (true);
  bool good = urls != NULL &&
    cluster_connect (&member, conf_files_read_pair (), urls) &&
    read_from (&member, RECORD_KEY);

  complain_silence (false);
  return good;
}

/* Stores RECORD if its key still has this REVISION. */
static enum etcd_outcome
swap (const struct cluster *cluster, const char *revision,
      const struct cluster_record *record)
{
  CLEANUP_FREE char *text = schema_dump (AS (cluster_record, record));
  CLEANUP_FREE char *key = gateway_encode (RECORD_KEY),
                    *value = gateway_encode (text);
  struct gateway_test test = { key, "MOD", "EQUAL", .mod_revision = revision };
  struct gateway_key put = { .key = key, .value = value };
  AUTO (gateway_answer, answer) = {};

  if (!call (cluster, "/v3/kv/txn", GATEWAY_PUT_IF (&test, &put), &answer))
    return ETCD_UNKNOWN;
  return answer.has_succeeded ? ETCD_DONE : ETCD_CONFLICT;
}

/* Sets NEXT to the next record, with the id CHANGE.  Keeps the present one. */
static bool
edit_copy (struct cluster *cluster, const char *change,
           bool (*edit) (struct cluster *, void *), void *argument,
           struct cluster_record *next)
{
  struct cluster_record present = cluster->record;

  if (present.is_frozen)
    return fail_advising (false, cluster_advise_unfinished (cluster),
                          UNFINISHED);
  cluster_record_set (next, &present);
  next->revision++;
  strings_clear (&next->changes);
  lists_add_text (&next->changes, "%s", change);
  vector_foreach (id, present.changes)
    if (next->changes.count < LAST_CHANGES)
      lists_add_text (&next->changes, "%s", *id);
  cluster->record = *next;
  bool is_edited = edit (cluster, argument);

  *next = cluster->record;
  cluster->record = present;
  return is_edited;
}

/* A transaction that was sent twice conflicts with itself.  The id of the
 * change tells that from a conflict with another host.
 */
bool
cluster_update (struct cluster *cluster,
                bool (*edit) (struct cluster *, void *), void *argument)
{
  char change[ID_TEXT];

  id_text ((uint64_t) arc4random () << 32 | arc4random (), change);
  for (int i = 0; i < CONFLICTS; i++) {
    AUTO (cluster_record, next) = {};

    if (!cluster_read (cluster))
      return i > 0 &&
        fail_with (false,
                   "the change may still take effect: see duetctl list.");
    if (lists_has_text (cluster->record.changes, change))
      return true;
    if (!edit_copy (cluster, change, edit, argument, &next))
      return false;
    enum etcd_outcome outcome = swap (cluster, cluster->revision, &next);

    if (outcome == ETCD_DONE) {
      /* The edit may have built the view from NEXT. */
      cluster_record_clear (&cluster->record);
      cluster->record = next;
      next = (struct cluster_record){};
      return true;
    }
    i += outcome == ETCD_UNKNOWN ? CONFLICTS / 3 : 0;
    run_sleep_ms (arc4random_uniform (50));
  }
  return fail_advising (
    false, ADVISE ({ ADVICE_REPEAT, "" }),
    "etcd has not confirmed the change.  Check duetctl list.");
}

void
cluster_repeat_freeze (struct cluster *cluster)
{
  AUTO (cluster_record, stored) = cluster_record_load ();

  if (!stored.is_frozen || !read_unchecked (cluster, RECORD_KEY))
    return;
  AUTO (cluster_record, record) = cluster->record;

  cluster->record = (struct cluster_record){};
  if (!record.exists || record.is_frozen || record.revision >= stored.revision)
    return;
  record.revision++;
  record.is_frozen = true;
  swap (cluster, cluster->revision, &record);
}

bool
cluster_seed (struct cluster *cluster, const struct cluster_record *record)
{
  return swap (cluster, "0", record) != ETCD_UNKNOWN && cluster_read (cluster);
}

/* Each member syncs its disk for a new lease and for its expiry, but not for a
 * renewal.  That comes last, because a full etcd still renews leases, and would
 * keep an outdated report alive.
 */
static bool
renew_report (const struct cluster *cluster, const struct gateway_key *put)
{
  return put->lease[0] != '\0' &&
    etcd_structs_ask (cluster->etcd, "/v3/kv/put", AS (gateway_key, put),
                      NO_STRUCT) &&
    etcd_renew_lease (cluster->etcd, put->lease);
}

void
cluster_note_report (struct cluster *cluster, const struct report *report)
{
  struct report *own = vector_find (cluster->reports, host, cluster->me);

  if (own == NULL) {
    vector_add (&cluster->reports, (struct report){});
    own = &cluster->reports.at[cluster->reports.count - 1];
  }
  report_set (own, report);
  own->was_packed = report->was_packed;
  own->stamp = 0;
}

bool
cluster_report (struct cluster *cluster, struct report *report)
{
  CLEANUP_FREE char *text = report_pack_encode (report, cluster->record.hosts,
                                                cluster->reports);
  CLEANUP_FREE char *key = gateway_encode (
    files_text (FOLDER "%s", cluster->me));
  CLEANUP_FREE char *value = gateway_encode (text);
  struct gateway_key put = { .key = key,
                             .value = value,
                             .lease = cluster->lease };
  struct gateway_lease wanted = { .seconds = REPORT_S };
  AUTO (gateway_answer, granted) = {};
  AUTO (gateway_answer, unused) = {};

  cluster_note_report (cluster, report);
  if (renew_report (cluster, &put))
    return true;
  put.lease = granted.lease;
  return call (cluster, "/v3/lease/grant", AS (gateway_lease, &wanted),
               &granted) &&
    call (cluster, "/v3/kv/put", AS (gateway_key, &put), &unused);
}

void
cluster_read_generation (struct cluster *cluster, const char *id,
                         struct place_generation *generation)
{
  struct arbiter_value value;
  struct etcd_value text;
  bool is_known = etcd_read (cluster->etcd,
                             files_text (CLUSTER_PREFIX "%s", id),
                             &text) == ETCD_DONE &&
    arbiter_parse (&text, &value);

  generation->of_key = is_known ? value.gen.id : 0;
  generation->members = !is_known ? 0 : value.members[1] != 0 ? 2 : 1;
}
