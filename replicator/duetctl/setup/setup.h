/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * setup.h: "duetctl setup" makes two hosts a pair, and more hosts a cluster.
 *
 *   pair-text.c      the lines that it writes into pair.conf
 *   prepare.c        runs the steps of prepare.sh on the hosts
 *   addresses.c      the hosts of a cluster get other addresses
 *
 * The command records no progress.  Each run does what is missing.
 */
#ifndef DUET_DUETCTL_SETUP_H
#define DUET_DUETCTL_SETUP_H

#include "duetctl/apply/apply.h"
#include "duetctl/mirror/mirror.h"

/* The output of "prepare.sh describe", one line for each field. */
struct setup_host {
  char *output;          /* the buffer of the other fields */
  const char *addresses; /* as in a node= line */
  const char *client;    /* of the ssh connection to this host */
  const char *ssh_address, *ssh_port;
  const char *system, *packages;
  char name[CONF_HOST];
  char *missing; /* the names of the packages that the host needs */
  /* For a host that the cluster has already, with --network: */
  char *moved; /* the buffer of its new addresses */
  bool lacks_network;
};

enum setup_mode {
  SETUP_ASK,          /* check, show the plan, ask, and carry it out */
  SETUP_PLAN_CLUSTER, /* the same for all hosts, but change nothing */
  SETUP_CONFIRMED,    /* carry out a part of that plan */
};

struct setup {
  struct change change;
  struct apply apply;
  enum setup_mode mode;
  struct strings destinations;
  const char *via;
  const char *network, *durability; /* empty: not given */
  char size[VALUES_TEXT];           /* the same */
  const char *pool;                 /* --from, or NULL */
  const char *witness;              /* --witness, or NULL */
  char *path;                       /* of pair.conf */
  char *text;                       /* its content, or NULL */
  struct volume_conf *pair;         /* the same */
  /* In the order of the change's machines. */
  struct setup_host hosts[HOSTS_MAX];
  size_t host_count;
  size_t members;   /* for "host add": the first hosts are set up already */
  bool sets_nodes;  /* the node= lines are written anew */
  bool sets_logins; /* false: the pair has its own kind of peer-via= */
  bool drops_via;   /* the hosts cannot use plain ssh */
  bool is_prepared; /* the steps before "apply" have succeeded */
  struct pairs settings; /* to add to pair.conf */
  struct flags
    confirmed; /* as in struct apply: those that the plan has shown */
};

/* ------------------------------------------------------------------ setup.c */

/* Returns the exit status.  So do the two functions for hosts. */
int setup_run (const struct command_line *line, enum setup_mode mode);
int host_add_run (const struct command_line *line, enum setup_mode mode);
/* Finishes an interrupted removal of hosts, if there is one.  Sets *HAS_RUN
 * in that case.
 */
int host_remove_continue (const struct command_line *line, bool *has_run);
/* Checks the options of LINE, and sets setup->size.  Returns false after
 * printing an error.
 */
bool setup_read_options (struct setup *setup, const struct command_line *line);
void setup_clear (struct setup *setup);

/* -------------------------------------------------------------- addresses.c */

/* Is PAIR the file of a cluster, with addresses that are not applied yet? */
bool addresses_are_edited (const struct volume_conf *pair);
/* If the change accepts members at new addresses, sets has_new_addresses of
 * APPLY, and refuses a member whose original still runs.  This function and the
 * next two return false after printing an error.
 */
bool addresses_check_moved (struct apply *apply);
/* Lets ssh on each host of APPLY accept the others at their new addresses. */
bool addresses_exchange_logins (const struct apply *apply);
/* Makes NETWORK the first path of the members. */
bool addresses_use_network (struct setup *setup, const char *network);

/* -------------------------------------------------------------- pair-text.c */

/* Is PAIR missing, or is it the file of a promoted mirror, with one node? */
#define pair_text_is_new(pair) ((pair) == NULL || mirror_made_pair (pair))
/* Is VIA a value of peer-via= that the setup writes? */
bool pair_text_is_own_via (const char *via);
/* Sets setup->settings and setup->sets_logins. */
void pair_text_choose (struct setup *setup);
/* Prints the meaning of the new lines. */
void pair_text_explain (const struct setup *setup);
/* Prints the address of the status page, if PAIR has one. */
void pair_text_show_page (const struct volume_conf *pair);
/* Returns the TEXT of PAIR with the changes of SETUP.  PAIR is NULL for a new
 * pair.  The caller frees the result.
 */
char *pair_text_edit (const struct setup *setup, const struct volume_conf *pair,
                      const char *text);
/* Stores keys and a new pair.conf on this host.  Returns false after
 * printing an error.
 */
bool pair_text_create (const struct setup *setup);

/* ---------------------------------------------------------------- prepare.c */

/* All these functions return false or NULL after printing an error. */

/* Returns the networks of this host's ADDRESSES, with commas in between.  If
 * NETWORK is not empty, they are those of the result of prepare_find_paths.
 * The caller frees the result of both functions.
 */
char *prepare_find_networks (const struct setup *setup, const char *addresses,
                             const char *network);
/* Returns the addresses of host I with NETWORK as its first path, or "" if it
 * has no address there.
 */
char *prepare_find_paths (const struct setup *setup, size_t i,
                          const char *network);
/* Fills setup->hosts.  Changes nothing. */
bool prepare_survey (struct setup *setup);
void prepare_free_hosts (struct setup *setup);
/* Returns the lines of the plan about the space on host I, which the caller
 * frees.
 */
char *prepare_plan_space (const struct setup *setup, size_t i);
/* Gives host I its space and its packages, and makes it safe against a missing
 * pool.
 */
bool prepare_host (const struct setup *setup, size_t i);
/* Tests the ports of ssh that prepare_logins will need for the new hosts. */
bool prepare_check_ssh (const struct setup *setup);
/* Lets root of each host log in on the others, and tests that. */
bool prepare_logins (const struct setup *setup);
/* Repeats that if a new host cannot log in on another host. */
bool prepare_confirm_logins (const struct setup *setup);

#endif /* DUET_DUETCTL_SETUP_H */
