/* Reads the log that follows a base. */
#include "ahead.h"

#include <base/alloc.h>

#include <stdlib.h>

struct archive_log {
    struct stem series;
    uint64_t next, last;
    struct ahead *ahead;
    struct error ended; /* every later call repeats it */
    struct round before, round;
    struct archive_reach reach;
};

enum error_code archive_log_open(struct archive *a, const struct archive_base *b,
                                 struct archive_log **out, struct error *err)
{
    *out = NULL;
    /* The writer of a base has not been told its first round. */
    struct archive_base stored = {0};
    enum error_code rc =
        b->first_round ? ERR_OK : archive_get_base(a, b->generation, b->id, &stored, err);
    uint64_t first = b->first_round ? b->first_round : stored.first_round, last = 0;
    archive_base_free(&stored);
    if (!rc)
        rc = rounds_find_last(a, series_of(b), &last, err);
    if (rc)
        return rc;
    if (last + 1 < first)
        return round_missing(series_of(b), first - 1, err);
    struct archive_log *l = *out = zalloc_or_abort(sizeof *l);
    l->series = series_of(b);
    l->next = first;
    l->last = last;
    reach_begin(&l->reach, b);
    l->ahead =
        ahead_start(a, (struct ahead_range){.stem = l->series, .first = first, .end = last + 1});
    return ERR_OK;
}

static enum error_code read_round(struct archive_log *l, struct error *err)
{
    if (l->next > l->last)
        return error_set(err, ERR_NOT_FOUND, "the archived log ends");
    struct bytes content;
    enum error_code rc = ahead_wait(l->ahead, &content, err);
    if (!rc)
        rc = rounds_parse(content, l->series, l->next++, &l->round, err);
    if (!rc && l->before.number)
        rc = round_check_order(l->series, &l->before, &l->round, err);
    if (rc)
        return rc;
    if (round_has_gap(&l->round, &l->reach))
        return error_set(err, ERR_NOT_FOUND, "the archived log has a gap before %s",
                         name_of_round(l->series, l->round.number).text);
    l->before = l->round;
    reach_widen(&l->reach, &l->round);
    for (size_t s = 0; s < l->round.n_shards; s++) {
        part_skip_to(&l->round.parts[s], l->reach.ends[s]);
        l->reach.ends[s] = l->round.parts[s].last;
    }
    return ERR_OK;
}

enum error_code archive_log_next(struct archive_log *l, struct archive_round *out,
                                 struct error *err)
{
    if (!l->ended.code)
        l->ended.code = read_round(l, &l->ended);
    if (l->ended.code && err)
        *err = l->ended;
    if (!l->ended.code)
        *out = (struct archive_round){l->series.generation, l->series.id, l->round.n_shards,
                                      l->round.parts, l->round.writer};
    return l->ended.code;
}

void archive_log_close(struct archive_log *l)
{
    if (!l)
        return;
    ahead_stop(l->ahead);
    free(l);
}
