/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * read-page.c: creates the page of a node, and passes it to the local proxy.
 */
#include <linux/futex.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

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

union control {
  struct cmsghdr header;
  char bytes[CMSG_SPACE (sizeof (struct read_files))];
};

static struct msghdr
message_of (struct iovec *vector, union control *control)
{
  return (struct msghdr){ .msg_iov = vector,
                          .msg_iovlen = 1,
                          .msg_control = control,
                          .msg_controllen = sizeof *control };
}

ssize_t
read_page_send (int socket, const void *bytes, size_t length,
                struct read_files files)
{
  const size_t used = sizeof files - (files.sums == -1 ? sizeof (int) : 0);
  union control control = { .header = { .cmsg_len = CMSG_LEN (used),
                                        .cmsg_level = SOL_SOCKET,
                                        .cmsg_type = SCM_RIGHTS } };
  struct iovec vector = { (void *) bytes, length };
  struct msghdr message = message_of (&vector, &control);
  ssize_t count = -1;

  message.msg_controllen = CMSG_SPACE (used);
  memcpy (control.bytes + CMSG_LEN (0), &files, sizeof files);
  if (files.page != -1 && files.data != -1)
    count = sendmsg (socket, &message, MSG_NOSIGNAL);
  return count != -1 ? count : send (socket, bytes, length, MSG_NOSIGNAL);
}

ssize_t
read_page_receive (int socket, void *bytes, size_t size,
                   struct read_files *files)
{
  union control control;
  struct iovec vector = { bytes, size };
  struct msghdr message = message_of (&vector, &control);

  /* The padding must not let in a further descriptor. */
  message.msg_controllen = CMSG_LEN (sizeof *files);
  ssize_t count = recvmsg (socket, &message, MSG_CMSG_CLOEXEC);
  const struct cmsghdr *header = count > 0 ? CMSG_FIRSTHDR (&message) : NULL;

  /* At the limit of descriptors, only the first ones may arrive. */
  if (header != NULL && header->cmsg_level == SOL_SOCKET &&
      header->cmsg_type == SCM_RIGHTS) {
    read_page_close_files (files);
    memcpy (files, CMSG_DATA (header), header->cmsg_len - CMSG_LEN (0));
  }
  return count;
}

void
read_page_close_files (struct read_files *files)
{
  close_file (&files->page);
  close_file (&files->data);
  close_file (&files->sums);
}
