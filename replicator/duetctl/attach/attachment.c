/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * attachment.c: attaches a volume to the kernel, and keeps it attached.
 *
 * There are two connections to the proxy.  The kernel uses one for its
 * requests.  The other one, the "watch", only asks for the size of the volume,
 * and then stays in the NBD handshake.  The proxy closes the watch when the
 * size changes.  If the proxy dies, both connections end.
 */
#include "attachment.h"

#include <errno.h>
#include <libnbd.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "exportname.h"
#include "nbd/nbd-protocol.h"
#include "swap.h"

enum {
  BLOCK_BYTES = 512, /* partition tables depend on it: never change it */
  IO_TIMEOUT_MS = 1000,
  RETRY_MS = 100,
  RESIZE_S = 5,
  PROBE_MS = 2000, /* how long udev may have an unused device open */
};

/* The timeout that stands for "forever": ten years.  It must not overflow when
 * the kernel multiplies it by HZ.
 */
static const uint64_t forever_s = UINT64_C (10) * 365 * 24 * 3600;

__attribute__ ((format (printf, 2, 3))) static void
report (const struct attachment *attachment, const char *format, ...)
{
  va_list arguments;

  printf ("%s: /dev/nbd%d ", attachment->volume, attachment->index);
  va_start (arguments, format);
  vprintf (format, arguments);
  va_end (arguments);
  printf ("\n");
  fflush (stdout);
}

void
attachment_name (const char *volume, char name[ATTACHMENT_NAME])
{
  snprintf (name, ATTACHMENT_NAME, "duet/%s", volume);
}

/* --------------------------------------------------------------- the proxy */

/* Connects to the proxy with simple replies, because the kernel supports no
 * others.  The export name identifies the device, even after a restart of this
 * process.  So with clients=one, a fenced device stays fenced.
 */
static struct nbd_handle *
try_proxy (const struct attachment *attachment,
           int (*ask) (struct nbd_handle *nbd))
{
  unsigned process = device_process (attachment->devices, attachment->index);
  struct nbd_handle *nbd = nbd_create ();
  char name[64];

  snprintf (name, sizeof name, EXPORTNAME_DEVICE "%u",
            process != 0 ? process : (unsigned) getpid ());
  if (nbd != NULL && nbd_set_export_name (nbd, name) == 0 &&
      nbd_set_request_structured_replies (nbd, false) == 0 &&
#ifdef LIBNBD_HAVE_NBD_SET_REQUEST_EXTENDED_HEADERS
      nbd_set_request_extended_headers (nbd, false) == 0 &&
#endif
      nbd_set_opt_mode (nbd, true) == 0 &&
      nbd_connect_unix (nbd, attachment->proxy) == 0 && ask (nbd) == 0)
    return nbd;
  nbd_close (nbd);
  return NULL;
}

/* Retries try_proxy until the proxy is running and a node serves the volume. */
static struct nbd_handle *
reach_proxy (const struct attachment *attachment,
             int (*ask) (struct nbd_handle *nbd))
{
  struct nbd_handle *nbd;

  while ((nbd = try_proxy (attachment, ask)) == NULL)
    poll (NULL, 0, RETRY_MS);
  return nbd;
}

/* Returns the size, rounded down to whole blocks as in the kernel. */
static uint64_t
size_of (struct nbd_handle *nbd)
{
  return (uint64_t) nbd_get_size (nbd) / BLOCK_BYTES * BLOCK_BYTES;
}

static uint16_t
flags_of (struct nbd_handle *nbd)
{
  static const struct {
    int (*has) (struct nbd_handle *nbd);
    unsigned flag;
  } known[] = {
    { nbd_is_read_only, NBD_FLAG_READ_ONLY },
    { nbd_can_flush, NBD_FLAG_SEND_FLUSH },
    { nbd_can_fua, NBD_FLAG_SEND_FUA },
    { nbd_is_rotational, NBD_FLAG_ROTATIONAL },
    { nbd_can_trim, NBD_FLAG_SEND_TRIM },
    { nbd_can_zero, NBD_FLAG_SEND_WRITE_ZEROES },
    { nbd_can_multi_conn, NBD_FLAG_CAN_MULTI_CONN },
  };
  unsigned flags = NBD_FLAG_HAS_FLAGS;

  for (size_t i = 0; i < sizeof known / sizeof *known; i++)
    if (known[i].has (nbd) > 0)
      flags |= known[i].flag;
  return (uint16_t) flags;
}

/* -------------------------------------------------------------- the device */

static bool
has_ended (int fd)
{
  struct pollfd poll_fd = { .fd = fd, .events = POLLRDHUP };

  return poll (&poll_fd, 1, 0) > 0;
}

/* Closes NBD, but keeps a duplicate of its socket in *CONNECTION to detect the
 * end of the connection.  The kernel has its own reference to the socket.
 */
static void
keep_connection (int *connection, struct nbd_handle *nbd)
{
  if (*connection != -1)
    close (*connection);
  *connection = dup (nbd_aio_get_fd (nbd));
  nbd_close (nbd);
}

/* Connects the device attachment->index, which is created if it is missing.
 * Returns ENOENT if the kernel does not create it, and EBUSY if it is in use.
 *
 * The kernel refuses an unused device while a program has it open, and udev
 * opens each new device for a moment.  So the function waits for a new device,
 * and for one that the user has NAMED.
 */
static int
connect_device (const struct attachment *attachment,
                struct driver_device *device, int socket, bool named)
{
  const char *devices = attachment->devices;
  int index = attachment->index, status;
  bool missing = !device_exists (devices, index);
  uint64_t until_ms;

  device->index = (uint32_t) index;
  if (missing)
    driver_create (attachment->driver, device->index);
  until_ms = clock_ms () + (missing || named ? PROBE_MS : 0);
  while (!device_is_connected (devices, index)) {
    if (!device_set_timeout (devices, index, IO_TIMEOUT_MS))
      return errno;
    status = driver_connect (attachment->driver, device, socket, forever_s);
    if (status != EBUSY || clock_ms () >= until_ms)
      return status;
    poll (NULL, 0, RETRY_MS);
  }
  return EBUSY;
}

/* Connects the device that the user has named, or else the first free one.  The
 * kernel could select a device itself, but the timeout must be set before the
 * device is connected.
 */
static int
connect_new (struct attachment *attachment, const char *name,
             struct nbd_handle *nbd)
{
  struct driver_device device = {
    .backend = name,
    .size_bytes = size_of (nbd),
    .block_bytes = BLOCK_BYTES,
    .flags = flags_of (nbd),
  };
  int socket = nbd_aio_get_fd (nbd), status;

  if (attachment->index != DEVICE_NONE)
    return connect_device (attachment, &device, socket, true);
  /* The search ends at the latest when the kernel creates no more devices. */
  attachment->index = 0;
  while ((status = connect_device (attachment, &device, socket, false)) ==
         EBUSY)
    attachment->index++;
  return status;
}

static void
explain (const struct attachment *attachment, int status,
         char error[ATTACHMENT_ERROR])
{
  if (status == EBUSY)
    snprintf (error, ATTACHMENT_ERROR,
              "/dev/nbd%d is in use: name another device, or none",
              attachment->index);
  else if (status == ENOENT)
    snprintf (error, ATTACHMENT_ERROR,
              "the kernel does not create /dev/nbd%d (dmesg shows why): use a "
              "free device with a lower number",
              attachment->index);
  else
    snprintf (error, ATTACHMENT_ERROR, "the kernel refuses /dev/nbd%d: %s",
              attachment->index, strerror (status));
}

/* Connects an NBD device to the proxy.  On failure, returns false with a
 * message in ERROR.
 */
static bool
attach (struct attachment *attachment, const char *name, int *connection,
        char error[ATTACHMENT_ERROR])
{
  struct nbd_handle *nbd = reach_proxy (attachment, nbd_opt_go);
  int status = connect_new (attachment, name, nbd);

  keep_connection (connection, nbd);
  if (status != 0) {
    explain (attachment, status, error);
    return false;
  }
  device_announce (attachment->devices, attachment->index);
  report (attachment, "is attached");
  return true;
}

/* Gives the device a new connection.  LOST_MS is when the old one was lost, or
 * 0 if this process has just started and does not know.  Returns false if the
 * volume was detached meanwhile.
 */
static bool
reconnect (struct attachment *attachment, const char *name, int *connection,
           uint64_t lost_ms)
{
  struct nbd_handle *nbd = reach_proxy (attachment, nbd_opt_go);
  int status = driver_reconnect (attachment->driver,
                                 (uint32_t) attachment->index, name,
                                 nbd_aio_get_fd (nbd));

  keep_connection (connection, nbd);
  /* Discard the events about the old connection. */
  driver_read_link_dead (attachment->driver, (uint32_t) attachment->index);
  if (status != 0)
    return false;
  if (lost_ms != 0)
    report (attachment, "is connected again after %.1f s",
            (double) (clock_ms () - lost_ms) / 1000);
  return true;
}

/* Enlarges the device.  If the connection ends meanwhile, Linux 6.12 blocks
 * this process until all requests have ended, so it cannot reconnect.  That
 * deadlock would last until a reboot.  To prevent it, this function sets a
 * timeout for the duration of the resize: requests fail after RESIZE_S seconds
 * without a connection.
 */
static void
grow (const struct attachment *attachment, const char *name,
      uint64_t size_bytes)
{
  uint32_t index = (uint32_t) attachment->index;
  struct driver *driver = attachment->driver;
  int status = driver_set_wait (driver, index, name, RESIZE_S);

  if (status == 0)
    status = driver_resize (driver, index, name, size_bytes);
  driver_set_wait (driver, index, name, forever_s);
  if (status == 0)
    report (attachment, "has grown to %llu bytes",
            (unsigned long long) size_bytes);
  else
    report (attachment, "cannot grow to %llu bytes: %s",
            (unsigned long long) size_bytes, strerror (status));
}

/* --------------------------------------------------------------- main loop */

static void
refuse_swap (const struct attachment *attachment, int swaps)
{
  if (swap_refuse (swaps, attachment->index))
    report (attachment,
            "cannot be used as swap space, which is removed: the "
            "machine would hang when its memory is full");
}

/* Waits until the device has lost its connection, or the proxy has closed WATCH
 * to signal a new size.
 */
static void
wait_for_change (const struct attachment *attachment, int *connection,
                 struct nbd_handle *watch)
{
  int swaps = swap_open ();
  struct pollfd fds[] = {
    { .fd = nbd_aio_get_fd (watch), .events = POLLIN | POLLRDHUP },
    { .fd = *connection, .events = POLLRDHUP },
    { .fd = driver_events (attachment->driver), .events = POLLIN },
    { .fd = swaps, .events = POLLPRI },
  };
  bool lost;

  refuse_swap (attachment, swaps);
  do {
    poll (fds, sizeof fds / sizeof *fds, -1);
    if (fds[3].revents != 0)
      refuse_swap (attachment, swaps);
    lost = fds[1].revents != 0 ||
      (fds[2].revents != 0 &&
       driver_read_link_dead (attachment->driver,
                              (uint32_t) attachment->index));
  } while (!lost && fds[0].revents == 0);
  if (swaps != -1)
    close (swaps);
  if (!lost)
    return;
  close (*connection);
  *connection = -1;
}

bool
attachment_keep (struct attachment *attachment, char error[ATTACHMENT_ERROR])
{
  char name[ATTACHMENT_NAME];
  struct nbd_handle *watch;
  uint64_t changed_ms = 0;
  bool attached = false;
  int index, connection = -1;

  attachment_name (attachment->volume, name);
  for (;;) {
    watch = reach_proxy (attachment, nbd_opt_info);
    index = device_find (attachment->devices, name);
    if (index == DEVICE_NONE && attached)
      break;
    if (index == DEVICE_NONE) {
      if (!attach (attachment, name, &connection, error)) {
        nbd_close (watch);
        return false;
      }
    }
    else {
      attachment->index = index;
      if ((connection == -1 || has_ended (connection)) &&
          !reconnect (attachment, name, &connection, changed_ms))
        break;
    }
    attached = true;
    if (size_of (watch) > device_size (attachment->devices, attachment->index))
      grow (attachment, name, size_of (watch));
    wait_for_change (attachment, &connection, watch);
    nbd_close (watch);
    changed_ms = clock_ms ();
  }
  nbd_close (watch);
  if (connection != -1)
    close (connection);
  report (attachment, "was detached");
  return true;
}
