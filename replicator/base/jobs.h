/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * jobs.h: a few threads that carry out jobs in order of arrival.
 */
#ifndef DUET_JOBS_H
#define DUET_JOBS_H

#include <stddef.h>

struct jobs;

/* Creates a queue with THREADS threads, which jobs_start starts.  OWNER is
 * passed to each job.  Returns NULL if there is no memory.
 */
struct jobs *jobs_new (unsigned threads, void *owner);
int jobs_start (struct jobs *jobs);
/* Starts only one thread.  The others are started when they are needed. */
int jobs_start_first (struct jobs *jobs);
/* Carries out what is queued, then ends the threads. */
void jobs_stop (struct jobs *jobs);
void jobs_free (struct jobs *jobs);

/* Allocates SIZE zeroed bytes for a job's arguments.  Aborts if there is no
 * memory, because the node must not continue after dropping an action of the
 * core.
 */
void *job_new (size_t size);
/* Queues JOB, which comes from job_new.  One of the threads calls RUN (OWNER,
 * JOB) and then frees JOB.  Never blocks.
 */
void jobs_add (struct jobs *jobs, void (*run) (void *owner, void *job),
               void *job);

#endif /* DUET_JOBS_H */
