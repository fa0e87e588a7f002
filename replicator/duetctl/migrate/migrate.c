/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * migrate.c: runs the conversions that need no command of the user.
 */
#include "migrate.h"

#include "health/mirrors.h"

#define DONE_MARK "/run/duet-migrated"

enum { PROGRAM_MS = 30000 };

/* Before 0.8, duet installed etcd so that the next update of that package would
 * enable its service, which has no access control.
 */
static void
keep_etcd_service_off (void)
{
  static const char script[] =
    "[ \"$(systemctl is-enabled etcd.service)\" != disabled ] || "
    "DPKG_MAINTSCRIPT_PACKAGE=etcd-server "
    "deb-systemd-helper update-state etcd.service";

  if (files_exists ("/var/lib/duet-witness"))
    run_limited (WORDS ("sh", "-c", script), RUN_SILENT, PROGRAM_MS);
}

static bool
convert_host (bool is_new)
{
  AUTO (strings, mirrors) = files_glob (MIRRORS_FOLDER "/*");
  bool done = old_pools_repair (is_new);

  keep_etcd_service_off ();
  vector_foreach (path, mirrors)
    done &= old_mirror_convert (basename (*path));
  return done;
}

bool
migrate_after_install (void)
{
  return convert_host (true);
}

bool
migrate_after_boot (void)
{
  return !units_has_systemd () || files_exists (DONE_MARK) ||
    (convert_host (false) && files_save_text (DONE_MARK, "", 0644));
}
