/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * line.h: the connection between the sites.  A message is a JSON object with an
 * optional payload.  After an error, the line is lost, and all calls fail.
 */
#ifndef DUET_DUETCTL_LINE_H
#define DUET_DUETCTL_LINE_H

#include "message.h"
#include "mirror.h"
#include "duetctl/run/request.h"

enum { LINE_PAYLOAD = 1024 * 1024 }; /* longest payload */

enum { ROUND_PROTOCOL = 1 };

/* The handshake tells the receiver which round the source asks for. */
enum round_mode {
  ROUND_SURVEY,    /* only list the volumes */
  ROUND_SCHEDULED, /* the groups that are due */
  ROUND_NOW,       /* all groups */
  ROUND_VERIFY,    /* all groups, followed by a comparison of all data */
  ROUND_MODES
};

struct line;

struct line_payload {
  const uint8_t *bytes;
  size_t length;
};

/* Sends the request ID for the mirror NAME to HOST.  OPTIONS are for ssh.  If
 * they are NULL, the user may type a password, and sees all messages.
 */
struct line *line_connect (const char *const *options, const char *host,
                           enum request_id id, const char *name);
/* Uses standard input and output.  Other output then goes to standard error. */
struct line *line_accept (void);
void line_close (struct line **at);
#define line_auto_t struct line __attribute__ ((cleanup (line_close)))

/* Limits the bytes per second that this side sends.  0 means no limit. */
void line_set_rate (struct line *line, uint64_t rate);
/* While the line sends or waits, MUST_END is called every second.  If it prints
 * an error and returns true, the line is lost.  MUST_END may be NULL.
 */
void line_set_guard (struct line *line, bool (*must_end) (void *opaque),
                     void *opaque);
/* Has the other side sent anything?  If not, the login may have failed. */
bool line_has_begun (const struct line *line);
bool line_is_lost (const struct line *line);
/* Ends the line, because the other side has broken the protocol. */
bool line_refuse (struct line *line, const char *what);

/* PAYLOAD may be NULL. */
bool line_send (struct line *line, struct schema_ref message,
                const struct line_payload *payload);
/* Waits for a message, and parses it like schema_read.  PAYLOAD may be NULL,
 * and is valid until the next call.  A refusal is a failure that leaves the
 * line usable.  After any failure, MESSAGE is empty.
 */
bool line_receive (struct line *line, struct schema_ref message,
                   struct line_payload *payload);
/* Sends REQUEST, and receives the ANSWER, which may be NO_STRUCT. */
bool line_call (struct line *line, const struct message_request *request,
                struct schema_ref answer);
/* The same with the fields of the request. */
#define line_ask(line, answer, ...) \
  line_call (line, &(struct message_request){ __VA_ARGS__ }, answer)
/* Refuses the last request. */
bool line_send_error (struct line *line, const char *text);
bool line_send_handshake (struct line *line, enum round_mode mode);
/* Reads the first message.  Returns ROUND_MODES after printing an error. */
enum round_mode line_receive_handshake (struct line *line);

/* ---------------------------------------------------------------- access.c */

/* Returns the private key of the mirror NAME, and sets *PUBLIC_KEY.  The caller
 * frees both.  Creates the key if there is none.  With RENEWS, returns a new
 * one for access_save.
 */
char *access_key (const char *name, bool renews, const char **public_key);
/* Returns the id of the host that was retired last, or "". */
const char *access_last_retired (char id[ID_TEXT]);
/* Can a retired host of this source have the private key of the mirror NAME? */
bool access_is_exposed (const char *name,
                        const struct mirror_settings *settings);
/* Lets PUBLIC_KEY log in to this machine.  NULL removes the mirror's key. */
bool access_authorize (const char *name, const char *public_key);
/* Returns the ssh host keys of this machine. */
struct strings access_host_keys (void);
VECTOR (access_keys, struct strings); /* those of each host */
bool access_save (const char *name, const char *private_key,
                  struct access_keys host_keys);
/* Removes the key from this machine, whichever side it is. */
bool access_remove (const char *name);

bool access_check_host (const char *host);
#define access_count_hosts(mirror) ((mirror)->settings.hosts.count)
/* Connects to host number I of the mirror's settings. */
struct line *access_connect (const struct mirror *mirror, size_t i);

#endif /* DUET_DUETCTL_LINE_H */
