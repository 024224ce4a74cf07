/* Chooses the next row to send among sorted groups (sorter.h). No I/O; one thread.
 *
 * Many groups are under way at once, each in a lane. A row waits until the earlier rows of its
 * group are settled, so they neither race nor overtake each other. A shared key would make that
 * slow. So after LANES_SINGLE_ROWS, a row only waits for rows that lie `in_flight` or LANES_REACH
 * places or more before it. An import without groups has the nearer ones in flight together, too.
 */
#ifndef IMPORTER_LANES_H
#define IMPORTER_LANES_H

#include <importer/sorter.h>

#include <sys/queue.h>

enum { LANES_SINGLE_ROWS = 1000, LANES_REACH = 1024 };

/* A row in flight. */
struct lanes_ticket;

/* The owner only reads it. */
struct lanes {
    size_t in_flight;
    struct bytes waiting;  /* the groups that have not begun */
    const uint64_t *sizes; /* their bytes */
    uint64_t taken_bytes;
    struct lane *all;
    struct lanes_ticket *tickets;
    STAILQ_HEAD(, lane) ready, unused;
    TAILQ_HEAD(lanes_tickets, lanes_ticket) free_tickets;
};

/* Keeps `sorted` and `sizes`, the bytes of each group in it. Places rise through the input. False:
 * out of memory. Call lanes_close in any case. */
bool lanes_open(struct lanes *l, struct bytes sorted, const uint64_t *sizes, size_t in_flight);
/* Accepts a zeroed one. */
void lanes_close(struct lanes *l);

/* NULL: no row may go until one is settled; with none in flight, all have gone. */
struct lanes_ticket *lanes_take(struct lanes *l, struct sorter_row *row);
void lanes_settle(struct lanes *l, struct lanes_ticket *t);
/* The least place that has not been taken; UINT64_MAX: none. */
uint64_t lanes_first_waiting(const struct lanes *l);

#endif
