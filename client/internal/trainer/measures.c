#include "measures.h"

#include <base/arena_must.h>
#include <segment/measure.h>

#include <stdarg.h>
#include <stdio.h>

/* A field of an export has 1,024 bytes, and `at` takes some. */
enum { EXPRESSION_MAX = 1000 };

/* A capital letter of a formula stands for a function of the events in the window. */
static const char LETTERS[] = "CDFLS";
static const enum events_fold FOLDS[] = {FOLD_COUNT, FOLD_DAYS, FOLD_FIRST, FOLD_LAST, FOLD_SUM};

static const struct standard {
    const char *name, *formula;
    int32_t days; /* 0: the longest window that add_standards finds */
} STANDARDS[] = {
    {"days_since_last", "today - L", 0},
    {"days_since_first", "today - F", 0},
    {"days_30", "D", 30},
    {"days_90", "D", 90},
    {"days_180", "D", 180},
    {"days_365", "D", 365},
    {"count_365", "C", 365},
    {"spend_90", "S", 90},
    {"spend_365", "S", 365},
    {"spend_per_day", "S / D", 0},
    {"usual_gap", "(L - F) / (D - 1)", 0},
    {"lateness", "(today - L) * (D - 1) / (L - F)", 0},
};

struct choice {
    struct expr_scope scope;
    uint32_t days_ago;
    struct arena *arena;
    struct measures *out;
};

char *measures_text(struct arena *arena, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    size_t size = (size_t)vsnprintf(NULL, 0, fmt, args) + 1;
    va_end(args);
    char *text = arena_must(arena, size);
    va_start(args, fmt);
    (void)vsnprintf(text, size, fmt, args);
    va_end(args);
    return text;
}

char *measures_text_at(const char *text, uint32_t days_ago, struct arena *arena)
{
    return measures_text(arena, "(%s) at %ud ago", text, days_ago);
}

static bool note(struct measures_item *item, size_t terms, bool has_event, int32_t window)
{
    item->terms += terms;
    if (has_event && (window <= 0 || window > item->days))
        item->days = window > 0 ? window : INT32_MAX;
    return true;
}

static bool survey_term(void *ctx, const struct expr *e)
{
    return note(ctx, e->n_children ? 0 : 1 + e->n_wheres, e->event, (int32_t)e->window_days);
}

static bool survey_measure(void *ctx, const struct measure *m)
{
    const struct period_day *from = &m->events.period.from;
    return note(ctx, 1 + m->events.n_wheres, m->events.event,
                from->is_relative ? 1 - from->day : 0);
}

enum error_code measures_survey(const struct schema *schema, struct measures_item *item,
                                struct error *err)
{
    struct arena arena = {0};
    struct measure *m = NULL;
    struct expr_scope scope = {.schema = schema};
    enum error_code rc = measure_parse(bytes_of_str(item->expression), &scope, &arena, &m, err);
    if (!rc)
        (void)measure_walk(m, &(struct measure_walk){survey_term, survey_measure, item, false});
    arena_close(&arena);
    return rc;
}

/* Adds the measure unless it is there already. It fails if the schema does not keep its days. */
static enum error_code add(struct choice *c, char *name, char *expression, struct error *err)
{
    struct measures *out = c->out;
    for (size_t i = 0; i < out->n; i++) {
        if (strcmp(out->items[i].expression, expression) == 0)
            return ERR_OK;
    }
    if (strlen(expression) > EXPRESSION_MAX)
        return error_set(err, ERR_TOO_LARGE,
                         CODED(prediction_long_text, "the text has over %d bytes: shorten it"),
                         EXPRESSION_MAX);
    struct measures_item past = {.expression = measures_text_at(expression, c->days_ago, c->arena)};
    enum error_code rc = measures_survey(c->scope.schema, &past, err);
    if (!rc && out->n < MEASURES_MAX)
        out->items[out->n++] = (struct measures_item){name, expression, past.terms - 1, past.days};
    return rc;
}

/* `of` has the event, its conditions, and the field to sum. */
static char *write_formula(const char *formula, const struct measure_events *of, int32_t days,
                           struct arena *arena)
{
    struct buf text = {0};
    for (const char *at = formula; *at; at++) {
        const char *letter = strchr(LETTERS, *at);
        if (!letter) {
            buf_put(&text, at, 1);
            continue;
        }
        struct measure m = {.kind = MEASURE_EVENTS, .events = *of};
        m.events.fold = FOLDS[letter - LETTERS];
        m.events.field = m.events.fold == FOLD_SUM ? of->field : NULL;
        m.events.period =
            (struct period){.kind = PERIOD_DAYS, .from = {true, 1 - days}, .to = {true, 0}};
        measure_format(&m, &text);
    }
    char *expression = measures_text(arena, "%.*s", (int)text.len, (const char *)text.data);
    buf_free(&text);
    return expression;
}

static void add_standards(struct choice *c, const char *prefix, struct measure_events of)
{
    if (!of.field)
        of.field = schema_indexed_field_by_name(of.event, bytes_of_str("amount"));
    /* If `for` takes people who have been silent for over a year, the measures must reach them. */
    int32_t kept = (int32_t)of.event->keep_days - (int32_t)c->days_ago;
    int32_t reach = c->out->for_.days < kept ? c->out->for_.days : kept;
    const int32_t windows[] = {reach > 365 ? reach : 365, 365, 180, 90, 30};
    for (size_t i = 0; i < sizeof STANDARDS / sizeof *STANDARDS; i++) {
        const struct standard *s = &STANDARDS[i];
        char *name = measures_text(c->arena, "%s%s", prefix, s->name);
        bool is_done = !of.field && strchr(s->formula, 'S');
        for (size_t w = 0; !is_done && w < sizeof windows / sizeof *windows; w++) {
            char *text = write_formula(s->formula, &of, s->days ? s->days : windows[w], c->arena);
            is_done = add(c, name, text, &(struct error){0}) == ERR_OK || s->days;
        }
    }
}

/* The walk over `will` ends at the first events that give a new measure. */
static bool on_target_measure(void *ctx, const struct measure *m)
{
    struct choice *c = ctx;
    const struct measure_events *e = &m->events;
    size_t before = c->out->n;
    if (e->event)
        add_standards(c, "target_",
                      (struct measure_events){.event = e->event,
                                              .field = e->fold == FOLD_SUM ? e->field : NULL,
                                              .wheres = e->wheres,
                                              .n_wheres = e->n_wheres});
    return c->out->n == before;
}

static bool on_target_term(void *ctx, const struct expr *e)
{
    struct measure m = {
        .events = {FOLD_SUM, e->event, e->field, .wheres = e->wheres, .n_wheres = e->n_wheres}};
    return on_target_measure(ctx, &m);
}

static enum error_code write_out(struct choice *c, const char *text, char **out, struct error *err)
{
    struct measure *m = NULL;
    struct buf full = {0};
    enum error_code rc = measure_parse(bytes_of_str(text), &c->scope, c->arena, &m, err);
    if (rc)
        return rc;
    measure_format_full(m, &full);
    bool is_bare = m->kind == MEASURE_EVENTS || m->kind >= MEASURE_ADD;
    *out = measures_text(c->arena, is_bare ? "%.*s" : "(%.*s)", (int)full.len, (char *)full.data);
    buf_free(&full);
    return ERR_OK;
}

static bool is_valid(const struct schema *schema, char *text)
{
    return !measures_survey(schema, &(struct measures_item){.expression = text},
                            &(struct error){0});
}

const char *measures_known(const struct schema *schema, uint32_t days_ago, struct arena *arena)
{
    const char *any = "false";
    for (size_t i = 0; i < schema->n_events; i++) {
        struct measure_events of = {.event = &schema->events[i]};
        int32_t kept = (int32_t)of.event->keep_days - (int32_t)days_ago;
        /* Some events, such as those of coupons, have no first day. */
        char *ways[] = {measures_text(arena, "first(\"%s\") <= %ud ago", of.event->name, days_ago),
                        measures_text_at(write_formula("C >= 1", &of, kept > 1 ? kept : 1, arena),
                                         days_ago, arena)};
        for (size_t w = 0; w < sizeof ways / sizeof *ways; w++) {
            if (is_valid(schema, ways[w])) {
                any = measures_text(arena, "%s or %s", any, ways[w]);
                break;
            }
        }
    }
    return any;
}

/* The entries since that day differ from the net amount since then by just the changes of earlier
 * orders. Without entries, a refund or a void counts unless a later order could be its own. */
const char *measures_changed(const struct schema *schema, const struct measures *all,
                             uint32_t days_ago, struct arena *arena)
{
    const char *any = "false";
    for (size_t i = 0; i < schema->n_events; i++) {
        const char *e = schema->events[i].name;
        bool is_read = strstr(all->for_.expression, e);
        for (size_t m = 0; m < all->n; m++)
            is_read |= strstr(all->items[m].expression, e) != NULL;
        char *reversed =
            measures_text(arena, "last(\"%s\".refund) > %ud ago or last(\"%s\".void) > %ud ago", e,
                          days_ago, e, days_ago);
        /* Entries alone would also differ for an old order that has arrived late. */
        char *exact =
            measures_text(arena,
                          "(%s) and (sum(\"%s\".entry.amount, %ud) != sum(\"%s\".amount, %ud) or "
                          "sum(\"%s\".refund.amount, %ud) + sum(\"%s\".void.amount, %ud) = 0)",
                          reversed, e, days_ago, e, days_ago, e, days_ago, e, days_ago);
        char *alone =
            measures_text(arena, "(%s) and not (last(\"%s\") > %ud ago)", reversed, e, days_ago);
        if (is_read && is_valid(schema, alone))
            any = measures_text(arena, "%s or %s", any, is_valid(schema, exact) ? exact : alone);
    }
    return any;
}

enum error_code measures_choose(const Oneid__V1__Prediction *d, struct expr_scope scope,
                                uint32_t days_ago, struct arena *arena, struct measures *out,
                                struct error *err)
{
    struct choice c = {scope, days_ago, arena, out};
    struct measure *will = NULL;
    *out = (struct measures){0};
    if (measure_parse(bytes_of_str(d->will), &scope, arena, &will, err))
        return error_wrap(err, "will");
    if (write_out(&c, d->for_, &out->for_.expression, err) ||
        measures_survey(scope.schema, &out->for_, err))
        return error_wrap(err, "for");
    const struct schema_event *order = schema_event_by_name(scope.schema, bytes_of_str("order"));
    if (order)
        add_standards(&c, "", (struct measure_events){.event = order});
    (void)measure_walk(will, &(struct measure_walk){on_target_term, on_target_measure, &c, true});
    for (size_t i = 0; i < d->n_measures; i++) {
        char *text = NULL;
        if (write_out(&c, d->measures[i], &text, err) ||
            add(&c, measures_text(arena, "own_%zu", i + 1), text, err))
            return error_wrap(err, "measures[%zu]", i);
    }
    if (out->n > 0)
        return ERR_OK;
    return error_set(err, ERR_INVALID,
                     CODED(prediction_no_measures,
                           "there is nothing to learn from: give the event of 'will' the metric "
                           "count and keep_days: %u or more, or add 'measures'"),
                     days_ago + 30);
}
