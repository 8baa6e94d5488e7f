// Counts the allocations of the process it is preloaded into, and its system calls for sockets.
//
// The two counts live in the file named by BENCH_COUNT_FILE, mapped shared: eight bytes each,
// little-endian, readable at any time from outside without disturbing the process. glibc only: the
// real allocator is reached through its __libc_ names, which needs no dlsym (and so no allocation
// at start).

#include "call_count.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

extern void *__libc_malloc(size_t);
extern void *__libc_calloc(size_t, size_t);
extern void *__libc_realloc(void *, size_t);
extern void *__libc_memalign(size_t, size_t);

enum { ALLOCATIONS, SYSTEM_CALLS, KINDS };

// Until the file is mapped, and when there is none, the counts go here.
static _Atomic uint64_t unmapped[KINDS];
static _Atomic uint64_t *_Atomic counters = unmapped;

__attribute__((constructor)) static void map_counters(void) {
    const char *path = getenv("BENCH_COUNT_FILE");
    int descriptor = path == NULL ? -1 : open(path, O_RDWR | O_CLOEXEC);
    if (descriptor < 0 || ftruncate(descriptor, sizeof(unmapped)) != 0) {
        return;
    }
    void *place =
        mmap(NULL, sizeof(unmapped), PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
    close(descriptor);
    if (place != MAP_FAILED) {
        counters = place;
    }
}

static void count_one(int kind) {
    atomic_fetch_add_explicit(&counters[kind], 1, memory_order_relaxed);
}

static void count(void) {
    count_one(ALLOCATIONS);
}

void *malloc(size_t bytes) {
    count();
    return __libc_malloc(bytes);
}

void *calloc(size_t number, size_t bytes) {
    count();
    return __libc_calloc(number, bytes);
}

void *realloc(void *place, size_t bytes) {
    count();
    return __libc_realloc(place, bytes);
}

void *memalign(size_t alignment, size_t bytes) {
    count();
    return __libc_memalign(alignment, bytes);
}

void *aligned_alloc(size_t alignment, size_t bytes) {
    return memalign(alignment, bytes);
}

int posix_memalign(void **place, size_t alignment, size_t bytes) {
    *place = memalign(alignment, bytes);
    return *place == NULL ? ENOMEM : 0;
}

// What servers do with sockets. libevent asks with FIONREAD how much there is to read.

static long call(long number, long a, long b, long c, long d, long e, long f) {
    count_one(SYSTEM_CALLS);
    return syscall(number, a, b, c, d, e, f);
}

ssize_t read(int file, void *place, size_t bytes) {
    return call(SYS_read, file, (long)place, (long)bytes, 0, 0, 0);
}

ssize_t readv(int file, const struct iovec *parts, int number) {
    return call(SYS_readv, file, (long)parts, number, 0, 0, 0);
}

ssize_t recv(int file, void *place, size_t bytes, int flags) {
    return call(SYS_recvfrom, file, (long)place, (long)bytes, flags, 0, 0);
}

ssize_t write(int file, const void *place, size_t bytes) {
    return call(SYS_write, file, (long)place, (long)bytes, 0, 0, 0);
}

ssize_t writev(int file, const struct iovec *parts, int number) {
    return call(SYS_writev, file, (long)parts, number, 0, 0, 0);
}

ssize_t send(int file, const void *place, size_t bytes, int flags) {
    return call(SYS_sendto, file, (long)place, (long)bytes, flags, 0, 0);
}

ssize_t sendmsg(int file, const struct msghdr *message, int flags) {
    return call(SYS_sendmsg, file, (long)message, flags, 0, 0, 0);
}

int epoll_wait(int epoll, struct epoll_event *events, int number, int milliseconds) {
    return (int)call(SYS_epoll_pwait, epoll, (long)events, number, milliseconds, 0, 8);
}

int epoll_ctl(int epoll, int operation, int file, struct epoll_event *event) {
    return (int)call(SYS_epoll_ctl, epoll, operation, file, (long)event, 0, 0);
}

int ioctl(int file, unsigned long request, ...) {
    va_list rest;
    va_start(rest, request);
    long argument = va_arg(rest, long);
    va_end(rest);
    return (int)call(SYS_ioctl, file, (long)request, argument, 0, 0, 0);
}
