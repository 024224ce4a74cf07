/* A query's file, its rows, and their differences from what was sent. */
#include "difference.h"
#include "tempdir.h"

#include <base/hash.h>
#include <formats/value.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static const char SCHEMA[] =
    "timezone: UTC\ncurrency: CNY\nconsents: {marketing: [sms]}\n"
    "identities: [{name: member, limit: 1}, {name: phone, limit: 3, normalize: phone}]\n"
    "traits: [{name: city, type: enum}, {name: born, type: date}, {name: wallet, type: counter},\n"
    "         {name: points, type: counter, expires: {months: 12}}]\n"
    "events: {order: {key: no, fields: {no: text, amount: money}, metrics: [count],\n"
    "                 lines: {sku: enum, amount: money}, keep_days: 9},\n"
    "         visit: {fields: {shop: enum}, metrics: [count], keep_days: 9}}\n";
#define FILE_HEAD "table: t\nkey: [id]\nquery: SELECT 1\n"
#define ORDERS "id|field no|id member|field amount|refunded|line sku"
#define MEMBERS "id|id member|id phone|trait city|trait born|total wallet|closed"

/* One row's life. */
static struct {
    char *dir, path[256];
    struct schema_version *schema;
    struct query_file file;
    struct sql_answer answer;
    struct query_page page;
    struct arena arena;
    struct error err;
    struct difference_history history;
    struct difference_base base, before;
    struct difference d;
    const struct csv_event *e;
} g;

static int set_up(void **state)
{
    (void)state;
    memset(&g, 0, sizeof g);
    g.dir = tempdir_make();
    (void)snprintf(g.path, sizeof g.path, "%s/q.yml", g.dir);
    return schema_version_open(1, bytes_of_str(SCHEMA), &g.schema, &g.err) != ERR_OK;
}

static int tear_down(void **state)
{
    (void)state;
    query_page_close(&g.page);
    query_file_close(&g.file);
    sql_answer_free(&g.answer);
    arena_close(&g.arena);
    schema_version_drop(g.schema);
    tempdir_remove(g.dir);
    return 0;
}

/* Cells end at '|' or ';'. An empty one is NULL. */
static void split(const char *text, struct buf *cells)
{
    buf_reset(cells);
    for (bool more = true; more; text += strcspn(text, "|;") + 1) {
        const size_t len = strcspn(text, "|;");
        const char *copy = len ? difference_text(&g.arena, (struct oneid_str){text, len}) : NULL;
        buf_put(cells, &(struct bytes){(const uint8_t *)copy, len}, sizeof(struct bytes));
        more = text[len] != '\0';
    }
}

/* Returns the error's text, or "". All columns have that type. */
static const char *bind_typed(const char *text, const char *head, enum sql_type type)
{
    FILE *f = fopen(g.path, "w");
    assert_true(f && fputs(text, f) >= 0 && fclose(f) == 0);
    split(head, &g.answer.cells);
    g.answer.n_columns = g.answer.cells.len / sizeof(struct bytes);
    g.answer.columns = difference_alloc(&g.arena, g.answer.n_columns, sizeof *g.answer.columns);
    for (size_t i = 0; i < g.answer.n_columns; i++)
        g.answer.columns[i] =
            (struct sql_column){(const char *)sql_cell(&g.answer, 0, i).data, type, false};
    query_file_close(&g.file);
    if (query_file_open(&g.file, g.path, &g.err) ||
        query_file_bind(&g.file, g.schema, &g.answer, &g.err))
        return g.err.msg;
    query_file_rank(&g.file, &(bool){false});
    return "";
}

static void bind_query(const char *text, const char *head)
{
    assert_string_equal(bind_typed(text, head, SQL_TEXT), "");
}

static void assert_has(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("'%s' lacks '%s'", text, part);
}

static const struct query_row *fill(const char *lines)
{
    split(lines, &g.answer.cells);
    g.answer.n_rows = g.answer.cells.len / sizeof(struct bytes) / g.answer.n_columns;
    assert_int_equal(query_page_fill(&g.page, &g.file, &g.answer, &g.err), ERR_OK);
    return g.page.rows;
}

/* As if the entry had been written, and read again. */
static const sql_sent *store(void)
{
    struct buf packed = {0};
    generated_pack(&g.d.own->base, &packed);
    g.before = g.base;
    g.base = (struct difference_base){
        .sent = generated_unpack(g.d.own->base.descriptor, buf_bytes(&packed), &g.arena, &g.err),
        .person = g.d.person,
        .revision = g.before.revision + 5000000};
    buf_free(&packed);
    assert_non_null(g.base.sent);
    for (size_t i = 0; g.base.sent && i < g.base.sent->n_records; i++) {
        if (g.base.sent->records[i]->revision == 0)
            g.base.sent->records[i]->revision = g.base.revision;
    }
    return g.d.own;
}

static const sql_sent *change(const char *lines)
{
    struct complaint why = {0};
    g.e = query_row_read(&g.file, fill(lines), &why);
    assert_string_equal(why.reason, "");
    assert_true(difference_of_row(&g.d, &g.base, &g.file, g.e, g.history, &g.arena));
    return store();
}

static const sql_sent *vanish(enum difference_absence how)
{
    g.e = NULL;
    difference_of_absence(&g.d, &g.base, how, &g.arena);
    return store();
}

static struct difference_stamp stamp(void)
{
    return (struct difference_stamp){3, {7, 0}, g.base.revision};
}

static struct oneid_event message(void)
{
    struct parcel p;
    assert_true(g.d.sends_row);
    difference_make_row(&g.d, &g.before, &g.file, g.e, stamp(), &g.arena, &p);
    return p.event;
}

static int64_t seq_of(struct oneid_event e)
{
    const struct oneid_value *v = oneid_find_value(e.fields, e.n_fields, "seq");
    return v ? v->integer : -1;
}

/* --- files --- */

static void test_file_says_what_is_wrong(void **state)
{
    static const char *const CASES[][3] = {
        {FILE_HEAD, "id|id member|mobile", "q.yml:3:8: the column 'mobile' has no role"},
        {FILE_HEAD, "id|id member|trait town", "the schema has no trait 'town'"},
        {FILE_HEAD, "id member", "lacks the column 'id' of 'key'"},
        {FILE_HEAD, "id|id member|ID member", "twice"},
        {FILE_HEAD, "id|trait city", "no column is an identity"},
        {FILE_HEAD, "id|id member|total points", "'points' expires"},
        {FILE_HEAD, "id|id member|add points|message_id", "remove 'message_id'"},
        {FILE_HEAD "event: order", "id|id member|field amount", "AS \"field no\""},
        {FILE_HEAD "event: visit", "id|id member|closed", "for a query of members"},
        {FILE_HEAD "hold: shop", "id|id member", "hold"},
        {"table: t\nkey: [id]", "id|id member", "'query'"},
        {"table: t\nkey: [a, b, c, d, e]\nquery: x", "id|id member", "1 to 4"}};
    (void)state;
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        assert_has(bind_typed(CASES[i][0], CASES[i][1], SQL_TEXT), CASES[i][2]);
        assert_null(g.file.schema);
    }
    assert_has(bind_typed(FILE_HEAD "event: order", ORDERS, SQL_FLOAT),
               "'field amount' is a FLOAT");
}

static void test_file_overrules_aliases(void **state)
{
    (void)state;
    bind_query("table: t\nkey: [id, source]\nquery: x\ncolumns: {m: id member, w: total wallet, "
               "trait city: skip}\njoined: {p: {of: [a, b], as: id phone}}\n"
               "values: {state: {9: leave_out, '*': stands}}",
               "id|source|m|w|trait city|a|b|state");
    const sql_sent *own = change("1|x|M|5|Rome|139|00010001|1");
    assert_true(own->points[0]->is_total);
    assert_int_equal(g.e->event.n_ids, 2);
    assert_int_equal(g.e->event.n_traits + g.e->event.source.len, 0);
    assert_true(query_row_read(&g.file, fill("1|x|M|5||||9"), &(struct complaint){0})->is_left_out);
}

static void test_file_closes_members_only_in_their_own_query(void **state)
{
    static const struct {
        const char *head;
        bool closes;
    } QUERIES[] = {{"id|id member|add points", false},
                   {"id|id member|total wallet", false},
                   {"id|id member|id phone", true},
                   {"id|id member|trait city", false},
                   {"id|id member|closed", true}};
    bool has_members = false;
    (void)state;
    for (size_t i = 0; i < sizeof QUERIES / sizeof *QUERIES; i++) {
        bind_query(FILE_HEAD, QUERIES[i].head);
        query_file_rank(&g.file, &has_members);
        assert_int_equal(g.file.closes_deleted, QUERIES[i].closes);
    }
}

/* --- rows --- */

static void test_hash_follows_only_what_is_sent(void **state)
{
    (void)state;
    bind_query(FILE_HEAD "event: order\ncolumns: {at: skip}", ORDERS "|at");
    const uint64_t hash = fill("1|A|M|9||x|1;1|A|M|9||y|1")->hash;
    assert_true(fill("1|A|M|9||y|2;1|A|M|9||x|2")->hash == hash);
    assert_true(fill("1|A|M|9||x|1;1|A|M|9||z|1")->hash != hash);
    assert_true(fill("1|A|M|9||x|1;1|A|M|9||y|1;1|A|M|9||y|1;1|A|M|9||y|1")->hash != hash);
    bind_query("table: t\nkey: [id]\nquery: SELECT 2\nevent: order",
               "line sku|id|field no|id member|field amount|refunded");
    assert_true(fill("x|1|A|M|9|;y|1|A|M|9|")->hash == hash);
    bind_query(FILE_HEAD "event: order\nscale: {field amount: 0.01}", ORDERS);
    assert_true(fill("1|A|M|9||x;1|A|M|9||y")->hash != hash);
}

static void test_rows_have_their_lines_in_one_order(void **state)
{
    (void)state;
    bind_query(FILE_HEAD "event: order", ORDERS);
    (void)fill("1|A|M|9||y;2|B|M|5||z;1|A|M|9||x");
    const struct query_row *row = query_page_find(&g.page, sent_name_of(bytes_of("\0011", 2)));
    const struct csv_event *e = query_row_read(&g.file, row, &(struct complaint){0});
    assert_int_equal(g.page.n_rows, 2);
    assert_int_equal(e->event.n_lines, 2);
    assert_true(is_same_str(e->event.lines[0].fields[0].text, oneid_str_of("x")));
}

static void test_rows_are_refused_without_their_values(void **state)
{
    struct complaint why;
    (void)state;
    bind_query(FILE_HEAD, "id|id member|trait city");
    assert_null(query_row_read(&g.file, fill("1|M|Rome;1|M|Oslo"), &why));
    assert_has(why.reason, "several times");
    bind_query(FILE_HEAD "event: order", ORDERS);
    assert_null(query_row_read(&g.file, fill("1||M|9||x"), &why));
    assert_has(why.reason, "number is empty");
}

/* --- differences --- */

static void test_order_removes_its_former_record(void **state)
{
    struct oneid_event removal;
    (void)state;
    bind_query(FILE_HEAD "event: order", ORDERS);
    assert_int_equal(change("1|A|M|9||x")->n_removals, 0);
    const int64_t first = seq_of(message());
    const sql_sent *own = change("1|B|M|9||x");
    assert_int_equal(own->n_removals, 1);
    assert_string_equal(own->removals[0]->values[0], "A");
    difference_make_removal(own, own->removals[0], g.file.map.schema, stamp(), &g.arena, &removal);
    assert_true(first < seq_of(removal) && seq_of(removal) < seq_of(message()));
    assert_false(g.d.is_loss);

    assert_int_equal(change("1|B|N|9||x")->n_removals, 0);
    assert_string_equal(g.d.former->identity, "M");
    assert_int_equal(g.d.former->n_removals, 1);
    (void)change("1|B|N|9||");
    assert_true(g.d.is_loss);
    assert_int_equal(vanish(DIFFERENCE_CLEARS)->n_removals, 1);
    assert_true(g.d.is_loss && !g.d.sends_row && !difference_needs_marker(g.d.own));
}

static void test_order_withdraws_a_refund_that_has_gone(void **state)
{
    (void)state;
    bind_query(FILE_HEAD "event: order", ORDERS "|void");
    assert_int_equal(change("1|A|M|9|4|x|0")->n_records, 2);
    assert_int_equal(change("1|A|M|9|3|x|0")->n_removals, 0);
    assert_int_equal(change("1|A|M|9|3|x|1")->n_removals, 0);
    const sql_sent *own = change("1|A|M|9|0|x|0");
    assert_int_equal(own->n_removals, 1);
    assert_string_equal(own->removals[0]->values[1], "total");
}

static void test_refused_version_leaves_the_last_one(void **state)
{
    (void)state;
    bind_query(FILE_HEAD "event: order", ORDERS);
    (void)change("1|A|M|9|4|x");
    (void)change("1|A|M|8||x");
    difference_keep_last(&g.d, &g.before, &g.arena);
    assert_int_equal(g.d.own->n_records, 1);
    assert_true(g.d.own->records[0]->revision == g.before.revision);
}

static void test_member_sends_only_changed_cells(void **state)
{
    (void)state;
    bind_query(FILE_HEAD, MEMBERS);
    (void)change("1|M||Rome|1990-01-02||0");
    const struct oneid_event first = message();
    assert_int_equal(first.n_traits, 2);
    (void)change("1|M||Oslo|1990-01-02||0");
    assert_true(message().n_traits == 1 && message().ts_ms > first.ts_ms);
    struct complaint why = {0};
    assert_null(query_row_read(&g.file, fill("1|M||Oslo|soon||0"), &why));
    assert_non_null(strstr(why.reason, "trait born: not a date"));
    (void)change("1|M||Oslo|1990-01-02||0");
    assert_false(g.d.sends_row);
    (void)change("1|M|||1990-01-02||0");
    assert_true(message().n_traits == 1 && message().traits[0].type == ONEID_NULL);

    g.base.is_unsure = true;
    (void)change("1|M|||1991-01-02||0");
    assert_int_equal(message().n_traits, 2);
}

static void test_member_closes_and_opens(void **state)
{
    (void)state;
    bind_query(FILE_HEAD, MEMBERS);
    (void)change("1|M|13900010001|||5|0");
    (void)change("1|M|13900010001|||5|1");
    struct oneid_event e = message();
    assert_true(g.d.is_loss && e.n_ids == 1 && e.n_tags_add == 1 && g.d.own->n_bookings == 0);
    assert_true(e.n_consents == 1 && !e.consents[0].is_given);
    (void)change("1|M|13900010001|||5|0");
    e = message();
    assert_true(!g.d.is_loss && e.n_ids == 2 && e.n_tags_remove == 1 && e.n_tags_add == 0);
    assert_true(difference_is_closed(vanish(DIFFERENCE_CLOSES)));
    assert_true(g.d.is_loss && message().n_consents == 1);
    assert_true(g.d.own->bookings[0]->amount == INT64_C(-5) * DECIMAL_ONE);
}

static void add_bookings(const sql_sent *part, int64_t balances[2], uint32_t *last)
{
    for (size_t i = 0; part && i < part->n_bookings; i++) {
        struct oneid_event e;
        difference_make_booking(part, part->bookings[i], g.file.map.schema, stamp(), &g.arena, &e);
        assert_int_equal(part->bookings[i]->number, ++*last);
        assert_true(e.n_spends + e.n_counters == 1 && e.is_paid == e.n_spends);
        balances[e.ids->value.data[0] - 'A'] +=
            e.n_spends ? -e.spends->integer : e.counters->integer;
    }
}

static void test_ledger_books_each_difference_once(void **state)
{
    int64_t balances[2] = {0};
    uint32_t last = 0;
    (void)state;
    bind_query(FILE_HEAD, "id|id member|add points");
    for (uint64_t step = 1; step <= 300; step++) {
        const uint64_t dice = hash_u64(step);
        const int who = (int)(dice % 2), points = dice % 7 ? (int)(dice >> 8 & 7) - 3 : 0;
        char line[32];
        (void)snprintf(line, sizeof line, "1|%c|%d", 'A' + who, points);
        (void)(dice % 7 || step == 1 ? change(line) : vanish(DIFFERENCE_CLEARS));
        add_bookings(g.d.former, balances, &last);
        add_bookings(g.d.own, balances, &last);
        assert_true(balances[who] == points && balances[!who] == 0);
    }
    assert_true(last > 200);
}

static void test_ledger_takes_new_numbers_after_an_erase(void **state)
{
    (void)state;
    bind_query(FILE_HEAD, "id|id member|add points");
    assert_int_equal(change("1|A|5")->bookings[0]->number, 1);
    uint32_t last = change("1|B|5")->bookings[0]->number;
    for (int i = 0; i < 2; i++) {
        g.base.sent = NULL; /* B is erased */
        const uint32_t number = change("1|A|5")->bookings[0]->number;
        assert_true(number > last || number + 2 < last);
        assert_true(number > 3);
        last = change("1|B|5")->bookings[0]->number;
    }
}

static void test_event_without_a_key_counts_once(void **state)
{
    (void)state;
    bind_query(FILE_HEAD "event: visit", "id|id member|field shop|add points");
    (void)change("1|M|north|5");
    assert_int_equal(message().n_counters, 0);
    assert_int_equal(change("1|M|north|6")->n_bookings, 1);
    assert_true(!g.d.sends_row && !g.d.reason);
    (void)change("1|M|south|6");
    assert_true(!g.d.sends_row && g.d.reason);
    g.base.is_unsure = true; /* the next full pass finds it refused */
    (void)change("1|M|south|6");
    assert_true(!g.d.sends_row && g.d.reason);
    g.base.is_unsure = g.base.is_unfinished = true;
    (void)change("1|M|south|6");
    assert_true(g.d.sends_row);
}

static void test_backfill_is_what_came_before_the_start(void **state)
{
    (void)state;
    g.history.before_ms = INT64_C(1700000000000);
    bind_query(FILE_HEAD "event: order", "id|field no|id member|time|spend points");
    assert_true(change("1|A|M|2020-01-01|")->is_backfill);
    assert_false(change("1|A|M|2020-01-02|")->is_backfill);
    assert_true(change("1|B|M|2020-01-02|")->is_backfill);
    g.base = (struct difference_base){0};
    assert_true(change("1|C|M|1699999999|")->is_backfill);
    assert_false(change("1|E|M|1700000001|5")->is_backfill);
    g.base = (struct difference_base){0};
    assert_true(change("1|D|M|2020-01-01|5")->is_backfill);
    assert_int_equal(message().n_spends, 1); /* the shard counts it as inside the balance */

    bind_query(FILE_HEAD, "id|id member");
    assert_false(change("1|M")->is_backfill);
    g.history.is_loading = true;
    assert_true(change("1|N")->is_backfill);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(test_file_says_what_is_wrong),
                                       TEST(test_file_overrules_aliases),
                                       TEST(test_file_closes_members_only_in_their_own_query),
                                       TEST(test_hash_follows_only_what_is_sent),
                                       TEST(test_rows_have_their_lines_in_one_order),
                                       TEST(test_rows_are_refused_without_their_values),
                                       TEST(test_order_removes_its_former_record),
                                       TEST(test_order_withdraws_a_refund_that_has_gone),
                                       TEST(test_refused_version_leaves_the_last_one),
                                       TEST(test_member_sends_only_changed_cells),
                                       TEST(test_member_closes_and_opens),
                                       TEST(test_ledger_books_each_difference_once),
                                       TEST(test_ledger_takes_new_numbers_after_an_erase),
                                       TEST(test_event_without_a_key_counts_once),
                                       TEST(test_backfill_is_what_came_before_the_start)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
