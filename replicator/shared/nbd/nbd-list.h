/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-list.h: the exports of several servers, without duplicates.
 *
 * Each list entry is encoded as in a reply to NBD_OPT_LIST: the length of the
 * export's name, the name, and the description.  This module makes no system
 * calls.
 */
#ifndef DUET_NBD_LIST_H
#define DUET_NBD_LIST_H

#include <stddef.h>
#include <stdint.h>

enum { NBD_LIST_MAX = 256 << 10 };

struct nbd_list {
  size_t count; /* how many bytes are used */
  uint8_t bytes[NBD_LIST_MAX];
};

/* Adds the export in DATA, unless its name is in the list.  Ignores it if there
 * is no room.  Returns false if DATA is invalid.
 */
bool nbd_list_add (struct nbd_list *list, const uint8_t *data, size_t length);

/* Returns the next export and sets *LENGTH, or returns NULL at the end.  *AT is
 * the iteration cursor; set it to 0 before the first call.
 */
const uint8_t *nbd_list_next (const struct nbd_list *list, size_t *at,
                              size_t *length);

#endif /* DUET_NBD_LIST_H */
