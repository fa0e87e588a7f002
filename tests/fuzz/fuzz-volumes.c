/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fuzz-volumes.c: builds the list of volumes that duetctl and a node's web page
 * show.  The input is one volume's configuration, a zero byte, and the reply of
 * the volume's node.  The volume must appear in the list for any input.
 */
#include <jansson.h>
#include <sys/socket.h>
#include <unistd.h>

#include "conf/conf.h"
#include "base/schema-json.h"
#include "fuzz.h"
#include "net/socketfile.h"

enum { ANSWER_MAX = 65536 };

static const uint8_t *node_says;
static size_t node_says_length;

/* Returns a socket on which the node has already replied and disconnected. */
static int
fake_node (void)
{
  int ends[2];

  if (socketpair (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == -1)
    return -1;
  assert (send (ends[1], node_says, node_says_length, MSG_NOSIGNAL) ==
          (ssize_t) node_says_length);
  close (ends[1]);
  return ends[0];
}

/* The other end of the socket is closed, so send only pretends to succeed. */
#define socketfile_connect(path, wait) \
  ((void) (path), (void) (wait), fake_node ())
#define send(fd, bytes, length, flags) ((void) (fd), (ssize_t) (length))
#define conf_this_node(conf, host)     ((void) (host), 0)
/* clang-format off: these includes must follow the macros */
#include "health/volumes-status.c"
#include "net/control-query.c"
/* clang-format on */

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  const uint8_t *zero = size > 0 ? memchr (data, '\0', size) : NULL;
  size_t length = zero != NULL ? (size_t) (zero - data) : size;
  struct volume volume = { .name = (char[]){ "disk" } };
  const struct volumes volumes = { &volume, 1 };

  node_says = data + length + (zero != NULL);
  node_says_length = size - length - (zero != NULL);
  if (node_says_length > ANSWER_MAX)
    return 0;
  volume.conf = conf_parse ("disk.conf", data, length, volume.error);

  CLEANUP_ROWS struct volume_rows rows = rows_ask (&volumes,
                                                   (struct pool_results){}, -1);
  json_t *list = schema_render (AS (volume_rows, &rows)),
         *entry = json_array_get (list, 0);

  assert (json_array_size (list) == 1);
  assert (strcmp (json_string_value (json_object_get (entry, "volume")),
                  "disk") == 0);
  if (volume.conf == NULL)
    assert (json_is_string (json_object_get (entry, "problem")));
  json_decref (list);
  conf_free (volume.conf);
  return 0;
}
