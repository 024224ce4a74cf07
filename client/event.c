#include "event.h"

#include "client.h"

#include <proto/lost_copy.h>
#include <client/checkout.h>
#include <client/routes.h>
#include <oneid/admin.h>
#include <oneid/people.h>
#include <oneid/v1/client.pb-c.h>
#include <proto/generated.h>

#include <stdatomic.h>
#include <stdlib.h>

enum { EVENT_ROOM = 4096 }; /* bytes; the arrays of most events fit */

ASSERT_ENDS_WITH(struct oneid_event, voids_grant);

bool client_was_resent(const struct oneid_result *r)
{
    return r->was_resent;
}

bool client_has_lost_copy(const struct oneid_result *r)
{
    return r->has_lost_copy;
}

static const struct oneid_refusal *const *refused_of(struct builder *b, const struct response *r)
{
    struct oneid_refusal *to = builder_array(b, r->n_refused, sizeof *to);
    for (size_t i = 0; to && i < r->n_refused; i++)
        to[i] = (struct oneid_refusal){builder_text(b, r->refused[i].ns),
                                       builder_reason(b, r->refused[i].reason)};
    return POINTERS_TO(b, to, r->n_refused);
}

/* NULL also if it cannot be read: the event has counted all the same. */
static const struct oneid_effect *effect_of(struct builder *b, struct bytes packed,
                                            struct arena *scratch)
{
    struct error err;
    const Oneid__V1__Effect *from =
        generated_unpack(&oneid__v1__effect__descriptor, packed, scratch, &err);
    struct oneid_effect *to = from ? builder_array(b, 1, sizeof *to) : NULL;
    if (!to)
        return NULL;
    const char **overruled = builder_array(b, from->n_overruled, sizeof *overruled);
    for (size_t i = 0; overruled && i < from->n_overruled; i++)
        overruled[i] = builder_text(b, bytes_of_binary(from->overruled[i]));
    *to = (struct oneid_effect){.overruled = overruled,
                                .n_overruled = from->n_overruled,
                                .key = builder_str(b, bytes_of_binary(from->key)),
                                .stood = from->stood,
                                .stands = from->stands,
                                .is_moved = from->is_moved,
                                .differs = from->differs,
                                .is_withheld = from->is_withheld,
                                .returned = from->returned,
                                .debt = from->debt,
                                .amount_before = from->amount_before,
                                .amount_after = from->amount_after,
                                .new_people = from->new_people,
                                .merges = from->merges};
    return to;
}

static enum error_code read_outcome(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    struct builder *b = &out->memory;
    out->ingest.outcome = (struct oneid_outcome){.duplicate = r->duplicate,
                                                 .ignored = r->ignored,
                                                 .refused = refused_of(b, r),
                                                 .n_refused = r->n_refused,
                                                 .counter = builder_text(b, r->counter),
                                                 .balance = r->balance,
                                                 .doubts = r->doubts & ~(uint32_t)LOST_COPY_BIT};
    out->has_lost_copy = (r->doubts & LOST_COPY_BIT) != 0;
    if (r->coupon.len > 0)
        out->ingest.outcome.coupon = builder_text(b, r->coupon);
    if (r->effect.len > 0)
        out->ingest.outcome.effect = effect_of(b, r->effect, scratch);
    return ERR_OK;
}

const struct result_type OUTCOME_RESULT = {PART_OUTCOME, read_outcome};
static const struct result_type INGEST = {PART_OUTCOME | PART_EVENT, read_outcome};

const struct oneid_outcome *oneid_result_outcome(const struct oneid_result *r)
{
    return result_has(r, PART_OUTCOME) ? &r->ingest.outcome : NULL;
}

static struct line_message *input_lines(struct input *in, const struct oneid_line *from, size_t n)
{
    struct line_message *to = input_array(in, "lines", from, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = (struct line_message){input_values(in, "lines", from[i].fields, from[i].n_fields),
                                      from[i].n_fields};
    return to;
}

static struct consent_message *input_consents(struct input *in, const struct oneid_consent *from,
                                              size_t n)
{
    struct consent_message *to = input_array(in, "consents", from, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++) {
        if (!from[i].name)
            input_refuse(in, "consents", "a name is NULL");
        to[i] = (struct consent_message){.name = bytes_of_str(from[i].name),
                                         .is_given = from[i].is_given,
                                         .at = input_str(in, "consents", from[i].at),
                                         .proof = input_str(in, "consents", from[i].proof)};
    }
    return to;
}

static struct event_message message_of(struct input *in, const struct oneid_event *e)
{
    return (struct event_message){
        .message_id = input_str(in, "message_id", e->message_id),
        .ts = e->ts_ms,
        .order = e->order,
        .time = input_str(in, "time", e->time),
        .source = input_str(in, "source", e->source),
        .ids = input_identities(in, e->ids, e->n_ids),
        .n_ids = e->n_ids,
        .traits = input_values(in, "traits", e->traits, e->n_traits),
        .n_traits = e->n_traits,
        .tags_add = input_strs(in, "tags_add", e->tags_add, e->n_tags_add),
        .n_tags_add = e->n_tags_add,
        .tags_remove = input_strs(in, "tags_remove", e->tags_remove, e->n_tags_remove),
        .n_tags_remove = e->n_tags_remove,
        .counters = input_values(in, "counters", e->counters, e->n_counters),
        .n_counters = e->n_counters,
        .spends = input_values(in, "spends", e->spends, e->n_spends),
        .n_spends = e->n_spends,
        .event = bytes_of_str(e->name),
        .fields = input_values(in, "fields", e->fields, e->n_fields),
        .n_fields = e->n_fields,
        .ignored = input_strs(in, "ignored", e->ignored, e->n_ignored),
        .n_ignored = e->n_ignored,
        .lines = input_lines(in, e->lines, e->n_lines),
        .n_lines = e->n_lines,
        .sent = e->sent_us,
        .traits_remove = input_values(in, "traits_remove", e->traits_remove, e->n_traits_remove),
        .n_traits_remove = e->n_traits_remove,
        .traits_replace = input_strs(in, "traits_replace", e->traits_replace, e->n_traits_replace),
        .n_traits_replace = e->n_traits_replace,
        .current = input_identities(in, e->current, e->n_current),
        .n_current = e->n_current,
        .sender_ts = e->sender_ts_ms,
        .profile = e->one_id,
        .keeps_rest = e->keeps_rest != 0 && e->keeps_rest != 2,
        .is_from_sdk = e->keeps_rest == 2,
        .want_effect = e->want_effect != 0,
        .import = e->import_id < UINT32_MAX ? (uint32_t)e->import_id : UINT32_MAX,
        .is_opening = e->is_opening != 0,
        .consents = e->n_consents ? input_consents(in, e->consents, e->n_consents) : NULL,
        .n_consents = e->n_consents,
        .last_day = input_str(in, "last_day", e->last_day),
        .is_listed = e->is_listed & EVENT_IS_LISTED,
        .is_list_row = e->is_listed & EVENT_IS_LIST_ROW,
        .spares_erased = e->spares_erased != 0,
        .is_backfill = e->is_backfill != 0,
        .adds_balance = e->adds_balance != 0,
        .is_paid = e->is_paid != 0,
        .keeps = e->keeps > UINT32_MAX ? UINT32_MAX : (uint32_t)e->keeps,
        .is_public = e->is_public != 0,
        .coupon = input_str(in, "coupon", e->coupon),
        .coupons = input_strs(in, "coupons", e->coupons, e->n_coupons),
        .n_coupons = e->n_coupons,
        .grant_level = input_str(in, "grant_level", e->grant_level),
        .grant_card = input_str(in, "grant_card", e->grant_card),
        .grant_until = input_str(in, "grant_until", e->grant_until),
        .grant_days = e->grant_days > UINT32_MAX ? UINT32_MAX : (uint32_t)e->grant_days,
        .grant_months = e->grant_months > UINT32_MAX ? UINT32_MAX : (uint32_t)e->grant_months,
        .grant_replaces = e->grant_replaces != 0,
        .ends_grant = e->ends_grant,
        .voids_grant = e->voids_grant,
    };
}

struct oneid_call *event_send(struct oneid_client *c, enum request_type type,
                              const struct oneid_event *e, const char *fields, step_cb then,
                              uint32_t deadline_ms)
{
    _Alignas(ARENA_ALIGN) char room[EVENT_ROOM];
    struct input in = {.memory = {.room = room, .left = sizeof room}};
    struct oneid_event event;
    input_sized(&in, "event", e, SIZE_THROUGH(struct oneid_event, n_ignored), &event, sizeof event);
    struct event_message message = message_of(&in, &event);
    struct step s = {.request = {.type = type, .event = &message}, .type = &INGEST, .then = then};
    if (fields) {
        s.request.fields = input_texts(&in, "fields", &fields, 1);
        s.request.n_fields = 1;
    }
    s.routing = client_take_routing();
    if (request_is(type, REQUEST_IS_ADJUSTMENT) && message.ids && message.n_ids == 1) {
        s.request.id = message.ids[0];
        message.n_ids = 0;
    }
    return client_start(c, &in, &s, deadline_ms);
}

struct oneid_call *oneid_ingest(struct oneid_client *c, const struct oneid_event *e,
                                uint32_t deadline_ms)
{
    return event_send(c, REQUEST_INGEST, e, NULL, NULL, deadline_ms);
}

struct oneid_call *client_ingest_before_read(struct oneid_client *c, const struct oneid_event *e,
                                             const char *fields, uint32_t deadline_ms)
{
    return event_send(c, REQUEST_INGEST, e, fields, NULL, deadline_ms);
}

struct oneid_call *oneid_enrol(struct oneid_client *c, const struct oneid_event *e,
                               uint32_t deadline_ms)
{
    return event_send(c, REQUEST_ENROL, e, NULL, NULL, deadline_ms);
}

struct oneid_call *oneid_adjust(struct oneid_client *c, const struct oneid_event *e, bool is_trial,
                                uint32_t deadline_ms)
{
    return event_send(c, is_trial ? REQUEST_ADJUST_TRIAL : REQUEST_ADJUST, e, NULL, NULL,
                      deadline_ms);
}

/* --- the event of a result --- */

static struct oneid_line *lines_of(struct builder *b, const struct line_message *from, size_t n)
{
    struct oneid_line *to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = (struct oneid_line){builder_values(b, from[i].fields, from[i].n_fields),
                                    from[i].n_fields};
    return to;
}

static struct oneid_consent *consents_of(struct builder *b, const struct consent_message *from,
                                         size_t n)
{
    struct oneid_consent *to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = (struct oneid_consent){builder_text(b, from[i].name), from[i].is_given,
                                       builder_str(b, from[i].at), builder_str(b, from[i].proof)};
    return to;
}

static struct oneid_event event_of(struct builder *b, const struct event_message *m)
{
    return (struct oneid_event){
        .size = sizeof(struct oneid_event),
        .message_id = builder_str(b, m->message_id),
        .ts_ms = m->ts,
        .order = m->order,
        .time = builder_str(b, m->time),
        .source = builder_str(b, m->source),
        .name = m->event.len ? builder_text(b, m->event) : NULL,
        .ids = builder_identities(b, m->ids, m->n_ids),
        .n_ids = m->n_ids,
        .traits = builder_values(b, m->traits, m->n_traits),
        .n_traits = m->n_traits,
        .tags_add = builder_strs(b, m->tags_add, m->n_tags_add),
        .n_tags_add = m->n_tags_add,
        .tags_remove = builder_strs(b, m->tags_remove, m->n_tags_remove),
        .n_tags_remove = m->n_tags_remove,
        .counters = builder_values(b, m->counters, m->n_counters),
        .n_counters = m->n_counters,
        .spends = builder_values(b, m->spends, m->n_spends),
        .n_spends = m->n_spends,
        .fields = builder_values(b, m->fields, m->n_fields),
        .n_fields = m->n_fields,
        .ignored = builder_strs(b, m->ignored, m->n_ignored),
        .n_ignored = m->n_ignored,
        .lines = lines_of(b, m->lines, m->n_lines),
        .n_lines = m->n_lines,
        .sent_us = m->sent,
        .traits_remove = builder_values(b, m->traits_remove, m->n_traits_remove),
        .n_traits_remove = m->n_traits_remove,
        .traits_replace = builder_strs(b, m->traits_replace, m->n_traits_replace),
        .n_traits_replace = m->n_traits_replace,
        .current = builder_identities(b, m->current, m->n_current),
        .n_current = m->n_current,
        .sender_ts_ms = m->sender_ts,
        .one_id = m->profile,
        .keeps_rest = m->is_from_sdk ? 2 : m->keeps_rest,
        .want_effect = m->want_effect,
        .import_id = m->import,
        .is_opening = m->is_opening,
        .consents = consents_of(b, m->consents, m->n_consents),
        .n_consents = m->n_consents,
        .last_day = builder_str(b, m->last_day),
        .is_listed =
            (m->is_listed ? EVENT_IS_LISTED : 0U) | (m->is_list_row ? EVENT_IS_LIST_ROW : 0U),
        .spares_erased = m->spares_erased,
        .is_backfill = m->is_backfill,
        .adds_balance = m->adds_balance,
        .is_paid = m->is_paid,
        .keeps = m->keeps,
        .is_public = m->is_public,
        .coupon = builder_str(b, m->coupon),
        .coupons = builder_strs(b, m->coupons, m->n_coupons),
        .n_coupons = m->n_coupons,
        .grant_level = builder_str(b, m->grant_level),
        .grant_card = builder_str(b, m->grant_card),
        .grant_until = builder_str(b, m->grant_until),
        .grant_days = m->grant_days,
        .grant_months = m->grant_months,
        .grant_replaces = m->grant_replaces,
    };
}

/* NULL: no memory. */
static struct decoded_event *decode(struct bytes encoded)
{
    struct decoded_event *d = calloc(1, sizeof *d);
    struct arena scratch = {0};
    struct request *request;
    size_t n;
    bool ok = d && request_decode(encoded, 1, &scratch, &request, &n, NULL) == ERR_OK;
    if (ok)
        d->event = event_of(&d->memory, request->event);
    arena_close(&scratch);
    if (ok && !d->memory.failed)
        return d;
    decoded_event_free(d);
    return NULL;
}

/* Threads may decode at the same time. The first one publishes its copy. */
const struct oneid_event *oneid_result_event(const struct oneid_result *r)
{
    if (!result_has(r, PART_EVENT))
        return NULL;
    struct decoded_event *_Atomic *shared = &result_unconst(r)->ingest.decoded;
    if (!atomic_load(shared)) {
        struct decoded_event *none = NULL, *own = decode(r->ingest.request);
        if (!atomic_compare_exchange_strong(shared, &none, own))
            decoded_event_free(own);
    }
    const struct decoded_event *d = atomic_load(shared);
    return d ? &d->event : NULL;
}
