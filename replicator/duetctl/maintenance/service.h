/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * service.h: begins and ends the maintenance of a host (host/maintenance.h).
 * A function that returns false has printed an error.
 */
#ifndef DUET_DUETCTL_SERVICE_H
#define DUET_DUETCTL_SERVICE_H

#include "duetctl/cluster/cluster.h"
#include "duetctl/decide/gate.h"
#include "duetctl/host/maintenance.h"

/* What another host says before a maintenance. */
struct service_answer {
  const char *host;
  uint64_t time_s;            /* by its clock */
  struct strings unreachable; /* the members of etcd that it cannot reach */
};

VECTOR (service_answers, struct service_answer);

SCHEMA_DECLARE (service_answer);
SCHEMA_DECLARE (service_answers);

/* The begin, renewal or end of a maintenance. */
struct service_change {
  const char *host;
  struct maintenance state; /* the next one; it does not exist for an end */
};

SCHEMA_DECLARE (service_change);

struct service {
  struct cluster cluster; /* for a pair, only its pair.conf is set */
  const struct conf_node *me;
  struct maintenance state;
  /* service_ask_hosts sets these two. */
  struct service_answers answers;
  struct maintenance_offsets offsets;
};

#define CLEANUP_SERVICE __attribute__ ((cleanup (service_close)))

/* Reads pair.conf and the state.  Returns the exit status. */
int service_open (struct service *service);
void service_close (struct service *service);
/* Call this once, before service_find_members and service_begin. */
void service_ask_hosts (struct service *service);
/* The handler of that request of another host. */
int service_answer (struct request *request);
/* Describes the cluster's etcd without this host. */
struct gate_members service_find_members (const struct service *service);
/* Checks that no move in the record begins or ends on this host. */
bool service_check_moves (const struct cluster *cluster);
/* Puts this host into maintenance for WANTED_S; see downtime_renew. */
bool service_begin (struct service *service, uint64_t wanted_s);
/* Ends the maintenance in service->state, and no other one. */
bool service_end (struct service *service);
/* The handler that stores the CHANGE of the other host of a pair. */
int service_follow (struct service_change *change);

/* Ends the maintenance of this host if it has restarted or its time is over,
 * and if all its copies are in sync, with their snapshots.
 */
void service_review (void);

#endif /* DUET_DUETCTL_SERVICE_H */
