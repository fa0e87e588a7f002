/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * teardown.c: the command "duetctl teardown", which takes a pair without
 * volumes apart.
 */
#include "duetctl/commands.h"
#include "duetctl/apply/apply.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/status/clients.h"

struct teardown {
  const struct command_line *line;
  struct volume_conf *pair;
};

static int
load (struct change *change)
{
  struct teardown *teardown = change->context;
  const char *via = teardown->line->peer_via;

  conf_free (teardown->pair);
  teardown->pair = conf_files_read_pair ();
  if (!change->request.is_local)
    change_add_hosts (change, teardown->pair, via != NULL ? via : "ssh");
  return teardown->pair != NULL ? EXIT_OK : EXIT_REFUSED;
}

static bool
is_confirmed_member (void)
{
  CLEANUP_CLUSTER struct cluster cluster = { .pair = NULL };

  complain_silence (true);
  bool is_member = cluster_exists () && cluster_open (&cluster);

  complain_silence (false);
  return is_member;
}

/* A host without a copy can still have guests, and a member of etcd. */
static bool
may_leave_alone (void)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  if (!volumes_list (&volumes))
    return false;
  for (size_t i = 0; i < volumes.count; i++)
    if (GATE_ASK (GATE_CLEAR,
                  .is_in_use = clients_exist_here (volumes.list[i].name)) !=
        GATE_OPEN)
      return fail_with (false,
                        "%s is in use on this host.  Migrate or stop its guest "
                        "first.",
                        volumes.list[i].name);
  enum gate_answer answer = GATE_ASK (GATE_CLEAR,
                                      .is_recorded = is_confirmed_member ());

  return answer == GATE_OPEN || fail_with (false, "%s", gate_explain (answer));
}

static int
preview (struct change *change)
{
  const struct teardown *teardown = change->context;
  struct instance witness;

  if (change->request.is_local && !may_leave_alone ())
    return EXIT_REFUSED;
  for (size_t i = 0; i < change->facts.count; i++)
    printf (
      "On %s, delete pair.conf, the keys, and root's login from the other "
      "host.\n",
      change->facts.machines[i].name);
  if (!change->request.is_cluster &&
      instance_read (conf_value (teardown->pair, "etcd-ca"), &witness))
    printf (change->request.is_local
              ? "The witness on %s stays, because another host may use it.\n"
              : "On %s, remove the witness.\n",
            witness.destination);
  return is_given (teardown->line, OPTION_YES) || terminal_agree ("Continue?")
    ? EXIT_OK
    : EXIT_REFUSED;
}

static int
remove_witness (struct change *change, size_t machine)
{
  (void) machine;
  return change->request.is_local || change->request.is_cluster ||
      instance_remove_unused (&(struct apply){ .pair = NULL }, false)
    ? EXIT_OK
    : EXIT_REFUSED;
}

int
run_teardown (const struct command_line *line)
{
  static const struct change_hooks hooks = { load,
                                             preview,
                                             { [STEP_WORK] = remove_witness } };
  struct teardown teardown = { line, NULL };
  struct change change = {
    .request = { .kind = REQUEST_TEARDOWN,
                 .is_local = is_given (line, OPTION_PEER_VIA) &&
                   line->peer_via == NULL },
    .hooks = &hooks,
    .context = &teardown,
  };
  int status = change_hosts (&change);

  conf_free (teardown.pair);
  if (status == EXIT_OK)
    printf ("Done.  The packages, and the files in %s, stay.\n", DATA_FOLDER);
  else if (!change.has_begun)
    complain ("nothing was changed.%s",
              status == EXIT_UNREACHABLE
                ? "  To clear only this host, add --peer-via=none."
                : "");
  return status;
}
