#include <prepare/prepare.h>

#include <cluster/config.h>
#include <proto/facts.h>

#include "retail_yaml.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

enum { NOW = 1700000000 };
static const msec_t NOW_MS = (msec_t)NOW * 1000;

static struct cluster_config *config;
static struct arena arena;

static int setup(void **state)
{
    (void)state;
    struct error err;
    (void)clock_set_timezone("Asia/Shanghai");
    return cluster_config_parse("retail.yml", bytes_of_str(RETAIL_YAML), &config, &err) == ERR_OK
               ? 0
               : -1;
}

static int teardown(void **state)
{
    (void)state;
    arena_close(&arena);
    cluster_config_close(config);
    return 0;
}

static struct bytes str(const char *s)
{
    return bytes_of_str(s);
}

/* The fields left out of the last event. */
static char ignored[8][240];
static uint32_t n_ignored;

static void on_ignored(void *ctx, struct bytes source, const char *what)
{
    uint32_t *n = ctx;
    (void)source;
    if (*n < 8)
        (void)snprintf(ignored[*n], sizeof ignored[0], "%s", what);
    ++*n;
}

static enum error_code prepare_as(const struct event_message *e, bool is_strict,
                                  struct saga_ingest *out, struct error *err)
{
    uint32_t heard = 0;
    struct prepare_rules rules = {.schema = &config->schema,
                                  .is_strict = is_strict,
                                  .now_ms = NOW_MS,
                                  .on_ignored = on_ignored,
                                  .ctx = &heard};
    enum error_code rc = prepare_event(e, &rules, &arena, out, &n_ignored, err);
    assert_int_equal(n_ignored, heard);
    return rc;
}

static enum error_code prepare(const struct event_message *e, struct saga_ingest *out,
                               struct error *err)
{
    return prepare_as(e, false, out, err);
}

static name_id ns_id(const char *name)
{
    return schema_namespace_by_name(&config->schema, str(name))->id;
}

static void test_prepare_orders_identities_strongest_first(void **state)
{
    (void)state;
    struct named_identity ids[] = {{str("device"), str("d1")},
                                   {str("openid"), str("o1")},
                                   {str("phone"), str("+86 138-0013-8000")},
                                   {str("openid"), str("o1")},
                                   {str("phone"), str("anonymous")}};
    struct event_message e = {.message_id = str("m"), .ids = ids, .n_ids = 5};
    struct saga_ingest in;
    struct error err;
    assert_int_equal(prepare(&e, &in, &err), ERR_OK);
    assert_int_equal(in.n_ids, 3);
    assert_int_equal(in.n_bridging, 2);
    assert_int_equal(in.ids[0].ns, ns_id("phone"));
    assert_true(bytes_equal(in.ids[0].value, str("+8613800138000")));
    assert_int_equal(in.ids[1].ns, ns_id("openid"));
    assert_int_equal(in.ids[2].ns, ns_id("device"));
    assert_int_equal(in.n_skips, 1);
    assert_int_equal(in.skips[0].reason, REFUSAL_BLOCKED);
    assert_int_equal(in.ts, NOW_MS);
}

/* A value that is too long must not be taken for the one that it begins with. */
static void test_prepare_lists_no_part_of_a_long_value(void **state)
{
    (void)state;
    char text[IDENTITY_VALUE_MAX + 1];
    memset(text, 'a', sizeof text);
    struct named_identity ids[] = {{str("openid"), bytes_of(text, IDENTITY_VALUE_MAX)},
                                   {str("openid"), bytes_of(text, IDENTITY_VALUE_MAX + 1)},
                                   {str("openid"), str("a\xff")}};
    struct event_message e = {.message_id = str("m"), .ids = ids, .n_ids = 3};
    struct saga_ingest in;
    struct error err;
    assert_int_equal(prepare(&e, &in, &err), ERR_OK);
    assert_int_equal(in.n_ids, 1);
    assert_int_equal(in.n_skips, 2);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(in.skips[i].id.value.len, 0);
        assert_int_equal(in.skips[i].reason, REFUSAL_BAD_VALUE);
    }
}

/* Nodes must be able to decode every event that request_check and prepare_event accept; otherwise
 * it would be retried forever. */
static enum error_code take(const struct event_message *e)
{
    struct request r = {.type = REQUEST_INGEST, .event = e};
    struct saga_ingest in;
    struct error err;
    enum error_code rc = request_check(&r, &err);
    if (rc == ERR_OK)
        rc = prepare(e, &in, &err);
    if (rc != ERR_OK)
        return rc;
    struct command *back, c = {.type = COMMAND_APPLY,
                               .ids = (struct identity *)(uintptr_t)in.ids,
                               .n_ids = in.n_ids,
                               .skips = (struct skip *)(uintptr_t)in.skips,
                               .n_skips = in.n_skips,
                               .message_id = in.message_id,
                               .source = in.source,
                               .ts = in.ts,
                               .facts = in.facts,
                               .behaviour = in.behaviour};
    struct buf b = {0};
    size_t n = 0;
    command_encode(&c, &b);
    assert_int_equal(command_decode(buf_bytes(&b), 1, &arena, &back, &n, &err), ERR_OK);
    assert_true(facts_check(back->facts));
    buf_free(&b);
    return ERR_OK;
}

struct limit {
    const char *part;
    size_t most;
    bool refuses; /* the event, one byte later; the others are left out of it */
};

static void expect_limit(const struct limit *l, size_t len)
{
    static char text[STRING_VALUE_MAX + 1];
    memset(text, 'a', sizeof text);
    struct bytes b = bytes_of(text, len);
    struct named_identity ids[] = {{str("openid"), str("o")}, {str("tmall"), b}};
    struct named_value v = {.name = str("city"), .type = VALUE_TEXT, .text = b};
    struct event_message e = {.message_id = str("m"), .ids = ids, .n_ids = 1};
    if (strcmp(l->part, "message_id") == 0) {
        e.message_id = b;
    } else if (strcmp(l->part, "source") == 0) {
        e.source = b;
    } else if (strcmp(l->part, "identity") == 0) {
        e.n_ids = 2;
    } else if (strcmp(l->part, "tag") == 0) {
        e.tags_add = &b;
        e.n_tags_add = 1;
    } else if (strcmp(l->part, "field") == 0) {
        v.name = str("category");
        e.event = str("order");
        e.fields = &v;
        e.n_fields = 1;
    } else {
        if (strcmp(l->part, "element") == 0)
            v = (struct named_value){
                .name = str("interests"), .type = VALUE_LIST, .list = &b, .n_list = 1};
        e.traits = &v;
        e.n_traits = 1;
    }
    bool fits = len <= l->most;
    if ((take(&e) == ERR_OK) != (fits || !l->refuses))
        fail_msg("%s of %zu bytes", l->part, len);
    if (strcmp(l->part, "identity") != 0 && !l->refuses)
        assert_int_equal(n_ignored, !fits);
}

static void test_prepare_takes_all_up_to_its_limits(void **state)
{
    (void)state;
    static const struct limit LIMITS[] = {
        {"message_id", MESSAGE_ID_MAX, true},    {"source", SOURCE_MAX_LEN, true},
        {"identity", IDENTITY_VALUE_MAX, false}, {"trait", STRING_VALUE_MAX, false},
        {"element", STRING_VALUE_MAX, false},    {"tag", TAG_MAX_LEN, false},
        {"field", STRING_VALUE_MAX, false}};
    for (size_t i = 0; i < sizeof LIMITS / sizeof *LIMITS; i++) {
        expect_limit(&LIMITS[i], LIMITS[i].most);
        expect_limit(&LIMITS[i], LIMITS[i].most + 1);
    }
}

static void test_prepare_says_why_no_identity_is_left(void **state)
{
    (void)state;
    struct named_identity id = {str("phone"), str("1.39E+10")};
    struct event_message e = {.message_id = str("m"), .ids = &id, .n_ids = 1};
    struct saga_ingest in;
    struct error err;
    assert_int_equal(prepare(&e, &in, &err), ERR_NO_IDENTITY);
    assert_non_null(strstr(err.msg, "'phone' is a rounded number"));
}

static void test_prepare_makes_canonical_facts(void **state)
{
    (void)state;
    struct named_identity id = {str("openid"), str("o1")};
    struct named_value traits[] = {{.name = str("city"), .type = VALUE_TEXT, .text = str("上海")},
                                   {.name = str("birth"), .type = VALUE_NULL},
                                   {.name = str("score"), .type = VALUE_REAL, .real = 1.5}};
    struct named_value add = {.name = str("points"), .type = VALUE_INTEGER, .integer = -7};
    struct bytes on[] = {str("vip")}, off[] = {str("new")};
    struct named_value fields[] = {{.name = str("category"), .type = VALUE_TEXT, .text = str("x")},
                                   {.name = str("amount"), .type = VALUE_REAL, .real = 99.5}};
    struct event_message e = {.message_id = str("m"),
                              .ts = 5000,
                              .source = str("crm"),
                              .ids = &id,
                              .n_ids = 1,
                              .traits = traits,
                              .n_traits = 3,
                              .counters = &add,
                              .n_counters = 1,
                              .tags_add = on,
                              .n_tags_add = 1,
                              .tags_remove = off,
                              .n_tags_remove = 1,
                              .event = str("order"),
                              .fields = fields,
                              .n_fields = 2};
    struct saga_ingest in;
    struct error err;
    assert_int_equal(prepare(&e, &in, &err), ERR_OK);
    assert_true(facts_check(in.facts));
    struct fact f;
    const struct schema_trait *points = schema_trait_by_name(&config->schema, str("points"));
    assert_true(facts_find(in.facts, FACT_SUM, points->id, bytes_of(NULL, 0), &f));
    assert_int_equal(f.number, -7);
    assert_true(facts_find(in.facts, FACT_TAG, 0, str("new"), &f));
    assert_int_equal(f.number, 0);
    struct facts_source crm = facts_source_of(str("crm"));
    const struct schema_trait *birth = schema_trait_by_name(&config->schema, str("birth"));
    assert_true(facts_find(in.facts, FACT_SOURCE, birth->id, bytes_of(crm.id, sizeof crm.id), &f));
    assert_int_equal(f.type, FACT_NULL);
    struct behaviour b;
    assert_true(behaviour_decode(in.behaviour, &b));
    assert_int_equal(b.day, 0);
    assert_int_equal(b.n_fields, 2);
    assert_true(b.fields[0].id < b.fields[1].id);
}

struct bad {
    struct named_value trait, add, field;
    const char *ns, *value, *message_id, *event, *says;
    msec_t ts;
    enum error_code code;
};

static void test_prepare_refuses_with_what_was_expected(void **state)
{
    (void)state;
    static const uint8_t not_utf8[] = {0xFF, 0xFE};
    const struct named_value none = {0};
    struct bad rows[] = {
        {none, none, none, "fax", "1", "m", "", "unknown namespace 'fax'", 0, ERR_UNKNOWN_NAME},
        {none, none, none, "openid", "null", "m", "", "none of the 1", 0, ERR_NO_IDENTITY},
        {none, none, none, "openid", "o", "m", "", "more than a day from now",
         NOW_MS + 2 * MSEC_PER_DAY, ERR_INVALID},
        {none, none, none, "openid", "o", "m", "fly", "unknown event 'fly'", 0, ERR_UNKNOWN_NAME},
        {{.name = str("citi"), .type = VALUE_NULL},
         none,
         none,
         "openid",
         "o",
         "m",
         "",
         "unknown trait 'citi'",
         0,
         ERR_UNKNOWN_NAME},
        {{.name = str("city"), .type = VALUE_REAL},
         none,
         none,
         "openid",
         "o",
         "m",
         "",
         "'city' expects a text",
         0,
         ERR_INVALID},
        {{.name = str("city"), .type = VALUE_TEXT, .text = bytes_of(not_utf8, 2)},
         none,
         none,
         "openid",
         "o",
         "m",
         "",
         "'city' expects a text",
         0,
         ERR_INVALID},
        {{.name = str("birth"), .type = VALUE_TEXT, .text = str("2020-02-30")},
         none,
         none,
         "openid",
         "o",
         "m",
         "",
         "'birth' expects a date that exists",
         0,
         ERR_INVALID},
        {{.name = str("score"), .type = VALUE_TEXT, .text = str("1,5")},
         none,
         none,
         "openid",
         "o",
         "m",
         "",
         "'score' expects a number",
         0,
         ERR_INVALID},
        {{.name = str("points"), .type = VALUE_INTEGER},
         none,
         none,
         "openid",
         "o",
         "m",
         "",
         "by \"counters\"",
         0,
         ERR_INVALID},
        {none,
         {.name = str("city"), .type = VALUE_INTEGER},
         none,
         "openid",
         "o",
         "m",
         "",
         "is not a counter",
         0,
         ERR_INVALID},
        {none,
         {.name = str("points"), .type = VALUE_REAL, .real = 1.5},
         none,
         "openid",
         "o",
         "m",
         "",
         "a whole number",
         0,
         ERR_INVALID},
        {none,
         none,
         {.name = str("size"), .type = VALUE_INTEGER},
         "openid",
         "o",
         "m",
         "order",
         "no field 'size'",
         0,
         ERR_UNKNOWN_NAME},
        {none,
         none,
         {.name = str("amount"), .type = VALUE_TEXT},
         "openid",
         "o",
         "m",
         "order",
         "'amount' expects a number",
         0,
         ERR_INVALID},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct bad *b = &rows[i];
        struct named_identity id = {str(b->ns), str(b->value)};
        struct event_message e = {.message_id = str(b->message_id),
                                  .ts = b->ts,
                                  .ids = &id,
                                  .n_ids = 1,
                                  .traits = &b->trait,
                                  .n_traits = b->trait.name.len > 0,
                                  .counters = &b->add,
                                  .n_counters = b->add.name.len > 0,
                                  .event = str(b->event),
                                  .fields = &b->field,
                                  .n_fields = b->field.name.len > 0};
        struct saga_ingest in;
        struct error err = {0};
        assert_int_equal(prepare_as(&e, true, &in, &err), b->code);
        if (!strstr(err.msg, b->says))
            fail_msg("row %zu: '%s' does not say '%s'", i, err.msg, b->says);
        if (e.n_traits + e.n_counters + e.n_fields == 0)
            continue; /* refused in any case */
        if (strstr(err.msg, "expects a whole number")) {
            assert_int_equal(prepare(&e, &in, &err), b->code); /* so that it can be sent again */
            continue;
        }
        assert_int_equal(prepare(&e, &in, &err), ERR_OK);
        assert_int_equal(n_ignored, 1);
        assert_non_null(strstr(ignored[0], b->says));
    }
    struct event_message nobody = {.message_id = str("m")};
    struct saga_ingest in;
    struct error err;
    assert_int_equal(prepare(&nobody, &in, &err), ERR_NO_IDENTITY);
}

/* Receipt 1001 of two tills, and of one till on two days. */
static void test_prepare_scopes_the_ids_of_sources_that_number_their_events(void **state)
{
    (void)state;
    struct schema schema = config->schema;
    struct bytes own[] = {str("till-*")};
    struct named_identity id = {str("phone"), str("13800138000")};
    static const struct {
        const char *source;
        int days_ago;
        bool is_corrected;
    } events[] = {{"till-7", 0, false}, {"till-8", 0, false}, {"till-7", 1, false},
                  {"crm", 0, false},    {"app", 1, false},    {"till-7", 1, true}};
    uint64_t scopes[6];
    schema.own_message_ids = own;
    schema.n_own_message_ids = 1;
    for (size_t i = 0; i < 6; i++) {
        struct event_message e = {.message_id = str("1001"),
                                  .sender_ts = events[i].is_corrected ? NOW_MS : 0,
                                  .source = str(events[i].source),
                                  .ts = NOW_MS - events[i].days_ago * MSEC_PER_DAY,
                                  .ids = &id,
                                  .n_ids = 1};
        struct saga_ingest out;
        struct error err;
        const struct prepare_rules rules = {.schema = &schema, .now_ms = NOW_MS};
        assert_int_equal(prepare_event(&e, &rules, &arena, &out, &n_ignored, &err), ERR_OK);
        scopes[i] = out.scope;
    }
    assert_true(scopes[0] != scopes[1] && scopes[0] != scopes[2] && scopes[1] != scopes[2]);
    assert_true(scopes[0] && scopes[1] && scopes[2] && !scopes[3] && !scopes[4]);
    assert_int_equal(scopes[5], scopes[0]);
}

static void test_an_order_counts_without_the_fields_that_do_not_fit(void **state)
{
    (void)state;
    static const uint8_t not_utf8[] = {0xFF};
    struct named_identity ids[] = {{str("fax"), str("1")},
                                   {str("phone"), str("1380013\xEF\xBF\xBD")},
                                   {str("openid"), str("o1")}};
    struct named_value traits[] = {{.name = str("会员"), .type = VALUE_TEXT, .text = str("x")},
                                   {.name = str("city"), .type = VALUE_INTEGER, .integer = 310000}};
    struct named_value add = {.name = str("points"), .type = VALUE_TEXT, .text = str("120")};
    struct named_value fields[] = {
        {.name = str("amount"), .type = VALUE_TEXT, .text = str(" 99.50 ")},
        {.name = str("coupon"), .type = VALUE_TEXT, .text = str("A")},
        {.name = str("gone"), .type = VALUE_NULL}};
    struct bytes tags[] = {bytes_of(not_utf8, 1), str("vip")}, own[] = {str("unknown key 'type'")};
    struct event_message e = {.message_id = str("m"),
                              .ids = ids,
                              .n_ids = 3,
                              .traits = traits,
                              .n_traits = 2,
                              .counters = &add,
                              .n_counters = 1,
                              .tags_add = tags,
                              .n_tags_add = 2,
                              .event = str("order"),
                              .fields = fields,
                              .n_fields = 3,
                              .ignored = own,
                              .n_ignored = 1};
    struct saga_ingest in;
    struct error err;
    assert_int_equal(prepare(&e, &in, &err), ERR_OK);
    assert_int_equal(n_ignored, 5);
    assert_string_equal(ignored[0], "unknown key 'type'");
    assert_string_equal(ignored[1], "ids: unknown namespace 'fax'");
    assert_string_equal(ignored[2], "traits: unknown trait '会员'");
    assert_non_null(strstr(ignored[3], "tags: "));
    assert_string_equal(ignored[4], "event: 'order' has no field 'coupon'");
    assert_int_equal(in.n_ids, 1);
    assert_int_equal(in.skips[0].reason, REFUSAL_BAD_VALUE);
    struct behaviour b;
    assert_true(behaviour_decode(in.behaviour, &b));
    assert_int_equal(b.n_fields, 1);
    assert_int_equal(b.fields[0].number, 99500000);
    struct fact f;
    const struct schema_trait *points = schema_trait_by_name(&config->schema, str("points"));
    assert_true(facts_find(in.facts, FACT_SUM, points->id, bytes_of(NULL, 0), &f));
    assert_int_equal(f.number, 120);
    const struct schema_trait *city = schema_trait_by_name(&config->schema, str("city"));
    f = facts_trait(in.facts, city);
    assert_true(bytes_equal(f.text, str("310000")));
    assert_int_equal(prepare_as(&e, true, &in, &err), ERR_INVALID);
    assert_string_equal(err.msg, "unknown key 'type'");
}

/* --- times --- */

static struct prepare_rules at_noon = {.earliest_ms = INT64_C(946684800000),
                                       .now_ms = INT64_C(1797336000000)}; /* 2026-12-15 12:00 UTC */

static msec_t time_of(struct event_message e)
{
    struct error err = {0};
    msec_t ts;
    if (prepare_time(&e, &at_noon, &ts, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    return ts;
}

static void test_times_in_words_and_digits(void **state)
{
    (void)state;
    const msec_t noon = at_noon.now_ms;
    assert_int_equal(time_of((struct event_message){0}), noon);
    assert_int_equal(time_of((struct event_message){.ts = noon - 7}), noon - 7);
    assert_int_equal(time_of((struct event_message){.time = str("1797336000001")}), noon + 1);
    assert_int_equal(time_of((struct event_message){.time = str("2026-12-15T12:00:00Z")}), noon);
    assert_int_equal(time_of((struct event_message){.time = str("2026-12-15 20:00")}), noon);
}

static void refused(struct event_message e, const char *says)
{
    struct error err = {0};
    msec_t ts;
    assert_int_equal(prepare_time(&e, &at_noon, &ts, &err), ERR_INVALID);
    if (!strstr(err.msg, says))
        fail_msg("'%s' does not say '%s'", err.msg, says);
    assert_true(strlen(err.msg) < 200); /* of a complaint of an import */
}

static void test_a_listed_refusal_lacks_its_time(void **state)
{
    (void)state;
    static const struct {
        msec_t ts;
        const char *listed;
    } CASES[] = {{1, "ts: the time is before 2000-01-01 (earliest). Expected milliseconds"},
                 {1797336000, "ts: the time is before 2000-01-01 (earliest). These are seconds. E"},
                 {INT64_MAX, "ts: the time is more than a day from now. Expected milliseconds"}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct error err;
        char room[256];
        msec_t ts;
        (void)prepare_time(&(struct event_message){.ts = CASES[i].ts}, &at_noon, &ts, &err);
        struct bytes listed = prepare_without_values(str(err.msg), room, sizeof room);
        assert_memory_equal(listed.data, CASES[i].listed, strlen(CASES[i].listed));
    }
}

static void test_times_that_cannot_be_meant_are_refused(void **state)
{
    (void)state;
    const msec_t noon = at_noon.now_ms;
    refused((struct event_message){.ts = noon / 1000},
            "1970-01-21T19:15:36Z is before 2000-01-01 (earliest). These are seconds.");
    refused((struct event_message){.time = str("1797336000")}, "These are seconds.");
    refused((struct event_message){.ts = noon * 1000}, "These are microseconds.");
    refused((struct event_message){.ts = noon * 1000000}, "These are nanoseconds.");
    refused((struct event_message){.ts = 1}, "1970-01-01T00:00:00Z");
    refused((struct event_message){.ts = INT64_MIN}, "before 2000-01-01");
    refused((struct event_message){.ts = INT64_MAX}, "more than a day from now");
    refused((struct event_message){.time = str("0")}, "1970-01-01");
    refused((struct event_message){.time = str("1999-12-31T23:59:59Z")}, "1999-12-31T23:59:59Z is");
    refused((struct event_message){.ts = noon + 2 * (msec_t)MSEC_PER_DAY},
            "2026-12-17T12:00:00Z is");
    refused((struct event_message){.time = str("yesterday")}, "ISO 8601");
}

/* The client stamped it by a clock that is off: by days, by seconds, and by nonsense. */
static void test_stamps_of_wrong_clocks_are_corrected(void **state)
{
    (void)state;
    const msec_t noon = at_noon.now_ms, off = 200 * (msec_t)MSEC_PER_DAY;
    at_noon.client_ms = noon + off + 80;
    assert_int_equal(time_of((struct event_message){.ts = noon + off, .order = 1}), noon);
    at_noon.client_ms = noon - off + 80;
    assert_int_equal(time_of((struct event_message){.ts = noon - off, .order = 1}), noon);
    assert_int_equal(time_of((struct event_message){.ts = noon, .order = 2, .sender_ts = 1}), noon);
    at_noon.client_ms = noon + 2000;
    assert_int_equal(time_of((struct event_message){.ts = noon + 1990, .order = 1}), noon + 1990);
    at_noon.client_ms = INT64_MAX;
    refused((struct event_message){.ts = INT64_MIN, .order = 1}, "before");
    at_noon.client_ms = 0;
}

static struct fact tag_of(struct event_message e)
{
    static struct bytes tag[1];
    struct named_identity id = {str("openid"), str("o1")};
    struct saga_ingest in;
    struct error err;
    struct fact f = {0};
    tag[0] = str("vip");
    e.message_id = str("m");
    e.ids = &id;
    e.n_ids = 1;
    if (e.n_tags_add)
        e.tags_add = tag;
    else
        e.tags_remove = tag;
    assert_int_equal(prepare(&e, &in, &err), ERR_OK);
    assert_true(facts_find(in.facts, FACT_TAG, 0, tag[0], &f));
    return f;
}

static void test_events_of_one_ms_keep_their_order(void **state)
{
    (void)state;
    struct fact on = tag_of((struct event_message){.ts = 5000, .order = 1, .n_tags_add = 1});
    struct fact off = tag_of((struct event_message){.ts = 5000, .order = 2, .n_tags_remove = 1});
    struct fact next = tag_of((struct event_message){.ts = 5001, .order = 1, .n_tags_add = 1});
    struct fact last = tag_of((struct event_message){.ts = 5000, .order = 128, .n_tags_add = 1});
    assert_true(on.ts < off.ts && off.ts < last.ts && last.ts < next.ts);
}

static void test_prepare_identity_says_why_not(void **state)
{
    (void)state;
    struct identity out;
    struct error err;
    struct named_identity good = {str("phone"), str("138 0013 8000")};
    assert_int_equal(prepare_identity(&good, &config->schema, &arena, &out, &err), ERR_OK);
    assert_true(bytes_equal(out.value, str("+8613800138000")));
    struct named_identity blocked = {str("openid"), str("0000")};
    assert_int_equal(prepare_identity(&blocked, &config->schema, &arena, &out, &err), ERR_INVALID);
    assert_non_null(strstr(err.msg, "blocked"));
    struct named_identity form = {str("phone"), str("abc")};
    assert_int_equal(prepare_identity(&form, &config->schema, &arena, &out, &err), ERR_INVALID);
}

static void test_a_person_alone_leaves_the_id_free_and_adds_no_sum(void **state)
{
    static const char YAML[] =
        "cluster: t\ndata: d\nshards: 1\nsecurity: none\ntimezone: UTC\n"
        "nodes: [{id: 1, listen: 'tcp://127.0.0.1:1'}]\n"
        "routers: [{id: 1, listen: 'tcp://127.0.0.1:2'}]\n"
        "identities: [{name: user, limit: 1}]\ntraits: [{name: paid, type: number, merge: sum}]\n"
        "events: {order: {key: no, fields: {no: text}, metrics: [count], keep_days: 9}}\n";
    (void)state;
    struct cluster_config *own;
    struct error err;
    assert_int_equal(cluster_config_parse("t.yml", str(YAML), &own, &err), ERR_OK);
    struct prepare_rules rules = {.schema = &own->schema, .now_ms = NOW_MS};
    struct named_identity id = {str("user"), str("u")};
    struct named_value cancel = {.name = str("void"), .type = VALUE_INTEGER, .integer = 1},
                       paid = {.name = str("paid"), .type = VALUE_INTEGER, .integer = 5};
    struct event_message e = {.message_id = str("m"),
                              .ids = &id,
                              .n_ids = 1,
                              .event = str("order"),
                              .fields = &cancel,
                              .n_fields = 1,
                              .traits = &paid,
                              .counters = &paid,
                              .keeps_rest = true};
    struct saga_ingest in;
    assert_int_equal(prepare_event(&e, &rules, &arena, &in, &n_ignored, &err), ERR_OK);
    assert_int_not_equal(in.scope, 0);
    for (size_t n_traits = 0; n_traits < 2; n_traits++) {
        e.n_traits = n_traits;
        e.n_counters = 1 - n_traits;
        assert_int_equal(prepare_event(&e, &rules, &arena, &in, &n_ignored, &err), ERR_INVALID);
    }
    cluster_config_close(own);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_prepare_orders_identities_strongest_first),
        cmocka_unit_test(test_prepare_lists_no_part_of_a_long_value),
        cmocka_unit_test(test_prepare_takes_all_up_to_its_limits),
        cmocka_unit_test(test_prepare_says_why_no_identity_is_left),
        cmocka_unit_test(test_prepare_makes_canonical_facts),
        cmocka_unit_test(test_prepare_refuses_with_what_was_expected),
        cmocka_unit_test(test_an_order_counts_without_the_fields_that_do_not_fit),
        cmocka_unit_test(test_times_in_words_and_digits),
        cmocka_unit_test(test_a_listed_refusal_lacks_its_time),
        cmocka_unit_test(test_times_that_cannot_be_meant_are_refused),
        cmocka_unit_test(test_stamps_of_wrong_clocks_are_corrected),
        cmocka_unit_test(test_events_of_one_ms_keep_their_order),
        cmocka_unit_test(test_prepare_identity_says_why_not),
        cmocka_unit_test(test_prepare_scopes_the_ids_of_sources_that_number_their_events),
        cmocka_unit_test(test_a_person_alone_leaves_the_id_free_and_adds_no_sum),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
