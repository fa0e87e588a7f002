/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-export.c: lists the exports for a client, and describes each export on
 * request.  An export is the volume or a snapshot.
 *
 * A client asks for this information with options in the NBD handshake.  The
 * reply to such an option waits until nodes have answered.  Their answer about
 * a snapshot is cached, because clients ask twice: first to select a metadata
 * context, then to open the snapshot.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "client-internal.h"
#include "base/notice.h"

enum {
  SHOWN = 100, /* error messages cut an overlong name to this length */
  REFUSAL = 64 + NBD_HANDSHAKE_NAME_MAX + PROXY_WHY_MAX,
};

/* A client's request for a snapshot, or for the list of exports. */
struct client_snapshot {
  struct proxy_snapshot snapshot;
  struct client *client;
  bool is_open; /* false if no node was asked, because the name is invalid */
  bool answered;
  struct nbd_export export;
  char refusal[REFUSAL];
};

/* ------------------------------------------------------------ descriptions */

static void
describe (const struct client *client, const struct export_info *info,
          struct nbd_export *export)
{
  uint32_t can = info->can;
  unsigned flags = NBD_FLAG_HAS_FLAGS | NBD_FLAG_SEND_DF |
    /* Multiple connections are always safe, because all clients share the
     * proxy's one session with the node.
     */
    NBD_FLAG_CAN_MULTI_CONN;

  if (client->clients->read_only || !(can & UPSTREAM_CAN_WRITE))
    flags |= NBD_FLAG_READ_ONLY;
  else {
    flags |= can & UPSTREAM_CAN_TRIM ? NBD_FLAG_SEND_TRIM : 0;
    flags |= can & UPSTREAM_CAN_ZERO ? NBD_FLAG_SEND_WRITE_ZEROES : 0;
    flags |= can & UPSTREAM_CAN_FAST_ZERO ? NBD_FLAG_SEND_FAST_ZERO : 0;
  }
  flags |= can & UPSTREAM_CAN_FLUSH ? NBD_FLAG_SEND_FLUSH : 0;
  flags |= can & (UPSTREAM_CAN_FUA | UPSTREAM_CAN_FLUSH) ? NBD_FLAG_SEND_FUA
                                                         : 0;
  flags |= can & UPSTREAM_CAN_CACHE ? NBD_FLAG_SEND_CACHE : 0;
  flags |= info->is_rotational ? NBD_FLAG_ROTATIONAL : 0;
  *export = (struct nbd_export){
    .size_bytes = info->size_bytes,
    .flags = (uint16_t) flags,
    .extents = (can & UPSTREAM_CAN_EXTENTS) != 0,
    .block_preferred = CLIENT_BLOCK_PREFERRED,
    .block_max = UPSTREAM_PAYLOAD_MAX,
  };
}

static void
on_info (struct proxy_wait *wait, int error)
{
  struct client *client = (struct client *) ((char *) wait -
                                             offsetof (struct client, wait));
  const struct export_info *info = &wait->info;

  client->stage = CLIENT_READS;
  if (error != 0) {
    if (error == ESTALE)
      notice_error ("a new client is refused, because the volume was renamed "
                    "or deleted while this host was away.  Stop the other "
                    "clients of this proxy, and connect again");
    else
      notice_error ("no node serves: %s", strerror (error));
    client_close (client);
    return;
  }
  describe (client, info, &client->conn.export);
  client->native_fua = (info->can & UPSTREAM_CAN_FUA) != 0;
  client->knows_export = true;
  client_schedule (client);
}

/* --------------------------------------------------------------- snapshots */

static void
drop_snapshot (struct client *client)
{
  struct client_snapshot *asked = client->snapshot;

  client->snapshot = NULL;
  if (asked == NULL)
    return;
  if (asked->is_open)
    proxy_close_snapshot (&asked->snapshot);
  free (asked);
}

/* Refuses a snapshot that is missing or whose NAME is invalid. */
static void
refuse (struct client_snapshot *asked, const char *name, size_t length)
{
  snprintf (asked->refusal, REFUSAL,
            "there is no readable snapshot \"%.*s\"%s%s", (int) length, name,
            asked->snapshot.why[0] != '\0' ? ": " : "", asked->snapshot.why);
  notice_error ("%s", asked->refusal);
  asked->export = (struct nbd_export){ .refusal = asked->refusal };
}

static void
on_snapshot (struct proxy_snapshot *snapshot, int error)
{
  struct client_snapshot *asked = (struct client_snapshot *) snapshot;
  struct client *client = asked->client;

  asked->answered = true;
  client->stage = CLIENT_READS;
  if (error == ENOENT)
    refuse (asked, exportname_snapshot (snapshot->name),
            NBD_HANDSHAKE_NAME_MAX);
  else if (error != 0) {
    notice_error ("no node can be reached to read %s: %s", snapshot->name,
                  strerror (error));
    client_close (client);
    return;
  }
  else if (snapshot->list == NULL) {
    describe (client, &snapshot->info, &asked->export);
    asked->export.description = snapshot->description;
  }
  client_schedule (client);
}

/* Asks the nodes for the snapshot NAME, or for the list of snapshots if NAME is
 * "".  LENGTH is the length of NAME.  Returns false if there is no need to
 * wait, because the result is already known.
 */
static bool
ask_for_snapshot (struct client *client, const uint8_t *name, size_t length)
{
  struct client_snapshot *asked = client->snapshot;
  bool fits = length < sizeof asked->snapshot.name &&
    memchr (name, '\0', length) == NULL;

  if (asked != NULL && asked->answered && fits &&
      strlen (asked->snapshot.name) == length &&
      memcmp (asked->snapshot.name, name, length) == 0)
    return false;
  drop_snapshot (client);
  asked = client->snapshot = calloc (1, sizeof *asked);
  if (asked == NULL) {
    client_close (client);
    return true;
  }
  asked->client = client;
  asked->snapshot.done = on_snapshot;
  asked->is_open = fits;
  if (!fits) {
    size_t start = strlen (EXPORTNAME_SNAPSHOT);

    asked->answered = true;
    refuse (asked, (const char *) name + start,
            length - start < SHOWN ? length - start : SHOWN);
    return false;
  }
  memcpy (asked->snapshot.name, name, length);
  client->stage = CLIENT_WAITS;
  proxy_open_snapshot (client->clients->proxy, &asked->snapshot);
  return true;
}

/* ----------------------------------------------------------------- options */

/* Lets a new program wait while there is a file SOCKET.hold. */
static void
set_hold_path (struct client *client)
{
  struct sockaddr_un address = { 0 };
  socklen_t length = sizeof address;

  client->wait.id = client->user.id;
  if (getsockname (client->conn.channel.fd, (struct sockaddr *) &address,
                   &length) == 0 &&
      address.sun_family == AF_UNIX && address.sun_path[0] != '\0')
    snprintf (client->wait.hold_path, PROXY_HOLD_PATH, "%.*s.hold",
              (int) sizeof address.sun_path, address.sun_path);
}

bool
client_await_export (struct client *client, const struct nbd_message *option)
{
  const uint8_t *bytes = buffer_input_bytes (&client->conn.input), *name;
  size_t length;

  if (nbd_server_needs_list (&client->conn.nbd, option))
    return ask_for_snapshot (client, (const uint8_t *) "", 0);
  if (!nbd_server_needs_export (&client->conn.nbd, option))
    return false;
  name = nbd_server_snapshot (option, bytes, &length);
  if (name != NULL)
    return ask_for_snapshot (client, name, length);
  if (client->clients->snapshots_only)
    client->conn.export.refusal = PROXY_SNAPSHOTS_ONLY;
  if (client->knows_export || client->clients->snapshots_only)
    return false;
  client->stage = CLIENT_WAITS;
  client->wait.done = on_info;
  set_hold_path (client);
  proxy_count_user (client->clients->proxy, &client->user);
  proxy_await_info (client->clients->proxy, &client->wait);
  return true;
}

const struct nbd_export *
client_export (struct client *client, const struct nbd_message *option,
               const struct nbd_list **snapshots)
{
  size_t length;

  *snapshots = NULL;
  if (nbd_server_needs_list (&client->conn.nbd, option))
    *snapshots = client->snapshot->snapshot.list;
  else if (nbd_server_needs_export (&client->conn.nbd, option) &&
           nbd_server_snapshot (
             option, buffer_input_bytes (&client->conn.input), &length) != NULL)
    return &client->snapshot->export;
  return &client->conn.export;
}

/* Drops the cached snapshot lookup unless the client may still need it.  A
 * failed lookup is always dropped, because the snapshot may exist next time.
 */
void
client_answered (struct client *client, const struct nbd_message *option)
{
  const struct client_snapshot *asked = client->snapshot;
  size_t length;
  bool is_chosen = client->conn.nbd.phase == NBD_SERVING &&
    nbd_server_snapshot (option, buffer_input_bytes (&client->conn.input),
                         &length) != NULL;

  if (asked == NULL)
    return;
  if (is_chosen)
    client->conn.export = asked->export;
  else if (client->conn.nbd.phase == NBD_SERVING ||
           asked->snapshot.name[0] == '\0' || asked->export.refusal != NULL)
    drop_snapshot (client);
}

void
client_cancel_export (struct client *client, bool waits)
{
  if (waits && (client->snapshot == NULL || client->snapshot->answered))
    proxy_cancel_wait (client->clients->proxy, &client->wait);
  drop_snapshot (client);
}

struct proxy_snapshot *
client_current_snapshot (const struct client *client)
{
  return client->snapshot != NULL ? &client->snapshot->snapshot : NULL;
}

void
client_save_snapshot (const struct client *client, struct handover *handover)
{
  const struct proxy_snapshot *snapshot = &client->snapshot->snapshot;
  size_t name = strlen (snapshot->name);
  size_t description = strlen (snapshot->description);

  handover_put (handover, name);
  handover_put_bytes (handover, snapshot->name, name);
  handover_put (handover, description);
  handover_put_bytes (handover, snapshot->description, description);
}

static bool
load_text (struct handover *handover, char *text, size_t size)
{
  uint64_t length = handover_get (handover);

  if (length >= size)
    return false;
  handover_get_bytes (handover, text, length);
  return !handover->failed;
}

bool
client_load_snapshot (struct client *client, struct handover *handover)
{
  struct client_snapshot *asked = calloc (1, sizeof *asked);
  struct proxy_snapshot *snapshot = &asked->snapshot;

  if (asked == NULL)
    return false;
  if (!load_text (handover, snapshot->name, sizeof snapshot->name) ||
      !load_text (handover, snapshot->description,
                  sizeof snapshot->description)) {
    free (asked);
    return false;
  }
  asked->client = client;
  asked->is_open = asked->answered = snapshot->known = true;
  snapshot->info.payload_max_bytes = UPSTREAM_PAYLOAD_MAX;
  client->snapshot = asked;
  proxy_open_snapshot (client->clients->proxy, snapshot);
  return true;
}
