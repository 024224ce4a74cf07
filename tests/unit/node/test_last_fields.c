/* The fields of a person's newest event, from the router's preparation to the shown profile. */
#include "machine_rig.h"

#include <prepare/prepare.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

struct order {
    msec_t ms;
    uint32_t stamp;       /* event_message.order */
    double amount;        /* 0: none */
    const char *category; /* NULL: none */
};

static struct schema_event *declared(struct world *w)
{
    const struct schema_event *e = schema_event_by_name(w->schema, bytes_of_str("order"));
    return &w->schema->events[e - w->schema->events];
}

static struct bytes prepared(struct world *w, struct order o)
{
    struct named_identity id = {bytes_of_str("openid"), bytes_of_str("someone")};
    struct named_value fields[] = {{.name = bytes_of_str("amount"),
                                    .type = o.amount > 0 ? VALUE_REAL : VALUE_NULL,
                                    .real = o.amount},
                                   {.name = bytes_of_str("category"),
                                    .type = o.category ? VALUE_TEXT : VALUE_NULL,
                                    .text = bytes_of_str(o.category ? o.category : "")}};
    struct event_message e = {.message_id = bytes_of_str("m"),
                              .ts = WORLD_NOW - 100 + o.ms,
                              .order = o.stamp,
                              .ids = &id,
                              .n_ids = 1,
                              .event = bytes_of_str("order"),
                              .fields = fields,
                              .n_fields = 2};
    struct prepare_rules rules = {.schema = w->schema, .is_strict = true, .now_ms = w->now};
    struct saga_ingest in;
    struct error err;
    uint32_t ignored;
    assert_int_equal(prepare_event(&e, &rules, &w->arena, &in, &ignored, &err), ERR_OK);
    return in.behaviour;
}

static void place(struct world *w, struct identity id, struct order o)
{
    struct command c = world_event(w, 0, w->next_message++, &id, 1, 0);
    c.behaviour = prepared(w, o);
    assert_int_equal(world_run(w, &c).status, REPLY_OK);
}

static void expect(struct world *w, struct identity id, const char *wanted)
{
    char text[200] = "";
    const struct profile_view *v = world_view(w, 0, id);
    if (!v || v->n_events != 1) {
        fail_msg("no orders are shown");
        return;
    }
    for (size_t i = 0, at = 0; i < v->events[0].n_last_fields; i++) {
        const struct named_value *f = &v->events[0].last_fields[i];
        at += (size_t)snprintf(text + at, sizeof text - at, "%.*s=", (int)f->name.len,
                               (const char *)f->name.data);
        if (f->type == VALUE_REAL)
            at += (size_t)snprintf(text + at, sizeof text - at, "%g;", f->real);
        else if (f->type == VALUE_TEXT)
            at += (size_t)snprintf(text + at, sizeof text - at, "%.*s;", (int)f->text.len,
                                   (const char *)f->text.data);
    }
    assert_string_equal(text, wanted);
}

/* Each beats all before it. */
static const struct {
    struct order order;
    const char *shown;
} RISING[] = {{{1, 0, 9.5, "tea"}, "amount=9.5;category=tea;"},
              {{2, 0, 0, NULL}, ""},
              {{2, 0, 0, "a"}, "category=a;"},
              {{2, 0, 0, "b"}, "category=b;"},
              {{2, 1, 7, "a"}, "amount=7;category=a;"},
              {{2, 2, 3, NULL}, "amount=3;"},
              {{2, 3, 0, NULL}, ""},
              {{2, MOMENTS_A_MS, 2, NULL}, "amount=2;"},
              {{3, 0, 1, NULL}, "amount=1;"}};
enum { N = sizeof RISING / sizeof *RISING };

static void test_the_newest_event_wins_whole_in_any_order(void **state)
{
    struct world *w = *state;
    for (unsigned i = 0; i < N * N; i++) {
        unsigned a = i / N, b = i % N;
        struct identity id = world_id(w, "openid", 0, i);
        place(w, id, RISING[a].order);
        place(w, id, RISING[b].order);
        expect(w, id, RISING[a > b ? a : b].shown);
    }
    world_check(w);
    world_replay(w);
}

static void test_an_unlink_undoes_a_merge(void **state)
{
    struct world *w = *state;
    for (unsigned i = 0; i < N * N; i++) {
        unsigned a = i / N, b = i % N;
        struct identity ids[] = {world_id(w, "openid", 0, i), world_id(w, "openid", 0, N * N + i)};
        struct identity phone = world_id(w, "phone", 0, i);
        place(w, ids[0], RISING[a].order);
        place(w, ids[1], RISING[b].order);
        one_id p = 0;
        for (size_t k = 0; k < 2; k++)
            p = world_apply(w, 0, w->next_message++, (struct identity[]){ids[k], phone}, 2, 0)
                    .profile;
        expect(w, ids[0], RISING[a > b ? a : b].shown);
        struct command unlink = {.type = COMMAND_UNLINK, .profile = p, .ids = ids, .n_ids = 2};
        assert_int_equal(world_run(w, &unlink).status, REPLY_PARTED);
        expect(w, ids[0], RISING[a].shown);
        expect(w, ids[1], RISING[b].shown);
    }
    world_check(w);
}

static void test_the_current_schema_decides_which_fields_are_shown(void **state)
{
    struct world *w = *state;
    struct schema_event *e = declared(w), whole = *e;
    struct identity id = world_id(w, "openid", 0, 1);
    place(w, id, RISING[0].order);
    e->n_fields = 1;
    expect(w, id, "amount=9.5;");
    *e = whole;
    e->fields[0].type = FIELD_ENUM;
    expect(w, id, "category=tea;");
    e->n_fields = 0;
    place(w, id, (struct order){.ms = 2, .stamp = 5});
    *e = whole;
    expect(w, id, "");
}

static void test_an_event_that_declares_no_fields_makes_no_fact(void **state)
{
    struct world *w = *state;
    struct behaviour b;
    struct buf text = {0};
    struct fact f;
    declared(w)->n_fields = 0;
    assert_true(behaviour_decode(prepared(w, (struct order){.stamp = 5}), &b));
    assert_false(behaviour_fields_fact(&b, &text, &f));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_newest_event_wins_whole_in_any_order),
        TEST(test_an_unlink_undoes_a_merge),
        TEST(test_the_current_schema_decides_which_fields_are_shown),
        TEST(test_an_event_that_declares_no_fields_makes_no_fact),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
