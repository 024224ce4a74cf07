/* Misuse, lack of memory, floods and wrong clocks never cause an abort or a hang. */
#include "client_rig.h"

#include <oneid/people.h>
#include <oneid/segments.h>
#include <proto/facts.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static const struct oneid_identity PHONE = {"phone", {"138", 3}}, EMAIL = {"email", {"a@b", 3}};

#define assert_misuse(call, text) assert_true(ends_with(call, ONEID_ERR_USAGE, text))

static struct oneid_event sound_event(void)
{
    return (struct oneid_event){
        .size = sizeof(struct oneid_event), .message_id = {"m", 1}, .ids = &PHONE, .n_ids = 1};
}

static void test_null_arguments_are_refused(void **state)
{
    struct rig *g = *state;
    const char *no_text = NULL;
    struct oneid_identity no_ns = {0}, no_value = {"phone", {NULL, 3}};
    struct oneid_watch_options watch = {.size = sizeof watch, .n_namespaces = 1};
    struct oneid_change change = {.size = sizeof change, .kind = ONEID_UNLINK, .n_ids = 2};
    assert_misuse(NULL, "the call is NULL");
    assert_misuse(oneid_watch(NULL, "s", NULL, NULL, 0), "the client is NULL");
    assert_misuse(oneid_ingest(g->client, NULL, 0), "event");
    assert_misuse(oneid_resolve(g->client, NULL, 0), "identity");
    assert_misuse(oneid_get(g->client, NULL, 0, 0), "identity");
    assert_misuse(oneid_get(g->client, &no_ns, 7, 0), "namespace");
    assert_misuse(oneid_get(g->client, &no_value, 0, 0), "NULL");
    assert_misuse(oneid_count(g->client, NULL, 0), "missing expression");
    assert_misuse(oneid_export(g->client, "true", NULL, 2, NULL, 1, 0), "fields");
    assert_misuse(oneid_overlap(g->client, &no_text, 1, 0), "exprs");
    assert_misuse(oneid_watch(g->client, "s", NULL, &watch, 0), "namespaces");
    assert_misuse(oneid_ask_why(g->client, NULL, &EMAIL, 0), "identity");
    assert_misuse(oneid_link(g->client, &PHONE, NULL, false, 0), "identity");
    assert_misuse(oneid_preview_change(g->client, NULL, 0), "change");
    assert_misuse(oneid_make_change(g->client, &change, NULL, 0), "ids");
    assert_int_equal(oneid_in_flight(g->client), 0);
    assert_int_equal(oneid_poll(NULL, -1), -ONEID_ERR_USAGE);
    assert_int_equal(oneid_fd(NULL), -ONEID_ERR_USAGE);
    assert_int_equal(oneid_result_code(NULL), ONEID_ERR_USAGE);
    assert_false(oneid_cancel(NULL, 1));
    assert_false(oneid_cancel(g->client, 0));
    assert_null(oneid_profile_value(oneid_result_profile(NULL), "city"));
    oneid_wake(NULL);
    oneid_interrupt(NULL);
}

static void test_incomplete_events_are_refused(void **state)
{
    struct rig *g = *state;
    struct oneid_value city = {.name = "city", .text = {"Aix", 3}};
    struct oneid_event e = sound_event();
    e.n_traits = 1;
    assert_misuse(oneid_ingest(g->client, &e, 0), "traits: the array is NULL");
    e.traits = &city;
    assert_int_equal(oneid_then(oneid_ingest(g->client, &e, 0), NULL, NULL), ONEID_ERR_USAGE);
    assert_string_equal(oneid_error_text(), "traits: a value has no known type; set .type");
    e.n_traits = e.n_ids = 0;
    assert_misuse(oneid_ingest(g->client, &e, 0), "at least one identity");
}

/* A router ends the connection at a frame beyond the key's limit, and all calls share it. */
static void test_huge_arguments_go_to_no_router(void **state)
{
    struct rig *g = *state;
    static char text[600 << 10];
    memset(text, 'a', sizeof text - 1);
    struct oneid_identity value = {"phone", oneid_str_of(text)}, ns = {text, {"1", 1}};
    struct oneid_event e = sound_event();
    e.ignored = &value.value;
    e.n_ignored = 1;
    assert_misuse(oneid_get(g->client, &value, 0, 1), "32 KiB");
    assert_misuse(oneid_resolve(g->client, &ns, 1), "32 KiB");
    assert_misuse(oneid_link(g->client, &PHONE, &value, false, 1), "32 KiB");
    assert_misuse(oneid_ask_why(g->client, &value, &PHONE, 1), "32 KiB");
    value.value.len = 20 << 10;
    assert_misuse(oneid_link(g->client, &value, &value, false, 1), "identities");
    assert_misuse(oneid_list(g->client, "true", text, 1, 1), "cursor");
    assert_misuse(oneid_refused(g->client, text, 1, 1), "cursor");
    assert_misuse(oneid_ingest(g->client, &e, 1), "ignored");
}

static void test_size_may_be_larger_if_the_tail_is_zero(void **state)
{
    struct rig *g = *state;
    struct {
        struct oneid_event e;
        uint64_t newer_field;
    } big = {sound_event(), 1};
    const size_t wrong[] = {0, sizeof(void *), offsetof(struct oneid_event, n_ignored), SIZE_MAX};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        big.e.size = wrong[i];
        assert_misuse(oneid_ingest(g->client, &big.e, 0), ".size");
    }
    assert_misuse(oneid_watch(g->client, "s", NULL, &(struct oneid_watch_options){0}, 0), ".size");
    assert_misuse(oneid_preview_change(g->client, &(struct oneid_change){0}, 0), ".size");
    big.e.size = sizeof big;
    assert_misuse(oneid_ingest(g->client, &big.e, 0), "update the library");
    big.newer_field = 0;
    rig_start(g, oneid_ingest(g->client, &big.e, 0));
    rig_expect(g, REQUEST_INGEST);
}

static void test_open_refuses_wrong_options(void **state)
{
    struct rig *g = *state;
    const char *bad = "nonsense";
    struct oneid_client *c = g->client;
    struct oneid_options o = {.routers = &bad};
    assert_int_equal(oneid_open(NULL, &c), ONEID_ERR_USAGE);
    assert_null(c);
    assert_int_equal(oneid_open(&o, NULL), ONEID_ERR_USAGE);
    assert_int_equal(oneid_open(&o, &c), ONEID_ERR_USAGE);
    assert_non_null(strstr(oneid_error_text(), ".size"));
    o.size = sizeof o;
    assert_int_equal(oneid_open(&o, &c), ONEID_ERR_USAGE);
    assert_string_equal(oneid_error_text(), "no router given");
    o.n_routers = 1;
    assert_int_equal(oneid_open(&o, &c), ONEID_ERR_USAGE);
    assert_non_null(strstr(oneid_error_text(), "nonsense"));
    o.routers = (const char *[]){"tcp://127.0.0.1:1"};
    o.trust_file = "keys/allowed";
    assert_int_equal(oneid_open(&o, &c), ONEID_ERR_USAGE);
    assert_non_null(strstr(oneid_error_text(), "trust_file needs key_file"));
}

static void test_call_must_be_passed_on_exactly_once(void **state)
{
    struct rig *g = *state;
    struct oneid_call *call = oneid_count(g->client, "true", 0);
    assert_int_equal(oneid_close(g->client), ONEID_ERR_USAGE);
    rig_start(g, call);
    assert_misuse(call, "already");
    rig_serve(g, REQUEST_COUNT, (struct response){0});
    rig_finish(g, ONEID_OK);
}

static int log_lines;

static void misuse_in_log(void *rig, enum oneid_log_level level, const char *line)
{
    struct rig *g = rig;
    log_lines++;
    assert_int_equal(level, ONEID_LOG_INFO);
    assert_ptr_equal(strstr(line, "connected router=tcp://"), line);
    assert_misuse(oneid_ping(g->client, 0), "log callback");
    assert_int_equal(oneid_poll(g->client, -1), -ONEID_ERR_USAGE);
    assert_int_equal(oneid_fd(g->client), -ONEID_ERR_USAGE);
    assert_int_equal(oneid_close(g->client), ONEID_ERR_USAGE);
    assert_false(oneid_cancel(g->client, 1));
}

static void test_log_callback_cannot_use_the_client(void **state)
{
    struct rig *g = *state;
    rig_reopen(g, (struct oneid_options){.log = misuse_in_log, .log_ctx = g});
    assert_int_equal(log_lines, 1);
}

static volatile bool is_out_of_memory;

void *__real_malloc(size_t size);
void *__wrap_malloc(size_t size);
void *__wrap_malloc(size_t size)
{
    return is_out_of_memory ? NULL : __real_malloc(size);
}

static void test_result_exists_without_memory(void **state)
{
    struct rig *g = *state;
    struct oneid_call *call = oneid_count(g->client, "true", 0);
    is_out_of_memory = true;
    oneid_interrupt(g->client);
    struct oneid_result *ended = oneid_wait(call);
    struct oneid_result *refused = oneid_wait(oneid_ask_why(g->client, &PHONE, &EMAIL, 0));
    is_out_of_memory = false;
    oneid_result_free(oneid_result_copy(ended));
    assert_int_equal(oneid_result_code(ended), ONEID_ERR_NOMEM);
    assert_int_equal(oneid_result_code(refused), ONEID_ERR_NOMEM);
    oneid_result_free(ended);
    oneid_result_free(refused);
}

static int junk_frames;

bool __real_link_recv(struct link *l, struct frame *f);
bool __wrap_link_recv(struct link *l, struct frame *f);
bool __wrap_link_recv(struct link *l, struct frame *f)
{
    if (junk_frames == 0)
        return __real_link_recv(l, f);
    junk_frames--;
    frame_close(f);
    return frame_copy(f, bytes_of_str("junk")) == ERR_OK;
}

static void test_poll_ends_in_a_flood_of_junk(void **state)
{
    enum { FLOOD = 1000000 };
    struct rig *g = *state;
    junk_frames = FLOOD;
    (void)oneid_poll(g->client, 0);
    int left = junk_frames;
    junk_frames = 0;
    assert_in_range(left, 1, FLOOD - 1);
}

static msec_t frozen_ms; /* 0: the clock runs */

usec_t __real_clock_wall_us(void);
usec_t __wrap_clock_wall_us(void);
usec_t __wrap_clock_wall_us(void)
{
    return frozen_ms ? frozen_ms * 1000 : __real_clock_wall_us();
}

static int64_t stamp_at(struct rig *g, msec_t now)
{
    struct oneid_event e = sound_event();
    frozen_ms = now;
    rig_start(g, oneid_ingest(g->client, &e, 0));
    frozen_ms = 0;
    const struct event_message *sent = rig_serve(g, REQUEST_INGEST, (struct response){0})->event;
    rig_finish(g, ONEID_OK);
    return sent->ts * MOMENTS_A_MS + sent->order;
}

static void test_stamps_far_ahead_of_the_clock_still_rise(void **state)
{
    struct rig *g = *state;
    msec_t now = clock_wall_ms();
    int64_t first = stamp_at(g, now);
    for (int i = 1; i <= 3; i++)
        assert_true(stamp_at(g, now - 10000) == first + i);
    int64_t set_back = stamp_at(g, now - 10001);
    assert_true(set_back < first);
    assert_true(stamp_at(g, now - 10001) == set_back + 1);
}

static int64_t sent_at(struct rig *g, const struct oneid_event *e, msec_t now)
{
    frozen_ms = now;
    rig_start(g, oneid_ingest(g->client, e, 0));
    frozen_ms = 0;
    int64_t sent = rig_serve(g, REQUEST_INGEST, (struct response){0})->event->sent;
    assert_int_equal(oneid_result_event(rig_finish(g, ONEID_OK))->sent_us, sent);
    return sent;
}

static void test_versions_are_stamped_in_the_order_of_their_calls(void **state)
{
    struct rig *g = *state;
    struct oneid_value key = {.name = "order_no", .type = ONEID_TEXT, .text = {"A1", 2}};
    struct oneid_event e = sound_event();
    msec_t now = clock_wall_ms();
    e.ts_ms = now - MSEC_PER_DAY;
    assert_int_equal(sent_at(g, &e, now), 0);
    e.message_id.len = 0;
    e.name = "order";
    e.fields = &key;
    e.n_fields = 1;
    assert_int_equal(sent_at(g, &e, now), now * 1000);
    assert_int_equal(sent_at(g, &e, now), now * 1000 + 1);
    assert_int_equal(sent_at(g, &e, now - 5000), now * 1000 + 2);
    e.sent_us = 7;
    assert_int_equal(sent_at(g, &e, now), 7);
    e.n_lines = 1;
    assert_misuse(oneid_ingest(g->client, &e, 0), "lines: the array is NULL");
    e.lines = &(struct oneid_line){NULL, 1};
    assert_misuse(oneid_ingest(g->client, &e, 0), "lines: the array is NULL");
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, rig_setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        T(test_null_arguments_are_refused),
        T(test_incomplete_events_are_refused),
        T(test_huge_arguments_go_to_no_router),
        T(test_size_may_be_larger_if_the_tail_is_zero),
        T(test_open_refuses_wrong_options),
        T(test_call_must_be_passed_on_exactly_once),
        T(test_log_callback_cannot_use_the_client),
        T(test_result_exists_without_memory),
        T(test_poll_ends_in_a_flood_of_junk),
        T(test_stamps_far_ahead_of_the_clock_still_rise),
        T(test_versions_are_stamped_in_the_order_of_their_calls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
