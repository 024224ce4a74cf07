#include "files.h"

#include "forks.h"
#include "leases.h"
#include "rollback.h"
#include "unguard.h"

#include <cluster/split.h>

#include <inttypes.h>
#include <stdlib.h>

const struct cluster_map *files_map(const struct sim_node *n)
{
    static struct cluster_map map; /* large */

    if (n->map.len == 0)
        return NULL;
    if (cluster_map_decode(buf_bytes(&n->map), &map, NULL) != ERR_OK)
        abort();
    return &map;
}

void files_close(struct hosted *h)
{
    state_close(h->live.state);
    image_clear(&h->live.frozen);
    h->live = (struct live){0};
}

void files_forget_log(struct hosted *h)
{
    fake_disk_close(&h->log);
    h->id = h->scrubbed = h->since = 0;
    h->status = (struct replica_status){0};
}

void files_remove(struct hosted *h)
{
    files_forget_log(h);
    files_close(h);
    image_clear(&h->saved);
    image_clear(&h->fetched);
    h->has_fetched = h->is_damaged = false;
    h->rewritten = 0;
}

static bool is_lost(const struct hosted *h)
{
    return h->is_damaged || h->saved.applied + 1 < h->log.first;
}

static void use_fetched(struct hosted *h)
{
    world_trace(h->world, "n%u s%u installs %" PRIu64, h->node, h->shard, h->fetched.applied);
    if (world_lacks(h->world, MUTATION_INSTALL_NOTHING))
        buf_reset(&h->fetched.rows);
    image_move(&h->saved, &h->fetched);
    h->has_fetched = h->is_damaged = false;
    h->rewritten = h->saved.applied;
}

/* As opening.c of the real shell does. */
static void begin_log(struct hosted *h, const struct opening *o)
{
    struct bytes first = buf_bytes(&o->first_entry);
    uint64_t at = o->origin.split ? split_first_index(o->origin.split) : o->restored_at;

    fake_disk_close(&h->log);
    fake_disk_format(&h->log, first);
    if (at && first.len > 0) {
        h->log.first = at;
        h->log.snapshot = (struct replica_snapshot){at, 1, at, fake_copy(first)};
    }
    if (at && o->is_joiner && !o->origin.split)
        image_clear(&h->saved);
}

static void found_child(struct hosted *h, const struct opening *o)
{
    struct store *store = image_open(&h->fetched);

    forks_on_founded(h, h->fetched.applied);
    machine_mirror_begin(store, o->origin.split, o->origin.parent, h->fetched.applied);
    image_take(&h->fetched, store, split_first_index(o->origin.split));
    store_close(store);
    use_fetched(h);
    begin_log(h, o);
}

void files_prepare(struct hosted *h, const struct opening *o)
{
    h->world->seen.reopenings += h->live.state != NULL;
    files_close(h);
    if (h->since != o->since)
        files_remove(h);
    if (h->id && h->id != o->options.id)
        world_fail(h->world, "n%u s%u opens its log under another id", h->node, h->shard);
    h->since = o->since;
    if (h->shard >= h->world->plan.n_shards)
        h->split = files_map(&h->world->nodes[h->node])->shards[h->shard].origin.split;
    if (h->log.term == 0 && !o->origin.split)
        begin_log(h, o);
    else if (h->log.term == 0 && h->has_fetched)
        found_child(h, o);
    h->id = o->options.id;
    if (is_lost(h) && h->has_fetched)
        use_fetched(h);
}

bool files_may_expire(const struct world *w, const struct error *err)
{
    return w->plan.expires_tables && strstr(err->msg, "of the tables, which has expired");
}

/* `opening` is NULL for an INSTALL. False: the node lacks the state's version of the tables. */
static bool open_state(struct hosted *h, struct opening *opening, struct mail *job)
{
    struct world *w = h->world;
    struct state_options o = {.slots = &w->map,
                              .shard = h->shard,
                              .founding_shards =
                                  node_board(w->nodes[h->node].core)->founding_shards,
                              .copy = w->nodes[h->node].copy,
                              .is_alone = opening && opening->is_alone,
                              .lacks_tables = opening ? &opening->lacks_tables : NULL,
                              .watch_transitions = 1024};
    const struct model *s = forks_model_of(h);
    uint64_t applied = h->saved.applied, slot = model_slot(s, applied);
    struct error err;

    job->code = state_open(&o, image_open(&h->saved), NULL, &h->live.state, &err);
    if (job->code != ERR_OK) {
        h->is_damaged = job->code != ERR_UNAVAILABLE;
        w->seen.awaited_copies++;
        if (!w->plan.has_tables || (h->is_damaged && !files_may_expire(w, &err)))
            world_fail(w, "n%u s%u: %s", h->node, h->shard, err.msg);
        return false;
    }
    job->state = h->live.state;
    h->live.handed = applied;
    h->live.history = slot > (s->group.origin != 0) ? s->group.indexes[slot].history : 0;
    model_compare_state(h, applied);
    return true;
}

static void open_replica(struct hosted *h, struct opening *o)
{
    struct replica_persisted p = {.term = h->log.term,
                                  .vote = h->log.vote,
                                  .snapshot = h->log.snapshot,
                                  .first_index = h->log.first,
                                  .applied = h->saved.applied};
    struct replica_entry e;
    struct error err;

    o->options.max_inflight = h->world->plan.max_inflight;
    enum error_code rc = replica_open(&o->options, &p, &o->replica, &err);
    for (uint64_t i = h->log.first; rc == ERR_OK && fake_disk_read(&h->log, i, &e, 1); i++)
        rc = replica_restore(o->replica, &e, &err);
    if (rc != ERR_OK)
        world_fail(h->world, "n%u s%u: %s", h->node, h->shard, err.msg);
    else if (h->world->mutation == MUTATION_READ_NO_QUORUM)
        unguard_reads(o->replica);
    if (rc != ERR_OK)
        return;
    rollback_set_guards(h->world, o->replica);
    leases_set_guards(h->world, o->replica);
}

void files_open(struct hosted *h, struct mail *job)
{
    struct opening *o = job->opening;

    if (o->origin.split && h->log.term == 0) {
        job->code = ERR_NOT_FOUND;
        return;
    }
    if (!is_lost(h) && open_state(h, o, job)) {
        o->scrubbed = h->scrubbed;
        open_replica(h, o);
    } else if (is_lost(h)) {
        job->code = ERR_CORRUPT;
        o->at_least = h->log.first - 1;
        snprintf(o->damage, sizeof o->damage, "simulated");
    }
}

void files_fetch(struct hosted *h, struct mail *job)
{
    const struct world *w = h->world;
    const struct hosted *from = &w->nodes[job->node - 1].hosted[job->source];

    if (!from->live.state || w->cut[from->node][h->node] || w->cut[h->node][from->node] ||
        from->saved.applied < job->number) {
        job->code = ERR_UNAVAILABLE;
        return;
    }
    image_copy(&h->fetched, &from->saved);
    h->has_fetched = true;
    job->number = h->fetched.applied;
}

/* Its view has the last checkpoint. A list is cut short, so that a few rows need several. */
void files_find_foreign(struct hosted *h, struct mail *job)
{
    struct world *w = h->world;
    struct bytes key = {0};

    if (!h->live.state || (!w->healed && world_chance(w, 50))) {
        job->code = ERR_UNAVAILABLE;
        return;
    }
    struct machine_options o = {.store = image_open(&h->saved), .map = &w->map, .shard = h->shard};
    job->flag = machine_find_foreign(&o, &job->place, &job->bytes);
    store_close(o.store);
    struct reader r = reader_of(buf_bytes(&job->bytes));
    for (uint32_t n = world_between(w, 1, 60); n > 0 && reader_left(&r) > 0; n--)
        key = reader_bytes(&r);
    if (reader_left(&r) == 0)
        return;
    buf_reset(&job->place);
    buf_put(&job->place, key.data, key.len);
    job->bytes.len -= reader_left(&r);
    job->flag = false;
}

void files_install(struct hosted *h, struct mail *job)
{
    if (!h->has_fetched || h->fetched.applied != job->number)
        world_fail(h->world, "n%u s%u installs a state that it has not fetched", h->node, h->shard);
    h->world->seen.installs++;
    state_close(h->live.state);
    h->live.state = NULL;
    h->live.is_sealed = false;
    h->live.folded = 0;
    use_fetched(h);
    (void)open_state(h, NULL, job);
}
