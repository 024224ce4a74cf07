#include "keeps.h"
#include "record.h"

#include <base/hash.h>
#include <proto/earning.h>

#include <assert.h>

enum { ANY_SPEND = VERSION_KEEPS_SPEND | VERSION_KEEPS_OTHER_SPENDS };

static name_id amount_id(void)
{
    return name_id_of(NAME_FIELD, bytes_of_str("amount"));
}

static struct record_values values_of(struct reader *r, struct record_value *room)
{
    struct record_values values = {room, 0};
    if (reader_left(r) > 0)
        (void)record_values_take(r, room, &values);
    return values;
}

static struct record_values fields_of(const struct version *v, struct record_value *room)
{
    struct reader r = reader_of(v->fields);
    return values_of(&r, room);
}

/* --- who decides a part --- */

static bool decides_counter(const struct version *v, name_id counter)
{
    struct record_counter c;
    return (record_counters_find(v->counters, counter, false, &c) && !c.is_earned) ||
           version_has_note(v, NOTE_REMOVED, counter) ||
           version_has_note(v, NOTE_NEGATIVE, counter);
}

static bool keeps_spend(const struct version *v, name_id counter)
{
    struct record_counter c;
    if (!(v->keeps & ANY_SPEND) || version_has_note(v, NOTE_UNSPENT, counter))
        return false;
    for (struct reader r = reader_of(v->counters); record_counter_next(&r, &c);) {
        if (c.id == counter && (c.is_spent || !(c.is_earned || (v->keeps & VERSION_KEEPS_SPEND))))
            return false;
    }
    return true;
}

static bool patch_keeps_nothing_of(const struct version *better, const struct version *v)
{
    struct record_value own_room[RECORD_VALUES_MAX], room[RECORD_VALUES_MAX];
    const struct record_values own = fields_of(better, own_room), fields = fields_of(v, room);
    struct record_counter c;
    bool decides =
        v->is_patch && better->ends_total >= v->ends_total &&
        (!better->sums_lines || v->sums_lines || !record_values_find(fields, amount_id()));
    for (size_t i = 0; i < fields.n && decides; i++)
        decides = record_values_find(own, room[i].id) ||
                  version_has_note(better, NOTE_REMOVED, room[i].id);
    for (struct reader r = reader_of(v->counters); decides && record_counter_next(&r, &c);)
        decides = c.is_earned || c.is_spent || decides_counter(better, c.id);
    for (struct reader r = reader_of(v->notes); decides && reader_left(&r) > 0;) {
        const uint8_t kind = reader_u8(&r);
        const name_id id = reader_u32(&r);
        if (kind == NOTE_UNSPENT)
            decides = !keeps_spend(better, id);
        else if (kind == NOTE_REMOVED || kind == NOTE_NEGATIVE)
            decides = decides_counter(better, id) || record_values_find(own, id);
    }
    return decides;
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
    return !better->is_patch || patch_keeps_nothing_of(better, v);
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

enum terms { TERMS_OF_LINES = 1, TERMS_OF_ORDER = 2, TERMS_ALL = 3 };

/* Appends the terms of `from` for the counters that `to` earns by rules, and for these gifts. */
static void put_terms(struct buf *out, const struct version *from, struct bytes to,
                      struct bytes gifts, enum terms which)
{
    struct earning_term t;
    struct record_counter c;
    for (struct reader terms = reader_of(from->terms); earning_term_next(&terms, &t);) {
        const bool is_of_lines = t.base == EARNING_OF_LINES || t.base == EARNING_OF_SHARES;
        if (!(which & (is_of_lines ? TERMS_OF_LINES : TERMS_OF_ORDER)))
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

/* --- counters and spends --- */

/* It replaces the one that `v` has, whose terms go too. */
static void set_counter(struct version *v, const struct record_counter *given, struct arena *arena)
{
    struct buf counters = {0}, terms = {0};
    struct record_counter c;
    const uint64_t place = (uint64_t)given->id << 1 | given->is_spent;
    for (struct reader r = reader_of(v->counters);
         record_counter_next(&r, &c) && ((uint64_t)c.id << 1 | c.is_spent) < place;)
        record_counter_put(&counters, &c);
    record_counter_put(&counters, given);
    for (struct reader r = reader_of(v->counters); record_counter_next(&r, &c);) {
        if (((uint64_t)c.id << 1 | c.is_spent) > place)
            record_counter_put(&counters, &c);
    }
    put_terms(&terms, v, buf_bytes(&counters), v->gifts, TERMS_ALL);
    v->terms = moved_to(arena, &terms);
    v->counters = moved_to(arena, &counters);
}

static void add_spend(struct version *v, const struct record_counter *spend, struct bytes takes,
                      struct arena *arena)
{
    struct buf all_takes = {0};
    struct record_take t;
    assert(spend->is_spent);
    buf_put(&all_takes, v->takes.data, v->takes.len);
    for (struct reader r = reader_of(takes); record_take_next(&r, &t);) {
        if (t.counter == spend->id)
            record_take_put(&all_takes, &t);
    }
    set_counter(v, spend, arena);
    v->takes = moved_to(arena, &all_takes);
}

/* Does `v`, or one of the first `n` versions that lies above `at`, name or remove the counter? */
static bool is_overruled(const struct version *v, const struct sheet_group *g, size_t n, size_t at,
                         name_id counter)
{
    while (!decides_counter(v, counter)) {
        v = next_lower(g, &n);
        if (n <= at)
            return false;
    }
    return true;
}

/* `sent` is `v` as it came. A named number replaces the rules. */
static void take_counters(struct version *v, const struct version *sent,
                          const struct sheet_group *g, size_t n, struct arena *arena)
{
    struct record_counter c;
    size_t at = n;
    for (const struct version *lower = v; lower->is_patch && (lower = next_lower(g, &at));) {
        for (struct reader r = reader_of(lower->counters); record_counter_next(&r, &c);) {
            const bool is_negative = c.is_spent && version_has_note(lower, NOTE_NEGATIVE, c.id);
            if ((is_negative || !(c.is_spent || c.is_earned)) &&
                !is_overruled(sent, g, n, at, c.id) &&
                v->counters.len < RECORD_COUNTERS_MAX * sizeof(uint64_t))
                set_counter(v, is_negative ? &(struct record_counter){.id = c.id} : &c, arena);
        }
    }
}

/* The place of the best of the first `n` versions that decides the counter's spend. */
static size_t find_decider(const struct sheet_group *g, size_t n, name_id counter)
{
    for (const struct version *v; (v = next_lower(g, &n)) && keeps_spend(v, counter);)
        ;
    return n;
}

/* The receipt of a cancelled order may have left the member who paid. */
static bool is_of_former_buyer(const struct sheet_group *g, const struct version *v)
{
    for (size_t i = 0; i < g->n && (g->versions[i].v.flags & VERSION_IS_VOID); i++) {
        if (g->versions[i].v.updated >= v->updated)
            return earning_stamp_has(v->stamp, EARNING_WALK_IN, 0);
    }
    return false;
}

static void take_spends(struct version *v, const struct version *sent, const struct sheet_group *g,
                        size_t n, struct arena *arena)
{
    struct record_counter c;
    size_t at = n;
    for (const struct version *lower = v;
         (lower->keeps & ANY_SPEND) && (lower = next_lower(g, &at));) {
        for (struct reader r = reader_of(lower->counters); record_counter_next(&r, &c);) {
            if (c.is_spent && keeps_spend(v, c.id) && find_decider(g, n, c.id) == at &&
                !(v->is_patch && is_of_former_buyer(g, lower)) &&
                !(version_has_note(lower, NOTE_NEGATIVE, c.id) &&
                  is_overruled(sent, g, n, at, c.id)))
                add_spend(v, &c, lower->takes, arena);
        }
    }
}

/* --- lines --- */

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
    const name_id amount = amount_id();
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

/* The one of the first `n` versions whose lines `v` keeps; NULL: none. */
static const struct version *find_lines(const struct version *v, const struct sheet_group *g,
                                        size_t n)
{
    const struct version *from = v;
    while (from && (from->keeps & VERSION_KEEPS_LINES))
        from = next_lower(g, &n);
    return from && from != v && from->lines.len > 0 ? from : NULL;
}

/* Does `stamp` say what this answer is about: the person's level, or a birthday? */
static bool is_answered(struct bytes stamp, uint8_t kind, uint32_t id)
{
    if (kind == EARNING_LEVEL || kind == EARNING_CARD)
        return earning_stamped_level(stamp, &(name_id){0});
    return kind <= EARNING_ON_DAY &&
           earning_stamped_birthday(stamp, id, &(enum earning_birthday){0});
}

/* The terms of `from` may ask more. After a merge its answers may be about another person, so a
 * patch keeps those that it has. */
static void add_stamp(struct version *v, const struct version *from, struct arena *arena)
{
    struct buf stamp = {0};
    buf_put(&stamp, v->stamp.data, v->stamp.len);
    const struct bytes more = v->is_patch ? earning_stamp_present(from->stamp) : from->stamp;
    for (size_t at = 0; at + EARNING_ANSWER_BYTES <= more.len; at += EARNING_ANSWER_BYTES) {
        const uint8_t *answer = more.data + at;
        if (!v->is_patch || !is_answered(v->stamp, answer[0], bytes_load_u32(answer + 1)))
            buf_put(&stamp, answer, EARNING_ANSWER_BYTES);
    }
    v->stamp = moved_to(arena, &stamp);
}

static void take_lines(struct version *v, const struct version *from, struct arena *arena)
{
    struct buf terms = {0};
    v->lines = bytes_equal(v->currency, from->currency) ? from->lines
                                                        : converted_lines(from, v->rate, arena);
    v->is_wide |= from->is_wide;
    if (!v->is_patch)
        take_fields(v, from, arena);
    buf_put(&terms, v->terms.data, v->terms.len);
    put_terms(&terms, from, v->counters, v->gifts, TERMS_OF_LINES);
    v->terms = moved_to(arena, &terms);
    add_stamp(v, from, arena);
}

/* --- the fields of a patch --- */

/* While the lower versions give their fields, the best first. */
struct patching {
    struct version *v;
    struct record_values fields;
    struct buf decided; /* each a u32: further fields that no lower version may give */
    /* The amount is a sum of lines and charges, and a lower version may still name one. */
    bool is_summed;
    wide_t of_lines;
    /* The amount that the lower version has named, and the sum of its own lines and charges. */
    bool is_settled, has_named, has_listed;
    decimal_t named;
    wide_t listed;
    const struct sheet_version *judged; /* the best one that has given a tested field */
};

static wide_t sum_of_lines(const struct version *v)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct reader r = reader_of(v->lines);
    const name_id id = amount_id();
    wide_t sum = 0;
    (void)reader_u32(&r);
    (void)reader_varint(&r);
    while (r.ok && reader_left(&r) > 0) {
        const struct record_value *amount = record_values_find(values_of(&r, room), id);
        sum += amount ? amount->number : 0;
    }
    return sum;
}

static decimal_t converted(wide_t money, const struct version *from, const struct version *to)
{
    return bytes_equal(from->currency, to->currency)
               ? wide_bounded(money)
               : record_share(wide_bounded(money), from->rate, to->rate);
}

/* `from` is the best version below the sum that names or removes the amount. */
static void note_named(struct patching *p, const struct version *from, struct record_values given)
{
    const struct record_value *named = record_values_find(given, amount_id());
    p->is_settled = true;
    p->has_named = !from->sums_lines && named && named->type == FIELD_NUMBER;
    if (!p->has_named)
        return;
    p->named = named->number;
    p->has_listed = from->lines.len > 0;
    p->listed = converted(sum_of_lines(from), from, p->v) +
                (wide_t)record_values_charges(given, from->charges);
}

/* Once all charges are known. A named amount may hold a discount, so it stays unless the lines and
 * charges have another sum. */
static void settle_amount(struct patching *p)
{
    const decimal_t sum = record_share(
        wide_bounded(p->of_lines + record_values_charges(p->fields, p->v->charges)), 1, 1);
    record_values_find(p->fields, amount_id())->number =
        p->has_named && (!p->has_listed || p->listed == sum) ? p->named : sum;
}

static void note_sum(struct patching *p, const struct version *of)
{
    p->is_summed = of->sums_lines && record_values_find(p->fields, amount_id()) &&
                   !version_has_note(of, NOTE_REMOVED, amount_id());
    p->of_lines = p->is_summed ? converted(sum_of_lines(of), of, p->v) : 0;
}

static bool is_decided(const struct patching *p, name_id field)
{
    for (size_t at = 0; at < p->decided.len; at += sizeof field) {
        if (bytes_load_u32(p->decided.data + at) == field)
            return true;
    }
    return record_values_find(p->fields, field) != NULL;
}

static void note_removed(struct patching *p, const struct version *v)
{
    for (struct reader r = reader_of(v->notes); reader_left(&r) > 0;) {
        const uint8_t kind = reader_u8(&r);
        const name_id id = reader_u32(&r);
        if (kind == NOTE_REMOVED && !is_decided(p, id))
            buf_put_u32(&p->decided, id);
    }
}

/* An enum of the greatest line comes only with its lines. */
static void add_fields(struct patching *p, const struct sheet_version *from,
                       struct record_values given, bool has_the_lines)
{
    struct version *v = p->v;
    for (size_t i = 0; i < given.n && has_room(v, p->fields); i++) {
        const struct record_value *f = &given.items[i];
        const bool is_derived = from->v.from_lines >> i & 1;
        if (is_decided(p, f->id))
            continue;
        if (is_derived && !has_the_lines) {
            buf_put_u32(&p->decided, f->id);
            continue;
        }
        const size_t at = record_values_insert(&p->fields, *f);
        v->charges = with_bit(v->charges, at, from->v.charges >> i & 1);
        v->from_lines = with_bit(v->from_lines, at, is_derived);
        if (f->id == amount_id())
            note_sum(p, &from->v);
        if (!p->judged && version_has_note(v, NOTE_TESTED, f->id))
            p->judged = from;
    }
}

/* Returns the version whose rules have judged a field that `v` keeps; NULL: its own are right. */
static const struct sheet_version *take_all_fields(struct version *v, const struct sheet_group *g,
                                                   size_t n, const struct version *of_lines,
                                                   struct arena *arena)
{
    struct record_value own_room[RECORD_VALUES_MAX], room[RECORD_VALUES_MAX];
    struct patching p = {.v = v, .fields = fields_of(v, own_room)};
    struct buf out = {0};
    note_sum(&p, v);
    note_removed(&p, v);
    for (const struct version *lower = v; lower->is_patch && (lower = next_lower(g, &n));) {
        const struct sheet_version *from = &g->versions[n];
        if (!lower->is_patch)
            from = keeps_version(g, from, arena);
        struct record_values given = fields_of(&from->v, room);
        if (!bytes_equal(v->currency, lower->currency))
            record_values_convert(given, lower->rate, v->rate);
        v->is_wide |= from->v.is_wide;
        const bool has_the_lines = of_lines && (lower == of_lines || !lower->is_patch);
        add_fields(&p, from, given, has_the_lines);
        if (p.judged == from || (!p.judged && has_the_lines && version_has_note(v, NOTE_TESTED, 0)))
            p.judged = &g->versions[n];
        note_removed(&p, lower);
        if (p.is_summed && !p.is_settled &&
            (version_has_note(lower, NOTE_REMOVED, amount_id()) ||
             (!lower->sums_lines && record_values_find(given, amount_id()))))
            note_named(&p, &from->v, given);
    }
    if (p.is_summed)
        settle_amount(&p);
    if (p.fields.n > 0)
        record_values_put(&out, p.fields);
    v->fields = moved_to(arena, &out);
    buf_free(&p.decided);
    return p.judged;
}

/* --- the rules of a patch --- */

static void put_terms_of(struct buf *out, const struct version *from, struct bytes to,
                         name_id counter, enum terms which)
{
    struct earning_term t;
    struct buf all = {0};
    put_terms(&all, from, to, bytes_of(NULL, 0), which);
    for (struct reader r = reader_of(buf_bytes(&all)); earning_term_next(&r, &t);) {
        if (counter_at(to, t.counter) == counter)
            earning_term_put(out, &t);
    }
    buf_free(&all);
}

/* A rule of the amount has such a term if only some lines match, and else one of the order. */
static bool has_shares(const struct version *v)
{
    struct earning_term t;
    for (struct reader r = reader_of(v->terms); earning_term_next(&r, &t);) {
        if (t.base == EARNING_OF_SHARES)
            return true;
    }
    return false;
}

/* Only a router can judge a rule's `where`. So the version that had the tested field gives the
 * terms, except those for other lines. */
static void take_rules(struct version *v, const struct version *from, struct arena *arena)
{
    struct record_counter c, own;
    struct buf terms = {0};
    const bool has_its_lines = v->lines.len > 0 && bytes_equal(v->lines, from->lines);
    if (v->lines.len > 0 && !has_its_lines && (has_shares(v) || has_shares(from)))
        return;
    for (struct reader r = reader_of(from->counters); record_counter_next(&r, &c);) {
        if (c.is_earned && !record_counters_find(v->counters, c.id, false, &own) &&
            !version_has_note(v, NOTE_NEGATIVE, c.id))
            set_counter(v, &c, arena);
    }
    put_terms(&terms, has_its_lines ? from : v, v->counters, from->gifts, TERMS_OF_LINES);
    put_terms(&terms, from, v->counters, from->gifts, TERMS_OF_ORDER);
    for (struct reader r = reader_of(from->counters); record_counter_next(&r, &c);) {
        if (!c.is_earned && !c.is_spent) /* it has no terms for what it names */
            put_terms_of(&terms, v, v->counters, c.id, has_its_lines ? TERMS_ALL : TERMS_OF_ORDER);
    }
    v->terms = moved_to(arena, &terms);
    v->gifts = from->gifts;
    add_stamp(v, from, arena);
}

void keeps_add_rules(struct version *v, const struct version *best, name_id counter,
                     struct arena *arena)
{
    struct record_counter c;
    struct buf terms = {0};
    if (decides_counter(v, counter) || !record_counters_find(best->counters, counter, false, &c))
        return;
    set_counter(v, &c, arena);
    buf_put(&terms, v->terms.data, v->terms.len);
    put_terms_of(&terms, best, v->counters, counter,
                 bytes_equal(v->lines, best->lines) ? TERMS_ALL : TERMS_OF_ORDER);
    v->terms = moved_to(arena, &terms);
}

void keeps_add_gift(struct version *v, const struct version *best, const struct gift *gift,
                    struct arena *arena)
{
    struct buf gifts = {0}, terms = {0};
    struct gift g;
    bool is_due = !keeps_place_of_gift(v->gifts, gift);
    for (struct reader r = reader_of(v->gifts); gift_next(&r, &g);) {
        if (is_due && gift_id(gift) < gift_id(&g)) {
            gift_put(&gifts, gift);
            is_due = false;
        }
        gift_put(&gifts, &g);
    }
    if (is_due)
        gift_put(&gifts, gift);
    put_terms(&terms, v, v->counters, buf_bytes(&gifts), TERMS_ALL);
    put_terms(&terms, best, bytes_of(NULL, 0), buf_bytes(&gifts),
              bytes_equal(v->lines, best->lines) ? TERMS_ALL : TERMS_OF_ORDER);
    v->terms = moved_to(arena, &terms);
    v->gifts = moved_to(arena, &gifts);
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
    const struct version *of_lines = v->content ? NULL : find_lines(v, g, n);
    const struct sheet_version *judged =
        v->is_patch && !v->content ? take_all_fields(&whole, g, n, of_lines, arena) : NULL;
    if (judged)
        take_rules(&whole, &keeps_version(g, judged, arena)->v, arena);
    take_spends(&whole, v, g, n, arena);
    take_counters(&whole, v, g, n, arena);
    if (of_lines)
        take_lines(&whole, of_lines, arena);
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

uint32_t keeps_content(const struct sheet_group *g, const struct sheet_version *v,
                       struct arena *arena)
{
    struct record_counter c;
    if (v->v.content)
        return v->v.content;
    const struct arena_mark mark = arena_mark(arena);
    const struct version *whole = &keeps_version(g, v, arena)->v;
    uint64_t hash = hash64_seed(whole->lines, hash64_seed(whole->fields, hash64(whole->currency)));
    for (struct reader r = reader_of(whole->counters); record_counter_next(&r, &c);) {
        if (!c.is_earned && (c.amount > 0 || !c.is_spent))
            hash =
                hash_u64(hash_u64(hash + ((uint64_t)c.id << 1 | c.is_spent)) + (uint64_t)c.amount);
    }
    arena_rewind(arena, mark);
    return (uint32_t)hash | 1;
}

bool keeps_is_corrected(const struct sheet *s, struct arena *arena)
{
    const struct sheet_group g = sheet_group_at(s, &(size_t){0});
    if (g.n == 1 || s->kind == SHEET_RETIRED || (g.best->v.flags & VERSION_IS_REFUND))
        return false;
    const uint32_t content = keeps_content(&g, g.best, arena);
    const msec_t ts = sheet_timing(s)->ts;
    for (const struct sheet_version *v = g.versions; v < g.versions + g.n; v++) {
        if (!(v->v.flags & VERSION_IS_VOID) && v->v.digest != g.best->v.digest &&
            (((v->v.flags & VERSION_IS_DATED) && v->v.ts != ts) ||
             keeps_content(&g, v, arena) != content))
            return true;
    }
    return false;
}
