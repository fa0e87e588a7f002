/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * process.c: each process of a host is a coroutine.  It runs until it sleeps,
 * and the clock then jumps to the next event.
 */
/* The checked longjmp refuses a change of the stack. */
#undef _FORTIFY_SOURCE

#include <setjmp.h>
#include <stdio_ext.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <ucontext.h>

#include "admin.h"
#include "net/time-limits.h"

enum {
  PROCESSES_MAX = 256, /* at a time */
  STACK_BYTES = 4 << 20,
  TICK_MS = 100,
};

/* The next process reuses all this.  Unlike swapcontext, a jump needs no system
 * call.
 */
struct coroutine {
  jmp_buf entry, place;
  FILE *streams[3];
  const void *stack;
  char statics[];
};

/* See statics.ld. */
extern char statics_start[], statics_end[];
#define STATICS_BYTES \
  ((size_t) ((uintptr_t) statics_end - (uintptr_t) statics_start))

struct process *running;

static struct process *alive[PROCESSES_MAX], **by_pid;
static size_t alive_count;
static pid_t last_pid;
static struct coroutine *free_coroutines[PROCESSES_MAX];
static size_t free_count;
static jmp_buf scheduler;
static uint64_t tick_ms;

/* ------------------------------------------------------------------- stacks */

#ifdef __SANITIZE_ADDRESS__

#include <sanitizer/asan_interface.h>

/* A process that ends or is killed does not free its memory.  A jump to another
 * stack would destroy the frames with which ASan detects a use after return.
 */
__attribute__ ((visibility ("default"))) const char *
__asan_default_options (void)
{
  return "detect_leaks=0:detect_stack_use_after_return=0";
}

/* ASan must know the current stack.  NULL stands for the scheduler. */
static void
announce_stack (const struct coroutine *next)
{
  static const void *scheduler_stack;
  static size_t scheduler_bytes;

  if (next == NULL) {
    __sanitizer_start_switch_fiber (NULL, scheduler_stack, scheduler_bytes);
    __sanitizer_finish_switch_fiber (NULL, NULL, NULL);
  }
  else {
    __sanitizer_start_switch_fiber (NULL, next->stack, STACK_BYTES);
    __sanitizer_finish_switch_fiber (NULL, &scheduler_stack, &scheduler_bytes);
  }
}

/* The static variables have ASan's red zones between them. */
__attribute__ ((no_sanitize_address)) static void
copy_statics (volatile char *to, const char *from)
{
  for (size_t i = 0; i < STATICS_BYTES; i++)
    to[i] = from[i];
}

#else

#define announce_stack(next)   ((void) 0)
#define copy_statics(to, from) memcpy (to, from, STATICS_BYTES)

#endif

/* -------------------------------------------------------------------- pipes */

void
pipe_write (struct pipe *pipe, const void *bytes, size_t size)
{
  char *grown = realloc (pipe->bytes, pipe->size + size + 1);

  if (grown == NULL)
    abort ();
  memcpy (grown + pipe->size, bytes, size);
  pipe->bytes = grown;
  pipe->size += size;
  pipe->bytes[pipe->size] = '\0';
  process_wake (pipe);
}

ssize_t
pipe_read (struct pipe *pipe, void *bytes, size_t size)
{
  if (pipe->consumed == pipe->size && !pipe->is_closed)
    process_await (pipe, LIMIT_SILENT_MS);
  size = MIN (size, pipe->size - pipe->consumed);
  if (size == 0 && !pipe->is_closed) {
    errno = EAGAIN;
    return -1;
  }
  if (size > 0)
    memcpy (bytes, pipe->bytes + pipe->consumed, size);
  pipe->consumed += size;
  return (ssize_t) size;
}

char *
pipe_take (struct pipe *pipe)
{
  char *text = pipe->bytes != NULL ? pipe->bytes : strdup ("");

  *pipe = (struct pipe){ .is_closed = pipe->is_closed };
  return text;
}

void
pipe_close (struct pipe *pipe)
{
  pipe->is_closed = true;
  process_wake (pipe);
}

/* --------------------------------------------------------- standard streams */

/* Only the commands of the administrator have no parent. */
static ssize_t
read_input (void *cookie UNUSED, char *bytes, size_t size)
{
  if (running->parent_host == NULL)
    command_answer_question ();
  return pipe_read (running->input, bytes, size);
}

static ssize_t
write_output (void *cookie UNUSED, const char *bytes, size_t size)
{
  if (running->parent_host == NULL)
    trace ("| %.*s", (int) size - (bytes[size - 1] == '\n'), bytes);
  pipe_write (running->output, bytes, size);
  return (ssize_t) size;
}

static ssize_t
write_errors (void *cookie UNUSED, const char *bytes, size_t size)
{
  trace ("%.*s", (int) size - (bytes[size - 1] == '\n'), bytes);
  rules_check_message (bytes, size);
  if (running->job != NULL)
    pipe_write (&running->job->output, bytes, size);
  return (ssize_t) size;
}

static void
open_streams (FILE *streams[3])
{
  streams[0] = fopencookie (NULL, "r",
                            (cookie_io_functions_t){ .read = read_input });
  streams[1] = fopencookie (NULL, "w",
                            (cookie_io_functions_t){ .write = write_output });
  streams[2] = fopencookie (NULL, "w",
                            (cookie_io_functions_t){ .write = write_errors });
  setlinebuf (streams[2]);
}

/* ---------------------------------------------------------------- processes */

static void
enter (void)
{
  announce_stack (running->coroutine);
  if (_setjmp (running->coroutine->entry) == 0)
    _longjmp (scheduler, 1);
  announce_stack (running->coroutine);
  running->status = running->run (running);
  fflush (stdout);
  fflush (stderr);
  process_kill (running);
}

static void
create_coroutine (void)
{
  ucontext_t context;

  running->coroutine = world_allocate (sizeof (struct coroutine) +
                                       STATICS_BYTES);
  open_streams (running->coroutine->streams);
  getcontext (&context);
  context.uc_link = NULL;
  context.uc_stack.ss_size = STACK_BYTES;
  context.uc_stack.ss_sp = mmap (NULL, STACK_BYTES, PROT_READ | PROT_WRITE,
                                 MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1,
                                 0);
  if (context.uc_stack.ss_sp == MAP_FAILED)
    abort ();
  running->coroutine->stack = context.uc_stack.ss_sp;
  makecontext (&context, enter, 0);
  if (_setjmp (scheduler) == 0)
    setcontext (&context);
  announce_stack (NULL);
}

/* Gives the running process a coroutine that is about to begin. */
static void
prepare_coroutine (void)
{
  if (free_count > 0)
    running->coroutine = free_coroutines[--free_count];
  else
    create_coroutine ();
  struct coroutine *own = running->coroutine;

  memcpy (own->place, own->entry, sizeof own->place);
  memset (own->statics, 0, STATICS_BYTES);
  for (int i = 0; i < 3; i++) {
    __fpurge (own->streams[i]);
    clearerr (own->streams[i]);
  }
  setvbuf (own->streams[1], NULL, _IOFBF, 0);
}

static char **
copy_words (const char *const *words)
{
  size_t count = 0;

  while (words != NULL && words[count] != NULL)
    count++;
  char **copy = world_allocate ((count + 1) * sizeof *copy);

  for (size_t i = 0; words != NULL && i < count; i++)
    copy[i] = strdup (words[i]);
  return copy;
}

struct process *
process_start (struct host *host, int (*run) (struct process *),
               const char *const *words)
{
  struct process *process = world_allocate (sizeof *process);

  require (alive_count < PROCESSES_MAX, "there are too many processes");
  process->pid = ++last_pid;
  process->host = host;
  process->job = running != NULL ? running->job : NULL;
  process->parent_host = running != NULL ? running->host : NULL;
  process->run = run;
  process->words = copy_words (words);
  process->input = world_allocate (sizeof *process->input);
  process->output = world_allocate (sizeof *process->output);
  process->began_ms = process->wakes_ms = world.now_ms;
  process->status = PEER_LOST;
  struct process **grown = reallocarray (by_pid, (size_t) last_pid + 1,
                                         sizeof *by_pid);

  if (grown == NULL)
    abort ();
  by_pid = grown;
  by_pid[last_pid] = alive[alive_count++] = process;
  return process;
}

void
process_give_input (struct process *process, const char *text)
{
  if (text == NULL)
    return;
  /* These are the steps of the timer, so a refused command may cause them. */
  if (strstr (text, "\"advance\"") != NULL)
    process->job = NULL;
  pipe_write (process->input, text, strlen (text));
  pipe_close (process->input);
}

struct process *
process_find (pid_t pid)
{
  return pid > 0 && pid <= last_pid ? by_pid[pid] : NULL;
}

/* Neither cleanup functions run, nor are buffers written. */
static void
end_process (struct process *process)
{
  if (process->is_done)
    return;
  process->is_done = true;
  descriptor_close_all (process);
  pipe_close (process->input);
  pipe_close (process->output);
  process_wake (process);
  free (pipe_take (process->input));
  if (process->coroutine != NULL)
    free_coroutines[free_count++] = process->coroutine;
  for (size_t i = 0; i < alive_count; i++)
    if (alive[i] == process)
      alive[i] = alive[--alive_count];
}

void
process_kill (struct process *process)
{
  end_process (process);
  if (process == running)
    _longjmp (scheduler, 1);
}

void
process_kill_all (const struct host *host)
{
  for (size_t i = alive_count; i-- > 0;)
    if (alive[i]->host == host)
      end_process (alive[i]);
  if (running != NULL && running->is_done)
    _longjmp (scheduler, 1);
}

/* --------------------------------------------------------------------- time */

static struct process *
find_next (void)
{
  struct process *next = alive[0];

  for (size_t i = 1; i < alive_count; i++)
    if (alive[i]->wakes_ms < next->wakes_ms)
      next = alive[i];
  return next;
}

void
process_await (const void *event, uint64_t ms)
{
  int error = errno;

  running->awaited = event;
  running->wakes_ms = world.now_ms + ms;
  /* Most calls are so short that nothing else happens meanwhile. */
  if (running->wakes_ms < tick_ms && find_next () == running)
    world.now_ms = running->wakes_ms;
  else if (_setjmp (running->coroutine->place) == 0)
    _longjmp (scheduler, 1);
  else
    announce_stack (running->coroutine);
  running->awaited = NULL;
  errno = error;
}

void
process_sleep (uint64_t ms)
{
  process_await (NULL, ms);
}

void
process_wake (const void *event)
{
  for (size_t i = 0; i < alive_count; i++)
    if (alive[i]->awaited == event)
      alive[i]->wakes_ms = world.now_ms;
}

int
process_join (struct process *process)
{
  while (!process->is_done)
    process_await (process, 3600 * SECOND);
  return process->status;
}

static void
resume (struct process *process)
{
  FILE *own[] = { stdin, stdout, stderr };

  running = process;
  if (running->coroutine == NULL)
    prepare_coroutine ();
  stdin = running->coroutine->streams[0];
  stdout = running->coroutine->streams[1];
  stderr = running->coroutine->streams[2];
  copy_statics (statics_start, running->coroutine->statics);
  if (_setjmp (scheduler) == 0)
    _longjmp (running->coroutine->place, 1);
  announce_stack (NULL);
  copy_statics (running->coroutine->statics, statics_start);
  stdin = own[0];
  stdout = own[1];
  stderr = own[2];
  running = NULL;
}

void
process_schedule (int (*run) (struct process *))
{
  last_pid = 0;
  const struct process *first = process_start (NULL, run, NULL);

  for (tick_ms = world.now_ms; !first->is_done;) {
    struct process *next = find_next ();

    world.now_ms = MIN (next->wakes_ms, tick_ms);
    if (next->wakes_ms < tick_ms)
      resume (next);
    else {
      tick_ms += TICK_MS;
      world_tick ();
    }
  }
}
