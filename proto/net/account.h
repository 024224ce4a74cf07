/* The connections and buffers that one key holds at a bounded server. A core: it decides when the
 * key may connect, be read and be sent to.
 *
 * New connections and useless traffic cost credit, which time refills. A key without credit is
 * neither read nor let in. All times are monotonic. */
#ifndef PROTO_NET_ACCOUNT_H
#define PROTO_NET_ACCOUNT_H

#include <base/clock.h>
#include <proto/budget.h>

enum {
    ACCOUNT_CREDIT_MS = 10000,
    ACCOUNT_VIOLATION_MS = 250,
    ACCOUNT_SIZE_SLACK = 256 << 10 /* a message that is too large by less still gets an answer */
};

/* The bytes of one connection, or their sums. */
struct holding {
    size_t input, unsent;
    size_t capacity; /* of both buffers */
};

/* Zero it, and set `budget`. */
struct account {
    struct budget budget;
    uint32_t connections;
    struct holding held;
    uint64_t finisher; /* the connection that may finish its message beyond the budget; 0: none */
    size_t finisher_input; /* its bytes when it was chosen */
    msec_t paid_ms;        /* the credit is the time since then */
    bool is_paused;        /* by the server's owner */
};

/* A larger message ends its connection as soon as its size is known. */
size_t account_max_message(const struct account *a);
/* Pays for a handshake. False: it must wait. */
bool account_pay_connect(struct account *a, msec_t now);
/* Charges a frame or fragment that was no message for the owner. */
void account_charge_waste(struct account *a, size_t bytes, msec_t now);
void account_charge_violation(struct account *a, msec_t now);

/* Replaces the connection's `*booked` bytes. */
void account_book(struct account *a, struct holding *booked, struct holding current);
/* May make the connection the finisher. */
bool account_may_read(struct account *a, uint64_t connection, const struct holding *own,
                      msec_t now);
/* The connection has finished a frame or has ended, and keeps `input` bytes. True: another one may
 * become the finisher, because this one holds no more than before. */
bool account_finish(struct account *a, uint64_t connection, size_t input);
bool account_is_congested(const struct account *a);
bool account_may_send(const struct account *a);
/* False: connections must free their unused buffer space at once. */
bool account_may_keep_buffers(const struct account *a);

#endif
