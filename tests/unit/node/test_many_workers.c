/* The workers of a node with 16 loops, on real stores. A barrier makes their jobs overlap. */
#include "process_rig.h"
#include "workers.h"

#include <tempdir.h>

#include <stdio.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SHARDS = 4, ROUNDS = 3, ROWS = 500 };

static pthread_barrier_t all_have_begun;
static struct process_rig rig = {.slots.n_shards = SHARDS};
static struct state states[SHARDS];
static struct workers workers;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker chooses these names */
bool __wrap_index_jobs_save(struct process *p, const struct mail *m);
void __wrap_index_jobs_verify(struct process *p, shard_id shard, const struct state *s,
                              bool (*is_wanted)(void *ctx), void *ctx);
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

bool __wrap_index_jobs_save(struct process *p, const struct mail *m)
{
    (void)p;
    (void)m;
    (void)pthread_barrier_wait(&all_have_begun);
    return true;
}

void __wrap_index_jobs_verify(struct process *p, shard_id shard, const struct state *s,
                              bool (*is_wanted)(void *ctx), void *ctx)
{
    (void)p;
    (void)shard;
    (void)s;
    (void)is_wanted;
    (void)ctx;
    (void)pthread_barrier_wait(&all_have_begun);
}

static void run_on_all_shards(enum mail_kind kind)
{
    for (shard_id i = 0; i < (shard_id)SHARDS; i++) {
        struct mail *m = mail_new(kind);
        m->shard = i;
        m->state = &states[i];
        workers_put(&workers, m);
        workers_hurry(&workers);
    }
    for (shard_id i = 0; i < (shard_id)SHARDS; i++) {
        struct mail *m = process_rig_take(&rig);
        assert_int_equal(m->code, ERR_OK);
        mail_free(m);
    }
}

static void run_round(unsigned round)
{
    for (unsigned i = 0; i < SHARDS; i++) {
        for (unsigned row = 0; row < ROWS; row++) {
            unsigned value[] = {i, row, round};
            store_put(states[i].store, bytes_of(&row, sizeof row), bytes_of(value, sizeof value));
        }
        store_freeze(states[i].store, round);
    }
    run_on_all_shards(MAIL_CHECKPOINT);
    for (unsigned i = 0; i < SHARDS; i++) {
        store_release_frozen(states[i].store);
        assert_true(store_fold_begin(states[i].store));
    }
    run_on_all_shards(MAIL_FOLD);
    for (unsigned i = 0; i < SHARDS; i++)
        store_refresh(states[i].store);
    run_on_all_shards(MAIL_RETIRE);
}

static void open_store(const char *dir, shard_id shard)
{
    char path[512];
    (void)snprintf(path, sizeof path, "%s/shard-%u", dir, shard);
    struct store_options o = {
        .path = path, .map_bytes = 64 << 20, .shard = shard, .room = &rig.process.table_room};
    assert_int_equal(store_open(&o, &states[shard].store, NULL), ERR_OK);
}

static void test_four_shards_checkpoint_and_fold_at_once(void **state)
{
    (void)state;
    static struct cluster_config config;
    char *dir = tempdir_make();
    assert_int_equal(pthread_barrier_init(&all_have_begun, NULL, SHARDS), 0);
    process_rig_open(&rig, &config, 1, dir);
    rig.process.n_loops = 16;
    rig.process.table_room.most_bytes = 1 << 20;
    assert_int_equal(workers_open(&workers, &rig.process, NULL, NULL), ERR_OK);
    for (shard_id i = 0; i < (shard_id)SHARDS; i++)
        open_store(dir, i);
    for (unsigned round = 1; round <= ROUNDS; round++)
        run_round(round);
    workers_close(&workers);
    assert_int_equal(metric_read(&rig.process.metrics.folds), SHARDS * ROUNDS);
    assert_in_range(rig.board.folds.room.table_bytes, 1, (1 << 20) - 1);
    for (shard_id i = 0; i < (shard_id)SHARDS; i++) {
        store_close(states[i].store);
        open_store(dir, i);
        for (unsigned row = 0; row < ROWS; row++) {
            unsigned wanted[] = {i, row, ROUNDS};
            struct bytes value;
            assert_true(store_get(states[i].store, bytes_of(&row, sizeof row), &value));
            assert_true(bytes_equal(value, bytes_of(wanted, sizeof wanted)));
        }
        store_close(states[i].store);
    }
    process_rig_close(&rig);
    tempdir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_four_shards_checkpoint_and_fold_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
