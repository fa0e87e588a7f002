/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * setup.h: "duetctl setup" makes two hosts a pair.
 *
 *   setup.c       the command: its part of the change (change.h)
 *   pair-text.c   the lines that it writes into pair.conf
 *   prepare.c     runs the steps of prepare.sh on the hosts
 *   teardown.c    the command that takes a pair apart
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
};

struct setup {
  struct change change;
  struct apply apply;
  const char *destination, *via;
  const char *network, *durability; /* empty: not given */
  char size[VALUES_TEXT];           /* the same */
  const char *pool;                 /* --from, or NULL */
  const char *witness;              /* --witness, or NULL */
  char *path;                       /* of pair.conf */
  json_t *text;                     /* its content, or NULL */
  struct volume_conf *pair;         /* the same */
  /* In the order of the change's machines. */
  struct setup_host hosts[HOSTS_MAX];
  size_t host_count;
  size_t members;   /* for "host add": the first hosts keep network and space */
  bool sets_nodes;  /* the node= lines are written anew */
  bool sets_logins; /* false: the pair has its own kind of peer-via= */
  bool drops_via;   /* the hosts cannot use plain ssh */
  bool is_prepared; /* the steps before "apply" have succeeded */
  json_t *settings; /* the lines to add to pair.conf, by key */
  json_t *confirmed; /* as in struct apply: those that the plan has shown */
};

/* -------------------------------------------------------------- pair-text.c */

/* Is PAIR missing, or is it the file of a promoted mirror, with one node? */
#define pair_text_is_new(pair) ((pair) == NULL || mirror_made_pair (pair))
/* Is VIA a value of peer-via= that the setup writes? */
bool pair_text_is_own_via (const char *via);
/* Sets setup->settings and setup->sets_logins. */
void pair_text_choose (struct setup *setup);
/* Prints the meaning of the new lines. */
void pair_text_explain (const struct setup *setup);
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

/* Returns the network of ADDRESS on this host, which the caller frees. */
char *prepare_find_network (const struct setup *setup, const char *address);
/* Checks the options of LINE, and sets setup->size.  This is in setup.c. */
bool setup_read_options (struct setup *setup, const struct command_line *line);
void setup_clear (struct setup *setup);
/* Fills setup->hosts.  Changes nothing. */
bool prepare_survey (struct setup *setup);
/* Returns the lines of the plan about the space on host I, which the caller
 * frees.
 */
char *prepare_plan_space (const struct setup *setup, size_t i);
/* Gives host I its space and its packages, and makes it safe against a missing
 * pool.  If it keeps an older duet, drops each setting with which its nodes
 * would not start.
 */
bool prepare_host (struct setup *setup, size_t i);
/* Lets root of each host log in on the others, and tests that. */
bool prepare_logins (const struct setup *setup);

#endif /* DUET_DUETCTL_SETUP_H */
