/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * etcd-structs.h: etcd_ask and etcd_ask_members with structs.  Both functions
 * return false if there is no ANSWER.
 */
#ifndef DUET_ETCD_STRUCTS_H
#define DUET_ETCD_STRUCTS_H

#include "base/schema.h"
#include "etcd.h"

bool etcd_structs_ask (struct etcd *etcd, const char *path,
                       struct schema_ref request, struct schema_ref answer);
bool etcd_structs_ask_members (struct etcd *etcd, const char *action,
                               struct schema_ref request,
                               struct schema_ref answer);

#endif /* DUET_ETCD_STRUCTS_H */
