#include <importer/lanes.h>

#include <assert.h>
#include <stdlib.h>

/* A lane in use is ready, or has a row in flight. */
struct lane {
    struct bytes rows; /* that have not been taken */
    uint64_t n_taken;
    struct lanes_tickets flying; /* oldest first */
    bool is_ready;
    STAILQ_ENTRY(lane) link;
};

struct lanes_ticket {
    struct lane *lane;
    uint64_t place;
    TAILQ_ENTRY(lanes_ticket) link;
};

bool lanes_open(struct lanes *l, struct bytes sorted, const uint64_t *sizes, size_t in_flight)
{
    *l = (struct lanes){.in_flight = in_flight,
                        .waiting = sorted,
                        .sizes = sizes,
                        .all = calloc(in_flight, sizeof *l->all),
                        .tickets = calloc(in_flight, sizeof *l->tickets)};
    STAILQ_INIT(&l->ready);
    STAILQ_INIT(&l->unused);
    TAILQ_INIT(&l->free_tickets);
    for (size_t i = 0; l->all && l->tickets && i < in_flight; i++) {
        STAILQ_INSERT_TAIL(&l->unused, &l->all[i], link);
        TAILQ_INSERT_TAIL(&l->free_tickets, &l->tickets[i], link);
    }
    return l->all && l->tickets;
}

void lanes_close(struct lanes *l)
{
    free(l->all);
    free(l->tickets);
    *l = (struct lanes){0};
}

static uint64_t first_place(struct bytes rows)
{
    return rows.len > 0 ? sorter_take(&rows).place : UINT64_MAX;
}

static bool may_send(const struct lanes *l, const struct lane *lane)
{
    const struct lanes_ticket *oldest = TAILQ_FIRST(&lane->flying);
    const size_t reach = l->in_flight < LANES_REACH ? l->in_flight : LANES_REACH;
    return lane->rows.len > 0 && (!oldest || (lane->n_taken >= LANES_SINGLE_ROWS &&
                                              first_place(lane->rows) - oldest->place < reach));
}

static void queue_lane(struct lanes *l, struct lane *lane)
{
    if (lane->is_ready)
        return;
    lane->is_ready = may_send(l, lane);
    if (lane->is_ready)
        STAILQ_INSERT_TAIL(&l->ready, lane, link);
    else if (TAILQ_EMPTY(&lane->flying))
        STAILQ_INSERT_HEAD(&l->unused, lane, link);
}

/* No lane is ready and a ticket is free, so a lane is unused. */
static void begin_group(struct lanes *l)
{
    struct lane *lane = STAILQ_FIRST(&l->unused);
    uint64_t size = *l->sizes++;
    assert(lane && size > 0 && size <= l->waiting.len);
    STAILQ_REMOVE_HEAD(&l->unused, link);
    *lane = (struct lane){.rows = bytes_of(l->waiting.data, size)};
    TAILQ_INIT(&lane->flying);
    l->waiting = bytes_of(l->waiting.data + size, l->waiting.len - size);
    queue_lane(l, lane);
}

struct lanes_ticket *lanes_take(struct lanes *l, struct sorter_row *row)
{
    struct lanes_ticket *t = TAILQ_FIRST(&l->free_tickets);
    if (t && STAILQ_EMPTY(&l->ready) && l->waiting.len > 0)
        begin_group(l);
    struct lane *lane = STAILQ_FIRST(&l->ready);
    if (!t || !lane)
        return NULL;
    STAILQ_REMOVE_HEAD(&l->ready, link);
    TAILQ_REMOVE(&l->free_tickets, t, link);
    size_t before = lane->rows.len;
    *row = sorter_take(&lane->rows);
    l->taken_bytes += before - lane->rows.len;
    *t = (struct lanes_ticket){.lane = lane, .place = row->place};
    TAILQ_INSERT_TAIL(&lane->flying, t, link);
    lane->n_taken++;
    lane->is_ready = false;
    queue_lane(l, lane);
    return t;
}

void lanes_settle(struct lanes *l, struct lanes_ticket *t)
{
    TAILQ_REMOVE(&t->lane->flying, t, link);
    TAILQ_INSERT_HEAD(&l->free_tickets, t, link);
    queue_lane(l, t->lane);
}

/* Groups are in the order of their first rows. */
uint64_t lanes_first_waiting(const struct lanes *l)
{
    uint64_t first = first_place(l->waiting);
    for (size_t i = 0; l->all && i < l->in_flight; i++) {
        uint64_t place = first_place(l->all[i].rows);
        first = place < first ? place : first;
    }
    return first;
}
