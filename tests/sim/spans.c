#include "spans.h"

#include "causes.h"
#include "shelf.h"

#include <inttypes.h>
#include <stdlib.h>

static const struct logged *logged_at(const struct world *w, size_t shard, uint64_t index)
{
    const struct shard_log *l = &causes_history(w)->logs[shard];
    uint64_t slot = model_slot(&w->shards[shard], index);

    return slot < l->n ? &l->entries[slot] : NULL;
}

/* Moves `*end`, the last index that a restore has, over the part. */
static void check_part(struct world *w, size_t shard, const struct archive_part *part,
                       uint64_t *end)
{
    for (struct reader r = reader_of(part->entries); reader_left(&r) > 0 && !w->failed;) {
        const struct logged *live = logged_at(w, shard, ++*end);
        if (!live || !bytes_equal(reader_bytes(&r), live->data))
            world_fail(w, "s%zu: the archive's entry %" PRIu64 " is not the committed one (B5)",
                       shard, *end);
    }
    if (!w->failed && part->entries.len > 0 && part->last.digest &&
        part->last.digest != model_mark(&w->shards[shard], *end)->written)
        world_fail(w, "s%zu: the archive has another digest at %" PRIu64 " (B4)", shard, *end);
}

static enum error_code read_log(struct world *w, struct archive *a, const struct archive_base *b,
                                uint64_t *ends, struct error *err)
{
    struct archive_log *log = NULL;
    struct archive_round round;
    enum error_code rc = archive_log_open(a, b, &log, err);

    if (rc != ERR_OK)
        return rc;
    while ((rc = archive_log_next(log, &round, err)) == ERR_OK) {
        for (size_t s = 0; s < round.n_shards; s++)
            check_part(w, s, &round.parts[s], &ends[s]);
    }
    archive_log_close(log);
    return rc == ERR_NOT_FOUND ? ERR_OK : rc;
}

/* The log of a shard that the base lacks begins at its fork. */
static enum error_code find_forks(struct world *w, struct archive *a, const struct archive_base *b,
                                  uint64_t *ends, struct error *err)
{
    static struct archive_reach reach; /* large */

    if (w->n_shards == b->n_shards)
        return ERR_OK;
    enum error_code rc = archive_get_reach(a, b, &reach, err);
    for (size_t s = b->n_shards; rc == ERR_OK && s < reach.n_shards; s++) {
        const struct archive_fork *f = &reach.forks[s];
        const struct model *child = &w->shards[s];
        ends[s] = f->index;
        if (f->split != child->child.split || f->parent != child->child.parent ||
            f->parent_index != child->child.fork_index || f->index != child->child.forked_at)
            world_fail(w, "s%zu: the archive has another fork (B5)", s);
    }
    return rc;
}

/* An archive without a child has nothing from its fork on. */
static msec_t clock_at_end(const struct world *w, size_t shard, uint64_t end)
{
    const struct model *s = &w->shards[shard];

    if (end == 0 && s->child.split)
        return logged_at(w, s->child.parent, s->child.fork_index)->clock_ms;
    return logged_at(w, shard, end)->clock_ms;
}

static void check_span(struct world *w, struct archive *a, const struct archive_span *span)
{
    struct archive_base b = {0};
    uint64_t ends[SHARDS_MAX] = {0};
    struct error err;
    enum error_code rc = archive_get_base(a, span->generation, span->base, &b, &err);

    for (size_t s = 0; rc == ERR_OK && s < b.n_shards; s++) {
        uint64_t begins = causes_history(w)->logs[s].begins;
        ends[s] = b.copies[s].at.index;
        if (logged_at(w, s, ends[s])->clock_ms > span->from_ms || !begins ||
            model_slot(&w->shards[s], ends[s]) < begins)
            world_fail(w, "s%zu: a listed time is before its copy or its schema (B5)", s);
        rc = archive_get_copy(a, &b, (shard_id)s, NULL, NULL, &err);
    }
    if (rc != ERR_OK || find_forks(w, a, &b, ends, &err) != ERR_OK ||
        read_log(w, a, &b, ends, &err) != ERR_OK)
        world_fail(w, "a listed time cannot be read: %s (B5)", err.msg);
    for (size_t s = 0; s < w->n_shards && !w->failed; s++) {
        if (clock_at_end(w, s, ends[s]) <= span->to_ms)
            world_fail(w, "s%zu: the archive has not passed a listed time (B5)", s);
    }
    archive_base_free(&b);
    w->seen.spans++;
}

/* Free the result. */
static struct archive_span *list(struct world *w, struct archive *a, size_t *n)
{
    struct archive_span *spans = NULL;
    struct error err;

    *n = 0;
    if (archive_list(a, &spans, n, &err) != ERR_OK)
        world_fail(w, "the archive cannot be listed: %s (B5)", err.msg);
    for (size_t i = 0; i < *n && w->mutation == MUTATION_LAST_CLOCK_LISTED; i++)
        spans[i].to_ms++;
    return spans;
}

static void on_finding(void *ctx, bool is_damage, const char *text)
{
    struct world *w = ctx;

    w->seen.gaps += !is_damage;
    if (is_damage)
        world_fail(w, "the archive is damaged: %s (B5)", text);
}

void spans_check(struct world *w)
{
    struct archive *a = shelf_open_archive(false);
    struct archive_verified verified;
    struct error err;
    size_t n;
    struct archive_span *spans = list(w, a, &n);

    for (size_t i = 0; i < n && !w->failed; i++) {
        if (spans[i].from_ms <= spans[i].to_ms)
            check_span(w, a, &spans[i]);
    }
    if (archive_verify(a, &(struct archive_verifier){w, NULL, on_finding}, &verified, &err))
        world_fail(w, "the archive cannot be verified: %s (B5)", err.msg);
    free(spans);
    archive_close(a);
}

void spans_check_time(struct world *w, msec_t at_ms)
{
    struct archive *a = shelf_open_archive(false);
    bool is_listed = false;
    size_t n;
    struct archive_span *spans = list(w, a, &n);

    for (size_t i = 0; i < n; i++)
        is_listed |= spans[i].from_ms <= at_ms && at_ms <= spans[i].to_ms;
    if (!is_listed)
        world_fail(w, "an archiver calls %" PRId64 " restorable, which is not listed (B5)", at_ms);
    free(spans);
    archive_close(a);
}
