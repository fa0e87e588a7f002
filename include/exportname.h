/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * exportname.h: the information that a proxy and a node exchange over NBD.
 *
 * The proxy opens an export whose name contains its client id, its session
 * number and the newest generation that has served it.  The node answers with
 * the description of the export.  Both are text, so any NBD program can show
 * them.
 *
 *   duet/1:<client>:<session>:<epoch>.<id>[:unreachable][:idle]
 *          :turn=<turn>[:take|:fence|:release][:host=<host>]
 *          [:defers][:writing][:vouches][:backlog]
 *   duet/1 state=<word> generation=<epoch>.<id> node=<node> size=<bytes>
 *          primary=<address or -> [durability=flush boot=<boot>]
 *          [flushed=<boot>] [parallel]
 *          knows-idle [knows-writer] [volume=<volume>] [newest=<session>]
 *          [rival=away|rival=running] [write-back=offered|write-back=granted]
 *          turn=<turn> [held=<turn> [holder=<host>] since=<s since 1970>]
 *          [fenced] [discarded=unwritten|discarded=lost] [pending]
 *          [why=<reason>]
 *
 * "rollback/NAME" is the volume during a rollback to this snapshot.  Only the
 * program that does the rollback may open it, and no other client is served.
 *
 * "snapshot/NAME" is a snapshot.  Any client may read it from any node that has
 * the snapshot.  In "snapshot/NAME/OLD", ranges that were not written since the
 * snapshot OLD are holes that do not count as zeros.  The description is
 *
 *   duet/1 snapshot=<name> id=<id> made=<ms since 1970> [since=<id of OLD>]
 *
 * If the list of changes is void, all ranges count as written, and the
 * description ends with " changes=void".
 *
 * A proxy without clients sends "idle".  Then it does not prevent a rollback.
 * With clients=one, it cannot make a node serve alone.  A proxy of 0.8 needs
 * the word "knows-idle" for that.
 *
 * With clients=one, the nodes assign each client a "turn": a fencing token that
 * is higher than all earlier ones.  A client that writes becomes the volume's
 * holder, until a client with a newer turn writes.  A proxy keeps its turn as
 * long as at least one program is using the proxy.  The proxy sends its turn in
 * the export name, or 0 to request a new one.  The description contains the
 * turn that the node assigned.  With clients=any, the turn is 0.
 *
 * A proxy sends "defers", "writing", "vouches" and "backlog" only to a node
 * that has "knows-writer", or whose description it has not seen yet.
 *
 * <client>, <id>, <node>, <volume> and <boot> have 16 hexadecimal digits in
 * lower case.  <session>, <turn>, <epoch> and <bytes> are decimal without
 * leading zeros.  A <host> has letters, digits, dots, hyphens and underscores.
 * The generation 0.0000000000000000 means none.  A name that does not begin
 * with "duet/" is that of a client without a proxy.
 *
 * If a client was refused, it can request the list of exports on the same
 * connection.  The description then contains why=.  Its <reason> is a sentence
 * in which each space is replaced by _.  If the client's session number was too
 * low, the description also contains newest=, the highest session number that
 * the node has seen from this client.  discarded= tells the proxy to forget the
 * generation that it has sent (enum gen_fate).  "pending" means that a request
 * to take or release the volume may still take effect.
 *
 * These functions make no system call and allocate no memory.
 */
#ifndef DUET_EXPORTNAME_H
#define DUET_EXPORTNAME_H

#include <stdint.h>

#include "format/generation.h"

enum {
  EXPORTNAME_MAX = 224,         /* longest name, with its zero byte */
  EXPORTNAME_HOST_MAX = 32,     /* longest host name, with its zero byte */
  EXPORTNAME_STATE_MAX = 16,    /* longest state word, with zero byte */
  EXPORTNAME_ADDRESS_MAX = 300, /* longest address, with zero byte */
  EXPORTNAME_WHY_MAX = 400,     /* longest reason, with its zero byte */
  EXPORTNAME_DESCRIPTION_MAX = 1280,
};

/* With clients=one: whether and when the connecting client becomes the holder,
 * which is the only client that may write.
 */
enum export_claim {
  EXPORT_CLAIM_WRITES, /* becomes the holder with its first write */
  EXPORT_CLAIM_TAKE,   /* becomes the holder at once */
  /* Becomes the holder at once, and declares that the host of the previous
   * holder is switched off.
   */
  EXPORT_CLAIM_FENCE,
  /* Gives up the right to write.  Clients that were fenced stay fenced. */
  EXPORT_CLAIM_RELEASE,
};

/* With clients=one: the holder's writing program, as seen by another client. */
enum export_rival {
  EXPORT_RIVAL_NONE, /* there is none, so the client's writes are accepted */
  EXPORT_RIVAL_AWAY, /* it is silent, but may still reconnect */
  EXPORT_RIVAL_RUNS, /* it is connected, and its host answers */
};

/* May the proxy answer writes before the node has them? */
enum export_write_back {
  EXPORT_WRITE_THROUGH,      /* no: the node has write-back=no */
  EXPORT_WRITE_BACK_OFFERED, /* not in this session */
  /* Yes.  On the local socket, a flush also covers the writes that were sent
   * before it, if they succeed.
   */
  EXPORT_WRITE_BACK_GRANTED,
};

/* A second writer waits this long for a running one, and is then refused. */
enum { EXPORT_RIVAL_WAIT_MS = 5000 };

/* The fields that a proxy sends in the export name. */
struct export_ask {
  uint64_t client;  /* never 0 */
  uint64_t session; /* numbered from 1 */
  /* Newest generation that has served the proxy; epoch 0: none. */
  struct gen_id shown;
  bool unreachable; /* the proxy cannot reach the primary */
  bool idle;        /* the proxy has no client */
  uint64_t turn;    /* the proxy's fencing token; 0 requests a new one */
  enum export_claim claim;
  char host[EXPORTNAME_HOST_MAX]; /* host of the proxy; empty: unknown */
  /* Neither a write nor "take" may replace a holder whose writer is running. */
  bool defers;
  bool writing; /* a program writes through the proxy, or may reconnect */
  bool vouches; /* a node has served the proxy since its machine has booted */
  bool backlog; /* the proxy has answered writes that no node has answered */
};

enum exportname_kind {
  EXPORTNAME_PLAIN, /* a client without a proxy */
  EXPORTNAME_PROXY, /* a proxy; "ask" is set */
  EXPORTNAME_BAD,   /* begins with "duet/", but cannot be parsed */
};

/* The description of a node. */
struct export_description {
  char state[EXPORTNAME_STATE_MAX]; /* from core_state_name */
  struct gen_id generation;
  uint64_t node;
  uint64_t size_bytes;
  char primary[EXPORTNAME_ADDRESS_MAX]; /* empty if it is unknown */
  bool cached;                          /* the node has durability=flush */
  /* A random id that changes at each start of the node, and when a resync
   * overwrites its copy.  0 if "cached" is false.
   */
  uint64_t boot;
  /* After a switchover: the former primary's "boot".  All writes that were
   * acknowledged with that id are durable.  Otherwise 0.
   */
  uint64_t flushed;
  /* True if the node processes several requests of one connection concurrently.
   * The proxy can then batch its requests on fewer connections, which saves CPU
   * time on the node.
   */
  bool parallel;
  /* A proxy may send "defers", "writing", "vouches" and "backlog". */
  bool knows_writer;
  enum export_rival rival; /* only for a proxy that has sent "defers" */
  enum export_write_back write_back;
  uint64_t volume; /* 0: unknown */
  /* The highest session number that the node has seen from this client.  0
   * unless the client was refused for sending a lower number.
   */
  uint64_t newest;
  /* Set by the parser.  If false, the node is too old for a proxy. */
  bool has_turn;
  uint64_t turn; /* fencing token of this connection; 0: none */
  /* Fencing token of the holder, which is the only client that may write.  0 if
   * the volume never had a holder.
   */
  uint64_t held;
  /* Host of the client that may write.  Empty if the host is unknown, or if
   * there is no such client.
   */
  char holder[EXPORTNAME_HOST_MAX];
  uint64_t since; /* that client's first write, in seconds since 1970 */
  /* The client is refused permanently, because a client with a newer fencing
   * token took over the volume.
   */
  bool fenced;
  enum gen_fate fate; /* of the generation that the refused proxy has sent */
  bool pending;       /* the refused take or release may still take effect */
  char why[EXPORTNAME_WHY_MAX]; /* why the client was refused, or empty */
};

/* Writes the export name for ASK to TEXT, which must have room for
 * EXPORTNAME_MAX bytes.
 */
void exportname_format (const struct export_ask *ask, char *text);

/* Parses a name.  Sets ASK only for EXPORTNAME_PROXY. */
enum exportname_kind exportname_parse (const char *name,
                                       struct export_ask *ask);

/* Converts NAME to a host name that is valid in an export name. A long name is
 * truncated, and invalid characters are replaced by hyphens.
 */
void exportname_set_host (char host[EXPORTNAME_HOST_MAX], const char *name);

/* Export names by which duetctl sends a command to a proxy.  The result is in
 * the description: state=done, or state=refused and why=.
 */
#define EXPORTNAME_TAKE     "duet/take"
/* The same, unless a program on another host is writing. */
#define EXPORTNAME_TRY      "duet/try"
#define EXPORTNAME_FENCE    "duet/fence"
#define EXPORTNAME_RELEASE  "duet/release"
/* Announces a live migration to the proxy's host. */
#define EXPORTNAME_INCOMING "duet/incoming"
/* Asks a proxy to exit if it has no other client, and systemd has its socket.
 */
#define EXPORTNAME_EXIT     "duet/exit"
/* Asks a proxy whether requests wait too long.  If so, why= has the problem. */
#define EXPORTNAME_STALLS   "duet/stalls"
/* The same for writes with an early answer that fail, or were lost. */
#define EXPORTNAME_UNSTORED "duet/unstored"
/* Asks a proxy for its totals.  why= has numbers with commas between them: the
 * count, the bytes and the microseconds of reads, of writes and of flushes, and
 * the microseconds since an answer was due.
 */
#define EXPORTNAME_LOAD     "duet/load"

/* A kernel block device opens the volume as "duet/device/PID".  PID is the
 * process that attached the device (duetctl attach).  The name stays the same
 * if another process reconnects the device.
 */
#define EXPORTNAME_DEVICE "duet/device/"

#define EXPORTNAME_SNAPSHOT "snapshot/"
#define EXPORTNAME_ROLLBACK "rollback/"

#define EXPORTNAME_VOID " changes=void"

/* Returns the snapshot name within the export name NAME, or NULL if the export
 * is not a snapshot.
 */
const char *exportname_snapshot (const char *name);
/* If NAME is "rollback/SNAPSHOT", returns the SNAPSHOT part.  Otherwise returns
 * NULL.
 */
const char *exportname_rollback (const char *name);

/* Is DESCRIPTION that of a snapshot? */
bool exportname_describes_snapshot (const char *description);

/* Writes the description to TEXT, which must have room for
 * EXPORTNAME_DESCRIPTION_MAX bytes. The fields "state" and "primary" must not
 * contain spaces.
 */
void exportname_describe (const struct export_description *description,
                          char *text);

/* Parses a description.  Ignores unknown fields.  All fields but "primary" are
 * required.  Returns false if TEXT is not a description of this version; then
 * DESCRIPTION is undefined.
 */
bool exportname_parse_description (const char *text,
                                   struct export_description *description);

#endif /* DUET_EXPORTNAME_H */
