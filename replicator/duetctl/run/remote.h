/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * remote.h: runs duetctl or a script on another host.  Work that is no public
 * command is a request (request.h).
 *
 * PEER_VIA is the program that connects, with its options, such as "ssh".  Each
 * word arrives as it is, whatever characters it has.
 */
#ifndef DUET_DUETCTL_REMOTE_H
#define DUET_DUETCTL_REMOTE_H

#include "conf/conf.h"
#include "run.h"

/* Returns peer-via= of pair.conf.  Returns NULL if it is not set, or if the
 * other host has started this duetctl.
 */
const char *remote_default_via (void);

/* Has the duetctl of another host started this one? */
bool remote_is_called (void);

enum peer_answer {
  PEER_READY,
  PEER_AWAY,    /* the host has no power or no network */
  PEER_REFUSES, /* ssh or duetctl has failed; a message was printed */
};

/* Refuses a call from a retired host, or one that is meant for another host.
 * Returns false after printing an error.
 */
bool remote_check_caller (void);
/* A command that surveys the hosts checks their ids itself, and may change
 * them.
 */
void remote_accept_any_id (bool accepts);
/* While FINDS is true, ssh accepts a recorded host at a new address, if it has
 * the key that is known for its name.  peer-via= must be ssh.
 */
void remote_find_keys_by_name (bool finds);
/* While RETRIES is true, a duetctl on another host whose node is no longer the
 * primary prints no error, and ends with REMOTE_NOT_PRIMARY.
 */
enum { REMOTE_NOT_PRIMARY = 75 };
void remote_offer_retry (bool retries);
/* Has the calling host made that offer?  Call this only once. */
bool remote_caller_retries (void);
/* From now on, DESTINATION replaces the addresses of the other node. */
void remote_pin (const char *destination);

/* Can duetctl run on NODE?  A command asks each node only once. */
enum peer_answer remote_reach (const char *peer_via,
                               const struct conf_node *node);

enum { PEER_LOST = 255 }; /* exit status of ssh if the connection fails */

/* Does a login work in time?  A hung host still has an open port.  NODE may be
 * NULL.
 */
bool remote_answers (const char *peer_via, const struct conf_node *node);
/* Runs duetctl with WORDS on NODE.  Returns its exit status, or PEER_LOST. */
int remote_run (const char *peer_via, const struct conf_node *node,
                const char *const *words);
/* Like remote_run, but discards the output. */
int remote_run_quietly (const char *peer_via, const struct conf_node *node,
                        const char *const *words);
/* Like remote_run, but parses the output.  Returns false if there is no ANSWER.
 */
bool remote_ask (const char *peer_via, const struct conf_node *node,
                 const char *const *words, struct schema_ref answer);
/* The same, but discards error messages. */
bool remote_ask_quietly (const char *peer_via, const struct conf_node *node,
                         const char *const *words, struct schema_ref answer);
/* The two halves of remote_ask, for request.c.  INPUT is the standard input.
 * A query is as remote_ask_quietly.  Another call has the time limit of
 * remote_run.  *STATUS gets the exit status.
 */
struct run_capture remote_call_start (const char *peer_via,
                                      const struct conf_node *node,
                                      const char *const *words,
                                      const char *input, bool is_query);
bool remote_call_end (struct run_capture call, struct schema_ref answer,
                      int *status);
/* Returns the command line that runs duetctl with WORDS on NODE, or NULL after
 * printing an error.  It is valid until the next call of a function here.
 */
const char *const *remote_command (const char *via,
                                   const struct conf_node *node,
                                   const char *const *words);
/* Returns a name for the local end of a tunnel to PATH on NODE.  The file is
 * deleted when duetctl ends.  The caller frees the result.
 */
char *remote_tunnel_path (const struct conf_node *node, const char *path,
                          const char *suffix);
/* Lets ssh forward a socket of this machine to the socket PATH on NODE, as long
 * as the shared login lasts.  Returns its path, which the caller frees, or
 * NULL.
 */
char *remote_tunnel (const char *peer_via, const struct conf_node *node,
                     const char *path);
/* Like remote_run, with the user's standard input.  It waits as long as the
 * other host answers ssh's keepalives.
 */
int remote_forward (const char *peer_via, const struct conf_node *node,
                    const char *const *words);

/* Like run_start, for duetctl at the ssh destination HOST.  OPTIONS are for
 * ssh, and may be NULL.  The output can begin with the text of a login script.
 */
pid_t remote_start (const char *const *options, const char *host,
                    const char *const *words, int socket, int errors);

/* A machine on which scripts run.  It need not have duet. */
struct remote_target {
  const char *via;              /* NULL: this machine */
  const struct conf_node *node; /* NULL: ssh's DESTINATION */
  const char *destination;
  unsigned port; /* for DESTINATION; 0: the default */
  bool is_quiet; /* error messages are discarded */
};

/* Starts the bash SCRIPT with at most twelve arguments WORDS. */
struct run_capture remote_script_start (const struct remote_target *target,
                                        const char *script,
                                        const char *const *words,
                                        uint64_t limit_ms);
/* Returns its printable output, which the caller frees, or NULL after an error.
 */
char *remote_script_end (struct run_capture script);
#define remote_script(...) remote_script_end (remote_script_start (__VA_ARGS__))
/* Like run_start, for "bash -c WORDS" on another machine. */
pid_t remote_start_bash (const struct remote_target *target,
                         const char *const *words, int socket);
/* Can FROM log in at ADDRESS as duet's units do, without a terminal or an
 * agent?
 */
bool remote_test_login (const struct remote_target *from, const char *address,
                        unsigned port);
/* Finds the ADDRESS that ssh uses for HOST.  Returns the port, or 0 after an
 * error.
 */
unsigned remote_resolve (const char *peer_via, const char *host,
                         char address[CONF_HOST]);

#endif /* DUET_DUETCTL_REMOTE_H */
