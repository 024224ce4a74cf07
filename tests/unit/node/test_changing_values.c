/* Elements that leave sets, current identities, and stray spaces. */
#include "records_rig.h"

#include <base/rng.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static const struct named_value *set_of(struct world *w, unsigned person)
{
    const struct profile_view *v = world_view(w, 0, id_of(w, person));
    for (size_t i = 0; i < v->n_traits; i++) {
        if (v->traits[i].type == VALUE_LIST)
            return &v->traits[i];
    }
    return NULL;
}

static const char *likes(struct world *w, unsigned person)
{
    static char text[64];
    const struct named_value *set = set_of(w, person);
    size_t n = 0;
    for (size_t i = 0; set && i < set->n_list; i++)
        n += (size_t)snprintf(text + n, sizeof text - n, "%.*s", (int)set->list[i].len,
                              (const char *)set->list[i].data);
    text[n] = '\0';
    return text;
}

static char current_mail(struct world *w, unsigned person)
{
    const struct profile_view *v = world_view(w, 0, id_of(w, person));
    return v->n_current ? (char)v->current->value.data[0] : '-';
}

static void test_elements_leave_also_those_of_earlier_rules(void **state)
{
    struct world *w = *state;
    records_rules = 8;
    SEND("1 id=a ago=9 likes=a~b~c");
    SEND("1 id=b ago=8 likes=d");
    assert_string_equal(likes(w, 1), "abcd");
    records_rules = 9;
    SEND("1 id=c ago=7 -likes=a likes=e");
    SEND("1 id=late ago=20 -likes=b likes=a");
    assert_string_equal(likes(w, 1), "bcde");
    assert_int_equal(count(w, "likes = \"a\""), 0);
    SEND("2 id=d ago=5 !likes=c~f");
    SEND("1 2 id=link");
    assert_string_equal(likes(w, 1), "cf");
    world_check(w);
    unlink_people(w, 1, 2);
    assert_string_equal(likes(w, 1), "bcde");
    SEND("1 id=e !likes=");
    assert_null(set_of(w, 1));
    assert_int_equal(count(w, "exists(likes)"), 1);
    world_check(w);
}

static void test_a_set_follows_the_times_of_its_changes(void **state)
{
    enum { STEPS = 12 };
    static const char *const WAYS[] = {"", "", "-", "!"};
    struct world *w = *state;
    for (unsigned person = 1; person <= 60; person++) {
        struct rng rng = rng_of_seed(person);
        unsigned ways[STEPS], letters[STEPS], has = 0;
        char wanted[8] = {0};
        for (int i = 0; i < STEPS; i++) {
            ways[i] = (unsigned)rng_below(&rng, 4);
            letters[i] = (unsigned)rng_below(&rng, 5);
            has = ways[i] == 2 ? has & ~(1U << letters[i])
                               : (ways[i] == 3 ? 0 : has) | 1U << letters[i];
        }
        for (unsigned k = 0, i = person % STEPS; k < STEPS; k++, i = (i + 5) % STEPS)
            SEND("%u id=m%u ago=%u %slikes=%c", person + 100 * (i % 2), i, STEPS - i, WAYS[ways[i]],
                 'a' + letters[i]);
        SEND("%u %u id=link", person, person + 100);
        for (unsigned i = 0, n = 0; i < 5; i++) {
            if (has >> i & 1)
                wanted[n++] = (char)('a' + i);
        }
        assert_string_equal(likes(w, person), wanted);
    }
    world_check(w);
}

static void test_a_set_that_is_replaced_never_fills_up(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 330; i++) {
        struct saga_answer a = send_event(w, "1 id=m%d !likes=stays~a%d~b%d~c%d~d%d~e%d~f%d~g%d", i,
                                          i, i, i, i, i, i, i);
        assert_int_equal(a.n_refused, 0);
    }
    assert_int_equal(set_of(w, 1)->n_list, 8);
    assert_int_equal(count(w, "likes = \"stays\" and likes = \"g329\""), 1);
    world_check(w);
}

static void test_an_identity_that_returns_is_current_again(void **state)
{
    struct world *w = *state;
    SEND("1 id=a ago=9 !mail=a");
    SEND("1 id=b ago=8 mail=b");
    assert_int_equal(current_mail(w, 1), 'a');
    SEND("1 id=c ago=7 !mail=c");
    SEND("1 id=list ago=6 mail=a");
    assert_int_equal(current_mail(w, 1), 'c');
    SEND("1 id=back ago=5 !mail=a");
    SEND("1 id=late ago=6 !mail=b");
    assert_int_equal(current_mail(w, 1), 'a');
    SEND("1 id=d ago=4 !mail=d");
    struct identity mail = {name_id_of(NAME_NAMESPACE, bytes_of_str("mail")), bytes_of_str("c")};
    assert_null(world_view(w, 0, mail));
    SEND("1 id=none ago=3 !mail=");
    assert_int_equal(current_mail(w, 1), '-');
    SEND("1 id=again !mail=b");
    assert_int_equal(current_mail(w, 1), 'b');
    world_check(w);
}

static void test_long_elements_that_have_left_do_not_prevent_a_merge(void **state)
{
    struct world *w = *state;
    SEND("1 id=old city=a likes=stays");
    SEND("2 id=other city=b likes=x%0100d", 0);
    for (int i = 0; i < 150; i++)
        SEND("1 id=m%d !likes=stays~a%0999d~b%0999d~c%0999d~d%0999d~e%0999d~f%0999d~g%0999d", i, i,
             i, i, i, i, i, i);
    assert_int_equal(send_event(w, "2 1 id=link").n_refused, 0);
    assert_int_equal(set_of(w, 2)->n_list, 8);
    world_check(w);
}

static void test_a_person_with_many_orders_has_a_current_identity_after_none(void **state)
{
    struct world *w = *state;
    SEND("1 id=none ago=9 !mail=");
    for (unsigned order = 2; order < 100; order++)
        SEND("1 %u id=m%u ago=8", order, order);
    SEND("1 id=list ago=7 mail=a");
    assert_int_equal(current_mail(w, 1), 'a');
}

static void test_stray_spaces_make_no_second_value(void **state)
{
    struct world *w = *state;
    SEND("1 id=a city=温州 likes=❤️ | category=\ttoys amount=1");
    SEND("2 id=a city=\u3000温州\u200B likes=❤️\u00A0 | category=toys\u3000 amount=1");
    assert_int_equal(count(w, "city = \"温州\" and likes = \"❤️\" and "
                              "count(order where category = \"toys\", 9d) = 1"),
                     2);
    SEND("3 id=a city=\u3000");
    assert_int_equal(records_ignored, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, records_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_elements_leave_also_those_of_earlier_rules),
        TEST(test_a_set_follows_the_times_of_its_changes),
        TEST(test_a_set_that_is_replaced_never_fills_up),
        TEST(test_an_identity_that_returns_is_current_again),
        TEST(test_long_elements_that_have_left_do_not_prevent_a_merge),
        TEST(test_a_person_with_many_orders_has_a_current_identity_after_none),
        TEST(test_stray_spaces_make_no_second_value),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
