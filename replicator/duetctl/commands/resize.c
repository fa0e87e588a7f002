/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * resize.c: enlarges the volume, shows the progress, and tells the user what
 * clients have to do.  The nodes continue even if this command is interrupted.
 */
#include "base/values.h"
#include "duetctl/commands.h"

enum { RESIZE_POLL_MS = 100 };

/* Returns the node's status when the resize has ended. */
static struct node_status
wait_for_end (const char *path, int *status)
{
  for (;;) {
    run_sleep_ms (RESIZE_POLL_MS);

    struct node_status node = ask_for_status (path, status);
    if (!node.state.is_resizing)
      return node;
    node_status_clear (&node);
  }
}

static void
show_next_steps (const struct node_status *node)
{
  bool alone = node->state.state == STATE_SOLO;

  printf (
    "the volume has %s now, %s; it had %s\n%s"
    "A device of duetctl attach grows by itself.  Other connected clients\n"
    "keep the old size: docs/clients.md says how to change that.\n"
    "Then enlarge what is on the volume: partitions, LVM, resize2fs,\n"
    "xfs_growfs.\n",
    SIZE_OF (node->resize.to_bytes), alone ? "on this node" : "on both nodes",
    SIZE_OF (node->resize.from_bytes),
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
  status = ask_to (line->socket, REQUEST ("resize", .size = bytes));
  if (status != EXIT_OK)
    return status;

  AUTO (node_status, node) = wait_for_end (line->socket, &status);
  const char *ended = node.resize.failure;

  if (!node.exists)
    return status;
  if (!node.resize.exists) {
    complain ("the node was restarted during the resize: duetctl status %s "
              "shows the size.",
              complain_volume ());
    return EXIT_REFUSED;
  }
  if (ended != NULL)
    complain ("the resize has failed: %s.", ended);
  if (is_given (line, OPTION_JSON))
    terminal_show_json (AS (node_resize, &node.resize));
  else if (ended == NULL)
    show_next_steps (&node);
  return ended == NULL ? EXIT_OK : EXIT_REFUSED;
}
