#include "call.h"

#include <proto/facts.h>

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

enum { CLOCK_STEP_MS = 10000, SCRATCH_MAX = 512 << 20 };

/* --- steps --- */

/* Each stamp is later than the last, also within a ms. Only a clock that was set back by more than
 * CLOCK_STEP_MS is followed. The stamps cannot show that: a fast sender runs ahead of the clock. */
static int64_t next_stamp(struct stamps *s, int64_t now, int64_t units_a_ms)
{
    bool was_set_back = s->peak - now > CLOCK_STEP_MS * units_a_ms;
    if (was_set_back || now > s->peak)
        s->peak = now;
    s->last = was_set_back || now > s->last ? now : s->last + 1;
    return s->last;
}

static bool lacks_time(const struct event_message *e)
{
    return e->ts == 0 && e->time.len == 0;
}

/* Only an event with fields can be a version of a record. */
static bool lacks_sent(const struct event_message *e)
{
    return e->sent == 0 && e->n_fields > 0;
}

void calls_stamp(struct calls *t, struct event_message *e)
{
    usec_t now = clock_wall_us();
    if (lacks_sent(e))
        e->sent = next_stamp(&t->sendings, now, 1000);
    if (lacks_time(e)) {
        int64_t moment = next_stamp(&t->times, now / 1000 * MOMENTS_A_MS, MOMENTS_A_MS);
        e->ts = moment / MOMENTS_A_MS;
        e->order = 1 + (uint32_t)(moment % MOMENTS_A_MS);
    }
}

/* Completes the request with the parts that must be the same in all attempts. False: no memory. */
static bool take_step(struct oneid_call *call, const struct step *s, msec_t now)
{
    struct calls *t = call->table;
    struct request r = s->request;
    struct event_message stamped;
    if (r.event && (lacks_time(r.event) || lacks_sent(r.event))) {
        stamped = *r.event;
        calls_stamp(t, &stamped);
        r.event = &stamped;
    }
    if (call->relayed.len > 0) {
        struct reader relayed = reader_of(buf_bytes(&call->relayed));
        r.source = reader_bytes(&relayed);
        r.permissions = reader_bytes(&relayed);
        r.reason = reader_bytes(&relayed);
        r.ticket = reader_bytes(&relayed);
    }
    if (r.type == REQUEST_LINK)
        r.fingerprint = rng_u64(&t->rng);
    if (r.type == REQUEST_IMPORT_BEGIN) /* two containers may have the same seed */
        r.fingerprint = (rng_u64(&t->rng) ^ (uint64_t)clock_wall_us() << 1) | 1;
    r.stale_ok |= t->stale_ok && !s->needs_leader && request_may_be_stale(r.type);
    if (t->gateway && (r.type == REQUEST_NODES || r.type == REQUEST_PING)) {
        r.gateway = t->gateway;
        r.release = bytes_of_str(oneid_version());
    }
    struct exchange *x = transport_start(t->transport, &r, s->routing, s->delay_ms,
                                         call->deadline_ms - s->reserve_ms, now);
    if (!x)
        return false;
    x->owner = call;
    x->tag = s->tag;
    LIST_INSERT_HEAD(&call->exchanges, x, of_owner);
    call->type = s->type;
    call->then = s->then;
    return true;
}

struct oneid_result *call_continue(struct oneid_call *call, struct step next)
{
    msec_t now = clock_mono_ms();
    if (now >= call->deadline_ms)
        return result_of_error(ONEID_ERR_TIMEOUT,
                               "the deadline passed between two requests of the call");
    /* The arguments were checked at the start, so the fault is in an answer. */
    if (request_check(&next.request, NULL) != ERR_OK)
        return result_of_error(ONEID_ERR_INTERNAL, "the router's answer is incomplete");
    return take_step(call, &next, now) ? NULL : result_out_of_memory();
}

struct oneid_result *call_take_kept(struct oneid_call *call)
{
    struct oneid_result *r = call->kept;
    call->kept = NULL;
    return r;
}

static void drop_step(struct oneid_call *call, struct exchange *x)
{
    LIST_REMOVE(x, of_owner);
    transport_end(call->table->transport, x);
}

/* --- ending --- */

static bool is_open(const struct oneid_call *call)
{
    return !LIST_EMPTY(&call->exchanges);
}

static void drop_work(struct oneid_call *call)
{
    while (is_open(call))
        drop_step(call, LIST_FIRST(&call->exchanges));
    buf_free(&call->relayed);
    if (!call->state && !call->kept)
        return;
    oneid_result_free(call_take_kept(call));
    builder_close(&call->memory);
    call->state = NULL;
}

static void end(struct oneid_call *call, struct oneid_result *result)
{
    drop_work(call);
    call->result = result;
    call->table->on_end(call);
}

static struct oneid_result *read_answer(const struct exchange *x, const struct response *answer)
{
    const struct oneid_call *call = x->owner;
    return result_of_answer(call->type, answer, buf_bytes(&x->item), &call->table->scratch);
}

static void on_answer(struct exchange *x, const struct response *answer)
{
    struct oneid_call *call = x->owner;
    struct oneid_result *r = read_answer(x, answer);
    if (x->routing.was_resent && r->code == ONEID_OK) {
        r->was_resent = true;
        r->has_lost_copy |= x->routing.has_lost_copy || x->routing.n_open > 0;
    }
    call->tag = x->tag;
    drop_step(call, x);
    if (call->then)
        r = call->then(call, r);
    assert(r || is_open(call));
    if (r)
        end(call, r);
}

static void end_cancelled(struct oneid_call *call, const char *text)
{
    struct response answer = {.code = ERR_CANCELLED, .text = bytes_of_str(text)};
    const struct exchange *x = LIST_FIRST(&call->exchanges);
    if (x)
        end(call, read_answer(x, &answer));
}

bool calls_cancel(struct calls *t, uint64_t first, uint64_t last)
{
    bool has_found = false;
    for (size_t i = 0; i < t->touched; i++) {
        struct oneid_call *call = &t->places[i];
        if (call->number < first || call->number > last || !is_open(call))
            continue;
        for (struct exchange *x = LIST_FIRST(&call->exchanges); x; x = LIST_NEXT(x, of_owner))
            transport_recall(t->transport, x);
        end_cancelled(call, "the call was cancelled");
        has_found = true;
    }
    if (has_found)
        transport_flush(t->transport, clock_mono_ms());
    return has_found;
}

void calls_abandon(struct calls *t)
{
    for (size_t i = 0; i < t->touched; i++)
        end_cancelled(&t->places[i], "the client was closed");
}

/* --- the table --- */

struct oneid_call *calls_start(struct calls *t, const struct step *first, uint32_t deadline_ms)
{
    assert(t->n < t->max);
    struct oneid_call *call = STAILQ_FIRST(&t->free_places);
    if (call)
        STAILQ_REMOVE_HEAD(&t->free_places, in_queue);
    else
        call = &t->places[t->touched++];
    t->n++;
    msec_t now = clock_mono_ms();
    uint64_t number = t->last_number + 1; /* the lock excludes other writers */
    atomic_store_explicit(&t->last_number, number, memory_order_release);
    *call = (struct oneid_call){.table = t, .number = number, .deadline_ms = now + deadline_ms};
    if (!take_step(call, first, now)) {
        (void)call_release(call);
        return NULL;
    }
    if (first->then && (first->request.source.len > 0 || first->request.permissions.len > 0)) {
        buf_put_bytes(&call->relayed, first->request.source);
        buf_put_bytes(&call->relayed, first->request.permissions);
        buf_put_bytes(&call->relayed, first->request.reason);
        buf_put_bytes(&call->relayed, first->request.ticket);
    }
    return call;
}

struct oneid_result *call_release(struct oneid_call *call)
{
    struct oneid_result *r = call->result;
    call->result = NULL;
    call->number = 0;
    STAILQ_INSERT_HEAD(&call->table->free_places, call, in_queue);
    call->table->n--;
    return r;
}

enum error_code calls_init(struct calls *t, const struct oneid_options *o, call_end_cb on_end,
                           struct error *err)
{
    t->max = o->max_in_flight;
    t->stale_ok = o->stale_ok;
    t->gateway = (uint16_t)o->gateway;
    t->on_end = on_end;
    t->rng = rng_of_seed((uint64_t)clock_mono_us() ^ (uint64_t)getpid() << 32);
    STAILQ_INIT(&t->free_places);
    arena_init(&t->scratch, SCRATCH_MAX);
    t->places = malloc(t->max * sizeof *t->places);
    if (!t->places)
        return error_set(err, ERR_NOMEM, "out of memory");
    return transport_open(o, on_answer, &t->transport, err);
}

void calls_close(struct calls *t)
{
    for (size_t i = 0; i < t->touched; i++) {
        drop_work(&t->places[i]);
        oneid_result_free(t->places[i].result);
    }
    transport_close(t->transport);
    arena_close(&t->scratch);
    free(t->places);
}
