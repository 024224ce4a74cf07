#include "coupons_apply.h"
#include "points.h"

#include <base/hash.h>
#include <cluster/rules.h>
#include <proto/coupon_kind.h>
#include <proto/earn_rules.h>

#include <assert.h>

#define TOO_MANY                                                                                   \
    CODED(too_many_coupons,                                                                        \
          "coupon: the person has 500 unused coupons; give it once some are used or have expired")

struct verdict {
    enum error_code code;
    const char *why;
};

static void refuse(struct records_plan *plan, struct verdict v)
{
    assert(v.code != ERR_OK && v.why);
    plan->refusal = v.code;
    plan->why = v.why;
    plan->is_kept = false;
}

bool coupons_is_message(const struct machine *m, const struct record_message *r)
{
    return r && m->o.schema->coupons && r->event == m->o.schema->coupons->id;
}

static bool read_claim(const struct machine *m, const struct record_message *r,
                       struct issued_coupon *out)
{
    return coupons_is_message(m, r) && issued_decode(r->version.uses, out) && !out->is_used;
}

bool coupons_is_claim(const struct machine *m, const struct record_message *r)
{
    return read_claim(m, r, &(struct issued_coupon){0});
}

static bool read_gift(const struct command *c, struct issued_terms *out)
{
    struct gift g;
    for (struct reader r = reader_of(c->gifts); gift_next(&r, &g);) {
        if (g.kind == GIFT_COUPON)
            return issued_terms_decode(g.terms_of_kind, out);
    }
    return false;
}

bool coupons_are_given(const struct command *c)
{
    return c->gifts.len > 0 && read_gift(c, &(struct issued_terms){0});
}

/* --- uses --- */

/* `c` NULL: the person has no such coupon. */
static struct verdict judge_use(const struct issued_coupon *c, uint64_t order, int32_t day,
                                enum issued_misfit misfit)
{
    if (!c)
        return (struct verdict){
            ERR_NOT_VALID,
            CODED(coupon_not_held, "the person has no coupon of this number; check both")};
    if (c->is_used)
        return (struct verdict){ERR_USED, CODED(word_coupon_used, "the coupon is used")};
    if (c->is_cancelled || c->has_lost_cause)
        return (struct verdict){ERR_NOT_VALID,
                                CODED(coupon_taken_back, "the coupon was taken back")};
    if (day > c->last_day)
        return (struct verdict){ERR_EXPIRED, CODED(word_coupon_expired, "the coupon has expired")};
    const char *why =
        day < c->first_day ? CODED(coupon_not_yet, "the coupon's first day has not come")
        : c->cause_hash == order
            ? CODED(coupon_of_same_order, "an order cannot use the coupon that it has earned")
        : misfit == ISSUED_OTHER_SHOP
            ? CODED(coupon_other_shop, "the coupon is not valid in this shop")
        : misfit == ISSUED_NO_PRODUCT
            ? CODED(coupon_no_product, "the order has none of the coupon's products")
        : misfit == ISSUED_LISTS_LOST
            ? CODED(coupon_lists_lost,
                    "the coupon's kind is too old to test its shops and products")
        : misfit != ISSUED_FITS
            ? CODED(coupon_below_min_spend, "the order does not reach the coupon's min_spend")
            : NULL;
    return (struct verdict){why ? ERR_NOT_VALID : ERR_OK, why};
}

static void refuse_order(struct machine *m, struct records_plan *plan, struct verdict v,
                         size_t place)
{
    struct error *text = arena_must(&m->scratch, sizeof *text);
    (void)error_set(
        text, v.code,
        CODED_AROUND(order_coupon_refused, (2), "coupons: item %zu: %s; send the order without it"),
        place, v.why);
    refuse(plan, (struct verdict){v.code, text->msg});
}

/* The router cannot judge a version that names no coupons. A shard has no lists of products, so all
 * lines count here. */
static bool falls_short(struct machine *m, const struct standing *order,
                        const struct issued_named *n)
{
    const struct schema_event *e = schema_event_by_id(m->o.schema, order->event);
    const Oneid__V1__CouponKind k = {GENERATED(coupon_kind), .min_spend = n->min_spend,
                                     .percent = n->all_percent};
    struct standing sold = *order;
    standing_read(&order->best->v, &m->scratch, &sold);
    const struct earn_values v = {sold.fields,         sold.lines, sold.n_lines,
                                  order->best->v.rate, NULL,       false};
    return e && coupon_kind_judge(&k, e, schema_event_by_id(m->o.schema, e->lines), &v,
                                  n->all_off) == COUPON_BELOW_MIN_SPEND;
}

/* Only a coupon that the order begins to use can refuse it. One that it has already, and no longer
 * fits, raises the doubt. A message that does not name them itself, such as the withdrawal of a
 * refund, is not refused for them. */
static void test_order(struct machine *m, struct records_plan *plan)
{
    const struct standing after = standing_of(&plan->now, &m->scratch);
    const struct sheet_version *naming = coupons_used_by(&plan->now, &after), *named_before = NULL;
    const bool is_named_now =
        naming && plan->message && naming->v.digest == plan->message->version.digest;
    const bool is_best_now =
        naming && plan->message && after.best->v.digest == plan->message->version.digest;
    struct issued_named n;
    size_t place = 1;
    assert(plan->is_kept && !coupons_is_message(m, plan->message));
    if (naming && plan->has_was) {
        const struct standing before = standing_of(&plan->was, &m->scratch);
        named_before = coupons_used_by(&plan->was, &before);
    }
    for (struct reader r = reader_of(naming ? naming->v.uses : bytes_of(NULL, 0));
         plan->is_kept && issued_named_next(&r, &n); place++) {
        struct issued_coupon c;
        struct sheet s;
        bool is_held = coupons_find(&plan->book, n.number, &s) && coupons_read(&s, &c);
        if ((named_before && issued_names(named_before->v.uses, n.number)) ||
            (is_held && c.is_used && c.use.hash == plan->now.place.hash)) {
            plan->has_bad_coupon |= is_named_now
                                        ? n.misfit != ISSUED_FITS && n.misfit != ISSUED_LISTS_LOST
                                        : is_best_now && falls_short(m, &after, &n);
            continue;
        }
        struct verdict v =
            judge_use(is_held ? &c : NULL, plan->now.place.hash, after.day, n.misfit);
        plan->has_bad_coupon |= v.code != ERR_OK;
        if (v.code != ERR_OK && !n.is_paid && is_named_now)
            refuse_order(m, plan, v, place);
    }
}

static bool names_coupons(const struct sheet *s)
{
    for (size_t i = 0; i < s->n; i++) {
        if (s->versions[i].v.uses.len > 0)
            return true;
    }
    return false;
}

/* --- a use without an order, and a cancellation --- */

static void plan_use(struct machine *m, struct records_plan *plan, struct issued_coupon *c,
                     const struct issued_use *use)
{
    if (c->is_used && c->use.hash == use->hash)
        return;
    struct verdict v = judge_use(c, use->hash, use->day, ISSUED_FITS);
    if (v.code != ERR_OK) {
        refuse(plan, v);
        return;
    }
    assert(issued_state(c, use->day) == ISSUED_UNUSED); /* so it never has two uses */
    c->is_used = true;
    c->use = *use;
    plan->now = coupons_rewritten(&plan->was, c, &m->scratch);
    plan->is_kept = true;
}

/* The void of a claim returns its points. */
static void plan_cancel(struct machine *m, struct records_plan *plan, struct issued_coupon *c)
{
    if (c->is_used && c->use.order.len == 0) {
        refuse(plan,
               (struct verdict){ERR_USED, CODED(cancel_of_coupon_without_order,
                                                "the coupon was used without an order, which "
                                                "cannot be undone; give a new coupon instead")});
        return;
    }
    if (c->is_used) {
        refuse(plan, (struct verdict){ERR_USED, CODED(used_coupon_not_cancelled,
                                                      "a used coupon cannot be cancelled; void "
                                                      "its order first")});
        return;
    }
    if (c->is_cancelled)
        return;
    c->is_cancelled = true;
    assert(issued_state(c, m->today) == ISSUED_TAKEN_BACK); /* points return for no used one */
    c->taken_back_day = c->has_lost_cause ? c->taken_back_day : plan->message->version.void_day;
    plan->now = coupons_rewritten(&plan->was, c, &m->scratch);
    plan->is_kept = true;
    if (c->cause != ISSUED_BY_CLAIM)
        return;
    struct sheet_version voided = {plan->now.versions->owner, plan->message->version,
                                   plan->now.versions->import};
    struct sheet addition = sheet_of_versions(&plan->now, &voided, 1);
    plan->now = sheet_unite(&plan->now, &addition, &m->scratch);
}

void coupons_plan_change(struct machine *m, const struct command *c, struct records_plan *plan)
{
    const struct version *v = &plan->message->version;
    struct issued_coupon coupon, sent;
    plan->has_was = coupons_find(&plan->book, plan->message->key, &plan->was);
    plan->now = plan->was;
    if (!plan->has_was || !coupons_read(&plan->was, &coupon)) {
        refuse(plan, (struct verdict){ERR_NOT_FOUND, judge_use(NULL, 0, 0, ISSUED_FITS).why});
    } else if (v->flags & VERSION_IS_VOID) {
        plan_cancel(m, plan, &coupon);
    } else if (issued_decode(v->uses, &sent)) {
        sent.use.hash = hash64_seed(c->message_id, c->scope);
        plan_use(m, plan, &coupon, &sent.use);
    } else {
        refuse(plan, (struct verdict){ERR_MALFORMED, "the coupon's use is malformed"});
    }
    plan->now.received = m->today;
}

/* --- issuing --- */

static uint64_t cause_of(const struct machine *m, const struct command *c,
                         const struct record_message *r)
{
    return records_is_keyed(r) && !coupons_is_message(m, r) ? sheet_hash(r->event, r->key)
                                                            : hash64_seed(c->message_id, c->scope);
}

/* A merge changes the One-ID, and with it the number. So this looks for the cause. */
static struct bytes number_of_cause(struct book *b, uint64_t cause, uint32_t serial)
{
    struct arena_mark mark = arena_mark(&b->m->scratch);
    struct issued_coupon c;
    struct sheet s;
    for (struct book_walk w = book_older_than(b, NULL); coupons_next(&w, &s, &c);
         arena_rewind(&b->m->scratch, mark)) {
        if (c.cause_hash == cause && c.cause != ISSUED_BY_ORDER && issued_serial(s.key) == serial)
            return arena_must_copy(&b->m->scratch, s.key);
    }
    return bytes_of(NULL, 0);
}

struct bytes coupons_issued_before(struct machine *m, const struct profile *p,
                                   const struct command *c, const struct record_message *r)
{
    struct issued_terms t = {0};
    struct book b;
    if (coupons_is_claim(m, r))
        t.serial = issued_serial(r->key);
    else if (!read_gift(c, &t))
        return bytes_of(NULL, 0);
    if (!p->rec.book || !book_open(m, p->rec.book, &b))
        return bytes_of(NULL, 0);
    return number_of_cause(&b, cause_of(m, c, r), t.serial);
}

/* An undo has removed the gift but kept its coupon, which was used. If the gift comes again, the
 * new coupon takes over what has happened to that one. A step's gifts follow their run instead. */
static bool renews(const struct sheet *known, struct issued_coupon *fresh)
{
    struct issued_coupon old;
    if (!coupons_read(known, &old) || !old.has_lost_cause || old.cause != fresh->cause ||
        old.cause == ISSUED_BY_STEP)
        return false;
    fresh->is_cancelled = old.is_cancelled;
    fresh->taken_back_day = old.taken_back_day;
    fresh->is_used = old.is_used;
    fresh->use = old.use;
    return true;
}

static void plan_gift(struct machine *m, const struct profile *p, uint64_t owner,
                      const struct command *c, struct records_plan *plan)
{
    struct issued_terms t;
    struct issued_coupon coupon;
    struct sheet known;
    const int32_t day = (int32_t)c->day;
    if (c->day < -BOOKING_DAY_MAX || c->day > BOOKING_DAY_MAX || !read_gift(c, &t) ||
        !issued_on_day(&t, day, &coupon))
        return;
    coupon.cause_hash = cause_of(m, c, plan->message);
    if (plan->has_was)
        plan->number = number_of_cause(&plan->book, coupon.cause_hash, t.serial);
    struct issued_number number = issued_number_of(&t, coupon.cause_hash, p->id);
    if (plan->number.len == 0)
        plan->number = arena_must_copy(&m->scratch, bytes_of_str(number.text));
    if (coupons_find(&plan->book, plan->number, &known) && !renews(&known, &coupon))
        return;
    if (plan->book.number && issued_state(&coupon, m->today) == ISSUED_UNUSED &&
        coupons_room(&plan->book, 1) == 0) {
        refuse(plan, (struct verdict){ERR_OVER_LIMIT, TOO_MANY});
        return;
    }
    const struct sheet_version origin = {.owner = owner,
                                         .import = plan->import,
                                         .v = {.ts = c->ts, .day = day, .source = c->source}};
    plan->coupon =
        coupons_new_sheet(m->o.schema->coupons->id, plan->number, &coupon, &origin, &m->scratch);
    plan->coupon.received = m->today;
}

void coupons_plan(struct machine *m, const struct profile *p, uint64_t owner,
                  const struct command *c, struct records_plan *plan)
{
    if (coupons_is_claim(m, plan->message))
        plan->number = plan->message->key;
    else if (plan->is_kept && !coupons_is_message(m, plan->message) && names_coupons(&plan->now))
        test_order(m, plan);
    if (c->gifts.len > 0 && plan->refusal == ERR_OK && p && m->o.schema->coupons &&
        machine_rules(m) >= RULES_ACCOUNT)
        plan_gift(m, p, owner, c, plan);
    /* A refused message gives nothing, and the answer names each new coupon. */
    assert(plan->coupon.n == 0 ||
           (plan->refusal == ERR_OK && bytes_equal(plan->coupon.key, plan->number)));
}

/* --- claims --- */

/* A cancelled claim has returned its points and its unit of the stock, so it does not count. */
static struct verdict judge_claim(struct book *b, const struct issued_coupon *claim,
                                  uint32_t serial)
{
    struct arena_mark mark = arena_mark(&b->m->scratch);
    struct issued_coupon c;
    struct sheet s;
    uint32_t claimed = 0;
    for (struct book_walk w = book_older_than(b, NULL); claim->each && coupons_next(&w, &s, &c);
         arena_rewind(&b->m->scratch, mark))
        claimed += c.cause == ISSUED_BY_CLAIM && !c.is_cancelled && issued_serial(s.key) == serial;
    if (claim->each && claimed >= claim->each)
        return (struct verdict){
            ERR_OVER_LIMIT,
            CODED(coupon_claimed_enough,
                  "coupon: the member has claimed this kind as often as its 'each' allows")};
    return (struct verdict){coupons_room(b, 1) == 0 ? ERR_OVER_LIMIT : ERR_OK, TOO_MANY};
}

bool coupons_stop_claim(struct machine *m, struct profile *p, const struct command *c,
                        const struct record_message *r, struct reply *out)
{
    struct issued_coupon claim;
    struct book b;
    if (!read_claim(m, r, &claim))
        return false;
    if (coupons_issued_before(m, p, c, r).len > 0) {
        *out = (struct reply){.status = REPLY_DUP};
        return true;
    }
    /* The gateway returns the unit of the stock, so no later copy may succeed. */
    uint64_t refusal = hash_u64(cause_of(m, c, r) + 1);
    struct verdict v = {ERR_OK, NULL};
    if (p->rec.book && book_open(m, p->rec.book, &b))
        v = judge_claim(&b, &claim, issued_serial(r->key));
    if (memory_has(m, &p->memory, refusal) && v.code == ERR_OK)
        v = (struct verdict){ERR_OVER_LIMIT,
                             CODED(claim_refused_before, "coupon: this claim was refused before; "
                                                         "another attempt needs a new request_id")};
    if (v.code == ERR_OK)
        return false;
    if (!c->is_trial && !memory_has(m, &p->memory, refusal))
        spend_remember_refusal(m, p, refusal, c->import);
    *out = (struct reply){
        .status = REPLY_REFUSED, .profile = p->id, .error = v.code, .text = bytes_of_str(v.why)};
    return true;
}
