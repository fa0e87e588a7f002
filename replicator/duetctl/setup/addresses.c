/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * addresses.c: the hosts of a cluster get other addresses, by --network or by
 * an edit of pair.conf on one host.
 */
#include <arpa/inet.h>

#include "duetctl/run/reach.h"
#include "setup.h"

enum { LOGIN_MS = 30000 };

/* Is ADDRESS written as the kernel prints it?  Only such an address can be
 * compared with those of a machine, or of the record.
 */
static bool
is_plain (const char *address)
{
  int family = strchr (address, ':') != NULL ? AF_INET6 : AF_INET;
  char plain[INET6_ADDRSTRLEN];
  struct in6_addr binary;

  return inet_pton (family, address, &binary) == 1 &&
    strcmp (inet_ntop (family, &binary, plain, sizeof plain), address) == 0;
}

/* Unlike record_find_name, this also finds this host. */
static const struct record_host *
find_recorded (const char *name)
{
  const struct record *record = record_stored ();

  for (size_t i = 0; i < record->host_count; i++)
    if (names_is_host (record->hosts[i].name, name))
      return &record->hosts[i];
  return NULL;
}

/* Returns the plain addresses of etcd's present members. */
static struct strings
list_of_etcd (const struct volume_conf *pair)
{
  CLEANUP_FREE char *line = instance_get_urls (pair);
  AUTO (strings, urls) = lists_split (line);
  struct strings addresses = {};
  char address[CONF_HOST];

  vector_foreach (url, urls)
    if ((sscanf (*url, "https://[%255[^]]", address) == 1 ||
         sscanf (*url, "https://%255[^:]", address) == 1) &&
        is_plain (address))
      lists_add_text (&addresses, "%s", address);
  return addresses;
}

/* ------------------------------------------------------ an edited pair.conf */

static bool
differs_from_record (struct strings listed, const struct record_host *host)
{
  AUTO (strings, recorded) = {};

  for (size_t i = 0; i < HOST_ADDRESSES && host->addresses[i] != NULL; i++) {
    const char *address = host->addresses[i];

    if (!lists_has_text (listed, address) &&
        strcmp (address, host->ssh_address) != 0)
      return true;
    lists_add_text (&recorded, "%s", address);
  }
  vector_foreach (one, listed)
    if (is_plain (*one) && !lists_has_text (recorded, *one))
      return true;
  return false;
}

/* An interrupted command has stored the record, but has not moved etcd. */
bool
addresses_are_edited (const struct volume_conf *pair)
{
  AUTO (strings, all) = {};
  AUTO (strings, of_etcd) = list_of_etcd (pair);

  if (!conf_is_cluster (pair))
    return false;
  for (int i = 0; i < pair->node_count; i++) {
    const struct record_host *host = find_recorded (pair->nodes[i].name);
    AUTO (strings, listed) = lists_split (pair->nodes[i].address);

    if (host != NULL && differs_from_record (listed, host))
      return true;
    vector_foreach (one, listed)
      lists_add_text (&all, "%s", *one);
  }
  vector_foreach (address, of_etcd)
    if (!lists_has_text (all, *address))
      return true;
  return false;
}

/* -------------------------------------------------- addresses that are gone */

static const struct record_host *
record_of (const struct apply *apply, size_t i)
{
  return find_recorded (apply->hosts[i].node->name);
}

/* Returns the recorded addresses of member I that it no longer has. */
static struct strings
list_former (const struct apply *apply, size_t i)
{
  const struct machine *machine = &apply->change->facts.machines[i];
  const struct record_host *host = record_of (apply, i);
  struct strings former = {};

  for (size_t j = 0;
       host != NULL && j < HOST_ADDRESSES && host->addresses[j] != NULL; j++)
    if (!standing_has_text (&machine->addresses, host->addresses[j]))
      lists_add_text (&former, "%s", host->addresses[j]);
  return former;
}

static bool
is_gone (const struct apply *apply, const char *address)
{
  for (size_t i = 0; i < apply->host_count; i++)
    if (standing_has_text (&apply->change->facts.machines[i].addresses,
                           address))
      return false;
  return is_plain (address);
}

/* Do the nodes or etcd still use an address that its host no longer has? */
static bool
are_gone (const struct apply *apply)
{
  AUTO (strings, of_etcd) = list_of_etcd (apply->pair);

  for (size_t i = 0; i < apply->host_count; i++) {
    const struct texts *stored = &apply->change->facts.machines[i]
                                    .node_addresses;
    AUTO (strings, former) = list_former (apply, i);

    if (former.count > 0)
      return true;
    for (size_t j = 0; j < stored->count; j++)
      if (is_gone (apply, stored->items[j]))
        return true;
  }
  vector_foreach (address, of_etcd)
    if (is_gone (apply, *address))
      return true;
  return false;
}

static bool
answers_at (const struct apply *apply, const struct record_host *host,
            const char *address)
{
  struct remote_target target = { .via = volume_via (apply->pair),
                                  .destination = address,
                                  .port = host->ssh_port,
                                  .is_quiet = true };

  if (!reach_is_open (address, reach_ssh_port (host)))
    return false;
  CLEANUP_FREE char *id = remote_script (&target, "cat /etc/duet/host.id",
                                         WORDS (NULL), LOGIN_MS);

  return id != NULL && strtoull (id, NULL, 16) == host->id;
}

static bool
check_clones (const struct apply *apply)
{
  for (size_t i = 0; i < apply->host_count; i++) {
    AUTO (strings, former) = list_former (apply, i);

    vector_foreach (address, former)
      if (answers_at (apply, record_of (apply, i), *address))
        return fail_with (false,
                          "%s still runs at %s, so the machine at %s is a "
                          "clone.  Switch the clone off, and correct %s.",
                          apply->hosts[i].node->name, *address,
                          apply->hosts[i].node->address, apply->pair->path);
  }
  return true;
}

bool
addresses_check_moved (struct apply *apply)
{
  if (!apply->change->request.accepts_moved)
    return true;
  apply->has_new_addresses = are_gone (apply);
  return check_clones (apply);
}

bool
addresses_exchange_logins (const struct apply *apply)
{
  struct setup setup = { .change = *apply->change,
                         .host_count = apply->host_count,
                         .members = apply->host_count };
  bool good = prepare_survey (&setup);

  for (size_t i = 0; i < setup.host_count; i++)
    setup.hosts[i].addresses = apply->hosts[i].node->address;
  good = good && prepare_logins (&setup);
  prepare_free_hosts (&setup);
  return good;
}

/* ---------------------------------------------------------------- --network */

bool
addresses_use_network (struct setup *setup, const char *network)
{
  for (size_t i = 0; i < setup->members; i++) {
    struct setup_host *host = &setup->hosts[i];

    free (host->moved);
    host->moved = prepare_find_paths (setup, i, network);
    if (host->moved == NULL)
      return false;
    host->lacks_network = host->moved[0] == '\0';
    /* A new host may be in another subnet, behind a router. */
    if (host->lacks_network && setup->members == setup->host_count)
      return fail_with (false,
                        "%s has no address in %s.  Configure its network "
                        "first.",
                        host->name, network);
    if (host->lacks_network || strcmp (host->moved, host->addresses) == 0)
      continue;
    host->addresses = host->moved;
    setup->sets_nodes = true;
  }
  return true;
}
