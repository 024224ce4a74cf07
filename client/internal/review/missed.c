/* Counts the people whose only day for entering has passed without a run.
 *
 * Traits have no past, so `when` cannot be asked for an earlier day. Instead, its term that holds
 * for one day is replaced by one for the days after it. Only the usual spellings are found. */
#include "stage.h"

#include <base/coded.h>
#include <base/iso_time.h>

#include <inttypes.h>
#include <regex.h>

enum { LOOK_BACK_DAYS = 30, DAY_MS = 86400000 };
enum { TERM, FUNCTION, ARGUMENT, DAYS, PARTS };

static bool find_term(const char *when, regmatch_t parts[PARTS])
{
    static const char *const PATTERNS[] = {
        "(since_anniversary|anniversary)\\(([^()]+)\\) *= *([0-9]{1,3})d?",
        "(first|last)\\(([^()]+)\\) *= *([0-9]{1,4})d ago"};
    bool is_found = false;
    for (size_t i = 0; !is_found && i < sizeof PATTERNS / sizeof *PATTERNS; i++) {
        regex_t pattern;
        if (regcomp(&pattern, PATTERNS[i], REG_EXTENDED) != 0)
            return false;
        is_found = regexec(&pattern, when, PARTS, parts, 0) == 0;
        regfree(&pattern);
    }
    return is_found;
}

bool missed_is_possible(const struct automation *a)
{
    regmatch_t parts[PARTS];
    return !a->is_campaign && find_term(a->when, parts);
}

static const char *text_of(struct review *r, regmatch_t part)
{
    return review_text(r, "%.*s", (int)(part.rm_eo - part.rm_so), r->definition.when + part.rm_so);
}

/* The days since the term held. */
static const char *days_since(struct review *r, const regmatch_t parts[PARTS])
{
    const char *function = text_of(r, parts[FUNCTION]), *of = text_of(r, parts[ARGUMENT]);
    const char *n = text_of(r, parts[DAYS]);
    if (strcmp(function, "anniversary") == 0)
        return review_text(
            r,
            "(case anniversary(%s) <= %s: %s - anniversary(%s), else since_anniversary(%s) + %s)",
            of, n, n, of, of, n);
    if (strcmp(function, "since_anniversary") == 0)
        return review_text(r, "since_anniversary(%s) - %s", of, n);
    return review_text(r, "(%sd ago) - %s(%s)", n, function, of);
}

/* It begins a day after the definition's day in UTC, which is never too early in any zone. */
void missed_prepare(struct review *r)
{
    const struct automation a = r->definition;
    regmatch_t parts[PARTS];
    if (!find_term(a.when, parts))
        return;
    const struct iso_text first = iso_time_date((int32_t)(r->created_ms / DAY_MS) + 1);
    const char *since = days_since(r, parts);
    r->definition.when =
        review_text(r, "%.*s(%s between 1 and least(%d, (0d ago) - %s))%s", (int)parts[TERM].rm_so,
                    a.when, since, LOOK_BACK_DAYS, first.text, a.when + parts[TERM].rm_eo);
    r->missed = review_text(r, "%s and count(%s where automation = \"%s\", %dd) = 0",
                            review_expr(r, AUTOMATION_BEGINS), a.event, a.name, LOOK_BACK_DAYS + 1);
    r->definition.when = a.when;
}

bool missed_has_more(const struct review *r)
{
    return r->missed != NULL;
}

struct oneid_call *missed_ask(struct review *r, struct oneid_client *client)
{
    return review_report(client, r->missed, NULL, "count");
}

void missed_take(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    const uint64_t people = t->n_rows ? review_count(t->rows[0]->values) : 0;
    if (people > 0)
        review_note(
            r,
            review_text(r,
                        CODED(people_missed,
                              "people who were missed in the last %d days: %" PRIu64 "; their one "
                              "day passed in a pause or an outage, or before their data came. "
                              "This selects them: %s"),
                        LOOK_BACK_DAYS, people, r->missed));
    r->missed = NULL;
}

bool missed_excuse(struct review *r, const struct oneid_result *result)
{
    review_note(
        r,
        review_text(r, CODED_AROUND(missed_uncounted, (1), "missed people cannot be counted: %s"),
                    oneid_result_text(result)));
    r->missed = NULL;
    return oneid_result_code(result) != ONEID_ERR_CANCELLED;
}
