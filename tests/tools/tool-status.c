/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tool-status.c: prints a node's status like duetctl status --json.
 *
 *   tool-status SOCKET
 *
 * Tests poll the status thousands of times.  This program starts much faster
 * than duetctl, which loads more than 40 libraries.
 */
#include <stdio.h>

#include "net/control-query.h"

enum { ANSWER_S = 10 };

int
main (int argc, char **argv)
{
  struct control_query query = { .fd = -1 };
  json_t *request, *status = NULL;

  if (argc != 2) {
    fputs ("usage: tool-status SOCKET\n", stderr);
    return 2;
  }
  request = json_pack ("{s:s}", "command", "status");
  if (control_query_connect (&query, argv[1], ANSWER_S) &&
      control_query_send (&query, request))
    status = control_query_receive (&query);

  bool answered = status != NULL && json_object_get (status, "error") == NULL;

  if (status == NULL)
    perror (argv[1]);
  else {
    json_dumpf (status, stdout, JSON_INDENT (2));
    putchar ('\n');
  }
  json_decref (status);
  json_decref (request);
  control_query_end (&query);
  return answered ? 0 : 1;
}
