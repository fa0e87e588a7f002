/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * run.c: runs other programs on this host.
 *
 * Child processes are killed when duetctl exits.  Otherwise, a qemu-img or ssh
 * could disturb the command when the user repeats it.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fileio.h"
#include "run.h"
#include "duetctl/output/output.h"

enum { POLL_MS = 10, OUTPUT_MAX = 64 * 1024 * 1024 };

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
run_sleep_ms (uint64_t ms)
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
  complain_stop_collecting ();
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
wait_for_program (pid_t child, uint64_t limit_ms)
{
  uint64_t until_ms = clock_ms () + limit_ms;
  bool late = false, signalled = false;
  int status = -1;
  pid_t ended;
  /* Wakes poll when the child exits.  If pidfd_open fails, poll just sleeps. */
  struct pollfd exited = { .fd = pidfd_open (child, 0), .events = POLLIN };

  /* Send SIGTERM once, and SIGKILL if the program does not end in time. */
  while ((ended = waitpid (child, &status, WNOHANG)) == 0 ||
         (ended == -1 && errno == EINTR)) {
    late = late || run_timed_out () ||
      (limit_ms != 0 && clock_ms () >= until_ms);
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

  return child != -1 ? wait_for_program (child, program->limit_ms) : RUN_FAILED;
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

/* Returns the processor time of CHILD, which grows while the child works. */
static uint64_t
used_ns (pid_t child)
{
  struct timespec used = { 0 };
  clockid_t clock;

  if (clock_getcpuclockid (child, &clock) == 0)
    clock_gettime (clock, &used);
  return (uint64_t) used.tv_sec * 1000000000 + (uint64_t) used.tv_nsec;
}

/* Returns false if CHILD runs, but has done nothing for IDLE_MS. */
static bool
await_end_of_work (pid_t child, uint64_t idle_ms)
{
  CLEANUP_CLOSE int exited = pidfd_open (child, 0);
  uint64_t worked_ms = clock_ms (), before_ns = 0;

  while (exited != -1 && !run_was_interrupted () &&
         poll (&(struct pollfd){ .fd = exited, .events = POLLIN }, 1,
               10 * POLL_MS) != 1) {
    uint64_t now_ns = used_ns (child);

    if (now_ns != before_ns)
      worked_ms = clock_ms ();
    else if (clock_ms () - worked_ms > idle_ms)
      return false;
    before_ns = now_ns;
  }
  return true;
}

int
run_while_working (const char *const *words, enum run_output output,
                   uint64_t idle_ms)
{
  pid_t child = start (&(struct program){ .words = words,
                                          .output = -1,
                                          .no_output = output != RUN_ALL,
                                          .no_errors = output == RUN_SILENT });

  if (child == -1)
    return RUN_FAILED;
  if (await_end_of_work (child, idle_ms))
    return wait_for_program (child, 0);
  complain ("%s has done nothing for %" PRIu64
            " s, and is ended.  Check the disks and servers that it reads.",
            words[0], idle_ms / 1000);
  return wait_for_program (child, 1);
}

/* Returns 0 at the end of OUTPUT, and otherwise the result of run_for_lines. */
static int
read_lines (FILE *output, bool (*accept) (char *, void *), void *argument)
{
  CLEANUP_FREE char *line = NULL;
  size_t room = 0;

  while (getline (&line, &room, output) != -1 && !ferror (output))
    if (!accept (line, argument))
      return RUN_REJECTED;
  return ferror (output) ? RUN_TIMEOUT : 0;
}

/* A socket can have a time limit for each read, and a pipe cannot. */
int
run_for_lines (const char *const *words, bool (*accept) (char *, void *),
               void *argument, uint64_t idle_ms)
{
  struct timeval limit = { .tv_sec = (time_t) (idle_ms / 1000) };
  int ends[2];

  if (socketpair (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == -1)
    return fail_with (RUN_FAILED, "%s: %s", words[0], strerror (errno));
  setsockopt (ends[0], SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  pid_t child = run_start (words, ends[1], -1);
  FILE *output = fdopen (ends[0], "r");

  if (output == NULL)
    abort ();
  close (ends[1]);
  int result = read_lines (output, accept, argument);
  int status = child != -1 ? wait_for_program (child, result != 0 ? 1 : idle_ms)
                           : RUN_FAILED;

  fclose (output);
  return result != 0 ? result : status;
}

int
run_with_input (const char *const *words, int input, uint64_t limit_ms)
{
  return run (&(struct program){
    .words = words, .input = &input, .output = -1, .limit_ms = limit_ms });
}

/* The output goes to a file in memory.  A pipe could become full, because it is
 * read only after the program's end.  /tmp can be full, too.
 */
struct run_capture
run_capture_start (const char *const *words, const char *input, bool is_quiet,
                   uint64_t limit_ms)
{
  int in = memfd_create ("input", MFD_CLOEXEC);
  struct program program = { .words = words,
                             .input = &in,
                             .output = memfd_create ("output", MFD_CLOEXEC),
                             .no_errors = is_quiet,
                             .limit_ms = limit_ms };
  pid_t child = -1;

  if (in == -1 || program.output == -1 ||
      fileio_write (in, input, strlen (input), 0) != 0)
    complain ("%s cannot be started: %s", words[0], strerror (errno));
  else
    child = start (&program);
  close (in);
  if (child == -1)
    close (program.output);
  return (struct run_capture){ child, program.output, limit_ms };
}

char *
run_capture_result (struct run_capture capture, int *status)
{
  char *text = NULL;

  *status = RUN_FAILED;
  if (capture.child <= 0)
    return NULL;
  if ((*status = wait_for_program (capture.child, capture.limit_ms)) == 0) {
    size_t length = (size_t) lseek (capture.output, 0, SEEK_END);

    text = length <= OUTPUT_MAX ? calloc (1, length + 1) : NULL;
    if (text == NULL)
      complain ("a program has printed too much: %zu bytes.", length);
    else
      fileio_read_up_to (capture.output, text, length, 0);
  }
  close (capture.output);
  return text;
}

char *
run_capture_end (struct run_capture capture)
{
  return run_capture_result (capture, &(int){ 0 });
}

char *
run_capture (const char *const *words, const char *input, bool is_quiet,
             uint64_t limit_ms)
{
  return run_capture_end (run_capture_start (words, input, is_quiet, limit_ms));
}

bool
run_for_struct (const char *const *words, uint64_t limit_ms,
                struct schema_ref output)
{
  CLEANUP_FREE char *text = run_capture (words, "", false, limit_ms);

  return schema_read (output, text);
}

char *
run_for_text (const char *const *words, const char *input, uint64_t limit_ms)
{
  CLEANUP_FREE char *text = run_capture (words, input, false, limit_ms);

  return lists_copy_text (text);
}
