/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * take.c: the commands "duetctl take" and "duetctl release".  They change which
 * host may write to a volume with clients=one.  The proxy of this host sends
 * the request to the nodes.
 */
#include <libnbd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json-values.h"
#include "duetctl/commands.h"
#include "duetctl/status/clients.h"
#include "exportname.h"
#include "duetctl/volume/delete.h"

static void
complain_of_nbd (const char *volume)
{
  const char *error = nbd_get_error ();

  complain ("%s: the proxy of this host does not answer: %s\n"
            "See: systemctl status duetproxy@%s.socket duetproxy@%s",
            volume, error != NULL ? error : "no answer", volume, volume);
}

/* Sends a command to the proxy of VOLUME, as NBD_OPT_INFO for the special name
 * EXPORT.  Returns the export's description, which has the result, or NULL
 * after printing an error.
 */
static char *
ask_proxy (const char *volume, const char *export)
{
  struct nbd_handle *nbd = nbd_create ();
  char *path, *answer = NULL;

  if (nbd == NULL || asprintf (&path, PROXY_SOCKET, volume) == -1)
    abort ();
  if (nbd_set_opt_mode (nbd, true) == -1 ||
      nbd_set_full_info (nbd, true) == -1 ||
      nbd_set_export_name (nbd, export) == -1 ||
      nbd_connect_unix (nbd, path) == -1 || nbd_opt_info (nbd) == -1)
    complain_of_nbd (volume);
  else if ((answer = nbd_get_export_description (nbd)) == NULL)
    complain (
      "%s: the proxy of this host runs an older release.  To upgrade it,\n"
      "run: systemctl reload duetproxy@%s",
      volume, volume);
  nbd_close (nbd);
  free (path);
  return answer;
}

/* Asks the proxy to take or release the volume.  The request is encoded in
 * EXPORT, a special NBD export name.  Sets HOLDER to the host that may write
 * now.  Returns the exit status.
 */
static int
claim (const char *volume, const char *export,
       struct export_description *holder)
{
  int status = EXIT_UNREACHABLE;
  char *answer;
  bool known;

  if (!is_volume (volume)) {
    volume_report_missing (volume);
    return EXIT_NO_VOLUME;
  }
  units_start_proxy (volume);
  answer = ask_proxy (volume, export);
  known = answer != NULL && exportname_parse_description (answer, holder);
  if (answer != NULL)
    status = EXIT_REFUSED;
  if (known && holder->why[0] == '\0')
    status = EXIT_OK;
  else if (answer != NULL)
    complain ("%s: %s.", volume, known ? holder->why : answer);
  free (answer);
  return status;
}

int
take_volume (const char *volume, bool fence)
{
  struct export_description holder;
  int status = claim (volume, fence ? EXPORTNAME_FENCE : EXPORTNAME_TAKE,
                      &holder);

  if (status == EXIT_OK)
    printf ("%s is held by %s now.\n", volume, holder.holder);
  return status;
}

/* Does the node's STATUS name this host as the holder? */
static bool
is_held_here (const struct volume_conf *conf, const json_t *status)
{
  char host[CONF_HOST];

  conf_this_node (conf, host);
  return is_true (status, "exclusive") &&
    names_is_holder (host,
                     text_at (json_object_get (status, "holder"), "host"));
}

/* If a program here uses the volume already, another take would fence the
 * destination of a live migration in progress.
 */
static bool
is_needed (const char *volume)
{
  struct volume_conf *conf = volume_read_conf (volume);
  const char *clients;
  json_t *status;
  bool needed;

  if (conf == NULL)
    return true; /* take_volume reports the error */
  clients = conf_value (conf, "clients");
  status = volume_ask_status (volume, conf);
  if (status == NULL)
    needed = clients != NULL && strcmp (clients, "one") == 0;
  else
    needed = is_true (status, "exclusive") &&
      !(is_held_here (conf, status) && clients_count_here (volume) > 0);
  json_decref (status);
  conf_free (conf);
  return needed;
}

int
run_take (const struct command_line *line)
{
  if (is_given (line, OPTION_IF_NEEDED) && !is_needed (line->words[0]))
    return EXIT_OK;
  return take_volume (line->words[0], is_given (line, OPTION_FENCE));
}

void
take_release_if_held (const char *volume)
{
  struct volume_conf *conf = volume_read_conf (volume);
  json_t *status = conf != NULL ? volume_ask_status (volume, conf) : NULL;
  struct export_description holder;

  if (status == NULL)
    complain ("%s was not released, because its node does not answer.  See: "
              "duetctl status %s",
              volume, volume);
  else if (is_held_here (conf, status) &&
           (is_true (status, "serving") ||
            is_true (json_object_get (status, "peer"), "connected")))
    claim (volume, EXPORTNAME_RELEASE, &holder);
  json_decref (status);
  conf_free (conf);
}

int
run_release (const struct command_line *line)
{
  const char *volume = line->words[0];
  struct export_description holder;
  char since[SIZE_TEXT];
  int status = claim (volume, EXPORTNAME_RELEASE, &holder);

  if (status == EXIT_OK && holder.holder[0] == '\0')
    printf ("%s is free.\n", volume);
  else if (status == EXIT_OK)
    printf ("%s is not held by this host: %s has used it since %s.\n", volume,
            holder.holder, format_date (holder.since, since));
  return status;
}
