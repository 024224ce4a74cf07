/* Shard 0 keeps the versions of the schema, from rules 15. */
#include "machine_rig.h"

#include <cluster/rules.h>
#include <oneid/v1/schema.pb-c.h>
#include <profiles/reshard.h>
#include <proto/generated.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { VERSIONS_MAX = 1000, BYTES_MAX = 4 << 20 };

static int setup(void **state)
{
    if (world_setup(state) != 0)
        return -1;
    struct world *w = *state;
    w->options.schema = NULL;
    world_reopen(w);
    return 0;
}

/* A schema that differs by `limit`. Each blocked value adds about 100 bytes. */
static struct bytes text_of(struct world *w, unsigned limit, unsigned n_blocked)
{
    char piece[160];
    struct buf text = {0};
    int len =
        snprintf(piece, sizeof piece,
                 "timezone: UTC\nidentities:\n  - {name: member, limit: %u, block: [x", limit);
    buf_put(&text, piece, (size_t)len);
    for (unsigned i = 0; i < n_blocked; i++)
        buf_put(&text, piece, (size_t)snprintf(piece, sizeof piece, ", x%097u", i));
    buf_put(&text, "]}\n", 3);
    struct bytes copy = arena_copy(&w->arena, buf_bytes(&text));
    buf_free(&text);
    return copy;
}

static void run(struct world *w, struct command c)
{
    struct reply r = world_run_at(w, 0, &c);
    if (r.status != REPLY_OK)
        fail_msg("%s %.*s", reply_status_name(r.status), (int)r.text.len,
                 (const char *)r.text.data);
}

static void found(struct world *w, uint32_t rules)
{
    run(w, (struct command){.type = COMMAND_SCHEMA, .content = text_of(w, 1, 0), .rules = rules});
}

static struct command change_to(struct world *w, struct bytes text)
{
    return (struct command){.type = COMMAND_SCHEMA,
                            .content = text,
                            .catalogue = machine_catalogue(w->machines[0])->version,
                            .name = bytes_of_str("gateway-1"),
                            .source = bytes_of_str("account:anna")};
}

static const Oneid__V1__SchemaHistory *history_of(struct world *w, struct machine *m)
{
    struct reply r;
    struct error err;
    machine_read(m, w->now, &(struct command){.type = COMMAND_SCHEMA_HISTORY}, &w->arena, &r);
    assert_int_equal(r.status, REPLY_OK);
    const Oneid__V1__SchemaHistory *h =
        generated_unpack(&oneid__v1__schema_history__descriptor, r.rows, &w->arena, &err);
    assert_non_null(h);
    return h;
}

static void expect_version(const Oneid__V1__SchemaVersion *v, uint32_t number, msec_t time_ms,
                           const char *author, const char *source)
{
    assert_int_equal(v->number, number);
    assert_int_equal(v->time_ms, time_ms);
    assert_true(bytes_equal(bytes_of_binary(v->author), bytes_of_str(author)));
    assert_true(bytes_equal(bytes_of_binary(v->source), bytes_of_str(source)));
}

struct size {
    size_t rows, bytes;
};

static bool add_row(void *ctx, struct bytes key, struct bytes value)
{
    struct size *s = ctx;
    (void)key;
    s->rows++;
    s->bytes += value.len;
    return true;
}

static struct size size_of(struct store *store)
{
    struct size s = {0};
    store_scan(store, bytes_of_str("v"), add_row, &s);
    return s;
}

static struct command sync_of(struct world *w)
{
    struct buf out = {0};
    catalogue_encode(machine_catalogue(w->machines[0]), &out);
    struct command c = {.type = COMMAND_SEGMENT_SYNC,
                        .content = arena_copy(&w->arena, buf_bytes(&out))};
    buf_free(&out);
    return c;
}

static void test_each_change_makes_one_version(void **state)
{
    struct world *w = *state;
    found(w, RULES_OPERATIONS);
    struct bytes first =
        arena_copy(&w->arena, schema_version_text(machine_catalogue(w->machines[0])->schema));
    w->now += 5;
    struct command second = change_to(w, text_of(w, 2, 0));
    run(w, second);
    w->now += 5;
    assert_int_equal(world_run_at(w, 0, &second).status, REPLY_STALE); /* a retry */
    struct bytes same = schema_version_text(machine_catalogue(w->machines[0])->schema);
    run(w, change_to(w, same));
    struct command refused = change_to(w, bytes_of_str("identities: 7\n"));
    assert_int_equal(world_run_at(w, 0, &refused).status, REPLY_ERROR);
    run(w, (struct command){.type = COMMAND_SEGMENT_DEFINE,
                            .name = bytes_of_str("all"),
                            .expr = bytes_of_str("true"),
                            .catalogue = machine_catalogue(w->machines[0])->version});
    run(w, change_to(w, first));
    struct command sync = sync_of(w);
    assert_int_equal(world_run_at(w, 1, &sync).status, REPLY_OK);

    world_reopen(w);
    const Oneid__V1__SchemaHistory *h = history_of(w, w->machines[0]);
    assert_int_equal(h->n_versions, 3);
    expect_version(h->versions[0], 3, WORLD_NOW + 10, "gateway-1", "account:anna");
    expect_version(h->versions[1], 2, WORLD_NOW + 5, "gateway-1", "account:anna");
    expect_version(h->versions[2], 1, WORLD_NOW, "", "");
    assert_true(bytes_equal(bytes_of_binary(h->versions[0]->text), first));
    assert_false(bytes_equal(bytes_of_binary(h->versions[1]->text), first));
    assert_true(bytes_equal(bytes_of_binary(h->versions[2]->text), first));
    assert_int_equal(size_of(w->stores[1]).rows, 0);
    world_replay(w);
}

static void test_older_rules_keep_nothing_until_the_switch(void **state)
{
    struct world *w = *state;
    found(w, RULES_OPERATIONS - 1);
    run(w, change_to(w, text_of(w, 2, 0)));
    assert_int_equal(size_of(w->stores[0]).rows, 0);

    run(w, (struct command){.type = COMMAND_RULES,
                            .rules = RULES_OPERATIONS,
                            .catalogue = machine_catalogue(w->machines[0])->version});
    run(w, change_to(w, text_of(w, 3, 0)));
    const Oneid__V1__SchemaHistory *h = history_of(w, w->machines[0]);
    assert_int_equal(h->n_versions, 2);
    expect_version(h->versions[0], 3, WORLD_NOW, "gateway-1", "account:anna");
    expect_version(h->versions[1], 2, 0, "", "");
    world_replay(w);
}

static void test_a_first_schema_without_a_time_gets_that_of_the_first_day(void **state)
{
    struct world *w = *state;
    struct machine_options o = {.map = w->map};
    struct machine *m;
    struct reply r;
    struct error err;
    const struct command entries[] = {
        {.type = COMMAND_SCHEMA, .content = text_of(w, 1, 0), .rules = RULES_OPERATIONS},
        {.type = COMMAND_DAY, .today = WORLD_DAY},
        {.type = COMMAND_DAY, .today = WORLD_DAY + 1}};
    const msec_t times[] = {0, WORLD_NOW, WORLD_NOW + MSEC_PER_DAY};
    assert_int_equal(store_open(&(struct store_options){0}, &o.store, &err), ERR_OK);
    assert_int_equal(machine_open(&o, &m, &err), ERR_OK);
    for (size_t i = 0; i < 3; i++) {
        machine_apply(m, times[i], &entries[i], &w->arena, &r);
        expect_version(history_of(w, m)->versions[0], 1, i ? WORLD_NOW : 0, "", "");
    }
    machine_close(m);
    store_close(o.store);
}

static void test_the_number_of_versions_is_bounded(void **state)
{
    struct world *w = *state;
    found(w, RULES_OPERATIONS);
    for (unsigned i = 2; i <= VERSIONS_MAX + 2; i++)
        run(w, change_to(w, text_of(w, 1 + i % 7, 0)));
    const Oneid__V1__SchemaHistory *h = history_of(w, w->machines[0]);
    assert_int_equal(h->n_versions, VERSIONS_MAX);
    assert_int_equal(h->versions[VERSIONS_MAX - 1]->number, 3);
    assert_int_equal(size_of(w->stores[0]).rows, VERSIONS_MAX);
}

static void test_the_size_of_the_versions_is_bounded(void **state)
{
    enum { BLOCKED = 250, LAST = 180 };
    struct world *w = *state;
    found(w, RULES_OPERATIONS);
    for (unsigned i = 2; i <= LAST; i++)
        run(w, change_to(w, text_of(w, i, BLOCKED)));
    const Oneid__V1__SchemaHistory *h = history_of(w, w->machines[0]);
    struct size s = size_of(w->stores[0]);
    assert_in_range(s.bytes, BYTES_MAX - h->versions[0]->text.len, BYTES_MAX);
    assert_int_equal(h->n_versions, s.rows);
    assert_int_equal(h->versions[s.rows - 1]->number, LAST - s.rows + 1);
}

static bool go_on(void *ctx, uint64_t rows)
{
    (void)ctx;
    (void)rows;
    return true;
}

/* A new shard of a restore, made of the present shard 0. */
static struct machine *reshard(struct world *w, shard_id shard, struct store **store)
{
    struct machine_options o = {.map = w->map, .shard = shard, .is_offline = true};
    struct machine *m;
    struct error err;
    assert_int_equal(store_open(&(struct store_options){.shard = shard}, &o.store, &err), ERR_OK);
    assert_int_equal(machine_reshard(&o, w->machines, 1, &(struct machine_walk){go_on, NULL}, &err),
                     ERR_OK);
    assert_int_equal(machine_open(&o, &m, &err), ERR_OK);
    *store = o.store;
    return m;
}

static void test_a_restore_keeps_them_and_may_skip_numbers(void **state)
{
    struct world *w = *state;
    struct store *store;
    struct reply r;
    found(w, RULES_OPERATIONS);
    run(w, change_to(w, text_of(w, 2, 0)));
    struct machine *m = reshard(w, 1, &store);
    assert_int_equal(size_of(store).rows, 0);
    machine_close(m);
    store_close(store);

    m = reshard(w, 0, &store);
    run(w, change_to(w, text_of(w, 3, 0)));
    run(w, change_to(w, text_of(w, 4, 0)));
    struct command sync = sync_of(w); /* of a shard that was ahead */
    machine_apply(m, w->now, &sync, &w->arena, &r);
    assert_int_equal(r.status, REPLY_OK);
    const Oneid__V1__SchemaHistory *h = history_of(w, m);
    assert_int_equal(h->n_versions, 3);
    expect_version(h->versions[0], 4, 0, "", "");
    expect_version(h->versions[1], 2, WORLD_NOW, "gateway-1", "account:anna");
    machine_close(m);
    store_close(store);
}

int main(void)
{
#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, setup, world_teardown)
    const struct CMUnitTest tests[] = {
        IN_WORLD(test_each_change_makes_one_version),
        IN_WORLD(test_older_rules_keep_nothing_until_the_switch),
        IN_WORLD(test_a_first_schema_without_a_time_gets_that_of_the_first_day),
        IN_WORLD(test_the_number_of_versions_is_bounded),
        IN_WORLD(test_the_size_of_the_versions_is_bounded),
        IN_WORLD(test_a_restore_keeps_them_and_may_skip_numbers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
