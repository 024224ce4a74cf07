#include "standing.h"
#include "assigning.h"
#include "coupons.h"
#include "grants.h"
#include "inherited.h"
#include "keeps.h"
#include "points.h"
#include "refunds.h"
#include "reversals.h"
#include "taken.h"

#include <proto/earning.h>

#include <assert.h>
#include <stdlib.h>

/* --- reading --- */

static struct record_values take_values(struct reader *r, struct arena *arena)
{
    struct record_values values = {0};
    if (reader_left(r) > 0)
        (void)record_values_take(r, arena_must(arena, *r->p * sizeof *values.items), &values);
    return values;
}

static void read_lines(struct bytes lines, struct arena *arena, struct standing *out)
{
    struct reader r = reader_of(lines);
    out->line_event = reader_u32(&r);
    uint64_t n = reader_varint(&r);
    out->n_lines = n <= EVENT_LINES_MAX ? (size_t)n : 0;
    out->lines = arena_must(arena, out->n_lines * sizeof *out->lines);
    for (size_t i = 0; i < out->n_lines; i++)
        out->lines[i] = take_values(&r, arena);
}

void standing_read(const struct version *v, struct arena *arena, struct standing *out)
{
    enum { COUNTER_BYTES_MIN = 8 };
    struct reader fields = reader_of(v->fields), counters = reader_of(v->counters);
    struct record_counter c;
    out->fields = take_values(&fields, arena);
    out->n_lines = 0;
    out->weights = NULL;
    if (v->lines.len > 0)
        read_lines(v->lines, arena, out);
    out->n_counters = 0;
    out->counters = arena_must(arena, v->counters.len / COUNTER_BYTES_MIN * sizeof c);
    while (record_counter_next(&counters, &c))
        out->counters[out->n_counters++] = c;
    assert(out->n_counters <= v->counters.len / COUNTER_BYTES_MIN);
}

/* Returns the void that has cancelled the record; NULL: none. */
static const struct version *read_groups(const struct sheet *s, struct arena *arena,
                                         struct standing *out)
{
    const struct version *voided = NULL;
    for (size_t at = 0; at < s->n;) {
        struct sheet_group g = sheet_group_at(s, &at);
        if (!(g.best->v.flags & VERSION_IS_REFUND)) {
            out->best = keeps_version(&g, g.best, arena);
            if (g.n > 1 || g.best->v.inherited.len > 0)
                out->best = inherited_fill(&g, out->best, out->day, arena);
            out->state = g.is_cancelled ? STANDING_VOID : STANDING_STANDS;
            out->is_removed = g.is_removed;
            voided = g.is_cancelled ? sheet_first_void(&g) : NULL;
        } else if (!g.is_cancelled) {
            if (!out->refunds)
                out->refunds = arena_must(arena, s->n * sizeof *out->refunds);
            out->refunds[out->n_refunds++] =
                (struct standing_refund){.version = &g.best->v, .timing = sheet_refund_timing(&g)};
        }
    }
    return voided;
}

static void convert_values(struct standing *s)
{
    if (s->best->v.currency.len == 0)
        return;
    record_values_convert(s->fields, s->best->v.rate, DECIMAL_ONE);
    for (size_t i = 0; i < s->n_lines; i++)
        record_values_convert(s->lines[i], s->best->v.rate, DECIMAL_ONE);
}

/* Gives `s` the values that its refunds leave of its best version. */
static struct refunds_result read_net(struct standing *s, struct arena *arena)
{
    const struct version *v = &s->best->v;
    standing_read(v, arena, s);
    struct refunds_result left = refunds_apply(s, arena);
    convert_values(s);
    for (size_t i = 0; i < s->n_refunds && v->currency.len > 0; i++) {
        s->refunds[i].amount = record_share(s->refunds[i].amount, v->rate, DECIMAL_ONE);
        s->refunds[i].taken = record_share(s->refunds[i].taken, v->rate, DECIMAL_ONE);
    }
    return left;
}

/* --- earning --- */

static struct earning_basis basis_of(const struct standing *s)
{
    return (struct earning_basis){.day = s->day,
                                  .stamp = s->best->v.stamp,
                                  .fields = s->fields,
                                  .charges = s->best->v.charges,
                                  .lines = s->lines,
                                  .n_lines = s->n_lines};
}

/* Finds a counter that the version earns by its terms, or one that it names outside `spend`. */
static bool find_counter(const struct version *v, name_id id, bool is_earned, size_t *place)
{
    struct reader r = reader_of(v->counters);
    struct record_counter c;
    for (*place = 0; record_counter_next(&r, &c); ++*place) {
        if (c.id == id && !c.is_spent && c.is_earned == is_earned)
            return true;
    }
    return false;
}

/* A refund is converted to its order's currency, and the rest is converted back. That may leave
 * 599.999998 of 600, so such a record gets a thousandth of a point before it is rounded down. */
static wide_t conversion_slack(const struct standing *s)
{
    const struct version *order = &s->best->v;
    for (size_t i = 0; i < s->n_refunds; i++) {
        struct bytes currency = s->refunds[i].version->currency;
        if (currency.len > 0 && !bytes_equal(currency, order->currency) &&
            earning_stamp_has(order->stamp, EARNING_FOREIGN, 0))
            return (wide_t)DECIMAL_ONE * DECIMAL_ONE / 1000;
    }
    return 0;
}

/* Finds the version's own place for what the standing has at `place`. */
static bool find_place(const struct version *v, const struct standing *s, size_t place, size_t *own)
{
    if (place < EARNING_GIFTS)
        return find_counter(v, s->counters[place].id, true, own);
    *own = keeps_place_of_gift(v->gifts, &s->gifts[place - EARNING_GIFTS].gift);
    return *own > 0;
}

/* The lines of an exchange earn by its own terms, which say which of them match. */
static int64_t earned_on_rest(const struct standing *s, const struct refunds_result *left,
                              size_t counter, struct arena *arena)
{
    const struct shares_order sold = assigning_sold(s, arena);
    struct earning_used used = {.lines = left->lines,
                                .n_lines = left->n_lines,
                                .weights = left->weights,
                                .sold = s->n_refunds > 0 ? &sold : NULL};
    struct earning_basis b = basis_of(s);
    if (left->has_no_goods)
        return 0;
    b.used = &used;
    b.lines = left->lines;
    b.n_lines = left->n_own_lines;
    wide_t sum = earning_sum(s->best->v.terms, counter, &b);
    for (size_t i = 0, place; i < s->n_refunds; i++) {
        const struct version *v = s->refunds[i].version;
        b.lines += b.n_lines;
        b.n_lines = s->refunds[i].n_lines;
        if (v->is_exchange && find_place(v, s, counter, &place))
            sum += earning_sum(v->terms, place, &b);
    }
    free(used.shares);
    return earning_points(sum + conversion_slack(s));
}

/* A refund that names the counter takes that number, and not its share as well. */
static int64_t earned_less_named(const struct standing *s, size_t counter, wide_t named,
                                 struct arena *arena)
{
    struct arena_mark mark = arena_mark(arena);
    struct standing other = *s;
    other.refunds = arena_must(arena, s->n_refunds * sizeof *other.refunds);
    other.n_refunds = 0;
    for (size_t i = 0, place; i < s->n_refunds; i++) {
        if (!find_counter(s->refunds[i].version, s->counters[counter].id, false, &place))
            other.refunds[other.n_refunds++] = s->refunds[i];
    }
    struct refunds_result left = read_net(&other, arena);
    int64_t earned = earned_on_rest(&other, &left, counter, arena);
    arena_rewind(arena, mark);
    return earned > named ? (int64_t)(earned - named) : 0;
}

/* The days after the record's `day` for which the first version that earns the counter waits. */
static int32_t first_wait(const struct sheet *sheet, name_id counter, int32_t day,
                          struct arena *arena)
{
    struct sheet_group g = sheet_group_at(sheet, &(size_t){0});
    struct record_counter c;
    int32_t days = 0;
    for (size_t i = 0, place; i < g.n; i++) {
        const struct version *v = &keeps_version(&g, &g.versions[i], arena)->v;
        if ((v->flags & VERSION_IS_VOID) || !record_counters_find(v->counters, counter, false, &c))
            continue;
        days = c.pending_days +
               (earning_stamp_has(v->stamp, EARNING_WAITS, counter) ? v->day - day : 0);
        if (c.amount > 0 || (find_counter(v, counter, true, &place) &&
                             earning_of_version(v, place, day, arena) > 0))
            break;
    }
    return days;
}

/* For `pending_from: earned`. The ranks of versions decide, and not their arrival. */
static void settle_waits(struct standing *s, const struct sheet *sheet, struct arena *arena)
{
    for (size_t i = 0; i < s->n_counters; i++) {
        struct record_counter *c = &s->counters[i];
        if (c->is_spent || !earning_stamp_has(s->best->v.stamp, EARNING_WAITS, c->id))
            continue;
        int32_t days = first_wait(sheet, c->id, s->day, arena);
        c->pending_days = (uint16_t)(days < 0 ? 0 : days > UINT16_MAX ? UINT16_MAX : days);
    }
}

/* --- gifts --- */

/* `s` has the values of its best version, before any refund. */
static void read_gifts(struct standing *s, struct arena *arena)
{
    enum { GIFT_BYTES_MIN = 2 };
    const struct version *v = &s->best->v;
    struct earning_basis b = basis_of(s);
    struct gift g;
    if (earning_stamp_has(v->stamp, EARNING_WALK_IN, 0))
        return;
    s->gifts = arena_must(arena, v->gifts.len / GIFT_BYTES_MIN * sizeof *s->gifts);
    for (struct reader r = reader_of(v->gifts); gift_next(&r, &g); s->n_gifts++) {
        wide_t sum = earning_sum(v->terms, EARNING_GIFTS + s->n_gifts, &b);
        s->gifts[s->n_gifts] = (struct standing_gift){g, earning_points(sum)};
    }
}

/* A gift for lines, such as a card, stays only while its share of the payment is left. */
static void lower_gifts(struct standing *s, const struct refunds_result *left, struct arena *arena)
{
    enum { ROUNDING = 50 }; /* millionths */
    struct standing gross = *s;
    standing_read(&s->best->v, arena, &gross);
    convert_values(&gross);
    read_gifts(&gross, arena);
    struct earning_basis sold = basis_of(&gross), rest = basis_of(s);
    s->gifts = gross.gifts;
    s->n_gifts = gross.n_gifts;
    for (size_t i = 0; i < s->n_gifts; i++) {
        int64_t bought = s->gifts[i].count,
                count = earned_on_rest(s, left, EARNING_GIFTS + i, arena);
        decimal_t price = earning_paid_for(s->best->v.terms, EARNING_GIFTS + i, &sold);
        wide_t paid =
            price > 0 ? ((wide_t)earning_goods(&rest) + ROUNDING) * bought / price : count;
        s->gifts[i].count = paid >= count ? count : paid > 0 ? (int64_t)paid : 0;
    }
}

int64_t standing_gift_count(const struct standing *s, uint32_t id)
{
    for (size_t i = 0; i < s->n_gifts; i++) {
        if (gift_id(&s->gifts[i].gift) == id)
            return s->gifts[i].count;
    }
    return 0;
}

/* --- the standing --- */

static void settle_gross(struct standing *s, struct arena *arena)
{
    standing_read(&s->best->v, arena, s);
    convert_values(s);
    if (s->best->v.terms.len == 0)
        return;
    struct earning_basis b = basis_of(s);
    for (size_t i = 0; i < s->n_counters; i++) {
        if (s->counters[i].is_earned)
            s->counters[i].amount = earning_points(earning_sum(s->best->v.terms, i, &b));
    }
    if (s->best->v.gifts.len > 0 && s->state == STANDING_STANDS)
        read_gifts(s, arena);
}

static void settle_net(struct standing *s, const struct version *voided, struct arena *arena)
{
    struct refunds_result left = read_net(s, arena);
    s->has_no_goods = left.has_no_goods;
    if (!coupons_is_standing(s))
        reversals_list(s, voided, arena);
    if (left.is_whole && s->state == STANDING_STANDS)
        s->state = STANDING_REFUNDED;
    if (s->state != STANDING_STANDS) {
        settle_gross(s, arena);
        return;
    }
    for (size_t i = 0; i < s->n_counters; i++) {
        if (s->counters[i].is_spent && left.has_no_goods &&
            earning_stamp_is_rated(s->best->v.stamp, NULL))
            s->counters[i].amount = 0; /* points pay for goods, and not for shipping */
        if (s->counters[i].is_earned)
            s->counters[i].amount = left.named[i] < 0
                                        ? earned_on_rest(s, &left, i, arena)
                                        : earned_less_named(s, i, left.named[i], arena);
    }
    if (s->best->v.gifts.len > 0)
        lower_gifts(s, &left, arena);
    refunds_derive_fields(s);
}

/* `s` has no lines, and neither has its best version. */
static void find_own_line(struct standing *s)
{
    name_id lines = 0;
    for (struct reader r = reader_of(s->best->v.notes); reader_left(&r) > 0 && !s->is_own_line;) {
        const uint8_t kind = reader_u8(&r);
        const name_id id = reader_u32(&r);
        const struct record_value *v =
            kind == NOTE_OF_LINES ? record_values_find(s->fields, id) : NULL;
        lines = kind == NOTE_LINES ? id : lines;
        s->is_own_line = lines && v && v->type == FIELD_ENUM;
    }
    s->line_event = s->is_own_line ? lines : s->line_event;
}

struct standing standing_of(const struct sheet *s, struct arena *arena)
{
    const struct version *timing = sheet_timing(s);
    struct standing out = {.state = s->kind == SHEET_RETIRED ? STANDING_RETIRED : STANDING_AWAITED,
                           .event = s->event,
                           .hash = s->place.hash,
                           .ts = timing->ts,
                           .day = timing->day,
                           .order = timing->order};
    if (s->kind == SHEET_RETIRED)
        return out;
    const struct version *voided = read_groups(s, arena, &out);
    assert((out.state == STANDING_AWAITED) == !out.best);
    if (out.n_refunds > 1 && out.best)
        refunds_settle_total(&out, arena);
    if (!out.best)
        (void)refunds_apply(&out, arena);
    else if (out.n_refunds > 0 || voided)
        settle_net(&out, voided, arena);
    else
        settle_gross(&out, arena);
    if (out.n_lines == 0 && out.best && out.best->v.lines.len == 0)
        find_own_line(&out);
    if (s->n > 1 && out.best)
        settle_waits(&out, s, arena);
    taken_apply(s, &out);
    if (sheet_late_day(s)) {
        struct sheet *late = arena_must(arena, sizeof *late);
        *late = *s;
        out.late = late;
    }
    return out;
}

enum sheet_kind standing_kind(const struct standing *s)
{
    return s->state == STANDING_STANDS    ? SHEET_COUNTS
           : s->state == STANDING_RETIRED ? SHEET_RETIRED
                                          : SHEET_IDLE;
}

int64_t standing_amount(const struct standing *s, name_id counter, bool is_spent)
{
    for (size_t i = 0; i < s->n_counters && s->state == STANDING_STANDS; i++) {
        if (s->counters[i].id == counter && s->counters[i].is_spent == is_spent)
            return s->counters[i].amount;
    }
    return 0;
}

/* --- comparing --- */

static bool values_equal(struct record_values a, struct record_values b)
{
    bool same = a.n == b.n;
    for (size_t i = 0; i < a.n && same; i++)
        same = a.items[i].id == b.items[i].id && a.items[i].type == b.items[i].type &&
               a.items[i].number == b.items[i].number &&
               ((a.items[i].type == FIELD_TEXT && a.items[i].id != GRANT_FIELD_FACT) ||
                bytes_equal(a.items[i].text, b.items[i].text));
    return same;
}

static bool counters_equal(const struct record_counter *a, const struct record_counter *b)
{
    return a->id == b->id && a->is_spent == b->is_spent && a->amount == b->amount &&
           a->expires.months == b->expires.months && a->expires.at == b->expires.at &&
           a->pending_days == b->pending_days && a->has_last_day == b->has_last_day &&
           a->last_day == b->last_day;
}

static bool has_gifts_of(const struct standing *s, const struct standing *other)
{
    for (size_t i = 0; i < other->n_gifts; i++) {
        if (standing_gift_count(s, gift_id(&other->gifts[i].gift)) != other->gifts[i].count)
            return false;
    }
    return true;
}

bool standing_counts_the_same(const struct standing *a, const struct standing *b)
{
    if (a->n_reversals + b->n_reversals > 0 && !reversals_are_equal(a, b))
        return false;
    if (a->state != STANDING_STANDS || b->state != STANDING_STANDS)
        return a->state != STANDING_STANDS && b->state != STANDING_STANDS;
    bool same = a->ts == b->ts && a->day == b->day && a->order == b->order &&
                values_equal(a->fields, b->fields) && a->line_event == b->line_event &&
                a->n_lines == b->n_lines && a->is_own_line == b->is_own_line &&
                a->n_counters == b->n_counters && bytes_equal(a->best->v.takes, b->best->v.takes) &&
                bytes_equal(a->write_offs, b->write_offs);
    for (size_t i = 0; i < a->n_lines && same; i++)
        same = values_equal(a->lines[i], b->lines[i]);
    for (size_t i = 0; i < a->n_counters && same; i++)
        same = counters_equal(&a->counters[i], &b->counters[i]);
    return same && has_gifts_of(a, b) && has_gifts_of(b, a);
}

/* --- effects --- */

struct behaviour standing_behaviour(const struct standing *s, size_t line, int sign)
{
    struct behaviour b;
    assert(line <= s->n_lines && (sign == 1 || sign == -1));
    b.event = line ? s->line_event : s->event;
    b.ts = s->ts;
    b.day = s->day;
    b.count = sign;
    b.order = s->order;
    record_values_fill(line ? s->lines[line - 1] : s->fields, &b);
    for (size_t i = 0; i < b.n_fields; i++)
        b.fields[i].number *= sign;
    return b;
}

void standing_add_total(struct facts_builder *out, name_id event, name_id field, wide_t sum)
{
    struct fact f = {.kind = FACT_TOTAL, .name = event, .number = wide_bounded(sum), .sum = sum};
    if (field) {
        uint8_t *sub = arena_must(out->arena, 4);
        bytes_store_u32(sub, field);
        f.sub = bytes_of(sub, 4);
    }
    facts_builder_add(out, &f);
}

/* The lines of an exchange may be of another schema than the order's. */
static size_t totals_max(const struct standing *s)
{
    bool is_wide = s->best && s->best->v.is_wide;
    for (size_t i = 0; i < s->n_refunds; i++)
        is_wide |= s->refunds[i].version->is_wide;
    return version_fields_max(is_wide);
}

static void add_totals(struct facts_builder *out, name_id event, const struct record_values *all,
                       size_t n, size_t most, int sign)
{
    struct {
        name_id field;
        wide_t sum;
    } sums[EVENT_FIELDS_MAX];
    size_t n_sums = 0;
    for (size_t i = 0; i < n; i++) {
        for (const struct record_value *v = all[i].items; v && v < all[i].items + all[i].n; v++) {
            size_t at = 0;
            while (v->type == FIELD_NUMBER && at < n_sums && sums[at].field != v->id)
                at++;
            if (v->type != FIELD_NUMBER || at == most)
                continue;
            if (at == n_sums)
                sums[n_sums++].sum = 0;
            sums[at].field = v->id;
            sums[at].sum += v->number;
        }
    }
    standing_add_total(out, event, 0, (wide_t)n * sign);
    for (size_t i = 0; i < n_sums; i++)
        standing_add_total(out, event, sums[i].field, sums[i].sum * sign);
}

/* A spend that a refund has lowered keeps what it took first. */
static void add_takes(const struct standing *s, const struct record_counter *c, int sign,
                      struct facts_builder *out)
{
    struct reader r = reader_of(s->best->v.takes);
    struct record_take t;
    for (int64_t open = c->amount; open > 0 && record_take_next(&r, &t);) {
        if (t.counter != c->id)
            continue;
        int64_t amount = t.amount < open ? t.amount : open;
        lots_add(out, c->id, t.last_day, -amount * sign);
        open -= amount;
    }
}

void standing_add_sums(const struct standing *s, int sign, struct facts_builder *out)
{
    assert(sign == 1 || sign == -1);
    reversals_add_sums(s, sign, out);
    if (s->state != STANDING_STANDS)
        return;
    for (size_t i = 0; i < s->n_counters; i++) {
        const struct record_counter *c = &s->counters[i];
        int64_t amount = (c->is_spent ? -c->amount : c->amount) * sign;
        facts_builder_add(out, &(struct fact){.kind = FACT_SUM, .name = c->id, .number = amount});
        if (c->is_spent)
            add_takes(s, c, sign, out);
        else if (amount != 0)
            lots_add_earned(out, c, s->day, amount);
    }
    taken_add_sums(s, sign, out);
    if (coupons_is_standing(s)) /* only the index counts coupons */
        return;
    grants_add_sums(s, sign, out);
    add_totals(out, s->event, &s->fields, 1, EVENT_FIELDS_MAX, sign);
    if (s->n_lines > 0)
        add_totals(out, s->line_event, s->lines, s->n_lines, totals_max(s), sign);
    else if (s->is_own_line)
        standing_add_total(out, s->line_event, 0, sign);
}

void standing_add_span(struct facts_builder *out, name_id event, msec_t ts, int32_t day)
{
    struct fact span = {.kind = FACT_EVENT,
                        .name = event,
                        .ts = ts,
                        .number = ts,
                        .first_day = day,
                        .last_day = day};
    facts_builder_add(out, &span);
}

void standing_add_spans(const struct standing *s, struct facts_builder *out)
{
    static const uint8_t NO_FIELDS[2] = {0};
    struct buf text = {0};
    struct fact fields = {.kind = FACT_FIELDS,
                          .name = s->event,
                          .ts = s->ts,
                          .type = FACT_TEXT,
                          .text = {NO_FIELDS, sizeof NO_FIELDS}};
    reversals_add_spans(s, out);
    if (s->state != STANDING_STANDS || coupons_is_standing(s))
        return;
    standing_add_span(out, s->event, s->ts, s->day);
    if (standing_counts_lines(s))
        standing_add_span(out, s->line_event, s->ts, s->day);
    struct behaviour b = standing_behaviour(s, 0, 1);
    /* Even without fields, so that the book's last fields are always of the end of its span. */
    if (behaviour_fields_fact(&b, &text, &fields))
        fields.text = arena_must_copy(out->arena, fields.text);
    facts_builder_add(out, &fields);
    buf_free(&text);
}

void standing_add_lines(const struct standing *s, struct facts_builder *out)
{
    if (s->n_lines == 0)
        return;
    standing_add_span(out, s->line_event, s->ts, s->day);
    add_totals(out, s->line_event, s->lines, s->n_lines, EVENT_FIELDS_MAX, 1); /* of one schema */
}
