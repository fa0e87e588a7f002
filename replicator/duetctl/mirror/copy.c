/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * copy.c: the configuration of a copy.  Between two states, the volume itself
 * is a mixture of both.  So its proxy serves only snapshots, and its node needs
 * a key.  A full disk stops the rounds, and never destroys a state.  A round
 * flushes before each checkpoint, so its single writes need no sync.
 */
#include <sys/stat.h>

#include "catalog.h"
#include "duetctl/apply/apply.h"
#include "duetctl/host/await.h"
#include "duetctl/volume/create.h"
#include "duetctl/volume/delete.h"
#include "duetctl/run/request.h"
#include "duetctl/volume/volumes.h"

#define KEEP_LINE "when-full=keep-snapshots\n"
#define COPY_LINES \
  "clients=any\ndurability=flush\n" KEEP_LINE "proxy-snapshots-only=yes\n"
#define key_path() files_text ("%s/mirror.psk", conf_folder ())

/* Writes the configuration of a single node to TEXT, followed by MORE.  Creates
 * the key if it is missing.
 */
static bool
describe_node (char text[PATH_MAX], const char *more)
{
  const char *path = key_path ();
  CLEANUP_FREE char *key = shared_files_new_key ("duet");
  char host[CONF_HOST];

  conf_this_node (&(struct volume_conf){ .node_count = 0 }, host);
  files_format (text, "node=%s 127.0.0.1\nnbd-tls-psk=%s\n%s", host, path,
                more);
  return files_exists (path) || conf_files_write (path, key);
}

static struct volume_conf *
copy_settings (void)
{
  char text[PATH_MAX], error[CONF_ERROR];
  struct volume_conf *conf;

  if (!describe_node (text, COPY_LINES))
    return NULL;
  conf = conf_parse ("a copy", text, strlen (text), error);
  return conf != NULL ? conf : fail_with (NULL, "%s", error);
}

/* The node must not run, or its own ports would count as taken.  The saved
 * state of the proxy would refuse a data disk that is new or restored.
 */
bool
copy_configure (const char *name, uint64_t size, bool is_copy)
{
  CLEANUP_CONF struct volume_conf *pair = is_copy ? copy_settings ()
                                                  : conf_files_read_pair ();
  char host[CONF_HOST], bytes[VALUES_TEXT];
  const struct volume_request request = { name, bytes, .number = -1 };
  struct creation creation = { &request, pair,
                               files_text ("%s/%s.conf", conf_folder (), name),
                               .conf_written = is_volume (name),
                               .alone = is_copy };
  struct stat data;

  if (stat (copy_image (name), &data) == 0 && data.st_size > 0)
    size = (uint64_t) data.st_size;
  if (size == 0)
    complain ("%s is missing.  Mount the data disk.", copy_image (name));
  if (size == 0 || pair == NULL || (is_volume (name) && !units_stop (name)) ||
      !delete_default_proxy_state (name))
    return false;
  values_size_text (size, bytes);
  creation.me = conf_this_node (pair, host);
  return new_conf_write (&creation) == EXIT_OK && units_start (name) == EXIT_OK;
}

bool
copy_start (const char *name, uint64_t size)
{
  AUTO (node_status, status) = volume_ask_status (name, NULL);

  return mirror_this_node (name) == -1
    ? copy_configure (name, size, true)
    : status.exists || units_start (name) == EXIT_OK;
}

bool
copy_delete (const char *name)
{
  return !is_volume (name) ||
    mirror_duetctl ("delete", name, "--data", "--yes");
}

bool
copy_check_peer (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  const struct conf_node *peer = volume_other_node (conf);
  AUTO (node_status, status) = volume_ask_status (name, conf);

  if (peer == NULL || await_two_copies (&status.state) ||
      !volume_is_on_peer (mirror_via (), peer, name, true))
    return true;
  return fail_with (false,
                    "%s stays promoted, because its copy on %s may have other "
                    "data.  Run the same command after: duetctl wait insync "
                    "%s --snapshots",
                    name, peer->name, name);
}

bool
copy_take_back (const char *name)
{
  CLEANUP_CONF struct volume_conf *conf = volume_read_conf (name);
  const struct conf_node *peer = volume_other_node (conf);
  const struct volume_request request = { name, .data = true,
                                          .if_unused = true };
  int deleted = copy_check_peer (name) ? EXIT_OK : EXIT_REFUSED;

  if (deleted == EXIT_OK && peer != NULL)
    deleted = request_run (mirror_via (), peer, REQ_DELETE,
                           AS (volume_request, &request));
  if ((deleted != EXIT_OK && deleted != EXIT_NO_VOLUME) ||
      !copy_configure (name, 0, true))
    return false;
  /* A node that has had a peer needs this, and each other node refuses it. */
  run_quietly (WORDS ("/proc/self/exe", "promote", name, "--force"));
  struct nbd_handle *nbd = mirror_connect (name, "");
  bool serves = nbd != NULL;

  mirror_disconnect (nbd);
  return serves ||
    fail_with (false, "%s: its node does not serve: see duetctl status %s.",
               name, name);
}

bool
mirror_made_pair (const struct volume_conf *pair)
{
  const char *key = conf_value (pair, "nbd-tls-psk");

  return key != NULL && pair->node_count == 1 && strcmp (key, key_path ()) == 0;
}

bool
copy_prepare_pair (void)
{
  const char *path = files_text ("%s/" PAIR_NAME ".conf", conf_folder ());
  char text[PATH_MAX], host[CONF_HOST];
  bool exists = is_volume (PAIR_NAME) ||
    (describe_node (text, KEEP_LINE) && conf_files_write (path, text));
  CLEANUP_CONF struct volume_conf *pair = exists ? conf_files_read_pair ()
                                                 : NULL;
  bool is_node = pair != NULL && conf_this_node (pair, host) != -1;

  if (pair != NULL && !is_node)
    complain ("%s: this machine is %s, and no node= line has that name.  Move "
              "the file away.",
              path, host);
  return is_node;
}
