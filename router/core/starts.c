#include "starts.h"

#include "adjustments.h"
#include "audit.h"
#include "listing.h"
#include "moves.h"

#include <cluster/adjustment.h>
#include <permit/permit.h>
#include <prepare/enrolment.h>
#include <proto/consent.h>
#include <proto/coupon_kinds.h>
#include <proto/judged_rows.h>
#include <proto/reason.h>
#include <prepare/hashes.h>
#include <prepare/history.h>
#include <prepare/people.h>
#include <proto/records.h>

enum { NOTES_BYTES = 16 << 10 }; /* of one event; a note may be fifty times as large as its part */

/* Kept until the event is taken: it may be refused, or prepared again. */
static void on_ignored(void *ctx, struct bytes source, const char *what)
{
    struct saga_place *p = ctx;
    (void)source;
    if (p->ignored.len < NOTES_BYTES)
        buf_put_bytes(&p->ignored, bytes_of_str(what));
}

/* A refused event still withdraws consent, and gets its refusal afterwards. */
static bool start_withdrawal(struct starts *s, struct starting *w, const struct event_message *e,
                             const struct prepare_rules *rules, const struct error *why)
{
    struct arena *arena = saga_arena(w->place->saga);
    struct saga_answer *refusal = arena_alloc(arena, sizeof *refusal);
    if (!refusal || !prepare_withdrawal(e, rules, &s->scratch, &w->start.in.ingest))
        return false;
    *refusal =
        (struct saga_answer){.code = why->code, .text = arena_copy(arena, bytes_of_str(why->msg))};
    w->start.in.ingest.refusal = refusal;
    w->place->n_ignored = 0;
    buf_free(&w->place->ignored);
    return true;
}

static enum error_code prepare(struct starts *s, struct starting *w, const struct request *q,
                               const struct prepare_rules *rules, struct error *err)
{
    struct saga_ingest *in = &w->start.in.ingest;
    if (request_is(q->type, REQUEST_IS_ENROLMENT))
        return prepare_enrolment(q->event, rules, grant_within(w->task->caller->terms.grant),
                                 &s->scratch, in, err);
    enum error_code rc = prepare_event(q->event, rules, &s->scratch, in, &w->place->n_ignored, err);
    if (rc == ERR_OK && w->place->is_claim && !prepare_negate_times(&in->facts, &s->scratch))
        return error_set(err, ERR_NOMEM, "event");
    if (rc == ERR_OK || request_is(q->type, REQUEST_IS_ADJUSTMENT))
        return rc;
    return start_withdrawal(s, w, q->event, rules, err) ? ERR_OK : rc;
}

/* A copy, because the grant may change while the saga runs. False: no memory. */
static bool keep_scope(const struct starting *w, struct bytes *out)
{
    *out = arena_copy(saga_arena(w->place->saga), grant_within(w->task->caller->terms.grant));
    return out->len > 0;
}

/* The event's identity then only finds the person. False: no memory. */
static bool confine_event(const struct starting *w, struct saga_ingest *in)
{
    struct saga_within *within = arena_alloc(saga_arena(w->place->saga), sizeof *within);
    if (!within)
        return false;
    *within = (struct saga_within){.ids = in->ids, .n_ids = in->n_ids};
    in->within = within;
    in->n_ids = in->n_bridging = 0;
    in->origins = NULL;
    return keep_scope(w, &within->text);
}

/* The cluster's own record of a step or a message. It always comes by One-ID. */
static bool is_step(const struct schema *schema, const struct event_message *e)
{
    const struct schema_event *event =
        schema->steps ? schema_event_by_name(schema, e->event) : NULL;
    return event && (schema_is_of_steps(schema, event) || event == schema->messages);
}

/* Decoded fields live only as long as the message's arena: the saga keeps its own copy. */
static enum error_code start_event(struct starts *s, struct starting *w, const struct request *q,
                                   struct error *err)
{
    struct saga_ingest *in = &w->start.in.ingest;
    w->start.kind = SAGA_INGEST;
    const struct cluster_config *logged = s->schemas->catalogue->schema->config;
    msec_t now_ms = turn_cluster_ms(s->turn);
    s->receipt_us = s->receipt_us < now_ms * 1000 ? now_ms * 1000 : s->receipt_us + 1;
    const struct grant *grant = gate_grant(s->gate, w->task->caller);
    const bool bars_coupons = permit_bars_coupons(grant, &logged->schema, q->event);
    const bool bars_grant = permit_bars_grant(grant, &logged->schema, q->event);
    const struct prepare_rules rules = {
        .schema = &logged->schema,
        .kinds = s->kinds,
        .rows = s->rows,
        .hashers = hash_keys_get(&s->keys, s->schemas),
        .is_strict = logged->is_strict,
        .refuses_loss = s->schemas->catalogue->rules >= RULES_ONE_MODEL,
        .bars_coupons = bars_coupons,
        .bars_grant = bars_grant,
        .is_confined = grant_is_scoped(w->task->caller->terms.grant),
        .compares_cells = s->schemas->catalogue && s->schemas->catalogue->rules >= RULES_ONE_MODEL,
        .ignores_unreadable = logged->unreadable == UNREADABLE_IGNORE,
        .earliest_ms = logged->earliest_ms,
        .now_ms = now_ms,
        .receipt_us = s->receipt_us,
        .client_ms = w->task->client->client_ms,
        .makes_patches = s->schemas->catalogue->rules >= RULES_ONE_MODEL,
        .on_ignored = on_ignored,
        .ctx = w->place};
    /* The gate may have tested the request before the schema had the event of coupons. */
    enum error_code rc = bars_coupons ? permit_request(grant, rules.schema, q, err) : ERR_OK;
    if (rc == ERR_OK && q->event->is_opening && q->event->import && q->event->time.len > 0)
        rc = rules_require(s->schemas->catalogue->rules, RULES_ONE_MODEL, "a balance with a time",
                           err);
    if (rc == ERR_OK)
        rc = prepare(s, w, q, &rules, err);
    if (s->kinds->must_wait) /* it starts again, so the audit log must not see it yet */
        return error_set(err, ERR_BUSY, "the router lacks a kind of coupon");
    if (s->rows->is_unsure)
        return error_set(err, ERR_BUSY, "the router has no copy of a table yet");
    if (rc != ERR_OK)
        return rc;
    if (in->import && catalogue_has_undone(s->schemas->catalogue, in->import))
        return error_set(err, ERR_UNDONE, "its import was undone: begin a new import");
    in->schema = schemas_number(s->schemas);
    in->keeps_by_hash = in->is_enrolment && s->schemas->catalogue->rules >= RULES_ONE_MODEL;
    in->marks_shared_noes = s->schemas->catalogue->rules >= RULES_ONE_MODEL;
    w->place->is_by_one_id = in->profile != 0;
    w->hints = prepare_keep(in, saga_arena(w->place->saga));
    bool is_confined = grant_is_scoped(w->task->caller->terms.grant) && !in->is_enrolment;
    if (!w->hints || (is_confined && !confine_event(w, in)))
        return error_set(err, ERR_NOMEM, "event");
    /* Anybody can write for a public source, and a scope ends at its own people. */
    if (q->event->n_consents > 0 && !q->event->is_public && !is_confined &&
        !prepare_shared_no(rules.schema, saga_arena(w->place->saga), in))
        return error_set(err, ERR_NOMEM, "event");
    w->place->source = in->source.len ? in->source
                                      : arena_copy(saga_arena(w->place->saga),
                                                   in->refusal ? listing_source(q) : q->source);
    w->place->activity = (struct saga_activity){
        .day = in->day,
        .channel = in->source,
        .import = in->import && s->schemas->catalogue->rules >= RULES_ONE_MODEL ? in->import : 0,
        .is_event = in->n_ids > 0 || ((in->behaviour.len > 0 || in->record.len > 0) &&
                                      !is_step(rules.schema, q->event))};
    if (in->record.len > 0 && !permit_barred(gate_grant(s->gate, w->task->caller), rules.schema,
                                             saga_arena(w->place->saga), &in->barred))
        return error_set(err, ERR_NOMEM, "event");
    if (in->profile && !permit_namespaces(gate_grant(s->gate, w->task->caller), rules.schema,
                                          saga_arena(w->place->saga), &in->namespaces))
        return error_set(err, ERR_NOMEM, "event");
    in->want_effect = q->event->want_effect &&
                      permit_effect(gate_grant(s->gate, w->task->caller), rules.schema, q->event);
    /* An import that may read everything has its sales looked up at its end. */
    if (!in->want_effect || grant || !(w->task->client->from.roles & ROLE_READER) ||
        !(q->event->keeps & EVENT_KEEPS_OTHER_SPENDS) || moves_is_refund(in->record)) {
        w->place->record = in->record;
        w->place->is_backfill = in->is_backfill;
    }
    w->n = in->n_ids;
    for (size_t i = 0; i < w->n; i++)
        w->hints[i] = idcache_announce(s->cache, in->ids[i]);
    return ERR_OK;
}

/* A statement would show a sender's event as an operator's adjustment. */
static enum error_code start_ingest(struct starts *s, struct starting *w, const struct request *q,
                                    struct error *err)
{
    enum error_code rc = start_event(s, w, q, err);
    if (rc == ERR_OK && adjustment_is_id(w->start.in.ingest.message_id))
        return error_set(err, ERR_INVALID,
                         "message_id: this form is reserved for adjustments; send your own id");
    return rc;
}

/* The identity by which the gateway has found the person of an adjustment. */
static enum error_code keep_key(struct starts *s, struct starting *w, const struct request *q,
                                struct error *err)
{
    const struct request resolve = {.type = REQUEST_RESOLVE, .id = q->id};
    struct arena *arena = saga_arena(w->place->saga);
    struct saga_read *key = arena_alloc(arena, sizeof *key);
    if (!key)
        return error_set(err, ERR_NOMEM, "request");
    w->start.in.ingest.key = key;
    enum error_code rc = prepare_read(&resolve, schemas_current(s->schemas), arena, key, err);
    return rc == ERR_OK ? hashes_add_to_read(hash_keys_get(&s->keys, s->schemas), arena, key, err)
                        : rc;
}

static enum error_code start_adjustment(struct starts *s, struct starting *w,
                                        const struct request *q, struct error *err)
{
    struct saga_ingest *in = &w->start.in.ingest;
    struct caller *caller = w->task->caller;
    bool redeems = adjustments_is_redemption(q);
    if (adjustments_check(q, schemas_current(s->schemas), gate_grant(s->gate, caller), err) !=
        ERR_OK)
        return err->code;
    w->place->is_claim = bytes_equal(q->reason, bytes_of_str(REASON_CLAIM));
    const char *by =
        w->place->is_claim ? REASON_CLAIM : caller->who.source; /* rivals share an id */
    struct buf id = {0};
    struct event_message event = adjustments_event(q, by && by[0] ? by : "admin", &id);
    struct request named = *q;
    named.event = &event;
    enum error_code rc = (redeems ? start_ingest : start_event)(s, w, &named, err);
    buf_free(&id);
    if (rc == ERR_OK && q->id.ns.len > 0)
        rc = keep_key(s, w, q, err);
    if (rc != ERR_OK)
        return rc;
    in->is_adjustment = !redeems;
    in->is_trial = q->type == REQUEST_ADJUST_TRIAL;
    w->place->activity.is_event = false;
    if (!in->is_trial && (event.n_counters > 0 || event_has_gifts(&event)) &&
        !audit_begin(s->turn, &caller->who, q->type, w->task->subject))
        return audit_refuse(s->turn, "nothing was changed", err);
    return ERR_OK;
}

static enum error_code start_read(struct starts *s, struct starting *w, const struct request *q,
                                  struct error *err)
{
    struct saga_read *in = &w->start.in.read;
    w->start.kind = SAGA_READ;
    enum error_code rc =
        prepare_read(q, schemas_current(s->schemas), saga_arena(w->place->saga), in, err);
    if (rc == ERR_OK && grant_is_scoped(w->task->caller->terms.grant) &&
        !keep_scope(w, &in->within))
        rc = error_set(err, ERR_NOMEM, "request");
    if (rc == ERR_OK && in->aspect == ASPECT_CONSENT)
        rc = schemas_require_served(s->schemas, err);
    if (rc == ERR_OK)
        rc = hashes_add_to_read(hash_keys_get(&s->keys, s->schemas), saga_arena(w->place->saga), in,
                                err);
    if (rc != ERR_OK || in->id.value.len == 0)
        return rc;
    in->profile = idcache_announce(s->cache, in->id);
    w->hints = &in->profile;
    w->n = 1;
    return ERR_OK;
}

static enum error_code start_history(struct starts *s, struct starting *w, const struct request *q,
                                     struct error *err)
{
    enum error_code rc = start_read(s, w, q, err);
    if (rc != ERR_OK)
        return rc;
    return prepare_history(q, schemas_current(s->schemas), gate_grant(s->gate, w->task->caller),
                           saga_arena(w->place->saga), &w->start.in.read.query, err);
}

static enum error_code start_statement_rows(struct starts *s, struct starting *w,
                                            const struct request *q, struct error *err)
{
    const struct schema_trait *t = schema_trait_by_name(schemas_current(s->schemas), q->name);
    struct saga_read *in = &w->start.in.read;
    if (!t || !t->has_ledger ||
        !grant_may_see(gate_grant(s->gate, w->task->caller), DATUM_TRAIT, q->name))
        return error_set(err, ERR_UNKNOWN_NAME, "counter: expected a visible one with a ledger");
    enum error_code rc = start_read(s, w, q, err);
    if (rc != ERR_OK)
        return rc;
    in->aspect = q->type == REQUEST_BOOKED_ROWS ? ASPECT_BOOKED_ROWS : ASPECT_STATEMENT_ROWS;
    in->query = arena_copy(saga_arena(w->place->saga), q->name);
    return in->query.data ? ERR_OK : error_set(err, ERR_NOMEM, "request");
}

static struct sidebar_rules sidebar_rules_of(struct starts *s, const struct starting *w)
{
    msec_t now_ms = turn_cluster_ms(s->turn);
    return (struct sidebar_rules){
        .catalogue = schemas_number(s->schemas) ? s->schemas->catalogue : NULL,
        .schema = schemas_current(s->schemas),
        .grant = gate_grant(s->gate, w->task->caller),
        .moment = moment_of(clock_day_of_ms(now_ms), moment_now_of_ms(now_ms))};
}

/* No event is refused with ERR_SYNTAX, so the client knows that the fields are at fault. */
static enum error_code start_checkout(struct starts *s, struct starting *w, const struct request *q,
                                      struct error *err)
{
    const struct sidebar_rules rules = sidebar_rules_of(s, w);
    struct sidebar_plan plan;
    struct record_message record;
    struct error why;
    enum error_code rc = prepare_sidebar(q, &rules, &s->scratch, &s->scratch, &plan, &why);
    if (rc != ERR_OK || plan.refusal.code != ERR_OK)
        return error_set(err, rc == ERR_NOMEM ? rc : ERR_SYNTAX, "%s",
                         rc != ERR_OK ? why.msg : plan.refusal.msg);
    arena_reset(&s->scratch);
    rc = start_ingest(s, w, q, err);
    if (rc == ERR_OK && record_message_decode(w->start.in.ingest.record, &record))
        w->place->record_key = record.key;
    return rc;
}

static enum error_code start_sidebar(struct starts *s, struct starting *w, const struct request *q,
                                     struct error *err)
{
    struct arena *arena = saga_arena(w->place->saga);
    struct sidebar_plan *plan = w->place->sidebar = arena_alloc(arena, sizeof *plan);
    struct sidebar_rules rules = sidebar_rules_of(s, w);
    if (rules.catalogue) {
        parsed_begin(&s->parsed, s->schemas->catalogue, rules.schema);
        rules.parsed = &s->parsed;
    }
    enum error_code rc = plan ? prepare_sidebar(q, &rules, &s->scratch, arena, plan, err)
                              : error_set(err, ERR_NOMEM, "request");
    if (rc == ERR_OK)
        rc = start_read(s, w, q, err);
    if (rc == ERR_OK && plan->has_coupons && rules.schema->coupons && s->kinds->n == 0)
        s->kinds->must_wait = !s->kinds->is_fresh; /* a new router still lacks the titles */
    if (rc == ERR_OK && plan->query.len > 0) {
        w->start.in.read.aspect = ASPECT_SIDEBAR;
        w->start.in.read.query = plan->query;
    }
    return rc;
}

static enum error_code start_change(struct starts *s, struct starting *w, const struct request *q,
                                    struct error *err)
{
    struct router_key_name key = {0};
    struct arena *arena = saga_arena(w->place->saga);
    _Static_assert((int)KEY_NAME_MAX <= (int)SOURCE_MAX_LEN &&
                       (int)SOURCE_NAME_MAX <= (int)SOURCE_MAX_LEN,
                   "an operator's name travels as a source");
    s->turn->o.ports->name_key(s->turn->o.ctx, &w->task->client->from, &key);
    const char *by = w->task->caller->who.source ? w->task->caller->who.source : key.name;
    w->start.kind = q->type == REQUEST_LINK ? SAGA_INGEST : SAGA_CHANGE;
    const struct schema *schema = schemas_current(s->schemas);
    const struct hashers *hashers = hash_keys_get(&s->keys, s->schemas);
    if (q->type != REQUEST_LINK) {
        enum error_code rc = prepare_change(q, schema, by, arena, &w->start.in.change, err);
        return rc == ERR_OK ? hashes_add_to_change(hashers, arena, &w->start.in.change, err) : rc;
    }
    enum error_code rc = prepare_link(q, schema, by, arena, &w->start.in.ingest, err);
    w->start.in.ingest.ts = turn_cluster_ms(s->turn);
    w->start.in.ingest.schema = schemas_number(s->schemas);
    return rc == ERR_OK ? hashes_add(hashers, arena, &w->start.in.ingest, err) : rc;
}

static enum error_code start_link_hashes(struct starts *s, struct starting *w,
                                         const struct request *q, struct error *err)
{
    struct saga_ingest *in = &w->start.in.ingest;
    w->start.kind = SAGA_INGEST;
    enum error_code rc =
        prepare_link_hashes(q, schemas_current(s->schemas), hash_keys_get(&s->keys, s->schemas),
                            saga_arena(w->place->saga), in, err);
    in->ts = turn_cluster_ms(s->turn);
    in->schema = schemas_number(s->schemas);
    return rc;
}

enum error_code starts_prepare(struct starts *s, struct starting *w, const struct request *q,
                               struct error *err)
{
    w->n = 0;
    arena_reset(&s->scratch);
    if (q->type == REQUEST_RESOLVE || q->type == REQUEST_PROFILE || q->type == REQUEST_REVEAL)
        return start_read(s, w, q, err);
    if (q->type == REQUEST_SIDEBAR)
        return start_sidebar(s, w, q, err);
    if (schemas_require_served(s->schemas, err) != ERR_OK) /* the gate lets stale reads pass */
        return err->code;
    if (q->type == REQUEST_INGEST || request_is(q->type, REQUEST_IS_ENROLMENT))
        return (q->n_fields > 0 ? start_checkout : start_ingest)(s, w, q, err);
    if (request_is(q->type, REQUEST_IS_ADJUSTMENT))
        return start_adjustment(s, w, q, err);
    if (q->type == REQUEST_STATEMENT_ROWS || q->type == REQUEST_BOOKED_ROWS)
        return start_statement_rows(s, w, q, err);
    if (q->type == REQUEST_HISTORY)
        return start_history(s, w, q, err);
    if (q->type == REQUEST_LINK_HASHES)
        return start_link_hashes(s, w, q, err);
    if (!request_changes_person(q->type))
        return error_set(err, ERR_INVALID, "unknown type");
    enum error_code rc = start_change(s, w, q, err);
    if (rc == ERR_OK && !audit_begin(s->turn, &w->task->caller->who, q->type, w->task->subject))
        return audit_refuse(s->turn, "nothing was changed", err);
    return rc;
}
