/* The stages before a saved segment or a computed trait is defined: whom would that let into
 * automations? The edit is tried on a copy of the catalogue. Each condition for entering that it
 * changes is written out in full, so the cluster can evaluate it before the edit. Campaigns that
 * have not started follow the edit too. */
#include "stage.h"

#include <base/arena_must.h>
#include <client/campaigns.h>
#include <client/versions.h>
#include <oneid/admin.h>
#include <proto/versions.h>
#include <segment/expand.h>

enum { ROWS_MAX = CATALOGUE_SEGMENTS_MAX + CATALOGUE_TRAITS_MAX };

struct review_edit {
    struct catalogue_row rows[ROWS_MAX];
    size_t n_rows;
    struct review_entrants begun[CATALOGUE_AUTOMATIONS_MAX]; /* with AUTOMATION_BEGINS */
    size_t n_begun;
    const char *old_text; /* NULL: the name is new */
    bool is_allowed;
};

static void add_row(struct review *r, struct catalogue_row row)
{
    if (r->edit->n_rows < ROWS_MAX)
        r->edit->rows[r->edit->n_rows++] = row;
    else
        review_fail(r, ONEID_ERR_CONFLICT,
                    "the cluster has more definitions than this release can read");
}

static void add_automation(struct review *r, const struct oneid_automation *a, const char *event)
{
    struct review_edit *edit = r->edit;
    if (!steps_parse(r, a, event))
        return;
    add_row(r, (struct catalogue_row){.name = bytes_of_str(review_text(r, "%s", a->field)),
                                      .text = bytes_of_str(review_expr(r, AUTOMATION_DUE)),
                                      .is_trait = true,
                                      .automation = r->definition.text});
    r->definition.starts = NULL; /* those count too who would enter on a later day */
    if (a->begun && edit->n_begun < CATALOGUE_AUTOMATIONS_MAX)
        edit->begun[edit->n_begun++] =
            (struct review_entrants){.automation = r->definition.name,
                                     .expr = review_expr(r, AUTOMATION_BEGINS),
                                     .definition = r->definition};
}

static void add_definition(struct review *r, bool is_trait, struct oneid_str name,
                           struct oneid_str text)
{
    const char *own_name = review_text(r, "%.*s", (int)name.len, name.data);
    const char *own_text = review_text(r, "%.*s", (int)text.len, text.data);
    add_row(r, (struct catalogue_row){.name = bytes_of_str(own_name),
                                      .text = bytes_of_str(own_text),
                                      .is_trait = is_trait});
    if (is_trait == (r->change.kind == REVIEW_TRAIT) && strcmp(own_name, r->change.name) == 0)
        r->edit->old_text = own_text;
}

static void take_automations(struct review *r, const struct oneid_result *result)
{
    const struct oneid_automations *all = oneid_result_automations(result);
    const bool is_of_levels = r->change.kind == REVIEW_LEVELS;
    r->cursor = *all->campaign_event && !is_of_levels && !r->change.is_dry_run ? "" : NULL;
    if (all->n_automations == 0 && !r->cursor && (!r->change.is_dry_run || is_of_levels)) {
        review_end(r);
        return;
    }
    r->edit = arena_zalloc(r->arena, sizeof *r->edit);
    if (!r->edit)
        review_fail(r, ONEID_ERR_NOMEM, "");
    for (size_t i = 0; r->edit && i < all->n_automations; i++)
        add_automation(r, all->automations[i], all->step_event);
}

static struct oneid_call *ask_segments(struct review *r, struct oneid_client *client)
{
    (void)r;
    return oneid_segments(client, NULL, 0);
}

static void take_segments(struct review *r, const struct oneid_result *result)
{
    const struct oneid_catalogue *all = oneid_result_catalogue(result);
    for (size_t i = 0; i < all->n_segments; i++)
        add_definition(r, false, all->segments[i]->name, all->segments[i]->expr);
}

static struct oneid_call *ask_traits(struct review *r, struct oneid_client *client)
{
    (void)r;
    return oneid_computed_traits(client, NULL, 0);
}

static void take_traits(struct review *r, const struct oneid_result *result)
{
    const struct oneid_computed_traits *all = oneid_result_computed_traits(result);
    for (size_t i = 0; i < all->n_traits; i++)
        add_definition(r, true, all->traits[i]->name, all->traits[i]->measure);
    if (!r->edit->old_text && !r->change.is_dry_run && r->change.kind != REVIEW_LEVELS)
        review_end(r);
}

/* A `monthly` limits its campaign at the start, whatever the audience has become. */
static void take_campaigns(struct review *r, const struct oneid_result *result)
{
    const Oneid__V1__CampaignPage *page = campaigns_of(result);
    struct error err;
    r->cursor = page->more ? review_text(r, "%s", page->cursor) : NULL;
    for (size_t i = 0; i < page->n_campaigns; i++) {
        const Oneid__V1__Campaign *c = page->campaigns[i];
        if (!campaign_awaits_start(c) || c->is_limited)
            continue;
        struct review_follower *f = arena_must(r->arena, sizeof *f);
        f->next = r->followers;
        if (!campaign_parse(bytes_of_str(c->name), bytes_of_str(c->text), r->arena, &f->definition,
                            &err))
            r->followers = f;
    }
}

/* `text` may be NULL. A condition that cannot be written out counts as empty. */
static bool is_changed(const struct catalogue *old, const struct catalogue *next, const char *text)
{
    const struct bytes no_level = {0};
    struct bytes before = {0}, after = {0};
    struct arena arena = {0};
    struct error err;
    if (!text)
        return false;
    (void)catalogue_expand_at_level(old, bytes_of_str(text), no_level, &arena, &before, &err);
    (void)catalogue_expand_at_level(next, bytes_of_str(text), no_level, &arena, &after, &err);
    const bool is = !bytes_equal(before, after);
    arena_close(&arena);
    return is;
}

static bool follows(const struct catalogue *old, const struct catalogue *next,
                    const struct automation *a)
{
    bool does = is_changed(old, next, a->when) || is_changed(old, next, a->exit);
    for (const struct automation_step *s = a->steps; !does && s < a->steps + a->n_steps; s++)
        does = is_changed(old, next, s->condition) || is_changed(old, next, s->branch);
    return does;
}

static enum error_code compare(struct review *r, const struct catalogue *old,
                               const struct catalogue *next, const struct review_entrants *a,
                               struct error *err)
{
    struct bytes before, after;
    if (catalogue_expand_measure(old, bytes_of_str(a->expr), NULL, r->arena, &before, err) ||
        catalogue_expand_measure(next, bytes_of_str(a->expr), NULL, r->arena, &after, err))
        return error_wrap(err, "automation %s", a->automation);
    if (!bytes_equal(before, after))
        r->entrants[r->n_entrants++] =
            (struct review_entrants){.automation = a->automation,
                                     .expr = review_text(r, "(%.*s) and not (%s)", (int)after.len,
                                                         (const char *)after.data, a->expr)};
    return ERR_OK;
}

static enum error_code try_levels(struct review *r, const struct oneid_schema *s,
                                  struct catalogue *old, struct error *err)
{
    struct schema_version *schema = NULL;
    struct catalogue *next = NULL;
    enum error_code rc =
        catalogue_open_schema(old, 0, bytes_of_str(r->change.text), 0, &schema, err);
    if (rc == ERR_OK)
        rc = catalogue_take_schema(old, schema, &next, err);
    for (size_t i = 0; rc == ERR_OK && i < r->edit->n_begun; i++) {
        r->definition = r->edit->begun[i].definition;
        rc = new_levels_compare(r, old, next, err);
    }
    r->edit->old_text = review_text(r, "%s", s->text);
    catalogue_drop(next);
    schema_version_drop(schema);
    return rc;
}

static enum error_code try_edit(struct review *r, const struct oneid_schema *s, struct error *err)
{
    struct schema_version *schema = NULL;
    struct catalogue *old = NULL, *next = NULL;
    enum error_code rc = schema_version_open_with(s->version, bytes_of_str(s->text),
                                                  bytes_of_str(s->built_in_events), &schema, err);
    if (rc == ERR_OK)
        rc = catalogue_of_rows(1, schema, r->edit->rows, r->edit->n_rows, NULL, NULL, &old, err);
    if (rc == ERR_OK && !catalogue_set_rules(old, s->rules, NULL))
        rc = error_set(err, ERR_NOMEM, "no memory for the saved segments");
    if (rc == ERR_OK) {
        rc = r->change.kind == REVIEW_LEVELS
                 ? try_levels(r, s, old, err)
                 : (r->change.kind == REVIEW_TRAIT ? catalogue_define_trait : catalogue_define)(
                       old, bytes_of_str(r->change.name), bytes_of_str(r->change.text), NULL, &next,
                       err);
    }
    for (size_t i = 0; rc == ERR_OK && next && i < r->edit->n_begun; i++)
        rc = compare(r, old, next, &r->edit->begun[i], err);
    for (struct review_follower **f = &r->followers; *f;) { /* without `next`, the edit is wrong */
        if (next && follows(old, next, &(*f)->definition))
            f = &(*f)->next;
        else
            *f = (*f)->next;
    }
    catalogue_drop(next);
    catalogue_drop(old);
    schema_version_drop(schema);
    return rc;
}

static void take_schema(struct review *r, const struct oneid_result *result)
{
    struct error err;
    const enum error_code rc = try_edit(r, oneid_result_schema(result), &err);
    if (rc != ERR_OK)
        review_fail(r,
                    rc == ERR_SYNTAX     ? ONEID_ERR_SYNTAX
                    : rc == ERR_CONFLICT ? ONEID_ERR_CONFLICT
                                         : ONEID_ERR_INVALID,
                    review_text(r, "%s", err.msg));
}

static bool has_uncounted(const struct review *r)
{
    return r->step < r->n_entrants;
}

static struct oneid_call *ask_count(struct review *r, struct oneid_client *client)
{
    return review_report(client, r->entrants[r->step].expr, NULL, "count");
}

static void take_count(struct review *r, const struct oneid_result *result)
{
    const struct oneid_table *t = oneid_result_table(result);
    r->entrants[r->step++].people = t->n_rows ? review_count(t->rows[0]->values) : 0;
}

static bool needs_permission(const struct review *r)
{
    return !r->edit->is_allowed && review_next_left_out(r, &(size_t){0});
}

/* A writer may mark people, but not edit. Saving the old text changes nothing, and tests that.
 * Without its version, it would undo an edit that has come between. */
static struct oneid_call *ask_permission(struct review *r, struct oneid_client *client)
{
    struct review_change same = r->change;
    same.text = r->edit->old_text;
    if (same.kind != REVIEW_LEVELS)
        client = client_expect(client, version_of(bytes_of_str(same.text)) + 1);
    return review_ask_change(&same, client);
}

static void take_permission(struct review *r, const struct oneid_result *result)
{
    (void)result;
    r->edit->is_allowed = true;
}

void review_start_edit(struct review *r, struct arena *arena, const struct review_change *change)
{
    static const struct review_stage STAGES[] = {
        {.ask = steps_ask_all, .take = take_automations, .excuse = review_excuse_refusal},
        {.ask = ask_segments, .take = take_segments},
        {.ask = ask_traits, .take = take_traits},
        {.ask = twins_ask_campaigns, .take = take_campaigns, .has_more = twins_has_campaigns},
        {.ask = risks_ask_schema, .take = take_schema},
        {.ask = ask_count, .take = take_count, .has_more = has_uncounted},
        {.ask = ask_permission, .take = take_permission, .has_more = needs_permission},
        {.ask = NULL},
    };
    *r = (struct review){.change = *change, .arena = arena, .stage = STAGES};
}
