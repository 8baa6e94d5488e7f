// Shows ThreadSanitizer the hand-over of a contended Mutex. Linked in by `make tsan` alone.
//
// Swift 6.3 makes that hand-over in its uninstrumented library, so all that the Mutex guards would
// be reported: https://github.com/swiftlang/swift/issues/88440. These functions take the names of
// the library's slow paths, and call them.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <sanitizer/tsan_interface.h>
#include <stdbool.h>
#include <stdint.h>

#define SWIFT __attribute__((swiftcall))
#define SELF __attribute__((swift_context))
#define LOCK_SLOW "$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF"
#define TRY_LOCK_SLOW "$s15Synchronization12_MutexHandleV12_tryLockSlowSbyF"
#define UNLOCK_SLOW "$s15Synchronization12_MutexHandleV11_unlockSlowyyF"

SWIFT void lock_slow(uint32_t thread, SELF void *mutex) __asm__(LOCK_SLOW);
SWIFT bool try_lock_slow(SELF void *mutex) __asm__(TRY_LOCK_SLOW);
SWIFT void unlock_slow(SELF void *mutex) __asm__(UNLOCK_SLOW);

static __typeof__(lock_slow) *library_lock;
static __typeof__(try_lock_slow) *library_try_lock;
static __typeof__(unlock_slow) *library_unlock;

__attribute__((constructor)) static void find_library(void) {
    library_lock = dlsym(RTLD_NEXT, LOCK_SLOW);
    library_try_lock = dlsym(RTLD_NEXT, TRY_LOCK_SLOW);
    library_unlock = dlsym(RTLD_NEXT, UNLOCK_SLOW);
}

SWIFT void lock_slow(uint32_t thread, SELF void *mutex) {
    library_lock(thread, mutex);
    __tsan_acquire(mutex);
}

SWIFT bool try_lock_slow(SELF void *mutex) {
    bool is_locked = library_try_lock(mutex);
    if (is_locked) __tsan_acquire(mutex);
    return is_locked;
}

SWIFT void unlock_slow(SELF void *mutex) {
    __tsan_release(mutex);
    library_unlock(mutex);
}
