#include "formula_scratch.h"

static const struct mask NO_LANES;

static void evaluate(struct piece *p, const struct step *s, struct mask among, struct vector *v);

static void make_hard(struct piece *p, struct mask lanes)
{
    p->lanes.hard = mask_or(p->lanes.hard, lanes);
}

static void set_whole(struct vector *v, struct numbers above, struct mask present)
{
    v->above = above;
    v->below = numbers_all(1);
    v->present = present;
}

/* --- leaves --- */

/* How many of the piece's lanes an array of `cap` positions has. */
static size_t lanes_below(const struct piece *p, uint32_t cap)
{
    return cap <= p->first ? 0 : cap - p->first < PIECE ? cap - p->first : PIECE;
}

static void load_column(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    const struct column_chunk *c = column_chunk_at(s->column, p->scratch->chunk);
    set_whole(v, numbers_all(0), c ? mask_and(among, mask_at(c->exists, p->first)) : NO_LANES);
    if (c && mask_any(v->present)) {
        uint64_t least = magnitude_of(c->min), most = magnitude_of(c->max);
        p->lanes.loops->widen(c->data + (size_t)p->first * c->width, c->width,
                              lanes_below(p, c->cap), c->base + (uint64_t)s->number, v->room[0]);
        v->above = numbers_at(v->room[0]);
        if (s->type != AS_TEXT)
            v->above.most = least > most ? least : most;
    }
    if (s->is_zero_if_absent) {
        v->above = lanes_blend(&p->lanes, v->above, numbers_all(0), mask_but(among, v->present),
                               v->room[0]);
        v->present = among;
    }
}

static void load_slot(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    const struct slot *slot = p->scratch->slots[s->slot];
    set_whole(v, numbers_at(slot->values.at + p->first),
              mask_and(among, mask_at(slot->values.present, p->first)));
    if (s->has_below)
        v->below = numbers_at(slot->below + p->first);
    if (s->kind != STEP_AGGREGATE)
        make_hard(p, mask_and(among, mask_at(slot->hard, p->first)));
    else if (s->type == AS_TEXT)
        v->above =
            lanes_add(&p->lanes, v->above, numbers_all(s->number), false, v->present, v->room[0]);
}

static void load_buckets(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    const struct ids_chunk *c = &p->scratch->all->core->ids.chunks[p->scratch->chunk];
    p->lanes.loops->bucket(c->members + p->first, lanes_below(p, c->cap), (uint64_t)s->number,
                           v->room[0]);
    set_whole(v, (struct numbers){.at = v->room[0], .most = VALUE_BUCKETS}, among);
}

/* --- arithmetic --- */

static void scale_above(struct piece *p, struct vector *v, struct numbers factor)
{
    v->above = lanes_multiply(&p->lanes, v->above, factor, v->present, v->room[0]);
}

static void scale_below(struct piece *p, struct vector *v, struct numbers factor)
{
    v->below = lanes_multiply(&p->lanes, v->below, factor, v->present, v->room[1]);
}

/* `unit` is a multiple of the step's. */
static void evaluate_in(struct piece *p, const struct step *s, int64_t unit, struct mask among,
                        struct vector *v)
{
    evaluate(p, s, among, v);
    if (unit != s->unit)
        scale_above(p, v, numbers_all(unit / s->unit));
}

/* The next vector will be used again, so nothing of `v` may stay in its room. */
static void settle(struct piece *p, struct vector *v)
{
    if (v->above.at == v[1].room[0] || v->above.at == v[1].room[1])
        v->above = lanes_copy(&p->lanes, v->above, v->room[0]);
    if (v->below.at == v[1].room[0] || v->below.at == v[1].room[1])
        v->below = lanes_copy(&p->lanes, v->below, v->room[1]);
}

static void add(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    struct vector *b = v + 1;
    evaluate_in(p, s->operands[0], s->unit, among, v);
    evaluate_in(p, s->operands[1], s->unit, v->present, b);
    v->present = b->present;
    if (s->has_below) {
        scale_above(p, v, b->below);
        scale_above(p, b, v->below);
    }
    v->above = lanes_add(&p->lanes, v->above, b->above, s->function == MEASURE_SUBTRACT, v->present,
                         v->room[0]);
    scale_below(p, v, b->below);
    settle(p, v);
}

static void multiply(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    evaluate(p, s->operands[0], among, v);
    evaluate(p, s->operands[1], v->present, v + 1);
    v->present = v[1].present;
    scale_above(p, v, v[1].above);
    scale_below(p, v, v[1].below);
    settle(p, v);
}

static void divide(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    struct lanes *l = &p->lanes;
    struct vector *b = v + 1;
    evaluate(p, s->operands[0], among, v);
    evaluate(p, s->operands[1], v->present, b);
    struct mask positive = lanes_within(l, b->above, 1, INT64_MAX, b->present);
    struct mask negative = mask_but(b->present, positive);
    if (mask_any(negative))
        negative = lanes_within(l, b->above, INT64_MIN, -1, negative);
    v->present = mask_or(positive, negative);
    v->above = lanes_negate(l, v->above, negative, v->room[0]);
    b->above = lanes_negate(l, b->above, negative, b->room[0]);
    scale_above(p, v, numbers_all(s->operands[1]->unit / (s->operands[0]->unit / s->unit)));
    scale_above(p, v, b->below);
    scale_below(p, v, b->above);
    settle(p, v);
}

/* Divides by the denominator, in which `unit` is the constant factor. */
static void make_whole(struct piece *p, struct vector *v, int64_t unit, bool to_nearest)
{
    scale_below(p, v, numbers_all(unit));
    set_whole(v, lanes_divide(v->above, v->below, to_nearest, v->present, v->room[0]), v->present);
}

/* As value_shown. */
static void evaluate_millionths(struct piece *p, const struct step *s, struct mask among,
                                struct vector *v)
{
    int64_t common = common_divisor_of(DECIMAL_ONE, s->unit);
    evaluate(p, s, among, v);
    scale_above(p, v, numbers_all(DECIMAL_ONE / common));
    make_whole(p, v, s->unit / common, true);
}

/* The signs of a - b, for the lanes of `among`. It uses the vector after `b`. */
static struct numbers order_of(struct piece *p, const struct vector *a, int64_t a_unit,
                               struct vector *b, int64_t b_unit, struct mask among)
{
    struct lanes *l = &p->lanes;
    int64_t common = common_divisor_of(a_unit, b_unit);
    struct numbers x =
        lanes_multiply(l, b->below, numbers_all(b_unit / common), among, b[1].room[0]);
    struct numbers y =
        lanes_multiply(l, a->below, numbers_all(a_unit / common), among, b[1].room[1]);
    return lanes_order(l, a->above, x, b->above, y, among, b[1].room);
}

/* --- choices --- */

/* Takes some present lanes of the next vector. */
static void take_next(struct piece *p, struct vector *v, struct mask taken)
{
    if (!mask_any(mask_but(v->present, taken))) {
        v->above = v[1].above;
        v->below = v[1].below;
        settle(p, v);
    } else {
        v->above = lanes_blend(&p->lanes, v->above, v[1].above, taken, v->room[0]);
        v->below = lanes_blend(&p->lanes, v->below, v[1].below, taken, v->room[1]);
    }
    v->present = mask_or(v->present, taken);
}

static void choose_arms(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    set_whole(v, numbers_all(0), NO_LANES);
    for (size_t i = 0; i < s->n_operands; i++) {
        struct mask arm = mask_and(among, mask_at(scratch_arm(p->scratch, s, i), p->first));
        if (!mask_any(arm))
            continue;
        evaluate_in(p, s->operands[i], s->unit, arm, v + 1);
        take_next(p, v, v[1].present);
    }
}

static void coalesce(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    evaluate_in(p, s->operands[0], s->unit, among, v);
    for (size_t i = 1; i < s->n_operands; i++) {
        evaluate_in(p, s->operands[i], s->unit, mask_but(among, v->present), v + 1);
        take_next(p, v, v[1].present);
    }
}

static void choose_extreme(struct piece *p, const struct step *s, struct mask among,
                           struct vector *v)
{
    int64_t worse = s->function == MEASURE_LEAST ? 1 : -1;
    evaluate_in(p, s->operands[0], s->unit, among, v);
    for (size_t i = 1; i < s->n_operands; i++) {
        evaluate_in(p, s->operands[i], s->unit, among, v + 1);
        struct mask both = mask_and(v->present, v[1].present);
        struct mask better =
            lanes_within(&p->lanes, order_of(p, v, 1, v + 1, 1, both), worse, worse, both);
        take_next(p, v, mask_or(better, mask_but(v[1].present, both)));
    }
}

/* --- dates and places --- */

static void of_date(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    enum { FIRST_DAY = -719162, LAST_DAY = 2932896, YEAR_MAX = 9999 };
    evaluate(p, s->operands[0], among, v);
    struct mask valid = lanes_within(&p->lanes, v->above, FIRST_DAY,
                                     s->function == MEASURE_AGE ? s->today : LAST_DAY, v->present);
    p->lanes.loops->date(s->function, &s->calendar, lanes_spread(&p->lanes, v->above, v->room[0]),
                         v->room[0]);
    set_whole(v, (struct numbers){.at = v->room[0], .most = YEAR_MAX}, valid);
}

static void distance(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    const int64_t *degrees[4];
    for (size_t k = 0; k < 4; k++) {
        int64_t most = (k % 2 ? 180 : 90) * (int64_t)DECIMAL_ONE;
        evaluate_millionths(p, s->operands[k], among, v + k);
        among = lanes_within(&p->lanes, v[k].above, -most, most, v[k].present);
        degrees[k] = lanes_spread(&p->lanes, v[k].above, v[k].room[0]);
    }
    int64_t *out = v->room[1];
    struct mask unsure = among;
    if (s->rings) {
        p->lanes.loops->rings(degrees, s->rings, out);
        unsure = lanes_within(&p->lanes, numbers_at(out), -1, -1, among);
    }
    MASK_EACH (unsure, i) {
        struct measure_value place[4];
        for (size_t k = 0; k < 4; k++)
            place[k] = value_of_millionths(degrees[k][i]);
        struct measure_value exact = value_apply(MEASURE_DISTANCE, place, 4, s->today);
        out[i] = value_shown(&exact, AS_DECIMAL);
    }
    set_whole(v, lanes_copy(&p->lanes, numbers_at(out), v->room[0]), among);
}

/* --- steps --- */

static void apply(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    enum measure_kind f = s->function;
    if (f == MEASURE_ADD || f == MEASURE_SUBTRACT) {
        add(p, s, among, v);
    } else if (f == MEASURE_MULTIPLY) {
        multiply(p, s, among, v);
    } else if (f == MEASURE_DIVIDE) {
        divide(p, s, among, v);
    } else if (f == MEASURE_ABS) {
        evaluate(p, s->operands[0], among, v);
        struct mask negative = lanes_within(&p->lanes, v->above, INT64_MIN, -1, v->present);
        v->above = lanes_negate(&p->lanes, v->above, negative, v->room[0]);
    } else if (f == MEASURE_FLOOR) {
        evaluate(p, s->operands[0], among, v);
        make_whole(p, v, s->operands[0]->unit, false);
    } else if (f == MEASURE_COALESCE) {
        coalesce(p, s, among, v);
    } else if (f == MEASURE_LEAST || f == MEASURE_GREATEST) {
        choose_extreme(p, s, among, v);
    } else if (f == MEASURE_DISTANCE) {
        distance(p, s, among, v);
    } else {
        of_date(p, s, among, v);
    }
}

void piece_compute(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    if (s->is_wide) {
        set_whole(v, numbers_all(0), NO_LANES);
        make_hard(p, among);
        return;
    }
    switch (s->kind) {
    case STEP_CONSTANT:
        set_whole(v, numbers_all(s->number), s->value.is_present ? among : NO_LANES);
        break;
    case STEP_COLUMN:
        load_column(p, s, among, v);
        break;
    case STEP_AGGREGATE:
        load_slot(p, s, among, v);
        break;
    case STEP_BUCKET:
        load_buckets(p, s, among, v);
        break;
    case STEP_CASE:
        choose_arms(p, s, among, v);
        break;
    case STEP_APPLY:
        apply(p, s, among, v);
        break;
    }
}

static void evaluate(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    if (!mask_any(among))
        set_whole(v, numbers_all(0), NO_LANES);
    else if (s->is_shared)
        load_slot(p, s, among, v);
    else
        piece_compute(p, s, among, v);
}

void piece_show(struct piece *p, const struct step *s, struct mask among, struct vector *v)
{
    if (s->type == AS_DECIMAL) {
        evaluate_millionths(p, s, among, v);
        return;
    }
    evaluate(p, s, among, v);
    if (s->unit != 1 || s->has_below)
        make_hard(p, among);
}

/* --- comparisons --- */

/* A code stands for one text, so the order of the lane before often holds again. */
static struct numbers order_of_texts(struct piece *p, struct numbers a, struct vector *b)
{
    const struct steps *all = p->scratch->all;
    int64_t *out = b[1].room[0], last_a = -1, last_b = -1, order = 0;
    MASK_EACH (b->present, i) {
        int64_t x = numbers_get(a, i), y = numbers_get(b->above, i);
        if (x != last_a || y != last_b)
            order = x == y ? 0 : bytes_compare(steps_text(all, x), steps_text(all, y));
        out[i] = order;
        last_a = x;
        last_b = y;
    }
    return numbers_at(out);
}

/* The orders that pass, against the other one of place `i`. */
static struct range orders_passing(enum expr_test test, size_t i)
{
    switch (test) {
    case TEST_IN:
        break;
    case TEST_BETWEEN:
        return i == 0 ? (struct range){0, INT64_MAX} : (struct range){INT64_MIN, 0};
    case TEST_LESS:
        return (struct range){INT64_MIN, -1};
    case TEST_AT_MOST:
        return (struct range){INT64_MIN, 0};
    case TEST_GREATER:
        return (struct range){1, INT64_MAX};
    case TEST_AT_LEAST:
        return (struct range){0, INT64_MAX};
    }
    return (struct range){0, 0};
}

/* Takes the lanes in which another one has no value from v->present. */
static struct mask pass_by_order(struct piece *p, const struct measure_test *t, struct vector *v)
{
    struct mask passed = t->test.test == TEST_IN ? NO_LANES : v->present;
    for (size_t i = 0; i < t->test.n_others; i++) {
        evaluate(p, t->others[i], v->present, v + 1);
        v->present = v[1].present;
        struct numbers order =
            t->subject->type == AS_TEXT
                ? order_of_texts(p, v->above, v + 1)
                : order_of(p, v, t->subject->unit, v + 1, t->others[i]->unit, v->present);
        struct range r = orders_passing(t->test.test, i);
        struct mask now = lanes_within(&p->lanes, order, r.lo, r.hi, v->present);
        passed = t->test.test == TEST_IN ? mask_or(passed, now) : mask_and(passed, now);
    }
    return passed;
}

struct mask piece_test(struct piece *p, const struct measure_test *t, struct mask among,
                       struct vector *v)
{
    evaluate(p, t->subject, among, v);
    struct mask passed = t->way == BY_ORDER ? pass_by_order(p, t, v) : NO_LANES;
    for (const struct range *r = t->ranges; t->n_ranges && r < t->ranges + t->n_ranges; r++)
        passed = mask_or(passed, lanes_within(&p->lanes, v->above, r->lo, r->hi, v->present));
    return t->test.negate ? mask_but(v->present, passed) : mask_and(v->present, passed);
}
