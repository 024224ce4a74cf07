/* The e-commerce parts of a call: its products, and what it does to its order. */
#include "order_line.h"
#include "sdk_internal.h"

#include <stdio.h>

const struct schema_field SDK_LINES = {.name = "lines"}, SDK_CURRENCY = {.name = "currency"},
                          SDK_REFUND = {.name = "refund", .type = FIELD_TEXT};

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

static bool has_field(const struct sdk_reader *r, const char *name)
{
    return oneid_find_value(r->fields.values, r->fields.n, name) != NULL;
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
void sdk_add_line(struct sdk_reader *r, json_t *item)
{
    const struct schema_event *order = r->declared;
    const struct sdk_values fields = r->fields;
    const size_t room_bytes = r->room_bytes;
    struct oneid_value values[ORDER_LINE_VALUES_MAX];
    unsigned ranks[ORDER_LINE_VALUES_MAX];
    if (r->lines.len > EVENT_LINES_MAX * sizeof(struct oneid_line))
        return; /* one too many is enough for the refusal */
    r->declared = lines_of(r);
    r->fields = (struct sdk_values){values, ranks, 0};
    r->room_bytes = SIZE_MAX;
    const bool had_lost_figures = r->has_lost_figures;
    r->has_lost_figures = false;
    sdk_add_values(r, SDK_FIELDS, item);
    r->has_vague_line |= r->has_lost_figures && !has_figures(r);
    r->has_lost_figures |= had_lost_figures;
    size_t n = order_line_finish(r->declared, values, r->fields.n, r->effect == EFFECT_REFUND);
    struct oneid_value *kept = sdk_allocate(r, n, sizeof *kept);
    for (size_t i = 0; kept && i < n; i++) {
        struct bytes text =
            arena_copy(&r->arena, bytes_of(values[i].text.data, values[i].text.len));
        r->is_out_of_memory |= text.len != values[i].text.len;
        kept[i] = values[i];
        kept[i].text = (struct oneid_str){(const char *)text.data, text.len};
    }
    buf_put(&r->lines, &(struct oneid_line){kept, n}, sizeof(struct oneid_line));
    r->declared = order;
    r->fields = fields;
    r->room_bytes = room_bytes;
}

void sdk_add_lines(struct sdk_reader *r, const char *key, json_t *items)
{
    size_t n = json_is_array(items) ? json_array_size(items) : !json_is_null(items);
    for (size_t i = 0; i < n; i++) {
        json_t *item = json_is_array(items) ? json_array_get(items, i) : items;
        if (r->declared->lines && json_is_object(item)) {
            sdk_add_line(r, item);
            continue;
        }
        r->has_lost_figures = true;
        if (r->declared->lines)
            sdk_leave_out(r, "event: '%s' expects a list of objects", document_show(key).text);
        else
            sdk_leave_out(r, "event: '%s' has no lines", r->declared->name);
        return;
    }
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

static bool finish_record(struct sdk_reader *r)
{
    bool has_key = has_field(r, schema_any_field_by_id(r->declared, r->declared->key)->name);
    if (!has_key)
        return r->effect == EFFECT_NONE || r->effect == EFFECT_ORIGINAL ||
               sdk_complain(r->complaint, "order_id: missing; an update, a cancellation or a "
                                          "refund must name its order");
    if (r->effect == EFFECT_UPDATE && r->lines.len == 0 && !has_figures(r))
        return sdk_complain(r->complaint, "an update replaces the whole order, and this one would "
                                          "leave it empty; send its total or its products");
    if (r->effect == EFFECT_REFUND && r->has_lost_figures && r->lines.len == 0 && !has_figures(r))
        return sdk_complain(r->complaint,
                            "the refund has numbers or products that the schema lacks, and "
                            "without them it would be for everything; send its total, or map them");
    if (r->effect == EFFECT_REFUND && r->has_vague_line && !has_figures(r))
        return sdk_complain(r->complaint,
                            "a product of the refund has only numbers that the schema lacks, so "
                            "one piece would be refunded; send its quantity, or map the name");
    if (r->effect == EFFECT_ORIGINAL)
        put_flag(r, "original");
    else if (r->effect == EFFECT_VOID)
        put_flag(r, "void");
    else if (r->effect == EFFECT_REFUND && !has_field(r, SDK_REFUND.name))
        put_flag(r, SDK_REFUND.name);
    put_updated(r);
    return true;
}

bool sdk_finish_order(struct sdk_reader *r)
{
    r->event.lines = (const void *)r->lines.data;
    r->event.n_lines = r->lines.len / sizeof *r->event.lines;
    return !r->declared || !r->declared->key || finish_record(r);
}
