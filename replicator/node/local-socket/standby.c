/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * standby.c: lets the loop's thread carry out a write itself.
 *
 * At depth 1, one thread can receive the request, send the frame, write the
 * data, receive the acknowledgement and reply.  That thread may wait for the
 * disk or the peer.  So a second thread stands by, and continues the loop as
 * soon as anything else happens.  The two threads then keep their new roles.
 */
#include <errno.h>
#include <sys/epoll.h>

#include "local-internal.h"

static bool
watch (const struct local *local, int fd, uint32_t events)
{
  struct epoll_event event = { .events = events };

  return epoll_ctl (local->standby_fd, EPOLL_CTL_MOD, fd, &event) == 0 ||
    (errno == ENOENT &&
     epoll_ctl (local->standby_fd, EPOLL_CTL_ADD, fd, &event) == 0);
}

bool
local_init_standby (struct local *local)
{
  local->standby_fd = epoll_create1 (EPOLL_CLOEXEC);
  return local->standby_fd != -1 &&
    watch (local, local->kick, EPOLLIN | EPOLLET) &&
    watch (local, local->listener.fd, EPOLLIN | EPOLLET);
}

bool
local_run_alone (struct local_client *client, struct engine_call *call)
{
  struct local *local = client->local;
  int fd = client->conn.channel.fd;

  if (local->is_in_call || local->has_events ||
      !watch (local, fd, EPOLLIN | EPOLLONESHOT))
    return false;
  local->is_in_call = true;
  pthread_mutex_unlock (&local->mutex);
  engine_run_call (call);
  /* The request that follows the answer must not wake the second thread. */
  watch (local, fd, EPOLLONESHOT);
  local_on_done (local, call);
  pthread_mutex_lock (&local->mutex);
  local->is_in_call = false;
  return true;
}

void
local_stand_by (struct local *local)
{
  struct epoll_event event;

  pthread_mutex_unlock (&local->mutex);
  epoll_wait (local->standby_fd, &event, 1, -1);
  pthread_mutex_lock (&local->mutex);
  local->has_events = true;
  if (local->is_in_call)
    local->leader = pthread_self ();
}
