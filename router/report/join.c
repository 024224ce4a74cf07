/* The rounds of a report, and its groups. */
#include "join_internal.h"

#include <base/order.h>
#include <oneid/v1/report.pb-c.h>
#include <proto/generated.h>
#include <segment_wire/report.h>

#include <stdlib.h>

enum { ARENA_MAX = 64 << 20, FIRST_ROOM = 64, BATCH = 32, GROUP_BITS = 17 };
_Static_assert(REPORT_GROUPS_MAX < 1 << GROUP_BITS, "a group fits a slot");
enum { TAKEN_CELLS_PER_US = 12, SHOWN_CELLS_PER_US = 4, SORTED_GROUPS_PER_US = 1 };

enum error_code report_query_unpack(struct bytes in, struct arena *arena, struct report_query *out,
                                    struct error *err)
{
    const Oneid__V1__ReportQuery *m =
        generated_unpack(&oneid__v1__report_query__descriptor, in, arena, err);
    if (!m)
        return error_set(err, ERR_INVALID, "change: expected a ReportQuery");
    *out = (struct report_query){bytes_of_binary(m->by),
                                 bytes_of_binary(m->measures),
                                 bytes_of_binary(m->sort),
                                 m->ascending,
                                 {bytes_of_binary(m->of), bytes_of_binary(m->during),
                                  bytes_of_binary(m->where), m->walk_ins}};
    if (bytes_is_utf8(out->by) && bytes_is_utf8(out->measures) && bytes_is_utf8(out->sort) &&
        bytes_is_utf8(out->events.of) && bytes_is_utf8(out->events.during) &&
        bytes_is_utf8(out->events.where))
        return ERR_OK;
    return error_set(err, ERR_INVALID, "not UTF-8");
}

/* --- groups --- */

/* A slot has its group + 1 in the low bits, and a part of the labels' hash in the others. */
static uint32_t slot_for(uint64_t hash, uint32_t group)
{
    return (uint32_t)(hash >> 32) << GROUP_BITS | (group + 1);
}

static uint32_t group_in(uint32_t slot)
{
    return slot % (1U << GROUP_BITS) - 1;
}

/* Without `labels`, it goes by the hash alone. */
static uint32_t *slot_of(const struct report_join *j, const struct report_label *labels,
                         uint64_t hash)
{
    const size_t n_keys = j->report.n_keys, mask = 2 * (size_t)j->room - 1;
    size_t at = hash & mask;
    for (; j->slots[at]; at = (at + 1) & mask) {
        const uint32_t group = group_in(j->slots[at]);
        if (j->slots[at] == slot_for(hash, group) &&
            (!labels || report_labels_compare(labels_of(j, group), labels, n_keys) == 0))
            break;
    }
    return &j->slots[at];
}

/* Hashes the labels of up to BATCH groups, and lets their look-ups miss the cache together. */
static void prefetch_groups(const struct report_join *j, const struct report_label *labels,
                            size_t n, uint64_t *hashes)
{
    const size_t n_keys = j->report.n_keys;
    uint32_t slots[BATCH];
    n = n < BATCH ? n : BATCH;
    for (size_t i = 0; i < n; i++) {
        hashes[i] = report_labels_hash(&labels[i * n_keys], n_keys);
        __builtin_prefetch(&j->slots[hashes[i] & (2 * (size_t)j->room - 1)]);
    }
    for (size_t i = 0; i < n; i++) {
        slots[i] = *slot_of(j, NULL, hashes[i]);
        for (size_t k = 0; slots[i] && k < n_keys; k++)
            __builtin_prefetch(&labels_of(j, group_in(slots[i]))[k]);
        for (size_t t = 0; slots[i] && t < j->report.n_totals; t++)
            __builtin_prefetch(&cells_of(j, group_in(slots[i]))[t]);
    }
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; slots[i] && k < n_keys; k++)
            __builtin_prefetch(labels_of(j, group_in(slots[i]))[k].text.data);
    }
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
    for (uint32_t group = 0; group < j->n_groups; group++) {
        const uint64_t hash = report_labels_hash(labels_of(j, group), j->report.n_keys);
        *slot_of(j, labels_of(j, group), hash) = slot_for(hash, group);
    }
    return true;
}

enum error_code join_find_group(struct report_join *j, const struct report_label *labels,
                                uint64_t hash, uint32_t *out, struct error *err)
{
    if (j->n_groups == j->room && !grow(j, 0))
        return report_refuse_memory(err);
    uint32_t *slot = slot_of(j, labels, hash);
    *out = *slot ? group_in(*slot) : j->n_groups;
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
    *slot = slot_for(hash, j->n_groups++);
    return ERR_OK;
}

/* Shards share keys, so their numbers cannot be added. False: no memory. */
static bool take_rowless(struct report_join *j, const struct report_share *share)
{
    if (share->n_rowless > 0 && !j->rowless &&
        !(j->rowless = arena_alloc(&j->arena, REPORT_ROWLESS_MAX * sizeof *j->rowless)))
        return false;
    for (size_t i = 0; i < share->n_rowless && j->n_rowless < REPORT_ROWLESS_MAX; i++) {
        if (bsearch(&share->rowless[i], j->rowless, j->n_rowless, sizeof *j->rowless, order_u64))
            continue;
        uint32_t at = j->n_rowless++;
        for (; at > 0 && j->rowless[at - 1] > share->rowless[i]; at--)
            j->rowless[at] = j->rowless[at - 1];
        j->rowless[at] = share->rowless[i];
    }
    return true;
}

enum error_code report_join_take(struct report_join *j, struct bytes packed, struct error *err)
{
    const struct report *r = &j->report;
    struct report_share share = {0};
    uint64_t hashes[BATCH] = {0};
    arena_reset(&j->scratch);
    enum error_code rc = report_share_unpack(r, &j->round, packed, &j->scratch, &share, err);
    if (rc == ERR_OK && j->room == 0 && !grow(j, share.n_groups))
        return report_refuse_memory(err);
    if (rc == ERR_OK && !take_rowless(j, &share))
        return report_refuse_memory(err);
    j->n_taken += share.n_groups;
    j->repeats += share.repeats;
    j->members += share.members;
    for (size_t i = 0; rc == ERR_OK && i < share.n_groups; i++) {
        uint32_t group = 0;
        if (i % BATCH == 0)
            prefetch_groups(j, &share.labels[i * r->n_keys], share.n_groups - i, hashes);
        rc = join_find_group(j, &share.labels[i * r->n_keys], hashes[i % BATCH], &group, err);
        if (rc == ERR_OK && j->round.n_next > 0)
            j->best.is_sent[group] = true;
        for (size_t t = 0; rc == ERR_OK && t < r->n_totals; t++)
            report_cell_merge(r->totals[t].fold, &cells_of(j, group)[t],
                              &share.totals[i * r->n_totals + t]);
    }
    for (size_t i = 0; rc == ERR_OK && i < share.n_buckets; i++)
        report_cell_merge(TOTAL_PERCENTILE, &j->buckets[share.buckets[i].number],
                          &share.buckets[i].cell);
    return rc == ERR_OK && j->round.n_next > 0 ? best_take(j, &share, err) : rc;
}

/* --- rounds --- */

static bool list_all_groups(struct report_join *j)
{
    j->rows = arena_alloc(&j->arena, (j->n_groups + 1) * sizeof *j->rows);
    for (; j->rows && j->n_rows < j->n_groups; j->n_rows++)
        j->rows[j->n_rows] = j->n_rows;
    return j->rows != NULL;
}

/* Rows beyond the limit need no percentiles, unless those decide the order. */
static enum error_code end_first_round(struct report_join *j, struct error *err)
{
    if (!j->round.is_narrow && !list_all_groups(j))
        return report_refuse_memory(err);
    if (!report_join_has_percentiles(j))
        return ERR_OK;
    if ((!order_needs_percentiles(j) && !order_for_table(j)) || !order_by_labels(j))
        return report_refuse_memory(err);
    return percentiles_open(j, err);
}

enum error_code report_join_next_round(struct report_join *j, struct bytes *out, struct error *err)
{
    enum error_code rc = ERR_OK;
    *out = bytes_of(NULL, 0);
    if (j->round.is_narrow && j->n_rounds <= 1)
        rc = j->n_rounds == 0 ? best_begin(j, err) : best_end_round(j, err);
    if (j->round.n_next > 0) /* the first round is repeated until the best sellers are proved */
        j->n_rounds = 0;
    if (rc == ERR_OK && j->n_rounds == 1)
        rc = end_first_round(j, err);
    if (j->n_rounds > 1)
        percentiles_narrow(j);
    j->round.wants_totals = j->n_rounds++ == 0;
    if (rc != ERR_OK || (!j->round.wants_totals && j->n_open == 0))
        return rc;
    arena_reset(&j->asking);
    if (!(j->round.wants_totals ? percentiles_begin(j) : percentiles_ask(j)))
        return report_refuse_memory(err);
    return report_round_pack(&j->report, &j->round, &j->asking, out, err);
}

bool report_join_narrow(struct report_join *j)
{
    if (j->round.is_narrow || j->rows || best_total_of(j) == 0)
        return false;
    j->round.is_narrow = true;
    j->n_rounds = j->n_groups = j->room = 0;
    return true;
}

bool report_join_is_narrow(const struct report_join *j)
{
    return j->round.is_narrow;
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
        rc = join_find_group(j, none, report_labels_hash(none, 0), &only, err);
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
