#include "refill.h"

#include "expiry.h"
#include "hold.h"

#include <cluster/schema_change.h>

static void empty_trait(struct core *c, struct trait_index *t)
{
    dict_close(&c->mem, &t->dict);
    column_close(&c->mem, &t->column);
    metric_close(&c->mem, &t->lots);
    *t = (struct trait_index){.schema = t->schema, .is_refilling = true};
    expiry_init(&t->lots);
}

static void empty_event(struct core *c, struct event_index *e, const struct schema_event *as)
{
    kept_clear(c, e);
    core_close_event_columns(&c->mem, e);
    metric_close(&c->mem, &e->metric);
    *e = (struct event_index){.schema = e->schema, .is_refilling = true};
    metric_init(&e->metric, as, core_keeps_singles(c, as));
}

/* A refill that is under way starts again. Listings end: their removed members have no profile. */
static void restart(struct core *c)
{
    for (size_t i = 0; i < c->schema->n_traits; i++) {
        if (c->traits[i].is_refilling)
            empty_trait(c, &c->traits[i]);
    }
    for (size_t i = 0; i < c->schema->n_events; i++) {
        if (c->events[i].is_refilling)
            empty_event(c, &c->events[i], c->events[i].schema);
    }
    holds_clear(c->holds);
    c->is_refilling = true;
    c->refilled = 0;
}

static void end_refill(struct core *c)
{
    for (size_t i = 0; i < c->schema->n_traits; i++)
        c->traits[i].is_refilling = false;
    for (size_t i = 0; i < c->schema->n_events; i++)
        c->events[i].is_refilling = c->events[i].keeps_rows = false;
    c->is_refilling = false;
}

void refill_begin(struct core *c, const struct schema *next)
{
    if (!schema_changes_index(c->schema, next, c->has_measures))
        return;
    restart(c);
    for (size_t i = 0; i < next->n_traits; i++) {
        if (schema_changes_trait(c->schema, &next->traits[i]))
            empty_trait(c, core_trait(c, next->traits[i].id));
    }
    for (size_t i = 0; i < next->n_events; i++) {
        if (schema_changes_event(c->schema, &next->events[i], c->has_measures))
            empty_event(c, core_event(c, next->events[i].id), &next->events[i]);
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

/* Rows without history stay, since they are most of an index, and mostly lie in files. */
void refill_switch_measures(struct core *c)
{
    c->has_measures = !c->has_measures;
    restart(c);
    for (size_t i = 0; i < c->schema->n_events; i++) {
        struct event_index *e = &c->events[i];
        if (e->is_refilling || e->schema->history_days > 0) {
            empty_event(c, e, e->schema);
            continue;
        }
        core_close_event_columns(&c->mem, e);
        e->is_refilling = e->keeps_rows = true;
    }
    if (c->ids.next == 0)
        end_refill(c);
    watches_switch_schema(c);
    if (c->today != 0)
        core_expire(c, c->today);
}

bool refill_covers(const struct core *c, const struct index_op *op)
{
    if (op->kind == INDEX_VALUE || op->kind == INDEX_NUMBER || op->kind == INDEX_LOT) {
        const struct trait_index *t = core_trait(c, op->name);
        return t && t->is_refilling;
    }
    if (op->kind == INDEX_FIRST || op->kind == INDEX_LAST || op->kind == INDEX_EVENT ||
        op->kind == INDEX_TOTAL) {
        const struct event_index *e = core_event(c, op->name);
        return e && e->is_refilling && !(e->keeps_rows && op->kind == INDEX_EVENT);
    }
    return false;
}

bool refill_next(struct core *c, one_id *member)
{
    while (c->refilled < c->ids.next) {
        uint32_t ordinal = c->refilled++, low = low_of(ordinal);
        if (ids_held(&c->ids.chunks[chunk_of(ordinal)], low / 64) >> low % 64 & 1) {
            *member = ids_member(&c->ids, ordinal);
            return true;
        }
    }
    end_refill(c);
    return false;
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
