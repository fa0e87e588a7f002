/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-decide.c: the simulator of duetctl/decide/.  An administrator runs
 * commands on eight machines, often on the wrong ones, and two at once.
 * Machines lose their power after any step, and are reinstalled, cloned and
 * renumbered.
 *
 * The model knows by itself who belongs together.  Each change of hosts begins
 * a group, whose parent is the group before.  The rules are:
 *
 *   D1  no last current copy is deleted, or leaves the pair while its host runs
 *   D2  a refusal changes nothing, and comes before the first step
 *   D3  success is true, also if a step has silently failed
 *   D4  a repeated command ends right
 *   D5  no machine outside the record has access
 *
 * SEED and SEEDS select the runs.  TRACE=1 prints what happens.
 */
#include <string.h>

#include "check-suite.h"
#include "duetctl/decide/decide.h"
#include "splitmix.h"

enum { BOXES = 8, VOLUMES = 3, LOGINS = 24, GROUPS = 256, EVENTS = 120 };

static const char *names[] = { "a", "b", "c", "d", "e" };
static const char *addresses[] = { "1", "2", "3", "4", "5",
                                   "6", "7", "8", "9", "10" };
static const char *const volume_names[VOLUMES] = { "x", "y", "z" };

#define COUNT(array) (sizeof (array) / sizeof (array)[0])

struct data {
  bool exists;             /* its configuration does */
  uint64_t id, node, peer; /* the last is 0 until a link is made */
  bool is_ahead;           /* it has been written alone */
};

/* A machine. */
struct box {
  bool is_on, is_locked, is_stopped;
  uint64_t token, id, own_key, instance;
  const char *name, *address;
  const char *older_peer; /* the name that its nodes remember, or NULL */
  struct login logins[LOGINS];
  size_t login_count;
  bool has_pair;
  const char *node_names[2], *node_addresses[2];
  uint64_t key, witness;
  struct record record;
  struct record_volume recorded[2 * VOLUMES];
  struct data data[VOLUMES];
  unsigned group;        /* 0: none */
  unsigned record_group; /* differs if it has been told of its retirement */
};

struct command {
  bool runs, has_lied, is_repeated;
  bool is_disturbed; /* something else has happened since its survey */
  struct change_request request;
  size_t volume, next;
  uint64_t volume_id;
  unsigned group;
  struct box *boxes[3]; /* as in the facts; NULL: nothing answers */
  struct box *locked[3];
  struct box views[3]; /* what the survey has seen */
  struct volume_copy copies[3][VOLUMES];
  struct facts facts;
  struct decision plan;
};

static struct {
  uint64_t seed, random;
  struct box boxes[BOXES];
  unsigned parents[GROUPS], group_count;
} world;
static struct command commands[2];
static unsigned long refusals[REFUSALS], steps[STEP_KINDS];
static bool traces;

#define trace(...) ((void) (traces && printf (__VA_ARGS__) > 0))
#define rule(name, condition)                                             \
  do {                                                                    \
    if (!(condition)) {                                                   \
      fflush (stdout);                                                    \
      ck_abort_msg ("SEED=%llu: %s: %s", (unsigned long long) world.seed, \
                    name, #condition);                                    \
    }                                                                     \
  } while (0)

#define BRIEF(number)  ((unsigned) ((number) % 0x10000))
#define fresh()        splitmix_next (&world.random)
#define pick(count)    (fresh () % (count))
#define number_of(box) ((box) != NULL ? (int) ((box) -world.boxes) : -1)

/* ----------------------------------------------------------------- machines */

static struct box *
box_at (const char *address)
{
  for (struct box *box = world.boxes; box < world.boxes + BOXES; box++)
    if (box->is_on && box->address == address)
      return box;
  return NULL;
}

/* Returns the line of its peer in the pair.conf of BOX. */
static int
peer_line (const struct box *box)
{
  return box->node_names[0] == box->name;
}

static bool
is_listed (const struct box *box)
{
  return box->has_pair && box->node_names[!peer_line (box)] == box->name;
}

static struct box *
dialled_by (const struct box *box)
{
  return box->is_on && !box->is_stopped && is_listed (box) &&
      box->node_addresses[!peer_line (box)] == box->address
    ? box_at (box->node_addresses[peer_line (box)])
    : NULL;
}

static bool
can_link (const struct data *a, const struct data *b)
{
  return a->id == b->id && a->node != b->node &&
    (a->peer == 0 || b->peer == 0 ||
     (a->peer == b->node && b->peer == a->node));
}

/* Returns the machine to which the node of the volume V is connected. */
static struct box *
linked_to (const struct box *box, size_t v)
{
  struct box *peer = dialled_by (box);
  const struct data *own = &box->data[v];

  return peer != NULL && peer != box && dialled_by (peer) == box &&
      peer->key == box->key && own->exists && peer->data[v].exists &&
      can_link (own, &peer->data[v])
    ? peer
    : NULL;
}

static void
resync (void)
{
  for (struct box *box = world.boxes; box < world.boxes + BOXES; box++)
    for (size_t v = 0; v < VOLUMES; v++)
      if (linked_to (box, v) != NULL) {
        struct data *own = &box->data[v], *peer = &linked_to (box, v)->data[v];

        own->is_ahead = peer->is_ahead = false;
        own->peer = peer->node;
        peer->peer = own->node;
      }
}

static unsigned
new_group (unsigned parent)
{
  world.parents[++world.group_count] = parent;
  return world.group_count;
}

static bool
is_ancestor (unsigned older, unsigned group)
{
  while (group != older && group != 0)
    group = world.parents[group];
  return group == older;
}

static bool
accepts (const struct box *box, uint64_t key)
{
  for (size_t i = 0; i < box->login_count; i++)
    if (box->logins[i].key == key)
      return true;
  return false;
}

static void
trust (struct box *box, const struct box *other)
{
  if (!accepts (box, other->own_key) && box->login_count < LOGINS)
    box->logins[box->login_count++] = (struct login){ other->own_key,
                                                      other->name };
}

static void
write_nodes (struct box *box, const struct box *a, const struct box *b)
{
  box->has_pair = true;
  box->node_names[0] = a->name;
  box->node_names[1] = b->name;
  box->node_addresses[0] = a->address;
  box->node_addresses[1] = b->address;
}

static void
install (struct box *box, const char *name, const char *address)
{
  *box = (struct box){
    .token = fresh (), .own_key = fresh (), .name = name, .address = address
  };
}

/* A pair that was set up by hand has no ids. */
static void
make_older_pair (struct box *a, struct box *b)
{
  uint64_t volume = fresh ();

  write_nodes (a, a, b);
  write_nodes (b, a, b);
  a->key = b->key = fresh ();
  a->older_peer = b->name;
  b->older_peer = a->name;
  a->group = b->group = new_group (0);
  a->data[0] = (struct data){ true, volume, fresh (), 0, false };
  b->data[0] = (struct data){ true, volume, fresh (), 0, false };
  trust (a, b);
  trust (b, a);
}

/* ------------------------------------------------------------------- survey */

static void
describe (struct command *command, size_t i, enum role role)
{
  struct machine *machine = &command->facts.machines[i];
  const struct box *box = command->boxes[i];
  struct box *view = &command->views[i];
  bool is_setup = command->request.kind == REQUEST_SETUP;

  *machine = (struct machine){
    .role = role, .ssh_address = "", .name = "", .peer_name = ""
  };
  if (box == NULL || !box->is_on)
    return;
  trace ("    %d: %s at %s, id %04x, group %u, key %04x, record %04x.%u "
         "(%04x %04x), volumes %04x %04x %04x\n",
         number_of (box), box->name, box->address, BRIEF (box->id), box->group,
         BRIEF (box->key), BRIEF (box->record.id), BRIEF (box->record.revision),
         BRIEF (box->record.hosts[0].id), BRIEF (box->record.hosts[1].id),
         BRIEF (box->data[0].id), BRIEF (box->data[1].id),
         BRIEF (box->data[2].id));
  *view = *box;
  view->record.volumes = view->recorded;
  machine->answers = machine->knows_copies = true;
  machine->ssh_address = is_setup && role == ROLE_HOST ? box->address : "";
  machine->token = box->token;
  machine->id = box->id;
  machine->name = box->name;
  machine->addresses = (struct texts){ &view->address, 1 };
  machine->own_keys[0] = box->own_key;
  machine->logins = view->logins;
  machine->login_count = box->login_count;
  machine->runs_witness = box->instance != 0 &&
    box->instance == command->boxes[0]->witness;
  machine->copies = command->copies[i];
  for (size_t v = 0; v < VOLUMES; v++)
    if (box->data[v].exists)
      machine->copies[machine->copy_count++] = (struct volume_copy){
        .name = volume_names[v],
        .id = box->data[v].id,
        .node = box->data[v].node,
        .peer = box->data[v].peer,
        .is_connected = linked_to (box, v) != NULL,
        .is_ready = box->data[v].is_ahead,
      };
  if (!box->has_pair)
    return;
  machine->conf = 1;
  machine->peer_name = box->older_peer != NULL ? box->older_peer : "";
  machine->node_names = (struct texts){ view->node_names, 2 };
  machine->node_addresses = (struct texts){ view->node_addresses, 2 };
  machine->secrets[SECRET_LINK] = machine->secrets[SECRET_NBD] = box->key;
  machine->secrets[SECRET_WITNESS] = box->witness;
  machine->record = view->record;
}

static void
survey (struct command *command)
{
  for (size_t i = 0; i < command->facts.count; i++)
    describe (command, i, i == 2 ? ROLE_FORMER : ROLE_HOST);
}

/* Like change.c, it asks a host that the plan retires. */
static void
make_plan (struct command *command)
{
  const struct box *own = command->boxes[0];
  struct decision *plan = &command->plan;

  for (size_t i = 0; i < COUNT (command->facts.fresh); i++)
    command->facts.fresh[i] = fresh ();
  command->facts.count = command->request.is_local ? 1 : 2;
  command->boxes[2] = NULL;
  survey (command);
  decide (&command->facts, &command->request, plan);
  for (size_t i = 0; i < plan->retiring && command->boxes[2] == NULL; i++) {
    const struct record_host *host = &plan->record.retired[i];

    command->boxes[2] = box_at (host->addresses[0]);
    if (command->boxes[2] == NULL &&
        own->node_names[peer_line (own)] == host->name)
      command->boxes[2] = box_at (own->node_addresses[peer_line (own)]);
  }
  if (command->boxes[2] == NULL)
    return;
  command->facts.count = 3;
  decide_free (plan);
  survey (command);
  decide (&command->facts, &command->request, plan);
}

/* -------------------------------------------------------------------- steps */

static void
store_record (struct command *command, struct box *box)
{
  const struct record *record = &command->plan.record;

  box->record = *record;
  box->record_group = command->group;
  memcpy (box->recorded, record->volumes,
          record->volume_count * sizeof box->recorded[0]);
}

static void
remove_logins (struct command *command, size_t i,
               bool (*is_meant) (const struct facts *, const struct decision *,
                                 size_t, const struct login *))
{
  struct box *box = command->boxes[i];
  size_t kept = 0;

  for (size_t j = 0; j < box->login_count; j++)
    if (!is_meant (&command->facts, &command->plan, i, &box->logins[j]))
      box->logins[kept++] = box->logins[j];
  box->login_count = kept;
}

/* The work of apply.  A host's files arrive together. */
static void
converge (struct command *command, bool lies, bool is_cut)
{
  struct box *own = command->boxes[0], *peer = command->boxes[1];

  if (command->request.kind == REQUEST_SETUP)
    write_nodes (own, own, peer);
  if (command->plan.needs_keys && !(lies && pick (2)))
    own->key = fresh ();
  if (lies || is_cut)
    return;
  memcpy (peer->node_names, own->node_names, sizeof own->node_names);
  memcpy (peer->node_addresses, own->node_addresses,
          sizeof own->node_addresses);
  peer->has_pair = true;
  peer->key = own->key;
  peer->witness = own->witness;
  own->is_stopped = peer->is_stopped = false;
  for (size_t v = 0; v < VOLUMES; v++)
    if (own->data[v].exists != peer->data[v].exists) {
      struct data *empty = own->data[v].exists ? &peer->data[v] : &own->data[v];

      *empty = own->data[v].exists ? own->data[v] : peer->data[v];
      empty->node = fresh ();
      empty->peer = 0;
      empty->is_ahead = false;
    }
}

static void
change_volume (struct command *command, bool lies)
{
  struct box *own = command->boxes[0], *peer = command->boxes[1];
  size_t v = command->volume;
  bool reaches = peer != NULL && peer->is_on && peer->has_pair && !lies &&
    command->facts.machines[1].answers;

  if (command->request.kind == REQUEST_CREATE) {
    own->data[v] = (struct data){ true, fresh (), fresh (), 0, false };
    if (reaches && !peer->data[v].exists)
      peer->data[v] = (struct data){ true, own->data[v].id, fresh (), 0,
                                     false };
    return;
  }
  if (reaches && peer->data[v].id == own->data[v].id)
    peer->data[v] = (struct data){ .exists = false };
  own->data[v] = (struct data){ .exists = false };
}

static void
run_step (struct command *command, struct change_step step, bool is_cut)
{
  struct box *box = command->boxes[step.machine];
  bool lies = !command->is_repeated && pick (20) == 0;

  steps[step.kind]++;
  trace ("  %d: step %d on %d\n", number_of (command->boxes[0]), step.kind,
         number_of (box));
  switch (step.kind) {
  case STEP_PREPARE:
    if (step.machine == 0 && !box->has_pair) {
      write_nodes (box, box, command->boxes[1]);
      box->record = (struct record){ .id = 0 };
      box->key = fresh ();
      box->group = command->group;
    }
    break;
  case STEP_IDENTIFY: box->id = command->plan.ids[step.machine]; break;
  case STEP_RECORD:
    store_record (command, box);
    box->group = command->group;
    break;
  case STEP_STOP:
    store_record (command, box);
    box->is_stopped = true;
    break;
  case STEP_REVOKE:
    command->has_lied |= lies;
    if (!lies)
      remove_logins (command, step.machine, decide_revokes);
    break;
  case STEP_TRUST:
    trust (command->boxes[0], command->boxes[1]);
    trust (command->boxes[1], command->boxes[0]);
    break;
  case STEP_WORK:
    command->has_lied |= lies;
    if (command->request.kind < REQUEST_TEARDOWN)
      converge (command, lies, is_cut);
    else if (command->request.kind != REQUEST_TEARDOWN)
      change_volume (command, lies);
    break;
  case STEP_FORGET:
    remove_logins (command, step.machine, decide_forgets);
    box->has_pair = box->is_stopped = false;
    box->id = box->key = box->witness = box->group = 0;
    box->record = (struct record){ .id = 0 };
    break;
  default: break;
  }
  resync ();
}

/* -------------------------------------------------------------------- rules */

static bool
has_volumes (const struct box *box)
{
  return box->data[0].exists || box->data[1].exists || box->data[2].exists;
}

static bool
is_as_good (const struct data *data, const struct data *other)
{
  return data->id == other->id && (data->is_ahead || !other->is_ahead);
}

/* OTHER must have nothing to lose, or be a present or an earlier partner. */
static bool
may_change (const struct box *own, const struct box *other)
{
  const struct record *record = &other->record;

  return !other->has_pair ||
    (!has_volumes (other) &&
     (record->id == 0 || is_ancestor (other->record_group, own->group))) ||
    is_ancestor (other->group, own->group) ||
    (is_ancestor (own->group, other->group) &&
     standing_index (record->retired, record->retired_count, own->id) == -1 &&
     (own->id != 0 || own->key == other->key));
}

/* Checks what an accepted plan is about to do. */
static void
check_plan (const struct command *command)
{
  const struct box *own = command->boxes[0], *peer = command->boxes[1];
  const struct box *former = command->boxes[2];
  bool takes_hosts = command->request.kind < REQUEST_TEARDOWN;
  bool is_new = command->plan.standings[1] != STANDING_MEMBER;

  rule ("D5: a host forgets that it is retired",
        !takes_hosts || !own->has_pair || own->record.id == 0 ||
          own->record_group == own->group);
  rule ("D1: a host of another pair is changed",
        peer == NULL || may_change (own, peer));
  rule ("D1: a host of another pair is stopped",
        !decide_changes (&command->plan, 2) || may_change (own, former));
  for (size_t i = 0; i < command->plan.step_count; i++) {
    struct change_step step = command->plan.steps[i];

    rule ("D1: a host with volumes loses its keys",
          step.kind != STEP_FORGET ||
            !has_volumes (command->boxes[step.machine]));
    for (size_t v = 0; v < VOLUMES && step.kind == STEP_STOP; v++)
      rule ("D1: the only current copy leaves the pair",
            !former->data[v].exists ||
              is_as_good (&own->data[v], &former->data[v]) ||
              is_as_good (&peer->data[v], &former->data[v]));
  }
  for (size_t v = 0; v < VOLUMES && takes_hosts && is_new; v++) {
    rule ("D2: apply would find a node connected",
          linked_to (own, v) == NULL || linked_to (own, v) == peer);
    rule ("D2: the nodes would refuse each other",
          !own->data[v].exists || !peer->data[v].exists ||
            can_link (&own->data[v], &peer->data[v]));
  }
  if (takes_hosts && is_new)
    rule ("D2: a host would have two votes",
          own->witness == 0 || own->witness != peer->instance);
}

static void
check_access (const struct box *host, const struct box *peer)
{
  for (struct box *box = world.boxes; box < world.boxes + BOXES; box++) {
    /* A clone of a present host cannot be told from it.  The logins that a
     * machine had before it joined are the user's.
     */
    if (box->group == 0 || box->group == host->group ||
        !is_ancestor (box->group, host->group))
      continue;
    rule ("D5: an earlier host has the key", box->key != host->key);
    rule ("D5: an earlier host can log in",
          !accepts (host, box->own_key) || box->own_key == host->own_key ||
            box->own_key == peer->own_key);
  }
}

static void
check_success (const struct command *command)
{
  const struct box *own = command->boxes[0], *peer = command->boxes[1];
  bool answers = peer != NULL && command->facts.machines[1].answers &&
    peer->has_pair;
  size_t v = command->volume;

  if (command->request.kind == REQUEST_CREATE && answers)
    rule ("D3: the volume is missing", peer->data[v].exists);
  if (command->request.kind == REQUEST_DELETE && answers)
    rule ("D3: the volume remains", peer->data[v].id != command->volume_id);
  if (command->request.kind >= REQUEST_TEARDOWN)
    return;
  rule ("D3: the keys differ", peer->has_pair && peer->key == own->key);
  for (size_t i = 0; i < 2; i++) {
    const struct record *record = &command->boxes[i]->record;

    rule ("D3: the record is wrong",
          record->host_count == 2 && own->id != peer->id &&
            standing_index (record->hosts, 2, own->id) != -1 &&
            standing_index (record->hosts, 2, peer->id) != -1 &&
            record->revision == own->record.revision);
    check_access (command->boxes[i], command->boxes[!i]);
  }
}

/* ----------------------------------------------------------------- commands */

static void
end (struct command *command)
{
  for (size_t i = 0; i < COUNT (command->locked); i++) {
    if (command->locked[i] != NULL)
      command->locked[i]->is_locked = false;
    command->locked[i] = NULL;
  }
  decide_free (&command->plan);
  command->runs = false;
}

/* Returns the group to which the next record belongs. */
static unsigned
choose_group (const struct command *command)
{
  const struct box *own = command->boxes[0], *peer = command->boxes[1];
  unsigned group = !own->has_pair ? 0
    : own->record.id != 0         ? own->record_group
                                  : own->group;

  if (peer != NULL && peer->has_pair && group != 0 &&
      is_ancestor (group, peer->group))
    group = peer->group;
  if (command->request.kind >= REQUEST_TEARDOWN)
    return group;
  return group == 0 || command->plan.retiring > 0 ? new_group (group) : group;
}

/* Returns false after a refusal, or if the command has to wait. */
static bool
begin (struct command *command)
{
  make_plan (command);
  trace ("%d: request %d with %d (former %d): refusal %d, retiring %zu\n",
         number_of (command->boxes[0]), command->request.kind,
         number_of (command->boxes[1]), number_of (command->boxes[2]),
         command->plan.refusal, command->plan.retiring);
  refusals[command->plan.refusal]++;
  if (command->plan.refusal != REFUSAL_NONE) {
    rule ("D2: a refusal has steps", command->plan.step_count == 0);
    return false;
  }
  if (decide_changes (&command->plan, 2) && command->boxes[2]->is_locked)
    return false;
  check_plan (command);
  command->group = choose_group (command);
  command->next = 0;
  command->has_lied = command->is_disturbed = false;
  command->runs = true;
  for (size_t i = 0; i < command->facts.count; i++)
    if (i == 0 || decide_changes (&command->plan, i)) {
      command->locked[i] = command->boxes[i];
      command->locked[i]->is_locked = true;
    }
  return true;
}

static void
finish (struct command *command)
{
  bool is_on = command->boxes[1] != NULL && command->boxes[1]->is_on;

  if (command->request.kind == REQUEST_TEARDOWN) {
    for (size_t i = 0; i < 2 && !command->request.is_local; i++)
      rule ("D5: a login outlasts the pair",
            !accepts (command->boxes[i], command->boxes[!i]->own_key) ||
              command->boxes[0]->own_key == command->boxes[1]->own_key);
    return;
  }
  decide_free (&command->plan);
  survey (command);
  decide_check (&command->facts, &command->request, command->volume_id,
                &command->plan);
  trace ("  check: %d\n", command->plan.refusal);
  refusals[command->plan.refusal]++;
  if (command->request.kind < REQUEST_TEARDOWN && is_on && !command->has_lied)
    rule ("D4: a command fails without a cause",
          command->plan.refusal == REFUSAL_NONE);
  if (command->plan.refusal != REFUSAL_NONE)
    return;
  for (size_t i = 0; i < command->plan.step_count; i++)
    run_step (command, command->plan.steps[i], false);
  check_success (command);
}

/* The power fails in the middle of the next step, or before it. */
static void
cut_and_repeat (struct command *command)
{
  struct change_step step = command->plan.steps[command->next];
  struct box *own = command->boxes[0];

  trace ("%d: power cut\n", number_of (own));
  if (step.kind == STEP_WORK && pick (2))
    run_step (command, step, true);
  end (command);
  if (command->request.kind > REQUEST_TEARDOWN || pick (2) ||
      command->is_disturbed || commands[0].runs || commands[1].runs)
    return;
  command->is_repeated = true;
  rule ("D4: the repeated command is refused", begin (command));
  while (command->next < command->plan.step_count)
    run_step (command, command->plan.steps[command->next++], false);
  finish (command);
  end (command);
}

static void
advance (struct command *command)
{
  bool needs_peer = command->request.kind <= REQUEST_TEARDOWN &&
    !command->request.is_local;

  if (!command->boxes[0]->is_on || (needs_peer && !command->boxes[1]->is_on))
    end (command);
  else if (command->next == command->plan.step_count) {
    finish (command);
    end (command);
  }
  else if (command->request.kind <= REQUEST_TEARDOWN && pick (15) == 0)
    cut_and_repeat (command);
  else
    run_step (command, command->plan.steps[command->next++], false);
}

static void
start (struct command *command, struct box *own, struct box *other)
{
  static const enum request_kind kinds[] = {
    REQUEST_SETUP,  REQUEST_SETUP,  REQUEST_SETUP,  REQUEST_SETUP,
    REQUEST_APPLY,  REQUEST_APPLY,  REQUEST_RESUME, REQUEST_CREATE,
    REQUEST_CREATE, REQUEST_DELETE, REQUEST_DELETE, REQUEST_TEARDOWN,
  };
  enum request_kind kind = kinds[pick (COUNT (kinds))];
  size_t v = pick (VOLUMES);
  bool is_local = kind >= REQUEST_TEARDOWN && pick (8) == 0;

  if (!own->is_on ||
      (own->has_pair ? !is_listed (own) : kind != REQUEST_SETUP) ||
      (kind >= REQUEST_CREATE &&
       own->data[v].exists != (kind == REQUEST_DELETE)))
    return;
  if (kind != REQUEST_SETUP)
    other = is_local ? NULL : box_at (own->node_addresses[peer_line (own)]);
  /* apply compares pair.conf with the names and addresses of the hosts. */
  if ((kind == REQUEST_APPLY || kind == REQUEST_RESUME) && other != NULL &&
      (other->name != own->node_names[peer_line (own)] ||
       own->address != own->node_addresses[!peer_line (own)]))
    return;
  if (other != NULL && other->is_locked)
    return;
  command->request = (struct change_request){ .kind = kind,
                                              .volume = volume_names[v],
                                              .is_local = is_local };
  command->volume = v;
  command->volume_id = kind == REQUEST_DELETE ? own->data[v].id : 0;
  command->is_repeated = false;
  command->boxes[0] = own;
  command->boxes[1] = other;
  if (!begin (command))
    decide_free (&command->plan);
}

/* ------------------------------------------------------------------- events */

static void
switch_on (struct box *box)
{
  box->is_on = box->is_on || box_at (box->address) == NULL;
}

static void
add_witness (struct box *box, struct box *third)
{
  struct box *peer = dialled_by (box);

  if (peer != NULL && peer != third && box != third && !peer->is_locked &&
      peer->group == box->group)
    box->witness = peer->witness = third->instance = fresh ();
}

/* BOX and OTHER run no command. */
static void
happen (struct box *box, struct box *other)
{
  const char *address = addresses[pick (COUNT (addresses))];
  const char *name = names[pick (COUNT (names))];
  uint64_t kind = pick (12);
  size_t v = pick (VOLUMES);

  trace ("%d: event %d with %d, %s %s\n", number_of (box), (int) kind,
         number_of (other), name, address);
  if (kind == 0)
    install (box, pick (2) ? other->name : name,
             pick (2) ? other->address : address);
  else if (kind == 1 && box != other) {
    *box = *other;
    box->token = fresh ();
    box->is_on = false;
    box->instance = 0;
    box->address = pick (4) ? address : other->address;
    box->id = pick (2) ? other->id : 0; /* it has a new machine-id */
  }
  else if (kind == 2 && box_at (address) == NULL)
    box->address = address;
  else if (kind == 3 && box->is_on && other->is_on) {
    address = box->address;
    box->address = other->address;
    other->address = address;
  }
  else if (kind == 4 && is_listed (box) && other->name != box->name) {
    box->node_names[peer_line (box)] = other->name;
    box->node_addresses[peer_line (box)] = other->address;
  }
  else if (kind == 5)
    add_witness (box, other);
  else if (kind == 6 && box->is_on && box->data[v].exists)
    box->data[v].is_ahead = true;
  switch_on (box);
  resync ();
}

static void
run_seed (uint64_t seed)
{
  memset (&world, 0, sizeof world);
  world.seed = world.random = seed;
  for (size_t i = 0; i < BOXES; i++) {
    install (&world.boxes[i], names[i % 4], addresses[i]);
    world.boxes[i].is_on = true;
  }
  for (size_t i = 0; i < BOXES; i += 4)
    if (pick (2))
      make_older_pair (&world.boxes[i], &world.boxes[i + 1]);
  resync ();
  /* With few machines, the same ones meet again and again. */
  for (size_t used = 3 + pick (BOXES - 2), i = 0; i < EVENTS; i++) {
    struct box *box = &world.boxes[pick (used)];
    struct box *other = &world.boxes[pick (used)];
    struct command *command = &commands[pick (2)];
    uint64_t choice = pick (10);

    while (command->runs && pick (12) != 0)
      advance (command);
    commands[0].is_disturbed = commands[1].is_disturbed = true;
    if (choice == 0) {
      trace ("%d: off\n", number_of (box));
      box->is_on = false;
    }
    else if (choice < 5 && !box->is_locked && !other->is_locked)
      happen (box, other);
    else if (choice >= 5 && !box->is_locked && !command->runs)
      start (command, box, other);
  }
  end (&commands[0]);
  end (&commands[1]);
}

START_TEST (the_rules_hold)
{
  uint64_t first = number_from ("SEED", 1);
  uint64_t count = number_from ("SEEDS",
                                (uint64_t) short_or_long (10000, 100000));

  traces = number_from ("TRACE", 0) != 0;
  for (uint64_t seed = first; seed < first + count; seed++)
    run_seed (seed);
  for (int i = 0; i < STEP_KINDS && count >= 1000; i++)
    ck_assert_msg (steps[i] > 0, "no run has the step %d", i);
  for (int i = 0; i < REFUSALS && count >= 1000; i++)
    ck_assert_msg (refusals[i] > 0 ||
                     (i >= REFUSAL_NOT_JOINING && i <= REFUSAL_NOT_RECORDED),
                   "no run has the refusal %d", i);
}
END_TEST

/* In these rare runs, a replacement is interrupted after a host has got a new
 * id, and before a record names it.
 */
static const uint64_t new_id_seeds[] = { 42317, 54434, 75950, 262334, 379108 };

START_TEST (a_new_id_does_not_change_who_is_retired)
{
  run_seed (new_id_seeds[_i]);
}
END_TEST

/* Hosts with the ids 1 to 3, and a blank fourth machine. */
static void
make_cluster (struct facts *facts)
{
  struct record record = { .id = 9, .revision = 1, .host_count = 3 };

  *facts = (struct facts){ .count = 4, .fresh = { 11, 12, 13, 14 } };
  for (size_t i = 0; i < 3; i++)
    record.hosts[i] = (struct record_host){ .id = i + 1,
                                            .name = names[i],
                                            .ssh_address = "" };
  for (size_t i = 0; i < 4; i++) {
    struct machine *machine = &facts->machines[i];

    *machine = (struct machine){ .answers = true,
                                 .token = i + 1,
                                 .name = names[i],
                                 .ssh_address = "",
                                 .peer_name = "" };
    if (i < 3) {
      machine->id = i + 1;
      machine->conf = machine->secrets[SECRET_LINK] = 1;
      machine->record = record;
    }
  }
}

START_TEST (only_a_blank_machine_may_have_an_old_release)
{
  static struct facts facts;
  static struct decision plan;
  struct change_request request = { .kind = REQUEST_SETUP,
                                    .is_cluster = true,
                                    .joining = 1 };

  make_cluster (&facts);
  facts.machines[3].is_too_old = true;
  decide (&facts, &request, &plan);
  ck_assert_int_eq (plan.refusal, REFUSAL_NONE);
  decide_free (&plan);
  facts.machines[1].is_too_old = true;
  decide (&facts, &request, &plan);
  ck_assert (plan.refusal == REFUSAL_TOO_OLD && plan.machine == 1);
  facts.count = 3;
  request = (struct change_request){ .kind = REQUEST_CREATE,
                                     .is_cluster = true };
  decide (&facts, &request, &plan);
  ck_assert (plan.refusal == REFUSAL_TOO_OLD && plan.machine == 1);
}
END_TEST

START_TEST (a_cluster_changes_only_the_named_hosts)
{
  static struct facts facts;
  static struct decision plan;
  struct change_request request = { .kind = REQUEST_SETUP, .is_cluster = true };

  make_cluster (&facts);
  decide (&facts, &request, &plan);
  ck_assert_int_eq (plan.refusal, REFUSAL_NOT_JOINING);
  request.joining = 1;
  decide (&facts, &request, &plan);
  ck_assert (plan.refusal == REFUSAL_NONE && plan.record.host_count == 4 &&
             !plan.needs_keys);
  decide_free (&plan);
  facts.machines[3].copies = &(struct volume_copy){ .name = "x" };
  facts.machines[3].copy_count = 1;
  decide (&facts, &request, &plan);
  ck_assert_int_eq (plan.refusal, REFUSAL_NOT_EMPTY);
  facts.count = 2;
  request = (struct change_request){ .kind = REQUEST_APPLY,
                                     .is_cluster = true };
  decide (&facts, &request, &plan);
  ck_assert_int_eq (plan.refusal, REFUSAL_NOT_LEAVING);
  request.leaving = (struct texts){ names + 2, 1 };
  decide (&facts, &request, &plan);
  ck_assert (plan.refusal == REFUSAL_NONE && plan.retiring == 1 &&
             plan.needs_keys);
  decide_free (&plan);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("decide");
  TCase *tcase = tcase_create ("decide");

  tcase_set_timeout (tcase, 1800);
  tcase_add_test (tcase, the_rules_hold);
  tcase_add_loop_test (tcase, a_new_id_does_not_change_who_is_retired, 0,
                       COUNT (new_id_seeds));
  tcase_add_test (tcase, a_cluster_changes_only_the_named_hosts);
  tcase_add_test (tcase, only_a_blank_machine_may_have_an_old_release);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
