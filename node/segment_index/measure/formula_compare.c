/* Compiles a comparison of measures. Against constants, it finds a cheaper way where that is exact:
 * a node that the index has anyway, the arms of a case, or ranges of the subject's numerator. */
#include "compile_internal.h"
#include "fold.h"

#include <math.h>

static bool are_constants(struct step *const *steps, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (steps[i]->kind != STEP_CONSTANT)
            return false;
    }
    return true;
}

static bool constant_passes(const struct measure_test *t, const struct step *constant)
{
    return value_passes(&t->test, &constant->value, t->arguments);
}

/* `5 < x` becomes `x > 5`. */
static void turn_around(struct measure_test *t)
{
    static const enum expr_test MIRRORED[] = {[TEST_IN] = TEST_IN,
                                              [TEST_LESS] = TEST_GREATER,
                                              [TEST_AT_MOST] = TEST_AT_LEAST,
                                              [TEST_GREATER] = TEST_LESS,
                                              [TEST_AT_LEAST] = TEST_AT_MOST};
    struct step *constant = t->subject;
    t->subject = t->others[0];
    t->others[0] = constant;
    t->test.test = MIRRORED[t->test.test];
}

/* --- ways --- */

static bool plan_arms(struct compiler *k, struct measure_test *t)
{
    struct step *s = t->subject;
    if (!(t->passes = arena_alloc(k->arena, s->n_operands * sizeof *t->passes)))
        return false;
    t->way = BY_ARMS;
    for (size_t i = 0; i < s->n_operands; i++) {
        t->passes[i] = constant_passes(t, s->operands[i]);
        if (t->passes[i] && i >= s->n_arms_used)
            s->n_arms_used = i + 1;
    }
    return true;
}

static void add_range(struct measure_test *t, wide_t lo, wide_t hi)
{
    if (lo <= hi && lo <= INT64_MAX && hi >= INT64_MIN)
        t->ranges[t->n_ranges++] = (struct range){wide_bounded(lo), wide_bounded(hi)};
}

/* The subject's numerators next to a constant. Both are the same if one is equal to it. */
struct neighbours {
    wide_t down, up;
};

static struct neighbours neighbours_of(const struct step *constant, const struct step *subject)
{
    wide_t above = (wide_t)constant->number * subject->unit, rest = above % constant->unit;
    return (struct neighbours){above / constant->unit - (rest < 0),
                               above / constant->unit + (rest > 0)};
}

static void add_number_ranges(struct measure_test *t)
{
    struct neighbours first = neighbours_of(t->others[0], t->subject);
    switch (t->test.test) {
    case TEST_IN:
        for (size_t i = 0; i < t->test.n_others; i++) {
            struct neighbours n = neighbours_of(t->others[i], t->subject);
            add_range(t, n.up, n.down);
        }
        break;
    case TEST_BETWEEN:
        add_range(t, first.up, neighbours_of(t->others[1], t->subject).down);
        break;
    case TEST_LESS:
        add_range(t, INT64_MIN, first.up - 1);
        break;
    case TEST_AT_MOST:
        add_range(t, INT64_MIN, first.down);
        break;
    case TEST_GREATER:
        add_range(t, first.down + 1, INT64_MAX);
        break;
    case TEST_AT_LEAST:
        add_range(t, first.up, INT64_MAX);
        break;
    case TEST_LIKE: /* only of texts */
        break;
    }
}

/* Each code that one of the texts has. */
static void add_text_ranges(struct measure_test *t)
{
    for (size_t i = 0; i < t->test.n_others; i++) {
        add_range(t, t->others[i]->number, t->others[i]->number);
        for (size_t d = 0; d < t->all->n_dicts; d++) {
            const struct joined *texts = &t->all->dicts[d];
            uint32_t id =
                joined_repeats(texts) ? DICT_NONE : joined_find(texts, t->others[i]->value.text);
            int64_t code = (int64_t)(d + 1) << 32 | id;
            if (id != DICT_NONE)
                add_range(t, code, code);
        }
    }
}

static bool plan_ranges(struct compiler *k, struct measure_test *t)
{
    bool is_text = t->subject->type == AS_TEXT;
    bool is_possible = !t->subject->has_below && t->test.test != TEST_LIKE;
    for (size_t i = 0; i < t->test.n_others; i++)
        is_possible = is_possible && !t->others[i]->is_wide && t->others[i]->value.is_present;
    for (size_t d = 0; is_text && !t->subject->text_trait && d < t->all->n_dicts; d++)
        is_possible = is_possible && !joined_repeats(&t->all->dicts[d]);
    if (!is_possible)
        return true;
    size_t most = t->test.n_others * (is_text ? 1 + t->all->n_dicts : 1);
    if (!(t->ranges = arena_alloc(k->arena, most * sizeof *t->ranges)))
        return false;
    t->way = BY_RANGES;
    for (size_t d = 0; is_text && d < t->all->n_dicts; d++) {
        if (t->all->dicts[d].keys)
            compiler_note_dict(k, t->all->dicts[d].keys);
    }
    (is_text ? add_text_ranges : add_number_ranges)(t);
    return true;
}

static double haversine_of(double metres)
{
    double sine = sin(fmin(fmax(metres, 0) / (2 * EARTH_METRES), asin(1)));
    return sine * sine;
}

/* All distances that are nearer than each bound give the same answer, and so do all that are
 * farther. Only those in between must be exact. A margin of two metres covers their rounding. */
static bool plan_rings(struct compiler *k, struct measure_test *t)
{
    enum { MARGIN = 2 };
    struct step *const *place = t->subject->operands + 2;
    double least = RINGS_BEYOND, most = 0;
    if (!are_constants(place, 2) || !place[0]->value.is_present || !place[1]->value.is_present)
        return true;
    for (size_t i = 0; i < 2 * t->n_ranges; i++) {
        int64_t bound = i % 2 ? t->ranges[i / 2].hi : t->ranges[i / 2].lo;
        if (bound != INT64_MIN && bound != INT64_MAX) {
            least = fmin(least, (double)bound);
            most = fmax(most, (double)bound);
        }
    }
    struct rings *rings = arena_alloc(k->arena, sizeof *rings);
    struct step *own = arena_alloc(k->arena, sizeof *own);
    if (!rings || !own)
        return false;
    *rings = (struct rings){value_shown(&place[0]->value, AS_DECIMAL),
                            value_shown(&place[1]->value, AS_DECIMAL),
                            (float)(haversine_of(least - MARGIN) * (1 - RINGS_ERROR)),
                            (float)(haversine_of(most + MARGIN) * (1 + RINGS_ERROR))};
    *own = *t->subject; /* a computed trait's other uses need exact values */
    own->rings = rings;
    own->is_shared = false;
    t->subject = own;
    return true;
}

static bool plan_against_constants(struct compiler *k, struct measure_test *t)
{
    const struct step *s = t->subject;
    if (s->kind == STEP_CASE && are_constants(s->operands, s->n_operands))
        return plan_arms(k, t);
    if (!plan_ranges(k, t))
        return false;
    bool is_distance = s->kind == STEP_APPLY && s->function == MEASURE_DISTANCE;
    return t->way == BY_RANGES && is_distance ? plan_rings(k, t) : true;
}

/* --- nodes that the index has anyway; `*out` stays NULL if there is none --- */

/* A watch has its computed traits written out, which may make this an EXPR_VALUES. So an enum's
 * labels match in the same way. */
static enum error_code lower_texts(struct compiler *k, const struct measure_test *t,
                                   struct node **out)
{
    const struct trait_index *trait = t->subject->text_trait;
    struct bytes *texts = arena_alloc(k->arena, t->test.n_others * sizeof *texts);
    if (!texts)
        return compiler_nomem(k);
    for (size_t i = 0; i < t->test.n_others; i++)
        texts[i] = t->others[i]->value.text;
    return compile_texts(k, trait, texts, t->test.n_others, trait->schema->type == TRAIT_ENUM,
                         t->test.negate, out);
}

static bool key_passes(const void *ctx, uint32_t key)
{
    const struct measure_test *t = ctx;
    const struct step *s = t->subject;
    const struct measure_value v = s->text_trait
                                       ? value_of_text(dict_text(&s->text_trait->dict, key))
                                       : joined_value(s->joined, key);
    return v.is_present && value_passes(&t->test, &v, t->arguments);
}

/* `store.region = east` and `city like "a*"` are unions of the sets of the trait's matching values.
 * That would not pay for many values, or in a watch, which mostly asks for single members. */
static const struct trait_index *trait_of_union(const struct compiler *k,
                                                const struct measure_test *t)
{
    enum { KEYS_MAX = 8192 };
    const struct step *s = t->subject;
    const struct trait_index *trait = s->kind == STEP_JOIN        ? s->operands[0]->text_trait
                                      : t->test.test == TEST_LIKE ? s->text_trait
                                                                  : NULL;
    return trait && !k->inputs && trait->dict.n <= KEYS_MAX &&
                   are_constants(t->others, t->test.n_others)
               ? trait
               : NULL;
}

/* An aggregate that reads rows stays a step, because other terms may share it, unless the range
 * spares it some days. */
static enum error_code lower_aggregate(struct compiler *k, const struct measure_test *t,
                                       struct node **out)
{
    const struct step *s = t->subject;
    struct range r = t->ranges[0];
    struct aggregate *a = s->type == AS_TEXT ? NULL : s->aggregate;
    if (a && s->cost == COST_METRIC)
        a = t->test.negate ? NULL : aggregate_within(a, r.lo, r.hi, k->arena);
    return a ? compile_aggregate_range(k, a, r, t->test.negate, out) : ERR_OK;
}

static enum error_code lower(struct compiler *k, const struct measure_test *t, struct node **out)
{
    const struct step *s = t->subject;
    if (s->text_trait)
        return lower_texts(k, t, out);
    if (t->n_ranges == 1 && s->kind == STEP_APPLY && s->function == MEASURE_SOLAR &&
        s->operands[0]->kind == STEP_COLUMN)
        return compile_solar_range(k, s->operands[0]->column, t->ranges[0], t->test.negate, out);
    if (t->n_ranges != 1 || (s->kind != STEP_COLUMN && s->kind != STEP_AGGREGATE))
        return ERR_OK;
    if (s->kind == STEP_AGGREGATE)
        return lower_aggregate(k, t, out);
    struct range r = t->ranges[0];
    bool absent = s->is_zero_if_absent && (r.lo <= 0 && 0 <= r.hi) != t->test.negate;
    return compile_column_range(k, s->column, r.lo, r.hi, t->test.negate, absent, out);
}

/* --- comparisons --- */

static void take_step(struct node *n, const struct step *s)
{
    n->cost = s->cost > n->cost ? s->cost : n->cost;
    n->regs = s->regs > n->regs ? s->regs : n->regs;
    n->test->size += n->test->size < STEP_SIZE_MAX ? s->size : 0;
}

static enum error_code make_node(struct compiler *k, struct measure_test *t, struct node **out)
{
    bool is_constant =
        t->subject->kind == STEP_CONSTANT && are_constants(t->others, t->test.n_others);
    struct node *n = *out = compile_node(k, is_constant ? NODE_CONST : NODE_MEASURE);
    if (!n)
        return compiler_nomem(k);
    if (is_constant) {
        n->truth = constant_passes(t, t->subject);
        n->estimate = n->truth ? k->core->ids.n_live : 0;
        return ERR_OK;
    }
    n->test = t;
    n->estimate = k->core->ids.n_live / 2;
    take_step(n, t->subject);
    if (t->way != BY_ARMS)
        step_is_read(t->subject);
    for (size_t i = 0; i < t->test.n_others; i++) {
        take_step(n, t->others[i]);
        step_is_read(t->others[i]);
    }
    return ERR_OK;
}

static enum error_code compile_sides(struct compiler *k, const struct expr *e,
                                     struct measure_test *t)
{
    t->others = arena_alloc(k->arena, e->n_others * sizeof(struct step *));
    t->arguments = arena_alloc(k->arena, e->n_others * sizeof *t->arguments);
    if (!t->others || !t->arguments)
        return compiler_nomem(k);
    enum error_code code = compile_measure(k, e->subject, &t->subject);
    for (size_t i = 0; i < e->n_others && code == ERR_OK; i++)
        code = compile_measure(k, e->others[i], &t->others[i]);
    if (code != ERR_OK)
        return code;
    t->all = k->steps;
    if (t->subject->kind == STEP_CONSTANT && e->n_others == 1 && e->test != TEST_LIKE)
        turn_around(t);
    for (size_t i = 0; i < e->n_others; i++)
        t->arguments[i] = t->others[i]->value;
    return ERR_OK;
}

enum error_code compile_comparison(struct compiler *k, const struct expr *e, struct node **out)
{
    struct measure_test *t = arena_alloc(k->arena, sizeof *t);
    if (!t)
        return compiler_nomem(k);
    *t = (struct measure_test){
        .test = {.test = e->test, .negate = e->negate, .n_others = e->n_others}};
    *out = NULL;
    enum error_code code = compile_sides(k, e, t);
    const struct trait_index *trait = code == ERR_OK ? trait_of_union(k, t) : NULL;
    if (trait)
        return compile_chosen(k, trait, key_passes, t, out);
    if (code == ERR_OK && are_constants(t->others, e->n_others) && !plan_against_constants(k, t))
        code = compiler_nomem(k);
    if (code == ERR_OK && t->way == BY_RANGES)
        code = lower(k, t, out);
    return code != ERR_OK || *out ? code : make_node(k, t, out);
}

static struct measure measure_of_term(const struct expr *e)
{
    struct measure m = {.kind = MEASURE_EVENTS, .column = e->column};
    m.events = fold_events_of_term(e);
    if (e->kind == EXPR_FIRST || e->kind == EXPR_LAST) {
        m.type = AS_DATE;
        m.events.fold = e->kind == EXPR_FIRST ? FOLD_FIRST : FOLD_LAST;
        m.events.period.kind = PERIOD_EVER;
        return m;
    }
    m.type = e->kind == EXPR_SUM ? AS_DECIMAL : AS_WHOLE;
    return m;
}

enum error_code compile_as_comparison(struct compiler *k, const struct expr *e, struct node **out)
{
    struct measure *m = arena_alloc(k->arena, sizeof *m); /* its step refers to it */
    if (!m)
        return compiler_nomem(k);
    *m = measure_of_term(e);
    enum measure_kind kind = e->relative ? MEASURE_TODAY : MEASURE_CONSTANT;
    const struct measure lo = {
        .kind = e->lo == INT64_MIN ? MEASURE_CONSTANT : kind, .type = m->type, .number = e->lo};
    const struct measure hi = {
        .kind = e->hi == INT64_MAX ? MEASURE_CONSTANT : kind, .type = m->type, .number = e->hi};
    const struct measure *bounds[] = {&lo, &hi};
    const struct expr between = {.kind = EXPR_COMPARE,
                                 .test = TEST_BETWEEN,
                                 .negate = e->negate,
                                 .subject = m,
                                 .others = bounds,
                                 .n_others = 2};
    return compile_comparison(k, &between, out);
}
