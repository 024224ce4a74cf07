#include "proto/grant_rig.h"

#include <count/gather.h>
#include <permit/permit.h>
#include <permit/redact.h>
#include <proto/sidebar.h>

static enum error_code ask(const char *terms, struct request q)
{
    return permit_request(grant_of(terms), &config->schema, &q, &err);
}

static void test_unknown_types_and_aspects_are_denied(void **state)
{
    (void)state;
    assert_int_equal(ask("mask=phone", (struct request){.type = REQUEST_TYPE_END}), ERR_DENIED);
    for (enum aspect a = ASPECT_PROFILE; a <= ASPECT_END; a++)
        assert_int_equal(ask("mask=phone", (struct request){.type = REQUEST_PROFILE, .aspect = a}),
                         a == ASPECT_PROFILE || a == ASPECT_STATEMENT || a == ASPECT_CONSENT
                             ? ERR_OK
                             : ERR_DENIED);
}

static enum error_code judge(const char *list, const char *name, const char *text)
{
    char terms[100];
    struct arena arena = {0};
    struct expr *e;
    (void)snprintf(terms, sizeof terms, "%s=%s", list, name);
    assert_int_equal(expr_parse(B(text), &config->schema, &arena, &e, &err), ERR_OK);
    enum error_code rc = permit_expr(&(struct permit_view){.grant = grant_of(terms)}, e, &err);
    arena_close(&arena);
    return rc;
}

static void test_each_term_needs_its_field(void **state)
{
    static const char *const TERMS[][2] = {{"phone", "not has(phone)"},
                                           {"tags", "tag(a) or tag(b)"},
                                           {"channels", "channel(pos)"},
                                           {"city", "exists(city)"},
                                           {"city", "city != x"},
                                           {"score", "score in (1, 5)"},
                                           {"level", "level >= gold"},
                                           {"view", "count(view, 3d) > 1"},
                                           {"refund", "sum(refund.amount) > 1"},
                                           {"view", "first(view) < 3d ago"},
                                           {"view", "last(view) < 3d ago"}};
    (void)state;
    for (size_t i = 0; i < sizeof TERMS / sizeof *TERMS; i++) {
        assert_int_equal(judge("fields", TERMS[i][0], TERMS[i][1]), ERR_OK);
        assert_int_equal(judge("mask", TERMS[i][0], TERMS[i][1]), ERR_DENIED);
    }
}

static void test_an_own_window_needs_the_data_of_its_ends(void **state)
{
    static const char *const TEXTS[] = {"sum(refund.amount, first(view)..today) > 1",
                                        "sum(refund.amount, 3d ago..last(view)) > 1"};
    (void)state;
    for (size_t i = 0; i < sizeof TEXTS / sizeof *TEXTS; i++) {
        assert_int_equal(judge("mask", "city", TEXTS[i]), ERR_OK);
        assert_int_equal(judge("mask", "view", TEXTS[i]), ERR_DENIED);
    }
}

static void test_each_column_needs_its_field(void **state)
{
    static const char *const COLUMNS[] = {"city", "level", "tags", "channels", "view.category(3d)"};
    const struct schema *s = &config->schema;
    (void)state;
    for (size_t i = 0; i < sizeof COLUMNS / sizeof *COLUMNS; i++) {
        assert_int_equal(permit_column(grant_of("mask=phone"), s, B(COLUMNS[i]), &err), ERR_OK);
        assert_int_equal(permit_column(grant_of("fields=tag:a"), s, B(COLUMNS[i]), &err),
                         ERR_DENIED);
    }
}

static void test_a_hidden_balance_cannot_be_probed(void **state)
{
    static const char BLIND[] = "mask=points write=points";
    struct named_value v = {.name = B("points"), .type = VALUE_INTEGER, .integer = 5};
    struct event_message add = {.counters = &v, .n_counters = 1},
                         spend = {.spends = &v, .n_spends = 1};
    struct request q = {.type = REQUEST_INGEST, .event = &spend};
    (void)state;
    assert_int_equal(ask("write=points", q), ERR_OK);
    assert_int_equal(ask(BLIND, q), ERR_DENIED);
    q.event = &add;
    assert_int_equal(ask(BLIND, q), ERR_OK);
    v.integer = -5;
    assert_int_equal(ask(BLIND, q), ERR_DENIED);
    v = (struct named_value){.name = v.name, .type = VALUE_TEXT, .text = B("-5")};
    assert_int_equal(ask(BLIND, q), ERR_DENIED);
}

/* Runs a page of one member; returns the listing that the shard was asked for. */
static uint64_t run_page(const char *terms, struct buf *cursor)
{
    one_id member = 1;
    struct count_row held = {.members = 9};
    struct reply reply = {.status = REPLY_OK,
                          .counts = &held,
                          .n_counts = 1,
                          .members = &member,
                          .n_members = 1,
                          .cursor = 1};
    struct request q = {
        .type = REQUEST_LIST, .expr = B("true"), .limit = 1, .cursor = buf_bytes(cursor)};
    struct gather_start start = {.request = &q,
                                 .grant = grant_of(terms),
                                 .schema = &config->schema,
                                 .n_shards = 1,
                                 .listing = 77,
                                 .deadline_ms = 9000};
    struct gather_effects fx = {0};
    struct gather *g = gather_new(&start, 1, &fx);
    uint64_t listing = 0;
    while (fx.items[0].kind == GATHER_SEND) {
        listing = fx.items[0].command->other;
        fx.n = 0;
        gather_reply(g, 0, fx.items[0].call, &reply, 1, &fx);
        assert_int_equal(fx.n, 1);
    }
    assert_int_equal(fx.items[0].answer->code, ERR_OK);
    buf_reset(cursor);
    buf_put(cursor, fx.items[0].answer->cursor.data, fx.items[0].answer->cursor.len);
    gather_free(g);
    gather_effects_free(&fx);
    return listing;
}

static void test_a_cursor_does_not_reach_the_listing_of_another_grant(void **state)
{
    struct buf cursor = {0};
    (void)state;
    uint64_t foreign = run_page("", &cursor), own = run_page("mask=phone", &cursor);
    assert_int_not_equal(own, foreign);
    assert_int_equal(run_page("mask=phone", &cursor), own);
    assert_int_not_equal(run_page("mask=city", &cursor), own);
    buf_free(&cursor);
}

/* Is the category of the last order anywhere in the answer that the key gets? */
static bool sees_last_fields(const char *terms)
{
    struct named_value field = {.name = B("category"), .type = VALUE_TEXT, .text = B("medicine")};
    struct profile_event events[] = {
        {.name = B("order"), .last_fields = &field, .n_last_fields = 1}, {.name = B("view")}};
    struct buf packed = {0};
    struct redactor r = {0};
    bool found = false;
    profile_encode(&(struct profile_view){.id = 1, .events = events, .n_events = 2}, &packed);
    struct response resp = {.aspect = ASPECT_PROFILE, .view = buf_bytes(&packed)};
    assert_int_equal(redact_answer(&r, grant_of(terms), &config->schema, &resp), ERR_OK);
    for (size_t i = 0; i + field.text.len <= resp.view.len && !found; i++)
        found = bytes_equal(bytes_of(resp.view.data + i, field.text.len), field.text);
    redactor_close(&r);
    buf_free(&packed);
    return found;
}

static bool sees_row_name(const char *terms)
{
    struct schema_table shops = {.name = "shops", .n_columns = 1};
    struct schema_column name = {.name = "name", .table = &shops};
    struct schema schema = config->schema;
    Oneid__V1__SidebarValue value = {GENERATED(sidebar_value),
                                     .row_name = binary_of_bytes(B("Xuhui"))};
    struct buf profile = {0}, packed = {0};
    struct redactor r = {0};
    shops.columns = &name;
    schema.tables = &shops;
    schema.n_tables = 1;
    profile_encode(&(struct profile_view){.id = 1}, &profile);
    generated_pack(&(Oneid__V1__Sidebar){GENERATED(sidebar), .n_values = 1,
                                         .values = (Oneid__V1__SidebarValue *[]){&value},
                                         .profile = binary_of_bytes(buf_bytes(&profile))}
                        .base,
                   &packed);
    struct response resp = {.aspect = ASPECT_SIDEBAR, .view = buf_bytes(&packed)};
    assert_int_equal(redact_answer(&r, grant_of(terms), &schema, &resp), ERR_OK);
    const Oneid__V1__Sidebar *seen =
        generated_unpack(&oneid__v1__sidebar__descriptor, resp.view, &r.arena, &err);
    const bool found = seen->values[0]->row_name.len > 0;
    redactor_close(&r);
    buf_free(&packed);
    buf_free(&profile);
    return found;
}

static void test_a_mask_hides_the_row_names_of_a_sidebar(void **state)
{
    (void)state;
    assert_true(sees_row_name("fields=city"));
    assert_true(sees_row_name("mask=table:shops.region"));
    assert_false(sees_row_name("mask=table:shops.name"));
    assert_false(sees_row_name("mask=table:shops"));
}

static void test_last_fields_are_hidden_with_their_event(void **state)
{
    (void)state;
    assert_true(sees_last_fields("fields=event:order"));
    assert_true(sees_last_fields("mask=view"));
    assert_false(sees_last_fields("fields=view"));
    assert_false(sees_last_fields("mask=event:order"));
}

static void test_an_effect_needs_all_that_the_event_is_compared_with(void **state)
{
    struct named_value city = {.name = B("city")};
    struct event_message e = {.traits = &city, .n_traits = 1, .event = B("order")};
    struct schema s = config->schema;
    struct schema_event order = *schema_event_by_name(&s, e.event);
    (void)state;
    s.events = &order;
    s.n_events = 1;
    s.event_index = NULL;
    order.key = 0;
    assert_true(permit_effect(grant_of("fields=city"), &s, &e));
    assert_false(permit_effect(grant_of("mask=city"), &s, &e));
    order.key = 1;
    assert_true(permit_effect(NULL, &s, &e));
    assert_true(permit_effect(grant_of("mask=phone"), &s, &e));
    assert_false(permit_effect(grant_of("mask=event:order"), &s, &e));
    assert_false(permit_effect(grant_of("mask=points"), &s, &e));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unknown_types_and_aspects_are_denied),
        cmocka_unit_test(test_each_term_needs_its_field),
        cmocka_unit_test(test_an_own_window_needs_the_data_of_its_ends),
        cmocka_unit_test(test_each_column_needs_its_field),
        cmocka_unit_test(test_a_hidden_balance_cannot_be_probed),
        cmocka_unit_test(test_an_effect_needs_all_that_the_event_is_compared_with),
        cmocka_unit_test(test_a_mask_hides_the_row_names_of_a_sidebar),
        cmocka_unit_test(test_last_fields_are_hidden_with_their_event),
        cmocka_unit_test(test_a_cursor_does_not_reach_the_listing_of_another_grant),
    };
    return cmocka_run_group_tests(tests, grant_rig_open, grant_rig_close);
}
