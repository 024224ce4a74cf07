#include "reports.h"

#include <oneid/v1/report.pb-c.h>
#include <proto/generated.h>
#include <proto/rows.h>
#include <segment/report_texts.h>
#include <segment_index/report.h>
#include <segment_wire/report.h>

static enum error_code check_names(struct query_run *r, const struct report *report)
{
    enum error_code rc = query_check_names(r, NULL, report->of);
    for (size_t i = 0; i < report->n_keys && rc == ERR_OK; i++)
        rc = query_check_names(r, NULL, report->keys[i].measure);
    for (size_t i = 0; i < report->n_totals && rc == ERR_OK; i++)
        rc = query_check_names(r, NULL, report->totals[i].measure);
    return rc;
}

enum error_code reports_run_round(struct query_run *r, struct reply *out)
{
    struct report report;
    struct report_round round;
    struct report_share share;
    enum error_code rc =
        report_round_unpack(r->command->content, &r->scope, r->arena, &report, &round, &r->err);
    if (rc == ERR_OK)
        rc = check_names(r, &report);
    if (rc == ERR_OK)
        rc = (report.of ? index_report_events : index_report)(r->state->index, &r->query, &report,
                                                              &round, r->arena, &share,
                                                              &out->population, &r->err);
    return rc == ERR_OK ? report_share_pack(&report, &share, r->arena, &out->content, &r->err) : rc;
}

/* --- breakdowns --- */

/* `text` is scratch. False: no memory. */
static bool put_value(struct query_run *r, const struct report_key *key,
                      const struct report_label *label, struct buf *text, struct bytes *value,
                      bool *is_none)
{
    buf_reset(text);
    *is_none = !report_put_label(text, key, label);
    *value = *is_none || key->type != AS_TEXT ? arena_copy(r->arena, buf_bytes(text)) : label->text;
    return value->len == text->len;
}

/* The router joins equal rows, and sorts them. False: no memory. */
static bool put_counts(struct query_run *r, const struct report *report,
                       const struct report_share *share, struct reply *out)
{
    struct buf text = {0};
    out->counts = arena_zalloc(r->arena, (share->n_groups + 1) * sizeof *out->counts);
    bool ok = out->counts != NULL;
    for (size_t i = 0; ok && i < share->n_groups; i++) {
        const struct report_label *labels = &share->labels[i * report->n_keys];
        struct count_row *row = &out->counts[out->n_counts++];
        row->members = share->totals[i].members;
        ok = put_value(r, &report->keys[0], &labels[0], &text, &row->value, &row->none) &&
             (report->n_keys == 1 ||
              put_value(r, &report->keys[1], &labels[1], &text, &row->value2, &row->none2));
    }
    buf_free(&text);
    return ok;
}

enum error_code reports_run_breakdown(struct query_run *r, struct reply *out)
{
    const struct bytes by[] = {r->command->by, r->command->by2};
    struct report report = {
        .n_keys = by[1].len ? 2 : 1, .totals = {{.fold = TOTAL_MEMBERS}}, .n_totals = 1};
    struct report_share share;
    uint64_t population;
    enum error_code rc = ERR_OK;
    for (size_t k = 0; k < report.n_keys && rc == ERR_OK; k++)
        rc = report_parse_key(by[k], &r->scope, r->arena, &report.keys[k], &r->err);
    if (rc == ERR_OK)
        rc = index_report(r->state->index, &r->query, &report,
                          &(struct report_round){.wants_totals = true}, r->arena, &share,
                          &population, &r->err);
    if (rc == ERR_OK && !put_counts(r, &report, &share, out))
        rc = error_set(&r->err, ERR_NOMEM, "no memory left for the answer");
    return rc;
}

/* --- top lists --- */

static enum error_code read_top(struct query_run *r, struct index_field *fields,
                                struct index_top_query *out)
{
    const struct command *c = r->command;
    const Oneid__V1__ReportQuery *m =
        generated_unpack(&oneid__v1__report_query__descriptor, c->content, r->arena, &r->err);
    struct measure *measure = NULL;
    if (!m)
        return r->err.code;
    enum error_code rc =
        measure_parse(bytes_of_binary(m->sort), &r->scope, r->arena, &measure, &r->err);
    if (rc == ERR_OK && (measure->type == AS_TEXT || c->limit == 0 || c->limit > TOP_LIMIT_MAX))
        rc = error_set(&r->err, ERR_INVALID, "not a top list");
    for (size_t i = 0; i < c->n_fields && rc == ERR_OK; i++)
        rc = query_find_field(r, c->fields[i], &fields[i]);
    *out = (struct index_top_query){measure, m->ascending, c->limit, fields, c->n_fields};
    if (rc == ERR_OK && !(out->measure = measure_solar(measure, r->arena)))
        return error_set(&r->err, ERR_NOMEM, "no memory left for the query");
    return rc;
}

static void put_row(struct buf *out, const struct index_top_query *q, const struct index_top *top,
                    size_t row)
{
    bool has_value = row < top->n_values;
    rows_put_member(out, top->rows.members[row]);
    for (size_t k = 0; k < q->n_fields; k++)
        query_put_cell(out, &q->fields[k], &top->rows.cells[row * q->n_fields + k]);
    if (q->n_fields == 0)
        query_put_cell(
            out, &(struct index_field){.kind = INDEX_FIELD_MEASURE, .measure = q->measure},
            &(struct index_cell){.present = has_value, .number = has_value ? top->values[row] : 0});
}

/* False: too large. */
static bool pack_top(struct query_run *r, const struct index_top_query *q,
                     const struct index_top *top, struct buf *packed, struct reply *out)
{
    Oneid__V1__TopShare share = {GENERATED(top_share), .n_sizes = top->rows.n,
                                 .sizes = arena_alloc(r->arena, top->rows.n * sizeof(uint32_t)),
                                 .n_values = top->n_values, .values = top->values};
    out->counts = arena_zalloc(r->arena, sizeof *out->counts);
    if (!share.sizes || !out->counts)
        return false;
    for (size_t row = 0; row < top->rows.n; row++) {
        size_t before = packed->len;
        put_row(packed, q, top, row);
        share.sizes[row] = (uint32_t)(packed->len - before);
        if (packed->len > REPORT_BYTES_MAX)
            return false;
    }
    size_t rows_len = packed->len;
    generated_pack(&share.base, packed);
    struct reader both = reader_of(arena_copy(r->arena, buf_bytes(packed)));
    out->rows = reader_take(&both, rows_len);
    out->content = reader_take(&both, packed->len - rows_len);
    out->n_rows = (uint32_t)top->rows.n;
    out->counts->members = top->count.members;
    out->n_counts = 1;
    out->population = top->count.population;
    return both.ok;
}

enum error_code reports_run_top(struct query_run *r, struct reply *out)
{
    struct index_field fields[COMMAND_FIELDS_MAX];
    struct index_top_query query;
    struct index_top top;
    struct buf packed = {0};
    enum error_code rc = read_top(r, fields, &query);
    if (rc == ERR_OK)
        rc = index_top(r->state->index, &r->query, &query, r->arena, &top, &r->err);
    if (rc == ERR_OK && !pack_top(r, &query, &top, &packed, out))
        rc = error_set(&r->err, ERR_TOO_LARGE,
                       CODED(top_list_too_large, "the list has more than %d MiB; lower the limit"),
                       REPORT_BYTES_MAX >> 20);
    buf_free(&packed);
    return rc;
}
