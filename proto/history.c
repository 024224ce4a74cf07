#include "codec.h"

#include <proto/history.h>

#include <inttypes.h>
#include <stdio.h>

/* --- cursors: 'h', then the time and the hash in hex --- */

enum { WORD_DIGITS = 16 };

struct bytes history_cursor_format(struct history_position at, char room[HISTORY_CURSOR_LEN + 1])
{
    (void)snprintf(room, HISTORY_CURSOR_LEN + 1, "h%016" PRIx64 "%016" PRIx64, (uint64_t)at.time,
                   at.hash);
    return bytes_of(room, HISTORY_CURSOR_LEN);
}

static bool parse_word(const uint8_t *digits, uint64_t *out)
{
    static const char HEX[] = "0123456789abcdef";
    *out = 0;
    for (size_t i = 0; i < WORD_DIGITS; i++) {
        const char *digit = memchr(HEX, digits[i], sizeof HEX - 1);
        if (!digit)
            return false;
        *out = *out << 4 | (uint64_t)(digit - HEX);
    }
    return true;
}

bool history_cursor_parse(struct bytes cursor, struct history_position *out)
{
    uint64_t time, hash;
    if (cursor.len != HISTORY_CURSOR_LEN || cursor.data[0] != 'h' ||
        !parse_word(cursor.data + 1, &time) || !parse_word(cursor.data + 1 + WORD_DIGITS, &hash))
        return false;
    *out = (struct history_position){(int64_t)time, hash};
    return true;
}

/* --- queries --- */

void history_query_encode(const struct history_query *q, struct buf *out)
{
    CODEC_ENCODE(history_query, q, out);
}

enum error_code history_query_decode(struct bytes b, struct arena *arena, struct history_query *out,
                                     struct error *err)
{
    struct decoder d = {.arena = arena, .err = err, .what = "query of a history"};
    struct history_position at;
    if (!codec_take_history_query(&d, pb_reader_of(b), out))
        return d.code;
    if (out->limit == 0)
        (void)decoder_fail(&d, "missing limit");
    if (out->cursor.len > 0 && !history_cursor_parse(out->cursor, &at))
        (void)decoder_fail(&d, "not a cursor");
    return d.code;
}

/* --- pages --- */

void history_item_encode(const struct history_item *item, struct buf *out)
{
    CODEC_ENCODE_ITEM(history_item, item, 0, out); /* `items` is field 1, as in a batch */
}

void history_encode(const struct history_page *page, struct buf *out)
{
    CODEC_ENCODE(history_page, page, out);
}

enum error_code history_decode(struct bytes b, struct arena *arena, struct history_page *out,
                               struct error *err)
{
    struct decoder d = {.arena = arena, .err = err, .what = "history"};
    (void)codec_take_history_page(&d, pb_reader_of(b), out);
    return d.code;
}
