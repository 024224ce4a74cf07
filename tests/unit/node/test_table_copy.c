/* A node's copy of the look-up tables, on real files. */
#include <base/rng.h>
#include <proto/table_rows.h>
#include <table_copy/query.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

enum { CHANGES = 300, KEYS = 40, TABLE = 7, COLUMN = 9, OWNER = 5 };

/* What shard 0 has numbered, from 1. */
static struct change {
    char key[8], value[16];
    bool is_removal;
} changes[CHANGES + 1];
static uint64_t digests[CHANGES + 1];
static char folders[2][32];
static size_t padding; /* bytes of an unknown field in each page */

static int setup(void **state)
{
    struct rng rng = rng_of_seed(1);
    const struct lookup *v = NULL;
    (void)state;
    padding = 0;
    digests[0] = lookup_digest(NULL);
    for (unsigned n = 1; n <= CHANGES; n++) {
        struct change *c = &changes[n];
        (void)snprintf(c->key, sizeof c->key, "k%u", (unsigned)rng_below(&rng, KEYS));
        (void)snprintf(c->value, sizeof c->value, "<value %u>", n);
        c->is_removal = rng_below(&rng, 5) == 0;
        struct lookup_draft *d = lookup_draft_open(v);
        struct lookup_put put = {COLUMN, CELL_TEXT, bytes_of_str(c->value), 0};
        if (c->is_removal)
            lookup_draft_remove(d, TABLE, bytes_of_str(c->key));
        else
            lookup_draft_put(d, TABLE, bytes_of_str(c->key), &put, 1);
        lookup_release(v);
        v = lookup_draft_seal(d, n);
        digests[n] = lookup_digest(v);
    }
    lookup_release(v);
    for (size_t i = 0; i < 2; i++) {
        (void)snprintf(folders[i], sizeof folders[i], "/tmp/oneid-copy-XXXXXX");
        assert_non_null(mkdtemp(folders[i]));
    }
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        for (enum copy_file f = 0; f < COPY_FILES; f++)
            (void)copy_disk_in_folder(folders[i]).cut(folders[i], f, 0);
        (void)rmdir(folders[i]);
    }
    return 0;
}

static struct table_copy *open_copy(size_t folder)
{
    return table_copy_open(copy_disk_in_folder(folders[folder]), OWNER);
}

/* Does a version from `oldest` on need the change? */
static bool is_kept(uint64_t n, uint64_t oldest)
{
    for (uint64_t later = n + 1; later <= oldest; later++) {
        if (strcmp(changes[later].key, changes[n].key) == 0)
            return false;
    }
    return n > oldest || !changes[n].is_removal;
}

static enum error_code give(struct table_copy *c, uint64_t from, uint64_t after, uint64_t oldest,
                            uint64_t newest)
{
    struct buf page = {0};
    struct error err;
    copy_page_put(&(struct copy_page){from, {oldest, after, newest, (msec_t)newest}}, &page);
    for (uint64_t n = from + 1; n <= after; n++) {
        Oneid__V1__TableCell cell = {GENERATED(table_cell), .column = COLUMN, .type = CELL_TEXT,
                                     .text = changes[n].value},
                             *cells = &cell;
        Oneid__V1__TableRow row = {GENERATED(table_row),
                                   .key = changes[n].key,
                                   .table = TABLE,
                                   .version = n,
                                   .removed = changes[n].is_removal,
                                   .cells = &cells,
                                   .n_cells = !changes[n].is_removal},
                            *rows = &row;
        Oneid__V1__TableChanges one = {GENERATED(table_changes), .n_rows = 1, .rows = &rows};
        if (is_kept(n, oldest))
            generated_pack(&one.base, &page);
    }
    if (padding > 0) {
        buf_put_varint(&page, 1000 << 3 | 2);
        buf_put_varint(&page, padding);
        memset(buf_reserve(&page, padding), 0, padding);
        page.len += padding;
    }
    enum error_code rc = table_copy_take(c, OWNER, buf_bytes(&page), &err);
    buf_free(&page);
    return rc;
}

static struct table_copy *filled(uint64_t newest)
{
    struct table_copy *c = open_copy(0);
    for (uint64_t n = 0; n < newest; n += 10)
        assert_int_equal(give(c, n, n + 10, 0, n + 10), ERR_OK);
    return c;
}

/* Downwards, so that none is made from the one before. */
static void assert_gives(struct table_copy *c, uint64_t least, uint64_t most)
{
    for (uint64_t n = most + 1; n-- > least;) {
        const struct lookup *v = table_copy_get(c, n);
        assert_non_null(v);
        assert_int_equal(lookup_version(v), n);
        assert_int_equal(lookup_digest(v), digests[n]);
        lookup_release(v);
    }
}

static bool file_has(enum copy_file f, const char *text)
{
    char found[16];
    struct copy_disk d = copy_disk_in_folder(folders[0]);
    for (uint64_t at = 0; d.read(d.ctx, f, at, found, strlen(text)) == 0; at++) {
        if (memcmp(found, text, strlen(text)) == 0)
            return true;
    }
    return false;
}

static void test_every_version_outlasts_a_restart(void **state)
{
    (void)state;
    table_copy_close(filled(100));
    struct table_copy *c = open_copy(0);
    assert_int_equal(table_copy_range(c).newest, 100);
    assert_int_equal(table_copy_range(c).clock_ms, 100);
    assert_gives(c, 0, 100);
    assert_int_equal(table_copy_ask(c, 101), COPY_AWAITS);
    assert_null(table_copy_get(c, 101));
    assert_int_equal(give(c, 101, 110, 0, 110), ERR_CONFLICT);
    assert_int_equal(give(c, 90, 100, 0, 110), ERR_CONFLICT);
    assert_int_equal(give(c, 95, 110, 0, 110), ERR_OK);
    assert_gives(c, 90, 110);
    table_copy_close(c);
    c = table_copy_open(copy_disk_in_folder(folders[0]), OWNER + 1);
    assert_int_equal(table_copy_range(c).after, 0);
    table_copy_close(c);
}

static void test_only_published_versions_are_announced(void **state)
{
    struct table_copy *c = open_copy(0);
    (void)state;
    assert_int_equal(give(c, 0, 10, 0, 15), ERR_OK);
    assert_int_equal(table_copy_range(c).newest, 0);
    assert_int_equal(give(c, 10, 20, 0, 40), ERR_OK); /* the sender is always ahead */
    assert_int_equal(table_copy_range(c).newest, 15);
    table_copy_close(c);
}

static void test_damage_shortens_the_range(void **state)
{
    struct table_copy *c = filled(100);
    struct copy_disk d = copy_disk_in_folder(folders[0]);
    (void)state;
    table_copy_close(c);
    c = open_copy(0);
    assert_int_equal(d.write(d.ctx, COPY_FILE_NOW, 2000, bytes_of_str("damage")), 0);
    assert_null(table_copy_get(c, 100));
    uint64_t left = table_copy_range(c).newest;
    assert_in_range(left, 10, 90);
    assert_int_equal(give(c, left, 100, 0, 100), ERR_OK);
    assert_gives(c, 0, 100);
    table_copy_close(c);
}

static void test_a_rewrite_drops_old_values_and_serves_the_rest(void **state)
{
    struct table_copy *c = filled(CHANGES), *other = open_copy(1);
    struct buf page = {0};
    struct error err;
    (void)state;
    assert_int_equal(table_copy_forget(c, 205, &err), ERR_OK);
    for (uint64_t n = 1; n <= CHANGES; n += 7)
        assert_int_equal(file_has(COPY_FILE_NOW, changes[n].value),
                         is_kept(n, 205) && !changes[n].is_removal);
    table_copy_close(c);
    c = open_copy(0);
    assert_int_equal(table_copy_ask(c, 204), COPY_HAS_PASSED);
    assert_gives(c, 205, CHANGES);
    for (; table_copy_serve(c, table_copy_range(other).after, &page); buf_reset(&page))
        assert_int_equal(table_copy_take(other, OWNER, buf_bytes(&page), &err), ERR_OK);
    assert_int_equal(table_copy_range(other).oldest, 205);
    assert_gives(other, 205, CHANGES);
    buf_free(&page);
    table_copy_close(c);
    table_copy_close(other);
}

static void test_a_node_that_was_away_keeps_its_versions(void **state)
{
    struct table_copy *c = filled(100);
    struct error err;
    (void)state;
    assert_int_equal(give(c, 100, 200, 150, 200), ERR_CONFLICT);
    assert_int_equal(give(c, 0, 120, 150, 200), ERR_OK);
    assert_int_equal(table_copy_ask(c, 120), COPY_AWAITS);
    assert_int_equal(give(c, 120, 200, 150, 200), ERR_OK);
    table_copy_close(c);
    c = open_copy(0);
    assert_gives(c, 150, 200);
    assert_gives(c, 0, 100);
    assert_int_equal(table_copy_ask(c, 120), COPY_HAS_PASSED);
    assert_int_equal(table_copy_forgets_from(c), 101);
    assert_int_equal(table_copy_forget(c, 101, &err), ERR_OK);
    assert_false(file_has(COPY_FILE_BEFORE, "<value"));
    table_copy_close(c);
}

static void test_versions_are_shared_until_nobody_needs_them(void **state)
{
    struct table_copy *c = filled(100);
    const struct lookup *used = table_copy_get(c, 15), *unused = table_copy_get(c, 25);
    (void)state;
    for (int i = 0; i < 10; i++)
        table_copy_tidy(c, &(uint64_t){15}, 1);
    const struct lookup *same = table_copy_get(c, 15), *other = table_copy_get(c, 25);
    assert_ptr_equal(same, used);
    assert_ptr_not_equal(other, unused);
    lookup_release(used);
    lookup_release(unused);
    lookup_release(same);
    lookup_release(other);
    table_copy_close(c);
}

static bool query_gets(struct table_copy *c, uint64_t version)
{
    bool is_refused;
    const struct lookup *v = table_copy_get_for_query(c, version, &is_refused);
    assert_int_equal(is_refused, v == NULL);
    if (v)
        assert_int_equal(lookup_digest(v), digests[version]);
    lookup_release(v);
    return !is_refused;
}

static void let_idle(struct table_copy *c)
{
    for (int i = 0; i < 10; i++)
        table_copy_tidy(c, &(uint64_t){140}, 1);
}

static void test_queries_hold_only_two_far_versions(void **state)
{
    (void)state;
    padding = 1 << 20;
    struct table_copy *c = filled(150);
    let_idle(c);
    assert_true(query_gets(c, 130) && query_gets(c, 120));
    assert_false(query_gets(c, 110));
    assert_false(query_gets(c, 121));
    assert_true(query_gets(c, 130) && query_gets(c, 145) && query_gets(c, 0));
    assert_gives(c, 100, 100); /* a shard is never refused */
    let_idle(c);
    assert_true(query_gets(c, 110));
    table_copy_close(c);
}

static void test_queries_get_all_versions_of_small_tables(void **state)
{
    struct table_copy *c = filled(150);
    (void)state;
    let_idle(c);
    for (uint64_t version = 150; version > 0; version--)
        assert_true(query_gets(c, version));
    table_copy_close(c);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_every_version_outlasts_a_restart),
        TEST(test_only_published_versions_are_announced),
        TEST(test_damage_shortens_the_range),
        TEST(test_a_rewrite_drops_old_values_and_serves_the_rest),
        TEST(test_a_node_that_was_away_keeps_its_versions),
        TEST(test_versions_are_shared_until_nobody_needs_them),
        TEST(test_queries_hold_only_two_far_versions),
        TEST(test_queries_get_all_versions_of_small_tables),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
