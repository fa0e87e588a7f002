# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
#
# local-functions.sh: for tests of the local socket.  Sourced after
# functions.sh.

# repeat_locally NAME...: runs these tests with proxies that use local sockets.
# `make check` runs only the first one.
repeat_locally ()
{
  local name result
  for name in $(short_or_long "$1" "$*"); do
    result=0
    LOCAL=yes "$(echo tests/e2e/*/test-"$name".sh)" || result=$?
    [ $result = 0 ] || [ $result = 77 ] || fail "test-$name"
  done
}
