#include "upgrade_steps.h"

#include "segments/webhook.h"
#include "upgrade_lines.h"

#include <client/campaigns.h>
#include <cluster/schema_version.h>
#include <health/messages.h>
#include <oneid/admin.h>
#include <oneid/automations.h>

struct judge {
    struct session *session;
    struct arena arena;
    const struct cluster_config *webhooks;
    struct schema_version *schema;
    struct catalogue *definitions;
    size_t n_named;
};

/* A webhook that only the gateways' file has may ask for a consent, so its steps get a note. */
static void judge_definition(struct judge *j, const char *name, const char *text, bool is_campaign)
{
    struct automation a;
    struct error err;
    if ((is_campaign ? campaign_parse : automation_parse)(bytes_of_str(name), bytes_of_str(text),
                                                          &j->arena, &a, &err) != ERR_OK)
        return;
    const char *field = is_campaign ? NULL : upgrade_lines_field(j->definitions, a.when, &j->arena);
    if (field)
        complain("automation %s: its condition will test each line's '%s', so earlier buyers may "
                 "enter. Pause it, and resume it afterwards, with --leave-out if they get nothing",
                 name, field);
    j->n_named += field != NULL;
    for (const struct automation_step *s = a.steps; s < a.steps + a.n_steps; s++) {
        const struct cluster_webhook *w =
            s->post ? cluster_step_webhook(j->webhooks, s->post) : NULL;
        if (messages_check_consent(s, w, schema_version_schema(j->schema), &err) == ERR_OK)
            continue;
        if (w)
            complain("%s %s, step '%s': %s", a.field, name, s->name, err.msg);
        else
            complain("note: %s %s, step '%s': unless the webhook '%s' has a consent, the step "
                     "skips everybody with an opt-out",
                     a.field, name, s->name, s->post);
        j->n_named += w != NULL;
    }
}

static int judge_campaigns(struct judge *j)
{
    struct oneid_result *r = NULL;
    const Oneid__V1__CampaignPage *page = NULL;
    do {
        struct oneid_result *next =
            session_wait(campaigns_changes(j->session->client, page ? page->cursor : NULL, 0));
        oneid_result_free(r);
        page = campaigns_of(r = next);
        for (size_t i = 0; page && i < page->n_campaigns; i++) {
            const Oneid__V1__Campaign *c = page->campaigns[i];
            if (c->state == CAMPAIGN_SCHEDULED || c->state == CAMPAIGN_RUNNING)
                judge_definition(j, c->name, c->text, true);
        }
    } while (page && page->more);
    const int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

static int judge_all(struct judge *j, const struct oneid_automations *all)
{
    struct oneid_result *r = session_wait(oneid_schema_get(j->session->client, 0));
    const struct oneid_schema *live = oneid_result_schema(r);
    struct error err;
    int rc = result_check(r);
    if (live && schema_version_open(live->version, bytes_of_str(live->text), &j->schema, &err)) {
        complain("%s", err.msg);
        rc = EXIT_PROBLEM;
    }
    oneid_result_free(r);
    if (rc == EXIT_OK && all->n_automations > 0)
        rc = upgrade_lines_fetch(j->session, &j->definitions);
    if (rc != EXIT_OK)
        return rc;
    j->webhooks = webhooks_fetch(j->session, &j->arena);
    for (size_t i = 0; i < all->n_automations; i++) {
        if (!all->automations[i]->paused)
            judge_definition(j, all->automations[i]->name, all->automations[i]->text, false);
    }
    return *all->campaign_event ? judge_campaigns(j) : EXIT_OK;
}

int upgrade_steps_check(struct session *s)
{
    struct judge j = {.session = s};
    struct oneid_result *r = session_wait(oneid_automations(s->client, NULL, 0));
    const struct oneid_automations *all = oneid_result_automations(r);
    int rc = all ? judge_all(&j, all) : result_check(r);
    if (rc == EXIT_OK && j.n_named > 0) {
        complain("nothing was changed. Edit or pause these, and run this again. 'service: true' "
                 "needs the new rules, so pause a notice now, and edit and resume it afterwards");
        rc = EXIT_PROBLEM;
    }
    oneid_result_free(r);
    schema_version_drop(j.schema);
    catalogue_drop(j.definitions);
    arena_close(&j.arena);
    return rc;
}

/* Beginning an automation that has begun only compiles it anew. */
int upgrade_steps_renew(struct session *s)
{
    struct oneid_result *r = session_wait(oneid_automations(s->client, NULL, 0));
    const struct oneid_automations *all = oneid_result_automations(r);
    int rc = result_check(r);
    for (size_t i = 0; all && i < all->n_automations; i++) {
        const struct oneid_automation *a = all->automations[i];
        if (!a->begun || !strstr(a->text, "\"once\":\"order\""))
            continue;
        struct oneid_result *done =
            session_wait(oneid_automation_begin(s->client, a->name, a->created, 0));
        if (result_check(done) != EXIT_OK) {
            complain("automation %s still skips late orders; run this again", a->name);
            rc = EXIT_PROBLEM;
        }
        oneid_result_free(done);
    }
    oneid_result_free(r);
    return rc;
}
