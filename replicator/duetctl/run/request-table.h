/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * request-table.h: all requests between hosts; see request.h.  A file defines
 * ROW before it includes this one, and may define STEP.
 *
 *   ROW (ID, NAME, KIND, ARGUMENT, HANDLER, WORDS OF 0.8)
 *
 * KIND is one of enum request_way.  HANDLER gets a struct ARGUMENT, prints the
 * answer, and returns the exit status.
 *
 * The last column exists for the requests that must work while a host has 0.8.
 * They are sent and recognized by these words, so their JSON must not change.
 * There, NAME is the name in a struct request_subject, and JSON is the whole
 * argument.  "step=" is no word, but a key that is added to the argument.
 *
 *   STEP (ID, NAME, FUNCTION, WORDS OF 0.8)
 *
 * A step of "duetctl apply" is a row whose FUNCTION is in apply/step.c, because
 * the command also runs it on its own host.
 */
#ifndef STEP
#define STEP(id, name, function, old) \
  ROW (id, name, JSON, step_request, step_answer, old)
#endif

/* clang-format off */
ROW (PING, "ping", SILENT, request, answer_ping, NULL)

/* The state of a host. */
ROW (HEALTH, "health", QUERY, request, answer_health, "health --second")
ROW (COPIES, "copies", QUERY, request, answer_copies, "list --json --second")
ROW (BRIEF_COPIES, "brief-copies", QUERY, request, answer_brief_copies, NULL)
ROW (CLIENTS, "clients", QUERY, request_subject, answer_clients,
     "clients NAME --second --json")
ROW (LOAD, "load", STREAM, request, answer_load, NULL)
ROW (EVENTS, "events", QUERY, history_message, answer_events, NULL)
ROW (STORE_EVENTS, "store-events", QUERY, history_message, answer_store_events,
     NULL)
ROW (DUE, "due", QUERY, request, answer_due, NULL)
ROW (NOTICE, "notice", QUERY, request, answer_notice, NULL)
ROW (RELEASE, "release", QUERY, request, answer_release, NULL)
ROW (CHECK_MAINTENANCE, "check-maintenance", QUERY, request, service_answer,
     "host maintenance --second")
ROW (STORE_MAINTENANCE, "store-maintenance", SILENT, service_change,
     service_follow, "host maintenance --second JSON")

/* Volumes and pools. */
ROW (CREATE, "create", STATUS, volume_request, answer_create, NULL)
ROW (DELETE, "delete", STATUS, volume_request, answer_delete, NULL)
ROW (RENAME, "rename", STATUS, volume_request, answer_rename, NULL)
ROW (DELETED, "deleted", QUERY, request, answer_deleted, NULL)
ROW (PURGE, "purge", STATUS, volume_request, answer_purge, NULL)
ROW (IS_EMPTY, "is-empty", STATUS, request_subject, answer_is_empty, NULL)
ROW (ADD_POOL, "add-pool", STATUS, pool_change, answer_add_pool, NULL)
ROW (REMOVE_POOL, "remove-pool", STATUS, pool_change, answer_remove_pool, NULL)
ROW (POOL_COPIES, "pool-copies", JSON, request_subject, answer_pool_copies,
     NULL)

/* "duetctl apply", and each change of hosts. */
STEP (SURVEY, "survey", NULL, "apply --second step=survey")
STEP (STORE_FILES, "store-files", store_files, "apply --second step=files")
STEP (END_APPLY, "end-apply", end_task, "apply --second step=replace")
STEP (STORE_CONF, "store-conf", store_conf, "apply --second step=conf")
STEP (START, "start", start_node, "apply --second step=start")
STEP (STOP, "stop", stop_node, "apply --second step=stop")
STEP (RESTART, "restart", restart_node, "apply --second step=restart")
STEP (RELOAD, "reload", reload_proxy, "apply --second step=reload")
STEP (PROMOTE, "promote", promote_node, "apply --second step=promote")
STEP (CHECK_ETCD, "check-etcd", check_etcd, "apply --second step=etcd")
STEP (FORGET_ETCD, "forget-etcd", forget_etcd, "apply --second step=forget")

/* A cluster. */
ROW (SYNC, "sync", JSON, request, answer_sync, "host --second step=sync")
ROW (JOIN, "join", JSON, request, answer_join, "host --second step=join")
ROW (RECORD, "record", JSON, request, answer_record,
     "host --second step=record")
ROW (HOSTS, "hosts", JSON, request, answer_hosts, "host --second step=hosts")
ROW (FOLLOW, "follow", JSON, request, answer_follow,
     "host --second step=follow")
ROW (ADVANCE, "advance", JSON, request, answer_advance,
     "host --second step=advance")
ROW (NEWER_FILES, "newer-files", JSON, request, answer_newer_files,
     "host --second step=files")
ROW (REMAINS, "remains", JSON, request, answer_remains,
     "host --second step=remains")
ROW (USED, "used", QUERY, request, answer_used, "host --second --unused")
ROW (RECEIVE_COPY, "receive-copy", STREAM, request, answer_receive_copy, NULL)
ROW (SCAN, "scan", JSON, request, answer_scan, NULL)
ROW (COMMIT, "commit", JSON, request, answer_commit, NULL)

/* A mirror.  authorized_keys has the words of a round as a forced command. */
ROW (MIRROR_ROUND, "mirror-round", STREAM, request_subject, answer_mirror_round,
     "mirror sync NAME --second")
ROW (ADD_MIRROR, "add-mirror", JSON, named_order, answer_add_mirror, NULL)
ROW (REVOKE_LOGIN, "revoke-login", JSON, named_order, answer_revoke_login, NULL)
ROW (REMOVE_MIRROR, "remove-mirror", STATUS, request_subject,
     answer_remove_mirror, NULL)
ROW (SEND_RETURN, "send-return", STREAM, request_subject, answer_send_return,
     NULL)
ROW (RECEIVE_RETURN, "receive-return", STREAM, request_subject,
     answer_receive_return, NULL)

/* Any other request of 0.8.  "..." stands for any words, so this is last. */
ROW (OUTDATED, "outdated", STATUS, request, answer_outdated, "... --second")
/* clang-format on */

#undef ROW
#undef STEP
