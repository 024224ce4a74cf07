#include <formats/gzip.h>

#define ZLIB_CONST
#include <limits.h>
#include <zlib.h>

enum { STEP = 64 * 1024, GZIP_WINDOW = 16 + MAX_WBITS };

bool gzip_is_packed(struct bytes data)
{
    return data.len >= 2 && data.data[0] == 0x1f && data.data[1] == 0x8b;
}

enum error_code gzip_unpack(struct bytes packed, size_t max, struct buf *out)
{
    if (packed.len > UINT_MAX)
        return ERR_TOO_LARGE;
    z_stream z = {.next_in = packed.data, .avail_in = (uInt)packed.len};
    if (inflateInit2(&z, GZIP_WINDOW) != Z_OK)
        return ERR_NOMEM;
    int rc = Z_OK;
    size_t total = 0;
    while (rc == Z_OK && total <= max) {
        size_t room = max - total < STEP ? max - total + 1 : STEP;
        z.next_out = buf_reserve(out, room);
        z.avail_out = (uInt)room;
        rc = inflate(&z, Z_NO_FLUSH);
        total += room - z.avail_out;
        if (total <= max)
            out->len += room - z.avail_out;
        if (rc == Z_STREAM_END && z.avail_in > 0) /* a file may have several members */
            rc = inflateReset(&z);
    }
    (void)inflateEnd(&z);
    if (total > max)
        return ERR_TOO_LARGE;
    if (rc == Z_MEM_ERROR)
        return ERR_NOMEM;
    return rc == Z_STREAM_END ? ERR_OK : ERR_MALFORMED;
}
