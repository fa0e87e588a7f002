/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-add.c: "duetctl host add" makes a pair a cluster, or a cluster larger.
 * It prepares each new host like the setup.  Without a new host, it repairs.
 */
#include "cluster.h"
#include "duetctl/commands.h"
#include "duetctl/setup/setup.h"
#include "duetctl/witness/instance.h"

enum { LOGIN_MS = 120000, PORTS_S = 30 };

struct addition {
  struct setup setup;
  json_t *destinations;
  char *network, *text; /* the text is the next pair.conf */
};

/* A repeated command names hosts that pair.conf has already.  Returns false
 * after printing an error.
 */
static bool
add_destination (struct setup *setup, const char *destination)
{
  struct remote_target target = { .via = setup->via,
                                  .destination = destination };
  json_auto_t *output = remote_script (
    &target, "echo $HOSTNAME $(cat /etc/duet/host.id 2> /dev/null)",
    WORDS (NULL), LOGIN_MS);
  char name[CONF_HOST] = "";
  uint64_t id = 0;

  if (output != NULL)
    sscanf (json_string_value (output), "%255s %16" SCNx64, name, &id);
  const struct record_host *known = record_find_name (name);

  if (volume_find_node (setup->pair, name) != NULL)
    return record_stored ()->id == 0 ||
      id == (known != NULL ? known->id : record_own_id ()) ||
      fail_with (false,
                 "%s has the name of a host, but is another machine.  See "
                 "\"Replace a host\" in docs/cluster.md.",
                 destination);
  if (setup->change.facts.count == HOSTS_MAX)
    return fail_with (false, "a cluster has at most %d hosts.", HOSTS_MAX);
  change_add (&setup->change, ROLE_HOST, target);
  return true;
}

static int
load (struct change *change)
{
  struct addition *addition = change->context;
  struct setup *setup = &addition->setup;

  conf_free (setup->pair);
  setup->pair = conf_files_read_pair ();
  if (setup->pair == NULL ||
      !apply_load (&setup->apply, volume_via (setup->pair)))
    return EXIT_REFUSED;
  if (conf_find (setup->pair, "tls-psk") == NULL ||
      conf_find (setup->pair, "nbd-tls-psk") == NULL)
    return fail_with (EXIT_REFUSED,
                      "a cluster needs tls-psk= and nbd-tls-psk= in %s.  Add "
                      "them, and run: duetctl apply",
                      setup->pair->path);
  change_add_hosts (change, setup->pair, volume_via (setup->pair));
  setup->members = change->facts.count;
  list_foreach (destination, addition->destinations)
    if (!add_destination (setup, json_string_value (destination)))
      return EXIT_REFUSED;
  setup->host_count = change->facts.count;
  change->request.joining = setup->host_count - setup->members;
  if (setup->host_count < (conf_is_cluster (setup->pair) ? 2 : 3))
    return fail_with (EXIT_USAGE,
                      "name a new host: duetctl host add root@HOST");
  for (size_t i = 1; i < setup->members; i++)
    if (remote_reach (change->targets[i].via, change->targets[i].node) !=
        PEER_READY)
      return fail_with (EXIT_UNREACHABLE,
                        "%s cannot be reached.  Start it.  If it is lost, see "
                        "\"Replace a host\" in docs/cluster.md.",
                        change->targets[i].node->name);
  if (setup->network == NULL)
    setup->network = addition->network = prepare_find_network (
      setup, setup->apply.hosts[0].node->address);
  if (setup->network == NULL || !prepare_survey (setup))
    return EXIT_REFUSED;
  for (size_t i = 0; i < setup->host_count; i++) {
    struct machine *machine = &change->facts.machines[i];

    machine->ssh_address = setup->hosts[i].ssh_address;
    machine->ssh_port = (unsigned) strtoul (setup->hosts[i].ssh_port, NULL, 10);
    if (i < setup->members)
      setup->hosts[i].addresses = volume_find_node (
                                    setup->pair,
                                    setup->apply.hosts[i].node->name)
                                    ->address;
  }
  return EXIT_OK;
}

/* New hosts come last, because the volumes of a pair stay on the first two. */
static char *
next_text (const struct setup *setup)
{
  const struct volume_conf *pair = setup->pair;
  const struct conf_node *last = &pair->nodes[pair->node_count - 1];
  const char *lines[CONF_LINES_MAX] = { NULL };
  CLEANUP_FREE char *nodes = format_text ("node=%s %s\n", last->name,
                                          last->address);
  char *text;

  for (size_t i = setup->members; i < setup->host_count; i++)
    format_append (&nodes, "node=%s %s\n", setup->hosts[i].name,
                   setup->hosts[i].addresses);
  for (size_t i = 0; i < pair->count; i++)
    if (pair->lines[i].line == last->line)
      lines[i] = nodes;
    else if (strcmp (pair->lines[i].key, "etcd-prefix") == 0 ||
             (setup->sets_logins &&
              strcmp (pair->lines[i].key, "peer-via") == 0))
      lines[i] = "";
  text = edit_pair (pair, text_at (setup->apply.files, pair->path), lines);
  format_append (&text, "%s" CLUSTER_LINE,
                 setup->sets_logins ? "peer-via=ssh\n" : "");
  return text;
}

static bool
show_plan (const struct setup *setup)
{
  printf ("The plan for a cluster of %zu hosts:\n", setup->host_count);
  for (size_t i = 1; i < setup->host_count; i++) {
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
  printf (
    conf_is_cluster (setup->pair)
      ? "  if etcd lacks a member, install it anew, and restart the nodes\n"
      : "  run etcd on three hosts, in place of a witness\n"
        "  restart the nodes of one volume at a time; its clients wait\n"
        "  from then on, rebuild a copy that has been lost for a while\n");
  plan_show (&setup->apply);
  return true;
}

static int
preview (struct change *change)
{
  struct addition *addition = change->context;
  struct setup *setup = &addition->setup;

  setup->sets_logins = pair_text_is_own_via (volume_via (setup->pair));
  addition->text = next_text (setup);
  CLEANUP_CONF struct volume_conf *next = edit_parse (addition->text);
  json_auto_t *record = next != NULL && apply_check (&setup->apply) == EXIT_OK
    ? vote_find_record (&setup->apply)
    : NULL;

  return record != NULL && change_check_ports (change, next, PORTS_S) &&
      show_plan (setup) &&
      (is_given (setup->apply.line, OPTION_YES) || terminal_agree ("Continue?"))
    ? EXIT_OK
    : EXIT_REFUSED;
}

static int
prepare (struct change *change, size_t machine)
{
  struct addition *addition = change->context;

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
  return vote_apply (&addition->setup.apply, addition->text, false);
}

int
run_host_add (const struct command_line *line)
{
  static const struct change_hooks hooks = {
    load,
    preview,
    { [STEP_PREPARE] = prepare, [STEP_TRUST] = trust, [STEP_WORK] = work }
  };
  struct addition addition = {
    .setup.change = { .request = { .kind = REQUEST_SETUP, .is_cluster = true },
                      .hooks = &hooks,
                      .context = &addition },
    .setup.apply.change = &addition.setup.change,
    .setup.via = is_given (line, OPTION_PEER_VIA) ? line->peer_via : "ssh",
    .setup.network = line->options[OPTION_NETWORK],
    .setup.pool = line->options[OPTION_FROM],
    .destinations = line->words[0] != NULL ? list_split (line->words[0]) : NULL,
  };
  struct setup *setup = &addition.setup;
  int status;

  setlinebuf (stdout);
  printf ("Looking at the hosts\n");
  status = setup_read_options (setup, line) ? apply_change (&setup->apply, line)
                                            : EXIT_USAGE;
  if (status == EXIT_OK)
    printf ("The cluster has %zu hosts.\n", setup->host_count);
  else if (setup->change.has_begun)
    complain ("the command is not complete.  Fix the cause, and run it again.");
  setup_clear (setup);
  json_decref (addition.destinations);
  free (addition.network);
  free (addition.text);
  return status;
}

/* With several hosts, the first one makes a pair, which then grows.  No host of
 * an existing pair is replaced in this way.
 */
int
run_setup (const struct command_line *line)
{
  struct command_line next = *line;
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  char *first = files_text ("%s", line->words[0]), *comma = strchr (first, ',');
  int status = EXIT_OK;

  if (comma == NULL)
    return run_setup_pair (line);
  if (is_given (line, OPTION_WITNESS) || is_given (line, OPTION_ATTEMPT))
    return fail_with (EXIT_USAGE, "three or more hosts need no --witness.");
  *comma = '\0';
  next.words[0] = first;
  next.options[OPTION_SECOND] = "";
  if (pair_text_is_new (pair))
    status = run_setup_pair (&next);
  remote_pin (NULL);
  next.words[0] = line->words[0];
  next.options[OPTION_DURABILITY] = NULL;
  return status == EXIT_OK ? run_host_add (&next) : status;
}
