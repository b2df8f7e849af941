/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A UEFI application as a whole guest; uefi_counter.py builds it. It counts its boots in a UEFI variable and in the
 * TPM, and its boots and writes on every disk that has the marker. On the serial port it prints what it finds,
 *   found VARIABLE TPM BOOTS WRITES [BOOTS WRITES ...]
 * and then "wrote BOOTS WRITES" for each write that all disks have flushed. It obeys the ACPI power button.
 *
 * Firmware tables and protocols are arrays of pointers here, indexed as in the UEFI specification.
 */
#include <stddef.h>
#include <stdint.h>

#define EFIAPI __attribute__((ms_abi))
#define CALL(table, index, ...) ((EFIAPI uint64_t(*)(void *, ...))(table)[index])(__VA_ARGS__)
#define WORD(value) ((void *)(uintptr_t)(value))

enum { RUNTIME_SERVICES = 11, BOOT_SERVICES = 12 };
enum { GET_VARIABLE = 9, SET_VARIABLE = 11, RESET_SYSTEM = 13 };
enum {
    CREATE_EVENT = 10,
    SET_TIMER = 11,
    WAIT_FOR_EVENT = 12,
    HANDLE_PROTOCOL = 19,
    SET_WATCHDOG_TIMER = 32,
    CONNECT_CONTROLLER = 33,
    LOCATE_HANDLE_BUFFER = 39,
    LOCATE_PROTOCOL = 40,
};
enum { MEDIA = 1, READ_BLOCKS = 3, WRITE_BLOCKS = 4, FLUSH_BLOCKS = 5, SUBMIT_COMMAND = 3 };
enum { BY_PROTOCOL = 2, TIMER_PERIODIC = 1, RESET_SHUTDOWN = 2, NON_VOLATILE = 7, SECOND = 10000000 };
enum { SERIAL = 0x3f8, PM1_STATUS = 0x600, PM1_ENABLE = 0x602, POWER_BUTTON = 0x100 };
enum { DISKS_MAX = 4, SECTOR = 512, COUNTER_SECTOR = 8192, MARKER = 0x544e4f43 };

static const uint32_t block_io[] = {0x964e5b21, 0x11d26459, 0xa000398e, 0x3b7269c9};
static const uint32_t pci_io[] = {0x4cf5b200, 0x4ca568b8, 0x3eb2ec9e, 0x9a02503f};
static const uint32_t tcg2[] = {0x607f766c, 0x42be7455, 0xd7e40b93, 0x0f72b26d};
static const uint32_t vendor[] = {0x52494348, 0x54464553, 0x54434f55, 0x4e544552};

static void **boot, **runtime;
static struct {
    uint32_t marker, boots, writes, rest[SECTOR / 4 - 3];
} __attribute__((aligned(SECTOR))) counter;

static void put(char character)
{
    __asm__ volatile("outb %0, %1" : : "a"(character), "d"((uint16_t)SERIAL));
}

static void print(const char *text)
{
    while (*text)
        put(*text++);
}

static void print_number(uint32_t number)
{
    put(' ');
    for (int shift = 28; shift >= 0; shift -= 4)
        put("0123456789abcdef"[number >> shift & 15]);
}

static void require(uint64_t status, const char *what)
{
    if (!status)
        return;
    print("\nfailed: ");
    print(what);
    print_number((uint32_t)status);
    put('\n');
    CALL(runtime, RESET_SYSTEM, WORD(RESET_SHUTDOWN), NULL, NULL, NULL);
}

/* Both return the number of earlier boots. */
static uint32_t count_in_variable(void)
{
    uint32_t boots = 0;
    size_t size = sizeof(boots);
    CALL(runtime, GET_VARIABLE, u"Boots", vendor, NULL, &size, &boots);
    const uint32_t next = boots + 1;
    require(CALL(runtime, SET_VARIABLE, u"Boots", vendor, WORD(NON_VOLATILE), sizeof(next), &next), "SetVariable");
    return boots;
}

/* TPM 2.0 commands with the owner's empty password, for an index of one byte. */
#define HEADER(size, code) 0x80, 2, 0, 0, 0, size, 0, 0, 1, code, 0x40, 0, 0, 1
#define INDEX 1, 0x50, 0, 0x20
#define PASSWORD 0, 0, 0, 9, 0x40, 0, 0, 9, 0, 0, 0, 0, 0

static uint32_t count_in_tpm(void)
{
    static uint8_t nv_define[] = {HEADER(45, 0x2a), PASSWORD, 0, 0, 0, 14, INDEX, 0, 11, 0, 2, 0, 2, 0, 0, 0, 1};
    static uint8_t nv_read[] = {HEADER(35, 0x4e), INDEX, PASSWORD, 0, 1, 0, 0};
    static uint8_t nv_write[] = {HEADER(36, 0x37), INDEX, PASSWORD, 0, 1, 0, 0, 0};
    static uint8_t reply[64];
    enum { CODE = 9, READ_DATA = 16, WRITE_DATA = 33 };
    void **tpm;
    require(CALL(boot, LOCATE_PROTOCOL, WORD(tcg2), NULL, &tpm), "no TPM");
    require(CALL(tpm, SUBMIT_COMMAND, tpm, sizeof(nv_read), nv_read, sizeof(reply), reply), "NV_Read");
    const uint8_t boots = reply[CODE] ? 0 : reply[READ_DATA];
    if (!boots)
        CALL(tpm, SUBMIT_COMMAND, tpm, sizeof(nv_define), nv_define, sizeof(reply), reply);
    nv_write[WRITE_DATA] = (uint8_t)(boots + 1);
    require(CALL(tpm, SUBMIT_COMMAND, tpm, sizeof(nv_write), nv_write, sizeof(reply), reply), "NV_Write");
    require(reply[CODE], "NV_Write's result");
    return boots;
}

static uint64_t transfer(void **disk, int function)
{
    return CALL(disk, function, disk, WORD(*(uint32_t *)disk[MEDIA]), WORD(COUNTER_SECTOR), WORD(SECTOR), &counter);
}

/* The firmware has started only the drivers of the boot disk. */
static size_t find_disks(void **disks[DISKS_MAX])
{
    size_t count = 0, found = 0;
    void **handles;
    require(CALL(boot, LOCATE_HANDLE_BUFFER, WORD(BY_PROTOCOL), pci_io, NULL, &count, &handles), "no PCI devices");
    for (size_t i = 0; i < count; i++)
        CALL(boot, CONNECT_CONTROLLER, handles[i], NULL, NULL, WORD(1));
    require(CALL(boot, LOCATE_HANDLE_BUFFER, WORD(BY_PROTOCOL), block_io, NULL, &count, &handles), "no disks");
    for (size_t i = 0; i < count && found < DISKS_MAX; i++)
        if (!CALL(boot, HANDLE_PROTOCOL, handles[i], block_io, &disks[found]) && !transfer(disks[found], READ_BLOCKS) &&
            counter.marker == MARKER)
            found++;
    return found;
}

static int button_pressed(void)
{
    uint16_t status;
    __asm__ volatile("inw %1, %0" : "=a"(status) : "d"((uint16_t)PM1_STATUS));
    return status & POWER_BUTTON;
}

static void write_all(void **const *disks, size_t count)
{
    counter.writes++;
    for (size_t i = 0; i < count; i++)
        require(transfer(disks[i], WRITE_BLOCKS) ?: CALL(disks[i], FLUSH_BLOCKS, disks[i]), "write");
    print("wrote");
    print_number(counter.boots);
    print_number(counter.writes);
    put('\n');
}

EFIAPI uint64_t efi_main(void *image, void **system);

EFIAPI uint64_t efi_main(void *image, void **system)
{
    void **disks[DISKS_MAX], *timer;
    size_t index;
    (void)image;
    boot = system[BOOT_SERVICES];
    runtime = system[RUNTIME_SERVICES];
    CALL(boot, SET_WATCHDOG_TIMER, NULL, NULL, NULL, NULL);
    __asm__ volatile("outw %0, %1" : : "a"((uint16_t)POWER_BUTTON), "d"((uint16_t)PM1_ENABLE));
    const size_t count = find_disks(disks);
    print("\nfound");
    print_number(count_in_variable());
    print_number(count_in_tpm());
    for (size_t i = 0; i < count; i++) {
        require(transfer(disks[i], READ_BLOCKS), "read");
        print_number(counter.boots);
        print_number(counter.writes);
    }
    put('\n');
    counter.boots++;
    require(CALL(boot, CREATE_EVENT, WORD(0x80000000U), NULL, NULL, NULL, &timer), "CreateEvent");
    require(CALL(boot, SET_TIMER, timer, WORD(TIMER_PERIODIC), WORD(SECOND)), "SetTimer");
    while (!button_pressed()) {
        write_all(disks, count);
        CALL(boot, WAIT_FOR_EVENT, WORD(1), &timer, &index);
    }
    return CALL(runtime, RESET_SYSTEM, WORD(RESET_SHUTDOWN), NULL, NULL, NULL);
}
