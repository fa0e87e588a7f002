#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The same as test-kernel-attach, with xfs.
FS=xfs
. "$(dirname "$0")/test-kernel-attach.sh"
