/* /v1/predictions and /v1/recommenders. One handler serves both kinds. */
#include "ask.h"

#include <base/arguments.h>
#include <base/coded.h>
#include <client/models.h>
#include <formats/models.h>
#include <http/account.h>
#include <reads/reads.h>
#include <recommend/shown.h>
#include <training/training.h>

static bool is_of_recommenders(const struct exchange *x)
{
    return strstr(exchange_route(x)->path, "/recommenders") != NULL;
}

static void emit_has_trainer(struct emit *e, const struct ask *a)
{
    emit_bool(e, "has_trainer", training_is_configured(a->x));
}

static void write_list(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    emit_object(e, NULL);
    models_emit_list(e, models_of(r), is_of_recommenders(a->x));
    emit_has_trainer(e, a);
    emit_end(e);
}

void reads_models(struct exchange *x)
{
    struct ask *a = ask_begin(x, "");
    if (a)
        ask_call(a, models_get(exchange_client(x), NULL), write_list);
}

/* --- one model --- */

static void write_model(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    emit_object(e, NULL);
    if (models_first(r)) {
        models_emit(e, models_first(r));
        emit_has_trainer(e, a);
    } else {
        emit_string(e, "deleted", exchange_param(a->x, "name"));
    }
    emit_end(e);
}

static void on_changed(struct ask *a, const struct oneid_result *r)
{
    training_wake(a->x);
    ask_answer(a, r);
}

/* `d` NULL: a deletion. False ENDS the exchange. */
static bool may_replace(const struct ask *a, const Oneid__V1__Model *old,
                        const struct models_definition *d)
{
    struct shown_change change;
    struct error err;
    struct exchange *x = a->x;
    size_t at = 0;
    if (!ask_has_version(a, model_version(old)))
        return false;
    if (!shown_removes_lists(&change, old, d, exchange_arena(x)))
        return true;
    for (const struct cluster_source *s; (s = exchange_next_file_source(x, &at));) {
        if (shown_check(&change, s, &err) != ERR_OK) {
            exchange_fail(x, 409, "conflict", "%s", err.msg);
            return false;
        }
    }
    return true;
}

struct change {
    enum { CHANGE_NONE, CHANGE_DELETE, CHANGE_TRAIN, CHANGE_ACCEPT } kind;
    uint64_t ended_ms; /* of the waiting version that the caller has seen; 0: not given */
};

static struct oneid_call *start(const struct ask *a, const struct change *c)
{
    const char *name = exchange_param(a->x, "name");
    if (c->kind == CHANGE_ACCEPT)
        return models_accept(exchange_client(a->x), name, (int64_t)c->ended_ms);
    return (c->kind == CHANGE_DELETE ? models_delete : models_make_due)(ask_versioned(a), name);
}

static void on_found(struct ask *a, const struct oneid_result *r)
{
    const struct change *c = a->ctx;
    if (!models_is_of_kind(models_first(r), is_of_recommenders(a->x))) {
        exchange_fail(a->x, 404, "not_found",
                      CODED(model_of_other_kind, "this name belongs to a model of the other kind"));
    } else if (c->kind == CHANGE_NONE) {
        ask_answer(a, r);
    } else if (c->kind != CHANGE_DELETE || may_replace(a, models_first(r), NULL)) {
        a->delay = on_changed;
        ask_call(a, start(a, c), write_model);
    }
}

/* Both kinds share their names, so a change reads the model first. */
static void find(struct exchange *x, struct change c)
{
    struct ask *a = c.ended_ms ? exchange_alloc(x, sizeof *a)
                               : ask_begin(x, c.kind == CHANGE_DELETE ? "version" : "");
    if (!a)
        return;
    a->x = x;
    a->ctx = memcpy(exchange_alloc(x, sizeof c), &c, sizeof c);
    a->delay = on_found;
    ask_call(a, models_get(exchange_client(x), exchange_param(x, "name")), write_model);
}

void reads_model(struct exchange *x)
{
    find(x, (struct change){.kind = CHANGE_NONE});
}

void reads_model_delete(struct exchange *x)
{
    find(x, (struct change){.kind = CHANGE_DELETE});
}

void reads_model_train(struct exchange *x)
{
    find(x, (struct change){.kind = CHANGE_TRAIN});
}

void reads_model_accept(struct exchange *x)
{
    struct change c = {.kind = CHANGE_ACCEPT};
    const char *text = exchange_query(x, "ended_ms");
    if (text && (!argument_parse_number(text, INT64_MAX, &c.ended_ms) || c.ended_ms == 0 ||
                 exchange_query_name(x, 1)))
        exchange_fail(x, 400, "invalid",
                      "expected no parameter but ended_ms, as in the waiting version's report");
    else
        find(x, c);
}

/* `old` NULL: the name is free. */
static void define(struct ask *a, const struct oneid_result *old)
{
    a->delay = on_changed;
    a->recover = NULL;
    if (may_replace(a, old ? models_first(old) : NULL, a->ctx))
        ask_call(a, models_define(ask_versioned(a), exchange_param(a->x, "name"), a->ctx),
                 write_model);
}

static bool on_missing(struct ask *a, enum oneid_code code)
{
    if (code == ONEID_ERR_NOT_FOUND)
        define(a, NULL);
    return code == ONEID_ERR_NOT_FOUND;
}

void reads_model_define(struct exchange *x)
{
    struct ask *a = ask_begin_with_url(x, "only_new, version");
    if (!a)
        return;
    const struct models_definition d = {.text = exchange_body(x),
                                        .is_recommender = is_of_recommenders(x),
                                        .only_new = a->query.only_new};
    a->delay = define;
    a->recover = on_missing;
    a->ctx = memcpy(exchange_alloc(x, sizeof d), &d, sizeof d);
    ask_call(a, models_get(exchange_client(x), exchange_param(x, "name")), NULL);
}
