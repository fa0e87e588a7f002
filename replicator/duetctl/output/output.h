/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * output.h: what the user gets from duetctl: the exit status, error messages
 * (complain.c), values as text (format.c), and questions (terminal.c).
 */
#ifndef DUET_DUETCTL_OUTPUT_H
#define DUET_DUETCTL_OUTPUT_H

#include <stdint.h>

#include "base/lists.h"
#include "base/textfile.h"
#include "duetctl/cleanup.h"
#include "format/reasons.h"
#include "health/items.h"

/* Exit status; see duetctl(1). */
enum {
  EXIT_OK,
  EXIT_REFUSED,
  EXIT_USAGE,
  EXIT_UNREACHABLE,
  EXIT_TIMEOUT,
  EXIT_DIFFERENT,
  EXIT_TAKEN,
  EXIT_NO_VOLUME
};

enum { SIZE_TEXT = 32, RATE_TEXT = 80, HOLDER_TEXT = 128 };

/* Returns the formatted text, which the caller frees.  Never fails. */
char *format_text (const char *format, ...)
  __attribute__ ((format (printf, 1, 2), returns_nonnull));
/* Appends to *TEXT, which is NULL at first, and which the caller frees. */
void format_append (char **text, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));

/* Prints a message to the user on stderr. */
void complain (const char *format, ...) __attribute__ ((format (printf, 1, 2)));
/* Prints a message, and has the value RESULT, for a return statement. */
#define fail_with(result, ...) (complain (__VA_ARGS__), result)
/* The same for a message that ends with ADVICE, which is freed. */
void complain_advise (struct advice *advice, const char *format, ...)
  __attribute__ ((format (printf, 2, 3)));
#define fail_advising(result, ...) (complain_advise (__VA_ARGS__), result)

/* From now on, each message begins with VOLUME, unless VOLUME is NULL. */
void complain_about (const char *volume);
/* Notes the VOLUME that the command is about, or else its SOCKET.  Both may be
 * NULL.
 */
void complain_choose_volume (const char *volume, const char *socket);
/* Returns the words that select this volume in a suggested command. */
const char *complain_volume (void);
/* The same, but "" for a socket, which is wrong in a command for the peer. */
const char *complain_volume_name (void);
/* Between a call with true and its call with false, messages are dropped, or
 * collected.  These pairs of calls nest, and the innermost one decides.
 */
void complain_silence (bool on);
void complain_collect (bool on);
/* For a child process, whose collected messages would be lost. */
void complain_stop_collecting (void);
/* Returns the messages that the innermost complain_collect has got since the
 * last call, as one line, which the caller frees.
 */
char *complain_take (void);
/* The same, and sets *ADVICE to that of these messages. */
char *complain_take_advised (struct advice **advice);
/* Explains why a connection to PATH has failed with the errno FAILED. */
void complain_connect (const char *path, int failed);

/* Returns "-" for a TEXT that is NULL or empty. */
const char *format_or_dash (const char *text);
/* The reason in a node's STATUS, with commands that run as they are printed. */
#define REASON_OF(status)                             \
  ADVICE_FOR (format_or_dash ((status)->reason_text), \
              (status)->exists ? (status)->volume_name : "")

/* These functions format a value in BUFFER and return it: a size in binary
 * units, a duration such as "1.5 ms", or a remaining time such as "1:05:00".
 */
const char *format_size (uint64_t bytes, char buffer[SIZE_TEXT]);
const char *format_duration (uint64_t us, char buffer[SIZE_TEXT]);
const char *format_clock (uint64_t seconds, char buffer[SIZE_TEXT]);
/* The time for LEFT, if DONE has taken PASSED_MS.  DONE must not be 0. */
const char *format_time_left (uint64_t passed_ms, uint64_t done, uint64_t left,
                              char buffer[SIZE_TEXT]);
/* These texts are valid until the end of the enclosing block. */
#define SIZE_OF(bytes) format_size (bytes, (char[SIZE_TEXT]){ "" })
/* Formats bytes per second as "1.2 MiB/s (10.0 Mbit/s)". */
const char *format_rate (uint64_t rate, char buffer[RATE_TEXT]);
/* Formats a Unix time as local "YYYY-MM-DD HH:MM", with or without seconds. */
const char *format_time (uint64_t seconds, char buffer[SIZE_TEXT]);
const char *format_date (uint64_t seconds, char buffer[SIZE_TEXT]);
/* Formats a Unix time as "5 min ago", "3 hours ago" or "2 days ago". */
const char *format_ago (uint64_t seconds, char buffer[SIZE_TEXT]);
/* Formats a Unix time as 2026-03-01T12:00:05Z, which is used in names. */
const char *format_utc (uint64_t seconds, char buffer[SIZE_TEXT]);
#define UTC_OF(seconds) format_utc (seconds, (char[SIZE_TEXT]){ "" })
/* Reads such a TEXT.  Returns 0 if it is none. */
uint64_t format_read_utc (const char *text);
/* Describes which host may write to a volume with clients=one, and since when.
 * Also names the fenced host, if there is one.
 */
const char *format_holder (struct node_holder holder, char buffer[HOLDER_TEXT]);

/* Prints an answer as --json does. */
void terminal_show_json (struct schema_ref answer);
/* Asks the user to confirm by typing "yes". */
bool terminal_confirm (const char *question);
/* The same for a plan that deletes no data; "y" is enough. */
bool terminal_agree (const char *question);
bool terminal_is_used (void);
void terminal_clear_line (void);
/* Shows the progress in percent, rounded down, so that 100 % means complete. */
void terminal_show_bar (FILE *out, const char *name, uint64_t done,
                        uint64_t total);

#endif /* DUET_DUETCTL_OUTPUT_H */
