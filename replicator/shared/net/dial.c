/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * dial.c: connects to a host that may have several addresses.
 */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "dial.h"

enum {
  HEAD_START_MIN_MS = 10, /* shortest time before the next address is tried */
  HEAD_START_MAX_MS = 250,
};

void
dial_begin (struct dial *dial, const struct lookup_address *addresses,
            size_t count, uint64_t until_ms)
{
  memset (dial, 0, sizeof *dial);
  dial->count = count;
  dial->until_ms = until_ms;
  for (size_t i = 0; i < count; i++)
    dial->tries[i] = (struct dial_try){ .address = addresses[i], .fd = -1 };
}

static size_t
count_of (const struct dial *dial, enum try_stage stage)
{
  size_t count = 0;

  for (size_t i = 0; i < dial->count; i++)
    count += dial->tries[i].stage == stage;
  return count;
}

static void
end_try (struct dial_try *try, int error)
{
  if (try->fd != -1)
    close (try->fd);
  try->fd = -1;
  try->stage = TRY_ENDED;
  try->error = error;
  try->why = error != 0 ? strerrordesc_np (error) : NULL;
}

static void
start (struct dial_try *try, int max_segment)
{
  int one = 1;

  try->fd = socket (try->address.sockaddr.ss_family,
                    SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  try->stage = TRY_CONNECTING;
  if (try->fd == -1) {
    end_try (try, errno);
    return;
  }
  setsockopt (try->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
  if (max_segment != 0)
    setsockopt (try->fd, IPPROTO_TCP, TCP_MAXSEG, &max_segment,
                sizeof max_segment);
  if (connect (try->fd, (struct sockaddr *) &try->address.sockaddr,
               try->address.length) == -1 &&
      errno != EINPROGRESS)
    end_try (try, errno);
}

/* Starts to connect to the next address, if there is one and it is due.
 * Returns true if an attempt was started.
 */
static bool
start_next (struct dial *dial, uint64_t now_ms)
{
  size_t left = count_of (dial, TRY_WAITING);
  size_t i = 0;

  if (left == 0 ||
      (now_ms < dial->next_ms && count_of (dial, TRY_CONNECTING) > 0))
    return false;
  while (dial->tries[i].stage != TRY_WAITING)
    i++;
  start (&dial->tries[i], dial->max_segment);

  uint64_t head_start_ms = (dial->until_ms - now_ms) / (2 * left);

  if (head_start_ms < HEAD_START_MIN_MS)
    head_start_ms = HEAD_START_MIN_MS;
  if (head_start_ms > HEAD_START_MAX_MS)
    head_start_ms = HEAD_START_MAX_MS;
  dial->next_ms = now_ms + head_start_ms;
  return true;
}

/* Returns the socket of WINNER, and cancels the other attempts.  Their
 * addresses are tried again if the caller rejects this connection.
 */
static int
take_socket (struct dial *dial, struct dial_try *winner)
{
  int fd = winner->fd;

  winner->fd = -1;
  for (size_t i = 0; i < dial->count; i++)
    if (dial->tries[i].stage == TRY_CONNECTING) {
      end_try (&dial->tries[i], 0);
      dial->tries[i].stage = TRY_WAITING;
    }
  winner->stage = TRY_CONNECTED;
  winner->connected = true;
  return fd;
}

/* Checks the sockets.  Returns one that is connected, or NULL. */
static struct dial_try *
find_connected (struct dial *dial)
{
  struct pollfd polls[LOOKUP_ADDRESSES];

  dial_polls (dial, polls);
  if (poll (polls, LOOKUP_ADDRESSES, 0) <= 0)
    return NULL;
  for (size_t i = 0; i < dial->count; i++) {
    socklen_t length = sizeof (int);
    int error = 0;

    if (polls[i].revents == 0)
      continue;
    getsockopt (polls[i].fd, SOL_SOCKET, SO_ERROR, &error, &length);
    if (error == 0)
      return &dial->tries[i];
    end_try (&dial->tries[i], error);
  }
  return NULL;
}

int
dial_advance (struct dial *dial)
{
  uint64_t now_ms = clock_ms ();
  struct dial_try *connected;

  do {
    connected = find_connected (dial);
    if (connected != NULL)
      return take_socket (dial, connected);
  } while (now_ms < dial->until_ms && start_next (dial, now_ms));
  errno = EINPROGRESS;
  if (now_ms < dial->until_ms && count_of (dial, TRY_CONNECTING) > 0)
    return -1;
  dial_end (dial);
  errno = ETIMEDOUT;
  return -1;
}

void
dial_reject (struct dial *dial, const char *why)
{
  for (size_t i = 0; i < dial->count; i++)
    if (dial->tries[i].stage == TRY_CONNECTED) {
      end_try (&dial->tries[i], 0);
      dial->tries[i].why = why;
    }
}

void
dial_polls (const struct dial *dial, struct pollfd polls[LOOKUP_ADDRESSES])
{
  for (size_t i = 0; i < LOOKUP_ADDRESSES; i++)
    polls[i] = (struct pollfd){
      .fd = i < dial->count ? dial->tries[i].fd : -1,
      .events = POLLOUT,
    };
}

uint64_t
dial_wake_ms (const struct dial *dial)
{
  return count_of (dial, TRY_WAITING) > 0 && dial->next_ms < dial->until_ms
    ? dial->next_ms
    : dial->until_ms;
}

bool
dial_has_more (const struct dial *dial)
{
  return count_of (dial, TRY_WAITING) > 0;
}

/* How far an attempt got.  A refusal proves that the host is running. */
enum { RANK_SILENT, RANK_ERROR, RANK_REFUSED, RANK_CONNECTED };

static int
rank (const struct dial_try *try)
{
  if (try->connected)
    return RANK_CONNECTED;
  if (try->why == NULL)
    return RANK_SILENT;
  return try->error == ECONNREFUSED ? RANK_REFUSED : RANK_ERROR;
}

bool
dial_is_refused (const struct dial *dial)
{
  for (size_t i = 0; i < dial->count; i++)
    if (rank (&dial->tries[i]) != RANK_REFUSED)
      return false;
  return dial->count > 0;
}

const struct dial_try *
dial_best (const struct dial *dial)
{
  const struct dial_try *best = NULL;

  for (size_t i = 0; i < dial->count; i++)
    if (best == NULL || rank (&dial->tries[i]) > rank (best))
      best = &dial->tries[i];
  return best;
}

void
dial_end (struct dial *dial)
{
  for (size_t i = 0; i < dial->count; i++)
    if (dial->tries[i].stage == TRY_CONNECTING)
      end_try (&dial->tries[i], 0);
}
