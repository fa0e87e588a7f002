/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * logins.h: decides about the lines of root's authorized_keys.  These functions
 * are pure.
 */
#ifndef DUET_DUETCTL_DECIDE_LOGINS_H
#define DUET_DUETCTL_DECIDE_LOGINS_H

/* The texts point into the line. */
struct authorized_key {
  const char *key;  /* in base64 */
  const char *host; /* from the comment root@HOST, without its domain; or "" */
};

/* Returns false unless LINE lets its key run any command.  Changes LINE. */
bool logins_parse_line (char *line, struct authorized_key *parsed);

/* The machine of a mirror, as it would be without the keys of its source. */
struct logins_facts {
  bool has_other_key;    /* for root, and not the machine's own */
  bool accepts_password; /* sshd accepts that of root */
  bool has_sudoer;
  bool is_witness;
  bool is_partner; /* it shares a pair or cluster with a host of the source */
};

/* Returns why the source must keep root's login there, or NULL. */
const char *logins_why_needed (const struct logins_facts *facts);

#endif /* DUET_DUETCTL_DECIDE_LOGINS_H */
