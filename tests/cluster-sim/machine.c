/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * machine.c: replaces the clock, the identity of a host, and the calls whose
 * effect the simulator does not model.
 */
#include <fcntl.h>
#include <netdb.h>
#include <pwd.h>
#include <sys/fsuid.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <time.h>

#include "system.h"

WRAP (int, clock_gettime, clockid_t clock, struct timespec *now)
{
  uint64_t ms = world.now_ms;

  if (clock != CLOCK_REALTIME)
    ms -= running->host->booted_ms - SECOND;
  *now = (struct timespec){ (time_t) (ms / SECOND),
                            (long) (ms % SECOND) * 1000000 };
  return 0;
}

WRAP (time_t, time, time_t *unused UNUSED)
{
  return (time_t) (world.now_ms / SECOND);
}

/* Longer sleeps are allowed, and make the loops that poll cheaper. */
WRAP (void, run_sleep_ms, uint64_t ms)
{
  process_sleep (MAX (ms, 50 + pick (500)));
}

WRAP (uint32_t, arc4random, void)
{
  return (uint32_t) splitmix_next (&world.random);
}

WRAP (uint32_t, arc4random_uniform, uint32_t count)
{
  return pick (count);
}

WRAP (int, gethostname, char *name, size_t size)
{
  snprintf (name, size, "%s", running->host->name);
  return 0;
}

/* The variables of the user must not change a run. */
WRAP (char *, getenv, const char *name UNUSED)
{
  return NULL;
}

/* ---------------------------------------------------------- without effect */

#define SUCCEEDS(name, ...)     \
  WRAP (int, name, __VA_ARGS__) \
  {                             \
    return 0;                   \
  }
#define FAILS(name, ...)         \
  WRAP (int, name, __VA_ARGS__)  \
  {                              \
    return system_fail (ENOSYS); \
  }

SUCCEEDS (atexit, void (*function) (void) UNUSED)
SUCCEEDS (chmod, const char *path UNUSED, mode_t mode UNUSED)
SUCCEEDS (fchmod, int fd UNUSED, mode_t mode UNUSED)
SUCCEEDS (fchown, int fd UNUSED, uid_t user UNUSED, gid_t group UNUSED)
SUCCEEDS (fcntl, int fd UNUSED, int command UNUSED, ...)
SUCCEEDS (futimens, int fd UNUSED, const struct timespec times[2] UNUSED)
SUCCEEDS (isatty, int fd UNUSED)
SUCCEEDS (posix_fadvise, int fd UNUSED, off_t offset UNUSED,
          off_t length UNUSED, int advice UNUSED)
SUCCEEDS (setfsgid, gid_t group UNUSED)
SUCCEEDS (setfsuid, uid_t user UNUSED)
SUCCEEDS (setsockopt, int fd UNUSED, int level UNUSED, int name UNUSED,
          const void *value UNUSED, socklen_t size UNUSED)

/* No code may reach the real network, or start a real process. */
FAILS (socket, int domain UNUSED, int type UNUSED, int protocol UNUSED)
FAILS (getaddrinfo, const char *host UNUSED, const char *service UNUSED,
       const struct addrinfo *hints UNUSED, struct addrinfo **found UNUSED)
FAILS (fork, void)
FAILS (dup, int fd UNUSED)
FAILS (dup2, int fd UNUSED, int other UNUSED)
/* No folder is a mount point. */
FAILS (statx, int folder UNUSED, const char *path UNUSED, int flags UNUSED,
       unsigned mask UNUSED, struct statx *status UNUSED)

WRAP (struct passwd *, getpwnam, const char *name UNUSED)
{
  return NULL;
}

WRAP (int, nbd_device_detach, const char *volume UNUSED, bool force UNUSED)
{
  return EXIT_NO_VOLUME;
}

/* etcd is one service here, so its members need no checks or care.  These
 * functions ignore their arguments, and return nothing or NULL.
 */
#define OMITS(name)           \
  void *__wrap_##name (void); \
  void *__wrap_##name (void)  \
  {                           \
    return NULL;              \
  }

OMITS (vote_check)
OMITS (members_watch)
OMITS (etcd_move_continue)
OMITS (catch_up_run)
OMITS (etcd_check_members)
OMITS (etcd_check_writes)
OMITS (overview_find_silent)
