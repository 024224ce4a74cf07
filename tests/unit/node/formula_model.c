#include "formula_model.h"

#include "aggregate.h"
#include "index_internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define ONE_OF(m, ...)                                                                             \
    ((const char *[]){                                                                             \
        __VA_ARGS__})[below(m, sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *))]
#define TEXT formula_model_text

static const char YAML[] =
    "cluster: measures\ndata: ./data\nshards: 1\nreplicas: 1\nsecurity: none\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "timezone: Asia/Shanghai\nidentities: [{name: member, limit: 1}]\n"
    "traits:\n"
    "  - {name: city, type: enum}\n  - {name: nickname, type: string}\n"
    "  - {name: birth, type: date, birthday: true}\n  - {name: joined, type: date}\n"
    "  - {name: score, type: number}\n  - {name: rate, type: number}\n"
    "  - {name: lat, type: number}\n  - {name: lon, type: number}\n"
    "  - {name: points, type: counter}\n  - {name: growth, type: counter}\n"
    "events:\n"
    "  order: {fields: {amount: number, category: enum, where: enum},\n"
    "          metrics: [count, sum(amount)], keep_days: 400}\n"
    "levels: {by: growth, steps: {silver: 3, gold: 5000}}\n";

static const struct measure_value NO_VALUE;

static size_t below(struct formula_model *m, size_t n)
{
    return (size_t)rng_below(&m->rng, n);
}

static int64_t around(struct formula_model *m, int64_t middle, int64_t radius)
{
    return middle - radius + (int64_t)below(m, (size_t)(2 * radius + 1));
}

/* --- people --- */

static int64_t random_number(struct formula_model *m, int64_t unit, bool may_be_extreme)
{
    static const int64_t EXTREMES[] = {INT64_MIN,         INT64_MIN + 1, INT64_MAX,
                                       INT64_MAX / 2 + 1, 3037000500,    -3037000500,
                                       INT64_C(1) << 32};
    if (may_be_extreme && below(m, 4) == 0)
        return below(m, 2) ? EXTREMES[below(m, 7)] : (int64_t)rng_u64(&m->rng) >> below(m, 40);
    return below(m, 2) ? around(m, 2, 5) * unit : around(m, 0, 6000 * unit);
}

static int64_t random_reserved(struct formula_model *m)
{
    struct birthday b = {.is_lunar = below(m, 3) > 0};
    int32_t value;
    b.year = b.is_lunar && below(m, 2) ? (int)around(m, 2000, 40) : 0;
    do {
        b.month = 1 + (int)below(m, 12);
        b.mday = below(m, 2) ? 1 + (int)below(m, 31) : (int)around(m, 30, 1);
    } while (!birthday_join(b, &value));
    return value;
}

static int64_t random_trait(struct formula_model *m, const struct schema_trait *t, bool is_extreme)
{
    bool is_lat = strcmp(t->name, "lat") == 0;
    if (t->is_birthday && below(m, 4) == 0)
        return random_reserved(m);
    if (t->type == TRAIT_DATE) /* 11016 is 29 February 2000 */
        return is_extreme && below(m, 4) == 0 ? around(m, 1106867, 1826029)
               : below(m, 3)                  ? around(m, 15000, 6000)
                                              : around(m, 11016, 1);
    if (!is_lat && strcmp(t->name, "lon") != 0)
        return random_number(m, t->type == TRAIT_NUMBER ? DECIMAL_ONE : 1, is_extreme);
    if (is_extreme)
        return below(m, 2) ? around(m, 0, is_lat ? 95000000 : 190000000)
                           : around(m, (is_lat ? 90000000 : 180000000) * around(m, 0, 1), 2);
    return around(m, is_lat ? 31230000 : 121470000, below(m, 3) ? 60000 : 20);
}

static void give_traits(struct formula_model *m, struct person *p, bool is_extreme)
{
    for (size_t i = 0; i < PERSON_TRAITS; i++) {
        const struct schema_trait *t = &m->rig.schema->traits[i];
        if (below(m, 5) == 0) {
            p->traits[i] = t->type == TRAIT_COUNTER ? value_of_whole(0) : NO_VALUE;
        } else if (trait_is_text(t->type)) {
            const char *text = ONE_OF(m, "a", "b", "gold", "上海");
            p->traits[i] = value_of_text(bytes_of_str(text));
            rig_value(&m->rig, p->id, t->name, text, true);
        } else {
            int64_t n = random_trait(m, t, is_extreme);
            p->traits[i] = t->type == TRAIT_NUMBER ? value_of_millionths(n) : value_of_whole(n);
            rig_number(&m->rig, p->id, t->name, n, true);
        }
    }
}

/* They come in the order of their days. */
static void give_orders(struct formula_model *m, struct person *p, bool is_extreme)
{
    p->n_orders = below(m, PERSON_ORDERS + 1);
    for (size_t i = 0; i < p->n_orders; i++) {
        int32_t day = p->orders[i].day = RIG_TODAY - 60 + (int32_t)(20 * i + below(m, 21));
        p->orders[i].amount = is_extreme ? random_number(m, DECIMAL_ONE, true) / 4
                                         : random_number(m, 100, false) * (DECIMAL_ONE / 100);
        rig_order(&m->rig, p->id, day, 1, p->orders[i].amount, ONE_OF(m, "a", "c", NULL), NULL);
        for (int last = i > 0; last < 2; last++)
            index_apply(m->rig.ix, &(struct index_op){.kind = last ? INDEX_LAST : INDEX_FIRST,
                                                      .member = p->id,
                                                      .name = m->rig.schema->events[0].id,
                                                      .number = day,
                                                      .second = day * INT64_C(86400) + 60,
                                                      .on = true});
    }
}

int formula_model_setup(void **state)
{
    struct formula_model *m = *state = calloc(1, sizeof *m);
    if (!m || cluster_config_parse("test.yml", bytes_of_str(YAML), &m->rig.config, &m->rig.err))
        return -1;
    m->rig.schema = &m->rig.config->schema;
    m->rng = rng_of_seed(32);
    m->today = RIG_TODAY;
    rig_renew(&m->rig);
    for (one_id id = 1; id <= CHUNK_SIZE + PEOPLE / 4; id++)
        rig_add(&m->rig, id);
    for (uint32_t i = 0; i < PEOPLE; i++) {
        struct person *p = &m->people[i];
        p->ordinal = i < PEOPLE / 2 ? i : CHUNK_SIZE - PEOPLE * 3 / 4 + i;
        p->id = p->ordinal + 1;
        p->is_vip = below(m, 2);
        rig_tag(&m->rig, p->id, "known", true);
        rig_tag(&m->rig, p->id, "vip", p->is_vip);
        give_traits(m, p, p->ordinal >= CHUNK_SIZE);
        give_orders(m, p, p->ordinal >= CHUNK_SIZE);
    }
    rig_publish(&m->rig);
    return 0;
}

int formula_model_teardown(void **state)
{
    return rig_teardown(state); /* the rig is the model's first member */
}

/* --- texts --- */

const char *formula_model_text(struct formula_model *m, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    size_t size = (size_t)vsnprintf(NULL, 0, format, args) + 1;
    va_end(args);
    char *text = arena_alloc(&m->rig.arena, size);
    va_start(args, format);
    (void)vsnprintf(text, size, format, args);
    va_end(args);
    return text;
}

static const struct measure *find_computed(const void *ctx, struct bytes name)
{
    const struct formula_model *m = ctx;
    for (size_t i = 0; i < m->n_computed; i++) {
        if (bytes_equal(name, bytes_of_str(m->computed[i].name)))
            return m->computed[i].definition;
    }
    return NULL;
}

static const struct measure *try_parse(struct formula_model *m, const char *text)
{
    const struct expr_scope scope = {m->rig.schema, find_computed, m, NULL, false};
    struct measure *out = NULL;
    return measure_parse(bytes_of_str(text), &scope, &m->rig.arena, &out, &m->rig.err) ? NULL : out;
}

const struct measure *formula_model_parse(struct formula_model *m, const char *text)
{
    const struct measure *parsed = try_parse(m, text);
    if (!parsed)
        fail_msg("%s: %s", text, m->rig.err.msg);
    return parsed;
}

void formula_model_define(struct formula_model *m, const char *name, const char *text)
{
    const struct computed c = {name, formula_model_parse(m, text)};
    m->computed[m->n_computed++] = c;
}

/* A computed trait of formula_model_define_random, if it is defined yet. */
static const char *computed_or(struct formula_model *m, size_t place, const char *other)
{
    return place < m->n_computed ? TEXT(m, "(%s)", m->computed[place].name) : other;
}

static const char *random_constant(struct formula_model *m)
{
    return ONE_OF(m, "0", "1", "2", "3", "-1", "0.5", "2.5", "-0.000001", "1000", "0.333333", "7",
                  "9000000000000", "-9000000000000");
}

static const char *random_date(struct formula_model *m, int depth);

static const char *random_window(struct formula_model *m, int depth)
{
    if (below(m, 4) == 0)
        return TEXT(m, "after %s + %s", ONE_OF(m, "first(order)", "last(order where category = a)"),
                    ONE_OF(m, "7d", "30d"));
    const char *from =
        ONE_OF(m, "first(order) + 1d", "first(order) - points", random_date(m, depth));
    return TEXT(m, "(%s)..%s", from,
                ONE_OF(m, "first(order) + 30d", "last(order) + growth", random_date(m, depth)));
}

static const char *random_date(struct formula_model *m, int depth)
{
    switch (below(m, depth > 0 ? 8 : 3)) {
    case 0:
    case 1:
        return ONE_OF(m, "birth", "joined", "last(order, 50d)", "first(order where category = a)");
    case 2:
        return ONE_OF(m, "birth", "today", "30d ago", "2000-02-29", "(last(order) at 25d ago)");
    case 3:
        return TEXT(m, "(%s %s)", random_date(m, depth - 1), ONE_OF(m, "+ 7d", "- 36000d"));
    case 4:
        return TEXT(m, "%s_of(%s)", ONE_OF(m, "week", "month", "quarter"),
                    random_date(m, depth - 1));
    case 5:
        return TEXT(m, "%s(order, %s)", ONE_OF(m, "first", "last"), random_window(m, depth - 1));
    default:
        return TEXT(m, "%s(%s, %s)", ONE_OF(m, "least", "greatest", "coalesce"),
                    random_date(m, depth - 1), random_date(m, depth - 1));
    }
}

static const char *random_distance(struct formula_model *m)
{
    return TEXT(m, "distance(%s)",
                ONE_OF(m, "lat, lon, 31.23, 121.47", "31.23, 121.47, lat, lon",
                       "lat, lon, -90, 180", "lat, lon, 0, -180", "lat, lon, lat / 3, rate"));
}

static const char *random_numeric(struct formula_model *m, int depth)
{
    switch (below(m, depth > 0 ? 15 : 4)) {
    case 0:
        return random_constant(m);
    case 1:
        return ONE_OF(m, "score", "rate", "points", "growth");
    case 2:
        return ONE_OF(m, "count(order, 30d)", "sum(order.amount, 30d)", "sum(order.amount)",
                      "days(order)", "count(order where category = a)", "bucket(\"x\")",
                      "avg(order.amount)", "(count(order, 20d) at 20d ago)");
    case 3:
        return computed_or(m, below(m, 2), "score");
    case 4:
        return TEXT(m, "%s(%s)", ONE_OF(m, "abs", "floor", "chance", "-"),
                    random_numeric(m, depth - 1));
    case 5:
        return TEXT(m, "%s(%s, %s, %s)", ONE_OF(m, "least", "greatest", "coalesce"),
                    random_numeric(m, depth - 1), random_numeric(m, depth - 1),
                    random_numeric(m, 0));
    case 6:
        return TEXT(m, "%s(%s)", ONE_OF(m, "year", "month", "day", "anniversary", "age"),
                    random_date(m, depth - 1));
    case 7:
        return TEXT(m, "(case %s: %s, %s: %s%s)", formula_model_random_condition(m, depth - 1),
                    random_numeric(m, depth - 1), formula_model_random_condition(m, 0),
                    random_numeric(m, 0), ONE_OF(m, "", ", else 1.5", ", else points"));
    case 8:
        return below(m, 2) ? random_distance(m)
                           : TEXT(m, "(%s - %s)", random_date(m, depth - 1), random_date(m, 0));
    case 9:
        return TEXT(m, "%s, %s)", ONE_OF(m, "count(order", "avg(order.amount", "days(order"),
                    random_window(m, depth - 1));
    default:
        return TEXT(m, "(%s %s %s)", random_numeric(m, depth - 1), ONE_OF(m, "+", "-", "*", "/"),
                    random_numeric(m, depth - 1));
    }
}

static const char *random_label(struct formula_model *m)
{
    return ONE_OF(m, "\"a\"", "\"b\"", "\"c\"", "\"gold\"", "\"none\"", "\"上海\"");
}

static const char *random_text(struct formula_model *m, int depth)
{
    switch (below(m, depth > 0 ? 5 : 2)) {
    case 0:
        return ONE_OF(m, "coalesce(city, nickname)", "top(order.category)",
                      "coalesce(nickname, level)");
    case 1:
        return ONE_OF(m, computed_or(m, 2, "top(order.category)"),
                      computed_or(m, 3, "top(order.category)"),
                      m->n_computed > 2 ? "(stage at 20d ago)" : "top(order.category)");
    case 2:
        return TEXT(m, "coalesce(%s, %s)", random_text(m, depth - 1), random_label(m));
    default:
        return TEXT(m, "(case %s: %s, %s: %s%s)", formula_model_random_condition(m, depth - 1),
                    random_label(m), formula_model_random_condition(m, 0),
                    below(m, 2) ? random_label(m) : random_text(m, depth - 1),
                    ONE_OF(m, "", ", else \"a\""));
    }
}

static const char *random_order(struct formula_model *m)
{
    return ONE_OF(m, "=", "!=", "<", "<=", ">", ">=");
}

static const char *random_condition(struct formula_model *m, int depth)
{
    const char *not = ONE_OF(m, "", "not ");
    switch (below(m, depth > 0 ? 12 : 10)) {
    case 0:
        return ONE_OF(m, "tag(vip)", "count(order, 30d) >= 1", "last(order) > 20d ago",
                      "3 <= points", "2.5 != score", "1 < count(order, 30d)", "birth < 9000d ago");
    case 1:
        return TEXT(m, "%s %s %s", random_date(m, depth), random_order(m), random_date(m, depth));
    case 2:
        return TEXT(m, "%s %s %s", random_text(m, depth), ONE_OF(m, "=", "!="),
                    random_text(m, depth));
    case 3:
        return TEXT(m, "%s %sin (%s, %s)", random_text(m, depth), not, random_label(m),
                    random_label(m));
    case 4:
        return TEXT(m, "abs(%s) %sin (1, %s, %s)", random_numeric(m, depth), not,
                    random_constant(m), random_constant(m));
    case 5:
        return TEXT(m, "0 + %s %sbetween %s", random_numeric(m, depth), not,
                    ONE_OF(m, "0.5 and 3", "-1000 and 2.5", "rate and points"));
    case 6:
        return TEXT(m, "%s %s %s", random_distance(m), random_order(m),
                    ONE_OF(m, "0", "0.001", "0.002", "5", "10007.557", "20015.114", "-1"));
    case 7:
    case 8:
    case 9:
        return TEXT(m, "1 * %s %s %s", random_numeric(m, depth), random_order(m),
                    below(m, 2) ? random_constant(m) : random_numeric(m, depth));
    default:
        return TEXT(m, "%s(%s %s %s)", not, formula_model_random_condition(m, depth - 1),
                    ONE_OF(m, "and", "or"), formula_model_random_condition(m, depth - 1));
    }
}

/* The language refuses a label that the other side never gives. */
const char *formula_model_random_condition(struct formula_model *m, int depth)
{
    const char *text;
    do
        text = random_condition(m, depth);
    while (!try_parse(m, text) && strstr(m->rig.err.msg, "unknown label"));
    return text;
}

const char *formula_model_random(struct formula_model *m, int depth)
{
    switch (below(m, 6)) {
    case 0:
        return random_date(m, depth);
    case 1:
        return random_text(m, depth);
    case 2:
        return formula_model_random_condition(m, depth - 1);
    default:
        return random_numeric(m, depth);
    }
}

void formula_model_define_random(struct formula_model *m)
{
    m->n_computed = 0;
    formula_model_define(m, "net", random_numeric(m, 1));
    formula_model_define(m, "ratio", random_numeric(m, 2));
    formula_model_define(m, "stage",
                         "case last(order) > 10d ago: active, count(order, 30d) != 1: b, "
                         "sum(order.amount) >= 2.5: gold, first(order) <= 2024-08-20: a");
    formula_model_define(m, "tier", random_text(m, 1));
}

/* --- the evaluator --- */

struct scene {
    struct formula_model *model;
    const struct person *person;
    struct moment moment;
};

static struct measure_value value_of(const struct scene *s, const struct measure *x);

static struct measure_value trait_of(const struct scene *s, const struct schema_trait *t)
{
    return s->person->traits[t - s->model->rig.schema->traits];
}

static bool orders_hold(const struct scene *s, const struct expr *e)
{
    const struct person *p = s->person;
    int32_t today = s->moment.today;
    int64_t n = 0, found = 0;
    for (size_t i = 0; i < p->n_orders && p->orders[i].day <= today; i++, found++) {
        if (e->window_days && p->orders[i].day <= today - (int32_t)e->window_days)
            continue;
        if (e->kind == EXPR_COUNT || e->kind == EXPR_SUM)
            n += e->kind == EXPR_SUM ? p->orders[i].amount : 1;
        else
            n = p->orders[e->kind == EXPR_FIRST ? 0 : i].day - (e->relative ? today : 0);
    }
    bool is_present = found > 0 || e->kind == EXPR_COUNT || e->kind == EXPR_SUM;
    return is_present && (e->lo <= n && n <= e->hi) != e->negate;
}

/* The model goes by the number itself, and not by what the parser has marked. */
static bool is_reserved(enum measure_type type, const struct measure_value *v)
{
    return type == AS_DATE && v->is_present && birthday_is_reserved((int64_t)v->above);
}

static struct measure_value ordinary_of(const struct scene *s, const struct measure *x)
{
    struct measure_value v = value_of(s, x);
    return is_reserved(x->type, &v) ? NO_VALUE : v;
}

static bool holds(const struct scene *s, const struct expr *e)
{
    struct measure_value v[4];
    for (size_t i = 0; i < e->n_children; i++) {
        if (holds(s, e->children[i]) == (e->kind != EXPR_AND))
            return e->kind == EXPR_OR;
    }
    if (e->n_children > 0)
        return e->kind != EXPR_OR;
    if (e->kind == EXPR_TAG)
        return s->person->is_vip || bytes_equal(e->name, bytes_of_str("known"));
    if (e->kind == EXPR_CONST)
        return e->truth;
    if (e->event)
        return orders_hold(s, e);
    if (e->kind == EXPR_RANGE) {
        v[0] = trait_of(s, e->trait);
        if (e->trait->type == TRAIT_DATE && is_reserved(AS_DATE, v))
            return false;
        return v[0].is_present && (e->lo <= v[0].above && v[0].above <= e->hi) != e->negate;
    }
    assert_int_equal(e->kind, EXPR_COMPARE);
    v[0] = ordinary_of(s, e->subject);
    for (size_t i = 0; i < e->n_others; i++)
        v[i + 1] = ordinary_of(s, e->others[i]);
    return value_passes(e, v, v + 1);
}

static struct measure_value typed(enum measure_type type, int64_t n)
{
    return type == AS_DECIMAL ? value_of_millionths(n) : value_of_whole(n);
}

/* Aggregates have their own tests. */
static struct measure_value events_of(const struct scene *s, const struct measure *x)
{
    struct rig *r = &s->model->rig;
    struct arena_mark mark = arena_mark(&r->arena);
    struct aggregate *a = NULL;
    struct measure_value v = NO_VALUE;
    int64_t n;
    assert_int_equal(aggregate_compile(&r->ix->core, (struct table_versions){0}, x, &s->moment,
                                       &r->arena, &a, NULL),
                     ERR_OK);
    if (aggregate_member(a, s->person->ordinal, &n, &(uint64_t){0}))
        v = x->type == AS_TEXT ? value_of_text(joined_text(aggregate_texts(a), (uint32_t)n))
                               : typed(x->type, n);
    arena_rewind(&r->arena, mark);
    return v;
}

/* The same function, with the person's two days written as dates. */
static struct measure_value own_events_of(const struct scene *s, const struct measure *x)
{
    struct measure_value from = ordinary_of(s, x->operands[0]),
                         to = ordinary_of(s, x->operands[x->n_operands - 1]);
    struct measure dated = *x;
    if (x->n_operands == 1) /* these orders have no seconds */
        to.above = (from.above /= PERIOD_DAY_INSTANTS) + x->events.period.back;
    if (!from.is_present || !to.is_present ||
        s->moment.real_today - from.above >= x->events.event->keep_days)
        return NO_VALUE;
    from.above += x->n_operands == 1;
    dated.events.period =
        (struct period){.kind = PERIOD_DAYS,
                        .from.day = (int32_t)(from.above < INT32_MAX ? from.above : INT32_MAX),
                        .to.day = (int32_t)(to.above < 0           ? 0
                                            : to.above < INT32_MAX ? to.above
                                                                   : INT32_MAX)};
    return events_of(s, &dated);
}

static struct measure_value of_operands(const struct scene *s, const struct measure *x)
{
    struct measure_value v[4];
    struct scene then = *s;
    bool is_of_date = x->kind >= MEASURE_YEAR && x->kind <= MEASURE_AGE;
    bool takes_reserved = is_of_date || x->kind < MEASURE_ADD || x->kind == MEASURE_COALESCE;
    if (x->kind == MEASURE_AT)
        then.moment.today = period_day_at(x->day, &s->moment);
    for (size_t i = 0; i < x->n_operands; i++) {
        if (x->kind != MEASURE_CASE)
            v[i] = (takes_reserved ? value_of : ordinary_of)(&then, x->operands[i]);
        else if (!x->conditions[i] || holds(s, x->conditions[i]))
            return x->operands[i] ? value_of(s, x->operands[i]) : NO_VALUE;
    }
    if (x->kind == MEASURE_CASE || x->n_operands == 0)
        return NO_VALUE;
    if (is_of_date && is_reserved(AS_DATE, v))
        return value_of_birthday(x->kind, v, s->moment.today);
    return x->kind < MEASURE_ADD ? v[0] : value_apply(x->kind, v, x->n_operands, s->moment.today);
}

static struct measure_value value_of(const struct scene *s, const struct measure *x)
{
    if (x->kind == MEASURE_CONSTANT)
        return x->type == AS_TEXT ? value_of_text(x->text) : typed(x->type, x->number);
    if (x->kind == MEASURE_TODAY || x->kind == MEASURE_NOW)
        return value_of_whole(x->number +
                              (x->kind == MEASURE_NOW ? s->moment.now : s->moment.today));
    if (x->kind == MEASURE_TRAIT)
        return trait_of(s, x->trait);
    if (x->kind == MEASURE_LEVEL) {
        wide_t growth = trait_of(s, s->model->rig.schema->level_by).above;
        return value_of_text(bytes_of_str(growth >= 5000 ? "gold"
                                          : growth >= 3  ? "silver"
                                                         : "none"));
    }
    if (x->kind == MEASURE_BUCKET)
        return value_of_whole(value_bucket(hash64(x->text), s->person->id));
    if (x->kind == MEASURE_CONDITION)
        return value_of_whole(holds(s, x->condition));
    if (x->events.period.kind == PERIOD_OWN)
        return own_events_of(s, x);
    return x->kind == MEASURE_EVENTS ? events_of(s, x) : of_operands(s, x);
}

struct measure_value formula_model_value(struct formula_model *m, const struct measure *x,
                                         const struct person *p)
{
    return value_of(&(struct scene){m, p, moment_of(m->today, m->today * INT64_C(86400))}, x);
}
