/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * request.c: see request.h.  A duetctl ends with EXIT_USAGE only if it does not
 * know the request.
 */
#include "request.h"

#include "duetctl/output/output.h"

const struct request_row request_rows[REQ_COUNT] = {
#define ROW(id, name, way, type, handler, old) { name, WAY_##way, old },
#include "request-table.h"
};

#define SELF request_etcd
SCHEMA_STRUCT (request_etcd, OBJECT, FIELD_EXISTS (exists),
               FIELD_CONTENT (ca, "ca", .keeps_null = true, .or_null = true),
               FIELD (urls, "urls", .always = true));
#undef SELF

#define SELF request
SCHEMA_STRUCT (request, OBJECT, FIELD (volume, "volume"),
               FIELD (state, "state"), FIELD (kind, "kind"),
               FIELD (key, "key", .keeps_null = true), FIELD (offset, "offset"),
               FIELD (serial, "serial"), FIELD_ID (paused, "paused"),
               FIELD_OF (cluster_hosts, logins, "logins"),
               FIELD_OF (cluster_record, record, "record"),
               FIELD (revision, "revision", KNOWN_IF (has_revision)),
               FIELD (host, "host"), FIELD_OF (request_etcd, etcd, "etcd"),
               FIELD (host_count, "host_count"));
#undef SELF

#define SELF request_subject
SCHEMA_STRUCT (request_subject, OBJECT,
               FIELD (name, "name", .always = true, .is_needed = true));
#undef SELF

/* Both parts are valid until the next call of encode. */
struct message {
  const char *const *command; /* begins with "duetctl" */
  const char *input;
};

static struct message
encode (enum request_id id, struct schema_ref argument)
{
  static struct strings words;
  static char *input;
  const struct request_row *row = &request_rows[id];
  CLEANUP_FREE char *dump = argument.type != NULL ? schema_dump (argument)
                                                  : NULL;
  const char *json = dump != NULL ? dump : "{}";
  CLEANUP_FREE char *form = row->old_words != NULL
    ? format_text ("%s", row->old_words)
    : format_text (REQUEST_COMMAND " %s%s", row->name,
                   row->way > WAY_QUERY ? " JSON" : "");

  strings_clear (&words);
  lists_add_text (&words, "duetctl");
  free (input);
  input = format_text ("%s", json);
  for (char *rest = form, *word; (word = strsep (&rest, " ")) != NULL;)
    if (strncmp (word, "step=", strlen ("step=")) == 0) {
      free (input);
      input = format_text ("{\"step\":\"%s\"%s%s", word + strlen ("step="),
                           json[1] != '}' ? "," : "", json + 1);
    }
    else if (strcmp (word, "NAME") == 0)
      lists_add_text (&words, "%s",
                      ((const struct request_subject *) argument.at)->name);
    else
      lists_add_text (&words, "%s", strcmp (word, "JSON") == 0 ? json : word);
  vector_add (&words, NULL);
  return (struct message){ (const char *const *) words.at, input };
}

const char *const *
request_words (enum request_id id, struct schema_ref argument)
{
  return encode (id, argument).command + 1;
}

void
request_report_release (const char *host)
{
  complain ("%s has an older release of duet, which cannot do this.  Upgrade "
            "that host first; see docs/install.md.",
            host);
}

int
request_run (const char *via, const struct conf_node *node, enum request_id id,
             struct schema_ref argument)
{
  const char *const *words = request_words (id, argument);
  int status = request_rows[id].way == WAY_SILENT
    ? remote_run_quietly (via, node, words)
    : remote_run (via, node, words);

  if (status == EXIT_USAGE)
    request_report_release (node->name);
  return status;
}

bool
request_check_release (const char *via, const struct conf_node *node)
{
  return request_run (via, node, REQ_PING, NO_STRUCT) != EXIT_USAGE;
}

enum peer_answer
request_reach (const char *via, const struct conf_node *node)
{
  enum peer_answer answer = remote_reach (via, node);

  return answer != PEER_READY || request_check_release (via, node)
    ? answer
    : PEER_REFUSES;
}

struct request_call
request_start (const char *via, const struct conf_node *node,
               enum request_id id, struct schema_ref argument)
{
  struct message message = encode (id, argument);
  bool is_query = request_rows[id].way == WAY_QUERY;
  struct request_call call = { .id = id, .node = node };

  if (node == NULL)
    call.program = run_capture_start (message.command, message.input, false, 0);
  else
    call.program = remote_call_start (via, node, message.command + 1,
                                      message.input, is_query);
  return call;
}

bool
request_end (struct request_call *call, struct schema_ref answer)
{
  int status;
  bool answers = remote_call_end (call->program, answer, &status);

  call->is_unknown = status == EXIT_USAGE && call->node != NULL;
  if (call->is_unknown && request_rows[call->id].way != WAY_QUERY)
    request_report_release (call->node->name);
  return answers;
}

bool
request_ask (const char *via, const struct conf_node *node, enum request_id id,
             struct schema_ref argument, struct schema_ref answer)
{
  struct request_call call = request_start (via, node, id, argument);

  return request_end (&call, answer);
}

pid_t
request_open (const char *via, const struct conf_node *node, enum request_id id,
              struct schema_ref argument, int socket, int errors)
{
  const char *const *command = node != NULL
    ? remote_command (via, node, request_words (id, argument))
    : encode (id, argument).command;

  return command != NULL ? run_start (command, socket, errors) : -1;
}
