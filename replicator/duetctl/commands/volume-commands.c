/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volume-commands.c: parses the command line for the functions that create,
 * list, rename and delete volumes.
 */
#include <stdlib.h>

#include "duetctl/change/change.h"
#include "duetctl/commands.h"
#include "duetctl/pair/pair.h"
#include "duetctl/volume/image.h"
#include "duetctl/volume/volumes.h"
#include "duetctl/cluster/cluster.h"
#include "duetctl/commands/answers.h"

static struct volume_request
volume_request (const struct command_line *line)
{
  return (struct volume_request){
    .name = line->words[0],
    .from = line->options[OPTION_FROM],
    .format = line->options[OPTION_FORMAT],
    .pool = line->options[OPTION_POOL],
    .peer_via = line->peer_via,
    .hosts = line->options[OPTION_TO],
    .is_fenced = is_given (line, OPTION_OTHER_HOST) &&
      strcmp (line->options[OPTION_OTHER_HOST], "fenced") == 0,
    .number = -1,
    .timeout_ms = line->timeout_ms,
    .keep = is_given (line, OPTION_KEEP),
    .data = is_given (line, OPTION_DATA),
    .confirmed = is_given (line, OPTION_YES),
  };
}

static int
carry_out (const void *argument)
{
  const struct volume_request *request = argument;

  if (request->size != NULL)
    return create_volume (request);
  return request->new_name != NULL ? rename_volume (request)
                                   : delete_volume (request);
}

/* On the second node, the command is a step of the first node's change. */
static int
change_volume (enum request_kind kind, const struct volume_request *request)
{
  struct change_work work = { kind,          request->peer_via,
                              request->name, request->new_name,
                              carry_out,     request };

  run_set_timeout (request->timeout_ms);
  if (!request->second && cluster_has_volume (request))
    return cluster_change_volume (request);
  if (request->hosts != NULL)
    return fail_with (
      EXIT_USAGE, "--to is for a cluster.  Both hosts of a pair get a copy.");
  return request->second ? carry_out (request) : change_volumes (&work);
}

int
volume_commands_create (const struct volume_request *request)
{
  return change_volume (REQUEST_CREATE, request);
}

/* Parses TEXT, the value of --number (the volume's port offset).  If the value
 * is invalid, prints an error and returns false.
 */
static bool
read_number (const char *text, long *number)
{
  char *end;

  *number = strtol (text, &end, 10);
  if (end != text && *end == '\0' && *number >= 0 && *number <= NUMBER_MAX)
    return true;
  return fail_with (false, "--number=%s: the number must be from 0 to %d.",
                    text, NUMBER_MAX);
}

int
run_create (const struct command_line *line)
{
  struct volume_request request = volume_request (line);
  const char *number = line->options[OPTION_NUMBER];
  char size[VALUES_TEXT];

  request.size = line->words[1];
  if (request.size == NULL &&
      (request.from == NULL || image_is_pipe (request.from)))
    return fail_with (EXIT_USAGE,
                      "create: missing argument: SIZE.  Only an image has a "
                      "size of its own.");
  if (number != NULL && !read_number (number, &request.number))
    return EXIT_USAGE;
  if (is_given (line, OPTION_TIMEOUT) && request.timeout_ms == 0)
    return fail_with (EXIT_USAGE, "--timeout must be greater than 0.");
  if (number != NULL && cluster_exists ())
    return fail_with (EXIT_USAGE,
                      "--number is for a pair.  A cluster chooses the ports.");
  if (number != NULL) {
    request.second = true;
    request.peer_via = NULL;
  }
  if (request.from != NULL && (request.second || request.keep))
    return fail_with (EXIT_USAGE,
                      "--from is only for a new volume, on its first node.");
  if (image_is_pipe (request.from) && !image_reserve_pipe ())
    return EXIT_USAGE;
  if (request.size == NULL) {
    run_set_timeout (request.timeout_ms);
    if (!create_find_size (&request, size))
      return run_timed_out () ? EXIT_TIMEOUT : EXIT_REFUSED;
    request.size = size;
  }
  return change_volume (REQUEST_CREATE, &request);
}

int
run_delete (const struct command_line *line)
{
  struct volume_request request = volume_request (line);
  bool is_strict = is_given (line, OPTION_IF_UNUSED);

  if (is_strict && is_given (line, OPTION_FORCE))
    return fail_with (EXIT_USAGE, "give --force or --if-unused, but not both.");
  if (is_given (line, OPTION_RECORDS) &&
      !records_check_clones (line->options[OPTION_RECORDS], request.name))
    return EXIT_REFUSED;
  request.if_unused = !is_given (line, OPTION_FORCE) &&
    !take_is_abandoned (request.name, line->options[OPTION_OTHER_HOST]);
  request.is_fenced |= !is_strict;
  return change_volume (REQUEST_DELETE, &request);
}

int
run_rename (const struct command_line *line)
{
  struct volume_request request = volume_request (line);

  request.new_name = line->words[1];
  return change_volume (REQUEST_RENAME, &request);
}

int
answer_create (struct volume_request *request)
{
  request->second = true;
  if (request->number < 0 || request->number > NUMBER_MAX)
    return fail_with (EXIT_REFUSED, "%s: the request has no valid number.",
                      request->name);
  return create_volume (request);
}

int
answer_delete (struct volume_request *request)
{
  request->second = true;
  return delete_volume (request);
}

int
answer_rename (struct volume_request *request)
{
  request->second = true;
  return rename_volume (request);
}
