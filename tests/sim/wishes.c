#include "wishes.h"

#include "imports.h"
#include "lives.h"
#include "rewards.h"

#include <base/hash.h>
#include <base/order.h>
#include <proto/consent.h>

#include <assert.h>
#include <inttypes.h>

enum { MARKETING, EMAIL, SMS, PROFILING, CONSENTS };
enum { MEMBER, PHONE }; /* namespaces */
enum { LISTS = 2, DAYS_OF_28_YEARS = 10227, AHEAD_MS = 5 * 60000 };
static const char *const NAMES[CONSENTS] = {"marketing", "marketing.email", "marketing.sms",
                                            "profiling"};

/* --- making up --- */

/* At worst it is a patch, and meets a copy of itself among other versions. */
static bool may_be_ambiguous(const struct sale *s)
{
    struct sale patch = *s;

    patch.is_patch = true;
    return sale_may_be_refused(&patch, (const struct sale *[]){s, s}, 2);
}

static bool may_be_refused(const struct world *w, const struct message *m)
{
    return client_has_spend(m) ||
           (m->key[0] && (w->plan.book_bytes_max || w->plan.history_days <= SALE_KEEP_DAYS ||
                          may_be_ambiguous(m->sale)));
}

/* Withdrawals are not modelled for an event that a router may take for one of the future, nor for
 * the rows of a drill. */
static bool may_say_no(const struct world *w, const struct message *m)
{
    for (const struct message *o = w->messages; o < w->messages + w->plan.n_messages; o++) {
        if (o->first == m->first && o->import == IMPORT_OF_DRILL && may_be_refused(w, o))
            return false;
    }
    return !m->is_ahead;
}

/* Neither a sale, nor a row that an undo may apply again, nor one of several copies. */
static bool is_plain(const struct world *w, const struct message *m)
{
    for (const struct message *o = w->messages; o < w->messages + w->plan.n_messages; o++) {
        if (o != m && strcmp(o->text, m->text) == 0)
            return false;
    }
    return !m->sale && w->plan.n_imports == 0 && w->plan.first_rules >= RULES_ONE_MODEL;
}

/* The copies of a sale must say the same. Dates are few, so that a yes and a no meet. */
static void plan_statement(const struct world *w, struct message *m, bool may_withdraw)
{
    struct rng dice = rng_of_seed(hash_u64(w->seed) + m->first);
    struct wish *s = &m->wish;

    s->has_statement = rng_below(&dice, 2) == 0;
    s->consent = (uint32_t)rng_below(&dice, CONSENTS);
    s->is_given = rng_below(&dice, 2) == 0 || !may_withdraw;
    /* An undated yes is refused for a phone that was given up. Only plain messages model that. */
    s->is_dated = s->is_given && w->plan.keeps_newest ? !is_plain(w, m) : rng_below(&dice, 3) > 0;
    if (m->sale || rng_below(&dice, 2) == 0)
        s->at = (msec_t)FIRST_DAY * MSEC_PER_DAY - 60000 * (1 + (msec_t)rng_below(&dice, 4));
}

/* Messages of one time say the same, so no tie needs a rule. */
static void plan_traits(const struct world *w, struct message *m)
{
    struct rng dice = rng_of_seed(hash_u64(w->seed) + (uint64_t)m->ts);
    int32_t back = rng_below(&dice, 2) ? 0 : (int32_t)rng_below(&dice, 60);

    if (rng_below(&dice, 3) == 0)
        m->wish.born = FIRST_DAY - DAYS_OF_28_YEARS - back;
    m->wish.has_tag = !m->sale;
    m->wish.is_tag_on = rng_below(&dice, 3) > 0;
    m->wish.list = m->sale ? 0 : (uint32_t)rng_below(&dice, LISTS + 1);
}

/* One member's row in a list, which comes again and again and mostly repeats her birthday. Each
 * has a time of its own, so that no tie needs a rule. `last` is NULL until she is chosen. */
static void plan_row(const struct world *w, struct message *m, const struct message **last)
{
    if (!m->wish.has_tag || w->plan.rates_people || !is_plain(w, m) ||
        (*last ? m->first % 3 == 0 : !(w->of_namespace[MEMBER] & bit(m->ids[0]))))
        return;
    for (const struct message *o = w->messages; o < w->messages + w->plan.n_messages; o++) {
        if (o != m && o->ts == m->ts)
            return;
    }
    if (*last) {
        memcpy(m->ids, (*last)->ids, sizeof m->ids);
        m->n_ids = (*last)->n_ids;
    }
    *last = m;
    m->wish.list = 1;
    m->wish.is_nightly = m->wish.is_dated = true;
    m->wish.born = FIRST_DAY - DAYS_OF_28_YEARS - (m->first % 4 == 0);
}

static bool spares_erased(const struct world *w, struct bytes message_id)
{
    return w->plan.has_programme && hash64_seed(message_id, w->seed) % 2 == 0;
}

/* No client sends it, and it has a message id of its own. */
static void add_withdrawal(struct world *w, struct message *of)
{
    assert(w->plan.n_messages < MESSAGES_MAX);
    struct message *m = of->withdrawal = &w->messages[w->plan.n_messages++];

    *m = (struct message){.n_ids = of->n_ids,
                          .ts = of->ts,
                          .first = of->first,
                          .import = of->import,
                          .withdraws = of,
                          .acked = true};
    memcpy(m->ids, of->ids, sizeof m->ids);
    (void)snprintf(m->text, sizeof m->text, "w%.22s", of->text);
}

void wishes_plan(struct world *w)
{
    const struct message *end = w->messages + w->plan.n_messages, *row = NULL;
    bool has_room = w->plan.n_messages <= MESSAGES_MAX / 2;

    for (struct message *m = w->messages; m < end && w->plan.has_programme; m++) {
        if (m->mandate || m->is_opening)
            continue;
        plan_statement(w, m, has_room && may_say_no(w, m));
        if (!m->is_ahead)
            plan_traits(w, m);
        plan_row(w, m, &row);
        if (m->wish.has_statement && !m->wish.is_given &&
            (may_be_refused(w, m) || (m->import && m->import != IMPORT_OF_DRILL)))
            add_withdrawal(w, m);
    }
}

/* --- encoding --- */

struct proof {
    char text[24];
};

/* Marked like the city, so that a search for erased data finds it. */
static struct proof proof_of(const struct message *m)
{
    bool has_one_owner = !m->has_copies && !m->withdrawal && !m->withdraws;
    struct proof p;

    (void)snprintf(p.text, sizeof p.text, "c%u%s", m->first, has_one_owner ? "#mark" : "");
    return p;
}

static struct bytes text_of(struct world *w, const char *text)
{
    return arena_copy(&w->scratch, bytes_of_str(text));
}

static void put_statement(struct world *w, struct message *m, struct event_message *e)
{
    struct wish *s = &m->wish;
    char at[48] = "";

    /* A router that has missed a jump of the clocks would refuse the event, and keep its no. */
    if (!s->at)
        s->at = world_wall(w) - (s->is_dated && !s->is_given ? w->days_ms : 0);
    int ms = (int)(s->at % MSEC_PER_DAY);
    if (s->is_dated)
        (void)snprintf(at, sizeof at, "%sT%02d:%02d:%02d.%03dZ",
                       rewards_date_of((int32_t)(s->at / MSEC_PER_DAY)).text, ms / 3600000,
                       ms / 60000 % 60, ms / 1000 % 60, ms % 1000);
    e->consents = arena_zalloc(&w->scratch, sizeof *e->consents);
    e->consents[e->n_consents++] = (struct consent_message){
        bytes_of_str(NAMES[s->consent]), s->is_given, text_of(w, at), text_of(w, proof_of(m).text)};
}

static void put_tag(struct world *w, const struct wish *s, struct event_message *e)
{
    static const char *const SOURCES[LISTS + 1] = {"sim", "crm", "shop"};
    struct bytes *tags = arena_zalloc(&w->scratch, 2 * sizeof *tags);

    tags[0] = e->tags_add[0];
    tags[1] = bytes_of_str(WISHES_TAG);
    e->tags_add = tags;
    e->n_tags_add += s->is_tag_on;
    e->tags_remove = &tags[1];
    e->n_tags_remove = !s->is_tag_on;
    e->is_listed = s->list > 0;
    e->is_list_row = s->is_nightly;
    e->source = bytes_of_str(SOURCES[s->list]);
}

void wishes_put(struct world *w, struct message *m, struct event_message *e)
{
    e->spares_erased = !m->sale && spares_erased(w, e->message_id);
    if (m->wish.has_statement)
        put_statement(w, m, e);
    if (m->wish.has_tag)
        put_tag(w, &m->wish, e);
    if (!m->wish.born)
        return;
    struct named_value *traits = arena_zalloc(&w->scratch, 2 * sizeof *traits);
    traits[0] = e->traits[0];
    traits[e->n_traits++] =
        (struct named_value){.name = bytes_of_str("birth"),
                             .type = VALUE_TEXT,
                             .text = text_of(w, rewards_date_of(m->wish.born).text)};
    e->traits = traits;
}

/* --- commands and answers --- */

static bool next_statement(struct facts_iter *it, struct consent_statement *out)
{
    for (struct fact f; facts_next(it, &f);) {
        if (f.kind == FACT_STATEMENT)
            return consent_statement_take(&f, out);
    }
    return false;
}

bool wishes_is_withdrawal(struct bytes facts)
{
    return facts_has_kind(facts, FACT_STATEMENT) && !facts_has_kind(facts, FACT_LATEST);
}

bool wishes_has_proof(const struct message *m, struct bytes facts)
{
    struct consent_statement s;
    struct proof own = proof_of(m);

    for (struct facts_iter it = facts_iter_of(facts); next_statement(&it, &s);) {
        if (bytes_equal(s.proof, bytes_of_str(own.text)))
            return true;
    }
    return false;
}

void wishes_date_cell(struct world *w, struct message *m, const struct ghost *g)
{
    const struct message *last = NULL;

    for (uint32_t k = 0; k < w->plan.n_messages && m->wish.is_nightly; k++) {
        const struct message *o = &w->messages[k];
        if (o != m && o->wish.is_nightly && o->wish.born && people_owns(w, g, k) &&
            (!last || o->ts > last->ts))
            last = o;
    }
    if (!last || !m->wish.born)
        return;
    const bool is_same = last->wish.born == m->wish.born;
    w->seen.unchanged_cells += is_same;
    if (is_same || m->ts < last->ts)
        m->wish.born_since = min_i64(m->wish.born_since, last->wish.born_since - !is_same);
}

void wishes_on_count(struct world *w, struct message *m, struct bytes facts, msec_t logged_ms)
{
    struct facts_iter it = facts_iter_of(facts);
    struct consent_statement s = {0};

    if (m->withdraws) {
        m->wish = m->withdraws->wish;
        m->wish.has_tag = false;
        m->wish.born = 0;
    }
    m->wish.born_since = m->ts * MOMENTS_A_MS;
    if (!m->wish.has_statement)
        return;
    if (!next_statement(&it, &s) || s.last_received > world_wall(w) + CLOCK_SLACK_MS)
        world_fail(w, "the statement of %s is missing, or was received in the future (P4)",
                   m->text);
    else
        m->wish.received = s.last_received;
    if (m->wish.at > m->wish.received + AHEAD_MS) /* a router has missed a jump of the clocks */
        m->wish.is_dated = m->wish.is_dated && s.is_dated;
    if (!m->wish.is_given && m->wish.received < logged_ms)
        m->wish.received = logged_ms;
    w->seen.statements++;
    w->seen.refused_withdrawals += m->withdraws != NULL;
}

void wishes_on_refusal(struct world *w, const struct message *m)
{
    if (m->withdrawal && !m->withdrawal->committed && !m->withdrawal->is_twin &&
        !(imports_undone_at(w, w->shards[0].machine) & sender_of(m)) && !people_names_erased(w, m))
        world_fail(w, "%s is refused, and its no is lost (P5)", m->text);
}

static bool is_undated_yes(const struct message *m)
{
    return m->wish.has_statement && m->wish.is_given && !m->wish.is_dated && !m->withdraws;
}

bool wishes_refuses_yes(const struct world *w, const struct message *m, const struct response *a)
{
    bool is_given_up = false;

    if (a->code != ERR_INVALID || !is_undated_yes(m) || !is_plain(w, m))
        return false;
    for (const struct life *l = w->lives->all; l < w->lives->all + w->lives->n; l++)
        is_given_up |= l->is_former && (bit(l->id) & lives_named_by(m) & w->of_namespace[PHONE]);
    return is_given_up && w->plan.keeps_newest;
}

void wishes_on_opening(struct world *w, const struct message *m)
{
    const struct life *now = w->lives->now[m->ids[0]];

    if (!w->plan.keeps_newest || !is_undated_yes(m) || !is_plain(w, m) ||
        !(w->of_namespace[PHONE] & bit(now->id)))
        return;
    for (size_t i = (size_t)(now - w->lives->all); i-- > 0;) {
        const struct life *l = &w->lives->all[i];
        if (l->id == now->id && l->is_former && !l->erased_with)
            world_fail(w, "%s gives a number that was given up an undated yes (P8)", m->text);
        if (l->id == now->id)
            return;
    }
}

void wishes_on_rebirth(struct world *w, const struct command *c)
{
    for (const struct message *m = w->messages; m < w->messages + w->plan.n_messages; m++) {
        if (!m->sale && !c->mandate && spares_erased(w, c->message_id) &&
            bytes_equal(c->message_id, bytes_of_str(m->text)))
            world_fail(w, "the row %s brings an erased identity back (P7)", m->text);
    }
}

/* --- what the messages give --- */

int32_t wishes_born(const struct world *w, const struct ghost *g)
{
    const struct message *last = NULL;

    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        const struct message *m = &w->messages[k];
        if (m->wish.born && people_owns(w, g, k) &&
            (!last || m->wish.born_since > last->wish.born_since))
            last = m;
    }
    return last ? last->wish.born : 0;
}

/* Above 0. */
static msec_t time_of(const struct wish *s)
{
    if (!s->is_dated || (s->is_given && s->at > s->received + AHEAD_MS))
        return s->is_given ? 1 : s->received;
    return s->is_given && s->received < s->at ? s->received : s->at;
}

static bool overlap(uint32_t a, uint32_t b)
{
    return a == b || (a != PROFILING && b != PROFILING && (a == MARKETING || b == MARKETING));
}

void wishes_date_no(const struct world *w, struct message *m, const struct ghost *g)
{
    struct wish *no = &m->wish;

    for (uint32_t k = 0; k < w->plan.n_messages && !no->is_given && !no->is_dated; k++) {
        const struct wish *s = &w->messages[k].wish;
        if (s->has_statement && s->is_given && overlap(s->consent, no->consent) &&
            people_owns(w, g, k) && time_of(s) > no->received)
            no->received = time_of(s);
    }
}

/* Of a channel, or of a purpose without any. */
static enum consent_state state_of(const struct world *w, const struct ghost *g, uint32_t consent)
{
    msec_t yes = 0, no = 0;

    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        const struct wish *s = &w->messages[k].wish;
        bool covers = s->consent == consent || (s->consent == MARKETING && consent != PROFILING);
        msec_t *latest = s->is_given ? &yes : &no;
        if (s->has_statement && covers && people_owns(w, g, k) && time_of(s) > *latest)
            *latest = time_of(s);
    }
    return yes > no ? CONSENT_GIVEN : no ? CONSENT_WITHDRAWN : CONSENT_UNSTATED;
}

uint32_t wishes_withdrawn(const struct world *w, const struct ghost *g)
{
    uint32_t all = 0;

    for (uint32_t c = EMAIL; c < CONSENTS; c++)
        all |= (uint32_t)(state_of(w, g, c) == CONSENT_WITHDRAWN) << c;
    return all;
}

static bool has_tag(const struct world *w, const struct ghost *g)
{
    const struct message *last[LISTS + 1] = {0};

    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        const struct message *m = &w->messages[k], **word = &last[m->wish.list];
        if (m->wish.has_tag && people_owns(w, g, k) && (!*word || m->ts > (*word)->ts))
            *word = m;
    }
    const struct message *event = last[0];
    bool is_named = false;
    for (size_t i = 0; i <= LISTS; i++) {
        if (last[i] && !last[i]->wish.is_tag_on && (!event || last[i]->ts >= event->ts))
            return false;
        is_named = is_named || last[i];
    }
    return is_named;
}

/* --- checks --- */

/* Copies have one proof. */
static void check_statements(struct world *w, const struct ghost *g, struct bytes view)
{
    bool is_owned[MESSAGES_MAX] = {0}, is_shown[MESSAGES_MAX] = {0};
    struct consent_statement s;

    for (uint32_t k = 0; k < w->plan.n_messages; k++)
        is_owned[w->messages[k].first] |= w->messages[k].wish.has_statement && people_owns(w, g, k);
    for (struct facts_iter it = facts_iter_of(view); next_statement(&it, &s);) {
        uint32_t first = 0;
        for (size_t i = 1; i < s.proof.len && s.proof.data[i] != '#'; i++)
            first = 10 * first + (uint32_t)(s.proof.data[i] - '0');
        is_shown[first % MESSAGES_MAX] = true;
    }
    if (memcmp(is_owned, is_shown, sizeof is_owned) != 0)
        world_fail(w, "%" PRIx64 " has other statements than its messages (P4)", g->id);
}

static void check_birthday(struct world *w, const struct ghost *g, struct bytes view)
{
    msec_t since = INT64_MIN;
    struct fact f;

    if (w->plan.rates_people || w->plan.n_imports > 0)
        return;
    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        if (w->messages[k].wish.born && people_owns(w, g, k))
            since = max_i64(since, w->messages[k].wish.born_since);
    }
    if (facts_find(view, FACT_LATEST, name_id_of(NAME_TRAIT, bytes_of_str("birth")),
                   bytes_of(NULL, 0), &f)
            ? f.ts != since
            : since != INT64_MIN)
        world_fail(w, "the birthday of %" PRIx64 " has another time than its cells give (P9)",
                   g->id);
}

void wishes_check_view(struct world *w, const struct ghost *g, struct bytes view)
{
    if (!w->plan.has_programme)
        return;
    for (uint32_t c = EMAIL; c < CONSENTS; c++) {
        enum consent_state want = state_of(w, g, c);
        enum consent_state is = consent_state_of(
            view, schema_consent_by_name(&w->config->schema, bytes_of_str(NAMES[c])));
        if (is != want)
            world_fail(w, "%" PRIx64 " has %s in state %d, and its messages give %d (P4)", g->id,
                       NAMES[c], (int)is, (int)want);
    }
    check_statements(w, g, view);
    check_birthday(w, g, view);
    if (facts_tag_is_on(view, bytes_of_str(WISHES_TAG)) != has_tag(w, g))
        world_fail(w, "the tag of %" PRIx64 " is not as its lists and events say (P6)", g->id);
}

void wishes_check_index(struct world *w, const struct ghost *g)
{
    bool holds[CONSENTS];
    char text[200];

    if (!w->plan.has_programme)
        return;
    for (uint32_t c = EMAIL; c < CONSENTS; c++)
        holds[c] = state_of(w, g, c) == CONSENT_GIVEN;
    holds[MARKETING] = holds[EMAIL] && holds[SMS];
    size_t n =
        (size_t)snprintf(text, sizeof text, "%stag(" WISHES_TAG ")", has_tag(w, g) ? "" : "not ");
    for (uint32_t c = 0; c < CONSENTS; c++)
        n += (size_t)snprintf(text + n, sizeof text - n, " and %sconsent(%s)",
                              holds[c] ? "" : "not ", NAMES[c]);
    people_check_indexed(w, g, text);
}
