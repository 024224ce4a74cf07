#include "going_back.h"

#include "resend.h"

#include <inttypes.h>

static void on_erased(void *ctx, const struct erased_report *r)
{
    bool *has_warned = ctx;

    world_trace(&the_world, "erased %" PRIx64 ": outcome %d, profile %" PRIx64, r->person,
                (int)r->outcome, r->profile);
    the_world.seen.reerases += r->outcome <= ERASED_PART;
    *has_warned |=
        r->outcome == ERASED_HELD || r->outcome == ERASED_UNBARRED || r->outcome == ERASED_UNSURE;
}

/* True: the operator is told that events may bring a person back. */
static bool repeat_erases(const struct cut *c, const struct cut *end)
{
    struct erased *e = erased_new();
    bool has_warned = false;
    struct refounding r = {.erased = e, .on_erased = on_erased, .ctx = &has_warned};
    struct error err;

    if ((c->world->mutation != MUTATION_ERASES_NOT_REPEATED &&
         erased_collect(e, end->offline, c->at_ms, &err) != ERR_OK) ||
        cut_refound(c, r, &err) != ERR_OK)
        world_fail(c->world, "%s: %s (B7)", c->name, err.msg);
    erased_free(e);
    return has_warned;
}

/* After a day, here. */
static bool may_lack_tombstones(const struct cut *c, const struct cut *end)
{
    return end->at_ms - c->at_ms >= MSEC_PER_DAY;
}

/* The trail of a freed identity may lead to its next owner. */
static bool may_be_mistaken(const struct cut *c, const struct cut *end, uint32_t message)
{
    const struct world *w = c->world;
    uint32_t id = w->messages[message].ids[0];

    return may_lack_tombstones(c, end) && people_owner_of(w, message) != w->ids[id].digest;
}

static void check_erased(const struct cut *c, const struct cut *end, bool is_resent)
{
    for (uint32_t k = 0; k < c->world->plan.n_messages; k++) {
        bool is_erased = cut_has(end, c->history->commits[k]) && cut_has_erased(end, k);
        if (!census_can_count(&c->world->messages[k]))
            continue;
        if (is_erased && c->census->counted[k] > 0)
            world_fail(c->world, "%s: m%u was erased later, and counts%s (B7)", c->name, k,
                       is_resent ? " when it is sent again" : "");
        if (!is_erased && cut_has(c, c->history->commits[k]) && c->history->n_turns[k] == 0 &&
            !cut_may_undo(c, k) && c->census->counted[k] != 1 && !may_be_mistaken(c, end, k))
            world_fail(c->world, "%s: m%u was not erased, and is gone (B7)", c->name, k);
    }
}

/* The time of an erase after the cut; 0: there is none. */
static msec_t later_erase_ms(const struct cut *c)
{
    const struct history *h = c->history;
    const struct erase *e = h->n_erases ? &h->erases[rng_below(&c->world->rng, h->n_erases)] : NULL;

    return e && !cut_has(c, e->at) ? h->logs[e->at.shard].entries[e->at.index].clock_ms : 0;
}

/* Once tombstones are dropped, a restore may only be able to name a profile. */
static void go_back(struct cut *c, const struct cut *end)
{
    enum error_code codes[MESSAGES_MAX];

    world_trace(c->world, "%s has an archive up to %" PRId64, c->name, end->at_ms);
    bool has_warned = repeat_erases(c, end);
    cut_take_census(c);
    if (!has_warned || !may_lack_tombstones(c, end))
        check_erased(c, end, false);
    if (has_warned || c->world->failed)
        return;
    resend_all(c->world, c->offline, codes);
    cut_take_census(c);
    check_erased(c, end, true);
}

/* The archive ends during the erase, soon after it, or with the run. */
void going_back_check(const struct cut *to)
{
    struct world *w = to->world;
    msec_t erased_ms = later_erase_ms(to);

    if (erased_ms == 0)
        return;
    struct cut c = cut_fork(to), end = cut_fork(to);
    end.at_ms = world_chance(w, 300) ? INT64_MAX : erased_ms + world_between(w, 0, 3000);
    for (shard_id s = 0; s < (shard_id)w->n_shards; s++)
        cut_replay(&end, s);
    cut_fit(&c, w->plan.n_shards);
    cut_fit(&end, w->plan.n_shards);
    go_back(&c, &end);
    cut_close(&end);
    cut_close(&c);
}
