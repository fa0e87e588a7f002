/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * control-query.c: the client's side of a node's control socket.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "control-query.h"
#include "socketfile.h"

enum { ANSWER_BYTES = 1024 * 1024 }; /* longest answer */

bool
control_query_connect (struct control_query *query, const char *path,
                       unsigned wait_s)
{
  *query = (struct control_query){ .fd = socketfile_connect (path, wait_s) };
  return query->fd != -1;
}

/* A request is so short that the buffer of the socket has room for all of it.
 */
bool
control_query_send (struct control_query *query, const json_t *request)
{
  char *line = json_dumps (request, JSON_COMPACT);
  size_t length;
  bool sent;

  if (line == NULL) {
    errno = ENOMEM;
    return false;
  }
  length = strlen (line);
  line[length++] = '\n';
  errno = EPIPE; /* for a short send, which sets no errno */
  sent = send (query->fd, line, length, MSG_NOSIGNAL) == (ssize_t) length;
  free (line);
  return sent;
}

static json_t *
no_answer (int error)
{
  errno = error;
  return NULL;
}

static json_t *
parse_answer (const char *text, size_t length)
{
  json_t *answer = json_loadb (text, length, 0, NULL);

  return answer != NULL ? answer : no_answer (EPROTO);
}

json_t *
control_query_receive (struct control_query *query)
{
  if (query->text == NULL)
    query->text = malloc (ANSWER_BYTES);
  if (query->text == NULL)
    return no_answer (ENOMEM);
  while (query->length < ANSWER_BYTES) {
    char *rest = query->text + query->length, *end;
    ssize_t got = recv (query->fd, rest, ANSWER_BYTES - query->length, 0);

    if (got == -1 && errno == EINTR)
      continue;
    if (got <= 0)
      return no_answer (got == 0 ? ECONNRESET : errno);
    /* Another kind of server, such as an NBD server, may never send a newline.
     */
    if (query->text[0] != '{')
      return no_answer (EPROTO);
    end = memchr (rest, '\n', (size_t) got);
    if (end != NULL)
      return parse_answer (query->text, (size_t) (end - query->text));
    query->length += (size_t) got;
  }
  return no_answer (EMSGSIZE);
}

void
control_query_end (struct control_query *query)
{
  if (query->fd != -1)
    close (query->fd);
  free (query->text);
  *query = (struct control_query){ .fd = -1 };
}
