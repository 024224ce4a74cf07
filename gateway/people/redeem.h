/* A member pays a coupon's price, and gets the coupon (docs/reference/coupons.md). */
#ifndef PEOPLE_REDEEM_H
#define PEOPLE_REDEEM_H

#include "job.h"

/* Redeems the query's `coupon` under its `request_id`. The caller answers for `person`, whose texts
 * must live as long as the exchange. It takes the job's `ctx`, and ENDS the exchange. */
void redeem_for(struct job *j, struct key person);

#endif
