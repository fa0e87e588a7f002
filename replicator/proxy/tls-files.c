/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tls-files.c: reads the TLS keys for NBD connections.
 *
 * Both client and server put AES first in their cipher priority list.
 * Otherwise GnuTLS would choose ChaCha20 when a pre-shared key is used.
 * ChaCha20 is several times slower on processors with AES instructions.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "net/tls.h"
#include "base/textfile.h"
#include "tls-files.h"

enum { PATH = 4096, FOLDER = PATH - 32, LOGIN = 256 };

/* Sets the order of ciphers.  Returns false if GnuTLS has no memory, or if its
 * configuration forbids this.
 */
static bool
set_ciphers (struct tls_context *context, bool has_psk)
{
  const char *ciphers = has_psk
    ? "-CHACHA20-POLY1305:+CHACHA20-POLY1305:%SERVER_PRECEDENCE"
      ":+ECDHE-PSK:+DHE-PSK:+PSK"
    : "-CHACHA20-POLY1305:+CHACHA20-POLY1305:%SERVER_PRECEDENCE";

  if (gnutls_priority_init2 (&context->priority, ciphers, NULL,
                             GNUTLS_PRIORITY_INIT_DEF_APPEND) == 0)
    return true;
  context->priority = NULL;
  return false;
}

/* ------------------------------------------------------------ certificates */

/* Loads WHOSE-cert.pem and WHOSE-key.pem from FOLDER.  For a client, they may
 * be missing.
 */
static int
load_certificates (gnutls_certificate_credentials_t certificate,
                   const char *folder, const char *whose, char *error,
                   size_t error_size)
{
  char ca[PATH], cert[PATH], key[PATH], revoked[PATH];
  const char *wrong = ca;
  int result;

  snprintf (ca, sizeof ca, "%s/ca-cert.pem", folder);
  snprintf (cert, sizeof cert, "%s/%s-cert.pem", folder, whose);
  snprintf (key, sizeof key, "%s/%s-key.pem", folder, whose);
  snprintf (revoked, sizeof revoked, "%s/ca-crl.pem", folder);
  result = gnutls_certificate_set_x509_trust_file (certificate, ca,
                                                   GNUTLS_X509_FMT_PEM);
  if (result >= 0 &&
      (strcmp (whose, "server") == 0 || access (cert, R_OK) == 0)) {
    wrong = cert;
    result = gnutls_certificate_set_x509_key_file (certificate, cert, key,
                                                   GNUTLS_X509_FMT_PEM);
  }
  if (result >= 0 && access (revoked, R_OK) == 0) {
    wrong = revoked;
    result = gnutls_certificate_set_x509_crl_file (certificate, revoked,
                                                   GNUTLS_X509_FMT_PEM);
  }
  if (result >= 0)
    return 0;
  snprintf (error, error_size, "%s: %s", wrong, gnutls_strerror (result));
  return -1;
}

/* Finds the folder for a client's certificates, if the user has not set one.
 * Returns false if there is none.
 */
static bool
find_folder (char folder[FOLDER])
{
  static const char *const folders[] = { ".pki", ".config/pki" };
  const char *home = getenv ("HOME");
  char ca[PATH];

  snprintf (folder, FOLDER, "/etc/pki/libnbd");
  if (geteuid () == 0 || home == NULL)
    return access ("/etc/pki/libnbd/ca-cert.pem", R_OK) == 0;
  for (size_t i = 0; i < 2; i++) {
    snprintf (folder, FOLDER, "%s/%s/libnbd", home, folders[i]);
    snprintf (ca, sizeof ca, "%s/ca-cert.pem", folder);
    if (access (ca, R_OK) == 0)
      return true;
  }
  return false;
}

/* -------------------------------------------------------- pre-shared keys */

/* Returns the first line of TEXT that begins with NAME and a colon, or NULL. */
static char *
find_key (char *text, const char *name)
{
  size_t length = strlen (name);

  for (char *line = text; line != NULL; line = strchr (line, '\n')) {
    line += strspn (line, "\n");
    if (strncmp (line, name, length) == 0 && line[length] == ':')
      return line;
  }
  return NULL;
}

static int
set_key (struct tls_context *context, const struct tls_files *files, char *text,
         char *error, size_t error_size)
{
  char login[LOGIN] = "", *line = NULL, *colon = NULL;
  gnutls_datum_t key;
  int result;

  if (files->user != NULL)
    line = find_key (text, files->user);
  else if (getlogin_r (login, sizeof login) == 0)
    line = find_key (text, login);
  if (line == NULL && files->user == NULL)
    line = text + strspn (text, "\n");
  if (line != NULL)
    colon = strchr (line, ':');
  if (colon == NULL) {
    snprintf (error, error_size, "%s: it has no key%s%s", files->psk,
              files->user != NULL ? " for the user " : "",
              files->user != NULL ? files->user : "");
    return -1;
  }
  *colon = '\0';
  key.data = (unsigned char *) colon + 1;
  key.size = (unsigned) strcspn (colon + 1, "\n");
  result = gnutls_psk_set_client_credentials (context->psk_client, line, &key,
                                              GNUTLS_PSK_KEY_HEX);
  if (result == 0)
    return 0;
  snprintf (error, error_size, "%s: %s", files->psk, gnutls_strerror (result));
  return -1;
}

static int
load_client_key (struct tls_context *context, const struct tls_files *files,
                 char *error, size_t error_size)
{
  struct textfile file;
  const char *wrong = textfile_read (files->psk, &file);
  int result = -1;

  if (wrong != NULL)
    snprintf (error, error_size, "%s: %s", files->psk, wrong);
  else if (gnutls_psk_allocate_client_credentials (&context->psk_client) == 0)
    result = set_key (context, files, file.text, error, error_size);
  textfile_free (&file);
  return result;
}

static int
load_server_keys (struct tls_context *context, const char *psk, char *error,
                  size_t error_size)
{
  int result = gnutls_psk_allocate_server_credentials (&context->psk_server);

  if (result == 0)
    result = gnutls_psk_set_server_credentials_file (context->psk_server, psk);
  if (result == 0)
    return 0;
  snprintf (error, error_size, "--tls-psk=%s: %s", psk,
            gnutls_strerror (result));
  return -1;
}

/* -------------------------------------------------------------- life cycle */

/* Loads all files.  Returns 0, or -1 with a message in ERROR.  If there is no
 * memory, ERROR is not changed.
 */
static int
load (struct tls_context *context, const struct tls_files *files,
      bool is_client, char *error, size_t error_size)
{
  const char *folder = files->certificates;
  char found[FOLDER];

  if (!set_ciphers (context, files->psk != NULL))
    return -1;
  if (files->psk != NULL)
    return is_client
      ? load_client_key (context, files, error, error_size)
      : load_server_keys (context, files->psk, error, error_size);
  if (gnutls_certificate_allocate_credentials (&context->certificate) != 0)
    return -1;
  context->verify_peer = files->verify_peer;
  if (is_client) {
    if (folder == NULL && !find_folder (found))
      /* Without a certificate folder, there is no CA certificate to verify the
       * server against.  So any server is accepted, as in libnbd.
       */
      return 0;
    if (folder == NULL)
      folder = found;
    context->verify_peer = files->host != NULL;
    context->peer_name = files->host;
  }
  return load_certificates (context->certificate, folder,
                            is_client ? "client" : "server", error, error_size);
}

struct tls_context *
tls_files_load (const struct tls_files *files, bool is_client, char *error,
                size_t error_size)
{
  struct tls_context *context = calloc (1, sizeof *context);

  snprintf (error, error_size, "out of memory");
  if (context != NULL &&
      load (context, files, is_client, error, error_size) == 0)
    return context;
  tls_files_free (context);
  return NULL;
}

void
tls_files_free (struct tls_context *context)
{
  if (context == NULL)
    return;
  tls_context_clear (context);
  free (context);
}
