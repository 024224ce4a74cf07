/* Versions of the look-up tables, against plain arrays. */
#include <base/rng.h>
#include <lookup/draft.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { KEYS = 6000, COLUMNS = 3, VERSIONS = 6 };

static const struct schema_table TABLE = {.id = 7};
static const struct schema_column COLUMN[COLUMNS] = {{"name", 1, CELL_TEXT, &TABLE},
                                                     {"brand", 2, CELL_ENUM, &TABLE},
                                                     {"price", 3, CELL_NUMBER, &TABLE}};

struct model {
    bool is_row[KEYS];
    uint32_t cells[KEYS][COLUMNS]; /* 0: no value */
    const struct lookup *version;
};

struct text {
    char bytes[TABLE_TEXT_MAX + 1];
};

/* Some are as long as a text may be. */
static struct bytes text_of(uint32_t value, struct text *room)
{
    int width = value % 97 == 0 ? TABLE_TEXT_MAX : (int)(value % 40);
    (void)snprintf(room->bytes, sizeof room->bytes, "%*u", width, value);
    return bytes_of_str(room->bytes);
}

static struct bytes key_of(uint32_t key, char room[16])
{
    (void)snprintf(room, 16, "%u", key);
    return bytes_of_str(room);
}

/* It includes 0 and negative numbers. */
static int64_t number_of(uint32_t value)
{
    return (int64_t)value - 3;
}

static void write_row(struct lookup_draft *d, const struct model *m, uint32_t key)
{
    static struct text rooms[COLUMNS];
    struct lookup_put values[COLUMNS];
    char room[16];
    size_t n = 0;
    for (size_t c = 0; c < COLUMNS; c++) {
        if (m->cells[key][c])
            values[n++] = (struct lookup_put){COLUMN[c].id, COLUMN[c].type,
                                              text_of(m->cells[key][c], &rooms[c]),
                                              number_of(m->cells[key][c])};
    }
    if (m->is_row[key])
        lookup_draft_put(d, TABLE.id, key_of(key, room), values, n);
    else
        lookup_draft_remove(d, TABLE.id, key_of(key, room));
}

static void change(struct model *m, struct rng *r, uint64_t number)
{
    struct lookup_draft *d = lookup_draft_open(m->version);
    const uint64_t n = rng_below(r, 3) ? rng_below(r, 4) : rng_below(r, (uint64_t)2 * KEYS);
    const uint64_t removals = rng_below(r, 4);
    for (uint64_t i = 0; i < n; i++) {
        uint32_t key = (uint32_t)rng_below(r, KEYS);
        size_t c = rng_below(r, COLUMNS);
        m->is_row[key] = rng_below(r, 4) >= removals;
        m->cells[key][c] = (uint32_t)rng_below(r, c == 0 ? 1000 : 6);
        if (!m->is_row[key])
            memset(m->cells[key], 0, sizeof m->cells[key]);
        write_row(d, m, key);
    }
    m->version = lookup_draft_seal(d, number);
}

static void assert_reads_as(const struct model *m)
{
    static struct text text;
    uint32_t n_rows = 0;
    for (uint32_t key = 0; key < KEYS; key++) {
        char room[16];
        n_rows += m->is_row[key];
        for (size_t c = 0; c < COLUMNS; c++) {
            const struct lookup_cell cell = lookup_read(m->version, &COLUMN[c], key_of(key, room));
            assert_int_equal(cell.has_row, m->is_row[key]);
            assert_int_equal(cell.has_value, m->cells[key][c] != 0);
            if (cell.has_value && COLUMN[c].type == CELL_NUMBER)
                assert_int_equal(cell.number, number_of(m->cells[key][c]));
            else if (cell.has_value)
                assert_true(bytes_equal(cell.text, text_of(m->cells[key][c], &text)));
        }
    }
    assert_int_equal(lookup_n_rows(lookup_table(m->version, TABLE.id)), n_rows);
}

static bool note_key(void *ctx, struct bytes key)
{
    uint32_t number = 0;
    for (size_t i = 0; i < key.len; i++)
        number = 10 * number + (uint32_t)(key.data[i] - '0');
    ((bool *)ctx)[number] = true;
    return false;
}

static void assert_differences(const struct model *a, const struct model *b)
{
    const struct lookup_table *x = lookup_table(a->version, TABLE.id);
    const struct lookup_table *y = lookup_table(b->version, TABLE.id);
    for (size_t c = 0; c < COLUMNS; c++) {
        bool told[KEYS] = {0};
        assert_false(lookup_any_change(a->version, b->version, &COLUMN[c], note_key, told));
        for (uint32_t key = 0; key < KEYS; key++)
            assert_int_equal(told[key], a->cells[key][c] != b->cells[key][c]);
    }
    for (uint32_t row = 0; lookup_numbering(x) == lookup_numbering(y) && row < lookup_places(x);
         row++)
        assert_int_equal(lookup_place(y, lookup_key(x, row)), row);
}

static uint64_t digest_from_scratch(const struct model *m)
{
    struct lookup_draft *d = lookup_draft_open(NULL);
    for (uint32_t key = KEYS; key-- > 0;)
        write_row(d, m, key);
    const struct lookup *v = lookup_draft_seal(d, 1);
    uint64_t digest = lookup_digest(v);
    lookup_release(v);
    return digest;
}

static void test_a_version_stays_as_it_was_sealed(void **state)
{
    static struct model all[VERSIONS];
    struct rng r = rng_of_seed(1);
    size_t n_renumbered = 0;
    (void)state;
    for (uint64_t number = 1; number <= 80; number++) {
        struct model *m = &all[number % VERSIONS], *before = &all[(number - 1) % VERSIONS];
        assert_reads_as(m);
        lookup_release(m->version);
        *m = *before;
        change(m, &r, number);
        assert_int_equal(lookup_version(m->version), number);
        assert_differences(before, m);
        assert_int_equal(lookup_digest(m->version), digest_from_scratch(m));
        n_renumbered += lookup_numbering(lookup_table(m->version, TABLE.id)) !=
                        lookup_numbering(lookup_table(before->version, TABLE.id));
    }
    assert_true(n_renumbered > 1);
    for (size_t i = 0; i < VERSIONS; i++)
        lookup_release(all[i].version);
}

static void test_rewritten_texts_do_not_pile_up(void **state)
{
    static struct text text;
    struct lookup_draft *d = lookup_draft_open(NULL);
    (void)state;
    for (uint32_t i = 1; i < 2000; i++) {
        const struct lookup_put name = {COLUMN[0].id, CELL_TEXT, text_of(97 * i, &text), 0};
        lookup_draft_put(d, TABLE.id, bytes_of_str("N1"), &name, 1);
    }
    const struct lookup *v = lookup_draft_seal(d, 1);
    assert_in_range(lookup_bytes(v), 1, 1 << 20);
    lookup_release(v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_version_stays_as_it_was_sealed),
                                       cmocka_unit_test(test_rewritten_texts_do_not_pile_up)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
