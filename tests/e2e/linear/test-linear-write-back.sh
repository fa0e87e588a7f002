#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# With write-back=yes, what a writer and a reader behind one proxy see is
# linearizable, while nodes are killed and stopped.  So is what a reader on
# another host sees.
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/linear-functions.sh
. tests/e2e/lib/write-back-functions.sh

has_grant ()
{
  wait_for 40 '[ "$(proxy_status .write_back)" = true ]' ||
    fail 'the proxy gets no grant'
}

start_cabled_pair beat=50 dead=300 write-back=yes
start_write_back_proxy
start_load "$proxy_uri" flushes=50
start_load "$proxy_uri" reads=100 zeros=0 connections=4 depth=2
has_grant
note_ring
for fault in kill-primary stop-primary kill-backup stop-backup kill-both; do
  with_fault $fault
  has_grant
done
start_second_proxy
start_load "$proxy2_uri" reads=100 zeros=0
wait_each_answered
wait_answered "$pause"
stop_loads
check_linear
identical
