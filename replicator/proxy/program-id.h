/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * program-id.h: identifies the process of a client, see turns.h.
 */
#ifndef DUET_PROGRAM_ID_H
#define DUET_PROGRAM_ID_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/core/turns.h"

/* Returns the id of a process.  PID < 1: unknown. */
struct program_id program_id_of_process (int64_t pid);
/* Returns the id of the process at the other end of a unix socket.  It is
 * unknown for another socket.
 */
struct program_id program_id_of_socket (int fd);

/* Returns the id of a device of the kernel that the process PID has attached.
 * Its requests continue as long as it is attached, also after the end of the
 * process.
 */
struct program_id program_id_of_device (uint32_t pid);
/* Returns the process that has attached the device, or 0. */
uint32_t program_id_device (struct program_id id);

/* Is the process still running?  A device counts as running until the machine
 * reboots.
 */
bool program_id_is_alive (struct program_id id);

enum { PROGRAM_TEXT = 64 };
/* Writes a name for messages to TEXT and returns it. */
const char *program_id_text (struct program_id id, char text[PROGRAM_TEXT]);

#endif /* DUET_PROGRAM_ID_H */
