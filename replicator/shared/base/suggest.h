/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * suggest.h: finds the word that a user meant to write.
 */
#ifndef DUET_SUGGEST_H
#define DUET_SUGGEST_H

#include <stddef.h>

/* Returns the word in the list WORDS, which has COUNT entries, that is most
 * similar to WORD.  Returns NULL if none is similar.
 */
const char *suggest (const char *word, const char *const *words, size_t count);

#endif /* DUET_SUGGEST_H */
