/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-check.c: tests from this host whether etcd would survive the loss of a
 * member.  An answer of etcd does not show that: it may come from the only
 * member that this host reaches.  And two members that cannot reach each other
 * work well while the third one is their leader.
 */
#include "arbiter/etcd.h"
#include "cluster.h"
#include "duetctl/host/world-store.h"
#include "members.h"
#include "net/probe.h"
#include "net/time-limits.h"

enum { PORTS_MAX = 64 };

#define TEST_KEY CLUSTER_PREFIX "test"

/* The ports of all members, for clients and for peers, on each path. */
struct ports {
  struct probe probes[PORTS_MAX];
  char addresses[PORTS_MAX][CONF_HOST];
  const struct strings *urls[PORTS_MAX]; /* the list that has the port */
  size_t count;
};

static void
add_ports (struct ports *ports, const struct strings *urls)
{
  vector_foreach (url, *urls) {
    const char *text = *url;
    size_t i = ports->count;
    unsigned port;

    if (i == PORTS_MAX)
      return;
    if (sscanf (text, "https://[%255[^]]]:%u", ports->addresses[i], &port) !=
          2 &&
        sscanf (text, "https://%255[^:]:%u", ports->addresses[i], &port) != 2)
      continue;
    ports->probes[i] = (struct probe){ .address = ports->addresses[i],
                                       .port = port,
                                       .group = i };
    ports->urls[ports->count++] = urls;
  }
}

/* Returns a port of URLS that is open, or one that is not, or NULL. */
static const struct probe *
find_port (const struct ports *ports, const struct strings *urls, bool is_open)
{
  for (size_t i = 0; i < ports->count; i++)
    if (ports->urls[i] == urls &&
        (ports->probes[i].answer == PROBE_OPEN) == is_open)
      return &ports->probes[i];
  return NULL;
}

static bool
answers (const struct strings *urls)
{
  CLEANUP_FREE char *list = lists_join (*urls, ",");
  return cluster_answers_at (list);
}

#define UNREACHABLE "unreachable"

/* Returns the state for struct view_member. */
static const char *
check_member (const struct cluster *cluster,
              const struct gateway_member *member, const struct ports *ports,
              struct findings *findings)
{
  const struct strings *lists[] = { &member->client_urls, &member->peer_urls };
  const char *name = member->name;
  char here[CONF_HOST] = "";

  conf_this_node (cluster->pair, here);
  for (size_t i = 0; i < 2; i++) {
    const struct probe *closed = find_port (ports, lists[i], false);

    if (closed == NULL)
      continue;
    if (find_port (ports, lists[i], true) != NULL) {
      findings_note (findings, FINDING_MEMBER_PATH_DOWN, name, here,
                     closed->address, FINDINGS_NUMBER (closed->port));
      continue;
    }
    findings_note (findings, FINDING_MEMBER_UNREACHABLE, name, here,
                   closed->address, FINDINGS_NUMBER (closed->port));
    return UNREACHABLE;
  }
  /* If no member has sent the record, further reads would only take long. */
  if (cluster->record.exists && answers (lists[0]))
    return "up";
  findings_note (findings, FINDING_MEMBER_SILENT, name);
  return "no quorum";
}

/* A learner has no vote, and a member without a name has never started. */
static bool
is_voter (const struct gateway_member *member)
{
  return !member->is_learner && member->name[0] != '\0' &&
    member->client_urls.count > 0;
}

/* Returns the state of each one. */
static struct view_members
check_voters (const struct cluster *cluster, struct findings *findings)
{
  AUTO (gateway_members, listed) = cluster->members.count == 0
    ? members_list (cluster->etcd)
    : (struct gateway_members){};
  struct gateway_members members = listed.count > 0 ? listed : cluster->members;
  struct view_members states = {};
  struct ports ports = { .count = 0 };

  vector_foreach (member, members)
    if (is_voter (member)) {
      add_ports (&ports, &member->client_urls);
      add_ports (&ports, &member->peer_urls);
    }
  probe_all (ports.probes, ports.count, LIMIT_PROBE_NODE_MS);
  vector_foreach (member, members)
    if (is_voter (member))
      vector_add (
        &states,
        (struct view_member){
          lists_copy_text (member->name),
          lists_copy_text (check_member (cluster, member, &ports, findings)) });
  return states;
}

struct strings
etcd_check_list_unreachable (const struct cluster *cluster)
{
  CLEANUP_FINDINGS struct findings unused = { NULL };
  AUTO (view_members, members) = check_voters (cluster, &unused);
  struct strings names = {};

  vector_foreach (member, members)
    if (strcmp (member->state, UNREACHABLE) == 0)
      lists_add_text (&names, "%s", member->host);
  return names;
}

void
etcd_check_members (const struct cluster *cluster, bool is_writable,
                    struct findings *findings)
{
  AUTO (saved_etcd, result) = { true, is_writable,
                                check_voters (cluster, findings) };

  world_store (WORLD_ETCD, AS (saved_etcd, &result));
}

void
etcd_check_writes (const struct cluster *cluster, struct findings *findings)
{
  struct etcd_value value;

  if (etcd_read (cluster->etcd, TEST_KEY, &value) != ETCD_DONE ||
      etcd_write_refusal (cluster->etcd)[0] == '\0')
    return;
  findings_note (findings, FINDING_ETCD_READ_ONLY,
                 etcd_write_refusal (cluster->etcd));
}
