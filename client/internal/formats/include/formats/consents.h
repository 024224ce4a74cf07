/* A person's consents as JSON, for oneidctl and the gateway (docs/reference/http.md). */
#ifndef FORMATS_CONSENTS_H
#define FORMATS_CONSENTS_H

#include <formats/value.h>
#include <oneid/consent.h>

/* The key `consents`: true for one that holds, false for one that is withdrawn, else null. */
void consents_emit_states(struct emit *e, const struct oneid_consent_state *const *states,
                          size_t n);
/* The whole answer. */
void consents_emit(struct emit *e, uint64_t person, const struct oneid_consents *c);

#endif
