// Makes evhttp cheaper, with the two means that need no change of libevent. Swift has neither
// thread-local variables nor a way to keep a symbol for a shared library.
#include "tuning.h"

#include <event2/event.h>
#include <event2/util.h>
#include <malloc.h>
#include <stdlib.h>
#include <strings.h>

// evhttp looks headers up with this function, and the linker lets the program's own win. libevent's
// makes two calls for each letter. The program never sets a locale, so both give the same results.
int evutil_ascii_strcasecmp(const char *one, const char *other) { return strcasecmp(one, other); }

// evhttp takes some forty blocks for a request, and a turn has dozens of requests. glibc keeps only
// seven of each size for a thread. Its blocks have 24, 40, 56 or more usable bytes.
#define CLASS_COUNT 65
#define CLASS_BYTES(class) (24 + 16 * (size_t)(class))

// What a thread keeps at most. No memory budget counts these bytes. A sanitizer has to see the end
// of each block's life.
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define KEPT_BYTES_MAX 0
#else
#define KEPT_BYTES_MAX (512 * 1024)
#endif

struct block {
    struct block *next;
};

static _Thread_local struct {
    struct block *lists[CLASS_COUNT];
    size_t bytes;
} kept;

static void *take(size_t bytes) {
    size_t class = bytes <= CLASS_BYTES(0) ? 0 : (bytes - 9) / 16;
    struct block *block = class < CLASS_COUNT ? kept.lists[class] : NULL;
    if (block == NULL) {
        return malloc(bytes);
    }
    kept.lists[class] = block->next;
    kept.bytes -= CLASS_BYTES(class);
    return block;
}

static void give(void *pointer) {
    size_t bytes = malloc_usable_size(pointer);
    size_t class = bytes < CLASS_BYTES(0) ? CLASS_COUNT : (bytes - CLASS_BYTES(0)) / 16;
    if (class >= CLASS_COUNT || kept.bytes + bytes > KEPT_BYTES_MAX) {
        return free(pointer);
    }
    struct block *block = pointer;
    block->next = kept.lists[class];
    kept.lists[class] = block;
    kept.bytes += CLASS_BYTES(class);
}

void discovery_recycle_event_memory(void) { event_set_mem_functions(take, realloc, give); }

void discovery_drop_event_memory(void) {
    for (size_t class = 0; class < CLASS_COUNT; class++) {
        while (kept.lists[class] != NULL) {
            free(take(CLASS_BYTES(class)));
        }
    }
}
