/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * client-mtu.h: makes the server send smaller packets if large ones do not
 * reach a proxy.  The proxy cannot tell such a path from a slow disk.
 */
#ifndef DUET_CLIENT_MTU_H
#define DUET_CLIENT_MTU_H

/* Checks all clients.  If large packets to one are lost, limits the packets of
 * all new connections, resets that connection, and calls REPORT with the
 * client's address and the limit.  One thread calls this every
 * KEEPALIVE_CHECK_S.
 */
void client_mtu_check (void (*report) (const char *address, int limit));

/* Must a new connection from ADDRESS be closed at once?  Its proxy then reports
 * this node as unreachable, and the peer can take over.  Any thread may ask.
 */
bool client_mtu_avoids (const char *address);

#endif /* DUET_CLIENT_MTU_H */
