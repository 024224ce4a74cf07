/* Replays of archives that end in the middle of a split. The copies are of split_rig.h's world. */
#include "archive_rig.h"
#include "node/split_rig.h"

#include <machine_probes.h>
#include <cluster/rules.h>
#include <cluster/split.h>
#include <proto/generated.h>
#include <restore/order.h>
#include <state/batch.h>

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PEOPLE = 30, HALF = SLOT_COUNT / 2, COPIED = 50, SPLIT = 5, SHARDS = 4 };

static struct {
    struct rig *rig;
    struct world *world;
    struct cluster_map map;
    struct archive_base base;
    struct archive_copy copies[SHARDS];
    struct archive_part parts[SHARDS];
    struct buf entries[SHARDS];
    struct work work;
    struct replay_order order;
    struct replay *replay;
} t;

static const atomic_bool NEVER;

#define must(call) assert_int_equal(call, ERR_OK)

static void show_nothing(const char *what, uint64_t done, uint64_t total)
{
    (void)what, (void)done, (void)total;
}

static int set_up(void **state)
{
    memset(&t, 0, sizeof t);
    if (rig_setup(state) != 0)
        return -1;
    t.rig = *state;
    if (split_setup(state) != 0)
        return -1;
    struct world *w = t.world = *state;
    for (unsigned i = 1; i <= PEOPLE; i++)
        SEND("%u id=m%u growth=100", i, i);
    t.map = *w->map;
    t.map.epoch = 100;
    t.base = (struct archive_base){.id = 1, .rules = RULES_GROWTH, .copies = t.copies};
    w->config->map_gb = 1; /* qemu cannot map the default size */
    t.work = (struct work){.config = w->config,
                           .archive = t.rig->archive,
                           .is_stopped = &NEVER,
                           .progress = show_nothing,
                           .folder = work_path("%s", t.rig->dir)};
    return 0;
}

static int tear_down(void **state)
{
    replay_free(t.replay);
    buf_free(&t.base.map);
    for (size_t i = 0; i < SHARDS; i++)
        buf_free(&t.entries[i]);
    (void)world_teardown(state);
    return rig_teardown(&(void *){t.rig});
}

/* --- the archive --- */

static bool copy_row(void *to, struct bytes key, struct bytes value)
{
    store_put(to, key, value);
    return true;
}

static void put_copy(shard_id shard, struct store *from, const struct machine *m, uint64_t index)
{
    struct work_path folder = work_path("%s/state-%u", t.rig->dir, shard);
    struct store_options o = {
        .path = folder.text, .map_bytes = 1 << 24, .cluster_id = t.map.cluster_id, .shard = shard};
    struct store *s;
    struct error err;
    must(store_open(&o, &s, &err));
    store_scan(from, bytes_of(NULL, 0), copy_row, s);
    store_freeze(s, index);
    must(store_write_frozen(s, &err));
    store_release_frozen(s);
    (void)unlink(t.rig->copy);
    must(store_copy_to(s, t.rig->copy, &index, &err));
    store_close(s);
    t.base.n_shards = shard + 1U;
    t.copies[shard] = (struct archive_copy){.at = {.index = index, .clock_ms = machine_clock(m)},
                                            .n_slots = machine_split(m)->range.n};
    t.parts[shard] = (struct archive_part){.first = index + 1, .last = t.copies[shard].at};
    must(archive_put_copy(t.rig->archive, &t.base, shard, t.rig->copy, NULL, &err));
}

static void copy_shard(shard_id shard)
{
    put_copy(shard, t.world->stores[shard], t.world->machines[shard], COPIED);
}

/* Times count from the world's. */
static void put_entry(struct buf *out, msec_t at_ms, const struct command *c)
{
    struct batch *spare = NULL, *b = batch_take(&spare);
    batch_begin_entry(b, t.world->now + at_ms);
    batch_add_own(b, c);
    buf_put_bytes(out, buf_bytes(&b->entry));
    batch_free(b);
}

static void log_command(shard_id shard, msec_t at_ms, const struct command *c)
{
    put_entry(&t.entries[shard], at_ms, c);
    t.parts[shard].last.index++;
    t.parts[shard].last.clock_ms = t.world->now + at_ms;
}

static struct command step_of(uint64_t split, Oneid__V1__SplitStepKind kind, slot_id border)
{
    Oneid__V1__SplitStep step = {GENERATED(split_step), .split = split, .kind = kind,
                                 .border = border};
    struct buf packed = {0};
    generated_pack(&step.base, &packed);
    struct command c = {.type = COMMAND_SPLIT,
                        .content = arena_copy(&t.world->arena, buf_bytes(&packed))};
    buf_free(&packed);
    return c;
}

static void log_step(shard_id shard, msec_t at_ms, uint64_t split, Oneid__V1__SplitStepKind kind,
                     slot_id border)
{
    struct command c = step_of(split, kind, border);
    log_command(shard, at_ms, &c);
}

static void log_nothing(shard_id shard, msec_t at_ms)
{
    log_step(shard, at_ms, 1, STEP(FORK), 1);
}

/* As an archiver has it. */
static void log_split(shard_id parent, shard_id child, msec_t at_ms, slot_id border)
{
    uint64_t split = SPLIT + child, index = split_first_index(split) + 7;
    log_step(parent, at_ms - 1, split, STEP(READY), 0);
    log_step(parent, at_ms, split, STEP(FORK), border);
    t.parts[child] =
        (struct archive_part){.first = index + 1,
                              .last = {.index = index, .clock_ms = t.world->now + at_ms},
                              .fork = {.split = split,
                                       .parent_index = t.parts[parent].last.index,
                                       .index = index,
                                       .clock_ms = t.world->now + at_ms,
                                       .parent = parent,
                                       .border = border}};
}

static void put_round(size_t n_shards)
{
    struct archive_round r = {0, t.base.is_salvage ? t.base.id : 0, n_shards, t.parts,
                              ARCHIVE_WRITER_SINGLE};
    for (size_t i = 0; i < n_shards; i++)
        t.parts[i].entries = buf_bytes(&t.entries[i]);
    must(archive_put_round(t.rig->archive, &r, &t.rig->err));
    for (size_t i = 0; i < n_shards; i++) {
        t.parts[i].first = t.parts[i].last.index + 1;
        buf_reset(&t.entries[i]);
    }
}

static void put_base(void)
{
    t.base.n_shards = cluster_map_groups(&t.map);
    cluster_map_encode(&t.map, &t.base.map);
    put_round(t.base.n_shards);
    must(archive_put_base(t.rig->archive, &t.base, &t.rig->err));
}

/* The map has begun a split of shard 0, and knows no more. */
static void put_salvage(void)
{
    t.base.is_salvage = true;
    t.map.last_task = 1;
    t.map.splits.task = 1;
    t.map.splits.n = 1;
    t.map.splits.id = SPLIT;
    t.map.splits.list[0] =
        (struct map_step){.shard = 1, .border = HALF, .n_nodes = 1, .nodes = {t.map.nodes[0].id}};
    t.map.shards[1] = t.map.shards[0];
    t.map.shards[1].origin.split = SPLIT;
    put_base();
}

static struct archive_span only_span(void)
{
    struct archive_span *list, span;
    size_t n;
    must(archive_list(t.rig->archive, &list, &n, &t.rig->err));
    assert_int_equal(n, 1);
    span = *list;
    free(list);
    return span;
}

/* --- replays --- */

static struct replay *run(const char *name)
{
    struct replay *r;
    struct error err;
    t.order.name = name;
    if (replay_run(&t.work, &t.order, &r, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    return r;
}

struct census {
    struct slot_range range;
    unsigned n;
};

static void count_own(void *ctx, const struct machine_profile *p)
{
    struct census *c = ctx;
    c->n += slot_range_has(c->range, slot_of_one_id(p->id));
}

/* As from a plan, on a machine that has no other shard. */
static void expect_same_alone(shard_id shard)
{
    t.order = (struct replay_order){.layout = t.replay->slots, .n_sure = t.replay->slots.n_shards};
    t.order.sources[shard] =
        (struct replay_source){true, t.base.id, t.replay->index[shard], t.replay->steps_up[shard]};
    struct replay *alone = run("alone");
    assert_int_equal(machine_digest(alone->offline->shards[shard].machine),
                     machine_digest(t.replay->offline->shards[shard].machine));
    replay_free(alone);
}

/* `at_ms` 0: all that the archive has. */
static void expect_everybody_in(shard_id n_shards, msec_t at_ms)
{
    struct archive_span span = only_span();
    struct census census = {0};
    struct reply reply;
    replay_free(t.replay);
    t.order = (struct replay_order){.at_ms = at_ms ? t.world->now + at_ms : 0};
    must(order_everything(&t.work, (struct spans){&span, 1}, 0, &t.order, &t.rig->err));
    t.replay = run("cut");
    assert_int_equal(t.replay->offline->n_shards, n_shards);
    for (shard_id i = 0; i < n_shards; i++) {
        struct machine *m = t.replay->offline->shards[i].machine;
        census.range = cluster_map_range(&t.replay->slots, i);
        assert_memory_equal(&machine_split(m)->range, &census.range, sizeof census.range);
        assert_false(machine_mirror(m)->is_on);
        machine_each_profile(m, &t.world->arena, count_own, &census);
        assert_true(machine_check(m, NULL, &t.world->arena, &reply));
        assert_true(reply.status == REPLY_OK && reply.n_counts == 0);
        expect_same_alone(i);
    }
    assert_int_equal(census.n, PEOPLE);
}

/* --- cuts --- */

static void test_a_cut_has_the_shards_whose_forks_it_has(void **state)
{
    (void)state;
    copy_shard(0);
    log_step(0, 5, SPLIT, STEP(READY), 0);
    log_step(0, 6, SPLIT, STEP(VOID), 0);
    put_base();
    log_split(0, 1, 20, HALF);
    log_split(1, 2, 30, HALF + HALF / 2);
    log_nothing(0, 50);
    log_nothing(1, 50);
    put_round(3);
    assert_int_equal(only_span().to_ms, t.world->now + 29);
    expect_everybody_in(1, 19);
    expect_everybody_in(2, 20);
    log_nothing(2, 40);
    put_round(3);
    assert_int_equal(only_span().to_ms, t.world->now + 39);
    expect_everybody_in(3, 30);
}

static void test_a_cut_with_a_later_fork_gets_the_earlier_one_too(void **state)
{
    (void)state;
    copy_shard(0);
    put_base();
    log_split(0, 1, 10, HALF);
    log_split(0, 2, 30, HALF / 2); /* its clock is ahead */
    log_split(1, 3, 20, HALF + HALF / 2);
    for (shard_id i = 0; i < (shard_id)SHARDS; i++)
        log_nothing(i, 50);
    put_round(SHARDS);
    expect_everybody_in(2, 19);
    expect_everybody_in(4, 20);
}

static void test_a_parents_log_may_be_beyond_its_childs(void **state)
{
    (void)state;
    put_copy(0, t.world->stores[0], t.world->machines[0], split_first_index(SPLIT + SHARDS));
    put_base();
    struct command day = {.type = COMMAND_DAY, .today = machine_today(t.world->machines[0]) + 1};
    log_command(0, 5, &day);
    log_split(0, 1, 10, HALF);
    log_split(0, 2, 30, HALF / 2);
    log_split(1, 3, 20, HALF + HALF / 2);
    for (shard_id i = 0; i < (shard_id)SHARDS; i++)
        log_nothing(i, 50);
    put_round(SHARDS);
    expect_everybody_in(4, 20); /* shard 2 ends in its parent's log */
    expect_everybody_in(4, 40);
}

static void test_a_child_without_its_fork_is_a_gap(void **state)
{
    struct archive_verified verified;
    (void)state;
    copy_shard(0);
    log_nothing(0, 10);
    put_base();
    log_split(0, 1, 20, HALF);
    t.parts[1].fork = (struct archive_fork){0};
    log_nothing(0, 50);
    log_nothing(1, 50);
    put_round(2);
    assert_int_equal(only_span().to_ms, t.world->now + 9);
    must(archive_verify(t.rig->archive, NULL, &verified, &t.rig->err));
    assert_true(verified.gaps == 1 && verified.damaged == 0);
    expect_everybody_in(1, 0);
}

/* --- salvages --- */

static void copy_mirror(bool with_fork)
{
    struct mirror x;
    struct buf inner = {0};
    mirror_open(t.world, &x, 0, SPLIT);
    put_copy(1, x.store, x.machine, split_first_index(SPLIT));
    struct command ready = step_of(SPLIT, STEP(READY), 0), fork = step_of(SPLIT, STEP(FORK), HALF);
    buf_put_bytes(&inner, bytes_of(NULL, 0)); /* it has that one */
    put_entry(&inner, 1, &ready);
    if (with_fork)
        put_entry(&inner, 2, &fork);
    log_command(1, 2,
                &(struct command){
                    .type = COMMAND_MIRROR, .cursor = x.applied, .content = buf_bytes(&inner)});
    buf_free(&inner);
    mirror_close(&x);
}

static void test_a_salvage_before_the_fork_ignores_the_child(void **state)
{
    (void)state;
    copy_shard(0);
    log_step(0, 1, SPLIT, STEP(READY), 0);
    copy_mirror(false);
    put_salvage();
    expect_everybody_in(1, 0);
}

static void test_a_salvage_forks_a_parent_that_is_behind_its_child(void **state)
{
    (void)state;
    copy_shard(0);
    copy_mirror(true);
    put_salvage();
    expect_everybody_in(2, 0);
}

static void log_fork(void)
{
    log_step(0, 1, SPLIT, STEP(READY), 0);
    log_step(0, 2, SPLIT, STEP(FORK), HALF);
    log_nothing(0, 3);
}

static void test_a_salvage_forks_a_child_that_is_behind_its_parent(void **state)
{
    (void)state;
    copy_shard(0);
    log_fork();
    copy_mirror(false);
    put_salvage();
    expect_everybody_in(2, 0);
}

static void test_a_salvage_derives_a_lost_child_from_the_parents_log(void **state)
{
    (void)state;
    copy_shard(0);
    log_fork();
    put_salvage();
    expect_everybody_in(2, 0);
}

static void test_a_salvage_takes_a_lost_child_from_the_parents_foreign_rows(void **state)
{
    (void)state;
    split_now(t.world, 0, SPLIT);
    copy_shard(0);
    put_salvage();
    expect_everybody_in(2, 0);
}

int main(void)
{
#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        IN_WORLD(test_a_cut_has_the_shards_whose_forks_it_has),
        IN_WORLD(test_a_cut_with_a_later_fork_gets_the_earlier_one_too),
        IN_WORLD(test_a_parents_log_may_be_beyond_its_childs),
        IN_WORLD(test_a_child_without_its_fork_is_a_gap),
        IN_WORLD(test_a_salvage_before_the_fork_ignores_the_child),
        IN_WORLD(test_a_salvage_forks_a_parent_that_is_behind_its_child),
        IN_WORLD(test_a_salvage_forks_a_child_that_is_behind_its_parent),
        IN_WORLD(test_a_salvage_derives_a_lost_child_from_the_parents_log),
        IN_WORLD(test_a_salvage_takes_a_lost_child_from_the_parents_foreign_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
