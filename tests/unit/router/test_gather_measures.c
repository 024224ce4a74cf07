/* Queries with measures and computed traits: the catalogue that they need, and permissions.
 */
#include "proto/grant_rig.h"

#include <count/gather.h>

enum { NOW = 1800000000 };

/* The catalogues of the router and of shard 0. */
static struct catalogue *cached, *newest;
static const char *key;
static bool is_away; /* shard 0 */

static struct outcome {
    enum error_code code;
    char text[240], names[100], cursor[100];
    unsigned fetches;
    uint64_t catalogue; /* of the last query command, like the next */
    int64_t now;
    msec_t waited_ms;
} got;

static void adopt(enum error_code rc, struct catalogue **next)
{
    assert_int_equal(rc, ERR_OK);
    catalogue_drop(newest);
    newest = *next;
}

static void define(bool is_trait, const char *name, const char *text)
{
    struct catalogue *next;
    adopt((is_trait ? catalogue_define_trait : catalogue_define)(newest, B(name), B(text),
                                                                 &config->schema, &next, &err),
          &next);
}

static void refresh_cache(void)
{
    catalogue_drop(cached);
    cached = catalogue_keep(newest);
}

static int setup(void **state)
{
    (void)state;
    key = "";
    is_away = false;
    newest = catalogue_new();
    newest->rules = RULES_SERVED;
    cached = catalogue_keep(newest);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    catalogue_drop(cached);
    catalogue_drop(newest);
    return 0;
}

static struct reply answer_to(const struct command *c, struct buf *whole)
{
    if (c->type == COMMAND_SEGMENTS) {
        got.fetches++;
        buf_reset(whole);
        catalogue_encode(newest, whole);
        return (struct reply){
            .status = REPLY_OK, .catalogue = newest->version, .content = buf_bytes(whole)};
    }
    assert_true(command_is_query(c->type));
    if (c->catalogue && c->catalogue != newest->version)
        return (struct reply){.status = REPLY_STALE, .catalogue = newest->version};
    got.catalogue = c->catalogue;
    got.now = c->now;
    return (struct reply){.status = REPLY_OK, .n_rows = c->type == COMMAND_ROWS, .cursor = 1};
}

static void put_text(char *to, size_t size, struct bytes text)
{
    size_t len = strlen(to);
    (void)snprintf(to + len, size - len, "%.*s", (int)text.len,
                   text.len ? (const char *)text.data : "");
}

static enum error_code ask(struct request q)
{
    struct gather_start start = {.request = &q,
                                 .grant = grant_of(key),
                                 .schema = &config->schema,
                                 .catalogue = cached,
                                 .n_shards = 1,
                                 .now = NOW,
                                 .deadline_ms = 9000};
    struct gather_effects fx = {0};
    struct buf whole = {0};
    struct gather *g = gather_new(&start, 1, &fx);
    got = (struct outcome){0};
    while (is_away && fx.items[fx.n - 1].kind == GATHER_SEND) {
        got.waited_ms = gather_wake_ms(g) - 1;
        gather_tick(g, gather_wake_ms(g), &fx);
    }
    while (fx.items[fx.n - 1].kind == GATHER_SEND) {
        struct gather_effect e = fx.items[fx.n - 1];
        struct reply reply = answer_to(e.command, &whole);
        gather_reply(g, 0, e.call, &reply, 1, &fx);
    }
    const struct response *a = fx.items[fx.n - 1].answer;
    got.code = a->code;
    put_text(got.text, sizeof got.text, a->text);
    put_text(got.cursor, sizeof got.cursor, a->cursor);
    for (size_t i = 0; i < a->n_segments; i++) {
        put_text(got.names, sizeof got.names, a->segments[i].name);
        put_text(got.names, sizeof got.names, B(":"));
        put_text(got.names, sizeof got.names, a->segments[i].type);
        put_text(got.names, sizeof got.names, B(" "));
    }
    gather_free(g);
    gather_effects_free(&fx);
    buf_free(&whole);
    return got.code;
}

static enum error_code count(const char *expr)
{
    return ask((struct request){.type = REQUEST_COUNT, .expr = B(expr)});
}

static enum error_code export_page(const char *field, const char *cursor)
{
    struct bytes fields[] = {B(field)};
    return ask((struct request){.type = REQUEST_EXPORT,
                                .expr = B("true"),
                                .fields = fields,
                                .n_fields = 1,
                                .cursor = B(cursor)});
}

static enum error_code breakdown(const char *by)
{
    return ask((struct request){.type = REQUEST_BREAKDOWN, .expr = B("true"), .by = B(by)});
}

static void test_a_measure_has_the_time_and_needs_no_catalogue(void **state)
{
    (void)state;
    assert_int_equal(count("points > growth"), ERR_OK);
    assert_true(got.now == NOW && got.fetches == 0 && got.catalogue == 0);
}

static void test_a_breakdown_names_the_catalogue_only_for_a_computed_trait(void **state)
{
    static const char *const KEYS[] = {"city", "interests", "level", "order.category(30d)", "tags"};
    static const char *const MEASURES[] = {"count(order)", "\"interests\"", "\"tags\"", "(city)"};
    (void)state;
    define(true, "net", "points");
    refresh_cache();
    for (size_t i = 0; i < sizeof KEYS / sizeof *KEYS; i++) {
        assert_int_equal(breakdown(KEYS[i]), ERR_OK);
        assert_true(got.fetches == 0 && got.catalogue == 0);
    }
    for (size_t i = 0; i < sizeof MEASURES / sizeof *MEASURES; i++)
        assert_int_equal(breakdown(MEASURES[i]), ERR_OK);
    assert_int_equal(breakdown("net"), ERR_OK);
    assert_int_equal(got.catalogue, newest->version);
}

static void test_an_unknown_key_keeps_the_parsers_error_only_with_a_hint(void **state)
{
    static const char *const KEYS[][2] = {{"zzzzzz", "expected one of the cluster file's"},
                                          {"ctiy", "did you mean 'city'?"},
                                          {"city，", "(U+FF0C); write ','"},
                                          {"“city”", "(U+201C)"},
                                          {"city\xE2\x80\x8B", "(U+200B); remove it"}};
    (void)state;
    for (size_t i = 0; i < sizeof KEYS / sizeof *KEYS; i++) {
        assert_int_not_equal(breakdown(KEYS[i][0]), ERR_OK);
        if (!strstr(got.text, KEYS[i][1]))
            fail_msg("%s: %s", KEYS[i][0], got.text);
    }
}

static void test_a_stale_router_finds_new_definitions(void **state)
{
    (void)state;
    assert_int_equal(count("net > 1"), ERR_UNKNOWN_NAME);
    assert_int_equal(got.fetches, 1);
    define(true, "net", "city");
    assert_int_equal(count("net = x"), ERR_OK);
    assert_int_equal(got.catalogue, newest->version);
    assert_int_equal(export_page("net", ""), ERR_OK);
    assert_int_equal(got.catalogue, newest->version);
    refresh_cache();
    define(true, "net", "points");
    assert_int_equal(count("net > 1"), ERR_OK);
    assert_int_equal(count("net = x"), ERR_UNKNOWN_NAME);
    assert_int_equal(count("city = net"), ERR_OK);
    assert_true(got.fetches == 0 && got.catalogue == 0);
}

static void test_a_misspelt_trait_does_not_wait_for_shard_0(void **state)
{
    (void)state;
    define(true, "spend", "points");
    refresh_cache();
    is_away = true;
    assert_int_equal(count("citty = x"), ERR_UNKNOWN_NAME);
    assert_int_equal(got.waited_ms, GATHER_WORD_MS);
    assert_non_null(strstr(got.text, "shard 0"));
    assert_non_null(strstr(got.text, "did you mean 'city'?"));
    assert_int_equal(export_page("spent", ""), ERR_UNKNOWN_NAME);
    assert_non_null(strstr(got.text, "did you mean 'spend'?"));
    assert_int_equal(breakdown("citty"), ERR_UNKNOWN_NAME);
    assert_int_equal(count("points > many"), ERR_INVALID);
    assert_int_equal(count("segment(new)"), ERR_TIMEOUT);
    assert_true(got.waited_ms > GATHER_WORD_MS);
}

static void test_an_export_keeps_one_meaning_of_a_field(void **state)
{
    char cursor[sizeof got.cursor];
    (void)state;
    define(true, "net", "points");
    assert_int_equal(export_page("net + 1", ""), ERR_OK);
    memcpy(cursor, got.cursor, sizeof cursor);
    define(true, "other", "growth");
    assert_int_equal(export_page("net + 1", cursor), ERR_OK);
    define(true, "net", "growth");
    assert_int_equal(export_page("net + 1", cursor), ERR_INVALID);
}

static void test_each_measure_needs_its_field(void **state)
{
    static const char *const MEASURES[][2] = {
        {"view", "count(view, 3d)"},
        {"view", "top(view.category, 3d)"},
        {"view", "1 + days(view, 3d) at 5d ago"},
        {"birth", "anniversary(birth)"},
        {"score", "coalesce(2, score)"},
        {"level", "case bucket(\"a\") < 5: level"},
        {"phone", "case has(phone): 1, else 0"},
        {"tags", "case today > 2026-01-01: tag(a)"},
        {"points", "5 between 1 and points"},
    };
    static char terms[40];
    (void)state;
    key = terms;
    for (size_t i = 0; i < sizeof MEASURES / sizeof *MEASURES; i++) {
        (void)snprintf(terms, sizeof terms, "fields=%s", MEASURES[i][0]);
        if (export_page(MEASURES[i][1], "") != ERR_OK)
            fail_msg("%s: %s", MEASURES[i][1], got.text);
        (void)snprintf(terms, sizeof terms, "mask=%s", MEASURES[i][0]);
        assert_int_equal(export_page(MEASURES[i][1], ""), ERR_DENIED);
    }
}

static void test_permissions_hold_through_definitions(void **state)
{
    static const char *const HIDDEN[] = {
        "net > 1",      "tier = gold",   "tier = golt",    "tier > 1",
        "exists(tier)", "segment(rich)", "growth < bonus", "(case segment(rich): 1, else 0) = 1"};
    (void)state;
    define(true, "net", "points + 1");
    define(true, "tier", "case net > 5: gold, else none");
    define(false, "rich", "tier = gold");
    define(true, "bonus", "case segment(rich): 2, else 1");
    define(true, "half", "growth / 2");
    assert_int_equal(ask((struct request){.type = REQUEST_TRAITS}), ERR_OK);
    assert_string_equal(got.names, "bonus:integer half:number net:integer tier:text ");
    assert_int_equal(count("tiar = gold"), ERR_UNKNOWN_NAME);
    assert_non_null(strstr(got.text, "did you mean 'tier'?"));
    key = "mask=points";
    assert_int_equal(count("halv > 1"), ERR_UNKNOWN_NAME);
    assert_non_null(strstr(got.text, "did you mean 'half'?"));
    for (size_t i = 0; i < sizeof HIDDEN / sizeof *HIDDEN; i++) {
        assert_int_equal(count(HIDDEN[i]), ERR_DENIED);
        assert_null(strstr(got.text, "gold"));
    }
    assert_int_equal(count("tiar = gold"), ERR_UNKNOWN_NAME);
    assert_null(strstr(got.text, "tier"));
    assert_int_equal(export_page("tier", ""), ERR_DENIED);
    assert_int_equal(breakdown("tier"), ERR_DENIED);
    assert_int_equal(count("half > 1"), ERR_OK);
    assert_int_equal(ask((struct request){.type = REQUEST_TRAITS}), ERR_OK);
    assert_string_equal(got.names, "half:number ");
    assert_int_equal(ask((struct request){.type = REQUEST_TRAITS, .name = B("net")}),
                     ERR_NOT_FOUND);
    assert_int_equal(ask((struct request){.type = REQUEST_SEGMENTS}), ERR_OK);
    assert_string_equal(got.names, "");
    refresh_cache();
    define(true, "half", "points / 2");
    assert_int_equal(count("half > 1"), ERR_DENIED);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_a_measure_has_the_time_and_needs_no_catalogue),
        TEST(test_a_breakdown_names_the_catalogue_only_for_a_computed_trait),
        TEST(test_an_unknown_key_keeps_the_parsers_error_only_with_a_hint),
        TEST(test_a_stale_router_finds_new_definitions),
        TEST(test_a_misspelt_trait_does_not_wait_for_shard_0),
        TEST(test_an_export_keeps_one_meaning_of_a_field),
        TEST(test_each_measure_needs_its_field),
        TEST(test_permissions_hold_through_definitions),
    };
    return cmocka_run_group_tests(tests, grant_rig_open, grant_rig_close);
}
