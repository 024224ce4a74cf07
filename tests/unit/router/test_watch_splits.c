/* Watch batches against shards that split at random moments. The consumer must get each member's
 * transitions once and in order. */
#include "split_rig.h"

#include <watch/watch_batch.h>
#include <watch/watch_cursor.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SHARDS = 8, MEMBERS = 24, ROWS = 2048, CALLS = 1024, TODAY = 20000, TIME = 1000 };

struct shard {
    uint64_t applied, fork; /* fork: in the parent's log */
    struct watch_row rows[ROWS];
    size_t n;
};

struct call {
    shard_id shard, layout;
    uint32_t number;
    struct command command;
    struct buf content;
};

/* A transition's time counts those of its member, from TIME on. */
static struct world {
    struct rng rng;
    struct cluster_map map;
    struct shard shards[SHARDS];
    msec_t made[MEMBERS], seen[MEMBERS], now;
    bool is_of_fields, is_calm, is_first_silent;
    struct call calls[CALLS];
    size_t n_calls;
    struct watch_batch *batch;
    struct watch_batch_effects fx;
    const struct response *answer;
    struct buf cursor;
} w;
static unsigned n_filled;

static bool chance(unsigned in_100)
{
    return !w.is_calm && rng_below(&w.rng, 100) < in_100;
}

/* --- the shards --- */

static shard_id owner_of(one_id member)
{
    return w.map.shard_of_slot[slot_of_one_id(member)];
}

static void make_transition(void)
{
    uint64_t i = rng_below(&w.rng, MEMBERS);
    one_id member = 1 << 24 | i * (SLOT_COUNT / MEMBERS) << 10 | i;
    struct shard *s = &w.shards[owner_of(member)];
    if (s->n < ROWS)
        s->rows[s->n++] =
            (struct watch_row){owner_of(member), ++s->applied, member, TIME + w.made[i]++, true};
}

static void split(shard_id parent)
{
    shard_id child = split_rig_fork(&w.map, parent, &w.rng);
    w.shards[child].fork = ++w.shards[parent].applied;
    w.shards[child].applied = split_first_index(w.map.epoch) + 5;
}

static void put_row(shard_id shard, const struct watch_row *row, struct reply *r, struct buf *out)
{
    bool is_moved = w.is_of_fields && owner_of(row->member) != shard;
    watch_row_put(&out[is_moved], row);
    r->n_rows += !is_moved;
}

/* `out`: the rows, and those of moved members. */
static struct reply read_shard(const struct call *call, struct buf out[2])
{
    const struct command *c = &call->command;
    const struct shard *s = &w.shards[call->shard];
    struct reply r = {
        .status = REPLY_OK, .version = WATCH_AFTER, .cursor = s->applied, .profile = UINT64_MAX};
    struct reader moved = reader_of(buf_bytes(&call->content));
    for (struct watch_row row; watch_row_next(&moved, &row); n_filled++)
        put_row(call->shard, &row, &r, out);
    bool is_dated = c->version == WATCH_NOW && c->profile != 0;             /* all rows are later */
    if (c->version == WATCH_NOW && c->cursor != 0 && !is_dated && s->n > 0) /* a late read */
        r.cursor = split_first_index(w.map.shards[call->shard].origin.split);
    for (size_t i = 0, n = 0; i < s->n && (c->version == WATCH_AFTER || is_dated); i++) {
        if (!is_dated && s->rows[i].log_index <= c->cursor)
            continue;
        if (n++ == c->limit) {
            r.cursor = s->rows[i - 1].log_index;
            r.profile = s->rows[i - 1].member;
            break;
        }
        put_row(call->shard, &s->rows[i], &r, out);
    }
    r.rows = buf_bytes(&out[0]);
    r.held = buf_bytes(&out[1]);
    return r;
}

static bool has_split_since(shard_id shard, shard_id layout)
{
    for (shard_id i = layout; i < w.map.n_shards; i++)
        if (w.map.shards[i].origin.parent == shard)
            return true;
    return false;
}

/* --- the router --- */

static void take_effects(void)
{
    for (const struct watch_batch_effect *e = w.fx.items; e < w.fx.items + w.fx.n; e++) {
        if (e->kind == WATCH_BATCH_ANSWER) {
            w.answer = e->answer;
        } else if (w.n_calls < CALLS && (e->shard > 0 || !w.is_first_silent)) {
            struct call *c = &w.calls[w.n_calls++];
            *c = (struct call){e->shard, w.map.n_shards, e->call, *e->command, {0}};
            buf_put(&c->content, e->command->content.data, e->command->content.len);
        }
    }
    w.fx.n = 0;
}

static void begin(const char *cursor)
{
    struct bytes field = bytes_of_str("points");
    struct request q = {.type = w.is_of_fields ? REQUEST_WATCH_FIELDS : REQUEST_WATCH,
                        .name = bytes_of_str("vips"),
                        .fields = &field,
                        .n_fields = w.is_of_fields,
                        .cursor = bytes_of_str(cursor),
                        .limit = SHARDS + (uint32_t)rng_below(&w.rng, 30),
                        .wait_ms = chance(50) ? 1000 : 0};
    struct watch_batch_begin b = {.request = &q,
                                  .number = 1,
                                  .n_shards = w.map.n_shards,
                                  .map = &w.map,
                                  .today = TODAY + chance(20),
                                  .time_ms = TIME,
                                  .deadline_ms = w.now + 10000};
    while (w.n_calls > 0)
        buf_free(&w.calls[--w.n_calls].content);
    watch_batch_free(w.batch);
    w.answer = NULL;
    w.batch = watch_batch_new(&b, w.now, &w.fx);
    take_effects();
}

/* The shard may split while its answer is on the way. */
static void answer_a_call(void)
{
    struct buf out[2] = {{0}, {0}};
    size_t i = rng_below(&w.rng, w.n_calls);
    struct call c = w.calls[i];
    struct reply r = {.status = REPLY_OK};
    w.calls[i] = w.calls[--w.n_calls];
    if (has_split_since(c.shard, c.layout))
        r.status = REPLY_WRONG_SHARD;
    else if (c.command.type == COMMAND_WATCH_READ)
        r = read_shard(&c, out);
    if (w.map.n_shards < SHARDS && chance(4)) {
        split((shard_id)rng_below(&w.rng, w.map.n_shards));
        watch_batch_follow_layout(w.batch, w.now, &w.fx);
        take_effects();
    }
    if (!chance(15))
        watch_batch_reply(w.batch, c.shard, c.number, &r, w.now, &w.fx);
    buf_free(&c.content);
    buf_free(&out[0]);
    buf_free(&out[1]);
}

static void run_batch(void)
{
    while (!w.answer) {
        shard_id i = (shard_id)rng_below(&w.rng, w.map.n_shards);
        if (chance(2))
            w.map.shards[i].origin.index = w.shards[i].fork;
        while (chance(40))
            make_transition();
        if (w.n_calls > 0 && !chance(25)) {
            answer_a_call();
        } else {
            w.now = watch_batch_wake_ms(w.batch);
            watch_batch_tick(w.batch, w.now, &w.fx);
        }
        take_effects();
    }
}

/* --- the consumer --- */

static uint32_t take_batch(void)
{
    run_batch();
    if (w.answer->code == ERR_TIMEOUT && !w.is_calm)
        return 0;
    assert_int_equal(w.answer->code, ERR_OK);
    assert_false(w.is_calm && w.answer->partial != w.is_first_silent);
    struct reader rows = reader_of(w.answer->events);
    uint32_t n = 0;
    for (struct watch_row row; watch_row_next(&rows, &row); n++)
        assert_int_equal(row.time_ms, TIME + w.seen[row.member % 1024]++);
    assert_int_equal(n, w.answer->n_events);
    buf_reset(&w.cursor);
    buf_put(&w.cursor, w.answer->cursor.data, w.answer->cursor.len);
    buf_put_u8(&w.cursor, 0);
    return n;
}

static uint32_t consume(void)
{
    begin((const char *)w.cursor.data);
    return take_batch();
}

static struct watch_cursor cursor_in(struct arena *arena)
{
    struct watch_cursor c;
    assert_int_equal(watch_cursor_parse(bytes_of(w.cursor.data, w.cursor.len - 1), arena, &c, NULL),
                     ERR_OK);
    return c;
}

static void set_place(shard_id shard, struct watch_position place)
{
    struct arena arena = {0};
    struct watch_cursor c = cursor_in(&arena);
    c.places[shard] = place;
    buf_reset(&w.cursor);
    watch_cursor_put(&c, &w.cursor);
    buf_put_u8(&w.cursor, 0);
    arena_close(&arena);
}

static int clear(void **state)
{
    (void)state;
    while (w.n_calls > 0)
        buf_free(&w.calls[--w.n_calls].content);
    watch_batch_free(w.batch);
    watch_batch_effects_free(&w.fx);
    buf_free(&w.cursor);
    memset(&w, 0, sizeof w);
    return 0;
}

static void found(uint64_t seed, uint16_t n_shards)
{
    (void)clear(NULL);
    w.rng = rng_of_seed(seed);
    split_rig_found(&w.map, n_shards);
    w.is_of_fields = seed % 2;
    w.is_calm = true;
    buf_put(&w.cursor, "now", 4);
    (void)consume();
}

static void test_each_member_keeps_its_order(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 400; seed++) {
        found(seed, (uint16_t)(1 + seed % 3));
        if (seed % 5 == 0) /* it was silent at first */
            set_place(0, (struct watch_position){WATCH_NOW, TIME, TIME});
        w.is_calm = false;
        for (int round = 0; round < 20; round++) {
            while (chance(70))
                make_transition();
            if (w.map.n_shards < SHARDS && chance(15))
                split((shard_id)rng_below(&w.rng, w.map.n_shards));
            if (chance(60))
                (void)consume();
        }
        w.is_calm = true;
        while (consume() > 0)
            continue;
        assert_memory_equal(w.seen, w.made, sizeof w.made);
    }
    assert_true(n_filled > 0);
}

/* The parent's first place is before the fork, though the child has answered. */
static void test_a_watch_that_begins_during_a_fork_keeps_the_order(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 16; seed++) {
        found(seed, 2);
        w.is_first_silent = seed & 2;
        begin("now");
        for (int i = 0; i < 100; i++)
            make_transition();
        split(0);
        watch_batch_follow_layout(w.batch, w.now, &w.fx);
        take_effects();
        assert_int_equal(take_batch(), 0);
        w.is_first_silent = false;
        w.map.shards[2].origin.index = seed & 4 ? 0 : w.shards[2].fork;
        for (int i = 0; i < 100; i++)
            make_transition();
        while (consume() > 0)
            continue;
        assert_memory_equal(w.seen, w.made, sizeof w.made);
    }
}

static void test_a_recorded_fork_frees_the_child_from_a_silent_parent(void **state)
{
    (void)state;
    found(0, 1);
    split(0);
    set_place(0, (struct watch_position){WATCH_AFTER, w.shards[1].fork, UINT64_MAX});
    begin((const char *)w.cursor.data);
    assert_int_equal(w.n_calls, 1);
    w.map.shards[1].origin.index = w.shards[1].fork;
    begin((const char *)w.cursor.data);
    assert_int_equal(w.n_calls, 2);
    assert_int_equal(w.calls[1].command.cursor, split_first_index(w.map.epoch));
}

static void test_an_unread_start_is_copied_and_a_begun_one_is_too_old(void **state)
{
    (void)state;
    found(0, 2);
    set_place(1, (struct watch_position){WATCH_ALL, 0, 0});
    set_place(0, (struct watch_position){WATCH_LISTING, 1, 7});
    split(split_rig_fork(&w.map, 1, &w.rng));
    begin((const char *)w.cursor.data);
    assert_int_equal(w.n_calls, 4);
    for (size_t i = 0; i < w.n_calls; i++)
        assert_int_equal(w.calls[i].command.version, i ? WATCH_ALL : WATCH_LISTING);
    split(0);
    watch_batch_follow_layout(w.batch, w.now, &w.fx);
    take_effects();
    assert_int_equal(w.answer->code, ERR_TOO_OLD);
}

static void test_a_router_that_is_behind_asks_for_a_retry(void **state)
{
    (void)state;
    found(0, 2);
    split(1);
    (void)consume();
    split_rig_found(&w.map, 2);
    begin((const char *)w.cursor.data);
    assert_true(w.answer->code == ERR_UNAVAILABLE && error_is_retryable(w.answer->code));
}

static void test_a_cursor_of_more_founding_shards_is_too_old(void **state)
{
    (void)state;
    found(0, 3);
    split_rig_found(&w.map, 2);
    begin((const char *)w.cursor.data);
    assert_int_equal(w.answer->code, ERR_TOO_OLD);
}

static void test_any_places_survive_the_short_form(void **state)
{
    (void)state;
    struct watch_position places[500];
    struct arena arena = {0};
    w.rng = rng_of_seed(1);
    for (size_t i = 0; i < 500; i++)
        places[i] = (struct watch_position){(enum watch_from)rng_below(&w.rng, 4),
                                            rng_below(&w.rng, UINT64_MAX) >> rng_below(&w.rng, 40),
                                            i % 2 ? UINT64_MAX : i};
    watch_cursor_put(&(struct watch_cursor){1, 200000000, 2, 3, TODAY, 500, places, true},
                     &w.cursor);
    buf_put_u8(&w.cursor, 0);
    struct watch_cursor c = cursor_in(&arena);
    assert_true(c.is_split && c.generation == 200000000 && c.n_shards == 500);
    for (size_t i = 0; i < 500; i++)
        assert_true(c.places[i].from == places[i].from && c.places[i].member == places[i].member &&
                    c.places[i].log_index == places[i].log_index);
    arena_close(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_each_member_keeps_its_order, clear),
        cmocka_unit_test_teardown(test_a_watch_that_begins_during_a_fork_keeps_the_order, clear),
        cmocka_unit_test_teardown(test_a_recorded_fork_frees_the_child_from_a_silent_parent, clear),
        cmocka_unit_test_teardown(test_an_unread_start_is_copied_and_a_begun_one_is_too_old, clear),
        cmocka_unit_test_teardown(test_a_router_that_is_behind_asks_for_a_retry, clear),
        cmocka_unit_test_teardown(test_a_cursor_of_more_founding_shards_is_too_old, clear),
        cmocka_unit_test_teardown(test_any_places_survive_the_short_form, clear),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
