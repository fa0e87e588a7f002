/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * members.c: changes the members of etcd through its member API.
 *
 * A lost member is removed.  Its successor joins as a learner, and is promoted
 * when it has the data.  No progress is recorded: each step follows from etcd's
 * list of members, so any host can continue.  A key with a lease lets one host
 * act at a time.
 */
#include "arbiter/arbiter.h"
#include "base/clock.h"
#include "conf/uri.h"
#include "duetctl/host/maintenance.h"
#include "duetctl/decide/etcd-plan.h"
#include "duetctl/host/task.h"
#include "duetctl/output/waiting.h"
#include "duetctl/run/reach.h"
#include "duetctl/apply/apply.h"
#include "members.h"
#include "duetctl/host/world-store.h"

#define LOCK_KEY CLUSTER_PREFIX "members-lock"

enum {
  LOCK_S = 120,
  RETRY_MS = 500,
  CHANGE_MS = 30000,  /* etcd refuses a change while its members reconnect */
  FAILED_MS = 300000, /* a host that has failed gets no member for so long */
  STEPS_MAX = 3 * HOSTS_MAX,
};

/* The part WORLD_VOTERS. */
struct members_state {
  struct counts failed; /* by host: until when it gets no member */
  struct counts silent; /* by member: since when it has not answered */
  const char *failure;  /* NULL, or why a lost member is not replaced */
};

#define SELF members_state
SCHEMA_DECLARE (members_state);
SCHEMA_STRUCT (members_state, OBJECT, FIELD_OF (counts, failed, "failed"),
               FIELD_OF (counts, silent, "silent"),
               FIELD (failure, "failure", .keeps_null = true));
#undef SELF

struct members {
  struct cluster *cluster; /* it has the list from etcd */
  struct instance instance;
  bool is_commanded;
  struct members_state state;
  struct etcd_view view;
  char *credentials; /* for the next member */
  int prepared;      /* the host that they are for */
};

#define CLEANUP_MEMBERS __attribute__ ((cleanup (close_members)))

#define node_of(members, host) \
  calls_node ((members)->cluster, view_host ((members)->cluster, host))
#define member_at(members, i) (&(members)->cluster->members.at[i])

static void
close_members (struct members *members)
{
  members_state_clear (&members->state);
  free (members->credentials);
}

/* Returns false if duet has not installed the etcd of this cluster. */
static bool
open_members (struct members *members, struct cluster *cluster,
              bool is_commanded)
{
  *members = (struct members){ .cluster = cluster,
                               .is_commanded = is_commanded,
                               .prepared = NO_HOST };
  if (!is_commanded)
    world_file_load (WORLD_VOTERS, AS (members_state, &members->state));
  return instance_read (conf_value (cluster->pair, "etcd-ca"),
                        &members->instance);
}

static struct remote_target
target_of (const struct members *members, int host)
{
  const struct cluster *cluster = members->cluster;

  if (host == view_index (cluster, cluster->me))
    return (struct remote_target){ .via = NULL };
  return (struct remote_target){ .via = volume_via (cluster->pair),
                                 .node = node_of (members, host) };
}

/* ----------------------------------------------------------------- the view */

struct gateway_members
members_list (struct etcd *etcd)
{
  AUTO (gateway_answer, answer) = {};
  struct gateway_members list;

  etcd_structs_ask_members (etcd, "list",
                            AS (gateway_member, &(struct gateway_member){}),
                            AS (gateway_answer, &answer));
  list = answer.members;
  answer.members = (struct gateway_members){};
  return list;
}

/* A member that has never started has only the URLs for its peers.  Its port
 * for clients is the one before.
 */
static void
append_client_urls (char **text, const struct gateway_member *member)
{
  vector_foreach (one, member->peer_urls) {
    const char *url = *one;
    const char *colon = strrchr (url, ':');

    if (colon != NULL)
      format_append (text, "%s%.*s:%lu", *text != NULL ? "," : "",
                     (int) (colon - url), url,
                     strtoul (colon + 1, NULL, 10) - 1);
  }
}

static int
find_host (const struct members *members, const struct gateway_member *member)
{
  const char *name = member->name;
  CLEANUP_FREE char *urls = NULL;

  append_client_urls (&urls, member);
  for (int i = 0; i < members->view.host_count; i++) {
    const struct conf_node *node = node_of (members, i);
    CLEANUP_FREE char *own = node != NULL ? instance_select_urls (urls, node)
                                          : NULL;

    if (name[0] != '\0' ? names_is_host (name, view_name (members->cluster, i))
                        : own != NULL)
      return i;
  }
  return NO_HOST;
}

static bool
answers (const struct gateway_member *member)
{
  CLEANUP_FREE char *urls = NULL;

  append_client_urls (&urls, member);
  return cluster_answers_at (urls);
}

static void
describe_host (struct members *members, int host)
{
  const struct cluster *cluster = members->cluster;
  struct etcd_view *view = &members->view;
  const char *id = view_host (cluster, host);
  const struct conf_node *node = node_of (members, host);
  CLEANUP_FREE char *listed = node != NULL
    ? instance_select_urls (conf_value (cluster->pair, "etcd"), node)
    : NULL;

  view->hosts[host] = view_describe_host (cluster, cluster_host (cluster, id));
  /* A host that pair.conf lacks cannot be reached.  A command also tries the
   * hosts that have no report yet.
   */
  if (node == NULL)
    view->hosts[host].is_up = FACT_NO;
  else if (members->is_commanded)
    view->hosts[host].is_up = FACT_YES;
  view->has_failed[host] = clock_ms () <
    lists_get_count (members->state.failed, id);
  view->is_listed[host] = listed != NULL;
}

/* Unless it ASKS_ALL, asks only the members that this host may find lost. */
static void
describe_members (struct members *members, bool asks_all)
{
  AUTO (counts, before) = members->state.silent;
  struct etcd_view *view = &members->view;

  members->state.silent = (struct counts){};
  vector_foreach (one, members->cluster->members) {
    struct etcd_member *member = &view->members[view->member_count++];
    int host = find_host (members, one);
    bool is_asked = asks_all || host == NO_HOST || host == view->me ||
      view->hosts[host].is_up != FACT_YES;

    member->host = host;
    member->is_learner = one->is_learner;
    member->is_silent = is_asked && !member->is_learner && !answers (one);
    if (!member->is_silent)
      continue;
    uint64_t since_ms = *lists_count (&before, one->id, clock_ms ());

    lists_count (&members->state.silent, one->id, since_ms);
    member->silent_ms = clock_ms () - since_ms;
  }
}

/* The list comes from the member that has just answered a linearizable read. */
static bool
survey (struct members *members, bool asks_all)
{
  struct cluster *cluster = members->cluster;
  AUTO (gateway_members, list) = members_list (cluster->etcd);
  size_t hosts = cluster->record.hosts.count;

  if (list.count == 0 || list.count > ETCD_MEMBERS_MAX)
    return false;
  gateway_members_set (&cluster->members, &list);
  members->view = (struct etcd_view){
    .host_count = hosts < HOSTS_MAX ? (int) hosts : HOSTS_MAX,
    .me = view_index (cluster, cluster->me),
    .after_ms = view_rebuild_after_ms (cluster),
    .is_commanded = members->is_commanded,
  };
  for (int i = 0; i < members->view.host_count; i++)
    describe_host (members, i);
  describe_members (members, asks_all);
  return true;
}

static bool
survey_again (struct members *members)
{
  if (!cluster_read (members->cluster))
    return false;
  if (!survey (members, true))
    return fail_with (false, "etcd does not list its members: %s.",
                      etcd_last_reason (members->cluster->etcd));
  return true;
}

static bool
has_member (const struct members *members, int host)
{
  for (int i = 0; i < members->view.member_count; i++)
    if (members->view.members[i].host == host)
      return true;
  return false;
}

static bool
store_voters (const struct members *members)
{
  CLEANUP_FREE char *urls = NULL;

  vector_foreach (member, members->cluster->members)
    if (!member->is_learner)
      append_client_urls (&urls, member);
  return urls == NULL || instance_store_urls (members->cluster->pair, urls);
}

/* ----------------------------------------------------------------- the lock */

static void
release_lock (const struct cluster *cluster, const char *lease)
{
  etcd_structs_ask (cluster->etcd, "/v3/lease/revoke",
                    AS (gateway_lease, &(struct gateway_lease){ .id = lease }),
                    NO_STRUCT);
}

/* Returns the lease, which the caller frees, or NULL if another host has the
 * lock.
 */
static char *
take_lock (const struct cluster *cluster)
{
  CLEANUP_FREE char *key = gateway_encode (LOCK_KEY),
                    *value = gateway_encode (cluster->me);
  AUTO (gateway_answer, granted) = {};
  AUTO (gateway_answer, answer) = {};
  struct gateway_lease wanted = { .seconds = LOCK_S };
  struct gateway_test test = { key, "CREATE", "EQUAL", .create_revision = "0" };
  struct gateway_key put = { .key = key,
                             .value = value,
                             .lease = granted.lease };

  etcd_structs_ask (cluster->etcd, "/v3/lease/grant",
                    AS (gateway_lease, &wanted), AS (gateway_answer, &granted));
  if (granted.lease[0] == '\0')
    return NULL;
  etcd_structs_ask (cluster->etcd, "/v3/kv/txn", GATEWAY_PUT_IF (&test, &put),
                    AS (gateway_answer, &answer));
  if (answer.has_succeeded)
    return format_text ("%s", granted.lease);
  /* A transaction that was sent twice may have taken the lock. */
  release_lock (cluster, granted.lease);
  return NULL;
}

static char *
await_lock (const struct members *members)
{
  uint64_t until_ms = clock_ms () + (LOCK_S + 10) * 1000;
  char *lease;

  waiting_set_step ("waiting for a host that changes the members of etcd");
  while ((lease = take_lock (members->cluster)) == NULL &&
         members->is_commanded && clock_ms () < until_ms)
    run_sleep_ms (RETRY_MS);
  return lease;
}

/* ---------------------------------------------------------------- the steps */

/* The timer's messages go to the journal. */
static void
announce (const struct members *members, const char *what, int host)
{
  const char *name = host != NO_HOST ? view_name (members->cluster, host)
                                     : "an unknown host";

  waiting_set_step ("changing the member of etcd on %s", name);
  fprintf (members->is_commanded ? stdout : stderr, "%s on %s\n", what, name);
}

static void
note_failure (struct members *members, int host)
{
  if (host != NO_HOST)
    *lists_count (&members->state.failed, view_host (members->cluster, host),
                  0) = clock_ms () + FAILED_MS;
}

/* Returns the credentials for a member at ADDRESSES, from a working member. */
static char *
get_credentials (const struct members *members, const char *addresses)
{
  for (int i = 0; i < members->view.member_count; i++) {
    const struct etcd_member *member = &members->view.members[i];

    if (member->host == NO_HOST || member->is_silent ||
        node_of (members, member->host) == NULL)
      continue;
    struct remote_target target = target_of (members, member->host);
    char *credentials = instance_certify (&members->instance, &target,
                                          addresses);

    if (credentials != NULL)
      return credentials;
  }
  return NULL;
}

/* This comes before the removal of a member, and may download a package. */
static bool
prepare_host (struct members *members, int host)
{
  const struct conf_node *node = node_of (members, host);
  struct remote_target target = target_of (members, host);

  waiting_set_step ("preparing %s for etcd", node->name);
  if ((target.node != NULL && !reach_has_ssh (node)) ||
      !instance_prepare_host (&members->instance, &target))
    return fail_with (false, "etcd cannot be installed on %s.", node->name);
  free (members->credentials);
  members->credentials = get_credentials (members, node->address);
  if (members->credentials == NULL)
    return fail_with (
      false, "no member that is up has the key to sign a certificate for %s.",
      node->name);
  members->prepared = host;
  return true;
}

/* Does etcd have the member with this ID, or at these URLS, in that role? */
static bool
shows_result (struct members *members, const char *action,
              const struct gateway_member *wanted)
{
  AUTO (gateway_members, list) = members_list (members->cluster->etcd);
  bool removes = strcmp (action, "remove") == 0;

  vector_foreach (member, list) {
    if (wanted->peer_urls.count > 0 &&
        lists_has_text (member->peer_urls, wanted->peer_urls.at[0]))
      return true;
    if (strcmp (member->id, wanted->id) == 0)
      return !removes && !member->is_learner;
  }
  return removes && list.count > 0;
}

/* Does etcd refuse ACTION with WHY because it has carried it out before?  The
 * list of a member that lags behind does not show that yet.
 */
static bool
is_repeated (const char *action, const char *why)
{
  return strcmp (action, "promote") == 0 &&
    strstr (why, "can only promote a learner member") != NULL &&
    strstr (why, "in sync") == NULL;
}

/* A request may have succeeded without an answer. */
static bool
change_member (struct members *members, const char *action,
               const struct gateway_member *request)
{
  struct etcd *etcd = members->cluster->etcd;
  uint64_t until_ms = clock_ms () + CHANGE_MS;

  for (;; run_sleep_ms (RETRY_MS)) {
    bool is_done = etcd_structs_ask_members (
      etcd, action, AS (gateway_member, request), NO_STRUCT);
    const char *why = files_text ("%s", etcd_last_reason (etcd));

    if (is_done || is_repeated (action, why) ||
        shows_result (members, action, request))
      return true;
    if (clock_ms () > until_ms)
      return fail_with (false, "etcd refuses to %s a member (%s).", action,
                        why);
  }
}

static bool
change_by_id (struct members *members, const char *action, int member)
{
  return change_member (
    members, action,
    &(struct gateway_member){ .id = member_at (members, member)->id });
}

static bool
remove_member (struct members *members, int member)
{
  int host = members->view.members[member].host;

  announce (members, "Removing the member of etcd", host);
  if (!members->is_commanded &&
      (members->view.members[member].is_silent ||
       members->view.members[member].is_learner))
    note_failure (members, host);
  return change_by_id (members, "remove", member);
}

static bool
add_learner (struct members *members, int host)
{
  const struct conf_node *node = node_of (members, host);
  struct remote_target target = target_of (members, host);
  CLEANUP_FREE char *peers = NULL, *urls = NULL;
  unsigned port;

  announce (members, "Adding a member of etcd", host);
  port = instance_clear_host (&members->instance, &target, node);
  if (port == 0)
    return fail_with (false, "etcd cannot be installed on %s.", node->name);
  urls = instance_format_urls (node, port + 1);
  AUTO (strings, peer_urls) = lists_split (urls);

  if (!change_member (members, "add",
                      &(struct gateway_member){
                        .id = "", .is_learner = true, .peer_urls = peer_urls }))
    return false;
  vector_foreach (member, members->cluster->members)
    vector_foreach (url, member->peer_urls)
      format_append (&peers, "%s%s=%s", peers != NULL ? "," : "", member->name,
                     *url);
  if (!instance_add_member (&members->instance, &target, node, port, peers,
                            members->credentials))
    return fail_with (false, "the new member of etcd does not start on %s.",
                      node->name);
  return true;
}

/* Returns the index of the learner on HOST, or -1. */
static int
find_learner (const struct members *members, int host)
{
  for (int i = 0; i < members->view.member_count; i++)
    if (members->view.members[i].host == host &&
        members->view.members[i].is_learner)
      return i;
  return -1;
}

/* etcd refuses the promotion until the learner has the data. */
static bool
promote_learner (struct members *members, int member)
{
  int host = members->view.members[member].host;

  announce (members, "Promoting the member of etcd", host);
  if (change_by_id (members, "promote", member))
    return true;
  /* If only the answers were lost, the member is a voter, and must stay. */
  if (!survey_again (members))
    return false;
  member = find_learner (members, host);
  if (member == -1)
    return true;
  note_failure (members, host);
  change_by_id (members, "remove", member);
  return fail_with (false,
                    "the new member on %s has not received etcd's data.  Allow "
                    "the TCP ports 2390 to 2419, and see journalctl -u "
                    "'duet-witness-*' there.",
                    view_name (members->cluster, host));
}

/* The caller has the lock.  Another host may have acted before that. */
static bool
take_step (struct members *members)
{
  struct etcd_step step;

  if (!survey_again (members))
    return false;
  step = etcd_plan_members (&members->view);
  if (step.host != NO_HOST && step.host != members->prepared)
    return true;
  switch (step.action) {
  case ETCD_PLAN_REMOVE: return remove_member (members, step.member);
  case ETCD_PLAN_PROMOTE: return promote_learner (members, step.member);
  case ETCD_PLAN_ADD:
    if (add_learner (members, step.host))
      return true;
    note_failure (members, step.host);
    return false;
  default: return true;
  }
}

/* Starts from a survey, and ends with one.  After a failure, another host gets
 * its turn.  Returns false if a step has failed.
 */
static bool
take_steps (struct members *members)
{
  bool good = true;

  for (int i = 0; i < STEPS_MAX; i++) {
    struct etcd_step step = etcd_plan_members (&members->view);
    CLEANUP_FREE char *lease = NULL;

    if (step.action == ETCD_PLAN_KEEP)
      break;
    if (step.host != NO_HOST && step.host != members->prepared &&
        !prepare_host (members, step.host)) {
      note_failure (members, step.host);
      members->view.has_failed[step.host] = true;
      good = false;
      /* The timer's unit has time for one installation. */
      if (!members->is_commanded)
        break;
      continue;
    }
    if ((lease = await_lock (members)) == NULL)
      break;
    bool is_done = take_step (members);

    release_lock (members->cluster, lease);
    good &= is_done;
    if (!survey_again (members) || !store_voters (members))
      return false;
    if (!is_done && step.action == ETCD_PLAN_REMOVE)
      break;
  }
  return good;
}

static bool
is_complete (const struct etcd_view *view)
{
  int working = 0;

  for (int i = 0; i < view->member_count; i++)
    working += !view->members[i].is_learner && !view->members[i].is_silent;
  return working == view->member_count &&
    (working >= ETCD_VOTERS || working == view->host_count);
}

/* ---------------------------------------------------------------- the timer */

/* This host's member may have been replaced while the host was away. */
static void
delete_former_member (struct members *members)
{
  struct remote_target here = { .via = NULL };
  CLEANUP_FREE char *lease = NULL;

  if (has_member (members, members->view.me) ||
      !instance_is_here (&members->instance) ||
      (lease = take_lock (members->cluster)) == NULL)
    return;
  if (survey_again (members) && !has_member (members, members->view.me))
    instance_clear_host (&members->instance, &here,
                         node_of (members, members->view.me));
  release_lock (members->cluster, lease);
}

static void
replace_lost_member (struct members *members)
{
  complain_collect (true);
  bool good = take_steps (members);
  CLEANUP_FREE char *why = complain_take ();

  complain_collect (false);
  if (!good)
    lists_set_text (&members->state.failure, why);
}

void
members_watch (struct cluster *cluster, struct findings *findings)
{
  CLEANUP_MEMBERS struct members members = {};

  if (!cluster->record.exists || !open_members (&members, cluster, false))
    return;
  AUTO (members_state, before) = {};

  members_state_set (&before, &members.state);
  if (!survey (&members, false))
    return;
  store_voters (&members);
  /* A command changes the members itself, or installs another etcd. */
  if (!task_is_locked (PAIR_NAME) && !cluster->record.is_frozen) {
    replace_lost_member (&members);
    if (cluster->record.exists)
      delete_former_member (&members);
  }
  if (is_complete (&members.view))
    lists_set_text (&members.state.failure, NULL);
  if (members.state.failure != NULL)
    findings_note (findings, FINDING_MEMBER_NOT_REPLACED,
                   members.state.failure);
  if (!schema_equal (AS (members_state, &before),
                     AS (members_state, &members.state)))
    world_store (WORLD_VOTERS, AS (members_state, &members.state));
}

/* ------------------------------------------------------------- the commands */

/* Does member I have the addresses that its host has in NEXT? */
static bool
fits (const struct members *members, int i, const struct volume_conf *next)
{
  int host = members->view.members[i].host;
  const struct conf_node *node = host != NO_HOST
    ? volume_find_node (next, view_name (members->cluster, host))
    : NULL;
  CLEANUP_FREE char *urls = NULL, *wanted = NULL;

  append_client_urls (&urls, member_at (members, i));
  if (node == NULL || urls == NULL)
    return false;
  wanted = instance_format_urls (
    node, (unsigned) strtoul (strrchr (urls, ':') + 1, NULL, 10));
  return instance_has_same_urls (urls, wanted);
}

bool
members_can_serve (struct cluster *cluster, const struct volume_conf *next)
{
  CLEANUP_MEMBERS struct members members = {};
  CLEANUP_FREE char *credentials = NULL;

  if (!open_members (&members, cluster, true) || !survey (&members, true))
    return false;
  for (int i = 0; i < members.view.member_count; i++)
    if (!fits (&members, i, next))
      return false;
  if (is_complete (&members.view) &&
      members.view.member_count == next->node_count)
    return true;
  /* This etcd gets another member now, or when one is lost. */
  credentials = get_credentials (&members, next->nodes[0].address);
  return credentials != NULL;
}

bool
members_repair (struct cluster *cluster)
{
  CLEANUP_MEMBERS struct members members = {};

  if (!open_members (&members, cluster, true))
    return true;
  if (!survey_again (&members))
    return false;
  take_steps (&members);
  if (cluster->record.exists && is_complete (&members.view))
    return true;
  return fail_advising (
    false,
    ADVISE ({ ADVICE_FREE_SYSTEM_DISK, "" }, { ADVICE_UPGRADE_ETCD, "" }),
    "etcd lacks a working member.  See journalctl -u "
    "'duet-witness-*' on its hosts.");
}
