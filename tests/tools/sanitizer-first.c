/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sanitizer-first.c: starts ASan or TSan in a process that is not
 * sanitized itself, before any other library's constructor runs.
 *
 * nbdkit gets the runtime by LD_PRELOAD.  The runtime would then start
 * itself at the first call it intercepts, which is in the middle of a
 * newlocale of libp11-kit's constructor.  glibc's lock of the locales
 * comes out of that broken, and nbdkit hangs in the freelocale at its
 * end.  The linker flag initfirst (see the Makefile) runs this
 * constructor before all others.
 *
 * Preloaded into nbdkit by tests/e2e/lib/functions.sh; never part of a program.
 */
#include <dlfcn.h>
#include <semaphore.h>

#ifdef __SANITIZE_THREAD__
#define INIT __tsan_init

void __tsan_acquire (void *address);

/* TSan knows sem_post and sem_wait, but not this function.  It would report a
 * race between the thread that posts and the one that waits.
 */
__attribute__ ((visibility ("default"))) int
sem_clockwait (sem_t *sem, clockid_t clock, const struct timespec *until)
{
  __typeof__ (sem_clockwait) *real;
  int r;

  *(void **) &real = dlsym (RTLD_NEXT, "sem_clockwait");
  r = real (sem, clock, until);
  if (r == 0)
    __tsan_acquire (sem);
  return r;
}
#else
#define INIT __asan_init
#endif

void INIT (void);

__attribute__ ((constructor)) static void
start_sanitizer (void)
{
  INIT ();
}
