/* The stages before `automation resume`: who waits to enter, and which steps are overdue. */
#include "stage.h"

#include <base/coded.h>

static void take_definition(struct review *r, const struct oneid_result *result)
{
    steps_take_definition(r, result);
    if (r->code != ONEID_OK)
        return;
    r->has_begun = oneid_result_automations(result)->automations[0]->begun;
    risks_prepare(r);
    if (r->is_paused)
        return;
    if (r->change.leaves_out) /* a mark would end the run of a person who is just entering */
        review_fail(
            r, ONEID_ERR_CONFLICT,
            CODED(leave_out_needs_pause, "nobody can be left out while it runs; pause it first"));
    review_end(r);
}

/* `define` has given the notes on its posts. */
static void take_schema(struct review *r, const struct oneid_result *result)
{
    const size_t n_notes = r->n_notes;
    risks_take_schema(r, result);
    r->n_notes = n_notes;
}

static struct oneid_call *ask_entrants(struct review *r, struct oneid_client *client)
{
    r->entrants[0] = (struct review_entrants){.automation = r->change.name,
                                              .expr = review_expr(r, AUTOMATION_BEGINS)};
    return review_report(client, r->entrants[0].expr, NULL, "count");
}

static void take_entrants(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    r->entrants[0].people = t->n_rows && r->has_begun ? review_count(t->rows[0]->values) : 0;
    r->n_entrants = 1;
}

static struct oneid_call *ask_overdue(struct review *r, struct oneid_client *client)
{
    return review_report(
        client, review_expr(r, AUTOMATION_UNDER_WAY),
        review_text(r, "(%s)", review_expr(r, AUTOMATION_DUE_STEP)),
        review_text(r, "count, count((%s))", review_expr(r, AUTOMATION_LATE_STEP)));
}

static void take_overdue(struct review *r, const struct oneid_result *result)
{
    enum { STEP, DUE, LATE };
    const struct oneid_table *t = oneid_result_table(result);
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = t->rows[i]->values;
        struct review_step *s = steps_find(r, &v[STEP]);
        if (s) {
            s->due = review_count(&v[DUE]);
            s->late = review_count(&v[LATE]);
        }
    }
}

void review_start_resume(struct review *r, struct arena *arena, const struct review_change *change,
                         const struct cluster_config *config)
{
    static const struct review_stage STAGES[] = {
        {.ask = steps_ask_definition, .take = take_definition, .excuse = review_excuse_refusal},
        {risks_ask_schema, take_schema, risks_excuse_schema, risks_needs_schema},
        {.ask = ask_entrants, .take = take_entrants},
        {.ask = ask_overdue, .take = take_overdue},
        {missed_ask, missed_take, missed_excuse, missed_has_more},
        {.ask = NULL},
    };
    *r = (struct review){.definition.name = change->name,
                         .change = *change,
                         .arena = arena,
                         .stage = STAGES,
                         .needs_consents = true};
    risks_keep_webhooks(r, config);
}
