/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * exposure.c: detects an NBD port that other machines can use without a key.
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

static bool
needs_key (const struct volume_conf *conf)
{
  return conf_find (conf, "nbd-tls-psk") != NULL ||
    conf_find (conf, "nbd-tls-certificates") != NULL ||
    (has_nbdkit_option (conf, "--tls=require") &&
     (has_nbdkit_option (conf, "--tls-psk") ||
      has_nbdkit_option (conf, "--tls-verify-peer")));
}

bool
exposure_of_conf (const struct volume_conf *conf)
{
  if (needs_key (conf))
    return false;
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
exposure_of_listener (const struct sockaddr *address,
                      char warning[EXPOSURE_TEXT])
{
  bool v6 = address->sa_family == AF_INET6;
  char text[ADDRESS_TEXT];

  if ((!v6 && address->sa_family != AF_INET) || address_is_local (address))
    return false;
  address_format (
    address, v6 ? sizeof (struct sockaddr_in6) : sizeof (struct sockaddr_in),
    text);
  snprintf (warning, EXPOSURE_TEXT,
            "the NBD port %s needs no key, so " EXPOSURE_RISK
            ": set nbd-tls-psk= in VOLUME.conf (on a command line: "
            "--tls=require --tls-psk=FILE), or listen on loopback",
            text);
  return true;
}
