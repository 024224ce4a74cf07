#include "automation_show.h"

#include "session.h"
#include "show.h"

#include <automation/template.h>
#include <base/grid.h>

#include <inttypes.h>
#include <math.h>

static void show_state(FILE *out, const char *state, const char *reason)
{
    (void)fprintf(out, "%s%s", state, reason[0] ? ": " : "");
    show_text(out, oneid_str_of(reason));
    (void)fputc('\n', out);
}

void automation_show_list(const struct oneid_automations *all)
{
    struct grid g = {0};
    FILE *rows = grid_begin(&g, stdout, "<  ");
    for (size_t i = 0; i < all->n_automations; i++) {
        const struct oneid_automation *a = all->automations[i];
        show_text(rows, oneid_str_of(a->name));
        (void)fputc('\t', rows);
        show_state(rows, review_state_of(a), a->reason);
    }
    grid_end(&g);
}

/* Ends the step's line. */
static void show_reasons(const struct review_step *s)
{
    for (const struct review_reason *why = s->reasons; why; why = why->next) {
        (void)printf("%s %" PRIu64 " ", why == s->reasons ? "; skipped:" : ",", why->people);
        show_text(stdout, oneid_str_of(why->name));
    }
    (void)putchar('\n');
}

static void show_sample(const struct review *r, size_t step)
{
    const struct message_template *t = r->definition.steps[step].send;
    const struct review_step *s = &r->steps[step];
    char cost[DECIMAL_TEXT_MAX];
    (void)decimal_format(s->cost, cost);
    (void)printf("step %s: %" PRIu64 " parts, %s%s%s, by a sample of %" PRIu64,
                 r->definition.steps[step].name, s->parts, cost, r->currency ? " " : "",
                 r->currency ? r->currency : "", s->sampled);
    for (size_t i = 0; i < t->n_values; i++) {
        if (s->cut[i] > 0)
            (void)printf("; %s is cut for %" PRIu64, t->values[i].name, s->cut[i]);
    }
    (void)putchar('\n');
}

static void show_messages(const struct review *r)
{
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        const struct review_step *s = &r->steps[i];
        if (!r->definition.steps[i].is_message)
            continue;
        (void)printf("step %s: %" PRIu64 " %s", r->definition.steps[i].name,
                     r->is_dry_run ? s->done : s->unknown - s->sending,
                     r->is_dry_run ? "would get the message" : "unknown");
        if (s->sending > 0)
            (void)printf(", %" PRIu64 " sending", s->sending);
        show_reasons(s);
        if (s->cut)
            show_sample(r, i);
    }
}

static void show_choices(const struct review *r)
{
    const struct automation *a = &r->definition;
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        for (size_t i = 0; i < s->n_choices; i++) {
            if (i == 0)
                (void)printf("step %s:", s->name);
            (void)printf(" %" PRIu64 " %s %s%s", r->choices[&s->choices[i] - a->choices].people,
                         r->is_dry_run ? "would take" : "took", s->choices[i].name,
                         i + 1 < s->n_choices ? "," : "\n");
        }
    }
}

static void show_gifts(const struct review *r)
{
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        const struct review_step *s = &r->steps[i];
        if (r->definition.steps[i].is_message || (s->taken_back == 0 && !s->reasons))
            continue;
        (void)printf("step %s: %" PRIu64 " taken back", r->definition.steps[i].name, s->taken_back);
        show_reasons(s);
    }
}

static void show_dry_run(const struct review *r)
{
    (void)printf("dry run%s: %" PRIu64 " match now, %" PRIu64 " would begin %s%s",
                 r->replaces ? " of an edit" : "", r->matching, r->begin,
                 r->starts ? "from " : "at once", r->starts ? r->starts : "");
    if (r->points > 0)
        (void)printf(" and get at most %" PRIu64 " %s", r->points, r->definition.counter);
    if (r->coupons > 0 && strcmp(r->definition.counter, AUTOMATION_COUPONS) != 0)
        (void)printf(" and %" PRIu64 " coupons", r->coupons);
    if (r->grants > 0 && strcmp(r->definition.counter, AUTOMATION_GRANTS) != 0)
        (void)printf(" and %" PRIu64 " grants", r->grants);
    if (r->under_way > 0)
        (void)printf("; %" PRIu64 " under way", r->under_way);
    (void)putchar('\n');
}

static void show_condition(FILE *rows, const char *key, const char *text)
{
    if (!text)
        return;
    (void)fprintf(rows, "%s\t", key);
    show_text(rows, oneid_str_of(text));
    (void)fputc('\n', rows);
}

static void show_summary(const struct review *r)
{
    const struct automation *a = &r->definition;
    struct grid g = {0};
    FILE *rows = grid_begin(&g, stdout, "<  ");
    show_condition(rows, "title", a->title);
    (void)fputs("state\t", rows);
    show_state(rows, r->state, r->reason);
    show_condition(rows, a->is_campaign ? "audience" : "when", a->when);
    show_condition(rows, "at", a->at);
    show_condition(rows, "starts", a->starts);
    show_condition(rows, "ends", a->ends);
    show_condition(rows, "exit", a->exit);
    if (a->take_back_days)
        (void)fprintf(rows, "take_back\t%ud\n", a->take_back_days);
    (void)fprintf(rows, "people\t%" PRIu64 " entered, %" PRIu64 " exited", r->entered, r->exited);
    if (r->entering > 0)
        (void)fprintf(rows, ", %" PRIu64 " wait to enter", r->entering);
    (void)fputc('\n', rows);
    if (a->counter) {
        (void)fprintf(rows, "%s\t%" PRIu64 " given", a->counter, r->points);
        if (a->budget > 0)
            (void)fprintf(rows, ", of a budget of %" PRId64, a->budget);
        (void)fputc('\n', rows);
    }
    grid_end(&g);
}

/* A step within a list has the choices that lead to it before its name: "then > A > gift". */
static void show_way(FILE *rows, const struct automation_choice *c)
{
    if (!c)
        return;
    show_way(rows, c->fork->within);
    (void)fprintf(rows, "%s > ", c->name);
}

enum { COLUMNS_ALWAYS = 5, COLUMNS = 10 };

static uint64_t figure_of(const struct review_step *s, size_t column)
{
    return (uint64_t[COLUMNS]){
        s->waiting, s->due,        s->done,    s->skipped,  s->control,
        s->unknown, s->taken_back, s->stopped, s->off_path, s->not_reached}[column];
}

static void show_steps(const struct review *r)
{
    static const char *const NAMES[COLUMNS] = {"waiting",  "due",        "done",       "skipped",
                                               "control",  "unknown",    "taken_back", "stopped",
                                               "off_path", "not_reached"};
    bool is_shown[COLUMNS];
    struct grid g = {0};
    FILE *rows = grid_begin(&g, stdout, "<  >  ");
    (void)fputs("\nstep\t", rows);
    for (size_t k = 0; k < COLUMNS; k++) {
        is_shown[k] = k < COLUMNS_ALWAYS;
        for (size_t i = 0; i < r->definition.n_steps; i++)
            is_shown[k] |= figure_of(&r->steps[i], k) > 0;
        if (is_shown[k])
            (void)fprintf(rows, "%s\t", NAMES[k]);
    }
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        (void)fputc('\n', rows);
        show_way(rows, r->definition.steps[i].within);
        show_text(rows, oneid_str_of(r->definition.steps[i].name));
        (void)fputc('\t', rows);
        for (size_t k = 0; k < COLUMNS; k++) {
            if (is_shown[k])
                (void)fprintf(rows, "%" PRIu64 "\t", figure_of(&r->steps[i], k));
        }
    }
    (void)fputc('\n', rows);
    grid_end(&g);
}

static void show_mean(FILE *rows, double mean, int decimals)
{
    if (isnan(mean))
        (void)fputs("-\t", rows);
    else
        (void)fprintf(rows, "%.*f\t", decimals, mean);
}

static void show_uplift(FILE *rows, const char *name, const struct uplift *u, int decimals)
{
    static const char *const VERDICTS[] = {[UPLIFT_TOO_SMALL] = "too small to tell",
                                           [UPLIFT_UNCLEAR] = "no clear difference",
                                           [UPLIFT_MORE] = "more",
                                           [UPLIFT_LESS] = "less"};
    (void)fprintf(rows, "\t%s\t", name);
    show_mean(rows, u->done, decimals);
    show_mean(rows, u->control, decimals);
    if (u->verdict != UPLIFT_TOO_SMALL)
        (void)fprintf(rows, "%+.*f (%+.*f to %+.*f), ", decimals, u->difference, decimals, u->low,
                      decimals, u->high);
    (void)fprintf(rows, "%s\n", VERDICTS[u->verdict]);
}

static void show_effects(const struct review *r)
{
    bool has_effect = false;
    for (size_t i = 0; i < r->definition.n_steps; i++)
        has_effect |= r->steps[i].has_effect;
    if (!has_effect) {
        if (r->definition.control == 0)
            (void)puts("\nIt has no control group, so its effect is unknown.");
        return;
    }
    struct grid g = {0};
    FILE *rows = grid_begin(&g, stdout, "<  <  >  >  ");
    (void)fprintf(rows, "\nEffect for each person, from the day of the step to day %u after it:\n",
                  r->days);
    (void)fputs("step\t\tdone\tcontrol\tdifference (95 % interval)\n", rows);
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        const struct review_step *s = &r->steps[i];
        if (!s->has_effect)
            continue;
        show_text(rows, oneid_str_of(r->definition.steps[i].name));
        (void)fprintf(rows, "\tpeople\t%" PRIu64 "\t%" PRIu64 "\t%s\n", s->compared_done,
                      s->compared_control,
                      s->compared_done < s->done ? "only those whose days are complete" : "");
        show_uplift(rows, r->event, &s->orders, 4);
        if (r->has_revenue)
            show_uplift(rows, r->of, &s->revenue, 2);
    }
    grid_end(&g);
}

static void show_change(const struct review *r)
{
    static const char *const FATES[2][2] = {{"will enter", "left out"},
                                            {"would enter", "would be left out"}};
    for (const struct review_entrants *e = r->entrants; e < r->entrants + r->n_entrants; e++) {
        if (e->people > 0)
            (void)printf("automation %s: %" PRIu64 " %s\n", e->automation, e->people,
                         FATES[r->change.is_dry_run][r->change.leaves_out]);
    }
    for (size_t i = 0; i < r->definition.n_steps; i++) {
        const struct review_step *s = &r->steps[i];
        if (s->due == 0)
            continue;
        (void)printf("step %s: %" PRIu64 " overdue", r->definition.steps[i].name, s->due);
        if (s->late > 0)
            (void)printf("; skip_after skips it for %" PRIu64, s->late);
        (void)putchar('\n');
    }
}

void automation_show_review(const struct review *r)
{
    if (r->change.kind != REVIEW_NO_CHANGE) {
        show_change(r);
    } else if (r->is_dry_run) {
        show_dry_run(r);
        if (r->replaces && r->entrants[0].people > 0)
            (void)printf("%" PRIu64 " would enter only because of this edit\n",
                         r->entrants[0].people);
        show_choices(r);
        show_messages(r);
    } else {
        show_summary(r);
        show_steps(r);
        show_choices(r);
        show_messages(r);
        show_gifts(r);
        show_effects(r);
    }
    (void)fflush(stdout);
    for (size_t i = 0; i < r->n_notes; i++)
        complain("note: %s", r->notes[i]);
}
