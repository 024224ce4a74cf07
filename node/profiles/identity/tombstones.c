/* The log's clock never goes back, so tombstones of one kind become due in the order in which they
 * were made. Each kind is a doubly linked queue, and a sweep reads only its front.
 *
 * Row 't' be64 One-ID: zigzag began, u8 born merging, u64 previous, u64 next (0: none).
 * Row 'T': for each queue u64 first, u64 last. Missing: both are empty.
 *
 * Rules 6 have neither the links nor 'T', so their sweep scans. */
#include "machine_internal.h"

#include <stdlib.h>

enum { QUEUE_RULES = 7, BORN_TOMBSTONE_MS = 10 * 60 * 1000 };
/* A sweep passes so many foreign tombstones that are due. Those behind them wait for PRUNE. */
enum { PASSED_MAX = 4096 };

struct tombstone {
    one_id id;
    msec_t began;
    bool born_merging;
    one_id previous, next;
};

static bool has_queues(const struct machine *m)
{
    return machine_rules(m) >= QUEUE_RULES;
}

/* INT64_MAX: never. */
static msec_t due_of(const struct machine *m, const struct tombstone *t)
{
    if (t->born_merging)
        return t->began + BORN_TOMBSTONE_MS;
    if (m->o.redirect_days == 0)
        return INT64_MAX;
    return t->began + (msec_t)m->o.redirect_days * MSEC_PER_DAY;
}

/* --- rows --- */

static bool decode(one_id id, struct bytes value, struct tombstone *out)
{
    struct reader r = reader_of(value);
    *out = (struct tombstone){.id = id};
    out->began = reader_zigzag(&r);
    out->born_merging = reader_u8(&r) != 0;
    if (reader_left(&r) > 0) {
        out->previous = reader_u64(&r);
        out->next = reader_u64(&r);
    }
    return r.ok && reader_left(&r) == 0;
}

static bool find(struct machine *m, one_id id, struct tombstone *out)
{
    struct bytes value;
    return store_get(m->o.store, key_of_number(m, KIND_TOMBSTONE, id), &value) &&
           decode(id, value, out);
}

static bool get(struct machine *m, one_id id, struct tombstone *out)
{
    if (find(m, id, out))
        return true;
    machine_damaged(m, "tombstone");
    return false;
}

static bool take_scanned(struct machine *m, struct bytes key, struct bytes value,
                         struct tombstone *out)
{
    struct reader r = reader_of(key);
    reader_u8(&r);
    if (decode(reader_be64(&r), value, out) && r.ok)
        return true;
    machine_damaged(m, "tombstone");
    return false;
}

static void put(struct machine *m, const struct tombstone *t)
{
    buf_reset(&m->row);
    buf_put_zigzag(&m->row, t->began);
    buf_put_u8(&m->row, t->born_merging);
    if (has_queues(m)) {
        buf_put_u64(&m->row, t->previous);
        buf_put_u64(&m->row, t->next);
    }
    store_put(m->o.store, key_of_number(m, KIND_TOMBSTONE, t->id), buf_bytes(&m->row));
}

static void put_ends(struct machine *m)
{
    buf_reset(&m->row);
    for (size_t i = 0; i < 2; i++) {
        buf_put_u64(&m->row, m->tombstones.queues[i].first);
        buf_put_u64(&m->row, m->tombstones.queues[i].last);
    }
    store_put(m->o.store, kind_key(KIND_TOMBSTONE_ENDS), buf_bytes(&m->row));
}

void tombstones_load(struct machine *m)
{
    struct bytes value;
    if (!store_get(m->o.store, kind_key(KIND_TOMBSTONE_ENDS), &value))
        return;
    struct reader r = reader_of(value);
    for (size_t i = 0; i < 2; i++) {
        m->tombstones.queues[i].first = reader_u64(&r);
        m->tombstones.queues[i].last = reader_u64(&r);
    }
    if (!r.ok || reader_left(&r) > 0)
        machine_damaged(m, "queues of tombstones");
}

/* --- adding and removing --- */

/* Makes `b` follow `a`; 0 is the queue's end. Writes their rows, but not 'T'. */
static void set_next(struct machine *m, struct tombstone_queue *q, one_id a, one_id b)
{
    struct tombstone t;
    if (a == 0) {
        q->first = b;
    } else if (get(m, a, &t)) {
        t.next = b;
        put(m, &t);
    }
}

static void set_previous(struct machine *m, struct tombstone_queue *q, one_id b, one_id a)
{
    struct tombstone t;
    if (b == 0) {
        q->last = a;
    } else if (get(m, b, &t)) {
        t.previous = a;
        put(m, &t);
    }
}

static void append(struct machine *m, struct tombstone t)
{
    struct tombstone_queue *q = &m->tombstones.queues[t.born_merging];
    t.previous = q->last;
    set_next(m, q, q->last, t.id);
    q->last = t.id;
    put(m, &t);
}

void tombstones_add(struct machine *m, one_id p, bool born_merging)
{
    struct tombstone t = {.id = p, .began = m->clock, .born_merging = born_merging};
    if (has_queues(m)) {
        append(m, t);
        put_ends(m);
    } else {
        put(m, &t);
    }
    if (due_of(m, &t) < m->tombstones.due)
        m->tombstones.due = due_of(m, &t);
}

void tombstones_remove(struct machine *m, one_id p)
{
    struct tombstone t;
    if (has_queues(m) && get(m, p, &t)) {
        struct tombstone_queue *q = &m->tombstones.queues[t.born_merging];
        set_next(m, q, t.previous, t.next);
        set_previous(m, q, t.next, t.previous);
        if (t.previous == 0 || t.next == 0)
            put_ends(m);
    }
    store_del(m->o.store, key_of_number(m, KIND_TOMBSTONE, p));
}

/* --- the switch from rules 6 --- */

struct gathering {
    struct machine *m;
    struct tombstone *list;
    size_t n;
};

static bool gather(void *ctx, struct bytes key, struct bytes value)
{
    struct gathering *g = ctx;
    if (g->n == g->m->counters.tombstones) {
        machine_damaged(g->m, "tombstone");
        return false;
    }
    g->n += take_scanned(g->m, key, value, &g->list[g->n]);
    return true;
}

static int by_age(const void *a, const void *b)
{
    const struct tombstone *x = a, *y = b;
    if (x->began != y->began)
        return x->began < y->began ? -1 : 1;
    return x->id < y->id ? -1 : x->id > y->id;
}

void tombstones_adopt_rules(struct machine *m, uint32_t was)
{
    if (was >= QUEUE_RULES || !has_queues(m) || m->counters.tombstones == 0)
        return;
    struct gathering g = {.m = m};
    g.list = arena_must(&m->scratch, m->counters.tombstones * sizeof *g.list);
    store_scan(m->o.store, kind_key(KIND_TOMBSTONE), gather, &g);
    qsort(g.list, g.n, sizeof *g.list, by_age);
    for (size_t i = 0; i < g.n; i++)
        append(m, g.list[i]);
    put_ends(m);
}

/* --- sweeping --- */

struct listing {
    struct machine *m;
    msec_t now;
    size_t limit, n, passed;
    one_id *out;
    msec_t earliest; /* of the due times that were seen */
};

/* False: those behind it need no look. */
static bool offer(struct listing *l, const struct tombstone *t)
{
    msec_t due = due_of(l->m, t);
    if (due < l->earliest)
        l->earliest = due;
    if (due > l->now)
        return false;
    if (profile_is_foreign(l->m, t->id))
        return ++l->passed < PASSED_MAX;
    l->out[l->n++] = t->id;
    return true;
}

static bool offer_scanned(void *ctx, struct bytes key, struct bytes value)
{
    struct listing *l = ctx;
    struct tombstone t;
    if (take_scanned(l->m, key, value, &t))
        (void)offer(l, &t);
    return l->n < l->limit;
}

/* The queues take turns, so that neither starves the other. */
static void offer_fronts(struct listing *l)
{
    const struct tombstone_queue *queues = l->m->tombstones.queues;
    one_id at[2] = {queues[0].first, queues[1].first};
    for (size_t i = 0; l->n < l->limit && (at[0] || at[1]); i = !i) {
        struct tombstone t;
        at[i] = at[i] && get(l->m, at[i], &t) && offer(l, &t) ? t.next : 0;
    }
}

size_t tombstones_list_due(struct machine *m, msec_t now, size_t limit, one_id *out)
{
    struct listing l = {.m = m, .now = now, .limit = limit, .earliest = INT64_MAX};
    l.out = out;
    if (limit == 0 || now < m->tombstones.due)
        return 0;
    if (has_queues(m))
        offer_fronts(&l);
    else
        store_scan(m->o.store, kind_key(KIND_TOMBSTONE), offer_scanned, &l);
    m->tombstones.due = l.earliest;
    return l.n;
}

/* --- checking --- */

msec_t tombstone_due(struct machine *m, one_id p)
{
    struct tombstone t;
    return find(m, p, &t) ? due_of(m, &t) : INT64_MAX;
}

bool tombstone_is_linked(struct machine *m, one_id p)
{
    struct tombstone t, other;
    if (!has_queues(m))
        return true;
    if (!find(m, p, &t))
        return false;
    const struct tombstone_queue *q = &m->tombstones.queues[t.born_merging];
    if (t.previous ? !find(m, t.previous, &other) || other.next != p : q->first != p)
        return false;
    if (t.next == 0)
        return q->last == p;
    return find(m, t.next, &other) && other.previous == p && other.began >= t.began &&
           other.born_merging == t.born_merging;
}

bool tombstones_have_ends(struct machine *m)
{
    for (size_t i = 0; i < 2; i++) {
        const struct tombstone_queue *q = &m->tombstones.queues[i];
        struct tombstone t;
        if ((q->first || q->last) && !(find(m, q->first, &t) && find(m, q->last, &t)))
            return false;
    }
    return true;
}
