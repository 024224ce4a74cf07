/* Fuzzes the reader of CSV and of flat JSON, the guess, and the rows under a mapping. That is
 * the guessed one, or what the input has before a line "---". */
#include <formats/csv_event.h>

#include <cluster/schema_version.h>

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define REQUIRE(what)                                                                              \
    do {                                                                                           \
        if (!(what))                                                                               \
            abort();                                                                               \
    } while (0)

static const char SCHEMA[] =
    "timezone: UTC\n"
    "identities: [{name: member, limit: 1}, {name: phone, limit: 3, normalize: phone}]\n"
    "traits: [{name: city, type: enum}, {name: birth, type: date}, {name: points, type: counter},\n"
    "         {name: interests, type: set}]\n"
    "events: {order: {key: order_no, fields: {order_no: text, amount: number}, metrics: [count],\n"
    "                 lines: {sku: enum, qty: number, amount: number}, keep_days: 9}}\n"
    "currency: CNY\n";

static void account_for(struct csv_events *events, const struct csv_row *rows)
{
    size_t n_places, n_rows = 0;
    const struct csv_place *places = csv_events_places(events, &n_places);
    for (const struct csv_row *row = rows; row; row = row->next, n_rows++) {
        for (size_t i = 0; i < n_places; i++) {
            REQUIRE(bytes_is_utf8(csv_value(events, row, i)));
            REQUIRE(!places[i].column || places[i].column->role != COLUMN_VOID ||
                    csv_events_status(events, rows, row, i).reading <= READING_REFUND);
        }
    }
    struct csv_account a = csv_events_account(events, rows);
    REQUIRE(a.n_rows == n_rows && (a.outcome < CSV_REFUND || a.money >= 0));
}

/* `events` may be NULL. */
static void read_rows(struct csv *csv, const struct csv_row *head, struct csv_events *events)
{
    struct csv_row row;
    struct complaint why;
    enum csv_status status;
    uint64_t lines[2] = {0};
    while ((status = events ? csv_events_next(events, csv, true, &row, &why)
                            : csv_next(csv, &row, &why)) != CSV_END) {
        REQUIRE(status <= CSV_REFUSED);
        uint64_t *last = &lines[status == CSV_REFUSED &&
                                !row.next]; /* an order is given after the broken rows within it */
        REQUIRE(row.line > *last);
        *last = row.line;
        if (status == CSV_REFUSED)
            continue;
        REQUIRE(row.n_cells == head->n_cells);
        if (events)
            account_for(events, &row);
        const struct csv_event *e = events ? csv_events_read(events, &row, &why) : NULL;
        REQUIRE(!events || (e ? e->event.n_ids > 0 || e->is_unpaid
                              : why.reason[0] && why.column <= row.n_cells));
        for (size_t i = 0; i < row.n_cells; i++)
            REQUIRE(bytes_is_utf8(row.cells[i]));
    }
}

static void map_and_read(struct csv *csv, const struct csv_row *head, const struct schema *schema,
                         struct bytes text)
{
    struct column_map map;
    struct csv_events *events = NULL;
    if (column_map_parse("mapping", text, schema, &map, NULL) == ERR_OK) {
        (void)column_map_hash(&map);
        (void)csv_events_open(&map, head, &events, NULL);
    }
    read_rows(csv, head, events);
    csv_events_close(events);
    column_map_close(&map);
}

/* 0: the input has none. */
static size_t mapping_len(const uint8_t *data, size_t size)
{
    for (size_t at = 0; at + 5 <= size; at++) {
        if (memcmp(data + at, "\n---\n", 5) == 0)
            return at + 1;
    }
    return 0;
}

static void guess_and_read(struct csv *csv, const struct csv_row *head, const struct schema *schema)
{
    struct buf text = {0};
    char problem[CSV_PROBLEM_MAX];
    (void)csv_lacks_head(head, schema);
    struct csv_sample *sample = csv_sample_open(head);
    REQUIRE(sample && csv_sample_take(sample, csv) == CSV_END);
    REQUIRE(csv_guess(sample, schema, bytes_of(NULL, 0), &text, NULL, problem));
    csv_sample_close(sample);
    csv_rewind(csv);
    map_and_read(csv, head, schema, buf_bytes(&text));
    buf_free(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct schema_version *version;
    struct csv *csv;
    struct csv_row head;
    struct complaint why;
    REQUIRE(version || schema_version_open(1, bytes_of_str(SCHEMA), &version, NULL) == ERR_OK);
    const struct schema *schema = schema_version_schema(version);
    REQUIRE(csv_open(NULL, &csv, NULL) == ERR_OK);
    size_t own = mapping_len(data, size);
    for (size_t at = own ? own + 4 : 0; at < size; at += 7)
        csv_feed(csv, bytes_of(data + at, size - at < 7 ? size - at : 7));
    csv_feed(csv, bytes_of(NULL, 0));
    enum csv_status status = csv_find_head(csv, csv_is_familiar, schema, &head, &why);
    REQUIRE(status == CSV_ROW || status == CSV_FAILED);
    if (status == CSV_ROW && own)
        map_and_read(csv, &head, schema, bytes_of(data, own));
    else if (status == CSV_ROW)
        guess_and_read(csv, &head, schema);
    csv_close(csv);
    return 0;
}
