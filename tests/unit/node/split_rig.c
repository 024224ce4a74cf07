#define _GNU_SOURCE /* NOLINT: libc requires it for memmem */
#include "split_rig.h"

#include <cluster/rules.h>
#include <cluster/split.h>
#include <proto/generated.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

enum { MEMBERS_MAX = 2048, TRANSITIONS_MAX = 64 };

static const char WATCH[] = "grown";

static struct {
    uint64_t entries[WORLD_SHARDS];
    struct index_watch_place places[WORLD_SHARDS];
    one_id members[MEMBERS_MAX];
    size_t n;
} watch;

/* --- entries and the watch --- */

static void close_entry(struct world *w, struct machine *m, struct index *ix, uint64_t entry)
{
    struct index_watch list[INDEX_WATCHES_MAX];
    index_set_today(ix, machine_today(m));
    index_set_watches(ix, list, machine_watched(m, &w->arena, list));
    index_end_entry(ix, entry, w->now);
    assert_true(index_publish(ix));
}

static void note_transition(const struct index_watch_transition *t)
{
    size_t at = 0;
    while (at < watch.n && watch.members[at] != t->member)
        at++;
    assert_int_equal(t->enter, at == watch.n);
    assert_true(watch.n < MEMBERS_MAX);
    if (t->enter)
        watch.members[watch.n++] = t->member;
    else
        watch.members[at] = watch.members[--watch.n];
}

void split_end_entries(struct world *w)
{
    for (unsigned i = 0; i < w->map->n_shards; i++) {
        struct index_watch_transition list[TRANSITIONS_MAX];
        struct error err;
        close_entry(w, w->machines[i], w->indexes[i], ++watch.entries[i]);
        for (size_t n = TRANSITIONS_MAX; n == TRANSITIONS_MAX;) {
            if (index_watch_read(w->indexes[i], bytes_of_str(WATCH), &watch.places[i],
                                 TRANSITIONS_MAX, 0, list, &n, &watch.places[i], &err) != ERR_OK)
                fail_msg("shard %u: %s", i, err.msg);
            for (size_t k = 0; k < n; k++)
                note_transition(&list[k]);
        }
    }
}

size_t split_watched_members(void)
{
    return watch.n;
}

static void end_last_entry(struct world *w, unsigned shard, const struct command *c)
{
    (void)shard, (void)c;
    split_end_entries(w);
}

int split_setup(void **state)
{
    return split_setup_with(state, RULES_GROWTH);
}

int split_setup_with(void **state, uint32_t rules)
{
    if (records_setup_with(state, rules) != 0)
        return -1;
    struct world *w = *state;
    w->config->n_shards = 1;
    cluster_map_init(w->map, w->config);
    w->map->founding_shards = 1;
    w->options.watch_idle_days = 1000;
    world_reopen(w);
    struct command c = {.type = COMMAND_SEGMENT_DEFINE,
                        .name = bytes_of_str(WATCH),
                        .expr = bytes_of_str(WATCHED),
                        .catalogue = machine_catalogue(w->machines[0])->version};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
    c = (struct command){.type = COMMAND_WATCH_START, .name = c.name};
    assert_int_equal(world_run_at(w, 0, &c).status, REPLY_OK);
    memset(&watch, 0, sizeof watch);
    close_entry(w, w->machines[0], w->indexes[0], ++watch.entries[0]);
    watch.places[0] = (struct index_watch_place){INDEX_WATCH_AFTER, 1, UINT64_MAX};
    w->before_write = end_last_entry;
    return 0;
}

/* --- steps --- */

struct reply split_log_step(struct world *w, unsigned shard, uint64_t split,
                            Oneid__V1__SplitStepKind kind, unsigned border)
{
    Oneid__V1__SplitStep step = {GENERATED(split_step), .split = split, .kind = kind,
                                 .border = border, .kept_from = 100 + split};
    struct buf packed = {0};
    generated_pack(&step.base, &packed);
    struct reply r = world_run_at(
        w, shard, &(struct command){.type = COMMAND_SPLIT, .content = buf_bytes(&packed)});
    buf_free(&packed);
    return r;
}

slot_id split_border(const struct world *w, unsigned shard)
{
    struct slot_range r = machine_split(w->machines[shard])->range;
    return (slot_id)(r.first + r.n / 2);
}

/* --- mirrors --- */

static bool copy_row(void *to, struct bytes key, struct bytes value)
{
    store_put(to, key, value);
    return true;
}

static void to_index(void *ix, const struct index_op *op)
{
    index_apply(ix, op);
}

void mirror_reopen(struct world *w, struct mirror *x)
{
    struct machine_options o = w->options;
    struct error err;
    o.store = x->store;
    o.shard = w->map->n_shards;
    o.emit_ctx = x->index;
    machine_close(x->machine);
    assert_int_equal(machine_open(&o, &x->machine, &err), ERR_OK);
    assert_int_equal(machine_mirror(x->machine)->applied, x->applied);
}

void mirror_open(struct world *w, struct mirror *out, unsigned parent, uint64_t split)
{
    struct store_options o = {.map_bytes = 1 << 20, .shard = w->map->n_shards};
    struct error err;
    *out = (struct mirror){
        .split = split, .parent = parent, .index = index_new(w->schema), .next = w->last[parent]};
    for (const struct logged *l = w->first[parent]; l; l = l->next)
        out->applied++;
    assert_int_equal(store_open(&o, &out->store, &err), ERR_OK);
    store_scan(w->stores[parent], bytes_of(NULL, 0), copy_row, out->store);
    machine_mirror_begin(out->store, split, (shard_id)parent, out->applied);
    mirror_reopen(w, out);
    machine_rebuild(out->machine, to_index, out->index);
    close_entry(w, out->machine, out->index, split_first_index(split) + out->applied);
}

void mirror_close(struct mirror *x)
{
    machine_close(x->machine);
    store_close(x->store);
    index_free(x->index);
    *x = (struct mirror){0};
}

void mirror_follow(struct world *w, struct mirror *x)
{
    for (; *x->next && machine_mirror(x->machine)->is_on; x->next = &(*x->next)->next) {
        const struct logged *l = *x->next;
        struct command *c;
        struct reply out;
        size_t n;
        assert_int_equal(command_decode(bytes_of(l->data, l->len), 1, &w->arena, &c, &n, NULL),
                         ERR_OK);
        machine_apply(x->machine, l->now, c, &w->arena, &out);
        machine_end_entry(x->machine);
        machine_mirror_applied(x->machine, ++x->applied);
        if (x->applied % 3 == 0) /* an entry of the child ends */
            machine_end_entry(x->machine);
        close_entry(w, x->machine, x->index, split_first_index(x->split) + x->applied);
    }
    if (machine_mirror(x->machine)->is_on)
        assert_int_equal(machine_digest(x->machine), machine_digest(w->machines[x->parent]));
}

void mirror_settle(struct world *w, struct mirror *x)
{
    mirror_follow(w, x);
    assert_false(machine_mirror(x->machine)->is_on);
    split_end_entries(w);
    unsigned child = w->map->n_shards++;
    struct slot_range r = machine_split(x->machine)->range;
    for (size_t i = 0; i < r.n; i++)
        w->map->shard_of_slot[r.first + i] = (shard_id)child;
    mirror_close(&(struct mirror){
        .store = w->stores[child], .machine = w->machines[child], .index = w->indexes[child]});
    w->stores[child] = x->store;
    w->machines[child] = x->machine;
    w->indexes[child] = x->index;
    watch.entries[child] = split_first_index(x->split) + x->applied;
    watch.places[child] =
        (struct index_watch_place){INDEX_WATCH_AFTER, split_first_index(x->split), UINT64_MAX};
    *x = (struct mirror){0};
}

void split_now(struct world *w, unsigned parent, uint64_t split)
{
    struct mirror x;
    mirror_open(w, &x, parent, split);
    (void)split_log_step(w, parent, split, STEP(READY), 0);
    (void)split_log_step(w, parent, split, STEP(FORK), split_border(w, parent));
    mirror_settle(w, &x);
}

/* --- pruning --- */

struct command split_next_prune(struct world *w, unsigned shard, struct buf *place)
{
    struct machine_options o = {.store = w->stores[shard], .map = w->map, .shard = (shard_id)shard};
    struct buf keys = {0};
    struct command c = {.type = COMMAND_PRUNE,
                        .slots = machine_split(w->machines[shard])->range.n,
                        .forever = machine_find_foreign(&o, place, &keys)};
    c.content = arena_copy(&w->arena, buf_bytes(&keys));
    buf_free(&keys);
    return c;
}

void split_prune(struct world *w, unsigned shard)
{
    struct buf place = {0};
    while (machine_split(w->machines[shard])->has_foreign) {
        struct command c = split_next_prune(w, shard, &place);
        assert_int_equal(world_run_at(w, shard, &c).status, REPLY_OK);
    }
    buf_free(&place);
}

struct search {
    const char *text, *except;
    bool is_found;
};

static bool search_row(void *ctx, struct bytes key, struct bytes value)
{
    struct search *s = ctx;
    size_t len = strlen(s->text);
    s->is_found = !strchr(s->except, key.data[0]) &&
                  (memmem(key.data, key.len, s->text, len) ||
                   (value.len > 0 && memmem(value.data, value.len, s->text, len)));
    return !s->is_found;
}

bool store_has_text(struct store *s, const char *text, const char *except)
{
    struct search search = {text, except, false};
    store_scan(s, bytes_of(NULL, 0), search_row, &search);
    return search.is_found;
}
