/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * tool-import.c: imports an image as "duetctl create --from" does, but into a
 * plain file, so that a test can try hundreds of images without hosts.
 *
 *   tool-import IMAGE FILE [FORMAT]
 */
#include <stdio.h>

#include "duetctl/volume/image.h"

int
main (int argc, char **argv)
{
  struct image image;

  if (argc < 3) {
    fprintf (stderr, "usage: tool-import IMAGE FILE [FORMAT]\n");
    return 2;
  }
  bool is_imported = image_open (argv[1], argv[3], &image) &&
    image_check (argv[1], &image) && image_import (&image, argv[2], image.size);

  image_close (&image);
  return is_imported ? 0 : 1;
}
