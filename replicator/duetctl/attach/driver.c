/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * driver.c: sends commands to the kernel's NBD driver.
 */
#include "driver.h"

#include <errno.h>
#include <linux/nbd-netlink.h>
#include <linux/nbd.h>
#include <netlink/genl/ctrl.h>
#include <netlink/genl/genl.h>
#include <netlink/netlink.h>

/* --------------------------------------------------------------- requests */

/* The result of a command. */
struct outcome {
  bool over;
  int error;
};

static int
on_acknowledged (struct nl_msg *message, void *opaque)
{
  struct outcome *outcome = opaque;

  (void) message;
  outcome->over = true;
  return NL_STOP;
}

static int
on_refused (struct sockaddr_nl *from, struct nlmsgerr *refusal, void *opaque)
{
  struct outcome *outcome = opaque;

  (void) from;
  outcome->over = true;
  outcome->error = -refusal->error;
  return NL_STOP;
}

static struct nl_msg *
new_message (const struct driver *driver, uint8_t command, uint32_t index)
{
  struct nl_msg *message = nlmsg_alloc ();

  if (message != NULL &&
      genlmsg_put (message, NL_AUTO_PORT, NL_AUTO_SEQ, driver->family, 0, 0,
                   command, NBD_GENL_VERSION) != NULL &&
      nla_put_u32 (message, NBD_ATTR_INDEX, index) == 0)
    return message;
  nlmsg_free (message);
  return NULL;
}

/* Adds SOCKET to MESSAGE.  The kernel takes its own reference, so it can still
 * use the socket after this process has closed it.
 */
static int
put_socket (struct nl_msg *message, int socket)
{
  struct nlattr *sockets = nla_nest_start (message, NBD_ATTR_SOCKETS);
  struct nlattr *item = sockets != NULL
    ? nla_nest_start (message, NBD_SOCK_ITEM)
    : NULL;

  if (item == NULL || nla_put_u32 (message, NBD_SOCK_FD, (uint32_t) socket) < 0)
    return -1;
  nla_nest_end (message, item);
  nla_nest_end (message, sockets);
  return 0;
}

/* Sends MESSAGE, waits for the result, and frees the message.  A nonzero STATUS
 * means that building it failed, so nothing is sent.  Returns 0 or an errno.
 */
static int
send_message (struct driver *driver, struct nl_msg *message, int status)
{
  struct outcome outcome = { .over = false };
  struct nl_cb *callbacks;

  if (message == NULL || status != 0) {
    nlmsg_free (message);
    return ENOMEM;
  }
  status = nl_send_auto (driver->requests, message);
  nlmsg_free (message);
  if (status < 0)
    return EIO;
  callbacks = nl_socket_get_cb (driver->requests);
  nl_cb_set (callbacks, NL_CB_ACK, NL_CB_CUSTOM, on_acknowledged, &outcome);
  nl_cb_err (callbacks, NL_CB_CUSTOM, on_refused, &outcome);
  /* An answer with data can arrive before the acknowledgement. */
  while (!outcome.over)
    if (nl_recvmsgs (driver->requests, callbacks) < 0 && !outcome.over) {
      outcome.over = true;
      outcome.error = EIO;
    }
  nl_cb_put (callbacks);
  return outcome.error;
}

/* The driver has no command that only creates a device.  It creates a missing
 * device for NBD_CMD_CONNECT, and keeps that device if the command then fails,
 * here for the empty list of sockets.
 */
void
driver_create (struct driver *driver, uint32_t index)
{
  struct nl_msg *message = new_message (driver, NBD_CMD_CONNECT, index);
  int status = message == NULL ||
    nla_put_u64 (message, NBD_ATTR_SIZE_BYTES, 0) < 0 ||
    nla_put (message, NBD_ATTR_SOCKETS | NLA_F_NESTED, 0, NULL) < 0;

  send_message (driver, message, status);
}

int
driver_connect (struct driver *driver, const struct driver_device *device,
                int socket, uint64_t wait_s)
{
  struct nl_msg *message = new_message (driver, NBD_CMD_CONNECT, device->index);
  int status = message == NULL ||
    nla_put_u64 (message, NBD_ATTR_SIZE_BYTES, device->size_bytes) < 0 ||
    nla_put_u64 (message, NBD_ATTR_BLOCK_SIZE_BYTES, device->block_bytes) < 0 ||
    nla_put_u64 (message, NBD_ATTR_SERVER_FLAGS, device->flags) < 0 ||
    nla_put_u64 (message, NBD_ATTR_DEAD_CONN_TIMEOUT, wait_s) < 0 ||
    nla_put_string (message, NBD_ATTR_BACKEND_IDENTIFIER, device->backend) <
      0 ||
    put_socket (message, socket) < 0;

  return send_message (driver, message, status);
}

static struct nl_msg *
new_change (const struct driver *driver, uint32_t index, const char *backend)
{
  struct nl_msg *message = new_message (driver, NBD_CMD_RECONFIGURE, index);

  if (message != NULL &&
      nla_put_string (message, NBD_ATTR_BACKEND_IDENTIFIER, backend) == 0)
    return message;
  nlmsg_free (message);
  return NULL;
}

int
driver_check (struct driver *driver, uint32_t index, const char *backend)
{
  return send_message (driver, new_change (driver, index, backend), 0);
}

int
driver_reconnect (struct driver *driver, uint32_t index, const char *backend,
                  int socket)
{
  struct nl_msg *message = new_change (driver, index, backend);

  return send_message (driver, message,
                       message == NULL || put_socket (message, socket) < 0);
}

static int
change_value (struct driver *driver, uint32_t index, const char *backend,
              int attribute, uint64_t value)
{
  struct nl_msg *message = new_change (driver, index, backend);

  return send_message (driver, message,
                       message == NULL ||
                         nla_put_u64 (message, attribute, value) < 0);
}

int
driver_set_wait (struct driver *driver, uint32_t index, const char *backend,
                 uint64_t wait_s)
{
  return change_value (driver, index, backend, NBD_ATTR_DEAD_CONN_TIMEOUT,
                       wait_s);
}

int
driver_resize (struct driver *driver, uint32_t index, const char *backend,
               uint64_t size_bytes)
{
  return change_value (driver, index, backend, NBD_ATTR_SIZE_BYTES, size_bytes);
}

int
driver_disconnect_on_close (struct driver *driver, uint32_t index,
                            const char *backend, bool enabled)
{
  return change_value (driver, index, backend, NBD_ATTR_CLIENT_FLAGS,
                       enabled ? NBD_CFLAG_DISCONNECT_ON_CLOSE : 0);
}

int
driver_disconnect (struct driver *driver, uint32_t index)
{
  return send_message (driver, new_message (driver, NBD_CMD_DISCONNECT, index),
                       0);
}

/* ----------------------------------------------------------------- events */

static void
subscribe (struct driver *driver)
{
  int group = genl_ctrl_resolve_grp (driver->requests, NBD_GENL_FAMILY_NAME,
                                     NBD_GENL_MCAST_GROUP_NAME);

  driver->events = nl_socket_alloc ();
  if (driver->events == NULL)
    return;
  nl_socket_disable_seq_check (driver->events);
  if (group >= 0 && genl_connect (driver->events) == 0 &&
      nl_socket_set_nonblocking (driver->events) == 0 &&
      nl_socket_add_membership (driver->events, group) == 0)
    return;
  nl_socket_free (driver->events);
  driver->events = NULL;
}

int
driver_events (const struct driver *driver)
{
  return driver->events != NULL ? nl_socket_get_fd (driver->events) : -1;
}

struct report {
  uint32_t index;
  bool found;
};

static int
on_event (struct nl_msg *message, void *opaque)
{
  struct report *report = opaque;
  struct nlattr *values[NBD_ATTR_MAX + 1];

  if (genlmsg_parse (nlmsg_hdr (message), 0, values, NBD_ATTR_MAX, NULL) == 0 &&
      values[NBD_ATTR_INDEX] != NULL &&
      nla_get_u32 (values[NBD_ATTR_INDEX]) == report->index)
    report->found = true;
  return NL_OK;
}

bool
driver_read_link_dead (struct driver *driver, uint32_t index)
{
  struct report report = { .index = index };
  int status;

  if (driver->events == NULL)
    return false;
  nl_socket_modify_cb (driver->events, NL_CB_VALID, NL_CB_CUSTOM, on_event,
                       &report);
  do
    status = nl_recvmsgs_default (driver->events);
  while (status == 0);
  /* Any error except "no more data" means that events may have been lost. */
  return report.found || status != -NLE_AGAIN;
}

/* ------------------------------------------------------------- life cycle */

int
driver_open (struct driver *driver)
{
  int status;

  *driver = (struct driver){ .requests = nl_socket_alloc () };
  if (driver->requests == NULL)
    return ENOMEM;
  status = genl_connect (driver->requests);
  if (status == 0) {
    driver->family = genl_ctrl_resolve (driver->requests, NBD_GENL_FAMILY_NAME);
    if (driver->family >= 0) {
      subscribe (driver);
      return 0;
    }
    status = driver->family;
  }
  driver_close (driver);
  return status == -NLE_OBJ_NOTFOUND ? ENOENT : EIO;
}

void
driver_close (struct driver *driver)
{
  nl_socket_free (driver->requests);
  nl_socket_free (driver->events);
  *driver = (struct driver){ .family = 0 };
}
