# SPDX-License-Identifier: GPL-3.0-or-later
# The boot image of an ISO. It copies each character from the keyboard or the serial port to the screen and the serial
# port. The key at the position of Y on a US keyboard writes the next sector to the first disk, and reboots.
        .code16
        .set SERIAL, 0x3f8
        .set LINE_STATUS, 0x3fd
        .set SYSTEM, 0x7e00
        .set RESET_CONTROL, 0xcf9

        xor %ax, %ax
        mov %ax, %es
        sti
        mov $0x3e, %al          # the prompt
show:   mov $SERIAL, %dx
        out %al, %dx
        cmp $0x79, %al
        je install
        mov $0x0e, %ah
        mov $7, %bx
        int $0x10
idle:   hlt
        mov $LINE_STATUS, %dx
        in %dx, %al
        test $1, %al
        jz key
        mov $SERIAL, %dx
        in %dx, %al
        jmp show
key:    mov $1, %ah
        int $0x16
        jz idle
        xor %ah, %ah
        int $0x16
        jmp show

install:
        mov $0x0301, %ax
        mov $SYSTEM, %bx
        mov $1, %cx
        mov $0x80, %dx
        int $0x13
        mov $RESET_CONTROL, %dx
        mov $6, %al
        out %al, %dx
stop:   hlt
        jmp stop

        .org 510
        .word 0xaa55
