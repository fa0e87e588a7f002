/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * machine.c: replaces the clock, the identity of a host, and the calls whose
 * effect the simulator does not model.
 */
#include <fcntl.h>
#include <netdb.h>
#include <pthread.h>
#include <pwd.h>
#include <sys/fsuid.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/xattr.h>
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
  uint64_t least_ms = 50 + pick (500) + MIN (50 * running->sleeps, 2 * SECOND);

  running->sleeps++;
  process_sleep (MAX (ms, least_ms));
}

WRAP (uint32_t, arc4random, void)
{
  return (uint32_t) splitmix_next (&world.random);
}

WRAP (uint32_t, arc4random_uniform, uint32_t count)
{
  return pick (count);
}

WRAP (void, arc4random_buf, void *bytes, size_t size)
{
  for (size_t i = 0; i < size; i++)
    ((uint8_t *) bytes)[i] = (uint8_t) pick (256);
}

WRAP (int, gethostname, char *name, size_t size)
{
  snprintf (name, size, "%s", running->host->name);
  return 0;
}

WRAP (pid_t, getpid, void)
{
  return running->pid;
}

/* duetctl binds a socket to test whether this host has an address.  No code may
 * reach the real network.
 */
WRAP (int, getaddrinfo, const char *host, const char *service,
      const struct addrinfo *hints UNUSED, struct addrinfo **found)
{
  static struct addrinfo own;

  *found = &own;
  return service == NULL && is_word (host, running->host->address) ? 0
                                                                   : EAI_FAIL;
}

WRAP (void, freeaddrinfo, struct addrinfo *found UNUSED)
{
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
SUCCEEDS (bind, int fd UNUSED, __CONST_SOCKADDR_ARG address UNUSED,
          socklen_t size UNUSED)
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
/* The threads only send heartbeats, or print the present step. */
SUCCEEDS (pthread_create, pthread_t *thread UNUSED,
          const pthread_attr_t *attributes UNUSED, void *(*run) (void *) UNUSED,
          void *argument UNUSED)
SUCCEEDS (pthread_detach, pthread_t thread UNUSED)

/* The disks have no extended attributes. */
FAILS (lsetxattr, const char *path UNUSED, const char *name UNUSED,
       const void *value UNUSED, size_t size UNUSED, int flags UNUSED)

WRAP (ssize_t, lgetxattr, const char *path UNUSED, const char *name UNUSED,
      void *value UNUSED, size_t size UNUSED)
{
  return system_fail (ENOSYS);
}

/* No code may reach the real network, or start a real process. */
FAILS (socket, int domain UNUSED, int type UNUSED, int protocol UNUSED)
FAILS (fork, void)
FAILS (dup, int fd UNUSED)
FAILS (dup2, int fd UNUSED, int other UNUSED)

WRAP (struct passwd *, getpwnam, const char *name UNUSED)
{
  return NULL;
}

WRAP (int, nbd_device_detach, const char *volume UNUSED, bool force UNUSED)
{
  return EXIT_NO_VOLUME;
}

WRAP (uid_t, geteuid, void)
{
  return 0;
}
