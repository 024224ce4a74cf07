/* Requests about campaigns. Each begins with the catalogue of shard 0. One that needs the stored
 * definition then reads it, and names its version in the change. */
#include "campaigns.h"

#include "sending.h"

#include <automation/automation.h>
#include <base/arena_must.h>
#include <base/text.h>
#include <cluster/rules.h>
#include <oneid/v1/automations.pb-c.h>
#include <proto/campaign.h>

#include <assert.h>

enum { GUARD_PAGE = 100 }; /* other requests wait while a page is checked */

struct gather_campaign {
    enum { STAGE_NEW, STAGE_READING, STAGE_ASKED, STAGE_ANSWERED } stage;
    char *name;
    Oneid__V1__CampaignQuery *query; /* of REQUEST_CAMPAIGNS; else NULL */
    Oneid__V1__CampaignChange change;
    const Oneid__V1__CampaignChange *given;
    struct campaign_guard *guard; /* NULL: the request is about campaigns */
};

static struct bytes pack(struct gather *g, const ProtobufCMessage *m)
{
    uint8_t *packed = arena_must(&g->arena, protobuf_c_message_get_packed_size(m) + 1);
    return bytes_of(packed, protobuf_c_message_pack(m, packed));
}

/* --- the request --- */

static Oneid__V1__CampaignAction action_of(enum request_type type, Oneid__V1__CampaignAction noted)
{
    switch ((int)type) {
    case REQUEST_CAMPAIGN_PAUSE:
        return CAMPAIGN_ACTION(PAUSE);
    case REQUEST_CAMPAIGN_RESUME:
        return CAMPAIGN_ACTION(RESUME);
    case REQUEST_CAMPAIGN_END:
    case REQUEST_CAMPAIGN_FINISH:
        return CAMPAIGN_ACTION(END);
    case REQUEST_CAMPAIGN_DROP:
        return CAMPAIGN_ACTION(DROP);
    case REQUEST_CAMPAIGN_START:
        return CAMPAIGN_ACTION(START);
    case REQUEST_CAMPAIGN_NOTE:
        return noted >= CAMPAIGN_ACTION(DRAWN) ? noted : CAMPAIGN_ACTION(NO_ACTION);
    default:
        return CAMPAIGN_ACTION(DEFINE);
    }
}

/* It copies only the fields that a client may set. */
static enum error_code take_change(struct gather *g, const struct gather_start *s, char *scope)
{
    const Oneid__V1__CampaignChange *given = g->campaign->given = generated_unpack(
        &oneid__v1__campaign_change__descriptor, g->command.content, &g->arena, &g->err);
    if (!given)
        return error_set(&g->err, ERR_INVALID, "change: expected a CampaignChange");
    const Oneid__V1__CampaignAction action = action_of(g->type, given->action);
    g->campaign->change = (Oneid__V1__CampaignChange){
        GENERATED(campaign_change),
        .action = action,
        .text = action == CAMPAIGN_ACTION(DEFINE) ? NULL : given->text,
        .replaces = given->replaces,
        .people = given->people,
        .has_monthly = given->has_monthly,
        .monthly = given->monthly,
        .n_monthly = given->n_monthly,
        .taken = given->taken,
        .n_taken = given->n_taken,
        .is_final = given->is_final,
        .scope = scope,
        .caller = campaign_text(&g->arena, s->source.len ? s->source : s->author),
        .nonce = s->listing};
    if ((action == CAMPAIGN_ACTION(PAUSE) || action == CAMPAIGN_ACTION(TROUBLE)) &&
        strlen(given->text) > CAMPAIGN_REASON_MAX)
        return error_set(&g->err, ERR_TOO_LARGE, "reason: more than 256 bytes");
    if (action == CAMPAIGN_ACTION(FIGURES) && strlen(given->text) > CAMPAIGN_FIGURES_MAX)
        return error_set(&g->err, ERR_TOO_LARGE, "figures: more than 16 KiB");
    return ERR_OK;
}

enum error_code campaigns_open(struct gather *g, const struct gather_start *s)
{
    struct gather_campaign *c = g->campaign = arena_must_zero(&g->arena, sizeof *c);
    char *scope = campaign_text(&g->arena, grant_within(g->grant));
    c->name = campaign_text(&g->arena, g->name);
    if (g->type != REQUEST_CAMPAIGNS)
        return take_change(g, s, scope);
    c->query = generated_unpack(&oneid__v1__campaign_query__descriptor, g->command.content,
                                &g->arena, &g->err);
    if (!c->query)
        return error_set(&g->err, ERR_INVALID, "change: expected a CampaignQuery");
    c->query->scope = scope;
    c->query->trial = NULL;
    return ERR_OK;
}

/* --- planning --- */

/* Leaves `define` NULL if the catalogue lacks the automation. */
static enum error_code keep_automation(struct gather *g)
{
    struct buf field = {0};
    struct automation a;
    text_put(&field, CATALOGUE_AUTOMATION_PREFIX);
    text_put(&field, g->campaign->name);
    const Oneid__V1__Automation *stored =
        generated_unpack(&oneid__v1__automation__descriptor,
                         catalogue_automation(g->catalogue, buf_bytes(&field)), &g->arena, &g->err);
    buf_free(&field);
    g->campaign->change.define = NULL;
    if (stored && !stored->created)
        return ERR_OK;
    if (!stored ||
        automation_parse(g->name, bytes_of_binary(stored->text), &g->arena, &a, &g->err) != ERR_OK)
        return g->err.code;
    Oneid__V1__Campaign *kept = g->campaign->change.define = arena_must(&g->arena, sizeof *kept);
    *kept = (Oneid__V1__Campaign){GENERATED(campaign),
                                  .name = g->campaign->name,
                                  .title = campaign_text(&g->arena, bytes_of_str(a.title)),
                                  .text = campaign_text(&g->arena, a.text),
                                  .is_automation = true,
                                  .created_ms = stored->created_ms,
                                  .at_ms = stored->created_ms,
                                  .day = clock_day_of_ms(stored->created_ms)};
    return ERR_OK;
}

static enum error_code join_skips(struct gather *g, const Oneid__V1__Campaign *old)
{
    Oneid__V1__CampaignChange *c = &g->campaign->change;
    const Oneid__V1__CampaignChange *given = g->campaign->given;
    struct buf all = {0};
    enum error_code rc = ERR_OK;
    for (size_t i = 0; rc == ERR_OK && i < old->n_skips + given->n_skips; i++) {
        const struct bytes so_far = arena_must_copy(&g->arena, buf_bytes(&all));
        buf_reset(&all);
        rc = automation_skips_join(
            so_far, bytes_of_str(i < old->n_skips ? old->skips[i] : given->skips[i - old->n_skips]),
            &all, &g->err);
    }
    char *rest = campaign_text(&g->arena, buf_bytes(&all));
    c->skips = arena_must(&g->arena, (all.len + 1) * sizeof *c->skips);
    for (char *code; (code = strtok_r(rest, ",", &rest));)
        c->skips[c->n_skips++] = code;
    buf_free(&all);
    return rc;
}

/* A field or a coupon may be gone since the definition. A start also fixes its meaning. */
static enum error_code check_stored(struct gather *g, const Oneid__V1__Campaign *old)
{
    Oneid__V1__CampaignChange *c = &g->campaign->change;
    if (old->state == CAMPAIGN_DRAFT || old->state == CAMPAIGN_ENDED)
        return ERR_OK;
    Oneid__V1__Campaign *plain = campaign_definition_write_out(g, old);
    const bool fits = plain && (old->started_ms || campaign_definition_has_coupons(g, old));
    const struct error why = g->err;
    if (!fits)
        return error_set(
            &g->err, ERR_CONFLICT,
            CODED_AROUND(campaign_pause_unfit, (1), "it no longer fits the cluster (%s); edit it"),
            why.msg);
    if (c->action == CAMPAIGN_ACTION(START) && !old->started_ms &&
        g->catalogue->rules >= RULES_ONE_MODEL &&
        (strcmp(plain->text, old->text) != 0 || strcmp(plain->audience, old->audience) != 0))
        c->written_out = plain;
    return ERR_OK;
}

/* `old` NULL: the caller sees no campaign of this name. */
static enum error_code plan(struct gather *g, const Oneid__V1__Campaign *old)
{
    Oneid__V1__CampaignChange *c = &g->campaign->change;
    if (g->type == REQUEST_AUTOMATION_END) { /* a client repeats a request whose answer is late */
        g->wanted_there = old && old->is_automation;
        return g->wanted_there
                   ? ERR_OK
                   : error_set(&g->err, ERR_NOT_FOUND,
                               CODED(automation_not_listed,
                                     "no such automation: see `oneidctl automation list`"));
    }
    const uint64_t expected = g->campaign->given->replaces;
    if (c->action == CAMPAIGN_ACTION(DEFINE) && expected &&
        expected != (old ? old->version : CAMPAIGN_NO_VERSION) && !(old && old->nonce == c->nonce))
        return error_set(
            &g->err, ERR_CONFLICT,
            CODED(campaign_changed, "the campaign has changed meanwhile: read it again"));
    if (!expected || c->action == CAMPAIGN_ACTION(DEFINE))
        c->replaces = old ? old->version : 0;
    if (c->action == CAMPAIGN_ACTION(DEFINE)) {
        c->define = campaign_definition_plan(g, bytes_of_str(g->campaign->given->text), old,
                                             c->has_monthly || c->scope[0]);
        return c->define ? ERR_OK : g->err.code;
    }
    if (!old)
        return campaign_not_found(&g->err);
    if (c->action == CAMPAIGN_ACTION(RESUME))
        return check_stored(g, old) == ERR_OK ? join_skips(g, old) : g->err.code;
    if (check_stored(g, old) != ERR_OK) {
        c->action = CAMPAIGN_ACTION(PAUSE);
        c->text = campaign_text(&g->arena, bytes_of_str(g->err.msg));
    }
    return ERR_OK;
}

/* --- asking shard 0 --- */

static void ask(struct gather *g, enum command_type type, const ProtobufCMessage *content,
                msec_t now, struct gather_effects *fx)
{
    g->command = (struct command){.type = type, .name = g->name, .content = pack(g, content)};
    sending_rest_all(g);
    g->phase = PHASE_ASKING;
    sending_ask(g, AUTHORITY, PART_ASKED, now, fx);
}

static void ask_change(struct gather *g, msec_t now, struct gather_effects *fx)
{
    struct gather_campaign *c = g->campaign;
    const Oneid__V1__CampaignQuery trial = {GENERATED(campaign_query), .name = c->name,
                                            .trial = &c->change};
    assert(!c->query &&
           (c->change.action == CAMPAIGN_ACTION(DEFINE)) == (c->change.define != NULL));
    c->stage = STAGE_ASKED;
    if (g->type == REQUEST_CAMPAIGN_CHECK)
        ask(g, COMMAND_CAMPAIGNS, &trial.base, now, fx);
    else
        ask(g, COMMAND_CAMPAIGN_SET, &c->change.base, now, fx);
}

/* --- changes of the catalogue that a campaign may not survive --- */

static void ask_guarded(struct gather *g, char *cursor, msec_t now, struct gather_effects *fx)
{
    const Oneid__V1__CampaignQuery q = {GENERATED(campaign_query), .changes = true,
                                        .cursor = cursor, .limit = GUARD_PAGE};
    ask(g, COMMAND_CAMPAIGNS, &q.base, now, fx);
}

bool campaigns_guard(struct gather *g, msec_t now, struct gather_effects *fx)
{
    if (g->wanted_there || !catalogue_schema(g->catalogue) ||
        !catalogue_schema(g->catalogue)->campaign_steps ||
        (g->type != REQUEST_SCHEMA_APPLY && g->type != REQUEST_TRAIT_DROP &&
         g->type != REQUEST_SEGMENT_DROP && !g->model))
        return false;
    struct campaign_guard *guard = arena_must_zero(&g->arena, sizeof *guard);
    guard->command = g->command;
    g->campaign = arena_must(&g->arena, sizeof *g->campaign);
    *g->campaign = (struct gather_campaign){.stage = STAGE_READING, .guard = guard};
    ask_guarded(g, NULL, now, fx);
    return true;
}

static void take_guarded(struct gather *g, const struct reply *r, msec_t now,
                         struct gather_effects *fx)
{
    struct campaign_guard *guard = g->campaign->guard;
    struct arena arena = {0};
    const Oneid__V1__CampaignPage *page =
        generated_unpack(&oneid__v1__campaign_page__descriptor, r->rows, &arena, &g->err);
    if (page)
        campaign_definition_guard(g, page, guard);
    if (!page) {
        sending_fail(g, g->err.code, fx);
    } else if (page->more) {
        ask_guarded(g, page->cursor, now, fx);
    } else if (guard->n > 0 && g->type == REQUEST_SEGMENT_DROP) {
        sending_fail(
            g,
            error_set(&g->err, ERR_CONFLICT,
                      CODED(segment_in_campaigns,
                            "campaigns use this segment (%zu: %s); edit or end them first"),
                      guard->n, guard->names),
            fx);
    } else if (guard->n > 0) {
        sending_fail(
            g,
            error_set(&g->err, ERR_CONFLICT,
                      CODED_AROUND(change_breaks_campaigns, (3),
                                   "campaigns need it (%zu: %s), so edit or end them first: %s"),
                      guard->n, guard->names, guard->why.msg),
            fx);
    } else {
        g->command = guard->command;
        g->campaign = NULL;
        (g->model ? models_advance : change_advance)(g, now, fx);
    }
    arena_close(&arena);
}

/* --- the stages --- */

/* An automation that has ended is among the campaigns now, and leaves the catalogue. */
static void drop_automation(struct gather *g, msec_t now, struct gather_effects *fx)
{
    g->type = REQUEST_AUTOMATION_DROP;
    g->command = (struct command){.type = COMMAND_AUTOMATION, .name = g->name};
    g->campaign = NULL;
    change_advance(g, now, fx);
}

void campaigns_advance(struct gather *g, msec_t now, struct gather_effects *fx)
{
    struct gather_campaign *c = g->campaign;
    const Oneid__V1__CampaignAction action = c->change.action;
    if (c->guard) {
        *c->guard = (struct campaign_guard){.command = c->guard->command};
        ask_guarded(g, NULL, now, fx);
    } else if (c->stage == STAGE_ANSWERED && g->type == REQUEST_AUTOMATION_END) {
        drop_automation(g, now, fx);
    } else if (c->stage == STAGE_ANSWERED) {
        change_carry(g, now, fx);
    } else if (c->query) {
        c->stage = STAGE_ASKED;
        ask(g, COMMAND_CAMPAIGNS, &c->query->base, now, fx);
    } else if (g->type == REQUEST_AUTOMATION_END && keep_automation(g) != ERR_OK) {
        sending_fail(g, g->err.code, fx);
    } else if (((action == CAMPAIGN_ACTION(DEFINE) || g->type == REQUEST_AUTOMATION_END) &&
                !c->change.define) ||
               action == CAMPAIGN_ACTION(RESUME) || action == CAMPAIGN_ACTION(START)) {
        const Oneid__V1__CampaignQuery q = {GENERATED(campaign_query), .name = c->name,
                                            .scope = c->change.scope};
        c->stage = STAGE_READING;
        ask(g, COMMAND_CAMPAIGNS, &q.base, now, fx);
    } else {
        ask_change(g, now, fx);
    }
}

/* The figures are sums of events, so they need a key that may see all events. */
static bool sees_figures(const struct gather *g)
{
    for (size_t i = 0; grant_hides(g->grant) && i < g->schema->n_events; i++) {
        if (!grant_may_see(g->grant, DATUM_EVENT, bytes_of_str(g->schema->events[i].name)))
            return false;
    }
    return true;
}

bool campaigns_take(struct gather *g, const struct reply *r, msec_t now, struct gather_effects *fx)
{
    struct gather_campaign *c = g->campaign;
    assert(c->stage == STAGE_READING || c->stage == STAGE_ASKED);
    if (c->guard) {
        take_guarded(g, r, now, fx);
        return false;
    }
    Oneid__V1__CampaignPage *page =
        generated_unpack(&oneid__v1__campaign_page__descriptor, r->rows, &g->arena, &g->err);
    const Oneid__V1__Campaign *first = page && page->n_campaigns ? page->campaigns[0] : NULL;
    if (!page || (c->stage == STAGE_READING && plan(g, first) != ERR_OK) ||
        (c->query && c->query->name[0] && !first && campaign_not_found(&g->err))) {
        sending_fail(g, g->err.code, fx);
        return false;
    }
    if (c->stage == STAGE_READING && g->type != REQUEST_AUTOMATION_END) {
        ask_change(g, now, fx);
        return false;
    }
    for (size_t i = sees_figures(g) ? page->n_campaigns : 0; i < page->n_campaigns; i++)
        page->campaigns[i]->figures = NULL;
    c->stage = STAGE_ANSWERED;
    g->answer.rows = pack(g, &page->base);
    if (g->type == REQUEST_AUTOMATION_END ||
        (g->type == REQUEST_CAMPAIGN_DEFINE && r->catalogue > g->catalogue->version))
        return true;
    sending_finish(g, fx);
    return false;
}
