/* A definition as JSON. Compiled expressions have a digest of this text, so a later release must
 * write today's definitions in the same way. */
#include "words.h"

#include <automation/template.h>
#include <base/emit.h>
#include <base/iso_time.h>

const char *const AUTOMATION_ONCE_WORDS[] = {"ever", "year", "month", "day", "order"};
const char *const AUTOMATION_WEEKDAY_WORDS[] = {"mon", "tue", "wed", "thu", "fri", "sat", "sun"};
const char *const AUTOMATION_CHANGE_WORDS[] = {"add", "tag", "untag", "set", "unset"};

static void emit_optional(struct emit *e, const char *key, const char *text)
{
    if (text)
        emit_string(e, key, text);
}

static void emit_quantity(struct emit *e, const char *key, uint32_t n, const char *unit)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%u%s", n, unit);
    emit_optional(e, key, n ? text : NULL);
}

static void emit_duration(struct emit *e, const char *key, uint32_t days, uint32_t minutes)
{
    emit_quantity(e, key, days, "d");
    if (minutes % 60)
        emit_quantity(e, key, minutes, "min");
    else
        emit_quantity(e, key, minutes / 60, "h");
}

static void emit_weekdays(struct emit *e, uint32_t weekdays)
{
    if (!weekdays)
        return;
    emit_array(e, "days");
    for (unsigned i = 0; i < WEEKDAYS; i++) {
        if (weekdays >> i & 1)
            emit_string(e, NULL, AUTOMATION_WEEKDAY_WORDS[i]);
    }
    emit_end(e);
}

static void emit_changes(struct emit *e, const struct automation_step *s)
{
    for (size_t i = 0; i < s->n_changes; i++) {
        const struct automation_change *c = &s->changes[i];
        const char *key = AUTOMATION_CHANGE_WORDS[c->kind];
        if (i == 0 || c[-1].kind != c->kind)
            (automation_takes_value(c->kind) ? emit_object : emit_array)(e, key);
        if (c->kind == AUTOMATION_ADD)
            emit_integer(e, c->name, c->amount);
        else if (c->kind == AUTOMATION_SET)
            emit_string(e, c->name, c->value);
        else
            emit_string(e, NULL, c->name);
        if (i + 1 == s->n_changes || c[1].kind != c->kind)
            emit_end(e);
    }
}

static void emit_grant(struct emit *e, const struct gift *g)
{
    if (!g->kind)
        return;
    emit_object(e, "grant");
    emit_text(e, g->kind == GIFT_CARD ? "card" : "level", g->name);
    if (g->length.days)
        emit_integer(e, "days", g->length.days);
    if (g->length.months)
        emit_integer(e, "months", g->length.months);
    if (g->length.until)
        emit_string(e, "until", iso_time_date(g->length.until).text);
    emit_end(e);
}

static void emit_steps(struct emit *e, const char *key, const struct automation_step *s,
                       const struct automation_step *end);

static void emit_fork(struct emit *e, const struct automation_step *s)
{
    emit_optional(e, "branch", s->branch);
    if (s->fork == AUTOMATION_VARIANTS)
        emit_object(e, "variants");
    for (const struct automation_choice *c = s->choices; c < s->choices + s->n_choices; c++) {
        if (s->fork == AUTOMATION_BRANCH) {
            emit_steps(e, c->name, c->first, c->end);
            continue;
        }
        emit_object(e, c->name);
        emit_integer(e, "share", c->share);
        emit_steps(e, "steps", c->first, c->end);
        emit_end(e);
    }
    if (s->fork == AUTOMATION_VARIANTS)
        emit_end(e);
}

static void emit_post(struct emit *e, const struct automation_step *s)
{
    emit_optional(e, "post", s->post);
    emit_optional(e, "template", s->template);
    if (s->n_params == 0)
        return;
    emit_object(e, "params");
    for (size_t i = 0; i < s->n_params; i++)
        emit_string(e, s->params[i].name, s->params[i].measure);
    emit_end(e);
}

static void emit_step(struct emit *e, const struct automation_step *s)
{
    char hours[32];
    (void)snprintf(hours, sizeof hours, "%02u:%02u..%02u:%02u", s->opens_minute / 60,
                   s->opens_minute % 60, s->closes_minute / 60, s->closes_minute % 60);
    emit_object(e, NULL);
    emit_string(e, "name", s->name);
    emit_duration(e, "wait", s->wait_days, s->wait_minutes);
    emit_quantity(e, "skip_after", s->skip_days, "d");
    emit_optional(e, "if", s->condition);
    emit_optional(e, "hours", s->opens_minute != s->closes_minute ? hours : NULL);
    emit_weekdays(e, s->weekdays);
    emit_optional(e, "consent", s->consent);
    if (s->is_service)
        emit_bool(e, "service", true);
    emit_quantity(e, "rate", s->rate,
                  s->rate_seconds == 1    ? "/s"
                  : s->rate_seconds == 60 ? "/min"
                                          : "/h");
    if (s->fork)
        emit_fork(e, s);
    else if (s->send)
        template_emit_send(e, s->send);
    else
        emit_post(e, s);
    emit_changes(e, s);
    emit_quantity(e, "last_day", s->valid_days, "d");
    emit_optional(e, "coupon", s->coupon);
    emit_grant(e, &s->grant);
    emit_end(e);
}

static void emit_steps(struct emit *e, const char *key, const struct automation_step *s,
                       const struct automation_step *end)
{
    emit_array(e, key);
    for (; s < end; s = automation_after(s))
        emit_step(e, s);
    emit_end(e);
}

static void emit_entry(struct emit *e, const struct automation *a)
{
    if (a->is_campaign) {
        emit_string(e, "audience", a->when);
        emit_optional(e, "at", a->at);
        emit_optional(e, "form", a->form);
        return;
    }
    emit_string(e, "when", a->when);
    emit_string(e, "once", AUTOMATION_ONCE_WORDS[a->once]);
    emit_duration(e, "rest", a->rest_days, a->rest_minutes);
    emit_string(e, "from", a->is_from_start ? "start" : "now");
    emit_optional(e, "starts", a->starts);
    emit_optional(e, "ends", a->ends);
}

void automation_emit(struct emit *e, const char *key, const struct automation *a)
{
    emit_object(e, key);
    emit_optional(e, "title", a->title);
    emit_entry(e, a);
    emit_optional(e, "exit", a->exit);
    if (a->control)
        emit_integer(e, "control", a->control);
    emit_quantity(e, "brake", a->brake, "/d");
    emit_quantity(e, "take_back", a->take_back_days, "d");
    if (a->budget) {
        emit_object(e, "budget");
        emit_integer(e, a->counter, a->budget);
        emit_end(e);
    }
    emit_steps(e, "steps", a->steps, a->steps + (a->is_unfinished ? 0 : a->n_steps));
    emit_end(e);
}
