/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * load.h: the command "load" of the control socket.
 */
#ifndef DUET_CONTROL_LOAD_H
#define DUET_CONTROL_LOAD_H

#include <jansson.h>

struct engine;

json_t *load_answer (struct engine *engine, json_t *request);

#endif /* DUET_CONTROL_LOAD_H */
