/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * setup.h: "duetctl setup" makes two hosts a pair.
 *
 *   setup.c       the command: its plan, and the order of its steps
 *   pair-text.c   the lines that it writes into pair.conf
 *   prepare.c     runs the steps of prepare.sh on both hosts
 *
 * The command records no progress.  Each run does what is missing.
 */
#ifndef DUET_DUETCTL_SETUP_H
#define DUET_DUETCTL_SETUP_H

#include "duetctl/apply/apply.h"
#include "duetctl/mirror/mirror.h"

/* The output of "prepare.sh describe", one line for each field. */
struct setup_host {
  char *name;                    /* also the buffer of all other fields */
  const char *addresses;         /* as in a node= line */
  const char *client, *ssh_port; /* of the ssh connection to this host */
  const char *system, *packages;
  const char *pair_text; /* all further lines; empty: there is no pair.conf */
  struct volume_conf *pair; /* parsed from that text, or NULL */
};

struct setup {
  const char *destination, *via;
  const char *network, *durability; /* empty: not given */
  char size[VALUES_TEXT];           /* the same */
  const char *pool;                 /* --from, or NULL */
  char *path;                       /* of pair.conf */
  struct setup_host hosts[HOSTS];
  char *packages;   /* the names of those that the other host needs */
  bool sets_nodes;  /* the node= lines are written anew */
  bool sets_logins; /* false: the pair has its own kind of peer-via= */
  json_t *settings; /* the lines to add to pair.conf, by key */
};

/* -------------------------------------------------------------- pair-text.c */

/* Is PAIR missing, or is it the file of a promoted mirror, with one node? */
#define pair_text_is_new(pair) ((pair) == NULL || mirror_made_pair (pair))
/* Sets setup->settings and setup->sets_logins. */
void pair_text_choose (struct setup *setup);
/* Prints the new lines and their meaning. */
void pair_text_explain (const struct setup *setup);
/* Returns the TEXT of PAIR with the changes of the struct setup CONTEXT.  PAIR
 * is NULL for a new pair.  The caller frees the result.
 */
char *pair_text_edit (const struct volume_conf *pair, const char *text,
                      const void *context);
/* Stores keys and a new pair.conf on this host.  Returns false after
 * printing an error.
 */
bool pair_text_create (const struct setup *setup);

/* ---------------------------------------------------------------- prepare.c */

/* All these functions return false or NULL after printing an error. */

/* Fills setup->hosts and setup->packages.  Changes nothing. */
bool prepare_survey (struct setup *setup);
/* Returns the lines of the plan about the space on HOST, which the caller
 * frees.
 */
char *prepare_plan_space (const struct setup *setup, enum host host);
bool prepare_space (const struct setup *setup);
/* Installs setup->packages on the other host.  If that host keeps an older
 * duet, drops each setting with which its nodes would not start.
 */
bool prepare_packages (struct setup *setup);
/* Makes both hosts safe against a missing pool.  They must have duet. */
bool prepare_guards (const struct setup *setup);
/* Lets root of each host log in on the other one, and tests that. */
bool prepare_logins (const struct setup *setup);
/* Tests the ports of PAIR in both directions. */
bool prepare_check_ports (const struct setup *setup,
                          const struct volume_conf *pair);

#endif /* DUET_DUETCTL_SETUP_H */
