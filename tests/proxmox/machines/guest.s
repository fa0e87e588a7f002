# SPDX-License-Identifier: BSD-3-Clause
#
# guest.s: the guest's whole system, a boot sector.  Each second, it reads four
# blocks of each disk, and fills each with a new number.  Twenty such guests
# need little processor time, also without KVM.  It prints to QEMU's debug port:
#
#   boot
#   PLACE OLD NEW ok    "ok" follows when the write is complete
#   error               a request has failed, or a block has mixed numbers
        .code16
        .set BLOCKS, 4
        .set WORDS, 1024                # of 32 bits, in a block
        .set BUFFER, 0x8000
        .set DISK_COUNT, 0x475          # set by the BIOS
        .set FIRST_DISK, 0x80
        .set READ, 0x4200
        .set WRITE, 0x4300
        .set PORT, 0xe9

        xor %ax, %ax
        mov %ax, %ds
        mov %ax, %es
        mov %ax, %ss
        mov $0x7c00, %sp
        cld
        sti
        mov $boot_text, %si
        call print_text

each_second:
        movb $FIRST_DISK, disk
each_disk:
        movb $BLOCKS, block
each_block:
        call replace_block
        decb block
        jnz each_block
        incb disk
        mov disk, %al
        sub $FIRST_DISK, %al
        cmp DISK_COUNT, %al
        jb each_disk
        mov $18, %cx                    # timer interrupts in a second
1:      hlt
        loop 1b
        jmp each_second

replace_block:
        movzbl block, %eax
        shl $11, %eax                   # block N is at N MiB
        mov %eax, sector
        mov $READ, %ax
        call transfer
        mov $BUFFER, %di
        mov $WORDS, %cx
        mov (%di), %eax
        repe scasl
        jne fail
        movzwl block, %ebx              # with the disk in the second byte
        call print_number
        mov BUFFER, %ebx
        call print_number
        rdtsc
        mov $BUFFER, %di
        mov $WORDS, %cx
        rep stosl
        mov %eax, %ebx
        call print_number
        mov $WRITE, %ax
        call transfer
        mov $ok_text, %si
        jmp print_text

transfer:                               # %ax is READ or WRITE
        mov disk, %dl
        mov $request, %si
        int $0x13
        jc fail
        ret

fail:
        mov $error_text, %si
        call print_text
1:      hlt
        jmp 1b

print_number:                           # %ebx, and a blank
        mov $8, %cx
1:      rol $4, %ebx
        mov %bx, %si
        and $15, %si
        mov digits(%si), %al
        out %al, $PORT
        loop 1b
        mov $0x20, %al
        out %al, $PORT
        ret

print_text:                             # at %si
        lodsb
        out %al, $PORT
        cmpb $0, (%si)
        jne print_text
        ret

digits:         .ascii "0123456789abcdef"
boot_text:      .asciz "\nboot\n"
ok_text:        .asciz "ok\n"
error_text:     .asciz "\nerror\n"
block:          .byte 0
disk:           .byte 0
request:        .word 16, WORDS / 128, BUFFER, 0
sector:         .quad 0

        .org 510
        .word 0xaa55
