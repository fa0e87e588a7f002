/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * upstream.c: opens an NBD connection to a node: connects, does the NBD
 * handshake, with TLS if the URI says so, and opens the export.
 */
#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "nbd/nbd-client.h"
#include "net/descriptors.h"
#include "tls-files.h"
#include "upstream.h"

enum {
  EXTENTS_MAX = 65536,
  WAIT_MAX = 16,
  RECEIVED_MAX = 256 << 10, /* limit for data before the connection is ready */
};

/* ---------------------------------------------------------------- failures */

/* Fails the connection attempt with a message.  An earlier message is not
 * overwritten.
 */
__attribute__ ((format (printf, 2, 3))) static void
fail (struct opening *opening, const char *format, ...)
{
  va_list arguments;

  va_start (arguments, format);
  if (opening->message[0] == '\0')
    vsnprintf (opening->message, sizeof opening->message, format, arguments);
  va_end (arguments);
  opening->stage = opening->stage > UPSTREAM_NEGOTIATING ? UPSTREAM_REFUSED
                                                         : UPSTREAM_UNREACHABLE;
}

/* Fails the connection attempt after a disconnect.  WHY is the reason, or NULL
 * if the node closed the connection.
 */
static void
fail_ended (struct opening *opening, const char *why)
{
  /* If nbdkit has too many connections or is shutting down, it closes a new
   * connection without an explanation.
   */
  if (opening->stage == UPSTREAM_GREETING)
    why =
      "it closes the connection before the handshake: it is shutting down, or "
      "at its connection limit; see its status and log";
  fail (opening, "%s", why != NULL ? why : "it hung up");
}

/* Fails the connection attempt because the node refused an NBD option. */
static void
refuse (struct opening *opening)
{
  uint32_t error = opening->handshake.error;

  if (opening->stage == UPSTREAM_STARTTLS)
    fail (opening, "it has no TLS, which node=nbds:// asks for");
  else if (error == NBD_REP_ERR_TLS_REQD)
    fail (opening, "it requires TLS: write node=nbds://");
  else if (error == NBD_REP_ERR_UNKNOWN)
    fail (opening, "does not serve");
  else
    fail (opening, "it refuses the export with the NBD error %u",
          error & ~NBD_REP_ERROR_BIT);
}

/* ------------------------------------------------------------------- steps */

/* Sends data.  The socket of a new connection always has room for it.  If
 * sending fails, this function reads from the socket once to learn the reason,
 * for example a TLS alert.
 */
static void
send_bytes (struct opening *opening, const uint8_t *bytes, size_t length)
{
  const struct iovec iov = { (void *) (uintptr_t) bytes, length };
  const char *why;
  uint8_t byte;

  if (channel_send (&opening->channel, &iov, 1) == (ssize_t) length &&
      !channel_has_unsent (&opening->channel))
    return;
  if (channel_receive (&opening->channel, &byte, 1, &why) != -1 || errno == 0)
    why = NULL;
  fail_ended (opening, why);
}

static void
connect_step (struct opening *opening)
{
  const struct dial_try *best;

  opening->channel.fd = dial_advance (&opening->dial);
  if (opening->channel.fd != -1)
    opening->stage = UPSTREAM_GREETING;
  else if (errno != EINPROGRESS) {
    best = dial_best (&opening->dial);
    fail (opening, "%s",
          best != NULL && best->why != NULL ? best->why : "no answer in time");
  }
}

static void
secure_step (struct opening *opening)
{
  const char *why;

  switch (channel_handshake (&opening->channel, &why)) {
  case CHANNEL_READY: opening->stage = UPSTREAM_NEGOTIATING; break;
  case CHANNEL_AGAIN: break;
  case CHANNEL_ENDED:
    fail (opening, "%s",
          why != NULL ? why : "it hung up during the TLS handshake");
  }
}

static void
start_tls (struct opening *opening)
{
  const struct uri *uri = opening->uri;
  const struct tls_files files = {
    .psk = uri->psk,
    .certificates = uri->certificates,
    .user = uri->user,
    .host = uri->tls_host,
  };
  char error[UPSTREAM_MESSAGE_MAX];

  opening->stage = UPSTREAM_SECURING;
  opening->keys = tls_files_load (&files, true, error, sizeof error);
  if (opening->keys == NULL)
    fail (opening, "%s", error);
  else if (!channel_start_tls (&opening->channel, opening->keys, true))
    fail (opening, "out of memory");
  else
    secure_step (opening);
}

/* Continues after the greeting of the node. */
static void
answer_greeting (struct opening *opening)
{
  uint8_t bytes[NBD_HANDSHAKE_SENT_MAX];
  size_t length = nbd_handshake_flags (bytes);

  if (opening->uri->has_tls)
    length += nbd_handshake_option (&opening->handshake, NBD_OPT_STARTTLS,
                                    bytes + length);
  send_bytes (opening, bytes, length);
  if (opening->stage == UPSTREAM_GREETING)
    opening->stage = opening->uri->has_tls ? UPSTREAM_STARTTLS
                                           : UPSTREAM_NEGOTIATING;
}

/* Parses the received data. */
static enum nbd_handshake_progress
parse (struct opening *opening)
{
  enum nbd_handshake_progress progress = NBD_HANDSHAKE_NEXT;
  size_t size = NBD_GREETING_BYTES;

  if (opening->stage == UPSTREAM_GREETING) {
    progress = nbd_handshake_greeting (opening->bytes, opening->count);
    if (progress == NBD_HANDSHAKE_DONE)
      opening->count -= size;
  }
  while (progress == NBD_HANDSHAKE_NEXT) {
    progress = nbd_handshake_parse (&opening->handshake, opening->bytes,
                                    opening->count, &size);
    if (progress == NBD_HANDSHAKE_PART || progress == NBD_HANDSHAKE_BROKEN)
      return progress;
    opening->count -= size;
    memmove (opening->bytes, opening->bytes + size, opening->count);
  }
  /* Extra bytes after the answer are a protocol error.  After STARTTLS, an
   * attacker could have injected them.
   */
  return progress == NBD_HANDSHAKE_DONE && opening->count > 0
    ? NBD_HANDSHAKE_BROKEN
    : progress;
}

/* Reads from the socket once, then advances the handshake as far as the
 * received bytes allow.  Returns false if nothing has arrived.
 */
static bool
receive_step (struct opening *opening)
{
  const char *why;
  ssize_t received = channel_receive (
    &opening->channel, opening->bytes + opening->count,
    sizeof opening->bytes - opening->count, &why);

  if (received == 0)
    return false;
  if (received == -1) {
    fail_ended (opening, errno != 0 ? why : NULL);
    return true;
  }
  opening->count += (size_t) received;
  opening->received_bytes += (uint32_t) received;
  switch (parse (opening)) {
  case NBD_HANDSHAKE_PART:
  case NBD_HANDSHAKE_NEXT:
    if (opening->received_bytes > RECEIVED_MAX)
      fail (opening, "it sends too many replies in the handshake");
    break;
  case NBD_HANDSHAKE_DONE:
    if (opening->stage == UPSTREAM_GREETING)
      answer_greeting (opening);
    else if (opening->stage == UPSTREAM_STARTTLS)
      start_tls (opening);
    else
      opening->stage = UPSTREAM_READY;
    break;
  case NBD_HANDSHAKE_REFUSED: refuse (opening); break;
  case NBD_HANDSHAKE_OLD:
    fail (opening, "its protocol is too old (no fixed newstyle)");
    opening->stage = UPSTREAM_REFUSED;
    break;
  case NBD_HANDSHAKE_BROKEN: fail (opening, "it broke the NBD protocol");
  }
  return true;
}

static bool
is_in_progress (const struct opening *opening)
{
  return opening->stage < UPSTREAM_READY &&
    opening->stage != UPSTREAM_NEGOTIATING;
}

static void
step (struct opening *opening)
{
  if (opening->stage == UPSTREAM_CONNECTING)
    connect_step (opening);
  else if (opening->stage == UPSTREAM_SECURING)
    secure_step (opening);
  else
    while (is_in_progress (opening) && opening->stage != UPSTREAM_SECURING &&
           receive_step (opening))
      ;
}

/* ----------------------------------------------------------------- opening */

void
upstream_start (struct opening *opening, const struct uri *uri,
                const struct resolver_result *addresses, int max_segment,
                uint64_t until_ms)
{
  memset (opening, 0, offsetof (struct opening, bytes));
  opening->message[0] = '\0';
  opening->uri = uri;
  opening->channel = CHANNEL_NONE;
  dial_begin (&opening->dial, addresses->addresses, addresses->count, until_ms);
  opening->dial.max_segment = max_segment;
  connect_step (opening);
}

void
upstream_offer_arena (struct opening *opening)
{
  uint8_t bytes[NBD_HANDSHAKE_SENT_MAX];
  int fd;

  opening->arena = arena_new (&fd);
  if (opening->arena == NULL)
    return;
  /* If the connection has ended, upstream_go reports that. */
  descriptors_send (
    opening->channel.fd, bytes,
    nbd_handshake_option (&opening->handshake, NBD_OPT_DUET_ARENA, bytes), &fd,
    1);
  close (fd);
}

void
upstream_go (struct opening *opening, const char *name)
{
  uint8_t bytes[NBD_HANDSHAKE_SENT_MAX];

  assert (opening->stage == UPSTREAM_NEGOTIATING);
  opening->stage = UPSTREAM_OPENING;
  send_bytes (opening, bytes,
              nbd_handshake_go (&opening->handshake, name, bytes));
}

/* Stores the descriptors to poll in the array FDS, and returns their count. */
static size_t
list_fds (const struct opening *opening, struct pollfd *fds, uint64_t *wake_ms)
{
  uint64_t next_ms;

  if (!is_in_progress (opening))
    return 0;
  if (opening->stage != UPSTREAM_CONNECTING) {
    fds[0] = (struct pollfd){ .fd = opening->channel.fd, .events = POLLIN };
    if (channel_has_unsent (&opening->channel))
      fds[0].events |= POLLOUT;
    return 1;
  }
  dial_polls (&opening->dial, fds);
  next_ms = dial_wake_ms (&opening->dial);
  if (next_ms < *wake_ms)
    *wake_ms = next_ms;
  return LOOKUP_ADDRESSES;
}

static int
ms_left (uint64_t until_ms)
{
  uint64_t now_ms = clock_ms ();

  if (now_ms >= until_ms)
    return 0;
  return until_ms - now_ms > INT_MAX ? INT_MAX : (int) (until_ms - now_ms);
}

bool
upstream_wait (struct opening *openings, size_t count, int cancel_fd,
               uint64_t until_ms)
{
  struct pollfd fds[WAIT_MAX * LOOKUP_ADDRESSES + 1];
  uint64_t wake_ms = until_ms;
  size_t lengths[WAIT_MAX], total = 1;
  bool has_events;
  int ready;

  assert (count <= WAIT_MAX);
  fds[0] = (struct pollfd){ .fd = cancel_fd, .events = POLLIN };
  for (size_t i = 0; i < count; i++) {
    lengths[i] = list_fds (&openings[i], fds + total, &wake_ms);
    total += lengths[i];
  }
  ready = poll (fds, total, ms_left (wake_ms));
  if (ready == -1)
    return errno == EINTR;
  if (fds[0].revents != 0 || (ready == 0 && clock_ms () >= until_ms))
    return false;
  total = 1;
  for (size_t i = 0; i < count; i++) {
    has_events = openings[i].stage == UPSTREAM_CONNECTING;
    for (size_t j = 0; j < lengths[i]; j++)
      has_events |= fds[total + j].revents != 0;
    total += lengths[i];
    if (has_events)
      step (&openings[i]);
  }
  return true;
}

void
upstream_list (struct opening *opening, struct nbd_list *list)
{
  uint8_t bytes[NBD_HANDSHAKE_SENT_MAX];

  opening->handshake = (struct nbd_handshake){ .list = list };
  opening->stage = UPSTREAM_OPENING;
  send_bytes (opening, bytes,
              nbd_handshake_option (&opening->handshake, NBD_OPT_LIST, bytes));
}

bool
upstream_describe (struct opening *opening, int cancel_fd, uint64_t until_ms,
                   struct export_description *description)
{
  bool is_listed;

  assert (opening->stage == UPSTREAM_REFUSED);
  upstream_list (opening, NULL);
  while (opening->stage == UPSTREAM_OPENING &&
         upstream_wait (opening, 1, cancel_fd, until_ms))
    ;
  is_listed = opening->stage == UPSTREAM_READY;
  opening->stage = UPSTREAM_REFUSED;
  return is_listed &&
    exportname_parse_description (opening->handshake.description, description);
}

static uint32_t
capabilities (const struct nbd_handshake *handshake)
{
  static const struct {
    uint16_t flag;
    uint32_t can;
  } flags[] = {
    { NBD_FLAG_SEND_FLUSH, UPSTREAM_CAN_FLUSH },
    { NBD_FLAG_SEND_FUA, UPSTREAM_CAN_FUA },
    { NBD_FLAG_SEND_TRIM, UPSTREAM_CAN_TRIM },
    { NBD_FLAG_SEND_WRITE_ZEROES, UPSTREAM_CAN_ZERO },
    { NBD_FLAG_SEND_FAST_ZERO, UPSTREAM_CAN_FAST_ZERO },
    { NBD_FLAG_SEND_CACHE, UPSTREAM_CAN_CACHE },
  };
  uint32_t can = 0;

  for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++)
    can |= handshake->flags & flags[i].flag ? flags[i].can : 0;
  can |= handshake->flags & NBD_FLAG_READ_ONLY ? 0 : UPSTREAM_CAN_WRITE;
  return can | (handshake->has_extents ? UPSTREAM_CAN_EXTENTS : 0);
}

static void
fill_info (const struct nbd_handshake *handshake, struct export_info *info)
{
  uint32_t payload = handshake->block_max;

  *info = (struct export_info){
    .size_bytes = handshake->size_bytes,
    .can = capabilities (handshake),
    .is_rotational = (handshake->flags & NBD_FLAG_ROTATIONAL) != 0,
    .is_multi_conn = (handshake->flags & NBD_FLAG_CAN_MULTI_CONN) != 0,
    .block_min_bytes = handshake->block_min > 0 ? handshake->block_min : 1,
    .payload_max_bytes = payload > 0 && payload < UPSTREAM_PAYLOAD_MAX
      ? payload
      : UPSTREAM_PAYLOAD_MAX,
  };
}

bool
upstream_snapshot_info (const struct opening *opening, struct export_info *info)
{
  const struct nbd_handshake *handshake = &opening->handshake;

  assert (opening->stage == UPSTREAM_READY);
  fill_info (handshake, info);
  return exportname_describes_snapshot (handshake->description);
}

bool
upstream_info (const struct opening *opening, struct export_info *info)
{
  const struct nbd_handshake *handshake = &opening->handshake;

  assert (opening->stage == UPSTREAM_READY);
  fill_info (handshake, info);
  if (strncmp (handshake->description, "duet/", 5) != 0)
    return true;
  info->can |= UPSTREAM_IS_DUET;
  return exportname_parse_description (handshake->description,
                                       &info->description);
}

void
upstream_drop (struct opening *opening)
{
  uint8_t bytes[NBD_HANDSHAKE_SENT_MAX];

  dial_end (&opening->dial);
  arena_retire (opening->arena);
  opening->arena = NULL;
  if (opening->channel.fd == -1)
    return;
  if (opening->stage == UPSTREAM_READY &&
      opening->handshake.option == NBD_OPT_GO) {
    nbd_client_disconnect (bytes);
    send_bytes (opening, bytes, NBD_REQUEST_BYTES);
  }
  else if (opening->stage == UPSTREAM_NEGOTIATING ||
           opening->stage == UPSTREAM_READY ||
           opening->stage == UPSTREAM_REFUSED)
    send_bytes (
      opening, bytes,
      nbd_handshake_option (&opening->handshake, NBD_OPT_ABORT, bytes));
  channel_close (&opening->channel);
  tls_files_free (opening->keys);
  opening->keys = NULL;
}

/* ---------------------------------------------------------------- requests */

int
upstream_add_extent (struct upstream_extents *extents, uint32_t length,
                     uint32_t type)
{
  size_t room;
  void *list;

  if (extents->count == EXTENTS_MAX)
    return 0;
  if (extents->count == extents->room) {
    room = extents->room > 0 ? extents->room * 2 : 64;
    list = realloc (extents->list, room * sizeof extents->list[0]);
    if (list == NULL)
      return -1;
    extents->list = list;
    extents->room = room;
  }
  extents->list[extents->count].length = length;
  extents->list[extents->count].type = type;
  extents->count++;
  return 0;
}
