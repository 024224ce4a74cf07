/* Finds the table, the time and the rows in Canal's flat messages and in Debezium's JSON. Flink
 * writes both with only the rows and the operation. */
#include "csv_cell.h"
#include "envelope_internal.h"

#include <base/coded.h>
#include <base/hash.h>

#include <stdlib.h>

static const char TRUNCATED[] = CODED(
    envelope_table_truncated, "the table was truncated, and the message names no rows; they "
                              "still count, so cancel its orders by an import if they should not");
static const char NO_ROWS[] =
    CODED(envelope_no_row, "the change has no row; set binlog_format=ROW and "
                           "binlog_row_image=FULL, or REPLICA IDENTITY FULL");

static const char *text_at(const struct tree *object, const char *key)
{
    const struct tree *v = tree_object_get(object, key);
    return tree_string_length(v) > 0 ? v->text : NULL;
}

static bool is_among(const char *word, const char *words)
{
    return word && csv_cell_is_among(bytes_of_str(word), words);
}

/* 0: there is none. Some producers write seconds. */
static msec_t time_at(struct envelope_frame *f, const struct tree *object, const char *key)
{
    const double seconds_max = 1e10;
    const struct tree *v = tree_object_get(object, key);
    if (!v || tree_is_null(v))
        return 0;
    bool has_digits = tree_is_string(v) && strspn(v->text, "0123456789") == v->len;
    double n = has_digits ? strtod(v->text, NULL) : tree_number_value(v);
    if ((!has_digits && !tree_is_number(v)) || n < 0 || n >= 1000 * seconds_max) {
        f->problem = CODED(envelope_time_form,
                           "the time of the change cannot be read; write milliseconds since 1970");
        return 0;
    }
    return (msec_t)(n < seconds_max ? n * 1000 : n);
}

static bool are_objects(const struct tree *list)
{
    for (size_t i = 0; i < tree_array_size(list); i++) {
        if (!tree_is_object(tree_array_get(list, i)))
            return false;
    }
    return tree_array_size(list) > 0;
}

static void read_canal_rows(struct envelope_frame *f, const struct tree *root, const char *type)
{
    const struct tree *data = tree_object_get(root, "data"), *old = tree_object_get(root, "old");
    f->op = is_among(type, "insert|")   ? ENVELOPE_INSERT
            : is_among(type, "update|") ? ENVELOPE_UPDATE
            : is_among(type, "delete|") ? ENVELOPE_DELETE
                                        : ENVELOPE_SNAPSHOT;
    f->time_ms = time_at(f, root, "es");
    f->declared = tree_object_get(root, "mysqlType");
    f->primary = tree_object_get(root, "pkNames");
    f->rows = tree_array_get(data, 0);
    f->n_rows = tree_array_size(data);
    f->old = f->op == ENVELOPE_UPDATE ? tree_array_get(old, 0) : NULL;
    if (tree_is_object(data))
        f->problem =
            CODED(envelope_maybe_maxwell,
                  "not a message of Canal, but perhaps of Maxwell: 'data' is no array; use "
                  "Canal's or Debezium's format");
    else if (!are_objects(data))
        f->problem = NO_ROWS;
    else if (f->old && tree_array_size(old) != f->n_rows)
        f->problem = CODED(envelope_old_rows_differ,
                           "'old' and 'data' differ in length; give each row its old values");
}

static void read_canal(struct envelope_frame *f, const struct tree *root)
{
    const char *type = text_at(root, "type");
    f->database = text_at(root, "database");
    f->table = text_at(root, "table");
    if (is_among(type, "insert|update|delete|init|"))
        read_canal_rows(f, root, type);
    else if (is_among(type, "truncate|"))
        f->problem = TRUNCATED;
    else if (is_among(type, "xarollback|"))
        f->skip = ENVELOPE_SKIP_ROLLBACK;
    else if (tree_is_true(tree_object_get(root, "isDdl")) ||
             is_among(type, "create|alter|erase|rename|cindex|dindex|"))
        f->skip = ENVELOPE_SKIP_DDL;
    else if (is_among(type, "query|gtid|xacommit|mheartbeat|tidb_watermark|"))
        f->skip = ENVELOPE_SKIP_CONTROL;
    else
        f->problem = CODED(envelope_not_canal,
                           "not a message of Canal: it has no known 'type'; check the format");
}

static const struct tree *find_types(const struct tree *schema)
{
    const struct tree *parts = tree_object_get(schema, "fields");
    for (size_t i = 0; i < tree_array_size(parts); i++) {
        if (is_among(text_at(tree_array_get(parts, i), "field"), "before|after|"))
            return tree_object_get(tree_array_get(parts, i), "fields");
    }
    return NULL;
}

static void read_debezium_row(struct envelope_frame *f, const struct tree *root, const char *op)
{
    const struct tree *source = tree_object_get(root, "source");
    const struct tree *before = tree_object_get(root, "before");
    bool is_snapshot = is_among(op, "r|") || is_among(text_at(source, "snapshot"), "true|last|");
    f->op = is_among(op, "u|")   ? ENVELOPE_UPDATE
            : is_among(op, "d|") ? ENVELOPE_DELETE
            : is_snapshot        ? ENVELOPE_SNAPSHOT
                                 : ENVELOPE_INSERT;
    f->time_ms = time_at(f, source, "ts_ms");
    if (f->time_ms == 0)
        f->time_ms = time_at(f, root, "ts_ms");
    f->rows = f->op == ENVELOPE_DELETE ? before : tree_object_get(root, "after");
    f->old = f->op == ENVELOPE_UPDATE && tree_is_object(before) ? before : NULL;
    f->n_rows = 1;
    if (tree_is_string(f->rows) || (!tree_is_object(f->rows) && text_at(source, "collection")))
        f->problem = CODED(
            envelope_row_form,
            "the row is no JSON object, but perhaps a document of MongoDB; send rows of tables");
    else if (!tree_is_object(f->rows))
        f->problem = NO_ROWS;
}

/* A heartbeat, or the mark of a transaction. */
static bool is_control(const struct tree *root)
{
    return (tree_object_size(root) == 1 && tree_object_get(root, "ts_ms")) ||
           (is_among(text_at(root, "status"), "begin|end|") &&
            tree_object_get(root, "event_count"));
}

static void read_debezium(struct envelope_frame *f, const struct tree *outer)
{
    const struct tree *payload = tree_object_get(outer, "payload");
    const struct tree *root = payload && tree_object_size(outer) <= 2 ? payload : outer;
    const struct tree *source = tree_object_get(root, "source");
    const char *op = text_at(root, "op");
    f->types = find_types(tree_object_get(outer, "schema"));
    f->database = text_at(source, text_at(source, "schema") ? "schema" : "db");
    f->table = text_at(source, "table");
    if (is_among(op, "c|r|u|d|"))
        read_debezium_row(f, root, op);
    else if (is_among(op, "t|"))
        f->problem = TRUNCATED;
    else if (tree_is_null(root))
        f->skip = ENVELOPE_SKIP_TOMBSTONE;
    else if (source && (tree_object_get(root, "ddl") || tree_object_get(root, "historyRecord")))
        f->skip = ENVELOPE_SKIP_DDL;
    else if (is_among(op, "m|") || is_control(root))
        f->skip = ENVELOPE_SKIP_CONTROL;
    else
        f->problem = CODED(envelope_not_debezium,
                           "not a message of Debezium: it has no known 'op'; check the format, and "
                           "remove the transform ExtractNewRecordState");
}

bool envelope_frame_read(struct envelope_frame *f, enum envelope_format format, struct arena *arena,
                         struct bytes text, struct complaint *why)
{
    *f = (struct envelope_frame){.format = format, .skip = ENVELOPE_SKIPS};
    while (text.len > 0 && memchr(" \t\r\n", text.data[text.len - 1], 4))
        text.len--;
    if (text.len == 0 || bytes_equal(text, bytes_of_str("null"))) {
        f->skip = ENVELOPE_SKIP_TOMBSTONE;
    } else if (text.len > ENVELOPE_MAX) {
        f->problem = ENVELOPE_TOO_LONG;
    } else if (text.data[0] < '\t') {
        f->problem =
            CODED(envelope_not_json,
                  "not JSON, but perhaps Avro or Protobuf; use Debezium's JsonConverter, or "
                  "canal.mq.flatMessage=true");
    } else if (!document_parse(&f->document, arena, text, DOCUMENT_UNIQUE_KEYS, why)) {
        return false;
    } else if (format == ENVELOPE_ROWS) {
        f->rows = f->document.root;
        f->n_rows = 1;
    } else {
        (format == ENVELOPE_CANAL ? read_canal : read_debezium)(f, f->document.root);
    }
    return true;
}

uint64_t envelope_frame_table(const struct envelope_frame *f)
{
    return hash64_seed(bytes_of_str(f->table), hash64(bytes_of_str(f->database))) | 1;
}

uint64_t envelope_frame_stem(const struct envelope_frame *f)
{
    uint64_t stem = 1;
    for (const char *c = f->table; *c; c++)
        stem = (*c >= '0' && *c <= '9') || *c == '_' ? stem : 131 * stem + (uint8_t)*c;
    return stem << 1 | 1;
}
