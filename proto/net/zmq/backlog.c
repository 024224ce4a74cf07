#include "backlog.h"

#include <base/alloc.h>

#include <assert.h>
#include <stdlib.h>

struct entry {
    struct ring in_backlog;
    struct peer from;
    struct frame frame;
};

void backlog_init(struct backlog *b, struct ring *ready)
{
    *b = (struct backlog){.ready = ready};
    ring_init(&b->messages, NULL);
    ring_init(&b->in_ready, b);
}

static void schedule(struct backlog *b)
{
    if (b->bytes > 0 && !b->is_paused)
        ring_append(b->ready, &b->in_ready);
    else
        ring_remove(&b->in_ready);
}

void backlog_pause(struct backlog *b, bool is_paused)
{
    b->is_paused = is_paused;
    schedule(b);
}

bool backlog_is_in_use(const struct backlog *b)
{
    return b->is_paused || b->bytes > 0;
}

static size_t size_of(const struct frame *f)
{
    return BACKLOG_ENTRY_BYTES + f->bytes.len;
}

bool backlog_put(struct backlog *b, struct peer from, struct frame *f, size_t max_bytes)
{
    if (b->bytes + size_of(f) > max_bytes)
        return false;
    struct entry *e = zalloc_or_abort(sizeof *e);
    b->bytes += size_of(f);
    e->from = from;
    frame_move(&e->frame, f);
    ring_init(&e->in_backlog, e);
    ring_append(&b->messages, &e->in_backlog);
    schedule(b);
    return true;
}

static void remove_entry(struct backlog *b, struct entry *e, struct frame *out)
{
    assert(b->bytes >= size_of(&e->frame));
    b->bytes -= size_of(&e->frame);
    frame_move(out, &e->frame);
    ring_remove(&e->in_backlog);
    free(e);
    schedule(b);
}

bool backlog_take(struct ring *ready, struct peer *from, struct frame *f)
{
    struct backlog *b = ring_pop(ready);
    if (!b)
        return false;
    struct entry *e = ring_next(&b->messages);
    assert(e && !b->is_paused);
    *from = e->from;
    remove_entry(b, e, f);
    return true;
}

void backlog_drop(struct backlog *b, struct peer of)
{
    for (struct entry *e = ring_next(&b->messages), *next; e; e = next) {
        struct frame dropped = {0};
        next = ring_next(&e->in_backlog);
        if (e->from.id == of.id)
            remove_entry(b, e, &dropped);
        frame_close(&dropped);
    }
}
