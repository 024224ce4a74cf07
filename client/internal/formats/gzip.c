#include <formats/gzip.h>

#include <base/coded.h>

#define ZLIB_CONST
#include <limits.h>
#include <stdlib.h>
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

struct gzip_stream {
    z_stream z;
    bool is_between; /* members */
    uint8_t piece[STEP];
};

struct gzip_stream *gzip_stream_new(void)
{
    struct gzip_stream *s = calloc(1, sizeof *s);
    if (s && inflateInit2(&s->z, GZIP_WINDOW) == Z_OK)
        return s;
    free(s);
    return NULL;
}

void gzip_stream_free(struct gzip_stream *s)
{
    if (s)
        (void)inflateEnd(&s->z);
    free(s);
}

void gzip_stream_feed(struct gzip_stream *s, struct bytes packed)
{
    s->z.next_in = packed.data;
    s->z.avail_in = (uInt)packed.len;
}

enum error_code gzip_stream_next(struct gzip_stream *s, struct bytes *piece, struct error *err)
{
    z_stream *z = &s->z;
    int rc = Z_STREAM_END;
    z->next_out = s->piece;
    z->avail_out = STEP;
    while (rc == Z_STREAM_END && z->avail_out == STEP) {
        for (; s->is_between && z->avail_in > 0 && *z->next_in == 0; z->avail_in--) /* padding */
            z->next_in++;
        if (s->is_between && z->avail_in == 0)
            break;
        if (s->is_between)
            (void)inflateReset(z);
        rc = inflate(z, Z_NO_FLUSH);
        s->is_between = rc == Z_STREAM_END;
    }
    *piece = bytes_of(s->piece, STEP - z->avail_out);
    if (rc == Z_OK || rc == Z_STREAM_END || rc == Z_BUF_ERROR)
        return ERR_OK;
    return error_set(err, ERR_INVALID,
                     CODED(gzip_file_damaged, "the gzip file is damaged; download it again"));
}

enum error_code gzip_stream_end(const struct gzip_stream *s, struct error *err)
{
    return s->is_between
               ? ERR_OK
               : error_set(err, ERR_INVALID,
                           CODED(gzip_file_cut_off, "the gzip file is cut off; download it again"));
}
