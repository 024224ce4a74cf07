/* Checks counts and listings over several shards while people merge: the duplicates and misses stay
 * within the bounds that the answer states. Queries go to the models, each with its own delay. They
 * use separate random numbers, so they do not affect the run. Like a router, each asker learns of a
 * fork late, or from the parent's refusal. */
#include "sim.h"

#include "groups.h"

#include <base/alloc.h>
#include <cluster/split.h>

#include <inttypes.h>
#include <stdlib.h>

enum { PHONE = 1 /* index among the schema's namespaces */ };
enum { LISTING_SLOT = 1, PAGE = 3 };

/* Is it a person with a phone? A claim is not a person yet. */
static bool is_counted(struct world *w, const struct ghost *g)
{
    return (g->ids & w->of_namespace[PHONE]) && ghost_is_person(w, g);
}

void count_note(struct world *w)
{
    uint64_t people = 0;

    for (size_t i = 0; i < w->n_ghosts; i++)
        people += is_counted(w, &w->ghosts[i]);
    if (people > w->people)
        w->newcomers += people - w->people;
    w->people = people;
}

static msec_t soon(struct world *w, uint64_t most)
{
    return (msec_t)rng_below(&w->count_rng, most);
}

static void check(struct world *w, const struct count *c, const struct response *a)
{
    uint64_t came = w->newcomers - c->newcomers;

    w->seen.counts++;
    w->seen.bounds += a->in_flight > 0;
    if (a->code != ERR_OK)
        world_fail(w, "a count is answered %s", error_name(a->code));
    else if (a->count > c->people + came + a->in_flight)
        world_fail(w,
                   "%" PRIu64 " people are counted, at most %" PRIu64
                   " of them wrongly; there were %" PRIu64 ", and %" PRIu64 " came",
                   a->count, a->in_flight, c->people, came);
    else if (a->count + a->in_flight + came < w->people)
        world_fail(w,
                   "%" PRIu64 " people are counted, at most %" PRIu64
                   " are missing; there are %" PRIu64 ", of whom %" PRIu64 " came",
                   a->count, a->in_flight, w->people, came);
}

/* --- listings: people are identified by phone, because their One-IDs may change --- */

static void note_listed(struct world *w, struct count *c, one_id member)
{
    const struct ghost *g = ghost_find(w, member);
    id_set phones = 0;

    for (uint32_t i = 0; g && i < IDS_MAX; i++)
        phones |= (id_set)(c->held_by[g->shard][i] == member) << i;
    if (!phones)
        world_fail(w, "%" PRIx64 " is listed, and had no phone when the listing began", member);
    c->twice += (phones & c->listed) != 0;
    c->listed |= phones;
}

static void check_listing(struct world *w, const struct count *c)
{
    uint64_t missing = 0;

    for (size_t i = 0; i < w->n_ghosts; i++)
        missing += is_counted(w, &w->ghosts[i]) && (w->ghosts[i].ids & c->phones & ~c->listed);
    w->seen.listings++;
    if (missing > c->bound || c->twice > c->bound)
        world_fail(w,
                   "a listing misses %" PRIu64 " people and repeats %" PRIu64
                   ", and says at most %" PRIu64,
                   missing, c->twice, c->bound);
}

static void take_page(struct world *w, struct count *c, const struct response *a)
{
    if (a->code == ERR_TOO_OLD && c->began_with < w->n_shards) {
        buf_reset(&c->cursor);
        return;
    }
    if (a->code != ERR_OK)
        world_fail(w, "a listing is answered %s", error_name(a->code));
    for (size_t i = 0; i < a->n_members; i++)
        note_listed(w, c, a->members[i]);
    c->bound += a->in_flight;
    buf_reset(&c->cursor);
    buf_put(&c->cursor, a->cursor.data, a->cursor.len);
    if (c->cursor.len == 0)
        check_listing(w, c);
}

/* A round that begins again repeats its HOLD, and the shard keeps the members of the first. */
static void note_holders(struct world *w, struct count *c, uint32_t shard,
                         const struct command *hold)
{
    if (c->held_for[shard] == hold->other && c->held_slots[shard] == hold->slots)
        return;
    c->held_for[shard] = hold->other;
    c->held_slots[shard] = hold->slots;
    memset(c->held_by[shard], 0, sizeof c->held_by[shard]);
    for (size_t k = 0; k < w->n_ghosts; k++) {
        const struct ghost *g = &w->ghosts[k];
        if (!g->exists || g->shard != shard || g->state != PROFILE_LIVE)
            continue;
        for (id_set left = g->ids & w->of_namespace[PHONE]; left; left &= left - 1)
            c->held_by[shard][__builtin_ctzll(left)] = g->id;
    }
}

/* --- asking --- */

/* Sends the queries, or takes the answer. Listings need no keep-alive, because no real time
 * passes. */
static void perform(struct world *w, uint32_t slot)
{
    struct count *c = &w->counts[slot];
    const struct response *answer = NULL;

    for (size_t i = 0; i < c->fx.n; i++) {
        const struct gather_effect *fx = &c->fx.items[i];
        if (fx->kind == GATHER_ANSWER)
            answer = fx->answer;
        if (fx->kind != GATHER_SEND ||
            (fx->command->type == COMMAND_HOLD && !fx->command->expr.len))
            continue;
        c->asked[fx->shard] = fx->command;
        struct event *e = world_schedule(w, soon(w, 12), EVENT_COUNT_SHARD);
        e->a = slot + COUNTS_MAX * c->round;
        e->b = fx->shard;
        e->c = fx->call;
    }
    c->fx.n = 0;
    if (!answer)
        return;
    if (slot == LISTING_SLOT)
        take_page(w, c, answer);
    else
        check(w, c, answer);
    gather_free(c->gather);
    c->gather = NULL;
    c->round++;
}

static void note_truth(struct world *w, struct count *c)
{
    c->began_with = c->map->n_shards;
    c->people = w->people;
    c->newcomers = w->newcomers;
    c->phones = c->listed = c->twice = c->bound = 0;
    for (size_t i = 0; i < w->n_ghosts; i++)
        c->phones |= is_counted(w, &w->ghosts[i]) ? w->ghosts[i].ids & w->of_namespace[PHONE] : 0;
}

static void learn_forks(struct world *w, struct count *c)
{
    *c->map = *groups_map(w);
    if (c->map->n_shards < w->n_shards)
        split_assume_forked(c->map);
}

void count_begin(struct world *w, uint32_t slot)
{
    static const node_id nodes[SHARDS_MAX];
    struct count *c = &w->counts[slot];
    if (!c->gather && c->map->n_shards < w->n_shards && soon(w, 4) == 0)
        learn_forks(w, c);
    struct request q = {.type = slot == LISTING_SLOT ? REQUEST_LIST : REQUEST_COUNT,
                        .expr = bytes_of_str("has(phone)"),
                        .limit = PAGE,
                        .cursor = buf_bytes(&c->cursor)};
    struct gather_start start = {.request = &q,
                                 .schema = &w->config->schema,
                                 .node_of_shard = nodes,
                                 .n_shards = c->map->n_shards,
                                 .map = c->map,
                                 .today = 20000,
                                 .listing = rng_u64(&w->count_rng) | 1,
                                 .deadline_ms = INT64_MAX};

    if (!w->healed)
        world_schedule(w, 1 + soon(w, w->seed % 4 == 1 ? 60 : 600), EVENT_COUNT)->a = slot;
    if (!c->gather && c->cursor.len == 0)
        note_truth(w, c);
    if (c->gather)
        gather_tick(c->gather, w->now, &c->fx);
    else
        c->gather = gather_new(&start, w->now, &c->fx);
    perform(w, slot);
}

static struct reply read_index(struct world *w, uint32_t shard, const struct command *c,
                               struct count_row *row, one_id *page)
{
    struct reply r = {.status = REPLY_OK, .counts = row, .n_counts = 1, .members = page};
    struct index_query q = {.today = c->today, .listing = c->other, .crossings = &r.crossings};
    struct index *ix = w->shards[shard].index;
    struct index_count count = {0};
    enum error_code rc;
    struct expr *e = NULL;
    struct error err;

    if (expr_parse(c->expr, &w->config->schema, &w->scratch, &e, &err) != ERR_OK)
        abort();
    q.expr = e;
    if (c->type == COMMAND_HOLD)
        rc = index_begin_listing(ix, &q, &count.members, &err);
    else if (c->type == COMMAND_LIST)
        rc = index_list_members(ix, &q, c->cursor, c->limit, page, &r.n_members, &r.cursor, &err);
    else
        rc = index_count_members(ix, &q, &count, &err);
    if (rc != ERR_OK)
        return (struct reply){.status = REPLY_ERROR, .error = rc};
    row->members = count.members;
    return r;
}

static void ask(struct world *w, struct count *c, uint32_t shard, uint32_t call)
{
    struct machine *m = w->shards[shard].machine;
    struct command command = *c->asked[shard];
    struct count_row row = {0};
    struct reply r = {0};
    one_id page[PAGE];

    if (w->plan.reshapes)
        command.slots = cluster_map_range(c->map, (shard_id)shard).n;
    if (!machine_split_admits(machine_split(m), &command, &r)) {
        learn_forks(w, c);
        gather_follow_layout(c->gather, c->map->n_shards, w->now, &c->fx);
        r.is_rerouted = true;
    } else if (command_is_query(command.type)) {
        if (command.type == COMMAND_HOLD)
            note_holders(w, c, shard, &command);
        r = read_index(w, shard, &command, &row, page);
    } else {
        machine_read(m, world_wall(w), &command, &w->scratch, &r);
    }
    gather_reply(c->gather, (shard_id)shard, call, &r, w->now, &c->fx);
}

void count_ask_shard(struct world *w, const struct event *e)
{
    struct count *c = &w->counts[e->a % COUNTS_MAX];

    if (e->a / COUNTS_MAX != c->round)
        return;
    ask(w, c, e->b, e->c);
    perform(w, e->a % COUNTS_MAX);
}

void count_on_fork(struct world *w, uint32_t parent, uint32_t child)
{
    for (struct count *c = w->counts; c < w->counts + COUNTS_MAX; c++)
        memcpy(c->held_by[child], c->held_by[parent], sizeof c->held_by[child]);
}

void count_open(struct world *w)
{
    w->count_rng = rng_of_seed(w->seed);
    for (struct count *c = w->counts; c < w->counts + COUNTS_MAX; c++)
        c->map = w->plan.reshapes ? memcpy(alloc_or_abort(sizeof w->map), &w->map, sizeof w->map)
                                  : &w->map;
    for (uint32_t i = 0; i < (w->plan.changes_people ? LISTING_SLOT : COUNTS_MAX); i++)
        world_schedule(w, soon(w, 60), EVENT_COUNT)->a = i;
}

void count_close(struct world *w)
{
    for (uint32_t i = 0; i < COUNTS_MAX; i++) {
        gather_free(w->counts[i].gather);
        if (w->plan.reshapes)
            free(w->counts[i].map);
        buf_free(&w->counts[i].cursor);
        gather_effects_free(&w->counts[i].fx);
    }
}

/* --- totals, through the real routers --- */

static uint32_t events_now(struct world *w)
{
    static const struct command STATS = {.type = COMMAND_STATS, .slots = COMMAND_SLOTS_ANY};
    uint64_t sum = 0;
    struct reply r;

    for (uint32_t s = 0; s < w->n_shards; s++) {
        machine_read(w->shards[s].machine, world_wall(w), &STATS, &w->scratch, &r);
        sum += r.stats->events;
    }
    return (uint32_t)sum;
}

void count_ask_totals(struct world *w)
{
    calls_send(w, world_between(w, 0, w->plan.n_routers - 1), CALL_TOTALS, events_now(w));
}

void count_on_totals(struct world *w, uint32_t at_least, const struct response *a)
{
    uint64_t sum = 0;

    if (a->code != ERR_OK && !error_is_retryable(a->code))
        world_fail(w, "stats are answered %s", error_name(a->code));
    if (a->code != ERR_OK || a->partial)
        return;
    for (size_t i = 0; i < a->n_shards; i++)
        sum += a->shards[i].stats.events;
    if (sum < at_least || sum > events_now(w))
        world_fail(w, "stats show %" PRIu64 " events; there were %u, and are %u (S1)", sum,
                   at_least, events_now(w));
}
