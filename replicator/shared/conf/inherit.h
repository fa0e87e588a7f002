/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * inherit.h: the settings that a volume takes from pair.conf.  A VOLUME.conf
 * with its own node= lines is called complete, and inherits nothing.
 */
#ifndef DUET_INHERIT_H
#define DUET_INHERIT_H

#include "conf.h"

/* The comment at the top of a file that inherits. */
#define INHERIT_COMMENT \
  "# The settings of this volume.  All others are in pair.conf.\n"

/* Does the file CONF inherit from pair.conf? */
bool inherit_is_wanted (const struct volume_conf *conf);
/* Returns the path of the pair.conf beside CONF.  The caller frees it. */
char *inherit_pair_path (const struct volume_conf *conf);
/* Adds the nodes and settings of conf->pair to CONF.  Returns false if there
 * are too many lines.
 */
bool inherit_lines (struct volume_conf *conf);

/* Selects the nodes that placement=HOST,HOST/KEY.SERIAL names, if CONF has that
 * line.  Returns false with a message in WRONG.
 */
bool inherit_place (struct volume_conf *conf, char wrong[CONF_ERROR / 2]);
bool inherit_is_pair_file (const struct volume_conf *conf);
/* A node without a peer refuses such a setting. */
bool inherit_is_for_arbiter (const struct conf_line *line);

/* Is KEY in pair.conf only a default for new volumes?  "duetctl create" writes
 * such a key into VOLUME.conf, and no volume inherits it.
 */
bool inherit_is_for_new_volumes (const char *key);
/* No node reads such a KEY, so no volume inherits it, and none restarts. */
bool inherit_is_for_hosts (const char *key);
/* Does a volume take KEY from pair.conf, unless its own file has it? */
bool inherit_is_inherited (const char *key);
/* Returns the first line of CONF's own file that cannot work there, or NULL.
 * *PLACE then says where it belongs.  Nodes start with such a line, because
 * earlier releases have accepted it.
 */
const struct conf_line *inherit_find_misplaced (const struct volume_conf *conf,
                                                const char **place);
/* Do A and B have the same values for KEY? */
bool inherit_is_same (const struct volume_conf *a, const struct volume_conf *b,
                      const char *key);

/* Is CONF, whose file has TEXT, a volume of the two hosts in PAIR? */
bool inherit_is_of_pair (const struct volume_conf *conf, const char *text,
                         const struct volume_conf *pair);
/* Converts the complete file CONF with TEXT into one that inherits from PAIR.
 * The addresses, keys and arbiter of PAIR replace those of CONF.  Other
 * settings stay if they differ.  Returns the new text, which the caller frees,
 * or NULL if there is no memory.
 */
char *inherit_convert (const struct volume_conf *conf, const char *text,
                       const struct volume_conf *pair);

#endif /* DUET_INHERIT_H */
