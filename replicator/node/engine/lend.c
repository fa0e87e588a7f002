/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * lend.c: lets the proxy on this machine read the copy itself.
 *
 * A host has one proxy for a volume, so a node has one permit.  It goes to the
 * connection that has sent the last read.  A new connection is not enough: it
 * may belong to a session that has ended, which its proxy does not know yet.
 *
 * If the node saves a deleted data file, it continues with a new file.  A proxy
 * must not read the old one then, and gets the new one with its next session.
 */
#include <fcntl.h>
#include <sys/socket.h>

#include "internal.h"

struct read_page *
engine_read_page (const struct engine *engine)
{
  return engine->page;
}

static bool
has_former_file (const struct engine_conn *conn)
{
  return conn->is_lent &&
    conn->lent_file != store_file_number (conn->engine->store);
}

void
engine_recall_copy_locked (struct engine *engine)
{
  for (uint32_t i = 0; i < CORE_CONNS_MAX; i++)
    if (has_former_file (&engine->conns[i]))
      shutdown (engine->conns[i].socket, SHUT_RDWR);
}

void
engine_publish_permit_locked (struct engine *engine)
{
  struct read_terms terms = { .session = 0 };

  if (engine->reader != NULL && !engine->missing.is_saving &&
      !has_former_file (engine->reader))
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
  pthread_mutex_lock (&engine->lock);
  conn->is_lent = true;
  conn->lent_file = store_file_number (engine->store);
  pthread_mutex_unlock (&engine->lock);
  return (struct read_files){ fcntl (engine->page_fd, F_DUPFD_CLOEXEC, 0),
                              store_open_for_reader (engine->store),
                              store_open_sums_for_reader (engine->store) };
}
