#include "restore.h"

#include "going_back.h"
#include "imports.h"
#include "resend.h"
#include "salvage.h"

#include <offline/settle.h>
#include <profiles/tables.h>

#include <inttypes.h>

/* Of 1000 cuts, and of 1000 that are looked at. One with open merges is worth more. */
enum { LOOKED_AT = 400 };
enum { CROSS_CHECKED = 200, RESUMED = 5, RESUMED_IF_OPEN = 40, GONE_BACK = 150, SALVAGED = 50 };

/* --- the times --- */

/* Backups begin once all shards have a schema. 0: that never happened. */
static msec_t first_time(const struct cut *c)
{
    msec_t at_ms = 1;

    for (size_t s = 0; s < c->world->plan.n_shards; s++) {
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

/* The message itself, or another one with its id. After `counted`, links are taken on trust. */
static bool has_any_copy(const struct cut *c, const struct message *m, const uint32_t *counted)
{
    /* A barrier keeps no spare, and an erased person's ids outlast the undo. */
    bool has_barriers = c->world->seen.erases + c->world->seen.frees + c->world->seen.displaced > 0;
    sender_set undone = counted && !has_barriers ? cut_undone(c) : 0;

    for (uint32_t k = 0; k < c->world->plan.n_messages; k++) {
        if (!(undone & sender_of(&c->world->messages[k])) &&
            (cut_has(c, c->history->commits[k]) ||
             (counted && (counted[k] || c->world->messages[k].mandate))) &&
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
        if (!o->machine)
            continue;
        if (machine_digest(o->machine) != live->written ||
            (live->state && image_digest(o->store) != live->state))
            world_fail(c->world, "%s: s%zu differs from the live state at %" PRIu64 " (B4)",
                       c->name, s, c->ends[s]);
        if (machine_tables_version(o->machine) >
            machine_table_version(c->offline->shards[0].machine))
            world_fail(c->world, "%s: s%zu names tables that shard 0 lacks (T4)", c->name, s);
    }
}

static void check_events(const struct cut *c, bool is_settled)
{
    const struct history *h = c->history;

    for (uint32_t k = 0; k < c->world->plan.n_messages; k++) {
        const struct message *m = &c->world->messages[k];
        uint32_t times = cut_counts(c, k) && !cut_has_erased(c, k);
        if (is_settled && cut_may_undo(c, k))
            times = c->census->counted[k] > 0;
        if (census_can_count(m) && c->census->counted[k] != times)
            world_fail(c->world, "%s: m%u counts %u times, not %u (B3)", c->name, k,
                       c->census->counted[k], times);
        if (h->is_acked[k] && h->acked_ms[k] <= c->at_ms && !cut_has(c, h->commits[k]) &&
            !has_any_copy(c, m, NULL) && !m->is_opening)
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
        bool was_there = cut_counts(c, k);
        if (error_is_retryable(codes[k]) || (codes[k] && !c->world->plan.changes_people))
            world_fail(c->world, "%s: m%u is sent again, and answered %s (B3)", c->name, k,
                       error_name(codes[k]));
        if (!census_can_count(m))
            continue;
        if (cut_undone(c) & sender_of(m) ? counted[k] > 0
            : was_there                  ? counted[k] != !cut_has_erased(c, k)
                        : counted[k] > 1 || (codes[k] == ERR_OK && !has_any_copy(c, m, counted)))
            world_fail(c->world, "%s: m%u is sent again, and counts %u times (B3)", c->name, k,
                       counted[k]);
    }
}

static void settle(const struct cut *c)
{
    struct error err;

    if (offline_settle(c->offline, &err) != ERR_OK)
        world_fail(c->world, "%s: %s (B2)", c->name, err.msg);
    cut_take_census(c);
    if (c->census->n_open > 0)
        world_fail(c->world, "%s: settling leaves a merge or an erase (B2)", c->name);
    check_events(c, true);
    salvage_check_clean(c, "B2");
}

static void resume(const struct cut *from)
{
    struct cut c = cut_fork(from);
    enum error_code codes[MESSAGES_MAX];

    cut_fit(&c, c.world->plan.n_shards);
    bool is_undoing = resend_has_undos(c.offline);
    if (world_chance(c.world, 700))
        settle(&c);
    resend_all(c.world, c.offline, codes);
    cut_take_census(&c);
    if (c.census->n_open > 0)
        world_fail(c.world, "%s: sweeps leave a merge or an erase (B2)", c.name);
    if (resend_has_undos(c.offline))
        world_fail(c.world, "%s: an undo does not end (U7)", c.name);
    check_resent(&c, codes);
    c.world->seen.resumptions++;
    c.world->seen.undone_restores += is_undoing;
    cut_close(&c);
}

/* --- all cuts --- */

/* True: the cut has open merges or erases. */
static bool check_contents(const struct cut *c)
{
    struct world *w = c->world;

    cut_take_census(c);
    check_events(c, false);
    bool is_open = c->census->n_open > 0;
    w->seen.restores++;
    w->seen.open_restores += is_open;
    if (!w->failed && world_chance(w, CROSS_CHECKED))
        salvage_check_clean(c, "B2");
    return is_open;
}

static bool check_fitted(const struct cut *from)
{
    struct cut c = cut_fork(from);

    cut_fit(&c, c.world->plan.n_shards);
    bool is_open = check_contents(&c);
    c.world->seen.split_restores += c.offline->n_shards > c.world->plan.n_shards;
    cut_close(&c);
    return is_open;
}

static void look_at(const struct cut *c)
{
    struct world *w = c->world;

    check_digests(c);
    bool is_open = w->n_shards > w->plan.n_shards ? check_fitted(c) : check_contents(c);
    is_open = is_open || resend_has_undos(c->offline);
    if (!w->failed && world_chance(w, is_open ? RESUMED_IF_OPEN : RESUMED))
        resume(c);
    if (!w->failed && world_chance(w, GONE_BACK))
        going_back_check(c);
    if (!w->failed && world_chance(w, SALVAGED))
        salvage_check(c);
}

void restore_check(struct world *w)
{
    struct cut c = cut_open(w, census_open(w));

    for (c.at_ms = first_time(&c); c.at_ms && !w->failed; c.at_ms = next_time(&c)) {
        snprintf(c.name, sizeof c.name, "the cut at %" PRId64, c.at_ms);
        for (shard_id s = 0; s < (shard_id)w->n_shards; s++)
            cut_replay(&c, s);
        if (w->mutation != MUTATION_NONE || world_chance(w, LOOKED_AT))
            look_at(&c);
    }
    census_close(c.census);
    cut_close(&c);
}
