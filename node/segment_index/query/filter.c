#include "filter.h"

#include <base/order.h>
#include <stdlib.h>

enum {
    COMBOS_A_TEST = 32,          /* that a table takes in the time of one test (measured) */
    TABLES_BYTES_MAX = 32 << 20, /* half of a query's arena. Further filters get no table */
};

static enum error_code resolve(const struct metric *x, const struct expr_where *w,
                               struct arena *arena, struct filter_condition *out)
{
    int field = metric_field_place(x, w->field);
    if (field < 0 || x->enum_of[field] < 0)
        return ERR_UNKNOWN_NAME;
    *out = (struct filter_condition){.place = (uint8_t)x->enum_of[field], .negate = w->negate};
    out->values = arena_alloc(arena, 2 * w->n_values * sizeof *out->values);
    if (!out->values)
        return ERR_NOMEM;
    for (size_t i = 0; i < w->n_values; i++) {
        uint32_t ids[2];
        for (size_t n = dict_find_label(&x->values[out->place], w->values[i], ids); n > 0; n--)
            out->values[out->n_values++] = ids[n - 1] + 1;
    }
    qsort(out->values, out->n_values, sizeof *out->values, order_u32);
    return ERR_OK;
}

void filter_restart(struct filter *f, struct arena *arena)
{
    f->arena = arena;
    f->sides[METRIC_OWN] = f->sides[METRIC_CARRIED] = (struct filter_side){0};
    for (size_t i = 0; i < f->n_conditions; i++) {
        const enum metric_side side = metric_side_of(f->metric, f->conditions[i].place);
        const uint32_t n = f->metric->combos[side].n;
        f->sides[side] = (struct filter_side){
            .is_tested = true, .n_combos = n, .tests_left = 1 + n / COMBOS_A_TEST};
    }
}

enum error_code filter_new(const struct metric *x, const struct expr_where *wheres, size_t n,
                           struct arena *arena, struct filter **out)
{
    struct filter *f = arena_alloc(arena, sizeof *f);
    struct filter_condition *conditions = arena_alloc(arena, n * sizeof *conditions);
    if (!f || !conditions)
        return ERR_NOMEM;
    *f = (struct filter){.metric = x, .conditions = conditions};
    *out = f;
    enum error_code code = ERR_OK;
    for (size_t i = 0; i < n && code == ERR_OK; i++) {
        if (wheres[i].field->type != FIELD_NUMBER)
            code = resolve(x, &wheres[i], arena, &conditions[f->n_conditions++]);
    }
    if (code == ERR_OK)
        filter_restart(f, arena);
    return code;
}

bool filter_equal(const struct filter *a, const struct filter *b)
{
    if (!a || !b)
        return a == b;
    bool same = a->metric == b->metric && a->n_conditions == b->n_conditions;
    for (size_t i = 0; same && i < a->n_conditions; i++) {
        const struct filter_condition *x = &a->conditions[i], *y = &b->conditions[i];
        same = x->place == y->place && x->negate == y->negate && x->n_values == y->n_values &&
               memcmp(x->values, y->values, x->n_values * sizeof *x->values) == 0;
    }
    return same;
}

/* --- the table --- */

/* Has the bits 0 to `last`. NULL: there is no room. */
static uint64_t *new_bitmap(struct arena *arena, uint32_t last, bool value)
{
    size_t bytes = ((size_t)last / 64 + 1) * sizeof(uint64_t);
    uint64_t *words = arena->used + bytes <= TABLES_BYTES_MAX ? arena_alloc(arena, bytes) : NULL;
    return words ? memset(words, value ? 0xFF : 0, bytes) : NULL;
}

static bool apply_to_table(const struct filter *f, const struct filter_condition *c,
                           uint64_t *table)
{
    uint64_t *wanted = new_bitmap(f->arena, f->metric->values[c->place].n, c->negate);
    if (!wanted)
        return false;
    bit_clear(wanted, 0);
    for (size_t i = 0; i < c->n_values; i++)
        (c->negate ? bit_clear : bit_set)(wanted, c->values[i]);
    const enum metric_side side = metric_side_of(f->metric, c->place);
    const struct combos *combos = &f->metric->combos[side];
    const size_t stride = combos->width;
    const uint32_t *values = combos->tuples + (c->place - combos->first);
    for (uint32_t from = 0, end = f->sides[side].n_combos; from < end; from += 64) {
        uint32_t n = end - from < 64 ? end - from : 64;
        uint64_t word = 0;
        for (uint32_t i = 0; i < n; i++, values += stride)
            word |= (uint64_t)bit_get(wanted, *values) << i;
        table[from / 64] &= word;
    }
    return true;
}

static void make_table(struct filter *f, enum metric_side side)
{
    uint64_t *table = new_bitmap(f->arena, f->sides[side].n_combos | UINT8_MAX, true);
    f->sides[side].tests_left = 0;
    for (size_t i = 0; table && i < f->n_conditions; i++) {
        if (metric_side_of(f->metric, f->conditions[i].place) == side &&
            !apply_to_table(f, &f->conditions[i], table))
            return;
    }
    f->sides[side].table = table;
}

void filter_expect(struct filter *f, uint64_t rows)
{
    for (enum metric_side side = METRIC_OWN; side < METRIC_SIDES; side++) {
        if (f->sides[side].tests_left > 0 && rows >= f->sides[side].tests_left)
            make_table(f, side);
    }
}

/* --- one combination --- */

static bool is_listed(const struct filter_condition *c, uint32_t value)
{
    const uint32_t *at = c->values;
    for (size_t n = c->n_values; n > 1; n -= n / 2)
        at += at[n / 2] <= value ? n / 2 : 0;
    return c->n_values > 0 && *at == value;
}

bool filter_test(struct filter *f, enum metric_side side, uint32_t combo)
{
    if (f->sides[side].tests_left > 0 && --f->sides[side].tests_left == 0)
        make_table(f, side);
    for (size_t i = 0; i < f->n_conditions; i++) {
        const struct filter_condition *c = &f->conditions[i];
        if (metric_side_of(f->metric, c->place) != side)
            continue;
        const uint32_t value = combos_value(&f->metric->combos[side], combo, c->place);
        if (value == 0 || is_listed(c, value) == c->negate)
            return false;
    }
    return true;
}
