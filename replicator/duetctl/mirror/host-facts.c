/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-facts.c: what the mirror needs to know about pools and guests.
 */
#include "mirror.h"

bool
mirror_add_pools (struct mirror_pools *pools, const char *via,
                  const struct conf_node *host)
{
  AUTO (pool_rows, rows) = {};
  bool answers = host != NULL
    ? remote_ask_quietly (via, host, WORDS ("pool", "list", "--json"),
                          AS (pool_rows, &rows))
    : run_for_struct (WORDS ("/proc/self/exe", "pool", "list", "--json",
                             files_text ("--peer-via=%s", via)),
                      0, AS (pool_rows, &rows));

  vector_foreach (row, rows)
    vector_foreach (one, row->hosts) {
      struct mirror_pool pool = { .free_bytes = one->free_bytes,
                                  .total_bytes = one->total_bytes,
                                  .is_known = one->is_known };

      snprintf (pool.name, sizeof pool.name, "%s", row->name);
      snprintf (pool.host, sizeof pool.host, "%s",
                host != NULL ? host->name : one->host);
      vector_add (pools, pool);
    }
  return answers;
}

struct numbers
mirror_guests (const char *const *volumes, size_t count)
{
  AUTO (guest_disks, guests) = guests_read ();
  struct numbers users = {};

  for (size_t i = 0; i < count; i++)
    vector_add (&users, guests_user_of (guests, volumes[i]));
  return users;
}
