#include "reviewer.h"

#include "budget.h"

#include <baseline/baseline.h>
#include <formats/value.h>
#include <proto/versions.h>
#include <push/stored.h>

struct reviewer {
    struct ask *ask;
    struct review *review;
    void (*then)(void *ask); /* NULL: the reviewer makes the change, and answers */
    struct baseline baseline;
    size_t next_entrants;
};

static void write_change(struct emit *e, const struct oneid_result *r, const struct ask *a)
{
    review_emit_change(e, a->ctx, r);
}

/* Leaves people out of one automation after another, and then makes the change. */
static void change(void *ctx)
{
    struct reviewer *v = ctx;
    struct exchange *x = v->ask->x;
    const struct review_entrants *e = review_next_left_out(v->review, &v->next_entrants);
    if (v->baseline.code != ONEID_OK) {
        exchange_fail_call(x, v->baseline.code, v->baseline.reason);
    } else if (e) {
        v->baseline = (struct baseline){.client = exchange_gateway(x)->client,
                                        .name = e->automation,
                                        .left_out = e->expr,
                                        .unstored = e->unstored,
                                        .done = change,
                                        .ctx = v};
        baseline_then(&v->baseline);
    } else {
        v->ask->ctx = v->review;
        ask_call(v->ask, review_ask_change(&v->review->change, ask_versioned(v->ask)),
                 write_change);
    }
}

static void on_result(void *ctx, const struct oneid_result *result);

static void on_gone(void *ctx)
{
    const struct ask *a = ctx;
    (void)oneid_cancel(exchange_gateway(a->x)->client, a->call);
}

static void ask_next(struct reviewer *v)
{
    struct exchange *x = v->ask->x;
    struct oneid_call *call = review_ask(v->review, exchange_client(x));
    v->ask->call = oneid_call_number(call);
    enum oneid_code code = oneid_then(call, on_result, v);
    if (code == ONEID_OK) {
        exchange_on_gone(x, on_gone, v->ask);
        return;
    }
    oneid_result_free(v->ask->held);
    exchange_fail_call(x, code, oneid_error_text());
}

static void answer(struct exchange *x, const struct review *r)
{
    struct emit e;
    emit_init(&e, exchange_out(x));
    if (r->change.kind == REVIEW_NO_CHANGE)
        review_emit(&e, r);
    else
        review_emit_change(&e, r, NULL);
    exchange_send(x, 200, EXCHANGE_JSON);
}

static void finish(void *ctx)
{
    struct reviewer *v = ctx;
    if (v->review->change.kind == REVIEW_NO_CHANGE || v->review->change.is_dry_run)
        answer(v->ask->x, v->review);
    else
        change(v);
}

static void advance(struct reviewer *v)
{
    const struct review *r = v->review;
    struct exchange *x = v->ask->x;
    if (r->code != ONEID_OK || exchange_is_gone(x))
        oneid_result_free(v->ask->held);
    if (r->code != ONEID_OK)
        exchange_fail_call(x, r->code, r->error);
    else if (exchange_is_gone(x))
        exchange_abort(x);
    else if (!review_is_over(r))
        ask_next(v);
    else if (v->then)
        v->then(v->ask);
    else
        budget_guard(x, r, finish, v);
}

static void on_result(void *ctx, const struct oneid_result *result)
{
    struct reviewer *v = ctx;
    review_take(v->review, result);
    advance(v);
}

void reviewer_gather(struct ask *a, struct review *started, void (*then)(void *ask))
{
    struct reviewer *v = exchange_alloc(a->x, sizeof *v);
    *v = (struct reviewer){.ask = a, .review = started, .then = then};
    advance(v);
}

/* `r` has the one definition that was asked for, or is ONEID_ERR_NOT_FOUND. */
static uint64_t version_in(const struct oneid_result *r)
{
    const struct oneid_automations *automations = oneid_result_automations(r);
    const struct oneid_computed_traits *traits = oneid_result_computed_traits(r);
    const struct oneid_catalogue *saved = oneid_result_catalogue(r);
    return automations ? automations->automations[0]->edited
           : traits    ? version_of(bytes_of_str_of(traits->traits[0]->measure))
           : saved     ? version_of(bytes_of_str_of(saved->segments[0]->expr))
                       : 0;
}

static void on_stored(void *ctx, const struct oneid_result *r)
{
    struct reviewer *v = ctx;
    if (oneid_result_code(r) != ONEID_OK && oneid_result_code(r) != ONEID_ERR_NOT_FOUND)
        exchange_fail_call(v->ask->x, oneid_result_code(r), oneid_result_text(r));
    else if (ask_has_version(v->ask, version_in(r)))
        advance(v);
}

/* People are left out before the router compares the version, and that cannot be taken back. So a
 * change with a version reads its definition first. */
void reviewer_run(struct ask *a, const struct review *started)
{
    struct review *r = memcpy(exchange_alloc(a->x, sizeof *r), started, sizeof *r);
    if (!a->query.version) {
        reviewer_gather(a, r, NULL);
        return;
    }
    struct reviewer *v = exchange_alloc(a->x, sizeof *v);
    *v = (struct reviewer){.ask = a, .review = r};
    struct oneid_call *stored = (r->change.kind == REVIEW_SEGMENT ? oneid_segments
                                 : r->change.kind == REVIEW_TRAIT ? oneid_computed_traits
                                                                  : oneid_automations)(
        exchange_client(a->x), exchange_param(a->x, "name"), 0);
    const enum oneid_code code = oneid_then(stored, on_stored, v);
    if (code != ONEID_OK)
        exchange_fail_call(a->x, code, oneid_error_text());
}

/* An account without the right has no choice (docs/reference/automation-commands.md). */
static bool may_let_in(const struct cluster_source *s)
{
    return !s->is_account || (s->rights & SOURCE_AUTOMATE) != 0;
}

void reviewer_change(struct ask *a, enum review_change_kind kind, const char *text)
{
    const struct review_change c = {
        .kind = kind,
        .name = exchange_param(a->x, "name"),
        .text = text,
        .is_dry_run = a->query.dry_run,
        .lets_in = query_is_given(&a->query, "leave_out") && !a->query.leave_out,
        .leaves_out = a->query.leave_out || !may_let_in(exchange_source(a->x))};
    struct review r;
    struct arena *arena = exchange_arena(a->x);
    if (kind == REVIEW_RESUME)
        review_start_resume(&r, arena, &c, stored_join_file(exchange_gateway(a->x), arena));
    else
        review_start_edit(&r, arena, &c);
    reviewer_run(a, &r);
}
