/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * old-defaults.c: finds the old defaults on which a volume relies.
 */
#include "old-defaults.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "conf/exposure.h"
#include "version.h"

static const struct {
  const char *key, *word;
} parameters[] = {
  { "clients", "clients=any" },
  { "when-full", "when-full=drop-snapshots" },
};

enum { PARAMETERS = sizeof parameters / sizeof parameters[0] };

bool
old_defaults_has_word (const char *word)
{
  for (size_t i = 0; i < PARAMETERS; i++)
    if (strcmp (word, parameters[i].word) == 0)
      return true;
  return false;
}

bool
old_defaults_apply_to (const char *version)
{
  uint64_t number = version_number (version);

  return number != 0 && number < version_number ("0.9.0");
}

/* A line nbdkit= in the volume's file hides all those of pair.conf. */
static void
keep_optional_tls (FILE *out, const struct volume_conf *conf)
{
  for (size_t i = 0; i < conf->count; i++)
    if (strcmp (conf->lines[i].key, "nbdkit") == 0 &&
        conf->lines[i].path != conf->path)
      fprintf (out, "nbdkit=%s\n", conf->lines[i].value);
  fputs ("nbdkit=--tls=on\n", out);
}

bool
old_defaults_opens_node (const struct volume_conf *conf)
{
  return (exposure_has_implied_tls (conf) || exposure_of_conf (conf)) &&
    !conf_is_yes (conf, "insecure");
}

char *
old_defaults_lines (const struct volume_conf *conf, bool proxy_is_exposed)
{
  char *lines = NULL;
  size_t size;
  FILE *out = open_memstream (&lines, &size);

  if (out == NULL)
    abort ();
  for (size_t i = 0; i < PARAMETERS; i++)
    if (conf_find (conf, parameters[i].key) == NULL)
      fprintf (out, "%s\n", parameters[i].word);
  if (exposure_has_implied_tls (conf))
    keep_optional_tls (out, conf);
  if (old_defaults_opens_node (conf))
    fputs ("insecure=yes\n", out);
  if (proxy_is_exposed && conf_find (conf, "proxy-insecure") == NULL)
    fputs ("proxy-insecure=yes\n", out);
  if (fclose (out) != 0)
    abort ();
  return lines;
}

bool
old_defaults_unit_is_exposed (const char *text)
{
  while (*text != '\0') {
    int start = 0;

    sscanf (text, " ListenStream =%n", &start);
    const char *value = text + start + strspn (text + start, " \t");

    if (start > 0 && (isdigit ((unsigned char) *value) || *value == '[') &&
        strncmp (value, "127.", 4) != 0 && strncmp (value, "[::1]", 5) != 0)
      return true;
    text += strcspn (text, "\n");
    text += *text == '\n';
  }
  return false;
}
