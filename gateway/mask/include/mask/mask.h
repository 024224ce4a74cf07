/* Masks phones, e-mail addresses and their hashes for accounts
 * (docs/reference/http-people.md#masks). Every answer with identities goes through it, except an
 * export:
 *
 *     void handler(struct exchange *x) { mask_then(x, ask); }
 *     ... struct oneid_identity shown = mask_identity(mask_of(x), link->id);
 *
 * Results borrow from their argument and from the mask's arena. */
#ifndef MASK_MASK_H
#define MASK_MASK_H

#include <http/exchange.h>
#include <oneid/consent.h>
#include <oneid/segments.h>
#include <oneid/sidebar.h>

struct mask {
    const struct schema *schema; /* NULL: nothing is masked */
    struct arena *arena;
};

/* Runs `handle`, for an account once the cluster's schema is known. A failure ENDS the exchange. */
void mask_then(struct exchange *x, void (*handle)(struct exchange *x));
/* The mask of the exchange's source, for this turn of the loop. */
struct mask mask_of(struct exchange *x);

/* +86139****5678, a****@example.com, or **** for a hash and in an unknown namespace. An identity
 * without a namespace stays as it is. */
struct oneid_identity mask_identity(struct mask m, struct oneid_identity id);
/* Masks the Chinese mobile numbers in a text such as a message id. */
struct oneid_str mask_text(struct mask m, struct oneid_str text);
struct oneid_identity *mask_identities(struct mask m, const struct oneid_identity *ids, size_t n);
struct oneid_profile mask_profile(struct mask m, const struct oneid_profile *p);
struct oneid_statement mask_statement(struct mask m, const struct oneid_statement *s);
const struct oneid_history_page *mask_history(struct mask m, const struct oneid_history_page *page);
struct oneid_sidebar mask_sidebar(struct mask m, const struct oneid_sidebar *s);
struct oneid_transition mask_transition(struct mask m, const struct oneid_transition *t);
struct oneid_consents mask_consents(struct mask m, const struct oneid_consents *c);

#endif
