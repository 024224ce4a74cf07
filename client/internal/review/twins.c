/* How many of the people of a new campaign or automation have lately got the same, or are about to?
 * A twin is another one with one of its messages or gifts. Its records tell who has had that. */
#include "stage.h"

#include <automation/template.h>
#include <client/campaigns.h>

#include <inttypes.h>

enum { LATELY_DAYS = 7, DROPPED_DAYS = 2, NAMES_MAX = 8192 /* bytes */, DAY_MS = 86400000 };

static bool is_same(const char *a, const char *b)
{
    return bytes_equal(bytes_of_str(a), bytes_of_str(b));
}

static int64_t gives(const struct automation_step *s, const void *ctx)
{
    (void)ctx;
    return s->post || s->points || automation_has_gift(s);
}

/* A tag counts only `by_tags`: without messages and gifts, it makes somebody else act. */
static bool gives_same(const struct automation_step *a, const struct automation_step *b,
                       bool by_tags)
{
    if (a->send && b->send)
        return is_same(a->send->name, b->send->name);
    bool does = (a->post && is_same(a->post, b->post) && is_same(a->template, b->template)) ||
                (a->coupon && is_same(a->coupon, b->coupon)) ||
                (a->grant.kind && bytes_equal(a->grant.name, b->grant.name));
    for (size_t i = 0; i < a->n_changes * b->n_changes; i++) {
        const struct automation_change *x = &a->changes[i / b->n_changes],
                                       *y = &b->changes[i % b->n_changes];
        does |= x->kind == (by_tags ? AUTOMATION_TAG : AUTOMATION_ADD) && x->kind == y->kind &&
                x->amount == y->amount && is_same(x->name, y->name);
    }
    return does;
}

/* `row` is NULL for an automation. A twin with the same entry also meets all future people. */
static void consider(struct review *r, const char *name, const char *text, const char *event,
                     const Oneid__V1__Campaign *row)
{
    const struct automation own = r->definition;
    struct arena arena = {0};
    struct automation other;
    struct error err;
    const char *steps = "";
    const bool by_tags = automation_most(&own, gives, NULL) == 0;
    const bool is_read = !is_same(name, own.name) && (row ? campaign_parse : automation_parse)(
                                                         bytes_of_str(name), bytes_of_str(text),
                                                         &arena, &other, &err) == ERR_OK;
    for (size_t i = 0; is_read && i < other.n_steps * own.n_steps; i++) {
        if (gives_same(&other.steps[i / own.n_steps], &own.steps[i % own.n_steps], by_tags))
            steps = review_text(r, "%s, \"%s\"", steps, other.steps[i / own.n_steps].name);
    }
    if (*steps && !row && is_same(other.when, own.when)) {
        review_note(r, review_text(r,
                                   CODED(automation_has_twin,
                                         "the automation '%s' gives the same to the same people, "
                                         "so they would get it twice"),
                                   name));
    } else if (*steps && r->n_twins < REVIEW_TWINS_MAX) {
        const char *records = review_text(r, "%s where %s = \"%s\" and step in (%s)", event,
                                          own.field, name, steps + 2);
        other.event = event;
        other.when = row ? row->audience : other.when;
        r->definition = other;
        r->twins[r->n_twins++] = (struct review_twin){
            review_text(r, "%s", name),
            review_text(r, "count(%s and outcome in (done, unknown), %dd) > 0", records,
                        LATELY_DAYS),
            row && row->state == CAMPAIGN_ENDED
                ? "false"
                : review_text(r, "count(%s) = 0 and (%s) or (%s)", records,
                              review_expr(r, AUTOMATION_UNDER_WAY),
                              row && row->drawn ? "false" : review_expr(r, AUTOMATION_BEGINS))};
        r->definition = own;
    }
    arena_close(&arena);
}

void twins_take_automations(struct review *r, const struct oneid_automations *all)
{
    for (size_t i = 0; i < all->n_automations; i++)
        consider(r, all->automations[i]->name, all->automations[i]->text, all->step_event, NULL);
}

bool twins_has_campaigns(const struct review *r)
{
    return r->cursor != NULL;
}

struct oneid_call *twins_ask_campaigns(struct review *r, struct oneid_client *client)
{
    return campaigns_changes(client, r->cursor, 0);
}

/* A drop leaves only records. They have a message's channel and a step's points, but neither a
 * template nor a coupon. */
static void add_dropped(struct review *r, const char *event)
{
    const struct automation *a = &r->definition;
    const char *posts = "", *gifts = NULL;
    for (const struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        posts = s->post ? review_text(r, "%s, \"%s\"", posts, s->post) : posts;
        gifts = automation_has_gift(s) ? "" : s->points && !gifts ? " and points > 0" : gifts;
    }
    const char *count =
        review_text(r, "count(%s where campaign not in (\"%s\"%s) and outcome in (done, unknown)",
                    event, a->name, r->listed_names);
    const char *had =
        gifts ? review_text(r, "%s%s, %dd) > 0", count, gifts, DROPPED_DAYS) : "false";
    if (*posts)
        had = review_text(r, "%s or %s and post in (%s), %dd) > 0", had, count, posts + 2,
                          DROPPED_DAYS);
    if (*event && strlen(r->listed_names) < NAMES_MAX)
        r->twins[r->n_twins++] = (struct review_twin){NULL, had, "false"};
}

/* An ended campaign is among them until its figures are final. Shops share no campaigns. */
void twins_take_campaigns(struct review *r, const struct oneid_result *result)
{
    const Oneid__V1__CampaignPage *page = campaigns_of(result);
    r->cursor = page->more ? review_text(r, "%s", page->cursor) : NULL;
    for (size_t i = 0; i < page->n_campaigns; i++) {
        const Oneid__V1__Campaign *c = page->campaigns[i];
        const int64_t days = c->ended_ms ? (clock_wall_ms() - c->ended_ms) / DAY_MS : 0;
        if (!campaign_is_attended(c) || days >= LATELY_DAYS)
            continue;
        if (c->started_ms && days < DROPPED_DAYS && strlen(r->listed_names) < NAMES_MAX)
            r->listed_names = review_text(r, "%s, \"%s\"", r->listed_names, c->name);
        if (!*c->scope || !*r->twin_scope || is_same(c->scope, r->twin_scope))
            consider(r, c->name, c->text, page->step_event, c);
    }
    if (!page->more)
        add_dropped(r, page->step_event);
}

bool twins_has_people(const struct review *r)
{
    return r->n_twins > 0 && r->begin > 0;
}

struct oneid_call *twins_ask_people(struct review *r, struct oneid_client *client)
{
    const struct review_twin *t = &r->twins[--r->n_twins];
    return review_report(client, review_expr(r, AUTOMATION_MATCHES), NULL,
                         review_text(r, "count(%s), count(%s)", t->had, t->waits));
}

/* Three twins are enough to ask, and leave room for other notes. */
void twins_take_people(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    const char *name = r->twins[r->n_twins].name;
    const uint64_t had = t->n_rows ? review_count(&t->rows[0]->values[0]) : 0;
    const uint64_t waits = t->n_rows ? review_count(&t->rows[0]->values[1]) : 0;
    if (had + waits == 0)
        return;
    review_note(r,
                name ? review_text(r,
                                   CODED(twin_has_people,
                                         "'%s' gives the same: %" PRIu64 " of these people have "
                                         "had it in the last 7 days, and %" PRIu64 " wait for it"),
                                   name, had, waits)
                     : review_text(r,
                                   CODED(twin_is_unknown,
                                         "since yesterday, %" PRIu64 " of these people have had "
                                         "perhaps the same from a campaign that is dropped or "
                                         "outside your scope"),
                                   had));
    if (++r->n_twin_notes == 3)
        r->n_twins = 0;
}

/* The other audience may name a field that is gone, or hidden from the caller. */
bool twins_excuse_people(struct review *r, const struct oneid_result *result)
{
    (void)r;
    const enum oneid_code code = oneid_result_code(result);
    return !oneid_is_retryable(code) && code != ONEID_ERR_CANCELLED;
}
