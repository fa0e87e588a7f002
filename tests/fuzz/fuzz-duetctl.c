/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fuzz-duetctl.c: answers that duetctl reads.  The input is what a node, or
 * whatever listens there, sends back.  duetctl as a whole runs on it, each
 * command once for people and once with --json, and must end with one of
 * its exit statuses.
 */
#include <sys/socket.h>

#include "fuzz.h"

enum {
  ANSWER_MAX = 65536,
  NODE_END = 100, /* descriptor of the node's end */
};

static const uint8_t *node_says;
static size_t node_says_length;

/* The node: it has answered already, and hung up. */
static int
node_socket (void)
{
  int ends[2];

  if (socketpair (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == -1)
    return -1;
  assert (send (ends[1], node_says, node_says_length, MSG_NOSIGNAL) ==
          (ssize_t) node_says_length);
  shutdown (ends[1], SHUT_WR);
  /* Kept open until the next call, so that the request can be sent. */
  assert (dup2 (ends[1], NODE_END) == NODE_END);
  close (ends[1]);
  return ends[0];
}

#define main                    duetctl_main
#define socket(domain, kind, p) node_socket ()
#define connect(fd, address, n) 0
/* clang-format off: the macros are for what stands above */
#include "net/socketfile.c"
#include "duetctl/commands.c"
#include "duetctl/complain.c"
#include "duetctl/ask.c"
#include "duetctl/status/events.c"
#include "duetctl/progress.c"
#include "duetctl/volume/resize.c"
#include "duetctl/backup/snapshot.c"
#include "duetctl/status/status.c"
#include "duetctl/format.c"
#include "duetctl/pair/verify.c"
#include "duetctl/duetctl.c"
#include "duetctl/help.c"
#include "duetctl/pair/node-commands.c"
#include "duetctl/volume/names.c"
#include "duetctl/pair/switchover.c"
/* clang-format on */
#undef main

/* Commands that read no answer of a node on -s, or start programs. */
#define NOT_RUN(name)                        \
  int name (const struct command_line *line) \
  {                                          \
    (void) line;                             \
    return EXIT_REFUSED;                     \
  }

NOT_RUN (run_backup)
NOT_RUN (run_check)
NOT_RUN (run_clients)
NOT_RUN (run_monitor)
NOT_RUN (run_mirror_list)
NOT_RUN (run_mirror_states)
NOT_RUN (run_mirror_add)
NOT_RUN (run_mirror_remove)
NOT_RUN (run_mirror_sync)
NOT_RUN (run_mirror_verify)
NOT_RUN (run_mirror_hold)
NOT_RUN (run_mirror_promote)
NOT_RUN (run_mirror_return)
NOT_RUN (run_verify_all)
NOT_RUN (run_take_all)
NOT_RUN (run_switchover_all)
NOT_RUN (run_discard_all)
NOT_RUN (run_create)
NOT_RUN (run_delete)
NOT_RUN (run_dump_meta)
NOT_RUN (run_apply)
NOT_RUN (run_finish)
NOT_RUN (run_attach)
NOT_RUN (run_loop_attach)
NOT_RUN (run_loop_detach)
NOT_RUN (run_detach)
NOT_RUN (run_detach_all)
NOT_RUN (run_proxy_attach)
NOT_RUN (run_proxy_detach)
NOT_RUN (run_list)
NOT_RUN (run_pool_add)
NOT_RUN (run_pool_list)
NOT_RUN (run_pool_remove)
NOT_RUN (run_witness_add)
NOT_RUN (run_witness_recover)
NOT_RUN (run_witness_remove)
NOT_RUN (run_witness_replace)
NOT_RUN (run_witness_show)
NOT_RUN (run_release)
NOT_RUN (run_rename)
NOT_RUN (run_restart)
NOT_RUN (run_rollback)
NOT_RUN (run_rollback_stop)
NOT_RUN (run_snapshot_delete)
NOT_RUN (run_group_create)
NOT_RUN (run_group_delete)
NOT_RUN (run_take)
NOT_RUN (run_takeover)
NOT_RUN (run_upgrade)

bool
run_was_interrupted (void)
{
  return false;
}

/* These read configuration, which is fuzz-conf's. */
char *
find_node (const char *volume, char name[CONF_VOLUME])
{
  (void) volume;
  (void) name;
  return NULL;
}

char *
find_future_node (const char *volume, char name[CONF_VOLUME])
{
  return find_node (volume, name);
}

int
start_main (int count, char **words)
{
  (void) count;
  (void) words;
  return EXIT_REFUSED;
}

bool
has_several_volumes (void)
{
  return false;
}

bool
is_volume (const char *name)
{
  return name == NULL;
}

bool
check_access (void)
{
  return false;
}

int
list_volumes (const char *peer_via, bool json)
{
  (void) peer_via;
  (void) json;
  return EXIT_REFUSED;
}

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  char *words[][6] = {
    { "duetctl", "-s", "x", "status", NULL },
    { "duetctl", "-sx", "status", "--json", NULL },
    { "duetctl", "-s", "x", "switchover", NULL },
    { "duetctl", "-sx", "switchover", "--json", NULL },
    { "duetctl", "-sx", "status", "--watch=1", NULL },
    { "duetctl", "-sx", "events", "--once", NULL },
    { "duetctl", "-sx", "events", "--once", "--json", NULL },
    { "duetctl", "-sx", "promote", "--force", NULL },
    { "duetctl", "-sx", "discard", "--yes", NULL },
    { "duetctl", "-sx", "verify", "--stop", NULL },
    { "duetctl", "-sx", "wait", "insync", "--timeout=0", NULL },
    { "duetctl", "-sx", "snapshot", NULL },
    { "duetctl", "-sx", "snapshot", "create", "x", NULL },
    { "duetctl", "-sx", "snapshot", "changes", "x", NULL },
  };
  int status, count;
  size_t i;

  if (size > ANSWER_MAX)
    return 0;
  node_says = data;
  node_says_length = size;
  for (i = 0; i < sizeof words / sizeof words[0]; i++) {
    optind = 0; /* getopt begins anew */
    for (count = 0; words[i][count] != NULL; count++)
      continue;
    status = duetctl_main (count, words[i]);
    assert (status == EXIT_OK || status == EXIT_REFUSED ||
            status == EXIT_UNREACHABLE || status == EXIT_TIMEOUT);
  }
  return 0;
}
