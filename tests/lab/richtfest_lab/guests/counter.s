# SPDX-License-Identifier: GPL-3.0-or-later
# A boot sector as a whole guest. It counts its boots and its writes in the disk's second sector, acknowledges each
# write as "BOOTS WRITES" in hexadecimal on the serial port, and obeys the ACPI power button. It pauses for
# TICKS timer ticks of 55 ms between writes; counter.py sets that symbol.
        .code16
        .set BOOTS, 0x8000
        .set WRITES, 0x8002
        .set PM1_STATUS, 0x600
        .set PM1_ENABLE, 0x602
        .set PM1_CONTROL, 0x604
        .set POWER_BUTTON, 0x100
        .set SLEEP_S5, 0x2000

        xor %ax, %ax
        mov %ax, %ds
        mov %ax, %es
        mov %ax, %ss
        mov $0x7c00, %sp
        mov $PM1_ENABLE, %dx
        mov $POWER_BUTTON, %ax
        out %ax, %dx
        mov $0x0201, %ax
        call sector
        incw BOOTS
again:  incw WRITES
        mov $0x0301, %ax
        call sector
        mov $0x3f8, %dx
        mov BOOTS, %bx
        call number
        mov $0x20, %al
        out %al, %dx
        mov WRITES, %bx
        call number
        mov $0x0a, %al
        out %al, %dx
        sti
        mov $TICKS, %cx
pause:  hlt
        loop pause
        mov $PM1_STATUS, %dx
        in %dx, %ax
        test $POWER_BUTTON, %ax
        jz again
        mov $PM1_CONTROL, %dx
        mov $SLEEP_S5, %ax
        out %ax, %dx
stop:   hlt
        jmp stop

# Reads or writes the second sector, as the BIOS function in %ax says.
sector: mov $BOOTS, %bx
        mov $2, %cx
        mov $0x80, %dx
        int $0x13
        jc stop
        ret

# Prints %bx to the port in %dx.
number: mov $4, %cx
digit:  rol $4, %bx
        mov %bl, %al
        and $15, %al
        add $0x30, %al
        cmp $0x39, %al
        jbe 1f
        add $7, %al
1:      out %al, %dx
        loop digit
        ret

        .org 510
        .word 0xaa55
