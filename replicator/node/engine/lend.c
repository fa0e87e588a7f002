/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * lend.c: lets the proxy on this machine read the copy itself.
 *
 * A host has one proxy for a volume, so a node has one permit.  It goes to the
 * connection that has sent the last read.  A new connection is not enough: it
 * may belong to a session that has ended, which its proxy does not know yet.
 */
#include <fcntl.h>

#include "internal.h"

struct read_page *
engine_read_page (const struct engine *engine)
{
  return engine->page;
}

void
engine_publish_permit_locked (struct engine *engine)
{
  struct read_terms terms = { .session = 0 };

  if (engine->reader != NULL)
    terms = core_read_terms (engine->core, engine->reader->slot);
  if (terms.session != 0)
    terms.until = engine_shared_time (terms.until.boot_ms);
  read_permit_publish (&engine->page->permit, &terms);
}

struct read_files
engine_lend_copy (struct engine_conn *conn)
{
  struct engine *engine = conn->engine;

  if (!conn->is_proxy || engine->page_fd == -1)
    return READ_FILES_NONE;
  return (struct read_files){ fcntl (engine->page_fd, F_DUPFD_CLOEXEC, 0),
                              store_open_for_reader (engine->store) };
}
