#include <restore/line.h>

#include <base/rng.h>
#include <cluster/generation.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define HOURS(n) ((msec_t)(n)*3600000)
#define DAYS(n) HOURS(24 * (n))
#define SPAN(g, from, to)                                                                          \
    {                                                                                              \
        .generation = (g), .base = (from), .from_ms = (from), .to_ms = (to)                        \
    }

enum { REFUSED = -2, SPANS_MAX = 200, GENERATIONS_MAX = 16, SEEDS = 2000 };

static struct line opened(const struct archive_span *list, size_t n, int64_t chosen)
{
    struct line l;
    struct spans all = {memcpy(malloc(n * sizeof *list), list, n * sizeof *list), n};
    assert_int_equal(line_open(&l, all, chosen, NULL), ERR_OK);
    return l;
}

static int64_t taken(const struct archive_span *list, size_t n, int64_t chosen, msec_t at_ms)
{
    const struct archive_span *span;
    struct error err;
    struct line l = opened(list, n, chosen);
    enum error_code rc = line_choose(&l, at_ms, false, &span, &err);
    int64_t generation = rc == ERR_OK ? (int64_t)span->generation : REFUSED;
    if (rc == ERR_CONFLICT)
        assert_non_null(strstr(err.msg, "--generation"));
    line_close(&l);
    return generation;
}

static void a_drill_that_ended_is_a_side_line(void **state)
{
    (void)state;
    const struct archive_span list[] = {SPAN(0, 100, 400), SPAN(0, 700, 900), SPAN(5, 300, 600),
                                        SPAN(8, 1000, 1100)};
    assert_int_equal(taken(list, 3, LINES_MAIN, 0), 0);
    assert_int_equal(taken(list, 4, LINES_MAIN, 0), 8);
    assert_int_equal(taken(list, 4, LINES_MAIN, 350), 0);
    assert_int_equal(taken(list, 4, LINES_MAIN, 500), REFUSED);
    assert_int_equal(taken(list, 4, 5, 0), 5);
    assert_int_equal(taken(list, 4, 5, 350), 5);
    assert_int_equal(taken(list, 4, 5, 200), 0);
    assert_int_equal(taken(list, 4, 5, 800), REFUSED);
    assert_int_equal(taken(list, 4, 5, 1050), REFUSED);
}

static void only_the_operator_knows_a_copy_that_outlasted_its_original(void **state)
{
    (void)state;
    struct archive_span list[] = {SPAN(0, 100, 400), SPAN(5, 300, 600), SPAN(8, 700, 800)};
    assert_int_equal(taken(list, 2, LINES_MAIN, 0), REFUSED);
    assert_int_equal(taken(list, 2, LINES_MAIN, 350), REFUSED);
    assert_int_equal(taken(list, 2, LINES_MAIN, 200), 0);
    assert_int_equal(taken(list, 2, 0, 0), 0);
    assert_int_equal(taken(list, 2, 5, 0), 5);
    assert_int_equal(taken(list, 3, LINES_MAIN, 0), 8);
    list[1].to_ms = DAYS(8);
    assert_int_equal(taken(list, 2, LINES_MAIN, 0), 5);
    assert_int_equal(taken(list, 2, LINES_MAIN, 350), 5);
    assert_int_equal(taken(list, 2, 0, 350), 0);
}

static void an_original_that_comes_back_does_not_displace_a_settled_successor(void **state)
{
    (void)state;
    struct archive_span list[] = {SPAN(0, 100, 400), SPAN(0, DAYS(21), DAYS(22)),
                                  SPAN(5, 500, DAYS(20))};
    assert_int_equal(taken(list, 3, LINES_MAIN, 0), REFUSED);
    list[2].to_ms = DAYS(23);
    assert_int_equal(taken(list, 3, LINES_MAIN, 0), 5);
    assert_int_equal(taken(list, 3, LINES_MAIN, DAYS(22)), 5);
    list[1].to_ms = DAYS(31);
    assert_int_equal(taken(list, 3, LINES_MAIN, 0), 0);
}

static void erases_count_from_the_line_and_from_unknown_successors(void **state)
{
    (void)state;
    const struct archive_span list[] = {SPAN(1, 100, 900), SPAN(5, 300, 600)};
    struct line usual = opened(list, 2, LINES_MAIN), side = opened(list, 2, 5);
    assert_true(line_has_erase(&usual, 1, 950) && line_has_erase(&usual, 7, 950));
    assert_false(line_has_erase(&usual, 5, 400));
    assert_false(line_has_erase(&usual, 7, 850)); /* its original was still writing */
    assert_true(line_has_erase(&side, 3, 400));   /* it may have led from 1 to 5 */
    assert_false(line_has_erase(&usual, 7 | GENERATION_REHEARSAL, 950));
    assert_true(line_has_erase(&side, 1, 200) && line_has_erase(&side, 5, 400));
    assert_false(line_has_erase(&side, 1, 400));
    line_close(&usual);
    line_close(&side);
}

/* --- random histories --- */

struct history {
    struct archive_span spans[SPANS_MAX];
    size_t n;
    uint32_t n_generations;
    bool is_production[GENERATIONS_MAX];
};

static msec_t hours_below(struct rng *r, uint64_t n)
{
    return HOURS(rng_u64(r) % n);
}

/* One following backup, or runs with gaps between them. */
static void add_generation(struct history *h, struct rng *r, msec_t from, msec_t to, bool is_real)
{
    uint32_t g = h->n_generations++;
    msec_t step = (to - from) / (msec_t)(1 + rng_u64(r) % 6) + 1;
    bool is_following = rng_u64(r) % 2;
    h->is_production[g] = is_real;
    for (msec_t at = from; at < to; at += step)
        h->spans[h->n++] = (struct archive_span)SPAN(g, at, is_following ? to : at + 1000);
    h->spans[h->n - 1].to_ms = to;
}

/* Each production replaces the one before, and has drills beside it. */
static void make_history(struct history *h, struct rng *r, bool may_outlast)
{
    msec_t now = HOURS(1);
    *h = (struct history){0};
    for (uint64_t n = 1 + rng_u64(r) % 4; n > 0; n--) {
        msec_t end = now + HOURS(100) + hours_below(r, 400);
        add_generation(h, r, now, end, true);
        for (uint64_t drills = rng_u64(r) % 4; drills > 0; drills--) {
            msec_t from = now + HOURS(1) + hours_below(r, 50);
            add_generation(h, r, from, from + HOURS(1) + hours_below(r, may_outlast ? 900 : 40),
                           false);
        }
        now = end + HOURS(1) + hours_below(r, 30);
    }
}

static void assert_one_generation_at_a_time(struct spans s)
{
    for (size_t i = 0; i < s.n; i++) {
        for (size_t k = i + 1; k < s.n; k++)
            assert_true(s.list[i].generation == s.list[k].generation ||
                        s.list[i].to_ms <= s.list[k].from_ms);
    }
}

static void no_line_has_two_generations_at_once_and_each_can_be_chosen(void **state)
{
    (void)state;
    static struct history h;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct rng r = rng_of_seed(seed);
        make_history(&h, &r, true);
        for (int64_t chosen = LINES_MAIN; chosen < h.n_generations; chosen++) {
            struct line l = opened(h.spans, h.n, chosen);
            assert_one_generation_at_a_time(l.spans);
            line_close(&l);
        }
        for (const struct archive_span *s = h.spans; s < h.spans + h.n; s++) {
            assert_int_equal(taken(h.spans, h.n, s->generation, s->to_ms), s->generation);
            assert_int_equal(taken(h.spans, h.n, s->generation, 0), s->generation);
        }
    }
}

static void the_main_line_is_production_and_no_drill(void **state)
{
    (void)state;
    static struct history h;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct rng r = rng_of_seed(seed);
        make_history(&h, &r, false);
        struct line l = opened(h.spans, h.n, LINES_MAIN);
        for (const struct archive_span *s = h.spans; s < h.spans + h.n; s++) {
            int64_t g = taken(h.spans, h.n, LINES_MAIN, s->from_ms);
            bool is_real = h.is_production[s->generation];
            assert_true(is_real ? g == s->generation : g == REFUSED || h.is_production[g]);
            assert_int_equal(line_has_erase(&l, s->generation, s->to_ms), is_real);
        }
        line_close(&l);
    }
}

/* --- writers --- */

static enum line_admission admitted(const struct archive_span *list, size_t n, uint32_t generation,
                                    msec_t started_ms, msec_t now_ms)
{
    struct lines l = lines_find(list, n, LINES_MAIN);
    struct line_writer w = {generation, started_ms, now_ms};
    enum line_admission worst = LINE_ADMITTED;
    for (size_t i = 0; i < l.n; i++) {
        enum line_admission verdict = lines_admit(list, n, l, &w, &l.list[i]);
        worst = verdict > worst ? verdict : worst;
    }
    free(l.list);
    return worst;
}

static void a_copy_waits_for_an_original_that_may_still_write(void **state)
{
    (void)state;
    const struct archive_span follows[] = {SPAN(0, 100, DAYS(1))};
    struct archive_span nightly[] = {SPAN(0, DAYS(1), DAYS(1) + 500)};
    assert_int_equal(admitted(follows, 1, 5, HOURS(20), DAYS(1) + 3000), LINE_WATCH);
    assert_int_equal(admitted(follows, 1, 5, HOURS(20), HOURS(25)), LINE_ADMITTED);
    assert_int_equal(admitted(nightly, 1, 5, HOURS(20), HOURS(40)), LINE_NIGHTLY);
    assert_int_equal(admitted(nightly, 1, 5, HOURS(20), HOURS(51)), LINE_ADMITTED);
    assert_int_equal(admitted(nightly, 1, 5, HOURS(25), HOURS(26)), LINE_ADMITTED);
    nightly[0].writer = ARCHIVE_WRITER_FOLLOWING;
    assert_int_equal(admitted(nightly, 1, 5, HOURS(20), HOURS(40)), LINE_ADMITTED);
}

static void an_original_goes_on_unless_it_was_replaced(void **state)
{
    (void)state;
    struct archive_span list[] = {SPAN(0, 100, DAYS(1)), SPAN(5, HOURS(25), HOURS(26))};
    assert_int_equal(admitted(list, 2, 5, HOURS(25), HOURS(26)), LINE_ADMITTED);
    assert_int_equal(admitted(list, 2, 0, 0, HOURS(26)), LINE_WATCH);
    assert_int_equal(admitted(list, 2, 0, 0, HOURS(27)), LINE_ADMITTED);
    list[1].to_ms = HOURS(50);
    assert_int_equal(admitted(list, 2, 0, 0, HOURS(60)), LINE_REPLACED);
    list[0].to_ms = HOURS(49); /* both write, and a restart does not cost the original its place */
    assert_int_equal(admitted(list, 2, 0, 0, HOURS(50)), LINE_ADMITTED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_drill_that_ended_is_a_side_line),
        cmocka_unit_test(only_the_operator_knows_a_copy_that_outlasted_its_original),
        cmocka_unit_test(an_original_that_comes_back_does_not_displace_a_settled_successor),
        cmocka_unit_test(erases_count_from_the_line_and_from_unknown_successors),
        cmocka_unit_test(no_line_has_two_generations_at_once_and_each_can_be_chosen),
        cmocka_unit_test(the_main_line_is_production_and_no_drill),
        cmocka_unit_test(a_copy_waits_for_an_original_that_may_still_write),
        cmocka_unit_test(an_original_goes_on_unless_it_was_replaced)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
