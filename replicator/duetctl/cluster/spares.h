/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * spares.h: copies that the record does not name (decide/spare.h).
 *
 * A host lists its spares in its report.  The hosts with the current copies
 * answer in their reports, and the primary's host compares these copies.  The
 * host with the spare then decides.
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
/* Returns a spare that has only FILE, with its sizes and its time. */
struct reported_spare copy_files_measure (const char *file);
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
/* Returns this host's spares for its report.  The record need not exist. */
struct reported_spares spares_describe (struct cluster *cluster);
/* Like spare_has_forked, for the ids in the HISTORY of another host. */
bool spares_has_forked (const struct gen_record *record,
                        struct strings history);
/* Returns the spares in the reports of all hosts, each with its "host". */
struct reported_spares spares_of_cluster (const struct cluster *cluster);
/* Describes SPARE in a line: its host, size and age.  The caller frees it. */
char *spares_format (const struct reported_spare *spare);
/* The command that makes a new volume of SPARE. */
#define spares_import_command(spare)                                   \
  files_text ("duetctl create NEW %" PRIu64 " --from=%s --format=raw", \
              (spare)->size_bytes, (spare)->file)

/* ---------------------------------------------------------- spare-answers.c */

/* Describes this host's copy of NAME for struct spare_keeper. */
struct cluster_keeper spare_answers_describe_keeper (const char *name);
/* Adds "answer" to those COPIES in a report whose volumes have SPARES. */
void spare_answers_add (const struct cluster *cluster,
                        struct reported_copies copies,
                        struct reported_spares spares);
/* Starts the next comparison for which one of SPARES waits. */
void spare_answers_compare (const struct cluster *cluster,
                            struct reported_spares spares);

#endif /* DUET_DUETCTL_SPARES_H */
