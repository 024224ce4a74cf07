/* The key `coupon` of a counter. */
#include "config_internal.h"

#include <base/coded.h>
#include <cluster/coupon.h>
#include <cluster/earn_where.h>

/* @keys traits[].coupon: Only [stored ones](docs/releases/models-of-0.5.md#coupons-on-counters)
 * work.
 * @key event (any message): Only this event may spend the coupon.
 * @key where: A condition on that event's fields, as in an earning rule.
 * @key value: A positive number that is shown with the coupon. oneid computes no prices.
 * @key price: One counter and its amount, such as `points: 500`, for which members redeem it.
 * @key stock (no limit): The most redemptions in all. It needs a `price`. */
static const struct config_key COUPON_KEYS[] = {
    {"event", false}, {"where", false}, {"value", false}, {"price", false}, {"stock", false}};

static struct config_node coupon_of(struct config_node traits, size_t i)
{
    return config_get(config_item(traits, i), "coupon");
}

static void require_beside(struct config_node n, const char *key, const char *needed)
{
    if (config_exists(config_get(n, key)) && !config_exists(config_get(n, needed)))
        config_fail(
            config_get(n, key),
            CODED(coupon_key_missing, "expected the key '%s' too: a coupon's '%s' needs it"),
            needed, key);
}

static void read_condition(struct config_node n, const struct schema *s, struct coupon *c)
{
    struct config_node event = config_get(n, "event"), where = config_get(n, "where");
    c->event = config_name(event);
    c->where = config_text(where, EARN_WHERE_MAX);
    if (!c->event[0])
        return;
    const struct schema_event *e = schema_event_by_name(s, bytes_of_str(c->event));
    if (e && !e->parent)
        config_read_where(where, e, &c->condition);
    else
        config_fail(event,
                    CODED(coupon_event_unknown,
                          "expected a declared event to spend the coupon, found '%s'"),
                    c->event);
}

static void read_price(struct config_node n, struct config_node traits, const struct schema *s,
                       struct coupon *c)
{
    c->paid_in = "";
    if (!config_free_map(n, "counter", 1, 1))
        return;
    c->paid_in = config_name(config_pair_key(n, 0));
    c->price = config_int(config_pair_value(n, 0), 1, COUPON_NUMBER_MAX, 1);
    const struct schema_trait *counter = schema_trait_by_name(s, bytes_of_str(c->paid_in));
    if (!counter || counter->type != TRAIT_COUNTER ||
        config_exists(coupon_of(traits, (size_t)(counter - s->traits))))
        config_fail(config_pair_key(n, 0),
                    CODED(coupon_price_counter,
                          "expected a price in a counter that is no coupon, found '%s'"),
                    c->paid_in);
}

static void read_coupon(struct config_node traits, size_t i, struct schema *s)
{
    struct config_node n = coupon_of(traits, i);
    struct schema_trait *t = &s->traits[i];
    struct coupon *c;
    if (!config_map(n, COUPON_KEYS, sizeof COUPON_KEYS / sizeof *COUPON_KEYS) ||
        !(c = config_doc_alloc(n.doc, 1, sizeof *c)))
        return;
    if (!t->has_min)
        config_fail(n, CODED(coupon_needs_minimum,
                             "expected a counter with 'min: 0', or the coupon could be used twice. "
                             "Define a new coupon with 'oneidctl coupon define' instead"));
    require_beside(n, "where", "event");
    require_beside(n, "stock", "price");
    read_condition(n, s, c);
    read_price(config_get(n, "price"), traits, s, c);
    if (config_exists(config_get(n, "value")))
        c->value = config_read_rate(config_get(n, "value"));
    c->stock = config_int(config_get(n, "stock"), 0, COUPON_NUMBER_MAX, -1);
    t->coupon = c;
    s->has_coupons = true;
    s->has_loyalty = true;
}

void config_read_coupons(struct config_node traits, struct cluster_config *c)
{
    for (size_t i = 0; i < c->schema.n_traits && config_doc_ok(traits.doc); i++)
        read_coupon(traits, i, &c->schema);
}
