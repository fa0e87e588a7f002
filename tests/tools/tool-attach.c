/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tool-attach.c: attaches a volume to a mock of the Linux NBD driver.  The mock
 * sends requests and validates netlink messages like the real driver.
 *
 *   tool-attach VOLUME PROXY-SOCKET FOLDER
 *
 * FOLDER replaces /sys/block.  If a device's folder has the file "open", a
 * program has that device open.  The mock creates devices up to nbd19.
 *
 * Commands are read from standard input.  Each read or write is reported when
 * its reply arrives.  There is no timeout.
 *
 *   write BLOCK LETTER   fill a block with the letter
 *   read BLOCK           report the block's letter, or "?" if its bytes differ
 *   resend               resend the requests that were in flight on a lost
 *                        connection, as Linux does after io_timeout
 *   detach
 *
 * New requests wait for a connection.  The tool ends when the volume was
 * detached.
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/nbd-netlink.h>
#include <netlink/attr.h>
#include <netlink/genl/genl.h>
#include <netlink/netlink.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "duetctl/attach/attachment.h"
#include "nbd/nbd-client.h"

enum { BLOCK = 4096, REQUESTS = 64, FAMILY = 77, SIMPLE_MAGIC = 0x67446698 };
enum { DEVICES = 20 };

enum stage { FREE, QUEUED, SENT, LOST };

static struct {
  enum stage stage;
  bool is_write;
  unsigned block;
  char letter;
} requests[REQUESTS];

/* Protects the requests, the connection and standard output. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int connection = -1;
static int wake[2];
static const char *folder;
static int last_error; /* errno for the last netlink message, or 0 */
static struct nlmsghdr last_header; /* header of that message */

/* --------------------------------------------------------------- /sys/block */

static void
set_value (uint32_t index, const char *name, const char *value)
{
  char path[512];
  FILE *file;

  snprintf (path, sizeof path, "%s/nbd%u/%s", folder, index, name);
  file = fopen (path, "we");
  if (file == NULL || fprintf (file, "%s\n", value) < 0 || fclose (file) != 0)
    err (1, "%s", path);
}

static void
remove_value (uint32_t index, const char *name)
{
  char path[512];

  snprintf (path, sizeof path, "%s/nbd%u/%s", folder, index, name);
  unlink (path);
}

static bool
has_value (uint32_t index, const char *name)
{
  char path[512];

  snprintf (path, sizeof path, "%s/nbd%u/%s", folder, index, name);
  return access (path, F_OK) == 0;
}

static void
set_size (uint32_t index, uint64_t bytes)
{
  char text[32];

  snprintf (text, sizeof text, "%llu", (unsigned long long) bytes / 512);
  set_value (index, "size", text);
}

static void
create_device (uint32_t index)
{
  char path[512];

  snprintf (path, sizeof path, "%s/nbd%u", folder, index);
  mkdir (path, 0700);
  snprintf (path, sizeof path, "%s/nbd%u/queue", folder, index);
  mkdir (path, 0700);
  set_value (index, "queue/io_timeout", "");
  set_size (index, 0);
}

/* --------------------------------------------------------------- the driver */

/* The attribute types that the kernel requires (nbd_attr_policy). */
static struct nla_policy policy[NBD_ATTR_MAX + 1] = {
  [NBD_ATTR_INDEX] = { .type = NLA_U32 },
  [NBD_ATTR_SIZE_BYTES] = { .type = NLA_U64 },
  [NBD_ATTR_BLOCK_SIZE_BYTES] = { .type = NLA_U64 },
  [NBD_ATTR_TIMEOUT] = { .type = NLA_U64 },
  [NBD_ATTR_SERVER_FLAGS] = { .type = NLA_U64 },
  [NBD_ATTR_CLIENT_FLAGS] = { .type = NLA_U64 },
  [NBD_ATTR_SOCKETS] = { .type = NLA_NESTED },
  [NBD_ATTR_DEAD_CONN_TIMEOUT] = { .type = NLA_U64 },
  [NBD_ATTR_BACKEND_IDENTIFIER] = { .type = NLA_STRING },
};

/* Duplicates the only socket in SOCKETS, because the kernel takes its own
 * reference too.  Returns the new descriptor, or -1.
 */
static int
dup_socket (struct nlattr *sockets)
{
  struct nlattr *items[NBD_SOCK_ITEM_MAX + 1], *values[NBD_SOCK_MAX + 1];

  if (nla_parse_nested (items, NBD_SOCK_ITEM_MAX, sockets, NULL) < 0 ||
      items[NBD_SOCK_ITEM] == NULL ||
      nla_parse_nested (values, NBD_SOCK_MAX, items[NBD_SOCK_ITEM], NULL) < 0 ||
      values[NBD_SOCK_FD] == NULL)
    return -1;
  return dup ((int) nla_get_u32 (values[NBD_SOCK_FD]));
}

static int
connect_device (struct nlattr **values, uint32_t index)
{
  char pid[16];

  if (index >= DEVICES || values[NBD_ATTR_SIZE_BYTES] == NULL ||
      values[NBD_ATTR_SOCKETS] == NULL)
    return EINVAL;
  if (!has_value (index, "size"))
    create_device (index);
  if (has_value (index, "pid") || has_value (index, "open"))
    return EBUSY;
  if (nla_len (values[NBD_ATTR_SOCKETS]) == 0 ||
      values[NBD_ATTR_BACKEND_IDENTIFIER] == NULL)
    return EINVAL;
  connection = dup_socket (values[NBD_ATTR_SOCKETS]);
  snprintf (pid, sizeof pid, "%d", (int) getpid ());
  set_value (index, "pid", pid);
  set_value (index, "backend",
             nla_get_string (values[NBD_ATTR_BACKEND_IDENTIFIER]));
  set_size (index, nla_get_u64 (values[NBD_ATTR_SIZE_BYTES]));
  return connection == -1 ? EINVAL : 0;
}

static int
change_device (struct nlattr **values, uint32_t index)
{
  if (!has_value (index, "pid") || values[NBD_ATTR_BACKEND_IDENTIFIER] == NULL)
    return EINVAL;
  if (values[NBD_ATTR_SIZE_BYTES] != NULL) {
    if (connection == -1 || values[NBD_ATTR_SOCKETS] != NULL)
      errx (1, "Linux 6.12 would block");
    set_size (index, nla_get_u64 (values[NBD_ATTR_SIZE_BYTES]));
  }
  if (values[NBD_ATTR_SOCKETS] != NULL && connection == -1)
    connection = dup_socket (values[NBD_ATTR_SOCKETS]);
  return 0;
}

/* Replaces libnl's send function: handles MESSAGE as the driver would. */
static int
on_message (struct nl_sock *socket, struct nl_msg *message)
{
  struct nlmsghdr *header = nlmsg_hdr (message);
  struct nlattr *values[NBD_ATTR_MAX + 1];
  uint32_t index;

  (void) socket;
  if (genlmsg_parse (header, 0, values, NBD_ATTR_MAX, policy) < 0 ||
      values[NBD_ATTR_INDEX] == NULL || header->nlmsg_type != FAMILY)
    errx (1, "Linux would refuse this netlink message");
  index = nla_get_u32 (values[NBD_ATTR_INDEX]);
  last_header = *header;
  pthread_mutex_lock (&lock);
  last_error = genlmsg_hdr (header)->cmd == NBD_CMD_CONNECT
    ? connect_device (values, index)
    : change_device (values, index);
  pthread_mutex_unlock (&lock);
  if (write (wake[1], "", 1) != 1)
    err (1, "write");
  return (int) header->nlmsg_len;
}

/* Replaces libnl's receive function: returns the reply to the last message. */
static int
on_receive (struct nl_sock *socket, struct sockaddr_nl *from,
            unsigned char **bytes, struct ucred **sender)
{
  struct {
    struct nlmsghdr header;
    struct nlmsgerr error;
  } answer = {
    .header = { .nlmsg_len = sizeof answer,
                .nlmsg_type = NLMSG_ERROR,
                .nlmsg_seq = last_header.nlmsg_seq,
                .nlmsg_pid = nl_socket_get_local_port (socket) },
    .error = { .error = -last_error, .msg = last_header },
  };

  (void) sender;
  *from = (struct sockaddr_nl){ .nl_family = AF_NETLINK };
  *bytes = malloc (sizeof answer);
  if (*bytes == NULL)
    err (1, "malloc");
  memcpy (*bytes, &answer, sizeof answer);
  return sizeof answer;
}

static void
init_mock_driver (struct driver *driver)
{
  struct nl_cb *callbacks;

  *driver = (struct driver){ .requests = nl_socket_alloc (), .family = FAMILY };
  if (driver->requests == NULL)
    errx (1, "no memory");
  callbacks = nl_socket_get_cb (driver->requests);
  nl_cb_overwrite_send (callbacks, on_message);
  nl_cb_overwrite_recv (callbacks, on_receive);
  nl_cb_put (callbacks);
}

/* ----------------------------------------------------------------- requests */

/* The caller of each function in this section must hold LOCK. */
static void
lose_connection (void)
{
  close (connection);
  connection = -1;
  for (size_t i = 0; i < REQUESTS; i++)
    if (requests[i].stage == SENT)
      requests[i].stage = LOST;
}

static void
send_request (size_t i)
{
  uint8_t bytes[NBD_REQUEST_BYTES + BLOCK];
  size_t length = NBD_REQUEST_BYTES + (requests[i].is_write ? BLOCK : 0);

  nbd_client_request (
    bytes,
    &(struct nbd_request_header){
      .command = requests[i].is_write ? NBD_CMD_WRITE : NBD_CMD_READ,
      .cookie = i,
      .offset = (uint64_t) requests[i].block * BLOCK,
      .length = BLOCK,
    });
  memset (bytes + NBD_REQUEST_BYTES, requests[i].letter, BLOCK);
  if (send (connection, bytes, length, MSG_NOSIGNAL) != (ssize_t) length)
    lose_connection ();
  else
    requests[i].stage = SENT;
}

static void
send_all (void)
{
  for (size_t i = 0; i < REQUESTS && connection != -1; i++)
    if (requests[i].stage == QUEUED)
      send_request (i);
}

/* Returns false if the connection has ended. */
static bool
receive_all (void *bytes, size_t length)
{
  return recv (connection, bytes, length, MSG_WAITALL) == (ssize_t) length;
}

static void
report_reply (size_t i, uint64_t error, const char *data)
{
  char letter = requests[i].is_write ? requests[i].letter : data[0];

  if (!requests[i].is_write && memcmp (data, data + 1, BLOCK - 1) != 0)
    letter = '?';
  if (error != 0)
    printf ("%s %u failed: %llu\n", requests[i].is_write ? "write" : "read",
            requests[i].block, (unsigned long long) error);
  else
    printf ("%s %u %c\n", requests[i].is_write ? "write" : "read",
            requests[i].block, letter == '\0' ? '0' : letter);
  fflush (stdout);
  requests[i].stage = FREE;
}

static void
receive_reply (void)
{
  uint8_t head[NBD_SIMPLE_BYTES];
  char data[BLOCK] = "";
  uint64_t error, i;

  if (!receive_all (head, sizeof head)) {
    lose_connection ();
    return;
  }
  error = nbd_get (head + 4, 4);
  i = nbd_get (head + 8, 8);
  if (nbd_get (head, 4) != SIMPLE_MAGIC || i >= REQUESTS ||
      requests[i].stage != SENT)
    errx (1, "Linux would refuse this NBD reply");
  if (error == 0 && !requests[i].is_write && !receive_all (data, BLOCK))
    lose_connection ();
  else
    report_reply (i, error, data);
}

static void
add_request (bool is_write, unsigned block, char letter)
{
  for (size_t i = 0; i < REQUESTS; i++)
    if (requests[i].stage == FREE) {
      requests[i].stage = QUEUED;
      requests[i].is_write = is_write;
      requests[i].block = block;
      requests[i].letter = letter;
      return;
    }
  errx (1, "too many requests");
}

static void
run_command (const char *line)
{
  uint8_t disconnect[NBD_REQUEST_BYTES];
  unsigned block;
  char letter;

  if (sscanf (line, "write %u %c", &block, &letter) == 2)
    add_request (true, block, letter);
  else if (sscanf (line, "read %u", &block) == 1)
    add_request (false, block, '\0');
  else if (strcmp (line, "resend\n") == 0) {
    for (size_t i = 0; i < REQUESTS; i++)
      if (requests[i].stage == LOST)
        requests[i].stage = QUEUED;
  }
  else if (strcmp (line, "detach\n") == 0) {
    for (uint32_t index = 0; index < DEVICES; index++) {
      remove_value (index, "backend");
      remove_value (index, "pid");
    }
    nbd_client_disconnect (disconnect);
    if (send (connection, disconnect, sizeof disconnect, MSG_NOSIGNAL) == -1)
      warn ("cannot send NBD_CMD_DISC");
    shutdown (connection, SHUT_RDWR);
  }
  else
    errx (1, "unknown command: %s", line);
}

/* --------------------------------------------------------------------- main */

static void *
work (void *opaque)
{
  char line[64], byte;

  (void) opaque;
  for (;;) {
    struct pollfd fds[] = { { .fd = STDIN_FILENO, .events = POLLIN },
                            { .fd = wake[0], .events = POLLIN },
                            { .fd = connection, .events = POLLIN } };

    poll (fds, 3, -1);
    pthread_mutex_lock (&lock);
    if (fds[1].revents != 0 && read (wake[0], &byte, 1) != 1)
      err (1, "read");
    if (fds[2].revents != 0 && fds[2].fd == connection)
      receive_reply ();
    if (fds[0].revents != 0) {
      if (fgets (line, sizeof line, stdin) == NULL)
        exit (0);
      run_command (line);
    }
    send_all ();
    pthread_mutex_unlock (&lock);
  }
}

int
main (int argc, char **argv)
{
  char error[ATTACHMENT_ERROR];
  struct driver driver;
  struct attachment attachment = {
    .index = DEVICE_NONE,
    .driver = &driver,
  };
  pthread_t thread;

  if (argc != 4)
    errx (2, "usage: tool-attach VOLUME PROXY-SOCKET FOLDER");
  attachment.volume = argv[1];
  attachment.proxy = argv[2];
  attachment.devices = folder = argv[3];
  /* Lines are read one by one, as poll reports them. */
  setvbuf (stdin, NULL, _IONBF, 0);
  if (pipe2 (wake, O_CLOEXEC) == -1 ||
      pthread_create (&thread, NULL, work, NULL) != 0)
    err (1, "cannot start");
  init_mock_driver (&driver);
  if (!attachment_keep (&attachment, error))
    errx (1, "%s", error);
  driver_close (&driver);
  return 0;
}
