/* The handlers of /v1/people/ (docs/reference/http-people.md). */
#ifndef PEOPLE_PEOPLE_H
#define PEOPLE_PEOPLE_H

#include <http/exchange.h>

void people_search(struct exchange *x);
void people_claim(struct exchange *x);
void people_enrol(struct exchange *x);

void people_graph(struct exchange *x);
void people_why(struct exchange *x);
void people_statement(struct exchange *x);
void people_reveal(struct exchange *x);
void people_export(struct exchange *x);
void people_receipt(struct exchange *x);
/* Of the prediction {name}. */
void people_explain_chance(struct exchange *x);

void people_adjust(struct exchange *x);
void people_redeem(struct exchange *x);
/* Has the claims that are under way. */
extern const struct module TURNS_MODULE;

/* /v1/coupons/NUMBER (docs/reference/coupons.md) */
void people_coupon_scan(struct exchange *x);
void people_coupon_use(struct exchange *x);
void people_coupon_cancel(struct exchange *x);

/* docs/reference/member-centre.md */
void people_me(struct exchange *x);
void people_me_redeem(struct exchange *x);
void people_me_rewards(struct exchange *x);
void people_me_recommend(struct exchange *x);

/* POST /v1/recommendations */
void people_recommend(struct exchange *x);

void people_preview(struct exchange *x);
void people_unlink(struct exchange *x);
void people_link(struct exchange *x);
void people_free(struct exchange *x);
void people_current(struct exchange *x);
void people_erase(struct exchange *x);

#endif
