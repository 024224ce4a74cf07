/* The sub of a FACT_PENDING is its first day, then the last day of its lot. */
#include "day_key.h"
#include "points.h"

#include <cluster/rules.h>

#include <assert.h>

enum { SUB_SIZE = 2 * DAY_KEY_SIZE };

void pending_add(struct facts_builder *b, name_id counter, int32_t first_day, int32_t last_day,
                 int64_t amount)
{
    if (last_day < first_day)
        return;
    uint8_t *sub = arena_must(b->arena, SUB_SIZE);
    day_key_store(sub, first_day);
    day_key_store(sub + DAY_KEY_SIZE, last_day);
    struct fact f = {
        .kind = FACT_PENDING, .name = counter, .sub = bytes_of(sub, SUB_SIZE), .number = amount};
    facts_builder_add(b, &f);
}

int32_t pending_first_day(const struct fact *pending)
{
    assert(pending->kind == FACT_PENDING);
    return day_key_load(pending->sub.data);
}

/* Skips the facts before the counter's pending ones. */
static struct facts_iter from_pending(struct bytes facts, name_id counter)
{
    struct fact none;
    (void)facts_seek(&facts, FACT_PENDING, counter, bytes_of(NULL, 0), &none);
    return facts_iter_of(facts);
}

struct pending_iter pending_of(const struct machine *m, struct bytes view,
                               const struct schema_trait *t)
{
    return (struct pending_iter){from_pending(t->pending_days ? view : bytes_of(NULL, 0), t->id),
                                 t->id, m->today};
}

bool pending_next(struct pending_iter *it, struct fact *out)
{
    while (facts_next(&it->facts, out) && out->kind == FACT_PENDING && out->name == it->counter) {
        if (pending_first_day(out) > it->today && out->sum >= 0)
            return true;
    }
    return false;
}

int64_t pending_adjustable(const struct machine *m, struct bytes view, const struct command *c,
                           const struct schema_trait *t)
{
    struct fact f;
    wide_t sum = 0;
    if (!c->is_adjustment || machine_rules(m) < RULES_SPENDS)
        return 0;
    for (struct pending_iter it = pending_of(m, view, t); pending_next(&it, &f);)
        sum += f.sum;
    return wide_bounded(sum);
}

/* Points that have paid a debt are in no lot. */
static void take_from_lot(struct bytes view, const struct fact *pending, int64_t amount,
                          struct facts_builder *out)
{
    struct bytes day = bytes_of(pending->sub.data + DAY_KEY_SIZE, DAY_KEY_SIZE);
    struct fact lot;
    if (!facts_find(view, FACT_LOT, pending->name, day, &lot))
        return;
    for (size_t i = 0; i < out->n; i++) {
        if (out->items[i].kind == FACT_LOT && bytes_equal(out->items[i].sub, day))
            lot.number += out->items[i].number;
    }
    if (lot.number > 0)
        lots_add(out, lot.name, lot_last_day(&lot), lot.number < amount ? -lot.number : -amount);
}

int64_t pending_take(struct machine *m, struct bytes view, const struct schema_trait *t,
                     int64_t amount, struct facts_builder *out)
{
    struct fact f;
    wide_t later = 0; /* the points behind the fact at hand */
    int64_t rest = amount;
    assert(amount > 0);
    for (struct pending_iter it = pending_of(m, view, t); pending_next(&it, &f);)
        later += f.sum;
    for (struct pending_iter it = pending_of(m, view, t); pending_next(&it, &f);) {
        later -= f.sum;
        int64_t taken = wide_bounded(amount - later < f.sum ? amount - later : f.sum);
        if (taken <= 0)
            continue;
        pending_add(out, t->id, pending_first_day(&f), day_key_load(f.sub.data + DAY_KEY_SIZE),
                    -taken);
        take_from_lot(view, &f, taken, out);
        rest -= taken;
    }
    assert(rest >= 0);
    return rest;
}

static void subtract(struct facts_builder *b, const struct fact *pending)
{
    struct fact f = {
        .kind = FACT_SUM, .name = pending->name, .number = wide_bounded(-pending->sum)};
    int32_t last_day = day_key_load(pending->sub.data + DAY_KEY_SIZE);
    facts_builder_add(b, &f);
    if (last_day != PENDING_NO_LOT)
        lots_add(b, f.name, last_day, f.number);
}

struct bytes pending_left_out(struct machine *m, struct bytes view)
{
    const struct schema *s = m->o.schema;
    struct facts_builder less;
    struct fact f;
    if (!s->has_pending)
        return view;
    facts_builder_init(&less, &m->scratch);
    for (const struct schema_trait *t = s->traits; t < s->traits + s->n_traits; t++) {
        for (struct pending_iter it = pending_of(m, view, t); pending_next(&it, &f);)
            subtract(&less, &f);
    }
    return less.n > 0 ? facts_joined(m, view, facts_built(m, &less)) : view;
}

struct bytes pending_without_begun(struct machine *m, struct bytes facts)
{
    struct facts_iter it = from_pending(facts, 0);
    const uint8_t *rest = facts.data; /* neither copied nor dropped so far */
    uint8_t *kept = NULL;
    size_t len = 0;
    struct fact f;
    for (const uint8_t *at = it.r.p; facts_next(&it, &f) && f.kind == FACT_PENDING; at = it.r.p) {
        if (!pending_has_begun(m, &f))
            continue;
        kept = kept ? kept : arena_must(&m->scratch, facts.len);
        memcpy(kept + len, rest, (size_t)(at - rest));
        len += (size_t)(at - rest);
        rest = it.r.p;
    }
    if (!kept)
        return facts;
    size_t tail = (size_t)(facts.data + facts.len - rest);
    memcpy(kept + len, rest, tail);
    return bytes_of(kept, len + tail);
}
