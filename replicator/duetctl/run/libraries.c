/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * libraries.c: loads libnbd, libcurl and GnuTLS at their first use.
 *
 * These three need more than thirty other libraries.  Loading them takes
 * several times as long as a typical command, and few commands use them.  So
 * this file defines the functions that duetctl calls, and forwards each call.
 *
 * duetctl is linked without these libraries, so a function that is missing here
 * is an error of the build.  debian/control must name the three libraries,
 * because dpkg-shlibdeps cannot find them.
 */
#include <curl/curl.h>
#include <dlfcn.h>
#include <gnutls/gnutls.h>
#include <libnbd.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "watch.h"

/* The file names of each library, in the order of preference. */
static const char *const NBD[] = { "libnbd.so.0", NULL };
static const char *const GNUTLS[] = { "libgnutls.so.30", NULL };
static const char *const LIBCURL[] = { "libcurl-gnutls.so.4", "libcurl.so.4",
                                       NULL };

/* Returns the address of the symbol NAME, or ends the program. */
static void *
find (const char *const files[], const char *name)
{
  void *library = NULL, *address = NULL;

  for (size_t i = 0; library == NULL && files[i] != NULL; i++)
    library = dlopen (files[i], RTLD_LAZY);
  if (library != NULL)
    address = dlsym (library, name);
  if (address != NULL)
    return address;
  fprintf (stderr,
           "duetctl: cannot load %s (%s); install this library, and "
           "run the command again\n",
           files[0], dlerror ());
  exit (EXIT_FAILURE);
}

/* Declares "real", the library's own NAME. */
#define FIND_REAL(files, name)            \
  static __typeof__ (name) *_Atomic real; \
  if (real == NULL)                       \
  real = find (files, #name)

/* Only the linker knows the function as NAME, because releases of a library
 * differ in which parameters are const.
 */
#define FORWARD(files, type, name, parameters, arguments) \
  type forward_##name parameters __asm__(#name);          \
  type forward_##name parameters                          \
  {                                                       \
    FIND_REAL (files, name);                              \
    return real arguments;                                \
  }

#define FORWARD_VOID(files, name, parameters, arguments) \
  void forward_##name parameters __asm__(#name);         \
  void forward_##name parameters                         \
  {                                                      \
    FIND_REAL (files, name);                             \
    real arguments;                                      \
  }

/* --------------------------------------------------------------- libnbd */

typedef struct nbd_handle *connection;

/* Use this for each function that waits for the server of the connection H. */
#define FORWARD_WATCHED(name, parameters, arguments) \
  int forward_##name parameters __asm__(#name);      \
  int forward_##name parameters                      \
  {                                                  \
    struct watch watch;                              \
    int result;                                      \
    FIND_REAL (NBD, name);                           \
    watch_begin (&watch, nbd_aio_get_fd (h));        \
    result = real arguments;                         \
    watch_end (&watch);                              \
    return result;                                   \
  }

FORWARD (NBD, int, nbd_add_meta_context, (connection h, const char *name),
         (h, name))
FORWARD (NBD, int, nbd_aio_command_completed, (connection h, uint64_t cookie),
         (h, cookie))
FORWARD (NBD, int, nbd_aio_connect,
         (connection h, const struct sockaddr *addr, socklen_t addrlen),
         (h, addr, addrlen))
FORWARD (NBD, int, nbd_aio_connect_unix, (connection h, const char *unixsocket),
         (h, unixsocket))
FORWARD (NBD, int, nbd_aio_connect_uri, (connection h, const char *uri),
         (h, uri))
FORWARD (NBD, int, nbd_aio_disconnect, (connection h, uint32_t flags),
         (h, flags))
FORWARD (NBD, unsigned, nbd_aio_get_direction, (connection h), (h))
FORWARD (NBD, int, nbd_aio_get_fd, (connection h), (h))
FORWARD (NBD, int, nbd_aio_in_flight, (connection h), (h))
FORWARD (NBD, int, nbd_aio_is_connecting, (connection h), (h))
FORWARD (NBD, int, nbd_aio_is_negotiating, (connection h), (h))
FORWARD (NBD, int, nbd_aio_is_ready, (connection h), (h))
FORWARD (NBD, int64_t, nbd_aio_pread,
         (connection h, void *buf, size_t count, uint64_t offset,
          nbd_completion_callback completion_callback, uint32_t flags),
         (h, buf, count, offset, completion_callback, flags))
FORWARD (NBD, int64_t, nbd_aio_pwrite,
         (connection h, const void *buf, size_t count, uint64_t offset,
          nbd_completion_callback completion_callback, uint32_t flags),
         (h, buf, count, offset, completion_callback, flags))
FORWARD (NBD, int64_t, nbd_aio_zero,
         (connection h, uint64_t count, uint64_t offset,
          nbd_completion_callback completion_callback, uint32_t flags),
         (h, count, offset, completion_callback, flags))
FORWARD_WATCHED (nbd_block_status,
                 (connection h, uint64_t count, uint64_t offset,
                  nbd_extent_callback extent_callback, uint32_t flags),
                 (h, count, offset, extent_callback, flags))
FORWARD (NBD, int, nbd_can_flush, (connection h), (h))
FORWARD (NBD, int, nbd_can_fua, (connection h), (h))
FORWARD (NBD, int, nbd_can_meta_context,
         (connection h, const char *metacontext), (h, metacontext))
FORWARD (NBD, int, nbd_can_multi_conn, (connection h), (h))
FORWARD (NBD, int, nbd_can_trim, (connection h), (h))
FORWARD (NBD, int, nbd_can_zero, (connection h), (h))
FORWARD_VOID (NBD, nbd_close, (connection h), (h))
FORWARD (NBD, int, nbd_connect_systemd_socket_activation,
         (connection h, char **argv), (h, argv))
FORWARD (NBD, int, nbd_connect_unix, (connection h, const char *unixsocket),
         (h, unixsocket))
FORWARD (NBD, struct nbd_handle *, nbd_create, (void), ())
FORWARD_WATCHED (nbd_flush, (connection h, uint32_t flags), (h, flags))
FORWARD (NBD, int, nbd_get_errno, (void), ())
FORWARD (NBD, const char *, nbd_get_error, (void), ())
FORWARD (NBD, char *, nbd_get_export_description, (connection h), (h))
FORWARD (NBD, int64_t, nbd_get_size, (connection h), (h))
FORWARD (NBD, int, nbd_is_read_only, (connection h), (h))
FORWARD (NBD, int, nbd_is_rotational, (connection h), (h))
FORWARD_WATCHED (nbd_opt_go, (connection h), (h))
FORWARD_WATCHED (nbd_opt_info, (connection h), (h))
FORWARD_WATCHED (nbd_opt_list, (connection h, nbd_list_callback list_callback),
                 (h, list_callback))
FORWARD_WATCHED (nbd_poll, (connection h, int timeout), (h, timeout))
FORWARD_WATCHED (nbd_pread,
                 (connection h, void *buf, size_t count, uint64_t offset,
                  uint32_t flags),
                 (h, buf, count, offset, flags))
FORWARD_WATCHED (nbd_pwrite,
                 (connection h, const void *buf, size_t count, uint64_t offset,
                  uint32_t flags),
                 (h, buf, count, offset, flags))
FORWARD (NBD, int, nbd_set_export_name, (connection h, const char *export_name),
         (h, export_name))
FORWARD (NBD, int, nbd_set_full_info, (connection h, bool request),
         (h, request))
FORWARD (NBD, int, nbd_set_opt_mode, (connection h, bool enable), (h, enable))
#ifdef LIBNBD_HAVE_NBD_SET_REQUEST_EXTENDED_HEADERS
FORWARD (NBD, int, nbd_set_request_extended_headers,
         (connection h, bool request), (h, request))
#endif
FORWARD (NBD, int, nbd_set_request_structured_replies,
         (connection h, bool request), (h, request))
FORWARD (NBD, int, nbd_set_tls, (connection h, int tls), (h, tls))
FORWARD (NBD, int, nbd_set_tls_psk_file, (connection h, const char *filename),
         (h, filename))
FORWARD (NBD, int, nbd_set_tls_username, (connection h, const char *username),
         (h, username))
FORWARD (NBD, int, nbd_set_uri_allow_local_file, (connection h, bool allow),
         (h, allow))
FORWARD_WATCHED (nbd_shutdown, (connection h, uint32_t flags), (h, flags))
FORWARD_WATCHED (nbd_zero,
                 (connection h, uint64_t count, uint64_t offset,
                  uint32_t flags),
                 (h, count, offset, flags))

/* --------------------------------------------------------------- GnuTLS */

FORWARD (GNUTLS, int, gnutls_base64_decode2,
         (const gnutls_datum_t *b64_data, gnutls_datum_t *result),
         (b64_data, result))
FORWARD (GNUTLS, int, gnutls_base64_encode2,
         (const gnutls_datum_t *data, gnutls_datum_t *result), (data, result))
FORWARD_VOID (GNUTLS, gnutls_memset, (void *data, int c, size_t size),
              (data, c, size))

static void
forward_free (void *memory)
{
  FIND_REAL (GNUTLS, gnutls_free);
  (*real) (memory);
}

gnutls_free_function gnutls_free = forward_free;

/* -------------------------------------------------------------- libcurl */

FORWARD_VOID (LIBCURL, curl_easy_cleanup, (CURL * curl), (curl))
FORWARD (LIBCURL, CURL *, curl_easy_init, (void), ())
FORWARD (LIBCURL, const char *, curl_easy_strerror, (CURLcode code), (code))
FORWARD_VOID (LIBCURL, curl_free, (void *p), (p))
FORWARD_VOID (LIBCURL, curl_global_cleanup, (void), ())
FORWARD (LIBCURL, CURLcode, curl_global_init, (long flags), (flags))
FORWARD (LIBCURL, CURLMcode, curl_multi_add_handle, (CURLM * multi, CURL *easy),
         (multi, easy))
FORWARD (LIBCURL, CURLMcode, curl_multi_cleanup, (CURLM * multi), (multi))
FORWARD (LIBCURL, CURLMsg *, curl_multi_info_read,
         (CURLM * multi, int *msgs_in_queue), (multi, msgs_in_queue))
FORWARD (LIBCURL, CURLM *, curl_multi_init, (void), ())
FORWARD (LIBCURL, CURLMcode, curl_multi_perform,
         (CURLM * multi, int *running_handles), (multi, running_handles))
FORWARD (LIBCURL, CURLMcode, curl_multi_poll,
         (CURLM * multi, struct curl_waitfd extra_fds[],
          unsigned int extra_nfds, int timeout_ms, int *ret),
         (multi, extra_fds, extra_nfds, timeout_ms, ret))
FORWARD (LIBCURL, CURLMcode, curl_multi_remove_handle,
         (CURLM * multi, CURL *easy), (multi, easy))
FORWARD (LIBCURL, CURLMcode, curl_multi_wakeup, (CURLM * multi), (multi))
FORWARD (LIBCURL, struct curl_slist *, curl_slist_append,
         (struct curl_slist * list, const char *text), (list, text))
FORWARD_VOID (LIBCURL, curl_slist_free_all, (struct curl_slist * list), (list))
FORWARD (LIBCURL, CURLU *, curl_url, (void), ())
FORWARD_VOID (LIBCURL, curl_url_cleanup, (CURLU * handle), (handle))
FORWARD (LIBCURL, CURLUcode, curl_url_get,
         (CURLU * handle, CURLUPart what, char **part, unsigned int flags),
         (handle, what, part, flags))
FORWARD (LIBCURL, CURLUcode, curl_url_set,
         (CURLU * handle, CURLUPart what, const char *part, unsigned int flags),
         (handle, what, part, flags))

CURLcode libraries_getinfo (CURL *easy, CURLINFO info,
                            ...) __asm__("curl_easy_getinfo");
CURLcode libraries_setopt (CURL *easy, CURLoption option,
                           ...) __asm__("curl_easy_setopt");

CURLcode
libraries_getinfo (CURL *easy, CURLINFO info, ...)
{
  va_list list;
  CURLcode result;

  FIND_REAL (LIBCURL, curl_easy_getinfo);
  va_start (list, info);
  result = real (easy, info, va_arg (list, void *));
  va_end (list);
  return result;
}

/* The number of an option shows the type of its value. */
CURLcode
libraries_setopt (CURL *easy, CURLoption option, ...)
{
  va_list list;
  CURLcode result;

  FIND_REAL (LIBCURL, curl_easy_setopt);
  va_start (list, option);
  if (option < CURLOPTTYPE_OBJECTPOINT)
    result = real (easy, option, va_arg (list, long));
  else if (option >= CURLOPTTYPE_OFF_T && option < CURLOPTTYPE_BLOB)
    result = real (easy, option, va_arg (list, curl_off_t));
  else
    result = real (easy, option, va_arg (list, void *));
  va_end (list);
  return result;
}
