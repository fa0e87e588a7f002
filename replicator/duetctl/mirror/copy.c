/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * copy.c: the configuration of a copy.  Between two states, the volume itself
 * is a mixture of both.  So its proxy serves only snapshots, and its node needs
 * a key.  A full disk stops the rounds, and never destroys a state.
 */
#include <unistd.h>

#include "copy.h"
#include "duetctl/apply/apply.h"
#include "duetctl/volume/create.h"
#include "duetctl/volume/delete.h"
#include "node.h"

#define COPY_LINES \
  "clients=any\nwhen-full=keep-snapshots\nproxy-snapshots-only=yes\n"

enum { CONF_TEXT = 2 * PATH_MAX };

/* Writes the configuration of a single node to TEXT, followed by MORE.  Creates
 * the key if it is missing.
 */
static bool
describe_node (char text[CONF_TEXT], const char *more)
{
  char host[CONF_HOST], path[PATH_MAX];
  json_t *key = shared_files_new_key ("duet");
  bool has_key;

  conf_this_node (&(struct volume_conf){ .node_count = 0 }, host);
  snprintf (path, sizeof path, "%s/mirror.psk", conf_folder ());
  snprintf (text, CONF_TEXT, "node=%s 127.0.0.1\nnbd-tls-psk=%s\n%s", host,
            path, more);
  has_key = access (path, F_OK) == 0 ||
    shared_files_write (path, json_string_value (key));
  json_decref (key);
  return has_key;
}

/* Writes the configuration of NAME with the settings of PAIR, and frees PAIR.
 * The node must not run, or its own ports would count as taken.
 */
static bool
write_conf (const char *name, const char *size, struct volume_conf *pair,
            bool is_copy)
{
  char host[CONF_HOST];
  const struct volume_request request = { .name = name,
                                          .size = size,
                                          .number = -1 };
  struct creation creation = { .request = &request,
                               .pair = pair,
                               .path = conf_path (name),
                               .conf_written = is_volume (name),
                               .alone = is_copy };
  bool written = false;

  if (pair != NULL) {
    creation.me = conf_this_node (pair, host);
    written = new_conf_write (&creation) == EXIT_OK;
  }
  conf_free (pair);
  free (creation.path);
  return written;
}

static struct volume_conf *
copy_settings (void)
{
  char text[CONF_TEXT], error[CONF_ERROR];
  struct volume_conf *conf;

  if (!describe_node (text, COPY_LINES))
    return NULL;
  conf = conf_parse ("a copy", text, strlen (text), error);
  if (conf == NULL)
    complain ("%s", error);
  return conf;
}

bool
copy_start (const char *name, uint64_t size)
{
  char text[VALUES_TEXT];
  json_t *status;

  complain_silence (true);
  status = mirror_status (name);
  complain_silence (false);
  json_decref (status);
  return status != NULL ||
    ((is_volume (name) ||
      write_conf (name, values_size_text (size, text), copy_settings (),
                  true)) &&
     units_start (name) == EXIT_OK);
}

bool
copy_delete (const char *name)
{
  return !is_volume (name) ||
    mirror_duetctl (
      (const char *[]){ "delete", name, "--data", "--yes", NULL });
}

bool
copy_prepare_pair (void)
{
  char text[CONF_TEXT], host[CONF_HOST], *path = conf_path (PAIR_NAME);
  bool exists = is_volume (PAIR_NAME) ||
    (describe_node (text, "") && shared_files_write (path, text));
  struct volume_conf *pair = exists ? new_conf_read_pair () : NULL;
  bool is_node = pair != NULL && conf_this_node (pair, host) != -1;

  if (pair != NULL && !is_node)
    complain ("%s: this machine is %s, and no node= line has that name.  Move "
              "the file away.",
              path, host);
  conf_free (pair);
  free (path);
  return is_node;
}

static bool
reconfigure (const char *name, bool is_copy)
{
  struct volume_conf *old = volume_read_conf (name);
  const char *size = old != NULL ? conf_value (old, "size") : NULL;
  bool done = false;

  if (size == NULL)
    complain ("%s: its configuration is invalid, or has no size=: see duetctl "
              "check %s.",
              name, name);
  else if (units_stop (name)) {
    done = write_conf (name, size,
                       is_copy ? copy_settings () : new_conf_read_pair (),
                       is_copy) &&
      units_start (name) == EXIT_OK;
  }
  conf_free (old);
  return done;
}

bool
copy_make_ordinary (const char *name)
{
  return reconfigure (name, false);
}

bool
copy_make_copy (const char *name)
{
  return reconfigure (name, true);
}
