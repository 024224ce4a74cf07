/* What an event may not do with a receipt (identity/walk_ins.h). */
#include "apply_internal.h"
#include "coupons_apply.h"
#include "records.h"
#include "walk_ins.h"

#include <base/coded.h>
#include <proto/consent.h>

static bool refuse(struct applying *a, const char *why)
{
    *a->out = (struct reply){.status = REPLY_REFUSED,
                             .profile = a->p.id,
                             .error = ERR_INVALID,
                             .text = bytes_of_str(why)};
    return true;
}

bool apply_refuses_walk_in(struct applying *a)
{
    const struct command *c = a->c;
    bool needs_member = c->gifts.len > 0 || c->is_adjustment || coupons_is_message(a->m, a->record);
    struct booking b;
    for (struct reader r = reader_of(c->bookings); booking_next(&r, &b);)
        needs_member = needs_member || b.is_spend || b.is_paid;
    return needs_member &&
           refuse(a, CODED(walk_in_no_member,
                           "a walk-in is no member, so it spends nothing and gets no coupon, level "
                           "or adjustment: name the member beside the receipt"));
}

/* A receipt that is not valid, or whose person was erased, has no order anywhere else. */
static bool is_elsewhere(const struct applying *a, const struct skip *s)
{
    return s->reason != REFUSAL_BLOCKED && s->reason != REFUSAL_BAD_VALUE &&
           s->reason != REFUSAL_ERASED && s->reason != REFUSAL_TAG_LIMIT &&
           s->reason != REFUSAL_VALUE_LIMIT && walk_ins_is_receipt(a->m, s->id) &&
           record_find(&a->p.rec, s->id) < 0;
}

static bool is_searched(const struct applying *a, name_id event)
{
    const struct schema_event *e = schema_event_by_id(a->m->o.schema, event);
    return e && e->is_searched;
}

/* A feed, which gives each version a `seq`, voids a moved order for its earlier member. The two
 * messages may come in any order. A router moves a corrected order. A further version of an order
 * that she has doubles nothing. */
static bool needs_no_receipt(struct applying *a, enum refusal reason)
{
    const struct record_message *r = a->record;
    struct book b;
    struct sheet_place place;
    if (!records_is_keyed(r) || reason == REFUSAL_NEVER_LINK)
        return false;
    const struct version *v = &r->version;
    const bool moves = v->seq != 0 || (v->corrects && !v->is_confined && is_searched(a, r->event) &&
                                       !(v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND)));
    if (moves && (reason == REFUSAL_NON_BRIDGING || reason == REFUSAL_LIMIT))
        return true;
    return a->p.rec.book && book_open(a->m, a->p.rec.book, &b) &&
           book_locate(&b, sheet_hash(r->event, r->key), &place);
}

/* An operator's link reports its own refusal. What is left of a refused event must withdraw. */
static bool goes_on_without_receipt(struct applying *a)
{
    const struct command *c = a->c;
    if (c->mandate != MANDATE_EVENT)
        return true;
    if (a->record || a->has_behaviour || c->facts.len == 0)
        return false;
    buf_reset(&a->m->row);
    consent_put_withdrawals(&a->m->row, c->facts);
    return a->m->row.len == c->facts.len;
}

bool apply_refuses_for_receipt(struct applying *a)
{
    const struct skip *found = NULL;
    for (size_t i = 0; i < a->c->n_skips + a->n_refused && !found; i++) {
        const struct skip *s =
            i < a->c->n_skips ? &a->c->skips[i] : &a->refused[i - a->c->n_skips].skip;
        found = is_elsewhere(a, s) ? s : NULL;
    }
    if (!found || goes_on_without_receipt(a) || needs_no_receipt(a, found->reason))
        return false;
    /* `over_limit: newest` promises to take every order. The reply lists the skipped receipt. */
    if (found->reason == REFUSAL_LIMIT && limits_room(a->m, &a->p.rec, found->id.ns) == 0)
        return schema_namespace_by_id(a->m->o.schema, found->id.ns)->shown == 0 &&
               refuse(a, CODED(receipts_at_limit,
                               "the member has as many receipts as their limit allows: give that "
                               "identity 'over_limit: newest' in the schema"));
    /* Two members usually break a limit, such as that of their numbers, before ABSORB is asked. */
    if (found->reason == REFUSAL_NON_BRIDGING || found->reason == REFUSAL_LIMIT)
        return refuse(a, CODED(receipt_taken,
                               "another member has this receipt, and its order counts only for "
                               "her: send a refund with the receipt alone, or move the order by "
                               "--correct or corrects: true"));
    return refuse(a, CODED(receipt_kept_apart,
                           "this receipt was unlinked (use 'oneidctl link'), or the member has "
                           "another order with its number (add the shop to it), or an older "
                           "version that earns more (first send this one without receipt)"));
}
