/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * statics.ld: puts the static variables of duetctl in one place, so that each
 * process can have its own.  The excluded files have only large buffers.
 */
SECTIONS
{
  statics : {
    statics_start = .;
    *libduetctl.a:*(EXCLUDE_FILE (*save.o *copy-files.o *disk.o *node.o
                                  *sending.o *sums.o *transfer.o *image-pipe.o
                                  *restore.o *archive-check.o) .bss)
    statics_end = .;
  }
}
INSERT BEFORE .bss;
