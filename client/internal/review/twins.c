/* A twin of a new campaign or automation has the same audience, messages and gifts. Its title, its
 * times and the names of its steps may differ, because two marketers would not choose the same. */
#include "stage.h"

#include <automation/template.h>
#include <base/iso_time.h>
#include <client/campaigns.h>

static bool is_same(const char *a, const char *b)
{
    return bytes_equal(bytes_of_str(a), bytes_of_str(b));
}

static bool gives_same(const struct automation_step *a, const struct automation_step *b)
{
    bool does = is_same(a->send ? a->send->name : NULL, b->send ? b->send->name : NULL) &&
                is_same(a->post, b->post) && is_same(a->template, b->template) &&
                is_same(a->coupon, b->coupon) && bytes_equal(a->grant.name, b->grant.name) &&
                a->n_changes == b->n_changes;
    for (size_t i = 0; does && i < a->n_changes; i++) {
        const struct automation_change *x = &a->changes[i], *y = &b->changes[i];
        does = x->kind == y->kind && x->amount == y->amount && is_same(x->name, y->name) &&
               is_same(x->value, y->value);
    }
    return does;
}

enum likeness { OTHER, SAME_STEPS, SAME_WORDS };

static enum likeness compare(const struct review *r, const char *name, const char *text)
{
    const struct automation *a = &r->definition;
    struct arena arena = {0};
    struct automation other;
    struct error err;
    bool is = !is_same(name, a->name) &&
              (a->is_campaign ? campaign_parse : automation_parse)(
                  bytes_of_str(name), bytes_of_str(text), &arena, &other, &err) == ERR_OK &&
              other.n_steps == a->n_steps;
    for (size_t i = 0; is && i < a->n_steps; i++)
        is = gives_same(&other.steps[i], &a->steps[i]);
    const bool has_words = is && is_same(other.when, a->is_campaign ? r->twin_audience : a->when);
    arena_close(&arena);
    return has_words ? SAME_WORDS : is ? SAME_STEPS : OTHER;
}

void twins_take_automations(struct review *r, const struct oneid_automations *all)
{
    for (size_t i = 0; i < all->n_automations; i++) {
        const struct oneid_automation *a = all->automations[i];
        if (compare(r, a->name, a->text) != SAME_WORDS)
            continue;
        review_note(r, review_text(r,
                                   CODED(automation_has_twin,
                                         "the automation '%s' gives the same to the same people, "
                                         "so they would get it twice"),
                                   a->name));
        return;
    }
}

bool twins_has_campaigns(const struct review *r)
{
    return r->cursor != NULL;
}

struct oneid_call *twins_ask_campaigns(struct review *r, struct oneid_client *client)
{
    return campaigns_changes(client, r->cursor, 0);
}

/* An ended campaign is among them until its figures are final. */
void twins_take_campaigns(struct review *r, const struct oneid_result *result)
{
    const Oneid__V1__CampaignPage *page = campaigns_of(result);
    r->cursor = page->more ? review_text(r, "%s", page->cursor) : NULL;
    for (size_t i = 0; i < page->n_campaigns; i++) {
        const Oneid__V1__Campaign *c = page->campaigns[i];
        const enum likeness is = campaign_is_attended(c) && is_same(c->scope, r->twin_scope)
                                     ? compare(r, c->name, c->text)
                                     : OTHER;
        if (is == OTHER || (is == SAME_STEPS && r->n_twins == REVIEW_TWINS_MAX))
            continue;
        const char *note =
            review_text(r,
                        CODED(campaign_has_twin, "the campaign '%s' of %s gives the same to the "
                                                 "same audience, so people would get it twice"),
                        c->name, iso_time_date(c->day).text);
        if (is == SAME_WORDS) {
            review_note(r, note);
            r->cursor = NULL;
            r->n_twins = 0;
            return;
        }
        r->twins[r->n_twins++] = (struct review_twin){review_text(r, "%s", c->audience), note};
    }
}

bool twins_has_people(const struct review *r)
{
    return r->n_twins > 0;
}

struct oneid_call *twins_ask_people(struct review *r, struct oneid_client *client)
{
    const char *own = r->definition.when, *other = r->twins[--r->n_twins].audience;
    return review_report(client, review_text(r, "(%s) or (%s)", own, other), NULL,
                         review_text(r, "count, count((%s) and (%s))", own, other));
}

void twins_take_people(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    const uint64_t either = t->n_rows ? review_count(&t->rows[0]->values[0]) : 0;
    if (either == 0 || either != review_count(&t->rows[0]->values[1]))
        return;
    review_note(r, r->twins[r->n_twins].note);
    r->n_twins = 0;
}

/* The other audience may name a field that is gone, or hidden from the caller. */
bool twins_excuse_people(struct review *r, const struct oneid_result *result)
{
    (void)r;
    const enum oneid_code code = oneid_result_code(result);
    return !oneid_is_retryable(code) && code != ONEID_ERR_CANCELLED;
}
