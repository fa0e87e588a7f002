/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * problem-kinds.h: the kinds of problems.  The names appear in JSON and in the
 * subjects of mails, so they must not change.  docs/problems.md explains
 * them.
 */
#ifndef DUET_PROBLEM_KINDS_H
#define DUET_PROBLEM_KINDS_H

#define PROBLEM_AT_RISK    "states at risk"
#define PROBLEM_BACKUP     "backup failed"
#define PROBLEM_CHANGED    "changed outside"
#define PROBLEM_CLIENTS    "clients refused"
#define PROBLEM_CLOCK      "clocks differ"
#define PROBLEM_CONF       "configuration error"
#define PROBLEM_DEGRADED   "degraded"
#define PROBLEM_DIFFERENT  "copies differ"
#define PROBLEM_DIVERGED   "diverged"
#define PROBLEM_DOWN       "node down"
#define PROBLEM_ETCD       "etcd down"
#define PROBLEM_FILES      "files deleted"
#define PROBLEM_FULL       "nearly full"
#define PROBLEM_GAVE_WAY   "snapshots gave way"
#define PROBLEM_KEY        "key refused"
#define PROBLEM_LATE       "mirror is late"
#define PROBLEM_LINK       "link down"
#define PROBLEM_LOGIN      "open login"
#define PROBLEM_LOST       "snapshots lost"
#define PROBLEM_MTU        "wrong MTU"
#define PROBLEM_ONE_COPY   "snapshots with one copy"
#define PROBLEM_OVERRULED  "overruled writes"
#define PROBLEM_PATH       "path down"
#define PROBLEM_POOL       "pool failed"
#define PROBLEM_RETIRED    "retired"
#define PROBLEM_SCHEDULE   "schedule is late"
#define PROBLEM_ROOM       "depends on one room"
#define PROBLEM_STALLED    "requests stall"
#define PROBLEM_STOPPED    "stopped"
#define PROBLEM_SUPERSEDED "superseded copy"
#define PROBLEM_THREADS    "threads refused"
#define PROBLEM_UNFINISHED "not finished"
#define PROBLEM_UNKNOWN    "unknown"
#define PROBLEM_UNREADABLE "unreadable"
#define PROBLEM_UNSTORED   "writes not stored"
#define PROBLEM_UNVERIFIED "not verified"
#define PROBLEM_WRONG_DATA "wrong data"

#endif /* DUET_PROBLEM_KINDS_H */
