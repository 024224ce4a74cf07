#include "event_groups.h"

#include "fold.h"

#include <assert.h>

enum { SLOTS = 1 << 18, CLASS_ABSENT = 1, WORK_OF_LOOKUP = 16 };
static_assert(SLOTS > 2 * REPORT_GROUPS_MAX, "the table of groups stays half empty");
/* Gaps of up to 89 years have an entry in a table, and one more is for a side without a value. So
 * do the member's values below this. */
enum { NEAR = 1 << 16 };
enum { COMBOS_A_JOINED_ROW = 16 };
enum { JOINED_ARENA_MAX = 64 << 20 }; /* half of a query thread's */

static struct event_row row_of(const struct scan *s, size_t i)
{
    uint32_t row = s->from + (s->is_whole ? (uint32_t)i : s->rows[i]);
    return (struct event_row){s->day,
                              s->lows[i],
                              {metric_combo_at(s->block, METRIC_OWN, row),
                               metric_combo_at(s->block, METRIC_CARRIED, row)}};
}

static int64_t range_of(const struct report_key *key, int64_t shown)
{
    int64_t range = 0;
    for (size_t i = 0; i < key->n_bounds; i++)
        range += key->bounds[i] <= shown;
    return range;
}

static uint32_t next_number(struct event_groups *g, uint32_t *last)
{
    g->is_out_of_memory |= *last == UINT32_MAX;
    return ++*last;
}

/* --- groups --- */

static struct report_label label_of(const struct report_key *key, struct measure_value v)
{
    if (!v.is_present)
        return (struct report_label){.is_absent = true};
    if (key->type == AS_TEXT)
        return (struct report_label){.text = v.text};
    int64_t shown = value_shown(&v, key->type);
    return (struct report_label){.number = key->n_bounds ? range_of(key, shown) : shown};
}

/* 0: there are too many. */
static uint32_t group_of_row(struct event_groups *g, struct event_row row)
{
    const struct report *r = g->keys.report;
    struct report_label *labels = event_groups_labels(g, g->n + 1);
    const bool is_walk_in =
        g->keys.walk_in && event_keys_evaluate(&g->keys, g->keys.walk_in, row).above;
    g->n_evaluated++;
    for (size_t k = 0; k < r->n_keys; k++) {
        const struct event_term *t = g->keys.terms[k];
        labels[k] = g->last && t->input.kind == EVENT_INPUT_DAY
                        ? event_groups_labels(g, g->last)[k]
                        : label_of(&r->keys[k], event_keys_evaluate(&g->keys, t, row));
        if (is_walk_in && g->keys.reads_member[k])
            labels[k] = (struct report_label){.is_absent = true, .number = REPORT_OF_WALK_INS};
    }
    size_t at = report_labels_hash(labels, r->n_keys) % SLOTS;
    while (g->slots[at] &&
           report_labels_compare(event_groups_labels(g, g->slots[at]), labels, r->n_keys))
        at = (at + 1) % SLOTS;
    if (!g->slots[at] && g->n < report_groups_max(r))
        g->slots[at] = ++g->n;
    g->has_too_many |= !g->slots[at];
    return g->last = g->slots[at];
}

/* --- classes --- */

static uint32_t class_of_number(struct event_groups *g, struct event_part *p, int64_t number)
{
    uint32_t *known = memo_place(
        &p->classes, (uint64_t)(p->ranges ? range_of(p->ranges, number) : number), g->keys.arena);
    g->is_out_of_memory |= !known;
    if (known && !*known)
        *known = next_number(g, &p->n_classes);
    return known ? *known : 0;
}

/* A text is known by its address. A fraction gets a class of its own. */
static uint32_t class_of_row(struct event_groups *g, struct event_part *p, struct event_row row)
{
    const struct measure_value v = event_keys_evaluate(&g->keys, p->term, row);
    g->n_evaluated++;
    if (!v.is_present)
        return CLASS_ABSENT;
    if (p->ranges)
        return class_of_number(g, p, value_shown(&v, p->ranges->type));
    if (v.text.len > 0)
        return class_of_number(g, p, (intptr_t)v.text.data);
    return v.below == 1 && v.above == (int64_t)v.above ? class_of_number(g, p, (int64_t)v.above)
                                                       : next_number(g, &p->n_classes);
}

static void classify_gaps(struct event_groups *g, struct event_part *p, const struct scan *s,
                          uint32_t *restrict out)
{
    const struct measure_value day =
        event_keys_evaluate(&g->keys, p->term->input.day, row_of(s, 0));
    const bool is_near = day.is_present && day.below == 1 && day.above == (int32_t)day.above;
    const uint64_t from = (uint64_t)day.above + NEAR / 2, end = is_near ? NEAR : 0;
    const struct values *sides = g->keys.values[p->term->input.place];
    uint32_t *classes = p->by_input;
    for (size_t i = 0, n = s->n; i < n; i++) {
        const bool has_both = day.is_present && bit_get(sides->present, s->lows[i]);
        const uint64_t gap = has_both ? from - (uint64_t)sides->at[s->lows[i]] : NEAR;
        if (__builtin_expect(has_both && gap >= end, 0)) {
            out[i] = class_of_row(g, p, row_of(s, i));
            continue;
        }
        if (__builtin_expect(!classes[gap], 0))
            classes[gap] = class_of_row(g, p, row_of(s, i));
        out[i] = classes[gap];
    }
}

/* NULL: there is no room. */
static uint32_t *join_combos(struct arena *arena, const struct combos *c, struct event_input input)
{
    const size_t bytes = ((size_t)c->n + 1) * sizeof(uint32_t);
    uint32_t *values = arena->used + bytes <= JOINED_ARENA_MAX ? arena_alloc(arena, bytes) : NULL;
    for (uint32_t i = 0; values && i <= c->n; i++)
        values[i] = i < c->n && c->marks[i] != COMBO_FREE ? combos_value(c, i, input.place) : 0;
    if (values)
        joined_translate(input.column, values, c->n);
    return values;
}

/* In a large table, a row misses the cache for its key, the key's place and the value. With a table
 * of the combinations, it does so once. */
static const uint32_t *join_rows(struct event_groups *g, struct event_part *p, struct scan *s)
{
    const struct event_input input = p->term->input;
    const enum metric_side side = metric_side_of(g->keys.metric, input.place);
    const struct combos *c = &g->keys.metric->combos[side];
    const uint32_t enough = c->n / COMBOS_A_JOINED_ROW, end = c->n;
    if (p->n_joined <= enough && (p->n_joined += s->n) > enough)
        p->of_combos = join_combos(g->keys.arena, c, input);
    if (!p->of_combos) {
        (void)scan_values(s, input.place);
        joined_translate(input.column, s->values, s->n);
        return s->values;
    }
    const uint32_t *combos = scan_combos(s, side), *known = p->of_combos;
    for (size_t i = 0, n = s->n; i < n; i++)
        s->values[i] = known[combos[i] < end ? combos[i] : end];
    return s->values;
}

/* The class of each row. It may use `out` for them. */
static const uint32_t *classify(struct event_groups *g, struct event_part *p, struct scan *s,
                                uint32_t *restrict out)
{
    const struct event_input input = p->term->input;
    if (input.kind == EVENT_INPUT_GAP) {
        classify_gaps(g, p, s, out);
        return out;
    }
    if (input.kind == EVENT_INPUT_MEMBER) {
        for (size_t i = 0, n = s->n; i < n; i++)
            out[i] = p->by_member[s->lows[i]];
        return out;
    }
    const uint32_t *values = input.column ? join_rows(g, p, s) : scan_values(s, input.place);
    uint32_t *classes = p->by_input;
    for (size_t i = 0, n = s->n; classes && i < n; i++) {
        if (__builtin_expect(!classes[values[i]], 0))
            classes[values[i]] = class_of_row(g, p, row_of(s, i));
        out[i] = classes[values[i]];
    }
    return classes ? out : values;
}

/* --- pairs --- */

static uint32_t pair_of_row(struct event_groups *g, struct event_part *p, uint32_t before,
                            uint32_t class, const struct scan *s, size_t i)
{
    uint32_t *known = memo_place_pair(&p->pairs, before, class, g->keys.arena);
    g->is_out_of_memory |= !known;
    if (known && !*known)
        *known = p == &g->parts[g->n_parts - 1] ? group_of_row(g, row_of(s, i))
                                                : next_number(g, &p->n_pairs);
    return known ? *known : 0;
}

/* Replaces pairs from `i` on, and returns the first row that the grid does not know. */
static size_t pair_known(const struct memo_pairs m, const uint32_t *classes, size_t i, size_t n,
                         uint32_t *restrict pairs)
{
#pragma GCC unroll 4
    for (; i < n; i++) {
        if (pairs[i] >= m.rows || classes[i] >= m.columns)
            break;
        const uint32_t known = m.grid[pairs[i] * m.columns + classes[i]];
        if (!known)
            break;
        pairs[i] = known;
    }
    return i;
}

/* The first part after those of the day reads one line of its grid, and needs no branch for a row.
 * Unknown pairs stay 0. */
static void pair_first(const struct memo_pairs m, uint32_t before, const uint32_t *classes,
                       size_t n, uint32_t *restrict pairs)
{
    uint32_t all = 0;
    for (size_t i = 0; i < n; i++)
        all |= classes[i];
    if (before >= m.rows || all >= m.columns) {
        memset(pairs, 0, n * sizeof *pairs);
        return;
    }
    const uint32_t *line = m.grid + (size_t)before * m.columns;
#pragma GCC unroll 8
    for (size_t i = 0; i < n; i++)
        pairs[i] = line[classes[i]];
}

static bool has_zero(const uint32_t *numbers, size_t n)
{
    uint32_t any = 0;
    for (size_t i = 0; i < n; i++)
        any |= numbers[i] == 0;
    return any;
}

static void pair_rows(struct event_groups *g, struct event_part *p, struct scan *s, uint32_t of_day)
{
    uint32_t scratch[SCAN_PIECE], *pairs = g->of_rows;
    const uint32_t *classes = classify(g, p, s, scratch);
    const size_t n = s->n;
    if (p > g->parts + g->n_day_parts) {
        for (size_t i = 0; (i = pair_known(p->pairs, classes, i, n, pairs)) < n; i++)
            pairs[i] = pair_of_row(g, p, pairs[i], classes[i], s, i);
        return;
    }
    pair_first(p->pairs, of_day, classes, n, pairs);
    for (size_t i = has_zero(pairs, n) ? 0 : n; i < n; i++) {
        if (!pairs[i])
            pairs[i] = pair_of_row(g, p, of_day, classes[i], s, i);
    }
}

void event_groups_begin_piece(struct event_groups *g, const struct scan *s)
{
    g->n_evaluated = g->last = 0;
    g->of_day = g->n_parts ? 0 : group_of_row(g, row_of(s, 0));
    for (struct event_part *p = g->parts; p < g->parts + g->n_day_parts; p++)
        g->of_day = pair_of_row(g, p, g->of_day, class_of_row(g, p, row_of(s, 0)), s, 0);
}

uint32_t *event_groups_by_combo(struct event_groups *g)
{
    const uint32_t n = g->keys.metric->combos[event_groups_side(g)].n;
    struct memo_pairs *m = &g->by_combo;
    if (g->keys.n_measures > 0 || event_groups_are_by_day(g) || n == 0 ||
        g->sides != 1U << event_groups_side(g) ||
        !memo_fit_grid(m, g->of_day, n - 1, g->keys.arena))
        return NULL;
    return m->grid + (size_t)g->of_day * m->columns;
}

enum error_code event_groups_find(struct event_groups *g, struct scan *s, struct error *err)
{
    for (size_t i = 0, n = event_groups_are_by_day(g) ? s->n : 0; i < n; i++)
        g->of_rows[i] = g->of_day;
    for (size_t i = g->n_day_parts; i < g->n_parts; i++)
        pair_rows(g, &g->parts[i], s, g->of_day);
    if (g->has_too_many)
        return report_refuse_groups(g->keys.report, err);
    if (g->is_out_of_memory)
        return report_refuse_memory(err);
    return run_is_stopped(s->scope.run, g->n_evaluated * (g->keys.n_terms + WORK_OF_LOOKUP))
               ? run_check(s->scope.run, err)
               : ERR_OK;
}

/* --- keys without a row --- */

bool event_groups_lacks_join(const struct event_groups *g, uint32_t group)
{
    for (size_t k = 0; k < g->keys.report->n_keys; k++) {
        if (g->keys.joins[k].join.table && event_groups_labels(g, group)[k].is_absent)
            return true;
    }
    return false;
}

static void note_rowless(const struct event_groups *g, size_t k, struct scan *s, size_t i,
                         struct rowless *out)
{
    const struct event_keys *keys = &g->keys;
    const struct event_row row = row_of(s, i);
    if (keys->join_keys[k]) {
        const struct measure_value key = event_keys_evaluate(keys, keys->join_keys[k], row);
        if (key.is_present)
            rowless_note(out, &keys->joins[k], key.text, s->counts[i]);
        return;
    }
    const uint32_t key = metric_value_of(keys->metric, row.combos, keys->terms[k]->input.place);
    if (key)
        rowless_note_number(out, keys->terms[k]->joined, key - 1, s->counts[i]);
}

void event_groups_note_rowless(const struct event_groups *g, struct scan *s, struct rowless *out)
{
    for (size_t k = 0; k < g->keys.report->n_keys; k++) {
        if (!g->keys.joins[k].join.table)
            continue;
        (void)scan_counts(s);
        for (size_t i = 0, n = s->n; i < n; i++) {
            if (event_groups_labels(g, g->of_rows[i])[k].is_absent)
                note_rowless(g, k, s, i, out);
        }
    }
}

/* --- chunks --- */

static void fill_members(struct event_groups *g, struct event_part *p, const uint64_t *members)
{
    const struct values *v = g->keys.values[p->term->input.place];
    for (struct positions m = positions_of(members); positions_next(&m);) {
        uint32_t *class = &p->by_member[m.low];
        *class = CLASS_ABSENT;
        if (!bit_get(v->present, m.low))
            continue;
        const int64_t value = v->at[m.low];
        uint32_t *known = (uint64_t)value < NEAR ? &p->by_input[value] : class;
        if (known == class || !*known)
            *known = class_of_number(g, p, value);
        *class = *known;
    }
}

enum error_code event_groups_begin_chunk(struct event_groups *g, struct run *run, uint32_t chunk,
                                         const uint64_t *members, struct error *err)
{
    if (g->keys.formulas)
        formulas_chunk(run, g->keys.formulas, chunk, members, g->keys.values);
    enum error_code code = run_check(run, err);
    for (size_t i = 0; code == ERR_OK && i < g->n_parts; i++) {
        if (g->parts[i].by_member)
            fill_members(g, &g->parts[i], members);
    }
    return code;
}

void event_groups_begin_walk_ins(struct event_groups *g, const uint64_t *walk_ins)
{
    event_keys_take_walk_ins(&g->keys, walk_ins);
    for (size_t i = 0; i < g->n_parts; i++) {
        if (g->parts[i].by_member)
            fill_members(g, &g->parts[i], walk_ins);
    }
}

/* --- parts --- */

static void *allocate(struct event_groups *g, size_t n)
{
    void *p = arena_zalloc(g->keys.arena, n * sizeof(uint32_t));
    g->is_out_of_memory |= !p;
    return p;
}

/* Adds the parts of a term; `key` is NULL below a key's root. False: there are too many. */
static bool add_parts(struct event_groups *g, const struct event_term *t,
                      const struct report_key *key)
{
    const enum event_input_kind kind = t->input.kind;
    bool ok = true;
    for (size_t i = 0; ok && kind == EVENT_INPUT_SEVERAL && i < t->n_operands; i++)
        ok = add_parts(g, t->operands[i], NULL);
    if (kind == EVENT_INPUT_NONE || kind == EVENT_INPUT_SEVERAL)
        return ok;
    if (g->n_parts == EVENT_PARTS_MAX)
        return false;
    struct event_part *p = &g->parts[kind == EVENT_INPUT_DAY ? g->n_day_parts++ : g->n_parts];
    memmove(&g->parts[g->n_parts++], p, sizeof *p);
    *p = (struct event_part){
        .term = t, .ranges = key && key->n_bounds ? key : NULL, .n_classes = CLASS_ABSENT};
    if (kind == EVENT_INPUT_MEMBER)
        p->by_member = allocate(g, CHUNK_SIZE);
    if (kind == EVENT_INPUT_MEMBER || kind == EVENT_INPUT_GAP)
        p->by_input = allocate(g, NEAR + 1);
    if (kind == EVENT_INPUT_FIELD)
        g->sides |= 1U << metric_side_of(g->keys.metric, t->input.place);
    if (kind != EVENT_INPUT_FIELD || (t->n_operands == 0 && t->joined == t->input.column))
        return true; /* each value of a field or of an enum column is a class */
    const struct joined field = {.keys = &g->keys.metric->values[t->input.place]};
    p->by_input = allocate(g, (size_t)joined_n(t->input.column ? t->input.column : &field) + 1);
    return true;
}

enum error_code event_groups_init(struct event_groups *g, const struct core *c,
                                  const struct index_query *q, struct error *err)
{
    const struct report *r = g->keys.report;
    enum error_code code = event_keys_compile(&g->keys, c, q, err);
    if (code != ERR_OK)
        return code;
    for (size_t k = 0; k < r->n_keys; k++) {
        if (!add_parts(g, g->keys.terms[k], &r->keys[k]))
            return event_keys_refuse_parts(err);
    }
    if (g->keys.walk_in && !add_parts(g, g->keys.walk_in, NULL))
        return event_keys_refuse_parts(err);
    g->slots = allocate(g, SLOTS);
    g->labels = arena_alloc(g->keys.arena,
                            ((report_groups_max(r) + 2) * r->n_keys + 1) * sizeof *g->labels);
    return g->labels && !g->is_out_of_memory ? ERR_OK : report_refuse_memory(err);
}
