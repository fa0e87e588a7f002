/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * contents.h: recognizes what a disk or file contains, so that duet does not
 * overwrite data.
 */
#ifndef DUET_CONTENTS_H
#define DUET_CONTENTS_H

#include <stdint.h>

#define CONTENTS_VHD "a VHD image"

struct contents {
  bool wrapped; /* the content is an archive, or a disk image that is not raw */
  char what[64]; /* for example "a file system (ext4)"; "": unknown */
};

/* Finds out what FD, of SIZE bytes, contains.  Only reads.  Returns -1 with
 * errno set if it cannot be read.
 */
int contents_probe (int fd, uint64_t size, struct contents *contents);

#endif /* DUET_CONTENTS_H */
