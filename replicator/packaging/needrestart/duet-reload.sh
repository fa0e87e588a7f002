#!/bin/sh
# SPDX-License-Identifier: BSD-3-Clause
#
# duet-reload: needrestart calls this through a link with the name of a unit.
exec systemctl reload "${0##*/}"
