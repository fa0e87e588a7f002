/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * id-text.h: an id as people and files see it.
 */
#ifndef DUET_ID_TEXT_H
#define DUET_ID_TEXT_H

#include <inttypes.h>
#include <stdio.h>

enum { ID_TEXT = 17 }; /* 16 digits and a zero byte */

static inline const char *
id_text (uint64_t id, char text[ID_TEXT])
{
  snprintf (text, ID_TEXT, "%016" PRIx64, id);
  return text;
}

#endif /* DUET_ID_TEXT_H */
