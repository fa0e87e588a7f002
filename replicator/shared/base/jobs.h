/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * jobs.h: a few threads that carry out jobs in order of arrival.
 */
#ifndef DUET_JOBS_H
#define DUET_JOBS_H

#include <stddef.h>

struct jobs;

/* Creates a queue that starts up to THREADS threads as it needs them.  OWNER is
 * passed to each job.  Returns NULL if there is no memory.
 */
struct jobs *jobs_new (unsigned threads, void *owner);
/* Starts one thread that stays.  The system may refuse all further threads, so
 * call this for each queue that a request or a failover depends on.  A job of
 * such a queue must not wait for a later job of the same queue.  Returns 0, or
 * -1 with errno.
 */
int jobs_keep_thread (struct jobs *jobs);
/* If the system has refused a thread, jobs wait for this call or for the next
 * jobs_add.  Covers all queues.  Returns false if a thread is refused again.
 */
bool jobs_retry_all (void);
/* Does a job wait, while all threads are busy?  A job that can last without a
 * limit asks this, and then queues the rest of its work.
 */
bool jobs_are_waiting (struct jobs *jobs);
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
