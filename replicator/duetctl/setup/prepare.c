/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * prepare.c: runs the steps of prepare.sh on both hosts.
 */
#include "setup.h"

enum { STEP_MS = 1800000 }; /* includes the download of packages */

/* A function of the script, with its arguments and its standard input. */
struct step {
  const char *words[5]; /* ends with NULL */
  const char *input;
};

static const char script[] = {
#include "prepare.inc"
  0
};

/* Returns the output, which the caller frees, or NULL after printing an error.
 */
static char *
output_of (const struct setup *setup, enum host host, struct step step)
{
  const char *words[8] = { "bash", "-s", "--" };
  CLEANUP_FREE char *input = format_text ("%s%s", script,
                                          step.input != NULL ? step.input : "");
  json_auto_t *output = NULL;

  if (host == HERE) {
    memcpy (words + 3, step.words, sizeof step.words);
    return run_capture (words, input, false, STEP_MS);
  }
  output = remote_script (setup->via, setup->destination, input, step.words,
                          STEP_MS);
  return output != NULL ? strdup (json_string_value (output)) : NULL;
}

static bool
run_step (const struct setup *setup, enum host host, struct step step)
{
  CLEANUP_FREE char *output = output_of (setup, host, step);

  return output != NULL;
}

static bool
describe (struct setup *setup, enum host host, const char *address)
{
  struct setup_host *found = &setup->hosts[host];
  struct step step = { .words = { "describe", setup->network, address } };
  char *rest = output_of (setup, host, step);

  found->name = strsep (&rest, "\n");
  found->addresses = strsep (&rest, "\n");
  found->client = strsep (&rest, "\n");
  found->ssh_port = strsep (&rest, "\n");
  found->system = strsep (&rest, "\n");
  found->packages = strsep (&rest, "\n");
  found->pair_text = rest;
  return rest != NULL;
}

bool
prepare_survey (struct setup *setup)
{
  const struct setup_host *here = &setup->hosts[HERE];

  if (describe (setup, THERE, NULL) &&
      describe (setup, HERE, setup->hosts[THERE].client)) {
    struct step step = { .words = { "needed", here->system, here->packages } };

    setup->packages = output_of (setup, THERE, step);
  }
  return setup->packages != NULL;
}

char *
prepare_plan_space (const struct setup *setup, enum host host)
{
  struct step step = { .words = { "plan_space", setup->size, setup->pool } };

  return output_of (setup, host, step);
}

bool
prepare_space (const struct setup *setup)
{
  struct step step = { .words = { "make_space", setup->size, setup->pool } };

  return setup->size[0] == '\0' ||
    (run_step (setup, HERE, step) && run_step (setup, THERE, step));
}

bool
prepare_guards (const struct setup *setup)
{
  struct step step = { .words = { "guard_space" } };

  return run_step (setup, HERE, step) && run_step (setup, THERE, step);
}

/* Runs FIRST on the host FROM, and gives its output to SECOND on the other. */
static bool
pipe_steps (const struct setup *setup, enum host from, struct step first,
            struct step second)
{
  CLEANUP_FREE char *output = output_of (setup, from, first);

  second.input = output;
  return output != NULL && run_step (setup, apply_other_host (from), second);
}

bool
prepare_packages (struct setup *setup)
{
  struct step pack = { .words = { "pack", setup->packages } };
  struct step install = { .words = { "install_packages" } };
  const char *key;
  json_t *line;
  void *next;

  if (setup->packages[0] != '\0')
    return pipe_steps (setup, HERE, pack, install);
  json_object_foreach_safe (setup->settings, next, key, line) {
    struct step step = { .words = { "knows", json_string_value (line) } };
    CLEANUP_FREE char *answer = output_of (setup, THERE, step);

    if (answer == NULL)
      return false;
    if (strcmp (answer, "yes\n") != 0) {
      complain ("%s is not set, because duet is too old on %s.  Upgrade it.",
                json_string_value (line), setup->hosts[THERE].name);
      json_object_del (setup->settings, key);
    }
  }
  return true;
}

/* Tests whether root of HOST can log in at an address of the other host. */
static bool
check_login (const struct setup *setup, enum host host, const char *port)
{
  const struct setup_host *other = &setup->hosts[apply_other_host (host)];
  const char *from = host == THERE ? setup->destination : NULL;
  json_auto_t *addresses = list_split (other->addresses);

  list_foreach (address, addresses)
    if (remote_test_login (setup->via, from, json_string_value (address), port))
      return true;
  complain ("%s: root cannot log in on %s (%s) with its key.  Check sshd "
            "there.",
            setup->hosts[host].name, other->name, other->addresses);
  return false;
}

bool
prepare_logins (const struct setup *setup)
{
  const char *port = setup->hosts[THERE].ssh_port;
  bool done = true;

  for (enum host host = HERE; done && host < HOSTS; host++) {
    const struct setup_host *own = &setup->hosts[host];
    struct step keys = { .words = { "public_keys" } };
    struct step trust = { .words = { "trust", own->name, own->addresses,
                                     port } };

    done = pipe_steps (setup, host, keys, trust);
  }
  return done && check_login (setup, HERE, port) &&
    check_login (setup, THERE, port);
}

bool
prepare_check_ports (const struct setup *setup, const struct volume_conf *pair)
{
  const char *ports = files_text ("%u %u", pair->link_port, pair->nbd_port);

  for (enum host host = HERE; host < HOSTS; host++) {
    const struct setup_host *other = &setup->hosts[apply_other_host (host)];
    struct step step = { .words = { "check_ports", other->name,
                                    other->addresses, ports } };

    if (!run_step (setup, host, step))
      return false;
  }
  return true;
}
