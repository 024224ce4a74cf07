#include "restore.h"

#include "causes.h"
#include "census.h"
#include "resend.h"

#include <offline/settle.h>

#include <inttypes.h>
#include <stdlib.h>

/* Of 1000 cuts. One with open merges is worth more. */
enum { LOOKED_AT = 400, RESUMED = 5, RESUMED_IF_OPEN = 40 };

struct cut {
    struct world *world;
    const struct history *history;
    struct offline *offline;
    struct census *census;
    msec_t at_ms;
    uint64_t ends[SHARDS_MAX]; /* the last entries */
    char name[48];
};

static struct offline *open_machines(struct world *w, const struct offline *like)
{
    struct offline *o = offline_new(&w->map);

    for (shard_id s = 0; s < o->n_shards; s++) {
        struct image image = {0};
        if (like)
            image_take(&image, like->shards[s].store, 1);
        if (offline_open(o, s, image_open(&image), NULL) != ERR_OK)
            abort();
        image_clear(&image);
    }
    o->now_ms = world_wall(w);
    return o;
}

/* --- cutting --- */

static void replay(struct cut *c, shard_id shard)
{
    const struct shard_log *l = &c->history->logs[shard];
    struct error err;

    for (uint64_t i = c->ends[shard] + 1; i < l->n; i++) {
        struct bytes data = l->entries[i].data;
        bool is_past = offline_is_past(data, c->at_ms);
        if (is_past && c->world->mutation != MUTATION_CUT_NO_PREFIX)
            return;
        if (is_past || (data.len == 0 && c->ends[shard] + 1 < i))
            continue;
        if (offline_apply(c->offline, shard, data, &err) != ERR_OK)
            world_fail(c->world, "%s: %s", c->name, err.msg);
        c->ends[shard] = i;
    }
}

/* Backups begin once all shards have their rules. 0: that never happened. */
static msec_t first_time(const struct cut *c)
{
    msec_t at_ms = 1;

    for (size_t s = 0; s < c->offline->n_shards; s++) {
        const struct shard_log *l = &c->history->logs[s];
        if (!l->begins)
            return 0;
        if (l->entries[l->begins].clock_ms > at_ms)
            at_ms = l->entries[l->begins].clock_ms;
    }
    return at_ms;
}

/* The next time that gives another cut; 0: none does. */
static msec_t next_time(const struct cut *c)
{
    msec_t at_ms = 0;

    for (size_t s = 0; s < c->offline->n_shards; s++) {
        const struct shard_log *l = &c->history->logs[s];
        const struct logged *next = c->ends[s] + 1 < l->n ? &l->entries[c->ends[s] + 1] : NULL;
        if (next && (at_ms == 0 || next->clock_ms < at_ms))
            at_ms = next->clock_ms;
    }
    return at_ms;
}

/* --- the contents of a cut --- */

/* By the model's clocks, not by the replay. */
static bool has(const struct cut *c, struct commit at)
{
    return at.index && c->history->logs[at.shard].entries[at.index].clock_ms <= c->at_ms;
}

static bool has_erased(const struct cut *c, uint32_t message)
{
    const struct history *h = c->history;

    for (const struct erase *e = h->erases; e < h->erases + h->n_erases; e++) {
        if (e->person == people_erased_with(c->world, message))
            return has(c, e->at);
    }
    return false;
}

/* The message itself, or another one with its id. */
static bool has_any_copy(const struct cut *c, const struct message *m, const uint32_t *counted)
{
    for (uint32_t k = 0; k < c->world->plan.n_messages; k++) {
        if ((has(c, c->history->commits[k]) || (counted && counted[k])) &&
            strcmp(c->world->messages[k].text, m->text) == 0)
            return true;
    }
    return false;
}

static void check_digests(const struct cut *c)
{
    for (size_t s = 0; s < c->offline->n_shards; s++) {
        const struct offline_shard *o = &c->offline->shards[s];
        const struct mark *live = &c->world->shards[s].marks[c->ends[s]];
        if (machine_digest(o->machine) != live->written ||
            (live->state && image_digest(o->store) != live->state))
            world_fail(c->world, "%s: s%zu differs from the live state at %" PRIu64 " (B4)",
                       c->name, s, c->ends[s]);
    }
}

static void check_events(const struct cut *c)
{
    const struct history *h = c->history;

    for (uint32_t k = 0; k < c->world->plan.n_messages; k++) {
        const struct message *m = &c->world->messages[k];
        uint32_t times = has(c, h->commits[k]) && !has_erased(c, k);
        if (census_can_count(m) && c->census->counted[k] != times)
            world_fail(c->world, "%s: m%u counts %u times, not %u (B3)", c->name, k,
                       c->census->counted[k], times);
        if (h->is_acked[k] && h->acked_ms[k] <= c->at_ms && !has(c, h->commits[k]) &&
            !has_any_copy(c, m, NULL))
            world_fail(c->world, "%s: m%u was acknowledged before, and is missing (B3)", c->name,
                       k);
    }
}

/* --- going on from a cut --- */

static void check_resent(const struct cut *c, const enum error_code *codes)
{
    const uint32_t *counted = c->census->counted;

    for (uint32_t k = 0; k < c->world->plan.n_messages; k++) {
        const struct message *m = &c->world->messages[k];
        bool was_there = has(c, c->history->commits[k]);
        if (error_is_retryable(codes[k]) || (codes[k] && !c->world->plan.changes_people))
            world_fail(c->world, "%s: m%u is sent again, and answered %s (B3)", c->name, k,
                       error_name(codes[k]));
        if (!census_can_count(m))
            continue;
        if (was_there ? counted[k] != !has_erased(c, k)
                      : counted[k] > 1 || (codes[k] == ERR_OK && !has_any_copy(c, m, counted)))
            world_fail(c->world, "%s: m%u is sent again, and counts %u times (B3)", c->name, k,
                       counted[k]);
    }
}

static void settle(struct cut *c, struct offline *o)
{
    struct error err;

    if (offline_settle(o, &err) != ERR_OK)
        world_fail(c->world, "%s: %s (B2)", c->name, err.msg);
    census_take(c->census, o, c->name);
    if (c->census->n_open > 0)
        world_fail(c->world, "%s: settling leaves a merge or an erase (B2)", c->name);
    check_events(c);
}

static void resume(struct cut *c)
{
    struct offline *o = open_machines(c->world, c->offline);
    enum error_code codes[MESSAGES_MAX];

    if (world_chance(c->world, 700))
        settle(c, o);
    resend_all(c->world, o, codes);
    census_take(c->census, o, c->name);
    if (c->census->n_open > 0)
        world_fail(c->world, "%s: sweeps leave a merge or an erase (B2)", c->name);
    check_resent(c, codes);
    c->world->seen.resumptions++;
    offline_free(o);
}

static void look_at(struct cut *c)
{
    struct world *w = c->world;

    check_digests(c);
    census_take(c->census, c->offline, c->name);
    check_events(c);
    w->seen.restores++;
    w->seen.open_restores += c->census->n_open > 0;
    if (!w->failed && w->mutation == MUTATION_NONE &&
        world_chance(w, c->census->n_open ? RESUMED_IF_OPEN : RESUMED))
        resume(c);
}

void restore_check(struct world *w)
{
    struct cut c = {.world = w,
                    .history = causes_history(w),
                    .offline = open_machines(w, NULL),
                    .census = census_open(w)};

    for (c.at_ms = first_time(&c); c.at_ms && !w->failed; c.at_ms = next_time(&c)) {
        snprintf(c.name, sizeof c.name, "the cut at %" PRId64, c.at_ms);
        for (shard_id s = 0; s < w->plan.n_shards; s++)
            replay(&c, s);
        if (w->mutation != MUTATION_NONE || world_chance(w, LOOKED_AT))
            look_at(&c);
    }
    census_close(c.census);
    offline_free(c.offline);
}
