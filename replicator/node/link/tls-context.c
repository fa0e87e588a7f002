/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tls-context.c: checks the link's tls- options, and explains why a handshake
 * has failed, with the names of these options.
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
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "address.h"
#include "format/reasons.h"
#include "net/tls-keys.h"
#include "net/tls.h"
#include "tls-context.h"
#include "wire.h"

struct link_context {
  struct tls_context tls; /* must be first: other files see only this part */
  char name[ADDRESS_HOST_MAX + 1]; /* the host in the peer's certificate */
  char wrong_name[ADDRESS_HOST_MAX + 64];
};

/* ------------------------------------------------------------ parameters */

bool
tls_context_is_wanted (const struct tls_config *config)
{
  return config->psk != NULL || config->ca != NULL || config->cert != NULL ||
    config->key != NULL;
}

int
tls_context_check (const struct tls_config *config, char *error,
                   size_t error_size)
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

struct tls_context *
tls_context_new (const struct tls_config *config, const char *peer, char *error,
                 size_t error_size)
{
  const struct tls_keys keys = {
    .use = TLS_FOR_LINK,
    .psk = config->psk,
    .label = config->placement,
    .ca = config->ca,
    .cert = config->cert,
    .key = config->key,
  };
  struct link_context *context = calloc (1, sizeof *context);

  if (context == NULL) {
    snprintf (error, error_size, "out of memory");
    return NULL;
  }
  context->tls.verify_peer = true;
  context->tls.peer_name = context->name;
  context->tls.explain = explain;
  if ((config->psk != NULL ||
       set_peer_name (context, config, peer, error, error_size) == 0) &&
      tls_keys_load (&context->tls, &keys, error, error_size) == 0)
    return &context->tls;
  tls_context_free (&context->tls);
  return NULL;
}

void
tls_context_free (struct tls_context *context)
{
  if (context == NULL)
    return;
  tls_keys_clear (context);
  free (context);
}
