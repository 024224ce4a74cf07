/* The single events, totals and seconds that real machines give their indexes. */
#include "index_internal.h"
#include "records_rig.h"
#include "tempdir.h"

#include <index_probes.h>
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

static void test_an_event_in_a_full_row_of_cells_is_single(void **state)
{
    struct world *w = *state;
    for (unsigned i = 0; i < 180; i++) {
        char lines[2048];
        for (unsigned k = 0, n = 0; k < 12; k++)
            n += (unsigned)sprintf(lines + n, "| sku=s%0120u amount=1 ", i * 12 + k);
        SEND("1 id=m%u ago=1 event=browse | price=1 %s", i, lines);
    }
    SEND("1 id=last ago=1 event=browse | page=new price=77 | sku=new amount=9");
    assert_int_equal(count(w, "count(browse where page = \"new\", 5d) >= 1"), 0);
    assert_int_equal(count(w, "max(browse.price, 5d) = 77"), 1);
    assert_int_equal(count(w, "max(browse.line.amount, 5d) = 9"), 1);
    world_check(w);
}

/* --- random lives --- */

static void send_random(struct world *w, struct rng *rng, unsigned people, unsigned message)
{
    static const char *const PRICES[] = {"price=5", "price=5", "price=0", "seconds=1", "price=9"};
    static const char *const LINES[] = {"", "| sku=x amount=1 | sku=x amount=1", "| sku=y"};
    static const char *const CHANGES[] = {"amount=5", "amount=9", "tax=1", "void=1",
                                          "refund=R amount=4"};
    unsigned who = 1 + (unsigned)rng_below(rng, people),
             other = 1 + (unsigned)rng_below(rng, people);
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
    assert_true(index_switch_rules(loaded, machine_rules(w->machines[0])));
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
            send_random(w, &rng, 6, message);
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

/* --- between the steps of an upgrade --- */

static const char WATCH[] = "watched";

static void watch(struct world *w, const char *text)
{
    struct command c = {.type = COMMAND_SEGMENT_DEFINE,
                        .name = bytes_of_str(WATCH),
                        .expr = bytes_of_str(text),
                        .catalogue = machine_catalogue(w->machines[0])->version};
    struct command sync = {.type = COMMAND_SEGMENT_SYNC, .content = world_run_at(w, 0, &c).content};
    struct command start = {.type = COMMAND_WATCH_START, .name = c.name};
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        assert_true(i == 0 || world_run_at(w, i, &sync).status == REPLY_OK);
        assert_int_equal(world_run_at(w, i, &start).status, REPLY_OK);
    }
}

/* Refills so many members before each shard's entry ends. Returns how many shards have more. */
static unsigned end_entries(struct world *w, uint32_t members)
{
    unsigned refilling = 0;
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        struct index_watch list[INDEX_WATCHES_MAX];
        struct index *ix = w->indexes[i];
        index_expire(ix, today(w));
        index_set_today(ix, today(w));
        index_set_watches(ix, list, machine_watched(w->machines[i], &w->arena, list));
        assert_true(index_refill(ix, members, emit_member, w->machines[i]));
        index_end_entry(ix, index_applied(ix) + 1, w->now);
        assert_true(index_publish(ix));
        refilling += index_is_refilling(ix);
    }
    return refilling;
}

enum { PEOPLE = 36 };

static size_t read_watch(struct index *ix, struct index_watch_place place,
                         struct index_watch_transition *out)
{
    size_t n;
    assert_int_equal(
        index_watch_read(ix, bytes_of_str(WATCH), &place, PEOPLE, 0, out, &n, &place, NULL),
        ERR_OK);
    return n;
}

static struct index_query query_of(struct world *w, const char *text)
{
    struct expr *e;
    assert_int_equal(expr_parse(bytes_of_str(text), w->schema, &w->arena, &e, NULL), ERR_OK);
    return (struct index_query){.expr = e, .today = today(w), .now = w->now / 1000};
}

static uint64_t members_of(struct index *ix, const struct index_query *q)
{
    struct index_count n;
    assert_int_equal(index_count_members(ix, q, &n, NULL), ERR_OK);
    return n.members;
}

/* The first is watched, and the second is kept. */
static const char *const OLD[] = {
    "sum(browse.price, 30d) >= 15 or count(order, 30d) >= 2",
    "count(browse where page = \"p1\", 30d) >= 2 and sum(browse.price, 9d) < 15",
    "count(browse.line, 30d) >= 3",
    "sum(order.amount) >= 9",
    "last(browse) >= 1d ago",
    "first(order) < 5d ago"};
static const char *const NEW[] = {"max(browse.price, 15d) >= 9", "count(order, ever) >= 2",
                                  "count(browse, 48h) >= 1", "last(browse) > last(order)",
                                  "count(order where amount > 5, 30d) >= 1"};

static void to_index(void *ix, const struct index_op *op)
{
    index_apply(ix, op);
}

static void assert_answers(struct world *w, unsigned shard)
{
    struct index *ix = w->indexes[shard], *fresh = index_new(w->schema);
    struct index_watch_transition watched[PEOPLE];
    machine_rebuild(w->machines[shard], to_index, fresh);
    index_expire(fresh, today(w));
    assert_true(index_publish(fresh));
    for (size_t i = 0; i < sizeof OLD / sizeof *OLD; i++) {
        struct index_query q = query_of(w, OLD[i]);
        assert_int_equal(members_of(ix, &q), members_of(fresh, &q));
        if (i == 0)
            assert_int_equal(
                read_watch(ix, (struct index_watch_place){.from = INDEX_WATCH_ALL}, watched),
                members_of(fresh, &q));
    }
    for (size_t i = 0; i < sizeof NEW / sizeof *NEW; i++) {
        struct index_query q = query_of(w, NEW[i]);
        struct index_count n;
        struct error err;
        if (!index_is_refilling(ix)) {
            assert_int_equal(members_of(ix, &q), members_of(fresh, &q));
            continue;
        }
        assert_int_equal(index_count_members(ix, &q, &n, &err), ERR_CONFLICT);
        assert_non_null(strstr(err.msg, "being filled after the upgrade"));
    }
    index_free(fresh);
}

static int setup_for_steps(void **state)
{
    int code = setup_before_measures(state);
    struct world *w = *state;
    w->steps_refill = true;
    w->options.watch_idle_days = 1000;
    world_reopen(w);
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        assert_true(index_switch_rules(w->indexes[i], RULES_MEASURES - 1));
    return code;
}

/* Shard 0 has its rows in files, tries checkpoints meanwhile, and holds a listing. */
static void upgrade_while_serving(struct world *w, struct rng rng, const char *path)
{
    struct index *ix = w->indexes[0];
    struct index_query kept = query_of(w, OLD[1]), listed = query_of(w, OLD[2]);
    unsigned message = 1, steps = 0;
    uint64_t members;
    watch(w, OLD[0]);
    for (; message <= 200; message++) {
        send_random(w, &rng, PEOPLE, message);
        (void)end_entries(w, 0);
    }
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        index_keep(w->indexes[i], &(struct index_definition){.expr = kept.expr}, 1);
        assert_true(index_publish(w->indexes[i]));
        (void)members_of(w->indexes[i], &kept);
    }
    index_allow_row_files(ix, 1);
    assert_int_equal(index_save(ix, path, 1, 0, 0, NULL), ERR_OK);
    listed.listing = 7;
    assert_int_equal(index_begin_listing(ix, &listed, &members, NULL), ERR_OK);
    switch_rules(w);
    assert_int_equal(index_keep_listing(ix, listed.listing, NULL), ERR_OK);
    for (unsigned left = WORLD_SHARDS; left > 0; steps++) {
        left = end_entries(w, steps % 5 == 4);
        for (unsigned i = 0; i < WORLD_SHARDS; i++)
            assert_answers(w, i);
        if (steps == 12 && index_is_refilling(ix))
            assert_int_equal(index_save(ix, path, 1, 0, 0, NULL), ERR_BUSY);
        send_random(w, &rng, PEOPLE, message++);
    }
    assert_true(steps > 20);
    (void)end_entries(w, 0);
    world_check(w);
    check_files(w, path);
}

static void test_old_questions_are_answered_during_an_upgrade(void **state)
{
    for (uint64_t seed = 1; seed <= 2; seed++) {
        char *dir = tempdir_make(), path[512];
        (void)snprintf(path, sizeof path, "%s/index", dir);
        upgrade_while_serving(*state, rng_of_seed(seed), path);
        assert_int_equal(world_teardown(state) + setup_for_steps(state), 0);
        tempdir_remove(dir);
    }
}

static void test_a_watch_that_needs_the_new_data_ends_the_upgrade(void **state)
{
    struct world *w = *state;
    SEND("1 id=a ago=1 event=browse | price=9");
    SEND("7 id=b ago=1 event=browse | price=9");
    switch_rules(w);
    assert_int_equal(end_entries(w, 1), 1);
    watch(w, NEW[0]);
    assert_int_equal(end_entries(w, 0), 0);
    assert_int_equal(count(w, NEW[0]), 2);
}

/* Of two merges across shards, one has the member as its loser, whom the winner's shard judges as
 * a guest. */
static void assert_a_guest_hands_over(struct world *w, const char *text, bool upgrades)
{
    unsigned handovers = 0;
    watch(w, text);
    for (unsigned person = 1; person <= 4; person++)
        SEND("%u id=a ago=1 event=browse | price=%u", person, person % 3 == 1 ? 9 : 1);
    (void)end_entries(w, 0);
    if (upgrades)
        switch_rules(w);
    SEND("1 2 id=link");
    SEND("3 4 id=link");
    (void)end_entries(w, UINT32_MAX);
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        struct index_watch_transition told[PEOPLE];
        struct index_watch_place first = {INDEX_WATCH_AFTER, 1, UINT64_MAX};
        for (size_t n = read_watch(w->indexes[i], first, told); n-- > 0;)
            handovers += told[n].enter && told[n].handover;
    }
    assert_int_equal(handovers, 1);
}

static void test_a_guest_has_single_events(void **state)
{
    assert_a_guest_hands_over(*state, NEW[0], false);
}

static void test_an_upgrade_leaves_a_guest_its_rows(void **state)
{
    assert_a_guest_hands_over(*state, "sum(browse.price, 15d) >= 9", true);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, records_setup, world_teardown)
#define UPGRADE(f) cmocka_unit_test_setup_teardown(f, setup_for_steps, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_only_equal_events_share_a_row),
        TEST(test_a_record_is_net_of_its_corrections),
        TEST(test_single_events_follow_merges_and_unlinks),
        TEST(test_an_event_that_the_book_lacks_is_bulk),
        TEST(test_an_event_in_a_full_row_of_cells_is_single),
        TEST(test_a_guest_has_single_events),
        TEST(test_a_rebuild_and_the_files_equal_the_live_index),
        TEST(test_a_history_has_only_the_events_of_its_time),
        cmocka_unit_test_setup_teardown(test_the_switch_of_the_rules_finds_the_old_events,
                                        setup_before_measures, world_teardown),
        UPGRADE(test_old_questions_are_answered_during_an_upgrade),
        UPGRADE(test_a_watch_that_needs_the_new_data_ends_the_upgrade),
        UPGRADE(test_an_upgrade_leaves_a_guest_its_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
