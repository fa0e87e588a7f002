/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * version.h: the version of this program.
 */
#ifndef DUET_VERSION_H
#define DUET_VERSION_H

#include <stdbool.h>
#include <stdint.h>

/* Raise this for each release, and list its steps in docs/NEWS.md. */
#define DUET_VERSION "0.9.0"

/* The programs of this release and of later ones work beside these. */
#define DUET_OLDEST_RELEASE "0.8.0"

enum { VERSION_TEXT = 48 };

/* The release and the time of the last change of the sources, from
 * packaging/version.sh, for example "0.9.0+20270105.120000".  Test programs
 * have only the release.
 */
extern const char duet_version[];

/* Converts TEXT to a number below 2^63 for frames.  A newer version has a
 * higher number.  Returns 0 if TEXT is no version.
 */
uint64_t version_number (const char *text);
/* Converts it back.  Returns "" for 0. */
const char *version_text (uint64_t number, char text[VERSION_TEXT]);

/* Has an upgrade replaced the file of this program since it was started? */
bool version_is_replaced (void);

#endif /* DUET_VERSION_H */
