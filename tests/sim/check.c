#include "wishes.h"

#include <machine_probes.h>
#include <proto/facts.h>
#include <record.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* A minority of bad clocks must not advance the log's time, which ends windows, expires message ids
 * and drops tombstones. */
void check_time(struct world *w, uint32_t shard, msec_t now)
{
    if (now > world_wall(w) + CLOCK_SLACK_MS)
        world_fail(w, "s%u: entry %" PRIu64 " is %" PRId64 " ms ahead of its time (18)", shard,
                   w->shards[shard].committed, now - world_wall(w));
}

/* --- on the shadow, after every command --- */

/* The highest limit so far: a profile keeps its identities when the limit is lowered. */
static uint32_t limit_of(const struct world *w, name_id ns)
{
    const struct cluster_config *c =
        w->plan.changes_schema ? w->schemas[SCHEMAS_MAX - 1] : w->config;
    return schema_namespace_by_id(&c->schema, ns)->limit;
}

uint64_t check_limits_now(const struct world *w)
{
    uint64_t sum = 0;

    for (size_t n = 0; n < w->config->schema.n_namespaces; n++)
        sum = sum * 1000003 + w->config->schema.namespaces[n].limit;
    return sum;
}

static bool may_pass_limit(const struct world *w, name_id ns)
{
    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        if (w->messages[k].mandate == MANDATE_FORCE && w->messages[k].attempts > 0)
            return true;
    }
    return schema_namespace_by_id(&w->config->schema, ns)
        ->keeps_newest; /* until an event commits */
}

static void check_limits(struct world *w, const struct ghost *g)
{
    for (size_t n = 0; n < w->config->schema.n_namespaces; n++) {
        name_id ns = w->config->schema.namespaces[n].id;
        if ((uint32_t)__builtin_popcountll(g->ids & w->of_namespace[n]) > limit_of(w, ns) &&
            !may_pass_limit(w, ns))
            world_fail(w, "%" PRIx64 " breaks a limit (6)", g->id);
    }
}

static void check_settled(struct world *w, const struct ghost *g)
{
    for (size_t i = 0; i < g->n_absorbed; i++) {
        const struct ghost *l = ghost_find(w, g->absorbed[i]);
        if (l && l->exists && l->state == PROFILE_LIVE)
            world_fail(w, "%" PRIx64 " is live and was absorbed (9)", l->id);
    }
}

/* Follows the index through redirects and finished merges to the holder (8). */
static void check_chase(struct world *w, uint32_t id, const struct ghost *holder)
{
    one_id at = w->index[id].profile, last = at;

    for (int hops = 0; hops <= IDS_MAX; hops++) {
        const struct ghost *g = ghost_find(w, at);
        if (!g || !g->exists) {
            world_fail(w, "the pointers of %s lead to %" PRIx64 ", which is not there (8)",
                       w->ids[id].text, at);
            return;
        }
        if (g == holder)
            return;
        last = at;
        at = g->ids >> id & 1 ? g->target : g->moved_to[id];
        if (at == 0)
            break;
    }
    world_fail(w, "the pointers of %s lead from %" PRIx64 " to %" PRIx64 ", not to %" PRIx64 " (8)",
               w->ids[id].text, w->index[id].profile, last, holder->id);
}

void check_state(struct world *w)
{
    id_set once = 0, twice = 0;
    const struct ghost *holders[IDS_MAX] = {0};

    for (size_t i = 0; i < w->n_ghosts; i++) {
        const struct ghost *g = &w->ghosts[i];
        if (g->exists)
            check_settled(w, g);
        if (!ghost_is_effective(w, g))
            continue;
        twice |= once & g->ids;
        once |= g->ids;
        check_limits(w, g);
        for (uint32_t k = 0; k < w->plan.n_ids; k++) {
            if (g->ids >> k & 1)
                holders[k] = g;
        }
    }
    for (uint32_t k = 0; k < w->plan.n_ids && !w->failed; k++) {
        if (twice >> k & 1)
            world_fail(w, "%s has two holders (1)", w->ids[k].text);
        else if (w->index[k].exists && !holders[k] && !people_is_ending(w, k))
            world_fail(w, "%s has no holder (1)", w->ids[k].text);
        else if (holders[k] && !w->index[k].exists)
            world_fail(w, "%s is held and not in the index", w->ids[k].text);
        else if (holders[k] && w->index[k].version > holders[k]->version[k])
            world_fail(w, "the index of %s is beyond its holder (7)", w->ids[k].text);
        else if (holders[k])
            check_chase(w, k, holders[k]);
    }
}

/* --- the books: the machines' contents, message by message --- */

struct books {
    struct world *w;
    uint32_t counted[MESSAGES_MAX];
    uint32_t behaviours;
    int64_t points;
    bool at_rest;
};

static void count_tally(struct books *b, const struct ghost *g, uint32_t first, uint64_t tally)
{
    for (uint32_t k = first; tally != 0; k++, tally >>= 2) {
        b->counted[k] += tally & 3;
        if ((tally & 3) && !people_owns(b->w, g, k))
            world_fail(b->w, "m%u is counted where its primary identity is not (2)", k);
    }
}

static void count_facts(struct books *b, const struct machine_profile *p)
{
    struct world *w = b->w;
    name_id points = schema_trait_by_name(&w->config->schema, bytes_of_str("points"))->id;
    name_id order = schema_event_by_name(&w->config->schema, bytes_of_str("order"))->id;
    struct facts_iter it = facts_iter_of(p->view);
    const struct ghost *g = ghost_find(w, p->id);
    struct fact f;

    while (facts_next(&it, &f)) {
        if (f.kind == FACT_TOTAL && f.name == order && f.sub.len == 0)
            b->behaviours += (uint32_t)f.number;
        if (f.kind != FACT_SUM)
            continue;
        if (f.name == points)
            b->points += f.number;
        for (uint32_t i = 0; i < TALLIES; i++) {
            if (f.name == name_id_of(NAME_TRAIT, client_tally(i)))
                count_tally(b, g, i * TALLY_MESSAGES, (uint64_t)f.number);
        }
    }
}

static id_set ids_of_profile(struct world *w, const struct machine_profile *p)
{
    id_set set = 0;

    for (size_t i = 0; i < p->n_ids; i++) {
        uint32_t id = world_id_of(w, p->ids[i].id);
        set |= id < IDS_MAX ? UINT64_C(1) << id : 0;
    }
    return set;
}

/* Is it a fact that messages bring as it is? The counters of sales are left to till.c, and
 * birthdays and the disputed tag to wishes.c. */
static bool is_joined(const struct fact *f)
{
    if (f->name == name_id_of(NAME_TRAIT, bytes_of_str("birth")) ||
        bytes_equal(f->sub, bytes_of_str(WISHES_TAG)))
        return false;
    for (enum sale_counter c = 0; c < SALE_COUNTERS && f->kind == FACT_SUM; c++) {
        if (f->name == name_id_of(NAME_TRAIT, bytes_of_str(shop_counter(c))))
            return false;
    }
    return f->kind == FACT_SUM || f->kind == FACT_TAG || f->kind == FACT_LATEST;
}

/* A profile's view is the join of the messages under its identities, in whatever order messages and
 * merges arrived. */
static void check_view(struct world *w, const struct machine_profile *p, const struct ghost *g)
{
    struct buf want = {0}, next = {0};
    struct facts_iter a, b;
    struct fact x, y;
    bool more = true;

    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        const struct message *m = &w->messages[k];
        if (!people_owns(w, g, k))
            continue;
        buf_reset(&next);
        facts_join(buf_bytes(&want), m->facts, &next);
        struct buf t = want;
        want = next;
        next = t;
    }
    a = facts_iter_of(buf_bytes(&want));
    b = facts_iter_of(p->view);
    while (more && !w->failed) {
        do {
            more = facts_next(&b, &y);
        } while (more && !is_joined(&y));
        if (facts_next(&a, &x) != more)
            world_fail(w, "%" PRIx64 " lacks facts from its messages", p->id);
        else if (more && (x.kind != y.kind || x.name != y.name || !bytes_equal(x.sub, y.sub) ||
                          x.ts != y.ts || x.number != y.number || !bytes_equal(x.text, y.text)))
            world_fail(w, "%" PRIx64 " shows facts that differ from its messages", p->id);
    }
    buf_free(&want);
    buf_free(&next);
}

static bool has_copy(const struct world *w, const struct message *m, id_set ids)
{
    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        const struct message *o = &w->messages[k];
        if (o->committed && strcmp(o->text, m->text) == 0 && (ids >> o->ids[0] & 1))
            return true;
    }
    return false;
}

static void check_profile(void *ctx, const struct machine_profile *p)
{
    struct books *b = ctx;
    struct world *w = b->w;
    const struct ghost *g = ghost_find(w, p->id);
    id_set ids = ids_of_profile(w, p);

    if (!g || !g->exists || g->state != (uint8_t)p->state || g->ids != ids) {
        world_fail(w, "%" PRIx64 " differs from its record", p->id);
        return;
    }
    if (!ghost_is_effective(w, g))
        return;
    count_facts(b, p);
    check_view(w, p, g);
    expiry_check(w, g);
    if (w->plan.has_sales) {
        basket_check_view(w, g, p->view);
        basket_check_person(w, g);
    }
    for (uint32_t k = 0; k < w->plan.n_messages && !w->plan.changes_people; k++) {
        const struct message *m = &w->messages[k];
        if (!(ids >> m->ids[0] & 1))
            continue;
        bool counts = has_copy(w, m, ids);
        if (counts !=
            machine_has_message(w->shards[g->shard].machine, p->id, bytes_of_str(m->text)))
            world_fail(w, "%" PRIx64 " %s m%u (2)", p->id,
                       counts ? "does not remember" : "remembers", k);
    }
}

void check_books(struct world *w)
{
    struct books b = {.w = w};
    uint32_t behaviours = 0;
    int64_t points = 0;

    if (w->mutation == MUTATION_FORGET_IDS)
        return; /* this mutation must be caught by its effects, not by looking for the ids */
    for (uint32_t s = 0; s < w->n_shards; s++) {
        if (!w->shards[s].machine)
            return;
        machine_each_profile(w->shards[s].machine, &w->scratch, check_profile, &b);
    }
    for (uint32_t k = 0; k < w->plan.n_messages && !w->failed; k++) {
        const struct message *m = &w->messages[k];
        bool is_kept = people_keeps(w, k) && client_has_tally(m);
        if (b.counted[k] != (is_kept ? 1 : 0))
            world_fail(w, "m%u counts %u times (2)", k, b.counted[k]);
        behaviours += is_kept && m->has_behaviour;
        points += is_kept ? k : 0;
    }
    if (!w->failed && (points != b.points || behaviours != b.behaviours))
        world_fail(w, "the sums over all profiles are not those of the messages");
}

/* --- at rest --- */

static uint32_t find(uint32_t *parent, uint32_t i)
{
    while (parent[i] != i)
        i = parent[i] = parent[parent[i]];
    return i;
}

static void join(uint32_t *parent, id_set set, uint32_t with)
{
    for (uint32_t i = 0; i < IDS_MAX; i++) {
        if (set >> i & 1)
            parent[find(parent, i)] = find(parent, with);
    }
}

static const struct ghost *live_holder(struct world *w, uint32_t id)
{
    for (size_t i = 0; i < w->n_ghosts; i++) {
        const struct ghost *g = &w->ghosts[i];
        if (g->exists && g->state == PROFILE_LIVE && (g->ids >> id & 1))
            return g;
    }
    return NULL;
}

/* Each profile is one component of the links that were acknowledged and not refused (14). All
 * messages are acknowledged by now, so no other links exist. If limits changed, an in-flight copy
 * of a message may have made a link that the original was refused. */
static void check_components(struct world *w)
{
    uint32_t parent[IDS_MAX];

    for (uint32_t i = 0; i < IDS_MAX; i++)
        parent[i] = i;
    for (uint32_t k = 0; k < w->plan.n_messages; k++)
        join(parent, w->messages[k].joined, w->messages[k].ids[0]);
    for (uint32_t i = 0; i < w->plan.n_ids && w->plan.changes_schema; i++)
        join(parent, w->evidence[i], i);
    for (uint32_t i = 0; i < w->plan.n_ids; i++) {
        for (uint32_t j = 0; j < i && !w->failed; j++) {
            const struct ghost *a = live_holder(w, i), *b = live_holder(w, j);
            bool linked = find(parent, i) == find(parent, j);
            if (linked != (a && a == b))
                world_fail(w, "%s and %s are %s (14)", w->ids[i].text, w->ids[j].text,
                           linked ? "linked and not in one profile"
                                  : "in one profile and not linked");
        }
    }
    for (uint32_t k = 0; k < w->plan.n_messages && !w->failed; k++) {
        const struct message *m = &w->messages[k];
        const struct ghost *g = live_holder(w, m->ids[0]);
        if (g && (g->ids & m->apart) && !w->plan.changes_schema && m->limits == check_limits_now(w))
            world_fail(w, "m%u: a link exists that a limit refused", k);
    }
}

/* Every person comes from an event, never from a refused link. */
static void check_people(struct world *w)
{
    for (size_t i = 0; i < w->n_ghosts; i++) {
        const struct ghost *g = &w->ghosts[i];
        bool has_event = false;
        if (!g->exists || g->state != PROFILE_LIVE)
            continue;
        for (uint32_t k = 0; k < w->plan.n_messages && !has_event; k++)
            has_event = w->messages[k].committed && (g->ids >> w->messages[k].ids[0] & 1);
        if (!has_event)
            world_fail(w, "%" PRIx64 " is a person that no event created (19)", g->id);
    }
}

void check_at_rest(struct world *w)
{
    calls_check_at_rest(w);
    check_state(w);
    if (!w->failed)
        check_books(w);
    if (w->plan.changes_people) {
        people_check_at_rest(w);
        return;
    }
    if (!w->failed)
        check_components(w);
    if (!w->failed)
        check_people(w);
}
