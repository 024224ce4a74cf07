/* The prediction follows link_one of apply.c, and gives up wherever that would refuse, merge, or
 * ask a barrier. So it needs neither the event nor the person's content. The simulation compares
 * the two at every APPLY. */
#include "peek.h"

#include "aliases.h"
#include "erase.h"
#include "past.h"
#include "walk_ins.h"

#include <assert.h>

struct peeking {
    struct machine *m;
    const struct command *c;
    struct profile p; /* of a new person: only in memory */
    bool is_new;
    bool waits; /* later identities wait for the missing ones */
    struct missing missing[EVENT_IDENTITIES_MAX];
    struct identity coming[EVENT_IDENTITIES_MAX]; /* the same ones */
    size_t n_missing;
};

static bool has_barrier(struct machine *m, struct identity id)
{
    struct barrier barrier;
    return barrier_get(m, id, &barrier);
}

static void bind(struct peeking *k, struct identity id)
{
    record_add_id(&k->p.rec, &k->m->scratch, &(struct record_id){.id = id});
}

/* Loads the LIVE holder of ids[0], from `at` or else from the index. If there is none, `out` may
 * get a GOTO. */
static bool find_profile(struct peeking *k, one_id at, struct reply *out)
{
    struct machine *m = k->m;
    struct identity primary = k->c->ids[0];
    struct entry e;
    if (at == 0 && !entry_get(m, primary, &e)) {
        k->is_new = true;
        bind(k, primary);
        return true;
    }
    at = at ? at : e.profile;
    if (machine_owns(m, slot_of_one_id(at))) {
        if (!profile_load_with(m, at, k->c->ids, k->c->n_ids, &k->p))
            return false;
        if (k->p.rec.state == PROFILE_LIVE && record_find(&k->p.rec, primary) >= 0)
            return true;
        at = profile_next(m, &k->p.rec, primary);
    }
    if (at)
        *out = (struct reply){.status = REPLY_GOTO, .profile = at};
    return false;
}

static bool add_missing(struct peeking *k, size_t j, one_id hint)
{
    k->coming[k->n_missing] = k->c->ids[j];
    k->missing[k->n_missing++] = (struct missing){(uint32_t)j, hint};
    return true;
}

static bool predict_local(struct peeking *k, size_t j)
{
    struct identity id = k->c->ids[j];
    struct entry e;
    if (entry_get(k->m, id, &e))
        return !machine_owns(k->m, slot_of_one_id(e.profile)) && add_missing(k, j, e.profile);
    if (!k->is_new || has_barrier(k->m, id))
        return false;
    bind(k, id);
    return true;
}

/* False: only APPLY can tell what becomes of ids[j]. */
static bool predict_link(struct peeking *k, size_t j)
{
    const struct record *r = &k->p.rec;
    struct identity id = k->c->ids[j];
    ptrdiff_t origin = aliases_origin(k->c, j), at = record_find(r, id);
    ptrdiff_t value = origin < 0 ? -1 : record_find(r, k->c->ids[origin]);
    if (origin >= 0 && value < 0)
        return true;
    if (at >= 0)
        return origin < 0 || aliases_are_joined(r, (size_t)value, (size_t)at);
    uint32_t room = limits_room(k->m, r, id.ns), coming = 0;
    if (room == 0 || (walk_ins_is_receipt(k->m, id) && r->book))
        return false; /* the receipt may have left this person with its order */
    for (size_t i = 0; i < k->n_missing; i++)
        coming += k->coming[i].ns == id.ns;
    bool is_here = machine_owns(k->m, slot_of_identity(id));
    k->waits = k->waits || coming >= room || (is_here && k->n_missing > 0);
    return k->waits || (is_here ? predict_local(k, j) : add_missing(k, j, 0));
}

/* True if an APPLY to `at` would answer MISSING, and link nothing but the new identities of a new
 * person. Otherwise `out` is the reply. */
static bool predict(struct peeking *k, one_id at, struct reply *out)
{
    *out = (struct reply){.status = REPLY_ELSE};
    if (k->m->imports.n_undone > 0) /* APPLY may undo a person first */
        return false;
    if (machine_rules(k->m) < RULES_SPEED || !schema_is_same(k->m, k->c, out) ||
        !find_profile(k, at, out) || has_barrier(k->m, k->c->ids[0]))
        return false;
    for (size_t j = 1; j < k->c->n_ids; j++) {
        if (!predict_link(k, j))
            return false;
    }
    return k->n_missing > 0 && (k->is_new || !past_concerns(k->m, &k->p, k->c));
}

static bool may_open(struct machine *m, one_id proposal, struct identity primary)
{
    struct profile p;
    return one_id_is_proposed(proposal) && slot_of_one_id(proposal) == slot_of_identity(primary) &&
           proposal > m->fence && !profile_load(m, proposal, &p);
}

void peek_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
               struct reply *out)
{
    struct peeking k = {.m = m, .c = c};
    if (!predict(&k, c->profile, out))
        return;
    if (k.is_new && now_ms != 0) /* the time that an entry would get */
        k.p.id = machine_propose_one_id(m, slot_of_identity(c->ids[0]),
                                        now_ms > c->now ? now_ms : c->now);
    if (k.is_new && !may_open(m, k.p.id, c->ids[0]))
        return;
    *out = (struct reply){.status = REPLY_MISSING,
                          .profile = k.p.id,
                          .epoch = k.p.rec.epoch,
                          .gate = k.p.rec.gate,
                          .held = limits_held(m, &k.p.rec, k.coming, k.n_missing, arena),
                          .created = k.is_new,
                          .missing = arena_alloc(arena, k.n_missing * sizeof *k.missing),
                          .n_missing = k.n_missing};
    if (!out->missing || !out->held.data) {
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
        return;
    }
    memcpy(out->missing, k.missing, k.n_missing * sizeof *k.missing);
}

void peek_open(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    struct peeking k = {.m = m, .c = c};
    if (!predict(&k, 0, out) || !k.is_new || !may_open(m, c->profile, c->ids[0])) {
        if (out->status == REPLY_GOTO)
            *out = (struct reply){.status = REPLY_ELSE};
        return;
    }
    if (c->import && !import_queue_admits(m, c->import, out)) {
        *out = (struct reply){.status = REPLY_ELSE};
        return;
    }
    if (one_id_lamport(c->profile) > m->last_lamport) { /* later people are not older */
        m->last_lamport = one_id_lamport(c->profile);
        m->last_seq = 0;
    }
    struct command first = *c;
    first.type = COMMAND_APPLY;
    first.profile = 0;
    first.other = c->profile;
    apply_event(m, &first, arena, out);
    assert(out->status != REPLY_OK); /* it has no event to count */
}

void peek_fence(struct machine *m, one_id p)
{
    if (machine_rules(m) < RULES_SPEED || !one_id_is_proposed(p) || p <= m->fence)
        return;
    m->fence = p;
    m->dirty = true;
}
