/* The states of campaigns, and their monthly allowances. The router has parsed and checked a
 * definition, so a replay needs no parser.
 *
 *   DRAFT <──> SCHEDULED ──> RUNNING ──> ENDED      each of them can be DROPPED
 *                  ^──> PAUSED <──^ */
#include "campaign_rows.h"

#include <base/arena_must.h>
#include <base/order.h>
#include <cluster/accounts.h>
#include <cluster/generation.h>
#include <cluster/rules.h>

#include <assert.h>
#include <inttypes.h>

typedef Oneid__V1__Campaign campaign;
typedef Oneid__V1__CampaignAmount amount;

/* `next` begins as a copy of `old`, which is NULL only for a first definition. */
struct changing {
    struct machine *m;
    const Oneid__V1__CampaignChange *change;
    const campaign *old;
    campaign next;
    struct error err;
};

static enum error_code refuse_state(struct changing *x)
{
    if (x->next.state == CAMPAIGN_DRAFT)
        return error_set(
            &x->err, ERR_CONFLICT,
            CODED(campaign_is_draft, "the campaign is a draft; give it an 'at' first"));
    if (x->next.state == CAMPAIGN_ENDED)
        return error_set(
            &x->err, ERR_CONFLICT,
            CODED(campaign_has_ended, "the campaign has ended; define one with another name"));
    return error_set(&x->err, ERR_CONFLICT,
                     CODED(campaign_changed, "the campaign has changed meanwhile: read it again"));
}

static void pause_for(struct changing *x, const char *reason)
{
    x->next.state = CAMPAIGN_PAUSED;
    x->next.reason = campaign_text(&x->m->scratch, bytes_of_str(reason));
}

/* The gateway starts a campaign only while its sponsor may still run one. */
static void take_sponsor(struct changing *x)
{
    const size_t n = strlen(ACCOUNT_SOURCE_PREFIX);
    char *caller = x->next.sponsor = x->change->caller;
    x->next.is_sponsor_in_directory = strncmp(caller, ACCOUNT_SOURCE_PREFIX, n) == 0 &&
                                      directory_rows_has_account(x->m, caller + n);
}

/* --- monthly allowances --- */

static uint64_t amount_of(amount *const *list, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(list[i]->name, name) == 0)
            return list[i]->amount;
    }
    return 0;
}

static uint64_t plus_times(uint64_t sum, uint64_t a, uint64_t b)
{
    uint64_t product;
    return __builtin_mul_overflow(a, b, &product) || __builtin_add_overflow(sum, product, &sum)
               ? UINT64_MAX
               : sum;
}

static bool is_caller_limited(const Oneid__V1__CampaignChange *c)
{
    return c->has_monthly || c->scope[0];
}

/* Another account's allowance says nothing about the owner's. */
static enum error_code take_monthly(struct changing *x)
{
    const Oneid__V1__CampaignChange *c = x->change;
    if (c->action != CAMPAIGN_ACTION(START) && is_caller_limited(c) && !x->next.is_limited)
        return error_set(&x->err, ERR_DENIED,
                         CODED(campaign_not_limited,
                               "no monthly allowance covers this campaign, "
                               "so your account cannot change it; ask an admin"));
    if (c->action == CAMPAIGN_ACTION(START) ? c->has_monthly
                                            : strcmp(c->caller, x->next.owner) == 0) {
        x->next.monthly = c->monthly;
        x->next.n_monthly = c->n_monthly;
    }
    return ERR_OK;
}

/* A month's use is the sum of its campaigns' reservations. */
static uint64_t used_by_others(struct changing *x, const char *name)
{
    const uint64_t used = campaign_rows_used(x->m, &x->next, name),
                   own = amount_of(x->next.reserved, x->next.n_reserved, name);
    assert(own <= used);
    return used - own;
}

/* Makes `reserved` a list of the needs' names and these amounts, and books the differences. */
static void book(struct changing *x, const uint64_t *amounts)
{
    campaign *c = &x->next;
    amount *all = arena_must(&x->m->scratch, (c->n_needs + 1) * sizeof *all);
    amount **list = arena_must(&x->m->scratch, (c->n_needs + 1) * sizeof *list);
    for (size_t i = 0; i < c->n_needs; i++) {
        char *name = c->needs[i]->name;
        campaign_rows_set_used(x->m, c, name, used_by_others(x, name) + amounts[i]);
        all[i] = (amount){GENERATED(campaign_amount), .name = name, .amount = amounts[i]};
        list[i] = &all[i];
    }
    c->reserved = list;
    c->n_reserved = c->n_needs;
}

/* False: it does not fit, nothing is booked, and `x->err` has the reason for the pause. */
static bool reserve(struct changing *x, uint64_t people)
{
    const campaign *c = &x->next;
    uint64_t *amounts = arena_must(&x->m->scratch, (c->n_needs + 1) * sizeof *amounts);
    for (size_t i = 0; i < c->n_needs; i++) {
        const char *name = c->needs[i]->name;
        const uint64_t limit = amount_of(c->monthly, c->n_monthly, name),
                       own = amount_of(c->reserved, c->n_reserved, name),
                       others = used_by_others(x, name), left = limit > others ? limit - others : 0;
        amounts[i] = plus_times(0, c->needs[i]->amount, people);
        if (amounts[i] > left && amounts[i] > own) {
            (void)error_set(&x->err, ERR_DENIED,
                            CODED(campaign_pause_monthly,
                                  "the monthly allowance is too small: it "
                                  "needs %" PRIu64 " of '%s', and %" PRIu64 " are left"),
                            amounts[i], name, left);
            return false;
        }
    }
    book(x, amounts);
    return true;
}

static enum error_code settle(struct changing *x)
{
    campaign *c = &x->next;
    if (!campaign_is_unsettled(c))
        return c->state == CAMPAIGN_ENDED ? ERR_OK : refuse_state(x);
    uint64_t *used = arena_must_zero(&x->m->scratch, (c->n_needs + 1) * sizeof *used);
    for (size_t i = 0; i < c->n_needs; i++) {
        const char *name = c->needs[i]->name;
        for (amount **charge = c->charges; charge < c->charges + c->n_charges; charge++) {
            for (size_t k = 0; k < x->change->n_taken; k++) {
                const amount *taken = x->change->taken[k];
                if (strcmp((*charge)->name, name) == 0 && strcmp((*charge)->step, taken->step) == 0)
                    used[i] = plus_times(used[i], (*charge)->amount, taken->amount);
            }
        }
        used[i] = min_u64(used[i], amount_of(c->reserved, c->n_reserved, name));
    }
    book(x, used);
    c->is_settled = true;
    return ERR_OK;
}

static bool are_same(amount *const *a, size_t n_a, amount *const *b, size_t n_b)
{
    bool are = n_a == n_b;
    for (size_t i = 0; are && i < n_a; i++)
        are = a[i]->amount == b[i]->amount && strcmp(a[i]->name, b[i]->name) == 0 &&
              strcmp(a[i]->step, b[i]->step) == 0;
    return are;
}

static enum error_code take_charges(struct changing *x, const campaign *d)
{
    campaign *c = &x->next;
    if (c->started_ms && !(are_same(c->charges, c->n_charges, d->charges, d->n_charges) &&
                           are_same(c->needs, c->n_needs, d->needs, d->n_needs)))
        return error_set(&x->err, ERR_CONFLICT,
                         CODED(campaign_charges_fixed,
                               "its gifts and messages are reserved from a monthly allowance, so "
                               "they stay as they are; end it, and define another campaign"));
    for (size_t i = 0; !c->started_ms && i < d->n_needs; i++) {
        if (amount_of(c->monthly, c->n_monthly, d->needs[i]->name) == 0)
            return error_set(
                &x->err, ERR_DENIED,
                CODED(campaign_lacks_allowance,
                      "the owner's account has no monthly allowance of '%s'; ask an admin"),
                d->needs[i]->name);
    }
    c->charges = d->charges;
    c->n_charges = d->n_charges;
    c->needs = d->needs;
    c->n_needs = d->n_needs;
    return ERR_OK;
}

/* --- definitions --- */

static enum error_code refuse_name(struct error *err)
{
    return error_set(err, ERR_CONFLICT,
                     CODED(campaign_name_taken,
                           "a campaign or an automation has or had this name; choose another"));
}

enum error_code campaigns_check_automation(struct machine *m, struct bytes field, struct error *err)
{
    const size_t skip = strlen(CATALOGUE_AUTOMATION_PREFIX);
    if (!m->map || field.len < skip || catalogue_automation(m->catalogue, field).len > 0 ||
        !campaign_rows_find(m, bytes_of(field.data + skip, field.len - skip)))
        return ERR_OK;
    return refuse_name(err);
}

static bool is_automation(struct machine *m, const char *name)
{
    buf_reset(&m->row);
    buf_put(&m->row, CATALOGUE_AUTOMATION_PREFIX, strlen(CATALOGUE_AUTOMATION_PREFIX));
    buf_put(&m->row, name, strlen(name));
    return catalogue_automation(m->catalogue, buf_bytes(&m->row)).len > 0;
}

static enum error_code create(struct changing *x, const campaign *d)
{
    const struct campaigns_head h = campaign_rows_head(x->m);
    if (!d->is_automation && is_automation(x->m, d->name))
        return refuse_name(&x->err);
    if (h.serials >= CAMPAIGNS_MAX)
        return error_set(&x->err, ERR_TOO_LARGE,
                         "the cluster has had %d campaigns, which is the most", CAMPAIGNS_MAX);
    oneid__v1__campaign__init(&x->next);
    x->next.name = d->name;
    x->next.owner = x->change->caller;
    x->next.scope = x->change->scope;
    x->next.serial = (uint32_t)h.serials + 1;
    x->next.created_ms = d->is_automation ? d->created_ms : x->m->clock;
    x->next.is_limited = is_caller_limited(x->change);
    x->next.is_automation = d->is_automation;
    return ERR_OK;
}

static enum error_code define(struct changing *x)
{
    const campaign *d = x->change->define, *old = x->old;
    campaign *c = &x->next;
    if (old && old->is_automation && d->is_automation) /* its drop has failed the last time */
        return ERR_OK;
    if (old && (x->change->replaces == 0 || old->is_automation))
        return refuse_name(&x->err);
    if (old && old->state >= CAMPAIGN_ENDED)
        return refuse_state(x);
    if ((!old && create(x, d) != ERR_OK) || take_monthly(x) != ERR_OK ||
        (c->is_limited && take_charges(x, d) != ERR_OK))
        return x->err.code;
    if (strcmp(c->text, d->text) == 0)
        return ERR_OK;
    c->title = d->title;
    c->text = d->text;
    c->audience = d->audience;
    c->edited = campaign_rows_head(x->m).version + 1;
    c->edited_ms = x->m->clock;
    if (c->started_ms)
        return ERR_OK;
    take_sponsor(x);
    c->at_ms = d->at_ms;
    c->day = d->day;
    if (d->is_automation) {
        c->state = CAMPAIGN_ENDED;
        c->started_ms = c->created_ms;
        c->ended_ms = x->m->clock;
    } else if (!d->at_ms || c->state != CAMPAIGN_PAUSED) {
        c->state = d->at_ms ? CAMPAIGN_SCHEDULED : CAMPAIGN_DRAFT;
    }
    return ERR_OK;
}

/* --- the other changes --- */

static enum error_code start(struct changing *x)
{
    campaign *c = &x->next;
    if (c->state != CAMPAIGN_SCHEDULED && c->state != CAMPAIGN_RUNNING)
        return refuse_state(x);
    if (!c->started_ms && x->m->clock - max_i64(c->at_ms, c->resumed_ms) > MSEC_PER_DAY) {
        pause_for(x, CODED(campaign_pause_late,
                           "it could not start within a day; resume it to start it now"));
        return ERR_OK;
    }
    if (!c->started_ms && campaign_rows_head(x->m).running >= CAMPAIGNS_RUNNING_MAX)
        return error_set(&x->err, ERR_TOO_LARGE,
                         "%d campaigns are running, which is the most; it starts when one ends",
                         CAMPAIGNS_RUNNING_MAX);
    (void)take_monthly(x);
    const uint64_t people = max_u64(c->people, x->change->people);
    if (!c->started_ms && x->m->today > 0)
        c->day = x->m->today;
    if (!reserve(x, people)) {
        c->day = x->old->day;
        pause_for(x, x->err.msg);
        return ERR_OK;
    }
    if (x->change->written_out) {
        c->text = x->change->written_out->text;
        c->audience = x->change->written_out->audience;
        c->edited = campaign_rows_head(x->m).version + 1;
    }
    c->people = people;
    c->state = CAMPAIGN_RUNNING;
    c->started_ms = c->started_ms ? c->started_ms : x->m->clock;
    return ERR_OK;
}

static enum error_code resume(struct changing *x)
{
    campaign *c = &x->next;
    if (take_monthly(x) != ERR_OK)
        return x->err.code;
    if (!c->started_ms)
        take_sponsor(x);
    c->skips = x->change->skips;
    c->n_skips = x->change->n_skips;
    if (c->state == CAMPAIGN_PAUSED) {
        c->state = c->started_ms ? CAMPAIGN_RUNNING : CAMPAIGN_SCHEDULED;
        c->resumed_ms = x->m->clock;
    }
    return ERR_OK;
}

/* Only its name stays, and its scope for those who follow the changes. */
static void drop(struct changing *x)
{
    const campaign *old = x->old;
    oneid__v1__campaign__init(&x->next);
    x->next.name = old->name;
    x->next.scope = old->scope;
    x->next.serial = old->serial;
    x->next.is_automation = old->is_automation;
    x->next.state = CAMPAIGN_DROPPED;
}

static enum error_code act(struct changing *x)
{
    campaign *c = &x->next;
    const bool is_open = c->state >= CAMPAIGN_SCHEDULED && c->state <= CAMPAIGN_PAUSED;
    switch ((int)x->change->action) {
    case CAMPAIGN_ACTION(PAUSE):
        if (is_open && c->state != CAMPAIGN_PAUSED)
            pause_for(x, x->change->text);
        return is_open ? ERR_OK : refuse_state(x);
    case CAMPAIGN_ACTION(RESUME):
        return is_open ? resume(x) : refuse_state(x);
    case CAMPAIGN_ACTION(END):
        c->ended_ms = c->ended_ms ? c->ended_ms : x->m->clock;
        c->state = CAMPAIGN_ENDED;
        return ERR_OK;
    case CAMPAIGN_ACTION(DROP):
        if (c->n_reserved > 0 && !c->is_settled)
            return error_set(&x->err, ERR_CONFLICT,
                             CODED(campaign_holds_allowance,
                                   "the campaign still holds a part of the monthly allowance; "
                                   "end it, and drop it a minute later"));
        drop(x);
        return ERR_OK;
    case CAMPAIGN_ACTION(START):
        return start(x);
    case CAMPAIGN_ACTION(DRAWN):
        c->drawn = true;
        return c->started_ms ? ERR_OK : refuse_state(x);
    case CAMPAIGN_ACTION(SETTLE):
        return settle(x);
    case CAMPAIGN_ACTION(FIGURES):
        if (!c->is_final) {
            c->figures = x->change->text;
            c->figures_ms = x->m->clock;
            c->is_final = x->change->is_final && c->state == CAMPAIGN_ENDED;
        }
        return ERR_OK;
    case CAMPAIGN_ACTION(TROUBLE):
        if (c->state == CAMPAIGN_RUNNING)
            c->reason = x->change->text;
        return ERR_OK;
    default:
        return error_set(&x->err, ERR_INVALID, "action: expected one of campaigns.proto");
    }
}

static bool has_changed(const struct changing *x)
{
    struct buf before = {0}, after = {0};
    if (x->old)
        generated_pack(&x->old->base, &before);
    generated_pack(&x->next.base, &after);
    const bool has = !bytes_equal(buf_bytes(&before), buf_bytes(&after));
    buf_free(&before);
    buf_free(&after);
    return has;
}

/* A trial is a definition, which writes nothing before its end. */
static enum error_code apply(struct changing *x, struct bytes name, bool is_trial)
{
    const Oneid__V1__CampaignChange *c = x->change;
    const campaign *old = x->old = campaign_rows_find(x->m, name);
    const bool is_first = c->define && c->replaces == 0;
    if (old)
        x->next = *old;
    if (old && c->nonce && old->nonce == c->nonce)
        return ERR_OK;
    if (!is_first && (!campaign_is_within(old, c->scope) || old->state == CAMPAIGN_DROPPED))
        return campaign_not_found(&x->err);
    if (c->replaces && c->replaces != old->version)
        return error_set(
            &x->err, ERR_CONFLICT,
            CODED(campaign_changed, "the campaign has changed meanwhile: read it again"));
    if ((c->define ? define(x) : act(x)) != ERR_OK)
        return x->err.code;
    if (!has_changed(x))
        return ERR_OK;
    if (x->next.state != CAMPAIGN_PAUSED && (!old || old->state != x->next.state))
        x->next.reason = NULL;
    if (c->define || c->action < CAMPAIGN_ACTION(FIGURES) || x->next.is_final) {
        x->next.version = campaign_rows_head(x->m).version + 1;
        x->next.nonce = c->nonce;
    }
    if (is_trial)
        return ERR_OK;
    /* Gateways learn from this event that the cluster has rows, also those of ended automations. */
    if (!old && schema_take_built_in(x->m, BUILT_IN_CAMPAIGN_STEP, &x->err) != ERR_OK)
        return x->err.code;
    campaign_rows_put(x->m, old, &x->next);
    return ERR_OK;
}

/* --- commands --- */

/* NULL: `out` has the refusal. */
static void *take_content(struct machine *m, const struct command *c,
                          const ProtobufCMessageDescriptor *type, struct reply *out)
{
    struct error err;
    if (!m->map || machine_rules(m) < RULES_CAMPAIGNS) {
        reply_fail(out, ERR_CONFLICT, "only shard 0 has campaigns, from rules 25");
        return NULL;
    }
    ProtobufCMessage *content = generated_unpack(type, c->content, &m->scratch, &err);
    if (content && content->n_unknown_fields == 0)
        return content;
    reply_fail(out, ERR_INVALID, "content: expected a message of campaigns.proto");
    return NULL;
}

static char *name_of(struct machine *m, const struct schema_event *e)
{
    return e ? campaign_text(&m->scratch, bytes_of_str(e->name)) : NULL;
}

static void reply_page(struct machine *m, Oneid__V1__CampaignPage page, struct arena *arena,
                       struct reply *out)
{
    page.running = (uint32_t)campaign_rows_head(m).running;
    page.step_event = name_of(m, machine_schema(m)->campaign_steps);
    page.message_event = name_of(m, machine_schema(m)->messages);
    page.rehearsal = generation_is_rehearsal(generation_of_epoch(m->map->epoch));
    buf_reset(&m->row);
    generated_pack(&page.base, &m->row);
    reply_copy(out, &out->rows, &m->row, arena);
    out->catalogue = m->catalogue->version;
}

static void reply_one(struct machine *m, campaign *c, struct arena *arena, struct reply *out)
{
    reply_page(m,
               (Oneid__V1__CampaignPage){GENERATED(campaign_page), .campaigns = &c,
                                         .n_campaigns = c != NULL},
               arena, out);
}

static void answer_change(struct changing *x, struct bytes name, bool is_trial, struct arena *arena,
                          struct reply *out)
{
    if (apply(x, name, is_trial) == ERR_OK)
        reply_one(x->m, &x->next, arena, out);
    else
        reply_fail_copy(out, x->err.code, x->err.msg, arena);
}

void campaigns_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                    struct reply *out)
{
    const Oneid__V1__CampaignQuery *q =
        take_content(m, c, &oneid__v1__campaign_query__descriptor, out);
    Oneid__V1__CampaignPage page = {GENERATED(campaign_page)};
    struct error err;
    (void)now_ms;
    if (!q)
        return;
    if (q->trial && q->trial->define) {
        answer_change(&(struct changing){.m = m, .change = q->trial}, bytes_of_str(q->name), true,
                      arena, out);
    } else if (q->name[0]) {
        campaign *found = campaign_rows_find(m, bytes_of_str(q->name));
        const bool is_seen =
            campaign_is_within(found, q->scope) && found->state != CAMPAIGN_DROPPED;
        reply_one(m, is_seen ? found : NULL, arena, out);
    } else if (campaign_rows_list(m, q, &page, &err) == ERR_OK) {
        reply_page(m, page, arena, out);
    } else {
        reply_fail_copy(out, err.code, err.msg, arena);
    }
}

void campaigns_set(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    const Oneid__V1__CampaignChange *change =
        take_content(m, c, &oneid__v1__campaign_change__descriptor, out);
    if (change && change->define && !bytes_equal(c->name, bytes_of_str(change->define->name)))
        reply_fail(out, ERR_INVALID, "content: expected the campaign that the command names");
    else if (change)
        answer_change(&(struct changing){.m = m, .change = change}, c->name, false, arena, out);
}
