#include "erased_rig.h"

#include "audit_log.h"

#include <base/iso_time.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static void put_text(struct buf *log, const char *text)
{
    buf_put(log, text, strlen(text));
}

static void put_erase(struct buf *log, msec_t at_ms, one_id id, const char *more,
                      const char *outcome)
{
    char line[300];
    (void)snprintf(
        line, sizeof line,
        "{\"time\":\"%s\",\"fingerprint\":\"13\",\"name\":\"admin\",\"action\":\"erase\","
        "\"person\":\"%016llx%s\",\"outcome\":\"%s\"}\n",
        iso_time_stamp(at_ms, ISO_MILLISECONDS).text, (unsigned long long)id, more, outcome);
    put_text(log, line);
}

static struct erased *take_all(void *e, one_id person, uint32_t generation, msec_t at_ms)
{
    (void)person;
    (void)generation;
    (void)at_ms;
    return e;
}

/* Frees the log. */
static enum error_code read_log(struct buf *log, msec_t after_ms, struct erased *e,
                                struct error *err)
{
    char path[] = "/tmp/oneid-audit-XXXXXX";
    int fd = mkstemp(path);
    assert_int_equal(write(fd, log->data, log->len), log->len);
    assert_int_equal(close(fd), 0);
    enum error_code rc = audit_log_read(path, &(struct audit_sink){after_ms, take_all, e}, err);
    assert_int_equal(unlink(path), 0);
    buf_free(log);
    return rc;
}

static void test_erases_count_if_they_may_have_taken_effect(void **state)
{
    static const struct {
        const char *outcomes[3];
        msec_t after_cut_ms;
        bool counts;
    } CASES[] = {{{"BEGUN", "OK"}, 5, true},
                 {{"OK"}, 5, true},
                 {{"BEGUN"}, 5, true},
                 {{"BEGUN", "TIMEOUT"}, 5, true},
                 {{"BEGUN", "DENIED"}, 5, true},
                 {{"BEGUN", "BEGUN", "CONFLICT"}, 5, true},
                 {{"BEGUN", "TIMEOUT"}, -1000, true},
                 {{"BEGUN", "TIMEOUT"}, -3600000, false},
                 {{"BEGUN", "CONFLICT"}, 5, false},
                 {{"DENIED"}, 5, false},
                 {{"IO"}, 5, false}};
    enum { N = sizeof CASES / sizeof *CASES };
    struct world *w = *state;
    struct buf log = {0};
    struct error err;
    for (unsigned i = 0; i < N; i++)
        SEND("%u id=a%u", i + 1, i);
    for (unsigned i = 0; i < N; i++) {
        for (size_t k = 0; k < 3 && CASES[i].outcomes[k]; k++)
            put_erase(&log, w->now + CASES[i].after_cut_ms, who(w, i + 1), i ? "" : " forever",
                      CASES[i].outcomes[k]);
        put_text(&log, "{\"time\":\"2026-11-25T23:35:02.410Z\",\"action\":\"reads\","
                       "\"requests\":{\"erase\":1},\"outcome\":\"SUMMARY\"}\n");
        put_text(&log, "{\"time\":\"2026-11-25T23:35:02.410Z\",\"action\":\"erase\",\"pers");
    }
    struct erased *e = erased_new();
    assert_int_equal(read_log(&log, w->now, e, &err), ERR_OK);
    struct restored *r = restore_with(w, w->now, e);
    for (unsigned i = 0; i < N; i++)
        assert_int_equal(who(r->w, i + 1) == 0, CASES[i].counts);
    assert_true(r->reports[0].forever && !r->reports[1].forever);
    assert_int_equal(r->reports[0].at_ms, w->now + 5);
}

static void test_another_file_is_refused(void **state)
{
    static const char *const LINES[] = {"cluster: shop\n",
                                        "{\"time\":\"2026-11-25T23:35:02Z\",\"action\":\"erase\","
                                        "\"person\":\"x\",\"outcome\":\"OK\"}\n"};
    struct erased *e = erased_new();
    struct error err;
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct buf log = {0};
        put_text(&log, "\n");
        put_text(&log, LINES[i]);
        assert_int_equal(read_log(&log, 0, e, &err), ERR_MALFORMED);
        assert_non_null(strstr(err.msg, "line 2"));
    }
    assert_int_equal(audit_log_read("/tmp", &(struct audit_sink){0, take_all, e}, &err), ERR_IO);
    erased_free(e);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, erased_setup, erased_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_erases_count_if_they_may_have_taken_effect),
        TEST(test_another_file_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
