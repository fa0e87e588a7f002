/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * old-defaults.c: finds the old defaults on which a volume relies.
 */
#include "old-defaults.h"

#include <stdio.h>
#include <stdlib.h>

#include "inherit.h"
#include "version.h"

bool
old_defaults_apply_to (const char *version)
{
  uint64_t number = version_number (version);

  return number != 0 && number < version_number ("0.9.0");
}

char *
old_defaults_lines (const struct volume_conf *conf)
{
  char *lines = NULL;
  size_t size;
  FILE *out = open_memstream (&lines, &size);

  if (out == NULL)
    abort ();
  /* A line in pair.conf would also apply to new volumes. */
  if (!inherit_is_pair_file (conf)) {
    if (conf_find (conf, "clients") == NULL)
      fputs ("clients=any\n", out);
    if (conf_find (conf, "when-full") == NULL)
      fputs ("when-full=drop-snapshots\n", out);
  }
  if (fclose (out) != 0)
    abort ();
  return lines;
}
