#include <formats/csv_event.h>

#include "csv_cell.h"
#include "csv_internal.h"
#include "csv_list.h"

#include <base/coded.h>
#include <base/hash.h>
#include <base/wide.h>

#include <stdio.h>
#include <stdlib.h>

enum { SEQ_DIGITS_MAX = 18 };

static const char NO_MEMORY[] = "out of memory";

enum error_code csv_events_open(const struct column_map *map, const struct csv_row *head,
                                struct csv_events **out, struct error *err)
{
    struct csv_events *e = calloc(1, sizeof *e);
    *out = NULL;
    if (!e)
        return error_set(err, ERR_NOMEM, "reading a table");
    e->map = map;
    e->has_keys = column_map_has_key(map);
    for (const struct column *c = map->columns; c < map->columns + map->n_columns; c++)
        e->has_lines |= c->role == COLUMN_LINE || c->is_per_line;
    enum error_code rc = csv_places_bind(e, head, err);
    if (rc != ERR_OK) {
        csv_events_close(e);
        return rc;
    }
    csv_level_bind(e);
    *out = e;
    return ERR_OK;
}

void csv_events_close(struct csv_events *e)
{
    if (!e)
        return;
    csv_order_close(e);
    arena_close(&e->arena);
    arena_close(&e->made);
    free(e->parts);
    buf_free(&e->traits);
    buf_free(&e->counters);
    buf_free(&e->balances);
    buf_free(&e->spends);
    buf_free(&e->fields);
    buf_free(&e->coupons);
    buf_free(&e->tags_add);
    buf_free(&e->tags_remove);
    buf_free(&e->consents);
    buf_free(&e->names);
    buf_free(&e->weighted);
    free(e);
}

/* --- cells; these return NULL, or the reason and the remedy --- */

static struct oneid_str str_of(struct bytes b)
{
    return (struct oneid_str){(const char *)b.data, b.len};
}

static const char *split(struct csv_events *e, const struct column *c, struct bytes text,
                         struct oneid_value *list)
{
    e->out.has_unsplit |= csv_list_has_other_separator(e->map, text);
    return csv_list_split(e->map, c, text, &e->arena, list) ? NULL : NO_MEMORY;
}

static struct bytes plain_digits(struct csv_events *e, struct bytes text)
{
    return e->map->is_verbatim ? text : csv_cell_digits(text, e->map->notation.decimal, &e->arena);
}

/* The cluster would count the row without a rounded identity, and the mended row once more. */
static const char *read_ids(struct csv_events *e, const struct column *c, struct bytes text)
{
    struct oneid_value v = {0};
    struct bytes unused;
    const char *why = split(e, c, plain_digits(e, text), &v);
    for (size_t i = 0; !why && i < v.n_list; i++) {
        struct bytes value = bytes_of(v.list[i].data, v.list[i].len);
        bool has_exponent =
            memchr(value.data, 'E', value.len) || memchr(value.data, 'e', value.len);
        if (has_exponent && schema_normalize(c->ns, value, &e->arena, &unused) == IDENTITY_ROUNDED)
            return CODED(identity_cell_rounded,
                         "a spreadsheet has rounded the number; export the column again, as text");
        if (e->out.event.n_ids == EVENT_IDENTITIES_MAX)
            return CODED(row_too_many_identities, "more than 64 identities; split the row");
        e->ids[e->out.event.n_ids++] = (struct oneid_identity){c->ns->name, v.list[i]};
    }
    return why;
}

static void set_number(struct oneid_value *v, decimal_t number)
{
    v->type = number % DECIMAL_ONE == 0 ? ONEID_INTEGER : ONEID_REAL;
    v->integer = number / DECIMAL_ONE;
    v->real = (double)number / DECIMAL_ONE;
}

static const char *read_number(const struct csv_events *e, struct bytes text, bool is_whole,
                               struct oneid_value *v)
{
    decimal_t number;
    const char *why =
        (is_whole ? csv_cell_whole : csv_cell_number)(text, &e->map->notation, &number);
    if (!why)
        set_number(v, number);
    return why;
}

/* Adds up a `line_add` over the lines that count. */
static const char *read_line_sum(struct csv_events *e, const struct csv_row *rows, size_t i)
{
    struct oneid_value v = {.name = e->places[i].column->target};
    wide_t sum = 0;
    bool has_any = false;
    for (const struct csv_row *row = rows; row; row = row->next) {
        struct bytes text = csv_value(e, row, i);
        decimal_t number;
        if (text.len == 0 || (!e->is_void && rows->next && csv_is_dropped(e, rows, row)))
            continue;
        const char *why = csv_cell_whole(text, &e->map->notation, &number);
        if (why)
            return why;
        sum += number;
        has_any = true;
        if (csv_is_head(e, rows, row)) /* it has their sum */
            break;
    }
    if (wide_bounded(sum) != sum)
        return CODED(line_sum_too_large, "the sum of the order's lines is too large; correct them");
    set_number(&v, wide_bounded(sum));
    buf_put(&e->counters, &v, has_any ? sizeof v : 0);
    return NULL;
}

static const char *read_time(struct csv_events *e, struct bytes text, bool is_date,
                             struct oneid_str *out)
{
    char *iso = arena_alloc(&e->arena, CSV_TIME_MAX);
    const char *why =
        iso ? csv_cell_time_in(text, &e->map->notation, e->map->zone, is_date, iso) : NO_MEMORY;
    if (!why)
        *out = oneid_str_of(iso);
    return why;
}

/* What .NET, SQL Server, Delphi and Excel write for an empty date. People were born on 1970-01-01.
 */
static bool is_no_day(struct oneid_str day)
{
    return csv_cell_is_among(bytes_of(day.data, day.len),
                             "0001-01-01|1753-01-01|1899-12-30|1899-12-31|1900-01-01|");
}

const char *csv_read_optional_time(struct csv_events *e, struct bytes text, bool is_date,
                                   struct oneid_str *out)
{
    enum { DAY_LEN = 10 };
    struct oneid_str time;
    *out = (struct oneid_str){0};
    if (text.len == 0 || csv_cell_is_no_value(text) || csv_cell_is_zero_time(text))
        return NULL;
    const char *why = read_time(e, text, is_date, &time);
    if (!why && !is_no_day((struct oneid_str){time.data, DAY_LEN}) &&
        !csv_cell_is_among(bytes_of(time.data, DAY_LEN), "1969-12-31|1970-01-01|"))
        *out = time;
    return why;
}

/* The Unix time 0 in a zone, such as 1970-01-01 08:00:00. A midnight may be a birthday. */
static bool is_second_zero(struct csv_events *e, struct bytes text, struct oneid_str day)
{
    struct oneid_str time;
    return csv_cell_is_among(bytes_of(day.data, day.len), "1970-01-01|1969-12-31|") &&
           !read_time(e, text, false, &time) && strchr(time.data, 'T') &&
           !strstr(time.data, "T00:00");
}

static const char *read_date(struct csv_events *e, const struct csv_row *row,
                             const struct column *c, struct bytes text, struct oneid_str *out)
{
    char yearless[CSV_TIME_MAX];
    const char *why = read_time(e, text, true, out);
    enum csv_answer lunar = csv_answer_of(
        COLUMN_CALENDAR, csv_first_value(e, row, csv_place_of(e, COLUMN_CALENDAR, c->target)));
    if (!why && (lunar == CSV_ANSWER_NONE || lunar == CSV_ANSWER_NO || is_no_day(*out)))
        return NULL;
    if (lunar == CSV_ANSWER_UNKNOWN)
        return CODED(
            calendar_unclear,
            "its calendar is not understood; translate it to lunar or solar under 'values'");
    if (lunar == CSV_ANSWER_NONE && csv_cell_looks_lunar(text))
        lunar = CSV_ANSWER_YES;
    if (!c->trait->is_birthday && lunar != CSV_ANSWER_YES && strstr(c->target, "birth") &&
        !csv_cell_birthday(text, &e->map->notation, false, yearless) && yearless[0] == '-')
        return CODED(
            date_lacks_year,
            "not a date with a year; to keep it, give the trait 'birthday: true' in the schema");
    if (!c->trait->is_birthday)
        return lunar == CSV_ANSWER_YES
                   ? CODED(
                         lunar_needs_birthday,
                         "a lunar date needs 'birthday: true' on the trait; add that to the schema")
                   : why;
    char *day = arena_alloc(&e->arena, CSV_TIME_MAX);
    why =
        day ? csv_cell_birthday(text, &e->map->notation, lunar == CSV_ANSWER_YES, day) : NO_MEMORY;
    if (!why)
        *out = oneid_str_of(day);
    return why;
}

/* For other traits, such as an allergy, 无 is an answer. So is a word that `values` gives. */
static bool is_no_answer(const struct csv_events *e, const struct column *c, struct bytes text)
{
    bool is_none =
        !e->map->is_verbatim && csv_cell_is_no_value(text) &&
        csv_cell_is_among(bytes_of_str(c->target),
                          "city|province|district|region|state|country|address|gender|sex|");
    for (size_t i = 0; is_none && i < c->n_values; i++)
        is_none = !bytes_equal(c->values[i].to, text);
    return is_none;
}

static const char *read_trait(struct csv_events *e, const struct csv_row *row,
                              const struct column *c, struct bytes text)
{
    struct oneid_value v = {.name = c->target, .type = ONEID_TEXT, .text = str_of(text)};
    enum trait_type type = c->trait->type;
    const char *why = NULL;
    if ((type == TRAIT_DATE || type == TRAIT_NUMBER) && csv_cell_is_no_value(text))
        return NULL;
    if (is_no_answer(e, c, text) || (type == TRAIT_DATE && csv_cell_is_zero_date(text)))
        return NULL;
    if (c->trait->table)
        v.text = str_of(csv_lookup_key(e, c, text));
    else if (type == TRAIT_DATE)
        why = read_date(e, row, c, text, &v.text);
    else if (type == TRAIT_SET)
        why = split(e, c, text, &v);
    else if (type == TRAIT_NUMBER || type == TRAIT_COUNTER)
        why = read_number(e,
                          c->role == COLUMN_BALANCE && type == TRAIT_COUNTER
                              ? csv_cell_without_cents(text, &e->map->notation)
                              : text,
                          type == TRAIT_COUNTER, &v);
    if (why || (type == TRAIT_SET && v.n_list == 0) ||
        (type == TRAIT_DATE && (is_no_day(v.text) || is_second_zero(e, text, v.text))))
        return why;
    buf_put(c->role == COLUMN_TRAIT ? &e->traits
            : c->role == COLUMN_ADD ? &e->counters
                                    : &e->balances,
            &v, sizeof v);
    return NULL;
}

/* A return's signs are ignored. In a sale, -100 may be points that were taken or given back. */
static const char *read_spend(struct csv_events *e, const struct column *c, struct bytes text)
{
    struct oneid_value v = {.name = c->target};
    if (csv_cell_is_no_value(text))
        return NULL;
    const char *why = read_number(e, text, true, &v);
    if (why)
        return why;
    if (e->out.is_exchange)
        return v.integer == 0 ? NULL
                              : CODED(exchange_has_points,
                                      "an exchange has no points of its own; empty their cells");
    if (v.integer < 0 && !e->out.is_refund && !e->is_void)
        return CODED(spend_negative, "spent points are negative; write them without a sign");
    buf_put(&e->spends, &v, sizeof v);
    return NULL;
}

const char *csv_read_field(const struct csv_events *e, const struct csv_row *row,
                           const struct schema_field *f, struct bytes text, struct oneid_value *v)
{
    if (!f || f->type != FIELD_NUMBER) {
        v->type = ONEID_TEXT;
        v->text = str_of(text);
        return NULL;
    }
    const char *currency = e->map->currency[0] ? e->map->currency : e->map->schema->currency;
    struct bytes own = csv_currency_of(e, row);
    char code[CURRENCY_LEN + 1] = "";
    if (own.len == CURRENCY_LEN)
        memcpy(code, own.data, own.len);
    if (own.len > 0) /* the router knows the other ways to write one */
        currency = code[0] && !csv_cell_is_among(own, "rmb|") ? code : NULL;
    if (f->is_money && currency && !csv_cell_may_be_in(text, currency))
        return own.len > 0 || e->map->currency[0]
                   ? CODED(currency_sign_differs,
                           "its sign is not that of the row's currency; correct one of them")
                   : CODED(currency_sign_foreign, "its sign is not the schema's currency; map a "
                                                  "column as 'currency', or add "
                                                  "currency: to the mapping");
    return read_number(e, text, false, v);
}

/* In a file of several events, the cluster lists a field that this row's event lacks as ignored. */
static const char *read_field(struct csv_events *e, const struct csv_row *row,
                              const struct column *c, struct bytes text)
{
    struct oneid_value v = {.name = c->target};
    if (!e->behaviour)
        return CODED(row_lacks_event, "the row has a field but no event; fill in the event");
    const struct schema_field *f = schema_any_field_by_name(e->behaviour, bytes_of_str(c->target));
    bool is_key = f && f->id == e->behaviour->key;
    if (is_key && schema_is_junk_message_id(text))
        return CODED(identity_cell_rounded,
                     "a spreadsheet has rounded the number; export the column again, as text");
    if (!is_key && f && f->table)
        text = csv_lookup_key(e, c, text);
    const char *why = csv_read_field(e, row, f, is_key ? plain_digits(e, text) : text, &v);
    buf_put(&e->fields, &v, sizeof v);
    return why;
}

static void put_text(struct csv_events *e, const char *name, struct oneid_str text)
{
    struct oneid_value v = {.name = name, .type = ONEID_TEXT, .text = text};
    buf_put(&e->fields, &v, sizeof v);
}

static void put_flag(struct csv_events *e, const char *name)
{
    struct oneid_value v = {.name = name, .type = ONEID_INTEGER, .integer = 1};
    buf_put(&e->fields, &v, sizeof v);
}

static const char *read_updated(struct csv_events *e, struct bytes text)
{
    struct oneid_str time;
    const char *why = e->out.record ? read_time(e, text, false, &time) : NULL;
    if (e->out.record && !why)
        put_text(e, "updated", time);
    return why;
}

static const char *read_seq(struct csv_events *e, struct bytes text)
{
    struct oneid_value v = {.name = "seq", .type = ONEID_INTEGER};
    if (!e->out.record)
        return NULL;
    text = plain_digits(e, text);
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || i == SEQ_DIGITS_MAX)
            return CODED(
                cell_not_whole,
                "expected a whole number from 0, with at most 18 digits; correct the cell");
        v.integer = 10 * v.integer + (text.data[i] - '0');
    }
    buf_put(&e->fields, &v, sizeof v);
    return NULL;
}

static const char *read_refunded(struct csv_events *e, const struct csv_row *row, struct bytes text)
{
    struct oneid_value v = {.name = "amount"};
    if (e->is_void || e->out.is_refund || csv_cell_is_no_value(text))
        return NULL;
    const char *why = csv_read_field(e, row, column_map_amount(e->map), text, &v);
    if (why || (v.type == ONEID_INTEGER && v.integer == 0))
        return why;
    e->out.refunded = v;
    return e->out.record
               ? NULL
               : CODED(refund_lacks_order, "a refund needs its order's number; fill it in");
}

static const char *refund_word(const struct csv_events *e)
{
    return e->out.is_exchange ? "exchange" : "refund";
}

/* Its time names it. The row's message id would change with any cell of the next export. */
static void put_unnamed_refund(struct csv_events *e, const struct csv_row *row)
{
    struct bytes time = csv_role_value(e, row, COLUMN_TIME);
    if (time.len > 0 && time.len <= RECORD_KEY_MAX)
        put_text(e, refund_word(e), str_of(time));
    else
        put_flag(e, refund_word(e));
}

static void put_order_fields(struct csv_events *e, const struct csv_row *row)
{
    struct bytes refund = csv_refund_of(e, row), currency = csv_currency_of(e, row);
    if (currency.len > 0 || e->map->currency[0])
        put_text(e, "currency", currency.len ? str_of(currency) : oneid_str_of(e->map->currency));
    if (e->is_void)
        put_flag(e, "void");
    if (e->lacks_figure)
        put_flag(e, "original");
    if (csv_refund_is_unnamed(refund))
        put_unnamed_refund(e, row);
    else if (refund.len > 0)
        put_text(e, refund_word(e), str_of(plain_digits(e, refund)));
}

static const char *read_tag(struct csv_events *e, const struct column *c, struct bytes text)
{
    struct oneid_str tag = oneid_str_of(c->target);
    if (csv_cell_is_among(text, CSV_YES CSV_SUBSCRIBED))
        buf_put(&e->tags_add, &tag, sizeof tag);
    else if (csv_cell_is_among(text, CSV_NO CSV_UNSUBSCRIBED))
        buf_put(&e->tags_remove, &tag, sizeof tag);
    else
        return CODED(cell_not_boolean, "expected yes or no, true or false, 1 or 0, 是 or 否");
    return NULL;
}

static const char *read_tags(struct csv_events *e, const struct column *c, struct bytes text)
{
    struct oneid_value v = {0};
    const char *why = split(e, c, text, &v);
    buf_put(&e->tags_add, v.list, v.n_list * sizeof *v.list);
    return why;
}

/* Beside `refund_amount`, the amount and the charges in a refund's row are those of its order. An
 * exchange is priced from its lines. */
static bool gives_way(const struct csv_events *e, const struct column *c)
{
    if (!e->out.is_refund ||
        (!e->out.is_exchange && e->first_of[COLUMN_REFUND_AMOUNT] == e->n_places))
        return false;
    const struct schema_field *f =
        e->behaviour ? schema_field_by_name(e->behaviour, bytes_of_str(c->target)) : NULL;
    return strcmp(c->target, "amount") == 0 || (f && f->is_charge);
}

static const char *read_cell(struct csv_events *e, const struct csv_row *row,
                             const struct column *c, struct bytes text)
{
    struct oneid_event *event = &e->out.event;
    switch (c->role) {
    case COLUMN_ID:
        return read_ids(e, c, text);
    case COLUMN_TRAIT:
    case COLUMN_BALANCE:
    case COLUMN_ADD:
        return read_trait(e, row, c, text);
    case COLUMN_SPEND:
        return read_spend(e, c, text);
    case COLUMN_TAG:
        return read_tag(e, c, text);
    case COLUMN_TAGS:
        return read_tags(e, c, text);
    case COLUMN_FIELD:
        return gives_way(e, c) ? NULL : read_field(e, row, c, text);
    case COLUMN_REFUND_AMOUNT:
        return e->out.is_refund && !e->out.is_exchange
                   ? read_field(e, row, &(struct column){.target = "amount"}, text)
                   : NULL;
    case COLUMN_UPDATED:
        return read_updated(e, text);
    case COLUMN_COUPONS:
        return csv_list_read_coupons(e, row, c) ? NULL : NO_MEMORY;
    case COLUMN_SEQ:
        return read_seq(e, text);
    case COLUMN_LAST_DAY:
        return csv_read_optional_time(e, text, true, &e->out.last_day);
    case COLUMN_REFUNDED:
        return read_refunded(e, row, text);
    case COLUMN_TIME:
        return e->is_void && csv_cell_is_zero_time(text) ? NULL
                                                         : read_time(e, text, false, &event->time);
    case COLUMN_EVENT:
        e->behaviour = schema_event_by_name(e->map->schema, text);
        return e->behaviour && !e->behaviour->parent
                   ? NULL
                   : CODED(row_event_unknown,
                           "the schema has no such event; declare it, or remove the row");
    case COLUMN_MESSAGE_ID:
        event->message_id = str_of(plain_digits(e, text));
        return NULL;
    case COLUMN_SOURCE:
        event->source = str_of(text);
        return text.len <= SOURCE_MAX_LEN
                   ? NULL
                   : CODED(row_source_too_long, "a source has at most 64 bytes; shorten it");
    case COLUMN_LINE: /* these are of all of an order's rows */
    case COLUMN_LINE_DISCOUNT:
    case COLUMN_LINE_REFUNDED:
    case COLUMN_AFTER_REFUNDS:
    case COLUMN_PAID_TIME:
    case COLUMN_REFUND_TIME:
    case COLUMN_CURRENCY:
    case COLUMN_VOID:
    case COLUMN_REFUND:
    case COLUMN_REFUND_OF:
    case COLUMN_EXCHANGE:
    case COLUMN_CONSENT: /* these are read together with other columns */
    case COLUMN_CONSENT_AT:
    case COLUMN_OPTOUT:
    case COLUMN_CALENDAR:
    case COLUMN_GRANT:
    case COLUMN_NAME_OF:
    case COLUMN_CELL:
    case COLUMN_KEY:
    case COLUMN_NAME:
    case COLUMN_SKIP:
        break;
    }
    return NULL;
}

/* --- the row --- */

bool csv_refuse_cell(const struct csv_events *e, size_t i, const char *reason,
                     struct complaint *why)
{
    const struct csv_place *p = &e->places[i];
    size_t len = p->name.len < 48 ? p->name.len : 48;
    while (len < p->name.len && (p->name.data[len] & 0xC0) == 0x80) /* not within a character */
        len--;
    why->column = csv_cell_number_of(e, i);
    why->kind = reason == CSV_UNCLEAR_ORDER  ? COMPLAINT_UNCLEAR_DATES
                : reason == CSV_UNCLEAR_MARK ? COMPLAINT_UNCLEAR_MARK
                                             : COMPLAINT_OTHER;
    (void)snprintf(why->reason, sizeof why->reason, "%.*s: %s", (int)len,
                   (const char *)p->name.data, reason);
    return false;
}

static const char *key_name(const struct csv_events *e)
{
    return schema_any_field_by_id(e->behaviour, e->behaviour->key)->name;
}

uint64_t csv_hash_cell(const struct csv_events *e, size_t i, struct bytes cell)
{
    struct bytes text = csv_cell_text(cell, e->map->is_verbatim);
    return e->places[i].is_key && text.len > 0 ? hash64_seed(text, hash64(e->places[i].name)) : 0;
}

/* A deleted row only names its record. A message dates and ranks its own changes. */
static bool is_read_in_change(const struct csv_events *e, const struct csv_row *row,
                              const struct column *c)
{
    if (!envelope_is_gone(row))
        return row->change->op == ENVELOPE_PLAIN ||
               (c->role != COLUMN_UPDATED && c->role != COLUMN_SEQ);
    if (c->role != COLUMN_FIELD || !e->behaviour)
        return c->role == COLUMN_ID || c->role == COLUMN_EVENT || c->role == COLUMN_TIME ||
               c->role == COLUMN_SOURCE;
    const struct schema_field *f = schema_any_field_by_name(e->behaviour, bytes_of_str(c->target));
    return f && f->type != FIELD_NUMBER;
}

/* Of several rows, the first one makes the hash, and the first that has a value gives it. */
static bool read_place(struct csv_events *e, const struct csv_row *row, size_t i,
                       struct complaint *why)
{
    const struct csv_place *p = &e->places[i];
    const char *reason = NULL;
    e->out.hash += csv_hash_cell(e, i, row->cells[i]);
    if (!p->column || i == e->level || i == e->level_until ||
        (row->change && !is_read_in_change(e, row, p->column)) ||
        (row->before && csv_update_skips(e, row, i)))
        return true;
    const size_t first_id = e->out.event.n_ids, traits_len = e->traits.len;
    bool is_sale = e->sale.len > 0 && i == csv_key_place(e, e->behaviour);
    struct bytes text = is_sale ? e->sale : csv_first_value(e, row, i);
    if (text.len > 0)
        reason = p->column->is_per_line && p->column->role == COLUMN_ADD
                     ? read_line_sum(e, row, i)
                     : read_cell(e, row, p->column, text);
    else if (p->column->role == COLUMN_TIME && !e->is_void && !e->out.is_refund)
        reason = CODED(row_time_missing, "the time is missing; fill it in");
    if (!reason && text.len > 0 && p->column == e->map->implied_key)
        reason = read_field(e, row, &(struct column){.target = key_name(e)}, text);
    if (p->column->is_current)
        csv_update_put_current(e, row, i, first_id);
    if (p->column->role == COLUMN_TRAIT && reason && csv_cell_is_no_value(text))
        reason = NULL;
    if (!reason && row->before && !csv_update_put_losses(e, row, i, traits_len))
        reason = NO_MEMORY;
    return !reason || csv_refuse_cell(e, i, reason, why);
}

static bool read_places(struct csv_events *e, const struct csv_row *row, bool are_events,
                        struct complaint *why)
{
    for (size_t i = 0; i < e->n_places; i++) {
        const struct column *c = e->places[i].column;
        if ((c && c->role == COLUMN_EVENT) == are_events && !read_place(e, row, i, why))
            return false;
    }
    return true;
}

bool csv_is_total(const struct csv_row *row)
{
    struct bytes first = {0};
    for (size_t i = 0; i < row->n_cells && first.len == 0; i++)
        first = csv_cell_trim(row->cells[i]);
    return csv_cell_is_total(first);
}

static const void *items(struct buf *b, size_t size, size_t *n)
{
    *n = b->len / size;
    return b->data;
}

/* Moves the positive values of counters that expire to the front, and counts them. */
static size_t gather_expiring(const struct schema *s, struct buf *values)
{
    struct oneid_value *all = (void *)values->data;
    size_t n = 0;
    for (size_t i = 0; i < values->len / sizeof *all; i++) {
        struct oneid_value v = all[i];
        const struct schema_trait *t = schema_trait_by_name(s, bytes_of_str(v.name));
        if (v.integer <= 0 || t->expires.months == 0)
            continue;
        all[i] = all[n];
        all[n++] = v;
    }
    return n;
}

static void give_last_day(struct csv_events *e)
{
    e->out.n_expiring = gather_expiring(e->map->schema, &e->balances);
    if (!e->out.is_refund && !e->is_void && gather_expiring(e->map->schema, &e->counters) > 0)
        e->out.event.last_day = e->out.last_day;
}

/* An exchange takes no counters, but a till writes 0 there. False: one is not 0. */
static bool drop_zero_counters(struct csv_events *e)
{
    const struct oneid_value *all = (const void *)e->counters.data;
    while (e->counters.len > 0 && all[e->counters.len / sizeof *all - 1].integer == 0)
        e->counters.len -= sizeof *all;
    return e->counters.len == 0;
}

static void finish(struct csv_events *e)
{
    struct oneid_event *to = &e->out.event;
    if (e->out.last_day.len > 0)
        give_last_day(e);
    to->traits = items(&e->traits, sizeof *to->traits, &to->n_traits);
    to->counters = items(&e->counters, sizeof *to->counters, &to->n_counters);
    to->spends = items(&e->spends, sizeof *to->spends, &to->n_spends);
    to->coupons = items(&e->coupons, sizeof *to->coupons, &to->n_coupons);
    to->is_paid = to->n_spends + to->n_coupons > 0;
    to->fields = items(&e->fields, sizeof *to->fields, &to->n_fields);
    to->tags_add = items(&e->tags_add, sizeof *to->tags_add, &to->n_tags_add);
    to->tags_remove = items(&e->tags_remove, sizeof *to->tags_remove, &to->n_tags_remove);
    e->out.balances = items(&e->balances, sizeof *e->out.balances, &e->out.n_balances);
    if (e->out.record) /* keys are unique only within a person */
        e->out.record =
            hash64_seed(bytes_of(e->ids->value.data, e->ids->value.len), e->out.record) | 1;
    to->name = e->behaviour ? e->behaviour->name : NULL;
    e->out.hash = hash64_seed(bytes_of_str(to->name ? to->name : ""), e->out.hash);
}

static void take_outcome(struct csv_events *e, enum csv_outcome outcome)
{
    e->out.is_left_out = outcome == CSV_LEFT_OUT;
    e->out.is_refund = outcome >= CSV_REFUND;
    e->out.is_unpaid =
        outcome == CSV_UNPAID || outcome == CSV_REFUND_NOT_MADE || outcome == CSV_LEFT_OUT;
    e->is_void = outcome == CSV_CANCELLED || outcome == CSV_REFUND_WITHDRAWN;
}

static struct csv_event *read_row(struct csv_events *e, const struct csv_row *row,
                                  struct complaint *why)
{
    arena_reset(&e->arena);
    e->traits.len = e->counters.len = e->spends.len = e->balances.len = e->fields.len = 0;
    e->tags_add.len = e->tags_remove.len = e->lines.len = 0;
    e->sale = bytes_of(NULL, 0);
    e->coupons.len = 0;
    e->lacks_figure = false;
    e->behaviour = e->map->event;
    e->out = (struct csv_event){.event = {.size = sizeof e->out.event,
                                          .ids = e->ids,
                                          .source = oneid_str_of(e->map->source)}};
    *why = (struct complaint){0};
    if (e->map->into)
        return csv_lookup_read(e, row, why);
    take_outcome(e, csv_outcome_of(e, row));
    if (e->out.is_left_out)
        return &e->out;
    if (!e->map->is_verbatim && !row->change && (csv_is_total(row) || csv_is_footer(e, row))) {
        if (!csv_is_nobodys(e, row))
            return csv_refuse_row(why,
                                  CODED(totals_row, "a row of totals is not a person; remove it"));
        take_outcome(e, CSV_LEFT_OUT);
        e->out.is_footer = true;
        return &e->out;
    }
    if (!csv_sheet_check(e, row, why))
        return NULL;
    e->out.hash = row->hash_shift;
    e->out.is_exchange = e->out.is_refund && csv_is_exchange(e, row);
    if (!read_places(e, row, true, why) || /* the event first: it decides the fields' types */
        !csv_check_statuses(e, row, why))
        return NULL;
    if (e->out.is_unpaid)
        return &e->out;
    if (!csv_order_read(e, row, why) || !read_places(e, row, false, why) ||
        !csv_moments_read(e, row, why) ||
        (e->level < e->n_places && !csv_level_read(e, row, why)) ||
        (e->has_consents && !envelope_is_gone(row) && !csv_consents_read(e, row, why)))
        return NULL;
    if (e->out.is_exchange && !drop_zero_counters(e))
        return csv_refuse_row(
            why,
            CODED(exchange_has_points, "an exchange has no points of its own; empty their cells"));
    if (e->behaviour)
        put_order_fields(e, row);
    if (e->map->walk_ins)
        csv_receipt_add(e);
    if (e->first_of[COLUMN_NAME_OF] < e->n_places && !envelope_is_gone(row))
        csv_lookup_read_names(e, row);
    if (e->out.event.n_ids == 0)
        return csv_refuse_empty(e, row, why);
    if (!csv_names_somebody(e))
        return csv_refuse_nobody(e, row, why);
    finish(e);
    return &e->out;
}

struct csv_event *csv_events_read(struct csv_events *e, const struct csv_row *row,
                                  struct complaint *why)
{
    struct csv_event *event = read_row(e, row, why);
    if (!event && e->has_consents)
        csv_consents_note_refusal(e, row, why);
    return event;
}
