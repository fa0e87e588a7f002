/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * scripts.c: models of the shell scripts that duetctl sends to a host:
 * change/machine.sh, setup/prepare.sh, and the holder of a lock.
 */
#include <fcntl.h>
#include <sys/file.h>
#include <xxhash.h>

#include "duetctl/change/change.h"
#include "system.h"

#define HOST_ID    "/etc/duet/host.id"
#define HOSTS_FILE "/etc/duet/" RECORD_FILE
/* The input of a function follows this last line of its script. */
#define SCRIPT_END "\n\"$@\"; exit\n"

#define own_text(path) disk_text (running->host->disk, path)

bool
scripts_store (const char *path, const char *text)
{
  if (system_begin_change (path, CHANGE_NEEDS_ROOM) == -1)
    return fail_with (false, "%s: %s", path, strerror (errno));
  disk_store (running->host->disk, path, text, strlen (text));
  rules_note_change (path);
  return true;
}

/* --------------------------------------------------------------- machine.sh */

static uint64_t
checksum (const char *path)
{
  const char *text = own_text (path);

  return XXH64 (text, strlen (text), 0);
}

/* Prints each line of the file PATH that begins with START, after WORD. */
static void
print_lines (const char *word, const char *path, const char *start)
{
  CLEANUP_FREE char *text = strdup (own_text (path));

  for (char *rest = text, *line; (line = strsep (&rest, "\n")) != NULL;)
    if (line[0] != '\0' && starts_with (line, start))
      printf ("%s %s\n", word, line);
}

static void
describe_pair (void)
{
  const char *witness = strstr (own_text (PAIR_FILE), "/witness-");

  printf ("conf %" PRIu64 "\nlink %" PRIu64 "\nnbd %" PRIu64 "\n",
          checksum (PAIR_FILE), checksum (LINK_KEY_FILE),
          checksum (NBD_KEY_FILE));
  if (witness != NULL)
    printf ("witness %.8s\n", witness + strlen ("/witness-"));
  print_lines ("node", PAIR_FILE, "node=");
  print_lines ("node", PAIR_FILE, "etcd-prefix=");
  print_lines ("record", HOSTS_FILE, "");
}

static void
describe_logins (void)
{
  disk_foreach (file, running->host->disk)
    if (starts_with (file->path, LOGINS))
      printf ("login %s root@%s\n", basename (file->path),
              basename (file->path));
}

static void
describe_machine (bool lists_copies, bool is_brief)
{
  const struct host *host = running->host;

  printf ("name %s\ntoken %s %" PRIu64 "\naddress %s\nkey %s\nstamp %" PRIu64
          "\n",
          host->name, host->name, host->booted_ms, host->address, host->name,
          checksum (HOSTS_FILE));
  print_lines ("id", HOST_ID, "");
  describe_logins ();
  disk_foreach (file, host->disk)
    if (starts_with (file->path, MEMBER_FOLDERS) && file->inode->is_folder)
      printf ("instance %s\n", basename (file->path));
  if (disk_find (host->disk, PAIR_FILE) != NULL)
    describe_pair ();
  if (!lists_copies)
    return;
  AUTO (facts_copies, copies) = {};
  CLEANUP_FREE char *text = facts_list_copies (&copies, is_brief)
    ? schema_dump (AS (facts_copies, &copies))
    : NULL;

  printf ("copies %s\n", text != NULL ? text : "");
}

static bool
store_record (const char *stamp, const char *text)
{
  if (strtoull (stamp, NULL, 10) != checksum (HOSTS_FILE))
    return fail_with (false, "another command has changed " HOSTS_FILE ".");
  return scripts_store (HOSTS_FILE, text);
}

static void
revoke_logins (char *keys)
{
  for (const char *key; (key = strsep (&keys, "\n")) != NULL;)
    disk_remove (running->host->disk, login_of (key));
}

static void
leave_cluster (void)
{
  systemctl (WORDS ("systemctl", "disable", TIMER_UNIT));
  quorum_lose_data (running->host);
  disk_remove_all (running->host->disk, MEMBER_FOLDERS);
}

static void
stop_host (void)
{
  world_stop_nodes (running->host);
  if (files_exists (CLUSTER_COPY))
    systemctl (WORDS ("systemctl", "disable", TIMER_UNIT));
  else
    leave_cluster ();
}

static bool
check_ports (const char *address)
{
  const struct host *host = world_find_host (address);

  if (host == NULL || !world_connects (running->host, host) ||
      has_trouble (host, PORTS_CLOSED))
    return fail_with (false, "a port of %s cannot be reached.", address);
  return true;
}

static bool
run_machine (char **words, char *input)
{
  if (is_word (words[0], "identify")) {
    snprintf (running->host->id, ID_TEXT, "%s", words[1]);
    return scripts_store (HOST_ID, words[1]);
  }
  if (is_word (words[0], "store_record"))
    return store_record (words[1], input);
  if (is_word (words[0], "check_ports"))
    return check_ports (words[2]);
  if (is_word (words[0], "describe"))
    describe_machine (words[1] != NULL, words[1] != NULL && words[2] != NULL);
  else if (is_word (words[0], "describe_logins"))
    describe_logins ();
  else if (is_word (words[0], "revoke"))
    revoke_logins (input);
  else if (is_word (words[0], "stop"))
    stop_host ();
  else if (is_word (words[0], "leave_cluster"))
    leave_cluster ();
  else
    require (is_word (words[0], "drop_witnesses") ||
               is_word (words[0], "listen") || is_word (words[0], "kill"),
             "machine.sh %s is not modelled", words[0]);
  return true;
}

/* --------------------------------------------------------------- prepare.sh */

/* Each host has its packages and its pool, so the other steps have no work. */
static bool
run_prepare (char **words)
{
  const struct host *host = running->host;

  if (is_word (words[0], "trust"))
    return scripts_store (login_of (words[1]), "");
  if (is_word (words[0], "describe"))
    printf ("%s\n%s\n%s\n%s\n22\nsystem\npackages\n", host->name, host->address,
            running->parent_host->address, host->address);
  return true;
}

/* --------------------------------------------------------------------- bash */

/* The lock ends if the heartbeats of the caller's host are missing. */
static bool
hold_lock (const char *path)
{
  enum { SILENT_MS = 20 * SECOND };
  bool is_taken = flock (open (path, O_RDWR | O_CREAT, 0600),
                         LOCK_EX | LOCK_NB) == 0;

  printf ("duet-lock:%s\n", is_taken ? "taken" : "busy");
  fflush (stdout);
  if (!is_taken)
    return true;
  while (!running->input->is_closed &&
         world_connects (running->host, running->parent_host))
    process_await (running->input, SILENT_MS);
  if (!running->parent_host->is_on)
    process_sleep (SILENT_MS);
  return true;
}

static bool
is_locked (const char *path)
{
  CLEANUP_CLOSE int fd = open (path, O_RDONLY);

  return fd != -1 && flock (fd, LOCK_SH | LOCK_NB) != 0;
}

static bool
run_script (char *script, char **words)
{
  if (words[0] != NULL)
    trace ("script: %s %s", words[0], words[1] != NULL ? words[1] : "");
  if (strstr (script, "\n# machine.sh") != NULL)
    return run_machine (words,
                        strstr (script, SCRIPT_END) + strlen (SCRIPT_END));
  if (strstr (script, "\n# prepare.sh") != NULL)
    return run_prepare (words);
  if (strstr (script, "\n# instance.sh") != NULL)
    return quorum_run_script (words);
  if (ends_with (script, "id -u"))
    printf ("0\n");
  else if (strstr (script, "echo $HOSTNAME $(cat " HOST_ID) != NULL)
    printf ("%s %s\n", running->host->name, own_text (HOST_ID));
  else if (ends_with (script, "echo \"$1\""))
    printf ("%s\n", words[0]);
  else if (ends_with (script, "echo exists"))
    printf ("%s", files_exists (words[0]) ? "exists\n" : "");
  else if (ends_with (script, "echo locked"))
    printf ("%s", is_locked (words[0]) ? "locked\n" : "");
  else
    violation ("this script is not modelled: %.200s", script);
  return true;
}

int
scripts_run (struct process *process)
{
  if (is_word (process->words[1], "-c"))
    return !hold_lock (process->words[3]);
  CLEANUP_FREE char *script = pipe_take (process->input);

  printf ("duet-output-begins");
  return !run_script (script, process->words + 3);
}
