#include "others.h"

#include "sight.h"

#include <mask/mask.h>
#include <proto/grant.h>

struct finding {
    struct job *job;
    struct others *others;
    uint64_t self;
    size_t at;
    void (*then)(struct job *j);
};

static void resolve_next(struct finding *f);

static void on_why(void *ctx, const struct oneid_result *r)
{
    struct finding *f = ctx;
    others_sift(&f->others->list[f->at++], r);
    if (oneid_result_code(r) == ONEID_ERR_TIMEOUT) {
        f->at = f->others->n;
        f->others->is_partial = true;
    }
    resolve_next(f);
}

/* A scope hides separations, so the gateway asks for them in its own name. */
static void on_resolved(void *ctx, const struct oneid_result *r)
{
    struct finding *f = ctx;
    struct other *other = &f->others->list[f->at];
    struct oneid_client *own = exchange_gateway(f->job->x)->client;
    others_settle(f->others, other, r, f->self);
    allowance_note_result(f->job->x, r);
    other->id = sight_sees(f->job, other->id.ns) ? mask_identity(mask_of(f->job->x), other->id)
                                                 : (struct oneid_identity){0};
    if (!other->one_id ||
        oneid_then(oneid_ask_why(own, &other->own, &other->key, OTHERS_DEADLINE_MS), on_why, f) !=
            ONEID_OK)
        on_why(f, r);
}

static void resolve_next(struct finding *f)
{
    struct others *o = f->others;
    while (f->at < o->n && !f->self && o->list[f->at].is_holder)
        f->at++;
    if (f->at < o->n) {
        const struct oneid_identity *key = &o->list[f->at].key;
        if (oneid_then(oneid_resolve(job_client(f->job), key, OTHERS_DEADLINE_MS), on_resolved,
                       f) == ONEID_OK)
            return;
        o->is_partial = true;
    }
    f->then(f->job);
}

/* A list that is cut would tell a scoped caller of people beyond the scope. */
static void on_links(void *ctx, const struct oneid_result *r)
{
    struct finding *f = ctx;
    others_take(f->others, job_keep(f->job, r));
    if (grant_is_scoped(exchange_limits(f->job->x)->grant))
        f->others->is_partial = oneid_result_code(r) != ONEID_OK || oneid_result_is_partial(r);
    resolve_next(f);
}

/* Routers deny refused links to a source with permissions, so the relay has only its name. */
void others_find(struct job *j, struct others *o, uint64_t self, void (*then)(struct job *j))
{
    struct finding *f = exchange_alloc(j->x, sizeof *f);
    struct oneid_relay relay = {.size = sizeof relay, .source = exchange_relay(j->x)->source};
    *f = (struct finding){.job = j, .others = o, .self = self, .then = then};
    if (o->n_ids > 0 &&
        oneid_then(others_ask(oneid_relay(exchange_gateway(j->x)->client, &relay), o), on_links,
                   f) == ONEID_OK)
        return;
    o->is_partial = o->n_ids > 0;
    then(j);
}
