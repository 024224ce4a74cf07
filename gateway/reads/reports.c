/* Reports, top lists, daily sizes and daily activity, as JSON or CSV. */
#include "named.h"

#include <formats/segments.h>
#include <formats/table.h>
#include <formats/value_names.h>
#include <reads/reads.h>
#include <base/coded.h>

#include <inttypes.h>

#define FORM "format, raw, excel, bom, encoding"
#define COMMON "sort, ascending, limit, names, " FORM

static void write_json(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    table_emit(e, oneid_result_table(r), r, a->names);
}

/* CSV has no place to say that it is partial. */
static void answer_csv(struct ask *a, const struct oneid_result *r)
{
    const struct export_plan *plan = a->ctx;
    struct buf text = {0};
    char number[24];
    if (oneid_result_is_partial(r)) {
        exchange_fail_call(a->x, ONEID_ERR_UNAVAILABLE,
                           CODED(shards_too_late, "not every shard answered within the deadline"));
        return;
    }
    (void)snprintf(number, sizeof number, "%" PRIu64, result_totals(r).in_flight_merges);
    exchange_add_header(a->x, "Oneid-In-Flight-Merges", number);
    ask_add_notes(a, r);
    struct oneid_table table = table_with_heads(r);
    value_names_add_columns(a->names, &table);
    table_write_csv(&text, plan, &table);
    exchange_write(a->x, buf_bytes(&text));
    buf_free(&text);
    exchange_send(a->x, 200,
                  plan->is_gbk ? "text/csv; charset=gb18030" : "text/csv; charset=utf-8");
}

/* NULL: ENDS the exchange. */
static struct ask *choose_form(struct ask *a)
{
    struct exchange *x = a->x;
    const struct query *q = &a->query;
    struct error err;
    struct export_plan *plan = exchange_alloc(x, sizeof *plan);
    struct export_form form = {q->format, q->encoding, q->raw, q->excel, q->bom};
    enum table_format format = TABLE_JSON;
    if (table_set_form(plan, &form, &format, &err) != ERR_OK) {
        exchange_fail(x, 400, "invalid", "%s", err.msg);
        return NULL;
    }
    a->ctx = plan;
    a->delay = format == TABLE_CSV ? answer_csv : NULL;
    named_prepare(a);
    return a;
}

/* NULL: ENDS the exchange. */
static struct ask *begin_table(struct exchange *x, const char *allowed)
{
    struct ask *a = ask_begin(x, allowed);
    return a && ask_require(a, "expr", a->query.expr) ? choose_form(a) : NULL;
}

static const char *joined(struct exchange *x, const struct names *list)
{
    size_t size = 1;
    for (size_t i = 0; i < list->n; i++)
        size += strlen(", ") + strlen(list->names[i]);
    char *text = exchange_alloc(x, size);
    for (size_t i = 0, at = 0; i < list->n; i++)
        at += (size_t)snprintf(text + at, size - at, "%s%s", i ? ", " : "", list->names[i]);
    return text;
}

void reads_report(struct exchange *x)
{
    struct ask *a = begin_table(x, "expr, by, measure, of, during, where, walk_ins, " COMMON);
    if (!a)
        return;
    const struct query *q = &a->query;
    if (q->of && !q->walk_ins && query_is_given(q, "walk_ins") && strcmp(q->expr, "true") == 0) {
        exchange_fail(x, 400, "invalid",
                      CODED(walk_ins_false, "walk_ins: they count in a report of all members' "
                                            "events; remove it, and group by walk_in"));
        return;
    }
    struct oneid_report_query query = {.size = sizeof query,
                                       .limit = q->limit,
                                       .ascending = q->ascending,
                                       .by = joined(x, &q->by),
                                       .measures = joined(x, &q->measure),
                                       .sort = q->sort,
                                       .of = q->of,
                                       .during = q->during,
                                       .where = q->where,
                                       .walk_ins = q->walk_ins};
    ask_call(a, oneid_report(exchange_client(x), q->expr, &query, 0), write_json);
}

void reads_top(struct exchange *x)
{
    struct ask *a = begin_table(x, "expr, fields, " COMMON);
    if (!a || !ask_require(a, "sort", a->query.sort))
        return;
    const struct query *q = &a->query;
    struct oneid_top_query query = {.size = sizeof query,
                                    .limit = q->limit,
                                    .ascending = q->ascending,
                                    .sort = q->sort,
                                    .fields = q->fields.names,
                                    .n_fields = q->fields.n};
    if (query.n_fields > 0 && !(exchange_source(x)->rights & SOURCE_EXPORT))
        exchange_fail(x, 403, "forbidden",
                      CODED(fields_need_export, "fields: the source needs the right export"));
    else
        ask_call(a, oneid_top(exchange_client(x), q->expr, &query, 0), write_json);
}

static void write_rows(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    (void)a;
    emit_object(e, NULL);
    if (oneid_result_is_partial(r))
        emit_bool(e, "partial", true);
    table_emit_rows(e, oneid_result_table(r));
    emit_end(e);
}

void reads_sizes(struct exchange *x)
{
    const char *name = exchange_param(x, "name");
    struct ask *a = ask_begin(x, "days, " FORM);
    if (a && choose_form(a))
        ask_call(a, oneid_segment_sizes(exchange_client(x), name, a->query.days, 0), write_rows);
}

void reads_activity(struct exchange *x)
{
    struct ask *a = ask_begin(x, "days, " FORM);
    if (a && choose_form(a))
        ask_call(a, oneid_activity(exchange_client(x), a->query.days, 0), write_rows);
}
