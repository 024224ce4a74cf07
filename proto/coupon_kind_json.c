/* Writes a kind of coupon as JSON. coupon_kind_parse reads a written definition again. */
#include <proto/coupon_kind.h>

#include <base/iso_time.h>

/* These four leave out a key that has no value. */
static void put_text(struct emit *e, const char *key, const char *text)
{
    if (text[0])
        emit_string(e, key, text);
}

static void put_decimal(struct emit *e, const char *key, decimal_t v)
{
    char digits[DECIMAL_TEXT_MAX];
    if (v != 0)
        emit_digits(e, key, bytes_of(digits, decimal_format(v, digits)));
}

static void put_count(struct emit *e, const char *key, int64_t v)
{
    if (v != 0)
        emit_integer(e, key, v);
}

static void put_day(struct emit *e, const char *key, int32_t day)
{
    if (day != 0)
        emit_string(e, key, iso_time_date(day).text);
}

void coupon_kind_emit_value(struct emit *e, const Oneid__V1__CouponKind *k)
{
    emit_string(e, "title", k->title);
    put_decimal(e, "off", k->off);
    put_decimal(e, "percent", k->percent);
    put_text(e, "gift", k->gift);
    put_decimal(e, "min_spend", k->min_spend);
}

static void put_tests(struct emit *e, const char *key, Oneid__V1__CouponProducts *const *tests,
                      size_t n)
{
    if (n == 0)
        return;
    emit_object(e, key);
    for (size_t i = 0; i < n; i++)
        emit_strings(e, tests[i]->field, (const char *const *)tests[i]->values, tests[i]->n_values);
    emit_end(e);
}

void coupon_kind_emit_terms(struct emit *e, const Oneid__V1__CouponKind *k)
{
    coupon_kind_emit_value(e, k);
    put_text(e, "text", k->text);
    put_tests(e, "products", k->products, k->n_products);
    put_tests(e, "shop_columns", k->shop_columns, k->n_shop_columns);
    if (k->n_shops > 0)
        emit_strings(e, "shops", (const char *const *)k->shops, k->n_shops);
}

static void put_claim(struct emit *e, const Oneid__V1__CouponClaim *c)
{
    emit_object(e, "claim");
    put_count(e, "points", c->price);
    put_text(e, "counter", c->counter);
    if (c->limited)
        emit_unsigned(e, "stock", c->stock);
    put_count(e, "each", c->each);
    put_day(e, "until", c->last_day);
    put_text(e, "if", c->condition);
    emit_end(e);
}

void coupon_kind_emit_definition(struct emit *e, const Oneid__V1__CouponKind *k)
{
    coupon_kind_emit_terms(e, k);
    emit_object(e, "valid");
    put_count(e, "days", k->days);
    put_day(e, "from", k->first_day);
    put_day(e, "until", k->last_day);
    emit_end(e);
    if (k->claim)
        put_claim(e, k->claim);
}

static void put_left(struct emit *e, const Oneid__V1__CouponKind *k)
{
    if (coupon_kind_left(k) >= 0)
        emit_integer(e, "left", coupon_kind_left(k));
}

/* A condition may quote traits and segments that are only for the staff. */
void coupon_kind_emit_offer(struct emit *e, const Oneid__V1__CouponKind *k)
{
    Oneid__V1__CouponKind shown = *k;
    Oneid__V1__CouponClaim claim;
    if (k->claim) {
        claim = *k->claim;
        claim.condition = "";
        claim.limited = false;
        shown.claim = &claim;
    }
    emit_string(e, "name", k->name);
    coupon_kind_emit_definition(e, &shown);
    put_left(e, k);
}

void coupon_kind_emit(struct emit *e, const Oneid__V1__CouponKind *k, int32_t today,
                      bool hides_taken)
{
    emit_string(e, "name", k->name);
    emit_unsigned(e, "serial", k->serial);
    emit_unsigned(e, "version", k->version);
    emit_string(e, "changed", iso_time_stamp(k->changed_ms, ISO_SECONDS).text);
    emit_string(e, "author", k->author);
    emit_bool(e, "fixed", k->fixed);
    emit_bool(e, "ended", coupon_kind_has_ended(k, today));
    emit_object(e, "definition");
    coupon_kind_emit_definition(e, k);
    emit_end(e);
    if (!hides_taken)
        emit_unsigned(e, "taken", k->taken);
    put_left(e, k);
}

void coupon_kind_emit_givers(struct emit *e, const Oneid__V1__CouponKindPage *page)
{
    emit_object(e, "given_by");
    emit_strings(e, "rules", (const char *const *)page->events, page->n_events);
    emit_strings(e, "automations", (const char *const *)page->automations, page->n_automations);
    emit_end(e);
}
