/* The part of a gather that serves the requests about campaigns. Errors are in `g->err`. */
#ifndef COUNT_CAMPAIGNS_H
#define COUNT_CAMPAIGNS_H

#include "gather_internal.h"

#include <proto/campaign.h>

/* --- campaigns.c --- */
/* Reads the request, and sets `g->campaign`. */
enum error_code campaigns_open(struct gather *g, const struct gather_start *s);
/* Goes on with a fresh catalogue. */
void campaigns_advance(struct gather *g, msec_t now, struct gather_effects *fx);
/* Takes a reply of shard 0. True: a first campaign has changed the catalogue, so fetch it. */
bool campaigns_take(struct gather *g, const struct reply *r, msec_t now, struct gather_effects *fx);
/* Before a change of the catalogue. True: it first reads the campaigns that have not ended, and
 * then refuses the change or calls change_advance. */
bool campaigns_guard(struct gather *g, msec_t now, struct gather_effects *fx);

/* --- campaign_definition.c --- */
struct campaign_guard {
    struct command command; /* the change */
    size_t n;               /* campaigns that it would break */
    char names[80];         /* of the first ones */
    struct error why;       /* of the first one */
};
/* Adds those of a page that fit the catalogue, and would not after the change. */
void campaign_definition_guard(struct gather *g, const Oneid__V1__CampaignPage *page,
                               struct campaign_guard *guard);
/* Checks a definition with the caller's permissions. `old` may be NULL. `is_limited`: a monthly
 * allowance binds the caller. NULL: it is refused. */
Oneid__V1__Campaign *campaign_definition_plan(struct gather *g, struct bytes text,
                                              const Oneid__V1__Campaign *old, bool is_limited);
/* The `text` and `audience` with which it would start now. NULL: it does not fit the catalogue. */
Oneid__V1__Campaign *campaign_definition_write_out(struct gather *g, const Oneid__V1__Campaign *c);
/* Could each step give its coupon, if it started at its time or now? */
bool campaign_definition_has_coupons(struct gather *g, const Oneid__V1__Campaign *c);

#endif
