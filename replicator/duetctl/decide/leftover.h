/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * leftover.h: decides whether "create" may replace, or "delete" may erase, data
 * that the user has not given up with --data.  These functions are pure.
 */
#ifndef DUET_DUETCTL_LEFTOVER_H
#define DUET_DUETCTL_LEFTOVER_H

/* How far a volume has been used, in order of how much would be lost by
 * deleting it.
 */
enum existing_data_use {
  USE_NONE,      /* no data was ever written */
  USE_CONNECTED, /* the nodes connected, but no client used the volume */
  USE_IMPORTED,  /* an image was imported; no client has changed it */
  USE_SERVED,
};

/* What this host has under the name of a volume. */
struct leftover {
  bool exists, is_valid; /* its VOLUME.conf */
  bool is_begun;         /* an interrupted create has left its task */
  bool keeps;            /* that create, or the present one, has --keep */
  bool is_recorded;      /* the pair's record lists it as complete */
  bool is_in_charge, is_connected;
  bool is_in_use;     /* by a client, which may be waiting in its proxy */
  bool has_same_port; /* as the volume that is being created */
  enum existing_data_use use;
};

/* May this host's copy be erased without --data? */
bool leftover_is_disposable (const struct leftover *found);
/* May a create replace it?  IS_SECOND: the command began on the other host. */
bool leftover_is_unfinished (const struct leftover *found, bool is_second);

/* What a deletion does with the data on both hosts. */
struct leftover_erasure {
  bool erases;
  bool only_unused; /* the other host keeps a volume that a client has used */
};

/* For a deletion without --data.  EARLIER is from an interrupted deletion of
 * this name, or NULL.
 */
struct leftover_erasure
leftover_choose_erasure (const struct leftover *found,
                         const struct leftover_erasure *earlier);

#endif /* DUET_DUETCTL_LEFTOVER_H */
