/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resize.c: enlarges the volume, shows the progress, and tells the user what
 * clients have to do.  The nodes continue even if this command is interrupted.
 */
#include "base/values.h"
#include "duetctl/commands.h"

enum { RESIZE_POLL_MS = 100 };

/* Returns the node's status when the resize has ended, or NULL. */
static json_t *
wait_for_end (const char *path, int *status)
{
  for (;;) {
    run_sleep_ms (RESIZE_POLL_MS);

    json_auto_t *node = ask_for_status (path, status);
    if (!node_state_of (node).is_resizing)
      return json_incref (node);
  }
}

static void
show_next_steps (const json_t *node, const json_t *resize)
{
  bool alone = node_state_of (node).state == STATE_SOLO;

  printf (
    "the volume has %s now, %s; it had %s\n%s"
    "A device of duetctl attach grows by itself.  Other connected clients\n"
    "keep the old size: docs/nbd-clients.md says how to change that.\n"
    "Then enlarge what is on the volume: partitions, LVM, resize2fs,\n"
    "xfs_growfs.\n",
    SIZE_AT (resize, "to_bytes"), alone ? "on this node" : "on both nodes",
    SIZE_AT (resize, "from_bytes"),
    alone ? "If there is a second node, its copy grows when it connects.\n"
          : "");
}

int
run_resize (const struct command_line *line)
{
  const char *size = line->words[0];
  uint64_t bytes;
  int status;

  if (values_size (size, &bytes) != NULL || bytes == 0)
    return fail_with (
      EXIT_USAGE, "resize %s: this is not a size, such as 512G or 1T.", size);
  status = ask_to (
    line->socket,
    json_pack ("{s:s, s:I}", "command", "resize", "size", (json_int_t) bytes));

  json_auto_t *node = status == EXIT_OK ? wait_for_end (line->socket, &status)
                                        : NULL;
  const json_t *resize = json_object_get (node, "resize");
  const char *ended = node_details_of (node).resize_failure;

  if (node == NULL)
    return status;
  if (!node_details_of (node).has_resize) {
    complain ("the node was restarted during the resize: duetctl status "
              "shows the size.");
    return EXIT_REFUSED;
  }
  if (ended != NULL)
    complain ("the resize has failed: %s.", ended);
  if (commands_needs_text (line, resize) && ended == NULL)
    show_next_steps (node, resize);
  return ended == NULL ? EXIT_OK : EXIT_REFUSED;
}
