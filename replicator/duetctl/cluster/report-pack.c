/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * report-pack.c: see report-pack.h.
 */
#include "report-pack.h"

#include <glib.h>
#include <zstd.h>

#include "duetctl/cleanup.h"

enum { REPORT_BYTES_MAX = 16 << 20 };

struct report_packed {
  const char *host;
  const char *zstd; /* in base64; NULL: the value is a plain report */
};

#define SELF report_packed
SCHEMA_DECLARE (report_packed);
SCHEMA_STRUCT (report_packed, OBJECT, FIELD (host, "host"),
               FIELD (zstd, "zstd", .keeps_null = true));
#undef SELF

/* A host with 0.8 would take a compressed report for an empty one.  About a
 * host that is away, only a compressed report shows what was known before.
 */
static bool
can_all_unpack (struct cluster_hosts hosts, struct reports reports)
{
  bool is_one_away = false, was_known = false;

  vector_foreach (host, hosts) {
    const struct report *report = reported_by (reports, host->id);

    if (report->exists && !report->unpacks)
      return false;
    is_one_away |= !report->exists;
    was_known |= report->was_packed;
  }
  return was_known || !is_one_away;
}

char *
report_pack_encode (struct report *report, struct cluster_hosts hosts,
                    struct reports reports)
{
  report->unpacks = true;
  report->was_packed = can_all_unpack (hosts, reports);
  if (!report->was_packed)
    return schema_dump (AS (report, report));
  CLEANUP_FREE char *text = schema_dump (AS (report, report));

  if (text == NULL)
    abort ();
  size_t size = ZSTD_compressBound (strlen (text));
  g_autofree guchar *packed = g_malloc (size);

  size = ZSTD_compress (packed, size, text, strlen (text), ZSTD_CLEVEL_DEFAULT);
  if (ZSTD_isError (size))
    abort ();
  g_autofree char *coded = g_base64_encode (packed, size);
  struct report_packed value = { report->host, coded };

  return schema_dump (AS (report_packed, &value));
}

bool
report_pack_decode (const char *value, struct report *report)
{
  AUTO (report_packed, outer) = {};
  gsize packed_size;

  schema_load (AS (report_packed, &outer), AS (report, report), value,
               strlen (value));
  report->was_packed = outer.zstd != NULL;
  if (!report->was_packed)
    return report->exists;
  g_autofree guchar *packed = g_base64_decode (outer.zstd, &packed_size);
  unsigned long long size = ZSTD_getFrameContentSize (packed, packed_size);

  /* The codes for errors are larger, too. */
  if (size > REPORT_BYTES_MAX)
    return false;
  g_autofree char *text = g_malloc (size);

  return ZSTD_decompress (text, size, packed, packed_size) == size &&
    schema_load (AS (report, report), NO_STRUCT, text, size) && report->exists;
}
