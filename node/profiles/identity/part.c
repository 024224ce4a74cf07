#include "part.h"
#include "causes.h"
#include "erase.h"
#include "layers.h"
#include "newest.h"
#include "number_set.h"
#include "past.h"
#include "records.h"
#include "runs.h"
#include "aliases.h"
#include "searched.h"
#include "take_back.h"
#include "walk_ins.h"

#include <proto/sent_row.h>

#include <base/hash.h>

static bool *flags_new(struct machine *m, size_t n)
{
    return memset(arena_must(&m->scratch, n), 0, n);
}

/* --- components, by union-find --- */

uint32_t part_root(uint32_t *parent, uint32_t i)
{
    while (parent[i] != i) {
        parent[i] = parent[parent[i]];
        i = parent[i];
    }
    return i;
}

bool part_unite(uint32_t *parent, uint32_t a, uint32_t b)
{
    a = part_root(parent, a);
    b = part_root(parent, b);
    parent[b] = a;
    return a != b;
}

uint32_t *part_singles(struct machine *m, size_t n)
{
    uint32_t *parent = arena_must(&m->scratch, n * sizeof *parent);
    for (uint32_t i = 0; i < n; i++)
        parent[i] = i;
    return parent;
}

/* Without the edges of identities that are `cut`; that may be NULL. */
static uint32_t *components_of(struct machine *m, const struct record *r, const bool *cut)
{
    uint32_t *parent = part_singles(m, r->n_ids);
    for (size_t i = 0; i < r->n_edges; i++) {
        const struct record_edge *e = &r->edges[i];
        if (!cut || (!cut[e->a] && !cut[e->b]))
            (void)part_unite(parent, e->a, e->b);
    }
    return parent;
}

bool part_is_connected(struct machine *m, const struct record *r)
{
    uint32_t *parent = components_of(m, r, NULL);
    for (uint32_t i = 1; i < r->n_ids; i++) {
        if (part_unite(parent, 0, i))
            return false;
    }
    return true;
}

/* --- plans --- */

/* An identity also leaves if only the named ones connect it with the one that stays. */
static const char *plan_unlink(struct machine *m, const struct record *r, const struct command *c,
                               bool *leaves)
{
    ptrdiff_t stays = c->n_ids > 1 ? record_find(r, c->ids[0]) : -1;
    if (stays < 0)
        return "the person does not have the identity that stays";
    for (size_t i = 1; i < c->n_ids; i++) {
        ptrdiff_t at = record_find(r, c->ids[i]);
        if (at < 0)
            return "these identities do not all belong to one person";
        if (at == stays)
            return "an identity cannot both stay and leave";
        leaves[at] = true;
    }
    aliases_spread(r, aliases_heads(m, r), leaves);
    if (leaves[stays])
        return "a value and its hash cannot part";
    do {
        uint32_t *parent = components_of(m, r, leaves);
        for (uint32_t i = 0; i < r->n_ids; i++)
            leaves[i] = part_root(parent, i) != part_root(parent, (uint32_t)stays);
    } while (m->o.schema->has_walk_ins && walk_ins_follow_buyers(m, r, (size_t)stays, leaves));
    return m->o.schema->has_walk_ins ? walk_ins_obstacle(m, r, leaves) : NULL;
}

/* The command names a value and its hashes, of which the person may have any. */
static const char *plan_free(struct machine *m, const struct record *r, const struct command *c,
                             bool *leaves)
{
    const char *obstacle = "the person does not have this identity";
    for (size_t i = 0; i < c->n_ids; i++) {
        ptrdiff_t at = record_find(r, c->ids[i]);
        if (at < 0 || r->ids[at].id.ns == NAMESPACE_FORMER)
            continue;
        leaves[at] = true;
        obstacle = NULL;
    }
    aliases_spread(r, aliases_heads(m, r), leaves);
    return obstacle;
}

struct parting part_plan(struct machine *m, const struct record *r, enum aspect change,
                         const struct command *c)
{
    struct parting plan = {.leaves = flags_new(m, r->n_ids)};
    if (change == ASPECT_UNLINK)
        plan.obstacle = plan_unlink(m, r, c, plan.leaves);
    else if (change == ASPECT_FREE)
        plan.obstacle = plan_free(m, r, c, plan.leaves);
    else
        memset(plan.leaves, true, r->n_ids);
    for (size_t i = 0; i < r->n_ids; i++)
        plan.fingerprint += plan.leaves[i] ? identity_digest(r->ids[i].id) : 0;
    plan.fingerprint |= 1;
    return plan;
}

struct record part_side(struct machine *m, const struct record *r, const bool *leaves, bool side)
{
    struct record out = {.imports = r->imports};
    uint32_t *place = arena_must(&m->scratch, r->n_ids * sizeof *place);
    for (size_t i = 0; i < r->n_ids; i++) {
        place[i] = (uint32_t)out.n_ids;
        if (leaves[i] == side)
            record_add_id(&out, &m->scratch, &r->ids[i]);
    }
    for (size_t i = 0; i < r->n_edges; i++) {
        const struct record_edge *e = &r->edges[i];
        if (leaves[e->a] == side && leaves[e->b] == side)
            record_add_edge(&out, &m->scratch,
                            &(struct record_edge){place[e->a], place[e->b], e->by});
    }
    return out;
}

/* --- steps that unlink and free share --- */

static uint32_t attempt_of(const struct command *c)
{
    uint64_t hash = (uint64_t)c->type << 32 | c->epoch;
    for (size_t i = 0; i < c->n_ids; i++)
        hash = hash_u64(hash + identity_digest(c->ids[i]));
    return (uint32_t)hash | 1;
}

/* Numbers that displace each other in turn must not fill the record. */
enum { EARLIER_MOVES_MAX = 64 };

void part_retire_moved(struct machine *m, struct record *from, struct number_set *digests)
{
    size_t room = machine_rules(m) >= RULES_WITHDRAWALS ? EARLIER_MOVES_MAX : 0, kept = 0;
    struct number_set times = number_set_new(&m->scratch, from->n_moved);
    number_set_seal(digests);
    for (size_t i = 0; i < from->n_moved; i++) {
        struct record_moved *v = &from->moved[i];
        v->is_earlier = v->is_earlier || number_set_has(digests, v->digest);
        if (v->is_earlier)
            times.items[times.n++] = one_id_lamport(v->to);
    }
    number_set_seal(&times);
    for (size_t i = 0; i < from->n_moved; i++) {
        const struct record_moved *v = &from->moved[i];
        if (!v->is_earlier || times.n <= room ||
            one_id_lamport(v->to) > times.items[times.n - room - 1])
            from->moved[kept++] = *v;
    }
    from->n_moved = kept;
}

void part_move(struct machine *m, struct record *from, struct record_id *id,
               struct record_moved moved)
{
    moved.digest = identity_digest(id->id);
    moved.version = id->version++;
    record_add_moved(from, &m->scratch, &moved);
    if (machine_owns(m, slot_of_identity(id->id)))
        entry_repair(m, id->id, (struct entry){moved.to, id->version});
}

/* Records in `p` that the identities moved to `q`, and increments their versions. */
static void move_identities(struct machine *m, struct profile *p, struct profile *q,
                            uint32_t attempt, bool is_freed)
{
    struct number_set digests = number_set_new(&m->scratch, q->rec.n_ids);
    for (size_t i = 0; i < q->rec.n_ids; i++)
        digests.items[digests.n++] = identity_digest(q->rec.ids[i].id);
    part_retire_moved(m, &p->rec, &digests);
    for (size_t i = 0; i < q->rec.n_ids; i++)
        part_move(m, &p->rec, &q->rec.ids[i],
                  (struct record_moved){.to = q->id, .attempt = attempt, .is_freed = is_freed});
    p->rec.epoch++;
}

static void keep_others(struct machine *m, struct profile *p, const bool *leaves)
{
    struct record side = part_side(m, &p->rec, leaves, false), *r = &p->rec;
    overflow_dissolve(m, r);
    r->ids = side.ids;
    r->n_ids = r->cap_ids = side.n_ids;
    r->edges = side.edges;
    r->n_edges = r->cap_edges = side.n_edges;
    r->too_large = false;
    profile_set_view(p, profile_fold(m, r));
}

/* A new record beside `p`, in the same slot. Its One-ID is 0 if there is none left. */
static struct profile open_sibling(struct machine *m, const struct profile *p, const bool *leaves)
{
    struct profile q = {.id = machine_new_one_id(m, slot_of_one_id(p->id), p->id),
                        .rec = part_side(m, &p->rec, leaves, true)};
    q.rec.created = m->clock;
    return q;
}

/* --- UNLINK --- */

/* The operator asserts that the named identities are one person, distinct from the one that
 * stays. */
static void mark_named(struct machine *m, struct profile *p, struct profile *q,
                       const struct command *c)
{
    struct never_link tag = {.number = q->id, .by = c->source};
    struct evidence by = {.source = c->source, .ts = m->clock, .mandate = MANDATE_OPERATOR};
    uint32_t *parent = components_of(m, &q->rec, NULL);
    uint32_t first = (uint32_t)record_find(&q->rec, c->ids[1]);
    record_add_tag(&p->rec.ids[record_find(&p->rec, c->ids[0])], &m->scratch, tag);
    tag.has_left = true;
    for (size_t i = 1; i < c->n_ids; i++) {
        uint32_t at = (uint32_t)record_find(&q->rec, c->ids[i]);
        record_add_tag(&q->rec.ids[at], &m->scratch, tag);
        if (part_unite(parent, first, at))
            record_add_edge(&q->rec, &m->scratch, &(struct record_edge){first, at, by});
    }
}

/* The index entries of identities beyond HOLDERS_MAX lag; readers follow `moved`. */
static void list_holders(const struct record *r, struct arena *arena, struct reply *out)
{
    size_t n = r->n_ids < HOLDERS_MAX ? r->n_ids : HOLDERS_MAX;
    out->holders = arena_alloc(arena, n * sizeof *out->holders);
    for (size_t i = 0; out->holders && i < n; i++) {
        struct identity id = {r->ids[i].id.ns, arena_copy(arena, r->ids[i].id.value)};
        if (id.value.data)
            out->holders[out->n_holders++] = (struct holder){id, r->ids[i].version};
    }
}

static uint32_t first_link_of_sides(const struct machine *m, const struct record *r,
                                    const bool *leaves)
{
    msec_t first = m->clock;
    for (const struct record_edge *e = r->edges; e < r->edges + r->n_edges; e++) {
        if (leaves[e->a] != leaves[e->b] && e->by.ts < first)
            first = e->by.ts;
    }
    return import_id_at(first);
}

/* Fragments move by handle. Both sides keep all message ids, whose owner is unknown. Without
 * `c` no identity gets a tag. */
static one_id unlink_side(struct machine *m, struct profile *p, const bool *leaves,
                          const struct command *c, struct arena *arena, struct reply *out)
{
    struct profile q = open_sibling(m, p, leaves);
    if (q.id == 0)
        return 0;
    const struct step_record *sent = runs_list_sent(m, p, first_link_of_sides(m, &p->rec, leaves));
    const struct take_back_test *causes = take_back_before_repair(m, p, 0);
    keep_others(m, p, leaves);
    move_identities(m, p, &q, c ? attempt_of(c) : 0, false);
    if (c)
        mark_named(m, p, &q, c);
    memory_copy(m, &p->memory, &q.memory);
    profile_set_view(&q, profile_fold(m, &q.rec));
    records_part(m, p, &q);
    take_back_after_unlink(m, p, causes);
    take_back_after_unlink(m, &q, causes);
    runs_mark_sent(m, sent, p);
    runs_mark_sent(m, sent, &q);
    profile_move(m, &q, PROFILE_LIVE);
    emit_profile(m, p);
    emit_profile(m, &q);
    searched_emit_profile(m, p);
    searched_emit_profile(m, &q);
    causes_move(m, INDEX_CAUSE_UNLINK, p->id, q.id);
    profile_save_all(m, p);
    profile_save_all(m, &q);
    list_holders(&q.rec, arena, out);
    return q.id;
}

/* What firm edges and those of one import connect. */
static uint32_t *components_by(struct machine *m, const struct record *r, uint32_t import)
{
    uint32_t *parent = part_singles(m, r->n_ids);
    for (size_t i = 0; i < r->n_edges; i++) {
        if (marks_backs_edge(m, &r->edges[i], import))
            (void)part_unite(parent, r->edges[i].a, r->edges[i].b);
    }
    return parent;
}

/* Connects the identities that are not `cut` within each of the `whole` components; NULL: all. */
static void connect_side(struct machine *m, struct record *r, const bool *cut, uint32_t *whole,
                         struct evidence by)
{
    uint32_t *parent = components_of(m, r, cut);
    uint32_t *firsts =
        memset(arena_must(&m->scratch, r->n_ids * sizeof *firsts), 0xFF, r->n_ids * sizeof *firsts);
    for (uint32_t i = 0; i < r->n_ids; i++) {
        uint32_t *first = &firsts[whole ? part_root(whole, i) : 0];
        if (!cut[i] && *first == UINT32_MAX)
            *first = i;
        if (!cut[i] && part_unite(parent, *first, i))
            record_add_edge(r, &m->scratch, &(struct record_edge){*first, i, by});
    }
}

/* An edge that stands in for those of an import goes with it, or its undo would part nobody. */
one_id part_split(struct machine *m, struct profile *p, const bool *leaves, struct bytes by,
                  struct arena *arena, struct reply *out)
{
    struct record *r = &p->rec;
    for (int side = 0; side < 2; side++) {
        struct evidence evidence = {.source = by, .ts = m->clock, .mandate = MANDATE_OPERATOR};
        bool *cut = flags_new(m, r->n_ids);
        for (size_t i = 0; i < r->n_ids; i++)
            cut[i] = leaves[i] != side;
        if (r->imports.len > 0)
            connect_side(m, r, cut, components_by(m, r, 0), evidence);
        for (size_t at = 0; at < r->imports.len; at += RECORD_IMPORT_SIZE) {
            evidence.import = bytes_load_u32(r->imports.data + at);
            connect_side(m, r, cut, components_by(m, r, evidence.import), evidence);
        }
        connect_side(m, r, cut, NULL, evidence);
    }
    return unlink_side(m, p, leaves, NULL, arena, out);
}

/* --- FREE --- */

bool part_has_data(struct machine *m, const struct record_id *id)
{
    struct fragment f;
    return fragment_get(m, id->handle, &f) &&
           (past_without(f.facts).len != facts_of_identity(m, id->id).len ||
            fragment_has_imports(&f));
}

bool part_is_named(struct machine *m, const struct record *r, size_t at)
{
    for (size_t i = 0; i < r->n_edges; i++) {
        if ((r->edges[i].a == at || r->edges[i].b == at) && r->edges[i].by.message_id.len > 0)
            return true;
    }
    return part_has_data(m, &r->ids[at]);
}

bool part_is_shared(const struct machine *m, const struct record_id *id)
{
    const struct schema_namespace *ns =
        id->id.ns == NAMESPACE_FORMER
            ? schema_namespace_by_name(m->o.schema, former_namespace(id->id))
            : schema_namespace_by_id(m->o.schema, id->id.ns);
    return ns && (!ns->bridges || ns->is_walk_in);
}

struct bytes part_former_facts(struct machine *m, struct bytes facts)
{
    struct facts_iter it = facts_iter_of(facts);
    struct fact f;
    buf_reset(&m->join);
    for (const uint8_t *at = it.r.p; facts_next(&it, &f); at = it.r.p) {
        if (f.kind != FACT_HAS)
            buf_put(&m->join, at, (size_t)(it.r.p - at));
    }
    struct bytes data = arena_must_copy(&m->scratch, buf_bytes(&m->join));
    return facts_joined(m, data, facts_of_identity(m, (struct identity){.ns = NAMESPACE_FORMER}));
}

/* Fragment, edges and unlinks stay, under a name without the value. */
static void make_former(struct machine *m, struct record_id *id, one_id number)
{
    struct record_id was = *id;
    struct fragment f;
    *id = (struct record_id){
        .id = former_of(m, was.id, number), .handle = was.handle, .marks = was.marks};
    for (size_t i = 0; i < was.n_tags; i++) {
        if (!was.tags[i].is_free)
            record_add_tag(id, &m->scratch, was.tags[i]);
    }
    if (!fragment_get(m, id->handle, &f))
        return;
    f.facts = part_former_facts(m, f.facts);
    fragment_put(m, id->handle, &f);
}

/* Without those to its needless hashes. */
static size_t count_edges(const struct record *r, size_t at, const uint32_t *heads,
                          const bool *needless)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n_edges; i++) {
        const struct record_edge *e = &r->edges[i];
        size_t other = e->a == at ? e->b : e->a;
        n += (e->a == at || e->b == at) && !(heads[other] == at && needless[other]);
    }
    return n;
}

/* Drops the fragments of the `bare` identities that connect nothing, and returns their flags.
 * Hashes go first: a value that only led to them then connects nothing either. */
static bool *drop_needless(struct machine *m, const struct record *r, const uint32_t *heads,
                           const bool *bare)
{
    bool *needless = flags_new(m, r->n_ids);
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < r->n_ids; i++) {
            bool is_due = (heads[i] != i) == (pass == 0);
            if (!is_due || !bare[i] || count_edges(r, i, heads, needless) != 1)
                continue;
            needless[i] = true;
            store_del(m->o.store, key_of_number(m, KIND_FRAGMENT, r->ids[i].handle));
            m->counters.identities--;
        }
    }
    return needless;
}

/* Could a later displacement drop it without a former, while the import (0: none) stands? */
static bool may_vanish(struct machine *m, const struct record_id *id, uint32_t import)
{
    const struct schema_namespace *ns = schema_namespace_by_id(m->o.schema, id->id.ns);
    struct fragment f;
    return ns && (ns->keeps_newest || ns->hash) && fragment_get(m, id->handle, &f) &&
           past_without(f.facts).len == facts_of_identity(m, id->id).len && !layers_has(&f, import);
}

/* A displacement leaves a row for undos of each edge that it cuts (newest.c). An erase finds that
 * row by either end, so the person must keep one of them, at least as a former. */
static void keep_ends(struct machine *m, const struct record *r, const bool *leaves, bool *bare)
{
    for (size_t i = 0; i < r->n_edges; i++) {
        const struct record_edge *e = &r->edges[i];
        uint32_t goes = leaves[e->a] ? e->a : e->b, stays = leaves[e->a] ? e->b : e->a;
        if (bare[goes] && !leaves[stays] &&
            may_vanish(m, &r->ids[stays], marks_best_evidence(e).import))
            bare[goes] = false;
    }
}

static bool has_notes(struct machine *m, const struct record_id *id)
{
    struct fragment f;
    return fragment_get(m, id->handle, &f) && f.notes.n > 0;
}

/* Its next holder must know the link's message id, or a late copy of the link would count again. */
static bool has_link(struct machine *m, const struct record_id *id)
{
    struct fragment f;
    return fragment_get(m, id->handle, &f) && f.has_link;
}

/* The barriers also get the ids of the spares that stay behind. */
static void free_with_spares(struct machine *m, struct profile *freed, const struct profile *owner,
                             struct number_set handles)
{
    struct profile told = {.id = owner->id};
    struct fragment f;
    memory_copy(m, &owner->memory, &told.memory);
    for (size_t i = 0; i < handles.n; i++) {
        if (fragment_get(m, handles.items[i], &f))
            notes_remember_spares(m, &f, &told.memory);
    }
    erase_freed(m, freed, &told, true);
    memory_delete(m, &told.memory);
}

one_id part_free(struct machine *m, struct profile *p, const bool *leaves, const struct command *by)
{
    struct profile q = open_sibling(m, p, leaves);
    const uint32_t *heads = aliases_heads(m, &p->rec);
    bool *bare = flags_new(m, p->rec.n_ids), has_data = false;
    struct number_set with_notes = number_set_new(&m->scratch, p->rec.n_ids);
    const bool bans = by && (machine_rules(m) < RULES_SENT_ROWS ||
                             !bytes_equal(by->source, bytes_of_str(SENT_HANDOVER)));
    if (q.id == 0)
        return 0;
    if (by)
        newest_free(m, p, leaves);
    for (size_t i = 0, k = 0; i < p->rec.n_ids; i++) {
        struct record_id *id = &p->rec.ids[i];
        if (!leaves[i])
            continue;
        searched_emit_id(m, p->id, id->id, false);
        make_former(m, id, q.id);
        if (bans) {
            record_add_tag(id, &m->scratch, (struct never_link){q.id, false, true, by->source});
            record_add_tag(&q.rec.ids[k], &m->scratch,
                           (struct never_link){q.id, true, true, by->source});
        }
        if (p->rec.imports.len > 0 && has_notes(m, id))
            with_notes.items[with_notes.n++] = id->handle;
        if (part_has_data(m, id) || has_link(m, id))
            has_data = true;
        else
            bare[i] = id->n_tags == 0;
        k++;
    }
    if (p->rec.imports.len > 0 && machine_rules(m) >= RULES_WITHDRAWALS)
        keep_ends(m, &p->rec, leaves, bare);
    keep_others(m, p, drop_needless(m, &p->rec, heads, bare));
    move_identities(m, p, &q, by ? attempt_of(by) : 0, true);
    emit_view(m, p);
    if (by)
        causes_give(m, INDEX_CAUSE_FREE, p->id, 0);
    profile_save_all(m, p);
    q.rec.n_edges = 0;
    if (with_notes.n > 0)
        free_with_spares(m, &q, p, with_notes);
    else
        erase_freed(m, &q, p, by || has_data);
    return q.id;
}

/* --- the commands --- */

static void reply_erased(struct machine *m, const struct profile *p, struct arena *arena,
                         struct reply *out)
{
    erase_reply(m, p, false, arena, out);
    erase_pack_receipt(m, p->id, arena, out);
}

/* True if an earlier copy of the command has already made the change. */
static bool is_done(struct machine *m, const struct profile *p, const struct command *c,
                    struct arena *arena, struct reply *out)
{
    struct record_moved moved;
    if (c->type == COMMAND_ERASE) {
        bool is_erased = p->rec.state == PROFILE_ERASING || p->rec.state == PROFILE_ERASED;
        if (is_erased && !p->rec.is_undone && p->rec.epoch == c->epoch + 1)
            reply_erased(m, p, arena, out);
        return is_erased;
    }
    for (size_t i = c->type == COMMAND_FREE ? 0 : c->n_ids - 1; i < c->n_ids; i++) {
        if (overflow_find_moved(m, &p->rec, c->ids[i], &moved) && moved.attempt == attempt_of(c)) {
            *out = (struct reply){.status = REPLY_PARTED, .profile = p->id, .other = moved.to};
            return true;
        }
    }
    return false;
}

static void apply_change(struct machine *m, struct profile *p, const bool *leaves,
                         const struct command *c, struct arena *arena, struct reply *out)
{
    profile_load_view(m, p);
    if (c->type == COMMAND_ERASE) {
        erase_person(m, p, c);
        reply_erased(m, p, arena, out);
        return;
    }
    marks_decide(m, p, DECISION_OPERATOR, 0);
    *out = (struct reply){.status = REPLY_PARTED, .profile = p->id};
    out->other = c->type == COMMAND_FREE ? part_free(m, p, leaves, c)
                                         : unlink_side(m, p, leaves, c, arena, out);
    if (out->other == 0)
        reply_fail(out, ERR_INTERNAL, "no One-ID left");
}

void part_change(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    enum aspect change = c->type == COMMAND_UNLINK ? ASPECT_UNLINK
                         : c->type == COMMAND_FREE ? ASPECT_FREE
                                                   : ASPECT_ERASE;
    struct profile p;
    *out = (struct reply){.status = REPLY_STALE, .profile = c->profile};
    if (!profile_load(m, c->profile, &p) || is_done(m, &p, c, arena, out))
        return;
    if (p.rec.state == PROFILE_MERGING)
        reply_locate(m, &p, &(struct command){.type = COMMAND_LOCATE}, arena, out);
    if (p.rec.state != PROFILE_LIVE || p.rec.epoch != c->epoch)
        return;
    overflow_fetch_all(m, &p.rec);
    struct parting plan = part_plan(m, &p.rec, change, c);
    if (!plan.obstacle && (c->cursor == 0 || c->cursor == plan.fingerprint)) {
        apply_change(m, &p, plan.leaves, c, arena, out);
        return;
    }
    p.rec.epoch++; /* STALE is final: a late copy must not succeed */
    p.changed = true;
    profile_save(m, &p);
}
