/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * existing.c: looks for files of an earlier volume, or of an interrupted
 * command, at the path where a new volume's data will be stored.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "duetctl/host/files.h"
#include "duetctl/host/metadata.h"
#include "create.h"
#include "duetctl/host/task.h"
#include "duetctl/record/record.h"
#include "duetctl/status/clients.h"
#include "image-file.h"

/* Returns the volume on this node whose data is FILE, or NULL.  The caller
 * frees the result.
 */
static char *
owner_of (const char *file)
{
  CLEANUP_VOLUMES struct volumes volumes = { .count = 0 };

  volumes_list (&volumes);
  for (size_t i = 0; i < volumes.count; i++) {
    CLEANUP_FREE char *data_file = volume_file (volumes.list[i].name,
                                                volumes.list[i].conf);

    if (data_file != NULL && strcmp (data_file, file) == 0)
      return strdup (volumes.list[i].name);
  }
  return NULL;
}

bool
existing_check_free (const struct creation *creation)
{
  const char *host = creation->pair->nodes[creation->me].name;
  CLEANUP_FREE char *owner = owner_of (creation->file);

  if (owner != NULL)
    complain ("%s is the data of the volume %s on %s: choose another name.",
              creation->file, owner, host);
  else if (image_file_is_being_written (creation->file) ||
           image_file_is_being_written (files_text ("%s.duet", creation->file)))
    complain ("%s is in use by a program that runs on %s: choose another name.",
              creation->file, host);
  else if (access (creation->file, F_OK) == -1) {
    if (creation->request->keep)
      complain ("--keep: %s has no %s, so its copy starts empty.", host,
                creation->file);
    return true;
  }
  else if (creation->request->keep)
    return true;
  else
    complain ("%s is left from a deleted volume of this name on %s.\n"
              "To bring that volume back: duetctl undelete %s\n"
              "To delete its data: duetctl purge %s\n"
              "If neither finds the file, move it away.",
              creation->file, host, creation->request->name,
              creation->request->name);
  return false;
}

/* -------------------------------------------------------------------- use */

static bool
has_data (const char *file)
{
  CLEANUP_CLOSE int fd = open (file, O_RDONLY | O_CLOEXEC);

  return fd == -1 ? errno != ENOENT
                  : lseek (fd, 0, SEEK_DATA) != -1 || errno != ENXIO;
}

/* Infers from the generation history whether the volume was used.  With two
 * nodes, the first client starts a second generation.  A single node stays in
 * the first generation, so its volume has to be counted as used.
 */
static enum existing_data_use
use_of_record (const struct gen_record *record)
{
  if (record->history_count == 0)
    return USE_NONE;
  return record->history_count == 1 && record->history[0].kind == GEN_CREATE &&
      record->both
    ? USE_CONNECTED
    : USE_SERVED;
}

enum existing_data_use
existing_data_use (const struct volume_conf *conf, const char *file)
{
  enum existing_data_use use = USE_NONE;
  struct gen_record record;

  if (metadata_read (conf, file, &record))
    use = use_of_record (&record);
  else if (errno != ENOENT)
    use = USE_SERVED;
  if (use == USE_SERVED || !has_data (file))
    return use;
  return use == USE_NONE ? USE_IMPORTED : USE_SERVED;
}

bool
existing_volume_id (const struct volume_conf *conf, const char *file,
                    char id[ID_TEXT])
{
  struct gen_record record;

  if (!metadata_read (conf, file, &record) || record.volume == 0)
    return false;
  id_text (record.volume, id);
  return true;
}

/* --------------------------------------------------------------- the volume */

struct existing
existing_find_volume (const struct creation *creation)
{
  const char *name = creation->request->name;
  AUTO (task_creation, task) = task_content_creation (name);
  struct existing found = {
    .exists = is_volume (name),
    .begun = task.exists,
    .keep = task.keeps,
    .conf = volume_read_conf (name),
    .use = USE_SERVED,
  };
  const char *pool = task.pool;
  CLEANUP_FREE char *file = volume_file (name, found.conf);

  if (found.conf != NULL || pool == NULL)
    pool = pools_of_volume (found.conf);
  found.in_other_pool = (found.conf != NULL || found.begun) &&
    strcmp (pool, creation->pool) != 0;
  found.is_in_use = found.exists && units_has_systemd () &&
    clients_exist_here (name);
  if (file != NULL && !found.is_in_use)
    found.use = existing_data_use (found.conf, file);
  return found;
}

static bool
is_in_charge (const char *name, const struct volume_conf *conf)
{
  AUTO (node_status, status) = volume_ask_status (name, conf);

  return status.state.is_in_charge;
}

static bool
is_in_record (const char *name)
{
  const struct record *record = record_stored ();

  for (size_t i = 0; i < record->volume_count; i++)
    if (strcmp (record->volumes[i].name, name) == 0)
      return true;
  return false;
}

bool
existing_is_unfinished (const struct creation *creation,
                        const struct existing *found)
{
  const struct volume_request *request = creation->request;
  struct leftover facts = {
    .exists = found->exists,
    .is_valid = found->conf != NULL,
    .is_begun = found->begun,
    .keeps = request->keep || found->keep,
    .is_in_use = found->is_in_use,
    .is_recorded = is_in_record (request->name),
    .use = found->use,
  };

  /* A node can be slow to answer, so it is asked only if that matters. */
  if (facts.is_valid && !facts.is_begun && request->second) {
    facts.is_in_charge = facts.keeps &&
      is_in_charge (request->name, found->conf);
    facts.is_connected = facts.use == USE_CONNECTED &&
      units_is_connected (request->name);
    facts.has_same_port = found->conf->link_port ==
      ports_of_number (creation->pair, "link-port", creation->number);
  }
  return leftover_is_unfinished (&facts, request->second);
}

bool
existing_is_repeated (const struct creation *creation,
                      const struct existing *before, const struct existing *now)
{
  const char *size = now->conf != NULL ? conf_value (now->conf, "size") : NULL;
  bool by_peer = creation->peer_has_finished &&
    (!before->exists || before->use < USE_SERVED);
  /* Once the nodes have connected, the other one can serve alone.  But this
   * copy lacks the image of --from.
   */
  bool may_be_used = now->use == USE_SERVED ||
    (now->use == USE_CONNECTED && now->begun &&
     creation->request->from == NULL);

  return !creation->request->second && now->exists && may_be_used &&
    (before->begun || now->begun || by_peer) && size != NULL &&
    strcmp (size, creation->request->size) == 0;
}
