/* Random histories of racing sagas. The cross-check finds nothing in any of their states, also
 * while they go on. After the loss of any ends of the logs it mends, and reports who is gone.
 * ONEID_SIM_FIRST and ONEID_SIM_SEEDS choose other histories. */
#include "cross_rig.h"

#include <machine_probes.h>
#include <base/rng.h>
#include <cross/cross.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SEEDS = 4, ROUNDS = 7, RACERS = 8, LOSSES = 3, NUMBERS = 12 };

static struct rng rng;

static unsigned below(size_t n)
{
    return (unsigned)rng_below(&rng, n);
}

static void add_word(char *text, size_t size, const char *kinds)
{
    size_t len = strlen(text);
    (void)snprintf(text + len, size - len, "%c%u ", kinds[below(strlen(kinds))], below(NUMBERS));
}

static struct saga_start any_event(void)
{
    char text[64] = "";
    add_word(text, sizeof text, "maaaaptd");
    for (unsigned n = below(5) / 2; n > 0; n--)
        add_word(text, sizeof text, "aaappd");
    add_word(text, sizeof text, "++o");
    return start_event(text);
}

static struct saga_start any_request(void)
{
    static const enum request_type CHANGES[] = {REQUEST_UNLINK, REQUEST_UNLINK, REQUEST_UNLINK,
                                                REQUEST_FREE, REQUEST_ERASE};
    enum request_type type = CHANGES[below(5)];
    struct saga_start start;
    char text[32] = "";
    add_word(text, sizeof text, "maap");
    if (type == REQUEST_UNLINK)
        add_word(text, sizeof text, "aaap");
    return below(3) == 0 && start_change(type, text, &start) ? start : any_event();
}

/* In some histories the older tombstones are dropped. */
static void make_history(void)
{
    struct saga_start starts[RACERS];
    struct saga_answer answers[RACERS];
    for (unsigned round = 0; round < ROUNDS; round++) {
        for (size_t i = 0; i < RACERS; i++)
            starts[i] = any_request();
        race_sagas(w, rng_u64(&rng), starts, RACERS, answers);
        if (below(10) == 0)
            w->now += (msec_t)(w->options.redirect_days + 1) * MSEC_PER_DAY;
    }
}

static struct cut cut_after(size_t commands)
{
    struct cut cut = cut_at_start();
    for (size_t i = 0; i < commands; i++)
        cut.at[history.data[i]]++;
    return cut;
}

/* --- passes with small pages, while the history goes on --- */

struct watching {
    size_t at, end;  /* in the history */
    bool has_events; /* new ones arrive instead */
    size_t n_found;
};

static void on_finding(void *ctx, const Oneid__V1__CrossFinding *f)
{
    (void)f;
    ((struct watching *)ctx)->n_found++;
}

static bool always(void *ctx, uint64_t rows)
{
    (void)ctx, (void)rows;
    return true;
}

static struct reply answer(const struct cross_call *call)
{
    struct reply reply;
    if (call->command.type != COMMAND_CHECK)
        return world_run_at(w, call->shard, &call->command);
    assert_true(machine_check(w->machines[call->shard], &(struct machine_walk){always, NULL},
                              &w->arena, &reply));
    return reply;
}

static size_t pass_beside(enum cross_mode mode, struct watching v)
{
    struct cross *x =
        cross_new(&(struct cross_options){w->map, w->schema, mode, .page_rows = 5, on_finding, &v});
    const struct cross_call *calls[CROSS_CALLS];
    size_t n = 0;
    for (;;) {
        while (n < CROSS_CALLS && (calls[n] = cross_next(x)))
            n++;
        if (n == 0)
            break;
        size_t i = below(n);
        const struct cross_call *call = calls[i];
        calls[i] = calls[--n];
        for (unsigned k = below(call->command.type == COMMAND_CHECK ? 60 : 3);
             k > 0 && v.at < v.end; k--)
            go_on(history.data[v.at++]);
        if (v.has_events && below(40) == 0)
            (void)run(any_event());
        struct reply reply = answer(call);
        if (command_is_write(call->command.type) && below(4) == 0)
            reply = answer(call); /* the first reply was lost */
        cross_reply(x, call->number, &reply);
    }
    assert_true(cross_outcome(x)->is_over);
    assert_int_equal(cross_outcome(x)->error.code, ERR_OK);
    cross_free(x);
    return v.n_found;
}

static void assert_nothing_is_found(size_t n_commands)
{
    for (unsigned i = 0; i < 3; i++) {
        struct watching v = {.at = below(n_commands), .end = n_commands};
        go_back(cut_after(v.at));
        assert_int_equal(cross_check(false), 0);
        assert_int_equal(pass_beside(i == 0 ? CROSS_SCREEN : CROSS_FIND, v), 0);
    }
}

/* --- losses --- */

static void collect(void *ctx, const struct machine_profile *p)
{
    buf_put(ctx, p, sizeof *p);
}

static struct buf all_records(void)
{
    struct buf records = {0};
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        machine_each_profile(w->machines[i], &w->arena, collect, &records);
    return records;
}

static const struct machine_profile *record_in(const struct buf *records, one_id id)
{
    const struct machine_profile *all = (const void *)records->data;
    for (size_t i = 0; i < records->len / sizeof *all; i++) {
        if (all[i].id == id)
            return &all[i];
    }
    return NULL;
}

static bool is_reported(one_id profile)
{
    const struct found *f = (const void *)findings.data;
    for (size_t i = 0; i < findings.len / sizeof *f; i++) {
        if (f[i].profile == profile)
            return true;
    }
    return false;
}

static bool is_alive(const struct machine_profile *p)
{
    return p && (p->state == PROFILE_LIVE || p->state == PROFILE_MERGING);
}

static bool has_absorbed(const struct machine_profile *p, one_id loser)
{
    for (size_t i = 0; i < p->n_absorbed; i++) {
        if (p->absorbed[i] == loser)
            return true;
    }
    return false;
}

/* No person goes unreported, and none that a surviving record calls erased comes back. */
static void assert_fate(const struct machine_profile *was, const struct buf *before,
                        const struct buf *after)
{
    const struct machine_profile *is = record_in(after, was->id);
    const struct machine_profile *target = was->target ? record_in(before, was->target) : NULL;
    if (was->state == PROFILE_LIVE && !is_alive(is))
        assert_true(is_reported(was->id));
    if (was->state == PROFILE_REDIRECT && target && !has_absorbed(target, was->id))
        assert_true(is_reported(was->id));
    if (was->state != PROFILE_ERASED && was->state != PROFILE_ERASING)
        return;
    assert_false(is_alive(is));
    for (size_t i = 0; i < was->n_absorbed; i++)
        assert_false(is_alive(record_in(after, was->absorbed[i])));
}

/* A whole shard, the end of one log, or the ends of several. */
static struct cut any_loss(size_t n_commands)
{
    struct cut cut = cut_after(n_commands - below(n_commands / 2));
    unsigned kind = below(4), shard = below(WORLD_SHARDS);
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        size_t first = cut_at_start().at[i];
        if (i == shard && kind == 0)
            cut.at[i] = first;
        else if (i == shard || (kind == 1 && below(2)))
            cut.at[i] -= below((cut.at[i] - first) / (1 + below(3)) + 1);
    }
    return cut;
}

static void assert_loss_is_mended(size_t n_commands)
{
    go_back(any_loss(n_commands));
    struct buf before = all_records();
    size_t n_found = cross_check(false);
    bool has_holders_wrong = count_found("two_holders", false) + count_found("entry_wrong", false) +
                                 count_found("entry_dangling", true) +
                                 count_found("merges_unbalanced", false) >
                             0;
    size_t n_screened = pass_beside(CROSS_SCREEN, (struct watching){0});
    assert_true(n_screened == n_found || (n_screened == 0 && !has_holders_wrong));
    mend_all();
    struct buf after = all_records();
    const struct machine_profile *all = (const void *)before.data;
    for (size_t i = 0; i < before.len / sizeof *all; i++)
        assert_fate(&all[i], &before, &after);
    buf_free(&before);
    buf_free(&after);

    struct saga_start starts[RACERS];
    struct saga_answer answers[RACERS];
    for (size_t i = 0; i < RACERS; i++)
        starts[i] = any_request();
    race_sagas(w, rng_u64(&rng), starts, RACERS, answers);
    assert_int_equal(cross_check(false), 0);
    world_check(w);
}

/* Events meet the broken shards, before and while a pass mends them. */
static void assert_loss_is_mended_under_traffic(size_t n_commands)
{
    go_back(any_loss(n_commands));
    w->now += 60000;
    for (unsigned n = below(20); n > 0; n--)
        (void)run(any_event());
    (void)pass_beside(CROSS_MEND, (struct watching){.has_events = true});
    mend_all();
}

static uint64_t number_in(const char *variable, uint64_t otherwise)
{
    const char *text = getenv(variable); /* NOLINT(concurrency-mt-unsafe): one thread */
    return text ? strtoull(text, NULL, 10) : otherwise;
}

static uint64_t seed;

static void test_histories(void **state)
{
    uint64_t first = number_in("ONEID_SIM_FIRST", 1);
    for (seed = first; seed < first + number_in("ONEID_SIM_SEEDS", SEEDS); seed++) {
        assert_int_equal(cross_setup(state), 0);
        rng = rng_of_seed(seed);
        make_history();
        size_t n_commands = history.len;
        assert_nothing_is_found(n_commands);
        for (unsigned i = 0; i < LOSSES; i++) {
            assert_loss_is_mended(n_commands);
            assert_loss_is_mended_under_traffic(n_commands);
        }
        (void)cross_teardown(state);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_histories)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    if (failed)
        (void)fprintf(stderr, "FAILED seed %llu\n", (unsigned long long)seed);
    return failed;
}
