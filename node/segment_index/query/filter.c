#include "filter.h"

#include <base/order.h>
#include <stdlib.h>

enum {
    COMBOS_A_TEST = 32,          /* that a table takes in the time of one test (measured) */
    TABLES_BYTES_MAX = 32 << 20, /* half of a query's arena. Further filters get no table */
};

static enum error_code resolve(const struct metric *x, struct table_versions tables,
                               const struct expr_where *w, struct arena *arena,
                               struct filter_condition *out)
{
    int field = metric_field_place(x, w->field);
    if (field < 0 || x->enum_of[field] < 0)
        return ERR_UNKNOWN_NAME;
    *out = (struct filter_condition){.place = (uint8_t)x->enum_of[field], .negate = w->negate};
    if (!where_is_plain(w)) {
        out->where = w;
        out->joined = joined_open(tables, &x->values[out->place], w->join);
        return ERR_OK;
    }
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

enum error_code filter_new(const struct metric *x, struct table_versions tables,
                           const struct expr_where *wheres, size_t n, struct arena *arena,
                           struct filter **out)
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
            code = resolve(x, tables, &wheres[i], arena, &conditions[f->n_conditions++]);
    }
    if (code == ERR_OK)
        filter_restart(f, arena);
    return code;
}

bool filter_joins_equal(struct expr_join a, struct expr_join b)
{
    return (a.table ? a.table->id : 0) == (b.table ? b.table->id : 0) &&
           (a.column ? a.column->id : 0) == (b.column ? b.column->id : 0);
}

bool filter_wheres_equal(const struct expr_where *a, const struct expr_where *b)
{
    bool same = a->field->id == b->field->id && a->negate == b->negate && a->test == b->test &&
                filter_joins_equal(a->join, b->join) && a->n_values == b->n_values &&
                (a->n_values > 0 || (a->lo == b->lo && a->hi == b->hi));
    for (size_t i = 0; same && i < a->n_values; i++)
        same = bytes_equal(a->values[i], b->values[i]);
    return same;
}

static bool conditions_equal(const struct filter_condition *x, const struct filter_condition *y)
{
    if (x->where || y->where)
        return x->where && y->where && joined_equal(&x->joined, &y->joined) &&
               filter_wheres_equal(x->where, y->where);
    return x->place == y->place && x->negate == y->negate && x->n_values == y->n_values &&
           memcmp(x->values, y->values, x->n_values * sizeof *x->values) == 0;
}

bool filter_equal(const struct filter *a, const struct filter *b)
{
    if (!a || !b)
        return a == b;
    bool same = a->metric == b->metric && a->n_conditions == b->n_conditions;
    for (size_t i = 0; same && i < a->n_conditions; i++)
        same = conditions_equal(&a->conditions[i], &b->conditions[i]);
    return same;
}

/* `key` is a number of the field's dictionary. */
static bool key_passes(const struct filter_condition *c, uint32_t key)
{
    const struct measure_value v = joined_has_join(&c->joined)
                                       ? joined_value(&c->joined, key)
                                       : value_of_text(dict_text(c->joined.keys, key));
    return where_passes(c->where, &v);
}

/* --- the table --- */

/* Has the bits 0 to `last`. NULL: there is no room. */
static uint64_t *new_bitmap(struct arena *arena, uint32_t last, bool value)
{
    size_t bytes = ((size_t)last / 64 + 1) * sizeof(uint64_t);
    uint64_t *words = arena->used + bytes <= TABLES_BYTES_MAX ? arena_alloc(arena, bytes) : NULL;
    return words ? memset(words, value ? 0xFF : 0, bytes) : NULL;
}

/* Many keys share a value of an enum column, so each value is tested once. NULL: it has no such
 * column, or that would not pay. */
static const uint64_t *test_column(struct arena *arena, const struct filter_condition *c)
{
    const struct schema_column *column = c->where->join.column;
    const uint32_t n = joined_n(&c->joined);
    const bool pays = column && column->type == CELL_ENUM && n < c->joined.keys->n;
    uint64_t *passes = pays ? new_bitmap(arena, n, false) : NULL;
    for (uint32_t value = 0; passes && value <= n; value++) {
        const struct measure_value v =
            value ? value_of_text(joined_text(&c->joined, value - 1)) : (struct measure_value){0};
        if (where_passes(c->where, &v))
            bit_set(passes, value);
    }
    return passes;
}

static void test_keys(struct arena *arena, const struct filter_condition *c, uint64_t *wanted)
{
    enum { BATCH = 256 };
    const struct joined keys = {.keys = c->joined.keys};
    const uint64_t *passes = test_column(arena, c);
    for (uint32_t from = 0; from < joined_n(&keys); from += BATCH) {
        const uint32_t n = joined_n(&keys) - from < BATCH ? joined_n(&keys) - from : BATCH;
        uint32_t values[BATCH];
        for (uint32_t i = 0; i < n; i++)
            values[i] = joined_has(&keys, from + i) ? from + i + 1 : 0;
        if (passes)
            joined_translate(&c->joined, values, n);
        for (uint32_t i = 0, at = from + 1; i < n; i++, at++) {
            const bool is =
                passes ? bit_get(passes, values[i]) : values[i] && key_passes(c, at - 1);
            wanted[at / 64] |= (uint64_t)is << at % 64;
        }
    }
}

static bool apply_to_table(const struct filter *f, const struct filter_condition *c,
                           uint64_t *table)
{
    uint64_t *wanted = new_bitmap(f->arena, f->metric->values[c->place].n, c->negate && !c->where);
    if (!wanted)
        return false;
    bit_clear(wanted, 0);
    if (c->where)
        test_keys(f->arena, c, wanted);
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

/* `value` is as in a tuple. */
static bool value_is_wanted(const struct filter_condition *c, uint32_t value)
{
    return value != 0 && (c->where ? key_passes(c, value - 1) : is_listed(c, value) != c->negate);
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
        if (!value_is_wanted(c, value))
            return false;
    }
    return true;
}
