/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * process.c: each process of a host is a coroutine.  It runs until it sleeps,
 * and the clock then jumps to the next event.
 */
#include <sys/mman.h>
#include <sys/param.h>

#include "net/time-limits.h"
#include "world.h"

enum {
  PROCESSES_MAX = 256, /* at a time */
  STACK_BYTES = 4 << 20,
  TICK_MS = 100,
};

struct process *running;

static struct process *alive[PROCESSES_MAX], **by_pid;
static size_t alive_count;
static pid_t last_pid;
static void *free_stacks[PROCESSES_MAX];
static size_t free_count;
static ucontext_t scheduler;
static uint64_t tick_ms;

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

void
pipe_close (struct pipe *pipe)
{
  pipe->is_closed = true;
  process_wake (pipe);
}

/* --------------------------------------------------------- standard streams */

static ssize_t
read_input (void *cookie, char *bytes, size_t size)
{
  return pipe_read (((struct process *) cookie)->input, bytes, size);
}

static ssize_t
write_output (void *cookie, const char *bytes, size_t size)
{
  pipe_write (((struct process *) cookie)->output, bytes, size);
  return (ssize_t) size;
}

static ssize_t
write_errors (void *cookie, const char *bytes, size_t size)
{
  const struct process *process = cookie;

  trace ("%.*s", (int) size - (bytes[size - 1] == '\n'), bytes);
  if (process->job != NULL)
    pipe_write (&process->job->output, bytes, size);
  return (ssize_t) size;
}

static void
open_streams (struct process *process)
{
  process->streams[0] = fopencookie (
    process, "r", (cookie_io_functions_t){ .read = read_input });
  process->streams[1] = fopencookie (
    process, "w", (cookie_io_functions_t){ .write = write_output });
  process->streams[2] = fopencookie (
    process, "w", (cookie_io_functions_t){ .write = write_errors });
  setlinebuf (process->streams[2]);
}

/* ---------------------------------------------------------------- processes */

static void
enter (void)
{
  struct process *process = running;

  process->status = process->run (process);
  for (int i = 0; i < 3; i++)
    fclose (process->streams[i]);
  process_kill (process);
}

static void *
take_stack (void)
{
  void *stack = free_count > 0
    ? free_stacks[--free_count]
    : mmap (NULL, STACK_BYTES, PROT_READ | PROT_WRITE,
            MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);

  if (stack == MAP_FAILED)
    abort ();
  return stack;
}

static void
prepare_context (struct process *process)
{
  getcontext (&process->context);
  process->stack = take_stack ();
  process->context.uc_stack.ss_sp = process->stack;
  process->context.uc_stack.ss_size = STACK_BYTES;
  makecontext (&process->context, enter, 0);
  open_streams (process);
}

static char **
copy_words (const char *const *words)
{
  size_t count = 0;

  while (words != NULL && words[count] != NULL)
    count++;
  char **copy = world_allocate ((count + 1) * sizeof *copy);

  for (size_t i = 0; i < count; i++)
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
  if (process->stack != NULL)
    free_stacks[free_count++] = process->stack;
  for (size_t i = 0; i < alive_count; i++)
    if (alive[i] == process)
      alive[i] = alive[--alive_count];
}

void
process_kill (struct process *process)
{
  end_process (process);
  if (process == running)
    setcontext (&scheduler);
}

void
process_kill_all (const struct host *host)
{
  for (size_t i = alive_count; i-- > 0;)
    if (alive[i]->host == host)
      end_process (alive[i]);
  if (running != NULL && running->is_done)
    setcontext (&scheduler);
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
  else
    swapcontext (&running->context, &scheduler);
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

  if (process->stack == NULL)
    prepare_context (process);
  running = process;
  stdin = process->streams[0];
  stdout = process->streams[1];
  stderr = process->streams[2];
  program_restore (process);
  swapcontext (&scheduler, &process->context);
  program_save (running);
  stdin = own[0];
  stdout = own[1];
  stderr = own[2];
  running = NULL;
}

void
process_schedule (void)
{
  for (tick_ms = world.now_ms;;) {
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
