/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * setup.c: the command "duetctl setup".  It prepares both hosts, and leaves the
 * rest to "apply" and "witness".  duet-proxmox calls it with --no-hints, and
 * prints its own advice at the end.  With --attempt, it only asks whether the
 * setup would be refused.  For a new cluster, a first run checks all its hosts,
 * and shows the plan.
 */
#include <arpa/inet.h>

#include "duetctl/commands.h"
#include "duetctl/apply/apply.h"
#include "duetctl/witness/witness.h"
#include "duetctl/setup/setup.h"

static const uint64_t MIB = 1 << 20;

/* pve-firewall loads new rules only every ten seconds. */
enum { PORTS_S = 30 };

/* ------------------------------------------------------------------ survey */

/* Reads the pair.conf of this host, if there is one.  Returns false after
 * printing an error.
 */
static bool
read_pair (struct setup *setup)
{
  char host[CONF_HOST], why[CONF_ERROR];

  conf_free (setup->pair);
  free (setup->text);
  setup->text = conf_files_text (setup->path);
  setup->pair = NULL;
  if (!files_exists (setup->path))
    return true;
  setup->pair = conf_files_read_pair ();
  if (setup->pair == NULL)
    return false;
  if (conf_this_node (setup->pair, host) == -1)
    return fail_with (false, "%s", nodes_explain_unlisted (setup->pair, why));
  if (conf_is_cluster (setup->pair))
    return fail_with (false, "this is a cluster.  See: duetctl help host");
  return pair_text_is_new (setup->pair) ||
    setup->pair->node_count == CONF_NODES ||
    fail_with (false, "%s must have two node= lines.", setup->path);
}

static int
load (struct change *change)
{
  struct setup *setup = change->context;

  if (!read_pair (setup))
    return EXIT_REFUSED;
  if (setup->destinations.count >= HOSTS_MAX)
    return fail_with (EXIT_REFUSED, "a cluster has at most %d hosts.",
                      HOSTS_MAX);
  vector_foreach (one, setup->destinations)
    change_add (
      change, ROLE_HOST,
      (struct remote_target){ .via = setup->via, .destination = *one });
  setup->host_count = change->facts.count;
  if (!prepare_survey (setup))
    return EXIT_REFUSED;
  for (size_t i = 0; i < setup->host_count; i++) {
    struct machine *machine = &change->facts.machines[i];

    machine->ssh_address = setup->hosts[i].ssh_address;
    machine->ssh_port = (unsigned) strtoul (setup->hosts[i].ssh_port, NULL, 10);
  }
  if (setup->witness != NULL && strcmp (setup->witness, "none") != 0)
    change_add (
      change, ROLE_WITNESS,
      (struct remote_target){ .via = "ssh", .destination = setup->witness });
  return EXIT_OK;
}

/* -------------------------------------------------------------------- plan */

/* Does duet-proxmox only ask whether the setup would be refused? */
#define is_attempt(setup) is_given ((setup)->apply.line, OPTION_ATTEMPT)

/* Returns the addresses of HOST in PAIR, or NULL if it is not in the pair. */
static const char *
addresses_of (const struct volume_conf *pair, const struct setup_host *host)
{
  for (int i = 0; pair != NULL && i < pair->node_count; i++)
    if (names_is_host (pair->nodes[i].name, host->name))
      return pair->nodes[i].address;
  return NULL;
}

/* Only the machine itself can judge a name, or an address with a zone. */
static bool
lacks_address (const struct machine *machine, const char *address)
{
  int family = strchr (address, ':') != NULL ? AF_INET6 : AF_INET;
  char plain[INET6_ADDRSTRLEN];
  struct in6_addr binary;

  return inet_pton (family, address, &binary) == 1 &&
    !standing_has_text (&machine->addresses,
                        inet_ntop (family, &binary, plain, sizeof plain));
}

/* A host that has none of its addresses gets new ones.  Returns false after
 * printing an error if it has only some.
 */
static bool
choose_addresses (struct setup *setup)
{
  setup->sets_nodes = setup->network[0] != '\0';
  for (size_t i = 0; i < setup->host_count && !setup->sets_nodes; i++) {
    const char *listed = addresses_of (setup->pair, &setup->hosts[i]);
    AUTO (strings, addresses) = listed != NULL ? lists_split (listed)
                                               : (struct strings){};
    const char *lacking = NULL;
    size_t count = 0;

    vector_foreach (one, addresses)
      if (lacks_address (&setup->change.facts.machines[i], *one)) {
        lacking = *one;
        count++;
      }
    setup->sets_nodes = count == addresses.count;
    if (lacking != NULL && !setup->sets_nodes)
      return fail_with (false,
                        "%s does not have the address %s.  Configure its "
                        "network first, or select one with --network.",
                        setup->hosts[i].name, lacking);
  }
  for (size_t i = 0; i < setup->host_count && !setup->sets_nodes; i++)
    setup->hosts[i].addresses = addresses_of (setup->pair, &setup->hosts[i]);
  return true;
}

/* Prepares "apply" for the stored pair.conf with the setup's changes. */
static bool
load_apply (struct setup *setup)
{
  struct apply *apply = &setup->apply;
  CLEANUP_FREE char *text = NULL;

  if (!apply_load (apply, setup->via))
    return false;
  text = pair_text_edit (setup, apply->pair,
                         lists_get (apply->files, apply->pair->path));
  return apply_use_pair (apply, text);
}

static bool
has_lost_witness (const struct setup *setup)
{
  CLEANUP_FREE char *problem = survey_etcd_problem (setup->pair);

  return problem != NULL;
}

/* Makes the checks of "apply" as far as the hosts have duet already.  The
 * addresses of an existing pair may have a dead path.  That is reported, but
 * must not keep a reinstalled host from getting its volumes.
 */
static int
check_new_text (struct setup *setup)
{
  struct change *change = &setup->change;
  CLEANUP_FREE char *text = pair_text_edit (setup, setup->pair, setup->text);

  if (setup->mode == SETUP_PLAN_CLUSTER)
    format_append (&text, CLUSTER_LINE);
  CLEANUP_CONF struct volume_conf *pair = edit_parse (text);
  int status = pair != NULL ? EXIT_OK : EXIT_REFUSED;

  if (status == EXIT_OK && !pair_text_is_new (setup->pair)) {
    if (!load_apply (setup))
      return EXIT_REFUSED;
    /* duet-proxmox asks a duetctl that is newer than the installed packages. */
    for (size_t i = 1; i < setup->host_count; i++)
      setup->apply.hosts[i].is_bare = is_attempt (setup) ||
        setup->hosts[i].missing[0] != '\0';
    status = apply_check (&setup->apply);
    if (status != EXIT_OK && has_lost_witness (setup))
      complain ("if the witness is lost, see \"If the witness and a host are "
                "down\" in docs/problems.md.  Then run the setup again.");
  }
  if (status == EXIT_OK && !is_attempt (setup) &&
      setup->mode != SETUP_CONFIRMED &&
      !change_check_ports (change, pair, PORTS_S) && setup->sets_nodes)
    status = EXIT_REFUSED;
  return status;
}

/* Makes the checks that only three or more new hosts need.  Returns false after
 * printing an error.
 */
static bool
check_new_cluster (const struct setup *setup)
{
  for (size_t i = 0; i < setup->host_count; i++)
    for (size_t j = 0; j < i; j++)
      if (strcasecmp (setup->hosts[i].name, setup->hosts[j].name) == 0)
        return fail_with (false,
                          "two hosts have the name %s.  Give each host its "
                          "own name.",
                          setup->hosts[i].name);
  return prepare_check_ssh (setup);
}

/* Confirms the resync of the volumes that the other host does not have. */
static void
confirm_missing_copies (struct setup *setup)
{
  const struct machine *self = &setup->change.facts.machines[0];
  const struct machine *other = &setup->change.facts.machines[1];

  for (size_t i = 0; i < self->copy_count; i++)
    if (decide_find_copy (other, 0, self->copies[i].name) == NULL)
      flags_put (&setup->confirmed, self->copies[i].name, true);
}

/* Only a host with this duet can tell which of its volumes have lost their
 * data.  Such a volume waits for the next run, whose plan names it.
 */
static void
show_volumes (struct setup *setup)
{
  const struct machine *self = &setup->change.facts.machines[0];
  const struct machine *other = &setup->change.facts.machines[1];
  size_t count;

  if (self->copy_count > 0 && other->copy_count > 0 &&
      !pair_text_is_new (setup->pair) && !setup->apply.hosts[1].is_bare) {
    preview_show (&setup->apply);
    preview_add_single_copies (&setup->apply, &setup->confirmed);
    return;
  }
  confirm_missing_copies (setup);
  count = setup->confirmed.count;
  if (count > 0)
    printf ("  copy data and snapshots from %s to %s: %zu volume%s.  Newer "
            "writes on a lost copy are lost\n",
            setup->hosts[0].name, setup->hosts[1].name, count,
            count == 1 ? "" : "s");
  if (count < self->copy_count)
    printf ("  give the existing volumes these settings, and restart them\n");
}

/* Returns false after printing an error. */
static bool
show_plan (struct setup *setup)
{
  CLEANUP_FREE char *spaces = NULL;

  for (size_t i = 0; i < setup->host_count; i++) {
    CLEANUP_FREE char *space = prepare_plan_space (setup, i);

    if (space == NULL)
      return false;
    format_append (&spaces, "  on %s, %s", setup->hosts[i].name, space);
  }
  if (is_attempt (setup))
    return true;
  if (setup->mode == SETUP_PLAN_CLUSTER)
    printf ("The plan for a cluster of %zu hosts:\n", setup->host_count);
  else
    printf ("The plan for %s and %s:\n", setup->hosts[0].name,
            setup->hosts[1].name);
  preview_show_retired (&setup->change);
  for (size_t i = 1; i < setup->host_count; i++)
    if (setup->hosts[i].missing[0] != '\0')
      printf ("  install duet on %s, in the version of this host\n",
              setup->hosts[i].name);
  printf ("%s", spaces);
  if (setup->sets_logins)
    printf ("  let root of each host log in on the other%s\n",
            setup->host_count > 2 ? "s" : " one");
  pair_text_explain (setup);
  if (setup->mode == SETUP_PLAN_CLUSTER)
    printf ("  run etcd on three hosts, which decides if a host fails\n"
            "  keep each volume on two hosts, and rebuild a copy that has "
            "been lost for a while\n");
  if (setup->witness != NULL && strcmp (setup->witness, "none") == 0)
    printf ("  use no witness\n");
  else if (setup->witness != NULL)
    printf ("  make %s the witness, which decides if a host fails\n",
            setup->witness);
  show_volumes (setup);
  return true;
}

static int
preview (struct change *change)
{
  struct setup *setup = change->context;
  int status;

  if (!choose_addresses (setup))
    return EXIT_REFUSED;
  if (setup->pair == NULL && setup->durability[0] == '\0')
    setup->durability = "flush";
  pair_text_choose (setup);
  status = check_new_text (setup);
  if (status != EXIT_OK)
    return status;
  if (setup->mode == SETUP_CONFIRMED) {
    confirm_missing_copies (setup);
    return EXIT_OK;
  }
  if (setup->mode == SETUP_PLAN_CLUSTER && !check_new_cluster (setup))
    return EXIT_REFUSED;
  if (!show_plan (setup))
    return EXIT_REFUSED;
  if (is_attempt (setup) || is_given (setup->apply.line, OPTION_YES))
    return EXIT_OK;
  return terminal_agree ("Continue?") ? EXIT_OK : EXIT_REFUSED;
}

/* ------------------------------------------------------------------- steps */

static int
prepare (struct change *change, size_t machine)
{
  struct setup *setup = change->context;

  return prepare_host (setup, machine) &&
      (machine > 0 || !pair_text_is_new (setup->pair) ||
       pair_text_create (setup))
    ? EXIT_OK
    : EXIT_REFUSED;
}

/* A user who gives --peer-via may have no plain ssh between the hosts. */
static int
trust (struct change *change, size_t machine)
{
  struct setup *setup = change->context;

  (void) machine;
  if (!setup->sets_logins || prepare_logins (setup))
    return EXIT_OK;
  if (!is_given (setup->apply.line, OPTION_PEER_VIA))
    return EXIT_REFUSED;
  complain ("commands for both hosts will need the option --peer-via.");
  setup->drops_via = lists_get (setup->settings, "peer-via") != NULL;
  lists_set (&setup->settings, "peer-via", NULL);
  return EXIT_OK;
}

/* A host that was retired may have the key of an earlier witness. */
static int
drop_old_witnesses (const struct setup *setup)
{
  AUTO (strings,
        paths) = files_glob (files_text ("%s/witness-*.pem", conf_folder ()));
  CLEANUP_FREE char *known = NULL;

  vector_foreach (path, paths)
    format_append (&known, "%s\n", *path);
  for (size_t i = 1; i < setup->host_count; i++) {
    CLEANUP_FREE char *output = facts_run_script (
      &setup->change, i, WORDS ("drop_witnesses"), known);

    if (output == NULL)
      return EXIT_REFUSED;
  }
  return EXIT_OK;
}

static int
work (struct change *change, size_t machine)
{
  struct setup *setup = change->context;
  int status;

  (void) machine;
  printf ("Storing the settings and keys on both hosts\n");
  if (!load_apply (setup))
    return EXIT_REFUSED;
  vector_foreach (one, setup->confirmed)
    flags_put (&setup->apply.confirmed, one->key, true);
  setup->is_prepared = true;
  status = apply_execute (&setup->apply);
  return status == EXIT_OK ? drop_old_witnesses (setup) : status;
}

/* Returns the exit status. */
static int
change_witness (const struct setup *setup)
{
  struct command_line line = { .words = { setup->witness },
                               .peer_via = setup->via,
                               .options[OPTION_YES] = "" };

  if (setup->witness == NULL && setup->change.needs_witness)
    return witness_renew (setup->via);
  if (setup->witness == NULL)
    return EXIT_OK;
  return strcmp (setup->witness, "none") == 0 ? run_witness_remove (&line)
                                              : run_witness_replace (&line);
}

static int
set_up (struct setup *setup, const struct command_line *line)
{
  bool shows_hints = !is_given (line, OPTION_NO_HINTS);
  int status;

  /* Then one login is enough, although pair.conf has other addresses. */
  if (setup->mode != SETUP_PLAN_CLUSTER)
    remote_pin (line->words[0]);
  if (!is_given (line, OPTION_ATTEMPT) && setup->mode != SETUP_CONFIRMED)
    printf ("Looking at this host and %s\n", line->words[0]);
  status = apply_change (&setup->apply, line);
  if (!setup->change.has_begun)
    return status == EXIT_OK ? EXIT_OK : EXIT_REFUSED;
  /* Without its witness, the pair gets neither its resync nor new keys.  The
   * move to another witness then completes both, but no earlier step.
   */
  if (status == EXIT_OK ||
      (setup->is_prepared && setup->witness != NULL &&
       has_lost_witness (setup)))
    status = change_witness (setup);
  if (status != EXIT_OK)
    return fail_with (
      status, "the setup is not complete.  Fix the cause, and run it again.");
  CLEANUP_CONF struct volume_conf *stored = conf_files_read_pair ();

  if (stored != NULL && setup->mode == SETUP_ASK)
    pair_text_show_page (stored);
  if (shows_hints && setup->witness == NULL &&
      conf_find (setup->pair, "arbiter") == NULL)
    printf ("The pair has no witness, so a failed host's volumes wait for\n"
            "\"duetctl take VOLUME --fence\".\n"
            "To add one, run: duetctl witness add root@HOST\n");
  if (shows_hints)
    printf ("The pair is ready.  To create a volume, run:\n"
            "  duetctl create data 10G\n");
  return EXIT_OK;
}

/* ----------------------------------------------------------------- options */

static const char *
value_of (const struct command_line *line, enum option_id option)
{
  return is_given (line, option) ? line->options[option] : "";
}

bool
setup_read_options (struct setup *setup, const struct command_line *line)
{
  const char *size = line->options[OPTION_SIZE];
  uint64_t bytes = 0;

  if (size != NULL && (values_size (size, &bytes) != NULL || bytes < 64 * MIB))
    complain ("--size=%s: give at least 64M, such as --size=500G.", size);
  else if (is_given (line, OPTION_PEER_VIA) && line->peer_via == NULL)
    complain ("--peer-via=none: this command needs both hosts.");
  else if (line->from_count > (size != NULL ? 1 : 0))
    complain ("--from: give one pool, and --size.");
  else if (is_given (line, OPTION_DURABILITY) &&
           strcmp (setup->durability, "flush") != 0 &&
           strcmp (setup->durability, "write") != 0)
    complain ("--durability=%s: give flush or write.", setup->durability);
  else {
    /* LVM would read a number without a unit as MiB. */
    if (size != NULL)
      values_size_text (bytes / MIB * MIB, setup->size);
    return true;
  }
  return false;
}

/* ssh prefers -p to the port of an ssh:// URL.  So if the user gives a URL, the
 * "ssh -p PORT" that an earlier setup has stored is ignored.
 */
static const char *
choose_via (const struct command_line *line)
{
  return line->peer_via == NULL ||
      (pair_text_is_own_via (line->peer_via) &&
       strncmp (line->words[0], "ssh://", strlen ("ssh://")) == 0)
    ? "ssh"
    : line->peer_via;
}

void
setup_clear (struct setup *setup)
{
  prepare_free_hosts (setup);
  strings_clear (&setup->destinations);
  conf_free (setup->pair);
  free (setup->text);
  pairs_clear (&setup->settings);
  flags_clear (&setup->confirmed);
  free (setup->path);
}

int
setup_run (const struct command_line *line, enum setup_mode mode)
{
  static const struct change_hooks hooks = {
    load,
    preview,
    { [STEP_PREPARE] = prepare, [STEP_TRUST] = trust, [STEP_WORK] = work }
  };
  struct setup setup = {
    .change = { .request = { .kind = REQUEST_SETUP,
                             .moves_witness = is_given (line, OPTION_WITNESS) },
                .hooks = &hooks,
                .context = &setup,
                .only_checks = is_given (line, OPTION_ATTEMPT) },
    .apply.change = &setup.change,
    .mode = mode,
    .destinations = lists_split (line->words[0]),
    .via = choose_via (line),
    .network = value_of (line, OPTION_NETWORK),
    .durability = value_of (line, OPTION_DURABILITY),
    .pool = line->options[OPTION_FROM],
    .witness = line->options[OPTION_WITNESS],
    .path = conf_path (PAIR_NAME),
  };
  int status;

  if (mode == SETUP_PLAN_CLUSTER) {
    setup.change.only_checks = true;
    setup.change.request.is_cluster = true;
    setup.change.request.joining = setup.destinations.count;
  }
  /* In a log too, the plan must come before the errors of its steps. */
  setlinebuf (stdout);
  status = setup_read_options (&setup, line) ? set_up (&setup, line)
                                             : EXIT_USAGE;
  setup_clear (&setup);
  return status;
}
