/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * spares.h: copies that the record does not name (decide/spare.h).
 *
 * A host lists its spares in its report.  The hosts with the current copies
 * answer in their reports, and the primary's host compares these copies.  The
 * host with the spare then decides.
 *
 * A spare in a report has these keys:
 *
 *   key, name    of its volume; the key is "" if only the name is known
 *   file, bytes  its data file, and the room that all its files take
 *   size_bytes   of the data
 *   written      when the data was last changed, in seconds since 1970
 *   whole        a resync has not left it incomplete
 *   snapshots    the ids of those that have content
 *   waits        it will be deleted without a command
 *   redundant    and it may give its room to the next copy of the volume
 *   reason       why it stays
 *   advice       if this is a problem: what to do
 */
#ifndef DUET_DUETCTL_SPARES_H
#define DUET_DUETCTL_SPARES_H

#include "cluster.h"
#include "duetctl/decide/spare.h"
#include "snapshot/snapshot.h"

/* ------------------------------------------------------------- copy-files.c */

/* A superseded copy with a file of this ending has writes of its own. */
#define COPY_NEWER ".newer"

struct copy_contents {
  struct spare_metadata meta;
  struct snapshot_summary snapshots;
};

/* Reads the files of the data FILE, which a node may use.  Prints no error. */
bool copy_files_read (const char *file, struct copy_contents *contents);
/* Returns the keys "file", "bytes", "size_bytes" and "written" of a spare. */
json_t *copy_files_measure (const char *file);
/* Reads the data in FILE from *OFFSET on, until the clock reaches UNTIL_MS.  At
 * the end of the file, *OFFSET becomes INT64_MAX.
 */
bool copy_files_scan (const char *file, uint64_t *offset, uint64_t until_ms);

/* ----------------------------------------------------------------- spares.c */

/* Deletes this host's spares that are no longer needed.  May call cluster_read.
 */
void spares_collect (struct cluster *cluster);
/* May the copy in FILE be deleted, whose volume KEY has left the record? */
bool spares_may_erase (const struct cluster *cluster, const char *key,
                       const struct volume_conf *conf, const char *file);
/* Returns this host's spares for its report.  The record may be NULL. */
json_t *spares_describe (struct cluster *cluster);
/* Like spare_has_forked, for the "history" in the ANSWER of another host. */
bool spares_has_forked (const struct gen_record *record, const json_t *answer);
/* Returns the spares in the reports of all hosts, each with its "host". */
json_t *spares_of_cluster (const struct cluster *cluster);
/* Describes SPARE in a line: its host, size and age.  The caller frees it. */
char *spares_format (const json_t *spare);
/* The command that makes a new volume of SPARE. */
#define spares_import_command(spare)                                   \
  files_text ("duetctl create NEW %" PRIu64 " --from=%s --format=raw", \
              typed_spare (spare).size_bytes, typed_spare (spare).file)

/* ---------------------------------------------------------- spare-answers.c */

/* Describes this host's copy of NAME for struct spare_keeper. */
struct cluster_keeper spare_answers_describe_keeper (const char *name);
/* Adds "answer" to those COPIES in a report whose volumes have SPARES. */
void spare_answers_add (const struct cluster *cluster, json_t *copies,
                        const json_t *spares);
/* Starts the next comparison for which one of SPARES waits. */
void spare_answers_compare (const struct cluster *cluster,
                            const json_t *spares);

#endif /* DUET_DUETCTL_SPARES_H */
