/* Walks a person's book from the cursor towards the past. With `with_last`, the last events of the
 * view that the book lacks take their places between its sheets. */
#include "history.h"
#include "history_item.h"

#include <stdlib.h>

/* A day of the cluster's time zone begins less than a day from that of UTC. */
enum { DAY_MS = 86400000, ZONE_SLACK_DAYS = 1 };

/* An item before it is shaped: a sheet of the book, or a last event. */
struct candidate {
    struct sheet_place place;
    const struct schema_event *event;
    const struct profile_event *last; /* NULL: `sheet` */
    struct sheet sheet;
    size_t bytes; /* of the sheet */
};

struct paging {
    struct machine *m;
    struct history_query query;
    struct book book; /* its number is 0 if there is none */
    struct book_walk walk;
    msec_t earliest;         /* no older sheet is shown */
    struct candidate ahead;  /* the next sheet */
    bool is_ahead;           /* false: there are no more sheets */
    struct candidate *lasts; /* those that are left, oldest first */
    size_t n_lasts;
    bool hides_points; /* of a walk-in */
};

/* --- what is shown --- */

/* NULL: it is not asked for, or the schema has it no longer. */
static const struct schema_event *asked_event(const struct paging *g, name_id id)
{
    for (size_t i = 0; i < g->query.n_events; i++) {
        if (g->query.events[i] == id)
            return schema_event_by_id(g->m->o.schema, id);
    }
    return NULL;
}

static int64_t first_day(const struct machine *m, const struct schema_event *e)
{
    return (int64_t)m->today - e->history_days;
}

static msec_t earliest_of(const struct machine *m, const struct schema_event *e)
{
    return e && e->history_days > 0 ? (first_day(m, e) - ZONE_SLACK_DAYS) * DAY_MS : INT64_MAX;
}

/* Sheets stay for some days after their history_days, until a round of expiry meets them. */
static bool read_if_shown(struct paging *g, const struct sheet_head *h, struct candidate *out)
{
    const struct schema_event *e = h->kind == SHEET_RETIRED ? NULL : asked_event(g, h->event);
    *out = (struct candidate){.place = h->place, .event = e, .bytes = h->all.len};
    return e && h->place.ts >= earliest_of(g->m, e) && book_read(&g->book, h, &out->sheet) &&
           sheet_timing(&out->sheet)->day >= first_day(g->m, e) && !sheet_is_removed(&out->sheet);
}

static void read_ahead(struct paging *g)
{
    struct sheet_head h;
    g->is_ahead = false;
    while (!g->is_ahead && g->query.key.len == 0 && book_next(&g->walk, &h) &&
           h.place.ts >= g->earliest)
        g->is_ahead = read_if_shown(g, &h, &g->ahead);
}

/* The page of a query with a key has only this sheet. */
static void read_record(struct paging *g)
{
    struct sheet_head h;
    struct sheet_place at;
    if (!book_locate(&g->book, sheet_hash(g->query.events[0], g->query.key), &at))
        return;
    struct book_walk w = book_older_than(&g->book, &(struct sheet_place){at.ts, at.hash + 1});
    g->is_ahead = book_next(&w, &h) && h.place.hash == at.hash && read_if_shown(g, &h, &g->ahead);
}

/* --- last events --- */

static bool is_in_book(struct paging *g, const struct schema_event *e, msec_t ts)
{
    struct candidate found;
    struct sheet_head h;
    if (g->book.number == 0 || ts < earliest_of(g->m, e))
        return false;
    struct book_walk w = book_older_than(&g->book, &(struct sheet_place){ts, UINT64_MAX});
    while (book_next(&w, &h) && h.place.ts == ts) {
        if (h.event == e->id && h.kind != SHEET_IDLE && read_if_shown(g, &h, &found))
            return true;
    }
    return false;
}

static int by_place(const void *a, const void *b)
{
    return sheet_place_compare(((const struct candidate *)a)->place,
                               ((const struct candidate *)b)->place);
}

/* False: no memory. */
static bool find_lasts(struct paging *g, struct profile *p, const struct sheet_place *before)
{
    struct profile_view v = {0};
    profile_load_view(g->m, p);
    if (!view_events(g->m, p, &v))
        return false;
    g->lasts = arena_must(&g->m->scratch, (v.n_events + 1) * sizeof *g->lasts);
    for (const struct profile_event *last = v.events; last < v.events + v.n_events; last++) {
        name_id id = name_id_of(NAME_EVENT, last->name);
        const struct schema_event *e = asked_event(g, id);
        struct sheet_place place = {last->last, sheet_hash(id, bytes_of(NULL, 0))};
        if (e && (!before || sheet_place_compare(place, *before) < 0) &&
            !is_in_book(g, e, place.ts))
            g->lasts[g->n_lasts++] = (struct candidate){.place = place, .last = last};
    }
    qsort(g->lasts, g->n_lasts, sizeof *g->lasts, by_place);
    return true;
}

/* --- pages --- */

/* False: no memory. */
static bool begin(struct paging *g, struct profile *p)
{
    struct history_position at = {0};
    bool has_cursor = history_cursor_parse(g->query.cursor, &at);
    const struct sheet_place *before = has_cursor ? &(struct sheet_place){at.time, at.hash} : NULL;
    g->hides_points = p->rec.is_walk_in;
    g->earliest = INT64_MAX;
    for (size_t i = 0; i < g->query.n_events; i++) {
        msec_t own = earliest_of(g->m, schema_event_by_id(g->m->o.schema, g->query.events[i]));
        g->earliest = own < g->earliest ? own : g->earliest;
    }
    if (p->rec.book && g->earliest != INT64_MAX && book_open(g->m, p->rec.book, &g->book)) {
        g->walk = book_older_than(&g->book, before);
        (g->query.key.len > 0 ? read_record : read_ahead)(g);
    }
    return !g->query.with_last || find_lasts(g, p, before);
}

/* NULL: the end. */
static const struct candidate *peek(const struct paging *g)
{
    const struct candidate *last = g->n_lasts > 0 ? &g->lasts[g->n_lasts - 1] : NULL;
    if (!g->is_ahead)
        return last;
    return last && by_place(last, &g->ahead) > 0 ? last : &g->ahead;
}

/* Puts the one that `peek` has given, and moves on. */
static void put_candidate(struct paging *g, const struct candidate *e, struct buf *page)
{
    if (e->last) {
        history_item_encode(&(struct history_item){.event = e->last->name,
                                                   .ts = e->last->last,
                                                   .fields = e->last->last_fields,
                                                   .n_fields = e->last->n_last_fields},
                            page);
        g->n_lasts--;
        return;
    }
    struct arena_mark mark = arena_mark(&g->m->scratch);
    struct history_item item = history_item_of(g->m->o.schema, machine_rules(g->m), e->event,
                                               &e->sheet, g->m->today, &g->m->scratch);
    if (g->hides_points)
        item.n_counters = 0;
    history_item_encode(&item, page);
    arena_rewind(&g->m->scratch, mark);
    read_ahead(g);
}

/* A position at `shown` or before it, and behind `next`. It has only the bits of the hash that tell
 * the two apart: a plain event's hash is that of its message id, which a key may not see. */
static struct history_position position_between(struct sheet_place shown, struct sheet_place next)
{
    if (shown.ts != next.ts || shown.hash == next.hash)
        return (struct history_position){shown.ts, 0};
    int dropped = 63 - __builtin_clzll(shown.hash ^ next.hash);
    return (struct history_position){shown.ts, shown.hash >> dropped << dropped};
}

static void put_page(struct paging *g, size_t most_bytes, struct buf *page)
{
    char room[HISTORY_CURSOR_LEN + 1];
    struct history_page rest = {.currency = bytes_of_str(g->m->o.schema->currency)};
    struct sheet_place shown = {0};
    const struct candidate *next = peek(g);
    for (size_t n = 0, read = 0;
         next && n < g->query.limit && page->len < most_bytes && read < HISTORY_PAGE_BYTES; n++) {
        shown = next->place;
        read += next->bytes;
        put_candidate(g, next, page);
        next = peek(g);
    }
    if (next)
        rest.cursor = history_cursor_format(position_between(shown, next->place), room);
    history_encode(&rest, page);
}

void history_pack(struct machine *m, struct profile *p, const struct command *c,
                  struct arena *arena, struct reply *out)
{
    struct paging g = {.m = m};
    size_t most_bytes = c->limit && c->limit < HISTORY_PAGE_BYTES ? c->limit : HISTORY_PAGE_BYTES;
    if (history_query_decode(c->content, &m->scratch, &g.query, NULL) != ERR_OK) {
        reply_fail(out, ERR_INVALID, "the query of a history is not well-formed");
        return;
    }
    if (!begin(&g, p)) {
        reply_fail(out, ERR_NOMEM, "no memory for the history");
        return;
    }
    buf_reset(&m->row);
    put_page(&g, most_bytes, &m->row);
    if (c->limit && m->row.len >= c->limit) {
        reply_fail(out, ERR_BUSY, "the answer has no room for a large page");
        return;
    }
    out->content = arena_copy(arena, buf_bytes(&m->row));
    if (out->content.len < m->row.len)
        reply_fail(out, ERR_NOMEM, "no memory for the history");
}
