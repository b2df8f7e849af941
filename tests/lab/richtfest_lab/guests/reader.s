# SPDX-License-Identifier: GPL-3.0-or-later
# A boot sector as a whole guest. It prints the text in the second sector of each hard disk on the serial port, then
# "booted from disk" or "booted from CD", and halts.
        .code16
        .set BUFFER, 0x8000
        .set LOADED, 0x7c00

start:  cli
        xor %ax, %ax
        mov %ax, %ds
        mov %ax, %es
        mov %ax, %ss
        mov $LOADED, %sp
        mov %dx, %bp
        mov $0x80, %di
disk:   mov $0x0201, %ax
        mov $BUFFER, %bx
        mov $2, %cx
        mov %di, %dx
        int $0x13
        jc last
        mov $BUFFER, %si
        call print
        inc %di
        jmp disk
last:   mov $LOADED + from_disk - start, %si
        test $0x7f, %bp
        jz 1f
        mov $LOADED + from_cd - start, %si
1:      call print
stop:   hlt
        jmp stop

# Prints the string at %si.
print:  mov $0x3f8, %dx
1:      lodsb
        test %al, %al
        jz 2f
        out %al, %dx
        jmp 1b
2:      ret

from_disk: .asciz "booted from disk\n"
from_cd: .asciz "booted from CD\n"

        .org 510
        .word 0xaa55
