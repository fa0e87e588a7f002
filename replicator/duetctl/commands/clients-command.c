/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * clients-command.c: the command "duetctl clients".
 */
#include "duetctl/status/clients.h"
#include "duetctl/commands.h"
#include "duetctl/commands/answers.h"

int
run_clients (const struct command_line *line)
{
  struct client_query query = { .volume = line->words[0],
                                .peer_via = line->peer_via };
  CLEANUP_CONF struct volume_conf *conf = NULL;

  if (!volume_check_exists (query.volume))
    return EXIT_NO_VOLUME;
  query.conf = conf = volume_read_conf (query.volume);
  query.peer = volume_other_node (conf);
  if (is_given (line, OPTION_JSON)) {
    AUTO (clients, hosts) = clients_find (&query);

    terminal_show_json (AS (clients, &hosts));
  }
  else
    clients_show (&query);
  return EXIT_OK;
}

/* The other host also needs an answer if the volume is missing here. */
int
answer_clients (struct request_subject *volume)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (volume->name);
  AUTO (clients, hosts) = clients_find (&(struct client_query){
    .volume = volume->name, .conf = conf, .peer = volume_other_node (conf) });

  return answers_reply (AS (clients, &hosts));
}
