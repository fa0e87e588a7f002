/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * create.h: a volume that is being created on this host.
 *
 *   create.c    the steps on both hosts
 *   new-conf.c  its configuration, and the choice of its ports
 *   existing.c  files of an earlier volume in the same place
 */
#ifndef DUET_DUETCTL_CREATE_H
#define DUET_DUETCTL_CREATE_H

#include <stdint.h>

#include "duetctl/decide/leftover.h"
#include "image.h"
#include "volumes.h"
#include "base/id-text.h"

struct creation {
  const struct volume_request *request;
  /* pair.conf: the nodes and settings that all volumes share. */
  struct volume_conf *pair;
  char *path, *file; /* paths of the configuration and of the data */
  const char *pool;  /* name of the pool */
  struct image image;
  /* Index of this machine in pair->nodes. */
  int me;
  /* The volume's number: an offset that is added to each port of pair.conf. */
  long number;
  bool conf_written; /* this command has written the configuration */
  bool wrapped;      /* the raw data looks like an image file or an archive */
  /* This command, or an interrupted one, may have reached the other node. */
  bool may_be_on_peer;
  bool keeps_data; /* this command, or an interrupted one, has --keep */
  bool peer_is_away, peer_has_finished;
  bool alone; /* the configuration names only this node, for its first start */
};

/* For a cluster.  These check name and size, check that this host's pool allows
 * the size, and copy the image of --from to creation->file.  All return false
 * after printing an error.
 */
bool create_check_request (const struct volume_request *request);
bool create_check_size (const struct creation *creation);
bool create_import (struct creation *creation);

/* --------------------------------------------------------- configuration */

/* Writes the volume's configuration.  Its ports are those of pair.conf plus an
 * offset (creation->number).  Unless an offset was requested, the lowest offset
 * that gives free ports is used.  Returns the exit status.
 */
int new_conf_write (struct creation *creation);
/* Only returns its text, which the caller frees. */
char *new_conf_text (const struct creation *creation);
/* Returns the lines of the file CONF that "duetctl create" does not choose. */
struct pairs new_conf_own_settings (const struct volume_conf *conf);
/* Writes the configuration again.  Returns false after printing an error. */
bool new_conf_rewrite (struct creation *creation);
void new_conf_report_volume_exists (const struct creation *creation);

/* --------------------------------------------------------- earlier files */

/* Checks that the path of the data is free, and has no data of an earlier
 * volume.  Returns false after printing an error.
 */
bool existing_check_free (const struct creation *creation);

/* Returns how the volume with the data FILE was used.  CONF may be NULL. */
enum existing_data_use existing_data_use (const struct volume_conf *conf,
                                          const char *file);

/* Reads the volume's id from its metadata.  Returns false if there is none yet,
 * because the nodes have never connected.
 */
bool existing_volume_id (const struct volume_conf *conf, const char *file,
                         char id[ID_TEXT]);

/* What this node already has under the name of the new volume. */
struct existing {
  /* "begun" is true if an interrupted create has left its task file. */
  bool exists, begun;
  bool keep; /* the interrupted command had --keep */
  bool in_other_pool;
  bool is_in_use; /* a client is connected to its proxy */
  struct volume_conf *conf;
  enum existing_data_use use;
};

struct existing existing_find_volume (const struct creation *creation);
/* Was FOUND left behind by an interrupted create, and can it be replaced
 * without loss of data?  After a power failure or a lost connection, the second
 * node may have such a volume without the first node's knowledge.
 */
bool existing_is_unfinished (const struct creation *creation,
                             const struct existing *found);
/* Has an earlier call of this command, here or on the other node, already
 * created the volume?
 */
bool existing_is_repeated (const struct creation *creation,
                           const struct existing *before,
                           const struct existing *now);

#endif /* DUET_DUETCTL_CREATE_H */
