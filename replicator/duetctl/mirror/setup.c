/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * setup.c: duetctl mirror add and remove.  They reach the other machines with
 * the administrator's own ssh login.  Both can be repeated.
 *
 * The settings have the keys "interval_s", "rate", "retain", "volumes" (null
 * for all), "ids" (see source.c) and, on the side that connects, "hosts".
 */
#include <unistd.h>

#include "access.h"
#include "catalog.h"
#include "copy.h"
#include "duetctl/reach.h"
#include "duetctl/volume/volumes.h"
#include "retain.h"
#include "source.h"
#include "sync.h"

enum { INTERVAL_MIN_S = 60, INTERVAL_MAX_S = 7 * 24 * 3600, UNIT = 64 };

static bool
run_systemctl (const char *verb, const char *option, const char *name,
               const char *kind)
{
  char unit[UNIT];

  snprintf (unit, sizeof unit, "duet-mirror@%s.%s", name, kind);
  return run_program ((const char *[]){ "systemctl", verb, "--quiet", option,
                                        unit, NULL }) == 0;
}

static const char *
peer_via (const struct command_line *line)
{
  return is_given (line, OPTION_PEER_VIA) ? line->options[OPTION_PEER_VIA]
                                          : "ssh";
}

/* Finds the other host in pair.conf or, without that file, in a volume.  The
 * caller frees *CONF.  Returns NULL if there is no other host.
 */
static const struct conf_node *
find_peer (struct volume_conf **conf)
{
  struct volumes volumes = { .count = 0 };

  *conf = volume_read_conf (PAIR_NAME);
  if (*conf == NULL)
    list_read_volumes (&volumes);
  for (size_t i = 0; i < volumes.count && *conf == NULL; i++)
    if (volume_other_node (volumes.list[i].conf) != NULL)
      *conf = volume_read_conf (volumes.list[i].name);
  volumes_free (&volumes);
  return volume_other_node (*conf);
}

/* -------------------------------------------------------------------- add */

static json_t *
read_settings (const struct command_line *line)
{
  const char *interval = line->options[OPTION_INTERVAL];
  const char *retain = line->options[OPTION_RETAIN];
  const char *volumes = line->options[OPTION_VOLUMES];
  uint64_t ms = 5 * 60 * 1000;
  json_t *rules;

  if (interval != NULL &&
      (values_time (interval, 1000, &ms) != NULL || ms % 60000 != 0 ||
       ms / 1000 < INTERVAL_MIN_S || ms / 1000 > INTERVAL_MAX_S)) {
    complain (
      "--interval=%s: give whole minutes from 1min to 7d, such as 15min "
      "or 1h.",
      interval);
    return NULL;
  }
  rules = retain_parse (retain != NULL ? retain : "hourly=24,daily=14");
  if (rules == NULL)
    return NULL;
  return json_pack ("{s:o, s:o, s:o, s:o?, s:[]}", "interval_s",
                    number_json (ms / 1000), "rate", number_json (line->rate),
                    "retain", rules, "volumes",
                    volumes != NULL ? mirror_split (volumes) : NULL, "ids");
}

/* Checks that this machine can take the role that ORDER gives it.  A volume
 * that an existing mirror names may have been renamed or deleted.
 */
static bool
check_order (const char *name, const json_t *order)
{
  json_t *old = mirror_load (name, MIRROR_SETTINGS), *volume;
  json_t *settings = json_object_get (order, "settings");
  char path[PATH_MAX];
  bool has_catalog = access (mirror_path (name, MIRROR_CATALOG, path), F_OK) ==
    0;
  bool is_mirror = is_true (order, "is_mirror");
  bool fits = has_catalog == is_mirror || (!has_catalog && old == NULL);
  size_t i;

  if (!fits)
    complain ("%s: this machine is the other side of a mirror of this name.  "
              "Choose another name.",
              name);
  else if (!is_mirror &&
           json_equal (json_object_get (old, "volumes"),
                       json_object_get (settings, "volumes")))
    json_object_set (settings, "ids", json_object_get (old, "ids"));
  else if (!is_mirror)
    json_array_foreach (json_object_get (settings, "volumes"), i, volume)
      if (fits && !is_volume (json_string_value (volume))) {
        volume_report_missing (json_string_value (volume));
        fits = false;
      }
  json_decref (old);
  return fits;
}

static bool
create_catalog (const char *name)
{
  json_t *empty = json_pack ("{s:i, s:[]}", "format", MIRROR_FORMAT, "volumes");
  char path[PATH_MAX];
  bool exists = access (mirror_path (name, MIRROR_CATALOG, path), F_OK) == 0 ||
    mirror_save (name, MIRROR_CATALOG, empty);

  json_decref (empty);
  return exists;
}

/* Sets up this machine.  ORDER has "settings" and "is_mirror".  The side that
 * connects also gets "key" and "host_keys", and the other side "public_key".
 */
static bool
install (const char *name, const json_t *order)
{
  const json_t *key = json_object_get (order, "key");

  return check_order (name, order) &&
    (!is_true (order, "is_mirror") || create_catalog (name)) &&
    (key == NULL ||
     access_save (name, key, json_object_get (order, "host_keys"))) &&
    access_authorize (
           name, json_string_value (json_object_get (order, "public_key"))) &&
    mirror_save (name, MIRROR_SETTINGS, json_object_get (order, "settings")) &&
    run_systemctl ("enable", "--now", name, "timer");
}

/* Returns the host keys of HOST. */
static json_t *
install_at (const char *name, const char *via, const struct conf_node *host,
            const json_t *order)
{
  const char *words[] = { "mirror", "add", name, "--second", NULL };
  json_t *keys = run_on_peer_with_input (via, host, words, order);

  if (keys == NULL)
    complain ("%s: not set up on %s.  Check that \"%s %s duetctl --version\" "
              "works as root, and prints this version.  Then run the same "
              "command again.",
              name, host->name, via, reach_address (host));
  return keys;
}

static int
add_second (const char *name)
{
  json_t *order = json_loadf (stdin, 0, NULL), *keys = access_host_keys ();
  bool installed = json_is_object (json_object_get (order, "settings")) &&
    install (name, order);

  if (installed)
    duetctl_show_json (keys);
  json_decref (keys);
  json_decref (order);
  return installed ? EXIT_OK : EXIT_REFUSED;
}

/* Sets up the HOSTS to which this machine connects, and then this machine.
 * Completes ORDER, which is the order for this machine.
 */
static bool
install_all (const char *name, json_t *hosts, json_t *order)
{
  json_t *settings = json_object_get (order, "settings"), *public_key, *host;
  json_t *host_keys = json_array (), *key = access_key (name, &public_key);
  json_t *theirs = json_pack (
    "{s:o, s:b, s:o?}", "settings", json_deep_copy (settings), "is_mirror",
    !is_true (order, "is_mirror"), "public_key", public_key);
  bool done = json_object_set_new (order, "key", key) == 0;
  size_t i;

  json_array_foreach (hosts, i, host) {
    const struct conf_node node = { json_string_value (host),
                                    json_string_value (host), 0 };

    done = done &&
      json_array_append_new (host_keys,
                             install_at (name, "ssh", &node, theirs)) == 0;
  }
  json_decref (theirs);
  json_object_set_new (order, "host_keys", host_keys);
  json_object_set (settings, "hosts", hosts);
  return done && install (name, order);
}

/* Both hosts of the pair connect to the mirror, so that either one can fail. */
static bool
install_at_peer (const struct command_line *line, const json_t *order)
{
  struct volume_conf *conf;
  const struct conf_node *peer = find_peer (&conf);
  json_t *keys = peer != NULL
    ? install_at (line->words[0], peer_via (line), peer, order)
    : json_array ();

  conf_free (conf);
  json_decref (keys);
  return keys != NULL;
}

static json_t *
read_hosts (const struct command_line *line)
{
  bool sends = is_given (line, OPTION_TO);
  json_t *hosts = json_array ();
  bool valid = sends != (line->from_count > 0);

  if (!valid)
    complain ("give --to=MIRROR on a host of the pair, or --from=HOST for each "
              "host of the pair at the mirror.");
  for (unsigned i = 0; valid && i < (sends ? 1 : line->from_count); i++) {
    const char *host = sends ? line->options[OPTION_TO] : line->from[i];

    valid = access_check_host (host);
    json_array_append_new (hosts, json_string (host));
  }
  if (valid)
    return hosts;
  json_decref (hosts);
  return NULL;
}

/* Tests the new key, and starts the first round. */
static int
start_mirror (const char *name)
{
  struct mirror mirror;
  int status;

  if (!mirror_open (&mirror, name))
    return EXIT_REFUSED;
  status = sync_mirror (&mirror, ROUND_SURVEY);
  mirror_close (&mirror);
  if (status == EXIT_OK &&
      run_systemctl ("start", "--no-block", name, "service"))
    printf ("%s: the mirror is set up.  To follow it: duetctl mirror list\n",
            name);
  return status;
}

int
run_mirror_add (const struct command_line *line)
{
  const char *name = line->words[0];
  bool sends = is_given (line, OPTION_TO), at_peer = true;
  json_t *hosts, *order;
  int status = EXIT_REFUSED;

  if (!mirror_check_name (name))
    return EXIT_USAGE;
  if (is_given (line, OPTION_SECOND))
    return add_second (name);
  hosts = read_hosts (line);
  order = hosts != NULL ? json_pack ("{s:o, s:b}", "settings",
                                     read_settings (line), "is_mirror", !sends)
                        : NULL;
  if (order == NULL)
    status = EXIT_USAGE;
  else if (check_order (name, order) && install_all (name, hosts, order)) {
    at_peer = !sends || install_at_peer (line, order);
    status = start_mirror (name);
  }
  json_decref (hosts);
  json_decref (order);
  return status == EXIT_OK && !at_peer ? EXIT_UNREACHABLE : status;
}

/* ----------------------------------------------------------------- remove */

/* Ends all rounds of this machine.  A round that the other side has started
 * ends at its next survey.
 */
static bool
stop_here (const char *name)
{
  char path[PATH_MAX];

  if (!run_systemctl ("disable", "--now", name, "timer") ||
      !run_systemctl ("stop", "--quiet", name, "service") ||
      !access_remove (name))
    return false;
  unlink (mirror_path (name, MIRROR_SETTINGS, path));
  unlink (mirror_path (name, MIRRORS_REPORT, path));
  return true;
}

static bool
remove_at (const char *name, const char *via, const struct conf_node *host)
{
  const char *words[] = { "mirror", "remove", name, "--second", NULL };

  if (run_on_peer (via, host, words) == EXIT_OK)
    return true;
  complain ("%s: not removed on %s.  Run this there: duetctl mirror remove %s",
            name, host->name, name);
  return false;
}

static bool
remove_folder (const char *name)
{
  char path[PATH_MAX];

  return run_program ((const char *[]){
           "rm", "-rf", mirror_path (name, "", path), NULL }) == 0;
}

static bool
remove_on_pair (const struct mirror *mirror, const struct command_line *line)
{
  struct volume_conf *conf;
  const struct conf_node *peer = find_peer (&conf);
  bool at_peer = peer == NULL || is_given (line, OPTION_SECOND) ||
    remove_at (mirror->name, peer_via (line), peer);
  bool is_clean;

  conf_free (conf);
  complain_silence (true);
  is_clean = own_delete_all (mirror);
  complain_silence (false);
  /* A round may still read its snapshots until its next survey. */
  if (!is_clean)
    duetctl_sleep_ms (2 * MIRROR_STEP_MS);
  if (is_clean || own_delete_all (mirror))
    return remove_folder (mirror->name) && at_peer;
  complain ("%s: the mirror is stopped, but some of its snapshots remain.  Fix "
            "the error, and run the same command again.",
            mirror->name);
  return false;
}

static bool
remove_at_mirror (struct mirror *mirror, bool with_data)
{
  int lock = mirror_lock (mirror, true);
  bool done = lock != -1, deleted = done;
  char path[PATH_MAX];
  json_t *one;
  size_t i;

  /* The last round may have written the report again. */
  unlink (mirror_path (mirror->name, MIRRORS_REPORT, path));
  json_array_foreach (json_object_get (mirror->settings, "hosts"), i, one) {
    const struct conf_node node = { json_string_value (one),
                                    json_string_value (one), 0 };

    done &= remove_at (mirror->name, "ssh", &node);
  }
  catalog_foreach (mirror, i, one) {
    deleted = deleted && with_data &&
      copy_delete (format_get_text (one, "copy"));
  }
  if (with_data)
    done &= deleted && remove_folder (mirror->name);
  if (lock != -1)
    close (lock);
  return done;
}

static int
remove_opened (struct mirror *mirror, const struct command_line *line)
{
  bool with_data = is_given (line, OPTION_DATA);
  bool is_mirror = mirror->catalog != NULL;

  if (with_data && !is_mirror) {
    complain ("--data: the pair cannot delete the states.  Run the command at "
              "the mirror.");
    return EXIT_USAGE;
  }
  if (with_data && !is_given (line, OPTION_YES) &&
      !duetctl_confirm ("Delete all states of this mirror?"))
    return EXIT_REFUSED;
  if (!stop_here (mirror->name) ||
      !(is_mirror ? remove_at_mirror (mirror, with_data)
                  : remove_on_pair (mirror, line)))
    return EXIT_REFUSED;
  if (!is_given (line, OPTION_SECOND))
    printf ("%s: removed%s\n", mirror->name,
            with_data ? ""
                      : ".  The states stay until you run the command with "
                        "--data at the mirror.");
  return EXIT_OK;
}

int
run_mirror_remove (const struct command_line *line)
{
  const char *name = line->words[0];
  struct mirror mirror;
  char path[PATH_MAX];
  int status;

  if (is_given (line, OPTION_SECOND) && mirror_check_name (name) &&
      access (mirror_path (name, "", path), F_OK) == -1)
    return EXIT_OK;
  if (!mirror_open (&mirror, name))
    return EXIT_REFUSED;
  status = remove_opened (&mirror, line);
  mirror_close (&mirror);
  return status;
}
