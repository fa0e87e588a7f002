/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * exposure.c: detects a port that other machines can use without a key.
 */
#include "exposure.h"

#include <stdio.h>
#include <string.h>

#include "link/address.h"
#include "net/paths.h"

static bool
is_loopback (const char *host)
{
  struct addrinfo hints = { .ai_flags = AI_NUMERICHOST }, *found;
  bool loopback;

  if (getaddrinfo (host, NULL, &hints, &found) != 0)
    return strcmp (host, "localhost") == 0;
  loopback = address_is_loopback (found);
  freeaddrinfo (found);
  return loopback;
}

/* Does the value of a line "nbdkit=" begin with OPTION? */
static bool
has_nbdkit_option (const struct volume_conf *conf, const char *option)
{
  for (size_t i = 0; i < conf->count; i++)
    if (strcmp (conf->lines[i].key, "nbdkit") == 0 &&
        strncmp (conf->lines[i].value, option, strlen (option)) == 0)
      return true;
  return false;
}

bool
exposure_has_implied_tls (const struct volume_conf *conf)
{
  return (has_nbdkit_option (conf, "--tls-psk") ||
          has_nbdkit_option (conf, "--tls-certificates")) &&
    !has_nbdkit_option (conf, "--tls=") &&
    conf_find (conf, "nbd-tls-psk") == NULL &&
    conf_find (conf, "nbd-tls-certificates") == NULL;
}

static bool
needs_key (const struct volume_conf *conf)
{
  if (has_nbdkit_option (conf, "--tls=on") ||
      has_nbdkit_option (conf, "--tls=off"))
    return false;
  return conf_find (conf, "nbd-tls-psk") != NULL ||
    conf_find (conf, "nbd-tls-certificates") != NULL ||
    has_nbdkit_option (conf, "--tls-psk") ||
    has_nbdkit_option (conf, "--tls-verify-peer");
}

bool
exposure_of_conf (const struct volume_conf *conf)
{
  if (needs_key (conf))
    return false;
  if (conf_find (conf, "nbd-listen") != NULL ||
      has_nbdkit_option (conf, "-i") || has_nbdkit_option (conf, "--ip"))
    return true;
  for (int i = 0; i < conf->node_count; i++) {
    struct paths_text list;

    paths_split (conf->nodes[i].address, &list);
    for (size_t j = 0; j < list.count; j++)
      if (!is_loopback (list.items[j]))
        return true;
  }
  return false;
}

bool
exposure_is_refused (const struct volume_conf *conf)
{
  return exposure_of_conf (conf) && !conf_is_yes (conf, "insecure");
}

bool
exposure_refuses_page (const struct volume_conf *conf)
{
  const char *value = conf_value (conf, "host-http");
  const char *colon = value != NULL ? strrchr (value, ':') : NULL;
  char host[NI_MAXHOST];

  if (colon == NULL || conf_is_yes (conf, "host-http-expose"))
    return false;
  int brackets = value[0] == '[';

  snprintf (host, sizeof host, "%.*s", (int) (colon - value) - 2 * brackets,
            value + brackets);
  return !is_loopback (host);
}

bool
exposure_of_listener (const struct sockaddr *address, bool is_allowed,
                      char text[EXPOSURE_TEXT])
{
  bool v6 = address->sa_family == AF_INET6;
  char port[ADDRESS_TEXT];

  if ((!v6 && address->sa_family != AF_INET) || address_is_local (address))
    return false;
  address_format (
    address, v6 ? sizeof (struct sockaddr_in6) : sizeof (struct sockaddr_in),
    port);
  snprintf (text, EXPOSURE_TEXT,
            is_allowed
              ? "the NBD port %s needs no key, so " EXPOSURE_RISK
                ": set nbd-tls-psk= in VOLUME.conf (on a command "
                "line: --tls-psk=FILE), or listen on loopback"
              : "the NBD port %s needs no key, so " EXPOSURE_RISK
                ": add --tls-psk=FILE, or listen only at -U SOCKET or "
                "-i 127.0.0.1.  If you trust the whole network, add "
                "insecure=yes (for a proxy in VOLUME.conf: proxy-insecure=yes)",
            port);
  return true;
}
