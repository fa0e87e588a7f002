/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * textfile.h: reads small files that people write: configuration, keys,
 * passwords.  They must be UTF-8.  Editors save it with different line ends,
 * and some with a byte order mark.  The result has no byte order mark.  Its
 * lines end with '\n' and have no blanks at the end.
 */
#ifndef DUET_TEXTFILE_H
#define DUET_TEXTFILE_H

#include <locale.h>
#include <stddef.h>

enum { TEXTFILE_MAX = 1024 * 1024 };

/* A text, followed by a zero byte.  The caller frees it with textfile_free,
 * which also erases it, because it may be a secret.
 */
struct textfile {
  char *text; /* NULL: there is no text */
  size_t length;
  bool changed; /* the text differs from the bytes in the file */
};

/* Converts BYTES to a normalized text in FILE.  Returns NULL, or a message that
 * says what is wrong with the bytes.  Does not change bytes that are not UTF-8:
 * textfile_is_utf8 finds them.
 */
const char *textfile_clean (const void *bytes, size_t size,
                            struct textfile *file);

/* Reads PATH and converts it like textfile_clean.  Returns NULL, or a message
 * that says what is wrong.  The message does not contain the path.
 */
const char *textfile_read (const char *path, struct textfile *file);

bool textfile_is_utf8 (const char *text);
/* For uselocale(3). */
locale_t textfile_utf8_locale (void);

/* Makes untrusted text safe for a message.  Replaces invalid UTF-8, and control
 * characters other than '\n' and '\t', by "?".
 */
void textfile_make_printable (char *text);

/* Checks a certificate or key that a library will read itself.  Returns NULL,
 * or the reason why the library cannot read it.
 */
const char *textfile_check_pem (const char *path);

/* Replaces special spaces, which users often copy from web pages, by normal
 * ones.  Removes invisible ones.
 */
void textfile_plain_blanks (char *text);

/* Removes blanks at both ends of TEXT. */
char *textfile_trim (char *text);

/* A line KEY=VALUE in a file of settings. */
struct textfile_setting {
  char *rest; /* the text that is not read yet */
  unsigned line;
  char *key;         /* in lower case; the whole line if "value" is NULL */
  char *value;       /* without quotes and comment; NULL: the line has no key */
  const char *wrong; /* NULL, or what is wrong with the line */
};

/* Reads the next setting from setting->rest, which is changed.  Skips empty
 * lines and comments.  Returns false at the end of the text.
 */
bool textfile_next_setting (struct textfile_setting *setting);

void textfile_free (struct textfile *file);

#endif /* DUET_TEXTFILE_H */
