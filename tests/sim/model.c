#include "sim.h"

#include "causes.h"
#include "forks.h"
#include "peeks.h"
#include "prediction.h"
#include "tables.h"
#include "undos.h"

#include <index_probes.h>
#include <base/hash.h>
#include <cluster/schema_version.h>
#include <segment/catalogue.h>

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

static void emit_to_index(void *ctx, const struct index_op *op)
{
    index_apply(ctx, op);
}

struct machine *model_machine(struct world *w, uint32_t shard, struct store *store,
                              struct index *index)
{
    struct machine_options o = {.store = store,
                                .map = &w->map,
                                .shard = (shard_id)shard,
                                .emit = index ? emit_to_index : NULL,
                                .emit_ctx = index};
    struct machine *m;
    struct error err;

    plan_books(w, &o);
    if (machine_open(&o, &m, &err) != ERR_OK)
        abort();
    tables_give(w, m);
    return m;
}

uint64_t model_slot(const struct model *s, uint64_t index)
{
    return index > s->group.origin ? index - s->group.origin : 0;
}

const struct mark *model_mark(const struct model *s, uint64_t index)
{
    return &s->marks[model_slot(s, index)];
}

void model_add_mark(struct model *s, struct mark m)
{
    if (model_slot(s, s->committed) >= s->cap_marks) {
        s->cap_marks = 2 * s->cap_marks + 64;
        s->marks = realloc(s->marks, s->cap_marks * sizeof *s->marks);
        assert(s->marks);
    }
    s->marks[model_slot(s, s->committed)] = m;
}

void model_end_entry(struct world *w, struct model *s, uint64_t answers)
{
    struct mark m = {.state = s->committed % w->plan.digest_every == 0 ? image_digest(s->store) : 0,
                     .written = machine_digest(s->machine),
                     .answers = answers,
                     .erasures = machine_erasures(s->machine),
                     .committed_ms = w->now,
                     .n_slots = machine_split(s->machine)->range.n,
                     .has_foreign = machine_split(s->machine)->has_foreign,
                     .is_of_split = s->is_at_split};

    s->is_at_split = false;
    model_add_mark(s, m);
}

void model_open(struct world *w, uint32_t shard)
{
    struct model *s = &w->shards[shard];

    s->store = image_open(&(struct image){0});
    s->index = index_new(&w->config->schema);
    assert(s->index);
    s->machine = model_machine(w, shard, s->store, s->index);
    model_end_entry(w, s, 0);
}

void model_close(struct model *s)
{
    if (s->machine) {
        machine_close(s->machine);
        index_free(s->index);
        schema_version_drop(s->indexed);
        store_close(s->store);
    }
    group_check_close(&s->group);
    free(s->marks);
}

void model_trace_command(struct world *w, uint32_t shard, const struct command *c,
                         const struct reply *r)
{
    uint32_t id = c->n_ids ? world_id_of(w, c->ids[0]) : IDS_MAX;

    world_trace(
        w,
        "s%u type %d p %" PRIx64 " o %" PRIx64 " e %u v %u id %s n %zu m %.*s -> %s %" PRIx64
        " %" PRIx64 " e %u v %u missing %zu refused %zu err %d",
        shard, (int)c->type, c->profile, c->other, c->epoch, c->version,
        id < IDS_MAX ? w->ids[id].text : "-", c->n_ids, (int)c->message_id.len,
        c->message_id.data ? (const char *)c->message_id.data : "", reply_status_name(r->status),
        r->profile, r->other, r->epoch, r->version, r->n_missing, r->n_refused, (int)r->error);
}

uint64_t model_hash_reply(struct world *w, uint64_t before, const struct reply *r)
{
    buf_reset(&w->reply);
    reply_encode(r, &w->reply);
    return hash64(buf_bytes(&w->reply)) + 31 * before;
}

static void emit_member(void *ctx, one_id member)
{
    machine_emit_member(ctx, member);
}

/* Only the schemas with sales differ in what the index holds. */
static void follow_schema(struct model *s)
{
    struct schema_version *now = machine_catalogue(s->machine)->schema;

    if (now == s->indexed)
        return;
    (void)index_switch_schema(s->index, machine_schema(s->machine));
    while (index_is_refilling(s->index))
        (void)index_refill(s->index, UINT16_MAX, emit_member, s->machine);
    schema_version_drop(s->indexed);
    s->indexed = schema_version_keep(now);
}

void model_open_child(struct world *w, uint32_t shard, struct store *store)
{
    struct model *s = &w->shards[shard];

    s->store = store;
    s->index = index_new(&w->config->schema);
    assert(s->index);
    s->machine = model_machine(w, shard, s->store, s->index);
    if (w->plan.has_sales)
        follow_schema(s);
    machine_rebuild(s->machine, emit_to_index, s->index);
}

static bool has_undone_any(const struct world *w)
{
    for (size_t i = 0; i < w->n_ghosts; i++) {
        if (w->ghosts[i].undone)
            return true;
    }
    return false;
}

static void follow_command(struct world *w, uint32_t shard, const struct command *c,
                           const struct reply *r)
{
    ghost_refresh(w, shard, c, r);
    causes_on_command(w, shard, c);
    count_note(w);
    if (!w->failed)
        check_state(w);
}

void model_on_undo_first(struct world *w, uint32_t shard, const struct command *c)
{
    follow_command(w, shard, &(struct command){.type = COMMAND_IMPORT_STEP},
                   &(struct reply){.status = REPLY_OK});
    if (w->failed || !has_undone_any(w))
        return;
    world_trace(w, "s%u has undone people before a command of type %d", shard, (int)c->type);
    w->seen.first_applies += c->type == COMMAND_APPLY;
    w->seen.first_freezes += c->type == COMMAND_FREEZE;
    w->seen.first_absorbs += c->type == COMMAND_ABSORB;
    w->seen.first_unlinks += c->type == COMMAND_UNLINK;
    w->seen.first_frees += c->type == COMMAND_FREE;
    w->seen.first_erases += c->type == COMMAND_ERASE;
    check_books(w);
}

static void apply_command(struct world *w, uint32_t shard, msec_t now, const struct command *c,
                          uint64_t *answers)
{
    struct reply r = {0};

    w->shards[shard].is_at_split = c->type == COMMAND_SPLIT || c->type == COMMAND_PRUNE;
    forks_before_command(w, shard, c);
    struct reply predicted = peeks_predict(w, shard, now, c);
    undos_watch(w, shard);
    machine_apply(w->shards[shard].machine, now, c, &w->scratch, &r);
    undos_watch(w, SHARDS_MAX);
    tables_follow(w, &w->shards[shard]);
    prediction_check(w, &w->shards[shard]);
    peeks_check(w, c, &predicted, &r);
    if (w->plan.has_sales)
        follow_schema(&w->shards[shard]);
    model_trace_command(w, shard, c, &r);
    *answers = model_hash_reply(w, *answers, &r);
    forks_after_command(w, shard, c);
    follow_command(w, shard, c, &r);
    w->commands++;
    if (!w->failed &&
        (w->commands % 200 == 0 || r.status == REPLY_PARTED || c->type == COMMAND_EXPIRE ||
         c->type == COMMAND_IMPORT_STEP || w->shards[shard].is_at_split))
        check_books(w);
}

/* Returns the hash of the replies. */
static uint64_t apply_entry(struct world *w, uint32_t shard, struct bytes entry)
{
    struct entry_reader r;
    struct command *list;
    struct bytes body;
    uint64_t answers = 0;
    uint32_t items;
    size_t n;
    bool ok = entry_open(entry, &r);

    check_time(w, shard, r.time_ms);
    forks_before_entry(w, shard, entry);
    while (ok && entry_next(&r, &items, &body)) {
        causes_on_request(w, shard, r.time_ms, body);
        ok = command_decode(body, items, &w->scratch, &list, &n, NULL) == ERR_OK;
        for (size_t i = 0; ok && i < n && !w->failed; i++)
            apply_command(w, shard, r.time_ms, &list[i], &answers);
    }
    if (!ok || !r.r.ok)
        world_fail(w, "an entry does not decode");
    machine_end_entry(w->shards[shard].machine);
    return answers;
}

void model_commit(struct world *w, struct model *s, const struct replica_entry *e)
{
    if (e->index != s->committed + 1)
        return;
    s->committed = e->index;
    w->seen.changes += e->type == REPLICA_CHANGE && e->index > 1;
    if (forks_is_mirrored(s, e->index)) {
        forks_mirror(w, s, e);
        return;
    }
    uint32_t shard = (uint32_t)(s - w->shards);
    model_end_entry(w, s, e->type == REPLICA_COMMAND ? apply_entry(w, shard, e->data) : 0);
    causes_on_entry(w, shard, e->type == REPLICA_COMMAND ? e->data : bytes_of(NULL, 0));
    index_set_applied(s->index, e->index);
    (void)index_publish(s->index);
}

static void differ(const struct hosted *h, const char *how, uint64_t index)
{
    world_fail(h->world, "s%u: the replica at n%u %s at %" PRIu64 " (11)", h->shard, h->node, how,
               index);
}

/* The digest of all writes is cheap. Rows are compared where the model's are known. */
static void compare(const struct hosted *h, uint64_t index, uint64_t rows)
{
    const struct state *state = h->live.state;

    if (machine_digest(state->machine) != model_mark(forks_model_of(h), index)->written ||
        (rows && rows != image_digest(state->store)))
        differ(h, "has another state", index);
    tables_check_replica(h);
}

/* The replica's index has come about by entries, files and refills. */
static void compare_index(const struct hosted *h, uint64_t index)
{
    const struct state *state = h->live.state;

    if (state->index_loaded >= index || index_is_refilling(state->index) ||
        !index_publish(state->index))
        return;
    struct index *fresh = index_new(machine_schema(state->machine));
    assert(fresh);
    (void)index_switch_rules(fresh, machine_rules(state->machine));
    machine_rebuild(state->machine, emit_to_index, fresh);
    index_expire(fresh, machine_today(state->machine));
    (void)index_publish(fresh);
    if (index_digest(fresh) != index_digest(state->index))
        differ(h, "has another index than a rebuild gives", index);
    index_free(fresh);
}

void model_compare_state(const struct hosted *h, uint64_t index)
{
    const struct model *s = forks_model_of(h);

    if (index > s->committed)
        differ(h, "is ahead of the committed log", index);
    else
        compare(h, index,
                index == s->committed && !forks_is_mirrored(s, index + 1)
                    ? image_digest(s->store)
                    : model_mark(s, index)->state);
    if (h->world->plan.has_sales && !h->world->failed)
        compare_index(h, index);
}

void model_compare_entry(const struct hosted *h, uint64_t index, uint64_t answers)
{
    const struct model *s = forks_model_of(h);

    if (index > s->committed)
        differ(h, "is ahead of the committed log", index);
    else if (forks_is_mirrored(s, index))
        forks_check_mirror(h, answers);
    else if (answers != model_mark(s, index)->answers)
        differ(h, "answers otherwise", index);
    else
        compare(h, index, model_mark(s, index)->state);
}
