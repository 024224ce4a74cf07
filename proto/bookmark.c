#include <proto/bookmark.h>

void bookmark_row_put(struct buf *out, const struct bookmark_row *row)
{
    buf_put_bytes(out, row->name);
    buf_put_bytes(out, row->value);
    buf_put_u32(out, row->version);
    buf_put_zigzag(out, row->age_ms);
}

bool bookmark_row_next(struct reader *r, struct bookmark_row *out)
{
    if (!r->ok || reader_left(r) == 0)
        return false;
    out->name = reader_bytes(r);
    out->value = reader_bytes(r);
    out->version = reader_u32(r);
    out->age_ms = reader_zigzag(r);
    return r->ok;
}
