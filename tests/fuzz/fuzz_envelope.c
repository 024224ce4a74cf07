/* Fuzzes a file of messages in each format: the guess, the events and their reconciliation. */
#include <formats/value.h>
#include <importer/reconcile.h>

#include <assert.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char SCHEMA[] =
    "timezone: UTC\n"
    "identities: [{name: member, limit: 1}]\n"
    "traits: [{name: birth, type: date}, {name: points, type: counter}]\n"
    "events: {order: {key: order_no, fields: {order_no: text, amount: number}, keep_days: 9,\n"
    "                 metrics: [count], lines: {sku: enum, amount: number}}}\n";
static const char MAPPING[] =
    "event: order\n"
    "columns: {member: id member, time: time, items.sku: line sku, items.amount: line amount,\n"
    "          items.status: void}\n"
    "joined: {key: {of: [order_no], as: field order_no}}\n";

static enum error_code read_once(void *rest, struct bytes *piece, struct error *err)
{
    (void)err;
    memcpy(piece, rest, sizeof *piece);
    memset(rest, 0, sizeof *piece);
    return ERR_OK;
}

static void read_events(struct table *t)
{
    struct csv_row row;
    struct table_event e;
    struct complaint why;
    for (enum csv_status s; (s = table_next(t, &row, &e, &why)) <= CSV_REFUSED;) {
        assert(s == CSV_ROW || why.reason[0]);
        if (s == CSV_REFUSED || e.is_unpaid)
            continue;
        assert(e.event.message_id.len > 0 && e.event.n_ids > 0);
        assert(!envelope_is_gone(&row) || !e.is_record ||
               oneid_find_value(e.event.fields, e.event.n_fields, "void"));
    }
    (void)reconcile_result(t->reconcile);
}

static void read_file(struct schema_version *schema, struct bytes text, enum envelope_format format,
                      bool guesses)
{
    struct envelope *envelope = envelope_open(format);
    struct table_stream stream = {0};
    struct table t = {.envelope = envelope, .stream = &stream, .tally.memory_max = 1 << 20};
    struct unpack *input = NULL;
    struct buf guess = {0};
    struct error err;
    char problem[CSV_PROBLEM_MAX];
    envelope_add_table(envelope, guesses ? NULL : "*.orders");
    if (!unpack_open(&(struct unpack_plan){.read = read_once, .ctx = &text}, &input, &err) &&
        !table_open(&t, input, false, schema, &err) &&
        (!guesses || !table_guess(&t, &guess, NULL, problem, &err)) &&
        !table_take_map(&t, "map", guesses ? buf_bytes(&guess) : bytes_of_str(MAPPING), true,
                        &err) &&
        !table_begin(&t, false, &err) && !reconcile_start(&t, &err))
        read_events(&t);
    table_close(&t);
    unpack_close(input);
    envelope_close(envelope);
    buf_free(&guess);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct schema_version *schema;
    if (!schema && schema_version_open(1, bytes_of_str(SCHEMA), &schema, &(struct error){0}))
        abort();
    for (enum envelope_format format = ENVELOPE_ROWS; format <= ENVELOPE_DEBEZIUM; format++) {
        read_file(schema, bytes_of(data, size), format, false);
        read_file(schema, bytes_of(data, size), format, true);
    }
    return 0;
}
