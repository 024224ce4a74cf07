/* One key's share of a router: its running requests, its rate and its credit. It decides whether
 * the key's next request may start. On a plain net each connection has a share.
 *
 * Costs are microseconds of CPU time. The router's own are estimated from sizes, because a core has
 * no clock; nodes report those of queries. */
#ifndef ROUTE_SHARE_H
#define ROUTE_SHARE_H

#include <proto/budget.h>
#include <proto/request.h>

enum {
    SHARE_REQUEST_US = 4,
    SHARE_QUANTUM_US = 256,   /* of one turn, times the weight */
    SHARE_PENALTY_MS = 10000, /* after a reader has overrun its share */
    SHARE_REST_MAX_MS = 1000,
    SHARE_REPORTS_MAX = 16 /* running; the groups of one may take 100 MiB */
};

enum demand_kind {
    DEMAND_POINT, /* an event or a profile */
    DEMAND_QUERY, /* it asks all shards, or may read much of one */
    DEMAND_WATCH,
    DEMAND_KINDS
};

/* The needs of a request, as estimated before it starts. */
struct demand {
    enum demand_kind kind;
    uint32_t bytes; /* of a query's commands and answer */
    uint32_t cost_us;
    bool is_report;
};
/* `size`: of the encoded request, in bytes. */
struct demand demand_of(const struct request *q, size_t size, shard_id n_shards);

/* Zero it, and set `budget` and `number`. Times are monotonic. */
struct share {
    struct budget budget;
    uint16_t number; /* by which nodes tell askers apart */
    uint32_t in_flight, running[DEMAND_KINDS], n_reports;
    size_t reserved_bytes; /* by running queries */
    size_t point_bytes;    /* a moving average of the answers to point requests */
    int64_t tokens;        /* thousandths of requests that the rate still allows */
    msec_t filled_ms;
    usec_t deficit_us; /* left of this turn's quantum; below 0: owed */
    usec_t rest_us;    /* until then the key is neither read nor served */
    msec_t penalty_ms; /* the end of its penalty */
    bool is_contended; /* other keys are active */
};

/* Refills the rate and the quantum. */
void share_begin_turn(struct share *s, bool is_contended, msec_t now);
bool share_has_token(const struct share *s);
/* The key may come to owe them. */
void share_take_tokens(struct share *s, uint32_t n);
/* A key never holds more places of the task table than are still free. */
bool share_has_place(const struct share *s, uint32_t free_places);
/* The first query of a key fits, whatever its size. */
bool share_fits(const struct share *s, struct demand d);

void share_start(struct share *s, struct demand d, msec_t now);
void share_note_answer(struct share *s, struct demand d, size_t bytes, msec_t now);
void share_note_query_time(struct share *s, usec_t took_us, msec_t now);
/* A reader rests after a sidebar that has held up a node's loop, while other keys are active. */
void share_note_read_time(struct share *s, usec_t took_us, msec_t now);
/* Likewise after a report whose groups have held up the router. */
void share_note_join_time(struct share *s, usec_t took_us, msec_t now);
void share_end(struct share *s, struct demand d);

/* Charges a refused request, or a message without requests: the key rests for a multiple of it. */
void share_waste(struct share *s, usec_t cost_us, msec_t now);
/* The key asks for more than it gets, or does not read. This penalises a reader: while other keys
 * are active, its queries are charged like waste and give way at the nodes. */
void share_overrun(struct share *s, msec_t now);
bool share_is_penalised(const struct share *s, msec_t now);
msec_t share_rest_ms(const struct share *s);
/* The flags of the envelope of its queries. */
uint16_t share_asker(const struct share *s, msec_t now);

#endif
