/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * options.h: reads, checks and prints options.  The functions know each option
 * only by its entry in table.c.
 *
 *   value.c    checks and reads one value
 *   options.c  fills a struct with values, and prints the help
 */
#ifndef DUET_OPTIONS_H
#define DUET_OPTIONS_H

#include <stddef.h>
#include <stdint.h>

enum {
  OPTION_WORDS = 4,
  OPTION_WORDS_TEXT = 128,
  OPTION_ERROR = 1024,
  OPTIONS_HELP = 8192, /* size of the help for all options in a table */
};

/* The syntax of a value.  The comments give the type of the struct member. */
enum option_type {
  TYPE_TEXT,    /* const char * (the next three types too) */
  TYPE_PATH,    /* a path, which is made absolute */
  TYPE_ADDRESS, /* HOST:PORT */
  TYPE_LISTEN,  /* HOST:PORT; ":PORT" and "*:PORT" mean all addresses */
  TYPE_LIST,    /* const char *[]: the option may be repeated */
  TYPE_WORD,    /* an enum: index into conf_option.words */
  TYPE_YES_NO,  /* bool; the default is no */
  TYPE_NUMBER,  /* uint32_t or uint64_t, as for all types below */
  TYPE_PORT,
  TYPE_SIZE,    /* bytes */
  TYPE_RATE,    /* bytes per second */
  TYPE_MS,      /* milliseconds */
  TYPE_SECONDS, /* stored in ms, but a bare number is read as seconds */
};

struct conf_option {
  const char *name;
  enum option_type type;
  size_t offset, width; /* position and size of the member in the struct */
  uint64_t min, max;    /* range of a number; max 0: no limit */
  bool power_of_two;
  /* The value is a list with commas.  If the option is repeated, it adds up. */
  bool has_commas;
  const char *words[OPTION_WORDS];
  /* For a text with its own syntax.  Returns NULL, or what is wrong. */
  const char *(*check) (const char *value);
  const char *initial; /* the default; NULL: the member stays zero */
  /* Value to show in error messages if the option has no default. */
  const char *example;
  const char *placeholder; /* value in --help; NULL: depends on the type */
  /* Other options that this one requires, such as "http" or "arbiter=etcd". */
  const char *needs, *also_needs;
  const char *help; /* one line, without the default */
};

struct option_table {
  /* The prefix of these options in VOLUME.conf, such as "proxy-". */
  const char *prefix;
  size_t size; /* size of the struct that the options fill */
  const struct conf_option *options;
  size_t count;
};

const struct conf_option *option_find (const struct option_table *table,
                                       const char *name);
/* May OPTION be repeated?  OPTION may be NULL. */
bool option_adds_up (const struct conf_option *option);

/* -------------------------------------------------------------- a value */

/* If one of the following functions returns false or NULL, WHY says what is
 * wrong.
 */

/* Parses VALUE into *NUMBER, without checking the range.  For a string option,
 * *NUMBER is set to 0.
 */
bool option_parse (const struct conf_option *option, const char *value,
                   uint64_t *number, char why[OPTION_ERROR]);
bool option_is_in_range (const struct conf_option *option, uint64_t number,
                         char why[OPTION_ERROR]);
/* Returns VALUE with a relative path made absolute, or ":PORT" expanded.  The
 * caller frees it.
 */
char *option_complete_text (const struct conf_option *option, const char *value,
                            char why[OPTION_ERROR]);

/* Returns a valid value to show as an example in an error message.  For
 * TYPE_WORD, this is the choice that is most similar to VALUE.
 */
const char *option_example (const struct conf_option *option,
                            const char *value);
/* Joins the option's allowed words into TEXT, as in "a, b or c".  BETWEEN is
 * the separator, except that LAST comes before the last word.
 */
void option_join_words (const struct conf_option *option, const char *between,
                        const char *last, char text[OPTION_WORDS_TEXT]);

/* -------------------------------------------------------------- a table */

/* Fill the struct TARGET, which the caller has set to zeros.  options_begin
 * sets the defaults of TYPE_WORD, for which zero is a value.  options_set sets
 * one option.  After the last one, call options_complete: it checks the
 * dependencies between options ("needs"), and sets the other defaults.  These
 * two return 0, or -1 with a message in ERROR.
 */
void options_begin (const struct option_table *table, void *target);
int options_set (const struct option_table *table, void *target,
                 const char *name, const char *value, char error[OPTION_ERROR]);
int options_complete (const struct option_table *table, void *target,
                      char error[OPTION_ERROR]);
/* Frees the values of the string options in TARGET. */
void options_free (const struct option_table *table, void *target);

/* Returns the default of an option that is a number. */
uint64_t options_default (const struct option_table *table, const char *name);

/* Finds the option in TABLE whose name, with PREFIX prepended, is most similar
 * to NAME, and writes it to MEANT.  Returns false if none is similar.
 */
bool options_suggest (const struct option_table *table, const char *prefix,
                      const char *name, char meant[OPTION_ERROR]);

/* Writes the options as --help prints them. */
void options_print_help (const struct option_table *table,
                         char help[OPTIONS_HELP]);

#endif /* DUET_OPTIONS_H */
