#include <offline/settle.h>

#include <base/arena_must.h>
#include <merge/saga.h>
#include <segment/catalogue.h>

#include <inttypes.h>

/* Far more than the longest chain of merges needs. Only a damaged state gets there. */
enum { SAGA_REPLIES_MAX = 1 << 20 };

struct settling {
    struct offline *o;
    struct saga *saga;
    struct saga_effects fx;
    struct arena arena; /* of one saga */
    struct letter *first, *last;
};

/* A reply that waits for the saga's next step. */
struct letter {
    struct letter *next;
    uint32_t call;
    struct reply reply;
};

/* A read has no time. So shards do not pace the help, and list every merge and no tombstone. */
static void ask(struct offline *o, shard_id shard, const struct command *c, struct arena *arena,
                struct reply *out)
{
    msec_t now_ms = o->now_ms;
    *out = (struct reply){.status = REPLY_ERROR, .error = ERR_UNAVAILABLE};
    if (!o->shards[shard].machine)
        return;
    if (!command_is_write(c->type))
        o->now_ms = 0;
    offline_ask(o, shard, c, arena, out);
    o->now_ms = now_ms;
}

/* --- the catalogue --- */

static uint64_t catalogue_at(const struct offline *o, size_t shard)
{
    return machine_catalogue(o->shards[shard].machine)->version;
}

static void spread_catalogue(struct offline *o)
{
    struct buf whole = {0};
    struct arena arena = {0};
    struct reply reply;
    if (!o->shards[0].machine)
        return;
    catalogue_encode(machine_catalogue(o->shards[0].machine), &whole);
    struct command sync = {.type = COMMAND_SEGMENT_SYNC, .content = buf_bytes(&whole)};
    for (size_t i = 1; i < o->n_shards; i++) {
        if (o->shards[i].machine && catalogue_at(o, i) < catalogue_at(o, 0))
            ask(o, (shard_id)i, &sync, &arena, &reply);
    }
    arena_close(&arena);
    buf_free(&whole);
}

/* --- merges, frees and erases --- */

/* The sweep learns only of `row`, so that a merge which fails holds up no other. */
static void deliver(struct settling *s, const struct saga_effect *e, struct sweep_row *row)
{
    struct letter *l = arena_must_zero(&s->arena, sizeof *l);
    l->call = e->call;
    if (e->command->type == COMMAND_SWEEP)
        l->reply = (struct reply){.status = REPLY_OK, .sweeps = row, .n_sweeps = 1};
    else
        ask(s->o, s->o->map->shard_of_slot[e->slot], e->command, &s->arena, &l->reply);
    *(s->first ? &s->last->next : &s->first) = l;
    s->last = l;
}

static void step(struct settling *s, struct saga_event event, struct sweep_row *row)
{
    s->fx.n = 0;
    saga_step(s->saga, 1, &event, &s->fx);
    for (size_t i = 0; i < s->fx.n; i++) {
        if (s->fx.items[i].kind == SAGA_SEND)
            deliver(s, &s->fx.items[i], row);
    }
}

/* The saga gets no tick: a command that has failed here would fail again. */
static void help(struct settling *s, struct sweep_row *row)
{
    struct saga_start start = {.kind = SAGA_SWEEP, .deadline_ms = INT64_MAX};
    saga_reset(s->saga);
    arena_reset(&s->arena);
    s->first = NULL;
    step(s, (struct saga_event){.kind = SAGA_START, .start = &start, .map = s->o->map}, row);
    for (size_t n = 0; s->first && n < SAGA_REPLIES_MAX; n++) {
        struct letter *l = s->first;
        s->first = l->next;
        step(s, (struct saga_event){.kind = SAGA_REPLY, .call = l->call, .reply = &l->reply}, row);
    }
}

static void sweep(struct settling *s, shard_id shard)
{
    struct arena arena = {0};
    struct reply reply;
    const struct machine *m = s->o->shards[shard].machine;
    uint64_t n = m ? machine_in_flight(m) : 0;
    if (n == 0)
        return;
    struct command c = {.type = COMMAND_SWEEP,
                        .limit = n < COMMAND_LIMIT_MAX ? (uint32_t)n : COMMAND_LIMIT_MAX};
    ask(s->o, shard, &c, &arena, &reply);
    for (size_t i = 0; i < reply.n_sweeps; i++) {
        if (reply.sweeps[i].kind == SWEEP_MERGING)
            help(s, &reply.sweeps[i]);
    }
    arena_close(&arena);
}

static void sweep_all(struct settling *s)
{
    for (size_t i = 0; i < s->o->n_shards; i++)
        sweep(s, (shard_id)i);
}

static uint64_t count_open(const struct offline *o)
{
    uint64_t n = 0;
    for (size_t i = 0; i < o->n_shards; i++)
        n += o->shards[i].machine ? machine_in_flight(o->shards[i].machine) : 0;
    return n;
}

static enum error_code judge(const struct offline *o, struct error *err)
{
    enum error_code rc = offline_error(o, err);
    if (rc != ERR_OK)
        return rc;
    for (shard_id i = 0; i < o->n_shards; i++) {
        if (!o->shards[i].machine)
            return error_set(err, ERR_CONFLICT, "shard %u is missing", i);
        if (catalogue_at(o, i) != catalogue_at(o, 0))
            return error_set(err, ERR_CONFLICT,
                             "shard %u has version %" PRIu64 " of the schema and the saved "
                             "segments, and cannot take shard 0's version %" PRIu64,
                             i, catalogue_at(o, i), catalogue_at(o, 0));
    }
    if (count_open(o) > 0)
        return error_set(err, ERR_CONFLICT,
                         "%" PRIu64 " merges, frees or erases cannot be finished, because the "
                         "shards disagree",
                         count_open(o));
    return ERR_OK;
}

enum error_code offline_settle(struct offline *o, struct error *err)
{
    struct settling s = {.o = o, .saga = saga_new()};
    if (!s.saga)
        return error_set(err, ERR_NOMEM, "no memory for a saga");
    spread_catalogue(o);
    /* A merge may undo its winner first, and so open a release. After the merges, help opens
     * nothing, so each round but the last one lowers the count. */
    sweep_all(&s);
    for (uint64_t was = UINT64_MAX, n; (n = count_open(o)) > 0 && n < was; was = n)
        sweep_all(&s);
    saga_free(s.saga);
    saga_effects_free(&s.fx);
    arena_close(&s.arena);
    return judge(o, err);
}
