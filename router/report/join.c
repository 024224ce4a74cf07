/* The rounds of a report, and its groups. */
#include "join_internal.h"

#include <oneid/v1/report.pb-c.h>
#include <proto/generated.h>
#include <segment_wire/report.h>

#include <stdlib.h>

enum { ARENA_MAX = 64 << 20, FIRST_ROOM = 64 };
enum { TAKEN_CELLS_PER_US = 12, SHOWN_CELLS_PER_US = 4, SORTED_GROUPS_PER_US = 1 };

enum error_code report_query_unpack(struct bytes in, struct arena *arena, struct report_query *out,
                                    struct error *err)
{
    const Oneid__V1__ReportQuery *m =
        generated_unpack(&oneid__v1__report_query__descriptor, in, arena, err);
    if (!m)
        return error_set(err, ERR_INVALID, "change: expected a ReportQuery");
    *out = (struct report_query){
        bytes_of_binary(m->by),
        bytes_of_binary(m->measures),
        bytes_of_binary(m->sort),
        m->ascending,
        {bytes_of_binary(m->of), bytes_of_binary(m->during), bytes_of_binary(m->where)}};
    if (bytes_is_utf8(out->by) && bytes_is_utf8(out->measures) && bytes_is_utf8(out->sort) &&
        bytes_is_utf8(out->events.of) && bytes_is_utf8(out->events.during) &&
        bytes_is_utf8(out->events.where))
        return ERR_OK;
    return error_set(err, ERR_INVALID, "not UTF-8");
}

/* --- groups --- */

static uint32_t *slot_of(const struct report_join *j, const struct report_label *labels)
{
    size_t n_keys = j->report.n_keys, mask = 2 * (size_t)j->room - 1;
    size_t at = report_labels_hash(labels, n_keys) & mask;
    while (j->slots[at] && report_labels_compare(labels_of(j, j->slots[at] - 1), labels, n_keys))
        at = (at + 1) & mask;
    return &j->slots[at];
}

static bool grow(struct report_join *j, size_t least)
{
    uint32_t room = j->room ? 2 * j->room : FIRST_ROOM;
    while (room < least && room < report_groups_max(&j->report))
        room *= 2;
    struct report_label *labels =
        realloc(j->labels, (room * j->report.n_keys + 1) * sizeof *labels);
    j->labels = labels ? labels : j->labels;
    struct report_cell *cells = realloc(j->cells, room * j->report.n_totals * sizeof *cells);
    j->cells = cells ? cells : j->cells;
    free(j->slots);
    j->slots = calloc(2 * (size_t)room, sizeof *j->slots);
    if (!labels || !cells || !j->slots)
        return false;
    j->room = room;
    for (uint32_t group = 0; group < j->n_groups; group++)
        *slot_of(j, labels_of(j, group)) = group + 1;
    return true;
}

/* Adds the group if it is new. */
static enum error_code find_group(struct report_join *j, const struct report_label *labels,
                                  uint32_t *out, struct error *err)
{
    if (j->n_groups == j->room && !grow(j, 0))
        return report_refuse_memory(err);
    uint32_t *slot = slot_of(j, labels);
    *out = *slot ? *slot - 1 : j->n_groups;
    if (*slot)
        return ERR_OK;
    if (j->n_groups == report_groups_max(&j->report))
        return report_refuse_groups(&j->report, err);
    for (size_t k = 0; k < j->report.n_keys; k++) {
        struct report_label *copy = &labels_of(j, *out)[k];
        *copy = labels[k];
        copy->text = arena_copy(&j->arena, labels[k].text);
        if (copy->text.len != labels[k].text.len)
            return report_refuse_memory(err);
    }
    for (size_t t = 0; t < j->report.n_totals; t++)
        cells_of(j, *out)[t] = report_cell_empty(j->report.totals[t].fold);
    *slot = ++j->n_groups;
    return ERR_OK;
}

enum error_code report_join_take(struct report_join *j, struct bytes packed, struct error *err)
{
    const struct report *r = &j->report;
    struct report_share share = {0};
    arena_reset(&j->scratch);
    enum error_code rc = report_share_unpack(r, &j->round, packed, &j->scratch, &share, err);
    if (rc == ERR_OK && j->room == 0 && !grow(j, share.n_groups))
        return report_refuse_memory(err);
    j->n_taken += share.n_groups;
    j->repeats += share.repeats;
    j->members += share.members;
    for (size_t i = 0; rc == ERR_OK && i < share.n_groups; i++) {
        uint32_t group = 0;
        rc = find_group(j, &share.labels[i * r->n_keys], &group, err);
        for (size_t t = 0; rc == ERR_OK && t < r->n_totals; t++)
            report_cell_merge(r->totals[t].fold, &cells_of(j, group)[t],
                              &share.totals[i * r->n_totals + t]);
    }
    for (size_t i = 0; rc == ERR_OK && i < share.n_buckets; i++)
        report_cell_merge(TOTAL_PERCENTILE, &j->buckets[share.buckets[i].number],
                          &share.buckets[i].cell);
    return rc;
}

/* --- rounds --- */

/* Rows beyond the limit need no percentiles, unless those decide the order. */
static enum error_code end_first_round(struct report_join *j, struct error *err)
{
    j->rows = arena_alloc(&j->arena, (j->n_groups + 1) * sizeof *j->rows);
    if (!j->rows)
        return report_refuse_memory(err);
    for (; j->n_rows < j->n_groups; j->n_rows++)
        j->rows[j->n_rows] = j->n_rows;
    if (!report_join_has_percentiles(j))
        return ERR_OK;
    if ((!order_needs_percentiles(j) && !order_for_table(j)) || !order_by_labels(j))
        return report_refuse_memory(err);
    return percentiles_open(j, err);
}

enum error_code report_join_next_round(struct report_join *j, struct bytes *out, struct error *err)
{
    enum error_code rc = j->n_rounds == 1 ? end_first_round(j, err) : ERR_OK;
    if (j->n_rounds > 1)
        percentiles_narrow(j);
    *out = bytes_of(NULL, 0);
    j->round.wants_totals = j->n_rounds++ == 0;
    if (rc != ERR_OK || (!j->round.wants_totals && j->n_open == 0))
        return rc;
    arena_reset(&j->asking);
    if (!(j->round.wants_totals ? percentiles_begin(j) : percentiles_ask(j)))
        return report_refuse_memory(err);
    return report_round_pack(&j->report, &j->round, &j->asking, out, err);
}

enum error_code report_join_new(const struct report_query *q, uint32_t limit,
                                const struct expr_scope *scope, int32_t today,
                                struct report_join **out, struct error *err)
{
    struct report_join *j = malloc(sizeof *j);
    *out = NULL;
    if (!j)
        return error_set(err, ERR_NOMEM, "report");
    *j = (struct report_join){.arena.limit = ARENA_MAX,
                              .asking.limit = ARENA_MAX,
                              .scratch.limit = ARENA_MAX,
                              .schema = scope->schema,
                              .today = today,
                              .limit = limit,
                              .is_ascending = q->is_ascending,
                              .round = {.by = q->by, .measures = q->measures, .events = q->events}};
    uint32_t only;
    const struct report_label none[REPORT_KEYS_MAX] = {0};
    enum error_code rc =
        report_parse_of(&q->events, q->by, q->measures, scope, &j->arena, &j->report, err);
    if (rc == ERR_OK)
        rc = order_find_column(j, q->sort, err);
    if (rc == ERR_OK && j->report.n_keys == 0)
        rc = find_group(j, none, &only, err);
    if (rc == ERR_OK)
        *out = j;
    else
        report_join_free(j);
    return rc;
}

void report_join_free(struct report_join *j)
{
    if (!j)
        return;
    arena_close(&j->arena);
    arena_close(&j->asking);
    arena_close(&j->scratch);
    free(j->labels);
    free(j->cells);
    free(j->slots);
    free(j);
}

const struct report *report_join_report(const struct report_join *j)
{
    return &j->report;
}

uint64_t report_join_cost_us(const struct report_join *j)
{
    const struct report *r = &j->report;
    return j->n_taken * (r->n_keys + r->n_totals) / TAKEN_CELLS_PER_US +
           j->n_groups / SORTED_GROUPS_PER_US +
           j->n_rows * (r->n_keys + r->n_columns) / SHOWN_CELLS_PER_US;
}

bool report_join_has_percentiles(const struct report_join *j)
{
    for (size_t t = 0; t < j->report.n_totals; t++) {
        if (j->report.totals[t].fold == TOTAL_PERCENTILE)
            return true;
    }
    return false;
}
