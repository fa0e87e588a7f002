/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-add.c: "duetctl host add" makes a pair a cluster, or a cluster larger.
 * It prepares each new host like the setup.  Without a new host, it is
 * "duetctl host repair".  It also gives the hosts other addresses, because
 * etcd must move with them.
 */
#include "duetctl/cluster/cluster.h"
#include "duetctl/cluster/host-change.h"
#include "duetctl/cluster/host-rooms.h"
#include "duetctl/commands.h"
#include "duetctl/setup/setup.h"
#include "duetctl/apply/apply.h"

enum { LOGIN_MS = 120000, PORTS_S = 30 };

struct addition {
  struct setup setup;
  char *networks, *text;        /* the text is the next pair.conf */
  const char *network;          /* --network, or empty */
  struct cluster_record record; /* this host's copy; it has the next texts */
  const char *recorded[HOSTS_MAX];
  const char *edited; /* for "duetctl apply": the file that it applies */
};

/* A repeated command names hosts that pair.conf has already.  Returns false
 * after printing an error.
 */
static bool
add_destination (struct setup *setup, const char *destination)
{
  struct remote_target target = { .via = setup->via,
                                  .destination = destination };
  CLEANUP_FREE char *output = remote_script (
    &target, "echo $HOSTNAME $(cat /etc/duet/host.id 2> /dev/null)",
    WORDS (NULL), LOGIN_MS);
  char name[CONF_HOST] = "";
  uint64_t id = 0;

  if (output != NULL)
    sscanf (output, "%255s %16" SCNx64, name, &id);
  const struct record_host *known = record_find_name (name);

  if (name[0] != '\0')
    lists_set (&setup->apply.rooms, name,
               setup->apply.line->options[OPTION_ROOM]);
  if (volume_find_node (setup->pair, name) != NULL)
    return record_stored ()->id == 0 ||
      id == (known != NULL ? known->id : record_own_id ()) ||
      fail_with (false,
                 "%s has the name of a host, but is another machine.  See "
                 "\"Replace a host\" in docs/operate.md.",
                 destination);
  if (setup->change.facts.count == HOSTS_MAX)
    return fail_with (false, "a cluster has at most %d hosts.", HOSTS_MAX);
  change_add (&setup->change, ROLE_HOST, target);
  return true;
}

static bool
read_pair (struct addition *addition)
{
  struct setup *setup = &addition->setup;
  CLEANUP_FREE char *text = addition->edited != NULL
    ? conf_files_text (addition->edited)
    : NULL;

  if (addition->edited != NULL && text == NULL)
    return fail_with (false, "%s cannot be read as text.", addition->edited);
  conf_free (setup->pair);
  setup->pair = text != NULL ? edit_parse (text) : conf_files_read_pair ();
  if (setup->pair == NULL ||
      !apply_load (&setup->apply, volume_via (setup->pair)))
    return false;
  if (text != NULL && !apply_use_pair (&setup->apply, text))
    return false;
  setup->sets_logins = pair_text_is_own_via (volume_via (setup->pair));
  setup->sets_nodes = addresses_are_edited (setup->pair);
  setup->change.request.accepts_moved = setup->sets_nodes;
  remote_find_keys_by_name (setup->sets_nodes && setup->sets_logins);
  return true;
}

/* Finds the addresses of all hosts.  A new host gets the networks of this one.
 */
static bool
survey_hosts (struct addition *addition)
{
  struct setup *setup = &addition->setup;

  /* The plan of a new cluster was made without the networks of its pair. */
  free (addition->networks);
  addition->networks = prepare_find_networks (
    setup,
    setup->mode == SETUP_CONFIRMED ? "" : setup->apply.hosts[0].node->address,
    addition->network);
  setup->network = addition->networks;
  if (setup->network == NULL || !prepare_survey (setup))
    return false;
  for (size_t i = 0; i < setup->host_count; i++) {
    struct machine *machine = &setup->change.facts.machines[i];

    machine->ssh_address = setup->hosts[i].ssh_address;
    machine->ssh_port = (unsigned) strtoul (setup->hosts[i].ssh_port, NULL, 10);
    if (i < setup->members)
      setup->hosts[i].addresses = volume_find_node (
                                    setup->pair,
                                    setup->apply.hosts[i].node->name)
                                    ->address;
  }
  return addition->network[0] == '\0' ||
    addresses_use_network (setup, addition->network);
}

static void
list_recorded (struct addition *addition)
{
  struct texts *names = &addition->setup.change.request.recorded;

  cluster_record_clear (&addition->record);
  addition->record = cluster_record_load ();
  *names = (struct texts){ addition->recorded, 0 };
  vector_foreach (host, addition->record.hosts)
    if (names->count < HOSTS_MAX)
      names->items[names->count++] = host->name;
}

static bool
check_room (const struct addition *addition)
{
  const struct setup *setup = &addition->setup;
  const char *room = setup->apply.line->options[OPTION_ROOM];
  AUTO (strings, names) = {};

  if (room == NULL)
    return true;
  if (setup->destinations.count == 0)
    return fail_with (false,
                      "--room needs a new host.  For the others, run: duetctl "
                      "host set NAME --room=%s",
                      room);
  vector_foreach (one, setup->apply.rooms)
    lists_add_text (&names, "%s", one->key);
  return host_rooms_check (&addition->record, names, room);
}

static int
load (struct change *change)
{
  struct addition *addition = change->context;
  struct setup *setup = &addition->setup;

  if (!read_pair (addition))
    return EXIT_REFUSED;
  if (conf_find (setup->pair, "tls-psk") == NULL ||
      conf_find (setup->pair, "nbd-tls-psk") == NULL)
    return fail_with (EXIT_REFUSED,
                      "a cluster needs tls-psk= and nbd-tls-psk= in %s.  Add "
                      "them, and run: duetctl apply",
                      setup->pair->path);
  change_add_hosts (change, setup->pair, volume_via (setup->pair));
  setup->members = change->facts.count;
  list_recorded (addition);
  vector_foreach (destination, setup->destinations)
    if (!add_destination (setup, *destination))
      return EXIT_REFUSED;
  if (!check_room (addition))
    return EXIT_REFUSED;
  setup->host_count = change->facts.count;
  change->request.joining = setup->host_count - setup->members;
  if (setup->host_count < (conf_is_cluster (setup->pair) ? 2 : 3))
    return fail_advising (EXIT_USAGE, ADVISE ({ ADVICE_ADD_HOST, "" }),
                          "name a new host.");
  for (size_t i = 1; i < setup->members; i++) {
    const struct conf_node *node = change->targets[i].node;

    if (remote_reach (change->targets[i].via, node) != PEER_READY)
      return fail_advising (EXIT_UNREACHABLE,
                            ADVISE ({ ADVICE_START_HOST, node->name },
                                    { ADVICE_REMOVE_LOST, node->name }),
                            "%s cannot be reached.", node->name);
  }
  return survey_hosts (addition) ? EXIT_OK : EXIT_REFUSED;
}

/* Returns the lines that replace the node= line of member I, or NULL.  New
 * hosts come last, because the volumes of a pair stay on the first two.
 */
static char *
format_nodes (const struct setup *setup, size_t i, const struct conf_node *node)
{
  bool is_last = node == &setup->pair->nodes[setup->pair->node_count - 1];
  char *text = format_text ("node=%s %s\n", node->name,
                            setup->hosts[i].addresses);

  if (is_last && setup->host_count > setup->members)
    for (size_t j = setup->members; j < setup->host_count; j++)
      format_append (&text, "node=%s %s\n", setup->hosts[j].name,
                     setup->hosts[j].addresses);
  else if (strcmp (node->address, setup->hosts[i].addresses) == 0) {
    free (text);
    return NULL;
  }
  return text;
}

static char *
next_text (const struct setup *setup)
{
  const struct volume_conf *pair = setup->pair;
  const char *lines[CONF_LINES_MAX] = { NULL };
  AUTO (strings, kept) = {};
  char *text;

  for (size_t i = 0; i < setup->members; i++) {
    const struct conf_node *node = volume_find_node (
      pair, setup->apply.hosts[i].node->name);
    char *nodes = format_nodes (setup, i, node);

    vector_add (&kept, nodes);
    for (size_t j = 0; j < pair->count; j++)
      if (pair->lines[j].line == node->line)
        lines[j] = nodes;
  }
  for (size_t i = 0; i < pair->count; i++)
    if (strcmp (pair->lines[i].key, "etcd-prefix") == 0 ||
        (setup->sets_logins && strcmp (pair->lines[i].key, "peer-via") == 0))
      lines[i] = "";
  text = edit_pair (pair, lists_get (setup->apply.files, pair->path), lines);
  format_append (&text, "%s" CLUSTER_LINE,
                 setup->sets_logins ? "peer-via=ssh\n" : "");
  return text;
}

static void
show_addresses (const struct addition *addition)
{
  const struct setup *setup = &addition->setup;

  for (size_t i = 0; i < setup->members; i++) {
    const struct setup_host *host = &setup->hosts[i];

    if (host->lacks_network)
      printf ("  keep %s at %s, because it has no address in %s\n", host->name,
              host->addresses, addition->network);
    else if (setup->sets_nodes)
      printf ("  let %s replicate at %s\n", host->name, host->addresses);
  }
  if (setup->sets_nodes && conf_is_cluster (setup->pair))
    printf ("  move etcd to these addresses\n"
            "  restart the nodes of one volume at a time; its clients wait\n");
}

static bool
show_plan (const struct addition *addition)
{
  const struct setup *setup = &addition->setup;

  printf ("The plan for a cluster of %zu hosts:\n", setup->host_count);
  for (size_t i = 1; addition->edited == NULL && i < setup->host_count; i++) {
    const struct setup_host *host = &setup->hosts[i];
    CLEANUP_FREE char *space = i >= setup->members
      ? prepare_plan_space (setup, i)
      : NULL;

    if (host->missing[0] != '\0')
      printf ("  install duet on %s, in the version of this host\n",
              host->name);
    if (i >= setup->members && space == NULL)
      return false;
    if (space != NULL)
      printf (
        "  add %s at %s; root of each host can then log in on the others\n"
        "  on %s, %s",
        host->name, host->addresses, host->name, space);
  }
  vector_foreach (one, setup->apply.rooms)
    if (strcmp (one->value, WORLD_WITNESS_ROOM) == 0)
      printf ("  make %s a witness, which gets no copies\n", one->key);
    else if (one->value[0] != '\0')
      printf ("  put %s into the room %s\n", one->key, one->value);
  for (size_t i = 0; i < setup->change.plan.retiring; i++)
    printf (
      "  cancel the interrupted addition of %s; it loses its login here\n",
      setup->change.plan.record.retired[i].name);
  show_addresses (addition);
  printf (
    conf_is_cluster (setup->pair)
      ? "  keep etcd, and replace a member that it lacks\n"
        "  only if etcd cannot be repaired: install it anew, and restart the "
        "nodes\n"
      : "  run etcd on three hosts, in place of a witness\n"
        "  restart the nodes of one volume at a time; its clients wait\n"
        "  from then on, rebuild a copy that has been lost for a while\n");
  preview_show (&setup->apply);
  return true;
}

/* NEXT is the next pair.conf.  Changes nothing. */
static bool
check_hosts (struct setup *setup, const struct volume_conf *next)
{
  if (!addresses_check_moved (&setup->apply))
    return false;
  /* This comes first, because it finds out whether etcd is lost. */
  AUTO (cluster_record, record) = etcd_hosts_find_record (&setup->apply);

  if (!record.exists || apply_check (&setup->apply) != EXIT_OK)
    return false;
  return setup->mode == SETUP_CONFIRMED ||
    (change_check_ports (&setup->change, next, PORTS_S) &&
     prepare_check_ssh (setup));
}

static int
preview (struct change *change)
{
  struct addition *addition = change->context;
  struct setup *setup = &addition->setup;

  free (addition->text);
  addition->text = next_text (setup);
  CLEANUP_CONF struct volume_conf *next = edit_parse (addition->text);

  if (next == NULL || !check_hosts (setup, next))
    return EXIT_REFUSED;
  if (setup->mode == SETUP_CONFIRMED)
    return EXIT_OK;
  if (!show_plan (addition))
    return EXIT_REFUSED;
  if (is_given (setup->apply.line, OPTION_YES))
    return EXIT_OK;
  return terminal_agree ("Continue?") ? EXIT_OK : EXIT_REFUSED;
}

static int
prepare (struct change *change, size_t machine)
{
  struct addition *addition = change->context;

  /* "duetctl apply" installs no packages. */
  if (addition->edited != NULL)
    return EXIT_OK;
  return prepare_host (&addition->setup, machine) ? EXIT_OK : EXIT_REFUSED;
}

static int
trust (struct change *change, size_t machine)
{
  const struct addition *addition = change->context;

  (void) machine;
  return !addition->setup.sets_logins || prepare_logins (&addition->setup)
    ? EXIT_OK
    : EXIT_REFUSED;
}

static int
work (struct change *change, size_t machine)
{
  struct addition *addition = change->context;

  (void) machine;
  if (addition->setup.sets_logins)
    addition->setup.apply.peer_via = "ssh";
  int status = etcd_hosts_apply (&addition->setup.apply, addition->text, false);

  if (status != EXIT_OK || !addition->setup.sets_logins)
    return status;
  /* A host may have been restored since it got the keys. */
  return prepare_confirm_logins (&addition->setup) ? EXIT_OK : EXIT_REFUSED;
}

static void
show_result (const struct setup *setup)
{
  pair_text_show_page (setup->pair);
  printf ("The cluster has %zu hosts.\n", setup->host_count);
}

/* EDITED is as in struct addition, and IS_SECOND as in struct change. */
static int
add_hosts (const struct command_line *line, enum setup_mode mode,
           const char *edited, bool is_second)
{
  static const struct change_hooks hooks = {
    load,
    preview,
    { [STEP_PREPARE] = prepare, [STEP_TRUST] = trust, [STEP_WORK] = work }
  };
  struct addition addition = {
    .setup.change = { .request = { .kind = REQUEST_SETUP,
                                   .is_cluster = true,
                                   .cancels_additions = true },
                      .hooks = &hooks,
                      .is_second = is_second,
                      .context = &addition },
    .setup.apply.change = &addition.setup.change,
    .setup.via = is_given (line, OPTION_PEER_VIA) ? line->peer_via : "ssh",
    .setup.mode = mode,
    .setup.durability = is_given (line, OPTION_DURABILITY)
      ? line->options[OPTION_DURABILITY]
      : "",
    .setup.pool = line->options[OPTION_FROM],
    .setup.destinations = line->words[0] != NULL ? lists_split (line->words[0])
                                                 : (struct strings){},
    .network = is_given (line, OPTION_NETWORK) ? line->options[OPTION_NETWORK]
                                               : "",
    .edited = edited,
  };
  struct setup *setup = &addition.setup;
  int status;

  setlinebuf (stdout);
  if (mode != SETUP_CONFIRMED)
    printf ("Looking at the hosts\n");
  status = setup_read_options (setup, line) ? apply_change (&setup->apply, line)
                                            : EXIT_USAGE;
  if (status == EXIT_OK)
    show_result (setup);
  else if (setup->change.has_begun)
    complain_advise (ADVISE ({ ADVICE_REPEAT, "" }),
                     "the command is not complete.");
  setup_clear (setup);
  remote_find_keys_by_name (false);
  free (addition.networks);
  free (addition.text);
  cluster_record_clear (&addition.record);
  return status;
}

/* A host that is retired cannot return, so its removal is finished first. */
static int
finish_earlier_change (const struct command_line *line, bool *has_run)
{
  host_change_advance_all ();
  return host_remove_continue (line, has_run);
}

int
host_add_run (const struct command_line *line, enum setup_mode mode)
{
  bool has_run = false;
  int status = finish_earlier_change (line, &has_run);

  return status == EXIT_OK ? add_hosts (line, mode, NULL, has_run) : status;
}

int
run_host_add (const struct command_line *line)
{
  return host_add_run (line, SETUP_ASK);
}

/* Does FILE give a cluster other addresses?  run_apply reports its errors. */
static bool
changes_addresses (const char *file)
{
  char error[CONF_ERROR];
  CLEANUP_FREE char *text = cluster_exists () ? conf_files_text (file) : NULL;
  CLEANUP_CONF struct volume_conf *pair = text != NULL
    ? conf_parse (PAIR_NAME ".conf", text, strlen (text), error)
    : NULL;

  return addresses_are_edited (pair);
}

int
run_apply_to_hosts (const struct command_line *line)
{
  CLEANUP_FREE char *path = conf_path (PAIR_NAME);
  const char *edited = is_given (line, OPTION_FROM) ? line->options[OPTION_FROM]
                                                    : path;
  struct command_line next = *line;
  bool has_run = false;
  int status;

  /* A file from --from would undo what these steps do to pair.conf. */
  if (edited == path &&
      (status = finish_earlier_change (line, &has_run)) != EXIT_OK)
    return status;
  if (!has_run && !changes_addresses (edited))
    return run_apply (line);
  next.options[OPTION_FROM] = NULL;
  next.from_count = 0;
  status = add_hosts (&next, SETUP_ASK, edited, has_run);
  if (status == EXIT_OK && is_given (line, OPTION_NEW_KEYS))
    status = run_apply (&next);
  return status;
}
