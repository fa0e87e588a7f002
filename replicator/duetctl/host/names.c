/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * names.c: the names of new volumes, and the names of hosts.
 */
#include <string.h>
#include <strings.h>
#include <sys/un.h>

#include "host.h"
#include "exportname.h"

/* The path of the proxy's socket is the first one to become too long. */
enum {
  NAME_LENGTH = sizeof ((struct sockaddr_un *) 0)->sun_path -
    (sizeof PROXY_SOCKET - (sizeof "%s" - 1))
};

bool
names_check_new (const char *name)
{
  if (!conf_is_volume (name) || strcmp (name, PAIR_NAME) == 0)
    complain (
      "%s: a volume's name consists of letters, digits, _ . and -, and must "
      "not be \"pair\".",
      name);
  else if (strlen (name) > NAME_LENGTH)
    complain ("%s: this name has %zu characters, and the limit is %d.  Choose "
              "a shorter name.",
              name, strlen (name), NAME_LENGTH);
  else
    return true;
  return false;
}

bool
names_is_holder (const char *host, const char *holder)
{
  char stored[EXPORTNAME_HOST_MAX];

  snprintf (stored, sizeof stored, "%.*s", EXPORTNAME_HOST_MAX - 1, host);
  return names_is_host (stored, holder);
}

unsigned
names_guest (const char *name)
{
  unsigned guest = 0;
  char dash = '\0';

  if (sscanf (name, "vm-%9u%c", &guest, &dash) != 2)
    sscanf (name, "base-%9u%c", &guest, &dash);
  return dash == '-' ? guest : 0;
}

const char *
names_template (const char *name)
{
  const char *dot = strchr (name, '.');

  return dot != NULL && names_guest (name) != 0 &&
      strncmp (dot + 1, "base-", strlen ("base-")) == 0
    ? dot + 1
    : NULL;
}
