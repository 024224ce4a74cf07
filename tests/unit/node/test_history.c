/* Pages of a history from a shard: over many blocks, through time, and in a long answer. */
#include "records_rig.h"

#include <proto/history.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static struct reply ask(struct world *w, struct history_query q, uint32_t most_bytes)
{
    name_id order = name_id_of(NAME_EVENT, bytes_of_str("order"));
    struct identity id = id_of(w, 1);
    struct buf content = {0};
    q.events = &order;
    q.n_events = 1;
    history_query_encode(&q, &content);
    struct reply r = world_run(w, &(struct command){.type = COMMAND_GET,
                                                    .profile = world_view(w, 0, id)->id,
                                                    .aspect = ASPECT_HISTORY,
                                                    .limit = most_bytes,
                                                    .content = buf_bytes(&content)});
    buf_free(&content);
    return r;
}

static struct history_page page_of(struct world *w, struct history_query q)
{
    struct history_page page;
    struct reply r = ask(w, q, 0);
    assert_int_equal(r.status, REPLY_HERE);
    assert_int_equal(history_decode(r.content, &w->arena, &page, NULL), ERR_OK);
    return page;
}

static void test_only_other_content_is_a_correction(void **state)
{
    struct world *w = *state;
    const struct history_query q = {.limit = 1};
    SEND("1 | order_no=A amount=500 updated=1 | sku=T amount=500");
    SEND("1 | order_no=A amount=500 updated=2");
    SEND("1 | order_no=A amount=500 updated=3 | sku=T amount=500");
    assert_false(page_of(w, q).items[0].corrected);
    SEND("1 | order_no=A amount=400 updated=4");
    assert_true(page_of(w, q).items[0].corrected);
}

static void test_pages_of_any_size_give_the_same_items(void **state)
{
    enum { ORDERS = 60, HASH_BITS_TOLD = 24 };
    struct world *w = *state;
    for (int i = 0; i < ORDERS; i++) {
        SEND("1 ago=%d | order_no=A%d amount=1", i * 7 % 12, i);
        SEND("1 ago=%d event=gift | gift_no=G%d", i % 14, i);
    }
    struct history_page whole = page_of(w, (struct history_query){.limit = ORDERS});
    assert_true(whole.n_items == ORDERS && whole.cursor.len == 0);
    for (uint32_t limit = 1; limit < 9; limit++) {
        struct history_query q = {.limit = limit};
        for (size_t n = 0; n < ORDERS;) {
            struct history_page page = page_of(w, q);
            struct history_position at = {0};
            assert_int_equal(page.n_items, ORDERS - n < limit ? ORDERS - n : limit);
            for (size_t i = 0; i < page.n_items; i++)
                assert_true(bytes_equal(page.items[i].key, whole.items[n++].key));
            assert_int_equal(history_cursor_parse(page.cursor, &at), n < ORDERS);
            assert_int_equal(at.hash << HASH_BITS_TOLD, 0);
            q.cursor = page.cursor;
        }
    }
}

static void test_an_old_order_is_left_only_as_the_last_event(void **state)
{
    struct world *w = *state;
    struct history_query kept = {.limit = 9}, with_last = {.limit = 9, .with_last = true};
    SEND("1 ago=119 | order_no=A1 amount=5");
    SEND("1 ago=120 | order_no=A2 amount=6");
    SEND("1 ago=121 | order_no=A3 amount=7");
    assert_int_equal(page_of(w, kept).n_items, 2);
    pass_days(w, 1);
    assert_int_equal(page_of(w, kept).n_items, 1);
    assert_int_equal(page_of(w, with_last).n_items, 1);
    for (int round = 0; round < 2; round++) { /* hidden at first, then retired */
        pass_days(w, round ? 30 : 1);
        assert_int_equal(page_of(w, kept).n_items, 0);
        struct history_page page = page_of(w, with_last);
        assert_true(page.n_items == 1 && page.items->key.len == 0);
        assert_int_equal(page.items->fields->real, 5);
    }
}

static void test_a_removed_record_is_not_shown(void **state)
{
    struct world *w = *state;
    struct history_query all = {.limit = 9};
    SEND("1 | order_no=A1 amount=5 updated=1");
    SEND("1 | order_no=A2 amount=6 updated=1");
    SEND("1 ago=1 | order_no=A3 refund=R amount=1 updated=1");
    SEND("1 | order_no=A2 void=true updated=2");
    assert_int_equal(page_of(w, all).n_items, 3);
    SEND("1 | order_no=A1 void=removed updated=1");
    SEND("1 | order_no=A3 refund=R void=removed updated=1");
    assert_int_equal(page_of(w, all).n_items, 1);
    assert_int_equal(page_of(w, all).items->state, HISTORY_VOID);
    SEND("1 | order_no=A1 amount=5 updated=3");
    assert_int_equal(page_of(w, all).n_items, 2);
}

static void test_a_long_answer_takes_only_small_pages(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 20; i++)
        SEND("1 | order_no=A%d amount=1", i);
    assert_int_equal(ask(w, (struct history_query){.limit = 2}, 1000).status, REPLY_HERE);
    assert_int_equal(ask(w, (struct history_query){.limit = 20}, 1000).error, ERR_BUSY);
}

static void test_a_malformed_query_fails_alone(void **state)
{
    struct world *w = *state;
    SEND("1 | order_no=A1 amount=1");
    assert_int_equal(ask(w, (struct history_query){0}, 0).error, ERR_INVALID);
    assert_int_equal(ask(w, (struct history_query){.limit = HISTORY_LIMIT_MAX + 1}, 0).error,
                     ERR_INVALID);
    assert_int_equal(
        ask(w, (struct history_query){.limit = 1, .cursor = bytes_of_str("7")}, 0).error,
        ERR_INVALID);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, records_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_only_other_content_is_a_correction),
        TEST(test_pages_of_any_size_give_the_same_items),
        TEST(test_an_old_order_is_left_only_as_the_last_event),
        TEST(test_a_removed_record_is_not_shown),
        TEST(test_a_long_answer_takes_only_small_pages),
        TEST(test_a_malformed_query_fails_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
