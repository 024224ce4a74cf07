/* From RULES_ONE_MODEL, a definition may keep a step that posts to a provider without `send`, but
 * not add one. Routers do not know which webhooks have a provider. */
#include "stage.h"

#include <base/coded.h>
#include <client/campaigns.h>
#include <cluster/rules.h>
#include <oneid/admin.h>

static bool is_old_post(const struct review *r, const struct automation_step *s)
{
    const struct cluster_webhook *w = risks_webhook_of(r, s);
    return !s->send && w && w->provider;
}

static bool has_old_post(const struct review *r, const struct automation *a, const char *name)
{
    for (size_t i = 0; i < a->n_steps; i++) {
        if (strcmp(a->steps[i].name, name) == 0)
            return is_old_post(r, &a->steps[i]);
    }
    return false;
}

/* `stored` NULL: there is none. */
static const char *first_added(const struct review *r, const struct automation *stored)
{
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        const struct automation_step *s = &r->definition.steps[i];
        if (is_old_post(r, s) && !(stored && has_old_post(r, stored, s->name)))
            return s->name;
    }
    return NULL;
}

void old_posts_prepare(struct review *r)
{
    r->added_post = first_added(r, NULL);
}

bool old_posts_need_stored(const struct review *r)
{
    return r->added_post && !r->has_compared_posts;
}

struct oneid_call *old_posts_ask_stored(struct review *r, struct oneid_client *client)
{
    r->has_compared_posts = true;
    return r->definition.is_campaign ? campaigns_get(client, r->definition.name, 0)
                                     : steps_ask_definition(r, client);
}

static const char *stored_text(const struct review *r, const struct oneid_result *result)
{
    if (r->definition.is_campaign)
        return campaigns_first(result) ? campaigns_first(result)->text : NULL;
    const struct oneid_automations *all = oneid_result_automations(result);
    return all->n_automations > 0 ? all->automations[0]->text : NULL;
}

void old_posts_take_stored(struct review *r, const struct oneid_result *result)
{
    const char *text = stored_text(r, result);
    struct automation stored;
    struct error err;
    if (text && (r->definition.is_campaign ? campaign_parse : automation_parse)(
                    bytes_of_str(r->definition.name), bytes_of_str(text), r->arena, &stored,
                    &err) == ERR_OK)
        r->added_post = first_added(r, &stored);
}

bool old_posts_excuse_stored(struct review *r, const struct oneid_result *result)
{
    (void)r;
    return oneid_result_code(result) == ONEID_ERR_NOT_FOUND;
}

bool old_posts_are_added(const struct review *r)
{
    return r->added_post != NULL;
}

static void refuse(struct review *r)
{
    review_fail(r, ONEID_ERR_CONFLICT,
                review_text(r,
                            CODED(provider_post_closed,
                                  "step '%s': a 'post' to a provider is a model of release 0.5, "
                                  "and cannot be added; define a template, and name it with "
                                  "'send'"),
                            r->added_post));
}

void old_posts_take_rules(struct review *r, const struct oneid_result *result)
{
    if (oneid_result_schema(result)->rules >= RULES_ONE_MODEL)
        refuse(r);
    else
        r->added_post = NULL;
}

/* A restricted key may not ask for the rules, and so gets the newest. */
bool old_posts_excuse_rules(struct review *r, const struct oneid_result *result)
{
    if (steps_excuse_denial(r, result))
        refuse(r);
    return false;
}
