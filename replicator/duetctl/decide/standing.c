/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * standing.c: finds out which record counts, and who each machine is.
 *
 * A machine is what its id says.  A machine has no id if it was set up by hand,
 * if its files are from before the host list, or if they were restored.  Then
 * its volumes and keys show whether it belongs to the pair.
 */
#include <string.h>

#include "decide.h"

#define index_in(record, id) \
  standing_index ((record)->hosts, (record)->host_count, id)
#define retires(record, id) \
  (standing_index ((record)->retired, (record)->retired_count, id) != -1)

int
standing_index (const struct record_host *hosts, size_t count, uint64_t id)
{
  for (size_t i = 0; i < count; i++)
    if (hosts[i].id == id)
      return (int) i;
  return -1;
}

bool
standing_has_text (const struct texts *texts, const char *text)
{
  for (size_t i = 0; i < texts->count; i++)
    if (strcmp (texts->items[i], text) == 0)
      return true;
  return false;
}

bool
standing_is_connected (const struct machine *machine)
{
  for (size_t i = 0; i < machine->copy_count; i++)
    if (machine->copies[i].is_connected)
      return true;
  return false;
}

bool
standing_shares_secret (const struct record *record,
                        const struct machine *machine, enum secret secret)
{
  for (size_t i = 0; i < record->retired_count; i++)
    if (machine->secrets[secret] != 0 &&
        record->retired[i].secrets[secret] == machine->secrets[secret])
      return true;
  return false;
}

void
standing_refuse (struct decision *plan, enum refusal refusal, size_t machine,
                 const char *volume)
{
  if (plan->refusal != REFUSAL_NONE)
    return;
  plan->refusal = refusal;
  plan->machine = machine;
  plan->volume = volume != NULL ? volume : "";
}

/* ----------------------------------------------------- machines without ids */

/* Counts the volumes of OTHER that SELF has too, and those that it lacks. */
struct comparison {
  size_t shared, foreign;
  bool is_clone; /* a node of OTHER has the id of a node of SELF */
  bool is_peer;  /* it is the peer of such a node */
};

static struct comparison
compare_copies (const struct machine *self, const struct machine *other)
{
  struct comparison result = { .shared = 0 };

  for (size_t i = 0; i < other->copy_count; i++) {
    const struct volume_copy *theirs = &other->copies[i];

    for (size_t j = 0; j < self->copy_count && theirs->id != 0; j++)
      if (self->copies[j].id == theirs->id) {
        result.shared++;
        result.is_clone |= self->copies[j].node == theirs->node;
        result.is_peer |= self->copies[j].peer == theirs->node;
      }
    result.foreign += theirs->id != 0;
  }
  result.foreign -= result.shared;
  return result;
}

bool
standing_is_peer (const struct facts *facts, size_t i)
{
  return compare_copies (&facts->machines[0], &facts->machines[i]).is_peer;
}

/* Does the pair.conf of OTHER name one of the addresses of SELF? */
static bool
lists_address (const struct machine *other, const struct machine *self)
{
  for (size_t i = 0; i < self->addresses.count; i++)
    if (standing_has_text (&other->node_addresses, self->addresses.items[i]))
      return true;
  return false;
}

/* Does OTHER have the pair.conf of this pair?  Other pairs may have the same
 * names, the same private addresses, or the same keys.
 */
static bool
is_same_pair (const struct machine *self, const struct machine *other,
              const struct change_request *request)
{
  struct comparison copies = compare_copies (self, other);
  uint64_t own = self->secrets[SECRET_LINK];
  uint64_t theirs = other->secrets[SECRET_LINK];

  if (self->record.id != 0 && other->record.id != 0)
    return self->record.id == other->record.id;
  if (copies.shared > 0 || (copies.is_peer && lists_address (other, self)) ||
      standing_has_retired_keys (&self->record, other) ||
      standing_has_retired_keys (&other->record, self))
    return true;
  if (own == theirs || own == 0 || theirs == 0)
    return lists_address (other, self) ||
      (standing_has_text (&other->node_names, self->name) &&
       copies.foreign == 0);
  /* The user may have replaced a key by hand, and now applies it. */
  return (request->kind == REQUEST_APPLY || request->kind == REQUEST_RESUME) &&
    other->record.id == 0 && copies.foreign == 0 &&
    lists_address (other, self) &&
    standing_has_text (&other->node_names, self->name);
}

/* --------------------------------------------------------------- the record */

/* Has NEWER come from OLDER by changes of the pair? */
static bool
descends (const struct record *newer, const struct record *older)
{
  bool differs = newer->host_count != older->host_count;

  /* A record from before a removal has all hosts of the one after it. */
  for (size_t i = 0; i < newer->host_count; i++)
    if (retires (older, newer->hosts[i].id))
      return false;
  for (size_t i = 0; i < older->host_count; i++) {
    uint64_t id = older->hosts[i].id;

    if (index_in (newer, id) == -1 && !retires (newer, id))
      return false;
    differs |= retires (newer, id);
  }
  return differs || newer->revision > older->revision;
}

bool
standing_has_other_partners (const struct record *record,
                             const struct machine *machine)
{
  for (size_t i = 0; i < machine->record.host_count; i++) {
    uint64_t id = machine->record.hosts[i].id;

    if (index_in (record, id) == -1 && !retires (record, id))
      return true;
  }
  return false;
}

/* A successor may have the record before it has the pair's key. */
static bool
has_newer_key (const struct machine *judge, const struct machine *machine)
{
  return judge->secrets[SECRET_LINK] == judge->record.key &&
    machine->secrets[SECRET_LINK] != judge->record.key;
}

/* Until JUDGE has the new keys, the old ones say nothing about a machine to
 * which an interrupted command has given a new id.
 */
bool
standing_is_retired (const struct machine *judge, const struct machine *machine)
{
  const struct record *record = &judge->record;

  return retires (record, machine->id) ||
    (index_in (record, machine->id) == -1 &&
     standing_has_retired_keys (record, machine) &&
     (machine->id == 0 || has_newer_key (judge, machine)));
}

bool
standing_is_behind (const struct machine *judge, const struct machine *machine)
{
  const struct record *record = &judge->record;

  /* An interrupted command has replaced only the first key of MACHINE. */
  if (standing_shares_secret (record, judge, SECRET_LINK) &&
      !standing_shares_secret (record, machine, SECRET_LINK))
    return false;
  return standing_has_retired_keys (record, machine) &&
    has_newer_key (judge, machine) && index_in (record, judge->id) != -1;
}

/* Takes the record of machine I if it is newer than that of PLAN. */
static void
compare_record (const struct facts *facts, size_t i,
                const struct change_request *request, struct decision *plan)
{
  const struct machine *self = &facts->machines[0];
  const struct machine *other = &facts->machines[i];

  if (self->conf == 0)
    standing_refuse (plan,
                     standing_has_text (&other->node_names, self->name)
                       ? REFUSAL_DIRECTION
                       : REFUSAL_FOREIGN,
                     i, NULL);
  else if (!is_same_pair (self, other, request))
    standing_refuse (plan, REFUSAL_FOREIGN, i, NULL);
  else if (standing_is_retired (other, self))
    standing_refuse (plan, REFUSAL_RETIRED, i, NULL);
  else if (standing_is_behind (other, self))
    standing_refuse (plan, REFUSAL_DIRECTION, i, NULL);
  else if (other->record.id != 0 &&
           (plan->record.id == 0 || descends (&other->record, &plan->record)))
    plan->record = other->record;
  else if (standing_has_other_partners (&plan->record, other))
    standing_refuse (plan, REFUSAL_FOREIGN, i, NULL);
}

/* ------------------------------------------------------------- the machines */

static bool
is_taken (const struct decision *plan, uint64_t id)
{
  for (size_t i = 0; i < MACHINES_MAX; i++)
    if (plan->ids[i] == id)
      return true;
  return false;
}

/* Returns the id of the host whose configuration MACHINE has, or 0. */
static uint64_t
find_place (const struct decision *plan, const struct machine *machine)
{
  const struct record *record = &plan->record;
  uint64_t found = 0;

  for (size_t i = 0; i < record->host_count; i++)
    if (!is_taken (plan, record->hosts[i].id) &&
        (found == 0 || strcmp (record->hosts[i].name, machine->name) == 0))
      found = record->hosts[i].id;
  return found;
}

/* A clone has the id of its original, but it cannot have its address too while
 * both run.
 */
static bool
is_at_home (const struct facts *facts, size_t i, const struct record_host *host)
{
  const struct machine *machine = &facts->machines[i];
  bool found = host->addresses[0] == NULL || standing_is_connected (machine);

  for (size_t j = 0; j < HOST_ADDRESSES && host->addresses[j] != NULL; j++)
    found |= standing_has_text (&machine->addresses, host->addresses[j]);
  return found;
}

static enum standing
find_standing (const struct facts *facts, size_t i,
               const struct change_request *request, struct decision *plan)
{
  const struct machine *machine = &facts->machines[i];
  const struct machine *self = &facts->machines[0];
  const struct record *record = &plan->record;
  int index;

  if (plan->ids[i] == 0) {
    /* A pair that was made by hand may have no pair.conf. */
    if (machine->conf == 0 && (i == 0 || !standing_is_peer (facts, i)))
      return i == 0 ? STANDING_MEMBER : STANDING_BLANK;
    if (retires (record, machine->id) || standing_is_retired (self, machine))
      return STANDING_RETURNED;
    /* A reinstalled host may have got some pair.conf by hand. */
    if (i > 0 && machine->copy_count == 0 &&
        (record->id != 0 ? machine->id == 0 : self->copy_count > 0) &&
        machine->secrets[SECRET_LINK] != self->secrets[SECRET_LINK])
      return STANDING_BLANK;
    if (record->id == 0)
      return STANDING_MEMBER;
    /* An interrupted command has given it a new id. */
    if (machine->id != 0)
      return STANDING_MOVED;
    plan->ids[i] = find_place (plan, machine);
  }
  index = index_in (record, plan->ids[i]);
  if (index == -1)
    return STANDING_BLANK;
  return request->accepts_moved || is_at_home (facts, i, &record->hosts[index])
    ? STANDING_MEMBER
    : STANDING_MOVED;
}

/* A move takes the id of a node to another host of the cluster.  The former
 * host has that id too, until it has followed the move.
 */
static bool
is_clone (const struct machine *self, const struct machine *other,
          const struct change_request *request)
{
  if (other->token == self->token || (other->id != 0 && other->id == self->id))
    return true;
  if (request->is_cluster && index_in (&other->record, other->id) != -1)
    return false;
  return compare_copies (self, other).is_clone;
}

void
standing_find_all (const struct facts *facts,
                   const struct change_request *request, struct decision *plan)
{
  const struct machine *machines = facts->machines;

  plan->record = machines[0].record;
  if (retires (&plan->record, machines[0].id))
    standing_refuse (plan, REFUSAL_RETIRED, 0, NULL);
  for (size_t i = 1; i < facts->count; i++) {
    if (machines[i].role != ROLE_HOST || !machines[i].answers)
      continue;
    if (request->kind == REQUEST_SETUP &&
        strcmp (machines[i].name, machines[0].name) == 0)
      standing_refuse (plan, REFUSAL_SAME_NAME, i, NULL);
    if (is_clone (&machines[0], &machines[i], request))
      standing_refuse (plan, REFUSAL_CLONE, i, NULL);
    if (machines[i].conf != 0)
      compare_record (facts, i, request, plan);
  }
  for (size_t i = 0; i < facts->count; i++)
    if (machines[i].role == ROLE_HOST &&
        index_in (&plan->record, machines[i].id) != -1)
      plan->ids[i] = machines[i].id;
  for (size_t i = 0; i < facts->count; i++)
    if (machines[i].role == ROLE_HOST && machines[i].answers)
      plan->standings[i] = find_standing (facts, i, request, plan);
  if (plan->standings[0] == STANDING_RETURNED)
    standing_refuse (plan, REFUSAL_RETIRED, 0, NULL);
}
