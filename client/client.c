#include "client.h"

#include "crew.h"
#include "options.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

struct oneid_client {
    struct crew crew; /* first: a call's table is also its client */
    uint32_t deadline_ms;
    oneid_log_cb log;
    void *log_ctx;
    size_t n_unclaimed; /* calls; this and the next field need the lock */
    bool is_closing;
};

static _Thread_local struct error last_error;
static _Thread_local bool is_logging; /* then this thread holds a client's lock */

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
    return courier_is_inherited(c->crew.calls.courier);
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
    crew_lock(&c->crew);
    return NULL;
}

static bool is_in_callback(const struct oneid_client *c)
{
    return c->crew.is_polling && pthread_equal(c->crew.polling_thread, pthread_self());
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

struct oneid_call *client_refuse(struct input *in)
{
    char text[sizeof last_error.msg];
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
    struct calls *calls = &c->crew.calls;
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
    crew_unlock(&c->crew);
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

/* Returns the call's crew, locked; or NULL and the error. A second claim is noticed until another
 * call reuses the place. */
static struct crew *claim(struct oneid_call *call, struct oneid_result **error)
{
    if (!call || !call->table) {
        *error = result_of_refusal(call);
        return NULL;
    }
    struct oneid_client *c = (struct oneid_client *)call->table;
    const char *misuse = enter(c);
    if (!misuse && !call->is_unclaimed) {
        crew_unlock(&c->crew);
        misuse = "the call was already passed to oneid_wait or oneid_then";
    }
    if (misuse) {
        *error = result_of_error(ONEID_ERR_USAGE, misuse);
        return NULL;
    }
    call->is_unclaimed = false;
    c->n_unclaimed--;
    return &c->crew;
}

struct oneid_result *oneid_wait(struct oneid_call *call)
{
    struct oneid_result *error = NULL;
    struct crew *crew = claim(call, &error);
    return crew ? crew_wait(crew, call) : error;
}

enum oneid_code oneid_then(struct oneid_call *call, oneid_cb cb, void *ctx)
{
    struct oneid_result *error = NULL;
    struct crew *crew = claim(call, &error);
    if (!crew) {
        enum oneid_code code = fail(oneid_result_code(error), oneid_result_text(error));
        oneid_result_free(error);
        return code;
    }
    crew_then(crew, call, cb, ctx);
    crew_unlock(crew);
    return ONEID_OK;
}

int oneid_poll(struct oneid_client *c, int timeout_ms)
{
    return oneid_poll_us(c, (int64_t)timeout_ms * 1000);
}

int oneid_poll_us(struct oneid_client *c, int64_t timeout_us)
{
    const char *misuse = enter(c);
    if (!misuse && c->crew.is_polling) {
        misuse = is_in_callback(c) ? "a callback must not call oneid_poll"
                                   : "another thread is in oneid_poll; only one may poll at a time";
        crew_unlock(&c->crew);
    }
    return misuse ? -(int)fail(ONEID_ERR_USAGE, misuse) : crew_poll(&c->crew, timeout_us);
}

int oneid_fd(struct oneid_client *c)
{
    const char *misuse = enter(c);
    if (misuse)
        return -(int)fail(ONEID_ERR_USAGE, misuse);
    int fd = crew_loop_fd(&c->crew);
    if (fd < 0)
        (void)error_set_sys(&last_error, ERR_IO, errno, "cannot create the client's descriptor");
    crew_unlock(&c->crew);
    return fd < 0 ? -ONEID_ERR_INTERNAL : fd;
}

int oneid_next_timeout_ms(struct oneid_client *c)
{
    if (enter(c) != NULL)
        return 0; /* the loop must not sleep: its poll reports the misuse */
    int timeout_ms = crew_loop_timeout_ms(&c->crew);
    crew_unlock(&c->crew);
    return timeout_ms;
}

size_t oneid_in_flight(struct oneid_client *c)
{
    if (enter(c) != NULL)
        return 0;
    size_t n = c->crew.calls.n;
    crew_unlock(&c->crew);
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
    bool was_open = calls_cancel(&c->crew.calls, call_number, call_number);
    crew_unlock(&c->crew);
    return was_open;
}

void oneid_interrupt(struct oneid_client *c)
{
    if (c && !is_inherited(c))
        crew_interrupt(&c->crew);
}

void oneid_wake(struct oneid_client *c)
{
    if (c && !is_inherited(c))
        crew_wake(&c->crew);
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
    crew_close(&c->crew);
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
    enum error_code rc = crew_init(&c->crew, &o, err);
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
    if (crew_is_busy(&c->crew))
        return "another thread waits or polls; call oneid_interrupt and join it first";
    return c->n_unclaimed ? "a call has not been passed to oneid_wait or oneid_then" : NULL;
}

/* The parent's other threads do not exist here. If one held the lock, its half-made changes make
 * freeing unsafe, and the memory stays. */
static enum oneid_code close_inherited(struct oneid_client *c)
{
    if (is_in_callback(c))
        return fail(ONEID_ERR_USAGE, "a callback must not call oneid_close");
    if (crew_is_intact(&c->crew))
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
        crew_unlock(&c->crew);
        return fail(ONEID_ERR_USAGE, misuse);
    }
    c->is_closing = true;
    crew_drain(&c->crew);
    destroy(c);
    return ONEID_OK;
}
