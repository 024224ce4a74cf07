/* Writes a row of a message as cells. The keys of a column of JSON become "items.sku", and each
 * object of an array has a row, as each line of an order has in a file. */
#include "csv_cell.h"
#include "envelope_internal.h"
#include "json_table.h"

#include <base/alloc.h>
#include <base/iso_time.h>
#include <cluster/tables.h>
#include <formats/csv_look.h>
#include <formats/csv_level.h>

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

/* --- the head --- */

/* h->n: there is none. */
static size_t find_column(const struct envelope_head *h, const char *name)
{
    size_t i = 0, len = strlen(name);
    while (i < h->n && (h->names[i].len != len || strcasecmp(h->texts[i], name) != 0))
        i++;
    return i;
}

static void add_column(struct envelope_head *h, const char *name, enum envelope_use use)
{
    size_t i = find_column(h, name), len = strlen(name);
    if (i == COLUMNS_MAX)
        return;
    if (i == h->n) {
        h->texts[h->n++] = memcpy(zalloc_or_abort(len + 1), name, len + 1);
        h->names[i] = bytes_of(h->texts[i], len);
    }
    h->uses[i] = use > h->uses[i] ? use : h->uses[i];
    h->has_inner |= use != ENVELOPE_UNUSED && strchr(name, '.');
}

static bool is_date_trait(const struct column *c)
{
    return (c->role == COLUMN_TRAIT && c->trait->type == TRAIT_DATE && !c->is_seconds) ||
           (c->cell && c->cell->type == CELL_DATE);
}

static enum envelope_use use_of(const struct column_map *map, const struct column *c)
{
    enum column_role role = c->role;
    if (column_role_is_time(role) || role == COLUMN_LAST_DAY || role == COLUMN_CONSENT_AT ||
        role == COLUMN_OPTOUT || is_date_trait(c) || csv_level_is_in(map->schema, c, true))
        return ENVELOPE_AS_TIME;
    bool is_number = role == COLUMN_BALANCE || role == COLUMN_ADD || role == COLUMN_SPEND ||
                     column_role_is_money(role) ||
                     (role == COLUMN_TRAIT && c->trait->type == TRAIT_NUMBER) ||
                     (c->cell && c->cell->type == CELL_NUMBER) || column_number_field(map, c);
    if (is_number && c->n_values == 0)
        return ENVELOPE_AS_NUMBER;
    return role == COLUMN_SKIP ? ENVELOPE_UNUSED : ENVELOPE_AS_TEXT;
}

static enum envelope_use guess_use(const char *name)
{
    if (csv_cell_mentions(name, "birth|date|time|_at|生日|日期|时间|"))
        return ENVELOPE_AS_TIME;
    uint32_t hints = csv_look_name(bytes_of_str(name));
    return (hints & CSV_NAME_MONEY) && !(hints & (CSV_NAME_KIND | CSV_NAME_SETTING))
               ? ENVELOPE_AS_NUMBER
               : ENVELOPE_AS_TEXT;
}

static bool is_made(const struct column_map *map, const char *name)
{
    for (const struct column *c = map->columns; c < map->columns + map->n_columns; c++) {
        if (column_is_made(c) && strcmp(c->name, name) == 0)
            return true;
    }
    return false;
}

static bool is_listed(const char *name, const char *const *names, size_t n)
{
    while (n > 0 && strcasecmp(names[n - 1], name) != 0)
        n--;
    return n > 0;
}

static bool is_in_event_key(const struct column_map *map, const char *name)
{
    const struct schema *s = map->schema;
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        const struct schema_field *f = schema_any_field_by_name(e, bytes_of_str(name));
        bool is_part = f && f->id == e->key;
        for (size_t k = 0; f && k < e->n_scopes; k++)
            is_part |= e->scopes[k].field->id == f->id;
        if (is_part && (e == map->event || column_map_find(map, COLUMN_EVENT)))
            return true;
    }
    return false;
}

static bool is_name(const struct column_map *map, const struct column *c)
{
    const struct column *refund = column_map_find(map, COLUMN_REFUND);
    return c->role == COLUMN_ID || c->role == COLUMN_KEY || c->role == COLUMN_MESSAGE_ID ||
           c->role == COLUMN_REFUND_OF ||
           ((c->role == COLUMN_REFUND || c->role == COLUMN_EXCHANGE) && c->n_parts > 1) ||
           (c->role == COLUMN_TIME && refund) || /* it names a refund that has no id */
           (c->role == COLUMN_FIELD && is_in_event_key(map, c->target)) ||
           is_listed(c->name, map->key, map->n_key);
}

static struct envelope_column describe(const struct column_map *map, const char *name)
{
    struct envelope_column d = {.is_name = is_listed(name, map->key, map->n_key),
                                .keeps_number = column_map_accepts(map, "enum_number", name),
                                .keeps_id = column_map_accepts(map, "encoded_id", name)};
    for (const struct column *c = map->columns; c < map->columns + map->n_columns; c++) {
        if (c->role == COLUMN_SKIP || !(column_is_made(c) ? is_listed(name, c->parts, c->n_parts)
                                                          : is_listed(name, &c->name, 1)))
            continue;
        if (!d.mapped || (c->n_values > 0 && d.mapped->n_values == 0))
            d.mapped = c;
        if (map->lists[0] && (c->role == COLUMN_TAGS || (c->trait && c->trait->type == TRAIT_SET)))
            d.separators = map->lists;
        d.is_name |= is_name(map, c);
        d.is_unscaled_money |= column_is_unscaled_money(map, c);
    }
    return d;
}

enum error_code envelope_head_map(struct envelope_head *h, const struct column_map *map,
                                  struct error *err)
{
    memset(h->uses, 0, sizeof h->uses);
    memset(h->is_date, 0, sizeof h->is_date);
    h->is_mapped = true;
    for (const struct column *c = map->columns; c < map->columns + map->n_columns; c++) {
        if (!column_is_made(c))
            add_column(h, c->name, use_of(map, c));
        for (size_t i = 0; i < c->n_parts; i++) /* a time of day follows its date */
            add_column(h, c->parts[i], i == 0 ? use_of(map, c) : ENVELOPE_AS_TEXT);
        size_t source = find_column(h, c->n_parts ? c->parts[0] : c->name);
        if (source < h->n && is_date_trait(c))
            h->is_date[source] = true;
    }
    for (size_t i = 0; i < map->n_key; i++) {
        if (!is_made(map, map->key[i]))
            add_column(h, map->key[i], ENVELOPE_AS_TEXT);
    }
    for (size_t i = 0; i < map->n_row_id; i++)
        add_column(h, map->row_id[i], ENVELOPE_AS_TEXT);
    for (size_t i = 0; i < map->refunds.match.n; i++)
        add_column(h, map->refunds.match.own[i], ENVELOPE_AS_TEXT);
    for (size_t i = 0; i < h->n; i++)
        h->columns[i] = describe(map, h->texts[i]);
    for (size_t k = 0; k < map->n_instants; k++) {
        size_t i = find_column(h, map->instants[k]);
        if (i == h->n || h->uses[i] < ENVELOPE_AS_TIME)
            return error_set(err, ERR_CONFIG,
                             "instants: '%s' is not mapped as a time; correct or remove the name",
                             map->instants[k]);
        h->uses[i] = ENVELOPE_AS_INSTANT;
    }
    for (size_t k = 0; k < map->n_types; k++) {
        const struct column_type *t = &map->types[k];
        const bool is_time = t->type == COLUMN_SQL_DATETIME;
        size_t i = find_column(h, t->name);
        if (i == h->n || (is_time ? h->uses[i] != ENVELOPE_AS_TIME : !h->uses[i]))
            return error_set(err, ERR_CONFIG,
                             "types: '%s' is not mapped%s; correct or remove the name", t->name,
                             is_time ? " as a time" : "");
        h->columns[i].type = t->type;
    }
    return ERR_OK;
}

void envelope_head_close(struct envelope_head *h)
{
    for (size_t i = 0; i < h->n; i++)
        free(h->texts[i]);
    buf_free(&h->scratch);
    buf_free(&h->labels);
}

/* --- Debezium's types --- */

static const char UNAVAILABLE[] = "__debezium_unavailable_value";
static const char LEFT_OUT[] =
    CODED(envelope_value_left_out, "Debezium has left out the value; set REPLICA IDENTITY FULL");

/* The column's entry in the schema, or NULL. */
static const struct tree *field_of(const struct tree *types, const char *name)
{
    for (size_t i = 0; i < tree_array_size(types); i++) {
        const char *field = tree_string_value(tree_object_get(&types->items[i], "field"));
        if (field && tree_key_is(field, name))
            return &types->items[i];
    }
    return NULL;
}

/* The last word of its logical type, such as "Date"; may be "". */
static const char *type_of(const struct tree *field)
{
    const char *type = tree_string_value(tree_object_get(field, "name"));
    const char *dot = type ? strrchr(type, '.') : NULL;
    return dot ? dot + 1 : "";
}

/* Without a schema, the size tells the unit. 0 and 1, 19900102 and seconds since 1970 stay.
 * A date, such as a birthday, may be a midnight near 1970 in milliseconds. */
static const char *type_by_size(int64_t n, bool is_date)
{
    double size = n < 0 ? -(double)n : (double)n;
    if (size < 3e6)
        return n == 0 || n == 1 ? "" : "Date";
    if (size < 1e10 && !(is_date && n % MSEC_PER_DAY == 0))
        return "";
    return size < 1e13 ? "Timestamp" : size < 1e16 ? "MicroTimestamp" : "NanoTimestamp";
}

/* A DATETIME counts from 1970 as if it were in UTC, so its text gets no zone. False: no time. */
static bool write_time(const char *type, int64_t n, bool is_instant, struct iso_text *out)
{
    enum { DAY_FIRST = -719162, DAY_LAST = 2932896 }; /* the years 1 to 9999 */
    struct bytes word = bytes_of_str(type);
    if (strcmp(type, "Date") == 0 && n >= DAY_FIRST && n <= DAY_LAST) {
        *out = iso_time_date((int32_t)n);
        return true;
    }
    n /= csv_cell_take(&word, "Micro") ? 1000 : csv_cell_take(&word, "Nano") ? 1000000 : 1;
    if (!csv_cell_is_among(word, "timestamp|time|") || n / MSEC_PER_DAY < DAY_FIRST ||
        n / MSEC_PER_DAY > DAY_LAST)
        return false;
    *out = iso_time_stamp(n, n % 1000 ? ISO_MILLISECONDS : ISO_SECONDS);
    bool is_zero = n == 0 && csv_cell_is_among(word, "timestamp|"); /* MySQL's 0000-00-00 */
    out->text[is_zero ? 0 : strlen(out->text) - !is_instant] = '\0';
    return true;
}

static const char SIGNS[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=";

static bool looks_like_base64(const struct tree *v)
{
    size_t len = tree_string_length(v);
    if (len == 0)
        return tree_object_get(v, "scale") != NULL;
    return len % 4 == 0 && strspn(v->text, "0123456789") < len && strspn(v->text, SIGNS) == len &&
           !csv_cell_is_among(bytes_of(v->text, len), "null|none|");
}

/* Any text may be an id, so the mapping must say. A positive number begins with A to f. */
static bool may_be_encoded_id(const struct tree *v)
{
    size_t len = tree_string_length(v);
    bool has_sign = false;
    if (len == 0 || len > 12 || v->text[0] < 'A' || v->text[0] > 'f' || !looks_like_base64(v))
        return false;
    for (size_t i = 1; i < len; i++)
        has_sign |=
            v->text[i] == '=' || (islower((uint8_t)v->text[i - 1]) && isupper((uint8_t)v->text[i]));
    return has_sign;
}

/* Debezium writes a BIGINT UNSIGNED from 2^63 on as negative. A small one, such as -1, is a guest.
 */
static bool may_have_wrapped(const struct tree *v)
{
    return tree_is_integer(v) && v->integer < INT32_MIN;
}

/* False: it is neither wrapped nor in base64, or has over 64 bits. */
static bool decode_unsigned(const struct tree *v, uint64_t *out)
{
    *out = (uint64_t)tree_integer_value(v);
    if (tree_string_length(v) == 0 || !looks_like_base64(v))
        return tree_integer_value(v) < 0;
    const size_t len = strcspn(v->text, "=");
    for (size_t i = 0; i < len; i++) {
        const unsigned bits = i + 1 < len ? 6 : 6 - (unsigned)(6 * len % 8);
        if (bits > 0 && *out >> (64 - bits) != 0)
            return false;
        *out = *out << bits | (uint64_t)(strchr(SIGNS, v->text[i]) - SIGNS) >> (6 - bits);
    }
    return true;
}

/* MySQL's zero TIMESTAMP in a NOT NULL column. */
static bool is_zero_instant(struct bytes text)
{
    if (!csv_cell_take(&text, "1970-01-01T00:00:00"))
        return false;
    while (csv_cell_take(&text, ".") || csv_cell_take(&text, "0"))
        continue;
    return bytes_equal(text, bytes_of_str("Z"));
}

/* --- a row --- */

struct filling {
    struct envelope_head *head;
    struct envelope_frame *frame;
    struct arena *arena;
    struct complaint *why;
    enum csv_status status;
    size_t width;         /* cells of a row */
    struct bytes **lines; /* cells of the arrays' objects; no data: not set */
    size_t n_lines;
    struct bytes *own; /* the other cells */
};

static void refuse(struct filling *f, const char *name, const char *reason)
{
    if (f->status != CSV_ROW)
        return;
    f->status = CSV_REFUSED;
    (void)snprintf(f->why->reason, sizeof f->why->reason, "%s: %s", document_show(name).text,
                   reason);
}

/* The next row would be misread too. */
static void stop_if(struct filling *f, bool applies, size_t column, const char *reason)
{
    const struct column *c = f->head->columns[column].mapped;
    if (!applies || f->status != CSV_ROW)
        return;
    refuse(f, c && !column_is_made(c) ? c->name : f->head->texts[column], reason);
    f->status = CSV_FAILED;
}

static bool is_allocated(struct filling *f, const void *p)
{
    if (!p) {
        f->status = CSV_FAILED;
        *f->why = (struct complaint){.reason = COMPLAINT_NO_MEMORY};
    }
    return p != NULL;
}

/* Flink writes 1200 as 1.2E+3. No spreadsheet has rounded that, and a double holds 15 digits. */
static struct bytes text_of(struct filling *f, const struct tree *v)
{
    double n = tree_number_value(v);
    struct tree whole = {.kind = TREE_INTEGER, .integer = n > -1e15 && n < 1e15 ? (int64_t)n : 0};
    if (tree_is_real(v) && (double)whole.integer == n)
        v = &whole;
    struct bytes text = json_table_text(&f->frame->document, v, &f->head->scratch);
    (void)is_allocated(f, text.data);
    return text;
}

static struct bytes copy_of(struct filling *f, const char *text)
{
    return text_of(
        f, &(struct tree){.kind = TREE_STRING, .text = text, .len = (uint32_t)strlen(text)});
}

static struct bytes labels_text(struct filling *f)
{
    struct buf *labels = &f->head->labels;
    buf_put_u8(labels, 0);
    return copy_of(f, (const char *)labels->data);
}

static void check_money(struct filling *f, size_t column, const char *type)
{
    stop_if(f,
            type && f->head->columns[column].is_unscaled_money &&
                (strstr(type, "int") || strstr(type, "INT")),
            column,
            CODED(envelope_whole_money,
                  "money in a column of integers may be in cents; add scale: {COLUMN: 0.01} to "
                  "the mapping, or 1 for whole units"));
}

static struct bytes canal_text_of(struct filling *f, const struct tree *v, size_t column)
{
    struct envelope_head *h = f->head;
    bool may_be_number = tree_is_string(v) && (isdigit((uint8_t)v->text[0]) || v->text[0] == '-');
    const char *type =
        may_be_number ? tree_string_value(tree_object_get(f->frame->declared, v->key)) : NULL;
    if (!type)
        return text_of(f, v);
    check_money(f, column, type);
    enum envelope_labels labels =
        envelope_labels_read(&h->columns[column], bytes_of_str(type), v->text, &h->labels);
    if (labels == ENVELOPE_LABELS_TOO_FEW && h->columns[column].mapped)
        refuse(f, v->key,
               CODED(envelope_unknown_label,
                     "its ENUM or SET has no such label in 'mysqlType'; let Canal read the table's "
                     "definition again"));
    stop_if(f,
            labels == ENVELOPE_LABELS_UNSURE && h->columns[column].mapped &&
                !h->columns[column].keeps_number,
            column,
            CODED(envelope_enum_number,
                  "an ENUM or SET comes as its number; translate the numbers under 'values', or "
                  "keep them with accept: {enum_number COLUMN: yes}"));
    return labels == ENVELOPE_LABELS_FOUND ? labels_text(f) : text_of(f, v);
}

/* The types that Debezium writes as texts. With `isostring`, local times and dates end with a Z. */
static struct bytes typed_text_of(struct filling *f, const struct tree *v, size_t column,
                                  const char *type)
{
    struct envelope_head *h = f->head;
    const struct envelope_column *c = &h->columns[column];
    if (tree_is_string(v) && c->separators && !c->is_name && c->mapped->n_values == 0 &&
        strcmp(type, "EnumSet") == 0) {
        buf_reset(&h->labels);
        for (size_t at = 0, len; at < v->len; at += len + 1) {
            len = strcspn(v->text + at, ",");
            envelope_labels_append(&h->labels, bytes_of(v->text + at, len), c->separators);
        }
        return labels_text(f);
    }
    struct bytes text = text_of(f, v);
    if (bytes_equal(text, bytes_of_str("1970-01-01Z"))) /* MySQL's 0000-00-00 is no birthday */
        return h->is_date[column] ? bytes_of("", 0) : text;
    if (h->is_date[column] && !c->is_name && is_zero_instant(text))
        return bytes_of("", 0);
    bool is_time = h->uses[column] == ENVELOPE_AS_TIME;
    bool is_local = strncmp(type, "Iso", 3) == 0 && h->uses[column] != ENVELOPE_AS_INSTANT;
    if ((is_local && !c->is_name) || (is_time && text.len == strlen("1990-01-01Z")))
        (void)csv_cell_take_last(&text, "Z");
    else
        stop_if(f, is_local && is_time && tree_is_string(v), column,
                CODED(envelope_key_is_local,
                      "a local time in a key comes as UTC; add types: {COLUMN: datetime} to the "
                      "mapping, or instants: [COLUMN] to keep its keys"));
    return text;
}

static struct bytes debezium_text_of(struct filling *f, const struct tree *v, size_t column)
{
    enum envelope_use use = f->head->uses[column];
    const struct tree *types = f->frame->types;
    const struct tree *field = field_of(types, v->key);
    const char *type = type_of(field);
    struct iso_text time;
    bool is_instant = use == ENVELOPE_AS_INSTANT, is_assumed = !types && use == ENVELOPE_AS_TIME;
    if (is_assumed || (is_instant && !type[0]))
        type = type_by_size(tree_integer_value(v), f->head->is_date[column]);
    if (f->head->is_date[column] && tree_is_integer(v) && v->integer == 0 &&
        strcmp(type, "Date") == 0 && tree_object_get(field, "optional") &&
        !tree_is_true(tree_object_get(field, "optional")))
        return bytes_of("", 0); /* 0000-00-00 in a NOT NULL column is no birthday */
    f->head->is_assumed_local[column] |= is_assumed && strstr(type, "Timestamp");
    if (type[0] && tree_is_integer(v) && write_time(type, v->integer, is_instant, &time))
        return copy_of(f, time.text);
    struct bytes text = typed_text_of(f, v, column, type);
    check_money(f, column, tree_string_value(tree_object_get(field, "type")));
    stop_if(f,
            f->head->columns[column].is_name && !f->head->columns[column].keeps_id &&
                (may_have_wrapped(v) || (!types && may_be_encoded_id(v))),
            column,
            CODED(envelope_encoded_id,
                  "it looks like a number in base64, or like a wrapped BIGINT UNSIGNED; add "
                  "types: {COLUMN: unsigned}, or accept: {encoded_id COLUMN: yes}"));
    /* An array has the placeholder as its only element. */
    if (use != ENVELOPE_UNUSED && text.data && bytes_equal(text, bytes_of_str(UNAVAILABLE)))
        refuse(f, v->key, LEFT_OUT);
    bool is_encoded = types ? strstr(type, "Decimal") && !tree_is_number(v) && !tree_is_null(v)
                            : use == ENVELOPE_AS_NUMBER && looks_like_base64(v);
    if (is_encoded && (f->head->is_mapped ? use != ENVELOPE_UNUSED : use == ENVELOPE_AS_NUMBER)) {
        refuse(f, v->key,
               CODED(envelope_decimal_encoded,
                     "a decimal in base64; set Debezium's decimal.handling.mode to string"));
        if (!f->head->is_mapped) /* a guess would leave out the money */
            f->status = CSV_FAILED;
    }
    return text;
}

/* Flattening drops the types, so a DATETIME cannot be told from a BIGINT. */
static struct bytes plain_text_of(struct filling *f, const struct tree *v, size_t column)
{
    stop_if(f,
            f->frame->is_flattened && f->head->uses[column] == ENVELOPE_AS_TIME &&
                type_by_size(tree_integer_value(v), false)[0],
            column,
            CODED(envelope_flattened_time,
                  "a flattened row does not say what this number is; add types: {COLUMN: "
                  "datetime} to the mapping, or instants: [COLUMN]"));
    return text_of(f, v);
}

/* No data: the mapping's `types` does not change this value. */
static struct bytes declared_text_of(struct filling *f, const struct tree *v, size_t column)
{
    const enum column_sql_type type = f->head->columns[column].type;
    const int64_t n = tree_integer_value(v);
    struct iso_text time;
    char digits[sizeof "18446744073709551615"];
    uint64_t number;
    if (type == COLUMN_SQL_UNSIGNED && decode_unsigned(v, &number)) {
        (void)snprintf(digits, sizeof digits, "%" PRIu64, number);
        return copy_of(f, digits);
    }
    if (type != COLUMN_SQL_DATETIME)
        return bytes_of(NULL, 0);
    const char *unit = type_by_size(n, f->head->is_date[column]);
    if (!unit[0] && n >= 1000000000 && write_time("Timestamp", 1000 * n, false, &time))
        return copy_of(f, time.text); /* seconds */
    if (write_time(unit, n, false, &time))
        return copy_of(f, time.text);
    struct bytes text = tree_is_string(v) ? text_of(f, v) : bytes_of(NULL, 0);
    if (f->head->is_date[column] && is_zero_instant(text))
        return bytes_of("", 0);
    return csv_cell_take_last(&text, "Z") || csv_cell_take_last(&text, "+00:00")
               ? text
               : bytes_of(NULL, 0);
}

/* Marks the used columns within `name` as present. False: there are none. */
static bool mark_inner(struct filling *f, const char *name)
{
    const struct envelope_head *h = f->head;
    size_t len = strlen(name);
    bool has_any = false;
    for (size_t i = 0; h->has_inner && i < h->n; i++) {
        if (h->uses[i] == ENVELOPE_UNUSED || h->names[i].len <= len ||
            h->names[i].data[len] != '.' || strncasecmp(h->texts[i], name, len) != 0)
            continue;
        has_any = true;
        if (!f->own[i].data)
            f->own[i] = bytes_of("", 0);
    }
    return has_any;
}

/* A column of JSON arrives as a text. NULL: it is no JSON. */
static const struct tree *parse_inner(struct filling *f, const struct tree *v)
{
    struct document d;
    if (!tree_is_string(v))
        return v;
    size_t size = v->len + sizeof "{\"\":null}";
    char *text = arena_alloc(f->arena, size);
    if (!is_allocated(f, text))
        return NULL;
    (void)snprintf(text, size, "{\"\":%s}", v->len ? v->text : "null");
    return document_parse(&d, f->arena, bytes_of_str(text), DOCUMENT_LAST_KEY_WINS,
                          &(struct complaint){0})
               ? d.root->items
               : NULL;
}

/* NOLINTBEGIN(misc-no-recursion): the names' length bounds the depth */
static void put_value(struct filling *f, struct bytes *cells, const char *name,
                      const struct tree *v);

static void put_object(struct filling *f, struct bytes *cells, const char *outer,
                       const struct tree *object)
{
    char name[COLUMN_NAME_MAX + 1];
    for (size_t i = 0; i < tree_object_size(object) && f->status == CSV_ROW; i++) {
        const struct tree *v = &object->items[i];
        if (snprintf(name, sizeof name, "%s.%s", outer, v->key) < (int)sizeof name)
            put_value(f, cells, name, v);
    }
}

static void put_lines(struct filling *f, const char *name, const struct tree *list)
{
    if (list->len > EVENT_LINES_MAX)
        refuse(f, name,
               CODED(envelope_too_many_lines,
                     "the order has more than 2,000 lines; give its parts their own numbers"));
    for (size_t i = 0; i < list->len && f->status == CSV_ROW; i++) {
        if (i == f->n_lines)
            f->lines[f->n_lines++] = arena_zalloc(f->arena, f->width * sizeof *f->own);
        if (!tree_is_object(&list->items[i]))
            refuse(f, name, CODED(envelope_line_form, "a line is no JSON object; correct the row"));
        if (is_allocated(f, f->lines[i]))
            put_object(f, f->lines[i], name, &list->items[i]);
    }
}

/* False: the value has no parts that are read. */
static bool put_inner(struct filling *f, struct bytes *cells, const char *name,
                      const struct tree *v)
{
    bool is_wanted = mark_inner(f, name);
    bool may_have_parts = !tree_is_string(v) || v->text[0] == '[' || v->text[0] == '{';
    if (!is_wanted && !(f->head->is_exploring && !f->head->is_mapped && may_have_parts))
        return false;
    const char *only = tree_string_value(tree_is_array(v) ? tree_array_get(v, 0) : v);
    if (is_wanted && only && strcmp(only, UNAVAILABLE) == 0)
        refuse(f, name, LEFT_OUT);
    v = parse_inner(f, v);
    if (tree_is_object(v))
        put_object(f, cells, name, v);
    else if (cells == f->own && tree_is_array(v) &&
             (is_wanted || tree_is_object(tree_array_get(v, 0))))
        put_lines(f, name, v);
    else if (is_wanted && !tree_is_null(v))
        refuse(f, name,
               CODED(envelope_lines_form,
                     "expected a JSON object, or one array of them; correct the row"));
    else
        return is_wanted;
    return true;
}

static bool can_be_mapped(const char *name)
{
    size_t len = 0;
    while ((uint8_t)name[len] >= ' ' && name[len] != 0x7F)
        len++;
    return len > 0 && len <= COLUMN_NAME_MAX && !name[len];
}

static void put_value(struct filling *f, struct bytes *cells, const char *name,
                      const struct tree *v)
{
    struct envelope_head *h = f->head;
    bool has_parts = put_inner(f, cells, name, v);
    size_t i = find_column(h, name);
    if (i == h->n && h->is_exploring && !has_parts && can_be_mapped(name))
        add_column(h, name, h->is_mapped ? ENVELOPE_UNUSED : guess_use(name));
    enum envelope_format format = name == v->key ? f->frame->format : ENVELOPE_ROWS;
    if (i == h->n)
        return;
    cells[i] = h->columns[i].type ? declared_text_of(f, v, i) : bytes_of(NULL, 0);
    if (!cells[i].data)
        cells[i] = format == ENVELOPE_DEBEZIUM ? debezium_text_of(f, v, i)
                   : format == ENVELOPE_CANAL  ? canal_text_of(f, v, i)
                                               : plain_text_of(f, v, i);
}
/* NOLINTEND(misc-no-recursion) */

/* A mapping that reads the marks has its own meaning for them. */
void envelope_cells_unflatten(const struct envelope_head *h, struct envelope_frame *frame)
{
    const struct tree *deleted = tree_object_get(frame->rows, "__deleted");
    const char *word = tree_string_value(deleted);
    const char *op = tree_string_value(tree_object_get(frame->rows, "__op"));
    frame->is_flattened = deleted || op;
    for (size_t i = 0; frame->is_flattened && i < h->n; i++) {
        if (h->uses[i] != ENVELOPE_UNUSED &&
            (strcasecmp(h->texts[i], "__deleted") == 0 || strcasecmp(h->texts[i], "__op") == 0))
            return;
    }
    if (tree_is_true(deleted) || (word && strcmp(word, "true") == 0) ||
        (op && strcmp(op, "d") == 0))
        frame->op = ENVELOPE_DELETE;
    else if (op && strcmp(op, "r") == 0)
        frame->op = ENVELOPE_SNAPSHOT;
}

/* A version replaces its order, so a part of a row would wipe the rest. */
static void check_whole(struct filling *f)
{
    const struct envelope_head *h = f->head;
    for (size_t i = 0; i < h->n; i++) {
        if (f->own[i].data)
            continue;
        f->own[i] = bytes_of("", 0);
        if (h->is_mapped && h->uses[i] != ENVELOPE_UNUSED && f->frame->format != ENVELOPE_ROWS &&
            !tree_object_get(f->frame->declared, h->texts[i]))
            refuse(
                f, h->texts[i],
                CODED(
                    envelope_column_missing,
                    "the row lacks this column; correct the mapping, or set binlog_row_image=FULL "
                    "or REPLICA IDENTITY FULL"));
    }
}

static void link_lines(struct filling *f, struct csv_row *row)
{
    row->cells = f->own;
    row->n_cells = f->head->n;
    for (size_t k = 0; k < f->n_lines; k++) {
        for (size_t i = 0; i < row->n_cells; i++)
            f->lines[k][i] = f->lines[k][i].data ? f->lines[k][i] : f->own[i];
        if (k > 0) {
            struct csv_row *next = arena_alloc(f->arena, sizeof *next);
            if (!is_allocated(f, next))
                return;
            *next = *row;
            row->next = next;
            row = next;
        }
        row->cells = f->lines[k];
    }
}

static void put_columns(struct filling *f, const struct tree *now, const struct tree *old)
{
    for (size_t k = 0; k < now->len && f->status == CSV_ROW; k++) {
        if (!tree_object_get(old, now->items[k].key))
            put_value(f, f->own, now->items[k].key, &now->items[k]);
    }
    for (size_t k = 0; k < tree_object_size(old) && f->status == CSV_ROW; k++)
        put_value(f, f->own, old->items[k].key, &old->items[k]);
}

enum csv_status envelope_cells_read(struct envelope_head *h, struct envelope_frame *frame, size_t i,
                                    bool is_old, struct csv_row *row, struct complaint *why)
{
    struct bytes *lines[EVENT_LINES_MAX];
    struct filling f = {.head = h,
                        .frame = frame,
                        .arena = frame->document.arena,
                        .why = why,
                        .status = CSV_ROW,
                        .width = h->is_exploring ? COLUMNS_MAX : h->n + 1,
                        .lines = lines};
    f.own = arena_zalloc(f.arena, f.width * sizeof *f.own);
    if (!is_allocated(&f, f.own))
        return f.status;
    if (frame->rows[i].len > COLUMNS_MAX)
        refuse(&f, "the row",
               CODED(envelope_too_many_columns,
                     "more than 1,024 columns; leave some out at the producer"));
    put_columns(&f, &frame->rows[i], is_old ? &frame->old[i] : NULL);
    check_whole(&f);
    if (f.status == CSV_ROW)
        link_lines(&f, row);
    return f.status;
}
