/* Notes on a valid definition that may do what its author does not expect. */
#include "stage.h"

#include <oneid/admin.h>

void risks_prepare(struct review *r, const struct cluster_config *config)
{
    const char *steps = "";
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        const struct automation_step *s = &r->definition.steps[i];
        const struct cluster_webhook *w =
            s->post && config ? cluster_step_webhook(config, s->post) : NULL;
        if (s->post && !s->consent && !(w && w->consent))
            steps = review_text(r, "%s%s%s", steps, *steps ? ", " : "", s->name);
    }
    if (*steps)
        r->consent_note = review_text(
            r, "these steps also post to people who have opted out%s: %s; give each a 'consent'",
            config ? "" : ", unless their webhook has a consent", steps);
}

bool risks_needs_schema(const struct review *r)
{
    return r->consent_note != NULL;
}

struct oneid_call *risks_ask_schema(struct review *r, struct oneid_client *client)
{
    (void)r;
    return oneid_schema_get(client, 0);
}

/* A schema that this release cannot read may have some. */
static bool has_consents(const struct oneid_schema *schema)
{
    struct schema_version *v = NULL;
    struct error err;
    if (schema_version_open(schema->version, bytes_of_str(schema->text), &v, &err) != ERR_OK)
        return true;
    const bool has_any = schema_version_schema(v)->n_consents > 0;
    schema_version_drop(v);
    return has_any;
}

void risks_take_schema(struct review *r, const struct oneid_result *result)
{
    if (has_consents(oneid_result_schema(result)))
        review_note(r, r->consent_note);
    r->consent_note = NULL;
}

void risks_note(struct review *r)
{
    const struct automation *a = &r->definition;
    if (missed_is_possible(a))
        review_note(
            r, "'when' holds for one day, so people are missed in a pause or an outage; let "
               "it hold for several days, as since_anniversary(birth) <= 2 does, and add a 'rest'");
    else if (a->once != AUTOMATION_EVER && a->once != AUTOMATION_ORDER && !a->rest_days &&
             !a->rest_minutes && (strstr(a->when, "anniversary(") || strstr(a->when, " ago")))
        review_note(
            r,
            "people who still match when the next period begins enter again at once; add a 'rest'");
    if (a->counter && !a->budget && !a->brake && strstr(a->when, "tag("))
        review_note(r, "anybody who may set its tag can give points, outside any allowance; add a "
                       "'budget' or a 'brake'");
}

void review_start_define(struct review *r, struct arena *arena, const struct automation *a,
                         const struct cluster_config *config)
{
    static const struct review_stage STAGES[] = {
        {.ask = risks_ask_schema, .take = risks_take_schema, .excuse = review_excuse_refusal},
        {.ask = NULL},
    };
    *r = (struct review){
        .definition = *a,
        .arena = arena,
        .stage = STAGES,
        .change = {.kind = REVIEW_AUTOMATION, .name = a->name, .text = (const char *)a->text.data}};
    risks_prepare(r, config);
    risks_note(r);
    if (!risks_needs_schema(r))
        review_end(r);
}
