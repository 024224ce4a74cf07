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
    bool has_route;
    uint8_t route[ROUTE_SIZE];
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

static void parcel_free(struct parcel *p)
{
    release(p->unsent, sizeof *p + p->len);
    free(p);
}

/* Runs on any thread. The load shows a thread sanitizer the order that libzmq's queue gives. */
static void on_free(void *data, void *unsent)
{
    (void)atomic_load(&((struct unsent *)unsent)->held);
    parcel_free((struct parcel *)((char *)data - offsetof(struct parcel, data)));
}

bool parcels_put(struct parcels *list, struct unsent *u, const uint8_t *route, struct bytes message)
{
    size_t size = sizeof(struct parcel) + message.len;
    struct parcel *p = atomic_load(&u->held) < SEND_QUEUE_BYTES ? malloc(size) : NULL;
    if (!p)
        return false;
    *p = (struct parcel){.unsent = u, .len = message.len, .has_route = route != NULL};
    if (route)
        memcpy(p->route, route, ROUTE_SIZE);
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

/* Takes the parcel. */
static bool send_parcel(struct parcel *p, struct sock *s)
{
    zmq_msg_t route, body;
    if (zmq_msg_init_data(&body, p->data, p->len, on_free, p->unsent) != 0) {
        parcel_free(p);
        return false;
    }
    if (p->has_route) {
        (void)zmq_msg_init_size(&route, ROUTE_SIZE); /* too small to allocate */
        memcpy(zmq_msg_data(&route), p->route, ROUTE_SIZE);
        if (!send_part(s, &route, ZMQ_SNDMORE)) {
            (void)zmq_msg_close(&body);
            return false;
        }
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
        lost += !send_parcel(p, s);
    sock_poll(s);
    return lost;
}

void parcels_drop(struct parcels *list)
{
    for (struct parcel *p; (p = pop(list));)
        parcel_free(p);
}
