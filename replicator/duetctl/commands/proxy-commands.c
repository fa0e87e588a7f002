/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * proxy-commands.c: "duetctl attach --proxy", "detach --proxy" and "detach
 * --all".  The hooks of a hypervisor run them when a guest starts or stops.
 */
#include "duetctl/volume/delete.h"
#include "duetctl/commands.h"
#include "duetctl/status/clients.h"

/* A client that has just disconnected is counted until the proxy notices. */
enum { LEAVE_MS = 2000 };

int
run_proxy_attach (const struct command_line *line)
{
  const char *volume = line->words[0];

  if (!volume_check_exists (volume))
    return EXIT_NO_VOLUME;
  if (units_start_proxy (volume))
    return EXIT_OK;
  complain ("%s: its proxy does not start: journalctl -u duetproxy@%s shows "
            "why.",
            volume, volume);
  return EXIT_REFUSED;
}

int
run_proxy_detach (const struct command_line *line)
{
  const char *volume = line->words[0];

  if (!volume_check_exists (volume))
    return EXIT_NO_VOLUME;
  return take_has_client (volume, LEAVE_MS) || units_stop_proxy (volume)
    ? EXIT_OK
    : EXIT_REFUSED;
}

int
run_detach_all (const struct command_line *line)
{
  const char *volume = line->words[0];
  int status = loop_detach_all (volume);

  if (status != EXIT_OK || !is_volume (volume) ||
      clients_count_here (volume) > 0)
    return status;
  /* A guest has stopped even if its volume cannot be released. */
  take_release_if_held (volume);
  return run_proxy_detach (line);
}
