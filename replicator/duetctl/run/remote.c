/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * remote.c: builds and runs all command lines of ssh.  Each call has a time
 * limit, so that a host without power does not block this one.
 *
 * The calls of one command share one login on each host, because firewalls and
 * sshd limit the rate of logins.
 */
#include <glob.h>
#include <unistd.h>
#include <wordexp.h>
#include <xxhash.h>

#include "base/clock.h"
#include "conf/volumes.h"
#include "duetctl/output/output.h"
#include "reach.h"
#include "remote.h"
#include "net/socketfile.h"
#include "net/time-limits.h"

/* This variable keeps the two hosts from calling each other in turn. */
#define CALLED  "DUET_CALLED_BY_PEER"
/* The ids of the calling host, and of the host that it expects. */
#define CALLER  "DUET_CALLER_ID"
#define CALLEE  "DUET_HOST_ID"
/* The caller chooses the primary again after REMOTE_NOT_PRIMARY. */
#define RETRIES "DUET_CALLER_RETRIES"
/* The sockets of the shared logins, as a format for the process id. */
#define SHARED  "/run/duet-ssh-%ld-"
#define TUNNEL  "tunnel-"
/* A script prints this first.  Earlier text is from the login. */
#define BEGIN   "duet-output-begins"

enum {
  NOT_FOUND = 127, /* exit status of a shell if the program does not exist */
};

struct running_call {
  pid_t child;
  char host[CONF_HOST];
  uint64_t began_ms;
};

VECTOR (running_calls, struct running_call);

static struct {
  const char *destination; /* of all nodes, or NULL */
  bool skips_id, shares_logins, retries, finds_keys_by_name;
  struct counts answers; /* the results of remote_reach, by address */
  struct running_calls running;
} calls;

bool
remote_is_called (void)
{
  return getenv (CALLED) != NULL;
}

const char *
remote_default_via (void)
{
  static struct volume_conf *pair;
  CLEANUP_FREE char *path = conf_path (PAIR_NAME);
  char error[CONF_ERROR];

  if (pair == NULL && path != NULL && getenv (CALLED) == NULL)
    pair = conf_read (path, error);
  return pair != NULL ? conf_value (pair, "peer-via") : NULL;
}

/* ------------------------------------------------------- the command line */

/* Appends each of WORDS after a blank, so that it passes unchanged through as
 * many SHELLS.  WORDS may be NULL.
 */
static void
append_words (char **text, const char *const *words, int shells)
{
  for (; words != NULL && *words != NULL; words++) {
    format_append (text,
                   **words != '\0' ? " "
                     : shells == 1 ? " ''"
                                   : " \"''\"");
    for (const char *at = *words; *at != '\0'; at++)
      if (*at == '\n')
        format_append (text, shells == 1 ? "'\n'" : "\"'\n'\"");
      else if (strchr (" \t'\"\\|&;()<>!{}*[]?^$`~#", *at) != NULL)
        format_append (text, "%s%c", shells == 1 ? "\\" : "\\\\\\", *at);
      else
        format_append (text, "%c", *at);
  }
}

static bool
is_ssh (const char *via)
{
  return strcmp (via, "ssh") == 0 || strncmp (via, "ssh ", 4) == 0;
}

static void
end_logins (void)
{
  CLEANUP_FREE char *pattern = format_text (SHARED "*", (long) getpid ());
  glob_t found;

  if (glob (pattern, 0, NULL, &found) != 0)
    return;
  run_set_timeout (0);
  for (size_t i = 0; i < found.gl_pathc; i++)
    if (strstr (found.gl_pathv[i], TUNNEL) != NULL)
      unlink (found.gl_pathv[i]);
    else
      run_limited (
        WORDS ("ssh", "-F/dev/null", "-Oexit", "-S", found.gl_pathv[i], "none"),
        RUN_SILENT, LIMIT_SSH_LOGIN_MS);
  globfree (&found);
}

/* If duetctl is killed, the logins end when they have been idle for a while. */
static void
share_login (char **text)
{
  if (access ("/run", W_OK) == -1)
    return;
  if (!calls.shares_logins)
    calls.shares_logins = atexit (end_logins) == 0;
  format_append (text,
                 " -oControlMaster=auto -oControlPersist=120 "
                 "-oStreamLocalBindUnlink=yes -oControlPath=" SHARED "%%C",
                 (long) getpid ());
}

/* ssh takes no IPv6 address in a URL, and none in brackets.  If HOST has one,
 * appends its port to TEXT, and returns the rest in the form that ssh takes.
 * The caller frees the result.
 */
static char *
plain_destination (const char *host, char **text)
{
  const char *open = strchr (host, '['), *close = strchr (host, ']');
  const char *user = strncmp (host, "ssh://", strlen ("ssh://")) == 0
    ? host + strlen ("ssh://")
    : host;

  if (open == NULL || close == NULL || close < open)
    return format_text ("%s", host);
  if (close[1] == ':')
    format_append (text, " -p%lu", strtoul (close + 2, NULL, 10));
  return format_text ("%.*s%.*s", (int) (open - user), user,
                      (int) (close - open - 1), open + 1);
}

/* Returns the command "VIA OPTIONS HOST PROGRAM WORDS", which is valid until
 * the next call.  Returns NULL after printing an error.
 */
static const char *const *
build (const char *via, const char *const *options, const char *host,
       const char *program, const char *const *words)
{
  static wordexp_t command;
  CLEANUP_FREE char *text = format_text ("%s", via), *plain = NULL;

  append_words (&text, options, 1);
  /* For ssh, the first value of an option counts. */
  if (is_ssh (via)) {
    host = plain = plain_destination (host, &text);
    share_login (&text);
    format_append (&text,
                   " -T -oConnectTimeout=%d -oServerAliveInterval=%d "
                   "-oServerAliveCountMax=%d --",
                   LIMIT_SSH_CONNECT_S, LIMIT_SSH_INTERVAL_S, LIMIT_SSH_PROBES);
  }
  append_words (&text, WORDS (host), 1);
  format_append (&text, " %s", program);
  append_words (&text, words, 2);
  wordfree (&command);
  if (via[strspn (via, " \t")] != '\0' &&
      wordexp (text, &command, WRDE_NOCMD) == 0)
    return (const char *const *) command.we_wordv;
  return fail_with (
    NULL,
    "peer-via=%s: this is not a command.  Give ssh with its options: "
    "peer-via='ssh -i KEY'.",
    via);
}

/* Returns an option for ssh if the key of HOST is not stored under ADDRESS, or
 * NULL.  The caller frees it.  The setup has stored the key under the name too.
 */
static char *
key_alias (const struct record_host *host)
{
  if (!calls.finds_keys_by_name || host == NULL)
    return NULL;
  return reach_ssh_port (host) == SSH_PORT
    ? format_text ("-oHostKeyAlias=%s", host->name)
    : format_text ("-oHostKeyAlias=[%s]:%u", host->name, host->ssh_port);
}

static const char *const *
build_for_target (const struct remote_target *target, const char *program,
                  const char *const *words)
{
  const char *host = target->destination;
  unsigned port = target->port;
  CLEANUP_FREE char *option = NULL, *alias = NULL;

  if (target->node != NULL && calls.destination != NULL)
    host = calls.destination;
  else if (target->node != NULL) {
    host = reach_address (target->node);
    port = reach_ssh_port (record_find_name (target->node->name));
    alias = key_alias (record_find_name (target->node->name));
  }
  if (port != 0 && port != SSH_PORT && is_ssh (target->via))
    option = format_text ("-p%u", port);
  return build (target->via,
                alias != NULL ? WORDS (alias, option) : WORDS (option), host,
                program, words);
}

const char *const *
remote_command (const char *via, const struct conf_node *node,
                const char *const *words)
{
  const struct record_host *host = record_find_name (node->name);
  CLEANUP_FREE char *program = NULL;
  char id[ID_TEXT];

  if (remote_default_via () != NULL)
    format_append (&program, " " CALLED "=1");
  if (calls.retries)
    format_append (&program, " " RETRIES "=1");
  if (record_stored ()->id != 0)
    format_append (&program, " " CALLER "=%s", id_text (record_own_id (), id));
  if (host != NULL && !calls.skips_id)
    format_append (&program, " " CALLEE "=%s", id_text (host->id, id));
  CLEANUP_FREE char *call = program != NULL
    ? format_text ("env%s duetctl", program)
    : format_text ("duetctl");
  return build_for_target (&(struct remote_target){ .via = via, .node = node },
                           call, words);
}

static uint64_t
take_id (const char *variable)
{
  const char *text = getenv (variable);
  uint64_t id = text != NULL ? strtoull (text, NULL, 16) : 0;

  unsetenv (variable);
  return id;
}

bool
remote_check_caller (void)
{
  uint64_t caller = take_id (CALLER), callee = take_id (CALLEE);
  char name[CONF_HOST] = "";

  gethostname (name, sizeof name - 1);
  if (caller != 0 && record_has_retired (caller))
    return fail_with (
      false,
      "%s refuses the command, because the calling host is retired.  See \"A "
      "retired host\" in docs/problems.md.",
      name);
  if (callee != 0 && record_own_id () != 0 && callee != record_own_id ())
    return fail_with (false,
                      "the command has reached a machine called %s, which is "
                      "not the host of the pair.  Check its address, or run: "
                      "duetctl setup HOST",
                      name);
  return true;
}

void
remote_accept_any_id (bool accepts)
{
  calls.skips_id = accepts;
}

void
remote_find_keys_by_name (bool finds)
{
  calls.finds_keys_by_name = finds;
}

void
remote_offer_retry (bool retries)
{
  calls.retries = retries;
}

bool
remote_caller_retries (void)
{
  return take_id (RETRIES) != 0;
}

void
remote_pin (const char *destination)
{
  calls.destination = destination;
}

/* ---------------------------------------------------------- the other node */

static uint64_t
command_limit_ms (void)
{
  return reach_is_under_lock () ? LIMIT_SSH_LOCKED_MS : LIMIT_SSH_COMMAND_MS;
}

/* A call that fails at once costs no time, and may succeed the next time. */
static void
note_failure (const char *host, uint64_t began_ms)
{
  if (clock_ms () - began_ms >= LIMIT_SSH_LOGIN_MS)
    reach_note_hung (host);
}

static int
run_there (const char *peer_via, const struct conf_node *node,
           const char *const *words, enum run_output output, uint64_t limit_ms)
{
  if (reach_is_hung (node->name))
    return PEER_LOST;
  const char *const *command = remote_command (peer_via, node, words);
  uint64_t began_ms = clock_ms ();
  int status = command != NULL ? run_limited (command, output, limit_ms)
                               : RUN_FAILED;

  if (status != RUN_TIMEOUT && status != PEER_LOST)
    return status;
  note_failure (node->name, began_ms);
  return PEER_LOST;
}

int
remote_run (const char *peer_via, const struct conf_node *node,
            const char *const *words)
{
  return run_there (peer_via, node, words, RUN_ALL, command_limit_ms ());
}

int
remote_run_quietly (const char *peer_via, const struct conf_node *node,
                    const char *const *words)
{
  return run_there (peer_via, node, words, RUN_SILENT, command_limit_ms ());
}

bool
remote_answers (const char *peer_via, const struct conf_node *node)
{
  return reach_has_ssh (node) &&
    run_there (peer_via, node, WORDS ("--version"), RUN_SILENT,
               LIMIT_SSH_LOGIN_MS) == 0;
}

int
remote_forward (const char *peer_via, const struct conf_node *node,
                const char *const *words)
{
  return run_there (peer_via, node, words, RUN_ALL, 0);
}

static struct run_capture
start_there (const char *peer_via, const struct conf_node *node,
             const char *const *words, const char *input, bool is_quiet,
             uint64_t limit_ms)
{
  const char *const *command = !reach_is_hung (node->name)
    ? remote_command (peer_via, node, words)
    : NULL;
  struct running_call running = { .began_ms = clock_ms () };

  if (command == NULL)
    return (struct run_capture){ .child = 0 };
  struct run_capture call = run_capture_start (command, input, is_quiet,
                                               limit_ms);

  running.child = call.child;
  snprintf (running.host, sizeof running.host, "%s", node->name);
  vector_add (&calls.running, running);
  return call;
}

bool
remote_ask (const char *peer_via, const struct conf_node *node,
            const char *const *words, struct schema_ref answer)
{
  return remote_call_end (
    start_there (peer_via, node, words, "", false, LIMIT_SSH_LOGIN_MS), answer,
    &(int){ 0 });
}

bool
remote_ask_quietly (const char *peer_via, const struct conf_node *node,
                    const char *const *words, struct schema_ref answer)
{
  return remote_call_end (remote_call_start (peer_via, node, words, "", true),
                          answer, &(int){ 0 });
}

/* Login scripts can print anything before the answer. */
bool
remote_call_end (struct run_capture call, struct schema_ref answer, int *status)
{
  CLEANUP_FREE char *text = run_capture_result (call, status);

  vector_foreach (one, calls.running)
    if (one->child == call.child) {
      if (text == NULL)
        note_failure (one->host, one->began_ms);
      vector_remove (&calls.running, (size_t) (one - calls.running.at));
      break;
    }
  return schema_read_last (answer, text);
}

struct run_capture
remote_call_start (const char *peer_via, const struct conf_node *node,
                   const char *const *words, const char *input, bool is_query)
{
  return start_there (peer_via, node, words, input, is_query,
                      is_query ? LIMIT_SSH_LOGIN_MS : command_limit_ms ());
}

char *
remote_tunnel_path (const struct conf_node *node, const char *path,
                    const char *suffix)
{
  return format_text (SHARED TUNNEL "%.40s-%" PRIx64 "%s", (long) getpid (),
                      node->name, (uint64_t) XXH64 (path, strlen (path), 0),
                      suffix);
}

/* The forwarding belongs to the shared login, and outlasts this call of ssh. */
char *
remote_tunnel (const char *peer_via, const struct conf_node *node,
               const char *path)
{
  CLEANUP_FREE char *local = remote_tunnel_path (node, path, "");
  CLEANUP_FREE char *via = format_text ("%s -oBatchMode=yes -L %s:%s", peer_via,
                                        local, path);
  CLEANUP_CLOSE int earlier = socketfile_connect (local, 0);

  return earlier != -1 || remote_answers (via, node) ? format_text ("%s", local)
                                                     : NULL;
}

/* Is the port of NODE's ssh server open?  It also is if the server has blocked
 * this host.
 */
static bool
has_ssh (const char *peer_via, const struct conf_node *node)
{
  char address[CONF_HOST];
  unsigned port = remote_resolve (is_ssh (peer_via) ? peer_via : "ssh",
                                  reach_address (node), address);

  if (port == SSH_PORT)
    port = reach_ssh_port (record_find_name (node->name));
  return port != 0 && reach_is_open (address, port);
}

static enum peer_answer
try_login (const char *peer_via, const struct conf_node *node)
{
  int status = run_there (peer_via, node, WORDS ("--version"), RUN_ERRORS,
                          isatty (STDIN_FILENO) != 0 ? LIMIT_SSH_PASSWORD_MS
                                                     : LIMIT_SSH_LOGIN_MS);

  if (status == 0)
    return PEER_READY;
  if (status == NOT_FOUND)
    complain ("duetctl is not installed on %s.", node->name);
  else if (status != PEER_LOST)
    complain ("%s: duetctl could not be run there by %s.", node->name,
              peer_via);
  else if (!run_timed_out () && has_ssh (peer_via, node))
    complain (
      "%s is running, but %s %s refuses the login from this machine, or the "
      "login takes too long.\n"
      "There, journalctl -u ssh shows why.  If this host is retired, see \"A "
      "retired host\" in docs/problems.md.",
      node->name, peer_via, reach_address (node));
  else
    return PEER_AWAY;
  return PEER_REFUSES;
}

enum peer_answer
remote_reach (const char *peer_via, const struct conf_node *node)
{
  if (vector_find (calls.answers, key, node->address) == NULL)
    lists_count (&calls.answers, node->address, try_login (peer_via, node));
  return (enum peer_answer) lists_get_count (calls.answers, node->address);
}

/* ------------------------------------------------------------- other hosts */

/* The connection has a login of its own, because OPTIONS may name a key. */
pid_t
remote_start (const char *const *options, const char *host,
              const char *const *words, int socket, int errors)
{
  CLEANUP_FREE char *via = format_text (
    "ssh -oControlPath=none -oServerAliveInterval=%d",
    LIMIT_SSH_SITE_INTERVAL_S);
  const char *const *command = build (via, options, host, "duetctl", words);

  return command != NULL ? run_start (command, socket, errors) : -1;
}

struct run_capture
remote_script_start (const struct remote_target *target, const char *script,
                     const char *const *words, uint64_t limit_ms)
{
  CLEANUP_FREE char *input = format_text ("printf " BEGIN "; %s", script);
  const char *own[16] = { "bash", "-s", "--" };
  const char *const *command = own;

  if (target->via != NULL)
    command = build_for_target (target, "bash -s --", words);
  for (size_t i = 0; target->via == NULL && words[i] != NULL; i++)
    own[3 + i] = words[i];
  return command != NULL
    ? run_capture_start (command, input, target->is_quiet, limit_ms)
    : (struct run_capture){ .child = 0 };
}

char *
remote_script_end (struct run_capture script)
{
  CLEANUP_FREE char *text = run_capture_end (script);
  const char *begin = text != NULL ? strstr (text, BEGIN) : NULL;

  return begin != NULL ? lists_copy_text (begin + strlen (BEGIN)) : NULL;
}

pid_t
remote_start_bash (const struct remote_target *target, const char *const *words,
                   int socket)
{
  const char *const *command = build_for_target (target, "bash -c", words);

  return command != NULL ? run_start (command, socket, -1) : -1;
}

bool
remote_test_login (const struct remote_target *from, const char *address,
                   unsigned port)
{
  CLEANUP_FREE char *via = format_text (
    "ssh -oControlPath=none -oBatchMode=yes -oIdentityAgent=none -p%u", port);
  const char *const *login = build (via, NULL, address, "true", NULL);

  if (login != NULL && from->via != NULL)
    login = build_for_target (from, "", login);
  return login != NULL &&
    run_limited (login, RUN_ERRORS, LIMIT_SSH_PASSWORD_MS) == 0;
}

unsigned
remote_resolve (const char *peer_via, const char *host, char address[CONF_HOST])
{
  const char *options[] = { "-G", NULL };
  const char *const *command = build (peer_via, options, host, "", NULL);
  CLEANUP_FREE char *text = command != NULL
    ? run_capture (command, "", false, LIMIT_SSH_LOGIN_MS)
    : NULL;
  unsigned port = 0;

  address[0] = '\0';
  for (char *rest = text, *line; (line = strsep (&rest, "\n")) != NULL;) {
    sscanf (line, "hostname %255s", address);
    sscanf (line, "port %u", &port);
  }
  return port;
}
