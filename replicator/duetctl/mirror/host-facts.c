/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * host-facts.c: converts between structs and the JSON of other folders.
 */
#include "mirror.h"

bool
mirror_add_pools (struct mirror_pools *pools, const char *via,
                  const struct conf_node *host)
{
  json_auto_t *list = host != NULL
    ? remote_ask_quietly (via, host, WORDS ("pool", "list", "--json"))
    : run_for_json (WORDS ("/proc/self/exe", "pool", "list", "--json",
                           files_text ("--peer-via=%s", via)));

  list_foreach (item, list)
    list_foreach (one, listed_find_pool (list, text_at (item, "pool"))) {
      struct listed_pool listed = listed_pool (one);
      struct mirror_pool pool = { .free_bytes = listed.free_bytes,
                                  .total_bytes = listed.total_bytes,
                                  .is_known = listed.is_known };

      snprintf (pool.name, sizeof pool.name, "%s", text_at (item, "pool"));
      snprintf (pool.host, sizeof pool.host, "%s",
                host != NULL ? host->name : listed.host);
      vector_add (pools, pool);
    }
  return list != NULL;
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
