/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * ports.c: the ports of a volume.  Its "number" is added to each port in
 * pair.conf.
 *
 * A port is taken if another volume of this host has it, or if a program has it
 * open.  It may also belong to a volume whose deletion is still pending on the
 * other node.
 */
#include <netinet/in.h>
#include <sys/socket.h>

#include "host.h"
#include "task.h"

static const char *const keys[] = { "link-port", "nbd-port", "http",
                                    "proxy-http" };

enum { KEYS = sizeof keys / sizeof keys[0] };

/* Returns the port in a value such as "127.0.0.1:7180", or 0 if there is none.
 */
static unsigned
port_in (const char *value)
{
  const char *colon = value != NULL ? strrchr (value, ':') : NULL;

  if (value == NULL)
    return 0;
  return (unsigned) strtoul (colon != NULL ? colon + 1 : value, NULL, 10);
}

static unsigned
port_of_conf (const struct volume_conf *conf, const char *key)
{
  if (strcmp (key, "link-port") == 0)
    return conf->link_port;
  if (strcmp (key, "nbd-port") == 0)
    return conf->nbd_port;
  return port_in (conf_value (conf, key));
}

unsigned
ports_of_number (const struct volume_conf *pair, const char *key, long number)
{
  unsigned base = port_of_conf (pair, key);

  return base != 0 ? base + (unsigned) number : 0;
}

static bool
is_in_conf (const struct volumes *volumes, const char *name, unsigned port)
{
  for (size_t i = 0; i < volumes->count; i++) {
    const struct volume *volume = &volumes->list[i];

    if (volume->conf == NULL || strcmp (volume->name, name) == 0)
      continue;
    for (size_t k = 0; k < KEYS; k++)
      if (port_of_conf (volume->conf, keys[k]) == port)
        return true;
  }
  return false;
}

static bool
is_listened_on (sa_family_t family, unsigned port)
{
  /* sockaddr_in has the port at the same place, followed by its address. */
  struct sockaddr_in6 any = { .sin6_family = family,
                              .sin6_port = htons ((uint16_t) port) };
  CLEANUP_CLOSE int fd = socket (family, SOCK_STREAM | SOCK_CLOEXEC, 0);

  if (fd == -1)
    return false;
  /* Connections in TIME_WAIT must not make the port look busy. */
  setsockopt (fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof (int));
  if (family == AF_INET6)
    setsockopt (fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){ 1 }, sizeof (int));
  return bind (fd, (const struct sockaddr *) &any, sizeof any) == -1 ||
    listen (fd, 1) == -1;
}

unsigned
ports_find_taken (const struct volumes *volumes, const char *name,
                  const struct volume_conf *pair, long number)
{
  for (size_t k = 0; k < KEYS; k++) {
    unsigned port = ports_of_number (pair, keys[k], number);
    /* An existing volume cannot choose another port, and starts without it. */
    bool is_optional = pair->pair != NULL && strcmp (keys[k], "http") == 0;

    if (port == 0 || is_optional)
      continue;
    if (port > UINT16_MAX || is_in_conf (volumes, name, port) ||
        task_has_port (port) || is_listened_on (AF_INET, port) ||
        is_listened_on (AF_INET6, port))
      return port;
  }
  return 0;
}
