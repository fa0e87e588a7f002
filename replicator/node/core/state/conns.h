/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * conns.h: the connections of clients.
 */
#ifndef DUET_CORE_CONNS_H
#define DUET_CORE_CONNS_H

#include "core.h"
#include "exportname.h"

enum conn_state { CONN_FREE, CONN_OPENING, CONN_OPEN, CONN_ENDED };

struct conn {
  enum conn_state state;
  struct core_open open;
  uint32_t requests;    /* number of requests in progress */
  uint32_t writes;      /* how many of them change data */
  uint64_t began_ms;    /* when the client has connected */
  uint64_t deadline_ms; /* OPENING: the client is refused at this time */
  /* Before it is accepted, a client may have to wait for an operation.  The
   * next three fields identify such operations by their sequence numbers.
   */
  /* This node's attempt to reach the peer.  The node goes solo for this client
   * only after this attempt fails.  0: none.
   */
  uint64_t attempt;
  uint64_t ping;   /* ping that the peer must answer; 0: none */
  uint64_t read;   /* etcd read that must succeed; 0: none */
  uint64_t newest; /* newer session that caused a refusal; 0: none */
  bool asked_switch;
  /* With clients=one, the client's fencing token, or "turn" (holder.c). */
  bool has_turn;
  uint64_t turn;
  /* With clients=one, each update of record.holder has a serial number.  The
   * update with this number must reach the peer before the client is accepted;
   * 0: none.
   */
  uint64_t known;
  enum export_rival rival; /* has kept the client from taking the volume */
  bool is_granted;         /* its proxy may answer writes early (grant.c) */
  /* With clients=one, for a client without a proxy (writer.c): */
  bool wrote;          /* its process or address is the holder's writer */
  bool is_refused;     /* its writes fail, because another writer was running */
  uint64_t refusal_ms; /* when its waiting writes are refused; 0: none waits */
};

struct conns {
  struct conn list[CORE_CONNS_MAX];
  uint32_t used, opening;
};

struct conn *conns_add (struct core *core, uint32_t slot,
                        const struct core_open *open, uint64_t deadline_ms);
void conns_accept (struct core *core, uint32_t slot, enum export_rival rival);
void conns_refuse (struct core *core, uint32_t slot, enum reason reason);
struct conn *conns_get (struct core *core, uint32_t slot);
void conns_end (struct core *core, uint32_t slot);
void conns_on_close (struct core *core, uint32_t slot);
void conns_count_request (struct core *core, uint32_t slot, bool is_write,
                          bool begins);
bool conns_any_plain (const struct core *core);

#endif /* DUET_CORE_CONNS_H */
