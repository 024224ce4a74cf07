#include "watcher.h"

#include "forks.h"
#include "tables.h"
#include "wrap.h"

#include <proto/batch_clock.h>
#include <proto/watch.h>
#include <query/range.h>
#include <query/watch_rows.h>

#include <inttypes.h>
#include <stdlib.h>

enum { MEMBERS_MAX = 1024, PHONE = 1 /* index among the schema's namespaces */ };

static const char SEGMENT[] = "phones";

struct watcher {
    uint32_t number; /* of the request that it waits for */
    uint32_t pause_ms, limit;
    bool is_defined, is_at_rest, is_done;
    struct buf cursor; /* empty: it begins again */
    one_id members[MEMBERS_MAX];
    size_t n;
};

static void ask_in(struct world *w, msec_t in_ms)
{
    world_schedule(w, in_ms, EVENT_WATCH)->a = ++w->watcher->number;
}

/* A slow watcher is still in the parent's journal when the child's has begun. */
void watcher_open(struct world *w)
{
    if (!w->plan.reshapes)
        return;
    w->watcher = world_alloc(w, sizeof *w->watcher);
    w->watcher->pause_ms = world_between(w, 100, 1500);
    w->watcher->limit = world_between(w, 1, 8);
    ask_in(w, 0);
}

void watcher_close(struct world *w)
{
    if (w->watcher)
        buf_free(&w->watcher->cursor);
}

/* --- requests --- */

void watcher_ask(struct world *w, uint32_t number)
{
    if (number != w->watcher->number || w->watcher->is_done)
        return;
    calls_send(w, world_between(w, 0, w->plan.n_routers - 1), CALL_WATCH, number);
    world_schedule(w, w->plan.deadline_ms, EVENT_WATCH)->a = number;
}

void watcher_put(struct world *w, struct buf *out)
{
    const struct watcher *t = w->watcher;
    struct request q = {.type = REQUEST_WATCH,
                        .name = bytes_of_str(SEGMENT),
                        .cursor = t->cursor.len ? buf_bytes(&t->cursor) : bytes_of_str("start"),
                        .limit =
                            w->healed || (!t->cursor.len && world_chance(w, 800)) ? 0 : t->limit};

    if (!t->is_defined)
        q = (struct request){.type = REQUEST_SEGMENT_DEFINE,
                             .name = q.name,
                             .expr = bytes_of_str(w->plan.has_tables
                                                      ? "has(phone) and not city.zone = z1"
                                                      : "has(phone)")};
    request_encode(&q, out);
}

/* --- answers --- */

static size_t place_of(const struct watcher *t, one_id member)
{
    size_t at = 0;

    while (at < t->n && t->members[at] != member)
        at++;
    return at;
}

static void take_row(struct world *w, const struct watch_row *row)
{
    struct watcher *t = w->watcher;
    const struct model *s = &w->shards[row->shard];
    size_t at = place_of(t, row->member);

    world_trace(w, "%" PRIx64 " %s at s%u %" PRIu64, row->member, row->enter ? "enters" : "exits",
                row->shard, row->log_index);
    w->seen.moved_members += row->shard != w->shard_of_slot[slot_of_one_id(row->member)];
    if (row->time_ms &&
        (forks_is_mirrored(s, row->log_index) || model_mark(s, row->log_index)->is_of_split))
        world_fail(w, "a step of a split causes a transition of %" PRIx64 " (S5)", row->member);
    else if (row->enter != (at == t->n))
        world_fail(w, "%" PRIx64 " %s (S5)", row->member,
                   row->enter ? "enters twice" : "exits before it enters");
    else if (!row->enter)
        t->members[at] = t->members[--t->n];
    else if (t->n < MEMBERS_MAX)
        t->members[t->n++] = row->member;
}

static void check_members(struct world *w)
{
    const struct watcher *t = w->watcher;
    size_t n = 0;

    for (const struct ghost *g = w->ghosts; g < w->ghosts + w->n_ghosts; g++) {
        if (!ghost_is_person(w, g) || !(g->ids & w->of_namespace[PHONE]) ||
            (w->plan.has_tables && tables_is_in_zone(w, g->shard, g->id, 1)))
            continue;
        n++;
        if (place_of(t, g->id) == t->n)
            world_fail(w, "the watcher has missed that %" PRIx64 " entered (S5)", g->id);
    }
    if (n != t->n)
        world_fail(w, "the watcher has missed an exit (S5)");
}

static void take_batch(struct world *w, const struct response *a)
{
    struct watcher *t = w->watcher;
    struct reader r = reader_of(a->events);
    bool has_moved = !bytes_equal(a->cursor, buf_bytes(&t->cursor));

    for (struct watch_row row; watch_row_next(&r, &row);)
        take_row(w, &row);
    buf_reset(&t->cursor);
    buf_put(&t->cursor, a->cursor.data, a->cursor.len);
    t->is_done = t->is_at_rest && !a->partial && !has_moved;
    if (t->is_done)
        check_members(w);
}

/* A replica that has restarted has lost its journals. */
void watcher_on_answer(struct world *w, uint32_t number, const struct response *a)
{
    struct watcher *t = w->watcher;

    if (number != t->number)
        return;
    if (a->code == ERR_OK && t->is_defined)
        take_batch(w, a);
    else if (a->code == ERR_OK)
        t->is_defined = true;
    else if (a->code == ERR_TOO_OLD)
        t->cursor.len = t->n = 0;
    else if (!error_is_retryable(a->code) && a->code != ERR_IO) /* the audit log fails at times */
        world_fail(w, "the watcher is answered %s", error_name(a->code));
    ask_in(w, t->is_at_rest || !t->cursor.len ? 50 : world_between(w, 1, t->pause_ms));
}

void watcher_pause(struct world *w)
{
    if (w->watcher)
        w->watcher->number++;
}

bool watcher_has_caught_up(struct world *w)
{
    struct watcher *t = w->watcher;

    if (t && !t->is_at_rest) {
        t->is_at_rest = true;
        ask_in(w, 0);
    }
    return !t || t->is_done;
}

/* --- the node --- */

/* An index reads the clock itself. A split waits for a listing that was given up, so that clock is
 * fast: its ten minutes take six seconds. */
WRAP(msec_t, clock_mono_ms, void)
{
    enum { SPEED = 100 };

    return the_world.plan.reshapes ? 1 + SPEED * the_world.now : __real_clock_mono_ms();
}

struct mail *watcher_serve(struct hosted *h, const struct mail *request)
{
    struct world *w = h->world;
    struct board *b = node_board(w->nodes[h->node].core);
    const struct envelope *asked = &request->envelope;
    struct buf out = {0};
    struct command *list;
    struct error err;
    size_t n;

    if (command_decode(asked->body, asked->items, &w->scratch, &list, &n, NULL) != ERR_OK)
        abort();
    envelope_begin(&out);
    for (const struct command *c = list; c < list + n; c++) {
        struct reply r = {0};
        if (range_fits(h->live.state, c, &r) &&
            watch_rows_read(h->live.state, c, request->number, &w->scratch, &r, &err) != ERR_OK)
            r = (struct reply){.status = REPLY_ERROR, .error = err.code};
        reply_encode(&r, &out);
    }
    batch_clock_put(&out, b->shards[h->shard].clock_ms);
    return mail_answer(&request->peer,
                       &(struct envelope){.type = MESSAGE_SHARD_REPLY,
                                          .shard = h->shard,
                                          .epoch = b->epoch,
                                          .request_id = asked->request_id,
                                          .items = (uint32_t)n},
                       &out);
}
