/* The links of an APPLY that this shard alone can make. */
#include "aliases.h"
#include "apply_internal.h"
#include "backfill.h"
#include "erase.h"
#include "holdings.h"
#include "marks.h"
#include "records.h"
#include "runs.h"
#include "searched.h"
#include "walk_ins.h"

enum { DISPLACED_MESSAGES_MAX = 10000 };

bool apply_load_profile(struct applying *a, one_id at, struct profile *out)
{
    if (!profile_load_with(a->m, at, a->c->ids, a->c->n_ids, out))
        return false;
    for (size_t i = 0; i < a->c->n_skips; i++)
        overflow_fetch(a->m, &out->rec, &a->c->skips[i].id, 1);
    for (size_t j = 1; j < a->c->origins.len; j++) {
        ptrdiff_t value = aliases_origin(a->c, j);
        if (value > 0) /* for their edge */
            overflow_fetch(a->m, &out->rec, (struct identity[]){a->c->ids[value], a->c->ids[j]}, 2);
    }
    return true;
}

void apply_note_refusal(struct applying *a, struct identity id, struct identity with,
                        enum refusal reason)
{
    if (a->n_refused == a->cap_refused) {
        size_t cap = a->cap_refused ? a->cap_refused * 2 : 8;
        struct refused *more = arena_must(&a->m->scratch, cap * sizeof *more);
        if (a->n_refused)
            memcpy(more, a->refused, a->n_refused * sizeof *more);
        a->refused = more;
        a->cap_refused = cap;
    }
    a->refused[a->n_refused++] = (struct refused){{id, reason}, with};
}

static void refuse_link(struct applying *a, size_t j, enum refusal reason)
{
    apply_note_refusal(a, a->c->ids[j], a->c->ids[0], reason);
}

static void add_missing(struct applying *a, size_t j, one_id hint)
{
    a->missing[a->n_missing++] = (struct missing){(uint32_t)j, hint};
}

/* Binds an unknown identity whose slot is in this shard. This equals OPEN, FREEZE, ABSORB, DONE and
 * REPAIR of a one-identity profile L in a single entry. No other command runs in between. L's
 * One-ID is never given out, so no read or late copy can name it. Later commands find the index
 * entry at version 1. */
static void bind_new(struct applying *a, size_t j)
{
    profile_bind(a->m, &a->p, a->c->ids[j], 1);
    if (!a->fresh)
        searched_emit_id(a->m, a->p.id, a->c->ids[j], true);
    marks_begin(a->m, &a->p, a->p.rec.n_ids - 1, a->import);
}

/* An operator has not seen who holds a hash. */
static enum mandate mandate_for(const struct applying *a, size_t j)
{
    return aliases_origin(a->c, j) < 0 ? a->mandate : MANDATE_EVENT;
}

static bool is_hash_of_old_owner(const struct applying *a, size_t j, const struct profile *q)
{
    ptrdiff_t value = aliases_origin(a->c, j);
    return value >= 0 &&
           aliases_were_parted(a->m, (struct aliases_side){a->p.id, &a->p.rec, a->c->ids[value]},
                               (struct aliases_side){q->id, &q->rec, a->c->ids[j]});
}

static void merge_with(struct applying *a, size_t j, struct profile *q)
{
    struct machine *m = a->m;
    struct profile *p = &a->p;
    /* A fresh One-ID was never given out, so it loses regardless of order. */
    bool q_wins = a->fresh || q->id < p->id;
    struct profile *winner = q_wins ? q : p, *loser = q_wins ? p : q;
    enum refusal reason = merge_refusal(m, &winner->rec, &loser->rec, mandate_for(a, j));
    if (mandate_for(a, j) != MANDATE_FORCE &&
        walk_ins_would_join(m, &p->rec, &q->rec, a->c->ids[0], a->c->ids[j]))
        reason = REFUSAL_NON_BRIDGING;
    if (is_hash_of_old_owner(a, j, q) ||
        (mandate_for(a, j) != MANDATE_FORCE &&
         walk_ins_would_lose_order(m, &p->rec, &q->rec, bytes_of(NULL, 0))))
        reason = REFUSAL_NEVER_LINK;
    if (reason != REFUSAL_NONE) {
        refuse_link(a, j, reason);
        return;
    }
    profile_load_view(m, q);
    if (!bounds_allow_merge(p->view.len, q->view.len)) {
        refuse_link(a, j, REFUSAL_TOO_LARGE);
        return;
    }
    if (a->c->is_backfill)
        a->waiting |= backfill_waiting(m, a->c, q);
    if (a->fresh) {
        merge_fresh(m, q, p);
        a->fresh = false;
    } else {
        merge_local(m, winner, loser, a->c->is_backfill);
        if (mandate_for(a, j) != MANDATE_EVENT)
            m->merged = loser->id;
        if (m->o.schema->level_rules) /* level_merged_view may have written it */
            a->fragment = (struct fragment){0};
    }
    if (q_wins)
        *p = *q;
    if (mandate_for(a, j) != MANDATE_EVENT)
        limits_lift(m, p);
}

/* Links an identity of another profile: merges if that is LIVE in this shard, else leaves it to the
 * router. */
static void link_known(struct applying *a, size_t j, one_id at)
{
    struct identity id = a->c->ids[j];
    for (int hops = 0; hops < LOCAL_HOPS_MAX;) {
        struct profile q;
        if (at == a->p.id || !machine_owns(a->m, slot_of_one_id(at)) ||
            !apply_load_profile(a, at, &q)) {
            add_missing(a, j, at == a->p.id ? 0 : at);
            return;
        }
        bool holds = record_find(&q.rec, id) >= 0;
        if (holds && q.rec.state == PROFILE_LIVE) {
            merge_with(a, j, &q);
            return;
        }
        one_id to = profile_next(a->m, &q.rec, id);
        hops += to >= at;
        if (!to) {
            add_missing(a, j, at);
            return;
        }
        at = to;
    }
    add_missing(a, j, 0);
}

static bool is_only_link(const struct command *c)
{
    return c->mandate == MANDATE_HASHES || c->is_relink;
}

/* A repeated message displaces nothing, nor does a link without a message. A displaced identity may
 * take a copy of all message ids. */
static uint32_t room_for(struct applying *a, name_id id)
{
    uint32_t room = a->mandate == MANDATE_FORCE ? UINT32_MAX : limits_room(a->m, &a->p.rec, id);
    const struct schema_namespace *ns = room ? NULL : schema_namespace_by_id(a->m->o.schema, id);
    if (ns && newest_applies(ns, &a->p.rec) && !is_only_link(a->c) &&
        memory_count(&a->p.memory) <= DISPLACED_MESSAGES_MAX && !has_message(a))
        return newest_room(a->m, &a->p, a->c, ns);
    return room;
}

/* A displaced identity has no tag against its earlier owner, and no limit applies while it is
 * alone. So a repeated message of that owner would take it back, with the new holder's data. */
static bool is_of_earlier_owner(struct applying *a)
{
    struct barrier barrier;
    if (a->fresh || !aliases_is_single(a->m, &a->p.rec))
        return false;
    const struct schema_namespace *ns = schema_namespace_by_id(a->m->o.schema, a->c->ids[0].ns);
    return ns && ns->keeps_newest && memory_has(a->m, &a->p.memory, a->message) &&
           barrier_get(a->m, a->c->ids[0], &barrier) && barrier_has_message(a->m, &barrier, a->c);
}

/* Identities are linked in the event's order, so that a limit refuses the same ones wherever their
 * slots are. A local identity therefore waits while an earlier one is missing, and all later ones
 * wait too. Several remote identities may be requested at once if there is room for all. Another
 * APPLY always follows them. */
static bool may_link_now(struct applying *a, size_t j)
{
    if (is_of_earlier_owner(a)) {
        refuse_link(a, j, REFUSAL_FREED);
        return false;
    }
    name_id ns = a->c->ids[j].ns;
    uint32_t room = room_for(a, ns), coming = 0;
    if (room == 0) {
        refuse_link(a, j, REFUSAL_LIMIT);
        return false;
    }
    for (size_t i = 0; i < a->n_missing; i++)
        coming += a->c->ids[a->missing[i].index].ns == ns;
    bool is_here = machine_owns(a->m, slot_of_identity(a->c->ids[j]));
    a->waits = a->waits || coming >= room || (is_here && a->n_missing > 0);
    return !a->waits;
}

/* Does a LIVE profile of this shard hold it? If not, it may turn out to have no owner. */
static bool is_held(struct applying *a, struct identity id, one_id holder)
{
    struct profile p;
    return machine_owns(a->m, slot_of_one_id(holder)) &&
           profile_load_with(a->m, holder, &id, 1, &p) && p.rec.state == PROFILE_LIVE &&
           record_find(&p.rec, id) >= 0;
}

/* Only a relink may start at a shared key and name an identity that bridges. */
static bool may_bridge(const struct applying *a, struct identity id)
{
    const struct schema_namespace *ns = schema_namespace_by_id(a->m->o.schema, id.ns);
    const struct schema_namespace *first =
        a->c->is_relink ? schema_namespace_by_id(a->m->o.schema, a->c->ids[0].ns) : NULL;
    return (!ns || ns->bridges) && (!first || first->bridges);
}

static void link_one(struct applying *a, size_t j)
{
    struct identity id = a->c->ids[j];
    struct entry e;
    struct barrier barrier;
    ptrdiff_t value = aliases_origin(a->c, j);
    if (value >= 0 && record_find(&a->p.rec, a->c->ids[value]) < 0)
        return; /* its value is refused, or another APPLY follows */
    if (record_find(&a->p.rec, id) >= 0 || is_skipped(a->c, id) ||
        (walk_ins_is_receipt(a->m, id) && holdings_has_left(a->m, &a->p, a->record)) ||
        !may_link_now(a, j))
        return;
    if (!machine_owns(a->m, slot_of_identity(id))) {
        add_missing(a, j, 0);
        return;
    }
    if (!entry_get(a->m, id, &e)) {
        if (barrier_get(a->m, id, &barrier)) /* CLAIM and ABSORB check the barrier */
            add_missing(a, j, 0);
        else
            bind_new(a, j);
        return;
    }
    if (may_bridge(a, id) || mandate_for(a, j) == MANDATE_FORCE)
        link_known(a, j, e.profile);
    else if (is_held(a, id, e.profile))
        refuse_link(a, j, REFUSAL_NON_BRIDGING);
    else
        add_missing(a, j, e.profile);
}

static bool keeps_newest(const struct applying *a, uint32_t at)
{
    const struct schema_namespace *ns =
        schema_namespace_by_id(a->m->o.schema, a->p.rec.ids[at].id.ns);
    return ns && ns->keeps_newest;
}

/* OPEN and merges do not know the message's kind, so its APPLY marks their edges afterwards. A
 * list's row counts like an order, because its cell already says since when the list has the
 * identity. */
static enum shown_by shown_after(const struct applying *a, const struct evidence *was)
{
    const bool is_order = records_is_keyed(a->record) || facts_has_kind(a->c->facts, FACT_SAID);
    if (was && was->shown_by != SHOWN_BY_ANY)
        return is_order ? was->shown_by : SHOWN_BY_BOTH;
    if (is_order && (!was || bytes_equal(was->message_id, a->c->message_id)))
        return SHOWN_BY_ORDERS;
    return is_order && was->is_undated ? SHOWN_BY_BOTH : SHOWN_BY_ANY;
}

static void note_kind(struct applying *a, struct record_edge *link)
{
    struct record_edge *e = record_find_edge(&a->p.rec, link->a, link->b);
    link->by.shown_by = (uint8_t)shown_after(a, e ? &e->by : NULL);
    if (!e || e->by.shown_by == link->by.shown_by)
        return;
    e->by.shown_by = link->by.shown_by;
    overflow_update_edge(a->m, &a->p.rec, e);
    a->p.changed = true;
}

/* `other` is -1 if the profile does not hold it. The row of a refused or displaced link has no
 * flag for an undated one, so it negates the time, and its relink brings that back. */
static void add_edge(struct applying *a, ptrdiff_t primary, ptrdiff_t other)
{
    if (other < 0 || other == primary)
        return;
    struct record_edge e = {(uint32_t)primary, (uint32_t)other, evidence_of(a->c)};
    e.by.import = a->import;
    e.by.is_undated = a->c->is_undated;
    if (a->c->is_relink && e.by.ts < 0 && e.by.ts != INT64_MIN &&
        machine_rules(a->m) >= RULES_ACCOUNT) {
        e.by.is_undated = true;
        e.by.ts = -e.by.ts;
    }
    if (machine_rules(a->m) >= RULES_ONE_MODEL && (keeps_newest(a, e.b) || keeps_newest(a, e.a)))
        note_kind(a, &e);
    marks_link(a->m, &a->p, e);
}

bool apply_is_passive(const struct applying *a)
{
    const struct command *c = a->c;
    if (a->record && runs_is_own(a->m, a->record->event))
        return true;
    if (c->type != COMMAND_UPDATE || c->facts.len > 0 || c->bookings.len > 0 || c->gifts.len > 0 ||
        (a->record ? a->record->version.counters.len > 0 : !a->has_behaviour))
        return false;
    const struct schema_event *e =
        schema_event_by_id(a->m->o.schema, a->record ? a->record->event : a->behaviour.event);
    return e && e->is_passive;
}

void apply_add_edges(struct applying *a)
{
    struct record *r = &a->p.rec;
    ptrdiff_t i = record_find(r, a->c->ids[0]);
    if (r->ids[i].marks.len > 0 && a->c->mandate != MANDATE_HASHES && !apply_is_passive(a))
        marks_name(a->m, &a->p, (size_t)i, a->import);
    for (size_t j = 1; j < a->c->n_ids; j++) {
        ptrdiff_t k = record_find(r, a->c->ids[j]);
        if (aliases_origin(a->c, j) < 0)
            add_edge(a, i, k);
    }
    /* A skip that the person holds after all is answered as linked, so no undo may take it. */
    for (size_t j = 0; j < a->c->n_skips && r->imports.len > 0; j++) {
        struct identity id = a->c->skips[j].id;
        const struct schema_namespace *ns = schema_namespace_by_id(a->m->o.schema, id.ns);
        if (ns && !ns->hash)
            add_edge(a, i, record_find(r, id));
    }
    for (size_t j = 1; j < a->c->origins.len; j++) {
        ptrdiff_t value = aliases_origin(a->c, j);
        if (value >= 0)
            aliases_join(a->m, &a->p, a->c->ids[value], a->c->ids[j], a->c->ts);
    }
    if (a->c->is_backfill)
        marks_decide(a->m, &a->p, DECISION_BACKFILL, a->import);
}

void apply_settle_links(struct applying *a)
{
    struct evidence by = evidence_of(a->c);
    a->mandate = merge_mandate(a->m, &a->p, &by);
    for (size_t j = 1; j < a->c->n_ids; j++)
        link_one(a, j);
    if (a->fresh) {
        profile_move(a->m, &a->p, PROFILE_LIVE);
        emit_add(a->m, a->p.id);
        searched_emit_ids(a->m, a->p.id, &a->p.rec);
    }
    apply_add_edges(a);
    ptrdiff_t i = record_find(&a->p.rec, a->c->ids[0]);
    if (a->index_is_stale)
        entry_repair(a->m, a->c->ids[0], (struct entry){a->p.id, a->p.rec.ids[i].version});
}

bool apply_is_linked(const struct applying *a)
{
    const struct record *r = &a->p.rec;
    for (size_t j = 1; j < a->c->n_ids; j++) {
        ptrdiff_t at = record_find(r, a->c->ids[j]), value = aliases_origin(a->c, j);
        if (at < 0 && !is_skipped(a->c, a->c->ids[j]))
            return false;
        value = value < 0 ? -1 : record_find(r, a->c->ids[value]);
        if (at >= 0 && value >= 0 && !aliases_are_joined(r, (size_t)value, (size_t)at))
            return false;
    }
    return true;
}
