/* Random histories, restored at a random time. Each event leaves a mark of its own, so the state at
 * the history's end says which data was erased. ONEID_SIM_FIRST and ONEID_SIM_SEEDS choose others,
 * and ONEID_SIM_TRACE=1 prints them. */
#include "erased_rig.h"

#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { STEPS = 70, PEOPLE = 24, MAILS = 8, SEEDS = 12 };

struct event {
    char text[200], mark[16];
    bool has_counted;
};

struct history {
    struct world *w;
    struct rng rng;
    uint64_t seed;
    struct event events[STEPS];
    size_t n_events;
    msec_t began;
    unsigned person; /* the last one chosen */
};

static size_t seen[ERASED_UNBARRED + 1], n_resent;

static uint64_t setting(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name); /* NOLINT(concurrency-mt-unsafe): nobody changes it */
    return text ? strtoull(text, NULL, 10) : otherwise;
}

static unsigned below(struct history *h, uint64_t n)
{
    return (unsigned)rng_below(&h->rng, n);
}

/* Often the last one again, so that changes build on each other. */
static unsigned any_person(struct history *h)
{
    if (h->person == 0 || below(h, 5) < 3)
        h->person = 1 + below(h, PEOPLE);
    return h->person;
}

static struct identity any_identity(struct history *h)
{
    char value[16];
    (void)snprintf(value, sizeof value, "box-%u", below(h, MAILS));
    return below(h, 4) == 0 ? mail(h->w, value) : id_of(h->w, any_person(h));
}

/* Neighbours link, so that people stay small. */
static void add_event(struct history *h)
{
    struct event *e = &h->events[h->n_events++];
    unsigned person = any_person(h), kind = below(h, 10);
    char who_text[40], mark[16], order[60] = "";
    if (kind < 4)
        (void)snprintf(who_text, sizeof who_text, "%u", person);
    else if (kind < 7)
        (void)snprintf(who_text, sizeof who_text, "%u %u", person,
                       1 + (person + below(h, 3)) % PEOPLE);
    else if (kind < 9)
        (void)snprintf(who_text, sizeof who_text, "%u mail=box-%u", person, below(h, MAILS));
    else
        (void)snprintf(who_text, sizeof who_text, "mail=box-%u", below(h, MAILS));
    (void)snprintf(mark, sizeof mark, "mark-%03zu", h->n_events);
    memcpy(e->mark, mark, sizeof mark);
    if (below(h, 3) == 0)
        (void)snprintf(order, sizeof order, " | order_no=n%zu amount=5", h->n_events);
    (void)snprintf(e->text, sizeof e->text, "%s id=m%zu likes=%s points=3%s%s", who_text,
                   h->n_events, mark, below(h, 4) == 0 ? " ago=1" : "", order);
    (void)send_event(h->w, "%s", e->text);
    e->has_counted = has_text(h->w, e->mark);
    if (setting("ONEID_SIM_TRACE", 0))
        print_message("%lld %s: %d\n", (long long)(h->w->now - h->began), e->text, e->has_counted);
}

static void add_change(struct history *h, enum command_type type)
{
    struct identity ids[2] = {any_identity(h)};
    struct command c = {.type = type, .forever = below(h, 4) == 0};
    ids[1] = ids[0];
    for (int i = 0; i < 20 && type == COMMAND_UNLINK; i++) {
        if (holder_of(h->w, ids[0]) != holder_of(h->w, ids[1]) || identity_equal(ids[0], ids[1]))
            ids[1] = any_identity(h);
    }
    c.ids = ids;
    c.n_ids = type == COMMAND_UNLINK ? 2 : type == COMMAND_FREE;
    bool is_done = change(h->w, c, ids[0]);
    if (is_done && setting("ONEID_SIM_TRACE", 0))
        print_message("%lld %s %.*s %.*s\n", (long long)(h->w->now - h->began),
                      command_type_name(type), (int)ids[0].value.len,
                      (const char *)ids[0].value.data, (int)ids[1].value.len,
                      (const char *)ids[1].value.data);
}

static void play(struct history *h)
{
    h->began = h->w->now;
    for (unsigned step = 0; step < STEPS; step++) {
        unsigned kind = step < STEPS / 4 ? 0 : below(h, 20);
        if (kind < 13)
            add_event(h);
        else
            add_change(h, kind < 16 ? COMMAND_UNLINK : kind < 18 ? COMMAND_ERASE : COMMAND_FREE);
    }
}

static msec_t time_between(struct history *h, msec_t from, msec_t to)
{
    return from + below(h, (uint64_t)(to - from) + 1);
}

static void check_marks(struct history *h, msec_t at_ms, const struct restored *r, const char *how)
{
    struct world *cut = copy_at(h->w, at_ms);
    for (const struct event *e = h->events; e < h->events + h->n_events; e++) {
        bool is_due = has_text(cut, e->mark) && has_text(h->w, e->mark);
        if (has_text(r->w, e->mark) != is_due)
            fail_msg("seed %llu, %s, at %lld: %s is %s", (unsigned long long)h->seed, how,
                     (long long)(at_ms - h->began), e->mark, is_due ? "lost" : "revived");
    }
}

/* The operator must act first if an identity has another holder. */
static void check_resending(struct history *h, const struct restored *r, const char *how)
{
    if (count_reports(r, ERASED_HELD) > 0)
        return;
    n_resent++;
    for (const struct event *e = h->events; e < h->events + h->n_events; e++)
        (void)send_event(r->w, "%s", e->text);
    for (const struct event *e = h->events; e < h->events + h->n_events; e++) {
        if (e->has_counted && !has_text(h->w, e->mark) && has_text(r->w, e->mark))
            fail_msg("seed %llu, %s: %s came back", (unsigned long long)h->seed, how, e->mark);
    }
    world_check(r->w);
}

static void check_restores(struct history *h)
{
    struct world *w = h->w;
    msec_t at_ms = time_between(h, h->began, w->now), before_ms = time_between(h, h->began, at_ms);
    msec_t any_ms = time_between(h, h->began, w->now);
    struct restored *r = restore(w, at_ms);
    check_marks(h, at_ms, r, "first");
    assert_int_equal(count_reports(r, ERASED_UNBARRED), 0);
    for (size_t i = 0; i < r->n_reports; i++)
        seen[r->reports[i].outcome]++;

    struct erased *e = erased_new();
    collect(e, r->w, WORLD_SHARDS, before_ms);
    struct restored *second = restore_with(w, before_ms, e);
    check_marks(h, before_ms, second, "by the next generation");

    e = erased_new();
    collect(e, w, WORLD_SHARDS, any_ms);
    collect(e, r->w, WORLD_SHARDS, any_ms);
    check_marks(h, any_ms, restore_with(w, any_ms, e), "by both generations");

    if (count_reports(r, ERASED_HELD) == 0)
        check_resending(h, second, "by the next generation");
    check_resending(h, r, "first");
}

/* Nothing tells what such a state should give, but the result must be sound. */
static void check_ragged(struct history *h)
{
    msec_t at_ms = time_between(h, h->began, h->w->now), ends[WORLD_SHARDS];
    struct erased *e = erased_new();
    for (unsigned i = 0; i < WORLD_SHARDS; i++)
        ends[i] = time_between(h, at_ms, h->w->now);
    struct world *later = copy_ragged(h->w, ends);
    collect(e, later, below(h, WORLD_SHARDS + 3), at_ms);
    (void)restore_with(h->w, at_ms, e);
    enum error_code rc = settle(later);
    assert_true(rc == ERR_OK || rc == ERR_CONFLICT);
}

static void test_restores_keep_exactly_what_was_not_erased(void **unused)
{
    (void)unused;
    uint64_t first = setting("ONEID_SIM_FIRST", 1), n = setting("ONEID_SIM_SEEDS", SEEDS);
    for (uint64_t seed = first; seed < first + n; seed++) {
        void *state;
        assert_int_equal(erased_setup(&state), 0);
        struct history h = {.w = state, .rng = rng_of_seed(seed), .seed = seed};
        play(&h);
        check_restores(&h);
        check_ragged(&h);
        assert_int_equal(erased_teardown(&state), 0);
    }
    for (size_t i = 0; i < ERASED_UNBARRED && n >= SEEDS; i++)
        assert_true(seen[i] > 0);
    assert_true(n < SEEDS || n_resent > n / 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_restores_keep_exactly_what_was_not_erased),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
