/* The e-commerce parts of a call: its products, and what it does to its order. */
#include "order_line.h"
#include "sdk_internal.h"

#include <base/coded.h>
#include <base/hash.h>

const struct schema_field SDK_LINES = {.name = "lines"}, SDK_CURRENCY = {.name = "currency"},
                          SDK_REFUND = {.name = "refund", .type = FIELD_TEXT};
static const char SEQ_NAME[] = "seq"; /* its address tells it from a declared field */
static const struct schema_field SEQ = {.name = SEQ_NAME, .type = FIELD_NUMBER},
                                 EXCHANGE = {.name = "exchange", .type = FIELD_TEXT};

static const struct schema_event *lines_of(const struct sdk_reader *r)
{
    return schema_event_by_id(r->rules.schema, r->declared->lines);
}

static bool has_money(const struct schema_event *e)
{
    for (size_t i = 0; e && i < e->n_fields; i++) {
        if (e->fields[i].is_money)
            return true;
    }
    return false;
}

const struct schema_field *sdk_order_field(const struct sdk_reader *r, const char *name)
{
    const struct schema_event *e = r->declared;
    const struct schema_field *f = e->parent ? schema_line_input(e, bytes_of_str(name))
                                             : schema_any_field_by_name(e, bytes_of_str(name));
    if (f || e->parent)
        return f;
    if (strcmp(name, SDK_KEY) == 0 && e->key)
        return schema_any_field_by_id(e, e->key);
    if (strcmp(name, SDK_LINES.name) == 0 && (e->lines || r->effect == EFFECT_REFUND))
        return &SDK_LINES;
    if (strcmp(name, SDK_REFUND.name) == 0 && r->effect == EFFECT_REFUND)
        return &SDK_REFUND;
    bool converts = strcmp(name, SDK_CURRENCY.name) == 0 && r->rules.schema->currency;
    return converts && (has_money(e) || has_money(lines_of(r))) ? &SDK_CURRENCY : NULL;
}

const struct schema_field *sdk_mapped_field(const struct sdk_reader *r, const char *name)
{
    const struct schema_field *f = sdk_order_field(r, name);
    if (f || !r->declared->key)
        return f;
    if (strcmp(name, SEQ.name) == 0)
        return &SEQ;
    return strcmp(name, EXCHANGE.name) == 0 && r->effect == EFFECT_REFUND ? &EXCHANGE : NULL;
}

static bool has_field(const struct sdk_reader *r, const char *name)
{
    return oneid_find_value(r->fields.values, r->fields.n, name) != NULL;
}

bool sdk_has_seq(const struct sdk_reader *r)
{
    for (size_t i = 0; i < r->fields.n; i++) {
        if (r->fields.values[i].name == SEQ_NAME)
            return true;
    }
    return false;
}

/* True if the call has a number, or the event declares none. */
static bool has_figures(const struct sdk_reader *r)
{
    bool declares = false;
    for (size_t i = 0; i < r->declared->n_fields; i++) {
        const struct schema_field *f = &r->declared->fields[i];
        if (f->type == FIELD_NUMBER && has_field(r, f->name))
            return true;
        declares |= f->type == FIELD_NUMBER;
    }
    return !declares;
}

/* --- lines --- */

/* The library bounds the lines' bytes, apart from those of the event. */
void sdk_add_line(struct sdk_reader *r, struct tree *item)
{
    const struct schema_event *order = r->declared;
    const struct sdk_values fields = r->fields;
    const size_t room_bytes = r->room_bytes;
    struct oneid_value values[ORDER_LINE_VALUES_MAX];
    unsigned ranks[ORDER_LINE_VALUES_MAX];
    if (r->lines.len > EVENT_LINES_MAX * sizeof(struct sdk_values))
        return; /* one too many is enough for the refusal */
    r->declared = lines_of(r);
    r->fields = (struct sdk_values){values, ranks, 0};
    r->room_bytes = SIZE_MAX;
    const bool had_lost_figures = r->has_lost_figures;
    r->has_lost_figures = false;
    sdk_add_values(r, SDK_FIELDS, item);
    r->has_vague_line |= r->has_lost_figures && !has_figures(r);
    r->has_lost_figures |= had_lost_figures;
    size_t n = r->fields.n;
    struct oneid_value *kept = sdk_allocate(r, n + 2, sizeof *kept); /* a quantity and an amount */
    for (size_t i = 0; kept && i < n; i++) {
        struct bytes text =
            arena_copy(&r->arena, bytes_of(values[i].text.data, values[i].text.len));
        r->is_out_of_memory |= text.len != values[i].text.len;
        kept[i] = values[i];
        kept[i].text = (struct oneid_str){(const char *)text.data, text.len};
    }
    if (kept)
        buf_put(&r->lines, &(struct sdk_values){.values = kept, .n = n}, sizeof(struct sdk_values));
    r->declared = order;
    r->fields = fields;
    r->room_bytes = room_bytes;
}

void sdk_add_lines(struct sdk_reader *r, const char *key, struct tree *items)
{
    size_t n = tree_is_array(items) ? tree_array_size(items) : !tree_is_null(items);
    for (size_t i = 0; i < n; i++) {
        struct tree *item = tree_is_array(items) ? tree_array_get(items, i) : items;
        if (r->declared->lines && tree_is_object(item)) {
            sdk_add_line(r, item);
            continue;
        }
        r->has_lost_figures = true;
        if (r->declared->lines)
            sdk_leave_out(r, CODED(sdk_lines_form, "event: '%s' expects a list of objects"),
                          document_show(key).text);
        else
            sdk_leave_out(r, CODED(sdk_event_has_no_lines, "event: '%s' has no lines"),
                          r->declared->name);
        return;
    }
}

/* A price is read only now: the currency may follow the products. */
static void finish_lines(struct sdk_reader *r)
{
    const struct sdk_values *read = (const void *)r->lines.data;
    const struct schema_event *order = r->declared, *e = lines_of(r);
    size_t n = r->lines.len / sizeof *read;
    struct oneid_line *lines = sdk_allocate(r, n, sizeof *lines);
    r->declared = e; /* so that all lines list a part once */
    for (size_t i = 0; lines && i < n; i++) {
        sdk_read_numbers(r, e, read[i].values, read[i].n);
        lines[i] =
            (struct oneid_line){read[i].values, order_line_finish(e, read[i].values, read[i].n,
                                                                  r->effect == EFFECT_REFUND)};
    }
    r->declared = order;
    r->event.lines = lines;
    r->event.n_lines = lines ? n : 0;
}

/* Counts as request_check does. */
static bool has_too_many_lines(const struct oneid_event *e)
{
    size_t bytes = 0;
    for (size_t i = 0; i < e->n_lines; i++) {
        for (size_t k = 0; k < e->lines[i].n_fields; k++)
            bytes += strlen(e->lines[i].fields[k].name) + e->lines[i].fields[k].text.len;
    }
    return e->n_lines > EVENT_LINES_MAX || bytes > EVENT_LINES_MAX_SIZE;
}

/* --- the record --- */

static void put_flag(struct sdk_reader *r, const char *name)
{
    sdk_put_field(r, &(struct oneid_value){.name = name, .type = ONEID_INTEGER, .integer = 1}, 0);
}

/* A call's time is that of its change. As it equals `ts`, the order keeps its earliest time. */
static void put_updated(struct sdk_reader *r)
{
    struct oneid_value v = {.name = "updated", .type = ONEID_INTEGER, .integer = r->event.ts_ms};
    if (r->event.time.len > 0)
        v = (struct oneid_value){.name = v.name, .type = ONEID_TEXT, .text = r->event.time};
    if (r->event.time.len > 0 || r->event.ts_ms != 0)
        sdk_put_field(r, &v, 0);
}

/* An exchange has its own id in place of the refund's. */
static void put_refund(struct sdk_reader *r)
{
    if (has_field(r, EXCHANGE.name) && sdk_mapped_field(r, EXCHANGE.name) == &EXCHANGE) {
        for (size_t i = 0; i < r->fields.n; i++) {
            if (r->fields.values[i].name == SDK_REFUND.name)
                r->fields.values[i] =
                    (struct oneid_value){.name = SDK_REFUND.name, .type = ONEID_NULL};
        }
    } else if (!has_field(r, SDK_REFUND.name)) {
        put_flag(r, SDK_REFUND.name);
    }
}

static bool finish_record(struct sdk_reader *r)
{
    bool has_key = has_field(r, schema_any_field_by_id(r->declared, r->declared->key)->name);
    if (!has_key)
        return r->effect == EFFECT_NONE || r->effect == EFFECT_ORIGINAL ||
               sdk_complain(r->complaint, CODED(sdk_order_id_missing,
                                                "order_id: missing; an update, a cancellation or a "
                                                "refund must name its order"));
    if (r->effect == EFFECT_UPDATE && r->lines.len == 0 && !has_figures(r))
        return sdk_complain(
            r->complaint,
            CODED(sdk_update_empty,
                  "an update needs the order's total or its products; to change only other "
                  "fields, send it under the event's name in the schema"));
    if (r->effect == EFFECT_REFUND && r->has_lost_figures && r->lines.len == 0 && !has_figures(r))
        return sdk_complain(
            r->complaint,
            CODED(sdk_refund_unmapped,
                  "the refund has numbers or products that the schema lacks, and "
                  "without them it would be for everything; send its total, or map them"));
    if (r->effect == EFFECT_REFUND && r->has_vague_line && !has_figures(r))
        return sdk_complain(
            r->complaint,
            CODED(sdk_refund_product_unmapped,
                  "a product of the refund has only numbers that the schema lacks, so "
                  "one piece would be refunded; send its quantity, or map the name"));
    if (r->effect == EFFECT_ORIGINAL)
        put_flag(r, "original");
    else if (r->effect == EFFECT_VOID)
        put_flag(r, "void");
    else if (r->effect == EFFECT_REFUND)
        put_refund(r);
    put_updated(r);
    return true;
}

/* --- calls whose sender cannot hear a refusal --- */

/* It takes the last place in a full list: the other parts are less important. */
static void list_loss(struct sdk_reader *r, const char *what, const char *why)
{
    r->event.n_ignored -= r->event.n_ignored == SDK_IGNORED_MAX;
    sdk_leave_out(r, "%s: %s", what, why);
    r->event.lines = NULL;
    r->event.n_lines = r->lines.len = 0;
}

/* The person counts under another id, so that the call can be sent again. It has no counters. */
static bool keep_only_person(struct sdk_reader *r)
{
    sdk_set_hashed_id(r, hash64(bytes_of(r->event.message_id.data, r->event.message_id.len)));
    list_loss(r, "only the person counts", r->complaint->reason);
    *r->complaint = (struct complaint){0};
    r->event.name = NULL;
    r->fields.n = 0;
    return true;
}

/* False: refused. An update or a refund would mean something else without its lines. */
static bool fit_lines(struct sdk_reader *r)
{
    static const char WHY[] =
        CODED(sdk_too_many_products, "more than 2000 products, or 256 KiB of them; send fewer");
    if (!has_too_many_lines(&r->event))
        return true;
    if (r->effect == EFFECT_UPDATE || r->effect == EFFECT_REFUND)
        return sdk_complain(r->complaint, WHY);
    list_loss(r, "lines", WHY);
    return true;
}

bool sdk_finish_order(struct sdk_reader *r)
{
    bool keeps_rest = r->rules.keeps_rest && !r->rules.is_strict;
    if (!r->declared)
        return true;
    sdk_read_numbers(r, r->declared, r->fields.values, r->fields.n);
    if (r->lines.len > 0)
        finish_lines(r);
    bool ok = (!keeps_rest || fit_lines(r)) && (!r->declared->key || finish_record(r));
    return ok || (keeps_rest && keep_only_person(r));
}
