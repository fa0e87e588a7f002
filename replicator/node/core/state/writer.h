/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * writer.h: tracks whether the holder's writing program is running.
 */
#ifndef DUET_CORE_WRITER_H
#define DUET_CORE_WRITER_H

#include "core.h"
#include "exportname.h"

struct conn;

/* What this node knows of the program behind the holder's proxy. */
struct writer {
  bool is_known;     /* the holder has reported to this primary */
  bool is_paused;    /* the program could not be heard, and gets new time */
  uint64_t heard_ms; /* its last sign of life; 0: none */
  uint64_t until_ms; /* it keeps the volume until then */
};

enum writer_verdict { WRITER_FREE, WRITER_WAITS, WRITER_REFUSED };

void writer_on_holder (struct core *core, const struct core_open *open);
void writer_on_write (struct core *core, struct conn *conn);
void writer_on_request (struct core *core, const struct conn *conn);
void writer_on_disconnect (struct core *core, const struct conn *conn);
void writer_note_pause (struct core *core);
void writer_advance (struct core *core);

uint64_t writer_silence_ms (const struct core *core);
bool writer_may_run (const struct core *core);
enum export_rival writer_rival (const struct core *core,
                                const struct conn *conn);
enum writer_verdict writer_judge (struct core *core, struct conn *conn);

#endif /* DUET_CORE_WRITER_H */
