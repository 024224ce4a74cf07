/* A model of unlinks, frees, erases and spends, driven by the committed commands. Numbers in
 * brackets are the invariants of docs/internals/protocol.md. */
#include "guides.h"
#include "imports.h"
#include "lives.h"
#include "undos.h"
#include "wishes.h"

#include <base/hash.h>
#include <erase.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { PHONE = 1 };

void people_open(struct world *w)
{
    w->lives = world_alloc(w, sizeof *w->lives);
}

struct life *lives_find(struct lives *l, uint64_t digest)
{
    for (size_t i = l->n; i-- > 0;) {
        if (l->all[i].digest == digest)
            return &l->all[i];
    }
    return NULL;
}

struct life *lives_of(struct world *w, struct identity id)
{
    return id.ns == NAMESPACE_FORMER ? lives_find(w->lives, identity_digest(id))
                                     : w->lives->now[world_id_of(w, id)];
}

uint32_t lives_id_of(struct world *w, struct identity id)
{
    return id.ns == NAMESPACE_FORMER ? lives_of(w, id)->id : world_id_of(w, id);
}

/* --- questions --- */

bool people_keeps(const struct world *w, uint32_t message)
{
    return w->messages[message].committed && !w->messages[message].mandate &&
           !(w->lives && w->lives->under[message]->erased_with);
}

bool people_owns(const struct world *w, const struct ghost *g, uint32_t message)
{
    const struct message *m = &w->messages[message];

    return m->committed && !m->mandate &&
           (w->lives ? w->lives->under[message]->holder == g->id : (g->ids & bit(m->ids[0])) != 0);
}

bool people_is_freed(const struct world *w, uint32_t message)
{
    return w->lives && w->lives->under[message]->is_former;
}

uint64_t people_owner_of(const struct world *w, uint32_t message)
{
    return w->lives->under[message]->digest;
}

bool people_is_erased(const struct world *w, one_id person)
{
    for (size_t i = 0; i < w->lives->n; i++) {
        if (w->lives->all[i].erased_with == person)
            return true;
    }
    return false;
}

one_id people_erased_with(const struct world *w, uint32_t message)
{
    return w->lives->under[message] ? w->lives->under[message]->erased_with : 0;
}

bool people_names_erased(const struct world *w, const struct message *m)
{
    for (size_t i = 0; i < w->lives->n; i++) {
        if (w->lives->all[i].erased_with && (lives_named_by(m) & bit(w->lives->all[i].id)))
            return true;
    }
    return false;
}

bool people_is_ending(const struct world *w, uint32_t id)
{
    for (size_t i = 0; w->is_census && i < w->n_ghosts; i++) {
        if (w->ghosts[i].state == PROFILE_ERASING && (w->ghosts[i].ids & bit(id)))
            return true;
    }
    return w->lives && (w->lives->ending & bit(id));
}

const struct ghost *people_of_identity(struct world *w, uint32_t id)
{
    return w->lives->now[id] ? ghost_find(w, w->lives->now[id]->holder) : NULL;
}

/* A witness is a digest, which does not tell the lives of its identity apart. */
static bool is_last_life(const struct lives *l, const struct life *life)
{
    for (const struct life *later = life + 1; later < l->all + l->n; later++) {
        if (later->id == life->id)
            return false;
    }
    return true;
}

const struct ghost *people_of_one_id(struct world *w, one_id p, bool *is_known)
{
    const struct ghost *g = ghost_find(w, p);

    if (!g || g->state >= PROFILE_ERASING)
        return NULL;
    if (ghost_is_person(w, g))
        return g;
    const struct life *witness = w->lives->witness[g - w->ghosts];
    *is_known =
        witness && !witness->is_former && !witness->is_released && is_last_life(w->lives, witness);
    for (size_t i = 0; i < w->n_ghosts && *is_known; i++) { /* a tombstone on its way has gone */
        const struct ghost *t = &w->ghosts[i];
        *is_known = !(t->dropped && t->state == PROFILE_REDIRECT && !t->born_merging &&
                      ((t->ids & bit(witness->id)) || t->moved_to[witness->id]));
    }
    return witness ? ghost_find(w, witness->holder) : NULL;
}

id_set lives_named_by(const struct message *m)
{
    id_set all = 0;

    for (uint32_t i = 0; i < m->n_ids; i++)
        all |= bit(m->ids[i]);
    return all;
}

void lives_add_pair(struct pair *list, size_t *n, struct pair pair)
{
    for (size_t i = 0; i < *n; i++) {
        if (list[i].a != pair.a || list[i].b != pair.b)
            continue;
        list[i].backed |= pair.backed;
        list[i].with_edge |= pair.with_edge;
        return;
    }
    if (*n == PAIRS_MAX)
        abort();
    list[(*n)++] = pair;
}

/* --- lives begin and end --- */

static void copy_knowledge(const struct world *w, uint32_t id, const id_set *from, id_set *to)
{
    for (uint32_t k = 0; k < w->plan.n_messages; k++)
        to[k] = (to[k] & ~bit(id)) | (from[k] & bit(id));
}

/* 0: the command is not for a record. */
static uint32_t key_of(const struct world *w, const struct command *c)
{
    for (const struct message *m = w->messages; m < w->messages + w->plan.n_messages; m++) {
        if (m->key[0] && bytes_equal(c->message_id, bytes_of_str(m->key)))
            return m->sale->key;
    }
    return 0;
}

static void begin_life(struct world *w, uint32_t id, const struct command *c)
{
    struct lives *l = w->lives;

    if (l->n == LIVES_MAX || w->n_ghosts > GHOSTS_MAX)
        abort();
    if (c->ts <= l->barred_until[id] && c->mandate != MANDATE_FORCE)
        world_fail(w, "an old event brings %s back (10)", w->ids[id].text);
    if (c->is_relink && (l->erased & bit(id)))
        world_fail(w, "a relink brings %s back (10)", w->ids[id].text);
    if (l->barred_keys[id] >> key_of(w, c) & 1)
        world_fail(w, "a version of an erased record brings %s back (10)", w->ids[id].text);
    if (l->erased & bit(id))
        wishes_on_rebirth(w, c);
    l->barred_keys[id] = 0;
    if (l->barred_until[id] == INT64_MAX) /* the forced link ends it */
        l->barred_until[id] = 0;
    w->seen.rebirths += (l->erased & bit(id)) != 0;
    l->erased &= ~bit(id);
    copy_knowledge(w, id, l->knows, l->inherited);
    l->now[id] = &l->all[l->n++];
    *l->now[id] = (struct life){.id = id, .digest = w->ids[id].digest};
}

static void follow_index(struct world *w, const struct command *c)
{
    struct lives *l = w->lives;

    for (uint32_t id = 0; id < w->plan.n_ids; id++) {
        if (!w->index[id].exists) {
            l->ending &= ~bit(id);
            l->now[id] = NULL;
        } else if (!l->now[id] && !(l->ending & bit(id))) {
            begin_life(w, id, c);
        }
    }
}

/* The identity's barrier keeps the message ids of earlier lives, but gets none from this life. */
static void forget_life(struct world *w, const struct life *life)
{
    copy_knowledge(w, life->id, w->lives->inherited, w->lives->knows);
}

/* A limit frees without message ids unless an event or a link has counted under the identity. */
static void displace(struct world *w, const struct life *life)
{
    w->seen.displaced++;
    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        if (w->lives->under[k] == life)
            return;
    }
    forget_life(w, life);
}

static void free_life(struct world *w, struct life *life, const struct ghost *g,
                      const struct command *c)
{
    struct lives *l = w->lives;

    life->digest =
        identity_digest(former_of(w->shards[g->shard].machine, w->ids[life->id].id, g->id));
    life->is_former = true;
    if (c->type != COMMAND_FREE) {
        displace(w, life);
        return;
    }
    w->seen.frees++;
    lives_add_pair(l->apart, &l->n_apart,
                   (struct pair){.a = life, .freed = life->id, .since = w->commands});
}

static void erase_life(struct world *w, struct life *life, const struct ghost *g,
                       const struct command *c)
{
    struct lives *l = w->lives;

    life->erased_with = g->id;
    if (life->is_former)
        return;
    l->erased |= bit(life->id);
    l->barred_keys[life->id] = w->plan.has_sales ? till_keys(w, g) : 0;
    l->barred_until[life->id] = c->forever ? INT64_MAX : machine_clock(w->shards[g->shard].machine);
}

/* `g` has become ERASING. The lives that an undo releases, and those of a discarded profile, simply
 * end. So any data under them is reported as lost. */
static void end_lives(struct world *w, const struct ghost *g, const struct command *c,
                      const struct reply *r)
{
    struct lives *l = w->lives;

    if (c->type != COMMAND_APPLY && c->type != COMMAND_IMPORT_STEP)
        operator_on_applied(w, c);
    w->seen.erases += c->type == COMMAND_ERASE;
    w->seen.discards += r->status == REPLY_REFUSED && r->error == ERR_OK;
    l->ending |= g->ids;
    for (size_t i = 0; i < g->n_held; i++) {
        struct life *life = lives_find(l, g->held[i]);
        life->is_released = c->type == COMMAND_IMPORT_STEP;
        if (!life->is_former)
            l->now[life->id] = NULL;
        if (c->type == COMMAND_ERASE)
            erase_life(w, life, g, c);
        else if (life->is_released && life->is_former)
            continue;
        else if (life->is_released || (r->status == REPLY_REFUSED && r->error == ERR_OK))
            forget_life(w, life);
        else
            free_life(w, life, g, c);
    }
}

static void find_holders(struct world *w)
{
    struct lives *l = w->lives;

    for (size_t i = 0; i < l->n; i++)
        l->all[i].holder = 0;
    for (struct ghost *g = w->ghosts; g < w->ghosts + w->n_ghosts; g++) {
        if (!ghost_is_person(w, g))
            continue;
        for (size_t i = 0; i < g->n_held; i++) {
            struct life *life = lives_find(l, g->held[i]);
            if (!life || life->erased_with || life->holder) {
                world_fail(w, "%" PRIx64 " holds an identity that is erased or another's (10)",
                           g->id);
                continue;
            }
            life->holder = g->id;
            g->ever |= bit(life->id); /* a part may get it as a former identity */
        }
    }
}

/* --- events --- */

static id_set *knows_of(struct world *w, const struct message *m)
{
    uint32_t first = 0;

    while (strcmp(w->messages[first].text, m->text) != 0 || w->messages[first].import != m->import)
        first++;
    return &w->lives->knows[first];
}

/* The ids of an undone import may be gone wherever a shard has heard of it. */
static bool is_known(struct world *w, const struct message *m, id_set ids)
{
    sender_set undone = imports_undone_at(w, w->shards[0].machine);

    for (const struct message *o = w->messages; o < w->messages + w->plan.n_messages; o++) {
        if (strcmp(o->text, m->text) == 0 && !(undone & sender_of(o)) && (*knows_of(w, o) & ids))
            return true;
    }
    return false;
}

static bool has_counted(const struct world *w, const struct message *m)
{
    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        if (w->messages[k].committed && strcmp(w->messages[k].text, m->text) == 0)
            return true;
    }
    return false;
}

void lives_count(struct world *w, struct message *m, struct life *under, id_set ids)
{
    if (m->committed || is_known(w, m, ids))
        world_fail(w, "%s counts again (2)", m->text);
    m->committed = true;
    m->committed_at = w->commands;
    w->lives->under[m - w->messages] = under;
    *knows_of(w, m) |= ids;
}

/* Returns the identities that the answer has linked, the first one too. */
static id_set note_links(struct world *w, id_set linked, const struct command *c,
                         const struct reply *r)
{
    struct lives *l = w->lives;
    uint32_t first = world_id_of(w, c->ids[0]); /* IDS_MAX: a relink names a former */
    sender_set by = 1U << imports_find(w, c->import);
    id_set with_edge = 0;

    for (size_t i = 0; i < c->n_ids && r->status == REPLY_OK; i++)
        with_edge |= bit(world_id_of(w, c->ids[i]));
    for (size_t i = 0; i < r->n_refused; i++)
        linked &= ~bit(world_id_of(w, r->refused[i].id));
    for (uint32_t id = 0; id < IDS_MAX && ghost_find(w, r->profile)->state == PROFILE_LIVE; id++) {
        if ((linked & bit(id)) && l->now[id])
            l->now[id]->backed |= by;
        if ((linked & bit(id)) && id != first)
            lives_add_pair(l->links, &l->n_links,
                           (struct pair){.a = lives_of(w, c->ids[0]),
                                         .b = l->now[id],
                                         .backed = by,
                                         .with_edge = (with_edge & bit(id)) ? by : 0});
    }
    return linked;
}

static void note_relink(struct world *w, const struct command *c, const struct reply *r)
{
    id_set others = c->n_ids > 1 ? bit(world_id_of(w, c->ids[1])) : 0;

    others &= ghost_find(w, r->profile)->ids;
    w->seen.retried_links += others != 0;
    w->seen.returned += others != 0 && c->ids[0].ns == NAMESPACE_FORMER;
    (void)note_links(w, others, c, r);
}

/* Then its refusals are kept, as if it had counted. */
static bool may_be_spare(const struct world *w, const struct message *m)
{
    for (const struct message *o = w->messages; o < w->messages + w->plan.n_messages; o++) {
        if (o->import && o->import != m->import && strcmp(o->text, m->text) == 0)
            return true;
    }
    return false;
}

/* Runs before the lives that the event displaces end. */
static void note_event(struct world *w, uint32_t shard, struct message *m, const struct command *c,
                       const struct reply *r)
{
    struct lives *l = w->lives;
    id_set linked = note_links(w, lives_named_by(m), c, r);

    for (size_t i = 0; i < r->n_refused && (r->status == REPLY_OK || may_be_spare(w, m)); i++) {
        if (r->refused[i].reason != REFUSAL_ERASED)
            l->late |= l->erased & bit(world_id_of(w, r->refused[i].id));
    }
    if (r->status == REPLY_DUP) {
        m->is_twin = !m->committed;
        if (!(w->undos ? undos_has_original(w, shard, m) : has_counted(w, m)))
            world_fail(w, "%s is a duplicate without an original (2)", m->text);
        return;
    }
    lives_count(w, m, l->now[m->ids[0]], ghost_find(w, r->profile)->ids | linked);
    wishes_on_count(w, m, c->facts, machine_clock(w->shards[shard].machine));
    if (machine_catalogue(w->shards[shard].machine)->rules >= RULES_ONE_MODEL)
        wishes_date_no(w, m, ghost_find(w, r->profile));
    wishes_date_cell(w, m, ghost_find(w, r->profile));
    if (r->created)
        wishes_on_opening(w, m);
}

static void check_commit(struct world *w, const struct message *m, const struct ghost *g)
{
    const struct schema_namespace *phone =
        &machine_schema(w->shards[g->shard].machine)->namespaces[PHONE];
    int64_t cash = 0;

    for (uint32_t k = 0; k < w->plan.n_messages; k++)
        cash += people_owns(w, g, k) ? w->messages[k].cash : 0;
    w->seen.spends += m->cash < 0;
    if (m->cash < 0 && cash < 0)
        world_fail(w, "%s spends what the person does not have (27)", m->text);
    if (phone->keeps_newest &&
        (uint32_t)__builtin_popcountll(g->ids & w->of_namespace[PHONE]) > phone->limit)
        world_fail(w, "%s leaves too many phones (6)", m->text);
}

/* --- links and separations --- */

static bool is_backed(struct world *w, const struct ghost *g, const struct ghost_edge *e)
{
    id_set ends =
        bit(lives_find(w->lives, g->held[e->a])->id) | bit(lives_find(w->lives, g->held[e->b])->id);

    for (const struct message *m = w->messages; m < w->messages + w->plan.n_messages; m++) {
        if ((ends & bit(m->ids[0])) && !(ends & ~lives_named_by(m)) &&
            (hash64(bytes_of_str(m->text)) == e->message ||
             (m->key[0] && hash64(bytes_of_str(m->key)) == e->message)))
            return true;
    }
    if (e->message == hash64(bytes_of_str("relink"))) /* a displaced identity and its former */
        return w->seen.undos > 0 && __builtin_popcountll(ends) == 1;
    return e->message == 0 && e->by_operator && w->seen.unlinks > 0;
}

static void check_edges(struct world *w, const struct ghost *g)
{
    bool *reached = arena_zalloc(&w->scratch, g->n_held);
    size_t n = 1;

    reached[0] = true;
    for (size_t before = 0; before < n;) {
        before = n;
        for (const struct ghost_edge *e = g->edges; e < g->edges + g->n_edges; e++) {
            n += reached[e->a] != reached[e->b];
            reached[e->a] = reached[e->b] = reached[e->a] || reached[e->b];
        }
    }
    if (n < g->n_held)
        world_fail(w, "the edges of %" PRIx64 " do not connect its identities (21)", g->id);
    for (size_t i = 0; i < g->n_edges; i++) {
        if (!is_backed(w, g, &g->edges[i]))
            world_fail(w, "%" PRIx64 " has an edge that no message created (14)", g->id);
    }
}

static void note_unlink(struct world *w, const struct command *c, one_id left)
{
    struct lives *l = w->lives;
    struct life *stays = l->now[world_id_of(w, c->ids[0])];

    w->seen.unlinks++;
    operator_on_applied(w, c);
    for (size_t i = 1; i < c->n_ids; i++) {
        struct life *leaves = l->now[world_id_of(w, c->ids[i])];
        if (stays->holder != c->profile || leaves->holder != left)
            world_fail(w, "an unlink does not separate its identities (14)");
        lives_add_pair(l->apart, &l->n_apart,
                       (struct pair){.a = stays, .b = leaves, .since = w->commands});
    }
    for (size_t i = l->n_links; i-- > 0;) {
        if ((l->links[i].a->holder == left) != (l->links[i].b->holder == left))
            l->links[i] = l->links[--l->n_links];
    }
}

/* Was an operator's link of the person's identities still unfinished when they were separated? */
static bool is_asked_for(struct world *w, const struct pair *p, const struct reply *r)
{
    const struct ghost *displaced = ghost_find(w, r->other);
    id_set ids = ghost_find(w, p->a->holder)->ids | (displaced ? displaced->ids : 0);

    for (const struct message *m = w->messages; m < w->messages + w->plan.n_messages; m++) {
        if (m->mandate >= (p->b ? MANDATE_OPERATOR : MANDATE_FORCE) &&
            !(lives_named_by(m) & ~ids) && (!m->committed || m->committed_at > p->since))
            return true;
    }
    return false;
}

/* A link that overrides an unlink does so for all identities that the unlink named. */
static void end_separation(struct lives *l, uint64_t since)
{
    for (size_t i = 0; i < l->n_apart; i++) {
        if (l->apart[i].since == since)
            l->apart[i].a = NULL;
    }
}

/* One command may bring a freed identity back, and displace it. */
static bool is_together(struct world *w, const struct pair *p, const struct reply *r)
{
    const struct life *b = p->b ? p->b : w->lives->now[p->freed];
    const struct ghost *displaced =
        r->status == REPLY_OK || r->status == REPLY_DUP ? ghost_find(w, r->other) : NULL;

    if (!b)
        return displaced && (displaced->ids & bit(p->freed)) && p->a->holder == r->profile;
    return b->holder && p->a->holder == b->holder;
}

static void check_pairs(struct world *w, const struct reply *r)
{
    struct lives *l = w->lives;

    for (const struct pair *p = l->links; p < l->links + l->n_links; p++) {
        if (!p->a || !p->b)
            world_fail(w, "a link was acknowledged, and an end of it is nobody (14)");
        else if (p->a->holder && p->b->holder && p->a->holder != p->b->holder)
            world_fail(w, "a link was acknowledged, and %s and %s are two people (14)",
                       w->ids[p->a->id].text, w->ids[p->b->id].text);
    }
    for (const struct pair *p = l->apart; p < l->apart + l->n_apart; p++) {
        if (!p->a || !is_together(w, p, r))
            continue;
        if (!is_asked_for(w, p, r))
            world_fail(w, "%s is back with %s (%d)", w->ids[p->b ? p->b->id : p->freed].text,
                       p->b ? "the person that it left" : "its old owner", p->b ? 6 : 22);
        w->seen.relinks++;
        end_separation(l, p->since);
    }
}

/* --- erased data --- */

struct search {
    struct world *w;
    bool is_at_rest;
    const struct ghost *person; /* else only this one's messages */
};

static bool is_gone(const struct search *s, char kind, uint32_t number, bool is_refused_row)
{
    const struct lives *l = s->w->lives;

    if (kind != 'c')
        return s->is_at_rest && (l->erased & ~(is_refused_row ? l->late : 0) & bit(number));
    const struct life *life = l->under[number];
    if (!life && s->is_at_rest && s->w->messages[number].was_undone)
        return true;
    if (!life || !life->erased_with || s->is_at_rest)
        return life && life->erased_with;
    return life->erased_with == s->person->id;
}

/* Identities and cities are a letter, a number, and "#mark". The rows of look-up tables, of
 * kind Y, have cities as their keys, and belong to nobody. */
static void search_text(const struct search *s, struct bytes text, uint8_t row)
{
    for (size_t at = 2; row != 'Y' && at + 5 <= text.len; at++) {
        size_t from = at;
        if (text.data[at] != '#' || memcmp(text.data + at, "#mark", 5) != 0)
            continue;
        while (text.data[from - 1] <= '9')
            from--;
        const char *mark = (const char *)text.data + from - 1;
        uint32_t number = 0;
        for (size_t i = from; i < at; i++)
            number = number * 10 + (uint32_t)(text.data[i] - '0');
        if (is_gone(s, mark[0], number, row == 'X'))
            world_fail(s->w, "%c%u is erased or undone, and in a row of kind %c (26)", mark[0],
                       number, row);
    }
}

static bool search_row(void *ctx, struct bytes key, struct bytes value)
{
    search_text(ctx, key, key.data[0]);
    search_text(ctx, value, key.data[0]);
    return true;
}

static void search_stores(struct world *w, const struct ghost *person)
{
    struct search s = {w, person == NULL, person};

    for (uint32_t i = 0; i < w->n_shards && (w->seen.erases || (!person && w->seen.undos)); i++) {
        if (!machine_split(w->shards[i].machine)->has_foreign) /* else its nodes say so */
            store_scan(w->shards[i].store, bytes_of(NULL, 0), search_row, &s);
    }
}

/* --- after each command --- */

/* While `now` still has the lives that the command ends. */
static void note_witness(struct world *w, const struct ghost *g, const struct command *c)
{
    bool is_frozen =
        c->type == COMMAND_FREEZE || (c->type == COMMAND_APPLY && g->state == PROFILE_REDIRECT);

    if (is_frozen)
        w->lives->witness[g - w->ghosts] =
            g->strongest < IDS_MAX ? w->lives->now[g->strongest] : NULL;
}

static void check_changed(struct world *w, struct ghost *g)
{
    g->is_changed = false;
    if (g->state == PROFILE_ERASED && g->n_held > 0)
        search_stores(w, g);
    if (!ghost_is_person(w, g))
        return;
    check_edges(w, g);
    for (uint32_t k = 0; k < w->plan.n_messages; k++)
        w->lives->knows[k] |= w->lives->knows[k] & g->ids ? g->ids : 0;
}

void people_note(struct world *w, uint32_t shard, const struct command *c, const struct reply *r)
{
    bool is_event = c->type == COMMAND_APPLY && (c->facts.len > 0 || c->mandate) && !c->is_relink &&
                    (r->status == REPLY_OK || r->status == REPLY_DUP);
    struct message *m = !guides_note(w, c, r) && is_event ? ghost_message_of(w, c) : NULL;
    struct ghost *end = w->ghosts + w->n_ghosts;

    follow_index(w, c);
    if (w->plan.has_sales && c->facts.len > 0)
        till_note_form(w, c);
    if (m)
        note_event(w, shard, m, c, r);
    else if (c->is_relink && r->status == REPLY_OK)
        note_relink(w, c, r);
    undos_before_holders(w, shard, m, c, r);
    for (const struct ghost *g = w->ghosts; g < end; g++) {
        if (g->is_changed)
            note_witness(w, g, c);
    }
    for (const struct ghost *g = w->ghosts; g < end; g++) {
        if (g->is_changed && g->state == PROFILE_ERASING)
            end_lives(w, g, c, r);
    }
    find_holders(w);
    if (!w->failed)
        undos_after_holders(w, shard, c, r);
    if (r->status == REPLY_PARTED && r->n_holders > 0)
        note_unlink(w, c, r->other);
    if (m && r->status == REPLY_OK)
        check_commit(w, m, ghost_find(w, r->profile));
    for (struct ghost *g = w->ghosts; g < end && !w->failed; g++) {
        if (g->is_changed)
            check_changed(w, g);
    }
    check_pairs(w, r);
    sights_note(w);
    guides_watch(w);
    if (w->plan.has_sales && !w->failed)
        till_note(w, shard,
                  c->type == COMMAND_APPLY && c->facts.len && !wishes_is_withdrawal(c->facts)
                      ? ghost_message_of(w, c)
                      : NULL,
                  c, r);
}

/* --- at rest --- */

void people_check_indexed(struct world *w, const struct ghost *g, const char *condition)
{
    struct index_query q = {.today = (int32_t)(world_wall(w) / MSEC_PER_DAY) + 200};
    one_id found = 0, next;
    size_t n = 0;
    struct expr *e = NULL;
    struct error err;

    if (expr_parse(bytes_of_str(condition), &w->config->schema, &w->scratch, &e, &err) != ERR_OK)
        abort();
    q.expr = e;
    if (index_list_members(w->shards[g->shard].index, &q, g->id - 1, 1, &found, &n, &next, &err) !=
            ERR_OK ||
        found != g->id)
        world_fail(w, "the index does not have %" PRIx64 " with %s (23)", g->id, condition);
}

/* The segment index has each person with the points, orders and phones that are theirs (23). */
static void check_indexed(struct world *w, const struct ghost *g)
{
    unsigned points = 0, orders = 0;
    char text[120];

    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        points += people_owns(w, g, k) && client_has_tally(&w->messages[k]) ? k : 0;
        orders += people_owns(w, g, k) && w->messages[k].has_behaviour;
    }
    snprintf(text, sizeof text, "points = %u and count(order, 1000d) = %u and %s has(phone)",
             points, orders, g->ids & w->of_namespace[PHONE] ? "" : "not");
    people_check_indexed(w, g, text);
}

void people_check_at_rest(struct world *w)
{
    struct reply r;

    search_stores(w, NULL);
    undos_check_at_rest(w);
    for (size_t i = 0; i < w->n_ghosts; i++) {
        if (!w->ghosts[i].exists || w->ghosts[i].state != PROFILE_LIVE)
            continue;
        check_indexed(w, &w->ghosts[i]);
        if (w->plan.has_sales)
            pages_check(w, &w->ghosts[i]);
    }
    for (uint32_t s = 0; s < w->n_shards; s++) {
        (void)machine_check(w->shards[s].machine, NULL, &w->scratch, &r);
        if (r.n_counts > 0)
            world_fail(w, "check: %.*s", (int)r.counts[0].value.len,
                       (const char *)r.counts[0].value.data);
    }
}
