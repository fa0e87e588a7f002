/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tls-context.c: reads the link's TLS keys, and explains why a handshake has
 * failed, with the names of the tls- options.
 *
 * With a pre-shared key, any node that has the key is accepted.  The file has
 * lines NAME:KEY, as psktool writes them, and no name twice.  The connecting
 * node uses the first key, the accepting node accepts each of them.  So to
 * replace a key, append the new one on both nodes, then move it to the first
 * line.
 *
 * With certificates, an authority of tls-ca= must have signed the peer's
 * certificate, directly or through other certificates that the peer sends.  The
 * certificate must be valid now.  It must name the host of peer=, or tls-name=,
 * as a DNS name or IP address in its subject alternative names.  So a
 * certificate of the same authority for another machine is refused.  Revocation
 * and extended key usage are not checked.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gnutls/x509.h>

#include "address.h"
#include "format/reasons.h"
#include "base/fileio.h"
#include "net/tls.h"
#include "base/textfile.h"
#include "tls-context.h"
#include "wire.h"

enum {
  FILE_MAX = 64 * 1024,
  KEYS_MAX = 16,
  KEY_MAX = 64, /* limit of GnuTLS */
  NAME_MAX_PSK = 128,
};

/* AES comes first, because it is several times faster than ChaCha20 on
 * processors with AES instructions.  The order is set explicitly, because by
 * default GnuTLS prefers ChaCha20 to AES-128.
 */
#define CIPHERS                                                         \
  "NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL:+AES-256-GCM:+AES-128-GCM" \
  ":+CHACHA20-POLY1305"

struct psk {
  char name[NAME_MAX_PSK];
  uint8_t bytes[KEY_MAX];
  unsigned length;
};

struct link_context {
  struct tls_context tls; /* must be first: other files see only this part */
  char name[ADDRESS_HOST_MAX + 1]; /* the host in the peer's certificate */
  char wrong_name[ADDRESS_HOST_MAX + 64];
  unsigned keys_count;
  struct psk keys[KEYS_MAX];
};

/* The content of a file, with a zero byte at its end. */
struct text {
  char bytes[FILE_MAX + 1];
  size_t length;
};

/* A file that an option names. */
struct option_file {
  const char *option, *path;
  bool secret; /* other users must not have access to it */
};

/* ------------------------------------------------------------ parameters */

bool
tls_is_wanted (const struct tls_config *config)
{
  return config->psk != NULL || config->ca != NULL || config->cert != NULL ||
    config->key != NULL;
}

int
tls_check (const struct tls_config *config, char *error, size_t error_size)
{
  bool x509 = config->ca != NULL || config->cert != NULL || config->key != NULL;
  const char *missing = config->ca == NULL ? "tls-ca"
    : config->cert == NULL                 ? "tls-cert"
    : config->key == NULL                  ? "tls-key"
                                           : NULL;

  if (config->psk != NULL && x509)
    snprintf (error, error_size,
              "tls-psk= cannot be combined with certificates: a link has "
              "either a key or certificates (tls-ca=, tls-cert=, tls-key=)");
  else if (x509 && missing != NULL)
    snprintf (error, error_size,
              "%s= is missing: certificates need tls-ca=, tls-cert= and "
              "tls-key=",
              missing);
  else if (config->name != NULL && !x509)
    snprintf (error, error_size,
              "tls-name= is for certificates: tls-ca=, tls-cert= and "
              "tls-key= are missing");
  else
    return 0;
  return -1;
}

/* ----------------------------------------------------------------- files */

/* Normalizes the encoding and the line ends of TEXT, see textfile.h.  Returns
 * NULL, or what is wrong with the text.
 */
static const char *
clean_text (struct text *text, size_t length)
{
  struct textfile file;
  const char *wrong = textfile_clean (text->bytes, length, &file);

  if (wrong == NULL && file.length > FILE_MAX)
    wrong = "it is too long";
  if (wrong == NULL) {
    memcpy (text->bytes, file.text, file.length + 1);
    text->length = file.length;
  }
  textfile_free (&file);
  return wrong;
}

static int
read_text (const struct option_file *file, struct text *text, char *error,
           size_t error_size)
{
  int fd = open (file->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  const char *wrong = NULL;
  struct stat st;

  if (fd == -1 || fstat (fd, &st) == -1)
    wrong = strerrordesc_np (errno);
  else if (!S_ISREG (st.st_mode))
    wrong = "it is not a file";
  else if (file->secret && (st.st_mode & S_IRWXO) != 0)
    wrong = "everybody may read or write it, which a key must not allow: "
            "chmod o= it";
  else if (st.st_size > FILE_MAX)
    wrong = "it is too long";
  else {
    int64_t length = fileio_read_up_to (fd, text->bytes, FILE_MAX, 0);

    wrong = length == -1 ? strerrordesc_np (errno)
                         : clean_text (text, (size_t) length);
  }
  if (fd != -1)
    close (fd);
  if (wrong == NULL)
    return 0;
  snprintf (error, error_size, "%s=%s: %s", file->option, file->path, wrong);
  return -1;
}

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
  return psk->length < TLS_KEY_MIN ? "the key is shorter than 16 bytes" : NULL;
}

static bool
is_named_twice (const struct link_context *context, const char *name)
{
  for (unsigned i = 0; i < context->keys_count; i++)
    if (strcmp (context->keys[i].name, name) == 0)
      return true;
  return false;
}

static int
parse_keys (struct link_context *context, const char *path, char *text,
            char *error, size_t error_size)
{
  unsigned number = 0;
  char *line;

  while ((line = strsep (&text, "\n")) != NULL) {
    struct psk *psk = &context->keys[context->keys_count];
    const char *wrong = "more than 16 keys";

    number++;
    if (line[0] == '\0')
      continue;
    if (context->keys_count < KEYS_MAX)
      wrong = parse_key (line, psk);
    if (wrong == NULL && is_named_twice (context, psk->name))
      wrong = "a key of this name is there already";
    if (wrong != NULL) {
      snprintf (error, error_size, "tls-psk=%s: line %u: %s", path, number,
                wrong);
      return -1;
    }
    context->keys_count++;
  }
  if (context->keys_count > 0)
    return 0;
  snprintf (error, error_size, "tls-psk=%s: there is no key in it", path);
  return -1;
}

/* -------------------------------------------------------- pre-shared keys */

/* GnuTLS calls this on the server for the key of NAME.  Returns 1 if there is
 * none; then GnuTLS continues with a random key, and the handshake fails.
 */
static int
on_name (gnutls_session_t session, const char *name, gnutls_datum_t *key)
{
  const struct link_context *context = gnutls_session_get_ptr (session);

  for (unsigned i = 0; i < context->keys_count; i++) {
    const struct psk *psk = &context->keys[i];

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
load_psk (struct link_context *context, const struct tls_config *config,
          struct text *text, char *error, size_t error_size)
{
  const struct option_file file = { "tls-psk", config->psk, .secret = true };
  gnutls_datum_t key;
  int r;

  if (read_text (&file, text, error, error_size) == -1 ||
      parse_keys (context, config->psk, text->bytes, error, error_size) == -1)
    return -1;
  key = (gnutls_datum_t){ context->keys[0].bytes, context->keys[0].length };
  r = gnutls_psk_allocate_client_credentials (&context->tls.psk_client);
  if (r == 0)
    r = gnutls_psk_set_client_credentials (
      context->tls.psk_client, context->keys[0].name, &key, GNUTLS_PSK_KEY_RAW);
  if (r == 0)
    r = gnutls_psk_allocate_server_credentials (&context->tls.psk_server);
  if (r != 0) {
    snprintf (error, error_size, "tls-psk=%s: %s", config->psk,
              gnutls_strerror (r));
    return -1;
  }
  gnutls_psk_set_server_credentials_function (context->tls.psk_server, on_name);
  return 0;
}

/* ---------------------------------------------------------- certificates */

static int
load_trust (struct link_context *context, const struct tls_config *config,
            struct text *text, char *error, size_t error_size)
{
  const struct option_file file = { "tls-ca", config->ca, .secret = false };
  gnutls_datum_t datum;
  int count;

  if (read_text (&file, text, error, error_size) == -1)
    return -1;
  datum = (gnutls_datum_t){ (unsigned char *) text->bytes,
                            (unsigned) text->length };
  count = gnutls_certificate_set_x509_trust_mem (context->tls.certificate,
                                                 &datum, GNUTLS_X509_FMT_PEM);
  if (count > 0)
    return 0;
  snprintf (error, error_size, "tls-ca=%s: no certificate in it (PEM)%s%s",
            config->ca, count < 0 ? ": " : "",
            count < 0 ? gnutls_strerror (count) : "");
  return -1;
}

static int
load_own (struct link_context *context, const struct tls_config *config,
          struct text texts[2], char *error, size_t error_size)
{
  const struct option_file files[] = {
    { "tls-cert", config->cert, .secret = false },
    { "tls-key", config->key, .secret = true },
  };
  struct text *text = &texts[0], *key = &texts[1];
  gnutls_datum_t cert_datum, key_datum;
  int r;

  if (read_text (&files[0], text, error, error_size) == -1 ||
      read_text (&files[1], key, error, error_size) == -1)
    return -1;
  cert_datum = (gnutls_datum_t){ (unsigned char *) text->bytes,
                                 (unsigned) text->length };
  key_datum = (gnutls_datum_t){ (unsigned char *) key->bytes,
                                (unsigned) key->length };
  r = gnutls_certificate_set_x509_key_mem (
    context->tls.certificate, &cert_datum, &key_datum, GNUTLS_X509_FMT_PEM);
  if (r >= 0)
    return 0;
  if (r == GNUTLS_E_CERTIFICATE_KEY_MISMATCH)
    snprintf (error, error_size, "tls-key=%s is not the key of tls-cert=%s",
              config->key, config->cert);
  else
    snprintf (error, error_size, "tls-cert=%s, tls-key=%s: %s", config->cert,
              config->key, gnutls_strerror (r));
  return -1;
}

static int
set_peer_name (struct link_context *context, const struct tls_config *config,
               const char *peer, char *error, size_t error_size)
{
  if (config->name != NULL && strlen (config->name) > ADDRESS_HOST_MAX) {
    snprintf (error, error_size, "tls-name=%s: it is too long", config->name);
    return -1;
  }
  if (config->name != NULL)
    strcpy (context->name, config->name);
  else
    address_host (peer, context->name);
  snprintf (context->wrong_name, sizeof context->wrong_name,
            "its certificate is not for %s (%s)", context->name,
            config->name != NULL ? "tls-name=" : "the host of peer=");
  return 0;
}

static int
load_x509 (struct link_context *context, const struct tls_config *config,
           struct text texts[2], char *error, size_t error_size)
{
  if (gnutls_certificate_allocate_credentials (&context->tls.certificate) !=
      0) {
    context->tls.certificate = NULL;
    snprintf (error, error_size, "out of memory");
    return -1;
  }
  if (load_trust (context, config, &texts[0], error, error_size) == -1)
    return -1;
  return load_own (context, config, texts, error, error_size);
}

/* ---------------------------------------------------------------- reasons */

static enum reason
explain_alert (gnutls_alert_description_t alert)
{
  switch (alert) {
  case GNUTLS_A_CERTIFICATE_EXPIRED: return REASON_TLS_CERTIFICATE_TIME;
  case GNUTLS_A_UNKNOWN_CA: return REASON_TLS_CERTIFICATE_CA;
  case GNUTLS_A_CERTIFICATE_UNKNOWN: return REASON_TLS_CERTIFICATE_NAME;
  case GNUTLS_A_BAD_CERTIFICATE:
  case GNUTLS_A_UNSUPPORTED_CERTIFICATE:
  case GNUTLS_A_CERTIFICATE_REQUIRED: return REASON_TLS_CERTIFICATE;
  case GNUTLS_A_PROTOCOL_VERSION: return REASON_TLS_VERSION;
  case GNUTLS_A_DECRYPT_ERROR:
  case GNUTLS_A_HANDSHAKE_FAILURE:
  case GNUTLS_A_ILLEGAL_PARAMETER:
  case GNUTLS_A_INSUFFICIENT_SECURITY:
  case GNUTLS_A_UNKNOWN_PSK_IDENTITY: return REASON_TLS_KEY_HERE;
  default: return REASON_NONE;
  }
}

static enum reason
explain_error (int error)
{
  switch (error) {
  case GNUTLS_E_NO_CIPHER_SUITES:
  case GNUTLS_E_INSUFFICIENT_CREDENTIALS:
  case GNUTLS_E_RECEIVED_ILLEGAL_PARAMETER:
  case GNUTLS_E_DECRYPTION_FAILED:
  case GNUTLS_E_MISSING_EXTENSION: return REASON_TLS_KEY_THERE;
  case GNUTLS_E_UNSUPPORTED_VERSION_PACKET: return REASON_TLS_VERSION;
  default: return REASON_NONE;
  }
}

static const char *
explain_certificate (const struct link_context *context, unsigned status)
{
  if ((status & GNUTLS_CERT_SIGNER_NOT_FOUND) != 0)
    return reason_text (REASON_TLS_CERTIFICATE_BAD_CA);
  if ((status & (GNUTLS_CERT_EXPIRED | GNUTLS_CERT_NOT_ACTIVATED)) == 0 &&
      (status & GNUTLS_CERT_UNEXPECTED_OWNER) != 0)
    return context->wrong_name;
  return NULL;
}

/* Returns a message if BYTES begin with the magic number of duet's link: then
 * the other side is a node without TLS.  Otherwise returns NULL.
 */
static const char *
explain_not_tls (const uint8_t *bytes, size_t count)
{
  for (size_t i = 0; i < sizeof WIRE_MAGIC && i < count; i++)
    if (bytes[i] != (uint8_t) (WIRE_MAGIC >> (8 * i)))
      return NULL;
  return reason_text (REASON_TLS_ONLY_HERE);
}

static const char *
explain (const struct tls_context *context, const struct tls_failure *failure)
{
  switch (failure->kind) {
  case TLS_ERROR: return reason_text (explain_error (failure->code));
  case TLS_REFUSED:
    return reason_text (
      explain_alert ((gnutls_alert_description_t) failure->code));
  case TLS_CERTIFICATE:
    return explain_certificate ((const struct link_context *) context,
                                (unsigned) failure->code);
  case TLS_NOT_TLS: break;
  }
  return explain_not_tls (failure->bytes, failure->count);
}

/* ------------------------------------------------------------- life cycle */

static void
free_context (struct link_context *context)
{
  if (context == NULL)
    return;
  tls_context_clear (&context->tls);
  explicit_bzero (context, sizeof *context);
  free (context);
}

struct tls_context *
tls_context_new (const struct tls_config *config, const char *peer, char *error,
                 size_t error_size)
{
  const char *priority = config->psk != NULL ? CIPHERS ":-KX-ALL:+ECDHE-PSK"
                                             : CIPHERS;
  struct link_context *context = calloc (1, sizeof *context);
  struct text *texts = calloc (2, sizeof *texts);
  int r = -1;

  snprintf (error, error_size, "out of memory");
  if (context == NULL || texts == NULL)
    goto out;
  context->tls.verify_peer = true;
  context->tls.peer_name = context->name;
  context->tls.explain = explain;
  if (gnutls_priority_init (&context->tls.priority, priority, NULL) != 0) {
    context->tls.priority = NULL;
    snprintf (error, error_size,
              "GnuTLS has no TLS 1.3 here, or its configuration forbids it");
    goto out;
  }
  if (config->psk != NULL)
    r = load_psk (context, config, texts, error, error_size);
  else if (set_peer_name (context, config, peer, error, error_size) == 0)
    r = load_x509 (context, config, texts, error, error_size);

out:
  if (texts != NULL)
    explicit_bzero (texts, 2 * sizeof *texts);
  free (texts);
  if (r == 0)
    return &context->tls;
  free_context (context);
  return NULL;
}

void
tls_context_free (struct tls_context *context)
{
  free_context ((struct link_context *) context);
}
