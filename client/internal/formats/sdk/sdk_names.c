/* Finds the schema's names for those that SDKs send. */
#include "sdk_internal.h"

#include <base/coded.h>

enum { RANK_MAPPED = 0, RANK_SAME_NAME, RANK_ALIAS };

/* Names of the SDKs' specifications, in snake case. They apply if the schema lacks the name itself.
 * An earlier row wins over a later one. */
static const struct alias {
    enum mapping_kind kind;
    const char *from, *to;
} ALIASES[] = {
    {MAPPING_IDENTITIES, "mobile", "phone"},
    {MAPPING_IDENTITIES, "phone_number", "phone"},
    {MAPPING_IDENTITIES, "open_id", "openid"},
    {MAPPING_IDENTITIES, "union_id", "unionid"},
    {MAPPING_IDENTITIES, "mp_unionid", "unionid"},
    {MAPPING_IDENTITIES, "ios_id", "device"},
    {MAPPING_IDENTITIES, "android_id", "device"},
    {MAPPING_IDENTITIES, "idfv", "device"},
    {MAPPING_IDENTITIES, "ios_uuid", "device"},
    {MAPPING_IDENTITIES, "android_uuid", "device"},
    {MAPPING_TRAITS, "birthday", "birth"},
    {MAPPING_TRAITS, "address_city", "city"},
    {MAPPING_TRAITS, "sex", "gender"},
    {MAPPING_EVENTS, "order_completed", "order"},
    {MAPPING_EVENTS, "pay_order", "order"},
    {MAPPING_EVENTS, "product_viewed", "view"},
    {MAPPING_EVENTS, "view_product", "view"},
    {MAPPING_FIELDS, "total", "amount"},
    {MAPPING_FIELDS, "order_amount", "amount"},
    {MAPPING_FIELDS, "revenue", "amount"},
    {MAPPING_FIELDS, "value", "amount"},
};

/* The parts of an order. They come before ALIASES. */
static const struct order_alias {
    enum { OF_ORDER, OF_REFUND, OF_LINE } of;
    const char *from, *to;
} ORDER_ALIASES[] = {
    {OF_ORDER, "order_id", SDK_KEY},
    {OF_ORDER, "products", "lines"},
    {OF_REFUND, "refund_id", "refund"},
    {OF_REFUND, "refund_amount", "amount"},
    {OF_REFUND, "return_amount", "amount"},
    {OF_LINE, "product_id", "sku"},
    {OF_LINE, "commodity_id", "sku"},
    {OF_LINE, "commodity_name", "name"},
    {OF_LINE, "first_commodity", "category"},
    {OF_LINE, "quantity", "qty"},
    {OF_LINE, "commodity_quantity", "quantity"},
    {OF_LINE, "commodity_quantity", "qty"},
    {OF_LINE, "present_price", "price"},
    {OF_LINE, "total_price_of_commodity", "amount"},
};
enum { N_ORDER_ALIASES = sizeof ORDER_ALIASES / sizeof *ORDER_ALIASES };

/* Calls that are about an order. It is the event that the call `order` becomes. */
static const struct order_call {
    const char *name, *order;
    enum mapping_effect effect;
} ORDER_CALLS[] = {
    {"order_completed", "Order Completed", EFFECT_ORIGINAL},
    {"order_updated", "Order Completed", EFFECT_UPDATE},
    {"order_cancelled", "Order Completed", EFFECT_VOID},
    {"order_canceled", "Order Completed", EFFECT_VOID},
    {"order_refunded", "Order Completed", EFFECT_REFUND},
    {"pay_order", "PayOrder", EFFECT_ORIGINAL},
    {"cancel_order", "PayOrder", EFFECT_VOID},
    {"refund_order", "PayOrder", EFFECT_REFUND},
    {"return_order", "PayOrder", EFFECT_REFUND},
};

struct name {
    char text[NAME_MAX_LEN + 2];
};

struct sdk_path sdk_join(const char *a, const char *b)
{
    struct sdk_path p;
    size_t n = strnlen(a, sizeof p.text - 2), m = strnlen(b, sizeof p.text - 2 - n);
    memcpy(p.text, a, n);
    p.text[n] = '.';
    memcpy(p.text + n + 1, b, m);
    p.text[n + 1 + m] = '\0';
    return p;
}

static bool is_upper(char c)
{
    return c >= 'A' && c <= 'Z';
}

static bool is_lower(char c)
{
    return c >= 'a' && c <= 'z';
}

/* "Order Completed", "orderCompleted" and "$OrderCompleted" become "order_completed". */
static struct name snake_case(const char *s)
{
    struct name out;
    size_t n = 0;
    bool is_apart = false;
    for (size_t i = 0; s[i] && n < NAME_MAX_LEN; i++) {
        char c = s[i];
        if (!is_lower(c) && !is_upper(c) && (c < '0' || c > '9') && (uint8_t)c < 0x80) {
            is_apart = true;
            continue;
        }
        if (n > 0 && (is_apart || (is_upper(c) && (!is_upper(s[i - 1]) || is_lower(s[i + 1])))))
            out.text[n++] = '_';
        out.text[n++] = (char)(is_upper(c) ? c | 0x20 : c);
        is_apart = false;
    }
    out.text[n] = '\0';
    return out;
}

/* No call may name the lines of an event. */
static const struct schema_event *find_event(const struct sdk_reader *r, const char *name)
{
    const struct schema_event *e = schema_event_by_name(r->rules.schema, bytes_of_str(name));
    return e && !e->parent ? e : NULL;
}

const void *sdk_find(const struct sdk_reader *r, enum mapping_kind kind, const char *name)
{
    switch (kind) {
    case MAPPING_IDENTITIES:
        return schema_namespace_by_name(r->rules.schema, bytes_of_str(name));
    case MAPPING_TRAITS:
        return schema_trait_by_name(r->rules.schema, bytes_of_str(name));
    case MAPPING_EVENTS:
        return find_event(r, name);
    case MAPPING_FIELDS:
        break;
    }
    return sdk_order_field(r, name);
}

static bool applies(const struct sdk_reader *r, const struct order_alias *a)
{
    if (r->declared->parent)
        return a->of == OF_LINE;
    return a->of == OF_ORDER || (a->of == OF_REFUND && r->effect == EFFECT_REFUND);
}

struct sdk_target sdk_find_by_default(const struct sdk_reader *r, enum mapping_kind kind,
                                      const char *name)
{
    struct name snake = snake_case(name);
    struct sdk_target t = {sdk_find(r, kind, snake.text), name, RANK_SAME_NAME};
    for (unsigned i = 0; !t.found && kind == MAPPING_FIELDS && i < N_ORDER_ALIASES; i++) {
        if (applies(r, &ORDER_ALIASES[i]) && strcmp(ORDER_ALIASES[i].from, snake.text) == 0)
            t = (struct sdk_target){sdk_find(r, kind, ORDER_ALIASES[i].to), name, RANK_ALIAS + i};
    }
    if (kind == MAPPING_FIELDS && r->declared->parent) { /* a detail repeats its order's values */
        t.name = strcmp(snake.text, "order_id") == 0 ? "" : name;
        return t;
    }
    for (unsigned i = 0; !t.found && i < sizeof ALIASES / sizeof *ALIASES; i++) {
        if (ALIASES[i].kind == kind && strcmp(ALIASES[i].from, snake.text) == 0)
            t = (struct sdk_target){sdk_find(r, kind, ALIASES[i].to), name,
                                    RANK_ALIAS + N_ORDER_ALIASES + i};
    }
    return t;
}

struct sdk_target sdk_find_target(const struct sdk_reader *r, enum mapping_kind kind,
                                  const char *name)
{
    const struct mapping *m = r->rules.mapping;
    const char *to = NULL;
    if (kind == MAPPING_FIELDS && m->n_rules[kind] > 0)
        to = mapping_find(m, kind, sdk_join(r->declared->name, name).text);
    if (!to)
        to = mapping_find(m, kind, name);
    if (to && kind == MAPPING_FIELDS)
        return (struct sdk_target){sdk_mapped_field(r, to), to, RANK_MAPPED};
    return to ? (struct sdk_target){sdk_find(r, kind, to), to, RANK_MAPPED}
              : sdk_find_by_default(r, kind, name);
}

/* --- events --- */

static const struct order_call *order_call_of(const char *name)
{
    struct name snake = snake_case(name);
    for (size_t i = 0; i < sizeof ORDER_CALLS / sizeof *ORDER_CALLS; i++) {
        if (strcmp(ORDER_CALLS[i].name, snake.text) == 0)
            return &ORDER_CALLS[i];
    }
    return NULL;
}

struct sdk_call sdk_find_call(const struct sdk_reader *r, const char *name)
{
    const struct mapping_rule *rule = mapping_find_rule(r->rules.mapping, MAPPING_EVENTS, name);
    const struct order_call *known = order_call_of(name);
    const struct schema_event *order =
        known ? sdk_find_target(r, MAPPING_EVENTS, known->order).found : NULL;
    struct sdk_target t = sdk_find_target(r, MAPPING_EVENTS, name);
    struct sdk_call call = {t.found, t.name, rule ? rule->effect : EFFECT_NONE};
    if (call.effect != EFFECT_NONE)
        return call;
    if (order && order->key && (call.event == order || (!call.event && !rule)))
        return (struct sdk_call){order, order->name, known->effect};
    if (rule && call.event && call.event->key)
        call.effect = EFFECT_ORIGINAL;
    return call;
}

void sdk_set_name(struct sdk_reader *r, const char *name, bool is_listed)
{
    struct sdk_call call = sdk_find_call(r, name);
    if (call.event && !call.event->key && call.effect > EFFECT_ORIGINAL) {
        sdk_leave_out(
            r, CODED(sdk_change_needs_key, "event: '%s' has no key, so '%s' cannot change it"),
            call.event->name, document_show(name).text);
    } else if (call.event) {
        r->declared = call.event;
        r->effect = call.effect;
        r->event.name = call.event->name;
    } else if (is_listed && call.name[0]) {
        sdk_leave_out(r, CODED(unknown_event, "event: unknown event '%s'"),
                      document_show(call.name).text);
    }
}
