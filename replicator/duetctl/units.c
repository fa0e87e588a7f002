/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * units.c: starts and stops the systemd units of a volume on this machine, and
 * waits until its node serves.
 */
#include <libnbd.h>
#include <stdio.h>
#include <stdlib.h>

#include "clock.h"
#include "create.h"
#include "delete.h"
#include "run.h"
#include "duetctl.h"

enum {
  POLL_MS = 100,
  CONNECT_MS = 60000 /* how long to wait for the nodes to connect */
};

static bool
is_enabled (const char *unit)
{
  const char *words[] = { "systemctl", "is-enabled", unit, NULL };

  return run_quietly (words) == 0;
}

/* Enables and starts both units.  When called from "duetctl finish", this
 * function skips "systemctl enable" if both units are already enabled.
 * "duetctl finish" retries as long as the peer is away, and each "systemctl
 * enable" would reload systemd, even if nothing changed.
 */
static int
enable_and_start (const char *node, const char *socket)
{
  const char *start[] = { "systemctl", "start", "--quiet", node, socket, NULL };
  const char *enable[] = { "systemctl", "enable", "--quiet", "--now",
                           node,        socket,   NULL };

  if (is_finishing () && is_enabled (node) && is_enabled (socket))
    return run_program (start);
  return run_program (enable);
}

int
start_units (const char *name)
{
  char *node, *socket;
  int status = EXIT_REFUSED;

  if (asprintf (&node, "duet@%s.service", name) == -1)
    return status;
  if (asprintf (&socket, "duetproxy@%s.socket", name) != -1) {
    if (enable_and_start (node, socket) == 0)
      status = EXIT_OK;
    else
      complain ("%s: its units do not start: journalctl -u duet@%s shows why.",
                name, name);
    free (socket);
  }
  free (node);
  return status;
}

/* Connects to the volume once through this machine's proxy, so that the proxy
 * learns which copies are current and can fail over to either node.  A proxy's
 * first connection requires both nodes to be up (docs/architecture.md, "Who may
 * serve").
 */
static void
use_once (const char *name)
{
  uint64_t until_ms = clock_ms () + CONNECT_MS;
  struct nbd_handle *nbd = nbd_create ();
  char *path;

  if (nbd == NULL || asprintf (&path, "/run/duetproxy/%s.sock", name) == -1) {
    nbd_close (nbd);
    return;
  }
  if (nbd_aio_connect_unix (nbd, path) == 0)
    while (nbd_aio_is_connecting (nbd) > 0 && clock_ms () < until_ms &&
           nbd_poll (nbd, POLL_MS) != -1)
      ;
  if (nbd_aio_is_ready (nbd) > 0)
    nbd_shutdown (nbd, 0);
  else
    complain ("%s: cannot connect: journalctl -u duetproxy@%s shows why.", path,
              name);
  nbd_close (nbd);
  free (path);
}

/* Returns NULL if the node does not answer. */
static json_t *
ask_status (const char *name)
{
  char *control = volume_control (name, NULL);
  json_t *status = control == NULL
    ? NULL
    : ask_quietly (control, json_pack ("{s:s}", "command", "status"));

  free (control);
  return status;
}

int
wait_for_peer (const struct creation *creation)
{
  const char *name = creation->request->name;
  uint64_t until_ms = clock_ms () + CONNECT_MS;
  json_t *status = NULL;
  bool ready = false;

  while (!ready && clock_ms () < until_ms) {
    json_decref (status);
    status = ask_status (name);
    ready = status != NULL &&
      (status_is (status, "insync") || status_is (status, "solo"));
    if (!ready)
      sleep_ms (POLL_MS);
  }
  if (ready && creation->pair->node_count == CONF_NODES && !creation->alone) {
    use_once (name);
    json_decref (status);
    status = ask_status (name);
  }
  if (ready && !creation->alone)
    printf ("%s: %s: %s\n", name, text (status, "state"),
            text (status, "reason"));
  else if (!ready)
    complain ("%s: its node was started and does not serve: %s.", name,
              text (status, "reason"));
  json_decref (status);
  return ready ? EXIT_OK : EXIT_TIMEOUT;
}

bool
is_connected (const char *name)
{
  json_t *status = ask_status (name);
  bool connected = json_is_true (
    json_object_get (json_object_get (status, "peer"), "connected"));

  json_decref (status);
  return connected;
}

void
stop_units (const char *name)
{
  char *units[4] = { NULL };

  force_detach (name);
  if (asprintf (&units[0], "duetproxy@%s.socket", name) != -1 &&
      asprintf (&units[1], "duetproxy@%s.service", name) != -1 &&
      asprintf (&units[2], "duet@%s.service", name) != -1 &&
      asprintf (&units[3], "duet-attach@%s.service", name) != -1) {
    const char *words[] = { "systemctl", "disable", "--quiet",
                            "--now",     units[3],  units[0],
                            units[1],    units[2],  NULL };

    run_program (words);
  }
  for (int i = 0; i < 4; i++)
    free (units[i]);
}
