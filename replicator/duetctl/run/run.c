/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * run.c: runs other programs, on this node and by ssh on the other one.
 *
 * Child processes are killed when duetctl exits.  Otherwise, a qemu-img or ssh
 * could disturb the command when the user repeats it.  Each ssh has a time
 * limit, so that a host without power does not block this one.
 */
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>
#include <wordexp.h>

#include "base/clock.h"
#include "base/fileio.h"
#include "reach.h"
#include "run.h"
#include "duetctl/output/output.h"

enum { POLL_MS = 10 };

static volatile sig_atomic_t interrupted;
static uint64_t deadline_ms; /* 0: none */

static void
on_signal (int number)
{
  interrupted = number;
}

/* Sets the handler of SIGINT, SIGTERM and SIGHUP.  A signal that is ignored, as
 * under nohup(1), stays ignored.
 */
static void
handle_signals (void (*handler) (int))
{
  static const int numbers[] = { SIGINT, SIGTERM, SIGHUP };
  struct sigaction action = { .sa_handler = handler }, before;

  for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
    if (sigaction (numbers[i], NULL, &before) == 0 &&
        before.sa_handler != SIG_IGN)
      sigaction (numbers[i], &action, NULL);
}

void
run_catch_signals (void)
{
  handle_signals (on_signal);
}

void
run_set_timeout (uint64_t ms)
{
  deadline_ms = ms != 0 ? clock_ms () + ms : 0;
}

bool
run_timed_out (void)
{
  return deadline_ms != 0 && clock_ms () >= deadline_ms;
}

bool
run_was_interrupted (void)
{
  return interrupted != 0 || run_timed_out ();
}

void
run_release_signals (void)
{
  interrupted = 0;
  handle_signals (SIG_DFL);
}

void
duetctl_sleep_ms (uint64_t ms)
{
  struct timespec pause = { .tv_sec = (time_t) (ms / 1000),
                            .tv_nsec = (long) (ms % 1000) * 1000000 };

  nanosleep (&pause, NULL);
}

/* -------------------------------------------------------------------- run */

struct program {
  const char *const *words;
  const int *input;  /* descriptor for standard input, or NULL */
  int output;        /* descriptor for standard output; -1: inherited */
  const int *errors; /* descriptor for standard error, or NULL */
  bool no_output, no_errors;
  bool prints_text;  /* for run_and_parse: the output is not JSON */
  uint64_t limit_ms; /* time limit for the program; 0: none */
};

/* Runs in the child process: redirects its files and calls exec. */
static void
exec_child (const struct program *program, pid_t parent)
{
  int null = open ("/dev/null", O_RDWR);

  prctl (PR_SET_PDEATHSIG, SIGTERM);
  if (getppid () != parent)
    _exit (RUN_FAILED);
  if (program->limit_ms != 0) {
    /* Give the program its own process group, so that it can be killed together
     * with its children.  At a terminal, leave it in duetctl's group instead,
     * because only the foreground group can ask for a password.  Standard input
     * is /dev/null, or ssh would read the rest of a script that calls duetctl.
     */
    if (isatty (STDIN_FILENO) == 0)
      setpgid (0, 0);
    dup2 (null, STDIN_FILENO);
  }
  if (program->input != NULL)
    dup2 (*program->input, STDIN_FILENO);
  if (program->no_output)
    dup2 (null, STDOUT_FILENO);
  if (program->no_errors)
    dup2 (null, STDERR_FILENO);
  if (program->output != -1)
    dup2 (program->output, STDOUT_FILENO);
  if (program->errors != NULL)
    dup2 (*program->errors, STDERR_FILENO);
  /* The cast is safe, because execvp does not modify its arguments. */
  execvp (program->words[0], (char *const *) (uintptr_t) program->words);
  complain_collect (false);
  complain ("%s: %s", program->words[0], strerror (errno));
  _exit (RUN_FAILED);
}

static void
end_program (pid_t child)
{
  if (kill (-child, SIGTERM) == -1)
    kill (child, SIGTERM);
}

static int
wait_for_program (const struct program *program, pid_t child)
{
  uint64_t until_ms = clock_ms () + program->limit_ms;
  bool late = false, signalled = false;
  int status = -1;
  pid_t ended;
  /* Wakes poll when the child exits.  If pidfd_open fails, poll just sleeps. */
  struct pollfd exited = { .fd = pidfd_open (child, 0), .events = POLLIN };

  /* Send SIGTERM once, and SIGKILL if the program does not end in time. */
  while ((ended = waitpid (child, &status, WNOHANG)) == 0 ||
         (ended == -1 && errno == EINTR)) {
    late = late || run_timed_out () ||
      (program->limit_ms != 0 && clock_ms () >= until_ms);
    if ((late || run_was_interrupted ()) && !signalled) {
      end_program (child);
      until_ms = clock_ms () + 2000;
      signalled = true;
    }
    else if (signalled && clock_ms () >= until_ms) {
      kill (child, SIGKILL);
      kill (-child, SIGKILL);
    }
    poll (&exited, 1, POLL_MS);
  }
  if (exited.fd != -1)
    close (exited.fd);
  return late            ? RUN_TIMEOUT
    : WIFEXITED (status) ? WEXITSTATUS (status)
                         : RUN_FAILED;
}

/* Returns the child's process id, or -1 after printing an error. */
static pid_t
start (const struct program *program)
{
  pid_t parent = getpid (), child;

  fflush (stdout);
  child = fork ();
  if (child == 0)
    exec_child (program, parent);
  if (child == -1)
    complain ("%s: %s", program->words[0], strerror (errno));
  return child;
}

static int
run (const struct program *program)
{
  pid_t child = start (program);

  return child != -1 ? wait_for_program (program, child) : RUN_FAILED;
}

pid_t
run_start (const char *const *words, int socket, int errors)
{
  return start (&(struct program){ .words = words,
                                   .input = &socket,
                                   .output = socket,
                                   .errors = errors != -1 ? &errors : NULL });
}

int
run_program (const char *const *words)
{
  return run (&(struct program){ .words = words, .output = -1 });
}

int
run_quietly (const char *const *words)
{
  return run (&(struct program){
    .words = words, .output = -1, .no_output = true, .no_errors = true });
}

int
run_limited (const char *const *words, enum run_output output,
             uint64_t limit_ms)
{
  return run (&(struct program){ .words = words,
                                 .output = -1,
                                 .no_output = output != RUN_ALL,
                                 .no_errors = output == RUN_SILENT,
                                 .limit_ms = limit_ms });
}

int
run_with_input (const char *const *words, int input, uint64_t limit_ms)
{
  return run (&(struct program){
    .words = words, .input = &input, .output = -1, .limit_ms = limit_ms });
}

static json_t *
read_text (int fd)
{
  char text[65536];
  ssize_t length = read (fd, text, sizeof text);

  return length >= 0 && (size_t) length < sizeof text
    ? json_stringn (text, (size_t) length)
    : NULL;
}

/* Runs a program, and parses its output.  The output goes to a file: a pipe
 * could become full, because it is read only after the program's end.
 */
static json_t *
run_and_parse (struct program program)
{
  int output = open ("/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
  json_t *answer = NULL;

  if (output == -1) {
    complain ("/tmp: %s", strerror (errno));
    return NULL;
  }
  program.output = output;
  if (run (&program) == 0 && lseek (output, 0, SEEK_SET) == 0)
    answer = program.prints_text ? read_text (output)
                                 : json_loadfd (output, JSON_DECODE_ANY, NULL);
  close (output);
  return answer;
}

json_t *
run_for_json_limited (const char *const *words, uint64_t limit_ms)
{
  return run_and_parse (
    (struct program){ .words = words, .limit_ms = limit_ms });
}

json_t *
run_for_json (const char *const *words)
{
  return run_for_json_limited (words, 0);
}

json_t *
run_for_text (const char *const *words, const char *input, uint64_t limit_ms)
{
  int fd = memfd_create ("input", MFD_CLOEXEC);
  json_t *text = NULL;

  if (fd == -1 || fileio_write (fd, input, strlen (input), 0) != 0)
    complain ("the input of %s cannot be stored: %s", words[0],
              strerror (errno));
  else
    text = run_and_parse ((struct program){ .words = words,
                                            .input = &fd,
                                            .prints_text = true,
                                            .limit_ms = limit_ms });
  if (fd != -1)
    close (fd);
  return text;
}

/* ----------------------------------------------------------- the other node */

enum {
  REACH_MS = 10000, /* time limit for the ssh login */
  /* Limit for the login if the user may have to type a password. */
  PASSWORD_MS = 60000,
  /* Time limit for a remote command.  It must exceed the 90 seconds that
   * systemd gives a node to start.
   */
  COMMAND_MS = 150000,
  BANNER_S = 2,
  WORDS_MAX = 64,
  NOT_FOUND = 127, /* exit status of a shell if the program does not exist */
};

/* ---------------------------------------------------------------- command */

/* Fills ALL with the arguments: PEER_VIA with its options, the address,
 * "duetctl" and WORDS.  Returns false after printing an error.
 */
static bool
join_words (const char *peer_via, const struct conf_node *node,
            const char *const *words, wordexp_t *via, const char **all)
{
  size_t count = 0;

  if (wordexp (peer_via, via, WRDE_NOCMD) != 0 || via->we_wordc == 0 ||
      via->we_wordc > WORDS_MAX / 2) {
    complain (
      "--peer-via=%s: this is not a command.  Give ssh with its options: "
      "--peer-via='ssh -i KEY'.",
      peer_via);
    return false;
  }
  for (size_t i = 0; i < via->we_wordc; i++)
    all[count++] = via->we_wordv[i];
  all[count++] = reach_address (node);
  all[count++] = "duetctl";
  while (*words != NULL && count < WORDS_MAX - 1)
    all[count++] = *words++;
  all[count] = NULL;
  return true;
}

static int
run_there (const char *peer_via, const struct conf_node *node,
           const char *const *words, enum run_output output, uint64_t limit_ms)
{
  const char *all[WORDS_MAX];
  wordexp_t via;
  int status;

  if (!join_words (peer_via, node, words, &via, all))
    return RUN_FAILED;
  status = run_limited (all, output, limit_ms);
  wordfree (&via);
  return status == RUN_TIMEOUT ? PEER_LOST : status;
}

int
run_on_peer (const char *peer_via, const struct conf_node *node,
             const char *const *words)
{
  return run_there (peer_via, node, words, RUN_ALL, COMMAND_MS);
}

int
run_on_peer_quietly (const char *peer_via, const struct conf_node *node,
                     const char *const *words)
{
  return run_there (peer_via, node, words, RUN_SILENT, COMMAND_MS);
}

static json_t *
ask_there (const char *peer_via, const struct conf_node *node,
           const char *const *words, struct program program)
{
  const char *all[WORDS_MAX];
  wordexp_t via;
  json_t *answer;

  if (!join_words (peer_via, node, words, &via, all))
    return NULL;
  program.words = all;
  answer = run_and_parse (program);
  wordfree (&via);
  return answer;
}

json_t *
run_on_peer_for_json (const char *peer_via, const struct conf_node *node,
                      const char *const *words)
{
  return ask_there (peer_via, node, words,
                    (struct program){ .limit_ms = REACH_MS });
}

json_t *
run_on_peer_for_json_quietly (const char *peer_via,
                              const struct conf_node *node,
                              const char *const *words)
{
  return ask_there (
    peer_via, node, words,
    (struct program){ .no_errors = true, .limit_ms = REACH_MS });
}

json_t *
run_on_peer_with_input (const char *peer_via, const struct conf_node *node,
                        const char *const *words, const json_t *input)
{
  int fd = memfd_create ("input", MFD_CLOEXEC);
  json_t *answer = NULL;

  if (fd == -1 || json_dumpfd (input, fd, JSON_COMPACT) == -1 ||
      lseek (fd, 0, SEEK_SET) == -1)
    complain ("the request to %s cannot be stored: %s", node->name,
              strerror (errno));
  else
    answer = ask_there (
      peer_via, node, words,
      (struct program){ .input = &fd, .limit_ms = COMMAND_MS });
  if (fd != -1)
    close (fd);
  return answer;
}

/* --------------------------------------------------------------- reach */

/* Does an ssh server answer at its usual port? */
static bool
has_ssh (const char *address)
{
  struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *found = NULL;
  struct timeval limit = { .tv_sec = BANNER_S };
  char banner[4] = "";
  int fd = -1;

  if (getaddrinfo (address, "ssh", &hints, &found) != 0)
    return false;
  fd = socket (found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd != -1) {
    /* SO_SNDTIMEO also limits how long connect may take. */
    setsockopt (fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    setsockopt (fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    if (connect (fd, found->ai_addr, found->ai_addrlen) == 0)
      recv (fd, banner, sizeof banner, MSG_WAITALL);
    close (fd);
  }
  freeaddrinfo (found);
  return memcmp (banner, "SSH-", sizeof banner) == 0;
}

enum peer_answer
run_reach_peer (const char *peer_via, const struct conf_node *node)
{
  const char *words[] = { "--version", NULL };
  int status = run_there (peer_via, node, words, RUN_ERRORS,
                          isatty (STDIN_FILENO) != 0 ? PASSWORD_MS : REACH_MS);

  if (status == 0)
    return PEER_READY;
  if (status == NOT_FOUND)
    complain ("duetctl is not installed on %s.", node->name);
  else if (status != PEER_LOST)
    complain ("%s: duetctl could not be run there by %s.", node->name,
              peer_via);
  else if (!run_timed_out () && has_ssh (reach_address (node)))
    complain ("%s is running, but %s %s refuses the login from this machine.",
              node->name, peer_via, reach_address (node));
  else
    return PEER_AWAY;
  return PEER_REFUSES;
}
