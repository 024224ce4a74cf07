#include "prune.h"

#include <assert.h>

enum {
    RETRY_MS = 1000,
    GAP_MS = 5 /* between two lists at the full pace; each takes a millisecond or two */
};

void prune_close(struct prune *p)
{
    buf_free(&p->place);
    buf_free(&p->list);
}

static void swap(struct buf *a, struct buf *b)
{
    struct buf was = *a;
    *a = *b;
    *b = was;
}

void prune_found(struct prune *p, struct mail *job)
{
    assert(p->phase == PRUNE_FINDING);
    p->phase = job->code == ERR_OK ? PRUNE_FOUND : PRUNE_WAITING;
    p->again_ms = p->writes->group->turn->now + RETRY_MS;
    if (job->code != ERR_OK)
        return;
    swap(&p->place, &job->place);
    swap(&p->list, &job->bytes);
    p->is_last = job->flag;
}

static void find(struct prune *p)
{
    struct group *g = p->writes->group;
    struct mail *m = turn_job(g->turn, MAIL_FIND_FOREIGN, g->shard);
    assert(p->checkpoint->done >= p->awaited); /* the files hold the fork */
    buf_put(&m->place, p->place.data, p->place.len);
    p->phase = PRUNE_FINDING;
}

/* One term's entries are applied in order or not at all, so the last list follows all others. */
static void log_list(struct prune *p)
{
    struct group *g = p->writes->group;
    struct replica_status st;
    struct command c = {.type = COMMAND_PRUNE,
                        .slots = p->writes->applier->split.range.n,
                        .content = buf_bytes(&p->list),
                        .forever = p->is_last};
    assert(g->role.leader && p->term == g->role.term);
    assert(p->forked == p->writes->applier->split.forked && !p->writes->applier->mirror.is_on);
    if (p->writes->applier->state->applied < p->logged)
        return;
    unsigned pace = board_pace_of(g->turn->board, g->shard);
    msec_t due_ms = p->logged_ms + GAP_MS + yield_rest_us(pace, (usec_t)GAP_MS * 1000) / 1000;
    if (g->turn->now < due_ms) {
        turn_due(g->turn, due_ms);
        return;
    }
    if (!writes_propose(p->writes, &c, 1)) {
        turn_due_at_tick(g->turn, g->turn->now);
        return;
    }
    replica_get_status(g->replica, &st);
    p->logged = st.last;
    p->logged_ms = g->turn->now;
    if (p->is_last)
        p->phase = PRUNE_DONE;
    else
        find(p);
}

static void advance(struct prune *p)
{
    struct turn *t = p->writes->group->turn;
    if (p->phase == PRUNE_IDLE) {
        buf_reset(&p->place);
        p->logged = 0;
        p->again_ms = 0;
        p->awaited = checkpoint_plan(p->checkpoint);
        p->phase = PRUNE_CHECKPOINT;
    }
    if (p->phase == PRUNE_CHECKPOINT && p->checkpoint->done >= p->awaited)
        p->phase = PRUNE_WAITING;
    if (p->phase == PRUNE_WAITING && t->now >= p->again_ms)
        find(p);
    if (p->phase == PRUNE_WAITING)
        turn_due(t, p->again_ms);
    if (p->phase == PRUNE_FOUND)
        log_list(p);
}

static bool has_ended(const struct turn *t, uint64_t split)
{
    return t->epoch >= split && t->map->splits.id != split;
}

/* The map has recorded the end of a split that the state has yet to reach. */
static bool is_behind_map(const struct applier *a)
{
    if (a->mirror.is_on)
        return has_ended(a->group->turn, a->mirror.split);
    struct slot_range r = a->split.range;
    return r.n > 0 && a->group->turn->map->shard_of_slot[r.first + r.n - 1] != a->group->shard;
}

static bool has_foreign(const struct applier *a)
{
    return a->split.has_foreign && !a->mirror.is_on;
}

bool prune_is_owed(const struct applier *a)
{
    return has_foreign(a) || is_behind_map(a);
}

void prune_advance(struct prune *p)
{
    struct group *g = p->writes->group;
    const struct applier *a = p->writes->applier;
    if (p->phase == PRUNE_FINDING)
        return;
    if (p->term != g->role.term || p->forked != a->split.forked)
        p->phase = PRUNE_IDLE;
    p->term = g->role.term;
    p->forked = a->split.forked;
    if (has_foreign(a) && g->role.leader && has_ended(g->turn, p->forked) && !g->turn->stopping_ms)
        advance(p);
    else if (p->phase == PRUNE_DONE)
        prune_close(p);
}
