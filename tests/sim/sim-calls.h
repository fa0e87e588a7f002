/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sim-calls.h: the end of sim.h: what those files of the simulator are called
 * for that play the clients and the administrator, and that look whether all
 * is right.
 */
#ifndef DUET_SIM_CALLS_H
#define DUET_SIM_CALLS_H

/* sim-nbd.c */
struct nbd *nbd_connect (struct sim *sim, struct client *client, int node,
                         const struct core_open *open);
void nbd_request (struct sim *sim, struct nbd *nbd, uint32_t op);
void nbd_hang_up (struct sim *sim, struct nbd *nbd); /* the client */
void nbd_cut (struct sim *sim, struct nbd *nbd);     /* the network */
void nbd_stall_one (struct sim *sim, struct client *client, uint32_t dice,
                    uint64_t length_us);
void nbd_delay_next (struct sim *sim, struct client *client, uint64_t more_us);
void nbd_lose (struct nbd *nbd); /* what is on its way to the node */
void nbd_opened (struct sim *sim, struct nbd *nbd, int error,
                 struct gen_id gen);
void nbd_reply (struct sim *sim, struct nbd *nbd, uint32_t op, int error,
                struct gen_id gen, uint32_t *tags);
void nbd_server_hangs_up (struct sim *sim, struct nbd *nbd);
void nbd_server_died (struct sim *sim, struct nbd *nbd, bool silent);
void nbd_request_ended (struct sim *sim, struct nbd *nbd);

/* sim-client.c */
void proxy_start (struct sim *sim, struct client *client, bool amnesia);
void proxy_crash (struct sim *sim, struct client *client);
void proxy_message (struct sim *sim, struct nbd *nbd, struct message *message);
void proxy_refused (struct sim *sim, struct nbd *nbd);
void proxy_resume (struct sim *sim, struct client *client);
void proxy_begin (struct sim *sim, struct client *client, uint32_t slot);

/* sim-plain.c */
void plain_start (struct sim *sim, struct client *client);
void plain_crash (struct sim *sim, struct client *client);
void plain_message (struct sim *sim, struct nbd *nbd, struct message *message);
void plain_refused (struct sim *sim, struct nbd *nbd);

void proxy_record_generation (struct sim *sim, struct client *client);
/* Returns true if the answer LATE was passed on at once. */
bool proxy_end_when_saved (struct sim *sim, struct client *client,
                           struct late *late);
void proxy_reopen (struct sim *sim, struct client *client);
void proxy_forget (struct client *client);

/* sim-once.c */
enum { ONCE_TIMEOUT_MS = 400 }; /* of the proxies in these runs */
bool once_applies (const struct sim *sim);
void once_plan (struct sim *sim);
void once_check_write (struct sim *sim, const struct node *node, struct op *op);
/* sim-hang.c */
bool hang_applies (const struct sim *sim);
void hang_plan (struct sim *sim);
bool hang_may_strike (struct sim *sim);
void hang_strike (struct sim *sim, int node);
/* sim-budget.c */
void budget_begin (struct sim *sim);
uint32_t budget_working_set (const struct sim *sim); /* regions */
/* sim-missing.c */
void missing_strike (struct sim *sim, int node);
/* sim-evidence.c */
void evidence_create (struct sim *sim, struct disk *disk);
void evidence_before_write (struct sim *sim, struct disk *disk, uint32_t first,
                            uint32_t count);
void evidence_after_write (struct disk *disk, uint32_t first, uint32_t count);
void evidence_begin_save (struct disk *disk);
void evidence_saved (struct disk *disk);
void evidence_power_cut (struct sim *sim, struct disk *disk);
void evidence_put_back (struct sim *sim, struct disk *disk,
                        const struct image *image, enum put_back way);
void evidence_check (struct sim *sim, struct node *node);
/* sim-follow.c */
void follow_configure (const struct sim *sim, const struct node *node,
                       struct core_config *config);
void follow_note_step (struct sim *sim, const struct core_event *event,
                       const struct core_actions *actions);
void follow_check_action (struct sim *sim, struct node *node,
                          const struct core_action *action);
void follow_check_alone (struct sim *sim, const struct node *node);
void follow_check_command (struct sim *sim, const struct node *node,
                           const struct core_action *action);
bool follow_is_due (struct sim *sim, uint64_t elapsed_ms);

/* sim-writers.c */
void writers_begin (struct sim *sim);
void writers_judge (struct sim *sim, struct client *client);
void writers_announce (struct sim *sim, struct client *client);
void writers_answered (struct client *client, const struct op *op);
bool writers_heartbeat_is_due (const struct sim *sim,
                               const struct client *client);
void writers_end_second (struct sim *sim, struct client *client);
void writers_note_done (struct sim *sim, const struct nbd *nbd,
                        const struct op *op);
void writers_check_holder (struct sim *sim, struct node *node);
void writers_check_open (struct sim *sim, struct node *node,
                         const struct nbd *nbd);

/* sim-hosts.c */
/* The machine at CLIENT ends, because its writes are refused. */
void hosts_give_up (struct sim *sim, struct client *client);
bool hosts_may_write (const struct client *client);
void hosts_served (struct sim *sim, struct client *client);
void hosts_release_if_due (struct client *client);
void hosts_begin (struct sim *sim);
/* The machine runs at CLIENT, whatever it does elsewhere. */
void hosts_run (struct sim *sim, struct client *client);
void hosts_start (struct sim *sim, struct client *client, bool amnesia);
void hosts_step (struct sim *sim, struct client *client);
void hosts_ask (struct client *client, struct core_open *open);
void hosts_adopted (struct sim *sim, struct client *client, struct nbd *nbd);
void hosts_refused (struct sim *sim, struct client *client,
                    const struct nbd *nbd);
bool hosts_may_send (const struct client *client);
void hosts_sent (struct sim *sim, struct client *client, struct op *op);
void hosts_check_end (struct sim *sim, const struct node *node);
void hosts_check_open (struct sim *sim, struct node *node, struct nbd *nbd,
                       const struct core_action *action);
bool hosts_only_reads (const struct sim *sim, const struct client *client);
bool hosts_proxy_probes (const struct sim *sim, const struct client *client);
void hosts_lost (struct sim *sim, struct client *client);
bool hosts_binds (const struct sim *sim, const struct op *op);
void hosts_check_diverged (struct sim *sim);
void hosts_check_overwrite (struct sim *sim, const struct node *node);
void hosts_equal (struct sim *sim);
void hosts_check_local (struct sim *sim, struct node *node,
                        const struct op *op);
void hosts_end_older (struct sim *sim, const struct op *op);
void hosts_check_answer (struct sim *sim, struct op *op);

/* sim-load.c */
void load_init (struct sim *sim);
void load_start (struct sim *sim, struct client *client, bool amnesia);
void load_crash (struct sim *sim, struct client *client);
void load_message (struct sim *sim, struct nbd *nbd, struct message *message);
void load_refused (struct sim *sim, struct nbd *nbd);
void load_answered (struct sim *sim, struct client *client, uint32_t op,
                    int error, uint32_t *tags);
void load_sent (struct sim *sim, uint32_t op); /* before it is */
/* The client gives up all its requests: they have no answer. */
void load_dropped (struct sim *sim, struct client *client);
/* Returns the number of requests in flight that have no early answer. */
uint32_t load_waiting (const struct client *client);
bool load_idle (const struct sim *sim);

/* sim-sectors.c */
enum sector_answer {
  SECTORS_READ,  /* they can be read */
  SECTORS_WAIT,  /* the event comes again when the peer has answered */
  SECTORS_ALONE, /* they cannot, and there is no peer to ask */
  SECTORS_LOST,  /* nor can the peer */
  SECTORS_AGAIN, /* the link was lost before it answered */
};
bool sectors_are_bad (const struct disk *disk, uint32_t first, uint32_t count);
void sectors_set (struct disk *disk, uint32_t first, uint32_t count, bool bad);
void sectors_strike (struct sim *sim, int node, uint32_t dice);
/* Can NODE read them, at EVENT, whose data are for this? */
enum sector_answer sectors_read (struct sim *sim, struct node *node,
                                 const struct sim_event *event, uint32_t first,
                                 uint32_t count);
void sectors_answer (struct sim *sim, struct node *node,
                     const struct packet *packet);
void sectors_link_lost (struct sim *sim, struct node *node);

/* sim-admin.c */
void admin_ask (struct sim *sim, struct node *node,
                const struct core_command *wanted);
void admin_done (struct sim *sim, struct node *node,
                 const struct core_action *action);
void admin_choose_copy (struct sim *sim);
void admin_resolve (struct sim *sim);
void admin_resume (struct sim *sim);
void admin_note_record (struct sim *sim, struct node *node);
void admin_check_verify (struct sim *sim, const struct node *node);

/* sim-resize.c */
void resize_act (struct sim *sim, struct node *node,
                 const struct core_action *action);
void resize_crash (struct sim *sim, struct node *node);
void resize_start (struct sim *sim, struct node *node,
                   struct gen_record *record);
void resize_record (struct sim *sim, struct node *node,
                    const struct gen_record *record);
void resize_check_step (struct sim *sim, struct node *node);
void resize_shown (struct sim *sim, const struct node *node, struct nbd *nbd);
void resize_answered (struct sim *sim, const struct node *node,
                      const struct op *op);
void resize_counts (struct client *client);
bool resize_fits (struct sim *sim, struct client *client,
                  const struct nbd *nbd);
uint32_t resize_cells (const struct sim *sim);
void resize_reconnect (struct sim *sim, bool all);
bool resize_goes_on (const struct sim *sim);
void resize_check_end (struct sim *sim);
void resize_strike (struct sim *sim, const struct fault *fault);

/* sim-snapshot.c */
void snapshot_begin_run (struct sim *sim);
void snapshot_beside_switch (struct sim *sim);
void snapshot_act (struct sim *sim, struct node *node,
                   const struct core_action *action);
void snapshot_apply (struct sim *sim, struct node *node,
                     const struct wire_frame *frame);
void snapshot_granted (struct sim *sim, const struct node *node);
void snapshot_let_in (struct sim *sim, const struct node *node);
bool snapshot_settled (struct sim *sim);
void snapshot_check_end (struct sim *sim);

/* sim-check.c */
void check_cell (struct sim *sim, uint32_t cell);
void check_map (struct sim *sim);
void check_durable (struct sim *sim, int node, uint32_t cell, uint32_t tag);
bool check_is_durable_zero (const struct disk *disk, const struct op *op,
                            uint32_t i);
void check_answer (struct sim *sim, struct node *node, const struct slot *slot,
                   int error);
void check_action (struct sim *sim, struct node *node,
                   const struct core_action *action);
void check_write_accepted (struct sim *sim, struct gen_id gen);
void check_accepted (struct sim *sim, int node, struct gen_id gen);
void check_record (struct sim *sim, int node, const struct gen_record *record);
void check_begin (struct sim *sim, const struct gen_record *record);
bool is_target (const struct node *node);
void check_identical (struct sim *sim);
bool check_converged (struct sim *sim, const char **why);
bool check_may_forget (struct sim *sim);
bool check_diverged (struct sim *sim);
void check_handshake (struct sim *sim, const struct node *node);

/* sim-check-sync.c */
bool cells_meet (uint32_t first, uint32_t count, uint32_t other,
                 uint32_t other_count);
void check_equal (struct sim *sim, const struct node *node);
void check_chunk_begins (struct sim *sim, const struct node *node,
                         const struct core_action *action);
void check_beside_chunks (struct sim *sim, const struct node *node,
                          const struct op *op);

/* sim-history.c */
void history_check (struct sim *sim);
void history_note_loss (struct sim *sim, uint32_t cell, uint32_t tag);

#endif /* DUET_SIM_CALLS_H */
