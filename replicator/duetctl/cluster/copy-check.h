/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * copy-check.h: checks the data that a move reads from the files of a copy.
 *
 * While the node runs, the file of its checksums lags behind its writes by a
 * second.  So a block that fails is only a suspect, and must be read again.
 */
#ifndef DUET_COPY_CHECK_H
#define DUET_COPY_CHECK_H

#include <stdint.h>

#include "base/vector.h"

struct suspect {
  uint64_t offset;
  uint32_t sum; /* of what was read */
};

VECTOR (suspects, struct suspect);
/* DATA has LENGTH bytes of the volume from OFFSET on.  Appends each block that
 * fails its checksum in SUMS_FD to SUSPECTS.  SUMS_FD may be -1.
 */
void copy_check (int sums_fd, const uint8_t *data, uint64_t offset,
                 uint64_t length, struct suspects *suspects);
/* Waits for the node to write its checksums.  Returns true if one of SUSPECTS
 * still fails with the same content in DATA_FD.
 */
bool copy_check_confirms (int sums_fd, int data_fd, struct suspects suspects);

#endif /* DUET_COPY_CHECK_H */
