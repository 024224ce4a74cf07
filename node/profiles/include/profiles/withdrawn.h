/* Reads a shard's withdrawals of consent and its posts, for a restore (offline/withdrawals.h).
 * Nothing is written; damage shows in machine_error. */
#ifndef PROFILES_WITHDRAWN_H
#define PROFILES_WITHDRAWN_H

#include <profiles/machine.h>

/* One statement that says no. It is valid during the callback. */
struct withdrawn {
    uint64_t digest; /* the same in all states, also after a merge, an unlink or a free */
    one_id person;
    /* The identity that it lies under, or after a free the person's strongest one. `ns` is NULL if
     * the person has none. */
    struct identity id;
    const char *ns, *consent;
    msec_t at_ms, received_ms; /* it counts as of the first */
    struct bytes source, proof;
    struct bytes automation, step, webhook; /* of a post, in place of the statement's parts */
    int64_t run;
    /* A post's `digest` changes with its person. This one of a provider's message does not, because
     * the key of its claim is random. 0: it is no such message. */
    uint64_t claim;
    bool is_of_campaign; /* `automation` is then a campaign's name */
};

/* The callback must not use `m`. */
typedef void (*withdrawn_cb)(void *ctx, const struct withdrawn *w);
void withdrawn_each(struct machine *m, withdrawn_cb cb, void *ctx);
/* The same for the posts of steps that may have gone out since then, and for the marks that
 * leave people out of an automation. A mark has no `webhook`. */
void withdrawn_each_post(struct machine *m, msec_t since_ms, withdrawn_cb cb, void *ctx);

enum withdrawn_target { WITHDRAWN_UNKNOWN, WITHDRAWN_KNOWN, WITHDRAWN_ERASED };
/* The fate of the person who had the identity at that time, as its shard knows it. */
enum withdrawn_target withdrawn_target_of(struct machine *m, struct identity id, msec_t at_ms);
/* At the identity's shard: a number that grows with each free or erase of the identity. */
uint32_t withdrawn_tenure_of(struct machine *m, struct identity id);

#endif
