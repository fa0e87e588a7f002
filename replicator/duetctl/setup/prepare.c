/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * prepare.c: runs the steps of prepare.sh on the hosts.
 */
#include "setup.h"
#include "duetctl/output/waiting.h"

enum { STEP_MS = 1800000 }; /* includes the download of packages */

/* A function of the script, with its arguments and its standard input. */
struct step {
  const char *words[5]; /* ends with NULL */
  const char *input;
};

static const char script[] = {
#embed "prepare.sh" suffix(, )
  0
};

/* Returns the output, which the caller frees, or NULL after printing an error.
 */
static char *
output_of (const struct setup *setup, size_t i, struct step step)
{
  CLEANUP_FREE char *input = format_text ("%s%s", script,
                                          step.input != NULL ? step.input : "");

  return remote_script (&setup->change.targets[i], input, step.words, STEP_MS);
}

static bool
run_step (const struct setup *setup, size_t i, struct step step)
{
  CLEANUP_FREE char *output = output_of (setup, i, step);

  return output != NULL;
}

/* Runs FIRST on the host FROM, and gives its output to SECOND on the host TO.
 */
static bool
pipe_steps (const struct setup *setup, size_t from, struct step first,
            size_t to, struct step second)
{
  CLEANUP_FREE char *output = output_of (setup, from, first);

  second.input = output;
  return output != NULL && run_step (setup, to, second);
}

/* ------------------------------------------------------------------ survey */

static bool
check_destination (const struct setup *setup, size_t i)
{
  const struct remote_target *target = &setup->change.targets[i];
  CLEANUP_FREE char *output = remote_script (target, "id -u", WORDS (NULL),
                                             STEP_MS);

  if (output != NULL && strcmp (output, "0\n") == 0)
    return true;
  return fail_with (
    false,
    "root cannot log in on %s.  If that host runs, give it root's key:\n"
    "  here:   [ -e ~/.ssh/id_ed25519 ] || ssh-keygen -t ed25519\n"
    "  there:  add the line from ~/.ssh/id_ed25519.pub to "
    "/root/.ssh/authorized_keys\n"
    "Then \"ssh %s id -u\" prints 0.",
    target->destination, target->destination);
}

/* For this host, OTHER has the connection to it. */
static bool
describe (struct setup *setup, size_t i, const struct setup_host *other)
{
  struct setup_host *host = &setup->hosts[i];
  struct step step = { .words = { "describe",
                                  i >= setup->members ? setup->network : "",
                                  other != NULL ? other->client : NULL,
                                  other != NULL ? other->ssh_port : NULL } };
  char *rest;

  free (host->output);
  rest = host->output = output_of (setup, i, step);
  if (rest == NULL)
    return false;
  snprintf (host->name, sizeof host->name, "%s", strsep (&rest, "\n"));
  host->addresses = strsep (&rest, "\n");
  host->client = strsep (&rest, "\n");
  host->ssh_address = strsep (&rest, "\n");
  host->ssh_port = strsep (&rest, "\n");
  host->system = strsep (&rest, "\n");
  host->packages = strsep (&rest, "\n");
  return rest != NULL;
}

bool
prepare_survey (struct setup *setup)
{
  const struct setup_host *own = &setup->hosts[0];
  bool good = true;

  for (size_t i = 1; good && i < setup->host_count; i++)
    good = check_destination (setup, i) && describe (setup, i, NULL);
  good = good && describe (setup, 0, &setup->hosts[1]);
  for (size_t i = 1; good && i < setup->host_count; i++) {
    struct step step = { .words = { "needed", own->system, own->packages } };

    free (setup->hosts[i].missing);
    setup->hosts[i].missing = output_of (setup, i, step);
    good = setup->hosts[i].missing != NULL;
  }
  return good;
}

void
prepare_free_hosts (struct setup *setup)
{
  for (size_t i = 0; i < setup->host_count; i++) {
    free (setup->hosts[i].output);
    free (setup->hosts[i].missing);
    free (setup->hosts[i].moved);
  }
}

char *
prepare_find_networks (const struct setup *setup, const char *addresses,
                       const char *network)
{
  struct step step = { .words = { "networks_of", addresses, network } };

  return output_of (setup, 0, step);
}

char *
prepare_find_paths (const struct setup *setup, size_t i, const char *network)
{
  const struct setup_host *host = &setup->hosts[i];
  struct step step = { .words = { "paths_with", network, host->addresses,
                                  host->ssh_address } };

  return output_of (setup, i, step);
}

char *
prepare_plan_space (const struct setup *setup, size_t i)
{
  struct step step = { .words = { "plan_space", setup->size, setup->pool } };

  return output_of (setup, i, step);
}

/* ------------------------------------------------------------------- steps */

static bool
give_packages (const struct setup *setup, size_t i)
{
  const struct setup_host *host = &setup->hosts[i];
  struct step pack = { .words = { "pack", host->missing } };
  struct step install = { .words = { "install_packages" } };

  if (host->missing[0] == '\0')
    return true;
  printf ("Installing %s on %s\n", host->missing, host->name);
  waiting_set_step ("installing the packages on %s", host->name);
  return pipe_steps (setup, 0, pack, i, install);
}

bool
prepare_host (const struct setup *setup, size_t i)
{
  struct step space = { .words = { "make_space", setup->size, setup->pool } };
  struct step guard = { .words = { "guard_space" } };

  printf ("Preparing %s\n", setup->hosts[i].name);
  return (setup->size[0] == '\0' || i < setup->members ||
          run_step (setup, i, space)) &&
    (i == 0 || give_packages (setup, i)) && run_step (setup, i, guard);
}

/* Gives the host TO the keys of root and of sshd on the host FROM. */
static bool
trust (const struct setup *setup, size_t from, size_t to)
{
  const struct setup_host *host = &setup->hosts[from];
  bool is_listed = strstr (files_text (",%s,", host->addresses),
                           files_text (",%s,", host->ssh_address)) != NULL;
  struct step keys = { .words = { "public_keys" } };
  struct step step = { .words = { "trust", host->name,
                                  is_listed
                                    ? host->addresses
                                    : files_text ("%s,%s", host->addresses,
                                                  host->ssh_address),
                                  host->ssh_port } };

  return pipe_steps (setup, from, keys, to, step);
}

static bool
check_login (const struct setup *setup, size_t from, size_t to)
{
  const struct setup_host *host = &setup->hosts[to];
  unsigned port = (unsigned) strtoul (host->ssh_port, NULL, 10);
  AUTO (strings, addresses) = lists_split (host->addresses);

  if (remote_test_login (&setup->change.targets[from], host->ssh_address, port))
    return true;
  vector_foreach (one, addresses)
    if (strcmp (*one, host->ssh_address) != 0 &&
        remote_test_login (&setup->change.targets[from], *one, port))
      return true;
  return fail_with (false,
                    "%s: root cannot log in on %s (%s) with its key.  Check "
                    "that sshd runs there, with PermitRootLogin "
                    "prohibit-password.",
                    setup->hosts[from].name, host->name, host->ssh_address);
}

static bool
for_each_direction (const struct setup *setup,
                    bool (*action) (const struct setup *, size_t, size_t))
{
  for (size_t from = 0; from < setup->host_count; from++)
    for (size_t to = 0; to < setup->host_count; to++)
      if (from != to && !action (setup, from, to))
        return false;
  return true;
}

static bool
check_ssh_port (const struct setup *setup, size_t from, size_t to)
{
  const struct setup_host *host = &setup->hosts[to];
  struct step step = { .words = { "check_ssh_port", host->name,
                                  files_text ("%s,%s", host->ssh_address,
                                              host->addresses),
                                  host->ssh_port } };

  /* This host has logged in on all others. */
  if (from == 0 || (from < setup->members && to < setup->members))
    return true;
  return run_step (setup, from, step);
}

bool
prepare_check_ssh (const struct setup *setup)
{
  return !setup->sets_logins || for_each_direction (setup, check_ssh_port);
}

bool
prepare_logins (const struct setup *setup)
{
  printf ("Exchanging the keys for ssh\n");
  return for_each_direction (setup, trust) &&
    for_each_direction (setup, check_login);
}

static bool
check_new_login (const struct setup *setup, size_t from, size_t to)
{
  return from < setup->members || check_login (setup, from, to);
}

bool
prepare_confirm_logins (const struct setup *setup)
{
  complain_silence (true);
  bool can_log_in = for_each_direction (setup, check_new_login);

  complain_silence (false);
  return can_log_in || prepare_logins (setup);
}
