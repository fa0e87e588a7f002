/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * read-page.c: creates the page of a node, and passes it to the local proxy.
 */
#include <linux/futex.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "descriptors.h"
#include "read-page.h"

static struct read_page *
map (int fd)
{
  void *page = mmap (NULL, sizeof (struct read_page), PROT_READ | PROT_WRITE,
                     fd != -1 ? MAP_SHARED : MAP_PRIVATE | MAP_ANONYMOUS, fd,
                     0);

  return page != MAP_FAILED ? page : NULL;
}

static void
close_file (int *fd)
{
  if (*fd != -1)
    close (*fd);
  *fd = -1;
}

struct read_page *
read_page_new (int *fd)
{
  pthread_mutexattr_t robust;
  struct read_page *page;

  *fd = memfd_create ("duet-read-page", MFD_CLOEXEC);
  if (*fd != -1 && ftruncate (*fd, sizeof *page) == -1)
    close_file (fd);
  page = map (*fd);
  if (page == NULL) {
    close_file (fd);
    return NULL;
  }
  page->version = READ_PAGE_VERSION;
  pthread_mutexattr_init (&robust);
  pthread_mutexattr_setpshared (&robust, PTHREAD_PROCESS_SHARED);
  pthread_mutexattr_setrobust (&robust, PTHREAD_MUTEX_ROBUST);
  if (pthread_mutex_init (&page->alive, &robust) != 0)
    close_file (fd);
  pthread_mutexattr_destroy (&robust);
  return page;
}

struct read_page *
read_page_map (int fd)
{
  struct read_page *page;
  struct stat st;

  if (fstat (fd, &st) == -1 || st.st_size != sizeof *page)
    return NULL;
  page = map (fd);
  if (page == NULL || page->version == READ_PAGE_VERSION)
    return page;
  read_page_free (page);
  return NULL;
}

void
read_page_free (struct read_page *page)
{
  if (page != NULL)
    munmap (page, sizeof *page);
}

/* pthread_mutex_trylock would make this process the owner of a dead node's
 * mutex, and a second proxy would then take the node for alive.  The kernel
 * defines the lock word: it has the id of the owner until that thread ends.
 */
bool
read_page_is_alive (struct read_page *page)
{
  return (__atomic_load_n (&page->alive.__data.__lock, __ATOMIC_SEQ_CST) &
          FUTEX_TID_MASK) != 0;
}

/* ------------------------------------------------------------- descriptors */

ssize_t
read_page_send (int socket, const void *bytes, size_t length,
                struct read_files files)
{
  const int fds[] = { files.page, files.data, files.sums };
  size_t count = files.sums != -1 ? 3 : 2;

  return descriptors_send (socket, bytes, length, fds,
                           files.page != -1 && files.data != -1 ? count : 0);
}

ssize_t
read_page_receive (int socket, void *bytes, size_t size,
                   struct read_files *files)
{
  int fds[] = { files->page, files->data, files->sums };
  ssize_t count = descriptors_receive (socket, bytes, size, fds, 3);

  *files = (struct read_files){ fds[0], fds[1], fds[2] };
  return count;
}

void
read_page_close_files (struct read_files *files)
{
  close_file (&files->page);
  close_file (&files->data);
  close_file (&files->sums);
}
