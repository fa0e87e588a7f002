/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * old-return.c: converts an entry whose return or undo an earlier release has
 * carried out.
 */
#include "duetctl/host/files.h"
#include "entry.h"

/* In old catalogs, a return or an undo made no state of the promoted content.
 * It cleared the duration and the segments, and never set "saves_returns".
 */
static bool
lacks_state (const struct entry *entry, uint64_t newest)
{
  if (entry_is_promoted (entry) || entry->has_duration ||
      entry->saves_returns || newest == 0 || entry->segments.count > 0)
    return false;
  /* An entry that was adopted looks the same, and its copy may be a mixture.
   * But only a machine with a pair.conf can have promoted it since.
   */
  return entry->added <= newest ||
    files_exists (files_text ("%s/" PAIR_NAME ".conf", conf_folder ()));
}

bool
old_return_rescue (struct entry *entry)
{
  uint64_t newest = entry->states.count > 0
    ? entry->states.at[entry->states.count - 1]
    : 0;
  const char *volume = entry->volume;

  if (!lacks_state (entry, newest))
    return false;
  if (entry->is_writing && entry->compares) {
    entry->is_doubtful = true;
    complain (
      "%s: an earlier release has interrupted a round before or after the last "
      "return.  So the next restore point may be a mixture, and counts as "
      "damaged.",
      volume);
  }
  printf (
    "%s: its content after the last return or undo becomes a restore point\n",
    volume);
  entry_set_text (entry->promoted, volume);
  entry_set_text (entry->step, "save");
  entry->step_state = newest;
  entry->is_written = false;
  return true;
}
