/* Keeps the transitions that are set aside in order with later ones, and sends them again. */
#ifndef PUSH_RESEND_H
#define PUSH_RESEND_H

#include "delivery.h"

/* Marks what the batch makes outdated. True: there was some. */
bool resend_outdate(struct webhook_state *s, const struct oneid_transitions *batch);
/* The first one that an operator wants sent; NULL: none. */
struct webhook_aside *resend_next(struct webhook_state *s);
/* Gives it to the delivery, with identities as a batch would have them. `profile`: of its One-ID,
 * or NULL. */
void resend_with(struct delivery *d, const struct webhook_aside *a,
                 const struct oneid_profile *profile, const char *cursor);

#endif
