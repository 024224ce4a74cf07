/* liboneid: what a person has agreed to, and the evidence (docs/reference/consent.md). oneid.h has
 * the conventions. Times are ms since 1970 UTC. */
#ifndef ONEID_CONSENT_H
#define ONEID_CONSENT_H

#include <oneid/oneid.h>

#ifdef __cplusplus
extern "C" {
#endif

/* One yes or no. Its texts are empty where the key may not see them. */
struct oneid_consent_statement {
    const char *name;
    bool is_given;
    int64_t at_ms;                         /* when the person said it; 0: it is undated */
    int64_t received_ms, last_received_ms; /* they differ if it came again */
    struct oneid_str source, proof;
    /* It follows this identity in an unlink. `ns` NULL: that is hidden, or has been freed. */
    struct oneid_identity id;
};

struct oneid_consents {
    const struct oneid_consent_state *const *states; /* all that the schema declares */
    size_t n_states;
    const struct oneid_consent_statement *const *statements; /* the last received first */
    size_t n_statements;
};

/* Names the person as oneid_get does. ONEID_ERR_NOT_FOUND. */
ONEID_CALL struct oneid_call *oneid_get_consents(struct oneid_client *c,
                                                 const struct oneid_identity *id, uint64_t one_id,
                                                 uint32_t deadline_ms);
ONEID_API const struct oneid_consents *oneid_result_consents(const struct oneid_result *r);

#ifdef __cplusplus
}
#endif

#endif
