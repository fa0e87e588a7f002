/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * swap.h: prevents swapping to an attached volume.
 *
 * To free memory, the kernel would write to the device.  The proxy and its
 * connections to the nodes need memory for that, and the kernel has no reserve
 * for them.  So the machine would hang for ever as soon as its memory is full.
 */
#ifndef DUET_KERNEL_SWAP_H
#define DUET_KERNEL_SWAP_H

/* Opens /proc/swaps, for which poll reports POLLPRI after swapon and swapoff.
 * Returns -1 if the kernel does not support swap.
 */
int swap_open (void);
/* If nbdINDEX or one of its partitions is used for swap, starts swapoff in the
 * background and returns true.
 */
bool swap_refuse (int swaps, int index);

#endif /* DUET_KERNEL_SWAP_H */
