#include "cursor.h"

#include <base/hash.h>
#include <base/order.h>

#include <assert.h>
#include <stdlib.h>

enum {
    SAME_TIME_MS = 2000, /* whole seconds give two changes one time, if they are less far apart */
    LOOK_BACK_MS = 6 * 3600000,
    LEAST_LOOK_MS = 60000
};

static bool has_hash(const struct buf *set, uint64_t hash)
{
    return set->len > 0 &&
           bsearch(&hash, set->data, set->len / sizeof hash, sizeof hash, order_u64);
}

static void sort_hashes(struct buf *set)
{
    if (set->len > 0)
        qsort(set->data, set->len / sizeof(uint64_t), sizeof(uint64_t), order_u64);
}

static bool looks_back(const struct cursor *c)
{
    return (c->n_passes + 1) % CURSOR_LOOKS_BACK_EVERY == 0;
}

/* The first pass begins a day ago, because a replica may lag, and a column may be in UTC. A look
 * back begins at a midnight, because a UNION hides that one of its columns is a DATE. */
void cursor_begin(struct cursor *c, msec_t now_ms, msec_t clock_ms)
{
    if (c->since_ms == 0)
        c->floor_ms = c->since_ms = clock_ms - max_i64(MSEC_PER_DAY, c->overlap_ms);
    if (c->since_ms > clock_ms + 1) /* the clock was set back, or summer time has ended */
        c->since_ms = clock_ms - c->overlap_ms;
    const msec_t back_ms = (c->since_ms - LOOK_BACK_MS) / MSEC_PER_DAY * MSEC_PER_DAY;
    c->from_ms = looks_back(c) ? min_i64(c->since_ms, max_i64(back_ms, c->floor_ms)) : c->since_ms;
    c->now_ms = now_ms;
    c->clock_ms = clock_ms;
    c->greatest_ms = 0;
    buf_reset(&c->seeing);
}

bool cursor_narrow(struct cursor *c)
{
    const msec_t span_ms = c->since_ms - c->from_ms;
    assert(span_ms >= 0 && (span_ms == 0 || looks_back(c)));
    if (span_ms > 0)
        c->floor_ms = c->since_ms - (span_ms > LEAST_LOOK_MS ? span_ms / 4 : 0);
    return span_ms > 0;
}

void cursor_repeat(struct cursor *c, struct key_list *keys)
{
    struct reader r = reader_of(buf_bytes(&c->again));
    struct buf later = {0};
    while (c->again.len > 0 && reader_left(&r) > 0) {
        msec_t due_ms = reader_zigzag(&r);
        struct bytes key = reader_bytes(&r);
        assert(r.ok);
        if (due_ms <= c->now_ms) {
            key_list_add(keys, key);
        } else {
            buf_put_zigzag(&later, due_ms);
            buf_put_bytes(&later, key);
        }
    }
    buf_free(&c->again);
    c->again = later;
}

static void read_again(struct cursor *c, struct bytes key, msec_t due_ms)
{
    buf_put_zigzag(&c->again, due_ms);
    buf_put_bytes(&c->again, key);
}

/* The next pass reads a key without a time too: an order that is no longer open has changed. While
 * another change may get the same time, each pass reads the key. For a date, that is all day. */
bool cursor_take(struct cursor *c, struct bytes key, msec_t time_ms, bool is_date,
                 struct key_list *keys)
{
    if (time_ms == 0) {
        key_list_add(keys, key);
        read_again(c, key, c->now_ms);
        return true;
    }
    const bool is_day = is_date || (looks_back(c) && time_ms % MSEC_PER_DAY == 0);
    const msec_t last_ms = time_ms + (is_day ? MSEC_PER_DAY : 0);
    const uint64_t hash = hash64_seed(key, (uint64_t)last_ms);
    const bool is_seen = has_hash(&c->seen, hash);
    const bool is_over =
        c->clock_ms > last_ms + SAME_TIME_MS || c->clock_ms < time_ms - SAME_TIME_MS;
    if (time_ms <= c->clock_ms) /* a time in the future does not say how far a replica is */
        c->greatest_ms = max_i64(c->greatest_ms, time_ms);
    if (is_seen ? looks_back(c) : is_over)
        buf_put(&c->seeing, &hash, sizeof hash);
    if (!is_seen || (is_day && !is_over))
        key_list_add(keys, key);
    if (!is_seen && is_over && last_ms >= c->since_ms)
        read_again(c, key, c->now_ms + c->overlap_ms);
    return !is_seen || last_ms >= c->since_ms;
}

void cursor_take_new(struct cursor *c, struct bytes key, struct key_list *keys)
{
    key_list_add(keys, key);
    read_again(c, key, c->now_ms + c->overlap_ms);
}

void cursor_end(struct cursor *c)
{
    if (looks_back(c))
        buf_reset(&c->seen);
    if (c->seeing.len > 0) {
        buf_put(&c->seen, c->seeing.data, c->seeing.len);
        sort_hashes(&c->seen);
    }
    c->since_ms = max_i64(c->since_ms, c->greatest_ms - c->overlap_ms);
    c->n_passes++;
}

void cursor_skip(struct cursor *c, msec_t last_ms)
{
    c->floor_ms = c->since_ms = max_i64(c->since_ms, min_i64(last_ms, c->clock_ms) + 1);
}

void cursor_note_newest(struct cursor *c, const struct key_list *keys)
{
    buf_reset(&c->newest);
    for (size_t i = 0; i < keys->n; i++)
        buf_put(&c->newest, &(uint64_t){hash64(keys->keys[i])}, sizeof(uint64_t));
    sort_hashes(&c->newest);
    c->has_newest = true;
}

bool cursor_had_newest(const struct cursor *c, struct bytes key)
{
    return has_hash(&c->newest, hash64(key));
}

void cursor_close(struct cursor *c)
{
    buf_free(&c->seen);
    buf_free(&c->seeing);
    buf_free(&c->again);
    buf_free(&c->newest);
    *c = (struct cursor){0};
}
