# SPDX-License-Identifier: GPL-3.0-or-later
# A boot sector that keeps changing 6 MiB of its memory, and obeys the ACPI power button.
        .code16
        .set ORIGIN, 0x7c00
        .set PM1_STATUS, 0x600
        .set PM1_ENABLE, 0x602
        .set PM1_CONTROL, 0x604
        .set POWER_BUTTON, 0x100
        .set SLEEP_S5, 0x2000

start:  cli
        xor %ax, %ax
        mov %ax, %ds
        mov $PM1_ENABLE, %dx
        mov $POWER_BUTTON, %ax
        out %ax, %dx
        lgdt ORIGIN + table - start
        mov %cr0, %eax
        inc %ax
        mov %eax, %cr0
        mov $8, %ax
        mov %ax, %ds
again:  mov $0x100000, %ebx
page:   orb $1, (%ebx)
        add $0x1000, %ebx
        cmp $0x700000, %ebx
        jb page
        mov $PM1_STATUS, %dx
        in %dx, %ax
        test $POWER_BUTTON, %ax
        jz again
        mov $PM1_CONTROL, %dx
        mov $SLEEP_S5, %ax
        out %ax, %dx
        hlt

# The descriptor table: its unused first entry points to itself, and the second is a data segment of 4 GiB.
table:  .word 15
        .long ORIGIN + table - start
        .word 0
        .quad 0x00cf92000000ffff

        .org 510
        .word 0xaa55
