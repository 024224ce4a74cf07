/* Requests that wait for an answer, and the messages that carried them.
 *
 * A core: no clock, no socket. A request may be sent several times. The first final answer to any
 * copy ends it, and later answers find nothing. */
#ifndef CLIENT_FLIGHT_H
#define CLIENT_FLIGHT_H

#include <base/bytes.h>
#include <base/clock.h>
#include <base/error.h>

#include <sys/queue.h>

enum { ATTEMPTS_KEPT = 4 }; /* copies of a request whose answers are still recognised */

/*   FREE ──> (DELAYED) ──> QUEUED ──> SENT ──> RESTING (after a retryable answer)
 *                            ^          │          │
 *                            └──────────┴──────────┘ sent again
 * Every state goes to FREE when the exchange ends. */
enum exchange_state {
    EXCHANGE_FREE,
    EXCHANGE_DELAYED,
    EXCHANGE_QUEUED,
    EXCHANGE_SENT,
    EXCHANGE_RESTING
};

struct sent;

struct attempt {
    struct sent *sent;
    uint32_t item; /* the request's position in that message */
};

/* The part of an exchange that has a route (client/routes.h). */
struct routing {
    bool is_on;
    uint8_t route;
    bool was_resent;
    bool has_lost_copy; /* which may have counted */
    uint16_t n_open;    /* copies whose answers may still come */
};

/* One request, from its first attempt to its final answer. */
struct exchange {
    enum exchange_state state;
    unsigned rests;   /* retryable answers so far */
    bool is_point;    /* it is about one person, so only a queue makes it slow */
    bool is_cut_off;  /* the connection of its last copy has ended */
    bool is_in_doubt; /* an earlier copy was not refused, so it may take effect */
    bool is_steered;  /* it was last sent to a nearer router than the active one */
    uint16_t slot;    /* of steering_slot */
    void *owner;      /* this and the next two fields are the owner's */
    size_t tag;
    LIST_ENTRY(exchange) of_owner;
    struct buf item; /* the encoded request, ready for a batch */
    msec_t start_ms, sent_ms, deadline_ms;
    msec_t time_ms;     /* from its start to its first deadline */
    msec_t retry_ms;    /* when it is sent again */
    msec_t patience_ms; /* how long a live router may take for it */
    size_t router;      /* where it is queued, or was last sent */
    struct error *why;  /* the last retryable answer; NULL: none */
    struct routing routing;
    struct buf duplicate; /* an encoded answer that waits for those to the other copies */
    struct attempt attempts[ATTEMPTS_KEPT];
    size_t n_attempts;
    struct exchange *next, *prev; /* in a queue, or in the free list */
    struct exchange *next_in_pool;
};

/* Requests in the order in which they go out. */
struct send_queue {
    struct exchange *first, *last;
    size_t bytes; /* of their items */
};
void send_queue_push(struct send_queue *l, struct exchange *x);
void send_queue_remove(struct send_queue *l, struct exchange *x);

/* A message that still has an open request. */
struct sent {
    uint64_t request_id;
    uint32_t n, open;
    struct sent *next;            /* in its bucket */
    struct exchange *exchanges[]; /* by item; NULL: has ended */
};

struct flight {
    /* All exchanges, also the free ones. The pool only grows, so a loop over it may take and end
     * any. */
    struct exchange *pool, *pool_last;
    struct exchange *free_list;
    size_t n; /* in use */
    struct sent **buckets;
    size_t n_buckets; /* a power of two */
    uint64_t last_request_id;
};

/* `expected` sizes the table of messages; it is no limit. False: no memory. */
bool flight_init(struct flight *f, size_t expected);
/* End all exchanges first. Accepts a zeroed flight. */
void flight_free(struct flight *f);

/* Returns a zeroed exchange with an empty item. NULL: no memory. */
struct exchange *flight_take(struct flight *f);
/* The exchange must not be in a queue. */
void flight_end(struct flight *f, struct exchange *x);

/* Records that these requests go out in one message, and returns its id. 0: no memory. */
uint64_t flight_send(struct flight *f, struct exchange *const *exchanges, size_t n);
/* The message could not be sent after all. */
void flight_unsend(struct flight *f, uint64_t request_id);

/* NULL: the item is unknown, or its exchange has ended. */
struct exchange *flight_item(const struct flight *f, uint64_t request_id, uint32_t item);
/* These prefetch an item's exchange and, a little later, its owner. */
void flight_expect(const struct flight *f, uint64_t request_id, uint32_t item);
void flight_expect_owner(const struct flight *f, uint64_t request_id, uint32_t item);
/* Counts the items of a message; 0: it has no open request. */
uint32_t flight_items(const struct flight *f, uint64_t request_id);

#endif
