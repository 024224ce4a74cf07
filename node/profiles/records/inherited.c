#include "inherited.h"
#include "keeps.h"
#include "machine_internal.h"

#include <cluster/inherit.h>
#include <proto/earning.h>

#include <assert.h>

static bool has_wide(const struct sheet_group *g)
{
    bool has = false;
    for (size_t i = 0; i < g->n; i++)
        has |= g->versions[i].v.is_wide;
    return has;
}

/* A field keeps the first value that is not empty. */
static void add_value(struct record_inherited *all, size_t most, struct record_value v)
{
    struct record_value *known = record_values_find(all->values, v.id);
    if (known && known->text.len == 0)
        *known = v;
    else if (!known && all->values.n < most)
        (void)record_values_insert(&all->values, v);
}

static void add_version(struct record_inherited *all, size_t most, const struct version *v)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct record_inherited own;
    if (v->inherited.len == 0 || !record_inherited_decode(v->inherited, room, &own))
        return;
    all->from = own.from < all->from ? own.from : all->from;
    for (size_t i = 0; i < own.values.n; i++)
        add_value(all, most, own.values.items[i]);
}

/* After a merge, the versions may have found different buyers. */
static void add_group(struct record_inherited *all, size_t most, const struct sheet_group *g)
{
    add_version(all, most, &g->best->v);
    for (size_t i = g->n; i-- > 0;) {
        if (&g->versions[i] != g->best)
            add_version(all, most, &g->versions[i].v);
    }
}

static void add_buyer(struct record_inherited *all, size_t most, const struct inherit *rule,
                      struct bytes view)
{
    all->from = rule->from < all->from ? rule->from : all->from;
    for (const struct inherit_pair *p = rule->pairs; p < rule->pairs + rule->n; p++) {
        if (record_values_find(all->values, p->field->id))
            continue;
        struct fact f = facts_trait(view, p->trait);
        struct record_value v = {.id = p->field->id, .type = FIELD_ENUM};
        if (f.type == FACT_TEXT && f.text.len <= STRING_VALUE_MAX)
            v.text = f.text;
        add_value(all, most, v);
    }
}

/* Otherwise a correction that omits the seller would move the sale to the buyer's guide. */
static void prefer_named(struct record_inherited *all, const struct version *v)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct record_values named;
    struct reader r = reader_of(v->fields);
    if (v->fields.len == 0 || !record_values_take(&r, room, &named))
        return;
    for (size_t i = 0; i < all->values.n; i++) {
        const struct record_value *own = record_values_find(named, all->values.items[i].id);
        if (own && own->type == FIELD_ENUM)
            all->values.items[i] = *own;
    }
}

struct bytes inherited_make(struct machine *m, const struct sheet *sent, const struct sheet *was,
                            struct bytes view, struct bytes facts)
{
    const struct version *v = &sent->versions->v;
    const struct schema_event *e = schema_event_by_id(m->o.schema, sent->event);
    struct record_value room[EVENT_FIELDS_MAX];
    struct record_inherited all = {INT32_MAX, {room, 0}};
    struct sheet_group g = {0};
    assert(sent->n == 1);
    if (!v->is_extended || (v->flags & (VERSION_IS_VOID | VERSION_IS_REFUND)))
        return bytes_of(NULL, 0);
    bool is_known = was && sheet_find_group(was, v, &g);
    const size_t most = version_fields_max(v->is_wide || (is_known && has_wide(&g)));
    if (is_known)
        add_group(&all, most, &g);
    if (e && e->inherit && v->day >= e->inherit->from)
        add_buyer(&all, most, e->inherit, facts.len > 0 ? facts_joined(m, view, facts) : view);
    if (all.values.n == 0)
        return bytes_of(NULL, 0);
    if (is_known) /* it may be older than the rule */
        prefer_named(&all, &g.best->v);
    prefer_named(&all, v);
    buf_reset(&m->row);
    record_inherited_put(&m->row, &all);
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

const struct sheet_version *inherited_fill(const struct sheet_group *g,
                                           const struct sheet_version *best, int32_t day,
                                           struct arena *arena)
{
    struct record_value room[EVENT_FIELDS_MAX];
    struct record_inherited all = {INT32_MAX, {room, 0}};
    const bool is_wide = has_wide(g);
    add_group(&all, version_fields_max(is_wide), g);
    if (day < all.from)
        return best;
    struct sheet_version *whole = arena_must(arena, sizeof *whole);
    *whole = *best;
    whole->v.is_wide = is_wide;
    keeps_add_enums(&whole->v, all.values, arena);
    return whole;
}

/* --- rated records --- */

/* A version may lose its fields, so only its stamp can tell that it has named one. */
struct bytes inherited_note_named(struct machine *m, const struct sheet *sent)
{
    const struct version *v = &sent->versions->v;
    const struct schema_event *e = schema_event_by_id(m->o.schema, sent->event);
    struct record_value room[RECORD_VALUES_MAX];
    struct record_values named = {0};
    struct reader r = reader_of(v->fields);
    if (!e || !e->inherit || !earning_stamp_is_rated(v->stamp, NULL) ||
        (v->fields.len > 0 && !record_values_take(&r, room, &named)))
        return v->stamp;
    buf_reset(&m->row);
    for (size_t at = 0; at < v->stamp.len; at += EARNING_ANSWER_BYTES) {
        if (v->stamp.data[at] != EARNING_NAMED) /* those are copied from another version */
            buf_put(&m->row, v->stamp.data + at, EARNING_ANSWER_BYTES);
    }
    for (size_t i = 0; i < e->inherit->n; i++) {
        if (record_values_find(named, e->inherit->pairs[i].field->id))
            earning_stamp_put(&m->row, EARNING_NAMED, e->inherit->pairs[i].field->id);
    }
    return arena_must_copy(&m->scratch, buf_bytes(&m->row));
}

bool inherited_replace(struct machine *m, struct sheet *s, name_id field, struct bytes value)
{
    struct record_value room[RECORD_VALUES_MAX];
    struct record_inherited own;
    bool has_changed = false;
    for (struct sheet_version *each = s->versions; each < s->versions + s->n; each++) {
        struct version *v = &each->v;
        if (v->inherited.len == 0 || !record_inherited_decode(v->inherited, room, &own))
            continue;
        struct record_value *held = record_values_find(own.values, field);
        if (held && earning_stamp_has(v->stamp, EARNING_NAMED, field))
            value = held->text; /* for the better versions */
        if (!held || bytes_equal(held->text, value) || !earning_stamp_is_rated(v->stamp, NULL))
            continue;
        held->text = value;
        buf_reset(&m->row);
        record_inherited_put(&m->row, &own);
        v->inherited = arena_must_copy(&m->scratch, buf_bytes(&m->row));
        has_changed = true;
    }
    return has_changed;
}
