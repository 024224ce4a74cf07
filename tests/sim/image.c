#include "image.h"

#include <base/hash.h>

#include <stdlib.h>

static bool put_row(void *ctx, struct bytes key, struct bytes value)
{
    buf_put_bytes(ctx, key);
    buf_put_bytes(ctx, value);
    return true;
}

void image_take(struct image *to, struct store *from, uint64_t applied)
{
    to->applied = applied;
    buf_reset(&to->rows);
    store_scan(from, bytes_of(NULL, 0), put_row, &to->rows);
}

void image_copy(struct image *to, const struct image *from)
{
    to->applied = from->applied;
    buf_reset(&to->rows);
    buf_put(&to->rows, from->rows.data, from->rows.len);
}

void image_move(struct image *to, struct image *from)
{
    buf_free(&to->rows);
    *to = *from;
    *from = (struct image){0};
}

void image_clear(struct image *i)
{
    image_move(i, &(struct image){0});
}

struct store *image_open(const struct image *i)
{
    struct store *s;

    if (store_open(&(struct store_options){0}, &s, NULL) != ERR_OK)
        abort();
    if (i->applied == 0)
        return s;
    for (struct reader r = reader_of(buf_bytes(&i->rows)); reader_left(&r) > 0;) {
        struct bytes key = reader_bytes(&r);
        store_put(s, key, reader_bytes(&r));
    }
    (void)store_take_written(s);
    store_freeze(s, i->applied);
    (void)store_write_frozen(s, NULL);
    store_release_frozen(s);
    return s;
}

static bool add_row(void *ctx, struct bytes key, struct bytes value)
{
    uint64_t *sum = ctx;

    if (!bytes_equal(key, bytes_of_str("o")))
        *sum += hash64_seed(value, hash64(key));
    return true;
}

uint64_t image_digest(struct store *s)
{
    uint64_t sum = 0;

    store_scan(s, bytes_of(NULL, 0), add_row, &sum);
    return sum;
}
