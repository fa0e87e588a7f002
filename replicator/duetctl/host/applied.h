/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * applied.h: the pair.conf of a cluster, without the user's edits.
 *
 * Each host keeps the text that duetctl has last stored in the file
 * pair.applied.  Other hosts get only that text from it, and an edit that is
 * not applied yet survives the changes that hosts make without a command.
 */
#ifndef DUET_DUETCTL_APPLIED_H
#define DUET_DUETCTL_APPLIED_H

#include "files.h"

/* A field for a struct pairs with the contents of files, by path.  A value that
 * is no text is parsed as NULL.
 */
extern const struct schema applied_files_schema;
#define FIELD_FILES(member, text)                          \
  {                                                        \
    .key = text, .offset = offsetof (struct SELF, member), \
    .type = &applied_files_schema                          \
  }

/* Returns that text, which the caller frees, or NULL if it is missing or
 * outdated.
 */
char *applied_text (const struct volume_conf *pair);
/* The same, parsed.  The caller frees it. */
struct volume_conf *applied_conf (const struct volume_conf *pair);
/* Stores FILES, which has a text for each path.  If KEEPS_EDITS is true, the
 * user's edits of pair.conf are made in its new text too.  This function and
 * the next one return false after printing an error.
 */
bool applied_store (struct pairs files, bool keeps_edits);
/* Call this before a command changes single lines of PAIR, to get TEXT. */
bool applied_change (const struct volume_conf *pair, const char *text);
/* Returns TEXT with the changes of lines that lead from BEFORE to AFTER.  The
 * caller frees it.
 */
char *applied_merge (const char *before, const char *after, const char *text);

#endif /* DUET_DUETCTL_APPLIED_H */
