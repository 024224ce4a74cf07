#include "history_item.h"
#include "coupons.h"
#include "derived.h"
#include "keeps.h"
#include "standing.h"

#include <base/iso_time.h>
#include <proto/sent_row.h>

#include <stdlib.h>

static double real_of(decimal_t millionths)
{
    return (double)millionths / (double)DECIMAL_ONE;
}

/* --- fields and lines --- */

/* A stored value is hidden unless the schema declares it now, with the same type. */
static size_t name_values(const struct schema_field *fields, size_t n_fields,
                          struct record_values stored, struct named_value *out)
{
    size_t n = 0;
    for (const struct schema_field *f = fields; f < fields + n_fields; f++) {
        const struct record_value *v = record_values_find(stored, f->id);
        if (!v || v->type != f->type)
            continue;
        out[n] = (struct named_value){.name = bytes_of_str(f->name), .type = VALUE_TEXT};
        if (v->type == FIELD_NUMBER) {
            out[n].type = VALUE_REAL;
            out[n].real = real_of(v->number);
        } else {
            out[n].text = v->text;
        }
        n++;
    }
    return n;
}

/* In the schema's order: the key, numbers and enums, texts. */
static struct line_message name_fields(const struct schema_event *e, struct bytes key,
                                       struct record_values stored, struct arena *arena)
{
    const struct schema_field *of_key = key.len ? schema_any_field_by_id(e, e->key) : NULL;
    struct line_message out = {arena_must(arena, (stored.n + 1) * sizeof *out.fields), 0};
    if (of_key)
        out.fields[out.n_fields++] = (struct named_value){
            .name = bytes_of_str(of_key->name), .type = VALUE_TEXT, .text = key};
    out.n_fields += name_values(e->fields, e->n_fields, stored, out.fields + out.n_fields);
    out.n_fields += name_values(e->texts, e->n_texts, stored, out.fields + out.n_fields);
    return out;
}

/* A skipped message has a `post` such as skipped:no_id. No webhook's name has a colon. */
static void name_reason(struct line_message step)
{
    for (size_t i = 0; i < step.n_fields; i++) {
        const struct bytes text = step.fields[i].text;
        const uint8_t *colon = text.len > 0 ? memchr(text.data, ':', text.len) : NULL;
        if (colon && bytes_equal(step.fields[i].name, bytes_of_str("post"))) {
            step.fields[i].name = bytes_of_str("reason");
            step.fields[i].text = bytes_of(colon + 1, text.len - (size_t)(colon + 1 - text.data));
        }
    }
}

/* A share takes the room that name_fields has left for a key. */
static void name_shares(const struct schema_field *f, struct derived d, struct history_item *out)
{
    decimal_t share;
    for (size_t i = 0; i < out->n_lines; i++) {
        struct line_message *line = &out->lines[i];
        if (derived_share(&d, i, &share))
            line->fields[line->n_fields++] = (struct named_value){
                .name = bytes_of_str(f->name), .type = VALUE_REAL, .real = real_of(share)};
    }
}

static void name_lines(const struct schema *schema, uint32_t rules, const struct standing *s,
                       struct arena *arena, struct history_item *out)
{
    const struct schema_event *of_lines = schema_event_by_id(schema, s->line_event);
    out->lines = arena_must(arena, s->n_lines * sizeof *out->lines);
    out->n_lines = s->n_lines;
    for (size_t i = 0; i < s->n_lines; i++)
        out->lines[i] = name_fields(of_lines, bytes_of(NULL, 0), s->lines[i], arena);
    if (of_lines->is_deriving && schema_spread_field(of_lines))
        name_shares(schema_spread_field(of_lines), derived_of(schema, rules, s, arena), out);
}

/* --- coupons --- */

static struct bytes date_of(int32_t day, struct arena *arena)
{
    return arena_must_copy(arena, bytes_of_str(iso_time_date(day).text));
}

/* `shop` is that of its use, or else that of its cause. */
static struct line_message name_coupon(struct bytes number, const struct issued_coupon *c,
                                       int32_t today, struct arena *arena)
{
    const struct bytes none = {0};
    const struct {
        const char *name;
        struct bytes text;
    } fields[] = {{"number", number},
                  {"kind", c->kind},
                  {"state", bytes_of_str(issued_state_word(issued_state(c, today)))},
                  {"first_day", date_of(c->first_day, arena)},
                  {"last_day", date_of(c->last_day, arena)},
                  {"cause", bytes_of_str(issued_cause_word(c->cause))},
                  {c->cause == ISSUED_BY_STEP ? "campaign" : "cause_name", c->cause_name},
                  {"used", c->is_used ? date_of(c->use.day, arena) : none},
                  {"order", c->is_used ? c->use.order : none},
                  {"shop", c->is_used ? c->use.shop : c->shop}};
    const size_t n = sizeof fields / sizeof *fields;
    struct line_message out = {arena_must(arena, n * sizeof *out.fields), 0};
    for (size_t i = 0; i < n; i++) {
        if (fields[i].text.len > 0)
            out.fields[out.n_fields++] = (struct named_value){
                .name = bytes_of_str(fields[i].name), .type = VALUE_TEXT, .text = fields[i].text};
    }
    return out;
}

/* --- counters --- */

static void name_counters(const struct schema *schema, const struct standing *s,
                          struct arena *arena, struct history_item *out)
{
    out->counters = arena_must(arena, 2 * s->n_counters * sizeof *out->counters);
    out->spends = out->counters + s->n_counters;
    for (const struct record_counter *c = s->counters; c < s->counters + s->n_counters; c++) {
        const struct schema_trait *t = schema_trait_by_id(schema, c->id);
        if (!t || t->type != TRAIT_COUNTER || (c->is_earned && c->amount == 0))
            continue;
        struct named_value *v =
            c->is_spent ? &out->spends[out->n_spends++] : &out->counters[out->n_counters++];
        *v = (struct named_value){
            .name = bytes_of_str(t->name), .type = VALUE_INTEGER, .integer = c->amount};
    }
}

/* --- changes --- */

static msec_t updated_ms(const struct version *v)
{
    return version_updated(v) / 1000;
}

static int by_time(const void *x, const void *y)
{
    const struct history_refund *a = x, *b = y;
    if (a->ts != b->ts)
        return a->ts < b->ts ? -1 : 1;
    return bytes_compare(a->id, b->id);
}

/* A refund with `updated` may have one of its order's times as `ts`. A SQL feed's refund has a time
 * of its own, unless it comes from the order's row. */
static msec_t time_of_refund(const struct standing *s, const struct standing_refund *r)
{
    const struct version *v = r->version;
    if (!(v->flags & VERSION_HAS_UPDATED))
        return v->ts;
    const bool is_own = s->state == STANDING_AWAITED || r->timing->ts != s->ts;
    return is_own && sent_rank_is_of_version(updated_ms(v), v->seq) ? r->timing->ts : updated_ms(v);
}

static void list_refunds(const struct standing *s, struct arena *arena, struct history_item *out)
{
    out->refunds = arena_must(arena, s->n_refunds * sizeof *out->refunds);
    out->n_refunds = s->n_refunds;
    for (size_t i = 0; i < s->n_refunds; i++) {
        const struct version *v = s->refunds[i].version;
        out->refunds[i] = (struct history_refund){.id = v->refund_id,
                                                  .ts = time_of_refund(s, &s->refunds[i]),
                                                  .amount = real_of(s->refunds[i].amount),
                                                  .is_exchange = v->is_exchange};
    }
    qsort(out->refunds, out->n_refunds, sizeof *out->refunds, by_time);
}

/* A record's own voids come first among its versions, by rising `updated`. */
static const struct version *newest_void(const struct sheet *s)
{
    size_t n = 1;
    while (n < s->n &&
           (s->versions[n].v.flags & (VERSION_IS_VOID | VERSION_IS_REFUND)) == VERSION_IS_VOID)
        n++;
    return &s->versions[n - 1].v;
}

static enum history_state state_of(enum standing_state state)
{
    switch (state) {
    case STANDING_VOID:
        return HISTORY_VOID;
    case STANDING_REFUNDED:
        return HISTORY_REFUNDED;
    case STANDING_AWAITED:
        return HISTORY_AWAITED;
    case STANDING_STANDS:
    case STANDING_RETIRED:
        break;
    }
    return HISTORY_STANDS;
}

struct history_item history_item_of(const struct schema *schema, uint32_t rules,
                                    const struct schema_event *e, const struct sheet *s,
                                    int32_t today, struct arena *arena)
{
    struct issued_coupon coupon;
    struct standing standing = standing_of(s, arena);
    const struct version *best = standing.best ? &standing.best->v : NULL;
    struct bytes key = e->n_scopes > 0 ? schema_key_number(s->key) : s->key;
    struct line_message own = name_fields(e, key, standing.fields, arena);
    if (schema_is_of_steps(schema, e))
        name_reason(own);
    else if (e == schema->coupons && coupons_read(s, &coupon))
        own = name_coupon(key, &coupon, today, arena);
    struct history_item out = {.event = bytes_of_str(e->name),
                               .key = key,
                               .ts = standing.ts,
                               .source = (best ? best : sheet_timing(s))->source,
                               .state = state_of(standing.state),
                               .corrected = keeps_is_corrected(s, arena),
                               .fields = own.fields,
                               .n_fields = own.n_fields};
    if (best && s->kind != SHEET_PLAIN)
        out.updated = updated_ms(standing.state == STANDING_VOID ? newest_void(s) : best);
    if (best && best->currency.len > 0 &&
        !bytes_equal(best->currency, bytes_of_str(schema->currency))) {
        out.currency = best->currency;
        out.rate = real_of(best->rate);
    }
    if (standing.n_lines > 0 && e->lines == standing.line_event)
        name_lines(schema, rules, &standing, arena, &out);
    if (standing.n_counters > 0)
        name_counters(schema, &standing, arena, &out);
    if (standing.n_refunds > 0)
        list_refunds(&standing, arena, &out);
    return out;
}
