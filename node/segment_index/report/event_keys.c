#include "event_keys.h"

#include "rowless.h"
#include "slice.h"

#include <assert.h>

enum error_code event_keys_refuse_parts(struct error *err)
{
    return error_set(err, ERR_TOO_LARGE,
                     "by: more than %d parts that read the member, the day or a field; write "
                     "shorter keys",
                     EVENT_PARTS_MAX);
}

/* --- inputs --- */

static struct event_input joined(struct event_input a, struct event_input b)
{
    if (a.kind == EVENT_INPUT_NONE)
        return b;
    const bool is_same_column =
        a.column && b.column ? joined_equal(a.column, b.column) : a.column == b.column;
    if (b.kind == EVENT_INPUT_NONE ||
        (a.kind == b.kind && a.place == b.place && a.day == b.day && is_same_column))
        return a;
    return (struct event_input){.kind = EVENT_INPUT_SEVERAL};
}

static bool is_whole_of(const struct event_term *t, enum event_input_kind kind)
{
    return t->input.kind == kind && t->measure &&
           (t->measure->type == AS_DATE || t->measure->type == AS_WHOLE);
}

/* `order.day - first(order)` and `order.day = first(order)` have far fewer gaps than pairs of days.
 */
static struct event_input input_of_operands(const struct event_term *t)
{
    struct event_input all = {.kind = EVENT_INPUT_NONE};
    bool is_by_gap = t->n_operands == 2 && (t->measure ? t->measure->kind == MEASURE_SUBTRACT
                                                       : t->condition->kind == EXPR_COMPARE);
    for (size_t i = 0; i < t->n_operands; i++) {
        if (is_by_gap && is_whole_of(t->operands[i], EVENT_INPUT_DAY) &&
            is_whole_of(t->operands[1 - i], EVENT_INPUT_MEMBER))
            return (struct event_input){EVENT_INPUT_GAP, t->operands[1 - i]->input.place,
                                        t->operands[i], NULL};
        all = joined(all, t->operands[i]->input);
    }
    /* Only with the key `walk_in`: any other such term is compiled as a whole. */
    if (all.kind == EVENT_INPUT_MEMBER)
        return (struct event_input){.kind = EVENT_INPUT_SEVERAL};
    return all;
}

/* --- compiling; NULL: no memory, an unknown field, or too many measures --- */

static bool is_not_of_event(void *ctx, const struct measure *m)
{
    (void)ctx;
    return m->kind != MEASURE_OF_EVENT;
}

static bool is_constant(void *ctx, const struct measure *m)
{
    (void)ctx;
    return m->kind == MEASURE_CONSTANT || m->kind == MEASURE_TODAY || m->kind >= MEASURE_ADD;
}

static const struct measure_walk NOT_OF_EVENT = {.measure = is_not_of_event};
static const struct measure_walk CONSTANT = {.measure = is_constant};
static const struct event_term NO_VALUE;
/* The key `walk_in`, as members have it. */
static const struct measure WALK_IN = {.kind = MEASURE_CONSTANT, .type = AS_TRUTH};

static struct event_term *new_term(struct event_keys *k, const struct measure *m, size_t n)
{
    struct event_term *t = arena_alloc(k->arena, sizeof *t);
    if (!t)
        return NULL;
    *t = (struct event_term){.measure = m,
                             .operands = arena_alloc(k->arena, (n + 1) * sizeof(void *)),
                             .values = arena_alloc(k->arena, (n + 1) * sizeof *t->values)};
    k->n_terms++;
    return t->operands && t->values ? t : NULL;
}

static bool add_operand(struct event_term *t, const struct event_term *operand)
{
    t->operands[t->n_operands++] = operand;
    return operand != NULL;
}

static const struct event_term *term_of_member(struct event_keys *k, const struct measure *m)
{
    uint8_t i = 0;
    k->n_member_terms++;
    k->names_walk_in |= m == &WALK_IN;
    while (i < k->n_measures && !measure_equal(k->measures[i], m))
        i++;
    if (i == k->n_measures && k->n_measures++ < EVENT_PARTS_MAX) {
        k->measures[i] = m;
        k->values[i] = values_in_arena(k->arena);
    }
    struct event_term *t = i < EVENT_PARTS_MAX && k->values[i] ? new_term(k, m, 0) : NULL;
    if (t)
        t->input = (struct event_input){.kind = EVENT_INPUT_MEMBER, .place = i};
    return t;
}

static const struct event_term *term_of_event(struct event_keys *k, const struct measure *m)
{
    if (m->type == AS_TRUTH)
        return term_of_member(k, &WALK_IN);
    if (!m->events.field && k->day)
        return k->day;
    struct event_term *t = new_term(k, m, 0);
    if (!t)
        return NULL;
    if (!m->events.field) {
        t->input.kind = EVENT_INPUT_DAY;
        return k->day = t;
    }
    int field = metric_field_place(k->metric, m->events.field);
    k->lacks_field = field < 0 || k->metric->enum_of[field] < 0;
    if (k->lacks_field)
        return NULL;
    t->input = (struct event_input){.kind = EVENT_INPUT_FIELD,
                                    .place = (uint8_t)k->metric->enum_of[field]};
    return t;
}

static const struct event_term *term_of_measure(struct event_keys *k, const struct measure *m);

static const struct event_term *term_of_join(struct event_keys *k, const struct measure *m)
{
    const struct event_term *key = term_of_measure(k, m->operands[0]);
    struct event_term *t = key ? new_term(k, m, 1) : NULL;
    struct joined *j = arena_alloc(k->arena, sizeof *j);
    if (!t || !j)
        return NULL;
    const bool is_field = m->operands[0]->kind == MEASURE_OF_EVENT;
    *j = joined_open(k->tables, is_field ? &k->metric->values[key->input.place] : NULL, m->join);
    t->joined = j;
    t->input = key->input;
    if (!is_field)
        (void)add_operand(t, key);
    else if (m->join.column && m->join.column->type == CELL_ENUM)
        t->input.column = j;
    return t;
}

static const struct event_term *term_of_condition(struct event_keys *k, const struct expr *e)
{
    static const struct measure ELSE = {.kind = MEASURE_CONSTANT, .type = AS_TRUTH, .number = 1};
    if (!e)
        return term_of_measure(k, &ELSE);
    if (expr_walk(e, &NOT_OF_EVENT)) {
        struct measure *m = arena_alloc(k->arena, sizeof *m);
        if (!m)
            return NULL;
        *m = (struct measure){
            .kind = MEASURE_CONDITION, .type = AS_TRUTH, .column = e->column, .condition = e};
        return term_of_member(k, m);
    }
    struct event_term *t = new_term(k, NULL, e->n_children + 1 + e->n_others);
    bool ok = t && (!e->subject || add_operand(t, term_of_measure(k, e->subject)));
    for (size_t i = 0; ok && i < e->n_others; i++)
        ok = add_operand(t, term_of_measure(k, e->others[i]));
    for (size_t i = 0; ok && i < e->n_children; i++)
        ok = add_operand(t, term_of_condition(k, e->children[i]));
    if (!ok)
        return NULL;
    t->condition = e;
    t->input = input_of_operands(t);
    return t;
}

static const struct event_term *term_of_measure(struct event_keys *k, const struct measure *m)
{
    if (!m)
        return &NO_VALUE;
    if (m->kind == MEASURE_OF_EVENT)
        return term_of_event(k, m);
    if (m->kind == MEASURE_CONDITION)
        return term_of_condition(k, m->condition);
    if (measure_walk(m, &NOT_OF_EVENT) && !measure_walk(m, &CONSTANT))
        return term_of_member(k, m);
    if (m->kind == MEASURE_JOIN)
        return term_of_join(k, m);
    assert(m->kind == MEASURE_CASE || is_constant(NULL, m)); /* the audit refuses the rest */
    struct event_term *t = new_term(k, m, 2 * m->n_operands);
    bool ok = t != NULL;
    for (size_t i = 0; ok && i < m->n_operands; i++)
        ok = (!m->conditions || add_operand(t, term_of_condition(k, m->conditions[i]))) &&
             add_operand(t, term_of_measure(k, m->operands[i]));
    if (!ok)
        return NULL;
    t->input = input_of_operands(t);
    return t;
}

static bool compile_key(struct event_keys *k, size_t i)
{
    const struct report_key *key = &k->report->keys[i];
    const uint32_t before = k->n_member_terms;
    const struct event_term *t = k->terms[i] = term_of_measure(k, key->measure);
    k->reads_member[i] = k->n_member_terms > before;
    const struct measure *m = rowless_join(key);
    if (!t || !m)
        return t != NULL;
    k->joins[i] = join_open(k->tables.read, m->join);
    if (t->joined && t->joined->keys)
        return true;
    k->join_keys[i] = t->joined ? t->operands[0] : term_of_measure(k, m->operands[0]);
    return k->join_keys[i] != NULL;
}

enum error_code event_keys_compile(struct event_keys *k, const struct core *c,
                                   const struct index_query *q, struct error *err)
{
    k->tables = core_tables(c, q);
    for (size_t i = 0; i < k->report->n_keys; i++) {
        const bool is_compiled = compile_key(k, i);
        if (k->lacks_field)
            return error_set(err, ERR_UNKNOWN_NAME, "by: the index does not know this field");
        if (!is_compiled)
            return k->n_measures > EVENT_PARTS_MAX ? event_keys_refuse_parts(err)
                                                   : report_refuse_memory(err);
    }
    if (k->n_measures == 0)
        return ERR_OK;
    if (k->report->has_walk_ins && !k->names_walk_in && !(k->walk_in = term_of_member(k, &WALK_IN)))
        return event_keys_refuse_parts(err);
    return formulas_compile(c, q, k->measures, k->n_measures, k->arena, &k->formulas, err);
}

void event_keys_take_walk_ins(struct event_keys *k, const uint64_t *walk_ins)
{
    for (size_t i = 0; i < k->n_measures; i++) {
        struct values *v = k->values[i];
        memset(v->present, 0, sizeof v->present);
        if (k->measures[i] != &WALK_IN)
            continue;
        memcpy(v->present, walk_ins, sizeof v->present);
        for (size_t low = 0; low < CHUNK_SIZE; low++)
            v->at[low] = 1;
    }
}

/* --- one row --- */

static struct measure_value value_of_shown(enum measure_type type, int64_t shown)
{
    return type == AS_DECIMAL ? value_of_millionths(shown) : value_of_whole(shown);
}

static struct measure_value value_of_leaf(const struct event_keys *k, const struct event_term *t,
                                          struct event_row row)
{
    const struct measure_value none = {0};
    const struct measure *m = t->measure;
    const struct metric *x = k->metric;
    const size_t place = t->input.place;
    if (!m)
        return none;
    if (t->input.kind == EVENT_INPUT_DAY)
        return value_of_whole(row.day);
    if (t->input.kind == EVENT_INPUT_FIELD) {
        uint32_t value = metric_value_of(x, row.combos, t->input.place);
        if (value && t->joined)
            return joined_value(t->joined, value - 1);
        return value ? value_of_text(dict_text(&x->values[place], value - 1)) : none;
    }
    if (t->input.kind == EVENT_INPUT_MEMBER) {
        const struct values *v = k->values[place];
        if (!bit_get(v->present, row.low))
            return none;
        return m->type == AS_TEXT ? value_of_text(formulas_text(k->formulas, place, v->at[row.low]))
                                  : value_of_shown(m->type, v->at[row.low]);
    }
    if (m->kind == MEASURE_TODAY)
        return value_of_whole(k->today + m->number);
    return m->type == AS_TEXT ? value_of_text(m->text) : value_of_shown(m->type, m->number);
}

static bool holds(const struct expr *e, const struct measure_value *operands)
{
    size_t n = 0;
    if (e->kind == EXPR_COMPARE)
        return value_passes(e, operands, operands + 1);
    for (size_t i = 0; i < e->n_children; i++)
        n += operands[i].above != 0;
    return e->kind == EXPR_AND ? n == e->n_children : (n > 0) == (e->kind == EXPR_OR);
}

struct measure_value event_keys_evaluate(const struct event_keys *k, const struct event_term *t,
                                         struct event_row row)
{
    const struct measure *m = t->measure;
    if (t->n_operands == 0)
        return value_of_leaf(k, t, row);
    if (m && m->kind == MEASURE_CASE) {
        for (size_t i = 0; i < t->n_operands; i += 2) {
            if (event_keys_evaluate(k, t->operands[i], row).above)
                return event_keys_evaluate(k, t->operands[i + 1], row);
        }
        return (struct measure_value){0};
    }
    for (size_t i = 0; i < t->n_operands; i++)
        t->values[i] = event_keys_evaluate(k, t->operands[i], row);
    if (t->joined)
        return t->values->is_present ? join_value(&t->joined->reader, t->values->text) : *t->values;
    if (!m)
        return value_of_whole(holds(t->condition, t->values));
    return m->is_of_birthday ? value_of_birthday(m->kind, t->values, k->today)
                             : value_apply(m->kind, t->values, t->n_operands, k->today);
}
