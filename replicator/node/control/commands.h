/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * commands.h: carries out the commands of the control socket.  Requests and
 * answers are JSON.
 */
#ifndef DUET_COMMANDS_H
#define DUET_COMMANDS_H

#include <jansson.h>

struct engine;

/* Returns the answer to REQUEST as a new reference, or NULL if there is no
 * memory.  REQUEST may be any value, or NULL if the client has sent no JSON.
 */
json_t *commands_answer (struct engine *engine, json_t *request);

/* Returns {"error": REASON}. */
json_t *commands_refusal (const char *reason);

#endif /* DUET_COMMANDS_H */
