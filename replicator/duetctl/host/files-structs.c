/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * files-structs.c: the files of files.h that contain a struct.
 */
#include "files.h"

bool
files_load (const char *path, struct schema_ref content)
{
  CLEANUP_FREE char *text = files_load_text (path);

  return schema_read (content, text);
}

bool
files_load_valid (const char *path, struct schema_ref content)
{
  CLEANUP_FREE char *text = files_load_text (path);

  return schema_read_valid (content, text);
}

static bool
save (const char *path, struct schema_ref content, mode_t mode)
{
  CLEANUP_FREE char *text = schema_dump (content);

  return files_save_text (path, text, mode);
}

bool
files_save (const char *path, struct schema_ref content)
{
  return save (path, content, 0600);
}

bool
files_publish (const char *path, struct schema_ref content)
{
  return save (path, content, 0644);
}
