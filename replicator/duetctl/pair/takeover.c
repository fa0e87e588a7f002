/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * takeover.c: "duetctl take --other-host".  A cluster manager reports what it
 * knows of the other host.  The command decides whether this host can use the
 * current data of a volume, and takes the volume over if that is necessary.
 *
 * Nodes without a connection cannot tell each other which copy is newer.  So
 * the cluster stores a record for each host that has written alone:
 *
 *   NAME [VOLUME-ID GENERATION-ID]
 *
 * A record without ids is stored before a takeover, when the new generation is
 * not known yet.  A lock of the cluster could not replace the records, because
 * it expires even if its owner still writes.
 */
#include <errno.h>
#include <stdarg.h>
#include <unistd.h>

#include "duetctl/host/metadata.h"
#include "duetctl/host/pool-health.h"
#include "base/clock.h"
#include "duetctl/backup/snapshot.h"
#include "duetctl/host/task.h"
#include "duetctl/status/clients.h"
#include "duetctl/volume/create.h"
#include "exportname.h"
#include "health/node-findings.h"
#include "net/socketfile.h"
#include "pair.h"

enum {
  MESSAGE = 1024,
  RECORD = 256,
  POLL_MS = 100,
  START_MS = 10000,   /* for the node to open its control socket */
  CONNECT_MS = 10000, /* for the nodes to connect after a host has started */
  NOTICE_MS = 5000,   /* for a node or proxy to notice a lost connection */
  PROBLEM_MS = 2000,  /* a shorter problem is not reported */
};

/* No volume has this name. */
#define RECORDS_LOCK ".records"

enum action { ACTION_NONE, ACTION_TAKE, ACTION_FENCE, ACTION_REFUSE };
static const char *const action_names[] = { "none", "take", "fence", "refuse" };

struct takeover {
  const struct takeover_request *request;
  const char *name, *own_name, *other_name;
  struct volume_conf *conf;
  char *socket;
  bool is_refresh;
  bool is_pool_missing; /* so the node of this host does not run */
  /* Set by examine: */
  struct node_status status;                     /* of the node on this host */
  char own_record[RECORD], other_record[RECORD]; /* "": none */
  bool has_quorum, is_connected, is_free, is_held_here, is_held_there;
  bool is_outdated; /* according to the other host's record */
  enum action action;
  /* Set by refuse: */
  const char *cause;
  char message[MESSAGE];
};

/* ---------------------------------------------------------------- records */

/* False also if the metadata cannot be read. */
static bool
has_generation (const char *name, const struct volume_conf *conf,
                const char *generation)
{
  CLEANUP_FREE char *file = volume_file (name, conf);
  char id[ID_TEXT];
  struct gen_record record;
  bool has = false;

  if (file != NULL && metadata_read (conf, file, &record))
    for (uint32_t i = 0; i < record.history_count; i++)
      has |= strcmp (id_text (record.history[i].gen.id, id), generation) == 0;
  return has;
}

/* A host that fails cannot remove its records.  So a record does not count if
 * this copy was resynced after the record's generation.  The record of another
 * volume with this name counts, because this host may have missed a deletion.
 */
static bool
is_outdated (const struct takeover *takeover)
{
  const char *record = takeover->other_record;
  char generation[ID_TEXT];

  return record[0] != '\0' &&
    (sscanf (record, "%*s %*s %16s", generation) != 1 ||
     !has_generation (takeover->name, takeover->conf, generation));
}

/* Returns the record that this host needs now, or NULL for none.  The caller
 * frees it.
 */
static char *
own_record (const struct takeover *takeover)
{
  const char *old = takeover->own_record;
  const struct node_status *node = &takeover->status;
  size_t members = node->state.members;
  bool is_newer = takeover->request->writing || node->may_have_written_alone ||
    (old[0] != '\0' && takeover->is_held_here);

  if (members > 1 || takeover->status.state.state == STATE_SYNCING)
    return NULL;
  /* If this copy is lost and has no members, the other one stays outdated. */
  if (members == 0 ||
      (takeover->status.state.state != STATE_SOLO && !node->overrules))
    return old[0] != '\0' ? lists_copy_text (old) : NULL;
  if (!is_newer)
    return NULL;
  return format_text ("%s %s %s", takeover->name, node->volume_id,
                      node->generation.id);
}

/* --------------------------------------------------------------- decision */

static enum action __attribute__ ((format (printf, 3, 4)))
refuse (struct takeover *takeover, const char *cause, const char *format, ...)
{
  va_list arguments;

  takeover->cause = cause;
  va_start (arguments, format);
  vsnprintf (takeover->message, MESSAGE, format, arguments);
  va_end (arguments);
  return ACTION_REFUSE;
}

/* Returns what this host has to do before it uses its own, current copy. */
static enum action
use_own_copy (const struct takeover *takeover)
{
  bool serves = takeover->status.state.is_ready;

  if (takeover->request->other == OTHER_FENCED && !takeover->is_connected &&
      (!serves || takeover->is_held_there))
    return ACTION_FENCE;
  return serves ? ACTION_NONE : ACTION_TAKE;
}

static enum action
decide_diverged (struct takeover *takeover)
{
  if (takeover->is_outdated)
    return refuse (takeover, "diverged",
                   "the copies have diverged, and the copy of this host is "
                   "outdated.  Run the guest on %s, or give up this copy, and "
                   "lose the writes that only it has: duetctl discard %s",
                   takeover->other_name, takeover->name);
  if (takeover->status.state.is_ready &&
      (takeover->status.overrules || takeover->own_record[0] != '\0'))
    return use_own_copy (takeover);
  return refuse (
    takeover, "diverged",
    "the copies have diverged, and the cluster does not know "
    "which one is current.  Run \"duetctl discard %s\" on the host whose copy "
    "you give up.  The writes that only that copy has are lost.",
    takeover->name);
}

/* May this host take the volume without a link, although the other host runs?
 * The application belongs to this host, so the other host does not start it.
 * If the other host has written alone before, it is the holder or has a record.
 * The node and the witness still check the request, because it has no --fence.
 */
static bool
may_take_without_link (const struct takeover *takeover)
{
  return takeover->request->writing && takeover->status.is_exclusive &&
    (takeover->is_held_here || takeover->is_free);
}

#define OUTDATED                                               \
  "%s has served this volume alone, so that the copy of this " \
  "host is outdated.  "

static enum action
decide_disconnected (struct takeover *takeover)
{
  const char *records = takeover->request->records;
  const char *other = takeover->other_name;
  bool serves = takeover->status.state.is_ready;
  /* If the other host has lost the newer copy, the link is not the cause. */
  bool is_online = takeover->request->other == OTHER_ONLINE &&
    !(takeover->is_outdated &&
      takeover->status.reason == REASON_BLANK_THERE_NOT_CHOSEN);

  if (!serves && is_online && !may_take_without_link (takeover))
    return refuse (takeover, "link",
                   "the replication link to %s is interrupted, and %s may use "
                   "the volume.  Repair the link.",
                   other, other);
  if (!serves && takeover->request->other == OTHER_OFFLINE)
    return refuse (takeover, "not-fenced",
                   "%s is offline, and the guest still belongs to it.  Make "
                   "sure that %s is off, and move the guest's configuration to "
                   "this host.",
                   other, other);
  if (takeover->is_outdated && is_online)
    return refuse (takeover, "outdated",
                   OUTDATED "Repair the replication link.", other);
  if (takeover->is_outdated)
    return refuse (
      takeover, "outdated",
      OUTDATED "Start %s.  If its data is lost, delete the records: %s%s",
      other, other, records != NULL ? records : "those of ", other);
  return use_own_copy (takeover);
}

static enum action
decide (struct takeover *takeover)
{
  const char *other = takeover->other_name;
  bool has_failed = takeover->status.state.state == STATE_FAILED;
  bool has_diverged = takeover->status.state.state == STATE_DIVERGED;

  if (has_failed && takeover->request->need != NEED_DATA)
    return refuse (takeover, "unusable",
                   "the copy of this host is unusable (%s).  Repair it, or "
                   "move the guest to %s.",
                   REASON_OF (&takeover->status), other);
  /* Connected nodes know which copy is current.  If this copy is being resynced
   * or has failed, the proxy uses the other host's node.
   */
  if ((takeover->is_connected && !has_diverged) ||
      (has_failed && takeover->request->other == OTHER_ONLINE))
    return ACTION_NONE;
  if (has_failed || takeover->status.state.state == STATE_SYNCING)
    return refuse (takeover, "unusable",
                   "the copy of this host is unusable (%s), and there is no "
                   "connection to %s.  Start %s, or repair the replication "
                   "link.",
                   REASON_OF (&takeover->status), other, other);
  if (!takeover->has_quorum)
    return refuse (takeover, "no-quorum",
                   "there is no connection to %s or the copies have diverged, "
                   "and this host has no quorum.  Restore the quorum.",
                   other);
  return has_diverged ? decide_diverged (takeover)
                      : decide_disconnected (takeover);
}

/* Copies the record of HOST, or else GIVEN, to RECORD. */
static void
read_record (struct takeover *takeover, const char *host, const char *given,
             char record[RECORD])
{
  const char *prefix = takeover->request->records;
  AUTO (pairs, all) = {};

  takeover->has_quorum &= prefix == NULL || records_read (prefix, host, &all);
  const char *found = given != NULL ? given : lists_get (all, takeover->name);

  snprintf (record, RECORD, "%s", found != NULL ? found : "");
}

static bool
is_pool_down (const struct takeover *takeover, char *why)
{
  return pool_health_is_down (takeover->conf, pools_of_volume (takeover->conf),
                              why);
}

/* Without its pool, this host can use only the other host's copy. */
static enum action
decide_without_pool (struct takeover *takeover)
{
  const char *other = takeover->other_name;
  char why[POOL_WHY] = "";

  is_pool_down (takeover, why);
  if (takeover->request->need != NEED_DATA)
    return refuse (takeover, "unusable", "%s, or move the guest to %s.", why,
                   other);
  if (takeover->own_record[0] != '\0')
    return refuse (takeover, "unusable",
                   "this host has served the volume alone, so that the copy of "
                   "%s is outdated.  Its own copy is missing: %s.",
                   other, why);
  if (takeover->request->other != OTHER_ONLINE)
    return refuse (takeover, "unusable", "%s, or start %s.", why, other);
  return ACTION_NONE;
}

/* With --json, this status has only one key. */
static struct node_status
describe_missing_node (const struct takeover *takeover)
{
  struct node_status status = {};
  bool is_exclusive = take_is_exclusive (takeover->conf, &status);

  schema_read (AS (node_status, &status),
               is_exclusive ? "{\"exclusive\": true}"
                            : "{\"exclusive\": false}");
  return status;
}

/* Queries the node, reads the records, and decides. */
static int
examine (struct takeover *takeover)
{
  const struct takeover_request *request = takeover->request;
  const char *holder;
  int status = EXIT_OK;

  node_status_clear (&takeover->status);
  takeover->status = takeover->is_pool_missing
    ? describe_missing_node (takeover)
    : ask_for_status (takeover->socket, &status);
  holder = takeover->status.holder.host;
  takeover->is_connected = takeover->status.state.is_connected;
  takeover->is_free = holder[0] == '\0';
  takeover->is_held_here = take_is_held_here (takeover->conf,
                                              &takeover->status);
  takeover->is_held_there = names_is_holder (takeover->other_name, holder);
  takeover->has_quorum = !request->no_quorum;
  read_record (takeover, takeover->own_name, request->own_record,
               takeover->own_record);
  read_record (takeover, takeover->other_name, request->other_record,
               takeover->other_record);
  takeover->is_outdated = is_outdated (takeover);
  takeover->cause = NULL;
  takeover->action = takeover->is_pool_missing ? decide_without_pool (takeover)
                                               : decide (takeover);
  return status;
}

/* With --records, waits for a node that is about to start.  The state of its
 * unit does not show that, because a new volume's configuration comes first.
 */
static void
await_node (const struct takeover *takeover)
{
  uint64_t until_ms = clock_ms () + START_MS;

  while (takeover->request->records != NULL && !takeover->is_pool_missing &&
         clock_ms () < until_ms) {
    CLEANUP_CLOSE int fd = socketfile_connect (takeover->socket, 0);

    if (fd != -1 || (errno != ENOENT && errno != ECONNREFUSED))
      return;
    run_sleep_ms (POLL_MS);
  }
}

/* Waits until the node agrees with the cluster.  That the other host is online
 * is awaited only with --records.
 */
static int
examine_patiently (struct takeover *takeover)
{
  bool is_online = takeover->request->other == OTHER_ONLINE;
  uint64_t until_ms = clock_ms () + (is_online ? CONNECT_MS : NOTICE_MS);
  int status;

  while ((status = examine (takeover)) == EXIT_OK &&
         (takeover->request->records != NULL || !is_online) &&
         clock_ms () < until_ms &&
         takeover->status.state.state != STATE_FAILED &&
         !takeover->is_pool_missing &&
         (is_online ? takeover->action != ACTION_NONE : takeover->is_connected))
    run_sleep_ms (POLL_MS);
  if (status != EXIT_OK || is_online || !takeover->is_connected)
    return status;
  /* The node may need longer to notice, so only a frame refutes the cluster. */
  AUTO (node_status, confirmed) = present_status (takeover->socket, &status);

  return status == EXIT_OK ? examine (takeover) : status;
}

/* ----------------------------------------------------------------- actions */

/* The first record counts: a fenced host that returns with its own writes gets
 * no record if the other host has one.
 */
static int
store_records (const struct takeover *takeover, bool takes_over)
{
  const char *prefix = takeover->request->records, *name = takeover->name;
  CLEANUP_FREE char *record = own_record (takeover);
  int status;

  if (takes_over)
    return takeover->own_record[0] != '\0'
      ? EXIT_OK
      : records_set (prefix, takeover->own_name, name, name);
  if (record == NULL)
    return records_set (prefix, takeover->own_name, name, "");
  if (takeover->is_outdated)
    return EXIT_OK;
  status = records_set (prefix, takeover->own_name, name, record);
  /* A node remembers only its last generations, so an obsolete record of a
   * failed host would count again later.
   */
  if (status == EXIT_OK && takeover->request->other != OTHER_ONLINE)
    status = records_set (prefix, takeover->other_name, name, "");
  return status;
}

/* May another process be about to take the volume over? */
static bool
is_taking_over (const struct takeover *takeover)
{
  return strcmp (takeover->own_record, takeover->name) == 0 &&
    !takeover->is_connected && takeover->status.state.state == STATE_CANDIDATE;
}

/* Examines the volume again, and stores its records.  A healthy volume, or a
 * node that does not answer, never holds the lock or waits for it.
 */
static int
update (struct takeover *takeover, bool takes_over)
{
  CLEANUP_CLOSE int lock = -1;
  int status = examine (takeover);

  if (status != EXIT_OK || takeover->request->records == NULL ||
      takeover->request->no_quorum || takeover->is_pool_missing ||
      (takeover->status.state.is_in_sync && takeover->own_record[0] == '\0'))
    return status;
  lock = task_lock (RECORDS_LOCK, false);
  status = lock != -1 ? examine (takeover) : EXIT_REFUSED;
  if (status != EXIT_OK || (takeover->is_refresh && is_taking_over (takeover)))
    return status;
  return store_records (takeover, takes_over);
}

/* Checks that no program on the other host has the volume open.  The nodes
 * cannot tell that reliably, because a proxy reconnects after a switchover.
 */
static bool
check_unused_there (const struct takeover *takeover)
{
  const char *name = takeover->name, *other = takeover->other_name;
  const char *via = takeover->request->peer_via;
  AUTO (clients, there) = {};

  if (takeover->request->other != OTHER_ONLINE || via == NULL)
    return true;

  bool answers = clients_ask_host (&there, name, via,
                                   volume_other_node (takeover->conf));

  if (there.at[0].to_proxy > 0)
    complain ("%s is in use on %s.  Stop its guest first.", name, other);
  else if (!answers && takeover->is_held_there)
    complain ("%s may be in use on %s, which holds it and does not report its "
              "clients.  Check ssh to %s.",
              name, other, other);
  else
    return true;
  return false;
}

static int
promote (const struct takeover *takeover)
{
  return ask_promote (takeover->socket, false, NO_STRUCT);
}

/* Makes this host the holder, or lets its node serve alone. */
static int
take (struct takeover *takeover)
{
  struct export_description holder;
  int status = takeover->action != ACTION_NONE && !takeover->status.is_exclusive
    ? promote (takeover)
    : take_ask (takeover->name,
                takeover->action == ACTION_FENCE ? EXPORTNAME_FENCE
                                                 : EXPORTNAME_TRY,
                &holder);
  int stored = update (takeover, false);

  return status != EXIT_OK ? status : stored;
}

static int
report_refusal (const struct takeover *takeover)
{
  return fail_with (EXIT_REFUSED, "%s: %s", takeover->name, takeover->message);
}

/* Does what was decided.  Each step decides again, and may refuse. */
static int
carry_out (struct takeover *takeover)
{
  const struct takeover_request *request = takeover->request;
  bool takes_over = takeover->action != ACTION_NONE;
  int status = EXIT_OK;

  if (request->if_unused && take_has_client (takeover->name, NOTICE_MS))
    return fail_with (EXIT_REFUSED,
                      "%s is in use on this host.  Stop its guest first.",
                      takeover->name);
  if ((takes_over || request->if_unused) && !check_unused_there (takeover))
    return EXIT_REFUSED;
  /* The record comes first, in case this host fails during the takeover. */
  if (takes_over && (status = update (takeover, true)) != EXIT_OK)
    return status;
  /* The update decides again, but the volume was not taken in any case. */
  if (takeover->action == ACTION_REFUSE) {
    status = report_refusal (takeover);
    update (takeover, false);
    return status;
  }
  if (takeover->action != ACTION_NONE ||
      (request->if_needed && take_is_needed (takeover->name)))
    status = take (takeover);
  else if (takes_over || request->if_needed)
    status = update (takeover, false);
  if (status == EXIT_OK && takeover->cause == NULL &&
      request->need == NEED_PRIMARY)
    status = switchover_here (takeover->socket, &takeover->status.state);
  return status;
}

/* Returns the problems that leave the data with fewer than two copies.  Nodes
 * that have just started or changed roles get a moment to resolve them.
 */
static struct findings
find_problems (const struct takeover *takeover)
{
  /* Only the first two concern a snapshot. */
  static const char *const kinds[] = { PROBLEM_ONE_COPY,  PROBLEM_LOST,
                                       PROBLEM_DEGRADED,  PROBLEM_DIVERGED,
                                       PROBLEM_DIFFERENT, PROBLEM_UNREADABLE };
  const struct takeover_request *request = takeover->request;
  size_t count = request->snapshot != NULL ? 2 : sizeof kinds / sizeof *kinds;
  struct findings found = { NULL };
  char why[POOL_WHY];

  if (is_pool_down (takeover, why)) {
    findings_note (&found, FINDING_DEGRADED, why);
    return found;
  }
  for (uint64_t until_ms = clock_ms () + PROBLEM_MS;; run_sleep_ms (POLL_MS)) {
    AUTO (node_status, status) = ask_status_quietly (takeover->socket);
    CLEANUP_FINDINGS struct findings all = status.exists
      ? node_findings_list (&status)
      : (struct findings){ NULL };

    findings_free (&found);
    for (size_t i = 0; i < count; i++)
      if (findings_find (&all, kinds[i], NULL) != NULL)
        findings_add (&found, findings_find (&all, kinds[i], NULL), "");
    if (found.first == NULL || request->other != OTHER_ONLINE ||
        clock_ms () > until_ms)
      return found;
  }
}

/* ------------------------------------------------------------ entry points */

static int
begin (struct takeover *takeover)
{
  const struct conf_node *other;
  char host[CONF_HOST];

  if (!volume_check_exists (takeover->name)) {
    complain ("a volume that was created while this host was away arrives"
              " within a minute after both hosts are running.");
    return EXIT_NO_VOLUME;
  }
  takeover->conf = volume_read_conf (takeover->name);
  other = volume_other_node (takeover->conf);
  if (other == NULL) {
    complain ("%s: this host is not one of two nodes of the volume.  See: "
              "duetctl check %s",
              takeover->name, takeover->name);
    return EXIT_REFUSED;
  }
  takeover->other_name = other->name;
  takeover->own_name =
    takeover->conf->nodes[conf_this_node (takeover->conf, host)].name;
  takeover->socket = volume_control (takeover->name, takeover->conf);
  takeover->is_pool_missing = is_pool_down (takeover, NULL) &&
    access (takeover->socket, F_OK) == -1;
  return EXIT_OK;
}

static int
end (struct takeover *takeover, int status)
{
  node_status_clear (&takeover->status);
  free (takeover->socket);
  conf_free (takeover->conf);
  return status;
}

static int
make_usable (struct takeover *takeover)
{
  const char *name = takeover->name, *snapshot = takeover->request->snapshot;
  CLEANUP_FREE char *proxy = format_text (PROXY_SOCKET, name);
  int status = snapshot != NULL
    ? snapshot_check_readable (takeover->socket, name, snapshot)
    : examine_patiently (takeover);

  if (status != EXIT_OK || takeover->request->dry_run)
    return status;
  if (snapshot == NULL && takeover->cause == NULL &&
      (status = carry_out (takeover)) != EXIT_OK)
    return status;
  if (takeover->cause != NULL)
    return report_refusal (takeover);
  return access (proxy, F_OK) == 0 || units_start_proxy (name) ? EXIT_OK
                                                               : EXIT_REFUSED;
}

int
takeover_run (const struct takeover_request *request, const char *volume,
              struct takeover_result *result)
{
  struct takeover takeover = { .request = request, .name = volume };
  int status = begin (&takeover);

  if (status == EXIT_OK) {
    await_node (&takeover);
    status = make_usable (&takeover);
  }
  if (status == EXIT_OK && result != NULL) {
    *result = (struct takeover_result){
      .exists = true,
      .action = lists_copy_text (action_names[takeover.action]),
      .cause = lists_copy_text (takeover.cause),
      .message = takeover.cause != NULL ? lists_copy_text (takeover.message)
                                        : NULL,
      .is_outdated = takeover.is_outdated,
      .record = own_record (&takeover),
    };
    if (!request->dry_run)
      result->problems = find_problems (&takeover);
    node_status_set (&result->status, &takeover.status);
  }
  return end (&takeover, status);
}

/* The records of a deleted volume must not count for the next one of its name.
 * If this host only lacks the volume, an offline host keeps its record.  An
 * online host stores it again.
 */
static int
remove_records (const struct takeover_request *request,
                const struct volume_conf *pair, const char *volume)
{
  bool removes_both = request->other == OTHER_ONLINE ||
    task_exists (volume, TASK_DELETE);
  CLEANUP_CLOSE int lock = task_lock (RECORDS_LOCK, false);
  int status = lock != -1 ? EXIT_OK : EXIT_REFUSED;

  for (int i = 0; i < pair->node_count && status == EXIT_OK; i++)
    if (removes_both || &pair->nodes[i] != volume_other_node (pair))
      status = records_set (request->records, pair->nodes[i].name, volume, "");
  return status;
}

int
takeover_refresh (const struct takeover_request *request,
                  const struct volume_conf *pair, const char *volume)
{
  struct takeover takeover = { .request = request,
                               .name = volume,
                               .is_refresh = true };
  int status;

  if (!is_volume (volume))
    return remove_records (request, pair, volume);
  /* "duetctl list" reports a node that does not answer.  Its record stays. */
  complain_collect (true);
  if ((status = begin (&takeover)) == EXIT_OK)
    status = update (&takeover, false);
  CLEANUP_FREE char *error = complain_take ();
  complain_collect (false);
  if (!takeover.status.exists)
    status = EXIT_OK;
  else if (status != EXIT_OK)
    complain ("%s", error);
  /* Beside a blank peer, a node waits for a client to confirm that its copy is
   * current.  A stopped guest is no client, so the records confirm it.
   */
  else if (takeover.has_quorum && !takeover.is_outdated &&
           takeover.status.reason == REASON_BLANK_THERE_NOT_CHOSEN)
    status = promote (&takeover);
  return end (&takeover, status);
}
