#include "parcel.h"

#include <base/alloc.h>

#include <errno.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdlib.h>

struct unsent {
    _Atomic size_t held; /* the sizes of its parcels, plus 1 for the owner */
};

struct parcel {
    struct parcel *next;
    struct unsent *unsent;
    size_t len;
    struct parcel_route route; /* its id follows the message in `data`; a DEALER's is empty */
    uint8_t data[];
};

struct unsent *unsent_open(void)
{
    struct unsent *u = zalloc_or_abort(sizeof *u);
    atomic_init(&u->held, 1);
    return u;
}

static void release(struct unsent *u, size_t n)
{
    if (atomic_fetch_sub(&u->held, n) == n)
        free(u);
}

void unsent_close(struct unsent *u)
{
    if (u)
        release(u, 1);
}

size_t unsent_bytes(struct unsent *u)
{
    return atomic_load(&u->held) - 1;
}

static void parcel_free(struct parcel *p)
{
    release(p->unsent, sizeof *p + p->len + p->route.id.len);
    free(p);
}

/* Runs on any thread. The load shows a thread sanitizer the order that libzmq's queue gives. */
static void on_free(void *data, void *unsent)
{
    (void)atomic_load(&((struct unsent *)unsent)->held);
    parcel_free((struct parcel *)((char *)data - offsetof(struct parcel, data)));
}

bool parcels_put(struct parcels *list, struct unsent *u, const struct parcel_route *route,
                 struct bytes message)
{
    size_t size = sizeof(struct parcel) + message.len + (route ? route->id.len : 0);
    struct parcel *p = atomic_load(&u->held) < SEND_QUEUE_BYTES ? malloc(size) : NULL;
    if (!p)
        return false;
    *p = (struct parcel){.unsent = u, .len = message.len};
    if (route) {
        p->route = *route;
        p->route.id.data = memcpy(p->data + p->len, route->id.data, route->id.len);
    }
    if (message.len > 0)
        memcpy(p->data, message.data, message.len);
    (void)atomic_fetch_add(&u->held, size);
    *(list->first ? &list->last->next : &list->first) = p;
    list->last = p;
    return true;
}

/* Takes the part, also on failure. */
static bool send_part(struct sock *s, zmq_msg_t *part, int flags)
{
    while (zmq_msg_send(part, s->zmq, flags | ZMQ_DONTWAIT) < 0) {
        if (errno != EINTR) {
            (void)zmq_msg_close(part);
            return false;
        }
    }
    return true;
}

static bool send_copy(struct sock *s, struct bytes part, int flags)
{
    while (zmq_send(s->zmq, part.data, part.len, flags | ZMQ_DONTWAIT) < 0) {
        if (errno != EINTR)
            return false;
    }
    return true;
}

/* libzmq picks the connection when it gets the routing id. Only a check after that shows that it
 * has picked the right one. Otherwise an empty part ends the message, which cannot be withdrawn. */
static bool send_route(const struct parcels *list, const struct parcel_route *to, struct sock *s)
{
    const struct bytes empty = bytes_of_str("");
    if (list->is_gone(list->ctx, to->connection) || !send_copy(s, to->id, ZMQ_SNDMORE))
        return false;
    if (list->is_gone(list->ctx, to->connection)) {
        (void)send_copy(s, empty, 0);
        return false;
    }
    return !to->has_delimiter || send_copy(s, empty, ZMQ_SNDMORE);
}

/* Takes the parcel. */
static bool send_parcel(const struct parcels *list, struct parcel *p, struct sock *s)
{
    zmq_msg_t body;
    if (zmq_msg_init_data(&body, p->data, p->len, on_free, p->unsent) != 0) {
        parcel_free(p);
        return false;
    }
    if (p->route.id.len > 0 && !send_route(list, &p->route, s)) {
        (void)zmq_msg_close(&body);
        return false;
    }
    (void)atomic_fetch_add(&p->unsent->held, 0); /* pairs with the load in on_free */
    return send_part(s, &body, 0);
}

static struct parcel *pop(struct parcels *list)
{
    struct parcel *p = list->first;
    if (p)
        list->first = p->next;
    return p;
}

size_t parcels_send(struct parcels *list, struct sock *s)
{
    size_t lost = 0;
    if (!list->first)
        return 0;
    for (struct parcel *p; (p = pop(list));)
        lost += !send_parcel(list, p, s);
    sock_poll(s);
    return lost;
}

void parcels_drop(struct parcels *list)
{
    for (struct parcel *p; (p = pop(list));)
        parcel_free(p);
}
