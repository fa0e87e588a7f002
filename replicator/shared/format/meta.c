/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * meta.c: encoding of the metadata file.
 *
 * Pure: bytes in, bytes out.  Must never do I/O, and must never accept a
 * superblock that it does not fully understand: a wrong guess about
 * which copy is newer loses data.
 *
 * The file, all numbers little endian:
 *
 *       0  superblock slot 0, 4096 bytes
 *    4096  superblock slot 1
 *    8192  fingerprints (fingerprint.c)
 *   16384  region map: page n is at 16384 + n * 4096
 *
 * A superblock slot:
 *
 *       0  8 bytes  "DUETMETA"
 *       8  u32  version         META_VERSION
 *      12  u32  features        1 attempt, 2 cached, 4 growing, 8 grown,
 *                               16 disk, 32 compared, 64 idle, 128 unreadable,
 *                               256 holder, 512 fork, 1024 cache_id,
 *                               2048 doubt, 4096 current_boot;
 *                               an unknown bit counts as a newer version
 *      16  u64  sequence        starts at 1 and is incremented at each write;
 *                               at most INT64_MAX
 *      24  u64  volume          volume id; 0: blank
 *      32  u64  node            this node's id, not 0
 *      40  u64  peer            the peer's node id; 0: not known
 *      48  u64  size            of the volume in bytes, 1 .. 2^63 - 1
 *      56  u32  region_size     power of two, 256 KiB .. 1 GiB
 *      60  u32  data            enum data_state
 *      64  u64  primary         node id of the primary; 0: none yet
 *      72  u32  flags           1 both, 2 answered, 4 outdated, 8 has_data
 *      76  u32  history_count   0 .. 32; 0 if data is blank, not 0 if it
 *                               is current
 *      80  u64  attempt_epoch   epoch of a generation requested from etcd:
 *                               the present epoch + 1
 *      88  u64  attempt_id      id of that generation
 *      96  u64  attempt_from    key revision that the request expects
 *     104  u32  attempt_kind    kind of that generation, 2 .. 5
 *          (bytes 80 .. 107 are zeros without feature 1)
 *     108  u32  idle            with feature 64, else 0: the number of most
 *                               recent generations without a reply to a client
 *     112  u64  grow_to         with feature 4, else 0: the volume is being
 *                               grown from "size" to this size, and the data
 *                               file may have any length in between
 *     120  u64  made_size       with feature 8, else 0: the size that the
 *                               volume had at first, less than size
 *     128  32 generations of 40 bytes, the present one first:
 *              0  u64 epoch (1 to 2 * GEN_EPOCH_MAX), 8 u64 id, 16 u64 client,
 *             24  u64 session, 32 u32 kind (enum gen_kind),
 *             36  u32 made_s (creation time in seconds since 1970; 0: unknown)
 *          the first "history_count" entries are used, the rest are zeros
 *    1408  112 bytes disk_name   the permanent name of the data's disk,
 *                               ASCII, padded with zeros; may be empty
 *    1520  u32  sample_count    0 .. 16
 *    1524  u32  0
 *    1528  16 samples, 16 bytes each.  A sample identifies a data block that
 *          was not being written:
 *              0  u64 offset, a multiple of 4096, ascending,
 *              8  u64 hash, XXH3 of the block's 4096 bytes;
 *          the first "sample_count" entries are used, the rest are zeros
 *          (bytes 1408 .. 1783 are zeros without feature 16)
 *    1784  u64  whole_s         the four fields of struct gen_compared
 *    1792  u64  found_s
 *    1800  u64  different_bytes
 *    1808  u64  different_blocks
 *          (bytes 1784 .. 1815 are zeros without feature 32)
 *    1816  96 bytes holder     with feature 256, else zeros: struct gen_holder
 *                               as in a frame (wire.c)
 *    1912  u32  pending         1: the peer may not know this holder yet
 *    1916  u32  fork            1 overrules, 2 same_data, 4 overruled
 *    1920  16 u64 discarded     ids of generations that this copy gave up
 *                               (struct gen_discarded)
 *          (bytes 1916 .. 2047 are zeros without feature 512)
 *    2048  u64  cache_id        with features 2 and 1024, else 0: id of the
 *                               boot whose cache has the unflushed writes
 *    2056  u32  doubt           with feature 2048, else 0: struct gen_doubt as
 *                               in a hello (enum wire_doubt)
 *    2060  u32  0
 *    2064  u64  current_boot    with feature 4096, else 0: id of the boot in
 *                               which this copy may serve without its peer;
 *                               2^64 - 2: in any boot
 *    2072  zeros
 *    2160  u32  unreadable      number of ranges, 1 .. 120
 *    2164  u32  0
 *    2168  120 ranges of the data that cannot be read, ascending, without
 *          overlaps, within size:
 *              0  u64 offset,
 *              8  u64 length in the lower 63 bits.  If the highest bit is set,
 *                 the data file has wrong content in this range;
 *          unused entries are zeros
 *          (bytes 2160 .. 4087 are zeros without feature 128)
 *    4088  u32  0
 *    4092  u32  crc             CRC32C of bytes 0 .. 4091
 *
 * Magic, version and crc stay where they are in all versions, so that a
 * newer superblock can be told from a broken one.
 *
 * The slots are written in turn, each write durable before anything depends on
 * it.  A crash can tear only the slot that was being written, which nothing
 * depended on yet: so when one slot fails its check the other one is right.  A
 * slot with a correct checksum and invalid values was not torn, so the whole
 * file is refused.
 *
 * A map page:
 *
 *       0  4080 bytes of bits: bit r % 8 of byte r / 8 is region
 *          page * 32640 + r
 *    4080  u32  magic           "DMAP"
 *    4084  u32  page            page number, to detect misplaced writes
 *    4088  u32  0
 *    4092  u32  crc             CRC32C of bytes 0 .. 4091
 *
 * If the node has write counters (struct meta_count), page 0 ends with:
 *
 *    4080  u32  magic           "DCNT"
 *    4084  u32  own
 *    4088  u32  peer
 *    4092  u32  crc             as above
 */
#include "meta.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#include "little-endian.h"
#include "wire.h"

enum {
  SLOT_VERSION = 8,
  SLOT_FEATURES = 12,
  SLOT_SEQUENCE = 16,
  SLOT_VOLUME = 24,
  SLOT_NODE = 32,
  SLOT_PEER = 40,
  SLOT_SIZE = 48,
  SLOT_REGION_SIZE = 56,
  SLOT_DATA = 60,
  SLOT_PRIMARY = 64,
  SLOT_FLAGS = 72,
  SLOT_COUNT = 76,
  SLOT_ATTEMPT_EPOCH = 80,
  SLOT_ATTEMPT_ID = 88,
  SLOT_ATTEMPT_FROM = 96,
  SLOT_ATTEMPT_KIND = 104,
  SLOT_IDLE = 108,
  SLOT_GROW_TO = 112,
  SLOT_MADE_SIZE = 120,
  SLOT_HISTORY = 128,
  SLOT_ENTRY = 40,
  SLOT_END = SLOT_HISTORY + GEN_HISTORY * SLOT_ENTRY,
  SLOT_DISK_NAME = SLOT_END,
  SLOT_SAMPLE_COUNT = SLOT_DISK_NAME + META_DISK_NAME,
  SLOT_SAMPLES = SLOT_SAMPLE_COUNT + 8,
  SLOT_SAMPLE = 16,
  SLOT_DISK_END = SLOT_SAMPLES + META_SAMPLES * SLOT_SAMPLE,
  SLOT_WHOLE_S = SLOT_DISK_END,
  SLOT_FOUND_S = SLOT_WHOLE_S + 8,
  SLOT_DIFFERENT_BYTES = SLOT_FOUND_S + 8,
  SLOT_DIFFERENT_BLOCKS = SLOT_DIFFERENT_BYTES + 8,
  SLOT_COMPARED_END = SLOT_DIFFERENT_BLOCKS + 8,
  SLOT_HOLDER = SLOT_COMPARED_END,
  SLOT_HOLDER_PENDING = SLOT_HOLDER + WIRE_HOLDER,
  SLOT_HOLDER_END = SLOT_HOLDER_PENDING + 4,
  SLOT_FORK = SLOT_HOLDER_END,
  SLOT_DISCARDED = SLOT_FORK + 4,
  SLOT_FORK_END = SLOT_DISCARDED + GEN_DISCARDED * 8,
  SLOT_CACHE_ID = SLOT_FORK_END,
  SLOT_DOUBT = SLOT_CACHE_ID + 8,
  SLOT_BOOT = SLOT_DOUBT + 8,
  SLOT_UNUSED = SLOT_BOOT + 8,
  SLOT_UNREADABLE = 2160,
  SLOT_RANGES = SLOT_UNREADABLE + 8,
  SLOT_RANGE = 16,
  SLOT_RANGES_END = SLOT_RANGES + META_UNREADABLE * SLOT_RANGE,
  SLOT_CRC = META_SLOT - 4,

  FLAG_BOTH = 1,
  FLAG_ANSWERED = 2,
  FLAG_OUTDATED = 4,
  FLAG_HAS_DATA = 8,
  FLAG_ALL = 15,

  FEATURE_ATTEMPT = 1,
  FEATURE_CACHED = 2,
  FEATURE_GROWING = 4,
  FEATURE_GROWN = 8,
  FEATURE_DISK = 16,
  FEATURE_COMPARED = 32,
  FEATURE_IDLE = 64,
  FEATURE_UNREADABLE = 128,
  FEATURE_HOLDER = 256,
  FEATURE_FORK = 512,
  FEATURE_CACHE_ID = 1024,
  FEATURE_DOUBT = 2048,
  FEATURE_BOOT = 4096,
  FEATURE_ALL = 8191,

  FORK_OVERRULES = 1,
  FORK_SAME_DATA = 2,
  FORK_OVERRULED = 4,
  FORK_ALL = 7,

  PAGE_MAGIC = BITMAPS_PAGE_BYTES,
  PAGE_NUMBER = PAGE_MAGIC + 4,
  PAGE_RESERVED = PAGE_MAGIC + 8,
  PAGE_OWN = PAGE_MAGIC + 4,
  PAGE_PEER = PAGE_MAGIC + 8,
  PAGE_CRC = PAGE_MAGIC + 12,
};

static_assert (SLOT_MADE_SIZE + 8 == SLOT_HISTORY, "no byte is unread");
static_assert (SLOT_FORK_END <= SLOT_UNREADABLE && SLOT_RANGES_END <= SLOT_CRC,
               "all that is known of the data fits into a slot");
static_assert (PAGE_CRC + 4 == META_PAGE, "a page is full");
static_assert (META_MAP_OFFSET >= META_SLOTS * META_SLOT,
               "the map begins after the slots");
static_assert (META_MAP_OFFSET % META_PAGE == 0, "map pages are aligned");

#define RANGE_INVALID (UINT64_C (1) << 63)

static const char slot_magic[8] = { 'D', 'U', 'E', 'T', 'M', 'E', 'T', 'A' };
static const uint32_t page_magic = UINT32_C (0x50414d44);  /* "DMAP" */
static const uint32_t count_magic = UINT32_C (0x544e4344); /* "DCNT" */

static const char *const reason_texts[] = {
#define META_REASON_TEXT(name, text) [name] = text,
  META_REASONS (META_REASON_TEXT)
};

const char *
meta_reason_text (enum meta_reason reason)
{
  assert ((unsigned) reason < META_REASON_COUNT);
  return reason_texts[reason];
}

static bool
all_bytes (const uint8_t *bytes, size_t length, uint8_t value)
{
  for (size_t i = 0; i < length; i++)
    if (bytes[i] != value)
      return false;
  return true;
}

/* Returns FEATURE_FORK if the record needs it, or else 0. */
static uint32_t
encode_fork (const struct gen_record *record, uint8_t *slot)
{
  const struct gen_discarded *discarded = &record->discarded;

  put_u32 (slot + SLOT_FORK,
           (record->overrules ? FORK_OVERRULES : 0u) |
             (discarded->same_data ? FORK_SAME_DATA : 0u) |
             (discarded->overruled ? FORK_OVERRULED : 0u));
  for (size_t i = 0; i < GEN_DISCARDED; i++)
    put_u64 (slot + SLOT_DISCARDED + i * 8, discarded->ids[i]);
  return all_bytes (slot + SLOT_FORK, SLOT_FORK_END - SLOT_FORK, 0)
    ? 0
    : FEATURE_FORK;
}

void
meta_encode (const struct gen_record *record, uint64_t sequence,
             uint8_t slot[META_SLOT])
{
  assert (sequence > 0);
  assert (record->history_count <= GEN_HISTORY);

  uint32_t flags = 0, features = 0;
  if (record->attempt.kind != GEN_NONE)
    features |= FEATURE_ATTEMPT;
  if (record->cached)
    features |= FEATURE_CACHED;
  if (record->cache_id != 0)
    features |= FEATURE_CACHE_ID;
  if (record->current_boot != 0)
    features |= FEATURE_BOOT;
  if (record->grow_to != 0)
    features |= FEATURE_GROWING;
  if (record->made_size != 0)
    features |= FEATURE_GROWN;
  if (record->compared.whole_s != 0 || record->compared.different_blocks != 0)
    features |= FEATURE_COMPARED;
  if (record->idle != 0)
    features |= FEATURE_IDLE;
  if (wire_encode_doubt (&record->doubt) != 0)
    features |= FEATURE_DOUBT;
  if (record->both)
    flags |= FLAG_BOTH;
  if (record->answered)
    flags |= FLAG_ANSWERED;
  if (record->outdated)
    flags |= FLAG_OUTDATED;
  if (record->has_data)
    flags |= FLAG_HAS_DATA;

  memset (slot, 0, META_SLOT);
  features |= encode_fork (record, slot);
  memcpy (slot, slot_magic, sizeof slot_magic);
  put_u32 (slot + SLOT_VERSION, META_VERSION);
  put_u64 (slot + SLOT_SEQUENCE, sequence);
  put_u64 (slot + SLOT_VOLUME, record->volume);
  put_u64 (slot + SLOT_NODE, record->node);
  put_u64 (slot + SLOT_PEER, record->peer);
  put_u64 (slot + SLOT_SIZE, record->size);
  put_u32 (slot + SLOT_REGION_SIZE, record->region_size);
  put_u32 (slot + SLOT_DATA, record->data);
  put_u64 (slot + SLOT_PRIMARY, record->primary);
  put_u32 (slot + SLOT_FLAGS, flags);
  put_u32 (slot + SLOT_COUNT, record->history_count);
  put_u32 (slot + SLOT_FEATURES, features);
  put_u64 (slot + SLOT_GROW_TO, record->grow_to);
  put_u64 (slot + SLOT_MADE_SIZE, record->made_size);
  put_u32 (slot + SLOT_IDLE, record->idle);
  put_u64 (slot + SLOT_CACHE_ID, record->cache_id);
  put_u64 (slot + SLOT_BOOT, record->current_boot);
  put_u32 (slot + SLOT_DOUBT, wire_encode_doubt (&record->doubt));
  if ((features & FEATURE_COMPARED) != 0) {
    put_u64 (slot + SLOT_WHOLE_S, record->compared.whole_s);
    put_u64 (slot + SLOT_FOUND_S, record->compared.found_s);
    put_u64 (slot + SLOT_DIFFERENT_BYTES, record->compared.different_bytes);
    put_u64 (slot + SLOT_DIFFERENT_BLOCKS, record->compared.different_blocks);
  }
  wire_encode_holder (&record->holder, slot + SLOT_HOLDER);
  put_u32 (slot + SLOT_HOLDER_PENDING, record->holder_pending);
  if (!all_bytes (slot + SLOT_HOLDER, SLOT_HOLDER_END - SLOT_HOLDER, 0))
    put_u32 (slot + SLOT_FEATURES, features | FEATURE_HOLDER);
  if (record->attempt.kind != GEN_NONE) {
    put_u64 (slot + SLOT_ATTEMPT_EPOCH, record->attempt.gen.epoch);
    put_u64 (slot + SLOT_ATTEMPT_ID, record->attempt.gen.id);
    put_u64 (slot + SLOT_ATTEMPT_FROM, record->attempt_revision);
    put_u32 (slot + SLOT_ATTEMPT_KIND, record->attempt.kind);
  }
  for (uint32_t i = 0; i < record->history_count; i++) {
    const struct generation *entry = &record->history[i];
    uint8_t *at = slot + SLOT_HISTORY + i * SLOT_ENTRY;

    put_u64 (at, entry->gen.epoch);
    put_u64 (at + 8, entry->gen.id);
    put_u64 (at + 16, entry->client);
    put_u64 (at + 24, entry->session);
    put_u32 (at + 32, entry->kind);
    put_u32 (at + 36, entry->made_s);
  }
  put_u32 (slot + SLOT_CRC, wire_crc32c (slot, SLOT_CRC));

  struct gen_record check;
  uint64_t check_sequence;
  bool is_readable = meta_decode (slot, &check, &check_sequence) == META_OK;
  assert (is_readable);
}

/* Reads the history.  Returns false if a value is out of range. */
static bool
decode_history (const uint8_t *slot, struct gen_record *record)
{
  record->history_count = get_u32 (slot + SLOT_COUNT);
  if (record->history_count > GEN_HISTORY)
    return false;
  for (uint32_t i = 0; i < record->history_count; i++) {
    struct generation *entry = &record->history[i];
    const uint8_t *at = slot + SLOT_HISTORY + i * SLOT_ENTRY;

    entry->gen.epoch = get_u64 (at);
    entry->gen.id = get_u64 (at + 8);
    entry->client = get_u64 (at + 16);
    entry->session = get_u64 (at + 24);
    entry->kind = get_u32 (at + 32);
    entry->made_s = get_u32 (at + 36);
    if (entry->gen.epoch == 0 || entry->gen.epoch > 2 * GEN_EPOCH_MAX ||
        entry->kind >= GEN_KIND_COUNT)
      return false;
  }

  size_t used = SLOT_HISTORY + (size_t) record->history_count * SLOT_ENTRY;
  return all_bytes (slot + used, SLOT_END - used, 0);
}

/* The name is shown to users, so it must be printable ASCII. */
static bool
is_name (const char name[META_DISK_NAME])
{
  size_t length = strnlen (name, META_DISK_NAME);

  for (size_t i = 0; i < length; i++)
    if (name[i] < ' ' || name[i] > '~')
      return false;
  return length < META_DISK_NAME &&
    all_bytes ((const uint8_t *) name + length, META_DISK_NAME - length, 0);
}

/* Are the disk name and the sample hashes in SLOT valid? */
static bool
disk_is_valid (const uint8_t *slot, uint64_t size)
{
  struct meta_disk disk;
  size_t used;

  if ((get_u32 (slot + SLOT_FEATURES) & FEATURE_DISK) == 0)
    return all_bytes (slot + SLOT_END, SLOT_DISK_END - SLOT_END, 0);
  if (get_u32 (slot + SLOT_SAMPLE_COUNT) > META_SAMPLES)
    return false;
  meta_get_disk (slot, &disk);
  for (uint32_t i = 0; i < disk.sample_count; i++) {
    uint64_t offset = disk.samples[i].offset;

    if (offset % META_SAMPLE_BYTES != 0 || size < META_SAMPLE_BYTES ||
        offset > size - META_SAMPLE_BYTES ||
        (i > 0 && offset <= disk.samples[i - 1].offset))
      return false;
  }
  used = SLOT_SAMPLES + (size_t) disk.sample_count * SLOT_SAMPLE;
  return is_name (disk.name) &&
    (disk.name[0] != '\0' || disk.sample_count > 0) &&
    get_u32 (slot + SLOT_SAMPLE_COUNT + 4) == 0 &&
    all_bytes (slot + used, SLOT_DISK_END - used, 0);
}

/* Reads the result of the last comparison.  Returns false if it is invalid. */
static bool
decode_compared (const uint8_t *slot, struct gen_record *record)
{
  struct gen_compared *compared = &record->compared;

  *compared = (struct gen_compared){
    .whole_s = get_u64 (slot + SLOT_WHOLE_S),
    .found_s = get_u64 (slot + SLOT_FOUND_S),
    .different_bytes = get_u64 (slot + SLOT_DIFFERENT_BYTES),
    .different_blocks = get_u64 (slot + SLOT_DIFFERENT_BLOCKS),
  };
  if ((get_u32 (slot + SLOT_FEATURES) & FEATURE_COMPARED) == 0)
    return all_bytes (slot + SLOT_DISK_END, SLOT_COMPARED_END - SLOT_DISK_END,
                      0);
  return (compared->whole_s != 0 || compared->different_blocks != 0) &&
    (compared->different_blocks == 0) == (compared->different_bytes == 0) &&
    compared->different_blocks <= compared->different_bytes &&
    compared->different_bytes <= record->size;
}

/* Reads which client may write.  Returns false if a value is out of range. */
static bool
decode_holder (const uint8_t *slot, struct gen_record *record)
{
  bool used = (get_u32 (slot + SLOT_FEATURES) & FEATURE_HOLDER) != 0;

  record->holder_pending = get_u32 (slot + SLOT_HOLDER_PENDING) != 0;
  return wire_decode_holder (slot + SLOT_HOLDER, &record->holder) &&
    get_u32 (slot + SLOT_HOLDER_PENDING) <= 1 &&
    used == !all_bytes (slot + SLOT_HOLDER, SLOT_HOLDER_END - SLOT_HOLDER, 0);
}

/* Reads how forks were decided.  Returns false if a value is out of range. */
static bool
decode_fork (const uint8_t *slot, struct gen_record *record)
{
  bool used = (get_u32 (slot + SLOT_FEATURES) & FEATURE_FORK) != 0;
  uint32_t flags = get_u32 (slot + SLOT_FORK);

  record->overrules = (flags & FORK_OVERRULES) != 0;
  record->discarded.same_data = (flags & FORK_SAME_DATA) != 0;
  record->discarded.overruled = (flags & FORK_OVERRULED) != 0;
  for (size_t i = 0; i < GEN_DISCARDED; i++)
    record->discarded.ids[i] = get_u64 (slot + SLOT_DISCARDED + i * 8);
  return flags <= FORK_ALL &&
    used == !all_bytes (slot + SLOT_FORK, SLOT_FORK_END - SLOT_FORK, 0);
}

static bool
decode_cache_id (const uint8_t *slot, struct gen_record *record)
{
  bool used = (get_u32 (slot + SLOT_FEATURES) & FEATURE_CACHE_ID) != 0;

  record->cache_id = get_u64 (slot + SLOT_CACHE_ID);
  return used == (record->cache_id != 0) && (record->cached || !used);
}

static bool
decode_boot (const uint8_t *slot, struct gen_record *record)
{
  bool used = (get_u32 (slot + SLOT_FEATURES) & FEATURE_BOOT) != 0;

  record->current_boot = get_u64 (slot + SLOT_BOOT);
  return used == (record->current_boot != 0) &&
    get_u32 (slot + SLOT_DOUBT + 4) == 0 &&
    all_bytes (slot + SLOT_UNUSED, SLOT_UNREADABLE - SLOT_UNUSED, 0);
}

static bool
decode_doubt (const uint8_t *slot, struct gen_record *record)
{
  bool used = (get_u32 (slot + SLOT_FEATURES) & FEATURE_DOUBT) != 0;
  uint32_t bits = get_u32 (slot + SLOT_DOUBT);

  record->doubt = wire_decode_doubt (bits, record);
  return used == (bits != 0) && wire_encode_doubt (&record->doubt) == bits;
}

/* Is the list of unreadable ranges in SLOT valid? */
static bool
unreadable_is_valid (const uint8_t *slot, uint64_t size)
{
  uint32_t count = get_u32 (slot + SLOT_UNREADABLE);
  uint64_t end = 0;

  if ((get_u32 (slot + SLOT_FEATURES) & FEATURE_UNREADABLE) == 0)
    return all_bytes (slot + SLOT_UNREADABLE, SLOT_CRC - SLOT_UNREADABLE, 0);
  if (count == 0 || count > META_UNREADABLE)
    return false;
  for (uint32_t i = 0; i < count; i++) {
    const uint8_t *at = slot + SLOT_RANGES + i * SLOT_RANGE;
    uint64_t offset = get_u64 (at), length = get_u64 (at + 8) & ~RANGE_INVALID;

    if (length == 0 || offset < end || offset >= size || length > size - offset)
      return false;
    end = offset + length;
  }
  size_t used = SLOT_RANGES + (size_t) count * SLOT_RANGE;
  return get_u32 (slot + SLOT_UNREADABLE + 4) == 0 &&
    all_bytes (slot + used, SLOT_CRC - used, 0);
}

/* Reads the generation that was requested from etcd.  Returns false if a value
 * is out of range.
 */
static bool
decode_attempt (const uint8_t *slot, struct gen_record *record)
{
  uint32_t kind = get_u32 (slot + SLOT_ATTEMPT_KIND);

  if ((get_u32 (slot + SLOT_FEATURES) & FEATURE_ATTEMPT) == 0)
    return all_bytes (slot + SLOT_ATTEMPT_EPOCH, SLOT_IDLE - SLOT_ATTEMPT_EPOCH,
                      0);
  record->attempt.gen.epoch = get_u64 (slot + SLOT_ATTEMPT_EPOCH);
  record->attempt.gen.id = get_u64 (slot + SLOT_ATTEMPT_ID);
  record->attempt.kind = kind;
  record->attempt_revision = get_u64 (slot + SLOT_ATTEMPT_FROM);
  return kind >= GEN_SOLO && kind <= GEN_SWITCH && record->history_count > 0 &&
    record->attempt.gen.epoch == record->history[0].gen.epoch + 1;
}

/* Reads the number of recent generations in which no client was answered.
 * Returns false if the number is out of range.
 */
static bool
decode_idle (const uint8_t *slot, struct gen_record *record)
{
  bool idle = (get_u32 (slot + SLOT_FEATURES) & FEATURE_IDLE) != 0;

  record->idle = get_u32 (slot + SLOT_IDLE);
  return idle == (record->idle != 0) && record->idle <= record->history_count;
}

/* Reads the resize fields.  Returns false if a value is out of range. */
static bool
decode_growth (const uint8_t *slot, struct gen_record *record)
{
  bool growing = (get_u32 (slot + SLOT_FEATURES) & FEATURE_GROWING) != 0;
  bool grown = (get_u32 (slot + SLOT_FEATURES) & FEATURE_GROWN) != 0;

  record->grow_to = get_u64 (slot + SLOT_GROW_TO);
  record->made_size = get_u64 (slot + SLOT_MADE_SIZE);
  if (growing ? record->grow_to <= record->size || record->grow_to > INT64_MAX
              : record->grow_to != 0)
    return false;
  return grown ? record->made_size != 0 && record->made_size < record->size
               : record->made_size == 0;
}

/* A blank copy has no generation, and a current copy has at least one. */
static bool
history_is_valid (uint32_t data, uint32_t count)
{
  return (data != DATA_BLANK || count == 0) &&
    (data != DATA_CURRENT || count > 0);
}

bool
meta_is_region_size (uint32_t size)
{
  return size >= BITMAPS_CHUNK && size <= UINT32_C (1) << 30 &&
    (size & (size - 1)) == 0;
}

enum meta_reason
meta_decode (const uint8_t slot[META_SLOT], struct gen_record *record,
             uint64_t *sequence)
{
  memset (record, 0, sizeof *record);
  *sequence = 0;

  if (all_bytes (slot, META_SLOT, 0))
    return META_EMPTY;
  if (memcmp (slot, slot_magic, sizeof slot_magic) != 0)
    return META_BAD_MAGIC;
  if (get_u32 (slot + SLOT_CRC) != wire_crc32c (slot, SLOT_CRC))
    return META_BAD_CRC;
  if (get_u32 (slot + SLOT_VERSION) > META_VERSION ||
      (get_u32 (slot + SLOT_FEATURES) & ~(uint32_t) FEATURE_ALL) != 0)
    return META_BAD_VERSION;

  uint32_t flags = get_u32 (slot + SLOT_FLAGS);
  struct gen_record found = {
    .volume = get_u64 (slot + SLOT_VOLUME),
    .node = get_u64 (slot + SLOT_NODE),
    .peer = get_u64 (slot + SLOT_PEER),
    .size = get_u64 (slot + SLOT_SIZE),
    .region_size = get_u32 (slot + SLOT_REGION_SIZE),
    .data = get_u32 (slot + SLOT_DATA),
    .primary = get_u64 (slot + SLOT_PRIMARY),
    .both = (flags & FLAG_BOTH) != 0,
    .answered = (flags & FLAG_ANSWERED) != 0,
    .outdated = (flags & FLAG_OUTDATED) != 0,
    .has_data = (flags & FLAG_HAS_DATA) != 0,
    .cached = (get_u32 (slot + SLOT_FEATURES) & FEATURE_CACHED) != 0,
  };
  uint64_t number = get_u64 (slot + SLOT_SEQUENCE);

  /* The sequence number cannot exceed INT64_MAX in real use, so a higher value
   * means that the slot is damaged.
   */
  if (get_u32 (slot + SLOT_VERSION) != META_VERSION || number == 0 ||
      number > INT64_MAX || found.node == 0 || found.size == 0 ||
      found.size > INT64_MAX || !meta_is_region_size (found.region_size) ||
      found.data >= DATA_STATE_COUNT ||
      !history_is_valid (found.data, get_u32 (slot + SLOT_COUNT)) ||
      (flags & ~(uint32_t) FLAG_ALL) != 0 || !decode_history (slot, &found) ||
      !decode_idle (slot, &found) || !decode_attempt (slot, &found) ||
      !decode_growth (slot, &found) || !disk_is_valid (slot, found.size) ||
      !decode_compared (slot, &found) || !decode_holder (slot, &found) ||
      !decode_fork (slot, &found) || !decode_cache_id (slot, &found) ||
      !decode_doubt (slot, &found) || !decode_boot (slot, &found) ||
      !unreadable_is_valid (slot, found.size))
    return META_BAD_VALUE;

  *record = found;
  *sequence = number;
  return META_OK;
}

void
meta_put_disk (uint8_t slot[META_SLOT], const struct meta_disk *disk)
{
  uint32_t features = get_u32 (slot + SLOT_FEATURES);

  assert (disk->sample_count <= META_SAMPLES);
  memset (slot + SLOT_END, 0, SLOT_DISK_END - SLOT_END);
  features &= ~(uint32_t) FEATURE_DISK;
  if (disk->name[0] != '\0' || disk->sample_count > 0)
    features |= FEATURE_DISK;
  put_u32 (slot + SLOT_FEATURES, features);
  memcpy (slot + SLOT_DISK_NAME, disk->name, META_DISK_NAME);
  put_u32 (slot + SLOT_SAMPLE_COUNT, disk->sample_count);
  for (uint32_t i = 0; i < disk->sample_count; i++) {
    uint8_t *at = slot + SLOT_SAMPLES + i * SLOT_SAMPLE;

    put_u64 (at, disk->samples[i].offset);
    put_u64 (at + 8, disk->samples[i].hash);
  }
  put_u32 (slot + SLOT_CRC, wire_crc32c (slot, SLOT_CRC));
  assert (disk_is_valid (slot, get_u64 (slot + SLOT_SIZE)));
}

void
meta_get_disk (const uint8_t slot[META_SLOT], struct meta_disk *disk)
{
  memset (disk, 0, sizeof *disk);
  memcpy (disk->name, slot + SLOT_DISK_NAME, META_DISK_NAME);
  disk->sample_count = get_u32 (slot + SLOT_SAMPLE_COUNT);
  assert (disk->sample_count <= META_SAMPLES);
  for (uint32_t i = 0; i < disk->sample_count; i++) {
    const uint8_t *at = slot + SLOT_SAMPLES + i * SLOT_SAMPLE;

    disk->samples[i].offset = get_u64 (at);
    disk->samples[i].hash = get_u64 (at + 8);
  }
}

void
meta_put_unreadable (uint8_t slot[META_SLOT],
                     const struct meta_unreadable *unreadable)
{
  uint32_t features = get_u32 (slot + SLOT_FEATURES), count = 0;
  uint64_t size = get_u64 (slot + SLOT_SIZE);

  assert (unreadable->count <= META_UNREADABLE);
  memset (slot + SLOT_UNREADABLE, 0, SLOT_CRC - SLOT_UNREADABLE);
  /* In a resize, the data file grows before the record.  The part of a range
   * beyond the record's size is saved with the record that has the new size.
   */
  for (; count < unreadable->count && unreadable->ranges[count].offset < size;
       count++) {
    const struct meta_range *range = &unreadable->ranges[count];
    uint8_t *at = slot + SLOT_RANGES + count * SLOT_RANGE;
    uint64_t room = size - range->offset;

    put_u64 (at, range->offset);
    put_u64 (at + 8,
             (range->length < room ? range->length : room) |
               (range->invalid ? RANGE_INVALID : 0));
  }
  features &= ~(uint32_t) FEATURE_UNREADABLE;
  if (count > 0)
    features |= FEATURE_UNREADABLE;
  put_u32 (slot + SLOT_FEATURES, features);
  put_u32 (slot + SLOT_UNREADABLE, count);
  put_u32 (slot + SLOT_CRC, wire_crc32c (slot, SLOT_CRC));
  assert (unreadable_is_valid (slot, size));
}

void
meta_get_unreadable (const uint8_t slot[META_SLOT],
                     struct meta_unreadable *unreadable)
{
  memset (unreadable, 0, sizeof *unreadable);
  unreadable->count = get_u32 (slot + SLOT_UNREADABLE);
  assert (unreadable->count <= META_UNREADABLE);
  for (uint32_t i = 0; i < unreadable->count; i++) {
    const uint8_t *at = slot + SLOT_RANGES + i * SLOT_RANGE;

    unreadable->ranges[i] = (struct meta_range){
      .offset = get_u64 (at),
      .length = get_u64 (at + 8) & ~RANGE_INVALID,
      .invalid = (get_u64 (at + 8) & RANGE_INVALID) != 0,
    };
  }
}

/* Does REASON mean that a slot has a correct checksum but cannot be used? */
static bool
is_unsupported (enum meta_reason reason)
{
  return reason == META_BAD_VERSION || reason == META_BAD_VALUE;
}

enum meta_reason
meta_newest (const uint8_t slots[META_SLOTS * META_SLOT],
             struct gen_record *record, uint64_t *sequence, unsigned *slot)
{
  struct gen_record records[META_SLOTS];
  uint64_t sequences[META_SLOTS];
  enum meta_reason reasons[META_SLOTS];

  for (unsigned i = 0; i < META_SLOTS; i++)
    reasons[i] = meta_decode (slots + i * META_SLOT, &records[i],
                              &sequences[i]);

  *slot = reasons[1] == META_OK &&
    (reasons[0] != META_OK || sequences[1] > sequences[0]);
  *record = records[*slot];
  *sequence = sequences[*slot];

  if (reasons[*slot] == META_OK && !is_unsupported (reasons[!*slot]))
    return META_OK;
  return reasons[0] > reasons[1] ? reasons[0] : reasons[1];
}

void
meta_encode_page (uint32_t page, const uint8_t *bits, uint8_t out[META_PAGE])
{
  memcpy (out, bits, BITMAPS_PAGE_BYTES);
  put_u32 (out + PAGE_MAGIC, page_magic);
  put_u32 (out + PAGE_NUMBER, page);
  put_u32 (out + PAGE_RESERVED, 0);
  put_u32 (out + PAGE_CRC, wire_crc32c (out, PAGE_CRC));
}

bool
meta_decode_page (uint32_t page, const uint8_t in[META_PAGE], uint8_t *bits)
{
  if (all_bytes (in, META_PAGE, 0)) {
    memset (bits, 0, BITMAPS_PAGE_BYTES);
    return true;
  }
  if (get_u32 (in + PAGE_MAGIC) != page_magic ||
      get_u32 (in + PAGE_NUMBER) != page ||
      get_u32 (in + PAGE_CRC) != wire_crc32c (in, PAGE_CRC)) {
    memset (bits, 0xff, BITMAPS_PAGE_BYTES);
    return false;
  }
  memcpy (bits, in, BITMAPS_PAGE_BYTES);
  return true;
}

void
meta_encode_count (struct meta_count count, uint8_t page[META_PAGE])
{
  if (count.own == 0 && count.peer == 0)
    return;
  put_u32 (page + PAGE_MAGIC, count_magic);
  put_u32 (page + PAGE_OWN, count.own);
  put_u32 (page + PAGE_PEER, count.peer);
  put_u32 (page + PAGE_CRC, wire_crc32c (page, PAGE_CRC));
}

bool
meta_decode_count (uint8_t page[META_PAGE], struct meta_count *count)
{
  *count = (struct meta_count){ 0, 0 };
  if (get_u32 (page + PAGE_MAGIC) != count_magic ||
      get_u32 (page + PAGE_CRC) != wire_crc32c (page, PAGE_CRC))
    return false;
  count->own = get_u32 (page + PAGE_OWN);
  count->peer = get_u32 (page + PAGE_PEER);
  put_u32 (page + PAGE_MAGIC, page_magic);
  put_u32 (page + PAGE_NUMBER, 0);
  put_u32 (page + PAGE_RESERVED, 0);
  put_u32 (page + PAGE_CRC, wire_crc32c (page, PAGE_CRC));
  return true;
}
