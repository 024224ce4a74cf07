#include <core/node.h>

#include "front.h"

#include <base/alloc.h>
#include <base/order.h>
#include <core/membership/hello.h>

#include <stdlib.h>

enum {
    MEMTABLE_BYTES = 64 << 20,
    LOG_KEEP_BYTES = 64 << 20,
    LOG_REST_BYTES = 256 << 10,
    MEMTABLES_SHARE = 2, /* of the budget: a half */
    ENTRY_CACHES_SHARE = 16,
    ENTRY_CACHE_BYTES = 16 << 20,
    ENTRY_CACHES_BYTES = 256 << 20, /* of all shards */
    QUEUE_BYTES = 128 << 20,        /* one holder gets half, as much as a connection may queue */
    TURN_BYTES = 128 << 10          /* about a thousand commands, some milliseconds */
};

struct node {
    struct board board;
    struct front front;
    uint16_t n_loops;
    struct loop loops[];
};

static uint64_t bytes_or(uint32_t mb, uint64_t fallback_bytes)
{
    return mb ? (uint64_t)mb << 20 : fallback_bytes;
}

struct node_limits node_limits_of(const struct cluster_config *c, uint64_t memory_bytes)
{
    return (struct node_limits){
        .memtable = bytes_or(c->memtable_mb, MEMTABLE_BYTES),
        .ration = c->memtable_mb ? 0 : memory_bytes / MEMTABLES_SHARE / MEMORY_RATIONS,
        .log_keep = bytes_or(c->log_keep_mb, LOG_KEEP_BYTES),
        .log_rest = bytes_or(c->log_keep_mb, LOG_REST_BYTES),
        .log_join = (uint64_t)c->log_join_mb << 20,
        .queue = QUEUE_BYTES,
        .entry_cache = ENTRY_CACHE_BYTES,
        .entry_caches = min_u64(ENTRY_CACHES_BYTES, memory_bytes / ENTRY_CACHES_SHARE),
        .turn = TURN_BYTES};
}

struct node *node_open(const struct node_options *o)
{
    struct node *n = zalloc_or_abort(sizeof *n + o->n_loops * sizeof *n->loops);
    struct board *b = &n->board;
    b->config = o->config;
    b->slots = o->slots;
    b->node = o->members->self;
    b->log = o->log;
    b->n_loops = o->n_loops;
    b->budget.ration = o->limits.ration;
    b->queue_bytes = o->limits.queue;
    b->tables = o->tables;
    board_init(b);
    struct copy_range tables = table_copy_range(o->tables);
    board_hear_of_tables(b, tables.oldest, tables.newest);
    if (o->map) {
        board_put_map(b, o->map);
        b->saved_epoch = o->map->epoch;
    }
    n->n_loops = o->n_loops;
    for (uint16_t i = 0; i < n->n_loops; i++)
        loop_init(&n->loops[i], b, i, n->n_loops, o->limits);
    front_init(&n->front, &n->loops[0], o->members);
    return n;
}

void node_close(struct node *n)
{
    if (!n)
        return;
    front_close(&n->front);
    for (uint16_t i = 0; i < n->n_loops; i++)
        loop_close(&n->loops[i]);
    board_close(&n->board);
    free(n);
}

msec_t node_step(struct node *n, uint16_t loop, struct mails *events, struct node_time now,
                 struct effects *out)
{
    struct loop *l = &n->loops[loop];
    turn_start(&l->turn, now.mono_us, out);
    l->turn.asleep_ms = now.asleep_ms;
    if (loop != 0) {
        for (struct mail *m; (m = mails_pop(events));)
            loop_take(l, m);
        return loop_step(l);
    }
    n->front.peers.wall_ms = now.wall_ms;
    for (struct mail *m; (m = mails_pop(events));)
        front_take(&n->front, m);
    msec_t front_due = front_step(&n->front);
    msec_t loop_due = loop_step(l);
    return front_due < loop_due ? front_due : loop_due;
}

static node_id hello_sender(struct bytes body)
{
    struct hello g;
    return hello_decode(body, &g, NULL) == ERR_OK ? members_hello_node(g.members) : 0;
}

bool node_claim(struct bytes message, node_id *node)
{
    struct envelope e;
    *node = 0;
    if (envelope_decode(message, &e, NULL) != ERR_OK)
        return false;
    struct reader body = reader_of(e.body);
    if (e.type == MESSAGE_PEER || e.type == MESSAGE_RELAY)
        *node = reader_u16(&body);
    else if (e.type == MESSAGE_HELLO)
        *node = hello_sender(e.body);
    return e.type == MESSAGE_PEER || e.type == MESSAGE_HELLO || e.type == MESSAGE_FETCH ||
           e.type == MESSAGE_PULL || e.type == MESSAGE_RELAY || e.type == MESSAGE_TABLES;
}

struct board *node_board(struct node *n)
{
    return &n->board;
}

bool node_is_ready(const struct node *n)
{
    return n->front.is_ready;
}

bool node_is_drained(const struct node *n, uint16_t loop)
{
    return loop_is_drained(&n->loops[loop]);
}
