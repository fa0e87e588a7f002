/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * advice.c: the sentence and the command of each step.
 */
#include "advice.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/textfile.h"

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
  [ADVICE_GIVE_UP] = { "give-up",
                       "If you have lost $ permanently, add --force, which "
                       "gives up the writes that no other host has",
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
  [ADVICE_ADD_WITNESS] = { "add-witness",
                           "To add a small machine elsewhere as the third "
                           "vote, run",
                           "duetctl host add --room=witness root@HOST" },
  [ADVICE_SET_ROOM] = { "set-room", "To name it, run",
                        "duetctl host set $ --room=ROOM" },
  [ADVICE_SEPARATE] = { "separate",
                        "If duetctl jobs shows no separation while all hosts "
                        "are up, run",
                        "duetctl rebalance" },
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
                                "Make space on each full system disk", NULL },
  [ADVICE_FREE_POOL] = { "free-pool",
                         "If a pool is too full (see duetctl pool list), make "
                         "space there",
                         NULL },
  [ADVICE_MOVE_GUESTS] = { "move-guests",
                           "Move the guests of $ to other hosts first", NULL },
  [ADVICE_REBUILD] = { "rebuild", "To replace that copy, run",
                       "duetctl move $" },
  [ADVICE_MOVE_TO_POOL] = { "move-to-pool", "To complete the move, run",
                            "duetctl move $" },
  [ADVICE_CANCEL_JOB] = { "cancel-job", "If that job is not wanted, run",
                          "duetctl jobs cancel $" },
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

void
advice_add (struct advice **advice, enum advice_id id, const char *about)
{
  for (; *advice != NULL; advice = &(*advice)->next)
    if ((*advice)->id == id && strcmp ((*advice)->about, about) == 0)
      return;
  if ((*advice = calloc (1, sizeof **advice + strlen (about) + 1)) == NULL)
    return;
  (*advice)->id = id;
  textfile_make_printable (strcpy ((*advice)->about, about));
}

struct advice *
advice_new (const struct advice_step *steps, size_t count)
{
  struct advice *advice = NULL;

  for (size_t i = 0; i < count; i++)
    advice_add (&advice, steps[i].id, steps[i].about);
  return advice;
}

void
advice_extend (struct advice **advice, const struct advice *more)
{
  for (; more != NULL; more = more->next)
    advice_add (advice, more->id, more->about);
}

void
advice_free (struct advice **advice)
{
  for (struct advice *next; *advice != NULL; *advice = next) {
    next = (*advice)->next;
    free (*advice);
  }
}

/* ---------------------------------------------------------------- sentences */

const char *
advice_name (enum advice_id id)
{
  return table[id].id;
}

/* Appends START, and then PATTERN with ABOUT in the place of its $. */
static const char *
fill_in (char text[ADVICE_TEXT], const char *start, const char *pattern,
         const char *about)
{
  size_t end = strlen (text), mark = strcspn (pattern, "$");
  bool has_mark = pattern[mark] != '\0';

  snprintf (text + end, ADVICE_TEXT - end, "%s%.*s%s%s", start, (int) mark,
            pattern, has_mark ? about : "", pattern + mark + has_mark);
  return text;
}

const char *
advice_command (const struct advice *step, char text[ADVICE_TEXT])
{
  const char *command = table[step->id].command;

  text[0] = '\0';
  return command != NULL ? fill_in (text, "", command, step->about) : NULL;
}

const char *
advice_sentence (const struct advice *step, char text[ADVICE_TEXT])
{
  const char *command = table[step->id].command;

  text[0] = '\0';
  fill_in (text, "", table[step->id].text, step->about);
  return command != NULL ? fill_in (text, ": ", command, step->about) : text;
}

/* Ends TEXT before its first sentence of ADVICE, and after MOST bytes. */
static void
cut (char *text, size_t most, const struct advice *advice)
{
  char sentence[ADVICE_TEXT];

  for (const struct advice *step = advice; step != NULL; step = step->next) {
    char *found = strstr (text, advice_sentence (step, sentence));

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
advice_append (char *text, size_t size, const struct advice *advice)
{
  char sentence[ADVICE_TEXT];
  size_t all = 0, missing = 0;

  for (const struct advice *step = advice; step != NULL; step = step->next) {
    size_t length = strlen (SEPARATOR) +
      strlen (advice_sentence (step, sentence));

    all += length;
    missing += strstr (text, sentence) == NULL ? length : 0;
  }
  if (strlen (text) + missing >= size && all < size)
    cut (text, size - 1 - all, advice);
  for (const struct advice *step = advice; step != NULL; step = step->next)
    if (strstr (text, advice_sentence (step, sentence)) == NULL)
      append_sentence (text, size, sentence);
}

/* ----------------------------------------------------- the reason of a node */

#define PROGRAM "duetctl "
#define LOSES_PEER \
  "That gives up the writes that only the other copy has, so first check that "

/* The commands that a node suggests without their argument. */
static const struct command {
  const char *words;
  enum { TAKES_VOLUME, TAKES_PEER, TAKES_ANY_HOST } takes;
  const char *loss; /* what is lost, and what to check first; or NULL */
} commands[] = {
  { .words = "discard",
    .loss = "The writes that only the discarded copy has are lost, so first "
            "save what you need of them" },
  { "host remove", TAKES_PEER, LOSES_PEER "its host cannot be brought back" },
  { .words = "promote --force",
    .loss = LOSES_PEER "the other node does not serve" },
  { .words = "restart" },
  { .words = "resume" },
  { .words = "snapshot list" },
  { .words = "status" },
  { .words = "switchover" },
  { .words = "take", .loss = LOSES_PEER "the other host is off" },
  { .words = "verify --repair",
    .loss = "The repair overwrites the other copy's blocks, so first check "
            "which copy is right" },
  { .words = "verify --stop" },
  { .words = "verify" },
  { .words = "witness recover",
    .loss = LOSES_PEER "it cannot be brought back" },
  { .words = "witness replace", .takes = TAKES_ANY_HOST },
};

/* Returns the command that TEXT begins with, or NULL. */
static const struct command *
find_command (const char *text)
{
  if (strncmp (text, PROGRAM, strlen (PROGRAM)) != 0)
    return NULL;
  for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
    if (strncmp (text + strlen (PROGRAM), commands[i].words,
                 strlen (commands[i].words)) == 0)
      return &commands[i];
  return NULL;
}

/* Returns TEXT after its first word, if that is a blank and WORD. */
static const char *
skip_word (const char *text, const char *word)
{
  size_t length = strlen (word);

  return text[0] == ' ' && strncmp (text + 1, word, length) == 0 &&
      strchr (" ,;)\n", text[1 + length]) != NULL
    ? text + 1 + length
    : text;
}

/* Appends what the commands in REASON can lose.  "take" needs --fence for that.
 */
static void
append_losses (const char *reason, char text[ADVICE_TEXT])
{
  for (const char *at = reason; *at != '\0'; at++) {
    const struct command *command = find_command (at);

    if (command != NULL && command->loss != NULL &&
        (strcmp (command->words, "take") != 0 ||
         strstr (at, "--fence") != NULL))
      append_sentence (text, ADVICE_TEXT, command->loss);
  }
}

const char *
advice_complete (const char *reason, const char *volume, const char *host,
                 const char *peer, char text[ADVICE_TEXT])
{
  size_t end = 0;

  if (volume[0] == '\0' || strstr (reason, PROGRAM) == NULL)
    return reason;
  for (const char *at = reason; *at != '\0' && end + 1 < ADVICE_TEXT;) {
    const struct command *command = find_command (at);

    if (command == NULL) {
      text[end++] = *at++;
      text[end] = '\0';
      continue;
    }
    const char *placeholder = command->takes == TAKES_VOLUME ? "VOLUME"
                                                             : "HOST";
    const char *argument = command->takes == TAKES_VOLUME ? volume
      : command->takes == TAKES_PEER && peer != NULL      ? peer
                                                          : placeholder;

    snprintf (text + end, ADVICE_TEXT - end, PROGRAM "%s %s", command->words,
              argument);
    end = strlen (text);
    at += strlen (PROGRAM) + strlen (command->words);
    at = skip_word (skip_word (at, placeholder), argument);
  }
  if (peer != NULL)
    snprintf (text + end, ADVICE_TEXT - end,
              " (this node is on %s, and its peer on %s)", host, peer);
  append_losses (reason, text);
  return text;
}
