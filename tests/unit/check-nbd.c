/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-nbd.c: checks the proxy's NBD messages against the protocol, byte by
 * byte.
 */
#include <errno.h>
#include <string.h>

#include "check-suite.h"
#include "nbd/nbd-client.h"
#include "nbd/nbd-handshake.h"
#include "nbd/nbd-server.h"

enum { SIZE = 1 << 20 };

static struct nbd_export export;
static struct nbd_server server;
static struct nbd_list list;
static uint8_t answer[NBD_ANSWER_MAX];
static size_t length;

static void
setup (void)
{
  export = (struct nbd_export){
    .size_bytes = SIZE,
    .flags = NBD_FLAG_HAS_FLAGS | NBD_FLAG_SEND_FLUSH | NBD_FLAG_SEND_TRIM |
      NBD_FLAG_SEND_WRITE_ZEROES | NBD_FLAG_SEND_FUA,
    .extents = true,
    .block_preferred = 4096,
    .block_max = 32 << 20,
  };
  server = (struct nbd_server){ .phase = NBD_OPTIONS };
  list.count = 0;
}

static enum nbd_next
send_option (uint32_t option, const void *data, uint32_t data_length)
{
  uint8_t bytes[512], *at = bytes;
  struct nbd_message message;

  at = nbd_put (at, NBD_IHAVEOPT, 8);
  at = nbd_put (at, option, 4);
  at = nbd_put (at, data_length, 4);
  if (data_length > 0)
    memcpy (at, data, data_length);
  at += data_length;
  ck_assert_int_eq (
    nbd_server_parse (&server, bytes, (size_t) (at - bytes), &message),
    NBD_WHOLE);
  return nbd_server_answer (
    &server, &(struct nbd_query){ &message, bytes, &export, &list, NULL },
    answer, &length);
}

/* Returns the type of the reply at offset *AT in "answer", and advances *AT. */
static uint32_t
next_reply (size_t *at)
{
  uint32_t type;

  ck_assert_uint_le (*at + 20, length);
  ck_assert_uint_eq (nbd_get (answer + *at, 8), NBD_REPLY_MAGIC);
  type = (uint32_t) nbd_get (answer + *at + 12, 4);
  *at += 20 + nbd_get (answer + *at + 16, 4);
  return type;
}

START_TEST (go_reports_export_size_and_block_sizes)
{
  static const uint8_t data[] = "\0\0\0\1x\0\2\0\3\0\3";
  size_t at = 0;

  ck_assert_int_eq (send_option (NBD_OPT_GO, data, 11), NBD_GO_ON);
  ck_assert_int_eq (server.phase, NBD_SERVING);
  ck_assert_uint_eq (nbd_get (answer + 22, 8), SIZE);
  ck_assert_uint_eq (nbd_get (answer + 30, 2), export.flags);
  ck_assert_uint_eq (next_reply (&at), NBD_REP_INFO);
  ck_assert_uint_eq (nbd_get (answer + at + 20, 2), NBD_INFO_BLOCK_SIZE);
  ck_assert_uint_eq (next_reply (&at), NBD_REP_INFO);
  ck_assert_uint_eq (next_reply (&at), NBD_REP_ACK);
  ck_assert_uint_eq (at, length);
}

/* A client that sets no flags gets the 124 bytes of zero padding of the
 * original newstyle handshake.
 */
START_TEST (old_client)
{
  static const uint8_t flags[4] = { 0 };
  struct nbd_message message;

  server.phase = NBD_CLIENT_FLAGS;
  ck_assert_int_eq (nbd_server_parse (&server, flags, sizeof flags, &message),
                    NBD_WHOLE);
  nbd_server_answer (&server,
                     &(struct nbd_query){ &message, flags, NULL, NULL, NULL },
                     answer, &length);
  ck_assert_uint_eq (length, 0);
  ck_assert_int_eq (send_option (NBD_OPT_EXPORT_NAME, "x", 1), NBD_GO_ON);
  ck_assert_int_eq (server.phase, NBD_SERVING);
  ck_assert_uint_eq (nbd_get (answer, 8), SIZE);
  ck_assert_uint_eq (length, 8 + 2 + 124);
}

START_TEST (invalid_options_are_refused)
{
  static const struct {
    uint32_t option, length, type;
    const char *data;
  } cases[] = {
    { NBD_OPT_GO, 4, NBD_REP_ERR_INVALID, "\0\0\0" },
    { NBD_OPT_GO, 6, NBD_REP_ERR_INVALID, "\377\377\377\377\0" },
    { NBD_OPT_GO, 6, NBD_REP_ERR_INVALID, "\0\0\0\0\0\1" },
    { NBD_OPT_LIST, 1, NBD_REP_ERR_INVALID, "x" },
    { NBD_OPT_SET_META_CONTEXT, 8, NBD_REP_ERR_INVALID, "\0\0\0\0\0\0\0" },
    { NBD_OPT_STARTTLS, 0, NBD_REP_ERR_POLICY, "" },
    { 77, 3, NBD_REP_ERR_UNSUP, "abc" },
  };

  for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
    size_t at = 0;

    ck_assert_int_eq (
      send_option (cases[i].option, cases[i].data, cases[i].length), NBD_GO_ON);
    ck_assert_uint_eq (next_reply (&at), cases[i].type);
    ck_assert_uint_eq (at, length);
    ck_assert_int_eq (server.phase, NBD_OPTIONS);
  }
}

START_TEST (required_tls_precedes_other_options)
{
  size_t at = 0;

  server.tls = NBD_TLS_REQUIRE;
  send_option (NBD_OPT_GO, "\0\0\0\0\0", 6);
  ck_assert_uint_eq (next_reply (&at), NBD_REP_ERR_TLS_REQD);
  ck_assert_int_eq (send_option (NBD_OPT_EXPORT_NAME, "", 0), NBD_HANG_UP);
  ck_assert_uint_eq (length, 0);
  send_option (NBD_OPT_STRUCTURED_REPLY, "", 0);
  ck_assert (!server.structured);
  ck_assert_int_eq (send_option (NBD_OPT_STARTTLS, "", 0), NBD_START_TLS);
  server.secure = true;
  send_option (NBD_OPT_GO, "\0\0\0\0\0", 6);
  ck_assert_int_eq (server.phase, NBD_SERVING);
}

START_TEST (base_allocation_is_negotiated)
{
  static const char query[] = "\0\0\0\0\0\0\0\2\0\0\0\3foo\0\0\0\17"
                              "base:allocation";
  size_t at = 0;

  send_option (NBD_OPT_STRUCTURED_REPLY, "", 0);
  send_option (NBD_OPT_SET_META_CONTEXT, query, sizeof query - 1);
  ck_assert (server.extents);
  ck_assert_uint_eq (nbd_get (answer + 20, 4), NBD_EXTENTS_CONTEXT);
  ck_assert_uint_eq (next_reply (&at), NBD_REP_META_CONTEXT);
  ck_assert_uint_eq (next_reply (&at), NBD_REP_ACK);
  /* Each NBD_OPT_SET_META_CONTEXT cancels the previous selection. */
  send_option (NBD_OPT_SET_META_CONTEXT, query, 0);
  ck_assert (!server.extents);
}

/* Checks that both NBD_OPT_INFO and NBD_OPT_EXPORT_NAME advertise FLAGS. */
static void
assert_offered (uint16_t flags)
{
  send_option (NBD_OPT_INFO, "\0\0\0\0\0", 6);
  ck_assert_uint_eq (nbd_get (answer + 30, 2), flags);
  send_option (NBD_OPT_EXPORT_NAME, "", 0);
  ck_assert_uint_eq (nbd_get (answer + 8, 2), flags);
}

START_TEST (no_unfragmented_reads_without_structured_replies)
{
  uint16_t without = export.flags;

  export.flags |= NBD_FLAG_SEND_DF;
  assert_offered (without);
  server = (struct nbd_server){ .phase = NBD_OPTIONS };
  send_option (NBD_OPT_STRUCTURED_REPLY, "", 0);
  assert_offered (export.flags);
}

START_TEST (no_fast_zeroes_without_zeroes)
{
  struct nbd_message request = { .command = NBD_CMD_WRITE_ZEROES, .length = 1 };
  struct nbd_reply reply;
  uint8_t head[NBD_HEAD_MAX];
  size_t size;

  export.flags |= NBD_FLAG_SEND_FAST_ZERO;
  assert_offered (export.flags);
  server.phase = NBD_OPTIONS;
  export.flags &= (uint16_t) ~NBD_FLAG_SEND_WRITE_ZEROES;
  assert_offered (export.flags & (uint16_t) ~NBD_FLAG_SEND_FAST_ZERO);

  /* ENOTSUP is only allowed for a request with NBD_CMD_FLAG_FAST_ZERO. */
  size = nbd_server_reply (&server, &request, ENOTSUP, 0, head);
  ck_assert_int_eq (nbd_client_parse (head, size, &reply), 1);
  ck_assert_uint_eq (reply.error, EINVAL);
  request.flags = NBD_CMD_FLAG_FAST_ZERO;
  size = nbd_server_reply (&server, &request, ENOTSUP, 0, head);
  ck_assert_int_eq (nbd_client_parse (head, size, &reply), 1);
  ck_assert_uint_eq (reply.error, ENOTSUP);
}

/* Passes the options in SENT to the server, and its replies to the client's
 * parser.  Also checks that each truncated reply is parsed as incomplete.
 */
static enum nbd_handshake_progress
negotiate (struct nbd_handshake *handshake, const uint8_t *sent,
           size_t sent_length)
{
  enum nbd_handshake_progress progress = NBD_HANDSHAKE_NEXT;
  struct nbd_message message;
  size_t size;

  for (; sent_length > 0; sent += message.size, sent_length -= message.size) {
    ck_assert_int_eq (progress, NBD_HANDSHAKE_NEXT);
    ck_assert_int_eq (nbd_server_parse (&server, sent, sent_length, &message),
                      NBD_WHOLE);
    nbd_server_answer (
      &server, &(struct nbd_query){ &message, sent, &export, NULL, NULL },
      answer, &length);
    for (size_t at = 0; at < length; at += size) {
      size_t whole = 20 + nbd_get (answer + at + 16, 4);

      for (size_t cut = 0; cut < whole; cut++)
        ck_assert_int_eq (
          nbd_handshake_parse (handshake, answer + at, cut, &size),
          NBD_HANDSHAKE_PART);
      progress = nbd_handshake_parse (handshake, answer + at, length - at,
                                      &size);
      ck_assert_uint_eq (size, whole);
    }
  }
  return progress;
}

/* Checks that OPTION is refused, with export.refusal as the error message. */
static void
assert_refused (uint32_t option, const void *data, uint32_t data_length)
{
  size_t at = 0;

  send_option (option, data, data_length);
  ck_assert_uint_eq (next_reply (&at), NBD_REP_ERR_UNKNOWN);
  ck_assert_uint_eq (at, length);
  ck_assert_uint_eq (length, 20 + strlen (export.refusal));
  ck_assert_mem_eq (answer + 20, export.refusal, strlen (export.refusal));
  ck_assert_int_eq (server.phase, NBD_OPTIONS);
}

START_TEST (an_export_that_does_not_exist)
{
  static const char query[] = "\0\0\0\12snapshot/x\0\0\0\1\0\0\0\17"
                              "base:allocation";

  export.refusal = "there is none";
  send_option (NBD_OPT_STRUCTURED_REPLY, "", 0);
  assert_refused (NBD_OPT_SET_META_CONTEXT, query, sizeof query - 1);
  ck_assert (!server.extents);
  assert_refused (NBD_OPT_INFO, "\0\0\0\12snapshot/x\0\0", 16);
  assert_refused (NBD_OPT_GO, "\0\0\0\12snapshot/x\0\0", 16);
  ck_assert_int_eq (send_option (NBD_OPT_EXPORT_NAME, "snapshot/x", 10),
                    NBD_HANG_UP);
  ck_assert_uint_eq (length, 0);
}

START_TEST (snapshot_names_are_parsed)
{
  static const struct {
    uint32_t option, length;
    const char *data, *name;
  } cases[] = {
    { NBD_OPT_GO, 16, "\0\0\0\12snapshot/x\0\0", "snapshot/x" },
    { NBD_OPT_GO, 15, "\0\0\0\11snapshot/\0\0", "snapshot/" },
    { NBD_OPT_GO, 14, "\0\0\0\10snapshot\0\0", NULL },
    { NBD_OPT_GO, 14, "\0\0\0\17snapshot/x", NULL },
    { NBD_OPT_GO, 3, "\0\0\0", NULL },
    { NBD_OPT_EXPORT_NAME, 10, "snapshot/x", "snapshot/x" },
    { NBD_OPT_EXPORT_NAME, 0, "", NULL },
  };

  for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
    struct nbd_message message = { .option = cases[i].option,
                                   .length = cases[i].length };
    const uint8_t *name = nbd_server_snapshot (
      &message, (const uint8_t *) cases[i].data, &length);

    ck_assert_msg ((name != NULL) == (cases[i].name != NULL), "case %zu", i);
    if (name == NULL)
      continue;
    ck_assert_uint_eq (length, strlen (cases[i].name));
    ck_assert_mem_eq (name, cases[i].name, length);
  }
}

/* Two nodes list the same snapshot, which must appear once.  The nodes' entries
 * for the volume are dropped, because the proxy lists the volume itself.
 */
START_TEST (exports_are_listed_once)
{
  static const char volume[] = "\0\0\0\0state", x[] = "\0\0\0\12snapshot/xabc",
                    y[] = "\0\0\0\12snapshot/y";
  struct nbd_handshake handshake = { .list = &list };
  uint8_t sent[NBD_HANDSHAKE_SENT_MAX];
  size_t at = 0;

  ck_assert (nbd_list_add (&list, (const uint8_t *) volume, sizeof volume - 1));
  ck_assert (nbd_list_add (&list, (const uint8_t *) x, sizeof x - 1));
  ck_assert (nbd_list_add (&list, (const uint8_t *) x, sizeof x - 4));
  ck_assert (nbd_list_add (&list, (const uint8_t *) y, sizeof y - 1));
  ck_assert (!nbd_list_add (&list, (const uint8_t *) y, 5));
  send_option (NBD_OPT_LIST, "", 0);
  ck_assert_uint_eq (next_reply (&at), NBD_REP_SERVER);
  ck_assert_uint_eq (at, 24);
  ck_assert_uint_eq (next_reply (&at), NBD_REP_SERVER);
  ck_assert_mem_eq (answer + 44, x, sizeof x - 1);
  ck_assert_uint_eq (next_reply (&at), NBD_REP_SERVER);
  ck_assert_uint_eq (next_reply (&at), NBD_REP_ACK);
  ck_assert_uint_eq (at, length);

  /* Without snapshots, a client receives only the volume's entry. */
  list.count = 0;
  ck_assert_int_eq (
    negotiate (&handshake, sent,
               nbd_handshake_option (&handshake, NBD_OPT_LIST, sent)),
    NBD_HANDSHAKE_DONE);
  ck_assert_uint_eq (list.count, 8);
}

/* A full list ignores further exports.  All stored exports fit into the reply
 * to NBD_OPT_LIST.
 */
START_TEST (the_export_list_is_bounded)
{
  uint8_t one[13 + 4] = "\0\0\0\15snapshot/";
  size_t at = 0, replies = 0;

  for (uint32_t i = 0; i < NBD_LIST_MAX / 16; i++) {
    nbd_put (one + 13, i, 4);
    ck_assert (nbd_list_add (&list, one, sizeof one));
  }
  ck_assert_uint_le (list.count, NBD_LIST_MAX);
  ck_assert_uint_gt (list.count, NBD_LIST_MAX - sizeof one - 4);
  send_option (NBD_OPT_LIST, "", 0);
  for (; at < length; replies++)
    next_reply (&at);
  ck_assert_uint_eq (replies, 2 + list.count / (sizeof one + 4));
}

START_TEST (requests_are_validated)
{
  static const struct {
    enum nbd_command command;
    uint16_t flags;
    uint64_t offset;
    uint32_t length;
    int error;
  } cases[] = {
    { NBD_CMD_READ, 0, SIZE - 1, 1, 0 },
    { NBD_CMD_READ, 0, SIZE - 1, 2, EINVAL },
    { NBD_CMD_READ, 0, UINT64_MAX, 2, EINVAL },
    { NBD_CMD_READ, 0, 0, 0, EINVAL },
    { NBD_CMD_READ, NBD_CMD_FLAG_DF, 0, 1, EINVAL },
    { NBD_CMD_WRITE, NBD_CMD_FLAG_FUA, 0, SIZE, 0 },
    { NBD_CMD_WRITE, 0, 1, SIZE, ENOSPC },
    { NBD_CMD_WRITE, NBD_CMD_FLAG_NO_HOLE, 0, 1, EINVAL },
    { NBD_CMD_WRITE_ZEROES, NBD_CMD_FLAG_NO_HOLE, 0, 1, 0 },
    { NBD_CMD_WRITE_ZEROES, NBD_CMD_FLAG_FAST_ZERO, 0, 1, EINVAL },
    { NBD_CMD_TRIM, 0, SIZE, 1, EINVAL },
    { NBD_CMD_FLUSH, 0, 0, 0, 0 },
    { NBD_CMD_FLUSH, 0, 0, 1, EINVAL },
    { NBD_CMD_CACHE, 0, 0, 1, EINVAL },
    { NBD_CMD_BLOCK_STATUS, 0, 0, 1, EINVAL },
    { 9, 0, 0, 1, EINVAL },
  };

  for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
    struct nbd_message request = { .command = (uint16_t) cases[i].command,
                                   .flags = cases[i].flags,
                                   .offset = cases[i].offset,
                                   .length = cases[i].length };

    ck_assert_msg (nbd_server_check (&server, &request, &export) ==
                     cases[i].error,
                   "case %zu", i);
    if (cases[i].command != NBD_CMD_WRITE || cases[i].error != 0)
      continue;
    export.flags |= NBD_FLAG_READ_ONLY;
    ck_assert_int_eq (nbd_server_check (&server, &request, &export), EPERM);
    export.flags &= (uint16_t) ~NBD_FLAG_READ_ONLY;
  }
}

START_TEST (requests_and_replies_follow_the_protocol)
{
  uint8_t bytes[NBD_REQUEST_BYTES + 3];
  struct nbd_message request;
  struct nbd_reply reply;
  uint8_t head[NBD_HEAD_MAX];
  size_t size;

  server.phase = NBD_SERVING;
  nbd_client_request (bytes,
                      &(struct nbd_request_header){
                        .command = NBD_CMD_WRITE,
                        .flags = NBD_CMD_FLAG_FUA,
                        .cookie = 7,
                        .offset = 4096,
                        .length = 3,
                      });
  ck_assert_int_eq (
    nbd_server_parse (&server, bytes, NBD_REQUEST_BYTES, &request), NBD_PART);
  ck_assert_uint_eq (request.size, sizeof bytes);
  ck_assert_int_eq (nbd_server_parse (&server, bytes, sizeof bytes, &request),
                    NBD_WHOLE);
  ck_assert_uint_eq (request.offset, 4096);
  ck_assert_uint_eq (request.flags, NBD_CMD_FLAG_FUA);
  size = nbd_server_reply (&server, &request, EDQUOT, 0, head);
  ck_assert_int_eq (nbd_client_parse (head, size, &reply), 1);
  ck_assert_uint_eq (reply.cookie, 7);
  ck_assert_uint_eq (reply.error, ENOSPC);

  server.structured = true;
  request.command = NBD_CMD_READ;
  size = nbd_server_reply (&server, &request, 0, 0, head);
  ck_assert_int_eq (nbd_client_parse (head, size, &reply), 1);
  ck_assert_uint_eq (size, reply.header + 8);
  ck_assert_uint_eq (reply.length, 8 + 3);
  ck_assert_uint_eq (nbd_get (head + reply.header, 8), 4096);

  /* Another protocol and an oversized write are both protocol errors. */
  ck_assert_int_eq (
    nbd_server_parse (&server, (const uint8_t *) "GET /", 5, &request),
    NBD_BROKEN);
  nbd_client_request (bytes,
                      &(struct nbd_request_header){
                        .command = NBD_CMD_WRITE,
                        .cookie = 7,
                        .length = UINT32_MAX,
                      });
  ck_assert_int_eq (nbd_server_parse (&server, bytes, sizeof bytes, &request),
                    NBD_BROKEN);
}

START_TEST (handshake_of_both_sides)
{
  struct nbd_handshake handshake = { 0 };
  uint8_t sent[NBD_HANDSHAKE_SENT_MAX], greeting[NBD_GREETING_BYTES];

  nbd_server_greeting (greeting);
  for (size_t cut = 0; cut < sizeof greeting; cut++)
    ck_assert_int_eq (nbd_handshake_greeting (greeting, cut),
                      NBD_HANDSHAKE_PART);
  ck_assert_int_eq (nbd_handshake_greeting (greeting, sizeof greeting),
                    NBD_HANDSHAKE_DONE);
  server.tls = NBD_TLS_REQUIRE;
  ck_assert_int_eq (
    negotiate (&handshake, sent, nbd_handshake_go (&handshake, "x", sent)),
    NBD_HANDSHAKE_REFUSED);
  ck_assert_uint_eq (handshake.error, NBD_REP_ERR_TLS_REQD);
  ck_assert_int_eq (
    negotiate (&handshake, sent,
               nbd_handshake_option (&handshake, NBD_OPT_STARTTLS, sent)),
    NBD_HANDSHAKE_DONE);
  server.secure = true;
  ck_assert_int_eq (
    negotiate (&handshake, sent, nbd_handshake_go (&handshake, "x", sent)),
    NBD_HANDSHAKE_DONE);
  ck_assert_uint_eq (handshake.size_bytes, SIZE);
  ck_assert_uint_eq (handshake.flags, export.flags);
  ck_assert (handshake.has_extents);
  ck_assert_uint_eq (handshake.block_min, 1);
  ck_assert_uint_eq (handshake.block_max, export.block_max);
  ck_assert (server.structured);
}

/* Replies to NBD_OPT_GO that violate the protocol. */
START_TEST (invalid_replies_are_rejected)
{
  static const struct {
    uint32_t type, length;
    const char *data;
  } cases[] = {
    { NBD_REP_ACK, 0, "" }, /* no NBD_INFO_EXPORT before it */
    { NBD_REP_INFO, 11, "\0\0\0\0\0\0\0\0\0\0\0" },
    { NBD_REP_INFO, 1, "" },
    { NBD_REP_INFO, 4, "\0\3\0\1" },
    { NBD_REP_SERVER, 3, "\0\0\0" },
    { NBD_REP_SERVER, 5, "\0\0\0\2x" },
    { NBD_REP_SERVER, NBD_HANDSHAKE_ANSWER_MAX, "" },
    { 77, 0, "" },
  };
  uint8_t bytes[64], *at;
  size_t size;

  for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
    struct nbd_handshake handshake = { .option = NBD_OPT_GO };

    at = nbd_put (bytes, NBD_REPLY_MAGIC, 8);
    at = nbd_put (at, NBD_OPT_GO, 4);
    at = nbd_put (at, cases[i].type, 4);
    at = nbd_put (at, cases[i].length, 4);
    memcpy (at, cases[i].data, cases[i].length < 12 ? cases[i].length : 0);
    ck_assert_int_eq (
      nbd_handshake_parse (&handshake, bytes, sizeof bytes, &size),
      NBD_HANDSHAKE_BROKEN);
  }
  ck_assert_int_eq (nbd_handshake_greeting ((const uint8_t *) "HTTP/1.1", 8),
                    NBD_HANDSHAKE_BROKEN);
  nbd_put (nbd_put (bytes, NBD_MAGIC, 8), UINT64_C (0x420281861253), 8);
  ck_assert_int_eq (nbd_handshake_greeting (bytes, 16), NBD_HANDSHAKE_OLD);
}

START_TEST (a_position_replaces_the_data_only_with_an_arena)
{
  uint8_t bytes[NBD_REQUEST_BYTES + NBD_POSITION_BYTES];
  struct nbd_message message;
  size_t at = 0;

  server.has_arena = _i;
  send_option (NBD_OPT_DUET_ARENA, NULL, 0);
  ck_assert_uint_eq (next_reply (&at), _i ? NBD_REP_ACK : NBD_REP_ERR_UNSUP);
  server.phase = NBD_SERVING;
  nbd_client_request (
    bytes,
    &(struct nbd_request_header){ .command = NBD_CMD_WRITE,
                                  .flags = NBD_CMD_FLAG_DUET_ARENA,
                                  .length = 4 });
  nbd_put (bytes + NBD_REQUEST_BYTES, 4711, NBD_POSITION_BYTES);
  ck_assert_int_eq (nbd_server_parse (&server, bytes, sizeof bytes, &message),
                    NBD_WHOLE);
  ck_assert_uint_eq (message.size - message.header, _i ? 8 : 4);
  ck_assert_uint_eq (message.position, _i ? 4711 : 0);
  ck_assert_int_eq (nbd_server_check (&server, &message, &export),
                    _i ? 0 : EINVAL);
}

int
main (void)
{
  Suite *suite = suite_create ("nbd");
  TCase *cases = tcase_create ("all");

  tcase_add_checked_fixture (cases, setup, NULL);
  tcase_add_test (cases, go_reports_export_size_and_block_sizes);
  tcase_add_test (cases, old_client);
  tcase_add_test (cases, invalid_options_are_refused);
  tcase_add_test (cases, required_tls_precedes_other_options);
  tcase_add_test (cases, base_allocation_is_negotiated);
  tcase_add_test (cases, no_unfragmented_reads_without_structured_replies);
  tcase_add_test (cases, no_fast_zeroes_without_zeroes);
  tcase_add_test (cases, an_export_that_does_not_exist);
  tcase_add_test (cases, snapshot_names_are_parsed);
  tcase_add_test (cases, exports_are_listed_once);
  tcase_add_test (cases, the_export_list_is_bounded);
  tcase_add_test (cases, requests_are_validated);
  tcase_add_test (cases, requests_and_replies_follow_the_protocol);
  tcase_add_test (cases, handshake_of_both_sides);
  tcase_add_test (cases, invalid_replies_are_rejected);
  tcase_add_loop_test (cases, a_position_replaces_the_data_only_with_an_arena,
                       0, 2);
  suite_add_tcase (suite, cases);
  return run_suite (suite);
}
