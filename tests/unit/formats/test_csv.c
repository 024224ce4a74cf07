#include <formats/csv_event.h>

#include <cluster/schema_version.h>

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static char shown[4096];

__attribute__((format(printf, 1, 2))) static void show(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(shown + strlen(shown), sizeof shown - strlen(shown), fmt, args);
    va_end(args);
}

static bool is_id(const void *ctx, struct bytes name)
{
    (void)ctx;
    return bytes_equal(name, bytes_of_str("id"));
}

/* "LINE:cell|cell " for a row, "LINE:! " for a refused one, "LINE:failed". */
static const char *read_table(struct bytes in, size_t step, const char *encoding)
{
    struct csv *csv;
    struct csv_row row;
    struct complaint why;
    bool has_head = false;
    enum csv_status status = CSV_WAIT;
    shown[0] = '\0';
    assert_int_equal(csv_open(encoding, &csv, NULL), ERR_OK);
    while (status != CSV_END && status != CSV_FAILED) {
        if (status == CSV_WAIT) {
            size_t n = in.len < step ? in.len : step;
            csv_feed(csv, bytes_of(in.data, n));
            in = bytes_of(in.data + n, in.len - n);
        }
        status = has_head ? csv_next(csv, &row, &why) : csv_find_head(csv, is_id, NULL, &row, &why);
        has_head |= status == CSV_ROW;
        if (status == CSV_REFUSED || status == CSV_FAILED)
            show("%" PRIu64 ":%s", row.line, status == CSV_FAILED ? "failed" : "! ");
        if (status == CSV_ROW)
            show("%" PRIu64 ":", row.line);
        for (size_t i = 0; status == CSV_ROW && i < row.n_cells; i++)
            show("%.*s%c", (int)row.cells[i].len, (const char *)row.cells[i].data,
                 i + 1 < row.n_cells ? '|' : ' ');
    }
    csv_close(csv);
    return shown;
}

#define READS(text, expected)                                                                      \
    assert_string_equal(read_table(bytes_of(text, sizeof(text) - 1), 1, NULL), expected)

static void test_rows_as_spreadsheets_write_them(void **state)
{
    (void)state;
    READS("id,a\r\n1,\"x,\"\"y\"\"\r\nz\"\r\n2,5\" tall", "1:id|a 2:1|x,\"y\"\r\nz 4:2|5\" tall ");
    READS("\xEF\xBB\xBFid;a\r1;2,5\r", "1:id|a 2:1|2,5 ");
    READS("sep=:\nid:a\n1:2\n", "2:id|a 3:1|2 ");
    READS("Members, all, of May\n\n id \ta\n\t\n1\t2\nid\ta\n3\t4\n", "3:id|a 5:1|2 7:3|4 ");
    READS("id,a\n1,2,\n3,4,\n", "1:id|a 2:1|2 3:3|4 ");
    READS("id,a\n1,2\n3,4,\n5\n", "1:id|a 2:1|2 3:! 4:! ");
    READS("id,a\n1,\"open\n2,b\n3,\"c\"\n", "1:id|a 2:! 3:2|b 4:3|c ");
    READS("", "1:failed");
    READS("m1,13900170001\nm2,13900170002\n", "1:failed");
    READS("id,2024-01-31\n1,2\n", "1:id|2024-01-31 2:1|2 ");
}

static void test_json_lines_are_rows(void **state)
{
    (void)state;
    READS("{\"id\":1,\"a\":{\"b\":1.234}}\n\n{\"c\":[\"x;\",2],\"id\":true,\"d\":null}\n{\n",
          "1:id|a.b|c|d 1:1|1.2340|| 3:true||x\\;;2| 4:! ");
    READS("{\"id\":12345678901234567890123,\"a\":1.39e10}",
          "1:id|a 1:12345678901234567890123|1.39E+10 ");
    READS("// May\n{\"id\":1}", "1:id 1:! 2:1 ");
    READS("{\"message_id\":\"1\",\"ids\":{\"id\":1}}", "1:failed");
}

/* `before`, `n` times `middle`, and `after`. */
static const char *read_long(const char *before, const char *middle, size_t n, const char *after)
{
    struct buf b = {0};
    buf_put(&b, before, strlen(before));
    while (n-- > 0)
        buf_put(&b, middle, strlen(middle));
    buf_put(&b, after, strlen(after));
    (void)read_table(buf_bytes(&b), 50000, NULL);
    buf_free(&b);
    return shown;
}

static void test_what_exceeds_a_limit_is_refused_whole(void **state)
{
    (void)state;
    assert_string_equal(read_long("id,a\n1,\"", "note, more\n", 9000, "\"\n2,b\n"),
                        "1:id|a 2:! 9003:2|b ");
    assert_string_equal(read_long("id,a\n1,\"stray", "\n", 90000, "2,\"b\"\n"),
                        "1:id|a 2:! 90002:2|b ");
    assert_string_equal(read_long("id", ",a", COLUMNS_MAX, "\n1\n"), "1:failed");
    assert_string_equal(read_long("id\n1", ",", 2000, "x\n"), "1:id 2:! ");
    assert_string_equal(read_long("id\n1", ",", 2000, "\n"), "1:id 2:1 ");
    assert_string_equal(read_long("{\"id\":1}", "\n", 1 << 20, "{\"a\":1}\n{\"id\":2,\"a\":null}"),
                        "1:id 1:1 1048577:! 1048578:2 ");
}

static void test_encodings_are_detected_or_asked_for(void **state)
{
    (void)state;
    READS("id\n\xC9\xCF\xBA\xA3\n", "1:id 2:上海 ");
    READS("id\nJos\xC3\xA9\n", "1:id 2:José ");
    READS("id\n上海杭州\n\xE4\xB8\n北京南京\n", "1:id 2:上海杭州 3:! 4:北京南京 ");
    READS("\xFF\xFEi\0d\0\n\0\x0A\x4E", "1:id 2:上 ");
    READS("\xFE\xFF\0i\0d\0\n\x4E\x0A", "1:id 2:上 ");
    READS("id\nM\xFCller\n", "2:failed");
    READS("id\nGr\xF6\xDF\x65\n", "2:failed");
    READS("id\n\xC3\xA9\xCC\xA8\n", "2:failed"); /* GBK that is valid UTF-8 */
    assert_string_equal(read_table(bytes_of_str("id\n\xC3\xA9\xCC\xA8"), 9, "gbk"), "1:id 2:茅台 ");
    assert_string_equal(read_table(bytes_of_str("id\nM\xFCll"), 9, "cp1252"), "1:id 2:Müll ");
}

static void test_pieces_may_end_anywhere_in_a_long_file(void **state)
{
    static const char TAIL[] = "\r\n1,\"\xC9\xCF\r\n\xBA\xA3\"\r\n2,b";
    struct buf b = {0};
    (void)state;
    buf_put(&b, "id,a\r\n", 6);
    memset(buf_reserve(&b, 200000), 'x', 200000);
    b.len += 200000;
    buf_put(&b, TAIL, sizeof TAIL - 1);
    for (size_t step = 1; step < 1000000; step *= 7)
        assert_string_equal(read_table(buf_bytes(&b), step, NULL),
                            "1:id|a 2:! 3:1|上\r\n海 5:2|b ");
    buf_free(&b);
}

struct cell_case {
    const char *column, *options, *cell, *expected; /* "!": refused */
};

static void show_event(const struct oneid_event *e)
{
    const struct oneid_value *v = e->traits;
    if (e->time.len)
        show("%s", e->time.data);
    else if (e->n_ids > 1)
        show("%.*s", (int)e->ids[1].value.len, e->ids[1].value.data);
    else if (e->n_traits && v->type == ONEID_TEXT)
        show("%.*s", (int)v->text.len, v->text.data);
    else if (e->n_traits)
        show("%.15g", v->real);
}

static void check_cell(const struct schema *schema, const struct cell_case *c)
{
    char text[200];
    struct column_map map;
    struct csv_events *events;
    struct complaint why;
    struct bytes names[] = {bytes_of_str("id"), bytes_of_str("x")};
    struct bytes cells[] = {bytes_of_str("m1"), bytes_of_str(c->cell)};
    (void)snprintf(text, sizeof text, "columns: {id: id member, x: %s}\n%s", c->column, c->options);
    assert_int_equal(column_map_parse("m", bytes_of_str(text), schema, &map, NULL), ERR_OK);
    assert_int_equal(
        csv_events_open(&map, &(struct csv_row){.cells = names, .n_cells = 2}, &events, NULL), 0);
    const struct csv_event *e =
        csv_events_read(events, &(struct csv_row){.cells = cells, .n_cells = 2}, &why);
    (void)snprintf(shown, sizeof shown, "%s", e ? "" : "!");
    if (e)
        show_event(&e->event);
    if (strcmp(shown, c->expected) != 0)
        fail_msg("%s with '%s': %s, not %s", c->cell, c->options, shown, c->expected);
    csv_events_close(events);
    column_map_close(&map);
}

static void test_cells_are_read_or_refused(void **state)
{
    static const struct cell_case CASES[] = {
        {"trait n", "", "1,234.50", "1234.5"},
        {"trait n", "", "1.234,5 €", "1234.5"},
        {"trait n", "", "1\u00A0234", "1234"},
        {"trait n", "", "12,34,567", "1234567"},
        {"trait n", "", "(¥12.5)", "-12.5"},
        {"trait n", "", "0,125", "0.125"},
        {"trait n", "", "１２", "12"},
        {"trait n", "", "1e-06", "1e-06"},
        {"trait n", "", "#N/A", ""},
        {"trait n", "", "1.234", "!"},
        {"trait n", "", "1,234", "!"},
        {"trait n", "", "1.2.3", "!"},
        {"trait n", "", "12%", "!"},
        {"trait n", "", "1.39E+10", "!"},
        {"trait n", "decimal: .", "1,234", "1234"},
        {"trait n", "decimal: .", "12,5", "!"},
        {"trait n", "decimal: ','", "1,234", "1.234"},
        {"trait d", "", "1990/1/2 0:00", "1990-01-02"},
        {"trait d", "", "1990年1月2日", "1990-01-02"},
        {"trait d", "", "19900102", "1990-01-02"},
        {"trait d", "", "2-Jan-1990", "1990-01-02"},
        {"trait d", "", "Tuesday, January 2nd, 1990", "1990-01-02"},
        {"trait d", "", "13.01.1990", "1990-01-13"},
        {"trait d", "", "01/02/1990", "!"},
        {"trait d", "", "2023-02-29", "!"},
        {"trait d", "", "32875", "!"},
        {"trait d", "serial_dates: 1900", "1990", "!"},
        {"trait d", "serial_dates: 1900", "32875", "1990-01-02"},
        {"trait d", "serial_dates: 1904", "31413", "1990-01-02"},
        {"trait d", "dates: mdy", "01/02/1990", "1990-01-02"},
        {"trait d", "dates: mdy", "13/02/1990", "!"},
        {"trait d", "dates: mdy", "1/2/90", "!"},
        {"time", "dates: mdy", "12/1/10 12:26 AM", "2010-12-01T00:26:00"},
        {"time", "", "2024/1/2 下午3:04:05", "2024-01-02T15:04:05"},
        {"time", "", "2024-01-02T03:04:05.6-0330", "2024-01-02T03:04:05.600-03:30"},
        {"time", "", "20240102030405", "2024-01-02T03:04:05"},
        {"time", "", "1704164645", "1704164645000"},
        {"time", "", "2024-01-02 03:04 CST", "!"},
        {"time", "", "", "!"},
        {"time", "serial_dates: 1900", "45293.75", "2024-01-02T18:00:00"},
        {"id member", "", "=\"007\"", "007"},
        {"id member", "", "'007\t", "007"},
        {"id member", "", "13,900,170,001.00", "13900170001"},
        {"id member", "", "17\u00A0850", "17850"},
        {"id member", "", "1,23", "1,23"},
        {"id member", "", "1.10", "1.10"},
        {"id member", "", "1.39E+10", "!"},
        {"trait s", "", "'t Hooft", "'t Hooft"},
        {"trait s", "", "NA", "NA"},
    };
    static const char SCHEMA[] = "timezone: UTC\nidentities: [{name: member, limit: 1}]\n"
                                 "traits: [{name: n, type: number}, {name: d, type: date}, "
                                 "{name: s, type: string}]\n";
    struct schema_version *v;
    (void)state;
    assert_int_equal(schema_version_open(1, bytes_of_str(SCHEMA), &v, NULL), ERR_OK);
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++)
        check_cell(schema_version_schema(v), &CASES[i]);
    schema_version_drop(v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rows_as_spreadsheets_write_them),
        cmocka_unit_test(test_json_lines_are_rows),
        cmocka_unit_test(test_what_exceeds_a_limit_is_refused_whole),
        cmocka_unit_test(test_encodings_are_detected_or_asked_for),
        cmocka_unit_test(test_pieces_may_end_anywhere_in_a_long_file),
        cmocka_unit_test(test_cells_are_read_or_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
