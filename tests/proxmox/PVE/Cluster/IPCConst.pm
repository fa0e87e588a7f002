# SPDX-License-Identifier: BSD-3-Clause
package PVE::Cluster::IPCConst;

# The IPC request types that PVE::Cluster sends to the mock of PVE::IPCC.
use strict;
use warnings;

use parent 'Exporter';

our (@EXPORT, %numbers);

BEGIN {
    @EXPORT = map { "CFS_IPC_$_" } qw(
        GET_FS_VERSION GET_CLUSTER_INFO GET_GUEST_LIST SET_STATUS GET_STATUS
        GET_CONFIG LOG_CLUSTER_MSG GET_CLUSTER_LOG GET_RRD_DUMP VERIFY_TOKEN
        GET_GUEST_CONFIG_PROPERTY GET_GUEST_CONFIG_PROPERTIES
    );
    @numbers{@EXPORT} = 1 .. @EXPORT;
}
use constant \%numbers;

1;
