/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * decide.c: refuses a request, or plans its steps.
 *
 * A change of hosts counts when this machine has stored the next record.  The
 * earlier steps give no machine access.  The later ones follow from the record,
 * so each later command knows that they are missing.
 */
#include <stdlib.h>
#include <string.h>

#include "decide.h"
#include "gate.h"

#define for_each_machine(i, facts) for (size_t i = 0; i < (facts)->count; i++)

/* Does machine I answer, and will it be a host of the pair? */
static bool
is_host (const struct decision *plan, size_t i)
{
  return plan->standings[i] != STANDING_UNKNOWN;
}

static bool
is_newcomer (const struct decision *plan, size_t i)
{
  return is_host (plan, i) && plan->standings[i] != STANDING_MEMBER;
}

const struct volume_copy *
decide_find_copy (const struct machine *machine, uint64_t id, const char *name)
{
  for (size_t i = 0; i < machine->copy_count; i++)
    if (id != 0 ? machine->copies[i].id == id
                : strcmp (machine->copies[i].name, name) == 0)
      return &machine->copies[i];
  return NULL;
}

static bool
has_volume (const struct record *record, uint64_t id)
{
  for (size_t i = 0; i < record->volume_count; i++)
    if (record->volumes[i].id == id)
      return true;
  return false;
}

/* ----------------------------------------------------------------- refusals */

/* The volumes of machine I must not take the place of the pair's.  A node that
 * has had another peer refuses its earlier one.
 */
static void
check_volumes (const struct facts *facts, size_t i, struct decision *plan)
{
  const struct machine *self = &facts->machines[0];
  const struct machine *other = &facts->machines[i];

  for (size_t j = 0; j < other->copy_count; j++) {
    const struct volume_copy *theirs = &other->copies[j];
    const struct volume_copy *own = decide_find_copy (self, 0, theirs->name);

    if (theirs->id != 0 && own != NULL && own->id != 0 && own->id != theirs->id)
      standing_refuse (plan, REFUSAL_OTHER_VOLUME, i, theirs->name);
    /* The pair may have deleted it since the host was retired. */
    if ((plan->standings[i] == STANDING_RETURNED &&
         (own == NULL || !has_volume (&plan->record, theirs->id))) ||
        (own != NULL && own->peer != 0 && theirs->peer != 0 &&
         (own->peer != theirs->node || theirs->peer != own->node)))
      standing_refuse (plan, REFUSAL_STRAY_VOLUME, i, theirs->name);
  }
}

/* Checks that machine I may take the place of a host. */
static void
check_newcomer (const struct facts *facts, size_t i,
                const struct change_request *request, struct decision *plan)
{
  if (request->kind != REQUEST_SETUP && request->kind != REQUEST_APPLY)
    standing_refuse (plan, REFUSAL_NOT_MEMBER, i, NULL);
  if (facts->machines[i].runs_witness && !request->moves_witness)
    standing_refuse (plan, REFUSAL_TWO_VOTES, i, NULL);
  if (i > 0)
    check_volumes (facts, i, plan);
}

/* Does a host keep a copy of the volume that is as good as THEIRS? */
static bool
is_kept (const struct facts *facts, const struct decision *plan,
         const struct volume_copy *theirs)
{
  for_each_machine (i, facts) {
    const struct volume_copy *own = decide_find_copy (&facts->machines[i],
                                                      theirs->id, theirs->name);

    if (is_host (plan, i) && own != NULL && own->id != 0 && !own->is_outdated &&
        (own->is_ready || (!theirs->is_ready && own->epoch >= theirs->epoch)))
      return true;
  }
  return false;
}

static bool
may_retire (const struct facts *facts, const struct decision *plan,
            const struct volume_copy *theirs)
{
  bool has_data = (theirs->id != 0 || theirs->is_ready) && !theirs->is_outdated;

  return GATE_ASK (GATE_RETIRE, .own = has_data ? GATE_CURRENT : GATE_NO_COPY,
                   .other = is_kept (facts, plan, theirs)
                     ? GATE_CURRENT
                     : GATE_OUTDATED) == GATE_OPEN;
}

/* Does RECORD have ID among its present or retired hosts? */
static bool
is_recorded (const struct record *record, uint64_t id)
{
  return standing_index (record->hosts, record->host_count, id) != -1 ||
    standing_index (record->retired, record->retired_count, id) != -1;
}

/* Is machine I a host of the record whose place a newcomer takes? */
static bool
is_former (const struct facts *facts, const struct decision *plan, size_t i)
{
  const struct machine *former = &facts->machines[i];

  if (former->role != ROLE_FORMER || !former->answers)
    return false;
  /* Without ids, the volumes or the keys show that it is the former host. */
  if (former->id != 0 && plan->record.id != 0
        ? !is_recorded (&plan->record, former->id)
        : !standing_is_peer (facts, i) &&
          (former->secrets[SECRET_LINK] == 0 ||
           former->secrets[SECRET_LINK] !=
             facts->machines[0].secrets[SECRET_LINK]))
    return false;
  for_each_machine (j, facts)
    if (is_host (plan, j) && facts->machines[j].token == former->token)
      return false;
  return true;
}

static void
check_former (const struct facts *facts, size_t i, struct decision *plan)
{
  const struct machine *former = &facts->machines[i];

  if (standing_is_retired (former, &facts->machines[0]))
    standing_refuse (plan, REFUSAL_RETIRED, i, NULL);
  if ((former->record.id != 0 && plan->record.id == 0) ||
      standing_is_behind (former, &facts->machines[0]))
    standing_refuse (plan, REFUSAL_DIRECTION, i, NULL);
  /* It, or this host, may be a clone that has found another partner. */
  if (standing_has_other_partners (&plan->record, former))
    standing_refuse (plan, REFUSAL_FOREIGN, i, NULL);
  for_each_machine (j, facts)
    if (former->id != 0 && plan->ids[j] == former->id)
      standing_refuse (plan, REFUSAL_CLONE, j, NULL);
  for (size_t j = 0; j < former->copy_count; j++)
    if (!may_retire (facts, plan, &former->copies[j]))
      standing_refuse (plan, REFUSAL_LAST_COPY, i, former->copies[j].name);
}

/* If a node is connected, and its peer is not on a surveyed member, the pair
 * works without the newcomer I.
 */
static void
check_unconnected (const struct facts *facts, size_t i, struct decision *plan)
{
  const struct machine *newcomer = &facts->machines[i];

  /* With other keys, its peer is no host of this pair. */
  if (standing_is_connected (newcomer) && newcomer->conf != 0 &&
      newcomer->secrets[SECRET_LINK] != facts->machines[0].secrets[SECRET_LINK])
    standing_refuse (plan, REFUSAL_FOREIGN, i, NULL);
  for_each_machine (j, facts)
    if (j != i && is_host (plan, j) &&
        standing_is_connected (&facts->machines[j]) &&
        !standing_is_connected (&facts->machines[i]))
      standing_refuse (plan,
                       plan->standings[i] == STANDING_MOVED ? REFUSAL_CLONE
                                                            : REFUSAL_CONNECTED,
                       i, NULL);
}

/* Has the addition of HOST ended before any host has stored its pair.conf? */
static bool
has_never_joined (const struct facts *facts,
                  const struct change_request *request,
                  const struct record_host *host)
{
  for_each_machine (i, facts)
    if (standing_has_text (&facts->machines[i].node_names, host->name))
      return false;
  return request->cancels_additions &&
    !standing_has_text (&request->recorded, host->name);
}

static void
check_cluster (const struct facts *facts, const struct change_request *request,
               struct decision *plan)
{
  for_each_machine (i, facts) {
    const struct machine *machine = &facts->machines[i];

    if (machine->role != ROLE_FORMER && !machine->answers)
      standing_refuse (plan, REFUSAL_AWAY, i, NULL);
    if (is_newcomer (plan, i) && i + request->joining < facts->count)
      standing_refuse (plan, REFUSAL_NOT_JOINING, i, NULL);
    if (is_newcomer (plan, i) &&
        (machine->conf != 0 || machine->copy_count > 0))
      standing_refuse (plan, REFUSAL_NOT_EMPTY, i, NULL);
    for (size_t j = 0; j < i && is_host (plan, i); j++)
      if (machine->token == facts->machines[j].token ||
          (machine->id != 0 && machine->id == facts->machines[j].id))
        standing_refuse (plan, REFUSAL_CLONE, i, NULL);
  }
  for (size_t i = 0; i < plan->record.host_count; i++) {
    const struct record_host *host = &plan->record.hosts[i];
    bool is_named = standing_has_text (&request->leaving, host->name);

    for_each_machine (j, facts)
      is_named |= plan->ids[j] == host->id && !is_newcomer (plan, j);
    if (!is_named && !has_never_joined (facts, request, host))
      standing_refuse (plan, REFUSAL_NOT_LEAVING, 0, host->name);
  }
}

static void
check_hosts (const struct facts *facts, const struct change_request *request,
             struct decision *plan)
{
  const struct machine *machines = facts->machines;

  for_each_machine (i, facts) {
    if (machines[i].role != ROLE_FORMER && !machines[i].answers)
      standing_refuse (plan, REFUSAL_AWAY, i, NULL);
    if (is_newcomer (plan, i))
      check_unconnected (facts, i, plan);
    if (is_host (plan, i) && machines[i].conf != 0 &&
        machines[i].copy_count > 0 && machines[0].copy_count == 0 &&
        plan->standings[i] != STANDING_RETURNED)
      standing_refuse (plan, REFUSAL_DIRECTION, i, NULL);
    if (is_newcomer (plan, i))
      check_newcomer (facts, i, request, plan);
    if (is_former (facts, plan, i))
      check_former (facts, i, plan);
    for_each_machine (j, facts)
      if (machines[i].role == ROLE_WITNESS && is_host (plan, j) &&
          machines[i].token == machines[j].token)
        standing_refuse (plan, REFUSAL_TWO_VOTES, j, NULL);
  }
}

/* A retired host can still delete what it has, if it leaves the others alone.
 */
static bool
is_allowed_if_retired (const struct change_request *request)
{
  return request->is_local && request->kind != REQUEST_CREATE &&
    request->kind >= REQUEST_TEARDOWN;
}

/* A teardown keeps no host, so each copy counts as the last one. */
static bool
may_clear (const struct machine *machine)
{
  enum gate_copy own = machine->copy_count > 0 ? GATE_CURRENT : GATE_NO_COPY;

  if (machine->conf != 0 && !machine->knows_copies)
    own = GATE_UNKNOWN;
  return GATE_ASK (GATE_CLEAR, .own = own, .other = GATE_NO_COPY) == GATE_OPEN;
}

/* A blank host has nothing to lose, and each command has its own answer to it.
 */
static void
check_members (const struct facts *facts, const struct change_request *request,
               struct decision *plan)
{
  for_each_machine (i, facts) {
    const struct machine *machine = &facts->machines[i];

    if (plan->standings[i] == STANDING_MOVED)
      check_unconnected (facts, i, plan);
    if (plan->standings[i] == STANDING_RETURNED ||
        (plan->standings[i] == STANDING_MOVED && plan->ids[i] == 0 &&
         !is_allowed_if_retired (request)))
      standing_refuse (plan, REFUSAL_NOT_MEMBER, i, NULL);
    if (request->kind != REQUEST_TEARDOWN)
      continue;
    if (!machine->answers)
      standing_refuse (plan, REFUSAL_AWAY, i, NULL);
    else if (!may_clear (machine))
      standing_refuse (plan, REFUSAL_HAS_VOLUMES, i,
                       machine->copy_count > 0 ? machine->copies[0].name : "");
  }
}

/* A setup gives a blank machine the packages of this one. */
static void
check_releases (const struct facts *facts, const struct change_request *request,
                struct decision *plan)
{
  for_each_machine (i, facts)
    if (facts->machines[i].role == ROLE_HOST && facts->machines[i].is_too_old &&
        (request->kind != REQUEST_SETUP || facts->machines[i].conf != 0))
      standing_refuse (plan, REFUSAL_TOO_OLD, i, NULL);
}

/* ---------------------------------------------------------- the next record */

static bool
owns_key (const struct machine *machine, uint64_t key)
{
  for (size_t i = 0; i < OWN_KEYS; i++)
    if (machine->own_keys[i] == key)
      return true;
  return false;
}

static bool
is_login_of (const struct record_host *host, const struct login *login)
{
  return login->key == host->login || strcmp (login->host, host->name) == 0;
}

bool
decide_forgets (const struct facts *facts, const struct decision *plan,
                size_t machine, const struct login *login)
{
  const struct record *record = &facts->machines[0].record;
  bool is_meant = decide_revokes (facts, plan, machine, login);

  for_each_machine (i, facts)
    is_meant |= owns_key (&facts->machines[i], login->key);
  for (size_t i = 0; i < record->host_count; i++)
    is_meant |= is_login_of (&record->hosts[i], login);
  return is_meant && !owns_key (&facts->machines[machine], login->key);
}

bool
decide_revokes (const struct facts *facts, const struct decision *plan,
                size_t machine, const struct login *login)
{
  const struct record *record = &plan->record;

  /* A successor may have the name, or even the key, of the retired host. */
  for_each_machine (i, facts)
    if ((i == machine || is_host (plan, i)) &&
        owns_key (&facts->machines[i], login->key))
      return false;
  for (size_t i = 0; i < record->retired_count; i++)
    if (record->retired[i].may_log_in &&
        is_login_of (&record->retired[i], login))
      return true;
  return false;
}

bool
decide_revokes_at_witness (const struct facts *facts, const struct login *login)
{
  const struct machine *self = &facts->machines[0];
  uint64_t witness = self->secrets[SECRET_WITNESS];

  for_each_machine (i, facts)
    if (facts->machines[i].role == ROLE_HOST &&
        owns_key (&facts->machines[i], login->key))
      return false;
  for (size_t i = 0; i < self->record.retired_count && witness != 0; i++)
    if (self->record.retired[i].secrets[SECRET_WITNESS] == witness &&
        is_login_of (&self->record.retired[i], login))
      return true;
  return false;
}

static bool
has_old_login (const struct facts *facts, const struct decision *plan, size_t i)
{
  for (size_t j = 0; j < facts->machines[i].login_count; j++)
    if (decide_revokes (facts, plan, i, &facts->machines[i].logins[j]))
      return true;
  return false;
}

static void
retire (const struct facts *facts, struct record_host host,
        struct decision *plan)
{
  struct record *record = &plan->record;

  record->retired_count += record->retired_count < RETIRED_MAX;
  memmove (record->retired + 1, record->retired,
           (record->retired_count - 1) * sizeof host);
  memcpy (host.secrets, facts->machines[0].secrets, sizeof host.secrets);
  host.may_log_in = true;
  record->retired[0] = host;
  plan->retiring++;
}

/* A pair has no host list until a command has reached both hosts.  If the blank
 * machine I joins such a pair, this infers the replaced host from pair.conf,
 * the nodes and root's logins, and retires that host.
 */
static void
retire_unrecorded (const struct facts *facts, size_t i, struct decision *plan)
{
  const struct machine *self = &facts->machines[0];
  struct record_host host = { .id = facts->fresh[MACHINES_MAX + i],
                              .name = facts->machines[i].name,
                              .ssh_address = "" };
  bool has_login = false;

  for (size_t j = 0; j < self->node_names.count; j++)
    if (strcmp (self->node_names.items[j], self->name) != 0 &&
        strcmp (self->node_names.items[j], facts->machines[i].name) != 0)
      host.name = self->node_names.items[j];
  /* The user may have edited pair.conf already. */
  if (self->peer_name[0] != '\0')
    host.name = self->peer_name;
  /* An interrupted command may have given that host an id. */
  for_each_machine (j, facts)
    if (is_former (facts, plan, j) && facts->machines[j].id != 0)
      host.id = facts->machines[j].id;
  for (size_t j = 0; j < self->login_count; j++)
    has_login |= strcmp (self->logins[j].host, host.name) == 0 &&
      !owns_key (&facts->machines[i], self->logins[j].key);
  if (self->node_names.count > 1 &&
      (self->copy_count > 0 || has_login ||
       strcmp (host.name, facts->machines[i].name) != 0))
    retire (facts, host, plan);
}

/* Retires each host that is not among the members, and gives each other machine
 * a new id.  A machine that has moved gets one too: if it is a clone, its
 * original must stay out.
 */
static void
replace_hosts (const struct facts *facts, const struct change_request *request,
               struct decision *plan)
{
  struct record *record = &plan->record;
  size_t kept = 0;

  for (size_t i = 0; i < record->host_count; i++) {
    bool stays = false;

    for_each_machine (j, facts)
      stays |= plan->ids[j] == record->hosts[i].id && !is_newcomer (plan, j);
    if (stays) {
      record->hosts[kept++] = record->hosts[i];
      continue;
    }
    retire (facts, record->hosts[i], plan);
    /* A new host gets the keys last, so they need not change. */
    if (has_never_joined (facts, request, &record->hosts[i]))
      memset (record->retired[0].secrets, 0, sizeof record->retired[0].secrets);
  }
  record->host_count = kept;
  for_each_machine (i, facts) {
    if (!is_host (plan, i) || (record->id != 0 && !is_newcomer (plan, i)))
      continue;
    if (record->id == 0 && is_newcomer (plan, i) && !request->is_cluster)
      retire_unrecorded (facts, i, plan);
    plan->ids[i] = facts->fresh[i];
    record->hosts[record->host_count++] = (struct record_host){
      .id = plan->ids[i], .ssh_address = ""
    };
  }
  if (record->id == 0)
    record->id = facts->fresh[2 * MACHINES_MAX];
}

/* Sets the attributes of HOST to those of machine I. */
static void
describe_host (const struct facts *facts, size_t i, struct record_host *host)
{
  const struct machine *machine = &facts->machines[i];
  size_t count = 0;

  host->name = machine->name;
  if (machine->ssh_address[0] != '\0') {
    host->ssh_address = machine->ssh_address;
    host->ssh_port = machine->ssh_port;
  }
  if (!standing_has_text (&machine->addresses, host->ssh_address))
    host->ssh_address = "";
  memset (host->addresses, 0, sizeof host->addresses);
  for (size_t j = 0; j < machine->addresses.count; j++) {
    const char *address = machine->addresses.items[j];

    if (count < HOST_ADDRESSES &&
        (strcmp (address, host->ssh_address) == 0 ||
         standing_has_text (&facts->machines[0].node_addresses, address)))
      host->addresses[count++] = address;
  }
  for_each_machine (j, facts)
    for (size_t k = 0; k < facts->machines[j].login_count; k++)
      if (j != i && owns_key (machine, facts->machines[j].logins[k].key))
        host->login = facts->machines[j].logins[k].key;
}

/* A volume stays in the record while a host has its name but lacks its data. */
static void
list_volumes (const struct facts *facts, struct decision *plan)
{
  struct record *record = &plan->record;
  const struct record_volume *old = record->volumes;
  size_t old_count = record->volume_count, most = old_count + 1;

  for_each_machine (i, facts)
    most += facts->machines[i].copy_count;
  record->volumes = calloc (most, sizeof *old);
  record->volume_count = 0;
  if (record->volumes == NULL)
    abort ();
  for_each_machine (i, facts)
    for (size_t j = 0; j < facts->machines[i].copy_count; j++) {
      const struct volume_copy *copy = &facts->machines[i].copies[j];
      uint64_t id = copy->id;

      for (size_t k = 0; k < old_count && id == 0; k++)
        if (strcmp (old[k].name, copy->name) == 0)
          id = old[k].id;
      if (plan->ids[i] != 0 && id != 0 && !has_volume (record, id))
        record->volumes[record->volume_count++] = (struct record_volume){
          .id = id, .name = copy->name
        };
    }
}

static bool
is_same_host (const struct record_host *a, const struct record_host *b)
{
  for (size_t i = 0; i < HOST_ADDRESSES; i++)
    if (a->addresses[i] == NULL || b->addresses[i] == NULL
          ? a->addresses[i] != b->addresses[i]
          : strcmp (a->addresses[i], b->addresses[i]) != 0)
      return false;
  return a->id == b->id && strcmp (a->name, b->name) == 0 &&
    strcmp (a->ssh_address, b->ssh_address) == 0 &&
    a->ssh_port == b->ssh_port && a->login == b->login &&
    a->may_log_in == b->may_log_in;
}

/* Compares all but the revisions, and the order of the volumes. */
static bool
is_same_record (const struct record *a, const struct record *b)
{
  bool same = a->id == b->id && a->key == b->key && a->witness == b->witness &&
    a->host_count == b->host_count && a->retired_count == b->retired_count &&
    a->volume_count == b->volume_count;

  for (size_t i = 0; same && i < a->host_count; i++)
    same = is_same_host (&a->hosts[i], &b->hosts[i]);
  for (size_t i = 0; same && i < a->retired_count; i++)
    same = is_same_host (&a->retired[i], &b->retired[i]);
  for (size_t i = 0; same && i < a->volume_count; i++) {
    same = false;
    for (size_t j = 0; !same && j < b->volume_count; j++)
      same = a->volumes[i].id == b->volumes[j].id &&
        strcmp (a->volumes[i].name, b->volumes[j].name) == 0;
  }
  return same;
}

/* A host that returns, or was restored, may still accept the hosts that were
 * retired meanwhile.
 */
static void
find_missed_logins (const struct machine *machine, struct record *record)
{
  const struct record *known = &machine->record;

  for (size_t i = 0; i < record->retired_count; i++) {
    struct record_host *retired = &record->retired[i];
    int index = standing_index (known->retired, known->retired_count,
                                retired->id);

    if (index != -1 && !known->retired[index].may_log_in &&
        standing_index (known->hosts, known->host_count, machine->id) != -1)
      continue;
    for (size_t j = 0; j < machine->login_count; j++)
      retired->may_log_in |= is_login_of (retired, &machine->logins[j]);
  }
}

/* Brings the attributes in the record up to date. */
static void
update_record (const struct facts *facts, const struct change_request *request,
               struct decision *plan)
{
  struct record *record = &plan->record;
  size_t members = 0;
  bool has_logins = false;

  for_each_machine (i, facts)
    if (plan->ids[i] != 0)
      find_missed_logins (&facts->machines[i], record);
  for_each_machine (i, facts) {
    int index = standing_index (record->hosts, record->host_count,
                                plan->ids[i]);

    if (index == -1)
      continue;
    /* An edit of pair.conf counts when it is applied. */
    if (request_changes_hosts (request))
      describe_host (facts, i, &record->hosts[index]);
    has_logins |= has_old_login (facts, plan, i);
    members++;
  }
  /* From then on, the user may allow such a login again. */
  for (size_t i = 0; i < record->retired_count; i++)
    if (members == record->host_count && !has_logins)
      record->retired[i].may_log_in = false;
  /* Only these commands compare the keys of all hosts. */
  if (request_changes_hosts (request))
    record->key = facts->machines[0].secrets[SECRET_LINK];
  record->witness = facts->machines[0].secrets[SECRET_WITNESS];
  list_volumes (facts, plan);
}

/* -------------------------------------------------------------------- steps */

static void
add_step (struct decision *plan, enum step_kind kind, size_t machine)
{
  plan->steps[plan->step_count++] = (struct change_step){ kind, machine };
}

static void
add_record_steps (const struct facts *facts, struct decision *plan)
{
  struct record *record = &plan->record;
  bool is_stored = true;

  for_each_machine (i, facts)
    if (plan->ids[i] != 0) {
      const struct record *stored = &facts->machines[i].record;

      is_stored &= is_same_record (record, stored) &&
        stored->revision == facts->machines[0].record.revision;
      if (stored->id == record->id && stored->revision > record->revision)
        record->revision = stored->revision;
    }
  record->revision += !is_stored;
  /* This machine is first, because a repeated command starts from its record.
   */
  for_each_machine (i, facts)
    if (plan->ids[i] != 0 && !is_stored)
      add_step (plan, STEP_RECORD, i);
}

static void
plan_hosts (const struct facts *facts, const struct change_request *request,
            struct decision *plan)
{
  bool is_former_at[MACHINES_MAX] = { false }, is_replaced = false;

  for_each_machine (i, facts) {
    is_former_at[i] = is_former (facts, plan, i);
    is_replaced |= is_newcomer (plan, i) &&
      plan->standings[i] != STANDING_MOVED;
  }
  replace_hosts (facts, request, plan);
  update_record (facts, request, plan);
  /* If another host fails, this one is still as it was. */
  for (size_t i = facts->count; i-- > 0;)
    if (request->kind == REQUEST_SETUP && is_host (plan, i))
      add_step (plan, STEP_PREPARE, i);
  for_each_machine (i, facts)
    if (is_host (plan, i) && plan->ids[i] != facts->machines[i].id &&
        plan->standings[i] != STANDING_RETURNED)
      add_step (plan, STEP_IDENTIFY, i);
  if (plan->retiring > 0 && is_replaced && !request->is_cluster)
    add_step (plan, STEP_END_TASKS, 0);
  add_record_steps (facts, plan);
  /* Only its old id shows that a host is retired.  So it keeps that id until it
   * has the record with the new one.
   */
  for_each_machine (i, facts)
    if (plan->standings[i] == STANDING_RETURNED)
      add_step (plan, STEP_IDENTIFY, i);
  for_each_machine (i, facts)
    if (is_former_at[i])
      add_step (plan, STEP_STOP, i);
  for_each_machine (i, facts)
    if (is_host (plan, i) && has_old_login (facts, plan, i))
      add_step (plan, STEP_REVOKE, i);
  if (request->kind == REQUEST_SETUP || request->accepts_moved)
    add_step (plan, STEP_TRUST, 0);
  add_step (plan, STEP_WORK, 0);
}

/* Are all hosts there, and does one of them lack its id or the record? */
static bool
needs_ids (const struct facts *facts, const struct decision *plan)
{
  bool lacks = false;

  for_each_machine (i, facts) {
    if (plan->standings[i] != STANDING_MEMBER)
      return false;
    lacks |= plan->ids[i] == 0 || plan->ids[i] != facts->machines[i].id;
  }
  return lacks && facts->count > 1;
}

void
decide (const struct facts *facts, const struct change_request *request,
        struct decision *plan)
{
  bool takes_hosts = request->kind < REQUEST_TEARDOWN;

  *plan = (struct decision){ .volume = "" };
  standing_find_all (facts, request, plan);
  if (plan->refusal == REFUSAL_RETIRED && is_allowed_if_retired (request))
    *plan = (struct decision){ .volume = "" };
  check_releases (facts, request, plan);
  if (!takes_hosts)
    check_members (facts, request, plan);
  else
    (request->is_cluster ? check_cluster : check_hosts) (facts, request, plan);
  if (plan->refusal != REFUSAL_NONE || !takes_hosts)
    plan->record.volumes = NULL;
  if (plan->refusal != REFUSAL_NONE)
    return;
  if (takes_hosts)
    plan_hosts (facts, request, plan);
  else
    add_step (plan, STEP_WORK, 0);
  for (size_t i = facts->count; request->kind == REQUEST_TEARDOWN && i-- > 0;)
    add_step (plan, STEP_FORGET, i);
  plan->needs_keys = standing_has_retired_keys (&plan->record,
                                                &facts->machines[0]);
  plan->needs_witness = standing_shares_secret (
    &plan->record, &facts->machines[0], SECRET_WITNESS);
}

/* -------------------------------------------------------------------- check */

static void
check_host_result (const struct facts *facts, size_t i, struct decision *plan)
{
  const struct machine *self = &facts->machines[0];
  const struct machine *machine = &facts->machines[i];

  if (!machine->answers)
    standing_refuse (plan, REFUSAL_AWAY, i, NULL);
  else if (is_newcomer (plan, i) || plan->ids[i] != machine->id ||
           machine->id == 0)
    standing_refuse (plan, REFUSAL_NOT_RECORDED, i, NULL);
  else if (standing_has_retired_keys (&plan->record, machine))
    standing_refuse (plan, REFUSAL_OLD_KEYS, i, NULL);
  else if (has_old_login (facts, plan, i))
    standing_refuse (plan, REFUSAL_OLD_LOGIN, i, NULL);
  else if (memcmp (machine->secrets, self->secrets, sizeof self->secrets) != 0)
    standing_refuse (plan, REFUSAL_FILES_DIFFER, i, NULL);
}

static void
check_volume_result (const struct machine *machine, size_t i,
                     const struct change_request *request, uint64_t id,
                     struct decision *plan)
{
  const struct volume_copy *copy;

  if (!machine->knows_copies || request->volume == NULL)
    return;
  copy = decide_find_copy (machine, id, request->volume);
  if (request->kind == REQUEST_CREATE && copy == NULL)
    standing_refuse (plan, REFUSAL_VOLUME_MISSING, i, request->volume);
  if (id != 0 && copy != NULL &&
      (request->kind == REQUEST_DELETE ||
       strcmp (copy->name, request->volume) != 0))
    standing_refuse (plan, REFUSAL_VOLUME_REMAINS, i, copy->name);
}

void
decide_check (const struct facts *facts, const struct change_request *request,
              uint64_t id, struct decision *plan)
{
  *plan = (struct decision){ .volume = "" };
  standing_find_all (facts, request, plan);
  if (plan->refusal == REFUSAL_RETIRED && is_allowed_if_retired (request))
    *plan = (struct decision){ .volume = "" };
  for_each_machine (i, facts)
    if (!request_changes_hosts (request))
      check_volume_result (&facts->machines[i], i, request, id, plan);
    else if (facts->machines[i].role == ROLE_HOST)
      check_host_result (facts, i, plan);
  plan->needs_ids = plan->refusal == REFUSAL_NONE && needs_ids (facts, plan);
  if (plan->refusal != REFUSAL_NONE || plan->record.id == 0) {
    plan->record.volumes = NULL;
    return;
  }
  plan->needs_witness = standing_shares_secret (
    &plan->record, &facts->machines[0], SECRET_WITNESS);
  for_each_machine (i, facts)
    if (plan->ids[i] != facts->machines[i].id || is_newcomer (plan, i))
      plan->ids[i] = 0;
  update_record (facts, request, plan);
  add_record_steps (facts, plan);
}

bool
decide_changes (const struct decision *plan, size_t machine)
{
  for (size_t i = 0; i < plan->step_count; i++)
    if (plan->steps[i].machine == machine)
      return true;
  return is_host (plan, machine);
}

void
decide_free (struct decision *plan)
{
  free (plan->record.volumes);
  plan->record.volumes = NULL;
}
