#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <base/hash.h>
#include <cluster/schema.h>

#include <stdio.h>
#include <string.h>

enum { MANY = 300 };

/* A schema with MANY of each kind, in an order that is not that of their ids. */
struct made {
    struct schema schema;
    struct arena arena;
    char names[MANY][16];
    struct schema_namespace namespaces[MANY];
    struct schema_trait traits[MANY];
    struct schema_event events[MANY];
};

static int setup(void **state)
{
    static struct made m;
    memset(&m, 0, sizeof m);
    for (size_t i = 0; i < MANY; i++) {
        (void)snprintf(m.names[i], sizeof m.names[i], "name_%zu", i);
        struct bytes name = bytes_of_str(m.names[i]);
        m.namespaces[i].name = m.traits[i].name = m.events[i].name = m.names[i];
        m.namespaces[i].id = name_id_of(NAME_NAMESPACE, name);
        m.traits[i].id = name_id_of(NAME_TRAIT, name);
        m.events[i].id = name_id_of(NAME_EVENT, name);
    }
    m.schema = (struct schema){.namespaces = m.namespaces,
                               .n_namespaces = MANY,
                               .traits = m.traits,
                               .n_traits = MANY,
                               .events = m.events,
                               .n_events = MANY};
    *state = &m;
    return 0;
}

static int teardown(void **state)
{
    struct made *m = *state;
    arena_close(&m->arena);
    return 0;
}

static void expect_all_found(const struct made *m)
{
    const struct schema *s = &m->schema;
    for (size_t i = 0; i < MANY; i++) {
        struct bytes name = bytes_of_str(m->names[i]);
        assert_ptr_equal(schema_namespace_by_name(s, name), &m->namespaces[i]);
        assert_ptr_equal(schema_namespace_by_id(s, m->namespaces[i].id), &m->namespaces[i]);
        assert_ptr_equal(schema_trait_by_name(s, name), &m->traits[i]);
        assert_ptr_equal(schema_trait_by_id(s, m->traits[i].id), &m->traits[i]);
        assert_ptr_equal(schema_event_by_name(s, name), &m->events[i]);
        assert_ptr_equal(schema_event_by_id(s, m->events[i].id), &m->events[i]);
    }
}

static void expect_none_found(const struct schema *s, struct bytes name)
{
    assert_null(schema_namespace_by_name(s, name));
    assert_null(schema_trait_by_name(s, name));
    assert_null(schema_event_by_name(s, name));
    assert_null(schema_namespace_by_id(s, 0));
    assert_null(schema_trait_by_id(s, 0));
    assert_null(schema_event_by_id(s, UINT32_MAX));
}

static void test_schema_finds_all_with_and_without_tables(void **state)
{
    struct made *m = *state;
    expect_all_found(m);
    assert_true(schema_seal(&m->schema, &m->arena));
    expect_all_found(m);
}

static void test_schema_finds_nothing_else(void **state)
{
    struct made *m = *state;
    struct schema empty = {0};
    expect_none_found(&m->schema, bytes_of_str("name_300"));
    expect_none_found(&empty, bytes_of_str("name_1"));
    assert_true(schema_seal(&m->schema, &m->arena));
    assert_true(schema_seal(&empty, &m->arena));
    expect_none_found(&m->schema, bytes_of_str("name_300"));
    expect_none_found(&m->schema, bytes_of_str("NAME_1"));
    expect_none_found(&m->schema, bytes_of_str(""));
    expect_none_found(&m->schema, bytes_of(NULL, 0));
    expect_none_found(&empty, bytes_of_str("name_1"));
}

/* n262704 and n291528 have the same name_id as traits; only one of them is declared. */
static void test_schema_does_not_take_a_hash_for_a_name(void **state)
{
    (void)state;
    struct bytes declared = bytes_of_str("n262704"), other = bytes_of_str("n291528");
    struct schema_trait t = {.name = "n262704", .id = name_id_of(NAME_TRAIT, declared)};
    struct schema s = {.traits = &t, .n_traits = 1};
    assert_int_equal(name_id_of(NAME_TRAIT, other), t.id);
    assert_ptr_equal(schema_trait_by_name(&s, declared), &t);
    assert_null(schema_trait_by_name(&s, other));
}

static void test_schema_seal_needs_memory(void **state)
{
    struct made *m = *state;
    struct arena small;
    arena_init(&small, 64);
    assert_false(schema_seal(&m->schema, &small));
    arena_close(&small);
}

static void test_schema_finds_fields_by_name(void **state)
{
    (void)state;
    struct schema_event e = {.fields = {{.name = "amount"}, {.name = "kind"}}, .n_fields = 2};
    assert_ptr_equal(schema_field_by_name(&e, bytes_of_str("amount")), &e.fields[0]);
    assert_ptr_equal(schema_field_by_name(&e, bytes_of_str("kind")), &e.fields[1]);
    assert_null(schema_field_by_name(&e, bytes_of_str("kin")));
    assert_null(schema_field_by_name(&e, bytes_of_str("")));
}

/* Stored data depends on these numbers. */
static void test_name_id_is_the_hash_of_kind_and_name(void **state)
{
    (void)state;
    assert_int_equal(name_id_of(NAME_TRAIT, bytes_of_str("city")),
                     (name_id)hash64(bytes_of_str("\x02"
                                                  "city")));
    assert_int_equal(name_id_of(NAME_TRAIT, bytes_of_str("city")), 2939103866U);
    for (int a = NAME_NAMESPACE; a <= NAME_LEVEL; a++) {
        for (int b = a + 1; b <= NAME_LEVEL; b++)
            assert_true(name_id_of((enum name_kind)a, bytes_of_str("city")) !=
                        name_id_of((enum name_kind)b, bytes_of_str("city")));
    }
}

static void test_name_id_takes_names_of_any_length(void **state)
{
    (void)state;
    char name[100];
    memset(name, 'n', sizeof name);
    assert_true(name_id_of(NAME_TRAIT, bytes_of(name, 64)) !=
                name_id_of(NAME_TRAIT, bytes_of(name, 63)));
    assert_int_equal(name_id_of(NAME_TRAIT, bytes_of(name, 100)),
                     name_id_of(NAME_TRAIT, bytes_of(name, 64)));
    assert_true(name_id_of(NAME_TRAIT, bytes_of(NULL, 0)) != 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_schema_finds_all_with_and_without_tables, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_schema_finds_nothing_else, setup, teardown),
        cmocka_unit_test(test_schema_does_not_take_a_hash_for_a_name),
        cmocka_unit_test_setup_teardown(test_schema_seal_needs_memory, setup, teardown),
        cmocka_unit_test(test_schema_finds_fields_by_name),
        cmocka_unit_test(test_name_id_is_the_hash_of_kind_and_name),
        cmocka_unit_test(test_name_id_takes_names_of_any_length),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
