# SPDX-License-Identifier: BSD-3-Clause
package Proxmox::RS::CalendarEvent;

# Stub for the module of libproxmox-rs-perl.  No test schedules a job.

1;
