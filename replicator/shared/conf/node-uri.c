/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * node-uri.c: prepares the URI of a node for libnbd.
 *
 * libnbd uses the lines of a key file without any change.  If an editor has
 * added a byte order mark or '\r', the key is wrong and the server rejects the
 * client.  So libnbd gets a clean copy of such a file, which is only in memory.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "node-uri.h"
#include "base/textfile.h"
#include "uri.h"

/* Copies the file to memory.  Returns a file descriptor that stays open until
 * the process ends, or -1.
 */
static int
copy_to_memfd (const struct textfile *file)
{
  int fd = memfd_create ("keys", MFD_CLOEXEC);

  if (fd != -1 &&
      write (fd, file->text, file->length) != (ssize_t) file->length) {
    close (fd);
    return -1;
  }
  return fd;
}

/* Returns a copy of URI, which the caller frees.  If the text of the key file
 * must be normalized (encoding, line ends, trailing blanks; see textfile.h),
 * the new URI names a normalized copy of that file.  PATH points to the file
 * name within URI, and LENGTH is the length of that name.
 */
static char *
clean_keys (const char *uri, const char *path, size_t length,
            char error[NODE_URI_ERROR])
{
  char *plain = strndup (path, length), *clean = NULL;
  const char *wrong = "out of memory";
  struct textfile file = { .text = NULL };
  int fd = -1;

  if (plain != NULL)
    wrong = textfile_read (uri_unescape (plain), &file);
  if (wrong != NULL)
    snprintf (error, NODE_URI_ERROR, "%s: %s: %s", uri,
              plain != NULL ? plain : "", wrong);
  else if (!file.changed)
    clean = strdup (uri);
  else if ((fd = copy_to_memfd (&file)) == -1)
    snprintf (error, NODE_URI_ERROR, "%s: cannot copy it: %s", plain,
              strerror (errno));
  else if (asprintf (&clean, "%.*s/proc/self/fd/%d%s", (int) (path - uri), uri,
                     fd, path + length) == -1)
    clean = NULL;
  textfile_free (&file);
  free (plain);
  return clean;
}

char *
node_uri (const char *value, char error[NODE_URI_ERROR])
{
  static const char key[] = "tls-psk-file=";
  bool bare = strstr (value, "://") == NULL && value[0] != '\0' &&
    value[0] != '/';
  const char *query, *path;
  char *uri, *clean;

  snprintf (error, NODE_URI_ERROR, "out of memory");
  if (asprintf (&uri, "%s%s", bare ? "nbd://" : "", value) == -1)
    return NULL;
  query = strchr (uri, '?');
  path = query != NULL ? strstr (query, key) : NULL;
  if (path == NULL || (path[-1] != '?' && path[-1] != '&'))
    return uri;
  path += strlen (key);
  clean = clean_keys (uri, path, strcspn (path, "&;"), error);
  free (uri);
  return clean;
}

char *
node_uri_escape (const char *text)
{
  char *escaped = malloc (3 * strlen (text) + 1), *to = escaped;

  if (escaped == NULL)
    return NULL;
  for (; *text != '\0'; text++)
    if ((unsigned char) *text <= ' ' || strchr ("%&#+?@:;\"", *text) != NULL)
      to += sprintf (to, "%%%02X", (unsigned) (unsigned char) *text);
    else
      *to++ = *text;
  *to = '\0';
  return escaped;
}

char *
node_uri_user (const char *file, const char **wrong)
{
  struct textfile keys;
  char *name = NULL, *text;

  *wrong = textfile_read (file, &keys);
  if (*wrong == NULL) {
    text = keys.text + strspn (keys.text, " \t\n");
    text[strcspn (text, "\n")] = '\0';
    if (strchr (text, ':') == NULL)
      *wrong = "there is no line NAME:KEY in it, as psktool makes them";
    else {
      text[strcspn (text, ":")] = '\0';
      name = node_uri_escape (text);
      *wrong = "out of memory";
    }
  }
  textfile_free (&keys);
  return name;
}

bool
node_uri_has_authority (const char *folder)
{
  char path[NODE_URI_FOLDER + sizeof "/ca-cert.pem"];

  snprintf (path, sizeof path, "%s/ca-cert.pem", folder);
  return access (path, R_OK) == 0;
}

bool
node_uri_find_authority (char folder[NODE_URI_FOLDER])
{
  static const char *const folders[] = { ".pki", ".config/pki" };
  const char *home = getenv ("HOME");

  snprintf (folder, NODE_URI_FOLDER, "/etc/pki/libnbd");
  if (geteuid () == 0 || home == NULL)
    return node_uri_has_authority (folder);
  for (size_t i = 0; i < 2; i++) {
    snprintf (folder, NODE_URI_FOLDER, "%s/%s/libnbd", home, folders[i]);
    if (node_uri_has_authority (folder))
      return true;
  }
  return false;
}
