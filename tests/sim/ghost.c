/* The shadow of all profiles. It reads the machine's raw records, so the checks need not trust the
 * machine's own answers. */
#include "imports.h"
#include "wishes.h"

#include <machine_probes.h>
#include <base/hash.h>
#include <marks.h>

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct ghost *ghost_find(struct world *w, one_id p)
{
    for (size_t i = 0; i < w->n_ghosts; i++) {
        if (w->ghosts[i].id == p)
            return &w->ghosts[i];
    }
    return NULL;
}

static struct ghost *ghost_get(struct world *w, one_id p, uint32_t shard)
{
    struct ghost *g = ghost_find(w, p);

    if (g)
        return g;
    if (w->n_ghosts == w->cap_ghosts) {
        w->cap_ghosts = w->cap_ghosts ? 2 * w->cap_ghosts : 64;
        w->ghosts = realloc(w->ghosts, w->cap_ghosts * sizeof *w->ghosts);
        assert(w->ghosts);
    }
    g = &w->ghosts[w->n_ghosts++];
    *g = (struct ghost){.id = p, .shard = (uint16_t)shard};
    return g;
}

static void ghost_clear(struct ghost *g)
{
    free(g->absorbed);
    g->absorbed = NULL;
    g->n_absorbed = 0;
}

void ghost_close(struct world *w)
{
    for (size_t i = 0; i < w->n_ghosts; i++)
        ghost_clear(&w->ghosts[i]);
    free(w->ghosts);
}

static bool has_absorbed(const struct ghost *g, one_id loser)
{
    for (size_t i = 0; i < g->n_absorbed; i++) {
        if (g->absorbed[i] == loser)
            return true;
    }
    return false;
}

bool ghost_is_effective(struct world *w, const struct ghost *g)
{
    const struct ghost *target;

    if (!g->exists || g->state > PROFILE_MERGING)
        return false;
    if (g->state == PROFILE_LIVE)
        return true;
    target = ghost_find(w, g->target);
    return !(target && target->exists && has_absorbed(target, g->id));
}

bool ghost_is_person(struct world *w, const struct ghost *g)
{
    return !g->born_merging && ghost_is_effective(w, g);
}

/* --- how a profile may change --- */

static void check_ids_rise(struct world *w, const struct ghost *now)
{
    for (uint32_t i = 0; i < w->plan.n_ids; i++) {
        uint32_t most = 0;
        bool held = false;
        if (!(now->ids >> i & 1))
            continue;
        for (size_t k = 0; k < w->n_ghosts; k++) {
            const struct ghost *g = &w->ghosts[k];
            if (g->id == now->id || !(g->ids >> i & 1))
                continue;
            held = true;
            most = g->version[i] > most ? g->version[i] : most;
        }
        if (held && now->version[i] <= most)
            world_fail(w, "%" PRIx64 " takes %s at version %u, which was at %u (7)", now->id,
                       w->ids[i].text, now->version[i], most);
    }
}

/* Only the relinks of an undo name one. */
static bool holds_former(const struct ghost *g, const struct command *c)
{
    for (size_t i = 0; i < g->n_held && c->n_ids > 0 && c->ids[0].ns == NAMESPACE_FORMER; i++) {
        if (g->held[i] == identity_digest(c->ids[0]))
            return true;
    }
    return false;
}

static void check_absorption(struct world *w, const struct ghost *now, const struct command *c)
{
    const struct ghost *loser = ghost_find(w, c->other);
    uint32_t a = c->n_ids ? world_id_of(w, c->ids[0]) : IDS_MAX;

    w->seen.merges++;
    if (!loser || !loser->exists || loser->state != PROFILE_MERGING || loser->epoch != c->epoch ||
        loser->target != now->id)
        world_fail(w, "%" PRIx64 " absorbs %" PRIx64 ", which is not merging at epoch %u (3)",
                   now->id, c->other, c->epoch);
    else if (a == IDS_MAX ? !holds_former(now, c) : !(now->ids >> a & 1))
        world_fail(w, "%" PRIx64 " absorbs without its evidence (3)", now->id);
    else if ((now->ids & loser->ids) != loser->ids)
        world_fail(w, "%" PRIx64 " absorbs %" PRIx64 " in part", now->id, c->other);
}

static void check_freeze(struct world *w, const struct ghost *now, const struct command *c)
{
    if (now->target >= now->id)
        world_fail(w, "%" PRIx64 " merges into a younger profile (5)", now->id);
    for (size_t i = 0; i < c->n_ids && c->type == COMMAND_FREEZE && !c->mandate; i++) {
        uint32_t id = world_id_of(w, c->ids[i]);
        if (id == IDS_MAX ? w->seen.undos == 0 : !w->ids[id].bridges)
            world_fail(w, "a shared key is the evidence of a merge");
    }
    w->seen.claims += c->type == COMMAND_CLAIM;
}

static bool move_is_allowed(uint8_t from, uint8_t to, enum command_type by)
{
    switch ((int)by) {
    case COMMAND_APPLY: /* a merge inside the shard, or a profile that is discarded */
        return from == PROFILE_LIVE && (to == PROFILE_REDIRECT || to == PROFILE_ERASING);
    case COMMAND_FREEZE:
        return from == PROFILE_LIVE && to == PROFILE_MERGING;
    case COMMAND_DONE:
        return (from == PROFILE_MERGING && to == PROFILE_REDIRECT) ||
               (from == PROFILE_ERASING && to == PROFILE_ERASED);
    case COMMAND_ABORT:
        return from == PROFILE_MERGING && to == PROFILE_LIVE;
    case COMMAND_IMPORT_STEP:
        return from == PROFILE_LIVE && to == PROFILE_ERASED;
    case COMMAND_ERASE:
        return from == PROFILE_LIVE && to == PROFILE_ERASING;
    default:
        return false;
    }
}

static bool may_part(const struct world *w, const struct command *c)
{
    return c->type == COMMAND_UNLINK || c->type == COMMAND_FREE || c->type == COMMAND_IMPORT_STEP ||
           (c->type == COMMAND_APPLY && w->plan.keeps_newest);
}

static void check_change(struct world *w, const struct ghost *was, const struct ghost *now,
                         const struct command *c)
{
    if (was->exists && was->state != now->state &&
        !move_is_allowed(was->state, now->state, c->type))
        world_fail(w, "%" PRIx64 " goes from state %d to %d by a command of type %d (9)", now->id,
                   (int)was->state, (int)now->state, (int)c->type);
    if (was->state == PROFILE_LIVE && now->state == PROFILE_ERASED && now->n_held > 0)
        world_fail(w, "an undo ends %" PRIx64 ", which has identities (9)", now->id);
    if (was->dropped)
        world_fail(w, "%" PRIx64 " comes back after it was dropped (9)", now->id);
    if (now->epoch < was->epoch)
        world_fail(w, "the epoch of %" PRIx64 " falls", now->id);
    if (now->n_absorbed < was->n_absorbed)
        world_fail(w, "%" PRIx64 " forgets what it absorbed", now->id);
    if (c->type == COMMAND_ABSORB && now->id == c->profile && now->n_absorbed > was->n_absorbed)
        check_absorption(w, now, c);
    if (was->state != PROFILE_MERGING && now->state == PROFILE_MERGING)
        check_freeze(w, now, c);
    if (now->state == PROFILE_LIVE && (now->ids & ~was->ids))
        check_ids_rise(w, now);
    if (was->exists && (was->ids & ~now->ids) && !may_part(w, c))
        world_fail(w, "%" PRIx64 " lost an identity", now->id);
}

/* A record may be dropped when nothing leads to it: no index entry is at or below its versions, and
 * no profile that it absorbed is still merging (12). */
static void check_dropped(struct world *w, const struct ghost *was, const struct command *c)
{
    bool forgotten = (c->type == COMMAND_DONE || c->type == COMMAND_ABORT) && was->born_merging &&
                     was->state == PROFILE_MERGING;
    bool freed = c->type == COMMAND_DONE && was->state == PROFILE_ERASING;

    if (!forgotten && !freed && !(c->type == COMMAND_DROP && was->state == PROFILE_REDIRECT))
        world_fail(w, "%" PRIx64 " vanishes in state %d by a command of type %d", was->id,
                   (int)was->state, (int)c->type);
    for (uint32_t i = 0; i < w->plan.n_ids; i++) {
        if ((was->ids >> i & 1) && w->index[i].exists && w->index[i].version <= was->version[i])
            world_fail(w, "%" PRIx64 " is dropped while the index of %s leads to it (12)", was->id,
                       w->ids[i].text);
    }
    for (size_t i = 0; i < was->n_absorbed; i++) {
        const struct ghost *l = ghost_find(w, was->absorbed[i]);
        if (l && l->exists && l->state == PROFILE_MERGING)
            world_fail(w, "%" PRIx64 " is dropped while a loser of it is merging (12)", was->id);
    }
}

/* --- refreshing the shadow --- */

struct refreshing {
    struct world *w;
    uint32_t shard;
    const struct command *command;
};

static uint32_t strongest_of(const struct world *w, const struct record *r, id_set among)
{
    for (size_t n = 0; n < 4 && r->n_ids <= RECORD_IDS; n++) {
        for (size_t i = 0; i < r->n_ids; i++) {
            uint32_t id = world_id_of(w, r->ids[i].id);
            if ((w->of_namespace[n] & among) >> id & 1)
                return id;
        }
    }
    return IDS_MAX;
}

static void load_graph(struct world *w, struct ghost *g, const struct record *r)
{
    uint8_t room[IDENTITY_DIGEST_SIZE];

    g->is_changed = true;
    g->n_held = r->n_ids;
    g->held = world_alloc(w, r->n_ids * sizeof *g->held);
    for (size_t i = 0; i < r->n_ids; i++)
        g->held[i] = identity_digest(r->ids[i].id);
    g->n_edges = r->n_edges;
    g->edges = world_alloc(w, r->n_edges * sizeof *g->edges);
    for (size_t i = 0; i < r->n_edges; i++) {
        const struct record_edge *e = &r->edges[i];
        g->edges[i] = (struct ghost_edge){
            e->a, e->b, e->by.message_id.len ? hash64(e->by.message_id) : 0,
            e->by.mandate != MANDATE_EVENT, marks_best_evidence(e).mandate == MANDATE_FORCE};
    }
    for (size_t i = 0; i < r->n_moved; i++) {
        uint32_t id = world_id_of(w, identity_of_digest(r->moved[i].digest, room));
        if (id == IDS_MAX || r->moved[i].is_earlier)
            continue;
        g->moved_to[id] = r->moved[i].to;
    }
    g->strongest = strongest_of(w, r, ~(id_set)0);
}

/* A witness is firm if the person has such an identity. A tombstone has no marks to tell that by.
 */
static void prefer_firm_witness(struct world *w, struct ghost *g, const struct record *r)
{
    bool has_marks = false, has_firm = false;
    id_set firm = 0;

    for (size_t i = 0; i < r->n_ids; i++) {
        uint32_t id = world_id_of(w, r->ids[i].id);
        has_marks |= r->ids[i].marks.len > 0;
        has_firm |= r->ids[i].marks.len == 0;
        firm |= r->ids[i].marks.len == 0 && id < IDS_MAX ? UINT64_C(1) << id : 0;
    }
    if (has_marks && has_firm)
        g->strongest = strongest_of(w, r, firm);
    if (r->state == PROFILE_REDIRECT && r->n_ids > 0 && r->n_ids <= RECORD_IDS)
        g->strongest = world_id_of(w, r->ids[0].id);
}

static void load(struct world *w, struct ghost *g, const struct record *r)
{
    g->exists = true;
    g->state = r->state;
    g->epoch = r->epoch;
    g->gate = r->gate;
    g->target = r->target;
    g->born_merging = r->born_merging;
    g->ids = 0;
    for (size_t i = 0; i < r->n_ids; i++) {
        uint32_t id = world_id_of(w, r->ids[i].id);
        if (id == IDS_MAX) {
            if (!w->plan.changes_people && !w->is_census) /* else it is a former one */
                world_fail(w, "%" PRIx64 " holds an identity from nowhere", g->id);
            continue;
        }
        g->ids |= UINT64_C(1) << id;
        g->version[id] = r->ids[i].version;
    }
    g->ever |= g->ids;
    g->n_absorbed = r->n_absorbed;
    g->absorbed = malloc((r->n_absorbed + 1) * sizeof *g->absorbed);
    assert(g->absorbed);
    for (size_t i = 0; i < r->n_absorbed; i++)
        g->absorbed[i] = r->absorbed[i];
}

/* Of a step, only an undo raises the epoch. */
static void follow_imports(struct world *w, struct ghost *g, const struct ghost *was,
                           const struct command *c)
{
    if (c->type == COMMAND_IMPORT_STEP && was->exists && g->epoch > was->epoch)
        g->undone = memcpy(world_alloc(w, sizeof *was), was, sizeof *was);
    if (was->state != PROFILE_MERGING && g->state == PROFILE_MERGING)
        g->import = c->import;
}

static bool refresh_one(void *ctx, struct bytes key, struct bytes value)
{
    struct refreshing *f = ctx;
    struct world *w = f->w;
    struct reader k = reader_of(key);
    struct record r;
    struct ghost *g, was;
    uint64_t hash = hash64(value);

    reader_u8(&k);
    if (key.len > 1 + 8) /* a view */
        return true;
    one_id id = reader_be64(&k);
    if (w->shard_of_slot[slot_of_one_id(id)] != f->shard)
        return true;
    g = ghost_get(w, id, f->shard);
    g->seen = w->pass;
    if (g->exists && g->row_hash == hash)
        return true;
    was = *g;
    g->absorbed = NULL;
    g->row_hash = hash;
    if (record_decode(value, &w->scratch, &r)) {
        overflow_fetch_all(w->shards[f->shard].machine, &r);
        load(w, g, &r);
        if (w->plan.changes_people)
            load_graph(w, g, &r);
        if (w->undos && f->command) {
            prefer_firm_witness(w, g, &r);
            follow_imports(w, g, &was, f->command);
        }
        if (f->command)
            check_change(w, &was, g, f->command);
    } else {
        world_fail(w, "the record of %" PRIx64 " does not decode", g->id);
    }
    ghost_clear(&was);
    return !w->failed;
}

/* An unused claim leaves no trace: its identity counts as new. */
static bool is_given_back(struct world *w, const struct ghost_entry *e, const struct command *c)
{
    const struct ghost *g = ghost_find(w, e->profile);

    return c->type == COMMAND_ABORT && c->profile == e->profile && g && g->born_merging;
}

static void refresh_index(struct world *w, uint32_t shard, const struct command *c)
{
    for (uint32_t i = 0; i < w->plan.n_ids; i++) {
        struct ghost_entry *e = &w->index[i], now = {0};
        if (w->shard_of_slot[w->ids[i].slot] != shard)
            continue;
        now.exists =
            machine_index_entry(w->shards[shard].machine, w->ids[i].id, &now.profile, &now.version);
        if (e->exists && (now.exists ? now.version < e->version
                                     : !is_given_back(w, e, c) && !people_is_ending(w, i)))
            world_fail(w, "the index version of %s falls (7)", w->ids[i].text);
        *e = now;
    }
}

void ghost_load_all(struct world *w)
{
    while (w->n_ghosts > 0)
        ghost_clear(&w->ghosts[--w->n_ghosts]);
    memset(w->index, 0, sizeof w->index);
    for (uint32_t s = 0; s < w->n_shards; s++) {
        refresh_index(w, s, NULL);
        store_scan(w->shards[s].store, bytes_of_str("P"), refresh_one,
                   &(struct refreshing){w, s, NULL});
    }
}

static id_set ids_of(const struct message *m)
{
    id_set all = 0;

    for (uint32_t i = 0; i < m->n_ids; i++)
        all |= UINT64_C(1) << m->ids[i];
    return all;
}

/* The versions of a record have its key as their message id, so a sale is known by its tag. So are
 * the copies that imports bring. */
static bool is_of(const struct world *w, const struct command *c, const struct message *m)
{
    if (c->import != w->imports[m->import].id || !imports_may_send(w, m))
        return false;
    if (m->withdraws || wishes_is_withdrawal(c->facts))
        return client_has_tag(m, c->facts);
    if (w->undos && m->mandate && c->facts.len > 0) /* an event with the link's id */
        return false;
    if (m->sale || (w->undos && !m->mandate))
        return client_has_tag(m, c->facts);
    return bytes_equal(c->message_id, bytes_of_str(m->text));
}

/* The command's message. Copies have the same message id but other identities. */
struct message *ghost_message_of(struct world *w, const struct command *c)
{
    struct message *like = NULL;
    id_set ids = 0;

    for (size_t i = 0; i < c->n_ids; i++)
        ids |= UINT64_C(1) << world_id_of(w, c->ids[i]);
    for (size_t i = 0; i < c->n_skips; i++)
        ids |= UINT64_C(1) << world_id_of(w, c->skips[i].id);
    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        struct message *m = &w->messages[k];
        if (!is_of(w, c, m) || (ids & ~ids_of(m)))
            continue;
        if (ids == ids_of(m))
            return m;
        like = m; /* a mutation leaves some out */
    }
    if (!like)
        world_fail(w, "an event that nobody sent is applied");
    return like;
}

static void note_event(struct world *w, const struct command *c, const struct reply *r)
{
    struct message *m;
    id_set refused = 0;

    w->seen.gotos += r->status == REPLY_GOTO;
    w->seen.dups += r->status == REPLY_DUP;
    if ((r->status != REPLY_OK && r->status != REPLY_DUP) || !(m = ghost_message_of(w, c)))
        return;
    if (r->status == REPLY_OK && (m->committed || m->is_twin)) {
        world_fail(w, "a message is applied twice (2)");
        return;
    }
    m->committed = m->committed || r->status == REPLY_OK;
    m->profile = r->profile;
    for (size_t i = 0; i < r->n_refused; i++) {
        uint32_t id = world_id_of(w, r->refused[i].id);
        refused |= id < IDS_MAX ? UINT64_C(1) << id : 0;
        if (r->refused[i].reason == REFUSAL_LIMIT && id < IDS_MAX)
            m->apart |= UINT64_C(1) << id;
        w->seen.refused++;
    }
    m->limits = check_limits_now(w);
    m->joined |= ids_of(m) & ~refused;
    if (!m->linked)
        m->linked = m->joined;
}

static void note_merge(struct world *w, const struct command *c, const struct reply *r)
{
    if (r->status == REPLY_ABSORBED && !w->undos)
        w->evidence[world_id_of(w, c->ids[0])] |= UINT64_C(1) << world_id_of(w, c->ids[1]);
}

/* A copy of a settled message links inside the shard before it answers MISSING. No client waits for
 * it, so it may never reach DUP. */
static void note_late_copy(struct world *w, const struct command *c, const struct reply *r)
{
    const struct message *m = ghost_message_of(w, c);
    const struct ghost *g = ghost_find(w, r->profile);

    if (m && m->linked && g)
        w->evidence[m->ids[0]] |= ids_of(m) & g->ids;
}

/* Another message with this id that counts for the person, or MESSAGES_MAX. */
static uint32_t copy_in(const struct world *w, const struct message *m, const struct ghost *g)
{
    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        const struct message *o = &w->messages[k];
        if (o != m && o->committed && strcmp(o->text, m->text) == 0 && (g->ids >> o->ids[0] & 1))
            return k;
    }
    return MESSAGES_MAX;
}

/* When an event is answered, all identities that it links are in one profile (4), and it counts
 * there once (2). */
static void check_event(struct world *w, const struct command *c, const struct reply *r)
{
    const struct ghost *g = ghost_find(w, r->profile);
    struct message *m;

    if ((r->status != REPLY_OK && r->status != REPLY_DUP) || !(m = ghost_message_of(w, c)))
        return;
    if (!g || !g->exists || (g->ids & m->linked) != m->linked ||
        (r->status == REPLY_OK && g->state != PROFILE_LIVE)) {
        world_fail(w, "m%u is applied, but some of its identities are not in %" PRIx64 " (4)",
                   (unsigned)(m - w->messages), r->profile);
        return;
    }
    uint32_t copy = copy_in(w, m, g);
    if (r->status == REPLY_OK && copy < MESSAGES_MAX)
        world_fail(w, "m%u counts for the same person as m%u (2)", (unsigned)(m - w->messages),
                   copy);
    if (m->committed || m->is_twin || r->status == REPLY_OK)
        return;
    if (copy == MESSAGES_MAX)
        world_fail(w, "m%u is a duplicate without an original (2)", (unsigned)(m - w->messages));
    m->is_twin = true;
    m->twin = copy;
    w->seen.twins++;
}

void ghost_refresh(struct world *w, uint32_t shard, const struct command *c, const struct reply *r)
{
    struct refreshing f = {w, shard, c};
    bool is_plain_event = c->type == COMMAND_APPLY && !w->plan.changes_people;

    if (is_plain_event)
        note_event(w, c, r);
    else if (c->type == COMMAND_ABSORB)
        note_merge(w, c, r);
    w->pass++;
    for (size_t i = 0; i < w->n_ghosts && w->undos; i++)
        w->ghosts[i].undone = NULL;
    refresh_index(w, shard, c);
    store_scan(w->shards[shard].store, bytes_of_str("P"), refresh_one, &f);
    for (size_t i = 0; i < w->n_ghosts && !w->failed; i++) {
        struct ghost *g = &w->ghosts[i];
        if (g->shard != shard || !g->exists || g->seen == w->pass)
            continue;
        check_dropped(w, g, c);
        g->exists = false;
        g->dropped = true;
        if (c->type == COMMAND_ABORT)
            g->ids = 0;
    }
    if (is_plain_event && !w->failed && r->status == REPLY_MISSING)
        note_late_copy(w, c, r);
    if (is_plain_event && !w->failed)
        check_event(w, c, r);
    if (w->plan.changes_people && !w->failed)
        people_note(w, shard, c, r);
}
