/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * nbd-ciphers.c: makes libnbd prefer AES for a pre-shared key, as the link and
 * the proxy do.
 *
 * libnbd has no call for that.  So duetctl replaces the function of GnuTLS with
 * which libnbd sets its ciphers.  libcurl calls it too, and so does GnuTLS,
 * with NULL for the default.  Their priorities stay as they are.
 */
#include <string.h>

#include <gnutls/gnutls.h>

#include "duetctl/host/files.h"
#include "net/tls-keys.h"

__attribute__ ((visibility ("default"))) int
gnutls_priority_set_direct (gnutls_session_t session, const char *priorities,
                            const char **err_pos)
{
  bool has_psk = priorities != NULL && strstr (priorities, ":+PSK") != NULL;
  gnutls_priority_t parsed;
  int error = gnutls_priority_init (
    &parsed,
    has_psk ? files_text ("%s:" TLS_CHACHA20_LAST, priorities) : priorities,
    has_psk ? NULL : err_pos);

  if (error != 0)
    return error;
  error = gnutls_priority_set (session, parsed);
  gnutls_priority_deinit (parsed);
  return error;
}
