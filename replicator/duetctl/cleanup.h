/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * cleanup.h: releases a variable at the end of its scope.
 * The variable needs an initial value.  Closing a file does not change errno.
 */
#ifndef DUET_DUETCTL_CLEANUP_H
#define DUET_DUETCTL_CLEANUP_H

#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <unistd.h>

#include "conf/volumes.h"

#define CLEANUP_FREE    __attribute__ ((cleanup (cleanup_free)))
#define CLEANUP_CLOSE   __attribute__ ((cleanup (cleanup_close)))
#define CLEANUP_CONF    __attribute__ ((cleanup (cleanup_conf)))
#define CLEANUP_GLOB    __attribute__ ((cleanup (globfree)))
#define CLEANUP_VOLUMES __attribute__ ((cleanup (volumes_free)))

static inline void
cleanup_free (void *pointer)
{
  free (*(void **) pointer);
}

static inline void
cleanup_close (const int *fd)
{
  int error = errno;

  if (*fd != -1)
    close (*fd);
  errno = error;
}

static inline void
cleanup_conf (struct volume_conf **conf)
{
  conf_free (*conf);
}

#endif /* DUET_DUETCTL_CLEANUP_H */
