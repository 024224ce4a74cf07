#include "undos.h"

#include "drill.h"
#include "imports.h"
#include "lives.h"
#include "relinks.h"
#include "wishes.h"

#include <machine_internal.h>

#include <inttypes.h>
#include <stdlib.h>

enum { FIRM = 1 }; /* as a sender_set */

/* What is known of a message beyond whether it counts. */
struct copy {
    bool has_counted;   /* ever */
    bool is_remembered; /* for good: a person who may have had its id was erased */
    bool is_barred;     /* a barrier has the id of its spare, which was refused */
    id_set may_know;    /* its id may have reached the people of these identities */
    /* Of a duplicate, which must count once nothing stands in for it. */
    struct life *waits_under;
    struct life *waits_too; /* a retry has met the identity's next life */
    uint64_t waits_since;
    const struct life *short_under; /* a spend that this life's person has refused */
};

struct spare {
    struct bytes facts;
    uint64_t digest;
    uint32_t import;
    bool has_counted, is_refused;
};

struct undos {
    uint32_t watched;
    struct copy copies[MESSAGES_MAX];
    struct pair named[PAIRS_MAX]; /* by any command that has left both in one person */
    size_t n_named;
    /* Of the present command. */
    struct spare spares[2 * MESSAGES_MAX];
    size_t n_spares;
    one_id undone_in[LIVES_MAX]; /* by life: its holder, if that was undone */
};

void undos_open(struct world *w)
{
    if (w->plan.n_imports == 0)
        return;
    w->undos = world_alloc(w, sizeof *w->undos);
    w->undos->watched = SHARDS_MAX;
    relinks_open(w);
}

void undos_watch(struct world *w, uint32_t shard)
{
    if (w->undos)
        w->undos->watched = shard;
}

uint32_t undos_watched(const struct world *w, const struct machine *m)
{
    uint32_t shard = w->undos ? w->undos->watched : SHARDS_MAX;

    return shard < SHARDS_MAX && w->shards[shard].machine == m ? shard : SHARDS_MAX;
}

void undos_on_spare(struct world *w, const struct command *c, bool has_counted, bool is_refused)
{
    struct undos *u = w->undos;

    if (u->n_spares == sizeof u->spares / sizeof *u->spares)
        abort();
    u->spares[u->n_spares++] =
        (struct spare){arena_copy(&w->scratch, c->facts), identity_digest(c->ids[0]),
                       imports_find(w, c->import), has_counted, is_refused};
}

static sender_set undone_at(const struct world *w, uint32_t shard)
{
    return imports_undone_at(w, w->shards[shard].machine);
}

/* --- duplicates --- */

static bool is_copy(const struct message *a, const struct message *b)
{
    return strcmp(a->text, b->text) == 0;
}

static bool stands(const struct world *w, uint32_t message, sender_set undone)
{
    const struct copy *c = &w->undos->copies[message];

    return c->has_counted && (c->is_remembered || !(undone & sender_of(&w->messages[message])));
}

static bool may_lend(const struct world *w, uint32_t lender, const struct message *m, id_set ids)
{
    const struct message *o = &w->messages[lender];

    return (w->undos->copies[lender].may_know & ids) && is_copy(o, m);
}

static bool has_original(const struct world *w, const struct message *m, sender_set undone)
{
    const struct copy *copies = w->undos->copies;

    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        const struct message *o = &w->messages[k];
        bool may_count = m->is_opening && copies[k].waits_under &&
                         copies[k].waits_since < copies[m - w->messages].waits_since &&
                         !(undone & sender_of(o));
        if (may_lend(w, k, m, lives_named_by(m)) && (may_count || stands(w, k, undone)))
            return true;
    }
    return false;
}

bool undos_has_original(const struct world *w, uint32_t shard, const struct message *m)
{
    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        const struct life *under = w->undos->copies[k].waits_under;
        if ((w->undos->copies[k].is_barred || (under && under->is_former)) &&
            is_copy(&w->messages[k], m)) /* its barrier has the id */
            return true;
    }
    return has_original(w, m, undone_at(w, shard));
}

static void note_counted(struct world *w, const struct message *m, const struct ghost *g)
{
    struct copy *c = &w->undos->copies[m - w->messages];

    world_trace(w, "m%td of import %u counts", m - w->messages, m->import);
    c->has_counted = true;
    c->may_know |= g->ever | bit(m->ids[0]);
    c->waits_under = NULL;
}

static void note_duplicate(struct world *w, uint32_t shard, const struct message *m)
{
    struct copy *c = &w->undos->copies[m - w->messages];

    if (m->committed || m->mandate)
        return;
    if (c->waits_under && c->waits_under->holder) {
        c->waits_too = w->lives->now[m->ids[0]];
        return;
    }
    c->waits_under = w->lives->now[m->ids[0]]; /* NULL: a barrier has answered */
    c->waits_since = w->commands;
    const struct ghost *g = c->waits_under ? ghost_find(w, c->waits_under->holder) : NULL;
    if (m->sale)
        till_keep_spare(w, shard, m);
    if (m->is_opening) /* its spare withholds a later one, as it would without the import */
        c->may_know |= bit(m->ids[0]) | (g ? g->ever : 0);
    world_trace(w, "m%td of import %u is a duplicate", m - w->messages, m->import);
}

/* The spare of a freed identity stands in at its next holder, also if its record was refused. */
static bool has_barred_copy(const struct world *w, const struct message *m, sender_set undone)
{
    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        const struct message *o = &w->messages[k];
        if (w->undos->copies[k].is_barred && o->ids[0] == m->ids[0] && is_copy(o, m) &&
            !(undone & sender_of(o)))
            return true;
    }
    return false;
}

/* A duplicate counts, unless a message that is not undone stands in for it (U4). */
static void check_duplicate(struct world *w, uint32_t message, sender_set undone)
{
    const struct message *m = &w->messages[message];
    const struct copy *c = &w->undos->copies[message];

    if (c->waits_under && !c->waits_under->erased_with && !(undone & sender_of(m)) &&
        !has_original(w, m, undone) && !has_barred_copy(w, m, undone))
        world_fail(w, "m%u was a duplicate of an undone import, and does not count (U4)", message);
}

/* The copies of a sale have one tag. The first that was a duplicate stands in for the others. */
static struct message *message_of_spare(struct world *w, const struct spare *s, sender_set senders)
{
    struct copy *copies = w->undos->copies;
    struct message *found = NULL;

    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        struct message *m = &w->messages[k];
        struct life *other = copies[k].waits_too;
        if (copies[k].waits_under && other && other->digest == s->digest &&
            client_has_tag(m, s->facts)) {
            copies[k].waits_too = copies[k].waits_under;
            copies[k].waits_under = other;
        }
        if (copies[k].waits_under && copies[k].waits_under->digest == s->digest &&
            (sender_of(m) & senders) && client_has_tag(m, s->facts) &&
            (!found || copies[k].waits_since < copies[found - w->messages].waits_since))
            found = m;
    }
    return found;
}

/* One spare stands for the later copies that no undo can part from it. They are the same version
 * under the same identity, so they share its refusal. */
static void refuse_spare(struct world *w, const struct message *m, bool is_firm)
{
    const struct copy first = w->undos->copies[m - w->messages];

    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        const struct message *o = &w->messages[k];
        struct copy *c = &w->undos->copies[k];
        if (c->waits_under != first.waits_under || c->waits_since < first.waits_since ||
            !is_copy(o, m) || !(is_firm || o->import == m->import))
            continue;
        c->is_barred = c->waits_under->is_former;
        c->waits_under = NULL;
    }
}

static void count_spare(struct world *w, uint32_t shard, const struct spare *s)
{
    sender_set firm = FIRM | imports_closed_at(w, w->shards[0].machine);
    struct message *m =
        message_of_spare(w, s, (s->import ? 1U << s->import : firm) & ~undone_at(w, shard));

    for (uint32_t k = 0; k < w->plan.n_messages && !m && s->has_counted; k++) {
        if (client_has_tag(&w->messages[k], s->facts))
            world_fail(w, "the spare of m%u counts, but is undone or has counted (U4)", k);
    }
    if (!m)
        return;
    world_trace(w, "the spare of m%td is due%s%s", m - w->messages, s->import ? "" : ", firm",
                s->is_refused ? ", refused" : "");
    struct copy *c = &w->undos->copies[m - w->messages];
    const struct ghost *g = ghost_find(w, c->waits_under->holder);
    if (!g) {
        world_fail(w, "%s has a spare, and no person (U4)", m->text);
        return;
    }
    struct life *under = c->waits_under;
    if (s->is_refused) {
        if (!m->sale || !till_may_refuse(w, m, g))
            world_fail(w, "the spare of %s is refused without a reason (U4)", m->text);
        refuse_spare(w, m, s->import == 0);
        m = m->withdrawal;
        if (m && !m->committed) /* it must count, or have an original (P5) */
            w->undos->copies[m - w->messages].waits_under = under;
    }
    if (!m || !s->has_counted)
        return;
    w->seen.spares++;
    w->seen.spare_sales += m->sale != NULL;
    w->seen.spare_openings += m->is_opening;
    lives_count(w, m, under, g->ids);
    wishes_on_count(w, m, s->facts, 0);
    note_counted(w, m, g);
    if (m->sale)
        till_count_spare(w, m, g);
}

/* --- what backs identities and links --- */

/* A router must not lose the import of a link, nor make one up. */
static void check_sender(struct world *w, const struct command *c, id_set ids)
{
    sender_set senders = 1U << imports_find(w, c->import);

    senders |= c->import ? 0 : imports_closed_at(w, w->shards[0].machine);
    for (const struct message *m = w->messages; m < w->messages + w->plan.n_messages; m++) {
        if ((sender_of(m) & senders) && !(ids & ~lives_named_by(m)))
            return;
    }
    world_fail(w, "a command of type %d links for a sender who did not (U3)", (int)c->type);
}

/* An erased person's event may be refused only after its links, and that reply names nobody. */
static one_id person_of(struct world *w, const struct command *c, const struct reply *r)
{
    if (c->type == COMMAND_ABSORB)
        return c->profile;
    if (c->type != COMMAND_APPLY || r->status != REPLY_REFUSED || r->reason != REFUSAL_ERASED ||
        r->profile)
        return r->profile;
    for (const struct ghost *g = w->ghosts; g < w->ghosts + w->n_ghosts; g++) {
        if (g->state == PROFILE_LIVE && (g->ids & bit(world_id_of(w, c->ids[0]))))
            return g->id;
    }
    return 0;
}

static void note_named(struct world *w, const struct command *c, const struct reply *r)
{
    const struct ghost *g = ghost_find(w, person_of(w, c, r));
    const struct ghost *other = ghost_find(w, c->type == COMMAND_ABSORB ? c->other : r->other);
    bool is_merge = c->type == COMMAND_ABSORB && r->status == REPLY_ABSORBED;

    if (!g || !(is_merge || c->type == COMMAND_APPLY || c->type == COMMAND_OPEN) ||
        r->status == REPLY_GOTO || r->status == REPLY_MERGING)
        return;
    sender_set by = 1U << imports_find(w, is_merge ? other->import : c->import);
    id_set together = g->ids | (other ? other->ids : 0);
    struct life *first = lives_of(w, c->ids[0]);
    for (size_t i = 0; i < c->n_ids + c->n_skips && first; i++) {
        struct life *life = lives_of(w, i < c->n_ids ? c->ids[i] : c->skips[i - c->n_ids].id);
        if (!life || !(life->is_former || (together & bit(life->id))))
            continue;
        life->named |= by;
        if (i > 0)
            lives_add_pair(w->undos->named, &w->undos->n_named,
                           (struct pair){.a = first, .b = life, .backed = by});
    }
}

static sender_set senders_of(const struct pair *list, size_t n, const struct life *a,
                             const struct life *b)
{
    sender_set all = 0;

    for (const struct pair *p = list; p < list + n; p++)
        all |= (p->a == a && p->b == b) || (p->a == b && p->b == a) ? p->backed : 0;
    return all;
}

sender_set undos_linkers(const struct world *w, const struct life *life)
{
    const struct undos *u = w->undos;
    sender_set all = w->seen.unlinks > 0 ? FIRM : 0;

    for (const struct pair *p = u->named; p < u->named + u->n_named; p++)
        all |= p->a == life || p->b == life ? p->backed : 0;
    return all;
}

static struct life *life_at(struct world *w, const struct ghost *g, uint32_t place)
{
    return lives_find(w->lives, g->held[place]);
}

/* Nothing of the person is of undone imports alone (U3). */
static void check_backing(struct world *w, const struct ghost *g, sender_set undone)
{
    const struct undos *u = w->undos;

    for (uint32_t i = 0; i < g->n_held; i++) {
        if (!(life_at(w, g, i)->named & ~undone))
            world_fail(w, "%" PRIx64 " has %s, which only undone imports have named (U3)", g->id,
                       w->ids[life_at(w, g, i)->id].text);
    }
    for (const struct ghost_edge *e = g->edges; e < g->edges + g->n_edges; e++) {
        const struct life *a = life_at(w, g, e->a), *b = life_at(w, g, e->b);
        if (e->message && !(senders_of(u->named, u->n_named, a, b) & ~undone))
            world_fail(w, "only undone imports have linked %s and %s (U3)", w->ids[a->id].text,
                       w->ids[b->id].text);
    }
}

static void check_no_data(struct world *w, const struct ghost *g, sender_set undone)
{
    for (uint32_t k = 0; k < w->plan.n_messages && g; k++) {
        if (people_owns(w, g, k) && (undone & sender_of(&w->messages[k])))
            world_fail(w, "%" PRIx64 " has m%u, which is undone (U3)", g->id, k);
    }
}

/* --- shared keys --- */

static bool is_shared(const struct world *w, const struct life *life)
{
    return !w->ids[life->id].bridges;
}

/* It may join people once an operator has linked it, or, if `pairs_join`, a message of shared keys
 * alone. */
static bool is_leaf(struct world *w, const struct ghost *g, uint32_t place, bool pairs_join)
{
    for (const struct ghost_edge *e = g->edges; e < g->edges + g->n_edges; e++) {
        if (e->a != place && e->b != place)
            continue;
        if (e->by_operator || e->is_forced ||
            (pairs_join && is_shared(w, life_at(w, g, e->a + e->b - place))))
            return false;
    }
    return is_shared(w, life_at(w, g, place));
}

/* An unlink can leave a person so, too. */
static bool needs_shared_key(struct world *w, const struct ghost *g, bool pairs_join)
{
    uint32_t *group = arena_zalloc(&w->scratch, g->n_held * sizeof *group), first = 0;

    for (uint32_t i = 0; i < g->n_held; i++)
        group[i] = i + 1;
    for (const struct ghost_edge *e = g->edges; e < g->edges + g->n_edges; e++) {
        uint32_t from = group[e->a], to = group[e->b];
        if (is_leaf(w, g, e->a, pairs_join) || is_leaf(w, g, e->b, pairs_join))
            continue;
        for (uint32_t i = 0; i < g->n_held; i++)
            group[i] = group[i] == from ? to : group[i];
    }
    for (uint32_t i = 0; i < g->n_held; i++) {
        if (is_shared(w, life_at(w, g, i)))
            continue;
        first = first ? first : group[i];
        if (group[i] != first)
            return true;
    }
    return false;
}

/* A shared key stays with one of those that have named it: with a firm one, if `cut` is firm. */
static bool has_other_link(struct world *w, const struct life *shared, sender_set cut)
{
    const struct undos *u = w->undos;
    sender_set firm = FIRM | imports_closed_at(w, w->shards[0].machine), others = 0;

    for (const struct life *o = w->lives->all; o < w->lives->all + w->lives->n; o++)
        others |= o->holder == shared->holder ? senders_of(u->named, u->n_named, o, shared) : 0;
    return is_shared(w, shared) && (cut & FIRM ? others & firm : others);
}

/* --- an undo --- */

static one_id *undone_in(struct world *w, const struct life *life)
{
    return &w->undos->undone_in[life - w->lives->all];
}

static void take_messages(struct world *w, const struct ghost *g, sender_set undone)
{
    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        struct message *m = &w->messages[k];
        struct copy *c = &w->undos->copies[k];
        if (!(undone & sender_of(m)))
            continue;
        if (c->waits_under && c->waits_under->holder == g->id)
            c->waits_under = NULL;
        if (!people_owns(w, g, k))
            continue;
        world_trace(w, "m%u is undone", k);
        w->seen.undone_events++;
        m->committed = false;
        m->was_undone = true;
        w->lives->under[k] = NULL;
        if (m->sale)
            till_take_back(w, k);
    }
}

static void take_links(struct world *w, sender_set undone)
{
    struct lives *l = w->lives;

    for (size_t i = l->n_links; i-- > 0;) {
        struct pair *p = &l->links[i];
        if (!*undone_in(w, p->a))
            continue;
        p->backed &= ~undone;
        bool is_apart = p->backed && p->a->holder != p->b->holder;
        bool is_cut =
            is_apart && (has_other_link(w, p->b, p->backed) || has_other_link(w, p->a, p->backed));
        w->seen.cut_devices += is_cut;
        /* A duplicate may have relied on edges that an unlink has since cut. */
        if (!p->backed || is_cut ||
            (is_apart && !(p->with_edge & p->backed) && w->seen.unlinks > 0))
            *p = l->links[--l->n_links];
    }
}

static void trace_edges(struct world *w, const struct ghost *g, const char *when)
{
    for (const struct ghost_edge *e = g->edges; w->trace && e < g->edges + g->n_edges; e++) {
        const struct life *a = life_at(w, g, e->a), *b = life_at(w, g, e->b);
        printf("       %s its undo, %" PRIx64 " links %s%s and %s%s%s\n", when, g->id,
               a->is_former ? "the former " : "", w->ids[a->id].text,
               b->is_former ? "the former " : "", w->ids[b->id].text,
               e->by_operator ? " by an operator" : "");
    }
}

/* `was`: the person before. Its parts are itself and the records that are new. */
static void check_parts(struct world *w, const struct ghost *was, sender_set undone)
{
    struct undo_tally t = {.links = was->undone->n_edges};

    trace_edges(w, was->undone, "before");
    for (struct life *life = w->lives->all; life < w->lives->all + w->lives->n; life++) {
        if (*undone_in(w, life) != was->id)
            continue;
        life->backed &= ~undone;
        t.identities += !life->holder;
        if (life->backed && !life->holder)
            world_fail(w, "an undo releases %s, which others have named (U4)",
                       w->ids[life->id].text);
    }
    for (const struct ghost *g = w->ghosts; g < w->ghosts + w->n_ghosts; g++) {
        if (g->state != PROFILE_LIVE || !g->is_changed ||
            *undone_in(w, life_at(w, g, 0)) != was->id)
            continue;
        t.parts[t.n_parts++] = g;
        t.links -= g->n_edges;
        trace_edges(w, g, "after");
        check_backing(w, g, undone);
    }
    for (size_t i = 0; i < t.n_parts; i++) {
        if (needs_shared_key(w, t.parts[i], true) && !needs_shared_key(w, was->undone, false))
            world_fail(w, "only a shared key holds %" PRIx64 " together (U3)", t.parts[i]->id);
    }
    w->seen.emptied += t.n_parts == 0;
    w->seen.parted += t.n_parts > 1;
    w->seen.released += t.identities;
    w->newcomers += t.n_parts > 1 ? t.n_parts - 1 : 0; /* others may go in the same step */
    drill_on_undone(w, was, &t);
}

static void finish_undos(struct world *w, uint32_t shard)
{
    struct undos *u = w->undos;
    sender_set undone = undone_at(w, shard);

    take_links(w, undone);
    for (size_t i = 0; i < u->n_spares && !w->failed; i++)
        count_spare(w, shard, &u->spares[i]);
    drill_on_spares(w, u->n_spares);
    u->n_spares = 0;
    for (const struct ghost *g = w->ghosts; g < w->ghosts + w->n_ghosts && !w->failed; g++) {
        if (g->undone)
            check_parts(w, g, undone);
    }
    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        if (u->copies[k].waits_under && *undone_in(w, u->copies[k].waits_under))
            check_duplicate(w, k, undone);
    }
}

static void begin_undos(struct world *w, uint32_t shard)
{
    for (const struct life *life = w->lives->all; life < w->lives->all + w->lives->n; life++) {
        const struct ghost *g = ghost_find(w, life->holder);
        *undone_in(w, life) = g && g->undone ? g->id : 0;
    }
    for (const struct ghost *g = w->ghosts; g < w->ghosts + w->n_ghosts; g++) {
        if (g->undone)
            take_messages(w, g, undone_at(w, shard));
    }
}

/* --- after each command --- */

static void check_opening(struct world *w, const struct message *m, const struct ghost *g)
{
    for (uint32_t k = 0; k < w->plan.n_messages && m->is_opening; k++) {
        if (&w->messages[k] != m && w->messages[k].is_opening && people_owns(w, g, k))
            world_fail(w, "%" PRIx64 " gets a second opening balance (U2)", g->id);
    }
}

/* An undo takes back the refusals of its own spends, but not those of their copies. */
static void follow_spend(struct world *w, const struct command *c, const struct reply *r)
{
    const struct message *m =
        c->type == COMMAND_APPLY && c->facts.len && !wishes_is_withdrawal(c->facts)
            ? ghost_message_of(w, c)
            : NULL;

    if (!m || m->sale)
        return;
    const struct life **short_under = &w->undos->copies[m - w->messages].short_under;
    const struct life *life = w->lives->now[m->ids[0]];
    if (r->status == REPLY_SHORT && r->profile)
        *short_under = life;
    if (r->status == REPLY_OK && *short_under == life &&
        !(imports_undone_at(w, w->shards[0].machine) & sender_of(m)))
        world_fail(w, "m%td was refused its points, and takes them later (27)", m - w->messages);
}

/* A discarded profile knew only the ids of a barrier, which would not have kept its copies. */
static void follow_discard(struct world *w, const struct command *c, const struct reply *r)
{
    if (c->type != COMMAND_APPLY || r->status != REPLY_REFUSED || r->reason != REFUSAL_ERASED ||
        !r->other)
        return;
    for (struct copy *k = w->undos->copies; k < w->undos->copies + w->plan.n_messages; k++) {
        if (k->waits_under && k->waits_under->holder == r->other)
            k->waits_under = NULL;
    }
}

void undos_before_holders(struct world *w, uint32_t shard, const struct message *m,
                          const struct command *c, const struct reply *r)
{
    id_set ids = 0;

    if (!w->undos)
        return;
    if (c->type == COMMAND_IMPORT_STEP)
        begin_undos(w, shard);
    if (command_is(c->type, COMMAND_IS_LINKING) && c->type != COMMAND_ABSORB) {
        for (size_t i = 0; i < c->n_ids; i++)
            ids |= bit(lives_id_of(w, c->ids[i]));
        check_sender(w, c, ids);
    }
    note_named(w, c, r);
    follow_spend(w, c, r);
    follow_discard(w, c, r);
    relinks_note(w, shard, m, c, r);
    if (m && r->status == REPLY_DUP) {
        note_duplicate(w, shard, m);
    } else if (m) {
        note_counted(w, m, ghost_find(w, r->profile));
        check_opening(w, m, ghost_find(w, r->profile));
    }
}

static void spread_ids(struct world *w, const struct ghost *g, bool is_erased)
{
    for (struct copy *c = w->undos->copies; c < w->undos->copies + w->plan.n_messages; c++) {
        /* The barrier of a spare's freed identity gives its id to the next holder. */
        if (c->waits_under && c->waits_under->is_former)
            c->may_know |= g->ids & bit(c->waits_under->id);
        if (!(c->may_know & g->ever))
            continue;
        c->may_know |= g->ever;
        c->is_remembered = c->is_remembered || is_erased;
    }
}

/* It has met a LIVE person, or made one MERGING. */
static bool builds_on(const struct ghost *g, const struct command *c, const struct reply *r)
{
    if (c->type == COMMAND_APPLY && r->status == REPLY_OK && g->id == r->profile)
        return true;
    return g->is_changed && c->type != COMMAND_ABORT && c->type != COMMAND_EXPIRE;
}

void undos_after_holders(struct world *w, uint32_t shard, const struct command *c,
                         const struct reply *r)
{
    if (!w->undos)
        return;
    sender_set undone = undone_at(w, shard);
    const struct ghost *loser = c->type == COMMAND_ABSORB ? ghost_find(w, c->other) : NULL;

    if (c->type == COMMAND_IMPORT_STEP)
        finish_undos(w, shard);
    for (const struct ghost *g = w->ghosts; g < w->ghosts + w->n_ghosts; g++) {
        if (g->is_changed)
            spread_ids(w, g, c->type == COMMAND_ERASE);
        if (undone && builds_on(g, c, r))
            check_no_data(w, g, undone);
    }
    for (uint32_t k = 0; k < w->plan.n_messages && loser && r->status == REPLY_STALE; k++)
        w->seen.stale_absorbs += people_owns(w, loser, k) && (undone & sender_of(&w->messages[k]));
    for (uint32_t i = 1; i < IMPORTS_MAX && c->type == COMMAND_IMPORT_UNDO; i++) {
        if ((undone >> i & 1) && !w->imports[i].decided_at) {
            w->imports[i].decided_at = w->commands;
            if (w->plan.steps_lag && !w->healed && i == 1)
                operator_add_changes(w);
            w->seen.undos++;
            w->seen.second_undos += w->imports[i].after != 0;
        }
    }
}

/* --- at rest --- */

void undos_forget(struct world *w, uint32_t message)
{
    if (!w->undos->copies[message].is_remembered)
        w->undos->copies[message] = (struct copy){0};
    w->lives->knows[message] = w->lives->inherited[message] = 0;
}

void undos_check_at_rest(struct world *w)
{
    if (!w->undos)
        return;
    sender_set undone = undone_at(w, 0);

    for (const struct ghost *g = w->ghosts; g < w->ghosts + w->n_ghosts; g++) {
        if (!ghost_is_person(w, g))
            continue;
        check_no_data(w, g, undone);
        check_backing(w, g, undone);
    }
    for (uint32_t k = 0; k < w->plan.n_messages; k++)
        check_duplicate(w, k, undone);
    relinks_check(w, undone);
}

static bool has_trace(struct machine *m, one_id person)
{
    struct profile p;
    struct fragment f;

    if (!profile_load(m, person, &p))
        abort();
    overflow_fetch_all(m, &p.rec);
    bool has = p.rec.imports.len > 0;
    for (const struct record_id *id = p.rec.ids; id < p.rec.ids + p.rec.n_ids; id++)
        has |= id->marks.len > 0 || (fragment_get(m, id->handle, &f) && fragment_has_imports(&f));
    for (const struct record_edge *e = p.rec.edges; e < p.rec.edges + p.rec.n_edges; e++)
        has |= e->by.import != 0 || e->by.later.len > 0;
    return has;
}

static bool on_queue(void *w, struct bytes key, struct bytes value)
{
    (void)key, (void)value;
    world_fail(w, "a decided import still has a queue (U8)");
    return false;
}

void undos_check_no_trace(struct world *w)
{
    if (!w->undos)
        return;
    for (const struct ghost *g = w->ghosts; g < w->ghosts + w->n_ghosts; g++) {
        if (ghost_is_person(w, g) && has_trace(w->shards[g->shard].machine, g->id))
            world_fail(w, "%" PRIx64 " has a trace of a decided import (U8)", g->id);
    }
    for (uint32_t s = 0; s < w->n_shards; s++)
        store_scan(w->shards[s].store, bytes_of_str("U"), on_queue, w);
    w->seen.closed += (uint64_t)__builtin_popcount(imports_closed_at(w, w->shards[0].machine));
}
