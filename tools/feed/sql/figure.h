/* Computes an order's rest after its refunds, as docs/reference/orders.md describes it. It shares
 * no code with the nodes, whose result it tests. No I/O. totals.h declares the rest of figure.c. */
#ifndef FEED_SQL_FIGURE_H
#define FEED_SQL_FIGURE_H

#include <base/arena.h>
#include <base/clock.h>
#include <cluster/column_map.h>
#include <oneid/oneid.h>
#include <oneid/v1/feeds.pb-c.h>

/* The event of the mapping's orders and refunds; NULL: it has none. */
const struct schema_event *sql_figure_event(const struct column_map *map);
/* Reads the `time` of a row's event. False: it has none. */
bool sql_figure_read_time(struct oneid_str text, msec_t *out);

/* Are these the order's lines, in any order? An order without lines may have any. */
bool sql_figure_has_lines(const Oneid__V1__FeedFigure *order, const struct oneid_line *lines,
                          size_t n);
/* Sets `pieces`, and `line_count`, which stays 0 if oneid may count otherwise. A figure without
 * lines keeps both. It clears `sale`, which no entry needs. */
void sql_figure_count_lines(Oneid__V1__FeedFigure *f);

struct figure_net {
    int64_t orders; /* 0: it is wholly refunded */
    decimal_t amount;
    decimal_t refunded; /* also beyond the order's amount */
    bool is_inexact;    /* the amount may be another without a fault */
    int64_t lines;
    decimal_t pieces;
    bool has_vague_lines; /* so may these two */
};

/* `order` is of the kind ORDER. Allocates in `arena`. */
struct figure_net sql_figure_net(const Oneid__V1__FeedFigure *order,
                                 const Oneid__V1__FeedFigure *const *refunds, size_t n,
                                 struct arena *arena);

#endif
