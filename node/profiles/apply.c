/* APPLY: links what this shard alone can link, then counts the event. Links come first, the event
 * last: "the message is recorded" means "its links are settled". */
#include "points.h"
#include "apply_internal.h"
#include "backfill.h"
#include "closing.h"
#include "consents.h"
#include "copies.h"
#include "coupons_apply.h"
#include "debts.h"
#include "doubts.h"
#include "effect.h"
#include "erase.h"
#include "grants.h"
#include "inside.h"
#include "layers.h"
#include "newest.h"
#include "openings.h"
#include "past.h"
#include "records.h"
#include "runs.h"
#include "stamp.h"
#include "take_back.h"
#include "tickets.h"
#include "tested.h"
#include "written.h"
#include "aliases.h"
#include "walk_ins.h"

#include <base/hash.h>
#include <base/text.h>
#include <cluster/gift.h>
#include <proto/sent_row.h>
#include <proto/doubt.h>
#include <proto/consent.h>

/* --- the event's facts --- */

/* A record counts from its book, so it has no behaviour beside it. */
static bool take_record(struct applying *a)
{
    struct record_message *r = arena_must(&a->m->scratch, sizeof *r);
    a->record = r;
    return record_message_decode(a->c->record, r) &&
           !(records_is_keyed(r) && a->c->behaviour.len > 0);
}

static bool make_facts(struct applying *a)
{
    const struct command *c = a->c;
    struct facts_builder b;
    if (c->behaviour.len && !behaviour_decode(c->behaviour, &a->behaviour))
        return false;
    if ((c->bookings.len && !bookings_are_valid(c)) || (c->record.len && !take_record(a)))
        return false;
    if (!gifts_check(c->gifts))
        return false;
    /* Only the machine may set these. */
    if (facts_has_kind(c->facts, FACT_HAS) || facts_has_kind(c->facts, FACT_GRANT) ||
        facts_has_kind(c->facts, FACT_WRITTEN) || facts_has_kind(c->facts, FACT_PAST))
        return false;
    a->has_behaviour = c->behaviour.len > 0;
    facts_builder_init(&b, &a->m->scratch);
    a->arrival = (struct arrival){.ts = c->ts,
                                  .day = c->day,
                                  .source = c->source,
                                  .has_channel = apply_is_activity(a),
                                  .facts = c->facts,
                                  .behaviour = c->behaviour,
                                  .message_id = c->message_id};
    bool gives_coupon = a->m->o.schema->coupons && coupons_are_given(c);
    if (a->record || c->gifts.len > 0) {
        if (a->record)
            records_add_facts(a->m, a->record, &b);
        if (gives_coupon && !records_is_keyed(a->record)) /* its identity has data now */
            standing_add_total(&b, a->m->o.schema->coupons->id, 0, 0);
        grants_add_facts(a->m, c, a->record, &b);
        if (b.failed)
            return false;
        if (b.n > 0)
            a->arrival.facts = facts_joined(a->m, c->facts, facts_built(a->m, &b));
        b.n = 0;
    }
    arrival_derive(a->m, &a->arrival, a->has_behaviour ? &a->behaviour : NULL, &b);
    buf_reset(&a->m->row);
    if (!facts_builder_finish(&b, &a->m->row))
        return false;
    a->facts = facts_joined(a->m, a->arrival.facts, buf_bytes(&a->m->row));
    return true;
}

/* --- which profile --- */

static bool answer(struct applying *a, enum reply_status status, one_id profile)
{
    *a->out = (struct reply){.status = status, .profile = profile};
    return false;
}

static void tell_effect(struct applying *a, const struct profile *p,
                        const struct records_plan *plan)
{
    struct effect_event e = {.command = a->c,
                             .person = p,
                             .record = a->record,
                             .plan = plan,
                             .is_new = a->fresh,
                             .level_since = a->level_since,
                             .debt = a->made_up,
                             .has_counted = a->out->status == REPLY_OK};
    a->out->doubts |= doubts_of_event(a->m, &e);
    if (a->c->want_effect)
        a->out->content = effect_tell(a->m, &e, a->arena);
}

/* The message belongs to an erased person, or counted for `owner` before the identity was freed. */
static bool answer_barred(struct applying *a, enum refusal reason, one_id owner)
{
    if (reason == REFUSAL_ERASED) {
        *a->out = (struct reply){.status = REPLY_REFUSED, .reason = reason};
        return false;
    }
    *a->out = (struct reply){.status = REPLY_DUP, .profile = owner};
    tell_effect(a, NULL, NULL);
    a->out->refused =
        arena_alloc(a->arena, (a->c->n_ids + a->c->n_skips) * sizeof *a->out->refused);
    for (size_t i = 0; a->out->refused && i < a->c->n_skips; i++)
        a->out->refused[a->out->n_refused++] = a->c->skips[i];
    for (size_t i = 0; a->out->refused && i < a->c->n_ids; i++) {
        if (aliases_origin(a->c, i) < 0)
            a->out->refused[a->out->n_refused++] = (struct skip){a->c->ids[i], reason};
    }
    a->m->counters.duplicates++;
    a->m->dirty = true;
    return false;
}

/* OPEN. The record is written only once it is certain to stay. Until then it is fresh: only this
 * command knows it. */
static bool open_profile(struct applying *a)
{
    struct machine *m = a->m;
    struct identity i = a->c->ids[0];
    struct barrier barrier;
    if (is_skipped(a->c, i))
        return answer(a, REPLY_ABSENT, 0);
    (void)barrier_get(m, i, &barrier);
    enum refusal reason = barrier_refusal(m, &barrier, a->c);
    if (a->c->mandate != MANDATE_EVENT || a->c->is_relink) {
        reply_fail(a->out, ERR_NOT_FOUND, "nobody has the first identity");
        return false;
    }
    if (reason != REFUSAL_NONE)
        return answer_barred(a, reason, barrier.owner);
    if (past_refuses_opening(m, &barrier, a->c, a->out))
        return false;
    if (m->o.schema->has_walk_ins && walk_ins_is_receipt(m, i) && apply_refuses_walk_in(a))
        return false;
    if (a->c->bookings.len && spend_stops(m, NULL, a->c, a->record, a->c->n_ids == 1, a->out))
        return false;
    a->p = (struct profile){.id = a->c->other}; /* only peek_open sets it */
    if (a->p.id == 0)
        a->p.id = machine_new_one_id(m, slot_of_identity(i), 0);
    if (a->p.id == 0) {
        reply_fail(a->out, ERR_INTERNAL, "no One-ID left");
        return false;
    }
    a->p.rec.created = m->clock;
    a->fresh = true;
    barrier_bind(m, &barrier, &a->p, i);
    if (a->c->is_enrolment && a->c->n_ids > 1)
        apply_mark_enrolment(a);
    marks_begin(m, &a->p, 0, a->import);
    return true;
}

/* Follows `moved` and redirects from `at` to the profile that holds ids[0], inside this shard. */
static bool chase_primary(struct applying *a, one_id at)
{
    struct identity i = a->c->ids[0];
    for (int hops = 0; hops < LOCAL_HOPS_MAX;) {
        if (!machine_owns(a->m, slot_of_one_id(at)))
            return answer(a, REPLY_GOTO, at);
        if (!apply_load_profile(a, at, &a->p))
            return answer(a, REPLY_ABSENT, 0);
        const struct record *r = &a->p.rec;
        bool holds = r->state == PROFILE_LIVE || r->state == PROFILE_MERGING;
        if (holds && record_find(r, i) >= 0)
            return true;
        one_id to = profile_next(a->m, r, i);
        if (!to && r->state == PROFILE_ERASING)
            return answer(a, REPLY_ERASING, at);
        if (!to)
            return answer(a, REPLY_ABSENT, 0);
        hops += to >= at;
        at = to;
    }
    return answer(a, REPLY_GOTO, at);
}

static bool find_profile(struct applying *a)
{
    struct entry e;
    if (a->c->profile)
        return chase_primary(a, a->c->profile);
    if (!entry_get(a->m, a->c->ids[0], &e))
        return open_profile(a);
    if (!chase_primary(a, e.profile))
        return false;
    a->index_is_stale = a->p.id != e.profile;
    return true;
}

/* --- the event --- */

static void on_left_out(void *ctx, struct bytes what, enum refusal reason)
{
    struct applying *a = ctx;
    apply_note_refusal(a, a->c->ids[0], (struct identity){0, what}, reason);
}

/* An operator's link leaves no facts and may leave no edge, so part_free needs this mark. */
static void mark_link(struct applying *a)
{
    const struct record *r = &a->p.rec;
    for (size_t j = 0; j < a->c->n_ids; j++) {
        ptrdiff_t at = record_find(r, a->c->ids[j]);
        struct fragment f;
        if (at < 0 || !fragment_get(a->m, r->ids[at].handle, &f))
            continue;
        f.has_link = true;
        fragment_put(a->m, r->ids[at].handle, &f);
    }
}

/* `cells` may be NULL. */
static void add_behaviour(struct applying *a, uint64_t handle, const struct records_plan *plan,
                          struct buf *cells)
{
    struct machine *m = a->m;
    bool is_whole = behaviour_add(m, handle, &a->fragment, &a->behaviour, 1);
    emit_behaviour(m, a->p.id, &a->behaviour, records_adds_version(plan));
    if (cells)
        notes_put_cell(m, cells, &a->behaviour);
    if (a->record && !records_add_lines(m, a->p.id, handle, &a->fragment, a->record, plan, cells))
        is_whole = false;
    if (!is_whole)
        on_left_out(a, bytes_of_str("event fields"), REFUSAL_VALUE_LIMIT);
}

/* Outside an import. */
static void remember_message(struct applying *a)
{
    if (text_begins_with(a->c->message_id, SENT_BOOKING_PREFIX) &&
        machine_rules(a->m) >= RULES_SENT_ROWS)
        memory_add_lasting(a->m, &a->p.memory, a->message);
    else
        memory_add(a->m, &a->p.memory, a->message, 0);
}

/* False: it cannot wait. */
static bool add_to_inbox(struct applying *a, const struct records_plan *plan)
{
    struct machine *m = a->m;
    const struct behaviour *b = a->has_behaviour ? &a->behaviour : NULL;
    if (!a->p.may_have_inbox || a->facts.len == 0 || a->c->mandate != MANDATE_EVENT ||
        (b && a->record && a->record->version.lines.len > 0))
        return false;
    a->arrival.first_bucket = behaviour_first_bucket(m);
    if (!inbox_add(m, &a->p, &a->arrival, b))
        return false;
    if (b) {
        forgetting_expect(m, behaviour_expiry_day(m->o.schema, b->event, b->day));
        emit_behaviour(m, a->p.id, b, records_adds_version(plan));
        if (a->record) /* it has no lines, so this only emits its rest */
            (void)records_add_lines(m, a->p.id, 0, NULL, a->record, plan, NULL);
    }
    remember_message(a);
    return true;
}

static void add_to_fragment(struct applying *a, const struct records_plan *plan)
{
    struct machine *m = a->m;
    struct profile *p = &a->p;
    struct fragment *f = &a->fragment;
    uint64_t handle = a->arrival.handle;
    bool alone = !record_has_view(&p->rec) &&
                 !(plan && (plan->is_kept || plan->coupon.n > 0 || plan->renews_inside)) &&
                 !a->grant;
    if (f->facts.len == 0 && !fragment_get(m, handle, f))
        return;
    if (!alone)
        inbox_admit(m, p, handle, f);
    ledger_book(m, handle, f, &a->arrival);
    f->facts = alone ? p->view : facts_joined(m, f->facts, a->facts);
    if (a->has_behaviour)
        add_behaviour(a, handle, plan, NULL);
    remember_message(a);
    f->memory = alone ? p->memory : (struct memory){0};
    fragment_put(m, handle, f);
}

static void add_to_layer(struct applying *a, const struct records_plan *plan)
{
    struct machine *m = a->m;
    struct fragment *f = &a->fragment;
    struct buf cells = {0};
    uint64_t handle = a->arrival.handle;
    if (f->facts.len == 0 && !fragment_get(m, handle, f))
        return;
    marks_add_import(m, &a->p, a->import);
    ledger_book(m, handle, f, &a->arrival);
    layers_add(m, f, a->import, a->facts);
    if (a->has_behaviour)
        add_behaviour(a, handle, plan, &cells);
    notes_add_counted(m, f, a->import, &a->arrival, buf_bytes(&cells));
    buf_free(&cells);
    memory_add(m, &a->p.memory, a->message, a->import);
    f->memory = (struct memory){0};
    fragment_put(m, handle, f);
}

static void add_facts(struct applying *a, struct bytes more)
{
    if (more.len == 0)
        return;
    a->facts = facts_joined(a->m, a->facts, more);
    a->arrival.facts = facts_joined(a->m, a->arrival.facts, more);
}

static void book_counters(struct applying *a, const struct records_plan *plan)
{
    struct machine *m = a->m;
    struct bytes cover = plan ? plan->book.cover : bytes_of(NULL, 0);
    struct bytes ends = debts_end(m, a->p.view, a->c, plan);
    add_facts(a, ends);
    if (a->c->bookings.len && !records_is_keyed(a->record)) {
        struct bytes view = ends.len > 0 ? facts_joined(m, a->p.view, ends) : a->p.view;
        add_facts(a, lots_book(m, view, cover, a->c));
        a->arrival.amounts = ledger_amounts(m, a->c->bookings);
        if (closing_has_late_points(m, a->c, a->p.rec.created))
            a->arrival.amounts = ledger_as_late(m, a->arrival.amounts);
        if (m->o.schema->has_coupons && bookings_have_paid(a->c->bookings)) {
            view = facts_joined(m, a->p.view, a->facts);
            struct bytes made_up = debts_make_up(m, view, cover, a->c, &a->made_up);
            add_facts(a, made_up);
            a->arrival.amounts = ledger_with_write_offs(m, made_up, a->arrival.amounts);
        }
    }
    a->arrival.amounts = ledger_with_write_offs(m, ends, a->arrival.amounts);
}

static void date_writes(struct applying *a, struct records_plan *plan)
{
    const struct tested_writes tested = tested_of_event(a->m, a->c, &a->p, a->facts, a->fresh);
    if (plan)
        plan->is_since_ever = tested.is_since_ever;
    if (written_secure(a->m, a->c, &a->p) || tested.has_written)
        a->fragment = (struct fragment){0}; /* it must be read again */
    add_facts(a, written_of_event(a->m, a->c, &a->p));
    add_facts(a, tested.facts);
}

/* `plan` is NULL if the event cannot touch a book. */
static void count_event(struct applying *a, struct records_plan *plan)
{
    struct machine *m = a->m;
    struct profile *p = &a->p;
    uint64_t handle = a->arrival.handle = p->rec.ids[record_find(&p->rec, a->c->ids[0])].handle;
    size_t offered = a->facts.len;
    a->facts = bounds_admit(m, p->view, a->facts, on_left_out, a);
    bool is_whole = a->facts.len == offered;
    if (facts_has_kind(a->c->facts, FACT_STATEMENT)) {
        a->facts = consents_admit(m, p->view, a->facts, a->is_spare ? 0 : m->clock, on_left_out, a);
        is_whole = false; /* the inbox would keep the facts as they arrived */
    }
    book_counters(a, plan);
    if (openings_is_dated(m, a->c))
        add_facts(a, inside_open(m, p, a->c, a->is_spare));
    if (!a->fresh) {
        a->out->doubts = doubts_of_facts(m, a->c, p, a->facts);
        a->level_since = doubts_level_since(m, a->c, p, a->facts);
    }
    if (m->o.schema->has_rated)
        date_writes(a, plan);
    emit_join(m, p, a->facts);
    if (a->import)
        add_to_layer(a, plan);
    else if (!is_whole || !add_to_inbox(a, plan))
        add_to_fragment(a, plan);
    if (plan)
        records_file(m, p, handle, plan);
    if (a->grant)
        grants_file(m, p, handle, a->grant);
    if (a->grant && a->grant->is_postponed)
        a->out->doubts |= doubt_bit(DOUBT_LATE);
    a->out->doubts |= doubt_if(a->is_outranked, DOUBT_BETTER_LEVEL);
    if (plan && plan->is_left_out)
        on_left_out(a, bytes_of_str("history"), REFUSAL_VALUE_LIMIT);
    if (plan && plan->lacks_coupon)
        on_left_out(a, bytes_of_str("coupons"), REFUSAL_VALUE_LIMIT);
    bounds_forget(m, p, a->facts);
    if (m->o.schema->has_rated)
        written_trim(m, p);
    if (a->c->mandate != MANDATE_EVENT)
        mark_link(a);
    m->counters.events += a->c->mandate == MANDATE_EVENT;
    m->dirty = true;
}

static void reply_missing(struct applying *a)
{
    struct reply *out = a->out;
    struct identity coming[EVENT_IDENTITIES_MAX];
    for (size_t i = 0; i < a->n_missing; i++)
        coming[i] = a->c->ids[a->missing[i].index];
    *out = (struct reply){.status = REPLY_MISSING,
                          .profile = a->p.id,
                          .epoch = a->p.rec.epoch,
                          .gate = a->p.rec.gate,
                          .held = limits_held(a->m, &a->p.rec, coming, a->n_missing, a->arena),
                          .created = a->fresh};
    out->missing = arena_alloc(a->arena, a->n_missing * sizeof *out->missing);
    out->refused = arena_alloc(a->arena, (a->n_refused + 1) * sizeof *out->refused);
    if (!out->missing || !out->refused || !out->held.data) {
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
        return;
    }
    memcpy(out->missing, a->missing, a->n_missing * sizeof *out->missing);
    out->n_missing = a->n_missing;
    for (size_t i = 0; i < a->n_refused; i++)
        out->refused[out->n_refused++] = a->refused[i].skip;
}

/* The reply lists this copy's unlinked identities: the router's skips and the local refusals. */
static void reply_duplicate(struct applying *a)
{
    const struct command *c = a->c;
    const struct record *r = &a->p.rec;
    struct reply *out = a->out;
    *out = (struct reply){.status = REPLY_DUP, .profile = a->p.id, .epoch = r->epoch};
    tell_effect(a, &a->p, NULL);
    if (a->m->o.schema->coupons)
        out->coupon = arena_copy(a->arena, coupons_issued_before(a->m, &a->p, c, a->record));
    a->m->counters.duplicates++;
    a->m->dirty = true;
    if (c->n_skips + a->n_refused == 0)
        return;
    out->refused = arena_alloc(a->arena, (c->n_skips + a->n_refused) * sizeof *out->refused);
    if (!out->refused)
        return;
    for (size_t i = 0; i < c->n_skips; i++) {
        if (record_find(r, c->skips[i].id) < 0)
            out->refused[out->n_refused++] = c->skips[i];
    }
    for (size_t i = 0; i < a->n_refused; i++)
        out->refused[out->n_refused++] = a->refused[i].skip;
}

static bool load_content(struct applying *a)
{
    const struct record *r = &a->p.rec;
    if (a->fresh)
        return true;
    if (record_has_view(r))
        profile_load_view(a->m, &a->p);
    else if (fragment_get(a->m, r->ids[0].handle, &a->fragment))
        profile_view_is(a->m, &a->p, &a->fragment);
    if (a->c->is_opening) {
        const struct command *first = openings_as_first_sent(a->m, &a->p, a->c);
        a->c = openings_as_date(a->m, &a->p, first);
        if (a->c != first)
            (void)make_facts(a);
        a->message = hash64_seed(a->c->message_id, a->c->scope);
    }
    return a->m->error.code == ERR_OK;
}

static struct bytes lenders_of(struct applying *a)
{
    return copies_lenders(a->m, &a->p, a->c, a->record, a->is_spare);
}

/* A duplicate backs its identities and edges, and may become a spare. False: that must wait until
 * the profile's merge has ended. */
static bool take_duplicate(struct applying *a)
{
    struct bytes lenders = lenders_of(a);
    if (lenders.len == 0 && a->p.rec.imports.len == 0)
        return true;
    if (a->p.rec.state != PROFILE_LIVE)
        return false;
    apply_add_edges(a);
    apply_keep_copy(a, lenders);
    a->p.has_no_cover = a->p.had_no_cover;
    profile_save(a->m, &a->p);
    return true;
}

/* True: the message that the person has is an outdated version of an order, or a return to one. */
static bool refuses_copy(struct applying *a)
{
    const char *why = records_refuse_copy(a->m, &a->p, a->c, a->record);
    if (why)
        *a->out = (struct reply){.status = REPLY_REFUSED,
                                 .profile = a->p.id,
                                 .error = ERR_INVALID,
                                 .text = bytes_of_str(why)};
    return why != NULL;
}

/* True if the reply is complete: DUP (the person has the message and nothing is left to link) or
 * MERGING. While the profile is merging, the router's skips may already be linked in the target. */
static bool is_answered(struct applying *a)
{
    bool knows_all = a->p.rec.state != PROFILE_MERGING || a->c->n_skips == 0;
    const bool is_known = !a->fresh && knows_all && has_message(a) && apply_is_linked(a);
    if (is_known && a->p.rec.state == PROFILE_LIVE && refuses_copy(a))
        return true;
    if (is_known && take_duplicate(a)) {
        reply_duplicate(a);
        return true;
    }
    if (a->p.rec.state != PROFILE_MERGING)
        return false;
    reply_locate(a->m, &a->p, a->c, a->arena, a->out);
    return true;
}

static void discard_profile(struct applying *a)
{
    profile_save(a->m, &a->p);
    erase_discard(a->m, &a->p);
    (void)answer_barred(a, REFUSAL_ERASED, 0);
    a->out->other = a->p.id;
}

/* The event may have opened the profile before its receipt was refused. */
static void end_refused(struct applying *a)
{
    if (apply_has_empty_profile(a)) {
        profile_save(a->m, &a->p);
        erase_discard(a->m, &a->p);
        a->out->other = a->p.id;
    } else {
        emit_view(a->m, &a->p);
        a->out->other = newest_trim(a->m, &a->p, a->c);
    }
}

/* A spend is also tested before linking, so that a failed spend creates no links. */
static bool is_stopped_early(struct applying *a)
{
    if (a->c->bookings.len == 0 || a->fresh || has_message(a) ||
        !spend_stops(a->m, &a->p, a->c, a->record, apply_is_linked(a), a->out))
        return false;
    apply_note_decisions(a);
    profile_save(a->m, &a->p);
    return true;
}

static bool stops_claim(struct applying *a)
{
    if (!a->record || !coupons_stop_claim(a->m, &a->p, a->c, a->record, a->out))
        return false;
    if (a->out->status == REPLY_DUP)
        reply_duplicate(a);
    else
        profile_save(a->m, &a->p);
    return true;
}

/* Each sending of a step has its own message id, so only the sheet tells a copy. A coupon's sheet
 * also tells a second cancellation. */
static bool is_copy_in_sheet(const struct applying *a, const struct records_plan *plan)
{
    return plan->has_was && !plan->is_kept &&
           (coupons_is_message(a->m, a->record) ||
            (runs_is_step(a->m, a->record->event) && machine_rules(a->m) >= RULES_BOUNDED));
}

bool apply_refuses_grant(struct applying *a)
{
    if (!grants_are_given(a->m, a->c))
        return false;
    struct records_plan *plan = arena_must(&a->m->scratch, sizeof *plan);
    *plan = grants_plan(a->m, &a->p, a->c, a->record, &a->is_outranked);
    a->grant = plan->is_kept ? plan : NULL;
    if (plan->refusal != ERR_OK)
        *a->out = (struct reply){.status = REPLY_REFUSED,
                                 .profile = a->p.id,
                                 .error = plan->refusal,
                                 .text = bytes_of_str(plan->why)};
    return plan->refusal != ERR_OK;
}

static void on_no_room(void *lacks_room, struct bytes what, enum refusal reason)
{
    (void)what;
    *(bool *)lacks_room |= reason == REFUSAL_TAG_LIMIT;
}

/* A spare has been accepted long ago, so it only loses the tag. */
static bool refuses_tag(struct applying *a)
{
    bool lacks_room = false;
    if (machine_rules(a->m) >= RULES_ONE_MODEL && !a->is_spare)
        (void)bounds_admit(a->m, a->p.view, a->c->facts, on_no_room, &lacks_room);
    if (lacks_room)
        *a->out = (struct reply){
            .status = REPLY_REFUSED,
            .profile = a->p.id,
            .error = ERR_OVER_LIMIT,
            .text = bytes_of_str(CODED(too_many_tags,
                                       "tags: the person has no room for another; "
                                       "remove unused tags, or raise tags.max_per_profile"))};
    return lacks_room;
}

/* A record that is refused keeps its links, like a spend. */
static void accept_event(struct applying *a)
{
    struct records_plan plan;
    apply_date_row(a);
    /* Only the bookings of lots_leave_debt make a cover. A merge may, and changes the record. */
    a->p.has_no_cover = a->p.had_no_cover && !a->p.changed;
    bool has_points = a->c->bookings.len ||
                      (machine_rules(a->m) >= RULES_ACCOUNT && a->m->o.schema->has_coupons &&
                       facts_has_kind(a->c->facts, FACT_SUM));
    bool may_touch_book =
        a->record || a->c->gifts.len > 0 || (a->p.rec.book && has_points && !a->p.has_no_cover);
    const bool renews_inside = !records_is_keyed(a->record) &&
                               (inside_is_due(a->m, &a->p, a->c) || lots_leave_debt(a->m, a->c));
    may_touch_book = may_touch_book || renews_inside || records_read_facts(a->m, &a->p, a->c);
    if (may_touch_book) {
        plan = records_plan(a->m, &a->p, a->c, a->record);
        plan.renews_inside = renews_inside;
    }
    if (may_touch_book && plan.refusal != ERR_OK) {
        emit_view(a->m, &a->p);
        *a->out = (struct reply){.status = REPLY_REFUSED,
                                 .profile = a->p.id,
                                 .error = plan.refusal,
                                 .text = arena_copy(a->arena, bytes_of_str(plan.why))};
        return;
    }
    if (may_touch_book && a->record && is_copy_in_sheet(a, &plan)) {
        emit_view(a->m, &a->p);
        reply_duplicate(a);
        return;
    }
    if (refuses_tag(a) || apply_refuses_grant(a)) {
        emit_view(a->m, &a->p);
        return;
    }
    *a->out = (struct reply){
        .status = REPLY_OK, .profile = a->p.id, .epoch = a->p.rec.epoch, .created = a->fresh};
    if (!a->is_spare)
        a->causes =
            take_back_before_event(a->m, &a->p, a->c, may_touch_book ? &plan : NULL, a->grant);
    a->tickets = tickets_before_event(a, may_touch_book ? &plan : NULL);
    count_event(a, may_touch_book ? &plan : NULL);
    if (may_touch_book && plan.number.len > 0)
        a->out->coupon = arena_copy(a->arena, plan.number);
    tell_effect(a, &a->p, may_touch_book ? &plan : NULL);
    apply_record_refusals(a);
}

/* False: the event is malformed. */
static bool begin(struct applying *a, struct machine *m, const struct command *c,
                  struct arena *arena, struct reply *out)
{
    memset(a, 0, offsetof(struct applying, missing));
    a->n_missing = 0;
    a->m = m;
    a->c = a->sent = c;
    a->arena = arena;
    a->out = out;
    a->message = hash64_seed(c->message_id, c->scope);
    a->import = import_unless_closed(m, c->import);
    return make_facts(a);
}

/* True: its record is refused. */
static bool try_spare(struct machine *m, const struct command *c)
{
    struct applying a;
    struct reply unheard = {.status = REPLY_OK};
    if (!begin(&a, m, c, &m->scratch, &unheard) || !find_profile(&a) || !load_content(&a))
        return false;
    a.is_spare = true;
    struct record_message stamped;
    if (records_is_keyed(a.record)) {
        stamped = *a.record;
        stamped.version.stamp = stamp_of_spare(m, &a.p, a.record);
        a.record = &stamped;
    }
    if (has_message(&a) || (openings_is_dated(m, a.c) && copies_is_withheld(m, &a.p, a.c)))
        copies_keep(m, &a.p, c, lenders_of(&a));
    else
        accept_event(&a);
    profile_save(m, &a.p);
    return unheard.status == REPLY_REFUSED;
}

/* No router hears of a spare's refusal, so the shard keeps its withdrawals. */
void apply_spare(struct machine *m, const struct command *c)
{
    if (!try_spare(m, c))
        return;
    struct command rest = *c;
    buf_reset(&m->row);
    consent_put_withdrawals(&m->row, c->facts);
    if (m->row.len == 0)
        return;
    rest.facts = arena_must_copy(&m->scratch, buf_bytes(&m->row));
    rest.behaviour = rest.bookings = rest.record = rest.barred = rest.gifts = bytes_of(NULL, 0);
    rest.scope = consent_withdrawal_scope(c->scope);
    (void)try_spare(m, &rest);
}

void apply_event(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    struct applying a;
    if (c->import && !import_queue_admits(m, c->import, out))
        return;
    if (!begin(&a, m, c, arena, out)) {
        reply_fail(out, ERR_MALFORMED, "the event's facts or behaviour are malformed");
        return;
    }
    for (size_t i = 0; i < c->n_skips; i++) {
        if (c->skips[i].reason == REFUSAL_ERASED)
            erase_mark_files(m);
    }
    if (!find_profile(&a) || !load_content(&a) || is_answered(&a) || apply_meets_past(&a) ||
        (a.p.rec.is_walk_in && apply_refuses_walk_in(&a)) || stops_claim(&a) ||
        ((c->is_adjustment || c->is_trial) && apply_stops_adjustment(&a)) || is_stopped_early(&a))
        return;
    if (apply_enrols_known_person(&a)) {
        apply_keep_enrolment(&a);
        reply_duplicate(&a);
        return;
    }
    /* The undo of an open import could give her the address back. */
    if (c->is_shared_no && !a.fresh && a.p.rec.imports.len == 0 &&
        newest_is_given_up(m, &a.p, c->ids[0])) {
        reply_duplicate(&a);
        return;
    }
    if (c->is_backfill && !a.fresh && !backfill_admits(m, c, &a.p, &a.waiting, out))
        return;
    apply_settle_links(&a);
    if (a.n_missing) {
        emit_view(m, &a.p);
        reply_missing(&a);
    } else if (c->mandate == MANDATE_HASHES) {
        emit_view(m, &a.p);
        *out = (struct reply){.status = REPLY_OK, .profile = a.p.id, .epoch = a.p.rec.epoch};
        apply_record_refusals(&a);
    } else if (c->is_relink) {
        emit_view(m, &a.p);
        *out = (struct reply){.status = REPLY_OK, .profile = a.p.id, .epoch = a.p.rec.epoch};
        out->other = newest_trim(m, &a.p, c);
    } else if (has_message(&a) /* a merge has just added the id */ ||
               apply_enrols_known_person(&a) || (c->is_opening && copies_is_withheld(m, &a.p, c))) {
        emit_view(m, &a.p);
        apply_keep_copy(&a, lenders_of(&a));
        reply_duplicate(&a);
        out->other = newest_trim(m, &a.p, c);
    } else if (apply_would_restore_erased(&a)) {
        discard_profile(&a);
    } else if (m->o.schema->has_walk_ins && apply_refuses_for_receipt(&a)) {
        end_refused(&a);
    } else if ((a.p.changed && past_refuses(m, &a.p, c, a.record, out)) ||
               (c->bookings.len && spend_stops(m, &a.p, c, a.record, true, out))) {
        emit_view(m, &a.p);
        out->other = newest_trim(m, &a.p, c);
    } else {
        accept_event(&a);
        out->other = newest_trim(m, &a.p, c);
    }
    apply_note_decisions(&a);
    profile_save(m, &a.p);
    take_back_after(m, a.p.id, a.causes);
    tickets_after_event(m, a.p.id, a.tickets);
    if (c->is_backfill)
        backfill_mark(m, c, a.p.id, a.waiting, a.import);
}
