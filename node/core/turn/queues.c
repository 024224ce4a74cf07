#include <core/turn/queues.h>

#include <base/alloc.h>

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

struct queue {
    _Atomic uint64_t bytes, refused;
    _Atomic uint64_t held_bytes[QUEUE_NODE + 1];
};

struct queues {
    uint64_t limit_bytes;
    _Atomic size_t refs; /* the owner and the charges: a mailbox may outlive the node's core */
    struct queue of[QUEUE_KINDS];
};

struct queues *queues_open(uint64_t limit_bytes)
{
    struct queues *q = zalloc_or_abort(sizeof *q);
    q->limit_bytes = limit_bytes;
    q->refs = 1;
    return q;
}

void queues_close(struct queues *q)
{
    if (atomic_fetch_sub(&q->refs, 1) == 1)
        free(q);
}

bool queues_have_room(const struct queues *q, enum queue_kind kind, unsigned holder)
{
    assert(holder <= QUEUE_NODE);
    uint64_t held = q->of[kind].held_bytes[holder];
    return held == 0 || q->limit_bytes == 0 || held + q->of[kind].bytes < q->limit_bytes;
}

bool queues_admit(struct queues *q, enum queue_kind kind, unsigned holder)
{
    if (queues_have_room(q, kind, holder))
        return true;
    q->of[kind].refused++;
    return false;
}

struct charge queues_charge(struct queues *q, enum queue_kind kind, unsigned holder, size_t bytes)
{
    assert(holder <= QUEUE_NODE);
    q->refs++;
    q->of[kind].bytes += bytes;
    q->of[kind].held_bytes[holder] += bytes;
    return (struct charge){q, kind, holder, bytes};
}

void queues_release(struct charge *c)
{
    if (!c->queues)
        return;
    c->queues->of[c->kind].bytes -= c->bytes;
    c->queues->of[c->kind].held_bytes[c->holder] -= c->bytes;
    queues_close(c->queues);
    *c = (struct charge){0};
}

uint64_t queues_bytes(const struct queues *q, enum queue_kind kind)
{
    return q->of[kind].bytes;
}

uint64_t queues_refused(const struct queues *q, enum queue_kind kind)
{
    return q->of[kind].refused;
}
