/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * exportname.c: format and parse export names and descriptions.
 *
 * Names come from the network before anything is known of the sender, so the
 * parser accepts only what the formatter can produce: one spelling for each
 * value, no signs, no spaces, no overflow.
 */
#include <assert.h>
#include <string.h>

#include "exportname.h"

static const char prefix[] = "duet/";
static const char name_start[] = "duet/1:";
static const char description_start[] = "duet/1 ";

/* ------------------------------------------------------------ writing */

static char *
put_text (char *at, const char *text)
{
  size_t length = strlen (text);

  memcpy (at, text, length + 1);
  return at + length;
}

static char *
put_hex (char *at, uint64_t value)
{
  int digit;

  for (digit = 0; digit < 16; digit++)
    *at++ = "0123456789abcdef"[(value >> (60 - 4 * digit)) & 15];
  *at = '\0';
  return at;
}

static char *
put_decimal (char *at, uint64_t value)
{
  char digits[20];
  int count = 0;

  do {
    digits[count++] = (char) ('0' + value % 10);
    value /= 10;
  } while (value > 0);
  while (count > 0)
    *at++ = digits[--count];
  *at = '\0';
  return at;
}

static char *
put_generation (char *at, struct gen_id gen)
{
  at = put_decimal (at, gen.epoch);
  at = put_text (at, ".");
  return put_hex (at, gen.id);
}

static const char *const claims[] = {
  [EXPORT_CLAIM_WRITES] = "",
  [EXPORT_CLAIM_TAKE] = ":take",
  [EXPORT_CLAIM_FENCE] = ":fence",
  [EXPORT_CLAIM_RELEASE] = ":release",
};

enum { CLAIMS = sizeof claims / sizeof claims[0] };

static char *
put_turn (char *at, const struct export_ask *ask)
{
  at = put_text (at, ":turn=");
  at = put_decimal (at, ask->turn);
  at = put_text (at, claims[ask->claim]);
  if (ask->host[0] != '\0') {
    at = put_text (at, ":host=");
    at = put_text (at, ask->host);
  }
  at = put_text (at, ask->defers ? ":defers" : "");
  at = put_text (at, ask->writing ? ":writing" : "");
  at = put_text (at, ask->vouches ? ":vouches" : "");
  return put_text (at, ask->backlog ? ":backlog" : "");
}

void
exportname_format (const struct export_ask *ask, char *text)
{
  char *at = text;

  assert (ask->client != 0);
  assert (ask->session != 0);
  at = put_text (at, name_start);
  at = put_hex (at, ask->client);
  at = put_text (at, ":");
  at = put_decimal (at, ask->session);
  at = put_text (at, ":");
  at = put_generation (at, ask->shown);
  if (ask->unreachable)
    at = put_text (at, ":unreachable");
  if (ask->idle)
    at = put_text (at, ":idle");
  at = put_turn (at, ask);
  assert (at - text < EXPORTNAME_MAX);
}

static void
replace_char (char *text, char from, char to)
{
  for (; *text != '\0'; text++)
    if (*text == from)
      *text = to;
}

static char *
put_holder (char *at, const struct export_description *description)
{
  at = put_text (at, " turn=");
  at = put_decimal (at, description->turn);
  if (description->held != 0) {
    at = put_text (at, " held=");
    at = put_decimal (at, description->held);
    if (description->holder[0] != '\0') {
      at = put_text (at, " holder=");
      at = put_text (at, description->holder);
    }
    at = put_text (at, " since=");
    at = put_decimal (at, description->since);
  }
  return description->fenced ? put_text (at, " fenced") : at;
}

void
exportname_describe (const struct export_description *description, char *text)
{
  char *at = text;

  assert (strchr (description->state, ' ') == NULL);
  assert (strchr (description->primary, ' ') == NULL);
  at = put_text (at, description_start);
  at = put_text (at, "state=");
  at = put_text (at, description->state);
  at = put_text (at, " generation=");
  at = put_generation (at, description->generation);
  at = put_text (at, " node=");
  at = put_hex (at, description->node);
  at = put_text (at, " size=");
  at = put_decimal (at, description->size_bytes);
  at = put_text (at, " primary=");
  at = put_text (at,
                 description->primary[0] != '\0' ? description->primary : "-");
  if (description->cached) {
    at = put_text (at, " durability=flush boot=");
    at = put_hex (at, description->boot);
  }
  if (description->flushed != 0) {
    at = put_text (at, " flushed=");
    at = put_hex (at, description->flushed);
  }
  if (description->parallel)
    at = put_text (at, " parallel");
  at = put_text (at, " knows-idle");
  if (description->knows_writer)
    at = put_text (at, " knows-writer");
  if (description->volume != 0) {
    at = put_text (at, " volume=");
    at = put_hex (at, description->volume);
  }
  if (description->newest != 0) {
    at = put_text (at, " newest=");
    at = put_decimal (at, description->newest);
  }
  if (description->rival != EXPORT_RIVAL_NONE)
    at = put_text (at,
                   description->rival == EXPORT_RIVAL_RUNS ? " rival=running"
                                                           : " rival=away");
  if (description->write_back != EXPORT_WRITE_THROUGH)
    at = put_text (at,
                   description->write_back == EXPORT_WRITE_BACK_GRANTED
                     ? " write-back=granted"
                     : " write-back=offered");
  at = put_holder (at, description);
  if (description->fate != GEN_VALID)
    at = put_text (at,
                   description->fate == GEN_LOST ? " discarded=lost"
                                                 : " discarded=unwritten");
  if (description->pending)
    at = put_text (at, " pending");
  if (description->why[0] != '\0') {
    at = put_text (at, " why=");
    at = put_text (at, description->why);
    replace_char (at - strlen (description->why), ' ', '_');
  }
  assert (at - text < EXPORTNAME_DESCRIPTION_MAX);
}

/* ------------------------------------------------------------ reading */

/* Each get_ function parses the text at *AT and advances *AT. */

static bool
get_text (const char **at, const char *text)
{
  size_t length = strlen (text);

  if (strncmp (*at, text, length) != 0)
    return false;
  *at += length;
  return true;
}

static bool
get_hex (const char **at, uint64_t *value)
{
  int digit;

  *value = 0;
  for (digit = 0; digit < 16; digit++) {
    char c = (*at)[digit];

    if (c >= '0' && c <= '9')
      *value = *value << 4 | (uint64_t) (c - '0');
    else if (c >= 'a' && c <= 'f')
      *value = *value << 4 | (uint64_t) (c - 'a' + 10);
    else
      return false;
  }
  *at += 16;
  return true;
}

static bool
get_decimal (const char **at, uint64_t *value)
{
  const char *start = *at;

  *value = 0;
  while (**at >= '0' && **at <= '9') {
    uint64_t digit = (uint64_t) (**at - '0');

    if (*value > (UINT64_MAX - digit) / 10)
      return false;
    *value = *value * 10 + digit;
    ++*at;
  }
  return *at > start && (*start != '0' || *at == start + 1);
}

static bool
get_generation (const char **at, struct gen_id *gen)
{
  return get_decimal (at, &gen->epoch) && get_text (at, ".") &&
    get_hex (at, &gen->id) && (gen->epoch != 0 || gen->id == 0);
}

/* Like get_text, but TEXT must be followed by a space or the end. */
static bool
get_flag (const char **at, const char *text)
{
  return strcspn (*at, " ") == strlen (text) && get_text (at, text);
}

/* Copy the word up to a space or the end. */
static bool
get_word (const char **at, char *word, size_t size)
{
  size_t length = strcspn (*at, " ");

  if (length == 0 || length >= size)
    return false;
  memcpy (word, *at, length);
  word[length] = '\0';
  *at += length;
  return true;
}

static bool
is_host_character (char c)
{
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
    (c >= '0' && c <= '9') || c == '.' || c == '-' || c == '_';
}

void
exportname_set_host (char host[EXPORTNAME_HOST_MAX], const char *name)
{
  size_t i;

  for (i = 0; i < EXPORTNAME_HOST_MAX - 1 && name[i] != '\0'; i++)
    host[i] = '-';
  host[i] = '\0';
  while (i-- > 0)
    if (is_host_character (name[i]))
      host[i] = name[i];
}

static bool
get_host (const char **at, char host[EXPORTNAME_HOST_MAX])
{
  size_t length = 0;

  while (is_host_character ((*at)[length]))
    length++;
  if (length == 0 || length >= EXPORTNAME_HOST_MAX)
    return false;
  memcpy (host, *at, length);
  host[length] = '\0';
  *at += length;
  return true;
}

/* Parses the text after ":turn=". */
static bool
get_turn (const char **at, struct export_ask *ask)
{
  size_t claim;

  if (!get_decimal (at, &ask->turn))
    return false;
  for (claim = CLAIMS - 1; claim > 0; claim--)
    if (get_text (at, claims[claim]))
      break;
  ask->claim = (enum export_claim) claim;
  if (get_text (at, ":host=") && !get_host (at, ask->host))
    return false;
  ask->defers = get_text (at, ":defers");
  ask->writing = get_text (at, ":writing");
  ask->vouches = get_text (at, ":vouches");
  ask->backlog = get_text (at, ":backlog");
  return true;
}

enum exportname_kind
exportname_parse (const char *name, struct export_ask *ask)
{
  struct export_ask read = { 0 };
  const char *at = name;

  if (strncmp (name, prefix, sizeof prefix - 1) != 0)
    return EXPORTNAME_PLAIN;
  if (!get_text (&at, name_start) || !get_hex (&at, &read.client) ||
      !get_text (&at, ":") || !get_decimal (&at, &read.session) ||
      !get_text (&at, ":") || !get_generation (&at, &read.shown))
    return EXPORTNAME_BAD;
  read.unreachable = get_text (&at, ":unreachable");
  read.idle = get_text (&at, ":idle");
  if (!get_text (&at, ":turn=") || !get_turn (&at, &read))
    return EXPORTNAME_BAD;
  if (*at != '\0' || read.client == 0 || read.session == 0)
    return EXPORTNAME_BAD;
  *ask = read;
  return EXPORTNAME_PROXY;
}

const char *
exportname_snapshot (const char *name)
{
  return get_text (&name, EXPORTNAME_SNAPSHOT) ? name : NULL;
}

const char *
exportname_rollback (const char *name)
{
  return get_text (&name, EXPORTNAME_ROLLBACK) ? name : NULL;
}

/* Parses a field that describes the holder (the only client that may write).
 * For other fields, returns false and leaves *AT unchanged.
 */
static bool
get_holder (const char **at, struct export_description *description, bool *good)
{
  if (get_text (at, "turn=")) {
    *good = get_decimal (at, &description->turn);
    description->has_turn = true;
  }
  else if (get_text (at, "held="))
    *good = get_decimal (at, &description->held);
  else if (get_text (at, "holder="))
    *good = get_host (at, description->holder);
  else if (get_text (at, "since="))
    *good = get_decimal (at, &description->since);
  else if (get_flag (at, "fenced"))
    description->fenced = true;
  else if (get_flag (at, "knows-writer"))
    description->knows_writer = true;
  else if (get_flag (at, "rival=away"))
    description->rival = EXPORT_RIVAL_AWAY;
  else if (get_flag (at, "rival=running"))
    description->rival = EXPORT_RIVAL_RUNS;
  else if (get_flag (at, "write-back=offered"))
    description->write_back = EXPORT_WRITE_BACK_OFFERED;
  else if (get_flag (at, "write-back=granted"))
    description->write_back = EXPORT_WRITE_BACK_GRANTED;
  else
    return false;
  return true;
}

bool
exportname_describes_snapshot (const char *description)
{
  return get_text (&description, description_start) &&
    get_text (&description, "snapshot=");
}

bool
exportname_parse_description (const char *text,
                              struct export_description *description)
{
  enum { STATE = 1, GENERATION = 2, NODE = 4, SIZE = 8 };
  const char *at = text;
  unsigned seen = 0;
  bool good = get_text (&at, description_start);

  memset (description, 0, sizeof *description);
  while (good && *at != '\0') {
    if (get_text (&at, "state=")) {
      good = get_word (&at, description->state, sizeof description->state);
      seen |= STATE;
    }
    else if (get_text (&at, "generation=")) {
      good = get_generation (&at, &description->generation);
      seen |= GENERATION;
    }
    else if (get_text (&at, "node=")) {
      good = get_hex (&at, &description->node);
      seen |= NODE;
    }
    else if (get_text (&at, "size=")) {
      good = get_decimal (&at, &description->size_bytes);
      seen |= SIZE;
    }
    else if (get_text (&at, "primary="))
      good = get_word (&at, description->primary, sizeof description->primary);
    else if (get_text (&at, "durability=flush"))
      description->cached = true;
    else if (get_text (&at, "boot="))
      good = get_hex (&at, &description->boot);
    else if (get_text (&at, "flushed="))
      good = get_hex (&at, &description->flushed);
    else if (get_flag (&at, "parallel"))
      description->parallel = true;
    else if (get_flag (&at, "discarded=unwritten"))
      description->fate = GEN_UNWRITTEN;
    else if (get_flag (&at, "discarded=lost"))
      description->fate = GEN_LOST;
    else if (get_flag (&at, "pending"))
      description->pending = true;
    else if (get_text (&at, "volume="))
      good = get_hex (&at, &description->volume);
    else if (get_text (&at, "newest="))
      good = get_decimal (&at, &description->newest);
    else if (get_text (&at, "why=")) {
      good = get_word (&at, description->why, sizeof description->why);
      replace_char (description->why, '_', ' ');
    }
    else if (!get_holder (&at, description, &good))
      at += strcspn (at, " ");
    good = good && (*at == ' ' || *at == '\0');
    if (*at == ' ')
      at++;
  }
  if (strcmp (description->primary, "-") == 0)
    description->primary[0] = '\0';
  return good && seen == (STATE | GENERATION | NODE | SIZE);
}
