#include <base/rng.h>
#include <importer/waves.h>
#include <importer/window.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROWS = 400000 };

static struct schema_namespace namespaces[] = {{.name = "member", .limit = 1},
                                               {.name = "phone", .limit = 3}};
static const struct schema SCHEMA = {.namespaces = namespaces, .n_namespaces = 2};

struct sample {
    struct waves_row row;
    size_t person;
    bool is_spend;
    TAILQ_ENTRY(sample) link;
};

/* A file under way. A person's first row links a card and a phone; later ones have one of them. */
struct run {
    struct waves waves;
    struct sample samples[ROWS], *flying[WINDOW_FIRST];
    TAILQ_HEAD(, sample) open[ROWS]; /* by person */
    bool is_linked[ROWS];
    size_t n_read, n_open, n_flying, n_waited;
};

static struct run *open_run(void)
{
    struct run *r = calloc(1, sizeof *r);
    assert_non_null(r);
    assert_true(waves_open(&r->waves));
    waves_know_schema(&r->waves, &SCHEMA);
    for (size_t i = 0; i < ROWS; i++)
        TAILQ_INIT(&r->open[i]);
    return r;
}

static void close_run(struct run *r)
{
    waves_close(&r->waves);
    free(r);
}

static void send_row(struct run *r, struct sample *s)
{
    for (const struct sample *o = TAILQ_FIRST(&r->open[s->person]); o != s; o = TAILQ_NEXT(o, link))
        assert_false(o->is_spend || s->is_spend);
    r->flying[r->n_flying++] = s;
}

/* `names_both`: it does so even if they are linked. */
static void read_row(struct run *r, size_t person, bool is_spend, bool names_both)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%zu", person + 1);
    const struct oneid_identity ids[] = {{"member", oneid_str_of(text)},
                                         {"phone", oneid_str_of(text)}};
    const bool links = names_both || !r->is_linked[person];
    const struct oneid_event e = {
        .ids = ids + (links ? 0 : r->n_read % 2), .n_ids = links ? 2 : 1, .n_spends = is_spend};
    struct sample *s = &r->samples[r->n_read++];
    *s = (struct sample){.person = person, .is_spend = is_spend};
    r->is_linked[person] = true;
    r->n_open++;
    TAILQ_INSERT_TAIL(&r->open[person], s, link);
    if (waves_enter(&r->waves, &s->row, &e, s))
        send_row(r, s);
    else
        r->n_waited++;
}

static void answer(struct run *r, size_t i)
{
    struct sample *s = r->flying[i];
    r->flying[i] = r->flying[--r->n_flying];
    r->n_open--;
    TAILQ_REMOVE(&r->open[s->person], s, link);
    waves_leave(&r->waves, &s->row);
    while ((s = waves_take(&r->waves)))
        send_row(r, s);
    assert_true(r->n_flying > 0 || r->n_open == 0);
}

/* The last run has more identities than are remembered. */
static void test_no_row_passes_a_spend_of_its_person_or_is_passed_by_one(void **state)
{
    static const size_t ROWS_A_PERSON[] = {ROWS, 100, 2};
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        const size_t n_rows = i < 2 ? ROWS / 20 : ROWS;
        struct rng rng = rng_of_seed(i);
        struct run *r = open_run();
        while (r->n_read < n_rows || r->n_open > 0) {
            if (r->n_read < n_rows && r->n_open < WINDOW_FIRST / 4 &&
                (r->n_open == 0 || rng_below(&rng, 2)))
                read_row(r, r->n_read / ROWS_A_PERSON[i] + rng_below(&rng, 8),
                         rng_below(&rng, 5) == 0, i == 2);
            else
                answer(r, rng_below(&rng, r->n_flying));
        }
        assert_true(r->n_waited > n_rows / 10);
        assert_true(i < 2 || r->waves.least_mark > 0);
        close_run(r);
    }
}

/* Each round trip answers the rows that were in flight at its beginning. */
static size_t count_round_trips(size_t rows_a_person, bool has_spends)
{
    struct run *r = open_run();
    size_t n = 0;
    for (; r->n_read < ROWS / 4 || r->n_open > 0; n++) {
        while (r->n_read < ROWS / 4 && r->n_open < WINDOW_FIRST)
            read_row(r, r->n_read / rows_a_person, has_spends && r->n_read % 10 == 8, false);
        for (size_t i = r->n_flying; i-- > 0;)
            answer(r, i);
    }
    assert_true(has_spends || r->n_waited == 0);
    close_run(r);
    return n;
}

static void test_spends_of_different_people_share_their_round_trips(void **state)
{
    const size_t plain = count_round_trips(10, false);
    (void)state;
    assert_int_equal(plain, ROWS / 4 / WINDOW_FIRST + 1);
    assert_in_range(count_round_trips(1, true), plain, plain * 5 / 4);
    assert_in_range(count_round_trips(10, true), plain, plain * 7 / 4);
}

static bool enter(struct waves *w, struct waves_row *row, const char *ns, struct oneid_event e)
{
    const struct oneid_identity ids[] = {{ns, oneid_str_of("1")}, {"order", oneid_str_of(ns)}};
    e.ids = ids;
    e.n_ids = 2;
    return waves_enter(w, row, &e, row);
}

/* The card, the phone and the openid may be one person, although no row says so. */
static void test_spends_and_refunds_wait_for_rows_in_other_namespaces(void **state)
{
    const struct oneid_value refund = {.name = "refund"};
    const struct oneid_event earning = {0}, spend = {.n_spends = 1};
    struct waves_row rows[5], visit;
    struct waves w;
    (void)state;
    assert_true(waves_open(&w));
    assert_true(enter(&w, &rows[0], "member", earning));
    assert_false(enter(&w, &rows[1], "member", spend));
    assert_false(enter(&w, &rows[2], "member", earning));
    assert_false(enter(&w, &rows[3], "phone", spend));
    assert_false(
        enter(&w, &rows[4], "openid", (struct oneid_event){.fields = &refund, .n_fields = 1}));
    assert_true(enter(&w, &visit, "anon", earning));
    waves_leave(&w, &visit);
    for (size_t i = 0; i < 4; i++) {
        waves_leave(&w, &rows[i]);
        assert_ptr_equal(waves_take(&w), &rows[i + 1]);
        assert_null(waves_take(&w));
    }
    waves_close(&w);
}

/* Returns the wave of a spend under a second value, after an earning that waits. */
static uint64_t place_spend_of_other_value(const char *ns)
{
    const struct oneid_identity first = {ns, oneid_str_of("1")}, second = {ns, oneid_str_of("2")};
    const struct oneid_event events[] = {{.ids = &first, .n_ids = 1},
                                         {.ids = &first, .n_ids = 1, .n_spends = 1},
                                         {.ids = &first, .n_ids = 1},
                                         {.ids = &second, .n_ids = 1, .n_spends = 1}};
    struct waves_row rows[4];
    struct waves w;
    assert_true(waves_open(&w));
    waves_know_schema(&w, &SCHEMA);
    for (size_t i = 0; i < 4; i++)
        (void)waves_enter(&w, &rows[i], &events[i], &rows[i]);
    assert_int_equal(rows[2].wave, 2);
    waves_close(&w);
    return rows[3].wave;
}

static void test_a_spend_waits_for_another_phone_but_not_for_another_card(void **state)
{
    (void)state;
    assert_int_equal(place_spend_of_other_value("phone"), 3);
    assert_int_equal(place_spend_of_other_value("member"), 1);
}

static void test_few_orders_of_one_buyer_are_in_flight_together(void **state)
{
    static struct waves w;
    static struct waves_row rows[1000];
    const struct oneid_identity id = {.ns = "member", .value = oneid_str_of("M1")};
    const struct oneid_event order = {.name = "order", .ids = &id, .n_ids = 1};
    size_t n_sent = 0, n_left = 0;
    (void)state;
    assert_true(waves_open(&w));
    for (size_t i = 0; i < 1000; i++)
        n_sent += waves_enter(&w, &rows[i], &order, &rows[i]);
    while (n_left < 1000) {
        assert_in_range(n_sent - n_left, 1, WAVES_RUN);
        waves_leave(&w, &rows[n_left++]);
        for (void *next; (next = waves_take(&w));)
            assert_ptr_equal(next, &rows[n_sent++]);
    }
    waves_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_row_passes_a_spend_of_its_person_or_is_passed_by_one),
        cmocka_unit_test(test_few_orders_of_one_buyer_are_in_flight_together),
        cmocka_unit_test(test_spends_of_different_people_share_their_round_trips),
        cmocka_unit_test(test_a_spend_waits_for_another_phone_but_not_for_another_card),
        cmocka_unit_test(test_spends_and_refunds_wait_for_rows_in_other_namespaces),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
