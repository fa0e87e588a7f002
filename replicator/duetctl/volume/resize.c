/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resize.c: enlarges the volume, shows the progress, and tells the user what
 * clients have to do.  The nodes continue even if this command is interrupted.
 */
#include <stdio.h>
#include <string.h>

#include "duetctl/commands.h"
#include "duetctl/duetctl.h"
#include "base/values.h"

enum { RESIZE_POLL_MS = 100 };

/* Waits until the enlargement has ended, and returns its result.  Sets *NODE to
 * the node's status, which the caller frees.  Returns NULL if the node does not
 * answer, or if it has no result.
 */
static const json_t *
wait_for_end (const char *path, json_t **node, int *status)
{
  const json_t *resize;

  do {
    json_decref (*node);
    duetctl_sleep_ms (RESIZE_POLL_MS);
    *node = ask_and_check (path, json_pack ("{s:s}", "command", "status"),
                           status);
    if (*node == NULL)
      return NULL;
    resize = json_object_get (*node, "resize");
  } while (json_is_true (json_object_get (resize, "active")));
  if (json_is_object (resize))
    return resize;
  complain (
    "the node was restarted during the resize: duetctl status shows the size.");
  *status = EXIT_REFUSED;
  return NULL;
}

static void
show_next_steps (const json_t *node, const json_t *resize)
{
  bool alone = strcmp (format_get_text (node, "state"), "solo") == 0;
  char before[SIZE_TEXT], now[SIZE_TEXT];

  printf (
    "the volume has %s now, %s; it had %s\n%s"
    "A device of duetctl attach grows by itself.  Other connected clients\n"
    "keep the old size: docs/nbd-clients.md says how to change that.\n"
    "Then enlarge what is on the volume: partitions, LVM, resize2fs,\n"
    "xfs_growfs.\n",
    format_size (format_get_number (resize, "to_bytes"), now),
    alone ? "on this node" : "on both nodes",
    format_size (format_get_number (resize, "from_bytes"), before),
    alone ? "If there is a second node, its copy grows when it connects.\n"
          : "");
}

json_t *
resize_volume (const char *path, uint64_t bytes, int *status)
{
  json_t *node = ask_and_check (
    path,
    json_pack ("{s:s, s:I}", "command", "resize", "size", (json_int_t) bytes),
    status);
  const json_t *resize = node != NULL ? wait_for_end (path, &node, status)
                                      : NULL;
  const char *ended = json_string_value (json_object_get (resize, "ended"));

  if (ended != NULL) {
    complain ("the resize has failed: %s.", ended);
    *status = EXIT_REFUSED;
  }
  if (resize != NULL)
    return node;
  json_decref (node);
  return NULL;
}

int
run_resize (const struct command_line *line)
{
  const char *size = line->words[0];
  uint64_t bytes;
  int status;

  if (values_size (size, &bytes) != NULL || bytes == 0) {
    complain ("resize %s: this is not a size, such as 512G or 1T.", size);
    return EXIT_USAGE;
  }

  json_t *node = resize_volume (line->socket, bytes, &status);
  const json_t *resize = json_object_get (node, "resize");

  if (resize != NULL && is_given (line, OPTION_JSON))
    duetctl_show_json (resize);
  else if (status == EXIT_OK)
    show_next_steps (node, resize);
  json_decref (node);
  return status;
}
