/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-settings.c: each setting of the tables has an effect in pair.conf and
 * in VOLUME.conf, or is refused there with the place where it belongs.
 */
#include <stdio.h>

#include "check-suite.h"
#include "conf/inherit.h"
#include "conf/pools.h"
#include "conf/server-command.h"

#define NODES "node=alpha 127.0.0.1\nnode=beta 127.0.0.2\n"

enum { TEXT = 4096 };

/* Returns a value of OPTION that is not its default. */
static const char *
value_of (const struct conf_option *option)
{
  return option->type == TYPE_WORD ? option->words[1]
    : option->type == TYPE_PATH    ? "/srv/other"
    : option->type == TYPE_YES_NO  ? "yes"
    : option->type == TYPE_PORT    ? "7555"
                                   : option_example (option, "");
}

/* Writes the lines without which KEY cannot be set. */
static void
write_needed (const struct option_table *table,
              const struct conf_option *option, char text[TEXT])
{
  const char *needs = option->needs != NULL ? option->needs : "";
  const struct conf_option *needed = option_find (table, needs);

  if (needed != NULL)
    snprintf (text, TEXT, "%s%s=%s\n", table->prefix, needs, value_of (needed));
  else if (strcmp (option->name, "in-pool") == 0)
    snprintf (text, TEXT, "pool=slow /srv/slow\n");
  else
    snprintf (text, TEXT, "%s\n", needs);
}

struct outcome {
  char refusal[CONF_ERROR]; /* or "" */
  char commands[TEXT];      /* of the node and of the proxy */
};

static void
add_command (struct outcome *outcome, const struct volume_conf *conf,
             bool proxy)
{
  struct command *command = server_command_new (conf, "disk", proxy);
  FILE *out = fmemopen (outcome->commands, TEXT, "a");

  /* The test has no key for the proxy, or for the port of nbd-listen=. */
  ck_assert_msg (command->error == NULL ||
                   strstr (command->error, "nbd-tls-psk") != NULL,
                 "%s", command->error);
  server_command_print (out, command);
  fclose (out);
  server_command_free (command);
}

static struct outcome
try_files (const char *pair, const char *volume)
{
  struct outcome outcome = { "", "" };
  struct volume_conf *conf = conf_parse_in_pair ("/etc/duet/disk.conf", volume,
                                                 pair, outcome.refusal);
  const char *place;

  if (conf == NULL)
    return outcome;
  if ((conf->pair != NULL &&
       inherit_find_misplaced (conf->pair, &place) != NULL) ||
      inherit_find_misplaced (conf, &place) != NULL)
    snprintf (outcome.refusal, CONF_ERROR, "%s", place);
  else {
    add_command (&outcome, conf, false);
    add_command (&outcome, conf, true);
  }
  conf_free (conf);
  return outcome;
}

static bool
is_among (const char *key, const char *list)
{
  char word[TEXT];

  snprintf (word, sizeof word, " %s ", key);
  return strstr (list, word) != NULL;
}

/* These refusals name their own remedy, and hold in both files. */
#define DERIVED " listen peer placement "
/* duetctl reads these in pair.conf: the tests with hosts use each of them.
 */
#define FOR_DUETCTL \
  " peer-via rebuild-after pool host-http host-http-expose backup-folder "
/* It reads these in both files. */
#define SCHEDULES " snapshots backups "

static void
check_setting (const struct option_table *table,
               const struct conf_option *option)
{
  char key[64], needed[TEXT], with[2 * TEXT], without[2 * TEXT], volume[TEXT];

  snprintf (key, sizeof key, "%s%s", table->prefix, option->name);
  write_needed (table, option, needed);
  /* In pair.conf, the needed line would be only for new volumes. */
  bool is_copied = inherit_is_for_new_volumes (key);
  const char *port = strcmp (key, "link-port") != 0 ? "link-port=7102\n" : "";

  snprintf (without, sizeof without, NODES "%s", needed);
  snprintf (with, sizeof with, NODES "%s%s=%s\n", needed, key,
            value_of (option));
  snprintf (volume, sizeof volume, "%s%.500s%s=%s\n", port,
            is_copied ? needed : "", key, value_of (option));
  struct outcome neither = try_files (without, "link-port=7102\n");
  struct outcome in_pair = try_files (with, "link-port=7102\n");
  struct outcome in_volume = try_files (without, volume);

  if (is_among (key, DERIVED)) {
    ck_assert_msg (in_pair.refusal[0] != '\0' && in_volume.refusal[0] != '\0',
                   "%s= is accepted", key);
    return;
  }
  if (is_among (key, SCHEDULES)) {
    ck_assert_msg (in_pair.refusal[0] == '\0' && in_volume.refusal[0] == '\0',
                   "%s= is refused", key);
    return;
  }
  if (in_pair.refusal[0] != '\0')
    ck_assert_msg (strstr (in_pair.refusal, "to VOLUME.conf") != NULL &&
                     in_volume.refusal[0] == '\0',
                   "%s=: %s", key, in_pair.refusal);
  else
    ck_assert_msg (is_copied || is_among (key, FOR_DUETCTL) ||
                     strcmp (in_pair.commands, neither.commands) != 0,
                   "%s= has no effect in pair.conf", key);
  if (in_volume.refusal[0] != '\0')
    ck_assert_msg (strstr (in_volume.refusal, "to pair.conf") != NULL &&
                     in_pair.refusal[0] == '\0',
                   "%s=: %s", key, in_volume.refusal);
  else
    ck_assert_msg (strcmp (in_volume.commands, neither.commands) != 0,
                   "%s= has no effect in VOLUME.conf", key);
  /* Two volumes cannot write one file, or listen at one address. */
  if (option->type == TYPE_LISTEN ||
      (option->type == TYPE_PATH && strstr (key, "tls-") == NULL &&
       strstr (key, "etcd-") == NULL && strcmp (key, "resync-queue") != 0))
    ck_assert_msg (is_copied || is_among (key, FOR_DUETCTL) ||
                     in_pair.refusal[0] != '\0',
                   "all volumes would share %s=", key);
}

START_TEST (each_setting_works_or_is_refused_with_its_place)
{
  const struct option_table *table = (const struct option_table *[]){
    &node_table, &proxy_table, &file_table
  }[_i];

  /* node= decides whether a file inherits at all: see check-conf. */
  for (size_t i = 0; i < table->count; i++)
    if (table != &file_table || strcmp (table->options[i].name, "node") != 0)
      check_setting (table, &table->options[i]);
}
END_TEST

START_TEST (a_line_that_repeats_pair_conf_is_accepted)
{
  struct outcome outcome = try_files (
    NODES "peer-via=ssh\npool=slow /srv/slow\n",
    "link-port=7102\npeer-via=ssh\npool=slow /srv/slow\n");

  ck_assert_str_eq (outcome.refusal, "");
}
END_TEST

START_TEST (the_third_host_of_a_cluster_has_a_peer)
{
  struct outcome outcome = { "", "" };
  struct volume_conf *pair = conf_parse_in_pair (
    "/etc/duet/pair.conf",
    "etcd-prefix=" CLUSTER_PREFIX
    "\narbiter=etcd\netcd=https://192.0.2.1:2390\n"
    "node=gamma 192.0.2.3\nnode=beta 192.0.2.2\nnode=alpha 192.0.2.1\n",
    NULL, outcome.refusal);

  ck_assert_msg (pair != NULL, "%s", outcome.refusal);
  add_command (&outcome, pair, false);
  ck_assert_ptr_nonnull (strstr (outcome.commands, "peer=192.0.2.3"));
  conf_free (pair);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("settings");
  TCase *tests = tcase_create ("places");

  setenv ("DUET_NODE", "alpha", 1);
  tcase_add_loop_test (tests, each_setting_works_or_is_refused_with_its_place,
                       0, 3);
  tcase_add_test (tests, a_line_that_repeats_pair_conf_is_accepted);
  tcase_add_test (tests, the_third_host_of_a_cluster_has_a_peer);
  suite_add_tcase (suite, tests);
  return run_suite (suite);
}
