/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * upgrade-hosts.c: "duetctl upgrade --hosts" runs "duetctl upgrade" on one host
 * after the other.  Each ends with its copies in sync, and the first failure
 * stops the command.  The witness of a pair is last.
 */
#include "duetctl/cluster/etcd-upgrade.h"
#include "duetctl/commands.h"
#include "duetctl/commands/answers.h"
#include "duetctl/host/files.h"
#include "duetctl/host/unit-state.h"
#include "duetctl/output/waiting.h"
#include "version.h"

struct release {
  char version[VERSION_TEXT];
  bool is_outdated; /* a program runs a file that was replaced */
};

#define SELF release
static SCHEMA_STRUCT (release, OBJECT, FIELD (version, "version"),
                      FIELD (is_outdated, "outdated"));
#undef SELF

static bool
is_outdated (void)
{
  CLEANUP_VOLUMES struct volumes volumes = {};
  bool found = !volumes_list (&volumes) || etcd_upgrade_is_due ();

  for (size_t i = 0; i < volumes.count && !found; i++) {
    const struct volume *volume = &volumes.list[i];
    AUTO (node_status, node) = volume_ask_status (volume->name, volume->conf);

    found = node.is_replaced ||
      unit_state_is_replaced (PROXY_UNIT (volume->name));
  }
  return found;
}

int
answer_release (struct request *)
{
  struct release release = { .is_outdated = is_outdated () };

  snprintf (release.version, sizeof release.version, "%s", duet_version);
  return answers_reply (AS (release, &release));
}

/* Does NODE have the packages of this host?  Returns the exit status. */
static int
check_host (const char *via, const struct conf_node *node)
{
  struct release there = {};

  if (remote_reach (via, node) != PEER_READY)
    return fail_with (
      EXIT_UNREACHABLE,
      "%s cannot be reached.  Start it, because its copies must "
      "serve while the others restart.",
      node->name);
  request_ask (via, node, REQ_RELEASE, NO_STRUCT, AS (release, &there));
  outcome_note (there.is_outdated);
  if (strcmp (there.version, duet_version) == 0)
    return EXIT_OK;
  return fail_with (EXIT_REFUSED,
                    "%s has %s, and this host has %s.  Install the same "
                    "packages on all hosts first.",
                    node->name,
                    there.version[0] != '\0' ? there.version : "an older duet",
                    duet_version);
}

/* NODE is NULL for this host. */
static int
upgrade_host (const struct command_line *line, const struct conf_node *node)
{
  printf ("Upgrading %s\n", node != NULL ? node->name : "this host");
  fflush (stdout);
  if (node == NULL)
    return run_restart (line);
  waiting_set_step ("upgrading %s", node->name);
  int status = remote_forward (line->peer_via, node, WORDS ("upgrade"));

  return status != PEER_LOST ? status : EXIT_UNREACHABLE;
}

int
run_upgrade_hosts (const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();
  int status = pair != NULL ? EXIT_OK : EXIT_REFUSED;

  if (pair != NULL && line->peer_via == NULL)
    return fail_with (EXIT_USAGE,
                      "upgrade --hosts needs a login on the other hosts: give "
                      "--peer-via=ssh.");
  volume_foreach_other (node, pair)
    status = status == EXIT_OK ? check_host (line->peer_via, node) : status;
  if (status != EXIT_OK)
    return fail_with (status, "nothing was changed.");
  status = upgrade_host (line, NULL);
  volume_foreach_other (node, pair)
    status = status == EXIT_OK ? upgrade_host (line, node) : status;
  status = status == EXIT_OK ? etcd_upgrade_witness (pair) : status;
  if (status != EXIT_OK)
    return fail_with (status,
                      "the upgrade has stopped.  When that is fixed, run the "
                      "same command again to continue.");
  printf ("All hosts run %s.\n", duet_version);
  return EXIT_OK;
}
