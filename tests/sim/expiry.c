/* Orders are kept for years, and visits for a day. The rows of each person must have all of their
 * events that a window can reach (29). In the end no visit is left (30). */
#include "sim.h"

#include "machine_internal.h"

#include <inttypes.h>

struct held {
    int64_t orders, fresh_visits, visits;
    uint32_t waiting; /* events in the inbox */
};

static void add_cells(struct bytes row, int32_t today, struct held *h)
{
    struct behaviour_iter it;
    struct behaviour_cell cell;

    (void)behaviour_iter_init(&it, row);
    while (behaviour_next(&it, &cell)) {
        bool is_visit = cell.event == name_id_of(NAME_EVENT, bytes_of_str("visit"));
        bool is_order = cell.event == name_id_of(NAME_EVENT, bytes_of_str("order"));
        h->orders += is_order ? cell.count : 0;
        h->visits += is_visit ? cell.count : 0;
        h->fresh_visits += is_visit && cell.day >= today - 1 ? cell.count : 0;
    }
}

/* Fresh visits are those of today and yesterday: a router may be a day behind. */
static struct held held_by(struct world *w, const struct ghost *g, int32_t today)
{
    struct machine *m = w->shards[g->shard].machine;
    struct held h = {0};
    struct profile p;
    struct fragment f;
    struct bytes row;

    if (!profile_load(m, g->id, &p))
        return h;
    overflow_fetch_ids(m, &p.rec);
    for (size_t i = 0; i < p.rec.n_ids && fragment_get(m, p.rec.ids[i].handle, &f); i++) {
        h.waiting += f.n_joined;
        for (size_t b = 0; b < f.n_buckets; b++) {
            if (behaviour_row_get(m, p.rec.ids[i].handle, &f, f.buckets[b], &row))
                add_cells(row, today, &h);
            else
                world_fail(w, "%" PRIx64 " lacks a row of behaviour (29)", g->id);
        }
    }
    return h;
}

static int32_t latest_day(const struct world *w)
{
    int32_t day = 0;

    for (uint32_t s = 0; s < w->n_shards; s++) {
        if (machine_today(w->shards[s].machine) > day)
            day = machine_today(w->shards[s].machine);
    }
    return day;
}

void expiry_check(struct world *w, const struct ghost *g)
{
    int32_t today = latest_day(w);
    struct held is = held_by(w, g, today), want = {0};

    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        const struct message *m = &w->messages[k];
        if (!people_owns(w, g, k))
            continue;
        want.orders += m->has_behaviour;
        want.visits += m->is_visit;
        want.fresh_visits += m->is_visit && m->day >= today - 1;
    }
    if (is.orders != want.orders || is.fresh_visits != want.fresh_visits || is.visits > want.visits)
        world_fail(w, "the behaviour of %" PRIx64 " differs from its messages (29)", g->id);
    w->seen.waiting += is.waiting;
    w->seen.expiries += is.visits < want.visits;
}

bool expiry_is_done(struct world *w)
{
    for (size_t i = 0; i < w->n_ghosts; i++) {
        const struct ghost *g = &w->ghosts[i];
        if (g->exists && g->state == PROFILE_LIVE && held_by(w, g, 0).visits)
            return false;
    }
    return true;
}
