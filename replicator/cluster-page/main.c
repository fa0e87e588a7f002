/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * main.c: duet-status serves the page and the metrics of the whole pair or
 * cluster.  It follows changes of pair.conf, and ends when that is gone.
 */
#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/json-lists.h"
#include "health/list-metrics.h"
#include "health/overview.h"
#include "http/http.h"
#include "samples.h"
#include "volume-metrics.h"

enum { CONF_POLL_S = 5 };

static const char page[] = {
#include "cluster-page.inc"
};

/* ------------------------------------------------------------------ answers */

/* Returns NULL after setting ANSWER. */
static json_t *
read_overview (struct http_answer *answer, int stop)
{
  char error[CONF_ERROR] = "out of memory";
  json_t *overview = overview_read (stop, error);

  if (overview == NULL)
    http_line (answer, 503, "%s", error);
  return overview;
}

static void
say_overview (struct http_answer *answer, int stop)
{
  json_t *overview = read_overview (answer, stop);

  if (overview == NULL)
    return;
  json_object_update_new (
    overview,
    json_pack ("{s:o, s:o?}", "samples", samples_list (), "history",
               json_load_file (OVERVIEW_HISTORY_FILE, 0, NULL)));
  http_json (answer, overview);
}

static void
say_metrics (struct http_answer *answer, int stop)
{
  json_auto_t *overview = read_overview (answer, stop);
  struct metrics *m = overview != NULL ? metrics_new (false) : NULL;
  size_t length = 0;
  char *text = NULL;

  if (overview == NULL)
    return;
  if (m != NULL) {
    list_metrics_of_cluster (m, overview);
    volume_metrics_write (m, json_object_get (overview, "volumes"));
    text = metrics_end (m, &length);
  }
  http_say (answer, metrics_content_type (false), text, length);
}

static void
say_health (struct http_answer *answer, int stop)
{
  json_auto_t *overview = read_overview (answer, stop);
  const json_t *first = json_array_get (json_object_get (overview, "causes"),
                                        0);

  if (first != NULL)
    http_line (answer, 503, "%s: %s", text_at (first, "subject"),
               text_at (first, "text"));
  else if (overview != NULL)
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
                                    .constant = page,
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
