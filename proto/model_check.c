/* Checks the definition of a prediction or a recommender against a catalogue. */
#include <proto/model.h>

#include <base/arena_must.h>
#include <base/coded.h>
#include <proto/versions.h>
#include <segment/catalogue.h>
#include <segment/row_filter.h>

#include <stdio.h>
#include <stdlib.h>

/* Training also learns from the people as they were this much earlier. */
enum { EARLIER_DAYS = 60 };

struct checking {
    struct expr_scope scope;
    struct arena arena;
    struct error *err;
};

static enum error_code check_consent(struct checking *k, const char *name)
{
    if (!name[0] || schema_consent_by_name(k->scope.schema, bytes_of_str(name)))
        return ERR_OK;
    return error_set(k->err, ERR_UNKNOWN_NAME,
                     CODED(model_unknown_consent, "consent: expected 'none', or a purpose that "
                                                  "cluster.yml declares under 'consents'"));
}

/* --- predictions --- */

/* Takes the added parenthesis out of an error's "column N". */
static void mend_column(struct error *err)
{
    const struct error was = *err;
    char *rest = NULL;
    if (strncmp(was.msg, "column ", strlen("column ")) != 0)
        return;
    const unsigned long column = strtoul(was.msg + strlen("column "), &rest, 10);
    (void)error_set(err, was.code, "column %lu%s", column - (column > 1), rest);
}

/* Parses the text as it is, and as training reads it `days` ago. NULL: it is refused. */
static const struct measure *parse_past(struct checking *k, const char *key, const char *text,
                                        bool is_condition, uint32_t days)
{
    const size_t size = strlen(text) + 32;
    char *moved = arena_must(&k->arena, size);
    struct measure *m = NULL, *past = NULL;
    struct expr *e = NULL;
    (void)snprintf(moved, size, "(%s) at %ud ago", text, days);
    if ((is_condition && expr_parse_in(bytes_of_str(text), &k->scope, &k->arena, &e, k->err)) ||
        measure_parse(bytes_of_str(text), &k->scope, &k->arena, &m, k->err)) {
        (void)error_wrap(k->err, "%s", key);
    } else if (measure_parse(bytes_of_str(moved), &k->scope, &k->arena, &past, k->err)) {
        mend_column(k->err);
        (void)error_wrap(k->err, CODED(model_read_at, "training reads '%s' at %ud ago"), key, days);
    }
    return past ? m : NULL;
}

struct windows {
    uint32_t most_days;
    size_t n;
};

static bool is_term_within(void *ctx, const struct expr *e)
{
    struct windows *w = ctx;
    w->n += e->event != NULL;
    return !e->event || (e->window_days > 0 && e->window_days <= w->most_days);
}

static bool is_measure_within(void *ctx, const struct measure *m)
{
    struct windows *w = ctx;
    const struct period *p = &m->events.period;
    if (m->kind != MEASURE_EVENTS)
        return m->kind != MEASURE_AT;
    w->n++;
    return p->kind == PERIOD_DAYS && p->from.is_relative && p->to.is_relative &&
           p->from.day > -(int32_t)w->most_days;
}

static enum error_code check_prediction(struct checking *k, const Oneid__V1__Prediction *p)
{
    /* The outcome is read `within` after the measures, and the test ends yesterday. */
    const uint32_t outcome_days = p->within_days + EARLIER_DAYS + 1,
                   days = outcome_days + p->within_days;
    struct windows w = {.most_days = p->within_days};
    const struct measure *will = parse_past(k, "will", p->will, true, outcome_days);
    if (!will)
        return k->err->code;
    if (!measure_walk(will, &(struct measure_walk){is_term_within, is_measure_within, &w, true}) ||
        w.n == 0)
        return error_set(k->err, ERR_INVALID,
                         CODED(model_will_window,
                               "will: expected events, each with a window no longer than 'within', "
                               "as in count(order, %ud) >= 1. Earlier days are already known"),
                         p->within_days);
    if (!parse_past(k, "for", p->for_, true, days))
        return k->err->code;
    if (p->n_measures > MODEL_MEASURES_MAX)
        return error_set(k->err, ERR_TOO_LARGE,
                         CODED(model_many_measures, "measures: a prediction takes at most %d"),
                         MODEL_MEASURES_MAX);
    for (size_t i = 0; i < p->n_measures; i++) {
        char key[32];
        (void)snprintf(key, sizeof key, "measures[%zu]", i);
        const struct measure *m = parse_past(k, key, p->measures[i], false, days);
        if (!m)
            return k->err->code;
        if (m->type != AS_WHOLE && m->type != AS_DECIMAL)
            return error_set(
                k->err, ERR_INVALID,
                CODED(model_measure_type, "'%s' gives no number; write one like count(order, 30d)"),
                key);
    }
    return check_consent(k, p->consent);
}

/* --- recommenders --- */

static enum error_code check_where(struct checking *k, const struct schema_field *of,
                                   const char *text)
{
    struct row_filter filter;
    if (!text[0])
        return ERR_OK;
    if (!of->table)
        return error_set(k->err, ERR_INVALID,
                         CODED(model_where_table,
                               "the products have no table; list the field of 'of' under the "
                               "'for' of a table in cluster.yml"));
    return row_filter_parse(bytes_of_str(text), k->scope.schema, of->table, &k->arena, &filter,
                            k->err);
}

static enum error_code check_recommender(struct checking *k, const Oneid__V1__Recommender *r)
{
    struct expr_field of;
    if (expr_parse_field(bytes_of_str(r->of), k->scope.schema, &k->arena, &of, k->err) != ERR_OK)
        return error_wrap(k->err, "of");
    if (of.window_days || of.join.table || of.field->is_derived || of.event->reversal ||
        !period_history_days(of.event))
        return error_set(k->err, ERR_INVALID,
                         CODED(model_of,
                               "of: expected a field such as order.line.sku, sent with an "
                               "event that has history_days in cluster.yml"));
    if (check_where(k, of.field, r->where) != ERR_OK)
        return error_wrap(k->err, "where");
    for (size_t i = 0; i < r->n_lists; i++) {
        if (check_where(k, of.field, r->lists[i]->where) != ERR_OK)
            return error_wrap(k->err, "lists.%s.where", r->lists[i]->name);
    }
    return check_consent(k, r->consent);
}

enum error_code model_check(const Oneid__V1__Model *m, const struct catalogue *c, struct error *err)
{
    struct checking k = {.scope = catalogue_scope(c, catalogue_schema(c)), .err = err};
    const enum error_code rc =
        m->prediction ? check_prediction(&k, m->prediction) : check_recommender(&k, m->recommender);
    arena_close(&k.arena);
    return rc;
}

uint64_t model_version(const Oneid__V1__Model *m)
{
    if (!m)
        return 0;
    const Oneid__V1__Model definition = {GENERATED(model), .prediction = m->prediction,
                                         .recommender = m->recommender};
    struct buf packed = {0};
    generated_pack(&definition.base, &packed);
    const uint64_t version = version_of(buf_bytes(&packed));
    buf_free(&packed);
    return version;
}

bool model_has_same_meaning(const Oneid__V1__Model *a, const Oneid__V1__Model *b)
{
    const Oneid__V1__Prediction *p = a->prediction, *q = b->prediction;
    if (!p)
        return strcmp(a->recommender->of, b->recommender->of) == 0 &&
               strcmp(a->recommender->consent, b->recommender->consent) == 0;
    return p->within_days == q->within_days && strcmp(p->will, q->will) == 0 &&
           strcmp(p->for_, q->for_) == 0 && strcmp(p->consent, q->consent) == 0;
}
