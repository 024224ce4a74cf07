#include "client.h"

#include "driver.h"
#include "options.h"

#include <client/routes.h>
#include <client/versions.h>
#include <oneid/admin.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

struct oneid_client {
    struct driver driver; /* first: a call's table is also its client */
    uint32_t deadline_ms;
    oneid_log_cb log;
    void *log_ctx;
    size_t n_unclaimed; /* calls; this and the next field need the lock */
    bool is_closing;
};

static _Thread_local struct error last_error;
static _Thread_local bool is_logging; /* then this thread holds a client's lock */
static _Thread_local const struct oneid_relay *next_relay;
static _Thread_local struct routing next_routing;
static _Thread_local uint64_t next_expected;

/* Stands for every call that was refused for lack of memory. Never written. */
static struct oneid_call no_memory;

static enum oneid_code fail(enum oneid_code code, const char *text)
{
    (void)snprintf(last_error.msg, sizeof last_error.msg, "%s", text);
    return code;
}

const char *oneid_error_text(void)
{
    return last_error.msg;
}

static bool is_inherited(const struct oneid_client *c)
{
    return transport_is_inherited(c->driver.calls.transport);
}

/* Takes the lock and returns NULL, or returns the text of the misuse. */
static const char *enter(struct oneid_client *c)
{
    if (!c)
        return "the client is NULL";
    if (is_logging)
        return "a log callback must not use a client";
    if (is_inherited(c))
        return "the client was opened before a fork; open another one in this process";
    driver_lock(&c->driver);
    return NULL;
}

static bool is_in_callback(const struct oneid_client *c)
{
    return c->driver.is_polling && pthread_equal(c->driver.polling_thread, pthread_self());
}

/* --- starting calls --- */

static struct oneid_call *refusal(enum oneid_code code, const char *text)
{
    struct oneid_call *call = malloc(sizeof *call);
    if (!call)
        return &no_memory;
    *call = (struct oneid_call){.result = result_of_error(code, text)};
    return call;
}

struct oneid_client *oneid_relay(struct oneid_client *c, const struct oneid_relay *relay)
{
    next_relay = relay;
    return c;
}

struct oneid_client *client_expect(struct oneid_client *c, uint64_t expected)
{
    next_expected = expected;
    return c;
}

struct oneid_client *client_route(struct oneid_client *c, uint8_t route)
{
    next_routing = (struct routing){.is_on = true, .route = route};
    return c;
}

void client_stamp(struct oneid_client *c, struct oneid_event *e)
{
    struct event_message m = {.ts = e->ts_ms,
                              .order = e->order,
                              .time = bytes_of(e->time.data, e->time.len),
                              .sent = e->sent_us,
                              .n_fields = e->n_fields};
    if (enter(c))
        return;
    calls_stamp(&c->driver.calls, &m);
    driver_unlock(&c->driver);
    e->ts_ms = m.ts;
    e->order = m.order;
    e->sent_us = m.sent;
}

struct routing client_take_routing(void)
{
    const struct routing routing = next_routing;
    next_routing = (struct routing){0};
    return routing;
}

static void take_relay(struct input *in, struct request *q)
{
    struct oneid_relay relay;
    input_sized(in, "relay", next_relay, SIZE_THROUGH(struct oneid_relay, exposed), &relay,
                sizeof relay);
    next_relay = NULL;
    q->source = bytes_of_str(relay.source);
    q->permissions = bytes_of_str(relay.permissions);
    q->exposed = bytes_of_str(relay.exposed);
    q->valid_from_ms = relay.valid_from_ms;
    q->valid_until_ms = relay.valid_until_ms;
    q->reason = bytes_of_str(relay.reason);
    q->ticket = bytes_of_str(relay.ticket);
}

struct oneid_call *client_refuse_with(struct input *in, enum oneid_code code, const char *text)
{
    next_relay = NULL;
    next_expected = 0;
    builder_close(&in->memory);
    return refusal(code, text);
}

struct oneid_call *client_refuse(struct input *in)
{
    char text[sizeof last_error.msg];
    next_relay = NULL;
    next_expected = 0;
    builder_close(&in->memory);
    if (!in->mistake)
        return &no_memory;
    (void)snprintf(text, sizeof text, "%s: %s", in->argument, in->mistake);
    return refusal(ONEID_ERR_USAGE, text);
}

uint32_t client_deadline_ms(const struct oneid_client *c, uint32_t deadline_ms)
{
    return deadline_ms || !c ? deadline_ms : c->deadline_ms;
}

static struct oneid_call *admit(struct oneid_client *c, const struct step *first,
                                uint32_t deadline_ms)
{
    struct calls *calls = &c->driver.calls;
    if (c->is_closing)
        return refusal(ONEID_ERR_CANCELLED, "the client is being closed");
    if (calls->n == calls->max)
        return refusal(ONEID_ERR_BUSY,
                       "too many calls are in flight; take results first, or raise max_in_flight");
    struct oneid_call *call = calls_start(calls, first, client_deadline_ms(c, deadline_ms));
    if (!call)
        return &no_memory;
    call->is_unclaimed = true;
    c->n_unclaimed++;
    return call;
}

struct oneid_call *client_start_with(struct oneid_client *c, struct input *in,
                                     const struct step *first, void *state, uint32_t deadline_ms)
{
    struct error err;
    struct step relayed;
    if (next_relay || next_expected) {
        relayed = *first;
        first = &relayed;
    }
    if (next_relay)
        take_relay(in, &relayed.request);
    if (next_expected)
        relayed.request.fingerprint = next_expected;
    next_expected = 0;
    if (in->mistake || in->memory.failed)
        return client_refuse(in);
    const char *misuse = request_check(&first->request, &err) == ERR_OK ? enter(c) : err.msg;
    if (misuse) {
        builder_close(&in->memory);
        return refusal(ONEID_ERR_USAGE, misuse);
    }
    struct oneid_call *call = admit(c, first, deadline_ms);
    if (call->table && state) {
        call->state = state;
        call->memory = in->memory;
    } else {
        builder_close(&in->memory);
    }
    driver_unlock(&c->driver);
    return call;
}

struct oneid_call *client_start(struct oneid_client *c, struct input *in, const struct step *first,
                                uint32_t deadline_ms)
{
    return client_start_with(c, in ? in : &(struct input){0}, first, NULL, deadline_ms);
}

/* --- taking results --- */

static struct oneid_result *result_of_refusal(struct oneid_call *call)
{
    if (!call)
        return result_of_error(ONEID_ERR_USAGE, "the call is NULL");
    if (call == &no_memory)
        return result_out_of_memory();
    struct oneid_result *r = call->result;
    free(call);
    return r;
}

/* Returns the call's driver, locked; or NULL and the error. A second claim is noticed until another
 * call reuses the place. */
static struct driver *claim(struct oneid_call *call, struct oneid_result **error)
{
    if (!call || !call->table) {
        *error = result_of_refusal(call);
        return NULL;
    }
    struct oneid_client *c = (struct oneid_client *)call->table;
    const char *misuse = enter(c);
    if (!misuse && !call->is_unclaimed) {
        driver_unlock(&c->driver);
        misuse = "the call was already passed to oneid_wait or oneid_then";
    }
    if (misuse) {
        *error = result_of_error(ONEID_ERR_USAGE, misuse);
        return NULL;
    }
    call->is_unclaimed = false;
    c->n_unclaimed--;
    return &c->driver;
}

struct oneid_result *oneid_wait(struct oneid_call *call)
{
    struct oneid_result *error = NULL;
    struct driver *driver = claim(call, &error);
    return driver ? driver_wait(driver, call) : error;
}

enum oneid_code oneid_then(struct oneid_call *call, oneid_cb cb, void *ctx)
{
    struct oneid_result *error = NULL;
    struct driver *driver = claim(call, &error);
    if (!driver) {
        enum oneid_code code = fail(oneid_result_code(error), oneid_result_text(error));
        oneid_result_free(error);
        return code;
    }
    driver_then(driver, call, cb, ctx);
    driver_unlock(driver);
    return ONEID_OK;
}

int oneid_poll(struct oneid_client *c, int timeout_ms)
{
    return oneid_poll_us(c, (int64_t)timeout_ms * 1000);
}

int oneid_poll_us(struct oneid_client *c, int64_t timeout_us)
{
    const char *misuse = enter(c);
    if (!misuse && c->driver.is_polling) {
        misuse = is_in_callback(c) ? "a callback must not call oneid_poll"
                                   : "another thread is in oneid_poll; only one may poll at a time";
        driver_unlock(&c->driver);
    }
    return misuse ? -(int)fail(ONEID_ERR_USAGE, misuse) : driver_poll(&c->driver, timeout_us);
}

int oneid_fd(struct oneid_client *c)
{
    const char *misuse = enter(c);
    if (misuse)
        return -(int)fail(ONEID_ERR_USAGE, misuse);
    int fd = driver_loop_fd(&c->driver);
    if (fd < 0)
        (void)error_set_sys(&last_error, ERR_IO, errno, "cannot create the client's descriptor");
    driver_unlock(&c->driver);
    return fd < 0 ? -ONEID_ERR_INTERNAL : fd;
}

int oneid_next_timeout_ms(struct oneid_client *c)
{
    if (enter(c) != NULL)
        return 0; /* the loop must not sleep: its poll reports the misuse */
    int timeout_ms = driver_loop_timeout_ms(&c->driver);
    driver_unlock(&c->driver);
    return timeout_ms;
}

size_t oneid_in_flight(struct oneid_client *c)
{
    if (enter(c) != NULL)
        return 0;
    size_t n = c->driver.calls.n;
    driver_unlock(&c->driver);
    return n;
}

/* --- cancelling and waking --- */

uint64_t oneid_call_number(const struct oneid_call *call)
{
    return call ? call->number : 0;
}

bool oneid_cancel(struct oneid_client *c, uint64_t call_number)
{
    if (enter(c) != NULL)
        return false;
    bool was_open = calls_cancel(&c->driver.calls, call_number, call_number);
    driver_unlock(&c->driver);
    return was_open;
}

void oneid_interrupt(struct oneid_client *c)
{
    if (c && !is_inherited(c))
        driver_interrupt(&c->driver);
}

void oneid_wake(struct oneid_client *c)
{
    if (c && !is_inherited(c))
        driver_wake(&c->driver);
}

/* --- opening and closing --- */

static void on_log(void *client, enum oneid_log_level level, const char *line)
{
    const struct oneid_client *c = client;
    is_logging = true;
    c->log(c->log_ctx, level, line);
    is_logging = false;
}

static void destroy(struct oneid_client *c)
{
    driver_close(&c->driver);
    free(c);
}

static enum error_code create(struct oneid_options o, struct oneid_client **out, struct error *err)
{
    struct oneid_client *c = calloc(1, sizeof *c);
    if (!c)
        return error_set(err, ERR_NOMEM, "out of memory");
    c->deadline_ms = o.deadline_ms;
    c->log = o.log;
    c->log_ctx = o.log_ctx;
    o.log = o.log ? on_log : NULL;
    o.log_ctx = c;
    enum error_code rc = driver_init(&c->driver, &o, err);
    if (rc == ERR_OK)
        *out = c;
    else
        destroy(c);
    return rc;
}

enum oneid_code oneid_open(const struct oneid_options *options, struct oneid_client **out)
{
    struct oneid_options o;
    struct error err = {0};
    if (!out)
        return fail(ONEID_ERR_USAGE, "out: the pointer is NULL");
    *out = NULL;
    enum error_code rc = options_read(options, &o, &err);
    if (rc == ERR_OK)
        rc = create(o, out, &err);
    if (rc == ERR_OK)
        return ONEID_OK;
    if (rc == ERR_USAGE || rc == ERR_INVALID)
        return fail(ONEID_ERR_USAGE, err.msg);
    return fail(rc == ERR_NOMEM ? ONEID_ERR_NOMEM : ONEID_ERR_INTERNAL, err.msg);
}

static const char *obstacle_to_close(const struct oneid_client *c)
{
    if (is_in_callback(c))
        return "a callback must not call oneid_close";
    if (driver_is_busy(&c->driver))
        return "another thread waits or polls; call oneid_interrupt and join it first";
    return c->n_unclaimed ? "a call has not been passed to oneid_wait or oneid_then" : NULL;
}

/* The parent's other threads do not exist here. If one held the lock, its half-made changes make
 * freeing unsafe, and the memory stays. */
static enum oneid_code close_inherited(struct oneid_client *c)
{
    if (is_in_callback(c))
        return fail(ONEID_ERR_USAGE, "a callback must not call oneid_close");
    if (driver_is_intact(&c->driver))
        destroy(c);
    return ONEID_OK;
}

enum oneid_code oneid_close(struct oneid_client *c)
{
    if (!c)
        return ONEID_OK;
    if (is_inherited(c))
        return close_inherited(c);
    const char *misuse = enter(c);
    if (misuse)
        return fail(ONEID_ERR_USAGE, misuse);
    misuse = obstacle_to_close(c);
    if (misuse) {
        driver_unlock(&c->driver);
        return fail(ONEID_ERR_USAGE, misuse);
    }
    c->is_closing = true;
    driver_drain(&c->driver);
    destroy(c);
    return ONEID_OK;
}
