/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * conf-files.c: reads and writes the files in the folder of the configuration.
 */
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fileio.h"
#include "conf/exposure.h"
#include "conf/inherit.h"
#include "host.h"

struct volume_conf *
conf_files_read (const char *name)
{
  CLEANUP_FREE char *path = conf_path (name);
  char error[CONF_ERROR] = "this is not a valid volume name";
  struct volume_conf *conf = path != NULL ? conf_read (path, error) : NULL;

  return conf != NULL ? conf : fail_with (NULL, "%s", error);
}

struct volume_conf *
conf_files_read_pair (void)
{
  CLEANUP_FREE char *path = conf_path (PAIR_NAME);

  if (path != NULL && access (path, F_OK) == -1)
    return fail_with (NULL,
                      "%s: %s\n"
                      "It describes the two nodes.  To create it, run: "
                      "duetctl setup OTHER-HOST",
                      path, strerror (errno));
  return conf_files_read (PAIR_NAME);
}

bool
conf_files_check_places (const struct volume_conf *conf)
{
  const char *place;
  const struct conf_line *line = inherit_find_misplaced (conf, &place);

  if (line == NULL && exposure_refuses_page (conf)) {
    line = conf_find (conf, "host-http");
    place = "is not a loopback address, and the server has no TLS: use "
            "127.0.0.1, or let anybody read the page with host-http-expose=yes";
  }
  return line == NULL ||
    fail_with (false, "%s:%u: %s= %s.", conf->path, line->line, line->key,
               place);
}

char *
conf_files_text (const char *path)
{
  struct textfile file;

  if (textfile_read (path, &file) != NULL)
    return NULL;
  char *text = format_text ("%s", file.text);

  textfile_free (&file);
  return text;
}

bool
conf_files_write (const char *path, const char *text)
{
  CLEANUP_FREE char *old = conf_files_text (path);
  bool same = old != NULL && strcmp (old, text) == 0;
  struct stat folder;

  /* With the group of the configuration, nodes and proxies can read it. */
  if (same ? fileio_commit (path) == 0
           : stat (conf_folder (), &folder) == 0 &&
          fileio_replace (path, text, 0640, folder.st_gid) == 0)
    return true;
  return fail_with (false, "%s: %s", path, fileio_error (errno, path));
}
