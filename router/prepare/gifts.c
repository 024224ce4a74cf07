/* The coupon and the grant that an event gives. */
#include "preparing.h"

#include <base/coded.h>
#include <base/iso_time.h>
#include <cluster/adjustment.h>
#include <cluster/gift.h>
#include <cluster/levels.h>
#include <proto/coupon_kinds.h>

enum error_code prepare_refuse_barred(struct preparing *r, const char *key)
{
    return error_set(
        r->err, ERR_INVALID,
        CODED_AROUND(may_not_write_names, (1),
                     "%s: the key may not write one of these names; add it to the key's write="),
        key);
}

/* A bad one is refused, because the corrected message would be a duplicate. But released programs
 * may send a stray key `coupon` or `grant`, and the rest of their messages must count. A spend
 * alone would be the price of the gift. */
static bool is_mere_gift(const struct event_message *e)
{
    return e->event.len == 0 && e->n_traits + e->n_traits_remove + e->n_traits_replace == 0 &&
           e->n_tags_add + e->n_tags_remove + e->n_counters + e->n_consents == 0;
}

static enum error_code read_length(struct preparing *r, struct gift_length *out)
{
    const struct event_message *e = r->event;
    *out = (struct gift_length){.days = e->grant_days, .months = e->grant_months};
    if ((e->grant_days > 0) + (e->grant_months > 0) + (e->grant_until.len > 0) > 1 ||
        e->grant_days > GIFT_DAYS_MAX || e->grant_months > GIFT_MONTHS_MAX)
        return error_set(r->err, ERR_INVALID,
                         CODED(grant_length_form, "grant: expected at most one of 'days' (1 to "
                                                  "%d), 'months' (1 to %d) and 'until'"),
                         GIFT_DAYS_MAX, GIFT_MONTHS_MAX);
    if (e->grant_until.len > 0 &&
        (!iso_time_parse_day(text_trim(e->grant_until), &out->until) || out->until <= 0))
        return prepare_wrong_type(r, "grant", "until",
                                  CODED(word_date_form, "a date \"YYYY-MM-DD\""));
    return ERR_OK;
}

static enum error_code add_terms(struct preparing *r, struct gift *out)
{
    const struct event_message *e = r->event;
    struct buf terms = {0};
    grant_terms_put(&terms, &(struct grant_terms){(uint8_t)(e->order ? e->order - 1 : 0),
                                                  e->ends_grant, e->voids_grant});
    out->terms_of_kind = arena_copy(r->arena, buf_bytes(&terms));
    buf_free(&terms);
    return out->terms_of_kind.data ? ERR_OK : error_set(r->err, ERR_NOMEM, "event");
}

/* Only a router makes the message id of an adjustment. */
static enum error_code check_end(struct preparing *r)
{
    struct event_message rest = *r->event;
    *(rest.ends_grant ? &rest.ends_grant : &rest.voids_grant) = 0;
    if (event_has_grant(&rest) || !adjustment_is_id(rest.message_id))
        return error_set(r->err, ERR_INVALID,
                         CODED(grant_end_alone, "grant: only an adjustment ends or voids a grant, "
                                                "and it names no other grant"));
    return ERR_OK;
}

static enum error_code read_grant(struct preparing *r, struct gift *out)
{
    const struct event_message *e = r->event;
    if (r->rules->bars_grant) {
        r->is_vital = is_mere_gift(e);
        return prepare_refuse_barred(r, "grant");
    }
    *out = (struct gift){.kind = e->grant_card.len > 0 ? GIFT_CARD : GIFT_LEVEL,
                         .name = schema_trimmed(e->grant_card.len ? e->grant_card : e->grant_level),
                         .replaces = e->grant_replaces};
    if (add_terms(r, out) != ERR_OK)
        return r->err->code;
    if (e->ends_grant || e->voids_grant)
        return check_end(r);
    if (e->grant_card.len > 0 && e->grant_level.len > 0)
        return error_set(r->err, ERR_INVALID,
                         CODED(grant_level_or_card, "grant: expected either 'level' or 'card'"));
    bool gives_none = out->kind == GIFT_LEVEL && out->replaces && r->schema->level_by &&
                      !gift_is_declared(r->schema, out) &&
                      (out->name.len == 0 || bytes_equal(out->name, bytes_of_str("none")));
    if (gives_none)
        out->name = bytes_of(NULL, 0);
    else if (!gift_is_declared(r->schema, out))
        return error_set(r->err, ERR_UNKNOWN_NAME,
                         CODED(grant_not_declared, "grant: expected a level of the schema's "
                                                   "'steps', or a card of its 'cards'"));
    return levels_check_grants(r->schema, r->err) ? r->err->code : read_length(r, &out->length);
}

static enum error_code read_coupon(struct preparing *r, struct gift *out)
{
    *out = (struct gift){.kind = GIFT_COUPON, .name = schema_trimmed(r->event->coupon)};
    const bool is_barred = r->rules->bars_coupons;
    enum error_code rc =
        is_barred ? prepare_refuse_barred(r, "coupon") : issued_complete_gift(r, out);
    r->is_vital = rc != ERR_OK && r->schema->coupons && is_mere_gift(r->event) &&
                  (!is_barred || coupon_kinds_by_name(r->rules->kinds, out->name));
    return rc;
}

static enum error_code add_gift(struct preparing *r, const char *key,
                                enum error_code (*read)(struct preparing *, struct gift *),
                                struct buf *out)
{
    struct gift g;
    const enum error_code rc =
        r->event->is_public
            ? error_set(r->err, ERR_DENIED,
                        CODED(gift_of_public_source, "%s: a public source cannot give this"), key)
            : read(r, &g);
    if (rc == ERR_OK)
        gift_put(out, &g);
    return prepare_leave_out(r, rc);
}

enum error_code prepare_gifts(struct preparing *r, struct saga_ingest *out)
{
    struct buf gifts = {0};
    enum error_code rc = ERR_OK;
    if (r->event->n_coupons > 0 && !r->event->coupon_action)
        rc = issued_check_order(r);
    if (rc == ERR_OK && r->event->coupon.len > 0 && !r->event->coupon_action)
        rc = add_gift(r, "coupon", read_coupon, &gifts);
    size_t before_grant = gifts.len;
    if (rc == ERR_OK && event_has_grant(r->event))
        rc = add_gift(r, "grant", read_grant, &gifts);
    out->lacks_grants = gifts.len > before_grant && !r->schema->grants;
    out->gifts = gifts.len > 0 ? arena_copy(r->arena, buf_bytes(&gifts)) : bytes_of(NULL, 0);
    if (rc == ERR_OK && gifts.len > 0 && !out->gifts.data)
        rc = error_set(r->err, ERR_NOMEM, "event");
    buf_free(&gifts);
    return rc;
}
