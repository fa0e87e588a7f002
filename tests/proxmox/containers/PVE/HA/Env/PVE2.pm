# SPDX-License-Identifier: BSD-3-Clause
package PVE::HA::Env::PVE2;

# Stub for the module of pve-ha-manager.  No guest is highly available.

1;
