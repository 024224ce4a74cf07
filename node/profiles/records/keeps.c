#include "keeps.h"
#include "record.h"

#include <proto/earning.h>

#include <assert.h>

enum { ANY_SPEND = VERSION_KEEPS_SPEND | VERSION_KEEPS_OTHER_SPENDS };

static bool keeps_spend(const struct version *v, name_id counter)
{
    struct record_counter c;
    if (!(v->keeps & ANY_SPEND))
        return false;
    for (struct reader r = reader_of(v->counters); record_counter_next(&r, &c);) {
        if (c.id == counter && (c.is_spent || !(c.is_earned || (v->keeps & VERSION_KEEPS_SPEND))))
            return false;
    }
    return true;
}

bool keeps_nothing_of(const struct version *better, const struct version *v)
{
    struct record_counter c;
    if (!better->keeps || (v->flags & VERSION_IS_VOID))
        return true;
    if ((better->keeps & ~v->keeps & VERSION_KEEPS_LINES) ||
        ((better->keeps & ANY_SPEND) && !(v->keeps & ANY_SPEND)))
        return false;
    for (struct reader r = reader_of(v->counters); record_counter_next(&r, &c);) {
        if (!keeps_spend(v, c.id) && keeps_spend(better, c.id))
            return false;
    }
    return true;
}

/* The best version below `*at` that counts, which `*at` moves to. NULL: there is none. */
static const struct version *next_lower(const struct sheet_group *g, size_t *at)
{
    while (*at > 0) {
        const struct sheet_version *v = &g->versions[--*at];
        if (!(v->v.flags & VERSION_IS_VOID) && !sheet_is_copy(g, v))
            return &v->v;
    }
    return NULL;
}

/* Frees `b`. */
static struct bytes moved_to(struct arena *arena, struct buf *b)
{
    struct bytes copy = arena_must_copy(arena, buf_bytes(b));
    buf_free(b);
    return copy;
}

/* --- terms name their counter by its place, which differs from version to version --- */

/* 0: there is none. */
static name_id counter_at(struct bytes counters, size_t place)
{
    struct record_counter c;
    for (struct reader r = reader_of(counters); record_counter_next(&r, &c); place--) {
        if (place == 0)
            return c.id;
    }
    return 0;
}

size_t keeps_place_of_gift(struct bytes gifts, const struct gift *like)
{
    struct gift g;
    size_t place = EARNING_GIFTS;
    for (struct reader r = reader_of(gifts); gift_next(&r, &g); place++) {
        if (gift_id(&g) == gift_id(like))
            return place;
    }
    return 0;
}

/* The place in `to` of the gift at this place in `from`; 0: there is none. */
static size_t same_gift(struct bytes from, size_t place, struct bytes to)
{
    struct gift g;
    for (struct reader r = reader_of(from); gift_next(&r, &g); place--) {
        if (place == EARNING_GIFTS)
            return keeps_place_of_gift(to, &g);
    }
    return 0;
}

/* Appends the terms of `from` for the counters that `to` earns by rules, and for these gifts. */
static void put_terms(struct buf *out, const struct version *from, struct bytes to,
                      struct bytes gifts, bool only_of_lines)
{
    struct earning_term t;
    struct record_counter c;
    for (struct reader terms = reader_of(from->terms); earning_term_next(&terms, &t);) {
        if (only_of_lines && t.base != EARNING_OF_LINES && t.base != EARNING_OF_SHARES)
            continue;
        if (t.counter >= EARNING_GIFTS) {
            t.counter = (uint8_t)same_gift(from->gifts, t.counter, gifts);
            if (t.counter)
                earning_term_put(out, &t);
            continue;
        }
        name_id counter = counter_at(from->counters, t.counter);
        t.counter = 0;
        for (struct reader r = reader_of(to); record_counter_next(&r, &c); t.counter++) {
            if (c.id == counter && c.is_earned)
                earning_term_put(out, &t);
        }
    }
}

/* --- spends --- */

static void add_spend(struct version *v, const struct record_counter *spend, struct bytes takes,
                      struct arena *arena)
{
    struct buf counters = {0}, terms = {0}, all_takes = {0};
    struct record_counter c;
    struct record_take t;
    assert(spend->is_spent);
    for (struct reader r = reader_of(v->counters);
         record_counter_next(&r, &c) && c.id <= spend->id;)
        record_counter_put(&counters, &c);
    record_counter_put(&counters, spend);
    for (struct reader r = reader_of(v->counters); record_counter_next(&r, &c);) {
        if (c.id > spend->id)
            record_counter_put(&counters, &c);
    }
    buf_put(&all_takes, v->takes.data, v->takes.len);
    for (struct reader r = reader_of(takes); record_take_next(&r, &t);) {
        if (t.counter == spend->id)
            record_take_put(&all_takes, &t);
    }
    put_terms(&terms, v, buf_bytes(&counters), v->gifts, false);
    v->terms = moved_to(arena, &terms);
    v->counters = moved_to(arena, &counters);
    v->takes = moved_to(arena, &all_takes);
}

/* The place of the best of the first `n` versions that decides the counter's spend. */
static size_t find_decider(const struct sheet_group *g, size_t n, name_id counter)
{
    for (const struct version *v; (v = next_lower(g, &n)) && keeps_spend(v, counter);)
        ;
    return n;
}

static void take_spends(struct version *v, const struct sheet_group *g, size_t n,
                        struct arena *arena)
{
    struct record_counter c;
    size_t at = n;
    for (const struct version *lower = v;
         (lower->keeps & ANY_SPEND) && (lower = next_lower(g, &at));) {
        for (struct reader r = reader_of(lower->counters); record_counter_next(&r, &c);) {
            if (c.is_spent && keeps_spend(v, c.id) && find_decider(g, n, c.id) == at)
                add_spend(v, &c, lower->takes, arena);
        }
    }
}

/* --- lines --- */

static struct record_values values_of(struct reader *r, struct record_value *room)
{
    struct record_values values = {room, 0};
    if (reader_left(r) > 0)
        (void)record_values_take(r, room, &values);
    return values;
}

static struct bytes converted_lines(const struct version *from, decimal_t rate, struct arena *arena)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct reader r = reader_of(from->lines);
    struct buf out = {0};
    buf_put_u32(&out, reader_u32(&r));
    buf_put_varint(&out, reader_varint(&r));
    while (r.ok && reader_left(&r) > 0) {
        struct record_values line = values_of(&r, room);
        record_values_convert(line, from->rate, rate);
        record_values_put(&out, line);
    }
    return moved_to(arena, &out);
}

static uint32_t with_bit(uint32_t bits, size_t at, bool is_set)
{
    uint32_t below = bits & ((1U << at) - 1);
    return (bits - below) << 1 | (uint32_t)is_set << at | below;
}

/* Two versions may be of different schemas, and have too many fields together. */
static bool has_room(const struct version *v, struct record_values fields)
{
    const size_t most = version_fields_max(v->is_wide);
    size_t indexed = 0;
    for (size_t i = 0; i < fields.n; i++)
        indexed += fields.items[i].type != FIELD_TEXT;
    return indexed < most && fields.n < most + EVENT_TEXTS_MAX;
}

/* The amount and the enums of the greatest line come with the lines, unless `v` has its own. */
static void take_fields(struct version *v, const struct version *from, struct arena *arena)
{
    name_id amount = name_id_of(NAME_FIELD, bytes_of_str("amount"));
    struct record_value own_room[RECORD_VALUES_MAX], given_room[RECORD_VALUES_MAX];
    struct reader of_own = reader_of(v->fields), of_given = reader_of(from->fields);
    struct record_values own = values_of(&of_own, own_room),
                         given = values_of(&of_given, given_room);
    struct buf out = {0};
    if (!bytes_equal(v->currency, from->currency))
        record_values_convert(given, from->rate, v->rate);
    bool lacks_amount = !record_values_find(own, amount);
    for (size_t i = 0; i < given.n && has_room(v, own); i++) {
        const struct record_value *f = &given.items[i];
        bool is_derived = from->from_lines >> i & 1, is_charge = from->charges >> i & 1;
        if (!(is_derived || (lacks_amount && (is_charge || f->id == amount))) ||
            record_values_find(own, f->id))
            continue;
        size_t at = record_values_insert(&own, *f);
        v->charges = with_bit(v->charges, at, is_charge);
        v->from_lines = with_bit(v->from_lines, at, is_derived);
    }
    if (own.n > 0)
        record_values_put(&out, own);
    v->fields = moved_to(arena, &out);
}

static void take_lines(struct version *v, const struct sheet_group *g, size_t n,
                       struct arena *arena)
{
    const struct version *from;
    struct buf terms = {0}, stamp = {0};
    while ((from = next_lower(g, &n)) && (from->keeps & VERSION_KEEPS_LINES))
        ;
    if (!from || from->lines.len == 0)
        return;
    v->lines = bytes_equal(v->currency, from->currency) ? from->lines
                                                        : converted_lines(from, v->rate, arena);
    v->is_wide |= from->is_wide;
    take_fields(v, from, arena);
    buf_put(&terms, v->terms.data, v->terms.len);
    put_terms(&terms, from, v->counters, v->gifts, true);
    v->terms = moved_to(arena, &terms);
    buf_put(&stamp, v->stamp.data, v->stamp.len);
    buf_put(&stamp, from->stamp.data, from->stamp.len); /* its terms may ask more */
    v->stamp = moved_to(arena, &stamp);
}

/* --- versions --- */

void keeps_add_enums(struct version *v, struct record_values enums, struct arena *arena)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct reader r = reader_of(v->fields);
    struct record_values own = values_of(&r, room);
    struct buf out = {0};
    for (size_t i = 0; i < enums.n && has_room(v, own); i++) {
        if (enums.items[i].text.len == 0 || record_values_find(own, enums.items[i].id))
            continue;
        size_t at = record_values_insert(&own, enums.items[i]);
        v->charges = with_bit(v->charges, at, false);
        v->from_lines = with_bit(v->from_lines, at, false);
    }
    record_values_put(&out, own);
    v->fields = moved_to(arena, &out);
}

struct version keeps_complete(const struct version *v, const struct sheet_group *g, size_t n,
                              struct arena *arena)
{
    struct version whole = *v;
    assert(n <= g->n);
    take_spends(&whole, g, n, arena);
    if (v->keeps & VERSION_KEEPS_LINES)
        take_lines(&whole, g, n, arena);
    return whole;
}

const struct sheet_version *keeps_version(const struct sheet_group *g,
                                          const struct sheet_version *v, struct arena *arena)
{
    if (!v->v.keeps || v == g->versions)
        return v;
    struct sheet_version *whole = arena_must(arena, sizeof *whole);
    *whole = *v;
    whole->v = keeps_complete(&v->v, g, (size_t)(v - g->versions), arena);
    return whole;
}
