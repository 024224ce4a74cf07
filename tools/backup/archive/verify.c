/* Reads every object that a restore may need, and reports all that is wrong. */
#include "ahead.h"

#include <base/alloc.h>

#include <inttypes.h>
#include <stdlib.h>

struct verifying {
    struct archive *archive;
    const struct archive_verifier *hooks;
    struct archive_verified *totals;
    struct error *err;
    struct archive_base *bases;
    size_t n_bases;
    uint64_t done, total; /* objects */
};

/* The rounds of a series that its bases need. */
struct stretch {
    struct stem series;
    uint64_t first, last;
    uint64_t witnessed; /* a base was written after this round */
};

static void report(struct verifying *v, bool is_damage, const char *text)
{
    v->totals->damaged += is_damage;
    v->totals->gaps += !is_damage;
    if (v->hooks && v->hooks->finding)
        v->hooks->finding(v->hooks->context, is_damage, text);
}

static bool is_store_well(struct verifying *v)
{
    struct bucket *b = v->archive->bucket;
    struct buf label = {0};
    enum error_code rc = b->calls->get(b, NAME_LABEL, &label, NULL);
    buf_free(&label);
    return rc == ERR_OK || rc == ERR_NOT_FOUND;
}

/* A fault of one object is a finding. A fault of the store ends the check. */
static enum error_code judge(struct verifying *v, enum error_code rc, const struct error *why)
{
    if (rc == ERR_CORRUPT || rc == ERR_MISMATCH ||
        ((rc == ERR_DENIED || rc == ERR_IO) && is_store_well(v)))
        report(v, true, why->msg);
    else if (rc)
        return error_set(v->err, rc, "%s", why->msg);
    return ERR_OK;
}

static void advance(struct verifying *v, uint64_t objects)
{
    v->done += objects;
    if (v->hooks && v->hooks->progress)
        v->hooks->progress(v->hooks->context, v->done, v->total);
}

static bool is_pruned(struct verifying *v, const struct archive_base *b)
{
    struct archive_base again;
    enum error_code rc = archive_get_base(v->archive, b->generation, b->id, &again, NULL);
    archive_base_free(&again);
    return rc == ERR_NOT_FOUND;
}

/* A running backup may prune beside the check. */
static bool is_round_needed(struct verifying *v, struct stem series, uint64_t number)
{
    for (size_t i = 0; i < v->n_bases; i++) {
        const struct archive_base *b = &v->bases[i];
        if (stem_equal(series_of(b), series) && b->first_round <= number && !is_pruned(v, b))
            return true;
    }
    return false;
}

static enum error_code read_manifests(struct verifying *v)
{
    struct stem *stems;
    size_t n;
    enum error_code rc = archive_stems(v->archive, NAME_BASES, &stems, &n, v->err);
    v->bases = zalloc_or_abort((n + 1) * sizeof *v->bases);
    for (size_t i = 0; !rc && i < n; i++) {
        struct archive_base *b = &v->bases[v->n_bases];
        struct error why;
        rc = archive_get_base(v->archive, stems[i].generation, stems[i].id, b, &why);
        v->n_bases += rc == ERR_OK;
        rc = rc == ERR_NOT_FOUND ? ERR_OK : judge(v, rc, &why);
    }
    free(stems);
    return rc;
}

static enum error_code find_stretches(struct verifying *v, struct stretch *all, size_t *n)
{
    for (size_t i = 0; i < v->n_bases; i++) {
        const struct archive_base *b = &v->bases[i];
        struct stretch *s = all;
        while (s < all + *n && !stem_equal(s->series, series_of(b)))
            s++;
        if (s == all + *n) {
            *s = (struct stretch){series_of(b), b->first_round, 0, 0};
            (*n)++;
            enum error_code rc = rounds_find_last(v->archive, s->series, &s->last, v->err);
            if (rc)
                return rc;
        }
        if (b->first_round < s->first)
            s->first = b->first_round;
        if (b->first_round - 1 > s->witnessed)
            s->witnessed = b->first_round - 1;
        for (size_t shard = 0; shard < b->n_shards; shard++)
            v->total += b->copies[shard].n_pieces;
    }
    for (size_t i = 0; i < *n; i++)
        v->total += all[i].last >= all[i].first ? all[i].last + 1 - all[i].first : 0;
    return ERR_OK;
}

static enum error_code check_copies(struct verifying *v, const struct archive_base *b)
{
    for (size_t s = 0; s < b->n_shards; s++) {
        if (b->is_salvage && !b->copies[s].token)
            continue;
        struct error why;
        enum error_code rc = archive_get_copy(v->archive, b, (shard_id)s, NULL, NULL, &why);
        if (rc == ERR_CORRUPT && is_pruned(v, b))
            return ERR_OK;
        if (judge(v, rc, &why))
            return rc;
        v->totals->bytes += b->copies[s].bytes;
        advance(v, b->copies[s].n_pieces);
    }
    v->totals->bases++;
    return ERR_OK;
}

static void report_gaps(struct verifying *v, struct stem series, const struct round *before,
                        const struct round *r)
{
    for (size_t s = 0; s < r->n_shards; s++) {
        struct error text;
        if (s >= before->n_shards && r->parts[s].fork.split == 0) {
            (void)error_set(&text, ERR_OK,
                            "the backup missed the split that made shard %zu, before %s", s,
                            name_of_round(series, r->number).text);
            report(v, false, text.msg);
        }
        uint64_t end = s < before->n_shards ? before->parts[s].last.index : 0;
        if (end == 0 || r->parts[s].first <= end + 1)
            continue;
        (void)error_set(&text, ERR_OK,
                        "the backup missed the entries %" PRIu64 " to %" PRIu64
                        " of shard %zu, before %s",
                        end + 1, r->parts[s].first - 1, s, name_of_round(series, r->number).text);
        report(v, false, text.msg);
    }
}

static enum error_code check_rounds(struct verifying *v, const struct stretch *s)
{
    struct error why;
    if (s->last < s->witnessed)
        (void)judge(v, round_missing(s->series, s->witnessed, &why), &why);
    struct round *pair = zalloc_or_abort(2 * sizeof *pair);
    struct ahead *h = ahead_start(
        v->archive, (struct ahead_range){.stem = s->series, .first = s->first, .end = s->last + 1});
    enum error_code rc = ERR_OK;
    for (uint64_t number = s->first; !rc && number <= s->last; number++) {
        struct round *r = &pair[number % 2], *before = &pair[(number + 1) % 2];
        struct bytes content;
        rc = ahead_wait(h, &content, &why);
        if (!rc)
            rc = rounds_parse(content, s->series, number, r, &why);
        if (rc) {
            r->number = 0;
        } else {
            v->totals->rounds++;
            v->totals->bytes += content.len;
        }
        if (!rc && before->number) {
            rc = round_check_order(s->series, before, r, &why);
            report_gaps(v, s->series, before, r);
        }
        if (rc == ERR_CORRUPT && !is_round_needed(v, s->series, number))
            rc = ERR_OK;
        rc = judge(v, rc, &why);
        advance(v, 1);
    }
    ahead_stop(h);
    free(pair);
    return rc;
}

enum error_code archive_verify(struct archive *a, const struct archive_verifier *hooks,
                               struct archive_verified *out, struct error *err)
{
    *out = (struct archive_verified){0};
    struct verifying v = {.archive = a, .hooks = hooks, .totals = out, .err = err};
    if (a->label_damage.code)
        report(&v, true, a->label_damage.msg);
    enum error_code rc = read_manifests(&v);
    struct stretch *stretches = alloc_or_abort((v.n_bases + 1) * sizeof *stretches);
    size_t n_stretches = 0;
    if (!rc)
        rc = find_stretches(&v, stretches, &n_stretches);
    for (size_t i = 0; !rc && i < v.n_bases; i++)
        rc = check_copies(&v, &v.bases[i]);
    for (size_t i = 0; !rc && i < n_stretches; i++)
        rc = check_rounds(&v, &stretches[i]);
    for (size_t i = 0; i < v.n_bases; i++)
        archive_base_free(&v.bases[i]);
    free(v.bases);
    free(stretches);
    return rc;
}
