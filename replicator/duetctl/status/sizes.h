/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sizes.h: a size as text, which is valid until the end of the caller's block.
 */
#ifndef DUET_DUETCTL_SIZES_H
#define DUET_DUETCTL_SIZES_H

#include "duetctl/output/output.h"

#define size_text(bytes)     format_size (bytes, (char[SIZE_TEXT]){ "" })
#define size_at(object, key) size_text (number_at (object, key))

#endif /* DUET_DUETCTL_SIZES_H */
