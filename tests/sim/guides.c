#include "guides.h"

#include "lives.h"
#include "tables.h"

#include <proto/facts.h>
#include <proto/request.h>

#include <stdlib.h>
#include <string.h>

static bool shares_its_id(const struct world *w, const struct message *m)
{
    for (const struct message *o = w->messages; o < w->messages + w->plan.n_messages; o++) {
        if (o != m && strcmp(o->text, m->text) == 0)
            return true;
    }
    return false;
}

void guides_plan(struct world *w)
{
    static const enum errand ERRANDS[] = {ERRAND_WRITE, ERRAND_WRITE, ERRAND_WRITE_BY_ONE_ID,
                                          ERRAND_ENROL, ERRAND_ENROL, ERRAND_HAND_OVER};

    for (uint32_t k = 0; w->plan.has_guides && k < w->plan.n_messages; k++) {
        struct message *m = &w->messages[k];
        if (m->mandate || shares_its_id(w, m) || world_chance(w, 350))
            continue;
        m->errand = ERRANDS[rng_below(&w->rng, sizeof ERRANDS / sizeof *ERRANDS)];
        m->ids[0] = world_between(w, 0, w->plan.n_ids - 1);
        m->n_ids = 1;
        m->is_ahead |= m->errand == ERRAND_HAND_OVER;
        if (m->errand != ERRAND_ENROL)
            continue;
        m->cash = 0;
        m->has_behaviour = m->is_visit = false;
        if (world_chance(w, 500)) /* later, most identities are known */
            world_schedule(w, world_between(w, 0, 100), EVENT_SEND)->a = k;
    }
}

/* --- requests --- */

static struct bytes scope_of(struct world *w, const struct message *m)
{
    enum { SIZE = 16 * MESSAGES_MAX };
    if (w->plan.has_tables && m->errand != ERRAND_ENROL) /* which must lie inside its scope */
        return bytes_of_str(m->first % 2 ? "scope=city.zone = z1" : "scope=city.zone = z0");
    char *text = world_alloc(w, SIZE);
    size_t len = (size_t)snprintf(text, SIZE, "scope=city in (");

    for (uint32_t k = m->first % 2; k < w->plan.n_messages; k += 2)
        len += (size_t)snprintf(text + len, SIZE - len, "\"c%u#mark\",", k);
    text[len - 1] = ')';
    return bytes_of(text, len);
}

void guides_put(struct world *w, struct message *m, struct request *q, struct event_message *e)
{
    if (m->errand == ERRAND_WRITE_BY_ONE_ID || m->errand == ERRAND_HAND_OVER) {
        const struct ghost *g = people_of_identity(w, m->ids[0]);
        e->profile = g ? g->id : 1;
        e->n_ids = 0;
    }
    if (m->errand == ERRAND_HAND_OVER)
        return;
    q->source = bytes_of_str(m->first % 2 ? "odd" : "even");
    q->permissions = scope_of(w, m);
    if (m->errand == ERRAND_ENROL) {
        q->type = REQUEST_ENROL;
        e->n_tags_add = e->n_counters = 0;
        return;
    }
    e->n_traits = 0;
    m->was_outside = false;
    guides_watch(w);
}

/* --- the model --- */

static bool find_city(const struct message *m, struct fact *out)
{
    return facts_find(m->facts, FACT_LATEST, name_id_of(NAME_TRAIT, bytes_of_str("city")),
                      bytes_of(NULL, 0), out);
}

/* By the messages that have counted, and not by the machine's view. `g` may be NULL. */
static bool is_inside(const struct world *w, const struct message *m, const struct ghost *g)
{
    struct fact best = {.ts = INT64_MIN}, city;
    bool is_ours = false;

    for (uint32_t k = 0; g && k < w->plan.n_messages; k++) {
        if (!people_owns(w, g, k) || !find_city(&w->messages[k], &city) || city.ts < best.ts ||
            (city.ts == best.ts && bytes_compare(city.text, best.text) < 0))
            continue;
        best = city;
        is_ours = w->plan.has_tables ? tables_zone_of(w, g->shard, city.text) == (int)(m->first % 2)
                                     : k % 2 == m->first % 2;
    }
    return is_ours;
}

void guides_watch(struct world *w)
{
    for (uint32_t k = 0; w->plan.has_guides && k < w->plan.n_messages; k++) {
        struct message *m = &w->messages[k];
        if (m->errand == ERRAND_WRITE && !m->was_outside)
            m->was_outside = !is_inside(w, m, people_of_identity(w, m->ids[0]));
    }
}

static struct bytes with_time(struct world *w, const struct message *m, msec_t ts)
{
    struct facts_builder b;
    struct buf out = {0};
    struct fact city;

    if (!find_city(m, &city))
        abort();
    city.ts = ts * MOMENTS_A_MS;
    facts_builder_init(&b, &w->scratch);
    facts_builder_add(&b, &city);
    if (!facts_builder_finish(&b, &out))
        abort();
    struct bytes facts = arena_copy(&w->arena, buf_bytes(&out));
    buf_free(&out);
    return facts;
}

static void note_enrolment(struct world *w, struct message *m, const struct command *c,
                           const struct reply *r)
{
    bool is_known = w->lives->now[m->ids[0]] != NULL;

    if (r->status == REPLY_OK && is_known)
        world_fail(w, "%s enrols a known identity (G2)", m->text);
    if (r->status == REPLY_DUP && !is_known && !m->committed)
        world_fail(w, "%s does not enrol a new identity (G2)", m->text);
    if (r->status == REPLY_OK)
        m->facts = with_time(w, m, -c->ts); /* check.c compares all views with it (G3) */
    m->is_twin |= r->status == REPLY_DUP || r->status == REPLY_REFUSED;
    w->seen.enrolments += r->status == REPLY_OK;
    w->seen.known_enrolments += r->status == REPLY_DUP && !m->committed;
}

/* The identity that an UPDATE counts under. A person may have only former ones. */
static struct life *witness_of(struct world *w, const struct command *c, const struct ghost *g)
{
    if (c->n_ids > 0)
        return lives_find(w->lives, identity_digest(c->ids[0]));
    return g->strongest < IDS_MAX ? w->lives->now[g->strongest] : lives_find(w->lives, g->held[0]);
}

static void note_update(struct world *w, struct message *m, const struct command *c,
                        const struct reply *r)
{
    const struct ghost *g = ghost_find(w, c->profile);
    bool is_scoped = m->errand != ERRAND_HAND_OVER;
    bool tells = r->status == REPLY_OK || r->status == REPLY_DUP || r->status == REPLY_SHORT ||
                 r->status == REPLY_BALANCE;

    if (is_scoped && (tells || r->is_outside) && tells != is_inside(w, m, g))
        world_fail(w, "%s %s (G1)", m->text, tells ? "reaches an outsider" : "misses an insider");
    w->seen.outside_writes += r->is_outside;
    w->seen.overtaken_writes += r->is_outside && m->committed;
    if (r->status != REPLY_OK)
        return;
    w->seen.scoped_writes += is_scoped;
    w->seen.reassignments += !is_scoped;
    lives_count(w, m, witness_of(w, c, g), g->ids);
}

static struct message *errand_of(struct world *w, const struct command *c)
{
    bool is_event = c->type == COMMAND_APPLY || c->type == COMMAND_UPDATE;

    for (uint32_t k = 0; is_event && w->plan.has_guides && k < w->plan.n_messages; k++) {
        struct message *m = &w->messages[k];
        if (m->errand && bytes_equal(c->message_id, bytes_of_str(m->text)))
            return m;
    }
    return NULL;
}

bool guides_note(struct world *w, const struct command *c, const struct reply *r)
{
    struct message *m = errand_of(w, c);

    if (!m)
        return false;
    (m->errand == ERRAND_ENROL ? note_enrolment : note_update)(w, m, c, r);
    return m->errand != ERRAND_ENROL || r->status != REPLY_OK;
}

bool guides_on_answer(struct world *w, const struct message *m, const struct response *a)
{
    if (m->errand != ERRAND_HAND_OVER && a->code == ERR_ERASED)
        world_fail(w, "%s hears of an erased person (G1)", m->text);
    if (m->errand == ERRAND_ENROL && (a->profile || a->duplicate || a->n_refused))
        world_fail(w, "the answer to %s tells whether it was new (G2)", m->text);
    if (m->errand == ERRAND_WRITE && a->code == ERR_NOT_FOUND && !m->was_outside)
        world_fail(w, "%s does not find a person who was inside all along (G1)", m->text);
    return m->errand != ERRAND_ENROL && a->code == ERR_NOT_FOUND;
}

void guides_mutate(struct world *w, struct command *c)
{
    if (w->mutation == MUTATION_SCOPE_DROPPED)
        c->within = bytes_of(NULL, 0);
    if (w->mutation == MUTATION_ENROLS_ANYBODY)
        c->is_enrolment = false;
    if (w->mutation == MUTATION_ENROLMENT_WINS && c->is_enrolment)
        c->facts = with_time(w, errand_of(w, c), c->ts);
}
