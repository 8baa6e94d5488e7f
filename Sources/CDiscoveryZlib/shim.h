#ifndef CZLIB_SHIM_H
#define CZLIB_SHIM_H

#define ZLIB_CONST
#include <zlib.h>

// Swift cannot import deflateInit2, which is a macro. Raw deflate at level 1: on lists of
// instances, level 6 gains 2 %.
static inline int discovery_deflate_init(z_stream *stream) {
    return deflateInit2(stream, 1, Z_DEFLATED, -MAX_WBITS, 8, Z_DEFAULT_STRATEGY);
}

static inline int discovery_gunzip_init(z_stream *stream) {
    return inflateInit2(stream, 16 + MAX_WBITS);
}

#endif
