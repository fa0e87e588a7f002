/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tls-keys.c: reads the files with TLS keys, and passes their content to
 * GnuTLS.
 *
 * AES is preferred on all connections, because it is several times faster than
 * ChaCha20 on processors with AES instructions.  By default, GnuTLS would
 * choose ChaCha20 for a pre-shared key.
 *
 * TLS in the kernel (kTLS) is not used.  It would avoid copies, but not the
 * cost of encryption, and many virtual machines do not have the module.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gnutls/crypto.h>

#include "base/textfile.h"
#include "tls-keys.h"
#include "tls.h"

enum {
  LINK_FILE_MAX = 64 * 1024,
  KEYS_MAX = 16,
  KEY_MIN = 16,
  KEY_MAX = 64, /* limit of GnuTLS */
  NAME_MAX_PSK = 128,
  LOGIN_MAX = 256,
};

#define LINK_CIPHERS                                                    \
  "NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL:+AES-256-GCM:+AES-128-GCM" \
  ":+CHACHA20-POLY1305"
/* This is appended to the system's default. */
#define NBD_CIPHERS TLS_CHACHA20_LAST ":%SERVER_PRECEDENCE"

struct psk {
  char name[NAME_MAX_PSK];
  uint8_t bytes[KEY_MAX];
  unsigned length;
};

/* The keys that the link accepts. */
struct tls_psks {
  unsigned count;
  struct psk list[KEYS_MAX];
};

/* The arguments of one call of tls_keys_load. */
struct loader {
  struct tls_context *context;
  const struct tls_keys *keys;
  bool is_link;
  char *error;
  size_t error_size;
};

struct key_file {
  const char *option; /* the link's option that names the file */
  const char *path;
  bool secret; /* on the link, other users must not have access to it */
};

/* ------------------------------------------------------------- messages */

/* Sets the error message, and returns -1. */
static int __attribute__ ((format (printf, 2, 3)))
fail (const struct loader *loader, const char *format, ...)
{
  va_list arguments;

  va_start (arguments, format);
  vsnprintf (loader->error, loader->error_size, format, arguments);
  va_end (arguments);
  return -1;
}

static int
fail_file (const struct loader *loader, const struct key_file *file,
           const char *wrong)
{
  return loader->is_link
    ? fail (loader, "%s=%s: %s", file->option, file->path, wrong)
    : fail (loader, "%s: %s", file->path, wrong);
}

/* Returns 0 if RESULT, which a function of GnuTLS has returned, is no error. */
static int
check_result (const struct loader *loader, const struct key_file *file,
              int result)
{
  return result >= 0 ? 0 : fail_file (loader, file, gnutls_strerror (result));
}

/* ---------------------------------------------------------------- files */

/* Returns NULL, or the reason why the link must not use FILE. */
static const char *
check_link_file (const struct key_file *file)
{
  struct stat st;

  if (stat (file->path, &st) == -1)
    return strerrordesc_np (errno);
  if (!S_ISREG (st.st_mode))
    return "it is not a file";
  if (file->secret && (st.st_mode & S_IRWXO) != 0)
    return "everybody may read or write it, which a key must not allow: "
           "chmod o= it";
  return st.st_size > LINK_FILE_MAX ? "it is too long" : NULL;
}

/* Reads FILE into TEXT, which the caller frees with textfile_free. */
static int
read_text (const struct loader *loader, const struct key_file *file,
           struct textfile *text)
{
  const char *wrong = loader->is_link ? check_link_file (file) : NULL;

  if (wrong == NULL)
    wrong = textfile_read (file->path, text);
  return wrong == NULL ? 0 : fail_file (loader, file, wrong);
}

/* Like read_text.  For NBD, the bytes are not converted and have no limit, as
 * in libnbd and nbdkit.
 */
static int
read_pem (const struct loader *loader, const struct key_file *file,
          struct textfile *text)
{
  gnutls_datum_t bytes;

  if (loader->is_link)
    return read_text (loader, file, text);
  if (check_result (loader, file, gnutls_load_file (file->path, &bytes)) == -1)
    return -1;
  text->text = calloc (1, bytes.size + 1);
  if (text->text != NULL) {
    memcpy (text->text, bytes.data, bytes.size);
    text->length = bytes.size;
  }
  explicit_bzero (bytes.data, bytes.size);
  gnutls_free (bytes.data);
  return text->text != NULL ? 0 : fail (loader, "out of memory");
}

static gnutls_datum_t
datum_of (const struct textfile *text)
{
  return (gnutls_datum_t){ (unsigned char *) text->text,
                           (unsigned) text->length };
}

/* ------------------------------------------ pre-shared keys of the link */

static int
hex_digit (char c)
{
  const char *digits = "0123456789abcdef";
  const char *found = c != '\0' ? strchr (digits, c | 0x20) : NULL;

  return found != NULL ? (int) (found - digits) : -1;
}

/* Parses the line NAME:KEY.  Returns NULL, or what is wrong with it. */
static const char *
parse_key (const char *line, struct psk *psk)
{
  const char *colon = strchr (line, ':');
  const char *hex;

  if (colon == NULL || colon == line)
    return "write NAME:KEY, the key in hexadecimal digits";
  if ((size_t) (colon - line) >= sizeof psk->name)
    return "the name is too long";
  memcpy (psk->name, line, (size_t) (colon - line));
  psk->name[colon - line] = '\0';

  psk->length = 0;
  for (hex = colon + 1; *hex != '\0'; hex += 2) {
    int high = hex_digit (hex[0]);
    int low = high != -1 ? hex_digit (hex[1]) : -1;

    if (low == -1)
      return "the key must be hexadecimal digits, two for each byte";
    if (psk->length == KEY_MAX)
      return "the key is longer than 64 bytes";
    psk->bytes[psk->length++] = (uint8_t) (high << 4 | low);
  }
  return psk->length < KEY_MIN ? "the key is shorter than 16 bytes" : NULL;
}

/* Adds the key in LINE.  Returns NULL, or what is wrong with it. */
static const char *
add_key (struct tls_psks *psks, const char *line)
{
  const char *wrong;

  if (psks->count == KEYS_MAX)
    return "more than 16 keys";
  wrong = parse_key (line, &psks->list[psks->count]);
  if (wrong != NULL)
    return wrong;
  for (unsigned i = 0; i < psks->count; i++)
    if (strcmp (psks->list[i].name, psks->list[psks->count].name) == 0)
      return "a key of this name is there already";
  psks->count++;
  return NULL;
}

/* GnuTLS calls this on the server for the key of NAME.  Returns 1 if there is
 * none; then GnuTLS continues with a random key, and the handshake fails.
 */
static int
on_name (gnutls_session_t session, const char *name, gnutls_datum_t *key)
{
  const struct tls_context *context = gnutls_session_get_ptr (session);
  const struct tls_psks *psks = context->psks;

  for (unsigned i = 0; i < psks->count; i++) {
    const struct psk *psk = &psks->list[i];

    if (strcmp (psk->name, name) != 0)
      continue;
    key->data = gnutls_malloc (psk->length);
    if (key->data == NULL)
      return -1;
    memcpy (key->data, psk->bytes, psk->length);
    key->size = psk->length;
    return 0;
  }
  return 1;
}

static int
apply_label (struct tls_psks *psks, const char *label)
{
  uint8_t digest[32] = { 0 };
  int result = 0;

  for (unsigned i = 0; i < psks->count && label != NULL && result == 0; i++) {
    struct psk *psk = &psks->list[i];

    result = gnutls_hmac_fast (GNUTLS_MAC_SHA256, psk->bytes, psk->length,
                               label, strlen (label), digest);
    memcpy (psk->bytes, digest, sizeof digest);
    psk->length = sizeof digest;
  }
  explicit_bzero (digest, sizeof digest);
  return result;
}

/* The link connects with the first key of TEXT, and accepts each of them. */
static int
set_link_keys (const struct loader *loader, const struct key_file *file,
               char *text)
{
  struct tls_context *context = loader->context;
  struct tls_psks *psks = calloc (1, sizeof *psks);
  unsigned number = 0;
  gnutls_datum_t key;
  char *line;
  int result;

  context->psks = psks;
  if (psks == NULL)
    return fail (loader, "out of memory");
  while ((line = strsep (&text, "\n")) != NULL) {
    const char *wrong = line[0] != '\0' ? add_key (psks, line) : NULL;

    number++;
    if (wrong != NULL)
      return fail (loader, "%s=%s: line %u: %s", file->option, file->path,
                   number, wrong);
  }
  if (psks->count == 0)
    return fail_file (loader, file, "there is no key in it");
  if (check_result (loader, file, apply_label (psks, loader->keys->label)) ==
      -1)
    return -1;
  key = (gnutls_datum_t){ psks->list[0].bytes, psks->list[0].length };
  result = gnutls_psk_set_client_credentials (
    context->psk_client, psks->list[0].name, &key, GNUTLS_PSK_KEY_RAW);
  if (result == 0)
    result = gnutls_psk_allocate_server_credentials (&context->psk_server);
  if (result == 0)
    gnutls_psk_set_server_credentials_function (context->psk_server, on_name);
  return check_result (loader, file, result);
}

/* ---------------------------------------------- pre-shared keys for NBD */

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

/* An NBD client uses one key of TEXT, and ignores the other lines. */
static int
set_client_key (const struct loader *loader, const struct key_file *file,
                char *text)
{
  const char *user = loader->keys->user;
  char login[LOGIN_MAX] = "", *line = NULL, *colon = NULL;
  gnutls_datum_t key;

  if (user != NULL)
    line = find_key (text, user);
  else if (getlogin_r (login, sizeof login) == 0)
    line = find_key (text, login);
  if (line == NULL && user == NULL)
    line = text + strspn (text, "\n");
  if (line != NULL)
    colon = strchr (line, ':');
  if (colon == NULL)
    return fail (loader, "%s: it has no key%s%s", file->path,
                 user != NULL ? " for the user " : "",
                 user != NULL ? user : "");
  *colon = '\0';
  key.data = (unsigned char *) colon + 1;
  key.size = (unsigned) strcspn (colon + 1, "\n");
  return check_result (
    loader, file,
    gnutls_psk_set_client_credentials (loader->context->psk_client, line, &key,
                                       GNUTLS_PSK_KEY_HEX));
}

/* GnuTLS reads the file of an NBD server again for each client. */
static int
set_server_file (const struct loader *loader)
{
  gnutls_psk_server_credentials_t *server = &loader->context->psk_server;
  const char *path = loader->keys->psk;
  int result = gnutls_psk_allocate_server_credentials (server);

  if (result == 0)
    result = gnutls_psk_set_server_credentials_file (*server, path);
  if (result == 0)
    return 0;
  return fail (loader, "--tls-psk=%s: %s", path, gnutls_strerror (result));
}

static int
load_psk (const struct loader *loader)
{
  const struct key_file file = { "tls-psk", loader->keys->psk, .secret = true };
  struct textfile text = { .text = NULL };
  int result;

  if (loader->keys->use == TLS_FOR_NBD_SERVER)
    return set_server_file (loader);
  if (gnutls_psk_allocate_client_credentials (&loader->context->psk_client) !=
      0)
    return fail (loader, "out of memory");
  result = read_text (loader, &file, &text);
  if (result == 0)
    result = loader->is_link ? set_link_keys (loader, &file, text.text)
                             : set_client_key (loader, &file, text.text);
  textfile_free (&text);
  return result;
}

/* --------------------------------------------------------- certificates */

static int
load_authorities (const struct loader *loader)
{
  const struct key_file file = { "tls-ca", loader->keys->ca, .secret = false };
  struct textfile text = { .text = NULL };
  gnutls_datum_t datum;
  int count;

  if (read_pem (loader, &file, &text) == -1)
    return -1;
  datum = datum_of (&text);
  count = gnutls_certificate_set_x509_trust_mem (loader->context->certificate,
                                                 &datum, GNUTLS_X509_FMT_PEM);
  textfile_free (&text);
  if (loader->is_link && count <= 0)
    return fail (loader, "tls-ca=%s: no certificate in it (PEM)%s%s", file.path,
                 count < 0 ? ": " : "",
                 count < 0 ? gnutls_strerror (count) : "");
  return check_result (loader, &file, count);
}

static int
set_own (const struct loader *loader, const struct textfile *cert,
         const struct textfile *key)
{
  const struct tls_keys *keys = loader->keys;
  const gnutls_datum_t cert_datum = datum_of (cert), key_datum = datum_of (key);
  int result = gnutls_certificate_set_x509_key_mem (
    loader->context->certificate, &cert_datum, &key_datum, GNUTLS_X509_FMT_PEM);

  if (result >= 0)
    return 0;
  if (!loader->is_link)
    return fail (loader, "%s: %s", keys->cert, gnutls_strerror (result));
  if (result == GNUTLS_E_CERTIFICATE_KEY_MISMATCH)
    return fail (loader, "tls-key=%s is not the key of tls-cert=%s", keys->key,
                 keys->cert);
  return fail (loader, "tls-cert=%s, tls-key=%s: %s", keys->cert, keys->key,
               gnutls_strerror (result));
}

static int
load_own (const struct loader *loader)
{
  const struct key_file files[] = {
    { "tls-cert", loader->keys->cert, .secret = false },
    { "tls-key", loader->keys->key, .secret = true },
  };
  struct textfile cert = { .text = NULL }, key = { .text = NULL };
  int result = -1;

  if (read_pem (loader, &files[0], &cert) == 0 &&
      read_pem (loader, &files[1], &key) == 0)
    result = set_own (loader, &cert, &key);
  textfile_free (&cert);
  textfile_free (&key);
  return result;
}

static int
load_revoked (const struct loader *loader)
{
  const struct key_file file = { "tls-crl", loader->keys->crl,
                                 .secret = false };

  return check_result (
    loader, &file,
    gnutls_certificate_set_x509_crl_file (loader->context->certificate,
                                          file.path, GNUTLS_X509_FMT_PEM));
}

static int
load_certificates (const struct loader *loader)
{
  const struct tls_keys *keys = loader->keys;
  gnutls_certificate_credentials_t certificate;

  if (gnutls_certificate_allocate_credentials (&certificate) != 0)
    return fail (loader, "out of memory");
  loader->context->certificate = certificate;
  if ((keys->ca != NULL && load_authorities (loader) == -1) ||
      (keys->cert != NULL && load_own (loader) == -1))
    return -1;
  return keys->crl != NULL ? load_revoked (loader) : 0;
}

/* ----------------------------------------------------------- life cycle */

static int
set_ciphers (const struct loader *loader)
{
  bool has_psk = loader->keys->psk != NULL;
  gnutls_priority_t priority;

  if (loader->is_link) {
    if (gnutls_priority_init (&priority,
                              has_psk ? LINK_CIPHERS ":-KX-ALL:+ECDHE-PSK"
                                      : LINK_CIPHERS,
                              NULL) != 0)
      return fail (
        loader, "GnuTLS has no TLS 1.3 here, or its configuration forbids it");
  }
  else if (gnutls_priority_init2 (
             &priority,
             has_psk ? NBD_CIPHERS ":+ECDHE-PSK:+DHE-PSK:+PSK" : NBD_CIPHERS,
             NULL, GNUTLS_PRIORITY_INIT_DEF_APPEND) != 0)
    return fail (loader, "out of memory");
  loader->context->priority = priority;
  return 0;
}

int
tls_keys_load (struct tls_context *context, const struct tls_keys *keys,
               char *error, size_t error_size)
{
  const struct loader loader = { context, keys, keys->use == TLS_FOR_LINK,
                                 error, error_size };

  if (set_ciphers (&loader) == -1)
    return -1;
  return keys->psk != NULL ? load_psk (&loader) : load_certificates (&loader);
}

void
tls_keys_clear (struct tls_context *context)
{
  if (context->certificate != NULL)
    gnutls_certificate_free_credentials (context->certificate);
  if (context->psk_client != NULL)
    gnutls_psk_free_client_credentials (context->psk_client);
  if (context->psk_server != NULL)
    gnutls_psk_free_server_credentials (context->psk_server);
  if (context->priority != NULL)
    gnutls_priority_deinit (context->priority);
  if (context->psks != NULL)
    explicit_bzero (context->psks, sizeof *context->psks);
  free (context->psks);
}
