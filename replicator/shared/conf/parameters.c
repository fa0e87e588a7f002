/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * parameters.c: reads the parameters of a proxy, and reports wrong parameters
 * of nodes and proxies.
 *
 * Normally nbdkit exits with status 1 after an error.  If the error is in
 * VOLUME.conf, the plugin exits with EX_CONFIG instead.  That status keeps
 * systemd from restarting the unit (RestartPreventExitStatus=), which would be
 * useless until VOLUME.conf is corrected.
 */
#include "parameters.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "conf.h"
#include "node-uri.h"
#include "uri.h"
#include "base/notice.h"

int
parameters_refuse (const struct option_table *table, const char *name,
                   const char *error)
{
  const char *path = getenv ("DUET_CONF");
  char unread[CONF_ERROR], key[CONF_ERROR];
  struct volume_conf *conf;
  const struct conf_line *line = NULL;

  notice_error ("%s", error);
  if (path == NULL)
    return -1;
  conf = conf_read (path, unread);
  if (conf != NULL && name != NULL) {
    snprintf (key, sizeof key, "%s%s", table->prefix, name);
    line = conf_find (conf, key);
  }
  if (line != NULL)
    notice_error ("%s:%u: that is %s=%s: correct it, then start again",
                  line->path, line->line, line->key, line->value);
  else
    notice_error ("%s: correct it, then start again", path);
  conf_free (conf);
  /* Exiting is safe, because no thread runs yet.  nbdkit does the same. */
  exit (EX_CONFIG);
}

void
parameters_note_given (const struct option_table *table, uint64_t *given,
                       const char *name)
{
  const struct conf_option *option = option_find (table, name);
  uint64_t bit = UINT64_C (1) << (option - table->options);
  char warning[OPTION_ERROR];

  snprintf (warning, sizeof warning,
            "warning: %s= is given more than once.  The last value counts.",
            name);
  if ((*given & bit) != 0 && !option_adds_up (option))
    notice (table == &proxy_table ? "duetproxy" : "duet", warning);
  *given |= bit;
}

void
parameters_names (const char **volume, const char **node, const char **peer)
{
  const char *path = getenv ("DUET_CONF"), *file;
  char error[CONF_ERROR], host[CONF_HOST] = "";
  struct volume_conf *conf = path != NULL ? conf_read (path, error) : NULL;
  int me = conf != NULL ? conf_this_node (conf, host) : -1;

  if (me != -1) {
    file = strrchr (path, '/') != NULL ? strrchr (path, '/') + 1 : path;
    *volume = strndup (file, strlen (file) - strlen (".conf"));
    *node = strdup (conf->nodes[me].name);
    if (conf->node_count == CONF_NODES)
      *peer = strdup (conf->nodes[1 - me].name);
  }
  else if (gethostname (host, sizeof host - 1) == 0 && host[0] != '\0')
    *node = strdup (host);
  conf_free (conf);
}

const char *
parameters_password_file (void)
{
  return getenv ("DUET_CONF") != NULL ? conf_password_file () : NULL;
}

/* ----------------------------------------------------- proxy parameters */

static int
add_node (struct proxy_options *options, const char *value,
          char error[OPTION_ERROR])
{
  char why[NODE_URI_ERROR], *uri = node_uri (value, why);
  const char *wrong = uri != NULL ? uri_check (uri) : NULL;
  int result = -1;

  if (uri == NULL)
    snprintf (error, OPTION_ERROR, "node=%.1000s", why);
  else if (wrong != NULL)
    snprintf (error, OPTION_ERROR, "node=%.500s: the URI %s", uri, wrong);
  else
    result = options_set (&proxy_table, options, "node", uri, error);
  free (uri);
  return result;
}

int
parameters_set_proxy (struct proxy_options *options, const char *name,
                      const char *value)
{
  char error[OPTION_ERROR];
  int result = strcmp (name, "node") == 0
    ? add_node (options, value, error)
    : options_set (&proxy_table, options, name, value, error);

  if (result == -1)
    return parameters_refuse (&proxy_table, name, error);
  parameters_note_given (&proxy_table, &options->given, name);
  return 0;
}

int
parameters_complete_proxy (struct proxy_options *options)
{
  struct proxy_config *config = &options->config;
  char error[OPTION_ERROR] = "node= is missing: give the URI of each node";

  while (config->nodes < PROXY_NODES_MAX && config->uris[config->nodes] != NULL)
    config->nodes++;
  return config->nodes > 0 &&
      options_complete (&proxy_table, options, error) == 0
    ? 0
    : parameters_refuse (&proxy_table, NULL, error);
}
