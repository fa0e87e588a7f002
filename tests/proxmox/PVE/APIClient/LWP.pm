# SPDX-License-Identifier: BSD-3-Clause
package PVE::APIClient::LWP;

# Stub for the module of libpve-apiclient-perl.  No test uses Proxmox Backup
# Server.
1;
