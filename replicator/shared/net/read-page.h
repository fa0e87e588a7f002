/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * read-page.h: the memory that a node shares with the proxy on its machine, and
 * the descriptors with which that proxy reads the node's copy.
 */
#ifndef DUET_READ_PAGE_H
#define DUET_READ_PAGE_H

#include <pthread.h>
#include <sys/types.h>

#include "base/latency.h"
#include "format/checksum.h"
#include "format/read-permit.h"

/* A change of this struct or of its meaning needs a new READ_PAGE_VERSION. */
struct read_page {
  uint64_t version;
  struct read_permit permit;
  /* A robust mutex that a thread of the node holds.  If the node dies, the
   * kernel releases the mutex before it closes the link.  So the proxy sees the
   * death before the peer can take over.
   */
  pthread_mutex_t alive;
  struct latency_totals reads; /* the node's statistics; both sides add */
  struct checksum_cache checksums;
};

#define READ_PAGE_VERSION (UINT64_C (1) << 32 | sizeof (struct read_page))

/* Creates the node's page, or returns NULL.  *FD is -1 if the system refuses
 * shared memory; then the page is private.
 */
struct read_page *read_page_new (int *fd);
/* Maps the page FD.  Returns NULL if that fails, or if the version differs. */
struct read_page *read_page_map (int fd);
/* PAGE may be NULL. */
void read_page_free (struct read_page *page);
/* Needs no system call. */
bool read_page_is_alive (struct read_page *page);

struct read_files {
  int page, data, sums; /* -1: none */
};

#define READ_FILES_NONE ((struct read_files){ -1, -1, -1 })

/* Like descriptors_send and descriptors_receive, for FILES. */
ssize_t read_page_send (int socket, const void *bytes, size_t length,
                        struct read_files files);
ssize_t read_page_receive (int socket, void *bytes, size_t size,
                           struct read_files *files);
/* This may wait for the disk. */
void read_page_close_files (struct read_files *files);

#endif /* DUET_READ_PAGE_H */
