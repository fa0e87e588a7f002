/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * program.c: duetctl as a process of the simulator.  Its main function and its
 * messages are compiled here, because each process needs its own copy of their
 * static variables.
 */
#include "world.h"

#define main duetctl_main
#include "duetctl/duetctl.c"
#undef main
#include "duetctl/output/complain.c"

struct complaints {
  bool silent, collects;
  const char *subject;
  char collected[COMPLAIN_TEXT];
  json_t *collected_advice;
};

int
program_duetctl (struct process *process)
{
  int count = 0;

  while (process->words[count] != NULL)
    count++;
  optind = 0;
  return duetctl_main (count, process->words);
}

void
program_save (struct process *process)
{
  if (process->complaints == NULL)
    process->complaints = world_allocate (sizeof (struct complaints));
  struct complaints *saved = process->complaints;

  saved->silent = silent;
  saved->collects = collects;
  saved->subject = subject;
  saved->collected_advice = collected_advice;
  strcpy (saved->collected, collected);
}

void
program_restore (const struct process *process)
{
  static const struct complaints fresh;
  const struct complaints *saved = process->complaints != NULL
    ? process->complaints
    : &fresh;

  silent = saved->silent;
  collects = saved->collects;
  subject = saved->subject;
  collected_advice = saved->collected_advice;
  strcpy (collected, saved->collected);
}
