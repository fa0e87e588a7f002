/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * shutdown.h: the steps that systemd runs while a host of a cluster shuts down.
 */
#ifndef DUET_DUETCTL_SHUTDOWN_H
#define DUET_DUETCTL_SHUTDOWN_H

/* The arguments with which duet-shutdown.service and the unit of etcd run
 * duetctl.
 */
#define SHUTDOWN_FIRST_STEP "--before-nodes-stop"
#define SHUTDOWN_STEP       "--before-etcd-stops"

/* Both return the exit status.  Only its unit limits the time of the first. */
int shutdown_await_hosts (void);
int shutdown_await_peers (void);

#endif /* DUET_DUETCTL_SHUTDOWN_H */
