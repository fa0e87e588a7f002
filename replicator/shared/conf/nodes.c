/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nodes.c: reads the lines node=HOSTNAME ADDRESS, and finds the node that is on
 * this machine.
 */
#include <arpa/inet.h>
#include <ctype.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "conf.h"
#include "base/textfile.h"
#include "net/paths.h"
#include "nodes.h"

/* Is this the name or address of a host?  It may have letters, digits and the
 * characters in MORE.
 */
static bool
is_host (const char *text, const char *more)
{
  if (text[0] == '\0')
    return false;
  for (; *text != '\0'; text++)
    if (!isalnum ((unsigned char) *text) && strchr (more, *text) == NULL)
      return false;
  return true;
}

/* Does TEXT have a colon, or only digits and dots?  Then it is an address and
 * not a name.
 */
static bool
has_numbers_only (const char *text)
{
  return strchr (text, ':') != NULL ||
    (strchr (text, '.') != NULL && text[strspn (text, "0123456789.")] == '\0');
}

static bool
is_address (const char *text)
{
  char plain[INET6_ADDRSTRLEN];
  struct in6_addr address;
  struct in_addr old;
  size_t zone = strcspn (text, "%");

  if (strchr (text, ':') == NULL)
    return has_numbers_only (text) && inet_aton (text, &old) != 0;
  if (zone >= sizeof plain)
    return false;
  memcpy (plain, text, zone);
  plain[zone] = '\0';
  return inet_pton (AF_INET6, plain, &address) == 1;
}

/* Removes a dot at the end of a DNS name, which has no meaning here. */
static void
cut_last_dot (char *name)
{
  size_t length = strlen (name);

  if (length > 1 && name[length - 1] == '.')
    name[length - 1] = '\0';
}

static char *
cut_brackets (char *address)
{
  size_t length = strlen (address);

  if (length <= 2 || address[0] != '[' || address[length - 1] != ']')
    return address;
  address[length - 1] = '\0';
  return address + 1;
}

/* Removes blanks, brackets and last dots from each address in LIST. */
static void
normalize (char *list)
{
  char *to = list;

  while (list != NULL) {
    char *address = cut_brackets (textfile_trim (strsep (&list, ",")));
    size_t length;

    cut_last_dot (address);
    length = strlen (address);
    memmove (to, address, length);
    to += length;
    *to++ = list != NULL ? ',' : '\0';
  }
}

/* Returns how often NODE has ADDRESS. */
static unsigned
count_address (const struct conf_node *node, const char *address)
{
  struct paths_text list;
  unsigned count = 0;

  paths_split (node->address, &list);
  for (size_t i = 0; i < list.count; i++)
    count += strcasecmp (list.items[i], address) == 0;
  return count;
}

/* Returns "name" or "address" if OTHER has the name of NODE or its ADDRESS, and
 * NULL otherwise.
 */
static const char *
shared (const struct conf_node *node, const char *address,
        const struct conf_node *other)
{
  return strcasecmp (node->name, other->name) == 0 ? "name"
    : count_address (other, address) > 0           ? "address"
                                                   : NULL;
}

/* Checks one ADDRESS of node number WHICH.  Returns -1 with a message. */
static int
check_address (const struct volume_conf *conf, unsigned which,
               const char *address, char wrong[CONF_ERROR / 2])
{
  const struct conf_node *node = &conf->nodes[which];
  const char *name = node->name, *both = NULL;
  unsigned other = 0;

  while (other < which &&
         (both = shared (node, address, &conf->nodes[other])) == NULL)
    other++;
  if (!is_host (name, "._-") || !is_host (address, "._-:%[]"))
    snprintf (wrong, CONF_ERROR / 2,
              "write node=HOSTNAME ADDRESS, for example node=alpha 192.0.2.1, "
              "not node=%.60s %.200s%s",
              name, node->address,
              strpbrk (address, " \t") != NULL
                ? "; put a comma between two addresses"
                : "");
  else if (address[0] == '[' ||
           (strchr (address, ':') != NULL &&
            strchr (address, ':') == strrchr (address, ':')))
    snprintf (
      wrong, CONF_ERROR / 2,
      "node=%.60s %.200s: the port belongs in link-port= and nbd-port=, write "
      "the address alone",
      name, address);
  else if (has_numbers_only (address) && !is_address (address))
    snprintf (wrong, CONF_ERROR / 2,
              "node=%.60s %.200s: there is no such address", name, address);
  else if (count_address (node, address) > 1)
    snprintf (wrong, CONF_ERROR / 2,
              "node=%.60s: %.200s is there twice: each path needs its own "
              "address",
              name, address);
  else if (both != NULL)
    snprintf (
      wrong, CONF_ERROR / 2,
      "node=%.60s %.200s: line %u has a node of this %s already: each of the "
      "two machines needs its own",
      name, address, conf->nodes[other].line, both);
  else
    return 0;
  return -1;
}

int
conf_take_node (struct volume_conf *conf, unsigned which,
                const struct conf_line *line, char wrong[CONF_ERROR / 2])
{
  char *name = textfile_trim ((char *) line->value);
  char *address = name + strcspn (name, " \t");
  struct paths_text list;

  if (*address != '\0')
    *address++ = '\0';
  name = cut_brackets (name);
  normalize (address);
  /* A single address may also come first, as in /etc/hosts. */
  if (is_address (name) && address[0] != '\0' && !has_numbers_only (address) &&
      strchr (address, ',') == NULL) {
    char *first = name;

    name = address;
    address = first;
  }
  cut_last_dot (name);
  cut_last_dot (address);
  conf->nodes[which] = (struct conf_node){ name, address, line->line };
  if (!paths_split (address, &list)) {
    snprintf (wrong, CONF_ERROR / 2,
              "node=%.60s %.200s: give at most %d addresses", name, address,
              PATHS_MAX);
    return -1;
  }
  for (size_t i = 0; i < list.count; i++)
    if (check_address (conf, which, list.items[i], wrong) == -1)
      return -1;
  return 0;
}

/* Are the names equal, except that one has no domain? */
static bool
is_short_for (const char *one, const char *other)
{
  size_t length = strcspn (one, ".");

  return length == strcspn (other, ".") &&
    strncasecmp (one, other, length) == 0 &&
    (one[length] == '\0' || other[length] == '\0');
}

int
conf_this_node (const struct volume_conf *conf, char host[CONF_HOST])
{
  const char *given = getenv ("DUET_NODE");
  int found = -1, near = 0;

  host[CONF_HOST - 1] = '\0';
  if (given != NULL)
    snprintf (host, CONF_HOST, "%s", given);
  else if (gethostname (host, CONF_HOST - 1) == -1)
    host[0] = '\0';
  cut_last_dot (host);
  for (int i = 0; i < conf->node_count; i++) {
    if (strcasecmp (conf->nodes[i].name, host) == 0)
      return i;
    if (is_short_for (conf->nodes[i].name, host)) {
      found = i;
      near++;
    }
  }
  return near == 1 ? found : -1;
}

/* ---------------------------------------------------------- a renamed host */

bool
nodes_is_enabled (const char *volume)
{
  char path[sizeof NODES_UNIT_LINK ("") + CONF_VOLUME];
  struct stat link;

  snprintf (path, sizeof path, NODES_UNIT_LINK ("%s"), volume);
  return lstat (path, &link) == 0;
}

static bool
has_local_address (const struct conf_node *node)
{
  char address[NI_MAXHOST];
  struct ifaddrs *all;
  bool has = false;

  if (getifaddrs (&all) == -1)
    return false;
  for (struct ifaddrs *one = all; one != NULL && !has; one = one->ifa_next)
    has = one->ifa_addr != NULL &&
      getnameinfo (one->ifa_addr, sizeof (struct sockaddr_in6), address,
                   sizeof address, NULL, 0, NI_NUMERICHOST) == 0 &&
      count_address (node, address) > 0;
  freeifaddrs (all);
  return has;
}

const char *
nodes_explain_unlisted (const struct volume_conf *conf, char text[CONF_ERROR])
{
  const struct volume_conf *file = conf->pair != NULL ? conf->pair : conf;
  const struct conf_node *first = &file->nodes[0];
  const struct conf_node *last = &file->nodes[file->node_count - 1];
  const struct conf_node *mine = has_local_address (first) ? first : last;
  char host[CONF_HOST];

  conf_this_node (conf, host);
  if (conf_is_cluster (file))
    snprintf (text, CONF_ERROR, "%s: this machine is %s, which %s", conf->path,
              host,
              conf_this_node (file, host) == -1
                ? "is no host of the cluster: restore its former name"
                : "has no copy: disable the volume's unit duet@ here");
  else if (first == last ||
           has_local_address (first) != has_local_address (last))
    snprintf (text, CONF_ERROR,
              "%s:%u: this machine is %s, but its node is named %s: change "
              "the line to \"node=%s %s\" on both hosts, and start the nodes",
              file->path, mine->line, host, mine->name, host, mine->address);
  else
    snprintf (text, CONF_ERROR,
              "%s: this machine is %s, the nodes are %s and %s: write the name "
              "that hostname(1) prints into node= in line %u or %u",
              file->path, host, first->name, last->name, first->line,
              last->line);
  return text;
}
