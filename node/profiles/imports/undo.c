#include "undo.h"
#include "aliases.h"
#include "backfill.h"
#include "causes.h"
#include "erase.h"
#include "opt_outs.h"
#include "part.h"
#include "records.h"
#include "runs.h"
#include "take_back.h"
#include "searched.h"

#include <assert.h>

/* All message ids that the parted people of one undo may get. */
enum { COPIED_MESSAGES_MAX = 4 << 20 };

struct undoing {
    struct bytes former_view;
    struct machine *m;
    struct record was; /* its identities; marks and edges are settled */
    int32_t *groups;   /* by identity */
    struct profile *people;
    size_t n_people;
    struct due_spares due;
};

/* --- settling in place --- */

static void settle_fragment(struct undoing *u, size_t at)
{
    struct machine *m = u->m;
    uint64_t handle = u->was.ids[at].handle;
    struct fragment f;
    if (!fragment_find_stored(m, handle, &f) || !fragment_has_imports(&f) ||
        !fragment_get(m, handle, &f))
        return;
    layers_settle(m, &f);
    if (f.notes.n > 0)
        notes_settle(m, handle, &f, at, &u->due);
    fragment_put(m, handle, &f);
}

/* Leaves groups 0 and GROUP_GONE. */
static void settle_all(struct undoing *u, struct profile *p)
{
    struct machine *m = u->m;
    struct record *r = &p->rec;
    size_t kept = 0;
    overflow_fetch_all(m, r);
    overflow_dissolve(m, r);
    opt_outs_keep(m, r, p->view);
    u->groups = arena_must(&m->scratch, r->n_ids * sizeof *u->groups);
    for (size_t i = 0; i < r->n_ids; i++)
        u->groups[i] = marks_settle_identity(m, &r->ids[i]) ? 0 : GROUP_GONE;
    for (size_t i = 0; i < r->n_edges; i++) {
        if (marks_settle_edge(m, &r->edges[i]))
            r->edges[kept++] = r->edges[i];
    }
    r->n_edges = kept;
    marks_settle_record(m, r);
    u->was = *r;
    for (size_t i = 0; i < r->n_ids; i++)
        settle_fragment(u, i);
}

/* A router adds hashes to any message, so their marks say nothing. A hash stays with its value, or
 * for what other messages have sent under it. */
static void judge_hashes(struct undoing *u)
{
    const struct record *r = &u->was;
    const uint32_t *heads = aliases_heads(u->m, r);
    bool *is_named = memset(arena_must(&u->m->scratch, r->n_ids), 0, r->n_ids);
    for (const struct record_edge *e = r->edges; e < r->edges + r->n_edges; e++) {
        if (e->by.message_id.len > 0)
            is_named[e->a] = is_named[e->b] = true;
    }
    for (size_t i = 0; i < u->due.n; i++)
        is_named[u->due.items[i].at] = true;
    for (size_t i = 0; i < r->n_ids; i++) {
        if (heads[i] == i)
            continue;
        if (u->groups[i] == GROUP_GONE) /* else it would be firm, and outlive its value */
            r->ids[i].marks = r->ids[heads[i]].marks;
        u->groups[i] = is_named[i] || part_has_data(u->m, &r->ids[i]) ? 0 : u->groups[heads[i]];
    }
}

/* --- the people afterwards --- */

static one_id new_one_id(struct machine *m, one_id beside)
{
    one_id id = machine_new_one_id(m, slot_of_one_id(beside), beside);
    if (id == 0)
        machine_damaged(m, "allocator of One-IDs");
    return id;
}

static struct profile *person_of(const struct undoing *u, size_t at)
{
    return u->groups[at] == GROUP_GONE ? NULL : &u->people[u->groups[at]];
}

static void open_people(struct undoing *u, const struct profile *p)
{
    struct machine *m = u->m;
    size_t n = u->n_people > 0 ? u->n_people : 1;
    u->people = arena_must(&m->scratch, n * sizeof *u->people);
    u->people[0] = *p;
    struct record *first = &u->people[0].rec;
    first->n_ids = first->cap_ids = first->n_edges = first->cap_edges = 0;
    first->too_large = false;
    first->epoch++;
    for (size_t i = 1; i < n; i++)
        u->people[i] = (struct profile){.id = new_one_id(m, p->id), .rec.created = m->clock};
}

/* Gives each identity and edge to its person, or to the release. */
static void deal(struct undoing *u, struct release *release)
{
    struct machine *m = u->m;
    const struct record *was = &u->was;
    struct profile *first = u->people;
    struct number_set leaving = number_set_new(&m->scratch, was->n_ids);
    uint32_t *places = arena_must(&m->scratch, was->n_ids * sizeof *places);
    for (size_t i = 0; i < was->n_ids; i++) {
        if (u->groups[i] != 0)
            leaving.items[leaving.n++] = identity_digest(was->ids[i].id);
    }
    part_retire_moved(m, &first->rec, &leaving);
    for (size_t i = 0; i < was->n_ids; i++) {
        struct profile *q = person_of(u, i);
        struct record *to = q ? &q->rec : &release->rec;
        if (!q && release->number == 0)
            release->number = new_one_id(m, first->id);
        places[i] = (uint32_t)to->n_ids;
        struct record_id *id = record_add_id(to, &m->scratch, &was->ids[i]);
        if (q != first)
            part_move(m, &first->rec, id,
                      (struct record_moved){.to = q ? q->id : release->number, .is_freed = !q});
    }
    for (const struct record_edge *e = was->edges; e < was->edges + was->n_edges; e++)
        record_add_edge(&person_of(u, e->a)->rec, &m->scratch,
                        &(struct record_edge){places[e->a], places[e->b], e->by});
}

/* Its `absorbed` and `moved` must stay, for late merges and stale index entries. */
static void empty_person(struct undoing *u)
{
    struct profile *p = u->people;
    p->rec.ids = u->was.ids;
    p->rec.n_ids = u->was.n_ids;
    p->rec.imports = p->rec.stored_imports; /* they decide where its message ids are */
    emit_remove(u->m, p->id);
    if (!p->rec.is_walk_in)
        causes_give(u->m, INDEX_CAUSE_UNDO, p->id, 0);
    profile_move(u->m, p, PROFILE_ERASED);
    p->rec.n_ids = 0;
    p->rec.is_undone = true;
    profile_save(u->m, p);
}

/* As after an unlink, all keep all message ids, whose owner is unknown. */
static void share_messages(struct undoing *u)
{
    struct machine *m = u->m;
    struct seen_list all = memory_take_out(m, &u->people->memory);
    memory_fill(m, &u->people->memory, all);
    if (u->n_people > 1)
        all = memory_newest(all, COPIED_MESSAGES_MAX / (u->n_people - 1));
    for (size_t i = 1; i < u->n_people; i++)
        memory_fill(m, &u->people[i].memory, all);
}

struct heir {
    struct undoing *u;
    struct profile *p;
};

static void inherit_import(void *ctx, uint32_t import)
{
    const struct heir *h = ctx;
    marks_inherit_import(h->u->m, h->p, &h->u->was, import);
}

static void rebuild_people(struct undoing *u, const struct step_record *sent)
{
    struct machine *m = u->m;
    struct profile *first = u->people;
    for (size_t i = 0; i < u->was.n_ids; i++) {
        if (u->groups[i] != GROUP_GONE)
            continue;
        (void)fragment_drop(m, u->was.ids[i].handle);
        m->counters.identities--;
    }
    share_messages(u);
    records_regroup(m, u->people, u->n_people, u->former_view);
    for (struct profile *q = first; q < first + u->n_people; q++) {
        runs_mark_sent(m, sent, q);
        if (q != first && u->was.imports.len > 0)
            layers_each_import(m, &q->rec, inherit_import, &(struct heir){u, q});
        if (q != first)
            profile_move(m, q, PROFILE_LIVE);
        emit_profile(m, q);
        searched_emit_profile(m, q);
        if (q != first)
            causes_move(m, INDEX_CAUSE_UNDO, first->id, q->id);
        profile_save_all(m, q);
    }
    if (u->n_people == 1)
        causes_give(m, INDEX_CAUSE_UNDO, first->id, 0);
}

static void count_spares(struct undoing *u)
{
    one_id *people = arena_must(&u->m->scratch, u->was.n_ids * sizeof *people);
    for (size_t i = 0; i < u->was.n_ids; i++)
        people[i] = person_of(u, i) ? person_of(u, i)->id : 0;
    notes_count_spares(u->m, &u->due, u->was.ids, people);
}

static uint32_t oldest_undone(const struct machine *m, struct bytes imports)
{
    uint32_t oldest = UINT32_MAX;
    for (size_t at = 0; at < imports.len; at += RECORD_IMPORT_SIZE) {
        uint32_t import = bytes_load_u32(imports.data + at);
        if (import < oldest && import_fate(m, import) == IMPORT_UNDONE)
            oldest = import;
    }
    return oldest;
}

static struct undo_outcome undo(struct undoing *u, struct profile *p, struct release *release)
{
    struct machine *m = u->m;
    const uint32_t import = oldest_undone(m, p->rec.imports);
    profile_load_view(m, p);
    u->former_view = arena_must_copy(&m->scratch, p->view);
    const bool is_history = backfill_outlasts_undo(m, &p->rec);
    const backfill_set waiting = is_history ? backfill_waiting(m, NULL, p) : 0;
    const struct take_back_test *causes = take_back_before_repair(m, p, import);
    erase_mark_undone(m);
    inbox_drain(m, p->id);
    overflow_fetch_all(m, &p->rec);
    size_t links = p->rec.n_edges, released = release->rec.n_ids;
    uint32_t *before = regroup_before(m, &p->rec);
    settle_all(u, p);
    judge_hashes(u);
    u->n_people = 1;
    bool is_whole = u->was.n_edges == links;
    for (size_t i = 0; i < u->was.n_ids; i++)
        is_whole = is_whole && u->groups[i] == 0;
    if (!is_whole)
        u->n_people = regroup(m, &u->was, u->groups, before);
    open_people(u, p);
    deal(u, release);
    if (u->n_people == 0)
        empty_person(u);
    else
        rebuild_people(u, is_whole ? NULL : runs_list_sent(m, p, import));
    count_spares(u);
    for (size_t i = 0; i < u->n_people; i++) {
        take_back_after(m, u->people[i].id, causes);
        runs_end_undone(m, u->people[i].id, import);
    }
    for (size_t i = 0; is_history && i < u->n_people; i++)
        backfill_mark_again(m, u->people[i].id, waiting);
    return (struct undo_outcome){u->people, u->n_people, release->rec.n_ids - released,
                                 links - u->was.n_edges, u->due};
}

/* No answer changes. */
static void close_imports(struct undoing *u, struct profile *p)
{
    settle_all(u, p);
    p->changed = true;
    if (record_has_view(&p->rec)) {
        profile_save(u->m, p);
        return;
    }
    struct bytes open = p->rec.imports;
    p->rec.imports = p->rec.stored_imports; /* its view still has a row */
    profile_load_view(u->m, p);
    p->rec.imports = open;
    profile_save_all(u->m, p);
}

struct undo_outcome undo_settle(struct machine *m, struct profile *p, struct release *release)
{
    struct undoing u = {.m = m};
    struct undo_outcome outcome = {0};
    assert(p->rec.state == PROFILE_LIVE && p->rec.imports.len > 0);
    if (marks_has_undone(m, p->rec.imports))
        outcome = undo(&u, p, release);
    else
        close_imports(&u, p);
    inbox_desk_clear(m);
    m->dirty = true;
    return outcome;
}

void release_finish(struct machine *m, struct release *r)
{
    struct profile p = {.id = r->number, .rec = r->rec};
    p.rec.created = m->clock;
    if (r->number != 0)
        erase_released(m, &p);
}

/* --- before a command --- */

/* From `at` to the holder of `id`, inside this shard. Without `id`, only `at` itself. */
static void undo_holder(struct machine *m, one_id at, const struct identity *id,
                        struct release *release)
{
    struct profile p;
    for (int hops = 0; hops < LOCAL_HOPS_MAX && machine_owns(m, slot_of_one_id(at)) &&
                       profile_load_with(m, at, id, id != NULL, &p);) {
        if (p.rec.state == PROFILE_LIVE && (!id || record_find(&p.rec, *id) >= 0)) {
            if (marks_has_undone(m, p.rec.imports))
                (void)undo_settle(m, &p, release);
            return;
        }
        one_id to = id ? profile_next(m, &p.rec, *id) : 0;
        hops += to >= at;
        at = to;
    }
}

static bool changes_live_profile(enum command_type t)
{
    return t == COMMAND_APPLY || t == COMMAND_UPDATE || t == COMMAND_FREEZE ||
           t == COMMAND_ABSORB || t == COMMAND_UNLINK || t == COMMAND_FREE || t == COMMAND_ERASE;
}

void undo_first(struct machine *m, const struct command *c)
{
    struct release release = {0};
    struct entry e;
    if (!changes_live_profile(c->type))
        return;
    undo_holder(m, c->profile, c->type == COMMAND_APPLY ? c->ids : NULL, &release);
    for (size_t i = 0; i < c->n_ids && c->type == COMMAND_APPLY; i++) {
        if (machine_owns(m, slot_of_identity(c->ids[i])) && entry_get(m, c->ids[i], &e))
            undo_holder(m, e.profile, &c->ids[i], &release);
    }
    release_finish(m, &release);
}
