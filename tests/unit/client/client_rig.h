/* A client and a fake router that the test's main thread plays. */
#ifndef TESTS_CLIENT_RIG_H
#define TESTS_CLIENT_RIG_H

#include "fake_router.h"

#include <oneid/oneid.h>

enum { RIG_PATIENT_MS = 3600000 }; /* no timer may hide a lost wake-up */

struct rig {
    struct fake_router router;
    struct oneid_client *client;
    struct fake_message message; /* the router's last one */
    struct oneid_result *result; /* the last one of rig_start */
};

/* For cmocka. The state is a rig with a connected client. */
int rig_setup(void **state);
int rig_teardown(void **state);
/* Replaces the client. Fills in the size, the router and the times. */
void rig_reopen(struct rig *g, struct oneid_options o);

/* Sets a callback that keeps the result. */
void rig_start(struct rig *g, struct oneid_call *call);
/* Polls until that callback has run, and checks the code. */
const struct oneid_result *rig_finish(struct rig *g, enum oneid_code code);
/* Both wait for the router's next message and return its requests. Only the first polls. */
const struct request *rig_expect(struct rig *g, enum request_type type);
const struct request *rig_receive(struct rig *g);
void rig_answer(struct rig *g, struct response r);
/* Expects a request and answers it. */
const struct request *rig_serve(struct rig *g, enum request_type type, struct response r);

/* Waits for the call. True: it has this code, and its text contains `text`. */
bool ends_with(struct oneid_call *call, enum oneid_code code, const char *text);

#endif
