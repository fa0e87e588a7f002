/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-server.c: the server side of NBD.  An export name selects the volume,
 * unless it is the name of a snapshot.
 *
 * If the client has requested structured replies, they are used only for reads
 * and extents.  All other answers are simple replies, which are always allowed.
 */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "exportname.h"
#include "nbd-server.h"

enum {
  OPTION_BYTES = 16, /* size of an option, without its data */
  REPLY_BYTES = 20,  /* size of an answer to an option, without its data */
  ZEROES = 124,      /* zeros that may follow the answer to EXPORT_NAME */
};

static const char extents_name[] = NBD_EXTENTS_NAME;

/* -------------------------------------------------------------- messages */

static enum nbd_parsed
parse_option (const uint8_t *bytes, size_t count, struct nbd_message *message)
{
  message->header = message->size = OPTION_BYTES;
  if (count >= 8 && nbd_get (bytes, 8) != NBD_IHAVEOPT)
    return NBD_BROKEN;
  if (count < OPTION_BYTES)
    return NBD_PART;
  message->option = (uint32_t) nbd_get (bytes + 8, 4);
  message->length = (uint32_t) nbd_get (bytes + 12, 4);
  if (message->length > NBD_OPTION_MAX)
    return NBD_BROKEN;
  message->size += message->length;
  return count < message->size ? NBD_PART : NBD_WHOLE;
}

static enum nbd_parsed
parse_request (const struct nbd_server *server, const uint8_t *bytes,
               size_t count, struct nbd_message *message)
{
  message->header = message->size = NBD_REQUEST_BYTES;
  if (count >= 4 && nbd_get (bytes, 4) != NBD_REQUEST_MAGIC)
    return NBD_BROKEN;
  if (count < NBD_REQUEST_BYTES)
    return NBD_PART;
  message->flags = (uint16_t) nbd_get (bytes + 4, 2);
  message->command = (uint16_t) nbd_get (bytes + 6, 2);
  message->cookie = nbd_get (bytes + 8, 8);
  message->offset = nbd_get (bytes + 16, 8);
  message->length = (uint32_t) nbd_get (bytes + 24, 4);
  if (message->command != NBD_CMD_WRITE)
    return NBD_WHOLE;
  if (message->length > NBD_PAYLOAD_MAX)
    return NBD_BROKEN;
  message->is_in_arena = server->has_arena &&
    (message->flags & NBD_CMD_FLAG_DUET_ARENA) != 0;
  message->size += message->is_in_arena ? NBD_POSITION_BYTES : message->length;
  if (count < message->size)
    return NBD_PART;
  if (message->is_in_arena) {
    message->flags ^= NBD_CMD_FLAG_DUET_ARENA;
    message->position = nbd_get (bytes + NBD_REQUEST_BYTES, NBD_POSITION_BYTES);
  }
  return NBD_WHOLE;
}

enum nbd_parsed
nbd_server_parse (const struct nbd_server *server, const uint8_t *bytes,
                  size_t count, struct nbd_message *message)
{
  memset (message, 0, sizeof *message);
  switch (server->phase) {
  case NBD_CLIENT_FLAGS:
    message->header = message->size = 4;
    if (count < 4)
      return NBD_PART;
    message->length = (uint32_t) nbd_get (bytes, 4);
    /* Only unknown flags are refused.  Old clients, which set neither flag and
     * only open an export by its name, are accepted.
     */
    if (message->length > (NBD_FLAG_FIXED_NEWSTYLE | NBD_FLAG_NO_ZEROES))
      return NBD_BROKEN;
    return NBD_WHOLE;
  case NBD_OPTIONS: return parse_option (bytes, count, message);
  case NBD_SERVING: break;
  }
  return parse_request (server, bytes, count, message);
}

/* --------------------------------------------------------------- options */

/* An answer that is being written. */
struct answer {
  uint32_t option;
  uint8_t *start, *end;
};

/* Writes the header of a reply.  Its data of LENGTH bytes follows. */
static void
put_reply (struct answer *answer, uint32_t type, size_t length)
{
  answer->end = nbd_put (answer->end, NBD_REPLY_MAGIC, 8);
  answer->end = nbd_put (answer->end, answer->option, 4);
  answer->end = nbd_put (answer->end, type, 4);
  answer->end = nbd_put (answer->end, length, 4);
  assert (answer->end + length <= answer->start + NBD_ANSWER_MAX);
}

static void
put_bytes (struct answer *answer, const void *bytes, size_t length)
{
  if (length > 0)
    memcpy (answer->end, bytes, length);
  answer->end += length;
}

void
nbd_server_greeting (uint8_t *at)
{
  at = nbd_put (at, NBD_MAGIC, 8);
  at = nbd_put (at, NBD_IHAVEOPT, 8);
  nbd_put (at, NBD_FLAG_FIXED_NEWSTYLE | NBD_FLAG_NO_ZEROES, 2);
}

static bool
needs_tls_first (const struct nbd_server *server)
{
  return server->tls == NBD_TLS_REQUIRE && !server->secure;
}

static bool
is_snapshot (const uint8_t *name, size_t length)
{
  static const char begin[] = EXPORTNAME_SNAPSHOT;

  return length >= sizeof begin - 1 &&
    memcmp (name, begin, sizeof begin - 1) == 0;
}

/* Returns the export name that the option MESSAGE carries, and sets *LENGTH.
 * Returns NULL if the option is malformed.
 */
static const uint8_t *
export_name (const struct nbd_message *message, const uint8_t *bytes,
             size_t *length)
{
  const uint8_t *name = bytes + message->header;

  *length = message->length;
  if (message->option == NBD_OPT_EXPORT_NAME)
    return name;
  if (message->length < 4 || nbd_get (name, 4) > message->length - 4)
    return NULL;
  *length = nbd_get (name, 4);
  return name + 4;
}

const uint8_t *
nbd_server_snapshot (const struct nbd_message *message, const uint8_t *bytes,
                     size_t *length)
{
  const uint8_t *name = export_name (message, bytes, length);

  return name != NULL && is_snapshot (name, *length) ? name : NULL;
}

bool
nbd_server_needs_list (const struct nbd_server *server,
                       const struct nbd_message *message)
{
  return server->phase == NBD_OPTIONS && !needs_tls_first (server) &&
    message->option == NBD_OPT_LIST && message->length == 0;
}

bool
nbd_server_needs_export (const struct nbd_server *server,
                         const struct nbd_message *message)
{
  return server->phase == NBD_OPTIONS && !needs_tls_first (server) &&
    (message->option == NBD_OPT_EXPORT_NAME || message->option == NBD_OPT_GO ||
     message->option == NBD_OPT_INFO ||
     message->option == NBD_OPT_LIST_META_CONTEXT ||
     message->option == NBD_OPT_SET_META_CONTEXT);
}

/* Returns the transmission flags of EXPORT.  Without structured replies, there
 * is no DF flag for reads.  The protocol allows SEND_FAST_ZERO only together
 * with SEND_WRITE_ZEROES.
 */
static uint16_t
export_flags (const struct nbd_server *server, const struct nbd_export *export)
{
  unsigned flags = export->flags;

  if (!server->structured)
    flags &= ~(unsigned) NBD_FLAG_SEND_DF;
  if (!(flags & NBD_FLAG_SEND_WRITE_ZEROES))
    flags &= ~(unsigned) NBD_FLAG_SEND_FAST_ZERO;
  return (uint16_t) flags;
}

/* Parses the data of INFO and GO: a name and a list of information requests.
 * Appends NBD_REP_INFO replies to ANSWER, with the export's size and flags and
 * the requested details.  Returns false if the data is invalid.
 */
static bool
put_infos (const struct nbd_server *server, struct answer *answer,
           const uint8_t *data, size_t length, const struct nbd_export *export)
{
  size_t name_length, count, i;

  if (length < 6)
    return false;
  name_length = nbd_get (data, 4);
  if (name_length > NBD_NAME_MAX || name_length > length - 6)
    return false;
  count = nbd_get (data + 4 + name_length, 2);
  if (length != 6 + name_length + 2 * count)
    return false;
  put_reply (answer, NBD_REP_INFO, 12);
  answer->end = nbd_put (answer->end, NBD_INFO_EXPORT, 2);
  answer->end = nbd_put (answer->end, export->size_bytes, 8);
  answer->end = nbd_put (answer->end, export_flags (server, export), 2);
  for (i = 0; i < count; i++) {
    uint64_t info = nbd_get (data + 6 + name_length + 2 * i, 2);
    bool again = false;

    for (size_t j = 0; j < i; j++)
      again |= nbd_get (data + 6 + name_length + 2 * j, 2) == info;
    if (again)
      continue;
    if (info == NBD_INFO_NAME) {
      put_reply (answer, NBD_REP_INFO, 2 + name_length);
      answer->end = nbd_put (answer->end, NBD_INFO_NAME, 2);
      put_bytes (answer, data + 4, name_length);
    }
    else if (info == NBD_INFO_BLOCK_SIZE) {
      put_reply (answer, NBD_REP_INFO, 14);
      answer->end = nbd_put (answer->end, NBD_INFO_BLOCK_SIZE, 2);
      answer->end = nbd_put (answer->end, 1, 4);
      answer->end = nbd_put (answer->end, export->block_preferred, 4);
      answer->end = nbd_put (answer->end, export->block_max, 4);
    }
    else if (info == NBD_INFO_DESCRIPTION && export->description != NULL) {
      put_reply (answer, NBD_REP_INFO, 2 + strlen (export->description));
      answer->end = nbd_put (answer->end, NBD_INFO_DESCRIPTION, 2);
      put_bytes (answer, export->description, strlen (export->description));
    }
  }
  put_reply (answer, NBD_REP_ACK, 0);
  return true;
}

/* Does QUERY request base:allocation?  In a list request, "base:" means all
 * contexts with this prefix.
 */
static bool
is_extents_query (const uint8_t *query, size_t length, bool list)
{
  size_t whole = sizeof extents_name - 1;

  return (length == whole || (list && length == strlen ("base:"))) &&
    memcmp (query, extents_name, length) == 0;
}

/* Writes the reply to LIST_META_CONTEXT or SET_META_CONTEXT into ANSWER.  DATA
 * is the option's payload: an export name and queries.  Returns false if DATA
 * is malformed.
 */
static bool
put_contexts (struct nbd_server *server, struct answer *answer,
              const uint8_t *data, size_t length,
              const struct nbd_export *export)
{
  bool list = answer->option == NBD_OPT_LIST_META_CONTEXT;
  bool found = false;
  size_t at, count, i, query;

  if (length < 8)
    return false;
  at = nbd_get (data, 4);
  if (at > NBD_NAME_MAX || at > length - 8)
    return false;
  at += 4;
  count = nbd_get (data + at, 4);
  at += 4;
  for (i = 0; i < count; i++) {
    if (length - at < 4)
      return false;
    query = nbd_get (data + at, 4);
    at += 4;
    if (length - at < query)
      return false;
    found |= is_extents_query (data + at, query, list);
    at += query;
  }
  if (at != length)
    return false;
  found = export->extents && (found || (list && count == 0));
  if (found) {
    put_reply (answer, NBD_REP_META_CONTEXT, 4 + sizeof extents_name - 1);
    answer->end = nbd_put (answer->end, list ? 0 : NBD_EXTENTS_CONTEXT, 4);
    put_bytes (answer, extents_name, sizeof extents_name - 1);
  }
  put_reply (answer, NBD_REP_ACK, 0);
  if (!list)
    server->extents = found;
  return true;
}

/* Answers NBD_OPT_EXPORT_NAME.  This reply has a format of its own, with no way
 * to report an error.
 */
static void
put_export (const struct nbd_server *server, struct answer *answer,
            const struct nbd_export *export)
{
  answer->end = nbd_put (answer->end, export->size_bytes, 8);
  answer->end = nbd_put (answer->end, export_flags (server, export), 2);
  if (server->no_zeroes)
    return;
  memset (answer->end, 0, ZEROES);
  answer->end += ZEROES;
}

/* Lists the volume, which has the name "", and the snapshots. */
static void
put_list (struct answer *answer, const struct nbd_query *query)
{
  const struct nbd_list *snapshots = query->snapshots;
  size_t at = 0, length = query->listed != NULL ? strlen (query->listed) : 0;
  const uint8_t *export;

  put_reply (answer, NBD_REP_SERVER, 4 + length);
  answer->end = nbd_put (answer->end, 0, 4);
  put_bytes (answer, query->listed, length);
  while (snapshots != NULL &&
         (export = nbd_list_next (snapshots, &at, &length)) != NULL)
    if (is_snapshot (export + 4, nbd_get (export, 4))) {
      put_reply (answer, NBD_REP_SERVER, length);
      put_bytes (answer, export, length);
    }
  put_reply (answer, NBD_REP_ACK, 0);
}

static enum nbd_next
answer_option (struct nbd_server *server, const struct nbd_query *query,
               struct answer *answer)
{
  const struct nbd_message *message = query->message;
  const struct nbd_export *export = query->export;
  const uint8_t *data = query->bytes + message->header;
  uint32_t length = message->length;
  bool good = true;

  switch (message->option) {
  case NBD_OPT_ABORT: put_reply (answer, NBD_REP_ACK, 0); return NBD_HANG_UP;
  case NBD_OPT_EXPORT_NAME:
    if (needs_tls_first (server) || length > NBD_NAME_MAX ||
        export->refusal != NULL)
      return NBD_HANG_UP;
    put_export (server, answer, export);
    server->phase = NBD_SERVING;
    return NBD_GO_ON;
  case NBD_OPT_STARTTLS:
    if (server->tls == NBD_TLS_OFF)
      put_reply (answer, NBD_REP_ERR_POLICY, 0);
    else if (server->secure || length > 0)
      put_reply (answer, NBD_REP_ERR_INVALID, 0);
    else {
      put_reply (answer, NBD_REP_ACK, 0);
      /* Forget the options negotiated before TLS: they could be forged. */
      server->structured = server->extents = false;
      return NBD_START_TLS;
    }
    return NBD_GO_ON;
  default: break;
  }
  if (needs_tls_first (server)) {
    put_reply (answer, NBD_REP_ERR_TLS_REQD, 0);
    return NBD_GO_ON;
  }
  if (export != NULL && export->refusal != NULL) {
    put_reply (answer, NBD_REP_ERR_UNKNOWN, strlen (export->refusal));
    put_bytes (answer, export->refusal, strlen (export->refusal));
    return NBD_GO_ON;
  }
  switch (message->option) {
  case NBD_OPT_LIST:
    good = length == 0;
    if (good)
      put_list (answer, query);
    break;
  case NBD_OPT_INFO:
  case NBD_OPT_GO:
    good = put_infos (server, answer, data, length, export);
    if (good && message->option == NBD_OPT_GO)
      server->phase = NBD_SERVING;
    break;
  case NBD_OPT_STRUCTURED_REPLY:
    good = length == 0 && !server->structured;
    if (good) {
      server->structured = true;
      put_reply (answer, NBD_REP_ACK, 0);
    }
    break;
  case NBD_OPT_LIST_META_CONTEXT:
  case NBD_OPT_SET_META_CONTEXT:
    if (message->option == NBD_OPT_SET_META_CONTEXT)
      server->extents = false;
    good = server->structured &&
      put_contexts (server, answer, data, length, export);
    break;
  case NBD_OPT_DUET_ARENA:
    put_reply (answer, server->has_arena ? NBD_REP_ACK : NBD_REP_ERR_UNSUP, 0);
    break;
  default: put_reply (answer, NBD_REP_ERR_UNSUP, 0); return NBD_GO_ON;
  }
  if (!good)
    put_reply (answer, NBD_REP_ERR_INVALID, 0);
  return NBD_GO_ON;
}

enum nbd_next
nbd_server_answer (struct nbd_server *server, const struct nbd_query *query,
                   uint8_t *start, size_t *length)
{
  const struct nbd_message *message = query->message;
  struct answer answer = { message->option, start, start };
  enum nbd_next next = NBD_GO_ON;

  assert (server->phase != NBD_SERVING);
  assert (query->export != NULL || !nbd_server_needs_export (server, message));
  if (server->phase == NBD_CLIENT_FLAGS) {
    server->no_zeroes = (message->length & NBD_FLAG_NO_ZEROES) != 0;
    server->phase = NBD_OPTIONS;
  }
  else
    next = answer_option (server, query, &answer);
  *length = (size_t) (answer.end - start);
  return next;
}

bool
nbd_server_opens (const struct nbd_server *server,
                  const struct nbd_query *query, const char *prefix, char *rest,
                  size_t size)
{
  size_t length, begin = strlen (prefix);
  const uint8_t *name;

  if (server->phase != NBD_OPTIONS || needs_tls_first (server) ||
      query->message->option != NBD_OPT_GO)
    return false;
  name = export_name (query->message, query->bytes, &length);
  if (name == NULL || length < begin || memcmp (name, prefix, begin) != 0)
    return false;
  length -= begin;
  length = length < size ? length : size - 1;
  memcpy (rest, name + begin, length);
  rest[length] = '\0';
  return true;
}

bool
nbd_server_informs (const struct nbd_server *server,
                    const struct nbd_message *message, const uint8_t *bytes,
                    const char *name)
{
  const uint8_t *data = bytes + message->header;
  size_t length = strlen (name);

  return server->phase == NBD_OPTIONS && !needs_tls_first (server) &&
    message->option == NBD_OPT_INFO && message->length >= 4 + length &&
    nbd_get (data, 4) == length && memcmp (data + 4, name, length) == 0;
}

size_t
nbd_server_inform (const char *text, uint8_t *start)
{
  struct answer answer = { NBD_OPT_INFO, start, start };
  size_t length = strlen (text);

  put_reply (&answer, NBD_REP_INFO, 12);
  answer.end = nbd_put (answer.end, NBD_INFO_EXPORT, 2);
  answer.end = nbd_put (answer.end, 0, 8);
  answer.end = nbd_put (answer.end, NBD_FLAG_HAS_FLAGS | NBD_FLAG_READ_ONLY, 2);
  put_reply (&answer, NBD_REP_INFO, 2 + length);
  answer.end = nbd_put (answer.end, NBD_INFO_DESCRIPTION, 2);
  put_bytes (&answer, text, length);
  put_reply (&answer, NBD_REP_ACK, 0);
  return (size_t) (answer.end - start);
}

/* -------------------------------------------------------------- requests */

/* Returns the flags that are allowed for this type of request. */
static uint16_t
known_flags (const struct nbd_server *server, const struct nbd_message *request,
             const struct nbd_export *export)
{
  uint16_t offered = export_flags (server, export);
  uint16_t fua = offered & NBD_FLAG_SEND_FUA ? NBD_CMD_FLAG_FUA : 0;

  switch (request->command) {
  case NBD_CMD_READ:
    return (uint16_t) (fua |
                       (offered & NBD_FLAG_SEND_DF ? NBD_CMD_FLAG_DF : 0));
  case NBD_CMD_WRITE_ZEROES:
    return (uint16_t) (fua | NBD_CMD_FLAG_NO_HOLE |
                       (offered & NBD_FLAG_SEND_FAST_ZERO
                          ? NBD_CMD_FLAG_FAST_ZERO
                          : 0));
  case NBD_CMD_BLOCK_STATUS: return fua | NBD_CMD_FLAG_REQ_ONE;
  default: return fua;
  }
}

int
nbd_server_check (const struct nbd_server *server,
                  const struct nbd_message *request,
                  const struct nbd_export *export)
{
  uint16_t needs = 0;
  bool writes = false, ranged = true;

  switch (request->command) {
  case NBD_CMD_READ: break;
  case NBD_CMD_WRITE: writes = true; break;
  case NBD_CMD_FLUSH:
    ranged = false;
    needs = NBD_FLAG_SEND_FLUSH;
    break;
  case NBD_CMD_TRIM:
    writes = true;
    needs = NBD_FLAG_SEND_TRIM;
    break;
  case NBD_CMD_WRITE_ZEROES:
    writes = true;
    needs = NBD_FLAG_SEND_WRITE_ZEROES;
    break;
  case NBD_CMD_CACHE: needs = NBD_FLAG_SEND_CACHE; break;
  case NBD_CMD_BLOCK_STATUS:
    if (!server->extents)
      return EINVAL;
    break;
  default: return EINVAL;
  }
  if (writes && (export->flags & NBD_FLAG_READ_ONLY))
    return EPERM;
  if ((export->flags & needs) != needs ||
      (request->flags & ~known_flags (server, request, export)) != 0)
    return EINVAL;
  if (!ranged)
    return request->offset == 0 && request->length == 0 ? 0 : EINVAL;
  if (request->length == 0 || request->offset > export->size_bytes ||
      request->length > export->size_bytes - request->offset)
    return writes && request->command != NBD_CMD_TRIM ? ENOSPC : EINVAL;
  return request->command == NBD_CMD_READ && request->length > NBD_PAYLOAD_MAX
    ? ENOMEM
    : 0;
}

/* Maps an errno to one of the few error codes of NBD.  ENOTSUP is returned only
 * for a fast zero request, where it tells the client to write the zeros itself.
 */
static uint32_t
error_number (const struct nbd_message *request, int error)
{
  switch (error) {
  case 0:
  case EPERM:
  case EIO:
  case ENOMEM:
  case EINVAL:
  case ENOSPC:
  case ESHUTDOWN: return (uint32_t) error;
  case ENOTSUP:
    return request->command == NBD_CMD_WRITE_ZEROES &&
        (request->flags & NBD_CMD_FLAG_FAST_ZERO)
      ? ENOTSUP
      : EINVAL;
  case EROFS: return EPERM;
  case EFBIG:
  case EDQUOT: return ENOSPC;
  default: return EINVAL;
  }
}

size_t
nbd_server_reply (const struct nbd_server *server,
                  const struct nbd_message *request, int error, size_t extents,
                  uint8_t *head)
{
  bool reads = request->command == NBD_CMD_READ;
  uint16_t type = reads ? NBD_REPLY_TYPE_OFFSET_DATA
                        : NBD_REPLY_TYPE_BLOCK_STATUS;
  uint64_t length = reads ? 8 + (uint64_t) request->length
                          : 4 + extents * NBD_EXTENT_BYTES;
  uint8_t *at = head;

  if (!server->structured ||
      (!reads && request->command != NBD_CMD_BLOCK_STATUS)) {
    at = nbd_put (at, NBD_SIMPLE_MAGIC, 4);
    at = nbd_put (at, error_number (request, error), 4);
    at = nbd_put (at, request->cookie, 8);
    return (size_t) (at - head);
  }
  if (error != 0) {
    type = NBD_REPLY_TYPE_ERROR;
    length = 6;
  }
  at = nbd_put (at, NBD_CHUNK_MAGIC, 4);
  at = nbd_put (at, NBD_REPLY_FLAG_DONE, 2);
  at = nbd_put (at, type, 2);
  at = nbd_put (at, request->cookie, 8);
  at = nbd_put (at, length, 4);
  if (error != 0) {
    at = nbd_put (at, error_number (request, error), 4);
    at = nbd_put (at, 0, 2); /* length of the message */
  }
  else if (reads)
    at = nbd_put (at, request->offset, 8);
  else
    at = nbd_put (at, NBD_EXTENTS_CONTEXT, 4);
  return (size_t) (at - head);
}
