/* Appends rounds to a series, and finds places in it. Rounds are numbered without holes, so a
 * missing number is damage. A gap in a shard's log is written down as the start of a new chain. */
#include "archive_internal.h"

#include <base/alloc.h>

#include <inttypes.h>
#include <stdlib.h>

enum error_code round_missing(struct stem series, uint64_t number, struct error *err)
{
    return error_set(err, ERR_CORRUPT, "%s is missing", name_of_round(series, number).text);
}

enum error_code rounds_find_last(struct archive *a, struct stem series, uint64_t *last,
                                 struct error *err)
{
    struct names folders = {0}, rounds = {0};
    enum error_code rc = bucket_list(a->bucket, name_of_series(series).text, &folders, err);
    *last = 0;
    for (size_t i = folders.n; !rc && !*last && i-- > 0;) {
        uint64_t first, offset;
        if (!name_is_rounds(folders.items[i].text, &first))
            continue;
        rc = bucket_list(a->bucket, name_of_rounds(series, first).text, &rounds, err);
        for (size_t k = rounds.n; !*last && k-- > 0;)
            if (name_is_round(rounds.items[k].text, &offset))
                *last = first + offset;
    }
    free(folders.items);
    free(rounds.items);
    return rc;
}

enum error_code rounds_parse(struct bytes content, struct stem series, uint64_t number,
                             struct round *out, struct error *err)
{
    if (!round_decode(content, number, out))
        return error_set(err, ERR_CORRUPT, "%s is damaged: it is no round",
                         name_of_round(series, number).text);
    return ERR_OK;
}

static void drop_entries(struct round *r)
{
    for (size_t s = 0; s < r->n_shards; s++)
        r->parts[s].entries = bytes_of(NULL, 0);
}

enum error_code rounds_peek(struct archive *a, struct stem series, uint64_t number,
                            struct round *out, struct error *err)
{
    struct fetched f = {0};
    enum error_code rc = archive_fetch(a, name_of_round(series, number).text, &f, err);
    if (!rc)
        rc = rounds_parse(buf_bytes(&f.content), series, number, out, err);
    if (!rc)
        drop_entries(out);
    fetched_free(&f);
    return rc;
}

/* An empty series gives the number 0. Parts beyond the round's are zeros: they have not begun. */
static enum error_code peek_last(struct archive *a, struct stem series, struct round *out,
                                 struct error *err)
{
    uint64_t last;
    enum error_code rc = rounds_find_last(a, series, &last, err);
    *out = (struct round){0};
    if (!rc && last)
        rc = rounds_peek(a, series, last, out, err);
    return rc == ERR_NOT_FOUND ? round_missing(series, last, err) : rc;
}

static enum error_code check_shards(struct stem series, const struct round *last, size_t n_shards,
                                    enum error_code if_more, struct error *err)
{
    if (n_shards == 0 || n_shards > CLUSTER_SHARDS_MAX)
        return error_set(err, ERR_USAGE, "a round cannot have %zu shards", n_shards);
    if (last->n_shards > n_shards)
        return error_set(err, if_more, "%s is of a cluster with %zu shards, not %zu",
                         name_of_round(series, last->number).text, last->n_shards, n_shards);
    return ERR_OK;
}

enum error_code archive_get_ends(struct archive *a, uint32_t generation, size_t n_shards,
                                 struct archive_point *ends, struct error *err)
{
    struct round last = {0};
    struct stem series = {generation, 0};
    (void)pthread_mutex_lock(&a->writing);
    a->fence = FENCE_NONE; /* another writer may have had the archive */
    (void)pthread_mutex_unlock(&a->writing);
    enum error_code rc = peek_last(a, series, &last, err);
    if (!rc)
        rc = check_shards(series, &last, n_shards, ERR_MISMATCH, err);
    for (size_t s = 0; !rc && s < n_shards; s++)
        ends[s] = last.parts[s].last;
    return rc;
}

void reach_begin(struct archive_reach *reach, const struct archive_base *b)
{
    reach->n_shards = b->n_shards;
    for (size_t s = 0; s < b->n_shards; s++) {
        reach->ends[s] = b->copies[s].at;
        reach->forks[s] = (struct archive_fork){0};
    }
}

void reach_widen(struct archive_reach *reach, const struct round *r)
{
    for (size_t s = reach->n_shards; s < r->n_shards; s = ++reach->n_shards) {
        const struct archive_fork *fork = &r->parts[s].fork;
        reach->ends[s] = (struct archive_point){.index = fork->index, .clock_ms = fork->clock_ms};
        reach->forks[s] = *fork;
    }
}

/* Does the shard's log go on at `first`, or before it? */
static bool is_reached(const struct round *r, const struct archive_reach *reach, size_t s,
                       uint64_t first)
{
    const struct archive_fork *fork = &r->parts[s].fork;
    if (s < reach->n_shards)
        return first <= reach->ends[s].index + 1;
    return fork->split != 0 && first <= fork->index + 1;
}

bool round_has_gap(const struct round *r, const struct archive_reach *reach)
{
    for (size_t s = 0; s < r->n_shards; s++)
        if (!is_reached(r, reach, s, r->parts[s].first))
            return true;
    return false;
}

bool chain_has_gap(const struct round *r, const struct archive_reach *reach)
{
    for (size_t s = 0; s < r->n_shards; s++)
        if (!is_reached(r, reach, s, r->since[s]))
            return true;
    return false;
}

enum error_code round_check_order(struct stem series, const struct round *before,
                                  const struct round *r, struct error *err)
{
    bool ok = r->chain == r->number ? r->n_shards >= before->n_shards
                                    : r->chain == before->chain && r->n_shards == before->n_shards;
    for (size_t s = 0; ok && r->chain != r->number && s < r->n_shards; s++)
        ok = r->parts[s].first == before->parts[s].last.index + 1;
    return ok ? ERR_OK
              : error_set(err, ERR_CORRUPT,
                          "%s does not continue the round before it: two backups wrote at once",
                          name_of_round(series, r->number).text);
}

/* A clock never goes back along a log. A cluster that was wiped and founded again has the old name
 * and generation, but later times at earlier entries. */
static enum error_code check_history(size_t shard, struct archive_point end, struct archive_point p,
                                     struct error *err)
{
    if (p.index >= end.index || end.clock_ms == 0 || p.clock_ms <= end.clock_ms)
        return ERR_OK;
    return error_set(err, ERR_MISMATCH,
                     "the archive has another history of shard %zu, up to entry %" PRIu64
                     ": a cluster that was founded anew needs a new URL",
                     shard, end.index);
}

/* Entries that the series has already are left out, so a round may be repeated after an error. */
static enum error_code follow_tail(const struct round *tail, const struct archive_round *r,
                                   struct round *out, struct error *err)
{
    *out = *tail;
    out->number = tail->number + 1;
    out->n_shards = r->n_shards;
    out->writer = r->writer;
    if (tail->n_shards < r->n_shards)
        out->chain = out->number;
    for (size_t s = 0; s < r->n_shards; s++) {
        struct archive_point end = tail->parts[s].last;
        struct archive_part *p = &out->parts[s];
        *p = r->parts[s];
        if (end.index != 0)
            p->fork = tail->parts[s].fork;
        if (p->last.index == 0 && p->entries.len == 0) {
            *p = (struct archive_part){.first = end.index + 1, .last = end, .fork = p->fork};
            continue;
        }
        if (!part_is_whole(p) || p->last.clock_ms < 0)
            return error_set(err, ERR_USAGE, "the entries of shard %zu do not match their range",
                             s);
        enum error_code rc = check_history(s, end, p->last, err);
        if (rc)
            return rc;
        if (p->first < tail->since[s] && p->last.index < end.index)
            return error_set(err, ERR_CONFLICT,
                             "another backup has stored later entries of shard %zu", s);
        if (end.index && p->first >= tail->since[s] && p->first <= end.index + 1) {
            part_skip_to(p, end);
        } else {
            out->since[s] = p->first;
            out->chain = out->number;
        }
    }
    return ERR_OK;
}

/* If the last rounds were lost, their numbers must not be used again: a base would skip them. */
static enum error_code check_tail(struct archive *a, struct stem series, struct error *err)
{
    struct stem *bases;
    size_t n;
    enum error_code rc = archive_stems(a, NAME_BASES, &bases, &n, err);
    while (n && bases[n - 1].generation != series.generation)
        n--;
    struct archive_base b = {0};
    if (n && archive_get_base(a, series.generation, bases[n - 1].id, &b, NULL) == ERR_OK &&
        stem_equal(series_of(&b), series) && a->tail.number + 1 < b.first_round)
        rc = round_missing(series, b.first_round - 1, err);
    archive_base_free(&b);
    free(bases);
    return rc;
}

static enum error_code read_tail(struct archive *a, const struct archive_round *r,
                                 struct error *err)
{
    a->series = (struct stem){r->generation, r->salvage};
    enum error_code rc = peek_last(a, a->series, &a->tail, err);
    if (!rc) /* a writer that has taken over may have seen a split */
        rc = check_shards(a->series, &a->tail, r->n_shards, ERR_CONFLICT, err);
    return rc ? rc : check_tail(a, a->series, err);
}

static enum error_code store_next(struct archive *a, const struct archive_round *r,
                                  struct error *err)
{
    struct round next;
    enum error_code rc = follow_tail(&a->tail, r, &next, err);
    if (rc)
        return rc;
    if (a->fence == FENCE_SPACED) /* it need not continue whatever replaces the spacer */
        next.chain = next.number;
    struct buf content = {0};
    round_encode(&next, &content);
    rc = archive_store(a, name_of_round(a->series, next.number).text, buf_bytes(&content), NULL,
                       err);
    buf_free(&content);
    drop_entries(&next);
    a->tail = next;
    return rc;
}

static bool is_fenced(const struct archive *a, const struct archive_round *r)
{
    return a->fence != FENCE_NONE && r->n_shards >= a->tail.n_shards &&
           stem_equal(a->series, (struct stem){r->generation, r->salvage});
}

static enum error_code append(struct archive *a, const struct archive_round *r, struct error *err)
{
    enum error_code rc = ERR_OK;
    if (!is_fenced(a, r)) {
        a->fence = FENCE_NONE;
        if (a->tail.number == 0 || a->tail.n_shards != r->n_shards ||
            !stem_equal(a->series, (struct stem){r->generation, r->salvage}))
            rc = read_tail(a, r, err);
    }
    if (!rc)
        rc = store_next(a, r, err);
    if (a->fence == FENCE_SPACED)
        a->fence = FENCE_PASSED;
    return rc;
}

/* The store may have the round all the same, or get it later. */
static void forget_tail(struct archive *a)
{
    a->tail.number = 0;
    a->fence = FENCE_NONE;
}

enum error_code archive_put_round(struct archive *a, const struct archive_round *r,
                                  struct error *err)
{
    (void)pthread_mutex_lock(&a->writing);
    enum error_code rc = append(a, r, err);
    if (rc)
        forget_tail(a);
    (void)pthread_mutex_unlock(&a->writing);
    return rc;
}

/* A put that is still on its way has the number after the tail's. That number gets a *spacer*, a
 * round without entries. The late round may replace it: readers skip the entries that they have. */
static enum error_code put_spacer(struct archive *a, const struct archive_round *r,
                                  struct error *err)
{
    struct archive_round spacer = *r;
    struct round checked;
    enum error_code rc = follow_tail(&a->tail, r, &checked, err);
    spacer.n_shards = a->tail.n_shards ? a->tail.n_shards : r->n_shards;
    spacer.parts = zalloc_or_abort(spacer.n_shards * sizeof *spacer.parts);
    if (!rc)
        rc = store_next(a, &spacer, err);
    free(spacer.parts);
    return rc;
}

/* One step a call: the lease is checked between choosing a round's number and putting it.
 * @log store_overwrites: The store cannot refuse to overwrite an object. Action: Prefer another
 * store, and run `oneid-backup verify` if two backups ran at once. */
static enum error_code advance_fence(struct archive *a, const struct archive_round *r,
                                     bool *is_put_off, struct error *err)
{
    if (!a->has_warned)
        log_event(a->log, LOG_LEVEL_WARN, "store_overwrites",
                  "text=\"the store cannot refuse a put to a name that is taken, so the backup "
                  "leaves an empty round for the late put of an earlier one\"");
    a->has_warned = true;
    *is_put_off = !is_fenced(a, r) || a->fence == FENCE_TAIL_READ;
    if (!*is_put_off)
        return ERR_OK;
    bool is_read = is_fenced(a, r);
    enum error_code rc = is_read ? put_spacer(a, r, err) : read_tail(a, r, err);
    a->fence = is_read ? FENCE_SPACED : FENCE_TAIL_READ;
    return rc;
}

enum error_code archive_prepare_round(struct archive *a, const struct archive_round *r,
                                      bool *is_put_off, struct error *err)
{
    bool overwrites = *is_put_off = false;
    enum error_code rc = a->bucket->probe ? a->bucket->probe(a->bucket, &overwrites, err) : ERR_OK;
    if (rc || !overwrites)
        return rc;
    (void)pthread_mutex_lock(&a->writing);
    rc = advance_fence(a, r, is_put_off, err);
    if (rc) {
        forget_tail(a);
        *is_put_off = false;
    }
    (void)pthread_mutex_unlock(&a->writing);
    return rc;
}

static bool passes_a_copy(const struct round *r, const struct archive_base *b)
{
    for (size_t s = 0; s < r->n_shards && s < b->n_shards; s++)
        if (r->parts[s].last.index > b->copies[s].at.index)
            return true;
    return false;
}

enum error_code rounds_find_start(struct archive *a, const struct archive_base *b, uint64_t *first,
                                  struct error *err)
{
    struct round needed = {0}, probe;
    struct archive_reach copies;
    enum error_code rc = peek_last(a, series_of(b), &needed, err);
    reach_begin(&copies, b);
    for (size_t s = 0; !rc && s < b->n_shards; s++)
        rc = check_history(s, needed.parts[s].last, copies.ends[s], err);
    *first = needed.number + 1;
    if (rc || !passes_a_copy(&needed, b))
        return rc;
    /* The copies are recent: go back in growing steps, then halve. Round `low` is not needed. */
    for (uint64_t low = 0, step = 1; low + 1 < needed.number;) {
        uint64_t half = (needed.number - low) / 2;
        step = step < half ? step : half;
        uint64_t number = needed.number - step;
        rc = rounds_peek(a, series_of(b), number, &probe, err);
        if (rc && rc != ERR_NOT_FOUND)
            return rc;
        if (!rc && passes_a_copy(&probe, b))
            needed = probe;
        else
            low = number;
        step *= 2;
    }
    /* If these rounds do not reach back to the copies, later ones still may. */
    if (!round_has_gap(&needed, &copies))
        *first = needed.number;
    return ERR_OK;
}
