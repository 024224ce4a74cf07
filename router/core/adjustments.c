#include "adjustments.h"

#include <base/iso_time.h>
#include <cluster/adjustment.h>
#include <cluster/levels.h>
#include <proto/coupon_kind.h>
#include <proto/issued.h>
#include <proto/reason.h>

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

static bool changes_trait(const struct event_message *e, struct bytes name)
{
    bool changes = false;
    for (size_t i = 0; i < e->n_traits; i++)
        changes |= bytes_equal(e->traits[i].name, name);
    for (size_t i = 0; i < e->n_traits_remove; i++)
        changes |= bytes_equal(e->traits_remove[i].name, name);
    for (size_t i = 0; i < e->n_traits_replace; i++)
        changes |= bytes_equal(e->traits_replace[i], name);
    return changes;
}

/* A sum would bypass the allowance, and `outranked` tells of the value that the person has. */
static enum error_code check_trait(const struct schema_trait *t, const struct grant *grant,
                                   struct error *err)
{
    if (t->merge == MERGE_SUM)
        return error_set(err, ERR_INVALID, "traits: '%s' adds up; a counter belongs in counters",
                         t->name);
    if (!grant_may_see(grant, DATUM_TRAIT, bytes_of_str(t->name)))
        return error_set(
            err, ERR_DENIED,
            CODED(adjusts_hidden_trait, "traits: only a caller who sees '%s' may adjust it"),
            t->name);
    return ERR_OK;
}

bool adjustments_is_redemption(const struct request *q)
{
    return bytes_equal(q->reason, bytes_of_str(REASON_REDEEM));
}

bool adjustments_is_of_grant(const struct request *q)
{
    const struct event_message *e = q->event;
    return event_has_grant(e) && reason_is_of_adjustment(q->reason) == (q->reason.len > 0) &&
           e->n_counters + e->n_traits + e->n_tags_add + e->n_consents + e->event.len == 0;
}

/* It finishes a task: it has that event, and removes one tag. */
static bool is_task(const struct event_message *e)
{
    return bytes_equal(e->event, bytes_of_str(ADJUSTMENT_TASK)) && e->n_tags_remove == 1 &&
           adjustment_task_of(e->tags_remove[0]).len > 0;
}

enum error_code adjustments_check(const struct request *q, const struct schema *schema,
                                  const struct grant *grant, struct error *err)
{
    const struct event_message *e = q->event;
    if (!e->profile || e->message_id.len == 0 || (e->n_spends && !adjustments_is_redemption(q)) ||
        e->is_paid || e->import || e->grant_replaces || e->is_opening ||
        (e->event.len > 0 && !is_task(e) && !bytes_equal(e->event, bytes_of_str(ADJUSTMENT_NOTE))))
        return error_set(err, ERR_INVALID,
                         "an adjustment has a One-ID and a message id, and no spend, import or "
                         "event other than a note or a task");
    if (bytes_equal(q->reason, bytes_of_str(REASON_CLAIM)) && /* its id names no operator */
        (e->n_counters + e->n_tags_add + e->n_tags_remove + e->n_consents + e->event.len > 0 ||
         event_has_gifts(e)))
        return error_set(err, ERR_INVALID, "a claim sets only traits; give another reason");
    if (is_task(e) && !grant_may_see(grant, DATUM_TAG, e->tags_remove[0]))
        return error_set(err, ERR_DENIED, "task: only a caller who sees its tag may finish it");
    for (size_t i = 0; i < e->n_counters; i++) {
        if (e->counters[i].type != VALUE_INTEGER || e->counters[i].integer == 0)
            return error_set(err, ERR_INVALID, "counters: expected whole numbers other than 0");
    }
    enum error_code rc = ERR_OK;
    for (size_t i = 0; i < schema->n_traits && rc == ERR_OK; i++) {
        if (changes_trait(e, bytes_of_str(schema->traits[i].name)))
            rc = check_trait(&schema->traits[i], grant, err);
    }
    return rc;
}

struct event_message adjustments_event(const struct request *q, const char *by, struct buf *id)
{
    struct event_message e = *q->event;
    if (adjustments_is_redemption(q) && e.coupon.len > 0)
        e.coupon_action = COUPON_CLAIM;
    if (adjustments_is_redemption(q))
        return e;
    adjustment_put_id(id, e.message_id,
                      &(struct adjustment){q->reason, q->ticket, bytes_of_str(by)});
    e.message_id = buf_bytes(id);
    e.source = bytes_of_str(ADJUSTMENT_SOURCE);
    return e;
}

/* --- the audit log gets only declared names: tags are free text --- */

__attribute__((format(printf, 2, 3))) static void put_line(struct buf *out, const char *fmt, ...)
{
    char line[256];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(line, sizeof line, fmt, args);
    va_end(args);
    buf_put(out, line, strlen(line));
    buf_put_u8(out, '\n');
}

static void put_grant(struct buf *out, const struct event_message *e, const struct schema *schema)
{
    const struct schema_trait *card = levels_card_by_name(schema, schema_trimmed(e->grant_card));
    uint32_t rank = levels_rank_of_name(schema, schema_trimmed(e->grant_level));
    int32_t day;
    char length[48] = "";
    if (e->grant_days || e->grant_months)
        (void)snprintf(length, sizeof length, " %" PRIu32 " %s", e->grant_days + e->grant_months,
                       e->grant_days ? "days" : "months");
    else if (e->grant_until.len > 0 && iso_time_parse_day(schema_trimmed(e->grant_until), &day))
        (void)snprintf(length, sizeof length, " until %s", iso_time_date(day).text);
    if (card || rank > 0)
        put_line(out, "grant %s%s", card ? card->name : schema->levels[rank - 1].name, length);
    if (e->ends_grant || e->voids_grant)
        put_line(out, "%s %016" PRIx64, e->ends_grant ? "end_grant" : "void_grant",
                 e->ends_grant ? e->ends_grant : e->voids_grant);
}

static void put_changes(struct buf *out, const struct event_message *e, const struct schema *schema)
{
    for (size_t i = 0; i < e->n_counters; i++) {
        const struct schema_trait *t = schema_trait_by_name(schema, e->counters[i].name);
        if (t)
            put_line(out, "%s %+" PRId64, t->name, e->counters[i].integer);
    }
    for (size_t i = 0; i < e->n_spends; i++) {
        const struct schema_trait *t = schema_trait_by_name(schema, e->spends[i].name);
        if (t)
            put_line(out, "%s -%" PRId64, t->name, e->spends[i].integer);
    }
    for (size_t i = 0; i < schema->n_traits; i++) {
        if (changes_trait(e, bytes_of_str(schema->traits[i].name)))
            put_line(out, "trait %s", schema->traits[i].name);
    }
    put_grant(out, e, schema);
    if (e->coupon.len > 0 && coupon_kind_is_name(e->coupon))
        put_line(out, "coupon %.*s", (int)e->coupon.len, (const char *)e->coupon.data);
    if (e->coupon_action && e->n_coupons == 1 && issued_is_number(e->coupons[0]))
        put_line(out, "coupon %s %.*s", e->coupon_action == COUPON_USE ? "used" : "cancelled",
                 ISSUED_NUMBER_LEN, (const char *)e->coupons[0].data);
    if (e->n_tags_add > 0)
        put_line(out, "tags added %zu", e->n_tags_add);
    if (e->n_tags_remove > 0)
        put_line(out, "tags removed %zu", e->n_tags_remove);
    for (size_t i = 0; i < e->n_consents; i++) {
        const struct schema_consent *c = schema_consent_by_name(schema, e->consents[i].name);
        if (c)
            put_line(out, "%s %s", e->consents[i].is_given ? "consent" : "opt_out", c->name);
    }
    if (e->event.len > 0)
        put_line(out, is_task(e) ? ADJUSTMENT_TASK : ADJUSTMENT_NOTE);
}

char *adjustments_subject(const struct request *q, const struct schema *schema)
{
    struct buf lines = {0};
    put_line(&lines, "%016" PRIx64, q->event->profile);
    buf_put(&lines, q->reason.data, q->reason.len);
    buf_put_u8(&lines, '\n');
    buf_put(&lines, q->ticket.data, q->ticket.len);
    buf_put_u8(&lines, '\n');
    put_changes(&lines, q->event, schema);
    char *subject = strndup((const char *)lines.data, lines.len);
    buf_free(&lines);
    return subject;
}
