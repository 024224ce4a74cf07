/* A term does not name its rule. So terms and rules are paired by what they give, and for what. */
#include "removed_rules.h"
#include "keeps.h"
#include "stamp.h"

#include <base/hash.h>
#include <proto/earn_rules.h>

/* It ignores the days, and all that `where` has decided. */
static uint64_t likeness_of(const struct earning_term *t)
{
    const bool is_money = t->field == name_id_of(NAME_FIELD, bytes_of_str("amount"));
    const uint64_t parts[] = {t->base == EARNING_FIXED,
                              is_money ? 0 : t->field,
                              (uint64_t)t->rate,
                              (uint64_t)t->per,
                              (uint64_t)t->at_least,
                              t->condition,
                              t->once,
                              t->is_first,
                              t->birthday,
                              hash64(t->levels),
                              hash64(t->cards)};
    uint64_t hash = 0;
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        hash = hash_u64(hash + parts[i]);
    return hash;
}

/* The terms of one counter or gift on one day. A record that keeps lines may have two sets. */
struct likes {
    uint64_t items[2 * EARN_RULES_MAX];
    size_t n;
};

/* A term that waits for a table's row has no rate while it gives nothing. */
static bool counts(const struct earning_term *t, size_t place, int32_t day)
{
    return t->counter == place && t->rate > 0 && earning_term_covers(t, day);
}

static struct likes likes_of(struct bytes terms, size_t place, int32_t day)
{
    struct likes l = {0};
    struct earning_term t;
    for (struct reader r = reader_of(terms);
         l.n < sizeof l.items / sizeof *l.items && earning_term_next(&r, &t);) {
        if (counts(&t, place, day))
            l.items[l.n++] = likeness_of(&t);
    }
    return l;
}

/* Removes one such item. False: there is none. */
static bool take(struct likes *l, uint64_t likeness)
{
    for (size_t i = 0; i < l->n; i++) {
        if (l->items[i] == likeness) {
            l->items[i] = l->items[--l->n];
            return true;
        }
    }
    return false;
}

struct keeping {
    struct machine *m;
    const struct schema_event *event;
    struct version best; /* the stored one, with all that it keeps */
    struct version *v;
    int32_t day;
    bool has_moved; /* `v` gives the record another day */
};

/* Returns the stored terms at `place` whose rules have gone. They live in the scratch arena. */
static struct bytes orphans_of(const struct keeping *k, uint32_t target, size_t place)
{
    const struct record_values no_values = {0};
    struct buf *out = &k->m->row;
    struct earning_term t;
    buf_reset(out);
    for (size_t i = 0; i < k->event->n_earn; i++) {
        struct schema_earn rule = k->event->earn[i];
        if (earn_rule_target(&rule) != target)
            continue;
        if (k->has_moved)
            return bytes_of(NULL, 0);
        rule.n_where = 0;
        earn_rule_put(out, &rule, &(struct earn_values){.lines = &no_values, .n_lines = 1}, 0,
                      true);
    }
    struct likes present = likes_of(buf_bytes(out), 0, k->day);
    buf_reset(out);
    for (struct reader r = reader_of(k->best.terms); earning_term_next(&r, &t);) {
        if (counts(&t, place, k->day) && !take(&present, likeness_of(&t)))
            earning_term_put(out, &t);
    }
    return out->len > 0 ? arena_must_copy(&k->m->scratch, buf_bytes(out)) : bytes_of(NULL, 0);
}

/* Has the new version a term that the stored one lacks? It may be of the edited rule. */
static bool has_new_term(const struct keeping *k, size_t stored_place, size_t place)
{
    struct likes stored = likes_of(k->best.terms, stored_place, k->day);
    const struct likes sent = likes_of(k->v->terms, place, k->day);
    for (size_t i = 0; i < sent.n; i++) {
        if (!take(&stored, sent.items[i]))
            return true;
    }
    return false;
}

/* Only a router can tell which lines match a rule. Other amounts do not change that. */
static bool has_same_goods(struct bytes x, struct bytes y)
{
    struct record_value rooms[2][RECORD_VALUES_MAX];
    struct record_values own, other;
    struct reader a = reader_of(x), b = reader_of(y);
    bool same = reader_u32(&a) == reader_u32(&b) && reader_varint(&a) == reader_varint(&b) && a.ok;
    while (same && reader_left(&a) > 0) {
        same = record_values_take(&a, rooms[0], &own) && record_values_take(&b, rooms[1], &other) &&
               own.n == other.n;
        for (size_t i = 0; same && i < own.n; i++)
            same = own.items[i].id == other.items[i].id &&
                   (own.items[i].type == FIELD_NUMBER ||
                    bytes_equal(own.items[i].text, other.items[i].text));
    }
    return same;
}

/* SIZE_MAX: the version does not earn that counter by rules. */
static size_t place_of(const struct version *v, name_id counter)
{
    struct record_counter c;
    size_t place = 0;
    for (struct reader r = reader_of(v->counters); record_counter_next(&r, &c); place++) {
        if (c.id == counter && c.is_earned)
            return place;
    }
    return SIZE_MAX;
}

static void keep_counters(const struct keeping *k)
{
    struct record_counter c;
    size_t place = 0;
    for (struct reader r = reader_of(k->best.counters); record_counter_next(&r, &c); place++) {
        struct version gone = k->best;
        gone.terms = c.is_earned ? orphans_of(k, c.id, place) : bytes_of(NULL, 0);
        if (gone.terms.len > 0 && !has_new_term(k, place, place_of(k->v, c.id)))
            keeps_add_rules(k->v, &gone, c.id, &k->m->scratch);
    }
}

/* One gift may have taken the place of another. */
static bool has_new_gift(const struct keeping *k)
{
    struct gift g;
    size_t place = EARNING_GIFTS;
    for (struct reader r = reader_of(k->v->gifts); gift_next(&r, &g); place++) {
        const size_t stored = keeps_place_of_gift(k->best.gifts, &g);
        if (has_new_term(k, stored ? stored : SIZE_MAX, place))
            return true;
    }
    return false;
}

static void keep_gifts(const struct keeping *k)
{
    struct gift g;
    size_t place = EARNING_GIFTS;
    if (k->best.gifts.len == 0 || has_new_gift(k))
        return;
    for (struct reader r = reader_of(k->best.gifts); gift_next(&r, &g); place++) {
        struct version gone = k->best;
        gone.terms = orphans_of(k, gift_id(&g), place);
        if (gone.terms.len > 0)
            keeps_add_gift(k->v, &gone, &g, &k->m->scratch);
    }
}

void removed_rules_keep(struct machine *m, const struct sheet *was, struct version *v)
{
    struct keeping k = {.m = m, .event = schema_event_by_id(m->o.schema, was->event), .v = v};
    const struct version sent = *v;
    struct sheet_group g;
    if (!k.event || !v->is_patch || (v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND)) ||
        !sheet_find_group(was, v, &g))
        return;
    k.best = keeps_version(&g, g.best, &m->scratch)->v;
    if (k.best.terms.len == 0)
        return;
    k.day = sheet_timing(was)->day;
    k.has_moved = stamp_timing(v, was)->day != k.day;
    if (has_same_goods(k.best.lines, v->lines))
        k.best.lines = v->lines;
    keep_counters(&k);
    keep_gifts(&k);
    if (!earning_check(v)) /* it has no room for them */
        *v = sent;
}
