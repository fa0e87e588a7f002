/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * report-pack.c: see report-pack.h.
 */
#include "report-pack.h"

#include <glib.h>
#include <zstd.h>

#include "base/json-lists.h"
#include "duetctl/cleanup.h"

enum { REPORT_BYTES_MAX = 16 << 20 };

/* A host with 0.8 would take a compressed report for an empty one.  About a
 * host that is away, only a compressed report shows what was known before.
 */
static bool
can_all_unpack (struct cluster_hosts hosts, json_t *reports)
{
  bool is_one_away = false, was_known = false;

  vector_foreach (host, hosts) {
    const json_t *report = json_object_get (reports, host->id);

    if (report != NULL && !is_true (report, "unpacks"))
      return false;
    is_one_away |= report == NULL;
    was_known |= is_true (report, "was_packed");
  }
  return was_known || !is_one_away;
}

json_t *
report_pack_encode (json_t *report, struct cluster_hosts hosts, json_t *reports)
{
  json_object_set_new (report, "unpacks", json_true ());
  json_object_del (report, "was_packed");
  if (!can_all_unpack (hosts, reports))
    return json_incref (report);
  CLEANUP_FREE char *text = json_dumps (report, JSON_COMPACT);

  if (text == NULL)
    abort ();
  size_t size = ZSTD_compressBound (strlen (text));
  g_autofree guchar *packed = g_malloc (size);

  size = ZSTD_compress (packed, size, text, strlen (text), ZSTD_CLEVEL_DEFAULT);
  if (ZSTD_isError (size))
    abort ();
  g_autofree char *coded = g_base64_encode (packed, size);

  json_object_set_new (report, "was_packed", json_true ());
  return json_pack ("{s:s, s:s}", "host", text_at (report, "host"), "zstd",
                    coded);
}

json_t *
report_pack_decode (json_t *value)
{
  gsize packed_size;

  if (!has_key (value, "zstd"))
    return json_incref (value);
  g_autofree guchar *packed = g_base64_decode (text_at (value, "zstd"),
                                               &packed_size);
  unsigned long long size = ZSTD_getFrameContentSize (packed, packed_size);

  /* The codes for errors are larger, too. */
  if (size > REPORT_BYTES_MAX)
    return NULL;
  g_autofree char *text = g_malloc (size);
  json_t *report = ZSTD_decompress (text, size, packed, packed_size) == size
    ? json_loadb (text, size, 0, NULL)
    : NULL;

  json_object_set_new (report, "was_packed", json_true ());
  return report;
}
