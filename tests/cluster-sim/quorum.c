/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * quorum.c: the instances of etcd and their members.  This is the member API,
 * and a model of etcd/instance.sh.  All members of an instance share one
 * store, which answers while most voters are connected.
 */
#include "world.h"

#define folder_of(id) files_text (MEMBER_FOLDERS "%s", id)
/* In the model, this file has the member's first port. */
#define file_of(id)   files_text (MEMBER_FOLDERS "%s/member-of-cluster", id)
#define instance_foreach(one)                \
  for (struct model_etcd *one = world.etcds; \
       one < world.etcds + world.etcd_count; one++)

struct model_etcd *
quorum_find (const char *text)
{
  instance_foreach (etcd)
    if (text != NULL && strstr (text, etcd->id) != NULL)
      return etcd;
  return NULL;
}

static bool
runs (const struct member *member)
{
  return member->has_data && member->host->is_on &&
    is_word (member->address, member->host->address);
}

bool
quorum_is_connected (const struct member *member)
{
  return runs (member) && !has_trouble (member->host, HOST_ISOLATED);
}

/* Would most voters be connected without the member EXCEPT? */
static bool
has_majority (struct model_etcd *etcd, const struct member *except)
{
  int balance = 0;

  member_foreach (member, etcd)
    if (!member->is_learner && (except == NULL || member != except))
      balance += quorum_is_connected (member) ? 1 : -1;
  return balance > 0;
}

bool
quorum_exists (struct model_etcd *etcd)
{
  return world.now_ms >= world.etcd_down_until_ms && has_majority (etcd, NULL);
}

bool
quorum_survives (struct model_etcd *etcd, const struct host *lost)
{
  int balance = 0;

  member_foreach (member, etcd)
    if (!member->is_learner)
      balance += quorum_is_connected (member) && member->host != lost ? 1 : -1;
  return balance > 0;
}

static bool
accepts (const struct member *member, const struct host *from)
{
  return runs (member) && world_connects (from, member->host) &&
    (from == member->host || !has_trouble (member->host, PORTS_CLOSED));
}

const struct member *
quorum_reach (const struct etcd *client)
{
  if (client->instance == NULL)
    return NULL;
  const char *listed = client->list != NULL
    ? disk_text (client->host->disk, client->list)
    : "";

  member_foreach (member, client->instance)
    if (!member->is_learner && accepts (member, client->host) &&
        strstr (listed[0] != '\0' ? listed : client->urls, member->url) != NULL)
      return member;
  return NULL;
}

bool
quorum_has_open_port (const struct host *host, unsigned port)
{
  instance_foreach (etcd)
    member_foreach (member, etcd)
      if (member->host == host && port - member->port < 2 &&
          accepts (member, running->host))
        return true;
  return false;
}

static void
stop_member (struct model_etcd *etcd, const struct host *host)
{
  member_foreach (member, etcd)
    if (member->host == host)
      member->has_data = false;
}

void
quorum_lose_data (const struct host *host)
{
  instance_foreach (etcd)
    stop_member (etcd, host);
}

/* ----------------------------------------------------------- the member API */

static struct member
parse_member (const char *peer_url)
{
  struct member member = { .host = NULL };

  require (
    sscanf (peer_url, "https://%23[^:]:%u", member.address, &member.port) == 2,
    "a member has an invalid URL: %s", peer_url);
  strcpy (member.url,
          files_text ("https://%s:%u", member.address, --member.port));
  return member;
}

static struct member *
find_member (struct model_etcd *etcd, const char *peer_url)
{
  struct member wanted = parse_member (peer_url);

  member_foreach (member, etcd)
    if (is_word (member->url, wanted.url))
      return member;
  return NULL;
}

static struct member *
append_member (struct model_etcd *etcd, const char *peer_url)
{
  require (etcd->member_count < HOSTS_MAX, "etcd has too many members");
  struct member *member = &etcd->members[etcd->member_count++];

  *member = parse_member (peer_url);
  id_text (splitmix_next (&world.random), member->id);
  return member;
}

json_t *
quorum_list (struct model_etcd *etcd)
{
  json_t *list = json_array ();

  member_foreach (member, etcd) {
    json_t *one = json_pack (
      "{s:s, s:b, s:[o]}", "ID", member->id, "isLearner", member->is_learner,
      "peerURLs",
      json_sprintf ("https://%s:%u", member->address, member->port + 1));

    if (member->host != NULL) {
      json_object_set_new (one, "name", json_string (member->host->name));
      json_object_set_new (one, "clientURLs", json_pack ("[s]", member->url));
    }
    json_array_append_new (list, one);
  }
  return json_pack ("{s:o}", "members", list);
}

/* etcd allows one learner, and adds a member only while all are connected. */
static bool
add_member (struct model_etcd *etcd, const json_t *request)
{
  const char *url = json_string_value (
    json_array_get (json_object_get (request, "peerURLs"), 0));

  member_foreach (member, etcd)
    if (member->is_learner || !quorum_is_connected (member))
      return false;
  if (find_member (etcd, url) != NULL)
    return false;
  trace ("MEMBER: add %s", url);
  append_member (etcd, url)->is_learner = is_true (request, "isLearner");
  return true;
}

bool
quorum_change (struct model_etcd *etcd, const char *action,
               const json_t *request)
{
  if (is_word (action, "add"))
    return add_member (etcd, request);
  member_foreach (member, etcd) {
    if (!text_is (request, "ID", member->id))
      continue;
    if (is_word (action, "remove") && has_majority (etcd, member)) {
      trace ("MEMBER: remove %s", member->url);
      *member = etcd->members[--etcd->member_count];
      return true;
    }
    if (is_word (action, "promote") && member->is_learner &&
        quorum_is_connected (member) &&
        !has_trouble (member->host, PORTS_CLOSED)) {
      trace ("MEMBER: promote %s", member->url);
      member->is_learner = false;
      etcd->silent_until_ms = world.now_ms + etcd->silent_ms;
      return true;
    }
  }
  return false;
}

/* -------------------------------------------------------------- instance.sh */

static unsigned
find_free_port (unsigned port)
{
  disk_foreach (file, running->host->disk)
    if (ends_with (file->path, "/member-of-cluster") &&
        strtoul ((const char *) file->inode->bytes, NULL, 10) == port)
      return find_free_port (port + 2);
  return port;
}

static struct model_etcd *
create_instance (const char *id, const char *members)
{
  require (world.etcd_count < ETCDS_MAX,
           "recovery: etcd is installed again and again");
  struct model_etcd *etcd = &world.etcds[world.etcd_count++];

  snprintf (etcd->id, sizeof etcd->id, "%s", id);
  etcd->keys = world_allocate (KEYS_MAX * sizeof *etcd->keys);
  while ((members = strchr (members, '=')) != NULL)
    append_member (etcd, ++members);
  return etcd;
}

static bool
start_member (const char *id, const char *peer_url, const char *members)
{
  struct model_etcd *etcd = quorum_find (id);

  if (disk_find (running->host->disk, folder_of (id)) != NULL)
    return fail_with (false, "mkdir: %s exists", folder_of (id));
  if (!scripts_store (file_of (id),
                      files_text ("%u", parse_member (peer_url).port)))
    return false;
  struct member *member = find_member (
    etcd != NULL ? etcd : create_instance (id, members), peer_url);

  if (member == NULL || member->host != NULL)
    return fail_with (false, "etcd does not join");
  member->host = running->host;
  member->has_data = true;
  return true;
}

static void
remove_member (const char *id)
{
  if (quorum_find (id) != NULL)
    stop_member (quorum_find (id), running->host);
  disk_remove_all (running->host->disk, folder_of (id));
}

/* A witness is an instance with one member. */
static bool
install_witness (const char *id)
{
  const char *address = running->host->address;
  unsigned port = find_free_port (ETCD_FIRST_PORT);
  CLEANUP_FREE char *members = format_text ("witness=https://%s:%u", address,
                                            port + 1);

  if (!start_member (id, strchr (members, '=') + 1, members))
    return false;
  printf ("etcd=https://%s:%u\nthe key of the clients\n", address, port);
  return true;
}

bool
quorum_run_script (char **words)
{
  const char *action = words[0], *id = words[1];

  /* No program is replaced in the model. */
  if (is_word (action, "upgrade"))
    return true;
  if (is_word (action, "install"))
    return install_witness (id);
  if (is_word (action, "join") || is_word (action, "add"))
    return start_member (id, words[4], words[5]);
  if (is_word (action, "remove") || is_word (action, "clear"))
    remove_member (id);
  if (is_word (action, "prepare") || is_word (action, "clear"))
    printf ("%u\n",
            find_free_port (words[2] != NULL
                              ? (unsigned) strtoul (words[2], NULL, 10)
                              : ETCD_FIRST_PORT));
  else if (is_word (action, "certify"))
    printf ("credentials\nthe key of the clients\n");
  else if (is_word (action, "start"))
    printf ("%s", files_exists (file_of (id)) ? "running\n" : "");
  else if (is_word (action, "extend"))
    printf ("%s", files_exists (file_of (id)) ? "credentials\n" : "");
  else
    require (is_word (action, "remove"), "instance.sh %s is not modelled",
             action);
  return true;
}
