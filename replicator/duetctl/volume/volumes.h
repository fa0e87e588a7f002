/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * volumes.h: commands for whole volumes.
 *
 *   volumes.c          looks up a volume by its name
 *   volume-commands.c  their command line
 *   create.h           create
 *   image.h            the disk image for create --from
 *   delete.h           delete
 *   pool.h             pool
 *   rename.c           rename
 *   clients.h          the clients of a volume
 *   task.h             interrupted commands, and finish
 *   list.c             list
 *   attach.c           attach, detach
 *   loop.c             the same with --loop
 *   proxy-commands.c   the same with --proxy, and detach --all
 *   run.h              other programs, here and on the other node
 */
#ifndef DUET_DUETCTL_VOLUMES_H
#define DUET_DUETCTL_VOLUMES_H

#include <stdbool.h>
#include <stdint.h>

#include "conf/volumes.h"
#include "duetctl/run.h"

/* The socket for the clients of a volume, as a format for printf. */
#define PROXY_SOCKET "/run/duetproxy/%s.sock"

/* The options and arguments of the command line. */
struct volume_request {
  const char *name, *size;
  const char *new_name; /* for rename */
  const char *from;     /* a disk image; NULL: none */
  const char *format;   /* format of the image; NULL: unknown */
  const char *pool;     /* for create; NULL: the default pool */
  const char *peer_via; /* ssh-like command to reach the peer, or NULL */
  /* Offset added to the ports in pair.conf; -1: choose a free offset. */
  long number;
  /* Comma-separated ids.  The volume is deleted only if it has one of them. */
  const char *ids;
  uint64_t timeout_ms; /* time limit for create; 0: none */
  bool if_unused;      /* delete the volume only if it has no client now */
  bool unused;         /* delete the volume only if it was never used */
  bool second;         /* the command was begun on the other node */
  bool attempt;        /* fail silently if a port is in use */
  bool keep;           /* use the data of a deleted volume of this name */
  bool data;           /* delete the data too */
  bool confirmed;      /* do not ask for confirmation */
};

/* Each returns the exit status. */
int create_volume (const struct volume_request *request);
int delete_volume (const struct volume_request *request);
/* Completes the interrupted commands of VOLUME, or all of them if it is
 * NULL.  Returns the exit status.
 */
int task_finish_volumes (const char *volume);
/* Returns true if the current command is "duetctl finish". */
bool task_is_finishing (void);
/* Starts `duetctl finish` in the background.  It runs until the other node is
 * back.
 */
void task_finish_later (void);
/* Resume the task (task.h) of the volume NAME.  Return the exit status, or
 * PEER_LOST.
 */
int create_finish (const char *name);
int rename_finish (const char *name);
int rename_volume (const struct volume_request *request);
/* Undoes an incomplete rename from or to NAME: on this node, and on the other
 * one if ON_PEER is true.  The caller has locked NAME.  Returns the exit
 * status, or PEER_LOST.
 */
int rename_undo (const char *name, bool on_peer);
/* Print the volumes, or the disk space of the hosts.  The other host is queried
 * only if PEER_VIA is not NULL.  Return the exit status.
 */
int list_volumes (const char *peer_via, bool json);
int list_hosts (const char *peer_via, bool json);
/* Returns an array with an object for each host, this host first.  Each object
 * has the keys "host", "free_bytes" and "total_bytes".
 */
json_t *list_hosts_json (const char *peer_via);

/* Does this machine have more than one volume? */
bool has_several_volumes (void);

/* Returns the content of pair.conf, or NULL after printing an error. */
struct volume_conf *new_conf_read_pair (void);

/* Returns the content of NAME.conf, or NULL if it is missing or invalid. */
struct volume_conf *volume_read_conf (const char *name);
/* Returns the status of the volume's node on this machine, or NULL if the node
 * does not answer.  CONF may be NULL.
 */
json_t *volume_ask_status (const char *name, const struct volume_conf *conf);
/* Returns the peer of this machine in CONF, or NULL if there is none.  CONF may
 * be NULL.
 */
const struct conf_node *volume_other_node (const struct volume_conf *conf);
/* Does PEER have the volume NAME?  Asks for its list of volumes, because the
 * exit status of an older duetctl does not reveal this.  If no list arrives,
 * returns FALLBACK.
 */
bool volume_is_on_peer (const char *via, const struct conf_node *peer,
                        const char *name, bool fallback);
/* Can a volume get this name?  Returns false after printing an error. */
bool names_check_new (const char *name);

/* Finds the volumes of this machine.  Returns false after printing an error. */
bool list_read_volumes (struct volumes *volumes);

/* Removes the block device of VOLUME from this machine, if there is one, even
 * if it is in use.  Call this before stopping the proxy.  Otherwise programs
 * that use the device would wait forever.
 */
void attach_force_detach (const char *volume);
/* Removes the loop device of VOLUME, and those of its snapshots that are not
 * mounted.  Returns the exit status.
 */
int loop_detach_all (const char *volume);

/* ----------------------------------------------------------------- ports */

enum { NUMBER_MAX = 999 };

/* Checks the ports that the volume NAME would get with the port offset NUMBER.
 * Returns one that another volume or a program uses on this node, or 0 if all
 * are free.  PAIR is the content of pair.conf.
 */
unsigned new_conf_port_taken (const struct volumes *volumes, const char *name,
                              const struct volume_conf *pair, long number);
/* Looks up a base port in PAIR, and returns that port plus NUMBER.  KEY selects
 * the port: "link-port", "nbd-port", "http" or "proxy-http".  Returns 0 if KEY
 * is not set.
 */
unsigned new_conf_port_of_number (const struct volume_conf *pair,
                                  const char *key, long number);

#endif /* DUET_DUETCTL_VOLUMES_H */
