/* The single events, totals and seconds that real machines give their indexes. */
#include "index_internal.h"
#include "records_rig.h"
#include "tempdir.h"

#include <base/rng.h>
#include <cluster/rules.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROWS_MAX = 16, ROW_TEXT_MAX = 48 };

struct place {
    struct core *core;
    struct event_index *event;
    uint32_t ordinal;
};

static struct place place_of(struct world *w, unsigned person, const char *event)
{
    one_id id = world_view(w, 0, id_of(w, person))->id;
    struct place p = {.core = &w->indexes[shard_of_profile(w, id)]->core};
    p.event = core_event(p.core, name_id_of(NAME_EVENT, bytes_of_str(event)));
    assert_true(p.event && ids_find(&p.core->ids, id, &p.ordinal));
    return p;
}

static void describe_row(const struct metric_block *b, uint32_t i, int32_t today, char *out)
{
    int64_t second = metric_second_at(b, i);
    int n = sprintf(out, "%d ago %dx", today - b->day, metric_count_at(b, i));
    if (second == 0)
        (void)sprintf(out + n, " bulk %lld", (long long)(metric_sum_at(b, 0, i) / DECIMAL_ONE));
    else if (metric_has_number_at(b, 0, i))
        (void)sprintf(out + n, " %lld", (long long)(metric_number_at(b, 0, i) / DECIMAL_ONE));
    else
        (void)sprintf(out + n, " none");
    assert_true(second == 0 || second == (int64_t)b->day * METRIC_DAY_SECONDS + 1);
}

static int by_text(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* The person's merged rows, with the event's first sum. */
static const char *rows(struct world *w, unsigned person, const char *event)
{
    static char text[ROWS_MAX * (ROW_TEXT_MAX + 2)];
    char found[ROWS_MAX][ROW_TEXT_MAX];
    struct place p = place_of(w, person, event);
    struct metric_chunk *c = metric_ensure_chunk(&p.core->mem, &p.event->metric, 0);
    struct mem mem = {0};
    size_t n = 0, len = 0;
    for (uint32_t k = 0; k < c->n; k++) {
        struct metric_block b = metric_blocks_join(&mem, &c->blocks[k], 1);
        metric_block_merge(&mem, &b);
        for (uint32_t i = 0; i < b.n && n < ROWS_MAX; i++) {
            if (metric_positions(&b)[i] == p.ordinal)
                describe_row(&b, i, today(w), found[n++]);
        }
        metric_block_close(&mem, &b);
    }
    qsort(found, n, sizeof *found, by_text);
    text[0] = 0;
    for (size_t i = 0; i < n; i++)
        len += (size_t)sprintf(text + len, "%s%s", i ? ", " : "", found[i]);
    return text;
}

/* "COUNT of SUM, AGO to AGO", from the columns over all time. */
static const char *ever(struct world *w, unsigned person, const char *event)
{
    static char text[128];
    struct place p = place_of(w, person, event);
    int64_t count = 0, sum = 0, first, last, now = (int64_t)today(w) * METRIC_DAY_SECONDS + 1;
    (void)column_get(&p.event->count, p.ordinal, &count);
    (void)column_get(&p.event->sums[0], p.ordinal, &sum);
    int n = sprintf(text, "%lld of %lld", (long long)count, (long long)(sum / DECIMAL_ONE));
    if (column_get(&p.event->first_second, p.ordinal, &first) &&
        column_get(&p.event->last_second, p.ordinal, &last))
        (void)sprintf(text + n, ", %g to %g", (double)(now - first) / METRIC_DAY_SECONDS,
                      (double)(now - last) / METRIC_DAY_SECONDS);
    return text;
}

static void test_only_equal_events_share_a_row(void **state)
{
    struct world *w = *state;
    SEND("1 id=a ago=1 event=browse | price=5");
    SEND("1 id=b ago=1 event=browse | price=5");
    SEND("1 id=c ago=1 event=browse | price=7");
    SEND("1 id=d ago=1 event=browse | price=0");
    SEND("1 id=e ago=1 event=browse | seconds=3");
    SEND("1 id=f ago=30 event=browse | price=2");
    SEND("1 id=g ago=30 event=browse | price=4");
    SEND("1 id=h ago=900 event=browse | price=100");
    pass_days(w, 1);
    world_check(w);
    assert_string_equal(rows(w, 1, "browse"),
                        "2 ago 1x 0, 2 ago 1x 7, 2 ago 1x none, 2 ago 2x 5, 31 ago 2x bulk 6");
    assert_string_equal(ever(w, 1, "browse"), "8 of 123, 901 to 2");
}

static void test_a_record_is_net_of_its_corrections(void **state)
{
    struct world *w = *state;
    SEND("1 ago=3 | order_no=A amount=100 | sku=x qty=60 amount=60 | sku=x qty=40 amount=40");
    SEND("1 ago=3 | order_no=B amount=100");
    SEND("1 ago=1 | order_no=C amount=8");
    SEND("1 ago=3 | order_no=B amount=30");
    SEND("1 ago=0 | order_no=B refund=R amount=10");
    SEND("1 ago=0 | order_no=C void=1");
    assert_string_equal(rows(w, 1, "order"), "3 ago 1x 100, 3 ago 1x 20");
    assert_string_equal(rows(w, 1, "order.line"), "3 ago 1x 40, 3 ago 1x 60");
    assert_string_equal(ever(w, 1, "order"), "2 of 120, 3 to 3");
    assert_string_equal(ever(w, 1, "order.line"), "2 of 100, 3 to 3");
    SEND("1 ago=0 | order_no=A void=1");
    assert_string_equal(rows(w, 1, "order.line"), "");
    assert_string_equal(ever(w, 1, "order.line"), "0 of 0");
    world_check(w);
}

static void test_single_events_follow_merges_and_unlinks(void **state)
{
    struct world *w = *state;
    for (unsigned a = 1, b = 2; a <= 11; a += 10, b += 12) { /* on two shards, and on one */
        SEND("%u id=a ago=1 event=browse | price=5 | amount=2 | amount=3", a);
        SEND("%u id=a ago=1 event=browse | price=5 | amount=2 | amount=3", b);
        SEND("%u id=b ago=2 event=browse | price=9", b);
        SEND("%u %u id=link", a, b);
        assert_string_equal(rows(w, a, "browse"), "1 ago 2x 5, 2 ago 1x 9");
        assert_string_equal(rows(w, a, "browse.line"), "1 ago 2x 2, 1 ago 2x 3");
        assert_string_equal(ever(w, a, "browse"), "3 of 19, 2 to 1");
        world_check(w);
        unlink_people(w, a, b);
        assert_string_equal(rows(w, a, "browse"), "1 ago 1x 5");
        assert_string_equal(rows(w, b, "browse"), "1 ago 1x 5, 2 ago 1x 9");
        assert_string_equal(ever(w, a, "browse"), "1 of 5, 1 to 1");
    }
    world_check(w);
}

static void test_an_event_that_the_book_lacks_is_bulk(void **state)
{
    struct world *w = *state;
    w->options.book_bytes_max = 2;
    world_reopen(w);
    SEND("1 id=a ago=1 event=browse | price=5");
    SEND("1 id=b ago=1 event=browse | price=7");
    SEND("1 id=c ago=1 event=browse | price=1");
    assert_string_equal(rows(w, 1, "browse"), "1 ago 1x 5, 1 ago 2x bulk 8");
    world_check(w);
}

/* --- random lives --- */

static void send_random(struct world *w, struct rng *rng, unsigned message)
{
    static const char *const PRICES[] = {"price=5", "price=5", "price=0", "seconds=1", "price=9"};
    static const char *const LINES[] = {"", "| sku=x amount=1 | sku=x amount=1", "| sku=y"};
    static const char *const CHANGES[] = {"amount=5", "amount=9", "tax=1", "void=1",
                                          "refund=R amount=4"};
    unsigned who = 1 + (unsigned)rng_below(rng, 6), other = 1 + (unsigned)rng_below(rng, 6);
    unsigned ago = (unsigned)rng_below(rng, rng_below(rng, 3) ? 2 : 50);
    uint64_t what = rng_below(rng, 20);
    if (what == 0 && who != other) {
        SEND("%u %u id=m%u", who, other, message);
    } else if (what == 1) {
        pass_days(w, 3);
    } else if (what < 8) {
        (void)send_event(w, "%u ago=%u | order_no=N%u %s", who, ago, other,
                         CHANGES[rng_below(rng, 5)]);
    } else {
        const char *price = PRICES[rng_below(rng, 5)], *lines = LINES[rng_below(rng, 3)];
        SEND("%u id=m%u ago=%u event=browse | page=p%u %s %s", who, message / 2, ago, other % 2,
             price, lines);
    }
}

/* The loaded index has row files, and changes after them. */
static void check_files(struct world *w, const char *path)
{
    struct index *live = w->indexes[0], *loaded = index_new(w->schema);
    index_freeze(live, false);
    assert_int_equal(index_save_frozen(live, path, 1, 0, NULL, NULL), ERR_OK);
    assert_int_equal(index_load(loaded, path, 1, 0, 0, NULL), ERR_OK);
    assert_int_equal(index_digest(loaded), index_digest(live));
    index_free(loaded);
}

static void test_a_rebuild_and_the_files_equal_the_live_index(void **state)
{
    for (uint64_t seed = 1; seed <= 6; seed++) {
        struct world *w = *state;
        struct rng rng = rng_of_seed(seed);
        char *dir = tempdir_make(), path[512];
        (void)snprintf(path, sizeof path, "%s/index", dir);
        index_allow_row_files(w->indexes[0], 1);
        for (unsigned message = 1; message <= 160; message++) {
            send_random(w, &rng, message);
            if (message % 20 != 0)
                continue;
            world_check(w);
            index_set_applied(w->indexes[0], message);
            assert_true(index_publish(w->indexes[0]));
            check_files(w, path);
        }
        assert_int_equal(world_teardown(state) + records_setup(state), 0);
        tempdir_remove(dir);
    }
}

/* --- changes of the schema and the rules --- */

static void emit_member(void *ctx, one_id member)
{
    machine_emit_member(ctx, member);
}

/* Returns whether that began a refill. */
static bool set_history(struct world *w, unsigned shard, uint32_t days)
{
    static struct schema was;
    static struct schema_event events[16];
    struct index *ix = w->indexes[shard];
    was = *w->schema;
    was.events = memcpy(events, was.events, was.n_events * sizeof *events);
    assert_true(index_switch_schema(ix, &was));
    for (size_t i = 0; i < was.n_events; i++) {
        if (strncmp(events[i].name, "browse", 6) == 0)
            w->schema->events[i].history_days = days;
    }
    assert_true(index_switch_schema(ix, w->schema));
    bool refills = index_is_refilling(ix);
    assert_true(index_refill(ix, UINT32_MAX, emit_member, w->machines[shard]) && index_publish(ix));
    return refills;
}

static void test_a_history_has_only_the_events_of_its_time(void **state)
{
    struct world *w = *state;
    SEND("1 id=a ago=9 event=browse | price=5");
    unsigned shard = shard_of_id(w, id_of(w, 1));
    assert_false(set_history(w, shard, 3));
    pass_days(w, 40 - 10 - 1);
    assert_true(set_history(w, shard, 0));
    SEND("1 id=b ago=0 event=browse | price=7");
    assert_true(set_history(w, shard, 40));
    SEND("1 id=c ago=0 event=browse | price=1");
    assert_string_equal(rows(w, 1, "browse"), "0 ago 1x 1, 0 ago 1x bulk 7, 38 ago 1x bulk 5");
    world_check(w);
}

static int setup_before_measures(void **state)
{
    return records_setup_with(state, RULES_MEASURES - 1);
}

static void switch_rules(struct world *w)
{
    struct command c = {.type = COMMAND_RULES,
                        .rules = RULES_MEASURES,
                        .catalogue = machine_catalogue(w->machines[0])->version};
    c = (struct command){.type = COMMAND_SEGMENT_SYNC, .content = world_run_at(w, 0, &c).content};
    for (unsigned i = 1; i < WORLD_SHARDS; i++)
        assert_int_equal(world_run_at(w, i, &c).status, REPLY_OK);
}

static void test_the_switch_of_the_rules_finds_the_old_events(void **state)
{
    struct world *w = *state;
    SEND("1 id=a ago=1 event=browse | price=5");
    SEND("1 id=b ago=1 event=browse | price=7");
    SEND("1 id=c ago=2 event=cart | | amount=3");
    SEND("1 ago=3 | order_no=A amount=100");
    assert_string_equal(rows(w, 1, "browse"), "1 ago 2x bulk 12");
    assert_string_equal(ever(w, 1, "order"), "0 of 0");
    switch_rules(w);
    SEND("1 ago=3 | order_no=A amount=60");
    assert_string_equal(rows(w, 1, "browse"), "1 ago 1x 5, 1 ago 1x 7");
    assert_string_equal(rows(w, 1, "order"), "3 ago 1x 60");
    assert_string_equal(rows(w, 1, "cart.line"), "2 ago 1x bulk 3");
    assert_string_equal(ever(w, 1, "cart.line"), "1 of 3, 2 to 2");
    world_check(w);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, records_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_only_equal_events_share_a_row),
        TEST(test_a_record_is_net_of_its_corrections),
        TEST(test_single_events_follow_merges_and_unlinks),
        TEST(test_an_event_that_the_book_lacks_is_bulk),
        TEST(test_a_rebuild_and_the_files_equal_the_live_index),
        TEST(test_a_history_has_only_the_events_of_its_time),
        cmocka_unit_test_setup_teardown(test_the_switch_of_the_rules_finds_the_old_events,
                                        setup_before_measures, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
