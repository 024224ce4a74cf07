/* Notes on a valid definition that may do what its author does not expect. */
#include "stage.h"

#include <base/coded.h>
#include <oneid/admin.h>

#include <regex.h>
#include <stdlib.h>

enum { DAY_MINUTES = 24 * 60 };

/* A gateway may replace its webhooks while a call is open. */
void risks_keep_webhooks(struct review *r, const struct cluster_config *config)
{
    r->webhooks_with_consent = r->webhooks_without = " ";
    for (size_t i = 0; config && i < config->n_step_webhooks; i++) {
        const struct cluster_webhook *w = &config->step_webhooks[i];
        const char **names = w->consent ? &r->webhooks_with_consent : &r->webhooks_without;
        *names = review_text(r, "%s%s ", *names, w->name);
    }
}

void risks_prepare(struct review *r)
{
    const char *steps = "";
    bool is_sure = true;
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        const struct automation_step *s = &r->definition.steps[i];
        const char *webhook = s->post ? review_text(r, " %s ", s->post) : NULL;
        if (!webhook || s->consent || strstr(r->webhooks_with_consent, webhook))
            continue;
        steps = review_text(r, "%s%s%s", steps, *steps ? ", " : "", s->name);
        is_sure = is_sure && strstr(r->webhooks_without, webhook);
    }
    if (*steps)
        r->consent_note = review_text(
            r,
            CODED(
                steps_lack_consent,
                "these steps also post to people who have opted out%s: %s; give each a 'consent'"),
            is_sure ? "" : ", unless their webhook has a consent", steps);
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

/* The days after an order's own on which `when` still holds; -1: it has no usual form of that. */
static long days_of_order(const char *when)
{
    enum { ALL, FORM, OR_EQUAL, DAYS, PARTS };
    regmatch_t parts[PARTS];
    regex_t pattern;
    if (regcomp(&pattern, "(last\\(order[^()]*\\) *>(=)?|\\(order[^()]*,) *([1-9][0-9]{0,3})d",
                REG_EXTENDED) != 0)
        return -1;
    const bool is_found = regexec(&pattern, when, PARTS, parts, 0) == 0;
    regfree(&pattern);
    return is_found ? strtol(when + parts[DAYS].rm_so, NULL, 10) - (parts[OR_EQUAL].rm_so < 0) : -1;
}

/* An order during a run gets its own when the run and its rest are over, if `when` holds then. */
static void note_lost_orders(struct review *r)
{
    const struct automation *a = &r->definition;
    uint32_t days = a->rest_days, minutes = a->rest_minutes;
    for (size_t i = 0; i < a->n_steps; i++) {
        days += a->steps[i].wait_days;
        minutes += a->steps[i].wait_minutes;
    }
    days += (minutes + DAY_MINUTES - 1) / DAY_MINUTES;
    const long holds = days_of_order(a->when);
    if (holds >= 0 && holds < (long)days)
        review_note(
            r, review_text(r,
                           CODED(order_may_miss_run,
                                 "an order during a run may get no further run, because 'when' "
                                 "ends too soon; write last(order) >= %ud ago, or more days"),
                           days));
}

void risks_note(struct review *r)
{
    const struct automation *a = &r->definition;
    if (a->once == AUTOMATION_ORDER)
        note_lost_orders(r);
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
