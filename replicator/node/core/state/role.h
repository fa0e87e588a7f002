/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * role.h: what this node may do now.
 */
#ifndef DUET_CORE_ROLE_H
#define DUET_CORE_ROLE_H

#include "core.h"

bool role_is_drained (const struct core *core);
bool role_is_serving (const struct core *core);
bool role_is_source (const struct core *core);
bool role_is_changing (const struct core *core);

#endif /* DUET_CORE_ROLE_H */
