/* SPDX-License-Identifier: BSD-3-Clause */
/* thin-status.h: saves the status of the thin pools for base/free-space.h. */
#ifndef DUET_DUETCTL_THIN_STATUS_H
#define DUET_DUETCTL_THIN_STATUS_H

/* Call this before the free space is measured.  If the caller is not root, or
 * a pool does not answer within seconds, the previous status remains.
 */
void thin_status_renew (void);

#endif /* DUET_DUETCTL_THIN_STATUS_H */
