/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * source.c: answers the requests of the receiving side.  README.md lists them.
 * No request can write to a volume, or name a snapshot of a user.
 */
#include "duetctl/backup/snapshot.h"
#include "duetctl/host/thin-status.h"
#include "duetctl/record/record.h"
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
    return NULL;
  return pair->nodes[peer == pair->nodes].name;
}

static json_t *
source_volume (const char *name, const char *group, unsigned guest)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  json_auto_t *status = find_node_status (name);
  json_auto_t *settings = conf != NULL ? settings_of (conf, false) : NULL;

  return message_volume ((struct message_volume){
    .name = name,
    .id = node_details_of (status).volume_id,
    .group = group != NULL ? group
      : guest != 0         ? files_text ("guest %u", guest)
                           : files_text ("volume %s", name),
    .only_on = only_host (conf, pair),
    .settings = settings,
  });
}

/* With --volumes, the ids of the volumes are remembered, so that the mirror
 * follows a rename.
 */
static bool
is_chosen (struct mirror *mirror, struct message_volume volume)
{
  struct mirror_settings settings = mirror_file_settings (mirror->settings);

  if (list_has_text (settings.ids, volume.id))
    return true;
  if (!list_has_text (settings.volumes, volume.name))
    return false;
  if (!volume.is_stopped) {
    json_array_append_new (settings.ids, json_string (volume.id));
    files_publish (mirror_path (mirror->name, MIRRORS_SETTINGS),
                   mirror->settings);
  }
  return true;
}

json_t *
source_list_pair (struct mirror *mirror)
{
  bool all = mirror_file_settings (mirror->settings).volumes == NULL;
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };
  json_t *list;

  if (mirror->settings != NULL &&
      !files_exists (mirror_path (mirror->name, MIRRORS_SETTINGS)))
    return fail_with (NULL, "the pair has removed this mirror.");
  if (!volumes_list (&volumes))
    return NULL;
  json_auto_t *guests = guests_read ();

  list = json_array ();
  for (size_t i = 0; i < volumes.count; i++)
    if (mirrors_can_cover (volumes.list[i].conf)) {
      json_auto_t *volume = source_volume (
        volumes.list[i].name, all ? NULL : "all",
        guests_user_of (guests, volumes.list[i].name));

      if (all || is_chosen (mirror, message_volume_of (volume)))
        json_array_append (list, volume);
    }
  return list;
}

/* Returns the configuration of the guest that uses VOLUME, or NULL.
 * If it cannot be sent, returns a string with the reason.
 */
static json_t *
guest_json (const char *volume)
{
  json_auto_t *guests = guests_read ();
  unsigned number = guests_user_of (guests, volume);
  json_auto_t *paths = files_glob (
    files_text (GUESTS_FOLDERS "/%u.conf", number));
  const char *path = json_string_value (json_array_get (paths, 0));
  struct textfile file = { .text = NULL };
  json_t *guest;

  if (number == 0 || path == NULL)
    return NULL;
  const char *error = textfile_read (path, &file);

  if (error != NULL || file.length > GUEST_MAX)
    guest = text_json (files_text (
      "%s is not mirrored: %s", path,
      error != NULL ? error : "it is larger than 256 KiB.  Shorten it"));
  else
    guest = message_guest ((struct message_guest){
      number, strstr (path, "/lxc/") != NULL, file.text });
  textfile_free (&file);
  return guest;
}

/* ------------------------------------------------------------- free space */

/* Notes the pool of SENDING in POOLS, if it is the fullest one so far. */
static void
note_pool (struct sending *sending, const char *host, const json_t *pools)
{
  const json_t *pool = json_array_get (listed_find_pool (pools, sending->pool),
                                       0);
  uint64_t left = listed_pool (pool).free_bytes;
  uint64_t total = listed_pool (pool).total_bytes;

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
  json_auto_t *answers = json_object ();
  uint64_t pause_ms = QUERY_MAX_MS;

  for (struct sending *one = source->sendings; one != NULL; one = one->next) {
    CLEANUP_CONF struct volume_conf *conf = volume_read_conf (one->volume);
    int me = mirror_this_node (one->volume);

    one->there = (struct free_space){ .total_bytes = 0 };
    for (int i = 0; conf != NULL && i < conf->node_count; i++) {
      const struct conf_node *node = &conf->nodes[i];

      if (i == me || strcmp (mirror_via (), "none") == 0)
        continue;
      if (!has_key (answers, node->name))
        json_object_set_new (
          answers, node->name,
          json_pack ("[o*]",
                     remote_ask_quietly (mirror_via (), node,
                                         WORDS ("pool", "list", "--json"))));
      note_pool (one, node->name,
                 json_array_get (json_object_get (answers, node->name), 0));
    }
    if (one->there.total_bytes > 0)
      pause_ms = least (pause_ms, one->there.free_bytes / FASTEST_BYTES_PER_MS);
  }
  source->query_ms = clock_ms () + pause_ms;
}

static bool
fail_for_room (bool result, const char *place)
{
  return fail_with (result,
                    "the round has stopped, because its snapshots would fill "
                    "%s.  Make room there, or use a faster line.",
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
    json_auto_t *all = mirror_snapshots (one->volume);

    bytes += listed_snapshot (listed_find_snapshot (all, one->snapshot))
               .disk_bytes;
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
  json_t *volume = message_find_id (source->volumes, id);

  if (volume != NULL)
    return message_volume_of (volume).name;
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
save_report (const struct source *source, json_t *report)
{
  const struct mirror_report changes = { .received = (uint64_t) time (NULL) };

  if (source->mirror->catalog == NULL &&
      mirror_file_amend_report (report, changes) &&
      json_dumpb (report, NULL, 0, JSON_COMPACT) <= REPORT_MAX)
    mirror_save_report (source->mirror, report);
}

/* Has the mirror promoted VOLUME, and has this side written it too? */
static bool
is_written (const struct source *source, struct message_volume volume,
            const json_t *report)
{
  const json_t *reported = mirror_file_find_id (
    mirror_file_report (report).volumes, volume.id);
  char last[OWN_NAME];

  return mirror_file_volume (reported).is_promoted &&
    (own_newest (source->mirror, volume.name, last) == 0 ||
     !mirror_is_unchanged (volume.name, last));
}

static json_t *
answer_survey (struct source *source, const struct message_request *request)
{
  CLEANUP_CONF struct volume_conf *pair = volume_read_conf (PAIR_NAME);
  const struct conf_node *peer = volume_other_node (pair);

  if (source->begin_return != NULL && request->sender != NULL &&
      !sender_admit (&source->mirror->catalog->record, request->sender))
    return fail_with (NULL, RECORD_RETIRED);
  json_decref (source->volumes);
  source->volumes = source->list (source->mirror);
  if (source->volumes == NULL)
    return NULL;
  list_foreach (one, source->volumes) {
    struct message_volume volume = message_volume_of (one);

    volume.is_written = is_written (source, volume, request->report);
    json_array_set_new (source->volumes, one_i, message_volume (volume));
  }
  save_report (source, request->report);
  /* For fills_host.  A survey follows each checkpoint. */
  thin_status_renew ();
  if (source->sendings != NULL && clock_ms () >= source->query_ms)
    query_other_hosts (source);
  json_auto_t *sender = sender_describe (), *keys = source_login_describe ();

  return message_survey ((struct message_survey){
    source->volumes, sender, peer != NULL ? peer->name : NULL,
    (uint64_t) time (NULL), keys });
}

/* A snapshot that cannot be released or deleted does not stop the rounds.  For
 * example, a host that has lost its power counts as a reader for a minute.
 */
static json_t *
answer_tidy (struct source *source, const struct message_request *request)
{
  object_foreach (id, times, request->keep) {
    sending_close (find_sending (source, id));
    if (!json_is_array (times) || json_array_size (times) > MIRROR_SEGMENTS)
      return NULL;
    const char *volume = name_of (source, id);

    if (volume != NULL)
      own_tidy (source->mirror, volume, times, 0);
  }
  json_decref (complain_take ());
  return json_object ();
}

/* Returns the status of the volume ID, if a snapshot of it is a valid state. */
static json_t *
check_volume (const struct source *source, const char *id)
{
  const char *volume = name_of (source, id);
  json_auto_t *status = volume != NULL ? mirror_status (volume) : NULL;

  if (status == NULL)
    return NULL;
  if (strcmp (node_details_of (status).volume_id, id) != 0)
    return fail_with (NULL, "%s was replaced by another volume.", volume);
  if (node_state_of (status).is_rolling_back)
    return fail_with (NULL,
                      "%s: a rollback is not finished: see duetctl status %s.",
                      volume, volume);
  return json_incref (status);
}

/* Creates the snapshot NAME of the volumes whose ids are the keys of KEEP. */
static bool
create_snapshots (const struct source *source, json_t *keep, const char *name)
{
  json_auto_t *result = NULL;
  CLEANUP_FREE char *names = NULL;
  bool are_valid = json_object_size (keep) > 0;

  object_foreach (id, times, keep) {
    json_auto_t *node = check_volume (source, id);

    are_valid &= node != NULL;
    if (node != NULL)
      format_append (&names, names != NULL ? ",%s" : "%s",
                     name_of (source, id));
  }
  WATCHDOG (names);
  if (are_valid)
    result = snapshot_group_create (names, name, &(int){ 0 });
  return result != NULL;
}

/* A return must not begin if it cannot read all data.  The node knows the
 * ranges that a promotion has left out.
 */
static bool
check_readable (struct sending *sending)
{
  json_auto_t *all = mirror_snapshots (sending->volume);
  const json_t *ranges =
    listed_snapshot (listed_find_snapshot (all, sending->snapshot)).damaged;
  CLEANUP_FREE char *text = snapshot_ranges_text (ranges, SIZE_MAX);
  static uint8_t piece[PIECE];

  list_foreach (range, ranges)
    if (!snapshot_source_read (&sending->source, piece,
                               least (PIECE, list_number_at (range, 1)),
                               list_number_at (range, 0))) {
      json_decref (complain_take ());
      return fail_with (false,
                        "%s is damaged at the mirror: %s.  First overwrite "
                        "these ranges: see \"A bad sector\" in docs/mirror.md.",
                        sending->volume, text);
    }
  return true;
}

/* Opens the new snapshot NAME of the volume ID, and describes it. */
static json_t *
open_snapshot (struct source *source, const char *id, const char *name)
{
  /* A rollback may have begun just before the snapshot. */
  json_auto_t *status = check_volume (source, id);
  struct sending *sending = status != NULL
    ? sending_open (name_of (source, id), name, status)
    : NULL;

  if (sending == NULL)
    return NULL;
  *find_sending (source, id) = sending;
  if (source->begin_return != NULL && !check_readable (sending))
    return NULL;
  json_auto_t *guest = guest_json (sending->volume);

  return message_snapshot ((struct message_snapshot){ sending->size, guest });
}

static json_t *
answer_snapshot (struct source *source, const struct message_request *request)
{
  json_t *keep = request->keep;
  json_auto_t *answer = answer_tidy (source, request);
  uint64_t time = request->time;
  const char *name = own_name (source->mirror, time);
  /* own.c must recognize the name. */
  bool done = answer != NULL && time != 0 &&
    mirror_time_of (mirror_time_text (time)) == time &&
    create_snapshots (source, keep, name);

  object_foreach (id, times, keep)
    done = done &&
      json_object_set_new (answer, id, open_snapshot (source, id, name)) == 0;
  return done ? json_incref (answer) : NULL;
}

static json_t *
answer_read (struct source *source, struct sending *sending,
             const struct message_request *request, struct line_payload hashes)
{
  json_t *answer = sending_read (sending, source->line, request, hashes);

  if (answer != NULL || line_is_lost (source->line))
    return answer;
  json_auto_t *all = mirror_snapshots (sending->volume);
  const json_t *snapshot = listed_find_snapshot (all, sending->snapshot);

  if (all == NULL ||
      (snapshot != NULL &&
       strcmp (listed_snapshot (snapshot).state, "released") != 0))
    return NULL;
  /* While the snapshot is open, only a node that lacks room gives it up. */
  json_decref (complain_take ());
  fail_for_room (
    false,
    files_text ("the pool %s on a host of %s", sending->pool, sending->volume));
  return NULL;
}

static json_t *
answer_request (struct source *source, const struct message_request *request,
                struct line_payload payload)
{
  enum message_kind kind = request->kind;
  struct sending *sending = *find_sending (source, request->id);
  uint64_t since = request->since;

  if (kind == DO_SURVEY)
    return answer_survey (source, request);
  if (kind == DO_SNAPSHOT)
    return answer_snapshot (source, request);
  if (kind == DO_TIDY)
    return answer_tidy (source, request);
  if (kind == DO_PLAN && sending != NULL)
    return sending_plan (sending, request,
                         since != 0 ? own_name (source->mirror, since) : NULL);
  bool begins = kind == DO_BEGIN, reads = kind == DO_READ;

  if ((begins || reads) && sending != NULL && source->begin_return != NULL &&
      !source->begin_return (source, sending->volume, begins))
    return NULL;
  if (begins && sending != NULL)
    return json_object ();
  if (reads && sending != NULL)
    return answer_read (source, sending, request, payload);
  return fail_with (NULL, "this request is not allowed.");
}

json_t *
source_serve (struct source *source, enum round_mode mode)
{
  struct line_payload payload;
  json_t *message;

  line_send_handshake (source->line, mode);
  line_set_guard (source->line, fills_host, source);
  while ((message = line_receive (source->line, &payload)) != NULL) {
    struct message_request request = message_request_of (message);

    if (request.kind == DO_END)
      break;
    complain_collect (true);
    json_t *answer = answer_request (source, &request, payload);
    json_auto_t *error = answer == NULL ? complain_take () : json_string ("");

    complain_collect (false);
    if (line_is_lost (source->line))
      complain ("%s", json_string_value (error));
    if (answer != NULL)
      line_send (source->line, answer, NULL);
    else
      line_send_error (source->line, json_string_value (error));
    json_decref (message);
  }
  line_set_guard (source->line, NULL, NULL);
  save_report (source, message_end_of (message).report);
  return message;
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
  json_decref (source->volumes);
}
