/* Warnings of steps whose posts may reach an old phone number. */
#include "health_internal.h"

#include <cluster/schema_version.h>
#include <entries/webhooks.h>
#include <health/messages.h>

#include <stdio.h>

bool messages_may_use_old_phone(const struct automation_step *s, const struct cluster_webhook *w,
                                const struct schema_namespace *ns)
{
    if (!s->post || ns->normalize != NORMALIZE_PHONE || ns->keeps_newest)
        return false;
    for (size_t i = 0; w && i < w->n_ids; i++) {
        if (strcmp(w->ids[i], ns->name) == 0)
            return true;
    }
    return !w && s->template; /* each step of a provider has one */
}

bool router_state_has_posts(const struct router_state *r)
{
    for (size_t i = 0; r->automations && i < r->automations->n_automations; i++) {
        if (strstr(r->automations->automations[i]->text, "\"post\":"))
            return true;
    }
    return false;
}

static void warn_of_step(const struct automation *a, const struct automation_step *s,
                         const struct cluster_config *webhooks, const struct schema *schema,
                         struct findings *f)
{
    const struct cluster_webhook *w = s->post ? cluster_step_webhook(webhooks, s->post) : NULL;
    char name[256];
    for (size_t i = 0; i < schema->n_namespaces; i++) {
        const struct schema_namespace *ns = &schema->namespaces[i];
        if (!messages_may_use_old_phone(s, w, ns))
            continue;
        (void)snprintf(name, sizeof name, "%s/%s (%s)", a->name, s->name, ns->name);
        warning_add(f, WARNING_NO_CURRENT_PHONE, bytes_of_str(name));
    }
}

static void warn_of_automations(const struct router_state *r, const struct cluster_config *file,
                                const struct schema *schema, struct findings *f)
{
    static const struct cluster_config NO_FILE;
    struct arena arena = {0};
    const struct cluster_config *webhooks = entries_join_file(
        file ? file : &NO_FILE, oneid_result_entries(r->results[ROUTER_WEBHOOKS]), &arena);
    for (size_t i = 0; i < r->automations->n_automations; i++) {
        const struct oneid_automation *stored = r->automations->automations[i];
        struct automation a;
        struct error err;
        if (automation_parse(bytes_of_str(stored->name), bytes_of_str(stored->text), &arena, &a,
                             &err) != ERR_OK)
            continue; /* a later release has defined it */
        for (size_t k = 0; k < a.n_steps; k++)
            warn_of_step(&a, &a.steps[k], webhooks, schema, f);
    }
    arena_close(&arena);
}

void health_warn_of_messages(const struct cluster_status *v, struct findings *f)
{
    for (const struct router_state *r = v->routers; r < v->routers + v->n_routers; r++) {
        const struct oneid_result *result = r->results[ROUTER_LIVE_SCHEMA];
        const struct oneid_schema *live = result ? oneid_result_schema(result) : NULL;
        struct schema_version *schema = NULL;
        struct error err;
        if (!live || !r->automations ||
            schema_version_open(live->version, bytes_of_str(live->text), &schema, &err) != ERR_OK)
            continue;
        warn_of_automations(r, v->config, schema_version_schema(schema), f);
        schema_version_drop(schema);
        return;
    }
}
