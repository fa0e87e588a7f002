/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * advice.c: the sentence and the command of each step.
 */
#include "advice.h"

#include <string.h>

#include "base/json-lists.h"
#include "base/json-values.h"

#define SEPARATOR ".  "

/* A text and a command can each have one $, for what the step is about. */
static const struct {
  const char *id, *text, *command;
} table[ADVICE_COUNT] = {
  [ADVICE_START_HOST] = { "start-host", "Start $", NULL },
  [ADVICE_START_HOSTS] = { "start-hosts", "Start the other hosts", NULL },
  [ADVICE_CHECK_TIMER] = { "check-timer",
                           "If it runs, check duet-cluster.timer there", NULL },
  [ADVICE_REMOVE_LOST] = { "remove-lost", "If it is lost, run",
                           "duetctl host remove $" },
  [ADVICE_REMOVE_ANY_LOST] = { "remove-any-lost", "If hosts are lost, run",
                               "duetctl host remove LOST-HOSTS" },
  [ADVICE_GIVE_UP] = { "give-up", "If you have lost $ permanently, add --force",
                       "duetctl host remove $ --force" },
  [ADVICE_REMOVE_RUNNING] = { "remove-running",
                              "Switch that host off, or omit the option",
                              "duetctl host remove $" },
  [ADVICE_CONTINUE_REMOVAL] = { "continue-removal",
                                "If the removal no longer runs, continue it",
                                "duetctl host remove $" },
  [ADVICE_CONTINUE_CHANGE] = { "continue-change",
                               "If the change no longer runs, continue it",
                               "duetctl host repair" },
  [ADVICE_CONTINUE_ADDITION] = { "continue-addition",
                                 "If $ was being added, continue that",
                                 "duetctl host add root@$" },
  [ADVICE_CANCEL_ADDITION] = { "cancel-addition", "To do without $, run",
                               "duetctl host repair" },
  [ADVICE_KEEP_HOST] = { "keep-host", "To keep $, run", "duetctl host repair" },
  [ADVICE_ADD_HOST] = { "add-host", "To add a host, run",
                        "duetctl host add root@HOST" },
  [ADVICE_REPAIR] = { "repair",
                      "If the problem stays while all hosts are up, run",
                      "duetctl host repair" },
  [ADVICE_REPAIR_ELSEWHERE] = { "repair-elsewhere", "On any host but $, run",
                                "duetctl host repair" },
  [ADVICE_APPLY] = { "apply", "Undo the edit, or run on $", "duetctl apply" },
  [ADVICE_EDIT_ADDRESSES] = { "edit-addresses",
                              "If $ has a new address, correct the node= lines "
                              "there, and run there",
                              "duetctl apply" },
  [ADVICE_OPEN_PORTS] = { "open-ports",
                          "Check that $ runs, and allow TCP ports 2390 to 2419",
                          NULL },
  [ADVICE_FREE_SYSTEM_DISK] = { "free-system-disk",
                                "Make room on each full system disk", NULL },
  [ADVICE_FREE_POOL] = { "free-pool",
                         "If a pool is too full (see duetctl pool "
                         "list), make room there",
                         NULL },
  [ADVICE_MOVE_GUESTS] = { "move-guests",
                           "Move the guests of $ to other hosts first", NULL },
  [ADVICE_REBUILD] = { "rebuild", "To replace that copy, run",
                       "duetctl move $" },
  [ADVICE_UPGRADE_ETCD] = { "upgrade-etcd",
                            "If a host has an older etcd than all members, "
                            "upgrade its system first",
                            NULL },
  [ADVICE_VERIFY] = { "verify", "To repair them, run", "duetctl verify $" },
  [ADVICE_DELETE_VOLUME] = { "delete-volume", "When etcd answers, run",
                             "duetctl delete $" },
  [ADVICE_DELETE_FILES] = { "delete-files",
                            "When you no longer need that copy, delete it",
                            "rm -r $*" },
  [ADVICE_MOVE_FILES] = { "move-files",
                          "Delete it with its metadata, or move it away",
                          NULL },
  [ADVICE_MOVE_LEFTOVER] = { "move-leftover",
                             "If no volume uses $, move it away with its "
                             "metadata and snapshots",
                             NULL },
  [ADVICE_TRUST_NAMES] = { "trust-names",
                           "If no volume was renamed or deleted while this "
                           "host was away, you can run",
                           "touch $" },
  [ADVICE_REPLACE_DISK] = { "replace-disk",
                            "If its disk is broken, run on that host",
                            "duetctl pool replace $" },
  [ADVICE_CONTINUE_REPLACEMENT] = { "continue-replacement",
                                    "When the new file system is mounted, run "
                                    "on that host",
                                    "duetctl pool replace $" },
  [ADVICE_REPEAT] = { "repeat", "Fix the cause, and run the command again",
                      NULL },
};

/* ABOUT is a JSON string, and so is the result. */
static json_t *
fill_in (const char *pattern, const json_t *about)
{
  const char *mark = strchr (pattern, '$');

  if (mark == NULL)
    return json_string (pattern);
  return json_sprintf ("%.*s%s%s", (int) (mark - pattern), pattern,
                       json_string_value (about), mark + 1);
}

static json_t *
describe_step (const struct advice_step *step)
{
  json_auto_t *about = text_json (step->about);
  json_auto_t *text = fill_in (table[step->id].text, about);
  json_t *result = json_pack ("{s:s, s:O, s:O}", "id", table[step->id].id,
                              "about", about, "text", text);

  if (table[step->id].command == NULL)
    return result;
  json_object_set_new (result, "command",
                       fill_in (table[step->id].command, about));
  json_object_set_new (result, "text",
                       json_sprintf ("%s: %s", json_string_value (text),
                                     text_at (result, "command")));
  return result;
}

json_t *
advice_new (const struct advice_step *steps, size_t count)
{
  json_t *advice = json_array ();

  for (size_t i = 0; i < count; i++)
    json_array_append_new (advice, describe_step (&steps[i]));
  return advice;
}

/* Ends TEXT before its first sentence of ADVICE, and after MOST bytes. */
static void
cut (char *text, size_t most, const json_t *advice)
{
  list_foreach (step, advice) {
    char *found = strstr (text, text_at (step, "text"));

    if (found != NULL)
      *found = '\0';
  }
  text[strnlen (text, most)] = '\0';
}

static void
append_sentence (char *text, size_t size, const char *sentence)
{
  size_t end = strlen (text);

  while (end > 0 && strchr (SEPARATOR, text[end - 1]) != NULL)
    end--;
  if (end + strlen (SEPARATOR) + strlen (sentence) < size)
    snprintf (text + end, size - end, SEPARATOR "%s", sentence);
}

void
advice_append (char *text, size_t size, const json_t *advice)
{
  size_t all = 0, missing = 0;

  list_foreach (step, advice) {
    size_t length = strlen (SEPARATOR) + strlen (text_at (step, "text"));

    all += length;
    missing += strstr (text, text_at (step, "text")) == NULL ? length : 0;
  }
  if (strlen (text) + missing >= size && all < size)
    cut (text, size - 1 - all, advice);
  list_foreach (step, advice)
    if (strstr (text, text_at (step, "text")) == NULL)
      append_sentence (text, size, text_at (step, "text"));
}

/* Returns the length of the command that TEXT begins with, if that command
 * takes a volume next.  Otherwise returns 0.
 */
static size_t
measure_command (const char *text)
{
  static const char *const commands[] = {
    "duetctl discard", "duetctl promote --force", "duetctl resume",
    "duetctl take",    "duetctl verify --repair", "duetctl witness recover",
  };

  for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
    if (strncmp (text, commands[i], strlen (commands[i])) == 0)
      return strlen (commands[i]);
  return 0;
}

static json_t *
name_volume (const char *reason, const char *volume)
{
  static const char placeholder[] = " VOLUME";

  for (const char *at = reason; *at != '\0'; at++) {
    const char *end = at + measure_command (at);

    if (end == at)
      continue;
    bool has_placeholder = strncmp (end, placeholder, strlen (placeholder)) ==
      0;
    json_auto_t *rest = name_volume (
      has_placeholder ? end + strlen (placeholder) : end, volume);

    return json_sprintf ("%.*s %s%s", (int) (end - reason), reason, volume,
                         rest != NULL ? json_string_value (rest) : "");
  }
  return json_string (reason);
}

json_t *
advice_complete (const char *reason, const char *volume, const char *host,
                 const char *peer)
{
  json_auto_t *named = name_volume (reason, volume);
  const char *text = json_string_value (named);

  if (text == NULL || peer == NULL || strstr (text, "duetctl ") == NULL)
    return json_incref (named);
  return json_sprintf ("%s (this node is on %s, and its peer on %s)", text,
                       host, peer);
}
