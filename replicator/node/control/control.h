/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * control.h: the unix socket for duetctl.  A client sends one line of JSON,
 * receives one line, and the connection ends.  Several clients may do that at
 * the same time.
 */
#ifndef DUET_CONTROL_H
#define DUET_CONTROL_H

#include <stddef.h>

struct control;
struct engine;

/* Creates the socket PATH with mode 0600.  Replaces the socket of a process
 * that has ended.  Returns NULL with a message in ERROR if it fails.
 */
struct control *control_new (const char *path, struct engine *engine,
                             char *error, size_t error_size);
int control_start (struct control *control); /* starts to accept clients */
/* Ends the threads and deletes the socket. */
void control_stop (struct control *control);
void control_free (struct control *control);

#endif /* DUET_CONTROL_H */
