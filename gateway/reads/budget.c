#include "budget.h"

#include <base/coded.h>
#include <cluster/levels.h>
#include <cluster/terms.h>
#include <http/account.h>
#include <ingest/schema.h>
#include <proto/coupon_kind.h>

#include <inttypes.h>

/* Lives as long as its exchange. */
struct guard {
    struct exchange *x;
    const struct review *review;
    const char *budget;
    void (*then)(void *ctx);
    void *ctx;
    bool is_monthly; /* its gifts need no budget */
};

/* `most` is the account's budget of that name. */
static enum error_code refuse(const char *name, int64_t most, struct error *err)
{
    if (most == 0)
        return error_set(
            err, ERR_DENIED,
            CODED(marketer_lacks_counter, "your account has no budget of '%s'; ask an admin"),
            name);
    return error_set(err, ERR_DENIED,
                     CODED(marketer_over_budget,
                           "your account may run it only with a budget of '%s' up to %" PRId64),
                     name, most);
}

static enum error_code check_change(const struct guard *g, const struct automation *a,
                                    const struct automation_change *c, struct error *err)
{
    const struct schema *s = intake_rules(g->x).schema;
    const struct schema_trait *t = schema_trait_by_name(s, bytes_of_str(c->name));
    int64_t most;
    if ((c->kind == AUTOMATION_SET || c->kind == AUTOMATION_UNSET) && t &&
        levels_read_trait(s, t->id))
        return error_set(err, ERR_DENIED,
                         CODED(marketer_sets_level,
                               "a step changes '%s', which decides the level; ask an admin"),
                         c->name);
    if (c->kind != AUTOMATION_ADD || g->is_monthly)
        return ERR_OK;
    if (!terms_daily(g->budget, c->name, &most) || most == 0)
        return refuse(c->name, 0, err);
    if (strcmp(c->name, a->counter) != 0)
        return error_set(
            err, ERR_DENIED,
            CODED(marketer_second_counter,
                  "a budget covers one counter; give '%s' in an automation of its own"),
            c->name);
    return a->budget == 0 || a->budget > most ? refuse(c->name, most, err) : ERR_OK;
}

/* The most coupons or grants that the automation's budget allows; INT64_MAX: it has no limit. A
 * budget of points limits them too, if each such step also adds those points. */
static int64_t most_gifts(const struct automation *a, bool of_coupons)
{
    int64_t most = 0;
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        if (of_coupons ? !s->coupon : !s->grant.kind)
            continue;
        if (a->budget == 0 || s->points == 0)
            return INT64_MAX;
        most = a->budget / s->points > most ? a->budget / s->points : most;
    }
    return most;
}

static enum error_code check_gifts(const struct guard *g, const struct automation *a,
                                   bool of_coupons, struct error *err)
{
    const char *name = of_coupons ? AUTOMATION_COUPONS : AUTOMATION_GRANTS;
    int64_t most = 0;
    if (!terms_daily(g->budget, name, &most))
        most = 0;
    return most_gifts(a, of_coupons) <= most ? ERR_OK : refuse(name, most, err);
}

static enum error_code check(const struct guard *g, const struct automation *a, struct error *err)
{
    for (size_t i = 0; i < a->n_steps; i++) {
        for (size_t k = 0; k < a->steps[i].n_changes; k++) {
            if (check_change(g, a, &a->steps[i].changes[k], err) != ERR_OK)
                return ERR_DENIED;
        }
    }
    if (g->is_monthly)
        return ERR_OK;
    return check_gifts(g, a, true, err) == ERR_OK ? check_gifts(g, a, false, err) : ERR_DENIED;
}

static bool is_of_audience(const struct review *r)
{
    return r && (r->change.kind == REVIEW_SEGMENT || r->change.kind == REVIEW_TRAIT);
}

/* The review of an audience has a note only if it could not count the entrants. */
static bool is_concerned(const struct guard *g, const char *name)
{
    const struct review *r = g->review;
    if (!is_of_audience(r))
        return strcmp(name, exchange_param(g->x, "name")) == 0;
    for (size_t i = 0; i < r->n_entrants; i++) {
        if (strcmp(r->entrants[i].automation, name) == 0)
            return !r->change.leaves_out && (r->entrants[i].people > 0 || r->n_notes > 0);
    }
    return false;
}

static enum error_code check_stored(const struct guard *g, const struct oneid_automation *stored,
                                    struct error *err)
{
    struct automation a;
    if (!is_concerned(g, stored->name) ||
        (automation_parse(bytes_of_str(stored->name), bytes_of_str(stored->text),
                          exchange_arena(g->x), &a, err) == ERR_OK &&
         check(g, &a, err) == ERR_OK))
        return ERR_OK;
    return error_wrap(
        err,
        is_of_audience(g->review)
            ? CODED(marketer_lets_in, "only an admin may let people into '%s', so leave them out")
            : CODED(marketer_only_pauses, "only an admin may change or resume '%s'"),
        stored->name);
}

/* The caller must be able to edit them. With a `monthly`, she edits only limited campaigns. */
static enum error_code check_followers(const struct guard *g, struct error *err)
{
    const bool may_edit = exchange_source(g->x)->rights & SOURCE_AUTOMATE && !budget_monthly(g->x);
    for (const struct review_follower *f = g->review->followers; f; f = f->next) {
        if (!may_edit || check(g, &f->definition, err) != ERR_OK)
            return error_set(err, ERR_DENIED,
                             CODED(marketer_changes_audience,
                                   "only an admin may change the audience of the campaign '%s'"),
                             f->definition.name);
    }
    return ERR_OK;
}

static void on_automations(void *ctx, const struct oneid_result *result)
{
    const struct guard *g = ctx;
    const struct oneid_automations *all = oneid_result_automations(result);
    struct error err;
    enum error_code rc = ERR_OK;
    if (!all) {
        exchange_fail_call(g->x, oneid_result_code(result), oneid_result_text(result));
        return;
    }
    for (size_t i = 0; rc == ERR_OK && i < all->n_automations; i++)
        rc = check_stored(g, all->automations[i], &err);
    if (rc == ERR_OK && is_of_audience(g->review))
        rc = check_followers(g, &err);
    if (rc == ERR_OK && g->review && !is_of_audience(g->review))
        rc = check(g, &g->review->definition, &err);
    if (rc == ERR_OK)
        g->then(g->ctx);
    else
        exchange_fail(g->x, 403, "forbidden", "%s", err.msg);
}

static void on_schema(void *guard, struct exchange *x)
{
    enum oneid_code code =
        oneid_then(oneid_automations(exchange_client(x), NULL, 0), on_automations, guard);
    if (code != ONEID_OK)
        exchange_fail_call(x, code, oneid_error_text());
}

static bool is_harmless(const struct review *r)
{
    if (is_of_audience(r))
        return r->change.is_dry_run ||
               (!r->followers && (r->change.leaves_out || r->n_entrants == 0));
    return r && r->change.kind == REVIEW_NO_CHANGE && !r->is_dry_run;
}

/* False: the caller is a source or an admin. `*budget` is borrowed, and may be NULL. */
static bool is_bound(struct exchange *x, const char **budget)
{
    const struct cluster_source *s = exchange_source(x);
    const struct account *a =
        s->is_account ? exchange_find_account(x, s->name + strlen(ACCOUNT_SOURCE_PREFIX)) : NULL;
    *budget = a ? a->budget : NULL;
    return s->is_account && !(a && a->role == ACCOUNT_ADMIN);
}

/* A definition with a mistake gets its own refusal later. */
bool budget_admits_kind(struct exchange *x)
{
    const char *budget;
    struct error err;
    int64_t most = 0;
    if (!is_bound(x, &budget))
        return true;
    const Oneid__V1__CouponKind *k =
        coupon_kind_parse("", "definition", exchange_body(x), exchange_arena(x), &err);
    if (!terms_daily(budget, AUTOMATION_COUPONS, &most))
        most = 0;
    if (k ? !k->claim || (k->claim->limited && k->claim->stock <= (uint64_t)most)
          : err.code != ERR_NOMEM)
        return true;
    if (k && most == 0)
        (void)refuse(AUTOMATION_COUPONS, 0, &err);
    else if (k)
        (void)error_set(&err, ERR_DENIED,
                        CODED(marketer_over_stock,
                              "claim: your account's budget allows a 'stock' of at most %" PRId64
                              "; set one, or ask an admin"),
                        most);
    exchange_fail(x, k ? 403 : 503, k ? "forbidden" : "overloaded", "%s", err.msg);
    return false;
}

const char *budget_monthly(struct exchange *x)
{
    const struct cluster_source *s = exchange_source(x);
    const struct account *a =
        s->is_account ? exchange_find_account(x, s->name + strlen(ACCOUNT_SOURCE_PREFIX)) : NULL;
    return a && a->monthly && *a->monthly ? a->monthly : NULL;
}

bool budget_admits_campaign(struct exchange *x, const struct automation *a,
                            const Oneid__V1__Campaign *stored)
{
    const bool has_monthly = budget_monthly(x) || terms_have_scope(exchange_source(x)->permissions);
    struct guard g = {.x = x, .is_monthly = has_monthly && (!stored || stored->is_limited)};
    struct error err;
    if (!is_bound(x, &g.budget) || check(&g, a, &err) == ERR_OK)
        return true;
    if (stored)
        (void)error_wrap(
            &err, CODED(marketer_only_pauses, "only an admin may change or resume '%s'"), a->name);
    exchange_fail(x, 403, "forbidden", "%s", err.msg);
    return false;
}

void budget_guard(struct exchange *x, const struct review *r, void (*then)(void *ctx), void *ctx)
{
    const char *budget;
    if (!is_bound(x, &budget) || is_harmless(r)) {
        then(ctx);
        return;
    }
    /* A reload may replace the account during the wait. */
    struct guard *g = exchange_alloc(x, sizeof *g);
    *g = (struct guard){x, r, exchange_keep(x, bytes_of_str(budget)), then, ctx, false};
    intake_await(x, on_schema, g);
}
