/* SPDX-License-Identifier: BSD-3-Clause */
/* nbd-list.c: a merged list of the exports of several servers.  Each entry is
 * preceded by its 4-byte length.
 */
#include <string.h>

#include "nbd-list.h"
#include "nbd-protocol.h"

enum { NUMBER = 4 };

const uint8_t *
nbd_list_next (const struct nbd_list *list, size_t *at, size_t *length)
{
  const uint8_t *export = list->bytes + *at + NUMBER;

  if (*at == list->count)
    return NULL;
  *length = nbd_get (list->bytes + *at, NUMBER);
  *at += NUMBER + *length;
  return export;
}

static bool
has_name (const struct nbd_list *list, const uint8_t *data, size_t name)
{
  const uint8_t *export;
  size_t at = 0, length;

  while ((export = nbd_list_next (list, &at, &length)) != NULL)
    if (length >= NUMBER + name && memcmp (export, data, NUMBER + name) == 0)
      return true;
  return false;
}

bool
nbd_list_add (struct nbd_list *list, const uint8_t *data, size_t length)
{
  size_t name = length >= NUMBER ? nbd_get (data, NUMBER) : SIZE_MAX;
  uint8_t *end = list->bytes + list->count;

  if (length < NUMBER || name > length - NUMBER)
    return false;
  if (length > NBD_LIST_MAX - NUMBER ||
      list->count > NBD_LIST_MAX - NUMBER - length ||
      has_name (list, data, name))
    return true;
  memcpy (nbd_put (end, length, NUMBER), data, length);
  list->count += NUMBER + length;
  return true;
}
