/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * run.h: runs other programs on this host.
 */
#ifndef DUET_DUETCTL_RUN_H
#define DUET_DUETCTL_RUN_H

#include <stdint.h>
#include <sys/types.h>

#include "base/lists.h"

enum {
  RUN_FAILED = 254,   /* the program did not start, or a signal has ended it */
  RUN_TIMEOUT = 253,  /* the program was ended at its time limit */
  RUN_REJECTED = 252, /* see run_for_lines */
};

/* A list of words that ends with NULL. */
#define WORDS(...) ((const char *const[]){ __VA_ARGS__, NULL })

enum run_output { RUN_ALL, RUN_ERRORS, RUN_SILENT };

/* Runs the program WORDS, a list that ends with NULL.  Returns its exit status,
 * or one of the values above after printing an error.
 */
int run_program (const char *const *words);
/* Like run_program, but discards the output. */
int run_quietly (const char *const *words);
/* Like run_program, with a time limit and without standard input. */
int run_limited (const char *const *words, enum run_output output,
                 uint64_t limit_ms);
/* Like run_limited, for work of any length.  The program is ended if it uses no
 * processor time for IDLE_MS.
 */
int run_while_working (const char *const *words, enum run_output output,
                       uint64_t idle_ms);
/* Runs a program whose output can be too large to keep, and passes each line to
 * ACCEPT.  The program is ended if ACCEPT returns false, which results in
 * RUN_REJECTED, or if it prints nothing for IDLE_MS.
 */
int run_for_lines (const char *const *words,
                   bool (*accept) (char *line, void *argument), void *argument,
                   uint64_t idle_ms);
/* Like run_limited, but the program reads the open file INPUT. */
int run_with_input (const char *const *words, int input, uint64_t limit_ms);
/* Starts a program that reads and writes SOCKET.  Its error output goes to
 * ERRORS, unless that is -1.  The caller waits for the process.  Returns its
 * id, or -1 after printing an error.
 */
pid_t run_start (const char *const *words, int socket, int errors);
/* Runs a program, and parses its OUTPUT.  A LIMIT_MS of 0 is none.  Returns
 * false if it has failed, or has printed no JSON.
 */
bool run_for_struct (const char *const *words, uint64_t limit_ms,
                     struct schema_ref output);
/* Runs a program with the standard input INPUT.  Returns its output, which the
 * caller frees, or NULL after an error.  IS_QUIET discards its error messages.
 */
char *run_capture (const char *const *words, const char *input, bool is_quiet,
                   uint64_t limit_ms);
/* The two halves of run_capture, for programs that run at the same time. */
struct run_capture {
  pid_t child; /* not positive: no program was started */
  int output;
  uint64_t limit_ms;
};
struct run_capture run_capture_start (const char *const *words,
                                      const char *input, bool is_quiet,
                                      uint64_t limit_ms);
char *run_capture_end (struct run_capture capture);
/* The same, and sets *STATUS as run_program does. */
char *run_capture_result (struct run_capture capture, int *status);
/* Like run_capture, but the output is made printable. */
char *run_for_text (const char *const *words, const char *input,
                    uint64_t limit_ms);

/* From now on, ctrl-C, SIGTERM and SIGHUP end the child process, but not
 * duetctl.
 */
void run_catch_signals (void);
/* After MS, programs are ended, and duetctl counts as interrupted.  0 removes
 * the limit.
 */
void run_set_timeout (uint64_t ms);
bool run_timed_out (void);
bool run_was_interrupted (void);
/* From now on, SIGINT, SIGTERM and SIGHUP end duetctl at once. */
void run_release_signals (void);
void run_sleep_ms (uint64_t ms);

#endif /* DUET_DUETCTL_RUN_H */
