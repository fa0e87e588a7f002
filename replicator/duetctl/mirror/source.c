/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * source.c: answers the requests of the receiving side.  README.md lists them.
 * No request can write to a volume, or name a snapshot of a user.
 */
#include "duetctl/host/thin-status.h"
#include "duetctl/record/record.h"
#include "duetctl/volume/create.h"
#include "catalog.h"
#include "sender.h"
#include "source-login.h"
#include "source.h"

enum { REPORT_MAX = 256 * 1024, GUEST_MAX = 256 * 1024 };
enum { QUERY_MAX_MS = 120000, FASTEST_BYTES_PER_MS = 1 << 20 };

/* ---------------------------------------------------------------- volumes */

/* Returns the name of this host, if the other host of PAIR has no node in CONF.
 */
static const char *
only_host (const struct volume_conf *conf, const struct volume_conf *pair)
{
  const struct conf_node *peer = volume_other_node (pair);
  const struct conf_node *other = volume_other_node (conf);

  if (peer == NULL || conf_is_cluster (conf) ||
      (other != NULL && names_is_host (other->name, peer->name)))
    return "";
  return pair->nodes[peer == pair->nodes].name;
}

static struct message_volume
source_volume (const char *name, bool all, uint64_t guest)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  AUTO (node_status, status) = find_node_status (name);

  return (struct message_volume){
    .name = lists_copy_text (name),
    .id = lists_copy_text (status.volume_id),
    .group = !all  ? lists_copy_text ("all")
      : guest != 0 ? format_text ("guest %" PRIu64, guest)
                   : format_text ("volume %s", name),
    .only_on = lists_copy_text (only_host (conf, pair)),
    .settings = conf != NULL ? new_conf_own_settings (conf) : (struct pairs){},
    .has_settings = conf != NULL,
  };
}

/* With --volumes, the ids of the volumes are remembered, so that the mirror
 * follows a rename.
 */
static bool
is_chosen (struct mirror *mirror, const struct message_volume *volume)
{
  struct mirror_settings *settings = &mirror->settings;

  if (lists_has_text (settings->ids, volume->id))
    return true;
  if (!lists_has_text (settings->volumes, volume->name))
    return false;
  if (!message_is_stopped (volume)) {
    lists_add_text (&settings->ids, "%s", volume->id);
    settings->has_ids = true;
    mirror_save_settings (mirror);
  }
  return true;
}

bool
source_list_pair (struct mirror *mirror, struct message_volumes *list)
{
  bool all = !mirror->settings.selects;
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  AUTO (strings, names) = {};

  if (mirror->settings.exists &&
      !files_exists (mirror_path (mirror->name, MIRRORS_SETTINGS)))
    return fail_with (false, "the source has removed this mirror.");
  if (!volumes_list (&volumes))
    return false;
  for (size_t i = 0; i < volumes.count; i++)
    if (mirrors_can_cover (volumes.list[i].conf))
      lists_add_text (&names, "%s", volumes.list[i].name);
  AUTO (numbers, guests) = mirror_guests (names.at, names.count);

  for (size_t i = 0; i < names.count; i++) {
    struct message_volume volume = source_volume (names.at[i], all,
                                                  guests.at[i]);

    if (all || is_chosen (mirror, &volume))
      vector_add (list, volume);
    else
      message_volume_clear (&volume);
  }
  return true;
}

/* Adds the configuration of the guest that uses VOLUME to SNAPSHOT, or the
 * reason why it cannot be sent.
 */
static void
add_guest (struct message_snapshot *snapshot, const char *volume)
{
  AUTO (numbers, guests) = mirror_guests (&volume, 1);
  uint64_t number = guests.at[0];
  AUTO (strings, paths) = files_glob (
    files_text (GUESTS_FOLDERS "/%" PRIu64 ".conf", number));
  struct textfile file = { .text = NULL };

  if (number == 0 || paths.count == 0)
    return;
  const char *path = paths.at[0], *error = textfile_read (path, &file);

  if (error != NULL || file.length > GUEST_MAX)
    snapshot->why_no_guest = format_text (
      "%s is not mirrored: %s", path,
      error != NULL ? error : "it is larger than 256 KiB.  Shorten it");
  else
    snapshot->guest = (struct message_guest){ true, number,
                                              strstr (path, "/lxc/") != NULL,
                                              lists_copy_text (file.text) };
  textfile_free (&file);
}

/* ------------------------------------------------------------- free space */

/* Notes the pool of SENDING on HOST, if it is the fullest one so far. */
static void
note_pool (struct sending *sending, const char *host, struct mirror_pools pools)
{
  const struct mirror_pool *pool = NULL;

  vector_foreach (one, pools)
    if (pool == NULL && strcmp (one->name, sending->pool) == 0 &&
        strcmp (one->host, host) == 0)
      pool = one;
  if (pool == NULL)
    return;
  uint64_t left = pool->free_bytes, total = pool->total_bytes;

  if (total == 0 ||
      (sending->there.total_bytes > 0 && sending->there.free_bytes <= left))
    return;
  snprintf (sending->host, sizeof sending->host, "%s", host);
  sending->there = (struct free_space){
    .free_bytes = left,
    .total_bytes = total,
    .used_percent = (unsigned) ((total - left) * 100 / total),
  };
}

/* Each query is an ssh login.  So the next one is due when guests could have
 * used up the free space.
 */
static void
query_other_hosts (struct source *source)
{
  CLEANUP_VECTOR struct mirror_pools pools = {};
  AUTO (strings, asked) = {};
  uint64_t pause_ms = QUERY_MAX_MS;

  for (struct sending *one = source->sendings; one != NULL; one = one->next) {
    CLEANUP_CONF struct volume_conf *conf = volume_read_conf (one->volume);
    int me = mirror_this_node (one->volume);

    one->there = (struct free_space){ .total_bytes = 0 };
    for (int i = 0; conf != NULL && i < conf->node_count; i++) {
      const struct conf_node *node = &conf->nodes[i];

      if (i == me || strcmp (mirror_via (), "none") == 0)
        continue;
      if (!lists_has_text (asked, node->name)) {
        lists_add_text (&asked, "%s", node->name);
        mirror_add_pools (&pools, mirror_via (), node);
      }
      note_pool (one, node->name, pools);
    }
    if (one->there.total_bytes > 0)
      pause_ms = least (pause_ms, one->there.free_bytes / FASTEST_BYTES_PER_MS);
  }
  source->query_ms = clock_ms () + pause_ms;
}

static bool
fail_for_room (bool result, const char *place)
{
  return fail_with (
    result,
    "the round has stopped, because its snapshots would fill %s.  Make space "
    "there, or use a faster line.",
    place);
}

/* A round gives way if a disk or its thin pool is 90 % full, and if the round's
 * snapshots take more of it than is still free.  Both copies have the same
 * data.  If the round is too late, the nodes act: see snapshot/temporary.c.
 */
static bool
fills_disk (const struct source *source, bool is_here)
{
  uint64_t bytes = 0;

  for (struct sending *one = source->sendings; one != NULL; one = one->next) {
    struct free_space disk = one->there;

    if ((is_here &&
         (one->is_elsewhere || !free_space_of_path (one->folder, &disk))) ||
        disk.used_percent < 90)
      continue;
    AUTO (snapshot_list, all) = mirror_snapshots (one->volume);
    const struct snapshot_item *own = vector_find (all.items, name,
                                                   one->snapshot);

    bytes += own != NULL ? own->disk_bytes : 0;
    if (bytes > disk.free_bytes)
      return fail_for_room (
        true,
        is_here ? one->folder
                : files_text ("the pool %s on %s", one->pool, one->host));
  }
  return false;
}

static bool
fills_host (void *source)
{
  return fills_disk (source, true) || fills_disk (source, false);
}

/* --------------------------------------------------------------- requests */

static const char *
name_of (const struct source *source, const char *id)
{
  const struct message_volume *volume = message_find_id (source->volumes, id);

  if (volume != NULL)
    return volume->name;
  return fail_with (
    NULL, "the volume was deleted, or its node was stopped, during the round.");
}

/* Returns the pointer to the sending of volume ID, or the end of the list. */
static struct sending **
find_sending (struct source *source, const char *id)
{
  struct sending **at = &source->sendings;

  while (*at != NULL && strcmp ((*at)->id, id) != 0)
    at = &(*at)->next;
  return at;
}

static void
save_report (const struct source *source, struct mirror_report report)
{
  report.received = (uint64_t) time (NULL);
  if (source->mirror->catalog == NULL && report.exists &&
      schema_dump_size (AS (mirror_report, &report)) <= REPORT_MAX)
    mirror_save_report (source->mirror, &report);
}

/* Has the mirror promoted VOLUME, and has this side written it too? */
static bool
is_written (const struct source *source, struct message_volume volume,
            const struct mirror_report *report)
{
  const struct mirror_volume *reported = vector_find (report->volumes, id,
                                                      volume.id);
  char last[OWN_NAME];

  return !message_is_stopped (&volume) && reported != NULL &&
    reported->is_promoted &&
    (own_newest (source->mirror, volume.name, last) == 0 ||
     !mirror_is_unchanged (volume.name, last));
}

/* Each function answer_NAME returns false if it has sent no answer. */
static bool
answer_survey (struct source *source, const struct message_request *request)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  const struct conf_node *peer = volume_other_node (pair);

  if (source->begin_return != NULL && request->sender.exists &&
      !sender_admit (&source->mirror->catalog->record, &request->sender))
    return fail_with (false, RECORD_RETIRED);
  message_volumes_clear (&source->volumes);
  if (!source->list (source->mirror, &source->volumes)) {
    message_volumes_clear (&source->volumes);
    return false;
  }
  vector_foreach (volume, source->volumes)
    volume->is_written = is_written (source, *volume, &request->report);
  save_report (source, request->report);
  /* For fills_host.  A survey follows each checkpoint. */
  thin_status_renew ();
  if (source->sendings != NULL && clock_ms () >= source->query_ms)
    query_other_hosts (source);
  AUTO (sender, sender) = sender_describe ();
  AUTO (pairs, keys) = source_login_describe ();
  const struct message_survey answer = { source->volumes, sender,
                                         peer != NULL ? peer->name : NULL,
                                         (uint64_t) time (NULL), keys };

  return line_send (source->line, AS (message_survey, &answer), NULL);
}

/* A snapshot that cannot be released or deleted does not stop the rounds.  For
 * example, a host that has lost its power counts as a reader for a minute.
 */
static bool
tidy (struct source *source, struct message_keeps keep)
{
  vector_foreach (one, keep) {
    sending_close (find_sending (source, one->id));
    if (one->times.count > MIRROR_SEGMENTS)
      return false;
    const char *volume = name_of (source, one->id);

    if (volume != NULL)
      own_tidy (source->mirror, volume, &one->times, 0);
  }
  free (mirror_take_error ());
  return true;
}

/* Checks that a snapshot of the volume ID is a valid state.  Sets *STATUS. */
static bool
check_volume (const struct source *source, const char *id,
              struct node_status *status)
{
  const char *volume = name_of (source, id);

  node_status_clear (status);
  if (volume == NULL || !(*status = mirror_status (volume)).exists)
    return false;
  if (strcmp (status->volume_id, id) != 0)
    return fail_with (false, "%s was replaced by another volume.", volume);
  if (status->state.is_rolling_back)
    return fail_with (false,
                      "%s: a rollback is not finished: see duetctl status %s.",
                      volume, volume);
  return true;
}

/* Creates the snapshot NAME of the volumes that KEEP names. */
static bool
create_snapshots (const struct source *source, struct message_keeps keep,
                  const char *name)
{
  AUTO (snapshot_created, result) = {};
  CLEANUP_FREE char *names = NULL;
  bool are_valid = keep.count > 0;
  AUTO (node_status, status) = {};

  vector_foreach (one, keep)
    if (check_volume (source, one->id, &status))
      format_append (&names, names != NULL ? ",%s" : "%s",
                     name_of (source, one->id));
    else
      are_valid = false;
  WATCHDOG (names);
  if (are_valid)
    result = snapshot_group_create (names, name, &(int){ 0 });
  return result.exists;
}

/* A return must not begin if it cannot read all data.  The node knows the
 * ranges that a promotion has left out.
 */
static bool
check_readable (struct sending *sending)
{
  AUTO (snapshot_list, all) = mirror_snapshots (sending->volume);
  const struct snapshot_item *own = vector_find (all.items, name,
                                                 sending->snapshot);
  struct byte_ranges ranges = own != NULL ? own->damaged
                                          : (struct byte_ranges){};
  CLEANUP_FREE char *text = snapshot_ranges_text (ranges, SIZE_MAX);
  static uint8_t piece[PIECE];

  vector_foreach (range, ranges)
    if (!snapshot_source_read (&sending->source, piece,
                               least (PIECE, range->length), range->offset)) {
      free (mirror_take_error ());
      return fail_with (false,
                        "%s is damaged at the mirror: %s.  First overwrite "
                        "these ranges: see \"A bad sector\" in docs/mirror.md.",
                        sending->volume, text);
    }
  return true;
}

/* Opens the new snapshot NAME of the volume ID, and adds it to TAKEN. */
static bool
open_snapshot (struct source *source, const char *id, const char *name,
               struct message_snapshots *taken)
{
  AUTO (node_status, status) = {};
  /* A rollback may have begun just before the snapshot. */
  struct sending *sending = check_volume (source, id, &status)
    ? sending_open (name_of (source, id), name, &status)
    : NULL;

  if (sending == NULL)
    return false;
  *find_sending (source, id) = sending;
  if (source->begin_return != NULL && !check_readable (sending))
    return false;
  struct message_taken one = { lists_copy_text (id),
                               { .size = sending->size } };

  add_guest (&one.snapshot, sending->volume);
  vector_add (taken, one);
  return true;
}

static bool
answer_snapshot (struct source *source, const struct message_request *request)
{
  AUTO (message_snapshots, taken) = {};
  uint64_t time = request->time;
  const char *name = own_name (source->mirror, time);
  /* own.c must recognize the name. */
  bool done = tidy (source, request->keep) && time != 0 &&
    format_read_utc (UTC_OF (time)) == time &&
    create_snapshots (source, request->keep, name);

  vector_foreach (one, request->keep)
    done = done && open_snapshot (source, one->id, name, &taken);
  return done && line_send (source->line, AS (message_snapshots, &taken), NULL);
}

static bool
answer_read (struct source *source, struct sending *sending,
             const struct message_request *request, struct line_payload hashes)
{
  if (sending_read (sending, source->line, request, hashes))
    return true;
  if (line_is_lost (source->line))
    return false;
  AUTO (snapshot_list, all) = mirror_snapshots (sending->volume);
  const struct snapshot_item *own = vector_find (all.items, name,
                                                 sending->snapshot);

  if (!all.exists || (own != NULL && strcmp (own->state, "released") != 0))
    return false;
  /* While the snapshot is open, only a node that lacks room gives it up. */
  free (mirror_take_error ());
  return fail_for_room (
    false,
    files_text ("the pool %s on a host of %s", sending->pool, sending->volume));
}

static bool
answer_empty (const struct source *source)
{
  return line_send (source->line, AS (pairs, &(struct pairs){}), NULL);
}

static bool
answer_request (struct source *source, const struct message_request *request,
                struct line_payload payload)
{
  enum message_kind kind = request->kind;
  struct sending *sending = *find_sending (source, request->id);
  uint64_t since = request->since;
  struct message_plan plan;

  if (kind == DO_SURVEY)
    return answer_survey (source, request);
  if (kind == DO_SNAPSHOT)
    return answer_snapshot (source, request);
  if (kind == DO_TIDY)
    return tidy (source, request->keep) && answer_empty (source);
  if (kind == DO_PLAN && sending != NULL)
    return sending_plan (sending, request,
                         since != 0 ? own_name (source->mirror, since) : NULL,
                         &plan) &&
      line_send (source->line, AS (message_plan, &plan), NULL);
  bool begins = kind == DO_BEGIN, reads = kind == DO_READ;

  if ((begins || reads) && sending != NULL && source->begin_return != NULL &&
      !source->begin_return (source, sending->volume, begins))
    return false;
  if (begins && sending != NULL)
    return answer_empty (source);
  if (reads && sending != NULL)
    return answer_read (source, sending, request, payload);
  return fail_with (false, "this request is not allowed.");
}

struct message_request
source_serve (struct source *source, enum round_mode mode)
{
  struct line_payload payload;
  struct message_request request = {};

  line_send_handshake (source->line, mode);
  line_set_guard (source->line, fills_host, source);
  while (
    line_receive (source->line, AS (message_request, &request), &payload) &&
    request.kind != DO_END) {
    complain_collect (true);
    bool is_answered = answer_request (source, &request, payload);
    CLEANUP_FREE char *error = mirror_take_error ();

    complain_collect (false);
    if (line_is_lost (source->line))
      complain ("%s", error);
    else if (!is_answered)
      line_send_error (source->line, error);
  }
  line_set_guard (source->line, NULL, NULL);
  save_report (source, request.report);
  return request;
}

void
source_end (struct source *source)
{
  char volume[CONF_VOLUME];

  while (source->sendings != NULL) {
    strcpy (volume, source->sendings->volume);
    sending_close (&source->sendings);
    own_tidy (source->mirror, volume, NULL, 0);
  }
  message_volumes_clear (&source->volumes);
}
