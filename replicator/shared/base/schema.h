/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * schema.h: converts between JSON and plain structs.  The table NAME_schema
 * describes the format of struct NAME.
 *
 * The input may be anything.  A value that is missing or has another type
 * becomes 0, false, "" or an empty vector.  A parsed struct owns its texts and
 * vectors.  A struct that is only rendered may borrow them, and a text may be
 * NULL there.  Rendering makes each text printable UTF-8.
 */
#ifndef DUET_SCHEMA_H
#define DUET_SCHEMA_H

#include <stdint.h>

#include "vector.h"

enum schema_kind {
  SCHEMA_FLAG,    /* bool */
  SCHEMA_NULL,    /* bool: the value is null */
  SCHEMA_NUMBER,  /* unsigned, or uint64_t up to INT64_MAX */
  SCHEMA_BITS,    /* int64_t, or any uint64_t stored as a signed number */
  SCHEMA_ID,      /* uint64_t, stored as 16 hexadecimal digits; 0 is empty */
  SCHEMA_CHOICE,  /* an enum, stored by name; 0 has no name */
  SCHEMA_CHARS,   /* an array of char; a longer text is cut */
  SCHEMA_TEXT,    /* const char * */
  SCHEMA_CONTENT, /* the same for a file: its control characters stay */
  SCHEMA_RAW,     /* const char *: any value as text, to pass on; or NULL */
  SCHEMA_SOURCE,  /* the same for the enclosing object, which is rendered so */
  SCHEMA_EXISTS,  /* bool: the enclosing object exists */
  SCHEMA_UNKNOWN, /* const char *: the other keys of that object, as text */
  SCHEMA_OBJECT,  /* a struct, with a key for each field */
  SCHEMA_TUPLE,   /* a struct, stored as an array of its fields */
  SCHEMA_EITHER,  /* a struct, stored as its first field that is not empty */
  SCHEMA_LIST,    /* a vector */
  /* A vector that is stored as an object.  Its items are tuples (text, value),
   * or objects that begin with a FIELD_KEY.
   */
  SCHEMA_MAP,
  /* An array, stored as a list.  A longer list is cut.  A NULL text ends it. */
  SCHEMA_ARRAY,
  SCHEMA_POINTER, /* to an item on the heap */
  SCHEMA_CUSTOM,  /* see schema-json.h */
};

struct schema {
  enum schema_kind kind;
  size_t size;
  const struct schema_field *fields; /* the last one has no type */
  const struct schema *item;
  const char *const *names; /* of the choices from 1 on; ends with NULL */
  const struct schema_codec *codec;
  /* Sets the members that follow from the parsed ones.  They own nothing. */
  void (*derive) (void *at);
};

struct schema_field {
  const char *key;
  size_t offset;
  const struct schema *type;
  /* An empty value is left out, unless one of these two is set. */
  bool always, or_null;
  bool keeps_null; /* a missing text is NULL, and "" does not count as empty */
  bool is_inline;  /* see FIELD_INLINE */
  bool is_hidden;  /* it is only freed, and neither parsed nor rendered */
  size_t flag;     /* see KNOWN_IF */
  /* The input is invalid without this field, or if its text fails the check. */
  bool is_needed;
  bool (*check) (const char *text);
};

/* A struct with its table.  NO_STRUCT stands for no value. */
struct schema_ref {
  const struct schema *type;
  void *at;
};

#define AS(name, pointer) \
  ((struct schema_ref){   \
    &name##_schema,       \
    (void *) (true ? (pointer) : (const struct name *) NULL) })
#define NO_STRUCT ((struct schema_ref){ NULL, NULL })

/* These replace the fields of TO, which is zeroed or owns its content.  TEXT
 * may be NULL.  schema_read returns false if it is no JSON, and
 * schema_read_valid also if the table finds it invalid.
 */
bool schema_read (struct schema_ref to, const char *text);
bool schema_read_valid (struct schema_ref to, const char *text);
/* Like schema_read, for a message that goes into both structs. */
bool schema_load (struct schema_ref to, struct schema_ref also,
                  const char *text, size_t length);
/* Like schema_read, for the content of a file. */
bool schema_read_file (struct schema_ref to, const char *path);
/* The same for the last object, array or "false" among other TEXT. */
bool schema_read_last (struct schema_ref to, const char *text);
/* Replaces TO by a copy of FROM, or by the fields that have the same keys. */
void schema_copy (struct schema_ref to, struct schema_ref from);
/* Returns compact text, which the caller frees, or NULL if the object does not
 * exist.
 */
char *schema_dump (struct schema_ref from);
/* The same for people, with lines that INDENT spaces begin. */
char *schema_dump_lines (struct schema_ref from, unsigned indent);
size_t schema_dump_size (struct schema_ref from);
bool schema_equal (struct schema_ref a, struct schema_ref b);
/* Frees and zeroes the fields that the table names. */
void schema_clear (struct schema_ref ref);

/* Declares the table of struct NAME, and these functions:
 *
 *   NAME_set (TO, FROM)  replaces *TO by a copy of *FROM
 *   NAME_clear (AT)      frees the content
 */
#define SCHEMA_DECLARE(name)                                               \
  extern const struct schema name##_schema;                                \
  [[maybe_unused]] static inline void name##_set (struct name *to,         \
                                                  const struct name *from) \
  {                                                                        \
    schema_copy (AS (name, to), AS (name, from));                          \
  }                                                                        \
  [[maybe_unused]] static inline void name##_clear (struct name *at)       \
  {                                                                        \
    schema_clear (AS (name, at));                                          \
  }                                                                        \
  extern const struct schema name##_schema

/* Declares a struct NAME whose content is freed at the end of its scope. */
#define AUTO(name, variable) \
  __attribute__ ((cleanup (name##_clear))) struct name variable

/* ----------------------------------------------------------------- tables */

/* Define the table of struct NAME.  HOW is OBJECT, TUPLE or EITHER for a struct
 * with these fields, and LIST or MAP for a vector of struct OF.
 */
#define SCHEMA_STRUCT(name, how, ...)                                         \
  const struct schema name##_schema = {                                       \
    .kind = SCHEMA_##how,                                                     \
    .size = sizeof (struct name),                                             \
    .fields = (const struct schema_field[]){ __VA_ARGS__, { .type = NULL } }, \
  }
/* An OBJECT with the function "derive". */
#define SCHEMA_DERIVED(name, function, ...)                                   \
  const struct schema name##_schema = {                                       \
    .kind = SCHEMA_OBJECT,                                                    \
    .size = sizeof (struct name),                                             \
    .fields = (const struct schema_field[]){ __VA_ARGS__, { .type = NULL } }, \
    .derive = function,                                                       \
  }
#define SCHEMA_VECTOR(name, how, of)                                  \
  const struct schema name##_schema = { .kind = SCHEMA_##how,         \
                                        .size = sizeof (struct name), \
                                        .item = &of##_schema }

/* The fields.  SELF must be defined as the name of their struct.  TEXT is the
 * key, or NULL in a tuple.  Further arguments set struct schema_field.
 */
#define SCHEMA_MEMBER(member) (((struct SELF *) NULL)->member)
#define FIELD_AS(how, member, text, ...)                                     \
  {                                                                          \
    .key = text, .offset = offsetof (struct SELF, member),                   \
    .type = &(const struct schema){ .kind = how,                             \
                                    .size = sizeof SCHEMA_MEMBER (member) }, \
    __VA_ARGS__                                                              \
  }
/* clang-format off */
/* A flag, a number or a text. */
#define FIELD(member, text, ...)                                        \
  FIELD_AS (_Generic (&SCHEMA_MEMBER (member),                          \
                      bool *: SCHEMA_FLAG, uint64_t *: SCHEMA_NUMBER,   \
                      unsigned *: SCHEMA_NUMBER,                        \
                      int64_t *: SCHEMA_BITS,                           \
                      const char **: SCHEMA_TEXT,                       \
                      char (*)[]: SCHEMA_CHARS),                        \
            member, text, __VA_ARGS__)
/* A struct or vector NAME. */
#define FIELD_OF(name, member, text, ...)                                   \
  { .key = text, .offset = offsetof (struct SELF, member),                  \
    .type = _Generic (SCHEMA_MEMBER (member), struct name: &name##_schema), \
    __VA_ARGS__ }
/* An array whose items have the kind HOW. */
#define FIELD_ARRAY(how, member, text, ...)                           \
  { .key = text, .offset = offsetof (struct SELF, member),            \
    .type = &(const struct schema){                                   \
      .kind = SCHEMA_ARRAY, .size = sizeof SCHEMA_MEMBER (member),    \
      .item = &(const struct schema){                                 \
        .kind = how, .size = sizeof *SCHEMA_MEMBER (member) } },      \
    __VA_ARGS__ }
/* clang-format on */
#define FIELD_ID(member, ...)  FIELD_AS (SCHEMA_ID, member, __VA_ARGS__)
#define FIELD_RAW(member, ...) FIELD_AS (SCHEMA_RAW, member, __VA_ARGS__)
#define FIELD_CONTENT(member, ...) \
  FIELD_AS (SCHEMA_CONTENT, member, __VA_ARGS__)
/* A struct NAME whose keys are in the enclosing object. */
#define FIELD_INLINE(name, member) \
  FIELD_OF (name, member, NULL, .is_inline = true)
/* The key of an item of a MAP: a text, or an array of char. */
#define FIELD_KEY(member)     FIELD (member, NULL)
#define FIELD_SOURCE(member)  FIELD_AS (SCHEMA_SOURCE, member, NULL)
#define FIELD_EXISTS(member)  FIELD_AS (SCHEMA_EXISTS, member, NULL)
#define FIELD_UNKNOWN(member) FIELD_AS (SCHEMA_UNKNOWN, member, NULL)
/* The bool MEMBER tells whether the field has a value, even an empty one. */
#define KNOWN_IF(member)      .flag = offsetof (struct SELF, member) + 1

#endif /* DUET_SCHEMA_H */
