#!/bin/sh
# SPDX-License-Identifier: BSD-3-Clause
#
# duet-etcd: starts and stops the etcd of duet-witness-ID.service.
#
#   start UNIT-FILE  runs etcd with the options that duetctl has written there
#   stop [PID]       ends that etcd
set -euf

# Debian may have upgraded etcd since the file was written.  etcd 3.6 has
# renamed this option, and 3.7 refuses the old name.  On ARM, etcd 3.4 prints a
# warning before its version.
rename_options ()
{
  case $(/usr/bin/etcd --version) in
    *'etcd Version: 3.'[0-5].*) prefix=--experimental- ;;
    *) prefix=-- ;;
  esac
  sed -E "s/--(experimental-)?(peer-skip-client-san-verification)/$prefix\\2/"
}

start ()
{
  options=$(sed -En '/^ExecStart=\/usr\/bin\/etcd /,/[^\\]$/ {
                       s/^ExecStart=[^ ]*//; s/\\$//; p
                     }' "$1" | rename_options)
  # Without options, etcd would have no access control.
  if [ -z "$options" ]; then
    echo "duet-etcd: $1 has no options for etcd.  In a cluster, run:" \
      'duetctl host repair.  For a pair, run:' \
      'duetctl witness replace HOST' >&2
    exit 78
  fi
  # By default, a change costs two more syncs for the database, which wear the
  # disk.  After a crash, etcd repeats the changes from its log.
  case $options in
    *--initial-cluster=*) options="$options --backend-batch-interval=30s" ;;
  esac
  # shellcheck disable=SC2086  # a list, split on purpose
  exec /usr/bin/etcd $options
}

# Without a quorum, etcd 3.5 may never stop.  A kill loses no data.
stop ()
{
  [ $# = 1 ] && kill "$1" 2> /dev/null || return 0
  timeout 10 tail -s 0.05 --pid="$1" -f /dev/null || kill -s KILL "$1"
}

"$@"
