#include "transport_internal.h"

#include <proto/lost_copy.h>
#include <proto/envelope.h>
#include <proto/patience.h>
#include <base/order.h>

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    BATCH_BYTES_LEAST = 512, /* fits into the smallest message_kb of a key */
    BATCH_ITEMS = 1024,
    TURN_ANSWERS = 8192,
    TURN_BYTES = 8 << 20,
    FRAME_COST = 512,    /* bytes that each frame counts beyond its own */
    HEAD_START_MS = 100, /* for the active router to connect, while another one is ready */
    MARGIN_MS = 50,      /* at most: for the way of a router's last answer */
    FULL_QUEUE_MS = 10,  /* until a queue that was full is tried again */
    REST_MS = 20,        /* after the first retryable answer; then longer */
    REST_DOUBLINGS = 5,
    PATIENCE_DOUBLINGS_MS = 60000,
    FAR = 8,  /* answers between the prefetch of an exchange and its use */
    NEAR = 4, /* the same for its owner */
    LOG_LINE_MAX = 384,
    STALE_MS = 10000 /* a connection that is silent this long is reopened */
};

static void report(const struct transport *c, enum oneid_log_level level, const char *event,
                   const struct router_link *r)
{
    char line[LOG_LINE_MAX];
    if (!c->log)
        return;
    (void)snprintf(line, sizeof line, "%s router=%s", event, r->endpoint);
    c->log(c->log_ctx, level, line);
}

static void wake_at(struct transport *c, msec_t at)
{
    if (at < c->wake_ms)
        c->wake_ms = at;
}

static msec_t wake_of(const struct exchange *x)
{
    return x->retry_ms < x->deadline_ms ? x->retry_ms : x->deadline_ms;
}

/* The router gets a little less than the remaining time, so that its answer arrives in time. */
static uint32_t time_left(const struct exchange *x, msec_t now)
{
    msec_t left = x->deadline_ms - now;
    msec_t margin = left / 10 < MARGIN_MS ? left / 10 : MARGIN_MS;
    return left - margin > 1 ? (uint32_t)(left - margin) : 1;
}

/* --- choosing a router --- */

/* Prefers a connected router. */
static size_t next_router(const struct transport *c, size_t router)
{
    assert(router < c->n_routers);
    const size_t first = (router + 1) % c->n_routers;
    size_t next = first;
    do {
        if (c->routers[next].is_up)
            return next;
        next = (next + 1) % c->n_routers;
    } while (next != first);
    return first;
}

/* New requests go elsewhere from now on. */
static void leave_router(struct transport *c, size_t router)
{
    if (c->active != router)
        return;
    c->active = next_router(c, router);
    if (c->active != router)
        report(c, ONEID_LOG_WARNING, "failover", &c->routers[c->active]);
}

static bool has_met_silence(const struct transport *c, const struct exchange *x)
{
    const struct router_link *r = &c->routers[x->router];
    return x->state == EXCHANGE_SENT && (r->heard_ms < x->sent_ms || !r->is_up);
}

/* Only a read with nothing else in flight goes to a nearer router, and only its first attempt. So
 * no request overtakes another, and batches stay whole. */
static void steer(struct transport *c, msec_t now)
{
    struct exchange *x = c->routers[c->active].queue.first;
    if (!x || c->flight.n > 1 || x->n_attempts > 0)
        return;
    size_t to = steering_choose(&c->steering, x->slot, c->active, now);
    bool owes_answer = c->routers[to].waiting_ms >= c->routers[to].up_ms;
    if (to == c->active || owes_answer)
        return;
    send_queue_remove(&c->routers[c->active].queue, x);
    send_queue_push(&c->routers[to].queue, x);
    x->router = to;
    x->is_steered = true;
}

static size_t router_of_route(const struct transport *c, size_t route, msec_t now)
{
    if (route == 0 || route >= c->n_routers)
        return c->active;
    const struct router_link *r = &c->routers[route];
    bool is_silent = r->waiting_ms >= r->up_ms && now - r->waiting_ms >= c->retry_ms;
    bool is_shunned = now < c->steering.routers[route].shunned_until;
    return r->is_up && !is_silent && !is_shunned ? route : c->active;
}

static void stop_steering(struct transport *c, struct exchange *x, msec_t now)
{
    if (x->is_steered)
        steering_shun(&c->steering, x->router, now);
    x->is_steered = false;
}

/* --- ending --- */

void transport_end(struct transport *c, struct exchange *x)
{
    if (x->state == EXCHANGE_QUEUED)
        send_queue_remove(&c->routers[x->router].queue, x);
    flight_end(&c->flight, x);
}

static void end_with_error(struct transport *c, struct exchange *x, enum error_code code,
                           const char *text)
{
    struct response r = {.code = code, .text = bytes_of_str(text)};
    c->on_answer(x, &r);
}

static bool was_heard_since(const struct transport *c, msec_t start_ms)
{
    for (size_t i = 0; i < c->n_routers; i++) {
        if (c->routers[i].heard_ms && c->routers[i].heard_ms >= start_ms)
            return true;
    }
    return false;
}

/* BUSY would tell the caller that nothing has happened, but it speaks only for one copy. */
static enum error_code last_code(const struct exchange *x, enum error_code code)
{
    return code == ERR_BUSY && x->is_point && x->is_in_doubt ? ERR_TIMEOUT : code;
}

/* Reports the last retryable answer, or else the silence. */
static void end_late(struct transport *c, struct exchange *x)
{
    char text[sizeof((struct error *)0)->msg];
    if (has_met_silence(c, x)) /* the deadline may be shorter than retry_ms */
        leave_router(c, x->router);
    if (x->why) {
        struct error why = *x->why;
        end_with_error(c, x, last_code(x, why.code), why.msg);
        return;
    }
    bool heard = was_heard_since(c, x->start_ms);
    const struct link *link = c->routers[x->router].link;
    enum link_trouble trouble = heard ? LINK_NO_TROUBLE : link_trouble(link);
    if (trouble != LINK_NO_TROUBLE) {
        (void)snprintf(
            text, sizeof text, "%s %s", c->routers[x->router].endpoint,
            trouble == LINK_KEY_REFUSED
                ? "does not allow this client's key"
                : "has another key than expected, speaks plain text, or does not accept our key "
                  "or address (client_network)");
        end_with_error(c, x, ERR_DENIED, text);
        return;
    }
    (void)snprintf(text, sizeof text,
                   c->n_routers > 1 ? CODED(routers_timed_out,
                                            "no answer from %s or another router within %lld ms")
                                    : CODED(router_timed_out, "no answer from %s within %lld ms"),
                   c->routers[x->router].endpoint, (long long)x->time_ms);
    end_with_error(c, x, heard ? ERR_TIMEOUT : ERR_UNAVAILABLE, text);
}

/* Best effort: a router that does not get it works until the deadline. */
static void send_cancel(struct transport *c, const struct exchange *x, const struct attempt *a)
{
    struct router_link *r = &c->routers[x->router];
    struct buf out = {0};
    size_t head = envelope_begin(&out);
    buf_put_u32(&out, a->item);
    struct envelope e = {.type = MESSAGE_CANCEL, .request_id = a->sent->request_id, .items = 1};
    envelope_finish(&out, head, &e);
    (void)link_send_bytes(r->link, buf_bytes(&out));
    buf_free(&out);
}

void transport_recall(struct transport *c, const struct exchange *x)
{
    for (size_t i = 0; i < x->n_attempts; i++)
        send_cancel(c, x, &x->attempts[i]);
}

/* --- sending --- */

static void close_copy(struct exchange *x)
{
    if (x->routing.n_open > 0)
        x->routing.n_open--;
}

/* Makes the requests that were sent to this router due again. */
static void ask_again(struct transport *c, const struct router_link *r, bool was_up, msec_t now)
{
    for (struct exchange *x = c->flight.pool; x; x = x->next_in_pool) {
        if (x->state != EXCHANGE_SENT || &c->routers[x->router] != r)
            continue;
        x->routing.has_lost_copy |= was_up;
        x->is_cut_off = true;
        close_copy(x);
        if (x->retry_ms > now)
            x->retry_ms = now;
    }
    c->cut_ms = now;
    wake_at(c, now);
}

/* Drops the connection with its unsent messages. Open requests are sent again. */
static void make_anew(struct transport *c, struct router_link *r, msec_t now)
{
    link_reset(r->link);
    ask_again(c, r, r->is_up, now);
    r->is_up = false;
    r->waiting_ms = 0;
}

static size_t gather_batch(const struct router_link *r, size_t most_bytes,
                           struct exchange **exchanges, size_t *bytes)
{
    size_t n = 0;
    *bytes = 0;
    for (struct exchange *x = r->queue.first; x && n < BATCH_ITEMS; x = x->next) {
        if (n > 0 && *bytes + x->item.len > most_bytes)
            break;
        *bytes += x->item.len;
        exchanges[n++] = x;
    }
    return n;
}

static bool send_batch(struct router_link *r, struct exchange *const *exchanges, size_t n,
                       size_t bytes, uint64_t request_id)
{
    struct buf out = {0};
    (void)buf_reserve(&out, ENVELOPE_SIZE + bytes);
    size_t head = envelope_begin(&out);
    for (size_t i = 0; i < n; i++)
        buf_put(&out, exchanges[i]->item.data, exchanges[i]->item.len);
    struct envelope e = {.type = MESSAGE_CLIENT_REQUEST,
                         .epoch = (uint64_t)clock_wall_ms(),
                         .request_id = request_id,
                         .items = (uint32_t)n};
    envelope_finish(&out, head, &e);
    bool ok = link_send_bytes(r->link, buf_bytes(&out));
    buf_free(&out);
    return ok;
}

/* False: nothing is left to send, or nothing can be sent now. */
static bool flush_batch(struct transport *c, struct router_link *r, msec_t now)
{
    struct exchange *exchanges[BATCH_ITEMS];
    size_t bytes;
    size_t n = gather_batch(r, c->batch_bytes, exchanges, &bytes);
    if (n == 0)
        return false;
    if (r->waiting_ms && now - r->waiting_ms >= STALE_MS)
        make_anew(c, r, now);
    uint64_t request_id = flight_send(&c->flight, exchanges, n);
    if (request_id == 0 || !send_batch(r, exchanges, n, bytes, request_id)) {
        flight_unsend(&c->flight, request_id);
        wake_at(c, now + FULL_QUEUE_MS);
        return false;
    }
    if (!r->waiting_ms)
        r->waiting_ms = now;
    for (size_t i = 0; i < n; i++) {
        send_queue_remove(&r->queue, exchanges[i]);
        exchanges[i]->state = EXCHANGE_SENT;
        exchanges[i]->sent_ms = now;
        exchanges[i]->is_cut_off = false;
        exchanges[i]->routing.n_open++;
        exchanges[i]->retry_ms = now + exchanges[i]->patience_ms;
        wake_at(c, wake_of(exchanges[i]));
    }
    return true;
}

/* Ended requests must not reach a router that comes back, perhaps hours later. */
static void drop_obsolete(struct transport *c, msec_t now)
{
    for (size_t i = 0; i < c->n_routers && c->flight.n == 0; i++) {
        if (!c->routers[i].is_up && c->routers[i].waiting_ms)
            make_anew(c, &c->routers[i], now);
    }
}

/* Moves the requests of an active router that does not connect to one that has. */
static void pass_over_unconnected(struct transport *c, msec_t now)
{
    struct router_link *r = &c->routers[c->active];
    if (r->is_up || !r->waiting_ms)
        return;
    const struct router_link *other = &c->routers[next_router(c, c->active)];
    if (!other->is_up)
        return;
    msec_t due = (r->waiting_ms > other->up_ms ? r->waiting_ms : other->up_ms) + HEAD_START_MS;
    if (now < due) {
        wake_at(c, due);
        return;
    }
    leave_router(c, c->active);
    make_anew(c, r, now);
}

void transport_flush(struct transport *c, msec_t now)
{
    drop_obsolete(c, now);
    steer(c, now);
    for (size_t i = 0; i < c->n_routers; i++) {
        while (flush_batch(c, &c->routers[i], now))
            ;
        link_flush(c->routers[i].link);
    }
    pass_over_unconnected(c, now);
    long left_ms = endpoint_next_timeout_ms(c->waits, c->n_routers);
    c->links_ms = left_ms < 0 ? NEVER_MS : now + left_ms;
}

static void enqueue_at(struct transport *c, struct exchange *x, size_t router)
{
    x->state = EXCHANGE_QUEUED;
    x->router = router;
    x->retry_ms = x->deadline_ms;
    send_queue_push(&c->routers[router].queue, x);
    wake_at(c, x->deadline_ms);
}

struct exchange *transport_start(struct transport *c, struct request *r, struct routing routing,
                                 uint32_t delay_ms, msec_t deadline_ms, msec_t now)
{
    struct exchange *x = flight_take(&c->flight);
    if (!x)
        return NULL;
    x->slot = steering_slot(&c->steering, r);
    x->routing = routing;
    x->start_ms = now;
    x->deadline_ms = deadline_ms;
    x->time_ms = deadline_ms - now;
    x->is_point = request_is(r->type, REQUEST_IS_POINT);
    x->patience_ms = (msec_t)c->retry_ms + r->wait_ms;
    r->deadline_ms = time_left(x, now + delay_ms);
    r->patient = routing.is_on;
    request_encode(r, &x->item);
    if (delay_ms > 0) {
        x->state = EXCHANGE_DELAYED;
        x->retry_ms = now + delay_ms;
        wake_at(c, wake_of(x));
        return x;
    }
    enqueue_at(c, x, router_of_route(c, routing.route, now));
    if (c->routers[x->router].queue.bytes >= BATCH_BYTES)
        transport_flush(c, now);
    return x;
}

/* --- sending again --- */

/* Tells the router the remaining time. */
static void renew_deadline(struct transport *c, struct exchange *x, msec_t now)
{
    struct request *r = NULL;
    size_t n = 0;
    arena_reset(&c->message);
    if (request_decode(buf_bytes(&x->item), 1, &c->message, &r, &n, NULL) != ERR_OK)
        return; /* out of memory: the old value will do, since the client enforces the deadline */
    assert(n == 1);
    struct buf item = {0};
    r->deadline_ms = time_left(x, now);
    request_encode(r, &item);
    buf_free(&x->item);
    x->item = item;
}

/* The time of a row begins anew with each late answer. */
static void renew_patience(const struct transport *c, struct exchange *x)
{
    if (x->routing.is_on)
        x->deadline_ms = max_i64(x->deadline_ms, c->late_ms + x->time_ms);
}

/* If all routers are silent about a row that they have, the shards are the cause. */
static bool is_at_all_routers(const struct transport *c, const struct exchange *x)
{
    return c->n_routers == 1 || (x->routing.n_open >= c->n_routers && x->start_ms > c->cut_ms);
}

/* Copies would double the load of a cluster that is only slow. Late answers show that it is. A row
 * also waits for half of its time while its router answers others. Only another router, or another
 * connection, helps against silence. */
static msec_t copy_due_ms(const struct transport *c, const struct exchange *x, msec_t now)
{
    const struct router_link *r = &c->routers[x->router];
    const msec_t silent_ms = r->heard_ms + c->retry_ms;
    if (x->state != EXCHANGE_SENT || x->is_cut_off || !r->is_up)
        return 0;
    if (!x->routing.is_on)
        return r->late_ms > 0 ? r->late_ms + c->retry_ms : 0;
    if (now >= silent_ms && is_at_all_routers(c, x))
        return max_i64(r->heard_ms, x->sent_ms) + STALE_MS;
    return min_i64(silent_ms, max_i64(r->late_ms, x->sent_ms) + x->time_ms / 2);
}

static void send_again(struct transport *c, struct exchange *x, msec_t now)
{
    x->retry_ms = copy_due_ms(c, x, now);
    if (x->retry_ms > now)
        return;
    x->routing.was_resent = x->routing.is_on;
    x->is_in_doubt |= x->state == EXCHANGE_SENT;
    if (x->routing.route > 0 && (x->state == EXCHANGE_SENT || !x->why || x->why->code != ERR_BUSY))
        steering_shun(&c->steering, x->router, now);
    stop_steering(c, x, now);
    if (has_met_silence(c, x))
        leave_router(c, x->router);
    else if (x->state == EXCHANGE_SENT && x->patience_ms < PATIENCE_DOUBLINGS_MS)
        x->patience_ms *= 2; /* the router is alive, and the work is just slow */
    size_t to = c->active != x->router ? c->active : next_router(c, x->router);
    renew_deadline(c, x, now);
    enqueue_at(c, x, to);
}

/* --- answers --- */

static void note_why(struct exchange *x, const struct response *r)
{
    if (!x->why)
        x->why = malloc(sizeof *x->why);
    if (!x->why)
        return;
    *x->why = (struct error){.code = r->code};
    size_t n = r->text.len < sizeof x->why->msg - 1 ? r->text.len : sizeof x->why->msg - 1;
    if (n)
        memcpy(x->why->msg, r->text.data, n);
}

static void rest(struct transport *c, struct exchange *x, const struct response *r, msec_t now)
{
    unsigned doublings = x->rests < REST_DOUBLINGS ? x->rests : REST_DOUBLINGS;
    uint64_t base = (uint64_t)REST_MS << doublings;
    msec_t until = now + (msec_t)(base / 2 + rng_below(&c->rng, base));
    renew_patience(c, x);
    /* The router's time ends just before ours, and its commands may still be queued. */
    if (until >= x->deadline_ms - (r->code == ERR_TIMEOUT ? MARGIN_MS : 0)) {
        struct response last = *r;
        last.code = last_code(x, r->code);
        c->on_answer(x, &last);
        return;
    }
    x->is_in_doubt |= r->code != ERR_BUSY;
    note_why(x, r);
    if (r->code == ERR_SHUTDOWN)
        leave_router(c, x->router);
    x->rests++;
    x->state = EXCHANGE_RESTING;
    x->retry_ms = until;
    wake_at(c, until);
}

/* The nearer router may have an older schema or list of keys, so the active one judges each
 * failure. False: the answer stands. */
static bool ask_active_router(struct transport *c, struct exchange *x, const struct response *r,
                              msec_t now)
{
    if (r->code == ERR_OK || r->code == ERR_NOT_FOUND) {
        steering_note_answer(&c->steering, x->router);
        return false;
    }
    if (x->state != EXCHANGE_SENT)
        return false;
    note_why(x, r);
    if (error_is_retryable(r->code))
        steering_shun(&c->steering, x->router, now);
    x->is_steered = false;
    renew_deadline(c, x, now);
    enqueue_at(c, x, c->active);
    return true;
}

static bool is_about_event(enum error_code code)
{
    return code == ERR_INVALID || code == ERR_ERASED || code == ERR_NOT_FOUND ||
           code == ERR_SHORT || code == ERR_TOO_OLD || code == ERR_NOT_VALID || code == ERR_USED ||
           code == ERR_EXPIRED || code == ERR_OVER_LIMIT;
}

/* A copy that is answered as a duplicate may have lost against another copy. False: the answer
 * stands. */
static bool defer_routed(struct transport *c, struct exchange *x, const struct response *r,
                         msec_t now)
{
    struct router_link *from = &c->routers[x->router];
    close_copy(x);
    if (error_is_retryable(r->code)) {
        x->routing.has_lost_copy |= r->code != ERR_BUSY;
        return x->duplicate.len > 0;
    }
    if (r->code != ERR_OK)
        return x->routing.route > 0 && x->router != c->active &&
               !(from->has_accepted && is_about_event(r->code)) && ask_active_router(c, x, r, now);
    from->has_accepted = true;
    x->routing.has_lost_copy |= (r->doubts & LOST_COPY_BIT) != 0;
    if (!r->duplicate || x->routing.n_open == 0)
        return false;
    if (x->duplicate.len == 0)
        response_encode(r, &x->duplicate);
    /* The only router has just answered, so its other copy is slow and not lost. */
    msec_t wait_ms = c->n_routers == 1 ? x->time_ms / 4 : 0;
    x->retry_ms = now + (wait_ms > c->retry_ms ? wait_ms : c->retry_ms);
    wake_at(c, x->retry_ms);
    return true;
}

static void end_as_duplicate(struct transport *c, struct exchange *x)
{
    struct response *r;
    size_t n;
    arena_reset(&c->message);
    if (response_decode(buf_bytes(&x->duplicate), 1, &c->message, &r, &n, NULL) == ERR_OK)
        c->on_answer(x, r);
    else
        end_with_error(c, x, ERR_NOMEM, "out of memory");
}

static void take_answer(struct transport *c, struct exchange *x, const struct response *r,
                        msec_t now)
{
    c->answers++;
    if (x->routing.is_on && defer_routed(c, x, r, now))
        return;
    if (x->is_steered && ask_active_router(c, x, r, now))
        return;
    if (!error_is_retryable(r->code))
        c->on_answer(x, r);
    else if (x->state == EXCHANGE_SENT)
        rest(c, x, r, now);
    /* else another copy of it is due already */
}

static bool is_late(const struct exchange *x, const struct response *r, msec_t now)
{
    return x->is_point && now - x->sent_ms >= PATIENCE_LATE_MS && !error_is_retryable(r->code);
}

static void take_reply(struct transport *c, size_t router, const struct envelope *e, msec_t now)
{
    struct response *responses;
    size_t n;
    if (response_decode(e->body, e->items, &c->message, &responses, &n, NULL) != ERR_OK)
        return; /* as if it had been lost */
    for (size_t i = 0; i < n && i < FAR; i++)
        flight_expect(&c->flight, e->request_id, responses[i].item);
    for (size_t i = 0; i < n; i++) {
        if (n - i > FAR)
            flight_expect(&c->flight, e->request_id, responses[i + FAR].item);
        if (n - i > NEAR)
            flight_expect_owner(&c->flight, e->request_id, responses[i + NEAR].item);
        struct exchange *x = flight_item(&c->flight, e->request_id, responses[i].item);
        if (x && is_late(x, &responses[i], now))
            c->late_ms = c->routers[router].late_ms = now;
        if (x)
            take_answer(c, x, &responses[i], now);
    }
}

/* The batch was the library's choice, so its requests must not fail for its size. They go again in
 * smaller batches. False: it was a single request, or already small. */
static bool split_batch(struct transport *c, uint64_t request_id, msec_t now)
{
    uint32_t n = flight_items(&c->flight, request_id);
    size_t bytes = 0;
    for (uint32_t i = 0; i < n; i++) {
        const struct exchange *x = flight_item(&c->flight, request_id, i);
        bytes += x ? x->item.len : BATCH_BYTES_LEAST; /* the size of an ended one is unknown */
    }
    if (n < 2 || bytes <= BATCH_BYTES_LEAST)
        return false;
    if (bytes / 2 < c->batch_bytes)
        c->batch_bytes = bytes / 2 > BATCH_BYTES_LEAST ? bytes / 2 : BATCH_BYTES_LEAST;
    for (uint32_t i = 0; i < n; i++) {
        struct exchange *x = flight_item(&c->flight, request_id, i);
        if (x && x->state == EXCHANGE_SENT) {
            close_copy(x);
            renew_deadline(c, x, now);
            enqueue_at(c, x, x->router);
        }
    }
    return true;
}

static void take_error(struct transport *c, const struct envelope *e, msec_t now)
{
    struct error err;
    struct response r = {.code = wire_error_decode(e->body, &err)};
    r.text = bytes_of_str(err.msg);
    if (r.code == ERR_TOO_LARGE && split_batch(c, e->request_id, now))
        return;
    uint32_t n = flight_items(&c->flight, e->request_id);
    for (uint32_t i = 0; i < n; i++) {
        struct exchange *x = flight_item(&c->flight, e->request_id, i);
        if (x)
            take_answer(c, x, &r, now);
    }
}

static void take_frame(struct transport *c, size_t router, const struct frame *f, msec_t now)
{
    struct envelope e;
    struct nearest hint;
    if (envelope_decode(frame_bytes(f), &e, NULL) != ERR_OK)
        return;
    arena_reset(&c->message);
    if (e.type == MESSAGE_CLIENT_REPLY && nearest_decode(e.body, &c->message, &hint))
        steering_hear(&c->steering, router, &hint);
    if (e.type == MESSAGE_CLIENT_REPLY)
        take_reply(c, router, &e, now);
    else if (e.type == MESSAGE_ERROR)
        take_error(c, &e, now);
}

/* Takes a bounded amount, also of junk, so that timers, other routers and other threads get their
 * turn. */
static void receive(struct transport *c, struct router_link *r, msec_t now)
{
    struct frame f = {.full = false};
    size_t bytes = 0;
    c->answers = 0;
    while (c->answers < TURN_ANSWERS && bytes < TURN_BYTES && link_recv(r->link, &f)) {
        bytes += FRAME_COST + frame_bytes(&f).len;
        r->heard_ms = now;
        r->waiting_ms = 0;
        take_frame(c, (size_t)(r - c->routers), &f, now);
    }
    frame_close(&f);
}

/* --- the turn --- */

static void report_link(const struct transport *c, struct router_link *r, bool has_ended)
{
    enum link_trouble trouble = link_trouble(r->link);
    if (has_ended)
        report(c, ONEID_LOG_WARNING, "disconnected", r);
    if (link_is_up(r->link) && (has_ended || !r->is_up))
        report(c, ONEID_LOG_INFO, "connected", r);
    if (trouble != r->trouble && trouble != LINK_NO_TROUBLE)
        report(c, ONEID_LOG_WARNING,
               trouble == LINK_KEY_REFUSED ? "key_refused" : "handshake_failed", r);
    r->trouble = trouble;
}

/* Resends the requests of a closed connection at once. An idle client notices the close only after
 * it has sent its next request. */
static void look_at_links(struct transport *c, msec_t now)
{
    for (size_t i = 0; i < c->n_routers; i++) {
        struct router_link *r = &c->routers[i];
        unsigned endings = link_endings(r->link);
        report_link(c, r, endings != r->endings);
        if (!r->is_up)
            r->up_ms = now;
        r->is_up = link_is_up(r->link);
        steering_note_link(&c->steering, i, r->is_up, endings != r->endings);
        if (endings == r->endings)
            continue;
        r->endings = endings;
        leave_router(c, i);
        ask_again(c, r, true, now);
    }
}

static void look_after(struct transport *c, struct exchange *x, msec_t now)
{
    renew_patience(c, x);
    if (now >= x->deadline_ms)
        stop_steering(c, x, now);
    if (x->duplicate.len > 0 && now >= wake_of(x))
        end_as_duplicate(c, x);
    else if (now >= x->deadline_ms)
        end_late(c, x);
    else if (now >= x->retry_ms && x->state == EXCHANGE_DELAYED)
        enqueue_at(c, x, c->active);
    else if (now >= x->retry_ms && x->state != EXCHANGE_QUEUED)
        send_again(c, x, now);
}

static void expire(struct transport *c, msec_t now)
{
    if (now < c->wake_ms)
        return;
    c->wake_ms = NEVER_MS;
    for (struct exchange *x = c->flight.pool; x; x = x->next_in_pool) {
        if (x->state != EXCHANGE_FREE)
            look_after(c, x, now);
        if (x->state != EXCHANGE_FREE)
            wake_at(c, wake_of(x));
    }
}

void transport_turn(struct transport *c, msec_t now)
{
    (void)endpoint_wait(c->waits, c->n_routers, 0);
    for (size_t i = 0; i < c->n_routers; i++)
        receive(c, &c->routers[i], now);
    look_at_links(c, now);
    expire(c, now);
    transport_flush(c, now);
}

int transport_fd(const struct transport *c)
{
    return c->fd;
}

msec_t transport_due_ms(const struct transport *c)
{
    return c->wake_ms < c->links_ms ? c->wake_ms : c->links_ms;
}

bool transport_is_idle(const struct transport *c)
{
    return c->flight.n == 0;
}
