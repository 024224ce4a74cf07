/* The limits and words of campaigns.proto. */
#ifndef PROTO_CAMPAIGN_H
#define PROTO_CAMPAIGN_H

#include <oneid/v1/campaigns.pb-c.h>
#include <proto/generated.h>

#define CAMPAIGN_ENUM(name) ONEID__V1__CAMPAIGN_STATE__CAMPAIGN_##name
#define CAMPAIGN_ANY CAMPAIGN_ENUM(ANY)
#define CAMPAIGN_DRAFT CAMPAIGN_ENUM(DRAFT)
#define CAMPAIGN_SCHEDULED CAMPAIGN_ENUM(SCHEDULED)
#define CAMPAIGN_RUNNING CAMPAIGN_ENUM(RUNNING)
#define CAMPAIGN_PAUSED CAMPAIGN_ENUM(PAUSED)
#define CAMPAIGN_ENDED CAMPAIGN_ENUM(ENDED)
#define CAMPAIGN_DROPPED CAMPAIGN_ENUM(DROPPED)
#define CAMPAIGN_ACTION(name) ONEID__V1__CAMPAIGN_ACTION__CAMPAIGN_##name

enum {
    CAMPAIGNS_MAX = 1000000, /* with the dropped ones, whose names stay */
    CAMPAIGNS_RUNNING_MAX = 5000,
    CAMPAIGNS_PAGE_MAX = 1000,
    CAMPAIGN_CHANGE_MAX = 80 << 10, /* bytes */
    CAMPAIGN_FIGURES_MAX = 16 << 10,
    CAMPAIGN_REASON_MAX = 256,
};

/* As the version that a change replaces: the campaign must not exist. */
#define CAMPAIGN_NO_VERSION UINT64_MAX

/* The cluster's own reasons for a pause begin so. */
#define CAMPAIGN_LATE_REASON "it could not start within a day"
#define CAMPAIGN_MONTHLY_REASON "the monthly allowance is too small"
#define CAMPAIGN_RESTORED_REASON "the cluster was restored"
#define CAMPAIGN_SPONSOR_REASON "its account is gone"
#define CAMPAIGN_UNFIT_REASON "it no longer fits the cluster"
#define CAMPAIGN_OWN_REASONS                                                                       \
    CAMPAIGN_LATE_REASON, CAMPAIGN_MONTHLY_REASON, CAMPAIGN_RESTORED_REASON,                       \
        CAMPAIGN_SPONSOR_REASON, CAMPAIGN_UNFIT_REASON
/* The allowance of `monthly` that each post uses. */
#define CAMPAIGN_MESSAGES "messages"

/* Such as "draft"; "unknown" for a state of a later release. */
const char *campaign_state_name(Oneid__V1__CampaignState state);
/* CAMPAIGN_ANY: no list has a state of this name. */
Oneid__V1__CampaignState campaign_state_of(const char *name);

/* A copy with a NUL, for a message. Aborts when memory runs out. */
char *campaign_text(struct arena *arena, struct bytes text);
/* Sets and returns ERR_NOT_FOUND. */
enum error_code campaign_not_found(struct error *err);

/* Its conditions still follow the saved segments and computed traits that they name. */
static inline bool campaign_awaits_start(const Oneid__V1__Campaign *c)
{
    return !c->started_ms && (c->state == CAMPAIGN_SCHEDULED || c->state == CAMPAIGN_PAUSED);
}

/* Must the holder of the lease still call campaigns_settle? */
static inline bool campaign_is_unsettled(const Oneid__V1__Campaign *c)
{
    return c->state == CAMPAIGN_ENDED && c->n_reserved > 0 && !c->is_settled;
}

/* Has the holder anything left to do for it: to run it, to settle it, or to store its figures? */
static inline bool campaign_is_attended(const Oneid__V1__Campaign *c)
{
    if (c->state == CAMPAIGN_ENDED)
        return (c->started_ms && !c->is_final) || campaign_is_unsettled(c);
    return c->state >= CAMPAIGN_SCHEDULED && c->state <= CAMPAIGN_PAUSED;
}

#endif
