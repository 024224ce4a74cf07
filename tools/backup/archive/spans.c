/* Finds the times that each base restores. It reads the base's first round, and the last round of
 * each chain: that one says where each shard's entries begin and end. */
#include "archive_internal.h"

#include <base/alloc.h>

#include <stdlib.h>

/* The last rounds of a generation's chains, newest first, as far back as they were needed. */
struct chains {
    struct stem series;
    bool is_listed;
    uint64_t last;
    struct buf ends; /* struct round */
};

static size_t n_chains(const struct chains *c)
{
    return c->ends.len / sizeof(struct round);
}

static const struct round *chain_end(const struct chains *c, size_t i)
{
    return (const struct round *)(const void *)c->ends.data + i;
}

static enum error_code need_round(struct archive *a, const struct archive_base *b, uint64_t number,
                                  struct round *out, struct error *err)
{
    enum error_code rc = rounds_peek(a, series_of(b), number, out, err);
    return rc == ERR_NOT_FOUND ? round_missing(series_of(b), number, err) : rc;
}

static enum error_code load_chains(struct archive *a, const struct archive_base *b,
                                   struct chains *c, struct error *err)
{
    enum error_code rc = ERR_OK;
    if (!c->is_listed || !stem_equal(c->series, series_of(b))) {
        buf_reset(&c->ends);
        c->series = series_of(b);
        rc = rounds_find_last(a, c->series, &c->last, err);
        c->is_listed = rc == ERR_OK;
    }
    if (!rc && c->last + 1 < b->first_round)
        rc = round_missing(c->series, b->first_round - 1, err);
    while (!rc) {
        uint64_t number = n_chains(c) ? chain_end(c, n_chains(c) - 1)->chain - 1 : c->last;
        if (number < b->first_round)
            break;
        struct round end = {0};
        rc = need_round(a, b, number, &end, err);
        if (!rc)
            buf_put(&c->ends, &end, sizeof end);
    }
    return rc;
}

/* Moves the reach as archive_log_next would. */
static enum error_code follow(struct archive *a, const struct archive_base *b, struct chains *c,
                              struct archive_reach *reach, struct error *err)
{
    struct archive_point *ends = reach->ends;
    reach_begin(reach, b);
    enum error_code rc = load_chains(a, b, c, err);
    if (rc || c->last < b->first_round)
        return rc;
    struct round first = {0};
    rc = need_round(a, b, b->first_round, &first, err);
    if (rc || round_has_gap(&first, reach))
        return rc;
    for (size_t i = n_chains(c); i-- > 0;) {
        const struct round *end = chain_end(c, i);
        if (end->number < b->first_round)
            continue;
        if (chain_has_gap(end, reach))
            return ERR_OK;
        reach_widen(reach, end);
        for (size_t s = 0; s < end->n_shards; s++) {
            struct archive_point p = end->parts[s].last;
            if (p.index > ends[s].index ||
                (p.index == ends[s].index && p.clock_ms > ends[s].clock_ms))
                ends[s] = p;
        }
    }
    return ERR_OK;
}

enum error_code archive_get_reach(struct archive *a, const struct archive_base *b,
                                  struct archive_reach *out, struct error *err)
{
    struct chains chains = {0};
    enum error_code rc = follow(a, b, &chains, out, err);
    buf_free(&chains.ends);
    return rc;
}

static enum error_code span_of(struct archive *a, const struct archive_base *b, struct chains *c,
                               struct archive_span *out, struct error *err)
{
    *out = (struct archive_span){.generation = b->generation,
                                 .base = b->id,
                                 .is_salvage = b->is_salvage,
                                 .first_round = b->first_round,
                                 .to_ms = -1};
    struct archive_reach reach;
    for (size_t s = 0; s < b->n_shards; s++) {
        out->bytes += b->copies[s].bytes;
        out->stored_bytes += b->copies[s].stored_bytes;
        if (b->copies[s].at.clock_ms > out->from_ms)
            out->from_ms = b->copies[s].at.clock_ms;
    }
    if (b->is_salvage)
        return ERR_OK;
    enum error_code rc = follow(a, b, c, &reach, err);
    if (rc)
        return rc;
    out->writer = n_chains(c) > 0 ? chain_end(c, 0)->writer : ARCHIVE_WRITER_UNKNOWN;
    out->to_ms = INT64_MAX;
    for (size_t s = 0; s < reach.n_shards; s++)
        if (reach.ends[s].clock_ms - 1 < out->to_ms)
            out->to_ms = reach.ends[s].clock_ms - 1;
    return ERR_OK;
}

/* ERR_NOT_FOUND: a writer has pruned the base since it was listed. */
static enum error_code read_span(struct archive *a, struct stem base, struct chains *c,
                                 struct archive_span *out, struct error *err)
{
    struct archive_base b;
    *out = (struct archive_span){.generation = base.generation, .base = base.id, .to_ms = -1};
    enum error_code rc = archive_get_base(a, base.generation, base.id, &b, err);
    if (!rc)
        rc = span_of(a, &b, c, out, err);
    archive_base_free(&b);
    if (rc == ERR_CORRUPT &&
        archive_get_base(a, base.generation, base.id, &b, NULL) == ERR_NOT_FOUND)
        rc = ERR_NOT_FOUND;
    archive_base_free(&b);
    return rc;
}

enum error_code archive_get_generations(struct archive *a, uint32_t own, uint32_t *lowest,
                                        uint32_t *highest, struct error *err)
{
    static const char *const FOLDERS[] = {NAME_BASES, NAME_ROUNDS};
    enum error_code rc = ERR_OK;
    *lowest = *highest = own;
    for (size_t i = 0; !rc && i < sizeof FOLDERS / sizeof *FOLDERS; i++) {
        struct stem *stems;
        size_t n;
        rc = archive_stems(a, FOLDERS[i], &stems, &n, err);
        if (!rc && n > 0 && stems[0].generation < *lowest)
            *lowest = stems[0].generation;
        if (!rc && n > 0 && stems[n - 1].generation > *highest)
            *highest = stems[n - 1].generation;
        free(stems);
    }
    return rc;
}

enum error_code archive_list(struct archive *a, struct archive_span **out, size_t *n,
                             struct error *err)
{
    struct stem *bases;
    size_t n_bases;
    struct chains chains = {0};
    enum error_code rc = archive_stems(a, NAME_BASES, &bases, &n_bases, err);
    *out = alloc_or_abort((n_bases + 1) * sizeof **out);
    *n = 0;
    for (size_t i = 0; !rc && i < n_bases; i++) {
        struct archive_span *span = &(*out)[*n];
        rc = read_span(a, bases[i], &chains, span, err);
        span->is_damaged = may_be_damage(rc) && i + 1 < n_bases;
        if (span->is_damaged)
            rc = ERR_OK;
        *n += rc == ERR_OK;
        if (rc == ERR_NOT_FOUND)
            rc = ERR_OK;
    }
    free(bases);
    buf_free(&chains.ends);
    if (rc) {
        free(*out);
        *out = NULL;
        *n = 0;
    }
    return rc;
}
