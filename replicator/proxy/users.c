/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * users.c: decides which client processes ("programs") may use the volume, if
 * the nodes have clients=one.  turns.h has the rules.
 *
 * The turn (a fencing token) and the claim (a request to take or release the
 * volume) are part of the handshake.  They change when a program connects and
 * no other one is attached, when a node refuses the turn, and after duetctl
 * take or release.  Then a new session is opened.
 */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "program-id.h"
#include "internal.h"

enum { IDLE_MS = 1000 }; /* time without a client until the proxy is idle */

void
users_save_if_due (struct proxy *proxy)
{
  if (turns_is_due (&proxy->turns))
    sem_post (&proxy->writer_wake);
}

/* ----------------------------------------------------------------- users */

bool
user_enter (struct proxy *proxy, struct proxy_user *user)
{
  if (user == NULL)
    return true;
  if (user->program == NULL) {
    turns_forget_ended (&proxy->turns, program_id_is_alive);
    user->program = turns_attach (&proxy->turns, user->id);
    users_save_if_due (proxy);
  }
  return !user->program->fenced;
}

void
proxy_count_user (struct proxy *proxy, struct proxy_user *user)
{
  if (!user->counted)
    proxy->users++;
  user->counted = true;
}

void
proxy_resume_user (struct proxy *proxy, struct proxy_user *user)
{
  if (turns_knows (&proxy->turns, user->id))
    user_enter (proxy, user);
}

void
proxy_end_user (struct proxy *proxy, struct proxy_user *user, bool closed)
{
  if (user->counted && --proxy->users == 0) {
    proxy->idle_ms = proxy->now_us / 1000;
    proxy_flush_soon (proxy);
  }
  user->counted = false;
  if (user->program == NULL)
    return;
  turns_detach (&proxy->turns, user->program, closed, proxy->now_us / 1000);
  turns_forget_ended (&proxy->turns, program_id_is_alive);
  user->program = NULL;
  proxy->writers_due = true;
  proxy_kick (proxy->kick);
  users_save_if_due (proxy);
}

/* The turn file can still list a program that was killed. */
bool
users_may_return (const struct proxy *proxy)
{
  struct turns turns = proxy->turns;

  turns_forget_ended (&turns, program_id_is_alive);
  return turns_is_used (&turns);
}

/* A node lets an idle session in while another host has a backlog.  So such a
 * session must not carry a program's request.
 */
static bool
hides_user (const struct proxy *proxy)
{
  return proxy->session.ask.idle && proxy->turns.exclusive &&
    turns_user (&proxy->turns) != NULL;
}

bool
user_may_send (const struct proxy *proxy, const struct proxy_request *request)
{
  const struct proxy_user *user = request->user;

  if (proxy->session.version != proxy->turns.version)
    return false;
  return user == NULL ||
    (!hides_user (proxy) && turns_may_send (&proxy->turns, user->program) &&
     (!upstream_is_write (request->call.kind) ||
      turns_may_write (&proxy->turns, user->program)));
}

void
user_record_io (struct proxy_user *user)
{
  if (user != NULL)
    user->program->began = true;
}

/* ---------------------------------------------------------------- holder */

static void
update_holder (struct proxy *proxy,
               const struct export_description *description)
{
  if (description->held < proxy->holder.turn)
    return;
  proxy->holder.turn = description->held;
  proxy->holder.since = description->since;
  memcpy (proxy->holder.host, description->holder, sizeof description->holder);
}

struct proxy_holder
proxy_holder (const struct proxy *proxy)
{
  return proxy->holder;
}

void
users_wrote (struct proxy *proxy, struct proxy_user *user)
{
  struct proxy_holder *holder = &proxy->holder;
  uint64_t turn = proxy->session.ask.turn;

  if (!proxy->turns.exclusive)
    return;
  proxy->sign_us = proxy->now_us;
  if (user != NULL && (!user->program->wrote || !proxy->turns.has_written)) {
    turns_wrote (&proxy->turns, user->program);
    users_save_if_due (proxy);
  }
  if (holder->turn == turn && holder->host[0] != '\0')
    return;
  holder->turn = turn;
  holder->since = (uint64_t) time (NULL);
  memcpy (holder->host, proxy->host, sizeof proxy->host);
}

/* ------------------------------------------------------------------ idle */

bool
users_are_gone (const struct proxy *proxy)
{
  return proxy->users == 0 && !proxy->turns.owes;
}

/* A live session is not replaced until the proxy has had no clients for
 * IDLE_MS.  Otherwise, every short-lived client would cause a new session.
 */
static bool
is_idle (const struct proxy *proxy)
{
  return users_are_gone (proxy) &&
    proxy->now_us / 1000 >= proxy->idle_ms + IDLE_MS;
}

/* Is the idle flag in the handshake of the live session outdated?  The result
 * is false until the node has answered a request in the session's generation.
 * Before that answer, a new handshake would still name the previous generation,
 * which could make the node create yet another one.
 */
static bool
is_idle_flag_stale (const struct proxy *proxy)
{
  const struct session *session = &proxy->session;

  if (!proxy->live || !proxy->has_answer || proxy_is_fresh (proxy))
    return false;
  return session->ask.idle ? proxy->users > 0 : is_idle (proxy);
}

bool
users_are_unreported (const struct proxy *proxy)
{
  return proxy->users > 0 &&
    (proxy->updating_idle || is_idle_flag_stale (proxy));
}

/* -------------------------------------------------------------- sessions */

void
users_adopted_locked (struct proxy *proxy, struct session *session)
{
  const struct export_description *description = &session->info.description;

  proxy->updating_idle = false;
  if (turns_has_ended (&proxy->turns))
    unflushed_forget (proxy);
  if (turns_accepted (&proxy->turns, session->version, description->turn,
                      description->rival, clock_ms ()))
    request_record_generation (proxy);
  proxy->is_reported_writing = session->ask.writing;
  proxy->writers_due = true;
  session->ask.turn = description->turn;
  session->ask.claim = EXPORT_CLAIM_WRITES;
  update_holder (proxy, description);
  users_save_if_due (proxy);
}

/* Logs the connected client processes that are fenced, if there are any.  WHY
 * is the cause.
 */
static void
log_fenced (struct proxy *proxy, const char *why)
{
  char who[PROXY_LOG_MAX / 2] = "", text[PROGRAM_TEXT];
  const struct program *program = proxy->turns.programs;

  for (; program < proxy->turns.programs + TURNS_PROGRAMS; program++) {
    size_t length = strlen (who);

    if (program->connections == 0 || !program->fenced)
      continue;
    snprintf (who + length, sizeof who - length, "%s%s", length > 0 ? ", " : "",
              program_id_text (program->id, text));
  }
  if (who[0] != '\0')
    proxy_log_locked (proxy, PROXY_NOTICE,
                      "%s: requests of %s fail until these programs open the "
                      "volume again",
                      why, who);
}

/* Called after programs were fenced.  Their requests fail in users_step. */
static void
fence (struct proxy *proxy, const char *why)
{
  if (proxy->live)
    proxy_event_locked (proxy, ROUTE_LOST_SHUTDOWN, 0);
  write_back_fenced (proxy, why);
  unflushed_forget (proxy);
  proxy->fence_pending = true;
  log_fenced (proxy, why);
  users_save_if_due (proxy);
  proxy_kick (proxy->kick);
}

void
users_describe_holder (const struct proxy *proxy, char why[PROXY_HOLDER_TEXT])
{
  char since[32] = "";
  time_t time = (time_t) proxy->holder.since;
  struct tm parts;

  if (localtime_r (&time, &parts) != NULL)
    strftime (since, sizeof since, "%F %T", &parts);
  snprintf (why, PROXY_HOLDER_TEXT, "%s has used the volume since %s",
            proxy->holder.host[0] != '\0' ? proxy->holder.host
                                          : "another client",
            since);
}

static void
fence_for_holder (struct proxy *proxy)
{
  char why[PROXY_HOLDER_TEXT];

  users_describe_holder (proxy, why);
  fence (proxy, why);
}

/* Forgets the generation that served this proxy last, because its copy was
 * discarded.  The proxy then continues like a new one.  If the other copy has
 * different data, programs that have used the discarded copy must not continue.
 */
static void
forget_generation (struct proxy *proxy, enum gen_fate fate)
{
  static const char why[] = "the copy that served this proxy was discarded";

  proxy_log_locked (proxy, PROXY_NOTICE, "%s: using the other copy", why);
  if (fate == GEN_LOST) {
    turns_fence_all (&proxy->turns);
    proxy->discard_seq = proxy->turns.change;
    fence (proxy, why);
  }
  last_served_update (&proxy->last_served, (struct gen_id){ 0, 0 },
                      proxy->last_served.volume);
  sem_post (&proxy->writer_wake);
}

void
users_refused_locked (struct proxy *proxy, const struct session *session,
                      const struct export_description *description)
{
  update_holder (proxy, description);
  if (description->fate != GEN_VALID &&
      !last_served_differs (&proxy->last_served, session->ask.shown))
    forget_generation (proxy, description->fate);
  else if (description->fenced &&
           turns_fenced (&proxy->turns, session->version))
    fence_for_holder (proxy);
}

/* Replaces the session, because a value changed that only a handshake can carry
 * to the node.  These values are the fencing token, the idle flag, the backlog,
 * and the request to take or release the volume.
 */
static void
renew (struct proxy *proxy)
{
  proxy->renewed_ms = proxy->now_us / 1000;
  proxy_event_locked (proxy, ROUTE_LOST_SHUTDOWN, 0);
}

void
users_step (struct proxy *proxy)
{
  if (proxy->writers_due) {
    proxy->writers_due = false;
    requests_judge_writes (proxy);
  }
  if (proxy->live &&
      (proxy->session.version != proxy->turns.version ||
       backlog_needs_session (&proxy->write_back.backlog,
                              proxy->now_us / 1000)))
    renew (proxy);
  if (is_idle_flag_stale (proxy) || (proxy->live && hides_user (proxy))) {
    proxy->updating_idle = true;
    renew (proxy);
  }
  /* The nodes may have refused the proxy only because it was idle, so do not
   * wait for the next round of attempts.
   */
  if (proxy->asked_idle && !proxy->live && proxy->route.ask == ROUTE_ASK_NONE &&
      (proxy->users > 0 || proxy->claim != NULL)) {
    proxy->asked_idle = false;
    proxy_event_locked (proxy, ROUTE_START, 0);
  }
  if (!proxy->fence_pending)
    return;
  proxy->fence_pending = false;
  requests_fence (proxy);
}
