/* Exact percentiles. Each round cuts the range of a percentile into buckets, and goes on with the
 * least and the greatest value of the bucket that has its rank. So both ends of a range are values
 * that members had, and each round shrinks it, whatever is written meanwhile. */
#include "join_internal.h"

static struct report_cell *cell_of(const struct report_join *j, const struct percentile *p)
{
    return &cells_of(j, p->group)[p->total];
}

/* --- asking --- */

static bool make_buckets(struct report_join *j)
{
    j->round.buckets = report_buckets_for(j->round.n_searches);
    size_t n = j->round.n_searches * j->round.buckets;
    j->buckets = arena_alloc(&j->asking, (n + 1) * sizeof *j->buckets);
    for (size_t i = 0; j->buckets && i < n; i++)
        j->buckets[i] = report_cell_empty(TOTAL_PERCENTILE);
    return j->buckets != NULL;
}

/* The search of the last group for the same values, or n_searches. Percentiles of one measure share
 * it until their ranges part. */
static uint32_t find_search(const struct report_round *round, const uint8_t *alike,
                            struct report_search wanted)
{
    for (size_t i = round->n_searches; i > 0 && round->searches[i - 1].group == wanted.group; i--) {
        const struct report_search *s = &round->searches[i - 1];
        if (alike[s->total] == alike[wanted.total] && s->least == wanted.least &&
            s->most == wanted.most)
            return (uint32_t)i - 1;
    }
    return (uint32_t)round->n_searches;
}

static struct report_search search_of_all(uint32_t total)
{
    return (struct report_search){.total = total, .least = INT64_MIN, .most = INT64_MAX};
}

/* Without keys the one group is known in advance, which saves a round. */
bool percentiles_begin(struct report_join *j)
{
    struct report_round *round = &j->round;
    uint8_t alike[REPORT_TOTALS_MAX];
    if (j->report.n_keys > 0 || !report_join_has_percentiles(j))
        return true;
    round->n_groups = 1;
    round->labels = j->labels;
    round->searches = arena_alloc(&j->asking, j->report.n_totals * sizeof *round->searches);
    report_find_alike(&j->report, alike);
    for (uint32_t t = 0; round->searches && t < j->report.n_totals; t++) {
        if (j->report.totals[t].fold == TOTAL_PERCENTILE &&
            find_search(round, alike, search_of_all(t)) == round->n_searches)
            round->searches[round->n_searches++] = search_of_all(t);
    }
    return round->searches && make_buckets(j);
}

bool percentiles_ask(struct report_join *j)
{
    struct report_round *round = &j->round;
    size_t n_keys = j->report.n_keys;
    uint8_t alike[REPORT_TOTALS_MAX];
    round->n_groups = round->n_searches = 0;
    round->labels = arena_alloc(&j->asking, (j->n_open * n_keys + 1) * sizeof *round->labels);
    round->searches = arena_alloc(&j->asking, j->n_open * sizeof *round->searches);
    if (!round->labels || !round->searches)
        return false;
    report_find_alike(&j->report, alike);
    for (struct percentile *p = j->open; p < j->open + j->n_open; p++) {
        if (p == j->open || p->group != p[-1].group)
            memcpy(&round->labels[round->n_groups++ * n_keys], labels_of(j, p->group),
                   n_keys * sizeof *round->labels);
        struct report_search wanted = {(uint32_t)round->n_groups - 1, p->total,
                                       cell_of(j, p)->least, cell_of(j, p)->most};
        p->search = find_search(round, alike, wanted);
        if (p->search == round->n_searches)
            round->searches[round->n_searches++] = wanted;
    }
    return make_buckets(j);
}

/* --- narrowing --- */

/* Goes on within a range of so many members. True: it has more than one value that may be it.
 * Among events, an end may be a value that a correction has taken back. */
static bool enter(const struct report_join *j, const struct percentile *p, struct report_cell range)
{
    struct report_cell *cell = cell_of(j, p);
    cell->least = !j->report.of && p->rank >= range.members ? range.most : range.least;
    cell->most = !j->report.of && p->rank <= 1 ? cell->least : range.most;
    return cell->least < cell->most;
}

/* If members have left the range since the last round, its last value stands in for the rank. */
static bool narrow(const struct report_join *j, struct percentile *p)
{
    const struct report_cell *buckets = &j->buckets[(size_t)p->search * j->round.buckets];
    struct report_cell found = {.least = cell_of(j, p)->least, .most = cell_of(j, p)->least};
    for (uint32_t i = 0; i < j->round.buckets && p->rank > found.members; i++) {
        if (buckets[i].members == 0)
            continue;
        p->rank -= found.members;
        found = buckets[i];
    }
    return enter(j, p, found);
}

void percentiles_narrow(struct report_join *j)
{
    size_t n = 0;
    for (size_t i = 0; i < j->n_open; i++) {
        if (narrow(j, &j->open[i]))
            j->open[n++] = j->open[i];
    }
    j->n_open = n;
}

static uint64_t nearest_rank(decimal_t percent, uint64_t members)
{
    const wide_t all = (wide_t)100 * DECIMAL_ONE;
    return percent == 0 ? 1 : (uint64_t)(((wide_t)percent * members + all - 1) / all);
}

/* False: the first round has decided it. */
static bool open_one(const struct report_join *j, const uint8_t *alike, struct percentile *p)
{
    const struct report_cell all = *cell_of(j, p);
    if (j->report.totals[p->total].fold != TOTAL_PERCENTILE || all.members == 0)
        return false;
    p->rank = nearest_rank(j->report.totals[p->total].percent, all.members);
    p->search = find_search(&j->round, alike, search_of_all(p->total));
    return p->search < j->round.n_searches ? narrow(j, p) : enter(j, p, all);
}

enum error_code percentiles_open(struct report_join *j, struct error *err)
{
    uint8_t alike[REPORT_TOTALS_MAX];
    size_t most = j->n_rows * j->report.n_totals;
    most = most < REPORT_SEARCHES_MAX ? most : REPORT_SEARCHES_MAX;
    j->open = arena_alloc(&j->arena, (most + 1) * sizeof *j->open);
    if (!j->open)
        return report_refuse_memory(err);
    report_find_alike(&j->report, alike);
    for (uint32_t row = 0; row < j->n_rows; row++) {
        for (uint32_t t = 0; t < j->report.n_totals; t++) {
            j->open[j->n_open] = (struct percentile){.group = j->rows[row], .total = t};
            j->n_open += open_one(j, alike, &j->open[j->n_open]);
            if (j->n_open > most)
                return error_set(
                    err, ERR_TOO_LARGE,
                    CODED_AROUND(too_many_percentiles, (2),
                                 "measure: more than %d percentiles%s in all rows; narrow the "
                                 "segment, or give a limit and sort by another column"),
                    REPORT_SEARCHES_MAX,
                    j->report.of ? CODED(and_extremes, ", minima and maxima") : "");
        }
    }
    return ERR_OK;
}
