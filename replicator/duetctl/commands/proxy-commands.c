/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * proxy-commands.c: "duetctl attach --proxy", and "detach" with --proxy, --all
 * or --from.  The hooks of a hypervisor run them when a guest starts or stops.
 */
#include "base/clock.h"
#include "health/proxy-ask.h"
#include "duetctl/volume/delete.h"
#include "duetctl/commands.h"
#include "duetctl/status/clients.h"

enum { EXIT_MS = 5000, POLL_MS = 20 };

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
  long pid = units_has_systemd () ? units_main_pid ("duetproxy", volume) : 0;

  /* Only the proxy knows whether a client is just connecting.  During a
   * shutdown, it waits for its turn, because its unit unmounts all NBD devices.
   */
  if (pid == 0 || units_is_shutdown () || !proxy_ask_to_exit (volume))
    return EXIT_OK;
  for (uint64_t until_ms = clock_ms () + EXIT_MS;
       units_main_pid ("duetproxy", volume) == pid && clock_ms () < until_ms;)
    run_sleep_ms (POLL_MS);
  return EXIT_OK;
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

/* These are public commands, because a guest must start while NODE has release
 * 0.8.  Each one fails for a device in use, which stays.  Returns false if NODE
 * does not answer.
 */
static bool
detach_on (const char *via, const struct conf_node *node, const char *volume,
           bool only_snapshots)
{
  const char *const *commands[] = { WORDS ("detach", "--snapshots", volume),
                                    WORDS ("detach", "--loop", volume),
                                    WORDS ("detach", volume) };
  size_t count = only_snapshots ? 1 : sizeof commands / sizeof commands[0];

  /* The NBD device is first, because its unit ends only afterwards. */
  while (count-- > 0)
    if (remote_run_quietly (via, node, commands[count]) == PEER_LOST)
      return false;
  return true;
}

int
run_detach_from (const struct command_line *line)
{
  CLEANUP_CONF struct volume_conf *pair = conf_files_read_pair ();
  AUTO (strings, hosts) = lists_split (line->options[OPTION_FROM]);
  int status = EXIT_OK;

  if (pair == NULL)
    return EXIT_REFUSED;
  if (line->peer_via == NULL)
    return fail_with (
      EXIT_USAGE,
      "--from needs a login on the other hosts.  Add --peer-via=ssh.");
  vector_foreach (host, hosts)
    if (volume_find_node (pair, *host) == NULL)
      return fail_with (EXIT_USAGE, "--from: %s has no host %s.", pair->path,
                        *host);
  vector_foreach (host, hosts)
    if (!detach_on (line->peer_via, volume_find_node (pair, *host),
                    line->words[0], is_given (line, OPTION_SNAPSHOTS)))
      status = fail_with (
        EXIT_UNREACHABLE,
        "%s does not answer, and keeps its devices.  Check ssh to it.", *host);
  return status;
}
