#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The pages of a node and a proxy from duet-start need the host's password,
# unless they have http-expose=yes.  A new password needs no restart.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/http-functions.sh
require_command curl

export DUET_CONF_DIR=$dir/conf DUET_CONF=$dir/conf/disk.conf
password=$dir/conf-http.password
echo secret > "$password"

# answers STATUS NAME [CURL-OPTION...]
answers ()
{
  local path status
  for path in '' metrics status.json; do
    status=$(http_status "$2" "$path" "${@:3}")
    [ "$status" = "$1" ] || fail "$2: /$path with '${*:3}': $status"
  done
}

start_node a peer=none "$(http_of a)"
start_proxy "$(http_of proxy)"
for name in a proxy; do
  answers 401 $name
  for wrong in '' secre secreT secrets; do
    answers 401 $name -u "duet:$wrong"
  done
  answers 200 $name -u anybody:secret
done
http_get a '' -D - | grep -i '^WWW-Authenticate: Basic' ||
  fail 'a browser would not ask for the password'

printf 'other\r\n' > "$password"
answers 401 a -u duet:secret
answers 200 a -u duet:other
: > "$password"
answers 401 a -u duet:

stop_node a
start_node a peer=none "$(http_of a)" http-expose=yes
answers 200 a
