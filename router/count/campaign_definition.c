/* From a campaign's text to the row that shard 0 stores. */
#include "campaigns.h"

#include <automation/automation.h>
#include <base/arena_must.h>
#include <base/order.h>
#include <base/text.h>
#include <cluster/levels.h>
#include <cluster/rules.h>
#include <segment/expand.h>
#include <segment/within.h>

#include <assert.h>
#include <stdio.h>

enum { GRACE_MS = 60000 };

struct defining {
    struct gather *g;
    struct permit_view view; /* of a catalogue that has the built-in events */
    struct expr_scope scope;
    bool is_limited;
};

/* --- conditions and permissions --- */

static enum error_code permit_condition(struct defining *d, const char *key, const char *text)
{
    struct gather *g = d->g;
    struct expr *e;
    if (!text)
        return ERR_OK;
    const enum error_code rc = expr_parse_in(bytes_of_str(text), &d->scope, &g->arena, &e, &g->err);
    if (permit_parsed(&d->view, rc, &g->err) != ERR_OK ||
        catalogue_check(d->view.catalogue, e, &g->err) != ERR_OK ||
        permit_expr(&d->view, e, &g->err) != ERR_OK)
        return error_wrap(&g->err, "%s", key);
    return ERR_OK;
}

/* Other mistakes in it are left to automations_check_campaign. */
static enum error_code permit_param(struct defining *d, const struct automation_param *p)
{
    struct gather *g = d->g;
    struct measure *m;
    if (measure_parse(bytes_of_str(p->field), &d->scope, &g->arena, &m, &g->err) == ERR_OK)
        return permit_measure(&d->view, m, &g->err);
    return permit_parsed(&d->view, ERR_OK, &g->err);
}

static enum error_code refuse_write(struct defining *d, const char *name)
{
    return error_set(&d->g->err, ERR_DENIED,
                     CODED(campaign_may_not_write, "you may not change '%s'; ask an admin"), name);
}

/* Neither may a step move people out of the scope, or past an allowance to another level. */
static bool may_change(struct defining *d, const struct automation_change *c)
{
    struct gather *g = d->g;
    const struct bytes name = bytes_of_str(c->name);
    const struct schema_trait *t = schema_trait_by_name(d->scope.schema, name);
    const struct expr *within;
    if (c->kind == AUTOMATION_TAG || c->kind == AUTOMATION_UNTAG)
        return grant_may_write(g->grant, DATUM_TAG, name);
    if (t && d->is_limited && c->kind != AUTOMATION_ADD &&
        levels_read_trait(d->scope.schema, t->id))
        return false;
    if (t && grant_is_scoped(g->grant) &&
        (within_parse(grant_within(g->grant), d->scope.schema, &g->arena, &within, &g->err) !=
             ERR_OK ||
         within_reads(within, t)))
        return false;
    return grant_may_write(g->grant, DATUM_TRAIT, name);
}

static bool may_give(const struct defining *d, enum built_in kind)
{
    const struct schema_event *e = schema_built_in(d->scope.schema, kind);
    return grant_may_write(d->g->grant, DATUM_EVENT,
                           bytes_of_str(e ? e->name : BUILT_IN_NAMES[kind].usual));
}

static enum error_code permit_step(struct defining *d, const struct automation_step *s)
{
    struct gather *g = d->g;
    if (permit_condition(d, "if", s->condition) != ERR_OK ||
        permit_condition(d, "branch", s->branch) != ERR_OK)
        return g->err.code;
    for (size_t i = 0; i < s->n_params; i++) {
        if (!s->params[i].list && permit_param(d, &s->params[i]) != ERR_OK)
            return error_wrap(&g->err, "params: %s", s->params[i].name);
    }
    for (size_t i = 0; i < s->n_changes; i++) {
        if (!may_change(d, &s->changes[i]))
            return refuse_write(d, s->changes[i].name);
    }
    if (s->coupon && !may_give(d, BUILT_IN_COUPON))
        return refuse_write(d, "coupon");
    if (s->grant.kind && !may_give(d, BUILT_IN_GRANT))
        return refuse_write(d, "grant");
    if (s->post && !s->send && grant_is_scoped(g->grant))
        return error_set(&g->err, ERR_DENIED,
                         CODED(campaign_scoped_post,
                               "with a scope, a step cannot post; use 'send' with a template"));
    return ERR_OK;
}

/* `audience` NULL: it was drawn already, and its saved segment may be gone. */
static enum error_code permit_all(struct gather *g, const struct automation *a,
                                  const char *audience, bool is_limited)
{
    struct catalogue *c;
    if (catalogue_take_built_in(g->catalogue, BUILT_IN_CAMPAIGN_STEP, &c, &g->err) != ERR_OK)
        return g->err.code;
    struct defining d = {g, {.grant = g->grant, .catalogue = c}, .is_limited = is_limited};
    d.scope = permit_scope(&d.view, NULL);
    enum error_code rc = permit_condition(&d, "audience", audience);
    if (rc == ERR_OK)
        rc = permit_condition(&d, "exit", a->exit);
    for (size_t i = 0; rc == ERR_OK && i < a->n_steps; i++) {
        if (permit_step(&d, &a->steps[i]) != ERR_OK)
            rc = error_wrap(&g->err, CODED(in_step, "step '%s'"), a->steps[i].name);
    }
    catalogue_drop(c);
    return rc;
}

/* --- writing saved segments and computed traits out --- */

static bool is_plain_term(void *ctx, const struct expr *e)
{
    (void)ctx;
    return e->kind != EXPR_SEGMENT;
}

static bool is_plain_measure(void *ctx, const struct measure *m)
{
    (void)ctx;
    return m->kind != MEASURE_COMPUTED;
}

/* A condition without saved names keeps its author's spelling. */
static enum error_code write_out(struct gather *g, const struct catalogue *c, const char *key,
                                 const char **text)
{
    const struct measure_walk plain = {.term = is_plain_term, .measure = is_plain_measure};
    const struct expr_scope scope = catalogue_scope(c, NULL);
    struct bytes written = bytes_of_str(*text);
    struct expr *e;
    if (!*text)
        return ERR_OK;
    if (expr_parse_in(written, &scope, &g->arena, &e, &g->err) != ERR_OK ||
        catalogue_check(c, e, &g->err) != ERR_OK ||
        (!expr_walk(e, &plain) &&
         catalogue_expand_at_level(c, written, bytes_of(NULL, 0), &g->arena, &written, &g->err)))
        return error_wrap(&g->err, "%s", key);
    *text = campaign_text(&g->arena, written);
    return ERR_OK;
}

/* It changes `*audience`, which may be NULL, in place of the definition's own. */
static enum error_code write_all_out(struct gather *g, struct automation *a, const char **audience)
{
    struct catalogue *c;
    if (catalogue_take_built_in(g->catalogue, BUILT_IN_CAMPAIGN_STEP, &c, &g->err) != ERR_OK)
        return g->err.code;
    enum error_code rc = audience ? write_out(g, c, "audience", audience) : ERR_OK;
    if (rc == ERR_OK)
        rc = write_out(g, c, "exit", &a->exit);
    for (struct automation_step *s = a->steps; rc == ERR_OK && s < a->steps + a->n_steps; s++) {
        if (write_out(g, c, "if", &s->condition) || write_out(g, c, "branch", &s->branch))
            rc = error_wrap(&g->err, CODED(in_step, "step '%s'"), s->name);
    }
    catalogue_drop(c);
    return rc == ERR_OK ? automation_rewrite(a, &g->arena, &g->err) : rc;
}

/* --- charges --- */

/* The amount of the allowance `name` that a step takes for one person. */
static int64_t charge_of(const struct automation_step *s, const void *name)
{
    int64_t sum = (s->post && strcmp(name, CAMPAIGN_MESSAGES) == 0) +
                  (s->coupon && strcmp(name, s->coupon) == 0) +
                  (s->grant.kind && strcmp(name, AUTOMATION_GRANTS) == 0);
    for (size_t i = 0; i < s->n_changes; i++) {
        if (s->changes[i].kind == AUTOMATION_ADD && strcmp(name, s->changes[i].name) == 0)
            sum += s->changes[i].amount;
    }
    return sum;
}

static Oneid__V1__CampaignAmount *amount_of(struct gather *g, const char *name, int64_t amount,
                                            const char *step)
{
    assert(amount >= 0); /* a step cannot add less than 1 */
    Oneid__V1__CampaignAmount *a = arena_must(&g->arena, sizeof *a);
    *a = (Oneid__V1__CampaignAmount){
        GENERATED(campaign_amount), .name = campaign_text(&g->arena, bytes_of_str(name)),
        .amount = (uint64_t)amount, .step = campaign_text(&g->arena, bytes_of_str(step))};
    return a;
}

/* `name` may be NULL. */
static void add_allowance(struct gather *g, const struct automation *a, const char *name,
                          Oneid__V1__Campaign *c)
{
    for (size_t i = 0; name && i < c->n_needs; i++) {
        if (strcmp(c->needs[i]->name, name) == 0)
            return;
    }
    if (!name)
        return;
    c->needs[c->n_needs++] = amount_of(g, name, automation_most(a, charge_of, name), NULL);
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        if (charge_of(s, name) > 0)
            c->charges[c->n_charges++] = amount_of(g, name, charge_of(s, name), s->name);
    }
}

static void add_charges(struct gather *g, const struct automation *a, Oneid__V1__Campaign *c)
{
    const size_t size = a->n_steps * (AUTOMATION_CHANGES_MAX + 3) * sizeof *c->needs;
    c->needs = arena_must(&g->arena, size);
    c->charges = arena_must(&g->arena, size);
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        add_allowance(g, a, s->post ? CAMPAIGN_MESSAGES : NULL, c);
        add_allowance(g, a, s->coupon, c);
        add_allowance(g, a, s->grant.kind ? AUTOMATION_GRANTS : NULL, c);
        for (size_t i = 0; i < s->n_changes; i++)
            add_allowance(g, a, s->changes[i].kind == AUTOMATION_ADD ? s->changes[i].name : NULL,
                          c);
    }
    assert(c->n_needs <= c->n_charges && c->n_charges * sizeof *c->charges <= size);
}

/* --- the row --- */

static char *audience_of(struct gather *g, const struct automation *a, struct bytes scope)
{
    struct buf text = {0};
    text_put(&text, scope.len ? "(" : "");
    text_put(&text, a->when);
    text_put(&text, scope.len ? ") and (" : "");
    buf_put(&text, scope.data, scope.len);
    text_put(&text, scope.len ? ")" : "");
    char *kept = campaign_text(&g->arena, buf_bytes(&text));
    buf_free(&text);
    return kept;
}

static enum error_code parse_stored(struct gather *g, const Oneid__V1__Campaign *c,
                                    struct automation *out)
{
    return campaign_parse(bytes_of_str(c->name), bytes_of_str(c->text), &g->arena, out, &g->err);
}

/* Checks it as the gateway will run it: within the scope. */
Oneid__V1__Campaign *campaign_definition_write_out(struct gather *g, const Oneid__V1__Campaign *c)
{
    struct automation a;
    const char *audience = c->audience;
    if (parse_stored(g, c, &a) != ERR_OK ||
        (!c->started_ms && write_all_out(g, &a, &audience) != ERR_OK))
        return NULL;
    Oneid__V1__Campaign *plain = arena_must(&g->arena, sizeof *plain);
    *plain = (Oneid__V1__Campaign){GENERATED(campaign), .text = campaign_text(&g->arena, a.text),
                                   .audience = campaign_text(&g->arena, bytes_of_str(audience))};
    a.when = audience;
    return automations_check_campaign(g, &a) == ERR_OK ? plain : NULL;
}

static int32_t entry_day(const struct gather *g, const Oneid__V1__Campaign *c)
{
    return clock_day_of_ms(c->started_ms ? c->started_ms : max_i64(c->at_ms, g->time_ms));
}

bool campaign_definition_has_coupons(struct gather *g, const Oneid__V1__Campaign *c)
{
    struct automation a;
    return parse_stored(g, c, &a) == ERR_OK &&
           automations_check_coupons(g, &a, entry_day(g, c)) == ERR_OK;
}

/* NULL: the change has a mistake, for which it gets its own refusal. */
static struct catalogue *catalogue_after(struct gather *g, const struct command *change)
{
    struct catalogue *c = g->catalogue, *next = NULL;
    struct schema_version *v = NULL;
    struct error err;
    if (g->model)
        next = models_catalogue_after(g);
    else if (g->type == REQUEST_SEGMENT_DROP)
        (void)catalogue_remove(c, g->name, &next, &err);
    else if (g->type == REQUEST_TRAIT_DROP)
        (void)catalogue_remove_trait(c, g->name, &next, &err);
    else if (schema_version_open_with(0, change->content, schema_version_built_in(c->schema), &v,
                                      &err) == ERR_OK)
        (void)catalogue_take_schema(c, v, &next, &err);
    schema_version_drop(v);
    return next;
}

/* Tests it after the change, or with `next` NULL before. */
static bool fits(struct gather *g, struct catalogue *next, const Oneid__V1__Campaign *c)
{
    struct catalogue *own = g->catalogue;
    struct gather_model *model = g->model;
    const struct arena_mark mark = arena_mark(&g->arena);
    const struct response answer = g->answer; /* the check's notes are not for this request */
    g->catalogue = next ? next : own;
    g->model = next ? model : NULL;
    const bool does = campaign_definition_write_out(g, c) != NULL;
    g->catalogue = own;
    g->model = model;
    g->answer = answer;
    arena_rewind(&g->arena, mark);
    return does;
}

void campaign_definition_guard(struct gather *g, const Oneid__V1__CampaignPage *page,
                               struct campaign_guard *guard)
{
    struct catalogue *next = page->n_campaigns ? catalogue_after(g, &guard->command) : NULL;
    for (size_t i = 0; next && i < page->n_campaigns; i++) {
        const Oneid__V1__Campaign *c = page->campaigns[i];
        if (c->state < CAMPAIGN_SCHEDULED || c->state > CAMPAIGN_PAUSED || fits(g, next, c))
            continue;
        const struct error why = g->err;
        const size_t len = strlen(guard->names);
        if (!fits(g, NULL, c))
            continue;
        if (guard->n++ == 0)
            guard->why = why;
        if (len + strlen(c->name) + sizeof ", " <= sizeof guard->names)
            (void)snprintf(guard->names + len, sizeof guard->names - len, "%s%s", len ? ", " : "",
                           c->name);
    }
    catalogue_drop(next);
    g->err = (struct error){0};
}

/* The present minute has not passed. A stored start may stay, so that an edit can keep it. */
static enum error_code set_start(struct gather *g, const struct automation *a,
                                 const Oneid__V1__Campaign *old, Oneid__V1__Campaign *c)
{
    c->at_ms = campaign_start_ms(a, g->time_ms);
    c->day = clock_day_of_ms(c->at_ms ? c->at_ms : old ? old->created_ms : g->time_ms);
    if (!a->at || c->at_ms > g->time_ms - GRACE_MS || (old && old->at_ms == c->at_ms))
        return ERR_OK;
    return error_set(&g->err, ERR_INVALID,
                     CODED(campaign_at_past, "at: it has passed; give a later time, or 'now'"));
}

/* Saved names stay until the start, but before RULES_ONE_MODEL a start cannot write them out. */
static enum error_code take_definition(struct gather *g, struct automation *a,
                                       const Oneid__V1__Campaign *begun, bool is_limited)
{
    struct automation before;
    if (begun && parse_stored(g, begun, &before) != ERR_OK)
        return g->err.code;
    const bool is_drawn = begun && strcmp(a->when, before.when) == 0;
    if ((a->form && rules_require(g->catalogue->rules, RULES_ONE_MODEL, "'form'", &g->err)) ||
        permit_all(g, a, is_drawn ? NULL : a->when, is_limited) != ERR_OK)
        return g->err.code;
    if ((begun || g->catalogue->rules < RULES_ONE_MODEL) &&
        write_all_out(g, a, is_drawn ? NULL : &a->when) != ERR_OK)
        return g->err.code;
    return begun ? automation_check_edit(&before, a, &g->err) : ERR_OK;
}

Oneid__V1__Campaign *campaign_definition_plan(struct gather *g, struct bytes text,
                                              const Oneid__V1__Campaign *old, bool is_limited)
{
    const bool has_begun = old && old->started_ms && old->state != CAMPAIGN_ENDED;
    const struct bytes scope = old ? bytes_of_str(old->scope) : grant_within(g->grant);
    struct automation a;
    if (campaign_parse(g->name, text, &g->arena, &a, &g->err) != ERR_OK ||
        take_definition(g, &a, has_begun ? old : NULL, is_limited) != ERR_OK)
        return NULL;
    Oneid__V1__Campaign *c = arena_must(&g->arena, sizeof *c);
    *c = (Oneid__V1__Campaign){GENERATED(campaign), .name = campaign_text(&g->arena, g->name),
                               .title = campaign_text(&g->arena, bytes_of_str(a.title)),
                               .text = campaign_text(&g->arena, a.text),
                               .audience = has_begun ? old->audience : audience_of(g, &a, scope)};
    if (set_start(g, &a, old, c) != ERR_OK || !campaign_definition_write_out(g, c) ||
        automations_check_coupons(g, &a, entry_day(g, has_begun ? old : c)) != ERR_OK ||
        automation_check_posts(&a, g->catalogue->rules, &g->err) != ERR_OK)
        return NULL;
    if (old ? old->is_limited : is_limited)
        add_charges(g, &a, c);
    return c;
}
