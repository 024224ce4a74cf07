#include <proto/coupon_kind.h>

#include <base/coded.h>
#include <cluster/schema.h>
#include <proto/earn_rules.h>
#include <proto/judged_rows.h>

#include <stdio.h>

bool coupon_kind_is_name(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        if ((c < 'a' || c > 'z') && (i == 0 || ((c < '0' || c > '9') && c != '_')))
            return false;
    }
    return name.len > 0 && name.len <= NAME_MAX_LEN;
}

/* --- days --- */

bool coupon_kind_has_ended(const Oneid__V1__CouponKind *k, int32_t today)
{
    return k->ended_day != 0 || (k->days == 0 && today > k->last_day);
}

bool coupon_kind_days(const Oneid__V1__CouponKind *k, msec_t ts, int32_t *first, int32_t *last)
{
    int32_t day = clock_day_of_ms(ts);
    *first = k->first_day > day ? k->first_day : day;
    *last = k->days ? day + (int32_t)k->days : k->last_day;
    return day <= *last && (k->ended_day == 0 || ts < k->changed_ms);
}

bool coupon_kind_is_claimable(const Oneid__V1__CouponKind *k, int32_t today)
{
    return k->claim && !coupon_kind_has_ended(k, today) &&
           (k->claim->last_day == 0 || today <= k->claim->last_day);
}

int64_t coupon_kind_left(const Oneid__V1__CouponKind *k)
{
    if (!k->claim || !k->claim->limited)
        return -1;
    return k->taken < k->claim->stock ? (int64_t)(k->claim->stock - k->taken) : 0;
}

bool coupon_kind_is_due_to_shrink(const Oneid__V1__CouponKind *k, int32_t today)
{
    int32_t last = k->days ? k->ended_day + (int32_t)k->days : k->last_day;
    return !k->shrunk && coupon_kind_has_ended(k, today) && today > last + COUPON_KIND_KEPT_DAYS;
}

/* --- orders --- */

static const struct schema_field *field_of(const struct schema_event *e, const char *name)
{
    return e ? schema_any_field_by_name(e, bytes_of_str(name)) : NULL;
}

/* NULL: the event has no enum or text of this name. */
static const struct schema_field *label_of(const struct schema_event *e, const char *name)
{
    const struct schema_field *f = field_of(e, name);
    return f && f->type != FIELD_NUMBER && !f->is_derived ? f : NULL;
}

static const struct schema_field *shop_of(const struct schema_event *order)
{
    const struct schema_field *f = label_of(order, "shop");
    return f ? f : label_of(order, "store");
}

/* NULL: the field has no table with such an enum. */
static const struct schema_column *column_of(const struct schema_field *f, const char *name)
{
    const struct schema_column *c =
        f && f->table ? schema_column_by_name(f->table, bytes_of_str(name)) : NULL;
    return c && c->type == CELL_ENUM ? c : NULL;
}

/* What a key of `products` names in one kind of order. A field that lines lack is the order's. */
struct tested {
    const struct schema_field *field; /* NULL: nothing */
    const struct schema_column *column;
    bool is_of_line;
};

static struct tested tested_by(const char *path, const struct schema_event *order,
                               const struct schema_event *lines)
{
    char name[NAME_MAX_LEN + 1];
    const char *dot = strchr(path, '.');
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(path, "."), path);
    struct tested t = {.field = label_of(lines, name)};
    t.is_of_line = t.field != NULL;
    t.field = t.field ? t.field : label_of(order, name);
    t.column = dot ? column_of(t.field, dot + 1) : NULL;
    return dot && !t.column ? (struct tested){0} : t;
}

static bool is_listed(char *const *sorted, size_t n, struct bytes value)
{
    size_t low = 0;
    while (low < n) {
        size_t middle = low + (n - low) / 2;
        int order = bytes_compare(bytes_of_str(sorted[middle]), value);
        if (order == 0)
            return true;
        if (order < 0)
            low = middle + 1;
        else
            n = middle;
    }
    return false;
}

static struct record_value value_of(struct record_values values, const struct schema_field *f)
{
    const struct record_value *v = f ? record_values_find(values, f->id) : NULL;
    return v ? *v : (struct record_value){0};
}

static bool has_shop(const Oneid__V1__CouponKind *k, const struct schema_field *field,
                     struct judged_rows *rows, struct bytes shop)
{
    for (size_t i = 0; i < k->n_shop_columns; i++) {
        const Oneid__V1__CouponProducts *p = k->shop_columns[i];
        const struct schema_column *c = column_of(field, p->field);
        if (!c || !is_listed(p->values, p->n_values, judged_rows_read(rows, c, shop).text))
            return false;
    }
    return k->n_shops == 0 ? !k->lost_lists : is_listed(k->shops, k->n_shops, shop);
}

bool coupon_kind_has_shop(const Oneid__V1__CouponKind *k, const struct schema *s,
                          struct judged_rows *rows, struct bytes shop)
{
    for (size_t i = 0; k->n_shop_columns > 0 && i < s->n_events; i++) {
        if (s->events[i].key && has_shop(k, shop_of(&s->events[i]), rows, shop))
            return true;
    }
    return has_shop(k, NULL, rows, shop);
}

/* `lines` NULL: the order stands for its only line. */
static bool is_product(const Oneid__V1__CouponKind *k, const struct schema_event *order,
                       const struct earn_values *all, const struct schema_event *lines,
                       struct record_values line)
{
    for (size_t i = 0; i < k->n_products; i++) {
        const Oneid__V1__CouponProducts *p = k->products[i];
        const struct tested t = tested_by(p->field, order, lines);
        struct bytes v = value_of(t.is_of_line ? line : all->fields, t.field).text;
        v = t.column ? judged_rows_read(all->rows, t.column, v).text : v;
        if (!is_listed(p->values, p->n_values, v))
            return false;
    }
    return true;
}

/* The order's price before its coupons. With `percent: 10`, a payment of 90 was 100. */
static decimal_t before_discounts(const Oneid__V1__CouponKind *k, decimal_t paid, decimal_t all_off)
{
    const decimal_t whole = (decimal_t)100 * DECIMAL_ONE;
    if (k->percent == whole)
        return INT64_MAX; /* the payment says nothing about the price */
    return record_share(int64_add_saturating(paid, all_off), whole, whole - k->percent);
}

enum coupon_misfit coupon_kind_judge(const Oneid__V1__CouponKind *k,
                                     const struct schema_event *order,
                                     const struct schema_event *lines, const struct earn_values *v,
                                     decimal_t all_off)
{
    const struct schema_field *price = field_of(lines, "amount");
    bool has_product = v->n_lines == 0 && is_product(k, order, v, NULL, v->fields);
    bool has_prices = false;
    decimal_t spent = 0;
    if (k->lost_lists)
        return COUPON_LISTS_LOST;
    if (!has_shop(k, shop_of(order), v->rows, value_of(v->fields, shop_of(order)).text))
        return COUPON_OTHER_SHOP;
    for (size_t i = 0; i < v->n_lines; i++) {
        if (value_of(v->lines[i], price).number < 0) { /* a discount, and no product */
            has_product |= k->n_products == 0;
            continue;
        }
        has_prices |= price && record_values_find(v->lines[i], price->id);
        if (is_product(k, order, v, lines, v->lines[i])) {
            has_product = true;
            spent = int64_add_saturating(spent, value_of(v->lines[i], price).number);
        }
    }
    if (!has_product)
        return COUPON_NO_PRODUCT;
    if (!has_prices)
        spent = value_of(v->fields, field_of(order, "amount")).number;
    spent = record_share(spent, v->rate, DECIMAL_ONE);
    if (!has_prices)
        spent = before_discounts(k, spent, all_off);
    return k->min_spend > 0 && spent < k->min_spend ? COUPON_BELOW_MIN_SPEND : COUPON_FITS;
}

/* --- names --- */

void coupon_kind_columns(const Oneid__V1__CouponKind *k, const struct schema *s,
                         void (*visit)(void *ctx, const struct schema_column *c), void *ctx)
{
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        const struct schema_column *c;
        for (size_t i = 0; e->key && i < k->n_products; i++) {
            if ((c = tested_by(k->products[i]->field, e, schema_event_by_id(s, e->lines)).column))
                visit(ctx, c);
        }
        for (size_t i = 0; e->key && i < k->n_shop_columns; i++) {
            if ((c = column_of(shop_of(e), k->shop_columns[i]->field)))
                visit(ctx, c);
        }
    }
}

/* Does an event with a key have what this key of `products`, or else of `shops`, names? */
static bool some_order_has(const struct schema *s, const char *name, bool is_of_shop)
{
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        if (e->key &&
            (is_of_shop ? column_of(shop_of(e), name) != NULL
                        : tested_by(name, e, schema_event_by_id(s, e->lines)).field != NULL))
            return true;
    }
    return false;
}

static enum error_code refuse_column(const char *key, const char *name, struct error *err)
{
    return error_set(err, ERR_INVALID,
                     CODED(coupon_kind_column,
                           "%s: expected an enum column of a table whose 'for' has that field of "
                           "an order, found '%s'"),
                     key, name);
}

enum error_code coupon_kind_check_names(const Oneid__V1__CouponKind *k, const struct schema *s,
                                        struct error *err)
{
    for (size_t i = 0; i < k->n_shop_columns; i++) {
        if (!some_order_has(s, k->shop_columns[i]->field, true))
            return refuse_column("shops", k->shop_columns[i]->field, err);
    }
    for (size_t i = 0; i < k->n_products; i++) {
        if (some_order_has(s, k->products[i]->field, false))
            continue;
        if (strchr(k->products[i]->field, '.'))
            return refuse_column("products", k->products[i]->field, err);
        return error_set(err, ERR_INVALID,
                         CODED(coupon_kind_field,
                               "products: expected an enum or a text of an order or its lines, "
                               "found '%s'"),
                         k->products[i]->field);
    }
    if (!k->claim || k->claim->price == 0)
        return ERR_OK;
    const struct schema_trait *t = schema_trait_by_name(s, bytes_of_str(k->claim->counter));
    if (t && t->type == TRAIT_COUNTER && !t->coupon)
        return ERR_OK;
    return error_set(err, ERR_INVALID,
                     CODED(coupon_kind_counter,
                           "claim: the schema has no counter '%s' to pay with; "
                           "name yours with the key 'counter'"),
                     k->claim->counter);
}
