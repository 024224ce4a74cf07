#include "request_rig.h"

/* --- roles --- */

static void test_every_request_has_a_name_and_a_role(void **state)
{
    (void)state;
    for (size_t i = 0; i < N_TYPES; i++) {
        int t = ALL_TYPES[i];
        unsigned role = request_role((enum request_type)t);
        assert_true(role == ROLE_READER || role == ROLE_WRITER || role == ROLE_ADMIN);
        assert_string_not_equal(request_name((enum request_type)t), "other");
        assert_int_equal(request_is_audited((enum request_type)t),
                         role != ROLE_READER && t != REQUEST_INGEST && t != REQUEST_BOOKMARK_SET &&
                             t != REQUEST_IGNORED_ADD && t != REQUEST_LINK_HASHES &&
                             t != REQUEST_AUTOMATION_CHECK && t != REQUEST_ADJUST_TRIAL &&
                             t != REQUEST_ROW_HOLDS && t != REQUEST_CAMPAIGN_CHECK &&
                             t != REQUEST_CAMPAIGN_NOTE && t != REQUEST_SENT_ROWS &&
                             t != REQUEST_MODEL_PROGRESS && t != REQUEST_LOOK_UP_ORDERS);
    }
    assert_int_equal(request_role(REQUEST_INGEST), ROLE_WRITER);
    assert_int_equal(request_role(REQUEST_PROFILE), ROLE_READER);
    assert_int_equal(request_role(REQUEST_SEGMENT_DROP), ROLE_ADMIN);
    assert_int_equal(request_role((enum request_type)0), ROLE_ADMIN);
    assert_int_equal(request_role((enum request_type)250), ROLE_ADMIN);
}

static void test_the_columns_of_a_row_agree(void **state)
{
    (void)state;
    for (size_t i = 0; i < N_TYPES; i++) {
        enum request_type t = ALL_TYPES[i];
        enum request_audit audit = request_audit(t);
        assert_int_equal(request_changes_person(t) || t == REQUEST_ADJUST,
                         audit == REQUEST_AUDIT_PERSON || audit == REQUEST_AUDIT_MESSAGE);
        if (request_answer(t) == REQUEST_ANSWER_CLEAR_VALUE)
            assert_true(request_is_audited(t));
        if (request_answer(t) != REQUEST_ANSWER_OTHER)
            assert_false(request_is(t, REQUEST_IS_ABOUT_CLUSTER));
        /* Otherwise the audit log would count nobody for it. */
        if (request_role(t) == ROLE_READER && request_is(t, REQUEST_IS_POINT))
            assert_int_equal(request_answer(t), REQUEST_ANSWER_PERSON);
    }
}

/* --- request_check --- */

static void expect_change(const struct map_change *change, enum error_code code)
{
    struct buf b = {0};
    map_change_encode(change, &b);
    struct request r = {.type = REQUEST_NODE_TASK, .change = buf_bytes(&b)};
    assert_int_equal(request_check(&r, NULL), code);
    r.change.len--;
    assert_int_not_equal(request_check(&r, NULL), ERR_OK);
    buf_free(&b);
}

static void test_check_of_a_change_of_the_map(void **state)
{
    (void)state;
    static uint8_t big[2000] = {'x'};
    struct map_change c = {
        .op = MAP_CHANGE_BEGIN,
        .request = {.kind = NODE_TASK_ADD, .node = 4, .listen = B("tcp://10.0.0.4:7001")}};
    expect_change(&c, ERR_OK);
    c.request = (struct node_task_spec){
        .kind = NODE_TASK_REPLACE, .node = 4, .other = 5, .listen = B("tcp://10.0.0.4:7001")};
    expect_change(&c, ERR_OK);
    c.request.listen = bytes_of("\xFF", 1);
    expect_change(&c, ERR_INVALID);
    c.request.listen = bytes_of(big, sizeof big);
    expect_change(&c, ERR_TOO_LARGE);
    expect_change(&(struct map_change){.op = MAP_CHANGE_CANCEL, .task = 9}, ERR_OK);
    /* These operations are internal to the cluster. */
    expect_change(&(struct map_change){.op = MAP_CHANGE_SEED, .map = B("map")}, ERR_INVALID);
    expect_change(&(struct map_change){.op = MAP_CHANGE_RESTORE, .map = B("map")}, ERR_INVALID);
    expect_change(&(struct map_change){.op = MAP_CHANGE_SETTLE, .shard = 1}, ERR_INVALID);
    expect_change(&(struct map_change){.op = MAP_CHANGE_READ}, ERR_INVALID);
    struct request none = {.type = REQUEST_NODE_TASK};
    assert_int_equal(request_check(&none, NULL), ERR_INVALID);
}

static void expect_verdict(const struct event_message *e, enum error_code code, const char *why)
{
    struct request r = {.type = REQUEST_INGEST, .event = e};
    struct error err;
    assert_int_equal(request_check(&r, &err), code);
    assert_string_equal(err.msg, why);
}

static void test_check_takes_the_samples(void **state)
{
    (void)state;
    for (size_t i = 0; i < N_TYPES; i++) {
        struct request r = full_request(ALL_TYPES[i]);
        assert_int_equal(request_check(&r, NULL), ERR_OK);
        assert_string_not_equal(request_name(r.type), "other");
    }
}

static void test_check_of_an_event(void **state)
{
    (void)state;
    static uint8_t big[EVENT_MAX_SIZE];
    memset(big, 'x', sizeof big);
    struct event_message e = sample_event;
    e.message_id.len = 0;
    struct request keyed = {.type = REQUEST_INGEST, .event = &e}; /* a field may be a key */
    assert_int_equal(request_check(&keyed, NULL), ERR_OK);
    e.n_fields = 0;
    expect_verdict(&e, ERR_INVALID, "message_id: missing");
    e.message_id = bytes_of(big, MESSAGE_ID_MAX + 1);
    expect_verdict(&e, ERR_TOO_LARGE, "message_id: more than 128 bytes");
    e = sample_event;
    e.source = bytes_of(big, SOURCE_MAX_LEN + 1);
    expect_verdict(&e, ERR_TOO_LARGE, "source: more than 64 bytes");
    e.source = bytes_of("\xFF", 1);
    expect_verdict(&e, ERR_INVALID, "not UTF-8");
    e = sample_event;
    e.n_ids = 0;
    expect_verdict(&e, ERR_NO_IDENTITY, "ids: at least one identity is expected");
    e.n_ids = EVENT_IDENTITIES_MAX + 1;
    expect_verdict(&e, ERR_TOO_LARGE, "ids: more than 64 identities");
    e = sample_event;
    e.time = (struct bytes)B("2026-12-15");
    expect_verdict(&e, ERR_INVALID, "ts and time: one of them is expected");
    e = sample_event;
    e.order = 129;
    expect_verdict(&e, ERR_INVALID, "order is out of range");
    e = sample_event;
    e.n_ignored = EVENT_IGNORED_MAX + 1;
    expect_verdict(&e, ERR_TOO_LARGE, "too many ignored parts");
    e = sample_event;
    e.event.len = 0;
    expect_verdict(&e, ERR_INVALID, "event: fields without a name");
    e = sample_event;
    struct named_identity many[EVENT_IDENTITIES_MAX];
    for (size_t i = 0; i < EVENT_IDENTITIES_MAX; i++)
        many[i] = (struct named_identity){bytes_of(big, 1), bytes_of(big, 1024)};
    e.ids = many;
    e.n_ids = EVENT_IDENTITIES_MAX;
    expect_verdict(&e, ERR_TOO_LARGE, "the event has more than 32 KiB");
    /* An identity's value may be anything: it is refused by itself, later. */
    e.n_ids = 2;
    struct request r = {.type = REQUEST_INGEST, .event = &e};
    assert_int_equal(request_check(&r, NULL), ERR_OK);
}

/* Traits, tags and fields that fit nowhere are left out by the router, one by one. */
static void test_check_wants_a_value_in_the_field_of_its_type(void **state)
{
    (void)state;
    struct bytes text = B("x");
    const struct named_value filled[] = {[VALUE_NULL] = {.name = B("n")},
                                         [VALUE_INTEGER] = {.integer = -1},
                                         [VALUE_REAL] = {.real = 0.5},
                                         [VALUE_TEXT] = {.text = text},
                                         [VALUE_LIST] = {.list = &text, .n_list = 1}};
    struct named_value v;
    struct event_message e = sample_event;
    struct request r = {.type = REQUEST_INGEST, .event = &e};
    e.fields = &v;
    e.n_fields = 1;
    for (unsigned field = 0; field <= VALUE_LIST; field++) {
        for (unsigned type = 0; type <= VALUE_LIST + 1; type++) {
            bool is_valid = type == field || (field == VALUE_NULL && type <= VALUE_LIST);
            v = filled[field];
            v.type = (enum value_type)type;
            assert_int_equal(request_check(&r, NULL), is_valid ? ERR_OK : ERR_INVALID);
        }
    }
    v = (struct named_value){.type = VALUE_INTEGER, .integer = 5, .real = 5};
    assert_int_equal(request_check(&r, NULL), ERR_OK);
    v.type = VALUE_NULL;
    expect_verdict(&e, ERR_INVALID, "fields[0] has a value but no type; set its type");
}

static void test_check_lets_values_pass(void **state)
{
    (void)state;
    static uint8_t big[STRING_VALUE_MAX + 1];
    memset(big, 'x', sizeof big);
    struct bytes texts[] = {{NULL, 0}, bytes_of("\xFF", 1), bytes_of(big, TAG_MAX_LEN + 1)};
    struct named_value values[] = {
        {.type = VALUE_NULL},
        {.name = bytes_of(big, NAME_MAX_LEN + 1)},
        {.name = B("x"), .type = VALUE_TEXT, .text = bytes_of(big, sizeof big)},
        {.name = B("x"), .type = VALUE_REAL, .real = (double)NAN},
        {.name = B("x"), .type = VALUE_LIST, .list = texts, .n_list = 3}};
    struct event_message e = sample_event;
    e.traits = e.counters = e.fields = values;
    e.n_traits = e.n_counters = e.n_fields = 5;
    e.tags_add = e.tags_remove = texts;
    e.n_tags_add = e.n_tags_remove = 3;
    struct request r = {.type = REQUEST_INGEST, .event = &e};
    assert_int_equal(request_check(&r, NULL), ERR_OK);
}

static void test_check_of_questions(void **state)
{
    (void)state;
    static const struct {
        struct request r;
        enum error_code code;
    } bad[] = {
        {{.type = REQUEST_INGEST}, ERR_INVALID},
        {{.type = REQUEST_RESOLVE}, ERR_INVALID},
        {{.type = REQUEST_PROFILE}, ERR_INVALID},
        {{.type = REQUEST_COUNT}, ERR_INVALID},
        {{.type = REQUEST_LIST}, ERR_INVALID},
        {{.type = REQUEST_BREAKDOWN, .expr = B("x")}, ERR_INVALID},
        {{.type = REQUEST_COUNT, .expr = B("\xC0")}, ERR_INVALID},
        {{.type = REQUEST_STATS, .limit = REQUEST_LIMIT_MAX + 1}, ERR_TOO_LARGE},
    };
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(request_check(&bad[i].r, NULL), bad[i].code);
    struct request by_one_id = {.type = REQUEST_PROFILE, .profile = 1};
    assert_int_equal(request_check(&by_one_id, NULL), ERR_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_request_has_a_name_and_a_role),
        cmocka_unit_test(test_the_columns_of_a_row_agree),
        cmocka_unit_test(test_check_takes_the_samples),
        cmocka_unit_test(test_check_of_a_change_of_the_map),
        cmocka_unit_test(test_check_of_an_event),
        cmocka_unit_test(test_check_wants_a_value_in_the_field_of_its_type),
        cmocka_unit_test(test_check_lets_values_pass),
        cmocka_unit_test(test_check_of_questions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
