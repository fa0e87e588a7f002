/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-engine-describe.c: the export description that an accepted client gets.
 * Two engines run in this process, so that a test can change their state
 * between the open and the description.
 */
#include <check.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "check-suite.h"
#include "conf/table.h"
#include "engine.h"
#include "exportname.h"
#include "free-port.h"
#include "temp-folder.h"

enum { NODES = 2, POLL_US = 1000, TIMEOUT_S = 60 };

static struct node {
  struct node_options options;
  struct engine *engine;
  char address[32];
} nodes[NODES];
static char folder[PATH_MAX / 2];
static char error[OPTION_ERROR];

static void
log_line (const char *line)
{
  fprintf (stderr, "%s\n", line);
}

static void
set_option (struct node *node, const char *name, const char *value)
{
  int result = options_set (&node_table, &node->options, name, value, error);

  ck_assert_msg (result == 0, "%s", error);
}

static void
start_node (int index)
{
  struct node *node = &nodes[index];
  char file[PATH_MAX];

  snprintf (file, sizeof file, "%s/%d.img", folder, index);
  set_option (node, "file", file);
  set_option (node, "size", "1M");
  set_option (node, "listen", node->address);
  set_option (node, "peer", nodes[1 - index].address);
  ck_assert_int_eq (options_complete (&node_table, &node->options, error), 0);
  node->options.config.log = log_line;
  node->engine = engine_new (&node->options.config, error, sizeof error);
  ck_assert_msg (node->engine != NULL, "%s", error);
  ck_assert_int_eq (engine_start (node->engine, error, sizeof error), 0);
}

/* Returns the generation that ENGINE has in STATE. */
static struct gen_id
wait_for_state (struct engine *engine, enum core_state state)
{
  static struct engine_status status;

  for (;;) {
    engine_status (engine, &status);
    if (status.view.state == state)
      return gen_current (&status.view.record);
    usleep (POLL_US);
  }
}

static struct engine_conn *
open_as_proxy (struct engine *engine, uint64_t session, struct gen_id shown)
{
  struct export_ask ask = { .client = 1, .session = session, .shown = shown };
  char name[EXPORTNAME_MAX];
  struct engine_conn *conn;

  exportname_format (&ask, name);
  conn = engine_open (engine, name, error, sizeof error);
  ck_assert_msg (conn != NULL, "%s", error);
  return conn;
}

static struct gen_id
described_generation (const struct engine_conn *conn)
{
  struct export_description description;
  char text[EXPORTNAME_DESCRIPTION_MAX];

  engine_conn_describe (conn, text);
  ck_assert (exportname_parse_description (text, &description));
  return description.generation;
}

static void
setup (void)
{
  temp_folder_create (folder, sizeof folder, NULL);
  for (int i = 0; i < NODES; i++)
    snprintf (nodes[i].address, sizeof nodes[i].address, "127.0.0.1:%u",
              free_port ());
  for (int i = 0; i < NODES; i++)
    start_node (i);
  for (int i = 0; i < NODES; i++)
    wait_for_state (nodes[i].engine, STATE_BACKUP);
}

static void
teardown (void)
{
  for (int i = 0; i < NODES; i++) {
    engine_stop (nodes[i].engine);
    engine_free (nodes[i].engine);
    options_free (&node_table, &nodes[i].options);
  }
  ck_assert_int_eq (temp_folder_remove (folder), 0);
}

/* A later generation may not be durable yet.  If a crash lost it, both nodes
 * would refuse a proxy that has recorded it.
 */
START_TEST (a_client_gets_the_generation_that_accepted_it)
{
  struct engine *engine = nodes[0].engine;
  struct engine_conn *early, *late;
  struct gen_id paired, solo;

  early = open_as_proxy (engine, 1, (struct gen_id){ 0 });
  paired = wait_for_state (engine, STATE_PRIMARY);
  engine_end_requests (nodes[1].engine);
  wait_for_state (engine, STATE_CANDIDATE);
  late = open_as_proxy (engine, 2, paired);
  solo = wait_for_state (engine, STATE_SOLO);

  ck_assert_uint_gt (solo.epoch, paired.epoch);
  ck_assert (gen_id_equal (described_generation (early), paired));
  ck_assert (gen_id_equal (described_generation (late), solo));
  engine_close (early);
  engine_close (late);
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("engine-describe");
  TCase *tcase = tcase_create ("engine-describe");

  tcase_add_checked_fixture (tcase, setup, teardown);
  tcase_set_timeout (tcase, TIMEOUT_S);
  tcase_add_test (tcase, a_client_gets_the_generation_that_accepted_it);
  suite_add_tcase (suite, tcase);
  return run_suite (suite);
}
