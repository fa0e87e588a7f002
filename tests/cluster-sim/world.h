/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * world.h: the hosts in which the shipped duetctl runs.  See README.md.
 */
#ifndef DUET_CLUSTER_SIM_WORLD_H
#define DUET_CLUSTER_SIM_WORLD_H

#include <ucontext.h>

#include "duetctl/cluster/cluster.h"
#include "format/meta.h"
#include "splitmix.h"

/* Defines the function that the linker uses instead of NAME.  The first
 * declaration makes the compiler compare their types.
 */
#define WRAP(type, name, ...)      \
  __typeof__ (name) __wrap_##name; \
  type __wrap_##name (__VA_ARGS__)
#define UNUSED __attribute__ ((unused))

/* A modelled node does not start with this setting. */
#define BAD_SETTING "resync-rate=12345"

enum {
  SECOND = 1000, /* all times are in ms */
  BLOCK = 4096,
  BLOCKS = 8, /* of each volume */
  FILES_MAX = 256,
  NODES_MAX = 16, /* on one host */
  VOLUMES_MAX = 64,
  MODEL_SNAPSHOTS = 24,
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
/* Returns NULL if the file is missing. */
json_t *disk_load (const struct disk *disk, const char *path);
/* Returns what a power cut would leave of DISK. */
struct disk *disk_copy_durable (const struct disk *disk);
/* A block of a volume holds only the number of its write, or 0. */
uint64_t disk_read_block (const struct inode *data, unsigned block);
void disk_write_block (struct inode *data, unsigned block, uint64_t write);

bool starts_with (const char *text, const char *start);
bool ends_with (const char *text, const char *end);

/* ------------------------------------------------------------------ world.c */

enum trouble {
  HOST_OFF,
  HOST_ISOLATED,
  POOL_TIGHT, /* a new copy fits only instead of a superseded one */
  POOL_FULL,
  POOL_READ_ONLY,
  SYSTEM_DISK_FULL,
  TROUBLES
};

struct host {
  char name[8], id[ID_TEXT];
  struct disk *disk, *backup;
  struct node *nodes[NODES_MAX];
  uint64_t trouble_ends_ms[TROUBLES];
  bool is_on, is_lost;
  bool has_missed_etcd; /* a call has failed since the boot */
  uint64_t booted_ms, timer_ms;
  struct process *timer;
};

extern struct world {
  uint64_t seed, random, now_ms;
  bool is_traced;
  struct host hosts[HOSTS_MAX];
  int host_count;
  unsigned fault_odds; /* one in so many calls has a fault; 0: none */
  uint64_t etcd_down_until_ms, etcd_full_until_ms;
  bool has_restored;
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

void world_create (void);
/* Lets the nodes, the guests and the timers act. */
void world_tick (void);
struct host *world_find_host (const char *name);
bool world_connects (const struct host *a, const struct host *b);
/* Does not return if the calling process runs on HOST. */
void world_cut_power (struct host *host, uint64_t for_ms);

enum fault { FAULT_NONE, FAULT_FAILS, FAULT_NO_ANSWER, FAULT_DELAYED };

/* May end the calling process, or cut the power of its host. */
void world_may_crash (void);
/* These two surround each call of another program.  Both take time, and may
 * crash.  With FAULT_DELAYED, the call fails, and takes effect later.
 */
enum fault world_begin_call (void);
void world_end_call (void);

/* ---------------------------------------------------------------- process.c */

struct pipe {
  char *bytes; /* ends with a zero byte */
  size_t size, consumed;
  bool is_closed;
};

/* A command of the administrator, with all processes that it has started. */
struct job {
  const char *verb, *name;
  bool erases, keeps;
  struct pipe output;
  /* What its transactions have done. */
  unsigned added, removed, renamed, moved;
  struct model_volume *volume;
};

struct process {
  pid_t pid;
  struct host *host;
  struct job *job; /* NULL: a timer or a unit */
  int (*run) (struct process *);
  char **words;
  struct pipe *input, *output;
  uint64_t began_ms, wakes_ms;
  const void *awaited;
  bool is_done;
  bool has_changed; /* a unit or the record; faults are then more frequent */
  int status;       /* PEER_LOST if it was killed */
  FILE *streams[3];
  void *stack, *complaints;
  ucontext_t context;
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
/* Runs all processes until world_end. */
_Noreturn void process_schedule (void);

void pipe_write (struct pipe *pipe, const void *bytes, size_t size);
/* Waits like read.  Returns -1 with EAGAIN if the writer stays silent. */
ssize_t pipe_read (struct pipe *pipe, void *bytes, size_t size);
void pipe_close (struct pipe *pipe);

/* ---------------------------------------------------------------- program.c */

/* The main function of duetctl, with process->words. */
int program_duetctl (struct process *process);
/* Exchange the static variables of duetctl at each switch of processes. */
void program_save (struct process *process);
void program_restore (const struct process *process);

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
void descriptor_close_all (const struct process *owner);

/* ------------------------------------------------------------------- etcd.c */

/* The key of a volume, which its nodes change. */
struct generation_key {
  uint64_t volume;
  struct gen_id gen;
  uint64_t members[2];
  struct host *hosts[2];
};

void etcd_model_seed (json_t *record);
const json_t *etcd_model_record (void);
bool etcd_model_answers (const struct host *host);
bool etcd_model_takes_writes (const struct host *host);
/* A key that does not exist has no members. */
struct generation_key *etcd_model_key (uint64_t volume);
void etcd_model_tick (void);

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

enum node_state { NODE_WAITING, NODE_SOLO, NODE_TARGET, NODE_IN_SYNC };

struct node {
  struct host *host, *peer_host; /* no peer host: the volume has one copy */
  char name[CONF_VOLUME], file[PATH_MAX];
  uint64_t key, serial;
  pid_t pid;
  struct inode *data, *meta, *index;
  /* In the metadata. */
  struct gen_record record;
  struct meta_count count;
  unsigned dirty_blocks, unreadable_blocks;
  /* In memory. */
  enum node_state state;
  struct node *peer; /* NULL: not connected */
  bool is_paused, has_met_peer, needs_full_resync;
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
bool node_read_record (const struct inode *meta, struct gen_record *record);
/* These functions return false if the node refuses. */
bool node_pause (struct node *node);
bool node_switch_over (struct node *to);
bool node_snapshot_create (struct node *node, const char *name, uint64_t id);
void node_snapshot_delete (struct node *node, uint64_t id);
struct model_snapshot *node_snapshot_find (struct model_snapshots *snapshots,
                                           uint64_t id);
void node_write (struct node *server, unsigned block, uint64_t write);
/* Has one copy writes that the other lacks, and the other way round? */
bool node_has_diverged (const struct node *node);
void nodes_tick (void);

/* ------------------------------------------------------------------ units.c */

/* The program systemctl.  Returns its exit status. */
int systemctl (const char *const *words);
/* For process_start: all units of a boot, or only the enabled nodes. */
int systemctl_start_nodes (struct process *process);
int systemctl_boot (struct process *process);
bool systemctl_is_enabled (const struct host *host, const char *unit);

/* ------------------------------------------------------------------ rules.c */

/* What the users know of a volume. */
struct model_volume {
  uint64_t key;
  char name[CONF_VOLUME];
  uint64_t writes[BLOCKS];             /* the newest ones; 0: nothing to keep */
  uint64_t snapshots[MODEL_SNAPSHOTS]; /* ids; 0: unused */
  const struct job *creator;
  bool is_recorded, is_created;
  uint64_t renamed_ms, in_sync_ms;
};

extern struct model_volumes {
  struct model_volume list[VOLUMES_MAX];
  size_t count;
} model_volumes;

#define model_volume_foreach(volume)                     \
  for (struct model_volume *volume = model_volumes.list; \
       volume < model_volumes.list + model_volumes.count; volume++)

struct model_volume *rules_volume (uint64_t key);
/* Call this after the simulator itself has destroyed data. */
void rules_note_damage (void);
void rules_check_removed (const char *path);
void rules_check_unused (const struct host *host, const char *path);
void rules_check_record (struct job *job, const json_t *before,
                         const json_t *after);
void rules_check_status (const struct job *job, int status);
void rules_check_name (const char *name);
void rules_check_reported (const struct process *timer);

/* ----------------------------------------------------------------- health.c */

/* Returns what is wrong with a cluster without faults, or NULL.  Only a process
 * may call this.
 */
char *health_find_problem (void);
/* Has a host that is not lost a copy that could serve without --force? */
bool health_has_current_copy (const struct model_volume *volume);

/* ------------------------------------------------------------------ admin.c */

/* The whole run, for process_start. */
int admin_run (struct process *process);

#endif /* DUET_CLUSTER_SIM_WORLD_H */
