/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * store-internal.h: what the files of the store share.
 */
#ifndef DUET_STORE_INTERNAL_H
#define DUET_STORE_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "allocation.h"
#include "checksums/checksums.h"
#include "commit-fdatasync.h"
#include "data-run.h"
#include "device-progress.h"
#include "metafile.h"
#include "rescue.h"
#include "sampler.h"
#include "store.h"
#include "sync-progress.h"
#include "uncached.h"
#include "unreadable.h"

/* This byte of the data file is locked, see store-open.c. */
#define STORE_LOCK_BYTE ((uint64_t) INT64_MAX - 1)

/* How zeros can be written without sending them to the disk. */
enum zero_way { WAY_PUNCH, WAY_RANGE, WAY_ZEROOUT, WAY_COUNT };

/* Why a part of the file system stays free, see store-space.c. */
enum store_margin { MARGIN_NONE, MARGIN_ZFS, MARGIN_SYSTEM };

enum {
  STORE_WHY = 512,
  STORE_WROTE = 1024, /* entries for the last write of a region */
  STORE_CLEARED = 64, /* regions whose bits were cleared last */
  /* Samples of blocks that were written recently. */
  STORE_RECENTS = META_SAMPLES / 2,
};

/* How the data can be recognized, see disk-identity.c. */
struct disk_identity {
  /* Where the last write to a region began.  Without a lock.  Several regions
   * share an entry.
   */
  _Atomic uint64_t wrote[STORE_WROTE];

  pthread_mutex_t lock;
  /* The lock protects the following fields. */
  struct meta_disk disk; /* what the next superblock will contain */
  struct {
    bool touched;    /* its region was marked later */
    uint64_t recent; /* the value of "clear" for which it was taken; 0: none */
  } about[META_SAMPLES];
  bool unsaved; /* the superblock on disk is older */
  /* The last blocks that were written before their regions were cleared, newest
   * last.  "clear" counts from 1.
   */
  struct {
    uint64_t offset, clear;
  } cleared[STORE_CLEARED];
  uint64_t clears;
  bool stale; /* there are newer blocks to sample */
  /* The blocks that the search for samples reads at present.  UINT64_MAX: none,
   * or the region was marked.
   */
  uint64_t reading, found, found_hash;

  /* Only store_poll uses the following fields. */
  uint64_t search_ms, recent_ms; /* when to search again */
};

/* The files of the checksums, see sums.c. */
struct store_sums {
  int fd; /* -1: none */
  char *path;
  bool is_in_memory;
  bool trusts_hints;
  const char *off_why;
  char error[STORE_WHY];
  atomic_bool has_peer; /* it is a member, by the newest superblock */
  uint64_t settle_ms;   /* only store_poll_checksums uses this */
  pthread_mutex_t lock; /* guards the last saved region map: */
  uint8_t *dirty;
  uint64_t dirty_bytes;
};

struct store {
  /* These do not change after store_open. */
  int fd;
  char *path;
  char *real_path; /* without symbolic links */
  bool is_device;
  uint64_t file_system; /* st_dev of a data file */
  bool created;         /* store_open has created the data file */
  bool meta_created;    /* store_open has created the metadata file */
  uint64_t old_size;    /* size of the data file before store_open */
  char *meta_path;
  bool is_nfs; /* the data is on NFS */
  enum store_margin margin;
  const char *in_memory; /* the path of the file that is in memory, or NULL */
  uint64_t file_size;    /* size of the data file or device */
  uint64_t align;        /* alignment for fallocate on a device */
  uint64_t block_size;   /* of the data file; on ZFS, its record size */
  struct metafile *meta;
  struct commit *commit;
  struct sync_progress *progress;
  struct allocation *allocation; /* on ZFS; elsewhere NULL */
  struct data_run *data_run;
  struct uncached *uncached; /* with cache=none; otherwise NULL */
  const char *cached_why;
  uint8_t *map;       /* as it is on disk; under known.lock after the start */
  uint64_t map_bytes; /* size of "map" */
  uint32_t bad_pages;
  struct store_guard guard;
  struct disk_identity known;
  struct sampler sampler;
  struct device_progress devices;
  _Atomic uint64_t slow_read_ms;    /* see store_disk_answered_ms */
  struct change_detector *detector; /* NULL while the store is being opened */
  /* Why the data counts as changed by another program, or "". */
  char changed_why[STORE_WHY];
  bool is_distrusted;
  struct unreadable unreadable;
  struct checksums *checksums; /* NULL: off */
  struct store_sums sums;

  /* See store-rescue.c.  The gate guards "rescue", and is taken before the
   * locks of the detector and the metadata.
   */
  pthread_rwlock_t gate;
  struct rescue *rescue;        /* NULL unless the data is being copied */
  atomic_int rescue_error;      /* a change is missing in the new file */
  _Atomic uint64_t file_number; /* see store_file_number */

  /* Both files have room for this, see store_grow. */
  _Atomic uint64_t size;  /* bytes of the volume */
  _Atomic uint32_t pages; /* pages of the region map */
  atomic_bool grow_stop;

  /* With MARGIN_SYSTEM: so much may be written before the next measurement. */
  _Atomic int64_t credit_bytes;

  /* What the file system or device does not support.  Each value becomes true
   * once.  A thread that sees this late makes one useless system call.
   */
  atomic_bool unsupported[WAY_COUNT];
  atomic_bool no_nowait;
  atomic_bool no_sharing;
};

/* From store.c, for unreadable.c: */
/* Calls the guard before a write to this range. */
int store_keep_old (struct store *store, uint64_t offset, uint64_t length,
                    bool zeros);
/* Like store_write, but neither copies old content nor updates the list of
 * unreadable blocks.
 */
int store_overwrite (struct store *store, const void *buffer, uint64_t offset,
                     uint64_t length);

/* Like store_read, but errno is CHECKSUMS_MISMATCH after a mismatch. */
int store_read_checked (struct store *store, void *buffer, uint64_t offset,
                        uint64_t length);
/* Reads the file as it is.  Unless MAY_WAIT is true, only from the page cache.
 */
int store_read_data (struct store *store, void *buffer, uint64_t offset,
                     uint64_t length, bool may_wait);

/* From sums.c: */
/* Opens the checksums of the last run, if they are valid.  Writes nothing. */
void sums_load (struct store *store, const struct store_config *config,
                uint64_t size);
/* Does a block that the last run has written recently fail its checksum? */
bool sums_prove_change (struct store *store, uint64_t size);
/* Creates the checksums if necessary.  If that fails, they stay off. */
void sums_start (struct store *store, const struct store_config *config,
                 const struct gen_record *record);
void sums_close (struct store *store);
/* Call these around a save of the region map.  The first one returns true if
 * it has written the marks for the new dirty bits.  The second one preserves
 * errno.
 */
bool sums_begin_map_save (struct store *store, uint32_t first, uint32_t count,
                          const uint8_t *bits);
void sums_end_map_save (struct store *store, bool is_durable);

/* From store-space.c: */
enum store_margin store_choose_margin (const struct store *store);

/* From store-rescue.c, for store.c: */
/* Call these around each change of the data file.  RESULT is that of the
 * change, which has written BUFFER, or zeros if that is NULL.  Both preserve
 * errno.
 */
void store_begin_change (struct store *store);
void store_end_change (struct store *store, int result, const void *buffer,
                       uint64_t offset, uint64_t length);

/* A buffer for a message to the user. */
struct store_message {
  char *text;
  size_t size;
};

/* From store-open.c, for store-create.c: */
/* Writes the message and sets errno.  Always returns -1. */
int store_refuse (const struct store_message *message, int error,
                  const char *format, ...)
  __attribute__ ((format (printf, 3, 4)));
int store_lock_data (struct store *store, const struct store_message *message);
/* Does the data file contain anything?  Returns 1, 0, or -1 with errno. */
int store_has_data (const struct store *store, uint64_t size);
/* Reads the region map.  All bits of a damaged page are set.  Returns -1 with a
 * message if it fails.
 */
int store_load_map (struct store *store, const struct store_message *message);

/* From store-create.c: */
struct store_config;
/* Creates a volume at its first start: missing files, and then the metadata. */
int store_create_volume (struct store *store, const struct store_config *config,
                         const char *meta_path, struct gen_record *record,
                         const struct store_message *message);

#endif /* DUET_STORE_INTERNAL_H */
