/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world.h: the hosts in which the shipped duetctl runs.  See README.md.
 */
#ifndef DUET_CLUSTER_SIM_WORLD_H
#define DUET_CLUSTER_SIM_WORLD_H

#include "arbiter/arbiter.h"
#include "duetctl/cluster/host-change.h"
#include "format/meta.h"
#include "health/findings-json.h"
#include "health/world-file.h"
#include "json-search.h"
#include "splitmix.h"

/* Defines the function that the linker uses instead of NAME.  The first
 * declaration makes the compiler compare their types.
 */
#define WRAP(type, name, ...)  \
  typeof (name) __wrap_##name; \
  type __wrap_##name (__VA_ARGS__)
#define UNUSED __attribute__ ((unused))

/* A modelled node does not start with this setting. */
#define BAD_SETTING "resync-rate=12345"

#define PAIR_FILE      "/etc/duet/pair.conf"
#define LINK_KEY_FILE  "/etc/duet/pair.psk"
#define NBD_KEY_FILE   "/etc/duet/pair.nbd.psk"
#define MEMBER_FOLDERS "/var/lib/duet-witness/"
#define NAMED_POOL     "slow"
#define NAMED_MOUNT    "/srv/slow"
#define SPARE_MOUNT    "/srv/fast" /* for "pool add"; it gets no volume */
#define TIMER_UNIT     "duet-cluster.timer"
/* A host accepts the ssh key of each host that has a file here. */
#define LOGINS         "/root/logins/"
#define login_of(name) files_text (LOGINS "%s", name)

#define is_word(text, word) (strcmp (text, word) == 0)

enum {
  SECOND = 1000, /* all times are in ms */
  BLOCK = 4096,
  BLOCKS = 8, /* of each volume */
  FILES_MAX = 256,
  NODES_MAX = 16, /* on one host */
  VOLUMES_MAX = 64,
  ALL_HOSTS = 2 * HOSTS_MAX, /* with the removed ones */
  ADDRESS_TEXT = 24,
  ETCDS_MAX = 32,
  KEYS_MAX = 48,
  ETCD_FIRST_PORT = 2390,
  ETCD_LAST_PORT = 2419,
  MODEL_SNAPSHOTS = 24,
  POOLS = 2, /* the default one, and NAMED_POOL */
  POOL_BYTES = 64 << 20,
  IMPORTED_WRITE = 1, /* the first block of each imported image */
};

/* ------------------------------------------------------------------- disk.c */

struct inode {
  uint8_t *bytes, *synced; /* "synced" is what a power cut leaves */
  size_t size, synced_size;
  bool is_folder, is_dirty;
  uint64_t changed_ms;
  unsigned bad_blocks; /* a bit for each block that cannot be read */
  int locks;           /* the number of shared locks; -1: an exclusive one */
};

struct file {
  char *path;
  uint64_t hash, length; /* of the path */
  struct inode *inode;
};

struct disk {
  struct file files[FILES_MAX];
  size_t count;
};

#define disk_foreach(file, disk)          \
  for (struct file *file = (disk)->files; \
       file < (disk)->files + (disk)->count; file++)

/* The simulator's own access.  It is durable at once, and never fails. */
struct inode *disk_find (const struct disk *disk, const char *path);
/* Creates the file PATH and its folders, unless they exist. */
struct inode *disk_create (struct disk *disk, const char *path);
void disk_store (struct disk *disk, const char *path, const void *bytes,
                 size_t size);
void disk_resize (struct inode *inode, size_t size);
void disk_remove (struct disk *disk, const char *path);
/* Removes all files whose paths begin with START. */
void disk_remove_all (struct disk *disk, const char *start);
void disk_rename (struct disk *disk, const char *from, const char *to);
/* Returns "" if the file is missing. */
const char *disk_text (const struct disk *disk, const char *path);
/* Returns NULL if the file is missing. */
json_t *disk_load (const struct disk *disk, const char *path);
/* Returns what a power cut would leave of DISK. */
struct disk *disk_copy_durable (const struct disk *disk);
/* A block of a volume holds only the number of its write, or 0. */
uint64_t disk_read_block (const struct inode *data, unsigned block);
void disk_write_block (struct inode *data, unsigned block, uint64_t write);

bool starts_with (const char *text, const char *start);
bool ends_with (const char *text, const char *end);

/* --------------------------------------------------------- etcd.c, quorum.c */

struct member {
  char id[ID_TEXT], address[ADDRESS_TEXT], url[2 * ADDRESS_TEXT];
  unsigned port;     /* for clients; the next one is for peers */
  struct host *host; /* NULL: it has never started */
  bool is_learner, has_data;
};

struct model_key {
  char *name;
  json_t *text;
  uint64_t revision, lease, expires_ms;
  struct gen_id gen; /* in the text; 0 if a node does not understand that */
};

struct model_etcd {
  char id[ID_TEXT];
  struct member members[HOSTS_MAX];
  struct model_key *keys;
  size_t member_count, key_count;
  uint64_t revision, full_until_ms;
  /* After a promotion, it answers no promotion and no list for so long. */
  uint64_t silent_ms, silent_until_ms;
};

/* A client. */
struct etcd {
  struct host *host;
  struct model_etcd *instance;
  char *urls, *list; /* the file "list" replaces the URLs; it may be NULL */
  uint64_t limit_ms;
  bool has_seen_refusal;
};

#define key_foreach(one, etcd)               \
  for (struct model_key *one = (etcd)->keys; \
       one < (etcd)->keys + (etcd)->key_count; one++)
#define member_foreach(one, etcd)            \
  for (struct member *one = (etcd)->members; \
       one < (etcd)->members + (etcd)->member_count; one++)

bool etcd_model_answers (const struct etcd *client);
bool etcd_model_takes_writes (const struct etcd *client);
struct model_key *etcd_model_key (struct model_etcd *etcd, uint64_t volume);
/* Writes the present generation of RECORD to the key of its volume. */
void etcd_model_publish (struct model_etcd *etcd,
                         const struct gen_record *record);
void etcd_model_tick (void);

/* Returns the instance whose id is a part of TEXT, or NULL. */
struct model_etcd *quorum_find (const char *text);
bool quorum_exists (struct model_etcd *etcd);
bool quorum_survives (struct model_etcd *etcd, const struct host *lost);
bool quorum_is_connected (const struct member *member);
/* Returns a member that accepts a connection of CLIENT, or NULL. */
const struct member *quorum_reach (const struct etcd *client);
/* Can the running process connect to a member at this PORT of HOST? */
bool quorum_has_open_port (const struct host *host, unsigned port);
/* The members on HOST never start again. */
void quorum_lose_data (const struct host *host);
json_t *quorum_list (struct model_etcd *etcd);
/* Returns false if etcd refuses this ACTION of the member API. */
bool quorum_change (struct model_etcd *etcd, const char *action,
                    const json_t *request);
bool quorum_run_script (char **words);

/* ------------------------------------------------------------------ world.c */

enum trouble {
  HOST_OFF,
  HOST_ISOLATED,
  POOL_TIGHT, /* a new copy fits only instead of a superseded one */
  POOL_FULL,
  POOL_READ_ONLY,
  SYSTEM_DISK_FULL,
  PORTS_CLOSED, /* those of etcd, for the clients on other hosts */
  TROUBLES
};

/* The disk of a pool.  A dead one has lost its files, and never returns. */
struct pool_disk {
  enum { DISK_FAILS, DISK_HANGS, DISK_UNMOUNTED, DISK_DEAD } fault;
  uint64_t fault_ends_ms;
};

struct host {
  char name[8], id[ID_TEXT], address[ADDRESS_TEXT];
  struct disk *disk, *backup;
  struct node *nodes[NODES_MAX];
  uint64_t trouble_ends_ms[TROUBLES];
  struct pool_disk pools[POOLS];
  bool is_on, is_lost;
  bool is_unwanted; /* the administrator has tried to remove it */
  bool is_restored;
  bool has_missed_etcd; /* a call has failed since the boot */
  uint64_t booted_ms, timer_ms, check_ms, restart_ms;
  uint64_t followed; /* the revision of its copy of the record */
  uint64_t backup_followed;
  struct process *timer, *check, *finisher;
};

extern struct model_world {
  uint64_t seed, pool_seed, random, now_ms;
  char variant[128]; /* of the seed, for the message of a failure */
  bool is_traced;
  bool is_pair; /* it has begun as one; see pair.h */
  struct host hosts[ALL_HOSTS];
  int host_count;
  unsigned fault_odds; /* one in so many calls has a fault; 0: none */
  struct model_etcd etcds[ETCDS_MAX];
  size_t etcd_count;
  uint64_t etcd_down_until_ms;
  uint64_t rooms_cut_until_ms; /* only a witness reaches all rooms */
  /* The newest record, and the instance that has it. */
  json_t *record;
  struct model_etcd *etcd;
  const char *purged_name; /* of the last "duetctl purge", or NULL */
  /* A process that changes something wakes this address before each step. */
  bool is_stepping;
} world;

#define pick(count) \
  ((unsigned) (splitmix_next (&world.random) % (uint64_t) (count)))
#define host_foreach(one)                                                    \
  for (struct host *one = world.hosts; one < world.hosts + world.host_count; \
       one++)
#define has_trouble(host, kind) ((host)->trouble_ends_ms[kind] > world.now_ms)

void trace (const char *format, ...) __attribute__ ((format (printf, 1, 2)));
_Noreturn void violation (const char *format, ...)
  __attribute__ ((format (printf, 1, 2)));
#define require(condition, ...) \
  ((condition) ? (void) 0 : violation (__VA_ARGS__))
/* Ends the process of this seed. */
_Noreturn void world_end (int status);
/* Like calloc, for memory that lasts until then. */
void *world_allocate (size_t size);

/* Begins with a pair that has no volumes. */
void world_create (void);
/* Starts a machine on which duet is installed, but not set up. */
struct host *world_add_host (void);
void world_stop_nodes (struct host *host);
struct model_volume;

/* A guest writes a block if the volume is served.  Returns that block. */
unsigned world_write (struct model_volume *volume);
/* Lets the nodes, the guests and the timers act. */
void world_tick (void);
/* An addition to a pair may be cancelled after it has stored a record. */
bool world_is_cluster (void);
/* Without a cluster, these are the hosts of the pair. */
bool is_recorded_host (const struct host *host);
/* NAME may also be an id or an address.  Returns NULL if no host has it. */
struct host *world_find_host (const char *name);
/* Returns the view of the cluster that HOST has last saved, or NULL. */
json_t *world_load_view (const struct host *host);
/* Returns the room that the record has for HOST, or "". */
const char *world_room (const struct host *host);
bool world_connects (const struct host *a, const struct host *b);
/* Does not return if the calling process runs on HOST. */
void world_cut_power (struct host *host, uint64_t for_ms);
void world_lose_host (struct host *host);
void world_back_up_host (struct host *host);
/* Cuts its power, and replaces its disk by host->backup. */
void world_restore_disk (struct host *host, uint64_t off_ms);
/* The same, and its member of etcd loses its data. */
void world_restore_host (struct host *host);

enum fault { FAULT_NONE, FAULT_FAILS, FAULT_NO_ANSWER, FAULT_DELAYED };

/* May end the calling process, or cut the power of its host. */
void world_may_crash (void);
/* These two surround each call of another program.  Both take time, and may
 * crash.  With FAULT_DELAYED, the call fails, and takes effect later.
 */
enum fault world_begin_call (void);
void world_end_call (void);

/* ------------------------------------------------------------------ pools.c */

/* Returns the index of the pool that has PATH, or -1. */
int pools_index (const char *path);
const char *pools_name (int pool);
#define pools_is_broken(host, pool) \
  ((host)->pools[pool].fault_ends_ms > world.now_ms)
/* The running process uses PATH.  Returns -1 with errno set if its disk fails.
 * If IS_CHANGE is true, waits while the disk hangs.
 */
int pools_access (const char *path, bool is_change);
/* FAULT is one of struct pool_disk. */
void pools_break (struct host *host, int pool, unsigned fault, uint64_t for_ms);
/* Removes all files of POOL. */
void pools_erase (struct host *host, int pool);
/* Mounts an empty disk instead.  Returns false if the old one is in use. */
bool pools_exchange_disk (struct host *host, int pool);
/* Ends all faults but those of dead disks. */
void pools_end_faults (struct host *host);

/* ---------------------------------------------------------------- process.c */

struct pipe {
  char *bytes; /* ends with a zero byte */
  size_t size, consumed;
  bool is_closed;
};

/* A command of the administrator, with all processes that it has started. */
struct job {
  const char *line, *verb, *name;
  char **words;
  bool erases, keeps, changes_hosts;
  struct pipe output;  /* its errors */
  json_t *advice;      /* all steps that it has printed, and perhaps others */
  const char *changed; /* a file that describes the hosts, or NULL */
  /* What its transactions have done. */
  unsigned added, removed, renamed;
  uint64_t recorded_job; /* of a move */
  struct model_volume *volume;
  bool is_agreed; /* each of its questions gets a yes */
};

struct process {
  pid_t pid;
  struct host *host, *parent_host;
  struct job *job; /* NULL: a timer or a unit */
  int (*run) (struct process *);
  char **words, **variables; /* the variables end where the words begin */
  struct pipe *input, *output;
  uint64_t began_ms, wakes_ms;
  unsigned sleeps; /* so far */
  const void *awaited;
  bool is_done;
  bool has_changed; /* a unit or the record; faults are then more frequent */
  int status;       /* PEER_LOST if it was killed */
  struct coroutine *coroutine; /* while it runs */
};

/* The process that runs now, or NULL. */
extern struct process *running;

/* WORDS may be NULL.  The new process belongs to the job of the running one. */
struct process *process_start (struct host *host, int (*run) (struct process *),
                               const char *const *words);
struct process *process_find (pid_t pid);
void process_sleep (uint64_t ms);
/* Sleeps until process_wake of EVENT, but at most for MS. */
void process_await (const void *event, uint64_t ms);
void process_wake (const void *event);
/* Returns the exit status. */
int process_join (struct process *process);
void process_kill (struct process *process);
void process_kill_all (const struct host *host);
/* Lets the standard input end after TEXT, unless that is NULL. */
void process_give_input (struct process *process, const char *text);
/* Starts RUN without a host, and runs all processes until it has returned. */
void process_schedule (int (*run) (struct process *));

void pipe_write (struct pipe *pipe, const void *bytes, size_t size);
/* Waits like read.  Returns -1 with EAGAIN if the writer stays silent. */
ssize_t pipe_read (struct pipe *pipe, void *bytes, size_t size);
/* Returns all that was written.  The caller frees it. */
char *pipe_take (struct pipe *pipe);
void pipe_close (struct pipe *pipe);

/* ---------------------------------------------- program.c, ssh.c, scripts.c */

/* The main function of duetctl, with process->words. */
int program_duetctl (struct process *process);
/* The same for any program, and for bash. */
int program_run (struct process *process);
int scripts_run (struct process *process);
/* Replaces a file durably.  It may crash, or fail with a message. */
bool scripts_store (const char *path, const char *text);
/* Returns the remote process, or NULL if the caller gets no answer.  The
 * command may then still run.
 */
struct process *ssh_start (const char *const *words, const char *input);
/* Returns the destination in a command line of ssh, and the words after it. */
const char *const *ssh_skip_options (const char *const *words);
const char *ssh_skip_user (const char *destination);

/* ------------------------------------------------------------ descriptors.c */

struct descriptor {
  struct process *owner; /* NULL: it is free */
  /* A file. */
  struct inode *inode;
  char *path;
  size_t offset;
  int lock; /* LOCK_SH, LOCK_EX or 0 */
  /* A socket. */
  struct pipe *input, *output;
  FILE *stream;
};

int descriptor_open (void);
struct descriptor *descriptor_at (int fd);
/* Returns a file that OWNER has locked, or NULL. */
const char *descriptor_find_lock (const struct process *owner);
bool descriptor_uses_pool (const struct host *host, int pool);
void descriptor_close_all (const struct process *owner);

/* ------------------------------------------------ nodes.c, node-control.c */

/* The content of a file "index". */
struct model_snapshots {
  struct model_snapshot {
    uint64_t id, writes[BLOCKS];
    char name[48];
    bool is_released;
  } list[MODEL_SNAPSHOTS];
  uint64_t ended[4 * MODEL_SNAPSHOTS];
  unsigned count, ended_count;
};

enum model_state {
  NODE_WAITING,
  NODE_SOLO,
  NODE_TARGET,
  NODE_IN_SYNC,
  NODE_FAILED, /* until its restart */
  NODE_HUNG,   /* until its disk answers */
};

struct node {
  struct host *host, *peer_host; /* no peer host: the volume has one copy */
  char name[CONF_VOLUME], file[PATH_MAX];
  uint64_t key, serial; /* in a pair, the key is the port of the link */
  pid_t pid;
  char *peer_address, *link_keys;
  struct etcd *etcd;          /* NULL: arbiter=client */
  struct model_key *etcd_key; /* NULL: not looked up yet */
  struct model_volume *volume;
  struct inode *data, *meta, *index;
  /* In the metadata. */
  struct gen_record record;
  struct meta_count count;
  unsigned dirty_blocks, unreadable_blocks;
  /* In memory. */
  enum model_state state;
  struct node *peer; /* NULL: not connected */
  bool has_existed;  /* as duet-start has told it */
  bool was_in_sync;  /* when it last lost its peer */
  bool is_paused, has_met_peer, needs_full_resync, was_incomplete,
    snapshots_fill_pool;
  uint64_t acts_ms, fetches_ms;
  json_t *verify;
  uint64_t verify_ends_ms;
};

#define node_snapshots(node) \
  ((struct model_snapshots *) (void *) (node)->index->bytes)
#define node_serves(one)            \
  ((one)->state == NODE_SOLO ||     \
   ((one)->state == NODE_IN_SYNC && \
    (one)->record.primary == (one)->record.node))

struct node *node_find (const struct host *host, const char *name);
/* Returns a node that serves the volume KEY, or NULL. */
struct node *node_find_server (uint64_t key);
/* Starts the node of CONF on the host of the running process. */
bool node_start (const char *name, const struct volume_conf *conf, pid_t pid);
void node_stop (struct node *node);
/* NODE writes to its disk.  Returns false if that disk is broken. */
bool node_use_disk (struct node *node);
/* The same for NODE and its peer. */
bool node_use_disks (struct node *node);
bool node_read_record (const struct inode *meta, struct gen_record *record);
/* A client connects for the first time. */
void node_meet_client (struct node *node);
/* These functions return false if the node refuses. */
bool node_promote (struct node *node);
bool node_pause (struct node *node);
bool node_switch_over (struct node *to);
bool node_snapshot_create (struct node *node, const char *name, uint64_t id);
void node_snapshot_delete (struct node *node, uint64_t id);
struct model_snapshot *node_snapshot_find (struct model_snapshots *snapshots,
                                           uint64_t id);
void node_write (struct node *server, unsigned block, uint64_t write);
/* Has one copy writes that the other lacks, and the other way round? */
bool node_has_diverged (const struct node *node);
/* Does its etcd answer, and name its generation? */
bool node_is_confirmed (struct node *node);
/* Has etcd lost its key, while its peer has lost its disk? */
bool node_needs_recovery (struct node *node);
/* Has NODE a snapshot of a user that its connected peer lacks? */
bool node_has_own_snapshot (const struct node *node);
void nodes_tick (void);

/* ------------------------------------------------------------------ units.c */

/* The program systemctl.  Returns its exit status. */
int systemctl (const char *const *words);
/* For process_start: all units of a boot. */
int systemctl_boot (struct process *process);
/* The nodes of HOST end with an error.  systemctl_tick starts them again. */
void systemctl_crash_nodes (struct host *host);
void systemctl_tick (struct host *host);
bool systemctl_is_enabled (const struct host *host, const char *unit);

/* ------------------------------------------------------------------ rules.c */

/* What the users know of a volume. */
struct model_volume {
  uint64_t key; /* in a pair, its id; 0 stands for all blank copies */
  char name[CONF_VOLUME];
  uint64_t writes[BLOCKS];             /* the newest ones; 0: nothing to keep */
  uint64_t snapshots[MODEL_SNAPSHOTS]; /* ids; 0: unused */
  /* The newest generation, with the nodes and the hosts of its members. */
  struct gen_id gen;
  uint64_t members[2];
  struct host *hosts[2];
  const struct job *creator;
  bool is_recorded, is_created, is_moving;
  /* For drills: it has lost its last block; a verify finds a difference. */
  bool is_shrunk, copies_differ;
  bool is_idle; /* no guest writes */
  /* A host was restored while it had a copy.  The first flag ends when both
   * copies are in sync again.  Then "lost_blocks" has a bit for each block
   * whose newest write the restore has taken from them.
   */
  bool is_restored, was_restored;
  unsigned lost_blocks;
  struct gen_id erased_gen; /* a restore has hit its only member */
  bool is_forced; /* "host remove --force" has named a host with a copy */
  uint64_t renamed_ms, in_sync_ms;
  uint64_t complete_ms; /* like in_sync_ms, and both nodes had all snapshots */
  uint64_t revision;    /* of the record with its last change */
};

extern struct model_volumes {
  struct model_volume list[VOLUMES_MAX];
  size_t count;
} model_volumes;

#define model_volume_foreach(volume)                     \
  for (struct model_volume *volume = model_volumes.list; \
       volume < model_volumes.list + model_volumes.count; volume++)

/* The rules read the record as etcd stores it, without duetctl's parser. */
#define entry_hosts(entry) json_object_get (entry, "hosts")
#define entry_next(entry)  json_object_get (entry, "next")
#define entry_of(volume)                                      \
  json_object_get (json_object_get (world.record, "volumes"), \
                   id_text ((volume)->key, (char[ID_TEXT]){ "" }))

struct model_volume *rules_volume (uint64_t key);
/* Call this after the simulator itself has destroyed data. */
void rules_note_damage (void);
/* These two excuse the volumes that have a copy on HOST. */
void rules_note_restore (const struct host *host);
void rules_note_force (const struct host *host);
/* Both copies of the volume of NODE are in sync. */
void rules_note_in_sync (struct node *node);
void rules_check_removed (const char *path);
/* The administrator has taken out the disk at MOUNT, as duetctl has allowed. */
void rules_check_exchanged (const char *mount);
void rules_check_unused (const struct host *host, const char *path);
/* Call this after the running process has replaced the file PATH. */
void rules_note_change (const char *path);
/* Takes the RECORD that ETCD has just stored. */
void rules_check_record (struct job *job, struct model_etcd *etcd,
                         json_t *record, bool is_first);
void rules_check_status (const struct job *job, int status);
/* The running process prints this error. */
void rules_check_message (const char *bytes, size_t size);
void rules_check_name (const char *name);
void rules_check_reported (const struct process *timer);
/* "duetctl health" has begun at BEGAN_MS, and has found no problem. */
void rules_check_silence (const struct host *host, uint64_t began_ms);
/* Returns what would be lost or stop if HOST went off now, or NULL. */
const char *rules_find_need (const struct host *host);

/* ----------------------------------------------------------------- health.c */

/* Returns what is wrong with a cluster without faults, or NULL.  Only a process
 * may call this.
 */
char *health_find_problem (void);
char *health_check_etcd (void);
/* Returns the phase of HOST (decide/phase.h), if it could read its etcd. */
enum phase health_find_phase (struct host *host);
/* Has a host that is not lost a copy that could serve without --force? */
bool health_has_current_copy (const struct model_volume *volume);

#endif /* DUET_CLUSTER_SIM_WORLD_H */
