/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-handshake.c: the NBD handshake of a client.
 */
#include <assert.h>
#include <string.h>

#include "nbd-handshake.h"

enum {
  ANSWER_BYTES = 20, /* size of the header of an option reply */
  EXTENTS_NAME = sizeof NBD_EXTENTS_NAME - 1,
};

enum nbd_handshake_progress
nbd_handshake_greeting (const uint8_t *bytes, size_t count)
{
  if (count >= 8 && nbd_get (bytes, 8) != NBD_MAGIC)
    return NBD_HANDSHAKE_BROKEN;
  if (count >= 16 && nbd_get (bytes + 8, 8) != NBD_IHAVEOPT)
    return NBD_HANDSHAKE_OLD;
  if (count < NBD_GREETING_BYTES)
    return NBD_HANDSHAKE_PART;
  return nbd_get (bytes + 16, 2) & NBD_FLAG_FIXED_NEWSTYLE ? NBD_HANDSHAKE_DONE
                                                           : NBD_HANDSHAKE_OLD;
}

/* ---------------------------------------------------------------- options */

size_t
nbd_handshake_flags (uint8_t *at)
{
  nbd_put (at, NBD_FLAG_FIXED_NEWSTYLE | NBD_FLAG_NO_ZEROES, 4);
  return 4;
}

static uint8_t *
put_option (uint8_t *at, uint32_t option, size_t length)
{
  at = nbd_put (at, NBD_IHAVEOPT, 8);
  at = nbd_put (at, option, 4);
  return nbd_put (at, length, 4);
}

static uint8_t *
put_text (uint8_t *at, const char *text, size_t length)
{
  at = nbd_put (at, length, 4);
  memcpy (at, text, length);
  return at + length;
}

size_t
nbd_handshake_option (struct nbd_handshake *handshake, uint32_t option,
                      uint8_t *at)
{
  handshake->option = option;
  return (size_t) (put_option (at, option, 0) - at);
}

size_t
nbd_handshake_go (struct nbd_handshake *handshake, const char *name,
                  uint8_t *at)
{
  size_t length = strlen (name);
  uint8_t *end = at;

  assert (length < NBD_HANDSHAKE_NAME_MAX);
  handshake->option = NBD_OPT_GO;
  end = put_option (end, NBD_OPT_STRUCTURED_REPLY, 0);
  end = put_option (end, NBD_OPT_SET_META_CONTEXT, 12 + length + EXTENTS_NAME);
  end = put_text (end, name, length);
  end = nbd_put (end, 1, 4); /* number of contexts */
  end = put_text (end, NBD_EXTENTS_NAME, EXTENTS_NAME);
  end = put_option (end, NBD_OPT_GO, 4 + length + 6);
  end = put_text (end, name, length);
  end = nbd_put (end, 2, 2); /* number of information requests */
  end = nbd_put (end, NBD_INFO_DESCRIPTION, 2);
  end = nbd_put (end, NBD_INFO_BLOCK_SIZE, 2);
  assert (end <= at + NBD_HANDSHAKE_SENT_MAX);
  return (size_t) (end - at);
}

size_t
nbd_handshake_info (const char *name, uint8_t *at)
{
  size_t length = strlen (name);
  uint8_t *end = put_option (at, NBD_OPT_INFO, 4 + length + 4);

  assert (length < NBD_HANDSHAKE_NAME_MAX);
  end = put_text (end, name, length);
  end = nbd_put (end, 1, 2); /* number of information requests */
  end = nbd_put (end, NBD_INFO_DESCRIPTION, 2);
  return (size_t) (end - at);
}

/* ---------------------------------------------------------------- answers */

/* Copies the description of the export.  The server may describe several
 * exports; the first description counts.
 */
static void
take_description (struct nbd_handshake *handshake, const uint8_t *text,
                  size_t length)
{
  if (length >= sizeof handshake->description)
    length = sizeof handshake->description - 1;
  if (handshake->description[0] != '\0' || length == 0)
    return;
  memcpy (handshake->description, text, length);
  handshake->description[length] = '\0';
}

/* Reads information about the export.  Returns false if DATA is too short. */
static bool
take_info (struct nbd_handshake *handshake, const uint8_t *data, size_t length)
{
  uint64_t kind = length >= 2 ? nbd_get (data, 2) : NBD_INFO_EXPORT;

  if (kind == NBD_INFO_DESCRIPTION)
    take_description (handshake, data + 2, length - 2);
  else if (kind == NBD_INFO_EXPORT) {
    if (length != 12)
      return false;
    handshake->size_bytes = nbd_get (data + 2, 8);
    handshake->flags = (uint16_t) nbd_get (data + 10, 2);
  }
  else if (kind == NBD_INFO_BLOCK_SIZE) {
    if (length != 14)
      return false;
    handshake->block_min = (uint32_t) nbd_get (data + 2, 4);
    handshake->block_max = (uint32_t) nbd_get (data + 10, 4);
  }
  return true;
}

/* Parses one entry of the reply to NBD_OPT_LIST.  DATA contains the length of
 * the export's name, followed by the name and the description.
 */
static bool
take_export (struct nbd_handshake *handshake, const uint8_t *data,
             size_t length)
{
  size_t name = length >= 4 ? nbd_get (data, 4) : SIZE_MAX;

  if (length < 4 || name > length - 4)
    return false;
  take_description (handshake, data + 4 + name, length - 4 - name);
  return handshake->list == NULL ||
    nbd_list_add (handshake->list, data, length);
}

enum nbd_handshake_progress
nbd_handshake_parse (struct nbd_handshake *handshake, const uint8_t *bytes,
                     size_t count, size_t *size)
{
  const uint8_t *data = bytes + ANSWER_BYTES;
  uint32_t option, type;
  size_t length;
  bool is_good = true;

  if (count >= 8 && nbd_get (bytes, 8) != NBD_REPLY_MAGIC)
    return NBD_HANDSHAKE_BROKEN;
  if (count < ANSWER_BYTES)
    return NBD_HANDSHAKE_PART;
  option = (uint32_t) nbd_get (bytes + 8, 4);
  type = (uint32_t) nbd_get (bytes + 12, 4);
  length = nbd_get (bytes + 16, 4);
  if (length > NBD_HANDSHAKE_ANSWER_MAX - ANSWER_BYTES)
    return NBD_HANDSHAKE_BROKEN;
  if (count < ANSWER_BYTES + length)
    return NBD_HANDSHAKE_PART;
  *size = ANSWER_BYTES + length;

  if (type & NBD_REP_ERROR_BIT) {
    handshake->error = type;
    return option == handshake->option ? NBD_HANDSHAKE_REFUSED
                                       : NBD_HANDSHAKE_NEXT;
  }
  switch (type) {
  case NBD_REP_ACK:
    handshake->has_arena |= option == NBD_OPT_DUET_ARENA;
    if (option != handshake->option)
      return NBD_HANDSHAKE_NEXT;
    /* The server must send NBD_INFO_EXPORT before it acknowledges GO. */
    return option == NBD_OPT_GO && !(handshake->flags & NBD_FLAG_HAS_FLAGS)
      ? NBD_HANDSHAKE_BROKEN
      : NBD_HANDSHAKE_DONE;
  case NBD_REP_INFO: is_good = take_info (handshake, data, length); break;
  case NBD_REP_SERVER: is_good = take_export (handshake, data, length); break;
  case NBD_REP_META_CONTEXT: handshake->has_extents = true; break;
  default: is_good = false; break;
  }
  return is_good ? NBD_HANDSHAKE_NEXT : NBD_HANDSHAKE_BROKEN;
}
