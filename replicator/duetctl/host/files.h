/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * files.h: small files that duetctl keeps.  A function that fails prints an
 * error, unless its comment says otherwise.
 *
 * DATA_FOLDER belongs to the user duet, and duetctl runs as root.  So below
 * that folder, no read, change or deletion follows a symbolic link.  While its
 * pool is missing, no file is saved there.
 */
#ifndef DUET_DUETCTL_FILES_H
#define DUET_DUETCTL_FILES_H

#include <limits.h>

#include "host.h"

/* Formats a text, which is valid until the end of the enclosing block. */
#define files_text(...) files_format ((char[PATH_MAX]){ "" }, __VA_ARGS__)
char *files_format (char text[PATH_MAX], const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));

#define NODE_UNIT(name)   files_text ("duet@%s.service", name)
#define PROXY_UNIT(name)  files_text ("duetproxy@%s.service", name)
#define SOCKET_UNIT(name) files_text ("duetproxy@%s.socket", name)
#define ATTACH_UNIT(name) files_text ("duet-attach@%s.service", name)

/* In a cluster: the last record that this host has followed. */
#define CLUSTER_COPY          files_text ("%s/cluster.json", conf_folder ())
/* It may not exist. */
#define cluster_record_load() files_read (cluster_record, CLUSTER_COPY)

/* The hosts, by id, with which this one has exchanged the keys for ssh. */
#define CLUSTER_LOGINS files_text ("%s/cluster-logins.json", conf_folder ())

/* The suffix of a copy that a move is sending to this host. */
#define COPY_NEW "incoming"

bool files_exists (const char *path);
/* Is PATH below DATA_FOLDER? */
bool files_is_in_pool (const char *path);
/* Returns the paths that match PATTERN. */
struct strings files_glob (const char *pattern);
/* Returns false without a message if the file cannot be read, or is no JSON. */
bool files_load (const char *path, struct schema_ref content);
/* The same, and also returns false if the table finds it invalid. */
bool files_load_valid (const char *path, struct schema_ref content);
/* Returns the struct NAME that files_load finds. */
#define files_read(name, path)               \
  __extension__({                            \
    struct name content_ = {};               \
    files_load (path, AS (name, &content_)); \
    content_;                                \
  })
/* Returns NULL if the file cannot be read, is empty, or has a zero byte.  The
 * caller frees the result.
 */
char *files_load_text (const char *path);
/* These functions replace a file durably, and create its folders.  If the
 * content is NULL or does not exist, they delete the file.
 */
bool files_save_text (const char *path, const char *text, mode_t mode);
bool files_save (const char *path, struct schema_ref content);
/* Like files_save, for a file that the nodes read. */
bool files_publish (const char *path, struct schema_ref content);
#define files_delete(path) files_save_text (path, NULL, 0)
/* Deletes a folder with its content, durably. */
bool files_remove (const char *path);

/* Calls flock, and returns the file.  Its fclose releases the lock.  Prints no
 * error for EWOULDBLOCK.
 */
FILE *files_lock (const char *path, int operation);

/* The checksums of a copy are in its data file's path with this ending.  The
 * file may be missing.  Without its metadata it has no value, so a rename may
 * replace it.
 */
#define SUMS_ENDING ".duet.sums"

#endif /* DUET_DUETCTL_FILES_H */
