/* Steps and assertions of the stories about repeated erases. */
#ifndef TESTS_ERASED_STEPS_H
#define TESTS_ERASED_STEPS_H

#include "erased_rig.h"

#include <oneid/v1/cluster.pb-c.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define TEST(name) cmocka_unit_test_setup_teardown(name, erased_setup, erased_teardown)
#define TEST_OF_RULES_19(name)                                                                     \
    cmocka_unit_test_setup_teardown(name, erased_setup_19, erased_teardown)
#define assert_sends(w, code_, ...) assert_int_equal(send_event(w, __VA_ARGS__).code, code_)

static inline int records_setup_19(void **state)
{
    return records_setup_with(state, 19);
}

static inline int erased_setup_19(void **state)
{
    return erased_setup_by(state, records_setup_19);
}

static inline const Oneid__V1__Receipt *receipt_of(struct world *w, one_id id)
{
    struct error err;
    struct command c = {.type = COMMAND_GET, .profile = id, .aspect = ASPECT_RECEIPT};
    struct reply r = world_run(w, &c);
    assert_int_equal(r.status, REPLY_ERASED);
    return receipt_decode(r.content, &w->arena, &err);
}

/* An event of the person that never arrived before. */
static inline enum error_code send_at(struct world *w, unsigned person, msec_t ts)
{
    struct identity id = id_of(w, person);
    struct command c = world_event(w, 0, 500 + w->next_message++, &id, 1, 0);
    c.ts = ts;
    return world_run(w, &c).status == REPLY_OK ? ERR_OK : ERR_ERASED;
}

static inline void assert_report(const struct restored *r, size_t i, enum erased_outcome outcome,
                                 one_id person, one_id profile)
{
    assert_true(i < r->n_reports);
    assert_int_equal(r->reports[i].outcome, outcome);
    assert_int_equal(r->reports[i].person, person);
    assert_int_equal(r->reports[i].profile, profile);
}

static inline struct restored *restore_by(struct world *w, msec_t cut, struct world *later,
                                          unsigned absent)
{
    struct erased *e = erased_new();
    collect(e, later, absent, cut);
    return restore_with(w, cut, e);
}

static inline void link_by_hand(struct world *w, const struct identity pair[2],
                                enum mandate mandate)
{
    struct saga_ingest in = {.ids = pair,
                             .n_ids = 2,
                             .n_bridging = 2,
                             .message_id = bytes_of_str("link"),
                             .ts = w->now,
                             .mandate = mandate};
    struct saga_start start = {.kind = SAGA_INGEST, .deadline_ms = 1000, .in.ingest = in};
    assert_int_equal(run_saga(w, &start).code, ERR_OK);
    assert_int_equal(holder_of(w, pair[0]), holder_of(w, pair[1]));
}

#endif
