#include "served.h"

#include <formats/gzip.h>

#include <string.h>

enum { UNPACKED_MAX = 16 << 20 };

static bool has_in_header(const struct exchange *x, const char *header, const char *part)
{
    const char *value = exchange_header(x, header);
    return value && strstr(value, part);
}

void served_send(struct exchange *x, const struct served_file *f, const char *policy)
{
    struct buf plain = {0};
    struct bytes body = bytes_of(f->gzip, f->size);
    exchange_add_header(x, "Content-Security-Policy", policy);
    exchange_add_header(x, "Referrer-Policy", "no-referrer");
    exchange_add_header(x, "Cross-Origin-Resource-Policy", "same-origin");
    exchange_add_header(x, "Cache-Control", "no-cache");
    exchange_add_header(x, "Vary", "Accept-Encoding");
    exchange_add_header(x, "ETag", f->tag);
    if (has_in_header(x, "If-None-Match", f->tag)) {
        exchange_send(x, 304, NULL);
        return;
    }
    if (has_in_header(x, "Accept-Encoding", "gzip")) {
        exchange_add_header(x, "Content-Encoding", "gzip");
    } else if (gzip_unpack(body, UNPACKED_MAX, &plain) == ERR_OK) {
        body = buf_bytes(&plain);
    } else {
        buf_free(&plain);
        exchange_abort(x);
        return;
    }
    exchange_write(x, body);
    buf_free(&plain);
    exchange_send(x, 200, f->type);
}
