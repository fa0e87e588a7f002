/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * zeros.h: tests whether a buffer is all zeros.
 */
#ifndef DUET_CORE_ZEROS_H
#define DUET_CORE_ZEROS_H

#include <stddef.h>
#include <string.h>

static inline bool
is_zeros (const void *data, size_t length)
{
  const char *bytes = data;

  return length == 0 ||
    (bytes[0] == 0 && memcmp (bytes, bytes + 1, length - 1) == 0);
}

#endif /* DUET_CORE_ZEROS_H */
