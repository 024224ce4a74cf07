/* Notes on a valid definition that may do what its author does not expect. */
#include "stage.h"

#include <base/coded.h>
#include <cluster/provider.h>
#include <health/messages.h>
#include <oneid/admin.h>

#include <regex.h>
#include <stdlib.h>

enum { DAY_MINUTES = 24 * 60 };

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
        if (w->provider) {
            providers[r->n_webhooks].kind = w->provider->kind;
            kept->provider = &providers[r->n_webhooks];
        }
        for (; kept->n_ids < w->n_ids; kept->n_ids++)
            kept->ids[kept->n_ids] = review_text(r, "%s", w->ids[kept->n_ids]);
    }
}

/* NULL: the step has none, or the review's owner cannot see it. */
static const struct cluster_webhook *webhook_of(const struct review *r,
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

static void note_consents(struct review *r, bool has_consents)
{
    const char *steps = "";
    bool is_sure = true;
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        const struct automation_step *s = &r->definition.steps[i];
        if (!messages_lack_consent(s, webhook_of(r, s)))
            continue;
        steps = with_step(r, steps, s);
        is_sure = is_sure && webhook_of(r, s);
    }
    if (*steps && has_consents)
        review_note(
            r, review_text(r,
                           CODED(steps_lack_consent, "these steps also post to people who have "
                                                     "opted out%s: %s; give each a 'consent'"),
                           is_sure ? "" : ", unless their webhook has a consent", steps));
    else if (*steps)
        review_note(
            r, review_text(r,
                           CODED(schema_lacks_consents,
                                 "the schema has no consents, so these steps also post to people "
                                 "who have said no: %s; add 'consents: {marketing: [sms]}' to it, "
                                 "import each yes and no, and give each step a 'consent'"),
                           steps));
}

static void note_sms_consents(struct review *r, const struct schema *schema)
{
    const char *steps = "";
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        const struct automation_step *s = &r->definition.steps[i];
        if (messages_ignore_sms_consent(s, webhook_of(r, s), schema))
            steps = with_step(r, steps, s);
    }
    if (*steps)
        review_note(
            r, review_text(
                   r,
                   CODED(steps_ignore_sms_consent,
                         "these steps ask for another consent than that of SMS, so they also text "
                         "people who have said no to SMS: %s; give each the 'consent' of a channel "
                         "'sms'"),
                   steps));
}

static void note_old_phones(struct review *r, const struct schema_namespace *ns)
{
    const char *steps = "";
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        const struct automation_step *s = &r->definition.steps[i];
        if (messages_may_use_old_phone(s, webhook_of(r, s), ns))
            steps = with_step(r, steps, s);
    }
    if (*steps)
        review_note(
            r, review_text(
                   r,
                   CODED(steps_use_old_phone,
                         "the namespace '%s' has no current value, so these steps may send to a "
                         "member's old number: %s; give it 'over_limit: newest' in the schema"),
                   ns->name, steps));
}

/* A schema that this release cannot read may have consents. */
void risks_take_schema(struct review *r, const struct oneid_result *result)
{
    const struct oneid_schema *live = oneid_result_schema(result);
    struct schema_version *v = NULL;
    struct error err;
    const struct schema *s =
        schema_version_open(live->version, bytes_of_str(live->text), &v, &err) == ERR_OK
            ? schema_version_schema(v)
            : NULL;
    note_consents(r, !s || s->n_consents > 0);
    if (s)
        note_sms_consents(r, s);
    for (size_t i = 0; s && i < s->n_namespaces; i++)
        note_old_phones(r, &s->namespaces[i]);
    schema_version_drop(v);
    r->has_unjudged_posts = false;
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
