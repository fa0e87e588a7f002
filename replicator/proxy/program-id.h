/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * program-id.h: identifies the process of a client, see turns.h.
 */
#ifndef DUET_PROGRAM_ID_H
#define DUET_PROGRAM_ID_H

#include <stdint.h>

#include "proxy/core/turns.h"

/* Returns the id of a process.  If PID is less than 1, returns the all-zero id,
 * which stands for an unknown program.
 */
struct program_id program_id_of_process (int64_t pid);
/* Returns the id of all TCP clients with this numeric ADDRESS. */
struct program_id program_id_of_address (const char *address);
/* Returns the id of the process or the address at the other end of a socket. */
struct program_id program_id_of_socket (int fd);

/* Returns the id of the kernel block device that process PID has attached.  The
 * device can send requests until it is detached, even after that process has
 * exited.
 */
struct program_id program_id_of_device (uint32_t pid);
/* Returns the process that attached the device, or 0. */
uint32_t program_id_device (struct program_id id);

/* Is the process still running?  A device or an address always is. */
bool program_id_is_alive (struct program_id id);

enum { PROGRAM_TEXT = 64 };
/* Returns a description of ID for messages.  TEXT may be used as its buffer. */
const char *program_id_text (struct program_id id, char text[PROGRAM_TEXT]);

#endif /* DUET_PROGRAM_ID_H */
