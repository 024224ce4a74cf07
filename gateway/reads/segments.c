/* Queries in the segment language, and saved segments. */
#include "named.h"
#include "reviewer.h"

#include <formats/overlap.h>
#include <formats/segments.h>
#include <reads/reads.h>
#include <base/coded.h>

enum { LIST_DEFAULT = 100 };

/* --- queries --- */

static struct ask *begin_with_expr(struct exchange *x, const char *allowed)
{
    struct ask *a = ask_begin(x, allowed);
    return a && ask_require(a, "expr", a->query.expr) ? a : NULL;
}

static void write_count(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    (void)a;
    emit_object(e, NULL);
    segments_emit_count(e, r);
    emit_end(e);
}

void reads_count(struct exchange *x)
{
    struct ask *a = begin_with_expr(x, "expr");
    if (a)
        ask_call(a, oneid_count(exchange_client(a->x), a->query.expr, 0), write_count);
}

static void write_list(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    const struct oneid_members *page = oneid_result_members(r);
    (void)a;
    segments_begin_list(e, r);
    for (size_t i = 0; i < page->n_one_ids; i++)
        emit_one_id(e, NULL, page->one_ids[i]);
    segments_end_list(e, oneid_result_cursor(r), result_totals(r).in_flight_merges,
                      oneid_result_is_partial(r));
}

void reads_list(struct exchange *x)
{
    struct ask *a = begin_with_expr(x, "expr, limit, cursor");
    if (!a)
        return;
    const struct query *q = &a->query;
    ask_call(a,
             oneid_list(exchange_client(a->x), q->expr, q->cursor,
                        q->limit ? q->limit : LIST_DEFAULT, 0),
             write_list);
}

static void write_groups(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    segments_emit_groups(e, r, a->query.by.n == 2, a->names);
}

void reads_breakdown(struct exchange *x)
{
    struct ask *a = begin_with_expr(x, "expr, by, names");
    if (!a)
        return;
    const struct names *by = &a->query.by;
    named_prepare(a);
    if (by->n < 1 || by->n > 2)
        exchange_fail(x, 400, "invalid",
                      CODED(breakdown_keys, "by: expected one or two traits or fields"));
    else
        ask_call(
            a, oneid_breakdown(exchange_client(a->x), a->query.expr, by->names[0], by->names[1], 0),
            write_groups);
}

static void write_overlap(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    overlap_emit(e, a->query.segments.names, a->query.segments.n, r);
}

static void count_overlap(struct ask *a, const struct oneid_result *saved)
{
    struct overlap v = {.n = 0};
    overlap_resolve(&v, a->query.segments.names, a->query.segments.n,
                    oneid_result_catalogue(saved));
    a->delay = NULL;
    ask_call(a, oneid_overlap(exchange_client(a->x), v.exprs, v.n, 0), write_overlap);
    overlap_close(&v);
}

void reads_overlap(struct exchange *x)
{
    struct ask *a = ask_begin(x, "segments");
    if (!a)
        return;
    if (a->query.segments.n < 2 || a->query.segments.n > OVERLAP_MAX) {
        exchange_fail(x, 400, "invalid",
                      CODED(overlap_segments_count,
                            "segments: expected an array of 2 to %d names or expressions"),
                      OVERLAP_MAX);
        return;
    }
    a->delay = count_overlap;
    ask_call(a, oneid_segments(exchange_client(x), NULL, 0), NULL);
}

/* --- saved segments --- */

static void write_catalogue(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    if (a->query.counts)
        segments_emit_refresh(e, r);
    else
        segments_emit_catalogue(e, oneid_result_catalogue(r), NULL);
}

void reads_saved(struct exchange *x)
{
    const char *name = exchange_param(x, "name");
    struct ask *a = ask_begin(x, name ? "" : "counts");
    if (a)
        ask_call(a,
                 a->query.counts ? oneid_refresh(exchange_client(a->x), 0)
                                 : oneid_segments(exchange_client(a->x), name, 0),
                 write_catalogue);
}

void reads_define(struct exchange *x)
{
    struct ask *a = begin_with_expr(x, "expr, dry_run, leave_out, version");
    if (!a)
        return;
    a->delay = ask_begin_webhooks;
    reviewer_change(a, REVIEW_SEGMENT, a->query.expr);
}

void reads_drop(struct exchange *x)
{
    struct ask *a = ask_begin(x, "version");
    if (a)
        ask_call(a, oneid_segment_drop(ask_versioned(a), exchange_param(x, "name"), 0),
                 ask_write_change);
}
