/* Automations and their figures as JSON. */
#include <review/review.h>

#include <automation/template.h>
#include <cluster/provider.h>
#include <formats/segments.h>
#include <formats/codes.h>

#include <assert.h>

const char *review_state_of(const struct oneid_automation *a)
{
    return a->paused ? "paused" : a->begun ? "running" : "starting";
}

static void emit_state(struct emit *e, const char *name, const char *state, const char *reason)
{
    emit_string(e, "name", name);
    emit_string(e, "state", state);
    codes_emit_string(e, "reason", reason);
}

static void emit_uplift(struct emit *e, const char *key, const struct uplift *u)
{
    static const char *const VERDICTS[] = {[UPLIFT_TOO_SMALL] = "too_small",
                                           [UPLIFT_UNCLEAR] = "unclear",
                                           [UPLIFT_MORE] = "more",
                                           [UPLIFT_LESS] = "less"};
    emit_object(e, key);
    emit_real(e, "done", u->done);
    emit_real(e, "control", u->control);
    emit_real(e, "difference", u->difference);
    emit_real(e, "low", u->low);
    emit_real(e, "high", u->high);
    emit_string(e, "verdict", VERDICTS[u->verdict]);
    emit_end(e);
}

static void emit_effect(struct emit *e, const struct review *r, const struct review_step *s)
{
    if (!s->has_effect) {
        emit_null(e, "effect");
        return;
    }
    emit_object(e, "effect");
    emit_object(e, "people");
    emit_unsigned(e, "done", s->compared_done);
    emit_unsigned(e, "control", s->compared_control);
    emit_end(e);
    emit_uplift(e, "orders", &s->orders);
    if (r->has_revenue)
        emit_uplift(e, "revenue", &s->revenue);
    emit_end(e);
}

static void emit_reasons(struct emit *e, const struct review_step *s)
{
    emit_object(e, "reasons");
    for (const struct review_reason *why = s->reasons; why; why = why->next)
        emit_unsigned(e, why->name, why->people);
    emit_end(e);
}

static void emit_choices(struct emit *e, const struct review *r, const struct automation_step *s)
{
    for (const struct automation_choice *c = s->choices; c < s->choices + s->n_choices; c++) {
        emit_object(e, NULL);
        if (r->is_dry_run)
            emit_string(e, "step", s->name);
        emit_string(e, "name", c->name);
        emit_unsigned(e, "people", r->choices[c - r->definition.choices].people);
        emit_end(e);
    }
}

static void emit_show(struct emit *e, const struct review *r)
{
    emit_state(e, r->definition.name, r->state, r->reason);
    if (r->version)
        emit_unsigned(e, "version", r->version);
    automation_emit(e, "definition", &r->definition);
    emit_unsigned(e, "entered", r->entered);
    emit_unsigned(e, "entering", r->entering);
    emit_unsigned(e, "exited", r->exited);
    emit_unsigned(e, "days", r->days);
    emit_string(e, "of", r->of);
    emit_array(e, "steps");
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        const struct review_step *s = &r->steps[i];
        emit_object(e, NULL);
        emit_string(e, "name", r->definition.steps[i].name);
        emit_unsigned(e, "waiting", s->waiting);
        emit_unsigned(e, "due", s->due);
        emit_unsigned(e, "done", s->done);
        emit_unsigned(e, "skipped", s->skipped);
        emit_unsigned(e, "control", s->control);
        emit_unsigned(e, "stopped", s->stopped);
        emit_unsigned(e, "off_path", s->off_path);
        emit_unsigned(e, "not_reached", s->not_reached);
        if (r->definition.steps[i].is_message || s->unknown > 0)
            emit_unsigned(e, "unknown", s->unknown);
        if (s->sending > 0)
            emit_unsigned(e, "sending", s->sending);
        if (r->definition.steps[i].fork) {
            emit_array(e, "choices");
            emit_choices(e, r, &r->definition.steps[i]);
            emit_end(e);
        }
        if (r->definition.steps[i].is_message || automation_has_gift(&r->definition.steps[i]) ||
            s->reasons)
            emit_reasons(e, s);
        if (r->definition.take_back_days || s->taken_back > 0)
            emit_unsigned(e, "taken_back", s->taken_back);
        emit_effect(e, r, s);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_sample(struct emit *e, const struct review *r, size_t step)
{
    const struct message_template *t = r->definition.steps[step].send;
    const struct review_step *s = &r->steps[step];
    char cost[DECIMAL_TEXT_MAX];
    emit_unsigned(e, "parts", s->parts);
    emit_digits(e, "cost", bytes_of(cost, decimal_format(s->cost, cost)));
    if (r->currency)
        emit_string(e, "currency", r->currency);
    emit_unsigned(e, "sampled", s->sampled);
    emit_object(e, "cut");
    for (size_t i = 0; s->cut && i < t->n_values; i++) {
        if (s->cut[i] > 0)
            emit_unsigned(e, t->values[i].name, s->cut[i]);
    }
    emit_end(e);
}

static void emit_entrants(struct emit *e, const struct review *r);

static void emit_dry_run(struct emit *e, const struct review *r)
{
    emit_bool(e, "dry_run", true);
    emit_bool(e, "replaces", r->replaces);
    emit_unsigned(e, "matching", r->matching);
    emit_unsigned(e, "begin", r->begin);
    emit_unsigned(e, "under_way", r->under_way);
    emit_entrants(e, r);
    if (r->coupons > 0)
        emit_unsigned(e, "coupons", r->coupons);
    if (r->grants > 0)
        emit_unsigned(e, "grants", r->grants);
    if (r->definition.n_choices > 0) {
        emit_array(e, "choices");
        for (size_t i = 0; i < r->definition.n_steps; i++) {
            if (r->definition.steps[i].fork)
                emit_choices(e, r, &r->definition.steps[i]);
        }
        emit_end(e);
    }
    if (!automation_has_message_keys(&r->definition) && !automation_is_wide(&r->definition))
        return;
    emit_array(e, "messages");
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        if (!r->definition.steps[i].is_message)
            continue;
        emit_object(e, NULL);
        emit_string(e, "step", r->definition.steps[i].name);
        emit_string(e, "post", r->definition.steps[i].post);
        emit_unsigned(e, "people", r->steps[i].done);
        emit_unsigned(e, "control", r->steps[i].control);
        emit_reasons(e, &r->steps[i]);
        if (r->definition.steps[i].send)
            emit_sample(e, r, i);
        emit_end(e);
    }
    emit_end(e);
}

void review_emit_keys(struct emit *e, const struct review *r)
{
    assert(review_is_over(r) && r->code == ONEID_OK);
    (r->is_dry_run ? emit_dry_run : emit_show)(e, r);
    emit_unsigned(e, "points", r->points);
    struct buf notes = {0};
    for (size_t i = 0; i < r->n_notes; i++)
        buf_put_bytes(&notes, bytes_of_str(r->notes[i]));
    codes_emit_list(e, "notes", buf_bytes(&notes));
    buf_free(&notes);
}

void review_emit(struct emit *e, const struct review *r)
{
    emit_object(e, NULL);
    review_emit_keys(e, r);
    emit_end(e);
}

static void emit_entrants(struct emit *e, const struct review *r)
{
    size_t n = 0;
    for (const struct review_entrants *a = r->entrants; a < r->entrants + r->n_entrants; a++) {
        if (a->people == 0)
            continue;
        if (n++ == 0)
            emit_array(e, "automations");
        emit_object(e, NULL);
        emit_string(e, "name", a->automation);
        emit_unsigned(e, "people", a->people);
        emit_bool(e, "left_out", r->change.leaves_out);
        emit_end(e);
    }
    if (n > 0)
        emit_end(e);
}

static void emit_overdue(struct emit *e, const struct review *r)
{
    size_t n = 0;
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        if (r->steps[i].due == 0)
            continue;
        if (n++ == 0)
            emit_array(e, "overdue");
        emit_object(e, NULL);
        emit_string(e, "step", r->definition.steps[i].name);
        emit_unsigned(e, "people", r->steps[i].due);
        emit_unsigned(e, "too_late", r->steps[i].late);
        emit_end(e);
    }
    if (n > 0)
        emit_end(e);
}

void review_emit_change(struct emit *e, const struct review *r, const struct oneid_result *made)
{
    emit_object(e, NULL);
    if (made)
        segments_emit_change_keys(e, made);
    else
        emit_bool(e, "dry_run", true);
    emit_entrants(e, r);
    emit_overdue(e, r);
    if (r->n_notes > 0 || (made && oneid_result_note(made, 0))) {
        struct buf notes = {0};
        for (size_t i = 0; made && oneid_result_note(made, i); i++)
            buf_put_bytes(&notes, bytes_of_str(oneid_result_note(made, i)));
        for (size_t i = 0; i < r->n_notes; i++)
            buf_put_bytes(&notes, bytes_of_str(r->notes[i]));
        codes_emit_list(e, "notes", buf_bytes(&notes));
        buf_free(&notes);
    }
    emit_end(e);
}

static void emit_webhook(struct emit *e, const struct cluster_webhook *w)
{
    emit_object(e, NULL);
    emit_string(e, "name", w->name);
    if (w->provider) {
        emit_string(e, "provider", w->provider->name);
        emit_array(e, "ids");
        emit_string(e, NULL, w->ids[0]);
        emit_end(e);
    }
    if (w->consent)
        emit_string(e, "consent", w->consent);
    if (w->cap_posts > 0) {
        emit_object(e, "cap");
        emit_unsigned(e, "posts", w->cap_posts);
        emit_string(e, "per", w->cap_per);
        emit_end(e);
    }
    emit_end(e);
}

void review_emit_list(struct emit *e, const struct oneid_automations *all,
                      const struct cluster_config *config)
{
    emit_object(e, NULL);
    emit_unsigned(e, "catalogue", all->catalogue);
    emit_string(e, "step_event", all->step_event);
    emit_array(e, "automations");
    for (size_t i = 0; i < all->n_automations; i++) {
        const struct oneid_automation *a = all->automations[i];
        emit_object(e, NULL);
        emit_state(e, a->name, review_state_of(a), a->reason);
        emit_unsigned(e, "version", a->edited);
        emit_digits(e, "definition", bytes_of_str(a->text)); /* the canonical text is JSON */
        emit_end(e);
    }
    emit_end(e);
    emit_array(e, "webhooks");
    for (size_t i = 0; config && i < config->n_step_webhooks; i++)
        emit_webhook(e, &config->step_webhooks[i]);
    emit_end(e);
    emit_end(e);
}
