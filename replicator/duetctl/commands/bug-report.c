/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * bug-report.c: "duetctl report" writes one archive with the facts of all hosts
 * that answer.  collect.sh gathers them on each host.
 */
#include <fcntl.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>

#include "base/process.h"
#include "duetctl/commands.h"
#include "duetctl/host/files.h"
#include "duetctl/output/secrets.h"
#include "duetctl/output/waiting.h"
#include "health/overview.h"

enum { COLLECT_MS = 300000, STEP_MS = 60000 };

static const char script[] = {
#embed "../report/collect.sh" suffix(, )
  0
};

static const char description[] =
  "health.json    the verdict of duetctl health\n"
  "history.json   the events of all hosts in the last 7 days\n"
  "For each host:\n"
  "versions.txt   of duet, the kernel and related packages; the clock\n"
  "settings.txt   the files *.conf and monitor.rc, without comments\n"
  "hosts.json     the hosts, with their ids and public keys\n"
  "record.json    a cluster's record; view.json has the hosts' reports\n"
  "list.json      duetctl list; nodes.txt has the status of each node\n"
  "units.txt      the states of duet's units\n"
  "journal.txt    their last 20000 lines\n"
  "kernel.txt     the kernel's last 2000 warnings\n"
  "disks.txt      devices, file systems and pools\n"
  "networks.txt   addresses, routes, counters and TCP connections\n"
  "It has no keys, passwords or data of guests.  It does have the names of "
  "hosts,\nvolumes and users, and their addresses.\n";

struct report {
  char *top;    /* a temporary folder */
  char *folder; /* the archive's content, below TOP */
  char marker[ID_TEXT];
  struct strings files, missing;
  const char *archive;
  bool has_failed;
};

#define SELF report
static SCHEMA_STRUCT (report, OBJECT, FIELD (archive, "archive"),
                      FIELD_OF (strings, files, "files", .always = true),
                      FIELD_OF (strings, missing, "missing", .always = true));
#undef SELF

static void
add_file (struct report *report, const char *name, const char *text)
{
  CLEANUP_FREE char *clean = secrets_hide (text);

  if (files_save_text (files_text ("%s/%s", report->folder, name), clean, 0600))
    lists_add_text (&report->files, "%s", name);
  else
    report->has_failed = true;
}

static void
add_missing (struct report *report, const char *what, const char *why)
{
  lists_add_text (&report->missing, "%s: %s", what, why);
}

/* Splits the OUTPUT of collect.sh.  No name from there can leave the folder. */
static void
add_parts (struct report *report, const char *host, const char *output)
{
  for (const char *part = strstr (output, report->marker); part != NULL;) {
    const char *name = part + strlen (report->marker) + 1;
    size_t length = strcspn (name, "/\n");

    part = strstr (name, report->marker);
    if (name[length] != '\n')
      continue;
    const char *begin = name + length + 1;
    CLEANUP_FREE char *text = strndup (
      begin, part != NULL ? (size_t) (part - begin) : strlen (begin));

    if (text == NULL)
      abort ();
    add_file (report, files_text ("%s/%.*s", host, (int) length, name), text);
  }
}

static void
add_own_command (struct report *report, const char *name, const char *words)
{
  /* The exit status of "health" is its verdict. */
  CLEANUP_FREE char *text = run_capture (
    WORDS ("sh", "-c", files_text ("\"$0\" %s || :", words),
           files_text ("/proc/%d/exe", getpid ())),
    "", true, STEP_MS);

  if (text != NULL && text[0] != '\0')
    add_file (report, name, text);
  else
    add_missing (report, name, files_text ("duetctl %s has failed", words));
}

static void
end_host (struct report *report, const char *host, struct run_capture call)
{
  waiting_set_step ("collecting the facts of %s", host);
  CLEANUP_FREE char *output = call.child > 0 ? remote_script_end (call) : NULL;

  if (output != NULL)
    add_parts (report, host, output);
  else
    add_missing (report, host,
                 call.child > 0 ? "the login or the collection has failed"
                                : "this host does not answer");
}

static void
collect (struct report *report, const struct volume_conf *pair, const char *via)
{
  struct silent_hosts silent = silent_hosts_find (pair);
  struct run_capture calls[CONF_HOSTS] = { { .child = 0 } };
  struct run_capture own = remote_script_start (
    &(struct remote_target){ .is_quiet = true }, script, WORDS (report->marker),
    COLLECT_MS);
  char host[CONF_HOST];

  volume_foreach_other (node, pair)
    if (via != NULL && !silent_hosts_have (&silent, node->name))
      calls[node - pair->nodes] = remote_script_start (
        &(struct remote_target){ .via = via, .node = node, .is_quiet = true },
        script, WORDS (report->marker), COLLECT_MS);
  waiting_set_step ("reading the verdict and the history");
  add_own_command (report, "health.json", "health --json");
  add_own_command (report, "history.json", "history --since=7d --json");
  process_host_name (host, sizeof host);
  end_host (report, host, own);
  volume_foreach_other (node, pair)
    if (via == NULL)
      add_missing (report, node->name, "pair.conf has no peer-via=");
    else
      end_host (report, node->name, calls[node - pair->nodes]);
}

/* Returns what the archive has and lacks.  The caller frees it. */
static char *
describe (const struct report *report)
{
  char *text = format_text ("%s", description);

  vector_foreach (line, report->missing)
    format_append (&text, "Missing: %s\n", *line);
  if (report->missing.count == 0)
    format_append (&text, "Nothing is missing.\n");
  return text;
}

static bool
write_archive (struct report *report, const char *path)
{
  CLEANUP_FREE char *text = describe (report);

  add_file (report, "README.txt", text);
  waiting_set_step ("writing %s", path);
  return !report->has_failed &&
    run_limited (WORDS ("tar", "--force-local", "-czf", path, "-C", report->top,
                        basename (report->folder)),
                 RUN_ERRORS, STEP_MS) == 0;
}

static void
show_result (const struct command_line *line, const struct report *report)
{
  CLEANUP_FREE char *text = describe (report);

  if (commands_needs_text (line, true, AS (report, report)))
    printf ("Wrote %s.  It contains:\n%s", report->archive, text);
}

/* Creates the empty file PATH, and the temporary folder. */
static bool
prepare (struct report *report, const char *path, const char *name)
{
  const char *temporary = getenv ("TMPDIR");
  uint64_t random = 0;
  CLEANUP_CLOSE int fd = open (path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                               0600);

  if (fd == -1)
    return fail_with (false, "%s: %s.  Name another file: duetctl report FILE",
                      path, strerror (errno));
  if (getrandom (&random, sizeof random, 0) != sizeof random)
    abort ();
  id_text (random, report->marker);
  report->top = format_text ("%s/duet-report-XXXXXX",
                             temporary != NULL ? temporary : "/tmp");
  if (mkdtemp (report->top) == NULL) {
    complain ("%s: %s.  Set TMPDIR to a folder with space.", report->top,
              strerror (errno));
    unlink (path);
    return false;
  }
  report->folder = format_text ("%s/%s", report->top, name);
  return true;
}

int
run_report (const struct command_line *line)
{
  struct report report = {};
  char name[64], error[CONF_ERROR];
  time_t now = time (NULL);
  /* A broken pair.conf may be the subject of the report. */
  CLEANUP_CONF struct volume_conf *pair = overview_read_pair (error);

  strftime (name, sizeof name, "duet-report-%Y%m%d-%H%M%S", localtime (&now));
  const char *path = line->words[0] != NULL ? line->words[0]
                                            : files_text ("%s.tar.gz", name);
  bool is_prepared = prepare (&report, path, name), is_written = false;

  if (is_prepared) {
    if (pair == NULL && is_volume (PAIR_NAME))
      add_missing (&report, "the other hosts", error);
    run_catch_signals ();
    collect (&report, pair, line->peer_via);
    is_written = !run_was_interrupted () && write_archive (&report, path);
    files_remove (report.top);
  }
  lists_set_text (&report.archive, path);
  if (is_written)
    show_result (line, &report);
  else if (is_prepared) {
    unlink (path);
    complain ("%s was not written.", path);
  }
  schema_clear (AS (report, &report));
  free (report.top);
  free (report.folder);
  return is_written ? EXIT_OK : EXIT_REFUSED;
}
