#include "guides.h"
#include "imports.h"
#include "wishes.h"

#include <base/hash.h>
#include <cluster/rules.h>
#include <proto/facts.h>
#include <proto/request.h>

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* --- messages --- */

static bool has_id(const struct message *m, uint32_t id)
{
    for (uint32_t i = 0; i < m->n_ids; i++) {
        if (m->ids[i] == id)
            return true;
    }
    return false;
}

static uint32_t rank(const struct world *w, uint32_t id)
{
    const struct schema_namespace *ns =
        schema_namespace_by_id(&w->config->schema, w->ids[id].id.ns);

    return (w->ids[id].bridges ? 0 : 1000) + ns->priority;
}

/* Bridging identities first, each group strongest first, as a router orders them. */
static void sort_ids(const struct world *w, struct message *m)
{
    for (uint32_t i = 1; i < m->n_ids; i++) {
        for (uint32_t k = i; k > 0 && rank(w, m->ids[k]) < rank(w, m->ids[k - 1]); k--) {
            uint32_t t = m->ids[k];
            m->ids[k] = m->ids[k - 1];
            m->ids[k - 1] = t;
        }
    }
}

static void choose_ids(struct world *w, struct message *m)
{
    uint32_t want = 1 + (uint32_t)rng_below(&w->rng, 4);
    bool hot = rng_below(&w->rng, 100) < w->plan.hot;

    if (hot)
        m->ids[m->n_ids++] = (uint32_t)rng_below(&w->rng, 2);
    while (m->n_ids < want) {
        uint32_t id = (uint32_t)rng_below(&w->rng, w->plan.n_ids - w->plan.n_strangers);
        if (!has_id(m, id))
            m->ids[m->n_ids++] = id;
    }
    sort_ids(w, m);
}

bool client_has_same_ids(const struct message *a, const struct message *b)
{
    bool same = a->n_ids == b->n_ids;

    for (uint32_t i = 0; i < a->n_ids; i++)
        same = same && has_id(b, a->ids[i]);
    return same;
}

void client_vary_ids(struct world *w, struct message *m)
{
    uint32_t primary = m->ids[0];

    m->n_ids = 0;
    choose_ids(w, m);
    if (!has_id(m, primary))
        m->ids[rng_below(&w->rng, m->n_ids)] = primary;
    sort_ids(w, m);
}

bool client_has_tag(const struct message *m, struct bytes facts)
{
    char tag[16];

    if (m->withdraws)
        return wishes_is_withdrawal(facts) && wishes_has_proof(m, facts);
    snprintf(tag, sizeof tag, "t%u", m->first);
    return facts_tag_is_on(facts, bytes_of_str(tag));
}

bool client_has_tally(const struct message *m)
{
    return !m->sale && !m->mandate && !m->is_opening && !m->withdraws && m->errand != ERRAND_ENROL;
}

/* A tenth of the messages are copies: they repeat another message under one of its identities and
 * some other ones. */
static void make_copy(struct world *w, uint32_t k)
{
    struct message *m = &w->messages[k];
    const struct message *of = &w->messages[rng_below(&w->rng, k)];

    if (of->sale)
        return;
    if (!has_id(m, of->ids[0])) {
        m->ids[rng_below(&w->rng, m->n_ids)] = of->ids[0];
        sort_ids(w, m);
    }
    for (uint32_t i = 0; i < k; i++) {
        if (strcmp(w->messages[i].text, of->text) == 0 && client_has_same_ids(&w->messages[i], m))
            return;
    }
    memcpy(m->text, of->text, sizeof m->text);
}

static void add_fact(struct facts_builder *b, enum fact_kind kind, name_id name, const char *sub,
                     msec_t ts, int64_t number)
{
    struct fact f = {.kind = kind,
                     .name = name,
                     .sub = bytes_of_str(sub),
                     .ts = ts,
                     .type = FACT_NUMBER,
                     .number = number};

    facts_builder_add(b, &f);
}

struct bytes client_tally(uint32_t tally)
{
    static const char *const NAMES[TALLIES] = {"tally0", "tally1", "tally2", "tally3"};

    assert(tally < TALLIES);
    return bytes_of_str(NAMES[tally]);
}

static struct bytes keep(struct world *w, struct buf *b)
{
    struct bytes kept = arena_copy(&w->arena, buf_bytes(b));

    buf_free(b);
    return kept;
}

/* The facts that the event must produce, computed without the router's code. */
static struct bytes expected_facts(struct world *w, const struct event_message *e)
{
    struct facts_builder b;
    struct buf out = {0};
    int64_t moment = e->ts * MOMENTS_A_MS;
    struct fact city = {.kind = FACT_LATEST,
                        .name = name_id_of(NAME_TRAIT, e->traits->name),
                        .ts = moment,
                        .type = FACT_TEXT,
                        .text = e->traits->text};

    facts_builder_init(&b, &w->scratch);
    if (e->n_traits)
        facts_builder_add(&b, &city);
    if (!e->is_listed)
        add_fact(&b, FACT_TAG, 0, (const char *)e->tags_add->data, moment, 1);
    for (size_t i = 0; i < e->n_counters; i++)
        add_fact(&b, FACT_SUM, name_id_of(NAME_TRAIT, e->counters[i].name), NULL, 0,
                 e->counters[i].integer);
    if (e->n_spends)
        add_fact(&b, FACT_SUM, name_id_of(NAME_TRAIT, e->spends->name), NULL, 0,
                 -e->spends->integer);
    if (!facts_builder_finish(&b, &out))
        abort();
    return keep(w, &out);
}

static struct named_value integer(struct bytes name, int64_t value)
{
    return (struct named_value){.name = name, .type = VALUE_INTEGER, .integer = value};
}

/* Each event leaves its own tally and tag, so a lost or double-counted event shows. */
bool client_is_patient(const struct world *w, uint32_t message)
{
    return w->plan.has_slow_nodes && message % 3 == 0;
}

static void put_event(struct world *w, uint32_t k, struct named_identity *ids, struct buf *out)
{
    struct message *m = &w->messages[k];
    char tag_text[16], city_text[24];

    snprintf(tag_text, sizeof tag_text, "t%u", m->first);
    snprintf(city_text, sizeof city_text, "c%u%s", m->first,
             w->plan.changes_people && !m->has_copies ? "#mark" : "");
    if (m->is_ahead && m->facts.len == 0)
        m->ts = world_wall(w) + MSEC_PER_DAY / 2;
    struct bytes tag = bytes_of_str(tag_text);
    struct named_value city = {
        .name = bytes_of_str("city"), .type = VALUE_TEXT, .text = bytes_of_str(city_text)};
    struct named_value amount = integer(bytes_of_str("amount"), 5);
    struct named_value counters[] = {
        integer(client_tally(k / TALLY_MESSAGES), INT64_C(1) << 2 * (k % TALLY_MESSAGES)),
        integer(bytes_of_str("points"), k), integer(bytes_of_str("cash"), llabs(m->cash))};
    struct event_message e = {.message_id = bytes_of_str(m->text),
                              .ts = m->ts,
                              .import = w->imports[m->import].id,
                              .is_opening = m->is_opening,
                              .source = bytes_of_str("sim"),
                              .ids = ids,
                              .n_ids = m->n_ids,
                              .traits = &city,
                              .n_traits = 1,
                              .tags_add = &tag,
                              .n_tags_add = 1,
                              .counters = counters,
                              .n_counters = m->cash > 0 ? 3 : 2,
                              .spends = &counters[2],
                              .n_spends = m->cash < 0,
                              .event = bytes_of_str(m->has_behaviour ? "order"
                                                    : m->is_visit    ? "visit"
                                                                     : ""),
                              .fields = &amount,
                              .n_fields = m->has_behaviour};
    m->day = clock_day_of_ms(e.ts);
    if (m->sale)
        e.n_counters = 0;
    if (m->is_opening) {
        e.counters = &counters[2];
        e.n_counters = 1;
        e.adds_balance = w->plan.first_rules < RULES_ONE_MODEL; /* or any cash would withhold it */
    }
    wishes_put(w, m, &e);
    struct request q = {.type = REQUEST_INGEST, .event = &e, .patient = client_is_patient(w, k)};
    if (m->errand)
        guides_put(w, m, &q, &e);
    m->facts = expected_facts(w, &e);
    if (m->sale)
        shop_put(w, m, &e);
    request_encode(&q, out);
}

static void make_request(struct world *w, uint32_t k)
{
    struct message *m = &w->messages[k];
    struct named_identity ids[MESSAGE_IDS_MAX];
    struct request link = {.type = REQUEST_LINK,
                           .fingerprint = k,
                           .ids = ids,
                           .n_ids = 2,
                           .force = m->mandate == MANDATE_FORCE};
    struct buf out = {0};

    for (uint32_t i = 0; i < m->n_ids; i++)
        ids[i] = world_name_of(w, w->ids[m->ids[i]].id);
    if (m->mandate)
        request_encode(&link, &out);
    else
        put_event(w, k, ids, &out);
    m->request = keep(w, &out);
}

void client_put_message(struct world *w, uint32_t message, struct buf *out)
{
    const struct message *m = &w->messages[message];

    if (m->request.len == 0)
        make_request(w, message);
    buf_put(out, m->request.data, m->request.len);
}

/* Some messages are operator links, some earn or spend points, and some are newer than erases. */
static void vary_message(struct world *w, struct message *m)
{
    if (m->n_ids == 2 && world_chance(w, 500)) {
        snprintf(m->text, sizeof m->text, "link-%016x", (unsigned)(m - w->messages));
        m->mandate = w->seed % 2 && world_chance(w, 500) ? MANDATE_FORCE : MANDATE_OPERATOR;
        return;
    }
    m->is_ahead = world_chance(w, 500);
    if (world_chance(w, 400))
        m->cash = world_chance(w, 500) ? 100 : -100;
}

static void plan_event(struct world *w, uint32_t k)
{
    struct message *m = &w->messages[k];

    if (k > 0 && rng_below(&w->rng, 10) == 0)
        make_copy(w, k);
    if (w->plan.changes_people)
        vary_message(w, m);
    m->has_behaviour = !m->mandate && rng_below(&w->rng, 3) == 0;
    m->is_visit = !m->mandate && !m->has_behaviour && k % 2 == 0;
}

void client_plan(struct world *w)
{
    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        struct message *m = &w->messages[k];
        snprintf(m->text, sizeof m->text, "m%u", k);
        m->ts = world_wall(w) - (msec_t)rng_below(&w->rng, 100000);
        m->first = k;
        choose_ids(w, m);
        if (w->plan.has_sales && world_chance(w, 700))
            shop_plan(w, k);
        else
            plan_event(w, k);
        world_schedule(w, (msec_t)rng_below(&w->rng, (uint64_t)w->plan.issue_ms), EVENT_SEND)->a =
            k;
    }
    for (uint32_t k = 0; k < w->plan.n_reads; k++)
        world_schedule(w, (msec_t)rng_below(&w->rng, (uint64_t)w->plan.issue_ms + 1500),
                       EVENT_READ);
}

/* Sends to any router, even while another still handles the message; sometimes to two at once. */
void client_send(struct world *w, uint32_t message)
{
    struct message *m = &w->messages[message];
    uint32_t copies = rng_below(&w->rng, 10) == 0 ? 2 : 1;

    if (m->acked || imports_is_held(m))
        return;
    if (!imports_may_send(w, m)) {
        world_schedule(w, world_between(w, 50, 600), EVENT_SEND)->a = message;
        return;
    }
    m->attempts++;
    if (m->attempts == 1)
        m->sent_at = w->steps;
    for (uint32_t i = 0; i < copies; i++) {
        uint32_t router = (uint32_t)rng_below(&w->rng, w->plan.n_routers);
        struct event *e;
        if (world_chance(w, w->plan.loss))
            continue;
        e = world_schedule(w, (msec_t)rng_below(&w->rng, (uint64_t)w->plan.delay_max),
                           EVENT_ARRIVE);
        e->a = message;
        e->b = router;
        if (world_chance(w, 20))
            calls_send(w, router, CALL_TRESPASS, message);
    }
    world_schedule(w, 300 + (msec_t)rng_below(&w->rng, 2500), EVENT_SEND)->a = message;
}

/* The audit log fails at times. A router that has missed a clock jump sees new events as being in
 * the future, and such a shard the id of a new import. */
static bool may_retry(const struct world *w, const struct message *m, enum error_code code)
{
    bool may_seem_future = m->is_ahead || m->import || (m->wish.has_statement && m->wish.is_dated);

    return error_is_retryable(code) || (code == ERR_IO && m->mandate) ||
           (code == ERR_INVALID && may_seem_future && w->days_ms > 0);
}

bool client_has_spend(const struct message *m)
{
    return m->sale ? m->sale->says.spent[COINS] || m->sale->says.spent[MILES] : m->cash < 0;
}

void client_on_answer(struct world *w, uint32_t message, const struct response *a)
{
    struct message *m = &w->messages[message];

    if (m->errand && guides_on_answer(w, m, a)) {
        client_on_acked(w, message);
        return;
    }
    if (a->code == ERR_UNDONE && (imports_undone_at(w, w->shards[0].machine) & sender_of(m))) {
        w->seen.late_rows++;
        client_on_acked(w, message);
        return;
    }
    if ((a->code == ERR_ERASED && w->seen.erases) || wishes_refuses_yes(w, m, a) ||
        (a->code == ERR_UNKNOWN_NAME && m->sale && w->plan.gains_key) ||
        (a->code == ERR_SHORT && client_has_spend(m)) || (a->code == ERR_NOT_FOUND && m->mandate) ||
        ((a->code == ERR_TOO_OLD || a->code == ERR_TOO_LARGE || a->code == ERR_INVALID) &&
         m->key[0])) { /* till.c judges */
        w->seen.replays += a->code == ERR_ERASED;
        w->seen.shorts += a->code == ERR_SHORT;
        wishes_on_refusal(w, m);
        client_on_acked(w, message);
        return;
    }
    bool is_refused_link = a->code == ERR_CONFLICT && m->mandate && a->n_refused > 0;
    if (a->code != ERR_OK && !is_refused_link) {
        if (!may_retry(w, m, a->code))
            world_fail(w, "m%u is answered %s", message, error_name(a->code));
        return;
    }
    if (!m->committed && !m->is_twin && !m->was_undone) {
        world_fail(w, "m%u is acknowledged and was not applied", message);
        return;
    }
    if (world_chance(w, w->plan.loss))
        return;
    m->told = a->profile;
    world_schedule(w, (msec_t)rng_below(&w->rng, (uint64_t)w->plan.delay_max), EVENT_ACKED)->a =
        message;
}

void client_on_acked(struct world *w, uint32_t message)
{
    struct message *m = &w->messages[message];

    if (m->acked)
        return;
    m->acked = true;
    m->ack_number = w->acks++;
    m->acked_at = w->steps;
}

/* --- reads --- */

static uint32_t some_told(struct world *w)
{
    uint32_t from = (uint32_t)rng_below(&w->rng, w->plan.n_messages);

    for (uint32_t i = 0; i < w->plan.n_messages; i++) {
        uint32_t k = (from + i) % w->plan.n_messages;
        if (w->messages[k].acked && w->messages[k].told)
            return k;
    }
    return MESSAGES_MAX;
}

void client_ask(struct world *w, uint32_t router, uint32_t id)
{
    struct read_op *d;

    assert(w->n_reads < READS_MAX);
    d = &w->reads[w->n_reads];
    *d = (struct read_op){.id = id,
                          .want_profile = rng_below(&w->rng, 3) != 0,
                          .acks = w->acks,
                          .asked_at = w->steps};
    if (id >= w->plan.n_ids || (w->plan.changes_people && world_chance(w, 300))) {
        d->id = IDS_MAX;
        d->message = some_told(w);
        if (d->message < MESSAGES_MAX)
            d->profile = w->messages[d->message].told;
        d->want_profile = true;
    }
    w->n_reads++;
    if (w->plan.changes_people)
        sights_note(w);
    calls_send(w, router, CALL_READ, w->n_reads - 1);
}

void client_put_read(struct world *w, uint32_t read, struct buf *out)
{
    const struct read_op *d = &w->reads[read];
    struct request q = {.type = d->want_profile ? REQUEST_PROFILE : REQUEST_RESOLVE};

    if (d->id < IDS_MAX)
        q.id = world_name_of(w, w->ids[d->id].id);
    else
        q.profile = d->profile ? d->profile : 1; /* an unused One-ID */
    request_encode(&q, out);
}

static id_set ids_of_view(struct world *w, const struct profile_view *v)
{
    id_set set = 0;

    for (size_t i = 0; i < v->n_ids; i++) {
        const struct schema_namespace *ns =
            schema_namespace_by_name(&w->config->schema, v->ids[i].ns);
        uint32_t id = IDS_MAX;
        if (ns)
            id = world_id_of(w, (struct identity){ns->id, v->ids[i].value});
        if (id < IDS_MAX)
            set |= UINT64_C(1) << id;
    }
    return set;
}

static bool has_seen(const struct read_op *d, uint32_t message)
{
    return d->saw[message / 64] >> message % 64 & 1;
}

/* A view is a consistent snapshot: its counter is the sum of the messages whose tags it shows. */
static void take_tags(struct world *w, struct read_op *d, uint32_t read,
                      const struct profile_view *v)
{
    int64_t sum = 0, points = 0;

    for (size_t i = 0; i < v->n_tags; i++) {
        struct bytes tag = v->tags[i];
        uint32_t k = 0;
        if (bytes_equal(tag, bytes_of_str(WISHES_TAG)))
            continue;
        for (size_t c = 1; c < tag.len; c++)
            k = k * 10 + (uint32_t)(tag.data[c] - '0');
        if (k >= w->plan.n_messages) {
            world_fail(w, "read %u shows a message that nobody sent", read);
            return;
        }
        d->saw[k / 64] |= UINT64_C(1) << k % 64;
        sum += client_has_tally(&w->messages[k]) ? k : 0;
    }
    for (size_t i = 0; i < v->n_counters; i++)
        points +=
            bytes_equal(v->counters[i].name, bytes_of_str("points")) ? v->counters[i].integer : 0;
    if (points != sum)
        world_fail(w, "read %u shows %" PRId64 " points and tags of %" PRId64, read, points, sum);
}

/* The answer must include every message acknowledged before the read, whichever identity was asked
 * for. */
static void check_view(struct world *w, const struct read_op *d, uint32_t read,
                       const struct profile_view *v)
{
    id_set ids = ids_of_view(w, v);

    for (uint32_t k = 0; k < w->plan.n_messages && !w->failed; k++) {
        const struct message *m = &w->messages[k];
        bool mine = d->id < IDS_MAX ? (m->linked >> d->id & 1) != 0 : k == d->message;
        if (!m->acked || m->ack_number >= d->acks || !mine)
            continue;
        if ((ids & m->linked) != m->linked)
            world_fail(w, "read %u does not show all identities of m%u", read, k);
        else if (!has_seen(d, m->is_twin ? m->twin : k))
            world_fail(w, "read %u does not show m%u", read, k);
    }
}

/* With wrong clocks, a tombstone may be dropped before another that leads to it
 * (docs/internals/protocol.md, limits). */
static bool may_be_lost(struct world *w, one_id profile)
{
    const struct ghost *g = ghost_find(w, profile);

    for (int hops = 0; g && hops <= IDS_MAX; hops++) {
        if (g->dropped)
            return true;
        g = g->state == PROFILE_REDIRECT ? ghost_find(w, g->target) : NULL;
    }
    return false;
}

static void check_not_found(struct world *w, const struct read_op *d, uint32_t read)
{
    if (d->id == IDS_MAX) {
        if (d->profile && !may_be_lost(w, d->profile))
            world_fail(w, "read %u does not find a One-ID that a client received", read);
        return;
    }
    for (uint32_t k = 0; k < w->plan.n_messages; k++) {
        const struct message *m = &w->messages[k];
        if (m->acked && m->ack_number < d->acks && (m->linked >> d->id & 1))
            world_fail(w, "read %u does not find the identity of m%u", read, k);
    }
}

void client_on_read(struct world *w, uint32_t read, const struct response *a)
{
    struct read_op *d = &w->reads[read];
    struct profile_view *v = NULL;
    struct error err;

    w->seen.reads++;
    d->answered_at = w->steps;
    d->is_busy = a->code == ERR_BUSY;
    if (a->code == ERR_NOT_FOUND) {
        d->answered = true;
        d->shown = d->id < IDS_MAX;
        if (w->plan.changes_people)
            sights_check(w, read, 0, 0);
        else
            check_not_found(w, d, read);
        return;
    }
    if (a->code != ERR_OK) {
        if (!error_is_retryable(a->code))
            world_fail(w, "read %u is answered %s", read, error_name(a->code));
        return;
    }
    d->answered = true;
    if (!d->want_profile) {
        const struct ghost *g = ghost_find(w, a->profile);
        if (w->plan.changes_people)
            sights_check(w, read, a->profile, 0);
        else if (!g || (d->id < IDS_MAX && !(g->ids >> d->id & 1)))
            world_fail(w, "read %u resolves to a profile that never held it", read);
        return;
    }
    if (profile_decode(a->view, &w->scratch, &v, &err) != ERR_OK) {
        world_fail(w, "read %u: the profile does not decode: %s", read, err.msg);
        return;
    }
    if (v->id != a->profile)
        world_fail(w, "read %u answers %" PRIx64 " with the view of %" PRIx64, read, a->profile,
                   v->id);
    d->shown = true;
    take_tags(w, d, read, v);
    if (w->plan.changes_people)
        sights_check(w, read, a->profile, ids_of_view(w, v));
    else
        check_view(w, d, read, v);
}
