/* The rows of look-up tables in the router: their texts, and the permissions. */
#include "proto/grant_rig.h"

#include <base/arena_must.h>
#include <permit/permit.h>
#include <prepare/table_cells.h>

static const char YAML[] =
    "cluster: test\ndata: ./data\nshards: 1\nreplicas: 1\nsecurity: none\ntimezone: UTC\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "identities: [{name: member, limit: 1}]\n"
    "traits: [{name: store, type: enum}]\n"
    "tables: {shops: {for: [store], place: [lat, lon], columns: {region: enum, lat: number, lon: "
    "number, rent: number, opened: date, note: text, near: list}}}\n";

static struct arena arena;
static Oneid__V1__TableCell cell;
static Oneid__V1__TableRow row;

static int open_schema(void **state)
{
    (void)state;
    if (cluster_config_parse("test.yml", B(YAML), &config, &err) != ERR_OK)
        fail_msg("%s", err.msg);
    return 0;
}

static int close_schema(void **state)
{
    arena_close(&arena);
    return grant_rig_close(state);
}

static char *text_of(const char *text)
{
    return memcpy(arena_must(&arena, strlen(text) + 1), text, strlen(text) + 1);
}

static struct table_access access_of(const char *terms)
{
    return (struct table_access){&config->schema, grant_of(terms), config->schema.tables, &arena,
                                 0};
}

/* `column` NULL: deletes the row. Returns the error's text. */
static const char *written(const char *terms, const char *key, const char *column, const char *text)
{
    static Oneid__V1__TableCell *cells = &cell;
    Oneid__V1__TableRow *rows = &row;
    cell = (Oneid__V1__TableCell){GENERATED(table_cell), .name = text_of(column ? column : ""),
                                  .text = text_of(text)};
    row = (Oneid__V1__TableRow){GENERATED(table_row), .key = text_of(key), .cells = &cells,
                                .n_cells = column != NULL, .removed = !column};
    Oneid__V1__TableWrite w = {GENERATED(table_write), .rows = &rows, .n_rows = 1};
    const struct table_access a = access_of(terms);
    return prepare_table_write(&a, &w, &err) == ERR_OK ? "" : err.msg;
}
#define SET(column, text) written("", "s1", column, text)

static void test_texts_are_read_by_the_columns_type(void **state)
{
    (void)state;
    assert_string_equal(written("", " s1\xe2\x80\x8b", "region", "\xe3\x80\x80华东 "), "");
    assert_string_equal(row.key, "s1");
    assert_string_equal(cell.text, "华东");
    assert_true(table_cell_is_valid(&cell));
    assert_string_equal(SET("rent", " 1,299.5"), "");
    assert_int_equal(cell.number, 1299500000);
    assert_string_equal(SET("opened", "1970-01-03"), "");
    assert_true(cell.number == 2 && cell.type == CELL_DATE);
    assert_string_equal(SET("lon", "-180"), "");
    assert_string_equal(SET("rent", " "), "");
    assert_true(cell.clears);
}

static void test_a_mistake_names_its_row_and_column(void **state)
{
    (void)state;
    char wide[TABLE_KEY_MAX + 2] = "";
    memset(wide, 'x', TABLE_KEY_MAX + 1);
    assert_string_equal(SET("opened", "2027-02-30"),
                        "row 1: column 'opened': expected a date such as 2027-01-31");
    assert_non_null(strstr(SET("rent", "12元"), "column 'rent': expected a number"));
    assert_non_null(strstr(SET("lat", "121.47"), "within ±90"));
    assert_non_null(strstr(SET("note", "\xff"), "UTF-8"));
    assert_non_null(strstr(SET("near", "s2"), "a list"));
    assert_string_equal(SET("size", "1"), "row 1: the table 'shops' has no column 'size'");
    assert_string_equal(written("", " ", "note", "x"), "row 1: a key is empty");
    assert_string_equal(SET("note", wide), "");
    assert_non_null(strstr(SET("name", wide), "more than 256 bytes"));
    assert_non_null(strstr(written("", wide, "note", "x"), "a key: the text has more than 256"));
    assert_int_equal(err.code, ERR_TOO_LARGE);
}

static void test_a_key_writes_only_its_columns(void **state)
{
    (void)state;
    assert_string_equal(written("write=table:shops.rent", "s1", "rent", "1"), "");
    assert_non_null(strstr(written("write=table:shops.rent", "s1", "region", "a"), "shops.region"));
    assert_non_null(strstr(written("write=table:shops.rent", "s1", NULL, ""), "may not write"));
    assert_string_equal(written("write=table:shops", "s1", NULL, ""), "");
    assert_non_null(strstr(written("mask=table:shops.rent", "s1", "rent", "1"), "may not write"));
    assert_non_null(strstr(written("write=member", "s1", "rent", "1"), "may write no column"));
    assert_non_null(strstr(written("fields=store", "s1", "rent", "1"), "may write no column"));
    assert_int_equal(err.code, ERR_DENIED);
    assert_int_equal(grant_check(grant_of("mask=table:shops.rant"), &config->schema, &err),
                     ERR_DENIED);
    assert_int_equal(grant_check(grant_of("mask=table:shop"), &config->schema, &err), ERR_DENIED);
}

static void test_a_scope_reads_and_never_writes(void **state)
{
    (void)state;
    struct grant *g;
    assert_int_equal(grant_parse(B("scope=store = s1"), NULL, &g, &err), ERR_OK);
    assert_int_equal(
        permit_request(g, &config->schema, &(struct request){.type = REQUEST_TABLE_WRITE}, &err),
        ERR_DENIED);
    assert_int_equal(
        permit_request(g, &config->schema, &(struct request){.type = REQUEST_TABLE_READ}, &err),
        ERR_OK);
    grant_drop(g);
}

/* The number of columns that shard 0 is asked for; 0: the read is denied. */
static size_t asked(const char *terms, char *column)
{
    Oneid__V1__TableQuery q = {GENERATED(table_query), .search = text_of(""), .columns = &column,
                               .n_columns = column != NULL};
    const struct table_access a = access_of(terms);
    return prepare_table_query(&a, &q, &err) == ERR_DENIED ? 0 : q.n_columns;
}

static void test_a_key_reads_only_its_columns(void **state)
{
    (void)state;
    assert_int_equal(asked("", NULL), 8);
    assert_int_equal(asked("mask=table:shops.rent", NULL), 7);
    assert_int_equal(asked("mask=table:shops.rent", "rent"), 0);
    assert_int_equal(asked("fields=table:shops.rent", NULL), 1);
    assert_int_equal(asked("fields=store", NULL), 0);
    assert_int_equal(asked("mask=table:shops", NULL), 0);

    Oneid__V1__TableRow *rows = &row;
    Oneid__V1__TablePage page = {GENERATED(table_page), .rows = &rows, .n_rows = 1};
    assert_string_equal(SET("rent", "1"), "");
    const struct table_access a = access_of("mask=table:shops.rent");
    prepare_table_page(&a, &page);
    assert_int_equal(row.n_cells, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_texts_are_read_by_the_columns_type),
                                       cmocka_unit_test(test_a_mistake_names_its_row_and_column),
                                       cmocka_unit_test(test_a_key_writes_only_its_columns),
                                       cmocka_unit_test(test_a_scope_reads_and_never_writes),
                                       cmocka_unit_test(test_a_key_reads_only_its_columns)};
    return cmocka_run_group_tests(tests, open_schema, close_schema);
}
