#include "stage.h"

#include <base/coded.h>
#include <client/automations.h>
#include <oneid/admin.h>

#include <assert.h>
#include <stdarg.h>

static enum error_code check_webhooks(const struct cluster_config *config,
                                      const struct automation *out, struct error *err)
{
    for (size_t i = 0; config && i < out->n_steps; i++) {
        const struct automation_step *s = &out->steps[i];
        if (s->send) /* letters_copy checks its channel */
            continue;
        const struct cluster_webhook *w = s->post ? cluster_step_webhook(config, s->post) : NULL;
        if (w && w->provider && !s->template)
            return error_set(err, ERR_INVALID,
                             CODED(step_needs_template,
                                   "step %s: the provider of '%s' needs a 'template'; define one, "
                                   "and name it with 'send' in place of 'post'"),
                             s->name, s->post);
        if (s->post && !w)
            return error_set(
                err, ERR_INVALID,
                CODED(step_webhook_missing,
                      "step %s: the cluster has no webhook '%s' for steps; add one without "
                      "segment and fields, in the console or the cluster file"),
                s->name, s->post);
    }
    return ERR_OK;
}

static enum error_code take_webhooks(const struct cluster_config *config, struct arena *arena,
                                     struct automation *a, struct error *err)
{
    bool has_changed = false;
    if (check_webhooks(config, a, err) != ERR_OK)
        return err->code;
    for (struct automation_step *s = a->steps; config && s < a->steps + a->n_steps; s++) {
        if (!s->post || s->send || s->consent || s->is_service)
            continue;
        s->consent = cluster_step_webhook(config, s->post)->consent;
        has_changed |= s->consent != NULL;
    }
    return has_changed ? automation_rewrite(a, arena, err) : ERR_OK;
}

enum error_code review_read(const char *name, struct bytes text,
                            const struct cluster_config *config, struct arena *arena,
                            struct automation *out, struct error *err)
{
    enum error_code rc = automation_parse(bytes_of_str(name), text, arena, out, err);
    return rc ? rc : take_webhooks(config, arena, out, err);
}

enum error_code review_read_campaign(const char *name, struct bytes text,
                                     const struct cluster_config *config, struct arena *arena,
                                     struct automation *out, struct error *err)
{
    enum error_code rc = campaign_parse(bytes_of_str(name), text, arena, out, err);
    return rc ? rc : take_webhooks(config, arena, out, err);
}

const char *review_text(struct review *r, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    size_t size = (size_t)vsnprintf(NULL, 0, fmt, args) + 1;
    va_end(args);
    char *text = arena_alloc(r->arena, size);
    if (!text) {
        review_fail(r, ONEID_ERR_NOMEM, "");
        return "";
    }
    va_start(args, fmt);
    (void)vsnprintf(text, size, fmt, args);
    va_end(args);
    return text;
}

const char *review_expr(struct review *r, enum automation_expr which)
{
    struct buf out = {0};
    automation_compile(&r->definition, which, &out);
    const char *text = review_text(r, "%.*s", (int)out.len, (const char *)out.data);
    buf_free(&out);
    return text;
}

void review_note(struct review *r, const char *text)
{
    if (r->n_notes < REVIEW_NOTES_MAX)
        r->notes[r->n_notes++] = text;
}

void review_fail(struct review *r, enum oneid_code code, const char *text)
{
    if (r->code != ONEID_OK)
        return;
    r->code = code;
    r->error = text;
}

void review_refuse(struct review *r, enum oneid_code code, const char *text)
{
    r->is_refused = true;
    review_fail(r, code, text);
}

struct oneid_call *review_report(struct oneid_client *client, const char *expr, const char *by,
                                 const char *measures)
{
    struct oneid_report_query query = {.size = sizeof query, .by = by, .measures = measures};
    return oneid_report(client, expr, &query, 0);
}

double review_number(const struct oneid_value *v)
{
    return v->type == ONEID_INTEGER ? (double)v->integer : v->type == ONEID_REAL ? v->real : 0;
}

uint64_t review_count(const struct oneid_value *v)
{
    double n = review_number(v);
    return n <= 0 ? 0 : n < 0x1p64 ? (uint64_t)n : UINT64_MAX;
}

bool review_is(const struct oneid_value *v, const char *text)
{
    return v->type == ONEID_TEXT &&
           bytes_equal(bytes_of(v->text.data, v->text.len), bytes_of_str(text));
}

const struct oneid_automation *review_take_state(struct review *r,
                                                 const struct oneid_result *result)
{
    const struct oneid_automations *all = oneid_result_automations(result);
    if (all->n_automations != 1 || strcmp(all->automations[0]->name, r->definition.name) != 0) {
        review_fail(r, ONEID_ERR_NOT_FOUND,
                    CODED(automation_not_found, "there is no such automation"));
        return NULL;
    }
    r->is_paused = all->automations[0]->paused;
    r->created_ms = all->automations[0]->created_ms;
    r->version = all->automations[0]->edited;
    r->state = review_state_of(all->automations[0]);
    r->reason = review_text(r, "%s", all->automations[0]->reason);
    if (all->rehearsal)
        review_note(r, CODED(rehearsal_takes_no_steps,
                             "this cluster is a rehearsal, which takes no steps"));
    return all->automations[0];
}

void review_end(struct review *r)
{
    while (r->stage->ask)
        r->stage++;
}

/* Does a missing figure stop it? Otherwise the change goes on with a note. */
static bool review_needs_figures(const struct review *r)
{
    return r->change.kind == REVIEW_NO_CHANGE || r->change.is_dry_run || r->change.leaves_out ||
           r->added_post || r->is_refused;
}

bool review_excuse_refusal(struct review *r, const struct oneid_result *result)
{
    const enum oneid_code code = oneid_result_code(result);
    review_end(r);
    return !oneid_is_retryable(code) && code != ONEID_ERR_CANCELLED && !review_needs_figures(r);
}

bool review_is_over(const struct review *r)
{
    return r->code != ONEID_OK || !r->stage->ask;
}

struct oneid_call *review_ask(struct review *r, struct oneid_client *client)
{
    assert(!review_is_over(r));
    return r->stage->ask(r, client);
}

/* A resume is no edit, and the owner of new levels counts their entrants itself. */
static void demand_choice(struct review *r)
{
    const struct review_change *c = &r->change;
    if (c->kind == REVIEW_NO_CHANGE || c->kind == REVIEW_RESUME || c->kind == REVIEW_LEVELS ||
        c->is_dry_run || c->leaves_out || c->lets_in)
        return;
    for (const struct review_entrants *e = r->entrants; e < r->entrants + r->n_entrants; e++) {
        if (e->people > 0)
            review_refuse(r, ONEID_ERR_CONFLICT,
                          review_text(r, REVIEW_NEEDS_CHOICE, e->automation));
    }
}

/* An edit lets uncounted people in only by its caller's choice, and only into automations that are
 * known. A lasting failure before that is a mistake in the edit, which the router explains better.
 */
static void go_on_uncounted(struct review *r)
{
    const bool is_edit = r->change.kind != REVIEW_RESUME;
    if (is_edit && r->n_entrants > 0 && !r->change.lets_in) {
        r->error = review_text(r, REVIEW_UNCOUNTED, r->error);
    } else if (!is_edit || r->n_entrants > 0 || !oneid_is_retryable(r->code)) {
        r->code = ONEID_OK;
        review_note(r, review_text(r,
                                   CODED_AROUND(automation_effect_unknown, (1),
                                                "its effect on automations is unknown: %s"),
                                   r->error));
        review_end(r);
    }
}

static void take(struct review *r, const struct oneid_result *result)
{
    const struct review_stage *s = r->stage;
    enum oneid_code code = oneid_result_code(result);
    if (oneid_result_is_partial(result))
        review_fail(r, ONEID_ERR_UNAVAILABLE,
                    CODED(shards_too_late, "not every shard answered within the deadline"));
    else if (code == ONEID_OK)
        s->take(r, result);
    else if (!s->excuse || !s->excuse(r, result))
        review_fail(r, code, review_text(r, "%s", oneid_result_text(result)));
    if (r->code != ONEID_OK && code != ONEID_ERR_CANCELLED && r->stage->ask &&
        !review_needs_figures(r))
        go_on_uncounted(r);
    if (review_is_over(r))
        return;
    if (!s->has_more)
        r->stage++;
    while (r->stage->has_more && !r->stage->has_more(r))
        r->stage++;
}

void review_take(struct review *r, const struct oneid_result *result)
{
    take(r, result);
    if (review_is_over(r))
        demand_choice(r);
}

const struct review_entrants *review_next_left_out(const struct review *r, size_t *at)
{
    while (r->change.leaves_out && !r->change.is_dry_run && *at < r->n_entrants) {
        const struct review_entrants *e = &r->entrants[(*at)++];
        if (e->people > 0)
            return e;
    }
    return NULL;
}

struct oneid_call *review_ask_change(const struct review_change *c, struct oneid_client *client)
{
    assert(c->kind != REVIEW_NO_CHANGE && !c->is_dry_run);
    if (c->kind == REVIEW_SEGMENT)
        return oneid_segment_define(client, c->name, c->text, 0);
    if (c->kind == REVIEW_TRAIT)
        return oneid_trait_define(client, c->name, c->text, 0);
    if (c->kind == REVIEW_LEVELS)
        return oneid_schema_apply(client, c->text, c->replaces, false, 0);
    if (c->kind == REVIEW_AUTOMATION)
        return oneid_automation_define(client, c->name, c->text, 0);
    return automations_resume(client, c->name, c->text, 0);
}
