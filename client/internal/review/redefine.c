/* The stages before an automation is edited: whom would that let in? Those are the people who would
 * begin by the new definition, and not by the stored one. */
#include "stage.h"

void redefine_prepare(struct review *r, const struct oneid_automation *stored, const char *event)
{
    struct automation edit = r->definition;
    edit.event = review_text(r, "%s", event);
    if (!stored->begun || !steps_parse(r, stored, event)) {
        r->definition = edit;
        return;
    }
    r->definition.starts = NULL; /* those count too who would enter on a later day */
    r->stored_text = (const char *)r->definition.text.data;
    const char *before = review_expr(r, AUTOMATION_BEGINS);
    r->definition = edit;
    const char *after = review_expr(r, AUTOMATION_BEGINS);
    if (strcmp(before, after) != 0)
        r->entrants[0] = (struct review_entrants){
            .automation = edit.name, .expr = review_text(r, "(%s) and not (%s)", after, before)};
}

bool redefine_needs_count(const struct review *r)
{
    return r->entrants[0].expr && r->n_entrants == 0;
}

struct oneid_call *redefine_ask_count(struct review *r, struct oneid_client *client)
{
    r->n_entrants = 1;
    return review_report(client, r->entrants[0].expr, NULL, "count");
}

void redefine_take_count(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    r->entrants[0].people = t->n_rows ? review_count(t->rows[0]->values) : 0;
}

/* The router explains a wrong condition better. Any other failure must let nobody in unasked. */
bool redefine_excuse_count(struct review *r, const struct oneid_result *result)
{
    const enum oneid_code code = oneid_result_code(result);
    if (oneid_is_retryable(code) && !r->change.lets_in)
        review_refuse(r, code, review_text(r, "%s", oneid_result_text(result)));
    return !oneid_is_retryable(code) && code != ONEID_ERR_CANCELLED && !r->change.leaves_out;
}

/* Marks cannot be taken back, so two calls first show that the edit will be stored: one checks it,
 * and one saves the stored text again, which changes nothing but needs the same right. */
bool redefine_needs_trial(const struct review *r)
{
    return r->n_trials < 2 && review_next_left_out(r, &(size_t){0});
}

struct oneid_call *redefine_ask_trial(struct review *r, struct oneid_client *client)
{
    return r->n_trials == 0 ? oneid_automation_check(client, r->change.name, r->change.text, 0)
                            : oneid_automation_define(client, r->change.name, r->stored_text, 0);
}

void redefine_take_trial(struct review *r, const struct oneid_result *result)
{
    (void)result;
    r->n_trials++;
}
