#include "blend_internal.h"
#include "training.h"

#include <base/alloc.h>
#include <base/arena_must.h>
#include <base/iso_time.h>
#include <base/order.h>
#include <exporter/exporter.h>
#include <oneid/report.h>
#include <segment/expr.h>

#include <stdlib.h>

enum { EXPORTS_MAX = 3, TEXT_MAX = 512 };
#define SAMPLE "bucket(\"recommender\")"

/* `*r` stays NULL if the cluster refuses the report: the schema does not keep what it needs, or it
 * has too many groups. */
static enum error_code ask_report(const struct sales *s, const char *expr,
                                  const struct oneid_report_query *q, const char *stage,
                                  struct oneid_result **r, struct error *err)
{
    struct oneid_result *got = NULL;
    enum error_code rc = training_query(
        s->t, oneid_report(s->t->client, expr, q, TRAINING_QUERY_MS), stage, 50, &got, err);
    if (!rc && oneid_result_is_partial(got))
        rc = error_set(err, ERR_UNAVAILABLE,
                       CODED(shards_too_late, "not every shard answered within the deadline"));
    *r = rc ? NULL : oneid_result_copy(got);
    oneid_result_free(got);
    return rc == ERR_INVALID || rc == ERR_SYNTAX ? ERR_OK : rc;
}

/* One buyer in a hundred shows how many pairs of buyer and product all of them have. */
static enum error_code size_sample(struct sales *s, struct error *err)
{
    const Oneid__V1__Recommender *def = s->t->model->recommender;
    char expr[TEXT_MAX] = SAMPLE " < 1", measure[TEXT_MAX];
    if (def->consent[0])
        (void)snprintf(expr, sizeof expr, SAMPLE " < 1 and consent(%s)", def->consent);
    (void)snprintf(measure, sizeof measure, "sum(distinct(%s, %ud))", def->of,
                   (unsigned)min_u64(s->event->keep_days, SCORE_DAYS));
    const struct oneid_report_query q = {.size = sizeof q, .measures = measure};
    struct oneid_result *r = NULL;
    if (ask_report(s, expr, &q, "sample", &r, err) != ERR_OK)
        return err->code;
    const struct oneid_table *table = r ? oneid_result_table(r) : NULL;
    int64_t pairs = table && table->n_rows ? table->rows[0]->values->integer : 0;
    s->percent = (unsigned)min_i64(max_i64(NEIGHBOURS_PAIRS_MAX / max_i64(pairs, 1), 1), 100);
    oneid_result_free(r);
    return ERR_OK;
}

/* --- the export --- */

static struct oneid_client *client_of(void *ctx)
{
    return ((struct sales *)ctx)->t->client;
}

static void on_item(void *ctx, uint64_t person, const struct oneid_history_item *item)
{
    struct sales *s = ctx;
    int32_t day = clock_day_of_ms(item->ts_ms);
    if (day < s->first_day || day > s->t->today)
        return;
    score_reset(&s->item);
    s->left_out += score_take_item(&s->item, item, s->field, s->of != s->event);
    for (size_t i = 0; i < s->item.n_purchases && !s->stop.code; i++)
        (void)purchases_add(&s->purchases, person, s->item.purchases[i].key, day, &s->stop);
}

/* A listing does not tell how long it will be. */
static enum error_code count_buyers(const struct sales *s, const char *expr, uint64_t *n,
                                    struct error *err)
{
    struct oneid_result *r = NULL;
    enum error_code rc = training_query(s->t, oneid_count(s->t->client, expr, TRAINING_QUERY_MS),
                                        "export", 0, &r, err);
    const struct oneid_totals *totals = rc ? NULL : oneid_result_totals(r);
    *n = totals ? totals->count : 0;
    oneid_result_free(r);
    return rc;
}

static void drive(struct sales *s, struct exporter *x, const struct audited_job *job,
                  uint64_t buyers)
{
    const struct exporter_progress *p = exporter_progress(x);
    struct buf head = {0};
    while (exporter_step(x, &head) != EXPORTER_ENDED) {
        if (s->stop.code || training_progress(s->t, "export", p->people, buyers, &s->stop))
            exporter_cancel(x);
        (void)oneid_poll(s->t->client, TRAINING_POLL_MS);
    }
    if (!s->stop.code && p->code != ONEID_OK)
        (void)training_fail(p->code, p->text, &s->stop);
    if (job->has_begun)
        oneid_result_free(oneid_wait(audited_end(s->t->client, job, p->people, !s->stop.code)));
    buf_free(&head);
    score_close(&s->item);
}

static enum error_code export_once(struct sales *s, struct error *err)
{
    const char *consent = s->t->model->recommender->consent;
    char expr[TEXT_MAX];
    int n = snprintf(expr, sizeof expr, SAMPLE " < %u", s->percent);
    if (!s->event->has_only_rows)
        (void)snprintf(expr + n, sizeof expr - (size_t)n, " and last(\"%s\") >= %s", s->event->name,
                       iso_time_date(s->first_day).text);
    struct export_plan plan = {0};
    struct audited_job job = audited_job_of_export(NULL, 0);
    struct exporter_options o = {.expr = expr,
                                 .event = s->event->name,
                                 .plan = &plan,
                                 .schema = s->t->schema,
                                 .job = &job,
                                 .client = client_of,
                                 .on_item = on_item,
                                 .ctx = s};
    struct exporter *x = NULL;
    uint64_t buyers = 0;
    s->left_out = 0;
    s->stop.code = ERR_OK;
    purchases_close(&s->purchases);
    if (export_set_consent(&plan, consent[0] ? consent : NULL, &o.expr, &s->t->arena, err) ||
        count_buyers(s, o.expr, &buyers, err) || purchases_open(&s->purchases, err) ||
        exporter_open(&o, &x, err))
        return err->code;
    drive(s, x, &job, buyers);
    exporter_close(x);
    *err = s->stop;
    return err->code ? err->code : purchases_flush(&s->purchases, err);
}

enum error_code sales_read(struct sales *s, struct error *err)
{
    struct training *t = s->t;
    struct expr_field of;
    if (expr_parse_field(bytes_of_str(t->model->recommender->of), t->schema, &t->arena, &of, err))
        return error_wrap(err, "of");
    s->of = of.event;
    s->field = of.field->name;
    s->event = s->of->parent ? schema_event_by_id(t->schema, s->of->parent) : s->of;
    if (size_sample(s, err) != ERR_OK)
        return err->code;
    enum error_code rc = ERR_TOO_OLD; /* a listing is lost with its leader, or in a split */
    for (int i = 0; i < EXPORTS_MAX && rc == ERR_TOO_OLD; i++)
        rc = export_once(s, err);
    return rc;
}

/* --- best sellers --- */

struct seller {
    struct bytes key;
    uint64_t sold[2]; /* in 30 days, and in the year */
};

static const struct schema_field *quantity_of(const struct sales *s)
{
    const struct schema_field *f = schema_field_by_name(s->of, bytes_of_str("qty"));
    f = f ? f : schema_field_by_name(s->of, bytes_of_str("quantity"));
    return f && f->type == FIELD_NUMBER ? f : NULL;
}

/* A line with a negative quantity is no purchase. No `where` takes "0 or more, or none", so a
 * product gets the greater of two counts: all less the negative lines, and the lines of 0 or more.
 * A refused report clears `*is_counted`. */
static enum error_code drop_returns(struct sales *s, struct oneid_report_query q, bool is_year,
                                    const char *stage, struct seller *all, bool *is_counted,
                                    struct error *err)
{
    char where[TEXT_MAX];
    bool has_returns = *is_counted && quantity_of(s);
    for (int is_sale = 0; is_sale < 2 && has_returns; is_sale++) {
        struct oneid_result *r = NULL;
        (void)snprintf(where, sizeof where, "%s %s 0", quantity_of(s)->name, is_sale ? ">=" : "<");
        q.where = where;
        q.limit = is_sale ? RELATED_BEST_MAX : 0;
        if (ask_report(s, "true", &q, stage, &r, err) != ERR_OK)
            return err->code;
        const struct oneid_table *table = r ? oneid_result_table(r) : NULL;
        *is_counted = table != NULL;
        has_returns = table && table->n_rows > 0;
        for (size_t i = 0; has_returns && i < table->n_rows; i++) {
            const struct oneid_value *v = table->rows[i]->values;
            uint32_t product = purchases_find(&s->purchases, bytes_of(v->text.data, v->text.len));
            if (v->type != ONEID_TEXT || product == UINT32_MAX)
                continue;
            uint64_t *sold = &all[product].sold[is_year], n = (uint64_t)v[1].integer;
            *sold = is_sale ? max_u64(*sold, n) : *sold - min_u64(*sold, n);
        }
        oneid_result_free(r);
    }
    return ERR_OK;
}

/* The sales report includes the people who do not consent. It counts buyers, or lines where there
 * are too many products for that. If it can do neither, the sample's buyers are counted. */
static enum error_code count_sold(struct sales *s, const struct month *m, int32_t last_day,
                                  bool is_year, const char *stage, struct seller *all,
                                  struct error *err)
{
    /* Only the history has quantities. The oldest kept day would be refused after midnight. */
    uint64_t kept =
        min_u64(s->event->keep_days, quantity_of(s) ? s->event->history_days : UINT32_MAX);
    int32_t from = (int32_t)max_i64(m->day + 1 - (is_year ? SCORE_DAYS : MONTH_DAYS),
                                    s->t->today + 2 - (int64_t)kept);
    char during[TEXT_MAX];
    (void)snprintf(during, sizeof during, "%s..%s", iso_time_date(from).text,
                   iso_time_date(last_day).text);
    struct oneid_report_query q = {.size = sizeof q, .limit = RELATED_BEST_MAX, .during = during};
    q.by = s->t->model->recommender->of;
    q.of = s->of->name;
    struct oneid_result *r = NULL;
    for (size_t i = 0; i < 2 && !r && from <= m->day + 1 - MONTH_DAYS; i++) {
        q.measures = q.sort = i == 0 ? "people" : "count";
        if (ask_report(s, "not false", &q, stage, &r, err) != ERR_OK) /* "true" has walk-ins */
            return err->code;
    }
    const struct oneid_table *table = r ? oneid_result_table(r) : NULL;
    for (size_t i = 0; table && i < min_u64(table->n_rows, RELATED_BEST_MAX); i++) {
        const struct oneid_value *v = table->rows[i]->values;
        struct bytes key = bytes_of(v->text.data, v->text.len);
        if (v->type == ONEID_TEXT && related_is_product(key))
            all[purchases_intern(&s->purchases, key)].sold[is_year] = (uint64_t)v[1].integer;
    }
    bool is_counted = table != NULL;
    oneid_result_free(r);
    if (drop_returns(s, q, is_year, stage, all, &is_counted, err) != ERR_OK)
        return err->code;
    s->t->report.blend->lacks_sales_report |= !is_counted;
    for (uint32_t i = 0; !is_counted && i < s->purchases.n_products; i++) {
        struct related_row row;
        bool has_row = neighbours_get(m->neighbours, i, false, &row);
        all[i].sold[is_year] = !has_row ? 0 : is_year ? row.buyers365 : row.buyers30;
    }
    return ERR_OK;
}

static int by_sales(const void *a, const void *b)
{
    const struct seller *x = a, *y = b;
    int order = order_u64(&y->sold[false], &x->sold[false]);
    order = order ? order : order_u64(&y->sold[true], &x->sold[true]);
    return order ? order : bytes_compare(x->key, y->key);
}

enum error_code sales_best(struct sales *s, struct month *m, int32_t last_day, const char *stage,
                           struct error *err)
{
    const struct purchases *p = &s->purchases;
    struct seller *all = zalloc_or_abort((p->n_products + 2 * RELATED_BEST_MAX) * sizeof *all);
    s->t->report.blend->lacks_sales_report = false; /* the last stage's best sellers are served */
    bool failed = count_sold(s, m, last_day, false, stage, all, err) ||
                  count_sold(s, m, last_day, true, stage, all, err);
    size_t n = 0;
    for (uint32_t i = 0; i < p->n_products; i++) {
        all[i].key = p->keys[i];
        if (all[i].sold[false] > 0 || all[i].sold[true] > 0)
            all[n++] = all[i];
    }
    qsort(all, n, sizeof *all, by_sales);
    struct related_link *best = arena_must_zero(&s->t->arena, RELATED_BEST_MAX * sizeof *best);
    for (m->best = best; m->n_best < min_u64(n, RELATED_BEST_MAX); m->n_best++)
        best[m->n_best].key = all[m->n_best].key;
    free(all);
    return failed ? err->code : ERR_OK;
}
