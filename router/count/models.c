/* Requests about predictions and recommenders. Each begins with the catalogue, and sends one
 * command to shard 0. If that changes a computed trait, the other shards get the catalogue too.
 * An edit or a deletion first reads the model, because messages and campaigns may need it. */
#include "campaigns.h"
#include "sending.h"

#include <base/arena_must.h>
#include <base/iso_time.h>
#include <permit/permit.h>
#include <proto/model.h>

#include <assert.h>
#include <stdio.h>

struct gather_model {
    struct command change;
    Oneid__V1__Model next;       /* a deletion has neither kind */
    const Oneid__V1__Model *old; /* NULL: the name is free */
    bool is_read;
};

/* --- uses of a model --- */

static bool loses_list(const struct gather_model *m, const char *list)
{
    return m && m->old && model_find_list(m->old, list) && !model_find_list(&m->next, list);
}

enum error_code models_check_list(const struct gather *g, const char *list, struct error *err)
{
    return loses_list(g->model, list)
               ? error_set(err, ERR_CONFLICT,
                           CODED(model_list_needed, "the list '%s' would be gone"), list)
               : ERR_OK;
}

struct catalogue *models_catalogue_after(struct gather *g)
{
    assert(g->model->is_read && g->model->old);
    const Oneid__V1__Model *old = g->model->old, *d = &g->model->next;
    struct catalogue *next = NULL;
    struct error err;
    for (size_t i = 0; old->recommender && !d->prediction && i < old->recommender->n_lists; i++) {
        if (loses_list(g->model, old->recommender->lists[i]->name))
            return catalogue_keep(g->catalogue);
    }
    if (old->prediction && g->type == REQUEST_MODEL_DELETE)
        (void)catalogue_remove_trait(g->catalogue, g->name, &next, &err);
    else if (old->prediction && d->prediction && !model_has_same_meaning(old, d))
        (void)catalogue_define_trait(g->catalogue, g->name, bytes_of_str(MODEL_UNTRAINED_TRAIT),
                                     NULL, &next, &err);
    return next;
}

struct trained_walk {
    struct measure_walk walk;
    const struct catalogue *catalogue;
    struct bytes untrained;
};

static bool is_term_trained(void *ctx, const struct expr *e)
{
    struct trained_walk *w = ctx;
    const struct catalogue_entry *saved =
        e->kind == EXPR_SEGMENT ? catalogue_find(w->catalogue, e->name) : NULL;
    return !saved || saved->code != ERR_OK || expr_walk(segment_expr(saved->segment), &w->walk);
}

static bool is_measure_trained(void *ctx, const struct measure *m)
{
    struct trained_walk *w = ctx;
    const struct catalogue_entry *trait =
        m->kind == MEASURE_COMPUTED ? catalogue_find_trait(w->catalogue, m->text) : NULL;
    w->untrained = m->text;
    return !trait ||
           !bytes_equal(segment_text(trait->segment), bytes_of_str(MODEL_UNTRAINED_TRAIT));
}

enum error_code models_check_trained(const struct catalogue *c, const struct expr *e,
                                     struct error *err)
{
    struct trained_walk w = {{is_term_trained, is_measure_trained, &w, true}, .catalogue = c};
    if (expr_walk(e, &w.walk))
        return ERR_OK;
    return error_set(err, ERR_CONFLICT,
                     CODED(model_untrained, "nobody has a chance '%.*s' until a training passes "
                                            "its test; see `oneidctl predict show`"),
                     (int)w.untrained.len, (const char *)w.untrained.data);
}

/* --- requests --- */

static struct bytes pack(struct gather *g, const ProtobufCMessage *m)
{
    uint8_t *packed = arena_must(&g->arena, protobuf_c_message_get_packed_size(m) + 1);
    return bytes_of(packed, protobuf_c_message_pack(m, packed));
}

static msec_t next_due_ms(int32_t today, const Oneid__V1__ModelVersion *result)
{
    char text[sizeof(struct iso_text) + 8];
    msec_t ms = 0;
    const int32_t day = today + (result->blend ? MODEL_RECOMMENDER_DAYS : MODEL_PREDICTION_DAYS);
    (void)snprintf(text, sizeof text, "%sT03:00", iso_time_date(day).text);
    return iso_time_parse(bytes_of_str(text), &ms) ? ms : (msec_t)day * MSEC_PER_DAY;
}

enum error_code models_open(struct gather *g, const struct gather_start *s)
{
    if (g->type == REQUEST_MODELS)
        return ERR_OK;
    Oneid__V1__ModelChange *c = generated_unpack(&oneid__v1__model_change__descriptor,
                                                 g->command.content, &g->arena, &g->err);
    if (!c)
        return error_set(&g->err, ERR_INVALID, "change: expected a ModelChange");
    if (g->type == REQUEST_MODEL_DEFINE && model_parse(c, &g->arena, &g->err) != ERR_OK)
        return g->err.code;
    c->text = c->path = NULL;
    c->request = g->type;
    c->nonce = s->listing;
    c->expected = g->expected;
    c->next_due_ms = c->result ? next_due_ms(s->today, c->result) : 0;
    g->command.content = pack(g, &c->base);
    if ((g->type == REQUEST_MODEL_DEFINE && !c->only_new) || g->type == REQUEST_MODEL_DELETE)
        *(g->model = arena_must(&g->arena, sizeof *g->model)) = (struct gather_model){
            .change = g->command,
            .next = {GENERATED(model), .prediction = c->prediction, .recommender = c->recommender}};
    return ERR_OK;
}

void models_advance(struct gather *g, msec_t now, struct gather_effects *fx)
{
    assert(!g->model || g->type == REQUEST_MODEL_DEFINE || g->type == REQUEST_MODEL_DELETE);
    assert(!g->wanted_there || (g->type != REQUEST_MODELS && (!g->model || g->model->is_read)));
    if (g->wanted_there) { /* shard 0 has answered */
        change_carry(g, now, fx);
    } else {
        if (g->model && !g->model->is_read)
            g->command = (struct command){.type = COMMAND_MODELS, .name = g->name};
        sending_rest_all(g);
        g->phase = PHASE_ASKING;
        sending_ask(g, AUTHORITY, PART_ASKED, now, fx);
    }
}

/* Reports describe all people, and conditions may name hidden fields. */
static void restrict_page(struct gather *g, Oneid__V1__ModelPage *page)
{
    struct permit_view view = {.grant = g->grant, .catalogue = g->catalogue};
    size_t n = 0;
    for (size_t i = 0; i < page->n_models; i++) {
        Oneid__V1__Model *m = page->models[i];
        m->n_reports = 0;
        m->waiting = NULL;
        m->failure = NULL;
        if (m->in_use)
            m->in_use->report = NULL;
        if (m->prediction) {
            m->prediction->will = m->prediction->for_ = NULL;
            m->prediction->n_measures = 0;
        }
        if (!m->prediction || permit_trait(&view, bytes_of_str(m->name)))
            page->models[n++] = m;
    }
    page->n_models = n;
    page->run = NULL;
}

static void take_old(struct gather *g, const Oneid__V1__ModelPage *page, msec_t now,
                     struct gather_effects *fx)
{
    assert(g->command.type == COMMAND_MODELS && !g->model->old);
    g->model->is_read = true;
    g->model->old = page->n_models > 0 ? page->models[0] : NULL;
    g->command = g->model->change;
    if (g->model->old && automations_check_change(g) != ERR_OK)
        sending_fail(g, g->err.code, fx);
    else if (!g->model->old || !campaigns_guard(g, now, fx))
        models_advance(g, now, fx);
}

bool models_take(struct gather *g, const struct reply *r, msec_t now, struct gather_effects *fx)
{
    Oneid__V1__ModelPage *page =
        generated_unpack(&oneid__v1__model_page__descriptor, r->rows, &g->arena, &g->err);
    if (page && g->model && !g->model->is_read) {
        take_old(g, page, now, fx);
        return false;
    }
    if (page && g->grant)
        restrict_page(g, page);
    if (!page || (g->type == REQUEST_MODELS && g->name.len > 0 && page->n_models == 0)) {
        sending_fail(g, page ? model_not_found(&g->err) : g->err.code, fx);
        return false;
    }
    g->answer.rows = pack(g, &page->base);
    g->wanted_there = g->type != REQUEST_MODELS && r->catalogue > g->catalogue->version;
    if (!g->wanted_there)
        sending_finish(g, fx);
    return g->wanted_there;
}
