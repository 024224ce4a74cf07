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

static bool is_twin(const struct review *r, const char *name, const char *text)
{
    const struct automation *a = &r->definition;
    struct arena arena = {0};
    struct automation other;
    struct error err;
    bool is = !is_same(name, a->name) &&
              (a->is_campaign ? campaign_parse : automation_parse)(
                  bytes_of_str(name), bytes_of_str(text), &arena, &other, &err) == ERR_OK &&
              is_same(other.when, a->is_campaign ? r->twin_audience : a->when) &&
              other.n_steps == a->n_steps;
    for (size_t i = 0; is && i < a->n_steps; i++)
        is = gives_same(&other.steps[i], &a->steps[i]);
    arena_close(&arena);
    return is;
}

void twins_take_automations(struct review *r, const struct oneid_automations *all)
{
    for (size_t i = 0; i < all->n_automations; i++) {
        const struct oneid_automation *a = all->automations[i];
        if (!is_twin(r, a->name, a->text))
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
        if (!campaign_is_attended(c) || !is_same(c->scope, r->twin_scope) ||
            !is_twin(r, c->name, c->text))
            continue;
        review_note(r, review_text(r,
                                   CODED(campaign_has_twin,
                                         "the campaign '%s' of %s gives the same to the same "
                                         "audience, so people would get it twice"),
                                   c->name, iso_time_date(c->day).text));
        r->cursor = NULL;
        return;
    }
}
