/* Notes the parameters whose keys lack a name in a table with rows, because a customer would read
 * the key. One call asks for a parameter's table, and a second one counts the people. */
#include "stage.h"

#include <base/coded.h>
#include <client/tables.h>

#include <inttypes.h>

enum { END = AUTOMATION_STEPS_MAX * AUTOMATION_PARAMS_MAX };

static const struct automation_step *step_at(const struct review *r, size_t at)
{
    return &r->definition.steps[at / AUTOMATION_PARAMS_MAX];
}

static const struct automation_param *param_at(const struct review *r, size_t at)
{
    return &step_at(r, at)->params[at % AUTOMATION_PARAMS_MAX];
}

static size_t next_param(const struct review *r)
{
    for (size_t at = r->param; at < r->definition.n_steps * AUTOMATION_PARAMS_MAX; at++) {
        if (at % AUTOMATION_PARAMS_MAX < step_at(r, at)->n_params && !param_at(r, at)->is_fixed &&
            !param_at(r, at)->list)
            return at;
    }
    return END;
}

bool nameless_has_more(const struct review *r)
{
    return r->matching > 0 && next_param(r) != END;
}

/* A measure without a value equals nothing. */
struct oneid_call *nameless_ask(struct review *r, struct oneid_client *client)
{
    r->param = next_param(r);
    const char *key = param_at(r, r->param)->field;
    const Oneid__V1__TableQuery q = {GENERATED(table_query), .field = (char *)(uintptr_t)key,
                                     .limit = 1};
    if (!r->param_has_rows)
        return tables_ask(client, NULL, &q, 0);
    return review_report(
        client, review_expr(r, AUTOMATION_MATCHES), NULL,
        review_text(r, "count(%s = %s and not (%s.name = %s.name))", key, key, key, key));
}

static void note_people(struct review *r, uint64_t people)
{
    if (people > 0)
        review_note(r,
                    review_text(r,
                                CODED(param_lacks_names,
                                      "step '%s': '%s' has no name in its table for %" PRIu64
                                      " of those who match, who would read its label or else "
                                      "its code; add the names"),
                                step_at(r, r->param)->name, param_at(r, r->param)->name, people));
}

void nameless_take(struct review *r, const struct oneid_result *result)
{
    if (r->param_has_rows)
        note_people(r, review_count(oneid_result_table(result)->rows[0]->values));
    r->param_has_rows = !r->param_has_rows && tables_page_of(result)->total > 0;
    r->param += !r->param_has_rows;
}

/* Some measures are no keys of a report. */
bool nameless_excuse(struct review *r, const struct oneid_result *result)
{
    const enum oneid_code code = oneid_result_code(result);
    r->param_has_rows = false;
    r->param++;
    return !oneid_is_retryable(code) && code != ONEID_ERR_CANCELLED;
}
