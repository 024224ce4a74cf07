#include "recency.h"

#include <string.h>

/* --- one chunk --- */

static size_t days_bytes(const struct recency_chunk *c)
{
    return c->days ? CHUNK_SIZE * sizeof *c->days : 0;
}

static void chunk_close(struct mem *m, struct recency_chunk *c)
{
    (void)mem_resize(m, c->pairs, c->cap * sizeof *c->pairs, 0);
    (void)mem_resize(m, c->days, days_bytes(c), 0);
}

/* The first pair that is not before `low`. New members come last. */
static uint32_t pair_place(const struct recency_chunk *c, uint32_t low)
{
    uint32_t lo = 0, hi = c->n;
    if (hi == 0 || c->pairs[hi - 1].low < low)
        return hi;
    while (lo < hi) {
        uint32_t mid = lo + (hi - lo) / 2;
        if (c->pairs[mid].low < low)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo;
}

static void chunk_spread(struct mem *m, struct recency_chunk *c)
{
    uint16_t *days = mem_resize_zero(m, NULL, 0, CHUNK_SIZE * sizeof *days);
    for (uint32_t i = 0; i < c->n; i++)
        days[c->pairs[i].low] = c->pairs[i].day;
    chunk_close(m, c);
    *c = (struct recency_chunk){.days = days, .n = c->n, .number = c->number};
}

static void pair_insert(struct mem *m, struct recency_chunk *c, uint32_t at, struct recency_pair p)
{
    if (c->n == c->cap) {
        uint32_t cap = mem_grow_cap(c->cap, c->n + 1);
        c->pairs = mem_resize(m, c->pairs, c->cap * sizeof p, cap * sizeof p);
        c->cap = cap;
    }
    memmove(c->pairs + at + 1, c->pairs + at, (c->n - at) * sizeof p);
    c->pairs[at] = p;
    if (++c->n > RECENCY_PAIRS_MAX)
        chunk_spread(m, c);
}

static bool chunk_put(struct mem *m, struct recency_chunk *c, struct recency_pair p)
{
    if (c->days) {
        bool is_new = c->days[p.low] == 0;
        c->days[p.low] = p.day;
        c->n += is_new;
        return is_new;
    }
    uint32_t at = pair_place(c, p.low);
    if (at < c->n && c->pairs[at].low == p.low) {
        c->pairs[at] = p;
        return false;
    }
    pair_insert(m, c, at, p);
    return true;
}

bool recency_next(const struct recency_chunk *c, uint32_t *at, struct recency_pair *out)
{
    while (c->days && *at < CHUNK_SIZE && c->days[*at] == 0)
        ++*at;
    if (*at == (c->days ? CHUNK_SIZE : c->n))
        return false;
    *out = c->days ? (struct recency_pair){(uint16_t)*at, c->days[*at]} : c->pairs[*at];
    ++*at;
    return true;
}

/* --- the list of chunks --- */

/* The first chunk that is not before `number`. A common channel has all chunks. */
static uint32_t chunk_place(const struct recency *r, uint32_t number)
{
    uint32_t lo = 0, hi = r->n;
    if (number < r->n && r->chunks[number].number == number)
        return number;
    while (lo < hi) {
        uint32_t mid = lo + (hi - lo) / 2;
        if (r->chunks[mid].number < number)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo;
}

static struct recency_chunk *chunk_find(const struct recency *r, uint32_t number)
{
    uint32_t at = chunk_place(r, number);
    return at < r->n && r->chunks[at].number == number ? &r->chunks[at] : NULL;
}

static struct recency_chunk *chunk_insert(struct mem *m, struct recency *r, uint32_t number)
{
    const size_t size = sizeof *r->chunks;
    uint32_t at = chunk_place(r, number);
    r->chunks = mem_resize(m, r->chunks, r->n * size, (r->n + 1) * size);
    memmove(r->chunks + at + 1, r->chunks + at, (r->n - at) * size);
    r->chunks[at] = (struct recency_chunk){.number = number};
    r->n++;
    return &r->chunks[at];
}

static void chunk_remove(struct mem *m, struct recency *r, struct recency_chunk *c)
{
    chunk_close(m, c);
    r->n--;
    memmove(c, c + 1, (size_t)(r->chunks + r->n - c) * sizeof *c);
    r->chunks = mem_resize(m, r->chunks, (r->n + 1) * sizeof *c, r->n * sizeof *c);
}

bool recency_put(struct mem *m, struct recency *r, uint32_t ordinal, uint16_t day)
{
    struct recency_chunk *c = chunk_find(r, chunk_of(ordinal));
    if (!c)
        c = chunk_insert(m, r, chunk_of(ordinal));
    return chunk_put(m, c, (struct recency_pair){(uint16_t)low_of(ordinal), day});
}

void recency_drop(struct mem *m, struct recency *r, uint32_t ordinal)
{
    struct recency_chunk *c = chunk_find(r, chunk_of(ordinal));
    if (!c || recency_get(r, ordinal) == 0)
        return;
    if (c->days) {
        c->days[low_of(ordinal)] = 0;
    } else {
        uint32_t at = pair_place(c, low_of(ordinal));
        memmove(c->pairs + at, c->pairs + at + 1, (c->n - at - 1) * sizeof *c->pairs);
    }
    if (--c->n == 0)
        chunk_remove(m, r, c);
}

static void drop_days(struct recency_chunk *c, const uint64_t *gone)
{
    for (uint32_t w = 0; w < CHUNK_WORDS; w++) {
        for (uint64_t bits = gone[w]; bits; bits &= bits - 1) {
            uint16_t *day = &c->days[w * 64 + (uint32_t)__builtin_ctzll(bits)];
            c->n -= *day != 0;
            *day = 0;
        }
    }
}

static void drop_pairs(struct recency_chunk *c, const uint64_t *gone)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < c->n; i++)
        if (!bit_get(gone, c->pairs[i].low))
            c->pairs[n++] = c->pairs[i];
    c->n = n;
}

void recency_drop_chunk(struct mem *m, struct recency *r, uint32_t chunk, const uint64_t *gone)
{
    struct recency_chunk *c = chunk_find(r, chunk);
    if (!c)
        return;
    if (c->days)
        drop_days(c, gone);
    else
        drop_pairs(c, gone);
    if (c->n == 0)
        chunk_remove(m, r, c);
}

void recency_close(struct mem *m, struct recency *r)
{
    for (uint32_t i = 0; i < r->n; i++)
        chunk_close(m, &r->chunks[i]);
    (void)mem_resize(m, r->chunks, r->n * sizeof *r->chunks, 0);
    *r = (struct recency){0};
}

uint16_t recency_get(const struct recency *r, uint32_t ordinal)
{
    const struct recency_chunk *c = chunk_find(r, chunk_of(ordinal));
    if (!c)
        return 0;
    if (c->days)
        return c->days[low_of(ordinal)];
    uint32_t at = pair_place(c, low_of(ordinal));
    return at < c->n && c->pairs[at].low == low_of(ordinal) ? c->pairs[at].day : 0;
}

void recency_since(const struct recency *r, uint32_t chunk, uint16_t day, const struct kernels *k,
                   uint64_t *out)
{
    const struct recency_chunk *c = chunk_find(r, chunk);
    if (c && c->days) {
        k->range16(c->days, CHUNK_SIZE, day, UINT16_MAX, out);
        return;
    }
    memset(out, 0, CHUNK_BYTES);
    for (uint32_t i = 0; c && i < c->n; i++)
        if (c->pairs[i].day >= day)
            bit_set(out, c->pairs[i].low);
}

uint64_t recency_bytes(const struct recency *r)
{
    uint64_t bytes = r->n * sizeof *r->chunks;
    for (uint32_t i = 0; i < r->n; i++)
        bytes += days_bytes(&r->chunks[i]) + r->chunks[i].cap * sizeof(struct recency_pair);
    return bytes;
}
