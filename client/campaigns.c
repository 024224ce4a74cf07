#include <client/campaigns.h>

#include "client.h"

#include <cluster/terms.h>

#include <stdlib.h>

static enum error_code read_page(struct oneid_result *out, const struct response *r,
                                 struct arena *scratch)
{
    struct error err;
    (void)scratch;
    out->campaigns = generated_unpack(&oneid__v1__campaign_page__descriptor, r->rows,
                                      &out->memory.overflow, &err);
    return out->campaigns ? ERR_OK : err.code;
}

const Oneid__V1__CampaignPage *campaigns_of(const struct oneid_result *r)
{
    return result_has(r, PART_CAMPAIGNS) ? r->campaigns : NULL;
}

const Oneid__V1__Campaign *campaigns_first(const struct oneid_result *r)
{
    const Oneid__V1__CampaignPage *page = campaigns_of(r);
    return page && page->n_campaigns > 0 ? page->campaigns[0] : NULL;
}

/* protobuf-c only reads the texts of a message that it packs. */
static char *lend(const char *text)
{
    return (char *)(uintptr_t)text;
}

static struct oneid_call *start(struct oneid_client *c, struct input *in, enum request_type type,
                                const char *name, const ProtobufCMessage *message,
                                uint32_t deadline_ms)
{
    static const struct result_type PAGE = {PART_CAMPAIGNS, read_page};
    uint8_t *packed = builder_array(&in->memory, protobuf_c_message_get_packed_size(message), 1);
    struct step s = {.request = {.type = type, .name = bytes_of_str(name)}, .type = &PAGE};
    if (packed)
        s.request.change = bytes_of(packed, protobuf_c_message_pack(message, packed));
    return client_start(c, in, &s, deadline_ms);
}

/* --- reading --- */

struct oneid_call *campaigns_list(struct oneid_client *c, const Oneid__V1__CampaignQuery *q,
                                  uint32_t deadline_ms)
{
    struct input in = {0};
    return start(c, &in, REQUEST_CAMPAIGNS, NULL, &q->base, deadline_ms);
}

struct oneid_call *campaigns_get(struct oneid_client *c, const char *name, uint32_t deadline_ms)
{
    struct input in = {0};
    const Oneid__V1__CampaignQuery q = {GENERATED(campaign_query), .name = lend(name)};
    if (!name || !name[0])
        input_refuse(&in, "name", "is empty");
    return start(c, &in, REQUEST_CAMPAIGNS, NULL, &q.base, deadline_ms);
}

struct oneid_call *campaigns_changes(struct oneid_client *c, const char *cursor,
                                     uint32_t deadline_ms)
{
    const Oneid__V1__CampaignQuery q = {GENERATED(campaign_query), .changes = true,
                                        .cursor = lend(cursor)};
    return campaigns_list(c, &q, deadline_ms);
}

/* --- changing --- */

#define CHANGE(...) (&(Oneid__V1__CampaignChange){GENERATED(campaign_change), __VA_ARGS__})

static struct oneid_call *change(struct oneid_client *c, enum request_type type, const char *name,
                                 const Oneid__V1__CampaignChange *given, const char *monthly,
                                 uint32_t deadline_ms)
{
    struct input in = {0};
    Oneid__V1__CampaignAmount amounts[TERMS_PAIRS_MAX], *list[TERMS_PAIRS_MAX];
    Oneid__V1__CampaignChange whole = *given;
    whole.has_monthly = monthly != NULL;
    whole.monthly = list;
    for (struct bytes key, value;
         whole.n_monthly < TERMS_PAIRS_MAX && terms_next(&monthly, &key, &value);) {
        amounts[whole.n_monthly] = (Oneid__V1__CampaignAmount){
            GENERATED(campaign_amount), .name = lend(builder_text(&in.memory, key)),
            .amount = strtoull((const char *)value.data, NULL, 10)};
        list[whole.n_monthly] = &amounts[whole.n_monthly];
        whole.n_monthly++;
    }
    return start(c, &in, type, name, &whole.base, deadline_ms);
}

struct oneid_call *campaigns_define(struct oneid_client *c, const char *name, uint64_t version,
                                    const char *text, const char *monthly, bool is_dry_run,
                                    uint32_t deadline_ms)
{
    return change(c, is_dry_run ? REQUEST_CAMPAIGN_CHECK : REQUEST_CAMPAIGN_DEFINE, name,
                  CHANGE(.replaces = version, .text = lend(text)), monthly, deadline_ms);
}

struct oneid_call *campaigns_pause(struct oneid_client *c, const char *name, const char *reason,
                                   uint32_t deadline_ms)
{
    return campaigns_pause_version(c, name, 0, reason, deadline_ms);
}

struct oneid_call *campaigns_pause_version(struct oneid_client *c, const char *name,
                                           uint64_t version, const char *reason,
                                           uint32_t deadline_ms)
{
    return change(c, REQUEST_CAMPAIGN_PAUSE, name,
                  CHANGE(.replaces = version, .text = lend(reason)), NULL, deadline_ms);
}

struct oneid_call *campaigns_resume(struct oneid_client *c, const char *name, uint64_t version,
                                    const char *const *skips, size_t n_skips, const char *monthly,
                                    uint32_t deadline_ms)
{
    return change(
        c, REQUEST_CAMPAIGN_RESUME, name,
        CHANGE(.replaces = version, .skips = (char **)(uintptr_t)skips, .n_skips = n_skips),
        monthly, deadline_ms);
}

struct oneid_call *campaigns_end(struct oneid_client *c, const char *name, uint64_t version,
                                 uint32_t deadline_ms)
{
    return change(c, REQUEST_CAMPAIGN_END, name, CHANGE(.replaces = version), NULL, deadline_ms);
}

struct oneid_call *campaigns_drop(struct oneid_client *c, const char *name, uint64_t version,
                                  uint32_t deadline_ms)
{
    return change(c, REQUEST_CAMPAIGN_DROP, name, CHANGE(.replaces = version), NULL, deadline_ms);
}

struct oneid_call *campaigns_end_automation(struct oneid_client *c, const char *name,
                                            uint32_t deadline_ms)
{
    return change(c, REQUEST_AUTOMATION_END, name, CHANGE(), NULL, deadline_ms);
}

struct oneid_call *campaigns_start(struct oneid_client *c, const char *name, uint64_t version,
                                   uint64_t people, const char *monthly, uint32_t deadline_ms)
{
    return change(c, REQUEST_CAMPAIGN_START, name, CHANGE(.replaces = version, .people = people),
                  monthly, deadline_ms);
}

struct oneid_call *campaigns_set_drawn(struct oneid_client *c, const char *name,
                                       uint32_t deadline_ms)
{
    return change(c, REQUEST_CAMPAIGN_NOTE, name, CHANGE(.action = CAMPAIGN_ACTION(DRAWN)), NULL,
                  deadline_ms);
}

struct oneid_call *campaigns_set_trouble(struct oneid_client *c, const char *name,
                                         const char *reason, uint32_t deadline_ms)
{
    return change(c, REQUEST_CAMPAIGN_NOTE, name,
                  CHANGE(.action = CAMPAIGN_ACTION(TROUBLE), .text = lend(reason)), NULL,
                  deadline_ms);
}

struct oneid_call *campaigns_finish(struct oneid_client *c, const char *name, uint64_t version,
                                    uint32_t deadline_ms)
{
    return change(c, REQUEST_CAMPAIGN_FINISH, name, CHANGE(.replaces = version), NULL, deadline_ms);
}

struct oneid_call *campaigns_settle(struct oneid_client *c, const char *name,
                                    const char *const *steps, const uint64_t *people, size_t n,
                                    uint32_t deadline_ms)
{
    struct input in = {0};
    Oneid__V1__CampaignAmount *amounts = builder_array(&in.memory, n, sizeof *amounts);
    Oneid__V1__CampaignChange *settle = CHANGE(.action = CAMPAIGN_ACTION(SETTLE));
    settle->taken = builder_array(&in.memory, n, sizeof *settle->taken);
    for (size_t i = 0; amounts && settle->taken && i < n; i++) {
        amounts[i] = (Oneid__V1__CampaignAmount){GENERATED(campaign_amount), .step = lend(steps[i]),
                                                 .amount = people[i]};
        settle->taken[settle->n_taken++] = &amounts[i];
    }
    return start(c, &in, REQUEST_CAMPAIGN_NOTE, name, &settle->base, deadline_ms);
}

struct oneid_call *campaigns_store_figures(struct oneid_client *c, const char *name,
                                           const char *json, bool is_final, uint32_t deadline_ms)
{
    return change(
        c, REQUEST_CAMPAIGN_NOTE, name,
        CHANGE(.action = CAMPAIGN_ACTION(FIGURES), .text = lend(json), .is_final = is_final), NULL,
        deadline_ms);
}
