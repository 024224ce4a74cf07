#include <review/campaigns.h>

#include "stage.h"

#include <base/arena_must.h>
#include <base/iso_time.h>
#include <formats/codes.h>
#include <formats/segments.h>

static char *borrowed(const char *text)
{
    const union {
        const char *given;
        char *field; /* protobuf-c only reads it */
    } t = {text ? text : ""};
    return t.field;
}

static const char *kept(struct arena *arena, const char *text)
{
    return memcpy(arena_must(arena, strlen(text) + 1), text, strlen(text) + 1);
}

static bool read_day(const char *text, int32_t *day)
{
    return !text || (iso_time_parse_day(bytes_of_str(text), day) && *day > 0);
}

enum error_code campaigns_read_filter(const struct campaigns_filter *f,
                                      Oneid__V1__CampaignQuery *out, struct error *err)
{
    *out = (Oneid__V1__CampaignQuery){GENERATED(campaign_query)};
    out->owner = borrowed(f->owner);
    out->cursor = borrowed(f->cursor);
    out->limit = f->limit < CAMPAIGNS_PAGE_MAX ? f->limit : CAMPAIGNS_PAGE_MAX;
    out->state = f->state ? campaign_state_of(f->state) : CAMPAIGN_ANY;
    if (!read_day(f->from, &out->first_day) || !read_day(f->to, &out->last_day))
        return error_set(err, ERR_INVALID, "from and to: expected a date such as 2027-03-08");
    if (f->state && out->state == CAMPAIGN_ANY)
        return error_set(err, ERR_INVALID,
                         "state: expected draft, scheduled, running, paused or ended");
    return ERR_OK;
}

enum error_code campaigns_read_row(const struct oneid_result *r, struct arena *arena,
                                   struct automation *out, struct error *err)
{
    const Oneid__V1__Campaign *c = campaigns_first(r);
    if (!c)
        return error_set(err, ERR_NOT_FOUND, "there is no such campaign");
    const enum error_code rc = (c->is_automation ? automation_parse : campaign_parse)(
        bytes_of_str(c->name), bytes_of_str(c->text), arena, out, err);
    if (rc == ERR_OK && !c->is_automation && *campaigns_of(r)->step_event)
        out->event = kept(arena, campaigns_of(r)->step_event);
    return rc;
}

enum error_code campaigns_start_show(struct review *review, const struct oneid_result *r,
                                     struct arena *arena, const struct cluster_config *config,
                                     struct error *err)
{
    const Oneid__V1__Campaign *c = campaigns_first(r);
    struct automation a;
    const enum error_code rc = campaigns_read_row(r, arena, &a, err);
    if (rc != ERR_OK)
        return rc;
    review_start_campaign(review, arena, &a, campaign_state_name(c->state), kept(arena, c->reason),
                          c->started_ms, config);
    review->version = c->version;
    return ERR_OK;
}

enum error_code campaigns_start_dry_run(struct review *review, const struct oneid_result *r,
                                        bool is_scoped, struct arena *arena,
                                        const struct cluster_config *config, struct error *err)
{
    struct automation a;
    const enum error_code rc = campaigns_read_row(r, arena, &a, err);
    if (rc != ERR_OK)
        return rc;
    const Oneid__V1__Campaign *c = campaigns_first(r);
    /* After the start, only the row has the rules that the audience's names stood for. */
    if ((*c->scope && !is_scoped) || !strstr(c->audience, a.when))
        a.when = kept(arena, c->audience);
    review_start_dry_run(review, arena, &a, config, false, false);
    review->listed_names = "";
    review->twin_scope = kept(arena, c->scope);
    review->cursor = c->started_ms ? NULL : "";
    for (size_t i = 0; oneid_result_note(r, i); i++)
        review_note(review, kept(arena, oneid_result_note(r, i)));
    return ERR_OK;
}

const char *campaigns_take_givers(const struct oneid_result *r, const char *kind, struct buf *names)
{
    const Oneid__V1__CampaignPage *page = campaigns_of(r);
    for (size_t i = 0; page && i < page->n_campaigns; i++) {
        const Oneid__V1__Campaign *c = page->campaigns[i];
        struct arena arena = {0};
        struct automation a;
        struct error err;
        bool gives = false;
        if (c->state >= CAMPAIGN_SCHEDULED && c->state <= CAMPAIGN_PAUSED &&
            strstr(c->text, kind) &&
            campaign_parse(bytes_of_str(c->name), bytes_of_str(c->text), &arena, &a, &err) ==
                ERR_OK) {
            for (size_t k = 0; k < a.n_steps; k++)
                gives |= a.steps[k].coupon && strcmp(a.steps[k].coupon, kind) == 0;
        }
        if (gives)
            buf_put(names, c->name, strlen(c->name) + 1);
        arena_close(&arena);
    }
    return page && page->more ? page->cursor : NULL;
}

/* --- JSON --- */

void campaigns_emit_givers(struct emit *e, struct bytes names)
{
    if (names.len == 0)
        return;
    emit_array(e, "campaigns");
    for (size_t at = 0; at < names.len; at += strlen((const char *)names.data + at) + 1)
        emit_string(e, NULL, (const char *)names.data + at);
    emit_end(e);
}

static void emit_time(struct emit *e, const char *key, msec_t ms)
{
    if (ms)
        emit_string(e, key, iso_time_stamp(ms, ISO_SECONDS).text);
}

static void emit_given(struct emit *e, const char *key, const char *text)
{
    if (*text)
        emit_string(e, key, text);
}

static void emit_row(struct emit *e, const char *key, const Oneid__V1__Campaign *c)
{
    emit_object(e, key);
    emit_string(e, "name", c->name);
    emit_string(e, "title", c->title);
    emit_unsigned(e, "version", c->version);
    emit_string(e, "kind", c->is_automation ? "automation" : "campaign");
    emit_string(e, "state", campaign_state_name(c->state));
    codes_emit_string(e, "reason", c->reason);
    emit_time(e, "at", c->started_ms ? c->started_ms : c->at_ms);
    emit_given(e, "owner", c->owner);
    emit_given(e, "scope", c->scope);
    emit_string(e, "created", iso_time_stamp(c->created_ms, ISO_SECONDS).text);
    emit_time(e, "ended", c->ended_ms);
    if (*c->figures) /* they are JSON already */
        emit_digits(e, "figures", bytes_of_str(c->figures));
    emit_end(e);
}

void campaigns_emit_list(struct emit *e, const struct oneid_result *r)
{
    const Oneid__V1__CampaignPage *page = campaigns_of(r);
    emit_object(e, NULL);
    emit_array(e, "campaigns");
    for (size_t i = 0; i < page->n_campaigns; i++)
        emit_row(e, NULL, page->campaigns[i]);
    emit_end(e);
    emit_given(e, "cursor", page->cursor);
    emit_end(e);
}

void campaigns_emit_change(struct emit *e, const struct oneid_result *r)
{
    emit_object(e, NULL);
    emit_bool(e, "ok", true);
    if (campaigns_first(r))
        emit_row(e, "campaign", campaigns_first(r));
    segments_emit_notes(e, r);
    emit_end(e);
}

void campaigns_emit_show(struct emit *e, const struct oneid_result *r, const struct review *review)
{
    emit_object(e, NULL);
    review_emit_keys(e, review);
    emit_row(e, "campaign", campaigns_first(r));
    emit_end(e);
}
