/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-parameters.c: checks of a node's parameters that the table of options
 * (conf/table.c) cannot express: which ones go together, and what etcd and TLS
 * accept.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "conf/conf.h"
#include "conf/parameters.h"
#include "node-parameters.h"

/* Checks the options for etcd.  This needs libcurl, so it is kept out of the
 * option table, which is also linked into duetctl.
 */
static int
check_etcd (const char *name, const char *value, char error[OPTION_ERROR])
{
  int length = snprintf (error, OPTION_ERROR, "%s=%.300s: ", name, value);
  char *why = error + length;
  size_t size = OPTION_ERROR - (size_t) length;

  if (strcmp (name, "etcd") == 0)
    return etcd_check_urls (value, why, size);
  if (strcmp (name, "etcd-prefix") == 0)
    return arbiter_check_prefix (value, why, size);
  return 0;
}

static int
set (struct node_options *options, const char *name, const char *value,
     char error[OPTION_ERROR])
{
  if (strcmp (name, "peer") == 0 && strcmp (value, "none") == 0) {
    options->config.core.alone = true;
    return 0;
  }
  /* Refuse a second file name, because the shell may have split a name that
   * contains a space.  The node would take the part after the space as the file
   * name, and create a new, empty volume there.
   */
  if (strcmp (name, "file") == 0 && options->config.file != NULL) {
    snprintf (error, OPTION_ERROR,
              "file=%.300s: there is file=%.300s already: give one of them, "
              "and quote a name with a blank in it",
              value, options->config.file);
    return -1;
  }
  return options_set (&node_table, options, name, value, error) == 0
    ? check_etcd (name, value, error)
    : -1;
}

int
node_parameters_set (struct node_options *options, const char *name,
                     const char *value)
{
  char error[OPTION_ERROR];

  if (set (options, name, value, error) == -1)
    return parameters_refuse (&node_table, name, error);
  parameters_note_given (&node_table, &options->given, name);
  return 0;
}

/* ---------------------------------------------------------- combinations */

/* Each check returns NULL, or a message that says what is wrong. */

static const char *
check_required (const struct engine_config *config)
{
  if (config->file == NULL)
    return "you must give file=; a node needs file=, listen= and peer= (see "
           "nbdkit-duet-plugin(1))";
  if (config->core.alone)
    return config->peer != NULL || config->core.arbiter != ARBITER_CLIENT
      ? "peer=none: a volume with one copy has neither another peer= nor "
        "arbiter=etcd"
      : NULL;
  if (config->listen == NULL)
    return "you must give listen=, the address at which the peer reaches this "
           "node (see nbdkit-duet-plugin(1))";
  if (config->peer == NULL)
    return "you must give peer=, the listen= address of the other node, or "
           "peer=none for a volume with one copy";
  return NULL;
}

static const char *
check_etcd_options (const struct engine_config *config)
{
  const struct etcd_config *etcd = &config->arbiter.etcd;

  if (config->core.arbiter != ARBITER_ETCD)
    return NULL;
  if (etcd->urls == NULL)
    return "arbiter=etcd needs etcd=";
  if (config->core.takeover == TAKEOVER_ANY)
    return "takeover=any is for arbiter=client: with arbiter=etcd it is etcd "
           "that decides";
  if (config->core.durability == DURABILITY_FLUSH &&
      config->core.clients != CLIENTS_ONE)
    return "durability=flush with arbiter=etcd needs clients=one: writes that "
           "are sent again after a crash could undo another client's write";
  if ((etcd->user == NULL) != (etcd->password_file == NULL))
    return "etcd-user= and etcd-password-file= need each other";
  if ((etcd->cert == NULL) != (etcd->cert_key == NULL))
    return "etcd-cert= and etcd-key= need each other";
  if ((etcd->ca != NULL || etcd->cert != NULL) &&
      strstr (etcd->urls, "https://") == NULL)
    return "etcd-ca=, etcd-cert= and etcd-key= need an https:// URL in etcd=";
  return NULL;
}

static int
check_times (struct core_config *core, char error[OPTION_ERROR])
{
  uint32_t least = core_grace_min (core->lease_ms);

  if (core->dead_ms < 2 * core->heartbeat_ms)
    snprintf (error, OPTION_ERROR, "dead=%llu must be at least twice beat=%llu",
              (unsigned long long) core->dead_ms,
              (unsigned long long) core->heartbeat_ms);
  else if (core->arbiter != ARBITER_ETCD)
    return 0;
  else if (core->lease_ms <= core->heartbeat_ms)
    snprintf (error, OPTION_ERROR, "lease=%u must be above beat=%llu",
              core->lease_ms, (unsigned long long) core->heartbeat_ms);
  else if (core->grace_ms != 0 && core->grace_ms < least)
    snprintf (error, OPTION_ERROR, "grace=%u must be at least %u for lease=%u",
              core->grace_ms, least, core->lease_ms);
  else {
    if (core->grace_ms == 0)
      core->grace_ms = least;
    return 0;
  }
  return -1;
}

static int
complete (struct node_options *options, char error[OPTION_ERROR])
{
  struct engine_config *config = &options->config;
  const char *wrong;

  if (options_complete (&node_table, options, error) == -1)
    return -1;
  wrong = check_required (config);
  if (wrong == NULL)
    wrong = check_etcd_options (config);
  if (wrong != NULL) {
    snprintf (error, OPTION_ERROR, "%s", wrong);
    return -1;
  }
  /* A volume of a pair that has grown has no placement= until it moves. */
  config->core.shares_etcd = config->tls.placement != NULL ||
    (config->arbiter.prefix != NULL &&
     strcmp (config->arbiter.prefix, CLUSTER_PREFIX) == 0);
  if (config->core.alone) {
    free ((char *) config->listen);
    config->listen = NULL;
  }
  return tls_context_check (&config->tls, error, OPTION_ERROR) == 0
    ? check_times (&config->core, error)
    : -1;
}

int
node_parameters_complete (struct node_options *options)
{
  char error[OPTION_ERROR];

  return complete (options, error) == 0
    ? 0
    : parameters_refuse (&node_table, NULL, error);
}
