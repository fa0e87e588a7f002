/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-names.h: compares the names of hosts.
 */
#ifndef DUET_HOST_NAMES_H
#define DUET_HOST_NAMES_H

#include <string.h>
#include <strings.h>

/* Do A and B name the same host?  Their domains and their case are ignored. */
static inline bool
names_is_host (const char *a, const char *b)
{
  size_t length = strcspn (a, ".");

  return length == strcspn (b, ".") && strncasecmp (a, b, length) == 0;
}

#endif /* DUET_HOST_NAMES_H */
