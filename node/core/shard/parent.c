#include "parent.h"

#include "archives.h"
#include "relay.h"

#include <assert.h>

enum {
    LOAD_ENTRIES = 512, /* commits wait while these are read */
    AGAIN_MS = 200,
    READY_LAG_MS = 1000,
    FORK_LAG_MS = 5,       /* the moved slots wait for the child's lag */
    FORK_PATIENCE = 200,   /* ms of waiting, after which one more ms of lag is accepted */
    FORK_LAG_MAX_MS = 50,  /* beyond two of the commits that requests wait for anyway */
    READY_MS = 60000,      /* the log grows without a limit meanwhile */
    LAST_CHANCE_MS = 5000, /* the end of that time: one longer pause beats another copy */
    LISTINGS_MS = 600000
};

#define STEP(name) ONEID__V1__SPLIT_STEP_KIND__SPLIT_##name

static struct group *group_of(const struct parent *p)
{
    return p->writes->group;
}

/* False: the shard is not the parent of a split under way. */
static bool follow_attempt(struct parent *p)
{
    const struct group *g = group_of(p);
    const struct map_step *s = relay_split(g);
    uint64_t id = s && s->parent == g->shard ? g->turn->map->splits.id : 0;
    if (p->attempt.id != id)
        p->attempt = (struct parent_attempt){.id = id, .is_resumed = !p->has_stepped};
    p->has_stepped = true;
    return id != 0;
}

/* The last step of the attempt that the state has applied. */
static Oneid__V1__SplitStepKind step_of(const struct parent *p)
{
    const struct machine_split *split = &p->writes->applier->split;
    assert(p->attempt.id != 0);
    return split->id == p->attempt.id ? split->step : STEP(STEP_UNSPECIFIED);
}

/* --- entries --- */

static void answer(struct parent *p, node_id to, Oneid__V1__Relay *r)
{
    struct group *g = group_of(p);
    r->leader = g->role.leader ? g->turn->board->node : group_leader(g);
    r->is_ready = step_of(p) != STEP(STEP_UNSPECIFIED);
    relay_send(g, to, r);
}

static void put_entry(struct buf *out, const struct replica_entry *e)
{
    buf_put_bytes(out, e->type == REPLICA_COMMAND ? e->data : bytes_of(NULL, 0));
}

/* Frees the entries. */
static void send_entries(struct parent *p, struct buf *entries)
{
    assert(p->attempt.from != 0);
    answer(p, p->attempt.asker,
           &(Oneid__V1__Relay){GENERATED(relay), .from = p->attempt.from,
                               .entries = binary_of_bytes(buf_bytes(entries))});
    p->attempt.from = 0;
    buf_free(entries);
}

void parent_loaded(struct parent *p, const struct mail *job)
{
    struct buf entries = {0};
    assert(p->is_loading);
    p->is_loading = false;
    if (!follow_attempt(p) || job->number != p->attempt.from)
        return;
    for (size_t i = 0; job->entries && i < job->n && entries.len < RELAY_BYTES; i++)
        put_entry(&entries, &job->entries[i]);
    send_entries(p, &entries);
}

static void begin_load(struct parent *p, uint64_t commit)
{
    struct group *g = group_of(p);
    struct mail *m = turn_job(g->turn, MAIL_LOAD, g->shard);
    m->envelope.type = MESSAGE_RELAY;
    m->number = p->attempt.from;
    m->n = commit - m->number < LOAD_ENTRIES ? (size_t)(commit - m->number) + 1 : LOAD_ENTRIES;
    assert(!p->is_loading);
    assert(m->n > 0 && m->number + m->n - 1 <= commit); /* the child gets only committed entries */
    p->is_loading = true;
}

void parent_feed(struct parent *p)
{
    struct group *g = group_of(p);
    struct replica_status st;
    struct replica_entry e;
    struct buf entries = {0};
    if (!p->attempt.from || p->is_loading || !follow_attempt(p) || !p->attempt.from)
        return;
    replica_get_status(g->replica, &st);
    uint64_t from = p->attempt.from;
    if (from > st.commit || from < st.first || g->state_from)
        return;
    for (uint64_t i = from;
         i <= st.commit && entries.len < RELAY_BYTES && replica_peek(g->replica, i, &e); i++)
        put_entry(&entries, &e);
    if (entries.len > 0)
        send_entries(p, &entries);
    else
        begin_load(p, st.commit);
}

static void measure_lag(struct parent_attempt *a, uint64_t commit, msec_t now)
{
    if (a->applied < a->probe)
        return;
    a->lag_ms = a->applied >= commit ? 0 : a->probe ? now - a->probe_ms : READY_MS;
    a->probe = commit;
    a->probe_ms = now;
}

void parent_hear(struct parent *p, const struct mail *m)
{
    struct group *g = group_of(p);
    struct parent_attempt *a = &p->attempt;
    struct replica_status st;
    const Oneid__V1__Relay *r = relay_read(g, m);
    if (!r || !follow_attempt(p))
        return;
    if (r->from == 0) {
        a->seeder = m->node;
        return;
    }
    replica_get_status(g->replica, &st);
    a->asker = m->node;
    a->from = r->from;
    a->applied = r->applied;
    a->is_trimmed = r->from < st.first;
    a->heard_ms = g->turn->now;
    measure_lag(a, st.commit, g->turn->now);
    if (a->is_trimmed || a->from > st.commit)
        answer(p, m->node,
               &(Oneid__V1__Relay){GENERATED(relay), .from = a->from, .is_trimmed = a->is_trimmed});
}

/* A recent checkpoint is one that the leader's log continues. After a restart of either side, a
 * copy from before it still fits. */
static uint64_t choose_seed(struct parent *p, const struct state *s)
{
    const struct group *g = group_of(p);
    struct replica_status st;
    if (store_durable_index(s->store) < s->applied)
        (void)checkpoint_ask(p->checkpoint);
    if (!p->attempt.is_resumed)
        return s->applied;
    replica_get_status(g->replica, &st);
    uint64_t forked_at = archives_forked_at(g, s),
             least = st.first > forked_at ? st.first : forked_at;
    return least < s->applied ? least : s->applied;
}

/* A replica that lags behind its own fork has another shard's state, and leaves the answer to the
 * others. */
static void answer_seeder(struct parent *p, const struct state *s)
{
    if (!p->attempt.seeder || s->applied == 0 || machine_mirror(s->machine)->is_on)
        return;
    if (p->attempt.seed == 0 || store_durable_index(s->store) < p->attempt.seed)
        p->attempt.seed = choose_seed(p, s);
    answer(p, p->attempt.seeder, &(Oneid__V1__Relay){GENERATED(relay), .commit = p->attempt.seed});
    p->attempt.seeder = 0;
}

/* --- the leader's steps --- */

/* @log split_step: A split has taken a step. `void` ends an attempt, and says why. */
static void propose(struct parent *p, Oneid__V1__SplitStepKind kind, const char *why)
{
    struct group *g = group_of(p);
    struct replica_status st;
    struct buf content = {0};
    assert(g->role.leader);
    assert(step_of(p) == STEP(READY) ? kind != STEP(READY) : kind != STEP(FORK));
    assert(step_of(p) != STEP(FORK) && step_of(p) != STEP(VOID)); /* an attempt ends once */
    assert(kind != STEP(FORK) || p->attempt.applied >= p->writes->applier->split.kept_from);
    replica_get_status(g->replica, &st);
    Oneid__V1__SplitStep step = {GENERATED(split_step), .split = p->attempt.id, .kind = kind,
                                 .border = relay_split(g)->border, .kept_from = st.last + 1};
    generated_pack(&step.base, &content);
    if (writes_propose(p->writes,
                       &(struct command){.type = COMMAND_SPLIT, .content = buf_bytes(&content)},
                       1)) {
        p->attempt.again_ms = g->turn->now + AGAIN_MS;
        log_event(g->turn->board->log, LOG_LEVEL_INFO, "split_step",
                  "shard=%u child=%u split=%llu lag_ms=%lld text=\"%s\"", g->shard,
                  relay_split(g)->shard, (unsigned long long)p->attempt.id,
                  (long long)p->attempt.lag_ms, why);
    }
    buf_free(&content);
}

/* NULL: the attempt goes on. */
static const char *why_void(const struct parent *p)
{
    const struct group *g = group_of(p);
    const struct turn *t = g->turn;
    folder_id founder = board_folder_of(t->board, relay_split(g)->nodes[0]);
    if (split_is_cancelled(t->map))
        return "void: the task is cancelled";
    if (founder && founder != t->map->splits.founder)
        return "void: the child's first node has lost its folder";
    if (p->attempt.is_trimmed && !background_holds_copy(p->background, t->map->splits.n_failed))
        return "void: the log lacks entries that the child needs; raise log_join_mb, or the rate";
    if (p->attempt.ready_ms && t->now - p->attempt.ready_ms >= READY_MS)
        return "void: the child does not keep up";
    return NULL;
}

static bool keeps_up(const struct parent_attempt *a, msec_t now, msec_t most_ms)
{
    return a->heard_ms && now - a->heard_ms <= AGAIN_MS && a->lag_ms <= most_ms &&
           (a->applied >= a->probe || now - a->probe_ms <= most_ms);
}

static msec_t fork_lag_ms(const struct parent *p, msec_t now)
{
    msec_t ms = FORK_LAG_MS + (now - p->attempt.ready_ms) / FORK_PATIENCE;
    msec_t most_ms = FORK_LAG_MAX_MS + 2 * p->writes->applier->commit_us / 1000;
    bool is_last_chance = now - p->attempt.ready_ms >= READY_MS - LAST_CHANCE_MS;
    return ms < most_ms || is_last_chance ? ms : most_ms;
}

static bool waits_for_listings(struct parent *p, struct state *s, msec_t now)
{
    struct parent_attempt *a = &p->attempt;
    if (!index_is_listing(s->index))
        return false;
    if (!a->listed_ms)
        log_event(group_of(p)->turn->board->log, LOG_LEVEL_INFO, "split_step",
                  "shard=%u text=\"waits for listings\"", group_of(p)->shard);
    a->listed_ms = a->listed_ms ? a->listed_ms : now;
    return now - a->listed_ms < LISTINGS_MS;
}

static void decide(struct parent *p, struct state *s)
{
    const struct group *g = group_of(p);
    struct parent_attempt *a = &p->attempt;
    msec_t now = g->turn->now;
    if (step_of(p) == STEP(READY) && !a->ready_ms)
        a->ready_ms = a->again_ms = now;
    if (now < a->again_ms)
        return;
    const char *why = why_void(p);
    if (why) {
        propose(p, STEP(VOID), why);
    } else if (step_of(p) == STEP(READY)) {
        bool is_listed = now - a->ready_ms < READY_MS / 2 && waits_for_listings(p, s, now);
        if (!is_listed && a->applied >= machine_split(s->machine)->kept_from &&
            keeps_up(a, now, fork_lag_ms(p, now)))
            propose(p, STEP(FORK), "fork");
    } else if (!g->turn->map->shards[relay_split(g)->shard].is_moving &&
               keeps_up(a, now, READY_LAG_MS) && !waits_for_listings(p, s, now)) {
        propose(p, STEP(READY), "ready");
    }
}

/* The state may be ahead of the node's map, so only a map that has seen the end releases the log.
 */
static uint64_t pinned_index(const struct parent *p)
{
    const struct applier *a = p->writes->applier;
    const struct turn *t = a->group->turn;
    bool is_over = t->epoch >= a->split.id && t->map->splits.id != a->split.id;
    return a->mirror.is_on || is_over || a->split.step == STEP(VOID) ? 0 : a->split.kept_from;
}

void parent_step(struct parent *p, struct state *s)
{
    struct group *g = group_of(p);
    struct turn *t = g->turn;
    g->is_parent = follow_attempt(p);
    replica_keep_for_child(g->replica, g->is_parent, pinned_index(p));
    if (!g->is_parent)
        return;
    answer_seeder(p, s);
    if (step_of(p) == STEP(VOID))
        board_put_split_end(t->board, (struct split_end){.id = p->attempt.id});
    if (!g->role.leader) {
        p->attempt.is_trimmed = false;
        p->attempt.ready_ms = 0;
    } else if (step_of(p) <= STEP(READY) && !t->stopping_ms) {
        decide(p, s);
        turn_due_at_tick(t, t->now + AGAIN_MS);
    }
}
