/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * linked-clone.c: see linked-clone.h.
 */
#include "linked-clone.h"

#include "duetctl/host/files.h"
#include "exportname.h"

/* DuetPlugin.pm names this export as the backing file. */
#define TEMPLATE_EXPORT EXPORTNAME_SNAPSHOT "template.base"

/* The caller's copy reports an export that cannot be read. */
static bool
has_overlay (struct nbd_handle *nbd)
{
  char head[4096];

  return nbd_get_size (nbd) >= (int64_t) sizeof head &&
    nbd_pread (nbd, head, sizeof head, 0, 0) == 0 &&
    memcmp (head, "QFI\xfb", 4) == 0 &&
    memmem (head, sizeof head, TEMPLATE_EXPORT, strlen (TEMPLATE_EXPORT)) !=
    NULL;
}

/* The name counts too, so that no guest can prevent the backup of its disk. */
bool
linked_clone_check_export (struct nbd_handle *nbd, const char *volume,
                           const char *snapshot)
{
  if ((volume != NULL && names_template (volume) == NULL) || !has_overlay (nbd))
    return true;
  return fail_with (
    false,
    "%s is a linked clone, so a copy would lack the data of its template.  Use "
    "vzdump, or save the whole disk on one of its hosts:\n"
    "qemu-img convert -f qcow2 -O qcow2 'nbd+unix:///" EXPORTNAME_SNAPSHOT
    "%s?socket=" PROXY_SOCKET "' FILE.qcow2",
    volume != NULL ? volume : "the volume",
    snapshot != NULL ? snapshot : "NAME", volume != NULL ? volume : "VOLUME");
}
