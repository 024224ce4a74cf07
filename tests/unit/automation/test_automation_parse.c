/* Definitions of automations: their text, their errors and their edits. */
#include "measures_scope.h"

#include <automation/automation.h>
#include <base/emit.h>
#include <base/hash.h>
#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define WITH(keys) "{when: true, " keys ", steps: [{name: a, add: {points: 1, growth: 2}}]}"
#define STEP(keys) "{when: true, steps: [{name: a, " keys "}]}"
#define STEPS(list) "{when: true, steps: [" list "]}"
#define POST(name) "{name: " #name ", post: sms},"
#define BRANCH(name, then, other)                                                                  \
    "{name: " #name ", branch: true, then: [" then "], else: [" other "]},"
#define VARIANTS(list) "{name: v, variants: {" list "}},"
#define VARIANT(name, share, list) #name ": {share: " #share ", steps: [" list "]},"
#define CAMPAIGN(keys, list) "{audience: true, " keys ", steps: [" list "]}"

static const char FULL[] =
    "when: city = \"上海\"\n"
    "once: year\n"
    "exit: loyal\n"
    "control: 10\n"
    "budget: {growth: 500}\n"
    "steps:\n"
    "  - {name: 礼物, unset: [birth], set: {score: 1.5}, tag: [a, 'b, c'], untag: [d],\n"
    "     add: {points: 100, growth: 5}, wait: 120min}\n"
    "  - {name: remind, wait: 7d, if: tag(a), hours: \"21:30..09:00\", post: sms,\n"
    "     consent: marketing.sms, rate: 100/min}\n";

static struct measures_scope scope;

static enum error_code read_as(const char *name, const char *text, struct automation *a,
                               struct error *err)
{
    enum error_code rc =
        automation_parse(bytes_of_str(name), bytes_of_str(text), &scope.arena, a, err);
    return rc ? rc : automation_check(a, &scope.scope, err);
}

static void assert_text_is_stable(const struct automation *a)
{
    struct automation again;
    assert_int_equal(automation_parse(bytes_of_str("w"), a->text, &scope.arena, &again, NULL), 0);
    assert_true(bytes_equal(again.text, a->text));
}

static struct automation parsed(const char *text)
{
    struct automation a;
    struct error err;
    if (read_as("w", text, &a, &err))
        fail_msg("%s: %s", text, err.msg);
    assert_text_is_stable(&a);
    return a;
}

static void test_canonical_text_never_changes(void **state)
{
    char text[1024];
    struct automation a = parsed(FULL);
    (void)state;
    (void)snprintf(text, sizeof text, "%.*s", (int)a.text.len, (const char *)a.text.data);
    assert_string_equal(
        text, "{\"when\":\"city = \\\"上海\\\"\",\"once\":\"year\",\"from\":\"now\","
              "\"exit\":\"loyal\",\"control\":10,\"budget\":{\"growth\":500},\"steps\":["
              "{\"name\":\"礼物\",\"wait\":\"2h\",\"add\":{\"points\":100,\"growth\":5},"
              "\"tag\":[\"a\",\"b, c\"],\"untag\":[\"d\"],\"set\":{\"score\":\"1.5\"},"
              "\"unset\":[\"birth\"]},{\"name\":\"remind\",\"wait\":\"7d\",\"if\":\"tag(a)\","
              "\"hours\":\"21:30..09:00\",\"consent\":\"marketing.sms\",\"rate\":\"100/min\","
              "\"post\":\"sms\"}]}");
}

static void test_points_are_those_of_one_counter(void **state)
{
    (void)state;
    assert_int_equal(parsed(FULL).steps[0].points, 5);
    assert_int_equal(parsed(STEP("add: {growth: 2, points: 3}")).steps[0].points, 3);
    assert_int_equal(parsed(STEP("tag: [a], add: {growth: 2}")).steps[0].points, 2);
    assert_null(parsed(STEP("tag: [points]")).counter);
}

static void test_json_may_escape_an_emoji(void **state)
{
    struct automation a = parsed(STEP("tag: [\"\\ud83c\\udf82\", \"\\\\ud83c\\\\udf82\"]"));
    (void)state;
    assert_string_equal(a.steps[0].changes[0].name, "🎂");
    assert_string_equal(a.steps[0].changes[1].name, "\\ud83c\\udf82");
}

static void test_hours_may_cross_midnight(void **state)
{
    struct automation night = parsed(FULL), day = parsed(STEP("post: p, hours: '09:00..24:00'"));
    (void)state;
    for (uint32_t minute = 0; minute < 24 * 60; minute++) {
        assert_true(automation_is_open(&night.steps[0], minute));
        assert_int_equal(automation_is_open(&night.steps[1], minute),
                         minute < 540 || minute >= 1290);
        assert_int_equal(automation_is_open(day.steps, minute), minute >= 540);
    }
}

static void test_the_keys_of_runs_are_kept(void **state)
{
    static const char *const CASES[][2] = {
        {WITH("once: order"), "\"once\":\"order\""},
        {WITH("rest: 120min"), "\"rest\":\"2h\""},
        {WITH("brake: 5/d"), "\"brake\":\"5/d\""},
        {STEP("post: p, days: [sun, mon]"), "\"days\":[\"mon\",\"sun\"]"},
        {STEP("post: p, wait: 1h, skip_after: 3d"), "\"skip_after\":\"3d\""},
        {STEP("add: {points: 1}, last_day: 30d"), "\"last_day\":\"30d\""}};
    char text[256];
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        const struct automation a = parsed(CASES[i][0]);
        (void)snprintf(text, sizeof text, "%.*s", (int)a.text.len, (const char *)a.text.data);
        assert_non_null(strstr(text, CASES[i][1]));
    }
}

static void test_gifts_and_take_back_are_kept(void **state)
{
    static const char *const CASES[][2] = {
        {WITH("take_back: 30d"), "\"take_back\":\"30d\""},
        {STEP("coupon: off20"), "\"coupon\":\"off20\""},
        {STEP("grant: {days: 30, level: gold}"), "\"grant\":{\"level\":\"gold\",\"days\":30}"},
        {STEP("grant: {level: gold, until: 2027-12-31}"), "\"until\":\"2027-12-31\"}"}};
    char text[256];
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        const struct automation a = parsed(CASES[i][0]);
        (void)snprintf(text, sizeof text, "%.*s", (int)a.text.len, (const char *)a.text.data);
        assert_non_null(strstr(text, CASES[i][1]));
    }
}

static void test_a_budget_may_count_coupons(void **state)
{
    const struct automation a =
        parsed("{when: true, budget: {coupons: 9}, steps: [{name: a, add: {points: 5}}, "
               "{name: b, add: {points: 5}, coupon: mug}]}");
    (void)state;
    assert_string_equal(a.counter, AUTOMATION_COUPONS);
    assert_int_equal(a.steps[0].points, 0);
    assert_int_equal(a.steps[1].points, 1);
    assert_string_equal(parsed(STEP("grant: {level: gold}")).counter, AUTOMATION_GRANTS);
}

static void test_mistakes_are_named(void **state)
{
    static const char *const CASES[][2] = {
        {"", "empty"},
        {"[a]", "expected a mapping"},
        {"steps: [" POST(a) "]", "'when', which is missing"},
        {WITH("once: week"), "w:1:20: expected one of ever"},
        {WITH("take_back: 2h"), "expected days such as"},
        {WITH("budget: {coupons: 5}"), "no step adds to 'coupons'"},
        {STEP("post: p, coupon: mug"), "make it two steps"},
        {STEP("grant: {level: platinum}"), "step 'a'"},
        {STEP("grant: {card: plus}"), "step 'a'"},
        {WITH("rest: 3"), "expected a rest"},
        {WITH("brake: 10/h"), "expected a brake"},
        {STEP("post: p, days: []"), "1 to 7"},
        {STEP("post: p, days: [monday]"), "expected one of mon"},
        {STEP("post: p, wait: 1d, skip_after: 3h"), "expected days"},
        {STEP("post: p, skip_after: 3d"), "never late"},
        {STEP("tag: [points], last_day: 3d"), "has 'expires'"},
        {WITH("exit: minute_of(birth) > 0"), "expected first(EVENT)"},
        {WITH("exit: minute_of(last(order)) at 3d ago > 0"), "found minute_of()"},
        {WITH("control: 100"), "from 0 to 99"},
        {WITH("budget: {score: 5}"), "no step adds to 'score'"},
        {WITH("budget: {points: 0}"), "from 1 to"},
        {WITH("exit: 'true) or (true'"), "exit: column 5"},
        {STEPS(""), "1 to 32"},
        {STEPS("a"), "expected a mapping"},
        {STEPS(POST(a) POST(a)), "two steps are called 'a'"},
        {STEPS(POST(exit)), "reserved"},
        {STEPS(POST(a / b)), "a step's name"},
        {STEP("wait: 1d"), "does nothing"},
        {STEP("tags: [a]"), "unknown key 'tags'"},
        {STEP("post: p, tag: [a]"), "make it two steps"},
        {STEP("post: p, wait: 7"), "expected a wait"},
        {STEP("post: p, wait: 721h"), "expected a wait"},
        {STEP("post: p, wait: 4294967297d"), "expected a wait"},
        {STEP("post: p, rate: 0/s"), "expected a rate"},
        {STEP("post: p, hours: '9..21'"), "times of the day"},
        {STEP("post: p, hours: '09:60..21:00'"), "times of the day"},
        {STEP("post: p, hours: '09:00..24:01'"), "times of the day"},
        {STEP("post: p, hours: '09：00..21：00'"), "found '：' (U+FF1A); write ':'. Line"},
        {STEP("post: p, if: citi = a"), "step 'a': if: column 1: unknown trait"},
        {STEP("post: p, consent: sms"), "unknown consent"},
        {STEP("tag: [a], untag: [a]"), "twice"},
        {STEP("tag: [a，b]"), "U+FF0C"},
        {STEP("tag: [' a']"), "without spaces"},
        {STEP("tag: [\"a\\u0085b\"]"), "U+0085"},
        {STEP("add: {points: -1}"), "from 1 to"},
        {STEP("add: {point: 1}"), "did you mean 'points'"},
        {STEP("add: {score: 1}"), "no counter"},
        {STEP("unset: [points]"), "is a counter"},
        {STEP("set: {score: high}"), "expected a number"},
        {STEP("set: {birth: today}"), "expected a date"},
        {STEP("set: {total: 1}"), "merge: sum"},
        {WITH("title: \"a\\nb\""), "one line"},
        {WITH("at: now"), "unknown key 'at'"},
        {STEP("send: t, post: p"), "'send' replaces"},
        {STEP("send: t, tag: [a]"), "make it two steps"},
        {STEP("then: [" POST(b) "]"), "'branch', which is missing"},
        {STEP("branch: true, yes: [" POST(b) "]"), "unknown key 'yes'"},
        {STEP("branch: true, post: p, then: [" POST(b) "]"), "unknown key 'post'"},
        {STEP("branch: true, then: b"), "expected a list"},
        {STEP("branch: citi = a, else: [" POST(b) "]"),
         "step 'a': branch: column 1: unknown trait"},
        {STEP("variants: [a, b]"), "expected a mapping"},
        {STEP("variants: {A: 50, B: 50}"), "expected a mapping"},
        {STEPS(BRANCH(a, "", "")), "does nothing"},
        {STEPS(BRANCH(a, POST(b), POST(b))), "two steps are called 'b'"},
        {STEPS(BRANCH(a, BRANCH(b, BRANCH(c, BRANCH(d, POST(e), ""), ""), ""), "")), "3 levels"},
        {STEPS(VARIANTS(VARIANT(A, 100, POST(a)))), "2 to 4"},
        {STEPS(VARIANTS(VARIANT(A, 50, POST(a)) VARIANT(B, 40, ""))), "add up to 90"},
        {STEPS(VARIANTS(VARIANT(A, 50, POST(a)) VARIANT(B .1, 50, ""))), "a variant's name"},
        {STEPS("{name: 一二三四五六七八九十一二三, variants: {" VARIANT(甲乙丙, 50, POST(a))
                   VARIANT(B, 50, "") "}}"),
         "47 bytes"},
        {"{when: true, steps: &s [{name: a, branch: true, then: *s}]}", "3 levels"},
    };
    struct automation a;
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct error err = {0};
        if (!read_as("w", CASES[i][0], &a, &err) || !strstr(err.msg, CASES[i][1]))
            fail_msg("%s: %s", CASES[i][0], err.msg);
    }
    assert_int_equal(read_as("618大促", FULL, &a, NULL), ERR_OK);
    assert_int_equal(read_as("a\"b", FULL, &a, NULL), ERR_INVALID);
    assert_int_equal(read_as("一二三四五六七八九十一二三四", FULL, &a, NULL), ERR_INVALID);
}

#define WITHIN(name, list)                                                                         \
    "{name: " #name ", variants: {" VARIANT(A, 50, list) VARIANT(B, 50, "") "}}"

/* An answer has the definition inside an object. */
static void test_the_deepest_tree_is_read_and_written(void **state)
{
    static const char TEXT[] = STEPS(WITHIN(
        a, WITHIN(b, WITHIN(c, "{name: d, send: {name: t, channel: sms, code: T, text: '${v}', "
                               "values: {v: {of: points}}}}"))));
    struct automation a;
    struct buf answer = {0};
    (void)state;
    assert_int_equal(
        automation_parse(bytes_of_str("w"), bytes_of_str(TEXT), &scope.arena, &a, NULL), ERR_OK);
    assert_text_is_stable(&a);
    struct emit e = emit_begin_buf(&answer);
    automation_emit(&e, "definition", &a);
    emit_end(&e);
    assert_int_equal(answer.len, a.text.len + strlen("{\"definition\":}\n"));
    buf_free(&answer);
}

static void test_damaged_texts_are_refused_or_stable(void **state)
{
    struct rng rng = rng_of_seed(1);
    size_t accepted = 0;
    (void)state;
    for (int i = 0; i < 2000; i++) {
        char text[sizeof FULL];
        struct automation a;
        memcpy(text, FULL, sizeof text);
        text[rng_below(&rng, sizeof text - 1)] = FULL[rng_below(&rng, sizeof text)];
        if (read_as("w", text, &a, NULL) != ERR_OK)
            continue;
        assert_text_is_stable(&a);
        accepted++;
    }
    assert_in_range(accepted, 100, 1000);
}

static enum error_code edit(const char *from, const char *to)
{
    struct automation old = parsed(from), a = parsed(to);
    return automation_check_edit(&old, &a, NULL);
}

static void test_edits_keep_the_meaning_of_records(void **state)
{
    const char *two = STEPS(POST(a) POST(b)), *plain = WITH("control: 0");
    (void)state;
    assert_int_equal(edit(two, STEPS(POST(c) POST(a) POST(d) POST(b))), ERR_OK);
    assert_int_equal(edit(two, STEPS(POST(b))), ERR_OK);
    assert_int_equal(edit(two, STEPS(POST(b) POST(a))), ERR_CONFLICT);
    assert_int_equal(edit(two, STEPS(POST(c) POST(b))), ERR_CONFLICT);
    assert_int_equal(edit(plain, WITH("control: 5, budget: {points: 9}")), ERR_OK);
    assert_int_equal(edit(plain, WITH("budget: {growth: 9}")), ERR_CONFLICT);
    assert_int_equal(edit(plain, WITH("once: day")), ERR_CONFLICT);
    assert_int_equal(edit(plain, WITH("from: start")), ERR_CONFLICT);
}

/* The hashes are those of release 0.5. */
static void test_older_definitions_compile_as_they_did(void **state)
{
    static const struct {
        const char *text;
        uint64_t hash;
    } CASES[] = {{"{when: a, once: year, exit: b, control: 10, rest: 3d, steps: [{name: a, add: "
                  "{points: 1}}, "
                  "{name: b, wait: 7d, skip_after: 2d, if: c, consent: d, post: p}]}",
                  UINT64_C(0x457858897da4c27)},
                 {"{when: a, once: order, rest: 2h, from: start, starts: 2027-03-08, ends: "
                  "2027-03-09, steps: "
                  "[{name: a, wait: 5min, if: c, consent: d, post: p, template: t}, {name: b, if: "
                  "c, post: p}]}",
                  UINT64_C(0x3ea4eeb787dc1ec6)}};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct automation a;
        struct buf all = {0};
        assert_int_equal(automation_parse(bytes_of_str("w"), bytes_of_str(CASES[i].text),
                                          &scope.arena, &a, NULL),
                         ERR_OK);
        assert_false(automation_is_wide(&a));
        a.lacks_tickets = true;
        for (enum automation_expr which = 0; which <= AUTOMATION_EXITED; which++) {
            if (which != AUTOMATION_ORDER_TAG && which != AUTOMATION_GIVES_TICKET)
                automation_compile(&a, which, &all);
        }
        assert_int_equal(hash64(buf_bytes(&all)), CASES[i].hash);
        buf_free(&all);
    }
}

static int64_t points_of(const struct automation_step *s, const void *ctx)
{
    (void)ctx;
    return s->points;
}

static void test_a_tree_has_one_text_and_counts_its_best_way(void **state)
{
    char text[512];
    const struct automation a =
        parsed("{title: 三八节, when: true, steps: [{name: v, variants: {B: {share: 60}, A: "
               "{share: 40, steps: "
               "[{name: a, add: {points: 5}}]}}}, {name: b, wait: 3d, branch: tag(x), else: "
               "[{name: c, add: "
               "{points: 20}}], then: [{name: d, add: {points: 100}}]}, {name: e, send: invite}]}");
    (void)state;
    (void)snprintf(text, sizeof text, "%s", (const char *)a.text.data);
    assert_string_equal(
        text,
        "{\"title\":\"三八节\",\"when\":\"true\",\"once\":\"ever\",\"from\":\"now\",\"steps\":["
        "{\"name\":\"v\",\"variants\":{\"B\":{\"share\":60,\"steps\":[]},\"A\":{\"share\":40,"
        "\"steps\":[{\"name\":\"a\",\"add\":{\"points\":5}}]}}},{\"name\":\"b\",\"wait\":\"3d\","
        "\"branch\":\"tag(x)\",\"then\":[{\"name\":\"d\",\"add\":{\"points\":100}}],\"else\":["
        "{\"name\":\"c\",\"add\":{\"points\":20}}]},{\"name\":\"e\",\"send\":\"invite\"}]}");
    assert_int_equal(automation_most(&a, points_of, NULL), 105);
    /* The canonical text has no space after its keys. */
    assert_string_equal(parsed("{title: '甲，乙', when: true, steps: [" POST(a) "]}").title,
                        "甲，乙");
    assert_true(automation_is_wide(&a));
}

/* The error's text; "": the definition is accepted. */
static const char *refusal_of(const char *title, int n_titles, int n_steps, const char *last)
{
    static struct error err;
    struct automation a;
    char text[4096] = "{when: true, title: ";
    for (int i = 0; i < n_titles; i++)
        (void)snprintf(text + strlen(text), 8, "%s", title);
    for (int i = 0; i < n_steps; i++)
        (void)snprintf(text + strlen(text), 48, "%s{name: s%d, post: p},", i ? "" : ", steps: [",
                       i);
    (void)snprintf(text + strlen(text), 256, "%s]}", last);
    return read_as("w", text, &a, &err) ? err.msg : "";
}

static void test_the_limits_count_characters_and_choices(void **state)
{
    (void)state;
    assert_string_equal(refusal_of("节", 200, 32, ""), "");
    assert_non_null(strstr(refusal_of("a", 201, 1, ""), "200 characters"));
    assert_string_equal(refusal_of("a", 1, 29, BRANCH(b, POST(c), "")), "");
    assert_non_null(strstr(refusal_of("a", 1, 30, BRANCH(b, POST(c), "")), "at most 32 steps"));
}

static void test_edits_keep_each_step_in_its_list(void **state)
{
    const char *tree = STEPS(BRANCH(f, POST(a), POST(b)) POST(c));
    const char *test = STEPS(VARIANTS(VARIANT(A, 50, POST(a)) VARIANT(B, 50, "")));
    (void)state;
    assert_int_equal(edit(tree, STEPS(BRANCH(f, POST(a) POST(d), POST(b)) POST(c))), ERR_OK);
    assert_int_equal(edit(tree, STEPS(POST(c))), ERR_OK);
    assert_int_equal(edit(tree, STEPS(BRANCH(f, POST(a) POST(b), "") POST(c))), ERR_CONFLICT);
    assert_int_equal(edit(tree, STEPS(BRANCH(f, POST(a), POST(b) POST(c)))), ERR_CONFLICT);
    assert_int_equal(edit(tree, STEPS(POST(f) POST(c))), ERR_CONFLICT);
    assert_int_equal(edit(test, STEPS(VARIANTS(VARIANT(A, 0, POST(a)) VARIANT(B, 0, "")
                                                   VARIANT(C, 100, POST(c))))),
                     ERR_OK);
    assert_int_equal(edit(test, STEPS(VARIANTS(VARIANT(A, 50, POST(a)) VARIANT(C, 50, "")))),
                     ERR_CONFLICT);
}

static const char *campaign_refusal(const char *text, struct automation *a)
{
    static struct error err;
    return campaign_parse(bytes_of_str("c"), bytes_of_str(text), &scope.arena, a, &err) ? err.msg
                                                                                        : "";
}

static void test_a_campaign_has_its_own_keys(void **state)
{
    struct automation a, old;
    (void)state;
    assert_string_equal(campaign_refusal(CAMPAIGN("control: 5", POST(a)), &a), "");
    assert_int_equal(campaign_start_ms(&a, 7), 0);
    assert_string_equal(campaign_refusal(CAMPAIGN("at: now", POST(a)), &old), "");
    assert_int_equal(campaign_start_ms(&old, 7), 7);
    a = old;
    a.at = "2027-03-08T10:00+08:00";
    assert_int_equal(automation_rewrite(&a, &scope.arena, NULL), ERR_OK);
    assert_int_equal(campaign_start_ms(&a, 7), INT64_C(1804471200000));
    assert_int_equal(automation_check_edit(&old, &a, NULL), ERR_CONFLICT);
    assert_string_equal(campaign_refusal(CAMPAIGN("at: now, title: b", POST(a) POST(b)), &a), "");
    assert_int_equal(automation_check_edit(&old, &a, NULL), ERR_OK);
    assert_non_null(
        strstr(campaign_refusal(CAMPAIGN("at: soon", POST(a)), &a), "expected a start"));
    assert_non_null(strstr(campaign_refusal(CAMPAIGN("once: day", POST(a)), &a), "unknown key"));
#define WAIT(name, days) "{name: " #name ", wait: " #days "d, post: p},"
    assert_string_equal(
        campaign_refusal(CAMPAIGN("at: now", BRANCH(f, WAIT(a, 366), WAIT(b, 366))), &a), "");
    assert_non_null(
        strstr(campaign_refusal(CAMPAIGN("at: now", BRANCH(f, WAIT(a, 366), "") WAIT(b, 1)), &a),
               "366 days"));
}

static void test_skipped_codes_are_whole_and_kept_once(void **state)
{
    const struct bytes old = bytes_of_str("40003,isv.A");
    struct buf all = {0};
    (void)state;
    assert_int_equal(automation_skips_join(old, bytes_of_str("-1,isv.A,-1"), &all, NULL), ERR_OK);
    assert_true(bytes_equal(buf_bytes(&all), bytes_of_str("40003,isv.A,-1")));
    assert_true(automation_skips_has(old, bytes_of_str("isv.A")));
    assert_false(automation_skips_has(old, bytes_of_str("4000")));
    assert_int_equal(automation_skips_join(old, bytes_of_str("a,"), &all, NULL), ERR_INVALID);
    assert_int_equal(automation_skips_join(old, bytes_of_str("a b"), &all, NULL), ERR_INVALID);
    buf_free(&all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_canonical_text_never_changes),
        cmocka_unit_test(test_points_are_those_of_one_counter),
        cmocka_unit_test(test_json_may_escape_an_emoji),
        cmocka_unit_test(test_hours_may_cross_midnight),
        cmocka_unit_test(test_the_keys_of_runs_are_kept),
        cmocka_unit_test(test_gifts_and_take_back_are_kept),
        cmocka_unit_test(test_a_budget_may_count_coupons),
        cmocka_unit_test(test_mistakes_are_named),
        cmocka_unit_test(test_the_deepest_tree_is_read_and_written),
        cmocka_unit_test(test_damaged_texts_are_refused_or_stable),
        cmocka_unit_test(test_edits_keep_the_meaning_of_records),
        cmocka_unit_test(test_older_definitions_compile_as_they_did),
        cmocka_unit_test(test_a_tree_has_one_text_and_counts_its_best_way),
        cmocka_unit_test(test_the_limits_count_characters_and_choices),
        cmocka_unit_test(test_edits_keep_each_step_in_its_list),
        cmocka_unit_test(test_a_campaign_has_its_own_keys),
        cmocka_unit_test(test_skipped_codes_are_whole_and_kept_once),
    };
    const char *yaml = MEASURES_YAML_WITH(", {name: total, type: number, merge: sum}",
                                          "consents: {marketing: [sms]}\n");
    if (measures_open(&scope, yaml, NULL))
        return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    measures_close(&scope);
    return failed;
}
