#include "client_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

int rig_setup(void **state)
{
    struct rig *g = calloc(1, sizeof *g);
    fake_open(&g->router);
    rig_reopen(g, (struct oneid_options){0});
    *state = g;
    return 0;
}

int rig_teardown(void **state)
{
    struct rig *g = *state;
    assert_int_equal(oneid_close(g->client), ONEID_OK);
    oneid_result_free(g->result);
    fake_forget(&g->message);
    fake_close(&g->router);
    free(g);
    return 0;
}

void rig_reopen(struct rig *g, struct oneid_options o)
{
    const char *router = fake_endpoint(&g->router);
    o.size = sizeof o;
    o.routers = &router;
    o.n_routers = 1;
    o.deadline_ms = o.retry_ms = RIG_PATIENT_MS;
    assert_int_equal(oneid_close(g->client), ONEID_OK);
    assert_int_equal(oneid_open(&o, &g->client), ONEID_OK);
    rig_start(g, oneid_ping(g->client, RIG_PATIENT_MS));
    rig_serve(g, REQUEST_PING, (struct response){0});
    rig_finish(g, ONEID_OK);
}

static void keep(void *rig, const struct oneid_result *r)
{
    struct rig *g = rig;
    g->result = oneid_result_copy(r);
}

void rig_start(struct rig *g, struct oneid_call *call)
{
    oneid_result_free(g->result);
    g->result = NULL;
    assert_int_equal(oneid_then(call, keep, g), ONEID_OK);
}

const struct oneid_result *rig_finish(struct rig *g, enum oneid_code code)
{
    for (msec_t end = clock_mono_ms() + FAKE_WAIT_MS; !g->result && clock_mono_ms() < end;)
        (void)oneid_poll(g->client, FAKE_WAIT_MS);
    assert_non_null(g->result);
    assert_int_equal(oneid_result_code(g->result), code);
    return g->result;
}

const struct request *rig_expect(struct rig *g, enum request_type type)
{
    msec_t end = clock_mono_ms() + FAKE_WAIT_MS;
    fake_forget(&g->message);
    do {
        assert_true(clock_mono_ms() < end);
        (void)oneid_poll(g->client, 0);
    } while (!fake_take(&g->router, &g->message, 1));
    assert_true(g->message.n > 0);
    assert_int_equal(g->message.requests->type, type);
    return g->message.requests;
}

const struct request *rig_receive(struct rig *g)
{
    fake_forget(&g->message);
    assert_true(fake_take(&g->router, &g->message, FAKE_WAIT_MS));
    return g->message.requests;
}

void rig_answer(struct rig *g, struct response r)
{
    fake_answer(&g->router, &g->message, &r, 1);
}

const struct request *rig_serve(struct rig *g, enum request_type type, struct response r)
{
    const struct request *q = rig_expect(g, type);
    rig_answer(g, r);
    return q;
}

bool ends_with(struct oneid_call *call, enum oneid_code code, const char *text)
{
    struct oneid_result *r = oneid_wait(call);
    bool ok = oneid_result_code(r) == code && strstr(oneid_result_text(r), text);
    if (!ok)
        print_error("unexpected result %d: %s\n", oneid_result_code(r), oneid_result_text(r));
    oneid_result_free(r);
    return ok;
}
