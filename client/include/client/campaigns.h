/* The calls on campaigns (docs/internals/campaigns.md). liboneid does not export them.
 *
 * Each result is a CampaignPage. That of a change has the campaign as it is afterwards. A caller
 * with a scope reaches only the campaigns of that scope. The calls borrow their arguments.
 *
 * ONEID_ERR_NOT_FOUND: there is no such campaign. ONEID_ERR_CONFLICT: its state or its version
 * forbids the change. */
#ifndef CLIENT_CAMPAIGNS_H
#define CLIENT_CAMPAIGNS_H

#include <oneid/oneid.h>
#include <proto/campaign.h>

/* It lives as long as the result. NULL: the call has failed. */
const Oneid__V1__CampaignPage *campaigns_of(const struct oneid_result *r);
/* The first campaign of that page; NULL: there is none. */
const Oneid__V1__Campaign *campaigns_first(const struct oneid_result *r);

/* --- reading: role reader --- */

/* With its text and its audience. */
struct oneid_call *campaigns_get(struct oneid_client *c, const char *name, uint32_t deadline_ms);
/* A page of the list. With a filter it may be short or empty, and still have a cursor. */
struct oneid_call *campaigns_list(struct oneid_client *c, const Oneid__V1__CampaignQuery *q,
                                  uint32_t deadline_ms);
/* Keeps a copy of the campaigns for which campaign_is_attended holds, with their texts. Begin with
 * a NULL cursor, and go on with that of each page. A campaign may come more than once. Forget one
 * that comes and is not attended. */
struct oneid_call *campaigns_changes(struct oneid_client *c, const char *cursor,
                                     uint32_t deadline_ms);

/* --- changing. `monthly` is that of the caller's account (cluster/terms.h); NULL: none. The
 * campaign must have `version`, which may be CAMPAIGN_NO_VERSION; 0: any --- */

/* Role admin. Defines or edits a campaign; `text` is YAML or JSON, with its templates copied. The
 * result has notes (oneid_result_note). A dry run needs the role writer, and stores nothing. */
struct oneid_call *campaigns_define(struct oneid_client *c, const char *name, uint64_t version,
                                    const char *text, const char *monthly, bool is_dry_run,
                                    uint32_t deadline_ms);
/* Role writer. `reason` may be NULL. A paused one keeps its reason. */
struct oneid_call *campaigns_pause(struct oneid_client *c, const char *name, const char *reason,
                                   uint32_t deadline_ms);
struct oneid_call *campaigns_pause_version(struct oneid_client *c, const char *name,
                                           uint64_t version, const char *reason,
                                           uint32_t deadline_ms);
/* Role admin. The codes are added to its `skips`. */
struct oneid_call *campaigns_resume(struct oneid_client *c, const char *name, uint64_t version,
                                    const char *const *skips, size_t n_skips, const char *monthly,
                                    uint32_t deadline_ms);
/* Role admin. */
struct oneid_call *campaigns_end(struct oneid_client *c, const char *name, uint64_t version,
                                 uint32_t deadline_ms);
struct oneid_call *campaigns_drop(struct oneid_client *c, const char *name, uint64_t version,
                                  uint32_t deadline_ms);
/* Role admin. Keeps an automation among the ended campaigns, and then drops it. */
struct oneid_call *campaigns_end_automation(struct oneid_client *c, const char *name,
                                            uint32_t deadline_ms);

/* --- for the holder of the lease: role writer, and a gateway's key --- */

/* Call it before anybody enters, with the size of `audience`. Go on only if the answer's state is
 * RUNNING: it is PAUSED if the campaign is late, exceeds `monthly` or no longer fits the cluster.
 * If it `is_limited`, call it again before more than `people` have entered in all. `monthly` is
 * that of the owner; NULL: as it was stored. ONEID_ERR_TOO_LARGE: too many run, so try later. */
struct oneid_call *campaigns_start(struct oneid_client *c, const char *name, uint64_t version,
                                   uint64_t people, const char *monthly, uint32_t deadline_ms);
/* The whole audience has entered. */
struct oneid_call *campaigns_set_drawn(struct oneid_client *c, const char *name,
                                       uint32_t deadline_ms);
/* Says why a running one is stalled; "": it is no more. */
struct oneid_call *campaigns_set_trouble(struct oneid_client *c, const char *name,
                                         const char *reason, uint32_t deadline_ms);
/* Ends it, because nobody is under way in this version. */
struct oneid_call *campaigns_finish(struct oneid_client *c, const char *name, uint64_t version,
                                    uint32_t deadline_ms);
/* Returns the unused part of `monthly`, if campaign_is_unsettled. `people[i]` have a record of
 * `steps[i]` with the outcome done or unknown. A step that is left out counts as 0. */
struct oneid_call *campaigns_settle(struct oneid_client *c, const char *name,
                                    const char *const *steps, const uint64_t *people, size_t n,
                                    uint32_t deadline_ms);
/* `is_final` counts only once it has ended. */
struct oneid_call *campaigns_store_figures(struct oneid_client *c, const char *name,
                                           const char *json, bool is_final, uint32_t deadline_ms);

#endif
