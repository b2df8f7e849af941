/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Preloaded into user-mode Linux, so that it runs on processors with AMX.
 *
 * Before Linux 6.13, its buffer for a process's extended registers has a fixed size. The host fills a short buffer, but
 * refuses to load one. No process in the bench uses the registers beyond that size, so they are padded with zeroes. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/types.h>
#include <sys/uio.h>

static long (*next)(enum __ptrace_request, pid_t, void *, void *);
/* Static, because the kernel's stacks are small. */
static char state[1 << 15];
static size_t host_size;
static pid_t holder; /* the stopped process whose registers equal `state`, or 0 */

__attribute__((constructor)) static void find_next(void)
{
    next = dlsym(RTLD_NEXT, "ptrace");
}

static long get_state(pid_t pid, struct iovec *theirs)
{
    struct iovec all = {state, sizeof state};
    long result = next(PTRACE_GETREGSET, pid, (void *)NT_X86_XSTATE, &all);
    holder = result ? 0 : pid;
    if (result)
        return result;
    host_size = all.iov_len;
    if (theirs->iov_len > host_size)
        theirs->iov_len = host_size;
    memcpy(theirs->iov_base, state, theirs->iov_len);
    return 0;
}

/* The kernel loads the registers after every system call, and mostly those that it has just read. */
static long set_state(pid_t pid, const struct iovec *theirs)
{
    size_t size = theirs->iov_len < host_size ? theirs->iov_len : host_size;
    if (pid == holder && memcmp(state, theirs->iov_base, size) == 0)
        return 0;
    holder = 0;
    memcpy(state, theirs->iov_base, size);
    memset(state + size, 0, host_size - size);
    struct iovec all = {state, host_size};
    return next(PTRACE_SETREGSET, pid, (void *)NT_X86_XSTATE, &all);
}

long ptrace(enum __ptrace_request request, ...)
{
    va_list arguments;
    va_start(arguments, request);
    pid_t pid = va_arg(arguments, pid_t);
    void *address = va_arg(arguments, void *), *data = va_arg(arguments, void *);
    va_end(arguments);
    if (request == PTRACE_GETREGSET && address == (void *)NT_X86_XSTATE)
        return get_state(pid, data);
    if (request == PTRACE_SETREGSET && address == (void *)NT_X86_XSTATE && host_size)
        return set_state(pid, data);
    if (request != PTRACE_GETREGS && request != PTRACE_SETREGS && request != PTRACE_PEEKUSER &&
        request != PTRACE_POKEUSER)
        holder = 0;
    return next(request, pid, address, data);
}
