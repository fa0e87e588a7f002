/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * instance.h: an etcd instance that duetctl has installed, as the witness of
 * a pair or on the hosts of a cluster.
 *
 * Each instance has a random id, and the file witness-ID.pem beside pair.conf.
 * The file has the lines ssh=DESTINATION and etcd=URL, the client's key and
 * certificate, and the authority's certificate.  Until the installation is
 * complete, the file has only its first line.  So each instance can be found
 * and removed after an interruption.
 *
 * The members of a cluster's instance can change.  If they have, the file
 * witness-ID.pem.members lists their URLs (arbiter/etcd.h).
 *
 * A pair never returns to an earlier instance, because its keys are outdated.
 */
#ifndef DUET_DUETCTL_INSTANCE_H
#define DUET_DUETCTL_INSTANCE_H

#include "arbiter/etcd.h"
#include "duetctl/host/files.h"
#include "duetctl/run/remote.h"

enum { INSTANCE_ID = 9, INSTANCE_TEXT = 512, INSTANCE_MEMBERS = 3 };

#define INSTANCE_PREFIX "witness-"
#define instance_path(id) \
  files_text ("%s/" INSTANCE_PREFIX "%s.pem", conf_folder (), id)

#define CLUSTER_LINE "etcd-prefix=" CLUSTER_PREFIX " # marks a cluster\n"

struct instance {
  char id[INSTANCE_ID];
  char path[PATH_MAX];
  char destination[INSTANCE_TEXT]; /* for ssh */
  char url[INSTANCE_TEXT];         /* empty: the installation is incomplete */
};

/* Returns false if PATH is NULL, or is not the file of an instance. */
bool instance_read (const char *path, struct instance *instance);
bool instance_read_id (const char *id, struct instance *instance);
/* Finds the name or address that ssh connects to.  It must be plain, because it
 * is written into a unit file.  Returns false after printing an error.
 */
bool instance_find_address (const char *destination, char address[CONF_HOST]);
/* These two install INSTANCE, and set its URLs.  They return the rest of its
 * file, which the caller frees, or NULL after printing an error.  The second
 * one starts a member on each of at most INSTANCE_MEMBERS hosts.
 */
char *instance_create_witness (struct instance *instance, const char *address);
char *instance_create_members (struct instance *instance,
                               const struct remote_target *targets,
                               const struct conf_node *const *nodes,
                               size_t count);
/* If its machine does not answer, prints how to remove it there. */
void instance_remove_witness (const struct instance *instance);
/* Starts the instance if it can, and sets *RUNS.  If its machine does not
 * answer, returns false after printing an error.
 */
bool instance_start (const struct instance *instance, bool *runs);
/* Finds out whether a witness runs a replaced program, and then restarts it if
 * MAY_RESTART.  Returns false after printing an error.
 */
bool instance_upgrade (const struct instance *instance, bool may_restart,
                       bool *was_outdated);
/* Removes this host's member of the instance ID, if it has one.  Returns false
 * after printing an error.
 */
bool instance_remove_member (const char *id);
/* The same, and deletes the file of the instance on this host. */
bool instance_delete_file (const char *id);

/* ------------------------------------------------ the members of a cluster */

/* These lists of URLs have commas.  The caller frees each result. */

#define instance_urls_path(ca) files_text ("%s" ETCD_MEMBERS_ENDING, ca)
/* Returns the URLs of the present members of the etcd in PAIR. */
char *instance_get_urls (const struct volume_conf *pair);
/* Makes URLS that list on this host.  Returns false after printing an error. */
bool instance_store_urls (const struct volume_conf *pair, const char *urls);
/* Returns those of URLS that lead to NODE, or NULL.  URLS may be NULL. */
char *instance_select_urls (const char *urls, const struct conf_node *node);
/* The same for the URLs of the instance of PAIR. */
char *instance_urls_of (const struct volume_conf *pair,
                        const struct conf_node *node);
/* Has that instance a member on the host NAME? */
bool instance_has_member (const struct volume_conf *pair, const char *name);
/* Returns the URLs of a member on NODE. */
char *instance_format_urls (const struct conf_node *node, unsigned port);
/* Ignores the order. */
bool instance_has_same_urls (const char *a, const char *b);

/* Does this host have the files of a member? */
bool instance_is_here (const struct instance *instance);
/* Installs the programs for a member on HOST. */
bool instance_prepare_host (const struct instance *instance,
                            const struct remote_target *host);
/* Lets the member on HOST sign the credentials for a member at ADDRESSES.
 * Returns NULL if it cannot.  The caller frees the result.
 */
char *instance_certify (const struct instance *instance,
                        const struct remote_target *host,
                        const char *addresses);
/* Deletes the files of a former member on HOST, which is NODE.  Returns the
 * first of two free ports for the next member, or 0 after an error.
 */
unsigned instance_clear_host (const struct instance *instance,
                              const struct remote_target *host,
                              const struct conf_node *node);
/* Starts the member that etcd expects there.  PEERS has NAME=URL for each
 * other member.
 */
bool instance_add_member (const struct instance *instance,
                          const struct remote_target *host,
                          const struct conf_node *node, unsigned port,
                          const char *peers, const char *credentials);

#endif /* DUET_DUETCTL_INSTANCE_H */
