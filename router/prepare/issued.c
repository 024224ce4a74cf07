/* Issued coupons (docs/internals/coupons.md). Only routers know the kinds, so a message carries all
 * that its shard needs of one: the terms of a new coupon, or the verdict on an order. */
#include "preparing.h"

#include <base/coded.h>
#include <base/hash.h>
#include <cluster/adjustment.h>
#include <proto/coupon_kinds.h>
#include <proto/earn_rules.h>
#include <proto/issued.h>

_Static_assert((int)ISSUED_FITS == COUPON_FITS && (int)ISSUED_OTHER_SHOP == COUPON_OTHER_SHOP &&
                   (int)ISSUED_NO_PRODUCT == COUPON_NO_PRODUCT &&
                   (int)ISSUED_BELOW_MIN_SPEND == COUPON_BELOW_MIN_SPEND &&
                   (int)ISSUED_LISTS_LOST == COUPON_LISTS_LOST,
               "a version stores the verdict of coupon_kind_judge");

/* Moves the buffer to the arena. */
static enum error_code keep(struct preparing *r, struct buf *from, struct bytes *out)
{
    *out = arena_copy(r->arena, buf_bytes(from));
    buf_free(from);
    return out->data ? ERR_OK : error_set(r->err, ERR_NOMEM, "event");
}

/* --- giving --- */

/* A kind that has shrunk has no days, and gives nothing. */
static struct issued_terms terms_of(const Oneid__V1__CouponKind *k, enum issued_cause cause)
{
    return (struct issued_terms){.serial = k->serial,
                                 .salt = k->salt,
                                 .days = k->shrunk ? 0 : k->days,
                                 .ended_ms = k->ended_day ? k->changed_ms : 0,
                                 .like = {.kind = bytes_of_str(k->name),
                                          .value = k->off,
                                          .first_day = k->shrunk ? 0 : k->first_day,
                                          .last_day = k->shrunk ? 0 : k->last_day,
                                          .cause = cause}};
}

static enum error_code keep_terms(struct preparing *r, const struct issued_terms *t,
                                  struct gift *out)
{
    struct buf encoded = {0};
    issued_terms_put(&encoded, t);
    return keep(r, &encoded, &out->terms_of_kind);
}

static const Oneid__V1__CouponKind *find_kind(struct preparing *r, struct bytes name)
{
    const Oneid__V1__CouponKind *k = coupon_kinds_to_give(r->rules->kinds, name);
    if (k && r->schema->coupons)
        return k;
    (void)error_set(
        r->err, ERR_UNKNOWN_NAME,
        CODED(coupon_kind_expected, "coupon: expected a kind that 'oneidctl coupon list' shows"));
    return NULL;
}

static bool has_ended(const struct preparing *r, const struct issued_terms *t)
{
    return issued_has_ended(t, r->ts) || !issued_on_day(t, r->day, &(struct issued_coupon){0});
}

static enum error_code check_not_ended(struct preparing *r, const struct issued_terms *t)
{
    if (!has_ended(r, t))
        return ERR_OK;
    return error_set(r->err, ERR_INVALID,
                     CODED(coupon_kind_ended, "coupon: the kind '%s' has ended; give another one"),
                     prepare_show(t->like.kind).text);
}

/* Empty: the event has no such field. */
static struct bytes label_of(const struct preparing *r, const char *name)
{
    struct bytes label;
    for (size_t i = 0; r->declared && i < r->event->n_fields; i++) {
        const struct named_value *v = &r->event->fields[i];
        if (bytes_equal(v->name, bytes_of_str(name)) && value_label(r, v, &label))
            return label;
    }
    return bytes_of(NULL, 0);
}

enum error_code issued_complete_gift(struct preparing *r, struct gift *g)
{
    const Oneid__V1__CouponKind *k = find_kind(r, g->name);
    if (!k)
        return r->err->code;
    bool is_step = schema_is_of_steps(r->schema, r->declared);
    struct issued_terms t = terms_of(k, is_step                                  ? ISSUED_BY_STEP
                                        : adjustment_is_id(r->event->message_id) ? ISSUED_BY_DESK
                                                                                 : ISSUED_BY_EVENT);
    if (is_step)
        t.like.cause_name =
            label_of(r, r->declared == r->schema->steps ? "automation" : "campaign");
    else if (r->declared && t.like.cause == ISSUED_BY_EVENT)
        t.like.cause_name = bytes_of_str(r->declared->name);
    t.like.shop = label_of(r, "shop");
    t.like.shop = t.like.shop.len > 0 ? t.like.shop : label_of(r, "store");
    enum error_code rc = check_not_ended(r, &t);
    return rc == ERR_OK ? keep_terms(r, &t, g) : rc;
}

enum error_code issued_complete_rule(struct preparing *r, struct gift *g)
{
    const Oneid__V1__CouponKind *k = coupon_kinds_to_give(r->rules->kinds, g->name);
    struct error note;
    if (!k) {
        (void)error_set(&note, ERR_UNKNOWN_NAME,
                        CODED(rule_lacks_kind,
                              "earn: a rule gives the coupon '%s', but there is no "
                              "such kind; define it, or remove the rule"),
                        prepare_show(g->name).text);
        prepare_note(r, note.msg);
        return ERR_OK;
    }
    const struct issued_terms t = terms_of(k, ISSUED_BY_ORDER);
    if (has_ended(r, &t)) {
        (void)error_set(&note, ERR_INVALID,
                        CODED(rule_kind_ended, "earn: a rule gives the coupon '%s', but that kind "
                                               "has ended; end the rule too"),
                        prepare_show(g->name).text);
        prepare_note(r, note.msg);
    }
    return keep_terms(r, &t, g);
}

/* --- the coupons of an order --- */

static enum error_code check_sender(struct preparing *r)
{
    if (r->event->is_public)
        return error_set(
            r->err, ERR_DENIED,
            CODED(public_source_uses_coupon, "coupons: a public source cannot use one"));
    return ERR_OK;
}

static enum error_code refuse_form(struct preparing *r, size_t place)
{
    return error_set(r->err, ERR_INVALID,
                     CODED(coupon_number_form, "coupons: item %zu: expected a text of 20 digits"),
                     place);
}

/* The order's own copy of the event, which has only the numbers that count. */
struct mended_order {
    struct event_message event;
    struct bytes numbers[ISSUED_IN_ORDER_MAX];
    uint8_t digits[ISSUED_IN_ORDER_MAX][ISSUED_NUMBER_LEN];
};

/* A scanner adds a line break, and a spreadsheet drops the up to four zeros in front. */
static enum error_code add_number(struct preparing *r, struct mended_order *o, size_t i)
{
    enum { ZEROS_MAX = 4 };
    const struct bytes sent = text_trim_space(r->event->coupons[i]);
    const size_t n = o->event.n_coupons;
    uint8_t digits[ISSUED_NUMBER_LEN];
    const struct bytes number = bytes_of(digits, sizeof digits);
    if (sent.len > sizeof digits || sent.len < sizeof digits - ZEROS_MAX)
        return refuse_form(r, i + 1);
    memset(digits, '0', sizeof digits);
    memcpy(digits + sizeof digits - sent.len, sent.data, sent.len);
    if (!issued_is_number(number))
        return refuse_form(r, i + 1);
    for (size_t k = 0; k < n; k++) {
        if (bytes_equal(o->numbers[k], number))
            return error_set(r->err, ERR_INVALID,
                             CODED(coupon_number_repeated,
                                   "coupons: item %zu repeats an earlier one; name each once"),
                             i + 1);
    }
    if (n == ISSUED_IN_ORDER_MAX)
        return error_set(r->err, ERR_TOO_LARGE,
                         CODED(order_too_many_coupons, "coupons: an order takes at most %d"),
                         ISSUED_IN_ORDER_MAX);
    memcpy(o->digits[n], digits, sizeof digits);
    o->numbers[o->event.n_coupons++] = bytes_of(o->digits[n], sizeof digits);
    return ERR_OK;
}

/* A paid order has happened, so it counts without a bad coupon, even under strict rules. */
static enum error_code spare_paid(struct preparing *r, enum error_code rc)
{
    if (rc == ERR_OK || !r->event->is_paid)
        return rc;
    prepare_note(r, r->err->msg);
    return ERR_OK;
}

/* Such as SAVE10 or 123456, which released programs may send. A spoiled number of ours is long, or
 * has a spreadsheet's exponent. */
static bool is_foreign_code(struct bytes code)
{
    enum { SPOILED_LEN_MIN = 15 };
    code = text_trim_space(code);
    for (size_t i = 0; i < code.len; i++) {
        if (!code.data[i] || !strchr("0123456789 -.eE+", code.data[i]))
            return true;
    }
    return code.len == 0 || (code.len < SPOILED_LEN_MIN && !memchr(code.data, '+', code.len));
}

/* A list may be long, so only its first bad items are told. */
static enum error_code read_numbers(struct preparing *r, struct mended_order *o)
{
    for (size_t i = 0; i < r->event->n_coupons; i++) {
        const enum error_code rc = add_number(r, o, i);
        const size_t n_bad = i + 1 - o->event.n_coupons;
        const bool is_foreign = is_foreign_code(r->event->coupons[i]);
        if (rc == ERR_OK || (n_bad > ISSUED_IN_ORDER_MAX && (is_foreign || r->event->is_paid)) ||
            spare_paid(r, rc) == ERR_OK)
            continue;
        if (!is_foreign || prepare_pass_over(r, rc) != ERR_OK)
            return rc;
    }
    return ERR_OK;
}

static enum error_code check_key(struct preparing *r)
{
    if (r->key.len > 0 && r->version->v.is_exchange)
        return error_set(r->err, ERR_INVALID,
                         CODED(exchange_uses_coupon, "coupons: an exchange cannot use one; send a "
                                                     "refund and a new order"));
    if (r->key.len > 0 && !r->declared->is_built_in)
        return ERR_OK;
    return error_set(r->err, ERR_INVALID,
                     CODED(coupons_need_order,
                           "coupons: they need an order with its key; send that, or use the "
                           "coupon by POST /v1/coupons/NUMBER/use"));
}

static bool has_only_foreign_codes(const struct event_message *e)
{
    for (size_t i = 0; i < e->n_coupons; i++) {
        if (!is_foreign_code(e->coupons[i]))
            return false;
    }
    return true;
}

/* Does the order name a number of one of the cluster's kinds? */
static bool has_own_number(struct preparing *r)
{
    for (size_t i = 0; i < r->event->n_coupons && i < ISSUED_IN_ORDER_MAX; i++) {
        const struct bytes code = text_trim_space(r->event->coupons[i]);
        if (issued_is_number(code) && coupon_kinds_by_serial(r->rules->kinds, issued_serial(code)))
            return true;
    }
    return false;
}

/* The codes of other issuers are not oneid's to store, so they refuse nothing.
 * The look-ups make a router fetch a first kind that it has not heard of. */
enum error_code issued_check_order(struct preparing *r)
{
    const struct event_message *e = r->event;
    struct mended_order *o = arena_alloc(r->arena, sizeof *o);
    if (!o)
        return error_set(r->err, ERR_NOMEM, "event");
    o->event = *e;
    o->event.coupons = o->numbers;
    o->event.n_coupons = 0;
    for (size_t i = 0; i < e->n_coupons && !r->schema->coupons; i++) {
        if (add_number(r, o, i) == ERR_OK)
            (void)coupon_kinds_by_serial(r->rules->kinds,
                                         issued_serial(o->numbers[o->event.n_coupons - 1]));
    }
    if (!r->schema->coupons)
        return (has_only_foreign_codes(e) ? prepare_pass_over : prepare_leave_out)(
            r, spare_paid(r, error_set(r->err, ERR_UNKNOWN_NAME,
                                       CODED(coupons_without_kinds,
                                             "coupons: the cluster has no kind of coupon; "
                                             "define one, or leave the key out"))));
    /* A till must not give a discount for a coupon that stays unused. */
    if (r->rules->bars_coupons) {
        const bool is_attempt = has_own_number(r);
        const enum error_code rc = prepare_refuse_barred(r, "coupon");
        r->event = &o->event;
        return is_attempt ? rc : prepare_pass_over(r, rc);
    }
    if (has_only_foreign_codes(e)) {
        r->event = &o->event;
        return prepare_pass_over(r, spare_paid(r, refuse_form(r, 1)));
    }
    if (check_sender(r) != ERR_OK)
        return r->err->code;
    enum error_code rc = check_key(r);
    rc = rc == ERR_OK ? read_numbers(r, o) : spare_paid(r, rc);
    r->event = &o->event;
    return rc;
}

/* A payment is tested as it was before all of the order's coupons, so each kind is judged as if it
 * had their joint percentage. */
void issued_put_uses(struct preparing *r, const struct event_values *values, struct buf *out)
{
    const struct event_message *e = r->event;
    const struct earn_values order = {values->fields, values->lines,  values->n_lines,
                                      values->rate,   r->rules->rows, false};
    const Oneid__V1__CouponKind *kinds[ISSUED_IN_ORDER_MAX];
    const decimal_t whole = (decimal_t)100 * DECIMAL_ONE;
    decimal_t all_off = 0, rest = whole;
    for (size_t i = 0; i < e->n_coupons; i++) {
        kinds[i] = coupon_kinds_by_serial(r->rules->kinds, issued_serial(e->coupons[i]));
        all_off = int64_add_saturating(all_off, kinds[i] ? kinds[i]->off : 0);
        rest = kinds[i] ? record_share(rest, whole - kinds[i]->percent, whole) : rest;
    }
    for (size_t i = 0; i < e->n_coupons; i++) {
        struct issued_named n = {.number = e->coupons[i],
                                 .is_paid = e->is_paid,
                                 .all_off = all_off,
                                 .all_percent = whole - rest};
        if (kinds[i]) { /* otherwise nobody has the coupon, which the shard will say */
            Oneid__V1__CouponKind joint = *kinds[i];
            joint.percent = n.all_percent;
            n.min_spend = joint.min_spend;
            n.misfit = (enum issued_misfit)coupon_kind_judge(
                &joint, r->declared, schema_event_by_id(r->schema, r->declared->lines), &order,
                all_off);
        }
        issued_named_put(out, &n);
    }
}

/* --- claims, uses without an order, and cancellations: their record is the coupon itself --- */

static enum error_code keep_coupon(struct preparing *r, const struct issued_coupon *c)
{
    struct buf part = {0};
    issued_put(&part, c);
    r->version->v.flags = VERSION_IS_DATED;
    return keep(r, &part, &r->version->v.uses);
}

/* The trial of a claim also passes for a kind that has ended, so that it can find a duplicate. */
static enum error_code begin_claim(struct preparing *r, const struct saga_ingest *in)
{
    const Oneid__V1__CouponKind *k = find_kind(r, schema_trimmed(r->event->coupon));
    struct issued_coupon c;
    if (!k)
        return r->err->code;
    const struct issued_terms t = terms_of(k, ISSUED_BY_CLAIM);
    if (!r->rules->kinds->is_trial && check_not_ended(r, &t) != ERR_OK)
        return r->err->code;
    (void)issued_on_day(&t, r->day, &c);
    c.cause_hash = hash64_seed(in->message_id, in->scope);
    c.each = k->claim ? k->claim->each : 0;
    struct issued_number number = issued_number_of(&t, c.cause_hash, in->profile);
    r->key = arena_copy(r->arena, bytes_of_str(number.text));
    return r->key.data ? keep_coupon(r, &c) : error_set(r->err, ERR_NOMEM, "event");
}

static enum error_code begin_use(struct preparing *r)
{
    const Oneid__V1__CouponKind *k = coupon_kinds_by_serial(r->rules->kinds, issued_serial(r->key));
    const struct issued_coupon c = {
        .is_used = true, .use = {.ts = r->ts, .day = r->day, .shop = text_trim(r->event->shop)}};
    if (c.use.shop.len > 0 && !value_is_label(c.use.shop, RECORD_KEY_MAX))
        return error_set(r->err, ERR_INVALID,
                         CODED(coupon_shop_form, "shop: expected a text of 1 to %d bytes of UTF-8"),
                         RECORD_KEY_MAX);
    if (k && !coupon_kind_has_shop(k, r->schema, r->rules->rows, c.use.shop))
        return error_set(r->err, ERR_NOT_VALID,
                         CODED(coupon_other_shop, "the coupon is not valid in this shop"));
    return keep_coupon(r, &c);
}

/* Only an adjustment may cancel, because that is audited. */
static bool is_well_formed(const struct event_message *e)
{
    if (!e->profile || e->event.len > 0 || e->n_counters > 0 || e->import || e->is_paid ||
        e->is_public)
        return false;
    if (e->coupon_action == COUPON_CLAIM)
        return e->n_coupons == 0;
    return e->n_coupons == 1 && e->coupon.len == 0 && e->n_spends == 0 &&
           (e->coupon_action == COUPON_USE ||
            (e->coupon_action == COUPON_CANCEL && adjustment_is_id(e->message_id)));
}

enum error_code issued_begin_action(struct preparing *r, const struct saga_ingest *in)
{
    const struct event_message *e = r->event;
    if (!is_well_formed(e))
        return error_set(r->err, ERR_INVALID,
                         "coupon_action: it needs a One-ID and one coupon, and no event");
    if (check_sender(r) != ERR_OK)
        return r->err->code;
    if (e->n_coupons > 0 && !issued_is_number(e->coupons[0]))
        return refuse_form(r, 1);
    r->version = arena_alloc(r->arena, sizeof *r->version);
    if (!r->version)
        return error_set(r->err, ERR_NOMEM, "event");
    *r->version = (struct drafted_version){.v = {.ts = r->ts,
                                                 .day = r->day,
                                                 .updated = r->ts * 1000,
                                                 .source = in->source,
                                                 .is_extended = true,
                                                 .void_day = r->day}};
    if (e->coupon_action == COUPON_CLAIM)
        return begin_claim(r, in);
    r->key = e->coupons[0];
    r->version->v.flags = VERSION_IS_VOID;
    if (!coupon_kinds_by_serial(r->rules->kinds, issued_serial(r->key)) || !r->schema->coupons)
        return error_set(
            r->err, ERR_NOT_FOUND,
            CODED(coupon_not_held, "the person has no coupon of this number; check both"));
    return e->coupon_action == COUPON_USE ? begin_use(r) : ERR_OK;
}

enum error_code issued_finish_action(struct preparing *r, struct saga_ingest *out)
{
    struct record_message m = {.event = r->schema->coupons->id, .key = r->key};
    struct buf counters = {0}, encoded = {0};
    for (size_t i = 0; i < r->version->n_counters; i++)
        record_counter_put(&counters, &r->version->counters[i]);
    m.version = r->version->v;
    m.version.counters = buf_bytes(&counters);
    m.version.digest = hash64_seed(r->key, r->event->coupon_action);
    record_message_encode(&m, &encoded);
    buf_free(&counters);
    return keep(r, &encoded, &out->record);
}
