/* The look-up tables at shard 0: writes, versions, pages, expiry, and changes of the schema. */
#include "machine_rig.h"

#include <base/arena_must.h>
#include <cluster/built_in_tables.h>
#include <cluster/rules.h>
#include <profiles/tables.h>
#include <proto/model.h>
#include <proto/request.h>
#include <proto/table_rows.h>
#include <segment/catalogue.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define GOODS "goods: {for: [sku], columns: {brand: enum, note: text, items: list}}"
#define PLAIN "plain: {columns: {brand: enum, items: list}}"
static const msec_t MINUTE = 60000, KEPT_MS = (msec_t)7 * MSEC_PER_DAY;

static struct world *w;
static uint64_t nonce;
static struct reply last;

/* What a node would hold. */
static struct copy {
    const struct lookup *rows;
    Oneid__V1__TableSync sync;
    unsigned n_starts;
} copy;

static enum error_code run(struct command c)
{
    last = world_run_at(w, 0, &c);
    return last.status == REPLY_OK ? ERR_OK : last.error;
}

static enum error_code declare_under(const char *tables, uint32_t rules)
{
    char *text = arena_must(&w->arena, 512);
    (void)snprintf(text, 512,
                   "timezone: UTC\nidentities: [{name: member, limit: 1}]\n"
                   "traits: [{name: sku, type: enum}, {name: other, type: enum}]\ntables: {%s}\n",
                   tables);
    const struct catalogue *c = machine_catalogue(w->machines[0]);
    return run((struct command){.type = COMMAND_SCHEMA,
                                .content = bytes_of_str(text),
                                .rules = rules,
                                .convert = true,
                                .catalogue = c->schema ? c->version : 0});
}
#define DECLARE(tables) declare_under(tables, RULES_TABLES)

static int setup(void **state)
{
    int rc = world_setup(state);
    w = *state;
    copy = (struct copy){.sync = {GENERATED(table_sync)}};
    return rc;
}

static int teardown(void **state)
{
    lookup_release(copy.rows);
    return world_teardown(state);
}

static struct bytes pack(const ProtobufCMessage *m)
{
    uint8_t *data = arena_must(&w->arena, protobuf_c_message_get_packed_size(m) + 1);
    return bytes_of(data, protobuf_c_message_pack(m, data));
}

static char *text_of(const char *text)
{
    return memcpy(arena_must(&w->arena, strlen(text) + 1), text, strlen(text) + 1);
}

static Oneid__V1__TableCell *cell_of(const char *column, char *value)
{
    Oneid__V1__TableCell *c = arena_must(&w->arena, sizeof *c);
    *c = (Oneid__V1__TableCell){GENERATED(table_cell), .clears = !value[0],
                                .column = name_id_of(NAME_COLUMN, bytes_of_str(column)),
                                .type = column[0] == 'b'   ? CELL_ENUM
                                        : column[0] == 'i' ? CELL_LIST
                                                           : CELL_TEXT};
    if (c->type != CELL_LIST || c->clears) {
        c->text = value;
        return c;
    }
    c->items = arena_must(&w->arena, sizeof *c->items);
    c->items[c->n_items++] = arena_must(&w->arena, sizeof **c->items);
    *c->items[0] = (Oneid__V1__TableItem){GENERATED(table_item), value, true, -5};
    return c;
}

/* "N1 brand=A note=" is a row, "-N1" a removal, "@5" an `updated`, and "#5" an `if_version`. */
static Oneid__V1__TableRow *row_of(char *text)
{
    Oneid__V1__TableRow *r = arena_must(&w->arena, sizeof *r);
    char *rest, *key = strtok_r(text, " ", &rest);
    *r = (Oneid__V1__TableRow){GENERATED(table_row), .key = key + (key[0] == '-'),
                               .removed = key[0] == '-',
                               .cells = arena_must(&w->arena, 8 * sizeof *r->cells)};
    for (char *word; (word = strtok_r(NULL, " ", &rest));) {
        char *sign = strchr(word, '=');
        if (word[0] == '@') {
            r->updated_ms = strtoll(word + 1, NULL, 10);
        } else if (word[0] == '#') {
            r->compares = true;
            r->version = strtoull(word + 1, NULL, 10);
        } else {
            *sign = '\0';
            r->cells[r->n_cells++] = cell_of(word, sign + 1);
        }
    }
    return r;
}

static struct command write_of(const char *table, const char *rows, Oneid__V1__TableWrite write)
{
    char *rest;
    write.base = (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&oneid__v1__table_write__descriptor);
    write.rows = arena_must(&w->arena, (strlen(rows) / 2 + 1) * sizeof *write.rows);
    for (char *r = strtok_r(text_of(rows), ";", &rest); r; r = strtok_r(NULL, ";", &rest))
        write.rows[write.n_rows++] = row_of(r);
    return (struct command){.type = COMMAND_TABLE_WRITE,
                            .name = bytes_of_str(table),
                            .other = ++nonce,
                            .content = pack(&write.base)};
}

/* The counts that are not 0, such as "+1 ~2", or the error. */
static const char *outcome_of(struct command c)
{
    static char text[300];
    struct error err;
    if (run(c) != ERR_OK) {
        (void)snprintf(text, sizeof text, "%.*s", (int)last.text.len, (const char *)last.text.data);
        return text;
    }
    const Oneid__V1__TableWritten *out =
        generated_unpack(&oneid__v1__table_written__descriptor, last.rows, &w->arena, &err);
    const uint32_t counts[] = {out->added, out->changed, out->unchanged, out->removed, out->older};
    text[0] = '\0';
    for (size_t i = 0, at = 0; i < 5; i++) {
        if (counts[i])
            at += (size_t)snprintf(text + at, 40, "%s%c%u", at ? " " : "", "+~=-<"[i], counts[i]);
    }
    return text;
}
#define WRITE_WITH(table, rows, ...)                                                               \
    outcome_of(write_of(table, rows, (Oneid__V1__TableWrite){__VA_ARGS__}))
#define WRITE_TO(table, rows) WRITE_WITH(table, rows, .n_rows = 0)
#define WRITE(rows) WRITE_TO("goods", rows)

static const Oneid__V1__TablePage *page_of(const char *table, Oneid__V1__TableQuery q)
{
    struct error err;
    q.base = (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&oneid__v1__table_query__descriptor);
    const struct command c = {
        .type = COMMAND_TABLE_READ, .name = bytes_of_str(table), .content = pack(&q.base)};
    machine_read(w->machines[0], w->now, &c, &w->arena, &last);
    assert_int_equal(last.status, REPLY_OK);
    return generated_unpack(&oneid__v1__table_page__descriptor, last.rows, &w->arena, &err);
}
#define PAGE(...) page_of("goods", (Oneid__V1__TableQuery){__VA_ARGS__})

/* As "N1 A x;N2;". */
static const char *shown(const Oneid__V1__TablePage *page)
{
    static char text[300];
    size_t at = 0;
    text[0] = '\0';
    for (size_t i = 0; i < page->n_rows; i++) {
        at += (size_t)snprintf(text + at, 20, "%s", page->rows[i]->key);
        for (size_t k = 0; k < page->rows[i]->n_cells; k++) {
            const Oneid__V1__TableCell *c = page->rows[i]->cells[k];
            at += (size_t)snprintf(text + at, 20, " %s", c->n_items ? c->items[0]->key : c->text);
        }
        at += (size_t)snprintf(text + at, 2, ";");
    }
    return text;
}
#define ALL() shown(PAGE(.limit = 0))

/* False: the copy has the newest version. */
static bool follow_once(struct copy *c)
{
    struct buf packed = {0};
    struct error err;
    assert_true(machine_table_changes(w->machines[0], &c->sync, &packed));
    const Oneid__V1__TableChanges *page = generated_unpack(&oneid__v1__table_changes__descriptor,
                                                           buf_bytes(&packed), &w->arena, &err);
    buf_free(&packed);
    struct lookup_draft *d = lookup_draft_open(page->from_start ? NULL : c->rows);
    assert_int_equal(table_changes_apply(d, page->rows, page->n_rows, &err), ERR_OK);
    lookup_release(c->rows);
    c->rows = lookup_draft_seal(d, page->after);
    c->n_starts += page->from_start != 0;
    c->sync.after = page->after;
    c->sync.begun = page->begun;
    c->sync.generation = page->generation;
    return page->after < page->version;
}

static void follow(struct copy *c)
{
    while (follow_once(c)) {
    }
}

static const char *copied(const char *table, const char *key)
{
    static char text[32];
    const struct schema_table t = {.id = name_id_of(NAME_TABLE, bytes_of_str(table))};
    const struct schema_column brand = {"brand", name_id_of(NAME_COLUMN, bytes_of_str("brand")),
                                        CELL_ENUM, &t};
    follow(&copy);
    struct lookup_cell c = lookup_read(copy.rows, &brand, bytes_of_str(key));
    (void)snprintf(text, sizeof text, "%.*s", (int)c.text.len,
                   c.has_value ? (const char *)c.text.data : "");
    return c.has_row ? text : "no row";
}

static void assert_new_copy_is_equal(void)
{
    struct copy fresh = {.sync = {GENERATED(table_sync)}};
    follow(&copy);
    follow(&fresh);
    assert_int_equal(lookup_digest(fresh.rows), lookup_digest(copy.rows));
    lookup_release(fresh.rows);
}

/* Does what the leader would. */
static void pass(msec_t ms)
{
    w->now += ms;
    (void)run((struct command){.type = COMMAND_TABLES_VERSION,
                               .tables = machine_table_version(w->machines[0])});
    for (int n = 0; machine_tables_due(w->machines[0]) <= w->now; n++) {
        assert_true(n < 100);
        assert_int_equal(run((struct command){.type = COMMAND_TABLE_UPKEEP}), ERR_OK);
    }
}

static void test_a_write_changes_only_what_it_names(void **state)
{
    (void)state;
    assert_int_equal(DECLARE(GOODS), ERR_OK);
    assert_string_equal(WRITE("N1 name=milk brand=A note=x;N2;N2 brand=B"), "+2 ~1");
    assert_string_equal(WRITE("N1 note=;N2 brand=B;-N3"), "~1 =2");
    assert_string_equal(WRITE_WITH("goods", "N1 name=other note=y;N3 name=new", .fills = true),
                        "+1 ~1");
    assert_string_equal(WRITE_WITH("goods", "-N1;N4", .trial = true), "+1 -1");
    assert_string_equal(ALL(), "N1 milk A y;N2 B;N3 new;");
    assert_string_equal(WRITE("-N1;N1 note=z"), "+1 -1");
    assert_string_equal(ALL(), "N1 z;N2 B;N3 new;");

    uint64_t version = machine_table_version(w->machines[0]);
    assert_string_equal(WRITE("N2 brand=B"), "=1");
    assert_string_equal(WRITE("N2 items=N1"), "~1");
    assert_int_equal(machine_table_version(w->machines[0]), version);
    char *key = "N2", *column = "items";
    const Oneid__V1__TablePage *page =
        PAGE(.keys = &key, .n_keys = 1, .columns = &column, .n_columns = 1);
    assert_string_equal(shown(page), "N2 N1;");
    assert_int_equal(page->rows[0]->cells[0]->items[0]->weight, -5);
    assert_int_equal(page->total, 3);
    world_replay(w);
}

static void test_older_and_outrun_writes_lose(void **state)
{
    (void)state;
    assert_int_equal(DECLARE(GOODS), ERR_OK);
    assert_string_equal(WRITE("N1 brand=A @10 #0"), "+1");
    assert_string_equal(WRITE("N1 brand=A @30"), "=1");
    assert_string_equal(WRITE("N1 brand=B @20;-N1 @29"), "<2");
    assert_int_equal(PAGE(.limit = 1)->rows[0]->version, 1);
    const struct command first =
        write_of("goods", "N1 brand=C #1", (Oneid__V1__TableWrite){.n_rows = 0});
    assert_string_equal(outcome_of(first), "~1");
    assert_string_equal(WRITE("N2;N1 brand=D #1"),
                        "row 2: the row has changed meanwhile: read it again");
    assert_string_equal(WRITE("N1 brand=E #2"), "~1");
    assert_string_equal(outcome_of(first), "~1"); /* a late copy */
    assert_string_equal(ALL(), "N1 E;");
}

static void test_a_row_that_is_too_large_refuses_its_batch(void **state)
{
    (void)state;
    enum { N = 300 };
    Oneid__V1__TableItem item = {GENERATED(table_item), .key = arena_must_zero(&w->arena, 251)};
    Oneid__V1__TableItem *items[N];
    memset(item.key, 'x', 250);
    for (size_t i = 0; i < N; i++)
        items[i] = &item;
    Oneid__V1__TableRow *rows[] = {row_of(text_of("N1")), row_of(text_of("N2 items=a"))};
    rows[1]->cells[0]->items = items;
    rows[1]->cells[0]->n_items = N;
    const Oneid__V1__TableWrite write = {GENERATED(table_write), .rows = rows, .n_rows = 2};
    assert_int_equal(DECLARE(GOODS), ERR_OK);
    assert_int_equal(run((struct command){.type = COMMAND_TABLE_WRITE,
                                          .name = bytes_of_str("goods"),
                                          .other = 1,
                                          .content = pack(&write.base)}),
                     ERR_TOO_LARGE);
    assert_string_equal(ALL(), "");
    assert_int_equal(machine_table_bytes(w->machines[0]), 0);
}

static void test_nobody_sees_half_a_file(void **state)
{
    (void)state;
    assert_int_equal(DECLARE(GOODS ", " PLAIN), ERR_OK);
    assert_string_equal(WRITE_WITH("plain", "P brand=A", .more = true, .file = 9), "+1");
    assert_string_equal(WRITE("N1 brand=A;N2 brand=B"), "+2");
    assert_string_equal(WRITE_WITH("goods", "N1 brand=B", .more = true, .file = 7), "~1");
    assert_string_equal(WRITE_WITH("goods", "N3 name=x", .fills = true), "+1");
    assert_string_equal(WRITE_WITH("goods", "N4", .file = 8), "+1");
    assert_string_equal(copied("goods", "N1"), "A");
    assert_string_equal(WRITE_WITH("goods", "", .file = 7), "");
    assert_string_equal(copied("goods", "N1"), "B");
    assert_string_equal(copied("plain", "P"), "no row");

    /* A long file is shown after ten minutes, and an abandoned one holds nothing for longer. */
    assert_string_equal(WRITE_WITH("goods", "N1 brand=C", .more = true, .file = 6), "~1");
    pass(9 * MINUTE);
    assert_string_equal(WRITE_WITH("goods", "N2 brand=C", .more = true, .file = 6), "~1");
    world_reopen(w);
    assert_string_equal(copied("goods", "N1"), "B");
    pass(2 * MINUTE);
    assert_string_equal(copied("goods", "N2"), "C");
    pass(9 * MINUTE);
    assert_string_equal(WRITE("N2 brand=D"), "~1");
    assert_string_equal(copied("goods", "N2"), "D");
    world_replay(w);
}

static void write_many(const char *table, unsigned from, unsigned n, const char *form)
{
    char *rows = arena_must(&w->arena, (size_t)n * 32 + 1);
    size_t at = 0;
    for (unsigned i = from; i < from + n; i++)
        at += (size_t)snprintf(rows + at, 32, "%sK%u %s;", form[0] ? "" : "-", i, form);
    assert_null(strchr(WRITE_TO(table, rows), ':'));
}

static void test_a_router_sees_the_rows_of_an_open_file(void **state)
{
    (void)state;
    Oneid__V1__TableSync__Column brand, *only = &brand;
    oneid__v1__table_sync__column__init(&brand);
    brand.table = name_id_of(NAME_TABLE, bytes_of_str("goods"));
    brand.column = name_id_of(NAME_COLUMN, bytes_of_str("brand"));
    copy.sync.only = &only;
    copy.sync.n_only = 1;
    assert_int_equal(DECLARE(GOODS), ERR_OK);
    assert_string_equal(WRITE_WITH("goods", "N1 brand=B", .more = true, .file = 7), "+1");
    assert_string_equal(copied("goods", "N1"), "B");
    copy.sync.n_only = 0;
    assert_string_equal(copied("goods", "N1"), "no row");
}

static void test_a_table_of_places_has_its_own_limit(void **state)
{
    (void)state;
#define SHOPS(more) "shops: {columns: {brand: enum, lat: number, lon: number}" more "}"
    assert_int_equal(DECLARE(SHOPS(", place: [lat, lon]")), ERR_OK);
    for (unsigned i = 0; i < TABLE_PLACES_MAX; i += 5000)
        write_many("shops", i, 5000, "brand=A");
    assert_non_null(strstr(WRITE_TO("shops", "S brand=A"), "at most 100000 rows"));
    assert_int_equal(DECLARE(SHOPS("")), ERR_OK);
    assert_string_equal(WRITE_TO("shops", "S brand=A"), "+1");
    assert_int_equal(DECLARE(SHOPS(", place: [lat, lon]")), ERR_TOO_LARGE);
}

static void test_pages_keep_their_order_while_rows_change(void **state)
{
    (void)state;
    assert_int_equal(DECLARE(GOODS), ERR_OK);
    assert_string_equal(WRITE("a name=Milk;b;c name=rice;d name=milky"), "+4");
    const Oneid__V1__TablePage *first = PAGE(.limit = 2);
    assert_string_equal(shown(first), "a Milk;b;");
    assert_string_equal(WRITE("a brand=A;-b;c brand=C"), "~2 -1");
    assert_string_equal(shown(PAGE(.cursor = first->next)), "c rice C;d milky;");
    assert_string_equal(shown(PAGE(.search = "mILK")), "a Milk A;d milky;");
    char *column = "brand";
    assert_string_equal(shown(PAGE(.search = "milk", .columns = &column, .n_columns = 1)), "");
    write_many("goods", 0, 5000, "brand=A");
    const Oneid__V1__TablePage *page = PAGE(.search = "K4999");
    assert_true(page->n_rows == 0 && page->next.len > 0);
    page = PAGE(.search = "K4999", .cursor = page->next);
    assert_string_equal(shown(page), "K4999 A;");
    assert_int_equal(page->next.len, 0);
}

static void test_earlier_values_expire_after_seven_days(void **state)
{
    (void)state;
    assert_int_equal(DECLARE(GOODS), ERR_OK);
    write_many("goods", 0, 5000, "brand=A");
    uint64_t bytes = machine_table_bytes(w->machines[0]);
    follow(&copy);
    write_many("goods", 0, 5000, "brand=B");
    pass(KEPT_MS - MINUTE);
    assert_true(machine_table_bytes(w->machines[0]) > bytes);
    assert_int_equal(machine_table_oldest(w->machines[0]), 0);
    pass(2 * MINUTE);
    assert_int_equal(machine_table_bytes(w->machines[0]), bytes);
    assert_int_equal(machine_table_oldest(w->machines[0]), 10000);
    assert_string_equal(copied("goods", "K7"), "B");
    assert_int_equal(copy.n_starts, 0);

    /* One copy is half built, and one is whole. Both miss a removal. */
    struct copy half = {.sync = {GENERATED(table_sync)}};
    assert_true(follow_once(&half));
    assert_string_equal(WRITE("-K0"), "-1");
    pass(KEPT_MS + MINUTE);
    assert_string_equal(copied("goods", "K0"), "no row");
    assert_int_equal(copy.n_starts, 1);
    follow(&half);
    assert_int_equal(lookup_digest(half.rows), lookup_digest(copy.rows));
    lookup_release(half.rows);
    assert_new_copy_is_equal();

    write_many("goods", 1, 4999, "");
    pass(KEPT_MS + MINUTE);
    assert_int_equal(machine_table_bytes(w->machines[0]), 0);
    assert_int_equal(machine_tables_due(w->machines[0]), INT64_MAX);
    world_replay(w);
}

/* A node's new copy begins again whenever `oldest` rises, so it needs a pause in which to finish.
 */
static void test_a_steady_feed_expires_once_an_hour(void **state)
{
    enum { MINUTES = 150 };
    unsigned n_rises = 0;
    (void)state;
    assert_int_equal(DECLARE(GOODS), ERR_OK);
    for (unsigned i = 0; i < MINUTES; i++, pass(MINUTE))
        write_many("goods", i, 1, "brand=A");
    pass(KEPT_MS - (MINUTES + 1) * MINUTE);
    for (unsigned i = 0; i < MINUTES + 60; i++) {
        uint64_t oldest = machine_table_oldest(w->machines[0]);
        pass(MINUTE);
        n_rises += machine_table_oldest(w->machines[0]) > oldest;
    }
    assert_int_equal(n_rises, 4);
    assert_int_equal(machine_table_oldest(w->machines[0]), MINUTES);
    world_replay(w);
}

static void test_the_version_in_the_log_does_not_expire(void **state)
{
    (void)state;
    assert_int_equal(DECLARE(GOODS), ERR_OK);
    assert_string_equal(WRITE("N1 brand=A"), "+1");
    pass(0);
    assert_string_equal(WRITE("N1 brand=B"), "~1");
    w->now += KEPT_MS + MINUTE;
    assert_int_equal(run((struct command){.type = COMMAND_TABLE_UPKEEP}), ERR_OK);
    assert_int_equal(machine_table_oldest(w->machines[0]), 1);
    assert_int_equal(machine_tables_due(w->machines[0]), INT64_MAX);
}

static void test_a_dropped_column_does_not_come_back(void **state)
{
    (void)state;
    assert_int_equal(DECLARE(GOODS), ERR_OK);
    write_many("goods", 0, 5000, "brand=A note=x");
    assert_string_equal(copied("goods", "K0"), "A");
    assert_int_equal(DECLARE(PLAIN), ERR_CONFLICT);
    assert_int_equal(DECLARE("goods: {for: [sku], columns: {brand: text}}"), ERR_CONFLICT);
    assert_int_equal(DECLARE("goods: {for: [sku, other], columns: {note: text}}"), ERR_OK);
    assert_string_equal(WRITE("K1 brand=B"),
                        "row 1: the table has changed in the schema meanwhile: try again");
    assert_int_equal(DECLARE(GOODS), ERR_CONFLICT);
    pass(0);
    assert_int_equal(DECLARE(GOODS), ERR_OK);
    assert_string_equal(shown(PAGE(.limit = 1)), "K0 x;");
    assert_string_equal(copied("goods", "K0"), "");
    assert_string_equal(copied("goods", "K4999"), "");
    assert_new_copy_is_equal();

    write_many("goods", 0, 5000, "");
    assert_int_equal(DECLARE(PLAIN), ERR_OK);
    assert_int_equal(DECLARE(GOODS), ERR_OK);
    assert_string_equal(ALL(), "");
    assert_string_equal(copied("goods", "K0"), "no row");
    world_replay(w);
}

static void test_a_table_with_rows_is_bound_and_unbound(void **state)
{
    (void)state;
#define BOUND "plain: {for: [sku], columns: {brand: enum, items: list}}"
    assert_int_equal(DECLARE(PLAIN), ERR_OK);
    write_many("plain", 0, 5000, "brand=A");
    assert_int_equal(machine_table_version(w->machines[0]), 0);
    assert_int_equal(DECLARE(BOUND), ERR_OK);
    assert_int_equal(run((struct command){.type = COMMAND_TABLE_UPKEEP}), ERR_OK);
    assert_string_equal(WRITE_TO("plain", "K1 brand=B;-K2;-K4999"), "~1 -2");
    assert_int_equal(machine_table_version(w->machines[0]), 0);
    pass(0);
    assert_string_equal(copied("plain", "K1"), "B");
    assert_int_equal(lookup_n_rows(lookup_table_at(copy.rows, 0, &(name_id){0})), 4998);
    assert_int_equal(DECLARE(PLAIN), ERR_OK);
    assert_string_equal(WRITE_TO("plain", "K1 brand=C;-K3"), "~1 -1");
    assert_int_equal(DECLARE(BOUND), ERR_OK);
    assert_string_equal(copied("plain", "K1"), "C");
    assert_string_equal(copied("plain", "K3"), "no row");
    assert_new_copy_is_equal();
    world_replay(w);
}

/* --- the built-in tables --- */

static void change_model(enum request_type request, const char *name, uint64_t token)
{
    Oneid__V1__Recommender r = {GENERATED(recommender), .of = "order.sku"};
    Oneid__V1__ModelRun holder = {GENERATED(model_run)};
    const Oneid__V1__ModelChange change = {GENERATED(model_change), .request = request,
                                           .recommender = &r,       .run = &holder,
                                           .token = token,          .nonce = ++nonce};
    assert_int_equal(run((struct command){.type = COMMAND_MODEL_SET,
                                          .name = bytes_of_str(name),
                                          .content = pack(&change.base)}),
                     ERR_OK);
}

static void declare_orders(void)
{
    assert_int_equal(DECLARE(PLAIN "}\nevents: {order: {fields: {sku: enum}, metrics: [count], "
                                   "keep_days: 400, history_days: 400}"),
                     ERR_OK);
}

/* As write_of. The rows have a `name`, and `items` for the table's first list. */
static const char *write_built_in(const struct schema_table *t, const char *rows,
                                  Oneid__V1__TableWrite write)
{
    struct error err;
    struct command c = write_of(t->name, rows, write);
    const Oneid__V1__TableWrite *all =
        generated_unpack(&oneid__v1__table_write__descriptor, c.content, &w->arena, &err);
    for (size_t i = 0; i < all->n_rows; i++) {
        Oneid__V1__TableCell *cell = all->rows[i]->cells[0];
        cell->column = t->columns[cell->type == CELL_LIST].id;
        if (cell->n_items > 0 && (cell->items[0]->removed = cell->items[0]->key[0] == '-'))
            cell->items[0]->key++;
    }
    c.content = pack(&all->base);
    return outcome_of(c);
}
#define RELATE(rows, ...)                                                                          \
    write_built_in(&BUILT_IN_RELATED, rows, (Oneid__V1__TableWrite){__VA_ARGS__})
#define RELATED(name) page_of(RELATED_TABLE, (Oneid__V1__TableQuery){.part = (name)})
#define STOCK(rows) write_built_in(&BUILT_IN_STOCK, rows, (Oneid__V1__TableWrite){.n_rows = 0})

static void test_a_run_replaces_the_related_rows(void **state)
{
    (void)state;
    declare_orders();
    change_model(REQUEST_MODEL_DEFINE, "a", 0);
    change_model(REQUEST_MODEL_DEFINE, "b", 0);
    assert_non_null(strstr(RELATE("A name=x", .part = "a"), "only a recommender's running"));
    change_model(REQUEST_MODEL_BEGIN, "a", 7);
    assert_non_null(strstr(RELATE("A name=x", .part = "b", .run = 7), "only a recommender's"));
    (void)RELATE("A name=x;B name=y;C name=z", .part = "a", .run = 7);
    (void)RELATE("A items=B", .part = "a", .run = 7, .ends_run = true);
    change_model(REQUEST_MODEL_FINISH, "a", 7);
    pass(0);
    assert_string_equal(shown(RELATED("a")), "A x B;B y;C z;");
    assert_string_equal(shown(RELATED("b")), "");

    change_model(REQUEST_MODEL_BEGIN, "a", 8);
    assert_non_null(strstr(RELATE("A name=late", .part = "a", .run = 7), "only a recommender's"));
    (void)RELATE("A name=w;B name=y", .part = "a", .run = 8);
    assert_string_equal(shown(RELATED("a")), "A w;B y;C z;");
    (void)RELATE("", .part = "a", .run = 8, .ends_run = true);
    assert_string_equal(shown(RELATED("a")), "A w;B y;");
    pass(0);
    assert_int_equal(RELATED("a")->total, 2);
    world_replay(w);
}

static void test_a_deleted_recommender_leaves_no_rows(void **state)
{
    (void)state;
    declare_orders();
    change_model(REQUEST_MODEL_DEFINE, "a", 0);
    change_model(REQUEST_MODEL_BEGIN, "a", 7);
    (void)RELATE("A name=x;B name=y", .part = "a", .run = 7);
    change_model(REQUEST_MODEL_DELETE, "a", 0);
    assert_string_equal(shown(RELATED("a")), "");

    /* Its successor writes before the upkeep has run. */
    change_model(REQUEST_MODEL_DEFINE, "a", 0);
    change_model(REQUEST_MODEL_BEGIN, "a", 8);
    (void)RELATE("B items=C", .part = "a", .run = 8);
    pass(0);
    assert_string_equal(shown(RELATED("a")), "B C;");
    assert_int_equal(RELATED("a")->total, 1);
    change_model(REQUEST_MODEL_DELETE, "a", 0);
    pass(0);
    assert_int_equal(machine_table_bytes(w->machines[0]), 0);
    world_replay(w);
}

static void test_a_write_of_stock_adds_and_removes_shops(void **state)
{
    (void)state;
    assert_int_equal(DECLARE(PLAIN), ERR_OK);
    (void)STOCK("A items=s2;A items=s3;A items=s1;A items=s2;A items=-s3;B items=s1;C items=-s1");
    const Oneid__V1__TablePage *page = page_of(STOCK_TABLE, (Oneid__V1__TableQuery){.limit = 0});
    assert_string_equal(shown(page), "A s1;B s1;");
    assert_int_equal(page->rows[0]->cells[0]->n_items, 2);
    assert_string_equal(page->rows[0]->cells[0]->items[1]->key, "s2");
    (void)STOCK("A items=-s1;B items=-s1");
    assert_int_equal(DECLARE(GOODS), ERR_OK);
    pass(0);
    assert_string_equal(shown(page_of(STOCK_TABLE, (Oneid__V1__TableQuery){.limit = 0})), "A s2;");
    world_replay(w);
}

static void test_tables_need_their_rules(void **state)
{
    (void)state;
    assert_int_equal(declare_under(GOODS, RULES_TABLES - 1), ERR_CONFLICT);
    assert_non_null(strstr(WRITE("N1"), "rules 25"));
}

#define STAGE(rows, id, before, ...)                                                               \
    WRITE_WITH("goods", rows, .file = 7, .stage = id, .staged_before = before, __VA_ARGS__)

static void keep_up(void)
{
    while (machine_tables_due(w->machines[0]) <= w->now)
        assert_int_equal(run((struct command){.type = COMMAND_TABLE_UPKEEP}), ERR_OK);
}

static void test_an_unfinished_file_changes_nothing(void **state)
{
    (void)state;
    assert_int_equal(declare_under(GOODS, RULES_ONE_MODEL), ERR_OK);
    assert_string_equal(WRITE("N1 brand=A"), "+1");
    assert_string_equal(STAGE("N1 brand=B;N2", 1, 0, .more = true), "+1 ~1");
    assert_string_equal(WRITE("N3"), "+1");
    assert_int_equal(machine_table_version(w->machines[0]), 2);
    w->now += 11 * MINUTE;
    keep_up();
    assert_non_null(strstr(STAGE("N4", 1, 1, .more = false), "ten minutes"));
    assert_string_equal(ALL(), "N1 A;N3;");

    assert_string_equal(STAGE("N1 note=x", 2, 0, .more = true), "~1");
    assert_int_equal(declare_under("goods: {for: [sku], columns: {brand: enum}}", RULES_ONE_MODEL),
                     ERR_OK);
    keep_up();
    assert_non_null(strstr(STAGE("N4", 2, 1, .more = false), "has changed"));
    assert_string_equal(ALL(), "N1 A;N3;");
}

static void test_a_whole_file_is_stored_without_its_sender(void **state)
{
    (void)state;
    assert_int_equal(declare_under(GOODS, RULES_ONE_MODEL), ERR_OK);
    assert_string_equal(WRITE("N1 brand=A;N2"), "+2");
    assert_string_equal(STAGE("-N2", 1, 0, .more = true), "-1");
    assert_string_equal(STAGE("N1 brand=B", 1, 1, .more = true), "~1");
    assert_string_equal(STAGE("N3", 1, 2, .more = false), "+1");
    assert_string_equal(STAGE("", 1, 3, .awaits = true), "");
    assert_int_equal(machine_table_version(w->machines[0]), 2);
    assert_int_equal(declare_under(GOODS ", " PLAIN, RULES_ONE_MODEL), ERR_CONFLICT);
    keep_up();
    assert_int_equal(machine_table_version(w->machines[0]), 5);
    assert_string_equal(ALL(), "N1 B;N3;");
    assert_string_equal(STAGE("", 1, 4, .awaits = true), "");
    w->now += 11 * MINUTE;
    keep_up();
    assert_non_null(strstr(STAGE("", 1, 5, .awaits = true), "ten minutes"));
}

static void test_files_that_have_ended_make_room_for_new_ones(void **state)
{
    (void)state;
    assert_int_equal(declare_under(GOODS, RULES_ONE_MODEL), ERR_OK);
    assert_string_equal(WRITE("N1 brand=A;N2 brand=A"), "+2");
    for (uint64_t id = 1; id <= 100; id++) {
        assert_string_equal(STAGE(id % 2 ? "N1 brand=B" : "N1 brand=C", id, 0, .more = true), "~1");
        assert_string_equal(STAGE(id % 2 ? "N2 brand=B" : "N2 brand=C", id, 1, .more = false),
                            "~1");
        keep_up();
        assert_string_equal(STAGE("", id, 2, .awaits = true), "");
    }
    assert_string_equal(ALL(), "N1 C;N2 C;");
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {TEST(test_a_write_changes_only_what_it_names),
                                       TEST(test_older_and_outrun_writes_lose),
                                       TEST(test_a_row_that_is_too_large_refuses_its_batch),
                                       TEST(test_nobody_sees_half_a_file),
                                       TEST(test_an_unfinished_file_changes_nothing),
                                       TEST(test_a_whole_file_is_stored_without_its_sender),
                                       TEST(test_files_that_have_ended_make_room_for_new_ones),
                                       TEST(test_a_router_sees_the_rows_of_an_open_file),
                                       TEST(test_a_table_of_places_has_its_own_limit),
                                       TEST(test_pages_keep_their_order_while_rows_change),
                                       TEST(test_earlier_values_expire_after_seven_days),
                                       TEST(test_a_steady_feed_expires_once_an_hour),
                                       TEST(test_the_version_in_the_log_does_not_expire),
                                       TEST(test_a_dropped_column_does_not_come_back),
                                       TEST(test_a_table_with_rows_is_bound_and_unbound),
                                       TEST(test_a_run_replaces_the_related_rows),
                                       TEST(test_a_deleted_recommender_leaves_no_rows),
                                       TEST(test_a_write_of_stock_adds_and_removes_shops),
                                       TEST(test_tables_need_their_rules)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
