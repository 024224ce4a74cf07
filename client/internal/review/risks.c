/* Refuses posts without a consent, and notes what else a valid definition may do that its author
 * does not expect. */
#include "stage.h"

#include <base/coded.h>
#include <cluster/provider.h>
#include <cluster/rules.h>
#include <health/messages.h>
#include <oneid/admin.h>

/* A gateway may replace its webhooks while a call is open. */
void risks_keep_webhooks(struct review *r, const struct cluster_config *config)
{
    if (!config || config->n_step_webhooks == 0)
        return;
    r->webhooks = arena_zalloc(r->arena, config->n_step_webhooks * sizeof *r->webhooks);
    struct cluster_provider *providers =
        arena_zalloc(r->arena, config->n_step_webhooks * sizeof *providers);
    if (!r->webhooks || !providers) {
        review_fail(r, ONEID_ERR_NOMEM, "");
        return;
    }
    for (; r->n_webhooks < config->n_step_webhooks; r->n_webhooks++) {
        const struct cluster_webhook *w = &config->step_webhooks[r->n_webhooks];
        struct cluster_webhook *kept = &r->webhooks[r->n_webhooks];
        kept->name = review_text(r, "%s", w->name);
        kept->consent = w->consent ? review_text(r, "%s", w->consent) : NULL;
        kept->version = w->version;
        if (w->provider) {
            const struct cluster_provider *p = w->provider;
            providers[r->n_webhooks] = (struct cluster_provider){
                .kind = p->kind,
                .sign_name = p->sign_name ? review_text(r, "%s", p->sign_name) : NULL,
                .opens_minute = p->opens_minute,
                .closes_minute = p->closes_minute,
                .states_receipts = p->states_receipts,
                .price = p->price,
                .value_max = p->value_max};
            kept->provider = &providers[r->n_webhooks];
        }
        for (; kept->n_ids < w->n_ids; kept->n_ids++)
            kept->ids[kept->n_ids] = review_text(r, "%s", w->ids[kept->n_ids]);
    }
}

const struct cluster_webhook *risks_webhook_of(const struct review *r,
                                               const struct automation_step *s)
{
    for (size_t i = 0; s->post && i < r->n_webhooks; i++) {
        if (strcmp(r->webhooks[i].name, s->post) == 0)
            return &r->webhooks[i];
    }
    return NULL;
}

void risks_prepare(struct review *r)
{
    for (size_t i = 0; i < r->definition.n_steps; i++)
        r->has_unjudged_posts |= r->definition.steps[i].post != NULL;
}

/* A scoped account sends only templates, which letters_copy has judged. */
bool risks_has_plain_posts(const struct review *r)
{
    for (size_t i = 0; r->has_unjudged_posts && i < r->definition.n_steps; i++) {
        if (r->definition.steps[i].post && !r->definition.steps[i].send)
            return true;
    }
    return false;
}

bool risks_excuse_schema(struct review *r, const struct oneid_result *result)
{
    r->has_unjudged_posts = false;
    return steps_excuse_denial(r, result);
}

bool risks_needs_schema(const struct review *r)
{
    return r->has_unjudged_posts;
}

struct oneid_call *risks_ask_schema(struct review *r, struct oneid_client *client)
{
    (void)r;
    return oneid_schema_get(client, 0);
}

static const char *with_step(struct review *r, const char *names, const struct automation_step *s)
{
    return review_text(r, "%s%s%s", names, *names ? ", " : "", s->name);
}

/* Under earlier rules a notice cannot be marked as a service, so all posts pass. */
static void refuse_without_consent(struct review *r, const struct schema *schema, uint32_t rules)
{
    struct error err;
    for (size_t i = 0; rules >= RULES_ONE_MODEL && i < r->definition.n_steps; i++) {
        const struct automation_step *s = &r->definition.steps[i];
        const struct cluster_webhook *w = risks_webhook_of(r, s);
        /* A stored step may rely on a webhook that the caller cannot see. */
        if ((!w && !s->consent) || messages_check_consent(s, w, schema, &err) == ERR_OK)
            continue;
        (void)error_wrap(&err, CODED(in_step, "step '%s'"), s->name);
        review_refuse(r, ONEID_ERR_INVALID, review_text(r, "%s", err.msg));
    }
}

/* Steps with `post` lack what `send` has. */
static void note_posts(struct review *r)
{
    const char *at_night = "", *with_page = "";
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        const struct automation_step *s = &r->definition.steps[i];
        const struct cluster_webhook *w = risks_webhook_of(r, s);
        if (s->send || !w || !w->provider)
            continue;
        if (provider_is_sms(w->provider) && s->opens_minute == s->closes_minute)
            at_night = with_step(r, at_night, s);
        for (size_t k = 0; w->provider->kind == PROVIDER_WECHAT_TEMPLATE && k < s->n_params; k++)
            with_page =
                strcmp(s->params[k].name, "page") == 0 ? with_step(r, with_page, s) : with_page;
    }
    if (*at_night)
        review_note(
            r,
            review_text(
                r,
                CODED(
                    steps_lack_hours,
                    "these steps also text people at night: %s; give each 'hours', or use 'send'"),
                at_night));
    if (*with_page)
        review_note(r, review_text(r,
                                   CODED(steps_page_is_no_link,
                                         "for an official account, 'page' is no link: %s; use "
                                         "'send' with a template's 'link'"),
                                   with_page));
}

void risks_take_schema(struct review *r, const struct oneid_result *result)
{
    const struct oneid_schema *live = oneid_result_schema(result);
    struct schema_version *v = NULL;
    struct error err;
    const struct schema *s =
        schema_version_open(live->version, bytes_of_str(live->text), &v, &err) == ERR_OK
            ? schema_version_schema(v)
            : NULL;
    if (r->needs_consents)
        refuse_without_consent(r, s, live->rules);
    note_posts(r);
    r->currency = s && s->currency ? review_text(r, "%s", s->currency) : NULL;
    schema_version_drop(v);
    r->has_unjudged_posts = false;
}

void risks_note(struct review *r)
{
    const struct automation *a = &r->definition;
    if (a->is_campaign) /* it draws its audience once */
        return;
    if (missed_is_possible(a))
        review_note(
            r, CODED(entry_holds_one_day,
                     "'when' holds for one day, so people are missed in a pause or an outage; let "
                     "it hold for several days, as since_anniversary(birth) <= 2 does, and add a "
                     "'rest'"));
    else if (a->once != AUTOMATION_EVER && a->once != AUTOMATION_ORDER && !a->rest_days &&
             !a->rest_minutes && (strstr(a->when, "anniversary(") || strstr(a->when, " ago")))
        review_note(r, CODED(enters_again_at_once, "people who still match when the next period "
                                                   "begins enter again at once; add a 'rest'"));
    if (a->counter && !a->budget && !a->brake && strstr(a->when, "tag("))
        review_note(
            r, CODED(tag_gives_points,
                     "anybody who may set its tag can give points, outside any allowance; add a "
                     "'budget' or a 'brake'"));
}
