/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * turnfile.h: the turn file, which lists a proxy's client processes if the
 * volume has clients=one (turns.h).  The list is not part of the state file
 * (state=), because older releases must still be able to read the state file.
 */
#ifndef DUET_TURNFILE_H
#define DUET_TURNFILE_H

#include <stddef.h>
#include <stdint.h>

#include "proxy/core/turns.h"

enum { TURNFILE_MAX = 256 + 80 * TURNS_PROGRAMS }; /* bytes, with a zero byte */

/* Writes the content of the file to TEXT, and returns its length. */
int turnfile_format (const struct turns *turns, uint64_t client,
                     char text[TURNFILE_MAX]);
/* Parses TEXT into TURNS, which must be freshly initialized.  CLIENT is the id
 * of this proxy.  Does nothing if TEXT belongs to another proxy.  Returns false
 * if TEXT is invalid.
 */
bool turnfile_parse (const char *text, size_t length, uint64_t client,
                     struct turns *turns);

/* Like turnfile_parse, but reads the file STATE_PATH.turn.  Does nothing if
 * there is no file, or if it belongs to another proxy.  Returns 0, or -1 with
 * errno set.
 */
int turnfile_load (const char *state_path, uint64_t client,
                   struct turns *turns);

/* Writes the file.  Returns 0, or -1 with errno set. */
int turnfile_save (const char *state_path, uint64_t client,
                   const struct turns *turns);

#endif /* DUET_TURNFILE_H */
