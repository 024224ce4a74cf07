#include "imports.h"

#include "drill.h"

#include <import_list.h>
#include <proto/imports.h>
#include <segment/catalogue.h>

#include <assert.h>
#include <inttypes.h>

enum { ROWS_MAX = TALLIES * TALLY_MESSAGES, DRILL_ROWS = 6 };

/* --- planning --- */

static bool has_equal(const struct world *w, const struct message *m)
{
    for (const struct message *o = w->messages; o < m; o++) {
        if (o->first == m->first && o->import == m->import && client_has_same_ids(o, m))
            return true;
    }
    return false;
}

static void append(struct world *w)
{
    world_schedule(w, world_between(w, 0, (uint32_t)w->plan.issue_ms), EVENT_SEND)->a =
        w->plan.n_messages++;
}

/* Mostly under the same identities. One that is no sale has its own tag and tally, which show which
 * of the two counts. */
static void repeat(struct world *w, struct message *of, uint32_t import)
{
    uint32_t k = w->plan.n_messages;
    struct message *m = &w->messages[k];

    if (k == ROWS_MAX || of->mandate)
        return;
    *m = *of;
    m->import = import;
    m->first = of->sale ? of->first : k;
    if (!of->is_opening && world_chance(w, 250))
        client_vary_ids(w, m);
    if (has_equal(w, m))
        return;
    if (of->sale)
        shop_repeat(w, k, of);
    append(w);
}

/* As an importer sends them: all have one message id. They are older than all other cash. */
static void add_opening(struct world *w, uint32_t import)
{
    uint32_t k = w->plan.n_messages, id = world_between(w, 0, w->plan.n_ids - 1);

    if (k == ROWS_MAX)
        return;
    w->messages[k] = (struct message){.text = "opening",
                                      .ids = {id},
                                      .n_ids = 1,
                                      .ts = world_wall(w) - MSEC_PER_DAY - k,
                                      .cash = 100,
                                      .is_opening = true,
                                      .first = k,
                                      .import = import};
    append(w);
}

static void add_visit(struct world *w, uint32_t import, uint32_t a, uint32_t b)
{
    uint32_t k = w->plan.n_messages;
    struct message *m = &w->messages[k];

    if (k == ROWS_MAX)
        return;
    *m = (struct message){.ids = {a, b},
                          .n_ids = 2,
                          .ts = world_wall(w) - k,
                          .is_visit = true,
                          .first = k,
                          .import = import};
    snprintf(m->text, sizeof m->text, "m%u", k);
    append(w);
}

/* Only the first import joins the two, and both use one device. */
static void add_wrong_merge(struct world *w)
{
    uint32_t device = w->plan.n_ids - 1;

    add_visit(w, 1, device - 2, device - 1);
    add_visit(w, 0, device - 2, device);
    add_visit(w, world_between(w, 0, w->plan.n_imports), device - 1, device);
}

static void plan_import(struct world *w, uint32_t number)
{
    struct import *i = &w->imports[number];
    uint32_t issue_ms = (uint32_t)w->plan.issue_ms;

    i->wants_undo = number == 1 || world_chance(w, 500);
    i->undo_ms =
        w->now + world_between(w, w->plan.steps_lag ? issue_ms : issue_ms / 3, issue_ms + 1200);
    i->token = rng_u64(&w->rng) | 1;
    if (number > 1 && w->imports[number - 1].wants_undo && world_chance(w, 400)) {
        i->after = number - 1;
        i->undo_ms = w->imports[i->after].undo_ms + world_between(w, 300, 1500);
    }
    world_schedule(w, world_between(w, 0, issue_ms / 4), EVENT_IMPORT)->a = number;
}

static uint32_t some_import(struct world *w)
{
    uint32_t number = world_between(w, 1, w->plan.n_imports);

    return w->imports[number].after && world_chance(w, 800) ? w->imports[number].after : number;
}

static void plan_drill(struct world *w)
{
    uint32_t n = w->plan.n_messages;

    for (uint32_t i = 0; i < DRILL_ROWS; i++) {
        struct message *m = &w->messages[world_between(w, 0, n - 1)];
        if (i == 0)
            repeat(w, m, IMPORT_OF_DRILL);
        else if (!m->mandate && !m->has_copies)
            m->import = IMPORT_OF_DRILL;
    }
}

static void trace_message(struct world *w, uint32_t message)
{
    const struct message *m = &w->messages[message];
    char ids[MESSAGE_IDS_MAX * sizeof w->ids->text] = "";

    for (uint32_t i = 0; i < m->n_ids; i++)
        snprintf(ids + strlen(ids), sizeof ids - strlen(ids), " %s", w->ids[m->ids[i]].text);
    world_trace(w, "m%u of import %u has the id %s, the key '%s', the tag t%u, and%s", message,
                m->import, m->text, m->key, m->first, ids);
    if (m->sale)
        world_trace(
            w, "m%u has the content %u, refund %u, void %d, updated %" PRId64 ", sent %" PRId64,
            message, m->sale->content, m->sale->refund, m->sale->is_void, m->sale->updated,
            m->sale->sent);
}

void imports_plan(struct world *w)
{
    uint32_t n = w->plan.n_messages;

    if (w->plan.n_imports == 0)
        return;
    for (uint32_t i = 1; i <= w->plan.n_imports; i++)
        plan_import(w, i);
    uint32_t share = world_between(w, 250, 800);
    for (struct message *m = w->messages; m < w->messages + n; m++)
        m->import = !m->mandate && world_chance(w, share) ? some_import(w) : 0;
    for (uint32_t left = world_between(w, 0, 4); left > 0; left--)
        add_opening(w, world_chance(w, 700) ? some_import(w) : 0);
    if (w->plan.n_strangers > 0)
        add_wrong_merge(w);
    n = w->plan.n_messages;
    for (struct message *m = w->messages; m < w->messages + n; m++) {
        if (m->import && w->imports[m->import + 1].after && world_chance(w, 700))
            repeat(w, m, m->import + 1);
        if (world_chance(w, m->import ? 350 : 100))
            repeat(w, m, m->import && world_chance(w, 600) ? 0 : some_import(w));
    }
    if (w->plan.has_drill)
        plan_drill(w);
    for (uint32_t k = 0; k < w->plan.n_messages; k++)
        trace_message(w, k);
}

/* --- questions --- */

bool imports_may_send(const struct world *w, const struct message *m)
{
    return m->import == 0 || w->imports[m->import].id != 0;
}

bool imports_is_held(const struct message *m)
{
    return m->import >= IMPORT_OF_DRILL && m->attempts == 0;
}

uint32_t imports_find(const struct world *w, uint32_t id)
{
    uint32_t i = 0;

    while (i < IMPORTS_MAX && w->imports[i].id != id)
        i++;
    assert(i < IMPORTS_MAX);
    return i;
}

sender_set imports_undone_at(const struct world *w, const struct machine *m)
{
    sender_set all = 0;

    for (uint32_t i = 1; i < IMPORTS_MAX; i++) {
        if (w->imports[i].id && catalogue_has_undone(machine_catalogue(m), w->imports[i].id))
            all |= 1U << i;
    }
    return all;
}

sender_set imports_closed_at(const struct world *w, const struct machine *m)
{
    sender_set all = 0;

    for (uint32_t i = 1; i < IMPORTS_MAX; i++) {
        if (w->imports[i].id && w->imports[i].id <= machine_catalogue(m)->closed_import)
            all |= 1U << i;
    }
    return all & ~imports_undone_at(w, m);
}

static bool has_request(const struct import *i)
{
    return i->token && (!i->id || (i->wants_undo && !i->is_undo_answered));
}

bool imports_are_done(struct world *w)
{
    if (w->plan.n_imports == 0)
        return true;
    for (const struct import *i = w->imports; i < w->imports + IMPORTS_MAX; i++) {
        if (has_request(i))
            return false;
    }
    for (uint32_t s = 0; s < w->n_shards; s++) {
        if (machine_imports_due(w->shards[s].machine) != INT64_MAX)
            return false;
    }
    return import_list_undoing(w->shards[0].machine) == 0;
}

bool imports_are_decided(struct world *w)
{
    const struct machine *m = w->shards[0].machine;
    sender_set decided = imports_undone_at(w, m) | imports_closed_at(w, m);

    for (uint32_t i = 1; i < IMPORTS_MAX; i++) {
        if (w->imports[i].id && !(decided >> i & 1))
            return false;
    }
    return w->plan.n_imports == 0 || (schema_is_everywhere(w) && imports_are_done(w));
}

/* --- requests --- */

void imports_ask(struct world *w, uint32_t import, enum import_step step)
{
    calls_send(w, world_between(w, 0, w->plan.n_routers - 1), CALL_IMPORT,
               step * IMPORTS_MAX + import);
}

void imports_visit(struct world *w, uint32_t import)
{
    static const enum import_step MEANWHILE[] = {IMPORT_BEGIN, IMPORT_END, IMPORT_PREVIEW,
                                                 IMPORT_PROGRESS};
    struct import *i = &w->imports[import];

    if (!has_request(i))
        return;
    if (i->after && has_request(&w->imports[i->after]))
        world_trace(w, "import %u waits", import);
    else if (!i->id)
        imports_ask(w, import, IMPORT_BEGIN);
    else if (w->now >= i->undo_ms)
        imports_ask(w, import, IMPORT_UNDO);
    else if (world_chance(w, 150))
        imports_ask(w, import, MEANWHILE[world_between(w, 0, 3)]);
    world_schedule(w, world_between(w, 50, 400), EVENT_IMPORT)->a = import;
}

void imports_put(struct world *w, uint32_t call, struct buf *out)
{
    static const enum request_type TYPES[] = {[IMPORT_BEGIN] = REQUEST_IMPORT_BEGIN,
                                              [IMPORT_END] = REQUEST_IMPORT_END,
                                              [IMPORT_PREVIEW] = REQUEST_UNDO_PREVIEW,
                                              [IMPORT_UNDO] = REQUEST_UNDO,
                                              [IMPORT_PROGRESS] = REQUEST_UNDO_PROGRESS};
    const struct import *i = &w->imports[call % IMPORTS_MAX];
    struct request q = {.type = TYPES[call / IMPORTS_MAX]};

    if (q.type == REQUEST_IMPORT_BEGIN)
        q.fingerprint = i->token;
    else
        q.import = i->id;
    if (q.type == REQUEST_UNDO_PREVIEW)
        q.cursor = i->cursor;
    struct buf choice = {0};
    Oneid__V1__ImportEntry entry = {GENERATED(import_entry), .removes_opt_outs = true};
    if (q.type == REQUEST_UNDO)
        generated_pack(&entry.base, &choice);
    q.change = buf_bytes(&choice);
    request_encode(&q, out);
    buf_free(&choice);
}

static void take_id(struct world *w, struct import *i, const struct response *a)
{
    struct error err;
    const Oneid__V1__ImportList *l =
        generated_unpack(&oneid__v1__import_list__descriptor, a->rows, &w->scratch, &err);

    if (!l || l->n_imports == 0) {
        world_fail(w, "an import begins, and gets no id");
        return;
    }
    for (const struct import *o = w->imports; o < w->imports + IMPORTS_MAX; o++) {
        if (o->id && (o == i) != (o->id == l->imports[0]->id))
            world_fail(w, "two imports have one id, or a retry gets another");
    }
    i->id = l->imports[0]->id;
    i->began_ms = l->imports[0]->began_ms;
    world_trace(w, "import %td has the id %u", i - w->imports, i->id);
}

static void take_decision(struct world *w, uint32_t import, enum error_code code)
{
    const struct machine *m = w->shards[0].machine;
    sender_set told = code == ERR_OK ? imports_undone_at(w, m) : imports_closed_at(w, m);

    if (!(told >> import & 1))
        world_fail(w, "the undo of import %u is answered %s, against the decision", import,
                   error_name(code));
    w->imports[import].is_undo_answered = true;
}

void imports_on_answer(struct world *w, uint32_t call, const struct response *a)
{
    uint32_t import = call % IMPORTS_MAX;
    enum import_step step = call / IMPORTS_MAX;
    const struct machine *m = w->shards[0].machine;
    bool is_decided = (imports_undone_at(w, m) | imports_closed_at(w, m)) >> import & 1;

    if (error_is_retryable(a->code) || a->code == ERR_IO || world_chance(w, w->plan.loss))
        return;
    if (step == IMPORT_UNDO && (a->code == ERR_OK || a->code == ERR_TOO_OLD))
        take_decision(w, import, a->code);
    else if (a->code != ERR_OK && !(step == IMPORT_PREVIEW && is_decided))
        world_fail(w, "request %d of import %u is answered %s", (int)step, import,
                   error_name(a->code));
    else if (step == IMPORT_BEGIN)
        take_id(w, &w->imports[import], a);
    else if (step == IMPORT_PREVIEW && a->code == ERR_OK)
        drill_on_preview(w, import, a);
}
