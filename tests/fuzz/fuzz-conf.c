/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * fuzz-conf.c: parses arbitrary bytes as VOLUME.conf.  In an accepted file,
 * each node must have a name and an address.  The file's values must stay the
 * same when they are written out and parsed again.  If the file is rejected,
 * the error message must begin with the file's name.
 */
#include "conf/conf.h"
#include "fuzz.h"
#include "base/textfile.h"

/* Writes CONF with quoted values, so that no part of a value is parsed as a
 * comment.  Returns false if a value contains both kinds of quotes.
 */
static bool
write_plain (const struct volume_conf *conf, FILE *out)
{
  for (size_t i = 0; i < conf->count; i++) {
    const struct conf_line *line = &conf->lines[i];
    char quote = strchr (line->value, '"') != NULL ? '\'' : '"';

    if (strcmp (line->key, "node") == 0)
      continue;
    if (strchr (line->value, quote) != NULL)
      return false;
    fprintf (out, "%s=%c%s%c\n", line->key, quote, line->value, quote);
  }
  for (int i = 0; i < conf->node_count; i++)
    fprintf (out, "node=%s %s\n", conf->nodes[i].name, conf->nodes[i].address);
  return true;
}

static void
check_round_trip (const struct volume_conf *conf)
{
  char error[CONF_ERROR], *text = NULL;
  struct volume_conf *again;
  size_t size = 0;
  FILE *out = open_memstream (&text, &size);
  bool plain;

  assert (out != NULL);
  plain = write_plain (conf, out);
  fclose (out);
  if (plain) {
    again = conf_parse ("x", text, size, error);
    assert (again != NULL);
    assert (again->count == conf->count);
    assert (again->link_port == conf->link_port);
    for (size_t i = 0; i < conf->count; i++) {
      const char *value = conf_value (conf, conf->lines[i].key);

      assert (strcmp (conf->lines[i].key, "node") == 0 ||
              strcmp (conf_value (again, conf->lines[i].key), value) == 0);
    }
    conf_free (again);
  }
  free (text);
}

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  char error[CONF_ERROR] = "";
  struct volume_conf *conf = conf_parse ("disk.conf", data, size, error);

  if (conf == NULL) {
    assert (strncmp (error, "disk.conf:", 10) == 0);
    /* The message must be safe for JSON and for terminals. */
    assert (textfile_is_utf8 (error));
    for (const char *at = error; *at != '\0'; at++)
      assert ((unsigned char) *at >= ' ' || *at == '\t');
    return 0;
  }
  for (int i = 0; i < conf->node_count; i++) {
    assert (conf->nodes[i].name[0] != '\0');
    assert (conf->nodes[i].address[0] != '\0');
  }
  check_round_trip (conf);
  conf_free (conf);
  return 0;
}
