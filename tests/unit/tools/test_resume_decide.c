/* The decisions of oneidctl resume. */
#include "resume/audited.h"
#include "resume/decide.h"

#include <jansson.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define SEGMENT(name, text) "{\"trait\":false,\"name\":\"" name "\",\"text\":\"" text "\"}"
#define TRAIT(name, text) "{\"trait\":true,\"name\":\"" name "\",\"text\":\"" text "\"}"

/* clang-format off */
static const char NOTE[] =
    "{\"url\":\"/archive\",\"whole_until_ms\":10000,\"later_ms\":20000,\"made_ms\":30000,"
    "\"restored\":{\"schema\":\"a\",\"definitions\":["
        SEGMENT("same", "1") "," SEGMENT("gone", "1") "," SEGMENT("edited", "1") "]},"
    "\"later\":{\"schema\":\"b\",\"definitions\":["
        SEGMENT("same", "1") "," SEGMENT("edited", "2") "," TRAIT("same", "3") "]}}";
/* clang-format on */

static struct resume_note note;

static int set_up(void **state)
{
    (void)state;
    struct error err;
    return resume_note_parse(bytes_of_str(NOTE), &note, &err) != ERR_OK;
}

static int tear_down(void **state)
{
    (void)state;
    resume_note_close(&note);
    return 0;
}

static void test_a_torn_note_is_refused(void **state)
{
    (void)state;
    struct resume_note torn;
    struct error err;
    assert_int_equal(resume_note_parse(bytes_of(NOTE, sizeof NOTE - 2), &torn, &err),
                     ERR_MALFORMED);
    resume_note_close(&torn);
}

static void assert_changes(const struct resume_catalogue *running, const char *expected)
{
    struct resume_change *c;
    char text[200] = "";
    size_t n = resume_changes(&note, running, &c);
    for (size_t i = 0; i < n; i++)
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s %s=%s;",
                       c[i].verdict == RESUME_KEEP ? "keep" : "bring",
                       (const char *)c[i].to.name.data, (const char *)c[i].to.text.data);
    free(c);
    assert_string_equal(text, expected);
}

static void test_only_untouched_definitions_come_back(void **state)
{
    (void)state;
    struct resume_definition own = {false, bytes_of_str("edited"), bytes_of_str("9")};
    assert_changes(&note.restored, "bring gone=;bring edited=2;bring same=3;");
    assert_changes(&note.later, "");
    assert_changes(&(struct resume_catalogue){.list = &own, .n = 1}, "keep edited=2;bring same=3;");
}

static void test_only_a_person_overturns_a_no(void **state)
{
    (void)state;
    struct resume_record r = {{RESUME_OPEN, RESUME_OPEN}};
    struct resume_wishes yes = {.is_confirmed = true, .can_ask = true}, asks = {.can_ask = true};
    struct resume_wishes mute = {.can_ask = false};
    assert_int_equal(resume_consent_to(RESUME_SCHEMA, &yes, &r), RESUME_GO);
    assert_int_equal(resume_consent_to(RESUME_SCHEMA, &mute, &r), RESUME_CANNOT_ASK);
    assert_false(resume_record_note(&r, RESUME_SCHEMA, RESUME_FAILED));
    assert_false(resume_record_note(&r, RESUME_BACKUP, RESUME_DECLINED));
    assert_true(resume_record_note(&r, RESUME_SCHEMA, RESUME_DECLINED));
    assert_int_equal(resume_consent_to(RESUME_SCHEMA, &yes, &r), RESUME_STAY);
    assert_int_equal(resume_consent_to(RESUME_SCHEMA, &asks, &r), RESUME_ASK);
    assert_int_equal(resume_consent_to(RESUME_DEFINITIONS, &yes, &r), RESUME_GO);
}

static void test_a_record_counts_for_its_generation(void **state)
{
    (void)state;
    struct buf value = {0};
    resume_record_put(&(struct resume_record){{RESUME_DECLINED, RESUME_DONE}}, 7, &value);
    struct resume_record own = resume_record_take(buf_bytes(&value), 7);
    struct resume_record other = resume_record_take(buf_bytes(&value), 8);
    buf_free(&value);
    assert_int_equal(own.of[RESUME_SCHEMA], RESUME_DECLINED);
    assert_int_equal(resume_state_at_start(RESUME_DEFINITIONS, &note, &own), RESUME_DONE);
    assert_int_equal(resume_state_at_start(RESUME_DEFINITIONS, &note, &other), RESUME_OPEN);
}

static void test_skips_name_known_steps(void **state)
{
    (void)state;
    bool skipped[RESUME_STEPS] = {false};
    assert_true(resume_parse_skips("check,schema", skipped));
    assert_true(skipped[RESUME_CHECK] && skipped[RESUME_SCHEMA] && !skipped[RESUME_BACKUP]);
    assert_false(resume_parse_skips("schema,", skipped));
    assert_false(resume_parse_skips("old_folders", skipped));
}

static void take(struct audited *a, const char *before, int second, const char *action,
                 const char *outcome)
{
    char line[200];
    (void)snprintf(
        line, sizeof line,
        "%s{\"time\":\"1970-01-01T00:00:%02d.000Z\",\"action\":\"%s\",\"outcome\":\"%s\"}", before,
        second, action, outcome);
    audited_take(a, &note, bytes_of_str(line));
}

static void test_the_audit_log_gives_the_changes_that_were_taken_back(void **state)
{
    (void)state;
    struct audited a = {0};
    take(&a, "", 31, "unlink", "OK");
    assert_false(a.has_old_lines);
    take(&a, "", 10, "unlink", "OK");
    take(&a, "", 15, "erase", "OK");
    take(&a, "", 15, "free", "BEGUN");
    take(&a, "", 15, "free", "DENIED");
    take(&a, "", 15, "free", "OK\",\"ticket\":\"sql-handover");
    take(&a, "", 15, "segment_define", "OK");
    assert_true(a.has_old_lines);
    assert_int_equal(audited_count(&a), 0);
    take(&a, "", 15, "link", "TIMEOUT");
    take(&a, "", 15, "link", "TIMEOUT");
    take(&a, "{\"time\":\"19", 25, "segment_define", "OK");
    assert_int_equal(audited_count(&a), 2);
    take(&a, "", 15, "undo_preview", "OK");
    take(&a, "", 15, "undo", "OK");
    assert_int_equal(audited_count(&a), 3);
    audited_close(&a);
}

static void test_an_erase_counts_unless_it_was_refused(void **state)
{
    (void)state;
    static const struct {
        const char *first, *second;
        size_t n;
    } CASES[] = {{"BEGUN", "OK", 1},    {"BEGUN", "TIMEOUT", 1},  {"BEGUN", "DENIED", 1},
                 {"OK", "CONFLICT", 1}, {"BEGUN", "CONFLICT", 0}, {"DENIED", "NOT_FOUND", 0}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        struct audited a = {0};
        take(&a, "", 15, "erase", CASES[i].first);
        take(&a, "", 16, "erase", CASES[i].second);
        assert_int_equal(json_object_size(a.erases), CASES[i].n);
        audited_close(&a);
    }
}

static void test_a_conflict_ends_only_one_of_two_erases(void **state)
{
    (void)state;
    struct audited a = {0};
    take(&a, "", 15, "erase", "BEGUN");
    take(&a, "", 15, "erase", "BEGUN");
    take(&a, "", 16, "erase", "CONFLICT");
    assert_int_equal(json_object_size(a.erases), 1);
    take(&a, "", 17, "erase", "CONFLICT");
    assert_int_equal(json_object_size(a.erases), 0);
    audited_close(&a);
}

static void note_kind(void *kinds, const char *kind, const char *text)
{
    (void)text;
    (void)snprintf((char *)kinds + strlen(kinds), 32, "%s ", kind);
}

static void test_erases_come_before_the_events_and_unlinks_after_them(void **state)
{
    (void)state;
    struct resume_note n = note;
    struct resume_facts f = {.has_audit_logs = true, .n_audited = 1, .n_old_folders = 1};
    char kinds[400] = "";
    n.n_to_judge = 1;
    n.affected = "list";
    f.note_path = "note";
    resume_left(&n, &f, note_kind, kinds);
    assert_string_equal(kinds, "erases resend audited backup old_folders note ");
    n.is_rehearsal = true;
    kinds[0] = '\0';
    resume_left(&n, &f, note_kind, kinds);
    assert_string_equal(kinds, "rehearsal ");
}

static void test_repeated_opt_outs_are_not_left_to_the_operator(void **state)
{
    (void)state;
    static const char *const CHANGES[] = {"\"opt_out ads\"", "\"opt_out ads\",\"points +1\"", ""};
    struct audited a = {0};
    char line[200];
    for (size_t i = 0; i < 3; i++) {
        (void)snprintf(line, sizeof line,
                       "{\"time\":\"1970-01-01T00:00:15.000Z\",\"action\":\"adjust\","
                       "\"changes\":[%s],\"outcome\":\"OK\"}",
                       CHANGES[i]);
        audited_take(&a, &note, bytes_of_str(line));
    }
    audited_forget_opt_outs(&a);
    assert_int_equal(audited_count(&a), 2);
    json_t *mixed = json_object_iter_value(json_object_iter(a.lines));
    assert_int_equal(json_array_size(json_object_get(mixed, "changes")), 1);
    audited_close(&a);
}

static void test_only_opt_outs_after_the_archive_s_end_are_taken(void **state)
{
    (void)state;
    static const char LINE[] = "{\"time\":\"1970-01-01T00:00:15.000Z\",\"action\":\"adjust\","
                               "\"changes\":[\"points +1\",\"opt_out ads\"],\"outcome\":\"OK\"}";
    struct resume_note n = note;
    for (size_t is_later = 0; is_later < 2; is_later++) {
        struct audited a = {0};
        n.withdrawals_until_ms = is_later ? 14999 : 15000;
        audited_take(&a, &n, bytes_of_str(LINE));
        audited_take(&a, &n, bytes_of_str(LINE));
        take(&a, "", 15, "update_begin", "BEGUN");
        take(&a, "", 15, "update_begin", "DENIED");
        assert_int_equal(audited_count(&a), 2);
        assert_int_equal(json_array_size(a.opt_outs), is_later);
        audited_close(&a);
    }
}

static void test_a_hold_ends_only_after_the_withdrawals(void **state)
{
    (void)state;
    struct resume_wishes yes = {.is_confirmed = true}, mute = {.can_ask = false};
    struct resume_wishes release = {.is_confirmed = true, .releases = true};
    struct resume_facts f = {.hold = HOLD_RESTORED};
    for (size_t i = 0; i < RESUME_STEPS; i++)
        f.states[i] = RESUME_DONE;
    assert_false(resume_ends_hold(&mute, &f));
    assert_false(resume_ends_hold(&yes, &f));
    assert_true(resume_ends_hold(&release, &f));
    f.hold = HOLD_KEPT;
    assert_false(resume_ends_hold(&yes, &f));
    assert_true(resume_ends_hold(&release, &f));
    f.states[RESUME_WITHDRAWALS] = RESUME_FAILED;
    assert_false(resume_ends_hold(&release, &f));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_torn_note_is_refused),
        cmocka_unit_test(test_only_untouched_definitions_come_back),
        cmocka_unit_test(test_only_a_person_overturns_a_no),
        cmocka_unit_test(test_a_record_counts_for_its_generation),
        cmocka_unit_test(test_skips_name_known_steps),
        cmocka_unit_test(test_the_audit_log_gives_the_changes_that_were_taken_back),
        cmocka_unit_test(test_an_erase_counts_unless_it_was_refused),
        cmocka_unit_test(test_a_conflict_ends_only_one_of_two_erases),
        cmocka_unit_test(test_erases_come_before_the_events_and_unlinks_after_them),
        cmocka_unit_test(test_repeated_opt_outs_are_not_left_to_the_operator),
        cmocka_unit_test(test_only_opt_outs_after_the_archive_s_end_are_taken),
        cmocka_unit_test(test_a_hold_ends_only_after_the_withdrawals),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
