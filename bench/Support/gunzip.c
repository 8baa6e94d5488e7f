#define ZLIB_CONST
#include <zlib.h>

#include "support.h"

long bench_gunzip(const uint8_t *bytes, size_t count, uint8_t *out, size_t room) {
    z_stream stream = {.next_in = bytes, .avail_in = count, .next_out = out, .avail_out = room};
    if (inflateInit2(&stream, 16 + MAX_WBITS) != Z_OK) return -1;
    int status = inflate(&stream, Z_FINISH);
    inflateEnd(&stream);
    return status == Z_STREAM_END ? (long)stream.total_out : -1;
}
