/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * surveyed.h: the result of survey_host, as structs.  apply.h has the keys.
 * Each argument may be NULL.  The texts belong to the JSON value.
 */
#ifndef DUET_DUETCTL_SURVEYED_H
#define DUET_DUETCTL_SURVEYED_H

#include <jansson.h>
#include <stdint.h>

struct surveyed_host {
  bool is_applying;
  const char *key_name; /* may be NULL */
  json_t *files, *proxies, *volumes;
};

struct surveyed_volume {
  const char *skipped, *refused; /* NULL, or the reason */
  const char *text, *id_text;    /* "" if they are missing */
  uint64_t id;
  bool is_examined; /* it is neither skipped nor refused */
  bool converts, edits, has_copy, runs, has_old_keys;
  json_t *hosts, *own, *node, *proxy, *status;
};

struct surveyed_host surveyed_host (const json_t *survey);
struct surveyed_volume surveyed_volume (const json_t *volume);

#endif /* DUET_DUETCTL_SURVEYED_H */
