/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * values.h: parses and formats sizes and times.  It is used by duetctl, by the
 * parser of the configuration file, and by the node and the proxy.
 */
#ifndef DUET_VALUES_H
#define DUET_VALUES_H

#include <stddef.h>
#include <stdint.h>

enum { VALUES_TEXT = 32 };

/* Parses a size such as "256G", "256 GB", "256GiB", "1.5T" or "65536".  Units
 * are multiples of 1024, as in nbdkit, ZFS and systemd.  Returns NULL, or a
 * message that says what is wrong.
 */
const char *values_size (const char *text, uint64_t *bytes);

/* Parses a rate, in bytes per second.  "20M" and "20MB/s" are sizes.
 * "100Mbit", "100Mb/s" and "1Gbps" are bits, in multiples of 1000 as for
 * networks.
 */
const char *values_rate (const char *text, uint64_t *bytes);

/* Parses a time such as "200", "200ms", "1s", "1.5 s" or "2min".  A number
 * without a unit is multiplied by UNIT_MS to get milliseconds.  Returns NULL,
 * or a message that says what is wrong.
 */
const char *values_time (const char *text, uint32_t unit_ms, uint64_t *ms);

/* Writes BYTES exactly, in the shortest form, for example "256G" or "1536M". */
const char *values_size_text (uint64_t bytes, char text[VALUES_TEXT]);

/* Writes BYTES for people, for example "64 MiB" or "1.4 GiB".  With EXACT, a
 * size that is not a multiple of its unit is written as "67108865 bytes".
 */
const char *values_human_size (uint64_t bytes, bool exact,
                               char text[VALUES_TEXT]);

/* Accepts the same words as nbdkit does for its own parameters. */
const char *values_yes_no (const char *text, bool *is_yes);

#endif /* DUET_VALUES_H */
