/* A world of imports_rig.h with the consents ads, ads.mail, ads.sms and study. */
#ifndef TESTS_CONSENT_RIG_H
#define TESTS_CONSENT_RIG_H

#include "imports_rig.h"

#include <proto/graph.h>

int consent_setup(void **state);
#define CONSENT_TEST(name) cmocka_unit_test_setup_teardown(name, consent_setup, world_teardown)

/* As import_event, with these words: yes:NAME or no:NAME, perhaps with @TIME and #PROOF;
 * from:SOURCE; import:NUMBER; of:IDENTITY for its One-ID; listed; public; sdk; fast for a router
 * whose clock is a minute ahead. Each takes a millisecond. As in a router, a refused event still
 * withdraws. */
struct saga_answer tell(struct world *w, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
#define TELL(...) assert_int_equal(tell(w, __VA_ARGS__).code, ERR_OK)

const Oneid__V1__Consents *consents_of(struct world *w, const char *word);
/* A letter for each consent: y, n or -. The profile must say the same. */
const char *states(struct world *w, const char *word);
bool has_tag(struct world *w, const char *word, const char *tag);
const Oneid__V1__Graph *preview_unlink(struct world *w, const char *stays, const char *leaves);

#endif
