/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * unit-state.c: asks /proc and systemd about a unit.
 */
#include "unit-state.h"

#include <glib.h>
#include <systemd/sd-bus.h>

#include "files.h"

/* Connects as systemctl does.  Root needs no D-Bus daemon, which may be missing
 * or already stopped.  Returns a negative errno after an error.
 */
static int
connect_to_systemd (sd_bus **bus)
{
  if (sd_bus_new (bus) >= 0 &&
      sd_bus_set_address (*bus, "unix:path=/run/systemd/private") >= 0 &&
      sd_bus_start (*bus) >= 0)
    return 0;
  *bus = sd_bus_unref (*bus);
  return sd_bus_open_system (bus);
}

/* "systemctl show" would fetch hundreds of properties of each unit. */
static int
ask_main_pid (sd_bus *bus, const char *unit, uint32_t *pid)
{
  CLEANUP_FREE char *path = NULL;
  int result = sd_bus_path_encode ("/org/freedesktop/systemd1/unit", unit,
                                   &path);

  if (result < 0)
    return result;
  return sd_bus_get_property_trivial (bus, "org.freedesktop.systemd1", path,
                                      "org.freedesktop.systemd1.Service",
                                      "MainPID", NULL, 'u', pid);
}

struct counts
unit_state_main_pids (struct strings units)
{
  struct counts pids = {};
  sd_bus *bus = NULL;

  if (!units_has_systemd ())
    return pids;
  int result = connect_to_systemd (&bus);

  for (size_t i = 0; result >= 0 && i < units.count; i++) {
    uint32_t pid = 0;

    result = ask_main_pid (bus, units.at[i], &pid);
    lists_count (&pids, units.at[i], pid);
    /* An error about one unit, such as an invalid name, spares the others. */
    if (result != -ETIMEDOUT && sd_bus_is_open (bus) > 0)
      result = 0;
  }
  if (result < 0)
    complain ("systemd does not answer: %s.  Check: systemctl status",
              strerror (-result));
  sd_bus_close_unref (bus);
  return pids;
}

struct strings
unit_state_command (long pid)
{
  struct strings words = {};
  FILE *file = fopen (files_text ("/proc/%ld/cmdline", pid), "re");
  CLEANUP_FREE char *word = NULL;
  size_t size = 0;

  if (file == NULL)
    return words;
  while (getdelim (&word, &size, '\0', file) != -1)
    lists_add_text (&words, "%s", word);
  fclose (file);
  return words;
}

bool
unit_state_is_masked (const char *unit)
{
  enum { SHOW_MS = 10000 };
  CLEANUP_FREE char *state = run_capture (
    WORDS ("systemctl", "show", "-P", "LoadState", unit), "", true, SHOW_MS);

  return state != NULL && strstr (state, "masked") != NULL;
}

bool
unit_state_is_replaced (const char *unit)
{
  AUTO (counts, pids) = unit_state_main_pids ((struct strings){ &unit, 1 });
  CLEANUP_FREE char *program = g_file_read_link (
    files_text ("/proc/%" PRIu64 "/exe", lists_get_count (pids, unit)), NULL);

  return program != NULL && g_str_has_suffix (program, " (deleted)");
}
