/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * main.c: duet-status serves the page and the metrics of the whole pair or
 * cluster.  It follows changes of pair.conf, and ends when that is gone.
 */
#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/schema-json.h"
#include "base/json-lists.h"
#include "health/list-metrics.h"
#include "health/overview.h"
#include "http/http.h"
#include "samples.h"
#include "volume-metrics.h"
#include "world-metrics.h"

enum { CONF_POLL_S = 5 };

static const unsigned char page[] = {
#include "cluster-page.inc"
};

/* ------------------------------------------------------------------ answers */

/* Returns false after setting ANSWER. */
static bool
read_overview (struct overview *overview, struct http_answer *answer, int stop)
{
  char error[CONF_ERROR] = "out of memory";

  if (overview_read (overview, stop, error))
    return true;
  http_line (answer, 503, "%s", error);
  return false;
}

static void
say_overview (struct http_answer *answer, int stop)
{
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();

  if (!read_overview (&overview, answer, stop))
    return;
  json_t *json = schema_render (
    (struct schema_ref){ &overview_whole_schema, &overview });
  AUTO (raw, history) = {};

  world_file_load (WORLD_HISTORY, AS (raw, &history));
  json_object_update_new (json,
                          json_pack ("{s:o, s:o?}", "samples", samples_list (),
                                     "history",
                                     schema_render (AS (raw, &history))));
  http_json (answer, json);
}

static void
say_metrics (struct http_answer *answer, int stop)
{
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();
  size_t length = 0;
  char *text = NULL;

  if (!read_overview (&overview, answer, stop))
    return;
  struct metrics *m = metrics_new (false);

  if (m != NULL) {
    world_metrics_write (m, &overview.world, &overview.verdict);
    list_metrics_of_volumes (m, &overview.list);
    volume_metrics_write (m, &overview.list);
    text = metrics_end (m, &length);
  }
  http_say (answer, metrics_content_type (false), text, length);
}

static void
say_health (struct http_answer *answer, int stop)
{
  CLEANUP_OVERVIEW struct overview overview = overview_begin ();

  if (!read_overview (&overview, answer, stop))
    return;
  if (overview.verdict.cause_count > 0)
    http_line (answer, 503, "%s: %s",
               overview.verdict.causes[0]->finding->subject,
               overview.verdict.causes[0]->finding->text);
  else
    http_line (answer, 200, "nothing needs attention");
}

static void
on_request (void *unused, const struct http_request *request,
            struct http_answer *answer)
{
  (void) unused;
  if (strcmp (request->path, "/") == 0)
    *answer = (struct http_answer){ .status = 200,
                                    .type = "text/html; charset=utf-8",
                                    .policy = PAGE_POLICY,
                                    .constant = (const char *) page,
                                    .length = sizeof page };
  else if (strcmp (request->path, "/cluster.json") == 0)
    answer->later = say_overview;
  else if (strcmp (request->path, "/metrics") == 0)
    answer->later = say_metrics;
  else if (strcmp (request->path, "/healthz") == 0)
    answer->later = say_health;
}

/* --------------------------------------------------------------- the server */

struct server {
  struct http *http; /* NULL: it does not listen */
  struct overview_page page;
  char logged[CONF_ERROR]; /* the last error, which is not repeated */
};

static void
log_once (struct server *server, const char *error)
{
  if (strcmp (server->logged, error) != 0)
    fprintf (stderr, "duet-status: %s\n", error);
  snprintf (server->logged, sizeof server->logged, "%s", error);
}

static void
stop_server (struct server *server)
{
  if (server->http != NULL) {
    http_stop (server->http);
    http_free (server->http);
  }
  server->http = NULL;
}

static void
start_server (struct server *server)
{
  struct http_config config = { .address = server->page.address,
                                .expose = server->page.is_exposed,
                                .password_file = conf_password_file (),
                                .answer = on_request };
  char error[CONF_ERROR];

  server->http = http_new (&config, error, sizeof error);
  if (server->http == NULL)
    log_once (server, error);
  else if (http_start (server->http) == -1) {
    log_once (server, strerror (errno));
    http_free (server->http);
    server->http = NULL;
  }
}

/* If the port is in use, the next call tries again. */
static void
follow_pair (struct server *server, const struct volume_conf *pair)
{
  struct overview_page wanted = overview_page (pair);

  if (strcmp (wanted.address, server->page.address) != 0 ||
      wanted.is_exposed != server->page.is_exposed)
    stop_server (server);
  server->page = wanted;
  if (wanted.address[0] != '\0' && server->http == NULL)
    start_server (server);
  if (server->http != NULL)
    samples_poll (pair);
}

/* While pair.conf has an error, the server continues, and reports it. */
int
main (void)
{
  struct server server = { .http = NULL };
  char error[CONF_ERROR];
  char *path = conf_path (PAIR_NAME);

  signal (SIGPIPE, SIG_IGN);
  while (path != NULL && access (path, F_OK) == 0) {
    struct volume_conf *pair = conf_read (path, error);

    if (pair == NULL)
      log_once (&server, error);
    else
      follow_pair (&server, pair);
    conf_free (pair);
    sleep (CONF_POLL_S);
  }
  stop_server (&server);
  free (path);
  return 0;
}
