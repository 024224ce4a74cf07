#include <formats/unpack.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

struct source {
    struct bytes rest;
    size_t step;
};

static enum error_code read_step(void *ctx, struct bytes *piece, struct error *err)
{
    struct source *s = ctx;
    (void)err;
    *piece = bytes_of(s->rest.data, s->rest.len < s->step ? s->rest.len : s->step);
    s->rest = bytes_of(s->rest.data + piece->len, s->rest.len - piece->len);
    return ERR_OK;
}

/* The text, and after "!" the first phrase of an error. */
static void check(struct bytes file, const char *encoding, const char *expected)
{
    for (size_t step = 1; step < 1000; step *= 5) {
        struct source s = {file, step};
        struct unpack *u;
        struct error err;
        struct buf text = {0};
        struct bytes piece = {0};
        enum error_code rc = unpack_open(
            &(struct unpack_plan){.read = read_step, .ctx = &s, .encoding = encoding}, &u, &err);
        while (rc == ERR_OK && (rc = unpack_next(u, &piece, &err)) == ERR_OK && piece.len > 0)
            buf_put(&text, piece.data, piece.len);
        if (rc != ERR_OK) {
            buf_put_u8(&text, '!');
            buf_put(&text, err.msg, strcspn(err.msg, ";:,"));
        }
        buf_put_u8(&text, 0);
        assert_string_equal((const char *)text.data, expected);
        buf_free(&text);
        unpack_close(u);
    }
}

#define GIVES(file, expected) check(bytes_of(file, sizeof(file) - 1), NULL, expected)
#define PASSES(file) GIVES(file, file)

static void test_json_values_become_lines(void **state)
{
    (void)state;
    GIVES("[{\"a\":\"],\\\"\\\\\"},{\"b\":[1,{}]}]", "{\"a\":\"],\\\"\\\\\"}\n{\"b\":[1,{}]}\n");
    GIVES("\xEF\xBB\xBF [\r\n {\r\n  \"a\": \"x  y\"\r\n },\r\n 7, [8]]\r\n[{}]",
          "{ \"a\": \"x  y\" }\n7\n[8]\n{}\n");
    GIVES("{\n  \"a\": 1\n}\n{\n  \"a\": 2\n}", "{ \"a\": 1 }\n{ \"a\": 2 }\n");
    GIVES("{\"a\":1}\r{}\r{}\r\n{}", "{\"a\":1}\r\n{}\r\n{}\r\n{}");
    GIVES("[]", "");
    GIVES("[{\"a\":1},{\"a\"", "{\"a\":1}\n{\"a\"!the JSON ends too early");
    GIVES("[{\"a\":1}", "{\"a\":1}\n!the JSON ends too early");
    GIVES("[{},\n{\"a\n}]", "{}\n{\"a!a text of the JSON is not closed in line 2 of the file");
}

static void test_other_text_passes_unchanged(void **state)
{
    (void)state;
    PASSES("");
    PASSES("{");
    PASSES("{\"a\":\n\n{ \"b\":1}\r\n[{}]\n");
    PASSES("[Members of May]\nid,\"a\n");
    PASSES("PK,name\n\xC9\xCF\xBA\xA3");
}

static void test_named_and_marked_encodings_are_converted(void **state)
{
    (void)state;
    GIVES("\xFF\xFE[\0{\0\"\0\x0A\x4E\"\0}\0]\0", "{\"上\"}\n");
    check(bytes_of_str("[{\"\x95\x5C\"}]"), "gbk",
          "{\"昞\"}\n"); /* its second byte is a backslash */
}

#define GZIP_AB "\x1F\x8B\x08\0\0\0\0\0\0\x03\x4B\x4C\x02\0\x6D\x48\x83\x9E\x02\0\0\0"

static void test_gzip_is_unpacked_or_found_damaged(void **state)
{
    (void)state;
    GIVES(GZIP_AB, "ab");
    GIVES(GZIP_AB GZIP_AB "\0\0\0", "abab");
    GIVES("\x1F\x8B\x08\0\0\0\0\0\0\x03\x4B\x4C\x02\0\x6D\x48", "!the gzip file is cut off");
    GIVES("\x1F\x8B\x08\0\0\0\0\0\0\x03\x4B\x4C\x02\0\x6D\x48\x83\x9F\x02\0\0\0",
          "!the gzip file is damaged");
}

static void test_other_formats_are_named(void **state)
{
    (void)state;
    GIVES("\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1", "!this is an old Excel file (.xls)");
    GIVES("<html><table>", "!this is a web page or XML");
    GIVES("Rar!\x1A\x07\x01", "!this is an archive");
    GIVES("PK\3\4 and no more", "!a workbook or zip file that is cut off or damaged");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_json_values_become_lines),
        cmocka_unit_test(test_other_text_passes_unchanged),
        cmocka_unit_test(test_named_and_marked_encodings_are_converted),
        cmocka_unit_test(test_gzip_is_unpacked_or_found_damaged),
        cmocka_unit_test(test_other_formats_are_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
