/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * setup.c: the command "duetctl setup".  It prepares both hosts, and leaves the
 * rest to "apply" and "witness".  duet-proxmox calls it with --second, and
 * prints its own advice at the end.
 */
#include "duetctl/commands.h"
#include "setup.h"

static const uint64_t MIB = 1 << 20;

/* ------------------------------------------------------------------ survey */

/* Returns NULL after printing an error. */
static struct volume_conf *
parse (const struct setup *setup, enum host host, const char *text)
{
  struct volume_conf *pair;

  complain_about (setup->hosts[host].name);
  pair = edit_parse (text);
  complain_about (NULL);
  return pair;
}

/* Returns the addresses of HOST in PAIR, or NULL if it is not in the pair. */
static const char *
addresses_of (const struct volume_conf *pair, const struct setup_host *host)
{
  for (int i = 0; pair != NULL && i < pair->node_count; i++)
    if (names_is_host (pair->nodes[i].name, host->name))
      return pair->nodes[i].address;
  return NULL;
}

/* Reads the pair.conf of HOST, if there is one.  The file of another pair must
 * not be overwritten.
 */
static bool
read_pair (struct setup *setup, enum host host)
{
  struct setup_host *own = &setup->hosts[host];
  char why[CONF_ERROR];

  if (own->pair_text[0] == '\0')
    return true;
  own->pair = parse (setup, host, own->pair_text);
  if (own->pair == NULL)
    return false;
  if (host == HERE && addresses_of (own->pair, own) == NULL)
    complain ("%s", nodes_explain_unlisted (own->pair, why));
  else if (host == HERE && mirror_made_pair (own->pair))
    return true;
  else if (own->pair->node_count != CONF_NODES ||
           addresses_of (own->pair, &setup->hosts[HERE]) == NULL)
    complain ("%s on %s does not describe a pair with %s.  Check the name of "
              "the host, and the node= lines.",
              setup->path, own->name, setup->hosts[HERE].name);
  else if (setup->hosts[HERE].pair == NULL)
    complain ("%s has %s, and this host does not.  Run the setup on %s.",
              own->name, setup->path, own->name);
  else
    return true;
  return false;
}

/* The addresses of an existing pair may have a dead path.  That is reported,
 * but must not keep a reinstalled host from getting its volumes.
 */
static bool
check_new_text (const struct setup *setup)
{
  const struct setup_host *here = &setup->hosts[HERE];
  CLEANUP_FREE char *text = pair_text_edit (here->pair, here->pair_text, setup);
  CLEANUP_CONF struct volume_conf *pair = parse (setup, HERE, text);

  return pair != NULL &&
    (prepare_check_ports (setup, pair) || !setup->sets_nodes);
}

/* Decides what pair.conf gets.  Returns false after printing an error. */
static bool
make_plan (struct setup *setup)
{
  struct setup_host *here = &setup->hosts[HERE], *there = &setup->hosts[THERE];

  if (names_is_host (here->name, there->name)) {
    complain ("%s has the name of this host, %s.  A pair needs two hosts with "
              "different names.",
              setup->destination, here->name);
    return false;
  }
  if (!read_pair (setup, HERE) || !read_pair (setup, THERE))
    return false;
  setup->sets_nodes = setup->network[0] != '\0' ||
    addresses_of (here->pair, there) == NULL;
  if (!setup->sets_nodes) {
    here->addresses = addresses_of (here->pair, here);
    there->addresses = addresses_of (here->pair, there);
  }
  if (here->pair == NULL && setup->durability[0] == '\0')
    setup->durability = "flush";
  pair_text_choose (setup);
  return check_new_text (setup);
}

/* Returns false after printing an error. */
static bool
show_plan (const struct setup *setup, const char *witness)
{
  const struct setup_host *there = &setup->hosts[THERE];
  const struct volume_conf *pair = setup->hosts[HERE].pair;

  for (enum host host = HERE; host < HOSTS; host++) {
    CLEANUP_FREE char *space = prepare_plan_space (setup, host);

    if (space == NULL)
      return false;
    printf ("On %s:\n  %s", setup->hosts[host].name, space);
  }
  if (setup->packages[0] != '\0')
    printf ("  install %s, as on this host\n", setup->packages);
  if (!pair_text_is_new (pair) && addresses_of (pair, there) == NULL)
    printf ("  REPLACE the pair's other host\n");
  printf ("On both hosts:\n");
  if (setup->sets_logins)
    printf ("  let root of the other host log in with its ssh key\n");
  printf (pair == NULL ? "  create keys, and %s\n"
                       : "  make all volumes match this host's %s\n",
          setup->path);
  pair_text_explain (setup);
  if (witness != NULL && strcmp (witness, "none") == 0)
    printf ("  use no witness\n");
  else if (witness != NULL)
    printf ("On %s:\n  install etcd as the witness of all volumes\n", witness);
  return true;
}

/* -------------------------------------------------------------------- work */

/* A user who gives --peer-via may have no plain ssh between the hosts. */
static bool
set_logins (struct setup *setup, const struct command_line *line)
{
  if (!setup->sets_logins || prepare_logins (setup))
    return true;
  if (!is_given (line, OPTION_PEER_VIA))
    return false;
  complain ("commands for both hosts will need the option --peer-via.");
  json_object_del (setup->settings, "peer-via");
  return true;
}

/* Runs "apply" and "witness".  Returns the exit status. */
static int
change_pair (const struct setup *setup, const struct command_line *line)
{
  const char *witness = line->options[OPTION_WITNESS];
  const char *via = string_at (setup->settings, "peer-via");
  struct command_line next = { .words = { witness }, .peer_via = setup->via };
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  int status;

  if (via != NULL && !is_given (line, OPTION_PEER_VIA))
    next.peer_via = strchr (via, '=') + 1;
  if (!volumes_list (&volumes))
    return EXIT_REFUSED;
  /* At a terminal, the user also confirms the plan for existing volumes. */
  if (is_given (line, OPTION_YES) || volumes.count == 0 ||
      isatty (STDIN_FILENO) == 0)
    next.options[OPTION_YES] = "";
  status = apply_edit (&next, pair_text_edit, setup);
  if (status != EXIT_OK || witness == NULL)
    return status;
  next.options[OPTION_YES] = "";
  return strcmp (witness, "none") == 0 ? run_witness_remove (&next)
                                       : run_witness_replace (&next);
}

static void
show_advice (const struct setup *setup, const struct command_line *line)
{
  if (!is_given (line, OPTION_WITNESS) &&
      conf_find (setup->hosts[HERE].pair, "arbiter") == NULL)
    printf ("The pair has no witness, so a failed host's volumes wait for "
            "\"duetctl take\n--fence\".  To add one, run: duetctl witness add "
            "root@HOST\n");
  printf ("The pair is ready.  To create a volume, run:\n"
          "  duetctl create data 10G\n");
}

static int
set_up (struct setup *setup, const struct command_line *line)
{
  int status = EXIT_REFUSED;

  if (!prepare_survey (setup) || !make_plan (setup) ||
      !show_plan (setup, line->options[OPTION_WITNESS]) ||
      !(is_given (line, OPTION_YES) || terminal_confirm ("Continue?")))
    return fail_with (EXIT_REFUSED,
                      "the pair with %s was not set up or changed.",
                      setup->destination);
  /* The logins are first, so that ssh stops asking for a password. */
  if (set_logins (setup, line) && prepare_space (setup) &&
      prepare_packages (setup) && prepare_guards (setup) &&
      (!pair_text_is_new (setup->hosts[HERE].pair) || pair_text_create (setup)))
    status = change_pair (setup, line);
  if (status != EXIT_OK)
    complain ("the setup is not complete.  Fix the cause, and run it again.");
  else if (!is_given (line, OPTION_SECOND))
    show_advice (setup, line);
  return status;
}

/* ----------------------------------------------------------------- options */

static const char *
value_of (const struct command_line *line, enum option_id option)
{
  return is_given (line, option) ? line->options[option] : "";
}

/* Checks the options, and sets setup->size.  Returns false after printing an
 * error.
 */
static bool
read_options (struct setup *setup, const struct command_line *line)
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

int
run_setup (const struct command_line *line)
{
  struct setup setup = {
    .destination = line->words[0],
    .via = line->peer_via != NULL ? line->peer_via : "ssh",
    .network = value_of (line, OPTION_NETWORK),
    .durability = value_of (line, OPTION_DURABILITY),
    .pool = line->options[OPTION_FROM],
    .path = conf_path (PAIR_NAME),
    .settings = json_object (),
  };
  int status;

  /* In a log too, the plan must come before the errors of its steps. */
  setlinebuf (stdout);
  status = read_options (&setup, line) ? set_up (&setup, line) : EXIT_USAGE;
  for (enum host host = HERE; host < HOSTS; host++) {
    conf_free (setup.hosts[host].pair);
    free (setup.hosts[host].name);
  }
  json_decref (setup.settings);
  free (setup.packages);
  free (setup.path);
  return status;
}
