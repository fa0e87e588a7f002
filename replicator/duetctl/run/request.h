/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * request.h: sends a request of request-table.h to another host, where it is
 * the command "duetctl request NAME".  commands/answers.c answers it.
 *
 * VIA is as PEER_VIA in remote.h.  ARGUMENT has the type that the table names,
 * or is NO_STRUCT if the request needs none.
 */
#ifndef DUET_DUETCTL_REQUEST_H
#define DUET_DUETCTL_REQUEST_H

#include "duetctl/record/cluster-record.h"
#include "remote.h"

#define REQUEST_COMMAND "request"

enum request_id {
#define ROW(id, ...) REQ_##id,
#include "request-table.h"
  REQ_COUNT
};

enum request_way {
  /* The argument is the standard input, so it may contain secrets. */
  WAY_JSON,  /* the answer is JSON */
  WAY_QUERY, /* the same with a short time limit, and without error messages */
  /* The argument is a word of the command line. */
  WAY_STATUS, /* the answer is the exit status; the user sees the output */
  WAY_SILENT, /* the same without output */
  WAY_STREAM, /* both sides talk until one of them ends */
};

struct request_row {
  const char *name;
  enum request_way way;
  const char *old_words; /* NULL: 0.8 refuses the request */
};

extern const struct request_row request_rows[REQ_COUNT];

/* ---------------------------------------------------------------- arguments */

/* Release 0.8 compares the whole object, so it must not get further keys. */
struct request_etcd {
  bool exists;
  const char *ca; /* may be NULL */
  const char *urls;
};

/* For the requests of a cluster, and a notice.  Each uses only some fields. */
struct request {
  enum request_id id;                /* for calls_ask; it is not sent */
  const char *volume, *state, *kind; /* a notice, which also has a "host" */
  const char *key;                   /* of a volume; may be NULL */
  uint64_t offset;                   /* "scan" */
  uint64_t serial, paused;           /* of a move */
  struct cluster_hosts logins;       /* "join" */
  struct cluster_record record;      /* "follow" */
  /* "newer-files": what the host that asks has at present. */
  const char *host;
  struct request_etcd etcd;
  uint64_t host_count, revision;
  bool has_revision;
};

/* The volume, pool or mirror that a request is about. */
struct request_subject {
  const char *name;
};

#define SUBJECT(name) AS (request_subject, &(struct request_subject){ name })

SCHEMA_DECLARE (request_etcd);
SCHEMA_DECLARE (request);
SCHEMA_DECLARE (request_subject);

/* ------------------------------------------------------------------ sending */

/* Returns false after printing an error if NODE has a release that refuses the
 * requests without words of 0.8.  Call this before the first change.
 */
bool request_check_release (const char *via, const struct conf_node *node);
/* Like remote_reach, with that check. */
enum peer_answer request_reach (const char *via, const struct conf_node *node);
/* Says that HOST needs the upgrade. */
void request_report_release (const char *host);

/* For WAY_STATUS and WAY_SILENT.  Returns the exit status, or PEER_LOST. */
int request_run (const char *via, const struct conf_node *node,
                 enum request_id id, struct schema_ref argument);

/* For WAY_JSON and WAY_QUERY.  NODE is NULL for this host.  Returns false if
 * there is no ANSWER.
 */
bool request_ask (const char *via, const struct conf_node *node,
                  enum request_id id, struct schema_ref argument,
                  struct schema_ref answer);
/* The two halves of request_ask, for calls that run at the same time. */
struct request_call {
  struct run_capture program; /* the caller may change its time limit */
  enum request_id id;
  const struct conf_node *node;
  bool is_unknown; /* after the end: NODE needs the upgrade */
};
struct request_call request_start (const char *via,
                                   const struct conf_node *node,
                                   enum request_id id,
                                   struct schema_ref argument);
/* CALL may be zeroed. */
bool request_end (struct request_call *call, struct schema_ref answer);

/* For WAY_STREAM.  Like run_start.  NODE is NULL for this host. */
pid_t request_open (const char *via, const struct conf_node *node,
                    enum request_id id, struct schema_ref argument, int socket,
                    int errors);

/* Returns duetctl's arguments, for a script or another site.  They are valid
 * until the next call of a function here.
 */
const char *const *request_words (enum request_id id,
                                  struct schema_ref argument);

#endif /* DUET_DUETCTL_REQUEST_H */
