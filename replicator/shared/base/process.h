/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * process.h: settings of the process, and its reports to systemd.  This header
 * is shared by the node and the proxy.
 */
#ifndef DUET_PROCESS_H
#define DUET_PROCESS_H

#include <stddef.h>
#include <stdint.h>

/* Raises the limit of file descriptors, and makes the process an IO flusher.
 * Call this in .get_ready, before the process forks, changes its user or starts
 * a thread.
 */
void process_prepare (void);
/* Makes wake-ups of threads faster.  Call this in .after_fork, before there are
 * many threads.
 */
void process_prepare_threads (void);
/* If systemd started this process, tells it that the server is ready for
 * clients.  Never blocks.
 */
void process_report_ready (void);
/* Asks systemd to wait two more minutes for this process to stop. */
void process_report_busy (void);
/* Tells systemd that PID is the main process from now on.  Returns false if
 * systemd did not start this process, or cannot be reached.
 */
bool process_report_main (int64_t pid);

/* Is a thread of this process in a wait that a signal may not end? */
bool process_has_blocked_thread (void);

/* Returns true if new clients must be refused, because the remaining file
 * descriptors are reserved for the server's own use.
 */
bool process_is_at_client_limit (void);
/* Returns true if a node must refuse clients that connect without a proxy.
 * They have a lower limit, so that proxies can still fail over to a busy node.
 */
bool process_is_at_plain_client_limit (void);
/* Returns how many descriptors the process may have. */
uint64_t process_descriptor_limit (void);

/* Writes this machine's name without its domain to NAME; "" if it is unknown.
 */
void process_host_name (char *name, size_t size);

enum { PROCESS_BOOT_ID = 37 };
/* Writes the UUID that the kernel chose at its boot to TEXT.  Returns false if
 * the kernel does not report it.
 */
bool process_boot_id (char text[PROCESS_BOOT_ID]);

/* Writes a description of process PID to NAME, for example "qemu-img (process
 * 4711)".
 */
void process_name (int64_t pid, char *name, size_t size);

#endif /* DUET_PROCESS_H */
