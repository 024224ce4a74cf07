#include "refill.h"

#include "expiry.h"
#include "hold.h"

#include <cluster/schema_change.h>

static void empty_trait(struct core *c, struct trait_index *t)
{
    dict_close(&c->mem, &t->dict);
    column_close(&c->mem, &t->column);
    metric_close(&c->mem, &t->lots);
    metric_close(&c->mem, &t->pending);
    *t = (struct trait_index){.schema = t->schema, .is_refilling = true};
    expiry_init(&t->lots);
    expiry_init(&t->pending);
}

static void empty_event(struct core *c, struct event_index *e, const struct schema_event *as)
{
    kept_clear(c, e);
    core_close_event_columns(&c->mem, e);
    metric_close(&c->mem, &e->metric);
    *e = (struct event_index){.schema = e->schema, .is_refilling = true};
    core_init_metric(c, &e->metric, as);
}

/* A refill that is under way starts again. Listings end: their removed members have no profile. */
static void restart(struct core *c)
{
    for (size_t i = 0; i < core_n_traits(c); i++) {
        if (c->traits[i].is_refilling)
            empty_trait(c, &c->traits[i]);
    }
    for (size_t i = 0; i < c->schema->n_events; i++) {
        if (c->events[i].is_refilling)
            empty_event(c, &c->events[i], c->events[i].schema);
    }
    for (size_t i = 0; i < c->schema->n_consents; i++) {
        if (c->consents[i].is_refilling)
            set_close(&c->mem, &c->consents[i].members);
    }
    for (uint32_t i = 0; i < c->n_pairs; i++) {
        if (c->pairs[i].is_refilling)
            pairs_clear(&c->mem, &c->pairs[i]);
    }
    holds_clear(c->holds);
    c->is_refilling = true;
    c->refilled = 0;
}

static void end_refill(struct core *c)
{
    for (size_t i = 0; i < core_n_traits(c); i++)
        c->traits[i].is_refilling = false;
    for (size_t i = 0; i < c->schema->n_events; i++)
        c->events[i].is_refilling = c->events[i].is_upgrading = false;
    for (size_t i = 0; i < c->schema->n_consents; i++)
        c->consents[i].is_refilling = false;
    for (uint32_t i = 0; i < c->n_pairs; i++)
        c->pairs[i].is_refilling = false;
    c->is_refilling = false;
}

/* core_switch_schema gives such a consent an empty set. */
static bool has_new_consent(const struct core *c, const struct schema *next)
{
    for (size_t i = 0; c->ids.next > 0 && i < next->n_consents; i++) {
        if (schema_changes_consent(c->schema, &next->consents[i]))
            return true;
    }
    return false;
}

static bool has_new_pairs(struct core *c, const struct schema *next)
{
    struct pairs wanted[PAIRS_FIELDS_MAX];
    for (uint32_t i = pairs_of_schema(next, wanted); c->ids.next > 0 && i-- > 0;) {
        /* Nobody has a coupon before the schema has their event. */
        if (!core_pairs_like(c, &wanted[i]) &&
            !(next->coupons && next->coupons->id == wanted[i].field))
            return true;
    }
    return false;
}

void refill_begin(struct core *c, const struct schema *next)
{
    if (!schema_changes_index(c->schema, next, c->has_measures) && !has_new_consent(c, next) &&
        !has_new_pairs(c, next))
        return;
    restart(c);
    for (size_t i = 0; i < next->n_traits; i++) {
        if (schema_changes_trait(c->schema, &next->traits[i]))
            empty_trait(c, core_trait(c, next->traits[i].id));
    }
    for (size_t i = c->schema->n_traits; i < core_n_traits(c); i++) {
        if (schema_changes_levels(c->schema, next))
            empty_trait(c, &c->traits[i]);
    }
    for (size_t i = 0; i < next->n_events; i++) {
        struct event_index *e = core_event(c, next->events[i].id);
        if (e && schema_changes_event(c->schema, &next->events[i], c->has_measures))
            empty_event(c, e, &next->events[i]);
    }
}

void refill_begin_events(struct core *c)
{
    for (size_t i = 0; i < c->schema->n_events; i++)
        c->events[i].is_refilling = true;
    restart(c);
    watches_switch_schema(c);
    if (c->today != 0)
        core_expire(c, c->today);
}

void refill_switch_measures(struct core *c)
{
    c->has_measures = !c->has_measures;
    if (c->is_refilling)
        restart(c);
    for (struct event_index *e = c->events; e < c->events + c->schema->n_events; e++) {
        e->metric.has_singles = core_keeps_singles(c, e->schema);
        e->is_upgrading = !e->is_refilling;
    }
    c->is_refilling = true;
    c->refilled = 0;
    if (c->ids.next == 0)
        end_refill(c);
    watches_switch_schema(c);
    if (c->today != 0)
        core_expire(c, c->today);
}

static bool has_carried_fields(const struct event_index *e)
{
    return metric_may_part(&e->metric);
}

static bool has_shares(const struct event_index *e)
{
    return schema_spread_field(e->schema) != NULL;
}

static void refill_some_events(struct core *c, bool (*is_wanted)(const struct event_index *))
{
    const bool is_empty = c->ids.next == 0;
    bool has_any = false;
    for (struct event_index *e = c->events; e < c->events + c->schema->n_events; e++) {
        if (!is_wanted(e))
            continue;
        empty_event(c, e, e->schema);
        e->is_refilling = !is_empty;
        has_any = true;
    }
    if (!has_any)
        return;
    if (!is_empty)
        restart(c);
    watches_switch_schema(c);
    if (c->today != 0)
        core_expire(c, c->today);
}

void refill_switch_tables(struct core *c)
{
    c->has_tables = !c->has_tables;
    refill_some_events(c, has_carried_fields);
}

void refill_switch_rests(struct core *c)
{
    c->has_rests = !c->has_rests;
    refill_some_events(c, has_shares);
}

/* NULL: it is no change of an event. */
static const struct event_index *event_of(const struct core *c, const struct index_op *op)
{
    bool is_of_event = op->kind == INDEX_FIRST || op->kind == INDEX_LAST ||
                       op->kind == INDEX_EVENT || op->kind == INDEX_TOTAL;
    return is_of_event ? core_event(c, op->name) : NULL;
}

bool refill_covers(const struct core *c, const struct index_op *op)
{
    for (uint32_t i = 0; op->kind == INDEX_SEARCH && i < c->n_pairs; i++) {
        if (c->pairs[i].field == op->name)
            return c->pairs[i].is_refilling;
    }
    if (op->kind == INDEX_CONSENT) {
        const struct consent_index *consent = core_consent(c, op->name);
        return consent && consent->is_refilling;
    }
    if (op->kind == INDEX_VALUE || op->kind == INDEX_NUMBER || op->kind == INDEX_LOT ||
        op->kind == INDEX_PENDING) {
        const struct trait_index *t = core_trait(c, op->name);
        return t && t->is_refilling;
    }
    const struct event_index *e = event_of(c, op);
    return e && e->is_refilling;
}

static bool replaces_rows(const struct event_index *e)
{
    return e->is_upgrading && e->metric.has_singles;
}

bool refill_wants(const struct core *c, const struct index_op *op)
{
    const struct event_index *e = event_of(c, op);
    if (e && e->is_upgrading)
        return op->kind != INDEX_EVENT || replaces_rows(e);
    return refill_covers(c, op);
}

/* Marks up to `n` members of the next chunk, which then count as done. Returns their number. */
static uint32_t take_group(struct core *c, uint32_t n, uint64_t *group)
{
    const uint32_t chunk = chunk_of(c->refilled);
    uint32_t taken = 0;
    for (; taken < n && c->refilled < c->ids.next && chunk_of(c->refilled) == chunk;
         c->refilled++) {
        const uint32_t low = low_of(c->refilled);
        const uint64_t bit = ids_held(&c->ids.chunks[chunk], low / 64) & UINT64_C(1) << low % 64;
        group[low / 64] |= bit;
        taken += bit != 0;
    }
    return taken;
}

/* A guest has no profile on this shard, so its rows must stay. */
static void leave_out_guests(const struct core *c, uint32_t chunk, uint64_t *group)
{
    for (uint32_t i = 0, ordinal; i < c->watches.n_dirty; i++) {
        const struct watch_dirty *d = &c->watches.dirty[i];
        if (d->is_guest && ids_find(&c->ids, d->member, &ordinal) && chunk_of(ordinal) == chunk)
            bit_clear(group, low_of(ordinal));
    }
}

static void refill_group(struct core *c, uint32_t chunk, const uint64_t *group,
                         index_member_cb emit, void *ctx)
{
    for (size_t i = 0; i < c->schema->n_events; i++) {
        if (replaces_rows(&c->events[i]))
            metric_drop_chunk(&c->mem, &c->events[i].metric, chunk, group);
    }
    for (uint32_t w = 0; w < CHUNK_WORDS; w++) {
        for (uint64_t bits = group[w]; bits; bits &= bits - 1) {
            uint32_t low = w * 64 + (uint32_t)__builtin_ctzll(bits);
            emit(ctx, ids_member(&c->ids, chunk << CHUNK_BITS | low));
        }
    }
}

void refill_step(struct core *c, uint32_t n, index_member_cb emit, void *ctx)
{
    while (n > 0 && c->refilled < c->ids.next) {
        const uint32_t chunk = chunk_of(c->refilled);
        uint64_t group[CHUNK_WORDS] = {0};
        n -= take_group(c, n, group);
        leave_out_guests(c, chunk, group);
        refill_group(c, chunk, group, emit, ctx);
    }
    if (n > 0)
        end_refill(c);
}

enum error_code refill_check(const struct core *c, const struct schema_trait *trait,
                             const struct schema_event *event, struct error *err)
{
    const struct trait_index *t = c->is_refilling && trait ? core_trait(c, trait->id) : NULL;
    const struct event_index *e = c->is_refilling && event ? core_event(c, event->id) : NULL;
    if (t && t->is_refilling)
        return error_set(err, ERR_BUSY, "the index of trait %s is being rebuilt", trait->name);
    if (e && e->is_refilling)
        return error_set(err, ERR_BUSY, "the index of event %s is being rebuilt", event->name);
    return ERR_OK;
}

/* A router would repeat ERR_BUSY until the deadline, and then drop the text. */
enum error_code refill_check_upgraded(const struct event_index *e, struct error *err)
{
    if (!e->is_upgrading)
        return ERR_OK;
    return error_set(err, ERR_CONFLICT,
                     "the index is being filled after the upgrade, and lacks the totals, times and "
                     "single events of %s; ask again later",
                     e->schema->name);
}
