/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * shutdown.h: the step of a shutdown between a host's nodes and its etcd.
 */
#ifndef DUET_DUETCTL_SHUTDOWN_H
#define DUET_DUETCTL_SHUTDOWN_H

/* The argument with which the unit of etcd runs duetctl. */
#define SHUTDOWN_STEP "--before-etcd-stops"

/* Returns the exit status. */
int shutdown_await_peers (void);

#endif /* DUET_DUETCTL_SHUTDOWN_H */
