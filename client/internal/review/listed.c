/* Checks the recommended lists that messages name. Routers do not know the lists. */
#include "stage.h"

#include <base/coded.h>
#include <client/models.h>
#include <review/wording.h>

bool listed_is_due(const struct review *r)
{
    for (size_t i = 0; !r->has_checked_lists && i < r->definition.n_steps; i++) {
        if (wording_names_lists(&r->definition.steps[i]))
            return true;
    }
    return false;
}

struct oneid_call *listed_ask(struct review *r, struct oneid_client *client)
{
    r->has_checked_lists = true;
    return models_get(client, NULL);
}

static void check_list(struct review *r, const Oneid__V1__ModelPage *all,
                       const struct automation_step *s, const char *list)
{
    size_t i = 0;
    while (i < all->n_models && !model_find_list(all->models[i], list))
        i++;
    if (i == all->n_models) {
        review_end(r); /* so that the failure also stops a definition */
        review_fail(
            r, ONEID_ERR_INVALID,
            review_text(r,
                        CODED(step_list_unknown,
                              "step '%s': no recommender has the list '%s'; define it first"),
                        s->name, list));
    } else if (!all->models[i]->in_use) {
        review_note(r, review_text(r,
                                   CODED(step_list_untrained,
                                         "step '%s': the list '%s' is empty until its recommender "
                                         "is trained, so nobody has this value"),
                                   s->name, list));
    } else if (r->is_dry_run) {
        review_note(r, review_text(r,
                                   CODED(step_list_uncounted,
                                         "step '%s': the figures assume that the list '%s' has a "
                                         "product for everybody, with a value of ten characters"),
                                   s->name, list));
    }
}

void listed_take(struct review *r, const struct oneid_result *result)
{
    const struct automation *a = &r->definition;
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        for (size_t i = 0; i < s->n_params && r->code == ONEID_OK; i++) {
            size_t first = 0;
            while (s->params[i].list && (!s->params[first].list ||
                                         strcmp(s->params[first].list, s->params[i].list) != 0))
                first++;
            if (s->params[i].list && first == i)
                check_list(r, models_of(result), s, s->params[i].list);
        }
    }
}

void review_start_messages(struct review *r, struct arena *arena, const struct automation *a,
                           const struct cluster_config *config)
{
    static const struct review_stage STAGES[] = {
        {old_posts_ask_stored, old_posts_take_stored, old_posts_excuse_stored,
         old_posts_need_stored},
        {risks_ask_schema, old_posts_take_rules, old_posts_excuse_rules, old_posts_are_added},
        {listed_ask, listed_take, NULL, listed_is_due},
        {risks_ask_schema, risks_take_schema, risks_excuse_schema, risks_has_plain_posts},
        {.ask = NULL},
    };
    *r = (struct review){.definition = *a, .arena = arena, .stage = STAGES, .needs_consents = true};
    risks_keep_webhooks(r, config);
    risks_prepare(r);
    old_posts_prepare(r);
    while (r->stage->ask && !r->stage->has_more(r))
        r->stage++;
}
