/* Best sellers: the first rows of a report by a field that has too many values to list them all.
 *
 * The groups are the candidates. In each round a shard totals them, and names its best other
 * values. The first of those bounds all its others, at the same moment as the totals. If the bounds
 * together cannot reach the last row, the list is proved. Otherwise the named values join the
 * candidates. */
#include "join_internal.h"

#include <base/coded.h>

enum { FIRST_NEXT = 100, NEXT_GROWTH = 8 };

uint32_t best_total_of(const struct report_join *j)
{
    const struct report *r = &j->report;
    const int column = order_falling_column(j);
    if (!report_is_by_field(r) || column < 0 || j->limit == 0 || j->limit >= report_groups_max(r))
        return 0;
    const struct measure *m = r->columns[column].formula;
    return m->kind == MEASURE_TOTAL && r->totals[m->number].fold == TOTAL_SUM ? (uint32_t)m->number
                                                                              : 0;
}

/* All groups so far are the round's candidates, and their totals begin again. */
static void ask(struct report_join *j, size_t n_next)
{
    const size_t most = report_groups_max(&j->report);
    j->round.labels = j->labels;
    j->round.n_groups = j->n_groups;
    j->round.n_next = (uint32_t)(n_next < most ? n_next : most);
    j->best = (struct best){.is_sent = memset(j->best.is_sent, 0, most * sizeof(bool))};
    j->members = 0;
    for (uint32_t group = 0; group < j->n_groups; group++) {
        for (size_t t = 0; t < j->report.n_totals; t++)
            cells_of(j, group)[t] = report_cell_empty(j->report.totals[t].fold);
    }
}

enum error_code best_begin(struct report_join *j, struct error *err)
{
    const size_t most = report_groups_max(&j->report);
    const struct report_label none = {.is_absent = true};
    uint32_t group;
    j->round.deciding = best_total_of(j);
    j->rows = arena_alloc(&j->arena, most * sizeof *j->rows);
    j->best.is_sent = arena_alloc(&j->arena, most * sizeof(bool));
    if (!j->rows || !j->best.is_sent)
        return report_refuse_memory(err);
    enum error_code rc = join_find_group(j, &none, report_labels_hash(&none, 1), &group, err);
    if (rc == ERR_OK)
        ask(j, 2 * (size_t)j->limit + FIRST_NEXT);
    return rc;
}

/* A value adds nothing on a shard that lacks it. So positive bounds add up, and a value that ties
 * with their sum is behind each of their texts. Without one, the highest bound holds. */
static void add_bound(struct best *b, wide_t bound, struct bytes text)
{
    const bool adds = b->has_bound && b->bound > 0 && bound > 0;
    const bool is_higher = !b->has_bound || bound > b->bound;
    const int order = bytes_compare(text, b->text);
    if (adds ? order > 0 : is_higher || (bound == b->bound && order < 0))
        b->text = text;
    if (adds)
        (void)__builtin_add_overflow(b->bound, bound, &b->bound); /* only in a forged share */
    else if (is_higher)
        b->bound = bound;
    b->has_bound = true;
}

enum error_code best_take(struct report_join *j, const struct report_share *share,
                          struct error *err)
{
    enum error_code rc = ERR_OK;
    uint32_t group;
    j->best.n_shares++;
    j->n_taken += share->n_next;
    if (share->n_next == 0)
        return ERR_OK;
    const struct bytes text = arena_copy(&j->asking, share->next->text);
    if (text.len != share->next->text.len)
        return report_refuse_memory(err);
    add_bound(&j->best, share->bound, text);
    for (const struct report_label *l = share->next; l < share->next + share->n_next; l++) {
        if (rc == ERR_OK && j->n_groups < report_groups_max(&j->report))
            rc = join_find_group(j, l, report_labels_hash(l, 1), &group, err);
    }
    return rc;
}

/* The rows are sorted. The default order has the row without a value last, whatever its sum. */
static bool is_proved(const struct report_join *j)
{
    if (!j->best.has_bound || j->n_rows < j->limit)
        return !j->best.has_bound;
    const uint32_t last = j->rows[j->n_rows - 1];
    const wide_t sum = cells_of(j, last)[j->round.deciding].sum;
    if (labels_of(j, last)->is_absent)
        return j->sort >= 0 && sum > j->best.bound;
    return sum > j->best.bound ||
           (sum == j->best.bound && bytes_compare(labels_of(j, last)->text, j->best.text) < 0);
}

enum error_code best_end_round(struct report_join *j, struct error *err)
{
    const size_t most = report_groups_max(&j->report), n_next = j->round.n_next;
    j->n_rows = 0;
    for (uint32_t group = 0; group < j->n_groups; group++) {
        if (j->best.is_sent[group])
            j->rows[j->n_rows++] = group;
    }
    if (!order_for_table(j))
        return report_refuse_memory(err);
    if (is_proved(j)) {
        j->round.n_next = 0;
        j->round.n_groups = 0;
        return ERR_OK;
    }
    if (j->n_groups == j->round.n_groups)
        return error_set(err, ERR_TOO_LARGE,
                         CODED(best_too_even,
                               "by: more than %zu values may be among the best %u, because they "
                               "differ too little; lower --limit, or narrow --during or --where"),
                         most, j->limit);
    const size_t room = (most - j->n_groups) / j->best.n_shares;
    ask(j, room < n_next ? n_next : room < NEXT_GROWTH * n_next ? room : NEXT_GROWTH * n_next);
    return ERR_OK;
}
