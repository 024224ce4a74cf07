/* Deletes old bases, and the copies and rounds that no base needs. Manifests go first, so the rest
 * is unreachable before it goes. Only names of our own shapes are deleted. A folder that cannot be
 * deleted does not stop the others. */
#include "archive_internal.h"

#include <archive/lines.h>

#include <stdlib.h>

struct kept {
    struct archive_span *spans;
    size_t n;
};

enum { OUTAGES_MAX = 3 }; /* each has waited for all retries of its call */

/* Zero it to start. */
struct failures {
    struct error first, last;
    unsigned n_outages;
};

static bool may_go_on(const struct failures *f)
{
    return f->last.code != ERR_CANCELLED && f->n_outages < OUTAGES_MAX;
}

/* `rc` is of a call that was given `&f->last`. True: it has succeeded. */
static bool note(struct failures *f, enum error_code rc)
{
    f->last.code = rc;
    f->n_outages += rc == ERR_UNAVAILABLE;
    if (f->first.code == ERR_OK)
        f->first = f->last;
    return rc == ERR_OK;
}

static bool is_restorable(const struct archive_span *s)
{
    return s->to_ms >= s->from_ms;
}

/* A damaged base may be put back, so it stays for as long as an intact one might. */
static bool is_damaged_needed(const struct archive_span *spans, size_t n, size_t i, msec_t since_ms)
{
    for (size_t k = i + 1; k < n && spans[i].base < since_ms; k++)
        if (is_restorable(&spans[k]) && spans[k].from_ms <= since_ms)
            return false;
    return true;
}

/* The first base of an undecided generation shows that it has a rival. Without that base it would
 * pass for the successor. */
static bool shows_rivalry(struct lines l, const struct archive_span *s)
{
    const struct line_generation *g = lines_get(l, s->generation);
    const struct line_generation *holder = l.list + l.n - 1;
    while (holder->place != LINE_ON)
        holder--;
    return g->place == LINE_UNDECIDED && g->rival == holder->generation && s->base <= g->first_ms;
}

/* A side line outdates no base of another generation, and keeps none beyond `since_ms`. */
static bool is_needed(struct lines l, const struct archive_span *spans, size_t n, size_t i,
                      msec_t since_ms)
{
    const struct archive_span *s = &spans[i];
    if (s->is_damaged)
        return is_damaged_needed(spans, n, i, since_ms);
    if (shows_rivalry(l, s))
        return true;
    bool is_newest = lines_get(l, s->generation)->place != LINE_SIDE;
    for (size_t k = i + 1; k < n; k++) {
        const struct archive_span *later = &spans[k];
        if (later->generation != s->generation && lines_get(l, later->generation)->place != LINE_ON)
            continue;
        if (!is_restorable(s)) { /* the newest may still get its log */
            is_newest &= later->is_salvage && !s->is_salvage;
        } else if (is_restorable(later)) {
            if (later->generation == s->generation && later->from_ms <= since_ms &&
                later->to_ms >= s->to_ms)
                return false;
            is_newest = false;
        }
    }
    return is_newest || (is_restorable(s) ? s->to_ms : s->base) >= since_ms;
}

static enum error_code remove_names(struct archive *a, const char *folder, const struct names *list,
                                    struct error *err)
{
    enum error_code rc = archive_check_stop(a, err);
    return rc ? rc : a->bucket->calls->remove(a->bucket, folder, list, err);
}

/* False: it is not known which bases stay. */
static bool prune_bases(struct archive *a, msec_t since_ms, struct kept *kept, struct failures *f)
{
    if (!note(f, archive_list(a, &kept->spans, &kept->n, &f->last)))
        return false;
    struct names old = {0};
    size_t n = kept->n;
    struct lines lines = lines_find(kept->spans, n, LINES_MAIN);
    kept->n = 0;
    for (size_t i = 0; i < n; i++) {
        struct archive_span s = kept->spans[i];
        struct name name = name_of_stem((struct stem){s.generation, s.base});
        if (is_needed(lines, kept->spans, n, i, since_ms))
            kept->spans[kept->n++] = s;
        else
            names_add(&old, bytes_of_str(name.text));
    }
    bool is_known = note(f, remove_names(a, NAME_BASES, &old, &f->last));
    free(old.items);
    free(lines.list);
    if (is_known || !may_go_on(f))
        return is_known;
    free(kept->spans); /* a manifest that stays keeps its rounds */
    return note(f, archive_list(a, &kept->spans, &kept->n, &f->last));
}

static enum error_code remove_copies(struct archive *a, struct stem base, struct error *err)
{
    struct names all = {0};
    enum error_code rc = bucket_list(a->bucket, name_of_copies(base).text, &all, err);
    size_t n = all.n;
    all.n = 0;
    for (size_t i = 0; i < n; i++)
        if (name_is_piece(all.items[i].text))
            all.items[all.n++] = all.items[i];
    if (!rc)
        rc = remove_names(a, name_of_copies(base).text, &all, err);
    free(all.items);
    return rc;
}

/* A base that is finished meanwhile was `begun` before the manifests are listed, or is among them.
 * A later one may be that of another process: a salvage runs beside a following backup. */
static void prune_copies(struct archive *a, struct failures *f)
{
    struct stem *copies, *bases = NULL;
    size_t n_copies, n_bases = 0;
    bool is_listed = note(f, archive_stems(a, NAME_COPIES, &copies, &n_copies, &f->last));
    (void)pthread_mutex_lock(&a->lock);
    struct stem begun = a->begun;
    (void)pthread_mutex_unlock(&a->lock);
    is_listed = is_listed && note(f, archive_stems(a, NAME_BASES, &bases, &n_bases, &f->last));
    for (size_t i = 0; is_listed && may_go_on(f) && i < n_copies; i++) {
        bool is_used =
            stem_equal(copies[i], begun) || (i + 1 == n_copies && copies[i].id > begun.id);
        for (size_t k = 0; k < n_bases; k++)
            is_used |= stem_equal(copies[i], bases[k]);
        if (!is_used)
            (void)note(f, remove_copies(a, copies[i], &f->last));
    }
    free(copies);
    free(bases);
}

/* The first round of the series that stays. The round before a base's first one stays too: it may
 * be the last, which the writer continues. A series whose first base is to come stays whole. */
static uint64_t first_kept(const struct kept *kept, struct stem series)
{
    uint64_t first = UINT64_MAX;
    bool is_superseded = false;
    for (size_t i = 0; i < kept->n; i++) {
        const struct archive_span *s = &kept->spans[i];
        struct stem own = {s->generation, s->is_salvage ? s->base : 0};
        bool is_unread = s->first_round == 0; /* it needs no more than the bases before it */
        if (is_unread && first == UINT64_MAX && s->generation == series.generation &&
            (series.id == 0 || series.id == s->base))
            first = 0;
        if (!is_unread && stem_equal(own, series) && s->first_round - 1 < first)
            first = s->first_round - 1;
        is_superseded |= series.id ? s->base > series.id : s->generation > series.generation;
    }
    return first == UINT64_MAX && !is_superseded ? 0 : first;
}

static enum error_code remove_rounds(struct archive *a, struct stem series, uint64_t first,
                                     uint64_t end, struct error *err)
{
    struct names rounds = {0};
    enum error_code rc = bucket_list(a->bucket, name_of_rounds(series, first).text, &rounds, err);
    size_t n = rounds.n;
    rounds.n = 0;
    for (size_t k = 0; k < n; k++) {
        uint64_t offset;
        if (name_is_round(rounds.items[k].text, &offset) && first + offset < end)
            rounds.items[rounds.n++] = rounds.items[k];
    }
    if (!rc)
        rc = remove_names(a, name_of_rounds(series, first).text, &rounds, err);
    free(rounds.items);
    return rc;
}

static void prune_series(struct archive *a, struct stem series, uint64_t end, struct failures *f)
{
    struct names folders = {0};
    (void)note(f, bucket_list(a->bucket, name_of_series(series).text, &folders, &f->last));
    for (size_t i = 0; may_go_on(f) && i < folders.n; i++) {
        uint64_t first;
        if (name_is_rounds(folders.items[i].text, &first) && first < end)
            (void)note(f, remove_rounds(a, series, first, end, &f->last));
    }
    free(folders.items);
}

/* The log of a side line, which no later generation supersedes: it has no base, it ends before
 * `since_ms`, and another generation has outlasted it. */
static bool is_abandoned(struct archive *a, const struct kept *kept, struct stem series,
                         msec_t since_ms, struct failures *f)
{
    msec_t newest_ms = 0, end_ms = 0;
    uint64_t number;
    struct round last = {0};
    for (const struct archive_span *s = kept->spans; s < kept->spans + kept->n; s++) {
        if (s->generation == series.generation)
            return false;
        newest_ms = s->to_ms > newest_ms ? s->to_ms : newest_ms;
    }
    if (!note(f, rounds_find_last(a, series, &number, &f->last)) || number == 0 ||
        !note(f, rounds_peek(a, series, number, &last, &f->last)))
        return false;
    for (const struct archive_part *p = last.parts; p < last.parts + last.n_shards; p++)
        end_ms = p->last.clock_ms > end_ms ? p->last.clock_ms : end_ms;
    return end_ms != 0 && end_ms < since_ms && end_ms < newest_ms; /* a spacer may have no time */
}

static void prune_rounds(struct archive *a, const struct kept *kept, msec_t since_ms,
                         struct failures *f)
{
    struct stem *series;
    size_t n;
    (void)note(f, archive_stems(a, NAME_ROUNDS, &series, &n, &f->last));
    for (size_t i = 0; may_go_on(f) && i < n; i++) {
        uint64_t end = first_kept(kept, series[i]);
        if (end == 0 && series[i].id == 0 && is_abandoned(a, kept, series[i], since_ms, f))
            end = UINT64_MAX;
        if (end > 1)
            prune_series(a, series[i], end, f);
    }
    free(series);
}

enum error_code archive_prune(struct archive *a, msec_t since_ms, struct error *err)
{
    if (!a->may_write)
        return error_set(err, ERR_USAGE, "the archive is open only for reading");
    struct kept kept = {0};
    struct failures f = {0};
    bool is_known = prune_bases(a, since_ms, &kept, &f);
    if (is_known)
        prune_copies(a, &f);
    if (is_known && may_go_on(&f))
        prune_rounds(a, &kept, since_ms, &f);
    free(kept.spans);
    if (f.first.code != ERR_OK && err)
        *err = f.first;
    return f.first.code;
}
