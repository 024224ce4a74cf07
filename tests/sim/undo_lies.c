/* Observes undos inside the models, and mutates them inside all machines (wrap.h). */
#include "undos.h"
#include "wrap.h"

#include <copies.h>
#include <points.h>
#include <records.h>
#include <undo.h>

static bool lacks(enum mutation m)
{
    return the_world.mutation == m;
}

/* --- observing and delaying --- */

/* The shadow takes these undos as a step of their own, before the command. */
WRAP(void, undo_first, struct machine *m, const struct command *c)
{
    uint32_t shard = undos_watched(&the_world, m);

    if (lacks(MUTATION_NO_UNDO_FIRST))
        return;
    __real_undo_first(m, c);
    if (shard < SHARDS_MAX)
        model_on_undo_first(&the_world, shard, c);
}

static bool is_record_refused;

WRAP(struct records_plan, records_plan, struct machine *m, const struct profile *p,
     const struct command *c, const struct record_message *r)
{
    struct records_plan plan = __real_records_plan(m, p, c, r);

    is_record_refused = plan.refusal != ERR_OK;
    return plan;
}

WRAP(void, apply_spare, struct machine *m, const struct command *c)
{
    uint64_t events = m->counters.events;

    is_record_refused = false;
    if (!lacks(MUTATION_PREVIEW_NO_SPARES) || m->imports.tried == 0)
        __real_apply_spare(m, c);
    if (undos_watched(&the_world, m) < SHARDS_MAX)
        undos_on_spare(&the_world, c, m->counters.events > events, is_record_refused);
}

WRAP(msec_t, machine_imports_due, const struct machine *m)
{
    enum { ROUND_MS = 1500, LAG_MS = 1200 };
    const struct world *w = &the_world;

    return w->plan.steps_lag && !w->healed && w->now % ROUND_MS < LAG_MS
               ? INT64_MAX
               : __real_machine_imports_due(m);
}

/* --- while an import is open --- */

WRAP(void, copies_keep, struct machine *m, struct profile *p, const struct command *c,
     struct bytes lenders)
{
    if (!lacks(MUTATION_NO_SPARE) && !(lacks(MUTATION_NO_SPARE_OPENING) && c->is_opening))
        __real_copies_keep(m, p, c, lenders);
}

WRAP(void, memory_add, struct machine *m, struct memory *mem, uint64_t hash, uint32_t import)
{
    __real_memory_add(m, mem, hash, lacks(MUTATION_UNDONE_IDS_COUNT) ? 0 : import);
}

WRAP(void, marks_name, struct machine *m, struct profile *p, size_t at, uint32_t import)
{
    if (import != 0 || !lacks(MUTATION_IDENTITY_NOT_FIRMED))
        __real_marks_name(m, p, at, import);
}

WRAP(void, marks_link, struct machine *m, struct profile *p, struct record_edge link)
{
    if (lacks(MUTATION_EDGE_NOT_FIRMED) && record_has_edge(&p->rec, link.a, link.b)) {
        marks_name(m, p, link.b, link.by.import);
        return;
    }
    __real_marks_link(m, p, link);
}

WRAP(void, marks_begin, struct machine *m, struct profile *p, size_t at, uint32_t import)
{
    __real_marks_begin(m, p, at, lacks(MUTATION_IDENTITY_UNMARKED) ? 0 : import);
}

WRAP(void, notes_import, struct machine *m, struct fragment *f, struct bytes notes)
{
    if (!lacks(MUTATION_NOTES_STAY_BEHIND))
        __real_notes_import(m, f, notes);
}

WRAP(bool, sheet_borrows_digest, const struct sheet *s, uint64_t digest, uint32_t import)
{
    return !lacks(MUTATION_BORROWED_VERSION_UNFILED) &&
           __real_sheet_borrows_digest(s, digest, import);
}

/* --- after a decision --- */

WRAP(bool, import_queue_admits, struct machine *m, uint32_t import, struct reply *out)
{
    return lacks(MUTATION_UNDONE_EVENTS_COUNT) || __real_import_queue_admits(m, import, out);
}

static bool is_absorbing;

WRAP(void, merge_absorb, struct machine *m, const struct command *c, struct arena *arena,
     struct reply *out)
{
    is_absorbing = true;
    __real_merge_absorb(m, c, arena, out);
    is_absorbing = false;
}

WRAP(bool, marks_has_undone, const struct machine *m, struct bytes imports)
{
    return !(is_absorbing && lacks(MUTATION_ABSORBS_UNDONE)) && __real_marks_has_undone(m, imports);
}

WRAP(bool, marks_has_import, const struct record *r, uint32_t import)
{
    return !(r->state == PROFILE_MERGING && lacks(MUTATION_MERGING_LEAVES_QUEUE)) &&
           __real_marks_has_import(r, import);
}

WRAP(void, layers_settle, struct machine *m, struct fragment *f)
{
    if (!lacks(m->imports.n_undone > 0 ? MUTATION_LAYER_STAYS : MUTATION_CLOSED_LAYER_STAYS))
        __real_layers_settle(m, f);
}

WRAP(void, behaviour_remove, struct machine *m, uint64_t handle, struct fragment *f,
     const struct behaviour *b)
{
    if (!lacks(MUTATION_CELL_STAYS))
        __real_behaviour_remove(m, handle, f, b);
}

WRAP(void, ledger_remove, struct machine *m, uint64_t handle, struct fragment *f,
     struct ledger_removal *removals, size_t n)
{
    __real_ledger_remove(m, handle, f, removals, lacks(MUTATION_LEDGER_STAYS) ? 0 : n);
}

/* A namespace that the schema lacks bridges. */
WRAP(size_t, regroup, struct machine *m, struct record *r, int32_t *groups, uint32_t *before)
{
    name_id device = schema_namespace_by_name(m->o.schema, bytes_of_str("device"))->id;
    name_id shown = lacks(MUTATION_DEVICE_BRIDGES) ? ~device : device;

    for (struct record_id *i = r->ids; i < r->ids + r->n_ids; i++)
        i->id.ns = i->id.ns == device ? shown : i->id.ns;
    size_t n = __real_regroup(m, r, groups, before);
    for (struct record_id *i = r->ids; i < r->ids + r->n_ids; i++)
        i->id.ns = i->id.ns == shown ? device : i->id.ns;
    return n;
}
